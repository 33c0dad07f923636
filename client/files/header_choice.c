/* header_choice.c: reads the header on trial, and then consults the workbook and the values. */
#include "client/files/header_choice.h"

#include <inttypes.h>
#include <stdlib.h>

#include "client/files/header_evidence.h"
#include "client/files/header_rows.h"
#include "client/workbook/workbook.h"

static bool is_shown_as_header(const struct workbook_sheet *sheet, uint64_t line)
{
    return workbook_header_is_declared(sheet, line) || workbook_header_stands_out(sheet, line);
}

/* Returns a full row that the workbook shows as a header, at most one row below `line`, or 0. */
static uint64_t find_shown_header(const struct workbook_sheet *sheet, uint64_t line)
{
    const struct workbook_row *end = sheet->rows + sheet->row_count;
    int filled_max = 0;
    for (const struct workbook_row *row = sheet->rows; row < end; row++)
        filled_max = row->filled > filled_max ? row->filled : filled_max;
    for (const struct workbook_row *row = sheet->rows; row < end; row++) {
        if (row->number >= line && row->filled * 4 >= filled_max * 3 &&
            is_shown_as_header(sheet, row->number))
            return row->number;
        if (row->number > line)
            break;
    }
    return 0;
}

static bool has_fuller_row_below(const struct workbook_sheet *sheet, uint64_t line)
{
    for (const struct workbook_row *row = sheet->rows; row + 1 < sheet->rows + sheet->row_count;
         row++)
        if (row->number == line)
            return row[1].number == line + 1 && row[1].filled > row->filled;
    return false;
}

static void choose_line(struct source *s, uint64_t line)
{
    snprintf(s->chosen_header, sizeof s->chosen_header, "%" PRIu64, line);
    s->header = s->chosen_header;
}

static void choose_none(struct source *s, uint64_t line, const char *why)
{
    s->header = "none";
    source_note(s,
                "All rows are loaded as data, because %s. If line %" PRIu64
                " has the column names, give %s--header %" PRIu64 ".",
                why, line, s->sheet ? "--from and " : "", line);
}

/* Returns true for the names that Excel gives the columns of a table without a header. */
static bool has_placeholders(const struct source *s)
{
    for (int i = 0; i < s->column_count; i++) {
        char name[32];
        snprintf(name, sizeof name, "Column%d", i + 1);
        if (strcmp(s->columns[i].name, name) != 0)
            return false;
    }
    return true;
}

/* Chooses the next row if it has words above numbers, and the supposed header is a title, names
 * groups of columns or has placeholders. */
static int try_next_row(struct source *s, const struct workbook_sheet *sheet,
                        const struct source *trial, uint64_t next_line, struct err *err)
{
    uint64_t line = trial->header_line;
    bool is_doubtful = trial->is_unclear
                           ? next_line > line + 1 || (sheet && has_fuller_row_below(sheet, line))
                           : sheet && has_placeholders(trial);
    struct header_evidence e;
    if (!is_doubtful || !next_line)
        return 0;
    if (header_evidence_weigh(trial, next_line, &e, err))
        return err->code;
    if (e.is_words && e.has_names && !e.is_text)
        choose_line(s, next_line);
    return 0;
}

static void weigh_first_row(struct source *s, const struct workbook_sheet *sheet,
                            const struct source *trial, const struct header_evidence *e)
{
    uint64_t line = trial->header_line;
    bool is_first = line == (sheet ? sheet->rows->number : 1);
    if (trial->is_unclear && e->has_numbered_names)
        choose_line(s, line);
    else if (s->has_named_table)
        return;
    else if (is_first &&
             (trial->is_unclear ? e->has_values : !sheet && e->has_code && !e->has_names))
        choose_none(s, line, "the first row is like the others");
    else if (sheet && e->is_text && !e->has_names && !is_shown_as_header(sheet, line))
        choose_none(s, line, "nothing sets a header apart");
}

static int choose(struct source *s, const struct workbook_sheet *sheet, const struct source *trial,
                  struct err *err)
{
    uint64_t shown = sheet && trial->is_unclear ? find_shown_header(sheet, trial->header_line) : 0;
    struct header_evidence e;
    if (shown) {
        choose_line(s, shown);
        return 0;
    }
    if (header_evidence_weigh(trial, trial->header_line, &e, err))
        return err->code;
    if (!sheet && trial->is_unclear && e.has_usual_names && e.is_text &&
        trial->column_count == trial->usual_width)
        choose_line(s, trial->header_line);
    else if (try_next_row(s, sheet, trial, e.next_line, err))
        return err->code;
    if (s->header)
        return 0;
    if (sheet && !trial->is_unclear && !e.is_text)
        return 0;
    weigh_first_row(s, sheet, trial, &e);
    if (sheet && e.is_text && e.gap_line)
        source_note(s,
                    "Another list may begin below the empty line %" PRIu64
                    ". --from with a range loads one list alone.",
                    e.gap_line);
    return 0;
}

/* Extends the header to further rows, or settles a doubtful one by the columns of numbers. */
static void choose_rows(struct source *s, const struct source *trial)
{
    uint64_t line = s->header ? strtoull(s->header, NULL, 10) : trial->header_line;
    bool is_settled = s->header || !trial->is_unclear;
    if (!line || s->options->skip_lines)
        return;
    struct header_rows rows = header_rows_find(trial, line, is_settled);
    if (!rows.first || (is_settled && rows.last == line))
        return;
    choose_line(s, rows.first);
    s->header_end = rows.last > rows.first ? rows.last : 0;
}

/* Chooses the header of a defined table, unless it has only placeholders. Returns whether it
 * did. */
static bool choose_defined(struct source *s, const struct workbook_sheet *sheet,
                           const struct import_options *quiet)
{
    const struct workbook_table *table = sheet ? workbook_defined_table(sheet) : NULL;
    if (!table || !table->has_header)
        return false;
    struct err ignored; /* It recurs when the source is opened. */
    struct source *trial = source_create_trial(s, quiet);
    choose_line(trial, table->range.top);
    if (!source_csv_open(trial, &ignored) && !has_placeholders(trial)) {
        choose_line(s, table->range.top);
        choose_rows(s, trial);
    }
    source_destroy(trial);
    return s->header;
}

static int make_choice(struct source *s, const struct workbook_sheet *sheet, struct err *err)
{
    if (s->header)
        return 0;
    struct import_options options = *s->options;
    struct err ignored; /* It recurs unless a header is chosen. */
    options.notes = NULL;
    if (choose_defined(s, sheet, &options))
        return 0;
    struct source *trial = source_create_trial(s, &options);
    bool has_line = (!source_csv_open(trial, &ignored) || trial->is_unclear) && trial->header_line;
    has_line &= !trial->is_export;
    int code = has_line ? choose(s, sheet, trial, err) : 0;
    if (has_line && !code)
        choose_rows(s, trial);
    source_destroy(trial);
    return code;
}

int header_choice_open(struct source *s, const struct workbook_sheet *sheet, struct err *err)
{
    if (make_choice(s, sheet, err) || source_csv_open(s, err))
        return err->code;
    if (s->header_line && (sheet || s->header == s->chosen_header))
        header_rows_name(s);
    return 0;
}
