/* backup_partial.c: looks up and prints the tables that a backup file lacks. */
#include "client/backup/backup_partial.h"

#include <stdio.h>

#include "client/backup/backup_link.h"
#include "client/backup/backup_text.h"

enum { NAMES_MAX = 3 };

bool backup_lacks_tables(const struct backup_file *f)
{
    return buf_reader_left(&f->missing) > 0;
}

bool backup_is_whole(const struct backup_file *f)
{
    return !backup_lacks_tables(f) && !f->has_doubts;
}

bool backup_lacks_table(const struct backup_file *f, uint64_t storage)
{
    struct backup_table table;
    for (struct buf_reader in = f->missing; backup_table_take(&in, &table);)
        if (table.storage == storage)
            return true;
    return false;
}

void backup_name_missing(const struct backup_file *f, struct buf *out)
{
    struct backup_table table;
    unsigned count = 0;
    for (struct buf_reader in = f->missing; backup_table_take(&in, &table); count++)
        if (count < NAMES_MAX)
            buf_printf(out, "%s%s", count ? ", " : "", table.name);
    if (count > NAMES_MAX)
        buf_printf(out, " and %u more", count - NAMES_MAX);
}

void backup_print_missing(const struct backup_file *f, const char *intro, bool json)
{
    struct backup_table table;
    unsigned count = 0;
    if (backup_is_whole(f))
        return;
    printf("%s", json ? ",\"missing_tables\":[" : intro);
    for (struct buf_reader in = f->missing; backup_table_take(&in, &table); count++) {
        printf("%s", count ? "," : "");
        if (json)
            print_json("\"%s\"", table.name);
        else
            printf(" %s", table.name);
    }
    if (!count && !json)
        printf(" (none, but the writes of undecided transactions may be missing)");
    printf("%s", json ? "]" : "\n");
}
