/* plan_validity.c: records and repeats the catalog lookups of a plan, and verifies the outcome. */
#include "server/query/plan/plan_validity.h"

#include "base/config/optimization.h"
#include "base/config/tool_session.h"
#include "base/hash.h"
#include "base/runtime/compute.h"
#include "executor/remote.h"
#include "planner/catalog/catalog_lookup.h"
#include "planner/catalog/cluster_setting.h"
#include "storage/tablet/store.h"

/* Returns the inputs of the planner that are neither in the catalog nor in a plan's key. */
static uint64_t stamp_cluster(const struct sql_node *node)
{
    uint64_t version = node->store ? store_level(node->store) : 0;
    return version << 32 | exec_remote_node_count(node->remote);
}

struct plan_recording plan_validity_begin(struct session *s)
{
    if (!OPTIMIZATION(plan_revalidation) || !catalog_overlay_empty(s->txn.overlay))
        return (struct plan_recording){0};
    struct plan_recording r = {.original = s->view.catalog,
                               .recording = catalog_recording_begin(s->view.catalog),
                               .cluster_stamp = stamp_cluster(s->node)};
    s->view.catalog = catalog_ref(r.recording);
    /* The session keeps copies of these objects' properties, which planning reads instead. */
    const uint32_t copied[] = {OID_CLUSTER, s->db_oid, s->role_oid, s->session_role_oid};
    for (size_t i = 0; i < sizeof copied / sizeof *copied; i++)
        (void)catalog_find(r.recording, copied[i]);
    return r;
}

void plan_validity_end(struct session *s, const struct plan_recording *recording,
                       struct cached_plan *plan)
{
    if (!recording->recording)
        return;
    if (s->view.catalog == recording->recording) {
        s->view.catalog = recording->original;
        catalog_unref(recording->recording);
    } else { /* A routine that checked a constant of a domain has refreshed the view. */
        catalog_unref(recording->original);
        plan = NULL;
    }
    const struct catalog_reads *reads =
        catalog_recording_end(recording->recording, plan ? &plan->arena : NULL);
    if (!plan)
        return;
    plan->reads = reads;
    plan->cluster_stamp = recording->cluster_stamp;
}

bool plan_validity_holds(struct session *s, struct cached_plan *plan)
{
    if (plan->catalog_number == s->view_state.number)
        return true;
    if (!plan->reads || !s->view.catalog || !catalog_overlay_empty(s->txn.overlay) ||
        plan->cluster_stamp != stamp_cluster(s->node) ||
        !catalog_answers_alike(s->view.catalog, plan->reads))
        return false;
    plan->catalog_number = s->view_state.number;
    return true;
}

/* ---- verification ---- */

static void estimate_fixed_size(void *ctx, const struct kv_schema *schema, uint64_t *rows,
                                uint64_t *bytes)
{
    *rows = 1000;
    *bytes = 100000;
}

/* The bytes of a plan include padding, so this hashes its size, its objects and its EXPLAIN. */
static uint64_t hash_plan(const struct catalog_view *view, const struct plan *plan)
{
    const struct plan_header *head = plan_head(plan);
    struct buf text = {0};
    plan_explain(plan, NULL, &(struct explain_options){0}, &(struct explain_summary){0}, &text);
    buf_put_le32(&text, head->total_bytes);
    buf_put_le32(&text, head->flags);
    buf_put_text(&text, plan->refusal ? plan->refusal->message : "");
    for (uint32_t i = 0; i < head->depends.n; i++) {
        uint32_t oid = plan_list_get(plan, head->depends, i);
        buf_put_le32(&text, oid);
        buf_put_le64(&text, catalog_view_version(view, oid));
        buf_put_le32(&text, plan_list_get(plan, head->locks, i));
    }
    uint64_t hash = hash_bytes(text.data, text.len, 0);
    buf_done(&text);
    return hash;
}

/* Plans the statement from the catalog alone, and sets *out to a hash of the plan. */
static int make_fingerprint(struct task *task, struct session *s, const struct prepared *statement,
                            struct arena *arena, uint64_t *out, struct err *err)
{
    struct parse_result parsed;
    if (statement_parse(task, s, arena, statement->text, statement->len, &parsed, err) ||
        bug_if(parsed.count != 1, err))
        return err->code;
    struct catalog_view view = s->view;
    view.is_trusted |= statement->is_trusted;
    if (tool_session_wants_builtin_names(statement->text, statement->len))
        view.n_search_path = 0;
    struct session_host host;
    session_host_init(&host, s, &s->view, session_clock(s));
    struct planner_options options;
    struct planner_pruning pruning = {0};
    session_planner_options(s, &host.host.env, statement->text, statement->len, &options);
    options.view = &view;
    options.n_param_types = statement->n_types;
    options.param_types = statement->types;
    options.params_extend = options.explain = true;
    options.variables = statement->variables;
    options.for_cursor = statement->for_cursor;
    options.for_loop = statement->for_loop;
    options.pruning = &pruning;
    options.size_est = estimate_fixed_size;
    options.unflushed_est = NULL;
    struct plan plan;
    bool computes = compute_open(task);
    int rc = plan_statement(parsed.statements[0].node, &options, arena, &plan, err);
    compute_close(task, computes);
    if (!rc)
        *out = hash_plan(&view, &plan) | 1;
    return rc;
}

int plan_validity_verify(struct task *task, struct session *s, const struct prepared *statement,
                         struct cached_plan *plan, struct err *err)
{
    /* Other settings could read the statement's constants differently. */
    if (!OPTIMIZATION(plan_verification) || !OPTIMIZATION(plan_cache) ||
        plan->verified_number == s->view_state.number ||
        (statement->settings && statement->settings->plan_hash != s->settings->plan_hash))
        return 0;
    struct mem_account account = statement_account(s);
    struct arena arena;
    arena_init(&arena, &account);
    uint64_t fingerprint = 0;
    int rc = make_fingerprint(task, s, statement, &arena, &fingerprint, err);
    arena_done(&arena);
    if (rc && task_check(task, err))
        return err->code;
    if (rc == ERR_OUT_OF_MEMORY)
        return 0;
    if (plan->verified_number && fingerprint != plan->fingerprint)
        return err_set(err, ERR_INTERNAL_ERROR, "a cached plan is outdated by a catalog change");
    plan->fingerprint = fingerprint;
    plan->verified_number = s->view_state.number;
    return 0;
}
