/* mapping_convert.c: converts a row to COPY's text format. */

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/json/json.h"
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

static bool needs_escape(char byte)
{
    return byte == '\\' || byte == '\t' || byte == '\n' || byte == '\r';
}

/* A long value gets its exact size and room for the rest of its row, so that `out` does not
 * double. */
static void reserve_text(struct field f, struct buf *out)
{
    enum { LONG_BYTES = 1 << 20 };
    size_t extra = f.len < LONG_BYTES ? f.len + 1 : LONG_BYTES;
    for (size_t i = 0; f.len >= LONG_BYTES && !f.is_plain && i < f.len; i++)
        extra += needs_escape(f.text[i]);
    buf_reserve(out, f.len + extra);
}

static int put_text(struct mapping *m, const struct mapping_column *c, struct field f,
                    struct buf *out)
{
    reserve_text(f, out);
    if (f.is_plain) {
        buf_put(out, f.text, f.len);
        return 0;
    }
    size_t valid = utf8_valid_prefix(f.text, f.len);
    if (valid < f.len)
        return reject(m, c, f,
                      f.text[valid] ? "is followed by a byte that is not valid UTF-8"
                                    : "is followed by a NUL character, which text cannot contain");
    uint8_t *to = out->data + out->len;
    for (size_t i = 0; i < f.len; i++) {
        char byte = f.text[i];
        if (needs_escape(byte)) {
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

/* Returns true if the value has a reading that differs from the one at `start` in `out`. */
static bool has_other_reading(struct mapping *m, unsigned (*read)(struct field, char, struct buf *),
                              char other, struct field f, const struct buf *out, size_t start)
{
    buf_reset(&m->scratch);
    return read(f, other, &m->scratch) &&
           (m->scratch.len != out->len - start ||
            memcmp(m->scratch.data, out->data + start, m->scratch.len) != 0);
}

/* Shows one example of each spelling in a column. The value's reading begins at `start` in
 * `out`. */
static void note_change(const struct mapping *m, struct mapping_column *c, unsigned spellings,
                        struct field f, const struct buf *out, size_t start)
{
    if (!(spellings & ~c->noted_changes))
        return;
    c->noted_changes |= spellings;
    backup_progress_clear();
    source_note(m->source, "In column \"%s\", \"%.*s\" is read as %.*s.", c->name, err_shown(f.len),
                f.text, err_shown(out->len - start), out->data + start);
}

/* Returns true if thin evidence decides an ambiguous value, and says so once for each column. */
static bool accept_guess(const struct mapping *m, const struct mapping_column *c,
                         struct mapping_evidence *e, struct field f)
{
    if (!e->may_guess || e->is_guess_noted)
        return e->may_guess;
    e->is_guess_noted = true;
    const char *reading = e->choice == ',' ? "a decimal comma" : "a decimal point";
    if (e == &c->date)
        reading = e->choice == 'd' ? "the day first" : "the month first";
    backup_progress_clear();
    source_note(m->source,
                "In column \"%s\", \"%.*s\" is read with %s, but the evidence is weak. "
                "%s overrides this.",
                c->name, err_shown(f.len), f.text, reading,
                e == &c->date ? "--date-order" : "--decimal");
    return true;
}

static bool is_first_loss(struct mapping_column *c, unsigned spelling)
{
    if (!(spelling & ~c->noted_losses))
        return false;
    c->noted_losses |= spelling;
    backup_progress_clear();
    return true;
}

/* Notes a number, in SQL's syntax, that has more decimal places than its column. */
static void note_rounding(const struct mapping *m, struct mapping_column *c, struct field f)
{
    const char *point = c->scale < 0 ? NULL : memchr(f.text, '.', f.len);
    if (!point)
        return;
    size_t at = point - f.text + 1 + c->scale;
    while (at < f.len && f.text[at] == '0')
        at++;
    if (at < f.len && !memchr(f.text, 'e', f.len) && is_first_loss(c, SPELLING_QUANTITY))
        source_note(m->source, "Column \"%s\" has a scale of %d, which rounds %.*s.", c->name,
                    c->scale, err_shown(f.len), f.text);
}

/* Notes a time whose seconds have more decimal places than any type keeps. */
static void note_rounded_seconds(const struct mapping *m, struct mapping_column *c, struct field f)
{
    enum { PLACES_MAX = 6 };
    const char *end = f.text + f.len, *at = memchr(f.text, ':', f.len);
    while (at && at < end && (*at == ':' || isdigit((uint8_t)*at)))
        at++;
    if (!at || at == end || (*at != '.' && *at != ','))
        return;
    for (size_t place = 1; ++at < end && isdigit((uint8_t)*at); place++)
        if (place > PLACES_MAX && *at != '0' && is_first_loss(c, SPELLING_FRACTION))
            source_note(m->source, "Column \"%s\" keeps at most microseconds, which rounds %.*s.",
                        c->name, err_shown(f.len), f.text);
}

/* Notes what the column's type makes of a time. Rejects the row, and returns false, for a span. */
static bool check_time(struct mapping *m, struct mapping_column *c, enum mapping_kind kind,
                       struct field f)
{
    const struct source *s = m->source;
    unsigned flags = spelling_time(f);
    bool keeps_zones = kind == MAPPING_TIMESTAMPTZ || kind == MAPPING_TIMETZ;
    if (flags & SPELLING_SPAN && !c->is_declared &&
        (c->is_inferred || (flags & SPELLING_RISING && c->rising_spans * 2 >= c->spans))) {
        reject(m, c, f, "may be a span of time; if it ends with a zone, write that as in -0500");
        return false;
    }
    if (kind != MAPPING_DATE)
        note_rounded_seconds(m, c, f);
    if (keeps_zones && is_first_loss(c, flags & SPELLING_SPAN))
        source_note(s, "In column \"%s\", the end of \"%.*s\" is read as a time zone.", c->name,
                    err_shown(f.len), f.text);
    if (kind == MAPPING_DATE && is_first_loss(c, flags & SPELLING_TIME))
        source_note(s, "Column \"%s\" has the type date, which drops the times of day.", c->name);
    if (kind != MAPPING_DATE && !keeps_zones && is_first_loss(c, flags & SPELLING_ZONE))
        source_note(s, "Column \"%s\" has the type %s, which drops the time zones.", c->name,
                    kind == MAPPING_TIME ? "time" : "timestamp");
    if (keeps_zones && !(flags & SPELLING_ZONE) && !spelling_is_one_of(f, "infinity|-infinity|") &&
        is_first_loss(c, SPELLING_ZONE))
        source_note(s, "In column \"%s\", times without a zone get the session's. PGTZ sets it.",
                    c->name);
    if (kind == (keeps_zones ? MAPPING_TIMETZ : MAPPING_TIME) && f.len > 10 &&
        !memchr(f.text, ':', 3) && is_first_loss(c, flags & SPELLING_TIME))
        source_note(s, "Column \"%s\" has a time type, which drops the dates.", c->name);
    return true;
}

/* Returns an amount without its dollar sign and the spaces around that sign. */
static struct field strip_dollar(struct mapping *m, struct field f, const char *dollar)
{
    struct field before = spelling_trim((struct field){f.text, dollar - f.text});
    struct field after = spelling_trim((struct field){dollar + 1, f.text + f.len - dollar - 1});
    if (before.len > 2 && !memcmp(before.text + before.len - 2, "\u00a0", 2))
        before.len -= 2;
    if (before.len && after.len && isdigit((uint8_t)before.text[before.len - 1]) &&
        isdigit((uint8_t)*after.text))
        return f;
    buf_reset(&m->amount);
    buf_put(&m->amount, before.text, before.len);
    buf_put(&m->amount, after.text, after.len);
    return (struct field){buf_text(&m->amount), m->amount.len};
}

/* Shortens a number such as 12.00, which begins at `start`, to 12. */
static void drop_zero_fraction(struct buf *out, size_t start)
{
    size_t len = out->len;
    while (len > start && out->data[len - 1] == '0')
        len--;
    if (len > start + 1 && out->data[len - 1] == '.')
        out->len = len - 1;
}

/* Returns how certain the decimal mark must be for a number that is spelled with these flags. */
static enum mapping_certainty needed_certainty(unsigned flags)
{
    if (flags & SPELLING_GROUPED)
        return MAPPING_CERTAIN;
    return flags & SPELLING_QUANTITY ? MAPPING_LIKELY : MAPPING_UNDECIDED;
}

static bool looks_like_code(const struct mapping_column *c, unsigned flags, bool is_typed_number)
{
    bool has_quantities = (c->number.flags[0] | c->number.flags[1]) & SPELLING_QUANTITY;
    return flags & SPELLING_CODE ||
           (flags & SPELLING_AMBIGUOUS && !is_typed_number && !has_quantities);
}

/* The sample has no evidence about amounts, but "$1,250" is the server's own format. */
static enum mapping_certainty amount_certainty(const struct source *s, const char *dollar,
                                               const char *end)
{
    bool is_american = s->delimiter != ';' && memchr(dollar, ',', end - dollar);
    return is_american ? MAPPING_CERTAIN : MAPPING_UNDECIDED;
}

static int put_number(struct mapping *m, struct mapping_column *c, enum mapping_kind kind,
                      struct field f, struct buf *out, struct err *err)
{
    bool is_typed_number = (m->source->is_json || m->source->sheet) && !f.is_quoted;
    char mark = is_typed_number ? '.' : c->number.choice;
    enum mapping_certainty certainty = is_typed_number ? MAPPING_CERTAIN : c->number.certainty;
    const char *dollar = kind == MAPPING_MONEY ? memchr(f.text, '$', f.len) : NULL;
    struct field number = dollar ? strip_dollar(m, f, dollar) : f;
    if (dollar && !m->source->options->decimal) {
        certainty = amount_certainty(m->source, dollar, f.text + f.len);
        mark = 0;
    }

    size_t start = out->len;
    unsigned flags = spelling_number(number, mark ? mark : '.', out);
    if (certainty < needed_certainty(flags) &&
        has_other_reading(m, spelling_number, mark == ',' ? '.' : ',', number, out, start) &&
        !(mark && accept_guess(m, c, &c->number, f)))
        return refuse_ambiguous(m, c, f, "--decimal point or --decimal comma", err);
    if (!flags && !mark)
        flags = spelling_number(number, ',', out);
    if (!flags)
        return reject(m, c, f,
                      mark == ',' ? "is not a number with a decimal comma" : "is not a number");

    if (c->is_inferred && looks_like_code(c, flags, is_typed_number))
        return reject(m, c, f, "looks like a code, but the first rows have numbers");
    if (flags & SPELLING_FOOTNOTE && !dollar && mapping_may_have_footnotes(m, c))
        return reject(m, c, f, "may be a footnote; --decimal reads it as a negative number");

    if (kind == MAPPING_INTEGER && flags & SPELLING_FRACTION)
        drop_zero_fraction(out, start);
    note_change(m, c,
                flags & (SPELLING_CODE | SPELLING_AMBIGUOUS | SPELLING_GROUPED | SPELLING_ODD_SIGN |
                         SPELLING_FOOTNOTE),
                f, out, start);
    note_rounding(m, c, (struct field){(char *)out->data + start, out->len - start});
    return 0;
}

static bool is_iso_date(struct field f, size_t year_digits)
{
    return year_digits >= 4 && f.len >= 10 && year_digits < f.len && f.text[year_digits] == '-';
}

/* Returns true if a date that begins with so many digits needs no conversion. */
static bool is_server_date(const struct mapping_column *c, struct field f, size_t digits,
                           bool is_iso)
{
    if (!is_iso)
        return (digits == 8 && f.len == 8 && !c->is_inferred) ||
               spelling_is_one_of(f, "infinity|-infinity|");

    /* A longer value may have a time or a zone that an inferred type would drop. */
    bool is_plain_timestamp = c->kind != MAPPING_DATE && f.len == 19 && f.text[16] == ':';
    return !c->is_inferred || f.len == 10 || is_plain_timestamp;
}

/* The sample proves an order only for dates with the same separator. */
static bool has_known_order(const struct mapping *m, const struct mapping_column *c, struct field f)
{
    return m->source->options->date_order || (c->date.certainty == MAPPING_CERTAIN &&
                                              spelling_date_separator(f) == c->date_separator);
}

static int put_date(struct mapping *m, struct mapping_column *c, struct field f, struct buf *out,
                    struct err *err)
{
    size_t digits = 0, start = out->len;
    while (digits < f.len && isdigit((uint8_t)f.text[digits]))
        digits++;
    bool is_iso = is_iso_date(f, digits);
    if (is_server_date(c, f, digits, is_iso))
        return put_text(m, c, f, out);

    char order = c->date.choice;
    unsigned flags = spelling_date(f, order ? order : 'd', out);
    bool is_clear = !flags || is_iso || has_known_order(m, c, f) ||
                    !has_other_reading(m, spelling_date, order == 'm' ? 'd' : 'm', f, out, start);
    if (!is_clear && !(flags & SPELLING_SHORT_YEAR))
        is_clear = accept_guess(m, c, &c->date, f);
    if (!flags && !order)
        flags = spelling_date(f, 'm', out);

    bool has_open_year = flags & SPELLING_SHORT_YEAR && !m->source->options->date_order;
    bool may_begin_with_year = has_open_year && !mapping_has_final_years(c) &&
                               has_other_reading(m, spelling_date, 'y', f, out, start);
    if (!is_clear || may_begin_with_year)
        return refuse_ambiguous(m, c, f, "--date-order dmy, mdy or ymd", err);
    /* Spreadsheets and PostgreSQL put the years 30 to 69 into different centuries. */
    if (has_open_year && memcmp(out->data + start, "2030", 4) >= 0)
        return refuse_ambiguous(m, c, f, "--date-order, which reads such years as 1970 to 2069",
                                err);

    if (!flags)
        return reject(m, c, f,
                      digits == 5 ? "is not a date; format a spreadsheet's serial numbers as dates"
                                  : "is not a date in the column's order of day and month");
    if (c->is_inferred &&
        flags & ~(c->date.flags[0] | c->date.flags[1]) & (SPELLING_TIME | SPELLING_ZONE))
        return reject(m, c, f, "has a time or a time zone, unlike the first rows");
    note_change(m, c, flags & SPELLING_SHORT_YEAR, f, out, start);
    return 0;
}

static bool has_times(enum mapping_kind kind)
{
    return kind == MAPPING_DATE || kind == MAPPING_TIMESTAMP || kind == MAPPING_TIMESTAMPTZ ||
           kind == MAPPING_TIME || kind == MAPPING_TIMETZ;
}

static int put_scalar(struct mapping *m, struct mapping_column *c, enum mapping_kind kind,
                      struct field f, struct buf *out, struct err *err)
{
    if (kind == MAPPING_INTEGER || kind == MAPPING_NUMBER || kind == MAPPING_MONEY)
        return put_number(m, c, kind, f, out, err);
    if (has_times(kind) && !check_time(m, c, kind, f))
        return 0;
    if (has_times(kind) && kind != MAPPING_TIME && kind != MAPPING_TIMETZ)
        return put_date(m, c, f, out, err);
    /* The server would also accept "n", "of" and "1". */
    if (kind == MAPPING_BOOLEAN && c->is_inferred && !spelling_is_one_of(f, "true|false|"))
        return reject(m, c, f, "is neither true nor false, unlike the first rows");
    return put_text(m, c, f, out);
}

static struct field take_element(const char **at, const char *end, bool is_quoted)
{
    const char *start = *at;
    while (*at < end && !strchr(is_quoted ? "\"" : "\"{}[](),\t\r\n", **at))
        ++*at;
    return spelling_trim((struct field){start, *at - start, .is_quoted = is_quoted});
}

/* Converts each element of an array, a range or a multirange, and copies the text between them. */
static int put_elements(struct mapping *m, struct mapping_column *c, struct field f,
                        struct buf *out, struct err *err)
{
    const char *at = f.text, *end = at + f.len, *mark = m->source->options->decimal;
    bool has_commas = mark && *mark == ',' &&
                      (c->element_kind == MAPPING_INTEGER || c->element_kind == MAPPING_NUMBER ||
                       c->element_kind == MAPPING_MONEY);
    if (!has_commas && !has_times(c->element_kind) && c->element_kind != MAPPING_MONEY)
        return put_text(m, c, f, out);

    const char *bounds_end = *at == '[' ? memchr(at, '=', f.len) : NULL;
    if (bounds_end) {
        put_text(m, c, (struct field){at, bounds_end + 1 - at}, out);
        at = bounds_end + 1;
    }

    bool is_comma_ambiguous = has_commas && c->kind == MAPPING_ARRAY &&
                              c->element_kind != MAPPING_INTEGER && !m->source->is_json;
    for (bool is_quoted = false; at < end && !*m->source->problem;) {
        struct field element = take_element(&at, end, is_quoted);
        bool precedes_fraction = end - at > 1 && *at == ',' && isdigit((uint8_t)at[1]);
        if (is_comma_ambiguous && element.len && precedes_fraction)
            return reject(m, c, f, "has a comma that may be a decimal mark; quote each element");

        if (!element.len || spelling_is_one_of(element, "null|empty|"))
            put_text(m, c, element, out);
        else if (put_scalar(m, c, c->element_kind, element, out, err))
            return err->code;
        if (at < end) {
            is_quoted ^= *at == '"';
            put_text(m, c, (struct field){at++, 1}, out);
        }
    }
    return 0;
}

static int put_value(struct mapping *m, struct mapping_column *c, struct field f, bool is_json,
                     struct buf *out, struct err *err)
{
    if (c->shape && !f.is_quoted) {
        buf_reset(&m->decoded);
        if (!json_shape_convert(c->shape, f, &m->decoded))
            return reject(m, c, f, "does not have the structure of the column's type");
        return put_text(m, c, (struct field){buf_text(&m->decoded), m->decoded.len}, out);
    }
    if (is_json && c->kind != MAPPING_JSON && (f.is_quoted || c->kind == MAPPING_ARRAY)) {
        buf_reset(&m->decoded);
        bool is_valid = f.is_quoted ? json_unquote(f.text, f.len, &m->decoded)
                        : c->element_kind == MAPPING_JSON
                            ? source_json_array_of_json(f, &m->decoded)
                            : source_json_array(f, &m->decoded);
        if (!is_valid)
            return reject(m, c, f,
                          f.is_quoted ? "has an invalid escape or a NUL character"
                          : c->element_kind == MAPPING_JSON ? "is not a valid JSON array"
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
    if (c->kind == MAPPING_ARRAY || c->kind == MAPPING_RANGE)
        return put_elements(m, c, f, out, err);
    return put_scalar(m, c, c->kind, f, out, err);
}

/* Appends a value whose type the file declares, and which has that type's syntax. */
static void put_typed(struct mapping *m, struct mapping_column *c, struct field f, struct buf *out)
{
    note_rounding(m, c, f);
    if (!has_times(c->kind) || check_time(m, c, c->kind, f))
        put_text(m, c, f, out);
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
        else if (*s->columns[i].type && !s->columns[i].is_nested &&
                 (c->kind == MAPPING_TEXT || strcmp(s->columns[i].type, "text") != 0 ||
                  c->has_exported_type))
            put_typed(m, c, *f, out);
        else if (put_value(m, c, *f, s->is_json || s->columns[i].is_nested, out, err))
            return err->code;
        buf_put_u8(out, '\t');
    }
    if (*s->problem)
        out->len = start;
    else if (out->len > start)
        out->data[out->len - 1] = '\n';
    return 0;
}
