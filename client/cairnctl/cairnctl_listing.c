/* cairnctl_listing.c: prints the results of the commands that list things. */
#include "client/cairnctl/cairnctl_listing.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "client/backup/backup_text.h"
#include "client/cairnsql/cairnsql_print.h"

static void print_table_as_json(const char *name, const struct cairnsql_table *table)
{
    print_json("{\"%s\":[", name);
    for (int i = 0; i < table->rows * table->columns; i++) {
        print_json("%s\"%s\":\"%s\"",
                   i % table->columns ? ","
                   : i                ? "},{"
                                      : "{",
                   table->headers[i % table->columns], table->cells[i]);
    }
    printf("%s]}\n", table->rows ? "}" : "");
}

/* Separators within a field are escaped as in COPY, so that a name cannot add a field or a row. */
static void print_plain(const struct cairnsql_table *table)
{
    for (int i = 0; i < table->rows * table->columns; i++) {
        for (const char *at = table->cells[i]; *at; at++) {
            if (*at == '\t' || *at == '\n' || *at == '\\')
                printf("\\%c", *at == '\t' ? 't' : *at == '\n' ? 'n' : '\\');
            else
                printf("%c", *at);
        }
        fputs((i + 1) % table->columns ? "\t" : "\n", stdout);
    }
}

void ctl_listing_print(const struct ctl_arguments *a, const char *name, const char *const *headers,
                       int column_count, const char *const *cells, int row_count)
{
    bool *right = mem_zalloc((size_t)column_count, sizeof *right);
    struct cairnsql_print_options look = {.format = FORMAT_ALIGNED, .border = 1};
    struct cairnsql_table table = {.columns = column_count,
                                   .rows = row_count,
                                   .headers = headers,
                                   .cells = cells,
                                   .right = right};
    if (ctl_argument(a, "--json"))
        print_table_as_json(name, &table);
    else if (ctl_argument(a, "--plain"))
        print_plain(&table);
    else
        cairnsql_print_table(stdout, &table, &look);
    free(right);
}
