/* host_parse.c: splits qualified SQL names into their parts, and resolves type names. */
#include <stdio.h>
#include <string.h>

#include "base/utf8.h"
#include "planner/catalog/privilege/acl.h"
#include "server/builtin/host_int.h"

static bool is_space(char c)
{
    return c == ' ' || c == '\t' || c == '\n' || c == '\r' || c == '\f';
}

/* Reads one identifier at *at and advances *at. A quoted identifier keeps its case, and an unquoted
 * one is folded to lowercase. Returns NULL if there is no valid identifier. */
static const char *take_part(const char **at, struct arena *arena)
{
    const char *p = *at;
    char *part = arena_zalloc(arena, strlen(p) + 1);
    size_t k = 0;
    if (*p == '"') {
        for (p++; *p && !(*p == '"' && p[1] != '"'); p++) {
            part[k++] = *p;
            p += *p == '"';
        }
        if (!*p++)
            return NULL;
    } else {
        for (; *p && *p != '.' && !is_space(*p); p++)
            part[k++] = *p >= 'A' && *p <= 'Z' ? (char)(*p + 32) : *p;
        if (k == 0)
            return NULL;
    }
    part[utf8_cut(part, k, 63)] = 0; /* A long name is truncated as in a statement. */
    *at = p;
    return part;
}

static const char *skip_space(const char *p)
{
    while (is_space(*p))
        p++;
    return p;
}

int host_name_split(const char *text, struct arena *arena, struct host_name *name, struct err *err)
{
    const char *p = skip_space(text);
    *name = (struct host_name){0};
    for (bool more = true; more;) {
        const char *part = name->n < 5 ? take_part(&p, arena) : NULL;
        if (!part)
            return err_set(err, ERR_INVALID_NAME, "invalid name syntax");
        name->parts[name->n++] = part;
        p = skip_space(p);
        more = *p == '.';
        if (more)
            p = skip_space(p + 1);
    }
    return *p ? err_set(err, ERR_INVALID_NAME, "invalid name syntax") : 0;
}

const char *host_name_text(const struct host_name *name, struct arena *arena)
{
    const char *text = name->parts[0];
    for (uint32_t i = 1; i < name->n; i++)
        text = arena_printf(arena, "%s.%s", text, name->parts[i]);
    return text;
}

/* Checks the USAGE privilege on a schema. It consults only the catalog, because constants are also
 * parsed during planning on a worker thread. */
static int check_usage(const struct session_host *h, uint32_t schema, struct err *err)
{
    struct acl_subject subject;
    uint32_t role = h->session->role_oid;
    if (!acl_subject_find(h->view, ACL_OF_SCHEMA, schema, &subject) ||
        (acl_rights(h->view, role, &subject) & ACL_USAGE))
        return 0;
    return acl_refuse(h->view, role, &subject, ACL_USAGE, err);
}

int host_name_schema(struct session_host *h, const struct host_name *name, uint32_t *schema,
                     struct err *err)
{
    *schema = 0;
    if (name->n == 1)
        return 0;
    if (name->n > 3 || (name->n == 3 && strcmp(name->parts[0], h->session->database) != 0)) {
        struct buf text = {0};
        for (uint32_t i = 0; i < name->n; i++)
            buf_printf(&text, "%s%s", i ? "." : "", name->parts[i]);
        int rc = err_set(err, name->n > 3 ? ERR_SYNTAX_ERROR : ERR_FEATURE_NOT_SUPPORTED,
                         name->n > 3 ? "improper qualified name (too many dotted names): %s"
                                     : "cross-database references are not implemented: %s",
                         buf_text(&text));
        buf_done(&text);
        return rc;
    }
    const char *given = name->parts[name->n - 2];
    *schema = catalog_view_namespace(h->view, given);
    return *schema ? check_usage(h, *schema, err)
                   : err_set(err, ERR_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist", given);
}

static int read_type(struct session_host *h, const char *text, struct arena *arena, uint32_t *oid,
                     int32_t *typmod, struct err *err)
{
    struct ast_type_name *type;
    struct planner_options po;
    int rc = parse_type_name(text, strlen(text), arena, &type, err);
    if (rc)
        return rc;
    uint32_t n = ast_count(type->names);
    const char *schema = n > 1 ? ast_string_at(type->names, n - 2) : NULL;
    if (schema && check_usage(h, catalog_view_namespace(h->view, schema), err))
        return err->code;
    session_planner_options(h->session, &h->host.env, NULL, 0, &po);
    return bind_declared_type(&po, type, arena, oid, typmod, err);
}

int host_type_of(struct session_host *h, const char *text, struct arena *arena, uint32_t *oid,
                 struct err *err)
{
    int32_t typmod;
    return read_type(h, text, arena, oid, &typmod, err);
}

int host_answer_typmod(struct host_answer *a, struct err *err)
{
    uint32_t oid;
    int32_t typmod = -1;
    int rc = read_type(a->host, arg_text(a, 0), a->arena, &oid, &typmod, err);
    if (rc != ERR_UNDEFINED_OBJECT && rc != ERR_INVALID_SCHEMA_NAME) {
        answer_int(a, typmod);
        return rc;
    }
    err_clear(err);
    answer_null(a);
    return 0;
}
