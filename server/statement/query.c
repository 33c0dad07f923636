/* query.c: what the wire asks for: simple queries, and Parse, Bind, Describe, Execute. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/err_text.h"
#include "base/mem_budget.h"
#include "base/password_text.h"
#include "base/runtime/compute.h"
#include "base/utf8.h"
#include "planner/catalog/foreign.h"
#include "server/backup/backup.h"
#include "server/query/portal/portal_access.h"
#include "server/query/portal/portal_follower.h"
#include "server/query/portal/portal_measure.h"
#include "server/query/portal/retry_point.h"
#include "server/routine/routine.h"
#include "server/schema/common/ddl.h"
#include "server/session/audit.h"
#include "server/session/reserved_name.h"
#include "server/statement/forward.h"
#include "server/statement/lock_wait_log.h"
#include "server/statement/log_statement.h"
#include "server/statement/statement_int.h"
#include "storage/kv_write_many.h"
#include "types/charset/charset.h"
#include "types/type/scalar/text.h"

/* ---- running one portal ---- */

/* Runs a plan's portal and sends its tag. `commit` ends the implicit transaction. If the statement
 * is all that the transaction does, `whole` is the point from which a failed commit is retried. */
static int run_and_commit(struct task *task, struct session *s, struct portal *p,
                          struct row_target *target, bool commit, struct retry_point *whole,
                          struct err *err)
{
    uint64_t mark = s->client->ops->mark(s->client);
    if (whole && !session_is_proxy(s)) /* A proxy commits only through its guard (X3). */
        kv_txn_expect_commit(session_kv(s));
    for (;;) {
        int rc = portal_run_retrying(task, s, p, target, whole != NULL, err);
        if (rc)
            return rc;
        char tag[96];
        portal_tag(p, target->rows, tag);
        if (s->forward)
            forward_note_plan(s, p, tag);

        bool may_retry = whole && s->txn.kv && kv_txn_wrote(s->txn.kv);
        if (commit) {
            bool is_postponed = kv_has_postponed_writes(s->txn.kv);
            rc = txn_commit(task, s, err);
            if (rc && is_postponed)
                portal_cut_detail(s, p->plan, err);
            if (rc && is_postponed && p->shape.has_rows) /* A failed write returns no rows. */
                (void)s->client->ops->rewind(s->client, mark);
        }
        if (!rc)
            s->client->ops->complete(s->client, tag);

        if (rc != ERR_SERIALIZATION_FAILURE || !may_retry ||
            !retry_point_admits(whole, s, KV_RETRY_TXN, err) ||
            !s->client->ops->rewind(s->client, mark))
            return rc;
        if (retry_point_restore(task, whole, s, KV_RETRY_TXN, err))
            return err->code;
        p->state = PORTAL_NEW;
    }
}

static int run_as_transaction(struct task *task, struct session *s, struct portal *p,
                              struct row_target *target, struct err *err)
{
    enum { COMMIT_RETRIES_MAX = 100 };
    struct retry_point whole;
    retry_point_init(&whole, s);
    whole.is_whole_transaction = true;
    whole.retries_max = COMMIT_RETRIES_MAX;
    int rc = run_and_commit(task, s, p, target, true, &whole, err);
    retry_point_done(&whole, s);
    return rc;
}

/* The measured time includes the commit, which may be where the statement's writes are sent. */
static int run_plan(struct task *task, struct session *s, struct portal *p,
                    struct row_target *target, bool commit, struct err *err)
{
    bool is_measured = portal_measure_start(s, p, target);
    int rc = commit && txn_is_new(s) ? run_as_transaction(task, s, p, target, err)
                                     : run_and_commit(task, s, p, target, commit, NULL, err);
    if (is_measured)
        portal_measure_stop(s, p, target, rc);
    return rc;
}

/* ---- the simple protocol ---- */

static int run_planned_statement(struct task *task, struct session *s, struct prepared *pr,
                                 bool last, struct err *err)
{
    pr->settled = true; /* no parameters */
    pr->may_share = true;
    struct portal *p;
    portal_create_internal(s, NULL, &p);
    p->prepared = prepared_ref(pr);
    struct row_target target = {.to_client = true, .describe = true, .shape = &p->shape};
    int rc = run_plan(task, s, p, &target, last && !txn_in_block(s), err);
    portal_drop(task, s, p);
    return rc;
}

static int run_utility_statement(struct task *task, struct session *s, const struct ast_node *node,
                                 const char *text, size_t len, bool single, bool last,
                                 struct err *err)
{
    struct utility_run u = {.s = s,
                            .node = node,
                            .text = text,
                            .len = len,
                            .describe = true,
                            .top_level = single,
                            .last = last};
    int rc = utility_execute(task, &u, err);
    if (!rc && last && !txn_in_block(s) && s->txn.settings)
        rc = txn_commit(task, s, err);
    if (!rc)
        s->client->ops->complete(s->client, u.tag);
    return rc;
}

static int run_simple_statement(struct task *task, struct session *s, struct prepared *whole,
                                const struct parse_statement *st, bool single, bool last,
                                struct err *err)
{
    int rc = txn_check_allowed(s, st->node, err);
    if (rc)
        return rc;
    session_timeout_start(task, s);
    txn_enter(s, !single);
    s->txn.has_next_statement = !last;
    lock_wait_log_begin(s);
    if (!statement_is_plannable(st->node))
        return run_utility_statement(task, s, st->node, whole->whole, whole->whole_len, single,
                                     last, err);
    struct prepared *pr = prepared_create(s, "");
    pr->whole = whole->whole;
    pr->whole_len = whole->whole_len;
    pr->text = whole->whole + st->start;
    pr->len = st->end - st->start;
    pr->node = st->node;
    pr->parsed = pr->plannable = true;
    rc = run_planned_statement(task, s, pr, last, err);
    prepared_unref(pr);
    return rc;
}

static int run_parsed(struct task *task, struct session *s, struct prepared *whole, struct err *err)
{
    struct parse_result result;
    int rc = statement_parse(task, s, &whole->arena, whole->whole, whole->whole_len, &result, err);
    if (!rc)
        rc = reserved_name_check(task, s, whole->whole, whole->whole_len, err);
    if (rc)
        return rc;
    if (result.count > 1 && s->forward && forward_note_string(s, err))
        return err->code;
    statement_report_names(task, s, &result);
    log_statement_parsed(task, s, &result);
    if (!result.count)
        s->client->ops->empty(s->client);
    for (uint32_t i = 0; i < result.count && !rc; i++)
        rc = run_simple_statement(task, s, whole, &result.statements[i], result.count == 1,
                                  i + 1 == result.count, err);
    return rc;
}

static void drop_unnamed(struct session *s)
{
    if (s->unnamed)
        prepared_unref(s->unnamed);
    s->unnamed = NULL;
}

static bool is_rollback(struct task *task, struct session *s, const char *text, size_t len)
{
    struct arena arena;
    struct parse_result parsed;
    struct err ignored;
    arena_init(&arena, &s->account);
    bool is = !statement_parse(task, s, &arena, text, len, &parsed, &ignored) &&
              parsed.count == 1 && ast_is(transaction_stmt, parsed.statements[0].node) &&
              ast_to(transaction_stmt, parsed.statements[0].node)->kind == AST_TRANS_ROLLBACK;
    arena_done(&arena);
    return is;
}

/* A block can be given up without a catalog: also at a node that is cut off. */
static int refresh_view(struct task *task, struct session *s, const char *text, size_t len,
                        struct err *err)
{
    lock_wait_log_begin(s);
    s->view_state.accepts_old_catalog =
        true; /* The statement checks the catalog lease again when it runs. */
    int rc = s->txn.block == TXN_FAILED ? 0 : session_view_take(task, s, err);
    s->view_state.accepts_old_catalog = false;
    bool cut_off = rc == ERR_CANNOT_CONNECT_NOW || rc == ERR_SYSTEM_ERROR ||
                   rc == ERR_ADMIN_SHUTDOWN; /* it began to stop while it waited for others */
    return cut_off && txn_in_block(s) && is_rollback(task, s, text, len) ? 0 : rc;
}

static int run_text(struct task *task, struct session *s, const char *text, size_t len,
                    struct err *err)
{
    struct prepared *known =
        s->txn.block != TXN_FAILED ? prepared_known(s, text, len, NULL, 0, "") : NULL;
    if (!known && s->txn.block != TXN_FAILED)
        known = prepared_from_template(s, text, len);
    if (known) {
        txn_enter(s, false);
        int rc = run_planned_statement(task, s, known, true, err);
        prepared_unref(known);
        return rc;
    }
    struct prepared *whole = prepared_create(s, "");
    whole->whole = text;
    whole->whole_len = len;
    int rc = run_parsed(task, s, whole, err);
    prepared_unref(whole);
    return rc;
}

void session_query(struct task *task, struct session *s, const char *text, size_t len)
{
    struct err err;
    s->deadline = 0;
    session_activity_begin(task, s, text, len);
    s->query = text;
    log_statement_text(task, s, text, len);
    drop_unnamed(s);
    session_close_portal(task, s, "");
    int rc = refresh_view(task, s, text, len, &err);
    struct forward_run run;
    forward_init(&run, text, len, NULL);
    if (!rc && !forward_try(task, s, &run, &rc, &err)) {
        rc = run_text(task, s, text, len, &err);
        forward_end(task, s, &run);
    }
    if (rc) {
        s->client->ops->error(s->client, &err, "ERROR");
        session_fail(task, s);
    } else if (!txn_in_block(s) && s->txn.settings) {
        rc = txn_commit(task, s, &err);
        if (rc)
            s->client->ops->error(s->client, &err, "ERROR");
    }
    lock_wait_log_end(s, !rc);
    session_activity_end(s);
    s->query = NULL;
    s->task = NULL;
}

/* ---- the extended protocol ---- */

static int plan_once(struct task *task, struct session *s, struct prepared *p, struct err *err)
{
    struct cached_plan *plan;
    txn_enter(s, false);
    int rc = portal_plan_for_description(task, s, p, &plan, err);
    if (!rc)
        cached_plan_unref(plan);
    return rc;
}

/* Returns the part of a utility statement that can have parameters, or NULL. */
static const struct ast_node *find_query(const struct ast_node *node)
{
    return statement_catalog_target(node) ? node : utility_query(node);
}

/* The parameters of a utility statement are those of the query within. It is planned from a tree of
 * its own: planning marks one. */
static int infer_params(struct task *task, struct session *s, struct prepared *p, struct err *err)
{
    struct prepared *inner = prepared_create(s, "");
    inner->whole = p->whole;
    inner->whole_len = p->whole_len;
    int rc = prepared_need_ast(task, s, inner, err);
    struct ast_node *query = rc ? NULL : (struct ast_node *)find_query(inner->node);
    if (query && statement_catalog_target(query)) {
        inner->composed = true;
        rc = catalog_write_query(s, &inner->arena, &query, err);
    }
    if (!rc && query) {
        if (ast_is(select_stmt, query))
            ast_to(select_stmt, query)->into = NULL;
        inner->node = query;
        inner->text = inner->whole + query->start;
        inner->len = query->end - query->start;
        prepared_set_types(inner, p->types, p->n_types);
        struct cached_plan *plan;
        rc = portal_plan(task, s, inner, &plan, err);
        if (!rc) {
            prepared_set_types(p, inner->types, inner->n_types);
            cached_plan_unref(plan);
        }
    }
    prepared_unref(inner);
    return rc;
}

/* That of a CALL hangs on the types of its parameters. */
static void shape_prepared(struct session *s, const struct prepared *p, struct arena *arena,
                           struct result_shape *shape)
{
    struct statement_params params = {p->n_types, p->types};
    s->params = ast_is(call_stmt, p->node) ? &params : NULL;
    utility_shape(s, p->node, arena, shape);
    s->params = NULL;
}

static int analyze_utility(struct task *task, struct session *s, struct prepared *p,
                           struct err *err)
{
    if (s->txn.block == TXN_FAILED)
        return 0;
    int rc = refresh_view(task, s, p->whole, p->whole_len, err);
    if (!rc && find_query(p->node)) {
        txn_enter(s, false);
        rc = infer_params(task, s, p, err);
    }
    if (!rc && ast_is(call_stmt, p->node) && !backup_call_is(p->node))
        rc = routine_call_infer(s, p, err);
    if (!rc)
        shape_prepared(s, p, &p->arena, &p->shape);
    return rc;
}

static int analyze(struct task *task, struct session *s, struct prepared *p, struct err *err)
{
    int rc = prepared_need_ast(task, s, p, err);
    if (rc || p->empty)
        return rc;
    rc = txn_check_allowed(s, p->node, err);
    if (rc)
        return rc;
    p->plannable = statement_is_plannable(p->node);
    return p->plannable ? plan_once(task, s, p, err) : analyze_utility(task, s, p, err);
}

/* Derives from the text of a named statement what each execution would otherwise derive again. */
static void examine_text(const struct session *s, struct prepared *p)
{
    p->has_no_password = !password_text_is_secret(p->whole, p->whole_len);
    if (ast_is(transaction_stmt, p->node))
        p->query_id = measurement_query_id(s, p->text, p->len);
}

static void put_prepared(struct session *s, struct prepared *take_p)
{
    if (*take_p->name) {
        if (OPTIMIZATION(examine_prepared_text))
            examine_text(s, take_p);
        hashmap_put(&s->prepared, take_p->name, strlen(take_p->name), take_p);
        return;
    }
    drop_unnamed(s);
    s->unnamed = take_p;
}

int session_parse(struct task *task, struct session *s, const char *name, const char *text,
                  size_t len, const uint32_t *types, uint32_t n_types, struct err *err)
{
    session_message_begin(task, s, text, len);
    if (!*name)
        drop_unnamed(s); /* even if the new one is no good */
    if (*name && hashmap_get(&s->prepared, name, strlen(name)))
        return err_set(err, ERR_DUPLICATE_PREPARED_STATEMENT,
                       "prepared statement \"%s\" already exists", name);
    /* Some drivers name every statement, so the first few of a session are never refused. */
    enum { UNCHECKED_STATEMENTS = 16 };
    if (*name && s->prepared.count >= UNCHECKED_STATEMENTS &&
        mem_budget_check(BUDGET_PLANS, 0, "another prepared statement", err))
        return err->code;
    int rc = refresh_view(task, s, text, len, err);
    if (rc)
        return rc;
    struct prepared *p =
        s->txn.block == TXN_FAILED ? NULL : prepared_known(s, text, len, types, n_types, name);
    bool known = p != NULL;
    if (!known && reserved_name_check(task, s, text, len, err))
        return err->code;
    if (!known) {
        p = prepared_create(s, name);
        p->whole = arena_strndup(&p->arena, text, len);
        p->whole_len = len;
    }
    p->promised = true;
    prepared_set_types(p, types, n_types);
    rc = known ? plan_once(task, s, p, err) : analyze(task, s, p, err);
    for (uint32_t i = 0; !rc && !p->empty && i < p->n_types; i++)
        if (!p->types[i])
            rc = err_set(err, ERR_INDETERMINATE_DATATYPE,
                         "could not determine data type of parameter $%u", i + 1);
    prepared_date(s, p);
    if (audit_keep_refused_text(s, text, len, rc))
        prepared_unref(p);
    else
        put_prepared(s, p);
    return rc;
}

static int read_param(struct session *s, struct portal *p, const struct type_env *env,
                      uint32_t type, int16_t format, const struct bind_value *v, uint32_t i,
                      struct err *err)
{
    if (!v->data) {
        const struct type_info *info = type_info(type);
        p->params[i] = datum_null(info ? (enum phys_kind)info->phys : PHYS_BYTES);
        return 0;
    }
    if (format == 1)
        return type_recv(env, type, -1, v->data, v->len, &p->arena, &p->params[i], err);
    if (format != 0)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "unsupported format code: %d", format);
    struct buf text = {0};
    const uint8_t *data = v->data;
    size_t len = v->len;
    int rc = env->client_charset ? charset_decode(env->client_charset, data, len, NULL, &text, err)
                                 : text_check(data, len, err);
    if (!rc && env->client_charset) {
        data = (const uint8_t *)buf_text(&text);
        len = text.len;
    }
    if (!rc)
        rc = type_in(env, type, -1, (const char *)data, len, &p->arena, &p->params[i], err);
    buf_done(&text);
    return rc;
}

/* Below what the type said about the place in the value, which itself is not shown; NULL: it was
 * not read that far. */
static void say_param(const char *portal, uint32_t number, const char *value, struct err *err)
{
    struct buf where = {0};
    if (*portal)
        buf_printf(&where, "portal \"%s\"", portal);
    else
        buf_put_text(&where, "unnamed portal");
    buf_printf(&where, " parameter $%u", number);
    if (value)
        buf_printf(&where, " = '%s'", value);
    err_text_add_context(err, buf_text(&where));
    buf_done(&where);
}

static int check_counts(const struct prepared *pr, const struct session_bind *b, struct err *err)
{
    if (b->n_formats > 1 && b->n_formats != b->n_values)
        return err_set(err, ERR_PROTOCOL_VIOLATION,
                       "bind message has %u parameter formats but %u parameters", b->n_formats,
                       b->n_values);
    if (b->n_values != pr->n_types)
        return err_set(
            err, ERR_PROTOCOL_VIOLATION,
            "bind message supplies %u parameters, but prepared statement \"%s\" requires %u",
            b->n_values, pr->name, pr->n_types);
    return 0;
}

static int read_params(struct session *s, struct portal *p, const struct session_bind *b,
                       struct err *err)
{
    struct prepared *pr = p->prepared;
    p->params = arena_array(&p->arena, struct datum, b->n_values + 1);
    p->n_params = b->n_values;
    if (!b->n_values)
        return 0;
    struct session_host host;
    session_host_init(&host, s, &s->view, session_clock(s));
    for (uint32_t i = 0; i < b->n_values; i++) {
        int16_t format = b->n_formats == 0 ? 0 : b->formats[b->n_formats == 1 ? 0 : i];
        bool computes = compute_open(s->task);
        int rc = read_param(s, p, &host.host.env, pr->types[i], format, &b->values[i], i, err);
        compute_close(s->task, computes);
        if (rc) {
            if (err->code == ERR_INVALID_BINARY_REPRESENTATION)
                err_set(err, err->code, "incorrect binary data format in bind parameter %u", i + 1);
            bool is_read = format == 0 && err->code != ERR_CHARACTER_NOT_IN_REPERTOIRE;
            say_param(p->name, i + 1, !is_read ? NULL : b->values[i].len ? "..." : "", err);
            return rc;
        }
    }
    return 0;
}

/* Any other statement takes its snapshot when it is executed, also in PostgreSQL. */
static bool is_query(const struct cached_plan *plan)
{
    bool writes = plan->command != PLAN_SELECT;
    for (uint32_t i = 0; !(plan->flags & PLAN_READ_ONLY) && i < plan->n_depends; i++)
        writes |= plan->locks[i] >= KV_ROW_EXCLUSIVE;
    return !writes;
}

static int bind_portal(struct task *task, struct session *s, struct prepared *pr,
                       const struct session_bind *b, struct err *err)
{
    struct portal *p;
    int rc = portal_create(task, s, b->portal, &p, err);
    if (rc)
        return rc;
    p->prepared = prepared_ref(pr);
    p->query = pr->whole;
    p->bound = true;
    rc = read_params(s, p, b, err);
    const struct result_shape *shape = &pr->shape;
    struct result_shape now;
    if (!rc && pr->plannable) {
        rc = portal_plan_for_description(task, s, pr, &p->plan, err);
        if (!rc)
            portal_note_checked_plan(s, p);
    } else if (!rc && !pr->empty) { /* the cursor of a FETCH may be another one by now */
        shape_prepared(s, pr, &p->arena, &now);
        shape = &now;
    }
    if (!rc && shape->has_rows && b->n_result_formats > 1 && b->n_result_formats != shape->n)
        rc = err_set(err, ERR_PROTOCOL_VIOLATION,
                     "bind message has %u result formats but query has %u columns",
                     b->n_result_formats, shape->n);
    for (uint32_t i = 0; i < b->n_result_formats && !rc; i++)
        if (b->result_formats[i] != 0 && b->result_formats[i] != 1)
            rc = err_set(err, ERR_INVALID_PARAMETER_VALUE, "unsupported format code: %d",
                         b->result_formats[i]);
    if (rc) {
        portal_drop(task, s, p);
        return rc;
    }
    portal_set_formats(p, shape, b->result_formats, b->n_result_formats);
    s->txn.bound_portal = p->plan && is_query(p->plan) ? p : NULL;
    return 0;
}

int session_bind(struct task *task, struct session *s, const struct session_bind *b,
                 struct err *err)
{
    struct prepared *pr = prepared_find(s, b->statement, err);
    if (!pr)
        return err->code;
    if (pr->has_no_password)
        session_show_plain_text(s, pr->whole, pr->whole_len);
    session_message_begin(task, s, pr->has_no_password ? NULL : pr->whole, pr->whole_len);
    int rc = check_counts(pr, b, err);
    if (rc)
        return rc;
    if (!pr->plannable || s->txn.block == TXN_FAILED) {
        rc = prepared_need_ast(task, s, pr, err);
        if (!rc && !pr->empty)
            rc = txn_check_allowed(s, pr->node, err);
        if (rc)
            return rc;
    }
    txn_enter(s, false);
    rc = refresh_view(task, s, pr->whole, pr->whole_len, err);
    rc = rc ? rc : bind_portal(task, s, pr, b, err);
    return audit_keep_refused_text(s, pr->whole, pr->whole_len, rc);
}

int session_describe_statement(struct task *task, struct session *s, const char *name,
                               const uint32_t **types, uint32_t *n_types,
                               const struct result_shape **shape, struct err *err)
{
    struct prepared *p = prepared_find(s, name, err);
    if (!p)
        return err->code;
    session_message_begin(task, s, p->whole, p->whole_len);
    if (p->plannable && s->txn.block == TXN_FAILED)
        return txn_check_allowed(s, prepared_need_ast(task, s, p, err) ? NULL : p->node, err);
    static const uint32_t none;
    *shape = &p->shape;
    *types = p->declared_types ? p->declared_types : p->types ? p->types : &none;
    *n_types = p->n_types;
    return p->plannable ? plan_once(task, s, p, err) : 0;
}

static struct portal *need_portal(struct session *s, const char *name, struct err *err)
{
    struct portal *p = portal_find(s, name);
    if (!p)
        err_set(err, ERR_INVALID_CURSOR_NAME, "portal \"%s\" does not exist", name);
    return p;
}

int session_describe_portal(struct task *task, struct session *s, const char *name,
                            const struct result_shape **shape, struct err *err)
{
    s->task = task;
    struct portal *p = need_portal(s, name, err);
    if (!p)
        return err->code;
    *shape = &p->shape;
    return p->shape.has_rows ? txn_check_allowed(s, NULL, err) : 0;
}

static int run_utility(struct task *task, struct session *s, struct portal *p, bool in_parts,
                       bool last, struct err *err)
{
    struct prepared *pr = p->prepared;
    struct utility_run u = {.s = s,
                            .node = pr->node,
                            .text = pr->whole,
                            .len = pr->whole_len,
                            .shape = &p->shape,
                            .keeps = in_parts ? p : NULL,
                            .top_level = true,
                            .last = last,
                            .query_id = pr->query_id};
    struct statement_params params = {p->n_params, pr->types, p->params};
    s->params = find_query(pr->node) || ast_is(call_stmt, pr->node) ? &params : NULL;
    int rc = utility_execute(task, &u, err);
    s->params = NULL;
    if (!rc && (last || s->txn.apart) && !txn_in_block(s) && s->txn.settings)
        rc = txn_commit(task, s, err);
    p->stores = true;
    p->state = rc ? PORTAL_FAILED : PORTAL_DONE;
    p->tag = arena_strdup(&p->arena, u.tag);
    return rc;
}

/* CommandComplete of a command's rows given in parts: each counts its own. */
static void complete_part(struct session *s, const char *tag, uint64_t rows)
{
    char text[96];
    size_t n = strlen(tag);
    while (n && tag[n - 1] >= '0' && tag[n - 1] <= '9')
        n--;
    snprintf(text, sizeof text, "%.*s%llu", (int)n, tag, (unsigned long long)rows);
    s->client->ops->complete(s->client, tag[n] ? text : tag);
}

/* A command runs once; of its rows the client may want some at a time. */
static int execute_utility(struct task *task, struct session *s, struct portal *p,
                           uint64_t rows_max, bool last, struct err *err)
{
    if (p->state != PORTAL_NEW && (p->state == PORTAL_FAILED || !p->shape.has_rows))
        return portal_refuse(p, err);
    struct row_target target = {.to_client = true, .shape = &p->shape, .rows_max = rows_max};
    struct prepared *pr = prepared_ref(p->prepared);
    p->pinned = true;
    int rc = 0;
    bool in_parts = p->state == PORTAL_DONE || (rows_max && p->shape.has_rows);
    if (p->state == PORTAL_NEW)
        rc = run_utility(task, s, p, in_parts, last, err);
    if (!rc)
        rc = portal_run(task, s, p, &target, err);
    if (!rc && !target.done)
        s->client->ops->suspended(s->client);
    else if (!rc && in_parts)
        complete_part(s, p->tag, target.rows);
    else if (!rc)
        s->client->ops->complete(s->client, p->tag);
    p->pinned = false;
    if (!s->txn.settings)
        portal_drop(task, s, p);
    prepared_unref(pr);
    return rc;
}

static bool may_read_foreign_table(const struct session *s, const struct cached_plan *plan)
{
    uint64_t at = 0;
    if (!catalog_view_next(&s->view, CLASS_FOREIGN_SERVER, &at))
        return false;
    for (uint32_t i = 0; i < plan->n_depends; i++)
        if (is_foreign_table(catalog_view_object(&s->view, plan->depends[i])))
            return true;
    return plan->needs_values; /* Such a plan lacks partitions. */
}

static void choose_cursor_plan(struct prepared *pr, bool for_cursor)
{
    pr->for_cursor = for_cursor;
    cached_plan_unref(pr->plan);
    pr->plan = NULL;
}

/* The client may write between two fetches, and a later lookup in a foreign table would see that.
 * Such a query therefore gets the plan of a cursor, which reads the table once. So does one whose
 * index condition must not follow a SET between two fetches. */
static bool needs_cursor_plan(const struct session *s, const struct portal *p)
{
    if (p->state != PORTAL_NEW || p->stores || !p->name || !p->prepared || p->prepared->for_cursor)
        return false;
    return p->plan->flags & PLAN_RECHECKS_SETTINGS || may_read_foreign_table(s, p->plan);
}

static int run_part(struct task *task, struct session *s, struct portal *p,
                    struct row_target *target, struct err *err)
{
    if (!needs_cursor_plan(s, p))
        return portal_run_retrying(task, s, p, target, false, err);

    choose_cursor_plan(p->prepared, true);
    int rc = portal_run_retrying(task, s, p, target, false, err);
    choose_cursor_plan(p->prepared, false);
    return rc;
}

const char *session_bound_name(const struct session *s)
{
    return s->txn.bound_portal ? s->txn.bound_portal->name : NULL;
}

int session_open_bound(struct task *task, struct session *s, struct err *err)
{
    struct portal *p = s->txn.bound_portal;
    s->txn.bound_portal = NULL;
    session_message_begin(task, s, NULL, 0);

    bool replans = needs_cursor_plan(s, p);
    if (replans)
        choose_cursor_plan(p->prepared, true);
    int rc = portal_open_waiting(task, s, p, err);
    if (replans)
        choose_cursor_plan(p->prepared, false);

    p->is_opened_early = true;
    if (rc)
        portal_drop(task, s, p);
    return rc;
}

static int execute_plan(struct task *task, struct session *s, struct portal *p, uint64_t rows_max,
                        bool last, struct err *err)
{
    struct row_target target = {.to_client = true, .shape = &p->shape};
    if (p->state == PORTAL_FAILED || (!p->shape.has_rows && p->state != PORTAL_NEW))
        return portal_refuse(p, err);
    if (!p->shape.has_rows) /* to limit: at once, and once */
        rows_max = 0;
    if (p->state == PORTAL_NEW && !rows_max) {
        bool commit = last && !txn_in_block(s);
        p->pinned = true;
        int rc = run_plan(task, s, p, &target, commit, err);
        p->pinned = false;
        if (rc)
            p->state = PORTAL_FAILED;
        else if (commit)
            portal_drop(task, s, p);
        return rc;
    }
    if (p->state == PORTAL_NEW && !(p->plan->flags & PLAN_READ_ONLY))
        p->stores = true;
    target.rows_max = rows_max;
    int rc = run_part(task, s, p, &target, err);
    if (rc) {
        p->state = PORTAL_FAILED;
        return rc;
    }
    if (!target.done) {
        s->client->ops->suspended(s->client);
        return 0;
    }
    char tag[96];
    if (p->stores)
        p->affected = target.rows; /* RETURNING in parts: each counts its own */
    portal_tag(p, target.rows, tag);
    s->client->ops->complete(s->client, tag);
    return 0;
}

static int execute_portal(struct task *task, struct session *s, struct portal *p, uint64_t rows_max,
                          bool last, struct err *err)
{
    const struct prepared *pr = p->prepared;
    bool is_whole = pr && last && p->state == PORTAL_NEW && (!rows_max || !p->shape.has_rows);
    struct forward_run run;
    int rc = 0;
    forward_init(&run, pr ? pr->whole : "", pr ? pr->whole_len : 0, p);
    if (is_whole && forward_try(task, s, &run, &rc, err))
        return rc ? rc : txn_commit(task, s, err);
    rc = p->plan ? execute_plan(task, s, p, rows_max, last, err)
                 : execute_utility(task, s, p, rows_max, last, err);
    forward_end(task, s, &run);
    return rc;
}

int session_execute(struct task *task, struct session *s, const char *name, uint64_t rows_max,
                    bool last, struct err *err)
{
    s->task = task;
    struct portal *p = need_portal(s, name, err);
    if (!p)
        return err->code;
    if (p->prepared && p->prepared->empty) {
        s->client->ops->empty(s->client);
        return 0;
    }
    if (s->txn.block == TXN_FAILED) {
        int rc = p->prepared ? prepared_need_ast(task, s, p->prepared, err) : 0;
        if (!rc)
            rc = txn_check_allowed(s, p->prepared ? p->prepared->node : NULL, err);
        if (rc)
            return rc;
    }
    txn_enter(s, false);
    session_activity_begin(task, s, p->query ? p->query : "", p->query ? strlen(p->query) : 0);
    s->query = p->query;
    struct prepared *pr = p->prepared ? prepared_ref(p->prepared) : NULL;
    lock_wait_log_begin(s);
    if (pr && (p->state == PORTAL_NEW || (p->is_opened_early && !p->has_had_execute)))
        log_statement_prepared(task, s, pr);
    p->has_had_execute = true;
    s->txn.bound_portal = NULL;
    int rc = execute_portal(task, s, p, rows_max, last, err);
    if (!pr || s->query != pr->whole)
        s->query = NULL; /* The text belonged to the portal, which may be gone. */
    lock_wait_log_end(s, !rc);
    s->txn.pipelined = s->txn.settings != NULL;
    if (!rc)
        session_activity_end(s);
    s->query = NULL;
    if (pr) {
        audit_keep_refused_text(s, pr->whole, pr->whole_len, rc);
        prepared_unref(pr);
    }
    return rc;
}

void session_close_statement(struct session *s, const char *name)
{
    prepared_drop(s, name);
}

void session_close_portal(struct task *task, struct session *s, const char *name)
{
    struct portal *p = portal_find(s, name);
    if (p)
        portal_drop(task, s, p);
}
