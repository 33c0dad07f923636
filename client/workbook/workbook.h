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

enum { WORKBOOK_TABLES_MAX = 16, WORKBOOK_FIRST_ROWS = 32 };

/* Rows and columns count from 1. Zeros stand for the whole sheet. */
struct workbook_range {
    int top, bottom, left, right;
};

/* A table that the workbook defines. Its range includes its header and its totals. */
struct workbook_table {
    struct workbook_range range;
    bool has_header, has_totals;
};

/* A row that has values. */
struct workbook_row {
    int number, filled;
    int emphasized; /* Those of its values that are bold or have a background. */
    uint64_t looks; /* A bit for each such style. */
};

struct workbook_sheet {
    char *name;
    bool is_hidden;
    char *relation, *part;       /* Where an .xlsx file has it. `part` is NULL for a chart. */
    int position;                /* Its place among all sheets of an .xls file, from 1. */
    uint32_t offset;             /* Where an .xls file has it. */
    struct workbook_range range; /* The cells to write. */
    /* workbook_write_sheet sets these. The width of an empty sheet is 0. */
    int width;
    bool has_merged_cells, has_empty_column;
    int table_count;
    struct workbook_range tables[WORKBOOK_TABLES_MAX];
    int defined_count; /* The defined tables that overlap `range`. */
    struct workbook_table defined[WORKBOOK_TABLES_MAX];
    /* The formulas whose results the workbook does not vouch for, and a range that has them all. */
    uint64_t stale_count, stale_zero_count;
    struct workbook_range stale_range;
    struct workbook_range pivot_totals; /* The grand totals of a pivot table that ends the range. */
    /* The headers of defined tables and filters, and the last frozen or repeatedly printed row. */
    int declared_rows[WORKBOOK_TABLES_MAX], declared_count;
    struct workbook_row rows[WORKBOOK_FIRST_ROWS];
    int row_count;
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
/* Returns the definition of the one table that the written cells form, or NULL. */
const struct workbook_table *workbook_defined_table(const struct workbook_sheet *sheet);
bool workbook_header_is_declared(const struct workbook_sheet *sheet, uint64_t row);
/* Returns true if one of the first rows is bold or has a background, unlike the rows below it. */
bool workbook_header_stands_out(const struct workbook_sheet *sheet, uint64_t number);
/* A range is written as in "!A1:C9". The empty text stands for the whole sheet. */
bool workbook_range_parse(const char *text, struct workbook_range *out);
void workbook_range_put(struct workbook_range r, struct buf *out);

#endif
