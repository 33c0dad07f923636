/* source_csv.c: splits delimited text into fields, and finds its delimiter and its header. */

#include <inttypes.h>
#include <stdlib.h>

#include "base/mem.h"
#include "client/files/csv_field.h"
#include "client/files/csv_mark.h"
#include "client/files/mapping.h"
#include "client/files/source.h"
#include "client/files/spelling.h"
#include "client/files/totals.h"

enum { PROBED_ROWS = 100, TITLE_ROWS_MAX = 4, YEAR_STEP_MAX = 20, PERIOD_VALUES_MIN = 4 };
enum { SHORT_ROWS_MIN = 3 };
enum byte_class { PLAIN = 0, SPECIAL = 1, STOP = 2 };

struct csv {
    uint8_t classes[256];
    char quote; /* 0 if no character quotes a field. */
    uint64_t next_line, header_line, total_line;
    uint64_t row_count, label_count; /* The rows so far, and those that are labeled as totals. */
    uint64_t title_line;             /* The line above the data if there is no header. */
    int count, filled, quoted;       /* The fields of the current row. */
    int required;                    /* The columns up to the last that has a name. */
    int value_end; /* The column after which all of the first rows are empty, or 0 if it varies. */
    bool is_header_quoted, has_doubled_quotes, has_total_numbers;
    bool is_checking_mark; /* Skipped rows are read too, because one may have the marked value. */
    bool has_common_label; /* The row at total_line has a label that stops the import. */
    bool has_row_name;     /* The first row begins with a quoted field. */
    uint64_t last_line;    /* That of the latest row. */
    struct buf unquoted, header;
};

/* Reads from after an opening quotation mark. Returns NULL if the closing one is missing. */
static const char *scan_quoted(struct csv *c, const char *at, const char *end, struct field *f)
{
    *f = (struct field){.text = at, .is_quoted = true, .is_plain = true};
    for (const char *quote; (quote = memchr(at, c->quote, end - at)); at = quote + 2) {
        uint8_t classes = PLAIN;
        for (const char *byte = at; byte < quote; byte++)
            classes |= c->classes[(uint8_t)*byte];
        for (; classes & SPECIAL && at < quote; at++) {
            f->is_plain = false;
            c->next_line += *at == '\n' || (*at == '\r' && at[1] != '\n');
        }
        if (quote[1] != c->quote) {
            f->len = quote - f->text;
            c->quoted++;
            return quote + 1;
        }
        c->has_doubled_quotes = true;
    }
    return NULL;
}

/* Copies the quoted fields of a complete row, with one quotation mark for each pair. */
static void undouble_quotes(struct source *s)
{
    struct csv *c = s->state;
    buf_reserve(&c->unquoted, s->raw.len);
    char *to = (char *)c->unquoted.data;
    for (struct field *f = s->fields; f < s->fields + c->count; f++) {
        if (!f->is_quoted)
            continue;
        const char *at = f->text, *end = at + f->len;
        for (f->text = to; at < end; at += 1 + (*at == c->quote))
            *to++ = *at;
        f->len = to - f->text;
    }
}

static inline const char *scan_bare(const struct csv *c, const char *at, const char *end,
                                    struct field *f)
{
    *f = (struct field){.text = at, .is_plain = true};
    for (;; at++, f->is_plain = false) {
        while (c->classes[(uint8_t)*at] == PLAIN)
            at++;
        if (c->classes[(uint8_t)*at] & STOP || at == end)
            break;
    }
    f->len = at - f->text;
    return at;
}

/* Returns the end of the row, or NULL if the window ends within quotation marks. */
static const char *scan_row(struct source *s, const char *at, const char *end)
{
    struct csv *c = s->state;
    c->count = c->filled = c->quoted = 0;
    *s->problem = 0;
    c->has_doubled_quotes = false;
    for (;; at++) {
        if (c->count == SOURCE_COLUMNS_MAX) {
            snprintf(s->problem, sizeof s->problem, "the row has more than 1600 fields");
            c->count--;
        }
        struct field *f = &s->fields[c->count++], rest;
        const char *first = at;
        while (*first == ' ' && s->delimiter != ' ')
            first++;
        if (*first == c->quote && c->quote) {
            at = scan_quoted(c, first + 1, end, f);
            if (!at)
                return NULL;
            at = scan_bare(c, at, end, &rest);
            if (spelling_trim(rest).len)
                snprintf(s->problem, sizeof s->problem,
                         "text follows a closing quotation mark; if such marks are ordinary text "
                         "in this file, give --quote none");
        } else {
            at = scan_bare(c, at, end, f);
            if (f->len && (*f->text == ' ' || at[-1] == ' ') && !s->options->keeps_spaces) {
                *f = spelling_trim(*f);
                s->trimmed_count++;
            }
            if (!f->len)
                f->text = NULL;
        }
        c->filled += f->len > 0;
        if (*at != s->delimiter)
            return at;
    }
}

/* Reads the next row that is neither empty nor skipped. */
static int read_row(struct source *s, struct err *err)
{
    struct csv *c = s->state;
    struct input *in = &s->input;
    for (;;) {
        const char *start = (char *)in->window.data + in->at;
        const char *end = (char *)in->window.data + in->window.len;
        s->has_row = start < end || !in->is_at_end;
        if (!s->has_row)
            return 0;
        s->line = c->next_line;
        const char *at = scan_row(s, start, end);
        if (!in->is_at_end && (!at || end - at < 2)) {
            c->next_line = s->line;
            if (input_fill(in, err))
                return err->code;
            continue;
        }
        if (!at) {
            err_set(err, ERR_BAD_COPY_FILE_FORMAT,
                    "line %" PRIu64 ": a quotation mark is never closed", s->line);
            return err_hint(err,
                            "If such marks are ordinary text in this file, give --quote none.");
        }
        s->raw = (struct field){start, at - start};
        in->at += s->raw.len + (at < end) + (*at == '\r' && at[1] == '\n');
        c->next_line = (s->sheet ? s->line : c->next_line) + 1;
        while (c->count < s->sheet_width)
            s->fields[c->count++] = (struct field){0};
        s->has_quotes |= c->quoted > 0;
        if (c->has_doubled_quotes)
            undouble_quotes(s);
        if (!c->filled && !c->quoted &&
            !((s->options->keeps_empty_rows || s->is_export) && c->count == s->column_count))
            s->empty_count++;
        else if ((c->is_checking_mark && s->line > 1) || !source_skips_line(s))
            return 0;
    }
}

static int rewind_csv(struct source *s, struct err *err)
{
    struct csv *c = s->state;
    for (int i = 0; i < 256; i++)
        c->classes[i] = i < ' ' || i > '~' || i == '\\' ? SPECIAL : PLAIN;
    c->classes['\n'] = c->classes['\r'] = SPECIAL | STOP;
    c->classes[(uint8_t)s->delimiter] |= STOP;
    c->next_line = 1;
    c->total_line = c->row_count = c->label_count = 0;
    return source_rewind_text(s, err);
}

/* Returns true if each line of the current row has the delimiters of a complete row. */
static bool has_complete_lines(const struct source *s)
{
    int count = 1;
    for (const char *at = s->raw.text; at < s->raw.text + s->raw.len; at++) {
        count += *at == s->delimiter;
        if (*at != '\n' && (*at != '\r' || at[1] == '\n'))
            continue;
        if (count != s->column_count)
            return false;
        count = 1;
    }
    return count == s->column_count;
}

/* Refuses a row that is well-formed, but is probably not one row of data. */
static int check_row(struct source *s, struct err *err)
{
    const struct csv *c = s->state;
    /* Files with these delimiters often have no quoting, and two stray marks would join rows. */
    if (c->next_line > s->line + 1 && (s->delimiter == '\t' || s->delimiter == '|') &&
        !s->options->quote && !c->is_header_quoted && has_complete_lines(s)) {
        err_set(err, ERR_BAD_COPY_FILE_FORMAT,
                "quotation marks join lines %" PRIu64 " to %" PRIu64
                ", which look like separate rows",
                s->line, c->next_line - 1);
        return err_hint(err, "Give --quote none for separate rows, or --quote double for one row.");
    }
    const char *skipped = s->options->skip_lines;
    if (s->raw.len == c->header.len && c->count > 1 &&
        !memcmp(s->raw.text, c->header.data, s->raw.len) &&
        !(skipped && strcmp(skipped, "none") == 0))
        snprintf(s->problem, sizeof s->problem,
                 "the header is repeated; give --skip-lines %" PRIu64
                 ", or --skip-lines none to load it",
                 s->line);
    if (*s->problem && s->sheet && !s->options->rejects) {
        s->is_unclear = true;
        return err_set(err, ERR_BAD_COPY_FILE_FORMAT, "line %" PRIu64 ": %s", s->line, s->problem);
    }
    return 0;
}

static bool looks_like_data(const struct source *s)
{
    const struct csv *c = s->state;
    for (int i = 0; i < c->count; i++)
        if (spelling_is_number_or_date(s->fields[i]))
            return true;
    return false;
}

/* Returns the year from 1000 to 2999 that a field consists of, or 0. */
static long year_of(struct field f)
{
    char digits[5] = "";
    if (f.len == 4)
        memcpy(digits, f.text, 4);
    long year = strtol(digits, NULL, 10);
    return year >= 1000 && year <= 2999 ? year : 0;
}

/* Returns true if the row's only numbers are three or more years. Those of a series must also be at
 * equal distances. */
static bool has_only_years(const struct source *s, bool is_series)
{
    const struct csv *c = s->state;
    long count = 0, previous = 0, step = 0;
    for (const struct field *f = s->fields; f < s->fields + c->count; f++) {
        if (!spelling_is_number_or_date(*f))
            continue;
        long year = year_of(*f);
        if (year < 1700 || year > 2200 || (is_series && count > 1 && year - previous != step))
            return false;
        step = year - previous;
        previous = year;
        count++;
    }
    return count >= 3 && (!is_series || (step && labs(step) <= 10));
}

static bool is_date(struct field f)
{
    struct buf scratch = {0};
    bool is_valid = f.len && (spelling_date(f, 'd', &scratch) || spelling_date(f, 'm', &scratch));
    buf_done(&scratch);
    return is_valid;
}

/* Returns true if the row's only numbers and dates are several dates or rising years, which it
 * flags in `is_period`. */
static bool find_periods(const struct source *s, bool *is_period)
{
    const struct csv *c = s->state;
    long count = 0, previous = 0;
    for (int i = 0; i < c->count; i++) {
        is_period[i] = spelling_is_number_or_date(s->fields[i]);
        count += is_period[i];
        if (!is_period[i] || is_date(s->fields[i]))
            continue;
        long year = year_of(s->fields[i]);
        if (year < 1900 || year > 2100 || year <= previous ||
            (previous && year - previous > YEAR_STEP_MAX))
            return false;
        previous = year;
    }
    return count > 1;
}

/* Remembers a row of totals until a row of data follows it. A footer has no numbers or dates. */
static void track_totals(const struct source *s)
{
    struct csv *c = s->state;
    const struct field *label = s->fields;
    while (!label->len && label + 1 < s->fields + c->count)
        label++;
    c->row_count++;
    if (c->last_line == c->total_line)
        c->has_common_label &= c->has_total_numbers && totals_may_begin_footer(*label);
    c->last_line = s->line;
    if (totals_is_label(*label)) {
        c->has_common_label = label - s->fields < 2 && totals_is_common_label(*label);
        c->total_line = totals_label_is_category(++c->label_count, c->row_count) ? 0 : s->line;
        c->has_total_numbers = looks_like_data(s);
    } else if (c->total_line && (c->filled > 1 || s->column_count == 1) &&
               (!c->has_total_numbers || looks_like_data(s))) {
        c->total_line = 0;
    }
}

/* Returns the number of fields up to the last that is not empty. */
static int find_value_end(const struct source *s)
{
    const struct csv *c = s->state;
    int end = c->count;
    while (end && !s->fields[end - 1].len)
        end--;
    return end;
}

/* Returns true if the row has no quoting and a space follows a delimiter, as in a sentence. */
static bool looks_like_prose(const struct source *s)
{
    const struct csv *c = s->state;
    return !c->quoted && memmem(s->raw.text, s->raw.len, (char[]){s->delimiter, ' '}, 2);
}

/* Reports a row of totals that no data has followed. */
static int finish_rows(struct source *s, struct err *err)
{
    const struct csv *c = s->state;
    if (c->total_line && (s->sheet || (c->has_common_label && !s->footer_line)))
        return totals_report(s, c->total_line, c->total_line,
                             s->sheet ? c->total_line : c->last_line, err);
    if (c->total_line && s->is_loading)
        totals_warn(s, c->total_line);
    return 0;
}

/* Clears the fields of the current row that stand for the null value. */
static void find_nulls(struct source *s)
{
    const struct csv *c = s->state;
    /* A program that quotes every field cannot write a null value in any other way. */
    bool is_all_quoted = c->is_header_quoted && c->quoted == c->count;
    const char *null = s->options->null;
    for (int i = 0; (null || is_all_quoted) && i < c->count; i++) {
        struct field *f = &s->fields[i];
        /* --null also applies to the marked value. */
        if (s->is_export && f->is_quoted)
            f->is_quoted = csv_field_needs_quotes(f->text, f->len, s->delimiter);

        bool may_be_marker = null && (is_all_quoted || s->sheet || !f->is_quoted);
        bool is_marker =
            may_be_marker && f->len && f->len == strlen(null) && !memcmp(f->text, null, f->len);
        if (is_marker || (!f->len && is_all_quoted))
            *f = (struct field){0};
    }
}

static int next_csv(struct source *s, struct err *err)
{
    struct csv *c = s->state;
    do {
        if (read_row(s, err))
            return err->code;
    } while (s->has_row &&
             (s->line <= c->header_line || s->line <= c->title_line || s->line <= s->header_end));
    s->has_row &= !s->footer_line || s->line < s->footer_line;
    s->has_row &= !s->end_line || s->line < s->end_line;
    if (!s->has_row)
        return finish_rows(s, err);

    if (!s->is_export)
        track_totals(s);
    find_nulls(s);

    /* A stray or missing delimiter among the values would have moved the last of them, unless
     * that is empty, as in "Doe, Jane,". */
    bool has_all_values = c->count != s->column_count && c->value_end &&
                          c->value_end <= s->column_count && find_value_end(s) == c->value_end &&
                          !(c->count > s->column_count && looks_like_prose(s));
    if (!*s->problem && !has_all_values && (c->count > s->column_count || c->count < c->required))
        snprintf(s->problem, sizeof s->problem, "expected %d fields, but found %d in \"%.*s\"",
                 s->column_count, c->count, s->raw.len < 60 ? (int)s->raw.len : 60, s->raw.text);
    for (int i = c->count; i < s->column_count; i++)
        s->fields[i] = (struct field){0};
    return s->is_export ? 0 : check_row(s, err);
}

static const char delimiters[] = "\t,;|";
enum { DELIMITER_COUNT = sizeof delimiters - 1 };

/* How the first rows look with one delimiter. */
struct shape {
    int rows, agreeing, width, filled_max;
    int shorter;   /* The rows that have several fields, but fewer than the first row. */
    int value_end; /* Where the values of all rows after the first end, or 0. */
    bool splits_first_row;
    int value_count;       /* The fields that are numbers or dates. */
    bool has_comma_number; /* One of them has a comma. */
    /* A field has this delimiter, although it is neither quoted, nor a number, nor prose. */
    bool has_stray[DELIMITER_COUNT];
};

/* Notes whether the other delimiters make sense as parts of the current row's fields. */
static void weigh_fields(const struct source *s, struct shape *shape)
{
    const struct csv *c = s->state;
    for (const struct field *f = s->fields; f < s->fields + c->count; f++) {
        if (!f->len || f->is_quoted)
            continue;
        if (spelling_is_number_or_date(*f)) {
            shape->value_count++;
            shape->has_comma_number |= memchr(f->text, ',', f->len) != NULL;
            continue;
        }
        for (size_t at = 0; at < f->len; at++) {
            const char *other = memchr(delimiters, f->text[at], DELIMITER_COUNT);
            if (other && (at + 1 == f->len || f->text[at + 1] != ' '))
                shape->has_stray[other - delimiters] = true;
        }
    }
}

static int probe(struct source *s, char delimiter, struct shape *out, struct err *err)
{
    struct csv *c = s->state;
    uint8_t counts[SOURCE_COLUMNS_MAX + 1] = {0};
    uint16_t filled[SOURCE_COLUMNS_MAX + 1] = {0};
    struct err ignored; /* It is due to the wrong delimiter, or recurs when the rows are read. */
    s->delimiter = delimiter;
    if (rewind_csv(s, err))
        return err->code;
    *out = (struct shape){.width = 1};
    int first_width = 0;
    while (out->rows < PROBED_ROWS && !read_row(s, &ignored) && s->has_row) {
        if (s->line < c->header_line || (c->count == 1 && *s->raw.text == '#'))
            continue;
        if (!out->rows++)
            first_width = c->count;
        if (!s->sheet && !s->options->delimiter)
            weigh_fields(s, out);
        int end = find_value_end(s);
        out->value_end = out->rows <= 2 || out->value_end == end ? end : 0;
        out->splits_first_row = first_width > 1;
        out->shorter += c->count < first_width && c->count > 1 && !*s->problem;
        if (c->filled > filled[c->count])
            filled[c->count] = c->filled;
        if (c->count > 1 && (!*s->problem || c->count == SOURCE_COLUMNS_MAX) &&
            ++counts[c->count] > out->agreeing) {
            out->agreeing = counts[c->count];
            out->width = c->count;
        }
    }
    if (counts[out->width] * 4 < out->rows)
        *out = (struct shape){.width = 1, .splits_first_row = out->splits_first_row};
    out->filled_max = filled[out->width];
    return 0;
}

/* Returns true if delimiter `a` fits the file better than `b`, which splits at least as many rows
 * into equal numbers of fields. */
static bool fits_better(const struct shape *shapes, int a, int b)
{
    const struct shape *own = &shapes[a], *other = &shapes[b];
    bool explains_other = !own->has_stray[b] && other->has_stray[a];
    if (own->agreeing == other->agreeing)
        return explains_other || (own->width >= 2 * other->width &&
                                  own->value_count > other->value_count && other->has_stray[a]);

    /* A title with a comma agrees with rows that have one decimal comma. */
    return explains_other && own->has_comma_number && own->agreeing * 2 > other->agreeing &&
           own->agreeing + TITLE_ROWS_MAX >= other->agreeing;
}

/* Returns the index of the delimiter that fits best. Sets *rival to another that fits as well, or
 * to -1. */
static int choose_delimiter(const struct shape *shapes, int *rival)
{
    int chosen = 0;
    *rival = -1;
    for (int i = 1; i < DELIMITER_COUNT; i++)
        if (shapes[i].agreeing > shapes[chosen].agreeing)
            chosen = i;

    /* Malformed rows must not pass as a file with one column. */
    if (!shapes[chosen].agreeing) {
        for (int i = DELIMITER_COUNT - 1; i >= 0; i--)
            if (shapes[i].splits_first_row)
                return i;
        return (int)(strchr(delimiters, ',') - delimiters);
    }
    if (delimiters[chosen] == '\t')
        return chosen;

    for (int i = 0; i < DELIMITER_COUNT; i++)
        if (i != chosen && fits_better(shapes, i, chosen))
            chosen = i;
    for (int i = 0; i < DELIMITER_COUNT; i++)
        if (i != chosen && shapes[i].agreeing == shapes[chosen].agreeing &&
            !fits_better(shapes, chosen, i))
            *rival = i;
    return chosen;
}

static int find_delimiter(struct source *s, struct shape *best, struct err *err)
{
    if (s->sheet)
        return probe(s, ',', best, err);
    if (s->options->delimiter)
        return probe(s, *s->options->delimiter, best, err);
    if (source_rewind_text(s, err))
        return err->code;
    const char *text = (char *)s->input.window.data + s->input.at;
    if (strncmp(text, "sep=", 4) == 0 && text[4] && strchr(",;\t|:", text[4]))
        return probe(s, text[4], best, err);

    struct shape shapes[DELIMITER_COUNT];
    for (int i = 0; i < DELIMITER_COUNT; i++)
        if (probe(s, delimiters[i], &shapes[i], err))
            return err->code;

    int rival, chosen = choose_delimiter(shapes, &rival);
    if (rival < 0)
        return probe(s, delimiters[chosen], best, err);
    err_set(err, ERR_BAD_COPY_FILE_FORMAT, "the delimiter could be \"%c\" or \"%c\"",
            delimiters[chosen], delimiters[rival]);
    return err_hint(err, "Give --delimiter '%c' or --delimiter '%c'.", delimiters[chosen],
                    delimiters[rival]);
}

static int ask_for_header(struct source *s, uint64_t line, struct err *err)
{
    s->is_unclear = true;
    s->header_line = line;
    err_set(err, ERR_BAD_COPY_FILE_FORMAT,
            "it is unclear whether line %" PRIu64 " has the column names", line);
    return err_hint(err,
                    "Give --header with the number of the line that has them, or --header none.");
}

/* Accepts the current row as the header if it names periods, and the rows below have other numbers
 * in those columns. The row is current again afterward. */
static int check_period_headings(struct source *s, struct err *err)
{
    const struct csv *c = s->state;
    bool is_period[SOURCE_COLUMNS_MAX] = {0};
    uint64_t line = s->line;
    int number_count = 0, period_count = 0;
    if (!find_periods(s, is_period))
        return ask_for_header(s, line, err);
    for (int row = 0; row < PROBED_ROWS && s->has_row; row++) {
        if (read_row(s, err))
            return err->code;
        for (int i = 0; s->has_row && i < c->count; i++) {
            struct field f = s->fields[i];
            period_count += is_period[i] && (year_of(f) || is_date(f));
            number_count += is_period[i] && spelling_is_number_or_date(f);
        }
    }
    /* Some counts fall among the years by chance. */
    if (number_count < PERIOD_VALUES_MIN || period_count * 4 >= number_count)
        return ask_for_header(s, line, err);
    int code = rewind_csv(s, err);
    for (s->line = 0, s->has_row = true; !code && s->has_row && s->line < line;)
        code = read_row(s, err);
    return code;
}

/* A title that contains the delimiter can be as wide as the table. It shows by its spacing, or by
 * an empty line above a row of words. The current row is the one after the supposed header. */
static int check_title(struct source *s, bool is_prose, uint64_t empty_count, struct err *err)
{
    const struct csv *c = s->state;
    for (int row = 0; s->has_row && s->column_count > 1 && row < (is_prose ? TITLE_ROWS_MAX : 1);
         row++) {
        bool has_gap = s->empty_count > empty_count, is_data = looks_like_data(s);
        bool could_be_header = c->filled >= c->required - 1;
        if (could_be_header && is_prose && !looks_like_prose(s) &&
            (has_gap || (!is_data && !c->quoted)))
            return ask_for_header(s, c->header_line, err);
        if (is_data)
            break;
        empty_count = s->empty_count;
        if (read_row(s, err))
            return err->code;
        /* Some files have an empty line after every row. */
        if (could_be_header && has_gap && s->has_row && s->empty_count == empty_count)
            return ask_for_header(s, c->header_line, err);
    }
    return 0;
}

static int add_columns(struct source *s, bool has_names, struct err *err)
{
    struct csv *c = s->state;
    for (int i = 0; i < c->count; i++) {
        const struct field *f = &s->fields[i];
        if (source_add_column(s, f->text, has_names ? f->len : 0, err))
            return err->code;
        if (!has_names || f->len)
            c->required = i + 1;
        bool is_needless = f->is_quoted && !csv_field_needs_quotes(f->text, f->len, s->delimiter);
        c->is_header_quoted |= !s->is_export && c->quoted == c->count && is_needless;
        s->columns[i].is_marked_text = s->is_export && is_needless && c->count > 1;
    }
    return 0;
}

/* Returns true if the row begins a list of labeled numbers, as people put beside a table. */
static bool is_labeled_number(const struct source *s, const struct shape *shape)
{
    const struct csv *c = s->state;
    if (!s->is_range || shape->filled_max > 3 || c->filled < 2 || c->quoted != c->filled - 1)
        return false;
    const struct field *label = s->fields;
    while (!label->len)
        label++;
    return !label[1].is_quoted && spelling_is_number_or_date(label[1]) && !year_of(label[1]) &&
           (shape->filled_max == 2 || !is_date(label[1]));
}

/* Counts the filled fields of the row. Data frames are saved with an unnamed first column. */
static int count_names(const struct source *s)
{
    const struct csv *c = s->state;
    return c->filled + (c->count > 1 && !s->fields[0].len && s->fields[1].len);
}

/* Reads up to the header. Sets *title_line to the last skipped line that is not a comment. */
static int skip_titles(struct source *s, const struct shape *shape, uint64_t *title_line,
                       struct err *err)
{
    const struct csv *c = s->state;
    for (;;) {
        if (read_row(s, err))
            return err->code;
        if (!s->has_row)
            return err_set(err, ERR_BAD_COPY_FILE_FORMAT, "the file has no header and no rows");

        bool is_title = count_names(s) * 2 <= shape->filled_max ||
                        (*s->raw.text == '#' && c->count != shape->width);
        /* Excel puts this caption above the header of a pivot table. */
        for (int i = 1; s->sheet && c->filled <= 2 && i < c->count; i++)
            is_title |= s->fields[i].len && spelling_is_one_of(s->fields[i], "column labels|");
        if (s->header ? s->line >= c->header_line : !is_title)
            return 0;

        if (*s->raw.text != '#' && strncmp(s->raw.text, "sep=", 4) != 0)
            *title_line = s->line;
        source_note(s, "Skipping line %" PRIu64 " above the header: %.*s", s->line,
                    err_shown(s->raw.len), s->raw.text);
    }
}

/* Fails if the current row, which follows the header, suggests that another row is the header. */
static int check_second_row(struct source *s, int name_count, bool has_numbers, uint64_t title_line,
                            struct err *err)
{
    const struct csv *c = s->state;
    bool is_data = s->has_row && looks_like_data(s);
    bool has_more_names = c->filled > name_count && !is_data;
    if (s->has_row && (has_more_names || (has_numbers && has_only_years(s, false))))
        return ask_for_header(s, c->header_line, err);

    bool follows_title = title_line && title_line + 1 == c->header_line;
    return follows_title && !is_data ? ask_for_header(s, title_line, err) : 0;
}

static int read_header(struct source *s, const struct shape *shape, struct err *err)
{
    struct csv *c = s->state;
    bool is_given = s->header;
    uint64_t title_line = 0; /* A title that could be a header with few names. */
    if (skip_titles(s, shape, &title_line, err))
        return err->code;
    if (*s->problem)
        return err_set(err, ERR_BAD_COPY_FILE_FORMAT, "line %" PRIu64 ": %s", s->line, s->problem);
    if (!is_given && is_labeled_number(s, shape)) {
        source_note(s, "No line has column names, because line %" PRIu64 " is a labeled number.",
                    s->line);
        c->title_line = s->line - 1;
        return add_columns(s, false, err);
    }

    int name_count = count_names(s);
    bool has_numbers = !is_given && looks_like_data(s);
    if (has_numbers && !has_only_years(s, true) && check_period_headings(s, err))
        return err->code;

    bool has_names = !is_given || c->header_line;
    c->header_line = has_names ? s->line : 0;
    buf_put(&c->header, s->raw.text, has_names ? s->raw.len : 0);
    if (!s->options->quote && *s->raw.text == '\'' && s->raw.text[s->raw.len - 1] == '\'') {
        err_set(err, ERR_BAD_COPY_FILE_FORMAT,
                "line %" PRIu64 " seems to be quoted with apostrophes", s->line);
        return err_hint(err, "Give --quote single, or --quote double to keep the apostrophes.");
    }

    bool is_prose = looks_like_prose(s);
    uint64_t empty_count = s->empty_count;
    if (add_columns(s, has_names, err) || read_row(s, err))
        return err->code;
    c->has_row_name = s->has_row && s->fields[0].is_quoted;
    if (!is_given && check_second_row(s, name_count, has_numbers, title_line, err))
        return err->code;

    /* Some programs end each row with a delimiter, but not the header. */
    if (s->has_row && shape->width == s->column_count + 1 && shape->filled_max < shape->width &&
        !s->fields[c->count - 1].len && source_add_column(s, "", 0, err))
        return err->code;
    return is_given ? 0 : check_title(s, is_prose, empty_count, err);
}

/* Returns true if the rows below the current one have `width` fields, and quote exactly the marked
 * value and the values that need it. A single column must also have an empty line or a bare
 * value. */
static bool has_exported_rows(struct source *s, int width)
{
    const struct csv *c = s->state;
    struct err ignored; /* It recurs when the rows are read. */
    struct csv_mark mark = {0};
    bool has_bare = false, has_foreign_end = false;
    uint64_t row_count = 0;
    /* The header is still in the window, after any byte-order mark. */
    char line_end = s->raw.text > (const char *)s->input.window.data ? '\r' : '\n';
    for (int i = 0; i < width; i++)
        mark.is_heading_quoted[i] = s->fields[i].is_quoted;
    /* An export looks for the marked value only in its sample, which includes line ends. */
    for (uint64_t bytes = 0;
         !read_row(s, &ignored) && s->has_row && bytes + 2 * s->line < MAPPING_SAMPLE_BYTES;
         bytes += s->raw.len) {
        if (*s->problem || c->count != width || s->trimmed_count)
            return false;
        for (int i = 0; i < width; i++) {
            struct field f = s->fields[i];
            if (f.len && *f.text != '\'' &&
                f.is_quoted != (csv_field_needs_quotes(f.text, f.len, s->delimiter) ||
                                csv_mark_selects(&mark, i, f)))
                return false;
        }
        has_bare |= !c->quoted;
        has_foreign_end = s->raw.text[s->raw.len] != line_end;
        row_count++;
    }
    /* One row can have that quoting by chance, so it must also end as an export's does. */
    if (row_count == 1 && has_foreign_end)
        return false;
    return width > 1 || has_bare || s->empty_count;
}

/* Sets `is_export` and the delimiter if the first line has the mark of an export. */
static int find_mark(struct source *s, struct err *err)
{
    const struct csv *c = s->state;
    const char *given = s->options->delimiter;
    struct err ignored; /* It is due to the wrong delimiter, or recurs when the rows are read. */
    if (s->sheet || (s->header && c->header_line != 1))
        return 0;
    for (const char *d = given ? (char[]){*given, 0} : ",\t;|"; *d; d++) {
        s->delimiter = *d;
        if (rewind_csv(s, err))
            return err->code;
        if (s->is_export || read_row(s, &ignored) || !s->has_row || s->line != 1 ||
            !memchr(s->raw.text, '"', s->raw.len))
            break;
        s->is_export = !*s->problem && !s->trimmed_count &&
                       csv_mark_is_present(s->fields, c->count, *d) &&
                       has_exported_rows(s, c->count);
        if (s->is_export)
            break;
    }
    return 0;
}

/* Allows for programs whose rows have other lengths than their header. One that omits empty fields
 * at the end does so in many rows. R writes no heading for the names of rows. */
static int fit_header(struct source *s, const struct shape *shape, struct err *err)
{
    struct csv *c = s->state;
    if (!s->options->rejects && shape->agreeing > SHORT_ROWS_MIN)
        c->value_end = shape->value_end;
    if (s->sheet || c->header_line != 1 || s->options->rejects)
        return 0;
    if (shape->shorter >= SHORT_ROWS_MIN && shape->shorter * 4 >= shape->rows) {
        c->required = 2;
        source_note(s, "Many rows have fewer fields than the header. Their last columns are NULL.");
    }
    if (!c->is_header_quoted || shape->width != s->column_count + 1 ||
        shape->agreeing != shape->rows - 1 || !c->has_row_name)
        return 0;
    if (source_add_column(s, "", 0, err))
        return err->code;
    struct source_column unnamed = s->columns[s->column_count - 1];
    memmove(s->columns + 1, s->columns, (s->column_count - 1) * sizeof *s->columns);
    s->columns[0] = unnamed;
    c->required++;
    source_note(s, "The header has no name for the first column.");
    return 0;
}

static int find_header(struct source *s, struct err *err)
{
    struct csv *c = s->state;
    struct shape shape = {0};
    c->is_checking_mark = true;
    int code = find_mark(s, err);
    c->is_checking_mark = false;
    if (code || (!s->is_export && find_delimiter(s, &shape, err)) || rewind_csv(s, err))
        return err->code;
    s->usual_width = shape.width;
    if (!s->is_export)
        return read_header(s, &shape, err) ? err->code : fit_header(s, &shape, err);
    c->header_line = 1;
    return read_row(s, err) ? err->code : add_columns(s, true, err);
}

static void close_csv(struct source *s)
{
    struct csv *c = s->state;
    buf_done(&c->unquoted);
    buf_done(&c->header);
}

int source_csv_open(struct source *s, struct err *err)
{
    struct csv *c = s->state = mem_zalloc(1, sizeof *c);
    s->rewind = rewind_csv;
    s->next = next_csv;
    s->close = close_csv;
    c->quote = s->options->quote ? *s->options->quote : '"';
    if (s->options->delimiter && *s->options->delimiter == c->quote)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "--delimiter and --quote must differ");
    c->header_line = s->header ? strtoull(s->header, NULL, 10) : 0;
    if (find_header(s, err))
        return err->code;
    s->header_line = c->header_line;
    char shown[] = {'"', s->delimiter, '"', 0};
    if (!s->sheet)
        source_note(s, "Reading CSV in %s. The delimiter is %s.", s->input.encoding,
                    s->delimiter == '\t' ? "a tab" : shown);
    if (s->header_end)
        source_note(s,
                    "Lines %" PRIu64 " to %" PRIu64 " have the column names. --header %" PRIu64
                    " takes only the first.",
                    c->header_line, s->header_end, c->header_line);
    else if (c->header_line)
        source_note(s, "Line %" PRIu64 " has the column names.", c->header_line);
    return 0;
}
