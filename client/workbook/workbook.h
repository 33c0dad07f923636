/* workbook.h: reads the sheets of an Excel workbook, and writes each as CSV.
 *
 * Row N of a sheet is record N of the CSV, which omits trailing empty cells. Text is always quoted.
 * Numbers, dates and booleans are never quoted, and have SQL's syntax.
 */
#ifndef CAIRN_CLIENT_WORKBOOK_WORKBOOK_H
#define CAIRN_CLIENT_WORKBOOK_WORKBOOK_H

#include <stdio.h>

#include "base/buf.h"

enum workbook_format { WORKBOOK_NONE, WORKBOOK_XLSX, WORKBOOK_XLS };

struct workbook_sheet {
    char *name;
    bool is_hidden;
    char *relation, *part; /* Where an .xlsx file has it. `part` is NULL for a chart. */
    uint32_t offset;       /* Where an .xls file has it. */
    /* workbook_write_sheet sets these. The width of an empty sheet is 0. */
    int width;
    bool has_merged_cells;
};

struct workbook;

/* Recognizes a regular file by its content. */
enum workbook_format workbook_recognize(int fd);
/* The file must stay open until the workbook is closed. */
MUST_CHECK int workbook_open(int fd, struct workbook **out, struct err *err);
/* Returns NULL after the last sheet. */
struct workbook_sheet *workbook_sheet(struct workbook *w, int index);
/* The caller checks `out` for errors. If it is NULL, the reading stops at the first value. */
MUST_CHECK int workbook_write_sheet(struct workbook *w, struct workbook_sheet *sheet, FILE *out,
                                    struct err *err);
void workbook_close(struct workbook *w);

#endif
