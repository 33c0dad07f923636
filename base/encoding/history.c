/* history.c: encodes and decodes the row versions and ranges of backups. */
#include "base/encoding/history.h"

#include "base/encoding/key.h"
#include "base/varint.h"

void history_put(struct buf *out, const struct history_version *v)
{
    uint8_t *head = buf_extend(out, 1 + sizeof v->ts);
    head[0] = v->kind;
    store_le64(head + 1, v->ts);
    (void)varint_put_pair(out, v->key, v->key_len, v->row, v->row_len);
}

bool history_take(struct buf_reader *in, struct history_version *out)
{
    struct history_version v;
    if (!buf_reader_left(in))
        return false;
    struct buf_reader rest = *in; /* The copy stays in registers. */
    v.kind = buf_take_u8(&rest);
    v.ts = buf_take_le64(&rest);
    v.key = varint_take_sized(&rest, &v.key_len);
    v.row = varint_take_sized(&rest, &v.row_len);
    *in = rest;
    in->bad |=
        !v.kind || v.kind > HISTORY_KNOWN || !v.key_len || (v.kind != HISTORY_PUT && v.row_len);
    if (!in->bad)
        *out = v;
    return !in->bad;
}

int history_compare(const struct history_version *a, const struct history_version *b)
{
    int cmp = key_compare(a->key, a->key_len, b->key, b->key_len);
    return cmp ? cmp : (a->ts < b->ts) - (a->ts > b->ts);
}

void history_range_put(struct buf *out, const struct history_range *range)
{
    buf_put_le64(out, range->known);
    buf_put_le64(out, range->floor);
    buf_put_le64(out, range->ts);
    buf_put_le64(out, range->after_ts);
    buf_put_sized(out, range->after, range->after_len);
}

bool history_range_take(struct buf_reader *in, struct history_range *out)
{
    out->known = buf_take_le64(in);
    out->floor = buf_take_le64(in);
    out->ts = buf_take_le64(in);
    out->after_ts = buf_take_le64(in);
    out->after = buf_take_sized(in, &out->after_len);
    return !in->bad && out->floor && out->known <= out->floor && out->floor <= out->ts;
}
