/* partition_index.c: builds and searches the sorted index of a table's partitions. */
#include "planner/catalog/deparse/partition_index.h"

#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "planner/catalog/catalog_lookup.h"
#include "types/type/collator.h"
#include "types/type/user_type.h"

int partition_index_compare(uint32_t type, const char *rules, const struct partition_limit *a,
                            const struct partition_limit *b)
{
    if (a->infinite || b->infinite)
        return a->infinite - b->infinite;
    return rules ? collator_compare(rules, type, &a->value.u.bytes, &b->value.u.bytes)
                 : type_compare(type, &a->value, &b->value);
}

static int compare_entries(const void *first, const void *second)
{
    const struct partition_entry *a = first, *b = second;
    int order = partition_index_compare(a->type, a->rules, &a->low, &b->low);
    return order ? order : partition_index_compare(a->type, a->rules, &a->high, &b->high);
}

/* ---- building ---- */

struct builder {
    const struct type_env *env;
    struct arena *arena;
    uint32_t type;
    struct partition_index *index;
    const char *rules;
};

static bool read_limit(const struct builder *b, const char *stored, struct partition_limit *out)
{
    struct err ignored;
    struct datum value;
    out->infinite = (int8_t)((*stored == PARTITION_MAX) - (*stored == PARTITION_MIN));
    if (out->infinite)
        return true;
    if (type_in_stored(b->env, b->type, -1, stored + 1, strlen(stored + 1), b->arena, &value,
                       &ignored))
        return false;
    out->value = datum_copy(&value, b->arena);
    return true;
}

static bool add_entry(const struct builder *b, uint32_t oid, const char *low, const char *high)
{
    struct partition_entry *entry = &b->index->entries[b->index->n_entries++];
    *entry = (struct partition_entry){.oid = oid, .type = b->type, .rules = b->rules};
    compute_tick(20);
    return read_limit(b, low, &entry->low) && read_limit(b, high, &entry->high);
}

static bool add_partition(const struct builder *b, const struct cat_object *partition)
{
    const struct cat_texts *bound = &partition->relation->partition_bound;
    uint32_t n = partition_count(bound);
    b->index->n_partitions++;
    if (partition_kind(bound) == PARTITION_DEFAULT) {
        b->index->default_oid = partition->oid;
        return true;
    }
    if (partition_kind(bound) != PARTITION_LIST)
        return add_entry(b, partition->oid, partition_item(bound, 0), partition_item(bound, n / 2));
    for (uint32_t i = 0; i < n; i++) {
        const char *value = partition_item(bound, i);
        if (*value != PARTITION_NULL && !add_entry(b, partition->oid, value, value))
            return false;
    }
    return true;
}

/* Adds all partitions of `table` to the index and sorts it. Returns false if a bound cannot be
 * parsed or the statement was canceled in the meantime. */
static bool fill_index(const struct builder *b, const struct catalog_view *view,
                       const struct cat_object *table)
{
    const struct cat_object *partition;
    struct err ignored;
    size_t room = 1;
    for (uint64_t at = 0; (partition = partition_next(view, table, &at)); compute_tick(5)) {
        const struct cat_texts *bound = &partition->relation->partition_bound;
        room += partition_kind(bound) == PARTITION_LIST ? partition_count(bound) : 1;
    }
    b->index->entries = arena_array(b->arena, struct partition_entry, room);
    for (uint64_t at = 0; (partition = partition_next(view, table, &at));)
        if (!add_partition(b, partition))
            return false;
    qsort(b->index->entries, b->index->n_entries, sizeof *b->index->entries, compare_entries);
    return compute_check(0, &ignored) == 0;
}

/* Returns whether a partition at most `depth` levels below the table is in a tablespace other than
 * *first, which is UINT32_MAX until the first one is found. */
static bool find_other_tablespace(const struct catalog_view *view, const struct cat_object *table,
                                  uint32_t depth, uint32_t *first)
{
    const struct cat_object *partition;
    for (uint64_t at = 0; depth && (partition = partition_next(view, table, &at));) {
        if (is_partitioned(partition)) {
            if (find_other_tablespace(view, partition, depth - 1, first))
                return true;
        } else if (*first == UINT32_MAX) {
            *first = partition->relation->tablespace;
        } else if (*first != partition->relation->tablespace) {
            return true;
        }
    }
    return false;
}

/* A statement asks the leaders of all tables in its plan, and some of these may be far away. */
bool partition_spans_tablespaces(const struct catalog_view *view, const struct cat_object *table)
{
    enum { DEPTH_MAX = 4 };
    const struct partition_index *index = catalog_memo_find(view->catalog, table->oid);
    if (index)
        return index->spans_tablespaces;
    return OPTIMIZATION(tablespace_pruning) &&
           find_other_tablespace(view, table, DEPTH_MAX, &(uint32_t){UINT32_MAX});
}

static const struct partition_index *build_index(const struct catalog_view *view,
                                                 const struct type_env *env,
                                                 const struct cat_object *table, uint32_t type,
                                                 const char *rules)
{
    struct arena arena;
    arena_init(&arena, NULL);
    bool is_hash = partition_kind(&table->relation->partition_key) == PARTITION_HASH;
    struct builder b = {env, &arena, is_hash ? TYPE_INT8 : type,
                        arena_new(&arena, struct partition_index),
                        rules ? arena_strdup(&arena, rules) : NULL};
    if (!fill_index(&b, view, table)) {
        arena_done(&arena);
        return NULL;
    }
    b.index->spans_tablespaces = partition_spans_tablespaces(view, table);
    struct catalog_memo *memo = arena_new(&arena, struct catalog_memo);
    *memo = (struct catalog_memo){.oid = table->oid, .value = b.index, .arena = arena};
    catalog_memo_add(view->catalog, memo);
    return b.index;
}

static bool has_many_partitions(const struct catalog_view *view, const struct cat_object *table)
{
    int64_t n = 0, many = OPTIMIZATION(partition_index_partitions);
    for (uint64_t at = 0; n < many && partition_next(view, table, &at);)
        n++;
    return n == many;
}

const struct partition_index *partition_index_of(const struct catalog_view *view,
                                                 const struct type_env *env,
                                                 const struct cat_object *table, uint32_t type,
                                                 const char *rules)
{
    /* The cached index reflects only committed state. Bounds of a user-defined type are parsed with
     * names that any uncommitted change may have altered. */
    if (catalog_view_has_changed(view, table->oid) ||
        (type_is_user(type) && !catalog_overlay_empty(view->overlay)))
        return NULL;
    const struct partition_index *index = catalog_memo_find(view->catalog, table->oid);
    if (index)
        return index;
    struct catalog_view committed = *view;
    committed.overlay = NULL;
    if (!has_many_partitions(&committed, table) && !partition_spans_tablespaces(&committed, table))
        return NULL;
    return build_index(&committed, env, table, type, rules);
}

/* ---- searching ---- */

/* Returns the position of the first entry whose upper limit is at least `value`. With `by_low`,
 * returns that of the first entry whose lower limit is greater than `value`. */
static uint32_t search(const struct partition_index *index, const struct datum *value, bool by_low)
{
    struct partition_limit wanted = {.value = *value};
    uint32_t from = 0, to = index->n_entries;
    while (from < to) {
        const struct partition_entry *e = &index->entries[from + (to - from) / 2];
        bool is_before = by_low ? partition_index_compare(e->type, e->rules, &e->low, &wanted) <= 0
                                : partition_index_compare(e->type, e->rules, &e->high, &wanted) < 0;
        if (is_before)
            from = (uint32_t)(e - index->entries) + 1;
        else
            to = (uint32_t)(e - index->entries);
    }
    return from;
}

uint32_t partition_index_from(const struct partition_index *index, const struct datum *value)
{
    return search(index, value, false);
}

uint32_t partition_index_to(const struct partition_index *index, const struct datum *value)
{
    return search(index, value, true);
}

uint32_t partition_index_find_hash(const struct partition_index *index, uint64_t hash)
{
    for (uint32_t at = 0; at < index->n_entries;) {
        struct partition_entry wanted = index->entries[at];
        wanted.high.value = datum_i64((int64_t)(hash % (uint64_t)wanted.low.value.u.i64));
        const struct partition_entry *found =
            bsearch(&wanted, index->entries, index->n_entries, sizeof wanted, compare_entries);
        if (found)
            return found->oid;
        /* Skip to the entries with the next modulus. */
        at = search(index, &wanted.low.value, true);
    }
    return 0;
}
