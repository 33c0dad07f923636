/* nested.c: runs statements that the server generates itself, inside the statement that is
 * currently running. */
#include "server/query/portal/nested.h"

#include <string.h>

#include "server/session/session_role.h"

static int run_nested(struct task *task, struct session *s, const struct ast_node *stmt,
                      const char *text, bool is_trusted, uint32_t read_seq, struct nested_rows rows,
                      struct err *err)
{
    struct prepared *pr = prepared_create(s, "");
    pr->whole = text ? text : "";
    pr->whole_len = strlen(pr->whole);
    pr->node = (struct ast_node *)stmt;
    pr->is_trusted = is_trusted;
    pr->parsed = pr->plannable = pr->composed = true;
    struct portal *p;
    portal_create_internal(s, NULL, &p);
    p->prepared = pr;
    p->read_seq = read_seq;
    portal_take_params(s, p);
    struct row_target target = {.each = rows.each, .ctx = rows.ctx};
    int rc = portal_run_retrying(task, s, p, &target, false, err);
    if (!rc && rows.affected)
        *rows.affected = p->affected;
    portal_drop(task, s, p);
    return rc;
}

int session_run_nested(struct task *task, struct session *s, const struct ast_node *stmt,
                       const char *text,
                       int (*each)(void *ctx, struct batch *batch, struct err *err), void *ctx,
                       uint64_t *affected, struct err *err)
{
    return run_nested(task, s, stmt, text, false, 0, (struct nested_rows){each, ctx, affected},
                      err);
}

int session_run_trusted(struct task *task, struct session *s, const struct ast_node *stmt,
                        const char *text,
                        int (*each)(void *ctx, struct batch *batch, struct err *err), void *ctx,
                        uint64_t *affected, struct err *err)
{
    return run_nested(task, s, stmt, text, true, 0, (struct nested_rows){each, ctx, affected}, err);
}

int statement_run_text(struct task *task, struct session *s, const char *text,
                       const uint32_t *types, const struct datum *values, uint32_t n,
                       int (*each)(void *ctx, struct batch *batch, struct err *err), void *ctx,
                       struct err *err)
{
    return nested_run_text(task, s, text, types, values, n, NULL, (struct nested_rows){each, ctx},
                           err);
}

int nested_run_stable(struct task *task, struct session *s, const struct ast_node *query,
                      const char *text, const struct kv_read *caller, struct nested_rows rows,
                      struct err *err)
{
    return run_nested(task, s, query, text, false, caller ? caller->read_seq : 0, rows, err);
}

int nested_run_text(struct task *task, struct session *s, const char *text, const uint32_t *types,
                    const struct datum *values, uint32_t n, struct kv_read *snapshot,
                    struct nested_rows rows, struct err *err)
{
    size_t len = strlen(text);
    int rc = session_view_refresh(task, s, err);
    if (rc)
        return rc;
    /* The text is parsed only if the plan cache has no plan for it. */
    struct prepared *pr = prepared_create(s, "");
    pr->text = pr->whole = arena_strndup(&pr->arena, text, len);
    pr->len = pr->whole_len = len;
    pr->plannable = pr->is_trusted = true;
    prepared_set_types(pr, types, n);
    struct cached_plan *plan;
    rc = plan_get(task, s, pr, &plan, err);
    if (!rc) {
        struct portal *p;
        /* Attach the plan, so that opening the portal finds it again. */
        pr->plan = cached_plan_ref(plan);
        pr->plan_stamp = s->view_state.stamp;
        portal_create_internal(s, plan, &p);
        p->prepared = prepared_ref(pr);
        p->snapshot.of_routine = snapshot;
        p->read_seq = snapshot ? snapshot->read_seq : 0;
        struct row_target target = {.each = rows.each, .ctx = rows.ctx};
        rc = portal_set_params(s, p, values, n);
        if (!rc)
            rc = portal_run_retrying(task, s, p, &target, false, err);
        if (!rc && snapshot && !snapshot->read_seq)
            snapshot->read_seq = p->read.read_seq;
        portal_drop(task, s, p);
    }
    prepared_unref(pr);
    return rc;
}
