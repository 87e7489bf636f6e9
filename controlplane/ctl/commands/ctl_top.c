/* SPDX-License-Identifier: BSD-3-Clause */
/* godwitctl top: asks one node about all, once or every second. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "controlplane/ctl/admin_client.h"
#include "controlplane/ctl/command.h"
#include "controlplane/ctl/global_options.h"
#include "controlplane/ctl/text/screen.h"
#include "controlplane/ctl/views/top_view.h"

#define INTERVAL_MS 1000u

/* All that is shown, as one object. */
static enum ctl_exit ask(struct ctl *ctl, json_t **replies)
{
	static const char *const names[] = { "cluster", "nodes", "overview", "migrations", "hot" };
	enum ctl_exit code = CTL_OK;

	*replies = json_object();
	for (size_t i = 0; i < sizeof(names) / sizeof(names[0]) && code == CTL_OK; i++) {
		json_t *reply = NULL;
		char path[32];

		snprintf(path, sizeof(path), "/v1/%s", names[i]);
		code = admin_get(ctl, path, &reply);
		if (code == CTL_OK)
			json_object_set_new(*replies, names[i], reply);
	}
	return code;
}

static enum ctl_exit show(struct ctl *ctl)
{
	json_t *replies;
	enum ctl_exit code = ask(ctl, &replies);

	if (code == CTL_OK && ctl->output == CTL_OUTPUT_JSON)
		code = command_print_json(ctl, replies);
	else if (code == CTL_OK && top_view(replies, ctl->out) != 0)
		code = command_fail(ctl, CTL_ERROR, "out of memory");
	json_decref(replies);
	return code;
}

/* What show() prints, to be drawn; a failure is shown as well, for the node may come back. NULL without memory. */
static char *make_page(struct ctl *ctl)
{
	struct ctl page = *ctl;
	char *text = NULL;
	size_t size;

	page.out = open_memstream(&text, &size);
	if (!page.out)
		return NULL;
	page.err = page.out;
	if (show(&page) != CTL_OK)
		fputs("asks again every second; q ends this\n", page.out);
	fclose(page.out);
	return text;
}

static enum ctl_exit run_live(struct ctl *ctl)
{
	struct screen screen;
	bool goes_on = true;

	if (screen_open(&screen, ctl->out) != 0)
		return show(ctl);
	while (goes_on) {
		char *page;

		global_options_follow_playground(ctl);
		page = make_page(ctl);
		if (page)
			screen_draw(&screen, page);
		free(page);
		goes_on = screen_wait(&screen, INTERVAL_MS);
	}
	screen_close(&screen);
	return CTL_OK;
}

static enum ctl_exit run_top(struct ctl *ctl, int argc, char **argv)
{
	bool is_once = command_take_word(&argc, argv, "--once");

	if (argc > 1)
		return command_usage(ctl, "unexpected argument '%s'", argv[1]);
	if (is_once || ctl->watch_ms || ctl->output == CTL_OUTPUT_JSON || !isatty(fileno(ctl->out)))
		return show(ctl);
	return run_live(ctl);
}

const struct command commands_top[] = {
	{ "top", "[--once]", "watch load, latency, memory, migrations and hot keys",
	  "Every second until you press q. --once prints the same once, as it does when the output "
	  "is no terminal.\n"
	  "The second line counts each key once. ITEMS and MEMORY of a node include its replicas. "
	  "The last 3 failovers are shown for ten minutes.\n"
	  "OWNS counts partitions. HITS is the share of reads that found their key, FULL the used "
	  "share of the memory for "
	  "items, BUSY the share of its time\n"
	  "that the busiest worker works. The last table has all workers, the busiest first. BURST "
	  "is the mean number of packets that one finds at once.\n",
	  run_top, COMMAND_LOOKS },
	{ 0 },
};
