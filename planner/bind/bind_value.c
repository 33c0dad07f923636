/* bind_value.c: binds constants, parameters and keywords such as CURRENT_DATE. */
#include "planner/bind/bind_value.h"

#include <string.h>

static int refuse(struct binder *b, const char *what, const struct ast_node *at, struct err *err)
{
    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "%s is not supported", what);
    return bind_error(b, at, err);
}

static int bind_number(struct binder *b, const struct ast_a_const *c, struct expr **out,
                       struct err *err)
{
    if (strspn(c->text, "-0123456789") == strlen(c->text)) {
        struct datum v = {.kind = PHYS_INT64, .dec_scale = -1};
        if (type_in(b->opt->env, TYPE_INT8, -1, c->text, strlen(c->text), b->arena, &v, NULL) ==
            0) {
            bool narrow = v.u.i64 == INT32_MIN; /* its digits alone were too many for the scanner */
            if (narrow)
                v = (struct datum){.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = INT32_MIN};
            *out = expr_const(b->arena, narrow ? TYPE_INT4 : TYPE_INT8, -1, &v);
            return 0;
        }
    }
    struct datum v;
    int rc = type_in(b->opt->env, TYPE_NUMERIC, -1, c->text, strlen(c->text), b->arena, &v, err);
    if (rc)
        return bind_error(b, &c->node, err);
    *out = expr_const(b->arena, TYPE_NUMERIC, -1, &v);
    return 0;
}

int bind_const(struct binder *b, const struct ast_a_const *c, struct expr **out, struct err *err)
{
    struct datum v = {.dec_scale = -1};
    switch (c->kind) {
    case AST_CONST_NULL:
        *out = expr_const_null(b->arena, TYPE_UNKNOWN, -1);
        return 0;
    case AST_CONST_INT:
        v.kind = PHYS_INT32;
        v.u.i32 = (int32_t)c->ival;
        *out = expr_const(b->arena, TYPE_INT4, -1, &v);
        return 0;
    case AST_CONST_BOOL:
        *out = expr_const_bool(b->arena, c->ival != 0);
        return 0;
    case AST_CONST_FLOAT:
        return bind_number(b, c, out, err);
    case AST_CONST_STRING:
        v = datum_bytes(arena_strdup(b->arena, c->text), (uint32_t)strlen(c->text));
        *out = expr_const(b->arena, TYPE_UNKNOWN, -1, &v);
        if (bind_stores(b))
            (*out)->extra = (void *)c; /* for coerce.c, which finds what type it is of */
        return 0;
    case AST_CONST_BIT:
        if (type_in(b->opt->env, TYPE_BIT, -1, c->text, strlen(c->text), b->arena, &v, err))
            return bind_error(b, &c->node, err);
        *out = expr_const(b->arena, TYPE_BIT, -1, &v);
        return 0;
    }
    return refuse(b, "this constant", &c->node, err);
}

int bind_param(struct binder *b, const struct ast_param_ref *p, struct expr **out, struct err *err)
{
    if (p->number < 1 || p->number > 65535 || (!b->opt->params_extend && p->number > b->n_params)) {
        err_set(err, ERR_UNDEFINED_PARAMETER, "there is no parameter $%lld", (long long)p->number);
        return bind_error(b, &p->node, err);
    }
    while (b->n_params < p->number) {
        b->param_types =
            bind_grow(b, b->param_types, b->n_params, &b->cap_params, sizeof *b->param_types);
        b->param_types[b->n_params++] = 0;
    }
    uint32_t type = b->param_types[p->number - 1];
    *out = expr_new(b->arena, EXPR_PARAM, type ? type : TYPE_UNKNOWN, -1, 0);
    (*out)->index = (uint32_t)p->number - 1;
    return 0;
}

int bind_value_function(struct binder *b, const struct ast_sql_value_function *f, struct expr **out,
                        struct err *err)
{
    static const struct {
        uint32_t func, type;
        const char *name;
    } table[] = {
        [AST_CURRENT_DATE] = {1299, TYPE_DATE, "current_date"},
        [AST_CURRENT_TIME] = {1299, TYPE_TIMETZ, "current_time"},
        [AST_CURRENT_TIMESTAMP] = {1299, TYPE_TIMESTAMPTZ, "current_timestamp"},
        [AST_LOCALTIME] = {1299, TYPE_TIME, "localtime"},
        [AST_LOCALTIMESTAMP] = {1299, TYPE_TIMESTAMP, "localtimestamp"},
        [AST_CURRENT_ROLE] = {745, TYPE_NAME, "current_role"},
        [AST_CURRENT_USER] = {745, TYPE_NAME, "current_user"},
        [AST_USER] = {745, TYPE_NAME, "user"},
        [AST_SESSION_USER] = {746, TYPE_NAME, "session_user"},
        [AST_CURRENT_CATALOG] = {861, TYPE_NAME, "current_catalog"},
        [AST_CURRENT_SCHEMA] = {1402, TYPE_NAME, "current_schema"},
    };
    const struct func_info *info = func_info(table[f->kind].func);
    if (!info || !info->kernel)
        return refuse(b, table[f->kind].name, &f->node, err);
    struct expr *e = expr_call(b->arena, info->oid, info->result, NULL, 0);
    e->form = EXPR_FORM_SQL_SYNTAX;
    e->position = (int32_t)f->node.at + 1;
    return coerce_to(b, e, table[f->kind].type, (int32_t)f->typmod, COERCE_EXPLICIT, out, err);
}
