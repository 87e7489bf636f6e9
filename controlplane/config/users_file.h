/* SPDX-License-Identifier: BSD-3-Clause */
/* The file of users.file, for the node and for godwitctl. */
#ifndef CONTROLPLANE_CONFIG_USERS_FILE_H
#define CONTROLPLANE_CONFIG_USERS_FILE_H

#include "controlplane/util/secret_file.h"
#include "dataplane/access/access_users.h"

/*      NAME  read|write|admin  sha256:DIGEST|certificate[:ALTERNATIVE_NAME]|none  [* | PREFIX...]
 *
 * A name may have several lines, each with its own secret. A line has no keys unless it names them, so one that is cut off between
 * two words gains nothing.
 */
#define USERS_FILE_SECRET "sha256:"
#define USERS_FILE_ALTERNATIVE_NAME "certificate:"
/* With this line, clients that have not logged in may read and write all keys. */
#define USERS_FILE_OPEN_LINE "all write none *"

/* Adds the users of 'text'. Returns NULL, or a constant that says what is wrong in line '*line_number'; 0 stands for the whole text. */
const char *users_file_parse(struct users *users, const char *text, size_t size,
			     uint32_t *line_number);

/* Does the same for the file at 'path', which may take 'ms_max'. 0, or -errno after writing what is wrong into 'error'. */
int users_file_read(struct users *users, const char *path, uint32_t ms_max, char *error,
		    size_t error_size);

#endif
