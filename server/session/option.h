/* option.h: reads the options of statements, and reports those that have no effect.
 *
 * An option takes effect, is refused, or is named in a warning. The third way is for options that
 * are valid in PostgreSQL and that tune something that Cairn does not have. A statement gives at
 * most one such warning, which names all of them.
 */
#ifndef CAIRN_SERVER_SESSION_OPTION_H
#define CAIRN_SERVER_SESSION_OPTION_H

#include "server/session/session.h"

/* Returns the option's value as text, or NULL if it has no value or its value is a list. */
const char *option_value(const struct ast_def_elem *option, struct arena *arena);
/* Reads a Boolean value; no value means true. Fails with syntax_error (42601). */
MUST_CHECK int option_read_bool(const struct ast_def_elem *option, bool *out, struct err *err);
/* Reads a 32-bit integer. Fails with syntax_error (42601). */
MUST_CHECK int option_read_int(const struct ast_def_elem *option, int32_t *out, struct err *err);
/* Returns true if the list has an option with this name and its last occurrence is true. */
bool option_is_on(const struct ast_list *options, const char *name);
/* Fails with syntax_error (42601) if the list has a name twice. */
MUST_CHECK int option_check_unique(const struct ast_list *options, struct err *err);

/* The options of one statement that have no effect. Initialize it with zeros. */
struct unused_options {
    char names[360];
    uint32_t count;
};
/* Adds an option to the list unless it is already there. The name is converted to uppercase if
 * `is_keyword` is true. */
void unused_options_add(struct unused_options *unused, const char *name, bool is_keyword);
/* Sends one warning that names all options in the list. Does nothing if the list is empty. */
void unused_options_warn(const struct unused_options *unused, struct session *s);
/* Returns true if the option is given and is not on. */
bool option_is_off(const struct ast_list *options, const char *name);

#endif
