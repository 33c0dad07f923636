/* copy_to.c: COPY ... TO STDOUT: a plan's rows in COPY's formats. */
#include <stdio.h>
#include <string.h>

#include "base/mem_tag.h"
#include "base/runtime/compute.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/privilege/acl.h"
#include "server/command/copy/copy_ctid.h"
#include "server/command/copy/copy_int.h"
#include "server/query/portal/portal_access.h"
#include "server/sequence/sequence.h"
#include "types/charset/charset.h"
#include "types/type/module/tid.h"

struct copy_out {
    struct task *task;
    struct session *s;
    struct copy_options o;
    const struct result_shape *shape;
    const struct type_env *env;
    bool *force_quote;
    struct buf line, value, converted;
    bool is_in_ctid_order; /* See copy_ctid.h. */
    uint64_t rows;
    uint64_t start; /* where the rows begin in the client's output */
};

/* The statement may wait at each check, so its buffers must be charged before. */
static void charge_buffers(const struct copy_out *c)
{
    mem_tag_buf(BUDGET_CONNECTIONS, &c->line);
    mem_tag_buf(BUDGET_CONNECTIONS, &c->value);
}

/* c->line, in the file's encoding. */
static int send_line(struct copy_out *c, struct err *err)
{
    const struct buf *line = &c->line;
    if (c->o.format != COPY_BINARY && c->o.charset != CHARSET_UTF8) {
        buf_reset(&c->converted);
        int rc = charset_encode(c->o.charset, line->data, line->len, &c->converted, err);
        if (rc)
            return rc;
        line = &c->converted;
        mem_tag_buf(BUDGET_CONNECTIONS, line);
    }
    if (sequence_before_output(c->task, c->s, err))
        return err->code;
    c->s->monitor.progress.bytes_done += line->len;
    return c->s->client->ops->copy_out(c->task, c->s->client, line->data, line->len, err);
}

/* What stands before the first row travels in one message with it, as drivers expect. */
static void begin_binary(struct copy_out *c)
{
    buf_reset(&c->line);
    if (c->rows)
        return;
    buf_put(&c->line, COPY_SIGNATURE, COPY_SIGNATURE_BYTES);
    buf_put_be32(&c->line, 0);
    buf_put_be32(&c->line, 0);
}

/* A value is copied into its text form, into the line and into the connection's buffer. */
static int admit_value(struct copy_out *c, const struct datum *d, struct err *err)
{
    uint64_t bytes = c->line.len + (d->kind == PHYS_BYTES ? d->u.bytes.len : 0);
    if (bytes < ADMIT_BUFFER_BYTES_MIN)
        return 0;
    return admit_buffer(c->task, 4 * bytes, "a row of COPY", err);
}

static struct datum read_value(const struct copy_out *c, struct batch *batch, uint32_t column,
                               uint32_t row)
{
    struct datum value = vec_datum(&batch->cols[column], row);
    bool is_ctid = c->is_in_ctid_order && strcmp(c->shape->columns[column].name, "ctid") == 0 &&
                   c->shape->columns[column].type_oid == TYPE_TEXT;
    return is_ctid ? tid_text_to_decimal(&value, batch->arena) : value;
}

static int put_binary_row(struct copy_out *c, struct batch *batch, uint32_t row, struct err *err)
{
    begin_binary(c);
    buf_put_be16(&c->line, (uint16_t)c->shape->n);
    for (uint32_t i = 0; i < c->shape->n; i++) {
        size_t at = c->line.len;
        buf_put_be32(&c->line, UINT32_MAX);
        if (vec_is_null(&batch->cols[i], row))
            continue;
        struct datum d = read_value(c, batch, i, row);
        if (admit_value(c, &d, err))
            return err->code;
        int rc = type_send(c->env, c->shape->columns[i].type_oid, &d, &c->line, err);
        if (rc)
            return rc;
        store_be32(c->line.data + at, (uint32_t)(c->line.len - at - 4));
    }
    charge_buffers(c);
    int late = compute_check(1, err);
    return late ? late : send_line(c, err);
}

static int put_line(struct copy_out *c, struct batch *batch, uint32_t row, struct err *err)
{
    buf_reset(&c->line);
    for (uint32_t i = 0; i < c->shape->n; i++) {
        if (i)
            buf_put_u8(&c->line, (uint8_t)c->o.delimiter);
        if (vec_is_null(&batch->cols[i], row)) {
            copy_put(&c->o, NULL, 0, false, false, &c->line);
            continue;
        }
        struct datum d = read_value(c, batch, i, row);
        if (admit_value(c, &d, err))
            return err->code;
        buf_reset(&c->value);
        buf_reserve(&c->value, 64); /* no text of none is no NULL */
        int rc = type_out(c->env, c->shape->columns[i].type_oid, &d, &c->value, err);
        if (rc)
            return rc;
        buf_reserve(&c->line, c->value.len + 16); /* The line's end must not double the buffer. */
        charge_buffers(c);
        copy_put(&c->o, (const char *)c->value.data, c->value.len, c->force_quote[i],
                 c->shape->n == 1, &c->line);
        rc = compute_check(1, err);
        if (rc)
            return rc;
    }
    buf_put_u8(&c->line, '\n');
    return send_line(c, err);
}

static int put_batch(struct copy_out *c, struct batch *batch, struct err *err)
{
    if (c->s->client->ops->mark(c->s->client) == c->start)
        c->rows = 0; /* the statement runs again */
    for (uint32_t i = 0; i < c->shape->n; i++)
        vec_flatten(&batch->cols[i], batch->sel, batch->n_sel, batch->arena);
    for (uint32_t r = 0; r < batch_count(batch); r++) {
        uint32_t row = batch_row(batch, r);
        int rc = c->o.format == COPY_BINARY ? put_binary_row(c, batch, row, err)
                                            : put_line(c, batch, row, err);
        if (rc)
            return rc;
        c->s->monitor.progress.rows_done = ++c->rows;
    }
    task_tick(c->task, batch_count(batch) * (c->shape->n + 1));
    return task_check(c->task, err);
}

/* What it writes is its own: long values are written with pauses. */
static int copy_batch_out(void *ctx, struct batch *batch, struct err *err)
{
    struct copy_out *c = ctx;
    bool computes = compute_open(c->task);
    int rc = put_batch(c, batch, err);
    compute_close(c->task, computes);
    return rc;
}

static int put_header(struct copy_out *c, struct err *err)
{
    buf_reset(&c->line);
    for (uint32_t i = 0; i < c->shape->n; i++) {
        const char *name = c->shape->columns[i].name;
        if (i)
            buf_put_u8(&c->line, (uint8_t)c->o.delimiter);
        copy_put(&c->o, name, strlen(name), false, c->shape->n == 1, &c->line);
    }
    buf_put_u8(&c->line, '\n');
    return send_line(c, err);
}

static int put_binary_end(struct copy_out *c, struct err *err)
{
    begin_binary(c);
    buf_put_be16(&c->line, UINT16_MAX);
    return send_line(c, err);
}

/* COPY t (a, b) TO: the query SELECT a, b FROM t. */
static int table_query(struct utility_run *u, const struct ast_copy_stmt *stmt,
                       const struct ast_node **out, struct err *err)
{
    struct arena *arena = &u->s->txn.arena;
    const struct ast_range_var *rv = stmt->relation;
    const struct cat_object *table = catalog_view_relation(&u->s->view, rv->schema, rv->name);
    struct ast_select_stmt *select = ast_new(arena, select_stmt);
    struct ast_range_var *read = arena_memdup(arena, rv, sizeof *rv);
    read->only = !is_partitioned(table);
    select->from = ast_list_add(arena, NULL, read);
    struct copy_columns columns = {0};
    int rc = table && table->relation
                 ? copy_choose_columns(table, stmt->columns, arena, &columns, err)
                 : 0; /* the planner will say that it is not there */
    for (uint32_t i = 0; i < (columns.n ? columns.n : 1) && !rc; i++) {
        struct ast_column_ref *ref = ast_new(arena, column_ref);
        struct ast_node *field = columns.n ? ast_new_string(arena, columns.columns[i]->name)
                                           : ast_new_node(arena, AST_star);
        ref->fields = ast_list_add(arena, NULL, field);
        struct ast_res_target *t = ast_new(arena, res_target);
        t->val = &ref->node;
        select->targets = ast_list_add(arena, select->targets, t);
    }
    *out = &select->node;
    return rc;
}

static int load_query(struct task *task, struct utility_run *u, const struct ast_node *query,
                      struct cached_plan **plan, struct err *err)
{
    struct arena arena;
    arena_init(&arena, &u->s->account);
    struct session_host host;
    session_host_init(&host, u->s, &u->s->view, session_clock(u->s));
    struct planner_options options;
    session_planner_options(u->s, &host.host.env, u->text, u->len, &options);
    struct plan bytes;
    int rc = session_plan(task, u->s, query, &options, &arena, &bytes, err);
    if (!rc)
        rc = plan_load(u->s, &bytes, plan, err);
    arena_done(&arena);
    return rc;
}

/* A query shares its plan history with the same query outside COPY. It shares no cached plan,
 * because its text can lack parentheses that the parser has dropped. */
static int plan_query(struct task *task, const struct utility_run *u, struct ast_node *query,
                      struct portal *p, struct err *err)
{
    struct prepared *pr = p->prepared = prepared_create(u->s, "");
    pr->whole = u->text;
    pr->whole_len = u->len;
    pr->text = u->text + query->start;
    pr->len = query->end - query->start;
    pr->node = query;
    pr->parsed = pr->plannable = pr->composed = true;
    portal_take_params(u->s, p);
    if (portal_plan(task, u->s, pr, &p->plan, err))
        return err->code;

    /* The client is told the columns before the query starts. */
    pr->promised = true;
    result_shape_copy(&pr->shape, &p->plan->shape, &pr->arena);
    return 0;
}

static int run_copy_out(struct task *task, struct utility_run *u, struct portal *p,
                        struct copy_out *c, struct err *err)
{
    struct session *s = u->s;
    const struct session_client_ops *ops = s->client->ops;
    int rc = ops->copy_out_begin(s->client, c->o.format, c->shape->n);
    if (!rc && c->o.header)
        rc = put_header(c, err);
    c->start = ops->mark(s->client);
    struct row_target target = {.each = copy_batch_out, .ctx = c};
    if (!rc)
        rc = portal_run_retrying(task, s, p, &target, false, err);
    if (!rc && c->o.format == COPY_BINARY)
        rc = put_binary_end(c, err);
    if (!rc)
        ops->copy_out_end(s->client);
    return rc;
}

/* FORCE_QUOTE names columns of the output. */
static int read_force_quote(struct copy_out *c, const char *table, struct arena *arena,
                            struct err *err)
{
    c->force_quote = arena_array(arena, bool, c->shape->n + 1);
    for (uint32_t i = 0; i < c->shape->n; i++)
        c->force_quote[i] = c->o.force_quote_all;
    for (uint32_t k = 0; k < ast_count(c->o.force_quote); k++) {
        const char *name = ast_string_at(c->o.force_quote, k);
        uint32_t i = 0;
        while (i < c->shape->n && strcmp(name, c->shape->columns[i].name))
            i++;
        if (i == c->shape->n && table)
            return err_set(err, ERR_UNDEFINED_COLUMN,
                           "column \"%s\" of relation \"%s\" does not exist", name, table);
        if (i == c->shape->n)
            return err_set(err, ERR_UNDEFINED_COLUMN, "column \"%s\" does not exist", name);
        c->force_quote[i] = true;
    }
    return 0;
}

static int run_query(struct task *task, struct utility_run *u, const struct ast_node *query,
                     const char *table, struct copy_out *c, struct err *err)
{
    struct portal *p;
    portal_create_internal(u->s, NULL, &p);
    int rc = table || c->is_in_ctid_order ? load_query(task, u, query, &p->plan, err)
                   : plan_query(task, u, (struct ast_node *)query, p, err);
    if (rc) {
        portal_drop(task, u->s, p);
        return rc;
    }

    struct cached_plan *plan = cached_plan_ref(p->plan);
    portal_set_formats(p, &plan->shape, NULL, 0);
    c->shape = &p->shape;
    c->env = &p->host.host.env;
    if (!c->shape->has_rows)
        rc = err_set(err, ERR_FEATURE_NOT_SUPPORTED, "COPY query must have a RETURNING clause");
    if (!rc)
        rc = read_force_quote(c, table, &p->arena, err);
    if (!rc) /* no answer has begun yet */
        rc = portal_check_read_only(u->s, plan, err);
    if (!rc && plan->refusal)
        rc = portal_admit(u->s, p, err);
    if (!rc)
        rc = run_copy_out(task, u, p, c, err);

    /* Concurrent DDL has changed the columns, so the whole command must run again. */
    u->s->begin_again |= rc == ERR_FEATURE_NOT_SUPPORTED && !plan_holds(u->s, plan);
    cached_plan_unref(plan);
    portal_drop(task, u->s, p);
    return rc;
}

static bool asks_for_physical_order(const struct session *s)
{
    char value[SETTING_TEXT_MAX];
    return session_settings_plain(s->settings, "synchronize_seqscans", value, sizeof value) &&
           strcmp(value, "off") == 0;
}

int copy_to(struct task *task, struct utility_run *u, const struct ast_copy_stmt *stmt,
            struct err *err)
{
    struct copy_out c = {
        .task = task, .s = u->s, .line.task = task, .value.task = task, .converted.task = task};
    const struct ast_node *query = stmt->query;
    int rc = copy_read_options(u, stmt, &c.o, err);
    if (!rc && !query)
        rc = table_query(u, stmt, &query, err);
    if (rc)
        return rc;
    if (!statement_is_plannable(query))
        return session_unsupported(err, "COPY of this query");

    const struct ast_node *sorted = NULL;
    if (asks_for_physical_order(u->s))
        sorted = copy_ctid_sort(&u->s->view, query, &u->s->txn.arena);
    c.is_in_ctid_order = sorted != NULL;
    query = sorted ? sorted : query;

    rc = run_query(task, u, query, stmt->relation ? stmt->relation->name : NULL, &c, err);
    buf_done(&c.line);
    buf_done(&c.value);
    buf_done(&c.converted);
    snprintf(u->tag, sizeof u->tag, "COPY %llu", (unsigned long long)c.rows);
    return rc;
}
