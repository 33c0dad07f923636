/* ddl_reindex.c: REINDEX.
 *
 * Storages have no bloat, so an index is rebuilt only if it is or may be wrong:
 *
 * - Its tablets do not fit the catalog. This happens to stores of the first version, which lost a
 *   change of a table that its own transaction had filled, and wrote indexes that name a column
 *   twice in an unreadable format. A table's schema is then given to its tablets again, too. A
 *   replica that is behind has other tablets as well, so nothing is repaired on its word alone.
 * - It is invalid, or functions computed its entries.
 * - Its sort keys were made by another version of ICU.
 * - A comparison with the table's rows (ddl_verify.h) finds a difference.
 *
 * The repair is a transaction like any other, which every replica gets through the Raft log.
 *
 * Whatever it finds, REINDEX waits for others and keeps them out as PostgreSQL's does. CONCURRENTLY
 * leaves most secondary indexes to a job (index_job.h), which rebuilds them without a comparison.
 */
#include <string.h>

#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/index_kind.h"
#include "planner/catalog/physical.h"
#include "server/query/portal/portal.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_collation_use.h"
#include "server/schema/common/ddl_int.h"
#include "server/schema/event/event_collect.h"
#include "server/schema/index/index_job.h"
#include "server/schema/rows/ddl_verify.h"
#include "server/schema/rows/tablet_fit.h"
#include "server/session/option.h"
#include "types/func/library_version.h"

enum {
    LOOK_MS = 50,
    HEARD_MS = 500, /* a leader has spoken in that time, or is none any more */
};

static int rebuild_index(struct ddl *d, struct cat_object *table, struct cat_index *x,
                         struct err *err)
{
    int rc = kv_storage_drop(d->task, d->txn, x->schema, err);
    if (!rc)
        rc = ddl_create_index_storage(d, table, x, err);
    return rc ? rc : ddl_fill_index(d, table, x, err);
}

static int mend_table(struct ddl *d, const struct cat_object *old, const struct tablet_list *all,
                      struct err *err)
{
    struct tablet_fit fit = tablet_fit_of(all, old->relation->schema);
    if (fit.missing)
        return err_set(err, ERR_DATA_CORRUPTED, "rows of table \"%s\" are missing from this store",
                       old->name);
    struct cat_object *copy = cat_object_copy(old);
    struct cat_relation *r = copy->relation;
    int rc = ddl_raise_form(d, old, copy, fit.newest, err);
    for (uint32_t i = phys_primary(r) ? 1 : 0; i < r->n_indexes && !rc; i++) {
        enum fit_trust trust = TRUST_LEADER;
        if (!tablet_index_fits(all, r, &r->indexes[i], d->arena, &trust))
            rc = rebuild_index(d, copy, &r->indexes[i], err);
    }
    return ddl_put_unless(rc, d, old, copy, err);
}

/* Looks until the table fits or surely does not. Something locks the table: it stays as it is. */
static int look_at_table(struct ddl *d, const struct cat_object *table, struct arena *arena,
                         struct tablet_list *all, bool *fits, struct err *err)
{
    struct env *env = d->task->env;
    uint64_t behind_ns = env_mono_ns(env);
    for (;;) {
        enum fit_trust trust;
        arena_reset(arena);
        int rc = tablet_list_read(d->task, d->s->node, arena, all, err);
        *fits = !rc && tablet_table_fits(all, table->relation, arena, &trust);
        if (rc || *fits || trust == TRUST_LEADER)
            return rc;
        uint64_t now = env_mono_ns(env);
        if (trust == TRUST_NONE)
            behind_ns = now;
        else if (now - behind_ns >= HEARD_MS * UINT64_C(1000000))
            return 0;
        rc = task_sleep(d->task, LOOK_MS * UINT64_C(1000000), err);
        if (rc)
            return rc;
    }
}

static int reindex_table(struct ddl *d, const struct cat_object *table, struct err *err)
{
    struct arena arena;
    struct tablet_list all;
    bool fits;
    uint32_t oid = table->oid;
    hlc_time version = table->version;
    arena_init(&arena, NULL);
    int rc = look_at_table(d, table, &arena, &all, &fits, err);
    if (!rc && !fits)
        rc = ddl_lock_object(d, oid, KV_ACCESS_EXCLUSIVE, err);
    table = rc || fits ? NULL : catalog_view_object(d->view, oid);
    if (table && table->version != version) /* another node was faster, perhaps */
        rc = look_at_table(d, table, &arena, &all, &fits, err);
    if (table && !rc && !fits)
        rc = mend_table(d, table, &all, err);
    arena_done(&arena);
    return rc;
}

/* ---- which indexes are rebuilt ---- */

/* What one REINDEX does with one table. */
struct rebuilding {
    uint32_t only; /* OID of the index that was named; 0: all */
    bool concurrently;
    bool *chosen; /* by position among the table's indexes */
    bool any;
};

/* Whether REINDEX CONCURRENTLY leaves the index to a job. */
static bool is_for_job(const struct ddl *d, const struct cat_object *table,
                       const struct cat_index *x)
{
    return index_job_is_possible(d, table) && !x->primary && !x->keys->oper;
}

/* Whether the index is rebuilt without a look at its entries. Functions that computed them may have
 * been replaced. CONCURRENTLY keeps writers out only for an index that is known to be wrong, and
 * leaves invalid indexes to rebuild_beside. */
static bool is_doubtful(const struct ddl *d, const struct cat_index *x, bool concurrently)
{
    enum key_stamp stamp = ddl_compare_stamps(d->view, x);
    if (concurrently)
        return x->valid && (stamp >= KEY_STAMP_EARLIER ||
                            index_library_fit(x, d->arena) != LIBRARY_FIT_CURRENT);
    if (index_choose_rebuilt_form(x) == INDEX_VECTOR) /* It gets new centroids. */
        return true;
    for (uint32_t k = 0; k < x->n_keys; k++)
        if (!x->keys[k].sort_version && index_may_use_grid(x, k))
            return true;
    return !x->valid || x->predicate || index_has_expressions(x) || stamp != KEY_STAMP_CURRENT;
}

/* A primary key whose columns are stored as they are cannot differ from its rows. */
static bool can_differ(const struct ddl *d, const struct cat_relation *r, const struct cat_index *x)
{
    struct phys_part *parts;
    bool can = !x->primary;
    for (uint32_t k = 0, n = can ? 0 : phys_key(r, x, d->arena, &parts); k < n; k++)
        can |= parts[k].opaque;
    return can && x->valid;
}

/* Chooses the indexes whose entries differ from the rows, or cannot be read. */
static int choose_by_entries(struct ddl *d, const struct cat_object *table, const bool *wanted,
                             struct rebuilding *b, struct err *err)
{
    const struct cat_relation *r = table->relation;
    struct table_verification found = {0};
    int rc = ddl_verify_indexes(d, table, wanted, &found, err);
    if (rc && rc != ERR_DATA_CORRUPTED)
        return rc;
    err_clear(err); /* if it is the table that is corrupt, rebuilding fails with the same error */
    for (uint32_t i = 0; i < r->n_indexes; i++)
        b->any |= b->chosen[i] |=
            rc ? wanted[i] && !r->indexes[i].primary : index_has_mismatch(&found.indexes[i]);
    return 0;
}

static int choose_indexes(struct ddl *d, const struct cat_object *table, struct rebuilding *b,
                          struct err *err)
{
    const struct cat_relation *r = table->relation;
    bool *wanted = arena_array(d->arena, bool, r->n_indexes + 1), verifies = false;
    b->chosen = arena_array(d->arena, bool, r->n_indexes + 1);
    b->any = false;
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        const struct cat_index *x = &r->indexes[i];
        bool is_named =
            (!b->only || x->oid == b->only) && !(b->concurrently && is_for_job(d, table, x));
        /* Every entry of every index contains the primary key. */
        bool is_needed = x->primary && ddl_compare_stamps(d->view, x) == KEY_STAMP_OTHER;
        b->any |= b->chosen[i] = is_needed || (is_named && is_doubtful(d, x, b->concurrently));
        verifies |= wanted[i] = is_named && !b->chosen[i] && can_differ(d, r, x);
    }
    if (!verifies || (phys_primary(r) && b->chosen[0]))
        return 0;
    return choose_by_entries(d, table, wanted, b, err);
}

/* ---- rebuilding under an exclusive lock ---- */

/* The table is stored in its primary key, so it is rewritten together with all its indexes. */
static int rebuild_all(struct ddl *d, const struct cat_object *old, struct cat_object *copy,
                       const struct rebuilding *b, struct err *err)
{
    for (uint32_t i = 0; i < copy->relation->n_indexes; i++)
        copy->relation->indexes[i].valid |= b->chosen[i];
    return ddl_rekey(d, old, copy, err);
}

static int rebuild_secondary(struct ddl *d, const struct cat_object *old, struct cat_object *copy,
                             const struct rebuilding *b, struct err *err)
{
    int rc = ddl_oblige_writers(d, old, copy, err);
    for (uint32_t i = 0; i < copy->relation->n_indexes && !rc; i++) {
        struct cat_index *x = &copy->relation->indexes[i];
        if (!b->chosen[i])
            continue;
        x->valid = true;
        x->form = index_choose_rebuilt_form(x);
        rc = rebuild_index(d, copy, x, err);
    }
    return rc;
}

static int rebuild_wrong(struct ddl *d, uint32_t table_oid, struct rebuilding *b, struct err *err)
{
    const struct cat_object *seen = catalog_view_object(d->view, table_oid);
    int rc = seen ? choose_indexes(d, seen, b, err) : 0;
    if (rc || !b->any)
        return rc;
    rc = ddl_lock_object(d, table_oid, KV_ACCESS_EXCLUSIVE, err);
    const struct cat_object *old = rc ? NULL : catalog_view_object(d->view, table_oid);
    if (!old)
        return rc;
    if (old != seen && choose_indexes(d, old, b, err))
        return err->code;
    /* A statement that is under way would go on writing the old entries. */
    if (d->s->above->check_unused(d->s, old, "REINDEX", err))
        return err->code;
    struct cat_object *copy = cat_object_copy(old);
    rc = phys_primary(old->relation) && b->chosen[0] ? rebuild_all(d, old, copy, b, err)
                                                     : rebuild_secondary(d, old, copy, b, err);
    return ddl_put_unless(rc, d, old, copy, err);
}

int ddl_reindex_one(struct ddl *d, uint32_t table_oid, uint32_t index_oid, struct err *err)
{
    return rebuild_wrong(d, table_oid, &(struct rebuilding){.only = index_oid}, err);
}

/* The named index gets entries while others write (ddl_concurrent.c). Nobody reads it; its writers
 * have ended when it begins again, and find it empty. */
static int begin_build(struct ddl *d, uint32_t table_oid, uint32_t index, struct err *err)
{
    int rc = ddl_lock_object(d, table_oid, KV_SHARE, err);
    const struct cat_object *old = rc ? NULL : catalog_view_object(d->view, table_oid);
    if (!old)
        return rc;
    struct cat_object *copy = cat_object_copy(old);
    struct cat_index *x = copy->relation->indexes;
    while (x->oid != index)
        x++;
    rc = kv_storage_drop(d->task, d->txn, x->schema, err);
    if (!rc)
        rc = ddl_build_index(d, old, copy, x, err);
    rc = ddl_put_unless(rc, d, old, copy, err);
    if (!rc)
        d->result->build =
            (struct index_build){.step = BUILD_DRAIN, .table = table_oid, .index = index};
    return rc;
}

/* Appends the OIDs of the indexes for the job to d->result->build.end. */
static int rebuild_beside(struct ddl *d, const struct cat_object *table, const struct rebuilding *b,
                          struct err *err)
{
    uint32_t only = b->only;
    for (uint32_t i = 0; i < table->relation->n_indexes; i++) {
        const struct cat_index *x = &table->relation->indexes[i];
        if ((only && x->oid != only) || (b->any && b->chosen[i]))
            continue;
        if ((x->valid || only) && is_for_job(d, table, x) && !d->s->is_background) {
            buf_put_le32(&d->result->build.end, x->oid);
            continue;
        }
        if (x->valid)
            continue;
        if (only)
            return begin_build(d, table->oid, only, err);
        session_notice(d->s, "WARNING", ERR_FEATURE_NOT_SUPPORTED,
                       "cannot reindex invalid index \"%s.%s\" concurrently, skipping",
                       catalog_view_namespace_name(d->view, table->namespace_oid), x->name);
    }
    return 0;
}

/* ---- one table ---- */

/* PostgreSQL keeps writers out of the table, and everybody out of its indexes; who plans over the
 * table has these locked. So readers are kept out, too, but only once the writers have ended. The
 * first lock is one that two cannot have: each would wait for the other with the second. */
static enum kv_table_lock first_lock(bool concurrently)
{
    return concurrently ? KV_SHARE_UPDATE_EXCLUSIVE : KV_SHARE_ROW_EXCLUSIVE;
}

/* The first lock is held. only: OID of an index; 0: all. */
static int reindex_locked(struct ddl *d, uint32_t oid, uint32_t only, bool concurrently,
                          struct err *err)
{
    const struct cat_object *table = catalog_view_object(d->view, oid);
    int rc = 0;
    if (table && table->relation->n_indexes && !concurrently)
        rc = ddl_lock_object(d, oid, KV_ACCESS_EXCLUSIVE, err);
    d->changes_nothing = false;
    table = rc ? NULL : catalog_view_object(d->view, oid);
    if (!table || !table->relation->schema)
        return rc;
    /* What this transaction changed has its tablets when it commits. */
    rc = table == catalog_find(d->view->catalog, oid) ? reindex_table(d, table, err) : 0;
    /* The REINDEX that a node runs when it starts is only about tablets, and has a time limit. */
    struct rebuilding b = {.only = only, .concurrently = concurrently};
    if (!rc && !d->s->is_background)
        rc = rebuild_wrong(d, oid, &b, err);
    if (rc || !concurrently)
        return rc;
    table = catalog_view_object(d->view, oid);
    return table ? rebuild_beside(d, table, &b, err) : 0;
}

/* ---- many, each in a transaction of its own ---- */

static int begin_many(struct ddl *d, const struct ast_reindex_stmt *stmt, bool concurrently,
                      struct err *err)
{
    struct index_build *b = &d->result->build;
    bool system = stmt->kind == AST_REINDEX_SYSTEM;
    int rc = session_forbid_block(d->s,
                                  stmt->kind == AST_REINDEX_SCHEMA ? "REINDEX SCHEMA"
                                  : system                         ? "REINDEX SYSTEM"
                                                                   : "REINDEX DATABASE",
                                  err);
    if (!rc && system && concurrently)
        rc = err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot reindex system catalogs concurrently");
    uint32_t schema = 0;
    bool maintains = role_acts_as(d->view, d->s->role_oid, ROLE_MAINTAIN);
    if (maintains && stmt->kind == AST_REINDEX_SCHEMA) /* It needs no CREATE on the schema. */
        schema = catalog_view_namespace(d->view, stmt->name);
    if (!rc && stmt->kind == AST_REINDEX_SCHEMA)
        rc = schema ? ddl_lock_object(d, schema, KV_ACCESS_SHARE, err)
                    : ddl_namespace(d, stmt->name, &schema, err);
    else if (!rc && stmt->name && strcmp(stmt->name, d->s->database) != 0)
        rc =
            err_set(err, ERR_FEATURE_NOT_SUPPORTED, "can only reindex the currently open database");
    const struct cat_object *all = catalog_view_object(d->view, schema ? schema : d->s->db_oid);
    if (!rc && all && !maintains)
        rc = ddl_need(d, all, DDL_NEEDS_OWNER, err);
    if (!rc && !system) /* catalogs have no indexes */
        *b = (struct index_build){
            .step = BUILD_TABLES, .schema = schema, .concurrently = concurrently};
    return rc;
}

static int begin_partitions(struct ddl *d, const struct cat_object *table, uint32_t index,
                            bool concurrently, struct err *err)
{
    if (session_forbid_block(d->s, index ? "REINDEX INDEX" : "REINDEX TABLE", err))
        return err->code;
    d->result->build = (struct index_build){
        .step = BUILD_TABLES, .root = table->oid, .index = index, .concurrently = concurrently};
    return 0;
}

/* Is it the root or lies below it? *index: its own that stands for the named one. */
static bool is_under_root(const struct ddl *d, const struct cat_object *table,
                          const struct cat_index **index)
{
    const struct index_build *b = &d->result->build;
    const struct cat_object *parent = partition_parent(d->view, table);
    uint32_t at;
    if (table->oid == b->root) {
        bool is_there = b->index && catalog_view_index_by_oid(d->view, b->index, &at);
        *index = is_there ? &table->relation->indexes[at] : NULL;
    } else if (parent && is_under_root(d, parent, index)) { /* PARTITION_DEPTH_MAX deep */
        *index = *index ? partition_match_index(parent, *index, table) : NULL;
    } else {
        return false;
    }
    return *index || !b->index;
}

/* One that goes before its turn is none of them. */
int ddl_reindex_next(struct ddl *d, struct err *err)
{
    struct index_build *b = &d->result->build;
    const struct cat_object *obj;
    const struct cat_index *index = NULL;
    uint64_t at = 0;
    if (!b->table)
        buf_reset(&b->end);
    do
        obj = catalog_view_next(d->view, CLASS_RELATION, &at);
    while (obj && (obj->oid <= b->table || obj->relation->kind != 'r' || obj->relation->system ||
                   temp_is_others(d->view, obj->namespace_oid) ||
                   (b->schema && obj->namespace_oid != b->schema) ||
                   (b->root && (is_partitioned(obj) || !is_under_root(d, obj, &index)))));
    if (!obj) {
        if (index_job_create_rebuild(d, b->root, &b->end, err))
            return err->code;
        b->step = BUILD_NONE;
        return 0;
    }
    /* Without a job, an invalid index is built beside writers only when it is named itself. */
    bool is_named = index && (!b->concurrently || index->valid || is_for_job(d, obj, index));
    uint32_t oid = obj->oid, only = is_named ? index->oid : 0;
    d->changes_nothing = true;
    int rc = ddl_lock_object(d, oid, first_lock(b->concurrently), err);
    if (!rc)
        rc = reindex_locked(d, oid, only, b->concurrently, err);
    if (rc) /* its turn comes again */
        return rc;
    b->table = oid;
    event_collect_reindex(d, oid, only);
    return 0;
}

/* ---- the statement ---- */

int ddl_reindex(struct ddl *d, const struct ast_reindex_stmt *stmt, struct err *err)
{
    bool concurrently = option_is_on(stmt->options, "concurrently");
    const struct cat_object *table;
    uint32_t at, index = 0;
    if (!stmt->relation)
        return begin_many(d, stmt, concurrently, err);
    int rc = concurrently ? session_forbid_block(d->s, "REINDEX CONCURRENTLY", err) : 0;
    d->changes_nothing = true; /* as long as nothing is found amiss */
    if (!rc && stmt->kind == AST_REINDEX_INDEX) {
        rc = ddl_find_index(d, stmt->relation, first_lock(concurrently), &table, &at, err);
        if (!rc && !table)
            rc = ddl_refuse_index(d, stmt->relation, err);
        index = rc ? 0 : table->relation->indexes[at].oid;
    } else if (!rc) {
        rc = ddl_find_for(d, stmt->relation, "rm", first_lock(concurrently), false, ACL_MAINTAIN,
                          &table, err);
    }
    if (!rc && is_partitioned(table))
        return begin_partitions(d, table, index, concurrently, err);
    if (rc)
        return rc;
    uint32_t oid = table->oid;
    rc = reindex_locked(d, oid, index, concurrently, err);
    if (!rc)
        rc = index_job_create_rebuild(d, oid, &d->result->build.end, err);
    buf_done(&d->result->build.end);
    if (!rc)
        event_collect_reindex(d, oid, index);
    return rc;
}
