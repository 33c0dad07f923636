/* slot_create.c: reserves a slot, turns on capture, waits for earlier writers, and picks the
 * start. */
#include "server/replication/slot_create.h"

#include <stdio.h>
#include <stdlib.h>

#include "server/job/job_store.h"
#include "server/lock/object_users.h"
#include "server/replication/lsn_align.h"
#include "server/replication/plugin.h"
#include "server/replication/slot_capture.h"
#include "server/replication/slot_watch.h"
#include "server/session/prepared_txn.h"
#include "server/session/session_standby.h"
#include "storage/tablet/group_recovery.h"
#include "storage/tablet/store.h"

enum { PREPARED_POLL_MS = 100 };
/* At this rate from 2025 on, LSNs stay below 2^53 until 2042, so a double holds them exactly. */
enum { LSNS_PER_US = 16 };
#define LSN_EPOCH_US UINT64_C(1735689600000000)

static int check_name(const char *name, struct err *err)
{
    if (!*name)
        return err_set(err, ERR_INVALID_NAME, "replication slot name \"\" is too short");
    if (!name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_")])
        return 0;
    err_set(err, ERR_INVALID_NAME, "replication slot name \"%s\" contains invalid character", name);
    return err_hint(err, "Replication slot names may only contain lower case letters, numbers, and "
                         "the underscore character.");
}

static int check_request(struct session *s, const struct slot_request *r, struct err *err)
{
    if (check_name(r->name, err) || !plugin_find(r->plugin, err))
        return err->code;
    if (r->source && plugin_capture_level(r->plugin) > plugin_capture_level(r->source->plugin))
        return session_unsupported(
            err, "copying a pgoutput slot to a plugin that decodes unpublished tables");
    if (!r->source && object_may_have_written(s))
        return err_set(
            err, ERR_ACTIVE_SQL_TRANSACTION,
            "cannot create logical replication slot in transaction that has performed writes");
    return r->source ? slot_check_readable(s, r->source, err) : 0;
}

static int await_finished(struct task *task, struct session *s,
                          const struct prepared_txn_info *awaited, struct err *err)
{
    for (;;) {
        struct arena arena;
        struct prepared_txn_info *all = NULL;
        uint32_t count = 0;
        bool is_open = false;
        arena_init(&arena, &s->account);
        int rc = prepared_txn_list(task, s, &arena, &all, &count, err);
        for (uint32_t i = 0; !rc && i < count; i++)
            is_open |= all[i].prepared_us == awaited->prepared_us &&
                       strcmp(all[i].name, awaited->name) == 0;
        arena_done(&arena);
        if (!is_open)
            return rc;
        if (task_sleep(task, PREPARED_POLL_MS * SLOT_MS, err))
            return err->code;
    }
}

static int await_prepared(struct task *task, struct session *s, struct err *err)
{
    struct arena arena;
    struct prepared_txn_info *all = NULL;
    uint32_t count = 0;
    arena_init(&arena, &s->account);
    int rc = prepared_txn_list(task, s, &arena, &all, &count, err);
    for (uint32_t i = 0; !rc && i < count; i++)
        if (all[i].db_oid == s->db_oid)
            rc = await_finished(task, s, &all[i], err);
    arena_done(&arena);
    return rc;
}

bool slot_create_has_valid_slot(struct sql_node *node, const struct slot_list *slots)
{
    for (size_t i = 0; i < slots->count; i++)
        if (!slot_watch_is_lost(node, &slots->items[i]))
            return true;
    return false;
}

uint64_t slot_create_gap_to_clock(const struct kv_journal_position *end)
{
    uint64_t now_us = hlc_micros(kv_journal_position_ts(end));
    uint64_t target = now_us > LSN_EPOCH_US ? (now_us - LSN_EPOCH_US) * LSNS_PER_US : 0;
    return target > end->lsn ? target - end->lsn : 0;
}

/* Holds the floor at the end of the journal. The only valid slot also moves that end (J10). */
static int reserve(struct job_txn *t, const struct slot_list *slots, struct slot *slot,
                   struct err *err)
{
    struct kv_journal_position *end = &slot->progress.restart;
    int rc = slot_current_position(t->task, t->node, slot->db_oid, end, err);
    if (rc)
        return rc;
    slot->flags |= SLOT_FORMAT_2;
    if (slot_create_has_valid_slot(t->node, slots))
        return 0;
    uint64_t gap = slot_create_gap_to_clock(end);
    end->lsn += gap;
    return kv_journal_skip(t->task, t->kv, gap, err);
}

static int choose_start(struct task *task, struct session *s, struct kv_txn *snapshot,
                        struct kv_journal_position *start, struct err *err)
{
    struct kv_read read;
    if (slot_capture_update(task, s->node, s->db_oid, err) || object_await_writers(task, s, err) ||
        await_prepared(task, s, err) || slot_capture_advance(task, s->node, HLC_MAX, err) ||
        lsn_align_database(task, s->node, s->db_oid, err))
        return err->code;
    if (!snapshot)
        return slot_current_position(task, s->node, s->db_oid, start, err);
    int rc = kv_stmt_begin(task, snapshot, NULL, 0, NULL, &read, err);
    return rc ? rc : kv_journal_position_at(task, s->node->kv, s->db_oid, read.read_ts, start, err);
}

int slot_create(struct task *task, struct session *s, const struct slot_request *request,
                uint64_t *lsn, struct err *err)
{
    struct sql_node *node = s->node;
    struct slot slot = {.db_oid = s->db_oid,
                        .flags = request->flags,
                        .cluster = slot_history_id(node),
                        .recovery_count = store_recovery_count(node->store),
                        .owner_pid = s->pid,
                        .owner_us = s->connected_us,
                        .created_us = env_wall_us(node->env)};
    struct slot_list live;
    if (sql_node_is_in_recovery(node))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "logical decoding cannot be used while in recovery");
    if (check_request(s, request, err))
        return err->code;
    snprintf(slot.name, sizeof slot.name, "%s", request->name);
    snprintf(slot.plugin, sizeof slot.plugin, "%s", request->plugin);
    env_random(node->env, &slot.id, sizeof slot.id);
    slot.id |= 1;
    int rc = slot_list_live(task, node, &live, err); /* This frees the names of leftovers. */
    free(live.items);
    if (rc)
        return rc;
    s->replication.slot_changes++;
    rc = slot_store_insert(task, node, &slot, request->source ? request->source->name : NULL,
                           reserve, err);
    slot_watch_wake(node);
    if (!rc && !request->source) {
        rc = choose_start(task, s, request->snapshot, &slot.progress.restart, err);
        slot.progress.confirmed_lsn = slot_lsn(&slot.progress.restart);
    }
    if (!rc)
        rc = slot_save(task, s, &slot, false, err);
    slot.flags |= rc ? 0 : SLOT_READY;
    *lsn = slot.progress.confirmed_lsn;
    return slot_give_up(task, s, &slot, rc, err);
}
