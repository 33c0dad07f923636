/* check.c: the SQL functions that check and repair a database, their privilege checks, and the
 * order of the steps. */
#include "server/check/check.h"

#include "base/json_writer.h"
#include "base/runtime/compute.h"
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/physical.h"
#include "server/check/check_sweep.h"
#include "server/upgrade/repair/copied_types.h"
#include "storage/kv_replica.h"
#include "storage/kv_temp.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_dir.h"
#include "types/type/array.h"

/* ---- tables ---- */

static bool is_stored(const struct cat_object *obj)
{
    return obj && obj->relation && obj->relation->schema && !obj->relation->system;
}

static int check_all_replicas(struct check *c, struct err *err)
{
    const struct cat_relation *r = c->table->relation;
    if (kv_is_temp(r->storage))
        return 0;
    if (catalog_find(c->d.view->catalog, c->table->oid) != c->table) {
        check_add_skipped(c, c->table->name,
                          "replicas were not compared, because this transaction altered the table");
        return 0;
    }
    int rc = check_replicas(c, r->schema, c->table->name,
                            check_sweep_has_passed(c, SWEEP_REPLICAS, 0), err);
    for (uint32_t i = phys_primary(r) ? 1 : 0; !rc && i < r->n_indexes; i++)
        rc = check_replicas(c, r->indexes[i].schema, r->indexes[i].name,
                            check_sweep_has_passed(c, SWEEP_REPLICAS, i + 1), err);
    return rc;
}

static int check_rows(struct check *c, struct err *err)
{
    if (check_job_begin_step(c) && (check_indexes(c, err) || check_job_end_step(c, err)))
        return err->code;
    if (check_job_begin_step(c) && !check_sweep_has_passed(c, SWEEP_ARRAYS, 0) &&
        (check_columns(c, err) || check_job_end_step(c, err)))
        return err->code;
    return check_constraints(c, err);
}

/* Checks one table. Findings are listed in the order in which they must be repaired. Replicas come
 * first, because later steps read rows from the leaders. Indexes come next, because a row cannot be
 * deleted while an index is unusable. */
static int check_table(struct check *c, void *arg, struct err *err)
{
    if (check_job_resume_table(c, err) || check_all_replicas(c, err) ||
        (!is_partitioned(c->table) && !c->table->relation->is_foreign && check_rows(c, err)))
        return err->code;
    c->table_count++;
    return 0;
}

int check_with_table(struct check *c, uint32_t oid, check_table_fn *fn, void *arg, struct err *err)
{
    struct ddl *d = &c->d;
    struct arena arena, *outer = d->arena;
    int rc = ddl_lock_object(d, oid, KV_ACCESS_SHARE, err);
    const struct cat_object *table = rc ? NULL : catalog_view_object(d->view, oid);
    /* The table was dropped or changed its owner during the lock wait. */
    if (!table || !check_is_permitted(c, table))
        return rc;
    arena_init(&arena, &d->s->account);
    d->arena = &arena;
    c->table = table;
    c->table_name = check_qualify(c, table->namespace_oid, table->name);
    rc = fn(c, arg, err);
    c->table = NULL;
    c->table_name = "";
    d->arena = outer;
    arena_done(&arena);
    return rc ? rc : session_view_refresh(d->task, d->s, err);
}

/* Checks a table and its partitions, which nest at most PARTITION_DEPTH_MAX deep. */
static int check_tree(struct check *c, uint32_t oid, struct err *err)
{
    const struct cat_object *table, *below;
    int rc = check_run_unit(c, oid, err);
    for (uint64_t at = 0; !rc && is_partitioned(table = catalog_view_object(c->d.view, oid)) &&
                          (below = partition_next(c->d.view, table, &at));) {
        if (check_is_permitted(c, below))
            rc = check_tree(c, below->oid, err);
        else
            check_add_skipped(c, below->name, "the partition belongs to another role");
    }
    return rc;
}

static int check_named_table(struct check *c, uint32_t oid, struct err *err)
{
    uint32_t at;
    const struct cat_object *table = catalog_view_object(c->d.view, oid);
    const struct cat_object *indexed = catalog_view_index_by_oid(c->d.view, oid, &at);
    if (indexed) {
        err_set(err, ERR_WRONG_OBJECT_TYPE, "\"%s\" is an index",
                indexed->relation->indexes[at].name);
        return err_hint(err, "Check its parent table \"%s\".", indexed->name);
    }
    if (!table || !table->relation)
        return err_set(err, ERR_UNDEFINED_TABLE, "relation with OID %u does not exist", oid);
    if (!is_stored(table))
        return err_set(err, ERR_WRONG_OBJECT_TYPE,
                       "\"%s\" is not a stored table or materialized view", table->name);
    if (temp_is_others(c->d.view, table->namespace_oid))
        return session_unsupported(err, "checking a temporary table of another session");
    if (!check_is_permitted(c, table))
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "must be owner of table %s", table->name);
    return check_tree(c, oid, err);
}

/* ---- the catalog and the database ---- */

/* Checks the stored tables inside pg_catalog (if `of_catalog`) or outside it. The only stored
 * tables in pg_catalog are those of large objects. */
static int check_tables(struct check *c, bool of_catalog, struct err *err)
{
    const struct cat_object *table;
    int rc = 0;
    for (uint64_t at = 0; !rc && (table = catalog_view_next(c->d.view, CLASS_RELATION, &at));)
        if (is_stored(table) && (table->namespace_oid == OID_PG_CATALOG) == of_catalog &&
            check_is_permitted(c, table) && !temp_is_others(c->d.view, table->namespace_oid))
            rc = check_run_unit(c, table->oid, err);
    return rc;
}

static int check_catalog_itself(struct check *c, struct err *err)
{
    static const char *const names[] = {[CATALOG_OBJECT] = "catalog_objects",
                                        [CATALOG_NAME] = "catalog_names",
                                        [CATALOG_COUNTER] = "catalog_counters",
                                        [CATALOG_SEQUENCE] = "catalog_sequences"};
    int rc = 0;
    for (storage_id id = CATALOG_OBJECT; !rc && id <= CATALOG_SEQUENCE; id++)
        if (c->d.s->who.is_superuser)
            rc = check_replicas(c, catalog_storage_schema(id), names[id], false, err);
    if (!rc)
        check_types(c);
    return rc;
}

int check_run_unit(struct check *c, uint32_t oid, struct err *err)
{
    if (!c->listed)
        return oid ? check_with_table(c, oid, check_table, NULL, err)
                   : check_catalog_itself(c, err);
    buf_put_le32(c->listed, oid);
    buf_put_u8(c->listed, oid && check_sweep_is_worthwhile(c, catalog_view_object(c->d.view, oid)));
    return 0;
}

static int check_catalog(struct check *c, struct err *err)
{
    int rc = check_run_unit(c, 0, err);
    return rc ? rc : check_tables(c, true, err);
}

static int check_database(struct check *c, struct err *err)
{
    int rc = check_catalog(c, err);
    return rc ? rc : check_tables(c, false, err);
}

/* Checks the catalog and those tables of an array that still exist. */
static int check_selection(struct check *c, const struct datum *oids, struct err *err)
{
    struct array array;
    struct datum oid;
    int rc = bug_if(!array_open(&oids->u.bytes, &array), err) ? err->code : check_catalog(c, err);
    while (!rc && array_next(&array, &oid))
        if (!oid.null && catalog_view_object(c->d.view, (uint32_t)oid.u.i64))
            rc = check_named_table(c, (uint32_t)oid.u.i64, err);
    return rc;
}

static int visit_units(struct check *c, enum host_func func, const struct datum *args,
                       struct err *err)
{
    struct session *s = c->d.s;
    bool was_read_only = s->txn.read_only;
    s->txn.read_only = true;
    int rc = func == HOST_CHECK_TABLE       ? check_named_table(c, (uint32_t)args[0].u.i64, err)
             : func == HOST_CHECK_SELECTION ? check_selection(c, &args[0], err)
             : func == HOST_CHECK_CATALOG   ? check_catalog(c, err)
                                            : check_database(c, err);
    s->txn.read_only = was_read_only;
    return rc;
}

static int run_as_job(struct check *c, enum host_func func, const struct datum *args,
                      struct buf *json, struct err *err)
{
    struct buf units = {0};
    uint64_t id = 0;
    c->listed = &units;
    int rc = visit_units(c, func, args, err);
    if (!rc)
        rc = check_job_submit(c, func == HOST_CHECK_TABLE ? (uint32_t)args[0].u.i64 : 0, &id, err);
    c->listed = NULL;
    buf_reset(&c->skipped);
    buf_done(&units);
    if (rc || !c->d.s->settings->s.detach_jobs)
        return rc ? rc : job_follow(c->d.task, c->d.s, id, json, err);
    char cluster[33];
    store_cluster_text(store_cluster_id(c->d.s->node->store), cluster);
    json_printf(json, "{\"job\":%llu,\"cluster\":\"%s\"}", (unsigned long long)id, cluster);
    return 0;
}

static int run_check(struct check *c, enum host_func func, const struct datum *args,
                     struct buf *json, struct err *err)
{
    if (check_job_is_possible(c->d.s)) {
        int rc = run_as_job(c, func, args, json, err);
        if (rc != ERR_DISK_FULL || func == HOST_CHECK_SELECTION)
            return rc;
        session_notice(c->d.s, "NOTICE", ERR_OK,
                       "the check runs without a job, because a disk is full");
    } else if (func == HOST_CHECK_SELECTION) {
        return session_unsupported(err, "cairn_check_selection() without a job");
    } else if (c->d.s->settings->s.detach_jobs) {
        session_notice(c->d.s, "NOTICE", ERR_OK,
                       "this check cannot run as a job, so it is not detached");
    }
    int rc = visit_units(c, func, args, err);
    check_put_result(c, json);
    return rc;
}

/* ---- repairs ---- */

static const struct kv_schema *find_storage(const struct ddl *d, storage_id id)
{
    const struct cat_object *table;
    if (id >= CATALOG_OBJECT && id <= CATALOG_SEQUENCE)
        return catalog_storage_schema(id);
    for (uint64_t at = 0;
         !kv_is_temp(id) && (table = catalog_view_next(d->view, CLASS_RELATION, &at));) {
        const struct cat_relation *r = table->relation;
        if (is_stored(table) && r->storage == id)
            return r->schema;
        for (uint32_t i = 0; is_stored(table) && i < r->n_indexes; i++)
            if (r->indexes[i].storage == id)
                return r->indexes[i].schema;
    }
    return NULL;
}

static int repair_replica(struct ddl *d, const struct datum *args, struct buf *json,
                          struct err *err)
{
    const struct kv_schema *schema = find_storage(d, (storage_id)args[0].u.i64);
    int32_t shard = args[1].u.i32;
    if (!schema || shard < 0 || shard >= schema->n_shards) {
        err_set(err, ERR_UNDEFINED_OBJECT, "this database has no physical table %lld with shard %d",
                (long long)args[0].u.i64, shard);
        return err_hint(err, "The table may have been rewritten. Run the check again.");
    }
    buf_put_text(json, "{\"repaired\":1}");
    return kv_replica_repair(d->task, d->s->node->kv, schema, (uint16_t)shard,
                             (node_id)args[2].u.i32, (node_id)args[3].u.i32, err);
}

static int run_repair(struct ddl *d, enum host_func func, const struct datum *args,
                      struct buf *json, struct err *err)
{
    uint32_t count = 0;
    if (!d->s->who.is_superuser)
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "must be superuser to repair %s",
                       func == HOST_REPAIR_TYPES ? "types" : "a replica");
    if (d->s->txn.read_only)
        return err_set(err, ERR_READ_ONLY_SQL_TRANSACTION,
                       "cannot repair in a read-only transaction");
    if (func == HOST_REPAIR_REPLICA)
        return repair_replica(d, args, json, err);
    int rc = ddl_repair_types(d, &count, err);
    json_printf(json, "{\"repaired\":%u}", count);
    return rc;
}

int check_call(struct task *task, struct session *s, enum host_func func, const struct datum *args,
               struct arena *arena, struct datum *out, struct err *err)
{
    if (s->view_state.keeps_seen)
        return session_unsupported(err,
                                   "running a check or repair inside another one or inside DDL");
    struct arena own;
    struct command_result result = {0};
    struct buf json = {0};
    arena_init(&own, &s->account);
    struct check c = {.d = {.task = task,
                            .s = s,
                            .arena = &own,
                            .changes_nothing = func != HOST_REPAIR_TYPES,
                            .result = &result},
                      .table_name = "",
                      .progress_at = env_mono_ns(task->env)};
    bool computes = compute_hold(task);
    int rc = ddl_begin(&c.d, err);
    if (!rc)
        rc = func == HOST_REPAIR_TYPES || func == HOST_REPAIR_REPLICA
                 ? run_repair(&c.d, func, args, &json, err)
                 : run_check(&c, func, args, &json, err);
    if (!rc)
        *out = datum_bytes(arena_memdup(arena, json.data, json.len), (uint32_t)json.len);
    ddl_done(&c.d);
    compute_close(task, computes);
    buf_done(&c.findings);
    buf_done(&c.skipped);
    buf_done(&json);
    return rc;
}
