/* mapping_convert.c: converts a row to COPY's text format. */

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/utf8.h"
#include "client/backup/backup_text.h"
#include "client/files/mapping.h"
#include "client/files/spelling.h"

static int reject(struct mapping *m, const struct mapping_column *c, struct field f,
                  const char *why)
{
    size_t len = utf8_cut(f.text, utf8_valid_prefix(f.text, f.len), 40);
    snprintf(m->source->problem, sizeof m->source->problem, "\"%.*s\" in column \"%s\" %s",
             (int)len, f.text, c->name, why);
    return 0;
}

static int put_text(struct mapping *m, const struct mapping_column *c, struct field f,
                    struct buf *out)
{
    if (f.is_plain) {
        buf_put(out, f.text, f.len);
        return 0;
    }
    size_t valid = utf8_valid_prefix(f.text, f.len);
    if (valid < f.len)
        return reject(m, c, f,
                      f.text[valid]
                          ? "is followed by an invalid byte; give --encoding, such as windows-1252"
                          : "is followed by a NUL character, which text cannot contain");
    buf_reserve(out, 2 * f.len + 1);
    uint8_t *to = out->data + out->len;
    for (size_t i = 0; i < f.len; i++) {
        char byte = f.text[i];
        if (byte == '\\' || byte == '\t' || byte == '\n' || byte == '\r') {
            *to++ = '\\';
            byte = byte == '\t' ? 't' : byte == '\n' ? 'n' : byte == '\r' ? 'r' : byte;
        }
        *to++ = byte;
    }
    out->len = to - out->data;
    return 0;
}

/* Some programs store text as binary values, which the source presents in bytea's hex format. */
static int put_bytes_as_text(struct mapping *m, const struct mapping_column *c, struct field f,
                             struct buf *out)
{
    buf_reset(&m->decoded);
    for (size_t i = strlen("\\x"); i + 1 < f.len; i += 2)
        buf_put_u8(&m->decoded, strtol((char[]){f.text[i], f.text[i + 1], 0}, NULL, 16));
    struct field text = {buf_text(&m->decoded), m->decoded.len};
    if (utf8_valid_prefix(text.text, text.len) < text.len)
        return reject(m, c, f, "is not UTF-8 text, and needs the type bytea");
    return put_text(m, c, text, out);
}

static int refuse_ambiguous(struct mapping *m, const struct mapping_column *c, struct field f,
                            const char *hint, struct err *err)
{
    err_set(err, ERR_BAD_COPY_FILE_FORMAT,
            "line %" PRIu64 ": \"%.*s\" in column \"%s\" is ambiguous", m->source->line,
            err_shown(f.len), f.text, c->name);
    return err_hint(err, "Give %s.", hint);
}

/* Appends the one reading that a value has. Returns false if it has two different ones. */
static bool read_either(struct mapping *m, unsigned (*read)(struct field, char, struct buf *),
                        const char *readings, struct field f, unsigned *flags, struct buf *out)
{
    size_t start = out->len;
    *flags = read(f, readings[0], out);
    if (!*flags) {
        *flags = read(f, readings[1], out);
        return true;
    }
    buf_reset(&m->scratch);
    return !read(f, readings[1], &m->scratch) ||
           (m->scratch.len == out->len - start &&
            memcmp(m->scratch.data, out->data + start, m->scratch.len) == 0);
}

/* Shows one example for each column. The value's reading begins at `start` in `out`. */
static void note_change(const struct mapping *m, struct mapping_column *c, struct field f,
                        const struct buf *out, size_t start)
{
    if (c->is_change_noted)
        return;
    c->is_change_noted = true;
    backup_progress_clear();
    source_note(m->source, "In column \"%s\", \"%.*s\" is read as %.*s.", c->name, err_shown(f.len),
                f.text, err_shown(out->len - start), out->data + start);
}

static int put_number(struct mapping *m, struct mapping_column *c, struct field f, struct buf *out,
                      struct err *err)
{
    bool is_json_number = m->source->is_json && !f.is_quoted;
    char mark = is_json_number ? '.' : c->number.choice;
    size_t start = out->len;
    unsigned flags;
    if (mark)
        flags = spelling_number(f, mark, out);
    else if (!read_either(m, spelling_number, ".,", f, &flags, out))
        return refuse_ambiguous(m, c, f, "--decimal point or --decimal comma", err);
    if (!flags)
        return reject(m, c, f,
                      mark == ',' ? "is not a number with a decimal comma" : "is not a number");
    bool is_code =
        flags & SPELLING_CODE || (flags & SPELLING_AMBIGUOUS && !is_json_number &&
                                  !((c->number.flags[0] | c->number.flags[1]) & SPELLING_QUANTITY));
    if (is_code && c->is_inferred)
        return reject(m, c, f, "looks like a code, but the first rows have numbers");
    if (c->kind == MAPPING_INTEGER && flags & SPELLING_FRACTION) {
        size_t len = out->len;
        while (len > start && out->data[len - 1] == '0')
            len--;
        if (len > start + 1 && out->data[len - 1] == '.')
            out->len = len - 1;
    }
    if (flags & (SPELLING_CODE | SPELLING_AMBIGUOUS | SPELLING_REWRITTEN))
        note_change(m, c, f, out, start);
    return 0;
}

static int put_date(struct mapping *m, struct mapping_column *c, struct field f, struct buf *out,
                    struct err *err)
{
    size_t digits = 0, start = out->len;
    unsigned flags;
    while (digits < f.len && f.text[digits] >= '0' && f.text[digits] <= '9')
        digits++;
    bool is_iso = digits >= 4 && f.len >= 10 && digits < f.len && f.text[digits] == '-';
    /* A longer value may have a time or a zone that an inferred type would drop. */
    if (is_iso && (!c->is_inferred || f.len == 10 ||
                   (c->kind != MAPPING_DATE && f.len == 19 && f.text[16] == ':')))
        return put_text(m, c, f, out);
    if ((digits == 8 && f.len == 8 && !c->is_inferred) ||
        spelling_is_one_of(f, "infinity|-infinity|"))
        return put_text(m, c, f, out);
    bool is_clear = true;
    if (c->date.choice || is_iso)
        flags = spelling_date(f, c->date.choice, out);
    else
        is_clear = read_either(m, spelling_date, "dm", f, &flags, out);
    if (!is_clear || (flags & SPELLING_SHORT_YEAR && !m->source->options->date_order))
        return refuse_ambiguous(m, c, f, "--date-order dmy, mdy or ymd", err);
    if (!flags)
        return reject(m, c, f,
                      digits == 5 ? "is not a date; format a spreadsheet's serial numbers as dates"
                                  : "is not a date in the column's order of day and month");
    if (c->is_inferred &&
        flags & ~(c->date.flags[0] | c->date.flags[1]) & (SPELLING_TIME | SPELLING_ZONE))
        return reject(m, c, f, "has a time or a time zone, unlike the first rows");
    if (flags & SPELLING_SHORT_YEAR)
        note_change(m, c, f, out, start);
    return 0;
}

static int put_value(struct mapping *m, struct mapping_column *c, struct field f, struct buf *out,
                     struct err *err)
{
    if (m->source->is_json && c->kind != MAPPING_JSON &&
        (f.is_quoted || c->kind == MAPPING_ARRAY)) {
        buf_reset(&m->decoded);
        bool is_valid = f.is_quoted            ? source_json_unquote(f, &m->decoded)
                        : c->has_json_elements ? source_json_array_of_json(f, &m->decoded)
                                               : source_json_array(f, &m->decoded);
        if (!is_valid)
            return reject(m, c, f,
                          f.is_quoted ? "has an invalid escape or a NUL character"
                                      : "is not an array of scalars");
        f.text = buf_text(&m->decoded);
        f.len = m->decoded.len;
    }
    if (c->kind == MAPPING_TEXT || c->kind == MAPPING_JSON || c->kind == MAPPING_OTHER)
        return put_text(m, c, f, out);
    f = spelling_trim(f);
    if (!f.len || (!isdigit((uint8_t)*f.text) && spelling_is_missing(f))) {
        c->marker_count += f.len > 0;
        buf_put_text(out, "\\N");
        return 0;
    }
    if (c->kind == MAPPING_INTEGER || c->kind == MAPPING_NUMBER ||
        (c->kind == MAPPING_MONEY && !memchr(f.text, '$', f.len)))
        return put_number(m, c, f, out, err);
    if (mapping_has_dates(c))
        return put_date(m, c, f, out, err);
    /* The server would also accept "n", "of" and "1". */
    if (c->kind == MAPPING_BOOLEAN && c->is_inferred && !spelling_is_one_of(f, "true|false|"))
        return reject(m, c, f, "is neither true nor false, unlike the first rows");
    return put_text(m, c, f, out);
}

int mapping_convert(struct mapping *m, struct buf *out, struct err *err)
{
    struct source *s = m->source;
    size_t start = out->len;
    for (int i = 0; i < s->column_count && !*s->problem; i++) {
        struct mapping_column *c = &m->columns[i];
        const struct field *f = &s->fields[i];
        if (!c->is_loaded) {
            if (f->len && !*s->columns[i].name && !s->options->ignores_extra)
                reject(m, c, *f, "has no name in the header");
            continue;
        }
        if (!f->text)
            buf_put_text(out, "\\N");
        else if (*s->columns[i].type && (c->kind == MAPPING_TEXT || c->kind == MAPPING_JSON) &&
                 strcmp(s->columns[i].type, "bytea") == 0)
            put_bytes_as_text(m, c, *f, out);
        else if (*s->columns[i].type &&
                 (c->kind == MAPPING_TEXT || strcmp(s->columns[i].type, "text") != 0))
            put_text(m, c, *f, out);
        else if (put_value(m, c, *f, out, err))
            return err->code;
        buf_put_u8(out, '\t');
    }
    if (*s->problem)
        out->len = start;
    else if (out->len > start)
        out->data[out->len - 1] = '\n';
    return 0;
}
