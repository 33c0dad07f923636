/* ddl_template.c: copies a template database. */
#include "server/schema/ddl_template.h"

#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/codec/catalog_renumber.h"
#include "planner/catalog/database.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/index_kind.h"
#include "planner/catalog/privilege/acl.h"
#include "planner/catalog/role.h"
#include "planner/catalog/tablespace.h"
#include "server/catalog/session_catalog.h"
#include "server/schema/ddl_restore_index.h"
#include "server/schema/rows/ddl_backfill.h"
#include "server/schema/rows/likely_schemas.h"
#include "server/schema/type/ddl_type.h"
#include "server/sequence/sequence.h"
#include "storage/kv_statement_snapshot.h"
#include "types/type/user_type.h"

enum { OID_TEMPLATE1 = 1, TICK_OBJECT = 400 };

static const struct cat_object *next_of(const struct ddl *d, uint32_t db_oid, uint64_t *at)
{
    const struct cat_object *obj;
    while ((obj = catalog_next(d->view->catalog, at)) && obj->db_oid != db_oid)
        ;
    return obj;
}

static bool is_untouched(const struct ddl *d, const struct cat_object *database)
{
    uint64_t at = 0;
    if (database->oid != OID_TEMPLATE1)
        return false;
    const struct cat_object *only = next_of(d, database->oid, &at);
    return only && strcmp(only->name, "public") == 0 && !next_of(d, database->oid, &at);
}

int ddl_find_template(struct ddl *d, const struct ast_list *options, const struct cat_object **out,
                      struct err *err)
{
    const char *name = NULL;
    *out = NULL;
    for (uint32_t i = 0; i < ast_count(options); i++) {
        const struct ast_def_elem *e = ast_to(def_elem, options->items[i]);
        if (strcmp(e->name, "template") == 0 && e->arg)
            name = ddl_text_of(e->arg);
    }
    const struct cat_object *database =
        catalog_view_named(d->view, CLASS_DATABASE, 0, name ? name : "template1");
    if (!database && name && strcmp(name, "template0") != 0)
        return err_set(err, ERR_INVALID_CATALOG_NAME, "template database \"%s\" does not exist",
                       name);
    if (!database || (is_untouched(d, database) && !tablespace_of_database(database)))
        return 0;
    uint32_t oid = database->oid;
    if (!database_attributes_get(database).is_template &&
        !role_acts_as(d->view, d->s->role_oid, database->owner))
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "permission denied to copy database \"%s\"",
                       database->name);
    if (ddl_use_read(d, &oid, 1, err))
        return err->code;
    *out = catalog_view_object(d->view, oid);
    return 0;
}

/* ---- copying ---- */

struct copying {
    struct ddl *d;
    struct intmap numbers;
    uint32_t to_oid;
    uint32_t from_tablespace, to_tablespace; /* Those of the two databases. */
    uint32_t n;
    struct pair {
        /* The original object and its copy. The pair holds a reference to each. */
        const struct cat_object *from, *to;
    } *pairs;
    struct kv_read read;
};

static bool is_temporary(const struct ddl *d, const struct cat_object *obj)
{
    const struct catalog *catalog = d->view->catalog;
    if (session_catalog_find(d->s, obj->oid))
        return true;
    for (; obj; obj = catalog_find(catalog, obj->parent_oid)) {
        const struct cat_object *schema =
            obj->class_oid == CLASS_NAMESPACE ? obj : catalog_find(catalog, obj->namespace_oid);
        if (schema && temp_is_schema_name(schema->name))
            return true;
    }
    return false;
}

/* Collects and locks the objects of the database, and then takes the read snapshot. The objects
 * cannot change afterwards, and the snapshot is newer than all of them. */
static int gather(struct copying *c, uint32_t db_oid, struct err *err)
{
    struct ddl *d = c->d;
    const struct cat_object *obj;
    uint32_t n = 0;
    for (uint64_t at = 0; next_of(d, db_oid, &at);)
        n++;
    uint32_t *oids = arena_array(d->arena, uint32_t, n + 1);
    c->pairs = arena_array(d->arena, struct pair, n + 1);
    for (uint64_t at = 0; (obj = next_of(d, db_oid, &at));) {
        if (is_temporary(d, obj) || obj->class_oid == CLASS_SUBSCRIPTION)
            continue;
        oids[c->n] = obj->oid;
        c->pairs[c->n++].from = cat_object_ref(obj);
    }
    int rc = ddl_use_read(d, oids, c->n, err);
    if (!rc)
        rc = kv_statement_begin(d->task, d->txn, &(struct kv_statement){.reads_other_tables = true},
                                &c->read, NULL, err);
    return rc || d->s->txn.isolation == KV_READ_COMMITTED
               ? rc
               : kv_read_latest(d->task, d->txn, NULL, 0, &c->read, err);
}

static int allocate_oids(struct copying *c, struct err *err)
{
    struct buf oids = {0};
    int rc = 0;
    for (uint32_t i = 0; i < c->n && !rc; i++) {
        const struct cat_object *obj = c->pairs[i].from;
        task_tick(c->d->task, TICK_OBJECT);
        if (!obj->type || !type_is_user_range(obj->oid))
            cat_list_oids(obj, &oids);
        else if (obj->type->kind == 'r')
            rc = ddl_renumber_range(c->d, obj, &c->numbers, err);
    }
    for (size_t at = 0; at < oids.len && !rc; at += 4) {
        uint32_t oid = 0;
        rc = ddl_oid(c->d, &oid, err);
        if (!rc && load_le32(oids.data + at))
            cat_numbers_put(&c->numbers, load_le32(oids.data + at), oid);
    }
    buf_done(&oids);
    return rc;
}

static int put_copy(struct copying *c, struct pair *pair, struct err *err)
{
    struct cat_object *copy;
    task_tick(c->d->task, TICK_OBJECT);
    if (task_check(c->d->task, err) || cat_renumber(&c->numbers, pair->from, &copy, err))
        return err->code;
    copy->db_oid = c->to_oid;
    pair->to = copy;
    /* The new database gets Raft groups of its own. */
    if (copy->relation && copy->relation->schema) {
        copy->relation->schema->groups = NULL;
        if (copy->relation->tablespace == c->from_tablespace)
            copy->relation->tablespace = c->to_tablespace;
        if (ddl_create_storages(c->d, copy, false, err))
            return err->code;
    }
    return ddl_put(c->d, NULL, cat_object_ref(copy), err);
}

static int copy_sequence(struct ddl *d, const struct pair *pair, struct err *err)
{
    struct datum key[] = {datum_i64(pair->from->db_oid), datum_i64(pair->from->oid)};
    struct datum values[2], none[2];
    struct row_update u = {.node = d->s->node,
                           .storage = CATALOG_SEQUENCE,
                           .key = key,
                           .n_key = 2,
                           .column_ids = {3, 4},
                           .n_columns = 2,
                           .options = session_kv_options(d->s),
                           .looks = true};
    bool found, again;
    if (sequence_row_begin(d->task, &u, values, &found, err))
        return err->code;
    row_update_cancel(d->task, &u);
    if (!found)
        return 0;
    if (sequence_row_exclude_unused(d->task, &u, values, err))
        return err->code;
    key[0] = datum_i64(pair->to->db_oid);
    key[1] = datum_i64(pair->to->oid);
    u.looks = false;
    u.within = d->txn;
    int rc = row_update_begin(d->task, &u, none, &found, err);
    return rc ? rc : row_update_end(d->task, &u, values, &again, err);
}

/* An index that runs user-defined code may need settings and the rows of other tables. It stays
 * invalid until all rows are copied, and is then built as in a restore. */
static int postpone_indexes(struct ddl *d, struct pair *pair, struct err *err)
{
    const struct cat_relation *r = pair->to->relation;
    struct cat_object *copy = NULL;
    for (uint32_t i = 0; r && r->schema && i < r->n_indexes; i++) {
        const struct cat_index *x = &r->indexes[i];
        if (!x->valid || !(x->predicate || index_has_expressions(x)) || is_partitioned(pair->to) ||
            !likely_schemas_are_needed(d, pair->to, likely_schemas_part_of(x)))
            continue;
        copy = copy ? copy : cat_object_copy(pair->to);
        copy->relation->indexes[i].valid = false;
    }
    if (!copy)
        return 0;
    int rc = ddl_put(d, pair->to, cat_object_ref(copy), err);
    cat_object_unref(pair->to);
    pair->to = copy;
    return rc;
}

static bool is_postponed(const struct pair *pair, uint32_t position)
{
    return pair->from->relation->indexes[position].valid &&
           !pair->to->relation->indexes[position].valid;
}

static int build_postponed(struct ddl *d, const struct pair *pair, struct err *err)
{
    for (uint32_t i = 0; pair->to->relation && i < pair->to->relation->n_indexes; i++)
        if (is_postponed(pair, i) &&
            ddl_restore_index_build(d, pair->from->db_oid, pair->to->oid, i, err))
            return err->code;
    return 0;
}

static int copy_contents(struct copying *c, const struct pair *pair, struct err *err)
{
    const struct cat_relation *from = pair->from->relation;
    if (from && from->sequence)
        return copy_sequence(c->d, pair, err);
    if (!from || !from->schema)
        return 0;
    struct kv_read read = kv_read_now(c->d->txn, &c->read);
    struct cat_object *table = cat_object_copy(pair->to);
    struct cat_relation *r = table->relation;
    r->n_indexes = 0;
    for (uint32_t i = 0; i < from->n_indexes; i++)
        if (!is_postponed(pair, i))
            r->indexes[r->n_indexes++] = r->indexes[i];
    int rc = ddl_copy_rows(c->d, from, table, &read, &c->numbers, err);
    cat_object_unref(table);
    return rc;
}

int ddl_copy_database(struct ddl *d, uint32_t from_oid, uint32_t to_oid, struct err *err)
{
    struct copying c = {
        .d = d,
        .to_oid = to_oid,
        .from_tablespace = tablespace_of_database(catalog_view_object(d->view, from_oid)),
        .to_tablespace = tablespace_of_database(catalog_view_object(d->view, to_oid))};
    struct err later;
    uint32_t own = d->s->db_oid;
    intmap_init(&c.numbers);
    d->restores_all = true;
    int rc = ddl_switch_database(d, from_oid, err);
    if (!rc)
        rc = gather(&c, from_oid, err);
    if (!rc)
        rc = allocate_oids(&c, err);
    /* Index expressions must find their functions in the new database. */
    if (!rc)
        rc = ddl_switch_database(d, to_oid, err);
    /* Copy collations first, because the key of each copied table records the version of its
     * collation. */
    for (uint32_t i = 0; i < c.n && !rc; i++)
        if (c.pairs[i].from->class_oid == CLASS_COLLATION)
            rc = put_copy(&c, &c.pairs[i], err);
    for (uint32_t i = 0; i < c.n && !rc; i++)
        if (!c.pairs[i].to)
            rc = put_copy(&c, &c.pairs[i], err);
    for (uint32_t i = 0; i < c.n && !rc; i++)
        rc = postpone_indexes(d, &c.pairs[i], err);
    for (uint32_t i = 0; i < c.n && !rc; i++)
        rc = copy_contents(&c, &c.pairs[i], err);
    for (uint32_t i = 0; i < c.n && !rc; i++)
        rc = build_postponed(d, &c.pairs[i], err);
    int back = ddl_switch_database(d, own, rc ? &later : err);
    for (uint32_t i = 0; i < c.n; i++) {
        cat_object_unref(c.pairs[i].from);
        cat_object_unref(c.pairs[i].to);
    }
    intmap_done(&c.numbers);
    return rc ? rc : back;
}
