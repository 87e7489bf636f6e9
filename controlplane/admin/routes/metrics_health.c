/* SPDX-License-Identifier: BSD-3-Clause */
/* A problem has a series only while it lasts. */
#include "controlplane/admin/routes/metrics_health.h"

#include <string.h>
#include <sys/param.h>

#include "controlplane/cluster/cluster_reports.h"
#include "controlplane/cluster/contract.h"
#include "controlplane/health/cluster_check.h"
#include "controlplane/health/margin.h"
#include "controlplane/health/sickness.h"
#include "controlplane/recovery/contract.h"

static void write_one(struct metrics_text *text, const char *name, const char *type, double value,
		      const char *help)
{
	metrics_begin(text, name, type, help);
	metrics_print(text, "%s %.15g\n", name, value);
}

/* Writes one series of each metric for each kind. */
static void write_findings(const struct cluster_problem *problems, uint32_t count,
			   struct metrics_text *text)
{
	metrics_begin(text, "godwit_problem", "gauge", "1 for each kind of these findings.");
	for (uint32_t i = 0; i < count; i++) {
		if (!cluster_problem_find(problems, i, problems[i].kind))
			metrics_print(text, "godwit_problem{kind=\"%s\"} 1\n", problems[i].kind);
	}
	metrics_begin(text, "godwit_finding", "gauge",
		      "1 for each such kind, with its weight: problem, notice, wait or advice.");
	for (uint32_t i = 0; i < count; i++) {
		enum finding_weight gravest = problems[i].weight;

		if (cluster_problem_find(problems, i, problems[i].kind))
			continue;
		for (uint32_t k = i + 1; k < count; k++) {
			if (strcmp(problems[k].kind, problems[i].kind) == 0)
				gravest = MIN(gravest, problems[k].weight);
		}
		metrics_print(text, "godwit_finding{kind=\"%s\",weight=\"%s\"} 1\n",
			      problems[i].kind, finding_weight_name(gravest));
	}
}

static bool is_any_flapping(const struct cluster *cluster)
{
	const struct membership *members = cluster_members(cluster);

	for (uint32_t i = 0; i < membership_index_end(members); i++) {
		const struct member *member = membership_living_at(members, i);

		if (member && member_is_flapping(cluster, member))
			return true;
	}
	return false;
}

static void write_cluster(const struct cluster *cluster, struct metrics_text *text)
{
	const struct gossip *gossip = cluster_gossip(cluster);
	struct cluster_problem problems[CLUSTER_PROBLEM_COUNT_MAX];
	uint32_t count = cluster_check(cluster, problems);

	write_one(text, "godwit_partitions", "gauge",
		  cluster_table_count_owned(cluster_owners(cluster), gossip_self(gossip)->id),
		  "Partitions that this node owns.");
	write_one(text, "godwit_survivable_failures", "gauge", cluster_margin(cluster).failures,
		  "Members that can crash at the same time without the need for an operator.");
	write_one(text, "godwit_clock_offset_seconds", "gauge",
		  (double)cluster_clock_offset_ms(cluster) / 1000,
		  "How far this machine's clock is ahead of the time that most members have.");
	write_one(text, "godwit_item_clock_behind_seconds", "gauge",
		  (double)cluster_clock(cluster)->calendar_ahead_ms / 1000,
		  "How far the clock that expires items is behind the date.");
	write_one(text, "godwit_problems", "gauge", count,
		  "Findings of godwitctl cluster check at this node.");
	/* A flapping member fails no check, but somebody should be alerted when it lasts. */
	if (count < CLUSTER_PROBLEM_COUNT_MAX && is_any_flapping(cluster))
		problems[count++] =
			(struct cluster_problem){ .kind = "flapping", .weight = FINDING_ADVICE };
	if (count > 0)
		write_findings(problems, count, text);
}

static void write_sick_members(const struct cluster *cluster, struct metrics_text *text)
{
	metrics_begin(text, "godwit_member_sick", "gauge",
		      "1 for each member that loses frames on the data network.");
	for (uint32_t i = 0; i < membership_index_end(cluster_members(cluster)); i++) {
		const struct member *member = membership_at(cluster_members(cluster), i);
		const enum peer_symptom symptom = sickness_of(cluster, member);
		const struct sickness_words *words;

		if (symptom == PEER_SOUND)
			continue;
		words = sickness_words(symptom, sickness_dead_flows(cluster, &member->node) > 0);
		metrics_print(text,
			      "godwit_member_sick{member=\"%s\",symptom=\"%s\",cause=\"%s\"} 1\n",
			      member->node.name, words->symptom, words->cause);
	}
}

static void write_failing(const struct cluster *cluster, struct metrics_text *text)
{
	const struct node *self = cluster_self(cluster);
	char name[NODE_NAME_SIZE];

	metrics_begin(text, "godwit_requests_failing", "gauge",
		      "1 for each member, also this one, at which many of this node's requests "
		      "fail or wait.");
	for (uint32_t i = 0; i < node_ids_count(&self->health.failing); i++)
		metrics_print(text, "godwit_requests_failing{from=\"%s\",to=\"%s\"} 1\n",
			      self->name,
			      membership_name(cluster_members(cluster), self->health.failing.ids[i],
					      name));
}

static void write_table(const struct cluster *cluster, struct metrics_text *text)
{
	static const struct raft none;
	const struct raft *raft = cluster_uses_table(cluster) ? cluster_raft(cluster) : &none;

	write_one(text, "godwit_table_voters", "gauge", raft->saved.base.voters.count,
		  "Members that vote on changes of the cluster's table.");
	write_one(text, "godwit_table_voters_alive", "gauge",
		  raft != &none ? cluster_count_able_voters(cluster, 0) : 0,
		  "Voters that are alive and remember their votes, as this node sees it.");
	write_one(text, "godwit_table_is_voter", "gauge", raft_is_voter(raft),
		  "Whether this node is one of the voters.");
	write_one(text, "godwit_table_is_leader", "gauge", raft->role == RAFT_LEADER,
		  "Whether this node leads the voters.");
	write_one(
		text, "godwit_table_era", "gauge", (double)raft->saved.base.era.number,
		"Era of the table. It grows when the cluster goes on after most votes were lost.");
	write_one(text, "godwit_table_version", "gauge", (double)raft->saved.base.index,
		  "Version of this node's copy of the table.");
}

static void write_loss(const struct cluster *cluster, struct metrics_text *text)
{
	char list[PARTITION_LOSS_TEXT_SIZE];
	struct partition_loss loss;

	recovery_find_loss(cluster, &loss);
	write_one(text, "godwit_loss_partitions", "gauge", partition_set_count(&loss.partitions),
		  "Partitions of the cluster that have lost items, until that is accepted.");
	metrics_begin(text, "godwit_loss_time_seconds", "gauge",
		      "Unix time of the last such loss.");
	if (loss.last_ms == 0)
		return;
	metrics_print(text, "godwit_loss_time_seconds{partitions=\"%s\"} %.15g\n",
		      partition_loss_format(&loss, list), (double)loss.last_ms / 1000);
}

static void write_snapshots(const struct snapshot_scheduler *snapshots, struct metrics_text *text)
{
	struct snapshot_status status;

	snapshot_scheduler_status(snapshots, &status);
	write_one(text, "godwit_snapshot_saves_total", "counter", (double)status.saves,
		  "Snapshots saved.");
	write_one(text, "godwit_snapshot_failures_total", "counter", (double)status.failures,
		  "Saves that failed.");
	write_one(text, "godwit_snapshot_kept_total", "counter", status.aside->count,
		  "Files that were kept as FILE.DATE instead of being replaced.");
	write_one(text, "godwit_snapshot_failing", "gauge", status.failure != NULL,
		  "Whether the last save has failed, or its file is changed or gone.");
	write_one(text, "godwit_snapshot_interval_seconds", "gauge", status.interval_ms / 1000.0,
		  "Time between two saves; 0 without a schedule.");
	write_one(text, "godwit_snapshot_duration_seconds", "gauge", (double)status.took_ms / 1000,
		  "Time that the last good save took.");
	write_one(text, "godwit_snapshot_age_seconds", "gauge", (double)status.age_ms / 1000,
		  "Age of the snapshot; 0 before the first one.");
	write_one(text, "godwit_snapshot_bytes", "gauge", (double)status.head.size,
		  "Size of the snapshot.");
}

void metrics_health_write(const struct cluster *cluster, const struct snapshot_scheduler *snapshots,
			  struct metrics_text *text)
{
	write_cluster(cluster, text);
	write_sick_members(cluster, text);
	write_failing(cluster, text);
	write_table(cluster, text);
	write_loss(cluster, text);
	if (snapshots)
		write_snapshots(snapshots, text);
}
