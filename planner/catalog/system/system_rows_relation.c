/* system_rows_relation.c: rows about relations: what psql's \d reads. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/hashmap.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_lookup.h"
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/deparse/bound_sql.h"
#include "planner/catalog/deparse/default_tree.h"
#include "planner/catalog/deparse/inherit.h"
#include "planner/catalog/deparse/partition_identity.h"
#include "planner/catalog/deparse/rule.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/dependency.h"
#include "planner/catalog/distribution.h"
#include "planner/catalog/extension_depends.h"
#include "planner/catalog/extension_member.h"
#include "planner/catalog/index_kind.h"
#include "planner/catalog/not_null.h"
#include "planner/catalog/privilege/acl.h"
#include "planner/catalog/public_type.h"
#include "planner/catalog/publication/publication.h"
#include "planner/catalog/relkind.h"
#include "planner/catalog/role_predefined.h"
#include "planner/catalog/routine.h"
#include "planner/catalog/row_type_comment.h"
#include "planner/catalog/scoped_option.h"
#include "planner/catalog/system/object_address.h"
#include "planner/catalog/system/system_rows_access.h"
#include "planner/catalog/system/system_rows_int.h"
#include "planner/catalog/system/system_rows_size.h"
#include "planner/catalog/system_layout.h"
#include "planner/catalog/tablespace.h"
#include "types/func/func.h"
#include "types/stored/stored_text.h"
#include "types/type/type.h"

enum { AM_HEAP = 2, AM_BTREE = 403, VIEW_OID_FIRST = 12000 };

/* ---- over all relations, the system's first ---- */

typedef void relation_visitor(struct system_rows *rows, const struct cat_object *obj);

/* The relation that an OID names, itself or by an index or a constraint of it. */
static const struct cat_object *find_relation(const struct catalog_view *view, uint32_t oid)
{
    uint32_t index_at;
    const struct cat_constraint *constraint;
    const struct cat_object *obj = catalog_view_object(view, oid);
    if (!obj)
        obj = catalog_view_index_by_oid(view, oid, &index_at);
    if (!obj)
        obj = catalog_view_constraint(view, oid, &constraint);
    return obj && obj->class_oid == CLASS_RELATION ? obj : NULL;
}

/* Visits a system table with its public OID and the columns of the reader's version. */
static void visit_system_table(struct system_rows *rows, uint32_t oid, relation_visitor *visit)
{
    const struct cat_object *table = system_table_object(system_layout_public_oid(oid));
    if (rows->view->pg_version < PG_18 && system_layout_object(table->oid))
        return;
    struct cat_object shown = *system_layout_in(rows->view->pg_version, table);
    shown.oid = table->oid;
    visit(rows, &shown);
}

static void visit_relations(struct system_rows *rows, bool with_system, relation_visitor *visit)
{
    const struct cat_object *table;
    if (with_system && rows->object) {
        table = system_table_object(rows->object);
        table = table ? table : catalog_type_object(rows->view, rows->object);
        if (table && table->relation && table->relation->system)
            visit_system_table(rows, table->oid, visit);
    }
    for (uint32_t i = 0; with_system && !rows->object &&
                         (table = system_layout_next_table(rows->view->pg_version, &i));)
        if (system_rows_want_name(rows, table->name) &&
            (!rows->schema || rows->schema == table->namespace_oid))
            visit_system_table(rows, table->oid, visit);
    uint64_t at = 0;
    const struct cat_object *obj;
    while ((obj = system_rows_next(rows, CLASS_RELATION, &at)))
        if (obj->namespace_oid != OID_PG_CATALOG) /* of large objects: a system table's double */
            visit(rows, obj);
}

/* ---- pg_class ---- */

static char persistence_of(const struct system_rows *rows, const struct cat_object *obj)
{
    return temp_is_schema(rows->view, obj->namespace_oid) ? 't'
           : obj->relation->unlogged                      ? 'u'
                                                          : 'p';
}

static bool has_index_below(const struct system_rows *rows, const struct cat_object *table,
                            const struct cat_index *x)
{
    const struct cat_object *partition;
    for (uint64_t at = 0; (partition = partition_next(rows->view, table, &at));)
        if (partition_match_index(table, x, partition))
            return true;
    return false;
}

static void add_class_index(struct system_rows *rows, const struct cat_object *table,
                            const struct cat_index *x)
{
    system_row_begin(rows);
    system_row_int(rows, "oid", x->oid);
    system_row_text(rows, "relname", x->name);
    system_row_int(rows, "relnamespace", table->namespace_oid);
    system_row_int(rows, "relowner", table->owner);
    system_row_int(rows, "relam", index_method(x));
    system_row_int(rows, "reltablespace", tablespace_shown(rows->view, table));
    add_index_options(rows, x);
    system_row_int(rows, "relfilenode", is_partitioned(table) ? 0 : x->oid);
    system_row_bool(rows, "relhassubclass",
                    system_row_wants(rows, "relhassubclass") && has_index_below(rows, table, x));
    system_rows_add_size(rows, x->schema, !is_partitioned(table),
                         0); /* PostgreSQL counts a metapage. */
    system_row_char(rows, "relpersistence", persistence_of(rows, table));
    system_row_char(rows, "relkind", is_partitioned(table) ? 'I' : 'i');
    system_row_int(rows, "relnatts", x->n_keys + x->n_include);
    system_row_bool(rows, "relispopulated", true);
    system_row_char(rows, "relreplident", 'n');
    const struct cat_object *parent = partition_parent(rows->view, table);
    system_row_bool(rows, "relispartition", parent && partition_match_index(table, x, parent));
}

static char kind_of(const struct cat_object *obj)
{
    if (is_partitioned(obj))
        return 'p';
    return obj->relation->system && obj->oid >= VIEW_OID_FIRST ? 'v' : cat_relkind(obj->relation);
}

static bool is_shared(uint32_t oid)
{
    return oid == 1213 || oid == 1214 || oid == 1260 || oid == 1261 || oid == 1262 || oid == 2396 ||
           oid == 2964;
}

static uint32_t count_checks(const struct cat_relation *r)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < r->n_constraints; i++)
        n += r->constraints[i].kind == 'c';
    return n;
}

static bool has_foreign_keys(const struct cat_relation *r)
{
    for (uint32_t i = 0; i < r->n_constraints; i++)
        if (r->constraints[i].kind == 'f')
            return true;
    return r->n_referenced_by > 0;
}

static void add_partitioning(struct system_rows *rows, const struct cat_object *obj)
{
    uint64_t at = 0;
    struct buf bound = {0};
    if (system_row_wants(rows, "relhassubclass"))
        system_row_bool(rows, "relhassubclass",
                        obj->relation->had_heirs || partition_next(rows->view, obj, &at));
    const struct cat_object *type = catalog_view_object(rows->view, obj->relation->of_type);
    system_row_int(rows, "reloftype", type ? cat_object_type(type) : 0);
    if (!is_partition(obj))
        return;
    partition_put_bound(&obj->relation->partition_bound, &bound);
    system_row_bool(rows, "relispartition", true);
    system_row_text(rows, "relpartbound", buf_text(&bound));
    buf_done(&bound);
}

static void add_class(struct system_rows *rows, const struct cat_object *obj)
{
    const struct cat_relation *r = obj->relation;
    char kind = kind_of(obj);
    system_row_begin(rows);
    system_row_int(rows, "oid", obj->oid);
    system_row_text(rows, "relname", obj->name);
    system_row_int(rows, "relnamespace", obj->namespace_oid);
    system_row_int(rows, "reltype", cat_object_type(system_layout_in(rows->view->pg_version, obj)));
    system_row_int(rows, "relowner", obj->owner);
    system_row_int(rows, "relam", kind == 'r' || kind == 'm' ? AM_HEAP : 0);
    system_row_int(rows, "relfilenode", strchr("vcpf", kind) ? 0 : obj->oid);
    system_rows_add_relation_size(rows, obj, kind);
    system_row_bool(rows, "relhasindex", r->n_indexes > 0);
    system_row_bool(rows, "relisshared", is_shared(obj->oid));
    system_row_int(rows, "reltablespace", tablespace_shown(rows->view, obj));
    system_row_char(rows, "relpersistence", persistence_of(rows, obj));
    system_row_char(rows, "relkind", kind);
    system_row_int(rows, "relnatts", r->n_columns ? r->columns[r->n_columns - 1].attnum : 0);
    system_row_int(rows, "relchecks", count_checks(r));
    const struct cat_object **rules;
    if (system_row_wants(rows, "relhasrules"))
        system_row_bool(rows, "relhasrules",
                        r->view_query || catalog_view_list_attached(rows->view, CLASS_RULE,
                                                                    obj->oid, rows->arena, &rules));
    const struct cat_object **triggers;
    if (system_row_wants(rows, "relhastriggers"))
        system_row_bool(rows, "relhastriggers",
                        has_foreign_keys(r) ||
                            catalog_view_list_attached(rows->view, CLASS_TRIGGER, obj->oid,
                                                       rows->arena, &triggers));
    system_row_bool(rows, "relispopulated", !r->unpopulated);
    system_row_bool(rows, "relrowsecurity", r->row_security);
    system_row_bool(rows, "relforcerowsecurity", r->force_row_security);
    system_row_acl(rows, "relacl", ACL_OF_TABLE, obj->oid, 0);
    system_row_char(rows, "relreplident",
                    r->replica_identity                 ? r->replica_identity
                    : strchr("rmp", kind) && !r->system ? 'd'
                                                        : 'n');
    if (kind == 'r' || kind == 'm') {
        system_row_int(rows, "relfrozenxid", FIRST_XID);
        system_row_int(rows, "relminmxid", FIRST_MULTIXACT_ID);
    }
    add_partitioning(rows, obj);
    add_table_options(rows, obj);
    system_row_int(rows, "reltoastrelid", scoped_option_toast_oid(obj));
    for (uint32_t i = 0; i < r->n_indexes; i++)
        if (system_rows_want_oid(rows, r->indexes[i].oid) &&
            system_rows_want_name(rows, r->indexes[i].name))
            add_class_index(rows, obj, &r->indexes[i]);
}

void make_pg_class(struct system_rows *rows)
{
    visit_relations(rows, true, add_class);
    add_toast_classes(rows);
}

/* ---- pg_attribute ---- */

static void add_type_shape(struct system_rows *rows, uint32_t type_oid)
{
    const struct type_info *t = type_info(type_oid);
    system_row_int(rows, "attlen", t ? t->len : -1);
    system_row_bool(rows, "attbyval", t && t->byval);
    system_row_char(rows, "attalign", t ? t->align : 'i');
    system_row_char(rows, "attstorage", t ? t->storage : 'x');
}

static void add_attribute(struct system_rows *rows, const struct cat_object *obj,
                          const struct cat_column *c)
{
    char zero[1] = "";
    system_row_begin(rows);
    system_row_int(rows, "attrelid", obj->oid);
    system_row_text(rows, "attname", c->name);
    system_row_int(rows, "atttypid",
                   c->dropped ? 0 : public_type_oid(rows->view, cat_column_declared(c)));
    if (c->attnum > 0)
        system_row_default_target(rows, "attstattarget");
    system_row_int(rows, "attnum", c->attnum);
    system_row_int(rows, "attndims", c->ndims);
    system_row_int(rows, "attcacheoff", -1);
    system_row_int(rows, "atttypmod", c->domain_oid ? -1 : c->typmod);
    add_type_shape(rows, c->type_oid);
    system_row_bool(rows, "attnotnull",
                    not_null_is_enforced(c) && (c->not_null || rows->view->pg_version >= PG_18));
    if (c->storage)
        system_row_char(rows, "attstorage", c->storage);
    if (c->compression)
        system_row_char(rows, "attcompression", c->compression);
    if (c->statistics_target)
        system_row_int(rows, "attstattarget", c->statistics_target - 1);
    system_row_bool(rows, "atthasdef", (c->default_expr || c->generated_expr) && !c->dropped);
    system_row_bool(rows, "atthasmissing", c->absent_len > 0);
    char identity = partition_identity_source(rows->view, obj, c)->identity;
    if (identity)
        system_row_char(rows, "attidentity", identity);
    else
        system_row_text(rows, "attidentity", zero);
    /* The clients of version 15 would take the expression of a 'v' column for a default. */
    bool is_virtual = c->is_virtual && rows->view->pg_version >= PG_18;
    system_row_text(rows, "attgenerated", is_virtual ? "v" : c->generated_expr ? "s" : "");
    system_row_bool(rows, "attisdropped", c->dropped);
    system_row_bool(rows, "attislocal", !is_partition(obj) && !c->inherited);
    system_row_int(rows, "attinhcount",
                   c->dropped ? 0 : inherit_count_column(rows->view, obj, c->name));
    system_row_int(rows, "attcollation", c->collation);
    if (c->foreign_options.n)
        system_row_texts(rows, "attfdwoptions", c->foreign_options.items, c->foreign_options.n);
    int32_t granted =
        system_layout_public_attnum(system_layout_in(rows->view->pg_version, obj), c->attnum);
    if (granted > 0 && !c->dropped)
        system_row_acl(rows, "attacl", ACL_OF_TABLE, obj->oid, granted);
}

static void add_index_attributes(struct system_rows *rows, const struct cat_object *obj,
                                 const struct cat_index *x)
{
    const char **names = index_column_names(obj->relation, x, rows->arena);
    for (uint32_t i = 0; i < x->n_keys + x->n_include; i++) {
        struct cat_column c = {.attnum = (int32_t)i + 1};
        struct cat_object index = {.oid = x->oid};
        int32_t attnum = i < x->n_keys ? x->keys[i].attnum : x->include[i - x->n_keys];
        const struct cat_column *of = attnum ? cat_column_at(obj->relation, attnum) : NULL;
        c.name = names[i];
        c.statistics_target = scoped_option_index_target(x, c.attnum) + 1;
        c.type_oid = of ? of->type_oid : x->keys[i].type_oid;
        c.typmod = of ? of->typmod : x->keys[i].typmod;
        c.domain_oid = of ? of->domain_oid : 0;
        c.collation = of ? of->collation : collation_of_key(&x->keys[i]);
        add_attribute(rows, &index, &c);
    }
}

static void add_system_attributes(struct system_rows *rows, const struct cat_object *obj)
{
    static const struct cat_column system_columns[] = {
        {.attnum = -6, .name = "tableoid", .type_oid = TYPE_OID, .typmod = -1, .not_null = true},
        {.attnum = -2, .name = "xmin", .type_oid = TYPE_XID, .typmod = -1, .not_null = true},
    };
    for (size_t i = 0; i < sizeof system_columns / sizeof *system_columns; i++)
        if (kind_of(obj) == 'r')
            add_attribute(rows, obj, &system_columns[i]);
}

static void add_attributes(struct system_rows *rows, const struct cat_object *obj)
{
    if (system_rows_want_oid(rows, obj->oid)) {
        add_system_attributes(rows, obj);
        for (uint32_t i = 0; i < obj->relation->n_columns; i++)
            add_attribute(rows, obj, &obj->relation->columns[i]);
    }
    for (uint32_t i = 0; i < obj->relation->n_indexes; i++)
        if (system_rows_want_oid(rows, obj->relation->indexes[i].oid))
            add_index_attributes(rows, obj, &obj->relation->indexes[i]);
}

void make_pg_attribute(struct system_rows *rows)
{
    visit_relations(rows, true, add_attributes);
}

/* ---- pg_index ---- */

static void add_index_vectors(struct system_rows *rows, const struct cat_object *obj,
                              const struct cat_index *x)
{
    uint32_t n = x->n_keys + x->n_include;
    int64_t *keys = arena_array(rows->arena, int64_t, n + 1),
            *collations = arena_array(rows->arena, int64_t, n + 1);
    int64_t *classes = arena_array(rows->arena, int64_t, n + 1),
            *options = arena_array(rows->arena, int64_t, n + 1);
    for (uint32_t i = 0; i < x->n_keys; i++) {
        const struct cat_column *c =
            x->keys[i].attnum ? cat_column_at(obj->relation, x->keys[i].attnum) : NULL;
        keys[i] = x->keys[i].attnum;
        uint32_t collation = collation_of_key(&x->keys[i]);
        collations[i] = c && (!c->collation || !collation) ? c->collation : collation;
        classes[i] = index_class_oid(x, i);
        options[i] = (x->keys[i].desc ? 1 : 0) | (x->keys[i].nulls_first ? 2 : 0);
    }
    for (uint32_t i = 0; i < x->n_include; i++)
        keys[x->n_keys + i] = x->include[i];
    system_row_ints(rows, "indkey", TYPE_INT2VECTOR, keys, n);
    system_row_ints(rows, "indcollation", TYPE_OIDVECTOR, collations, x->n_keys);
    system_row_ints(rows, "indclass", TYPE_OIDVECTOR, classes, x->n_keys);
    system_row_ints(rows, "indoption", TYPE_INT2VECTOR, options, x->n_keys);
}

/* Several expressions in one node tree: bound texts with commas between read as a row of them. */
static void add_index_expressions(struct system_rows *rows, const struct cat_index *x)
{
    struct buf text = {0};
    for (uint32_t i = 0; i < x->n_keys; i++) {
        if (x->keys[i].attnum)
            continue;
        buf_put_text(&text, text.len ? "\x1f" : "");
        buf_put_text(&text, x->keys[i].expr);
    }
    if (text.len)
        system_row_text(rows, "indexprs", buf_text(&text));
    system_row_text(rows, "indpred", x->predicate);
    buf_done(&text);
}

static void add_indexes(struct system_rows *rows, const struct cat_object *obj)
{
    for (uint32_t i = 0; i < obj->relation->n_indexes; i++) {
        const struct cat_index *x = &obj->relation->indexes[i];
        const struct cat_constraint *c = index_constraint(obj->relation, x);
        system_row_begin(rows);
        system_row_int(rows, "indexrelid", x->oid);
        system_row_int(rows, "indrelid", obj->oid);
        system_row_int(rows, "indnatts", x->n_keys + x->n_include);
        system_row_int(rows, "indnkeyatts", x->n_keys);
        system_row_bool(rows, "indisunique", index_is_unique(obj->relation, x));
        system_row_bool(rows, "indnullsnotdistinct", x->nulls_not_distinct);
        system_row_bool(rows, "indisprimary", x->primary || (c && c->kind == 'p'));
        system_row_bool(rows, "indisexclusion", c && (c->kind == 'x' || c->has_period));
        system_row_bool(rows, "indimmediate", !c || !c->deferrable);
        system_row_bool(rows, "indisclustered", x->clustered);
        system_row_bool(rows, "indisreplident", x->identifies);
        system_row_bool(rows, "indisvalid", partition_index_is_whole(rows->view, obj, x));
        system_row_bool(rows, "indisready", !x->retired);
        system_row_bool(rows, "indislive", !x->retired);
        add_index_vectors(rows, obj, x);
        add_index_expressions(rows, x);
    }
}

void make_pg_index(struct system_rows *rows)
{
    visit_relations(rows, false, add_indexes);
}

/* ---- pg_constraint ---- */

static void add_attnums(struct system_rows *rows, const char *column, const int32_t *attnums,
                        uint32_t n)
{
    int64_t *values = arena_array(rows->arena, int64_t, n + 1);
    for (uint32_t i = 0; i < n; i++)
        values[i] = attnums[i];
    if (n)
        system_row_ints(rows, column, TYPE_INT2_ARRAY, values, n);
}

static void add_equality_operators(struct system_rows *rows, const struct cat_object *obj,
                                   const struct cat_constraint *c)
{
    int64_t *pf = arena_array(rows->arena, int64_t, c->n_columns + 1);
    for (uint32_t i = 0; i < c->n_columns; i++) {
        const struct cat_column *column = cat_column_at(obj->relation, c->columns[i]);
        const struct opclass_info *opclass =
            column ? opclass_default(AM_BTREE, column->type_oid) : NULL;
        pf[i] = opclass ? opclass->eq : 0;
    }
    system_row_ints(rows, "conpfeqop", TYPE_OID_ARRAY, pf, c->n_columns);
    system_row_ints(rows, "conppeqop", TYPE_OID_ARRAY, pf, c->n_columns);
    system_row_ints(rows, "conffeqop", TYPE_OID_ARRAY, pf, c->n_columns);
}

static void add_exclusion_operators(struct system_rows *rows, const struct cat_relation *r,
                                    const struct cat_constraint *c)
{
    int64_t *opers = arena_array(rows->arena, int64_t, c->n_columns + 1);
    for (uint32_t i = 0; i < r->n_indexes; i++)
        for (uint32_t k = 0; r->indexes[i].oid == c->index_oid && k < c->n_columns; k++)
            opers[k] = r->indexes[i].keys[k].oper;
    system_row_ints(rows, "conexclop", TYPE_OID_ARRAY, opers, c->n_columns);
}

/* Iterates over the columns whose NOT NULL constraints the session's catalogs list. */
static const struct cat_column *next_not_null(const struct system_rows *rows,
                                              const struct cat_object *obj,
                                              const struct cat_column *previous)
{
    return rows->view->pg_version >= PG_18 ? not_null_next(obj, previous) : NULL;
}

static void add_constraint(struct system_rows *rows, const struct cat_object *obj,
                           const struct cat_constraint *c)
{
    bool foreign = c->kind == 'f';
    system_row_begin(rows);
    system_row_int(rows, "oid", c->oid);
    system_row_text(rows, "conname", c->name);
    system_row_int(rows, "connamespace", obj->namespace_oid);
    system_row_char(rows, "contype", c->kind);
    system_row_bool(rows, "condeferrable", c->deferrable);
    system_row_bool(rows, "condeferred", c->initially_deferred);
    system_row_bool(rows, "convalidated", c->kind == 'p' || c->kind == 'u' || c->validated);
    system_row_int(rows, obj->type ? "contypid" : "conrelid", obj->oid);
    system_row_int(rows, "conindid", c->index_oid);
    system_row_int(rows, "confrelid", c->ref_table);
    system_row_char(rows, "confupdtype", foreign ? (c->on_update ? c->on_update : 'a') : ' ');
    system_row_char(rows, "confdeltype", foreign ? (c->on_delete ? c->on_delete : 'a') : ' ');
    system_row_char(rows, "confmatchtype", foreign ? (c->match ? c->match : 's') : ' ');
    system_row_bool(rows, "conenforced", !c->not_enforced);
    system_row_bool(rows, "conperiod", c->has_period);
    add_attnums(rows, "conkey", c->columns, c->n_columns);
    if (c->kind == 'n')
        return;
    const struct cat_object *parent = partition_parent(rows->view, obj);
    const struct cat_constraint *above = parent ? partition_match_constraint(obj, c, parent) : NULL;
    system_row_int(rows, "conparentid", above && c->kind != 'c' ? above->oid : 0);
    system_row_bool(rows, "conislocal", !above && !(c->inherited && c->kind == 'c'));
    system_row_int(rows, "coninhcount", inherit_count_constraint(rows->view, obj, c));
    system_row_bool(rows, "connoinherit",
                    !inherit_passes(c) && !c->inherited && !(foreign && is_partitioned(obj)));
    add_attnums(rows, "confkey", c->ref_columns, c->n_ref_columns);
    add_attnums(rows, "confdelsetcols", c->set_columns, c->n_set_columns);
    if (c->kind == 'x' || (c->has_period && !foreign))
        add_exclusion_operators(rows, obj->relation, c);
    if (foreign)
        add_equality_operators(rows, obj, c);
    system_row_text(rows, "conbin",
                    obj->type ? arena_printf(rows->arena, SYSTEM_TREE_DOMAIN "%u */ %s", obj->oid,
                                             c->check_expr)
                              : c->check_expr);
}

static void add_constraints(struct system_rows *rows, const struct cat_object *obj)
{
    for (const struct cat_column *c = NULL; (c = next_not_null(rows, obj, c));) {
        struct cat_constraint not_null = not_null_describe(obj, c);
        uint32_t parent_count = not_null_count_parents(rows->view, obj, c);
        add_constraint(rows, obj, &not_null);
        system_row_bool(rows, "conislocal", !not_null.inherited || !parent_count);
        system_row_int(rows, "coninhcount", parent_count);
        system_row_bool(rows, "connoinherit", not_null.no_inherit);
    }
    for (uint32_t i = 0; obj->relation && i < obj->relation->n_constraints; i++)
        add_constraint(rows, obj, &obj->relation->constraints[i]);
    for (uint32_t i = 0; obj->type && i < obj->type->n_constraints; i++)
        add_constraint(rows, obj, &obj->type->constraints[i]);
}

void make_pg_constraint(struct system_rows *rows)
{
    const struct cat_object *domain;
    visit_relations(rows, false, add_constraints);
    for (uint64_t at = 0; (domain = system_rows_next(rows, CLASS_TYPE, &at));)
        add_constraints(rows, domain);
}

/* ---- pg_attrdef ---- */

static void add_defaults(struct system_rows *rows, const struct cat_object *obj)
{
    for (uint32_t i = 0; i < obj->relation->n_columns; i++) {
        const struct cat_column *c = &obj->relation->columns[i];
        const char *expr = c->generated_expr ? c->generated_expr : c->default_expr;
        if (!expr || c->dropped)
            continue;
        system_row_begin(rows);
        system_row_int(rows, "oid", cat_default_oid(obj, c));
        system_row_int(rows, "adrelid", obj->oid);
        system_row_int(rows, "adnum", c->attnum);
        expr = bound_typed_default(rows->arena, expr, c->type_oid);
        system_row_text(rows, "adbin", default_tree_wrap(rows->arena, expr));
    }
}

void make_pg_attrdef(struct system_rows *rows)
{
    visit_relations(rows, false, add_defaults);
}

/* ---- pg_sequence ---- */

static void add_sequence(struct system_rows *rows, const struct cat_object *obj)
{
    const struct cat_sequence *s = obj->relation->sequence;
    if (!s)
        return;
    system_row_begin(rows);
    system_row_int(rows, "seqrelid", obj->oid);
    system_row_int(rows, "seqtypid", s->type_oid);
    system_row_int(rows, "seqstart", s->start);
    system_row_int(rows, "seqincrement", s->increment);
    system_row_int(rows, "seqmax", s->max);
    system_row_int(rows, "seqmin", s->min);
    system_row_int(rows, "seqcache", s->cache);
    system_row_bool(rows, "seqcycle", s->cycle);
}

void make_pg_sequence(struct system_rows *rows)
{
    visit_relations(rows, false, add_sequence);
}

/* ---- pg_depend ---- */

struct dependency {
    uint32_t class_oid, oid;
    int32_t column;
    uint32_t ref_class, ref_oid;
    int32_t ref_column;
    char kind;
};

static void add_dependency(struct system_rows *rows, const struct dependency *d)
{
    system_row_begin(rows);
    system_row_int(rows, "classid", d->class_oid);
    system_row_int(rows, "objid", d->oid);
    system_row_int(rows, "objsubid", d->column);
    system_row_int(rows, "refclassid", d->ref_class);
    system_row_int(rows, "refobjid",
                   d->ref_class == CLASS_TYPE ? public_type_oid(rows->view, d->ref_oid)
                                              : d->ref_oid);
    system_row_int(rows, "refobjsubid", d->ref_column);
    system_row_char(rows, "deptype", d->kind);
}

/* A row for each column of the table's own that a stored expression names. */
static void add_expression_depends(struct system_rows *rows, const struct cat_object *obj,
                                   struct dependency d, const char *expr)
{
    d.ref_class = CLASS_RELATION;
    d.ref_oid = obj->oid;
    d.kind = 'n';
    for (uint32_t i = 0; expr && i < obj->relation->n_columns; i++) {
        d.ref_column = obj->relation->columns[i].attnum;
        if (bound_uses(expr, d.ref_column))
            add_dependency(rows, &d);
    }
}

static void add_default_depends(struct system_rows *rows, const struct cat_object *obj,
                                const struct cat_column *c)
{
    uint32_t oid = cat_default_oid(obj, c);
    struct dependency own = {
        CLASS_ATTRDEF, oid, 0, CLASS_RELATION, obj->oid, c->attnum, c->generated_expr ? 'i' : 'a'};
    add_dependency(rows, &own);
    add_expression_depends(rows, obj, own, c->generated_expr);
    for (struct stored_ref ref = stored_text_refs(c->default_expr); stored_text_next(&ref);)
        if (ref.kind == STORED_RELATION_CONSTANT && ref.oid >= CATALOG_OID_FIRST &&
            catalog_view_object(rows->view, ref.oid))
            add_dependency(
                rows, &(struct dependency){CLASS_ATTRDEF, oid, 0, CLASS_RELATION, ref.oid, 0, 'n'});
}

/* A foreign key needs the columns it refers to and the index that keeps them unique: pg_restore
 * makes that one first. */
static void add_constraint_depends(struct system_rows *rows, const struct cat_object *obj,
                                   const struct cat_constraint *c)
{
    struct dependency d = {CLASS_CONSTRAINT, c->oid, 0, CLASS_RELATION, obj->oid, 0, 'a'};
    for (uint32_t k = 0; k < c->n_columns; k++) {
        d.ref_column = c->columns[k];
        add_dependency(rows, &d);
    }
    add_expression_depends(rows, obj, d, c->check_expr);
    const struct cat_object *parent = c->index_oid ? partition_parent(rows->view, obj) : NULL;
    const struct cat_constraint *above = parent ? partition_match_constraint(obj, c, parent) : NULL;
    if (above)
        add_dependency(rows, &(struct dependency){CLASS_CONSTRAINT, c->oid, 0, CLASS_CONSTRAINT,
                                                  above->oid, 0, 'P'});
    if (c->kind != 'f')
        return;
    d.kind = 'n';
    d.ref_oid = c->ref_table;
    for (uint32_t k = 0; k < c->n_ref_columns; k++) {
        d.ref_column = c->ref_columns[k];
        add_dependency(rows, &d);
    }
    d.ref_column = 0;
    d.ref_oid = c->index_oid;
    if (d.ref_oid)
        add_dependency(rows, &d);
}

static void add_relation_depends(struct system_rows *rows, const struct cat_object *obj)
{
    const struct cat_relation *r = obj->relation;
    if (r->sequence && r->sequence->owner_table) {
        const struct cat_object *owner = catalog_view_object(rows->view, r->sequence->owner_table);
        const struct cat_column *c =
            owner ? cat_column_at(owner->relation, r->sequence->owner_attnum) : NULL;
        add_dependency(rows,
                       &(struct dependency){CLASS_RELATION, obj->oid, 0, CLASS_RELATION,
                                            r->sequence->owner_table, r->sequence->owner_attnum,
                                            c && c->identity ? 'i' : 'a'});
    }
    for (uint32_t i = 0; i < r->n_columns; i++)
        if (!r->columns[i].dropped && (r->columns[i].default_expr || r->columns[i].generated_expr))
            add_default_depends(rows, obj, &r->columns[i]);
    for (uint32_t i = 0; i < r->n_constraints; i++)
        add_constraint_depends(rows, obj, &r->constraints[i]);
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        const struct cat_index *x = &r->indexes[i];
        if (x->constraint_oid)
            add_dependency(rows, &(struct dependency){CLASS_RELATION, x->oid, 0, CLASS_CONSTRAINT,
                                                      x->constraint_oid, 0, 'i'});
        for (uint32_t k = 0; !x->constraint_oid && k < r->n_columns; k++)
            if (index_uses(x, r->columns[k].attnum))
                add_dependency(rows, &(struct dependency){CLASS_RELATION, x->oid, 0, CLASS_RELATION,
                                                          obj->oid, r->columns[k].attnum, 'a'});
    }
    for (const char *kind = r->view_query ? "ni" : ""; *kind; kind++)
        add_dependency(rows, &(struct dependency){CLASS_RULE, obj->oid, 0, CLASS_RELATION, obj->oid,
                                                  0, *kind});
}

/* Returns true if a stored query names the object, by its marker or as a regclass constant. */
static bool names_object(const char *query, uint32_t oid)
{
    for (struct stored_ref ref = stored_text_refs(query); stored_text_next(&ref);)
        if (ref.oid == oid)
            return true;
    return false;
}

/* The stored dependencies of a view include those of the views that it reads. */
static bool is_used_indirectly(const struct catalog_view *view, const struct cat_relation *r,
                               const struct cat_use *use)
{
    if (names_object(r->view_query, use->named))
        return false;
    /* The inner view may have been replaced since. A composite type can be used without a name. */
    const struct cat_object *used = catalog_view_object(view, use->named);
    if (used && used->relation && used->relation->kind != 'c')
        return true;
    for (uint32_t i = 0; i < r->n_depends; i++) {
        const struct cat_object *inner = catalog_view_object(view, r->depends[i]);
        if (inner && inner->relation && inner->relation->kind == 'v' &&
            names_object(inner->relation->view_query, use->named))
            return true;
    }
    return false;
}

/* A view depends on the columns that it names, and on a whole relation only if it names none.
 * `columns` is filled on its first use. */
static void add_view_use(struct system_rows *rows, const struct cat_object *obj,
                         struct dependency d, struct view_columns *columns)
{
    if (rows->link == SYSTEM_LINK_USED && rows->object != d.ref_oid)
        return;
    if (!columns->read && d.ref_class == CLASS_RELATION)
        find_view_columns(rows, obj, columns);
    d.class_oid = CLASS_RULE;
    for (uint32_t i = 0; i < columns->n_read; i++) {
        if (columns->read[i].relation == d.ref_oid) {
            d.ref_column = columns->read[i].attnum;
            add_dependency(rows, &d);
        }
    }
    if (!d.ref_column)
        add_dependency(rows, &d);
}

static void add_use(struct system_rows *rows, const struct cat_object *obj,
                    const struct cat_use *use, struct view_columns *columns)
{
    const struct cat_object *used = catalog_view_object(rows->view, use->oid);
    uint32_t class_oid = obj->relation ? CLASS_RELATION : object_address_of(obj).class_oid;
    struct dependency d = {class_oid, obj->oid, 0, CLASS_TYPE, use->named, 0, 'n'};
    const struct cat_constraint *key; /* that a view groups by */
    if (!used && catalog_view_constraint(rows->view, use->oid, &key))
        d.ref_class = CLASS_CONSTRAINT;
    else if (!used && !extension_has(use->oid))
        return;
    else if (!used && !type_info(use->named))
        d.ref_class = func_info(use->named) ? CLASS_PROC : CLASS_OPERATOR;
    if (used && use->named == use->oid)
        d.ref_class = used->relation ? CLASS_RELATION : object_address_of(used).class_oid;
    if (use->part == CAT_WHOLE && obj->relation && obj->relation->view_query) {
        if (!is_used_indirectly(rows->view, obj->relation, use))
            add_view_use(rows, obj, d, columns);
        return;
    }
    if (use->part == CAT_COLUMN)
        d.column = (int32_t)use->number;
    if (use->part == CAT_DEFAULT) {
        d.class_oid = CLASS_ATTRDEF;
        d.oid = cat_default_oid(obj, cat_column_at(obj->relation, (int32_t)use->number));
    }
    if (use->part == CAT_CONSTRAINT)
        d.class_oid = CLASS_CONSTRAINT;
    if (use->part == CAT_CONSTRAINT || use->part == CAT_INDEX)
        d.oid = use->number;
    add_dependency(rows, &d);
}

/* An array is part of its type, a row type of its relation; a composite type is the other way. */
static void add_type_depends(struct system_rows *rows, const struct cat_object *obj, uint32_t type)
{
    add_dependency(rows, &(struct dependency){CLASS_TYPE, type | USER_TYPE_ARRAY, 0, CLASS_TYPE,
                                              type, 0, 'i'});
    if (obj->relation && obj->relation->kind == 'c')
        add_dependency(rows,
                       &(struct dependency){CLASS_RELATION, obj->oid, 0, CLASS_TYPE, type, 0, 'i'});
    else if (obj->relation)
        add_dependency(rows,
                       &(struct dependency){CLASS_TYPE, type, 0, CLASS_RELATION, obj->oid, 0, 'i'});
    for (uint32_t i = 0; obj->type && i < obj->type->n_constraints; i++)
        add_dependency(rows, &(struct dependency){CLASS_CONSTRAINT, obj->type->constraints[i].oid,
                                                  0, CLASS_TYPE, type, 0, 'a'});
}

static void add_member_depends(struct system_rows *rows, const struct cat_object *member,
                               const struct cat_object *target)
{
    struct dependency d = {member->class_oid, member->oid, 0,  target->class_oid,
                           target->oid,       0,           'a'};
    add_dependency(rows, &(struct dependency){d.class_oid, d.oid, 0, CLASS_PUBLICATION,
                                              member->uses[0], 0, 'a'});
    add_dependency(rows, &d);
    if (!target->relation)
        return;
    add_expression_depends(rows, target, d, publication_filter(member));
    d.kind = 'n';
    for (d.ref_column = 1; d.ref_column < target->relation->next_attnum; d.ref_column++)
        if (publication_lists_column(member, d.ref_column))
            add_dependency(rows, &d);
}

static void add_object_depends(struct system_rows *rows, const struct cat_object *obj)
{
    const struct cat_object *parent = catalog_view_object(rows->view, obj->parent_oid);
    struct cat_use *uses;
    struct view_columns columns = {0};
    struct object_address own = object_address_of(obj);
    const struct cat_object *extension = extension_of_member(rows->view, obj->oid);
    if (obj->class_oid == CLASS_EXTENSION_MEMBER)
        return;
    if (parent && publication_is_member(obj)) {
        add_member_depends(rows, obj, parent);
        return;
    }
    if (extension)
        add_dependency(rows, &(struct dependency){own.class_oid, own.oid, 0, CLASS_EXTENSION,
                                                  extension->oid, 0, 'e'});
    for (struct extension_depends at = {0}; extension_depends_next(obj, &at);) {
        extension = catalog_extension_named(rows->view, at.extension);
        if (extension)
            add_dependency(rows, &(struct dependency){own.class_oid, at.oid, 0, CLASS_EXTENSION,
                                                      extension->oid, 0, 'x'});
    }
    if (catalog_view_namespace_name(rows->view, obj->namespace_oid))
        add_dependency(rows, &(struct dependency){own.class_oid, own.oid, 0, CLASS_NAMESPACE,
                                                  obj->namespace_oid, 0, 'n'});
    if (cat_object_type(obj))
        add_type_depends(rows, obj, cat_object_type(obj));
    for (const struct cat_column *c = NULL; (c = next_not_null(rows, obj, c));)
        add_dependency(rows, &(struct dependency){CLASS_CONSTRAINT, not_null_describe(obj, c).oid,
                                                  0, own.class_oid, own.oid, c->attnum, 'a'});
    if (parent)
        add_dependency(rows, &(struct dependency){obj->class_oid, obj->oid, 0, parent->class_oid,
                                                  parent->oid, 0, 'a'});
    for (uint32_t i = 0, n = cat_uses_list(obj, rows->arena, &uses); i < n; i++)
        add_use(rows, obj, &uses[i], &columns);
    const struct cat_object *root = find_root_to_dump_first(rows->view, obj);
    if (root)
        add_dependency(rows, &(struct dependency){CLASS_RELATION, obj->oid, 0, CLASS_RELATION,
                                                  root->oid, 0, 'n'});
}

/* Adds all dependencies of an object, unless `seen`, a set of OIDs, has it already. */
static void add_depends_once(struct system_rows *rows, struct hashmap *seen,
                             const struct cat_object *obj)
{
    if (obj && obj->class_oid == CLASS_EXTENSION_MEMBER)
        obj = catalog_view_object(rows->view, obj->parent_oid);
    if (!obj || (obj->relation && obj->relation->system) || role_predefined(obj->oid) ||
        hashmap_get(seen, &obj->oid, sizeof obj->oid))
        return;
    hashmap_put(seen, &obj->oid, sizeof obj->oid, (void *)obj);
    add_object_depends(rows, obj);
    if (obj->relation && obj->namespace_oid != OID_PG_CATALOG)
        add_relation_depends(rows, obj);
}

/* The rows that refer to rows->object come from the object that it is part of, from that object's
 * dependants, and from the tables whose foreign keys refer to it. */
static void add_references(struct system_rows *rows)
{
    const struct catalog_view *view = rows->view;
    const struct cat_object *whole = catalog_view_object(view, rows->object), *obj;
    whole = whole ? whole : find_relation(view, rows->object);
    whole = whole ? whole : catalog_type_object(view, rows->object);
    /* What uses a part of an extension is listed under the extension (dependency.h). */
    uint32_t used[] = {rows->object, whole ? whole->oid : rows->object};
    if (extension_of(rows->object))
        used[1] = extension_number_of(rows->object);
    struct hashmap seen;
    hashmap_init(&seen);
    add_depends_once(rows, &seen, whole);
    for (int i = 0; i < 1 + (used[1] != used[0]); i++)
        for (uint64_t at = 0; !rows->rc && (obj = catalog_view_next_dependant(view, used[i], &at));)
            add_depends_once(rows, &seen, obj);
    for (uint32_t i = 0; whole && whole->relation && i < whole->relation->n_referenced_by; i++)
        add_depends_once(rows, &seen, find_relation(view, whole->relation->referenced_by[i]));
    for (uint64_t at = 0; whole && (obj = distribution_next_member(view, whole, &at));)
        add_depends_once(rows, &seen, obj);
    if (whole && whole->class_oid == CLASS_EXTENSION)
        for (uint64_t at = 0; (obj = catalog_view_next(view, 0, &at));)
            if (extension_depends_next(obj, &(struct extension_depends){0}))
                add_depends_once(rows, &seen, obj);
    hashmap_done(&seen);
    if (whole && whole->class_oid == CLASS_EXTENSION)
        add_extension_members(rows);
}

void make_pg_depend(struct system_rows *rows)
{
    const struct cat_object *obj;
    if (rows->link == SYSTEM_LINK_USED) {
        add_references(rows);
        return;
    }
    for (uint64_t at = 0; !rows->rc && (obj = system_rows_next(rows, 0, &at));)
        add_object_depends(rows, obj);
    visit_relations(rows, false, add_relation_depends);
    if (!rows->object || extension_has(rows->object))
        add_extension_members(rows);
}

/* ---- pg_description ---- */

static void add_description(struct system_rows *rows, uint32_t oid, uint32_t class_oid,
                            int32_t column, const char *text)
{
    system_row_begin(rows);
    system_row_int(rows, "objoid", oid);
    system_row_int(rows, "classoid", class_oid);
    if (column >= 0)
        system_row_int(rows, "objsubid", column);
    system_row_text(rows, "description", text);
}

/* Of a column, an index or a constraint. Those of parts that are gone may still be there. */
static void add_part_description(struct system_rows *rows, const struct cat_object *obj,
                                 const char *comment)
{
    uint32_t at, part = (uint32_t)strtoul(comment, NULL, 10);
    const struct cat_constraint *con;
    const struct cat_column *c =
        part < CATALOG_OID_FIRST ? cat_column_at(obj->relation, (int32_t)part) : NULL;
    const char *eq = strchr(comment, '=');
    if (!eq)
        return;
    if (c && !c->dropped)
        add_description(rows, obj->oid, obj->class_oid, (int32_t)part, eq + 1);
    else if (part == ROW_TYPE_COMMENT_PART)
        add_description(rows, cat_object_type(obj), CLASS_TYPE, 0, eq + 1);
    else if (catalog_view_index_by_oid(rows->view, part, &at))
        add_description(rows, part, CLASS_RELATION, 0, eq + 1);
    else if (catalog_view_constraint(rows->view, part, &con) ||
             catalog_domain_constraint(rows->view, part, &con))
        add_description(rows, part, CLASS_CONSTRAINT, 0, eq + 1);
}

void make_pg_description(struct system_rows *rows)
{
    uint64_t at = 0;
    const struct cat_object *obj;
    while ((obj = system_rows_next(rows, 0, &at))) {
        if (obj->db_oid == 0)
            continue;
        struct object_address own = object_address_of(obj);
        if (obj->comment)
            add_description(rows, own.oid, own.class_oid, 0, obj->comment);
        for (uint32_t i = 0; i < obj->n_column_comments; i++)
            add_part_description(rows, obj, obj->column_comments[i]);
        for (const struct cat_column *c = NULL; (c = next_not_null(rows, obj, c));)
            if (c->null_constraint.comment)
                add_description(rows, not_null_describe(obj, c).oid, CLASS_CONSTRAINT, 0,
                                c->null_constraint.comment);
    }
    if (!rows->object)
        return;
    const char *holder = arena_printf(rows->arena, "%c%u", ACL_OF_LARGE_OBJECT, rows->object);
    for (at = 0; (obj = catalog_view_next_called(rows->view, holder, &at));)
        if (obj->comment && acl_holder_large(obj) && obj->oid != rows->object)
            add_description(rows, rows->object, CLASS_LARGE_OBJECT, 0, obj->comment);
}

void make_pg_shdescription(struct system_rows *rows)
{
    uint64_t at = 0;
    const struct cat_object *obj;
    while ((obj = system_rows_next(rows, 0, &at)))
        if (obj->db_oid == 0 && obj->comment)
            add_description(rows, obj->oid, obj->class_oid, -1, obj->comment);
}
