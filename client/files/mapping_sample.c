/* mapping_sample.c: infers types, decimal marks and date orders from the first rows. */

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/utf8.h"
#include "client/backup/backup_text.h"
#include "client/files/mapping.h"
#include "client/files/spelling.h"

enum { SAMPLE_BYTES = 4 << 20 };

static void record(struct mapping_evidence *e, unsigned first, unsigned second, struct field f,
                   uint64_t line)
{
    e->valid[0] += first != 0;
    e->valid[1] += second != 0;
    e->flags[0] |= first;
    e->flags[1] |= second;
    e->either += first || second;
    e->unusual += (first | second) & SPELLING_UNUSUAL && !((first | second) & SPELLING_QUANTITY);
    if ((first | second) & (SPELLING_CODE | SPELLING_AMBIGUOUS | SPELLING_UNUSUAL) &&
        !*e->code_text)
        memcpy(e->code_text, f.text, utf8_cut(f.text, f.len, sizeof e->code_text - 1));
    if (!first && !second && !e->failed_line) {
        e->failed_line = line;
        memcpy(e->failed_text, f.text, utf8_cut(f.text, f.len, sizeof e->failed_text - 1));
    }
}

/* Spreadsheets number the days from 1982 to 2036 as 30000 to 49999. */
static bool is_serial_date(struct field f)
{
    size_t digits = 0;
    while (digits < f.len && isdigit((uint8_t)f.text[digits]))
        digits++;
    return digits == 5 && (*f.text == '3' || *f.text == '4');
}

static bool has_unit(struct field f, struct buf *scratch)
{
    enum { UNIT_BYTES_MAX = 5 };
    size_t len = f.len;
    for (; f.len && !isalnum((uint8_t)*f.text); f.len--)
        f.text++;
    while (f.len && !isdigit((uint8_t)f.text[f.len - 1]))
        f.len--;
    return f.len < len && len - f.len <= UNIT_BYTES_MAX &&
           (spelling_number(f, '.', scratch) || spelling_number(f, ',', scratch));
}

static void observe(struct mapping *m, struct mapping_column *c, struct field f)
{
    const struct source *s = m->source;
    const char *mark = s->options->decimal, *order = s->options->date_order;
    struct buf *out = &m->scratch;
    c->filled++;
    c->nested += s->is_json && (*f.text == '{' || *f.text == '[');
    buf_reset(&m->decoded);
    if (s->is_json && f.is_quoted && source_json_unquote(f, &m->decoded)) {
        f = (struct field){buf_text(&m->decoded), m->decoded.len};
        c->strings++;
    } else if (s->is_json) {
        mark = ".";
    }
    f = spelling_trim(f);
    if (s->delimiter && !f.is_quoted && f.len == 2 && !memcmp(f.text, "\\N", 2))
        c->null_word = "\\N";
    if (s->delimiter && !f.is_quoted && f.len == 4 && !memcmp(f.text, "NULL", 4))
        c->null_word = "NULL";
    if (spelling_is_missing(f))
        return;
    c->values++;
    c->booleans += f.len <= 5 && spelling_is_one_of(f, "true|false|");
    c->has_comma |= memchr(f.text, ',', f.len) != NULL;
    buf_reset(out);
    c->serials += is_serial_date(f);
    c->measures += has_unit(f, out);
    record(&c->number, spelling_number(f, mark ? *mark : '.', out),
           spelling_number(f, mark ? *mark : ',', out), f, s->line);
    unsigned day_first = spelling_date(f, order ? *order : 'd', out);
    unsigned month_first = spelling_date(f, order ? *order : 'm', out);
    record(&c->date, day_first, month_first, f, s->line);
    c->has_local_time |= (day_first || month_first) && !((day_first | month_first) & SPELLING_ZONE);
}

/* Refuses a first row that has only words where all other rows have numbers. */
static int check_units(const struct mapping *m, uint64_t line, struct err *err)
{
    for (const struct mapping_column *c = m->columns; c < m->columns + m->source->column_count; c++)
        if (c->number.failed_line == line && c->values > 2 && c->number.either == c->values - 1) {
            err_set(err, ERR_BAD_COPY_FILE_FORMAT,
                    "line %" PRIu64 " looks like a row of units or a second header: \"%s\"", line,
                    c->number.failed_text);
            return err_hint(err, "Give --skip-lines %" PRIu64 ", or --skip-lines none to load it.",
                            line);
        }
    return 0;
}

int mapping_sample(struct mapping *m, struct err *err)
{
    struct source *s = m->source;
    uint64_t bytes = 0, rows = 0, wordy_line = 0, shown_us = 0;
    bool is_typed = !s->is_json;
    for (int i = 0; i < s->column_count; i++)
        is_typed &= *s->columns[i].type != 0;
    if (is_typed)
        return 0;
    if (s->rewind(s, err))
        return err->code;
    for (; bytes < SAMPLE_BYTES || s->options->scans_all; bytes += s->raw.len) {
        if (s->next(s, err))
            return err->code;
        if (!s->has_row)
            break;
        bool has_data = false;
        for (int i = 0; !*s->problem && i < s->column_count; i++) {
            if (s->fields[i].len && !*s->columns[i].type)
                observe(m, &m->columns[i], s->fields[i]);
            has_data |= m->columns[i].number.either || m->columns[i].date.either;
        }
        if (!rows++ && !has_data && s->delimiter && !s->options->skip_lines)
            wordy_line = s->line;
        if (rows % 100000 == 0 && !s->options->is_quiet)
            backup_progress(&shown_us, "examined %" PRIu64 " rows", rows);
    }
    backup_progress_clear();
    m->is_partial = s->has_row;
    if (!s->column_count)
        return err_set(err, ERR_BAD_COPY_FILE_FORMAT,
                       "no line of the file is a JSON object with a key");
    return wordy_line ? check_units(m, wordy_line, err) : 0;
}

static unsigned flags_of(const struct mapping_evidence *e)
{
    return (e->valid[0] >= e->valid[1] ? e->flags[0] : 0) |
           (e->valid[1] >= e->valid[0] ? e->flags[1] : 0);
}

static bool has_codes(const struct mapping_evidence *e)
{
    unsigned flags = flags_of(e);
    return flags & SPELLING_CODE || e->unusual == e->either ||
           (flags & SPELLING_AMBIGUOUS && !(flags & SPELLING_QUANTITY));
}

const char *mapping_infer_type(const struct mapping *m, int column)
{
    const struct mapping_column *c = &m->columns[column];
    const struct source *s = m->source;
    unsigned number = flags_of(&c->number), date = flags_of(&c->date);
    if (*s->columns[column].type)
        return s->columns[column].type;
    if (c->nested || !c->values)
        return c->nested ? "jsonb" : "text";
    if (c->booleans == c->values && !c->strings)
        return "boolean";
    const struct mapping_evidence *e = c->date.either > c->number.either ? &c->date : &c->number;
    bool has_json_numbers = s->is_json && !c->strings && !(number & SPELLING_CODE);
    if (e->either == c->values && !has_json_numbers && has_codes(e)) {
        source_note(
            s,
            "Column \"%s\" stays text, because \"%s\" may be a code. --types %s=%s overrides this.",
            c->name, e->code_text, c->name, e == &c->date ? "date" : "numeric");
        return "text";
    }
    if (c->date.either == c->values)
        return date & SPELLING_ZONE ? "timestamptz" : date & SPELLING_TIME ? "timestamp" : "date";
    if (c->number.either == c->values && c->serials == c->values && !c->strings)
        source_note(s,
                    "Column \"%s\" is read as numbers. If they are a spreadsheet's serial dates, "
                    "format them as dates and save the file again.",
                    c->name);
    if (c->number.either == c->values && !c->strings)
        return number & SPELLING_FRACTION ? "numeric" : "bigint";
    if (e->either == c->values)
        source_note(s, "Column \"%s\" stays text, because it has JSON strings.", c->name);
    else if (c->measures == c->values)
        source_note(s, "Column \"%s\" stays text, because values such as \"%s\" have a unit.",
                    c->name, c->number.failed_text);
    else if (e->either * 2 >= c->values)
        source_note(s,
                    "Column \"%s\" stays text, because \"%s\" in line %" PRIu64
                    " is not a %s. --types overrides this.",
                    c->name, e->failed_text, e->failed_line, e == &c->date ? "date" : "number");
    return "text";
}

/* Returns 1 or 2 for the reading that fits more values, or 0. */
static unsigned vote(const struct mapping_evidence *e)
{
    return (e->valid[0] > e->valid[1]) + 2 * (e->valid[1] > e->valid[0]);
}

static void choose(struct mapping_evidence *e, const char *option, unsigned votes,
                   const char *readings)
{
    if (vote(e))
        votes = vote(e);
    e->choice = option ? *option : votes == 1 || votes == 2 ? readings[votes - 1] : 0;
}

/* Reports where the type of a column does not keep what its sample says. */
static void note_mismatch(const struct source *s, const struct mapping_column *c)
{
    unsigned date = flags_of(&c->date);
    if (c->kind == MAPPING_DATE && date & SPELLING_TIME)
        source_note(s, "Column \"%s\" has the type date, which drops the times of day.", c->name);
    if (c->kind == MAPPING_TIMESTAMP && date & SPELLING_ZONE)
        source_note(s, "Column \"%s\" has the type timestamp, which drops the time zones.",
                    c->name);
    if (c->kind == MAPPING_TIMESTAMPTZ && c->has_local_time)
        source_note(s, "In column \"%s\", times without a zone get the session's. PGTZ sets it.",
                    c->name);
    if (c->kind == MAPPING_TEXT && c->is_loaded && c->null_word)
        source_note(s, "In column \"%s\", %s stays text. --null '%s' reads it as a null value.",
                    c->name, c->null_word, c->null_word);
}

void mapping_choose(struct mapping *m)
{
    const struct source *s = m->source;
    struct mapping_column *end = m->columns + s->column_count;
    unsigned marks = 0, orders = 0;
    for (struct mapping_column *c = m->columns; c < end; c++) {
        if (c->kind == MAPPING_INTEGER || c->kind == MAPPING_NUMBER || c->kind == MAPPING_MONEY)
            marks |= vote(&c->number);
        if (mapping_has_dates(c))
            orders |= vote(&c->date);
    }
    for (struct mapping_column *c = m->columns; c < end; c++) {
        bool implies_point = !marks && !c->has_comma && (s->delimiter == ',' || s->is_json);
        choose(&c->number, s->options->decimal, implies_point ? 1 : marks, ".,");
        choose(&c->date, s->options->date_order, orders, "dm");
        note_mismatch(s, c);
        if (c->kind == MAPPING_TEXT || c->kind == MAPPING_OTHER)
            continue;
        if (c->number.either && c->number.choice &&
            (c->has_comma || (c->number.choice == ',' && c->number.flags[0] & SPELLING_FRACTION)))
            source_note(s, "Column \"%s\" is read with a decimal %s.", c->name,
                        c->number.choice == ',' ? "comma" : "point");
        if (c->date.either && c->date.choice && !s->options->date_order)
            source_note(s, "Column \"%s\" is read with the %s first.", c->name,
                        c->date.choice == 'd' ? "day" : "month");
    }
}

void mapping_destroy(struct mapping *m)
{
    buf_done(&m->decoded);
    buf_done(&m->scratch);
    free(m);
}
