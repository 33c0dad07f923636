/* workbook.c: chooses the reader for a workbook, and keeps its sheets and shared strings. */
#include "client/workbook/workbook_int.h"

#include <stdlib.h>
#include <unistd.h>

#include "base/mem.h"

int workbook_fail(const char *part, struct err *err)
{
    return err_set(err, ERR_BAD_COPY_FILE_FORMAT,
                   "the workbook is damaged or incomplete: %s is invalid", part);
}

enum workbook_format workbook_recognize(int fd)
{
    char magic[4];
    if (pread(fd, magic, sizeof magic, 0) != sizeof magic)
        return WORKBOOK_NONE;
    if (memcmp(magic, "\xd0\xcf\x11\xe0", 4) == 0)
        return WORKBOOK_XLS;
    return memcmp(magic, "PK\3\4", 4) == 0 && workbook_xlsx_recognize(fd) ? WORKBOOK_XLSX
                                                                          : WORKBOOK_NONE;
}

int workbook_open(int fd, struct workbook **out, struct err *err)
{
    struct workbook *w = mem_zalloc(1, sizeof *w);
    w->fd = fd;
    w->format = workbook_recognize(fd);
    workbook_cell_init_formats(w);
    int code = w->format == WORKBOOK_XLS ? workbook_xls_open(w, err) : workbook_xlsx_open(w, err);
    if (code)
        workbook_close(w);
    else
        *out = w;
    return code;
}

struct workbook_sheet *workbook_add_sheet(struct workbook *w, const char *name)
{
    struct workbook_sheet *sheet = (void *)buf_extend(&w->sheets, sizeof *sheet);
    *sheet = (struct workbook_sheet){.name = mem_strdup(name)};
    return sheet;
}

struct workbook_sheet *workbook_sheet(struct workbook *w, int index)
{
    struct workbook_sheet *sheets = (void *)w->sheets.data;
    return index < w->sheets.len / sizeof *sheets ? &sheets[index] : NULL;
}

int workbook_add_string(struct workbook *w, struct err *err)
{
    if (w->strings.len + w->string_ends.len + w->text.len > WORKBOOK_BYTES_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "the workbook exceeds the limit of 1 GB of distinct text");
    buf_put(&w->strings, w->text.data, w->text.len);
    buf_put_le32(&w->string_ends, w->strings.len);
    return 0;
}

int workbook_write_sheet(struct workbook *w, struct workbook_sheet *sheet, FILE *out,
                         struct err *err)
{
    w->sheet = sheet;
    w->out = out;
    sheet->width = sheet->row_count = sheet->defined_count = 0;
    sheet->stale_count = sheet->stale_zero_count = 0;
    sheet->pivot_totals = sheet->stale_range = (struct workbook_range){0};
    w->row = w->column = w->written_column = 0;
    w->written_row = 1;
    buf_reset(&w->runs);
    int code = w->format == WORKBOOK_XLS ? workbook_xls_read_sheet(w, err)
                                         : workbook_xlsx_read_sheet(w, err);
    workbook_layout_find(sheet, &w->runs);
    return code;
}

const struct workbook_table *workbook_defined_table(const struct workbook_sheet *sheet)
{
    bool is_alone = sheet->defined_count == 1 && sheet->table_count == 1;
    return is_alone && sheet->defined->range.top >= sheet->tables->top &&
                   sheet->defined->range.top <= sheet->tables->bottom
               ? sheet->defined
               : NULL;
}

void workbook_close(struct workbook *w)
{
    struct workbook_sheet *sheet;
    for (int i = 0; (sheet = workbook_sheet(w, i)); i++) {
        free(sheet->name);
        free(sheet->relation);
        free(sheet->part);
    }
    buf_done(&w->sheets);
    buf_done(&w->strings);
    buf_done(&w->string_ends);
    buf_done(&w->styles);
    buf_done(&w->fonts);
    buf_done(&w->looks);
    buf_done(&w->stream);
    buf_done(&w->text);
    buf_done(&w->runs);
    free(w);
}
