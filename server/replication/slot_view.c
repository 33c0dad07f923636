/* slot_view.c: makes the rows of the replication views from the stored slots. */
#include "server/replication/slot_view.h"

#include <stdlib.h>

#include "planner/catalog/system_table.h"
#include "server/builtin/host.h"
#include "server/replication/slot_owner.h"
#include "server/replication/slot_watch.h"
#include "server/session/activity.h"
#include "server/session/session_role.h"
#include "server/session/session_txid.h"

enum {
    PG_STAT_REPLICATION = 12227,
    PG_REPLICATION_SLOTS = 12257,
    PG_STAT_REPLICATION_SLOTS = 12262
};
/* Debezium requires restart_lsn to be below the last commit that it has confirmed. */
enum { RESTART_DISTANCE = 2 * KV_JOURNAL_MARGIN };

static void add_time(struct system_rows *rows, const char *column, uint64_t wall_us)
{
    if (wall_us)
        system_row_int(rows, column, (int64_t)(wall_us - SQL_EPOCH_US));
}

static void add_unless_zero(struct system_rows *rows, const char *column, uint64_t value)
{
    if (value)
        system_row_int(rows, column, (int64_t)value);
}

static int add_slot(struct task *task, struct session *s, const struct slot *slot,
                    struct system_rows *rows, struct err *err)
{
    const struct cat_object *database = catalog_view_object(&s->view, (uint32_t)slot->db_oid);
    bool is_lost = slot_is_lost(s->node, slot);
    int64_t room_bytes = 0;
    system_row_begin(rows);
    system_row_text(rows, "slot_name", slot->name);
    system_row_text(rows, "plugin", slot->plugin);
    system_row_text(rows, "slot_type", "logical");
    system_row_int(rows, "datoid", (int64_t)slot->db_oid);
    system_row_text(rows, "database", database ? database->name : NULL);
    system_row_int(rows, "temporary", (slot->flags & SLOT_TEMPORARY) != 0);
    system_row_int(rows, "active", slot->owner_pid != 0);
    add_unless_zero(rows, "active_pid", slot->owner_pid);
    add_unless_zero(rows, "confirmed_flush_lsn", slot->progress.confirmed_lsn);
    system_row_text(rows, "wal_status", is_lost ? "lost" : "reserved");
    system_row_int(rows, "two_phase", false);
    add_time(rows, "inactive_since", slot->owner_pid ? 0 : slot->released_us);
    system_row_int(rows, "conflicting", false);
    system_row_text(rows, "invalidation_reason", is_lost ? "wal_removed" : NULL);
    system_row_int(rows, "failover", (slot->flags & SLOT_FAILOVER) != 0);
    system_row_int(rows, "synced", false);
    if (is_lost)
        return 0;
    if (slot_watch_room(task, s->node, slot, &room_bytes, err))
        return err->code;
    system_row_int(rows, "catalog_xmin",
                   slot->flags & SLOT_FORMAT_2 ? TXID_AGELESS : slot_xid(&slot->progress.restart));
    add_unless_zero(rows, "restart_lsn", slot_lsn(&slot->progress.restart) - RESTART_DISTANCE);
    system_row_int(rows, "safe_wal_size", room_bytes);
    return 0;
}

static void add_statistics(const struct slot *slot, struct system_rows *rows)
{
    static const char *const zeros[] = {"spill_txns",  "spill_count",  "spill_bytes",
                                        "stream_txns", "stream_count", "stream_bytes"};
    system_row_begin(rows);
    system_row_text(rows, "slot_name", slot->name);
    for (size_t i = 0; i < sizeof zeros / sizeof *zeros; i++)
        system_row_int(rows, zeros[i], 0);
    system_row_int(rows, "total_txns", (int64_t)(slot->progress.txn_count - slot->reset_txn_count));
    system_row_int(rows, "total_bytes", (int64_t)(slot->progress.bytes - slot->reset_bytes));
    add_time(rows, "stats_reset", slot->reset_us);
}

static void add_sender(const struct session *s, const struct session_info *info,
                       const struct sender_status *status, struct arena *arena,
                       struct system_rows *rows)
{
    static const char *const lsns[] = {"write_lsn", "flush_lsn", "replay_lsn"};
    static const char *const lags[] = {"write_lag", "flush_lag", "replay_lag"};
    char host[sizeof info->client_address];
    int port;
    system_row_begin(rows);
    system_row_int(rows, "pid", info->pid);
    system_row_int(rows, "usesysid", info->role_oid);
    system_row_text(rows, "usename", info->role);
    system_row_text(rows, "application_name", info->application_name);
    if (!session_acts_as(s, ROLE_READ_ALL_STATS))
        return;
    if (host_split_address(info->client_address, host, sizeof host, &port)) {
        system_row_parsed(rows, "client_addr", host);
        system_row_int(rows, "client_port", port);
    }
    add_time(rows, "backend_start", info->connected_us);
    system_row_text(rows, "state", status->state == SENDER_CATCHUP ? "catchup" : "streaming");
    add_unless_zero(rows, "sent_lsn", status->sent_lsn);
    for (int kind = 0; kind < FEEDBACK_KINDS; kind++) {
        add_unless_zero(rows, lsns[kind], status->lsns[kind]);
        if (status->lags_us[kind])
            system_row_parsed(rows, lags[kind],
                              arena_printf(arena, "%llu microseconds",
                                           (unsigned long long)status->lags_us[kind]));
    }
    system_row_int(rows, "sync_priority", 0);
    system_row_text(rows, "sync_state", "async");
    add_time(rows, "reply_time", status->reply_us);
}

static int add_senders(struct task *task, struct session *s, const struct slot_list *slots,
                       struct system_rows *rows, struct err *err)
{
    struct session_info *sessions = NULL;
    struct arena arena;
    uint32_t count = 0;
    arena_init(&arena, &s->account);
    int rc = activity_list(task, s->node, true, &arena, &sessions, &count, err);
    for (size_t i = 0; !rc && i < slots->count; i++, task_tick(task, count / 10)) {
        const struct slot *slot = &slots->items[i];
        for (uint32_t k = 0; slot->progress.sender.state && k < count; k++)
            if (sessions[k].pid == slot->owner_pid && sessions[k].connected_us == slot->owner_us)
                add_sender(s, &sessions[k], &slot->progress.sender, &arena, rows);
    }
    arena_done(&arena);
    return rc;
}

int slot_view_add_rows(struct session *s, uint32_t table_oid, struct system_rows *rows,
                       struct err *err)
{
    struct task *task = task_running();
    struct slot_list slots;
    if (table_oid != PG_STAT_REPLICATION && table_oid != PG_REPLICATION_SLOTS &&
        table_oid != PG_STAT_REPLICATION_SLOTS)
        return 0;
    int rc = slot_list_live(task, s->node, &slots, err);
    if (!rc && slots.count && table_oid == PG_STAT_REPLICATION)
        rc = add_senders(task, s, &slots, rows, err);
    for (size_t i = 0; !rc && i < slots.count; i++) {
        if (table_oid == PG_REPLICATION_SLOTS)
            rc = add_slot(task, s, &slots.items[i], rows, err);
        else if (table_oid == PG_STAT_REPLICATION_SLOTS)
            add_statistics(&slots.items[i], rows);
    }
    free(slots.items);
    return rc;
}
