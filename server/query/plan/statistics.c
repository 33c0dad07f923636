/* statistics.c: what the planner is told of tables, and planning with it.
 *
 * Planning never waits, sampling a table does. So the planner asks for statistics of whatever it
 * meets (find); what this core has not got yet, or what a table has outgrown, is noted, sampled
 * when the planner has returned, and the statement is planned once more. That happens at the first
 * statement that wants to know of a table's columns, and each time it has doubled or a fifth of its
 * rows were written. What ANALYZE found (stored with the table's descriptor) is preferred until one
 * of the two happens. The rows of common keys (stat_keyed.h) are asked for and kept alike. */
#include <math.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/mem_budget.h"
#include "base/runtime/compute.h"
#include "base/runtime/core.h"
#include "base/runtime/sync.h"
#include "planner/bind/variable.h"
#include "planner/catalog/physical.h"
#include "planner/stat/key_numbers.h"
#include "planner/stat/stat_missing.h"
#include "server/query/plan/cache_shrink.h"
#include "server/query/plan/planning.h"
#include "server/query/plan/statistics_keyed.h"
#include "server/query/plan/statistics_sample.h"
#include "server/session/session_role.h"
#include "types/stored/stored_name.h"
#include "types/type/type.h"

enum { KEPT_TABLES = 16, SAMPLE_ROWS = 4000, RUN_ROWS = 256, ROUNDS_MAX = 8 };
/* Rows of the sample are kept of so many columns, of a table that has so many rows. */
enum { KEPT_COLUMNS_MAX = 32, KEPT_ROWS_LEAST = 1000 };
/* A statement samples at most so many tables. If it has more, it skips the tiny ones. */
enum { SAMPLED_MAX = 128, TINY_ROWS = 100 };
enum { KEYED_MAX = 16 }; /* read after one round of planning */

struct entry {
    struct arena arena;
    storage_id storage; /* of keyed rows: name_keys */
    uint64_t changes;   /* statistics_changes, when it was sampled */
    struct cache_item item;
    struct list_node gone;
    uint64_t gone_after;     /* The number of the last planning that may have read it. */
    struct stat_table table; /* of keyed rows: `rows` alone */
    struct stat_keyed keyed;
    struct stat_column frequent;
};

/* A table whose statistics the planner has asked for in vain. */
struct asked {
    struct asked *next;
    const struct cat_object *table;
    uint64_t rows;
    struct stat_missing missing;
};

/* One statement being planned: other sessions' are planned meanwhile, for planning gives way. */
struct planning {
    struct planning *next;
    uint64_t number;
    const struct session *session;
    struct arena *arena;
    bool is_last; /* round: it makes do with what there is */
    uint32_t n_tables, n_asked;
    struct asked *asked, *last_asked;
    uint32_t n_keyed;
    struct stat_keys *keyed; /* KEYED_MAX, once there is any; without keys: a long list */
};

struct stat_cache {
    struct intmap by_storage; /* struct entry */
    struct cache_policy policy;
    struct planning *plannings; /* newest first */
    uint64_t planning_count;
    struct mutex sampler; /* Only one session of a core samples at a time. */
    struct list gone; /* forgotten, but perhaps still read by one of the plannings */
};

struct stat_cache *stat_cache_create(const struct sql_node *node)
{
    struct stat_cache *c = mem_zalloc(1, sizeof *c);
    intmap_init(&c->by_storage);
    uint64_t bytes_max = core_cache_limit(node, (uint64_t)OPTIMIZATION(statistics_cache_bytes));
    /* The tables of one statement stay together, or it would sample them in every round. */
    cache_policy_init(&c->policy, (struct cache_limits){bytes_max, bytes_max, KEPT_TABLES});
    list_init(&c->gone);
    mutex_init(&c->sampler);
    return c;
}

static void free_gone(struct stat_cache *c)
{
    uint64_t oldest = UINT64_MAX;
    for (const struct planning *p = c->plannings; p && !list_is_empty(&c->gone); p = p->next)
        oldest = p->number;
    for (struct list_node *at; (at = list_first(&c->gone));) {
        struct entry *e = container_of(at, struct entry, gone);
        struct arena arena = e->arena;
        if (e->gone_after >= oldest)
            return;
        list_remove(at);
        arena_done(&arena);
    }
}

static void forget(struct stat_cache *c, struct entry *e)
{
    intmap_remove(&c->by_storage, e->storage);
    cache_policy_remove(&c->policy, &e->item);
    e->gone_after = c->planning_count;
    list_push_back(&c->gone, &e->gone);
    free_gone(c);
}

void stat_cache_shrink(struct stat_cache *cache)
{
    for (struct cache_item *item; (item = cache_policy_surplus(&cache->policy));)
        forget(cache, container_of(item, struct entry, item));
}

void stat_cache_resize(struct stat_cache *cache, const struct sql_node *node)
{
    uint64_t bytes_max = core_cache_limit(node, (uint64_t)OPTIMIZATION(statistics_cache_bytes));
    bool shrinks = bytes_max < cache->policy.limits.bytes_max;
    cache->policy.limits.bytes_max = cache->policy.limits.cold_bytes_max = bytes_max;
    if (shrinks)
        stat_cache_shrink(cache);
}

void stat_cache_destroy(struct stat_cache *c)
{
    for (struct cache_item *item; (item = cache_policy_any(&c->policy));)
        forget(c, container_of(item, struct entry, item));
    cache_policy_done(&c->policy);
    intmap_done(&c->by_storage);
    free(c);
}

/* ---- sampling ---- */

struct sampling {
    struct arena *arena; /* of the values */
    uint64_t bytes_max;  /* No more rows are taken once the values have this size. */
    uint64_t bytes;
    uint32_t n_columns, rows, capacity;
    struct stat_sample *columns;
    bool *starts;             /* stat_sample's */
    uint64_t scanned, stride; /* by a scan: rows met; one run in so many is taken */
};

static void take_rows(struct sampling *s, struct batch *b, uint32_t first, uint32_t n)
{
    if (s->rows + n > s->capacity)
        n = s->capacity - s->rows;
    if (s->bytes > s->bytes_max)
        return;
    uint64_t before = s->arena->total_bytes;
    for (uint32_t c = 0; c < s->n_columns; c++) {
        struct stat_sample *column = &s->columns[c];
        vec_flatten(&b->cols[c], b->sel, b->n_sel, b->arena);
        for (uint32_t i = first; i < first + n; i++) {
            struct datum d = vec_datum(&b->cols[c], batch_row(b, i));
            column->values[column->n++] = d.null ? d : datum_copy(&d, s->arena);
        }
    }
    s->rows += n;
    s->bytes += s->arena->total_bytes - before;
}

static int take_batch(void *ctx, struct batch *b, struct err *err)
{
    struct sampling *s = ctx;
    s->starts[s->rows] = true;
    take_rows(s, b, 0, batch_count(b));
    batch_destroy(b);
    return 0;
}

/* Every other run goes, and half as many are taken from now on. */
static void halve_runs(struct sampling *s)
{
    s->rows /= 2;
    s->stride *= 2;
    for (uint32_t c = 0; c < s->n_columns; c++) {
        struct datum *values = s->columns[c].values;
        for (size_t at = RUN_ROWS; at < s->rows; at += RUN_ROWS)
            memcpy(values + at, values + 2 * at, RUN_ROWS * sizeof *values);
        s->columns[c].n = s->rows;
    }
}

static void take_runs(struct sampling *s, struct batch *b)
{
    for (uint32_t at = 0, live = batch_count(b); at < live;) {
        uint32_t n = RUN_ROWS - (uint32_t)(s->scanned % RUN_ROWS);
        if (n > live - at)
            n = live - at;
        if (s->scanned / RUN_ROWS % s->stride == 0) {
            if (s->rows == s->capacity - s->capacity % (2 * RUN_ROWS))
                halve_runs(s);
            take_rows(s, b, at, n);
        }
        at += n;
        s->scanned += n;
    }
}

/* Only a replica knows where to cut a table into equal parts. Without one all rows are read, and
 * runs of neighbours are kept at even distances. */
static int sample_by_scan(struct task *task, struct session *s, const struct kv_schema *schema,
                          const uint32_t *ids, struct sampling *sampling, struct err *err)
{
    struct kv_scan_spec spec = {
        .schema = schema, .column_ids = ids, .n_columns = (uint16_t)sampling->n_columns};
    struct kv_txn *txn = session_kv(s);
    struct kv_read read;
    struct kv_scan *scan;
    int rc = kv_read_latest(task, txn, &schema, 1, &read, err);
    if (!rc)
        rc = kv_scan_open(task, s->node->kv, txn, &read, &spec, &scan, err);
    if (rc)
        return rc;
    while (!rc) {
        struct batch *b;
        rc = kv_scan_next(task, scan, BATCH_ROWS, &b, err);
        if (rc || !b)
            break;
        take_runs(sampling, b);
        task_tick(task, batch_count(b));
        batch_destroy(b);
        rc = task_check(task, err);
    }
    kv_scan_close(task, scan);
    return rc;
}

/* The ends of the histogram: the sample rarely has the least and the greatest value. */
static void widen_bounds(struct task *task, struct session *s, const struct cat_relation *r,
                         struct stat_column *c, struct arena *arena)
{
    const struct cat_column *column = cat_column_at(r, c->attnum);
    const struct type_info *t = type_info(c->type);
    struct type_storage st = type_storage(column->type_oid, column->typmod);
    struct kv_zone zone;
    struct err ignored;
    if (c->n_bounds < 2 || !(t->flags & TYPE_PHYS_ORDER || st.dec_scale >= 0) ||
        kv_zone(task, s->node->kv, r->schema, (uint32_t)c->attnum, arena, &zone, &ignored) ||
        !zone.has_bounds || zone.min.kind != c->bounds[0].kind)
        return;
    zone.min.dec_scale = zone.max.dec_scale = c->bounds[0].dec_scale;
    if (type_compare(c->type, &zone.min, &c->bounds[0]) < 0)
        c->bounds[0] = zone.min;
    if (type_compare(c->type, &zone.max, &c->bounds[c->n_bounds - 1]) > 0)
        c->bounds[c->n_bounds - 1] = zone.max;
}

int statistics_sample(struct task *task, struct session *s, const struct cat_object *table,
                      const struct sample_request *request, struct arena *arena,
                      struct stat_table *out, struct err *err)
{
    uint32_t rows_max = request->rows_max;
    const struct cat_relation *r = table->relation;
    if (request->may_scan) /* ANALYZE */
        s->node->changes[r->schema->home % SQL_CHANGE_COUNTERS] = 0;
    struct arena scratch;
    arena_init(&scratch, &s->account);
    struct sampling sampling = {.arena = &scratch,
                                .bytes_max = s->node->memory.limit_bytes / 4,
                                .capacity = rows_max + BATCH_ROWS};
    uint32_t *ids = arena_array(&scratch, uint32_t, r->n_columns + 1);
    sampling.starts = arena_array(&scratch, bool, sampling.capacity + 1);
    sampling.columns = arena_array(&scratch, struct stat_sample, r->n_columns + 1);
    for (uint32_t i = 0; i < r->n_columns; i++) {
        const struct cat_column *c = &r->columns[i];
        if (c->dropped || !phys_column(r, NULL, c->attnum, &ids[sampling.n_columns]))
            continue;
        sampling.columns[sampling.n_columns++] = (struct stat_sample){
            .attnum = c->attnum,
            .type = c->type_oid,
            .starts = sampling.starts,
            .values = arena_alloc(&scratch, sampling.capacity * sizeof(struct datum))};
    }
    int rc = sampling.n_columns && !request->must_scan
                 ? kv_sample(task, s->node->kv, r->schema, ids, (uint16_t)sampling.n_columns,
                             rows_max, take_batch, &sampling, err)
                 : 0;
    uint64_t rows, bytes;
    kv_size_est(s->node->kv, r->schema, &rows, &bytes);
    if (!rc && request->may_scan && sampling.n_columns && !sampling.rows) {
        sampling.stride = rows / rows_max / 2 + 1;
        rc = sample_by_scan(task, s, r->schema, ids, &sampling, err);
        for (uint32_t at = 0; at < sampling.rows; at += RUN_ROWS)
            sampling.starts[at] = true;
        rows = sampling.scanned > rows ? sampling.scanned : rows;
    }
    *out = (struct stat_table){.rows = rows,
                               .sampled = sampling.rows,
                               .columns = arena_array(arena, struct stat_column, r->n_columns + 1)};
    for (uint32_t i = 0; !rc && sampling.rows && i < sampling.n_columns; i++) {
        struct stat_column *c = &out->columns[out->n_columns++];
        sampling.columns[i].keeps_rows = i < KEPT_COLUMNS_MAX && rows >= KEPT_ROWS_LEAST;
        stat_build(&sampling.columns[i], (double)rows, arena, c);
        widen_bounds(task, s, r, c, arena);
        task_tick(task, 4 * sampling.rows);
        rc = task_check(task, err);
    }
    if (!rc && sampling.rows && request->use_rows)
        rc = request->use_rows(request->ctx, sampling.columns, out, err);
    arena_done(&scratch);
    return rc;
}

static void remember(struct session *s, struct entry *e)
{
    struct stat_cache *c = s->sql_core->stats;
    struct entry *old = intmap_get(&c->by_storage, e->storage);
    if (old)
        forget(c, old);
    intmap_put(&c->by_storage, e->storage, e);
    cache_policy_add(&c->policy, &e->item, hash_u64(e->storage, 0), e->arena.total_bytes);
    for (struct cache_item *victim; (victim = cache_policy_victim(&c->policy, false));)
        forget(c, container_of(victim, struct entry, item));
}

/* A canceled statement says nothing about the table, so the next one samples it again. */
static void remember_unless_canceled(struct task *task, struct session *s, struct entry *take_entry)
{
    struct arena arena = take_entry->arena;
    struct err canceled;
    if (task_check(task, &canceled))
        arena_done(&arena);
    else
        remember(s, take_entry);
}

/* A table that cannot be sampled has no statistics until it has grown: no reason to fail. */
static void sample_into(struct task *task, struct session *s, const struct cat_object *table)
{
    struct arena arena;
    struct err ignored;
    arena_init(&arena, mem_budget_for_arena(BUDGET_PLANS));
    struct entry *e = arena_new(&arena, struct entry);
    e->storage = table->relation->storage;
    e->changes = statistics_changes(s->node, table->relation->schema->home);
    struct sample_request request = {.rows_max = SAMPLE_ROWS};
    if (statistics_sample(task, s, table, &request, &arena, &e->table, &ignored))
        e->table.n_columns = 0;
    e->arena = arena;
    remember_unless_canceled(task, s, e);
}

static uint64_t name_keys(const struct stat_keys *keys)
{
    uint64_t name = hash_combine(keys->table->relation->storage, (uint64_t)keys->attnum);
    for (uint32_t i = 0; i < keys->n; i++)
        name = hash_combine(name, key_code(&keys->keys[i]));
    return name;
}

static void read_keyed_into(struct task *task, struct session *s, const struct stat_keys *keys)
{
    const struct kv_schema *schema = keys->table->relation->schema;
    struct arena arena;
    struct err ignored;
    uint64_t bytes;
    arena_init(&arena, mem_budget_for_arena(BUDGET_PLANS));
    struct entry *e = arena_new(&arena, struct entry);
    e->storage = name_keys(keys);
    e->changes = statistics_changes(s->node, schema->home);
    kv_size_est(s->node->kv, schema, &e->table.rows, &bytes);
    if (keys->n && statistics_read_keyed(task, s, keys, &arena, &e->keyed, &ignored))
        e->keyed.n_columns = 0;
    if (!keys->n && statistics_read_frequent(task, s, keys->table, keys->attnum, &arena,
                                             &e->frequent, &ignored))
        e->frequent.n_common = 0;
    e->arena = arena;
    remember_unless_canceled(task, s, e);
}

/* ---- asking ---- */

bool statistics_outgrown(uint64_t then, uint64_t now)
{
    return now > 2 * then + 100 || then > 2 * now + 100;
}

uint64_t statistics_changes(const struct sql_node *node, storage_id home)
{
    return atomic_load_explicit(&node->changes[home % SQL_CHANGE_COUNTERS], memory_order_relaxed);
}

void statistics_note_changes(struct sql_node *node, const struct cached_plan *plan, uint64_t rows)
{
    uint32_t n;
    const struct kv_schema *const *schemas = exec_plan_schemas(plan->exec, &n);
    for (uint32_t i = 0; i < n; i++)
        if (plan->schema_locks[i] == KV_ROW_EXCLUSIVE && schemas[i]->id == schemas[i]->home)
            atomic_fetch_add_explicit(&node->changes[schemas[i]->home % SQL_CHANGE_COUNTERS], rows,
                                      memory_order_relaxed);
}

bool statistics_stale(uint64_t rows, uint64_t then, uint64_t now)
{
    enum { CHANGES_LEAST = 10000 }; /* a small table that is always written is not always sampled */
    return now > then + rows / 5 + CHANGES_LEAST;
}

static struct planning *planning_of(const struct session *s)
{
    struct planning *p = s->sql_core->stats->plannings;
    while (p && p->session != s)
        p = p->next;
    return p;
}

static bool is_current(const struct entry *e, uint64_t rows, uint64_t changes)
{
    return !statistics_outgrown(e->table.rows, rows) && changes >= e->changes &&
           !statistics_stale(rows, e->changes, changes);
}

static bool has_current(struct session *s, uint64_t name, const struct cat_object *table)
{
    const struct kv_schema *schema = table->relation->schema;
    const struct entry *e = intmap_get(&s->sql_core->stats->by_storage, name);
    uint64_t rows, bytes;
    kv_size_est(s->node->kv, schema, &rows, &bytes);
    return e && is_current(e, rows, statistics_changes(s->node, schema->home));
}

/* Returns the entry for `keys`, or NULL. One that is missing or outdated is read after planning. */
static const struct entry *find_keyed(struct session *s, const struct stat_keys *keys)
{
    const struct kv_schema *schema = keys->table->relation->schema;
    struct planning *p = planning_of(s);
    uint64_t rows, bytes, name = name_keys(keys);
    if (!p || !schema)
        return NULL;
    kv_size_est(s->node->kv, schema, &rows, &bytes);
    struct entry *e = intmap_get(&s->sql_core->stats->by_storage, name);
    bool has_it = e && is_current(e, rows, statistics_changes(s->node, schema->home));
    if (has_it)
        cache_policy_touch(&s->sql_core->stats->policy, &e->item);
    for (uint32_t i = 0; !has_it && i < p->n_keyed; i++)
        has_it |= name_keys(&p->keyed[i]) == name;
    if (!has_it && !p->is_last && p->n_keyed < KEYED_MAX) {
        p->keyed = p->keyed ? p->keyed : arena_array(p->arena, struct stat_keys, KEYED_MAX);
        struct datum *copies = arena_array(p->arena, struct datum, keys->n + 1);
        for (uint32_t i = 0; i < keys->n; i++)
            copies[i] = datum_copy(&keys->keys[i], p->arena);
        p->keyed[p->n_keyed++] = (struct stat_keys){keys->table, keys->attnum, keys->n, copies};
    }
    return e;
}

const struct stat_keyed *session_keyed_rows(void *session, const struct stat_keys *keys)
{
    const struct entry *e = find_keyed(session, keys);
    return e ? &e->keyed : NULL;
}

const struct stat_column *session_frequent_keys(void *session, const struct cat_object *table,
                                                int32_t attnum)
{
    struct stat_keys keys = {table, attnum};
    const struct entry *e = find_keyed(session, &keys);
    /* A cheap statement does not renew a list, so it must not use an outdated one. */
    return e && has_current(session, e->storage, table) ? &e->frequent : NULL;
}

const struct stat_table *session_table_stats(void *session, const struct cat_object *table)
{
    struct session *s = session;
    struct stat_cache *c = s->sql_core->stats;
    const struct cat_relation *r = table->relation;
    struct planning *p = planning_of(s);
    if (p)
        p->n_tables++;
    if (!r->schema)
        return NULL;
    uint64_t rows, bytes;
    kv_size_est(s->node->kv, r->schema, &rows, &bytes);
    uint64_t changes = statistics_changes(s->node, r->schema->home);
    if (r->statistics && r->statistics->n_columns &&
        !statistics_outgrown(r->statistics->rows, rows) &&
        !statistics_stale(rows, 0, changes))
        return r->statistics;
    struct entry *e = intmap_get(&c->by_storage, r->storage);
    if (e && is_current(e, rows, changes)) {
        cache_policy_touch(&c->policy, &e->item);
        return &e->table;
    }
    if (!p || p->is_last)
        return e ? &e->table : NULL;
    struct asked *asked = arena_new(p->arena, struct asked);
    asked->table = table;
    asked->rows = rows;
    *(p->n_asked++ ? &p->last_asked->next : &p->asked) = asked;
    p->last_asked = asked;
    return stat_missing_init(&asked->missing);
}

/* A long statement is planned on a worker thread, which may not ask for the core's statistics. */
enum { PLAN_INLINE_BYTES = 64 * 1024 };

struct plan_job {
    const struct ast_node *statement;
    struct planner_options options;
    struct arena *arena;
    struct plan *out;
    struct err *err;
    int rc;
};

static void run_plan_job(struct task *task, void *arg)
{
    struct plan_job *j = arg;
    j->rc = plan_statement(j->statement, &j->options, j->arena, j->out, j->err);
}

static int plan_here(struct task *task, struct planning *planning, struct stat_cache *c,
                     const struct ast_node *statement, const struct planner_options *options,
                     struct arena *arena, struct plan *out, struct err *err)
{
    struct planner_options with_stats = *options;
    with_stats.stats = session_table_stats;
    planning->number = ++c->planning_count;
    planning->next = c->plannings;
    c->plannings = planning;
    bool computes = compute_open(task);
    int rc = plan_statement(statement, &with_stats, arena, out, err);
    compute_close(task, computes);
    struct planning **link = &c->plannings;
    while (*link != planning)
        link = &(*link)->next;
    *link = planning->next;
    free_gone(c);
    return rc;
}

static bool is_plain_change(const struct ast_node *statement)
{
    if (statement->tag == AST_update_stmt)
        return !ast_count(ast_to(update_stmt, statement)->from);
    return statement->tag == AST_delete_stmt &&
           !ast_count(ast_to(delete_stmt, statement)->using_items);
}

/* Could one of its other indexes serve a condition on these columns? */
static bool has_index_on(const struct cat_relation *r, uint64_t columns)
{
    for (const struct cat_index *x = r->indexes; x < r->indexes + r->n_indexes; x++)
        for (uint32_t k = 0; !x->primary && k < x->n_keys; k++)
            if (x->predicate || !x->keys[k].attnum || columns & stat_missing_bit(x->keys[k].attnum))
                return true;
    return false;
}

static bool is_worth_sampling(const struct planning *planning, const struct asked *asked)
{
    return planning->n_asked <= SAMPLED_MAX || (asked->missing.missed && asked->rows > TINY_ROWS);
}

/* Might statistics have made it another plan? One that changes a table by conditions of its own can
 * only choose an index. */
static bool has_missed(const struct planning *planning, const struct ast_node *statement)
{
    if (is_plain_change(statement) && planning->n_tables == 1 && planning->n_asked)
        return has_index_on(planning->asked->table->relation, planning->asked->missing.missed);
    bool any = false;
    for (const struct asked *asked = planning->asked; asked; asked = asked->next)
        any |= asked->missing.missed && is_worth_sampling(planning, asked);
    return any;
}

/* A sample takes megabytes. Sessions that need the same one wait and share the result. */
static int sample_tables(struct task *task, struct session *s, const struct planning *planning,
                         uint32_t *n_sampled, struct err *err)
{
    struct mutex *sampler = &s->sql_core->stats->sampler;
    if (mutex_lock(task, sampler, err))
        return err->code;
    for (const struct asked *a = planning->asked; a && *n_sampled < SAMPLED_MAX; a = a->next) {
        if (!is_worth_sampling(planning, a))
            continue;
        ++*n_sampled;
        if (!has_current(s, a->table->relation->storage, a->table))
            sample_into(task, s, a->table);
    }
    mutex_unlock(task, sampler);
    return 0;
}

/* Drops the requests for long lists of keys, unless `plan` costs several times as much as they do.
 */
static void drop_costly_lists(struct session *s, struct planning *planning, const struct plan *plan)
{
    double rows_read = 0;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < planning->n_keyed; i++) {
        const struct stat_keys *k = &planning->keyed[i];
        uint64_t rows, bytes;
        kv_size_est(s->node->kv, k->table->relation->schema, &rows, &bytes);
        rows_read += k->n ? 0 : fmin((double)rows, STAT_FREQUENT_SAMPLE_ROWS);
    }
    if (1000 * (double)plan_head(plan)->cost_est >=
        rows_read * (double)OPTIMIZATION(long_key_list_cost_ns))
        return;
    for (uint32_t i = 0; i < planning->n_keyed; i++)
        if (planning->keyed[i].n)
            planning->keyed[kept++] = planning->keyed[i];
    planning->n_keyed = kept;
}

/* Returns true for the INSERT that fills a materialized view. Its names were checked when the view
 * was created. A statement that a user wrote always has a position in its text. */
static bool is_refresh(const struct ast_node *statement)
{
    return ast_is(insert_stmt, statement) && !statement->end &&
           stored_name_is_marker(ast_to(insert_stmt, statement)->relation->name);
}

/* The planner copies a long constant many times, and a job can neither wait for memory nor do
 * without it. The memory is therefore reserved first. */
static int plan_in_job(struct task *task, struct plan_job *job, const struct ast_node *statement,
                       struct arena *arena, struct err *err)
{
    enum { COPIES = 8 };
    int64_t len = (int64_t)statement->end - statement->start;
    uint64_t bytes = len > ADMIT_BUFFER_BYTES_MIN ? COPIES * (uint64_t)len : 0;
    if (bytes && (admit_check(task, bytes, err) ||
                  mem_budget_check(BUDGET_STATEMENTS, bytes, "planning a long statement", err)))
        return err->code;
    session_job(task, arena, run_plan_job, job);
    return job->rc;
}

int session_plan(struct task *task, struct session *s, const struct ast_node *statement,
                 const struct planner_options *options, struct arena *arena, struct plan *out,
                 struct err *err)
{
    bool is_stored =
        (options->variables && options->variables->stored_casts) || is_refresh(statement);
    if (!options->view->is_trusted && !is_stored && session_need_schemas(s, statement, NULL, err))
        return err->code;
    if (options->text_len > PLAN_INLINE_BYTES) {
        struct plan_job job = {statement, *options, arena, out, err};
        return plan_in_job(task, &job, statement, arena, err);
    }
    uint32_t n_sampled = 0;
    for (int round = 0;; round++) {
        struct planning planning = {.session = s,
                                    .arena = arena,
                                    .is_last = round == ROUNDS_MAX || n_sampled == SAMPLED_MAX};
        struct stat_cache *c = s->sql_core->stats;
        int rc = plan_here(task, &planning, c, statement, options, arena, out, err);
        bool missed = !rc && has_missed(&planning, statement);
        if (!rc && planning.n_keyed)
            drop_costly_lists(s, &planning, out);
        if (rc || (!missed && !planning.n_keyed))
            return rc;
        if (missed && sample_tables(task, s, &planning, &n_sampled, err))
            return err->code;
        for (uint32_t i = 0; i < planning.n_keyed; i++)
            if (!has_current(s, name_keys(&planning.keyed[i]), planning.keyed[i].table))
                read_keyed_into(task, s, &planning.keyed[i]);
        rc = task_check(task, err);
        if (rc)
            return rc;
    }
}
