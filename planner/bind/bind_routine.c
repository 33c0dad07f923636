/* bind_routine.c: binds calls of user-defined functions and procedures. */
#include "planner/bind/bind_routine.h"

#include <stdlib.h>
#include <string.h>

#include "planner/bind/bind_access.h"
#include "planner/bind/bind_type.h"
#include "planner/bind/coerce_user.h"
#include "planner/bind/collate.h"
#include "planner/bind/resolve_int.h"
#include "planner/bind/stored_context.h"
#include "planner/catalog/deparse/routine_def.h"
#include "planner/catalog/extension_seal.h"
#include "types/func/func_oid.h"
#include "types/stored/stored_name.h"

/* ---- lookup ---- */

const struct stored_func *bind_stored_func(const struct func_info *func)
{
    return func->oid >= CATALOG_OID_FIRST ? (const struct stored_func *)func : NULL;
}

static struct stored_func *describe(struct binder *b, const struct cat_object *obj)
{
    const struct cat_function *f = obj->function;
    struct stored_func *out = arena_new(b->arena, struct stored_func);
    struct func_in *ins = arena_array(b->arena, struct func_in, f->n_params + 1);
    uint32_t *types = arena_array(b->arena, uint32_t, f->n_params + 1);
    struct func_info *info = &out->info;
    *info = (struct func_info){.oid = obj->oid,
                               .name = obj->name,
                               .kind = f->kind,
                               .volatility = f->volatility,
                               .flags = f->returns_set ? FUNC_RETSET : 0,
                               .result = f->result,
                               .args = types,
                               .src = ""};
    for (const struct cat_param *p = f->params; p < f->params + f->n_params; p++) {
        if (!cat_param_is_passed(f, p) || info->n_args == ARGS_MAX)
            continue;
        ins[info->n_args] = (struct func_in){obj->oid, p->name, p->default_expr};
        types[info->n_args++] = catalog_type_base(b->view, p->type, NULL);
        info->n_defaults += p->default_expr != NULL;
        info->variadic = p->mode == 'v' ? routine_variadic_element(types[info->n_args - 1]) : 0;
    }
    out->object = obj;
    out->ins = ins;
    return out;
}

struct stored_func *bind_find_routines(struct binder *b, const char *schema, const char *name)
{
    const struct cat_object *obj;
    /* Stored text has the routine's OID in place of a schema (see bind_pin_routine). */
    if (stored_name_is_marker(schema)) {
        obj = catalog_view_object(b->view, stored_name_oid(schema));
        return obj && obj->function ? describe(b, obj) : NULL;
    }
    struct stored_func *first = NULL, **last = &first;
    uint32_t seal = b->view_depth ? 0 : b->opt->sealed_extension;
    uint32_t named = schema ? catalog_view_namespace(b->view, schema) : 0;
    const uint32_t *path = schema ? &named : b->view->search_path;
    for (uint32_t i = 0; i < (schema ? named != 0 : b->view->n_search_path); i++) {
        uint64_t at = 0;
        /* The temporary schema is not searched for unqualified routine names (see routine_find). */
        if (!schema && path[i] == b->view->temp_oid)
            continue;
        while ((obj = catalog_view_next_named(b->view, CLASS_PROC, path[i], name, &at))) {
            if (seal && extension_seal_hides(b->view, seal, obj))
                continue;
            *last = describe(b, obj);
            last = &(*last)->next;
        }
    }
    return first;
}

/* ---- calls ---- */

/* Replaces the schema in the call's name with the routine's OID. The routine's name is kept after
 * the OID, because it also determines the output column's name. */
void bind_pin_routine(struct binder *b, const struct stored_func *func,
                      const struct ast_func_call *written)
{
    const char *name = ast_string_at(written->name, ast_count(written->name) - 1);
    ((struct ast_func_call *)written)->name =
        ast_name_list(b->arena, stored_name_of_object(b->arena, func->object->oid), name);
}

static bool is_any_element(uint32_t declared)
{
    return declared == TYPE_ANYELEMENT || declared == TYPE_ANYNONARRAY ||
           declared == TYPE_ANYCOMPATIBLE || declared == TYPE_ANYCOMPATIBLENONARRAY;
}

/* An element type resolves to a domain if all arguments of its family are values of that domain. */
static uint32_t resolve_type(const struct binder *b, const struct stored_func *func,
                             struct expr *const *args, uint32_t declared)
{
    const struct func_info *info = &func->info;
    uint32_t base = resolve_polymorphic(info->args, args, info->n_args, declared), common = 0;
    if (!is_any_element(declared))
        return base;
    for (uint32_t i = 0; i < info->n_args; i++) {
        if (!routine_type_is_polymorphic(info->args[i]) ||
            resolve_is_exact_family(info->args[i]) != resolve_is_exact_family(declared))
            continue;
        uint32_t domain = is_any_element(info->args[i]) ? bind_domain_of(b, args[i]) : 0;
        if (!domain || (common && common != domain))
            return base;
        common = domain;
    }
    return common ? common : base;
}

static struct routine_call resolve_types(struct binder *b, const struct stored_func *func,
                                         struct expr *const *args)
{
    const struct func_info *info = &func->info;
    struct routine_call call = routine_call_declared(func->object, b->arena);
    call.result = resolve_type(b, func, args, call.result);
    for (uint32_t i = 0; i < call.n_params; i++)
        call.types[i] = resolve_type(b, func, args, call.types[i]);
    for (struct routine_column *c = call.columns; c < call.columns + call.n_columns; c++)
        c->type = catalog_type_base(
            b->view, resolve_polymorphic(info->args, args, info->n_args, c->type), &c->typmod);
    return call;
}

/* Sets the first argument of `e` to the encoded call, with the collation of the other arguments. */
static int encode_call(struct binder *b, struct routine_call *call, struct expr *e, struct err *err)
{
    struct collate_state common = {0};
    for (uint32_t i = 1; i < e->n_args; i++)
        if (collate_expr(b, e->args[i], err) || collate_merge(b, &common, e->args[i], err))
            return err->code;

    const struct cat_function *f = catalog_view_object(b->view, call->oid)->function;
    /* The parameters of a standard body ignore the collation of the call, as in PostgreSQL. */
    call->collation = common.derivation > COLLATE_NONE && !f->sql_body ? common.oid : 0;
    struct datum bytes = routine_call_encode(call, b->arena);
    e->args[0] = expr_const(b->arena, TYPE_BYTEA, -1, &bytes);
    return 0;
}

int bind_routine_call(struct binder *b, const struct stored_func *func,
                      const struct ast_func_call *written, struct expr *const *args,
                      struct expr **out, struct err *err)
{
    struct routine_call call = resolve_types(b, func, args);
    bind_access_call(b, func->info.oid);
    if (ast_count(written->name) > 1)
        bind_access_schema(b, func->object->namespace_oid);
    if (call.result == TYPE_TRIGGER || call.result == TYPE_EVENT_TRIGGER) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "trigger functions can only be called as triggers");
        return bind_error(b, &written->node, err);
    }
    if (bind_stores(b))
        bind_pin_routine(b, func, written);
    uint32_t result = catalog_type_base(b->view, call.result, NULL);
    struct expr *e = expr_new(b->arena, EXPR_FUNC, call.returns_set ? TYPE_BYTEA : result, -1,
                              func->info.n_args + 1u);
    e->func = routine_caller(func->object->function);
    const struct cat_function *f = func->object->function;
    b->calls_stable |= f->volatility == 's';
    for (uint32_t i = 0, n = 0; i < f->n_params && n < func->info.n_args; i++) {
        if (!cat_param_is_passed(f, &f->params[i]))
            continue;
        e->args[n + 1] = args[n];
        n++;
        if (cat_param_is_input(&f->params[i]) && !is_any_element(f->params[i].type) &&
            catalog_domain(b->view, call.types[i]) &&
            coerce_to(b, e->args[n], call.types[i], -1, COERCE_IMPLICIT, &e->args[n], err))
            return err->code;
    }
    if (encode_call(b, &call, e, err))
        return err->code;
    *out = e;
    if (call.returns_set) {
        *out = expr_new(b->arena, EXPR_SRF, result, -1, 1);
        (*out)->func = FN_UNNEST_ANYARRAY;
        (*out)->args[0] = e;
    }
    return 0;
}

static int refuse_columns(const struct routine_call *call, struct err *err)
{
    return err_set(err, ERR_SYNTAX_ERROR, "%s",
                   call->n_columns
                       ? "a column definition list is redundant for a function with OUT parameters"
                       : "a column definition list is only allowed for functions returning "
                         "\"record\"");
}

int bind_routine_columns(struct binder *b, struct expr *e, const struct ast_list *column_defs,
                         struct err *err)
{
    struct routine_call call;
    uint32_t n = ast_count(column_defs);
    if (!routine_call_of(e, b->arena, &call)) {
        if (n && e->type != TYPE_RECORD)
            return refuse_columns(&(struct routine_call){0}, err);
        return n ? err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                           "a column definition list for this function is not supported")
                 : 0;
    }
    if (call.result != TYPE_RECORD || call.n_columns)
        return n ? refuse_columns(&call, err) : 0;
    if (!n)
        return err_set(err, ERR_SYNTAX_ERROR,
                       "a column definition list is required for functions returning \"record\"");
    call.n_columns = n;
    call.columns = arena_array(b->arena, struct routine_column, n);
    for (uint32_t i = 0; i < n; i++) {
        const struct ast_column_def *def = ast_to(column_def, column_defs->items[i]);
        struct routine_column *c = &call.columns[i];
        c->name = def->name;
        int rc = bind_type_name(b->opt, bind_type_meant(b, def->type), b->arena, &c->type,
                                &c->typmod, err);
        if (rc)
            return rc;
    }
    (call.returns_set ? e->args[0] : e)->args[0]->value = routine_call_encode(&call, b->arena);
    return 0;
}

const char *bind_value_name(struct binder *b, const struct expr *e, const char *otherwise)
{
    struct routine_call call;
    if (!routine_call_of(e, b->arena, &call) || call.n_columns)
        return otherwise;
    const struct cat_function *f = catalog_view_object(b->view, call.oid)->function;
    for (const struct cat_param *p = f->params; p < f->params + f->n_params; p++)
        if (cat_param_is_output(p) && p->name)
            return p->name;
    return otherwise;
}
