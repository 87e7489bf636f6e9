/* SPDX-License-Identifier: BSD-3-Clause */
/* Intercepts DPDK's log with a stream that keeps the errors and passes all lines on. */
#include "dataplane/net/port_log.h"

#include <rte_common.h>
#include <rte_log.h>
#include <string.h>
#include <sys/types.h>

static ssize_t keep_and_pass_on(void *cookie, const char *bytes, size_t size)
{
	struct port_log *log = cookie;
	size_t kept = RTE_MIN(size, sizeof(log->errors) - 1 - log->used);

	if (rte_log_cur_msg_loglevel() <= (int)RTE_LOG_ERR) {
		memcpy(log->errors + log->used, bytes, kept);
		log->used += kept;
		log->errors[log->used] = '\0';
	}
	fwrite(bytes, 1, size, log->usual);
	return (ssize_t)size;
}

void port_log_init(struct port_log *log)
{
	const cookie_io_functions_t functions = { .write = keep_and_pass_on };

	log->used = 0;
	log->errors[0] = '\0';
	log->usual = rte_log_get_stream();
	log->stream = fopencookie(log, "w", functions);
	if (!log->stream)
		return;
	rte_openlog_stream(log->stream);
}

void port_log_stop(struct port_log *log)
{
	if (log->stream)
		rte_openlog_stream(log->usual);
}

void port_log_fini(struct port_log *log)
{
	if (log->stream)
		fclose(log->stream);
	log->stream = NULL;
}
