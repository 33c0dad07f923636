/* host_partition.c: functions that describe partitioned tables. */
#include "server/sql/host/host_partition.h"

#include "planner/catalog/partition.h"
#include "planner/catalog/system_def.h"
/* A table's key; or what the rows of a partition fulfil. */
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
    return answer_definition(a, func == HOST_PG_GET_PARTKEYDEF, err);
}
