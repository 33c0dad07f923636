/* header_rows.c: keeps the first rows as a grid, and compares each with the columns below it. */
#include "client/files/header_rows.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/mem.h"
#include "base/utf8.h"
#include "client/files/spelling.h"

enum { ROWS_MAX = 130, HEADER_ROWS_MAX = 8, UPPER_ROWS_MAX = 3, NUMBERS_MIN = 3 };
enum { YEAR_MIN = 1900, YEAR_MAX = 2100, CELL_BYTES_MAX = 1024 };
enum kind { EMPTY = 0, PLACEHOLDER, WORD, NUMBER, YEAR };

struct cell {
    enum kind kind;
    char *text;
};

struct row {
    uint64_t line;
    struct cell *cells;
    int filled;
    bool has_fraction; /* No heading is such a number. */
};

struct grid {
    struct row rows[ROWS_MAX];
    int row_count, width;
    int key; /* The first column that nearly all rows of data fill. */
    bool has_numbers[SOURCE_COLUMNS_MAX], has_years[SOURCE_COLUMNS_MAX];
};

/* What a row has in the columns of numbers. */
struct tally {
    int words, different_words, units, numbers, nans, unexpected_years;
};

static enum kind kind_of(struct field f)
{
    if (!f.len)
        return EMPTY;
    if (spelling_is_missing(f) || spelling_is_one_of(f, "nan|"))
        return PLACEHOLDER;
    if (!spelling_is_number_or_date(f))
        return WORD;
    char digits[5] = "";
    memcpy(digits, f.text, f.len == 4 ? 4 : 0);
    long year = strtol(digits, NULL, 10);
    return year >= YEAR_MIN && year <= YEAR_MAX ? YEAR : NUMBER;
}

/* Errors are ignored, because they recur when the rows are loaded. */
static struct grid *read_grid(const struct source *s)
{
    struct import_options options = {
        .header = "none", .delimiter = &s->delimiter, .quote = s->options->quote};
    struct source *rows = source_create_trial(s, &options);
    struct grid *g = mem_zalloc(1, sizeof *g);
    struct err ignored;
    rows->sheet_width = s->sheet ? s->sheet_width : s->usual_width;
    bool is_open = !source_csv_open(rows, &ignored) && !rows->rewind(rows, &ignored);
    g->width = rows->column_count;
    while (is_open && g->row_count < ROWS_MAX && !rows->next(rows, &ignored) && rows->has_row) {
        struct row *r = &g->rows[g->row_count];
        *r = (struct row){rows->line, mem_zalloc(g->width, sizeof *r->cells)};
        for (int i = 0; i < g->width; i++) {
            struct field f = spelling_trim(rows->fields[i]);
            if (!f.len)
                continue;
            size_t len = utf8_cut(f.text, f.len, CELL_BYTES_MAX);
            r->cells[i] = (struct cell){kind_of(f), mem_zalloc(len + 1, 1)};
            memcpy(r->cells[i].text, f.text, len);
            r->has_fraction |= r->cells[i].kind == NUMBER && strpbrk(r->cells[i].text, ".,");
            r->filled++;
        }
        if (r->filled)
            g->row_count++;
        else
            free(r->cells);
    }
    source_destroy(rows);
    return g;
}

static void free_grid(struct grid *g)
{
    for (struct row *r = g->rows; r < g->rows + g->row_count; r++) {
        for (int i = 0; i < g->width; i++)
            free(r->cells[i].text);
        free(r->cells);
    }
    free(g);
}

static int index_of(const struct grid *g, uint64_t line)
{
    int at = 0;
    while (at < g->row_count && g->rows[at].line < line)
        at++;
    return at;
}

/* A column of numbers has hardly a word after its first number. */
static void classify_columns(struct grid *g, int top)
{
    g->key = 0;
    for (int i = g->width - 1; i >= 0; i--) {
        int numbers = 0, years = 0, words = 0, filled = 0;
        for (const struct row *r = g->rows + top + 1; r < g->rows + g->row_count; r++) {
            numbers += r->cells[i].kind >= NUMBER;
            years += r->cells[i].kind == YEAR;
            words += numbers && r->filled > 1 && r->cells[i].kind == WORD;
            filled += r->cells[i].kind != EMPTY;
        }
        g->has_numbers[i] = numbers >= NUMBERS_MIN && words * 20 <= numbers;
        g->has_years[i] = years * 2 > numbers;
        if (filled * 4 >= (g->row_count - top - 1) * 3)
            g->key = i;
    }
}

static bool is_unit(const char *text)
{
    size_t len = strlen(text);
    return (len && strchr("([", *text) && strchr(")]", text[len - 1])) || !strncmp(text, "（", 3);
}

/* Returns true for a first cell that says what its row of the header has. */
static bool is_row_label(const char *text, int column)
{
    return !column &&
           spelling_is_one_of((struct field){text, strlen(text)}, "note|notes|unit|units|");
}

static bool has_text(const struct grid *g, int first, int last, int column)
{
    for (int at = first; at <= last; at++)
        if (g->rows[at].cells[column].text)
            return true;
    return false;
}

static bool recurs_below(const struct grid *g, int at, int column)
{
    for (const struct row *r = g->rows + at + 1; r < g->rows + g->row_count; r++)
        if (r->cells[column].text && !strcmp(r->cells[column].text, g->rows[at].cells[column].text))
            return true;
    return false;
}

static struct tally tally_row(const struct grid *g, int at)
{
    struct tally t = {0};
    const char *previous = "";
    for (int i = 0; i < g->width; i++) {
        struct cell c = g->rows[at].cells[i];
        if (!g->has_numbers[i])
            continue;
        t.numbers += c.kind >= NUMBER;
        t.nans += c.kind == PLACEHOLDER && strcasecmp(c.text, "nan") == 0;
        t.unexpected_years += c.kind == YEAR && !g->has_years[i];
        /* A word that recurs in its column is a value, such as "absent". */
        if (c.kind != WORD || recurs_below(g, at, i))
            continue;
        t.words++;
        t.units += is_unit(c.text);
        t.different_words += strcmp(previous, c.text) != 0;
        previous = c.text;
    }
    return t;
}

/* A row of data can also have words in place of its numbers. So a further row of headings must lack
 * the key, or have units or several different words. */
static bool continues_header(const struct grid *g, int at, int different_min)
{
    struct tally t = tally_row(g, at);
    bool has_key = g->rows[at].cells[g->key].kind != EMPTY;
    if (g->rows[at].has_fraction)
        return false;
    if (!has_key && t.numbers > 1 && t.numbers == t.unexpected_years)
        return true;
    return t.words > t.numbers * (has_key ? g->width : 3) &&
           (!has_key || t.units || t.different_words >= different_min);
}

/* Returns true if the rows from `first` to `last` name a column, unlike the column before it. */
static bool has_own_heading(const struct grid *g, int first, int last, int column)
{
    for (const struct row *r = g->rows + first; r <= g->rows + last; r++) {
        const char *own = r->cells[column].text, *left = column ? r->cells[column - 1].text : NULL;
        if (own && (!left || strcmp(own, left) != 0))
            return true;
    }
    return false;
}

/* Returns true if the columns of numbers need no further headings, and the row `at` has a number, a
 * date, or a name without units. Its words could then be values, as in "Ann,absent,ill,excused". */
static bool resembles_record(const struct grid *g, int first, int at)
{
    bool has_number = false, has_name = false;
    for (int i = 0; i < g->width; i++) {
        struct cell c = g->rows[at].cells[i];
        if (c.text && g->has_numbers[i] && !has_own_heading(g, first, at - 1, i))
            return false;
        has_number |= c.kind >= NUMBER;
        has_name |= c.kind == WORD && (i == g->key || !g->has_numbers[i]);
    }
    return has_number || (has_name && !tally_row(g, at).units);
}

/* Returns true if the rows from `first` already name each cell of the row `at`, and that row has
 * too little evidence to be anything but data with a word such as "(none)" or "12b". */
static bool may_be_data(const struct grid *g, int first, int at, int different_min, bool is_sheet)
{
    const struct cell *cells = g->rows[at].cells;
    bool has_name = false;
    for (int i = 0; i < g->width; i++) {
        if (!cells[i].text)
            continue;
        if (!has_own_heading(g, first, at - 1, i))
            return false;
        has_name |= !g->has_numbers[i] && cells[i].kind == WORD && !is_unit(cells[i].text) &&
                    !is_row_label(cells[i].text, i);
    }
    struct tally t = tally_row(g, at);
    return (has_name || (!is_sheet && !t.units)) && t.different_words - t.units < different_min;
}

static bool has_words_above_numbers(const struct grid *g, int at)
{
    struct tally t = tally_row(g, at);
    return g->rows[at].filled > 1 && !g->rows[at].has_fraction && t.words > t.numbers + t.nans &&
           (!t.numbers || t.different_words > 2);
}

static bool has_data(const struct grid *g, int at)
{
    return at < g->row_count && tally_row(g, at).numbers;
}

/* Returns true if the row `at` may belong to the header that begins in the row `first`. */
static bool is_heading_row(struct grid *g, int first, int at, bool has_gap, bool is_settled,
                           bool is_sheet)
{
    int different_min = is_sheet || !is_settled ? 2 : 3;
    if (!continues_header(g, at, different_min))
        return false;

    bool may_follow_title = !is_settled && (has_gap || g->rows[at].filled <= g->rows[first].filled);
    if (!is_sheet && !may_follow_title && resembles_record(g, first, at))
        return false;
    return !is_settled || !may_be_data(g, first, at, different_min, is_sheet);
}

static struct header_rows find(struct grid *g, int first, bool is_settled, bool is_sheet)
{
    classify_columns(g, first);

    /* Headings that span columns fill so few cells that they have passed as titles. */
    if (!is_settled && !has_words_above_numbers(g, first)) {
        struct tally t = tally_row(g, first);
        if (!first || !t.numbers || t.unexpected_years == t.numbers ||
            !has_words_above_numbers(g, first - 1))
            return (struct header_rows){0};
        first--;
    }

    int last = first;
    for (int at = first + 1; at < g->row_count && at < first + HEADER_ROWS_MAX; at++) {
        const struct row *r = &g->rows[at];
        bool is_adjacent = at == last + 1, has_gap = r->line - g->rows[last].line > at - last;
        if (!is_heading_row(g, first, at, has_gap, is_settled, is_sheet)) {
            if (r->filled > 1 || has_data(g, at))
                break;
            continue;
        }

        /* A complete row of names makes titles of the rows that are set apart from it. */
        bool is_complete = r->cells[g->key].kind && r->filled >= g->rows[first].filled;
        bool is_apart = !is_settled || (is_sheet && (has_gap || g->rows[first].filled == 1));
        if (is_complete && is_apart && !tally_row(g, at).units)
            first = at;
        else if (!is_adjacent)
            break;
        last = at;
    }

    if (!is_settled && last + 1 < g->row_count && !has_data(g, last + 1) &&
        tally_row(g, last + 1).words)
        return (struct header_rows){0};
    return (struct header_rows){g->rows[first].line, g->rows[last].line};
}

struct header_rows header_rows_find(const struct source *s, uint64_t line, bool is_settled)
{
    struct grid *g = read_grid(s);
    int at = index_of(g, line);
    struct header_rows found = {0};
    if (at < g->row_count)
        found = find(g, at, is_settled, s->sheet);
    free_grid(g);
    return found;
}

/* Returns a cell, or the heading of its group, or NULL. The columns of a group have headings of
 * their own in the rows down to `last`, and a heading from `first` on ends it. */
static const char *spanning_text(const struct grid *g, int first, int at, int last, int column)
{
    int i = column;
    while (i > 0 && !has_text(g, first, at, i))
        i--;
    bool is_in_group = has_text(g, at + 1, last, column) && has_text(g, at + 1, last, i);
    return i == column || is_in_group ? g->rows[at].cells[i].text : NULL;
}

static void rename_column(struct source *s, int column, const char *upper, const char *lower)
{
    struct buf name = {0};
    buf_printf(&name, "%s%s%s", upper, *upper && *lower ? " " : "", lower);
    free(s->columns[column].name);
    s->columns[column].name = mem_strdup(buf_text(&name));
    buf_done(&name);
}

static bool is_repeated_name(const struct source *s, int column)
{
    for (int i = 0; i < s->column_count; i++)
        if (i != column && strcmp(s->columns[i].name, s->columns[column].name) == 0)
            return *s->columns[column].name;
    return false;
}

/* A column without a name gets the word above it, and a repeated name gets that of its group. */
static void complete_names(struct source *s, const struct grid *g, int at, int last)
{
    bool is_repeated[SOURCE_COLUMNS_MAX] = {0};
    const char *group = NULL;
    for (int i = 0; i < s->column_count; i++)
        is_repeated[i] = is_repeated_name(s, i);
    for (int i = 0; i < s->column_count; i++) {
        struct cell c = g->rows[at].cells[i];
        group = c.text ? c.text : group;
        if (is_repeated[i] && group) {
            rename_column(s, i, group, s->columns[i].name);
        } else if (c.kind == WORD && !has_text(g, at + 1, last, i)) {
            rename_column(s, i, c.text, "");
            source_note(s, "Column %d gets its name from line %" PRIu64 ".", i + 1,
                        g->rows[at].line);
        }
    }
}

static void name_columns(struct source *s, const struct grid *g, int first, int last)
{
    for (int i = 0; first < last && i < s->column_count; i++) {
        rename_column(s, i, "", "");
        for (int at = first; at <= last; at++) {
            const char *text = spanning_text(g, first, at, last, i), *name = s->columns[i].name;
            if (text && !(*name && (is_unit(text) || is_row_label(text, i))) &&
                strcmp(name, text) != 0)
                rename_column(s, i, name, text);
        }
    }
    for (int at = first - 1; at >= 0 && at >= first - UPPER_ROWS_MAX; at--) {
        if (g->rows[at].filled < 2 || g->rows[at].has_fraction ||
            g->rows[at].line + 2 < g->rows[at + 1].line)
            break;
        complete_names(s, g, at, last);
    }
}

void header_rows_name(struct source *s)
{
    struct grid *g = read_grid(s);
    int first = index_of(g, s->header_line);
    int last = s->header_end ? index_of(g, s->header_end) : first;
    if (last < g->row_count && g->width >= s->column_count)
        name_columns(s, g, first, last);
    free_grid(g);
}
