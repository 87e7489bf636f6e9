/* SPDX-License-Identifier: BSD-3-Clause */
/* Commands to a worker that is stepped by hand. */
#include "controlplane/migration/legacy/command_queue.h"

#include <stdlib.h>

#include "tests/unit/unit.h"
#include "tests/unit/unit_dataplane.h"

#define P 1u

struct scene {
	struct unit_dataplane data;
	struct command_queue queue;
};

static struct scene *scene_open(void)
{
	const struct unit_node_options options = { .worker_count = 2, .partition_count = 4 };
	struct scene *scene = calloc(1, sizeof(*scene));

	CU_ASSERT_PTR_NOT_NULL_FATAL(scene);
	unit_dataplane_create(&scene->data, &options);
	command_queue_init(&scene->queue, &scene->data.dataplane, P);
	return scene;
}

static void scene_close(struct scene *scene)
{
	unit_dataplane_destroy(&scene->data);
	free(scene);
}

/* Actions of the commands that are done, in the order in which they come out. */
static uint32_t take_done(struct scene *scene, uint32_t *actions)
{
	struct queued_command *oldest;
	uint32_t count = 0;

	while ((oldest = command_queue_poll(&scene->queue))) {
		actions[count++] = oldest->action;
		command_queue_remove(&scene->queue);
	}
	return count;
}

static void they_are_done_in_the_order_given(void)
{
	struct scene *scene = scene_open();
	uint32_t actions[COMMAND_QUEUE_MAX];
	uint32_t count = 0;

	for (uint32_t i = 0; i < COMMAND_QUEUE_MAX; i++)
		command_queue_add(&scene->queue, i,
				  i % 3 == 0 ? PARTITION_BARRIER : PARTITION_STATS);
	CU_ASSERT_TRUE(command_queue_is_waiting(&scene->queue));
	for (uint32_t turn = 0; turn < 2 * COMMAND_QUEUE_MAX; turn++) {
		count += take_done(scene, actions + count);
		unit_dataplane_turn(&scene->data);
	}
	CU_ASSERT_EQUAL(count, COMMAND_QUEUE_MAX);
	for (uint32_t i = 0; i < count; i++)
		CU_ASSERT_EQUAL(actions[i], i);
	CU_ASSERT_FALSE(command_queue_is_waiting(&scene->queue));
	scene_close(scene);
}

/* No command goes ahead of the access that was set before it. */
static void they_wait_for_the_routes_of_their_time(void)
{
	struct scene *scene = scene_open();
	uint32_t actions[COMMAND_QUEUE_MAX];

	unit_dataplane_turn(&scene->data);
	CU_ASSERT_EQUAL(dataplane_set_access(&scene->data.dataplane, P, PARTITION_WRITES_FENCED),
			0);
	command_queue_add(&scene->queue, 7, PARTITION_FREEZE);
	CU_ASSERT_EQUAL(take_done(scene, actions), 0);
	CU_ASSERT_EQUAL(scene->queue.submitted, 0);
	unit_dataplane_turn(&scene->data); /* the workers see the access */
	CU_ASSERT_FALSE(partition_is_frozen(unit_dataplane_partition(&scene->data, P)));
	CU_ASSERT_EQUAL(take_done(scene, actions), 0);
	CU_ASSERT_EQUAL(scene->queue.submitted, 1);
	unit_dataplane_turn(&scene->data);
	CU_ASSERT_TRUE(partition_is_frozen(unit_dataplane_partition(&scene->data, P)));
	CU_ASSERT_EQUAL(take_done(scene, actions), 1);
	scene_close(scene);
}

/* A worker that has as much to do as it can take gets the rest later. */
static void a_worker_with_much_to_do_gets_them_later(void)
{
	static struct partition_command others[PARTITION_COMMANDS_MAX];
	struct scene *scene = scene_open();
	uint32_t actions[COMMAND_QUEUE_MAX];

	for (uint32_t i = 0; i < PARTITION_COMMANDS_MAX; i++) {
		others[i] = (struct partition_command){ .kind = PARTITION_STATS, .partition = P };
		CU_ASSERT_EQUAL_FATAL(dataplane_submit(&scene->data.dataplane, &others[i]), 0);
	}
	command_queue_add(&scene->queue, 1, PARTITION_STATS);
	CU_ASSERT_EQUAL(take_done(scene, actions), 0);
	CU_ASSERT_EQUAL(scene->queue.submitted, 0);
	for (uint32_t turn = 0; turn < PARTITION_COMMANDS_MAX + 1; turn++) {
		CU_ASSERT_EQUAL(take_done(scene, actions), 0);
		unit_dataplane_turn(&scene->data);
	}
	CU_ASSERT_EQUAL(take_done(scene, actions), 1);
	scene_close(scene);
}

/* What no worker has yet can be skipped, what one has is done. */
static void those_that_wait_here_can_be_skipped(void)
{
	struct scene *scene = scene_open();
	uint32_t done = 0;

	for (uint32_t i = 0; i < COMMAND_QUEUE_SUBMITTED_MAX + 4; i++)
		command_queue_add(&scene->queue, i, PARTITION_STATS);
	command_queue_add(&scene->queue, 99, PARTITION_THAW);
	CU_ASSERT_PTR_NULL(command_queue_poll(&scene->queue));
	command_queue_skip(&scene->queue, PARTITION_STATS);
	for (uint32_t turn = 0; turn < 64; turn++) {
		const struct queued_command *oldest = command_queue_poll(&scene->queue);

		unit_dataplane_turn(&scene->data);
		if (!oldest)
			continue;
		CU_ASSERT_EQUAL(oldest->command.is_ok,
				oldest->action < COMMAND_QUEUE_SUBMITTED_MAX ||
					oldest->action == 99);
		command_queue_remove(&scene->queue);
		done++;
	}
	CU_ASSERT_EQUAL(done, COMMAND_QUEUE_SUBMITTED_MAX + 5);
	scene_close(scene);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(they_are_done_in_the_order_given),
		UNIT_TEST(they_wait_for_the_routes_of_their_time),
		UNIT_TEST(a_worker_with_much_to_do_gets_them_later),
		UNIT_TEST(those_that_wait_here_can_be_skipped),
		{ NULL, NULL },
	};

	unit_eal_init();
	return unit_run("command_queue", tests);
}
