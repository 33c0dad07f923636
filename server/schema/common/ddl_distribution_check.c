/* ddl_distribution_check.c: validates the distribution column of a changed table. */
#include "server/schema/common/ddl_distribution_check.h"

#include "planner/catalog/collation.h"
#include "planner/catalog/distribution.h"

int ddl_check_distribution(struct ddl *d, struct cat_object *obj, struct err *err)
{
    struct cat_relation *r = obj->relation;
    if (!distribution_family(obj))
        return 0;
    if (r->view_query)
        return session_unsupported(err, "the option \"distribute_by\" on a materialized view");
    const struct cat_column *column = cat_column_at(r, r->distribution_column);
    bool is_dropped = !column || column->dropped;
    const char *refusal = is_dropped ? NULL : distribution_refusal(r, column);
    bool is_refused = refusal && !r->distribution_inferred;
    /* Earlier releases accepted such a column, because they ignored the collations of fields. */
    if (is_refused && collation_reach_of_fields(d->view, column->type_oid) == REACH_ALL) {
        session_notice(d->s, "WARNING", ERR_FEATURE_NOT_SUPPORTED,
                       "table \"%s\" is not distributed by column \"%s\" because %s", obj->name,
                       column->name, refusal);
    } else if (is_refused) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "cannot distribute a table by column \"%s\" because %s", column->name, refusal);
        return err_hint(err, "Change the column or the key, or do without \"distribute_by\".");
    }
    if (is_dropped && !r->distribution_inferred)
        session_notice(d->s, "NOTICE", ERR_OK,
                       "table \"%s\" is no longer co-located, because its distribution column "
                       "was dropped",
                       obj->name);
    if (is_dropped || refusal)
        distribution_leave_family(r);
    return 0;
}
