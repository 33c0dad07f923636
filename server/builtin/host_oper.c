/* host_oper.c: names of functions and operators: regproc, regprocedure, regoper, regoperator. */
#include <string.h>
#include <strings.h>

#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/routine.h"
#include "server/builtin/host_int.h"
#include "types/func/builtin_version.h"

enum { SIGNATURE_ARGS_MAX = 100 };

struct signature {
    struct host_name name;
    uint32_t n;
    uint32_t args[SIGNATURE_ARGS_MAX];
};

/* The first of `stop` at or behind p outside of quotes, brackets and parentheses; NULL = none. */
static char *find_outside(char *p, char stop)
{
    int depth = 0;
    bool quoted = false;
    for (; *p; p++) {
        if (!quoted && depth == 0 && *p == stop)
            return p;
        if (*p == '"')
            quoted = !quoted;
        else if (!quoted && (*p == '(' || *p == '['))
            depth++;
        else if (!quoted && (*p == ')' || *p == ']'))
            depth--;
    }
    return NULL;
}

static char *trim(char *p)
{
    p += strspn(p, " \t\r\n\f");
    size_t len = strlen(p);
    while (len && strchr(" \t\r\n\f", p[len - 1]))
        p[--len] = 0;
    return p;
}

/* allow_none: NONE is the missing argument of a prefix operator. */
static int read_args(struct session_host *h, char *text, bool allow_none, struct arena *arena,
                     struct signature *sig, struct err *err)
{
    for (char *p = trim(text), *next; *p || sig->n; p = next) {
        next = find_outside(p, ',');
        if (next)
            *next++ = 0;
        p = trim(p);
        if (!*p)
            return err_set(err, ERR_INVALID_TEXT_REPRESENTATION, "expected a type name");
        if (sig->n == SIGNATURE_ARGS_MAX)
            return err_set(err, ERR_TOO_MANY_ARGUMENTS, "too many arguments");
        uint32_t *arg = &sig->args[sig->n++];
        *arg = 0;
        int rc = allow_none && strcasecmp(p, "none") == 0 ? 0 : host_type_of(h, p, arena, arg, err);
        if (rc || !next)
            return rc;
    }
    return 0;
}

/* "name(type, type)". */
static int read_signature(struct session_host *h, const char *text, bool allow_none,
                          struct arena *arena, struct signature *sig, struct err *err)
{
    char *name = arena_strdup(arena, text), *args = find_outside(name, '(');
    sig->n = 0;
    if (!args)
        return err_set(err, ERR_INVALID_TEXT_REPRESENTATION, "expected a left parenthesis");
    *args++ = 0;
    args = trim(args);
    size_t len = strlen(args);
    if (!len || args[len - 1] != ')')
        return err_set(err, ERR_INVALID_TEXT_REPRESENTATION, "expected a right parenthesis");
    args[len - 1] = 0;
    int rc = host_name_split(name, arena, &sig->name, err);
    return rc ? rc : read_args(h, args, allow_none, arena, sig, err);
}

static int find_procedure(struct session_host *h, const char *text, struct arena *arena,
                          uint32_t *oid, struct err *err)
{
    struct signature sig;
    uint32_t schema, first;
    int rc = read_signature(h, text, false, arena, &sig, err);
    if (!rc)
        rc = host_name_schema(h, &sig.name, &schema, err);
    if (rc)
        return rc;
    const char *name = sig.name.parts[sig.name.n - 1];
    const struct cat_object *stored;
    bool has_stored =
        routine_find(h->view, schema, name, routine_signature(sig.args, sig.n, arena), &stored);
    uint32_t n = func_find(name, strlen(name), &first);
    for (uint32_t i = 0; i < n; i++) {
        const struct func_info *f = func_by_name(first + i);
        if (f->n_args != sig.n || (sig.n && memcmp(f->args, sig.args, sig.n * sizeof *f->args)))
            continue;
        if (!catalog_builtin_is_at(h->view, f->oid, schema) ||
            (has_stored && builtin_is_after_15(f->oid)))
            continue;
        *oid = f->oid;
        return 0;
    }
    if (!has_stored)
        return err_set(err, ERR_UNDEFINED_FUNCTION, "function \"%s\" does not exist", text);
    *oid = stored->oid;
    return 0;
}

/* Counts the built-in and stored operators called `name` in `schema`, or on the search path if that
 * is 0. Sets *oid to one of them. */
static uint32_t count_operators(const struct catalog_view *view, uint32_t schema, const char *name,
                                uint32_t *oid)
{
    const struct cat_object *stored;
    uint32_t first, n = oper_find(name, strlen(name), &first);
    uint32_t count = routine_find(view, schema, name, NULL, &stored);
    if (count && stored->function->kind == 'o')
        *oid = stored->oid;
    else
        count = 0;
    for (uint32_t i = 0; i < n; i++) {
        if (catalog_builtin_is_at(view, oper_by_name(first + i)->oid, schema)) {
            *oid = oper_by_name(first + i)->oid;
            count++;
        }
    }
    return count;
}

static int find_operator(struct session_host *h, const char *text, struct arena *arena,
                         uint32_t *oid, struct err *err)
{
    struct host_name name;
    uint32_t schema, found = 0;
    int rc = host_name_split(text, arena, &name, err);
    if (!rc)
        rc = host_name_schema(h, &name, &schema, err);
    if (rc)
        return rc;
    const char *last = name.parts[name.n - 1];
    uint32_t n = count_operators(h->view, schema, last, &found);
    if (n == 0)
        return err_set(err, ERR_UNDEFINED_FUNCTION, "operator does not exist: %s", text);
    if (n > 1)
        return err_set(err, ERR_AMBIGUOUS_FUNCTION, "more than one operator named %s", text);
    *oid = found;
    return 0;
}

static int find_operator_of(struct session_host *h, const char *text, struct arena *arena,
                            uint32_t *oid, struct err *err)
{
    struct signature sig;
    uint32_t schema;
    int rc = read_signature(h, text, true, arena, &sig, err);
    if (rc)
        return rc;
    if (sig.n == 1) {
        err_set(err, ERR_UNDEFINED_PARAMETER, "missing argument");
        return err_hint(err, "Use NONE to denote the missing argument of a unary operator.");
    }
    if (sig.n != 2) {
        err_set(err, ERR_TOO_MANY_ARGUMENTS, "too many arguments");
        return err_hint(err, "Provide two argument types for operator.");
    }
    rc = host_name_schema(h, &sig.name, &schema, err);
    if (rc)
        return rc;
    const char *name = sig.name.parts[sig.name.n - 1];
    const struct oper_info *o = oper_exact(name, sig.args[0], sig.args[1]);
    if (o && (schema ? catalog_builtin_is_at(h->view, o->oid, schema)
                     : catalog_builtin_schema(h->view, o->oid) != 0)) {
        *oid = o->oid;
        return 0;
    }
    const struct cat_object *stored;
    uint32_t skipped = !sig.args[0];
    if (!routine_find(h->view, schema, name,
                      routine_signature(sig.args + skipped, 2 - skipped, arena), &stored) ||
        stored->function->kind != 'o')
        return err_set(err, ERR_UNDEFINED_FUNCTION, "operator does not exist: %s", text);
    *oid = stored->oid;
    return 0;
}

int host_oper_of(struct session_host *h, uint32_t reg, const char *text, struct arena *arena,
                 uint32_t *oid, struct err *err)
{
    return reg == TYPE_REGPROCEDURE ? find_procedure(h, text, arena, oid, err)
           : reg == TYPE_REGOPER    ? find_operator(h, text, arena, oid, err)
                                    : find_operator_of(h, text, arena, oid, err);
}

/* ---- printing ---- */

static void put_type(const struct catalog_view *view, uint32_t oid, struct buf *out)
{
    if (oid)
        catalog_type_format(view, oid, TYPMOD_UNASKED, out);
    else
        buf_put_text(out, "NONE");
}

static bool put_function(const struct catalog_view *view, uint32_t oid, bool signature,
                         struct buf *out)
{
    uint32_t first;
    const struct func_info *f = func_info(oid);
    if (!f)
        return false;
    /* A name alone that reading would find ambiguous is qualified. */
    uint32_t alike = 0, n = signature ? 0 : func_find(f->name, strlen(f->name), &first);
    for (uint32_t i = 0; i < n; i++)
        alike += catalog_builtin_is_at(view, func_by_name(first + i)->oid, 0) &&
                 (builtin_is_after_15(oid) || !builtin_is_after_15(func_by_name(first + i)->oid));
    const struct cat_object *rival;
    bool is_hidden = builtin_is_after_15(oid) && routine_find(view, 0, f->name, NULL, &rival);
    const char *schema = catalog_view_namespace_name(view, catalog_builtin_schema(view, oid));
    if (schema && (alike > 1 || is_hidden || !catalog_builtin_is_at(view, oid, 0))) {
        system_def_name(out, schema);
        buf_put_text(out, ".");
    }
    system_def_name(out, f->name);
    for (uint32_t i = 0; signature && i < f->n_args; i++) {
        buf_put_text(out, i ? "," : "(");
        type_format(f->args[i], TYPMOD_UNASKED, out);
    }
    if (signature)
        buf_put_text(out, f->n_args ? ")" : "()");
    return true;
}

static bool put_operator(const struct catalog_view *view, uint32_t oid, bool signature,
                         struct buf *out)
{
    const struct oper_info *o = oper_info(oid);
    const struct cat_object *stored = o ? NULL : catalog_view_object(view, oid);
    const struct cat_function *f = stored ? stored->function : NULL;
    if (!o && !(f && f->kind == 'o'))
        return false;
    uint32_t other;
    const char *name = o ? o->name : stored->name;
    const char *schema = catalog_view_namespace_name(view, o ? catalog_builtin_schema(view, oid)
                                                             : stored->namespace_oid);
    bool is_visible = o ? catalog_builtin_is_at(view, oid, 0) : routine_is_visible(view, stored);
    if (schema && (!is_visible || (!signature && count_operators(view, 0, name, &other) > 1))) {
        system_def_name(out, schema);
        buf_put_text(out, ".");
    }
    buf_put_text(out, name);
    if (!signature)
        return true;
    buf_put_text(out, "(");
    put_type(view, o ? o->left : f->n_params > 1 ? f->params[0].type : 0, out);
    buf_put_text(out, ",");
    put_type(view, o ? o->right : f->params[f->n_params - 1].type, out);
    buf_put_text(out, ")");
    return true;
}

bool host_oper_name(const struct catalog_view *view, uint32_t reg, uint32_t oid, struct buf *out)
{
    switch (reg) {
    case TYPE_REGPROC:
    case TYPE_REGPROCEDURE:
        return put_function(view, oid, reg == TYPE_REGPROCEDURE, out);
    case TYPE_REGOPER:
    case TYPE_REGOPERATOR:
        return put_operator(view, oid, reg == TYPE_REGOPERATOR, out);
    default:
        return false;
    }
}
