/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds out which nodes answer at a list of data addresses.
 *
 * The reply to a first HELLO has the node's boot id and its cluster's tag. That HELLO opens no
 * session and needs no login, so a node that demands a login answers it too. A node stays silent to
 * a host that its data.allow or tcp.allow refuses, and by default to a public address.
 */
#ifndef CONTROLPLANE_CTL_HELLO_PROBE_H
#define CONTROLPLANE_CTL_HELLO_PROBE_H

#include <stddef.h>
#include <stdint.h>

#include "dataplane/wire/wire_node_address.h"

constexpr size_t HELLO_PROBE_ADDRESSES_MAX = 64;
/* An address that is down delays a probe by this time, if its answer is not essential. */
constexpr uint32_t HELLO_PROBE_SHORT_MS = 200;

struct node_identity {
	uint64_t boot_id; /* This is 0 if the node has not answered. */
	uint32_t tag;     /* wire_cluster_tag() makes this of the cluster's id. */
};

struct hello_probe {
	size_t count;
	size_t answer_count;
	struct node_address addresses[HELLO_PROBE_ADDRESSES_MAX];
	struct node_identity nodes[HELLO_PROBE_ADDRESSES_MAX];
};

/* Resolves the list "HOST[:PORT],...", and skips names that have no address. Returns false if an
 * entry is malformed, or if no address is left.
 */
[[nodiscard]] bool hello_probe_init(struct hello_probe *probe, const char *list);

/* Whether the addresses may be those of different nodes. One node's name, such as localhost, often has
 * an address of each family.
 */
bool hello_probe_are_several_nodes(const struct node_address *addresses, size_t count);

/* Asks all addresses at once. It waits up to 'wait_ms' for the first answer, and then
 * HELLO_PROBE_SHORT_MS for the others. If 'wait_ms' is 0, a closed port is not asked again, and the
 * whole probe takes at most that short time.
 */
void hello_probe_run(struct hello_probe *probe, uint32_t wait_ms);

/* Asks until the node with this boot id answers, or all have, for at most 'wait_ms'. 0 means the
 * same as above. Returns the address of that node, or nullptr.
 */
const struct node_address *hello_probe_find(struct hello_probe *probe, uint64_t boot_id,
					    uint32_t wait_ms);

#endif
