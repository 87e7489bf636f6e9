/* SPDX-License-Identifier: BSD-3-Clause */
/* Assembles the XDP program with the node's addresses as constants, so the build needs no compiler
 * for BPF.
 */
#include "dataplane/net/socket/net_xdp_filter.h"

#include <bpf/bpf.h>
#include <bpf/libbpf.h>
#include <errno.h>
#include <linux/if_link.h>
#include <string.h>
#include <unistd.h>

#include "dataplane/net/packet/packet_format.h"
#include "dataplane/net/socket/net_xdp_socket.h"
#include "dataplane/net/socket/port_xdp.h"
#include "dataplane/wire/wire_codec.h"

#define INSTRUCTIONS_MAX 64

/* These are the roles of the registers. The kernel passes the context in register 1 and takes the
 * verdict from register 0.
 */
enum { VERDICT = BPF_REG_0, CONTEXT = BPF_REG_1, FRAME, FRAME_END, VALUE };

struct program {
	struct bpf_insn code[INSTRUCTIONS_MAX];
	bool jumps_to_pass[INSTRUCTIONS_MAX];
	int count;
};

static void emit(struct program *p, uint8_t code, uint8_t to, uint8_t from, int16_t offset,
		 uint32_t constant)
{
	assert(p->count < INSTRUCTIONS_MAX);
	p->code[p->count++] =
		(struct bpf_insn){ code, to & 15u, from & 15u, offset, (int32_t)constant };
}

static void load_context(struct program *p, uint8_t to, int16_t offset)
{
	emit(p, BPF_LDX | BPF_MEM | BPF_W, to, CONTEXT, offset, 0);
}

/* Loads a field of the frame into VALUE, in host byte order. 'size' is BPF_B, BPF_H or BPF_W. */
static void load_field(struct program *p, uint8_t size, int16_t offset)
{
	emit(p, BPF_LDX | BPF_MEM | size, VALUE, FRAME, offset, 0);
	if (size != BPF_B)
		emit(p, BPF_ALU | BPF_END | BPF_TO_BE, VALUE, 0, 0, size == BPF_H ? 16 : 32);
}

/* Leaves the frame to the kernel if the comparison of VALUE with 'constant' is true. */
static void pass_if(struct program *p, uint8_t comparison, uint32_t constant)
{
	emit(p, BPF_JMP32 | comparison, VALUE, 0, 0, constant);
	p->jumps_to_pass[p->count - 1] = true;
}

static void require_field(struct program *p, uint8_t size, int16_t offset, uint32_t value)
{
	load_field(p, size, offset);
	pass_if(p, BPF_JNE, value);
}

static void require_plain_udp(struct program *p)
{
	load_context(p, FRAME, offsetof(struct xdp_md, data));
	load_context(p, FRAME_END, offsetof(struct xdp_md, data_end));
	emit(p, BPF_ALU64 | BPF_MOV | BPF_X, VALUE, FRAME, 0, 0);
	emit(p, BPF_ALU64 | BPF_ADD, VALUE, 0, 0, PACKET_HEADERS_SIZE);
	emit(p, BPF_JMP | BPF_JGT | BPF_X, VALUE, FRAME_END, 0, 0);
	p->jumps_to_pass[p->count - 1] = true;

	require_field(p, BPF_H, PACKET_AT_ETHERTYPE, PACKET_ETHERTYPE_IPV4);
	require_field(p, BPF_B, PACKET_AT_IPV4_PROTOCOL, PACKET_PROTOCOL_UDP);
	require_field(p, BPF_B, PACKET_AT_IPV4_VERSION, 0x45);
	load_field(p, BPF_H, PACKET_AT_IPV4_FRAGMENT);
	pass_if(p, BPF_JSET, PACKET_IPV4_MORE_AND_OFFSET);
}

static void require_destination(struct program *p, const struct xdp_filter_options *o)
{
	load_context(p, VALUE, offsetof(struct xdp_md, ingress_ifindex));
	pass_if(p, BPF_JNE, o->interface);
	require_field(p, BPF_H, PACKET_AT_DESTINATION_MAC, wire_get_u16(o->mac));
	require_field(p, BPF_W, PACKET_AT_DESTINATION_MAC + 2, wire_get_u32(o->mac + 2));
	require_field(p, BPF_W, PACKET_AT_IPV4_DESTINATION, o->ipv4);
	load_field(p, BPF_H, PACKET_AT_UDP_DESTINATION);
	pass_if(p, BPF_JLT, o->udp_port_base);
	pass_if(p, BPF_JGE, (uint32_t)o->udp_port_base + o->udp_port_count);
}

static void require_other_host(struct program *p, uint32_t own_ipv4)
{
	load_field(p, BPF_W, PACKET_AT_IPV4_SOURCE);
	pass_if(p, BPF_JEQ, own_ipv4);
	load_field(p, BPF_B, PACKET_AT_IPV4_SOURCE);
	pass_if(p, BPF_JEQ, 0);
	pass_if(p, BPF_JEQ, 127);
	pass_if(p, BPF_JGE, 224);
}

/* Emits the BPF code for "return bpf_redirect_map(sockets, context->rx_queue_index, XDP_PASS)".
 * Loading the map takes two instructions.
 */
static void return_redirect(struct program *p, int sockets_fd)
{
	load_context(p, BPF_REG_2, offsetof(struct xdp_md, rx_queue_index));
	emit(p, BPF_LD | BPF_DW, BPF_REG_1, BPF_PSEUDO_MAP_FD, 0, (uint32_t)sockets_fd);
	emit(p, 0, 0, 0, 0, 0);
	emit(p, BPF_ALU64 | BPF_MOV, BPF_REG_3, 0, 0, XDP_PASS);
	emit(p, BPF_JMP | BPF_CALL, 0, 0, 0, BPF_FUNC_redirect_map);
	emit(p, BPF_JMP | BPF_EXIT, 0, 0, 0, 0);
}

static void return_pass(struct program *p)
{
	for (int i = 0; i < p->count; i++) {
		if (p->jumps_to_pass[i])
			p->code[i].off = (int16_t)(p->count - i - 1);
	}
	emit(p, BPF_ALU64 | BPF_MOV, VERDICT, 0, 0, XDP_PASS);
	emit(p, BPF_JMP | BPF_EXIT, 0, 0, 0, 0);
}

/* Assembles the XDP program and loads it into the kernel. Returns its file descriptor, or -errno.
 */
static int load_program(const struct xdp_filter_options *options, int sockets_fd, uint32_t flags)
{
	struct bpf_prog_load_opts load = {
		.sz = offsetof(struct bpf_prog_load_opts, prog_flags) + sizeof(load.prog_flags),
		.prog_flags = flags,
	};
	struct program program = { 0 };

	require_plain_udp(&program);
	require_destination(&program, options);
	require_other_host(&program, options->ipv4);
	return_redirect(&program, sockets_fd);
	return_pass(&program);
	return bpf_prog_load(BPF_PROG_TYPE_XDP, "godwit", "BSD", program.code,
			     (size_t)program.count, &load);
}

/* Attaches the program to the interface, and closes 'program_fd'. Returns the file descriptor of
 * the link, or -errno.
 */
static int attach_program(const struct xdp_filter_options *options, int program_fd)
{
	const struct bpf_link_create_opts link = {
		.sz = offsetof(struct bpf_link_create_opts, flags) + sizeof(link.flags),
		.flags = options->wants_generic ? XDP_FLAGS_SKB_MODE : 0,
	};
	int link_fd = bpf_link_create(program_fd, (int)options->interface, BPF_XDP, &link);

	close(program_fd);
	return link_fd;
}

/* Attaches the same program with the promise that it can handle a frame in several buffers, which
 * a driver demands for jumbo frames. The program reads only the headers, and leaves a frame to the
 * kernel if the first buffer lacks them. Linux before 5.18 loads no such program, and the filter
 * then keeps the driver's first refusal.
 */
static void attach_for_jumbo_frames(struct xdp_filter *filter,
				    const struct xdp_filter_options *options)
{
	int program_fd = load_program(options, filter->sockets_fd, BPF_F_XDP_HAS_FRAGS);

	if (program_fd < 0)
		return;
	filter->link_fd = attach_program(options, program_fd);
	filter->has_split_frames = filter->link_fd >= 0;
}

static int explain_refusal(const char *device, int result, const struct failure *failure)
{
	char advice[PORT_XDP_ADVICE_SIZE];

	if (result == -EBUSY || result == -EEXIST)
		return failure_set(
			failure, result,
			"interface %s already has an XDP program, perhaps another node's ('ip link "
			"show %s' names it): stop its owner, or set data.port.kind=socket",
			device, device);
	return failure_set(failure, result,
			   "the driver of %s refuses XDP (%s): %s. data.port.xdp=generic needs no "
			   "help from the driver, but is slower",
			   device, strerror(-result), port_xdp_advice(device, advice));
}

int xdp_filter_open(struct xdp_filter *filter, const struct xdp_filter_options *options,
		    const struct failure *failure)
{
	uint32_t generic_id = 0;
	int program_fd;

	*filter = (struct xdp_filter){ .link_fd = -1 };
	filter->sockets_fd = bpf_map_create(BPF_MAP_TYPE_XSKMAP, "godwit", sizeof(uint32_t),
					    sizeof(int), options->queues, NULL);
	program_fd = filter->sockets_fd < 0 ? filter->sockets_fd
					    : load_program(options, filter->sockets_fd, 0);
	if (program_fd < 0)
		return failure_set(failure, program_fd,
				   "cannot load an XDP program (%s): " XDP_CAPABILITIES_ADVICE
				   ". data.port.kind=socket needs none",
				   strerror(-program_fd));
	filter->link_fd = attach_program(options, program_fd);
	if (filter->link_fd < 0)
		attach_for_jumbo_frames(filter, options);
	if (filter->link_fd < 0)
		return explain_refusal(options->device, filter->link_fd, failure);
	bpf_xdp_query_id((int)options->interface, XDP_FLAGS_SKB_MODE, &generic_id);
	filter->is_generic = generic_id != 0;
	return 0;
}

int xdp_filter_add_socket(const struct xdp_filter *filter, uint32_t queue, int fd)
{
	return bpf_map_update_elem(filter->sockets_fd, &queue, &fd, BPF_ANY);
}

void xdp_filter_close(const struct xdp_filter *filter)
{
	if (filter->link_fd >= 0)
		close(filter->link_fd);
	if (filter->sockets_fd >= 0)
		close(filter->sockets_fd);
}
