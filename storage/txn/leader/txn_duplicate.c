/* txn_duplicate.c: repeats the insertion of unique index entries after their rows' writers have
 * ended. Each step is an ordinary request, which checks the leadership and the locks again. */
#include "storage/txn/leader/txn_duplicate.h"

#include <assert.h>

#include "storage/txn/entry/txn_operation.h"
#include "storage/txn/leader/txn_key_check.h"
#include "storage/txn/route/txn_route.h"

struct retry {
    struct task *task;
    struct txn_group *g;
    const struct txn_call *write;
    struct txn_result *result;
    const struct kv_schema *index, *table;
    struct arena arena;
};

/* Appends the table key of the entry's committed row to `row_key`, unless there is none. */
static int find_row_key(struct retry *r, const uint8_t *key, uint32_t key_len, struct buf *row_key,
                        struct err *err)
{
    struct lsm *lsm = group_tablet(r->g->group, r->index->id, 0);
    struct datum *values = arena_array(&r->arena, struct datum, r->index->n_columns);
    struct lsm_version_info info = {0};
    struct buf entry = {0};
    int code = lsm ? lsm_get(r->task, lsm, key, key_len, HLC_MAX, &info, &entry, err) : 0;
    bool exists = !code && info.found && !info.deleted;
    bool is_valid = exists && kv_schema_row_decode(r->index, key, key_len, entry.data,
                                                   (uint32_t)entry.len, values, &r->arena);
    for (uint32_t k = 0; is_valid && k < r->table->n_key; k++) {
        struct key_part part = kv_schema_key_part(r->table, k);
        int at = kv_schema_column(r->index, r->table->columns[r->table->key[k].column].id);
        is_valid = at >= 0 && values[at].kind == part.kind;
        if (is_valid)
            key_append(row_key, &part, &values[at]);
    }
    buf_done(&entry);
    if (exists && !is_valid)
        return err_set(err, ERR_DATA_CORRUPTED, "row of physical table %llu is malformed",
                       (unsigned long long)r->index->id);
    return code;
}

static void put_header(struct buf *body, const struct kv_schema *schema, uint8_t op_or_mode,
                       uint32_t row_count)
{
    buf_put_varint(body, schema->id);
    buf_put_varint(body, schema->version);
    buf_put_u8(body, op_or_mode);
    buf_put_u8(body, KV_WAIT);
    buf_put_varint(body, row_count);
}

static int run_step(struct retry *r, uint8_t op, uint16_t flags, struct buf *take_body,
                    struct err *err)
{
    struct txn_call call = *r->write;
    call.op = op;
    call.flags = flags | (call.flags & TXN_CALL_ONLY_WAIT);
    call.read_ts = HLC_MAX;
    call.body = take_body->data;
    call.body_len = take_body->len;
    int code = txn_eval(r->task, r->g, &call, r->result, err);
    buf_done(take_body);
    assert(code || r->result->status != TXN_OK || r->result->body.len == 1);
    return code;
}

static struct buf encode_lock(const struct retry *r, const struct buf *row_key, uint8_t mode)
{
    struct buf body = {0};
    put_header(&body, r->table, mode, mode != KV_LOCK_NONE);
    buf_put_varint(&body, 0);
    buf_put_sized(&body, row_key->data, row_key->len);
    return body;
}

/* Locks the row, or only asks whether it has a writer if `mode` is KV_LOCK_NONE. */
static int request_row(struct retry *r, const struct buf *row_key, uint8_t mode, struct err *err)
{
    struct buf body = encode_lock(r, row_key, mode);
    return run_step(r, TXN_OP_LOCK, mode == KV_LOCK_NONE ? TXN_CALL_FINDS_WRITERS : 0, &body, err);
}

static int wait_for_writer(struct retry *r, const struct buf *row_key, struct err *err)
{
    struct lock_table *locks = &r->g->locks;
    int code = request_row(r, row_key, KV_LOCK_NONE, err);
    if (code || r->result->status != TXN_OK || !r->result->body.data[0])
        return code;
    code = request_row(r, row_key, KV_LOCK_SHARE, err);
    if (code || r->result->status != TXN_OK)
        return code;
    struct lock_txn *txn = lock_table_txn(locks, &r->write->txn);
    struct lock_row *row =
        lock_table_find(locks, r->table->id, 0, row_key->data, (uint32_t)row_key->len);
    if (txn && row && !txn->spill && lock_held(row, txn) == KV_LOCK_SHARE)
        lock_release(locks, txn, row);
    return 0;
}

/* Asks the row's group under a new transaction ID, which ends in the same request. */
static int ask_for_writer(struct retry *r, const struct buf *row_key, struct txn_result *result,
                          struct err *err)
{
    struct buf lock = encode_lock(r, row_key, KV_LOCK_NONE), body = {0};
    txn_operation_put(&body, &(struct txn_operation){.op = TXN_OP_LOCK,
                                                     .flags = TXN_CALL_FINDS_WRITERS,
                                                     .body = lock.data,
                                                     .body_len = lock.len});
    txn_operation_put(&body, &(struct txn_operation){.op = TXN_OP_ABORT});
    buf_done(&lock);

    struct kv *kv = r->g->kv;
    struct kv_core *core = kv->cores[task_core(r->task)->index];
    uint64_t number = (uint64_t)core->index << TXN_CORE_SHIFT | ++core->txn_next;
    struct txn_call call = {
        .op = TXN_OP_BATCH,
        .txn = {.gateway = kv->self, .boot_epoch = kv->boot_epoch, .number = number},
        .deadline_ns = r->write->deadline_ns,
        .body = body.data,
        .body_len = body.len};

    int code = 0;
    do {
        call.group = kv_range_group_of(kv, r->table, 0, row_key->data, (uint32_t)row_key->len);
        code = txn_send(r->task, kv, &call, true, result, err);
    } while (!code && result->status != TXN_OK && !(code = task_check(r->task, err)));
    buf_done(&body);
    return code;
}

/* Only a gateway can wait in another group. If the row has a writer there, the session therefore
 * runs the statement again, and does not postpone its writes then. */
static int refuse_foreign_writer(struct retry *r, const struct buf *row_key, struct err *err)
{
    struct txn_result result = {0};
    int code = ask_for_writer(r, row_key, &result, err);

    size_t len = 0;
    struct buf_reader responses = buf_reader_of(result.body.data, result.body.len);
    const uint8_t *has_writer = buf_take_sized(&responses, &len);
    bool is_settled = !responses.bad && len == 1 && !*has_writer;
    buf_done(&result.body);
    if (code || is_settled)
        return code;

    r->result->retry = KV_RETRY_TXN;
    return err_set(err, ERR_SERIALIZATION_FAILURE,
                   "could not serialize access due to concurrent update");
}

static int settle_row(struct retry *r, const struct buf *row_key, struct err *err)
{
    struct buf body = encode_lock(r, row_key, KV_LOCK_SHARE);
    struct txn_call lock = {
        .op = TXN_OP_LOCK, .txn = r->write->txn, .body = body.data, .body_len = body.len};
    struct txn_admission admission = {.call = &lock};
    bool is_here = txn_key_check_admit(r->g, &admission);
    int code = is_here ? wait_for_writer(r, row_key, err) : refuse_foreign_writer(r, row_key, err);

    if (is_here)
        txn_key_check_finish(r->g, &admission, r->result);
    buf_done(&body);
    return code;
}

/* Takes the next entry from `in`, and inserts it again if *answer says that it exists. */
static int retry_entry(struct retry *r, struct buf_reader *in, uint8_t *answer, struct err *err)
{
    const uint8_t *start = in->at;
    size_t key_len, data_len;
    (void)buf_take_varint(in);
    const uint8_t *key = buf_take_sized(in, &key_len);
    (void)buf_take_sized(in, &data_len);
    assert(!in->bad); /* The write has been served. */
    if (*answer != KV_ROW_EXISTS)
        return 0;
    struct buf row_key = {0}, body = {0};
    int code = find_row_key(r, key, (uint32_t)key_len, &row_key, err);
    if (!code && row_key.len)
        code = settle_row(r, &row_key, err);
    buf_done(&row_key);
    if (code || r->result->status != TXN_OK)
        return code;
    put_header(&body, r->index, KV_INSERT, 1);
    buf_put(&body, start, (size_t)(in->at - start));
    code = run_step(r, TXN_OP_WRITE, 0, &body, err);
    if (!code && r->result->status == TXN_OK)
        *answer = r->result->body.data[0];
    return code;
}

int txn_duplicate_retry(struct task *task, struct txn_group *g, const struct txn_call *write,
                        struct txn_result *result, struct err *err)
{
    struct buf_reader in = buf_reader_of(write->body, write->body_len);
    const struct kv_schema *index = group_tablet_schema(g->group, buf_take_varint(&in), 0);
    const struct kv_schema *table = index ? group_tablet_schema(g->group, index->home, 0) : NULL;
    if (!table || table->id == index->id || table->n_shards > 1)
        return 0;
    /* Skip the version, the operation, the wait mode and the number of rows. */
    (void)buf_take_varint(&in);
    (void)buf_take_le16(&in);
    (void)buf_take_varint(&in);
    struct retry r = {.task = task, .g = g, .write = write, .result = result};
    struct buf answers = result->body;
    int code = 0;
    arena_init(&r.arena, NULL);
    r.index = kv_schema_copy(index, &r.arena);
    r.table = kv_schema_copy(table, &r.arena);
    result->body = (struct buf){0};
    for (size_t i = 0; i < answers.len; i++) {
        code = retry_entry(&r, &in, &answers.data[i], err);
        if (code || answers.data[i] != KV_ROW_OK)
            break;
    }
    buf_done(&result->body);
    result->body = answers;
    arena_done(&r.arena);
    return code;
}
