/* test_lsm_adopt.c: moves the upper keys of a table between two trees of one node. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/encoding/history.h"
#include "base/encoding/row.h"
#include "base/hash.h"
#include "storage/lsm/lsm_int.h"
#include "storage/lsm/lsm_scan_pause.h"
#include "storage/lsm/lsm_share.h"
#include "storage/lsm/lsm_span_rows.h"
#include "storage/lsm/lsm_trim.h"
#include "storage/lsm/transfer/lsm_adopt.h"
#include "storage/lsm/transfer/lsm_history.h"
#include "storage/lsm/transfer/lsm_ingest.h"
#include "tests/support/rt_test.h"

enum { STORAGE = 20000, ROWS = 60000, SPLIT = 20011, KEY_BYTES = 5, LATEST = 1000 };

static struct kv_column columns[] = {{.id = 1, .kind = PHYS_INT32, .dec_scale = -1},
                                     {.id = 2, .kind = PHYS_INT64, .dec_scale = -1}};
static struct kv_key_part key_part;
static const struct kv_schema schema = {.id = STORAGE,
                                        .home = STORAGE,
                                        .version = 1,
                                        .n_columns = 2,
                                        .n_key = 1,
                                        .n_shards = 1,
                                        .columns = columns,
                                        .key = &key_part};

static uint8_t split_key[KEY_BYTES];
static const struct kv_span tablets[] = {{split_key, split_key, 0, KEY_BYTES},
                                         {split_key, NULL, KEY_BYTES}};
static const struct lsm_spans lower = {tablets, 1}, upper = {tablets + 1, 1}, both = {tablets, 2};

struct tree {
    struct lsm_set set;
    struct lsm *lsm;
    struct lsm_spans kept;
    uint64_t applied;
};

struct fixture {
    struct task *task;
    struct lsm_node *node;
    struct tree root, guest;
    struct err err;
};

static void make_key(uint32_t number, uint8_t *key)
{
    key[0] = 0x02;
    store_be32(key + 1, number ^ 0x80000000U);
}

static hlc_time find_horizon(const struct lsm_set *set, uint64_t storage)
{
    return 0;
}

static bool find_kept(const struct lsm_set *set, struct tablet_id id, uint64_t index,
                      struct arena *arena, struct lsm_spans *out)
{
    const struct tree *tree = container_of(set, struct tree, set);
    if (tree->applied >= index)
        *out = tree->kept;
    return tree->applied >= index;
}

static void open_trees(struct fixture *f, bool is_new)
{
    struct lsm_node_config config = {
        .file_bytes_max = 16 << 10, .block_bytes_last = 4 << 10, .core_count = 1};
    rt_ok(lsm_node_open(f->task, "store", &config, &f->node, &f->err), &f->err);

    for (uint16_t group = 1; group <= 2; group++) {
        struct tree *tree = group == 1 ? &f->root : &f->guest;
        struct tablet_id id = {STORAGE, 0, group == 1 ? 0 : group};
        if (is_new)
            tree->lsm = lsm_create(f->node, f->task->core, id, group, &schema);
        else
            rt_ok(lsm_open(f->node, f->task->core, id, &tree->lsm, &f->err), &f->err);
        lsm_set_init(&tree->set, find_horizon);
        tree->set.find_kept = find_kept;
        lsm_set_add(&tree->set, tree->lsm);
    }
}

static void close_trees(struct fixture *f)
{
    lsm_close(f->task, f->root.lsm);
    lsm_close(f->task, f->guest.lsm);
    lsm_node_close(f->task, f->node);
}

static void write_to_memory(struct tree *tree, enum lsm_write_op op, uint32_t first, uint32_t end,
                            hlc_time ts)
{
    struct buf row = {0};
    tree->applied++;
    for (uint32_t number = first; number < end; number++) {
        uint8_t key[KEY_BYTES];
        struct datum value = datum_i64((int64_t)hash_u64(number, ts));
        make_key(number, key);
        buf_reset(&row);
        row_begin(&row);
        row_append(&row, 2, &value);
        struct lsm_write write = {
            op, key, KEY_BYTES, ts, op == LSM_PUT ? row.data : NULL, (uint32_t)row.len};
        lsm_write(NULL, tree->lsm, tree->applied, &write);
    }
    buf_done(&row);
}

static void write_rows(struct fixture *f, struct tree *tree, enum lsm_write_op op, uint32_t first,
                       uint32_t end, hlc_time ts)
{
    write_to_memory(tree, op, first, end, ts);
    rt_ok(lsm_flush(f->task, tree->lsm, &f->err), &f->err);
}

static void compact(struct fixture *f, struct tree *tree, hlc_time horizon)
{
    lsm_horizon_set(tree->lsm, horizon);
    rt_ok(lsm_compact(f->task, tree->lsm, &f->err), &f->err);
}

static void adopt_keys(struct fixture *f, struct tree *from, struct tree *to,
                       struct lsm_spans spans)
{
    struct lsm_snapshot *snapshot = lsm_snapshot_take(from->lsm);
    struct lsm_offer offer;
    lsm_span_rows_select_files(spans, snapshot);
    rt_check(lsm_offer_init(&offer, snapshot, lsm_id(from->lsm), spans, LATEST));
    struct buf rows = {0};
    rt_ok(lsm_history_read_spans(f->task, snapshot, spans, true, SIZE_MAX, &rows, &f->err),
          &f->err);
    offer.rows = buf_reader_of(rows.data, rows.len);

    struct lsm_adoption adoption = {spans, to->kept, to->applied, to->applied + 1};
    lsm_adopt_begin(to->lsm, adoption.index);
    rt_ok(lsm_adopt(f->task, to->lsm, &adoption, &offer, &f->err), &f->err);
    lsm_offer_done(&offer);
    buf_done(&rows);
    lsm_snapshot_release(snapshot);

    to->applied++;
    to->kept = to->kept.count ? both : spans;
    from->kept = from == &f->root ? lower : (struct lsm_spans){0};
    lsm_trim_request(from->lsm, ++from->applied);
}

static void move_keys(struct fixture *f, struct tree *from, struct tree *to, struct lsm_spans spans)
{
    adopt_keys(f, from, to, spans);
    rt_ok(lsm_flush(f->task, to->lsm, &f->err), &f->err);
}

static void trim(struct fixture *f, struct tree *tree)
{
    rt_ok(lsm_trim_prepare(f->task, tree->lsm, tree->kept, &f->err), &f->err);
}

static struct lsm_scan *open_scan(struct fixture *f, const struct tree *tree,
                                  const struct lsm_scan_spec *spec)
{
    struct lsm_snapshot *snapshot = lsm_snapshot_take(tree->lsm);
    struct lsm_scan *scan;
    rt_ok(lsm_scan_open(f->task, snapshot, spec, &scan, &f->err), &f->err);
    lsm_snapshot_release(snapshot);
    return scan;
}

static uint64_t finish_scan(struct fixture *f, struct lsm_scan *take_scan)
{
    for (uint64_t count = 0;;) {
        struct batch *batch;
        rt_ok(lsm_scan_next(f->task, take_scan, BATCH_ROWS, NULL, &batch, &f->err), &f->err);
        if (!batch) {
            lsm_scan_close(take_scan);
            return count;
        }
        count += batch_count(batch);
        batch_destroy(batch);
    }
}

/* It counts foreign rows too. */
static uint64_t count_rows(struct fixture *f, const struct tree *tree, hlc_time ts)
{
    struct lsm_scan_spec spec = {.schema = &schema, .ts = ts};
    return finish_scan(f, open_scan(f, tree, &spec));
}

static uint64_t count_written(const struct fixture *f)
{
    return f->node->compacted_out + f->node->flushed_bytes;
}

/* ---- cases ---- */

static void check_cost(struct fixture *f)
{
    uint64_t before = count_written(f);
    move_keys(f, &f->root, &f->guest, upper);
    rt_check(count_written(f) == before);

    trim(f, &f->root);
    trim(f, &f->guest);
    rt_check(count_rows(f, &f->root, LATEST) == SPLIT);
    rt_check(count_rows(f, &f->guest, LATEST) == ROWS - SPLIT);
    rt_check(count_written(f) > before);
    rt_check((count_written(f) - before) * 10 < lsm_file_bytes(f->guest.lsm));

    before = count_written(f);
    move_keys(f, &f->guest, &f->root, upper);
    trim(f, &f->guest);
    rt_check(count_written(f) == before && !lsm_file_bytes(f->guest.lsm));
    rt_check(f->root.lsm->version->n_runs == 1 && count_rows(f, &f->root, LATEST) == ROWS);
}

static void check_cut_at_bounds(struct fixture *f)
{
    f->root.kept = both;
    compact(f, &f->root, 0);
    uint64_t before = count_written(f);
    move_keys(f, &f->root, &f->guest, upper);
    trim(f, &f->root);
    trim(f, &f->guest);
    rt_check(count_written(f) == before && count_rows(f, &f->root, LATEST) == SPLIT);
}

/* Each untrimmed tree still has the rows that the other has deleted and collected. */
static void check_return(struct fixture *f)
{
    move_keys(f, &f->root, &f->guest, upper);
    write_rows(f, &f->root, LSM_DELETE, SPLIT - 3, SPLIT, 20);
    write_rows(f, &f->guest, LSM_DELETE, SPLIT, SPLIT + 5, 20);
    compact(f, &f->root, 30);
    compact(f, &f->guest, 30);
    move_keys(f, &f->guest, &f->root, upper);
    rt_check(count_rows(f, &f->root, LATEST) == ROWS - 8);

    struct buf log = {0};
    struct history_version version;
    uint32_t count = 0;
    rt_check(manifest_tombstones(f->node->manifest, lsm_id(f->root.lsm), 10, &log));
    for (struct buf_reader in = buf_reader_of(log.data, log.len); history_take(&in, &version);)
        count++;
    rt_check(count == 8);
    buf_done(&log);
}

static void check_readers(struct fixture *f)
{
    struct lsm_scan_spec spec = {.schema = &schema, .ts = LATEST, .may_pause = true};
    struct lsm_scan *scan = open_scan(f, &f->root, &spec);
    lsm_scan_pause(scan);
    move_keys(f, &f->root, &f->guest, upper);
    trim(f, &f->root);
    rt_check(finish_scan(f, scan) == ROWS);

    lsm_share(f->root.lsm, 0);
    rt_check(!lsm_take_shared(f->node, 0, lsm_id(f->guest.lsm), false));
}

static void check_restart(struct fixture *f)
{
    move_keys(f, &f->root, &f->guest, upper);
    trim(f, &f->root);
    close_trees(f);
    open_trees(f, false);
    rt_check(lsm_flushed(f->root.lsm) == f->root.applied);

    /* The state before the adoption keeps nothing. */
    f->guest.applied = f->guest.kept.count = 0;
    lsm_trim_request(f->guest.lsm, 0);
    trim(f, &f->guest);
    f->guest.applied = 1;
    f->guest.kept = upper;
    trim(f, &f->guest);
    rt_check(count_rows(f, &f->root, LATEST) == SPLIT);
    rt_check(count_rows(f, &f->guest, LATEST) == ROWS - SPLIT);
}

static void check_stamps(struct fixture *f)
{
    struct tree side = {.lsm =
                            lsm_create(f->node, f->task->core, (struct tablet_id){1}, 1, &schema)};
    write_rows(f, &side, LSM_DELETE, SPLIT - 5, SPLIT + 5, 1);
    rt_ok(lsm_ingest_files(f->task, f->root.lsm, side.lsm, 50, ++f->root.applied, &f->err),
          &f->err);
    lsm_close(f->task, side.lsm);

    move_keys(f, &f->root, &f->guest, upper);
    trim(f, &f->guest);
    rt_check(count_rows(f, &f->guest, 49) == ROWS - SPLIT);
    rt_check(count_rows(f, &f->guest, 50) == ROWS - SPLIT - 5);
}

/* The adoption would have to rewrite the same file, and would block its group's log meanwhile. */
static void check_no_room(struct fixture *f)
{
    move_keys(f, &f->root, &f->guest, upper);
    trim(f, &f->guest);

    /* A trim leaves room for one memtable, and no disk has room for this one. */
    f->node->config.memtable_bytes_one = UINT64_MAX / 2;
    rt_ok(lsm_trim_prepare(f->task, f->guest.lsm, upper, &f->err), &f->err);
    rt_check(lsm_trim_prepare(f->task, f->root.lsm, upper, &f->err) == ERR_DISK_FULL);
}

/* The adoption is readable before anything is written, and a Raft snapshot lacks its files. */
static void check_pending(struct fixture *f)
{
    write_to_memory(&f->root, LSM_DELETE, SPLIT - 5, SPLIT + 5, 20);
    adopt_keys(f, &f->root, &f->guest, upper);
    uint64_t flushed;
    size_t file_count;
    struct lsm_snapshot *durable = lsm_adopt_take_durable(f->guest.lsm, &flushed);
    (void)lsm_snapshot_files(durable, &file_count);
    lsm_snapshot_release(durable);
    rt_check(!flushed && !file_count && lsm_unflushed_from(f->guest.lsm) == f->guest.applied);
    rt_check(f->guest.lsm->mem->count == 0 && f->guest.lsm->frozen[0]->count == 5);

    /* A compaction has to flush first. */
    compact(f, &f->guest, 0);
    trim(f, &f->root);
    trim(f, &f->guest);
    close_trees(f);
    open_trees(f, false);
    rt_check(count_rows(f, &f->guest, 19) == ROWS - SPLIT);
    rt_check(count_rows(f, &f->guest, 20) == ROWS - SPLIT - 5);
}

struct repair {
    struct lsm *lsm;
    struct lsm_snapshot *copy;
    uint64_t index;
};

static void finish_repair(struct task *task, void *arg)
{
    const struct repair *repair = arg;
    struct err err;
    size_t count;
    (void)lsm_snapshot_files(repair->copy, &count);
    rt_ok(lsm_mend_finish(task, repair->lsm, repair->copy->listed, count, repair->index, &err),
          &err);
    lsm_mend_end(repair->lsm);
}

/* A repair is installing the files of an untrimmed replica when the keys return. These files still
 * have the rows that the other group has deleted and collected. */
static void check_return_in_repair(struct fixture *f)
{
    struct tree peer = {.lsm =
                            lsm_create(f->node, f->task->core, (struct tablet_id){1}, 1, &schema)};
    write_rows(f, &peer, LSM_PUT, 0, ROWS, 10);
    move_keys(f, &f->root, &f->guest, upper);
    trim(f, &f->root);
    write_rows(f, &f->guest, LSM_DELETE, SPLIT, SPLIT + 5, 20);
    compact(f, &f->guest, 30);
    trim(f, &f->guest);

    struct repair repair = {f->root.lsm, lsm_snapshot_take(peer.lsm)};
    rt_ok(lsm_mend_begin(f->task, repair.lsm, &repair.index, &f->err), &f->err);
    struct task *fiber =
        task_spawn_joinable(f->task->core, f->task->cls, "repair", finish_repair, &repair);
    while (!repair.lsm->flushing)
        task_yield(f->task);
    move_keys(f, &f->guest, &f->root, upper);
    task_join(f->task, fiber);
    lsm_snapshot_release(repair.copy);
    lsm_close(f->task, peer.lsm);

    rt_check(count_rows(f, &f->root, LATEST) == ROWS - 5);
}

/* The flush of such a row would stop the node. */
static void check_malformed_row(struct fixture *f)
{
    struct buf rows = {0};
    history_put(&rows, &(struct history_version){HISTORY_PUT, 20, split_key,
                                                 (const uint8_t *)"\1\2", KEY_BYTES, 2});
    struct lsm_offer offer;
    lsm_offer_init_received(&offer, f->node, NULL, 0, LATEST);
    offer.rows = buf_reader_of(rows.data, rows.len);

    struct lsm_adoption adoption = {.arriving = upper, .index = 1};
    lsm_adopt_begin(f->guest.lsm, adoption.index);
    int code = lsm_adopt(f->task, f->guest.lsm, &adoption, &offer, &f->err);
    lsm_offer_done(&offer);
    buf_done(&rows);
    rt_check(code == ERR_PROTOCOL_VIOLATION && !lsm_unflushed_from(f->guest.lsm));
}

typedef void case_fn(struct fixture *f);

static void run_case(struct task *task, void *arg)
{
    struct fixture f = {task};
    enum fs_result result;
    rt_ok(fs_mkdir(task, "store", &result, &f.err), &f.err);
    open_trees(&f, true);
    write_rows(&f, &f.root, LSM_PUT, 0, ROWS, 10);
    compact(&f, &f.root, 0);
    (*(case_fn **)arg)(&f);
    close_trees(&f);
}

static void test_moves(void **state)
{
    case_fn *cases[] = {check_cost,         check_cut_at_bounds, check_return,
                        check_readers,      check_restart,       check_stamps,
                        check_no_room,      check_pending,       check_return_in_repair,
                        check_malformed_row};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        rt_test_run_env(NULL, 1, run_case, (void *)&cases[i]);
}

int main(void)
{
    make_key(SPLIT, split_key);
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_moves)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
