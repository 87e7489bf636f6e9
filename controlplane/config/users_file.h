/* SPDX-License-Identifier: BSD-3-Clause */
/* The file of users.file, for the node and for godwitctl. */
#ifndef CONTROLPLANE_CONFIG_USERS_FILE_H
#define CONTROLPLANE_CONFIG_USERS_FILE_H

#include "controlplane/config/options.h"
#include "controlplane/util/secret_file.h"
#include "dataplane/access/access_users.h"

/*      NAME  read|write|admin  sha256:DIGEST|certificate[:ALTERNATIVE_NAME]|none  [* | PREFIX...]
 *
 * A name may have several lines, each with its own secret. A line has no keys unless it names them, so one that is cut off between
 * two words gains nothing.
 */
#define USERS_FILE_SECRET "sha256:"
#define USERS_FILE_ALTERNATIVE_NAME "certificate:"
/* This is a comment, so that release 0.3.0 reads the file. The chart has the same text. Do not reword it: after a downgrade, an
 * earlier release would refuse the guests.
 */
#define USERS_FILE_GUESTS                                                                          \
	"# This line lets clients in without a login where users.guests is on, as in a chart "     \
	"without users.enabled."

/* Adds the users of 'text'. Returns NULL, or a constant that says what is wrong in line '*line_number'; 0 stands for the whole text. */
const char *users_file_parse(struct users *users, const char *text, size_t size,
			     uint32_t *line_number);

/* Adds the user "all write none *" if the option 'guests' asks for it with this text, and the text
 * could have that user as well.
 */
void users_file_add_guests(struct users *users, enum option_guests guests, const char *text,
			   size_t size);

/* Does the same for the file at 'path', which may take 'ms_max'. 0, or -errno after writing what is wrong into 'error'. */
int users_file_read(struct users *users, const char *path, enum option_guests guests,
		    uint32_t ms_max, char *error, size_t error_size);

#endif
