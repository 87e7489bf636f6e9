/* SPDX-License-Identifier: BSD-3-Clause */
/* Takes a lock, renews it after each step of its work, and releases it. A step ends with a line of input. Usage: lock ADDRESS */
#include <godwit.h>
#include <stdio.h>
#include <string.h>

#define KEY "lock:report"
#define TTL_MS 30000

static enum godwit_status work_under_lock(struct godwit *client)
{
	struct godwit_result held;
	enum godwit_status status = godwit_add(client, KEY, strlen(KEY), "", 0, TTL_MS, &held);
	char line[80];

	/* Unlike godwit_touch(), godwit_cas() renews the lock only if this program still holds it.
	 * Each renewal changes held.version. Work that needs a fencing token keeps the first one.
	 */
	while (status == GODWIT_OK && fgets(line, sizeof(line), stdin))
		status = godwit_cas(client, KEY, strlen(KEY), held.version, "", 0, TTL_MS, &held);
	if (status != GODWIT_OK)
		return status;
	return godwit_delete(client, KEY, strlen(KEY), held.version, NULL);
}

int main(int argc, char **argv)
{
	struct godwit *client;
	enum godwit_status status;

	status = godwit_open(&client, argc > 1 ? argv[1] : "127.0.0.1", NULL);
	if (status == GODWIT_OK) {
		status = work_under_lock(client);
		godwit_close(client);
	}
	if (status == GODWIT_OK)
		puts("done");
	else if (status == GODWIT_EXISTS_ALREADY)
		puts("somebody else holds the lock");
	else if (status == GODWIT_VERSION_MISMATCH || status == GODWIT_NOT_FOUND)
		puts("the lock has expired");
	else
		fprintf(stderr, "lock: %s\n", godwit_status_text(status));
	return status != GODWIT_OK;
}
