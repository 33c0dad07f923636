/* slot_capture.c: sets the capture level of a database, and accounts for uncaptured writes. */
#include "server/replication/slot_capture.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "planner/catalog/publication/capture_spec.h"
#include "server/replication/plugin.h"
#include "server/schema/ddl_database_option.h"
#include "server/statement/statement.h"
#include "storage/kv_full_disk.h"

enum { ATTEMPTS_MAX = 20, RETRY_MS = 20 };

enum capture_level slot_capture_needed(const struct slot_list *slots, uint32_t db_oid)
{
    enum capture_level level = CAPTURE_NONE;
    bool has_old_slot = false;
    for (size_t i = 0; i < slots->count; i++) {
        const struct slot *slot = &slots->items[i];
        if (slot->db_oid != db_oid || (slot->flags & SLOT_LOST))
            continue;
        has_old_slot |= !(slot->flags & SLOT_FORMAT_2);
        if (plugin_capture_level(slot->plugin) > level)
            level = plugin_capture_level(slot->plugin);
    }
    return level == CAPTURE_NONE || has_old_slot ? level : level | CAPTURE_FORMAT_2;
}

int slot_capture_store(struct ddl *d, const struct slot_list *slots, uint32_t db_oid,
                       struct err *err)
{
    if (ddl_own(d, db_oid, err))
        return err->code;
    const struct cat_object *old = catalog_view_object(d->view, db_oid);
    if (!old)
        return 0;

    struct cat_object *copy = cat_object_copy(old);
    struct database_attributes attributes = database_attributes_get(old);
    attributes.capture = slot_capture_needed(slots, db_oid);
    database_attributes_set(copy, attributes);
    return ddl_put(d, old, copy, err);
}

/* The slots are read under the lock of the database's row, so the last update has seen them all. An
 * unchanged level is stored too, because its first commit may not have reached every node yet. */
static int store_level_of_slots(struct ddl *d, struct err *err)
{
    uint32_t db_oid = d->s->db_oid;
    struct slot_list slots;
    if (ddl_begin(d, err) || ddl_own(d, db_oid, err))
        return err->code;
    int rc = slot_store_list(d->task, d->s->node, &slots, err);
    if (!rc)
        rc = slot_capture_store(d, &slots, db_oid, err);
    free(slots.items);
    return rc;
}

static int transact(struct task *task, struct session *s, void *uses_reserve, struct err *err)
{
    struct command_result result = {0};
    struct arena arena;
    struct ddl d = {.task = task, .s = s, .arena = &arena, .result = &result};
    session_message_begin(task, s, NULL, 0);
    txn_enter(s, false);
    s->txn.isolation = KV_READ_COMMITTED;
    s->txn.read_only = false;
    if (*(bool *)uses_reserve)
        kv_full_disk_use_reserve(session_kv(s));
    arena_init(&arena, &s->account);
    int rc = store_level_of_slots(&d, err);
    ddl_done(&d);
    if (!rc)
        rc = txn_commit(task, s, err);
    session_message_end(s, true);
    return rc;
}

/* Judges the outcome of an attempt to commit, and waits if another one is due. Otherwise the result
 * is in `failure`. */
static bool await_retry(struct task *task, uint64_t attempt, bool *uses_reserve,
                        struct err *failure)
{
    if (!failure->code && attempt == 1 && OPTIMIZATION(slot_capture_retry))
        err_set(failure, ERR_STATEMENT_COMPLETION_UNKNOWN, "a retry was forced");
    bool may_retry = failure->code == ERR_SERIALIZATION_FAILURE ||
                     failure->code == ERR_STATEMENT_COMPLETION_UNKNOWN ||
                     (failure->code == ERR_DISK_FULL && !*uses_reserve);
    *uses_reserve |= failure->code == ERR_DISK_FULL;
    return may_retry && attempt < ATTEMPTS_MAX &&
           !task_sleep(task, attempt * RETRY_MS * SLOT_MS, failure);
}

int slot_capture_update(struct task *task, struct sql_node *node, uint32_t db_oid, struct err *err)
{
    bool uses_reserve = false;
    struct err failure;
    uint64_t attempt = 0;
    do {
        if (internal_session_call(task, node, db_oid, transact, &uses_reserve, &failure, err))
            return err->code;
    } while (await_retry(task, ++attempt, &uses_reserve, &failure));
    if (failure.code)
        *err = failure;
    return failure.code;
}

int slot_capture_advance(struct task *task, struct sql_node *node, hlc_time written_ts,
                         struct err *err)
{
    bool uses_reserve = false;
    uint64_t attempt = 0;
    do {
        if (!kv_journal_catch_up(task, node->kv, written_ts, CATALOG_SEQUENCE, uses_reserve, err))
            err_clear(err);
    } while (await_retry(task, ++attempt, &uses_reserve, err));
    return err->code;
}
