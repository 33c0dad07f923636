/* check_array.c: arrays that an earlier release stored with the wrong element type.
 *
 * An array records the type of its elements, which decides how it compares and what its index keys
 * are. A cast between arrays of string types used to keep the recorded type. Such a value agrees
 * with its index entries, but not with an equal value that is written or searched for today.
 */
#include "planner/catalog/relkind.h"
#include "server/check/check_int.h"
#include "types/type/array.h"
#include "types/type/collator.h"

/* Returns an SQL condition that is true if the column's array records an element type other than
 * that of a new array. The element type is the third word of the array's binary format, where the
 * OID of an extension's type depends on the database. */
static const char *test_recorded_type(struct check *c, const char *column)
{
    return arena_printf(c->d.arena,
                        "pg_catalog.cardinality(c.%s) > 0 AND pg_catalog.substr("
                        "pg_catalog.array_send(c.%s), 9, 4) <> pg_catalog.substr("
                        "pg_catalog.array_send(ARRAY[c.%s[1]]), 9, 4)",
                        column, column, column);
}

/* Returns an SQL condition that is true if a text[] or varchar[] value records citext as its
 * element type. The binary format of these arrays always shows the declared type, so the condition
 * tests whether the value equals both its uppercase and its lowercase form. */
static const char *test_ignores_case(struct check *c, const char *column)
{
    const char *value = arena_printf(c->d.arena, "c.%s::text[]", column);
    const char *joined = arena_printf(c->d.arena, "pg_catalog.array_to_string(%s, '')", value);
    return arena_printf(c->d.arena,
                        "pg_catalog.upper(%s) <> pg_catalog.lower(%s) AND "
                        "%s = pg_catalog.upper(%s::text)::text[] AND "
                        "%s = pg_catalog.lower(%s::text)::text[]",
                        joined, joined, value, value, value, value);
}

static const char *make_repair(struct check *c, const struct cat_column *column,
                               const char *condition)
{
    if (cat_relkind(c->table->relation) == 'm')
        return arena_printf(c->d.arena, "REFRESH MATERIALIZED VIEW %s;", c->table_name);
    const char *name = check_quote(c, column->name);
    const char *value =
        column->generated_expr ? "DEFAULT" : arena_printf(c->d.arena, "c.%s::text::text[]", name);
    return check_as_owner(c, arena_printf(c->d.arena, "UPDATE ONLY %s AS c SET %s = %s WHERE %s;",
                                          c->table_name, name, value, condition));
}

static int check_column(struct check *c, const struct cat_column *column, struct err *err)
{
    uint32_t element = array_element_type(column->type_oid);
    /* An ICU collation may also ignore case. */
    bool is_text =
        (element == TYPE_TEXT || element == TYPE_VARCHAR) && !collation_is_icu(column->collation);
    if (column->dropped || (!is_text && element != TYPE_BPCHAR && !type_is_folded_text(element)))
        return 0;
    const char *name = check_quote(c, column->name);
    const char *condition = is_text ? test_ignores_case(c, name) : test_recorded_type(c, name);
    uint64_t count = 0;
    check_progress(c, "column %s", column->name);
    int rc = check_count_rows(c, condition, &count, err);
    if (rc || !count)
        return rc;
    const char *what =
        arena_printf(c->d.arena, "rows whose array in column %s has the wrong element type: %llu",
                     name, (unsigned long long)count);
    check_add_finding(
        c, (struct finding){"array", column->name, what, make_repair(c, column, condition)});
    return 0;
}

int check_arrays(struct check *c, struct err *err)
{
    const struct cat_relation *r = c->table->relation;
    int rc = 0;
    for (uint32_t i = 0; !rc && !r->unpopulated && i < r->n_columns; i++)
        rc = check_skip_on_error(c, r->columns[i].name, check_column(c, &r->columns[i], err), err);
    return rc;
}
