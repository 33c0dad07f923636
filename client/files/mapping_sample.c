/* mapping_sample.c: collects evidence from the first rows, and infers types from it. */

#include <ctype.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/json/json.h"
#include "base/utf8.h"
#include "client/backup/backup_text.h"
#include "client/files/mapping.h"
#include "client/files/spelling.h"
#include "client/files/totals.h"

static void record(struct mapping_evidence *e, unsigned first, unsigned second, struct field f,
                   uint64_t line)
{
    e->valid[0] += first != 0;
    e->valid[1] += second != 0;
    e->flags[0] |= first;
    e->flags[1] |= second;
    e->proof_flags[0] |= second ? 0 : first;
    e->proof_flags[1] |= first ? 0 : second;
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

/* Returns true if `out` has two different readings, of which the second begins at `middle`. */
static bool has_two_readings(const struct buf *out, size_t middle)
{
    return middle && out->len > middle &&
           (out->len != 2 * middle || memcmp(out->data, out->data + middle, middle) != 0);
}

static void observe_whole(struct mapping_column *c, struct field f)
{
    uint64_t value = 0;
    for (size_t i = 0; i < f.len; i++) {
        if (!isdigit((uint8_t)f.text[i]))
            return;
        value = value * 10 + (f.text[i] - '0');
    }
    c->has_long_whole |= f.len > 3;
    if (f.len <= 3) {
        c->small_whole_count += value != c->last_small_whole;
        c->last_small_whole = value;
    }
    if (f.len == 3) {
        c->short_whole_count += value != c->last_short_whole;
        c->last_short_whole = value;
    }
}

/* Returns true for two ascending digits around a comma, unless they are a half such as "4,5". */
static bool is_pair(struct field f)
{
    return f.len == 3 && f.text[1] == ',' && f.text[0] > '0' && f.text[0] < f.text[2] &&
           f.text[2] != '5';
}

static void observe_number(struct mapping *m, struct mapping_column *c, struct field f,
                           const char *mark)
{
    struct buf *out = &m->scratch;
    buf_reset(out);
    unsigned point = spelling_number(f, mark ? *mark : '.', out);
    size_t middle = out->len;
    unsigned comma = spelling_number(f, mark ? *mark : ',', out);
    record(&c->number, point, comma, f, m->source->line);
    bool is_ambiguous = has_two_readings(out, middle);
    c->number.ambiguous += is_ambiguous;
    c->has_final_zero |= is_ambiguous && f.text[f.len - 1] == '0';
    observe_whole(c, f);
    /* No list has an item such as the "02" of "1,02". */
    c->has_cents |= comma && f.len > 3 && memcmp(f.text + f.len - 3, ",0", 2) == 0;
    c->pairs += comma && is_pair(f);
    c->grouped += (point & SPELLING_GROUPED) != 0;
    c->lists += (point & SPELLING_LIST) != 0;
    c->odd_signs += ((point | comma) & SPELLING_ODD_SIGN) != 0;
    c->footnotes += (point & SPELLING_FOOTNOTE) != 0;
}

bool mapping_has_final_years(const struct mapping_column *c)
{
    enum { DAYS_MIN = 25, YEARS_MAX = 3 };
    /* With the year first, daily dates would span 2001 to 2030 on the same few days of a month.
     * Such a series skips months, or has a value like 30/02/01 that cannot begin with a day. */
    bool is_daily = c->date.valid[0] == c->values && __builtin_popcountll(c->days) >= DAYS_MIN &&
                    c->days >> 30 && c->months & (c->months >> 1) &&
                    __builtin_popcountll(c->years) <= YEARS_MAX;
    return is_daily || c->late_years >= MAPPING_PROOFS_MIN;
}

static uint64_t bit_of(const char *digits)
{
    return (uint64_t)1 << strtoul(digits, NULL, 10) % 64;
}

static void observe_date(struct mapping *m, struct mapping_column *c, struct field f)
{
    const char *order = m->source->options->date_order;
    struct buf *out = &m->scratch;
    buf_reset(out);
    unsigned day_first = spelling_date(f, order ? *order : 'd', out);
    size_t middle = out->len;
    if (day_first & SPELLING_SHORT_YEAR) {
        c->years |= bit_of(buf_text(out));
        c->months |= bit_of(buf_text(out) + strlen("2024-"));
        c->days |= bit_of(buf_text(out) + strlen("2024-03-"));
    }
    unsigned month_first = spelling_date(f, order ? *order : 'm', out), time = spelling_time(f);
    bool is_ambiguous = has_two_readings(out, middle);
    if (!day_first != !month_first || (is_ambiguous && !c->date_separator))
        c->date_separator = spelling_date_separator(f);
    record(&c->date, day_first, month_first, f, m->source->line);
    c->date.ambiguous += is_ambiguous;
    c->late_years += (day_first | month_first) & SPELLING_SHORT_YEAR && !spelling_date(f, 'y', out);
    c->spans += (time & SPELLING_SPAN) != 0;
    c->rising_spans += (time & SPELLING_RISING) != 0;
}

static void observe_clock(struct mapping_column *c, struct field f)
{
    static const char day_end[] = "24:00:00";
    const char *colon = memchr(f.text, ':', f.len);
    if (!colon || f.len < strlen(day_end) || memchr(f.text + 1, '-', f.len - 1))
        return;
    int order = strncmp(f.text, day_end, strlen(day_end));
    c->clocks++;
    c->durations += colon != f.text + 2 || order > 0 || (!order && f.len > strlen(day_end));
}

static void observe(struct mapping *m, struct mapping_column *c, struct field f)
{
    const struct source *s = m->source;
    const char *mark = s->options->decimal;
    struct buf *out = &m->scratch;
    c->filled++;
    c->nested += s->is_json && (*f.text == '{' || *f.text == '[' || spelling_is_one_of(f, "null|"));
    buf_reset(&m->decoded);
    if (s->is_json && f.is_quoted && json_unquote(f.text, f.len, &m->decoded)) {
        f = (struct field){buf_text(&m->decoded), m->decoded.len};
        c->strings++;
    } else if (s->is_json || (s->sheet && !f.is_quoted)) {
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
    if (s->sheet && !f.is_quoted)
        observe_clock(c, f);
    c->strings += s->sheet && f.is_quoted && !s->options->decimal;
    c->booleans += f.len <= 5 && spelling_is_one_of(f, "true|false|");
    c->has_comma |= memchr(f.text, ',', f.len) != NULL;
    buf_reset(out);
    c->serials += is_serial_date(f);
    c->measures += has_unit(f, out);
    observe_number(m, c, f, mark);
    observe_date(m, c, f);
}

/* Refuses a first row that has only words where all other rows have numbers. */
static int check_units(const struct mapping *m, uint64_t line, struct err *err)
{
    for (const struct mapping_column *c = m->columns; c < m->columns + m->source->column_count; c++)
        if (c->number.failed_line == line && c->values > 2 && c->number.either == c->values - 1) {
            m->source->is_unclear = true;
            err_set(err, ERR_BAD_COPY_FILE_FORMAT,
                    "line %" PRIu64 " looks like a row of units or a second header: \"%s\"", line,
                    c->number.failed_text);
            return err_hint(err, "Give --skip-lines %" PRIu64 ", or --skip-lines none to load it.",
                            line);
        }
    return 0;
}

static bool is_sampled(const struct source_column *c)
{
    return !*c->type || strcmp(c->type, "text") == 0;
}

static void predict_change(struct mapping *m, struct mapping_column *c, struct field f)
{
    /* A date among timestamps would get a time. */
    c->has_short_value |= f.len <= strlen("2024-01-31");
    c->would_change = c->would_change || (c->has_short_value && c->date.flags[0] & SPELLING_TIME) ||
                      spelling_predict(f, &m->scratch) == SPELLING_CHANGES;
}

/* Returns true if a number or a date has occurred so far. */
static bool observe_row(struct mapping *m, uint64_t *text_bytes)
{
    const struct source *s = m->source;
    bool has_data = false;
    for (int i = 0; !*s->problem && i < s->column_count; i++) {
        struct mapping_column *c = &m->columns[i];
        struct field f = s->fields[i];
        if (f.len && is_sampled(&s->columns[i]) &&
            (!*s->columns[i].type || *text_bytes < MAPPING_SAMPLE_BYTES || s->options->scans_all))
            observe(m, c, f);
        if (f.text && (s->columns[i].is_marked_text || m->predicts_changes))
            predict_change(m, c, f);
        has_data |= c->number.either || c->date.either;
        *text_bytes += f.len + 1;
    }
    return has_data;
}

static bool has_only_typed_columns(const struct source *s)
{
    for (int i = 0; i < s->column_count; i++)
        if (!*s->columns[i].type && !s->columns[i].is_constant)
            return false;
    return !s->is_json;
}

int mapping_sample(struct mapping *m, struct err *err)
{
    struct source *s = m->source;
    struct totals totals = {0};
    uint64_t bytes = 0, text_bytes = 0, rows = 0, wordy_line = 0, shown_us = 0;
    uint64_t last_total_line = 0; /* Its message waits, because it may yet stop the import. */
    bool is_typed = has_only_typed_columns(s), has_text = s->is_json;
    for (int i = 0; i < s->column_count; i++)
        has_text |= is_sampled(&s->columns[i]);
    if (!has_text)
        return 0;
    if (s->rewind(s, err))
        return err->code;

    bool reads_all = s->options->scans_all || s->sheet || s->is_export;
    bool may_have_layout = s->delimiter && !s->is_export; /* Rows may be totals or units. */
    for (; reads_all || (is_typed ? text_bytes : bytes) < MAPPING_SAMPLE_BYTES;
         bytes += s->raw.len) {
        if (s->next(s, err))
            return err->code;

        uint64_t total_line = may_have_layout ? totals_find(&totals, s, &m->scratch) : 0;
        if (total_line && !s->sheet) {
            totals_warn(s, last_total_line);
            last_total_line = total_line;
        } else if (total_line && totals_report(s, totals.first_line, total_line, total_line, err)) {
            return err->code;
        }
        if (!s->has_row)
            break;

        bool has_data = observe_row(m, &text_bytes);
        if (!rows++ && !has_data && may_have_layout && !s->options->skip_lines)
            wordy_line = s->line;
        if (rows % 100000 == 0 && !s->options->is_quiet)
            backup_progress(&shown_us, "examined %" PRIu64 " rows", rows);
    }

    backup_progress_clear();
    totals_warn(s, last_total_line);
    m->is_partial = s->has_row && !is_typed;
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

bool mapping_may_have_footnotes(const struct mapping *m, const struct mapping_column *c)
{
    bool has_amounts = flags_of(&c->number) & SPELLING_QUANTITY && c->footnotes * 2 >= c->values;
    for (int i = 0; i < m->source->column_count; i++) {
        const struct mapping_column *other = &m->columns[i];
        has_amounts |=
            other->odd_signs > other->footnotes && flags_of(&other->number) & SPELLING_QUANTITY;
    }
    return !m->source->options->decimal && !c->is_declared && c->odd_signs == c->footnotes &&
           !has_amounts;
}

/* Returns why the marks in a column of numbers may mean something else, or NULL. */
static const char *find_number_doubt(const struct mapping *m, const struct mapping_column *c)
{
    const struct source *s = m->source;
    const struct mapping_evidence *e = &c->number;
    if (e->valid[0] < c->values && e->valid[1] < c->values && !s->options->rejects)
        return "no decimal mark fits all of its values. --decimal chooses one";
    if (c->footnotes && mapping_may_have_footnotes(m, c))
        return "a value such as \"(1)\" may be a footnote. --decimal reads it as a negative number";
    if (e->proof_flags[0] & SPELLING_LIST && c->lists == c->grouped &&
        !(e->flags[0] & SPELLING_QUANTITY))
        return "its values with commas may be lists. --decimal point reads them as numbers";

    uint64_t commas = 0, points = 0;
    bool has_open_commas = false, has_open_marks = false;
    for (const struct mapping_column *other = m->columns; other < m->columns + s->column_count;
         other++)
        if (other->number.either == other->values &&
            !s->columns[other - m->columns].is_marked_text) {
            commas += mapping_proofs(&other->number, 1);
            points += mapping_proofs(&other->number, 0);
            has_open_marks |= other->number.ambiguous > 0;
            has_open_commas |= other->has_comma && other->number.ambiguous;
        }

    /* Values such as "1,250" have no other explanation then. */
    if (has_open_commas && !points && mapping_may_guess(m))
        return NULL;
    /* No value contradicts the decimal comma then, and none changes its scale because of it. */
    if (!points && !has_open_marks && !s->is_export && c->pairs < mapping_proofs(e, 1))
        return NULL;
    if (s->delimiter == ',' && mapping_proofs(e, 1) && commas < MAPPING_PROOFS_MIN &&
        !c->has_cents && !(e->proof_flags[1] & SPELLING_GROUPED))
        return "too few values have a decimal comma. --decimal comma reads them as numbers";
    return NULL;
}

/* Returns why a column of numbers, dates or booleans may mean something else, or NULL. */
static const char *find_doubt(const struct mapping *m, const struct mapping_column *c)
{
    const struct source *s = m->source;
    const struct mapping_evidence *e = &c->number;
    bool has_numbers = e->either == c->values, has_dates = c->date.either == c->values;
    if (c->would_change && s->columns[c - m->columns].is_marked_text &&
        (has_numbers || has_dates || c->booleans == c->values))
        return "its heading is quoted, which marks text in an export. --types overrides this";

    if (has_dates && c->strings && !s->options->date_order &&
        (c->date.ambiguous || mapping_proofs(&c->date, 0) || mapping_proofs(&c->date, 1)))
        return s->sheet ? "it has text cells. --date-order reads them as dates"
                        : "it has JSON strings. --date-order reads them as dates";
    if (has_dates && c->spans)
        return "an ending such as 10:00-12:00 may be a span of time or a zone. --types overrides "
               "this";

    if (!has_numbers || c->strings || s->options->decimal || has_codes(e))
        return NULL;
    return find_number_doubt(m, c);
}

/* Says why a column stays text, if its values resemble the numbers or dates that `e` counts. */
static void explain_text(const struct source *s, const struct mapping_column *c,
                         const struct mapping_evidence *e)
{
    if (e->either == c->values)
        source_note(s, "Column \"%s\" stays text, because it has %s.", c->name,
                    s->sheet ? "text cells. --decimal reads them as numbers" : "JSON strings");
    else if (c->measures == c->values)
        source_note(s, "Column \"%s\" stays text, because values such as \"%s\" have a unit.",
                    c->name, c->number.failed_text);
    else if (e->either * 2 >= c->values)
        source_note(s,
                    "Column \"%s\" stays text, because \"%s\" in line %" PRIu64
                    " is not a %s. --types overrides this.",
                    c->name, e->failed_text, e->failed_line, e == &c->date ? "date" : "number");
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
    if (c->clocks == c->values)
        return c->durations ? "interval" : "time";

    const char *doubt = find_doubt(m, c);
    if (doubt) {
        source_note(s, "Column \"%s\" stays text, because %s.", c->name, doubt);
        return "text";
    }
    if (c->booleans == c->values && !c->strings)
        return "boolean";

    const struct mapping_evidence *e = c->date.either > c->number.either ? &c->date : &c->number;
    bool has_typed_numbers = (s->is_json || s->sheet) && !c->strings && !(number & SPELLING_CODE);
    if (e->either == c->values && !has_typed_numbers && has_codes(e)) {
        source_note(
            s,
            "Column \"%s\" stays text, because \"%s\" may be a code. --types %s=%s overrides this.",
            c->name, e->code_text, c->name, e == &c->date ? "date" : "numeric");
        return "text";
    }

    if (c->date.either == c->values)
        return date & SPELLING_ZONE ? "timestamptz" : date & SPELLING_TIME ? "timestamp" : "date";
    bool has_numbers = c->number.either == c->values && !c->strings;
    if (has_numbers && c->serials == c->values)
        source_note(s,
                    "Column \"%s\" is read as numbers. If they are a spreadsheet's serial dates, "
                    "format them as dates and save the file again.",
                    c->name);
    if (has_numbers)
        return number & SPELLING_FRACTION ? "numeric" : "bigint";

    explain_text(s, c, e);
    return "text";
}

void mapping_destroy(struct mapping *m)
{
    for (int i = 0; i < m->source->column_count; i++)
        json_shape_destroy(m->columns[i].shape);
    buf_done(&m->decoded);
    buf_done(&m->scratch);
    buf_done(&m->amount);
    free(m);
}
