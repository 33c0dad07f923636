/* foreign_period.c: writes the queries that check temporal foreign keys. */
#include "server/query/constraint/foreign_period.h"

#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/deparse/system_def.h"
#include "server/query/constraint/foreign.h"
#include "types/type/type.h"

/* The key columns of a table, or the parameters if `table` is NULL. */
struct side {
    const struct cat_object *table;
    const int32_t *columns;
    const char *alias;
};

static void put_value(struct side side, uint32_t index, struct buf *sql)
{
    if (!side.table) {
        buf_printf(sql, "$%u", index + 1);
        return;
    }
    buf_printf(sql, "%s.", side.alias);
    system_def_name(sql, cat_column_at(side.table->relation, side.columns[index])->name);
}

static uint32_t type_of(struct side side, uint32_t index)
{
    return cat_column_at(side.table->relation, side.columns[index])->type_oid;
}

/* Writes FROM and WHERE for the rows of `side` that overlap `other`. Values are compared in the
 * types of `parent`. */
static void put_overlapping(const struct catalog_view *view, struct side parent, struct side side,
                            struct side other, uint32_t period, struct buf *sql)
{
    buf_put_text(sql, is_partitioned(side.table) ? " FROM " : " FROM ONLY ");
    system_def_relation(view, side.table, true, sql);
    buf_printf(sql, " AS %s", side.alias);
    for (uint32_t i = 0; i <= period; i++) {
        buf_put_text(sql, i ? " AND " : " WHERE ");
        uint32_t type = type_of(parent, i);
        put_value(side, i, sql);
        buf_put_text(sql, foreign_cast(type_of(side, i), type));
        buf_put_text(sql, i < period ? " = " : " OPERATOR(pg_catalog.&&) ");
        put_value(other, i, sql);
        /* The index of the referenced key can be searched only for a value of its own type. */
        if (side.alias == parent.alias && type < CATALOG_OID_FIRST &&
            (type_info(type)->category == 'N' || type == TYPE_BPCHAR))
            buf_printf(sql, "::pg_catalog.%s", type_info(type)->name);
    }
}

/* Writes a subquery with one row for each key of `side`. Its columns are k0, k1 and so on, and r,
 * which is the union of the key's periods. */
static void put_unions(const struct catalog_view *view, struct side side, uint32_t period,
                       struct buf *sql)
{
    buf_put_text(sql, "(SELECT ");
    for (uint32_t i = 0; i < period; i++) {
        put_value(side, i, sql);
        buf_printf(sql, " AS k%u, ", i);
    }
    buf_put_text(sql, "pg_catalog.range_agg(");
    put_value(side, period, sql);
    buf_printf(sql, ") AS r FROM %s", is_partitioned(side.table) ? "" : "ONLY ");
    system_def_relation(view, side.table, true, sql);
    buf_printf(sql, " AS %s", side.alias);
    for (uint32_t i = 0; i < period; i++)
        buf_printf(sql, "%s%u", i ? ", " : " GROUP BY ", i + 1);
    buf_printf(sql, ") AS %s", side.alias);
}

/* A key's gaps are the times that are referenced but not covered. Valid data has none, so the cost
 * of a row does not depend on its key's history. OFFSET 0 has them computed once for each key. */
static void put_uncovered(const struct catalog_view *view, struct side parent, struct side row,
                          uint32_t period, struct buf *sql)
{
    buf_put_text(sql, "NOT EXISTS (SELECT FROM (SELECT ");
    for (uint32_t i = 0; i < period; i++)
        buf_printf(sql, "c.k%u, ", i);
    buf_put_text(sql, "c.r OPERATOR(pg_catalog.-) p.r AS gaps FROM ");
    put_unions(view, row, period, sql);
    buf_put_text(sql, ", ");
    put_unions(view, parent, period, sql);
    for (uint32_t i = 0; i < period; i++)
        buf_printf(sql, " %s p.k%u = c.k%u%s", i ? "AND" : "WHERE", i, i,
                   foreign_cast(type_of(row, i), type_of(parent, i)));
    buf_put_text(sql, " OFFSET 0) AS g WHERE ");
    for (uint32_t i = 0; i < period; i++) {
        put_value(row, i, sql);
        buf_printf(sql, " = g.k%u AND ", i);
    }
    buf_put_text(sql, "NOT (g.gaps OPERATOR(pg_catalog.&&) ");
    put_value(row, period, sql);
    buf_put_text(sql, " OR pg_catalog.isempty(");
    put_value(row, period, sql);
    buf_put_text(sql, ")))");
}

void foreign_period_put_test(const struct catalog_view *view, const struct cat_object *child,
                             const struct cat_constraint *key, enum period_test test,
                             struct buf *sql)
{
    struct side parent = {catalog_view_object(view, key->ref_table), key->ref_columns, "p"};
    struct side row = {child, key->columns, "c"}, parameters = {0};
    uint32_t period = key->n_columns - 1;
    if (test == PERIOD_KEY_COVERED) {
        buf_put_text(sql, "SELECT 1 FROM (SELECT ");
        put_value(parent, period, sql);
        put_overlapping(view, parent, parent, parameters, period, sql);
        buf_printf(sql,
                   " FOR KEY SHARE) AS locked (r) "
                   "HAVING $%u OPERATOR(pg_catalog.<@) pg_catalog.range_agg(r)",
                   period + 1);
        return;
    }
    if (test == PERIOD_ROW_UNCOVERED) {
        put_uncovered(view, parent, row, period, sql);
        return;
    }
    buf_put_text(sql, "SELECT 1");
    put_overlapping(view, parent, row, parameters, period, sql);
    buf_put_text(sql, " AND (");
    put_value(row, period, sql);
    buf_printf(sql, " OPERATOR(pg_catalog.*) $%u", period + 1);
    buf_put_text(sql, " OPERATOR(pg_catalog.<@) (SELECT pg_catalog.range_agg(");
    put_value(parent, period, sql);
    buf_put_text(sql, ")");
    put_overlapping(view, parent, parent, parameters, period, sql);
    buf_put_text(sql, ")) IS NOT TRUE LIMIT 1 FOR KEY SHARE OF c");
}
