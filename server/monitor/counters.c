/* counters.c: keeps a core's records within bounds, and counts sessions and transactions. */
#include "server/monitor/counters.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "server/catalog/node_catalog.h"
#include "server/monitor/transaction_counts.h"
#include "storage/lsm/lsm.h"
#include "storage/tablet/store.h"
#include "storage/wal/wal.h"

enum { USAGE_MAX = 15, STATEMENT_BYTES_MAX = 16 << 20, MEMORY_SHARE = 32 };

struct counters *counters_create(void)
{
    struct counters *counters = mem_zalloc(1, sizeof *counters);
    record_set_init(&counters->statements, NULL);
    record_set_init(&counters->relations, NULL);
    record_set_init(&counters->databases, NULL);
    return counters;
}

void counters_destroy(struct counters *counters)
{
    record_set_done(&counters->statements);
    record_set_done(&counters->relations);
    record_set_done(&counters->databases);
    free(counters);
}

static uint64_t limit_statement_bytes(const struct sql_node *node)
{
    uint64_t share = node->memory.limit_bytes / MEMORY_SHARE / node->runtime->core_count;
    return share < STATEMENT_BYTES_MAX ? share : STATEMENT_BYTES_MAX;
}

static uint64_t size_of_examples(const struct stat_record *statement)
{
    uint64_t bytes = 0;
    for (int i = 0; i < EXAMPLE_COUNT; i++)
        bytes += statement->examples[i] ? strlen(statement->examples[i]) + 1 : 0;
    return bytes;
}

static void evict_statements(const struct sql_node *node, struct counters *counters)
{
    struct record_set *set = &counters->statements;
    struct list_node *first;
    while ((first = list_first(&set->records)) &&
           (set->by_key.count >= (size_t)node->defaults->s.track_statements_max ||
            set->size_bytes - counters->example_bytes > limit_statement_bytes(node))) {
        struct stat_record *oldest = container_of(first, struct stat_record, link);
        if (oldest->tag) {
            oldest->tag--;
            list_remove(&oldest->link);
            list_push_back(&set->records, &oldest->link);
        } else {
            counters->example_bytes -= size_of_examples(oldest);
            record_remove(set, oldest);
            counters->evictions++;
        }
    }
}

struct stat_record *counters_get_statement(struct session *s, struct record_key key)
{
    struct counters *counters = s->sql_core->counters;
    struct stat_record *record = record_find(&counters->statements, key);
    if (record) {
        record->tag += record->tag < USAGE_MAX;
        return record;
    }
    evict_statements(s->node, counters);
    return record_get(&counters->statements, key);
}

bool counters_may_add_example(const struct session *s, uint32_t index)
{
    uint64_t bytes_max = limit_statement_bytes(s->node) / 2;
    return s->sql_core->counters->example_bytes < (index == 0 ? bytes_max : bytes_max / 2);
}

void counters_set_example(struct session *s, struct stat_record *statement, uint32_t index,
                          const struct buf *example)
{
    struct counters *counters = s->sql_core->counters;
    counters->example_bytes -= size_of_examples(statement);
    record_set_string(&counters->statements, &statement->examples[index],
                      (const char *)example->data, example->len);
    counters->example_bytes += size_of_examples(statement);
}

void counters_measure_examples(struct counters *counters)
{
    counters->example_bytes = 0;
    list_each(struct stat_record, statement, &counters->statements.records, link)
    {
        counters->example_bytes += size_of_examples(statement);
    }
}

static bool has_index(const struct cat_object *table, uint64_t index_oid)
{
    for (uint32_t i = 0; table && table->relation && i < table->relation->n_indexes; i++)
        if (table->relation->indexes[i].oid == index_oid)
            return true;
    return table && !index_oid;
}

static bool is_dropped(const struct sql_core *core, const struct catalog *catalog,
                       const struct stat_record *record)
{
    const struct record_key *key = &record->key;
    if (key->kind == RECORD_DATABASE)
        return !catalog_find(catalog, key->db_oid);
    if (has_index(catalog_find(catalog, (uint32_t)key->id), key->sub_id))
        return false;
    /* Temporary and uncommitted objects are known only to their session. */
    const struct session *user = intmap_get(&core->by_pid, record->tag);
    return !user || !has_index(catalog_view_object(&user->view, (uint32_t)key->id), key->sub_id);
}

static void sweep(const struct sql_core *core, struct record_set *set)
{
    uint64_t number;
    struct catalog *catalog = node_catalog_get(core->node->catalog, &number);
    list_each_safe(struct stat_record, record, &set->records, link)
    {
        if (is_dropped(core, catalog, record))
            record_remove(set, record);
    }
    catalog_unref(catalog);
}

static struct stat_record *get_object(struct session *s, struct record_set *set, size_t *kept,
                                      struct record_key key)
{
    struct stat_record *record = record_find(set, key);
    if (record)
        return record;
    if (set->by_key.count >= 2 * *kept + (size_t)OPTIMIZATION(statistics_sweep_records)) {
        sweep(s->sql_core, set);
        *kept = set->by_key.count;
    }
    record = record_get(set, key);
    record->tag = s->pid;
    return record;
}

struct stat_record *counters_get_relation(struct session *s, uint32_t table_oid, uint32_t index_oid)
{
    struct counters *counters = s->sql_core->counters;
    struct record_key key = {
        .kind = RECORD_RELATION, .db_oid = s->db_oid, .id = table_oid, .sub_id = index_oid};
    return get_object(s, &counters->relations, &counters->relations_kept, key);
}

struct stat_record *counters_get_database(struct session *s)
{
    struct counters *counters = s->sql_core->counters;
    if (counters->last_database && counters->last_database->key.db_oid == s->db_oid)
        return counters->last_database;

    struct record_key key = {.kind = RECORD_DATABASE, .db_oid = s->db_oid};
    counters->last_database = get_object(s, &counters->databases, &counters->databases_kept, key);
    return counters->last_database;
}

void counters_add_searches(void *session, uint32_t table_oid, uint64_t storage, uint32_t searches,
                           uint32_t rows)
{
    struct session *s = session;
    const struct cat_object *table = catalog_view_object(&s->view, table_oid);
    uint32_t index_oid = 0;
    if (!s->settings->s.track_counts || !table || !table->relation)
        return;
    for (uint32_t i = 0; storage && i < table->relation->n_indexes; i++) {
        const struct cat_index *index = &table->relation->indexes[i];
        if (index->storage == storage || (index->primary && table->relation->storage == storage))
            index_oid = index->oid;
    }
    double *values = counters_get_relation(s, table_oid, index_oid)->values;
    values[RELATION_SCANS] += searches;
    values[RELATION_SCANNED_US] = fmax(values[RELATION_SCANNED_US], (double)s->statement_us);
    values[RELATION_ROWS_READ] += rows;
}

/* Proxies and the node's own sessions have no client address. */
static bool is_client(const struct session *s)
{
    return s->started && *s->client_address;
}

static double measure_session_ms(const struct session *s, const double *database)
{
    double since_us = fmax((double)s->connected_us, database[DATABASE_RESET_US]);
    return fmax((double)env_wall_us(s->node->env) - since_us, 0) / 1e3;
}

void counters_add_session(struct session *s)
{
    if (is_client(s))
        counters_get_database(s)->values[DATABASE_SESSIONS]++;
}

void counters_end_session(struct session *s)
{
    if (!is_client(s))
        return;
    double *values = counters_get_database(s)->values;
    values[DATABASE_SESSION_MS] += measure_session_ms(s, values);
    if (s->terminate && !s->has_transaction_timed_out)
        values[DATABASE_KILLED]++;
    else if (s->monitor.ending == SESSION_FAILED)
        values[DATABASE_FATAL]++;
    else if (s->monitor.ending == SESSION_ABANDONED)
        values[DATABASE_ABANDONED]++;
}

void counters_end_transaction(struct session *s, bool is_committed)
{
    if (s->txn.settings && s->settings->s.track_counts && is_client(s))
        counters_get_database(s)->values[is_committed ? DATABASE_COMMITS : DATABASE_ROLLBACKS]++;
    s->monitor.idle_since_ns = 0;
    s->monitor.schema_notes = NULL;
    transaction_counts_clear(s);
}

void counters_list_backends(const struct sql_core *core, struct record_set *out)
{
    list_each(struct session, s, &core->sessions, link)
    {
        if (!is_client(s))
            continue;
        struct record_key key = {.kind = RECORD_DATABASE, .db_oid = s->db_oid};
        double *values = record_get(out, key)->values;
        values[DATABASE_BACKENDS]++;
        values[DATABASE_SESSION_MS] +=
            measure_session_ms(s, record_values(&core->counters->databases, key));
    }
}

/* The views subtract `at_reset`, so a negative value adds the earlier counts. */
static void restore_node(struct counters *counters, const double *values, bool is_first_core)
{
    for (int i = 0; i < NODE_VALUE_COUNT; i++) {
        if (NODE_RESET_TIMES >> i & 1)
            counters->at_reset[i] = values[i];
        else if (is_first_core)
            counters->at_reset[i] = -values[i];
    }
}

void counters_restore(struct task *task, void *records)
{
    enum { RECORD_WORK_UNITS = 50 };
    const struct record_set *saved = records;
    const struct sql_core *core = sql_core_of(task->core);
    struct counters *counters = core->counters;
    struct record_set *sets[] = {[RECORD_STATEMENT] = &counters->statements,
                                 [RECORD_RELATION] = &counters->relations,
                                 [RECORD_DATABASE] = &counters->databases};
    uint32_t position = 0;
    list_each(struct stat_record, old, &saved->records, link)
    {
        task_tick(task, RECORD_WORK_UNITS);
        if (old->key.kind == RECORD_NODE)
            restore_node(counters, old->values, task->core->index == 0);
        if (old->key.kind >= RECORD_NODE ||
            position++ % core->node->runtime->core_count != task->core->index)
            continue;
        struct record_set *set = sets[old->key.kind];
        struct stat_record *record = record_get(set, old->key);
        record_merge_values(record, old->values);
        record_set_string(set, &record->text, old->text, old->text ? strlen(old->text) : 0);
        record_set_string(set, &record->plan, old->plan, old->plan ? strlen(old->plan) : 0);
        if (old->key.kind == RECORD_STATEMENT)
            record->tag = (uint32_t)fmin(old->values[STATEMENT_CALLS] / 2, USAGE_MAX);
        if (old->key.kind == RECORD_DATABASE)
            record->values[DATABASE_BACKENDS] = 0;
    }
}

void counters_read_node(struct core *core, double values[NODE_VALUE_COUNT])
{
    const struct sql_core *sql = sql_core_of(core);
    struct wal_stats wal = {0};
    struct lsm_node_stats tablets = {0};
    if (core->index == 0)
        store_stats_get(sql->node->store, &wal, &tablets);
    values[NODE_WAL_RECORDS] = (double)wal.appended_records;
    values[NODE_WAL_BYTES] = (double)wal.appended_bytes;
    values[NODE_WAL_FULL] = (double)wal.refused_busy;
    values[NODE_WAL_WRITES] = (double)wal.batches;
    values[NODE_WAL_SYNCS] = (double)wal.syncs;
    values[NODE_WAL_SYNC_MS] = (double)wal.sync_ns_sum / 1e6;
    values[NODE_BLOCKS_LOADED] = (double)tablets.cache_misses;
    values[NODE_EVICTIONS] = (double)sql->counters->evictions;
    values[NODE_IO_READS] = (double)tablets.cache_misses;
    values[NODE_IO_HITS] = (double)tablets.cache_hits;
    values[NODE_IO_WRITES] = values[NODE_WAL_WRITES];
    values[NODE_IO_WRITE_BYTES] = values[NODE_WAL_BYTES];
    values[NODE_IO_SYNCS] = values[NODE_WAL_SYNCS];
    values[NODE_IO_SYNC_MS] = values[NODE_WAL_SYNC_MS];
}
