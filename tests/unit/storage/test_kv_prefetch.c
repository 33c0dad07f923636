/* Counts how often a batch of cold lookups waits for the disk, with and without prefetching. Reads
 * that overlap in time count as one wait. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "base/config/optimization.h"
#include "base/prng.h"
#include "base/runtime/wait_event.h"
#include "storage/kv_schema.h"
#include "tests/unit/storage/kv_cluster.h"

enum {
    KEYS = 100,
    TABLE_BYTES = 8 << 20,
    WIDE_BYTES = 1000,
    LONG_BYTES = 3000,
    REQUESTS_MAX = 1000
};
enum access { BY_POINTS, BY_ORDERED_POINTS, BY_RANGES, BY_LOCKS, BY_INSERTS };

struct disk_counts {
    uint64_t waits, bytes, requests;
};

static const struct env_ops *real_ops;
static struct disk_counts disk;
static struct request {
    const struct file *file;
    uint64_t at, end, done;
} requests[REQUESTS_MAX];

/* A read takes one wait from the time when it was requested. Other waits run that time down too. */
static int read_slowly(struct task *task, struct file *file, void *out, size_t len, uint64_t at,
                       size_t *got, struct err *failure)
{
    if (!task->core || (out && task->wait_event == WAIT_EVENT_NONE))
        return real_ops->file_pread(task, file, out, len, at, got, failure);
    struct request *r = requests;
    while (r < requests + disk.requests && (r->file != file || r->at > at || r->end < at + len))
        r++;
    if (r == requests + disk.requests) {
        rt_check(++disk.requests <= REQUESTS_MAX);
        *r = (struct request){file, at, at + len, disk.waits + 1};
    }
    disk.bytes += out ? len : 0;
    if (out && r->done > disk.waits) {
        disk.waits = r->done;
        rt_ok(task_sleep(task, 1000, &err), &err);
    }
    struct task blocking;
    task_init_thread(&blocking, task->env);
    return real_ops->file_pread(&blocking, file, out, len, at, got, failure);
}

static void use_slow_disk(struct env *env)
{
    static struct env_ops ops;
    real_ops = env->ops;
    ops = *real_ops;
    ops.file_pread = read_slowly;
    env->ops = &ops;
}

struct table {
    uint16_t shards;
    uint32_t value_bytes;
    enum access last_access;
    struct task *task;
    struct cluster cluster;
    struct kv_rows_table rows;
    struct arena arena;
    struct kv_txn *txn;
    struct kv_read read;
};

static int64_t key_step(const struct table *t)
{
    return TABLE_BYTES / t->value_bytes / KEYS;
}

static void begin(struct table *t, uint32_t schema_count)
{
    const struct kv_schema *schema = &t->rows.schema;
    t->txn = kv_txn_begin(t->cluster.nodes[0].kv, &(struct kv_txn_options){0});
    rt_ok(kv_stmt_begin(t->task, t->txn, &schema, schema_count, NULL, &t->read, &err), &err);
}

/* Returns KEYS keys that are spread over the whole table. */
static struct bytes_view *make_keys(struct table *t, int64_t first)
{
    struct bytes_view *keys = arena_array(&t->arena, struct bytes_view, KEYS);
    struct key_part part = kv_schema_key_part(&t->rows.schema, 0);
    for (int64_t i = 0; i < KEYS; i++) {
        struct buf bytes = {0};
        struct datum value = datum_i64(first + i * key_step(t));
        key_append(&bytes, &part, &value);
        keys[i] = view_copy(&t->arena, bytes.data, (uint32_t)bytes.len);
        buf_done(&bytes);
    }
    return keys;
}

/* Each value is incompressible and begins with its key. */
static void insert(struct table *t, int64_t first, uint8_t expected)
{
    struct vec text;
    struct prng prng;
    uint8_t results[KEYS];
    prng_init(&prng, (uint64_t)first);
    vec_alloc(&text, PHYS_BYTES, KEYS, &t->arena);
    for (int64_t i = 0; i < KEYS; i++) {
        uint8_t *bytes = arena_alloc(&t->arena, t->value_bytes);
        for (uint32_t at = 0; at < t->value_bytes; at += 8)
            store_le64(bytes + at, at ? prng_next(&prng) : (uint64_t)(first + i * key_step(t)));
        ((struct bytes_view *)text.data)[i] = view_of(bytes, t->value_bytes);
    }
    struct kv_write write = {.schema = &t->rows.schema,
                             .op = KV_INSERT,
                             .n_rows = KEYS,
                             .keys = make_keys(t, first),
                             .columns = &text};
    rt_ok(kv_write(t->task, t->txn, &write, results, &err), &err);
    for (int i = 0; i < KEYS; i++)
        rt_check(results[i] == expected);
}

static void lock_rows(struct table *t)
{
    uint8_t results[KEYS];
    struct batch *changed = NULL;
    struct kv_lock_request request = {.schema = &t->rows.schema,
                                      .read = &t->read,
                                      .mode = KV_LOCK_KEY_SHARE,
                                      .n_rows = KEYS,
                                      .keys = make_keys(t, 1)};
    rt_ok(kv_lock(t->task, t->txn, &request, results, &changed, &err), &err);
    batch_destroy(changed);
    for (int i = 0; i < KEYS; i++)
        rt_check(results[i] == KV_ROW_OK);
}

static void look_up(struct table *t, enum access access)
{
    const struct bytes_view *from = make_keys(t, 1), *to = make_keys(t, 2);
    struct kv_span spans[KEYS];
    for (int i = 0; i < KEYS; i++)
        spans[i] = (struct kv_span){view_data(&from[i]), view_data(&to[i]), from[i].len, to[i].len,
                                    .point = access != BY_RANGES};
    struct kv_scan_spec spec = {
        &t->rows.schema, t->rows.ids,     2,
        .spans = spans,  .n_spans = KEYS, .ordered = access == BY_ORDERED_POINTS};
    struct kv_scan *scan;
    rt_ok(kv_scan_open(t->task, t->cluster.nodes[0].kv, t->txn, &t->read, &spec, &scan, &err),
          &err);
    for (uint32_t found = 0; found < KEYS;) {
        struct batch *b;
        rt_ok(kv_scan_next(t->task, scan, BATCH_ROWS, &b, &err), &err);
        rt_check(b);
        for (uint32_t i = 0; i < batch_count(b); i++, found++) {
            int64_t id = vec_datum(&b->cols[0], batch_row(b, i)).u.i64;
            struct bytes_view text = vec_datum(&b->cols[1], batch_row(b, i)).u.bytes;
            rt_check(id % key_step(t) == 1 && load_le64(view_data(&text)) == (uint64_t)id);
        }
        batch_destroy(b);
    }
    kv_scan_close(t->task, scan);
}

/* A restart flushes the table and empties the cache. */
static struct disk_counts measure_cold(struct table *t, enum access access, const char *mode)
{
    stop_node(t->task, &t->cluster, 0);
    rt_ok(optimization_configure(mode, &err), &err);
    start_node(t->task, &t->cluster, 0);
    begin(t, 1);
    disk = (struct disk_counts){0};
    if (access == BY_INSERTS)
        insert(t, 1, KV_ROW_EXISTS);
    else if (access == BY_LOCKS)
        lock_rows(t);
    else
        look_up(t, access);
    struct disk_counts cold = disk;
    if (access < BY_LOCKS)
        look_up(t, access);
    rt_check(disk.bytes == cold.bytes);
    kv_abort(t->task, t->txn);
    return cold;
}

static void set_finalized_identity(struct store_identity *id, void *cluster)
{
    set_identity(id, (void *[]){cluster, ((struct cluster *)cluster)->nodes});
    id->level = RPC_LEVEL;
}

static void load(struct table *t)
{
    struct store_dir *dir;
    t->cluster.n = 1;
    rt_ok(store_dir_open(t->task, "s1", &dir, &err), &err);
    rt_ok(store_dir_update(t->task, dir, set_finalized_identity, &t->cluster, &err), &err);
    store_dir_close(t->task, dir);
    start_cluster(t->task, &t->cluster, 1, 0);
    kv_rows_table_init(&t->rows, 20001, 2, t->shards);
    t->rows.columns[1] = (struct kv_column){2, PHYS_BYTES, -1, datum_null(PHYS_BYTES)};
    begin(t, 0);
    rt_ok(kv_storage_create(t->task, t->txn, &t->rows.schema, false, &t->arena, &err), &err);
    rt_ok(kv_commit(t->task, t->txn, NULL, &err), &err);
    for (int64_t first = 0; first < key_step(t); first++) {
        begin(t, 1);
        insert(t, first, KV_ROW_OK);
        rt_ok(kv_commit(t->task, t->txn, NULL, &err), &err);
    }
    /* This waits until the commits are resolved. Rows that were still prepared at the restart would
     * go into a second file of their tablet, which takes further reads. */
    begin(t, 1);
    for (int64_t first = 0; first < key_step(t); first++)
        insert(t, first, KV_ROW_EXISTS);
    kv_abort(t->task, t->txn);
}

static void compare_waits(struct task *task, void *arg)
{
    struct table *t = arg;
    t->task = task;
    arena_init(&t->arena, NULL);
    load(t);
    for (enum access access = BY_POINTS; access <= t->last_access; access++) {
        struct disk_counts serial = measure_cold(t, access, "prefetch_lookups=off");
        struct disk_counts together = measure_cold(t, access, "normal");
        printf("access %d: %llu waits instead of %llu\n", (int)access,
               (unsigned long long)together.waits, (unsigned long long)serial.waits);
        rt_check(together.waits <= KEYS / 4 && 3 * together.waits < serial.waits);
        rt_check(together.bytes <= serial.bytes + serial.bytes / 10);
    }
    stop_cluster(task, &t->cluster);
    arena_done(&t->arena);
}

static void test_one_tablet(void **state)
{
    rt_test_run_env(
        use_slow_disk, 1, compare_waits,
        &(struct table){.shards = 1, .value_bytes = WIDE_BYTES, .last_access = BY_INSERTS});
}

static void test_few_keys_in_each_tablet(void **state)
{
    rt_test_run_env(
        use_slow_disk, 1, compare_waits,
        &(struct table){.shards = 48, .value_bytes = WIDE_BYTES, .last_access = BY_INSERTS});
}

static void test_long_values(void **state)
{
    rt_test_run_env(use_slow_disk, 1, compare_waits,
                    &(struct table){.shards = 1, .value_bytes = LONG_BYTES});
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_one_tablet),
        cmocka_unit_test(test_few_keys_in_each_tablet),
        cmocka_unit_test(test_long_values),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
