/* extension_script.c: runs the script of an extension with PostgreSQL's placeholders, settings and
 * current user. */
#include <string.h>

#include "base/err_text.h"
#include "base/utf8.h"
#include "parser/ast_print.h"
#include "planner/catalog/search_path.h"
#include "server/query/portal/portal.h"
#include "server/schema/extension/extension_int.h"
#include "server/session/reserved_name.h"

int extension_script_check_user(struct ddl *d, const struct extension_script *script,
                                struct err *err)
{
    const struct session *s = d->s;
    const char *verb = script->from ? "update" : "create";
    bool is_trusted = script->control.is_trusted;
    if (!script->control.needs_superuser || s->who.is_superuser ||
        (is_trusted && acl_allows(d->view, s->role_oid, ACL_OF_DATABASE, s->db_oid, ACL_CREATE)))
        return 0;
    err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "permission denied to %s extension \"%s\"", verb,
            script->name);
    return err_hint(err, "Must %s to %s this extension.",
                    is_trusted ? "have CREATE privilege on current database" : "be superuser",
                    verb);
}

/* ---- the text ---- */

/* Empties the lines that start with \echo, which keep psql from running the script directly. */
static const char *remove_echoes(struct arena *arena, const char *text)
{
    char *result = arena_alloc(arena, strlen(text) + 1), *end = result;
    while (*text) {
        if (strncmp(text, "\\echo", 5) == 0)
            text += strcspn(text, "\n");
        size_t len = strcspn(text, "\n");
        len += text[len] == '\n';
        memcpy(end, text, len);
        end += len;
        text += len;
    }
    *end = 0;
    return result;
}

static int replace_all(struct ddl *d, const char **text, const char *placeholder, const char *value,
                       struct err *err)
{
    enum { EXPANDED_MB_MAX = 64 };
    struct buf out = {0};
    const char *rest = *text;
    for (const char *found; (found = strstr(rest, placeholder));
         rest = found + strlen(placeholder)) {
        buf_put(&out, rest, (size_t)(found - rest));
        buf_put_text(&out, value);
        if (out.len >> 20 >= EXPANDED_MB_MAX) {
            buf_done(&out);
            return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                           "the script exceeds %d MB when %s is replaced", EXPANDED_MB_MAX,
                           placeholder);
        }
    }
    buf_put_text(&out, rest);
    *text = arena_take_text(d->arena, &out);
    return 0;
}

/* No quoting of a name is right both inside and outside of string literals. */
static int replace_name(struct ddl *d, const char **text, const char *placeholder, const char *name,
                        struct err *err)
{
    static const char quotes[] = "\"$'\\";
    if (!strstr(*text, placeholder))
        return 0;
    if (strpbrk(name, quotes))
        return err_set(err, ERR_INVALID_TEXT_REPRESENTATION,
                       "invalid character in the name for %s: must not contain any of \"%s\"",
                       placeholder, quotes);
    return replace_all(d, text, placeholder, ast_print_name(d->arena, name), err);
}

/* Replaces the placeholders in *text, and computes the script's search path. */
static int prepare(struct ddl *d, const struct extension_script *script, const char **text,
                   const char **path, struct err *err)
{
    const struct extension_control *control = &script->control;
    const char *schema = catalog_view_namespace_name(d->view, script->namespace_oid);
    *path = arena_strdup(d->arena, ast_print_name(d->arena, schema));
    if (replace_name(d, text, "@extowner@", d->s->role, err) ||
        (!control->is_relocatable && replace_name(d, text, "@extschema@", schema, err)))
        return err->code;
    for (uint32_t i = 0; i < control->required.n; i++) {
        const char *name = control->required.items[i];
        const struct cat_object *required = catalog_extension_named(d->view, name);
        uint32_t oid = required ? required->namespace_oid : OID_PG_CATALOG;
        schema = catalog_view_namespace_name(d->view, oid);
        if (replace_name(d, text, arena_printf(d->arena, "@extschema:%s@", name), schema, err))
            return err->code;
        if (oid != OID_PG_CATALOG)
            *path = arena_printf(d->arena, "%s, %s", *path, ast_print_name(d->arena, schema));
    }
    *path = arena_printf(d->arena, "%s, pg_temp", *path);
    return control->module_pathname
               ? replace_all(d, text, "MODULE_PATHNAME", control->module_pathname, err)
               : 0;
}

/* ---- the statements ---- */

static int discard_rows(void *ctx, struct batch *batch, struct err *err)
{
    return 0;
}

static int run_prepared(struct task *task, struct session *s, struct prepared *pr, struct err *err)
{
    struct portal *p;
    int rc;
    portal_create_internal(s, NULL, &p);
    if (pr->plannable) {
        p->prepared = prepared_ref(pr);
        portal_set_params(s, p, NULL, 0);
        rc =
            portal_run_retrying(task, s, p, &(struct row_target){.each = discard_rows}, false, err);
    } else {
        struct utility_run u = {s, pr->node, pr->whole, pr->whole_len, &p->shape, p};
        rc = s->above->run_command(task, &u, err);
    }
    portal_drop(task, s, p);
    return rc;
}

/* The statement gets a text of its own, so that its cost does not grow with the whole script. */
static int run_statement(struct ddl *d, const char *text, const struct parse_statement *stmt,
                         struct err *err)
{
    if (ast_is(transaction_stmt, stmt->node))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "transaction control statements are not allowed within an extension script");
    if (ast_is(copy_stmt, stmt->node))
        return session_unsupported(err, "COPY in an extension script");
    struct prepared *pr = prepared_create(d->s, "");
    pr->whole_len = stmt->end - stmt->start;
    pr->whole = arena_strndup(&pr->arena, text + stmt->start, pr->whole_len);
    pr->settled = true;
    pr->plannable = statement_is_plannable(stmt->node);
    task_tick(d->task, 100);
    bool has_failed = task_check(d->task, err) || session_view_refresh(d->task, d->s, err) ||
                      prepared_need_ast(d->task, d->s, pr, err) ||
                      run_prepared(d->task, d->s, pr, err);
    prepared_unref(pr);
    return has_failed ? (int)err->code : 0;
}

/* Replaces the error's position, which counts from the byte `start`, with a line of the file. */
static int add_context(struct ddl *d, const char *file_name, const char *text, size_t start,
                       struct err *err)
{
    uint32_t line = 1;
    if (err->position > 0)
        start += utf8_offset(text + start, strlen(text + start), (size_t)err->position - 1);
    for (size_t i = 0; i < start; i++)
        line += text[i] == '\n';
    err->position = 0;
    err_text_add_context(
        err, arena_printf(d->arena, "extension script file \"%s\", near line %u", file_name, line));
    return err->code;
}

static int run_text(struct ddl *d, const char *file_name, const char *text, struct err *err)
{
    struct parse_result parsed = {0};
    struct arena arena;
    int rc = 0;
    arena_init(&arena, &d->s->account);
    if (statement_parse(d->task, d->s, &arena, text, strlen(text), &parsed, err) ||
        reserved_name_check(d->task, d->s, text, strlen(text), err))
        rc = add_context(d, file_name, text, 0, err);
    for (uint32_t i = 0; !rc && i < parsed.count; i++)
        if (run_statement(d, text, &parsed.statements[i], err))
            rc = add_context(d, file_name, text, parsed.statements[i].start, err);
    arena_done(&arena);
    return rc;
}

/* ---- the environment ---- */

static const char *const setting_names[] = {"search_path", "check_function_bodies",
                                            "client_min_messages", "standard_conforming_strings"};
enum { OVERRIDE_COUNT = sizeof setting_names / sizeof *setting_names };

static int set_all(struct session *s, const char *const *values, struct err *err)
{
    for (size_t i = 0; i < OVERRIDE_COUNT; i++)
        if (session_setting_set(s, setting_names[i], values[i], true, err))
            return err->code;
    return 0;
}

/* A stand-in would be called instead, and dumps would then lack the configuration rows. */
static int check_no_stand_in(struct ddl *d, const char *text, struct err *err)
{
    static const char name[] = "pg_extension_config_dump";
    if (session_view_refresh(d->task, d->s, err))
        return err->code;
    if (!search_path_has_routine(d->view, name) || !strcasestr(text, name))
        return 0;
    err_set(err, ERR_AMBIGUOUS_FUNCTION, "a user-defined function hides %s from the script", name);
    return err_hint(err, "Drop or rename that function.");
}

static int run_with_settings(struct ddl *d, const char *file_name, const char *text,
                             const char *path, struct err *err)
{
    const char *outside[OVERRIDE_COUNT];
    struct err later;
    for (size_t i = 0; i < OVERRIDE_COUNT; i++) {
        struct buf value = {0};
        (void)session_settings_show(d->s->settings, setting_names[i], &value, NULL);
        outside[i] = arena_take_text(d->arena, &value);
    }
    const char *level = strcmp(outside[2], "error") == 0 ? "error" : "warning";
    int rc = set_all(d->s, (const char *const[]){path, "off", level, "on"}, err);
    if (!rc && !d->s->sealed_extension)
        rc = check_no_stand_in(d, text, err);
    if (!rc)
        rc = run_text(d, file_name, text, err);
    int back = set_all(d->s, outside, rc ? &later : err);
    return rc ? rc : back;
}

int extension_script_run(struct ddl *d, const struct extension_script *script, struct err *err)
{
    struct session *s = d->s;
    const char *path,
        *suffix = script->from ? arena_printf(d->arena, "--%s--%s.sql", script->from, script->to)
                               : arena_printf(d->arena, "--%s.sql", script->to);
    const struct cat_object *file = extension_file_find(d->view, script->name, suffix);
    if (bug_if(!file, err) || extension_script_check_user(d, script, err))
        return err->code;
    bool is_bundled = !extension_file_is_installed(d->view, script->name);
    bool needs_superuser =
        script->control.needs_superuser || extension_is_built_in(d->view, script->name);
    const char *text =
        remove_echoes(d->arena, script->excerpt ? script->excerpt : extension_file_text(file));
    if (prepare(d, script, &text, &path, err))
        return err->code;
    const struct statement_params *params = s->params;
    uint32_t outer_seal = s->sealed_extension;
    if (needs_superuser && !s->who.is_superuser)
        session_act_as(s, OID_ROLE_CAIRN);
    session_views_drop(s);
    ddl_txn_need(s)->extension_oid = script->oid;
    s->params = NULL;
    s->sealed_extension = is_bundled ? script->oid : 0;
    s->routine_depth++; /* As in a function, no statement may end the transaction. */
    int rc =
        run_with_settings(d, arena_printf(d->arena, "%s%s", script->name, suffix), text, path, err);
    s->routine_depth--;
    s->params = params;
    s->sealed_extension = outer_seal;
    if (s->txn.ddl)
        ddl_txn_need(s)->extension_oid = 0;
    session_act_as(s, d->acting);
    return rc ? rc : ddl_begin(d, err);
}
