/* kv_stage.c: sends the log entries of staged tablets to their groups. See storage/kv_stage.h. */
#include "storage/txn/gateway/copy/kv_stage_int.h"

#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/runtime/fan_out.h"
#include "storage/kv_history.h"
#include "storage/kv_range.h"
#include "storage/tablet/group_recovery.h"
#include "storage/tablet/store_regions.h"
#include "storage/tablet/store_stall.h"
#include "storage/txn/entry/txn_stage.h"
#include "storage/txn/gateway/kv_batch.h"
#include "storage/txn/gateway/kv_groups.h"

#define OUTCOME_POLL_NS (20 * TXN_MS)
enum { WRITER_BYTES_MAX = 4 << 20 }; /* The entries of a writer shrink to fit into this size. */

/* The next log entry for one group. */
struct entry {
    uint32_t group;
    struct buf bytes;
    uint32_t item_count;
    storage_id last_table;
    /* The timestamp of the last version, and the place of its key in `bytes`. */
    hlc_time last_ts;
    size_t key_at, key_len;
};

struct kv_stage_writer {
    struct kv_stage stage;
    const struct kv_schema *table; /* It is NULL for entries without rows. */
    bool is_urgent;
    size_t entry_bytes;
    uint32_t entry_count;
    struct entry *entries;
    uint32_t last_group;                   /* The group of the last version, or 0. */
    uint16_t places[TXN_GROUP_ID_MAX + 1]; /* For each group, 1 + its index in `entries`, or 0. */
};

static struct entry *find_entry(struct kv_stage_writer *w, uint32_t group)
{
    assert(group <= TXN_GROUP_ID_MAX);
    if (!w->places[group]) {
        w->entries = mem_resize(w->entries, (w->entry_count + 1) * sizeof *w->entries);
        w->entries[w->entry_count++] = (struct entry){.group = group};
        w->places[group] = (uint16_t)w->entry_count;
        if (w->entry_bytes * w->entry_count > WRITER_BYTES_MAX)
            w->entry_bytes /= 2;
    }
    return &w->entries[w->places[group] - 1];
}

/* Proposes the entry until its outcome is known. */
static int propose(struct task *task, const struct kv_stage *stage, const struct entry *e,
                   uint8_t *verdict, struct err *err)
{
    struct txn_result result = {0};
    struct txn_answer answer;
    struct buf compressed = {0};
    const struct buf *body = !stage->skips_compression && txn_stage_compress(&e->bytes, &compressed)
                                 ? &compressed
                                 : &e->bytes;
    struct txn_call call = {
        .op = TXN_OP_PROPOSE, .group = e->group, .body = body->data, .body_len = body->len};
    int code = kv_send_until_known(task, stage->kv, &call, &result, err);
    if (!code && txn_answer_decode(result.body.data, result.body.len, &answer))
        *verdict = answer.verdict;
    else if (!code)
        code = err_set(err, ERR_PROTOCOL_VIOLATION, "response about staged tablets is malformed");
    buf_done(&result.body);
    buf_done(&compressed);
    return code;
}

static int send_entry(struct task *task, void *writer, uint32_t index, struct err *err)
{
    struct kv_stage_writer *w = writer;
    struct entry *e = &w->entries[index];
    unsigned long long job = w->stage.job;
    uint8_t verdict = TXN_NONE;
    if (!e->bytes.len)
        return 0;
    if (w->table && !w->is_urgent &&
        store_stall_wait(task, w->stage.kv->store, e->group, e->bytes.len, err))
        return err->code;
    do {
        if (propose(task, &w->stage, e, &verdict, err) ||
            (verdict == TXN_PREPARED && task_sleep(task, OUTCOME_POLL_NS, err)))
            return err->code;
    } while (verdict == TXN_PREPARED);
    if (verdict == TXN_NEWER) /* Some keys have moved, so the entry stays to be routed again. */
        return 0;

    buf_reset(&e->bytes);
    if (verdict == TXN_STALE)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "job %llu has ended or was resumed elsewhere", job);
    if (verdict != TXN_DONE)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "group %u has lost the new tablets of job %llu", e->group, job);
    return 0;
}

/* ---- writing rows ---- */

struct kv_stage_writer *kv_stage_writer_create(const struct kv_stage *stage,
                                               const struct kv_schema *table)
{
    struct kv_stage_writer *w = mem_zalloc(1, sizeof *w);
    w->stage = *stage;
    w->table = table;
    w->entry_bytes = (size_t)OPTIMIZATION(reshard_entry_bytes);
    return w;
}

void kv_stage_writer_set_urgent(struct kv_stage_writer *writer, bool is_urgent)
{
    writer->is_urgent = is_urgent;
}

static bool ends_with_key(const struct entry *e, const struct history_version *version)
{
    return e->bytes.len &&
           key_compare(version->key, version->key_len, e->bytes.data + e->key_at, e->key_len) == 0;
}

/* The versions of a key stay in one entry (resharding.md, T7), even if the directory changes. */
static struct entry *route_version(struct kv_stage_writer *w, uint16_t shard,
                                   const struct history_version *version)
{
    uint32_t group =
        kv_range_group_of(w->stage.kv, w->table, shard, version->key, (uint32_t)version->key_len);
    bool may_differ =
        w->last_group && w->last_group != group && kv_range_has_moved(w->stage.kv, w->table->id);
    if (!may_differ || !ends_with_key(find_entry(w, w->last_group), version))
        w->last_group = group;
    return find_entry(w, w->last_group);
}

static void append_version(struct task *task, struct kv_stage_writer *writer, struct entry *e,
                           uint16_t shard, const struct history_version *version)
{
    e->bytes.task = task;
    if (!e->bytes.len) {
        txn_stage_begin(&e->bytes, &writer->stage, TXN_STAGE_WRITE);
        txn_item_put(&e->bytes, &(struct txn_item){.storage = writer->table->id});
        e->last_ts = 0;
    }
    e->key_at = txn_stage_put_version(&e->bytes, shard, version, e->last_ts);
    e->key_len = version->key_len;
    e->last_ts = version->ts;
    e->bytes.task = NULL;
}

int kv_stage_writer_put(struct task *task, struct kv_stage_writer *writer, uint32_t shard,
                        const struct history_version *version, struct err *err)
{
    assert(shard < writer->table->n_shards && version->ts);
    assert((version->kind == HISTORY_PUT) == (version->row_len != 0));
    struct entry *e = route_version(writer, (uint16_t)shard, version);

    /* If keys are spread evenly, the other entries are nearly full too and share the round trip. */
    if (e->bytes.len >= writer->entry_bytes && !ends_with_key(e, version)) {
        if (kv_stage_writer_flush(task, writer, err))
            return err->code;
        e = route_version(writer, (uint16_t)shard, version);
    }
    append_version(task, writer, e, (uint16_t)shard, version);
    return 0;
}

/* Distributes the versions of the remaining entries again. Returns false if there are none. */
static bool route_again(struct task *task, struct kv_stage_writer *w)
{
    struct buf versions = {.task = task};
    for (struct entry *e = w->entries; w->entries && e < w->entries + w->entry_count; e++) {
        struct buf_reader in = txn_stage_versions(&e->bytes);
        buf_put(&versions, in.at, buf_reader_left(&in));
        buf_reset(&e->bytes);
    }

    bool has_versions = versions.len > 0;
    struct buf_reader in = buf_reader_of(versions.data, versions.len);
    struct history_version v = {0};
    for (uint16_t shard; txn_stage_take_version(&in, &shard, &v); task_tick(task, 1))
        append_version(task, w, route_version(w, shard, &v), shard, &v);
    buf_done(&versions);
    return has_versions;
}

/* Tests find no staged table in the catalog, so the writer moves the keys below its last one. */
static void shuffle_tablets(struct task *task, struct kv_stage_writer *w)
{
    enum { PIECES_MAX = 4 };
    struct kv *kv = w->stage.kv;
    const struct entry *e = find_entry(w, w->last_group);
    if (!e->bytes.len)
        return;

    struct arena arena;
    arena_init(&arena, NULL);
    struct kv_span below = {.end = e->bytes.data + e->key_at, .end_len = (uint32_t)e->key_len};
    struct kv_ranges pieces = kv_range_route(kv, w->table, 0, &below, &arena);
    struct kv_ranges last = {&pieces.items[pieces.count - 1], 1};

    uint32_t groups[PLACE_DATA_GROUPS_MAX], done_count;
    uint32_t count =
        store_tablespace_groups(kv->store, store_group_tablespace(kv->store, e->group), groups);
    struct err ignored;
    if (count && pieces.count < PIECES_MAX)
        (void)!kv_range_move(task, kv, last, groups[(e->group + pieces.count) % count], &done_count,
                             &ignored);
    arena_done(&arena);
}

int kv_stage_writer_flush(struct task *task, struct kv_stage_writer *writer, struct err *err)
{
    enum { DOUBLINGS_MAX = 5 };
    if (writer->last_group && OPTIMIZATION(shuffle_ranges))
        shuffle_tablets(task, writer);

    for (uint32_t attempt = 0;; attempt += attempt < DOUBLINGS_MAX) {
        if (fan_out(task, "kv_stage", writer->entry_count, send_entry, writer, err))
            return err->code;
        if (!route_again(task, writer))
            return 0;

        /* Keys in transit have no owner, and each attempt is a large log entry. */
        if (kv_range_refresh(task, writer->stage.kv, writer->table, err) ||
            (attempt && task_sleep(task, OUTCOME_POLL_NS << attempt, err)))
            return err->code;
        (void)route_again(task, writer);
    }
}

void kv_stage_writer_destroy(struct kv_stage_writer *writer)
{
    if (!writer)
        return;
    for (uint32_t i = 0; i < writer->entry_count; i++)
        buf_done(&writer->entries[i].bytes);
    free(writer->entries);
    free(writer);
}

/* ---- operations on whole tables ---- */

struct operation {
    enum txn_stage_op op;
    struct kv_tables tables;
    hlc_time ts;
    const struct buf *items; /* If not NULL, it has the encoded item of each table. */
};

static struct entry *begin_entry(struct kv_stage_writer *w, const struct operation *o,
                                 uint32_t group)
{
    struct entry *e = find_entry(w, group);
    if (!e->bytes.len) {
        txn_stage_begin(&e->bytes, &w->stage, o->op);
        if (o->ts)
            txn_command_set_ts(&e->bytes, o->ts);
        txn_command_set_items(&e->bytes, 0);
    }
    return e;
}

static void add_table(struct kv_stage_writer *w, const struct operation *o, uint32_t index)
{
    const struct kv_schema *table = o->tables.schemas[index];
    struct buf schema = {0};
    if (o->op == TXN_STAGE_CREATE && !kv_range_has_moved(w->stage.kv, table->id))
        kv_schema_encode(table, &schema);
    struct txn_item item = {
        .storage = table->id, .data = schema.data, .data_len = (uint32_t)schema.len};
    uint32_t groups[TXN_GROUP_ID_MAX], count = kv_groups_with_trees(w->stage.kv, table, groups);
    for (uint32_t i = 0; i < count; i++) {
        struct entry *e = begin_entry(w, o, groups[i]);
        if (e->last_table == table->id || o->op == TXN_STAGE_CLOSE)
            continue;
        e->last_table = table->id;
        if (o->items)
            buf_put(&e->bytes, o->items[index].data, o->items[index].len);
        else
            txn_item_put(&e->bytes, &item);
        txn_command_set_items(&e->bytes, ++e->item_count);
    }
    buf_done(&schema);
}

static int run_once(struct task *task, const struct kv_stage *stage, struct operation o,
                    struct err *err)
{
    struct kv_stage_writer *w = kv_stage_writer_create(stage, NULL);
    for (uint32_t i = 0; i < o.tables.count; i++) {
        add_table(w, &o, i);
        task_tick(task, o.tables.schemas[i]->n_shards);
    }
    if (o.op == TXN_STAGE_CLOSE && !o.tables.count)
        for (uint32_t i = 0; i < store_data_group_count(stage->kv->store); i++)
            (void)begin_entry(w, &o, PLACE_DATA_GROUP_FIRST + i);
    int code = kv_stage_writer_flush(task, w, err);
    kv_stage_writer_destroy(w);
    return code;
}

static uint64_t count_groups(struct kv *kv, struct kv_tables tables)
{
    uint32_t groups[TXN_GROUP_ID_MAX];
    uint64_t count = tables.count ? 0 : store_data_group_count(kv->store);
    for (uint32_t i = 0; i < tables.count; i++)
        count += kv_groups_with_trees(kv, tables.schemas[i], groups);
    return count;
}

/* Repeats the operation until the responses name no further groups. */
static int run(struct task *task, const struct kv_stage *stage, struct operation o, struct err *err)
{
    for (uint64_t told = 0, known; (known = count_groups(stage->kv, o.tables)) > told; told = known)
        if (run_once(task, stage, o, err))
            return err->code;
    return 0;
}

int kv_stage_create(struct task *task, const struct kv_stage *stage, struct kv_tables tables,
                    struct err *err)
{
    return run(task, stage, (struct operation){.op = TXN_STAGE_CREATE, .tables = tables}, err);
}

int kv_stage_resume(struct task *task, const struct kv_stage *stage, struct kv_tables tables,
                    struct err *err)
{
    return run(task, stage, (struct operation){.op = TXN_STAGE_RESUME, .tables = tables}, err);
}

int kv_stage_drop(struct task *task, const struct kv_stage *stage, struct kv_tables tables,
                  struct err *err)
{
    return run(task, stage, (struct operation){.op = TXN_STAGE_DROP, .tables = tables}, err);
}

int kv_stage_close(struct task *task, struct kv *kv, uint64_t job, struct kv_tables tables,
                   struct err *err)
{
    struct kv_stage stage = {.kv = kv, .job = job};
    int code = run(task, &stage, (struct operation){.op = TXN_STAGE_CLOSE, .tables = tables}, err);

    /* The directory forgets where the tablets of a dropped table have been. */
    if (!code && tables.count && kv_range_move_count(kv))
        code = run(task, &stage, (struct operation){.op = TXN_STAGE_CLOSE}, err);
    return code;
}

int kv_stage_hold(struct task *task, const struct kv_stage *stage, struct kv_tables sources,
                  hlc_time ts, struct err *err)
{
    struct operation hold = {.op = TXN_STAGE_HOLD_TABLES, .tables = sources, .ts = ts};
    return run(task, stage, hold, err);
}

/* A recovered group that has lost a moved tablet may have got the stage back with another one. */
static int check_moved_tablets(struct task *task, struct kv_txn *txn, struct kv_tables tables,
                               struct err *err)
{
    struct buf page = {0};
    int code = 0;
    for (uint32_t i = 0; store_has_recovered_group(txn->kv->store) && i < tables.count; i++) {
        const struct kv_schema *table = tables.schemas[i];
        uint16_t shard_count = kv_range_has_moved(txn->kv, table->id) ? table->n_shards : 0;
        for (uint16_t shard = 0; !code && shard < shard_count; shard++) {
            hlc_time now = hlc_now(txn->kv->hlc);
            struct history_range nothing = {now, now, now};
            code = kv_history_read(task, txn, table, shard, &nothing, &page, err);
            if (code == ERR_DATA_CORRUPTED || (!code && page.data[0] & HISTORY_DROPPED))
                code = err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                               "a recovered group has lost a new tablet of physical table %llu",
                               (unsigned long long)table->id);
        }
    }
    buf_done(&page);
    return code;
}

static int adopt(struct task *task, const struct kv_stage *stage, struct kv_txn *txn,
                 struct operation seal, bool is_rewritten, struct err *err)
{
    if (run(task, stage, seal, err) || check_moved_tablets(task, txn, seal.tables, err) ||
        kv_storages_change(task, txn, LOCK_OP_CREATE, is_rewritten, seal.tables.schemas,
                           seal.tables.count, err))
        return err->code;
    for (uint32_t i = 0; i < seal.tables.count; i++) {
        struct kv_private *adopted = kv_txn_add_private(txn, seal.tables.schemas[i]);
        adopted->plain_rows = true; /* This forbids a bulk load. */
        adopted->has_versions = seal.items != NULL;
    }
    return 0;
}

int kv_stage_adopt(struct task *task, const struct kv_stage *stage, struct kv_txn *txn,
                   struct kv_tables tables, bool is_rewritten, struct err *err)
{
    struct operation seal = {.op = TXN_STAGE_SEAL, .tables = tables};
    return adopt(task, stage, txn, seal, is_rewritten, err);
}

int kv_stage_adopt_copies(struct task *task, const struct kv_stage *stage, struct kv_txn *txn,
                          struct kv_tables tables, const struct buf *ends, struct err *err)
{
    struct operation seal = {.op = TXN_STAGE_SEAL, .tables = tables, .items = ends};
    return adopt(task, stage, txn, seal, true, err);
}
