/* ddl_function.c: CREATE FUNCTION and CREATE PROCEDURE, and the lookup of routines for other
 * commands. */
#include <string.h>

#include "parser/ast_print.h"
#include "planner/bind/stored/bound_body.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/extension_bundled.h"
#include "planner/catalog/role.h"
#include "planner/catalog/routine_alias.h"
#include "planner/catalog/routine_native.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_membership.h"
#include "server/schema/routine/ddl_routine.h"
#include "server/schema/type/ddl_type.h"
#include "server/session/reserved_name.h"
#include "storage/kv_cluster_version.h"
#include "storage/tablet/store.h"
#include "types/stored/stored_text.h"

enum { INPUTS_MAX = 100, PARAMS_MAX = 1600 };

/* ---- types ---- */

static int read_column_type(struct ddl *d, const struct ast_list *names, uint32_t *type,
                            struct err *err)
{
    uint32_t n = names->count;
    const char *name = ast_string_at(names, n - 1), *relation = ast_string_at(names, n - 2);
    const struct cat_object *table =
        catalog_view_relation(d->view, n > 2 ? ast_string_at(names, n - 3) : NULL, relation);
    if (!table)
        return err_set(err, ERR_UNDEFINED_TABLE, "relation \"%s\" does not exist", relation);
    const struct cat_column *c = cat_column_named(table->relation, name);
    if (!c)
        return err_set(err, ERR_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist",
                       name, relation);
    *type = cat_column_declared(c);
    session_notice(d->s, "NOTICE", ERR_OK, "type reference %s.%s%%TYPE converted to %s", relation,
                   name, ddl_type_name(d, *type));
    return 0;
}

/* Resolves the type of a parameter or result. As in PostgreSQL, a length or precision is discarded.
 */
static int read_type(struct ddl *d, const struct ast_type_name *name, uint32_t *type,
                     struct err *err)
{
    struct ast_type_name plain = *name;
    int32_t typmod;
    plain.setof = false;
    if (name->percent_type)
        return read_column_type(d, name->names, type, err);
    return bind_declared_type(&d->po, &plain, d->arena, type, &typmod, err);
}

static int check_usable(struct ddl *d, const struct cat_function *f, uint32_t type, bool result,
                        struct err *err)
{
    const struct type_info *info = type_is_user(type) ? NULL : type_info(type);
    bool sql = f->language == LANGUAGE_SQL;
    if (!info || !(info->flags & TYPE_PSEUDO) || routine_type_is_polymorphic(type) ||
        (type == TYPE_RECORD && (result || !sql)) || (result && type == TYPE_VOID) ||
        (result && (type == TYPE_TRIGGER || type == TYPE_EVENT_TRIGGER) && !sql) ||
        (!result && type == TYPE_ANY && f->kind == 'a'))
        return 0;
    if (sql)
        return err_set(err, ERR_INVALID_FUNCTION_DEFINITION, "SQL functions cannot %s type %s",
                       result ? "return" : "have arguments of", ddl_type_name(d, type));
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "PL/pgSQL functions cannot %s type %s",
                   result ? "return" : "accept", ddl_type_name(d, type));
}

static bool is_compatible_kind(uint32_t type)
{
    return strncmp(type_info(type)->name, "anycompatible", strlen("anycompatible")) == 0;
}

static bool is_range_kind(uint32_t type)
{
    return type == TYPE_ANYRANGE || type == TYPE_ANYMULTIRANGE || type == TYPE_ANYCOMPATIBLERANGE ||
           type == TYPE_ANYCOMPATIBLEMULTIRANGE;
}

/* Fails if the polymorphic result type `type` cannot be deduced from the inputs. It needs a
 * polymorphic input of the same family, and a range result needs a range input. */
static int check_deducible(struct ddl *d, const struct cat_function *f, uint32_t type,
                           struct err *err)
{
    if (!routine_type_is_polymorphic(type))
        return 0;
    for (const struct cat_param *p = f->params; p < f->params + f->n_params; p++)
        if (cat_param_is_input(p) && routine_type_is_polymorphic(p->type) &&
            is_compatible_kind(p->type) == is_compatible_kind(type) &&
            (is_range_kind(p->type) || !is_range_kind(type)))
            return 0;
    err_set(err, ERR_INVALID_FUNCTION_DEFINITION, "cannot determine result data type");
    return err_detail(err,
                      "A result of type %s requires at least one input of its family of types.",
                      ddl_type_name(d, type));
}

/* ---- parameters and result ---- */

static int refuse(struct err *err, const char *message)
{
    return err_set(err, ERR_INVALID_FUNCTION_DEFINITION, "%s", message);
}

/* Validates the most recently added parameter of `f`, by itself and against the earlier parameters.
 */
static int check_param(const struct cat_function *f, bool has_default, struct err *err)
{
    const struct cat_param *p = &f->params[f->n_params - 1];
    bool input = cat_param_is_input(p);
    if (p->mode == 'v' && !routine_variadic_element(p->type) && p->type != TYPE_ANY)
        return refuse(err, "VARIADIC parameter must be an array");
    if (has_default && !input)
        return refuse(err, "only input parameters can have default values");
    for (const struct cat_param *before = f->params; before < p; before++) {
        if (before->mode == 'v' && cat_param_is_passed(f, p))
            return refuse(err, input ? "VARIADIC parameter must be the last input parameter"
                                     : "VARIADIC parameter must be the last parameter");
        if (before->default_expr && !has_default && cat_param_is_passed(f, p))
            return refuse(err, input ? "input parameters after one with a default value must also "
                                       "have defaults"
                                     : "procedure OUT parameters cannot appear after one with a "
                                       "default value");
        bool apart = (!cat_param_is_output(p) && !cat_param_is_input(before)) ||
                     (!input && !cat_param_is_output(before));
        if (p->name && before->name && !apart && strcmp(p->name, before->name) == 0)
            return err_set(err, ERR_INVALID_FUNCTION_DEFINITION,
                           "parameter name \"%s\" used more than once", p->name);
    }
    return 0;
}

/* Binds and stores the default value of parameter `p`. A string or NULL literal is stored with an
 * explicit cast, which is how PostgreSQL displays it. */
static int read_default(struct ddl *d, struct cat_object *routine, struct cat_param *p,
                        struct ast_node *value, struct err *err)
{
    struct cat_column column = {.name = p->name ? p->name : "", .type_oid = p->type, .typmod = -1};
    const struct ast_a_const *c = ast_is(a_const, value) ? ast_to(a_const, value) : NULL;
    const char *bound;
    struct expr *tree;
    bool polymorphic = routine_type_is_polymorphic(p->type);
    if (!polymorphic)
        catalog_type_declare(d->view, p->type, -1, &column);
    if (c && !polymorphic && (c->kind == AST_CONST_STRING || c->kind == AST_CONST_NULL)) {
        const char *name = ddl_type_name(d, p->type);
        struct ast_type_cast *cast = ast_new(d->arena, type_cast);
        cast->arg = value;
        value = &cast->node;
        if (parse_type_name(name, strlen(name), d->arena, &cast->type, err))
            return err->code;
        cast->type->typmods = NULL;
    }
    if (bind_default(&d->po, value, &column, d->arena, &bound, &tree, err))
        return err->code;
    p->default_expr = arena_strdup(routine->arena, bound);
    cat_uses_add_text(routine, bound);
    return 0;
}

static char mode_of(const struct ast_func_param *param)
{
    static const char modes[] = {[AST_PARAM_DEFAULT] = 'i',  [AST_PARAM_IN] = 'i',
                                 [AST_PARAM_OUT] = 'o',      [AST_PARAM_INOUT] = 'b',
                                 [AST_PARAM_VARIADIC] = 'v', [AST_PARAM_TABLE] = 't'};
    return modes[param->mode];
}

static int read_params(struct ddl *d, const struct ast_list *params, struct cat_object *routine,
                       struct err *err)
{
    struct cat_function *f = routine->function;
    uint32_t inputs[INPUTS_MAX], n_inputs = 0, n_passed = 0;
    f->params = arena_array(routine->arena, struct cat_param, ast_count(params) + 1);
    for (uint32_t i = 0; i < ast_count(params); i++) {
        const struct ast_func_param *from = ast_to(func_param, params->items[i]);
        struct cat_param *p = &f->params[f->n_params++];
        p->name = from->name ? arena_strdup(routine->arena, from->name) : NULL;
        p->mode = mode_of(from);
        n_passed += cat_param_is_passed(f, p);
        if (n_passed > INPUTS_MAX || f->n_params > PARAMS_MAX)
            return err_set(err, ERR_TOO_MANY_ARGUMENTS,
                           "functions cannot have more than %d arguments", INPUTS_MAX);
        if (from->type->setof)
            return refuse(err, f->kind == 'p' ? "procedures cannot accept set arguments"
                                              : "functions cannot accept set arguments");
        if (read_type(d, from->type, &p->type, err) || check_param(f, from->default_value, err) ||
            check_usable(d, f, p->type, !cat_param_is_input(p), err) ||
            (from->default_value && read_default(d, routine, p, from->default_value, err)))
            return err->code;
        cat_uses_add(routine, p->type);
        if (cat_param_is_input(p))
            inputs[n_inputs++] = p->type;
    }
    routine->signature = routine_signature(inputs, n_inputs, routine->arena);
    return 0;
}

static int read_result(struct ddl *d, const struct ast_type_name *returns,
                       struct cat_object *routine, struct err *err)
{
    struct cat_function *f = routine->function;
    uint32_t of_outputs = 0;
    for (const struct cat_param *p = f->params; p < f->params + f->n_params; p++) {
        if (!cat_param_is_output(p))
            continue;
        of_outputs = of_outputs || f->kind == 'p' ? TYPE_RECORD : p->type;
        if (check_deducible(d, f, p->type, err))
            return err->code;
    }
    f->result = of_outputs || f->kind == 'f' ? of_outputs : TYPE_VOID;
    if (returns && read_type(d, returns, &f->result, err))
        return err->code;
    if (!f->result)
        return refuse(err, "function result type must be specified");
    if (of_outputs && f->result != of_outputs)
        return err_set(err, ERR_INVALID_FUNCTION_DEFINITION,
                       "function result type must be %s because of OUT parameters",
                       ddl_type_name(d, of_outputs));
    if (f->result == TYPE_TRIGGER && f->n_params && f->language != LANGUAGE_SQL) {
        refuse(err, "trigger functions cannot have declared arguments");
        return err_hint(err, "The arguments of the trigger can be accessed through TG_NARGS and "
                             "TG_ARGV instead.");
    }
    if (f->result == TYPE_EVENT_TRIGGER && f->n_params && f->language != LANGUAGE_SQL)
        return refuse(err, "event trigger functions cannot have declared arguments");
    f->returns_set = returns && returns->setof;
    f->rows = f->returns_set ? ROUTINE_ROWS : 0;
    cat_uses_add(routine, f->result);
    if (f->language == LANGUAGE_NATIVE && f->result == TYPE_FDW_HANDLER)
        return 0;
    return check_usable(d, f, f->result, true, err) ? err->code
                                                    : check_deducible(d, f, f->result, err);
}

/* ---- language and body ---- */

static const struct ast_node *find_option(const struct ast_list *options, const char *name)
{
    for (uint32_t i = 0; i < ast_count(options); i++)
        if (strcmp(ast_to(def_elem, options->items[i])->name, name) == 0)
            return ast_to(def_elem, options->items[i])->arg;
    return NULL;
}

static bool has_language(const struct ast_create_function_stmt *stmt, const char *name)
{
    const struct ast_node *said = find_option(stmt->options, "language");
    return said && strcmp(ddl_text_of(said), name) == 0;
}

static int read_language(struct ddl *d, const struct ast_create_function_stmt *stmt,
                         struct cat_function *f, struct err *err)
{
    const struct ast_node *said = find_option(stmt->options, "language");
    if (!said && !stmt->sql_body)
        return refuse(err, "no language specified");
    const char *name = said ? ddl_text_of(said) : "sql";
    const struct ast_node *as = find_option(stmt->options, "as");
    const char *library = as ? ast_string_at(ast_to(node_list, as)->items, 0) : "";
    if (has_language(stmt, "c") || has_language(stmt, "internal")) {
        const char *native = name[0] == 'c' ? routine_native_find_library(library) : NULL;
        uint32_t version = native ? extension_bundled_version(strchr(native, '/') + 1) : 0;
        f->language = native ? LANGUAGE_NATIVE : LANGUAGE_SQL;
        f->cost = 1;
        if (!role_is_superuser(d->view, d->s->role_oid))
            return err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "permission denied for language %s",
                           name);
        if (stmt->sql_body)
            return refuse(err, "inline SQL function body only valid for language SQL");
        return kv_level_known(d->task, d->s->node->kv, version,
                              arena_printf(d->arena, "create a function in language %s", name),
                              err);
    }
    if (strcmp(name, "sql") != 0 && strcmp(name, "plpgsql") != 0)
        return err_set(err, ERR_UNDEFINED_OBJECT, "language \"%s\" does not exist", name);
    f->language = name[0] == 's' ? LANGUAGE_SQL : LANGUAGE_PLPGSQL;
    return 0;
}

/* Prints a RETURN or BEGIN ATOMIC body as SQL text, in the format that routine_def_sql_body
 * converts back. */
static int print_sql_body(struct ddl *d, const struct ast_node *body, struct buf *out,
                          struct err *err)
{
    if (ast_is(return_stmt, body)) {
        buf_printf(out, "SELECT %s", ast_print(d->arena, ast_to(return_stmt, body)->value));
        return 0;
    }
    const struct ast_list *statements = ast_to(node_list, body)->items;
    for (uint32_t i = 0; i < ast_count(statements); i++) {
        const struct ast_node *stmt = statements->items[i];
        bool returns = ast_is(return_stmt, stmt);
        if (!returns && !ast_is(select_stmt, stmt) && !ast_is(insert_stmt, stmt) &&
            !ast_is(update_stmt, stmt) && !ast_is(delete_stmt, stmt) && !ast_is(merge_stmt, stmt))
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                           "this statement is not yet supported in unquoted SQL function body");
        buf_printf(out, " %s%s;\n", returns ? "SELECT " : "",
                   ast_print(d->arena, returns ? ast_to(return_stmt, stmt)->value : stmt));
    }
    return 0;
}

static int read_symbol(const struct ast_list *items, struct cat_object *routine, struct err *err)
{
    struct cat_function *f = routine->function;
    f->source = arena_strdup(routine->arena,
                             ast_count(items) > 1 ? ast_string_at(items, 1) : routine->name);
    const char *library = routine_native_find_library(ast_string_at(items, 0));
    if (routine_native_of(f) && strcmp(routine_native_library(f), library) == 0)
        return 0;
    err_set(err, ERR_UNDEFINED_FUNCTION, "could not find function \"%s\" in file \"%s\"", f->source,
            library);
    return err_hint(err, "The function must have the original's parameters and kind of result.");
}

/* A function in C becomes a call of a built-in function from SQL, which lacks some types. */
static int check_alias_types(struct ddl *d, const struct ast_create_function_stmt *stmt,
                             struct err *err)
{
    const struct cat_function in_sql = {.language = LANGUAGE_SQL};
    uint32_t count = ast_count(stmt->params), type = 0;
    if (!has_language(stmt, "c") && !has_language(stmt, "internal"))
        return 0;
    for (uint32_t i = 0; i < count + (stmt->returns != NULL); i++) {
        const struct ast_type_name *name =
            i < count ? ast_to(func_param, stmt->params->items[i])->type : stmt->returns;
        if (name->percent_type)
            continue;
        if (read_type(d, name, &type, err))
            return err->code;
        if (type != TYPE_FDW_HANDLER && check_usable(d, &in_sql, type, true, err))
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                           "functions in C that use type %s are not supported",
                           ddl_type_name(d, type));
    }
    return 0;
}

static int read_alias(struct ddl *d, const struct ast_list *items, bool has_library,
                      struct cat_object *routine, struct err *err)
{
    if (!has_library && ast_count(items) != 1)
        return refuse(err, "only one AS item needed for language \"internal\"");
    const char *symbol = ast_count(items) > has_library ? ast_string_at(items, has_library) : "";
    return routine_alias_define(d->view, routine, has_library ? ast_string_at(items, 0) : NULL,
                                *symbol ? symbol : routine->name, err);
}

static int read_body(struct ddl *d, const struct ast_create_function_stmt *stmt,
                     struct cat_object *routine, struct err *err)
{
    struct cat_function *f = routine->function;
    const struct ast_node *as = find_option(stmt->options, "as");
    if (!as == !stmt->sql_body)
        return refuse(err, as ? "duplicate function body specified" : "no function body specified");
    if (as && f->language == LANGUAGE_NATIVE)
        return read_symbol(ast_to(node_list, as)->items, routine, err);
    if (as && (has_language(stmt, "c") || has_language(stmt, "internal")))
        return read_alias(d, ast_to(node_list, as)->items, has_language(stmt, "c"), routine, err);
    if (as && ast_count(ast_to(node_list, as)->items) != 1)
        return err_set(err, ERR_INVALID_FUNCTION_DEFINITION,
                       "only one AS item needed for language \"%s\"",
                       f->language == LANGUAGE_SQL ? "sql" : "plpgsql");
    if (as) {
        f->source = arena_strdup(routine->arena, ast_string_at(ast_to(node_list, as)->items, 0));
        return reserved_name_check_body(d->s, f->source, err);
    }
    if (f->language != LANGUAGE_SQL)
        return refuse(err, "inline SQL function body only valid for language SQL");
    if (routine_is_polymorphic(f))
        return refuse(err,
                      "SQL function with unquoted function body cannot have polymorphic arguments");
    struct buf text = {0};
    int rc = print_sql_body(d, stmt->sql_body, &text, err);
    f->sql_body = true;
    f->source = arena_strdup(routine->arena, buf_text(&text));
    buf_done(&text);
    return rc;
}

/* ---- OR REPLACE ---- */

/* Returns the next input parameter, or output parameter if `output` is set, starting at position
 * *at, and advances *at. Returns NULL if there is none. */
static const struct cat_param *next_param(const struct cat_function *f, bool output, uint32_t *at)
{
    for (; *at < f->n_params; ++*at)
        if (output ? cat_param_is_output(&f->params[*at]) : cat_param_is_input(&f->params[*at]))
            return &f->params[(*at)++];
    return NULL;
}

static bool is_same_name(const char *a, const char *b)
{
    return strcmp(a ? a : "", b ? b : "") == 0;
}

/* Returns the error message if replacing `old` by `new` would break existing calls, or NULL if the
 * two are compatible. */
static const char *find_change(struct ddl *d, const struct cat_function *old,
                               const struct cat_function *new)
{
    static const char result[] = "cannot change return type of existing function";
    uint32_t i = 0, k = 0;
    if (old->result != new->result || old->returns_set != new->returns_set)
        return new->kind == 'p' ? "cannot change whether a procedure has output parameters"
                                : result;
    while (old->result == TYPE_RECORD) {
        const struct cat_param *a = next_param(old, true, &i), *b = next_param(new, true, &k);
        if (!a && !b)
            break;
        if (!a || !b || a->type != b->type || !is_same_name(a->name, b->name))
            return result;
    }
    i = k = 0;
    for (const struct cat_param *a, *b;
         (a = next_param(old, false, &i)) && (b = next_param(new, false, &k));) {
        if (a->name && !is_same_name(a->name, b->name))
            return arena_printf(d->arena, "cannot change name of input parameter \"%s\"", a->name);
        if (a->default_expr && !b->default_expr)
            return "cannot remove parameter defaults from existing function";
    }
    return NULL;
}

static int check_replaces(struct ddl *d, const struct cat_object *old, const struct cat_object *new,
                          struct err *err)
{
    bool procedure = old->function->kind == 'p';
    if (old->function->kind != new->function->kind) {
        err_set(err, ERR_WRONG_OBJECT_TYPE, "cannot change routine kind");
        return err_detail(err, "\"%s\" is a %s.", old->name,
                          routine_kind_name(old->function->kind));
    }
    const char *change = find_change(d, old->function, new->function);
    if (!change)
        return 0;
    refuse(err, change);
    return err_hint(err, "Use DROP %s %s first.", procedure ? "PROCEDURE" : "FUNCTION",
                    routine_identity(d->view, old, d->arena));
}

/* Finds and locks the routine that `new` replaces, and checks that the replacement is allowed. Sets
 * *old to NULL if there is no such routine. */
static int find_replaced(struct ddl *d, const struct cat_object *new, bool replace,
                         const struct cat_object **old, struct err *err)
{
    for (uint32_t locked = 0;;) {
        if (!routine_find(d->view, new->namespace_oid, new->name, new->signature, old))
            return 0;
        if (!replace)
            return err_set(err, ERR_DUPLICATE_FUNCTION,
                           "function \"%s\" already exists with same argument types", new->name);
        if (ddl_membership_check_reuse(d, *old, err))
            return err->code;
        if ((*old)->oid == locked)
            return check_replaces(d, *old, new, err);
        locked = (*old)->oid;
        /* The stronger mode waits for the holders of ddl_lock_index_routines. */
        bool is_member = extension_membership_find(d->view, locked) != NULL;
        if (ddl_lock_object(d, locked,
                            is_member ? KV_SHARE_ROW_EXCLUSIVE : KV_SHARE_UPDATE_EXCLUSIVE, err))
            return err->code;
    }
}

/* ---- CREATE ---- */

static int read_all(struct ddl *d, const struct ast_create_function_stmt *stmt,
                    struct cat_object *routine, struct err *err)
{
    struct cat_function *f = routine->function;
    struct ast_list *params;
    if (stmt->is_aggregate || stmt->is_operator) {
        f->kind = stmt->is_aggregate ? 'a' : 'o';
        f->language = LANGUAGE_SQL;
        if (ddl_aggregate_operator_params(d, stmt, &params, err) ||
            read_params(d, params, routine, err) ||
            ddl_aggregate_operator_body(d, stmt, routine, err))
            return err->code;
        return check_deducible(d, f, f->state_type, err);
    }
    if (read_language(d, stmt, f, err) || check_alias_types(d, stmt, err) ||
        read_params(d, stmt->params, routine, err) || read_result(d, stmt->returns, routine, err) ||
        ddl_function_options(d, stmt->options, routine, err))
        return err->code;
    return read_body(d, stmt, routine, err);
}

static int define(struct ddl *d, const struct ast_create_function_stmt *stmt,
                  struct cat_object *routine, const struct cat_object **old, struct err *err)
{
    struct cat_function *f = routine->function = arena_new(routine->arena, struct cat_function);
    uint32_t n = ast_count(stmt->name);
    struct ast_range_var place = {.node = stmt->node, .name = routine->name};
    place.schema = n > 1 ? ast_string_at(stmt->name, n - 2) : NULL;
    *f = (struct cat_function){.kind = stmt->is_procedure ? 'p' : 'f',
                               .volatility = 'v',
                               .parallel = 'u',
                               .cost = ROUTINE_COST};
    routine->owner = d->s->role_oid;
    if (ddl_namespace_for(d, &place, &routine->namespace_oid, err) ||
        read_all(d, stmt, routine, err) || find_replaced(d, routine, stmt->replace, old, err))
        return err->code;
    if (!*old)
        return ddl_oid_in(d, routine->namespace_oid, &routine->oid, err);
    routine->oid = (*old)->oid;
    routine->owner = (*old)->owner;
    acl_store(routine, 0, acl_stored(*old, 0));
    routine->comment = (*old)->comment ? arena_strdup(routine->arena, (*old)->comment) : NULL;
    return ddl_need(d, *old, DDL_NEEDS_OWNER, err);
}

/* Gives `routine` the stored form of its body. Fails with feature_not_supported (0A000) if the body
 * is valid but has no such form. */
static int bind_body(struct ddl *d, struct cat_object *routine, struct err *err)
{
    struct bound_body body;
    struct err why;
    if (bound_body_make(&d->po, routine, d->arena, &body, err) ||
        ddl_use_read(d, body.depends, body.n_depends, err))
        return err->code;
    for (uint32_t i = 0; i < body.n_depends; i++) {
        const struct cat_constraint *key;
        if (catalog_view_constraint(d->view, body.depends[i], &key))
            cat_uses_add(routine, body.depends[i]); /* A dump must create the key first. */
    }
    for (struct stored_ref ref = stored_text_refs(body.text); stored_text_next(&ref);) {
        const struct cat_object *used = catalog_view_object(d->view, user_type_object(ref.oid));
        uint32_t temp = d->view->temp_oid;
        if (temp && used && used->namespace_oid == temp && routine->namespace_oid != temp)
            return session_unsupported(err, "a dependency on a temporary object");
    }
    routine->function->source = arena_strdup(routine->arena, body.text);
    if (bound_body_verify(&d->po, routine, d->arena, &why))
        return task_check(d->task, err)
                   ? err->code
                   : err_set(err, ERR_FEATURE_NOT_SUPPORTED, "%s", why.message);
    return 0;
}

/* Binds a standard body, after the routine is stored because it may call itself. Earlier releases
 * accepted bodies that have no stored form, and their dumps create a routine before the objects
 * that it names. Such a body stays as written, and *reason says why. */
static int store_body(struct ddl *d, uint32_t oid, bool is_checked, const char **reason,
                      struct err *err)
{
    struct cat_object *routine = cat_object_copy(catalog_view_object(d->view, oid));
    int rc = bind_body(d, routine, err);
    if (rc) {
        cat_object_unref(routine);
        catalog_type_name_error(d->view, err);
        bool is_missing = strncmp(err_sqlstate(rc), "42", 2) == 0 || rc == ERR_INVALID_SCHEMA_NAME;
        if (rc != ERR_FEATURE_NOT_SUPPORTED && (is_checked || !is_missing))
            return rc;
        *reason = arena_strdup(d->arena, err->message);
        routine = cat_object_copy(catalog_view_object(d->view, oid));
        ddl_function_keep_path(d, routine);
    }
    return ddl_put(d, catalog_view_object(d->view, oid), routine, err);
}

int ddl_create_function(struct ddl *d, const struct ast_create_function_stmt *stmt, struct err *err)
{
    const char *name = ast_string_at(stmt->name, ast_count(stmt->name) - 1);
    struct cat_object *routine = cat_object_create(CLASS_PROC, 0, d->s->db_oid, name);
    const struct cat_object *old = NULL;
    char checks[8];
    if (define(d, stmt, routine, &old, err)) {
        cat_object_unref(routine);
        return err->code;
    }
    uint32_t oid = routine->oid;
    if (ddl_put(d, old, routine, err))
        return err->code;
    if (stmt->is_operator)
        return ddl_operator_set_hints(d, oid, stmt->options, err);
    if (stmt->is_aggregate)
        return 0;
    bool is_checked =
        !session_settings_plain(d->s->settings, "check_function_bodies", checks, sizeof checks) ||
        strcmp(checks, "off") != 0;
    const char *reason = NULL;
    if (stmt->sql_body && store_body(d, oid, is_checked, &reason, err))
        return err->code;
    /* Check the body only after the routine is stored, because it may call itself. */
    if (is_checked && d->s->above->check_routine(d->task, d->s, catalog_view_object(d->view, oid),
                                                 d->text ? d->text : "", err))
        return err->code;
    if (reason)
        session_notice(d->s, "WARNING", ERR_OK,
                       "the names in the body of \"%s\" will be resolved at each call: %s", name,
                       reason);
    if (old)
        ddl_function_note_change(d, old, catalog_view_object(d->view, oid));
    return 0;
}

/* ---- lookup for other commands ---- */

/* Finds a procedure by the types of all its parameters, including OUT parameters, which may be
 * listed without their modes. Returns NULL if there is none. */
static const struct cat_object *find_by_all(struct ddl *d, uint32_t schema, const char *name,
                                            const uint32_t *types, uint32_t n)
{
    const uint32_t *path = schema ? &schema : d->view->search_path;
    const struct cat_object *obj;
    for (uint32_t i = 0; i < (schema ? 1 : d->view->n_search_path); i++) {
        uint64_t at = 0;
        /* As in routine_find, the temporary schema is searched only if it is named explicitly. */
        if (!schema && path[i] == d->view->temp_oid)
            continue;
        while ((obj = catalog_view_next_named(d->view, CLASS_PROC, path[i], name, &at))) {
            bool same = obj->function->kind == 'p' && obj->function->n_params == n;
            for (uint32_t k = 0; same && k < n; k++)
                same = obj->function->params[k].type == types[k];
            if (same)
                return obj;
        }
    }
    return NULL;
}

struct wanted {
    /* Text for error messages, for example "function" and "s.f(integer)". */
    const char *kind, *shown;
    uint32_t n_found;
};

static int look_up(struct ddl *d, const struct ast_object_with_args *named, struct wanted *w,
                   const struct cat_object **out, struct err *err)
{
    uint32_t n = ast_count(named->name), n_types = 0;
    const char *name = ast_string_at(named->name, n - 1), *list = "";
    const char *schema = n > 1 ? ast_string_at(named->name, n - 2) : NULL;
    uint32_t *types = arena_array(d->arena, uint32_t, ast_count(named->args) + 1);
    uint32_t namespace_oid = schema ? catalog_view_namespace(d->view, schema) : 0;
    w->shown = arena_printf(d->arena, "%s%s%s", schema ? schema : "", schema ? "." : "", name);
    if (schema &&
        !namespace_oid) /* For an operator, PostgreSQL reports only the operator as missing. */
        return w->kind[0] == 'o'
                   ? 0
                   : err_set(err, ERR_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist", schema);
    for (uint32_t i = 0; i < ast_count(named->args) && n_types <= INPUTS_MAX; i++) {
        const struct ast_func_param *param = ast_to(func_param, named->args->items[i]);
        if (param->mode == AST_PARAM_OUT)
            continue;
        if (read_type(d, param->type, &types[n_types], err))
            return err->code;
        list = arena_printf(d->arena, "%s%s%s", list, n_types ? ", " : "",
                            ddl_type_name(d, types[n_types]));
        n_types++;
    }
    if (!named->args_unspecified)
        w->shown = arena_printf(d->arena, "%s(%s)", w->shown, list);
    const char *signature =
        named->args_unspecified ? NULL : routine_signature(types, n_types, d->arena);
    w->n_found = routine_find(d->view, namespace_oid, name, signature, out);
    if (!w->n_found && signature)
        w->n_found = (*out = find_by_all(d, namespace_oid, name, types, n_types)) != NULL;
    return 0;
}

static int find(struct ddl *d, enum ast_object_kind kind, const struct ast_node *name,
                bool missing_ok, const struct cat_object **out, struct err *err)
{
    const struct ast_object_with_args *named = ast_to(object_with_args, name);
    struct wanted w = {kind == AST_OBJ_PROCEDURE   ? "procedure"
                       : kind == AST_OBJ_AGGREGATE ? "aggregate"
                       : kind == AST_OBJ_OPERATOR  ? "operator"
                                                   : "function"};
    int rc = look_up(d, named, &w, out, err);
    if (!rc && w.n_found > 1) {
        err_set(err, ERR_AMBIGUOUS_FUNCTION, "%s name \"%s\" is not unique",
                kind == AST_OBJ_ROUTINE ? "routine" : w.kind, w.shown);
        return err_hint(err, "Specify the argument list to select the %s unambiguously.", w.kind);
    }
    if (!rc && w.n_found) {
        if (kind == AST_OBJ_ROUTINE || (*out)->function->kind == w.kind[0])
            return 0;
        if (!named->args_unspecified)
            return err_set(err, ERR_WRONG_OBJECT_TYPE, "%s is not a %s", w.shown, w.kind);
    }
    *out = NULL;
    if (!rc && missing_ok)
        err_set(err, ERR_UNDEFINED_FUNCTION, "%s %s%s does not exist", w.kind, w.shown,
                named->args_unspecified ? "()" : "");
    else if (!rc && named->args_unspecified)
        err_set(err, ERR_UNDEFINED_FUNCTION, "could not find a %s named \"%s\"", w.kind, w.shown);
    else if (!rc)
        err_set(err, ERR_UNDEFINED_FUNCTION, "%s %s does not exist", w.kind, w.shown);
    if (!missing_ok || (rc && rc != ERR_UNDEFINED_OBJECT && rc != ERR_INVALID_SCHEMA_NAME))
        return err->code;
    session_notice(d->s, "NOTICE", ERR_OK, "%s, skipping", err->message);
    return 0;
}

static int check_name(struct ddl *d, const struct cat_object *obj, uint32_t namespace_oid,
                      const char *name, struct err *err)
{
    const struct cat_object *other;
    if (!routine_find(d->view, namespace_oid, name, obj->signature, &other) ||
        (other->oid == obj->oid && strcmp(name, obj->name) == 0))
        return 0;
    if (obj->function->kind == 'o') /* PostgreSQL reports the conflict in its catalog's index. */
        return err_set(err, ERR_UNIQUE_VIOLATION, "operator %s already exists in schema \"%s\"",
                       name, catalog_view_namespace_name(d->view, namespace_oid));
    const char *types = strrchr(routine_identity(d->view, obj, d->arena), '(');
    return err_set(err, ERR_DUPLICATE_FUNCTION, "function %s%s already exists in schema \"%s\"",
                   name, types, catalog_view_namespace_name(d->view, namespace_oid));
}

const struct ddl_class ddl_class_function = {.find = find, .check_name = check_name};
