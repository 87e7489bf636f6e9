/* SPDX-License-Identifier: BSD-3-Clause */
/* A terminal whose whole screen is drawn again and again, and that is afterwards as it was. */
#ifndef CONTROLPLANE_CTL_SCREEN_H
#define CONTROLPLANE_CTL_SCREEN_H

#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <termios.h>

/* Thread safety: one screen per process, by its only thread: signals that end the program are taken while it is open. */
struct screen {
	FILE *out;
	int signals; /* a descriptor that they come by */
	bool has_keys;
	struct termios before;
	sigset_t mask_before;
};

/* Takes the terminal of 'out'. 0, or -errno: nothing changed. */
int screen_open(struct screen *screen, FILE *out);
/* Gives it back. */
void screen_close(struct screen *screen);

/* Shows 'text', whole lines without control characters, as far as the terminal has room. */
void screen_draw(struct screen *screen, const char *text);

/* Waits 'ms', or until the user presses a key or the size changes. False: the user wants to end, by q, Ctrl-C or a signal. */
bool screen_wait(struct screen *screen, uint32_t ms);

/* Writes what of 'text' fits 'rows' lines of 'columns' characters, each after the other from the top left of a terminal. Pure but for 'out'. */
void screen_write(FILE *out, const char *text, uint32_t rows, uint32_t columns);

#endif
