/* SPDX-License-Identifier: BSD-3-Clause */
/* The story of a client of Redis' protocol. It writes inline commands unless a case is about arrays. */
#ifndef TESTS_UNIT_DATAPLANE_RESP_RESP_STORY_H
#define TESTS_UNIT_DATAPLANE_RESP_RESP_STORY_H

#include "dataplane/resp/resp_session.h"
#include "tests/unit/dataplane/front/front_story.h"

/* With two nodes or more, node 1 owns the key "k". */
static inline struct story *begin(uint32_t node_count, uint32_t worker_count)
{
	struct story *story = begin_in(&resp_dialect, node_count, worker_count);

	share_partitions(story);
	unit_cluster_agree(&story->cluster, wire_partition_of("k", 1, UNIT_CLUSTER_PARTITIONS),
			   node_count > 1, 2);
	return story;
}

static inline struct resp_settings *settings_of(const struct story *story)
{
	return &resp_host_of(&story->host)->node->settings;
}

/* Sends bytes of any size, and takes turns until all is answered. The clock stands still unless that takes very many turns. */
static inline void send_all(struct story *story, const char *bytes, size_t size)
{
	for (uint32_t i = 0; i < 20000 && (size > 0 || story->front.first ||
					   story->input_size >= story->front.need);
	     i++) {
		size_t piece = RTE_MIN(size, sizeof(story->input) - story->input_size);

		give(story, bytes, piece);
		bytes += piece;
		size -= piece;
		turn(story);
		if (i > 10000)
			unit_cluster_advance(&story->cluster, 1);
	}
}

/* Returns the replies to 'input', with a blank for each CRLF. */
static inline const char *replies_to(struct story *story, const char *input)
{
	char *to = (char *)story->bytes;

	send_all(story, input, strlen(input));
	for (const char *at = said(story); *at; at++) {
		if (*at != '\r')
			*to++ = (char)(*at == '\n' ? ' ' : *at);
	}
	*to = '\0';
	return (const char *)story->bytes;
}

/* In 'expected', a '~' stands for the text up to the first place where the next piece fits. */
static inline bool is_like(const char *text, const char *expected)
{
	size_t size = strcspn(expected, "~");

	if (strncmp(text, expected, size) != 0)
		return false;
	while (text && expected[size]) {
		text += size;
		expected += size + 1;
		size = strcspn(expected, "~");
		text = size ? memmem(text, strlen(text), expected, size) : "";
	}
	return text && !text[size];
}

static inline void check(struct story *story, const char *input, const char *expected)
{
	const char *text = replies_to(story, input);

	CU_ASSERT(is_like(text, expected));
	if (!is_like(text, expected))
		fprintf(stderr, "  to %.300s\n  said       %.600s\n  instead of %.600s\n", input,
			text, expected);
}

/* The result lasts until the next call. */
__attribute__((format(printf, 1, 2))) static inline const char *text(const char *format, ...)
{
	static char result[3000000];
	va_list arguments;

	va_start(arguments, format);
	vsnprintf(result, sizeof(result), format, arguments);
	va_end(arguments);
	return result;
}

/* A SET of 'size' digits, of which the last is 7. */
static inline const char *set_large(const char *key, int size)
{
	return text("*3\r\n$3\r\nSET\r\n$%zu\r\n%s\r\n$%d\r\n%0*d\r\n", strlen(key), key, size,
		    size, 7);
}

/* Returns the words as an array. The word % stands for 'size' digits, and the word @ for 'size' different fields with their values. */
static inline const char *array_of(const char *words, int size)
{
	static char body[2900000];
	char *at = body;
	int count = 0;

	for (int length; *words; words += length + (words[length] == ' ')) {
		length = (int)strcspn(words, " ");
		count += *words == '@' ? 2 * size : 1;
		for (int i = 0; *words == '@' && i < size; i++)
			at += sprintf(at, "$6\r\n%06d\r\n$1\r\nv\r\n", i);
		if (*words == '%')
			at += sprintf(at, "$%d\r\n%0*d\r\n", size, size, 7);
		else if (*words != '@')
			at += sprintf(at, "$%d\r\n%.*s\r\n", length, length, words);
	}
	return text("*%d\r\n%s", count, body);
}

/* Another client of the same core sends a command. The story's own session and the steps stand still until it is answered. */
static inline void interfere(struct story *story, const char *input)
{
	static uint8_t bytes[OUTPUT_SIZE];
	struct front_output output = { .bytes = bytes, .size = sizeof(bytes) };
	struct resp_session other;
	size_t done = 0;

	front_session_init(&other.front, &story->host, &resp_dialect);
	for (uint32_t i = 0; i < 10; i++) {
		front_session_run(&other.front, (const uint8_t *)input, strlen(input), &done,
				  &output);
		proxy_send(story->host.proxy, PROXY_ALL);
		unit_node_receive(&story->cluster.nodes[0], 0, NULL, NULL, 0);
		unit_cluster_pump(&story->cluster);
	}
	CU_ASSERT_FATAL(output.used > 0 && !other.front.first);
	resp_dialect.close(&other.front);
}

#endif
