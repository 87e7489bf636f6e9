/* SPDX-License-Identifier: BSD-3-Clause */
/* Finds the cards below an interface by the links "lower_NAME" in sysfs, to count their queues and
 * switch off offloads.
 */
#include "dataplane/net/host/port_lower.h"

#include <glob.h>
#include <linux/ethtool.h>
#include <rte_log.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#define LOWER "lower_"
/* There is room for this many ethtool features. Linux has 64, and reports them in words of 32 bits.
 */
#define FEATURES_MAX 256u
#define WORDS_MAX (FEATURES_MAX / 32)

/* Lists the entries of an interface that begin with 'prefix'. The caller calls globfree(). */
static glob_t list_entries(const char *name, const char *prefix)
{
	char pattern[64];
	glob_t found = { 0 };

	snprintf(pattern, sizeof(pattern), "/sys/class/net/%s/%s*", name, prefix);
	glob(pattern, GLOB_NOSORT, NULL, &found);
	return found;
}

static const char *name_of_lower(const char *path)
{
	return strrchr(path, '/') + 1 + strlen(LOWER);
}

/* Returns on how many queues frames can arrive. A frame keeps the number of its card's queue if the
 * upper interface has so many, as a bond does.
 */
static uint32_t count_queues(const char *name)
{
	glob_t own = list_entries(name, "queues/rx-"), lower = list_entries(name, LOWER);
	uint32_t count = 1;

	for (size_t i = 0; i < lower.gl_pathc; i++) {
		glob_t queues = list_entries(name_of_lower(lower.gl_pathv[i]), "queues/rx-");

		count = MAX(count, (uint32_t)MIN(queues.gl_pathc, own.gl_pathc));
		globfree(&queues);
	}
	globfree(&own);
	globfree(&lower);
	return count;
}

struct port_kernel_queues port_lower_queues(const char *name)
{
	struct port_kernel_queues queues = port_kernel_queues(name);

	if (queues.combined + queues.transmit == 0 && queues.receive == 1)
		queues.receive = queues.transmit = count_queues(name);
	return queues;
}

static void switch_off(const char *name, const char *feature, uint32_t bit, uint32_t words)
{
	/* Switching the offload off is tried each second, but only the first failure is logged. */
	static bool has_warned;
	union {
		struct ethtool_sfeatures head;
		struct ethtool_set_features_block room[1 + WORDS_MAX];
	} change = { .room = { { 0 } } };

	change.head.cmd = ETHTOOL_SFEATURES;
	change.head.size = words;
	change.head.features[bit / 32].valid = 1u << bit % 32;
	if (port_kernel_ethtool(name, &change) == 0)
		RTE_LOG(WARNING, USER2,
			"%s of %s is now off, because it joins the node's datagrams\n", feature,
			name);
	else if (!__atomic_exchange_n(&has_warned, true, __ATOMIC_RELAXED))
		RTE_LOG(WARNING, USER2,
			"%s joins the node's datagrams, which loses them: run 'ethtool -K %s %s "
			"off'\n",
			name, name, feature);
}

static void stop_joining(const char *name)
{
	union {
		struct ethtool_gfeatures head;
		struct ethtool_get_features_block room[1 + WORDS_MAX];
	} state = { .head = { ETHTOOL_GFEATURES, WORDS_MAX } };
	union {
		struct ethtool_gstrings head;
		char room[1 + FEATURES_MAX][ETH_GSTRING_LEN];
	} names = { .head = { .cmd = ETHTOOL_GSTRINGS, .string_set = ETH_SS_FEATURES } };

	if (port_kernel_ethtool(name, &state) < 0 || state.head.size > WORDS_MAX ||
	    port_kernel_ethtool(name, &names) < 0)
		return;
	for (uint32_t bit = 0; bit < names.head.len; bit++) {
		const char *feature = (const char *)names.head.data + (size_t)bit * ETH_GSTRING_LEN;

		if ((state.head.features[bit / 32].active >> bit % 32 & 1) &&
		    (strcmp(feature, "rx-gro-list") == 0 ||
		     strcmp(feature, "rx-udp-gro-forwarding") == 0))
			switch_off(name, feature, bit, state.head.size);
	}
}

/* Switches off the offloads that join UDP datagrams on all interfaces below 'name'. The recursion
 * ends, because the kernel allows no loop of interfaces, and stacks at most eight.
 */
void port_lower_keep_frames_apart(const char *name, bool on_itself_too)
{
	glob_t lower = list_entries(name, LOWER);

	if (on_itself_too)
		stop_joining(name);
	for (size_t i = 0; i < lower.gl_pathc; i++)
		port_lower_keep_frames_apart(name_of_lower(lower.gl_pathv[i]), true);
	globfree(&lower);
}
