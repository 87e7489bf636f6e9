/* SPDX-License-Identifier: BSD-3-Clause */
/* godwitctl import: passes items from a reader of lines to a writer, and says where to continue. */
#include "controlplane/ctl/commands/ctl_import.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "controlplane/ctl/item_arguments.h"
#include "controlplane/ctl/source/source_command.h"
#include "controlplane/ctl/source/source_url.h"

static enum ctl_exit fail_to_read(struct ctl *ctl, const struct import_job *job)
{
	const struct item_reader *reader = job->reader;
	char place[48] = "", member[32] = "";

	if (command_is_interrupted())
		return command_fail(ctl, CTL_ERROR, "interrupted by a signal");
	if (reader->scan.input.error != 0)
		return command_fail(ctl, CTL_ERROR, "cannot read %s: %s",
				    job->backup ? "the backup" : "standard input",
				    strerror(reader->scan.input.error));
	if (job->backup)
		return command_fail(ctl, CTL_ERROR, "%s", reader->scan.problem);
	if (reader->place > 1 && reader->line == reader->scan.line)
		snprintf(place, sizeof(place), ", object %" PRIu64 ",", reader->place);
	if (reader->member)
		snprintf(member, sizeof(member), "\"%s\": ", reader->member);
	return command_fail(ctl, CTL_ERROR, "line %" PRIu64 "%s is not an item: %s%s",
			    reader->scan.line, place, member, reader->scan.problem);
}

static enum item_reader_outcome read_item(struct import_job *job, struct item_line *item)
{
	if (!job->backup)
		return item_reader_next(job->reader, item);
	if (*job->has_failed || (job->last_item > 0 && job->backup->items == job->last_item))
		return ITEM_READER_END;
	return backup_read(job->backup, job->reader, item);
}

static enum ctl_exit import_lines(struct ctl *ctl, struct import_job *job,
				  struct item_writer *writer)
{
	const struct item_reader *reader = job->reader;
	enum item_reader_outcome outcome;
	struct item_line item;

	while ((outcome = read_item(job, &item)) == ITEM_READER_ITEM) {
		if (item_writer_add(writer, &item, reader->line, reader->start_line) != CTL_OK ||
		    (item_reader_is_dry(reader) && item_writer_flush(writer) != CTL_OK))
			return CTL_ERROR;
	}
	if (item_writer_flush(writer) != CTL_OK)
		return CTL_ERROR;
	job->writes.stop_line = reader->start_line;
	/* Ctrl-C also ends the program that writes the input */
	if (outcome == ITEM_READER_END && !command_is_interrupted())
		return CTL_OK;
	return fail_to_read(ctl, job);
}

enum ctl_exit import_run(struct transfer *transfer, struct import_job *job)
{
	struct item_writer *writer = item_writer_create(transfer, &job->writes);
	enum ctl_exit code = writer ? import_lines(transfer->ctl, job, writer)
				    : command_fail(transfer->ctl, CTL_ERROR, "out of memory");

	item_writer_destroy(writer);
	return code;
}

static void print_notes(struct ctl *ctl, const struct import_job *job)
{
	if (job->writes.keeps_present)
		command_fail(ctl, CTL_OK,
			     "%" PRIu64
			     " of the items changed nothing, because their keys exist or "
			     "they had expired",
			     job->writes.kept + job->writes.expired);
	else if (job->writes.expired > 0)
		command_fail(ctl, CTL_OK,
			     "%" PRIu64
			     " of the items had expired, so their keys are deleted in the "
			     "cluster at %s",
			     job->writes.expired, ctl->server);
}

static enum ctl_exit import_from(struct transfer *transfer, struct import_job *job, uint64_t line)
{
	struct ctl *ctl = transfer->ctl;
	enum ctl_exit code;

	if (!item_reader_start_at(job->reader, line))
		return job->reader->scan.input.error
			       ? fail_to_read(ctl, job)
			       : command_fail(ctl, CTL_ERROR, "the input ends before line %" PRIu64,
					      line);
	progress_init(&job->writes.progress, ctl, "imported", false);
	job->writes.stop_line = line;
	code = import_run(transfer, job);
	print_notes(ctl, job);
	if (code != CTL_OK)
		command_fail(
			ctl, code,
			"if you convert the input, as with jq, import all of it again; if its "
			"lines keep their numbers, continue with: godwitctl import --from-line "
			"%" PRIu64 "%s",
			job->writes.stop_line, job->writes.keeps_present ? " --keep" : "");
	progress_end(&job->writes.progress, job->writes.failed);
	return code;
}

static enum ctl_exit import_input(struct ctl *ctl, int argc, char **argv)
{
	const char *from = command_take_option(&argc, argv, "--from-line");
	struct import_job job = { .writes.keeps_present =
					  command_take_word(&argc, argv, "--keep") };
	struct transfer *transfer;
	enum ctl_exit code;
	int64_t line = 1;

	if (from && (!item_number_read(from, &line) || line < 1))
		return command_usage(ctl, "--from-line %s: expected a number from 1", from);
	if (argc > 1 && source_url_is_likely(argv[1]))
		return command_usage(ctl, "a URL needs --from before it");
	if (command_take_word(&argc, argv, "--check"))
		return command_usage(ctl, "--check needs --from");
	if (command_take_option(&argc, argv, "--prefix"))
		return command_usage(ctl, "--prefix needs --from; to choose among the lines of an "
					  "export, give the prefix to godwitctl export");
	if (argc > 1)
		return command_usage(
			ctl, "unexpected argument '%s': items come from standard input", argv[1]);
	transfer = transfer_open(ctl, &code);
	if (!transfer)
		return code;
	job.reader = item_reader_create(STDIN_FILENO, command_unix_ms());
	code = job.reader ? import_from(transfer, &job, (uint64_t)line)
			  : command_fail(ctl, CTL_ERROR, "out of memory");
	item_reader_destroy(job.reader);
	transfer_close(transfer);
	return code;
}

static enum ctl_exit run_import(struct ctl *ctl, int argc, char **argv)
{
	const char *url = command_take_option(&argc, argv, "--from");

	return url ? source_command_run(ctl, url, argc, argv) : import_input(ctl, argc, argv);
}

const struct command commands_import[] = {
	{ "import", "[--keep] [--from-line N] [--from URL] [--check] [--prefix PREFIX]",
	  "store the lines of an export, or copy from Valkey or memcached",
	  "Standard input is UTF-8, and has a JSON object with these members for each item:\n"
	  "  key, or key_base64      1 to 250 bytes\n"
	  "  value, or value_base64  up to storage.value_size_max bytes\n"
	  "  packed_hash, or packed_hash_base64   a Redis hash, instead of a value\n"
	  "  expires_at_ms           optional: milliseconds since 1970\n"
	  "  ttl_ms                  optional: milliseconds from now; only without expires_at_ms\n"
	  "  ttl_at_export_ms        optional: if ttl_ms differs from it, expires_at_ms is "
	  "ignored\n"
	  "  flags                   optional: client flags, 0 to 4294967295\n"
	  "A member that is null counts as absent, and any other member is an error.\n"
	  "Of lines with the same key the last one counts. One that has expired deletes its key.\n"
	  "With --keep, no item that the cluster has is replaced or deleted, and any one of the "
	  "lines with the same key counts.\n"
	  "The exit code is 0 only if every line was read and stored. After a failure the command\n"
	  "stops, and names the line to continue with.\n"
	  "With --from it copies a running Valkey, Redis, a cluster of them, or memcached. That "
	  "needs the right to write all keys.\n"
	  "  --from URL        redis://[USER@]HOST[:PORT][/DATABASE], valkey:// or\n"
	  "                    memcached://, with a final s for TLS; may be repeated\n"
	  "  --check           copy nothing; say what would fail, and what to test\n"
	  "  --prefix PREFIX   copy and delete only keys that begin so; may be repeated\n"
	  "  --delete-missing  delete the cluster's items that the source lacks, also\n"
	  "                    those that your programs have written to the cluster\n"
	  "  --no-room-check   do not check first that the items fit into a store\n"
	  "  --from-password-file FILE   the source's password\n"
	  "  --from-ca-file FILE         the CA of its certificate\n"
	  "  --from-any-name             accept any host name in it\n"
	  "  --from-cert-file FILE, --from-key-file FILE   a client certificate for it\n"
	  "Run it again to bring what has changed, but only with --keep once programs write to "
	  "the cluster. Each key that is left out is named, and makes "
	  "the exit code 1.\n",
	  run_import, COMMAND_CHANGES },
	{ 0 },
};
