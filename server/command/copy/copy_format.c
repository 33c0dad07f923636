#include "server/command/copy/copy_format.h"

#include <string.h>

#include "base/runtime/compute.h"
#include "types/type/scalar/text.h"

/* ---- eight bytes at a time ---- */

enum { PASS_BYTES_MAX = 4096 }; /* between two looks at the clock */

/* The top bit of the lowest byte that is c, and perhaps of some above it. */
static uint64_t mark_bytes(uint64_t word, char c)
{
    const uint64_t ones = UINT64_MAX / 0xff;
    uint64_t x = word ^ ones * (uint8_t)c;
    return (x - ones) & ~x & ones << 7;
}

/* So many bytes from p on are none of the four; more may be. */
static inline size_t pass_others(const void *p, size_t len, char a, char b, char c, char d)
{
    size_t n = 0;
    for (; n + 8 <= len && n < PASS_BYTES_MAX; n += 8) {
        uint64_t word = load_le64((const char *)p + n);
        uint64_t marks =
            mark_bytes(word, a) | mark_bytes(word, b) | mark_bytes(word, c) | mark_bytes(word, d);
        if (marks)
            return n + (size_t)__builtin_ctzll(marks) / 8;
    }
    return n;
}

/* compute_byte for a loop that has gone from one place to another in one step. */
static bool is_over(size_t from, size_t to)
{
    return from / PASS_BYTES_MAX != to / PASS_BYTES_MAX &&
           compute_over(COMPUTE_BYTES(PASS_BYTES_MAX));
}

/* ---- lines ---- */

static int bad_end(const struct copy_options *o, char found, struct err *err)
{
    bool csv = o->format == COPY_CSV;
    const char *name = found == '\n' ? "newline" : "carriage return";
    err_set(err, ERR_BAD_COPY_FILE_FORMAT, "%s %s found in data", csv ? "unquoted" : "literal",
            name);
    return csv ? err_hint(err, "Use quoted CSV field to represent %s.", name)
               : err_hint(err, "Use \"\\%c\" to represent %s.", found == '\n' ? 'n' : 'r', name);
}

static void end_line(struct copy_line *line, size_t len, size_t end)
{
    *line = (struct copy_line){.len = len, .used = len + end, .found = true};
}

/* At a \r or \n outside quotes. */
static int take_end(const struct copy_options *o, const uint8_t *data, size_t len, bool at_end,
                    enum copy_eol *eol, size_t at, struct copy_line *out, struct err *err)
{
    char c = (char)data[at];
    enum copy_eol here = c == '\n' ? COPY_EOL_NL : COPY_EOL_CR;
    if (c == '\r' && (*eol == COPY_EOL_UNKNOWN || *eol == COPY_EOL_CRNL)) {
        if (at + 1 == len && !at_end)
            return 0; /* perhaps \r\n */
        if (at + 1 < len && data[at + 1] == '\n')
            here = COPY_EOL_CRNL;
    }
    if (*eol != COPY_EOL_UNKNOWN && *eol != here)
        return bad_end(o, c, err);
    *eol = here;
    end_line(out, at, here == COPY_EOL_CRNL ? 2 : 1);
    return 0;
}

/* At a backslash where \. may stand. *is_marker false: it is no end of the data. */
static int take_marker(const struct copy_options *o, const uint8_t *data, size_t len, bool at_end,
                       enum copy_eol *eol, size_t at, struct copy_line *out, bool *is_marker,
                       struct err *err)
{
    size_t next = at + 2;
    *is_marker = at + 1 < len && data[at + 1] == '.';
    if (!*is_marker || (next + 1 >= len && !at_end))
        return 0;
    bool has_cr = next < len && data[next] == '\r', has_nl = next < len && data[next] == '\n';
    bool has_both = has_cr && next + 1 < len && data[next + 1] == '\n';
    if (o->is_version_18 && (at || (next < len && !has_cr && !has_nl)))
        return err_set(err, ERR_BAD_COPY_FILE_FORMAT,
                       "end-of-copy marker is not alone on its line");
    if (next < len && !has_cr && !has_nl) {
        *is_marker = o->format != COPY_CSV;
        return *is_marker ? err_set(err, ERR_BAD_COPY_FILE_FORMAT, "end-of-copy marker corrupt")
                          : 0;
    }
    enum copy_eol here = has_both ? COPY_EOL_CRNL : has_cr ? COPY_EOL_CR : COPY_EOL_NL;
    if (next < len && *eol != COPY_EOL_UNKNOWN && *eol != here)
        return err_set(err, ERR_BAD_COPY_FILE_FORMAT,
                       "end-of-copy marker does not match previous newline style");
    end_line(out, at, len - at);
    out->last = true;
    return 0;
}

static bool is_plain(const struct copy_options *o, const struct copy_scan *scan, char c)
{
    if (scan->in_quotes)
        return c != o->quote && c != o->escape && c != '\n' && c != '\r';
    return c != '\n' && c != '\r' && c != '\\' && (o->format != COPY_CSV || c != o->quote);
}

/* Quotes of csv. True: the character ends no line. */
static bool pass_quoted(const struct copy_options *o, struct copy_scan *scan, char c,
                        enum copy_eol eol)
{
    if (scan->in_quotes && c == o->escape && o->escape != o->quote)
        scan->escaped = !scan->escaped;
    else if (c == o->quote && !scan->escaped)
        scan->in_quotes = !scan->in_quotes;
    if (c != o->escape || o->escape == o->quote)
        scan->escaped = false;
    if (scan->in_quotes && c == (eol == COPY_EOL_NL ? '\n' : '\r'))
        scan->newlines++;
    return scan->in_quotes || (c != '\n' && c != '\r');
}

int copy_find_line(const struct copy_options *o, const uint8_t *data, size_t len, bool at_end,
                   enum copy_eol *eol, struct copy_scan *scan, struct copy_line *out,
                   struct err *err)
{
    bool csv = o->format == COPY_CSV;
    *out = (struct copy_line){0};
    for (; scan->at < len; scan->at++) {
        size_t plain = scan->in_quotes ? pass_others(data + scan->at, len - scan->at - 1, '\n',
                                                     '\r', o->escape, o->quote)
                                       : pass_others(data + scan->at, len - scan->at - 1, '\n',
                                                     '\r', '\\', csv ? o->quote : '\n');
        if (is_over(scan->at, scan->at + plain + 2))
            return compute_check(0, err);
        scan->at += plain;
        scan->escaped &= !plain;
        char c = (char)data[scan->at];
        if (is_plain(o, scan, c)) {
            scan->escaped = false;
            continue;
        }
        if (c == '\\' && (!csv || (scan->at == 0 && !o->is_version_18))) {
            bool is_marker;
            int rc = take_marker(o, data, len, at_end, eol, scan->at, out, &is_marker, err);
            if (rc || is_marker || (scan->at + 1 == len && !at_end))
                return rc;
            if (!csv) {
                scan->at++; /* whatever follows belongs to it */
                continue;
            }
        }
        if (csv && pass_quoted(o, scan, c, *eol))
            continue;
        return take_end(o, data, len, at_end, eol, scan->at, out, err);
    }
    if (!at_end)
        return 0;
    end_line(out, len, 0);
    out->last = true;
    return 0;
}

/* ---- fields ---- */

static int octal(char c)
{
    return c >= '0' && c <= '7' ? c - '0' : -1;
}

static int hex(char c)
{
    return c >= '0' && c <= '9'   ? c - '0'
           : c >= 'a' && c <= 'f' ? c - 'a' + 10
           : c >= 'A' && c <= 'F' ? c - 'A' + 10
                                  : -1;
}

/* p stands behind a backslash. *coded: the character was given by its number. */
static const char *take_escape(const char *p, const char *end, char *out, bool *coded)
{
    static const char from[] = "bfnrtv", to[] = "\b\f\n\r\t\v";
    char c = *p++;
    const char *known = memchr(from, c, 6);
    if (known) {
        *out = to[known - from];
    } else if (octal(c) >= 0) {
        int v = octal(c);
        for (int i = 0; i < 2 && p < end && octal(*p) >= 0; i++)
            v = v * 8 + octal(*p++);
        *out = (char)v;
        *coded = true;
    } else if (c == 'x' && p < end && hex(*p) >= 0) {
        int v = hex(*p++);
        if (p < end && hex(*p) >= 0)
            v = v * 16 + hex(*p++);
        *out = (char)v;
        *coded = true;
    } else {
        *out = c;
    }
    return p;
}

static int unescape(const char *p, size_t len, struct copy_field *field, struct arena *arena,
                    struct err *err)
{
    char *out = arena_alloc(arena, len + 1), *at = out;
    const char *end = p + len;
    bool coded = false;
    while (p < end) {
        if (compute_byte((size_t)(at - out)))
            return compute_check(0, err);
        if (*p == '\\' && p + 1 == end)
            break;
        if (*p == '\\')
            p = take_escape(p + 1, end, at++, &coded);
        else
            *at++ = *p++;
    }
    *field = (struct copy_field){out, (uint32_t)(at - out)};
    return coded ? text_check((const uint8_t *)out, (size_t)(at - out), err) : 0;
}

static bool is_default(const struct copy_options *o, const char *raw, size_t len)
{
    return o->default_text && len == strlen(o->default_text) &&
           memcmp(raw, o->default_text, len) == 0;
}

static int split_text(const struct copy_options *o, const char *line, size_t len,
                      uint32_t fields_max, struct copy_field *fields, uint32_t *count,
                      struct arena *arena, struct err *err)
{
    int rc = 0;
    uint32_t n = 0;
    size_t null_len = strlen(o->null_text);
    const char *p = line, *end = line + len;
    for (;;) {
        const char *start = p;
        bool escapes = false;
        for (;;) {
            const char *from = p;
            p += pass_others(p, (size_t)(end - p), o->delimiter, '\\', '\\', '\\');
            if (p == end || *p == o->delimiter)
                break;
            if (*p == '\\' && p + 1 < end) {
                escapes = true;
                p++;
            }
            p++;
            if (is_over((size_t)(from - line), (size_t)(p - line)))
                return compute_check(0, err);
        }
        size_t raw = (size_t)(p - start);
        if (n < fields_max) {
            if (raw == null_len && memcmp(start, o->null_text, raw) == 0)
                fields[n] = (struct copy_field){0};
            else if (is_default(o, start, raw))
                fields[n] = (struct copy_field){.is_default = true};
            else if (escapes)
                rc = unescape(start, raw, &fields[n], arena, err);
            else
                fields[n] = (struct copy_field){start, (uint32_t)raw};
        }
        n++;
        if (p >= end || rc)
            break;
        p++;
    }
    *count = n;
    return rc;
}

/* The field at *at, which has quotes or is long, into *room; both move on. */
static int unquote(const struct copy_options *o, const char **at, const char *end, char **room,
                   bool *quoted, struct err *err)
{
    const char *p = *at;
    char *to = *room;
    bool in_quotes = false;
    for (; p < end && (in_quotes || *p != o->delimiter); p++) {
        if (compute_byte((size_t)(p - *at)))
            return compute_check(0, err);
        if (in_quotes && *p == o->escape && p + 1 < end && (p[1] == o->quote || p[1] == o->escape))
            *to++ = *++p;
        else if (*p == o->quote)
            in_quotes = !in_quotes, *quoted = true;
        else
            *to++ = *p;
    }
    *at = p;
    *room = to;
    return in_quotes ? err_set(err, ERR_BAD_COPY_FILE_FORMAT, "unterminated CSV quoted field") : 0;
}

static int split_csv(const struct copy_options *o, const char *line, size_t len,
                     uint32_t fields_max, struct copy_field *fields, uint32_t *count,
                     struct arena *arena, struct err *err)
{
    uint32_t n = 0;
    size_t null_len = strlen(o->null_text);
    const char *p = line, *end = line + len;
    char *room = NULL; /* for the rest of the line, once a field needs some */
    for (;;) {
        const char *start = p, *value = p;
        bool quoted = false;
        p += pass_others(p, (size_t)(end - p), o->delimiter, o->quote, o->quote, o->quote);
        while (p < end && end - p < 8 && *p != o->delimiter && *p != o->quote)
            p++;
        size_t value_len = (size_t)(p - start);
        if (p < end && *p != o->delimiter) {
            p = start;
            value = room = room ? room : arena_alloc(arena, (size_t)(end - p) + 1);
            int rc = unquote(o, &p, end, &room, &quoted, err);
            if (rc)
                return rc;
            value_len = (size_t)(room - value);
        }
        if (n < fields_max) {
            bool null =
                !quoted && value_len == null_len && memcmp(value, o->null_text, null_len) == 0;
            fields[n] =
                null ? (struct copy_field){0} : (struct copy_field){value, (uint32_t)value_len};
            if (is_default(o, start, (size_t)(p - start)))
                fields[n] = (struct copy_field){.is_default = true};
        }
        n++;
        if (p >= end)
            break;
        p++;
        if (is_over((size_t)(start - line), (size_t)(p - line)))
            return compute_check(0, err);
    }
    *count = n;
    return 0;
}

int copy_split(const struct copy_options *o, const char *line, size_t len, uint32_t fields_max,
               struct copy_field *fields, uint32_t *n, struct arena *arena, struct err *err)
{
    if (o->format == COPY_CSV)
        return split_csv(o, line, len, fields_max, fields, n, arena, err);
    return split_text(o, line, len, fields_max, fields, n, arena, err);
}

/* ---- out ---- */

static void put_text(const struct copy_options *o, const char *data, size_t len, struct buf *out)
{
    static const char from[] = "\b\f\n\r\t\v", to[] = "bfnrtv";
    size_t start = 0;
    for (size_t i = 0; i < len; i++) {
        char c = data[i];
        if (compute_byte(i)) /* nobody will read the line */
            return;
        const char *known = c && c < 0x20 ? memchr(from, c, 6) : NULL;
        if (!known && c != '\\' && c != o->delimiter)
            continue;
        buf_put(out, data + start, i - start);
        buf_put_u8(out, '\\');
        buf_put_u8(out, (uint8_t)(known ? to[known - from] : c));
        start = i + 1;
    }
    buf_put(out, data + start, len - start);
}

static void put_csv(const struct copy_options *o, const char *data, size_t len, bool force_quote,
                    bool alone, struct buf *out)
{
    bool quote = force_quote ||
                 (len == strlen(o->null_text) && memcmp(data, o->null_text, len) == 0) ||
                 (alone && len == 2 && memcmp(data, "\\.", 2) == 0);
    for (size_t i = 0; i < len && !quote && !compute_byte(i); i++) {
        quote =
            data[i] == o->delimiter || data[i] == o->quote || data[i] == '\n' || data[i] == '\r';
    }
    if (!quote) {
        buf_put(out, data, len);
        return;
    }
    buf_put_u8(out, (uint8_t)o->quote);
    for (size_t i = 0; i < len; i++) {
        if (compute_byte(i))
            return;
        if (data[i] == o->quote || data[i] == o->escape)
            buf_put_u8(out, (uint8_t)o->escape);
        buf_put_u8(out, (uint8_t)data[i]);
    }
    buf_put_u8(out, (uint8_t)o->quote);
}

void copy_put(const struct copy_options *o, const char *data, size_t len, bool force_quote,
              bool alone, struct buf *out)
{
    buf_reserve(out, len);
    if (!data)
        buf_put_text(out, o->null_text);
    else if (o->format == COPY_CSV)
        put_csv(o, data, len, force_quote, alone, out);
    else
        put_text(o, data, len, out);
}
