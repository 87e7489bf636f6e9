/* SPDX-License-Identifier: BSD-3-Clause */
/* The state of one run of the simulation, and what its parts call of each other. Private to sim*.c. */
#ifndef TESTS_SIMULATION_SIM_STATE_H
#define TESTS_SIMULATION_SIM_STATE_H

#include "controlplane/cluster/cluster.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/health/node_watch.h"
#include "controlplane/bus/bus_crypto.h"
#include "tests/simulation/event_heap.h"
#include "tests/simulation/sim.h"
#include "tests/simulation/sim_node.h"

enum sim_event_kind {
	EVENT_TURN,
	EVENT_GOSSIP,
	EVENT_ASK,
	EVENT_ANSWER,
	EVENT_UNANSWERED,
	EVENT_RECONNECT,
	EVENT_FRAME,
	EVENT_CLIENT_FRAME,
	EVENT_CLIENT,
	EVENT_STEP,
	EVENT_RESTART,
	EVENT_MEND,  /* a cut of limited time ends */
	EVENT_CLAIM, /* at 'node', of the partition or of all of 'from'; 'number' more tries */
	EVENT_PROOF, /* 'node' learns that the process of 'from' in generation 'number' has ended */
	EVENT_CRASH, /* of 'node'; it loses its disk if 'number' */
	EVENT_STOP,  /* 'node' is told to stop within 'number' ms */
	EVENT_ORDER, /* an operator does something at 'node' while nodes are cut off */
	EVENT_FLAP,  /* 'node' stands still now, and 'number' more times */
	EVENT_BULK,  /* a datagram of new keys is sent for 'partition' */
	EVENT_PIPE,  /* a pipe of 'node' is due, or gets 'number' bytes */
};

#define SIM_OWNER_UNKNOWN UINT64_MAX

/* Arrivals that may happen again. */
#define SIM_KEPT_MAX 64u

/* Clocks may run so much slower or faster than true time: docs/internals/migration.md says what that must hold for. */
#define SIM_RATE_PPM_MIN (-250000)
#define SIM_RATE_PPM_MAX 400000

/* What is broken at one node. Its data network also leads to the clients. */
enum sim_defect {
	SIM_DEFECT_DATA_IN = 1,
	SIM_DEFECT_DATA_OUT = 2,
	SIM_DEFECT_DATA = SIM_DEFECT_DATA_IN | SIM_DEFECT_DATA_OUT,
	SIM_DEFECT_LINK = 4, /* the data port says that it has none */
	SIM_DEFECT_BUS_IN = 8,
	SIM_DEFECT_BUS_OUT = 16,
	SIM_DEFECT_BUS = SIM_DEFECT_BUS_IN | SIM_DEFECT_BUS_OUT,
	SIM_DEFECT_BUS_PORT = 32, /* nothing reaches it, but connections that the node opens work */
};

/* What 'from' sends to 'to'. */
struct link {
	bool is_cut;
	bool is_data_cut; /* until it is repaired */
	bool is_split;    /* the same until cuts are mended */
	uint64_t connection; /* number of the channel; what an older one carried is lost */
	bool is_broken;
	uint64_t free_us; /* channels keep the order */
	uint32_t bytes_per_s; /* until then; what it has taken is through at 'busy_us' */
	uint64_t clogged_until_us;
	uint64_t busy_us;
};

enum sim_sickness_kind {
	SIM_LOSES_FULL_FRAMES,
	SIM_LOSES_SERIES,
	SIM_LOSES_INBOUND,
	SIM_LOSES_OUTBOUND,
	SIM_LOSES_BOTH_WAYS,
	SIM_LOSES_WITH_DELAY,
	SIM_LOSES_A_FLOW,
	SIM_IS_NARROW,
	SIM_IS_FULL,
	SIM_SICKNESS_COUNT,
};

#define SIM_FLOW(from_worker, to_worker) (1u << ((from_worker)*SIM_WORKER_MAX + (to_worker)))

/* This is what the way between one node and the others does to both networks. Zeros do nothing. */
struct sim_sickness {
	uint32_t size_max;
	bool loses_series;
	uint32_t inbound_percent;
	uint32_t outbound_percent;
	/* Datagrams for the node wait so long behind other traffic. */
	uint32_t queued_us;
	/* They take so much longer on an idle link. */
	uint32_t delay_us;
	/* What the node sends on these flows is lost: see SIM_FLOW(). */
	uint32_t dead_flows;
	/* That does not apply to the nodes with these bits. */
	uint32_t spared_nodes;
	/* The node's link is dead for so long in each second. */
	uint32_t flap_us;
	/* They pass a short queue at this rate. What that has taken is through at 'busy_us'. */
	uint32_t bytes_per_s;
	uint64_t busy_us;
};

struct server {
	struct sim_node *node; /* NULL while it is down */
	struct sim_pipe_end *pipe_ends;
	struct sim_clock clock;
	uint64_t instance;
	bool is_back;       /* in this life it has joined, and asked the others what it missed */
	uint64_t turn_us;   /* of the TURN event that counts */
	uint32_t vain_turns; /* since something reached it */
	uint64_t paused_us; /* stands still until then */
	struct bus_crypto *bus; /* of this life */
	bool has_ended;     /* its process would, after the present event */
	bool has_left;      /* likewise, as it was asked to */
	bool is_stopping;   /* was told to: it starts again afterwards */
	bool is_away;       /* has left, or not joined yet: nobody misses it */
	uint64_t off_instance; /* An operator has removed this life as off for good, or it is 0. */
	uint32_t remover;   /* The operator did that at this node. */
	bool is_readmitted; /* A node that saw that removal has seen this node alive since. */
	uint16_t weight;
	uint32_t copies_option; /* cluster.copies of its next lives; 0 = that of the run */
	uint32_t failover_option; /* likewise, cluster.failover_ms */
	uint32_t key_stage;   /* of the keys that it has read */
	bool is_auto_changed; /* its cluster.auto_rebalance is not the others' */
	uint64_t stalled_until_us[SIM_WORKER_MAX];
	uint64_t out_of_buffers_until_us;
	size_t squeezed_bytes; /* that sim_squeeze() has taken from this life */
	uint32_t defects;      /* enum sim_defect */
	uint32_t queue_us;     /* frames for it wait so long, */
	uint32_t loss_percent; /* or find the queue full */
	/* It lasts until cuts are mended. */
	struct sim_sickness sickness;
	uint64_t looked_us; /* at what is parked */
	uint64_t parked_since_us[SIM_PARTITION_MAX];
	/* Each whole copy is next compared with its partition at this time. */
	uint64_t compare_at_us[SIM_PARTITION_MAX];
	/* This node has awaited the process of that generation since this time on its own clock. */
	uint64_t awaited_generation;
	uint64_t awaited_ms;
	/* Its wait has had to end for so many of its turns. */
	uint32_t overdue_turns;
	bool was_moving; /* a migration, after the turn before */
	struct log watch_log;
	struct node_watch *watch; /* whether workers stand still */
	uint64_t watched_us;
	struct sim_disk *disk; /* NULL: the nodes have none */
	/* A node without that disk has this one for cluster.votes_file, or NULL. */
	struct sim_disk *votes_disk;
	uint32_t served[SIM_PARTITION_MAX]; /* the epoch in which this life has last served each */
	uint64_t noted_ms;                  /* of the last loss that the node itself has noted */
	uint64_t taken;                     /* partitions (bits) that it is taking without a life's data */
	/* The rank of each partition in the file that this life has loaded; 0 if a life has had the partition since. */
	uint64_t filed[SIM_PARTITION_MAX];
	uint64_t met_us[SIM_NODE_MAX];      /* the present life of each other node; 0 = not yet, UINT64_MAX = thought dead since */
	uint32_t won[SIM_PARTITION_MAX];    /* the epoch of the last vote that no life has the partition, */
	uint64_t won_us[SIM_PARTITION_MAX]; /* and when it won that; 0 = without the offers of all members */
	uint64_t vacating_us[SIM_PARTITION_MAX]; /* since then it has been at that vote; 0 = it is not */
	struct partition_entry accepted[SIM_PARTITION_MAX]; /* when its last life ended */
};

/* What operators were told about their orders of a number of copies. Each set has a bit for each number. */
struct sim_copy_orders {
	uint32_t open_count;
	uint32_t open;         /* were given since no order was last open */
	uint32_t acknowledged; /* the last one, and those that overlapped with it */
	uint32_t unknown;      /* got no answer, and may take effect at any time */
};

/* A fault that lasts. */
struct level {
	uint32_t value; /* percent, for most */
	uint64_t until_us;
};

/* A lasting fault of a group of nodes. Sets of nodes have a bit for each. */
struct cutoff {
	uint32_t group;    /* 0: there is no such fault at present */
	uint32_t defects;  /* enum sim_defect, of the group's nodes */
	uint32_t minority; /* nodes that must stop serving, because they are cut off from a majority */
	uint64_t since_us; /* 0: this seed has not had one yet */
	uint64_t until_us;
};

/* A fault that waits for a migration. */
struct aim {
	bool is_armed;
	bool is_of_target; /* waits for a target in 'state'; else for a source */
	bool strikes_target;
	uint32_t state;
	uint32_t fault;
};

/* Thread safety: none. */
/* The entries that nodes have proposed to follow one entry of a partition. */
struct sim_proposals {
	struct partition_entry expected;
	uint32_t count;
	struct partition_entry entries[16];
};

struct sim {
	/* Clients have had errors from the first time to the second, and no check has told of them. */
	uint64_t errors_since_us, errors_until_us;
	uint64_t refusal_count;
	struct sim_options options;
	struct sim_result *result;
	struct prng prng;
	struct prng
		fault_prngs[SIM_FAULT_COUNT]; /* one each, so that they do not change each other */
	struct prng *chance; /* of sim_below(): 'prng', or the fault's that happens */
	struct level levels[SIM_FAULT_COUNT];
	struct sim_event kept[SIM_KEPT_MAX]; /* of the fault replay; without bytes: none */
	struct aim aim;
	struct cutoff cutoff;
	uint32_t first_seed; /* the node that a starting one asks first */
	uint32_t wanted[2]; /* what sim_any_node() gives next, the last first */
	uint32_t wanted_count;
	uint64_t quiet_until_us; /* no steps */
	uint64_t cut_until_us;   /* no cut ends before */
	struct event_heap heap;
	struct sim_history history;
	struct log log;
	uint64_t now_us;
	uint32_t node_count;
	uint32_t worker_count;                 /* of each node; with --unequal, the most */
	uint32_t worker_counts[SIM_PLACE_MAX]; /* of a node that starts at that place */
	uint32_t partition_count;
	uint32_t client_count;
	uint64_t faults;
	uint32_t steps_left;
	bool is_auto;           /* nodes rebalance when members change */
	bool has_moved_by_hand; /* An operator has begun or cancelled a move. */
	uint32_t session_count; /* of a worker; 0 = enough for all clients */
	bool is_sealed;         /* the bus has a key */
	uint32_t key_stage;     /* of the key files */
	struct raft_term era;   /* the newest that a node has had */
	bool has_wrong_boot;    /* the fault boot has set a wall clock that is not corrected yet */
	bool is_healed;
	bool is_settled;
	struct server servers[SIM_NODE_MAX];
	struct sim_proposals proposals[SIM_PARTITION_MAX];
	struct sim_proposals late_proposals[SIM_PARTITION_MAX]; /* that were open at a death */
	uint32_t homes[SIM_NODE_MAX];  /* at which address of the bus each node is, */
	uint32_t places[SIM_NODE_MAX]; /* and of the data network: below SIM_PLACE_MAX, no two the same */
	struct link links[SIM_NODE_MAX][SIM_NODE_MAX];
	struct sim_client clients[SIM_CLIENT_MAX];
	uint64_t client_due_us[SIM_CLIENT_MAX];

	/* Who first served a partition in an epoch: node and life (invariant 1). */
	uint32_t epochs[SIM_PARTITION_MAX];
	uint64_t owners[SIM_PARTITION_MAX]; /* SIM_OWNER_UNKNOWN: anybody */
	/* By an operator: the next owner may have nothing of it. */
	bool is_given_up[SIM_PARTITION_MAX];
	bool is_loss_accepted[SIM_PARTITION_MAX]; /* by a claim, in advance */
	uint64_t disks_busy_until_us;             /* a series of crashes goes on */
	struct prng copies_prng;
	struct sim_copy_orders copy_orders;
	struct prng fill_prng;
	struct unit_client bulk; /* see sim_begin_bulk() */
	bool forgives_nothing; /* a script has seen to it that fewer nodes fail than there are copies */

	/* The question being taken. */
	uint32_t asker;
	uint64_t asker_life;
	uint64_t asked;
	bool is_answered;
};

static inline bool sim_is_quiet(const struct sim *sim)
{
	return sim->options.script && sim->options.script->is_quiet;
}

/* ---- sim_state.c ---- */

/* A line of the story. */
void sim_tell(const struct sim *sim, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* The event becomes part of the hash. */
void sim_trace(struct sim *sim, const struct sim_event *event);

/* Chance: 0..bound-1; true in so many of a hundred cases. */
uint32_t sim_below(struct sim *sim, uint32_t bound);
bool sim_is_chosen(struct sim *sim, uint32_t percent);
/* Whether the seed took the fault, or one of them, and nothing is healed yet. */
bool sim_has(const struct sim *sim, uint64_t faults);

/* Plans an event; copies the bytes. */
void sim_push(struct sim *sim, struct sim_event event, uint64_t delay_us, const void *bytes,
	      size_t size);
/* Has the node turn in so long, unless it does so earlier. */
void sim_turn_in(struct sim *sim, uint32_t index, uint64_t delay_us);
/* Plans what the client wants next. */
void sim_plan_client(struct sim *sim, uint32_t index);
/* Sets the mean pause between two operations for all clients. */
void sim_set_pauses(struct sim *sim, uint32_t pause_us);

struct server *sim_server_of(struct sim *sim, uint32_t index);
struct link *sim_link_of(struct sim *sim, uint32_t from, uint32_t to);

/* ---- sim.c ---- */

/* Runs until 'is_done', for so long at most; whether it was done. Ends at the first violation. */
bool sim_run_for(struct sim *sim, uint64_t duration_us, bool (*is_done)(struct sim *sim));
/* Runs until so many steps with moves and faults are drawn. */
void sim_run_steps(struct sim *sim, uint32_t count);

/* ---- sim_network.c ---- */

/* Where a node's doings go. */
struct sim_node_host sim_network_host(struct sim *sim);
/* A frame of a client; 'context' is the simulation. */
void sim_client_sends(void *context, const uint8_t *frame, size_t size);

void sim_cut(struct sim *sim, uint32_t from, uint32_t to);
/* All cuts end now; or some time within 'most_us'. */
void sim_mend(struct sim *sim);
void sim_mend_later(struct sim *sim, uint64_t most_us);
/* Whether the event comes over a link that is cut, or meets a defect. Cut nodes still hear clients. */
bool sim_is_cut(struct sim *sim, const struct sim_event *event);
/* No node has a defect or a queue any more. */
void sim_repair(struct sim *sim);

/* The channel between the two breaks now, both ways; it is tried again. */
void sim_break(struct sim *sim, uint32_t a, uint32_t b);
void sim_reconnect_later(struct sim *sim, uint32_t from, uint32_t to);

/* The node's end of the bus, for one life. */
struct bus_crypto *sim_create_bus(struct sim *sim);
/* What key files hold while keys are changed, in the order of the stages (sim_faults_settings.c). */
struct bus_keys sim_keys_at(uint32_t stage);

/* Events. */
void sim_take_gossip(struct sim *sim, const struct sim_event *event);
void sim_ask(struct sim *sim, const struct sim_event *event);
void sim_take_answer(struct sim *sim, const struct sim_event *event);
void sim_reconnect(struct sim *sim, const struct sim_event *event);

bool sim_is_channel_cut(struct sim *sim, uint32_t from, uint32_t to);
/* Puts so many bytes of a pipe on the link, and returns the time of their arrival. */
uint64_t sim_channel_arrival(struct sim *sim, uint32_t from, uint32_t to, size_t size);

/* ---- sim_pipes.c ---- */

/* A node without a server can connect no pipe. */
struct pipe_host sim_pipe_host(struct server *server);
/* The node has had its turn, or is about to end. */
void sim_step_pipes(struct server *server);
void sim_close_pipes(struct server *server);

/* ---- sim_damage.c ---- */

/* Perhaps alters what is sent, or cuts it short, so that its checksums find it; whether it did. */
bool sim_damage(struct sim *sim, enum sim_event_kind kind, uint8_t *bytes, size_t *size);

/* Events whose bytes are damaged: exactly one refusal is counted. */
void sim_take_damaged_frame(struct sim *sim, const struct sim_event *event);

/* ---- sim_replay.c ---- */

/* A datagram is about to arrive: it may be kept, and others of long ago may follow it. */
void sim_note_arrival(struct sim *sim, const struct sim_event *event);
void sim_forget_arrivals(struct sim *sim);

/* ---- sim_newer.c ---- */

/* What a node of a later release makes of what it sends: it adds fields to each message in it, to its own record, too. Returns the
 * new size; 'bytes' has room for a whole packet. With '*unknown_size' > 0 so many bytes are a packet of a kind that must be refused, to be
 * sent besides.
 */
size_t sim_renew_gossip(struct sim *sim, uint32_t from, uint8_t *bytes, size_t size,
			size_t *unknown_size);
/* A greeting, and the state behind it if there is one. */
#define SIM_EXCHANGE_SIZE_MAX 65536u
size_t sim_renew_exchange(struct sim *sim, uint32_t from, bool is_answer, const uint8_t *bytes,
			  size_t size, uint8_t renewed[SIM_EXCHANGE_SIZE_MAX]);
/* Whether 'later', a copy of the frame in the next version of the protocol, is sent besides. */
bool sim_renew_frame(struct sim *sim, uint32_t from, const uint8_t *frame, size_t size,
		     uint8_t *later);
/* All is settled: whoever was told by whomever, everybody has the records of those nodes with all that is in them. */
void sim_check_records(struct sim *sim);

/* ---- sim_server.c ---- */

void sim_start_node(struct sim *sim, uint32_t index);
/* Its memory is gone, and with it what only it had. */
void sim_crash_node(struct sim *sim, uint32_t index);
/* Starts it and lets it join, if it is down. */
void sim_restart_node(struct sim *sim, uint32_t index);

/* Members, as the operators see it: up, down or leaving, but not away. */
uint32_t sim_member_count(const struct sim *sim);
/* Those of them that know nothing: dead, or not yet back. */
uint32_t sim_down_count(const struct sim *sim);

/* The operator stops it, if it is up and awake; whether it was. It starts again. */
bool sim_tell_to_stop(struct sim *sim, uint32_t index, uint32_t within_ms);

/* Its cluster wants the process to end: it does so soon, and is started again. */
void sim_node_ended(void *context, uint32_t node, enum cluster_end end);

/* Ends the node, if it is up. */
void sim_stop_node(struct sim *sim, uint32_t index);
/* One of its workers stands still. */
void sim_stall_worker(struct sim *sim, uint32_t index, uint32_t worker, uint64_t duration_us);

/* Puts off what a node that stands still should do; whether it did. */
bool sim_put_off(struct sim *sim, struct sim_event *event);
/* Any event of a node that is up. */
void sim_happen_at_node(struct sim *sim, const struct sim_event *event);

/* ---- sim_faults.c ---- */

/* For so long 'fault' has this strength; then 0, also when all is healed. */
void sim_set_level(struct sim *sim, enum sim_fault_number fault, uint32_t value,
		   uint64_t duration_us);
uint32_t sim_level(const struct sim *sim, enum sim_fault_number fault);

uint32_t sim_any_node(struct sim *sim);

/* Orders the node to import the partition, or to cancel a migration of it; whether it is up and obeys. */
bool sim_order(struct sim *sim, uint32_t index, uint32_t partition);
bool sim_cancel(struct sim *sim, uint32_t index, uint32_t partition);

/* The fault happens now, by the dice in use. */
void sim_throw(struct sim *sim, uint32_t fault);
/* Something happened at the node: perhaps a fault waited for that (sim_faults_aimed.c). */
void sim_take_aim(struct sim *sim, uint32_t index);

/* Perhaps a move, perhaps faults; plans the next one. */
void sim_step(struct sim *sim);

/* What each fault does (sim_faults_network.c, sim_faults_nodes.c), and whether it could. */
#define FAULT(symbol, name, percent, text) bool sim_act_##name(struct sim *sim);
#define TRAIT(symbol, name, text)
SIM_FAULTS(FAULT, TRAIT)
#undef FAULT
#undef TRAIT

/* ---- sim_faults_nodes.c ---- */

/* EVENT_FLAP. */
void sim_flap(struct sim *sim, const struct sim_event *event);
/* Returns cluster.failover_ms for a node that starts. */
uint32_t sim_draw_failover_ms(struct sim *sim, uint32_t index);

/* Kills the node, unless then no majority would remember; whether it did. It starts anew within so long. */
bool sim_kill(struct sim *sim, uint32_t node, uint32_t most_us);

/* ---- sim_faults_claims.c ---- */

/* An operator tries to take partitions, now and perhaps again. */
void sim_try_claim(struct sim *sim, const struct sim_event *event);
/* An operator tries for a while to remove node 'of' at node 'at', and perhaps to claim its partitions first. */
void sim_plan_removal(struct sim *sim, uint32_t at, uint32_t of, bool is_claiming);
/* An operator removes the nodes that have left for good, where all who knew that have crashed before they saved. */
void sim_remove_forgotten(struct sim *sim);
/* Whether the node is a voter of an earlier era, and the newest era has removed it or has never known it. */
bool sim_is_stranded(const struct sim *sim, uint32_t index);
/* An operator starts the stranded nodes without their files, if both sides report the fork. Returns whether there were any. */
bool sim_end_second_cluster(struct sim *sim);
/* See sim_node_host.claimed. */
void sim_note_takeover(void *context, uint32_t node, uint32_t partition);

/* ---- sim_faults_cutoff.c ---- */

/* Perhaps makes the cluster a large one, and adds nodes that may join later. */
void sim_draw_nodes(struct sim *sim);
/* The nodes of 'group' (bits) and the others do not hear each other, until sim_mend(). */
void sim_cut_group_off(struct sim *sim, uint32_t group);
/* EVENT_ORDER. */
void sim_give_order(struct sim *sim, uint32_t at);
/* For sim_mend(). */
void sim_end_cutoff(struct sim *sim);

/* ---- sim_faults_sick.c ---- */

void sim_make_sick(struct sim *sim, uint32_t index, enum sim_sickness_kind kind);
/* Whether a message of that size is too long for the way between the two nodes. */
bool sim_is_too_long(const struct sim *sim, uint32_t from, uint32_t to, size_t size);
/* Whether a datagram passes the sickness of both its ends. It adds its wait to '*queued_us'. */
bool sim_passes_sickness(struct sim *sim, const struct sim_event *event, const uint8_t *bytes,
			 size_t size, uint64_t *queued_us);

/* ---- sim_faults_disks.c ---- */

/* Whether nodes have disks, and how fast these are. */
void sim_draw_disks(struct sim *sim);
/* The node, which is down, loses its disk, unless no other one knows the cluster. */
void sim_wipe(struct sim *sim, uint32_t index);
/* A node whose file knows no other member waits for its seeds. If no node is a member, an operator tells it to continue its cluster. */
void sim_continue_alone(struct sim *sim);
/* EVENT_CRASH and EVENT_STOP. */
void sim_strike(struct sim *sim, const struct sim_event *event);

/* ---- sim_faults_resize.c ---- */

/* Whether nodes rebalance by themselves, and who is to join later. */
void sim_draw_sizes(struct sim *sim);
/* Sets the workers of each place. */
void sim_draw_workers(struct sim *sim);
/* With --unequal, gives a node that starts its own memory and zone. */
void sim_make_unequal(const struct sim *sim, struct sim_node_options *options);
/* The weight of a node that starts. */
uint16_t sim_draw_weight(struct sim *sim, uint32_t index);
/* An operator tells a node to leave; whether it obeys. */
bool sim_let_leave(struct sim *sim);
/* The node has left: it may come back. */
void sim_plan_return(struct sim *sim, uint32_t index);
/* Faults are over: those who are missed come back, and somebody stays. */
void sim_end_resizes(struct sim *sim);
/* All seems settled, but a restarted node may be about to resume its leave. It gets the time for that, and an operator cancels a leave that
 * is refused. Returns whether there was such a node.
 */
bool sim_resume_leaves(struct sim *sim);
/* Whether a node other than that one is up, and does not leave. */
bool sim_is_another_staying(const struct sim *sim, uint32_t index);

/* ---- sim_fill.c ---- */

/* With 'is_filling', perhaps squeezes or relieves a node. */
void sim_step_fill(struct sim *sim);
/* Takes all free memory of a node but so many slabs, until sim_relieve(). */
void sim_squeeze(struct sim *sim, uint32_t index, uint32_t slabs_left);
void sim_relieve(struct sim *sim, uint32_t index);
/* Once in a run, a client writes more new keys to the partition than an index takes without growing. */
void sim_begin_bulk(struct sim *sim, uint32_t partition);
/* EVENT_BULK. */
void sim_write_bulk(struct sim *sim, uint32_t partition);
/* Looks at a frame that is sent (invariant 22). */
void sim_check_copy_kept(struct sim *sim, uint32_t from, const uint8_t *frame, size_t size);

/* ---- sim_checks.c ---- */

/* A node has died. If a majority has forgotten its votes, an epoch that no running node has heard of may be used again. */
void sim_forget_epochs(struct sim *sim);
/* The node has lost its disk. If it had gone on without a voter that was removed as off, that voter can return and use the same epochs. */
void sim_forget_removals(struct sim *sim, uint32_t wiped);
/* Told by a node that serves other partitions than before (invariant 1); 'context' is the simulation. */
void sim_check_routes(void *context, uint32_t node, const struct route_table *table);
/* Requests that wait for the end of a move (invariant 4). */
void sim_check_parking(struct sim *sim, uint32_t index);
/* Checks invariant 29: lasting errors never go with a clean check. */
void sim_check_outcomes(struct sim *sim);
/* Whether a node that is up has all of the partition. */
bool sim_is_copied(const struct sim *sim, uint32_t partition);

bool sim_are_all_joined(struct sim *sim);
/* Invariant 5. */
bool sim_is_settled(struct sim *sim);
/* Says what did not settle. */
void sim_tell_unsettled(struct sim *sim);
/* Clients end, and every key is read once more. */
void sim_verify(struct sim *sim);

/* ---- sim_checks_owners.c ---- */

/* Checks invariant 19 for a node that is up, and whose clocks are set. */
void sim_check_one_owner(struct sim *sim, uint32_t index);
/* Returns 'side' (bits) if at least as many members are outside it as inside, else 0. */
uint32_t sim_find_minority(const struct sim *sim, uint32_t side);

/* ---- sim_copies.c ---- */

static inline bool sim_has_copies(const struct sim *sim)
{
	return sim->options.copies > 1;
}

/* Whether their number stays the same, so that votes decide on every change of an owner. */
static inline bool sim_has_fixed_copies(const struct sim *sim)
{
	return sim_has_copies(sim) && sim->options.copies != SIM_COPIES_ANY;
}

/* Adds what a node that starts says about copies. */
void sim_configure_copies(const struct sim *sim, struct sim_node_options *options);
/* Members that keep data. */
uint32_t sim_manager_count(const struct sim *sim);
/* Perhaps an operator sets their number. */
void sim_change_copies(struct sim *sim);
/* An operator sets it at that node, if the run allows changes. */
void sim_order_copies(struct sim *sim, uint32_t index);
/* The running nodes whose workers have the partition. */
uint32_t sim_count_copies(const struct sim *sim, uint32_t partition);
/* All is settled, so the workers have as many copies as the last acknowledged order says (invariant 5). */
void sim_check_copy_orders(struct sim *sim);
/* The node is about to die: as a process, whose kernel tells the others, or with its host. */
void sim_announce_death(struct sim *sim, uint32_t index);
/* As a process. */
void sim_prove_death(struct sim *sim, uint32_t index);
/* Whether the partition has to survive the death of the node, which is still up (invariant 9); 'is_voted': else, whether votes say so. */
bool sim_must_survive(struct sim *sim, uint32_t index, uint32_t partition, bool *is_voted);
/* A new era has begun. A partition need not survive if no node remembers an entry that names a living node. */
void sim_forget_commits(struct sim *sim);
/* The owner that the newest entry names, if it also names the life of the node and no other that runs; else NULL. */
const struct node_instance *sim_find_last_owner(const struct sim *sim, uint32_t index,
						uint32_t partition);
/* The node begins to serve the partition in a new epoch (invariant 11). */
void sim_check_promotion(struct sim *sim, uint32_t index, uint32_t partition, uint32_t epoch);
/* Notes the partitions that have cluster.copies_min at the node now (invariant 13). */
void sim_note_copies(struct sim *sim, uint32_t index);
/* Remembers what the node has proposed to the table. */
void sim_note_proposals(struct sim *sim, uint32_t index);
/* Whether the node is a backup of the partition. */
bool sim_is_backup(const struct sim_node *node, uint32_t partition);
/* Whether a vote to take the partition without the data of that epoch is under way, or won. Its owner may come back meanwhile. */
bool sim_is_vacated(const struct sim *sim, uint32_t partition, uint32_t epoch);
/* Whether the partition has its number of backups, all members know them, and they are equal to it (invariant 5). */
bool sim_are_copies_settled(const struct sim *sim, uint32_t partition);

/* ---- sim_checks_losses.c ---- */

/* The node has just started. */
void sim_note_file(struct sim *sim, uint32_t index);
/* The node has reached a majority for the first time in this life. */
void sim_note_meetings(struct sim *sim, uint32_t index);
/* Looks at the partitions that the node has begun to take from its file, or empty (invariants 14 and 15). */
void sim_check_taken(struct sim *sim, uint32_t index);
/* The node begins to serve the partition in the newest epoch: notes whether writes are lost. */
void sim_check_served(struct sim *sim, uint32_t index, uint32_t partition, uint32_t epoch);
/* The node has made its last save, and is about to end (invariant 16). */
void sim_check_last_save(struct sim *sim, uint32_t index);
/* An operator accepts the losses at that node, if it is up. */
void sim_accept_losses(struct sim *sim, uint32_t index);
/* All is settled (invariant 17). */
void sim_check_losses_told(struct sim *sim);

/* ---- sim_checks_items.c ---- */

/* Compares the whole copies of a node that is up with their partitions (invariant 24). */
void sim_check_items(struct sim *sim, uint32_t index);

/* ---- sim_checks_stops.c ---- */

/* Returns cluster.away_ms for the nodes of this run. */
uint32_t sim_away_ms(const struct sim *sim);
/* Checks that a node which is up awaits a stopped one only as far as it may (invariant 25). */
void sim_check_stops(struct sim *sim, uint32_t index);

/* ---- sim_checks_kept.c ---- */

/* The node has had its turn (invariant 28). */
void sim_check_kept(struct sim *sim, uint32_t index);

/* ---- sim_checks_moves.c ---- */

/* What must hold of migrations after each turn of a node (invariants 2 and 4). */
void sim_check_moves(struct sim *sim, uint32_t index);
/* Once all is settled: each member owns its share of the partitions (invariant 32). */
void sim_check_shares(struct sim *sim);

#endif
