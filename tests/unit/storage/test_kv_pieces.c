/* Tests that a scan returns the same rows wherever its keys are, and visits only the groups that it
 * needs (ranges.md, N4 and N10). The table has the even keys below KEY_END. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/config/optimization.h"
#include "storage/kv_range.h"
#include "storage/kv_range_stats.h"
#include "storage/kv_scan_split.h"
#include "storage/kv_serial.h"
#include "storage/kv_statement_snapshot.h"
#include "storage/kv_write_many.h"
#include "storage/txn/group/txn_group.h"
#include "tests/unit/storage/kv_cluster.h"

enum { TABLE_ID = 20001, KEY_END = 600, RANGE_KEYS = 50, SPANS_MAX = 40, FIRST_GROUP = 2 };

struct fixture {
    struct task *task;
    struct cluster cluster;
    struct kv_rows_table table;
    struct arena arena;
    struct kv *kv;
    uint64_t random;
    bool allows_follower;
};

/* A scan with the rows that it must return. */
struct query {
    struct kv_scan_spec spec;
    struct kv_span spans[SPANS_MAX];
    int64_t keys[KEY_END];
    int32_t ordinals[KEY_END];
    uint32_t row_count, seen_count;
};

static uint32_t draw(struct fixture *f, uint32_t bound)
{
    f->random = f->random * 6364136223846793005U + 1442695040888963407U;
    return (uint32_t)(f->random >> 33) % bound;
}

static struct kv_span make_span(struct fixture *f, int64_t first, int64_t end)
{
    struct buf bytes = {0};
    struct key_part part = {.kind = PHYS_INT64, .dec_scale = -1};
    struct datum bounds[] = {datum_i64(first), datum_i64(end)};
    key_append(&bytes, &part, &bounds[0]);
    uint32_t len = (uint32_t)bytes.len;
    key_append(&bytes, &part, &bounds[1]);

    const uint8_t *keys = arena_memdup(&f->arena, bytes.data, bytes.len);
    struct kv_span span = {keys, keys + len, len, (uint32_t)bytes.len - len};
    buf_done(&bytes);
    return span;
}

/* Moves the range that has the key, on behalf of the last node. */
static void move_range(struct fixture *f, int64_t key, uint32_t target)
{
    struct kv *kv = f->cluster.nodes[f->cluster.n - 1].kv;
    int64_t first = key - key % RANGE_KEYS;
    struct kv_span span = make_span(f, first, first + RANGE_KEYS);
    for (;;) {
        struct kv_ranges ranges = kv_range_route(kv, &f->table.schema, 0, &span, &f->arena);
        uint32_t count = 0;
        if (ranges.items->group == target)
            return;
        rt_ok(kv_range_move(f->task, kv, ranges, target, &count, &err), &err);
        rt_ok(task_sleep(f->task, count ? 1 : 5 * MS, &err), &err);
    }
}

static void spread_ranges(struct fixture *f)
{
    for (uint32_t key = 0; key < KEY_END; key += RANGE_KEYS)
        move_range(f, key, FIRST_GROUP + key / RANGE_KEYS % DATA_GROUPS);
    rt_ok(kv_range_refresh(f->task, f->kv, &f->table.schema, &err), &err);
}

static uint32_t other_group(struct fixture *f, int64_t key)
{
    struct kv_span span = make_span(f, key, key);
    rt_ok(kv_range_refresh(f->task, f->kv, &f->table.schema, &err), &err);
    uint32_t group = kv_range_group_of(f->kv, &f->table.schema, 0, span.start, span.start_len);
    return FIRST_GROUP + (group - FIRST_GROUP + 1) % DATA_GROUPS;
}

static struct kv_txn *begin(struct fixture *f, uint8_t isolation, enum kv_snapshot_use use,
                            struct kv_read *read)
{
    const struct kv_schema *schema = &f->table.schema;
    struct kv_txn *txn = kv_txn_begin(f->kv, &(struct kv_txn_options){.isolation = isolation});
    struct kv_statement statement = {&schema,           1,
                                     .use = use,        .is_read_only = true,
                                     .can_retry = true, .allows_follower = f->allows_follower};
    struct kv_statement_start start;
    rt_ok(kv_statement_begin(f->task, txn, &statement, read, &start, &err), &err);
    if (start.strategy == READ_FIRST_SCAN)
        kv_snapshot_defer(txn, read);
    return txn;
}

static void put_rows(struct fixture *f, const int64_t *keys, uint32_t count)
{
    struct kv_read read;
    uint8_t results[KEY_END];
    struct kv_txn *txn = begin(f, KV_READ_COMMITTED, KV_SNAPSHOT_AT_START, &read);
    rt_ok(kv_rows_put(f->task, txn, &f->table, keys, count, results, &err), &err);
    rt_ok(kv_commit(f->task, txn, NULL, &err), &err);
}

static void set_up(struct task *task, struct fixture *f, int node_count, const char *optimizations)
{
    *f = (struct fixture){.task = task};
    rt_ok(optimization_configure(optimizations, &err), &err);
    arena_init(&f->arena, NULL);
    start_cluster(task, &f->cluster, node_count, 0);
    f->kv = f->cluster.nodes[0].kv;

    struct kv_read read;
    struct kv_txn *txn = kv_txn_begin(f->kv, &(struct kv_txn_options){0});
    kv_rows_table_init(&f->table, TABLE_ID, 2, 1);
    rt_ok(kv_stmt_begin(task, txn, NULL, 0, NULL, &read, &err), &err);
    rt_ok(kv_storage_create(task, txn, &f->table.schema, false, &f->arena, &err), &err);
    rt_ok(kv_commit(task, txn, NULL, &err), &err);

    int64_t keys[KEY_END / 2];
    for (int64_t i = 0; i < KEY_END / 2; i++)
        keys[i] = 2 * i;
    put_rows(f, keys, KEY_END / 2);
}

static void tear_down(struct fixture *f)
{
    stop_cluster(f->task, &f->cluster);
    arena_done(&f->arena);
}

/* ---- queries ---- */

static void init_query(struct fixture *f, struct query *q)
{
    *q = (struct query){
        .spec = {&f->table.schema, f->table.ids, 1, .spans = q->spans, .with_span = true}};
}

static void add_range(struct fixture *f, struct query *q, int64_t first, int64_t end)
{
    for (int64_t key = first + first % 2; key < end && key < KEY_END; key += 2) {
        q->keys[q->row_count] = key;
        q->ordinals[q->row_count++] = (int32_t)q->spec.n_spans;
    }
    q->spans[q->spec.n_spans++] = make_span(f, first, end);
}

static void add_point(struct fixture *f, struct query *q, int64_t key)
{
    add_range(f, q, key, key + 1);
    struct kv_span *span = &q->spans[q->spec.n_spans - 1];
    *span = (struct kv_span){.start = span->start, .start_len = span->start_len, .point = true};
}

static void draw_query(struct fixture *f, struct query *q)
{
    init_query(f, q);
    q->spec.limit_hint = draw(f, 2) ? 0 : 1 + draw(f, 40);
    if (!draw(f, 3)) {
        for (uint32_t count = 1 + draw(f, SPANS_MAX); count--;)
            add_point(f, q, draw(f, KEY_END));
        return;
    }

    /* Many bounds of these spans are also bounds of ranges. */
    uint32_t steps = 1 + draw(f, 60);
    for (uint32_t key = 10 * draw(f, steps); key < KEY_END && q->spec.n_spans < SPANS_MAX;) {
        uint32_t end = key + 10 + 10 * draw(f, steps);
        add_range(f, q, key, end);
        key = end + 10 * draw(f, steps);
    }
    q->spec.ordered = draw(f, 2);
    q->spec.reverse = q->spec.ordered && draw(f, 2);
}

/* Checks the next batch, and returns its last key, or -1 at the end. */
static int64_t check_batch(struct fixture *f, struct query *q, struct kv_scan *scan, uint32_t rows)
{
    struct batch *batch;
    int64_t key = -1;
    rt_ok(kv_scan_next(f->task, scan, rows, &batch, &err), &err);
    for (uint32_t i = 0; batch && i < batch_count(batch); i++, q->seen_count++) {
        uint32_t at = q->spec.reverse ? q->row_count - 1 - q->seen_count : q->seen_count;
        uint32_t row = batch_row(batch, i);
        key = vec_datum(&batch->cols[0], row).u.i64;
        rt_check(at < q->row_count && key == q->keys[at]);
        rt_check(!q->spec.with_span || vec_datum(&batch->cols[1], row).u.i32 == q->ordinals[at]);
    }
    batch_destroy(batch);
    return key;
}

static struct kv_scan *open_scan(struct fixture *f, struct query *q, struct kv_txn *txn,
                                 const struct kv_read *read)
{
    struct kv_scan *scan;
    q->seen_count = 0;
    rt_ok(kv_scan_open(f->task, f->kv, txn, read, &q->spec, &scan, &err), &err);
    return scan;
}

static void check_rest(struct fixture *f, struct query *q, struct kv_scan *take_scan)
{
    while (check_batch(f, q, take_scan, 1 + draw(f, 200)) >= 0)
        continue;
    kv_scan_close(f->task, take_scan);
}

/* ---- tests ---- */

/* Ranges move before the first request of a scan, and after its first rows. */
static void run_same_rows(struct task *task, void *arg)
{
    struct fixture f;
    set_up(task, &f, 3, "follower_reads=off");
    for (uint32_t round = 0; round < 150; round++) {
        struct query q;
        struct kv_read read;
        draw_query(&f, &q);
        struct kv_txn *txn = begin(&f, KV_READ_COMMITTED, (enum kv_snapshot_use)draw(&f, 3), &read);
        struct kv_scan *scan = open_scan(&f, &q, txn, &read);

        int64_t key = q.keys[q.spec.reverse ? q.row_count - 1 : 0];
        if (round % 5 == 0)
            move_range(&f, key, other_group(&f, key));
        key = check_batch(&f, &q, scan, 1 + draw(&f, 5));
        if (round % 5 == 1 && key >= 0)
            move_range(&f, key, other_group(&f, key));

        check_rest(&f, &q, scan);
        rt_check(q.seen_count == q.row_count);
        kv_abort(task, txn);
    }
    tear_down(&f);
}

/* A commit in the target must not restart a snapshot that only the source was asked for. */
static void run_final_snapshot(struct task *task, void *arg)
{
    struct fixture f;
    struct query q;
    struct kv_read read;
    set_up(task, &f, 3, "");
    init_query(&f, &q);
    add_range(&f, &q, 0, KEY_END);

    struct kv_txn *txn = begin(&f, KV_READ_COMMITTED, KV_SNAPSHOT_AT_START, &read);
    rt_check(read.n_opened == 1 && kv_read_is_final(&read));
    read.uncertain_limit = HLC_MAX; /* The move may take any time. */
    move_range(&f, 101, other_group(&f, 101));
    put_rows(&f, (int64_t[]){101}, 1);

    for (int is_fragment = 0; is_fragment < 2; is_fragment++) {
        check_rest(&f, &q, open_scan(&f, &q, is_fragment ? NULL : txn, &read));
        rt_check(q.seen_count == q.row_count);
    }
    kv_abort(task, txn);
    tear_down(&f);
}

/* A row from a group that was not asked stays uncertain after it has moved to one that was. */
static void run_partial_snapshot(struct task *task, void *arg)
{
    struct fixture f;
    struct query q;
    struct kv_read read;
    set_up(task, &f, 1, "");
    move_range(&f, 0, FIRST_GROUP);
    move_range(&f, 101, FIRST_GROUP + 1);

    struct kv_txn *txn = begin(&f, KV_READ_COMMITTED, KV_SNAPSHOT_FOR_SCANS, &read);
    init_query(&f, &q);
    add_point(&f, &q, 0);
    check_rest(&f, &q, open_scan(&f, &q, txn, &read));
    rt_check(read.n_opened == 1 && read.opened[0] == FIRST_GROUP && !kv_read_is_final(&read));

    read.uncertain_limit = HLC_MAX;
    put_rows(&f, (int64_t[]){101}, 1);
    move_range(&f, 101, FIRST_GROUP);
    struct kv_rows rows = {0};
    struct kv_rows_query all = {&f.table};
    rt_check(kv_rows_read(task, f.kv, txn, &read, &all, &rows, &err) == ERR_SERIALIZATION_FAILURE);
    rt_check(kv_txn_retry(txn) == KV_RETRY_STATEMENT);

    kv_rows_done(&rows);
    kv_abort(task, txn);
    tear_down(&f);
}

/* The root of a moved table was asked only for another table, so its other groups are uncertain. */
static void run_unnamed_table(struct task *task, void *arg)
{
    struct fixture f;
    struct kv_read read;
    set_up(task, &f, 1, "");
    move_range(&f, 101, other_group(&f, 101));

    struct kv_schema neighbor = f.table.schema;
    neighbor.id = neighbor.home = TABLE_ID + 1;
    struct kv_txn *txn = kv_txn_begin(f.kv, &(struct kv_txn_options){0});
    rt_ok(kv_stmt_begin(task, txn, &(const struct kv_schema *){&neighbor}, 1, NULL, &read, &err),
          &err);
    rt_check(read.n_opened == 1 && kv_read_is_final(&read));

    read.uncertain_limit = HLC_MAX;
    put_rows(&f, (int64_t[]){101}, 1);
    struct kv_rows rows = {0};
    struct kv_rows_query all = {&f.table};
    rt_check(kv_rows_read(task, f.kv, txn, &read, &all, &rows, &err) == ERR_SERIALIZATION_FAILURE);
    rt_check(kv_txn_retry(txn) == KV_RETRY_STATEMENT);

    kv_rows_done(&rows);
    kv_abort(task, txn);
    tear_down(&f);
}

/* A rough report has the same tablets as a measured one. */
static void run_rough_report(struct task *task, void *arg)
{
    struct fixture f;
    struct kv_range_report measured, rough;
    set_up(task, &f, 1, "");
    spread_ranges(&f);

    rt_ok(kv_range_report_local(task, f.kv, FIRST_GROUP, false, &f.arena, &measured, &err), &err);
    rt_ok(kv_range_report_local(task, f.kv, FIRST_GROUP, true, &f.arena, &rough, &err), &err);
    rt_check(rough.count > 1 && rough.count == measured.count);
    for (uint32_t i = 0; i < rough.count; i++)
        rt_check(rough.items[i].bytes && rough.items[i].bytes == rough.items[0].bytes);
    tear_down(&f);
}

static uint64_t count_requests(struct fixture *f, struct query *q, uint32_t rows)
{
    struct kv_read read;
    struct kv_scan_stats stats;
    struct kv_txn *txn = begin(f, KV_READ_COMMITTED, KV_SNAPSHOT_FOR_ONE_SCAN, &read);
    struct kv_scan *scan = open_scan(f, q, txn, &read);
    while (q->seen_count < rows)
        rt_check(check_batch(f, q, scan, rows - q->seen_count) >= 0);
    rt_check(read.n_opened == 1);

    kv_scan_stats_get(scan, &stats);
    kv_scan_close(f->task, scan);
    kv_abort(f->task, txn);
    return stats.remote_requests;
}

static void run_request_counts(struct task *task, void *arg)
{
    struct fixture f;
    struct query q;
    set_up(task, &f, 1, "local_scan=off");
    spread_ranges(&f);

    /* A page reads the next range only if it reaches it. */
    init_query(&f, &q);
    add_range(&f, &q, 120, KEY_END);
    q.spec.ordered = true;
    rt_check(count_requests(&f, &q, 15) == 1);
    rt_check(count_requests(&f, &q, 16) == 2);
    q.spec.reverse = true;
    rt_check(count_requests(&f, &q, 20) == 1);

    init_query(&f, &q);
    for (int64_t key = 0; key < KEY_END; key += 20)
        add_point(&f, &q, key);
    rt_check(count_requests(&f, &q, q.row_count) == DATA_GROUPS);
    tear_down(&f);
}

/* Returns the number of requests that the whole scan has sent. */
static uint64_t read_all(struct fixture *f, struct query *q, struct kv_txn *txn,
                         const struct kv_read *read)
{
    struct kv_scan_stats stats;
    struct kv_scan *scan = open_scan(f, q, txn, read);
    while (check_batch(f, q, scan, BATCH_ROWS) >= 0)
        continue;
    rt_check(q->seen_count == q->row_count);

    kv_scan_stats_get(scan, &stats);
    kv_scan_close(f->task, scan);
    return stats.remote_requests;
}

/* Leases save all requests of a query in several groups, and a write makes it restart (F14). */
static void run_leases(struct task *task, void *arg)
{
    struct fixture f;
    struct query q;
    struct kv_read read;
    set_up(task, &f, 3, "read_leases=eager,read_lease_reads=1,follower_reads=off");
    spread_ranges(&f);
    init_query(&f, &q);
    add_range(&f, &q, 0, KEY_END);
    q.spec.ordered = f.allows_follower = true;

    struct kv_txn *txn;
    for (int attempt = 0;; attempt++) {
        f.kv = f.cluster.nodes[attempt / 8 % 3].kv;
        txn = begin(&f, KV_READ_COMMITTED, KV_SNAPSHOT_FOR_SCANS, &read);
        if (!read_all(&f, &q, txn, &read) && !read.n_opened &&
            !kv_snapshot_confirm(txn, &read, &err))
            break;
        kv_abort(task, txn);
        rt_check(attempt < 2000);
        rt_ok(task_sleep(task, 10 * MS, &err), &err);
    }

    put_rows(&f, (int64_t[]){1}, 1);
    rt_check(kv_snapshot_confirm(txn, &read, &err) == ERR_SERIALIZATION_FAILURE);
    rt_check(kv_txn_retry(txn) == KV_RETRY_STATEMENT);
    kv_abort(task, txn);
    tear_down(&f);
}

static void run_parts(struct task *task, void *arg)
{
    struct fixture f;
    struct query q;
    struct kv_read read;
    set_up(task, &f, 1, "");
    spread_ranges(&f);
    init_query(&f, &q);
    add_range(&f, &q, 10, KEY_END);
    q.spec.with_span = false;

    const struct kv_scan_parts *parts;
    uint32_t count;
    struct kv_txn *txn = begin(&f, KV_REPEATABLE_READ, KV_SNAPSHOT_AT_START, &read);
    struct kv_scan *scan = open_scan(&f, &q, txn, &read), *part;
    rt_ok(kv_scan_split(task, scan, 4, &parts, &count, &err), &err);
    rt_check(count == KEY_END / RANGE_KEYS);

    move_range(&f, 300, other_group(&f, 300));
    for (uint32_t i = 0; i < count; i++) {
        rt_ok(kv_scan_part_open(task, parts, i, &part, &err), &err);
        check_rest(&f, &q, part);
    }
    rt_check(q.seen_count == q.row_count);

    kv_scan_close(task, scan);
    kv_abort(task, txn);
    tear_down(&f);
}

/* ---- SERIALIZABLE transactions beside moves (ranges.md, N13) ---- */

enum { STAYING_KEY = 2, UNREAD_KEY = 4, MOVING_KEY = 102, SKEW_STEPS = 4 };

struct skew {
    int move_step;      /* MOVING_KEY moves before this step. */
    int move_count;     /* It moves this many times in a row. */
    int first;          /* The transaction that commits first. */
    bool has_cycle;     /* Otherwise only transaction 0 precedes the other. */
    bool has_fragments; /* The reads bypass the gateway. */
};

static void read_key(struct fixture *f, struct kv_txn *txn, const struct kv_read *read, int64_t key)
{
    struct kv_rows rows = {0};
    struct kv_rows_query query = {.table = &f->table, .keys = &key, .n_keys = 1};
    rt_ok(kv_rows_read(f->task, f->kv, txn, read, &query, &rows, &err), &err);
    kv_rows_done(&rows);
}

static int write_and_commit(struct fixture *f, struct kv_txn *txn, int64_t key)
{
    uint8_t result;
    int code = kv_rows_write(f->task, txn, &f->table, KV_PUT, (int64_t[]){key, 1}, &result, &err);
    rt_check(code || result == KV_ROW_OK);
    if (!code)
        return kv_commit(f->task, txn, NULL, &err);
    kv_abort(f->task, txn);
    return code;
}

/* The second commit fails exactly if there is a cycle, wherever the moves fall. */
static void check_skew(struct fixture *f, struct skew skew, bool reads_late)
{
    const int64_t read_keys[] = {MOVING_KEY, STAYING_KEY};
    const int64_t written_keys[] = {skew.has_cycle ? STAYING_KEY : UNREAD_KEY, MOVING_KEY};
    struct kv_read reads[2];
    struct kv_txn *txns[2];
    for (int i = 0; i < 2; i++) {
        txns[i] = begin(f, KV_SERIALIZABLE, KV_SNAPSHOT_AT_START, &reads[i]);
        if (skew.has_fragments)
            rt_ok(kv_flush_writes(f->task, txns[i], &err), &err);
    }

    /* In a script, a lowercase letter reads, and a capital writes and commits. */
    const char *script = reads_late ? "aAbB" : "abAB";
    for (int step = 0; step < SKEW_STEPS; step++) {
        for (int i = 0; step == skew.move_step && i < skew.move_count; i++)
            move_range(f, MOVING_KEY, other_group(f, MOVING_KEY));

        int t = strchr("aA", script[step]) ? skew.first : !skew.first;
        int expected = script[step] == 'B' && skew.has_cycle ? ERR_SERIALIZATION_FAILURE : 0;
        if (strchr("ab", script[step]))
            read_key(f, skew.has_fragments ? NULL : txns[t], &reads[t], read_keys[t]);
        else
            rt_check(write_and_commit(f, txns[t], written_keys[t]) == expected);
    }
}

static void run_write_skew(struct task *task, void *optimizations)
{
    enum { VARIANTS = 16 };
    struct fixture f;
    set_up(task, &f, 1, optimizations);

    /* The first move leads a fragment to a group that has never had keys of the table. */
    for (int step = 0; step < SKEW_STEPS; step++) {
        for (int v = 0; v < VARIANTS; v++) {
            struct skew skew = {step, 1 + (v + step) % DATA_GROUPS, v & 1, v & 2, !(v & 4)};
            check_skew(&f, skew, v & 8);
        }
    }
    tear_down(&f);
}

/* The target loses a reader's predicate lock, and the reader then enrolls there afresh. */
static void run_lost_in_target(struct task *task, void *optimizations)
{
    struct fixture f;
    struct kv_read read;
    set_up(task, &f, 1, optimizations);
    uint32_t target = other_group(&f, MOVING_KEY);
    struct txn_group *g = txn_local_group(f.kv, target);
    rt_check(txn_group_is_here(g));

    struct kv_txn *txn = begin(&f, KV_SERIALIZABLE, KV_SNAPSHOT_AT_START, &read);
    read_key(&f, txn, &read, MOVING_KEY);
    move_range(&f, MOVING_KEY, target);
    rt_check(!g->serial.untracked_ts); /* Both groups are new. */

    serial_table_clear(&g->serial);
    read_key(&f, txn, &read, MOVING_KEY + 1);
    rt_check(write_and_commit(&f, txn, STAYING_KEY) == ERR_SERIALIZATION_FAILURE);
    tear_down(&f);
}

/* A writer declares itself READ ONLY, and then enrolls again for its fragments. A DEFERRABLE
 * transaction must still wait for it (transactions.md, V9). */
static void run_read_only_writer(struct task *task, void *optimizations)
{
    struct fixture f;
    struct kv_read read;
    uint8_t result;
    set_up(task, &f, 1, optimizations);
    struct kv_txn *writer = begin(&f, KV_SERIALIZABLE, KV_SNAPSHOT_AT_START, &read);
    rt_ok(kv_rows_write(task, writer, &f.table, KV_PUT, (int64_t[]){STAYING_KEY, 1}, &result, &err),
          &err);
    kv_txn_declare(writer, true, false);
    rt_ok(kv_flush_writes(task, writer, &err), &err);

    struct kv_txn_options options = {.isolation = KV_SERIALIZABLE,
                                     .deadline_ns = env_mono_ns(task->env) + 200 * MS};
    struct kv_txn *report = kv_txn_begin(f.kv, &options);
    kv_txn_declare(report, true, true);
    rt_check(kv_stmt_begin(task, report, NULL, 0, NULL, &read, &err) == ERR_QUERY_CANCELED);

    kv_abort(task, report);
    rt_ok(kv_commit(task, writer, NULL, &err), &err);
    tear_down(&f);
}

static void test_same_rows(void **state)
{
    rt_test_run(run_same_rows, NULL);
}

static void test_final_snapshot(void **state)
{
    rt_test_run(run_final_snapshot, NULL);
}

static void test_partial_snapshot(void **state)
{
    rt_test_run(run_partial_snapshot, NULL);
}

static void test_unnamed_table(void **state)
{
    rt_test_run(run_unnamed_table, NULL);
}

static void test_rough_report(void **state)
{
    rt_test_run(run_rough_report, NULL);
}

static void test_request_counts(void **state)
{
    rt_test_run(run_request_counts, NULL);
}

static void test_leases(void **state)
{
    rt_test_run(run_leases, NULL);
}

static void test_parts(void **state)
{
    rt_test_run(run_parts, NULL);
}

static void test_write_skew(void **state)
{
    char eager[] = "", lazy[] = "lazy_snapshot_groups=eager";
    rt_test_run(run_write_skew, eager);
    rt_test_run(run_write_skew, lazy);
    rt_test_run(run_lost_in_target, lazy);
    rt_test_run(run_read_only_writer, lazy);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_same_rows),        cmocka_unit_test(test_final_snapshot),
        cmocka_unit_test(test_partial_snapshot), cmocka_unit_test(test_request_counts),
        cmocka_unit_test(test_leases),           cmocka_unit_test(test_parts),
        cmocka_unit_test(test_write_skew),       cmocka_unit_test(test_unnamed_table),
        cmocka_unit_test(test_rough_report),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
