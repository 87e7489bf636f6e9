/* SPDX-License-Identifier: BSD-3-Clause */
/* A reader goes on after a broken connection only with the same process. A restarted server may
 * have lost its keys, and a cursor of the earlier process means nothing to it.
 */
#include "controlplane/ctl/source/source.h"

#include <string.h>

#include "controlplane/ctl/bulk/transfer.h"

bool source_expect_process(struct source *source, struct source_stream *stream,
			   const char process[SOURCE_PROCESS_SIZE])
{
	if (source->process[0] && strcmp(source->process, process) != 0)
		return source_stream_fail(stream,
					  "it has restarted, or another server has taken its "
					  "address: check that it still has all keys");
	memcpy(source->process, process, SOURCE_PROCESS_SIZE);
	return true;
}

bool source_may_reconnect(struct source *source)
{
	source->broken_ms = source->broken_ms ?: command_steady_ms();
	if (!source->access.is_broken || !source->process[0] || source->is_stopped ||
	    command_is_interrupted() ||
	    command_steady_ms() - source->broken_ms > SOURCE_PATIENCE_MS)
		return false;
	command_pause(NULL, SOURCE_PAUSE_MS);
	return true;
}
