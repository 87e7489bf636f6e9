/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads files with secrets, without waiting for ever. */
#include "controlplane/util/secret_file.h"

#include <sys/stat.h>

#include "controlplane/util/timed_read.h"

int secret_file_read(struct secret_file *file, const char *path, uint32_t ms_max)
{
	struct stat about;
	const ssize_t size = timed_read(path, file->text, sizeof(file->text), ms_max, &about);

	file->is_open_to_all = size >= 0 && S_ISREG(about.st_mode) && (about.st_mode & S_IRWXO);
	return secret_file_take(file, size);
}
