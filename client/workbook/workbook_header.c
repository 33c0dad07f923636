/* workbook_header.c: keeps what a workbook itself says about the rows that name columns. */

#include "client/workbook/workbook_int.h"

void workbook_header_declare(struct workbook_sheet *sheet, uint64_t row)
{
    if (sheet && row && row <= INT32_MAX && sheet->declared_count < WORKBOOK_TABLES_MAX &&
        !workbook_header_is_declared(sheet, row))
        sheet->declared_rows[sheet->declared_count++] = row;
}

bool workbook_header_is_declared(const struct workbook_sheet *sheet, uint64_t row)
{
    for (int i = 0; i < sheet->declared_count; i++)
        if (sheet->declared_rows[i] == row)
            return true;
    return false;
}

void workbook_header_add_style(struct workbook *w, uint64_t font, uint64_t fill)
{
    bool is_bold = font < w->fonts.len && w->fonts.data[font];
    buf_put_le32(&w->looks, fill * 2 + is_bold);
}

static uint32_t look_of_cell(const struct workbook *w)
{
    return w->style < w->looks.len / 4 ? load_le32(w->looks.data + 4 * w->style) : 0;
}

bool workbook_header_is_cell_bold(const struct workbook *w)
{
    return look_of_cell(w) % 2;
}

void workbook_header_add_cell(struct workbook *w)
{
    struct workbook_sheet *sheet = w->sheet;
    if (!sheet->row_count || sheet->rows[sheet->row_count - 1].number != w->row) {
        if (sheet->row_count == WORKBOOK_FIRST_ROWS)
            return;
        sheet->rows[sheet->row_count++] = (struct workbook_row){.number = w->row};
    }
    struct workbook_row *row = &sheet->rows[sheet->row_count - 1];
    uint32_t look = look_of_cell(w);
    row->filled++;
    row->emphasized += look != 0;
    row->looks |= (uint64_t)1 << look % 61;
}

bool workbook_header_stands_out(const struct workbook_sheet *sheet, uint64_t number)
{
    const struct workbook_row *row = sheet->rows, *end = row + sheet->row_count;
    while (row < end && row->number != number)
        row++;
    if (row == end || row->emphasized * 4 < row->filled * 3)
        return false;
    /* Stripes and a bold first column recur in the rows below. */
    for (const struct workbook_row *below = row + 1; below < end && below <= row + 2; below++)
        if (below->looks == row->looks)
            return false;
    return true;
}
