/* SPDX-License-Identifier: BSD-3-Clause */
/* Options from a YAML file: its nodes with their lines, walked along the table's sections. */
#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <yaml.h>

#include "controlplane/config/options.h"
#include "controlplane/util/pipe_copy.h"
#include "controlplane/util/printable.h"
#include "dataplane/access/access_text_file.h"

#define KEY_SIZE 128u
#define LIST_SIZE 1280u /* a list as one text */
/* libyaml sets no limits, and takes a time that grows with the square of the depth. */
#define FILE_SIZE_MAX (256u << 10)
#define DEPTH_MAX 32u

/* One file being read. */
struct reading {
	struct options *options;
	const char *path;
	FILE *errors;
	yaml_document_t *document;
	uint32_t mistakes;
};

__attribute__((format(printf, 4, 5))) static void mistake(struct reading *reading, size_t line,
							  const char *key, const char *format, ...)
{
	va_list arguments;

	fputs(reading->path, reading->errors);
	if (line > 0)
		fprintf(reading->errors, ":%zu", line);
	fprintf(reading->errors, ": %s%s", key, *key ? ": " : "");
	va_start(arguments, format);
	vfprintf(reading->errors, format, arguments);
	va_end(arguments);
	fputc('\n', reading->errors);
	options_note_mistake(reading->options, key);
	reading->mistakes++;
}

static size_t line_of(const yaml_node_t *node)
{
	return node->start_mark.line + 1;
}

static const char *scalar_text(const yaml_node_t *node)
{
	return (const char *)node->data.scalar.value;
}

/* A list [1, 2-3] is the same as the text "1,2-3", and an empty one as "none". False when an entry is no scalar, or the text
 * gets too long.
 */
static bool join_list(const struct reading *reading, const yaml_node_t *node, char *text,
		      size_t text_size)
{
	const yaml_node_item_t *item = node->data.sequence.items.start;
	size_t used = 0;

	text[0] = '\0';
	for (; item < node->data.sequence.items.top; item++) {
		const yaml_node_t *entry = yaml_document_get_node(reading->document, *item);

		if (!entry || entry->type != YAML_SCALAR_NODE)
			return false;
		used += (size_t)snprintf(text + used, text_size - used, "%s%s", used ? "," : "",
					 scalar_text(entry));
		if (used >= text_size)
			return false;
	}
	if (used == 0)
		snprintf(text, text_size, "none");
	return true;
}

static enum option_form form_of(const yaml_node_t *node)
{
	if (node->tag && ((node->tag[0] == '!' && node->tag[1]) ||
			  strcmp((const char *)node->tag, "tag:yaml.org,2002:binary") == 0))
		return OPTION_FORM_TAGGED;
	if (node->type != YAML_SCALAR_NODE)
		return OPTION_FORM_LIST;
	if (node->data.scalar.style != YAML_PLAIN_SCALAR_STYLE)
		return OPTION_FORM_QUOTED;
	return node->end_mark.line > node->start_mark.line ? OPTION_FORM_FOLDED : OPTION_FORM_PLAIN;
}

static void read_option(struct reading *reading, const char *key, size_t line,
			const yaml_node_t *node)
{
	struct option_origin before = options_origin(reading->options, key);
	char expected[OPTION_EXPECTED_SIZE], list[LIST_SIZE];
	const char *text = list;

	if (before.source == reading->path) {
		mistake(reading, line, key, "given twice, first in line %u", before.line);
		return;
	}
	if (node->type == YAML_SCALAR_NODE) {
		text = scalar_text(node);
	} else if (node->type == YAML_MAPPING_NODE ||
		   !join_list(reading, node, list, sizeof(list))) {
		mistake(reading, line, key, "expected %s, not a %s",
			options_expected(key, expected),
			node->type == YAML_MAPPING_NODE ? "section" : "list like this");
		return;
	}
	if (node->type == YAML_SCALAR_NODE && strlen(text) != node->data.scalar.length)
		mistake(reading, line, key, "the value would end at its \\0: remove that");
	else if (options_set_as(reading->options, key, text, form_of(node),
				(struct option_origin){ reading->path, (uint32_t)line },
				reading->errors) != 0)
		reading->mistakes++;
}

static void read_section(struct reading *reading, const char *section, const yaml_node_t *node);

static void read_pair(struct reading *reading, const char *section, const yaml_node_t *name,
		      const yaml_node_t *value)
{
	char key[KEY_SIZE];

	if (name->type != YAML_SCALAR_NODE) {
		mistake(reading, line_of(name), section, "expected a name before the colon");
		return;
	}
	snprintf(key, sizeof(key), "%s%s%.64s", section, *section ? "." : "", scalar_text(name));
	if (options_has_key(key)) {
		read_option(reading, key, line_of(name), value);
	} else if (!options_has_section(key)) {
		fprintf(reading->errors, "%s:%zu: ", reading->path, line_of(name));
		options_refuse_unknown(reading->options, key, reading->errors);
		reading->mistakes++;
	} else if (value->type == YAML_MAPPING_NODE) {
		read_section(reading, key, value);
	} else if (value->type != YAML_SCALAR_NODE) {
		mistake(reading, line_of(name), key, "is a section: expected keys under it");
	} else if (*scalar_text(value)) {
		char shown[KEY_SIZE];

		mistake(reading, line_of(value), key,
			"is a section: expected keys under it, not '%s'",
			printable_ascii(shown, sizeof(shown), scalar_text(value),
					value->data.scalar.length));
	}
}

/* The recursion is as deep as the table's longest key, whatever the file. */
static void read_section(struct reading *reading, const char *section, const yaml_node_t *node)
{
	const yaml_node_pair_t *pair = node->data.mapping.pairs.start;

	for (; pair < node->data.mapping.pairs.top; pair++)
		read_pair(reading, section, yaml_document_get_node(reading->document, pair->key),
			  yaml_document_get_node(reading->document, pair->value));
}

static void read_document(struct reading *reading)
{
	const yaml_node_t *root = yaml_document_get_root_node(reading->document);

	if (root->type == YAML_MAPPING_NODE)
		read_section(reading, "", root);
	else if (root->type != YAML_SCALAR_NODE || *scalar_text(root))
		mistake(reading, line_of(root), "", "expected sections such as 'data:'");
}

/* The library tells only the offset of a byte that it cannot decode. */
static size_t line_at(const yaml_parser_t *parser, size_t offset)
{
	size_t line = 1;

	for (size_t i = 0; i < offset && parser->input.string.start + i < parser->input.string.end;
	     i++)
		line += parser->input.string.start[i] == '\n';
	return line;
}

/* YAML takes a no-break space for a letter, and often stumbles only in the next line. So this shows
 * the last characters outside ASCII up to line 'last', except in comments. It shows no more of their
 * line, because the file may be one with secrets that was named by mistake.
 */
static void show_non_ascii(struct reading *reading, const yaml_parser_t *parser, size_t last)
{
	const unsigned char *at = parser->input.string.start, *found = nullptr;
	char shown[PRINTABLE_ASCII_SIZE(3)];
	size_t line = 1, found_line = 0, size = 0;
	bool is_comment = false;

	at += text_file_mark_size((const char *)at, (size_t)(parser->input.string.end - at));
	for (; at < parser->input.string.end && line <= last; line += *at++ == '\n') {
		is_comment = *at == '#' || (is_comment && *at != '\n');
		if (is_comment || *at <= 0x7f)
			continue;
		size = found && at == found + size ? size + 1 : 1;
		found = at + 1 - size;
		found_line = line;
	}
	if (found && parser->encoding == YAML_UTF8_ENCODING)
		mistake(reading, found_line, "",
			"the cause may be '%s' in this line: " OPTIONS_ESCAPES,
			printable_ascii(shown, sizeof(shown), found, size));
}

/* What YAML's library says of two frequent mistakes helps nobody. */
static void report_syntax(struct reading *reading, const yaml_parser_t *parser)
{
	const yaml_mark_t *mark =
		parser->problem_mark.line ? &parser->problem_mark : &parser->context_mark;

	if (parser->error == YAML_SCANNER_ERROR && *parser->buffer.pointer == '\t')
		mistake(reading, parser->mark.line + 1, "",
			"not valid YAML: there is a tab in column %zu; indent with spaces",
			parser->mark.column + 1);
	else if (parser->error == YAML_READER_ERROR)
		mistake(reading, line_at(parser, parser->problem_offset), "",
			"not valid YAML: byte %zu is not text (%s): save the file as UTF-8",
			parser->problem_offset + 1, parser->problem);
	else
		mistake(reading, mark->line + 1, "", "not valid YAML: %s",
			parser->problem ? parser->problem : "out of memory");
	if (parser->error != YAML_READER_ERROR)
		show_non_ascii(reading, parser, mark->line + 1);
}

/* Loads the next document; false at the end of the file or after a mistake was reported. */
static bool load_document(struct reading *reading, yaml_parser_t *parser)
{
	if (!yaml_parser_load(parser, reading->document)) {
		report_syntax(reading, parser);
		return false;
	}
	if (yaml_document_get_root_node(reading->document))
		return true;
	yaml_document_delete(reading->document);
	return false;
}

/* Other mistakes are found when the text is loaded. */
static bool is_too_deep(struct reading *reading, const unsigned char *text, size_t size)
{
	yaml_parser_t parser;
	yaml_event_t event;
	uint32_t depth = 0;
	bool is_over = false;

	if (!yaml_parser_initialize(&parser))
		return false;
	yaml_parser_set_input_string(&parser, text, size);
	while (!is_over && yaml_parser_parse(&parser, &event)) {
		depth += event.type == YAML_SEQUENCE_START_EVENT ||
			 event.type == YAML_MAPPING_START_EVENT;
		depth -= event.type == YAML_SEQUENCE_END_EVENT ||
			 event.type == YAML_MAPPING_END_EVENT;
		if (depth > DEPTH_MAX)
			mistake(reading, event.start_mark.line + 1, "",
				"lists and sections are nested more than %u deep", DEPTH_MAX);
		is_over = depth > DEPTH_MAX || event.type == YAML_STREAM_END_EVENT;
		yaml_event_delete(&event);
	}
	yaml_parser_delete(&parser);
	return depth > DEPTH_MAX;
}

static void read_text(struct reading *reading, const unsigned char *text, size_t size)
{
	yaml_parser_t parser;

	if (!yaml_parser_initialize(&parser)) {
		mistake(reading, 1, "", "out of memory");
		return;
	}
	yaml_parser_set_input_string(&parser, text, size);
	for (int documents = 0; load_document(reading, &parser); documents++) {
		if (documents == 0)
			read_document(reading);
		else
			mistake(reading, line_of(yaml_document_get_root_node(reading->document)),
				"", "expected the end of the file, not a second document");
		yaml_document_delete(reading->document);
	}
	yaml_parser_delete(&parser);
}

static void read_file(struct reading *reading, FILE *file)
{
	unsigned char *text = calloc(1, FILE_SIZE_MAX + 1);
	size_t size = text ? fread(text, 1, FILE_SIZE_MAX + 1, file) : 0;

	if (!text)
		mistake(reading, 1, "", "out of memory");
	else if (ferror(file))
		mistake(reading, 0, "", "cannot read the file: %s", strerror(errno));
	else if (size > FILE_SIZE_MAX)
		mistake(reading, 0, "", "is larger than %u KiB: is it the right file?",
			FILE_SIZE_MAX >> 10);
	else if (!is_too_deep(reading, text, size))
		read_text(reading, text, size);
	free(text);
}

int options_load(struct options *options, const char *path, FILE *errors)
{
	yaml_document_t document;
	struct reading reading = { options, path, errors, &document, 0 };
	FILE *file = pipe_copy_fopen(path);
	int first = file ? getc(file) : EOF; /* a directory opens, but cannot be read */

	if (!file || (first == EOF && ferror(file))) {
		int error = errno;

		fprintf(errors, "%s: cannot read the file: %s\n", path, strerror(error));
		options_note_mistake(options, "");
		if (file)
			fclose(file);
		return -error;
	}
	ungetc(first, file);
	read_file(&reading, file);
	fclose(file);
	return reading.mistakes ? -EINVAL : 0;
}
