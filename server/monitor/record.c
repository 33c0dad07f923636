/* record.c: sets of statistics records, and the rules for merging their values. */
#include "server/monitor/record.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/mem_budget.h"

static_assert(sizeof(struct record_key) == 32, "record keys must have no padding");

#define BIT(index) (UINT32_C(1) << (index))

/* The masks name the values that are not added up. A minimum of 0 means that there is none yet. */
static const struct {
    uint32_t value_count, minimums, maximums;
} kinds[RECORD_KIND_COUNT] = {
    [RECORD_STATEMENT] = {STATEMENT_VALUE_COUNT, BIT(STATEMENT_MIN_MS) | BIT(STATEMENT_FIRST_US),
                          BIT(STATEMENT_MAX_MS) | BIT(STATEMENT_LAST_US) |
                              BIT(STATEMENT_SAMPLED_US)},
    [RECORD_RELATION] = {RELATION_VALUE_COUNT, 0,
                         BIT(RELATION_ANALYZED_US) | BIT(RELATION_VACUUMED_US) |
                             BIT(RELATION_SCANNED_US)},
    [RECORD_DATABASE] = {DATABASE_VALUE_COUNT, 0, BIT(DATABASE_RESET_US)},
    [RECORD_NODE] = {NODE_VALUE_COUNT, 0, NODE_RESET_TIMES},
    [RECORD_SESSION] = {JOB_VALUE_COUNT, 0, UINT32_MAX},
    [RECORD_TXN] = {OWNER_VALUE_COUNT, 0, UINT32_MAX},
    [RECORD_WAIT] = {EDGE_VALUE_COUNT, 0, UINT32_MAX},
    [RECORD_ROW_LOCKS] = {ROW_LOCKS_VALUE_COUNT, 0, 0},
    [RECORD_TABLET] = {TABLET_VALUE_COUNT, 0, UINT32_MAX},
    [RECORD_TENANT] = {TENANT_VALUE_COUNT, 0, 0},
};

uint32_t record_value_count(enum stat_record_kind kind)
{
    return kinds[kind].value_count;
}

static size_t size_of_record(enum stat_record_kind kind)
{
    return sizeof(struct stat_record) + record_value_count(kind) * sizeof(double);
}

static struct mem_account *account_of(const struct record_set *set)
{
    return set->account ? set->account : mem_budget_for_arena(BUDGET_HISTORY);
}

static void *allocate(struct record_set *set, size_t bytes)
{
    set->size_bytes += bytes;
    mem_charge_always(account_of(set), bytes);
    return mem_zalloc(1, bytes);
}

static void release(struct record_set *set, void *take_memory, size_t bytes)
{
    set->size_bytes -= bytes;
    mem_release(account_of(set), bytes);
    free(take_memory);
}

static void destroy_record(struct record_set *set, struct stat_record *take_record)
{
    record_set_string(set, &take_record->text, NULL, 0);
    record_set_string(set, &take_record->plan, NULL, 0);
    for (int i = 0; i < EXAMPLE_COUNT; i++)
        record_set_string(set, &take_record->examples[i], NULL, 0);
    release(set, take_record, size_of_record(take_record->key.kind));
}

void record_set_init(struct record_set *set, struct mem_account *account)
{
    *set = (struct record_set){.account = account};
    hashmap_init(&set->by_key);
    list_init(&set->records);
}

void record_set_done(struct record_set *set)
{
    for (size_t i = 0; i < set->by_key.entry_count; i++)
        if (set->by_key.entries[i].value)
            destroy_record(set, set->by_key.entries[i].value);
    hashmap_done(&set->by_key);
}

struct stat_record *record_find(const struct record_set *set, struct record_key key)
{
    return hashmap_get(&set->by_key, &key, sizeof key);
}

const double *record_values(const struct record_set *set, struct record_key key)
{
    static const double zeros[STATEMENT_VALUE_COUNT];
    const struct stat_record *record = record_find(set, key);
    return record ? record->values : zeros;
}

struct stat_record *record_get(struct record_set *set, struct record_key key)
{
    struct stat_record *record = record_find(set, key);
    if (record)
        return record;
    record = allocate(set, size_of_record(key.kind));
    record->key = key;
    hashmap_put(&set->by_key, &record->key, sizeof key, record);
    list_push_back(&set->records, &record->link);
    return record;
}

void record_remove(struct record_set *set, struct stat_record *take_record)
{
    hashmap_remove(&set->by_key, &take_record->key, sizeof take_record->key);
    list_remove(&take_record->link);
    destroy_record(set, take_record);
}

void record_set_string(struct record_set *set, char **field, const char *text, size_t len)
{
    if (*field)
        release(set, *field, strlen(*field) + 1);
    len = len ? strnlen(text, len) : 0;
    *field = len ? memcpy(allocate(set, len + 1), text, len) : NULL;
}

void record_merge_value(struct stat_record *to, uint32_t index, double value)
{
    uint32_t bit = index < 32 ? BIT(index) : 0;
    double *old = &to->values[index];
    if (kinds[to->key.kind].minimums & bit)
        *old = *old == 0 || (value > 0 && value < *old) ? value : *old;
    else if ((kinds[to->key.kind].maximums & bit) ||
             (to->key.kind == RECORD_STATEMENT && index == STATEMENT_MINMAX_RESET_US))
        *old = value > *old ? value : *old;
    else
        *old += value;
}

void record_merge_values(struct stat_record *to, const double *values)
{
    for (uint32_t i = 0; i < kinds[to->key.kind].value_count; i++)
        if (values[i] > 0)
            record_merge_value(to, i, values[i]);
}
