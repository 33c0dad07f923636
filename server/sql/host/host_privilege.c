/* host_privilege.c: has_*_privilege, pg_has_role, acldefault.
 *
 * The server checks no privileges: every role may do what a superuser may, and GRANT to any other
 * kind of role is refused. The answer for a role that exists is therefore true; what is checked as
 * PostgreSQL does are the names of roles, objects and privileges. Membership is a fact of the
 * catalog: a superuser is a member of every role, any other role of itself alone.
 */
#include <string.h>
#include <strings.h>

#include "planner/catalog/catalog_type.h"
#include "server/sql/host/host_int.h"
#include "types/type/array.h"

enum privilege_on {
    ON_TABLE,
    ON_COLUMN,
    ON_SCHEMA,
    ON_DATABASE,
    ON_FUNCTION,
    ON_SEQUENCE,
    ON_TYPE
};
enum privilege_user { USER_CURRENT, USER_NAME, USER_ID };

struct privilege_call {
    enum host_func func;
    enum privilege_on on;
    enum privilege_user user;
    bool by_name; /* the object */
};

static const struct privilege_call calls[] = {
    {HOST_HAS_TABLE_PRIVILEGE_NAME_NAME, ON_TABLE, USER_NAME, true},
    {HOST_HAS_TABLE_PRIVILEGE_NAME_ID, ON_TABLE, USER_NAME, false},
    {HOST_HAS_TABLE_PRIVILEGE_ID_NAME, ON_TABLE, USER_ID, true},
    {HOST_HAS_TABLE_PRIVILEGE_ID_ID, ON_TABLE, USER_ID, false},
    {HOST_HAS_TABLE_PRIVILEGE_NAME, ON_TABLE, USER_CURRENT, true},
    {HOST_HAS_TABLE_PRIVILEGE_ID, ON_TABLE, USER_CURRENT, false},
    {HOST_HAS_COLUMN_PRIVILEGE_NAME_NAME, ON_COLUMN, USER_CURRENT, true},
    {HOST_HAS_COLUMN_PRIVILEGE_ID_NAME, ON_COLUMN, USER_CURRENT, false},
    {HOST_HAS_SCHEMA_PRIVILEGE_NAME_NAME, ON_SCHEMA, USER_NAME, true},
    {HOST_HAS_SCHEMA_PRIVILEGE_NAME_ID, ON_SCHEMA, USER_NAME, false},
    {HOST_HAS_SCHEMA_PRIVILEGE_NAME, ON_SCHEMA, USER_CURRENT, true},
    {HOST_HAS_SCHEMA_PRIVILEGE_ID, ON_SCHEMA, USER_CURRENT, false},
    {HOST_HAS_DATABASE_PRIVILEGE_NAME_NAME, ON_DATABASE, USER_NAME, true},
    {HOST_HAS_DATABASE_PRIVILEGE_NAME_ID, ON_DATABASE, USER_NAME, false},
    {HOST_HAS_DATABASE_PRIVILEGE_NAME, ON_DATABASE, USER_CURRENT, true},
    {HOST_HAS_DATABASE_PRIVILEGE_ID, ON_DATABASE, USER_CURRENT, false},
    {HOST_HAS_FUNCTION_PRIVILEGE_ID, ON_FUNCTION, USER_CURRENT, false},
    {HOST_HAS_SEQUENCE_PRIVILEGE_NAME, ON_SEQUENCE, USER_CURRENT, true},
    {HOST_HAS_SEQUENCE_PRIVILEGE_ID, ON_SEQUENCE, USER_CURRENT, false},
    {HOST_HAS_TYPE_PRIVILEGE_ID, ON_TYPE, USER_CURRENT, false},
};

/* Privileges by what they are on, each between bars. RULE is PostgreSQL's own leftover. */
static const char *const privileges[] = {
    [ON_TABLE] = "|SELECT|INSERT|UPDATE|DELETE|TRUNCATE|REFERENCES|TRIGGER|RULE|",
    [ON_COLUMN] = "|SELECT|INSERT|UPDATE|REFERENCES|",
    [ON_SCHEMA] = "|CREATE|USAGE|",
    [ON_DATABASE] = "|CREATE|CONNECT|TEMPORARY|TEMP|",
    [ON_FUNCTION] = "|EXECUTE|",
    [ON_SEQUENCE] = "|USAGE|SELECT|UPDATE|",
    [ON_TYPE] = "|USAGE|",
};

static bool is_listed(const char *list, const char *word, size_t len)
{
    for (const char *at = list; at[1];) {
        size_t n = strcspn(++at, "|");
        if (n == len && strncasecmp(at, word, len) == 0)
            return true;
        at += n;
    }
    return false;
}

static size_t cut_suffix(const char *text, size_t len, const char *suffix)
{
    size_t n = strlen(suffix);
    return len > n && strncasecmp(text + len - n, suffix, n) == 0 ? len - n : len;
}

/* "select, insert with grant option". */
static int check_words(const char *text, const char *list, bool admin, struct err *err)
{
    for (const char *at = text;; at++) {
        size_t full = strcspn(at, ","), len = full;
        const char *word = at;
        while (len && strchr(" \t\r\n", *word))
            word++, len--;
        while (len && strchr(" \t\r\n", word[len - 1]))
            len--;
        size_t bare = cut_suffix(word, len, " WITH GRANT OPTION");
        if (admin && bare == len)
            bare = cut_suffix(word, len, " WITH ADMIN OPTION");
        if (!is_listed(list, word, bare))
            return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                           "unrecognized privilege type: \"%.*s\"", err_shown(len), word);
        at += full;
        if (!*at)
            return 0;
    }
}

static const struct cat_object *role_of(const struct host_answer *a, uint32_t oid)
{
    const struct cat_object *obj = catalog_view_object(a->view, oid);
    return obj && obj->class_oid == CLASS_ROLE ? obj : NULL;
}

static int find_role(struct host_answer *a, uint32_t arg, const struct cat_object **role,
                     struct err *err)
{
    *role = catalog_view_named(a->view, CLASS_ROLE, 0, arg_text(a, arg));
    return *role
               ? 0
               : err_set(err, ERR_UNDEFINED_OBJECT, "role \"%s\" does not exist", arg_text(a, arg));
}

/* *known false: an OID that is no role has no privileges. "public" and 0 are all roles. */
static int check_user(struct host_answer *a, enum privilege_user user, bool *known, struct err *err)
{
    const struct cat_object *role;
    *known = true;
    if (user == USER_NAME && strcmp(arg_text(a, 0), "public") != 0)
        return find_role(a, 0, &role, err);
    if (user == USER_ID)
        *known = arg_oid(a, 0) == 0 || role_of(a, arg_oid(a, 0));
    return 0;
}

static int find_named(struct host_answer *a, enum privilege_on on, const char *name,
                      const struct cat_object **obj, struct err *err)
{
    uint32_t index_oid;
    switch (on) {
    case ON_SCHEMA:
        return catalog_view_namespace(a->view, name)
                   ? 0
                   : err_set(err, ERR_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist", name);
    case ON_DATABASE:
        return catalog_view_named(a->view, CLASS_DATABASE, 0, name)
                   ? 0
                   : err_set(err, ERR_INVALID_CATALOG_NAME, "database \"%s\" does not exist", name);
    default:
        return host_relation_of(a, name, obj, &index_oid, err);
    }
}

/* By OID: false = no such object, the answer is null. */
static bool find_id(struct host_answer *a, enum privilege_on on, uint32_t oid,
                    const struct cat_object **obj)
{
    uint32_t at;
    *obj = catalog_view_object(a->view, oid);
    switch (on) {
    case ON_SCHEMA:
        return catalog_view_namespace_name(a->view, oid) != NULL;
    case ON_DATABASE:
        return *obj && (*obj)->class_oid == CLASS_DATABASE;
    case ON_FUNCTION:
        return func_info(oid) != NULL || (*obj && (*obj)->function);
    case ON_TYPE:
        return oid < USER_TYPE_FIRST ? type_info(oid) != NULL
                                     : catalog_type_object(a->view, oid) != NULL;
    default:
        if (!*obj)
            *obj = catalog_view_index_by_oid(a->view, oid, &at);
        return *obj && (*obj)->relation;
    }
}

static int answer_privilege(struct host_answer *a, const struct privilege_call *c, struct err *err)
{
    bool known;
    const struct cat_object *obj = NULL;
    uint32_t at = c->user != USER_CURRENT;
    int rc = check_user(a, c->user, &known, err);
    if (!rc && c->by_name)
        rc = find_named(a, c->on, arg_text(a, at), &obj, err);
    bool there = rc || c->by_name || find_id(a, c->on, arg_oid(a, at), &obj);
    if (!rc && there && c->on == ON_COLUMN && !cat_column_named(obj->relation, arg_text(a, at + 1)))
        rc = err_set(err, ERR_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist",
                     arg_text(a, at + 1), obj->name);
    if (!rc)
        rc = check_words(arg_text(a, a->n_args - 1), privileges[c->on], false, err);
    if (!rc && there && c->on == ON_SEQUENCE && obj->relation->kind != 'S')
        rc = err_set(err, ERR_WRONG_OBJECT_TYPE, "\"%s\" is not a sequence", obj->name);
    if (there)
        answer_bool(a, known);
    else
        answer_null(a);
    return rc;
}

static int answer_member(struct host_answer *a, bool user_given, bool by_name, struct err *err)
{
    const struct cat_object *user = role_of(a, a->view->role_oid), *role = NULL;
    int rc = user_given ? find_role(a, 0, &user, err) : 0;
    if (!rc && by_name)
        rc = find_role(a, user_given, &role, err);
    if (!rc)
        rc = check_words(arg_text(a, a->n_args - 1), "|USAGE|MEMBER|", true, err);
    if (rc)
        return rc;
    uint32_t oid = by_name ? role->oid : arg_oid(a, user_given);
    answer_bool(a, user && (user->role->superuser || user->oid == oid));
    return 0;
}

/* What an object's owner and everybody may do when nothing was granted or revoked. */
static int answer_default(struct host_answer *a, struct err *err)
{
    static const struct {
        char kind;
        const char *everybody, *owner;
    } defaults[] = {
        {'c', NULL, NULL}, {'r', NULL, "arwdDxt"}, {'s', NULL, "rwU"}, {'d', "Tc", "CTc"},
        {'f', "X", "X"},   {'l', "U", "U"},        {'L', NULL, "rw"},  {'n', NULL, "UC"},
        {'p', NULL, "sA"}, {'t', NULL, "C"},       {'F', NULL, "U"},   {'S', NULL, "U"},
        {'T', "U", "U"},
    };
    char kind = arg_text(a, 0)[0];
    const struct cat_object *role = role_of(a, arg_oid(a, 1));
    const char *name = role ? role->name : arena_printf(a->arena, "%u", arg_oid(a, 1));
    for (size_t i = 0; i < sizeof defaults / sizeof *defaults; i++) {
        if (defaults[i].kind != kind)
            continue;
        struct array_builder list;
        const char *both[2] = {defaults[i].everybody, defaults[i].owner};
        array_begin(&list, TYPE_ACLITEM);
        for (int k = 0; k < 2; k++) {
            if (!both[k])
                continue;
            const char *text = arena_printf(a->arena, "%s=%s/%s", k ? name : "", both[k], name);
            struct datum item = datum_bytes(text, (uint32_t)strlen(text));
            array_add(&list, &item);
        }
        *a->out = array_end(&list, a->arena);
        return 0;
    }
    return err_set(err, ERR_INTERNAL_ERROR, "unrecognized objtype abbreviation: %c", kind);
}

int host_privilege_call(struct host_answer *a, enum host_func func, bool *handled, struct err *err)
{
    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++)
        if (calls[i].func == func)
            return answer_privilege(a, &calls[i], err);
    switch (func) {
    case HOST_ACLDEFAULT:
        return answer_default(a, err);
    case HOST_PG_HAS_ROLE_NAME_NAME:
        return answer_member(a, true, true, err);
    case HOST_PG_HAS_ROLE_NAME_ID:
        return answer_member(a, true, false, err);
    case HOST_PG_HAS_ROLE_NAME:
        return answer_member(a, false, true, err);
    case HOST_PG_HAS_ROLE_ID:
        return answer_member(a, false, false, err);
    default:
        *handled = false;
        return 0;
    }
}
