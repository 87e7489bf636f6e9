/* SPDX-License-Identifier: BSD-3-Clause */
/* Turns a packed page of keys into the JSON that GET /v1/keys answers by default. */
#ifndef CONTROLPLANE_ADMIN_KEY_JSON_H
#define CONTROLPLANE_ADMIN_KEY_JSON_H

#include <jansson.h>

/* 'page' has "packed" or "packed_base64" without records, "now_ms" and "next": see key_pack.h.
 * Returns {"keys": [...], "next": ...} as '*size' bytes of indented text, which the caller frees.
 * Returns nullptr if the page is damaged, or without memory.
 */
char *key_json_print(const json_t *page, size_t *size);

#endif
