/* host_partition.c: functions that describe partitioned tables. */
#include "server/builtin/host_partition.h"

#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/deparse/system_def.h"
#include "types/type/array.h"
#include "types/type/record.h"

/* A member of a partition tree, which is either a table or one of its indexes. */
struct member {
    const struct cat_object *table;
    const struct cat_index *index;
};

static struct datum oid_datum(struct member m)
{
    if (!m.table)
        return datum_null(PHYS_INT64);
    uint32_t oid = m.index ? m.index->oid : m.table->oid;
    return (struct datum){.kind = PHYS_INT64, .dec_scale = -1, .u.i64 = oid};
}

/* Returns the counterpart of `m` in `table`, which is the parent or a partition of m's table. If
 * there is no counterpart, the result's table is NULL. */
static struct member member_in(struct member m, const struct cat_object *table)
{
    const struct cat_index *index =
        m.index && table ? partition_match_index(m.table, m.index, table) : NULL;
    return (struct member){m.index && !index ? NULL : table, index};
}

static struct member parent_of(const struct host_answer *a, struct member m)
{
    return member_in(m, partition_parent(a->view, m.table));
}

static struct member member_named(const struct host_answer *a)
{
    uint32_t oid = arg_oid(a, 0), at;
    struct member m = {catalog_view_object(a->view, oid), NULL};
    if (!m.table && (m.table = catalog_view_index_by_oid(a->view, oid, &at)))
        m.index = &m.table->relation->indexes[at];
    return is_partitioned(m.table) || parent_of(a, m).table ? m : (struct member){0};
}

static void answer_ancestors(struct host_answer *a)
{
    struct array_builder rows;
    array_begin(&rows, TYPE_REGCLASS);
    for (struct member m = member_named(a); m.table; m = parent_of(a, m)) {
        struct datum oid = oid_datum(m);
        array_add(&rows, &oid);
    }
    *a->out = array_end(&rows, a->arena);
}

static void answer_root(struct host_answer *a)
{
    struct member m = member_named(a);
    while (parent_of(a, m).table)
        m = parent_of(a, m);
    *a->out = oid_datum(m);
}

/* Adds a pg_partition_tree row for each member that is `depth` levels below `m`. Returns false if
 * there are none. */
static bool add_level(struct host_answer *a, struct member m, int32_t depth, int32_t level,
                      struct array_builder *rows)
{
    static const uint32_t types[] = {TYPE_REGCLASS, TYPE_REGCLASS, TYPE_BOOL, TYPE_INT4};
    enum { WIDTH = sizeof types / sizeof *types };
    const struct cat_object *below;
    bool any = false;
    for (uint64_t at = 0; m.table && depth && (below = partition_next(a->view, m.table, &at));)
        if (!partition_is_detaching(below))
            any |= add_level(a, member_in(m, below), depth - 1, level, rows);
    if (depth || !m.table)
        return any;
    const struct datum values[WIDTH] = {
        oid_datum(m),
        oid_datum(parent_of(a, m)),
        {.kind = PHYS_BOOL, .dec_scale = -1, .u.b = !is_partitioned(m.table)},
        {.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = level}};
    record_add_to_array(rows, types, NULL, values, WIDTH);
    return true;
}

static void answer_tree(struct host_answer *a)
{
    struct array_builder rows;
    array_begin(&rows, TYPE_RECORD);
    for (int32_t level = 0; add_level(a, member_named(a), level, level, &rows);)
        level++;
    *a->out = array_end(&rows, a->arena);
}

/* Returns the partition key of a partitioned table if `key` is true. Otherwise it returns the
 * constraint that the rows of a partition satisfy. */
static int answer_definition(struct host_answer *a, bool key, struct err *err)
{
    const struct cat_object *table = catalog_view_object(a->view, arg_oid(a, 0)), *parent;
    struct buf out = {0}, bound = {0};
    int rc = key && is_partitioned(table) ? partition_put_key(a->view, table, &out, err) : 0;
    for (; !key && !rc && (parent = partition_parent(a->view, table)); table = parent) {
        buf_reset(&bound);
        partition_put_condition(a->view, parent, &table->relation->partition_bound, &bound);
        buf_put_text(&out, out.len ? " AND " : "");
        rc = system_def_expr(a->view, buf_text(&bound), parent->oid, &out, err);
    }
    answer_text(a, out.len ? buf_text(&out) : NULL);
    buf_done(&out);
    buf_done(&bound);
    return rc;
}

int host_partition_call(struct host_answer *a, enum host_func func, struct err *err)
{
    if (func == HOST_PG_PARTITION_ANCESTORS)
        answer_ancestors(a);
    else if (func == HOST_PG_PARTITION_ROOT)
        answer_root(a);
    else if (func == HOST_PG_PARTITION_TREE)
        answer_tree(a);
    else
        return answer_definition(a, func == HOST_PG_GET_PARTKEYDEF, err);
    return 0;
}
