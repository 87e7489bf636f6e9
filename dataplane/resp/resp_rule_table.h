/* SPDX-License-Identifier: BSD-3-Clause */
/* Has the table of Redis' commands. Only two files include it: resp_command.c, and the part of
 * godwitctl that tells which commands of another server Godwit lacks.
 */
#ifndef DATAPLANE_RESP_RESP_RULE_TABLE_H
#define DATAPLANE_RESP_RESP_RULE_TABLE_H

#include "dataplane/resp/resp_rule.h"

#define MS RESP_HAS_TIME
#define SECONDS (RESP_HAS_TIME | RESP_IN_SECONDS)

/* This table of commands is searched from its beginning, so frequent commands come first. */
static const struct resp_rule rules[] = {
	{ "get", 2, RESP_GET, RESP_FOLD_NONE, 0 },
	{ "set", -3, RESP_SET, RESP_FOLD_NONE, 0 },
	{ "del", -2, RESP_DEL, RESP_FOLD_SUM, 0 },
	{ "mget", -2, RESP_GET, RESP_FOLD_ARRAY, RESP_SKIPS_HASH },
	{ "setex", 4, RESP_SET, RESP_FOLD_NONE, SECONDS },
	{ "incr", 2, RESP_INCR, RESP_FOLD_NONE, 0 },
	{ "evalsha", -3, RESP_EVAL, RESP_FOLD_NONE, RESP_BY_DIGEST },
	{ "eval", -3, RESP_EVAL, RESP_FOLD_NONE, 0 },
	{ "expire", -3, RESP_EXPIRE, RESP_FOLD_NONE, SECONDS },
	{ "exists", -2, RESP_EXISTS, RESP_FOLD_SUM, 0 },
	{ "multi", 1, RESP_MULTI, RESP_FOLD_NONE, 0 },
	{ "exec", 1, RESP_EXEC, RESP_FOLD_NONE, 0 },
	{ "ping", -1, RESP_PING, RESP_FOLD_NONE, 0 },
	{ "mset", -3, RESP_SET, RESP_FOLD_OK, 0 },
	{ "psetex", 4, RESP_SET, RESP_FOLD_NONE, MS },
	{ "setnx", 3, RESP_SET, RESP_FOLD_NONE, RESP_NX | RESP_RETURNS_COUNT },
	{ "getset", 3, RESP_SET, RESP_FOLD_NONE, RESP_RETURNS_OLD },
	{ "unlink", -2, RESP_DEL, RESP_FOLD_SUM, 0 },
	{ "getdel", 2, RESP_DEL, RESP_FOLD_NONE, RESP_RETURNS_OLD },
	{ "getex", -2, RESP_GETEX, RESP_FOLD_NONE, 0 },
	{ "incrby", 3, RESP_INCR, RESP_FOLD_NONE, 0 },
	{ "decr", 2, RESP_INCR, RESP_FOLD_NONE, RESP_IS_DOWN },
	{ "decrby", 3, RESP_INCR, RESP_FOLD_NONE, RESP_IS_DOWN },
	{ "pexpire", -3, RESP_EXPIRE, RESP_FOLD_NONE, MS },
	{ "expireat", -3, RESP_EXPIRE, RESP_FOLD_NONE, SECONDS | RESP_IS_ABSOLUTE },
	{ "pexpireat", -3, RESP_EXPIRE, RESP_FOLD_NONE, MS | RESP_IS_ABSOLUTE },
	{ "persist", 2, RESP_PERSIST, RESP_FOLD_NONE, RESP_ENDS_TTL },
	{ "ttl", 2, RESP_TTL, RESP_FOLD_NONE, RESP_IN_SECONDS },
	{ "pttl", 2, RESP_TTL, RESP_FOLD_NONE, 0 },
	{ "type", 2, RESP_TYPE, RESP_FOLD_NONE, 0 },
	{ "strlen", 2, RESP_STRLEN, RESP_FOLD_NONE, 0 },
	{ "hgetall", 2, RESP_HGETALL, RESP_FOLD_NONE, 0 },
	{ "hmget", -3, RESP_HMGET, RESP_FOLD_NONE, 0 },
	{ "hget", 3, RESP_HGET, RESP_FOLD_NONE, 0 },
	{ "hset", -4, RESP_HSET, RESP_FOLD_NONE, RESP_RETURNS_COUNT },
	{ "hmset", -4, RESP_HSET, RESP_FOLD_NONE, 0 },
	{ "hsetnx", 4, RESP_HSET, RESP_FOLD_NONE, RESP_NX | RESP_RETURNS_COUNT },
	{ "hdel", -3, RESP_HDEL, RESP_FOLD_NONE, 0 },
	{ "hincrby", 4, RESP_HINCR, RESP_FOLD_NONE, 0 },
	{ "hincrbyfloat", 4, RESP_HINCR_FLOAT, RESP_FOLD_NONE, 0 },
	{ "hexists", 3, RESP_HEXISTS, RESP_FOLD_NONE, 0 },
	{ "hstrlen", 3, RESP_HSTRLEN, RESP_FOLD_NONE, 0 },
	{ "hlen", 2, RESP_HLEN, RESP_FOLD_NONE, 0 },
	{ "hkeys", 2, RESP_HKEYS, RESP_FOLD_NONE, 0 },
	{ "hvals", 2, RESP_HVALS, RESP_FOLD_NONE, 0 },
	{ "getrange", 4, RESP_GETRANGE, RESP_FOLD_NONE, 0 },
	{ "append", 3, RESP_APPEND, RESP_FOLD_NONE, 0 },
	{ "incrbyfloat", 3, RESP_INCR_FLOAT, RESP_FOLD_NONE, 0 },
	{ "msetnx", -3, RESP_SET, RESP_FOLD_NONE, RESP_NX | RESP_RETURNS_COUNT },
	{ "expiretime", 2, RESP_EXPIRETIME, RESP_FOLD_NONE, RESP_IN_SECONDS },
	{ "pexpiretime", 2, RESP_EXPIRETIME, RESP_FOLD_NONE, 0 },
	{ "rename", 3, RESP_RENAME, RESP_FOLD_NONE, 0 },
	{ "watch", -2, RESP_WATCH, RESP_FOLD_NONE, 0 },
	{ "unwatch", 1, RESP_UNWATCH, RESP_FOLD_NONE, 0 },
	{ "discard", 1, RESP_DISCARD, RESP_FOLD_NONE, 0 },
	{ "wait", 3, RESP_WAIT, RESP_FOLD_NONE, 0 },
	{ "dump", 2, RESP_DUMP, RESP_FOLD_NONE, 0 },
	{ "restore", -4, RESP_RESTORE, RESP_FOLD_NONE, RESP_NX },
	{ "hscan", -3, RESP_HSCAN, RESP_FOLD_NONE, 0 },
	{ "evalsha_ro", -3, RESP_EVAL, RESP_FOLD_NONE, RESP_BY_DIGEST | RESP_ONLY_READS },
	{ "eval_ro", -3, RESP_EVAL, RESP_FOLD_NONE, RESP_ONLY_READS },
	{ "scan", -2, RESP_SCAN, RESP_FOLD_NONE, 0 },
	{ "keys", 2, RESP_KEYS, RESP_FOLD_NONE, 0 },
	{ "dbsize", 1, RESP_DBSIZE, RESP_FOLD_NONE, 0 },
	{ "flushdb", -1, RESP_FLUSHDB, RESP_FOLD_NONE, 0 },
	{ "flushall", -1, RESP_FLUSHALL, RESP_FOLD_NONE, 0 },
	{ "hello", -1, RESP_HELLO, RESP_FOLD_NONE, 0 },
	{ "auth", -2, RESP_AUTH, RESP_FOLD_NONE, 0 },
	{ "select", 2, RESP_SELECT, RESP_FOLD_NONE, 0 },
	{ "echo", 2, RESP_ECHO, RESP_FOLD_NONE, 0 },
	{ "time", 1, RESP_TIME, RESP_FOLD_NONE, 0 },
	{ "info", -1, RESP_INFO, RESP_FOLD_NONE, 0 },
	{ "role", 1, RESP_ROLE, RESP_FOLD_NONE, 0 },
	{ "client", -2, RESP_CLIENT, RESP_FOLD_NONE, 0 },
	{ "script", -2, RESP_SCRIPT, RESP_FOLD_NONE, 0 },
	{ "readonly", 1, RESP_READONLY, RESP_FOLD_NONE, 0 },
	{ "quit", -1, RESP_QUIT, RESP_FOLD_NONE, 0 },
	/* A web page can make a browser send HTTP to this port. The connection ends before the
	 * request's body is read as commands.
	 */
	{ "post", -1, RESP_QUIT, RESP_FOLD_NONE, 0 },
	{ "host:", -1, RESP_QUIT, RESP_FOLD_NONE, 0 },
};

#endif
