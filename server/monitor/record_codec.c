/* record_codec.c: encodes and decodes statistics records. */
#include "server/monitor/record_codec.h"

#include <math.h>

void record_codec_put_key(struct buf *out, const struct record_key *key)
{
    buf_put_u8(out, key->kind);
    buf_put_u8(out, key->is_nested);
    buf_put_le32(out, key->db_oid);
    buf_put_le32(out, (uint32_t)key->role_oid);
    buf_put_le64(out, key->id);
    buf_put_le64(out, key->sub_id);
}

struct record_key record_codec_take_key(struct buf_reader *in)
{
    struct record_key key = {.kind = buf_take_u8(in)};
    key.is_nested = buf_take_u8(in);
    key.db_oid = buf_take_le32(in);
    key.role_oid = buf_take_le32(in);
    key.id = buf_take_le64(in);
    key.sub_id = buf_take_le64(in);
    in->bad |= key.kind >= RECORD_KIND_COUNT;
    return key;
}

void record_codec_put(struct buf *out, const struct stat_record *record, bool has_text,
                      bool has_plan)
{
    const char *text = has_text && record->text ? record->text : "";
    const char *plan = has_plan && record->plan ? record->plan : "";
    record_codec_put_key(out, &record->key);
    buf_put_sized(out, text, strlen(text));
    buf_put_sized(out, plan, strlen(plan));
    for (uint32_t i = 0, count = record_value_count(record->key.kind); i < count; i++) {
        if (record->values[i] <= 0)
            continue;
        uint64_t bits;
        memcpy(&bits, &record->values[i], sizeof bits);
        buf_put_u8(out, (uint8_t)(i + 1));
        buf_put_le64(out, bits);
    }
    buf_put_u8(out, 0);
}

void record_codec_merge(struct buf_reader *in, uint32_t node, struct record_set *set)
{
    struct record_key key = record_codec_take_key(in);
    size_t text_len, plan_len;
    const char *text = (const char *)buf_take_sized(in, &text_len);
    const char *plan = (const char *)buf_take_sized(in, &plan_len);
    if (in->bad)
        return;
    key.node = (uint16_t)node;
    struct stat_record *record = record_get(set, key);
    if (!record->text)
        record_set_string(set, &record->text, text, text_len);
    for (uint32_t number = buf_take_u8(in); number && !in->bad; number = buf_take_u8(in)) {
        uint32_t index = number - 1;
        uint64_t bits = buf_take_le64(in);
        double value;
        memcpy(&value, &bits, sizeof value);
        in->bad |= !isfinite(value) || value < 0;
        if (in->bad || index >= record_value_count(key.kind))
            continue;
        if (plan_len && index == STATEMENT_SAMPLED_US && value > record->values[index])
            record_set_string(set, &record->plan, plan, plan_len);
        record_merge_value(record, index, value);
    }
}
