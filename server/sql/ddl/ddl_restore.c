/* ddl_restore.c: writes the catalog objects and rows of a backup. */
#include "server/sql/ddl/ddl_restore.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/encoding/history.h"
#include "base/mem.h"
#include "base/utf8.h"
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/cluster_setting.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/distribution.h"
#include "planner/catalog/physical.h"
#include "planner/catalog/role.h"
#include "server/sql/ddl/common/ddl_access.h"
#include "server/sql/ddl/ddl_restore_index.h"
#include "server/sql/ddl/ddl_restore_uses.h"
#include "server/sql/ddl/index/ddl_index.h"
#include "server/sql/ddl/rows/ddl_backfill.h"
#include "server/sql/ddl/rows/likely_schemas.h"
#include "server/sql/sequence/sequence.h"
#include "server/sql/session/row_id.h"
#include "storage/kv_schema.h"
#include "storage/tablet/store.h"

enum { VALUES_AT_ONCE = 16384, TICK_OBJECT = 200 };

/* A physical table whose rows are still to be restored. */
struct target {
    const struct kv_schema *schema;
    /* The restored table's uncommitted catalog object, or NULL if the rows belong to one of the
     * catalog's own physical tables. */
    const struct cat_object *table;
    /* The parts of the key if it contains ICU sort keys, otherwise NULL. */
    const struct phys_part *parts;
    /* The collation rules of each key part that contains a sort key. */
    char (*rules)[COLLATOR_RULES_MAX];
};

/* An index that is built after all rows have arrived (ddl_restore_index.h). */
struct late_index {
    uint32_t db_oid, table_oid, position;
    bool calls_routine;
};

struct ddl_restore {
    struct ddl d;
    struct arena arena;
    struct ddl_restore_request wish;
    uint32_t namespace_oid; /* The destination schema of a single-table restore. */
    struct intmap targets; /* Maps the ID of a physical table in the backup to its struct target. */
    struct buf late_indexes; /* An array of struct late_index. */
};

/* ---- preconditions ---- */

static int refuse_used(struct err *err)
{
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "cannot restore a full backup into a cluster in which objects have been created or "
            "dropped");
    return err_hint(
        err, "Start a new cluster with empty directories, or restore a single table with --table.");
}

/* Fails unless no object was ever created or dropped in this cluster. If `within` is not NULL, the
 * OID counter is locked in that transaction. Otherwise it is only read. */
static int check_unused(struct ddl_restore *r, struct kv_txn *within, struct err *err)
{
    struct ddl *d = &r->d;
    struct datum key = datum_i64(CATALOG_COUNTER_OID), next;
    struct row_update u = {.node = d->s->node,
                           .storage = CATALOG_COUNTER,
                           .key = &key,
                           .n_key = 1,
                           .column_ids = {2},
                           .n_columns = 1,
                           .within = within,
                           .options = session_kv_options(d->s),
                           .looks = true};
    bool found;
    if (row_update_begin(d->task, &u, &next, &found, err))
        return err->code;
    row_update_cancel(d->task, &u);
    if (!found || next.u.i64 != CATALOG_OID_FIRST_FREE)
        return refuse_used(err);
    /* The backup may contain one of the objects that every new cluster starts with. If this cluster
     * has dropped that object, it cannot be re-created under the same OID (node_catalog.h,
     * invariant 3). */
    for (size_t i = 0; i < r->wish.objects->entry_count; i++) {
        const struct cat_object *obj = r->wish.objects->entries[i].value;
        if (obj->oid < CATALOG_OID_FIRST_FREE && obj->oid != OID_CLUSTER &&
            !catalog_find(d->view->catalog, obj->oid))
            return refuse_used(err);
    }
    return 0;
}

static int check_name(struct ddl_restore *r, struct err *err)
{
    struct ast_range_var place = {.schema = r->wish.schema, .name = r->wish.name};
    if (!*place.name || place.name[utf8_valid_prefix(place.name, strlen(place.name))])
        return err_set(err, ERR_INVALID_NAME, "the table's new name is empty or not UTF-8");
    int rc = ddl_namespace_for(&r->d, &place, &r->namespace_oid, err);
    if (rc || !ddl_name_taken(&r->d, r->namespace_oid, place.name))
        return rc;
    err_set(err, ERR_DUPLICATE_TABLE, "relation \"%s\" already exists", place.name);
    return err_hint(err, "Specify another name for the restored table with --as.");
}

/* Removes everything from `table` that could refer to another object, such as defaults, checks,
 * foreign keys and inheritance. Columns, NOT NULL, keys and indexes remain. A domain is replaced by
 * its base type. */
static void remove_references(struct cat_object *table)
{
    struct cat_relation *rel = table->relation;
    uint32_t kept = 0;
    for (struct cat_column *c = rel->columns; c < rel->columns + rel->n_columns; c++) {
        c->default_expr = c->generated_expr = NULL;
        c->has_default = c->inherited = false;
        c->identity = 0;
        c->sequence_oid = c->domain_oid = 0;
    }
    for (uint32_t i = 0; i < rel->n_constraints; i++)
        if (rel->constraints[i].kind != 'c' && rel->constraints[i].kind != 'f')
            rel->constraints[kept++] = rel->constraints[i];
    rel->n_constraints = kept;
    rel->n_referenced_by = rel->n_depends = table->n_column_comments = 0;
    table->comment = rel->view_query = NULL;
    rel->unpopulated = false;
    table->parent_oid = rel->partition_bound.n = rel->n_parents = rel->of_type = 0;
    rel->colocated_with = 0;
    if (rel->distribution_inferred)
        distribution_leave_family(rel);
}

static int check_table(struct ddl_restore *r, struct err *err)
{
    if (is_partitioned(r->wish.table)) {
        session_unsupported(err, "restoring a partitioned table by itself");
        return err_hint(err, "Restore its partitions instead, which contain the rows.");
    }
    struct cat_object *table = cat_object_copy(r->wish.table);
    remove_references(table);
    int rc = ddl_restore_check_uses(&r->d, r->wish.objects, table, err);
    cat_object_unref(table);
    return rc ? rc : check_name(r, err);
}

int ddl_restore_open(struct task *task, struct session *s, const struct ddl_restore_request *wish,
                     struct ddl_restore **out, struct err *err)
{
    if (s->txn.read_only)
        return err_set(err, ERR_READ_ONLY_SQL_TRANSACTION,
                       "cannot restore in a read-only transaction");
    struct ddl_restore *r = mem_zalloc(1, sizeof *r);
    arena_init(&r->arena, &s->account);
    intmap_init(&r->targets);
    r->d = (struct ddl){.task = task, .s = s, .arena = &r->arena, .restores_all = !wish->table};
    r->wish = *wish;
    r->wish.schema = arena_strdup(&r->arena, wish->schema);
    r->wish.name = arena_strdup(&r->arena, wish->name);
    s->txn.isolation = KV_READ_COMMITTED;
    s->txn.ran_statement = true;
    int rc = ddl_begin(&r->d, err);
    if (!rc)
        rc = wish->table ? check_table(r, err) : check_unused(r, NULL, err);
    if (rc)
        ddl_restore_close(r);
    else
        *out = r;
    return rc;
}

void ddl_restore_close(struct ddl_restore *r)
{
    intmap_done(&r->targets);
    buf_done(&r->late_indexes);
    ddl_done(&r->d);
    free(r);
}

/* ---- objects ---- */

static void note_collated_key(struct ddl_restore *r, struct target *t)
{
    struct phys_part *parts;
    uint32_t n = phys_key(t->table->relation, NULL, &r->arena, &parts);
    for (uint32_t k = 0; k < n; k++) {
        if (!parts[k].collation)
            continue;
        if (!t->parts)
            t->rules = arena_alloc(&r->arena, n * sizeof *t->rules);
        t->parts = parts;
        collation_rules(r->d.view, parts[k].collation, t->rules[k]);
    }
}

static void add_target(struct ddl_restore *r, storage_id id, const struct cat_object *table)
{
    struct target *t = arena_new(&r->arena, struct target);
    *t = (struct target){.schema = table ? table->relation->schema : catalog_storage_schema(id),
                         .table = table};
    if (table)
        note_collated_key(r, t);
    intmap_put(&r->targets, id, t);
}

bool ddl_restore_is_temporary(const struct intmap *objects, const struct cat_object *obj)
{
    const struct cat_object *schema = intmap_get(objects, obj->namespace_oid);
    return schema && temp_is_schema_name(schema->name);
}

static int put_object(struct ddl_restore *r, struct cat_object *take_obj, struct err *err)
{
    task_tick(r->d.task, TICK_OBJECT);
    if (take_obj->relation && take_obj->relation->schema) {
        storage_id id = take_obj->relation->schema->id;
        take_obj->relation->schema->groups = NULL; /* They are those of another cluster. */
        if (ddl_create_storages(&r->d, take_obj, false, err)) {
            cat_object_unref(take_obj);
            return err->code;
        }
        if (r->wish.table || !ddl_restore_is_temporary(r->wish.objects, take_obj))
            add_target(r, id, take_obj);
    }
    return ddl_put(&r->d, NULL, take_obj, err);
}

static bool has_collated_keys(const struct cat_object *obj)
{
    const struct cat_relation *rel = obj->relation;
    for (uint32_t i = 0; rel && i < rel->n_indexes; i++)
        for (uint32_t k = 0; k < rel->indexes[i].n_keys; k++)
            if (collation_orders_key(&rel->indexes[i].keys[k]))
                return true;
    return false;
}

/* Stores the tables whose keys have ICU collations, after all other objects. Such a key records the
 * version of its collation, and the collation is visible only in a catalog view of the table's own
 * database. */
static int put_collated_tables(struct ddl_restore *r, struct err *err)
{
    const struct intmap *objects = r->wish.objects;
    uint32_t own = r->d.s->db_oid;
    struct err later;
    int rc = 0;
    for (size_t i = 0; !rc && i < objects->entry_count; i++) {
        const struct cat_object *obj = objects->entries[i].value;
        if (has_collated_keys(obj) && !(rc = ddl_switch_database(&r->d, obj->db_oid, err)))
            rc = put_object(r, cat_object_copy(obj), err);
    }
    int back = ddl_switch_database(&r->d, own, rc ? &later : err);
    return rc ? rc : back;
}

/* Stores all objects of a whole-cluster backup. The cluster's initial objects are dropped first,
 * because the backup may use their names for other objects. */
static int put_cluster(struct ddl_restore *r, struct err *err)
{
    struct ddl *d = &r->d;
    const struct catalog *first = d->view->catalog;
    const struct intmap *objects = r->wish.objects;
    const struct cat_object *obj;
    int rc = 0;
    for (uint64_t at = 0; !rc && (obj = catalog_next(first, &at));)
        if (!intmap_get(objects, obj->oid))
            rc = ddl_lock_object(d, obj->oid, KV_ACCESS_EXCLUSIVE, err);
    if (!rc)
        rc = check_unused(r, d->txn, err);
    for (uint64_t at = 0; !rc && (obj = catalog_next(first, &at));)
        rc = obj->oid == OID_CLUSTER ? 0 : ddl_put(d, obj, NULL, err);
    for (size_t i = 0; !rc && i < objects->entry_count; i++) {
        obj = objects->entries[i].value;
        if (obj->oid == OID_CLUSTER)
            rc = ddl_restore_system(d, obj, err);
        else if (!has_collated_keys(obj))
            rc = put_object(r, cat_object_copy(obj), err);
    }
    if (!rc)
        rc = put_collated_tables(r, err);
    add_target(r, CATALOG_COUNTER, NULL);
    add_target(r, CATALOG_SEQUENCE, NULL);
    return rc;
}

/* Returns the constraint of the restored index `x`, or NULL. Constraints that already have a name
 * are skipped, because they have been given a new OID, which might equal the OID that `x` still has
 * from the backup. */
static struct cat_constraint *find_constraint(struct cat_relation *rel, const struct cat_index *x)
{
    for (uint32_t i = 0; i < rel->n_constraints; i++)
        if (!*rel->constraints[i].name && rel->constraints[i].oid == x->constraint_oid)
            return &rel->constraints[i];
    return NULL;
}

/* Assigns a new OID and name to the index `x` and to its constraint, if it has one. */
static int reassign_index(struct ddl *d, struct cat_object *table, struct cat_index *x,
                          struct err *err)
{
    struct cat_constraint *c = find_constraint(table->relation, x);
    const char *label = x->primary ? "pkey" : !c ? "idx" : c->kind == 'x' ? "excl" : "key";
    x->name = arena_strdup(table->arena, ddl_name_index(d, table, x, label));
    if (ddl_oid(d, &x->oid, err) || (c && ddl_oid(d, &c->oid, err)))
        return err->code;
    if (c) {
        c->name = x->name;
        c->index_oid = x->oid;
        x->constraint_oid = c->oid;
    }
    return 0;
}

/* Returns this cluster's role with the name of the table's owner in the backup, or NULL. */
static const struct cat_object *find_owner(const struct ddl_restore *r)
{
    uint32_t oid = r->wish.table->owner;
    const struct cat_object *then = intmap_get(r->wish.objects, oid);
    if (!then)
        return role_predefined(oid);
    return catalog_view_named(r->d.view, CLASS_ROLE, 0, then->name);
}

/* A domain's checks and a cast to a stored type can call functions too. */
static bool calls_routine(struct ddl *d, const struct cat_object *table, const struct cat_index *x)
{
    return (x->predicate || index_has_expressions(x)) &&
           likely_schemas_are_needed(d, table, likely_schemas_part_of(x));
}

/* Omits, with a warning, the indexes whose expressions use user-defined functions or types. This is
 * for a table whose owner no longer exists. Index expressions run as the table's owner, now and in
 * every later REINDEX, and they must not end up running as the restoring superuser. */
static void leave_out_computed_indexes(struct ddl *d, struct cat_object *table)
{
    struct cat_relation *rel = table->relation;
    for (uint32_t i = rel->n_indexes; i-- > 0;) {
        const struct cat_index *x = &rel->indexes[i];
        uint32_t kept = 0;
        if (!calls_routine(d, table, x))
            continue;
        session_notice(d->s, "WARNING", ERR_INSUFFICIENT_PRIVILEGE,
                       "index \"%s\" was not restored: it uses user-defined functions or types, "
                       "and the role that owned the table does not exist",
                       x->name);
        for (uint32_t k = 0; k < rel->n_constraints; k++)
            if (rel->constraints[k].oid != x->constraint_oid)
                rel->constraints[kept++] = rel->constraints[k];
        rel->n_constraints = kept;
        rel->n_indexes--;
        memmove(&rel->indexes[i], &rel->indexes[i + 1], (rel->n_indexes - i) * sizeof *x);
    }
}

static int put_table(struct ddl_restore *r, struct err *err)
{
    struct ddl *d = &r->d;
    struct cat_object *table = cat_object_copy(r->wish.table);
    struct cat_relation *rel = table->relation;
    const struct cat_object *owner = find_owner(r);
    table->db_oid = d->s->db_oid;
    table->owner = owner ? owner->oid : d->s->role_oid;
    table->n_acls = 0;
    table->namespace_oid = r->namespace_oid;
    table->name = arena_strdup(table->arena, r->wish.name);
    remove_references(table);
    if (!owner)
        leave_out_computed_indexes(d, table);
    for (uint32_t i = 0; i < rel->n_constraints; i++)
        rel->constraints[i].name = "";
    for (uint32_t i = 0; i < rel->n_indexes; i++)
        rel->indexes[i].name = "";
    int rc = ddl_oid(d, &table->oid, err);
    for (uint32_t i = 0; !rc && i < rel->n_indexes; i++)
        rc = reassign_index(d, table, &rel->indexes[i], err);
    if (!rc)
        return put_object(r, table, err);
    cat_object_unref(table);
    return rc;
}

int ddl_restore_begin(struct ddl_restore *r, struct err *err)
{
    return r->wish.table ? put_table(r, err) : put_cluster(r, err);
}

/* ---- rows ---- */

static int fail_rows(storage_id id, const char *what, struct err *err)
{
    return err_set(err, ERR_DATA_CORRUPTED, "rows of physical table %llu in the backup %s",
                   (unsigned long long)id, what);
}

/* Recomputes a row's key from `values`, which are in schema order. This is needed because the
 * collation sort keys in a backup may come from another version of ICU, whatever version the backup
 * records. `suffix` is 0 except when called by write_duplicate. */
static int compute_key(const struct target *t, const struct datum *values, uint32_t suffix,
                       struct arena *arena, struct bytes_view *out, struct err *err)
{
    struct buf key = {0}, sort_key = {0};
    int rc = 0;
    for (uint32_t k = 0; !rc && k < t->schema->n_key; k++) {
        const struct phys_part *p = &t->parts[k];
        struct key_part part = kv_schema_key_part(t->schema, k);
        struct datum value = values[t->schema->key[k].column];
        if (p->collation) {
            value = values[kv_schema_column(t->schema, (uint32_t)p->attnum)];
            buf_reset(&sort_key);
            rc = value.null ? err_set(err, ERR_DATA_CORRUPTED,
                                      "a row of table \"%s\" in the backup has no primary key",
                                      t->table->name)
                            : collator_put_stored_key(t->rules[k], p->sort_version, p->type,
                                                      &value.u.bytes, &sort_key, err);
            if (suffix)
                buf_printf(&sort_key, "%c%u", 0, suffix);
            value = datum_bytes(sort_key.data, (uint32_t)sort_key.len);
        }
        if (!rc)
            key_append(&key, &part, &value);
    }
    if (!rc)
        *out = view_copy(arena, key.data, (uint32_t)key.len);
    buf_done(&key);
    buf_done(&sort_key);
    return rc;
}

/* Replaces the key of a row whose hidden ID this cluster may generate again (resharding.md, H3). */
static void renew_row_id(struct sql_node *node, const struct kv_schema *schema,
                         const struct datum *values, struct arena *arena, struct bytes_view *key)
{
    uint64_t id = (uint64_t)values[schema->key[0].column].u.i64;
    if (!row_id_may_recur(store_hlc(node->store), id))
        return;
    uint32_t bucket = (uint32_t)(id >> KEY_ROW_ID_BUCKET_SHIFT) % KEY_BUCKETS;
    struct datum renewed =
        datum_i64((int64_t)session_row_id_in_bucket(node, bucket, schema->n_shards));
    struct key_part part = kv_schema_key_part(schema, 0);
    struct buf bytes = {0};
    key_append(&bytes, &part, &renewed);
    *key = view_copy(arena, bytes.data, (uint32_t)bytes.len);
    buf_done(&bytes);
}

/* Decodes the next batch of row versions from the backup into `write`, using the columns of its
 * schema. */
static int take_rows(struct ddl *d, const struct target *t, storage_id id,
                     struct buf_reader *versions, struct arena *arena, struct kv_write *write,
                     struct err *err)
{
    static const char misfit[] = "do not match the table definition";
    const struct kv_schema *schema = write->schema;
    struct task *task = d->task;
    uint32_t rows_max = 1 + VALUES_AT_ONCE / (schema->n_columns + 16u), n_values = 0;
    struct bytes_view *keys = arena_array(arena, struct bytes_view, rows_max);
    struct vec *columns = arena_array(arena, struct vec, schema->n_columns);
    struct datum *values = arena_array(arena, struct datum, schema->n_columns);
    uint32_t *places = arena_array(arena, uint32_t, schema->n_columns);
    struct history_version v;
    for (uint32_t c = 0; c < schema->n_columns; c++) {
        if (kv_schema_is_key(schema, c))
            continue;
        vec_alloc(&columns[n_values], schema->columns[c].kind, rows_max, arena);
        columns[n_values].dec_scale = schema->columns[c].dec_scale;
        places[n_values++] = c;
    }
    write->keys = keys;
    write->columns = columns;
    while (write->n_rows < rows_max && history_take(versions, &v)) {
        if (v.kind != HISTORY_PUT ||
            !kv_schema_row_decode(schema, v.key, (uint32_t)v.key_len, v.row, (uint32_t)v.row_len,
                                  values, arena))
            return fail_rows(id, misfit, err);
        for (uint32_t i = 0; i < n_values; i++) {
            const struct datum *value = &values[places[i]];
            if (!value->null && value->kind != columns[i].kind)
                return fail_rows(id, misfit, err);
            vec_put_slowly(task, &columns[i], write->n_rows, value, arena);
        }
        keys[write->n_rows] = view_of(v.key, (uint32_t)v.key_len);
        if (t->parts && compute_key(t, values, 0, arena, &keys[write->n_rows], err))
            return err->code;
        if (t->table && t->table->relation->hidden_rowid)
            renew_row_id(d->s->node, schema, values, arena, &keys[write->n_rows]);
        write->n_rows++;
        task_tick(task, schema->n_columns);
    }
    return versions->bad ? fail_rows(id, misfit, err) : 0;
}

/* Stores a row whose collated key is already taken. This can happen if an earlier release let a
 * duplicate in, or if this version of ICU treats two strings as equal that another did not. The row
 * gets a sort key with a suffix that no real string produces. It is thus not lost, and
 * cairn_check() reports it. */
static int write_duplicate(struct ddl *d, const struct target *t, const struct kv_write *all,
                           uint32_t row, struct arena *arena, struct err *err)
{
    const struct kv_schema *schema = t->schema;
    struct datum *values = arena_array(arena, struct datum, schema->n_columns);
    struct vec *columns = arena_array(arena, struct vec, schema->n_columns);
    uint8_t result = KV_ROW_EXISTS;
    struct bytes_view key;
    struct kv_write one = *all;
    if (bug_if(!kv_schema_row_decode(schema, view_data(&all->keys[row]), all->keys[row].len, NULL,
                                     0, values, arena),
               err))
        return err->code;
    for (uint32_t c = 0, n = 0; c < schema->n_columns; c++) {
        if (kv_schema_is_key(schema, c))
            continue;
        values[c] = vec_datum(&all->columns[n], row);
        vec_alloc(&columns[n], schema->columns[c].kind, 1, arena);
        columns[n].dec_scale = schema->columns[c].dec_scale;
        vec_put_slowly(d->task, &columns[n++], 0, &values[c], arena);
    }
    one.n_rows = 1;
    one.keys = &key;
    one.columns = columns;
    for (uint32_t suffix = 1; result == KV_ROW_EXISTS; suffix++)
        if (compute_key(t, values, suffix, arena, &key, err) ||
            kv_bulk_write(d->task, d->txn, &one, &result, err))
            return err->code;
    return 0;
}

static int write_duplicates(struct ddl *d, const struct target *t, const struct kv_write *all,
                            const uint8_t *results, struct arena *arena, struct err *err)
{
    session_notice(d->s, "WARNING", ERR_UNIQUE_VIOLATION,
                   "table \"%s\" has rows with duplicate primary keys: run \"cairnctl check\"",
                   t->table->name);
    for (uint32_t i = 0; i < all->n_rows; i++)
        if (results[i] == KV_ROW_EXISTS && write_duplicate(d, t, all, i, arena, err))
            return err->code;
    return 0;
}

static int write_rows(struct ddl *d, const struct target *t, storage_id id,
                      struct buf_reader *versions, struct arena *arena, struct err *err)
{
    struct kv_write write = {
        .schema = t->schema, .op = t->table ? KV_INSERT : KV_PUT, .read_ts = HLC_MAX};
    if (take_rows(d, t, id, versions, arena, &write, err))
        return err->code;
    uint8_t *results = arena_array(arena, uint8_t, write.n_rows);
    int rc = t->table ? kv_bulk_write(d->task, d->txn, &write, results, err)
                      : kv_write(d->task, d->txn, &write, results, err);
    if (!rc && memchr(results, KV_ROW_EXISTS, write.n_rows))
        return t->parts ? write_duplicates(d, t, &write, results, arena, err)
                        : fail_rows(id, "have duplicate keys", err);
    return rc;
}

int ddl_restore_rows(struct ddl_restore *r, storage_id id, struct buf_reader *versions,
                     struct err *err)
{
    const struct target *t = intmap_get(&r->targets, id);
    int rc = 0;
    if (!t)
        return fail_rows(id, "were not expected", err);
    while (!rc && buf_reader_left(versions)) {
        struct arena arena;
        arena_init(&arena, &r->d.s->account);
        rc = write_rows(&r->d, t, id, versions, &arena, err);
        arena_done(&arena);
    }
    return rc;
}

/* Builds the valid secondary indexes of `table`. Those that evaluate expressions are marked as
 * invalid and queued instead. */
static int fill_indexes(struct ddl_restore *r, const struct cat_object *table, struct err *err)
{
    struct cat_object *copy = NULL;
    for (uint32_t i = 0; i < table->relation->n_indexes; i++) {
        const struct cat_index *x = &table->relation->indexes[i];
        if (x->primary || !x->valid || is_partitioned(table))
            continue;
        if (x->predicate || index_has_expressions(x)) {
            struct late_index late = {table->db_oid, table->oid, i, calls_routine(&r->d, table, x)};
            buf_put(&r->late_indexes, &late, sizeof late);
            copy = copy ? copy : cat_object_copy(table);
            copy->relation->indexes[i].valid = false;
        } else if (ddl_fill_index(&r->d, table, x, err)) {
            cat_object_unref(copy);
            return err->code;
        }
    }
    return copy ? ddl_put(&r->d, table, copy, err) : 0;
}

static int fill_late_indexes(struct ddl_restore *r, bool with_routines, struct err *err)
{
    struct session *s = r->d.s;
    char own_name[sizeof s->database];
    struct late_index late;
    int rc = 0;
    memcpy(own_name, s->database, sizeof own_name);
    for (size_t at = 0; !rc && at < r->late_indexes.len; at += sizeof late) {
        memcpy(&late, r->late_indexes.data + at, sizeof late);
        if (late.calls_routine != with_routines)
            continue;
        const struct cat_object *db = catalog_view_object(r->d.view, late.db_oid);
        (void)snprintf(s->database, sizeof s->database, "%s", db ? db->name : "");
        rc = ddl_switch_database(&r->d, late.db_oid, err);
        if (!rc)
            rc = ddl_restore_index_build(&r->d, late.db_oid, late.table_oid, late.position, err);
    }
    memcpy(s->database, own_name, sizeof own_name);
    return rc;
}

/* Indexes are built inside their table's database, where their expressions find the operators of
 * extensions and the objects that their functions refer to. */
int ddl_restore_index(struct ddl_restore *r, storage_id id, struct err *err)
{
    const struct target *t = intmap_remove(&r->targets, id);
    uint32_t own = r->d.s->db_oid;
    struct err later;
    int rc = 0;
    if (!t)
        return fail_rows(id, "were not expected", err);
    if (t->table && !(rc = ddl_switch_database(&r->d, t->table->db_oid, err)))
        rc = fill_indexes(r, t->table, err);
    /* Routines run last, so that their queries can use the other indexes. */
    if (!rc && !r->targets.count && !(rc = fill_late_indexes(r, false, err)))
        rc = fill_late_indexes(r, true, err);
    int back = ddl_switch_database(&r->d, own, rc ? &later : err);
    return rc ? rc : back;
}

int ddl_restore_check_whole(const struct ddl_restore *r, struct err *err)
{
    for (size_t i = 0; i < r->targets.entry_count; i++)
        if (r->targets.entries[i].value)
            return fail_rows(r->targets.entries[i].key, "were not received", err);
    return 0;
}
