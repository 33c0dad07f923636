/* capture_spec.c: builds the relation record of a table, and checks its replica identity. */
#include "planner/catalog/publication/capture_spec.h"

#include "base/hash.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/database.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/index_kind.h"
#include "planner/catalog/relation_part.h"
#include "types/change/change_names.h"
#include "types/type/user_type.h"

static bool is_identity(const struct cat_relation *relation, const struct cat_column *column)
{
    const struct cat_index *index = publication_identity_index(relation);
    for (uint32_t k = 0; index && column && k < index->n_keys; k++)
        if (index->keys[k].attnum == column->attnum)
            return true;
    return relation->replica_identity == 'f';
}

static bool is_primary(const struct cat_relation *relation, const struct cat_column *column)
{
    for (uint32_t i = 0; i < relation->n_constraints; i++) {
        const struct cat_constraint *key = &relation->constraints[i];
        for (uint32_t k = 0; key->kind == CONTYPE_PRIMARY && k < key->n_columns; k++)
            if (key->columns[k] == column->attnum)
                return true;
    }
    return false;
}

/* ---- the relation record ---- */

static const char *name_schema(const struct catalog_view *view, uint32_t oid)
{
    const char *name = catalog_view_namespace_name(view, oid);
    return name ? name : "";
}

static const char *name_type(const struct catalog_view *view, uint32_t type, struct arena *arena,
                             const char **schema)
{
    enum { NAME_BYTES = 64 };
    const struct cat_object *obj = catalog_type_object(view, type);
    *schema = name_schema(view, obj ? obj->namespace_oid : catalog_builtin_schema(view, type));
    if (obj)
        return catalog_type_name(view, obj, type, arena_alloc(arena, NAME_BYTES));
    return type_info(type) ? type_info(type)->name : "";
}

static struct change_column describe_column(const struct catalog_view *view,
                                            const struct cat_relation *relation,
                                            const struct cat_column *column, struct arena *arena)
{
    uint32_t declared = cat_column_declared(column);
    struct change_column out = {.name = column->name,
                                .attnum = (uint32_t)column->attnum,
                                .type = column->type_oid,
                                .declared_type = declared,
                                .typmod = column->typmod,
                                .is_identity = is_identity(relation, column),
                                .is_primary = is_primary(relation, column),
                                .is_not_null = column->not_null,
                                .is_generated = column->generated_expr != NULL,
                                .is_virtual = column->is_virtual};
    if (declared >= USER_TYPE_FIRST || column->domain_oid || extension_has(declared)) {
        uint32_t base = declared & USER_TYPE_ARRAY ? declared : column->type_oid;
        out.type_name = name_type(view, declared, arena, &out.type_schema);
        out.base_name = name_type(view, base, arena, &out.base_schema);
    }
    return out;
}

/* Returns the position of a column. The search starts at `guess`. */
static uint32_t find_position(const struct change_table *table, const char *name, uint32_t guess)
{
    for (uint32_t i = 0; i < table->column_count; i++)
        if (strcmp(table->columns[(guess + i) % table->column_count].name, name) == 0)
            return (guess + i) % table->column_count;
    return 0;
}

/* Returns the index of a table in the record, and adds the table if it is missing. */
static uint32_t add_table(const struct catalog_view *view, const struct cat_object *obj,
                          uint32_t depth, struct arena *arena, struct change_relation *record)
{
    const struct cat_relation *relation = obj->relation;
    for (uint32_t i = 0; i < record->table_count; i++)
        if (record->tables[i].oid == obj->oid)
            return i;
    struct change_table table = {
        .oid = obj->oid,
        .schema = name_schema(view, obj->namespace_oid),
        .name = obj->name,
        .identity = (char)(relation->replica_identity ? relation->replica_identity : 'd'),
        .is_partitioned = is_partitioned(obj),
        .depth = depth,
        .columns = arena_array(arena, struct change_column, relation->n_columns + 1)};
    for (uint32_t i = 0; i < relation->n_columns; i++) {
        if (relation->columns[i].dropped)
            continue;
        uint32_t at = table.column_count++;
        struct change_column *column = &table.columns[at];
        *column = describe_column(view, relation, &relation->columns[i], arena);
        column->position = depth ? find_position(record->tables, column->name, at) : at;
    }
    record->tables[record->table_count] = table;
    return record->table_count++;
}

static const uint8_t *flag_columns(const struct published *published, struct arena *arena)
{
    const struct cat_relation *relation = published->table->relation;
    uint8_t *flags = arena_array(arena, uint8_t, relation->n_columns + 1);
    for (uint32_t i = 0, at = 0; i < relation->n_columns; i++)
        if (!relation->columns[i].dropped)
            flags[at++] = publication_sends_column(published, &relation->columns[i]);
    return flags;
}

static void list_unpublished(const struct change_relation *record, struct arena *arena,
                             struct capture_spec *spec)
{
    uint32_t width = spec->table.column_count;
    bool *is_published = arena_array(arena, bool, width + 1);
    for (uint32_t i = 0; i < record->publication_count; i++) {
        const struct change_publication *publication = &record->publications[i];
        const struct change_table *table = &record->tables[publication->table];
        for (uint32_t c = 0; c < table->column_count; c++)
            is_published[table->columns[c].position] |= publication->columns[c];
    }
    spec->unread = arena_array(arena, uint32_t, width + 1);
    for (uint32_t c = 0; c < width; c++)
        if (!is_published[c])
            spec->unread[spec->unread_count++] = c;
}

static void build_record(const struct catalog_view *view, const struct cat_object *table,
                         const struct published *all, uint32_t count, struct arena *arena,
                         struct capture_spec *spec)
{
    struct change_relation record = {.publication_count = count,
                                     .tables = arena_array(arena, struct change_table, count + 1),
                                     .publications =
                                         arena_array(arena, struct change_publication, count + 1)};
    spec->filters = arena_array(arena, struct published, count + 1);
    (void)add_table(view, table, 0, arena, &record);
    for (uint32_t i = 0; i < count; i++) {
        uint32_t table_index = add_table(view, all[i].table, all[i].depth, arena, &record);
        if (all[i].filter)
            spec->filters[spec->filter_count++] = all[i];
        record.publications[i] =
            (struct change_publication){.name = all[i].publication->name,
                                        .actions = all[i].options.actions,
                                        .table = table_index,
                                        .filter = all[i].filter ? spec->filter_count : 0,
                                        .columns = flag_columns(&all[i], arena)};
    }
    struct buf bytes = {0};
    change_encode(&(struct change){.kind = CHANGE_RELATION, .relation = record}, &bytes);
    spec->table = record.tables[0];
    spec->identity = arena_array(arena, uint32_t, spec->table.column_count + 1);
    spec->named_types = arena_array(arena, uint32_t, spec->table.column_count + 1);
    for (uint32_t i = 0; i < spec->table.column_count; i++) {
        const struct change_column *column = &spec->table.columns[i];
        if (column->is_identity)
            spec->identity[spec->identity_count++] = i;
        spec->named_types[i] = change_names_are_needed(column->type) ? column->type : 0;
    }
    list_unpublished(&record, arena, spec);
    spec->record = arena_memdup(arena, bytes.data, bytes.len);
    spec->record_len = (uint32_t)bytes.len;
    spec->record_hash = hash_bytes(bytes.data, bytes.len, 0);
    buf_done(&bytes);
}

struct capture_spec capture_spec_make(const struct catalog_view *view,
                                      const struct cat_object *table, struct arena *arena)
{
    const struct cat_object *obj = catalog_view_object(view, view->db_oid);
    enum capture_level level = obj ? database_attributes_get(obj).capture : CAPTURE_NONE;
    struct capture_spec spec = {0};
    struct published one;
    struct buf all = {0};
    if (level == CAPTURE_NONE || !publication_may_have(view, table))
        return spec;
    spec.actions = level & CAPTURE_ALL ? PUBLISH_ALL : 0;
    for (uint64_t at = 0; (obj = catalog_view_next(view, CLASS_PUBLICATION, &at));) {
        if (!publication_covers(view, obj, table, &one))
            continue;
        spec.actions |= one.options.actions;
        buf_put(&all, &one, sizeof one);
    }
    if (spec.actions)
        build_record(view, table, (const struct published *)all.data,
                     (uint32_t)(all.len / sizeof one), arena, &spec);
    spec.unread_count = level & CAPTURE_ALL ? 0 : spec.unread_count;
    spec.marks_unchanged = spec.actions && (level & CAPTURE_FORMAT_2);
    buf_done(&all);
    return spec;
}

/* ---- the replica identity ---- */

/* PostgreSQL reports the one that comes last here. */
enum mismatch { MISMATCH_NONE, MISMATCH_GENERATED, MISMATCH_LIST, MISMATCH_FILTER };

static enum mismatch compare_column(const struct catalog_view *view, const struct cat_relation *own,
                                    const struct published *published,
                                    const struct cat_column *column)
{
    const char *filter = publication_filter(published->member);
    bool has_list = publication_columns(published->member) != NULL;
    if (column->dropped || (!filter && !has_list && !column->generated_expr))
        return MISMATCH_NONE;
    if (!is_identity(own, cat_column_named(own, column->name)))
        return bound_uses(filter, column->attnum) ? MISMATCH_FILTER : MISMATCH_NONE;
    bool is_sent = publication_sends_column(published, column);
    if (has_list)
        return !is_sent || own->replica_identity == 'f' ? MISMATCH_LIST : MISMATCH_NONE;
    return !is_sent && view->pg_version >= PG_18 ? MISMATCH_GENERATED : MISMATCH_NONE;
}

int capture_spec_check_identity(const struct catalog_view *view, const struct cat_object *table,
                                uint8_t action, struct err *err)
{
    static const char *const details[] = {
        [MISMATCH_GENERATED] = "Replica identity must not contain unpublished generated columns.",
        [MISMATCH_LIST] =
            "Column list used by the publication does not cover the replica identity.",
        [MISMATCH_FILTER] =
            "Column used in the publication WHERE expression is not part of the replica identity."};
    const struct cat_relation *own = table->relation;
    const struct cat_object *obj;
    struct published one;
    enum mismatch worst = MISMATCH_NONE;
    bool is_published = false, is_update = action == PUBLISH_UPDATE;
    for (uint64_t at = 0; (obj = catalog_view_next(view, CLASS_PUBLICATION, &at));) {
        if (is_partitioned(table) || !publication_covers(view, obj, table, &one) ||
            !(one.options.actions & action))
            continue;
        is_published = true;
        for (uint32_t i = 0; i < one.table->relation->n_columns; i++) {
            enum mismatch found = compare_column(view, own, &one, &one.table->relation->columns[i]);
            worst = found > worst ? found : worst;
        }
    }
    const char *verb = is_update ? "update" : "delete from";
    if (worst != MISMATCH_NONE) {
        err_set(err, ERR_INVALID_COLUMN_REFERENCE, "cannot %s table \"%s\"", verb, table->name);
        return err_detail(err, "%s", details[worst]);
    }
    if (!is_published || own->replica_identity == 'f' || publication_identity_index(own))
        return 0;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "cannot %s table \"%s\" because it does not have a replica identity and publishes %s",
            verb, table->name, is_update ? "updates" : "deletes");
    return err_hint(err, "To enable %s the table, set REPLICA IDENTITY using ALTER TABLE.",
                    is_update ? "updating" : "deleting from");
}
