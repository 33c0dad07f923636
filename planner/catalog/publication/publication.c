/* publication.c: reads and builds publications and their members. */
#include "planner/catalog/publication/publication.h"

#include <stdlib.h>

#include "base/hash.h"
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/database.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/dependency.h"
#include "planner/catalog/index_kind.h"
#include "planner/catalog/relation_part.h"
#include "planner/catalog/relkind.h"

/* All members have this name. Their signatures tell the publications apart. */
static const char member_name[] = "publication";

struct publication_options publication_get_options(const struct cat_object *publication)
{
    const char *actions = cat_attribute(publication, "actions");
    return (struct publication_options){
        .actions = actions ? (uint8_t)strtoul(actions, NULL, 10) : 0,
        .has_all_tables = cat_attribute(publication, "all_tables") != NULL,
        .is_via_root = cat_attribute(publication, "via_root") != NULL,
        .has_generated = cat_attribute(publication, "generated") != NULL};
}

void publication_set_options(struct cat_object *publication, struct publication_options options)
{
    cat_set_attribute(publication, "actions",
                      arena_printf(publication->arena, "%u", options.actions));
    cat_set_attribute(publication, "all_tables", options.has_all_tables ? "true" : NULL);
    cat_set_attribute(publication, "via_root", options.is_via_root ? "true" : NULL);
    cat_set_attribute(publication, "generated", options.has_generated ? "true" : NULL);
}

uint64_t publication_stamp(const struct catalog_view *view)
{
    const struct cat_object *obj = catalog_view_object(view, view->db_oid);
    uint64_t stamp = obj ? database_attributes_get(obj).capture : CAPTURE_NONE;
    for (uint64_t at = 0; (obj = catalog_view_next(view, CLASS_PUBLICATION, &at));)
        stamp = hash_combine(stamp, hash_u64(obj->version, obj->oid));
    return stamp;
}

/* ---- members ---- */

struct cat_object *publication_create_member(const struct cat_object *publication,
                                             uint32_t class_oid, uint32_t target_oid,
                                             const char *filter, const char *columns)
{
    struct cat_object *member = cat_object_create(class_oid, 0, publication->db_oid, member_name);
    member->namespace_oid = member->parent_oid = target_oid;
    member->signature = arena_printf(member->arena, "(%u)", publication->oid);
    cat_uses_add(member, publication->oid);
    cat_set_attribute(member, "expression", filter);
    cat_set_attribute(member, "columns", columns);
    return member;
}

const struct cat_object *publication_next_for(const struct catalog_view *view, uint32_t class_oid,
                                              uint32_t target_oid, uint64_t *at)
{
    return catalog_view_next_named(view, class_oid, target_oid, member_name, at);
}

const struct cat_object *publication_find_member(const struct catalog_view *view,
                                                 uint32_t publication_oid, uint32_t class_oid,
                                                 uint32_t target_oid)
{
    const struct cat_object *member;
    for (uint64_t at = 0; (member = publication_next_for(view, class_oid, target_oid, &at));)
        if (member->uses[0] == publication_oid)
            return member;
    return NULL;
}

const char *publication_filter(const struct cat_object *member)
{
    return member ? cat_attribute(member, "expression") : NULL;
}

const char *publication_columns(const struct cat_object *member)
{
    return member ? cat_attribute(member, "columns") : NULL;
}

bool publication_lists_column(const struct cat_object *member, int32_t attnum)
{
    const char *columns = publication_columns(member);
    return columns && (size_t)attnum <= strlen(columns) && columns[attnum - 1] == '1';
}

/* ---- tables ---- */

bool publication_may_have(const struct catalog_view *view, const struct cat_object *obj)
{
    /* The copy that a table rewrite fills has no owner. */
    return obj && obj->relation && obj->owner && !obj->relation->system &&
           (cat_relkind(obj->relation) == RELKIND_TABLE || is_partitioned(obj)) &&
           !obj->relation->unlogged && obj->namespace_oid != OID_PG_CATALOG &&
           !temp_is_schema(view, obj->namespace_oid);
}

const struct cat_index *publication_identity_index(const struct cat_relation *relation)
{
    bool is_default = !relation->replica_identity || relation->replica_identity == 'd';
    for (uint32_t i = 0; i < relation->n_indexes; i++) {
        const struct cat_index *index = &relation->indexes[i];
        const struct cat_constraint *key = index_constraint(relation, index);
        if (is_default ? key && key->kind == CONTYPE_PRIMARY && !key->deferrable
                       : index->identifies)
            return index;
    }
    return NULL;
}

bool publication_covers(const struct catalog_view *view, const struct cat_object *publication,
                        const struct cat_object *table, struct published *out)
{
    uint32_t oid = publication->oid;
    bool is_covered = false;
    if (!publication_may_have(view, table))
        return false;
    *out = (struct published){.publication = publication, .table = table};
    out->options = publication_get_options(publication);
    for (uint32_t depth = 0; table; depth++) {
        const struct cat_object *member =
            publication_find_member(view, oid, CLASS_PUBLICATION_TABLE, table->oid);
        bool is_whole =
            out->options.has_all_tables ||
            publication_find_member(view, oid, CLASS_PUBLICATION_SCHEMA, table->namespace_oid);
        is_covered |= member || is_whole;
        if ((member || is_whole) && (!depth || out->options.is_via_root)) {
            out->table = table;
            out->depth = depth;
            out->member = member;
            out->filter = is_whole ? NULL : publication_filter(member);
        }
        table = partition_is_detaching(table) ? NULL : partition_parent(view, table);
    }
    return is_covered && (out->options.is_via_root || !is_partitioned(out->table));
}

bool publication_sends_column(const struct published *published, const struct cat_column *column)
{
    if (column->dropped || column->is_virtual)
        return false;
    if (publication_columns(published->member))
        return publication_lists_column(published->member, column->attnum);
    return !column->generated_expr || published->options.has_generated;
}

bool publication_next_table(const struct catalog_view *view, const struct cat_object *publication,
                            uint64_t *at, struct published *out)
{
    for (const struct cat_object *table; (table = catalog_view_next(view, CLASS_RELATION, at));)
        if (publication_covers(view, publication, table, out) && !out->depth)
            return true;
    return false;
}
