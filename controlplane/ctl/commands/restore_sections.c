/* SPDX-License-Identifier: BSD-3-Clause */
/* The calling thread stores the first section. Each further one has a thread and a client. */
#include "controlplane/ctl/admin_links.h"
#include "controlplane/ctl/commands/restore_sections.h"

#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "controlplane/ctl/bulk/admin_retry.h"
#include "controlplane/ctl/data_client.h"
#include "storage/base/thread_start.h"

/* A smaller section is not worth a login. */
#define SECTION_SIZE_MIN (4 << 20)

struct section {
	/* The login of a further section's client belongs to this copy of the options. */
	struct ctl ctl;
	struct admin_retry retry;
	struct transfer *transfer;
	struct backup backup;
	struct import_job job;
	pthread_t thread;
	bool has_thread;
};

void restore_sections_init(struct restore_sections *sections, int fd, uint32_t wanted)
{
	struct stat file;

	*sections = (struct restore_sections){
		.fd = fd, .count = 1, .starts[0] = { .offset = lseek(fd, 0, SEEK_CUR), .line = 1 }
	};
	if (wanted > 1 && !restore_sections_is_pipe(sections) && fstat(fd, &file) == 0 &&
	    S_ISREG(file.st_mode))
		sections->size =
			MAX(file.st_size / MIN(wanted, RESTORE_SECTIONS_MAX), SECTION_SIZE_MIN);
}

struct item_reader *restore_sections_read(const struct restore_sections *sections, uint32_t index)
{
	struct item_reader *reader = item_reader_create(sections->fd, command_unix_ms());

	if (reader) {
		reader->scan.input.offset = sections->starts[index].offset;
		reader->scan.input.spool = sections->spool;
		reader->scan.line = sections->starts[index].line;
	}
	return reader;
}

void restore_sections_note(struct restore_sections *sections, const struct item_reader *reader,
			   const struct backup *backup)
{
	const struct text_input *input = &reader->scan.input;
	const off_t offset = input->offset - (input->end - input->at);

	if (sections->size > 0 && sections->count < RESTORE_SECTIONS_MAX &&
	    offset - sections->starts[sections->count - 1].offset >= sections->size)
		sections->starts[sections->count++] =
			(struct section_start){ offset, reader->scan.line, *backup };
}

/* Gives a further section a client like that of 'first'. */
static bool open_client(struct section *section, const struct transfer *first)
{
	enum ctl_exit code;

	section->ctl = *first->ctl;
	section->ctl.security = NULL;
	section->ctl.links = admin_links_create();
	if (!section->ctl.links) {
		command_fail(first->ctl, CTL_ERROR, "out of memory");
		return false;
	}
	section->transfer = transfer_open(&section->ctl, &code);
	if (!section->transfer)
		return false;
	section->transfer->patience_ms = first->patience_ms;
	section->transfer->is_restore = first->is_restore;
	section->transfer->retry = &section->retry;
	if (first->is_restore)
		section->retry = *first->retry;
	section->retry.ctl = &section->ctl;
	return true;
}

static void *run_section(void *context)
{
	struct section *section = context;
	struct import_job *job = &section->job;

	if (!job->reader)
		command_fail(section->transfer->ctl, CTL_ERROR, "out of memory");
	if (!job->reader || import_run(section->transfer, job) != CTL_OK)
		*job->has_failed = true;
	progress_show(&job->writes.progress);
	return NULL;
}

/* A section that gets no thread is stored after the others. */
static void run_all(struct section *all, uint32_t count)
{
	for (uint32_t i = 1; i < count; i++) {
		/* Each notice ignores this signal for a while, which is not safe among threads. */
		signal(SIGPIPE, SIG_IGN);
		all[i].has_thread = thread_start(&all[i].thread, run_section, &all[i]) == 0;
	}
	for (uint32_t i = 0; i < count; i++) {
		if (all[i].has_thread)
			pthread_join(all[i].thread, NULL);
		else
			run_section(&all[i]);
	}
}

enum ctl_exit restore_sections_run(const struct restore_sections *sections,
				   struct transfer *transfer, struct write_job *job)
{
	/* Only one thread may add to a check of the room. */
	const uint32_t count = job->room ? 1 : sections->count;
	struct section all[RESTORE_SECTIONS_MAX] = { { .transfer = transfer } };
	_Atomic bool has_failed = false;

	for (uint32_t i = 0; i < count; i++) {
		all[i].backup = sections->starts[i].backup;
		all[i].job = (struct import_job){
			.reader = restore_sections_read(sections, i),
			.backup = &all[i].backup,
			.last_item = i + 1 < count ? sections->starts[i + 1].backup.items : 0,
			.has_failed = &has_failed,
			.writes = { .keeps_present = job->keeps_present,
				    .room = job->room,
				    .progress.whole = &job->progress },
		};
		if (i > 0 && !has_failed)
			has_failed = !open_client(&all[i], transfer);
	}
	if (!has_failed)
		run_all(all, count);
	for (uint32_t i = 0; i < count; i++) {
		job->kept += all[i].job.writes.kept;
		job->expired += all[i].job.writes.expired;
		item_reader_destroy(all[i].job.reader);
		if (i > 0)
			transfer_destroy(all[i].transfer);
		admin_links_destroy(all[i].ctl.links);
		data_client_forget_login(&all[i].ctl);
	}
	return has_failed ? CTL_ERROR : CTL_OK;
}
