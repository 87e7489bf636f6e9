/* SPDX-License-Identifier: BSD-3-Clause */
/* Gives llhttp and its predecessor http-parser one interface. It takes llhttp wherever the system
 * has its header, and the Makefile chooses the library by the same rule.
 */
#ifndef CONTROLPLANE_ADMIN_HTTP_LIBRARY_H
#define CONTROLPLANE_ADMIN_HTTP_LIBRARY_H

#include <stdbool.h>
#include <stddef.h>

/* Both parsers have the fields 'data', 'content_length', 'http_major' and 'http_minor', and their
 * callbacks have the same names.
 *
 * http_library_parse() returns how many bytes it has taken, and sets '*problem' if they are wrong.
 * A callback returns http_library_stop() to leave all further bytes to the next request.
 */
#if __has_include(<llhttp.h>)
#include <llhttp.h>

typedef llhttp_t http_parser;
typedef llhttp_settings_t http_parser_settings;

/* It accepts what http-parser accepts. The caller checks the version and the ends of chunks. */
static inline void http_library_init(http_parser *parser, const http_parser_settings *callbacks)
{
	llhttp_init(parser, HTTP_REQUEST, callbacks);
	llhttp_set_lenient_version(parser, true);
	llhttp_set_lenient_optional_cr_before_lf(parser, true);
	llhttp_set_lenient_spaces_after_chunk_size(parser, true);
}

static inline size_t http_library_parse(http_parser *parser, const http_parser_settings *callbacks,
					const char *bytes, size_t size, const char **problem)
{
	const llhttp_errno_t error = llhttp_execute(parser, bytes, size);

	(void)callbacks;
	if (error == HPE_OK)
		return size;
	if (error == HPE_PAUSED)
		return (size_t)(llhttp_get_error_pos(parser) - bytes);
	*problem = llhttp_get_error_reason(parser);
	return 0;
}

static inline int http_library_stop(http_parser *parser)
{
	(void)parser;
	return HPE_PAUSED;
}

static inline bool http_library_keeps_alive(const http_parser *parser)
{
	return llhttp_should_keep_alive(parser);
}

#else
#include <http_parser.h>

static inline void http_library_init(http_parser *parser, const http_parser_settings *callbacks)
{
	(void)callbacks;
	http_parser_init(parser, HTTP_REQUEST);
}

static inline size_t http_library_parse(http_parser *parser, const http_parser_settings *callbacks,
					const char *bytes, size_t size, const char **problem)
{
	const size_t taken = http_parser_execute(parser, callbacks, bytes, size);
	const enum http_errno error = HTTP_PARSER_ERRNO(parser);

	if (error != HPE_OK && error != HPE_PAUSED)
		*problem = http_errno_description(error);
	return taken;
}

static inline int http_library_stop(http_parser *parser)
{
	http_parser_pause(parser, 1);
	return 0;
}

static inline bool http_library_keeps_alive(const http_parser *parser)
{
	return http_should_keep_alive(parser);
}

#endif

#endif
