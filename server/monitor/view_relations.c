/* view_relations.c: the pg_stat and pg_statio views of tables and indexes. */
#include "server/monitor/transaction_counts.h"
#include "server/monitor/view_rows.h"
#include "storage/kv_range_stats.h"

struct sources {
    const struct session *session;
    const struct record_set *counts;  /* NULL for the counts of the session's transaction. */
    const struct record_set *tablets; /* NULL if the query reads no sizes. */
    uint32_t node;
};

typedef void relation_fn(struct view *v, const struct sources *from,
                         const struct cat_object *table);

static const struct view_column table_columns[] = {
    {"seq_scan", RELATION_SCANS},
    {"seq_tup_read", RELATION_ROWS_READ},
    {"n_tup_ins", RELATION_INSERTED},
    {"n_tup_upd", RELATION_UPDATED},
    {"n_tup_del", RELATION_DELETED},
    {"n_tup_hot_upd", VIEW_ZERO},
    {"n_mod_since_analyze", RELATION_CHANGED_SINCE_ANALYZE},
    {"n_ins_since_vacuum", RELATION_INSERTED_SINCE_VACUUM},
    {"vacuum_count", RELATION_VACUUMS},
    {"autovacuum_count", VIEW_ZERO},
    {"analyze_count", RELATION_ANALYZES},
    {"autoanalyze_count", VIEW_ZERO},
    {"n_tup_newpage_upd", RELATION_UPDATED},
    {"total_vacuum_time", RELATION_VACUUM_MS},
    {"total_autovacuum_time", VIEW_ZERO},
    {"total_analyze_time", RELATION_ANALYZE_MS},
    {"total_autoanalyze_time", VIEW_ZERO},
    {"heap_blks_read", RELATION_BLOCKS_READ},
    {"heap_blks_hit", RELATION_BLOCKS_HIT},
    {NULL, 0},
};

static const struct view_column index_columns[] = {
    {"idx_scan", RELATION_SCANS},          {"idx_tup_read", RELATION_ROWS_READ},
    {"idx_tup_fetch", RELATION_ROWS_READ}, {"idx_blks_read", RELATION_BLOCKS_READ},
    {"idx_blks_hit", RELATION_BLOCKS_HIT}, {NULL, 0},
};

static const double *find_counts(const struct sources *from, const struct cat_object *table,
                                 uint32_t index_oid)
{
    if (!from->counts)
        return transaction_counts_read(from->session, table->oid, index_oid);

    struct record_key key = {RECORD_RELATION, .node = (uint16_t)from->node, .db_oid = table->db_oid,
                             .id = table->oid, .sub_id = index_oid};
    return record_values(from->counts, key);
}

static void begin_row(struct view *v, const struct sources *from, const struct cat_object *table,
                      const double *counts)
{
    view_begin_row(v, from->node);
    view_set_int(v, "relid", table->oid);
    view_set_text(v, "schemaname",
                  catalog_view_namespace_name(&v->session->view, table->namespace_oid));
    view_set_text(v, "relname", table->name);
    view_set_number(v, "blks_fetched", counts[RELATION_BLOCKS_READ] + counts[RELATION_BLOCKS_HIT]);
}

static void set_sizes(struct view *v, const struct record_set *tablets,
                      const struct cat_relation *relation)
{
    double size[TABLET_VALUE_COUNT], index_bytes = 0;
    stat_snapshot_size(v->session, tablets, relation->schema, size);
    view_set_number(v, "n_live_tup", size[TABLET_LIVE_ROWS]);
    view_set_number(v, "n_dead_tup", size[TABLET_DEAD_ROWS]);
    view_set_number(v, "table_bytes", size[TABLET_BYTES]);
    for (uint32_t i = 0; i < relation->n_indexes; i++) {
        if (relation->indexes[i].primary)
            continue;
        stat_snapshot_size(v->session, tablets, relation->indexes[i].schema, size);
        index_bytes += size[TABLET_BYTES];
    }
    view_set_number(v, "index_bytes", index_bytes);
}

/* Counts the ranges of all shards, as cairn_tablets lists them. `schema` may be NULL. */
static uint32_t count_tablets(struct kv *kv, const struct kv_schema *schema)
{
    uint32_t count = 0;
    for (uint16_t shard = 0; schema && shard < schema->n_shards; shard++)
        count += kv_range_count(kv, &(struct kv_range){.storage = schema->id, .shard = shard});
    return count;
}

static void add_table(struct view *v, const struct sources *from, const struct cat_object *table)
{
    const struct cat_relation *relation = table->relation;
    const double *counts = find_counts(from, table, 0);
    double of_indexes[RELATION_VALUE_COUNT] = {0};
    begin_row(v, from, table, counts);
    view_set_numbers(v, table_columns, counts);
    view_set_time(v, "last_vacuum", counts[RELATION_VACUUMED_US]);
    view_set_time(v, "last_analyze", counts[RELATION_ANALYZED_US]);
    view_set_time(v, "last_seq_scan", counts[RELATION_SCANNED_US]);
    double index_scan_us = 0;
    for (uint32_t i = 0; i < relation->n_indexes; i++) {
        counts = find_counts(from, table, relation->indexes[i].oid);
        for (int k = 0; k < RELATION_VALUE_COUNT; k++)
            of_indexes[k] += counts[k];
        if (counts[RELATION_SCANNED_US] > index_scan_us)
            index_scan_us = counts[RELATION_SCANNED_US];
    }
    view_set_time(v, "last_idx_scan", index_scan_us);
    if (relation->n_indexes)
        view_set_numbers(v, index_columns, of_indexes);
    if (from->tablets)
        set_sizes(v, from->tablets, relation);
    if (view_wants(v, "tablets"))
        view_set_int(v, "tablets", count_tablets(v->session->node->kv, relation->schema));
}

static void add_indexes(struct view *v, const struct sources *from, const struct cat_object *table)
{
    for (uint32_t i = 0; i < table->relation->n_indexes; i++) {
        const struct cat_index *index = &table->relation->indexes[i];
        if (!v->rows && index->oid != v->only_oid)
            continue;
        const double *counts = find_counts(from, table, index->oid);
        begin_row(v, from, table, counts);
        view_set_int(v, "indexrelid", index->oid);
        view_set_text(v, "indexrelname", index->name);
        view_set_numbers(v, index_columns, counts);
        view_set_time(v, "last_idx_scan", counts[RELATION_SCANNED_US]);
    }
}

static int gather_sources(struct view *v, struct sources *from, struct err *err)
{
    bool wants_rows = view_wants(v, "n_live_tup") || view_wants(v, "n_dead_tup");
    uint32_t parts = GATHER(RECORD_TABLET) | (wants_rows ? GATHER_ROW_COUNTS : 0);
    if ((wants_rows || view_wants(v, "table_bytes") || view_wants(v, "index_bytes")) &&
        view_gather(v, parts, &from->tablets, err))
        return err->code;
    if (!(v->flags & VIEW_TRANSACTION))
        return view_gather(v, GATHER(RECORD_RELATION), &from->counts, err);
    return 0;
}

static void visit(struct view *v, struct sources *from, const struct cat_object *table,
                  relation_fn *add)
{
    if (table && table->relation && table->relation->kind == 'r' && !table->relation->is_foreign)
        for (from->node = UINT32_MAX; view_next_node(v, &from->node);)
            add(v, from, table);
}

static int add_relations(struct view *v, relation_fn *add, struct err *err)
{
    const struct catalog_view *catalog = &v->session->view;
    struct sources from = {.session = v->session};
    if (gather_sources(v, &from, err))
        return err->code;
    const struct cat_object *table;
    if (!v->rows) {
        uint32_t position;
        table = catalog_view_index_by_oid(catalog, v->only_oid, &position);
        visit(v, &from, table ? table : catalog_view_object(catalog, v->only_oid), add);
    }
    for (uint32_t i = 0; v->flags & VIEW_SYSTEM && i < system_table_count(); i++)
        if (system_table_nth(i)->oid < SYSTEM_VIEW_OID_FIRST)
            visit(v, &from, system_table_nth(i), add);
    for (uint64_t at = 0; v->rows && v->flags & VIEW_USER &&
                          (table = system_rows_next(v->rows, CLASS_RELATION, &at));)
        if (table->namespace_oid != OID_PG_CATALOG)
            visit(v, &from, table, add);
    return 0;
}

int view_tables(struct view *v, struct err *err)
{
    return add_relations(v, add_table, err);
}

int view_indexes(struct view *v, struct err *err)
{
    return add_relations(v, add_indexes, err);
}
