/* workbook_layout.c: divides a sheet into tables along empty rows and columns, and at headers. */

#include <ctype.h>
#include <stdlib.h>

#include "client/workbook/workbook_int.h"

enum { COLUMNS_MAX = 1600, LETTERS = 26 };

/* Adjacent cells with values in one row. */
struct run {
    int row;
    uint16_t left, right;
    bool has_numbers, begins_with_number;
    bool has_regular_type; /* A cell is not bold. */
};

struct layout {
    const struct run *runs, *end;
    struct workbook_sheet *sheet;
    int cut_count;
};

struct row {
    int number, filled;
    bool has_numbers, begins_with_number;
    bool has_regular_type; /* A cell is not bold. */
};

void workbook_layout_add_cell(struct buf *runs, int row, int column, bool is_number, bool is_bold)
{
    struct run *last = runs->len ? (struct run *)(runs->data + runs->len) - 1 : NULL;
    if (last && last->row == row && last->right + 1 == column) {
        last->right = column;
        last->has_numbers |= is_number;
        last->has_regular_type |= !is_bold;
        return;
    }
    struct run run = {row, column, column, is_number, is_number, !is_bold};
    buf_put(runs, &run, sizeof run);
}

bool workbook_range_has(struct workbook_range r, int64_t row, int64_t column)
{
    return !r.top || (row >= r.top && row <= r.bottom && column >= r.left && column <= r.right);
}

struct workbook_range workbook_range_clip(struct workbook_range r, struct workbook_range by)
{
    if (!by.top)
        return r;
    r.top = by.top > r.top ? by.top : r.top;
    r.bottom = by.bottom < r.bottom ? by.bottom : r.bottom;
    r.left = by.left > r.left ? by.left : r.left;
    r.right = by.right < r.right ? by.right : r.right;
    return r.top <= r.bottom && r.left <= r.right ? r : (struct workbook_range){0};
}

void workbook_range_extend(struct workbook_range *r, struct workbook_range by)
{
    if (!by.top)
        return;
    if (!r->top)
        *r = by;
    r->top = by.top < r->top ? by.top : r->top;
    r->bottom = by.bottom > r->bottom ? by.bottom : r->bottom;
    r->left = by.left < r->left ? by.left : r->left;
    r->right = by.right > r->right ? by.right : r->right;
}

static struct workbook_range trim(const struct layout *l, struct workbook_range r)
{
    struct workbook_range used = {0};
    for (const struct run *at = l->runs; at < l->end; at++)
        workbook_range_extend(
            &used,
            workbook_range_clip((struct workbook_range){at->row, at->row, at->left, at->right}, r));
    return used;
}

static int height(struct workbook_range r)
{
    return r.bottom - r.top + 1;
}

/* Returns an empty column between two tables, or 0. Such a column may also be mere spacing, so one
 * side must be at most half as long as the other. Lone texts do not count for the longer side. */
static int find_side_cut(const struct layout *l, struct workbook_range r)
{
    bool is_used[COLUMNS_MAX + 1] = {0};
    struct workbook_range starts[COLUMNS_MAX + 1] = {0}, all[COLUMNS_MAX + 1] = {0};
    for (const struct run *at = l->runs; at < l->end; at++) {
        if (!workbook_range_has(r, at->row, at->left))
            continue;
        memset(is_used + at->left, true, at->right - at->left + 1);
        struct workbook_range cells = {at->row, at->row, at->left, at->right};
        workbook_range_extend(&all[at->left], cells);
        if (at->right > at->left || at->has_numbers)
            workbook_range_extend(&starts[at->left], cells);
    }
    for (int gap = r.right; gap > r.left; gap--) {
        struct workbook_range sides[2] = {0}, whole[2] = {0};
        l->sheet->has_empty_column |= !is_used[gap];
        for (int i = r.left; !is_used[gap] && i <= r.right; i++) {
            workbook_range_extend(&sides[i > gap], starts[i]);
            workbook_range_extend(&whole[i > gap], all[i]);
        }
        if (sides[0].right > sides[0].left && sides[1].right > sides[1].left &&
            (height(whole[0]) * 2 <= height(sides[1]) || height(whole[1]) * 2 <= height(sides[0])))
            return gap;
    }
    return 0;
}

static bool next_row(const struct layout *l, struct workbook_range r, const struct run **at,
                     struct row *row)
{
    *row = (struct row){0};
    for (; *at < l->end && (!row->number || row->number == (*at)->row); ++*at)
        if (workbook_range_has(r, (*at)->row, (*at)->left)) {
            row->begins_with_number |= !row->number && (*at)->begins_with_number;
            row->number = (*at)->row;
            row->filled += (*at)->right - (*at)->left + 1;
            row->has_numbers |= (*at)->has_numbers;
            row->has_regular_type |= (*at)->has_regular_type;
        }
    return row->number;
}

/* Returns an empty row between two tables, or 0. Numbers are above it. Below it are any titles, a
 * row of words, and numbers again. */
static int find_row_cut(const struct layout *l, struct workbook_range r)
{
    const struct run *at = l->runs;
    int gap = 0, data_count = 0;
    for (struct row row, above = {0}; next_row(l, r, &at, &row); above = row) {
        if (!gap && data_count > 1 && row.number > above.number + 1)
            gap = above.number + 1;
        if (row.filled < 2 || !row.has_numbers)
            continue;
        if (gap && above.number > gap && above.number + 1 == row.number && above.filled > 1 &&
            above.filled >= row.filled)
            return gap;
        gap = 0;
        data_count++;
    }
    return 0;
}

/* Returns an empty row between rows that all begin with numbers and labeled numbers, or 0. */
static int find_summary_cut(const struct layout *l, struct workbook_range r)
{
    const struct run *at = l->runs;
    int data_count = 0, labeled_count = 0, end = 0;
    for (struct row row; next_row(l, r, &at, &row);) {
        if (!row.has_numbers && row.number != end)
            continue;
        if (row.begins_with_number ? labeled_count > 0 : row.number == end)
            return 0;
        data_count += row.begins_with_number;
        labeled_count += !row.begins_with_number;
        end = row.begins_with_number ? row.number + 1 : end;
    }
    return data_count > 2 && labeled_count > 1 ? end : 0;
}

/* Returns a row of bold words between rows of numbers in regular type, or 0. It must be as wide as
 * a bold header above them. */
static int find_header_cut(const struct layout *l, struct workbook_range r)
{
    const struct run *at = l->runs;
    int width = 0, cut = 0;
    bool follows_data = false;
    for (struct row row; next_row(l, r, &at, &row);) {
        bool is_data = row.has_numbers && row.has_regular_type;
        bool is_header = !row.has_numbers && !row.has_regular_type && row.filled > 1;
        if (cut && is_data && row.filled <= width)
            return cut;
        cut = is_header && follows_data && row.filled == width ? row.number : 0;
        if (is_header && row.filled > width)
            width = row.filled;
        follows_data = is_data;
    }
    return 0;
}

/* Divides `r` before a row or a column into `parts`. Returns false if both are 0, or if that would
 * divide a defined table or leave a part without values. */
static bool try_cut(const struct layout *l, struct workbook_range r, int row, int column,
                    struct workbook_range parts[2])
{
    parts[0] = parts[1] = r;
    if (column > r.left && column <= r.right) {
        parts[0].right = column - 1;
        parts[1].left = column;
    } else if (row > r.top && row <= r.bottom) {
        parts[0].bottom = row - 1;
        parts[1].top = row;
    } else {
        return false;
    }
    for (int i = 0; i < l->sheet->defined_count; i++) {
        struct workbook_range table = l->sheet->defined[i].range;
        if (workbook_range_clip(table, parts[0]).top && workbook_range_clip(table, parts[1]).top)
            return false;
    }
    return trim(l, parts[0]).top && trim(l, parts[1]).top;
}

/* Divides `r` between two defined tables, or returns false. */
static bool cut_between_defined(const struct layout *l, struct workbook_range r,
                                struct workbook_range parts[2])
{
    for (int i = 0; i < l->sheet->defined_count; i++)
        for (int k = 0; k < l->sheet->defined_count; k++) {
            struct workbook_range a = workbook_range_clip(l->sheet->defined[i].range, r);
            struct workbook_range b = workbook_range_clip(l->sheet->defined[k].range, r);
            if (a.top && ((a.bottom < b.top && try_cut(l, r, a.bottom + 1, 0, parts)) ||
                          (a.right < b.left && try_cut(l, r, 0, b.left, parts))))
                return true;
        }
    return false;
}

static void divide(struct layout *l, struct workbook_range whole)
{
    struct workbook_range r = trim(l, whole), parts[2];
    bool is_cut = try_cut(l, r, 0, find_side_cut(l, r), parts) ||
                  try_cut(l, r, find_row_cut(l, r), 0, parts) ||
                  try_cut(l, r, find_summary_cut(l, r), 0, parts) ||
                  try_cut(l, r, find_header_cut(l, r), 0, parts) ||
                  cut_between_defined(l, r, parts);
    if (!is_cut || ++l->cut_count >= WORKBOOK_TABLES_MAX) {
        l->sheet->tables[l->sheet->table_count++] = r;
        return;
    }
    divide(l, parts[0]);
    divide(l, parts[1]);
}

void workbook_layout_find(struct workbook_sheet *sheet, const struct buf *runs)
{
    sheet->table_count = 0;
    sheet->has_empty_column = false;
    if (!runs->len)
        return;
    struct layout l = {(struct run *)runs->data, (struct run *)(runs->data + runs->len), sheet};
    divide(&l, (struct workbook_range){0});
}

static void put_column(struct buf *out, int column)
{
    if (column > LETTERS)
        put_column(out, (column - 1) / LETTERS);
    buf_put_u8(out, 'A' + (column - 1) % LETTERS);
}

void workbook_range_put(struct workbook_range r, struct buf *out)
{
    buf_put_u8(out, '!');
    put_column(out, r.left);
    buf_printf(out, "%d:", r.top);
    put_column(out, r.right);
    buf_printf(out, "%d", r.bottom);
}

static bool take_cell(const char **at, char prefix, int *row, int *column)
{
    if (**at != prefix)
        return false;
    for (++*at; isalpha((uint8_t)**at) && *column <= COLUMNS_MAX; ++*at)
        *column = *column * LETTERS + toupper((uint8_t)**at) - 'A' + 1;
    for (; isdigit((uint8_t)**at) && *row < INT32_MAX / 10; ++*at)
        *row = *row * 10 + (**at - '0');
    return *row && *column;
}

bool workbook_range_parse(const char *text, struct workbook_range *out)
{
    *out = (struct workbook_range){0};
    return !*text || (take_cell(&text, '!', &out->top, &out->left) &&
                      take_cell(&text, ':', &out->bottom, &out->right) && !*text);
}
