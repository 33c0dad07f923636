/* ddl_shared_sequence.c: finds the sequences that a partition shares with another tablespace. */
#include "server/schema/common/ddl_shared_sequence.h"

#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/tablespace.h"

static void advise_cache(struct ddl *d, const struct cat_object *partition,
                         const struct cat_object *owner, const struct cat_object *sequence)
{
    struct err notice;
    err_set(&notice, ERR_OK,
            "sequence \"%s\" is served from tablespace \"%s\", not from that of partition \"%s\"",
            sequence->name, tablespace_name(d->view, owner->relation->tablespace), partition->name);
    err_detail(&notice, "Each call of nextval may wait for another region.");
    err_hint(&notice, "Give the sequence a cache, as with ALTER SEQUENCE ... CACHE 1000.");
    session_notice_err(d->s, "NOTICE", &notice);
}

void ddl_shared_sequence_advise(struct ddl *d, const struct cat_object *table, uint32_t tablespace)
{
    const struct cat_object *above = table;
    while (is_partition(above) && (above = catalog_view_object(d->view, above->parent_oid))) {
        const struct cat_relation *r = above->relation;
        for (uint32_t i = 0; r->tablespace != tablespace && i < r->n_columns; i++) {
            const struct cat_object *sequence =
                catalog_view_object(d->view, r->columns[i].sequence_oid);
            const struct cat_sequence *definition = sequence ? sequence->relation->sequence : NULL;
            if (definition && definition->owner_table == above->oid && definition->cache == 1)
                advise_cache(d, table, above, sequence);
        }
    }
}
