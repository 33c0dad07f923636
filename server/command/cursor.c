/* cursor.c: DECLARE, FETCH and MOVE; PREPARE and EXECUTE; EXPLAIN. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/mem_budget.h"
#include "planner/bind/bind_dml.h"
#include "server/command/command.h"
#include "types/stored/stored_name.h"
#include "types/type/extension.h"
#include "types/type/user_type.h"

/* A prepared statement out of a part of the message: for now with its tree and text, so that errors
 * point into the message. */
static struct prepared *prepare_node(struct utility_run *u, const char *name, struct ast_node *node)
{
    struct prepared *pr = prepared_create(u->s, name);
    pr->whole = u->text;
    pr->whole_len = u->len;
    pr->text = u->text + node->start;
    pr->len = node->end - node->start;
    pr->node = node;
    pr->parsed = pr->plannable = true;
    return pr;
}

/* From here on it lives longer than the message: its own text, to be parsed again when it must be
 * planned again. */
static void prepare_keep(struct prepared *pr)
{
    pr->text = arena_strndup(&pr->arena, pr->text, pr->len);
    pr->whole = pr->text;
    pr->whole_len = pr->len;
    pr->node = NULL;
    pr->parsed = false;
}

/* The columns that the rows of FETCH and EXECUTE are sent as: those a Bind message was told of, if
 * they still are what comes. */
static int choose_shape(const struct utility_run *u, const struct result_shape *coming,
                        const struct result_shape **out, struct err *err)
{
    const struct result_shape *told = u->shape ? u->shape : coming;
    bool same = told->n == coming->n;
    for (uint32_t i = 0; same && i < told->n; i++)
        same = told->columns[i].type_oid == coming->columns[i].type_oid;
    if (!same)
        return err_set(err, ERR_DATATYPE_MISMATCH,
                       "query result type does not match portal result type");
    *out = told;
    return 0;
}

/* FETCH and EXECUTE that fail before they have computed all their rows have sent none, as in
 * PostgreSQL; `mark` is from before their RowDescription. */
static void take_back(struct session *s, const struct portal *p, uint64_t mark)
{
    if (p->state == PORTAL_FAILED)
        s->client->ops->rewind(s->client, mark);
}

/* ---- cursors ---- */

int cursor_declare(struct task *task, struct utility_run *u,
                   const struct ast_declare_cursor_stmt *stmt, struct err *err)
{
    struct session *s = u->s;
    if (!stmt->hold && !txn_in_block(s) && s->txn.block != TXN_IMPLICIT && !s->routine_depth)
        return err_set(err, ERR_NO_ACTIVE_SQL_TRANSACTION,
                       "DECLARE CURSOR can only be used in transaction blocks");
    if (!ast_is(select_stmt, stmt->query))
        return err_set(err, ERR_INVALID_CURSOR_DEFINITION, "DECLARE CURSOR must specify a SELECT");
    if (bind_writes_in_with(stmt->query))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "DECLARE CURSOR must not contain data-modifying statements in WITH");
    struct portal *p;
    int rc = portal_create(task, s, stmt->name, &p, err);
    if (rc)
        return rc;
    p->prepared = prepare_node(u, "", stmt->query);
    p->query = arena_strndup(&p->arena, u->text, u->len);
    portal_take_params(s, p);
    p->is_cursor = true;
    p->hold = stmt->hold;
    p->scroll = stmt->scroll;
    p->stores = !stmt->no_scroll;
    p->stores_first = !stmt->scroll;
    p->binary = stmt->binary;
    rc = portal_open_waiting(task, s, p, err);
    prepare_keep(p->prepared);
    p->prepared->variables = NULL; /* an open cursor is not planned again */
    if (rc)
        portal_drop(task, s, p);
    return rc;
}

int cursor_fetch(struct task *task, struct utility_run *u, const struct ast_fetch_stmt *stmt,
                 struct err *err)
{
    struct session *s = u->s;
    struct portal *p = portal_find(s, stmt->name);
    if (!p)
        return err_set(err, ERR_INVALID_CURSOR_NAME, "cursor \"%s\" does not exist", stmt->name);
    if (!p->plan && !p->is_cursor) /* a Bind message's, of a command; perhaps this one */
        return portal_refuse(p, err);
    /* One that a Bind message made is not open yet. */
    int rc = p->state == PORTAL_NEW ? portal_open_waiting(task, s, p, err) : 0;
    if (rc)
        return rc;
    struct row_target target = {.to_client = !stmt->is_move && !u->keeps,
                                .each = u->keeps ? portal_keep : NULL,
                                .ctx = u->keeps};
    rc = stmt->is_move ? 0 : choose_shape(u, &p->shape, &target.shape, err);
    if (rc)
        return rc;
    uint64_t mark = s->client->ops->mark(s->client);
    if (u->describe && !stmt->is_move)
        s->client->ops->describe(s->client, &p->shape);
    rc = portal_fetch(task, s, p, (uint8_t)stmt->dir, stmt->count, &target, err);
    if (rc)
        take_back(s, p, mark);
    snprintf(u->tag, sizeof u->tag, "%s %llu", stmt->is_move ? "MOVE" : "FETCH",
             (unsigned long long)target.rows);
    return rc;
}

/* ---- PREPARE, EXECUTE ---- */

static int bind_types(struct utility_run *u, struct prepared *pr, const struct ast_list *types,
                      struct err *err)
{
    struct planner_options options;
    struct session_host host;
    session_host_init(&host, u->s, &u->s->view, session_clock(u->s));
    session_planner_options(u->s, &host.host.env, u->text, u->len, &options);
    uint32_t n = ast_count(types);
    pr->types = arena_array(&pr->arena, uint32_t, n + 1);
    pr->n_types = n;
    for (uint32_t i = 0; i < n; i++) {
        int32_t typmod;
        int rc = bind_declared_type(&options, ast_to(type_name, types->items[i]), &pr->arena,
                                    &pr->types[i], &typmod, err);
        if (rc)
            return rc;
    }
    return 0;
}

int prepare_statement(struct task *task, struct utility_run *u, const struct ast_prepare_stmt *stmt,
                      struct err *err)
{
    struct session *s = u->s;
    if (hashmap_get(&s->prepared, stmt->name, strlen(stmt->name)))
        return err_set(err, ERR_DUPLICATE_PREPARED_STATEMENT,
                       "prepared statement \"%s\" already exists", stmt->name);
    if (!statement_is_plannable(stmt->query))
        return session_unsupported(err, "PREPARE of this statement");
    if (mem_budget_check(BUDGET_PLANS, 0, "another prepared statement", err))
        return err->code;
    struct prepared *pr = prepare_node(u, stmt->name, stmt->query);
    pr->source = arena_strndup(&pr->arena, u->text, u->len);
    pr->from_sql = pr->promised = true;
    prepared_date(s, pr);
    int rc = bind_types(u, pr, stmt->types, err);
    struct cached_plan *plan;
    if (!rc)
        rc = portal_plan(task, s, pr, &plan, err);
    if (rc) {
        prepared_unref(pr);
        return rc;
    }
    cached_plan_unref(plan);
    prepare_keep(pr);
    hashmap_put(&s->prepared, pr->name, strlen(pr->name), pr);
    return 0;
}

struct param_take {
    struct portal *portal;
    uint32_t from, n;
};

static int take_params(void *ctx, struct batch *batch, struct err *err)
{
    struct param_take *t = ctx;
    for (uint32_t i = 0; i < t->n; i++) {
        vec_flatten(&batch->cols[i], batch->sel, batch->n_sel, batch->arena);
        struct datum d = vec_datum(&batch->cols[i], batch_row(batch, 0));
        t->portal->params[t->from + i] = datum_copy(&d, &t->portal->arena);
    }
    return 0;
}

static struct ast_node *make_type_cast(struct arena *arena, struct ast_node *arg, uint32_t type)
{
    const struct type_info *info = type_info(type);
    struct ast_type_name *name = ast_new(arena, type_name);
    name->names = type >= USER_TYPE_FIRST || extension_has(type)
                      ? ast_name_list(arena, NULL, stored_name_of_object(arena, type))
                      : ast_name_list(arena, "pg_catalog", info ? info->name : "text");
    struct ast_type_cast *cast = ast_new(arena, type_cast);
    cast->arg = arg;
    cast->type = name;
    return &cast->node;
}

int execute_check_count(const struct prepared *pr, const struct ast_list *params, struct err *err)
{
    uint32_t n = ast_count(params);
    if (n == pr->n_types)
        return 0;
    err_set(err, ERR_SYNTAX_ERROR, "wrong number of parameters for prepared statement \"%s\"",
            pr->name);
    return err_detail(err, "Expected %u parameters but got %u.", pr->n_types, n);
}

static int evaluate_some(struct task *task, struct utility_run *u, const struct ast_list *params,
                         const struct prepared *pr, struct param_take *take, struct err *err)
{
    struct arena arena;
    arena_init(&arena, &u->s->account);
    struct ast_select_stmt *select = ast_new(&arena, select_stmt);
    for (uint32_t i = take->from; i < take->from + take->n; i++) {
        struct ast_res_target *t = ast_new(&arena, res_target);
        t->val = make_type_cast(&arena, params->items[i], pr->types[i]);
        select->targets = ast_list_add(&arena, select->targets, t);
    }
    int rc = session_run_nested(task, u->s, &select->node, u->text, take_params, take, NULL, err);
    arena_done(&arena);
    return rc;
}

/* The arguments are evaluated as SELECT a::t, b::u, as many at a time as one may have. */
int execute_evaluate(struct task *task, struct utility_run *u, const struct ast_list *params,
                     struct prepared *pr, struct portal *p, struct err *err)
{
    enum { AT_ONCE = 1000 };
    uint32_t n = ast_count(params);
    int rc = execute_check_count(pr, params, err);
    if (rc || !n)
        return rc;
    p->params = arena_array(&p->arena, struct datum, n + 1);
    p->n_params = n;
    /* The statement may store its arguments, so max_read_staleness must not apply to them. */
    u->s->txn.ran_statement = true;
    for (uint32_t from = 0; from < n && !rc; from += AT_ONCE) {
        struct param_take take = {p, from, n - from < AT_ONCE ? n - from : AT_ONCE};
        rc = evaluate_some(task, u, params, pr, &take, err);
    }
    return rc;
}

static int run_prepared(struct task *task, struct utility_run *u, struct prepared *pr,
                        const struct ast_execute_stmt *stmt, struct err *err)
{
    struct session *s = u->s;
    struct cached_plan *plan;
    int rc = portal_plan(task, s, pr, &plan, err);
    if (rc)
        return rc;
    struct portal *p;
    portal_create_internal(s, plan, &p);
    p->prepared = prepared_ref(pr);
    const struct result_shape *shape;
    rc = choose_shape(u, &p->shape, &shape, err);
    if (!rc)
        rc = execute_evaluate(task, u, stmt->params, pr, p, err);
    if (!rc) {
        struct row_target target = {.to_client = !u->keeps,
                                    .describe = u->describe,
                                    .shape = shape,
                                    .each = u->keeps ? portal_keep : NULL,
                                    .ctx = u->keeps};
        bool alone = u->last && u->top_level && txn_is_new(s) && !stmt->params;
        uint64_t mark = s->client->ops->mark(s->client);
        rc = portal_run_retrying(task, s, p, &target, alone, err);
        if (rc)
            take_back(s, p, mark);
        else
            portal_tag(p, target.rows, u->tag);
    }
    portal_drop(task, s, p);
    return rc;
}

int prepare_execute(struct task *task, struct utility_run *u, const struct ast_execute_stmt *stmt,
                    struct err *err)
{
    struct prepared *pr = prepared_find(u->s, stmt->name, err);
    if (!pr)
        return err->code;
    if (!pr->plannable)
        return session_unsupported(err, "EXECUTE of a statement that is not a query");
    prepared_ref(pr);
    int rc = run_prepared(task, u, pr, stmt, err);
    prepared_unref(pr);
    return rc;
}

int execute_into_table(struct task *task, struct utility_run *u, utility_command *create,
                       struct err *err)
{
    struct session *s = u->s;
    struct ast_create_table_as stmt = *ast_to(create_table_as, u->node);
    const struct ast_execute_stmt *execute = ast_to(execute_stmt, stmt.query);
    struct prepared *pr = prepared_find(s, execute->name, err);
    struct portal *p; /* for the arguments */
    if (!pr)
        return err->code;
    portal_create_internal(s, NULL, &p);
    p->prepared = prepared_ref(pr);
    int rc = prepared_need_ast(task, s, pr, err);
    if (!rc)
        rc = execute_evaluate(task, u, execute->params, pr, p, err);
    if (!rc) {
        const struct statement_params *outer = s->params;
        struct statement_params given = {p->n_params, pr->types, p->params};
        struct utility_run own = *u;
        stmt.query = pr->node;
        own.node = &stmt.node;
        s->params = &given;
        rc = create(task, &own, err);
        s->params = outer;
        memcpy(u->tag, own.tag, sizeof u->tag);
    }
    portal_drop(task, s, p);
    return rc;
}
