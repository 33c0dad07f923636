/* portal_rows.c: produces the rows of pg_prepared_statements and pg_cursors. */
#include "planner/catalog/public_type.h"
#include "planner/catalog/system_table.h"
#include "server/query/portal/portal.h"
#include "types/type/array.h"

static void add_time(struct system_rows *rows, const char *column, uint64_t wall_us)
{
    if (wall_us)
        system_row_int(rows, column, (int64_t)(wall_us - SQL_EPOCH_US));
}

static void add_types(struct system_rows *rows, const struct session *s, const struct prepared *p,
                      bool of_result)
{
    struct arena arena;
    struct array_builder b;
    arena_init(&arena, NULL);
    array_begin(&b, TYPE_REGTYPE);
    const uint32_t *params = p->declared_types ? p->declared_types : p->types;
    for (uint32_t i = 0; i < (of_result ? p->shape.n : p->n_types); i++) {
        struct datum type = datum_i64(
            public_type_oid(&s->view, of_result ? p->shape.columns[i].type_oid : params[i]));
        array_add(&b, &type);
    }
    struct datum types = array_end(&b, &arena);
    system_row_datum(rows, of_result ? "result_types" : "parameter_types", &types);
    arena_done(&arena);
}

static void add_prepared(struct system_rows *rows, const struct session *s)
{
    for (size_t i = 0; i < s->prepared.entry_count; i++) {
        const struct prepared *p = s->prepared.entries[i].value;
        if (!p)
            continue;
        system_row_begin(rows);
        system_row_text(rows, "name", p->name);
        system_row_text(rows, "statement", p->source ? p->source : p->whole);
        add_time(rows, "prepare_time", p->prepared_us);
        add_types(rows, s, p, false);
        if (p->shape.has_rows)
            add_types(rows, s, p, true);
        system_row_int(rows, "from_sql", p->from_sql);
    }
}

static void add_cursors(struct system_rows *rows, const struct session *s)
{
    for (size_t i = 0; i < s->portals.entry_count; i++) {
        const struct portal *p = s->portals.entries[i].value;
        if (!p)
            continue;
        system_row_begin(rows);
        system_row_text(rows, "name", p->name);
        system_row_text(rows, "statement", p->query);
        system_row_int(rows, "is_holdable", p->hold);
        system_row_int(rows, "is_binary", p->binary);
        system_row_int(rows, "is_scrollable", p->scroll);
        add_time(rows, "creation_time", p->created_us);
    }
}

void portal_add_rows(const struct session *s, bool cursors, struct system_rows *rows)
{
    if (cursors)
        add_cursors(rows, s);
    else
        add_prepared(rows, s);
}
