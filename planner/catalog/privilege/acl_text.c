/* acl_text.c: the text forms of privileges: their names, the aclitem format and the "permission
 * denied" error. */
#include <assert.h>
#include <ctype.h>
#include <string.h>
#include <strings.h>

#include "planner/catalog/deparse/routine_def.h"
#include "planner/catalog/privilege/acl.h"
#include "types/type/scalar/text.h"

static const char letters[] = "arwdDxtXUCTcsAm";
static const char *const names[ACL_COUNT] = {
    "INSERT", "SELECT", "UPDATE",    "DELETE",  "TRUNCATE", "REFERENCES",   "TRIGGER", "EXECUTE",
    "USAGE",  "CREATE", "TEMPORARY", "CONNECT", "SET",      "ALTER SYSTEM", "MAINTAIN"};

const char *acl_privilege_name(uint32_t privilege)
{
    return names[__builtin_ctz(privilege)];
}

uint32_t acl_privilege_named(const char *name, size_t len)
{
    for (uint32_t i = 0; i < ACL_COUNT; i++)
        if (strlen(names[i]) == len && strncasecmp(names[i], name, len) == 0)
            return 1U << i;
    return len == 4 && strncasecmp(name, "temp", len) == 0 ? ACL_TEMPORARY : 0;
}

/* ---- aclitem ---- */

static bool is_plain(char c)
{
    return isalnum((unsigned char)c) || c == '_';
}

static void print_role(const struct catalog_view *v, uint32_t role, struct buf *out)
{
    const char *name = role_name(v, role);
    bool quoted = false;
    if (!name) {
        buf_printf(out, "%u", role);
        return;
    }
    for (const char *c = name; *c; c++)
        quoted |= !is_plain(*c);
    buf_put_text(out, quoted ? "\"" : "");
    for (const char *c = name; *c; c++)
        buf_printf(out, "%s%c", *c == '"' ? "\"" : "", *c);
    buf_put_text(out, quoted ? "\"" : "");
}

void acl_item_print(const struct catalog_view *v, const struct acl_item *item, struct buf *out)
{
    if (item->grantee != ROLE_PUBLIC)
        print_role(v, item->grantee, out);
    buf_put_text(out, "=");
    for (uint32_t i = 0; i < ACL_COUNT; i++)
        if ((item->privileges & acl_shown(v)) >> i & 1)
            buf_printf(out, "%c%s", letters[i], item->grantable >> i & 1 ? "*" : "");
    buf_put_text(out, "/");
    print_role(v, item->grantor, out);
}

/* Parses a possibly quoted role name at *text and advances *text past it. An empty name means
 * PUBLIC. */
static int parse_role(const struct catalog_view *v, const char **text, uint32_t *role,
                      struct err *err)
{
    char name[ACL_NAME_BYTES] = "";
    const char *at = *text + strspn(*text, " ");
    size_t n = 0;
    for (bool quoted = false; *at && (quoted || *at == '"' || is_plain(*at)); at++) {
        if (*at == '"' && !(quoted && at[1] == '"')) {
            quoted = !quoted;
            continue;
        }
        if (n + 1 == sizeof name)
            return err_set(err, ERR_NAME_TOO_LONG, "identifier too long");
        at += *at == '"';
        name[n++] = *at;
    }
    const struct cat_object *found = n ? catalog_view_named(v, CLASS_ROLE, 0, name) : NULL;
    if (n && !found)
        return err_set(err, ERR_UNDEFINED_OBJECT, "role \"%s\" does not exist", name);
    *role = found ? found->oid : ROLE_PUBLIC;
    *text = at + strspn(at, " ");
    return 0;
}

int acl_item_parse(const struct catalog_view *v, const char *text, struct acl_item *out,
                   struct err *err)
{
    struct acl_item item = {.grantor = OID_ROLE_CAIRN};
    uint32_t last = 0;
    if (parse_role(v, &text, &item.grantee, err))
        return err->code;
    if (*text++ != '=')
        return err_set(err, ERR_INVALID_TEXT_REPRESENTATION, "missing \"=\" sign");
    for (; *text && *text != '/'; text++) {
        const char *letter = strchr(letters, *text);
        if (!letter && *text != '*')
            return err_set(err, ERR_INVALID_TEXT_REPRESENTATION,
                           "invalid mode character: must be one of \"%.*s\"",
                           __builtin_popcount(acl_shown(v)), letters);
        item.grantable |= letter ? 0 : last;
        last = letter ? 1U << (letter - letters) : last;
        item.privileges |= last;
    }
    if (*text == '/') {
        text++;
        if (parse_role(v, &text, &item.grantor, err))
            return err->code;
    }
    if (*text || item.grantor == ROLE_PUBLIC)
        return err_set(err, ERR_INVALID_TEXT_REPRESENTATION, "a name must follow the \"/\" sign");
    *out = item;
    return 0;
}

/* ---- "permission denied" errors ---- */

static void put_name(const char *name, struct buf *out)
{
    text_quote_ident(name, strlen(name), out);
}

static void put_subject(const struct catalog_view *v, const struct acl_subject *subject,
                        struct buf *out)
{
    const struct cat_object *obj = catalog_view_object(v, subject->oid);
    const char *schema = obj ? catalog_view_namespace_name(v, obj->namespace_oid) : NULL;
    const char *noun = subject->kind == ACL_OF_TABLE      ? "table"
                       : subject->kind == ACL_OF_FUNCTION ? "routine"
                       : subject->kind == ACL_OF_FDW      ? "foreign data wrapper"
                                                          : subject->noun;
    for (const char *c = noun; *c; c++)
        buf_printf(out, "%c", toupper((unsigned char)*c));
    buf_put_text(out, " ");
    if (schema) {
        put_name(schema, out);
        buf_put_text(out, ".");
    }
    put_name(subject->name, out);
    if (obj && obj->function) {
        struct arena arena;
        arena_init(&arena, NULL);
        const char *arguments = strchr(routine_identity(v, obj, &arena), '(');
        assert(arguments);
        buf_put_text(out, arguments);
        arena_done(&arena);
    }
}

int acl_refuse(const struct catalog_view *v, uint32_t role, const struct acl_subject *subject,
               uint32_t privileges, struct err *err)
{
    struct buf grant = {0};
    err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "permission denied for %s %s", subject->noun,
            subject->name);
    for (uint32_t left = privileges & acl_shown(v); left; left &= left - 1)
        buf_printf(&grant, "%s%s", grant.len ? ", " : "GRANT ", acl_privilege_name(left));
    if (grant.len && role_name(v, role)) {
        buf_put_text(&grant, " ON ");
        put_subject(v, subject, &grant);
        buf_put_text(&grant, " TO ");
        put_name(role_name(v, role), &grant);
        err_hint(err, "The owner can grant the privilege with: %s", buf_text(&grant));
    }
    buf_done(&grant);
    return err->code;
}
