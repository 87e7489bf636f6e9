/* SPDX-License-Identifier: BSD-3-Clause */
/* It does not parse the URL, so a mistyped one is hidden too. */
#include "controlplane/ctl/url_login.h"

#include <stdlib.h>
#include <string.h>

void url_login_hide(char *text, const char *url)
{
	const char *login = url ? strstr(url, "://") : NULL;
	const char *end = login ? strrchr(login, '@') : NULL;
	size_t size;

	if (!end)
		return;
	login += strlen("://");
	size = (size_t)(end - login);
	for (; (text = memmem(text, strlen(text), login, size + 1)); text += size + 1)
		memset(text, '*', size);
}

char **url_login_hide_arguments(int argc, char **argv)
{
	size_t size = ((size_t)argc + 1) * sizeof(char *);
	char **copies, *at;

	for (int i = 0; i < argc; i++)
		size += strlen(argv[i]) + 1;
	copies = calloc(1, size);
	if (!copies)
		return NULL;
	at = (char *)(copies + argc + 1);
	for (int i = 0; i < argc; i++) {
		copies[i] = at;
		at = stpcpy(at, argv[i]) + 1;
		url_login_hide(argv[i], copies[i]);
		argv[i] = copies[i];
	}
	return copies;
}
