/* A loaded plan: counted, with what the session must know of it. */
#include <string.h>

#include "base/hashmap.h"
#include "base/runtime/compute.h"
#include "planner/catalog/publication/publication.h"
#include "planner/catalog/system_layout.h"
#include "planner/plan/plan_unread.h"
#include "server/query/plan/plan_guard.h"
#include "server/query/plan/plan_partitions.h"
#include "server/query/plan/plan_stamps.h"
#include "server/query/plan/planning.h"
#include "storage/kv_statement_snapshot.h"
#include "storage/tablet/store_regions.h"

uint64_t core_cache_limit(const struct sql_node *node, uint64_t most)
{
    uint64_t share = node->memory.limit_bytes / 8 / node->runtime->serving_count;
    return share < most ? share : most;
}

struct cached_plan *cached_plan_ref(struct cached_plan *p)
{
    p->refs++;
    return p;
}

void cached_plan_unref(struct cached_plan *p)
{
    if (!p || --p->refs)
        return;
    if (p->guarded)
        cached_plan_unref(p->guarded->fallback);
    mem_release(p->arena.account, exec_plan_memory(p->exec));
    exec_plan_unref(p->exec);
    struct arena arena = p->arena;
    arena_done(&arena);
}

static void fill_shape(const struct plan *plan, struct cached_plan *p)
{
    const struct plan_header *h = plan_head(plan);
    p->shape.has_rows = h->flags & PLAN_RETURNS_ROWS;
    p->shape.n = p->shape.has_rows ? h->columns.n : 0;
    p->shape.columns = arena_array(&p->arena, struct result_column, h->columns.n + 1);
    for (uint32_t i = 0; i < p->shape.n; i++) {
        const struct plan_result_column *c =
            plan_at(plan, plan_list_get(plan, h->columns, i), struct plan_result_column);
        p->shape.columns[i] =
            (struct result_column){.name = arena_strdup(&p->arena, plan_str(plan, c->name)),
                                   .type_oid = c->type_oid,
                                   .typmod = c->typmod,
                                   .table_oid = system_layout_public_oid(c->table_oid),
                                   .attnum = c->attnum,
                                   .domain = c->domain,
                                   .collation = c->collation};
    }
    for (; p->shape.n && !*p->shape.columns[p->shape.n - 1].name; p->shape.n--)
        p->n_keys++;
}

/* What the statement does with each storage: what it does with the table that has it. */
static void fill_locks(struct session *s, const struct plan *plan, struct cached_plan *p)
{
    const struct plan_header *h = plan_head(plan);
    uint32_t n;
    const struct kv_schema *const *schemas = exec_plan_schemas(p->exec, &n);
    uint8_t *locks = arena_array(&p->arena, uint8_t, p->n_depends + 1),
            *of_schemas = arena_array(&p->arena, uint8_t, n + 1);
    struct intmap by_home;
    intmap_init(&by_home);
    for (uint32_t i = 0; i < p->n_depends; i++) {
        const struct cat_object *obj = catalog_view_object(&s->view, p->depends[i]);
        locks[i] = (uint8_t)plan_list_get(plan, h->locks, i);
        if (locks[i] && obj && obj->relation && obj->relation->schema)
            intmap_put(&by_home, obj->relation->schema->home, &locks[i]);
    }
    for (uint32_t k = 0; k < n; k++) {
        const uint8_t *lock = intmap_get(&by_home, schemas[k]->home);
        of_schemas[k] = lock ? *lock : KV_ACCESS_SHARE;
    }
    intmap_done(&by_home);
    p->locks = locks;
    p->schema_locks = of_schemas;
    uint8_t *modes = arena_memdup(&p->arena, of_schemas, n + 1);
    for (uint32_t k = 0; k < n; k++) {
        const struct plan_bytes *bytes =
            plan_at(plan, plan_list_get(plan, h->schemas, k), struct plan_bytes);
        modes[k] |= plan_is_only_checked(plan->data + bytes->at, bytes->len) ? KV_ONLY_CHECKED : 0;
    }
    p->snapshot_modes = modes;
}

int plan_load(struct session *s, const struct plan *plan, struct cached_plan **out, struct err *err)
{
    struct exec_plan *exec;
    bool computes = compute_open(s->task);
    int rc = exec_plan_load(plan, &exec, err);
    compute_close(s->task, computes);
    if (rc)
        return rc;
    struct arena arena;
    arena_init(&arena, &s->sql_core->account); /* it may outlive the session */
    mem_charge_always(arena.account, exec_plan_memory(exec));
    struct cached_plan *p = arena_new(&arena, struct cached_plan);
    p->arena = arena;
    p->refs = 1;
    p->exec = exec;
    if (plan->refusal)
        p->refusal = arena_memdup(&p->arena, plan->refusal, sizeof *plan->refusal);
    const struct plan_header *h = plan_head(plan);
    p->flags = h->flags;
    p->command = h->command;
    p->n_params = h->params.n;
    p->params = h->params.n ? arena_memdup(&p->arena, plan_at(plan, h->params.at, uint32_t),
                                           h->params.n * 4)
                            : NULL;
    if (plan->declared_params)
        p->declared_params =
            arena_memdup(&p->arena, plan->declared_params, p->n_params * sizeof *p->params);
    p->n_depends = h->depends.n;
    p->depends = h->depends.n ? arena_memdup(&p->arena, plan_at(plan, h->depends.at, uint32_t),
                                             h->depends.n * 4)
                              : NULL;
    p->versions = arena_array(&p->arena, uint64_t, h->depends.n + 1);
    for (uint32_t i = 0; i < p->n_depends; i++)
        p->versions[i] = catalog_view_version(&s->view, p->depends[i]);
    p->catalog_number = s->view_state.number;
    p->publication_stamp = p->flags & PLAN_READ_ONLY ? 0 : publication_stamp(&s->view);
    fill_shape(plan, p);
    fill_locks(s, plan, p);
    plan_stamps_classify(&s->view, p);
    if (store_has_regions(s->node->store))
        p->partition_uses = plan_partitions_classify(&s->view, exec, &p->arena);
    *out = p;
    return 0;
}

bool plan_holds(struct session *s, struct cached_plan *p)
{
    if (p->catalog_number == s->view_state.number)
        return true;
    for (uint32_t i = 0; i < p->n_depends; i++)
        if (catalog_view_version(&s->view, p->depends[i]) != p->versions[i])
            return false;
    return (p->flags & PLAN_READ_ONLY) || p->publication_stamp == publication_stamp(&s->view);
}

bool result_shape_same(const struct result_shape *a, const struct result_shape *b)
{
    bool same = a->n == b->n && a->has_rows == b->has_rows;
    for (uint32_t i = 0; same && i < a->n; i++)
        same = a->columns[i].type_oid == b->columns[i].type_oid &&
               a->columns[i].typmod == b->columns[i].typmod &&
               strcmp(a->columns[i].name, b->columns[i].name) == 0;
    return same;
}

void result_shape_copy(struct result_shape *out, const struct result_shape *from,
                       struct arena *arena)
{
    *out = *from;
    out->columns = arena_array(arena, struct result_column, from->n + 1);
    for (uint32_t i = 0; i < from->n; i++) {
        out->columns[i] = from->columns[i];
        out->columns[i].name = arena_strdup(arena, from->columns[i].name);
    }
}
