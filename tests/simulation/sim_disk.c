/* SPDX-License-Identifier: BSD-3-Clause */
/* A file without a name, in the real format. A commit or a note is there at once, and whole. */
#include "tests/simulation/sim_disk.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <unistd.h>

#include "controlplane/snapshot/snapshot_job.h"

static struct sim_disk *selected;
static struct reader *selected_reader;

static void set_file(struct snapshot_file *file, int fd)
{
	if (file->fd >= 0)
		close(file->fd);
	file->fd = fd;
	snprintf(file->path, sizeof(file->path), "/proc/self/fd/%d", fd);
}

struct sim_disk *sim_disk_create(uint64_t seed, uint32_t interval_ms, uint32_t ticks_max)
{
	struct sim_disk *disk = calloc(1, sizeof(*disk));

	if (!disk)
		abort();
	disk->file.fd = disk->file.next_fd = -1;
	disk->interval_ms = interval_ms;
	disk->ticks_max = ticks_max;
	prng_init(&disk->prng, seed);
	sim_disk_wipe(disk);
	return disk;
}

void sim_disk_destroy(struct sim_disk *disk)
{
	if (disk)
		sim_disk_wipe(disk);
	free(disk);
}

bool sim_disk_has_file(const struct sim_disk *disk)
{
	return disk->file.fd >= 0;
}

void sim_disk_wipe(struct sim_disk *disk)
{
	snapshot_file_abort(&disk->file);
	set_file(&disk->file, -1);
	free(disk->kept_bytes);
	disk->kept_bytes = NULL;
	free(disk->votes.bytes);
	disk->votes = (struct sim_state_file){ 0 };
}

void sim_disk_copy(struct sim_disk *to, const struct sim_disk *from, bool has_votes)
{
	const off_t size = lseek(from->file.fd, 0, SEEK_END);
	off_t at = 0;

	sim_disk_wipe(to);
	set_file(&to->file, memfd_create("snapshot", MFD_CLOEXEC));
	to->file.presence = SNAPSHOT_IS_INTACT;
	if (size < 0 || sendfile(to->file.fd, from->file.fd, &at, (size_t)size) != size)
		abort();
	if (!has_votes || !from->votes.bytes)
		return;
	to->votes = from->votes;
	to->votes.bytes = malloc(from->votes.size);
	if (!to->votes.bytes)
		abort();
	memcpy(to->votes.bytes, from->votes.bytes, from->votes.size);
}

bool sim_disk_open(const struct sim_disk *disk, struct snapshot_reader *reader,
		   struct snapshot_info *info)
{
	if (!sim_disk_has_file(disk))
		return false;
	if (snapshot_reader_open(reader, disk->file.path) != SNAPSHOT_GOOD ||
	    snapshot_reader_info(reader, info) != SNAPSHOT_GOOD)
		abort();
	return true;
}

struct snapshot_partition sim_disk_read_row(const struct sim_disk *disk, uint32_t partition)
{
	struct snapshot_partition row = { 0 };
	struct snapshot_reader reader;
	struct snapshot_info info;

	if (!sim_disk_open(disk, &reader, &info))
		return row;
	for (uint32_t i = 0; i < info.row_count + info.previous_count; i++) {
		if (info.rows[i].partition == partition)
			row = info.rows[i];
	}
	snapshot_info_free(&info);
	snapshot_reader_close(&reader);
	return row;
}

void sim_disk_select(struct sim_disk *disk, struct reader *reader)
{
	selected = disk;
	selected_reader = reader;
}

/* ---- storage/snapshot/snapshot_file.h ---- */

static void write_at(int fd, uint64_t at, const uint8_t *bytes, size_t size)
{
	if (pwrite(fd, bytes, size, (off_t)at) != (ssize_t)size)
		abort();
}

const char *snapshot_file_path(const struct snapshot_file *file)
{
	return file->path;
}

enum snapshot_presence snapshot_file_look(const struct snapshot_file *file)
{
	return file->fd >= 0 ? file->presence : SNAPSHOT_IS_MISSING;
}

const struct snapshot_aside *snapshot_file_aside(const struct snapshot_file *file)
{
	static const struct snapshot_aside none;

	(void)file;
	return &none;
}

int snapshot_file_begin(struct snapshot_file *file, uint64_t id, bool stays_cached)
{
	(void)stays_cached;
	if (file->is_off)
		return -EIO;
	file->next_fd = memfd_create("snapshot", MFD_CLOEXEC);
	if (file->next_fd < 0)
		abort();
	file->next_id = id;
	file->next_size = SNAPSHOT_HEAD_SIZE;
	file->next_number = 0;
	return 0;
}

int snapshot_file_append(struct snapshot_file *file, struct snapshot_section *section,
			 uint8_t *contents)
{
	uint8_t *head = contents - SNAPSHOT_SECTION_HEAD_SIZE;

	section->number = file->next_number++;
	section->file = file->next_id;
	memset(contents + section->size, 0, SNAPSHOT_ROOM_BEHIND);
	snapshot_section_seal(head, section, contents);
	write_at(file->next_fd, file->next_size, head, snapshot_section_span(section->size));
	file->next_size += snapshot_section_span(section->size);
	return 0;
}

uint64_t snapshot_file_size(const struct snapshot_file *file)
{
	return file->next_size;
}

/* A file that is put aside is the operator's: no node loads it. */
int snapshot_file_commit(struct snapshot_file *file, struct snapshot_head *head, bool keeps_old)
{
	uint8_t bytes[SNAPSHOT_HEAD_SIZE];

	(void)keeps_old;
	if (file->is_off)
		return -EIO;
	head->id = file->next_id;
	head->size = file->next_size;
	head->head_size = SNAPSHOT_HEAD_SIZE;
	snapshot_head_write(bytes, head);
	write_at(file->next_fd, 0, bytes, sizeof(bytes));
	set_file(file, file->next_fd);
	file->next_fd = -1;
	file->is_new = true;
	file->presence = SNAPSHOT_IS_INTACT;
	return 0;
}

void snapshot_file_abort(struct snapshot_file *file)
{
	if (file->next_fd >= 0)
		close(file->next_fd);
	file->next_fd = -1;
}

int snapshot_file_extend(struct snapshot_file *file, const struct snapshot_head *head,
			 struct snapshot_section *section, uint8_t *contents)
{
	uint8_t *bytes = contents - SNAPSHOT_ROOM_BEFORE;

	if (file->is_off)
		return 0;
	if (file->fd < 0)
		return -ENOENT;
	section->file = head->id;
	memset(contents + section->size, 0, SNAPSHOT_ROOM_BEHIND);
	snapshot_section_seal(bytes, section, contents);
	write_at(file->fd, (uint64_t)lseek(file->fd, 0, SEEK_END), bytes,
		 snapshot_section_span(section->size));
	return 0;
}

/* ---- controlplane/snapshot/snapshot_job.h ---- */

static void work(struct snapshot_job *job)
{
	if (!job->is_done)
		job->work(job->context, job->dataplane ? selected_reader : NULL);
	job->is_done = true;
}

int snapshot_job_begin(struct snapshot_job *job)
{
	job->is_running = true;
	job->is_done = false;
	selected->ticks_left = prng_below(&selected->prng, selected->ticks_max + 1);
	selected->work_ticks = selected->ticks_left / 2;
	return 0;
}

bool snapshot_job_is_done(struct snapshot_job *job)
{
	if (selected->ticks_left <= selected->work_ticks)
		work(job);
	if (selected->ticks_left == 0)
		return !(selected->holds_scans && job->dataplane);
	selected->ticks_left--;
	return false;
}

void snapshot_job_end(struct snapshot_job *job)
{
	if (job->is_running)
		work(job);
	job->is_running = false;
}

void snapshot_job_pause(void)
{
}
