/* SPDX-License-Identifier: BSD-3-Clause */
/* The page and the headers that tell a browser what it may do: run its own script, and ask this node. */
#include "controlplane/admin/status_page.h"

#include "status_page_text.h"

void status_page_reply(struct admin_reply *reply)
{
	if (evbuffer_add_reference(reply->text, status_page_text, sizeof(status_page_text) - 1,
				   NULL, NULL) != 0) {
		admin_reply_error(reply, 500, "out of memory");
		return;
	}
	reply->is_constant = true;
	reply->content_type = "text/html; charset=utf-8";
	admin_reply_constant_header(reply, "Content-Security-Policy", status_page_policy);
	admin_reply_constant_header(reply, "X-Content-Type-Options", "nosniff");
	admin_reply_constant_header(reply, "Referrer-Policy", "no-referrer");
}
