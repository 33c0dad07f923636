/* user_map.c: parses and applies user name maps. */
#include "server/security/auth/user_map.h"

#include <string.h>

#include "types/regex/regex.h"

#define GROUP_PREFIX "group:"
#define NOUN "user name map"

/* As in PostgreSQL, quotes do not remove the meaning of the slash. */
static bool is_regex(const struct rule_word *w)
{
    return w->text[0] == '/';
}

static bool is_single_role(const struct rule_word *w)
{
    return !is_regex(w) && (w->is_quoted || (w->text[0] != '+' && strcmp(w->text, "all") != 0));
}

/* Returns the position of the \1 that is to be replaced in the line's role, or NULL. */
static const char *find_reference(const struct user_map *m)
{
    return is_regex(m->user) && is_single_role(m->role) ? strstr(m->role->text, "\\1") : NULL;
}

/* ---- parsing ---- */

static int take_line(struct rule_line *l, struct user_map *m, struct err *err)
{
    if (l->has_lookalike)
        return rule_line_refuse_lookalike(l, err);
    if (rule_line_is_include(l))
        return rule_line_refuse(l, "files are not supported:", l->fields[0]->text, err);
    if (l->n_fields != 3 || l->fields[0]->next || l->fields[1]->next || l->fields[2]->next) {
        rule_line_refuse(l, "expected a map name, a system user and a role", NULL, err);
        return err_hint(err, "Put a name that contains spaces or commas in double quotes.");
    }
    for (uint32_t i = 0; i < l->n_fields; i++)
        if (!l->fields[i]->is_quoted && l->fields[i]->text[0] == '@')
            return rule_line_refuse(l, "files are not supported:", l->fields[i]->text, err);
    *m = (struct user_map){
        .line = l->number, .name = l->fields[0]->text, .user = l->fields[1], .role = l->fields[2]};
    if (m->user->is_quoted || strncmp(m->user->text, GROUP_PREFIX, strlen(GROUP_PREFIX)) != 0)
        return 0;
    m->group = m->user->text + strlen(GROUP_PREFIX);
    if (!*m->group)
        return rule_line_refuse(l, "the name of the group is missing", NULL, err);
    if (!is_single_role(m->role) || strstr(m->role->text, "\\1"))
        return rule_line_refuse(l, "a group must map to one named role, not", m->role->text, err);
    return 0;
}

int user_map_parse(const char *text, struct arena *arena, struct user_map **out, struct err *err)
{
    struct rule_line l = {.arena = arena, .noun = NOUN, .rest = text};
    struct user_map *first = NULL, **next = &first;
    int rc;
    while (!(rc = rule_line_next(&l, err)) && l.n_fields) {
        *next = arena_new(arena, struct user_map);
        if (take_line(&l, *next, err))
            return err->code;
        next = &(*next)->next;
    }
    if (!rc)
        *out = first;
    return rc;
}

static int open_regex(const struct rule_word *w, struct regex **out, struct err *err)
{
    return regex_open((const uint8_t *)w->text + 1, strlen(w->text + 1), REGEX_ARE, NULL, out, err);
}

static int check_regex(const struct user_map *m, const struct rule_word *w, bool needs_group,
                       struct err *err)
{
    struct rule_line l = {.noun = NOUN, .number = m->line};
    struct regex *re;
    struct err reason;
    if (!is_regex(w))
        return 0;
    if (open_regex(w, &re, &reason))
        return rule_line_refuse(&l, reason.message, NULL, err);
    bool lacks_group = needs_group && !regex_groups(re);
    regex_close(re);
    return lacks_group ? rule_line_refuse(&l, "the regular expression has no subexpression for",
                                          m->role->text, err)
                       : 0;
}

int user_map_check(const struct user_map *maps, struct err *err)
{
    for (const struct user_map *m = maps; m; m = m->next)
        if (check_regex(m, m->user, find_reference(m) != NULL, err) ||
            check_regex(m, m->role, false, err))
            return err->code;
    return 0;
}

/* ---- matching ---- */

bool user_map_exists(const struct user_map *maps, const char *name)
{
    while (maps && strcmp(maps->name, name) != 0)
        maps = maps->next;
    return maps != NULL;
}

/* Sets *first to the match of the first subexpression. */
static int search(const struct rule_word *w, const char *text, struct regex_span *first,
                  bool *is_found, struct err *err)
{
    struct regex_span spans[2] = {{0}, {REGEX_NOWHERE, REGEX_NOWHERE}};
    struct regex *re;
    if (open_regex(w, &re, err))
        return err->code;
    int rc = regex_find(re, (const uint8_t *)text, (uint32_t)strlen(text), 0, spans,
                        regex_groups(re) ? 2 : 1, is_found, err);
    regex_close(re);
    *first = spans[1];
    return rc;
}

static bool has_group(const struct login_identity *identity, const char *group)
{
    for (uint32_t i = 0; i < identity->n_groups; i++)
        if (strcmp(identity->groups[i], group) == 0)
            return true;
    return false;
}

/* Sets *role to the role field of a line with \1 replaced, or its text to NULL if the line does not
 * apply to the identity. */
static int apply_line(const struct user_map *m, const struct login_identity *identity,
                      struct arena *arena, struct rule_word *role, struct err *err)
{
    struct regex_span span = {REGEX_NOWHERE, REGEX_NOWHERE};
    const char *reference = find_reference(m), *text = m->role->text;
    bool applies = false;
    if (m->group)
        applies = has_group(identity, m->group);
    else if (!is_regex(m->user))
        applies = strcmp(m->user->text, identity->name) == 0;
    else if (search(m->user, identity->name, &span, &applies, err))
        return err->code;
    *role = (struct rule_word){.text = applies ? text : NULL, .is_quoted = m->role->is_quoted};
    if (applies && reference)
        role->text = span.from == REGEX_NOWHERE
                         ? NULL
                         : arena_printf(arena, "%.*s%.*s%s", (int)(reference - text), text,
                                        (int)(span.to - span.from), identity->name + span.from,
                                        reference + 2);
    return 0;
}

/* The kind of the role field is judged before \1 is replaced, so a name cannot become a keyword. */
static int match_role(const struct user_map *m, const struct rule_word *role,
                      const struct rule_client *client, bool *is_allowed, struct err *err)
{
    struct regex_span unused;
    if (is_regex(m->role))
        return search(m->role, client->role, &unused, is_allowed, err);
    *is_allowed = is_single_role(m->role) ? strcmp(role->text, client->role) == 0
                                          : hba_matches_role(m->role, client);
    return 0;
}

int user_map_match(const struct user_map *maps, const char *name,
                   const struct login_identity *identity, const struct rule_client *client,
                   bool *is_allowed, struct err *err)
{
    struct arena arena;
    int rc = 0;
    arena_init(&arena, NULL);
    *is_allowed = false;
    for (const struct user_map *m = maps; m && !rc && !*is_allowed; m = m->next) {
        struct rule_word role = {0};
        if (strcmp(m->name, name) == 0)
            rc = apply_line(m, identity, &arena, &role, err);
        if (!rc && role.text)
            rc = match_role(m, &role, client, is_allowed, err);
    }
    arena_done(&arena);
    return rc;
}

int user_map_roles(const struct user_map *maps, const char *name,
                   const struct login_identity *identity, struct arena *arena,
                   struct rule_word **out, struct err *err)
{
    struct rule_word *first = NULL, **next = &first;
    for (const struct user_map *m = maps; m; m = m->next) {
        struct rule_word role = {0};
        if (strcmp(m->name, name) == 0 && is_single_role(m->role) &&
            apply_line(m, identity, arena, &role, err))
            return err->code;
        if (role.text) {
            *next = arena_memdup(arena, &role, sizeof role);
            next = &(*next)->next;
        }
    }
    *out = first;
    return 0;
}
