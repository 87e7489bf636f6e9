/* SPDX-License-Identifier: BSD-3-Clause */
/* Groups the table of commands by subject, and adds the forms that each command has. */
#include "dataplane/resp/resp_reference.h"

#include <ctype.h>

#include "dataplane/resp/resp_command.h"

enum subject { STRINGS, COUNTERS, HASHES, KEYS, DATABASES, TRANSACTIONS, SCRIPTS, CONNECTIONS };

static enum subject subject_of(const struct resp_rule *rule)
{
	switch (rule->verb) {
	case RESP_INCR:
	case RESP_INCR_FLOAT:
		return COUNTERS;
	case RESP_DEL:
	case RESP_EXISTS:
	case RESP_TYPE:
	case RESP_RENAME:
	case RESP_DUMP:
	case RESP_RESTORE:
	case RESP_TTL:
	case RESP_EXPIRETIME:
	case RESP_EXPIRE:
	case RESP_PERSIST:
		return KEYS;
	case RESP_SELECT:
	case RESP_SCAN:
	case RESP_KEYS:
	case RESP_DBSIZE:
	case RESP_FLUSHDB:
	case RESP_FLUSHALL:
		return DATABASES;
	case RESP_MULTI:
	case RESP_EXEC:
	case RESP_DISCARD:
	case RESP_WATCH:
	case RESP_UNWATCH:
		return TRANSACTIONS;
	case RESP_EVAL:
	case RESP_SCRIPT:
		return SCRIPTS;
	default:
		if (rule->verb > RESP_EVAL)
			return CONNECTIONS;
		return rule->name[0] == 'h' ? HASHES : STRINGS;
	}
}

static const char *forms_of(const struct resp_rule *rule)
{
	if (strcmp(rule->name, "set") == 0)
		return " (`NX`, `XX`, `GET`, `EX`, `PX`, `EXAT`, `PXAT`, `KEEPTTL`)";
	if (strcmp(rule->name, "msetnx") == 0)
		return " for one key";
	if (rule->verb == RESP_EXPIRE)
		return " (`NX`, `XX`, `GT`, `LT`)";
	if (rule->verb == RESP_SCRIPT)
		return " (`LOAD`, `EXISTS`, `FLUSH`)";
	return rule->verb == RESP_CLIENT ? " (`SETNAME`, `GETNAME`, `SETINFO`, `ID`)" : "";
}

static void print_commands(enum subject subject, FILE *out)
{
	uint32_t count;
	const struct resp_rule *rules = resp_rules(&count);
	const char *joint = "";

	for (const struct resp_rule *rule = rules; rule < rules + count; rule++) {
		if (subject_of(rule) != subject)
			continue;
		fprintf(out, "%s`", joint);
		for (const char *letter = rule->name; *letter; letter++)
			fputc(toupper((unsigned char)*letter), out);
		fprintf(out, "`%s", forms_of(rule));
		joint = ", ";
	}
}

void resp_print_reference(FILE *out)
{
	static const char *const names[] = {
		[STRINGS] = "strings",
		[COUNTERS] = "counters",
		[HASHES] = "hashes",
		[KEYS] = "keys",
		[DATABASES] = "16 databases, across the cluster",
		[TRANSACTIONS] = "transactions",
		[SCRIPTS] = "scripts",
		[CONNECTIONS] = "connections",
	};

	fputs("| for | commands |\n|---|---|\n", out);
	for (enum subject subject = 0; subject < RTE_DIM(names); subject++) {
		fprintf(out, "| %s | ", names[subject]);
		print_commands(subject, out);
		fputs(" |\n", out);
	}
}
