/* workbook_int.h: what the readers of both file formats share. */
#ifndef CAIRN_CLIENT_WORKBOOK_WORKBOOK_INT_H
#define CAIRN_CLIENT_WORKBOOK_WORKBOOK_INT_H

#include "client/workbook/workbook.h"

enum { WORKBOOK_FORMATS_MAX = 1 << 16, WORKBOOK_BYTES_MAX = 1 << 30 };

struct workbook {
    struct buf runs; /* The positions of the written cells. */
    int fd;
    enum workbook_format format;
    struct buf sheets;               /* An array of struct workbook_sheet. */
    struct buf strings, string_ends; /* The shared strings, and the end of each as le32. */
    struct buf styles;               /* The number format of each cell style, as le16. */
    struct buf fonts;                /* A byte for each font, which is 1 if it is bold. */
    struct buf looks; /* For each cell style as le32: 0, or a number for its emphasis. */
    uint8_t meanings[WORKBOOK_FORMATS_MAX];    /* What each number format makes of a number. */
    uint8_t long_digits[WORKBOOK_FORMATS_MAX]; /* The width of a code's longer form, or 0. */
    bool has_stale_results;                    /* Its writer has not calculated the formulas. */
    bool is_1904;                              /* Dates count from 1904 instead of 1900. */
    struct buf stream;                         /* The records of an .xls file. */

    struct workbook_sheet *sheet;
    FILE *out;
    uint64_t row, column, style; /* The current cell. Rows and columns count from 1. */
    uint64_t written_row, written_column;
    struct buf text;
};

static inline bool workbook_wants_more(const struct workbook *w)
{
    return w->out || !w->sheet || !w->sheet->width;
}

/* Sets the error for an invalid part of the file, and returns its code. */
int workbook_fail(const char *part, struct err *err);
struct workbook_sheet *workbook_add_sheet(struct workbook *w, const char *name);
/* Adds `text` to the shared strings. */
MUST_CHECK int workbook_add_string(struct workbook *w, struct err *err);

void workbook_cell_init_formats(struct workbook *w);
void workbook_cell_define_format(struct workbook *w, uint64_t id, const char *code);
/* These functions write the current cell, which must follow all cells that were written. */
MUST_CHECK int workbook_cell_put_bare(struct workbook *w, const char *text, struct err *err);
MUST_CHECK int workbook_cell_put_text(struct workbook *w, const char *text, size_t len,
                                      struct err *err);
MUST_CHECK int workbook_cell_put_shared(struct workbook *w, uint64_t index, struct err *err);
MUST_CHECK int workbook_cell_put_number(struct workbook *w, double value, struct err *err);

/* Accepts NULL for the sheet. */
void workbook_header_declare(struct workbook_sheet *sheet, uint64_t row);
/* Describes the next cell style. `fill` identifies its background, and is 0 for none. */
void workbook_header_add_style(struct workbook *w, uint64_t font, uint64_t fill);
void workbook_header_add_cell(struct workbook *w);
bool workbook_header_is_cell_bold(const struct workbook *w);

bool workbook_xlsx_recognize(int fd);
MUST_CHECK int workbook_xlsx_open(struct workbook *w, struct err *err);
MUST_CHECK int workbook_xlsx_read_sheet(struct workbook *w, struct err *err);
MUST_CHECK int workbook_xls_open(struct workbook *w, struct err *err);
MUST_CHECK int workbook_xls_read_sheet(struct workbook *w, struct err *err);
/* Fills `stream` from the compound file that contains it. */
MUST_CHECK int workbook_compound_read(struct workbook *w, struct err *err);

bool workbook_range_has(struct workbook_range r, int64_t row, int64_t column);
/* Returns the cells of `r` that are also in `by`. Its `top` is 0 if there are none. */
struct workbook_range workbook_range_clip(struct workbook_range r, struct workbook_range by);
/* Widens `r` to include `by`. Here, zeros stand for no cells. */
void workbook_range_extend(struct workbook_range *r, struct workbook_range by);
/* Cells must be added in reading order. */
void workbook_layout_add_cell(struct buf *runs, int row, int column, bool is_number, bool is_bold);
/* Sets the tables of a sheet. Each cell belongs to exactly one of them. */
void workbook_layout_find(struct workbook_sheet *sheet, const struct buf *runs);

#endif
