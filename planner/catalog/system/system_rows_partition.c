/* system_rows_partition.c: generates the rows of pg_inherits, pg_partitioned_table and
 * cairn_colocated_tables, and the options of tables. */
#include <string.h>

#include "base/hashmap.h"
#include "base/runtime/compute.h"
#include "planner/catalog/deparse/inherit.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/dependency.h"
#include "planner/catalog/distribution.h"
#include "planner/catalog/scoped_option.h"
#include "planner/catalog/system/system_rows_int.h"
#include "types/func/func.h"

enum { AM_BTREE = 403, AM_HASH = 405 };

static void add_child(struct system_rows *rows, uint32_t oid, uint32_t parent_oid, uint32_t place)
{
    system_row_begin(rows);
    system_row_int(rows, "inhrelid", oid);
    system_row_int(rows, "inhparent", parent_oid);
    system_row_int(rows, "inhseqno", place + 1);
}

void make_pg_inherits(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = system_rows_next(rows, CLASS_RELATION, &at));) {
        const struct cat_object *parent = partition_parent(rows->view, obj);
        if (parent) {
            add_child(rows, obj->oid, parent->oid, 0);
            system_row_bool(rows, "inhdetachpending", partition_is_detaching(obj));
        }
        for (uint32_t i = 0; i < obj->relation->n_parents; i++)
            add_child(rows, obj->oid, obj->relation->parents[i], i);
        for (uint32_t i = 0; parent && i < obj->relation->n_indexes; i++) {
            const struct cat_index *own = &obj->relation->indexes[i],
                                   *above = partition_match_index(obj, own, parent);
            if (above)
                add_child(rows, own->oid, above->oid, 0);
        }
    }
}

static void add_key(struct system_rows *rows, const struct cat_object *table)
{
    const struct cat_texts *key = &table->relation->partition_key;
    const struct cat_object *rest =
        system_rows_read_column(rows, "partdefid") ? partition_default(rows->view, table) : NULL;
    int64_t attnums[PARTITION_KEYS_MAX], classes[PARTITION_KEYS_MAX],
        collations[PARTITION_KEYS_MAX];
    uint32_t n = partition_count(key),
             method = partition_kind(key) == PARTITION_HASH ? AM_HASH : AM_BTREE;
    struct buf exprs = {0};
    for (uint32_t i = 0; i < n; i++) {
        const struct cat_column *c = cat_column_at(table->relation, partition_key_column(table, i));
        const struct opclass_info *opclass = c ? opclass_default(method, c->type_oid) : NULL;
        attnums[i] = c ? c->attnum : 0;
        classes[i] = opclass ? opclass->oid : 0;
        collations[i] = c ? c->collation : 0;
        if (!c) /* Expressions are separated by \x1f, as they are for an index. */
            buf_printf(&exprs, "%s%s", exprs.len ? "\x1f" : "", partition_item(key, i));
    }
    system_row_begin(rows);
    system_row_int(rows, "partrelid", table->oid);
    system_row_char(rows, "partstrat", (char)partition_kind(key));
    system_row_int(rows, "partnatts", n);
    system_row_int(rows, "partdefid", rest ? rest->oid : 0);
    system_row_ints(rows, "partattrs", TYPE_INT2VECTOR, attnums, n);
    system_row_ints(rows, "partclass", TYPE_OIDVECTOR, classes, n);
    system_row_ints(rows, "partcollation", TYPE_OIDVECTOR, collations, n);
    system_row_text(rows, "partexprs", exprs.len ? buf_text(&exprs) : NULL);
    buf_done(&exprs);
}

void make_pg_partitioned_table(struct system_rows *rows)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = system_rows_next(rows, CLASS_RELATION, &at));)
        if (is_partitioned(obj))
            add_key(rows, obj);
}

/* ---- co-located tables ---- */

static const char *qualified_name(struct system_rows *rows, const struct cat_object *table)
{
    struct buf name = {0};
    system_def_name(&name, catalog_view_namespace_name(rows->view, table->namespace_oid));
    buf_put_text(&name, ".");
    system_def_name(&name, table->name);
    const char *text = arena_strdup(rows->arena, buf_text(&name));
    buf_done(&name);
    return text;
}

static const char *column_name(const struct cat_relation *r)
{
    return cat_column_at(r, r->distribution_column)->name;
}

void add_table_options(struct system_rows *rows, const struct cat_object *table)
{
    const struct cat_relation *r = table->relation;
    bool is_declared = distribution_is_declared(r);
    if ((!r->n_options && !is_declared) || !system_row_wants(rows, "reloptions"))
        return;
    const struct cat_object *root = is_declared ? distribution_root(rows->view, table) : table;
    const char **options = arena_array(rows->arena, const char *, r->n_options + 2);
    uint32_t n = 0;
    /* A table that was the root for a while may still store a number of tablets. */
    for (uint32_t i = 0; i < r->n_options; i++)
        if (!scoped_option_in(r->options[i], SCOPE_TOAST) &&
            (root == table || strncmp(r->options[i], "tablets=", strlen("tablets=")) != 0))
            options[n++] = r->options[i];
    if (is_declared)
        options[n++] = arena_printf(rows->arena, "distribute_by=%s", column_name(r));
    if (root != table)
        options[n++] = arena_printf(rows->arena, "colocate_with=%s", qualified_name(rows, root));
    if (n)
        system_row_texts(rows, "reloptions", options, n);
}

#define TOAST_PREFIX "pg_toast_"
enum { TOAST_NAMESPACE = 99 };

void add_index_options(struct system_rows *rows, const struct cat_index *x)
{
    const char **own = arena_array(rows->arena, const char *, x->n_options + 1);
    uint32_t count = 0;
    for (uint32_t i = 0; i < x->n_options; i++)
        if (!scoped_option_in(x->options[i], SCOPE_STATISTICS))
            own[count++] = x->options[i];
    if (count)
        system_row_texts(rows, "reloptions", own, count);
}

static void add_toast_class(struct system_rows *rows, const struct cat_object *table)
{
    if (!table || !scoped_option_toast_oid(table))
        return;
    const struct cat_relation *r = table->relation;
    const char **options = arena_array(rows->arena, const char *, r->n_options);
    uint32_t count = 0;
    for (uint32_t i = 0; i < r->n_options; i++) {
        options[count] = scoped_option_in(r->options[i], SCOPE_TOAST);
        count += options[count] != NULL;
    }
    system_row_begin(rows);
    system_row_int(rows, "oid", scoped_option_toast_oid(table));
    system_row_text(rows, "relname", arena_printf(rows->arena, TOAST_PREFIX "%u", table->oid));
    system_row_int(rows, "relnamespace", TOAST_NAMESPACE);
    system_row_int(rows, "relowner", table->owner);
    system_row_char(rows, "relkind", 't');
    system_row_char(rows, "relpersistence", r->unlogged ? 'u' : 'p');
    system_row_char(rows, "relreplident", 'n');
    system_row_bool(rows, "relispopulated", true);
    system_row_texts(rows, "reloptions", options, count);
}

void add_toast_classes(struct system_rows *rows)
{
    const struct cat_object *table;
    if ((rows->schema && rows->schema != TOAST_NAMESPACE) ||
        (rows->name && strncmp(rows->name, TOAST_PREFIX, strlen(TOAST_PREFIX)) != 0))
        return;
    if (rows->object) {
        add_toast_class(rows, catalog_view_object(rows->view, rows->object ^ TOAST_OID_BIT));
        return;
    }
    for (uint64_t at = 0; (table = catalog_view_next(rows->view, CLASS_RELATION, &at));)
        add_toast_class(rows, table);
}

static const struct cat_object *find_declared_root(const struct catalog_view *view,
                                                   const struct cat_object *obj)
{
    if (!obj->relation || !distribution_is_declared(obj->relation))
        return NULL;
    const struct cat_object *root = distribution_root(view, obj);
    return root == obj ? NULL : root;
}

/* The objects that must exist before a table can be created. */
struct prerequisites {
    struct intmap seen;
    struct buf oids; /* The same OIDs in the order in which they were found. */
};

static void add_prerequisite(struct prerequisites *p, uint32_t oid)
{
    if (intmap_get(&p->seen, oid))
        return;
    intmap_put(&p->seen, oid, p);
    buf_put_le32(&p->oids, oid);
}

static void add_used(void *ctx, const struct cat_use *use)
{
    /* pg_dump can create indexes and constraints after their table. */
    if (use->part != CAT_INDEX && use->part != CAT_CONSTRAINT)
        add_prerequisite(ctx, use->oid);
}

const struct cat_object *find_root_to_dump_first(const struct catalog_view *view,
                                                 const struct cat_object *obj)
{
    const struct cat_object *root = find_declared_root(view, obj), *other;
    struct prerequisites p = {0};
    if (!root)
        return NULL;
    intmap_init(&p.seen);
    add_prerequisite(&p, root->oid);
    for (size_t at = 0; at < p.oids.len; at += sizeof(uint32_t)) {
        const struct cat_object *needed = catalog_view_object(view, load_le32(p.oids.data + at));
        compute_tick(1);
        if (!needed)
            continue;
        cat_uses_visit(needed, add_used, &p);
        for (uint32_t i = 0; needed->relation && (other = inherit_parent(view, needed, i)); i++)
            add_prerequisite(&p, other->oid);
        if ((other = find_declared_root(view, needed)))
            add_prerequisite(&p, other->oid);
    }
    /* pg_dump breaks a cycle anywhere, and may then create a table before its parent. */
    bool is_cycle = intmap_get(&p.seen, obj->oid) != NULL;
    intmap_done(&p.seen);
    buf_done(&p.oids);
    return is_cycle ? NULL : root;
}

void make_cairn_colocated_tables(struct system_rows *rows)
{
    const struct cat_object *table;
    for (uint64_t at = 0; (table = catalog_view_next(rows->view, CLASS_RELATION, &at));) {
        const struct cat_relation *r = table->relation;
        if (!distribution_family(table) || !r->schema)
            continue;
        const struct cat_object *root = distribution_root(rows->view, table);
        system_row_begin(rows);
        system_row_int(rows, "family", root->oid);
        system_row_int(rows, "member", table->oid);
        system_row_text(rows, "distribute_by", column_name(r));
        system_row_bool(rows, "inferred", r->distribution_inferred);
        system_row_int(rows, "tablets", r->schema->n_shards);
        system_row_bool(rows, "aligned",
                        distribution_is_aligned(r->schema, root->relation->schema));
    }
}
