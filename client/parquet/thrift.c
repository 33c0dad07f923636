/* thrift.c: reads and writes the compact protocol. */
#include "client/parquet/thrift.h"

enum { DEPTH_MAX = 32 };

static int take_field(struct buf_reader *in, uint64_t *id)
{
    uint8_t head = buf_take_u8(in);
    if (head)
        *id = head >> 4 ? *id + (head >> 4) : (uint64_t)buf_take_svarint(in);
    return in->bad ? THRIFT_NONE : head & 15;
}

static uint64_t take_list(struct buf_reader *in, int *type)
{
    uint8_t head = buf_take_u8(in);
    *type = (head & 15) <= THRIFT_FALSE ? THRIFT_I8 : head & 15;
    return head >> 4 == 15 ? buf_take_varint(in) : head >> 4;
}

static void skip(struct buf_reader *in, int type, int depth)
{
    uint64_t id = 0;
    if (depth > DEPTH_MAX || type == THRIFT_MAP || type > THRIFT_STRUCT)
        in->bad = true; /* Parquet has no maps in its metadata. */
    else if (type == THRIFT_STRUCT)
        while ((type = take_field(in, &id)))
            skip(in, type, depth + 1);
    else if (type >= THRIFT_LIST)
        for (uint64_t count = take_list(in, &type); count && !in->bad; count--)
            skip(in, type, depth + 1);
    else if (type == THRIFT_BINARY)
        buf_take(in, buf_take_varint(in));
    else if (type == THRIFT_I8 || type == THRIFT_DOUBLE)
        buf_take(in, type == THRIFT_I8 ? 1 : 8);
    else if (type > THRIFT_FALSE)
        buf_take_varint(in);
}

struct thrift thrift_take_struct(struct buf_reader *in)
{
    struct thrift value = {THRIFT_STRUCT, *in};
    skip(in, THRIFT_STRUCT, 0);
    return in->bad ? (struct thrift){0} : value;
}

struct thrift thrift_field(struct thrift parent, int id)
{
    uint64_t found = 0;
    for (int type; parent.type == THRIFT_STRUCT && (type = take_field(&parent.in, &found));) {
        if (found == id)
            return (struct thrift){type, parent.in};
        skip(&parent.in, type, 0);
    }
    return (struct thrift){0};
}

int64_t thrift_integer(struct thrift parent, int id)
{
    struct thrift f = thrift_field(parent, id);
    return f.type >= THRIFT_I16 && f.type <= THRIFT_I64 ? buf_take_svarint(&f.in) : -1;
}

const char *thrift_text(struct thrift parent, int id, int *len)
{
    struct thrift field = thrift_field(parent, id);
    size_t size = 0;
    const char *text =
        field.type == THRIFT_BINARY ? (const char *)buf_take_sized(&field.in, &size) : NULL;
    *len = text ? (int)strnlen(text, size) : 0;
    return text ? text : "";
}

uint64_t thrift_list(struct thrift parent, int id, struct buf_reader *items)
{
    struct thrift f = thrift_field(parent, id);
    int type = THRIFT_NONE;
    uint64_t count = f.type == THRIFT_LIST ? take_list(&f.in, &type) : 0;
    *items = f.in;
    return type == THRIFT_STRUCT ? count : 0;
}

void thrift_put_field(struct buf *out, int id, enum thrift_type type)
{
    buf_put_u8(out, type);
    buf_put_svarint(out, id);
}

void thrift_put_end(struct buf *out)
{
    buf_put_u8(out, THRIFT_NONE);
}

void thrift_put_i32(struct buf *out, int id, int32_t value)
{
    thrift_put_field(out, id, THRIFT_I32);
    buf_put_svarint(out, value);
}

void thrift_put_i64(struct buf *out, int id, int64_t value)
{
    thrift_put_field(out, id, THRIFT_I64);
    buf_put_svarint(out, value);
}

void thrift_put_text(struct buf *out, int id, const char *text)
{
    thrift_put_field(out, id, THRIFT_BINARY);
    buf_put_sized(out, text, strlen(text));
}

void thrift_put_list(struct buf *out, int id, enum thrift_type type, uint64_t count)
{
    thrift_put_field(out, id, THRIFT_LIST);
    buf_put_u8(out, (count < 15 ? count : 15) << 4 | type);
    if (count >= 15)
        buf_put_varint(out, count);
}
