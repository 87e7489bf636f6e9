/* SPDX-License-Identifier: BSD-3-Clause */
/* The table. */
#include "controlplane/health/limit_table.h"

#include <assert.h>
#include <stddef.h>

#include "controlplane/membership/node_health.h"

#define LIMIT_BIT(number) ((uint32_t)NODE_TROUBLE_LIMIT_FIRST << (number))
/* Bursts fill queues in normal operation. A queue that overflows in so many looks is too small. */
#define LASTING 10u

const struct limit_row limit_rows[] = {
	{ "status_too_few_copies", 1, 1, 0, 0, "cluster.copies_min", "copies",
	  "too few are in step, so writes are refused: run godwitctl cluster check",
	  "has refused no write lately" },
	{ "drop_session_table_full", 1, 1, 1, NODE_TROUBLE_SESSIONS, "data.sessions", "sessions",
	  "all are in use, so new clients get no answer: raise data.sessions, or change programs "
	  "to keep one client handle open",
	  "new clients get a session again" },
	{ "replay_windows_full", 1, 1, 1, LIMIT_BIT(0), "data.sessions", "sessions",
	  "too many have written in the last 30 seconds, so the writes of further ones have to "
	  "wait: raise data.sessions and any limit of the node's memory, or change programs to "
	  "keep one client handle open",
	  "all can write again" },
	{ "drop_replay_evicted", 1, 1, 1, LIMIT_BIT(1), "node.memory_max", "sessions",
	  "replies were forgotten for lack of memory before their clients asked again, so these "
	  "clients do not learn the outcome of a write: raise node.memory_max or the limit of "
	  "the node's container, or add nodes",
	  "no client has missed a forgotten reply lately" },
	{ "port_missed", 100, 1, LASTING, LIMIT_BIT(2), "data.port.ring_size", "port",
	  "loses frames because the workers do not keep up, so clients have to send again: raise "
	  "data.workers or data.port.ring_size",
	  "has stopped losing frames" },
	{ "drop_tx_full", 100, 1, LASTING, LIMIT_BIT(3), "data.port.ring_size", "port",
	  "has no room for more answers, so clients have to send again: check whether the network "
	  "is overloaded, or raise data.port.ring_size",
	  "has room for answers again" },
	{ "drop_mailbox_full", 100, 1, LASTING, LIMIT_BIT(4), "data.workers", "worker",
	  "one does not keep up with the requests that others pass to it, so clients have to send "
	  "again: run godwitctl status to see which one is busy",
	  "all keep up again" },
	{ "packet_buffers_full", 100, LASTING, LASTING, LIMIT_BIT(5), NULL, "port",
	  "all packet buffers are in use, so copies and replies are late: check whether the port "
	  "still sends, and restart the node if this stays",
	  "has free packet buffers again" },
	{ "parked_refused", 100, LASTING, LASTING, LIMIT_BIT(6), "migration.jobs", "migration",
	  "requests find no room or wait too long while partitions are handed over, so clients "
	  "have to send again: run godwitctl migrations, and lower migration.jobs if many end at "
	  "once",
	  "requests wait for hand-overs again" },
	{ "lanes_in_full", 1, 1, 1, LIMIT_BIT(8), NULL, "copies",
	  "lanes whose copies have ended take all places of a worker, so new replicas and moves "
	  "are "
	  "tried again later: restart the node if that lasts",
	  "no worker has refused a lane from another node lately" },
	{ "recall_list_full", 1, 1, 1, LIMIT_BIT(9), "data.workers", "copies",
	  "a worker has no room to note more writes that a failover interrupted, so their clients "
	  "do not learn the outcome: raise data.workers, or let clients send fewer writes at once",
	  "interrupted writes are noted again" },
	{ "bus_channels_full", 1, 1, 1, LIMIT_BIT(10), NULL, "bus",
	  "all channels are in use, so joins, moves and commands for other nodes have to wait: "
	  "check who connects to cluster.listen",
	  "has free channels again" },
	{ "bus_exchanges_full", 1, LASTING, LASTING, LIMIT_BIT(11), NULL, "bus",
	  "too many exchanges of state are under way, so news spreads slowly: run godwitctl nodes "
	  "to see which members do not answer",
	  "begins all exchanges of state again" },
	{ "bus_relays_full", 1, 1, 1, LIMIT_BIT(12), NULL, "admin",
	  "too many requests for other nodes are under way, so further ones are answered 503: send "
	  "fewer commands at once",
	  "passes all requests on again" },
	{ "http_connections_full", 1, 0, 1, LIMIT_BIT(13), NULL, "admin",
	  "all file descriptors are in use or reserved, so new HTTP connections have to wait: "
	  "close some, or start the node with a higher limit (ulimit -n, LimitNOFILE=)",
	  NULL },
	/* No release that can be a member beside this one sets this bit for another reason. */
	{ "http_memory_full", 1, 0, 1, LIMIT_BIT(7), "admin.extra_memory", "admin",
	  "the memory for HTTP is in use, so requests are refused and connections closed: find the "
	  "slow clients in the log, or raise admin.extra_memory",
	  NULL },
	{ "memcached_connections_full", 1, 0, 1, LIMIT_BIT(14), "tcp.connections", "tcp",
	  "there are too many connections of Redis and memcached clients together, so new ones are "
	  "refused: raise tcp.connections and the limit of open files, or set tcp.idle_ms",
	  NULL },
	{ "member_refused_full", 1, 1, 1, LIMIT_BIT(15), NULL, "cluster",
	  "the table of members is full, so new nodes stay unknown: run godwitctl cluster remove "
	  "for the nodes that are gone",
	  "has refused no new member lately" },
};
#define ROW_COUNT (sizeof(limit_rows) / sizeof(limit_rows[0]))
static_assert(ROW_COUNT <= LIMIT_ROW_COUNT_MAX, "a watch has an episode for each row");

const uint32_t limit_row_count = ROW_COUNT;
