/* SPDX-License-Identifier: BSD-3-Clause */
/* The snapshot commands count and export what a start would use. */
#include "controlplane/ctl/bulk/snapshot_set.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "controlplane/membership/cluster.pb-c.h"
#include "storage/snapshot/snapshot_file.h"
#include "tests/unit/controlplane/ctl/fake_admin.h"
#include "tests/unit/unit.h"
#include "tests/unit/unit_machine.h"

#define PARTITIONS 2u
#define PATH_SIZE 128u

/* Each partition has one item, whose value is the file's name. A row without items has none. */
struct file {
	const char *name;
	uint64_t cluster_id;
	uint32_t count;
	struct snapshot_partition rows[PARTITIONS];
	/* The file begins with items of partition 0 that a move has interrupted. */
	bool has_abandoned_section;
	char path[PATH_SIZE];
};

static struct snapshot_partition row_of(uint32_t partition, uint32_t epoch, bool is_former)
{
	return (struct snapshot_partition){ .partition = partition,
					    .epoch = epoch,
					    .epoch_last = is_former ? 0 : epoch,
					    .version = version_make(epoch, 1),
					    .items = 1 };
}

static uint8_t room[1024];
static uint8_t *const contents = room + SNAPSHOT_ROOM_BEFORE;

static void append(struct snapshot_file *out, struct snapshot_section section)
{
	CU_ASSERT_EQUAL_FATAL(snapshot_file_append(out, &section, contents), 0);
}

static void append_item(struct snapshot_file *out, uint32_t partition, const char *value)
{
	const uint8_t key = (uint8_t)('0' + partition);
	const struct snapshot_record record = {
		.version = 1, .key = &key, .key_size = 1, .value_size = (uint32_t)strlen(value)
	};

	memcpy(snapshot_record_write(contents, &record), value, record.value_size);
	append(out, (struct snapshot_section){ .kind = SNAPSHOT_ITEMS,
					       .partition = partition,
					       .count = 1,
					       .size = (uint32_t)snapshot_record_size(&record) });
}

static void append_end(struct snapshot_file *out, const struct file *file)
{
	Godwit__ClusterState state = GODWIT__CLUSTER_STATE__INIT;

	append(out,
	       (struct snapshot_section){ .kind = SNAPSHOT_PARTITIONS,
					  .count = file->count,
					  .size = snapshot_partitions_write(
						  contents, PARTITIONS, file->rows, file->count) });
	state.cluster = file->cluster_id;
	if (file->cluster_id != 0)
		append(out,
		       (struct snapshot_section){
			       .kind = SNAPSHOT_CLUSTER,
			       .size = (uint32_t)godwit__cluster_state__pack(&state, contents) });
	for (uint32_t i = 0; i < file->count; i++) {
		const struct snapshot_change change = { file->rows[i].partition,
							file->rows[i].epoch_last };

		append(out, (struct snapshot_section){
				    .kind = SNAPSHOT_CHANGES,
				    .count = 1,
				    .size = snapshot_changes_write(contents, &change, 1) });
	}
}

static const char *save(struct file *file)
{
	char problem[SNAPSHOT_FILE_PROBLEM_SIZE];
	struct snapshot_head head = { .saved_ms = 1 };
	struct snapshot_file *out;

	snprintf(file->path, PATH_SIZE, "%s/%s", unit_folder(), file->name);
	unlink(file->path);
	CU_ASSERT_EQUAL_FATAL(snapshot_file_open(&out, file->path, problem), 0);
	CU_ASSERT_EQUAL_FATAL(snapshot_file_begin(out, 1, false), 0);
	if (file->has_abandoned_section)
		append_item(out, 0, "abandoned");
	for (uint32_t i = 0; i < file->count; i++) {
		file->rows[i].first_section = file->has_abandoned_section;
		if (file->rows[i].items > 0)
			append_item(out, file->rows[i].partition, file->name);
	}
	head.partitions_at = snapshot_file_size(out);
	append_end(out, file);
	CU_ASSERT_EQUAL_FATAL(snapshot_file_commit(out, &head, false), 0);
	snapshot_file_close(out);
	return file->path;
}

static void expect(const char *const *words, enum ctl_exit code, const char *out)
{
	static const struct fake_step no_steps[] = { { 0 } };
	struct ctl_run run;

	ctl_run_steps(&run, no_steps, words);
	CU_ASSERT_EQUAL(run.code, code);
	CU_ASSERT_STRING_EQUAL(run.out, out);
	ctl_run_fini(&run);
}

#define LINE(key, value) "{\"key\":\"" key "\",\"value\":\"" value "\"}\n"
#define REPORT(state, items, partitions, former, members)                                          \
	"{\"state\": \"" state "\", \"items\": " #items ", \"partitions\": " #partitions           \
	", \"cluster_partitions\": 2, \"former_partitions\": " #former ", \"members\": [" members  \
	"]}\n"
/* These files name no member. */
#define NAMELESS "\"\""

static void former_partitions_count_from_their_first_section(void)
{
	struct file a = { .name = "a",
			  .cluster_id = 7,
			  .count = 2,
			  .rows = { row_of(0, 3, true), row_of(1, 3, false) },
			  .has_abandoned_section = true };

	expect(CTL_WORDS("snapshot", "export", save(&a)), CTL_OK, LINE("0", "a") LINE("1", "a"));
	expect(CTL_WORDS("-o", "json", "snapshot", "check", a.path), CTL_OK,
	       REPORT("whole", 2, 2, 1, NAMELESS));
}

static void the_highest_rank_wins_within_a_cluster(void)
{
	struct file a = { .name = "a",
			  .cluster_id = 7,
			  .count = 2,
			  .rows = { row_of(0, 3, false), row_of(1, 5, true) } };
	struct file b = { .name = "b",
			  .cluster_id = 7,
			  .count = 2,
			  .rows = { row_of(0, 4, false), row_of(1, 4, true) } };

	expect(CTL_WORDS("snapshot", "export", save(&a), save(&b)), CTL_OK,
	       LINE("1", "a") LINE("0", "b"));
	expect(CTL_WORDS("-o", "json", "snapshot", "check", b.path, a.path, a.path), CTL_OK,
	       REPORT("whole", 2, 2, 1, NAMELESS ", " NAMELESS ", " NAMELESS));
	b.cluster_id = 8;
	expect(CTL_WORDS("snapshot", "export", a.path, save(&b)), CTL_OK,
	       LINE("0", "a") LINE("1", "a") LINE("0", "b") LINE("1", "b"));
	a.cluster_id = b.cluster_id = 0;
	expect(CTL_WORDS("-o", "json", "snapshot", "check", save(&a), save(&b)), CTL_OK,
	       REPORT("whole", 4, 2, 1, NAMELESS ", " NAMELESS));
}

static void a_placeholder_does_not_hide_a_missing_file(void)
{
	struct file a = { .name = "a",
			  .cluster_id = 7,
			  .count = 2,
			  .rows = { row_of(0, 3, false),
				    { .partition = 1, .epoch = 1, .saved_ms = 1 } } };

	expect(CTL_WORDS("-o", "json", "snapshot", "check", save(&a), a.path), CTL_NO,
	       REPORT("incomplete", 1, 1, 0, NAMELESS ", " NAMELESS));
}

static void the_status_counts_former_partitions(void)
{
	static const struct fake_step steps[] = {
		{ .request = "GET /v1/snapshot",
		  .status = 200,
		  .reply = "{\"nodes\": [{\"name\": \"new\", \"file\": {\"partitions\": 1, "
			   "\"items\": 5, \"all_partitions\": 21, \"all_items\": 105}}, "
			   "{\"name\": \"old\", \"file\": {\"partitions\": 22, \"items\": 110, "
			   "\"all_partitions\": 22, \"all_items\": 110}}]}" },
		{ 0 }
	};
	struct ctl_run run;

	ctl_run_steps(&run, steps, CTL_WORDS("snapshot", "status"));
	CU_ASSERT(strstr(run.out, " 21    105 ") && strstr(run.out, " 22    110 "));
	CU_ASSERT(strstr(run.out, "former partitions at new: 20,") && !strstr(run.out, "at old"));
	ctl_run_fini(&run);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(former_partitions_count_from_their_first_section),
		UNIT_TEST(the_highest_rank_wins_within_a_cluster),
		UNIT_TEST(a_placeholder_does_not_hide_a_missing_file),
		UNIT_TEST(the_status_counts_former_partitions),
		{ 0 },
	};

	return unit_run("snapshot_set", tests);
}
