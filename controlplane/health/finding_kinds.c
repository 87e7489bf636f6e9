/* SPDX-License-Identifier: BSD-3-Clause */
/* Has a row for each kind of finding, in the order of the alphabet. test_docs.sh compares the rows
 * with the kinds that the checks report.
 */
#include "controlplane/health/finding_kinds.h"

static const struct finding_kind {
	const char *name;
	/* A problem fails the check, a notice fails only a strict one, and advice fails none.
	 * Work is labelled "wait" while it goes well, and fails the check as its second weight does.
	 */
	const char *weight;
	const char *meaning;
	const char *remedy;
} kinds[] = {
	{ "awaited", "problem", "A partition waits for a member that may have its data.",
	  "Start that member, or repair the network. `godwitctl partition claim N "
	  "--accept-data-loss` gives the data up." },
	{ "balance_differs", "advice",
	  "Only some members have `cluster.balance: load`, so no partition moves by its load.",
	  "Give all members the same value." },
	{ "certificate_early", "problem", "The node's certificate is not valid yet.",
	  "Check the machine's clock." },
	{ "certificate_expires", "varies",
	  "A certificate or a CA expires within 30 days. It is a problem once the "
	  "node's certificate, one in its chain, or a CA of `tls.client_ca_file` has "
	  "expired, and the file has no valid one of that name.",
	  "Renew it. The node needs no restart." },
	{ "certificate_lacks_host", "notice",
	  "A member announces a host to cluster clients that its certificate does not name.",
	  "Renew the certificate with that host, or set `resp.cluster_tls_advertise`." },
	{ "certificate_untrusted", "notice",
	  "The CAs of `godwitctl` have signed the certificates of some members, but not this "
	  "one's.",
	  "Replace it, or add its CA to `--ca-file` and to all clients." },
	{ "clock_differs", "notice",
	  "A machine's clock differs from the time that most members have.",
	  "Synchronize it. Items keep their TTLs." },
	{ "clock_jumped", "advice",
	  "A machine has counted too much or too little time, and the cluster has not followed "
	  "it.",
	  "Check its hypervisor, clock source and time service." },
	{ "commands_refused", "advice", "A node keeps refusing a command to its clients.",
	  "Set the option that the text names, or change the client that the log names." },
	{ "copies_below_minimum", "problem",
	  "This node refuses all writes, because the cluster keeps fewer copies than "
	  "`cluster.copies_min`.",
	  "Run `godwitctl cluster copies N`." },
	{ "copies_in_one_zone", "wait, problem",
	  "Some partitions have all their copies in one zone.",
	  "Wait for the replicas to move. If they do not, the owner's log says why." },
	{ "copies_missing", "wait, problem", "Partitions have fewer copies than they should.",
	  "Stop no node. If the copies are not made, start or add a node, or delete items." },
	{ "copies_no_room", "notice", "The other nodes have no room to replace a member's copies.",
	  "Add a node, or delete items." },
	{ "data_address_taken", "problem", "Two members have the same data address.",
	  "Start one with another `data.address`." },
	{ "data_unreachable", "problem", "Members cannot reach each other on the data network.",
	  "Allow UDP between them, one port for each worker. Check `data.address`, `data.mtu` "
	  "and `data.gateway`." },
	{ "endpoint_loopback", "advice",
	  "A member announces a loopback address to cluster clients, though the cluster has "
	  "several hosts.",
	  "Correct its `resp.cluster_listen` or `resp.cluster_advertise`." },
	{ "endpoint_shared", "advice",
	  "Two members announce the same host and port to cluster clients.",
	  "Correct their `resp.cluster_listen` or `resp.cluster_advertise`." },
	{ "fence_waits", "problem", "This node needs the state of more members before it serves.",
	  "Start the dead members again." },
	{ "fenced", "problem",
	  "This node does not serve its partitions, because it lacks a majority or its data "
	  "network.",
	  "Repair the network, or start the dead members again." },
	{ "few_partitions", "advice", "There are too few partitions to load all workers.",
	  "Give the member a larger share or fewer workers, or move the items to a cluster with"
	  " more `storage.partitions`." },
	{ "few_workers", "advice",
	  "A member's workers were over 75 % busy in 10 of the last 32 seconds, beside free CPUs.",
	  "Start it again with more `data.workers`." },
	{ "fills_first", "advice", "A member will be full long before the cluster is.",
	  "Give it more memory, or add a node to its zone." },
	{ "flapping", "advice",
	  "A member has failed again and again, and gets no partitions for a while. The metric "
	  "and the status page have this advice too.",
	  "Check its host and its network." },
	{ "flow_dead", "notice", "Two members reach each other only on some pairs of UDP ports.",
	  "Look for a dead leg of a bond, a dead one of several equal routes, or a firewall. The "
	  "log of one end names the ports." },
	{ "forked", "problem",
	  "There are two clusters, because nodes have gone on from old files or after their "
	  "removal. Both sides may report it.",
	  "Choose the side that lacks your clients' writes. Stop its nodes, move their "
	  "snapshots and files of votes away, and start them again. That gives up the writes "
	  "that only this side has." },
	{ "full", "problem", "A node has no room, and has refused a write in the last 30 seconds.",
	  "Delete items, add a node, raise the option that the text names, or set "
	  "`storage.eviction: on`." },
	{ "handover_no_room", "notice",
	  "A member would lose items if it were stopped, because the others cannot take them.",
	  "Add a node, or delete items." },
	{ "handover_too_short", "varies",
	  "A member's stop needs longer than `cluster.handover_ms`. That is a problem if it would "
	  "surely lose items, and otherwise a notice.",
	  "Run `godwitctl cluster leave` there, delete the file that its log names, and start it "
	  "with a larger value. With replicas, `cluster.away_ms` helps too." },
	{ "hot_key", "advice", "One key gives a worker more than its share of the load.",
	  "Cache its value in the clients, or store it under several keys." },
	{ "hot_tag", "advice", "The keys of one hash tag cause much of a node's load.",
	  "Give them many different tags, or none." },
	{ "items_lost", "varies",
	  "Items were lost. A loss at a stop is a problem, and that of a recovered partition is"
	  " a notice.",
	  "Load them again, and run `godwitctl cluster accept-loss`." },
	{ "join_refused", "problem", "A node cannot join this cluster.",
	  "Correct what the text names, and start that node again." },
	{ "joining", "wait, problem", "This node has not joined its cluster yet.",
	  "Start the nodes of `cluster.join`, and allow TCP and UDP to their port. A new "
	  "cluster needs `cluster.expect` or `cluster.bootstrap`." },
	{ "large_tag", "advice", "The keys of one hash tag take much of a node's memory.",
	  "Give them many different tags, or none." },
	{ "leases_lost", "notice",
	  "This node has a short `cluster.failover_ms`, and has lost its lease three times with"
	  " less than a minute between.",
	  "Raise the option on all members, or relieve their CPUs and network." },
	{ "leaving", "wait, notice",
	  "A member that stops or leaves is still handing its copies over.",
	  "Stop no other node until it has ended." },
	{ "limit_reached", "advice", "A pool or a queue of a member was full lately.",
	  "Follow the text, which names the limit and its counter." },
	{ "link_sick", "notice", "The path between two members loses frames.",
	  "Repair the likely cause that the text names." },
	{ "map_conflicts", "problem",
	  "Partitions were claimed on both sides of a network split, and one side's writes are "
	  "lost.",
	  "Claim on one side only. A restart of this node ends the report." },
	{ "member_dead", "problem", "A member is dead.",
	  "Start it again. If it is off for good, run the command in the text." },
	{ "member_fenced", "wait, problem", "A member runs, but does not serve yet.",
	  "Wait a few seconds, and then run the check at that member." },
	{ "member_sick", "problem", "A member's network loses frames or stalls copies.",
	  "Repair the likely cause that the text names. It needs no restart." },
	{ "member_suspect", "problem", "A member does not answer, or its process has ended.",
	  "Wait a few seconds, or start it again." },
	{ "member_too_old", "problem", "A member's release is too old for this one.",
	  "Restart it with the release that the text names." },
	{ "move_in_doubt", "problem",
	  "A partition is not served, because a node died near the end of its move.",
	  "Start that node again. `godwitctl partition claim N --accept-data-loss` gives the "
	  "data up." },
	{ "moves_no_memory", "problem",
	  "A member has too little memory for the partitions that it should take.",
	  "Give it more memory, or a smaller `cluster.weight`." },
	{ "new_era", "problem",
	  "Most voters have lost their votes. No node serves until all earlier leases are over.",
	  "Wait twice `cluster.fence_ms` and a second." },
	{ "no_cluster", "problem", "This node is in no cluster, and knows no member.",
	  "Check `cluster.join`, or run `godwitctl cluster join` or `godwitctl cluster create`." },
	{ "no_failover", "wait, problem",
	  "Two members cannot fail over, because one alone is no majority.",
	  "Add a third node. With `cluster.weight: 0` it only votes." },
	{ "no_majority", "problem",
	  "This node reaches no quorum, which is a majority of the voters.",
	  "Repair the network, or start the dead members again." },
	{ "no_share", "wait, problem", "A member has no partitions yet.",
	  "Wait. If nothing moves for a minute, run `godwitctl rebalance`." },
	{ "nobody_takes", "problem", "A member is leaving, but nobody can take its partitions.",
	  "Add a node, or run `godwitctl cluster leave --cancel` at that member." },
	{ "other_cluster", "problem", "A second cluster has the same name.",
	  "Keep the one with your data. Start the other's nodes with `cluster.bootstrap: off`, "
	  "and with its members in `cluster.join`." },
	{ "ownerless", "problem", "A member that is gone owns partitions that nobody else has.",
	  "Start it again. `godwitctl partition claim --of NODE --accept-data-loss` gives the "
	  "data up." },
	{ "partition_count", "problem", "A member has another number of partitions.",
	  "Give all nodes the same `storage.partitions`." },
	{ "port_clear", "advice", "A port carries secrets in clear.",
	  "Move its clients to a port with TLS, and close it." },
	{ "port_down", "problem", "A member's data port has no link.",
	  "Check its cable, or set its interface up. Its log has the reason." },
	{ "port_open", "advice", "A port needs no authentication.",
	  "Set `users.file`, without a user who has the proof `none`. For guests, let them log in, "
	  "and remove `users.guest_networks`." },
	{ "ports_unknown", "notice", "A member has not told of its ports and certificates.",
	  "See that it runs, or try a longer `--timeout`." },
	{ "rate_ordered", "advice",
	  "A command has limited a member's copies, and its options do not have that limit.",
	  "Give `godwitctl migrations total-rate` or `rate` the option's value at that member, "
	  "usually `none`." },
	{ "rebalancing", "wait, problem",
	  "Partitions are moving, or wait for their turn. The last replicas of a join fail only "
	  "the strict check.",
	  "Stop no node until `godwitctl migrations` shows none." },
	{ "requests_failing", "problem",
	  "Many requests fail, time out or have to be repeated, at a node or between two. "
	  "Connections that are refused at `tcp.connections` count too, and so do clients "
	  "whose secret or user was removed.",
	  "Give such clients a valid secret, or stop them. Otherwise follow the other findings. "
	  "Without any, check the network, the CPUs and the load of "
	  "the named nodes. A healthy node is named too if it waits for a faulty one." },
	{ "saturated", "advice",
	  "Requests have queued at all workers of a member in 24 of the last 32 seconds, and it "
	  "has "
	  "no free CPU.",
	  "Add a node. If other members have time left, run `godwitctl rebalance --by load`." },
	{ "secret_file_unusable", "notice",
	  "A changed file with secrets cannot be used, so its former content stays in force.",
	  "Repair the file before the node's next start." },
	{ "seed_no_member", "notice",
	  "A member without a file of votes has a host in `cluster.join` that is no member. "
	  "After a restart of all nodes, the cluster would wait for that host.",
	  "Set `cluster.votes_file`, or correct the list. Then restart the nodes in turn." },
	{ "sessions_full", "problem",
	  "A member refuses new clients, because all its sessions are in use.",
	  "Let programs keep their handle open, or raise `data.sessions`." },
	{ "settings_differ", "varies",
	  "An option differs between members. That is a problem for `storage.mode`, "
	  "`cluster.probe_ms` and `cluster.auto_rebalance`, and advice for others.",
	  "Give all members the same value. Check with `--accept-mixed-settings` meanwhile." },
	{ "snapshot_failed", "problem", "A member cannot save its snapshot.",
	  "Do not stop it. `godwitctl snapshot status` says what to repair." },
	{ "stays_empty", "advice",
	  "A member has no copies, because its share or its memory is too small for one partition.",
	  "Give it more `storage.memory` or `cluster.weight`." },
	{ "stopped", "problem",
	  "A member with a weight or a vote was stopped, and has not started again.",
	  "Start it, or run `godwitctl cluster remove NODE`." },
	{ "switching", "problem",
	  "The cluster starts from old snapshots without a table, and serves nothing yet.",
	  "Start all members. If one is off for good, `godwitctl cluster remove NODE --is-off` "
	  "gives it and its data up." },
	{ "unsaved", "wait, notice",
	  "Partitions or replicas have come to a member, and its snapshot does not have them yet.",
	  "Wait. The member saves by itself, or at once with `godwitctl snapshot save`." },
	{ "unsealed", "advice",
	  "A member has `cluster.seal: off`, so keys and values cross the data network in "
	  "clear.",
	  "Unless the network is trusted, start that member again with the option on." },
	{ "unserved", "problem", "No node serves some partitions.",
	  "Look at their owners, which `godwitctl partitions` names." },
	{ "unwell", "problem", "This node misses answers of other members.",
	  "Check whether its CPU or its network is overloaded." },
	{ "users_differ", "problem",
	  "A member's `users.file` gives other users or rights than most members' does. Order "
	  "and comments do not count.",
	  "Give all nodes the same file. Check with `--accept-mixed-settings` meanwhile." },
	{ "users_missing", "advice", "Only some members have users.",
	  "Set `users.file` on all nodes." },
	{ "voters_away", "problem",
	  "This node reaches no majority of the voters. The text names those that do not "
	  "answer.",
	  "Start them again. For each that is off for good, `godwitctl cluster remove NODE "
	  "--is-off` gives it and its data up." },
	{ "voters_changing", "wait, problem",
	  "The cluster is admitting a node, or choosing its voters.",
	  "Wait a few seconds before you stop a node." },
	{ "votes_unsaved", "problem",
	  "A member could not write its votes to the disk. While the disks of most voters hang, "
	  "moves and failovers wait.",
	  "Give its `cluster.votes_file` or `storage.snapshot` a writable path of its own, or "
	  "repair that disk. If the finding stays for a minute, start it again." },
	{ "worker_stalled", "problem", "A worker answers no requests.",
	  "Move other programs off its CPU, or restart the node." },
};

void finding_kinds_print_reference(FILE *out)
{
	fputs("| kind | weight | meaning | remedy |\n|---|---|---|---|\n", out);
	for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++)
		fprintf(out, "| `%s` | %s | %s | %s |\n", kinds[i].name, kinds[i].weight,
			kinds[i].meaning, kinds[i].remedy);
}
