/* SPDX-License-Identifier: BSD-3-Clause */
/* Further processes that an operator starts from copies of the members' disks, under the members' names.
 *
 * A clone runs the production code, and exchanges gossip and states with members and with other clones. It has no data network, so no
 * client reaches it. The simulation's checks judge only the members.
 *
 * Thread safety: none. Only one simulation at a time may have clones.
 */
#ifndef TESTS_SIMULATION_SIM_CLONES_H
#define TESTS_SIMULATION_SIM_CLONES_H

#include "tests/simulation/sim_state.h"

/* Starts a clone of the node that had 'original' as its options. The caller keeps 'disk' until sim_clones_end().
 *
 * With 'is_elsewhere' the clone has a new address, and its seeds are the other clones. Otherwise it has the member's address and seeds, so
 * that member must be down.
 */
void sim_clones_start(struct sim *sim, const struct sim_node_options *original,
		      struct sim_disk *disk, bool is_elsewhere);

/* Clones and members do not reach each other for so long. */
void sim_clones_isolate(const struct sim *sim, uint64_t duration_us);

/* Delivers the clones' messages, and gives them their turns. A script calls this after each event. */
void sim_clones_run(struct sim *sim);

/* Whether the clone of that node runs. A clone that has ended by itself is not started again. */
bool sim_clones_is_running(uint32_t index);

/* Kills all clones. */
void sim_clones_end(void);

#endif
