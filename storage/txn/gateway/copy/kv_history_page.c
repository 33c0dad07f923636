/* kv_history_page.c: assembles a page of a shard's row versions from the groups that own its keys.
 *
 * Each group returns a *part*, which ends at its bound. The reader sees no bounds. It resumes after
 * the last version of a page, and applies the page's flags to all keys up to that version. Only the
 * last page may therefore be empty, and the parts of a page must agree on what they omit.
 */
#include "storage/kv_history.h"

#include "base/encoding/time_ranges.h"
#include "storage/kv_range.h"
#include "storage/txn/gateway/kv_txn.h"

/* What precedes the versions. Only the response to TXN_OP_COPY_READ has more than flags. */
struct page_head {
    uint8_t flags;
    hlc_time complete_from;
    uint8_t made;
    struct time_ranges gaps;
};

struct paging {
    struct kv_txn *txn;
    uint8_t op;
    const struct buf *prefix;
    const struct kv_schema *schema;
    uint16_t shard;
    const struct history_range *range;
    bool is_collected; /* All parts must have the range's end as their floor. */
    bool must_compare; /* No part may have the flag HISTORY_CHANGES_ONLY. */

    struct arena arena;
    struct history_range rest; /* The request for the next part. */
    struct kv_ranges pieces;   /* The owners of the rest, or none if they must be looked up. */
    struct txn_result result;

    uint32_t part_count;
    struct page_head head;
    struct buf versions;
    bool is_complete;
};

static int request_part(struct task *task, struct paging *p, uint32_t group, struct err *err)
{
    struct buf body = {0};
    bool is_plain = !p->rest.end && !p->must_compare;
    if (!is_plain) {
        buf_put_u8(&body, p->op);
        buf_put_u8(&body, p->must_compare);
        buf_put_sized(&body, p->rest.end, p->rest.end_len);
    }
    if (p->op == TXN_OP_HISTORY_WITHOUT || p->op == TXN_OP_HISTORY_MARKED)
        buf_put_sized(&body, p->prefix->data, p->prefix->len);
    buf_put_le64(&body, p->schema->id);
    buf_put_le16(&body, p->shard);
    history_range_put(&body, &p->rest);
    for (uint32_t i = 0; i < p->schema->n_columns; i++)
        buf_put_le32(&body, p->schema->columns[i].id);

    struct txn_call call;
    kv_txn_call_init(p->txn, NULL, is_plain ? p->op : TXN_OP_HISTORY_PART, group, &call);
    call.body = body.data;
    call.body_len = body.len;
    int code = txn_send(task, p->txn->kv, &call, true, &p->result, err);
    buf_done(&body);

    /* Every release answers an unknown request with this error. */
    if (code == ERR_PROTOCOL_VIOLATION)
        return err_hint(err,
                        "The leader of group %u runs a version that does not support backups. "
                        "Upgrade that node.",
                        group);
    bool has_part = p->result.status == TXN_OK && p->result.body.len;
    if (!code && !has_part && p->result.status != TXN_MOVED)
        return err_set(err, ERR_SYSTEM_ERROR, "group %u did not answer", group);
    return code;
}

/* Leaves the next part in p->result. */
static int fetch_part(struct task *task, struct paging *p, struct err *err)
{
    for (;;) {
        struct kv_span span = {.start = p->rest.after_len ? p->rest.after : (const uint8_t *)"",
                               .start_len = (uint32_t)p->rest.after_len,
                               .end = p->range->end,
                               .end_len = (uint32_t)p->range->end_len};
        if (!p->pieces.count)
            p->pieces = kv_range_route(p->txn->kv, p->schema, p->shard, &span, &p->arena);
        const struct kv_range *piece = p->pieces.items++;
        p->pieces.count--;

        p->rest.end = piece->span.end;
        p->rest.end_len = piece->span.end ? piece->span.end_len : 0;
        int code = request_part(task, p, piece->group, err);
        if (code || p->result.status != TXN_MOVED)
            return code;

        p->pieces.count = 0;
        if (task_check(task, err))
            return err->code;
    }
}

static void restart_page(struct paging *p)
{
    p->rest = *p->range;
    p->rest.floor = p->is_collected ? p->rest.ts : p->rest.floor;
    p->pieces.count = p->part_count = 0;
    p->head = (struct page_head){.flags = p->is_collected ? HISTORY_COLLECTED : 0};
    buf_reset(&p->versions);
}

/* Moves the reader's position to just below the next part, with a version that a page of changes
 * ignores. A comparison in that part then does not extend to the unchanged keys before it. */
static void skip_unchanged_keys(struct paging *p)
{
    enum { PADDING_BYTES = 8 };
    struct buf key = {0};
    buf_put(&key, p->rest.after, p->rest.after_len);
    if (key.data[key.len - 1]) {
        key.data[key.len - 1]--;
        memset(buf_extend(&key, PADDING_BYTES), UINT8_MAX, PADDING_BYTES);
    } else {
        key.len--;
    }

    struct history_version v = {HISTORY_KNOWN, .ts = 1, .key = key.data, .key_len = key.len};
    if (key_compare(key.data, key.len, p->range->after, p->range->after_len) > 0)
        history_put(&p->versions, &v);
    buf_done(&key);
}

/* Returns whether a part with these flags fits the page. Otherwise it ends or restarts the page. */
static bool admit_part(struct paging *p, uint8_t flags)
{
    if (flags & HISTORY_COLLECTED && p->rest.floor != p->rest.ts) {
        p->is_collected = true;
        restart_page(p);
        return false;
    }
    if (!p->part_count || !((flags ^ p->head.flags) & HISTORY_CHANGES_ONLY))
        return true;

    if (!p->versions.len && p->head.flags & HISTORY_CHANGES_ONLY)
        skip_unchanged_keys(p);
    p->is_complete = p->versions.len > 0;
    p->must_compare = true;
    if (!p->is_complete)
        restart_page(p);
    return false;
}

static int add_part(struct paging *p, struct err *err)
{
    struct buf_reader in = buf_reader_of(p->result.body.data, p->result.body.len);
    struct page_head part = {.flags = buf_take_u8(&in)};
    if (p->op == TXN_OP_COPY_READ) {
        part.complete_from = buf_take_le64(&in);
        part.made = buf_take_u8(&in);
    }
    if (in.bad || (part.flags & HISTORY_HAS_GAPS && !time_ranges_take(&in, &part.gaps)))
        return err_set(err, ERR_PROTOCOL_VIOLATION, "a page of row versions is malformed");

    if (part.complete_from >= p->head.complete_from) {
        p->head.complete_from = part.complete_from;
        p->head.made = part.made;
    }
    time_ranges_add_all(&p->head.gaps, &part.gaps);
    p->head.flags |= p->pieces.count ? part.flags & ~HISTORY_LAST : part.flags;
    buf_put(&p->versions, in.at, buf_reader_left(&in));
    p->part_count++;

    bool is_at_bound = p->pieces.count && part.flags & HISTORY_LAST;
    p->is_complete = !is_at_bound || p->versions.len >= HISTORY_PAGE_BYTES;
    p->rest.after = p->rest.end;
    p->rest.after_len = p->rest.end_len;
    p->rest.after_ts = HLC_MAX;
    return 0;
}

/* Leaves the page in p->result. */
static int assemble_page(struct task *task, struct paging *p, struct err *err)
{
    struct buf *page = &p->result.body;
    while (!p->is_complete) {
        if (fetch_part(task, p, err))
            return err->code;

        uint8_t flags = page->data[0];
        bool is_at_bound = p->pieces.count && flags & HISTORY_LAST;
        bool is_whole_page = !p->part_count && !p->is_collected && !is_at_bound;
        if (is_whole_page || flags & HISTORY_DROPPED)
            return 0;
        if (admit_part(p, flags) && add_part(p, err))
            return err->code;
    }

    buf_reset(page);
    buf_put_u8(page, p->head.flags);
    if (p->op == TXN_OP_COPY_READ) {
        buf_put_le64(page, p->head.complete_from);
        buf_put_u8(page, p->head.made);
    }
    if (p->head.flags & HISTORY_HAS_GAPS)
        time_ranges_put(page, &p->head.gaps);
    buf_put(page, p->versions.data, p->versions.len);
    return 0;
}

int kv_history_request(struct task *task, struct kv_txn *txn, uint8_t op, const struct buf *prefix,
                       const struct kv_schema *schema, uint16_t shard,
                       const struct history_range *range, struct buf *page, struct err *err)
{
    struct paging p = {txn, op, prefix, schema, shard, range, .result.body = *page};
    p.versions.task = task;
    arena_init(&p.arena, NULL);
    /* The position may point into the previous page, which the first part replaces. */
    struct history_range own = *range;
    own.after = own.after_len ? arena_memdup(&p.arena, own.after, own.after_len) : own.after;
    p.range = &own;
    restart_page(&p);

    int code = assemble_page(task, &p, err);
    *page = p.result.body;
    buf_done(&p.versions);
    arena_done(&p.arena);
    return code;
}
