#include "server/query/plan/plan_partitions.h"

#include "base/config/optimization.h"
#include "base/hashmap.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/plan/plan_fragment.h"
#include "planner/plan/plan_index.h"
#include "storage/kv_statement_snapshot.h"

enum { DEPTH_MAX = 64 };

struct walk {
    const struct plan *plan;
    const struct kv_schema *const *schemas;
    struct intmap uses; /* A pointer to the use so far, for the base table of each partition. */
    bool routes_rows;
    bool is_incomplete;
};

/* What the operators above an operator say about it. */
struct position {
    uint32_t depth;
    bool is_conditional;
    bool is_appended;
};

static void note_use(struct walk *w, uint16_t schema, enum kv_partition_use use)
{
    uint8_t *strongest = intmap_get(&w->uses, w->schemas[schema]->home);
    if (strongest && *strongest < use)
        *strongest = (uint8_t)use;
}

static void note_scan(struct walk *w, uint16_t schema, struct position at, bool reads_few_keys)
{
    const struct plan_header *head = plan_head(w->plan);
    bool is_lookup = at.is_appended && reads_few_keys && head->flags & PLAN_READ_ONLY;
    if (!at.is_conditional && !is_lookup)
        note_use(w, schema, KV_PARTITION_SCANNED);
    else if (head->n_outer)
        note_use(w, schema, KV_PARTITION_JOINED);
    else
        note_use(w, schema, at.is_conditional ? KV_PARTITION_CHOSEN : KV_PARTITION_LOOKED_UP);
}

static void visit(struct walk *w, plan_off offset, struct position at)
{
    w->is_incomplete |= ++at.depth > DEPTH_MAX;
    if (!offset || w->is_incomplete)
        return;

    const struct plan_op *op = plan_at(w->plan, offset, struct plan_op);
    float few_rows = (float)OPTIMIZATION(short_range_rows);
    switch (op->kind) {
    case PLAN_OP_SCAN: {
        /* A lookup scans a small partition in full. */
        const struct plan_scan *scan = (const struct plan_scan *)op;
        bool is_selective = scan->spans.n || scan->tests.n;
        note_scan(w, scan->schema, at, is_selective && op->work.scanned < few_rows);
        break;
    }
    case PLAN_OP_LOOKUP_JOIN:
        note_scan(w, ((const struct plan_lookup_join *)op)->schema, at, op->rows_est < few_rows);
        break;
    case PLAN_OP_KEY_SCAN:
        note_scan(w, ((const struct plan_key_scan *)op)->schema, at, false);
        break;
    case PLAN_OP_VECTOR_SCAN:
        note_use(w, ((const struct plan_vector_scan *)op)->table_schema, KV_PARTITION_SCANNED);
        break;
    case PLAN_OP_EXCHANGE:
        visit(w, plan_child_of(w->plan, (const struct plan_exchange *)op)->fragment.root, at);
        break;
    case PLAN_OP_FILTER:
        at.is_conditional |= ((const struct plan_filter *)op)->once;
        break;
    case PLAN_OP_APPEND:
    case PLAN_OP_MERGE_APPEND:
        at.is_appended = true;
        break;
    case PLAN_OP_ROUTE: /* Its writers scan nothing, except in subplans. */
        w->routes_rows = true;
        break;
    case PLAN_OP_STEPS:
        w->is_incomplete = true;
        break;
    default:
        break;
    }

    for (uint32_t i = 0; i < op->n_children; i++) {
        /* A subquery cache reads the rows of all keys only after many runs. */
        struct position below = at;
        below.is_conditional |= op->kind == PLAN_OP_KEPT && i == 0;
        visit(w, op->children[i], below);
    }
}

static void visit_plan(struct walk *w)
{
    const struct plan *plan = w->plan;
    const struct plan_header *head = plan_head(plan);
    plan_off first = plan_list_get(plan, head->fragments, 0);
    visit(w, plan_at(plan, first, struct plan_fragment)->root, (struct position){0});

    for (uint32_t i = 0; i < head->subplans.n; i++) {
        plan_off subplan = plan_list_get(plan, head->subplans, i);
        visit(w, plan_at(plan, subplan, struct plan_subplan)->root, (struct position){0});
    }
}

const uint8_t *plan_partitions_classify(const struct catalog_view *view, struct exec_plan *exec,
                                        struct arena *arena)
{
    uint32_t count;
    struct walk w = {.plan = exec_plan_bytes(exec), .schemas = exec_plan_schemas(exec, &count)};
    struct plan_list depends = plan_head(w.plan)->depends;
    intmap_init(&w.uses);
    for (uint32_t i = 0; i < depends.n; i++) {
        const struct cat_object *table =
            catalog_view_object(view, plan_list_get(w.plan, depends, i));
        if (is_partition(table) && table->relation->schema)
            intmap_put(&w.uses, table->relation->schema->home, arena_new(arena, uint8_t));
    }
    if (w.uses.count)
        visit_plan(&w);

    uint8_t *uses =
        w.uses.count && !w.is_incomplete ? arena_array(arena, uint8_t, count + 1) : NULL;
    for (uint32_t i = 0; uses && i < count; i++) {
        /* An INSERT that names a partition must check its table locks even without rows. */
        const uint8_t *use = intmap_get(&w.uses, w.schemas[i]->home);
        bool is_named_target = use && *use == KV_PARTITION_WRITTEN && !w.routes_rows;
        uses[i] = use && !is_named_target ? *use : KV_NO_PARTITION;
    }
    intmap_done(&w.uses);
    return uses;
}
