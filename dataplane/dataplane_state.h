/* SPDX-License-Identifier: BSD-3-Clause */
/* The inside of a data plane, for dataplane.c and dataplane_*.c alone. */
#ifndef DATAPLANE_DATAPLANE_STATE_H
#define DATAPLANE_DATAPLANE_STATE_H

#include <pthread.h>
#include <stdbool.h>
#include <stdint.h>

#include "dataplane/dataplane.h"
#include "dataplane/dataplane_port.h"
#include "dataplane/net/port_probe.h"
#include "dataplane/net/port_thread.h"
#include "dataplane/net/port_trial.h"
#include "dataplane/core/core_state.h"
#include "dataplane/transport/transport_long_buffers.h"
#include "storage/memory/grace_thread.h"
#include "storage/memory/control_loan.h"
#include "storage/memory/item_memory.h"
#include "storage/memory/reclaim.h"

/* What one worker is made of, beside its core. A guest core has no shard, sessions or replay table. */
struct worker {
	char name[DATAPLANE_NAME_SIZE + 16];
	struct core *core;
	struct shard *shard;
	struct session_table *sessions;
	struct replay_table *replay;
	struct reader_registry *readers; /* of the node */
	pthread_t thread;                /* of a guest core */
	bool is_launched;
};

struct dataplane {
	struct dataplane_options options;
	struct core_shared *shared;
	struct long_buffers long_buffers;
	struct port *port;
	struct port_thread *port_thread; /* NULL = the port needs none */
	uint64_t reading_serial;         /* of the thread's reading that the trial has seen last */
	uint32_t port_restarts;          /* that have been reported */
	struct item_memory *memory;
	struct control_loan control_loan;
	struct memory_gauge *gauge; /* NULL = no limit is known */
	struct grace_period *period;
	struct grace_thread *grace_thread;
	struct reclaim *old_routes; /* the control thread's, as are those two: no worker looks at them */
	uint64_t route_serial;
	struct reclaim *old_access;             /* NULL until there are users, as is the next */
	struct seal_cipher *cipher;             /* for tickets */
	uint8_t lone_key[WIRE_SEAL_KEY_SIZE]; /* in the place of the cluster's */
	uint16_t ping_next;                  /* index of the node that was asked last */
	uint16_t hop_next;                   /* index of the node whose next hop was looked up last */
	bool is_link_up;                     /* at the last look */
	struct port_trial trial;      /* of the port's transmit queues, since its link came up */
	struct port_probe probe;      /* of its receive queues, likewise */
	uint64_t requests, passed_on; /* counted up to then */
	uint8_t steering;             /* enum dataplane_steering */
	uint8_t steerer;              /* enum port_steerer: that 'steering' is about */
	bool has_old_frames; /* the card's rings may hold frames that came before that steerer was set */
	/* When a worker's count of turns has reached this, it has received those frames. */
	uint64_t turns_to_empty[WORKER_COUNT_MAX];
	uint16_t queues_at_start;     /* of the port */
	bool is_network_to_blame; /* packets were lost with one queue, too: the card keeps its queues */
	bool keeps_copies;
	uint8_t access[PARTITION_COUNT_MAX]; /* enum partition_access, of partitions on the move */
	uint32_t drops[PARTITION_COUNT_MAX]; /* see dataplane_drops() */
	uint32_t slabs_free;                 /* as the housekeeper last saw them */
	uint64_t eviction_rounds; /* when the housekeeper last woke the workers for memory */
	uint64_t starved_at_ms;   /* likewise, of struct eviction_node_pace */
	struct reader_registry *readers;
	struct worker workers[WORKER_COUNT_MAX];
};

/* Returns the time by the cores' clocks. */
uint64_t dataplane_now_ms(const struct dataplane *dataplane);

/* Makes each core take another turn. */
static inline void dataplane_wake(const struct dataplane *dataplane)
{
	for (uint32_t i = 0; i < WORKER_COUNT_MAX && dataplane->workers[i].core; i++)
		bell_ring(&dataplane->workers[i].core->bell);
}

/* Sends an ARP packet by the queue of 'worker', which has one. */
void dataplane_send_arp_by(const struct dataplane *dataplane, enum dataplane_arp what,
			   uint32_t worker);

/* Sends the probes of the present round to another node; to nobody as long as there is none whose station is known. */
void dataplane_send_probes(const struct dataplane *dataplane);

#endif
