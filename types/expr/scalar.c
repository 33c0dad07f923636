#include "types/expr/scalar.h"

#include <string.h>

#include "base/compute.h"
#include "types/expr/word.h"
#include "types/type/numeric_vec.h"
#include "types/type/user_type.h"

enum { DEPTH_MAX = 32 };

struct node {
    uint8_t op;   /* enum expr_op */
    uint8_t kind; /* enum phys_kind of its type */
    bool negated; /* IS NOT NULL */
    uint32_t input;
    uint32_t n_args;
    struct node *args;
    struct datum value; /* a constant; or where the call above has this argument */
    struct call *call;
    const struct word_code *word; /* tried first; NULL = none */
};

struct call {
    struct func_call call;
    struct vec *args, out;
    struct func_state *state;
    struct call *next;
};

struct expr_scalar {
    struct node root;
    struct call *calls;
    /* Of the run. */
    const struct datum *inputs;
    struct task *task;
    struct arena *arena;
    struct err *err;
    uint64_t no_rows; /* the validity of a null */
    /* Instead of the tree. */
    struct expr_exec *program;
    struct batch row;
    struct datum *copies;
};

/* ---- making ---- */

static bool can_walk(const struct expr *e, uint32_t depth)
{
    const struct func_info *f = e->op == EXPR_FUNC && !e->sub ? func_info(e->func) : NULL;
    bool can = e->op == EXPR_CONST || e->op == EXPR_PARAM || e->op == EXPR_AND ||
               e->op == EXPR_OR || e->op == EXPR_NOT || e->op == EXPR_CASE ||
               e->op == EXPR_COALESCE || (f && f->kernel && !(f->flags & FUNC_RETSET)) ||
               (e->op == EXPR_IS_NULL && !type_is_record(e->args[0]->type)) ||
               (e->op == EXPR_RELABEL && type_info(e->args[0]->type) && type_info(e->type) &&
                type_info(e->type)->phys == type_info(e->args[0]->type)->phys &&
                !type_info(e->type)->elem);
    for (uint32_t i = 0; can && i < e->n_args; i++)
        can = depth < DEPTH_MAX && can_walk(e->args[i], depth + 1);
    return can;
}

static void bind_call(struct expr_scalar *x, const struct expr *e, struct expr_host *host,
                      struct arena *arena, struct node *node)
{
    struct call *c = node->call = arena_new(arena, struct call);
    uint32_t *types = arena_array(arena, uint32_t, e->n_args + 1);
    c->args = arena_array(arena, struct vec, e->n_args + 1);
    for (uint32_t i = 0; i < e->n_args; i++) {
        types[i] = e->args[i]->type;
        c->args[i].form = node->args[i].op == EXPR_CONST ? VEC_CONST : VEC_FLAT;
        c->args[i].n = 1;
    }
    c->call = (struct func_call){.info = func_info(e->func),
                                 .args = c->args,
                                 .arg_types = types,
                                 .n_args = e->n_args,
                                 .result_type = e->type,
                                 .result_typmod = e->typmod,
                                 .n = 1,
                                 .out = &c->out,
                                 .keep = arena,
                                 .state = &c->state,
                                 .env = &host->env,
                                 .host = host};
    c->next = x->calls;
    x->calls = c;
}

static void make_node(struct expr_scalar *x, const struct expr *e, struct expr_host *host,
                      struct arena *arena, bool within_word, struct node *node)
{
    while (e->op == EXPR_RELABEL)
        e = e->args[0];
    const struct type_info *type = type_info(e->type);
    *node = (struct node){.op = e->op,
                          .kind = type ? type->phys : PHYS_BYTES,
                          .negated = e->sub,
                          .input = e->index,
                          .n_args = e->n_args,
                          .args = arena_array(arena, struct node, e->n_args + 1),
                          .value = e->value};
    node->word = e->n_args && !within_word ? word_compile(e, NULL, arena) : NULL;
    for (uint32_t i = 0; i < e->n_args; i++)
        make_node(x, e->args[i], host, arena, within_word || node->word, &node->args[i]);
    if (e->op == EXPR_FUNC)
        bind_call(x, e, host, arena, node);
}

/* Parameters would be bound anew for each run; columns are just read. */
static struct expr *make_column(struct expr *e, void *arena, struct err *err)
{
    return e->op == EXPR_PARAM ? expr_column(arena, 0, e->index, e->type, e->typmod) : e;
}

static int make_program(struct expr_scalar *x, struct expr *e, uint32_t n_inputs,
                        struct expr_host *host, struct arena *arena, struct err *err)
{
    struct buf code = {0};
    uint32_t at, len;
    x->row = (struct batch){.n_rows = 1, .n_cols = n_inputs};
    x->row.cols = arena_array(arena, struct vec, n_inputs + 1);
    x->copies = arena_array(arena, struct datum, n_inputs + 1);
    int rc = expr_rewrite(arena, e, make_column, arena, &e, err);
    if (!rc)
        rc = expr_compile(NULL, &e, 1, &code, &at, &len, err);
    if (!rc)
        rc = expr_exec_create(arena, arena_memdup(arena, code.data + at, len), len,
                              &(struct expr_env){.host = host}, &x->program, err);
    buf_done(&code);
    return rc;
}

int expr_scalar_create(struct expr *e, uint32_t n_inputs, struct expr_host *host,
                       struct arena *arena, struct expr_scalar **out, struct err *err)
{
    struct expr_scalar *x = arena_new(arena, struct expr_scalar);
    if (can_walk(e, 0))
        make_node(x, e, host, arena, false, &x->root);
    else if (make_program(x, e, n_inputs, host, arena, err))
        return err->code;
    *out = x;
    return 0;
}

void expr_scalar_destroy(struct expr_scalar *x)
{
    expr_exec_destroy(x->program);
    for (struct call *c = x->calls; c; c = c->next)
        if (c->state && c->state->done)
            c->state->done(c->state);
}

/* ---- running ---- */

static int run_node(struct expr_scalar *x, struct node *node, struct datum *out);

static inline void show_value(struct expr_scalar *x, struct datum *value, struct vec *v)
{
    v->kind = value->kind;
    v->dec_scale = value->dec_scale;
    v->data = &value->u;
    v->valid = value->null ? &x->no_rows : NULL;
}

static int run_call(struct expr_scalar *x, struct node *node, struct datum *out)
{
    struct call *c = node->call;
    const struct func_info *f = c->call.info;
    bool any_null = false;
    for (uint32_t i = 0; i < node->n_args; i++) {
        struct node *arg = &node->args[i];
        if (arg->op == EXPR_PARAM)
            arg->value = x->inputs[arg->input];
        else if (arg->op != EXPR_CONST && run_node(x, arg, &arg->value))
            return x->err->code;
        any_null |= arg->value.null;
        show_value(x, &arg->value, &c->args[i]);
        if (c->call.arg_types[i] == TYPE_NUMERIC)
            numeric_vec_load(&c->args[i], NULL, 1, x->arena, &c->args[i]);
    }
    *out = (struct datum){
        .kind = node->kind, .null = any_null && (f->flags & FUNC_STRICT), .dec_scale = -1};
    if (out->null)
        return 0;
    c->out.form = VEC_FLAT;
    c->out.n = 1;
    show_value(x, out, &c->out);
    c->call.arena = x->arena;
    c->call.task = f->flags & FUNC_WAITS ? x->task : NULL;
    int rc = f->kernel(&c->call, x->err);
    /* Only work on long values breaks off when the statement is over. */
    bool long_values = node->kind == PHYS_BYTES || c->args[0].kind == PHYS_BYTES;
    if (long_values && compute_check(0, x->err))
        return x->err->code;
    if (!rc && (c->out.data != &out->u || c->out.valid || c->out.kind != node->kind))
        *out = vec_datum(&c->out, 0);
    return rc;
}

static struct datum truth(bool value, bool null)
{
    return (struct datum){.kind = PHYS_BOOL, .null = null, .dec_scale = -1, .u.b = value};
}

static int run_logic(struct expr_scalar *x, struct node *node, struct datum *out)
{
    bool deciding = node->op == EXPR_OR, null = false;
    for (uint32_t i = 0; i < node->n_args; i++) {
        if (run_node(x, &node->args[i], out))
            return x->err->code;
        if (!out->null && out->u.b == deciding)
            return 0;
        null |= out->null;
    }
    *out = truth(!deciding, null);
    return 0;
}

static int run_case(struct expr_scalar *x, struct node *node, struct datum *out)
{
    uint32_t i = 0;
    for (; i + 1 < node->n_args; i += 2) {
        if (run_node(x, &node->args[i], out))
            return x->err->code;
        if (!out->null && out->u.b)
            return run_node(x, &node->args[i + 1], out);
    }
    *out = datum_null((enum phys_kind)node->kind);
    return i < node->n_args ? run_node(x, &node->args[i], out) : 0;
}

static int run_node(struct expr_scalar *x, struct node *node, struct datum *out)
{
    int rc = 0;
    int64_t word;
    if (node->word && word_run(node->word, x->inputs, &word)) {
        word_put(word, node->kind, out);
        return 0;
    }
    switch (node->op) {
    case EXPR_FUNC:
        return run_call(x, node, out);
    case EXPR_CONST:
        *out = node->value;
        return 0;
    case EXPR_PARAM:
        *out = x->inputs[node->input];
        return 0;
    case EXPR_CASE:
        return run_case(x, node, out);
    case EXPR_COALESCE:
        out->null = true;
        for (uint32_t i = 0; i < node->n_args && !rc && out->null; i++)
            rc = run_node(x, &node->args[i], out);
        return rc;
    case EXPR_NOT:
    case EXPR_IS_NULL:
        if (run_node(x, node->args, out))
            return x->err->code;
        *out = node->op == EXPR_NOT ? truth(!out->null && !out->u.b, out->null)
                                    : truth(out->null != node->negated, false);
        return 0;
    default:
        return run_logic(x, node, out);
    }
}

static int run_program(struct expr_scalar *x, struct datum *out)
{
    struct vec result;
    uint32_t n_ok;
    for (uint32_t i = 0; i < x->row.n_cols; i++) {
        x->copies[i] = x->inputs[i];
        x->row.cols[i] = (struct vec){.form = VEC_FLAT, .n = 1};
        show_value(x, &x->copies[i], &x->row.cols[i]);
    }
    x->row.arena = x->arena;
    int rc = expr_eval(x->task, x->program, &x->row, 1, &result, x->arena, &n_ok, x->err);
    if (!rc)
        *out = vec_datum(&result, 0);
    return rc;
}

int expr_scalar_run(struct task *task, struct expr_scalar *x, const struct datum *inputs,
                    struct arena *arena, struct datum *out, struct err *err)
{
    x->task = task;
    x->inputs = inputs;
    x->arena = arena;
    x->err = err;
    x->no_rows = 0;
    return x->program ? run_program(x, out) : run_node(x, &x->root, out);
}
