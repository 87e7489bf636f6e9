/* SPDX-License-Identifier: BSD-3-Clause */
/* The functions that gcc calls for each access, and a table of cache lines. */
#include "tests/bench/access_trace.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define LINE_SIZE 64u
#define LINES_MAX (1u << 21) /* a power of two, twice as many as are used */
#define PLACES_MAX 4096u

struct line {
	uintptr_t address; /* 0 = unused */
	uint64_t holders;  /* workers with a copy, a bit each */
	bool is_written;   /* since somebody took it from memory */
};

/* An instruction that took a line from another worker. */
struct place {
	const uint8_t *at;
	uint64_t moves;
};

extern const uint8_t __executable_start; /* made by the linker */

static struct {
	bool is_on;
	uint32_t worker;
	uintptr_t stack_top; /* of what is traced */
	uint32_t line_count;
	uint32_t place_count;
	uint64_t moves;
	struct line lines[LINES_MAX];
	struct place places[PLACES_MAX];
} trace;

void access_trace_begin(uint32_t worker)
{
	trace.worker = worker;
	trace.stack_top = (uintptr_t)__builtin_frame_address(0);
	trace.is_on = true;
}

void access_trace_end(void)
{
	trace.is_on = false;
}

void access_trace_reset(void)
{
	trace.moves = 0;
	trace.place_count = 0;
}

uint64_t access_trace_moves(void)
{
	return trace.moves;
}

static struct line *find_line(uintptr_t address)
{
	uint64_t at = address * UINT64_C(0x9e3779b97f4a7c15) >> 43;

	while (trace.lines[at % LINES_MAX].address != address) {
		if (trace.lines[at % LINES_MAX].address == 0) {
			if (++trace.line_count > LINES_MAX / 2)
				abort();
			trace.lines[at % LINES_MAX].address = address;
			break;
		}
		at++;
	}
	return &trace.lines[at % LINES_MAX];
}

static void note_move(const uint8_t *at)
{
	uint32_t i = 0;

	trace.moves++;
	while (i < trace.place_count && trace.places[i].at != at)
		i++;
	if (i == PLACES_MAX)
		return;
	if (i == trace.place_count)
		trace.places[trace.place_count++] = (struct place){ .at = at };
	trace.places[i].moves++;
}

static void access_line(uintptr_t address, bool is_write, const void *at)
{
	struct line *line = find_line(address);
	uint64_t self = UINT64_C(1) << trace.worker;
	bool is_taken = is_write ? (line->holders & ~self) != 0
				 : line->is_written && !(line->holders & self);

	if (is_taken)
		note_move((const uint8_t *)at);
	line->holders = is_write ? self : line->holders | self;
	line->is_written |= is_write;
}

/* Workers have stacks of their own, but here they share one. */
static bool is_on_stack(uintptr_t address)
{
	return address >= (uintptr_t)__builtin_frame_address(0) && address < trace.stack_top;
}

static void note_access(const volatile void *address, size_t size, bool is_write, const void *at)
{
	uintptr_t first = (uintptr_t)address / LINE_SIZE;
	uintptr_t last = ((uintptr_t)address + size - 1) / LINE_SIZE;

	if (!trace.is_on || size == 0 || is_on_stack((uintptr_t)address))
		return;
	for (uintptr_t line = first; line <= last; line++)
		access_line(line, is_write, at);
}

void access_trace_note(const void *address, bool is_write)
{
	note_access(address, 1, is_write, __builtin_return_address(0));
}

/* ---- the report ---- */

static int compare(const void *a, const void *b)
{
	const struct place *x = a;
	const struct place *y = b;

	return (x->moves < y->moves) - (x->moves > y->moves);
}

static void print_place(FILE *file, const struct place *place, uint64_t operations)
{
	char command[256];
	char text[512] = "?";
	FILE *names;

	snprintf(command, sizeof(command), "addr2line -s -f -p -e /proc/%d/exe %#tx", (int)getpid(),
		 place->at - 1 - &__executable_start);
	names = popen(command, "re");
	if (names) {
		if (fgets(text, sizeof(text), names))
			text[strcspn(text, "\n")] = '\0';
		pclose(names);
	}
	fprintf(file, "    %7.3f  %s\n", (double)place->moves / (double)operations, text);
}

void access_trace_print(FILE *file, uint64_t operations)
{
	qsort(trace.places, trace.place_count, sizeof(trace.places[0]), compare);
	for (uint32_t i = 0; i < trace.place_count && i < 12; i++)
		print_place(file, &trace.places[i], operations);
}

/* ---- what gcc calls ---- */

#pragma GCC diagnostic ignored "-Wmissing-prototypes"
#ifndef __clang__ /* Lint reads this file too. */
#pragma GCC diagnostic ignored "-Wbuiltin-declaration-mismatch"
#endif

void __tsan_init(void)
{
}

void __tsan_func_entry(void *caller)
{
	(void)caller;
}

void __tsan_func_exit(void)
{
}

void __tsan_read_range(void *address, unsigned long size)
{
	note_access(address, size, false, __builtin_return_address(0));
}

void __tsan_write_range(void *address, unsigned long size)
{
	note_access(address, size, true, __builtin_return_address(0));
}

#define PLAIN(size)                                                                                \
	void __tsan_read##size(void *address)                                                      \
	{                                                                                          \
		note_access(address, size, false, __builtin_return_address(0));                    \
	}                                                                                          \
	void __tsan_write##size(void *address)                                                     \
	{                                                                                          \
		note_access(address, size, true, __builtin_return_address(0));                     \
	}
PLAIN(1)
PLAIN(2)
PLAIN(4)
PLAIN(8)
PLAIN(16)

void __tsan_atomic_thread_fence(int order)
{
	(void)order;
	__atomic_thread_fence(__ATOMIC_SEQ_CST);
}

void __tsan_atomic_signal_fence(int order)
{
	(void)order;
}

#define CHANGE(bits, name)                                                                         \
	uint##bits##_t __tsan_atomic##bits##_##name(volatile uint##bits##_t *address,              \
						    uint##bits##_t value, int order)               \
	{                                                                                          \
		(void)order;                                                                       \
		note_access(address, (bits) / 8, true, __builtin_return_address(0));               \
		return __atomic_##name(address, value, __ATOMIC_SEQ_CST);                          \
	}

#define COMPARE(bits, name, is_weak)                                                               \
	int __tsan_atomic##bits##_compare_exchange_##name(                                         \
		volatile uint##bits##_t *address, uint##bits##_t *expected, uint##bits##_t value,  \
		int order, int order_failed)                                                       \
	{                                                                                          \
		(void)order;                                                                       \
		(void)order_failed;                                                                \
		note_access(address, (bits) / 8, true, __builtin_return_address(0));               \
		return __atomic_compare_exchange_n(address, expected, value, is_weak,              \
						   __ATOMIC_SEQ_CST, __ATOMIC_SEQ_CST);            \
	}

#define ATOMIC(bits)                                                                               \
	uint##bits##_t __tsan_atomic##bits##_load(const volatile uint##bits##_t *address,          \
						  int order)                                       \
	{                                                                                          \
		(void)order;                                                                       \
		note_access(address, (bits) / 8, false, __builtin_return_address(0));              \
		return __atomic_load_n(address, __ATOMIC_SEQ_CST);                                 \
	}                                                                                          \
	void __tsan_atomic##bits##_store(volatile uint##bits##_t *address, uint##bits##_t value,   \
					 int order)                                                \
	{                                                                                          \
		(void)order;                                                                       \
		note_access(address, (bits) / 8, true, __builtin_return_address(0));               \
		__atomic_store_n(address, value, __ATOMIC_SEQ_CST);                                \
	}                                                                                          \
	uint##bits##_t __tsan_atomic##bits##_exchange(volatile uint##bits##_t *address,            \
						      uint##bits##_t value, int order)             \
	{                                                                                          \
		(void)order;                                                                       \
		note_access(address, (bits) / 8, true, __builtin_return_address(0));               \
		return __atomic_exchange_n(address, value, __ATOMIC_SEQ_CST);                      \
	}                                                                                          \
	CHANGE(bits, fetch_add)                                                                    \
	CHANGE(bits, fetch_sub)                                                                    \
	CHANGE(bits, fetch_and)                                                                    \
	CHANGE(bits, fetch_or)                                                                     \
	CHANGE(bits, fetch_xor)                                                                    \
	COMPARE(bits, strong, false)                                                               \
	COMPARE(bits, weak, true)
ATOMIC(8)
ATOMIC(16)
ATOMIC(32)
ATOMIC(64)
