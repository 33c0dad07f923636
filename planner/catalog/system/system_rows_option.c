/* system_rows_option.c: shows TOAST options and the statistics targets of indexes. */
#include "planner/catalog/system/system_rows_option.h"

#include <stdlib.h>

#include "planner/catalog/scoped_option.h"

#define TOAST_OID_BIT (UINT32_C(1) << 31)
#define TOAST_PREFIX "pg_toast_"
enum { TOAST_NAMESPACE = 99 };

void add_index_options(struct system_rows *rows, const struct cat_index *x)
{
    const char **own = arena_array(rows->arena, const char *, x->n_options + 1);
    uint32_t count = 0;
    for (uint32_t i = 0; i < x->n_options; i++)
        if (!scoped_option_in(x->options[i], SCOPE_STATISTICS))
            own[count++] = x->options[i];
    if (count)
        system_row_texts(rows, "reloptions", own, count);
}

int32_t find_index_target(const struct cat_index *x, int32_t attnum)
{
    for (uint32_t i = 0; i < x->n_options; i++) {
        const char *option = scoped_option_in(x->options[i], SCOPE_STATISTICS);
        char *end;
        if (option && strtol(option, &end, 10) == attnum && *end == '=')
            return (int32_t)strtol(end + 1, NULL, 10);
    }
    return -1;
}

uint32_t find_toast_oid(const struct cat_object *table)
{
    for (uint32_t i = 0; table->relation && i < table->relation->n_options; i++)
        if (scoped_option_in(table->relation->options[i], SCOPE_TOAST))
            return table->oid ^ TOAST_OID_BIT;
    return 0;
}

static void add_toast_class(struct system_rows *rows, const struct cat_object *table)
{
    if (!table || !find_toast_oid(table))
        return;
    const struct cat_relation *r = table->relation;
    const char **options = arena_array(rows->arena, const char *, r->n_options);
    uint32_t count = 0;
    for (uint32_t i = 0; i < r->n_options; i++) {
        options[count] = scoped_option_in(r->options[i], SCOPE_TOAST);
        count += options[count] != NULL;
    }
    system_row_begin(rows);
    system_row_int(rows, "oid", find_toast_oid(table));
    system_row_text(rows, "relname", arena_printf(rows->arena, TOAST_PREFIX "%u", table->oid));
    system_row_int(rows, "relnamespace", TOAST_NAMESPACE);
    system_row_int(rows, "relowner", table->owner);
    system_row_char(rows, "relkind", 't');
    system_row_char(rows, "relpersistence", r->unlogged ? 'u' : 'p');
    system_row_char(rows, "relreplident", 'n');
    system_row_bool(rows, "relispopulated", true);
    system_row_texts(rows, "reloptions", options, count);
}

void add_toast_classes(struct system_rows *rows)
{
    const struct cat_object *table;
    if ((rows->schema && rows->schema != TOAST_NAMESPACE) ||
        (rows->name && strncmp(rows->name, TOAST_PREFIX, strlen(TOAST_PREFIX)) != 0))
        return;
    if (rows->object) {
        add_toast_class(rows, catalog_view_object(rows->view, rows->object ^ TOAST_OID_BIT));
        return;
    }
    for (uint64_t at = 0; (table = catalog_view_next(rows->view, CLASS_RELATION, &at));)
        add_toast_class(rows, table);
}
