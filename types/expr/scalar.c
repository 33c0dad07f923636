/* scalar.c: binds an expression tree to the addresses of its values, for single-row evaluation. */
#include "types/expr/scalar.h"

#include <string.h>

#include "base/config/optimization.h"
#include "types/expr/scalar_int.h"
#include "types/expr/word.h"
#include "types/type/user_type.h"

/* An IN list longer than COMPARED_MAX is evaluated by a program, as a set lookup. */
enum { DEPTH_MAX = 48, COMPARED_MAX = 8 };

struct let {
    uint32_t index;
    const struct datum *value;
    const struct let *outer;
};

struct maker {
    struct expr_scalar *x;
    struct expr_input *inputs;
    struct arena *arena;
    const struct let *lets;
    bool within_word;
    int rc;
    struct err *err;
};

/* ---- kinds of nodes ---- */

static uint8_t kind_of(uint32_t type)
{
    const struct type_info *info = type_info(type);
    return info ? info->phys : PHYS_BYTES;
}

static bool calls(const struct expr *e, const char *src)
{
    const struct func_info *f = e->op == EXPR_FUNC && !e->sub ? func_info(e->func) : NULL;
    return f && f->src && strcmp(f->src, src) == 0;
}

/* Returns true if `e` is text || text, or a concatenation of text with an integer or numeric. */
static bool is_concat(const struct expr *e)
{
    if (!calls(e, "sql_2003") && !calls(e, "sql_2004"))
        return calls(e, "textcat");
    uint32_t other = e->args[type_is_text(e->args[0]->type)]->type;
    return type_is_integer(other) || other == TYPE_NUMERIC;
}

static bool reads_dimensions(const struct expr *e)
{
    return calls(e, "array_length") || calls(e, "array_upper") || calls(e, "array_lower") ||
           calls(e, "array_cardinality") || calls(e, "array_ndims");
}

static struct expr *skip_relabels(struct expr *e)
{
    while (e->op == EXPR_RELABEL && type_info(e->type) && type_info(e->args[0]->type) &&
           kind_of(e->type) == kind_of(e->args[0]->type) && !type_info(e->type)->elem)
        e = e->args[0];
    return e;
}

static bool is_shallow(const struct expr *e, uint32_t depth)
{
    for (uint32_t i = 0; i < e->n_args; i++)
        if (depth == DEPTH_MAX || !is_shallow(e->args[i], depth + 1))
            return false;
    return true;
}

/* Rewrites a short x IN (a, b) as x = a OR x = b. Returns other expressions unchanged. */
static struct expr *expand_in_list(struct expr *e, void *arena, struct err *err)
{
    if (e->op != EXPR_IN || e->n_args > COMPARED_MAX + 1)
        return e;
    struct expr *x = e->args[0], *terms[COMPARED_MAX];
    if (x->n_args || x->op == EXPR_FUNC) {
        x = expr_new(arena, EXPR_BOUND, x->type, x->typmod, 0);
        x->index = EXPR_LET_IN;
    }
    for (uint32_t i = 1; i < e->n_args; i++) {
        const struct oper_info *equal = oper_exact("=", x->type, e->args[i]->type);
        terms[i - 1] = expr_call(arena, e->func, TYPE_BOOL, (struct expr *[]){x, e->args[i]}, 2);
        terms[i - 1]->oper = equal && equal->func == e->func ? equal->oid : 0;
    }
    struct expr *any = expr_or(arena, terms, e->n_args - 1);
    struct expr *test = e->sub ? expr_not(arena, any) : any;
    if (x == e->args[0])
        return test;
    struct expr *let = expr_new(arena, EXPR_LET, TYPE_BOOL, -1, 2);
    let->index = EXPR_LET_IN;
    let->args[0] = e->args[0];
    let->args[1] = test;
    return let;
}

/* Returns the function that evaluates node `e`, or NULL if the node must be run as a program. */
static scalar_step *step_of(const struct expr *e)
{
    const struct func_info *f = e->op == EXPR_FUNC && !e->sub ? func_info(e->func) : NULL;
    switch (e->op) {
    case EXPR_FUNC:
        return f && f->kernel && !(f->flags & FUNC_RETSET) ? scalar_run_call : NULL;
    case EXPR_AND:
    case EXPR_OR:
        return scalar_run_logic;
    case EXPR_NOT:
        return scalar_run_not;
    case EXPR_IS_NULL:
        return type_is_record(e->args[0]->type) ? NULL : scalar_run_is_null;
    case EXPR_CASE:
        return scalar_run_case;
    case EXPR_COALESCE:
        return scalar_run_coalesce;
    case EXPR_LET:
        return scalar_run_let;
    case EXPR_GREATEST:
    case EXPR_LEAST:
        return type_is_integer(e->type) || e->type == TYPE_FLOAT8 ? scalar_run_extreme : NULL;
    case EXPR_SUBSCRIPT:
        for (uint32_t i = 1; i < e->n_args; i++)
            if (e->args[i]->type != TYPE_INT4)
                return NULL;
        return e->sub || e->n_args > ARRAY_DIMS_MAX + 1 ? NULL : scalar_run_subscript;
    case EXPR_CAST_IO:
        return type_is_integer(e->args[0]->type) && type_is_text(e->type) && e->typmod < 0
                   ? scalar_run_digits
                   : scalar_run_cast_io;
    case EXPR_COERCE_LENGTH:
        return scalar_run_fit;
    default:
        return NULL;
    }
}

/* ---- binding ---- */

static struct scalar_node *make_node(struct maker *m, struct expr *e, bool whole);

static const struct datum *find_place(const void *maker, const struct expr *e)
{
    const struct maker *m = maker;
    const struct let *let = e->op == EXPR_BOUND ? m->lets : NULL;
    while (let && let->index != e->index)
        let = let->outer;
    return e->op == EXPR_PARAM ? m->inputs[e->index].value : let ? let->value : NULL;
}

static void bind_call(struct maker *m, const struct expr *e, struct scalar_node *node)
{
    struct scalar_call *c = node->call = arena_new(m->arena, struct scalar_call);
    const struct func_info *f = func_info(e->func);
    uint32_t *types = arena_array(m->arena, uint32_t, e->n_args + 1);
    c->args = arena_array(m->arena, struct vec, e->n_args + 1);
    c->is_plain = f->flags & FUNC_STRICT;
    for (uint32_t i = 0; i < e->n_args; i++) {
        const struct scalar_node *arg = node->args[i];
        types[i] = e->args[i]->type;
        c->args[i] = (struct vec){arg->kind, arg->e->op == EXPR_CONST ? VEC_CONST : VEC_FLAT, -1, 1,
                                  .data = (void *)&arg->at->u};
        c->is_plain &= types[i] != TYPE_NUMERIC;
    }
    c->has_long_values = node->kind == PHYS_BYTES || c->args[0].kind == PHYS_BYTES;
    c->out = (struct vec){node->kind, VEC_FLAT, -1, 1, .data = &node->value.u};
    c->call = (struct func_call){.info = f,
                                 .args = c->args,
                                 .arg_types = types,
                                 .n_args = e->n_args,
                                 .result_type = e->type,
                                 .result_typmod = e->typmod,
                                 .n = 1,
                                 .out = &c->out,
                                 .keep = m->arena,
                                 .state = &c->state,
                                 .env = &m->x->host->env,
                                 .host = m->x->host};
    c->next = m->x->calls;
    m->x->calls = c;
    node->decimal = decimal_function(f);
    node->run = node->decimal ? scalar_run_decimal : scalar_run_call;
}

static void make_arguments(struct maker *m, struct expr *e, struct scalar_node *node)
{
    const struct let *outer = m->lets;
    struct let let;
    bool in_parts =
        node->run == scalar_run_subscript || node->run == scalar_run_is_null || reads_dimensions(e);
    node->n_args = e->n_args;
    node->args = arena_array(m->arena, struct scalar_node *, e->n_args + 1);
    for (uint32_t i = 0; i < e->n_args; i++) {
        node->args[i] = make_node(m, e->args[i], i || !in_parts);
        if (e->op == EXPR_LET && !i) {
            let = (struct let){e->index, node->args[0]->at, outer};
            m->lets = &let;
        }
    }
    m->lets = outer;
    if (node->run == scalar_run_subscript && node->args[0]->e->op == EXPR_PARAM)
        node->table = m->inputs[node->args[0]->e->index].table;
}

/* Flattens a || b || c into the arguments of one node. If node->args is NULL, it only counts the
 * parts. */
static void add_parts(struct maker *m, struct expr *e, struct scalar_node *node)
{
    if (is_concat(e)) {
        add_parts(m, e->args[0], node);
        add_parts(m, e->args[1], node);
        return;
    }
    if (node->args && !type_is_text(e->type)) {
        struct expr *text = expr_new(m->arena, EXPR_CAST_IO, TYPE_TEXT, -1, 1);
        text->args[0] = e;
        e = text;
    }
    if (node->args)
        node->args[node->n_args] = make_node(m, e, true);
    node->n_args++;
}

static void make_concat(struct maker *m, struct expr *e, struct scalar_node *node)
{
    add_parts(m, e, node);
    node->args = arena_array(m->arena, struct scalar_node *, node->n_args);
    node->n_args = 0;
    add_parts(m, e, node);
    node->run = scalar_run_concat;
}

/* ---- programs ---- */

struct columns {
    struct maker *m;
    struct scalar_node *node;
};

/* Adds `e` as an argument of the node and returns a column reference to it. Inputs are passed as
 * columns because program parameters would have to be rebound on every run. */
static struct expr *make_column(struct columns *c, struct expr *e)
{
    c->node->args[c->node->n_args] = make_node(c->m, e, true);
    return expr_column(c->m->arena, 0, c->node->n_args++, e->type, e->typmod);
}

static struct expr *replace_parameter(struct expr *e, void *columns, struct err *err)
{
    const struct columns *c = columns;
    for (uint32_t i = 0; e->op == EXPR_PARAM && i < c->node->n_args; i++)
        if (c->node->args[i]->e->index == e->index)
            return expr_column(c->m->arena, 0, i, e->type, e->typmod);
    return e->op == EXPR_PARAM ? make_column(columns, e) : e;
}

static bool count_parameter(const struct expr *e, void *count, bool *stop)
{
    *(uint32_t *)count += e->op == EXPR_PARAM;
    return true;
}

/* Makes the node run as a one-row program. If `all` is set, the program evaluates the whole tree.
 * Otherwise it evaluates only `e`, whose arguments become child nodes. */
static void make_program(struct maker *m, struct expr *e, bool all, struct scalar_node *node)
{
    struct columns columns = {m, node};
    struct scalar_program *p = node->program = arena_new(m->arena, struct scalar_program);
    struct buf code = {0};
    uint32_t at, len, most = all ? 0 : e->n_args;
    if (all)
        expr_walk(e, count_parameter, &most);
    node->args = arena_array(m->arena, struct scalar_node *, most + 1);
    node->run = scalar_run_program;
    e = expr_clone(m->arena, e);
    for (uint32_t i = 0; !all && i < e->n_args; i++)
        if (e->args[i]->op != EXPR_CONST)
            e->args[i] = make_column(&columns, e->args[i]);
    if (all)
        m->rc = expr_rewrite(m->arena, e, replace_parameter, &columns, &e, m->err);
    p->row = (struct batch){.n_rows = 1, .n_cols = node->n_args};
    p->row.cols = arena_array(m->arena, struct vec, node->n_args + 1);
    if (!m->rc)
        m->rc = expr_compile(NULL, &e, 1, &code, &at, &len, m->err);
    if (!m->rc)
        m->rc = expr_exec_create(m->arena, arena_memdup(m->arena, code.data + at, len), len,
                                 &(struct expr_env){.host = m->x->host}, &p->exec, m->err);
    buf_done(&code);
    p->next = m->x->programs;
    m->x->programs = p;
}

/* ---- trees ---- */

static struct scalar_node *begin_node(struct maker *m, const struct expr *e)
{
    struct scalar_node *node = arena_new(m->arena, struct scalar_node);
    node->e = e;
    node->kind = kind_of(e->type);
    node->value = e->op == EXPR_CONST ? e->value : datum_null((enum phys_kind)node->kind);
    node->at = &node->value;
    return node;
}

/* Builds the bound node for `e`. `whole` is false if the parent reads only the dimensions or single
 * elements of an array value. */
static struct scalar_node *make_node(struct maker *m, struct expr *e, bool whole)
{
    e = skip_relabels(e);
    struct scalar_node *node = begin_node(m, e);
    const struct datum *place = find_place(m, e);
    if (e->op == EXPR_PARAM)
        m->inputs[e->index].is_read_whole |= whole;
    if (place || e->op == EXPR_CONST) {
        node->at = place ? place : node->at;
        return node;
    }
    bool within_word = m->within_word;
    node->word = within_word ? NULL : word_compile(e, find_place, m, m->arena);
    m->within_word |= node->word != NULL;
    node->run = step_of(e);
    if (is_concat(e))
        make_concat(m, e, node);
    else if (node->run)
        make_arguments(m, e, node);
    else
        make_program(m, e, false, node);
    if (node->run == scalar_run_call)
        bind_call(m, e, node);
    m->within_word = within_word;
    if (node->word) {
        node->otherwise = node->run;
        node->run = scalar_run_word;
    }
    return node;
}

int expr_scalar_create(struct expr *e, struct expr_input *inputs, struct expr_host *host,
                       struct arena *arena, struct expr_scalar **out, struct err *err)
{
    struct expr_scalar *x = arena_new(arena, struct expr_scalar);
    struct maker m = {x, inputs, arena, .err = err};
    x->host = host;
    if (!OPTIMIZATION(scalar_expressions) || !is_shallow(e, 0))
        make_program(&m, e, true, x->root = begin_node(&m, e));
    else if (!(m.rc = expr_rewrite(arena, e, expand_in_list, arena, &e, err)))
        x->root = make_node(&m, e, true);
    if (m.rc) {
        expr_scalar_destroy(x);
        return m.rc;
    }
    if (x->root && !x->root->run)
        x->root->word = word_compile(x->root->e, find_place, &m, arena);
    *out = x;
    return 0;
}

void expr_scalar_destroy(struct expr_scalar *x)
{
    for (struct scalar_program *p = x->programs; p; p = p->next)
        expr_exec_destroy(p->exec);
    for (struct scalar_call *c = x->calls; c; c = c->next)
        if (c->state && c->state->done)
            c->state->done(c->state);
}

const struct word_code *expr_scalar_word(const struct expr_scalar *x)
{
    return x->root->word;
}

const struct datum *expr_scalar_result(const struct expr_scalar *x)
{
    return x->root->at;
}

struct expr *expr_appended(struct expr *e, struct arena *arena, uint32_t *param)
{
    e = skip_relabels(e);
    if (calls(e, "array_append") && e->args[0]->op == EXPR_PARAM) {
        *param = e->args[0]->index;
        return e->args[1];
    }
    const struct expr *one = calls(e, "array_cat") ? e->args[1] : NULL; /* Matches a || ARRAY[x]. */
    if (one && e->args[0]->op == EXPR_PARAM && one->op == EXPR_ARRAY && one->n_args == 1) {
        *param = e->args[0]->index;
        return one->args[0];
    }
    struct expr *rest = e, **first = &rest;
    while (calls(*first, "textcat") || calls(*first, "sql_2003")) {
        *first = expr_clone(arena, *first);
        first = &(*first)->args[0];
    }
    const struct expr *head = skip_relabels(*first);
    if (first == &rest || head->op != EXPR_PARAM || !type_is_text(head->type))
        return NULL;
    struct datum nothing = datum_bytes("", 0);
    *param = head->index;
    *first = expr_const(arena, TYPE_TEXT, -1, &nothing);
    return rest;
}
