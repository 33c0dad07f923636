/* test_kv_history_page.c: tests incremental reads and marks of a shard in several groups. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "storage/kv_hold.h"
#include "storage/kv_range.h"
#include "storage/txn/entry/txn_hold.h"
#include "storage/txn/route/txn_route.h"
#include "tests/unit/storage/kv_cluster.h"

/* The keys from 10 to 19 are in the group OTHER. */
enum { ROOT = 2, OTHER = 3, THIRD = 4, KEYS = 30 };

struct fixture {
    struct cluster cluster;
    struct task *task;
    struct kv *kv;
    struct arena arena;
    struct kv_rows_table table;
    struct buf keys[KEYS];
    uint32_t rows; /* A bit for each key in the table. */
};

static struct kv_txn *begin(struct fixture *f)
{
    struct kv_txn *txn = kv_txn_begin(f->kv, &(struct kv_txn_options){0});
    rt_ok(kv_stmt_begin(f->task, txn, NULL, 0, NULL, &(struct kv_read){0}, &err), &err);
    return txn;
}

static void set_rows(struct fixture *f, uint32_t rows)
{
    struct kv_txn *txn = begin(f);
    for (int64_t key = 0; key < KEYS; key++) {
        enum kv_write_op op = rows >> key & 1 ? KV_PUT : KV_DELETE;
        if ((rows ^ f->rows) >> key & 1)
            rt_ok(kv_rows_write(f->task, txn, &f->table, op, &key, &(uint8_t){0}, &err), &err);
    }
    rt_ok(kv_commit(f->task, txn, NULL, &err), &err);
    f->rows = rows;
}

static void move_middle(struct fixture *f, uint32_t source, uint32_t target)
{
    const struct buf *start = &f->keys[10], *end = &f->keys[20];
    struct kv_span span = {start->data, end->data, (uint32_t)start->len, (uint32_t)end->len};
    struct kv_range range = {f->table.schema.id, 0, source, span};
    for (uint32_t count = 0, attempt = 0; !count; attempt++) {
        rt_check(attempt < 1000);
        rt_ok(kv_range_move(f->task, f->kv, (struct kv_ranges){&range, 1}, target, &count, &err),
              &err);
        rt_ok(task_sleep(f->task, 10 * MS, &err), &err);
    }
    rt_ok(kv_range_refresh(f->task, f->kv, &f->table.schema, &err), &err);
}

static hlc_time mark_all_but(struct fixture *f, uint32_t group)
{
    struct history_hold hold = {.id = 1, .latest = hlc_now(f->kv->hlc)};
    struct buf skipped = {0};
    buf_put_le32(&skipped, group);
    rt_ok(kv_hold_set(f->task, f->kv, &hold, &skipped, &(bool){0}, &err), &err);
    buf_done(&skipped);
    return hold.latest;
}

static bool has_mark(struct fixture *f, uint32_t group, hlc_time mark)
{
    return txn_hold_has_mark(store_group(f->kv->store, group), mark);
}

static void raise_threshold(struct fixture *f, uint32_t group)
{
    struct buf entry = {0};
    struct txn_answer answer;
    txn_command_begin(&entry, &(struct txn_command){.kind = TXN_GC, .ts = hlc_now(f->kv->hlc)},
                      NULL);
    rt_ok(txn_send_command(f->task, f->kv, group, &entry, 0, &answer, &(uint8_t){0}, &err), &err);
    buf_done(&entry);
}

/* Returns a bit for each key up to this one. */
static uint32_t keys_up_to(const struct fixture *f, const uint8_t *key, size_t len)
{
    uint32_t bits = 0;
    for (int i = 0; i < KEYS; i++)
        bits |= (uint32_t)(key_compare(f->keys[i].data, f->keys[i].len, key, len) <= 0) << i;
    return bits;
}

/* Updates *rows as a backup would, and returns the number of versions that it has read. */
static uint32_t read_changes(struct fixture *f, hlc_time known, uint32_t *rows)
{
    struct kv_txn *txn = begin(f);
    struct history_range range = {known, known, hlc_now(f->kv->hlc)};
    struct buf page = {0};
    uint32_t count = 0, passed = 0;
    for (uint8_t flags = 0; !(flags & HISTORY_LAST);) {
        rt_ok(kv_hold_read(f->task, txn, &f->table.schema, 0, &range, 0, &page, &err), &err);
        struct buf_reader in = buf_reader_of(page.data, page.len);
        flags = buf_take_u8(&in);
        rt_check(buf_reader_left(&in) || flags & HISTORY_LAST);
        range.floor = flags & HISTORY_COLLECTED ? range.ts : range.floor;
        bool compares = range.floor != known && !(flags & HISTORY_CHANGES_ONLY);

        for (struct history_version v; history_take(&in, &v); count++) {
            uint32_t reached = keys_up_to(f, v.key, v.key_len), bit = (reached + 1) / 2;
            *rows &= compares ? ~(reached & ~passed & ~bit) : UINT32_MAX;
            *rows &= v.kind == HISTORY_DELETE ? ~bit : UINT32_MAX;
            *rows |= v.kind == HISTORY_PUT ? bit : 0;
            passed = reached;
            range = (struct history_range){known, range.floor, range.ts, v.ts, v.key, v.key_len};
        }
        *rows &= compares && flags & HISTORY_LAST ? passed : UINT32_MAX;
    }
    buf_done(&page);
    kv_abort(f->task, txn);
    return count;
}

/* The group without the mark is compared, and the other one sends only its changes. */
static void check_mixed_pages(struct fixture *f, uint32_t unmarked, uint32_t version_count_max)
{
    static const uint32_t deleted[] = {0,       1 << 9,  1 << 10, 1 << 19,
                                       1 << 20, 1 << 29, 0x3ff,   0x3ff << 10};
    for (size_t i = 0; i < sizeof deleted / sizeof *deleted; i++) {
        set_rows(f, (1U << KEYS) - 1);
        uint32_t rows = f->rows;
        hlc_time mark = mark_all_but(f, unmarked);
        set_rows(f, rows & ~deleted[i]);

        uint32_t count = read_changes(f, mark, &rows);
        rt_check(rows == f->rows);
        rt_check(count <= version_count_max + __builtin_popcount(deleted[i]));
    }
}

static void check_marks(struct fixture *f)
{
    /* A group that has missed a mark gets it before it first collects garbage. */
    hlc_time mark = mark_all_but(f, THIRD);
    while (!group_gc_threshold(store_group(f->kv->store, THIRD)))
        rt_ok(task_sleep(f->task, 10 * MS, &err), &err);
    rt_check(has_mark(f, THIRD, mark));

    /* The source's mark may still be on its way. */
    mark = mark_all_but(f, ROOT);
    move_middle(f, ROOT, THIRD);
    rt_check(has_mark(f, THIRD, mark));

    /* Here the source may have been recovered. */
    mark = mark_all_but(f, THIRD);
    raise_threshold(f, THIRD);
    move_middle(f, THIRD, OTHER);
    rt_check(!has_mark(f, OTHER, mark));
}

static bool is_loading(struct fixture *f)
{
    hlc_time mark = mark_all_but(f, 0);
    struct kv_txn *txn = begin(f);
    struct history_range range = {mark, mark, hlc_now(f->kv->hlc)};
    struct buf page = {0};
    rt_ok(kv_hold_read(f->task, txn, &f->table.schema, 0, &range, mark, &page, &err), &err);
    bool has_flag = page.data[0] & HISTORY_LOADING;

    buf_done(&page);
    kv_abort(f->task, txn);
    return has_flag;
}

/* An archive learns of a load before its commit, but not of a large transaction that is idle. */
static void check_load_flag(struct fixture *f)
{
    set_rows(f, 1);
    rt_check(!is_loading(f));

    f->kv->spill_bytes = 1;
    struct kv_txn *txn = begin(f);
    for (int64_t key = 0; !is_loading(f); key++) {
        rt_check(key < KEYS);
        rt_ok(kv_rows_write(f->task, txn, &f->table, KV_PUT, &key, &(uint8_t){0}, &err), &err);
    }

    rt_ok(task_sleep(f->task, 3000 * MS, &err), &err);
    rt_check(!is_loading(f));
    kv_abort(f->task, txn);
}

static void run_checks(struct task *task, void *arg)
{
    struct fixture f = {.task = task};
    arena_init(&f.arena, NULL);
    start_cluster(task, &f.cluster, 1, 0);
    f.kv = f.cluster.nodes[0].kv;
    for (int i = 0; i < KEYS; i++) {
        struct datum value = datum_i64(i);
        key_append(&f.keys[i], &(struct key_part){.kind = PHYS_INT64, .dec_scale = -1}, &value);
    }

    storage_id id = 0;
    rt_ok(kv_storage_id_next(task, f.kv, &id, &err), &err);
    kv_rows_table_init(&f.table, id, 1, 1);
    f.table.groups[0] = ROOT;
    f.table.schema.groups = f.table.groups;
    struct kv_txn *txn = begin(&f);
    rt_ok(kv_storage_create(task, txn, &f.table.schema, false, &f.arena, &err), &err);
    rt_ok(kv_commit(task, txn, NULL, &err), &err);

    check_marks(&f);
    check_mixed_pages(&f, 0, 0);
    check_mixed_pages(&f, OTHER, 21);
    check_mixed_pages(&f, ROOT, KEYS);
    check_load_flag(&f);

    stop_cluster(task, &f.cluster);
    for (int i = 0; i < KEYS; i++)
        buf_done(&f.keys[i]);
    arena_done(&f.arena);
}

static void test_moved_shard(void **state)
{
    rt_test_run(run_checks, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_moved_shard)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
