/* test_kv_range_write.c: tests writes and locks beside moves of key ranges, on real stores. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "storage/kv_key_lock.h"
#include "storage/kv_range.h"
#include "storage/kv_write_many.h"
#include "storage/txn/gateway/kv_groups.h"
#include "storage/txn/group/txn_group.h"
#include "storage/txn/route/txn_buffer.h"
#include "tests/unit/storage/kv_cluster.h"

/* The keys from MIDDLE on move between the groups. */
enum { ROOT = 2, OTHER = 3, LOW = 10, MIDDLE = 100, HIGH = 110 };

struct fixture {
    struct cluster c;
    struct task *task, *mover;
    struct arena arena;
    struct kv *gateway; /* It does not lead ROOT. */
    struct kv_rows_table table, index;
    struct kv_read read;
    storage_id next_id;
    bool has_moved;
};

static struct bytes_view make_key(struct fixture *f, int64_t key)
{
    struct buf bytes = {0};
    struct datum value = datum_i64(key);
    key_append(&bytes, &(struct key_part){.kind = PHYS_INT64, .dec_scale = -1}, &value);
    struct bytes_view view = view_copy(&f->arena, bytes.data, (uint32_t)bytes.len);
    buf_done(&bytes);
    return view;
}

static int find_root_leader(const struct fixture *f)
{
    for (int i = 0;; i = (i + 1) % f->c.n) {
        if (f->c.nodes[i].store && !kv_group_is_remote(f->c.nodes[i].kv, ROOT))
            return i;
        rt_ok(task_sleep(f->task, MS, &err), &err);
    }
}

static void begin_statement(struct fixture *f, struct kv_txn *txn)
{
    const struct kv_schema *schemas[] = {&f->table.schema, &f->index.schema};
    const uint8_t modes[] = {KV_ROW_EXCLUSIVE, KV_ROW_EXCLUSIVE};
    rt_ok(kv_stmt_begin(f->task, txn, schemas, 2, modes, &f->read, &err), &err);
}

static struct kv_txn *begin(struct fixture *f)
{
    struct kv_txn *txn = kv_txn_begin(f->gateway, &(struct kv_txn_options){0});
    begin_statement(f, txn);
    return txn;
}

static void commit(struct fixture *f, struct kv_txn *txn)
{
    kv_txn_check(txn);
    rt_ok(kv_commit(f->task, txn, NULL, &err), &err);
}

static void create_tables(struct fixture *f)
{
    kv_rows_table_init(&f->table, f->next_id++, 2, 1);
    kv_rows_table_init(&f->index, f->next_id++, 2, 1);
    f->table.groups[0] = ROOT;
    f->table.schema.groups = f->index.schema.groups = f->table.groups;

    /* The index is on the table's second column. */
    f->index.schema.home = f->table.schema.id;
    f->index.columns[0].id = f->index.ids[0] = 2;
    f->index.columns[1].id = f->index.ids[1] = 1;

    f->gateway = f->c.nodes[(find_root_leader(f) + 1) % f->c.n].kv;
    struct kv_txn *txn = kv_txn_begin(f->gateway, &(struct kv_txn_options){0});
    rt_ok(kv_stmt_begin(f->task, txn, NULL, 0, NULL, &f->read, &err), &err);
    rt_ok(kv_storage_create(f->task, txn, &f->table.schema, false, &f->arena, &err), &err);
    rt_ok(kv_storage_create(f->task, txn, &f->index.schema, false, &f->arena, &err), &err);
    commit(f, txn);
}

static struct kv_listed_write make_write(struct fixture *f, const struct kv_rows_table *table,
                                         enum kv_write_op op, const int64_t row[2])
{
    struct bytes_view key = make_key(f, row[0]);
    struct vec *columns = arena_new(&f->arena, struct vec);
    struct datum value = datum_i64(row[1]);
    vec_const(columns, &value, 1, &f->arena);
    return (struct kv_listed_write){.write = {.schema = &table->schema,
                                              .op = (uint8_t)op,
                                              .n_rows = 1,
                                              .keys = arena_memdup(&f->arena, &key, sizeof key),
                                              .columns = columns},
                                    .kind =
                                        op == KV_INSERT ? KV_WRITE_CONTENDED : KV_WRITE_BUFFERABLE,
                                    .results = arena_new(&f->arena, uint8_t)};
}

static void write_row(struct fixture *f, struct kv_txn *txn, enum kv_write_op op, int64_t key)
{
    uint8_t result = KV_ROW_SKIPPED;
    rt_ok(kv_rows_write(f->task, txn, &f->table, op, (int64_t[]){key, 1}, &result, &err), &err);
    rt_check(result == KV_ROW_OK);
}

static void insert_low_and_high(struct fixture *f)
{
    struct kv_txn *txn = begin(f);
    write_row(f, txn, KV_INSERT, LOW);
    write_row(f, txn, KV_INSERT, HIGH);
    commit(f, txn);
}

static uint32_t count_rows(struct fixture *f, const struct kv_rows_table *table)
{
    struct kv_txn *txn = begin(f);
    struct kv_rows rows = {0};
    struct kv_rows_query query = {.table = table};
    rt_ok(kv_rows_read(f->task, f->gateway, txn, &f->read, &query, &rows, &err), &err);
    commit(f, txn);

    uint32_t count = rows.n;
    kv_rows_done(&rows);
    return count;
}

/* ---- moves ---- */

static bool try_move(struct task *task, struct fixture *f, const struct kv_rows_table *table)
{
    struct bytes_view key = make_key(f, MIDDLE);
    struct kv_range range = {
        table->schema.id, 0, ROOT, {.start = view_data(&key), .start_len = key.len}};
    uint32_t count = 0;
    rt_ok(kv_range_move(task, f->gateway, (struct kv_ranges){&range, 1}, OTHER, &count, &err),
          &err);
    return count == 1;
}

/* The group may still be completing its previous move. */
static void move(struct task *task, struct fixture *f, const struct kv_rows_table *table)
{
    enum { ATTEMPTS_MAX = 50 };
    for (int attempt = 0; !try_move(task, f, table); attempt++) {
        rt_check(attempt < ATTEMPTS_MAX);
        rt_ok(task_sleep(task, 10 * MS, &err), &err);
    }
}

static void run_mover(struct task *task, void *arg)
{
    struct fixture *f = arg;
    move(task, f, &f->table);
    f->has_moved = true;
}

/* Returns after RELEASE, so that the next request has an outdated route. */
static void start_move(struct fixture *f)
{
    const struct txn_group *source = txn_local_group(f->c.nodes[find_root_leader(f)].kv, ROOT);
    f->has_moved = false;
    f->mover = task_spawn_joinable(task_core(f->task), TASK_TXN, "mover", run_mover, f);
    while (!source->ranges.has_released && !f->has_moved)
        rt_ok(task_sleep(f->task, MS / 20, &err), &err);
}

/* ---- outdated routes ---- */

static void check_refused_write(struct fixture *f)
{
    struct kv_txn *txn = begin(f);
    uint8_t results[3];
    start_move(f);
    rt_ok(kv_rows_put(f->task, txn, &f->table, (int64_t[]){LOW, HIGH, LOW + 1}, 3, results, &err),
          &err);

    /* After the refused request, the rows are inserted in their own order (W7). */
    rt_check(kv_txn_part(txn, ROOT)->request <= 3 && kv_txn_part(txn, OTHER)->request == 1);
    commit(f, txn);
    rt_check(count_rows(f, &f->table) == 3);
}

static void check_refused_lock(struct fixture *f)
{
    insert_low_and_high(f);
    struct kv_txn *txn = begin(f), *other = begin(f);
    write_row(f, other, KV_PUT, HIGH);
    commit(f, other);

    uint8_t result = KV_ROW_OK;
    int64_t values[2];
    start_move(f);
    rt_ok(kv_rows_lock(f->task, txn, &f->read, &f->table, HIGH, KV_LOCK_UPDATE, &result, values,
                       &err),
          &err);
    rt_check(result == KV_ROW_CHANGED && !kv_txn_part(txn, ROOT)->incarnation);

    /* The group that was asked first takes no part in the commit. */
    write_row(f, txn, KV_DELETE, HIGH);
    commit(f, txn);
    rt_check(count_rows(f, &f->table) == 1);
}

static void check_refused_key_list(struct fixture *f)
{
    insert_low_and_high(f);
    struct kv_txn *txn = begin(f);
    struct bytes_view keys[] = {make_key(f, HIGH), make_key(f, LOW), make_key(f, MIDDLE)};
    uint8_t results[3];
    struct kv_key_list list = {&f->table.schema, 3, keys, .results = results};
    start_move(f);
    rt_ok(kv_lock_keys(f->task, txn, &f->read, KV_LOCK_KEY_SHARE, &list, 1, &f->arena, &err), &err);
    rt_check(results[0] == KV_ROW_OK && results[1] == KV_ROW_OK && results[2] == KV_ROW_GONE);
    commit(f, txn);
}

/* The index entry stays in the group, and must not be written either. */
static void check_refused_combined_write(struct fixture *f)
{
    struct kv_txn *txn = begin(f);
    struct kv_listed_write writes[] = {make_write(f, &f->index, KV_INSERT, (int64_t[]){LOW, HIGH}),
                                       make_write(f, &f->table, KV_INSERT, (int64_t[]){HIGH, LOW})};
    start_move(f);
    rt_ok(kv_write_many(f->task, txn, writes, 2, 0, &err), &err);
    for (int i = 0; i < 2; i++) {
        if (*writes[i].results == KV_ROW_SKIPPED)
            rt_ok(kv_write(f->task, txn, &writes[i].write, writes[i].results, &err), &err);
        rt_check(*writes[i].results == KV_ROW_OK);
    }
    commit(f, txn);
    rt_check(count_rows(f, &f->table) == 1 && count_rows(f, &f->index) == 1);
}

static struct kv_txn *postpone_insert(struct fixture *f, int64_t key, int64_t value)
{
    struct kv_listed_write writes[] = {
        make_write(f, &f->table, KV_INSERT, (int64_t[]){key, value}),
        make_write(f, &f->index, KV_INSERT, (int64_t[]){value, key})};
    struct err violations[2];
    err_set(&violations[0], ERR_UNIQUE_VIOLATION, "table");
    err_set(&violations[1], ERR_UNIQUE_VIOLATION, "index");

    struct kv_txn *txn = begin(f);
    kv_txn_expect_commit(txn);
    kv_postpone_writes(txn, writes, 2, violations);
    return txn;
}

static void check_postponed_insert(struct fixture *f)
{
    struct kv_txn *first = postpone_insert(f, HIGH, 1), *second = postpone_insert(f, HIGH + 1, 1);
    move(f->task, f, &f->table);
    commit(f, first);
    rt_check(kv_commit(f->task, second, NULL, &err) == ERR_UNIQUE_VIOLATION);
    rt_check(strcmp(err.message, "index") == 0);

    /* The keys of this row are in one group, so it takes one request. */
    struct kv_txn *txn = postpone_insert(f, LOW, 2);
    kv_send_postponed_commit(f->task, txn);
    rt_check(txn->commit.has_begun && txn->n_parts == 1 && txn->parts->request == 1);
    commit(f, txn);
    rt_check(count_rows(f, &f->table) == 2 && count_rows(f, &f->index) == 2);

    /* U6. This duplicate is not certain, because its row is being deleted in the other group. */
    struct kv_txn *deleter = begin(f);
    write_row(f, deleter, KV_DELETE, HIGH);
    txn = postpone_insert(f, LOW + 1, 1);
    rt_check(kv_commit(f->task, txn, NULL, &err) == ERR_SERIALIZATION_FAILURE);
    kv_abort(f->task, deleter);
}

static void check_schema_change(struct fixture *f)
{
    struct kv_txn *txn = begin(f), *writer = begin(f);
    struct kv_schema altered = f->table.schema;
    altered.version++;
    start_move(f);
    rt_ok(kv_storage_alter(f->task, txn, &altered, &err), &err);
    rt_check(kv_txn_part(txn, ROOT)->gate && kv_txn_part(txn, OTHER)->gate);
    rt_check(!try_move(f->task, f, &f->index));
    commit(f, txn);

    uint8_t result;
    rt_check(
        kv_rows_write(f->task, writer, &f->table, KV_PUT, (int64_t[]){HIGH, 1}, &result, &err));
    rt_check(kv_txn_retry(writer) == KV_RETRY_SCHEMA);
    kv_abort(f->task, writer);
}

static void check_drain(struct fixture *f)
{
    move(f->task, f, &f->table);
    struct kv_txn *writer = begin(f), *txn = begin(f);
    write_row(f, writer, KV_INSERT, HIGH);

    struct kv_schema altered = f->table.schema;
    altered.version++;
    kv_txn_set_deadline(txn, 0, MS);
    rt_check(kv_table_lock_drain(f->task, txn, &altered, &err) == ERR_LOCK_NOT_AVAILABLE);
    kv_abort(f->task, txn);
    commit(f, writer);
}

/* ---- what keeps a tablet in place ---- */

static void check_savepoint(struct fixture *f)
{
    struct kv_txn *txn = begin(f);
    write_row(f, txn, KV_INSERT, LOW);
    uint32_t savepoint = kv_savepoint(txn);
    write_row(f, txn, KV_INSERT, HIGH);
    rt_check(!try_move(f->task, f, &f->table));

    rt_ok(kv_rollback_to(f->task, txn, savepoint, &err), &err);
    kv_unlock_since(f->task, txn, savepoint);
    move(f->task, f, &f->table);
    write_row(f, txn, KV_INSERT, HIGH);
    commit(f, txn);
    rt_check(count_rows(f, &f->table) == 2);
}

static void check_replaced_row(struct fixture *f)
{
    insert_low_and_high(f);
    struct kv_txn *reader = begin(f);
    struct kv_read old = f->read;
    struct kv_txn *txn = begin(f);
    write_row(f, txn, KV_DELETE, HIGH);
    begin_statement(f, txn);
    write_row(f, txn, KV_INSERT, HIGH);
    commit(f, txn);

    uint8_t result;
    int64_t values[2];
    move(f->task, f, &f->table);
    rt_ok(kv_rows_lock_scanned(f->task, reader, &old, &f->table, HIGH, KV_LOCK_UPDATE, &result,
                               values, &err),
          &err);
    rt_check(result == KV_ROW_GONE);
    commit(f, reader);
}

/* Moves what is free of the table's keys in ROOT, and returns the number of runs in one group. */
static uint32_t move_gaps(struct fixture *f)
{
    struct kv_ranges all = kv_range_list(f->gateway, &f->table.schema, 0, &f->arena);
    struct kv_ranges left = {all.items};
    for (uint32_t i = 0; i < all.count; i++)
        if (all.items[i].group == ROOT)
            left.items[left.count++] = all.items[i];

    for (uint32_t count = 0; !count;)
        rt_ok(kv_range_move_gaps(f->task, f->gateway, left, OTHER, &count, &err), &err);
    rt_ok(kv_range_refresh(f->task, f->gateway, &f->table.schema, &err), &err);
    return kv_range_route(f->gateway, &f->table.schema, 0, NULL, &f->arena).count;
}

static void check_remnants(struct fixture *f)
{
    insert_low_and_high(f);
    struct kv_txn *txn = begin(f);
    write_row(f, txn, KV_DELETE, LOW);
    write_row(f, txn, KV_INSERT, MIDDLE);
    rt_check(move_gaps(f) == 5 && count_rows(f, &f->table) == 2);

    uint8_t result;
    struct kv_txn *rival = begin(f);
    kv_txn_set_deadline(rival, 0, MS);
    rt_check(kv_rows_write(f->task, rival, &f->table, KV_INSERT, (int64_t[]){MIDDLE, 1}, &result,
                           &err) == ERR_LOCK_NOT_AVAILABLE);
    kv_abort(f->task, rival);

    write_row(f, txn, KV_DELETE, HIGH);
    commit(f, txn);
    while (move_gaps(f) > 1)
        continue;
    rt_check(count_rows(f, &f->table) == 1);
}

static void check_many_remnants(struct fixture *f)
{
    enum { REMNANTS_MAX = 128, ROWS = 200 };
    struct kv_txn *txn = begin(f);
    for (int64_t i = 0; i < ROWS; i++)
        write_row(f, txn, KV_INSERT, 2 * i);
    rt_check(move_gaps(f) == 2 * REMNANTS_MAX);
    commit(f, txn);
    rt_check(count_rows(f, &f->table) == ROWS);
}

static void check_long_key(struct fixture *f)
{
    enum { KEY_BYTES = 5000 };
    struct kv_txn *txn = begin(f);
    struct bytes_view key = view_of(arena_array(&f->arena, uint8_t, KEY_BYTES), KEY_BYTES);
    struct kv_listed_write row = make_write(f, &f->table, KV_INSERT, (int64_t[]){LOW, 1});
    row.write.keys = &key;
    rt_ok(kv_write(f->task, txn, &row.write, row.results, &err), &err);

    /* The index shows that the group was ready for a move. */
    struct kv_range ranges[] = {kv_range_list(f->gateway, &f->table.schema, 0, &f->arena).items[0],
                                kv_range_list(f->gateway, &f->index.schema, 0, &f->arena).items[0]};
    uint32_t count = 0;
    while (!count)
        rt_ok(kv_range_move_gaps(f->task, f->gateway, (struct kv_ranges){ranges, 2}, OTHER, &count,
                                 &err),
              &err);
    rt_check(count == 1);
    kv_abort(f->task, txn);
}

/* Acts as an UPDATE of the indexed column. */
static struct kv_txn *update(struct fixture *f, int64_t key, int64_t value)
{
    struct kv_txn *txn = begin(f);
    uint8_t result;
    int64_t values[2];
    rt_ok(kv_rows_lock(f->task, txn, &f->read, &f->table, key, KV_LOCK_NO_KEY_UPDATE, &result,
                       values, &err),
          &err);

    struct kv_listed_write writes[] = {make_write(f, &f->table, KV_PUT, (int64_t[]){key, value}),
                                       make_write(f, &f->index, KV_PUT, (int64_t[]){value, key})};
    rt_ok(kv_write_many(f->task, txn, writes, 2, f->read.read_seq, &err), &err);
    rt_check(*writes[0].results == KV_ROW_OK && *writes[1].results == KV_ROW_OK);
    return txn;
}

static void check_buffered_entries(struct fixture *f)
{
    insert_low_and_high(f);
    struct kv_txn *first = update(f, LOW, HIGH);
    rt_check(txn_buffer_bytes(first) && !try_move(f->task, f, &f->index));

    /* A writer that overlaps the first one does not delay the move further. */
    struct kv_txn *second = update(f, HIGH, LOW);
    rt_check(!txn_buffer_bytes(second));
    commit(f, first);
    move(f->task, f, &f->index);
    commit(f, second);
    rt_check(count_rows(f, &f->index) == 2);
}

/* The leader undoes a write, but the gateway learns that only from its successor. */
static void check_replay_after_undo(struct fixture *f)
{
    struct kv_txn *txn = begin(f);
    write_row(f, txn, KV_INSERT, LOW);
    write_row(f, txn, KV_INSERT, HIGH);
    struct lock_log *log = txn->parts->log;
    txn->parts->log = NULL;
    write_row(f, txn, KV_UNDO, HIGH);
    txn->parts->log = log;

    struct kv_txn *other = begin(f);
    write_row(f, other, KV_INSERT, HIGH);
    commit(f, other);
    move(f->task, f, &f->table);
    stop_node(f->task, &f->c, find_root_leader(f));
    commit(f, txn);
    rt_check(count_rows(f, &f->table) == 2);
}

static void check_spilled_rows(struct fixture *f)
{
    struct kv_txn *low = begin(f), *high = begin(f);
    for (int64_t i = 0; i < 4; i++) {
        write_row(f, low, KV_INSERT, LOW + i);
        write_row(f, high, KV_INSERT, HIGH + i);
    }
    rt_check(!try_move(f->task, f, &f->table));
    kv_abort(f->task, high);

    /* The empty range above the load moves, and the load goes on there. */
    move(f->task, f, &f->table);
    write_row(f, low, KV_INSERT, HIGH);
    commit(f, low);
    rt_check(count_rows(f, &f->table) == 5);
}

struct suite {
    uint64_t spill_bytes;
    void (*checks[12])(struct fixture *f);
};

static void run_suite(struct task *task, void *arg)
{
    const struct suite *suite = arg;
    struct fixture f = {.task = task, .next_id = 20001};
    arena_init(&f.arena, NULL);
    start_cluster(task, &f.c, NODES_MAX, suite->spill_bytes);

    for (int i = 0; suite->checks[i]; i++) {
        create_tables(&f);
        suite->checks[i](&f);
        if (f.mover)
            task_join(task, f.mover);
        f.mover = NULL;
    }
    stop_cluster(task, &f.c);
    arena_done(&f.arena);
}

static void test_outdated_routes(void **state)
{
    struct suite suite = {.checks = {check_refused_write, check_refused_lock,
                                     check_refused_key_list, check_refused_combined_write,
                                     check_postponed_insert, check_schema_change, check_drain}};
    rt_test_run(run_suite, &suite);
}

static void test_tablets_in_use(void **state)
{
    struct suite suite = {.checks = {check_savepoint, check_replaced_row, check_buffered_entries,
                                     check_remnants, check_many_remnants, check_long_key,
                                     check_replay_after_undo}};
    rt_test_run(run_suite, &suite);
}

static void test_large_transactions(void **state)
{
    rt_test_run(run_suite, &(struct suite){1, {check_spilled_rows, check_refused_write}});
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_outdated_routes),
        cmocka_unit_test(test_tablets_in_use),
        cmocka_unit_test(test_large_transactions),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
