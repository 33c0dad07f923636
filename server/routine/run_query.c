/* run_query.c: runs a routine's SQL through portals and utility commands, and delivers the result
 * rows. */
#include <stdlib.h>
#include <string.h>

#include "base/runtime/compute.h"
#include "planner/bind/bind_dml.h"
#include "server/command/command.h"
#include "server/routine/embedded_sql.h"
#include "server/routine/extra_checks.h"
#include "server/routine/transition_table.h"
#include "server/session/reserved_name.h"

/* ---- rows ---- */

struct delivery {
    struct frame *f;
    struct sink *sink;
    struct portal *portal;
    struct row_target target;
    struct routine_column *columns; /* The columns of the batch that is being delivered. */
    /* The columns' names and types as a record description, if a FOR loop assigns the rows to a
     * record variable. */
    const struct shape *shape;
    bool sink_failed;
};

static struct routine_column *columns_of(const struct result_shape *shape, struct arena *arena)
{
    struct routine_column *columns = arena_array(arena, struct routine_column, shape->n + 1);
    for (uint32_t i = 0; i < shape->n; i++) {
        const struct result_column *c = &shape->columns[i];
        columns[i] = (struct routine_column){arena_strdup(arena, c->name), c->type_oid, c->typmod,
                                             c->domain, c->collation};
    }
    return columns;
}

static int deliver_row(struct delivery *d, struct datum *values, struct err *err)
{
    struct frame *f = d->f;
    struct sink *sink = d->sink;
    const struct result_shape *shape = &d->portal->shape;
    if (sink->row) {
        const char *running = f->running;
        f->running = NULL;
        int rc = sink->row(f, sink, &(struct row){shape->n, d->columns, values, d->shape}, err);
        f->running = running;
        return rc;
    }
    struct datum *kept = arena_array(&f->scratch, struct datum, shape->n + 1);
    for (uint32_t c = 0; c < shape->n; c++)
        kept[c] = compute_copy_datum(&values[c], &f->scratch);
    sink->first.values = kept;
    return 0;
}

/* Reads one value like vec_datum, with a fast path for flat vectors. */
static inline void read_value(const struct vec *v, uint32_t row, struct datum *out)
{
    if (v->form != VEC_FLAT || vec_is_null(v, row)) {
        *out = vec_datum(v, row);
        return;
    }
    out->kind = v->kind;
    out->null = false;
    out->dec_scale = v->dec_scale;
    if (v->kind == PHYS_INT32)
        out->u.i128 = ((const int32_t *)v->data)[row];
    else if (v->kind == PHYS_INT64)
        out->u.i128 = ((const int64_t *)v->data)[row];
    else if (v->kind == PHYS_BYTES)
        out->u.bytes = ((const struct bytes_view *)v->data)[row];
    else
        *out = vec_datum(v, row);
}

static inline int put_in_place(struct frame *f, const struct batch *batch, uint32_t row,
                               struct slot **slots, uint32_t n, struct err *err)
{
    for (uint32_t c = 0; c < n; c++) {
        const struct vec *v = &batch->cols[c];
        struct datum value;
        bool is_short =
            v->form == VEC_FLAT && !slots[c]->table && !vec_is_null(v, row) &&
            (v->kind != PHYS_BYTES || ((const struct bytes_view *)v->data)[row].len <= VIEW_INLINE);
        read_value(v, row, is_short ? &slots[c]->value.datum : &value);
        if (!is_short && slot_put(f, slots[c], &value, err))
            return err->code;
    }
    return 0;
}

/* Runs a loop's iterations for the batch's rows from *at on, copying each row directly into the
 * loop's variables. Stops when that is no longer possible, and sets *at to the next row. */
static int loop_in_place(struct delivery *d, const struct batch *batch, uint32_t *at,
                         struct err *err)
{
    struct frame *f = d->f;
    struct sink *sink = d->sink;
    struct slot *first = &f->slots[sink->stmt->into->var];
    uint32_t n = d->portal->shape.n, i = *at;
    struct row row = {n, d->columns, NULL, d->shape};
    struct slot **slots = targets_in_place(f, sink->stmt->into, &row, batch->arena);
    const char *running = f->running;
    int rc = 0;
    f->running = NULL;
    for (uint64_t epoch = f->epoch;
         slots && i < batch_count(batch) && !rc && !sink->stop && f->epoch == epoch; i++) {
        sink->rows++;
        first->value.datum.null &= !first->is_row;
        rc = put_in_place(f, batch, batch_row(batch, i), slots, n, err);
        if (!rc)
            rc = sink->row(f, sink, NULL, err);
    }
    f->running = running;
    *at = i;
    return rc;
}

static int take_batch(void *ctx, struct batch *batch, struct err *err)
{
    struct delivery *d = ctx;
    struct sink *sink = d->sink;
    uint32_t n_columns = d->portal->shape.n, n = batch_count(batch);
    /* Record that rows have been delivered, so that the statement is not retried. */
    d->target.rows += !d->target.rows;
    if (!sink->row && sink->rows) {
        sink->rows += n;
        return 0;
    }
    if (!d->columns)
        d->columns = columns_of(&d->portal->shape, batch->arena);
    if (!d->shape && sink->stmt && d->f->slots[sink->stmt->into->var].is_row)
        d->shape = shape_of(d->f, TYPE_RECORD, d->columns, n_columns);
    struct datum *values = arena_array(batch->arena, struct datum, n_columns + 1);
    for (uint32_t c = 0; c < n_columns; c++)
        if (batch->cols[c].form == VEC_ENCODED)
            vec_flatten(&batch->cols[c], batch->sel, batch->n_sel, batch->arena);
    int rc = 0;
    for (uint32_t next = 0; next < n && !rc && !sink->stop;) {
        uint32_t i = next++;
        if (sink->rows++ && !sink->row)
            continue;
        for (uint32_t c = 0; c < n_columns; c++)
            read_value(&batch->cols[c], batch_row(batch, i), &values[c]);
        rc = deliver_row(d, values, err);
        if (!rc && !i && n > 1 && sink->stmt)
            rc = loop_in_place(d, batch, &next, err);
    }
    d->columns = NULL;
    d->sink_failed = rc != 0;
    return !rc && sink->stop ? err_set(err, ERR_NO_DATA, "no more rows are wanted") : rc;
}

static void begin_delivery(struct delivery *d, struct frame *f, struct portal *p, struct sink *sink)
{
    *d = (struct delivery){f, sink, p, .target = {.each = take_batch, .ctx = d}};
    sink->rows = 0;
    sink->first = (struct row){0};
}

/* Finishes a statement and fills in the result fields of d->sink, the receiver of its rows. An
 * error from the statement gets the statement's text as a CONTEXT line. An error from the receiver
 * already has its own context. */
static int end_delivery(struct delivery *d, const char *text, int rc, struct err *err)
{
    struct frame *f = d->f;
    struct sink *sink = d->sink;
    const struct portal *p = d->portal;
    f->running = NULL;
    if (rc && !d->sink_failed && sink->stop)
        rc = 0;
    if (rc && !d->sink_failed) {
        err->position = 0;
        if (text && !f->routine->in_sql)
            context_add(err, "SQL statement \"%s\"", text);
    }
    if (rc)
        return rc;
    sink->has_rows = p->shape.has_rows;
    sink->writes = p->plan && p->plan->command != PLAN_SELECT;
    sink->row_count = sink->writes ? p->affected : sink->rows;
    if (!sink->row || !sink->rows) {
        sink->first.n = p->shape.n;
        sink->first.columns = columns_of(&p->shape, &f->scratch);
    }
    return 0;
}

/* ---- statements ---- */

/* The portal checks a query's plan, because its locks and writes can be anywhere in it. */
static int check_read_only(struct frame *f, const struct ast_node *node, struct err *err)
{
    if (!f->routine->read_only || ast_is(variable_show_stmt, node) ||
        (ast_is(select_stmt, node) && !ast_to(select_stmt, node)->into))
        return 0;
    if (ast_is(explain_stmt, node)) {
        if (!explain_executes(ast_to(explain_stmt, node)))
            return 0;
        node = ast_to(explain_stmt, node)->query;
    }
    bool locks = ast_is(select_stmt, node) && ast_count(ast_to(select_stmt, node)->locking);
    if (ast_is(select_stmt, node) && !locks && !ast_to(select_stmt, node)->into &&
        !bind_writes_in_with(node))
        return 0;
    char tag[COMMAND_TAG_BYTES];
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "%s is not allowed in a non-volatile function",
                   locks ? "SELECT FOR UPDATE" : statement_tag(node, tag));
}

/* Returns where a STABLE routine keeps its snapshot if no statement provides one, or NULL for any
 * other routine. All calls in one formula share the place (transactions.md, R18). */
static struct kv_read *find_routine_snapshot(struct frame *f)
{
    bool is_stable = false;
    for (; f->routine->read_only; f = f->caller) {
        is_stable |= f->routine->object->function->volatility == 's';
        if (!f->caller || !f->caller->is_in_formula)
            break;
    }
    return is_stable ? &f->snapshot : NULL;
}

static void make_portal(struct frame *f, struct portal *p, struct prepared *pr,
                        const struct datum *values)
{
    p->prepared = prepared_ref(pr);
    p->read_seq = f->read_seq;
    /* PostgreSQL does not check the query of a function that it inlines. */
    bool is_inlined = f->routine->call.is_inlinable && !f->routine->pl.body->next;
    p->is_read_only = f->routine->read_only && !is_inlined;
    p->snapshot.of_routine = find_routine_snapshot(f);
    p->statement_us = f->host.host.stmt_now_us;
    portal_set_params(f->s, p, values, pr->n_types);
}

const char *make_cursor_name(struct frame *f)
{
    const char *name;
    do
        name = arena_printf(&f->scratch, "<unnamed portal %llu>",
                            (unsigned long long)++f->s->routines->portal_count);
    while (portal_find(f->s, name));
    return name;
}

/* Why it matters when the rows of a loop's query are computed. */
enum row_timing { TIMING_FREE, TIMING_SETTINGS, TIMING_EFFECTS };

/* Finds out whether computing a row of the query has an effect, such as a lock, or else reads a
 * setting. A query that cannot be planned reports its error when it runs. */
static enum row_timing find_row_timing(struct frame *f, struct prepared *pr)
{
    struct cached_plan *plan;
    struct err later;
    if (frame_sync(f, &later) || plan_get(f->task, f->s, pr, &plan, &later))
        return TIMING_EFFECTS;
    uint32_t flags = plan->flags;
    cached_plan_unref(plan);

    if ((flags & PLAN_VOLATILE) || !(flags & PLAN_READ_ONLY))
        return TIMING_EFFECTS;
    return flags & PLAN_READS_SETTINGS ? TIMING_SETTINGS : TIMING_FREE;
}

/* Computes the next `count` rows of a loop's query, and only then runs the loop's body for them. */
static int run_step(struct delivery *d, uint64_t count, bool *is_done, struct err *err)
{
    struct task *task = d->f->task;
    struct session *s = d->f->s;
    struct portal *p = d->portal, *buffer;
    portal_create_internal(s, NULL, &buffer);
    buffer->stores = true;
    struct row_target ahead = {.each = portal_keep, .ctx = buffer, .rows_max = count};
    int rc = portal_run_retrying(task, s, p, &ahead, false, err);
    *is_done = ahead.done;
    struct portal *caller = p->caller = s->running;
    /* The body must not alter a table that the query is reading. */
    if (!d->sink->may_commit)
        s->running = p;
    if (!rc)
        rc = portal_run(task, s, buffer, &d->target, err);
    s->running = caller;
    portal_drop(task, s, buffer);
    return rc;
}

/* Runs a FOR loop over a query that must be no further ahead of the loop's body than in PostgreSQL.
 * If the body commits, the remaining rows are stored as for a cursor WITH HOLD. */
static int run_in_steps(struct frame *f, struct prepared *pr, const struct datum *values,
                        enum row_timing timing, struct sink *sink, struct err *err)
{
    enum { FIRST_ROWS = 10, NEXT_ROWS = 50 };
    struct portal *p;
    struct delivery d;
    if (!sink->may_commit)
        portal_create_internal(f->s, NULL, &p);
    else if (portal_create(f->task, f->s, make_cursor_name(f), &p, err))
        return err->code;
    p->pinned = p->hold = sink->may_commit;
    p->is_loop = true;
    p->snapshot.must_be_final = timing == TIMING_EFFECTS || sink->may_commit;
    make_portal(f, p, pr, values);
    begin_delivery(&d, f, p, sink);
    f->running = pr->whole;
    int rc = 0;
    for (bool is_done = false; !rc && !is_done;)
        rc = run_step(&d, f->may_commit ? 1 : sink->rows ? NEXT_ROWS : FIRST_ROWS, &is_done, err);
    rc = end_delivery(&d, pr->whole, rc, err);
    portal_drop(f->task, f->s, p);
    return rc;
}

static int run_planned(struct frame *f, struct prepared *pr, const struct datum *values,
                       struct sink *sink, struct err *err)
{
    if (sink->row && !pr->for_loop) {
        pr->for_loop = true;
        cached_plan_unref(pr->plan);
        pr->plan = NULL;
    }

    bool selects = ast_is(select_stmt, pr->node) && !bind_writes_in_with(pr->node);
    enum row_timing timing = sink->is_loop && selects ? find_row_timing(f, pr) : TIMING_FREE;
    /* Steps of one row need no buffer, unless the query has effects or may outlive a commit. */
    bool is_row_by_row = timing == TIMING_SETTINGS && f->may_commit && !sink->may_commit;
    if (timing != TIMING_FREE && !is_row_by_row)
        return run_in_steps(f, pr, values, timing, sink, err);

    struct portal *p;
    struct delivery d;
    portal_create_internal(f->s, NULL, &p);
    make_portal(f, p, pr, values);
    begin_delivery(&d, f, p, sink);
    /* A query cannot outlive its transaction, so it runs to completion if the receiver may
     * commit. */
    p->stores = sink->may_commit || (sink->row && !selects);
    p->snapshot.must_be_final =
        selects && sink->row && ast_count(ast_to(select_stmt, pr->node)->locking);
    d.target.rows_max = selects ? sink->rows_max : 0;
    d.target.may_change_settings = is_row_by_row;
    f->running = pr->whole;
    int rc = portal_run_retrying(f->task, f->s, p, &d.target, false, err);
    rc = end_delivery(&d, pr->whole, rc, err);
    portal_drop(f->task, f->s, p);
    return rc;
}

static int check_command(const struct frame *f, const struct ast_node *node, bool dynamic,
                         struct err *err)
{
    char tag[COMMAND_TAG_BYTES];
    if (ast_is(transaction_stmt, node) && f->routine->in_sql)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "%s is not allowed in an SQL function",
                       statement_tag(node, tag));
    if (ast_is(transaction_stmt, node))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "%s",
                       dynamic ? "EXECUTE of transaction commands is not implemented"
                               : "unsupported transaction command in PL/pgSQL");
    if (ast_is(copy_stmt, node))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot COPY to/from client in %s",
                       f->routine->in_sql ? "an SQL function" : "PL/pgSQL");
    if (ast_is(select_stmt, node) && dynamic)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "EXECUTE of SELECT ... INTO is not implemented");
    return 0;
}

/* Runs a utility command, and stores the rows that it returns in the portal u->keeps. */
static int store_command(struct frame *f, struct prepared *pr, const struct datum *values,
                         struct utility_run *u, struct err *err)
{
    struct session *s = f->s;
    struct portal *p = u->keeps;
    struct statement_params params = {pr->n_types, pr->types, values, pr->variables};
    u->s = s;
    u->node = ast_copy(&p->arena, pr->node);
    u->text = pr->whole;
    u->len = pr->whole_len;
    u->shape = &p->shape;
    s->params = pr->n_types ? &params : NULL;
    uint32_t seal = s->sealed_extension;
    s->sealed_extension = f->routine->object ? 0 : seal; /* See extension_seal.h. */
    int rc = s->above->routines->command(f->task, u, err);
    s->sealed_extension = seal;
    s->params = NULL;
    p->stores = true;
    return rc ? rc : frame_refresh(f, err);
}

static int run_command(struct frame *f, struct prepared *pr, const struct datum *values,
                       struct sink *sink, struct err *err)
{
    struct session *s = f->s;
    struct portal *p;
    struct delivery d;
    portal_create_internal(s, NULL, &p);
    begin_delivery(&d, f, p, sink);
    struct utility_run u = {.keeps = p};
    f->running = pr->whole;
    int rc = store_command(f, pr, values, &u, err);
    if (!rc)
        rc = portal_run(f->task, s, p, &d.target, err);
    rc = end_delivery(&d, pr->whole, rc, err);
    const char *count = strrchr(u.tag, ' ');
    if (!sink->has_rows && count)
        sink->row_count = strtoull(count, NULL, 10);
    sink->is_command = !statement_catalog_target(pr->node);
    portal_drop(f->task, s, p);
    return rc;
}

static int run_statement(struct frame *f, struct prepared *pr, const struct datum *values,
                         bool dynamic, struct sink *sink, struct err *err)
{
    int rc = check_read_only(f, pr->node, err);
    if (!rc && !pr->plannable)
        rc = check_command(f, pr->node, dynamic, err);
    if (rc)
        return rc;
    prepared_ref(pr);
    rc = (pr->plannable ? run_planned : run_command)(f, pr, values, sink, err);
    prepared_unref(pr);
    return rc;
}

static int run_formula(struct frame *f, const struct site *site, struct sink *sink, struct err *err)
{
    struct value value;
    f->running = site->prepared->whole;
    int rc = formula_value(f, site->formula, &value, err);
    f->running = NULL;
    if (rc && !f->routine->in_sql)
        context_add(err, "SQL statement \"%s\"", site->prepared->whole);
    if (rc)
        return rc;
    struct routine_column *column = arena_new(&f->scratch, struct routine_column);
    struct datum *kept = arena_memdup(&f->scratch, &value.datum, sizeof value.datum);
    *column = (struct routine_column){site->column.name, value.type, value.typmod,
                                      site->column.domain, site->column.collation};
    sink->first = (struct row){1, column, kept};
    sink->rows = sink->row_count = 1;
    sink->has_rows = true;
    return sink->row ? sink->row(f, sink, &sink->first, err) : 0;
}

/* ---- EXECUTE ---- */

/* The text of an EXECUTE statement and its USING values. They have their own arena, because a loop
 * over the rows resets frame.scratch. */
struct dynamic {
    struct arena arena;
    const char *text;
    struct parse_result parsed;
    uint32_t n, *types;
    struct datum *values;
};

static int parse_dynamic(struct frame *f, struct dynamic *d, struct err *err)
{
    int rc = statement_parse(f->task, f->s, &d->arena, d->text, strlen(d->text), &d->parsed, err);
    if (!rc)
        rc = reserved_name_check(f->task, f->s, d->text, strlen(d->text), err);
    if (rc) {
        err->position = 0;
        context_add(err, "SQL statement \"%s\"", d->text);
    }
    return rc;
}

static int read_dynamic(struct frame *f, const struct pl_query *query, struct dynamic *d,
                        struct err *err)
{
    *d = (struct dynamic){0};
    arena_init(&d->arena, &f->s->account);
    if (evaluate_text(f, query->sql, &d->text, err))
        return err->code;
    if (!d->text)
        return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED, "query string argument of EXECUTE is null");
    d->text = arena_strdup(&d->arena, d->text);
    uint32_t n = 0;
    for (const struct pl_item *item = query->params; item; item = item->next)
        n++;
    d->types = arena_array(&d->arena, uint32_t, n + TRANSITION_PARAMS_MAX);
    d->values = arena_array(&d->arena, struct datum, n + TRANSITION_PARAMS_MAX);
    for (const struct pl_item *item = query->params; item; item = item->next) {
        struct value value;
        if (evaluate(f, item->value, &value, err))
            return err->code;
        d->types[d->n] = value.type;
        d->values[d->n++] = compute_copy_datum(&value.datum, &d->arena);
    }
    return parse_dynamic(f, d, err);
}

/* Prepares statement `i` of an EXECUTE text. The result has its own copy of the text and the parse
 * tree, because a cursor outlives the statement that opens it. */
static int prepare_dynamic(struct frame *f, const struct dynamic *d, uint32_t i,
                           struct prepared **out, struct err *err)
{
    const struct parse_statement *from = &d->parsed.statements[i];
    struct prepared *pr = *out = prepared_create(f->s, "");
    pr->whole_len = from->end - from->start;
    pr->whole = arena_strndup(&pr->arena, d->text + from->start, pr->whole_len);
    pr->settled = true;
    pr->plannable = statement_is_plannable(from->node);
    prepared_set_types(pr, d->types, d->n + TRANSITION_PARAMS_MAX);
    pr->n_types = d->n;
    /* An index may depend on how an immutable function's statements are bound. */
    const struct cat_object *routine = f->routine->object;
    bool keeps_meaning = routine && routine->function->volatility == 'i';
    if (f->tables[0].name || f->tables[1].name || keeps_meaning) {
        struct planner_variables *variables = arena_new(&pr->arena, struct planner_variables);
        variables->routine_owner = keeps_meaning ? routine->owner : 0;
        transition_table_declare(f, pr, variables);
        transition_table_pass(f, variables, d->values);
        pr->variables = variables;
        pr->composed = true;
    }
    return prepared_need_ast(f->task, f->s, pr, err);
}

static int run_parsed(struct frame *f, const struct dynamic *d, struct sink *sink, struct err *err)
{
    int rc = 0;
    for (uint32_t i = 0; !rc && i < d->parsed.count; i++) {
        struct prepared *pr;
        struct sink none = {0};
        rc = prepare_dynamic(f, d, i, &pr, err);
        if (!rc)
            rc = run_statement(f, pr, d->values, true, i + 1 < d->parsed.count ? &none : sink, err);
        prepared_unref(pr);
    }
    return rc;
}

/* Runs an EXECUTE statement. If the text has several statements, only the rows of the last one go
 * to `sink`. */
static int run_dynamic(struct frame *f, const struct pl_query *query, struct sink *sink,
                       struct err *err)
{
    struct dynamic d;
    int rc = read_dynamic(f, query, &d, err);
    if (!rc)
        rc = run_parsed(f, &d, sink, err);
    for (uint32_t i = 0; !rc && sink->prints_parameters && sink->rows != 1 && i < d.n; i++)
        sink->parameters = extra_add_parameter(
            f, sink->parameters, arena_printf(&d.arena, "$%u", i + 1), d.types[i], &d.values[i]);
    arena_done(&d.arena);
    return rc;
}

/* ---- entry points ---- */

int run_text(struct frame *f, const char *text, struct sink *sink, struct err *err)
{
    uint32_t types[TRANSITION_PARAMS_MAX] = {0};
    struct datum values[TRANSITION_PARAMS_MAX] = {{0}};
    struct dynamic d = {.text = text, .types = types, .values = values};
    arena_init(&d.arena, &f->s->account);
    int rc = parse_dynamic(f, &d, err);
    if (!rc)
        rc = run_parsed(f, &d, sink, err);
    arena_done(&d.arena);
    return rc;
}

int run_query(struct frame *f, const struct pl_query *query, struct sink *sink, struct err *err)
{
    struct site *site;
    if (query->dynamic)
        return run_dynamic(f, query, sink, err);
    if (site_get(f, query->sql, &site, err))
        return err->code;
    if (site->formula)
        return run_formula(f, site, sink, err);
    return run_statement(f, site->prepared, site->values, false, sink, err);
}

static int evaluate_query(struct frame *f, struct site *site, struct value *out, struct err *err)
{
    struct sink sink = {.rows_max = 2};
    if (run_statement(f, site->prepared, site->values, false, &sink, err))
        return err->code;
    if (sink.first.n != 1)
        return err_set(err, ERR_SYNTAX_ERROR, "query returned %u columns", sink.first.n);
    if (sink.rows > 1)
        return err_set(err, ERR_CARDINALITY_VIOLATION, "query returned more than one row");
    const struct routine_column *c = sink.first.columns;
    *out = (struct value){sink.rows ? sink.first.values[0] : null_of(c->type), c->type, c->typmod};
    return 0;
}

int evaluate_site(struct frame *f, struct site *site, struct value *out, struct err *err)
{
    return site->formula ? formula_value(f, site->formula, out, err)
                         : evaluate_query(f, site, out, err);
}

int evaluate(struct frame *f, const struct pl_sql *sql, struct value *out, struct err *err)
{
    struct site *site = &f->sites[sql->number];
    if (!site_is_ready(f, site) && site_get(f, sql, &site, err))
        return err->code;
    return evaluate_site(f, site, out, err);
}

static int refuse_cursor(const struct ast_node *node, struct err *err)
{
    char tag[COMMAND_TAG_BYTES];
    return err_set(err, ERR_INVALID_CURSOR_DEFINITION, "cannot open %s query as cursor",
                   statement_tag(node, tag));
}

/* Opens a cursor over the stored result of a utility command. */
static int open_command(struct frame *f, struct prepared *pr, const struct datum *values,
                        struct portal *p, struct err *err)
{
    const struct ast_node *node = pr->node;
    if (!ast_is(execute_stmt, node) && !ast_is(explain_stmt, node) && !ast_is(fetch_stmt, node) &&
        !ast_is(variable_show_stmt, node) && !ast_is(call_stmt, node))
        return refuse_cursor(node, err);
    p->query = arena_strdup(&p->arena, pr->whole);
    p->state = PORTAL_FAILED; /* The command must not fetch from its own cursor. */
    if (check_read_only(f, node, err) ||
        store_command(f, pr, values, &(struct utility_run){.keeps = p}, err)) {
        err->position = 0;
        return err->code;
    }
    p->state = PORTAL_DONE;
    return p->shape.has_rows ? 0 : refuse_cursor(node, err);
}

static int open_prepared(struct frame *f, struct prepared *pr, const struct datum *values,
                         struct portal *p, struct err *err)
{
    if (!pr->plannable)
        return open_command(f, pr, values, p, err);
    make_portal(f, p, pr, values);
    p->query = pr->whole;
    p->stores |= !ast_is(select_stmt, pr->node);
    if (!check_read_only(f, pr->node, err) && !portal_open_waiting(f->task, f->s, p, err))
        return p->shape.has_rows ? 0 : refuse_cursor(pr->node, err);
    err->position = 0;
    return err->code;
}

int open_query(struct frame *f, const struct pl_query *query, struct portal *p, struct err *err)
{
    struct site *site;
    struct dynamic d;
    struct prepared *pr = NULL;
    if (!query->dynamic)
        return site_get(f, query->sql, &site, err)
                   ? err->code
                   : open_prepared(f, site->prepared, site->values, p, err);
    int rc = read_dynamic(f, query, &d, err);
    if (!rc && d.parsed.count != 1)
        rc = err_set(err, ERR_INVALID_CURSOR_DEFINITION, "cannot open multi-query plan as cursor");
    if (!rc)
        rc = prepare_dynamic(f, &d, 0, &pr, err);
    if (!rc)
        rc = open_prepared(f, pr, d.values, p, err);
    if (pr)
        prepared_unref(pr);
    arena_done(&d.arena);
    return rc;
}

int fetch_rows(struct frame *f, struct portal *p, uint8_t direction, int64_t count,
               struct sink *sink, struct err *err)
{
    struct delivery d;
    begin_delivery(&d, f, p, sink);
    if (!p->plan && !p->is_cursor)
        return portal_refuse(p, err);
    int rc = p->state == PORTAL_NEW ? portal_open_waiting(f->task, f->s, p, err) : 0;
    if (!rc)
        rc = portal_fetch(f->task, f->s, p, direction, count, &d.target, err);
    return end_delivery(&d, NULL, rc, err);
}
