/* txn_first_scan.c: serves a request that acquires a snapshot, scans and locks rows. */
#include "storage/txn/leader/serve/txn_first_scan.h"

#include "base/config/optimization.h"
#include "storage/txn/leader/txn_leader.h"
#include "storage/txn/leader/txn_scan.h"

enum { TXN_ID_BYTES = 16 };

void txn_first_scan_head_encode(const struct txn_first_scan_head *head, struct buf *out)
{
    buf_put_u8(out, head->acquires);
    buf_put_sized(out, head->tables, head->tables_len);
    buf_put_u8(out, head->mode);
    buf_put_u8(out, head->wait);
}

static bool take_head(struct buf_reader *in, struct txn_first_scan_head *head)
{
    head->acquires = buf_take_u8(in);
    head->tables = buf_take_sized(in, &head->tables_len);
    head->mode = buf_take_u8(in);
    head->wait = buf_take_u8(in);
    return !in->bad && head->mode <= KV_LOCK_UPDATE && head->wait <= KV_SKIP_LOCKED;
}

bool txn_first_scan_answer_decode(const uint8_t *body, size_t len,
                                  struct txn_first_scan_answer *out)
{
    struct buf_reader in = buf_reader_of(body, len);
    out->read_ts = buf_take_le64(&in);
    out->pending = buf_take_sized(&in, &out->pending_len);
    out->keys = buf_take_sized(&in, &out->keys_len);
    out->rows = buf_take_sized(&in, &out->rows_len);
    out->results = in.at;
    out->results_len = buf_reader_left(&in);
    return !in.bad;
}

void txn_use_snapshot(const struct kv *kv, uint32_t group, const struct txn_result *opened,
                      struct arena *arena, struct kv_read *read)
{
    const struct buf *ids = &opened->body;
    if (opened->clock > read->read_ts && !(kv->faults & TXN_FAULT_PROVISIONAL_SNAPSHOT_KEPT)) {
        read->uncertain_limit += opened->clock - read->read_ts;
        read->read_ts = opened->clock;
    }
    read->opened = arena_memdup(arena, &group, sizeof group);
    read->n_opened = ids->len != 1; /* A single byte means that too many commits are pending. */
    read->n_pending = (uint16_t)(ids->len / TXN_ID_BYTES);
    struct kv_pending *pending = arena_array(arena, struct kv_pending, read->n_pending);
    struct buf_reader in = buf_reader_of(ids->data, ids->len);
    for (uint32_t i = 0; i < read->n_pending; i++) {
        pending[i].group = group;
        pending[i].txn = kv_txn_id_take(&in);
    }
    read->pending = pending;
}

/* The state of one request while it is being served. */
struct first_scan {
    struct task *task;
    struct txn_group *g;
    const struct txn_call *call;
    struct txn_result *result;
    struct txn_first_scan_head head;
    struct txn_scan_request request;
    struct txn_scan_keys found;
    struct buf answer; /* The response without the results of the locks. */
    struct arena arena;
};

/* Acquires the snapshot if the request asks for that, and writes the snapshot to the response. */
static int run_open(struct first_scan *f, struct err *err)
{
    if (f->head.acquires) {
        struct txn_call open = *f->call;
        open.op = TXN_OP_OPEN;
        open.request = 0;
        open.flags &= TXN_CALL_BELOW_COMMITS;
        open.body = f->head.tables;
        open.body_len = f->head.tables_len;
        int code = txn_serve(f->task, f->g, &open, f->result, err);
        if (code || f->result->status != TXN_OK)
            return code;

        txn_use_snapshot(f->g->kv, f->call->group, f->result, &f->arena, &f->request.read);
        if (open.flags)
            f->request.read.read_ts = f->result->clock;
    }

    buf_put_le64(&f->answer, f->request.read.read_ts);
    buf_put_sized(&f->answer, f->result->body.data, f->result->body.len);
    return 0;
}

static int run_scan(struct first_scan *f, struct err *err)
{
    const struct buf *rows = &f->result->body;
    int code = txn_scan_serve_request(f->task, f->g, &f->request, f->head.mode ? &f->found : NULL,
                                      f->result, err);
    if (code || f->result->status != TXN_OK)
        return code;

    /* More rows are locked faster by the request that writes them. A long response is not worth
     * keeping for duplicates. */
    if (f->found.count > (uint64_t)OPTIMIZATION(write_unlocked_rows) || rows->len > BUF_LONG) {
        f->found.count = 0;
        buf_reset(&f->found.keys);
    }

    buf_put_sized(&f->answer, f->found.keys.data, f->found.keys.len);
    f->answer.task = f->task;
    buf_put_sized(&f->answer, rows->data, rows->len);
    f->answer.task = NULL;
    return 0;
}

/* Locks the rows as if the gateway had sent a TXN_OP_LOCK with this request's number. If another
 * copy of the request has got there first, the result is that copy's saved response. */
static int run_lock(struct first_scan *f, struct err *err)
{
    struct buf body = {0};
    buf_put_varint(&body, f->request.spec.schema->id);
    buf_put_varint(&body, f->request.spec.schema->version);
    buf_put_u8(&body, f->head.mode);
    buf_put_u8(&body, f->head.wait);
    buf_put_varint(&body, f->found.count);
    buf_put(&body, f->found.keys.data, f->found.keys.len);
    buf_put_le64(&body, f->request.spec.schema->unread_columns);

    struct txn_call lock = *f->call;
    lock.flags |= TXN_CALL_UNREAD_COLUMNS;
    lock.op = TXN_OP_LOCK;
    lock.read_ts = f->request.read.read_ts;
    lock.body = body.data;
    lock.body_len = body.len;
    lock.answer_prefix = &f->answer;
    int code = txn_serve(f->task, f->g, &lock, f->result, err);
    buf_done(&body);
    return code;
}

static int run_steps(struct first_scan *f, struct err *err)
{
    struct buf_reader in = buf_reader_of(f->call->body, f->call->body_len);
    if (!take_head(&in, &f->head))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "first scan request is malformed");

    hlc_time adopted_ts = f->g->ranges.adopted_ts;
    int code = txn_scan_request_decode(in.at, buf_reader_left(&in), &f->arena, &f->request, err);
    if (!code)
        code = run_open(f, err);
    if (!code && f->result->status == TXN_OK)
        code = run_scan(f, err);
    if (code || f->result->status != TXN_OK)
        return code;

    /* The snapshot does not hold for keys that have arrived after it (ranges.md, N10). */
    if (f->head.acquires && f->g->ranges.adopted_ts != adopted_ts) {
        buf_reset(&f->result->body);
        f->result->status = TXN_BUSY;
        return 0;
    }

    /* Without a row to lock, the transaction gets no entry in the lock table. */
    if (f->found.count)
        return run_lock(f, err);

    struct buf rows = f->result->body;
    f->result->body = f->answer;
    f->answer = rows;
    return 0;
}

int txn_first_scan_serve(struct task *task, struct txn_group *g, const struct txn_call *call,
                         struct txn_result *result, struct err *err)
{
    struct first_scan f = {.task = task, .g = g, .call = call, .result = result};
    arena_init(&f.arena, NULL);
    buf_reset(&result->body);
    result->status = TXN_OK;
    result->retry = KV_RETRY_NONE;

    int code = run_steps(&f, err);
    if (code)
        result->status = TXN_FAILED;

    buf_done(&f.found.keys);
    buf_done(&f.answer);
    arena_done(&f.arena);
    return code;
}
