/* ddl_analyze.c: ANALYZE: statistics of a table, stored with its descriptor.
 *
 * They are part of the object: committed with the transaction, published to every node, and plans
 * made without them are void. Writers go on meanwhile (SHARE UPDATE EXCLUSIVE).
 *
 * VACUUM takes the same lock, also with FULL, and has every replica compact its files. */
#include <string.h>

#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/declared_size.h"
#include "planner/catalog/deparse/partition.h"
#include "server/foreign/foreign_sample.h"
#include "server/monitor/progress.h"
#include "server/monitor/reset.h"
#include "server/query/plan/statistics_sample.h"
#include "server/query/portal/portal.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_int.h"
#include "server/schema/table/analyze_expression.h"
#include "server/session/option.h"
#include "storage/kv_replica.h"
#include "storage/tablet/store.h"

enum { ANALYZE_ROWS = 30000 };

static bool is_alone(const struct ddl *d)
{
    return d->s->txn.block == TXN_NONE && !d->s->txn.pipelined && !d->s->routine_depth;
}

/* The table is looked up again, because a function in an expression may have changed it. */
static int store_statistics(struct ddl *d, const struct cat_object *sampled,
                            const struct stat_table *statistics, struct err *err)
{
    const struct cat_object *table = catalog_view_object(d->view, sampled->oid);
    if (!table || table->relation->storage != sampled->relation->storage)
        return err_set(err, ERR_OBJECT_IN_USE, "table \"%s\" was changed while it was analyzed",
                       sampled->name);
    struct cat_object *copy = cat_object_copy(table);
    if (bug_if(!copy, err))
        return err->code;
    struct buf encoded = {0}; /* The codec makes the deep copy. */
    stat_encode(statistics, &encoded);
    copy->relation->statistics = stat_decode(encoded.data, encoded.len, copy->arena);
    buf_done(&encoded);
    declared_size_clear(copy);
    return ddl_put(d, table, copy, err);
}

static int analyze_table(struct ddl *d, const struct cat_object *table, struct err *err)
{
    struct arena arena;
    struct stat_table statistics;
    struct expression_analysis analysis = {.d = d, .table = table, .arena = &arena};
    struct sample_request request = {.rows_max = ANALYZE_ROWS, .may_scan = true, .ctx = &analysis};
    arena_init(&arena, &d->s->account);
    cat_object_ref(table);
    analysis.expressions = statistics_expression_list(d->view, table, &arena);
    if (analysis.expressions) {
        request.use_rows = analyze_expressions;
        /* A replica's sample has rows that this transaction has deleted, on which an expression
         * could fail. */
        request.must_scan = !is_alone(d);
    }
    progress_set_phase(d->s, PHASE_SAMPLING, table->oid, 0, NULL);
    int rc = table->relation->is_foreign
                 ? foreign_sample(d->task, d->s, &d->host.host.env, table, ANALYZE_ROWS, &arena,
                                  &statistics, err)
                 : statistics_sample(d->task, d->s, table, &request, &arena, &statistics, err);
    if (!rc)
        rc = store_statistics(d, table, &statistics, err);
    cat_object_unref(table);
    arena_done(&arena);
    return rc;
}

static const char *name_work(const struct ddl *d)
{
    return d->result->build.vacuums ? "vacuum" : "analyze";
}

static int await_commits(struct ddl *d, const struct cat_relation *r, struct err *err)
{
    int rc = kv_replicas_await_commits(d->task, d->s->node->kv, r->schema, err);
    for (uint32_t i = 0; !rc && d->result->build.vacuums && i < r->n_indexes; i++)
        if (r->indexes[i].schema && r->indexes[i].schema->id != r->schema->id)
            rc = kv_replicas_await_commits(d->task, d->s->node->kv, r->indexes[i].schema, err);
    return rc;
}

/* Corrects the table's row estimate, and for VACUUM frees space in the table and its indexes. */
static int maintain_replicas(struct ddl *d, const struct cat_object *table, struct err *err)
{
    const struct index_build *b = &d->result->build;
    const struct cat_relation *r = table->relation;
    struct kv *kv = d->s->node->kv;
    enum kv_maintenance work = !b->vacuums  ? KV_MAINTAIN_COUNT
                               : b->is_full ? KV_MAINTAIN_REWRITE
                                            : KV_MAINTAIN_PURGE;
    /* Within a longer transaction, the table may not exist for other transactions yet. */
    if ((b->vacuums || is_alone(d)) && await_commits(d, r, err))
        return err->code;
    hlc_time began = hlc_now(store_hlc(d->s->node->store));
    int rc = kv_replicas_maintain(d->task, kv, r->schema, work, began, err);
    for (uint32_t i = 0; !rc && b->vacuums && i < r->n_indexes; i++)
        if (r->indexes[i].schema && r->indexes[i].schema->id != r->schema->id)
            rc = kv_replicas_maintain(d->task, kv, r->indexes[i].schema, work, began, err);
    if (rc != ERR_DISK_FULL)
        return rc;
    session_notice(d->s, "WARNING", ERR_DISK_FULL, "could not vacuum all of \"%s\": %s",
                   table->name, err->message);
    return 0;
}

/* One that goes before its turn is passed over. */
static int lock_and_analyze(struct ddl *d, uint32_t oid, struct err *err)
{
    const struct cat_object *table = catalog_view_object(d->view, oid);
    if (!table)
        return 0;
    const struct cat_object *database = catalog_view_object(d->view, d->s->db_oid);
    if (!ddl_may_maintain(d, table) && !(database && session_acts_as(d->s, database->owner))) {
        session_notice(d->s, "WARNING", ERR_WARNING,
                       "skipping \"%s\" --- only table or database owner can %s it", table->name,
                       name_work(d));
        return 0;
    }
    progress_set_phase(d->s, PHASE_INITIALIZING, oid, 0, NULL);
    uint32_t seq = kv_savepoint(d->txn), n_locks = object_lock_count(d->s);
    int rc = ddl_lock_object(d, oid, KV_SHARE_UPDATE_EXCLUSIVE, err);
    if (rc == ERR_LOCK_NOT_AVAILABLE && d->nowait) {
        kv_unlock_since(d->task, d->txn, seq); /* some of its gates may have closed */
        object_unlock_to(d->task, d->s, n_locks);
        session_notice(d->s, "WARNING", ERR_LOCK_NOT_AVAILABLE,
                       "skipping %s of \"%s\" --- lock not available", name_work(d), table->name);
        return 0;
    }
    table = rc ? NULL : catalog_view_object(d->view, oid);
    mono_ns start_ns = env_mono_ns(d->task->env);
    if (table && table->relation->schema && maintain_replicas(d, table, err))
        return err->code;
    mono_ns vacuumed_ns = d->result->build.vacuums ? env_mono_ns(d->task->env) : start_ns;
    if (table && d->result->build.analyzes) {
        if (analyze_table(d, table, err))
            return err->code;
        reset_after_maintenance(d->task, d->s, RESET_SINCE_ANALYZE, oid,
                                env_mono_ns(d->task->env) - vacuumed_ns);
    }
    if (table && d->result->build.vacuums)
        reset_after_maintenance(d->task, d->s, RESET_SINCE_VACUUM, oid, vacuumed_ns - start_ns);
    return rc;
}

int ddl_analyze_next(struct ddl *d, struct err *err)
{
    struct index_build *b = &d->result->build;
    size_t at = b->n_analyzed * sizeof(uint32_t);
    if (at == b->after.len) {
        b->step = BUILD_NONE;
        return 0;
    }
    d->nowait = b->skip_locked;
    int rc = lock_and_analyze(d, load_le32(b->after.data + at), err);
    if (!rc) /* else its turn comes again */
        b->n_analyzed++;
    return rc;
}

/* All columns are sampled, whichever are named. */
static int check_columns(struct ddl *d, const struct cat_object *table,
                         const struct ast_list *names, struct err *err)
{
    const struct cat_column *c;
    if (names && !d->result->build.analyzes)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "ANALYZE option must be specified when a column list is provided");
    for (uint32_t i = 0; i < ast_count(names); i++) {
        if (cat_column_require(table, ast_string_at(names, i), &c, err))
            return err->code;
        for (uint32_t k = 0; k < i; k++)
            if (strcmp(ast_string_at(names, k), c->name) == 0)
                return err_set(err, ERR_DUPLICATE_COLUMN,
                               "column \"%s\" of relation \"%s\" appears more than once", c->name,
                               table->name);
    }
    return 0;
}

static int list_tables(struct ddl *d, const struct ast_list *named, struct buf *oids,
                       struct err *err)
{
    uint64_t at = 0;
    const struct cat_object *table;
    while (!ast_count(named) && (table = catalog_view_next(d->view, CLASS_RELATION, &at)))
        if (table->relation->kind == 'r' && table->relation->schema &&
            !table->relation->is_foreign && !temp_is_others(d->view, table->namespace_oid))
            buf_put_le32(oids, table->oid);
    for (uint32_t i = 0; i < ast_count(named); i++) {
        const struct ast_range_var *rv = ast_to(vacuum_relation, named->items[i])->relation;
        uint32_t n_locks = object_lock_count(d->s);
        table = catalog_view_relation(d->view, rv->schema, rv->name);
        if (table && (!table->relation->schema ||
                      (table->relation->is_foreign && !d->result->build.analyzes))) {
            session_notice(d->s, "WARNING", ERR_WARNING,
                           "skipping \"%s\" --- cannot %s non-tables or special system tables",
                           rv->name, name_work(d));
            continue;
        }
        /* Who may give the name to another table is waited for. */
        int rc = table && d->nowait ? 0
                                    : ddl_find_for(d, rv, "rmf", KV_ACCESS_SHARE, false,
                                                   DDL_NEEDS_NOTHING, &table, err);
        if (rc || check_columns(d, table, ast_to(vacuum_relation, named->items[i])->columns, err))
            return err->code;
        if (rv->only && rv->node.end && d->result->build.vacuums && is_partitioned(table))
            session_notice(d->s, "WARNING", ERR_WARNING,
                           "VACUUM ONLY of partitioned table \"%s\" has no effect", rv->name);
        buf_put_le32(oids, table->oid);
        object_unlock_to(d->task, d->s, n_locks);
    }
    return 0;
}

int ddl_analyze(struct ddl *d, const struct ast_vacuum_stmt *stmt, struct err *err)
{
    struct index_build *b = &d->result->build;
    struct err in_block;
    d->nowait = b->skip_locked = option_is_on(stmt->options, "skip_locked");
    b->vacuums = stmt->is_vacuum && !option_is_off(stmt->options, "process_main");
    b->is_full = option_is_on(stmt->options, "full");
    b->analyzes = !stmt->is_vacuum || option_is_on(stmt->options, "analyze");
    buf_reset(&b->after);
    int rc = stmt->is_vacuum ? session_forbid_block(d->s, "VACUUM", err) : 0;
    if (!rc && !option_is_on(stmt->options, "only_database_stats"))
        rc = list_tables(d, stmt->relations, &b->after, err);
    /* Outside a block each has its own transaction: none is held while the next is waited for. */
    if (!rc && b->after.len > sizeof(uint32_t) &&
        !session_forbid_block(d->s, "ANALYZE", &in_block)) {
        b->step = BUILD_ANALYZE;
        return 0;
    }
    for (size_t at = 0; at < b->after.len && !rc; at += sizeof(uint32_t))
        rc = lock_and_analyze(d, load_le32(b->after.data + at), err);
    return rc;
}
