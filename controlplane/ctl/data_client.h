/* SPDX-License-Identifier: BSD-3-Clause */
/* A client of the data port, as the global options want it. */
#ifndef CONTROLPLANE_CTL_DATA_CLIENT_H
#define CONTROLPLANE_CTL_DATA_CLIENT_H

#include <stdbool.h>

#include "controlplane/ctl/command.h"
#include "dataplane/client/godwit.h"

/* Whether this host is in the network of the default address of a node with an interface. Such a node has no socket that would show it. */
bool data_client_has_default_network(void);

/* Opens ctl->server, after it has found or checked that address as addresses.h says.
 * With HTTPS and a secret or a certificate it logs in at ctl->admin, and seals.
 * 'no_wait': does not ask for a session yet. CTL_OK, or another code after a line to ctl->err. */
enum ctl_exit data_client_open(struct ctl *ctl, bool no_wait, struct godwit **client);

/* The same for a command that fills the network. It waits longer before it repeats a datagram, and for large values as long as parts arrive. */
enum ctl_exit data_client_open_bulk(struct ctl *ctl, struct godwit **client);

/* Prints a line to ctl->err if a node of another cluster or a failed login may be the cause of 'status'. */
void data_client_explain(struct ctl *ctl, const struct godwit *client, enum godwit_status status);

/* When the command has closed its clients. */
void data_client_forget_login(struct ctl *ctl);

#endif
