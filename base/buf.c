#include "base/buf.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/mem_tag.h"
#include "base/varint.h"
#include "base/yield.h"

void buf_grow(struct buf *buf, size_t more)
{
    size_t want = buf->len + more;
    size_t cap = buf->cap ? buf->cap * 2 : 64;
    if (cap < want)
        cap = want;
    if (want < more)
        cap = SIZE_MAX;
    if (buf->task && buf->len > BUF_LONG) {
        uint8_t *data = mem_alloc(cap);
        mem_tag_add(BUDGET_STATEMENTS, data); /* Both blocks exist while the copy gives way. */
        task_copy(buf->task, data, buf->data, buf->len);
        enum budget_account tag = mem_tag_remove(buf->data);
        if (tag != BUDGET_ACCOUNT_COUNT)
            mem_tag_add(tag, data);
        free(buf->data);
        buf->data = data;
    } else {
        buf->data = mem_resize(buf->data, cap);
    }
    buf->cap = cap;
    /* Its fiber gives way while it builds a long value, so many such buffers can exist at once. */
    if (buf->task)
        mem_tag_buf(BUDGET_STATEMENTS, buf);
}

void buf_put_long(struct buf *buf, const void *data, size_t n)
{
    task_copy(buf->task, buf_extend(buf, n), data, n);
}

void buf_done(struct buf *buf)
{
    uint8_t *data = buf->data;
    *buf = (struct buf){0};
    if (data) /* Most buffers of a short statement are never used. */
        free(data);
}

void buf_printf(struct buf *buf, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    buf_vprintf(buf, fmt, args);
    va_end(args);
}

void buf_vprintf(struct buf *buf, const char *fmt, va_list args)
{
    va_list again;
    va_copy(again, args);
    char text[128];
    int n = vsnprintf(text, sizeof text, fmt, args);
    if (n > 0 && (size_t)n < sizeof text) {
        buf_put(buf, text, (size_t)n + 1);
        buf->len--;
    } else if (n > 0) {
        buf_reserve(buf, (size_t)n + 1);
        vsnprintf((char *)buf->data + buf->len, (size_t)n + 1, fmt, again);
        buf->len += (size_t)n;
    }
    va_end(again);
}

void buf_consume(struct buf *buf, size_t n)
{
    if (n >= buf->len) {
        buf->len = 0;
        return;
    }
    if (n == 0)
        return;
    memmove(buf->data, buf->data + n, buf->len - n);
    buf->len -= n;
}

const char *buf_text(struct buf *buf)
{
    buf_reserve(buf, 1);
    buf->data[buf->len] = 0;
    return (const char *)buf->data;
}

size_t varint_size(uint64_t v)
{
    size_t bits = 64 - (size_t)__builtin_clzll(v | 1);
    return (bits + 6) / 7;
}

size_t varint_store(uint8_t *at, uint64_t v)
{
    return (size_t)(varint_put(at, v) - at);
}

void buf_put_varint(struct buf *buf, uint64_t v)
{
    buf_reserve(buf, VARINT_BYTES_MAX);
    buf->len += varint_store(buf->data + buf->len, v);
}

void buf_put_sized(struct buf *buf, const void *data, size_t n)
{
    buf_put_varint(buf, n);
    buf_put(buf, data, n);
}

enum { SIZE_ROOM = 5 };

size_t buf_begin_sized(struct buf *buf)
{
    buf_extend(buf, SIZE_ROOM);
    return buf->len;
}

/* A long one stays where it is: its length takes all the room, with leading zeros. */
void buf_end_sized(struct buf *buf, size_t begun)
{
    size_t n = buf->len - begun;
    uint8_t *at = buf->data + begun - SIZE_ROOM;
    if (n > BUF_LONG) {
        for (int i = 0; i < SIZE_ROOM; i++)
            at[i] = (uint8_t)((n >> 7 * i & 0x7f) | (i + 1 < SIZE_ROOM ? 0x80 : 0));
        return;
    }
    size_t head = varint_store(at, n);
    memmove(at + head, at + SIZE_ROOM, n);
    buf->len -= SIZE_ROOM - head;
}

static uint64_t take_long_varint(struct buf_reader *r)
{
    uint64_t v = 0;
    for (unsigned shift = 0; shift < 64; shift += 7) {
        const uint8_t *p = buf_take(r, 1);
        if (!p)
            return 0;
        uint64_t bits = *p & 0x7f;
        if (shift == 63 && bits > 1)
            break;
        v |= bits << shift;
        if (!(*p & 0x80))
            return v;
    }
    r->bad = true;
    r->at = r->end;
    return 0;
}

static inline uint64_t take_varint(struct buf_reader *r)
{
    return r->at < r->end && *r->at < 0x80 ? *r->at++ : take_long_varint(r);
}

uint64_t buf_take_varint(struct buf_reader *r)
{
    return take_varint(r);
}

const uint8_t *buf_take_sized(struct buf_reader *r, size_t *len)
{
    uint64_t n = take_varint(r);
    *len = 0;
    if (r->bad || n > buf_reader_left(r)) {
        r->bad = true;
        r->at = r->end;
        return NULL;
    }
    *len = (size_t)n;
    return buf_take(r, (size_t)n);
}
