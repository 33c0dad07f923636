/* relation_part.c: finds the columns, constraints, indexes and storage parameters of a relation. */
#include "planner/catalog/relation_part.h"

#include <string.h>

#include "planner/catalog/catalog_type.h"

static struct cat_constraint *constraint_at(const struct cat_object *object, uint32_t i)
{
    if (object && object->relation)
        return i < object->relation->n_constraints ? &object->relation->constraints[i] : NULL;
    return object && object->type && i < object->type->n_constraints ? &object->type->constraints[i]
                                                                     : NULL;
}

static uint32_t count_indexes(const struct cat_object *object)
{
    return object && object->relation ? object->relation->n_indexes : 0;
}

struct cat_constraint *cat_constraint_named(const struct cat_object *object, const char *name)
{
    struct cat_constraint *c;
    for (uint32_t i = 0; name && (c = constraint_at(object, i)); i++)
        if (c->name && strcmp(c->name, name) == 0)
            return c;
    return NULL;
}

struct cat_constraint *cat_constraint_by_oid(const struct cat_object *object, uint32_t oid)
{
    struct cat_constraint *c;
    for (uint32_t i = 0; (c = constraint_at(object, i)); i++)
        if (c->oid == oid)
            return c;
    return NULL;
}

const struct cat_index *cat_index_named(const struct cat_object *object, const char *name)
{
    for (uint32_t i = 0; i < count_indexes(object); i++) {
        const struct cat_index *x = &object->relation->indexes[i];
        if (x->name && strcmp(x->name, name) == 0)
            return x;
    }
    return NULL;
}

const struct cat_index *cat_index_by_oid(const struct cat_object *object, uint32_t oid)
{
    for (uint32_t i = 0; i < count_indexes(object); i++)
        if (object->relation->indexes[i].oid == oid)
            return &object->relation->indexes[i];
    return NULL;
}

void cat_constraint_remove(struct cat_constraint *constraints, uint32_t *count, uint32_t oid)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < *count; i++)
        if (constraints[i].oid != oid)
            constraints[kept++] = constraints[i];
    *count = kept;
}

int cat_column_require(const struct cat_object *table, const char *name,
                       const struct cat_column **out, struct err *err)
{
    *out = cat_column_named(table->relation, name);
    if (*out)
        return 0;
    return err_set(err, ERR_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist",
                   name, table->name);
}

bool cat_attnums_contain(const int32_t *attnums, uint32_t count, int32_t attnum)
{
    for (uint32_t i = 0; i < count; i++)
        if (attnums[i] == attnum)
            return true;
    return false;
}

const struct cat_object *catalog_find_by_storage(const struct catalog *catalog, uint64_t storage)
{
    const struct cat_object *object;
    for (uint64_t at = 0; storage && (object = catalog_next(catalog, &at));) {
        if (object->relation && object->relation->storage == storage)
            return object;
        for (uint32_t i = 0; i < count_indexes(object); i++)
            if (object->relation->indexes[i].storage == storage)
                return object;
    }
    return NULL;
}

const char *cat_option_value(const char *const *options, uint32_t count, const char *name)
{
    size_t len = strlen(name);
    for (uint32_t i = 0; i < count; i++)
        if (strncmp(options[i], name, len) == 0 && options[i][len] == '=')
            return options[i] + len + 1;
    return NULL;
}

void cat_option_set(const char ***options, uint32_t *count, const char *name, const char *value,
                    struct arena *arena)
{
    const char **changed = arena_array(arena, const char *, *count + 1);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < *count; i++)
        if (!cat_option_value(*options + i, 1, name))
            changed[kept++] = (*options)[i];

    if (value)
        changed[kept++] = arena_printf(arena, "%s=%s", name, value);
    *options = changed;
    *count = kept;
}
