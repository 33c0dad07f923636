/* csv_mark.c: compares the characters of quoted and bare headings. */
#include "client/files/csv_mark.h"

#include <ctype.h>

#include "client/files/csv_field.h"
#include "client/files/spelling.h"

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
