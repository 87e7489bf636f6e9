/* SPDX-License-Identifier: BSD-3-Clause */
/* The list of all commands, for dispatch and help. No command uses it. */
#ifndef CONTROLPLANE_CTL_COMMAND_LIST_H
#define CONTROLPLANE_CTL_COMMAND_LIST_H

#include "controlplane/ctl/command.h"

/* All tables, terminated by NULL. */
extern const struct command *const command_tables[];

/* The command that argv[0] (and argv[1]) name; '*words' = how many of them. NULL when there is
 * none.
 */
const struct command *command_find(int argc, char **argv, int *words);

/* Whether commands of two words begin with 'word', as those of "cluster" do. */
bool command_is_group(const char *word);

/* The list of commands under their headings; only those of 'group', without headings, unless it is NULL. */
void command_print_all(FILE *out, const char *group);

/* Lists the ten commands that a new user needs first. */
void command_print_common(FILE *out);

/* Usage and details of one command. */
void command_print(FILE *out, const struct command *command);

#endif
