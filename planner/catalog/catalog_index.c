/* catalog_index.c: builds the lookup keys of catalog objects. */
#include "planner/catalog/catalog_index.h"

#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/database.h"
#include "planner/catalog/dependency.h"
#include "planner/catalog/index_kind.h"
#include "planner/catalog/routine.h"
#include "types/stored/stored_text.h"
#include "types/type/module/range.h"

/* ---- keys ---- */

void catalog_key_add(struct catalog_key *key, uint32_t oid)
{
    uint32_t sorted = __builtin_bswap32(oid);
    memcpy(key->bytes + key->len, &sorted, sizeof sorted);
    key->len += sizeof sorted;
}

uint32_t catalog_key_last(const uint8_t *key, uint32_t len)
{
    uint32_t sorted;
    memcpy(&sorted, key + len - sizeof sorted, sizeof sorted);
    return __builtin_bswap32(sorted);
}

struct catalog_key catalog_key_of(enum catalog_key_kind way, uint32_t oid)
{
    struct catalog_key key = {.len = 1, .bytes = {(uint8_t)way}};
    catalog_key_add(&key, oid);
    return key;
}

static void add_name(struct catalog_key *key, const char *name)
{
    size_t len = strnlen(name, 63);
    memcpy(key->bytes + key->len, name, len);
    key->len += (uint32_t)len;
    key->bytes[key->len++] = 0;
}

struct catalog_key catalog_key_called(const char *name)
{
    struct catalog_key key = {.len = 1, .bytes = {CATALOG_BY_IDENT}};
    add_name(&key, name);
    return key;
}

struct catalog_key catalog_key_named(uint32_t db_oid, uint32_t class_oid, uint32_t namespace_oid,
                                     const char *name)
{
    struct catalog_key key = catalog_key_of(CATALOG_BY_NAME, db_oid);
    catalog_key_add(&key, class_oid);
    catalog_key_add(&key, namespace_oid);
    add_name(&key, name);
    return key;
}

struct catalog_key catalog_key_in_database(uint32_t db_oid, uint32_t class_oid, uint32_t oid)
{
    struct catalog_key key = catalog_key_of(CATALOG_BY_DB, db_oid);
    catalog_key_add(&key, class_oid);
    catalog_key_add(&key, oid);
    return key;
}

struct catalog_key catalog_key_of_trait(enum catalog_trait trait, uint64_t value)
{
    struct catalog_key key = {.len = 2, .bytes = {CATALOG_BY_TRAIT, (uint8_t)trait}};
    catalog_key_add(&key, (uint32_t)(value >> 32));
    catalog_key_add(&key, (uint32_t)value);
    return key;
}

/* ---- uses of ICU ---- */

static bool is_from_icu(uint32_t collation)
{
    return collation_is_icu(collation) || collation_is_after_15(collation);
}

/* A false match costs only a copy of the library. */
static bool names_collation(const char *sql)
{
    static const char word[] = "COLLATE ", bytewise[] = "COLLATE \"C\"";
    for (; sql && (sql = strcasestr(sql, word)); sql += strlen(word))
        if (strncasecmp(sql, bytewise, strlen(bytewise)) != 0)
            return true;
    return false;
}

static bool has_collated_check(const struct cat_constraint *constraints, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (names_collation(constraints[i].check_expr))
            return true;
    return false;
}

static bool is_collated_relation(const struct cat_relation *r)
{
    bool any =
        names_collation(r->view_query) || has_collated_check(r->constraints, r->n_constraints);
    for (uint32_t i = 0; i < r->n_columns; i++)
        any |=
            is_from_icu(r->columns[i].collation) || names_collation(r->columns[i].generated_expr);
    for (uint32_t i = 0; i < r->partition_key.n; i++)
        any |= names_collation(r->partition_key.items[i]);
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        const struct cat_index *x = &r->indexes[i];
        any |= names_collation(x->predicate);
        for (uint32_t k = 0; k < x->n_keys; k++)
            any |= is_from_icu(x->keys[k].collation) || names_collation(x->keys[k].expr);
    }
    return any;
}

static bool uses_icu(const struct cat_object *obj)
{
    if (obj->class_oid == CLASS_DATABASE) {
        struct database_locale locale = database_locale_get(obj);
        return locale.library || database_locale_uses_icu(&locale);
    }
    if (obj->relation)
        return is_collated_relation(obj->relation);
    if (obj->type)
        return is_from_icu(obj->type->base.collation) ||
               has_collated_check(obj->type->constraints, obj->type->n_constraints);
    return obj->function ? names_collation(obj->function->source)
                         : obj->class_oid == CLASS_COLLATION;
}

uint64_t catalog_sort_key_id(const struct cat_object *table, const struct cat_index *index,
                             const struct cat_key_part *key)
{
    if (index->form != INDEX_ORDERED || !key->sort_version || !collation_orders_key(key) ||
        table->relation->partition_key.n)
        return 0;
    /* The result is above all OIDs, and below the end of catalog_next_by_trait. */
    return hash_combine(hash_u64(table->db_oid, key->collation), key->sort_version) >> 2 |
           UINT64_C(1) << 62;
}

/* ---- adding and removing the keys of an object ---- */

struct change {
    struct trie *index;
    const struct cat_object *object;
    bool add;
};

static void change_key(const struct change *c, const struct catalog_key *key)
{
    if (c->add)
        trie_put(c->index, key->bytes, key->len, cat_object_ref(c->object));
    else
        trie_remove(c->index, key->bytes, key->len);
}

static void change_pair(const struct change *c, enum catalog_key_kind way, uint32_t found_by)
{
    if (!found_by)
        return;
    struct catalog_key key = catalog_key_of(way, found_by);
    catalog_key_add(&key, c->object->oid);
    change_key(c, &key);
}

static void change_name(const struct change *c, const char *name)
{
    const struct cat_object *obj = c->object;
    struct catalog_key key =
        catalog_key_named(obj->db_oid, obj->class_oid, obj->namespace_oid, name);
    catalog_key_add(&key, ~obj->oid);
    change_key(c, &key);
    key = catalog_key_called(name);
    catalog_key_add(&key, obj->oid);
    change_key(c, &key);
}

/* Adds or removes the CATALOG_BY_USED keys for the relations that a column default names. */
static void change_default_sequences(const struct change *c, const char *text)
{
    for (struct stored_ref ref = stored_text_refs(text); stored_text_next(&ref);)
        if (ref.kind == STORED_RELATION_CONSTANT)
            change_pair(c, CATALOG_BY_USED, ref.oid);
}

static void change_constraint(const struct change *c, const struct cat_constraint *constraint)
{
    struct catalog_key key = catalog_key_called(constraint->name);
    catalog_key_add(&key, c->object->oid);
    change_key(c, &key);
    change_pair(c, CATALOG_BY_PART, constraint->oid);
    change_pair(c, CATALOG_BY_TARGET, constraint->ref_table);
}

static void change_not_null(const struct change *c, const struct cat_column *column)
{
    struct cat_constraint constraint = {.oid = cat_default_oid(c->object, column),
                                        .name = column->null_constraint.name};
    if (constraint.name)
        change_constraint(c, &constraint);
}

static void change_relation(const struct change *c)
{
    const struct cat_relation *r = c->object->relation;
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        change_name(c, r->indexes[i].name);
        change_pair(c, CATALOG_BY_PART, r->indexes[i].oid);
    }
    for (uint32_t i = 0; i < r->n_constraints; i++)
        change_constraint(c, &r->constraints[i]);
    if (r->sequence)
        change_pair(c, CATALOG_BY_USED, r->sequence->owner_table);
    for (uint32_t i = 0; i < r->n_columns; i++) {
        const struct cat_column *column = &r->columns[i];
        change_default_sequences(c, column->default_expr);
        change_not_null(c, column);
        if (column->default_expr || column->generated_expr)
            change_pair(c, CATALOG_BY_PART, cat_default_oid(c->object, column));
    }
}

static void change_use(void *change, const struct cat_use *use)
{
    change_pair(change, CATALOG_BY_USED, use->oid);
}

static void change_trait(const struct change *c, enum catalog_trait trait, uint64_t value)
{
    struct catalog_key key = catalog_key_of_trait(trait, value);
    catalog_key_add(&key, c->object->oid);
    change_key(c, &key);
}

static bool is_reference(const struct cat_relation *r)
{
    for (uint32_t i = 0; i < r->n_options; i++)
        if (strcmp(r->options[i], "reference=true") == 0)
            return true;
    return false;
}

int catalog_check_reference(const struct cat_object *table, struct err *err)
{
    if (!table->relation->partition_key.n || !is_reference(table->relation))
        return 0;
    err_set(err, ERR_WRONG_OBJECT_TYPE, "partitioned table \"%s\" cannot be a reference table",
            table->name);
    return err_hint(err, "Set the option \"reference\" on its partitions instead.");
}

static void change_relation_traits(const struct change *c)
{
    const struct cat_object *table = c->object;
    const struct cat_relation *r = table->relation;
    if (r->schema)
        change_trait(c, TRAIT_STORAGE, r->schema->id);
    if (r->schema && !r->has_stamps && !r->is_foreign)
        change_trait(c, TRAIT_NO_STAMPS, table->oid);
    if (r->schema && is_reference(r))
        change_trait(c, TRAIT_REFERENCE, table->oid);
    if (r->distribution_column)
        change_trait(c, TRAIT_FAMILY, r->colocated_with ? r->colocated_with : table->oid);
    if (r->results)
        change_trait(c, TRAIT_LIBRARY, table->oid);
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        const struct cat_index *index = &r->indexes[i];
        if (index->form == INDEX_VECTOR)
            change_trait(c, TRAIT_VECTOR_INDEX, table->oid);
        if (index->n_keys && (index->keys->libraries || index->keys->results))
            change_trait(c, TRAIT_LIBRARY, table->oid);
        for (uint32_t k = 0; k < index->n_keys; k++) {
            uint64_t id = catalog_sort_key_id(table, index, &index->keys[k]);
            if (id)
                change_trait(c, TRAIT_SORT_KEYS, id);
        }
    }
}

static void change_traits(const struct change *c)
{
    const struct cat_object *obj = c->object;
    if (obj->relation)
        change_relation_traits(c);
    if (obj->class_oid == CLASS_NAMESPACE && strncmp(obj->name, "pg_", 3) == 0)
        change_trait(c, TRAIT_PG_SCHEMA, obj->oid);
    if (obj->type && range_has_strings(obj->oid))
        change_trait(c, TRAIT_STRING_RANGE, obj->oid);
    if (uses_icu(obj))
        change_trait(c, TRAIT_ICU, obj->class_oid == CLASS_DATABASE ? obj->oid : obj->db_oid);
}

static void change_all(const struct change *c)
{
    struct catalog_key key = catalog_key_of(CATALOG_BY_OID, c->object->oid);
    change_key(c, &key);
    change_pair(c, CATALOG_BY_CLASS, c->object->class_oid);
    key = catalog_key_in_database(c->object->db_oid, c->object->class_oid, c->object->oid);
    change_key(c, &key);
    key = catalog_key_in_database(c->object->db_oid, 0, c->object->oid);
    change_key(c, &key);
    change_name(c, c->object->name);
    change_pair(c, CATALOG_BY_USED, c->object->namespace_oid);
    change_pair(c, CATALOG_BY_USED, c->object->parent_oid);
    if (!c->object->relation || c->object->relation->partition_key.n)
        change_pair(c, CATALOG_BY_PARENT, c->object->parent_oid);
    cat_uses_visit(c->object, change_use, (void *)c);
    change_traits(c);
    if (c->object->relation)
        change_relation(c);
    for (uint32_t i = 0; c->object->type && i < c->object->type->n_constraints; i++)
        change_constraint(c, &c->object->type->constraints[i]);
    if (c->object->type)
        change_not_null(c, &c->object->type->base);
}

static void drop_object(const void *value)
{
    cat_object_unref(value);
}

void catalog_index_init(struct trie *index)
{
    trie_init(index, drop_object);
}

void catalog_index_add(struct trie *index, const struct cat_object *obj)
{
    change_all(&(struct change){.index = index, .object = obj, .add = true});
}

void catalog_index_remove(struct trie *index, const struct cat_object *obj)
{
    change_all(&(struct change){.index = index, .object = obj, .add = false});
}
