/* SPDX-License-Identifier: BSD-3-Clause */
/* godwitctl backup and restore: an export and an import that wait for failovers, and that say whether they are complete. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "controlplane/ctl/ctl_export.h"
#include "controlplane/ctl/ctl_import.h"
#include "controlplane/ctl/json_path.h"
#include "controlplane/ctl/loss_watch.h"
#include "controlplane/ctl/output_file.h"
#include "controlplane/util/utc_text.h"

/* Both addresses of one cluster. */
struct link {
	struct loss_watch watch;
	struct transfer *transfer;
};

/* Close it whatever the outcome is. */
static enum ctl_exit link_open(struct link *link, struct ctl *ctl)
{
	enum ctl_exit code = loss_watch_open(&link->watch, ctl);

	link->transfer = code == CTL_OK ? transfer_open(ctl, &code) : NULL;
	if (!link->transfer)
		return code;
	link->transfer->patience_ms = ADMIN_RETRY_MS;
	return key_listing_check_client(ctl, link->transfer->client, link->watch.nodes);
}

/* This ends the process if a signal has interrupted it. */
static void link_close(struct link *link)
{
	loss_watch_close(&link->watch);
	transfer_close(link->transfer);
}

static enum ctl_exit expect_file(struct ctl *ctl, int argc, char **argv)
{
	for (int i = 1; i < argc; i++) {
		if (i > 1 || (argv[i][0] == '-' && argv[i][1]))
			return command_usage(ctl, "unexpected argument '%s'", argv[i]);
	}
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

static enum ctl_exit write_backup(struct ctl *ctl, struct link *link, struct backup *backup,
				  FILE *out)
{
	struct export_job job = { .out = out, .backup = backup };
	struct key_listing listing;
	enum ctl_exit code = key_listing_open_all(&listing, &link->watch.retry);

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
	progress_clear(&job.progress);
	if (code == CTL_OK)
		code = loss_watch_check(&link->watch);
	if (code == CTL_OK)
		backup_write_end(backup, out);
	return code;
}

static enum ctl_exit back_up_to(struct ctl *ctl, struct link *link, const char *name)
{
	struct backup backup = { 0 };
	struct output_file file;
	enum ctl_exit code = CTL_OK;
	int result = output_file_open(&file, name, ctl->out);

	if (result == 0)
		code = write_backup(ctl, link, &backup, file.stream);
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
	struct link link;

	if (code != CTL_OK)
		return code;
	if (strcmp(argv[1], "-") == 0 && !ctl->is_redirected)
		return command_usage(ctl,
				     "standard output is a terminal: redirect it, and run kubectl "
				     "exec or podman exec without -t");
	/* With these ignored, a write that fails is reported. */
	signal(SIGPIPE, SIG_IGN);
	signal(SIGXFSZ, SIG_IGN);
	code = link_open(&link, ctl);
	if (code == CTL_OK)
		code = back_up_to(ctl, &link, argv[1]);
	link_close(&link);
	return code;
}

/* ---- check ---- */

/* On CTL_OK the caller closes '*fd'. */
static enum ctl_exit open_input(struct ctl *ctl, int argc, char **argv, int *fd)
{
	enum ctl_exit code = expect_file(ctl, argc, argv);

	if (code != CTL_OK)
		return code;
	*fd = strcmp(argv[1], "-") == 0 ? dup(STDIN_FILENO) : open(argv[1], O_RDONLY | O_CLOEXEC);
	if (*fd < 0)
		return command_fail(ctl, CTL_ERROR, "cannot open %s: %s", argv[1], strerror(errno));
	return CTL_OK;
}

/* CTL_NO: the input is not a complete backup. */
static enum ctl_exit verify(struct ctl *ctl, int fd, struct backup *backup)
{
	struct item_reader *reader = item_reader_create(fd, command_unix_ms());
	enum item_reader_outcome outcome;
	enum ctl_exit code = CTL_OK;
	struct progress progress;
	struct item_line item;

	if (!reader)
		return command_fail(ctl, CTL_ERROR, "out of memory");
	progress_init_logged(&progress, ctl, "checked", 0);
	while ((outcome = backup_read(backup, reader, &item)) == ITEM_READER_ITEM) {
		progress.count++;
		progress_show(&progress);
	}
	progress_clear(&progress);
	if (outcome == ITEM_READER_UNREADABLE)
		code = command_fail(ctl, CTL_ERROR, "cannot read the backup: %s",
				    strerror(reader->scan.input.error));
	else if (outcome != ITEM_READER_END)
		code = command_fail(ctl, CTL_NO, "%s", reader->scan.problem);
	item_reader_destroy(reader);
	return code;
}

static enum ctl_exit run_check(struct ctl *ctl, int argc, char **argv)
{
	struct backup backup = { 0 };
	int fd = -1;
	enum ctl_exit code = open_input(ctl, argc, argv, &fd);

	if (code != CTL_OK)
		return code;
	code = verify(ctl, fd, &backup);
	close(fd);
	if (code == CTL_OK)
		print_complete(ctl, &backup, ctl->out);
	else if (code == CTL_NO && ctl->output == CTL_OUTPUT_JSON)
		fputs("{\"state\": \"damaged\"}\n", ctl->out);
	return code;
}

/* ---- restore ---- */

static void print_restored(struct ctl *ctl, const struct import_job *job)
{
	fprintf(ctl->out,
		ctl->output == CTL_OUTPUT_JSON
			? "{\"state\": \"complete\", \"stored\": %" PRIu64 ", \"kept\": %" PRIu64
			  ", \"expired\": %" PRIu64 "}\n"
			: "the restore is complete: %" PRIu64 " items stored, %" PRIu64
			  " kept as the cluster has them, %" PRIu64 " expired\n",
		job->progress.count - job->kept - job->expired, job->kept, job->expired);
}

/* 'item_count' is 0 if it is not known. */
static enum ctl_exit store_backup(struct ctl *ctl, struct link *link, int fd, uint64_t item_count,
				  bool overwrites)
{
	struct backup backup = { 0 };
	struct import_job job = { .reader = item_reader_create(fd, command_unix_ms()),
				  .backup = &backup,
				  .keeps_present = !overwrites };
	enum ctl_exit code;

	if (!job.reader)
		return command_fail(ctl, CTL_ERROR, "out of memory");
	progress_init_logged(&job.progress, ctl, "restored", item_count);
	link->transfer->is_restore = true;
	code = import_run(link->transfer, &job);
	item_reader_destroy(job.reader);
	progress_clear(&job.progress);
	if (code == CTL_OK)
		code = loss_watch_check(&link->watch);
	if (code == CTL_OK)
		code = loss_watch_check_evictions(&link->watch);
	if (code != CTL_OK)
		return command_fail(ctl, CTL_ERROR,
				    "the restore has failed after %" PRIu64
				    " items; remove the cause, and run it again",
				    job.progress.count);
	print_restored(ctl, &job);
	return CTL_OK;
}

/* A pipe cannot be read twice, so it is verified only while it is stored. */
static enum ctl_exit restore_from(struct ctl *ctl, int fd, bool overwrites)
{
	off_t start = lseek(fd, 0, SEEK_CUR);
	struct backup whole = { 0 };
	enum ctl_exit code;
	struct link link;

	if (start >= 0 && (verify(ctl, fd, &whole) != CTL_OK || lseek(fd, start, SEEK_SET) < 0))
		return command_fail(ctl, CTL_ERROR, "nothing was restored");
	code = link_open(&link, ctl);
	if (code == CTL_OK && overwrites)
		command_fail(ctl, code, "overwriting items of the cluster at %s", ctl->server);
	if (code == CTL_OK)
		code = store_backup(ctl, &link, fd, whole.items, overwrites);
	link_close(&link);
	return code;
}

static enum ctl_exit run_restore(struct ctl *ctl, int argc, char **argv)
{
	bool overwrites = command_take_word(&argc, argv, "--overwrite");
	int fd = -1;
	enum ctl_exit code = open_input(ctl, argc, argv, &fd);

	if (code != CTL_OK)
		return code;
	code = restore_from(ctl, fd, overwrites);
	close(fd);
	return code;
}

const struct command commands_backup[] = {
	{ "backup", "FILE", "save all items of a running cluster in one file",
	  "FILE may be - for standard output. The command needs --server, --admin, and the right "
	  "to read all keys.\n"
	  "The exit code is 0 only if the backup is complete, and only then is an older FILE "
	  "replaced. It has every key that was there all the time, with a value that the key had "
	  "meanwhile.\n",
	  run_backup, COMMAND_CHANGES },
	{ "backup check", "FILE", "verify that a backup is complete and undamaged",
	  "Needs no node. FILE may be - for standard input. The exit code is 1 if it is cut off, "
	  "damaged, or no backup.\n",
	  run_check, COMMAND_LOOKS },
	{ "restore", "FILE [--overwrite]", "store the items of a backup in any running cluster",
	  "FILE may be - for standard input. The command needs --server, --admin, and the right to "
	  "write all keys.\n"
	  "A key that the cluster has stays as it is, unless --overwrite is given. Keys that were "
	  "deleted since the backup return.\n"
	  "The exit code is 0 only if the restore is complete. After a failure, run it again.\n",
	  run_restore, COMMAND_CHANGES },
	{ 0 },
};
