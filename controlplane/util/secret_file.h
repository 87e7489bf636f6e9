/* SPDX-License-Identifier: BSD-3-Clause */
/* Files with secrets, keys of the cluster and tokens of the admin address alike, as people write them. */
#ifndef CONTROLPLANE_UTIL_SECRET_FILE_H
#define CONTROLPLANE_UTIL_SECRET_FILE_H

#include "dataplane/access/access_secret_text.h"

/* How long to wait for one that is a FIFO, or on a file system that is slow. While a node starts nobody else waits; once it runs, all its
 * control thread does waits with it.
 */
#define SECRET_FILE_START_MS 30000u
#define SECRET_FILE_RUNNING_MS 300u

/* 0, or -errno and '->problem'. A file that fails text_file_check() gives -EINVAL. */
int secret_file_read(struct secret_file *file, const char *path, uint32_t ms_max);

#endif
