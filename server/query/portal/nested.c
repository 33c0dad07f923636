/* nested.c: runs statements that the server generates itself, inside the statement that is
 * currently running. */
#include <string.h>

#include "server/query/portal/portal.h"
#include "server/session/session_role.h"

struct nested_rows {
    int (*each)(void *ctx, struct batch *batch, struct err *err);
    void *ctx;
    uint64_t *affected;
};

static int run_nested(struct task *task, struct session *s, const struct ast_node *stmt,
                      const char *text, bool is_trusted, struct nested_rows rows, struct err *err)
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
    return run_nested(task, s, stmt, text, false, (struct nested_rows){each, ctx, affected}, err);
}

int session_run_trusted(struct task *task, struct session *s, const struct ast_node *stmt,
                        const char *text,
                        int (*each)(void *ctx, struct batch *batch, struct err *err), void *ctx,
                        uint64_t *affected, struct err *err)
{
    return run_nested(task, s, stmt, text, true, (struct nested_rows){each, ctx, affected}, err);
}

int statement_run_text(struct task *task, struct session *s, const char *text,
                       const uint32_t *types, const struct datum *values, uint32_t n,
                       int (*each)(void *ctx, struct batch *batch, struct err *err), void *ctx,
                       struct err *err)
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
        struct row_target target = {.each = each, .ctx = ctx};
        rc = portal_set_params(s, p, values, n);
        if (!rc)
            rc = portal_run_retrying(task, s, p, &target, false, err);
        portal_drop(task, s, p);
    }
    prepared_unref(pr);
    return rc;
}
