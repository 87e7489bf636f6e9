/* SPDX-License-Identifier: BSD-3-Clause */
/* Votes about a partition: one question at a time, and then owners, backups and deaths in any order on a bad network. */
#include "controlplane/legacy/ballot.h"

#include <string.h>

#include "tests/unit/unit.h"

static const struct node_life alice = { 1, 100 }, bob = { 2, 100 }, carol = { 3, 100 };
static const struct node_life nobody;

static struct vote_answer judge(struct partition_votes *votes, const struct vote_question *question)
{
	struct vote_answer answer = { 0 };

	CU_ASSERT_TRUE(partition_votes_judge(votes, &carol, 0, question, &answer));
	return answer;
}

static struct vote_question accept_of(uint32_t epoch, uint32_t change, struct node_life owner,
				      struct node_life backup)
{
	return (struct vote_question){ .kind = VOTE_ACCEPT,
				       .entry = { epoch, change, owner, { backup } } };
}

static struct vote_question promise_of(uint32_t epoch, struct node_life who, uint32_t known_epoch,
				       uint32_t known_change)
{
	return (struct vote_question){ .kind = VOTE_PROMISE,
				       .entry = { .epoch = epoch, .owner = who },
				       .known_epoch = known_epoch,
				       .known_change = known_change };
}

/* ---- one member ---- */

static void an_epoch_is_promised_to_one(void)
{
	struct partition_votes votes = { 0 };
	struct vote_question question = accept_of(1, 1, alice, bob);

	CU_ASSERT_EQUAL(judge(&votes, &question).verdict, VOTE_YES);
	question = promise_of(2, bob, 1, 1);
	CU_ASSERT_EQUAL(judge(&votes, &question).verdict, VOTE_YES);
	CU_ASSERT_EQUAL(judge(&votes, &question).verdict, VOTE_YES);
	question = promise_of(2, alice, 1, 1);
	CU_ASSERT_EQUAL(judge(&votes, &question).verdict, VOTE_OUTBID);
	CU_ASSERT_EQUAL(judge(&votes, &question).promised, 2);
	/* the former owner changes nothing any more */
	question = accept_of(1, 2, alice, nobody);
	CU_ASSERT_EQUAL(judge(&votes, &question).verdict, VOTE_OUTBID);
	partition_votes_fini(&votes);
}

static void who_does_not_know_the_newest_entry_is_told(void)
{
	struct partition_votes votes = { 0 };
	struct vote_question question = accept_of(1, 2, alice, nobody);
	struct vote_answer answer;

	judge(&votes, &question);
	question = promise_of(2, bob, 1, 1);
	answer = judge(&votes, &question);
	CU_ASSERT_EQUAL(answer.verdict, VOTE_OUTDATED);
	CU_ASSERT_EQUAL(answer.newest.change, 2);
	CU_ASSERT_FALSE(partition_entry_names(&answer.newest, &bob));
	partition_votes_fini(&votes);
}

static void what_the_map_knows_stands_against_a_claim(void)
{
	struct partition_votes votes = { 0 };
	const struct vote_question question = promise_of(3, bob, 1, 1);
	struct vote_answer answer;

	CU_ASSERT_TRUE(partition_votes_judge(&votes, &carol, 3, &question, &answer));
	CU_ASSERT_EQUAL(answer.verdict, VOTE_OUTBID);
	CU_ASSERT_EQUAL(answer.promised, 3);
	partition_votes_fini(&votes);
}

/* Its earlier life may have promised the epoch to either. */
static void a_member_that_has_forgotten_promises_no_epoch_again(void)
{
	struct partition_votes votes = { 0 };
	const struct partition_vote to_bob = { .promised = 2, .promised_to = bob };
	const struct partition_vote to_carol = { .promised = 2, .promised_to = carol };
	struct vote_question question = promise_of(2, bob, 1, 1);

	partition_votes_merge(&votes, &carol, 0, &to_bob);
	partition_votes_merge(&votes, &carol, 0, &to_carol);
	CU_ASSERT_EQUAL(judge(&votes, &question).verdict, VOTE_OUTBID);
	question = promise_of(3, bob, 1, 1);
	CU_ASSERT_EQUAL(judge(&votes, &question).verdict, VOTE_YES);
	partition_votes_fini(&votes);
}

static void a_restarted_member_is_not_the_backup_that_it_was(void)
{
	struct partition_votes votes = { 0 };
	struct vote_question question = accept_of(1, 1, alice, carol);

	question.entry.backups[0].generation--;
	CU_ASSERT_EQUAL(judge(&votes, &question).verdict, VOTE_YES);
	CU_ASSERT_EQUAL(partition_votes_of(&votes, 0)->own.epoch, 0);
	question = accept_of(1, 2, alice, carol);
	judge(&votes, &question);
	CU_ASSERT_EQUAL(partition_votes_of(&votes, 0)->own.change, 2);
	partition_votes_fini(&votes);
}

/* ---- one ballot ---- */

static struct vote_answer yes_to(const struct ballot *ballot)
{
	struct vote_question question;

	CU_ASSERT_TRUE_FATAL(ballot_question(ballot, UINT64_MAX, &question));
	return (struct vote_answer){ .kind = question.kind,
				     .verdict = VOTE_YES,
				     .epoch = question.entry.epoch,
				     .change = question.entry.change };
}

static void a_backup_has_to_accept_that_it_is_in_step(void)
{
	const struct partition_entry newest = { 1, 0, alice, { nobody } };
	struct ballot ballot;
	struct vote_answer answer;

	ballot_change(&ballot, 0, 0, &newest, (struct node_life[BACKUP_COUNT_MAX]){ bob });
	answer = yes_to(&ballot);
	ballot_take(&ballot, 0, 0, alice.id, 0, 3, &answer);
	ballot_take(&ballot, 0, 2, carol.id, 0, 3, &answer);
	CU_ASSERT_EQUAL(ballot.state, BALLOT_ACCEPT);
	ballot_take(&ballot, 0, 1, bob.id, 0, 3, &answer);
	CU_ASSERT_EQUAL(ballot.state, BALLOT_DECIDED);
	CU_ASSERT_EQUAL(ballot.entry.change, 1);
}

static void votes_of_members_that_count_others_do_not_count(void)
{
	const struct partition_entry newest = { 1, 1, alice, { bob } };
	struct ballot ballot;
	struct vote_answer answer;

	ballot_claim(&ballot, 0, 0, &newest, &bob, 1);
	ballot_tick(&ballot, 0, 77);
	answer = yes_to(&ballot);
	ballot_take(&ballot, 0, 0, bob.id, 77, 3, &answer);
	ballot_take(&ballot, 0, 2, carol.id, 78, 3, &answer);
	CU_ASSERT_EQUAL(ballot.state, BALLOT_PROMISE);
	ballot_tick(&ballot, 0, 78);
	CU_ASSERT_EQUAL(ballot.yes, 0);
	ballot_take(&ballot, 0, 0, bob.id, 78, 3, &answer);
	ballot_take(&ballot, 0, 2, carol.id, 78, 3, &answer);
	CU_ASSERT_EQUAL(ballot.state, BALLOT_ACCEPT);
}

static void who_is_outbid_asks_for_a_later_epoch(void)
{
	const struct partition_entry newest = { 1, 1, alice, { bob } };
	struct vote_question question;
	struct vote_answer answer;
	struct ballot ballot;

	ballot_claim(&ballot, 0, 0, &newest, &bob, 1);
	answer = yes_to(&ballot);
	answer.verdict = VOTE_OUTBID;
	answer.promised = 6;
	ballot_take(&ballot, 0, 2, carol.id, 0, 3, &answer);
	ballot_tick(&ballot, BALLOT_PATIENCE_MS - 1, 0);
	CU_ASSERT_EQUAL(ballot.entry.epoch, 2);
	ballot_tick(&ballot, BALLOT_PATIENCE_MS, 0);
	CU_ASSERT_EQUAL(ballot.entry.epoch, 7);
	CU_ASSERT_FALSE(ballot_question(&ballot, BALLOT_PATIENCE_MS, &question));
	CU_ASSERT_TRUE(ballot_question(&ballot, 2 * BALLOT_PATIENCE_MS, &question));
}

/* A majority has accepted bob's claim, but carol, whom it names, has won a later epoch without him since. */
static void a_claim_that_its_backup_has_overtaken_ends(void)
{
	const struct partition_entry newest = { 1, 1, alice, { bob, carol } };
	const struct partition_entry later = { 3, 1, carol, { nobody } };
	struct vote_answer answer;
	struct ballot ballot;

	ballot_claim(&ballot, 0, 0, &newest, &bob, 1);
	ballot_amend(&ballot, 0, (struct node_life[BACKUP_COUNT_MAX]){ carol });
	for (uint32_t round = 0; round < 2; round++) {
		answer = yes_to(&ballot);
		ballot_take(&ballot, 0, 0, bob.id, 0, 3, &answer);
		ballot_take(&ballot, 0, 1, alice.id, 0, 3, &answer);
	}
	answer.verdict = VOTE_OUTDATED;
	answer.newest = later;
	ballot_take(&ballot, 0, 2, carol.id, 0, 3, &answer);
	CU_ASSERT_EQUAL(ballot.state, BALLOT_ACCEPT);

	ballot_tick(&ballot, BALLOT_PATIENCE_MS, 0);
	answer = yes_to(&ballot);
	answer.verdict = VOTE_OUTDATED;
	answer.newest = later;
	ballot_take(&ballot, BALLOT_PATIENCE_MS, 1, alice.id, 0, 3, &answer);
	ballot_take(&ballot, BALLOT_PATIENCE_MS, 2, carol.id, 0, 3, &answer);
	CU_ASSERT_EQUAL(ballot.state, BALLOT_LOST);
}

/* ---- everything at once ---- */

#define MEMBER_MAX 5u
#define MESSAGE_MAX 64u

/* One member, which may own the partition, be its backup, or only vote. */
struct member_model {
	struct node_life life;
	bool is_whole;
	uint32_t told; /* bits: whole members that have told it theirs */
	uint64_t generations[MEMBER_MAX];
	uint32_t map_epoch;
	struct partition_votes votes;
	bool is_asking;
	struct ballot ballot;
	bool is_owner;               /* by the newest decision that it took part in */
	struct node_life needed;     /* whose acknowledgement its writes wait for */
	struct node_life taken_from; /* whose writes it applies and acknowledges */
	uint64_t writes;             /* that it has */
};

struct message_model {
	uint32_t from, to;
	uint64_t generation; /* of the receiver: what was sent to an earlier life is lost */
	uint64_t lives;
	bool is_answer;
	struct vote_question question;
	struct vote_answer answer;
};

struct model {
	uint64_t random;
	uint32_t count;
	uint64_t now_ms;
	struct member_model members[MEMBER_MAX];
	uint32_t message_count;
	struct message_model messages[MESSAGE_MAX];
	uint64_t acknowledged;
	uint32_t owners; /* that took the partition without its owner */
	bool is_lost;    /* who alone had everything has died */
};

static uint32_t below(struct model *model, uint32_t bound)
{
	return (uint32_t)(unit_random(&model->random) % bound);
}

static uint64_t lives_of(const struct model *model, const struct member_model *member)
{
	uint64_t lives = 0;

	for (uint32_t i = 0; i < model->count; i++)
		lives = lives * 1000003 + member->generations[i];
	return lives;
}

static uint32_t index_of(const struct node_life *life)
{
	return (uint32_t)life->id - 1;
}

static void post(struct model *model, const struct message_model *message)
{
	uint32_t at = model->message_count < MESSAGE_MAX ? model->message_count++
							 : below(model, MESSAGE_MAX);

	model->messages[at] = *message;
	model->messages[at].generation = model->members[message->to].life.generation;
}

/* The two learn what the other knows of who lives; who has forgotten takes the votes over. */
static void exchange(struct model *model, uint32_t a, uint32_t b)
{
	struct member_model *one = &model->members[a], *other = &model->members[b];
	uint32_t majority = model->count / 2 + 1;

	for (uint32_t i = 0; i < model->count; i++) {
		uint64_t newest = one->generations[i] > other->generations[i]
					  ? one->generations[i]
					  : other->generations[i];

		one->generations[i] = newest;
		other->generations[i] = newest;
	}
	if (one->is_whole || !other->is_whole)
		return;
	partition_votes_merge(&one->votes, &one->life, 0, partition_votes_of(&other->votes, 0));
	one->map_epoch = other->map_epoch > one->map_epoch ? other->map_epoch : one->map_epoch;
	one->told |= 1u << b;
	if ((uint32_t)__builtin_popcount(one->told) >= model->count - majority + 1)
		one->is_whole = true;
}

/* Whether the life has all that was acknowledged, and nobody else has more. */
static void check_has_all(const struct model *model, const struct member_model *member)
{
	CU_ASSERT_EQUAL_FATAL(member->writes, model->acknowledged);
}

static void decided(struct model *model, struct member_model *member)
{
	const struct partition_entry *entry = &member->ballot.entry;

	if (!member->is_owner) {
		CU_ASSERT_TRUE_FATAL(member->writes >= model->acknowledged);
		model->acknowledged = member->writes; /* what was under way is kept */
		model->owners++;
	}
	member->is_owner = true;
	member->needed = entry->backups[0];
	member->map_epoch = entry->epoch;
	member->taken_from = nobody;
}

static void follow_ballot(struct model *model, struct member_model *member)
{
	if (!member->is_asking)
		return;
	if (member->ballot.state == BALLOT_DECIDED)
		decided(model, member);
	if (member->ballot.state == BALLOT_LOST) {
		member->is_owner = false;
		member->taken_from = nobody;
	}
	member->is_asking = member->ballot.state <= BALLOT_ACCEPT;
}

static void ask(struct model *model, uint32_t index)
{
	struct member_model *member = &model->members[index];
	struct message_model message = { .from = index, .lives = lives_of(model, member) };
	struct vote_answer answer;

	if (!member->is_asking || !member->is_whole)
		return;
	ballot_tick(&member->ballot, model->now_ms, message.lives);
	if (!ballot_question(&member->ballot, model->now_ms, &message.question))
		return;
	for (uint32_t i = 0; i < model->count; i++) {
		message.to = i;
		if (i != index && !ballot_has_answer_of(&member->ballot, i))
			post(model, &message);
	}
	partition_votes_judge(&member->votes, &member->life, member->map_epoch, &message.question,
			      &answer);
	ballot_take(&member->ballot, model->now_ms, index, member->life.id, message.lives,
		    model->count, &answer);
	follow_ballot(model, member);
}

static void take_question(struct model *model, const struct message_model *message)
{
	struct member_model *member = &model->members[message->to];
	struct message_model reply = { .from = message->to,
				       .to = message->from,
				       .lives = lives_of(model, member),
				       .is_answer = true };

	if (!member->is_whole || reply.lives != message->lives)
		return;
	partition_votes_judge(&member->votes, &member->life, member->map_epoch, &message->question,
			      &reply.answer);
	post(model, &reply);
}

static void deliver(struct model *model)
{
	uint32_t at = model->message_count > 0 ? below(model, model->message_count) : 0;
	struct message_model message = model->messages[at];
	struct member_model *member = &model->members[message.to];

	if (model->message_count == 0)
		return;
	if (below(model, 10) > 0) /* else it comes again */
		model->messages[at] = model->messages[--model->message_count];
	if (below(model, 10) == 0 || message.generation != member->life.generation)
		return;
	if (!message.is_answer) {
		take_question(model, &message);
	} else if (member->is_asking) {
		ballot_take(&member->ballot, model->now_ms, message.from, message.from + 1,
			    message.lives, model->count, &message.answer);
		follow_ballot(model, member);
	}
}

/* The owner writes: acknowledged when the backup that it needs has it. */
static void write_one(struct model *model, uint32_t index)
{
	struct member_model *member = &model->members[index], *backup;

	if (!member->is_owner)
		return;
	if (member->needed.id == 0) {
		check_has_all(model, member);
		model->acknowledged = ++member->writes;
		return;
	}
	backup = &model->members[index_of(&member->needed)];
	if (!node_life_equals(&backup->life, &member->needed) ||
	    !node_life_equals(&backup->taken_from, &member->life))
		return;
	check_has_all(model, member);
	backup->writes = ++member->writes;
	model->acknowledged = member->writes;
}

static struct partition_entry own_entry(const struct member_model *member)
{
	return partition_votes_of(&member->votes, 0)->own;
}

/* The owner brings somebody in step, or takes its backup out. */
static void change(struct model *model, uint32_t index)
{
	struct member_model *member = &model->members[index];
	struct member_model *other = &model->members[below(model, model->count)];
	struct partition_entry newest = own_entry(member);
	struct node_life backup = nobody;

	if (!member->is_owner || member->is_asking || !member->is_whole)
		return;
	if (member->needed.id == 0) {
		if (other == member || other->is_asking || other->is_owner)
			return;
		other->writes = member->writes;
		other->taken_from = member->life;
		backup = other->life;
		member->needed = backup;
	}
	ballot_change(&member->ballot, model->now_ms, 0, &newest,
		      (struct node_life[BACKUP_COUNT_MAX]){ backup });
	member->is_asking = true;
}

/* A backup thinks that the owner is gone, rightly or not. It takes nothing more of it. */
static void claim(struct model *model, uint32_t index)
{
	struct member_model *member = &model->members[index];
	struct partition_entry newest = own_entry(member);

	if (member->is_owner || member->is_asking || !member->is_whole ||
	    !node_life_equals(&newest.backups[0], &member->life))
		return;
	member->taken_from = nobody;
	ballot_claim(&member->ballot, model->now_ms, 0, &newest, &member->life,
		     partition_votes_of(&member->votes, 0)->promised);
	member->is_asking = true;
}

/* Never so many that a majority has forgotten. Who alone has everything ends the story with its death. */
static void die(struct model *model, uint32_t index)
{
	struct member_model *member = &model->members[index];
	uint32_t forgetful = 0, complete = 0;

	for (uint32_t i = 0; i < model->count; i++) {
		forgetful += !model->members[i].is_whole;
		complete += i != index && model->members[i].writes >= model->acknowledged;
	}
	if (2 * (forgetful + 1) >= model->count)
		return;
	if (complete == 0 || (member->is_owner && member->needed.id == 0)) {
		model->is_lost = true;
		return;
	}
	partition_votes_fini(&member->votes);
	*member = (struct member_model){ .life = { member->life.id, member->life.generation + 1 } };
	member->generations[index] = member->life.generation;
}

static void step_model(struct model *model)
{
	uint32_t index = below(model, model->count), dice = below(model, 100);

	model->now_ms += below(model, 20);
	if (dice < 50)
		deliver(model);
	else if (dice < 70)
		ask(model, index);
	else if (dice < 80)
		write_one(model, index);
	else if (dice < 90)
		exchange(model, index, below(model, model->count));
	else if (dice < 94)
		change(model, index);
	else if (dice < 98)
		claim(model, index);
	else if (below(model, 4) == 0)
		die(model, index);
}

static void begin_model(struct model *model, uint64_t seed)
{
	*model = (struct model){ .random = seed };
	model->count = 3 + below(model, MEMBER_MAX - 2);
	for (uint32_t i = 0; i < model->count; i++) {
		struct member_model *member = &model->members[i];
		const struct vote_question first =
			accept_of(1, 0, (struct node_life){ 1, 1 }, nobody);
		struct vote_answer answer;

		member->life = (struct node_life){ i + 1, 1 };
		member->is_whole = true;
		member->map_epoch = 1;
		for (uint32_t k = 0; k < model->count; k++)
			member->generations[k] = 1;
		partition_votes_judge(&member->votes, &member->life, 1, &first, &answer);
	}
	model->members[0].is_owner = true;
}

static void no_acknowledged_write_is_lost_while_a_life_in_step_is_left(void)
{
	uint64_t owners = 0, writes = 0;

	for (uint64_t seed = 1; seed <= 300; seed++) {
		struct model model;

		begin_model(&model, seed);
		for (uint32_t i = 0; i < 3000 && !model.is_lost; i++)
			step_model(&model);
		owners += model.owners;
		writes += model.acknowledged;
		for (uint32_t i = 0; i < model.count; i++)
			partition_votes_fini(&model.members[i].votes);
	}
	/* it was no idle run */
	CU_ASSERT_TRUE(owners > 300);
	CU_ASSERT_TRUE(writes > 3000);
}

/* ---- a held claim ---- */

/* Two of three members say yes. */
static void agree(struct ballot *ballot, uint64_t lives)
{
	const struct vote_answer answer = yes_to(ballot);

	ballot_take(ballot, 0, 0, bob.id, lives, 3, &answer);
	ballot_take(ballot, 0, 2, carol.id, lives, 3, &answer);
}

static void hold_claim(struct ballot *ballot)
{
	ballot_claim(ballot, 0, 0, &(struct partition_entry){ .epoch = 1 }, &bob, 1);
	ballot_hold(ballot);
}

static void a_held_claim_gathers_promises_and_stops_short_of_accept(void)
{
	struct ballot ballot;

	hold_claim(&ballot);
	CU_ASSERT_FALSE(ballot.is_promised);
	agree(&ballot, 0);
	CU_ASSERT_TRUE(ballot.is_promised);
	CU_ASSERT_EQUAL(ballot.state, BALLOT_PROMISE);
	ballot_go_on(&ballot, 0);
	CU_ASSERT_EQUAL(ballot.state, BALLOT_ACCEPT);
	CU_ASSERT_EQUAL(ballot.yes, 0);
	agree(&ballot, 0);
	CU_ASSERT_EQUAL(ballot.state, BALLOT_DECIDED);
	CU_ASSERT_EQUAL(ballot.entry.epoch, 2);
}

static void a_held_claim_that_goes_on_early_still_needs_its_promises(void)
{
	struct ballot ballot;

	hold_claim(&ballot);
	ballot_go_on(&ballot, 0);
	CU_ASSERT_EQUAL(ballot.state, BALLOT_PROMISE);
	agree(&ballot, 0);
	CU_ASSERT_EQUAL(ballot.state, BALLOT_ACCEPT);
}

static void promises_are_void_when_the_members_change(void)
{
	struct ballot ballot;

	hold_claim(&ballot);
	agree(&ballot, 0);
	ballot_tick(&ballot, 0, 78);
	CU_ASSERT_FALSE(ballot.is_promised);
	ballot_go_on(&ballot, 0);
	CU_ASSERT_EQUAL(ballot.state, BALLOT_PROMISE);
	agree(&ballot, 78);
	CU_ASSERT_EQUAL(ballot.state, BALLOT_ACCEPT);
}

static void a_promised_claim_keeps_its_epoch_against_a_minority(void)
{
	struct vote_answer answer;
	struct ballot ballot;

	hold_claim(&ballot);
	answer = yes_to(&ballot);
	answer.verdict = VOTE_OUTBID;
	answer.promised = 6;
	ballot_take(&ballot, 0, 1, alice.id, 0, 3, &answer);
	agree(&ballot, 0);
	ballot_tick(&ballot, 10 * (uint64_t)BALLOT_PATIENCE_MS, 0);
	CU_ASSERT_TRUE(ballot.is_promised);
	CU_ASSERT_EQUAL(ballot.entry.epoch, 2);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(an_epoch_is_promised_to_one),
		UNIT_TEST(who_does_not_know_the_newest_entry_is_told),
		UNIT_TEST(what_the_map_knows_stands_against_a_claim),
		UNIT_TEST(a_member_that_has_forgotten_promises_no_epoch_again),
		UNIT_TEST(a_restarted_member_is_not_the_backup_that_it_was),
		UNIT_TEST(a_backup_has_to_accept_that_it_is_in_step),
		UNIT_TEST(votes_of_members_that_count_others_do_not_count),
		UNIT_TEST(who_is_outbid_asks_for_a_later_epoch),
		UNIT_TEST(a_claim_that_its_backup_has_overtaken_ends),
		UNIT_TEST(no_acknowledged_write_is_lost_while_a_life_in_step_is_left),
		UNIT_TEST(a_held_claim_gathers_promises_and_stops_short_of_accept),
		UNIT_TEST(a_held_claim_that_goes_on_early_still_needs_its_promises),
		UNIT_TEST(promises_are_void_when_the_members_change),
		UNIT_TEST(a_promised_claim_keeps_its_epoch_against_a_minority),
		{ 0 },
	};

	return unit_run("ballot", tests);
}
