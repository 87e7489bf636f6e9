/* SPDX-License-Identifier: BSD-3-Clause */
/* The status page's contract: who gets it and who does not, and that a browser runs nothing but what is in it. */
#include "controlplane/admin/status_page.h"

#include <event2/http.h>
#include <glob.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>
#include <unistd.h>

#include "tests/unit/unit.h"

#define BROWSER "text/html,application/xhtml+xml,application/xml;q=0.9,image/webp,*/*;q=0.8"

static struct world world;
static struct log quiet;
static struct admin_reply reply;
static struct status_page *page;

/* A server on loopback, with 'token_file' if that is not "". */
static struct admin_http *open_server(struct event_base *base, const char *token_file)
{
	const struct admin_http_options options = { node_address_ipv4(0x7f000001, 0), token_file,
						    .log = &quiet };
	struct admin_http *http = NULL;
	char error[256];

	CU_ASSERT_EQUAL_FATAL(admin_http_create(&http, base, &options, error, sizeof(error)), 0);
	admin_http_set_page(http, status_page_reply, page);
	return http;
}

/* The status of the reply to a request with an Accept header, NULL = none; 0 is success. */
static int status_of(const struct admin_http *http, struct admin_call call, const char *accept)
{
	struct evkeyvalq headers;

	TAILQ_INIT(&headers);
	if (accept)
		evhttp_add_header(&headers, "Accept", accept);
	call.headers = &headers;
	call.is_method_known = true;
	json_decref(reply.json);
	if (reply.text)
		evbuffer_free(reply.text);
	reply = (struct admin_reply){ .text = evbuffer_new() };
	admin_http_call(http, &call, &reply);
	evhttp_clear_headers(&headers);
	return reply.status;
}

static void forget_reply(void)
{
	json_decref(reply.json);
	evbuffer_free(reply.text);
	reply = (struct admin_reply){ 0 };
}

static bool is_page(void)
{
	return reply.content_type && strcmp(reply.content_type, "text/html; charset=utf-8") == 0;
}

static void browsers_get_the_page_and_programs_what_they_always_got(void)
{
	const struct admin_call root = { .method = ADMIN_GET, .path = "/" };
	const struct admin_call order = { .method = ADMIN_POST, .path = "/" };
	const struct admin_call other = { .method = ADMIN_GET, .path = "/index.html" };
	struct event_base *base = event_base_new();
	struct admin_http *http = open_server(base, "");

	CU_ASSERT_EQUAL(status_of(http, root, BROWSER), 0);
	CU_ASSERT_TRUE(is_page());
	CU_ASSERT_EQUAL(status_of(http, root, "*/*"), 404);
	CU_ASSERT_PTR_NOT_NULL(reply.json);
	CU_ASSERT_EQUAL(status_of(http, root, "application/json"), 404);
	CU_ASSERT_EQUAL(status_of(http, root, NULL), 404);
	CU_ASSERT_EQUAL(status_of(http, order, BROWSER), 404);
	CU_ASSERT_EQUAL(status_of(http, other, BROWSER), 404);
	forget_reply();
	admin_http_destroy(http);
	event_base_free(base);
}

static void a_page_of_another_host_does_not_get_it(void)
{
	const struct admin_call call = { .method = ADMIN_GET, .path = "/", .host = "evil.example" };
	struct event_base *base = event_base_new();
	struct admin_http *http = open_server(base, "");

	CU_ASSERT_EQUAL(status_of(http, call, BROWSER), 403);
	CU_ASSERT_FALSE(is_page());
	forget_reply();
	admin_http_destroy(http);
	event_base_free(base);
}

/* The page has to ask for the token, so it comes without one; nothing else does. */
static void only_the_page_comes_without_the_token(void)
{
	const struct admin_call root = { .method = ADMIN_GET, .path = "/" };
	const struct admin_call status = { .method = ADMIN_GET, .path = "/v1/status" };
	char path[] = "/tmp/godwit-token-XXXXXX";
	struct event_base *base = event_base_new();
	struct admin_http *http;
	int file = mkstemp(path);

	CU_ASSERT_EQUAL(write(file, "0123456789abcdef\n", 17), 17);
	close(file);
	http = open_server(base, path);
	CU_ASSERT_EQUAL(status_of(http, root, BROWSER), 0);
	CU_ASSERT_TRUE(is_page());
	CU_ASSERT_EQUAL(status_of(http, root, "*/*"), 401);
	CU_ASSERT_EQUAL(status_of(http, status, BROWSER), 401);
	forget_reply();
	admin_http_destroy(http);
	event_base_free(base);
	unlink(path);
}

/* ---- what is in it ---- */

static char *text; /* of the page */

static const char *header(const char *name)
{
	for (uint32_t i = 0; i < reply.header_count; i++) {
		if (strcmp(reply.headers[i].name, name) == 0)
			return reply.headers[i].constant;
	}
	return "";
}

static void load_page(void)
{
	size_t size;

	reply = (struct admin_reply){ .text = evbuffer_new() };
	status_page_reply(page, &reply);
	size = evbuffer_get_length(reply.text);
	text = calloc(1, size + 1);
	evbuffer_copyout(reply.text, text, size);
}

static void forget_page(void)
{
	free(text);
	forget_reply();
}

/* Whether the policy allows what stands between the two tags, which are there once. */
static bool is_allowed(const char *start, const char *end, const char *directive)
{
	char hash[64], expected[128];
	uint8_t digest[crypto_hash_sha256_BYTES];
	const char *from = strstr(text, start);
	const char *to = from ? strstr(from, end) : NULL;

	if (!to || strstr(to, start))
		return false;
	from += strlen(start);
	crypto_hash_sha256(digest, (const uint8_t *)from, (size_t)(to - from));
	sodium_bin2base64(hash, sizeof(hash), digest, sizeof(digest),
			  sodium_base64_VARIANT_ORIGINAL);
	snprintf(expected, sizeof(expected), "%s 'sha256-%s'; ", directive, hash);
	return strstr(header("Content-Security-Policy"), expected) != NULL;
}

static void a_browser_runs_nothing_but_what_is_in_the_page(void)
{
	load_page();
	CU_ASSERT_TRUE(is_allowed("<script type=\"module\">", "</script>", "script-src"));
	CU_ASSERT_TRUE(is_allowed("<style>", "</style>", "style-src"));
	CU_ASSERT_PTR_NOT_NULL(strstr(header("Content-Security-Policy"), "default-src 'none'; "));
	CU_ASSERT_PTR_NOT_NULL(strstr(header("Content-Security-Policy"), "connect-src 'self'; "));
	CU_ASSERT_PTR_NOT_NULL(strstr(header("Content-Security-Policy"), "frame-ancestors 'none'"));
	CU_ASSERT_STRING_EQUAL(header("X-Content-Type-Options"), "nosniff");
	forget_page();
}

/* A new script must be added to the list in status_page.c. */
static void every_script_and_style_is_in_the_page_whole(void)
{
	glob_t files;

	load_page();
	CU_ASSERT_EQUAL_FATAL(
		glob("controlplane/admin/page/*.{js,css}", GLOB_BRACE, nullptr, &files), 0);
	for (size_t i = 0; i < files.gl_pathc; i++) {
		FILE *file = fopen(files.gl_pathv[i], "re");
		char *content = nullptr;
		size_t capacity = 0;

		CU_ASSERT_PTR_NOT_NULL_FATAL(file);
		CU_ASSERT_FATAL(getdelim(&content, &capacity, '\0', file) > 0);
		CU_ASSERT_PTR_NOT_NULL(strstr(text, content));
		free(content);
		fclose(file);
	}
	CU_ASSERT_PTR_NOT_NULL(strstr(text, "</script>\n</body>\n</html>\n"));
	globfree(&files);
	forget_page();
}

/* Names that look like markup stay text because there is no call that would read them as markup. */
static void nothing_becomes_markup_and_nothing_comes_from_elsewhere(void)
{
	static const char *const banned[] = { "innerHTML",      "outerHTML", "insertAdjacentHTML",
					      "document.write", "eval(",     "src=",
					      "@import",        "url(",      "https://" };

	load_page();
	for (size_t i = 0; i < sizeof(banned) / sizeof(banned[0]); i++)
		CU_ASSERT_PTR_NULL(strstr(text, banned[i]));
	forget_page();
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(browsers_get_the_page_and_programs_what_they_always_got),
		UNIT_TEST(a_page_of_another_host_does_not_get_it),
		UNIT_TEST(only_the_page_comes_without_the_token),
		UNIT_TEST(a_browser_runs_nothing_but_what_is_in_the_page),
		UNIT_TEST(every_script_and_style_is_in_the_page_whole),
		UNIT_TEST(nothing_becomes_markup_and_nothing_comes_from_elsewhere),
		{ NULL, NULL },
	};
	int result;

	page = status_page_create();
	if (!page)
		abort();
	world_os_init(&world);
	quiet = (struct log){ stderr, LOG_LEVEL_ERROR, &world };
	result = unit_run("status_page", tests);
	status_page_destroy(page);
	return result;
}
