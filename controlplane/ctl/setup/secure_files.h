/* SPDX-License-Identifier: BSD-3-Clause */
/* Makes and changes the files with a cluster's secrets. No node is asked. */
#ifndef CONTROLPLANE_CTL_SECURE_FILES_H
#define CONTROLPLANE_CTL_SECURE_FILES_H

#include "controlplane/ctl/command.h"
#include "controlplane/ctl/setup/first_config.h"

#define SECURE_AUTHORITY_DAYS 3650
#define SECURE_CERTIFICATE_DAYS 365

/* Each function returns CTL_OK, or another code after a line to ctl->err. Files are replaced in one step, and keep their owner and mode.
 * New ones with secrets are only for their owner.
 */

/* Whether the folder has all that secure_files_init() makes, so that it would only renew. */
bool secure_files_are_complete(const char *folder);
/* Whether secure_files_init() would make a new CA there. */
bool secure_files_need_authority(const char *folder);

/* Makes what the folder lacks of ca.pem and ca.key, cluster.key, and users with admin.secret. Always makes node.pem and node.key for 'hosts'. */
enum ctl_exit secure_files_init(struct ctl *ctl, const char *folder, const char *const *hosts,
				uint32_t host_count);

/* The same, and also the user app, godwitctl.env and godwitd.yaml. Returns CTL_NO if the last exists. */
enum ctl_exit secure_files_init_cluster(struct ctl *ctl, const struct first_config *config);

/* Renews the certificate with 'added' and without 'dropped', and keeps its other names. Either may
 * be NULL. Then it writes the hosts of 'config' into godwitctl.env and godwitd.yaml.
 */
enum ctl_exit secure_files_change_hosts(struct ctl *ctl, const struct first_config *config,
					const char *added, const char *dropped);

/* Makes client-NAME.pem in such a folder, with a certificate and its key. */
enum ctl_exit secure_files_certify(struct ctl *ctl, const char *folder, const char *name);

/* Adds 'line' to the file of users, which is made if it is missing. CTL_USAGE: its name has another right or other keys there. */
enum ctl_exit secure_files_add_user(struct ctl *ctl, const char *path, const char *line);

/* Removes all lines of that name. CTL_NO: there is none. */
enum ctl_exit secure_files_remove_user(struct ctl *ctl, const char *path, const char *name);

/* Removes the lines with a secret of that name, except the last one. CTL_NO: there is none. */
enum ctl_exit secure_files_remove_old_secrets(struct ctl *ctl, const char *path, const char *name);

struct secure_secret {
	char text[2 * 32 + 1];
	char proof[sizeof("sha256:") + 2 * 32]; /* as the file of users has it */
};

enum ctl_exit secure_secret_make(struct ctl *ctl, struct secure_secret *secret);

#endif
