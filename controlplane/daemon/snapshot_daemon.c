/* SPDX-License-Identifier: BSD-3-Clause */
/* The steps that the control thread waits for. */
#include "controlplane/daemon/snapshot_daemon.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "controlplane/cluster/contract.h"
#include "controlplane/daemon/kept_daemon.h"
#include "controlplane/join/contract.h"
#include "controlplane/recovery/contract.h"
#include "controlplane/snapshot/snapshot_advice.h"
#include "controlplane/snapshot/snapshot_convert.h"
#include "controlplane/snapshot/snapshot_found.h"
#include "controlplane/snapshot/snapshot_start.h"

/* A load or a last save that makes no progress for so long hangs. */
#define STALL_S_MAX 120u
/* Between two requests for more time, and between two attempts at the last save. */
#define REPEAT_MS 1000u
/* Between two lines of the log about a load. */
#define TELL_MS 2000u
#define PAUSE_NS 200000

struct snapshot_daemon {
	struct snapshot_daemon_options options;
	struct snapshot_file *file;
	struct snapshot_found found;
	bool is_loaded_in_part;
	/* These partitions were loaded from FILE.kept. */
	struct partition_set kept;
	/* This is the FILE of the start, until FILE.kept is removed. A save may change the path. */
	char kept_beside[PATH_MAX];
	struct snapshot_restore *restore;
	struct snapshot_scheduler *scheduler;
	struct cluster *cluster;
	struct event *job_end; /* This watches an eventfd, which it owns. */
	uint64_t asked_ms;     /* for more time, */
	uint64_t progress;     /* at so many items or bytes */
	uint64_t told_ms;      /* the log, of the load */
};

static uint64_t now_of(const struct snapshot_daemon *daemon)
{
	return world_now_ms(daemon->options.world);
}

static void pause_shortly(void)
{
	nanosleep(&(struct timespec){ 0, PAUSE_NS }, NULL);
}

/* Now and then, as long as 'progress' changes. Returns whether it has asked. */
static bool ask_for_time(struct snapshot_daemon *daemon, uint64_t progress)
{
	if (progress == daemon->progress || now_of(daemon) - daemon->asked_ms < REPEAT_MS)
		return false;
	daemon->asked_ms = now_of(daemon);
	daemon->progress = progress;
	service_manager_ask_for_time(daemon->options.manager, STALL_S_MAX);
	return true;
}

static bool is_signalled(const struct snapshot_daemon *daemon)
{
	return __atomic_load_n(&daemon->options.guard->signal, __ATOMIC_RELAXED) != 0;
}

static bool goes_on_loading(void *context, uint64_t bytes)
{
	struct snapshot_daemon *daemon = context;

	__atomic_store_n(&daemon->options.guard->progress, bytes, __ATOMIC_RELAXED);
	ask_for_time(daemon, bytes);
	return !is_signalled(daemon);
}

/* ---- the file at the start ---- */

/* The reader has the problem. */
static int refuse_file(const struct snapshot_daemon *daemon, enum snapshot_outcome outcome,
		       char *error, size_t error_size)
{
	snapshot_found_refuse(&daemon->found, outcome, snapshot_file_path(daemon->file),
			      world_unix_ms(daemon->options.world), error, error_size);
	return -1;
}

static int find_file(struct snapshot_daemon *daemon, char *error, size_t error_size)
{
	enum snapshot_outcome outcome = snapshot_found_open(
		&daemon->found, snapshot_file_path(daemon->file), daemon->options.options);

	if (outcome != SNAPSHOT_GOOD)
		return refuse_file(daemon, outcome, error, error_size);
	snapshot_found_warn(&daemon->found, snapshot_file_path(daemon->file), daemon->options.log);
	if (daemon->found.exists)
		snapshot_file_adopt(daemon->file, daemon->found.reader.fd,
				    daemon->found.reader.head.id);
	return 0;
}

/* Rewrites a single node's file for this node's partitions, and finds the new file. After a signal
 * it returns 0 with the old file, which is not loaded because the start ends.
 */
static int convert_file(struct snapshot_daemon *daemon, char *error, size_t error_size)
{
	const char *path = snapshot_file_path(daemon->file);
	const struct snapshot_convert_options options = {
		.file = daemon->file,
		.info = &daemon->found.info,
		.id = world_random_u64(daemon->options.world),
		.partition_count = daemon->options.options->storage_partitions,
		.has_slots = options_have_slots(daemon->options.options),
		.goes_on = goes_on_loading,
		.context = daemon,
	};
	enum snapshot_outcome outcome = SNAPSHOT_GOOD;
	int result;

	log_info(daemon->options.log, "snapshot",
		 "rewrites the file of a single node, because its keys belong to other partitions "
		 "now. The items get new versions",
		 "items=%" PRIu64 " partitions=%u slots=%s", daemon->found.reader.head.items,
		 options.partition_count, options.has_slots ? "on" : "off");
	result = snapshot_convert(&options);
	if (result == -ECANCELED)
		return 0;
	if (result == -EBADMSG)
		outcome = snapshot_found_verify(&daemon->found, path,
						world_unix_ms(daemon->options.world));
	if (outcome != SNAPSHOT_GOOD)
		return refuse_file(daemon, outcome, error, error_size);
	if (result != 0) {
		snprintf(error, error_size,
			 "cannot rewrite %.160s for this node's partitions (%s): %s, and start "
			 "again",
			 path, strerror(-result), snapshot_remedy(result));
		return -1;
	}
	snapshot_found_close(&daemon->found);
	daemon->found = (struct snapshot_found){ 0 };
	return find_file(daemon, error, error_size);
}

static int open_file(struct snapshot_daemon *daemon, char *error, size_t error_size)
{
	char problem[SNAPSHOT_FILE_PROBLEM_SIZE];
	int result = snapshot_file_open(&daemon->file, daemon->options.options->storage_snapshot,
					problem);

	if (result != 0) {
		snprintf(error, error_size, "storage.snapshot: %s%s", problem,
			 result == -EROFS ? ". Under systemd, name it in ReadWritePaths=" : "");
		return -1;
	}
	return find_file(daemon, error, error_size);
}

int snapshot_daemon_convert(struct snapshot_daemon *daemon, char *error, size_t error_size)
{
	if (!daemon || !daemon->found.needs_conversion)
		return 0;
	return convert_file(daemon, error, error_size);
}

int snapshot_daemon_create(struct snapshot_daemon **daemon,
			   const struct snapshot_daemon_options *options, char *error,
			   size_t error_size)
{
	struct snapshot_daemon *made;

	*daemon = NULL;
	if (options->options->storage_snapshot[0] == '\0')
		return 0;
	snprintf(error, error_size, "out of memory");
	made = calloc(1, sizeof(*made));
	if (!made)
		return -1;
	made->options = *options;
	if (open_file(made, error, error_size) != 0) {
		snapshot_daemon_destroy(made);
		return -1;
	}
	*daemon = made;
	return 0;
}

void snapshot_daemon_destroy(struct snapshot_daemon *daemon)
{
	if (!daemon)
		return;
	snapshot_restore_destroy(daemon->restore);
	if (daemon->job_end) {
		const int fd = event_get_fd(daemon->job_end);

		event_free(daemon->job_end);
		close(fd);
	}
	snapshot_found_close(&daemon->found);
	snapshot_file_close(daemon->file);
	free(daemon);
}

const struct cluster_snapshot *snapshot_daemon_kept(const struct snapshot_daemon *daemon)
{
	return daemon && daemon->found.exists ? &daemon->found.kept : NULL;
}

/* ---- the start ---- */

static void wait_for_workers(void *context)
{
	(void)context;
	pause_shortly();
}

static void tell_progress(void *context, uint64_t items)
{
	struct snapshot_daemon *daemon = context;
	const struct snapshot_reader *reader = &daemon->found.reader;

	__atomic_store_n(&daemon->options.guard->progress, reader->at, __ATOMIC_RELAXED);
	ask_for_time(daemon, reader->at);
	if (items == 0 || now_of(daemon) - daemon->told_ms < TELL_MS)
		return;
	daemon->told_ms = now_of(daemon);
	log_info(daemon->options.log, "snapshot", "loading", "percent=%" PRIu64 " items=%" PRIu64,
		 reader->at * 100 / reader->file_size, items);
}

static struct snapshot_load_options load_options(struct snapshot_daemon *daemon,
						 struct dataplane *dataplane)
{
	return (struct snapshot_load_options){
		.reader = &daemon->found.reader,
		.info = &daemon->found.info,
		.dataplane = dataplane,
		.world = daemon->options.world,
		.item_ms = item_clock_at_load_ms(daemon->options.world, &daemon->found.reader.head,
						 daemon->options.options->cluster_listen.port == 0),
		.item_value_size_max = dataplane_item_value_size_max(dataplane),
		.is_evicting = options_evict(daemon->options.options),
		.is_limited = daemon->options.options->node_memory_max != 0,
		.signal = &daemon->options.guard->signal,
		.wait = wait_for_workers,
		.tell = tell_progress,
		.context = daemon,
	};
}

static enum snapshot_outcome load(struct snapshot_daemon *daemon, struct dataplane *dataplane,
				  struct cluster *cluster)
{
	const struct snapshot_load_options options = load_options(daemon, dataplane);
	struct snapshot_loaded loaded;
	enum snapshot_outcome outcome;

	daemon->told_ms = now_of(daemon);
	__atomic_store_n(&daemon->options.guard->step, "load the snapshot", __ATOMIC_RELAXED);
	outcome = snapshot_start_load(&options, &daemon->found.info, cluster, &loaded);
	snapshot_reader_close(&daemon->found.reader);
	if (outcome != SNAPSHOT_GOOD || is_signalled(daemon))
		return outcome;
	log_info(daemon->options.log, "snapshot", "loaded",
		 "items=%" PRIu64 " expired=%" PRIu64 " ms=%" PRIu64, loaded.items, loaded.expired,
		 loaded.took_ms);
	daemon->is_loaded_in_part = loaded.left_out > 0;
	if (loaded.left_out > 0 && !daemon->found.is_cache)
		log_warning(
			daemon->options.log, "snapshot",
			"items were evicted, because storage.memory is too small for all of them. "
			"The next save keeps the file, with its date added to its name",
			"items=%" PRIu64, loaded.left_out);
	return outcome;
}

/* A check that follows a failed save, or the save that mends it, must not wait for the next look at the node's health. */
static void tell_health(const struct snapshot_daemon *daemon)
{
	const struct node *self = cluster_self(daemon->cluster);
	bool is_told = self->health.troubles & NODE_TROUBLE_SNAPSHOT;
	struct node_health health;

	if (is_told == snapshot_daemon_is_failing(daemon))
		return;
	health = self->health;
	health.troubles ^= NODE_TROUBLE_SNAPSHOT;
	recovery_announce_health(daemon->cluster, &health);
}

/* The keys of a file with another number of partitions may belong to any partition. */
static void report_left_out(struct snapshot_daemon *daemon)
{
	if (!daemon->found.is_left_out || daemon->found.is_cache ||
	    !cluster_is_in(daemon->cluster, CLUSTER_MEMBER))
		return;
	daemon->found.is_left_out = false;
	for (uint32_t p = 0; p < daemon->options.options->storage_partitions; p++)
		recovery_note_loss(daemon->cluster, p, LOSS_OTHER_CLUSTER, 0);
}

/* A saving thread calls this. */
static void remove_kept(void *context)
{
	struct snapshot_daemon *daemon = context;

	if (daemon->kept_beside[0] != '\0')
		kept_daemon_remove(daemon->kept_beside);
	daemon->kept_beside[0] = '\0';
}

void snapshot_daemon_tick(void *context)
{
	struct snapshot_daemon *daemon = context;

	if (!snapshot_daemon_scheduler(daemon))
		return;
	report_left_out(daemon);
	snapshot_scheduler_tick(daemon->scheduler);
	tell_health(daemon);
}

static void on_job_end(evutil_socket_t fd, short, void *context)
{
	eventfd_read(fd, &(eventfd_t){ 0 });
	snapshot_daemon_tick(context);
}

/* Returns the descriptor by which the scheduler's threads tell their end, or -1. */
static int watch_jobs(struct snapshot_daemon *daemon)
{
	const int fd = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC);

	daemon->job_end = event_new(control_loop_base(daemon->options.loop), fd,
				    EV_READ | EV_PERSIST, on_job_end, daemon);
	return fd >= 0 && daemon->job_end && event_add(daemon->job_end, NULL) == 0 ? fd : -1;
}

/* The partitions of a node by itself stay, so it needs fewer ticks. */
static int start_ticks(struct snapshot_daemon *daemon)
{
	return control_loop_every(daemon->options.loop,
				  cluster_config_of(daemon->cluster)->has_bus
					  ? SNAPSHOT_SCHEDULER_TICK_MS
					  : CONTROL_LOOP_BEAT_MS,
				  snapshot_daemon_tick, daemon);
}

static int start_scheduler(struct snapshot_daemon *daemon, struct dataplane *dataplane,
			   struct cluster *cluster, struct migrator *migrator, char *error,
			   size_t error_size)
{
	const struct snapshot_load_options loading = load_options(daemon, dataplane);
	const struct snapshot_scheduler_options options = {
		.file = daemon->file,
		.restore = snapshot_restore_create(&loading, &daemon->kept, cluster, migrator,
						   daemon->options.log),
		.head = daemon->found.reader.head,
		.info = &daemon->found.info,
		.is_without_cluster = daemon->found.kept.cluster_id == 0,
		.is_of_member = daemon->found.is_of_member,
		.is_loaded_in_part = (daemon->is_loaded_in_part || daemon->found.is_left_out) &&
				     !daemon->found.is_cache,
		.cluster = cluster,
		.copies = migrator_manager(migrator),
		.dataplane = dataplane,
		.world = daemon->options.world,
		.log = daemon->options.log,
		.interval_ms = daemon->options.options->storage_snapshot_interval_ms,
		.prelude = { remove_kept, daemon },
		.job_end_fd = watch_jobs(daemon),
	};
	int result;

	daemon->cluster = cluster;
	daemon->restore = options.restore;
	daemon->scheduler = options.restore && options.job_end_fd >= 0
				    ? snapshot_scheduler_create(&options)
				    : NULL;
	if (!daemon->scheduler)
		return -1;
	result = snapshot_scheduler_expire_file(daemon->scheduler);
	if (result != 0) {
		snprintf(
			error, error_size,
			"cannot write or delete %.160s (%s), so a crash would bring its old values "
			"back: repair the disk, or set storage.snapshot: none",
			snapshot_file_path(daemon->file), strerror(-result));
		return -1;
	}
	while (!cluster_config_of(cluster)->has_bus && !snapshot_restore_is_done(daemon->restore)) {
		snapshot_daemon_tick(daemon);
		pause_shortly();
	}
	return start_ticks(daemon) == 0 ? 0 : -1;
}

static void load_kept(struct snapshot_daemon *daemon, struct dataplane *dataplane,
		      const struct cluster *cluster)
{
	const struct kept_file_options options = { .cluster = cluster,
						   .dataplane = dataplane,
						   .goes_on = goes_on_loading,
						   .wait = wait_for_workers,
						   .context = daemon };

	snprintf(daemon->kept_beside, PATH_MAX, "%s", snapshot_file_path(daemon->file));
	kept_daemon_load(&options, daemon->kept_beside, &daemon->kept);
}

int snapshot_daemon_start(struct snapshot_daemon *daemon, struct dataplane *dataplane,
			  struct cluster_daemon *cluster, struct migrator *migrator, char *error,
			  size_t error_size)
{
	if (!daemon)
		return 0;
	if (!daemon->found.exists)
		log_info(daemon->options.log, "snapshot", "finds no file, and starts empty",
			 "path=\"%s\"", snapshot_file_path(daemon->file));
	if (daemon->found.is_dropped) {
		snapshot_reader_close(&daemon->found.reader);
	} else if (daemon->found.exists) {
		enum snapshot_outcome outcome =
			load(daemon, dataplane, cluster_daemon_cluster(cluster));

		if (outcome != SNAPSHOT_GOOD)
			return refuse_file(daemon, outcome, error, error_size);
		if (is_signalled(daemon))
			return 0; /* without a scheduler, so that half a load is never saved */
	}
	load_kept(daemon, dataplane, cluster_daemon_cluster(cluster));
	if (daemon->found.exists)
		cluster_daemon_start(cluster);
	snprintf(error, error_size, "out of memory");
	return start_scheduler(daemon, dataplane, cluster_daemon_cluster(cluster), migrator, error,
			       error_size);
}

/* ---- the end ---- */

/* 0 or -errno. */
static int save_and_wait(struct snapshot_daemon *daemon)
{
	struct snapshot_status status;

	service_manager_ask_for_time(daemon->options.manager, STALL_S_MAX);
	control_loop_guard_stop(STALL_S_MAX);
	snapshot_scheduler_order(daemon->scheduler);
	do {
		snapshot_scheduler_tick(daemon->scheduler);
		pause_shortly();
		snapshot_scheduler_status(daemon->scheduler, &status);
		if (ask_for_time(daemon, status.bytes_written))
			control_loop_guard_stop(STALL_S_MAX);
	} while (status.activity == SNAPSHOT_SAVING);
	return status.error;
}

/* The items are still in memory, so the operator gets time to make room for them. */
static bool save_last(struct snapshot_daemon *daemon)
{
	uint32_t patience_ms = daemon->options.options->cluster_handover_ms;
	int error = save_and_wait(daemon);
	uint64_t end_ms = now_of(daemon) + patience_ms;
	char text[LOG_LINE_SIZE];

	if (error != 0 && cluster_has_left_items_to_others(daemon->cluster)) {
		log_info(daemon->options.log, "snapshot",
			 "exits without saving, because other members have all its items",
			 "reason=\"%s\"", strerror(-error));
		return true;
	}
	snprintf(text, sizeof(text), "waits with its exit until it can save: %s now",
		 snapshot_remedy(error));
	if (error != 0 && patience_ms > 0)
		log_error(daemon->options.log, "snapshot", text, "seconds=%u reason=\"%s\"",
			  patience_ms / 1000, strerror(-error));
	while (error != 0 && now_of(daemon) < end_ms) {
		nanosleep(&(struct timespec){ REPEAT_MS / 1000, 0 }, NULL);
		error = save_and_wait(daemon);
	}
	if (error != 0)
		log_error(daemon->options.log, "snapshot",
			  "exits without saving: what was written since the last snapshot is lost, "
			  "unless a replica has it",
			  "reason=\"%s\"", strerror(-error));
	return error == 0;
}

bool snapshot_daemon_stop(struct snapshot_daemon *daemon, bool saves)
{
	bool is_ok;

	if (!snapshot_daemon_scheduler(daemon))
		return true;
	control_loop_guard_stop(STALL_S_MAX);
	snapshot_scheduler_stop(daemon->scheduler);
	is_ok = !saves || save_last(daemon);
	snapshot_scheduler_destroy(daemon->scheduler);
	daemon->scheduler = NULL;
	return is_ok;
}

struct snapshot_scheduler *snapshot_daemon_scheduler(const struct snapshot_daemon *daemon)
{
	return daemon ? daemon->scheduler : NULL;
}

bool snapshot_daemon_is_failing(const struct snapshot_daemon *daemon)
{
	struct snapshot_status status = { 0 };

	if (snapshot_daemon_scheduler(daemon))
		snapshot_scheduler_status(daemon->scheduler, &status);
	return status.failure != NULL;
}
