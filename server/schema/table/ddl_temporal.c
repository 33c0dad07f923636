/* ddl_temporal.c: the definitions of temporal keys. */
#include "server/schema/table/ddl_temporal.h"

#include "server/schema/index/ddl_index.h"

int ddl_temporal_add_index(struct ddl *d, struct cat_object *table,
                           const struct ast_constraint *key, const char *name,
                           struct cat_index **out, struct err *err)
{
    uint32_t last = ast_count(key->keys) - 1;
    const struct cat_column *period =
        cat_column_named(table->relation, ast_string_at(key->keys, last));
    if (type_info(period->type_oid)->category != 'R')
        return err_set(err, ERR_DATATYPE_MISMATCH,
                       "column \"%s\" in WITHOUT OVERLAPS is not a range or multirange type",
                       period->name);
    if (!last)
        return err_set(err, ERR_SYNTAX_ERROR,
                       "constraint using WITHOUT OVERLAPS needs at least two columns");
    if (key->nulls_not_distinct)
        return session_unsupported(err, "NULLS NOT DISTINCT together with WITHOUT OVERLAPS");
    struct ast_constraint exclusion = *key;
    exclusion.name = name;
    exclusion.access_method = "gist";
    for (uint32_t i = 0; i <= last; i++) {
        struct ast_index_elem *column = ast_new(d->arena, index_elem);
        struct ast_node_list *oper = ast_new(d->arena, node_list);
        struct ast_node_list *pair = ast_new(d->arena, node_list);
        column->name = ast_string_at(key->keys, i);
        oper->items = ast_name_list(d->arena, NULL, i < last ? "=" : "&&");
        pair->items = ast_list_add(d->arena, ast_list_add(d->arena, NULL, column), oper);
        exclusion.exclusions = ast_list_add(d->arena, exclusion.exclusions, pair);
    }
    int rc = ddl_shape_exclusion(d, table, &exclusion, out, err);
    if (!rc)
        (*out)->without_overlaps = true;
    return rc;
}

int ddl_temporal_check_reference(const struct ast_constraint *key, const struct cat_index *index,
                                 struct err *err)
{
    if (key->has_period != (key->pk_keys ? key->has_pk_period : index->without_overlaps))
        return err_set(err, ERR_INVALID_FOREIGN_KEY,
                       "foreign key uses PERIOD on the %s table but not the %s table",
                       key->has_period ? "referencing" : "referenced",
                       key->has_period ? "referenced" : "referencing");
    if (key->has_period &&
        (key->on_update != AST_FK_NO_ACTION || key->on_delete != AST_FK_NO_ACTION))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "unsupported %s action for foreign key constraint using PERIOD",
                       key->on_update != AST_FK_NO_ACTION ? "ON UPDATE" : "ON DELETE");
    return 0;
}
