/* control_name.h: finds the names in SQL text that start with a control character. */
#ifndef CAIRN_PARSER_CONTROL_NAME_H
#define CAIRN_PARSER_CONTROL_NAME_H

#include "parser/parser.h"

/* Returns false if the text has no name that starts with a character below U+0009. This test is
 * much faster than a scan. */
bool control_name_may_occur(const char *text, size_t len);
/* Fails with reserved_name (42939) if `is_reserved` accepts a name of the text, which may also be
 * PL/pgSQL. The search ends at a lexical error, which is left for the parser to report. */
int control_name_check(const char *text, size_t len, const struct parse_options *options,
                       bool (*is_reserved)(const char *name), struct arena *arena,
                       struct err *err) MUST_CHECK;

#endif
