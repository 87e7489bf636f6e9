/* SPDX-License-Identifier: BSD-3-Clause */
/* Tells which commands and scripts count as writes, whose keys a cache removes when it refuses them. */
#ifndef DATAPLANE_RESP_RESP_WRITES_H
#define DATAPLANE_RESP_RESP_WRITES_H

#include "dataplane/resp/resp_state.h"

/* Returns the rule of the command with this name if its refusal can leave an old value behind, or else NULL. */
const struct resp_rule *resp_rule_of_write(struct resp_word name);

/* Whether the script's source has the name of a command that writes. 'script' is the source, or its digest if 'options' has RESP_BY_DIGEST.
 * A script whose source is not at hand, or is too long to run, counts as writing.
 */
bool resp_is_writing_script(struct front_host *host, struct resp_word script, uint16_t options);

#endif
