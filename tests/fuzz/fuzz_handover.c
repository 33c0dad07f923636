/* Fuzzes the decoders with which a new leader restores transactions. The first byte chooses one.
 * An image that is accepted must be accepted again after it has been encoded, with the same result.
 */
#include <assert.h>

#include "storage/lsm/lsm_spans.h"
#include "storage/txn/entry/txn_lock_report.h"
#include "storage/txn/group/lock_image.h"
#include "storage/txn/group/serial_image.h"
#include "tests/fuzz/fuzz_main.h"

static const struct kv_txn_id owner = {1, 1, 1};

static bool copy_locks(struct buf_reader in, struct buf *out)
{
    struct lock_table table;
    lock_table_init(&table);
    struct lock_txn *txn = lock_table_txn_add(&table, &owner);
    bool is_valid = lock_image_take(&table, txn, in);
    lock_image_put(txn, out);
    lock_table_done(&table);
    return is_valid;
}

static bool copy_predicates(struct buf_reader in, struct buf *out)
{
    struct serial_table table;
    serial_table_init(&table);
    bool is_valid = serial_image_take(&table, in);
    serial_image_put(&table, out);
    serial_table_clear(&table);
    return is_valid;
}

static bool copy_report(struct buf_reader in, struct buf *out)
{
    struct txn_lock_report report;
    bool is_valid = txn_lock_report_take(&in, &report);
    if (is_valid)
        txn_lock_report_put(out, &report);
    return is_valid;
}

static void drain_replaced(struct replaced_log *log, struct buf *out)
{
    struct kv_span all = {.start = (const uint8_t *)""};
    replaced_log_put(out, log, 1, &(struct lsm_spans){&all, 1}, 0);
    replaced_log_expire(log, UINT64_MAX);
    assert(!log->size_bytes);
}

static bool copy_replaced(struct buf_reader in, struct buf *out)
{
    struct replaced_log log;
    replaced_log_init(&log);
    replaced_log_take(&in, &log, 1);
    drain_replaced(&log, out);
    return !in.bad;
}

static bool (*const copiers[])(struct buf_reader, struct buf *) = {copy_locks, copy_predicates,
                                                                   copy_report, copy_replaced};
enum { KINDS = sizeof copiers / sizeof *copiers };

static void check_exact_copy(uint32_t kind, const uint8_t *bytes, size_t len)
{
    struct buf copy = {0};
    bool is_valid = copiers[kind](buf_reader_of(bytes, len), &copy);
    assert(is_valid && copy.len == len && memcmp(copy.data, bytes, len) == 0);
    buf_done(&copy);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buf copy = {0};
    if (size && copiers[data[0] % KINDS](buf_reader_of(data + 1, size - 1), &copy))
        check_exact_copy(data[0] % KINDS, copy.data, copy.len);
    buf_done(&copy);
    return 0;
}

static void draw_locks(struct prng *prng, struct buf *out)
{
    struct lock_table table;
    lock_table_init(&table);
    struct lock_txn *txn = lock_table_txn_add(&table, &owner);
    (void)lock_use(&table, txn, NULL, 1, 1, KV_ROW_EXCLUSIVE);
    for (txn->seq = 1; txn->seq < 10; txn->seq++) {
        uint8_t key = (uint8_t)prng_below(prng, 3);
        uint8_t mode = (uint8_t)(1 + prng_below(prng, KV_LOCK_UPDATE));
        struct lock_row *row;
        if (lock_acquire(&table, txn, 1, 0, &key, 1, mode, &row) && mode >= KV_LOCK_NO_KEY_UPDATE)
            lock_value_put(&table, txn, row, txn->seq, LOCK_OP_PUT, &txn->seq, sizeof txn->seq);
    }
    lock_image_put(txn, out);
    lock_table_done(&table);
}

static void draw_predicates(struct prng *prng, struct buf *out)
{
    struct serial_table table;
    serial_table_init(&table);
    for (uint64_t i = 1; i < 4; i++) {
        uint8_t key = (uint8_t)prng_below(prng, 3);
        struct serial_txn *txn = serial_enroll(&table, &(struct kv_txn_id){1, 1, i}, false, i, i);
        span_set_add(prng_below(prng, 2) ? &txn->reads : &txn->writes, 1,
                     &(struct kv_span){.start = &key, .start_len = 1, .point = true}, (uint32_t)i);
        txn->has_fragments = prng_below(prng, 2);
        if (prng_below(prng, 2))
            buf_put(&txn->moves, (uint8_t[SERIAL_MOVE_BYTES]){key}, SERIAL_MOVE_BYTES);
        serial_stamp(txn, i, i + 1, false);
        if (prng_below(prng, 2))
            serial_commit(&table, txn, i + 2, SERIAL_NEVER);
    }
    serial_image_put(&table, out);
    serial_table_clear(&table);
}

static void draw_replaced(struct prng *prng, struct buf *out)
{
    struct replaced_log log;
    replaced_log_init(&log);
    for (uint32_t i = 1; i < 4; i++) {
        uint8_t byte = (uint8_t)prng_below(prng, 3);
        struct replaced_key key = {1, &byte, 1};
        struct key_occupant occupant = {i, i + 1, view_of(&byte, i % 2)};
        struct replaced_rows *rows = NULL;
        replaced_rows_add(&rows, key, (struct replaced_row){i, i % 2, &byte, !byte}, NULL, 0);
        replaced_rows_add_history(&rows, key, (struct move_history){&occupant, 1});
        replaced_log_add(&log, rows, i);
    }
    drain_replaced(&log, out);
}

void fuzz_draw(struct prng *prng, struct buf *out)
{
    uint32_t kind = (uint32_t)prng_below(prng, KINDS);
    buf_put_u8(out, (uint8_t)kind);
    if (copiers[kind] == copy_locks)
        draw_locks(prng, out);
    else if (copiers[kind] == copy_predicates)
        draw_predicates(prng, out);
    else if (copiers[kind] == copy_replaced)
        draw_replaced(prng, out);
    else
        txn_lock_report_put(out, &(struct txn_lock_report){
                                     .txn = owner, .anchor_group = 2, .slot = prng_next(prng)});
    check_exact_copy(kind, out->data + 1, out->len - 1);
}
