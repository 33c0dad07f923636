/* tablespace_sync.c: writes the policies of tablespaces to the membership record. */
#include "server/schema/rows/tablespace_sync.h"

#include <string.h>

#include "planner/catalog/cluster_role.h"
#include "planner/catalog/collation.h"
#include "server/catalog/catalog_store.h"
#include "server/catalog/node_catalog.h"
#include "server/sequence/sequence.h"
#include "server/sequence/sequence_sweep.h"
#include "storage/kv_journal.h"
#include "storage/placement/survival.h"
#include "storage/placement/tablespace_admin.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_regions.h"

enum { CHECK_MS = 1000, LOCK_WAIT_MS = 200 };
#define MS UINT64_C(1000000)

int tablespace_sync_read_policy(const struct cat_object *tablespace, struct place_policy *out,
                                struct err *err)
{
    return place_policy_parse(
        cat_attribute(tablespace, "regions"), cat_attribute(tablespace, "leaders"),
        cat_attribute(tablespace, "survive"), cat_attribute(tablespace, "read_regions"), out, err);
}

/* The controller does not know the name. */
static int explain_refusal(const struct cat_object *tablespace, struct err *err)
{
    struct err cause = *err;
    if (cause.code != ERR_OBJECT_NOT_IN_PREREQUISITE_STATE)
        return cause.code;
    err_set(err, cause.code, "cannot place tablespace \"%s\": %s", tablespace->name, cause.message);
    if (*cause.detail)
        err_detail(err, "%s", cause.detail);
    return *cause.hint ? err_hint(err, "%s", cause.hint) : (int)err->code;
}

int tablespace_sync_check(struct task *task, struct sql_node *node,
                          const struct cat_object *tablespace, struct err *err)
{
    struct place_policy policy;
    if (tablespace_sync_read_policy(tablespace, &policy, err) ||
        bug_if(!node->placement_controller, err))
        return err->code;
    return tablespace_check_policy(task, node->placement_controller, tablespace->oid, &policy, err)
               ? explain_refusal(tablespace, err)
               : 0;
}

static int set_policy(struct task *task, struct sql_node *node, const struct cat_object *tablespace,
                      struct err *err)
{
    struct place_policy policy;
    if (tablespace_sync_read_policy(tablespace, &policy, err) ||
        bug_if(!node->placement_controller, err))
        return err->code;
    return tablespace_set_policy(task, node->placement_controller, tablespace->oid, &policy, err)
               ? explain_refusal(tablespace, err)
               : 0;
}

int tablespace_sync_define(struct task *task, struct sql_node *node,
                           const struct cat_object *tablespace, struct err *err)
{
    bool is_new = !store_tablespace_groups(node->store, tablespace->oid, NULL);
    if ((is_new && kv_journal_exempt_new_groups(task, node->kv, err)) ||
        set_policy(task, node, tablespace, err))
        return err->code;
    if (!is_new || !tablespace_await_groups(task, node->placement_controller, tablespace->oid, err))
        return 0;
    /* The watcher removes a new tablespace only if its creator has lost the claim on its row. */
    if (err->code == ERR_UNDEFINED_OBJECT)
        return err_set(err, ERR_SERIALIZATION_FAILURE,
                       "the creation of tablespace \"%s\" was interrupted", tablespace->name);
    return explain_refusal(tablespace, err);
}

int tablespace_sync_follow(struct task *task, struct sql_node *node,
                           const struct cat_object *tablespace, struct err *unmet, struct err *err)
{
    struct place_policy any = {0};
    err_clear(unmet);
    int rc = tablespace_sync_check(task, node, tablespace, err);
    if (rc != ERR_OBJECT_NOT_IN_PREREQUISITE_STATE)
        return rc ? rc : tablespace_sync_define(task, node, tablespace, err);
    *unmet = *err;
    err_clear(err);
    rc = tablespace_set_policy(task, node->placement_controller, tablespace->oid, &any, err);
    return rc ? rc
              : tablespace_await_groups(task, node->placement_controller, tablespace->oid, err);
}

/* ---- the watcher ---- */

struct watcher {
    struct sql_node *node;
    struct intmap seen; /* The tablespaces of the record that have been in the catalog. */
    uint64_t logged;    /* A hash of the errors that the last check has logged. */
    uint64_t failures;  /* The same for the current check. */
};

static int read_is_unused(struct task *task, struct sql_node *node, bool *is_unused,
                          struct err *err)
{
    struct datum key = datum_i64(CATALOG_COUNTER_OID), next;
    struct row_update u = {.node = node,
                           .storage = CATALOG_COUNTER,
                           .key = &key,
                           .n_key = 1,
                           .column_ids = {2},
                           .n_columns = 1,
                           .options = {.isolation = KV_READ_COMMITTED, .class_ = TASK_TXN},
                           .looks = true};
    bool is_found;
    if (row_update_begin(task, &u, &next, &is_found, err))
        return err->code;
    row_update_cancel(task, &u);
    *is_unused = !is_found || next.u.i64 == CATALOG_OID_FIRST_FREE;
    return 0;
}

/* Makes the record say what the committed catalog row says. The row's lock is held until the record
 * has changed. */
static int correct(struct task *task, struct sql_node *node, uint32_t oid, struct err *err)
{
    struct kv_txn_options options = {
        .isolation = KV_READ_COMMITTED, .class_ = TASK_TXN, .lock_timeout_ns = LOCK_WAIT_MS * MS};
    struct kv_txn *txn = kv_txn_begin(node->kv, &options);
    struct cat_object *stored = NULL;
    bool is_gone = false;
    int rc = catalog_store_lock(task, node->kv, txn, 0, oid, &stored, err);
    if (!rc && !stored)
        rc = catalog_store_claim(task, txn, oid, &is_gone, err);
    if (!rc && stored && stored->class_oid == CLASS_TABLESPACE)
        rc = set_policy(task, node, stored, err);
    else if (!rc && (stored || is_gone))
        rc = tablespace_drop_policy(task, node->placement_controller, oid, err);
    cat_object_unref(stored);
    kv_abort(task, txn);
    return rc;
}

/* A lock that is taken belongs to a statement that is about to change the tablespace. */
static void correct_or_log(struct task *task, struct watcher *w, uint32_t oid)
{
    struct err err;
    int rc = correct(task, w->node, oid, &err);
    if (!rc || rc == ERR_LOCK_NOT_AVAILABLE || rc == ERR_ADMIN_SHUTDOWN)
        return;
    uint64_t bit =
        UINT64_C(1) << cat_object_sum((const uint8_t *)err.message, strlen(err.message)) % 64;
    if (!(w->logged & bit))
        log_event(w->node->log, LOG_WARN, "tablespace_not_placed", LOG_U64("oid", oid),
                  LOG_ERR(&err));
    w->failures |= bit;
}

static bool may_remove(struct task *task, struct watcher *w, const struct catalog *catalog,
                       uint32_t oid)
{
    struct err unknown;
    struct cluster_role role;
    bool is_unused = true;
    cluster_role_read(catalog, &role);
    return intmap_get(&w->seen, oid) ||
           (role.kind == CLUSTER_PRIMARY && !read_is_unused(task, w->node, &is_unused, &unknown) &&
            !is_unused);
}

static const struct tablespace_survival *find_recorded(const struct cluster_survival *record,
                                                       uint32_t oid)
{
    for (uint32_t i = 1; i < record->tablespace_count; i++)
        if (record->tablespaces[i].tablespace == oid)
            return &record->tablespaces[i];
    return NULL;
}

static void compare(struct task *task, struct watcher *w, struct catalog *catalog,
                    const struct cluster_survival *record)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_next_of(catalog, CLASS_TABLESPACE, &at));) {
        const struct tablespace_survival *recorded = find_recorded(record, obj->oid);
        struct place_policy policy;
        struct err invalid;
        intmap_put(&w->seen, obj->oid, w);
        if (!recorded || tablespace_sync_read_policy(obj, &policy, &invalid) ||
            !place_policy_equal(&policy, &recorded->policy))
            correct_or_log(task, w, obj->oid);
    }
    for (uint32_t i = 1; i < record->tablespace_count; i++) {
        uint32_t oid = record->tablespaces[i].tablespace;
        obj = catalog_find(catalog, oid);
        if (!(obj && obj->class_oid == CLASS_TABLESPACE) && may_remove(task, w, catalog, oid))
            correct_or_log(task, w, oid);
    }
    w->logged = w->failures;
    w->failures = 0;
}

void tablespace_sync_run(struct task *task, void *arg)
{
    struct watcher w = {.node = arg};
    struct delegate_sweep sweep = {0};
    struct cluster_role role;
    struct err err;
    while (!task_sleep(task, CHECK_MS * MS, &err)) {
        if (!store_leads_roster(w.node->store))
            continue;
        struct arena arena;
        arena_init(&arena, NULL);
        const struct cluster_survival *record =
            survival_of_store(task, w.node->store, NULL, &arena);
        struct catalog *catalog = node_catalog_get(w.node->catalog, NULL);
        compare(task, &w, catalog, record);
        cluster_role_read(catalog, &role);
        if (role.kind == CLUSTER_PRIMARY)
            sequence_delegate_sweep(task, w.node, catalog, &sweep);
        catalog_unref(catalog);
        arena_done(&arena);
    }
    intmap_done(&sweep.checked);
    intmap_done(&w.seen);
}
