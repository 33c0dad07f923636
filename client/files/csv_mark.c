/* csv_mark.c: compares the characters of quoted and bare headings, and finds the marked value. */
#include "client/files/csv_mark.h"

#include <ctype.h>

#include "client/files/csv_field.h"
#include "client/files/spelling.h"

bool csv_mark_selects(struct csv_mark *mark, int column, struct field value)
{
    /* --spreadsheet adds its apostrophe after it has decided on quotation marks. */
    if (mark->is_found || !value.len || *value.text == '\'')
        return false;
    mark->is_found = mark->has_passed_value || !mark->is_heading_quoted[column];
    mark->has_passed_value = true;
    return mark->is_found;
}

void csv_mark_quote_value(struct csv_mark *mark, struct buf *rows, char delimiter)
{
    const char *text = buf_text(rows);
    bool is_in_quotes = false;
    int column = 0;
    for (size_t start = 0, end = 0; end < rows->len; end++) {
        is_in_quotes ^= text[end] == '"';
        if (is_in_quotes || (text[end] != delimiter && text[end] != '\r' && text[end] != '\n'))
            continue;
        if (text[start] != '"' && column < SOURCE_COLUMNS_MAX &&
            csv_mark_selects(mark, column, (struct field){text + start, end - start})) {
            buf_put_text(rows, "\"\"");
            memmove(rows->data + end + 2, rows->data + end, rows->len - 2 - end);
            memmove(rows->data + start + 1, rows->data + start, end - start);
            rows->data[start] = rows->data[end + 1] = '"';
            return;
        }
        column = text[end] == delimiter ? column + 1 : 0;
        start = end + 1;
    }
}

bool csv_mark_is_present(const struct field *headings, int count, char delimiter)
{
    bool is_harmless[256], has_bare = count == 1;
    for (int i = 0; i < 256; i++)
        is_harmless[i] = isalnum(i) || i == '_' || (i > 127 && count == 1);
    for (const struct field *f = headings; f < headings + count; f++) {
        /* Some programs quote only text, and their first line may be data. */
        if (!f->len || spelling_is_number_or_date(*f) ||
            (!f->is_quoted && csv_field_needs_quotes(f->text, f->len, delimiter)))
            return false;
        has_bare |= !f->is_quoted;
        for (size_t i = 0; !f->is_quoted && i < f->len; i++)
            is_harmless[(uint8_t)f->text[i]] = true;
    }
    /* SQLite quotes every heading that is not ASCII. */
    memset(is_harmless + 128, memchr(is_harmless + 128, true, 128) != NULL, 128);
    for (const struct field *f = headings; has_bare && f < headings + count; f++) {
        size_t len = 0;
        while (len < f->len && is_harmless[(uint8_t)f->text[len]])
            len++;
        if (f->is_quoted && len == f->len && !csv_field_needs_quotes(f->text, len, delimiter))
            return true;
    }
    return false;
}
