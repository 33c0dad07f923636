/* index_admission.c: takes the steps of ddl_stamp_run beside a writer's transaction, or in it. */
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/older_results.h"
#include "server/catalog/session_catalog.h"
#include "server/job/job.h"
#include "server/lock/object_lock.h"
#include "server/query/plan/planning.h"
#include "server/query/portal/retry_point.h"
#include "server/schema/common/ddl.h"
#include "server/statement/statement.h"
#include "server/upgrade/repair/revised.h"
#include "types/func/library_version.h"

/* Deadlock detection does not know that a writer waits for the other session, so that session must
 * give up by itself. */
enum { LOCK_WAIT_MS = 900 };

/* ---- in a session of its own ---- */

struct step_run {
    struct session *s;
    struct ddl_stamp_step *step;
};

static int run_step(struct task *task, void *arg, struct err *err)
{
    const struct step_run *run = arg;
    return ddl_stamp_run(task, run->s, run->step, err);
}

static int commit_step(struct task *task, struct session *s, struct ddl_stamp_step *step,
                       struct err *err)
{
    txn_enter(s, false);
    s->txn.isolation = KV_READ_COMMITTED;
    s->txn.read_only = false;
    s->txn.ran_statement = true;
    object_locks_need(s)->patience_ms = LOCK_WAIT_MS;

    int rc = retry_point_run(task, s, run_step, &(struct step_run){s, step}, err);
    if (rc)
        txn_abort(task, s);
    return rc ? rc : txn_commit(task, s, err);
}

static int admit_in_session(struct task *task, struct session *s, void *index_oid, struct err *err)
{
    static const char text[] = "admission of the node's libraries to an index";
    uint32_t oid = *(const uint32_t *)index_oid;
    session_message_begin(task, s, text, sizeof text - 1);
    int rc = commit_step(task, s, &(struct ddl_stamp_step){STAMP_ANNOUNCE, oid}, err);
    if (!rc)
        rc = commit_step(task, s, &(struct ddl_stamp_step){STAMP_ADMIT, oid}, err);
    session_message_end(s, true);
    return rc;
}

static int rebuild_in_session(struct task *task, struct session *s, void *arg, struct err *err)
{
    static const char text[] = "rebuild of an index after an upgrade of Cairn or a library";
    struct ddl_stamp_step *step = arg;
    session_message_begin(task, s, text, sizeof text - 1);
    int rc = commit_step(task, s, step, err);
    if (!rc && step->job_id)
        rc = job_attend(task, s, step->job_id, err);
    session_message_end(s, true);
    return rc;
}

static int call_session(struct task *task, struct sql_node *node, uint32_t db_oid,
                        internal_session_fn *fn, void *arg, struct err *err)
{
    struct err failure;
    if (internal_session_call(task, node, db_oid, fn, arg, &failure, err))
        return err->code;
    if (failure.code)
        *err = failure;
    return failure.code;
}

int index_admission_run(struct task *task, struct sql_node *node, uint32_t db_oid,
                        uint32_t index_oid, struct err *err)
{
    return call_session(task, node, db_oid, admit_in_session, &index_oid, err);
}

int index_admission_rebuild(struct task *task, struct sql_node *node, uint32_t db_oid,
                            uint32_t index_oid, uint32_t attempt, struct err *err)
{
    struct ddl_stamp_step step = {STAMP_REBUILD, index_oid, attempt};
    return call_session(task, node, db_oid, rebuild_in_session, &step, err);
}

/* ---- for a writer ---- */

/* Returns the first index of the table that this node may not write, or NULL. */
static const struct cat_index *find_barred(const struct cat_object *table, struct arena *arena)
{
    for (uint32_t i = 0; table && table->relation && i < table->relation->n_indexes; i++) {
        const struct cat_index *x = &table->relation->indexes[i];
        if (!x->retired && library_stamp_fit(x->keys->libraries, arena) > LIBRARY_FIT_WRITABLE)
            return x;
    }
    return NULL;
}

/* The session's own view stays as it is, because its plan belongs to that view. */
static int admit_beside(struct task *task, struct session *s, uint32_t table_oid,
                        struct arena *arena, struct err *err)
{
    for (;;) {
        uint64_t number;
        struct catalog *catalog = session_catalog_get(s, &number);
        const struct cat_index *x = find_barred(catalog_find(catalog, table_oid), arena);
        const char *own;
        int rc = 0;
        if (x &&
            (library_stamp_own(x->keys->libraries, arena, &own, err) ||
             library_stamp_check(x->keys->libraries, LIBRARY_FIT_UNTRIED, x->name, arena, err)))
            rc = err->code;
        else if (x)
            rc = index_admission_run(task, s->node, s->db_oid, x->oid, err);
        catalog_unref(catalog);
        if (rc || !x)
            return rc;
    }
}

static bool is_busy(int rc)
{
    return rc == ERR_LOCK_NOT_AVAILABLE || rc == ERR_DEADLOCK_DETECTED ||
           rc == ERR_SERIALIZATION_FAILURE;
}

/* A node can serve before the upgrade has reached a table, whose writers then decide for
 * themselves. */
static int check_unexamined(struct task *task, struct session *s, const struct cat_object *table,
                            struct err *err)
{
    if (s->node->has_examined_indexes || !table || !table->relation)
        return 0;

    struct planner_options options;
    struct session_host host;
    session_host_init(&host, s, &s->view, 0);
    session_planner_options(s, &host.host.env, NULL, 0, &options);

    for (uint32_t i = 0; i < table->relation->n_indexes; i++) {
        const struct cat_index *x = &table->relation->indexes[i];
        bool is_in_doubt =
            x->valid && x->keys->results == RESULTS_UNEXAMINED && index_guards_constraint(x);
        if (is_in_doubt && revised_in_index(task, &options, table, x))
            return older_results_refuse_uncompared(x, err);
    }
    return 0;
}

static int admit_table(struct task *task, struct session *s, uint32_t table_oid,
                       struct arena *arena, struct err *err)
{
    const struct cat_object *table = catalog_view_object(&s->view, table_oid);
    if (check_unexamined(task, s, table, err))
        return err->code;

    const struct cat_index *x = find_barred(table, arena);
    if (!x)
        return 0;

    bool has_strong_lock =
        object_modes_held(object_locks_need(s), table_oid) >> KV_SHARE_UPDATE_EXCLUSIVE;
    bool is_private =
        table != catalog_find(s->view.catalog, table_oid) || temp_is_own(&s->view, table_oid);
    bool blocks_others = has_strong_lock || is_private;
    bool is_inside_ddl = s->view_state.keeps_seen;
    if (blocks_others && is_inside_ddl)
        return library_stamp_check(x->keys->libraries, LIBRARY_FIT_WRITABLE, x->name, arena, err);

    if (!blocks_others) {
        int rc = admit_beside(task, s, table_oid, arena, err);
        if (!is_busy(rc) || is_inside_ddl)
            return rc;
        err_clear(err);
        if (ddl_stamp_run(task, s, &(struct ddl_stamp_step){STAMP_AWAIT_TABLE, table_oid}, err))
            return err->code;
        rc = admit_beside(task, s, table_oid, arena, err);
        if (!is_busy(rc))
            return rc;
        err_clear(err);
    }
    return ddl_stamp_run(task, s, &(struct ddl_stamp_step){STAMP_ADMIT_TABLE, table_oid}, err);
}

int index_admission_for_plan(struct task *task, struct session *s, const struct cached_plan *plan,
                             struct err *err)
{
    struct arena arena;
    int rc = 0;
    arena_init(&arena, &s->account);
    for (uint32_t i = 0; !rc && i < plan->n_depends; i++)
        if (plan->locks[i] >= KV_ROW_EXCLUSIVE)
            rc = admit_table(task, s, plan->depends[i], &arena, err);
    arena_done(&arena);
    return rc;
}
