/* SPDX-License-Identifier: BSD-3-Clause */
/* The lists of clients have the heaviest rows, and name each node that may overlook an old secret. */
#include "controlplane/admin/routes/client_json.h"

#include "tests/unit/failing_memory.h"
#include "tests/unit/unit.h"

static constexpr uint32_t CLIENTS = 100;

/* Returns a set with one user, who has a secret for each letter of 'secrets'. */
static struct users *users_with(const char *secrets)
{
	struct users *users = users_create();

	for (const char *secret = secrets; users && *secret; secret++)
		users_add(users, &(struct user){ .proof = user_proof_of(USER_BY_SECRET, secret, 1),
						 .name = "app" });
	return users;
}

/* The client N sends N requests, and the client 0 has most memory. 1 and 2 have an old secret, and 2
 * is silent.
 */
static json_t *list_of_node(const char *secrets)
{
	struct users *users = users_with(secrets);
	struct census_client clients[CLIENTS];
	json_t *list;

	for (uint32_t i = 0; i < CLIENTS; i++)
		clients[i] = (struct census_client){
			.address = node_address_ipv4(0x0a000000 + i, 9),
			.protocol = "data",
			.secret = i == 1 || i == 2 ? CENSUS_SECRET_OLD : CENSUS_SECRET_NEWEST,
			.is_silent = i == 2,
			.requests = i,
			.held_size = CLIENTS - i,
		};
	list = clients_member_json(
		&(struct client_findings){ clients, CLIENTS, 5000, users, true, false },
		CLIENT_ROWS_DEFAULT);
	users_destroy(users);
	return list;
}

static bool has_rows(const json_t *reply, const char *list, size_t count, const char *first)
{
	const json_t *rows = json_object_get(reply, list);
	const json_t *address = json_object_get(json_array_get(rows, 0), "address");

	return json_array_size(rows) == count && strcmp(json_string_value(address), first) == 0;
}

static void each_list_has_its_heaviest_clients(void)
{
	json_t *answers = json_pack("[{ss so} {ss so}]", "name", "a", "body", list_of_node("ab"),
				    "name", "b", "body", list_of_node("ab"));
	json_t *reply = clients_merge_json(answers, CLIENT_ROWS_DEFAULT);

	CU_ASSERT(has_rows(reply, "by_requests", CLIENT_ROWS_DEFAULT, "10.0.0.99:9"));
	CU_ASSERT(has_rows(reply, "by_memory", CLIENT_ROWS_DEFAULT, "10.0.0.0:9"));
	CU_ASSERT(has_rows(reply, "with_old_secret", 2, "10.0.0.1:9"));
	CU_ASSERT(has_rows(reply, "silent_with_old_secret", 2, "10.0.0.2:9"));
	CU_ASSERT_EQUAL(json_integer_value(json_object_get(reply, "client_count")), 2 * CLIENTS);
	CU_ASSERT_EQUAL(json_array_size(json_object_get(reply, "secrets_unchecked")), 0);
	json_decref(reply);
	json_decref(answers);
}

static void a_removed_secret_is_listed_with_the_old_ones(void)
{
	struct census_client client = { .address = node_address_ipv4(0x0a000007, 9),
					.protocol = "data",
					.secret = CENSUS_SECRET_REMOVED };
	json_t *list = clients_json(&(struct client_findings){ .clients = &client, .count = 1 },
				    CLIENT_ROWS_DEFAULT);
	const json_t *row = json_array_get(json_object_get(list, "with_old_secret"), 0);

	CU_ASSERT_TRUE_FATAL(has_rows(list, "with_old_secret", 1, "10.0.0.7:9"));
	CU_ASSERT_STRING_EQUAL(json_string_value(json_object_get(row, "secret")), "removed");
	json_decref(list);
}

static void the_counts_include_the_rows_that_are_left_out(void)
{
	static struct census_client clients[CLIENTS];
	const struct client_findings findings = { .clients = clients, .count = CLIENTS };

	for (uint32_t i = 0; i < CLIENTS; i++)
		clients[i] = (struct census_client){ .protocol = "data",
						     .secret = CENSUS_SECRET_OLD,
						     .is_silent = i < 30 };
	for (uint32_t is_crowded = 0; is_crowded <= 1; is_crowded++) {
		json_t *answers, *reply;

		clients[CLIENTS / 2].is_crowded = is_crowded;
		answers = json_pack("[{ss so} {ss so}]", "name", "a", "body",
				    clients_member_json(&findings, CLIENT_ROWS_DEFAULT), "name",
				    "b", "body", list_of_node("ab"));
		reply = clients_merge_json(answers, CLIENT_ROWS_DEFAULT);
		CU_ASSERT_EQUAL(json_integer_value(json_object_get(reply, "with_old_secret_count")),
				70 + 1);
		CU_ASSERT_EQUAL(
			json_integer_value(json_object_get(reply, "silent_with_old_secret_count")),
			30 + 1);
		CU_ASSERT_EQUAL(json_is_true(json_object_get(reply, "has_dropped_clients")),
				is_crowded);
		json_decref(reply);
		json_decref(answers);
	}
}

static void nodes_that_cannot_tell_are_named(void)
{
	json_t *answers =
		json_pack("[{ss so} {ss so} {ss ss} {ss s{s[] s[]}} {ss so}]", "name", "outside",
			  "body", list_of_node("ab"), "name", "well", "body", list_of_node("ab"),
			  "name", "down", "error", "no answer", "name", "former", "body", "clients",
			  "with_old_secret", "name", "late", "body", list_of_node("a"));
	json_t *expected = json_pack("[ssss]", "outside", "down", "former", "late");
	json_t *reply;

	json_object_set(json_object_get(json_array_get(answers, 0), "body"), "is_outside",
			json_true());
	reply = clients_merge_json(answers, CLIENT_ROWS_DEFAULT);
	CU_ASSERT(json_equal(json_object_get(reply, "secrets_unchecked"), expected));
	CU_ASSERT_PTR_NOT_NULL(
		strstr(json_string_value(json_object_get(
			       json_array_get(json_object_get(reply, "nodes"), 3), "gap")),
		       "0.7.0"));
	json_decref(reply);
	json_decref(expected);
	json_decref(answers);
}

/* Returns how many of two nodes are unchecked, and frees their lists. */
static size_t count_unchecked(json_t *first, json_t *second)
{
	json_t *answers = json_pack("[{ss so} {ss so}]", "name", "a", "body", first, "name", "b",
				    "body", second);
	json_t *reply = clients_merge_json(answers, CLIENT_ROWS_DEFAULT);
	const size_t count = json_array_size(json_object_get(reply, "secrets_unchecked"));

	json_decref(reply);
	json_decref(answers);
	return count;
}

/* One edit has removed the secret a and added c, so both files have one old secret. */
static void a_node_with_as_many_but_other_old_secrets_cannot_tell(void)
{
	CU_ASSERT_EQUAL(count_unchecked(list_of_node("bc"), list_of_node("ab")), 1);
	CU_ASSERT_EQUAL(count_unchecked(list_of_node("ab"), list_of_node("bc")), 1);
	CU_ASSERT_EQUAL(count_unchecked(list_of_node("a"), list_of_node("b")), 0);
	/* The same lines in another order make another secret old. */
	CU_ASSERT_EQUAL(count_unchecked(list_of_node("ab"), list_of_node("ba")), 1);
}

static void a_node_that_has_just_read_its_users_cannot_tell(void)
{
	struct census_client none[1];
	struct users *users = users_with("ab");
	json_t *list = clients_member_json(
		&(struct client_findings){ .clients = none, .users = users }, CLIENT_ROWS_DEFAULT);

	CU_ASSERT_EQUAL(count_unchecked(list_of_node("ab"), list), 1);
	users_destroy(users);
}

static void a_node_that_has_not_read_its_file_cannot_tell(void)
{
	struct census_client none[1];
	const struct client_findings findings = { .clients = none,
						  .is_settled = true,
						  .has_unread_users = true };

	CU_ASSERT_EQUAL(count_unchecked(list_of_node("a"),
					clients_member_json(&findings, CLIENT_ROWS_DEFAULT)),
			1);
}

static void a_user_with_two_old_secrets_is_named_once(void)
{
	json_t *answers = json_pack("[{ss so}]", "name", "a", "body", list_of_node("abc"));
	json_t *reply = clients_merge_json(answers, CLIENT_ROWS_DEFAULT);
	json_t *expected = json_pack("[s]", "app");

	CU_ASSERT(json_equal(json_object_get(reply, "old_secret_users"), expected));
	json_decref(expected);
	json_decref(reply);
	json_decref(answers);
}

static void a_lack_of_memory_never_empties_a_list(void)
{
	uint32_t failures = 1;

	for (uint32_t successes = 0; failures > 0; successes++) {
		json_t *answers =
			json_pack("[{ss} {ss ss}]", "name", "a", "name", "b", "error", "no answer");
		json_t *reply = nullptr;

		memory_fail_after(successes, false);
		if (json_object_set_new(json_array_get(answers, 0), "body", list_of_node("ab")) ==
		    0)
			reply = clients_merge_json(answers, CLIENT_ROWS_DEFAULT);
		failures = memory_fail_no_more();
		CU_ASSERT(reply || failures > 0);
		CU_ASSERT(!reply ||
			  (has_rows(reply, "with_old_secret", 1, "10.0.0.1:9") &&
			   json_array_size(json_object_get(reply, "secrets_unchecked")) == 1));
		json_decref(reply);
		json_decref(answers);
	}
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(each_list_has_its_heaviest_clients),
		UNIT_TEST(a_removed_secret_is_listed_with_the_old_ones),
		UNIT_TEST(the_counts_include_the_rows_that_are_left_out),
		UNIT_TEST(nodes_that_cannot_tell_are_named),
		UNIT_TEST(a_node_with_as_many_but_other_old_secrets_cannot_tell),
		UNIT_TEST(a_node_that_has_just_read_its_users_cannot_tell),
		UNIT_TEST(a_node_that_has_not_read_its_file_cannot_tell),
		UNIT_TEST(a_user_with_two_old_secrets_is_named_once),
		UNIT_TEST(a_lack_of_memory_never_empties_a_list),
		{ NULL, NULL },
	};

	return unit_run("client_json", tests);
}
