#include "server/command/copy/copy_reader.h"

#include "base/mem_tag.h"
#include "base/runtime/admit_queue.h"
#include "types/charset/charset.h"

void copy_reader_done(struct copy_reader *r)
{
    buf_done(&r->raw);
    buf_done(&r->data);
}

/* Two bytes a character: marked as such, or ASCII with zeros between. */
static bool looks_like_utf16(const struct buf *b)
{
    if (b->len < 2)
        return false;
    const uint8_t *p = b->data;
    return (p[0] == 0xff && p[1] == 0xfe) || (p[0] == 0xfe && p[1] == 0xff) || (p[0] && !p[1]) ||
           (!p[0] && p[1]);
}

static void convert(struct copy_reader *r)
{
    size_t used = r->raw.len;
    int rc = charset_decode(r->o->charset, r->raw.data, r->raw.len, r->at_end ? NULL : &used,
                            &r->data, &r->fault);
    if (!rc)
        err_clear(&r->fault);
    else if (r->looks_utf16)
        err_hint(&r->fault, "The data appears to be UTF-16, which COPY does not support. Save the "
                            "file as UTF-8, or convert it with iconv -f UTF-16 -t UTF-8.");
    buf_consume(&r->raw, used < r->raw.len ? used : r->raw.len);
}

static int read_more(struct copy_reader *r, struct err *err)
{
    if (r->data.len - r->at > (size_t)1 << 30)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "a line of COPY data is too long");
    /* The line's buffer doubles as it grows, and its fields are copied out of it. */
    uint64_t pending = r->data.len - r->at;
    if (pending >= ADMIT_BUFFER_BYTES_MIN &&
        admit_buffer(r->task, 3 * pending, "a line of COPY", err))
        return err->code;
    bool binary = r->o->format == COPY_BINARY;
    struct buf *to = binary ? &r->data : &r->raw;
    size_t before = to->len;
    int rc = r->client->ops->copy_in(r->task, r->client, to, &r->at_end, err);
    if (rc)
        return rc;
    r->bytes += to->len - before;
    mem_tag_buf(BUDGET_CONNECTIONS, &r->raw);
    mem_tag_buf(BUDGET_CONNECTIONS, &r->data);
    if (!binary && r->bytes == r->raw.len)
        r->looks_utf16 = looks_like_utf16(&r->raw);
    if (!binary)
        convert(r);
    return 0;
}

int copy_reader_line(struct copy_reader *r, const char **line, size_t *len, struct err *err)
{
    struct copy_scan scan = {0};
    struct copy_line found;
    *line = NULL;
    if (r->ended)
        return 0;
    r->line++;
    for (;;) {
        int rc = copy_find_line(r->o, r->data.data + r->at, r->data.len - r->at,
                                r->at_end && !r->fault.code, &r->eol, &scan, &found, err);
        if (rc)
            return rc;
        if (found.found)
            break;
        if (r->fault.code) {
            *err = r->fault;
            return err->code;
        }
        rc = read_more(r, err);
        if (rc)
            return rc;
    }
    r->ended = found.last;
    if (!found.last || found.len) {
        *line = (const char *)r->data.data + r->at;
        *len = found.len;
    }
    r->at += found.used;
    r->line += scan.newlines;
    return 0;
}

int copy_reader_bytes(struct copy_reader *r, size_t n, const uint8_t **bytes, struct err *err)
{
    *bytes = NULL;
    while (r->data.len - r->at < n) {
        if (r->at_end)
            return 0;
        int rc = read_more(r, err);
        if (rc)
            return rc;
    }
    *bytes = r->data.data + r->at;
    r->at += n;
    return 0;
}

void copy_reader_forget(struct copy_reader *r)
{
    buf_consume(&r->data, r->at);
    r->at = 0;
}

struct copy_reader_place copy_reader_place(const struct copy_reader *r)
{
    return (struct copy_reader_place){r->at, r->line, r->ended};
}

void copy_reader_return(struct copy_reader *r, const struct copy_reader_place *place)
{
    r->at = place->at;
    r->line = place->line;
    r->ended = place->ended;
}

int copy_reader_drain(struct copy_reader *r, struct err *err)
{
    while (!r->at_end) {
        buf_reset(&r->raw);
        int rc = r->client->ops->copy_in(r->task, r->client, &r->raw, &r->at_end, err);
        if (rc)
            return rc;
    }
    return 0;
}
