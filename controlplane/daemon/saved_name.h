/* SPDX-License-Identifier: BSD-3-Clause */
/* Lets a member keep its name when its volume goes to a container with another host name. */
#ifndef CONTROLPLANE_DAEMON_SAVED_NAME_H
#define CONTROLPLANE_DAEMON_SAVED_NAME_H

#include "controlplane/config/options.h"

/* If node.name and storage.snapshot are both `auto`, and a member has saved that snapshot, this node
 * takes that member's name. Under another name it could not use the file. An operator who names
 * the file may have mixed up two nodes' files, so that start is refused instead.
 *
 * It only reads the file, and leaves one that it cannot read to whoever loads it.
 */
void saved_name_take(struct options *options);

#endif
