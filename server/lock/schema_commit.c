/* schema_commit.c: marks the tables of a commit with schema changes, and waits for such commits. */
#include "server/lock/schema_commit.h"

#include "base/cluster_version.h"
#include "base/config/optimization.h"
#include "server/catalog/node_catalog.h"
#include "server/catalog/session_catalog.h"
#include "server/lock/object_lock.h"
#include "server/lock/object_mark.h"
#include "storage/kv_write_many.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_link.h"

/* A healthy commit is published within schema_commit_wait_us and PUBLISH_ROUND_TRIPS. */
enum { PUBLISH_ROUND_TRIPS = 4, POLL_NS = 500000 };

/* ---- the committing transaction ---- */

/* Returns whether `hold` lets the transaction write or lock rows of a table that others can use. */
static bool covers_shared_rows(struct session *s, const struct object_hold *hold)
{
    if (hold->mode != KV_ROW_SHARE && hold->mode != KV_ROW_EXCLUSIVE)
        return false;

    const struct cat_object *table = catalog_find(s->view.catalog, hold->oid);
    bool is_shared = table && table->relation && !session_catalog_find(s, hold->oid);
    /* The other users of a table wait for ACCESS EXCLUSIVE until PUBLISH in any case. */
    return is_shared && !(object_modes_held(s->txn.locks, hold->oid) & 1u << KV_ACCESS_EXCLUSIVE);
}

int schema_commit_announce(struct task *task, struct session *s, struct err *err)
{
    const struct object_locks *locks = s->txn.locks;
    if (!locks)
        return 0;

    /* The database comes first, so that its mark has a lower number than those of the tables. */
    uint32_t *oids = arena_array(&s->txn.arena, uint32_t, locks->n + 1), count = 0;
    oids[count++] = s->db_oid;
    for (uint32_t i = 0; i < locks->n; i++)
        if (covers_shared_rows(s, &locks->held[i]))
            oids[count++] = locks->held[i].oid;
    if (count == 1)
        return 0;

    /* The commit must not wait for the row lock of a session that waits for the commit. */
    if (kv_has_postponed_writes(session_kv(s)) && kv_flush_writes(task, s->txn.kv, err))
        return err->code;
    return object_mark_commit(task, s, oids, count, err);
}

/* ---- other sessions ---- */

static uint64_t last_commit(const struct session *s, uint32_t oid, uint64_t limit)
{
    struct object_marks *marks = &s->node->locks->marks;
    if (!object_marks_any(marks))
        return 0;
    return object_marks_last_commit(marks, oid, limit, env_mono_ns(s->node->env));
}

static void note_object(struct session *s, uint32_t oid)
{
    uint64_t number = last_commit(s, oid, UINT64_MAX);
    if (number > s->view_state.awaited_commit)
        s->view_state.awaited_commit = number;
}

void schema_commit_note_tables(struct session *s)
{
    const struct object_locks *locks = s->txn.locks;
    if (!locks || !last_commit(s, s->db_oid, UINT64_MAX))
        return;
    for (uint32_t i = 0; i < locks->n; i++)
        note_object(s, locks->held[i].oid);
}

void schema_commit_note_database(struct session *s)
{
    note_object(s, s->db_oid);
}

/* Waits until the recorded commits have ended. If they are slow, as when a node is unreachable, one
 * session at a time reads the catalog from storage for all that have begun to wait. */
static int wait_for_catalog(struct task *task, struct session *s, struct err *err)
{
    struct sql_node *node = s->node;
    uint64_t start_us = store_clock_us(node->store);
    uint64_t late_us = start_us + OPTIMIZATION(schema_commit_wait_us) +
                       (PUBLISH_ROUND_TRIPS * store_round_trip_us_max(node->store));

    int rc = 0;
    while (!rc && last_commit(s, s->db_oid, s->view_state.awaited_commit) &&
           node_catalog_read_at(node->catalog) <= start_us) {
        bool is_late = store_clock_us(node->store) > late_us;
        if (is_late && !atomic_exchange(&node->locks->is_reading_catalog, true)) {
            rc = node_catalog_load(task, node, err);
            atomic_store(&node->locks->is_reading_catalog, false);
        } else {
            rc = task_sleep(task, POLL_NS, err);
        }
    }
    return rc;
}

int schema_commit_await(struct task *task, struct session *s, struct err *err)
{
    schema_commit_note_tables(s);
    if (!s->view_state.awaited_commit)
        return 0;

    if (wait_for_catalog(task, s, err))
        return err->code;
    s->view_state.awaited_commit = 0;
    return 0;
}
