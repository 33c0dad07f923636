/* ddl_function_option.c: the options of CREATE FUNCTION and ALTER FUNCTION, and the ALTER FUNCTION
 * command. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "parser/ast_print.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/stored_tree.h"
#include "server/schema/common/ddl_builtin.h"
#include "server/schema/routine/ddl_routine.h"
#include "storage/kv_cluster_version.h"

/* Sets the routine's SET clause for the setting `name`, or removes it if `value` is NULL. */
static void put_setting(struct cat_object *routine, const char *name, const char *value)
{
    struct cat_function *f = routine->function;
    const char **settings = arena_array(routine->arena, const char *, f->n_settings + 1);
    const char *line = value ? arena_printf(routine->arena, "%s=%s", name, value) : NULL;
    size_t len = strlen(name);
    uint32_t n = 0;
    for (uint32_t i = 0; i < f->n_settings; i++) {
        bool same = strncasecmp(f->settings[i], name, len) == 0 && f->settings[i][len] == '=';
        if (!same || line)
            settings[n++] = same ? line : f->settings[i];
        line = same ? NULL : line;
    }
    if (line)
        settings[n++] = line;
    f->settings = settings;
    f->n_settings = n;
}

/* Whether the caller may take the role is checked when the routine is called. */
static void check_role(struct ddl *d, const char *name)
{
    if (strcmp(name, "none") != 0 && !catalog_view_named(d->view, CLASS_ROLE, 0, name))
        session_notice(d->s, "NOTICE", ERR_UNDEFINED_OBJECT, "role \"%s\" does not exist", name);
}

static int read_setting(struct ddl *d, const struct ast_variable_set_stmt *set,
                        struct cat_object *routine, struct err *err)
{
    struct session *s = d->s;
    struct session_settings *tried = NULL;
    struct buf value = {0}, ignored = {0};
    const char *name = set->name;
    if (set->kind == AST_SET_RESET_ALL) {
        routine->function->n_settings = 0;
        return 0;
    }
    if (set->kind == AST_SET_MULTI || strcasecmp(name, "session_authorization") == 0)
        return session_unsupported(err, arena_printf(d->arena, "SET %s on a routine", name));
    bool sets = set->kind == AST_SET_VALUE || set->kind == AST_SET_CURRENT;
    int rc = set->kind == AST_SET_VALUE ? s->above->setting_text(s, set, &value, err) : 0;
    if (set->kind == AST_SET_CURRENT && !setting_value(s, name, &value, NULL))
        rc =
            err_set(err, ERR_UNDEFINED_OBJECT, "unrecognized configuration parameter \"%s\"", name);
    if (!rc && strcasecmp(name, "role") == 0) {
        name = "role";
        if (sets)
            check_role(d, buf_text(&value));
    } else if (!rc && sets)
        rc = session_settings_with(s->settings, s->settings_start, name, buf_text(&value),
                                   session_zones(s), &tried, err);
    if (!rc) {
        (void)session_settings_show(s->settings, name, &ignored, &name);
        if (setting_find(name) == SETTING_ID_postgresql_version)
            name = PG_VERSION_STORED_SETTING;
        put_setting(routine, name, sets ? buf_text(&value) : NULL);
    }
    session_settings_unref(tried);
    buf_done(&value);
    buf_done(&ignored);
    return rc;
}

static int read_estimate(const struct ast_def_elem *option, struct cat_function *f, struct err *err)
{
    const struct ast_a_const *c = ast_to(a_const, option->arg);
    float value = c->kind == AST_CONST_INT ? (float)c->ival : strtof(c->text, NULL);
    bool cost = strcmp(option->name, "cost") == 0;
    if (!(value > 0))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "%s must be positive",
                       cost ? "COST" : "ROWS");
    if (!cost && !f->returns_set)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "ROWS is not applicable when function does not return a set");
    *(cost ? &f->cost : &f->rows) = value;
    return 0;
}

static int read_option(struct ddl *d, const struct ast_def_elem *option, struct cat_object *routine,
                       struct err *err)
{
    struct cat_function *f = routine->function;
    const char *name = option->name,
               *word = ast_is(string, option->arg) ? ddl_text_of(option->arg) : "";
    bool on = ast_is(a_const, option->arg) && ast_to(a_const, option->arg)->ival;
    if (strcmp(name, "as") == 0 || strcmp(name, "language") == 0)
        return 0;
    if (strcmp(name, "set") == 0)
        return read_setting(d, ast_to(variable_set_stmt, option->arg), routine, err);
    if (strcmp(name, "security") == 0) {
        f->security_definer = on;
    } else if (f->kind == 'p') {
        err_set(err, ERR_INVALID_FUNCTION_DEFINITION, "invalid attribute in procedure definition");
        return ddl_position(d, &option->node, err);
    } else if (strcmp(name, "strict") == 0) {
        f->strict = on;
    } else if (strcmp(name, "leakproof") == 0) {
        f->leakproof = on;
    } else if (strcmp(name, "volatility") == 0) {
        f->volatility = word[0];
    } else if (strcmp(name, "parallel") == 0) {
        if (strcmp(word, "safe") != 0 && strcmp(word, "restricted") != 0 &&
            strcmp(word, "unsafe") != 0)
            return err_set(err, ERR_SYNTAX_ERROR,
                           "parameter \"parallel\" must be SAFE, RESTRICTED, or UNSAFE");
        f->parallel = word[0];
    } else if (strcmp(name, "cost") == 0 || strcmp(name, "rows") == 0) {
        return read_estimate(option, f, err);
    } else {
        return session_unsupported(err,
                                   arena_printf(d->arena, "the option \"%s\" of a function", name));
    }
    return 0;
}

int ddl_function_options(struct ddl *d, const struct ast_list *options, struct cat_object *routine,
                         struct err *err)
{
    for (uint32_t i = 0; i < ast_count(options); i++) {
        const struct ast_def_elem *option = ast_to(def_elem, options->items[i]);
        for (uint32_t k = 0; k < i && strcmp(option->name, "set") != 0; k++) {
            if (strcmp(ast_to(def_elem, options->items[k])->name, option->name) != 0)
                continue;
            err_set(err, ERR_SYNTAX_ERROR, "conflicting or redundant options");
            return ddl_position(d, &option->node, err);
        }
        if (read_option(d, option, routine, err))
            return err->code;
    }
    return 0;
}

void ddl_function_keep_path(struct ddl *d, struct cat_object *routine)
{
    static const char prefix[] = "search_path=";
    const struct cat_function *f = routine->function;
    bool needs = f->sql_body && f->security_definer && !stored_tree_body_casts(f);
    for (uint32_t i = 0; i < f->n_settings; i++)
        needs &= strncasecmp(f->settings[i], prefix, sizeof prefix - 1) != 0;
    if (!needs)
        return;
    struct buf path = {0};
    for (uint32_t i = 0; i < d->view->n_search_path; i++) {
        const char *name = catalog_view_namespace_name(d->view, d->view->search_path[i]);
        if (name && d->view->search_path[i] != d->view->temp_oid)
            buf_printf(&path, "%s, ", ast_print_name(d->arena, name));
    }
    buf_put_text(&path, "pg_temp");
    put_setting(routine, "search_path", buf_text(&path));
    buf_done(&path);
}

/* Of a compiled-in function's properties, only STABLE can be changed to IMMUTABLE and back.
 * statement_options_check warns that COST, ROWS and PARALLEL SAFE have no effect. */
static int alter_built_in(struct ddl *d, const struct func_info *func,
                          const struct ast_list *options, struct err *err)
{
    const struct cat_object *holder = NULL;
    const struct cat_function fixed = {.kind = 'f',
                                       .strict = func->flags & FUNC_STRICT,
                                       .leakproof = func->flags & FUNC_LEAKPROOF,
                                       .returns_set = func->flags & FUNC_RETSET};
    struct cat_function asked = fixed;
    if (ddl_builtin_lock(d, func, &holder, err) ||
        ddl_function_options(d, options,
                             &(struct cat_object){.arena = d->arena, .function = &asked}, err))
        return err->code;
    bool is_marked = asked.volatility == 'i' && func->volatility == 's' &&
                     !(func->flags & (FUNC_HOST | FUNC_WAITS));
    if (asked.volatility && asked.volatility != func->volatility && !is_marked)
        return session_unsupported(err, "this change to the volatility of a built-in function");
    if (asked.strict != fixed.strict || asked.leakproof != fixed.leakproof ||
        asked.security_definer || asked.n_settings)
        return session_unsupported(
            err, "changing STRICT, LEAKPROOF, SECURITY or SET of a built-in function");
    if (asked.parallel && asked.parallel != 's' && func->volatility != 'v')
        return session_unsupported(err, "restricting the parallel use of a built-in function");
    if (!asked.volatility)
        return 0;
    struct cat_object *copy = cat_object_copy(holder);
    cat_set_attribute(copy, "immutable", is_marked ? "true" : NULL);
    return ddl_put(d, holder, copy, err);
}

static bool is_same_text(const char *a, const char *b)
{
    return a && b ? strcmp(a, b) == 0 : a == b;
}

void ddl_function_note_change(struct ddl *d, const struct cat_object *old,
                              const struct cat_object *new)
{
    const struct cat_function *was = old->function, *is = new->function;
    bool is_same = is_same_text(was->source, is->source) && was->strict == is->strict &&
                   was->n_settings == is->n_settings && was->n_params == is->n_params;
    for (uint32_t i = 0; is_same && i < is->n_settings; i++)
        is_same = is_same_text(was->settings[i], is->settings[i]);
    for (uint32_t i = 0; is_same && i < is->n_params; i++)
        is_same = is_same_text(was->params[i].default_expr, is->params[i].default_expr);

    if (!is_same && is->kind == 'f' && is->result != TYPE_TRIGGER)
        d->redefined_oid = new->oid;
}

int ddl_alter_function(struct ddl *d, const struct ast_alter_function_stmt *stmt, struct err *err)
{
    const struct cat_object *old;
    const struct func_info *func = ddl_builtin_find(d, stmt->kind, &stmt->func->node);
    if (func)
        return alter_built_in(d, func, stmt->actions, err);
    if (ddl_find_object(d, stmt->kind, &stmt->func->node, KV_SHARE_UPDATE_EXCLUSIVE, false, &old,
                        err))
        return err->code;
    if (stmt->kind == AST_OBJ_OPERATOR)
        return ddl_operator_alter(d, old, stmt->actions, err);
    struct cat_object *copy = cat_object_copy(old);
    if (ddl_function_options(d, stmt->actions, copy, err)) {
        cat_object_unref(copy);
        return err->code;
    }
    ddl_function_keep_path(d, copy);
    ddl_function_note_change(d, old, copy);
    return ddl_put(d, old, copy, err);
}
