/* SPDX-License-Identifier: BSD-3-Clause */
/* Opens, limits and removes FILE.kept, and logs what became of it. */
#include "controlplane/daemon/kept_daemon.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

/* The file leaves this share of the disk's free space to others. */
#define SPARED_SHARE 4u

struct save_limits {
	const struct kept_file_options *options;
	uint64_t until_ms;
	uint64_t bytes_max;
};

/* Fills 'path'. Returns NULL, with errno, unless that is a regular file. */
static FILE *open_beside(const char *snapshot, bool is_new, char path[PATH_MAX])
{
	const int flags = is_new ? O_WRONLY | O_CREAT | O_EXCL : O_RDONLY | O_NOFOLLOW | O_NONBLOCK;
	struct stat status;
	FILE *file = NULL;
	int fd = -1;

	errno = ENAMETOOLONG;
	if (snprintf(path, PATH_MAX, "%s.kept", snapshot) < PATH_MAX)
		fd = open(path, flags | O_CLOEXEC, S_IRUSR | S_IWUSR);
	if (fd < 0)
		return NULL;
	if (fstat(fd, &status) == 0 && S_ISREG(status.st_mode))
		file = fdopen(fd, is_new ? "w" : "r");
	if (!file)
		close(fd);
	return file;
}

static bool is_within_limits(void *context, uint64_t bytes)
{
	const struct save_limits *limits = context;
	const struct kept_file_options *options = limits->options;

	return bytes + KEPT_CONTENTS_SIZE_MAX < limits->bytes_max &&
	       cluster_now(options->cluster) < limits->until_ms &&
	       options->goes_on(options->context, bytes);
}

static int save_within(const struct kept_file_options *options, FILE *file, uint32_t time_ms)
{
	const uint64_t begun_ms = cluster_now(options->cluster);
	struct save_limits limits = { options, begun_ms + time_ms, UINT64_MAX };
	struct kept_file_options limited = *options;
	struct statvfs disk;
	int result;

	if (fstatvfs(fileno(file), &disk) == 0 && disk.f_blocks > 0)
		limits.bytes_max = (disk.f_bavail - disk.f_bavail / SPARED_SHARE) * disk.f_frsize;
	limited.goes_on = is_within_limits;
	limited.context = &limits;
	result = kept_file_save(&limited, file);
	if (result == 0)
		log_info(cluster_log(options->cluster), "snapshot",
			 "wrote its copies for the next start",
			 "bytes=%" PRIu64 " ms=%" PRIu64 " ms_max=%u", (uint64_t)ftello(file),
			 cluster_now(options->cluster) - begun_ms, time_ms);
	return result;
}

void kept_daemon_save(const struct kept_file_options *options, const char *snapshot,
		      uint32_t time_ms)
{
	char path[PATH_MAX];
	FILE *file;
	int result;

	if (!kept_file_is_due(options))
		return;
	file = open_beside(snapshot, true, path);
	result = file ? save_within(options, file, time_ms) : -errno;
	if (result != 0)
		log_warning(cluster_log(options->cluster), "snapshot",
			    "cannot write its copies, so it will be sent all their items again: "
			    "see that the path is free, and that the disk has room",
			    "path=\"%s\" reason=\"%s\"", path, strerror(-result));
	if (!file)
		return;
	fclose(file);
	if (result != 0)
		unlink(path);
}

void kept_daemon_load(const struct kept_file_options *options, const char *snapshot,
		      struct partition_set *loaded)
{
	const uint64_t begun_ms = cluster_now(options->cluster);
	char path[PATH_MAX];
	FILE *file = open_beside(snapshot, false, path);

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
	FILE *file = open_beside(snapshot, false, path);

	if (!file)
		return;
	if (kept_magic_read(file))
		unlink(path);
	fclose(file);
}
