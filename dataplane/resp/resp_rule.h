/* SPDX-License-Identifier: BSD-3-Clause */
/* Describes one of Redis' commands, as a row of resp_rule_table.h. */
#ifndef DATAPLANE_RESP_RESP_RULE_H
#define DATAPLANE_RESP_RESP_RULE_H

#include "dataplane/resp/resp_verb.h"

/* How the replies for the keys of a command become one. */
enum resp_fold {
	/* The command has at most one key. */
	RESP_FOLD_NONE,
	RESP_FOLD_SUM,
	RESP_FOLD_ARRAY,
	/* The reply is OK. This is MSET, in which a value follows each key. */
	RESP_FOLD_OK,
};

struct resp_rule {
	char name[13];
	/* The command has so many words, including its name. -n means at least n. */
	int8_t arity;
	/* This enum resp_verb says what the command does. */
	uint8_t verb;
	/* This enum resp_fold says how the replies for the command's keys are combined. */
	uint8_t fold;
	/* The command's name implies these bits of enum resp_option, as SETNX implies RESP_NX. */
	uint16_t options;
};

#endif
