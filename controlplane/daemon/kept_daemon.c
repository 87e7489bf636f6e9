/* SPDX-License-Identifier: BSD-3-Clause */
/* Opens and removes FILE.kept, and logs what became of it. */
#include "controlplane/daemon/kept_daemon.h"

#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <sys/stat.h>
#include <unistd.h>

/* Fills 'path'. Returns NULL unless that is a regular file. */
static FILE *open_beside(const char *snapshot, char path[PATH_MAX])
{
	struct stat status;
	FILE *file = NULL;
	int fd = -1;

	if (snprintf(path, PATH_MAX, "%s.kept", snapshot) < PATH_MAX)
		fd = open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	if (fd < 0)
		return NULL;
	if (fstat(fd, &status) == 0 && S_ISREG(status.st_mode))
		file = fdopen(fd, "r");
	if (!file)
		close(fd);
	return file;
}

void kept_daemon_load(const struct kept_file_options *options, const char *snapshot,
		      struct partition_set *loaded)
{
	const uint64_t begun_ms = cluster_now(options->cluster);
	char path[PATH_MAX];
	FILE *file = open_beside(snapshot, path);

	if (!file)
		return;
	if (kept_magic_read(file)) {
		const uint64_t records = kept_file_load(options, file, loaded);

		log_info(cluster_log(options->cluster), "snapshot",
			 "read the copies of its last stop",
			 "partitions=%u records=%" PRIu64 " ms=%" PRIu64,
			 partition_set_count(loaded), records,
			 cluster_now(options->cluster) - begun_ms);
	} else {
		log_warning(cluster_log(options->cluster), "snapshot",
			    "the file of its copies is damaged, or is another file: move it away",
			    "path=\"%s\"", path);
	}
	fclose(file);
}

void kept_daemon_remove(const char *snapshot)
{
	char path[PATH_MAX];
	FILE *file = open_beside(snapshot, path);

	if (!file)
		return;
	if (kept_magic_read(file))
		unlink(path);
	fclose(file);
}
