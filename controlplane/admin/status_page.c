/* SPDX-License-Identifier: BSD-3-Clause */
/* The page and the headers that tell a browser what it may do: run its own script, and ask this node. */
#include "controlplane/admin/status_page.h"

#include <assert.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* The frame has these two marks, in this order. The style and the script take their places. */
static constexpr char STYLE_MARK[] = "/* page.css */";
static constexpr char SCRIPT_MARK[] = "/* page.js */";

static const unsigned char frame[] = {
#embed "page/page.html" suffix(, '\0')
};

static const unsigned char style[] = {
#embed "page/page.css" suffix(, '\0')
};

/* The files form one module. While it loads, a file may use only the files above it. */
static const unsigned char script[] = {
#embed "page/text.js" suffix(, '\n', )
#embed "page/elements.js" suffix(, '\n', )
#embed "page/owners.js" suffix(, '\n', )
#embed "page/node.js" suffix(, '\n', )
#embed "page/overview.js" suffix(, '\n', )
#embed "page/plots.js" suffix(, '\n', )
#embed "page/partitions.js" suffix(, '\n', )
#embed "page/nodes.js" suffix(, '\n', )
#embed "page/standing.js" suffix(, '\n', )
#embed "page/problems.js" suffix(, '\n', )
#embed "page/links.js" suffix(, '\n', )
#embed "page/load.js" suffix(, '\n', )
#embed "page/moves.js" suffix(, '\n', )
#embed "page/page.js" suffix(, '\0')
};

struct status_page {
	char *text;
	size_t size;
	char *policy;
};

/* A policy names a script or a style by its SHA-256 in base64. */
struct source_hash {
	char text[sodium_base64_ENCODED_LEN(crypto_hash_sha256_BYTES,
					    sodium_base64_VARIANT_ORIGINAL)];
};

static struct source_hash hash_source(const unsigned char *source)
{
	unsigned char digest[crypto_hash_sha256_BYTES];
	struct source_hash hash;

	crypto_hash_sha256(digest, source, strlen((const char *)source));
	sodium_bin2base64(hash.text, sizeof(hash.text), digest, sizeof(digest),
			  sodium_base64_VARIANT_ORIGINAL);
	return hash;
}

static char *make_policy(void)
{
	char *policy;
	int size = asprintf(&policy,
			    "default-src 'none'; script-src 'sha256-%s'; style-src 'sha256-%s'; "
			    "img-src data:; connect-src 'self'; base-uri 'none'; "
			    "form-action 'none'; frame-ancestors 'none'",
			    hash_source(script).text, hash_source(style).text);

	return size < 0 ? nullptr : policy;
}

static char *make_text(void)
{
	const char *head = (const char *)frame, *head_end = strstr(head, STYLE_MARK);
	const char *body, *body_end;
	char *text;
	int size;

	assert(head_end);
	body = head_end + strlen(STYLE_MARK);
	body_end = strstr(body, SCRIPT_MARK);
	assert(body_end);
	size = asprintf(&text, "%.*s%s%.*s%s%s", (int)(head_end - head), head, style,
			(int)(body_end - body), body, script, body_end + strlen(SCRIPT_MARK));
	return size < 0 ? nullptr : text;
}

struct status_page *status_page_create(void)
{
	struct status_page *page = malloc(sizeof(*page));

	if (!page)
		return nullptr;
	*page = (struct status_page){ .text = make_text(), .policy = make_policy() };
	if (!page->text || !page->policy) {
		status_page_destroy(page);
		return nullptr;
	}
	page->size = strlen(page->text);
	return page;
}

void status_page_destroy(struct status_page *page)
{
	if (!page)
		return;
	free(page->text);
	free(page->policy);
	free(page);
}

void status_page_reply(void *context, struct admin_reply *reply)
{
	const struct status_page *page = context;

	if (evbuffer_add_reference(reply->text, page->text, page->size, nullptr, nullptr) != 0) {
		admin_reply_error(reply, 500, "out of memory");
		return;
	}
	reply->is_constant = true;
	reply->content_type = "text/html; charset=utf-8";
	admin_reply_constant_header(reply, "Content-Security-Policy", page->policy);
	admin_reply_constant_header(reply, "X-Content-Type-Options", "nosniff");
	admin_reply_constant_header(reply, "Referrer-Policy", "no-referrer");
}
