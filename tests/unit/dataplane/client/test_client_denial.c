/* SPDX-License-Identifier: BSD-3-Clause */
/* What becomes of a denied write. The handle sends in clear, and each test plays its login. */
#include "tests/unit/dataplane/client/fake_server.h"

#include "tests/unit/unit.h"

static enum godwit_status outcome;

static void note_outcome(void *, const struct godwit_result *result)
{
	outcome = result->status;
}

static bool deny(struct fake_server *fake, struct fake_port *port, const struct wire_header *header,
		 const uint8_t *bytes, size_t size)
{
	fake_server_refuse(fake, port, header, bytes, size, WIRE_DENIED, nullptr, 0);
	return true;
}

/* The node denies one increment, and serves all later requests. */
static struct fake_server *be_denied(void)
{
	const struct godwit_operation increment = {
		.opcode = GODWIT_OP_INCREMENT, .key = "k", .key_size = 1, .has_initial = true
	};
	struct fake_server *fake = fake_server_create(1, 1, 8);

	CU_ASSERT_EQUAL_FATAL(fake_server_open(fake, nullptr), GODWIT_OK);
	fake->client->login.secret_serial = 1;
	fake->intercept = deny;
	outcome = GODWIT_BUSY;
	CU_ASSERT_EQUAL(godwit_submit(fake->client, &increment, note_outcome, nullptr), GODWIT_OK);
	while (outcome == GODWIT_BUSY && !fake->client->login.wants_check)
		client_wait(fake->client, CLIENT_FOREVER);
	fake->intercept = nullptr;
	client_denial_tick(fake->client);
	godwit_process(fake->client);
	CU_ASSERT_EQUAL(outcome, GODWIT_BUSY);
	fake->client->login.wants_check = false;
	return fake;
}

/* Returns the time that the write takes from now on. */
static uint64_t expect_outcome(struct fake_server *fake, enum godwit_status wanted)
{
	uint64_t began_us = fake->now_us, ended_us;

	client_denial_tick(fake->client);
	fake_server_settle(fake);
	CU_ASSERT_EQUAL(outcome, wanted);
	CU_ASSERT_EQUAL(fake->executed, wanted == GODWIT_OK);
	ended_us = fake->now_us;
	fake_server_destroy(fake);
	return ended_us - began_us;
}

static void a_new_secret_gets_the_write_through_once(void)
{
	struct fake_server *fake = be_denied();

	fake->client->login.secret_serial++;
	expect_outcome(fake, GODWIT_OK);
}

static void the_same_secret_is_denied_at_once(void)
{
	CU_ASSERT(expect_outcome(be_denied(), GODWIT_DENIED) < 10000);
}

static void a_refused_new_secret_is_denied_after_one_login(void)
{
	struct fake_server *fake = be_denied();
	struct client_login *login = &fake->client->login;

	login->has_new_secret = true;
	login->status = GODWIT_DENIED;
	client_denial_tick(fake->client);
	godwit_process(fake->client);
	CU_ASSERT_EQUAL(outcome, GODWIT_BUSY);
	login->begun_us = fake->now_us;
	CU_ASSERT(expect_outcome(fake, GODWIT_DENIED) < 10000);
}

static void a_login_without_an_answer_is_awaited_until_the_deadline(void)
{
	struct fake_server *fake = be_denied();

	fake->client->login.has_new_secret = true;
	fake->client->login.status = GODWIT_NO_SERVER;
	CU_ASSERT(expect_outcome(fake, GODWIT_DENIED) > GODWIT_TIMEOUT_MS_DEFAULT * 900);
}

/* The node refuses the new secret, so the session has the former one, which lacks the right. */
static void a_denial_of_the_former_secret_is_not_repeated_for_ever(void)
{
	struct fake_server *fake = be_denied();
	struct client_operation *operation = TAILQ_FIRST(&fake->client->unrouted);
	struct client_session session = { .has_former_ticket = true, .refused_us = UINT64_MAX };

	fake->client->login.secret_us = fake->now_us;
	client_detach(fake->client, operation);
	CU_ASSERT_TRUE(client_denial_hold(fake->client, &session, operation));
	CU_ASSERT_EQUAL(session.refused_us, 0);
	CU_ASSERT_FALSE(client_denial_hold(fake->client, &session, operation));
	fake_server_destroy(fake);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_new_secret_gets_the_write_through_once),
		UNIT_TEST(the_same_secret_is_denied_at_once),
		UNIT_TEST(a_refused_new_secret_is_denied_after_one_login),
		UNIT_TEST(a_login_without_an_answer_is_awaited_until_the_deadline),
		UNIT_TEST(a_denial_of_the_former_secret_is_not_repeated_for_ever),
		{ NULL, NULL },
	};

	return unit_run("client_denial", tests);
}
