/* deferred_rows.c: runs a deferred uniqueness or exclusion check as a plan over the affected rows.
 */
#include "server/query/constraint/deferred_rows.h"

#include "executor/exec_run.h"
#include "planner/backfill_plan.h"
#include "server/builtin/host.h"
#include "server/query/portal/portal.h"
#include "server/query/portal/portal_access.h"

static int give_keys(void *ctx, struct task *task, uint32_t rows_max, struct batch **out,
                     struct err *err)
{
    struct batch **keys = ctx;
    *out = *keys;
    *keys = NULL;
    return 0;
}

static int run_check(struct task *task, struct session *s, const struct fill_request *wish,
                     struct batch **keys, struct arena *arena, struct err *err)
{
    const struct kv_schema *schemas[] = {wish->table->relation->schema, wish->index->schema};
    struct session_host host;
    struct planner_options options;
    struct kv_read read;
    struct plan plan;
    session_host_init(&host, s, &s->view, session_clock(s));
    session_planner_options(s, &host.host.env, NULL, 0, &options);
    host.read = &read;
    struct exec_env env = {.task = task,
                           .kv = s->node->kv,
                           .txn = session_kv(s),
                           .read = &read,
                           .host = &host.host,
                           .view = &s->view,
                           .account = &s->account,
                           .source = give_keys,
                           .source_ctx = keys};
    int rc = plan_fill(wish, &options, arena, &plan, err);
    if (!rc)
        rc = kv_stmt_begin(task, env.txn, schemas, 2, NULL, &read, err);
    return rc ? rc : exec_run(&plan, &env, err);
}

int deferred_rows_check(struct task *task, struct session *s, const struct cat_object *table,
                        const struct cat_constraint *constraint, const struct bytes_view *keys,
                        uint32_t n, struct err *err)
{
    struct fill_request wish = {
        .table = table, .index = table->relation->indexes, .only_checks = true};
    struct batch *b = batch_create(1, &s->account);
    struct arena arena;
    while (wish.index->oid != constraint->index_oid)
        wish.index++;
    b->n_rows = n;
    vec_alloc(&b->cols[0], PHYS_BYTES, n, b->arena);
    memcpy(b->cols[0].data, keys, n * sizeof *keys);
    arena_init(&arena, &s->account);
    /* Hold a reference, because the check may wait for other transactions and the catalog view can
     * change meanwhile. */
    cat_object_ref(table);
    int rc = run_check(task, s, &wish, &b, &arena, err);
    if (rc)
        portal_cut_detail_of(s, table, err);
    cat_object_unref(table);
    arena_done(&arena);
    batch_destroy(b);
    return rc;
}
