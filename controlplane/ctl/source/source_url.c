/* SPDX-License-Identifier: BSD-3-Clause */
/* A URL is SCHEME://[[USER][:PASSWORD]@]HOST[:PORT][/DATABASE]. */
#include "controlplane/ctl/source/source_url.h"

#include <event2/http.h>
#include <stdlib.h>
#include <string.h>

#include "dataplane/wire/wire_node_address.h"

#define DATABASE_DIGITS_MAX 9u

/* Returns what follows the scheme, or NULL. */
static const char *read_scheme(struct source_url *url, const char *text)
{
	static const char *const names[] = { "memcached", "redis", "valkey" };

	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
		if (strncasecmp(text, names[i], strlen(names[i])) != 0)
			continue;
		text += strlen(names[i]);
		url->is_memcached = i == 0;
		url->port = url->is_memcached ? 11211 : 6379;
		url->has_tls = *text == 's' || *text == 'S';
		text += url->has_tls;
		return strncmp(text, "://", 3) == 0 ? text + 3 : NULL;
	}
	return NULL;
}

static bool decode(const char *text, const char *end, char *to, size_t room)
{
	char *encoded = strndup(text, (size_t)(end - text));
	size_t size = 0;
	char *plain = encoded ? evhttp_uridecode(encoded, 0, &size) : NULL;
	const bool is_good = plain && size < room && strlen(plain) == size;

	if (is_good)
		memcpy(to, plain, size + 1);
	free(encoded);
	free(plain);
	return is_good;
}

static bool read_login(struct source_url *url, const char *text, const char *end)
{
	const char *colon = memchr(text, ':', (size_t)(end - text));

	return decode(text, colon ?: end, url->user, sizeof(url->user)) &&
	       (!colon || decode(colon + 1, end, url->password, sizeof(url->password)));
}

const char *source_url_read(struct source_url *url, const char *text)
{
	const char *end;

	*url = (struct source_url){ .database = SOURCE_ALL_DATABASES };
	text = read_scheme(url, text);
	if (!text)
		return "expected redis://HOST, valkey://HOST or memcached://HOST, or with TLS "
		       "rediss://, valkeys:// or memcacheds://";
	end = strrchr(text, '@');
	if (end && !read_login(url, text, end))
		return "the user or the password is too long, or has a zero byte";
	text = end ? end + 1 : text;
	if (strpbrk(text, "?#,"))
		return "a URL names one server, and takes no parameters; --from may be repeated";
	end = text + strcspn(text, "/");
	if (!node_address_split(text, end, url->host, sizeof(url->host), &url->port))
		return "expected HOST, HOST:PORT or [IPV6]:PORT behind the scheme";
	if (!end[0] || !*++end)
		return NULL;
	if (url->is_memcached || strlen(end) > DATABASE_DIGITS_MAX ||
	    end[strspn(end, "0123456789")])
		return "only the number of a database of Valkey or Redis may follow the host";
	url->database = (int32_t)strtol(end, NULL, 10);
	return NULL;
}

bool source_url_is_likely(const char *word)
{
	return strchr(word, '@') || strstr(word, "://");
}
