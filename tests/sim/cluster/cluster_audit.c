/* cluster_audit.c: consistency checks of a simulated node's catalog, tablets, locks and indexes. */
#include "tests/sim/cluster/cluster_audit.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/hash.h"
#include "base/runtime/core.h"
#include "planner/catalog/physical.h"
#include "server/catalog/catalog_store.h"
#include "server/catalog/node_catalog.h"
#include "server/lock/object_lock.h"
#include "server/node/node.h"
#include "storage/tablet/place.h"
#include "storage/tablet/store.h"

enum { PATIENCE_MS = 60000, PAUSE_MS = 250 };

struct view {
    struct task *task;
    struct node *node;
    struct arena arena;
    struct catalog *stored;
    struct store_group_status *groups;
    size_t n_groups;
    struct intmap *sums;
    char *fault;
};

static void report_failure(struct view *v, const char *fmt, ...)
    __attribute__((format(printf, 2, 3)));
static void report_failure(struct view *v, const char *fmt, ...)
{
    if (*v->fault)
        return;
    va_list args;
    va_start(args, fmt);
    vsnprintf(v->fault, sizeof((struct cluster_audit *)0)->fault, fmt, args);
    va_end(args);
}

static const struct cat_relation *stored_table(const struct cat_object *o)
{
    return o->relation && o->relation->schema ? o->relation : NULL;
}

/* ---- the catalog ---- */

static bool are_equal(const struct cat_object *a, const struct cat_object *b)
{
    struct buf one = {0}, other = {0};
    cat_object_encode(a, &one);
    cat_object_encode(b, &other);
    bool equal = one.len == other.len && memcmp(one.data, other.data, one.len) == 0;
    buf_done(&one);
    buf_done(&other);
    return equal;
}

static void compare_catalogs(struct view *v, const struct catalog *known)
{
    uint64_t at = 0;
    for (const struct cat_object *o; (o = catalog_next(v->stored, &at));) {
        const struct cat_object *own = catalog_find(known, o->oid);
        if (!own)
            report_failure(v, "it does not know %s", o->name);
        else if (!are_equal(o, own))
            report_failure(v, "it knows another version of %s", o->name);
    }
    at = 0;
    for (const struct cat_object *o; (o = catalog_next(known, &at));)
        if (!catalog_find(v->stored, o->oid))
            report_failure(v, "it knows %s, which was dropped", o->name);
}

static bool lists(const struct cat_relation *r, uint32_t oid)
{
    for (uint32_t i = 0; i < r->n_referenced_by; i++)
        if (r->referenced_by[i] == oid)
            return true;
    return false;
}

static bool refers(const struct cat_relation *r, uint32_t oid)
{
    for (uint32_t i = 0; i < r->n_constraints; i++)
        if (r->constraints[i].kind == 'f' && r->constraints[i].ref_table == oid)
            return true;
    return false;
}

/* Checks that both ends of each foreign key refer to each other, and that the tables of each view
 * exist. */
static void check_references(struct view *v)
{
    uint64_t at = 0;
    for (const struct cat_object *o, *other; (o = catalog_next(v->stored, &at));) {
        const struct cat_relation *r = o->relation;
        for (uint32_t k = 0; r && k < r->n_constraints; k++) {
            if (r->constraints[k].kind != 'f')
                continue;
            other = catalog_find(v->stored, r->constraints[k].ref_table);
            if (!other || !other->relation || !lists(other->relation, o->oid))
                report_failure(v, "%s of %s refers to %s", r->constraints[k].name, o->name,
                               other ? "a table that does not know it" : "no table");
        }
        for (uint32_t k = 0; r && k < r->n_referenced_by; k++) {
            other = catalog_find(v->stored, r->referenced_by[k]);
            if (!other || !other->relation || !refers(other->relation, o->oid))
                report_failure(v, "%s believes that %s refers to it", o->name,
                               other ? other->name : "a dropped table");
        }
        for (uint32_t k = 0; r && k < r->n_depends; k++)
            if (r->depends[k] >= CATALOG_OID_FIRST && !catalog_find(v->stored, r->depends[k]))
                report_failure(v, "view %s reads a dropped table", o->name);
    }
}

/* ---- tablets ---- */

static const struct store_tablet_status *find_tablet(const struct store_group_status *g,
                                                     uint64_t storage, uint32_t shard)
{
    for (uint32_t i = 0; i < g->n_tablets; i++)
        if (g->tablets[i].storage == storage && g->tablets[i].shard == shard)
            return &g->tablets[i];
    return NULL;
}

static void check_storage(struct view *v, const char *name, const struct kv_schema *schema)
{
    for (size_t i = 0; i < v->n_groups; i++)
        for (uint32_t shard = 0; shard < schema->n_shards; shard++) {
            const struct store_group_status *g = &v->groups[i];
            const struct store_tablet_status *t = find_tablet(g, schema->id, shard);
            if (!t && schema->groups[shard] != g->group_id)
                continue;
            if (!t)
                report_failure(v, "%s has no tablet for shard %u in group %u", name, shard,
                               g->group_id);
            else if (t->version != schema->version)
                report_failure(v, "%s has version %u in the catalog, its tablet in group %u has %u",
                               name, schema->version, g->group_id, t->version);
        }
}

static bool is_named(const struct view *v, uint64_t storage)
{
    uint64_t at = 0;
    for (const struct cat_object *o; (o = catalog_next(v->stored, &at));) {
        const struct cat_relation *r = stored_table(o);
        if (r && r->schema->id == storage)
            return true;
        for (uint32_t k = 0; r && k < r->n_indexes; k++)
            if (r->indexes[k].schema->id == storage)
                return true;
    }
    return storage < CATALOG_STORAGE_FIRST;
}

static void check_tablets(struct view *v)
{
    uint64_t at = 0;
    for (const struct cat_object *o; (o = catalog_next(v->stored, &at));) {
        const struct cat_relation *r = stored_table(o);
        if (!r)
            continue;
        check_storage(v, o->name, r->schema);
        for (uint32_t k = phys_primary(r) ? 1 : 0; k < r->n_indexes; k++)
            check_storage(v, r->indexes[k].name, r->indexes[k].schema);
    }
    for (size_t i = 0; i < v->n_groups; i++)
        for (uint32_t k = 0; k < v->groups[i].n_tablets; k++)
            if (!is_named(v, v->groups[i].tablets[k].storage))
                report_failure(v, "group %u has a tablet of storage %llu, which nothing names",
                               v->groups[i].group_id,
                               (unsigned long long)v->groups[i].tablets[k].storage);
}

/* ---- locks ---- */

/* Checks that no locks remain, since all clients are idle. Reading other cores' state is safe
 * because the simulator is single-threaded. */
static void check_locks(struct view *v)
{
    struct sql_node *sql = &v->node->sql;
    if (object_marks_any(&sql->locks->marks))
        report_failure(v, "a table is marked for somebody who has ended");
    for (uint32_t i = 0; i < v->node->runtime->core_count; i++)
        list_each(struct session, s, &sql_core_of(v->node->runtime->cores[i])->sessions, link)
        {
            if (object_lock_count(s))
                report_failure(v, "an idle session has %u table locks", object_lock_count(s));
        }
    for (size_t i = 0; i < v->n_groups; i++) {
        const char *what = cluster_audit_group(sql->kv, v->groups[i].group_id);
        if (what)
            report_failure(v, "group %u still has %s", v->groups[i].group_id, what);
    }
}

/* ---- rows ---- */

struct rows {
    /* The row count, and the sum of the row hashes, which does not depend on row order. */
    uint64_t n, sum;
};

static void add_rows(const struct batch *b, struct buf *bytes, struct rows *rows)
{
    for (uint32_t i = 0; i < batch_count(b); i++) {
        buf_reset(bytes);
        for (uint32_t k = 0; k < b->n_cols; k++) {
            struct datum value = vec_datum(&b->cols[k], batch_row(b, i));
            key_append(bytes, &(struct key_part){.kind = value.kind, .dec_scale = -1}, &value);
        }
        rows->n++;
        rows->sum += hash_bytes(bytes->data, bytes->len, 1);
    }
}

static int read_rows(struct view *v, struct kv_txn *txn, const struct kv_read *read,
                     const struct kv_schema *schema, const uint32_t *columns, uint32_t n_columns,
                     struct rows *rows, struct err *err)
{
    struct kv *kv = v->node->sql.kv;
    struct kv_scan_spec spec = {
        .schema = schema, .column_ids = columns, .n_columns = (uint16_t)n_columns};
    struct kv_scan *scan;
    struct buf bytes = {0};
    struct batch *b = NULL;
    *rows = (struct rows){0};
    int rc = kv_scan_open(v->task, kv, txn, read, &spec, &scan, err);
    if (rc)
        return rc;
    while (!(rc = kv_scan_next(v->task, scan, 1024, &b, err)) && b) {
        add_rows(b, &bytes, rows);
        batch_destroy(b);
    }
    kv_scan_close(v->task, scan);
    buf_done(&bytes);
    return rc;
}

/* Reads every column that the index stores from both the index and the table, and compares the
 * rows. */
static int compare_index(struct view *v, struct kv_txn *txn, const struct cat_object *table,
                         const struct cat_index *index, struct err *err)
{
    const struct cat_relation *r = table->relation;
    const struct kv_schema *both[] = {r->schema, index->schema};
    uint32_t *columns = arena_array(&v->arena, uint32_t, r->n_columns + 1), n = 0;
    struct rows rows[2];
    struct kv_read read;
    if (index->predicate || !index->valid || index->form != INDEX_ORDERED)
        return 0;
    for (uint32_t i = 0; i < r->n_columns; i++)
        if (!r->columns[i].dropped && phys_column(r, index, r->columns[i].attnum, &columns[n]))
            n++;
    if (!phys_primary(r))
        columns[n++] = CATALOG_ROWID;
    int rc = kv_stmt_begin(v->task, txn, both, 2, NULL, &read, err);
    for (int i = 0; i < 2 && !rc; i++)
        rc = read_rows(v, txn, &read, both[i], columns, n, &rows[i], err);
    if (!rc && (rows[0].n != rows[1].n || rows[0].sum != rows[1].sum))
        report_failure(v, "%s has %llu rows, its index %s %llu%s", table->name,
                       (unsigned long long)rows[0].n, index->name, (unsigned long long)rows[1].n,
                       rows[0].n == rows[1].n ? ", others" : "");
    return rc;
}

static int check_indexes(struct view *v, struct kv_txn *txn, struct err *err)
{
    uint64_t at = 0;
    int rc = 0;
    for (const struct cat_object *o; !rc && (o = catalog_next(v->stored, &at));) {
        const struct cat_relation *r = stored_table(o);
        for (uint32_t k = r && phys_primary(r) ? 1 : 0; r && k < r->n_indexes && !rc; k++)
            rc = compare_index(v, txn, o, &r->indexes[k], err);
    }
    return rc;
}

/* Compares the local tablet replicas with those of other nodes. It skips the system group, which
 * the nodes keep writing to. */
static int check_copies(struct view *v, struct err *err)
{
    struct store *store = v->node->store;
    int rc = 0;
    for (const struct store_group_status *g = v->groups; g < v->groups + v->n_groups; g++) {
        if (g->group_id == PLACE_SYSTEM_GROUP ||
            !node_set_has(store_group_holders(store, g->group_id), store_node_id(store)))
            continue;
        for (uint32_t k = 0; k < g->n_tablets && !rc; k++)
            rc = cluster_audit_copy(v->task, v->node->sql.kv, g->group_id, &g->tablets[k], v->sums,
                                    err);
    }
    return rc;
}

/* ---- one pass of all checks ---- */

static int look(struct view *v, struct err *err)
{
    struct sql_node *sql = &v->node->sql;
    struct kv_txn_options options = {.isolation = KV_REPEATABLE_READ, .class_ = TASK_TXN};
    struct kv_txn *txn = kv_txn_begin(sql->kv, &options);
    uint64_t number;
    struct catalog *none = catalog_create(0);
    struct catalog_news all;
    int rc = catalog_store_read(v->task, sql->kv, txn, none, &all, err);
    if (!rc) {
        v->stored = catalog_news_apply(v->task, none, &all);
        catalog_news_done(&all);
        struct catalog *known = node_catalog_get(sql->catalog, &number);
        compare_catalogs(v, known);
        check_references(v);
        rc = store_status(v->task, v->node->store, &v->arena, &v->groups, &v->n_groups, err);
        if (!rc)
            check_tablets(v);
        if (!rc)
            check_locks(v);
        if (!rc && !*v->fault)
            rc = check_indexes(v, txn, err);
        if (!rc && !*v->fault)
            rc = check_copies(v, err);
        catalog_unref(known);
        catalog_unref(v->stored);
    }
    catalog_unref(none);
    kv_abort(v->task, txn);
    if (rc)
        report_failure(v, "%s", err->message);
    return rc;
}

static void run_audit(struct task *task, void *arg)
{
    struct cluster_audit *a = arg;
    struct err err;
    for (uint32_t waited = 0; waited <= PATIENCE_MS; waited += PAUSE_MS) {
        struct view v = {.task = task, .node = a->node, .sums = a->sums, .fault = a->fault};
        a->fault[0] = 0;
        arena_init(&v.arena, NULL);
        int rc = look(&v, &err);
        arena_done(&v.arena);
        if ((!rc && !a->fault[0]) || task_sleep(task, PAUSE_MS * UINT64_C(1000000), &err))
            break;
    }
    a->done = true;
}

static void audit_arrived(struct core *core, struct core_msg *msg)
{
    task_spawn(core, TASK_TXN, "audit", run_audit, container_of(msg, struct cluster_audit, msg));
}

void cluster_audit_start(struct cluster_audit *audit, struct node *node, struct intmap *sums)
{
    *audit = (struct cluster_audit){.node = node, .sums = sums};
    core_post(node->runtime->cores[0], &audit->msg, audit_arrived);
}
