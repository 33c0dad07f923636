/* move_survey.c: builds the view of tables, groups and load, and writes it as JSON. */
#include "server/maintenance/move_survey.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/json_writer.h"
#include "base/mem.h"
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/distribution.h"
#include "planner/catalog/physical.h"
#include "planner/catalog/relation_part.h"
#include "server/catalog/node_catalog.h"
#include "server/maintenance/reshard_statement.h"
#include "server/schema/rows/ddl_reshard.h"
#include "server/session/session.h"
#include "storage/kv_reshard.h"
#include "storage/placement/balancer.h"
#include "storage/placement/controller.h"
#include "storage/placement/tablet_plan.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_regions.h"

enum {
    TICK_TABLE = 20,
    /* After tables or leaders have moved, the averages need this long to follow. */
    SETTLED_SECONDS = 10,
    COSTLIEST_MAX = 5,
    EXPLAINED_STEPS_MAX = 200,
};
#define SECOND UINT64_C(1000000000)

/* ---- tables ---- */

static uint32_t index_of(const struct move_survey *s, const struct cat_object *table)
{
    uint32_t low = 0;
    for (uint32_t high = s->view.table_count; table && low < high;) {
        uint32_t middle = low + (high - low) / 2;
        if (s->objects[middle]->oid == table->oid)
            return middle;
        if (s->objects[middle]->oid < table->oid)
            low = middle + 1;
        else
            high = middle;
    }
    return MOVE_NO_TABLE;
}

static void list_objects(struct task *task, struct move_survey *s)
{
    struct buf objects = {0};
    const struct cat_object *table;
    for (uint64_t at = 0; (table = catalog_next_of(s->catalog, CLASS_RELATION, &at));
         task_tick(task, TICK_TABLE)) {
        const struct cat_object *schema = catalog_find(s->catalog, table->namespace_oid);
        if (!ddl_may_reshard(table) || table->relation->tablespace != s->tablespace || !schema ||
            temp_is_schema_name(schema->name) || !catalog_find(s->catalog, table->db_oid) ||
            table->relation->schema->groups[0] < KV_GROUP_FIRST)
            continue;
        buf_put(&objects, (const void *)&table, sizeof(const struct cat_object *));
        s->view.table_count++;
    }
    s->objects = (const struct cat_object **)arena_memdup(&s->arena, objects.data, objects.len);
    buf_done(&objects);
}

/* Returns whether an index would not be sharded by the column in an inferred family (H4). */
static bool has_global_index(const struct cat_relation *r, int32_t column)
{
    for (const struct cat_index *x = r->indexes; x < r->indexes + r->n_indexes; x++) {
        bool begins_with_column = x->form == INDEX_ORDERED && x->keys[0].attnum == column;
        if (!begins_with_column && x->form != INDEX_EMPTY)
            return true;
    }
    return false;
}

static void add_table(struct move_survey *s, const struct sql_node *node, uint32_t index,
                      struct buf *keys)
{
    const struct cat_object *table = s->objects[index];
    const struct cat_relation *r = table->relation;
    const struct catalog_view view = {.catalog = s->catalog, .db_oid = table->db_oid};
    bool has_family = distribution_family(table);
    int32_t column = phys_primary(r) ? phys_primary(r)->keys[0].attnum : r->distribution_column;
    struct move_table *t = &s->view.tables[index];
    *t = (struct move_table){
        .id = r->schema->id,
        .schema = (uint64_t)table->db_oid << 32 | table->namespace_oid,
        .bytes = reshard_statement_weigh(node->kv, r),
        .group = r->schema->groups[0],
        .tablet_count = r->schema->n_shards,
        .group_count = ddl_count_groups(r->schema),
        .root = index_of(s, has_family ? distribution_root(&view, table) : NULL),
        .parent =
            index_of(s, has_family ? NULL : distribution_inferred_parent(&view, table, &column)),
        .key_type = distribution_key_type(r),
        .is_fixed = distribution_is_declared(r) || ddl_tablets_requested(r),
        .stripe_refusal = ddl_stripe_refusal(r)};
    t->has_global_index = has_global_index(r, column);
    /* Ranges move without a copy, and so must not push other tables out of their group either. */
    bool has_ranges = !ddl_tablets_requested(r) && ddl_has_ranges(node, r);
    t->is_fixed |= has_ranges;
    for (uint32_t shard = 0; shard < t->tablet_count && !has_ranges; shard++)
        s->view.groups[r->schema->groups[shard]].bytes += t->bytes / t->tablet_count;
    for (const struct cat_constraint *c = r->constraints; c < r->constraints + r->n_constraints;
         c++) {
        struct move_foreign_key key = {
            index, index_of(s, c->kind == CONTYPE_FOREIGN ? catalog_find(s->catalog, c->ref_table)
                                                          : NULL)};
        if (key.parent != MOVE_NO_TABLE)
            buf_put(keys, &key, sizeof key);
    }
}

static void add_tables(struct task *task, struct move_survey *s, const struct sql_node *node)
{
    struct move_view *v = &s->view;
    struct buf keys = {0};
    list_objects(task, s);
    v->tables = arena_array(&s->arena, struct move_table, v->table_count + 1);
    for (uint32_t i = 0; i < v->table_count; i++) {
        add_table(s, node, i, &keys);
        task_tick(task, TICK_TABLE);
    }
    v->foreign_keys = arena_memdup(&s->arena, keys.data, keys.len);
    v->foreign_key_count = (uint32_t)(keys.len / sizeof *v->foreign_keys);
    buf_done(&keys);
}

/* ---- load ---- */

uint64_t move_survey_sustained_ns(const struct sql_node *node)
{
    int64_t seconds = OPTIMIZATION(sustained_load_seconds);
    int64_t delay_seconds = node->defaults->s.rebalance_delay / 1000;
    seconds = seconds > delay_seconds ? seconds : delay_seconds;
    return (uint64_t)(seconds < INT32_MAX / 1024 ? seconds : INT32_MAX / 1024) * SECOND;
}

static void copy_samples(struct move_survey *s, const struct workload *w)
{
    struct workload_sample *copies;
    size_t total = 0;
    size_t count;
    for (uint32_t round = 0; round < WORKLOAD_ROUNDS; round++) {
        (void)workload_samples(&w->rounds[round], &count);
        total += count;
    }
    s->view.samples = copies = arena_array(&s->arena, struct workload_sample, total + 1);
    s->view.sample_count = (uint32_t)total;
    for (uint32_t round = 0; round < WORKLOAD_ROUNDS; round++) {
        const struct workload_sample *samples = workload_samples(&w->rounds[round], &count);
        for (size_t i = 0; i < count; i++, copies++) {
            *copies = samples[i];
            copies->accesses = arena_memdup(&s->arena, samples[i].accesses,
                                            samples[i].access_count * sizeof *copies->accesses);
        }
    }
}

static void add_load(struct move_survey *s, struct sql_node *node, const struct workload *w)
{
    mono_ns now = env_mono_ns(node->env);
    uint64_t sustained_ns = move_survey_sustained_ns(node);
    uint64_t sampled_ns = w->sampled_since ? now - w->sampled_since : 0;
    bool is_settled = sampled_ns >= sustained_ns || sampled_ns >= SETTLED_SECONDS * SECOND;
    s->view.is_sample_sustained = sampled_ns >= sustained_ns;
    for (uint32_t id = 0; (id = node_set_next(store_nodes(node->store), id));) {
        const struct workload_node *n = &w->nodes[id];
        if (!n->rate_count)
            continue;
        double *core_cpu = arena_array(&s->arena, double, n->core_count);
        for (uint32_t core = 0; core < n->core_count; core++)
            core_cpu[core] = n->cores[core].rate;
        s->view.nodes[id] = (struct move_node){.capacity = n->capacity,
                                               .cpu = n->process.rate,
                                               .core_count = n->core_count,
                                               .core_cpu = core_cpu,
                                               .is_busy = n->busy_since != 0,
                                               .is_sustained = is_settled && n->busy_since &&
                                                               now - n->busy_since >= sustained_ns};
        if (n->busy_since)
            s->view.nodes[id].busy_seconds = (double)(now - n->busy_since) / SECOND;
    }
    copy_samples(s, w);
}

struct move_survey *move_survey_create(struct task *task, struct sql_node *node,
                                       uint32_t tablespace)
{
    struct balancer *balancer = controller_balancer(node->placement_controller);
    struct move_survey *s = mem_zalloc(1, sizeof *s);
    struct move_view *v = &s->view;
    arena_init(&s->arena, NULL);
    s->tablespace = tablespace;
    s->catalog = node_catalog_get(node->catalog, NULL);
    v->groups = arena_array(&s->arena, struct move_group, KV_GROUP_FIRST + PLACE_DATA_GROUPS_MAX);
    add_tables(task, s, node);
    v->group_end = KV_GROUP_FIRST + kv_data_group_count(node->kv);
    for (uint32_t group = KV_GROUP_FIRST; group < v->group_end; group++) {
        v->groups[group].leader = balancer_group_leader(balancer, group);
        v->groups[group].holders = store_group_holders(node->store, group);
        v->groups[group].is_foreign = store_group_tablespace(node->store, group) != tablespace;
        v->foreign_count += v->groups[group].is_foreign;
    }
    v->fit = balancer_fit_nodes(balancer);
    v->busy_share = (double)node->defaults->s.rebalance_cpu_percent / 100;
    v->shard_bytes_max = ddl_tablet_bytes_max(node);
    v->group_bytes_max = TABLET_CROWDED_PER_SIZE_MAX * v->shard_bytes_max;
    if (v->group_bytes_max < (uint64_t)OPTIMIZATION(many_groups_bytes))
        v->group_bytes_max = (uint64_t)OPTIMIZATION(many_groups_bytes);
    add_load(s, node, balancer_workload(balancer));
    return s;
}

void move_survey_destroy(struct move_survey *s)
{
    catalog_unref(s->catalog);
    arena_done(&s->arena);
    free(s);
}

/* ---- explaining ---- */

static const char *name_table(struct move_survey *s, uint32_t index)
{
    const struct cat_object *table = s->objects[index];
    return arena_printf(&s->arena, "%s.%s.%s", catalog_find(s->catalog, table->db_oid)->name,
                        catalog_find(s->catalog, table->namespace_oid)->name, table->name);
}

const char *move_survey_describe(struct move_survey *s, const struct move_step *step)
{
    uint32_t others = step->table_count - 1;
    const char *tables = name_table(s, step->tables[0]);
    if (others)
        tables = arena_printf(&s->arena, "%s and %u related %s", tables, others,
                              others == 1 ? "table" : "tables");
    if (step->root)
        return arena_printf(&s->arena, "co-locate %s with %s", tables,
                            name_table(s, (uint32_t)(step->root - s->view.tables)));
    if (step->is_striping)
        return arena_printf(&s->arena, "stripe %s over %u groups", tables, step->tablet_count);
    if (step->tablet_count > 1)
        return arena_printf(&s->arena, "shard %s into %u tablets", tables, step->tablet_count);
    return arena_printf(&s->arena, "move %s from group %u to %u", tables,
                        s->view.tables[step->tables[0]].group, step->groups[0]);
}

/* Returns the CPU time of all nodes. */
static double put_nodes(const struct move_view *v, struct buf *out)
{
    double total = 0;
    buf_put_text(out, "\"nodes\":[");
    for (uint32_t id = 1, count = 0; id <= NODE_SET_MAX; id++) {
        const struct move_node *n = &v->nodes[id];
        uint32_t busiest = 0;
        if (!n->core_count)
            continue;
        for (uint32_t core = 1; core < n->core_count; core++)
            busiest = n->core_cpu[core] > n->core_cpu[busiest] ? core : busiest;
        json_printf(out, "%s{\"id\":%u,\"cpu_percent\":%.0f,\"core\":%u,\"core_percent\":%.0f}",
                    count++ ? "," : "", id, 100 * n->cpu / n->capacity, busiest,
                    100 * n->core_cpu[busiest]);
        total += n->cpu;
    }
    buf_put_text(out, "]");
    return total;
}

/* Appends the groups or tables with the most requests, and clears their counts. */
static void put_costliest(struct move_survey *s, bool is_tables, double *requests,
                          double millicores_per_request, struct buf *out)
{
    uint32_t count = is_tables ? s->view.table_count : s->view.group_end;
    json_printf(out, ",\"%s\":[", is_tables ? "tables" : "groups");
    for (uint32_t rank = 0; rank < COSTLIEST_MAX; rank++) {
        uint32_t top = 0;
        for (uint32_t i = 1; i < count; i++)
            top = requests[i] > requests[top] ? i : top;
        if (requests[top] <= 0)
            break;
        buf_put_text(out, rank ? ",{" : "{");
        if (is_tables)
            json_printf(out, "\"name\":\"%s\"", name_table(s, top));
        else
            json_printf(out, "\"id\":%u", top);
        json_printf(out, ",\"millicores\":%.0f}", requests[top] * millicores_per_request);
        requests[top] = 0;
    }
    buf_put_text(out, "]");
}

/* The CPU time of all nodes is divided in proportion to the sampled requests. */
static void put_load(struct move_survey *s, struct buf *out)
{
    const struct move_view *v = &s->view;
    double *of_group = arena_array(&s->arena, double, KV_GROUP_FIRST + PLACE_DATA_GROUPS_MAX);
    double *of_table = arena_array(&s->arena, double, v->table_count + 1);
    struct intmap by_id = {0};
    double total = 0;
    for (uint32_t i = 0; i < v->table_count; i++)
        intmap_put(&by_id, v->tables[i].id, &of_table[i]);
    for (const struct workload_sample *x = v->samples; x < v->samples + v->sample_count; x++) {
        for (const struct kv_access *a = x->accesses; a < x->accesses + x->access_count; a++) {
            double *table = intmap_get(&by_id, a->table);
            total += x->weight * a->requests;
            of_group[a->group] += x->weight * a->requests;
            if (table)
                *table += x->weight * a->requests;
        }
    }
    intmap_done(&by_id);
    buf_put_text(out, "\"load\":{");
    double millicores = 1000 * put_nodes(v, out);
    put_costliest(s, false, of_group, total > 0 ? millicores / total : 0, out);
    put_costliest(s, true, of_table, total > 0 ? millicores / total : 0, out);
    buf_put_text(out, "},");
}

void move_survey_explain(struct move_survey *s, const struct move_plan *plan, struct buf *out)
{
    if (s->view.sample_count)
        put_load(s, out);
    if (plan->note)
        json_printf(out, "\"table_note\":\"%s\",", plan->note);
    if (!plan->step_count)
        return;
    json_printf(out, "\"table_steps_due\":%s,\"table_steps\":[", plan->is_due ? "true" : "false");
    for (uint32_t i = 0; i < plan->step_count && i < EXPLAINED_STEPS_MAX; i++)
        json_printf(out, "%s{\"action\":\"%s\",\"reason\":\"%s\"}", i ? "," : "",
                    move_survey_describe(s, &plan->steps[i]), plan->steps[i].reason);
    buf_put_text(out, "],");
}
