/* kv_key_lock.c: locks lists of keys with one request for each Raft group (kv_key_lock.h). */
#include <assert.h>

#include "storage/kv_key_lock.h"
#include "storage/kv_range.h"
#include "storage/txn/gateway/kv_batch.h"
#include "storage/txn/gateway/kv_groups.h"
#include "storage/txn/gateway/kv_held_rows.h"

/* The arguments of kv_lock_keys. */
struct key_locking {
    struct kv_txn *txn;
    struct kv_read read;
    uint8_t mode; /* KV_LOCK_NONE for kv_find_writers. */
    const struct kv_key_list *lists;
    struct arena *arena;
    struct group_request *requests;
    uint32_t request_count;
};

/* A key that a leader is asked for. */
struct asked_key {
    struct asked_key *next;
    uint32_t list, index;
    uint16_t shard;
};

/* The keys that one Raft group stores, in the order of the caller's lists. */
struct group_request {
    struct group_request *next;
    struct key_locking *locking;
    uint32_t group;
    struct asked_key *first, **end;
    bool is_refused;
};

bool kv_may_have_other_writers(const struct kv_txn *txn, const struct kv_schema *schema)
{
    return !kv_is_temp(schema->id) && !kv_txn_private(txn, schema->id);
}

bool kv_may_lock_keys(const struct kv_txn *txn, const struct kv_schema *schema)
{
    return !txn->ssi.is_requested && kv_may_have_other_writers(txn, schema);
}

static struct group_request *find_request(struct key_locking *locking, uint32_t group)
{
    struct group_request **at = &locking->requests;
    while (*at && (*at)->group != group)
        at = &(*at)->next;
    if (!*at) {
        *at = arena_new(locking->arena, struct group_request);
        **at = (struct group_request){.locking = locking, .group = group, .end = &(*at)->first};
        locking->request_count++;
        /* The array of participants must not move while requests run in parallel. */
        (void)kv_txn_part(locking->txn, group);
    }
    return *at;
}

static void route_key(struct key_locking *locking, uint32_t list, uint32_t index)
{
    const struct kv_schema *schema = locking->lists[list].schema;
    const struct bytes_view *key = &locking->lists[list].keys[index];
    uint16_t shard = (uint16_t)kv_schema_shard_of(schema, view_data(key), key->len);
    uint32_t group = kv_range_group_of(locking->txn->kv, schema, shard, view_data(key), key->len);

    struct group_request *request = find_request(locking, group);
    struct asked_key *asked = arena_new(locking->arena, struct asked_key);
    *asked = (struct asked_key){.list = list, .index = index, .shard = shard};
    *request->end = asked;
    request->end = &asked->next;
}

/* Adds each key of a list to the request for its group, unless its result is already known. */
static void route_keys(struct key_locking *locking, uint32_t number)
{
    const struct kv_key_list *list = &locking->lists[number];
    const struct kv_schema *schema = list->schema;
    bool may_be_held = locking->mode == KV_LOCK_KEY_SHARE && !list->n_columns;
    assert(list->n_keys <= BATCH_ROWS && !list->n_columns == !locking->lists[0].n_columns);
    for (uint32_t i = 0; i < list->n_keys; i++) {
        if (may_be_held && kv_held_rows_contain(locking->txn, schema->id, &list->keys[i]))
            list->results[i] = KV_ROW_OK;
        else
            route_key(locking, number, i);
    }
}

/* Encodes the body of a lock request for `first` and the following keys of the same list. Returns
 * the key after them. */
static const struct asked_key *put_keys(const struct key_locking *locking,
                                        const struct asked_key *first, struct buf *body)
{
    const struct kv_key_list *list = &locking->lists[first->list];
    const struct asked_key *end = first;
    uint32_t count = 0;
    for (; end && end->list == first->list; end = end->next)
        count++;
    kv_lock_put_header(body, list->schema, locking->mode, KV_SKIP_LOCKED,
                       locking->mode == KV_LOCK_NONE ? 0 : count);
    for (const struct asked_key *asked = first; asked != end; asked = asked->next) {
        buf_put_varint(body, asked->shard);
        buf_put_sized(body, view_data(&list->keys[asked->index]), list->keys[asked->index].len);
    }
    return end;
}

static const struct asked_key *put_list(const struct key_locking *locking,
                                        const struct asked_key *first, struct buf *body)
{
    size_t begun = buf_begin_sized(body);
    const struct asked_key *end = put_keys(locking, first, body);
    const struct kv_key_list *list = &locking->lists[first->list];
    if (list->n_columns)
        buf_put_le64(body, list->schema->unread_columns);
    buf_end_sized(body, begun);
    return end;
}

static void allocate_columns(const struct kv_key_list *list, struct arena *arena)
{
    for (uint32_t c = 0; c < list->n_columns; c++) {
        int at = kv_schema_column(list->schema, list->column_ids[c]);
        assert(at >= 0);
        vec_alloc(&list->columns[c], list->schema->columns[at].kind, list->n_keys, arena);
        list->columns[c].dec_scale = list->schema->columns[at].dec_scale;
    }
}

/* Stores the encoded row of key `index` in the list's vectors. Returns false if it is malformed. */
static bool take_row(const struct kv_key_list *list, uint32_t index, const uint8_t *row, size_t len,
                     struct arena *arena)
{
    struct datum values[list->schema->n_columns];
    const struct bytes_view *key = &list->keys[index];
    if (!kv_schema_row_decode(list->schema, view_data(key), key->len, row, (uint32_t)len, values,
                              arena))
        return false;
    for (uint32_t c = 0; c < list->n_columns; c++)
        vec_put(&list->columns[c], index,
                &values[kv_schema_column(list->schema, list->column_ids[c])], arena);
    return true;
}

static int take_results(const struct group_request *request, const struct buf *body,
                        struct err *err)
{
    const struct key_locking *locking = request->locking;
    struct buf_reader in = buf_reader_of(body->data, body->len);
    for (const struct asked_key *asked = request->first; asked; asked = asked->next) {
        const struct kv_key_list *list = &locking->lists[asked->list];
        uint8_t result = buf_take_u8(&in);
        size_t len = 0;
        const uint8_t *row = result == KV_ROW_CHANGED ? buf_take_sized(&in, &len) : NULL;
        if (in.bad || result == (list->n_columns ? KV_ROW_OK : KV_ROW_CHANGED))
            return err_set(err, ERR_PROTOCOL_VIOLATION, "response to a lock request is malformed");
        if (result == KV_ROW_CHANGED && !take_row(list, asked->index, row, len, locking->arena))
            return err_set(err, ERR_DATA_CORRUPTED, "row of physical table %llu is malformed",
                           (unsigned long long)list->schema->id);
        if (result != KV_ROW_GONE)
            kv_note_locked_row(locking->txn, request->group, list->schema, locking->mode);
        if (result == KV_ROW_OK)
            kv_held_rows_add(locking->txn, list->schema->id, &list->keys[asked->index]);
        list->results[asked->index] = result == KV_ROW_CHANGED ? KV_ROW_OK : result;
    }
    return 0;
}

static int ask_for_writers(struct task *task, struct group_request *request, struct err *err)
{
    const struct key_locking *locking = request->locking;
    struct buf body = {0};
    struct txn_result result = {0};
    (void)put_keys(locking, request->first, &body);
    int code = kv_txn_request(task, locking->txn, kv_txn_part(locking->txn, request->group),
                              TXN_OP_LOCK, TXN_CALL_FINDS_WRITERS, &body, NULL, &result, err);
    request->is_refused = result.status == TXN_MOVED;

    size_t at = 0;
    for (const struct asked_key *asked = request->first; asked && !code; asked = asked->next) {
        bool has_writer = at < result.body.len && result.body.data[at++];
        locking->lists->results[asked->index] = has_writer ? KV_ROW_CHANGED : KV_ROW_OK;
    }
    buf_done(&body);
    buf_done(&result.body);
    return code;
}

static int send_request(struct task *task, void *arg, uint32_t index, struct err *err)
{
    const struct key_locking *locking = arg;
    struct group_request *request = locking->requests;
    while (index--)
        request = request->next;
    if (locking->mode == KV_LOCK_NONE)
        return ask_for_writers(task, request, err);
    uint16_t flags = TXN_CALL_KEY_LISTS;
    if (locking->lists[0].n_columns)
        flags |= TXN_CALL_WITH_ROWS | TXN_CALL_UNREAD_COLUMNS;
    struct buf body = {0};
    struct txn_result result = {0};
    const struct kv_schema *table = locking->lists[request->first->list].schema;
    const struct asked_key *asked = put_list(locking, request->first, &body);
    if (!asked) /* The flag would apply to all lists of the request. */
        flags |= kv_lock_flags(locking->txn, NULL, request->group, table, locking->mode);
    while (asked)
        asked = put_list(locking, asked, &body);
    int code = kv_txn_request(task, locking->txn, kv_txn_part(locking->txn, request->group),
                              TXN_OP_LOCK, flags, &body, &locking->read, &result, err);
    request->is_refused = result.status == TXN_MOVED;
    if (!code && !request->is_refused) {
        kv_note_lock(locking->txn, request->group, table, locking->mode, flags);
        code = take_results(request, &result.body, err);
    }
    buf_done(&body);
    buf_done(&result.body);
    return code;
}

/* Replaces the requests by new ones for the keys that were refused (ranges.md, N4). */
static void route_refused_keys(struct key_locking *locking)
{
    const struct group_request *request = locking->requests;
    locking->requests = NULL;
    locking->request_count = 0;
    for (; request; request = request->next) {
        if (!request->is_refused)
            continue;
        for (const struct asked_key *asked = request->first; asked; asked = asked->next)
            route_key(locking, asked->list, asked->index);
    }
}

static int send_requests(struct task *task, struct key_locking *locking, struct err *err)
{
    while (locking->requests) {
        if (kv_groups_run(task, locking->txn, locking->request_count, send_request, locking, err))
            return err->code;
        route_refused_keys(locking);
        if (locking->requests && task_check(task, err))
            return err->code;
    }
    return 0;
}

static bool has_skipped_key(const struct kv_key_list *lists, uint32_t n_lists)
{
    for (uint32_t i = 0; i < n_lists; i++)
        if (memchr(lists[i].results, KV_ROW_SKIPPED, lists[i].n_keys))
            return true;
    return false;
}

int kv_lock_keys(struct task *task, struct kv_txn *txn, const struct kv_read *read, uint8_t mode,
                 const struct kv_key_list *lists, uint32_t n_lists, struct arena *arena,
                 struct err *err)
{
    hlc_time read_ts = read->isolation == KV_READ_COMMITTED ? HLC_MAX : read->read_ts;
    struct key_locking locking = {.txn = txn,
                                  .read = {.isolation = read->isolation, .read_ts = read_ts},
                                  .mode = mode,
                                  .lists = lists,
                                  .arena = arena};
    txn->retry = KV_RETRY_NONE;
    for (uint32_t i = 0; i < n_lists; i++) {
        allocate_columns(&lists[i], arena);
        route_keys(&locking, i);
    }
    const struct group_request *first = locking.requests;
    if (!first || lists[0].n_columns || (!first->next && !first->first->next))
        return send_requests(task, &locking, err);
    /* The caller will wait for a skipped key. If it kept the locks of later keys meanwhile, it
     * could deadlock with a client that locks the same rows in the same order. The new locks get a
     * sequence number of their own, so that they alone can be released. */
    uint32_t since = ++txn->seq;
    int code = send_requests(task, &locking, err);
    if (code || !has_skipped_key(lists, n_lists))
        return code;
    kv_unlock_since(task, txn, since);
    for (uint32_t i = 0; i < n_lists; i++)
        memset(lists[i].results, KV_ROW_SKIPPED, lists[i].n_keys);
    return 0;
}

bool kv_key_is_held(const struct kv_txn *txn, const struct kv_schema *schema,
                    const struct bytes_view *key)
{
    return kv_held_rows_contain(txn, schema->id, key);
}

void kv_key_note_held(struct kv_txn *txn, const struct kv_schema *schema,
                      const struct bytes_view *key)
{
    kv_held_rows_add(txn, schema->id, key);
}

int kv_find_writers(struct task *task, struct kv_txn *txn, const struct kv_key_list *list,
                    struct arena *arena, struct err *err)
{
    struct key_locking locking = {.txn = txn, .mode = KV_LOCK_NONE, .lists = list, .arena = arena};
    assert(!list->n_columns && !kv_is_temp(list->schema->id));
    txn->retry = KV_RETRY_NONE;
    route_keys(&locking, 0);
    return send_requests(task, &locking, err);
}

/* Asks the leader of the row's key for one step, and advances row->since. */
static int ask_for_move(struct task *task, struct kv_txn *txn, struct kv_followed_row *row,
                        struct arena *arena, struct bytes_view *answer, struct err *err)
{
    const uint8_t *key = view_data(&row->key);
    uint16_t shard = (uint16_t)kv_schema_shard_of(row->schema, key, row->key.len);
    struct buf body = {0};
    buf_put_varint(&body, row->schema->id);
    buf_put_varint(&body, row->schema->version);
    buf_put(&body, (uint8_t[]){TXN_LOCK_FOLLOW, KV_WAIT, 0}, 3);
    buf_put_varint(&body, shard);
    buf_put_sized(&body, key, row->key.len);
    buf_put_le64(&body, row->until);
    buf_put_u8(&body, row->result == KV_ROW_MOVED);
    buf_put_le32(&body, row->move_seq);

    struct kv_read read = {.isolation = KV_READ_COMMITTED, .read_ts = row->since};
    struct txn_result result = {0};
    txn->retry = KV_RETRY_NONE;
    int code = 0;
    do {
        struct kv_part *part =
            kv_txn_part(txn, kv_range_group_of(txn->kv, row->schema, shard, key, row->key.len));
        code = kv_txn_request(task, txn, part, TXN_OP_LOCK, 0, &body, &read, &result, err);
    } while (!code && result.status == TXN_MOVED && !(code = task_check(task, err)));
    buf_done(&body);

    struct buf_reader in = buf_reader_of(result.body.data, result.body.len);
    size_t len = 0;
    row->result = buf_take_u8(&in);
    row->since = buf_take_le64(&in);
    row->move_seq = buf_take_le32(&in);
    const uint8_t *bytes = buf_take_sized(&in, &len);
    if (!code && in.bad)
        code = err_set(err, ERR_PROTOCOL_VIOLATION, "response to a lock request is malformed");
    if (!code)
        *answer = view_copy(arena, bytes, (uint32_t)len);
    buf_done(&result.body);
    return code;
}

int kv_follow_key(struct task *task, struct kv_txn *txn, struct kv_followed_row *row,
                  struct arena *arena, struct err *err)
{
    row->result = KV_ROW_OK;
    if (!kv_may_have_other_writers(txn, row->schema))
        return 0;

    struct bytes_view answer = {0};
    bool has_moved = false;
    for (;; has_moved = true, row->key = answer) {
        if (task_check(task, err) || ask_for_move(task, txn, row, arena, &answer, err))
            return err->code;
        /* A move to the same key is one to another partition, which PostgreSQL does not follow. */
        row->has_left_partition = row->result == KV_ROW_MOVED && view_equal(&answer, &row->key);
        if (row->has_left_partition)
            row->result = KV_ROW_GONE;
        if (row->result != KV_ROW_MOVED)
            break;
    }
    if (!has_moved || row->result == KV_ROW_GONE)
        return 0;

    row->result = KV_ROW_MOVED;
    row->values = arena_array(arena, struct datum, row->schema->n_columns);
    if (!kv_schema_row_decode(row->schema, view_data(&row->key), row->key.len, view_data(&answer),
                              answer.len, row->values, arena))
        return err_set(err, ERR_DATA_CORRUPTED, "row of physical table %llu is malformed",
                       (unsigned long long)row->schema->id);
    return 0;
}

int kv_follow_key_to_present(struct task *task, struct kv_txn *txn, struct kv_followed_row *row,
                             struct arena *arena, struct err *err)
{
    row->since = row->until;
    row->until = hlc_now(txn->kv->hlc);
    row->move_seq = 0;
    return kv_follow_key(task, txn, row, arena, err);
}
