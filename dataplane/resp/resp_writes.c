/* SPDX-License-Identifier: BSD-3-Clause */
/* A script may be refused or stopped before its first command, so its source is searched for the names of writes. */
#include "dataplane/resp/resp_writes.h"

#include <ctype.h>

const struct resp_rule *resp_rule_of_write(struct resp_word name)
{
	const struct resp_rule *rule = resp_rule_find(name);

	if (!rule)
		return resp_rule_of_missing_write(name);
	return resp_verb_outdates(rule->verb, rule->options) ? rule : NULL;
}

/* Whether one of the source's strings is the name of a write. Lua has the forms 'set', "set" and [[set]]. */
static bool names_write(struct resp_word source)
{
	for (uint32_t start = 1, end; start < source.size; start = end + 1) {
		const uint8_t opening = source.at[start - 1];
		const bool is_long = opening == '[' && start > 1 && source.at[start - 2] == '[';

		for (end = start; end < source.size && isalpha(source.at[end]);)
			end++;
		if (end > start && end < source.size &&
		    (opening == '\'' || opening == '"' || is_long) &&
		    source.at[end] == (is_long ? ']' : opening) &&
		    resp_rule_of_write((struct resp_word){ source.at + start, end - start }))
			return true;
	}
	return false;
}

bool resp_is_writing_script(struct front_host *host, struct resp_word script, uint16_t options)
{
	uint8_t copy[RESP_SOURCE_SIZE_MAX];

	if (options & RESP_BY_DIGEST) {
		const struct resp_digest digest = resp_digest_read(script);
		const int32_t size = resp_node_find_script(resp_host_of(host)->node, &digest, copy);

		return size < 0 || names_write((struct resp_word){ copy, (uint32_t)size });
	}
	return !script.at || script.size > RESP_SOURCE_SIZE_MAX || names_write(script);
}
