/* SPDX-License-Identifier: BSD-3-Clause */
/* Adds the censuses of the TCP and HTTP ports to one table, and then the data port's sessions. */
#include "controlplane/admin/client_survey.h"

#include <stdlib.h>
#include <sys/eventfd.h>

#include "dataplane/dataplane_front.h"

/* The census of a TCP thread follows a change of the users only at its next count, a second later.
 * So new users count as known to all ports only after so many periods have ended.
 */
static constexpr uint32_t SETTLING_PERIODS = 3;
/* A walk waits at most so long for the thread that looks at the file of the users. */
static constexpr uint32_t FILE_WAIT_MS_MAX = 250;

/* Somebody waits for the findings. HTTP and the relay limit how many do. */
struct asker {
	struct asker *next;
	client_survey_done_fn *done;
	void *context;
};

struct client_survey {
	struct client_survey_options options;
	struct event *turn;
	struct event *files_answered;
	uint64_t period_began_ms;
	/* This ring has the serial number of the users at the ends of the last periods. */
	uint64_t serials[SETTLING_PERIODS];
	uint64_t period_count;
	/* This is NULL unless a walk runs, and the fields behind it count only then. */
	struct asker *askers;
	struct census_table table;
	struct client_walk walk;
	/* This was the oldest number of the ring when the walk began. */
	uint64_t settled_serial;
};

static uint64_t users_serial(const struct client_survey *survey)
{
	const struct users *users = dataplane_users(survey->options.dataplane);

	return users ? users->serial : 0;
}

/* A timer, unlike an event that is made active, lets the loop look at its sockets first. */
static void plan_turn(const struct client_survey *survey)
{
	event_add(survey->turn, &(struct timeval){});
}

/* Ends the walk, and gives 'findings' to all who wait. */
static void tell_askers(struct client_survey *survey, const struct client_findings *findings)
{
	struct census_client *rows = survey->table.rows;
	struct asker *next = survey->askers;

	survey->askers = nullptr;
	survey->table.rows = nullptr;
	while (next) {
		struct asker *asker = next;

		next = asker->next;
		asker->done(asker->context, findings);
		free(asker);
	}
	free(rows);
}

static void finish_walk(struct client_survey *survey)
{
	struct client_findings findings = {
		.clients = survey->table.rows,
		.history_ms = dataplane_client_history_ms(survey->options.dataplane),
		.users = dataplane_users(survey->options.dataplane),
		.is_settled = users_serial(survey) == survey->settled_serial,
		.has_unread_users = survey->options.has_unread_users(survey->options.context),
	};

	for (uint32_t i = 0; i < survey->table.row_count; i++) {
		if (findings.clients[i].protocol)
			findings.clients[findings.count++] = findings.clients[i];
	}
	tell_askers(survey, &findings);
}

static void on_turn(evutil_socket_t, short, void *context)
{
	struct client_survey *survey = context;
	const struct client_survey_options *options = &survey->options;

	if (dataplane_walk_clients(options->dataplane, options->reader, &survey->walk,
				   survey->table))
		finish_walk(survey);
	else
		plan_turn(survey);
}

/* Starts the turns of the walk once the thread has looked at the files, or has taken too long. */
static void await_files(evutil_socket_t fd, short events, void *context)
{
	struct client_survey *survey = context;

	if (events & EV_READ)
		eventfd_read(fd, &(eventfd_t){});
	if (events & EV_TIMEOUT || file_watch_has_answered(survey->options.files))
		plan_turn(survey);
	else
		event_add(survey->files_answered,
			  &(struct timeval){ .tv_usec = FILE_WAIT_MS_MAX * 1000 });
}

/* Returns false without memory. */
static bool begin_walk(struct client_survey *survey)
{
	const struct client_survey_options *options = &survey->options;

	survey->table.row_count = CLIENT_SURVEY_ROWS;
	survey->table.rows = calloc(CLIENT_SURVEY_ROWS, sizeof(*survey->table.rows));
	if (!survey->table.rows)
		return false;
	survey->walk = (struct client_walk){};
	survey->settled_serial = survey->serials[survey->period_count % SETTLING_PERIODS];
	file_watch_ask(options->files);
	if (options->front)
		dataplane_front_clients(options->front, survey->table);
	if (*options->http)
		admin_http_read_clients(*options->http, survey->table);
	await_files(-1, 0, survey);
	return true;
}

void client_survey_ask(struct client_survey *survey, client_survey_done_fn *done, void *context)
{
	struct asker *asker = survey ? malloc(sizeof(*asker)) : nullptr;

	if (!asker || (!survey->askers && !begin_walk(survey))) {
		free(asker);
		done(context, nullptr);
		return;
	}
	*asker = (struct asker){ survey->askers, done, context };
	survey->askers = asker;
}

void client_survey_end_period(struct client_survey *survey)
{
	const uint64_t ms =
		survey ? world_now_ms(survey->options.world) - survey->period_began_ms : 0;

	if (ms == 0)
		return;
	survey->period_began_ms += ms;
	survey->serials[survey->period_count++ % SETTLING_PERIODS] = users_serial(survey);
	dataplane_end_client_period(survey->options.dataplane, ms);
	if (*survey->options.http)
		admin_http_end_client_period(*survey->options.http, ms);
}

struct client_survey *client_survey_create(const struct client_survey_options *options)
{
	struct client_survey *survey = calloc(1, sizeof(*survey));

	if (!survey)
		return nullptr;
	survey->options = *options;
	survey->period_began_ms = world_now_ms(options->world);
	for (uint32_t i = 0; i < SETTLING_PERIODS; i++)
		survey->serials[i] = users_serial(survey);
	survey->turn = evtimer_new(options->base, on_turn, survey);
	survey->files_answered = event_new(options->base, file_watch_answer_fd(options->files),
					   EV_READ, await_files, survey);
	if (survey->turn && survey->files_answered)
		return survey;
	client_survey_destroy(survey);
	return nullptr;
}

void client_survey_destroy(struct client_survey *survey)
{
	if (!survey)
		return;
	tell_askers(survey, nullptr);
	if (survey->turn)
		event_free(survey->turn);
	if (survey->files_answered)
		event_free(survey->files_answered);
	free(survey);
}
