/* SPDX-License-Identifier: BSD-3-Clause */
/* The readers of other servers, at moments that a real server cannot be held in. */
#include "tests/unit/controlplane/ctl/played_source.h"
#include "tests/unit/unit.h"

#define SINGLE "$0\r\n\r\n~$10\r\ndb0:keys=1\r\n~"
#define RUN(id) "$9\r\n\nrun_id:" id "\r\n~"
#define REPLICA(id) "$20\r\n\nrole:slave\nrun_id:" id "\r\n~"
#define KEYSPACE "$10\r\ndb0:keys=1\r\n~"
#define MEMCACHED(time, uptime)                                                                    \
	"VERSION 1\r\n~STAT time " time "\r\nSTAT uptime " uptime "\r\nEND\r\n~"
#define HELLO MEMCACHED("9", "5")
#define VALUE "VA 1 f7 t-1\r\nv\r\n~"
#define NO_KEYS "*2\r\n$1\r\n0\r\n*0\r\n~"
#define ONE_KEY "*2\r\n$1\r\n0\r\n*1\r\n$1\r\nk\r\n~"
#define STRING(before, after) "+string\r\n~:1\r\n~:" before "\r\n$1\r\nv\r\n:" after "\r\n~"
#define HASH "+hash\r\n~:1\r\n~:-1\r\n*2\r\n$1\r\nf\r\n$1\r\nv\r\n:-1\r\n~"
#define NODE(epoch) "$33\r\ni a:1 myself,master - 0 0 " epoch " c 0-0\r\n~"

static struct source_item last;
static uint32_t offers;

static void offer(struct source *source, const struct source_item *found)
{
	(void)source;
	last = *found;
	offers++;
}

static bool play(const struct source_reader *reader, const char *script)
{
	offers = 0;
	played_has_breaks = true;
	played_begin(script, strlen(script), offer);
	return reader->read(&played);
}

static void a_hash_with_an_expiring_field_is_left_out(void)
{
	CU_ASSERT(play(&source_of_redis, SINGLE ONE_KEY HASH "*1\r\n:-1\r\n~"));
	CU_ASSERT(offers == 1 && !last.obstacle);
	CU_ASSERT(play(&source_of_redis, SINGLE ONE_KEY HASH "*1\r\n:500\r\n~"));
	CU_ASSERT(offers == 1 && last.obstacle);
	/* The field has expired right after it was read. */
	CU_ASSERT(play(&source_of_redis, SINGLE ONE_KEY HASH "*1\r\n:-2\r\n~+none\r\n~"));
	CU_ASSERT_EQUAL(offers, 0);
}

static void a_value_that_is_replaced_meanwhile_keeps_the_shorter_time(void)
{
	CU_ASSERT(play(&source_of_redis, SINGLE ONE_KEY STRING("500", "-1")));
	CU_ASSERT(offers == 1 && last.item.expires_at_ms != 0);
	CU_ASSERT(play(&source_of_redis, SINGLE ONE_KEY STRING("-1", "0")));
	CU_ASSERT(offers == 1 && last.item.expires_at_ms != 0);
}

static void a_slot_that_has_left_and_returned_is_listed_again(void)
{
	static const char script[] =
		"$18\r\n\ncluster_enabled:1\r\n~" NODE("1") "$0\r\n\r\n~" NO_KEYS NODE(
			"3") "*1\r\n$1\r\nk\r\n~" STRING("-1", "-1") NODE("3") NODE("3") NODE("3");

	CU_ASSERT(play(&source_of_redis, script));
	CU_ASSERT_EQUAL(offers, 1);
}

static void only_a_list_with_its_end_is_complete(void)
{
	CU_ASSERT(play(&source_of_memcached, HELLO "BUSY\r\n~key=k\nEND\r\n~" HELLO VALUE));
	CU_ASSERT(offers == 1 && last.item.flags == 7);
	CU_ASSERT(!play(&source_of_memcached, HELLO "key=k\n~"));
	CU_ASSERT(!play(&source_of_redis, SINGLE "*2\r\n$1\r\n7\r\n*0\r\n~"));
}

static void a_broken_connection_is_resumed_only_with_the_same_process(void)
{
	CU_ASSERT(play(&source_of_redis,
		       RUN("a") KEYSPACE ONE_KEY "!~!~" RUN("a") ONE_KEY STRING("-1", "-1")));
	CU_ASSERT_EQUAL(offers, 1);
	CU_ASSERT(!play(&source_of_redis, RUN("a") KEYSPACE "!~" RUN("b") NO_KEYS));
	CU_ASSERT_PTR_NOT_NULL(strstr(played.access.problem, "has restarted"));
	CU_ASSERT(play(&source_of_memcached,
		       HELLO "key=a\n~!~" HELLO "key=a\nkey=b\nEND\r\n~" HELLO VALUE
			     "!~" MEMCACHED("10", "6") VALUE));
	CU_ASSERT_EQUAL(offers, 2);
	CU_ASSERT(!play(&source_of_memcached, HELLO "!~" MEMCACHED("10", "1") "END\r\n~"));
	CU_ASSERT_PTR_NOT_NULL(strstr(played.access.problem, "has restarted"));
}

static void each_pass_may_read_another_replica(void)
{
	CU_ASSERT(play(&source_of_redis,
		       REPLICA("a") KEYSPACE NO_KEYS REPLICA("b") KEYSPACE NO_KEYS));
	CU_ASSERT(source_of_redis.read(&played));
	CU_ASSERT(!play(&source_of_redis, REPLICA("a") KEYSPACE "!~" REPLICA("b") NO_KEYS));
	CU_ASSERT(play(&source_of_redis, RUN("a") KEYSPACE NO_KEYS RUN("b") KEYSPACE NO_KEYS));
	CU_ASSERT(!source_of_redis.read(&played));
}

static void an_error_does_not_repeat_the_password(void)
{
	static const char script[] = "-ERR invalid password 'sesame'\r\n~";

	played_begin(script, strlen(script), offer);
	strcpy(played.access.url.password, "sesame");
	CU_ASSERT(!source_of_redis.survey(&played));
	CU_ASSERT(strstr(played.access.problem, "invalid") &&
		  !strstr(played.access.problem, "sesame"));
}

static void urls_are_read_or_refused(void)
{
	static const char *const wrong[] = {
		"a:6379",          "http://a",       "redis://",
		"redis://a:70000", "redis://a/x",    "redis://a?db=1",
		"memcached://a/1", "redis://:%00@a", "memcached://a,b"
	};
	struct source_url url;

	for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++)
		CU_ASSERT_PTR_NOT_NULL(source_url_read(&url, wrong[i]));
	CU_ASSERT_PTR_NULL(source_url_read(&url, "valkeys://u%3A:p@/+:%25@[::1]/3"));
	CU_ASSERT(url.has_tls && url.port == 6379 && url.database == 3);
	CU_ASSERT_STRING_EQUAL(url.user, "u:");
	CU_ASSERT_STRING_EQUAL(url.password, "p@/+:%");
	CU_ASSERT_STRING_EQUAL(url.host, "::1");
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_hash_with_an_expiring_field_is_left_out),
		UNIT_TEST(a_value_that_is_replaced_meanwhile_keeps_the_shorter_time),
		UNIT_TEST(a_slot_that_has_left_and_returned_is_listed_again),
		UNIT_TEST(only_a_list_with_its_end_is_complete),
		UNIT_TEST(a_broken_connection_is_resumed_only_with_the_same_process),
		UNIT_TEST(each_pass_may_read_another_replica),
		UNIT_TEST(an_error_does_not_repeat_the_password),
		UNIT_TEST(urls_are_read_or_refused),
		{ 0 },
	};

	return unit_run("source", tests);
}
