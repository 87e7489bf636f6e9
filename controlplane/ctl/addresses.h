/* SPDX-License-Identifier: BSD-3-Clause */
/* Makes sure that a command's data address and admin address lead where the user has said.
 *
 * The user names a node by options, or else by variables. An address that was named in that way is
 * used as it is. Any other address is used only after it has proven to belong to the named one:
 *
 *   named            a command that needs the other address
 *   --admin          asks there for the data address, at which the same node must answer
 *   --server         tries admin addresses, until one is of the node at that data address
 *   one by option,   uses the variable only if both tell the same cluster's tag
 *   one by variable
 *
 * If the user has named both in the same way, a command is refused when they tell different tags.
 * Each address is checked once, before its first use, so commands that need no node send nothing.
 * All functions print a line to ctl->err unless they return CTL_OK.
 */
#ifndef CONTROLPLANE_CTL_ADDRESSES_H
#define CONTROLPLANE_CTL_ADDRESSES_H

#include "controlplane/ctl/command.h"

/* Call this after the options are read. It sends nothing. From then on, ctl->admin is no default if
 * ctl->server is named, and each request to it is preceded by the check.
 */
void addresses_init(struct ctl *ctl);

/* Sets ctl->server to the data address of the node whose reply to GET /v1/status is 'status'. If the
 * user has named no address, it refuses when another cluster has this host's default data address.
 */
[[nodiscard]] enum ctl_exit addresses_derive_server(struct ctl *ctl, const json_t *status);

/* Checks ctl->server before a client uses it. It also refuses a list with two clusters.
 *
 * 'has_login' says that the client will use ctl->admin too. A caller that passes 'login_tag' saves
 * the requests to that address: if a cluster's tag is stored there, the caller must accept only a
 * ticket of that cluster.
 */
[[nodiscard]] enum ctl_exit addresses_check_server(struct ctl *ctl, bool has_login,
						   uint32_t *login_tag);

/* These report that ctl->server is malformed, and that no node answers there. */
enum ctl_exit addresses_fail_for_syntax(struct ctl *ctl);
enum ctl_exit addresses_fail_for_silence(struct ctl *ctl);

#endif
