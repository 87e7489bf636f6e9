/* SPDX-License-Identifier: BSD-3-Clause */
/* Names and encodings. */
#include "controlplane/util/json_bytes.h"

#include <limits.h>
#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NAME_SIZE_MAX 64u

static void encoded_name(const char *name, char text[NAME_SIZE_MAX])
{
	snprintf(text, NAME_SIZE_MAX, "%s_base64", name);
}

static json_t *encode(const void *bytes, size_t size)
{
	uint8_t *text = size < INT_MAX / 2 ? malloc((size + 2) / 3 * 4 + 1) : NULL;
	json_t *string;

	if (!text)
		return NULL;
	string = json_stringn_nocheck((const char *)text,
				      (size_t)EVP_EncodeBlock(text, bytes, (int)size));
	free(text);
	return string;
}

int json_bytes_set_base64(json_t *object, const char *name, const void *bytes, size_t size)
{
	char encoded[NAME_SIZE_MAX];

	encoded_name(name, encoded);
	return json_object_set_new(object, encoded, encode(bytes, size));
}

int json_bytes_set(json_t *object, const char *name, const void *bytes, size_t size)
{
	json_t *text = memchr(bytes, 0, size) ? NULL : json_stringn(bytes, size);

	if (text)
		return json_object_set_new(object, name, text);
	return json_bytes_set_base64(object, name, bytes, size);
}

static void *decode(const char *text, size_t text_size, size_t *size)
{
	uint8_t *bytes = text_size < INT_MAX ? malloc(text_size / 4 * 3 + 3) : NULL;
	const int count =
		bytes ? EVP_DecodeBlock(bytes, (const uint8_t *)text, (int)text_size) : -1;
	/* OpenSSL skips blanks at both ends, and takes each '=' for a digit, wherever it stands. */
	const size_t padding = text_size - strcspn(text, "=");

	if (count < 0 || (size_t)count * 4 != text_size * 3 || padding > 2 ||
	    (padding > 0 && text[text_size - 1] != '=')) {
		free(bytes);
		return NULL;
	}
	*size = (size_t)count - padding;
	return bytes;
}

void *json_bytes_get(const json_t *object, const char *name, size_t *size)
{
	const json_t *text = json_object_get(object, name);
	char encoded[NAME_SIZE_MAX];
	void *bytes;

	if (!json_is_string(text)) {
		encoded_name(name, encoded);
		text = json_object_get(object, encoded);
		return json_is_string(text)
			       ? decode(json_string_value(text), json_string_length(text), size)
			       : NULL;
	}
	*size = json_string_length(text);
	bytes = malloc(*size + 1);
	if (bytes)
		memcpy(bytes, json_string_value(text), *size + 1);
	return bytes;
}
