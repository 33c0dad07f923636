#include "server/monitor/history/usage_sampler.h"

#include <math.h>
#include <stdlib.h>

#include "base/hash.h"
#include "base/mem.h"
#include "server/monitor/counters.h"
#include "server/monitor/history/command_class.h"
#include "server/monitor/latency.h"

/* Classifying a new statement takes microseconds, and a sample cannot yield. Further new statements
 * are left for the next sample. */
enum { NEW_STATEMENTS_MAX = 500 };

struct reading {
    uint64_t round;
    double first_us; /* It changes when the record has been reset or evicted. */
    double calls, errors, rows, total_ms;
    uint32_t command_class;
    /* For a statement, the low bits of each latency bucket, which show whether it has grown. */
    uint8_t latencies[];
};

void usage_sampler_init(struct usage_sampler *sampler)
{
    intmap_init(&sampler->readings);
    sampler->round = 0;
}

static void drop_old_readings(struct usage_sampler *sampler)
{
    for (size_t i = 0; i < sampler->readings.entry_count; i++) {
        const struct reading *reading = sampler->readings.entries[i].value;
        if (reading && reading->round != sampler->round)
            free(intmap_remove(&sampler->readings, sampler->readings.entries[i].key));
    }
}

void usage_sampler_done(struct usage_sampler *sampler)
{
    sampler->round++;
    drop_old_readings(sampler);
    intmap_done(&sampler->readings);
}

static struct reading *get_reading(struct usage_sampler *sampler, const struct stat_record *record)
{
    uint64_t key = hash_bytes(&record->key, sizeof record->key, 0);
    struct reading *reading = intmap_get(&sampler->readings, key);
    if (!reading) {
        bool is_statement = record->key.kind == RECORD_STATEMENT;
        reading = mem_zalloc(1, sizeof *reading + (is_statement ? LATENCY_BUCKET_COUNT : 0));
        intmap_put(&sampler->readings, key, reading);
    }
    reading->round = sampler->round;
    return reading;
}

/* Returns the growth of a counter and remembers its value. A counter that fell has been reset. */
static double advance(double *previous, double value)
{
    double growth = value >= *previous ? value - *previous : value;
    *previous = value;
    return growth;
}

static uint64_t find_fastest_us(struct reading *reading, const double *buckets)
{
    uint32_t fastest = 0;
    for (uint32_t i = LATENCY_BUCKET_COUNT; i-- > 0;) {
        uint8_t low_bits = (uint8_t)(uint64_t)buckets[i];
        if (low_bits != reading->latencies[i])
            fastest = i;
        reading->latencies[i] = low_bits;
    }
    return fastest ? (uint64_t)(1000 * latency_bucket_start_ms((int)fastest)) : 0;
}

static void sample_statement(const struct usage_sampling *s, const struct stat_record *record,
                             struct reading *reading)
{
    const double *values = record->values;
    struct usage entry = {.kind = USAGE_ROLE_COMMAND,
                          .role_oid = record->key.role_oid,
                          .id = reading->command_class,
                          .first_us = (uint64_t)fmax(reading->first_us, (double)s->from_us),
                          .last_us = (uint64_t)fmax(values[STATEMENT_LAST_US], (double)s->from_us)};
    uint64_t calls = (uint64_t)advance(&reading->calls, values[STATEMENT_CALLS]);
    entry.calls = calls + (uint64_t)advance(&reading->errors, values[STATEMENT_ERRORS]);
    if (entry.calls && entry.id)
        usage_log_add(s->out, &entry);
    if (!calls)
        return;
    entry.kind = USAGE_ROLE_READS;
    entry.time_us = s->time_us;
    entry.step_us = s->step_us;
    entry.id = 0;
    entry.calls = calls;
    entry.rows = (uint64_t)advance(&reading->rows, values[STATEMENT_ROWS_READ]);
    usage_log_add(s->out, &entry);
    entry.kind = USAGE_STATEMENT;
    entry.db_oid = record->key.db_oid;
    entry.id = record->key.id;
    entry.sub_id = record->key.sub_id;
    entry.total_us = (uint64_t)ceil(1000 * advance(&reading->total_ms, values[STATEMENT_EXEC_MS]));
    entry.fastest_us = find_fastest_us(reading, &values[STATEMENT_LATENCIES]);
    usage_log_add(s->out, &entry);
}

static void sample_statements(const struct usage_sampling *s, const struct record_set *statements)
{
    uint32_t new_count = 0;
    list_each(struct stat_record, record, &statements->records, link)
    {
        if (record->key.is_nested || !record->text)
            continue;
        struct reading *reading = get_reading(s->sampler, record);
        if (reading->first_us != record->values[STATEMENT_FIRST_US]) {
            if (++new_count > NEW_STATEMENTS_MAX && !s->is_baseline)
                continue;
            *reading = (struct reading){.round = reading->round,
                                        .first_us = record->values[STATEMENT_FIRST_US]};
            memset(reading->latencies, 0, LATENCY_BUCKET_COUNT);
            reading->command_class = command_class_of(record->text, record->plan);
        }
        sample_statement(s, record, reading);
    }
}

static bool is_optional(const struct cat_index *index)
{
    return index->valid && !index->primary && !index->unique && !index->constraint_oid;
}

const struct cat_index *usage_sampler_find_index(const struct cat_object *table, uint64_t oid)
{
    for (uint32_t i = 0; table && table->relation && i < table->relation->n_indexes; i++)
        if (table->relation->indexes[i].oid == oid && is_optional(&table->relation->indexes[i]))
            return &table->relation->indexes[i];
    return NULL;
}

static void sample_relation(const struct usage_sampling *s, const struct stat_record *record)
{
    struct reading *reading = get_reading(s->sampler, record);
    const double *values = record->values;
    double written =
        values[RELATION_INSERTED] + values[RELATION_UPDATED] + values[RELATION_DELETED];
    struct usage entry = {.id = record->key.id,
                          .first_us = s->to_us,
                          .last_us = s->to_us,
                          .calls = (uint64_t)advance(&reading->calls, values[RELATION_SCANS]),
                          .rows = (uint64_t)advance(&reading->rows, written)};
    const struct cat_object *table =
        entry.calls || entry.rows ? catalog_find(s->catalog, (uint32_t)entry.id) : NULL;
    for (uint32_t i = 0; table && table->relation && i < table->relation->n_indexes; i++) {
        entry.sub_id = table->relation->indexes[i].oid;
        entry.kind = entry.sub_id == record->key.sub_id ? USAGE_INDEX_SCANS : USAGE_INDEX_TABLE;
        if (is_optional(&table->relation->indexes[i]))
            usage_log_add(s->out, &entry);
    }
}

void usage_sampler_run(struct task *task, void *arg)
{
    const struct usage_sampling *s = arg;
    const struct counters *counters = sql_core_of(task->core)->counters;
    s->sampler->round++;
    sample_statements(s, &counters->statements);
    task_yield(task);
    list_each(struct stat_record, record, &counters->relations.records, link)
        sample_relation(s, record);
    drop_old_readings(s->sampler);
}
