/* plan_cache.c: plans of a core, found by what they were made from.
 *
 *   key := search path OIDs, temporary schema, database, role, hash of plan-relevant settings, the
 *          same of those its constants are read by, whether the transaction is SERIALIZABLE,
 *          cluster version, parameter types, statement text, variables of the enclosing routine
 *
 * A shared plan (plan_sharing.h) has the statement's template in place of its text.
 *
 * A plan survives the catalog changes that do not affect it (plan_validity.h).
 * The best access path for ten rows can be the worst for a million, so a plan is rebuilt when the
 * size of one of its tables has changed greatly. The sizes are checked once a second.
 * cache_policy.h chooses the plans to evict when they take too much memory. */
#include "server/query/plan/plan_cache.h"

#include <stdlib.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/config/tool_session.h"
#include "base/hash.h"
#include "base/mem.h"
#include "base/mem_budget.h"
#include "base/metric.h"
#include "planner/bind/variable.h"
#include "planner/catalog/privilege/acl.h"
#include "server/query/plan/cache_shrink.h"
#include "server/query/plan/plan_guard.h"
#include "server/query/plan/plan_shape.h"
#include "server/query/plan/plan_sharing.h"
#include "server/query/plan/plan_validity.h"
#include "server/query/plan/plan_variant.h"
#include "server/session/session_locks.h"
#include "storage/kv_unflushed.h"
#include "storage/tablet/store.h"

enum { PLAN_TEXT_MAX = 16384, SIZE_CHECK_NS = 1000000000 };

struct plan_cache {
    struct hashmap by_key;
    struct cache_policy policy;
    struct plan_sharing *sharing;
    uint64_t generic_count; /* The last number given to plan_variant_attach. */
};

struct plan_cache *plan_cache_create(const struct sql_node *node, struct mem_account *account)
{
    struct plan_cache *cache = mem_zalloc(1, sizeof *cache);
    hashmap_init(&cache->by_key);
    struct cache_limits limits = {
        .bytes_max = core_cache_limit(node, (uint64_t)OPTIMIZATION(plan_cache_bytes)),
        .cold_bytes_max = (uint64_t)OPTIMIZATION(cold_plan_bytes),
        .kept_count = 1};
    cache_policy_init(&cache->policy, limits);
    cache->sharing = plan_sharing_create(account, limits.bytes_max);
    return cache;
}

/* A cached plan takes its room from the statements' pool, but is reported separately. */
static void count_as_cached(int64_t bytes)
{
    mem_budget_add(BUDGET_PLANS, bytes);
    mem_budget_add(BUDGET_STATEMENTS, -bytes);
}

static void forget(struct plan_cache *cache, struct cached_plan *p)
{
    if (!p->cached)
        return;
    p->cached = false;
    hashmap_remove(&cache->by_key, p->key, p->key_len);
    count_as_cached(-(int64_t)p->item.size_bytes);
    cache_policy_remove(&cache->policy, &p->item);
    cached_plan_unref(p);
}

void plan_cache_shrink(struct plan_cache *cache)
{
    for (struct cache_item *item; (item = cache_policy_surplus(&cache->policy));)
        forget(cache, container_of(item, struct cached_plan, item));
}

void plan_cache_resize(struct plan_cache *cache, const struct sql_node *node)
{
    uint64_t bytes_max = core_cache_limit(node, (uint64_t)OPTIMIZATION(plan_cache_bytes));
    bool shrinks = bytes_max < cache->policy.limits.bytes_max;
    cache->policy.limits.bytes_max = bytes_max;
    if (shrinks)
        plan_cache_shrink(cache);
}

void plan_cache_destroy(struct plan_cache *cache)
{
    for (struct cache_item *item; (item = cache_policy_any(&cache->policy));)
        forget(cache, container_of(item, struct cached_plan, item));
    cache_policy_done(&cache->policy);
    hashmap_done(&cache->by_key);
    plan_sharing_destroy(cache->sharing);
    free(cache);
}

/* ---- keys and validity ---- */

static bool is_serializable(const struct session *s)
{
    return s->txn.isolation == KV_SERIALIZABLE;
}

/* A long text is likely to be sent again only if it has parameters. */
static bool is_text_cacheable(const char *text, size_t len)
{
    return len <= PLAN_TEXT_MAX ||
           (len <= (size_t)OPTIMIZATION(cached_parameter_text_bytes) && memchr(text, '$', len));
}

static void make_key(struct session *s, const struct session_settings *reads, const char *text,
                     size_t len, const uint32_t *types, uint32_t n_types, struct buf *out)
{
    buf_put_le32(out, s->view.n_search_path);
    buf_put(out, s->view.search_path, s->view.n_search_path * sizeof(uint32_t));
    buf_put_le32(out, s->view.temp_oid);
    buf_put_u8(out, session_triggers(s)->is_replica);
    buf_put_u8(out, session_triggers(s)->is_rows_only);
    buf_put_le32(out, s->db_oid);
    buf_put_le32(out, s->role_oid);
    buf_put_le32(out, s->session_role_oid);
    buf_put_le32(out, s->sealed_extension);
    buf_put_le32(out, s->view.refuses_policies);
    buf_put_u8(out, is_serializable(s));
    buf_put_le32(out, s->node->store ? store_level(s->node->store) : 0);
    buf_put_le64(out, s->settings->plan_hash);
    buf_put_le64(out, (reads ? reads : s->settings)->plan_hash);
    buf_put_le32(out, n_types);
    buf_put(out, types, n_types * sizeof(uint32_t));
    buf_put(out, text, len);
}

static uint64_t count_uncommitted(const struct session *s, const struct kv_schema *schema)
{
    uint64_t rows, bytes;
    kv_uncommitted_est(s->txn.kv, schema, &rows, &bytes);
    return rows;
}

/* Sizes are checked once a second, but a transaction can fill a table much faster than that. */
static bool is_outgrown_by_own_rows(const struct session *s, const struct cached_plan *p)
{
    uint32_t n;
    const struct kv_schema *const *schemas = exec_plan_schemas(p->exec, &n);
    for (uint32_t i = 0; s->txn.kv && i < n; i++) {
        uint64_t rows = count_uncommitted(s, schemas[i]);
        if (rows > p->rows[i] && statistics_outgrown(p->rows[i], rows))
            return true;
    }
    return false;
}

static void note_sizes(struct task *task, struct session *s, struct cached_plan *p)
{
    uint32_t n;
    uint64_t bytes;
    const struct kv_schema *const *schemas = exec_plan_schemas(p->exec, &n);
    p->rows = arena_array(&p->arena, uint64_t, n + 1);
    p->sized = env_mono_ns(task->env);
    p->changes = arena_array(&p->arena, uint64_t, n + 1);
    for (uint32_t i = 0; i < n; i++) {
        kv_size_est(s->node->kv, schemas[i], &p->rows[i], &bytes);
        p->rows[i] += count_uncommitted(s, schemas[i]);
        p->changes[i] = statistics_changes(s->node, schemas[i]->home);
    }
}

static bool sizes_hold(struct session *s, struct cached_plan *p)
{
    mono_ns now = s->core->now; /* It lags by at most one slice, and may precede `sized`. */
    p->outgrown |= !cost_models_plan_is_current(s->node, p) || is_outgrown_by_own_rows(s, p) ||
                   !plan_guard_is_current(s->node, p);
    if (p->outgrown || now < p->sized + SIZE_CHECK_NS)
        return !p->outgrown;
    uint32_t n;
    uint64_t rows, bytes;
    const struct kv_schema *const *schemas = exec_plan_schemas(p->exec, &n);
    p->sized = now;
    for (uint32_t i = 0; i < n && !p->outgrown; i++) {
        kv_size_est(s->node->kv, schemas[i], &rows, &bytes);
        rows += count_uncommitted(s, schemas[i]);
        p->outgrown =
            statistics_outgrown(p->rows[i], rows) ||
            statistics_stale(rows, p->changes[i], statistics_changes(s->node, schemas[i]->home));
    }
    return !p->outgrown;
}

static struct cached_plan *look_up(struct session *s, const struct buf *key)
{
    struct plan_cache *cache = s->sql_core->plans;
    struct cached_plan *p = hashmap_get(&cache->by_key, key->data, key->len);
    if (!p)
        return NULL;
    if (!OPTIMIZATION(plan_cache) || !plan_validity_holds(s, p)) {
        forget(cache, p);
        return NULL;
    }
    cache_policy_touch(&cache->policy, &p->item);
    return p;
}

/* Returns whether the transaction's old snapshot needs other plans than the shared ones. */
static bool has_own_plans(const struct session *s)
{
    return s->txn.tables_only || object_locks_kept(s->txn.locks);
}

static bool plan_is_cached(struct session *s, const char *text, size_t len, const uint32_t *types,
                           uint32_t n_types)
{
    if (!is_text_cacheable(text, len) || !catalog_overlay_empty(s->txn.overlay) || has_own_plans(s))
        return false;
    struct buf key = {0};
    make_key(s, NULL, text, len, types, n_types, &key);
    bool found = look_up(s, &key) != NULL;
    buf_done(&key);
    return found;
}

/* ---- making ---- */

static int plan_and_load(struct task *task, struct session *s, struct prepared *pr,
                         struct planner_pruning *pruning, struct param_probes *classified,
                         const struct replanning *again, struct cached_plan **out, struct err *err)
{
    int rc = prepared_need_ast(task, s, pr, err);
    if (rc)
        return rc;
    struct mem_account account = statement_account(s);
    struct arena arena;
    arena_init(&arena, &account);
    struct session_host host, current;
    session_host_init(&host, s, &s->view, session_clock(s));
    struct planner_options options;
    bool momentary = false;
    host.host.env.read_now = &momentary;
    if (pr->settings) {
        const struct type_env *then = &pr->settings->env;
        host.host.env.zone = then->zone;
        host.host.env.date_style = then->date_style;
        host.host.env.date_order = then->date_order;
        host.host.env.interval_style = then->interval_style;
        host.host.env.abbrev_set = then->abbrev_set;
        host.host.env.missing_formats = then->missing_formats;
        host.host.env.needs_xml_document = then->needs_xml_document;
    }
    session_planner_options(s, &host.host.env, pr->whole, pr->whole_len, &options);
    if (pr->settings && pr->settings != s->settings) {
        session_host_init(&current, s, &s->view, session_clock(s));
        current.host.env.read_now = &momentary;
        options.function_env = &current.host.env;
    }
    options.n_param_types = pr->n_types;
    options.param_types = pr->types;
    options.params_extend = !pr->settled;
    options.variables = pr->variables;
    options.for_cursor = pr->for_cursor;
    options.for_loop = pr->for_loop;
    options.pruning = pruning;
    struct param_probes recorded = {.arena = &arena};
    options.probes = classified ? classified : &recorded;
    options.explain = options.hides_constants = s->settings->explain_min_ms >= 0;
    struct catalog_view own = s->view;
    bool has_builtin_names = tool_session_wants_builtin_names(pr->text, pr->len);
    own.is_trusted |= pr->is_trusted;
    own.n_search_path = has_builtin_names ? 0 : own.n_search_path;
    options.view = pr->is_trusted || has_builtin_names ? &own : options.view;
    struct plan plan;
    struct session_judge judge;
    session_judge_open(task, s, &judge, &options);
    struct guarded_planning guard = {.judge = &judge,
                                     .statement = pr->node,
                                     .text = pr->is_trusted || !pr->len ? NULL : pr->text,
                                     .len = pr->len,
                                     .options = &options,
                                     .arena = &arena,
                                     .again = again};
    rc = plan_guard_plan(task, &guard, &plan, err);
    if (!rc)
        rc = plan_load(s, &plan, out, err);
    session_judge_close(&judge, rc ? NULL : *out);
    if (!rc) {
        plan_guard_keep(&guard, *out);
        (*out)->momentary = momentary;
        (*out)->serializable = options.serializable;
        (*out)->needs_values = pruning && pruning->needs_values;
        plan_variant_attach(s, *out, &recorded, ++s->sql_core->plans->generic_count);
        note_sizes(task, s, *out);
    }
    arena_done(&arena);
    return rc;
}

/* Makes the variant for the probes `classified`, or the generic plan if that is NULL. */
static int make_pruned_plan(struct task *task, struct session *s, struct prepared *pr,
                            struct planner_pruning *pruning, struct param_probes *classified,
                            struct cached_plan **out, struct err *err)
{
    if (pruning && pruning->values) /* The plan is used once. */
        return plan_and_load(task, s, pr, pruning, classified, NULL, out, err);
    struct plan_recording recording = plan_validity_begin(s);
    int rc = plan_and_load(task, s, pr, pruning, classified, NULL, out, err);
    plan_validity_end(s, &recording, rc ? NULL : *out);
    return rc;
}

/* Planning for each execution does not pay if the values mostly select many partitions. */
static bool wants_generic_plan(const struct cached_plan *p)
{
    enum { WIDE_PLANS_MIN = 3 };
    return p && p->n_custom_wide >= WIDE_PLANS_MIN && 2 * p->n_custom_wide > p->n_custom;
}

static int make_plan(struct task *task, struct session *s, struct prepared *pr,
                     struct cached_plan **out, struct err *err)
{
    struct planner_pruning pruning = {0};
    return make_pruned_plan(task, s, pr, wants_generic_plan(pr->plan) ? NULL : &pruning, NULL, out,
                            err);
}

static int prune_by_values(struct task *task, struct session *s, struct prepared *pr,
                           struct cached_plan *described, struct planner_pruning pruning,
                           struct param_probes *probes, struct cached_plan **out, struct err *err)
{
    enum { FEW_PARTITIONS = 4, WIDE_SHARE = 8 };
    if (bug_if(!pruning.values, err) || make_pruned_plan(task, s, pr, &pruning, probes, out, err))
        return err->code;
    described->n_custom++;
    described->n_custom_wide +=
        pruning.n_kept > FEW_PARTITIONS && pruning.n_kept > pruning.n_partitions / WIDE_SHARE;
    return 0;
}

static void put_in(struct session *s, struct cached_plan *p, const struct buf *key)
{
    struct plan_cache *cache = s->sql_core->plans;
    struct cached_plan *other = hashmap_get(&cache->by_key, key->data, key->len);
    if (other) /* made by another session while this one was planning */
        forget(cache, other);
    p->key = arena_memdup(&p->arena, key->data, key->len);
    p->key_len = (uint32_t)key->len;
    p->cached = true;
    p->refs++;
    hashmap_put(&cache->by_key, p->key, p->key_len, p);
    cache_policy_add(&cache->policy, &p->item, hash_bytes(key->data, key->len, 0),
                     p->arena.total_bytes + exec_plan_memory(p->exec));
    count_as_cached((int64_t)p->item.size_bytes);
    struct cache_item *victim;
    while ((victim = cache_policy_victim(&cache->policy, mem_is_over(p->arena.account))))
        forget(cache, container_of(victim, struct cached_plan, item));
}

/* ---- plans of commands ---- */

int plan_cache_get(struct task *task, struct session *s, const struct buf *name,
                   plan_cache_maker *make, void *ctx, struct cached_plan **out, struct err *err)
{
    if (!catalog_overlay_empty(s->txn.overlay) || has_own_plans(s) || s->params)
        return make(ctx, out, err);
    struct buf key = {0};
    make_key(s, NULL, "\0\0", 2, NULL, 0, &key); /* No text or template starts like this. */
    buf_put(&key, name->data, name->len);
    struct cached_plan *p = look_up(s, &key);
    int rc = 0;
    if (p) {
        *out = cached_plan_ref(p);
    } else {
        struct plan_recording recording = plan_validity_begin(s);
        rc = make(ctx, out, err);
        plan_validity_end(s, &recording, rc ? NULL : *out);
        if (!rc && !(*out)->momentary && !(*out)->refusal) {
            put_in(s, *out, &key);
            metric_add(task->core->metrics, METRIC_sql_plans_cached, 1);
        }
    }
    buf_done(&key);
    return rc;
}

/* ---- plans for parameter values ---- */

/* An empty key means that the variant is not cached. */
static int find_or_make_variant(struct task *task, struct session *s, struct prepared *pr,
                                struct param_probes *probes, const struct buf *key,
                                struct cached_plan **out, struct err *err)
{
    struct cached_plan *p = key->len ? look_up(s, key) : NULL;
    if (p && sizes_hold(s, p)) {
        *out = cached_plan_ref(p);
        return 0;
    }
    if (make_pruned_plan(task, s, pr, NULL, probes, out, err))
        return err->code;
    if (key->len) {
        put_in(s, *out, key);
        metric_add(task->core->metrics, METRIC_sql_plans_cached, 1);
    }
    return 0;
}

int plan_for_values(struct task *task, struct session *s, struct prepared *pr,
                    struct cached_plan *described, const struct datum *values, uint32_t n_values,
                    struct cached_plan **out, struct err *err)
{
    static const struct datum none;
    struct planner_pruning pruning = {.values = n_values ? values : &none, .n_values = n_values};
    struct param_probes probes = {.is_classified = true};
    struct buf key = {0};
    enum plan_variant_choice choice = VARIANT_GENERIC;
    int rc = 0;
    if (described->variants)
        choice = plan_variant_choose(s, described->variants, values, n_values, &probes, &key);
    if (described->needs_values)
        rc = prune_by_values(task, s, pr, described, pruning, &probes, out, err);
    else if (choice == VARIANT_GENERIC)
        *out = cached_plan_ref(described);
    else
        rc = find_or_make_variant(task, s, pr, &probes, &key, out, err);
    buf_done(&key);
    return rc;
}

int plan_again(struct task *task, struct session *s, struct prepared *pr,
               const struct datum *values, uint32_t n_values, const struct replanning *how,
               struct cached_plan **out, struct err *err)
{
    static const struct datum none;
    struct planner_pruning pruning = {.values = n_values ? values : &none, .n_values = n_values};
    struct param_probes probes = {.is_classified = true};
    struct buf key = {0};
    const struct cached_plan *described = pr->plan;
    bool is_variant =
        described->variants && plan_variant_choose(s, described->variants, values, n_values,
                                                   &probes, &key) != VARIANT_GENERIC;
    buf_done(&key);
    return plan_and_load(task, s, pr, described->needs_values ? &pruning : NULL,
                         is_variant || described->needs_values ? &probes : NULL, how, out, err);
}

/* ---- shared plans ---- */

static bool may_share(const struct session *s, size_t len)
{
    return OPTIMIZATION(shared_plan_statements) != OPTIMIZATION_NEVER && OPTIMIZATION(plan_cache) &&
           len <= PLAN_TEXT_MAX && s->settings->s.standard_conforming_strings &&
           catalog_overlay_empty(s->txn.overlay) && !has_own_plans(s);
}

static bool suits_all_values(const struct session *s, const struct cached_plan *p)
{
    return plan_shape_is_stable(&s->view, p) || plan_shape_is_one_range(&s->view, p);
}

/* Plans `pr` with parameters in place of its literals. Returns NULL unless that plan can replace
 * `own`, the plan that was made with the literals. */
static struct cached_plan *make_shared_plan(struct task *task, struct session *s,
                                            const struct prepared *pr,
                                            const struct cached_plan *own)
{
    struct literal_target *targets;
    struct prepared *generic =
        suits_all_values(s, own) ? plan_sharing_parameterize(task, s, pr, &targets) : NULL;
    if (!generic)
        return NULL;
    struct cached_plan *p = NULL;
    struct err ignored;
    if (!make_pruned_plan(task, s, generic, NULL, NULL, &p, &ignored) &&
        !(suits_all_values(s, p) && plan_shape_equal(own, p) &&
          plan_sharing_settle_types(s, generic, targets, p))) {
        cached_plan_unref(p);
        p = NULL;
    }
    if (p) /* The statements that use it have literals, from which no variant can be made. */
        p->variants = NULL;
    prepared_unref(generic);
    return p;
}

/* Identifies a statement for counting how often it is planned. The count starts again when one of
 * the plan's objects changes. */
static uint64_t hash_statement(const struct buf *key, const struct cached_plan *p)
{
    uint64_t versions = hash_bytes(p->versions, p->n_depends * sizeof *p->versions, 0);
    return hash_bytes(key->data, key->len, versions);
}

/* Caches a shared plan under `key` if one is due, and puts it in place of *plan. */
static void start_sharing(struct task *task, struct session *s, struct prepared *pr,
                          const struct buf *key, struct cached_plan **plan)
{
    struct plan_sharing *sharing = s->sql_core->plans->sharing;
    uint64_t hash = hash_statement(key, *plan);
    if (!plan_sharing_is_due(sharing, hash))
        return;
    struct cached_plan *shared = make_shared_plan(task, s, pr, *plan);
    if (!shared) {
        plan_sharing_postpone(sharing, hash);
        return;
    }
    put_in(s, shared, key);
    cache_policy_favor(&s->sql_core->plans->policy, &shared->item);
    metric_add(task->core->metrics, METRIC_sql_plans_cached, 1);
    if (plan_sharing_read_values(s, pr, shared)) {
        cached_plan_unref(*plan);
        *plan = shared;
    } else {
        cached_plan_unref(shared);
    }
}

/* Returns a shared plan for `pr` if there is one or one is due, and otherwise a plan of its own. */
static int share_or_make(struct task *task, struct session *s, struct prepared *pr,
                         struct cached_plan **out, struct err *err)
{
    struct plan_cache *cache = s->sql_core->plans;
    if (!pr->may_share || !may_share(s, pr->len) ||
        (!pr->literals && !plan_sharing_find_literals(cache->sharing, pr)))
        return make_plan(task, s, pr, out, err);
    struct buf key = {0};
    /* A template contains a zero byte followed by a literal's kind, which no other key's text does.
     */
    make_key(s, NULL, (const char *)pr->literals->key, pr->literals->key_len, NULL, 0, &key);
    struct cached_plan *p = look_up(s, &key);
    if (p && !sizes_hold(s, p)) {
        forget(cache, p);
        p = NULL;
    }
    bool is_cached = p != NULL;
    int rc = 0;
    *out = p ? cached_plan_ref(p) : NULL;
    if (!is_cached || !plan_sharing_read_values(s, pr, p)) {
        cached_plan_unref(p);
        *out = NULL;
        rc = make_plan(task, s, pr, out, err);
        if (!rc && !is_cached)
            start_sharing(task, s, pr, &key, out);
    }
    buf_done(&key);
    return rc;
}

/* ---- for a prepared statement ---- */

/* The first plan says what the parameters are, for good, and what the client is promised. */
static void settle(struct prepared *pr, const struct cached_plan *p)
{
    pr->settled = true;
    pr->n_types = p->n_params;
    pr->types =
        p->n_params ? arena_memdup(&pr->arena, p->params, p->n_params * sizeof *p->params) : NULL;
    if (p->declared_params)
        pr->declared_types =
            arena_memdup(&pr->arena, p->declared_params, p->n_params * sizeof *p->params);
    if (pr->promised)
        result_shape_copy(&pr->shape, &p->shape, &pr->arena);
}

static int check_promise(const struct prepared *pr, const struct cached_plan *p, struct err *err)
{
    if (!pr->promised || result_shape_same(&pr->shape, &p->shape))
        return 0;
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cached plan must not change result type");
}

int plan_promise(struct session *s, struct prepared *pr, struct cached_plan *p, struct err *err)
{
    if (!pr->settled)
        settle(pr, p);
    int rc = check_promise(pr, p, err);
    if (rc)
        return rc;
    if (pr->plan != p) {
        cached_plan_unref(pr->plan);
        pr->plan = cached_plan_ref(p);
    }
    pr->plan_stamp = s->view_state.stamp;
    return 0;
}

/* Counts a planning of the statement, and returns whether it has been planned several times. The
 * plan of a long statement takes megabytes, so one that runs only once must not evict others. */
static bool is_repeated(struct session *s, const struct buf *key, const struct cached_plan *p)
{
    return plan_sharing_is_due(s->sql_core->plans->sharing, hash_statement(key, p));
}

static void put_name(const char *name, struct buf *key)
{
    buf_put_u8(key, name != NULL);
    if (name)
        buf_put(key, name, strlen(name) + 1);
}

static void put_variable(const struct planner_variable *v, struct buf *key)
{
    const uint32_t parts[] = {v->param,     (uint32_t)v->typmod, v->domain,
                              v->collation, v->n_fields,         ast_count(v->names)};
    buf_put(key, parts, sizeof parts);
    for (uint32_t i = 0; i < ast_count(v->names); i++)
        put_name(ast_is(string, v->names->items[i]) ? ast_string_at(v->names, i) : NULL, key);
    for (const struct routine_column *f = v->fields; f < v->fields + v->n_fields; f++) {
        const uint32_t field[] = {f->type, (uint32_t)f->typmod, f->domain, f->collation};
        buf_put(key, field, sizeof field);
        put_name(f->name, key);
    }
    put_name(v->problem ? v->problem->message : NULL, key);
}

/* Appends all that the planner is told about the variables of a routine. */
static void put_variables(const struct planner_variables *all, struct buf *key)
{
    const uint32_t parts[] = {all->n,
                              all->tables[0].param,
                              all->tables[1].param,
                              all->tables[0].has_pages,
                              all->tables[1].has_pages,
                              all->prefer_variable,
                              all->prefer_column,
                              all->routine_owner,
                              all->is_of_standard_body,
                              all->is_of_definition};
    buf_put(key, "\0v", 2);
    buf_put(key, parts, sizeof parts);
    put_name(all->tables[0].name, key);
    put_name(all->tables[1].name, key);
    put_name(all->stored_casts, key);
    for (uint32_t i = 0; i < all->n; i++)
        put_variable(&all->items[i], key);
}

/* From the core's cache, else the planner. A plan is shared only if it was made of nothing but its
 * key: not of this transaction's own DDL, nor of the time. */
static int find_or_make(struct task *task, struct session *s, struct prepared *pr,
                        struct cached_plan **out, struct err *err)
{
    if (!catalog_overlay_empty(s->txn.overlay) || has_own_plans(s) || pr->composed ||
        !is_text_cacheable(pr->text, pr->len))
        return make_plan(task, s, pr, out, err);
    struct buf key = {0};
    make_key(s, pr->settings, pr->text, pr->len, pr->types, pr->n_types, &key);
    if (pr->is_trusted) /* no client's text holds this byte */
        buf_put(&key, "", 1);
    if (pr->for_cursor)
        buf_put(&key, "\0c", 2);
    if (pr->for_loop)
        buf_put(&key, "\0l", 2);
    if (pr->variables)
        put_variables(pr->variables, &key);
    struct cached_plan *p = look_up(s, &key);
    bool is_generic = wants_generic_plan(p);
    if (p && (is_generic || !sizes_hold(s, p))) {
        forget(s->sql_core->plans, p);
        p = NULL;
    }
    if (p && pr->settled && p->n_params != pr->n_types) {
        buf_done(&key);
        return make_plan(task, s, pr, out, err); /* it says which parameter is missing, and where */
    }
    int rc = 0;
    if (p) {
        cached_plan_ref(p);
    } else {
        rc = is_generic ? make_pruned_plan(task, s, pr, NULL, NULL, &p, err)
                        : share_or_make(task, s, pr, &p, err);
        if (!rc && !p->momentary && !p->literal_typmods &&
            (pr->len <= PLAN_TEXT_MAX || (p->n_params && is_repeated(s, &key, p)))) {
            put_in(s, p, &key);
            metric_add(task->core->metrics, METRIC_sql_plans_cached, 1);
        }
    }
    buf_done(&key);
    if (!rc && p->cached && !p->literal_typmods && plan_validity_verify(task, s, pr, p, err)) {
        cached_plan_unref(p);
        return err->code;
    }
    *out = p;
    return rc;
}

int plan_get(struct task *task, struct session *s, struct prepared *pr, struct cached_plan **out,
             struct err *err)
{
    if (pr->plan && pr->plan_stamp == s->view_state.stamp && !wants_generic_plan(pr->plan) &&
        pr->plan->serializable == is_serializable(s) && sizes_hold(s, pr->plan)) {
        *out = cached_plan_ref(pr->plan);
        return 0;
    }
    return find_or_make(task, s, pr, out, err);
}

/* The text without what stands around its one statement. */
static void trim(const char **text, size_t *len)
{
    while (*len && strchr(" \t\r\n", **text))
        (*text)++, (*len)--;
    while (*len && strchr(" \t\r\n;", (*text)[*len - 1]))
        (*len)--;
}

/* A prepared statement for a text that is one statement with a plan at hand: no parsing. NULL: not
 * such a text. */
struct prepared *prepared_known(struct session *s, const char *text, size_t len,
                                const uint32_t *types, uint32_t n_types, const char *name)
{
    const char *inner = text;
    size_t inner_len = len;
    trim(&inner, &inner_len);
    if (!inner_len || !plan_is_cached(s, inner, inner_len, types, n_types))
        return NULL;
    struct prepared *p = prepared_create(s, name);
    p->whole = arena_strndup(&p->arena, text, len);
    p->whole_len = len;
    p->text = p->whole + (inner - text);
    p->len = inner_len;
    p->plannable = true;
    return p;
}

struct prepared *prepared_from_template(struct session *s, const char *text, size_t len)
{
    if (!may_share(s, len))
        return NULL;
    struct prepared *p = prepared_create(s, "");
    p->whole = p->text = text;
    p->whole_len = p->len = len;
    p->plannable = true;
    trim(&p->text, &p->len);
    if (plan_sharing_find_literals(s->sql_core->plans->sharing, p))
        return p;
    prepared_unref(p);
    return NULL;
}
