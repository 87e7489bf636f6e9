/* SPDX-License-Identifier: BSD-3-Clause */
/* godwitctl backup and restore: an export and an import that wait for failovers, and that say whether they are complete. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "controlplane/ctl/bulk/cluster_link.h"
#include "controlplane/ctl/commands/ctl_export.h"
#include "controlplane/ctl/text/json_path.h"
#include "controlplane/ctl/bulk/output_file.h"
#include "controlplane/ctl/bulk/pipe_spool.h"
#include "controlplane/ctl/commands/restore_sections.h"
#include "controlplane/util/utc_text.h"

#define WRITE_SIZE (256u << 10)

/* On CTL_OK, argv[1] is the file. */
static enum ctl_exit expect_file(struct ctl *ctl, int argc, char **argv)
{
	if (command_end_options(ctl, &argc, argv) != CTL_OK)
		return CTL_USAGE;
	if (argc > 2)
		return command_usage(ctl, "unexpected argument '%s'", argv[2]);
	return argc == 2 && argv[1][0] ? CTL_OK : command_usage(ctl, "expected a file, or -");
}

static void print_complete(const struct ctl *ctl, const struct backup *backup, FILE *out)
{
	char time[UTC_TEXT_SIZE];

	if (ctl->output == CTL_OUTPUT_JSON)
		fprintf(out,
			"{\"state\": \"complete\", \"items\": %" PRIu64
			", \"begun_unix_ms\": %" PRIu64 "}\n",
			backup->items, backup->begun_ms);
	else
		fprintf(out, "the backup is complete: %" PRIu64 " items, begun at %s\n",
			backup->items, utc_text(time, backup->begun_ms, UTC_SECONDS));
}

/* ---- backup ---- */

static enum ctl_exit write_backup(struct ctl *ctl, struct cluster_link *link, struct backup *backup,
				  FILE *out)
{
	struct export_job job = { .out = out, .backup = backup };
	struct owner_pages owners = { .retry = &link->watch.retry };
	struct key_listing listing;
	enum ctl_exit code = key_listing_open_all(&listing, &owners, KEY_LISTING_VALUES);

	if (loss_watch_has_earlier_loss(&link->watch))
		command_fail(ctl, CTL_OK,
			     "warning: godwitctl cluster check reports an earlier loss of items, "
			     "and the backup has only what is left");
	progress_init_logged(&job.progress, ctl, "saved",
			     json_integer_at(link->watch.cluster, "cluster.partitions"));
	backup_write_begin(backup, command_unix_ms(), out);
	if (code == CTL_OK)
		code = export_run(link->transfer, &listing, &job);
	key_listing_close(&listing);
	owner_pages_fini(&owners);
	progress_clear(&job.progress);
	if (code == CTL_OK)
		code = loss_watch_check(&link->watch);
	if (code == CTL_OK)
		backup_write_end(backup, out);
	return code;
}

static enum ctl_exit back_up_to(struct ctl *ctl, struct cluster_link *link, const char *name)
{
	/* Standard output keeps its buffer until the program ends. */
	static char buffer[WRITE_SIZE];
	struct backup backup = { 0 };
	struct output_file file;
	enum ctl_exit code = CTL_OK;
	int result = output_file_open(&file, name, ctl->out);

	if (result == 0) {
		setvbuf(file.stream, buffer, _IOFBF, sizeof(buffer));
		code = write_backup(ctl, link, &backup, file.stream);
	}
	if (result == 0 && code == CTL_OK)
		result = output_file_finish(&file);
	if (result != 0)
		code = command_fail(ctl, CTL_ERROR, "cannot write %s: %s",
				    file.is_standard ? "the output" : name, strerror(-result));
	if (code != CTL_OK)
		code = command_fail(ctl, CTL_ERROR, "the backup has failed%s",
				    file.unfinished[0] ? ", and has replaced no file" : "");
	output_file_close(&file);
	if (code == CTL_OK)
		print_complete(ctl, &backup, file.is_standard ? ctl->err : ctl->out);
	return code;
}

static enum ctl_exit run_backup(struct ctl *ctl, int argc, char **argv)
{
	enum ctl_exit code = expect_file(ctl, argc, argv);
	struct cluster_link link;

	if (code != CTL_OK)
		return code;
	if (strcmp(argv[1], "-") == 0 && !ctl->is_redirected)
		return command_usage(ctl,
				     "standard output is a terminal: redirect it, and run kubectl "
				     "exec or podman exec without -t");
	/* With these ignored, a write that fails is reported. */
	signal(SIGPIPE, SIG_IGN);
	signal(SIGXFSZ, SIG_IGN);
	code = cluster_link_open(&link, ctl);
	if (code == CTL_OK)
		code = back_up_to(ctl, &link, argv[1]);
	cluster_link_close(&link);
	return code;
}

/* ---- check ---- */

/* On CTL_OK the caller closes '*fd'. */
static enum ctl_exit open_input(struct ctl *ctl, int argc, char **argv, int *fd)
{
	enum ctl_exit code = expect_file(ctl, argc, argv);

	if (code != CTL_OK)
		return code;
	/* Standard input may be a socket, which cannot be opened by a name. */
	*fd = strcmp(argv[1], "-") == 0 || strcmp(argv[1], "/dev/stdin") == 0
		      ? dup(STDIN_FILENO)
		      : open(argv[1], O_RDONLY | O_CLOEXEC);
	if (*fd < 0)
		return command_fail(ctl, CTL_ERROR, "cannot open %s: %s", argv[1], strerror(errno));
	return CTL_OK;
}

/* CTL_NO: the input is not a complete backup. The items are added to 'room' unless it is NULL. */
static enum ctl_exit verify(struct ctl *ctl, struct restore_sections *sections,
			    struct backup *backup, struct room_check *room)
{
	struct item_reader *reader = restore_sections_read(sections, 0);
	enum item_reader_outcome outcome;
	enum ctl_exit code = CTL_OK;
	struct progress progress;
	struct item_line item;

	if (!reader)
		return command_fail(ctl, CTL_ERROR, "out of memory");
	progress_init_logged(&progress, ctl, "checked", 0);
	while ((outcome = backup_read(backup, reader, &item)) == ITEM_READER_ITEM &&
	       !command_is_interrupted()) {
		if (room)
			room_check_add(room, &item, 1);
		restore_sections_note(sections, reader, backup);
		progress_add(&progress, 1, item.value_size);
	}
	progress_clear(&progress);
	if (command_is_interrupted())
		code = command_fail(ctl, CTL_ERROR, "interrupted by a signal");
	else if (sections->spool && reader->scan.input.error == ENOSPC)
		code = command_fail(ctl, CTL_ERROR,
				    "cannot copy the backup from the pipe to %s, so it cannot be "
				    "verified: set TMPDIR to a writable directory on a disk with "
				    "twice its size free, or name a file",
				    pipe_spool_folder(sections->spool));
	else if (outcome == ITEM_READER_UNREADABLE)
		code = command_fail(ctl, CTL_ERROR, "cannot read the backup: %s",
				    strerror(reader->scan.input.error));
	else if (outcome != ITEM_READER_END)
		code = command_fail(ctl, CTL_NO, "%s", reader->scan.problem);
	item_reader_destroy(reader);
	return code;
}

static enum ctl_exit run_check(struct ctl *ctl, int argc, char **argv)
{
	struct restore_sections sections;
	struct backup backup = { 0 };
	int fd = -1;
	enum ctl_exit code = open_input(ctl, argc, argv, &fd);

	if (code != CTL_OK)
		return code;
	restore_sections_init(&sections, fd, 1);
	code = verify(ctl, &sections, &backup, NULL);
	close(fd);
	if (code == CTL_OK)
		print_complete(ctl, &backup, ctl->out);
	else if (code == CTL_NO && ctl->output == CTL_OUTPUT_JSON)
		fputs("{\"state\": \"damaged\"}\n", ctl->out);
	return code;
}

/* ---- restore ---- */

static void print_restored(struct ctl *ctl, const struct write_job *job)
{
	fprintf(ctl->out,
		ctl->output == CTL_OUTPUT_JSON
			? "{\"state\": \"complete\", \"stored\": %" PRIu64 ", \"kept\": %" PRIu64
			  ", \"expired\": %" PRIu64 "}\n"
			: "the restore is complete: %" PRIu64 " items stored, %" PRIu64
			  " kept because their keys exist, %" PRIu64 " expired\n",
		job->progress.count - job->kept - job->expired, job->kept, job->expired);
}

struct restore {
	struct ctl *ctl;
	struct cluster_link link;
	int fd;
	struct restore_sections sections;
	bool overwrites;
	/* This is 0 while it is not known. */
	uint64_t item_count;
	struct room_check room;
};

/* Reads the whole backup, and gives its items to writers. */
static enum ctl_exit run_pass(struct restore *restore, struct write_job *job, const char *verb)
{
	enum ctl_exit code;

	if (restore->sections.spool)
		pipe_spool_rewind(restore->sections.spool);
	job->keeps_present = !restore->overwrites;
	progress_init_logged(&job->progress, restore->ctl, verb, restore->item_count);
	code = restore_sections_run(&restore->sections, restore->link.transfer, job);
	progress_clear(&job->progress);
	return code;
}

static enum ctl_exit store_backup(struct restore *restore)
{
	struct write_job job = { 0 };
	struct ctl *ctl = restore->ctl;
	enum ctl_exit code;

	if (restore->overwrites)
		command_fail(ctl, CTL_OK, "overwriting items of the cluster at %s", ctl->server);
	restore->link.transfer->is_restore = true;
	code = run_pass(restore, &job, "restored");
	if (code == CTL_OK)
		code = loss_watch_check(&restore->link.watch);
	if (code == CTL_OK)
		code = loss_watch_check_evictions(&restore->link.watch);
	if (code != CTL_OK)
		return command_fail(ctl, CTL_ERROR,
				    "the restore has failed after %" PRIu64
				    " items; remove the cause, and run it again",
				    job.progress.count);
	print_restored(ctl, &job);
	return CTL_OK;
}

/* Counts the room anew, without what the cluster has already. That takes a request for each key. */
static enum ctl_exit measure_growth(struct restore *restore)
{
	struct write_job job = { .room = &restore->room };

	room_check_init(&restore->room, restore->link.watch.cluster);
	return run_pass(restore, &job, "compared");
}

static bool has_items(const struct restore *restore)
{
	const json_t *nodes = json_value_at(restore->link.watch.overview, "nodes");

	for (size_t i = 0; i < json_array_size(nodes); i++) {
		if (json_integer_at(json_array_get(nodes, i), "items") > 0)
			return true;
	}
	return false;
}

/* Verifies the backup, and makes sure that it fits. It writes no item. */
static enum ctl_exit prepare(struct restore *restore, enum room_verdict *verdict)
{
	const bool is_read_once =
		restore_sections_is_pipe(&restore->sections) && !restore->sections.spool;
	struct backup whole = { 0 };

	room_check_await_announcements(&restore->link.watch);
	if (!is_read_once) {
		room_check_init(&restore->room, restore->link.watch.cluster);
		if (verify(restore->ctl, &restore->sections, &whole, &restore->room) != CTL_OK)
			return CTL_ERROR;
		restore->item_count = whole.items;
		*verdict = room_check_glance(&restore->room, &restore->link.watch.retry);
		if (*verdict != ROOM_LACKS)
			return CTL_OK;
	}
	if ((is_read_once || has_items(restore)) && measure_growth(restore) != CTL_OK)
		return CTL_ERROR;
	*verdict = room_check_judge(&restore->room, &restore->link.watch.retry, true);
	return *verdict == ROOM_LACKS ? CTL_ERROR : CTL_OK;
}

/* A section keeps two workers busy: an owner and its replica. If a key stands twice in the file,
 * --overwrite has to store the later line last.
 */
static uint32_t count_sections(const struct restore *restore)
{
	const json_t *nodes = json_value_at(restore->link.watch.nodes, "nodes");
	uint32_t workers = 0;

	for (size_t i = 0; i < json_array_size(nodes); i++)
		workers += (uint32_t)json_integer_at(json_array_get(nodes, i), "workers");
	return restore->overwrites ? 1 : (workers + 1) / 2;
}

static enum ctl_exit restore_from(struct restore *restore, bool only_prepares)
{
	enum room_verdict verdict = ROOM_SUFFICES;
	struct ctl *ctl = restore->ctl;

	restore_sections_init(&restore->sections, restore->fd, count_sections(restore));
	if (restore_sections_is_pipe(&restore->sections) && !only_prepares) {
		restore->sections.spool = pipe_spool_create(restore->fd, false);
		if (!restore->sections.spool)
			return command_fail(ctl, CTL_ERROR, "out of memory");
	}
	if (prepare(restore, &verdict) != CTL_OK)
		return command_fail(ctl, CTL_ERROR, "nothing was restored");
	if (verdict == ROOM_UNCHECKED)
		command_fail(ctl, CTL_OK, "warning: " ROOM_TEXT_UNCHECKED);
	if (!only_prepares)
		return store_backup(restore);
	if (verdict != ROOM_SUFFICES)
		return CTL_ERROR;
	fputs(ctl->output == CTL_OUTPUT_JSON ? "{\"state\": \"prepared\"}\n"
					     : "the cluster has room for the backup\n",
	      ctl->out);
	return CTL_OK;
}

static enum ctl_exit run_restore(struct ctl *ctl, int argc, char **argv)
{
	const bool only_prepares = command_take_word(&argc, argv, "--prepare");
	struct restore restore = { .ctl = ctl,
				   .overwrites = command_take_word(&argc, argv, "--overwrite") };
	enum ctl_exit code = open_input(ctl, argc, argv, &restore.fd);

	if (code != CTL_OK)
		return code;
	code = cluster_link_open(&restore.link, ctl);
	if (code == CTL_OK)
		code = restore_from(&restore, only_prepares);
	pipe_spool_destroy(restore.sections.spool);
	close(restore.fd);
	cluster_link_close(&restore.link);
	return code;
}

const struct command commands_backup[] = {
	{ "backup", "FILE", "save all items of a running cluster in one file",
	  "FILE may be - for standard output. The command needs the right "
	  "to read all keys.\n"
	  "The exit code is 0 only if the backup is complete, and only then is an older FILE "
	  "replaced. It has every key that was there all the time, with a value that the key had "
	  "meanwhile.\n",
	  run_backup, COMMAND_CHANGES },
	{ "backup check", "FILE", "verify that a backup is complete and undamaged",
	  "Needs no node. FILE may be - for standard input. The exit code is 1 if it is cut off, "
	  "damaged, or no backup.\n",
	  run_check, COMMAND_LOOKS },
	{ "restore", "FILE [--overwrite] [--prepare]",
	  "store the items of a backup in any running cluster",
	  "FILE may be - for standard input. The command needs the right to "
	  "write all keys.\n"
	  "A key that the cluster has stays as it is, unless --overwrite is given. Keys that were "
	  "deleted since the backup return.\n"
	  "First the file is verified, and free memory is checked. Partitions move if they would "
	  "not fit otherwise, which needs the right admin. "
	  "--prepare does only that, and stores nothing. A damaged backup stores nothing either.\n"
	  "A pipe is first copied to a disk: to $TMPDIR, /var/tmp or the working directory. That "
	  "needs twice its size free.\n"
	  "The exit code is 0 only if the restore is complete. After a failure, run it again.\n",
	  run_restore, COMMAND_CHANGES },
	{ 0 },
};
