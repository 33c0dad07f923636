/* backup_call.c: serves the backup and restore requests that cairnctl sends over the COPY protocol.
 */
#include <stdio.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/encoding/backup_origin.h"
#include "base/encoding/backup_wire.h"
#include "base/mem_tag.h"
#include "base/runtime/fan_out.h"
#include "base/runtime/wait_event.h"
#include "server/backup/backup.h"
#include "server/backup/backup_sources.h"
#include "server/backup/backup_worker.h"
#include "server/backup/prepared_save.h"
#include "server/backup/restore/origin_rows.h"
#include "server/backup/restore_call.h"
#include "server/backup/role_call.h"
#include "server/backup/standby_call.h"
#include "server/catalog/node_catalog.h"
#include "server/job/job.h"
#include "server/job/job_archive.h"
#include "server/monitor/measurement.h"
#include "server/query/portal/portal.h"
#include "server/session/audit.h"
#include "server/session/prepared_txn.h"
#include "server/session/replication_hooks.h"
#include "server/session/session_admission.h"
#include "server/status/backup_groups.h"
#include "server/status/backup_status.h"
#include "server/status/encryption_rule.h"
#include "storage/kv_availability.h"
#include "storage/kv_counter.h"
#include "storage/kv_hold.h"
#include "storage/kv_range.h"
#include "storage/kv_recovery.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_dir.h"
#include "storage/tablet/store_regions.h"

static_assert((int)BACKUP_OBJECTS == CATALOG_OBJECT, "cairnctl sends this storage first");

struct call {
    struct task *task;
    struct session *s;
    struct buf request, answer;
    /* The transaction that holds back the garbage collection threshold. NULL before the first OPEN
     * request. */
    struct kv_txn *keeper;
    hlc_time ts; /* The timestamp of the last OPEN request. */
    /* The groups that the last OPEN request found unavailable, as a u32 each. */
    struct buf unavailable;
    struct buf passed_over; /* The same if the backup is partial, and otherwise empty. */
    struct backup_sources sources;
    struct buf offers;    /* The staged tables that jobs offered before the last OPEN. */
    struct intmap staged; /* Maps the ID of each that is not in the catalog to its schema. */
    struct restore_call *restore; /* It is NULL before the first request of a restore. */
    struct standby_call *standby; /* It is NULL before the first request of a standby. */
    bool has_ended;
    bool has_key;          /* The client has said that it encrypts what it reads. */
    bool is_audited;       /* True once this backup has been written to the audit log. */
    struct job_pace *pace; /* It is NULL before the first PACE request. */
    bool has_delegated;
    bool may_defer;             /* The request is READ_SOME. */
    uint32_t single_reads_left; /* After a long page, this many requests read only one shard. */
};

enum { SINGLE_READS = 4 * BACKUP_LANES_MAX, LANE_ROOM_BYTES = 128 << 20 };

static int refuse_request(struct err *err)
{
    err_set(err, ERR_PROTOCOL_VIOLATION, "backup request is malformed or out of sequence");
    return err_hint(
        err, "cairn_backup() is for internal use by cairnctl. See \"cairnctl backup --help\".");
}

static void put_table(struct buf *out, const struct kv_schema *schema, const char *name)
{
    buf_put_le64(out, schema->id);
    buf_put_le16(out, schema->n_shards);
    buf_put_sized(out, name, strlen(name));
}

static bool uses_any(struct kv *kv, const struct kv_schema *schema, const struct buf *groups)
{
    for (size_t at = 0; at < groups->len; at += 4)
        if (kv_schema_uses_group(kv, schema, load_le32(groups->data + at)))
            return true;
    return false;
}

/* Appends the user tables, or those with rows in `groups` if that is not NULL. The newest come
 * first, because those are the most likely to be dropped during the backup. */
static void put_user_tables(struct call *c, const struct buf *groups, struct buf *out)
{
    for (size_t i = c->sources.tables.entry_count; i-- > 0; task_tick(c->task, 10)) {
        const struct backup_source *table = c->sources.tables.entries[i].value;
        if (!groups || uses_any(c->s->node->kv, table->schema, groups))
            put_table(out, table->schema, table->name);
    }
}

/* The catalog's name table is left out, because it is derived from the objects. */
static const storage_id catalog_tables[] = {CATALOG_OBJECT, CATALOG_COUNTER, CATALOG_SEQUENCE};
enum { CATALOG_TABLE_COUNT = sizeof catalog_tables / sizeof *catalog_tables };

static void put_tables(struct call *c)
{
    for (size_t i = 0; i < CATALOG_TABLE_COUNT; i++)
        put_table(&c->answer, catalog_storage_schema(catalog_tables[i]), "");
    put_table(&c->answer, job_store_schema(), "");
    put_user_tables(c, NULL, &c->answer);
}

/* Appends what the client needs for a round. The estimates are in the order of put_tables. */
static void put_round(struct call *c)
{
    struct buf estimates = {0};
    for (size_t i = c->sources.tables.entry_count + CATALOG_TABLE_COUNT + 1; i-- > 0;) {
        uint64_t rows = 0, bytes = 0;
        if (i < c->sources.tables.entry_count) {
            const struct backup_source *table = c->sources.tables.entries[i].value;
            kv_size_est(c->s->node->kv, table->schema, &rows, &bytes);
        }
        buf_put_le64(&estimates, rows);
        buf_put_le64(&estimates, bytes);
        task_tick(c->task, 10);
    }
    buf_put_le32(&c->answer, (uint32_t)OPTIMIZATION(backup_checkpoint_ms));
    buf_put_le32(&c->answer, (uint32_t)OPTIMIZATION(backup_round_ms));
    buf_put_u8(&c->answer, OPTIMIZATION(backup_parallel_tablets) ? BACKUP_LANES_MAX : 1);
    buf_put_sized(&c->answer, c->sources.drops.data, c->sources.drops.len);
    buf_put_sized(&c->answer, estimates.data, estimates.len);
    buf_done(&estimates);
}

static void put_unavailable(struct call *c)
{
    struct buf tables = {0};
    put_user_tables(c, &c->unavailable, &tables);
    buf_put_sized(&c->answer, c->unavailable.data, c->unavailable.len);
    buf_put_sized(&c->answer, tables.data, tables.len);
    buf_done(&tables);
}

static int serve_hello(struct call *c, struct buf_reader *in)
{
    char cluster[33];
    c->has_key = buf_take_u8(in);
    store_cluster_text(store_cluster_id(c->s->node->store), cluster);
    buf_put_sized(&c->answer, cluster, strlen(cluster));
    buf_put_le32(&c->answer, store_level(c->s->node->store));
    buf_put_le64(&c->answer, hlc_make(c->s->node->boot_us, 0));
    return 0;
}

/* ---- backing up ---- */

/* Returns in *now a timestamp later than every acknowledged commit (transactions.md, R1). */
static int find_now(struct call *c, hlc_time *now, struct err *err)
{
    struct kv_txn_options options = {
        .isolation = KV_REPEATABLE_READ, .read_only = true, .class_ = TASK_BACKGROUND};
    struct kv_txn *txn = kv_txn_begin(c->s->node->kv, &options);
    struct kv_read read;
    int rc = kv_stmt_begin(c->task, txn, NULL, 0, NULL, &read, err);
    kv_abort(c->task, txn);
    if (!rc)
        *now = read.read_ts;
    return rc;
}

/* Registers the offered tables that the catalog lacks, and appends them to `out`. */
static int list_staged(struct call *c, struct buf *out, struct err *err)
{
    struct backup_staged table;
    struct buf_reader in = buf_reader_of(c->offers.data, c->offers.len);
    for (; backup_staged_take(&in, &table); task_tick(c->task, 10)) {
        struct kv_schema *schema;
        if (intmap_get(&c->sources.tables, table.storage))
            continue;
        if (kv_schema_decode(table.schema.at, buf_reader_left(&table.schema), &c->sources.arena,
                             &schema, err))
            return err->code;
        intmap_put(&c->staged, table.storage, schema);
        table.stable_ts = table.stable_ts < c->ts ? table.stable_ts : c->ts;
        backup_staged_put(out, &table);
    }
    return 0;
}

/* Appends what only the response to OPEN_INDEXED has. */
static int put_origin(struct call *c, struct err *err)
{
    struct prepared_txn_info *prepared;
    struct buf names = {0}, staged = {0};
    uint32_t count = 0;
    bool loses_prepared = store_level(c->s->node->store) < BACKUP_PREPARED_LEVEL;
    int rc = loses_prepared
                 ? prepared_txn_list(c->task, c->s, &c->sources.arena, &prepared, &count, err)
                 : 0;
    for (uint32_t i = 0; !rc && i < count; i++)
        buf_put_sized(&names, prepared[i].name, strlen(prepared[i].name));
    if (!rc)
        rc = list_staged(c, &staged, err);
    struct backup_origin origin = {.generation = c->sources.generation,
                                   .is_primary = c->sources.role == CLUSTER_PRIMARY,
                                   .is_final = c->sources.is_final,
                                   .prepared = buf_reader_of(names.data, names.len),
                                   .staged = buf_reader_of(staged.data, staged.len)};
    buf_put_le32(&c->answer, c->sources.index_count);
    backup_origin_put(&c->answer, &origin);
    buf_done(&names);
    buf_done(&staged);
    return rc;
}

/* Sets c->ts to `ts`, or to the current time if `ts` is 0. Keeps the history since *floor, which
 * defaults to c->ts. */
static int choose_timestamp(struct call *c, hlc_time ts, bool needs_all, hlc_time *floor,
                            struct err *err)
{
    hlc_time now = 0;
    buf_reset(&c->unavailable);
    if (needs_all ? find_now(c, &now, err)
                  : kv_history_now(c->task, c->keeper, &now, &c->unavailable, err))
        return err->code;

    c->ts = ts ? ts : now;
    *floor = *floor ? *floor : c->ts;
    if (c->ts > now || *floor > c->ts)
        return err_set(err, ERR_SERIALIZATION_FAILURE,
                       "the cluster's clock is earlier than the latest time in the backup");
    kv_history_keep(c->keeper, *floor);
    return 0;
}

static int serve_open(struct call *c, uint8_t request, struct buf_reader *in, struct err *err)
{
    struct kv_txn_options options = {.read_only = true, .class_ = TASK_BACKGROUND};
    hlc_time floor = buf_take_le64(in), ts = buf_take_le64(in);
    bool has_indexes = request == BACKUP_ASK_OPEN_INDEXED;
    bool needs_all = has_indexes || !buf_take_u8(in);
    bool is_partial = !needs_all && buf_take_u8(in);
    if (in->bad || c->restore)
        return refuse_request(err);
    if (!c->keeper && !c->has_key && encryption_rule_check_plain_backup(c->task, c->s->node, err))
        return err->code;

    if (!c->keeper)
        c->keeper = kv_txn_begin(c->s->node->kv, &options);
    kv_history_keep(c->keeper, floor ? floor : ts);
    /* The backup then holds the exact value of a sequence that is not in use, not its ceiling. */
    if (!ts)
        kv_counters_write_back(c->task, c->s->node->kv);
    if (!ts && prepared_save_missing(c->task, c->s->node, !needs_all, err))
        return err->code;
    if (!ts && has_indexes)
        c->s->node->replication->archive_lsn(c->task, c->s->node);
    /* The offers come before the timestamp, so the catalog has a table whose offer has ended. */
    if (has_indexes && job_archive_list(c->task, c->s->node, &c->offers, err))
        return err->code;
    intmap_done(&c->staged);
    intmap_init(&c->staged);
    if (choose_timestamp(c, ts, needs_all, &floor, err))
        return err->code;

    buf_reset(&c->passed_over);
    if (is_partial)
        buf_put(&c->passed_over, c->unavailable.data, c->unavailable.len);
    /* The sources must wait for the same schema changes as the READ of the objects will. */
    struct backup_sources_request wanted = {c->keeper, &c->passed_over,     floor,
                                            c->ts,     !c->passed_over.len, has_indexes};
    if (backup_sources_read(c->task, &c->sources, &wanted, err))
        return err->code;

    buf_put_le64(&c->answer, c->ts);
    buf_put_le64(&c->answer, c->sources.from);
    if (!needs_all)
        put_unavailable(c);
    put_round(c);
    if (has_indexes && put_origin(c, err))
        return err->code;
    put_tables(c);
    return 0;
}

struct read {
    const struct call *call;
    const struct kv_schema *schema;
    uint16_t shard;
    struct history_range range;
    struct buf page;
    hlc_time mark;
    bool is_gone; /* The table was staged when the round began on another node. */
};

/* Returns false if the request is malformed, or does not belong to the last OPEN. */
static bool take_read(const struct call *c, struct buf_reader *in, hlc_time mark, struct read *out)
{
    storage_id id = buf_take_le64(in);
    const struct backup_source *table = intmap_get(&c->sources.tables, id);
    *out = (struct read){c, table ? table->schema : intmap_get(&c->staged, id), buf_take_le16(in)};
    if (id >= CATALOG_OBJECT && id <= CATALOG_SEQUENCE)
        out->schema = catalog_storage_schema(id);
    if (id == BACKUP_ORIGINS)
        out->schema = job_store_schema();
    out->mark = mark;
    out->is_gone = mark && !out->schema;
    return history_range_take(in, &out->range) && out->range.ts == c->ts &&
           (out->schema ? out->shard < out->schema->n_shards : out->is_gone);
}

static int read_versions(struct task *task, const struct read *r, bool is_held, struct buf *page,
                         struct err *err)
{
    const struct call *c = r->call;
    if (is_held)
        return kv_hold_read(task, c->keeper, r->schema, r->shard, &r->range, r->mark, page, err);
    return kv_history_read_without(task, c->keeper, &c->passed_over, r->schema, r->shard, &r->range,
                                   page, err);
}

static int read_page(struct task *task, const struct read *r, bool is_held, struct buf *page,
                     struct err *err)
{
    if (r->schema->id != BACKUP_ORIGINS)
        return read_versions(task, r, is_held, page, err);

    bool has_table = false;
    if (job_store_exists(task, r->call->s->node, &has_table, err))
        return err->code;
    if (!has_table) {
        buf_put_u8(page, HISTORY_LAST);
        return 0;
    }

    struct read rest = *r;
    struct buf key = {0}, versions = {0};
    int rc;
    origin_rows_narrow(&rest.range, &key);
    do {
        buf_reset(&versions);
        rc = read_versions(task, &rest, is_held, &versions, err);
    } while (!rc && !origin_rows_select(&versions, &rest.range, &key, page));
    buf_done(&versions);
    buf_done(&key);
    return rc;
}

static int serve_read(struct call *c, struct buf_reader *in, struct err *err)
{
    struct read r;
    if (!take_read(c, in, 0, &r))
        return refuse_request(err);
    return read_page(c->task, &r, false, &c->answer, err);
}

static int read_lane(struct task *task, void *reads, uint32_t index, struct err *err)
{
    struct read *r = (struct read *)reads + index;
    if (r->is_gone)
        buf_put_u8(&r->page, HISTORY_DROPPED | HISTORY_LAST);
    int rc = r->is_gone ? 0 : read_page(task, r, true, &r->page, err);
    mem_tag_buf(BUDGET_STATEMENTS, &r->page);
    return rc;
}

/* Returns false if the end is malformed, or does not follow the range's position. */
static bool take_end(struct buf_reader *in, struct history_range *range)
{
    const uint8_t *end = buf_take_sized(in, &range->end_len);
    if (in->bad || !range->end_len)
        return !in->bad;
    range->end = end;
    return key_compare(range->after, range->after_len, end, range->end_len) < 0;
}

/* Moves the pages to the response, and frees them. A full response defers the rest. */
static void put_pages(struct call *c, struct read *reads, uint32_t count)
{
    size_t bytes_max = (size_t)OPTIMIZATION(backup_response_bytes);
    c->answer.task = c->task;
    for (struct read *r = reads; r < reads + count; r++) {
        bool is_deferred = c->may_defer && r > reads && c->answer.len >= bytes_max;
        if (!is_deferred)
            buf_put_sized(&c->answer, r->page.data, r->page.len);
        if (r->page.len >= bytes_max)
            c->single_reads_left = SINGLE_READS;
        buf_done(&r->page);
    }
    c->answer.task = NULL;
}

/* The size of a page is unknown until it has been read, so each lane needs room for a long row. */
static uint32_t choose_lane_count(struct call *c)
{
    if (c->single_reads_left) {
        c->single_reads_left--;
        return 1;
    }

    uint64_t limit = mem_budget_limit(), resident = mem_budget_resident();
    uint32_t count = BACKUP_LANES_MAX;
    while (limit && count > 1 && resident + ((uint64_t)count * LANE_ROOM_BYTES) > limit)
        count--;
    return count;
}

static int serve_read_held(struct call *c, struct buf_reader *in, hlc_time mark, bool has_ends,
                           struct err *err)
{
    struct read reads[BACKUP_LANES_MAX];
    uint32_t count = 0;
    for (; buf_reader_left(in); count++)
        if (count == BACKUP_LANES_MAX || !take_read(c, in, mark, &reads[count]) ||
            (has_ends && !take_end(in, &reads[count].range)))
            return refuse_request(err);

    uint32_t count_max = c->may_defer ? choose_lane_count(c) : count;
    count = count < count_max ? count : count_max;
    int rc = fan_out(c->task, "backup_read", count, read_lane, reads, err);
    put_pages(c, reads, count);
    return rc;
}

static void put_splits(struct buf *out, struct kv_ranges tablets)
{
    buf_put_le64(out, tablets.items->storage);
    buf_put_le16(out, tablets.items->shard);
    size_t begun = buf_begin_sized(out);
    for (uint32_t i = 1; i < tablets.count; i++)
        buf_put_sized(out, tablets.items[i].span.start, tablets.items[i].span.start_len);
    buf_end_sized(out, begun);
}

static int serve_splits(struct call *c, struct err *err)
{
    if (!c->keeper)
        return refuse_request(err);

    struct arena arena;
    arena_init(&arena, NULL);
    size_t begun = buf_begin_sized(&c->answer);
    for (size_t i = 0; i < c->sources.tables.entry_count; i++) {
        const struct backup_source *table = c->sources.tables.entries[i].value;
        for (uint16_t shard = 0; shard < table->schema->n_shards; shard++) {
            struct kv_ranges tablets = kv_range_list(c->s->node->kv, table->schema, shard, &arena);
            if (tablets.count > 1)
                put_splits(&c->answer, tablets);
            task_tick(c->task, 10 * tablets.count);
            arena_reset(&arena);
        }
    }
    buf_end_sized(&c->answer, begun);
    arena_done(&arena);

    bool is_alone = node_set_count(store_nodes(c->s->node->store)) == 1;
    buf_put_le64(&c->answer, is_alone ? UINT64_MAX : (uint64_t)OPTIMIZATION(backup_worker_bytes));
    return 0;
}

static int serve_leaders(struct call *c, struct buf_reader *in, struct err *err)
{
    const struct sql_node *node = c->s->node;
    if (!c->keeper)
        return refuse_request(err);

    size_t begun = buf_begin_sized(&c->answer);
    for (uint32_t id = 0; (id = node_set_next(store_nodes(node->store), id));)
        if (store_node_alive(node->store, id))
            buf_put_le32(&c->answer, id);
    buf_end_sized(&c->answer, begun);

    for (; buf_reader_left(in); task_tick(c->task, 10)) {
        const struct backup_source *table = intmap_get(&c->sources.tables, buf_take_le64(in));
        uint16_t shard = buf_take_le16(in);
        size_t len = 0;
        const uint8_t *key = buf_take_sized(in, &len);
        if (in->bad || !table || shard >= table->schema->n_shards)
            return refuse_request(err);

        struct store_route route;
        uint32_t group = kv_range_group_of(node->kv, table->schema, shard, key, (uint32_t)len);
        buf_put_le32(&c->answer, store_route(node->store, group, &route) ? route.leader_node : 0);
    }
    return 0;
}

static int serve_delegate(struct call *c, struct buf_reader *in, struct err *err)
{
    uint32_t to = buf_take_le32(in);
    bool is_member = node_set_has(store_nodes(c->s->node->store), to);
    if (in->bad || !is_member || c->restore)
        return refuse_request(err);

    c->has_delegated = true;
    backup_worker_run(c->task, c->s->node, to, *in, &c->answer);
    return task_check(c->task, err);
}

static bool is_in_tablespace(const struct call *c, const struct kv_schema *schema,
                             uint32_t tablespace)
{
    task_tick(c->task, 1);
    return schema->groups &&
           store_group_tablespace(c->s->node->store, schema->groups[0]) == tablespace;
}

/* A round also reads tables that the catalog no longer has, or does not have yet. */
static bool needs_tablespace(const struct call *c, uint32_t tablespace)
{
    if (!c->keeper)
        return backup_groups_needs_tablespace(c->s->node, tablespace);

    for (size_t i = 0; i < c->sources.tables.entry_count; i++) {
        const struct backup_source *table = c->sources.tables.entries[i].value;
        if (is_in_tablespace(c, table->schema, tablespace))
            return true;
    }
    for (size_t i = 0; i < c->staged.entry_count; i++)
        if (is_in_tablespace(c, c->staged.entries[i].value, tablespace))
            return true;
    return false;
}

/* Appends the groups that a hold leaves out (kv_hold.h, rule 7). */
static void list_skipped_groups(const struct call *c, struct buf *out)
{
    const struct sql_node *node = c->s->node;
    buf_put(out, c->unavailable.data, c->unavailable.len);
    for (uint32_t group = 1; group <= store_group_count(node->store); group++) {
        uint32_t tablespace = store_group_tablespace(node->store, group);
        if (tablespace == TABLESPACE_DEFAULT || kv_group_has_leader(node->kv, group))
            continue;
        if (!needs_tablespace(c, tablespace) && !kv_group_is_available(c->task, node->kv, group))
            buf_put_le32(out, group);
    }
}

static int serve_hold(struct call *c, struct buf_reader *in, struct err *err)
{
    struct history_hold hold;
    bool is_intact = false;
    if (!history_hold_take(in, &hold) || c->restore)
        return refuse_request(err);

    struct buf skipped = {0};
    list_skipped_groups(c, &skipped);
    int rc = kv_hold_set(c->task, c->s->node->kv, &hold, &skipped, &is_intact, err);
    buf_done(&skipped);
    buf_put_u8(&c->answer, is_intact);
    return rc;
}

static int serve_bound(struct call *c, struct err *err)
{
    if (!c->keeper)
        return refuse_request(err);
    kv_history_bound(c->keeper, c->ts);
    return 0;
}

static int serve_pace(struct call *c, struct buf_reader *in, struct err *err)
{
    uint8_t percent = buf_take_u8(in);
    if (!c->keeper || !percent || percent > 100)
        return refuse_request(err);

    if (!c->pace)
        c->pace = job_pace_create();
    if (job_pace_raise(c->task, c->s->node, c->pace, &percent, err))
        return err->code;
    buf_put_u8(&c->answer, percent);
    return 0;
}

struct note {
    const struct call *call;
    char place[600];
};

static void take_note(struct task *task, void *arg)
{
    const struct note *note = arg;
    backup_status_note(note->call->s->node, BACKUP_EVENT_TAKEN, hlc_micros(note->call->ts),
                       note->place);
}

static int serve_note(struct call *c, struct buf_reader *in, struct err *err)
{
    struct note note = {.call = c};
    size_t len;
    const uint8_t *place = buf_take_sized(in, &len);
    if (!place || !c->ts)
        return refuse_request(err);
    memcpy(note.place, place, len < sizeof note.place ? len : sizeof note.place - 1);
    core_call(c->task, c->s->node->runtime->cores[0], TASK_TXN, take_note, &note);
    return 0;
}

/* A switchover waits for the first round after the last commit of a demoted cluster. The old
 * primary then waits for the first round of the new generation. */
static bool needs_final_round(const struct call *c)
{
    struct cluster_role role;
    struct catalog *catalog = node_catalog_get(c->s->node->catalog, NULL);
    cluster_role_read(catalog, &role);
    catalog_unref(catalog);
    return (role.kind == CLUSTER_DEMOTED && role.final_ts && !c->sources.is_final) ||
           role.generation > c->sources.generation;
}

static int serve_indexed(struct call *c, uint8_t request, struct buf_reader *in, struct err *err)
{
    if (!c->keeper)
        return refuse_request(err);
    if (request == BACKUP_ASK_READ_MARKED)
        return serve_read_held(c, in, buf_take_le64(in), false, err);
    if (request == BACKUP_ASK_COPIED)
        return job_archive_report(c->task, c->s->node, *in, err);

    const struct backup_status *status = c->s->node->backups;
    bool is_awaited = status && hlc_micros(c->ts) <= hlc_micros(atomic_load(&status->due_ts));
    buf_put_u8(&c->answer, is_awaited || needs_final_round(c));
    return 0;
}

/* ---- the request loop ---- */

static int serve_streams(struct call *c, uint8_t request, struct buf_reader in, struct err *err)
{
    struct sql_node *node = c->s->node;
    if (c->keeper || c->restore)
        return refuse_request(err);
    if (request == BACKUP_ASK_STAGE_STREAMS)
        return node->replication->stage_streams(c->task, node, in, err);
    return node->replication->list_streams(c->task, node, &c->answer, err);
}

static bool reads_lanes(uint8_t request)
{
    return request == BACKUP_ASK_READ_HELD || request == BACKUP_ASK_READ_MARKED ||
           request == BACKUP_ASK_READ_PARTS;
}

static int serve(struct call *c, struct err *err)
{
    struct buf_reader in = buf_reader_of(c->request.data, c->request.len);
    uint8_t request = buf_take_u8(&in);
    c->may_defer = request == BACKUP_ASK_READ_SOME;
    if (c->may_defer)
        request = buf_take_u8(&in);
    if (c->may_defer && !reads_lanes(request))
        return refuse_request(err);

    if (standby_call_serves(request) && !c->keeper && !c->restore) {
        if (!c->standby)
            c->standby = standby_call_create(c->task, c->s, &c->answer);
        return standby_call_serve(c->standby, request, &in, err);
    }
    if (c->standby && request != BACKUP_ASK_END)
        return refuse_request(err);
    switch (request) {
    case BACKUP_ASK_HELLO:
        return serve_hello(c, &in);
    case BACKUP_ASK_OPEN_HELD:
    case BACKUP_ASK_OPEN_INDEXED:
        return serve_open(c, request, &in, err);
    case BACKUP_ASK_READ:
        return serve_read(c, &in, err);
    case BACKUP_ASK_READ_HELD:
        return serve_read_held(c, &in, 0, false, err);
    case BACKUP_ASK_READ_PARTS:
        return serve_read_held(c, &in, 0, true, err);
    case BACKUP_ASK_SPLITS:
        return serve_splits(c, err);
    case BACKUP_ASK_LEADERS:
        return serve_leaders(c, &in, err);
    case BACKUP_ASK_DELEGATE:
        return serve_delegate(c, &in, err);
    case BACKUP_ASK_READ_MARKED:
    case BACKUP_ASK_COPIED:
    case BACKUP_ASK_IS_DUE:
        return serve_indexed(c, request, &in, err);
    case BACKUP_ASK_HOLD:
        return serve_hold(c, &in, err);
    case BACKUP_ASK_BOUND:
        return serve_bound(c, err);
    case BACKUP_ASK_PACE:
        return serve_pace(c, &in, err);
    case BACKUP_ASK_NOTE:
        return serve_note(c, &in, err);
    case BACKUP_ASK_LIST_STREAMS:
    case BACKUP_ASK_STAGE_STREAMS:
        return serve_streams(c, request, in, err);
    case BACKUP_ASK_END:
        c->has_ended = true;
        return c->restore ? refuse_request(err) : 0;
    default:
        if (c->keeper)
            return refuse_request(err);
        if (!c->restore)
            c->restore = restore_call_create(c->task, c->s, &c->answer);
        return restore_call_serve(c->restore, request, &in, &c->has_ended, err);
    }
}

static void audit_call(struct call *c)
{
    struct audit_statement line = {
        .class = AUDIT_ROLE | AUDIT_READ, .command = "BACKUP", .text = ""};
    audit_statement(c->s, &line);
    c->is_audited = true;
}

static int read_request(struct call *c, struct err *err)
{
    struct session_client *client = c->s->client;
    buf_reset(&c->request);
    buf_reset(&c->answer);
    int rc = client->ops->copy_in_begin(c->task, client, COPY_BINARY, 0, err);
    for (bool end = false; !rc && !end;)
        rc = c->request.len > BACKUP_BYTES_MAX
                 ? refuse_request(err)
                 : client->ops->copy_in(c->task, client, &c->request, &end, err);
    return rc;
}

/* An archive stays connected for days. Its session is shown as idle between requests, so that
 * monitors do not take it for one long statement and transaction. */
static int await_backup_request(struct call *c, struct err *err)
{
    struct session *s = c->s;
    mono_ns idle_since = env_mono_ns(c->task->env);
    uint8_t outer = wait_event_begin(c->task, WAIT_EVENT_NEXT_REQUEST);
    s->transaction_us = 0;
    int rc = read_request(c, err);
    wait_event_end(c->task, outer);
    measurement_exclude(s, env_mono_ns(c->task->env) - idle_since);
    s->statement_us = s->activity_us = env_wall_us(c->task->env);
    return rc;
}

static int serve_one_request(struct call *c, struct err *err)
{
    struct session_client *client = c->s->client;
    bool may_idle = c->keeper || c->standby || c->has_delegated;
    int rc = may_idle ? await_backup_request(c, err) : read_request(c, err);
    /* A schedule stops its archive by ending the process. Only a restore leaves work undone. */
    if (rc == ERR_CONNECTION_FAILURE && !c->restore) {
        c->has_ended = true;
        return 0;
    }
    if (rc || task_check(c->task, err) || serve(c, err))
        return err->code;
    /* The audit record is written before any data leaves the node. */
    if (c->keeper && !c->is_audited)
        audit_call(c);

    /* A client that stops reading a long response must not cost other sessions their memory. */
    bool is_long = c->answer.len >= (size_t)OPTIMIZATION(backup_response_bytes);
    c->s->share->is_spared &= !is_long;
    client->ops->copy_out_begin(client, COPY_BINARY, 0);
    rc = client->ops->copy_out(c->task, client, c->answer.data, c->answer.len, err);
    if (!rc)
        client->ops->copy_out_end(client);
    /* An archive's session lasts for days, and must not keep the room of its longest row. */
    if (is_long)
        buf_done(&c->answer);
    return rc;
}

bool backup_call_is(const struct ast_node *stmt)
{
    const struct ast_func_call *f = ast_is(call_stmt, stmt) ? ast_to(call_stmt, stmt)->call : NULL;
    if (role_call_is(stmt))
        return true;
    return f && ast_count(f->name) == 1 && !ast_count(f->args) &&
           strcmp(ast_string_at(f->name, 0), "cairn_backup") == 0;
}

int backup_call_run(struct task *task, struct utility_run *u, struct err *err)
{
    if (role_call_is(u->node))
        return role_call_run(task, u, err);
    struct call c = {.task = task, .s = u->s, .request = {.task = task}};
    const struct cat_object *role = catalog_view_object(&u->s->view, u->s->role_oid);
    if (!role || !role->role || !role->role->superuser)
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "must be superuser to back up or restore");
    int rc = session_forbid_block(u->s, "CALL cairn_backup()", err);
    backup_sources_init(&c.sources);
    intmap_init(&c.staged);
    while (!rc && !c.has_ended) {
        u->s->share->is_spared = !c.restore && !c.standby;
        rc = serve_one_request(&c, err);
    }
    /* The statement must not commit a part of a step. */
    if (!rc && standby_call_is_in_step(c.standby))
        rc = err_set(err, ERR_CONNECTION_FAILURE, "the follower has ended within a step");
    standby_call_destroy(c.standby);
    if (c.restore)
        restore_call_destroy(c.restore, rc ? err : NULL);
    if (c.keeper)
        kv_abort(task, c.keeper);
    backup_sources_done(&c.sources);
    intmap_done(&c.staged);
    free(c.pace);
    buf_done(&c.offers);
    buf_done(&c.passed_over);
    buf_done(&c.request);
    buf_done(&c.answer);
    buf_done(&c.unavailable);
    return rc;
}
