/* user_map.h: user name maps in the format of pg_ident.conf, which say as which roles a verified
 * identity may log in.
 *
 *     MAP  NAME | /REGEX   ROLE | /REGEX | +ROLE | all
 *     MAP  group:GROUP     ROLE
 *
 * As in PostgreSQL, \1 in a role stands for the first subexpression of the name's regular
 * expression, and the result is never a keyword. The second form is Cairn's own.
 *
 * Invariants:
 * 1. A group line matches only groups, and any other line matches only the name. A person therefore
 *    gains nothing from a name that looks like a group.
 * 2. A group line names one group and one role literally. Whoever can create groups in a directory
 *    therefore cannot obtain a role that the administrator has not listed.
 */
#ifndef CAIRN_SERVER_SECURITY_AUTH_USER_MAP_H
#define CAIRN_SERVER_SECURITY_AUTH_USER_MAP_H

#include "server/security/auth/hba.h"

/* The person or service that an authentication method has verified. */
struct login_identity {
    const char *name;
    const char *const *groups;
    uint32_t n_groups;
    const char *full_name; /* What system_user shows in place of `name`, such as a DN, or NULL. */
};

struct user_map {
    struct user_map *next;
    uint32_t line;
    const char *name;
    const struct rule_word *user, *role;
    const char *group; /* The group of a group line, or NULL. */
};

/* Parses `text` into a list of lines in the arena, which is NULL if there are none. Fails with
 * invalid_parameter_value (22023) and the line number. */
MUST_CHECK int user_map_parse(const char *text, struct arena *arena, struct user_map **out,
                              struct err *err);
/* Compiles the regular expressions of all lines to find errors, and fails like user_map_parse. */
MUST_CHECK int user_map_check(const struct user_map *maps, struct err *err);
/* Sets *is_allowed if a line of the map `name` lets the identity log in as client->role. */
MUST_CHECK int user_map_match(const struct user_map *maps, const char *name,
                              const struct login_identity *identity,
                              const struct rule_client *client, bool *is_allowed, struct err *err);
/* Lists the single roles that the map `name` gives the identity, in the order of the lines. Lines
 * with all, +ROLE or a regular expression as their role add nothing. A role may occur twice. */
MUST_CHECK int user_map_roles(const struct user_map *maps, const char *name,
                              const struct login_identity *identity, struct arena *arena,
                              struct rule_word **out, struct err *err);
bool user_map_exists(const struct user_map *maps, const char *name);

#endif
