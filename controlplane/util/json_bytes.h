/* SPDX-License-Identifier: BSD-3-Clause */
/* Any bytes in JSON objects: as text where JSON can have them so, else in base64 under a name of its own. */
#ifndef CONTROLPLANE_UTIL_JSON_BYTES_H
#define CONTROLPLANE_UTIL_JSON_BYTES_H

#include <jansson.h>
#include <stddef.h>

/* Sets "NAME" to a string if the bytes are UTF-8 without zeros, else "NAME_base64". 0, or -1: out of memory. */
int json_bytes_set(json_t *object, const char *name, const void *bytes, size_t size);

/* Sets "NAME_base64" whatever the bytes are. */
int json_bytes_set_base64(json_t *object, const char *name, const void *bytes, size_t size);

/* Either of the two, as new bytes that the caller frees. NULL: there is none, or it is not base64, or memory is out. */
void *json_bytes_get(const json_t *object, const char *name, size_t *size);

#endif
