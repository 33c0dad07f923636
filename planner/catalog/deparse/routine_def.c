/* routine_def.c: prints routines and triggers as SQL. */
#include "planner/catalog/deparse/routine_def.h"

#include <string.h>
#include <strings.h>

#include "planner/catalog/catalog_type.h"
#include "planner/catalog/deparse/bound_sql.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/routine_alias.h"
#include "planner/catalog/stored_tree.h"
#include "types/stored/stored_text.h"

/* ---- names ---- */

void routine_put_name(const struct catalog_view *view, const struct cat_object *routine,
                      bool qualify, struct buf *out)
{
    const char *schema = catalog_view_namespace_name(view, routine->namespace_oid);
    if (schema && (qualify || !routine_is_visible(view, routine))) {
        system_def_name(out, routine->namespace_oid == view->temp_oid ? "pg_temp" : schema);
        buf_put_text(out, ".");
    }
    system_def_name(out, routine->name);
}

static void put_type(const struct catalog_view *view, uint32_t type, struct buf *out)
{
    if (!catalog_type_format(view, type, TYPMOD_UNASKED, out))
        buf_put_text(out, "???");
}

const char *routine_identity(const struct catalog_view *view, const struct cat_object *routine,
                             struct arena *arena)
{
    const struct cat_function *f = routine->function;
    struct buf text = {0};
    routine_put_name(view, routine, false, &text);
    buf_put_text(&text, "(");
    for (uint32_t i = 0, n = 0; i < f->n_params; i++) {
        if (!cat_param_is_input(&f->params[i]))
            continue;
        buf_put_text(&text, n++ ? "," : "");
        put_type(view, f->params[i].type, &text);
    }
    const char *identity = arena_printf(arena, "%s)", buf_text(&text));
    buf_done(&text);
    return identity;
}

/* ---- types ---- */

bool routine_type_is_polymorphic(uint32_t type)
{
    const struct type_info *info = type_is_user(type) ? NULL : type_info(type);
    return info && (info->flags & TYPE_PSEUDO) && type != TYPE_ANY &&
           strncmp(info->name, "any", 3) == 0;
}

bool routine_is_polymorphic(const struct cat_function *function)
{
    for (uint32_t i = 0; i < function->n_params; i++)
        if (routine_type_is_polymorphic(function->params[i].type))
            return true;
    return false;
}

struct routine_call routine_call_declared(const struct cat_object *routine, struct arena *arena)
{
    const struct cat_function *f = routine->function;
    struct routine_call call = {.oid = routine->oid,
                                .name = routine->name,
                                .result = f->result,
                                .returns_set = f->returns_set,
                                .n_params = f->n_params,
                                .types = arena_array(arena, uint32_t, f->n_params + 1),
                                .columns =
                                    arena_array(arena, struct routine_column, f->n_params + 1)};
    for (uint32_t i = 0; i < f->n_params; i++) {
        const struct cat_param *p = &f->params[i];
        call.types[i] = p->type;
        if (!cat_param_is_output(p))
            continue;
        const char *name = p->name ? p->name : arena_printf(arena, "column%u", call.n_columns + 1);
        call.columns[call.n_columns++] = (struct routine_column){name, p->type, -1};
    }
    /* A function with a single output parameter returns its value, not a record. */
    if (call.n_columns == 1 && f->kind == PROKIND_FUNCTION)
        call.n_columns = 0;
    return call;
}

/* ---- definitions ---- */

static void put_literal(const char *text, size_t len, struct buf *out)
{
    buf_put_text(out, "'");
    for (size_t i = 0; i < len; i++)
        buf_put(out, text[i] == '\'' ? "''" : text + i, text[i] == '\'' ? 2 : 1);
    buf_put_text(out, "'");
}

static void put_param(const struct catalog_view *view, const struct cat_param *p, struct buf *out)
{
    if (p->name) {
        system_def_name(out, p->name);
        buf_put_text(out, " ");
    }
    put_type(view, p->type, out);
}

int routine_def_arguments(const struct catalog_view *view, const struct cat_function *function,
                          bool defaults, struct buf *out, struct err *err)
{
    for (uint32_t i = 0; i < function->n_params && function->params[i].mode != 't'; i++) {
        const struct cat_param *p = &function->params[i];
        buf_printf(out, "%s%s", i ? ", " : "",
                   p->mode == 'o'                        ? "OUT "
                   : p->mode == 'b'                      ? "INOUT "
                   : p->mode == 'v'                      ? "VARIADIC "
                   : function->kind == PROKIND_PROCEDURE ? "IN "
                                                         : "");
        put_param(view, p, out);
        if (!defaults || !p->default_expr)
            continue;
        buf_put_text(out, " DEFAULT ");
        if (system_def_default(view, p->default_expr, p->type, out, err))
            return err->code;
    }
    return 0;
}

void routine_def_result(const struct catalog_view *view, const struct cat_function *function,
                        struct buf *out)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < function->n_params; i++) {
        if (function->params[i].mode != 't')
            continue;
        buf_put_text(out, n++ ? ", " : "TABLE(");
        put_param(view, &function->params[i], out);
    }
    buf_put_text(out, n ? ")" : function->returns_set ? "SETOF " : "");
    if (!n)
        put_type(view, function->result, out);
}

/* Indents each line of a statement by one space, except within strings and quoted names. */
static void put_indented(const char *statement, struct buf *out)
{
    char quote = 0;
    buf_put_u8(out, ' ');
    for (const char *at = statement; *at; at++) {
        if (quote ? *at == quote : *at == '\'' || *at == '"')
            quote = (char)(quote ? 0 : *at);
        buf_put(out, at, 1);
        buf_put(out, " ", *at == '\n' && !quote);
    }
    buf_put_text(out, ";\n");
}

static int put_stored_body(const struct catalog_view *view, const struct cat_object *routine,
                           struct arena *arena, struct buf *out, struct err *err)
{
    const char *source = routine->function->source;
    const char *casts = stored_casts_join(arena, stored_casts_of(source), NULL);
    struct parse_result parsed;
    if (parse_sql(source, strlen(source), arena, NULL, &parsed, err))
        return err->code;
    bool is_return = parsed.count == 1 && source[parsed.statements[0].end] != ';';
    buf_put_text(out, is_return ? "RETURN " : "BEGIN ATOMIC\n");
    for (uint32_t i = 0; i < parsed.count; i++) {
        const struct parse_statement *stmt = &parsed.statements[i];
        const char *text = arena_strndup(arena, source + stmt->start, stmt->end - stmt->start);
        struct shown_tree tree;
        if (bound_to_tree(view, stored_casts_append(arena, text, casts), routine->oid, true, arena,
                          &tree, err))
            return err->code;
        if (is_return)
            tree.root = ast_to(res_target, ast_to(select_stmt, tree.root)->targets->items[0])->val;
        text = bound_print(arena, tree, false);
        text += strspn(text, " \n");
        if (is_return)
            buf_put_text(out, text);
        else
            put_indented(text, out);
    }
    buf_put_text(out, is_return ? "" : "END");
    return 0;
}

/* Both forms of body are stored as statements. RETURN x is stored as SELECT x, without the
 * semicolon and newline that end each statement of BEGIN ATOMIC. */
int routine_def_sql_body(const struct catalog_view *view, const struct cat_object *routine,
                         struct buf *out, struct err *err)
{
    const char *source = routine->function->source;
    struct arena arena;
    int rc = 0;
    arena_init(&arena, NULL);
    if (stored_tree_body_casts(routine->function))
        rc = put_stored_body(view, routine, &arena, out, err);
    else if (*source && source[strlen(source) - 1] != '\n')
        buf_printf(out, "RETURN%s", source + strcspn(source, " "));
    else
        buf_printf(out, "BEGIN ATOMIC\n%sEND", source);
    arena_done(&arena);
    return rc;
}

/* Appends a comma-separated list of possibly quoted identifiers, such as a search_path value, as a
 * list of string literals. */
static void put_names(const char *list, struct buf *out)
{
    for (const char *at = list + strspn(list, " "), *first = at; *at; at += strspn(at, ", ")) {
        struct buf name = {0};
        buf_put_text(out, at == first ? "" : ", ");
        for (bool quoted = false; *at && (quoted || *at != ','); at++) {
            bool doubled = quoted && at[0] == '"' && at[1] == '"';
            if (*at == '"' && !doubled)
                quoted = !quoted;
            else
                buf_put_u8(&name, (uint8_t)*(at += doubled));
        }
        put_literal((const char *)name.data, name.len, out);
        buf_done(&name);
    }
}

static void put_setting(const char *setting, struct buf *out)
{
    size_t len = strcspn(setting, "=");
    const char *value = setting + len + (setting[len] != 0);
    struct buf name = {0};
    buf_put(&name, setting, len);
    buf_put_text(out, " SET ");
    system_def_name(out, buf_text(&name));
    buf_put_text(out, " TO ");
    if (*value && strcasecmp(buf_text(&name), "search_path") == 0)
        put_names(value, out);
    else
        put_literal(value, strlen(value), out);
    buf_put_text(out, "\n");
    buf_done(&name);
}

static void put_options(const struct cat_function *f, float default_cost, struct buf *out)
{
    size_t before = out->len;
    buf_put_text(out, f->volatility == 'i' ? " IMMUTABLE" : f->volatility == 's' ? " STABLE" : "");
    buf_put_text(out, f->parallel == 's'   ? " PARALLEL SAFE"
                      : f->parallel == 'r' ? " PARALLEL RESTRICTED"
                                           : "");
    buf_put_text(out, f->strict ? " STRICT" : "");
    buf_put_text(out, f->security_definer ? " SECURITY DEFINER" : "");
    buf_put_text(out, f->leakproof ? " LEAKPROOF" : "");
    if (f->cost != default_cost)
        buf_printf(out, " COST %g", (double)f->cost);
    if (f->returns_set && f->rows != ROUTINE_ROWS)
        buf_printf(out, " ROWS %g", (double)f->rows);
    buf_put_text(out, out->len > before ? "\n" : "");
    for (uint32_t i = 0; i < f->n_settings; i++)
        put_setting(f->settings[i], out);
}

int routine_def(const struct catalog_view *view, const struct cat_object *routine, struct buf *out,
                struct err *err)
{
    const struct cat_function *f = routine->function;
    if (f->kind == PROKIND_AGGREGATE || f->kind == PROKIND_OPERATOR)
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "\"%s\" is an %s function", routine->name,
                       routine_kind_name(f->kind));
    buf_printf(out, "CREATE OR REPLACE %s ",
               f->kind == PROKIND_PROCEDURE ? "PROCEDURE" : "FUNCTION");
    routine_put_name(view, routine, true, out);
    buf_put_text(out, "(");
    if (routine_def_arguments(view, f, true, out, err))
        return err->code;
    buf_put_text(out, ")\n");
    if (f->kind != PROKIND_PROCEDURE) {
        buf_put_text(out, " RETURNS ");
        routine_def_result(view, f, out);
        buf_put_text(out, "\n");
    }
    struct routine_declaration declared = routine_alias_declaration(routine);
    buf_printf(out, " LANGUAGE %s\n", declared.language_name);
    put_options(f, declared.default_cost, out);
    if (f->sql_body) {
        int rc = routine_def_sql_body(view, routine, out, err);
        buf_put_text(out, "\n");
        return rc;
    }
    struct buf quote = {0};
    buf_put_text(&quote, f->kind == PROKIND_PROCEDURE ? "$procedure" : "$function");
    while (strstr(declared.source, buf_text(&quote)))
        buf_put_text(&quote, "x");
    buf_put_text(&quote, "$");
    buf_put_text(out, "AS ");
    if (declared.library)
        buf_printf(out, "'%s', ", declared.library);
    buf_printf(out, "%s%s%s\n", buf_text(&quote), declared.source, buf_text(&quote));
    buf_done(&quote);
    return 0;
}

static void put_events(const struct cat_trigger *t, const struct cat_object *table, struct buf *out)
{
    static const char *const events[] = {"INSERT", "DELETE", "UPDATE", "TRUNCATE"};
    buf_put_text(out, t->type & TRIGGER_BEFORE    ? " BEFORE"
                      : t->type & TRIGGER_INSTEAD ? " INSTEAD OF"
                                                  : " AFTER");
    for (uint32_t i = 0, n = 0; i < sizeof events / sizeof *events; i++) {
        uint32_t event = (uint32_t)TRIGGER_INSERT << i;
        if (!(t->type & event))
            continue;
        buf_printf(out, "%s %s", n++ ? " OR" : "", events[i]);
        for (uint32_t k = 0; event == TRIGGER_UPDATE && k < t->n_columns; k++) {
            const struct cat_column *c = cat_column_at(table->relation, t->columns[k]);
            buf_put_text(out, k ? ", " : " OF ");
            system_def_name(out, c ? c->name : "?");
        }
    }
}

static void put_referenced(const char *which, const char *name, struct buf *out)
{
    if (!name)
        return;
    buf_printf(out, " %s TABLE AS ", which);
    system_def_name(out, name);
}

int trigger_def(const struct catalog_view *view, const struct cat_object *trigger, bool qualify,
                struct buf *out, struct err *err)
{
    const struct cat_trigger *t = trigger->trigger;
    const struct cat_object *table = catalog_view_object(view, trigger->parent_oid);
    const struct cat_object *function = catalog_view_object(view, t->function);
    const char *builtin = trigger_builtin_name(t->function);
    if (bug_if(!table || !table->relation || (!builtin && (!function || !function->function)), err))
        return err->code;
    buf_printf(out, "CREATE %sTRIGGER ", t->is_constraint ? "CONSTRAINT " : "");
    system_def_name(out, trigger->name);
    put_events(t, table, out);
    buf_put_text(out, " ON ");
    system_def_relation(view, table, qualify, out);
    if (t->is_constraint)
        buf_printf(out, " %sDEFERRABLE INITIALLY %s", t->deferrable ? "" : "NOT ",
                   t->initially_deferred ? "DEFERRED" : "IMMEDIATE");
    buf_put_text(out, t->old_table || t->new_table ? " REFERENCING" : "");
    put_referenced("OLD", t->old_table, out);
    put_referenced("NEW", t->new_table, out);
    buf_printf(out, " FOR EACH %s", t->type & TRIGGER_ROW ? "ROW" : "STATEMENT");
    buf_put_text(out, t->when ? " WHEN (" : "");
    if (t->when && system_def_styled_expr(view, t->when, table->oid, !qualify, out, err))
        return err->code;
    buf_printf(out, "%s EXECUTE FUNCTION ", t->when ? ")" : "");
    if (builtin)
        buf_put_text(out, builtin);
    else
        routine_put_name(view, function, false, out);
    buf_put_text(out, "(");
    for (uint32_t i = 0; i < t->n_args; i++) {
        buf_put_text(out, i ? ", " : "");
        put_literal(t->args[i], strlen(t->args[i]), out);
    }
    buf_put_text(out, ")");
    return 0;
}
