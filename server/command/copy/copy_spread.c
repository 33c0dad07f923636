/* copy_spread.c: the conditions under which a load may move the end of its table. */
#include "server/command/copy/copy_spread.h"

#include "planner/catalog/distribution.h"
#include "server/session/load_spread.h"
#include "server/session/session.h"

struct kv_load *copy_spread_begin(struct session *s, const struct cat_object *table)
{
    uint64_t tablet_bytes = load_spread_tablet_bytes(s->node, table->relation);
    if (!tablet_bytes)
        return NULL;

    /* The tables of a family must be cut at the same keys. */
    int32_t column;
    if (distribution_family(table) || distribution_infer(&s->view, table, &column))
        return NULL;

    return kv_load_create(table->relation->schema, tablet_bytes);
}
