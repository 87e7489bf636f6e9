/* SPDX-License-Identifier: BSD-3-Clause */
/* A network card for tests, with the known quirks of real drivers. It is preloaded into an unchanged godwitd.
 *
 * Debian has no headers for writing a DPDK driver. So the card wraps DPDK's public functions around the null driver, and carries its
 * frames over the veth "card". The folder $MOCK_CARD controls it: a quirk is on while a file of its name is there.
 */
#include <arpa/inet.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <net/if.h>
#include <rte_alarm.h>
#include <rte_ethdev.h>
#include <rte_flow.h>
#include <rte_thash.h>
#include <rte_timer.h>
#include <rte_version.h>
#include <stdlib.h>
#include <unistd.h>

#include "dataplane/net/packet/packet_format.h"
#include "dataplane/wire/wire_codec.h"

#define REAL(name) ((__typeof__(&(name)))dlsym(RTLD_NEXT, #name))
#define QUEUES_MAX 64
#define KEY_SIZE 40
#define TABLE_SIZE 128
#define POLL_US 20000
#define SMALL_BUFFER_SIZE 4096

enum quirk {
	COUNTS_16,
	NO_COUNTS,
	OVERRUNS,
	NO_RULE_0,
	IGNORES_RULES,
	NO_HASH,
	FIXED_KEY,
	NO_PORT_HASH,
	POWER_OF_2,
	MUTE_QUEUES,
	HANGS_IN_COUNT,
	HANGS_IN_RESET,
	FAULT,
	REMOVED,
	OTHER_MAC,
	HOST_OWNS_MAC,
	SILENT_RESET,
	MTU_BY_CALL,
	CHECKSUMS,
	KERNEL_MTU,
	ALWAYS_DROPS,
	LATE_TABLE,
	NEEDS_VLAN,
	REFUSES_VLAN,
	STRIPS_TAGS,
	SMALL_BUFFERS,
	NEEDS_INTERRUPTS,
	GIVES_UP,
	ONE_QUEUE,
};

static const char *const quirk_names[] = {
	[COUNTS_16] = "counts_16",           /* bnxt sums only 16 queues. */
	[NO_COUNTS] = "no_counts",           /* gve in DPDK 22.11 has no counters. */
	[OVERRUNS] = "overruns",             /* af_xdp writes counters beyond 16 queues. */
	[NO_RULE_0] = "no_rule_0",           /* bnxt refuses a rule for queue 0. */
	[IGNORES_RULES] = "ignores_rules",   /* QEMU's igb accepts rules and ignores them. */
	[NO_HASH] = "no_hash",               /* virtio may have neither rules nor a hash. */
	[FIXED_KEY] = "fixed_key",           /* Older ENA cards take a table, but no key. */
	[NO_PORT_HASH] = "no_port_hash",     /* A host may hash only the addresses. */
	[POWER_OF_2] = "power_of_2",         /* vmxnet3 refuses other numbers of queues. */
	[MUTE_QUEUES] = "mute_queues",       /* Old e1000 cards send only on queue 0. */
	[HANGS_IN_COUNT] = "hangs_in_count", /* ENA can take seconds for its counters. */
	[HANGS_IN_RESET] = "hangs_in_reset", /* iavf can take 40 s for a reset. */
	[FAULT] = "fault",                   /* ENA's timer asks for a reset, which ends this. */
	[REMOVED] = "removed",               /* A host takes a virtual function away. */
	[OTHER_MAC] = "other_mac",           /* It may come back with another address, ... */
	[CHECKSUMS] = "checksums",           /* ... or without its offer to fill checksums. */
	[HOST_OWNS_MAC] = "host_owns_mac",   /* i40e refuses addresses, and feigns promiscuity. */
	[SILENT_RESET] = "silent_reset",     /* iavf may reset by itself, which ends this. */
	[MTU_BY_CALL] = "mtu_by_call",       /* ena, gve and mlx4 ignore a configured MTU. */
	[KERNEL_MTU] = "kernel_mtu",         /* mlx5 has the MTU of the kernel's interface. */
	[ALWAYS_DROPS] = "always_drops",     /* sfc refuses a queue that does not drop when full. */
	[LATE_TABLE] = "late_table",         /* bnxt has no RSS table until it is configured. */
	[NEEDS_VLAN] = "needs_vlan",         /* virtio drops the VLANs that it was not told of. */
	[REFUSES_VLAN] = "refuses_vlan",     /* A host may refuse a filter that iavf offers. */
	[STRIPS_TAGS] = "strips_tags",       /* The host of iavf may strip tags unasked. */
	[SMALL_BUFFERS] = "small_buffers",   /* gve splits frames over 4 KiB. */
	[NEEDS_INTERRUPTS] = "needs_interrupts", /* iavf waits for one after each command. */
	[GIVES_UP] = "gives_up",                 /* hns3 fails to recover. Closing it ends this. */
	[ONE_QUEUE] = "one_queue",               /* A host may grant fewer queues after a reset. */
};

static struct {
	int folder;
	uint16_t id;
	uint16_t queues;
	struct rte_ether_addr mac; /* the card drops frames for other stations */
	int sockets[QUEUES_MAX];   /* each gets all frames, and its queue picks its own */
	uint16_t rule_ports[QUEUES_MAX];
	uint64_t sent[QUEUES_MAX];
	uint32_t key[KEY_SIZE / 4];
	uint16_t table[TABLE_SIZE];
	bool has_hash;
	bool has_key; /* until it has one, the card's hash is the source port */
	bool hashes_ports;
	bool is_mute;
	bool is_faulty;  /* the card is deaf until it is reset */
	bool is_removed; /* the card is deaf until it is opened again */
	bool tells_removal;
	/* The node was told of a reset or a removal, and must not poll until the next start. */
	bool is_told;
	bool is_started;
	bool offers_one_queue; /* This changes only with a reset. */
	bool has_vlan_filter;  /* The node has asked for the filter. */
	bool drops_other_vlans;
	bool strips_tags;
	bool has_small_buffers;
	bool shares_buffers; /* This is what mprq_en makes of mlx5. */
	uint16_t vlan;       /* The node has named this one to the filter. */
	uint16_t mtu;
	struct rte_timer watchdog;
	rte_eth_dev_cb_fn listeners[RTE_ETH_EVENT_MAX];
	void *listener_context;
} card;

static bool has(enum quirk quirk)
{
	return faccessat(card.folder, quirk_names[quirk], F_OK, 0) == 0;
}

static void leave_note(const char *name)
{
	close(openat(card.folder, name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600));
}

static void note_caller(void)
{
	if (gettid() == getpid())
		leave_note("called_by_control_thread");
}

static void hang_while(enum quirk quirk)
{
	note_caller();
	for (; has(quirk); usleep(POLL_US))
		leave_note("hanging");
	unlinkat(card.folder, "hanging", 0);
}

/* ---- events ---- */

int rte_eth_dev_callback_register(uint16_t id __rte_unused, enum rte_eth_event_type event,
				  rte_eth_dev_cb_fn listener, void *context)
{
	card.listener_context = context;
	card.listeners[event] = listener;
	return 0;
}

static void tell(enum rte_eth_event_type event)
{
	if (card.listeners[event])
		card.listeners[event](card.id, event, card.listener_context, NULL);
	card.is_told = true;
}

static void take_mac_from_host(void)
{
	card.mac = (struct rte_ether_addr){ { 2, 0, 0, 0, has(OTHER_MAC), 2 } };
}

static void look_for_fault(struct rte_timer *timer __rte_unused, void *context __rte_unused)
{
	if (unlinkat(card.folder, quirk_names[SILENT_RESET], 0) == 0)
		take_mac_from_host();
	card.is_faulty = has(FAULT);
	if (card.is_faulty)
		tell(RTE_ETH_EVENT_INTR_RESET);
}

static void look_for_removal(void *context)
{
	card.is_removed = has(REMOVED) || has(GIVES_UP);
	if (!card.is_removed) {
		rte_eal_alarm_set(POLL_US, look_for_removal, context);
	} else if (unlinkat(card.folder, quirk_names[GIVES_UP], 0) == 0) {
		tell(RTE_ETH_EVENT_RECOVERY_FAILED);
	} else if (card.tells_removal) {
		tell(RTE_ETH_EVENT_INTR_RMV);
		leave_note("told_removal");
	}
}

/* ---- frames ---- */

static uint32_t hash_of(const uint8_t *frame)
{
	uint32_t tuple[] = { wire_get_u32(frame + PACKET_AT_IPV4_SOURCE),
			     wire_get_u32(frame + PACKET_AT_IPV4_DESTINATION),
			     wire_get_u32(frame + PACKET_AT_UDP_SOURCE) };

	if (!card.has_key)
		return wire_get_u16(frame + PACKET_AT_UDP_SOURCE);
	return rte_softrss(tuple, card.hashes_ports ? 3 : 2, (const uint8_t *)card.key);
}

static uint16_t queue_of(const uint8_t *frame)
{
	if (card.queues < 2 || wire_get_u16(frame + PACKET_AT_ETHERTYPE) != PACKET_ETHERTYPE_IPV4)
		return 0;
	for (uint16_t queue = 0; queue < card.queues; queue++) {
		if (card.rule_ports[queue] == wire_get_u16(frame + PACKET_AT_UDP_DESTINATION))
			return queue;
	}
	return card.has_hash ? card.table[hash_of(frame) % TABLE_SIZE] : 0;
}

static bool accepts(const uint8_t *frame)
{
	return !card.is_faulty && !card.is_removed &&
	       ((frame[0] & 1) || memcmp(frame, &card.mac, sizeof(card.mac)) == 0);
}

/* Reads a queue's next frame into 'mbuf', or returns false. The kernel has removed the frame's tag, which goes to vlan_tci. */
static bool read_frame(uint16_t queue, struct rte_mbuf *mbuf)
{
	alignas(struct cmsghdr) char notes[CMSG_SPACE(sizeof(struct tpacket_auxdata))];
	struct iovec room = { rte_pktmbuf_mtod(mbuf, void *), mbuf->buf_len - mbuf->data_off };
	struct msghdr message = { .msg_iov = &room,
				  .msg_iovlen = 1,
				  .msg_control = notes,
				  .msg_controllen = sizeof(notes) };
	const ssize_t size = recvmsg(card.sockets[queue], &message, MSG_DONTWAIT);
	struct tpacket_auxdata about;

	if (size < 0)
		return false;
	memcpy(&about, CMSG_DATA((struct cmsghdr *)notes), sizeof(about));
	mbuf->pkt_len = mbuf->data_len = (uint16_t)size;
	mbuf->vlan_tci = about.tp_vlan_tci;
	return true;
}

/* A frame that gve would split is left out, because the node drops it anyway. */
static bool is_for_queue(const struct rte_mbuf *mbuf, uint16_t queue)
{
	const uint8_t *frame = rte_pktmbuf_mtod(mbuf, const uint8_t *);

	if (mbuf->vlan_tci && card.drops_other_vlans && (mbuf->vlan_tci & 0xfff) != card.vlan)
		return false;
	if (card.has_small_buffers && mbuf->data_len > SMALL_BUFFER_SIZE)
		return false;
	return accepts(frame) && mbuf->data_len <= card.mtu + RTE_ETHER_HDR_LEN + RTE_VLAN_HLEN &&
	       queue_of(frame) == queue;
}

/* The null driver has filled 'mbufs' with empty buffers. */
static uint16_t receive(uint16_t id __rte_unused, uint16_t queue, struct rte_mbuf **mbufs,
			uint16_t count, uint16_t room __rte_unused, void *context __rte_unused)
{
	uint16_t received = 0;

	if (card.is_told)
		leave_note("polled_into_reset");
	if (card.shares_buffers)
		leave_note("polled_shared_buffers");
	while (received < count && read_frame(queue, mbufs[received])) {
		struct rte_mbuf *mbuf = mbufs[received];

		if (!is_for_queue(mbuf, queue))
			continue;
		if (mbuf->vlan_tci && card.strips_tags)
			mbuf->ol_flags |= RTE_MBUF_F_RX_VLAN | RTE_MBUF_F_RX_VLAN_STRIPPED;
		else if (mbuf->vlan_tci)
			rte_vlan_insert(&mbuf);
		received++;
	}
	rte_pktmbuf_free_bulk(mbufs + received, count - received);
	return received;
}

/* The null driver frees the buffers afterwards. */
static uint16_t transmit(uint16_t id __rte_unused, uint16_t queue, struct rte_mbuf **mbufs,
			 uint16_t count, void *context __rte_unused)
{
	if (card.is_mute && queue > 0)
		return count;
	for (uint16_t i = 0; i < count; i++)
		send(card.sockets[queue], rte_pktmbuf_mtod(mbufs[i], void *), mbufs[i]->data_len,
		     0);
	card.sent[queue] += count;
	return count;
}

static void connect_queue(uint16_t queue)
{
	const struct sockaddr_ll address = { .sll_family = AF_PACKET,
					     .sll_protocol = htons(ETH_P_ALL),
					     .sll_ifindex = (int)if_nametoindex("card") };
	const int on = 1;
	int fd = socket(AF_PACKET, SOCK_RAW | SOCK_CLOEXEC, 0);

	if (fd < 0 || setsockopt(fd, SOL_PACKET, PACKET_IGNORE_OUTGOING, &on, sizeof(on)) < 0 ||
	    setsockopt(fd, SOL_PACKET, PACKET_AUXDATA, &on, sizeof(on)) < 0 ||
	    bind(fd, (const struct sockaddr *)&address, sizeof(address)) < 0)
		abort();
	card.sockets[queue] = fd;
	rte_eth_add_rx_callback(card.id, queue, receive, NULL);
	rte_eth_add_tx_callback(card.id, queue, transmit, NULL);
}

/* ---- setting up ---- */

/* The node asks for huge pages and physical addresses, and this card needs neither. */
int rte_eal_init(int argc, char **argv)
{
	char *plain[] = { argv[0],          NULL,     "--no-huge", "--no-shconf", "--no-pci",
			  "--no-telemetry", "-m1024", NULL };
	const char *folder = getenv("MOCK_CARD");

	if (!folder)
		abort();
	card.folder = open(folder, O_DIRECTORY | O_CLOEXEC);
	for (int i = 1; i < argc; i++) {
		if (strstr(argv[i], "--lcores="))
			plain[1] = argv[i];
	}
	return REAL(rte_eal_init)(RTE_DIM(plain) - 1, plain);
}

int rte_eal_hotplug_add(const char *bus __rte_unused, const char *name __rte_unused,
			const char *arguments)
{
	if (has(REMOVED))
		return -ENODEV;
	card.shares_buffers = strstr(arguments, "mprq_en=1") != nullptr;
	take_mac_from_host();
	look_for_removal(NULL);
	memset(card.listeners, 0, sizeof(card.listeners));
	return REAL(rte_eal_hotplug_add)("vdev", "net_null0", "");
}

int rte_eth_dev_get_port_by_name(const char *name __rte_unused, uint16_t *id)
{
	return REAL(rte_eth_dev_get_port_by_name)("net_null0", id);
}

int rte_eth_dev_info_get(uint16_t id, struct rte_eth_dev_info *info)
{
	static const uint32_t flags = RTE_ETH_DEV_INTR_RMV;
	int result = REAL(rte_eth_dev_info_get)(id, info);

	info->driver_name = has(SMALL_BUFFERS) ? "net_gve" : "net_mock";
	info->dev_flags = &flags;
	info->hash_key_size = KEY_SIZE;
	info->reta_size = has(LATE_TABLE) && card.queues == 0 ? 0 : TABLE_SIZE;
	info->default_rxconf.rx_drop_en = has(ALWAYS_DROPS);
	if (card.offers_one_queue)
		info->max_rx_queues = 1;
	if (has(NEEDS_VLAN) || has(REFUSES_VLAN))
		info->rx_offload_capa |= RTE_ETH_RX_OFFLOAD_VLAN_FILTER;
#if RTE_VERSION >= RTE_VERSION_NUM(23, 11, 0, 0)
	if (has(SMALL_BUFFERS))
		info->max_rx_bufsize = SMALL_BUFFER_SIZE;
#endif
	info->if_index = has(KERNEL_MTU) ? if_nametoindex("card") : 0;
	if (has(CHECKSUMS))
		info->tx_offload_capa |=
			RTE_ETH_TX_OFFLOAD_IPV4_CKSUM | RTE_ETH_TX_OFFLOAD_UDP_CKSUM;
	if (has(NO_HASH))
		info->flow_type_rss_offloads = 0;
	return result;
}

int rte_eth_macaddr_get(uint16_t id __rte_unused, struct rte_ether_addr *mac)
{
	*mac = card.mac;
	return 0;
}

int rte_eth_dev_default_mac_addr_set(uint16_t id __rte_unused, struct rte_ether_addr *mac)
{
	if (has(HOST_OWNS_MAC))
		return -EIO;
	card.mac = *mac;
	return 0;
}

int rte_eth_promiscuous_enable(uint16_t id __rte_unused)
{
	return has(HOST_OWNS_MAC) ? 0 : -ENOTSUP;
}

int rte_eth_dev_set_mtu(uint16_t id __rte_unused, uint16_t mtu)
{
	if (card.is_started)
		return -EBUSY;
	card.mtu = mtu;
	return 0;
}

int rte_eth_dev_configure(uint16_t id, uint16_t queues, uint16_t transmit_queues,
			  const struct rte_eth_conf *wanted)
{
	struct rte_eth_conf conf = *wanted;

	if (has(POWER_OF_2) && !rte_is_power_of_2(queues))
		return -EINVAL;
	card.id = id;
	card.queues = queues;
	card.is_started = false;
	card.mtu = has(MTU_BY_CALL) ? RTE_ETHER_MTU : (uint16_t)conf.rxmode.mtu;
	card.has_hash = conf.rxmode.mq_mode == RTE_ETH_MQ_RX_RSS;
	card.hashes_ports = !has(NO_PORT_HASH);
	for (uint16_t i = 0; i < TABLE_SIZE; i++)
		card.table[i] = i % queues;
	card.is_mute = has(MUTE_QUEUES);
	card.tells_removal = conf.intr_conf.rmv;
	conf.intr_conf.rmv = 0;
	card.has_vlan_filter = conf.rxmode.offloads & RTE_ETH_RX_OFFLOAD_VLAN_FILTER;
	card.drops_other_vlans = card.has_vlan_filter || has(NEEDS_VLAN);
	card.vlan = 0;
	card.strips_tags = has(STRIPS_TAGS);
	card.has_small_buffers = has(SMALL_BUFFERS);
	conf.rxmode.offloads &= ~RTE_ETH_RX_OFFLOAD_VLAN_FILTER;
	conf.txmode.offloads = 0;
	rte_flow_flush(id, NULL);
	return REAL(rte_eth_dev_configure)(id, queues, transmit_queues, &conf);
}

int rte_eth_rx_queue_setup(uint16_t id, uint16_t queue, uint16_t size, unsigned socket,
			   const struct rte_eth_rxconf *conf, struct rte_mempool *pool)
{
	if (has(ALWAYS_DROPS) && conf && !conf->rx_drop_en)
		return -EINVAL;
	return REAL(rte_eth_rx_queue_setup)(id, queue, size, socket, conf, pool);
}

/* Like bnxt, the card takes a filter only while it runs. */
int rte_eth_dev_vlan_filter(uint16_t id __rte_unused, uint16_t vlan, int is_on)
{
	if (!card.has_vlan_filter)
		return -ENOSYS;
	if (has(REFUSES_VLAN) || !card.is_started)
		return -EIO;
	card.vlan = is_on ? vlan : 0;
	return 0;
}

/* Like ENA's, the timer belongs to the thread that starts the card. */
int rte_eth_dev_start(uint16_t id)
{
	if (has(NEEDS_INTERRUPTS)) {
		rte_log(RTE_LOG_ERR, RTE_LOGTYPE_EAL,
			"iavf_execute_vf_cmd(): No response for cmd 6\n");
		return -EIO;
	}
	for (uint16_t queue = 0; queue < card.queues; queue++) {
		if (card.sockets[queue] == 0)
			connect_queue(queue);
	}
	card.is_started = true;
	card.is_told = false;
	rte_timer_subsystem_init();
	rte_timer_reset(&card.watchdog, rte_get_timer_hz() / 10, PERIODICAL, rte_lcore_id(),
			look_for_fault, NULL);
	return REAL(rte_eth_dev_start)(id);
}

int rte_eth_dev_reset(uint16_t id)
{
	hang_while(HANGS_IN_RESET);
	unlinkat(card.folder, quirk_names[FAULT], 0);
	card.is_faulty = false;
	card.offers_one_queue = has(ONE_QUEUE);
	if (has(HOST_OWNS_MAC))
		take_mac_from_host();
	return rte_eth_dev_stop(id);
}

struct rte_flow *rte_flow_create(uint16_t id __rte_unused,
				 const struct rte_flow_attr *attributes __rte_unused,
				 const struct rte_flow_item pattern[],
				 const struct rte_flow_action actions[],
				 struct rte_flow_error *error __rte_unused)
{
	const struct rte_flow_action_queue *queue = actions[0].conf;
	const struct rte_flow_item_udp *udp = pattern[2].spec;

	if (has(NO_HASH) || (has(NO_RULE_0) && queue->index == 0))
		return NULL;
	if (!has(IGNORES_RULES))
		card.rule_ports[queue->index] = ntohs(udp->hdr.dst_port);
	return (struct rte_flow *)&card;
}

int rte_flow_flush(uint16_t id __rte_unused, struct rte_flow_error *error __rte_unused)
{
	memset(card.rule_ports, 0, sizeof(card.rule_ports));
	return 0;
}

/* The note "has_sparse_key" is there while the key is mostly zeros. The card keeps its key through a reset. */
int rte_eth_dev_rss_hash_update(uint16_t id __rte_unused, struct rte_eth_rss_conf *conf)
{
	static const uint8_t zeros[KEY_SIZE / 2];

	note_caller();
	if (has(FIXED_KEY))
		return -ENOTSUP;
	if (conf->rss_key_len != KEY_SIZE || !(conf->rss_hf & RTE_ETH_RSS_NONFRAG_IPV4_UDP))
		return -EINVAL;
	memcpy(card.key, conf->rss_key, KEY_SIZE);
	card.has_key = true;
	if (memcmp(conf->rss_key + KEY_SIZE / 2, zeros, sizeof(zeros)) == 0)
		leave_note("has_sparse_key");
	else
		unlinkat(card.folder, "has_sparse_key", 0);
	return 0;
}

int rte_eth_dev_rss_reta_update(uint16_t id __rte_unused, struct rte_eth_rss_reta_entry64 *groups,
				uint16_t size)
{
	note_caller();
	if (size != TABLE_SIZE)
		return -EINVAL;
	for (uint16_t i = 0; i < size; i++)
		card.table[i] =
			groups[i / RTE_ETH_RETA_GROUP_SIZE].reta[i % RTE_ETH_RETA_GROUP_SIZE];
	return 0;
}

/* ---- questions ---- */

int rte_eth_link_get_nowait(uint16_t id, struct rte_eth_link *link)
{
	note_caller();
	return REAL(rte_eth_link_get_nowait)(id, link);
}

/* The count of missed frames tells a test how often the node has asked. */
int rte_eth_stats_get(uint16_t id __rte_unused, struct rte_eth_stats *stats)
{
	static uint64_t calls;
	uint32_t counted = has(COUNTS_16) ? 16 : QUEUES_MAX;

	hang_while(HANGS_IN_COUNT);
	if (has(NO_COUNTS))
		return -ENOTSUP;
	*stats = (struct rte_eth_stats){ .imissed = ++calls };
	for (uint32_t queue = 0; queue < counted; queue++)
		stats->opackets += card.sent[queue];
	if (has(OVERRUNS))
		memset((char *)stats + offsetof(struct rte_eth_stats, q_obytes), 0xff,
		       QUEUES_MAX * sizeof(uint64_t));
	return 0;
}

static const struct rte_eth_xstat_name extended_names[] = { { "pps_allowance_exceeded" },
							    { "odd \"name\"" },
							    { "odd \"name\"" } };

int rte_eth_xstats_get_names(uint16_t id __rte_unused, struct rte_eth_xstat_name *names,
			     unsigned count)
{
	if (count >= RTE_DIM(extended_names))
		memcpy(names, extended_names, sizeof(extended_names));
	return has(NO_COUNTS) ? -ENOTSUP : (int)RTE_DIM(extended_names);
}

int rte_eth_xstats_get(uint16_t id __rte_unused, struct rte_eth_xstat *values, unsigned count)
{
	hang_while(HANGS_IN_COUNT);
	for (uint32_t i = 0; i < count; i++)
		values[i] = (struct rte_eth_xstat){ i, 41 + i };
	return RTE_DIM(extended_names);
}
