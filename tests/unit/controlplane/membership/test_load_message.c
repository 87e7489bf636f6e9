/* SPDX-License-Identifier: BSD-3-Clause */
/* Reports in gossip's packets. */
#include <errno.h>
#include <string.h>

#include "controlplane/membership/gossip_message.h"
#include "tests/unit/unit.h"

static int send_and_receive(struct load_report *message)
{
	struct gossip_packet packet = { .sender = UINT64_MAX,
					.generation = UINT64_MAX,
					.cluster_id = 1,
					.table_stamp = 1,
					.kind = GOSSIP_LOAD,
					.load = *message };
	uint8_t bytes[GOSSIP_PACKET_SIZE_MAX - GOSSIP_RUMOR_SIZE_MAX];
	int result = gossip_packet_encode(&packet, bytes, sizeof(bytes));

	CU_ASSERT_FATAL(result > 0);
	memset(&packet, 0, sizeof(packet));
	result = gossip_packet_decode(&packet, bytes, (size_t)result);
	if (result == 0) {
		*message = packet.load;
		gossip_packet_release(&packet);
	}
	return result;
}

static void the_largest_report_fits_beside_a_rumor(void)
{
	struct load_report message = { .first = 4000,
				       .end = 4096,
				       .hot_key = { KEY_SIZE_MAX, "a\0b" },
				       .row_count = LOAD_ROW_MAX };
	struct load_report *report = &message;

	for (uint32_t i = 0; i < LOAD_ROW_MAX; i++)
		report->rows[i] = (struct load_row){ 4000 + i, UINT32_MAX, UINT64_C(1) << 41,
						     UINT32_MAX - i, 100 };
	CU_ASSERT_EQUAL(send_and_receive(&message), 0);
	CU_ASSERT(report->first == 4000 && report->rows[0].write_percent == 100);
	CU_ASSERT(report->hot_key.size == KEY_SIZE_MAX && report->hot_key.bytes[2] == 'b');
	CU_ASSERT_EQUAL(load_of(&report->rows[31]), UINT32_MAX + (UINT64_C(1) << 31));
	CU_ASSERT_EQUAL(report->rows[31].size_kb, UINT32_MAX - 31);
	report->rows[31].partition = 4030;
	CU_ASSERT_EQUAL(send_and_receive(&message), -EINVAL);
	report->rows[31].partition = 4096;
	CU_ASSERT_EQUAL(send_and_receive(&message), -EINVAL);
	report->end++;
	CU_ASSERT_EQUAL(send_and_receive(&message), -EINVAL);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(the_largest_report_fits_beside_a_rumor),
		{ 0 },
	};

	return unit_run("load_message", tests);
}
