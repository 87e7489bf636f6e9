/* SPDX-License-Identifier: BSD-3-Clause */
/* Reads a login's secret file by its path each time, so a renamed file or a new link is followed. */
#include "dataplane/client_tls/tls_secret.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Returns the size of the file's text, or -errno. A pipe gives -ESPIPE, because it can be read only
 * once. timed_read() is of no use here, because it starts a thread.
 */
static ssize_t read_text(const char *path, struct secret_file *file)
{
	const int fd = open(path, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	ssize_t size;

	if (fd < 0)
		return -errno;
	size = pread(fd, file->text, sizeof(file->text), 0);
	if (size < 0)
		size = -errno;
	else if (size == sizeof(file->text) && pread(fd, &(char){}, 1, size) > 0)
		size = -EFBIG;
	close(fd);
	return size;
}

static bool read_newest(struct tls_secret *secret)
{
	struct secret_file file;
	struct secret_token token;
	bool has_more;
	const int result = secret_file_take(&file, read_text(secret->path, &file))
				   ?: secret_token_find(&token, &file, &has_more);

	secret->problem[0] = '\0';
	if (result == 0)
		secret->newest = token;
	else
		snprintf(secret->problem, sizeof(secret->problem),
			 "cannot use the secret file %.280s: %s", secret->path,
			 result == -ESPIPE ? "it is a pipe, which cannot be read again"
					   : file.problem);
	secret_file_forget(&file);
	explicit_bzero(&token, sizeof(token));
	return result == 0;
}

void tls_secret_init(struct tls_secret *secret, const char *text)
{
	secret->sent.size = strcspn(text, "\r\n");
	memcpy(secret->sent.text, text, secret->sent.size);
}

bool tls_secret_init_by_file(struct tls_secret *secret, const char *path)
{
	snprintf(secret->problem, sizeof(secret->problem), "out of memory");
	secret->path = strdup(path);
	if (!secret->path || !read_newest(secret))
		return false;
	secret->granted = secret->newest;
	secret->serial = 1;
	return true;
}

void tls_secret_fini(struct tls_secret *secret)
{
	free(secret->path);
	explicit_bzero(secret, sizeof(*secret));
}

uint32_t tls_secret_check(struct tls_secret *secret)
{
	if (!secret->path)
		return 0;
	read_newest(secret);
	return secret->serial + (strcmp(secret->newest.text, secret->granted.text) != 0);
}

void tls_secret_begin_fetch(struct tls_secret *secret)
{
	if (!secret->path)
		return;
	read_newest(secret);
	secret->sent = secret->newest;
}

void tls_secret_on_ticket(struct tls_secret *secret)
{
	if (!secret->path || strcmp(secret->sent.text, secret->granted.text) == 0)
		return;
	secret->granted = secret->sent;
	secret->serial++;
}
