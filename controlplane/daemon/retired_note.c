/* SPDX-License-Identifier: BSD-3-Clause */
/* Renames the file of votes on a thread of its own, and looks for the result at a start. */
#include "controlplane/daemon/retired_note.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "controlplane/cluster/state_file.h"
#include "controlplane/util/timed_job.h"
#include "storage/snapshot/snapshot_file.h"

#define NOTE_ENDING ".retired"

constexpr size_t NOTE_PATH_SIZE = PATH_MAX + sizeof(NOTE_ENDING);
/* The control thread waits so long for the disk. Its node has no partitions or votes to look after. */
constexpr uint32_t WRITE_MS_MAX = 1000;

struct note_job {
	struct timed_job job;
	char votes[PATH_MAX];
	char note[NOTE_PATH_SIZE];
	int error;
};

static void write_note(void *context)
{
	struct note_job *job = context;
	int result = rename(job->votes, job->note);

	/* A failed save has removed the votes, so an empty file takes their place. */
	if (result != 0 && errno == ENOENT)
		result = mknod(job->note, S_IFREG | 0600, 0);
	job->error = result != 0 ? -errno : snapshot_file_sync_folder(job->note);
}

/* Returns 0 or -errno. */
static int write_in_time(const char *votes, const char *note)
{
	struct note_job *job = calloc(1, sizeof(*job));
	int result;

	if (!job)
		return -ENOMEM;
	snprintf(job->votes, sizeof(job->votes), "%s", votes);
	snprintf(job->note, sizeof(job->note), "%s", note);
	if (!timed_job_start(&job->job, write_note, free))
		return -EAGAIN;
	result = timed_job_wait(&job->job, deadline_after_ms(WRITE_MS_MAX)) ? job->error
									    : -ETIMEDOUT;
	timed_job_release(&job->job);
	return result;
}

/* The operator's shell has another working directory than the node, so the path is made absolute. */
static void log_way_in(struct log *log, enum log_level level, const char *note)
{
	char folder[PATH_MAX] = "";
	const bool is_relative = note[0] != '/' && getcwd(folder, sizeof(folder));

	log_write(log, level, "cluster",
		  "this host is retired by godwitctl cluster leave or cluster remove, and stays "
		  "out of the cluster: to let it in, run the command and start the node again",
		  " command=\"rm '%s%s%s'\"", is_relative ? folder : "", is_relative ? "/" : "",
		  note);
}

void retired_note_write(const char *votes_path, struct log *log)
{
	char note[NOTE_PATH_SIZE];
	int result;

	if (!votes_path) {
		log_warning(log, "cluster",
			    "has no file of votes in which to note that it is retired, so it joins "
			    "again at its next start: disable its service");
		return;
	}
	snprintf(note, sizeof(note), "%s" NOTE_ENDING, votes_path);
	result = write_in_time(votes_path, note);
	if (result == 0)
		log_way_in(log, LOG_LEVEL_INFO, note);
	else
		log_error(log, "cluster",
			  "cannot note that it is retired, so it may join again at a later start: "
			  "disable its service. To let it in instead, delete its file of votes",
			  "path=\"%s\" reason=\"%s\"", votes_path, strerror(-result));
}

bool retired_note_keeps_out(const struct options *options, struct log *log)
{
	char votes[PATH_MAX], note[NOTE_PATH_SIZE];

	if (options->cluster_listen.port == 0 ||
	    !state_file_find_path(votes, options->cluster_votes_file, options->storage_snapshot))
		return false;
	snprintf(note, sizeof(note), "%s" NOTE_ENDING, votes);
	if (access(note, F_OK) != 0)
		return false;
	log_way_in(log, LOG_LEVEL_ERROR, note);
	return true;
}
