/* source_sheet.c: presents a sheet through a temporary CSV file, whose lines are the sheet's rows.
 * Titles, headers and totals are therefore found as in any other CSV file. */

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <unistd.h>

#include "client/files/footer.h"
#include "client/files/header_choice.h"
#include "client/files/source.h"
#include "client/workbook/workbook.h"

static int fail_to_write(const char *path, struct err *err)
{
    err_set(err, ERR_IO_ERROR, "could not write \"%s\": %s", path, strerror(errno));
    return err_hint(err, "Set TMPDIR to a directory with room for the sheet.");
}

static void warn_of_formulas(const struct workbook_sheet *sheet)
{
    struct buf range = {0};
    if (!sheet->stale_count)
        return;
    workbook_range_put(sheet->stale_range, &range);
    fprintf(stderr,
            "cairnctl: the formulas in %s%s may never have been calculated, and %" PRIu64
            " of their %" PRIu64 " stored results are 0 or empty; open the workbook in a "
            "spreadsheet program, recalculate it and save it again\n",
            sheet->name, buf_text(&range), sheet->stale_zero_count, sheet->stale_count);
    buf_done(&range);
}

/* Ends the rows where a defined table ends, unless an option says which rows to read. */
static void end_at_defined(struct source *s, const struct workbook_sheet *sheet)
{
    const struct workbook_table *table = workbook_defined_table(sheet);
    if (!table || s->options->skip_lines)
        return;
    int end = table->range.bottom + !table->has_totals, last = sheet->tables->bottom;
    bool is_chosen = s->options->header || (s->options->from && s->is_range);
    if (end > last || (is_chosen && last > table->range.bottom))
        return;
    s->end_line = end;
    source_note(s,
                "Skipping lines %d to %d, which are below the data of the table that the workbook "
                "defines. --skip-lines none loads them.",
                end, last);
}

int source_sheet_open(struct source *s, struct workbook *w, struct workbook_sheet *sheet,
                      struct err *err)
{
    char path[PATH_MAX];
    input_name_spool(path, sizeof path);
    s->fd = mkstemp(path);
    s->sheet = s->fd < 0 ? NULL : fdopen(s->fd, "w");
    if (!s->sheet || unlink(path))
        return fail_to_write(path, err);
    struct buf range = {0};
    s->is_range = sheet->range.top;
    if (s->is_range)
        workbook_range_put(sheet->range, &range);
    source_note(s, "Reading the sheet \"%s%s\".", sheet->name, buf_text(&range));
    buf_done(&range);
    if (workbook_write_sheet(w, sheet, s->sheet, err))
        return err->code;
    if (fflush(s->sheet) || ferror(s->sheet))
        return fail_to_write(path, err);
    warn_of_formulas(sheet);
    if (sheet->has_merged_cells)
        source_note(s, "Of merged cells, only the first has a value.");
    if (sheet->table_count > 1 && !s->options->from && !s->options->header &&
        !s->options->skip_lines) {
        s->is_unclear = true;
        err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "the sheet has more than %d tables",
                WORKBOOK_TABLES_MAX);
        return err_hint(err, "Select each with a range, as in --from '%s!A1:C9'.", sheet->name);
    }
    if (sheet->table_count > 1 || sheet->has_empty_column)
        source_note(s,
                    "It is read as one table despite empty rows or columns. --from '%s!A1:C9' "
                    "selects a part.",
                    sheet->name);
    s->sheet_width = sheet->width;
    s->encoding = "UTF-8";
    if (header_choice_open(s, sheet, err))
        return err->code;
    end_at_defined(s, sheet);
    struct workbook_range totals = sheet->pivot_totals;
    if (!totals.top || s->options->skip_lines || sheet->table_count != 1 ||
        totals.left != sheet->tables->left)
        return footer_find(s, err);
    s->footer_line = totals.top;
    source_note(s,
                "Skipping lines %d to %d, which have the totals of a pivot table. "
                "--skip-lines none loads them.",
                totals.top, totals.bottom);
    return 0;
}
