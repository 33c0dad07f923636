/* txn_key_check.c: compares the keys of write and lock requests with the group's ranges. */
#include "storage/txn/leader/txn_key_check.h"

#include "storage/txn/entry/txn_rows.h"

/* ---- searching the keys of a request ---- */

enum key_kind { KEY_IS_FOREIGN, KEY_IS_FENCED, KEY_IS_IN_RANGE };

struct key_search {
    struct txn_group *g;
    enum key_kind kind;
    const struct kv_range *range; /* For KEY_IS_IN_RANGE. */
    struct kv_range key;          /* The key that was examined last. */
    struct buf *points;           /* If it is set, it gets every match, and the search goes on. */
};

static bool may_match(const struct key_search *search, const struct txn_rows *rows)
{
    if (search->kind == KEY_IS_IN_RANGE)
        return rows->storage == search->range->storage;

    /* A row that is to be undone is locked here, unless a former leader has undone it. */
    bool is_undo = rows->has_data && rows->action == KV_UNDO;
    return !is_undo &&
           (search->kind == KEY_IS_FENCED || owned_ranges_are_partial(search->g, rows->storage));
}

static bool matches(const struct key_search *search)
{
    const struct kv_range *key = &search->key;
    if (search->kind == KEY_IS_FOREIGN)
        return !owned_ranges_cover(search->g, key->storage, key->shard, &key->span);
    if (search->kind == KEY_IS_FENCED)
        return owned_ranges_are_fenced(search->g, key->storage, key->shard, &key->span);
    return key->shard == search->range->shard &&
           txn_span_has_key(&search->range->span, key->span.start, key->span.start_len);
}

/* A search ends at malformed bytes, which the request's handler reports. */
static bool search_rows(struct key_search *search, const struct txn_operation *operation)
{
    struct txn_rows rows = txn_rows_open(operation);
    if (!may_match(search, &rows))
        return false;

    /* These two forms of LOCK do not count their keys. */
    if (!rows.has_data && operation->flags & TXN_CALL_FINDS_WRITERS)
        rows.count = UINT64_MAX;
    else if (!rows.has_data && rows.action == TXN_LOCK_FOLLOW)
        rows.count = 1;

    for (uint64_t i = 0; i < rows.count; i++) {
        size_t len = 0;
        const uint8_t *key = txn_rows_take(&rows, &len);
        if (rows.in.bad)
            return false;

        struct kv_span point = {.start = key, .start_len = (uint32_t)len, .point = true};
        search->key = (struct kv_range){rows.storage, rows.shard, .span = point};
        if (!matches(search))
            continue;
        if (!search->points)
            return true;
        buf_put(search->points, &point, sizeof point);
    }
    return false;
}

static bool search_operation(struct key_search *search, struct txn_operation operation)
{
    if (operation.op != TXN_OP_WRITE && operation.op != TXN_OP_LOCK)
        return false;
    if (operation.op == TXN_OP_WRITE || !(operation.flags & TXN_CALL_KEY_LISTS))
        return search_rows(search, &operation);

    struct buf_reader lists = buf_reader_of(operation.body, operation.body_len);
    while (!lists.bad && buf_reader_left(&lists)) {
        operation.body = buf_take_sized(&lists, &operation.body_len);
        if (!lists.bad && search_rows(search, &operation))
            return true;
    }
    return false;
}

static bool search_call(struct key_search *search, const struct txn_call *call)
{
    struct txn_operation operation = {
        .op = call->op, .flags = call->flags, .body = call->body, .body_len = call->body_len};
    if (call->op != TXN_OP_BATCH)
        return search_operation(search, operation);

    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    while (txn_operation_take(&in, &operation))
        if (search_operation(search, operation))
            return true;
    return false;
}

bool txn_key_check_has_admitted(struct txn_group *g, const struct kv_range *range)
{
    struct key_search search = {.g = g, .kind = KEY_IS_IN_RANGE, .range = range};
    list_each(struct txn_admission, admission, &g->admitted, link)
    {
        if (search_call(&search, admission->call))
            return true;
    }
    return false;
}

void txn_key_check_list_admitted(struct txn_group *g, const struct kv_range *range,
                                 struct buf *points)
{
    struct key_search search = {.g = g, .kind = KEY_IS_IN_RANGE, .range = range, .points = points};
    list_each(struct txn_admission, admission, &g->admitted, link)
    {
        (void)search_call(&search, admission->call);
    }
}

/* ---- the fence ---- */

/* Returns whether the move is waiting for this transaction, which must then be able to finish. */
static bool delays_move(const struct txn_group *g, const struct lock_txn *txn)
{
    if (txn->pinned_table && owned_ranges_are_moving(g, txn->pinned_table))
        return true;

    list_each(struct lock_holder, holder, &txn->holders, txn_link)
    {
        const struct lock_row *row = holder->row;
        struct kv_span point = {.start = row->key, .start_len = row->key_len, .point = true};
        if (owned_ranges_are_fenced(g, row->space->storage, row->space->shard, &point))
            return true;
    }
    return false;
}

static bool is_held_back(struct txn_group *g, const struct txn_call *call)
{
    if (g->ranges.fence == RANGE_FENCE_OPEN ||
        !search_call(&(struct key_search){.g = g, .kind = KEY_IS_FENCED}, call))
        return false;

    const struct lock_txn *txn = lock_table_txn(&g->locks, &call->txn);
    return g->ranges.fence == RANGE_FENCE_SEALED || !txn || !delays_move(g, txn);
}

void txn_key_check_await(struct task *task, struct txn_group *g, const struct txn_call *call)
{
    if (is_held_back(g, call))
        owned_ranges_await(task, g);
}

/* ---- admission ---- */

bool txn_key_check_admit(struct txn_group *g, struct txn_admission *admission)
{
    struct key_search search = {.g = g, .kind = KEY_IS_FOREIGN};
    const struct txn_call *call = admission->call;
    bool may_be_refused_copy = call->request && call->clock < g->ranges.adopted_ts;
    if (may_be_refused_copy || is_held_back(g, call) || search_call(&search, call))
        return false;

    list_push_back(&g->admitted, &admission->link);
    return true;
}

int txn_key_check_refuse(struct task *task, struct txn_group *g, const struct txn_call *call,
                         struct txn_result *result, struct err *err)
{
    *result = (struct txn_result){
        .status = TXN_BUSY, .clock = hlc_last(g->kv->hlc), .body = result->body};
    struct key_search search = {.g = g, .kind = KEY_IS_FOREIGN};
    if (!search_call(&search, call))
        return 0;

    /* Another copy of a request with a COMMIT may have succeeded before the keys left (W6). */
    struct txn_answer outcome;
    bool commits = call->op == TXN_OP_BATCH && call->session;
    if (commits && txn_state_outcome(g->group, &call->txn, call->session, &outcome)) {
        result->status = TXN_UNSURE;
        return 0;
    }

    const struct kv_range *key = &search.key;
    int code = txn_refuse_moved(task, g, key->storage, key->shard, &key->span, result, err);
    if (code)
        result->status = TXN_FAILED;
    return code;
}

/* W3. The request has carried all buffered writes, so its pin replaces the previous one. */
static void pin_indexes(struct txn_group *g, const struct txn_call *call, struct txn_result *result)
{
    struct buf_reader in = buf_reader_of(call->body, call->body_len);
    size_t len = call->body_len;
    const uint8_t *body = call->flags & TXN_CALL_KEY_LISTS ? buf_take_sized(&in, &len) : call->body;
    in = buf_reader_of(body, in.bad ? 0 : len);
    storage_id table = buf_take_varint(&in);

    bool has_delayed_move = g->unpinned_until_ns && env_mono_ns(g->kv->env) < g->unpinned_until_ns;
    if (has_delayed_move || owned_ranges_are_moving(g, table)) {
        result->hint = TXN_HINT_INDEXES_MOVE;
        table = 0;
    }

    struct lock_txn *txn = lock_table_txn(&g->locks, &call->txn);
    if (txn)
        txn->pinned_table = table;
}

void txn_key_check_finish(struct txn_group *g, struct txn_admission *admission,
                          struct txn_result *result)
{
    const struct txn_call *call = admission->call;
    list_remove(&admission->link);
    if (call->op == TXN_OP_LOCK && call->flags & TXN_CALL_FOR_WRITE && result->status == TXN_OK)
        pin_indexes(g, call, result);
}
