/* SPDX-License-Identifier: BSD-3-Clause */
/* The few control sequences that every terminal knows. */
#include "controlplane/ctl/text/screen.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/signalfd.h>
#include <unistd.h>

#define ENTER "\033[?1049h\033[?25l" /* another page of the terminal, without a cursor */
#define LEAVE "\033[?25h\033[?1049l"
#define HOME "\033[H"
#define REST_OF_LINE "\033[K"
#define REST_OF_SCREEN "\033[J"

#define ROWS_DEFAULT 24u
#define COLUMNS_DEFAULT 80u

/* Keys come one by one, and are not shown. */
static bool take_keys(struct screen *screen)
{
	struct termios raw;

	if (tcgetattr(STDIN_FILENO, &screen->before) != 0)
		return false;
	raw = screen->before;
	raw.c_lflag &= ~(tcflag_t)(ICANON | ECHO);
	raw.c_cc[VMIN] = 1;
	raw.c_cc[VTIME] = 0;
	return tcsetattr(STDIN_FILENO, TCSANOW, &raw) == 0;
}

int screen_open(struct screen *screen, FILE *out)
{
	sigset_t taken;

	sigemptyset(&taken);
	sigaddset(&taken, SIGINT);
	sigaddset(&taken, SIGTERM);
	sigaddset(&taken, SIGHUP);
	sigaddset(&taken, SIGWINCH);
	*screen = (struct screen){ .out = out, .signals = signalfd(-1, &taken, SFD_CLOEXEC) };
	if (screen->signals < 0)
		return -errno;
	sigprocmask(SIG_BLOCK, &taken, &screen->mask_before);
	screen->has_keys = take_keys(screen);
	fputs(ENTER, out);
	fflush(out);
	return 0;
}

void screen_close(struct screen *screen)
{
	fputs(LEAVE, screen->out);
	fflush(screen->out);
	if (screen->has_keys)
		tcsetattr(STDIN_FILENO, TCSANOW, &screen->before);
	close(screen->signals);
	sigprocmask(SIG_SETMASK, &screen->mask_before, NULL);
}

/* Bytes of the first 'columns' characters of a line, which is UTF-8. */
static size_t cut(const char *line, size_t size, uint32_t columns)
{
	size_t at = 0;

	for (; at < size; at++) {
		bool begins = ((unsigned char)line[at] & 0xc0) != 0x80;

		if (begins && columns-- == 0)
			break;
	}
	return at;
}

void screen_write(FILE *out, const char *text, uint32_t rows, uint32_t columns)
{
	fputs(HOME, out);
	for (uint32_t row = 0; row < rows && *text; row++) {
		size_t size = strcspn(text, "\n");

		if (row > 0)
			fputs("\r\n", out);
		fwrite(text, 1, cut(text, size, columns), out);
		fputs(REST_OF_LINE, out);
		text += size + (text[size] == '\n');
	}
	fputs(REST_OF_SCREEN, out);
}

void screen_draw(struct screen *screen, const char *text)
{
	struct winsize size = { 0 };

	ioctl(fileno(screen->out), TIOCGWINSZ, &size);
	screen_write(screen->out, text, size.ws_row ? size.ws_row : ROWS_DEFAULT,
		     size.ws_col ? size.ws_col : COLUMNS_DEFAULT);
	fflush(screen->out);
}

bool screen_wait(struct screen *screen, uint32_t ms)
{
	struct pollfd polls[2] = {
		{ .fd = screen->signals, .events = POLLIN },
		{ .fd = screen->has_keys ? STDIN_FILENO : -1, .events = POLLIN },
	};
	struct signalfd_siginfo signal;
	char key = 'q'; /* of a terminal that is gone */

	if (poll(polls, 2, (int)ms) <= 0)
		return true;
	if (polls[0].revents)
		return read(screen->signals, &signal, sizeof(signal)) == sizeof(signal) &&
		       signal.ssi_signo == SIGWINCH;
	return read(STDIN_FILENO, &key, 1) == 1 && key != 'q' && key != 'Q';
}
