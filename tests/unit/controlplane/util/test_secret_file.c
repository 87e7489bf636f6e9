/* SPDX-License-Identifier: BSD-3-Clause */
/* Secrets as people and their tools write them, and files that do not answer. */
#include "controlplane/util/secret_file.h"
#include "tests/unit/unit.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define TOKEN "0123456789abcdef"

static char path[] = "/tmp/godwit-secret-XXXXXX";

static void write_file(const char *bytes, size_t size)
{
	FILE *file = fopen(path, "w");

	CU_ASSERT_PTR_NOT_NULL_FATAL(file);
	CU_ASSERT_EQUAL(fwrite(bytes, 1, size, file), size);
	fclose(file);
}

/* The token in a file of these bytes, "" when there is none. */
static const char *token_in(const char *bytes, size_t size)
{
	static struct secret_token token;
	static struct secret_file file;
	bool more;

	write_file(bytes, size);
	if (secret_file_read(&file, path, 5000) != 0 || secret_token_find(&token, &file, &more))
		return "";
	return token.text;
}

static void a_token_is_found_whatever_stands_around_it(void)
{
	static const char *const files[] = {
		TOKEN,
		TOKEN "\n",
		TOKEN "\r\n",
		TOKEN "  \t\n",
		"  " TOKEN "\n",
		"\n\n" TOKEN "\n",
		"# the token of production\n" TOKEN "\n",
		"\"" TOKEN "\"\n",
		"'" TOKEN "'",
		"\xef\xbb\xbf" TOKEN "\n",
		TOKEN "\r",
		TOKEN "\r\r\n",
		"# Ann\u2019s token\n" TOKEN,
		TOKEN "\nanother line\n",
	};

	for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++)
		CU_ASSERT_STRING_EQUAL(token_in(files[i], strlen(files[i])), TOKEN);
}

static void other_text_is_refused_with_its_line(void)
{
#define BYTES(text) (const char *)(text), sizeof(text) - sizeof((text)[0])
	static const struct {
		const char *bytes;
		size_t size;
		const char *problem;
	} rows[] = {
		{ BYTES(u"\ufeff" TOKEN "\r\n"), "line 1: the line is not text in UTF-8" },
		{ BYTES(u"" TOKEN), "line 1: the line is not text in UTF-8" },
		{ BYTES("\n" TOKEN "\xfc\n"), "line 2: the line is not text in UTF-8" },
		{ BYTES("\r\n# a comment\r" TOKEN "\r"),
		  "line 2: the line has a CR without an LF" },
		{ BYTES("\x1b[32m" TOKEN), "line 1: the line has a control character" },
		{ BYTES("\n\n" TOKEN "\u00a0\n"), "line 3: the line has a no-break space" },
		{ BYTES("\u2018" TOKEN "\u2019"), "line 1: the line has a no-break space" },
		{ BYTES("\ufeff\ufeff" TOKEN), "line 1: the line has a no-break space" },
	};
	static struct secret_token token;
	static struct secret_file file;
	bool more;

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		write_file(rows[i].bytes, rows[i].size);
		CU_ASSERT(secret_file_read(&file, path, 5000) == -EINVAL ||
			  secret_token_find(&token, &file, &more) == -EINVAL);
		CU_ASSERT_PTR_EQUAL(strstr(file.problem, rows[i].problem), file.problem);
		CU_ASSERT_PTR_NULL(strstr(file.problem, TOKEN));
	}
	CU_ASSERT_STRING_EQUAL(token_in(BYTES("gr\u00fc\u00df\u2013\u20ac")),
			       "gr\u00fc\u00df\u2013\u20ac");
}

static void a_token_may_begin_with_a_number_sign(void)
{
	CU_ASSERT_STRING_EQUAL(token_in("#x8kfj2\n", 8), "#x8kfj2");
	CU_ASSERT_STRING_EQUAL(token_in("# to be filled in\n", 18), "");
	CU_ASSERT_STRING_EQUAL(token_in("\n \n", 3), "");
	CU_ASSERT_STRING_EQUAL(token_in("", 0), "");
}

static void a_long_token_is_whole_or_refused(void)
{
	char bytes[SECRET_TOKEN_MAX + 1];

	memset(bytes, 'x', sizeof(bytes));
	CU_ASSERT_EQUAL(strlen(token_in(bytes, SECRET_TOKEN_MAX)), SECRET_TOKEN_MAX);
	CU_ASSERT_STRING_EQUAL(token_in(bytes, SECRET_TOKEN_MAX + 1), "");
}

static void a_shown_token_is_read_like_one_in_a_file(void)
{
	static const char *const shown[] = { TOKEN, " " TOKEN, "\"" TOKEN "\"",
					     "\xef\xbb\xbf" TOKEN };
	struct secret_token token;
	char long_one[SECRET_TOKEN_MAX + 1];

	for (size_t i = 0; i < sizeof(shown) / sizeof(shown[0]); i++) {
		CU_ASSERT_TRUE(secret_token_set(&token, shown[i], strlen(shown[i])));
		CU_ASSERT_STRING_EQUAL(token.text, TOKEN);
	}
	memset(long_one, 'x', sizeof(long_one));
	CU_ASSERT_FALSE(secret_token_set(&token, long_one, sizeof(long_one)));
}

static void what_cannot_be_read_says_why(void)
{
	static struct secret_file file;
	static char large[SECRET_FILE_SIZE_MAX + 1];

	CU_ASSERT_EQUAL(secret_file_read(&file, "/no/such/file", 5000), -ENOENT);
	CU_ASSERT_STRING_EQUAL(file.problem, "No such file or directory");
	CU_ASSERT_EQUAL(secret_file_read(&file, "/tmp", 5000), -EISDIR);
	CU_ASSERT_STRING_EQUAL(file.problem, "Is a directory");
	write_file(large, sizeof(large));
	CU_ASSERT_EQUAL(secret_file_read(&file, path, 5000), -EFBIG);
	secret_file_forget(&file);
	CU_ASSERT_EQUAL(file.text[0], '\0');
}

static void others_who_may_read_are_noticed(void)
{
	static struct secret_file file;

	write_file(TOKEN, 16);
	chmod(path, 0640);
	CU_ASSERT_EQUAL(secret_file_read(&file, path, 5000), 0);
	CU_ASSERT_FALSE(file.is_open_to_all);
	chmod(path, 0644);
	CU_ASSERT_EQUAL(secret_file_read(&file, path, 5000), 0);
	CU_ASSERT_TRUE(file.is_open_to_all);
}

static void *write_to_fifo(void *fifo)
{
	int fd;

	usleep(50000);
	fd = open(fifo, O_WRONLY);
	CU_ASSERT_EQUAL(write(fd, TOKEN, 8), 8);
	usleep(50000);
	CU_ASSERT_EQUAL(write(fd, &TOKEN[8], 8), 8);
	close(fd);
	return NULL;
}

/* As the shell's <(command) is. */
static void a_fifo_is_read_to_its_end_but_not_waited_for_without_end(void)
{
	static struct secret_file file;
	char fifo[] = "/tmp/godwit-secret-XXXXXX";
	time_t begin = time(NULL);
	pthread_t thread;

	CU_ASSERT_PTR_NOT_NULL_FATAL(mkdtemp(fifo));
	rmdir(fifo);
	CU_ASSERT_EQUAL_FATAL(mkfifo(fifo, 0600), 0);
	CU_ASSERT_EQUAL(secret_file_read(&file, fifo, 100), -ETIMEDOUT);
	CU_ASSERT(time(NULL) - begin < 10);
	pthread_create(&thread, NULL, write_to_fifo, fifo);
	CU_ASSERT_EQUAL(secret_file_read(&file, fifo, 20000), 0);
	pthread_join(thread, NULL);
	CU_ASSERT_EQUAL(file.size, 16);
	CU_ASSERT_EQUAL(memcmp(file.text, TOKEN, 16), 0);
	unlink(fifo);
}

int main(void)
{
	static const struct unit_test tests[] = {
		UNIT_TEST(a_token_is_found_whatever_stands_around_it),
		UNIT_TEST(other_text_is_refused_with_its_line),
		UNIT_TEST(a_token_may_begin_with_a_number_sign),
		UNIT_TEST(a_long_token_is_whole_or_refused),
		UNIT_TEST(a_shown_token_is_read_like_one_in_a_file),
		UNIT_TEST(what_cannot_be_read_says_why),
		UNIT_TEST(others_who_may_read_are_noticed),
		UNIT_TEST(a_fifo_is_read_to_its_end_but_not_waited_for_without_end),
		{ NULL, NULL },
	};
	int fd = mkstemp(path), code;

	if (fd < 0)
		return 1;
	close(fd);
	code = unit_run("secret_file", tests);
	unlink(path);
	return code;
}
