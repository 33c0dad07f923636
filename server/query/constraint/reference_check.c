/* reference_check.c: plans and runs the checks of references that are due. */
#include "server/query/constraint/reference_check.h"

#include "base/hashmap.h"
#include "planner/backfill_plan.h"
#include "server/builtin/host.h"
#include "server/lock/object_lock.h"
#include "server/monitor/counters.h"
#include "server/query/constraint/foreign.h"
#include "server/query/plan/plan_cache.h"
#include "storage/kv_lock_order.h"
#include "storage/kv_retry.h"
#include "storage/kv_statement_snapshot.h"

/* One attempt to lock the rows of some references. */
struct locking {
    struct task *task;
    struct session *s;
    struct arena arena;
    struct session_host host;
    struct kv_read read;
    struct fill_request request; /* The check that is being planned. */
    struct foreign_due *lists;   /* Each list holds a reference to its plan. */
    uint32_t list_count;
};

/* ---- plans ---- */

static int make_plan(void *arg, struct cached_plan **out, struct err *err)
{
    struct locking *l = arg;
    struct planner_options options;
    struct plan plan;
    struct arena arena;
    arena_init(&arena, &l->s->account);
    session_planner_options(l->s, &l->host.host.env, NULL, 0, &options);

    int rc = plan_fill(&l->request, &options, &arena, &plan, err);
    if (!rc)
        rc = plan_load(l->s, &plan, out, err);
    arena_done(&arena);
    return rc;
}

/* Returns false if the transaction has since dropped the constraint or retyped its columns. */
static bool describe_check(struct locking *l, const struct reference *reference)
{
    const struct cat_object *table = catalog_view_object(&l->s->view, reference->child_oid);
    const struct cat_constraint *key =
        foreign_find(l->s, reference->child_oid, reference->constraint_oid);
    l->request = (struct fill_request){.table = table, .foreign_key = key};

    for (uint32_t i = 0; key && i < key->n_columns; i++)
        if (cat_column_at(table->relation, key->columns[i])->type_oid != reference->types[i])
            return false;
    return key != NULL;
}

/* Gets the plan for a reference, and locks its tables. Sets *out to NULL if no plan fits. The
 * caller releases *out, even after an error. */
static int get_plan(struct locking *l, const struct reference *reference, struct cached_plan **out,
                    struct err *err)
{
    struct buf name = {0};
    buf_put_text(&name, "REFERENCES ");
    buf_put_le32(&name, reference->constraint_oid);

    int rc = 0;
    for (bool is_stale = true; !rc && is_stale;) {
        cached_plan_unref(*out);
        *out = NULL;
        rc = session_view_refresh(l->task, l->s, err);
        if (rc || !describe_check(l, reference))
            break;
        rc = plan_cache_get(l->task, l->s, &name, make_plan, l, out, err);
        if (!rc)
            rc = object_use(l->task, l->s, (*out)->depends, (*out)->locks, (*out)->n_depends, false,
                            &is_stale, err);
    }
    buf_done(&name);
    return rc;
}

/* Under READ COMMITTED, a check does not use the statement's snapshot. */
static int begin_statement(struct locking *l, const struct cached_plan *plan, struct err *err)
{
    struct kv_statement statement = {
        .modes = plan->snapshot_modes, .use = KV_SNAPSHOT_UNUSED, .can_retry = true};
    statement.schemas = exec_plan_schemas(plan->exec, &statement.n_schemas);
    return kv_statement_begin(l->task, session_kv(l->s), &statement, &l->read, NULL, err);
}

/* ---- locking ---- */

/* Adds the list for the constraint of the first reference. `members` is an array of pointers. */
static int add_list(struct locking *l, const struct buf *members, struct err *err)
{
    struct reference **references = arena_memdup(&l->arena, members->data, members->len);
    uint32_t count = (uint32_t)(members->len / sizeof(struct reference *));
    struct cached_plan *plan = NULL;
    int rc = get_plan(l, references[0], &plan, err);
    if (!rc && plan) {
        l->lists[l->list_count++] =
            (struct foreign_due){exec_plan_ref(plan->exec), references, count};
        rc = begin_statement(l, plan, err);
    }
    cached_plan_unref(plan);
    return rc;
}

/* Calls `visit` for each constraint, with an array of pointers to its references. */
static int visit_groups(struct locking *l, struct reference *references, uint32_t count,
                        int (*visit)(struct locking *l, const struct buf *members, struct err *err),
                        struct err *err)
{
    /* References that share their array of types also have the same constraint. */
    struct intmap groups;
    intmap_init(&groups);
    for (struct reference *next = references; next < references + count; next++) {
        struct buf *members = intmap_get(&groups, (uintptr_t)next->types);
        if (!members) {
            members = arena_new(&l->arena, struct buf);
            intmap_put(&groups, (uintptr_t)next->types, members);
        }
        buf_put(members, (const void *)&next, sizeof(struct reference *));
    }

    int rc = 0;
    for (size_t i = 0; i < groups.entry_count; i++) {
        rc = rc ? rc : visit(l, groups.entries[i].value, err);
        buf_done(groups.entries[i].value);
    }
    intmap_done(&groups);
    return rc;
}

/* Waits for a row for at most `wait_ns`, where UINT64_MAX leaves only the session's limit. */
static int lock_rows(struct task *task, struct session *s, struct reference *references,
                     uint32_t count, uint64_t wait_ns, struct err *err)
{
    struct locking l = {.task = task, .s = s};
    arena_init(&l.arena, &s->account);
    session_host_init(&l.host, s, &s->view, session_clock(s));
    l.host.read = &l.read;
    struct exec_env env = {.task = task,
                           .kv = s->node->kv,
                           .txn = session_kv(s),
                           .read = &l.read,
                           .host = &l.host.host,
                           .view = &s->view,
                           .account = &s->account,
                           .count_searches = counters_add_searches,
                           .foreign_ctx = s};

    kv_txn_restore_retry(env.txn, KV_RETRY_NONE);
    l.lists = arena_array(&l.arena, struct foreign_due, count);
    int rc = visit_groups(&l, references, count, add_list, err);

    uint64_t timeout_ns = session_kv_options(s).lock_timeout_ns;
    bool is_brief = wait_ns && wait_ns < (timeout_ns ? timeout_ns : UINT64_MAX);
    if (is_brief)
        timeout_ns = kv_exchange_lock_timeout(env.txn, wait_ns);
    if (!rc && l.list_count)
        rc = foreign_due_lock(&env, l.lists, l.list_count, wait_ns != 0, &l.arena, err);
    if (is_brief)
        kv_exchange_lock_timeout(env.txn, timeout_ns);

    for (uint32_t i = 0; i < l.list_count; i++)
        exec_plan_unref(l.lists[i].plan);
    arena_done(&l.arena);

    /* If storage asks for a retry, the references stay unconfirmed. The queries of
     * foreign_settle_reference then wait for the table lock, or get a new plan or snapshot. */
    enum kv_retry retry = kv_txn_retry(env.txn);
    if (!rc || retry == KV_RETRY_NONE || retry == KV_RETRY_TXN)
        return rc;
    kv_txn_restore_retry(env.txn, KV_RETRY_NONE);
    err_clear(err);
    return 0;
}

int reference_check_try(struct task *task, struct session *s, struct reference *references,
                        uint32_t count, struct err *err)
{
    return lock_rows(task, s, references, count, 0, err);
}

/* ---- checking in order ---- */

/* Moves the unconfirmed references to the front, and returns their number. */
static uint32_t drop_confirmed(struct reference *references, uint32_t count)
{
    uint32_t left = 0;
    for (uint32_t i = 0; i < count; i++)
        if (!references[i].is_confirmed)
            references[left++] = references[i];
    return left;
}

/* Confirms a reference if no row has it any more. If that takes a long scan, it first waits for the
 * referenced row for about as long as the scan would take. */
static int avoid_needless_wait(struct task *task, struct session *s, struct reference *reference,
                               struct err *err)
{
    enum { SCAN_NS_PER_ROW = 100 };
    uint64_t row_count = foreign_count_searched_rows(s, reference);
    if (row_count > BATCH_ROWS) {
        int rc = lock_rows(task, s, reference, 1, row_count * SCAN_NS_PER_ROW, err);
        if (rc != ERR_LOCK_NOT_AVAILABLE)
            return rc;
        err_clear(err);
    }
    return foreign_confirm_gone(task, s, &reference, 1, err);
}

/* Confirms the references after `gone` and before `end` that have its constraint and are gone too.
 * Without an index, each of them would otherwise need its own scan of the referencing table. */
static int confirm_later_gone(struct task *task, struct session *s, struct reference *gone,
                              const struct reference *end, struct err *err)
{
    struct buf later = {0};
    for (struct reference *next = gone + 1; next < end; next++)
        if (next->types == gone->types && !next->is_confirmed)
            buf_put(&later, (const void *)&next, sizeof(struct reference *));

    uint32_t count = (uint32_t)(later.len / sizeof(struct reference *));
    int rc = 0;
    if (count > 1 && foreign_count_searched_rows(s, gone))
        rc = foreign_confirm_gone(task, s, (struct reference **)later.data, count, err);
    buf_done(&later);
    return rc;
}

static int check_alone(struct task *task, struct session *s, struct reference *reference,
                       const struct reference *end, struct err *err)
{
    if (foreign_may_be_gone(s, reference) && avoid_needless_wait(task, s, reference, err))
        return err->code;
    if (!reference->is_confirmed && lock_rows(task, s, reference, 1, UINT64_MAX, err))
        return err->code;

    bool is_gone = false;
    if (!reference->is_confirmed && foreign_settle_reference(task, s, reference, &is_gone, err))
        return err->code;
    return is_gone ? confirm_later_gone(task, s, reference, end, err) : 0;
}

/* Checks `count` references of an array that ends at `end`. It may confirm later ones too. */
static int check_range(struct task *task, struct session *s, struct reference *references,
                       uint32_t count, const struct reference *end, struct err *err)
{
    task_tick(task, count);
    count = drop_confirmed(references, count);
    if (task_check(task, err) || (count && reference_check_try(task, s, references, count, err)))
        return err->code;

    uint32_t left = drop_confirmed(references, count);
    if (left <= 1)
        return left ? check_alone(task, s, references, end, err) : 0;

    /* Halving finds the first locked row with few requests, and locks no later row before it. */
    uint32_t half = left / 2;
    if (check_range(task, s, references, half, end, err))
        return err->code;
    return check_range(task, s, references + half, left - half, end, err);
}

int reference_check_all(struct task *task, struct session *s, struct reference *references,
                        uint32_t count, struct err *err)
{
    return count ? check_range(task, s, references, count, references + count, err) : 0;
}

/* ---- references whose rows are gone ---- */

static int confirm_gone(struct locking *l, const struct buf *members, struct err *err)
{
    struct reference **references = (struct reference **)members->data;
    uint32_t count = (uint32_t)(members->len / sizeof(struct reference *));
    bool is_worthwhile = foreign_may_be_gone(l->s, references[0]) &&
                         foreign_count_searched_rows(l->s, references[0]) <= BATCH_ROWS;
    return is_worthwhile ? foreign_confirm_gone(l->task, l->s, references, count, err) : 0;
}

int reference_check_deferred(struct task *task, struct session *s, struct reference *references,
                             uint32_t count, bool ends_transaction, struct err *err)
{
    /* The predicate locks of a search would conflict with all who add the same reference. */
    bool may_search = false;
    for (uint32_t i = 0; i < count && s->txn.isolation != KV_SERIALIZABLE; i++)
        may_search |= foreign_may_be_gone(s, &references[i]);
    if (!may_search)
        return reference_check_all(task, s, references, count, err);

    /* A needless lock is harmless if the transaction does not wait again. */
    if (ends_transaction && reference_check_try(task, s, references, count, err))
        return err->code;
    count = drop_confirmed(references, count);

    struct locking l = {.task = task, .s = s};
    arena_init(&l.arena, &s->account);
    int rc = visit_groups(&l, references, count, confirm_gone, err);
    arena_done(&l.arena);

    count = drop_confirmed(references, count);
    return rc || !count ? rc : reference_check_all(task, s, references, count, err);
}
