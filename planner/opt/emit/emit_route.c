/* emit_route.c: emits a Route operator together with the writers of its branches. */
#include <stdlib.h>

#include "planner/opt/partitioned.h"
#include "planner/plan/plan_route.h"

static int emit_writer(struct planner *p, struct route_way *way, plan_off *out, struct err *err)
{
    if (!way->table)
        return emit_node(p, way->writer, out, err);
    stand_in_swap(p, &way->target);
    if (way->excluded.rel)
        stand_in_swap(p, &way->excluded);
    int rc = emit_node(p, way->writer, out, err);
    if (way->excluded.rel)
        stand_in_swap(p, &way->excluded);
    stand_in_swap(p, &way->target);
    return rc;
}

static int emit_dead_end(struct planner *p, const struct pnode *n, const struct cat_object *table,
                         struct plan_route_way *out, struct err *err)
{
    struct expr *parts[PARTITION_KEYS_MAX];
    uint32_t programs[PARTITION_KEYS_MAX], types[PARTITION_KEYS_MAX];
    uint32_t count = partition_count(&table->relation->partition_key);
    struct buf text = {0};
    int rc = bind_partition_key(p->b, n->rel, table, parts, err);
    for (uint32_t i = 0; !rc && i < count; i++) {
        types[i] = parts[i]->type;
        rc = emit_program(p, n->child[0], NULL, &parts[i], 1, false, &programs[i], err);
    }
    if (!rc)
        rc = partition_put_key_parts(p->b->view, table, &text, err);
    if (!rc) {
        out->table_name = plan_put_str(&p->pb, table->name);
        out->key_text = plan_put_str(&p->pb, buf_text(&text));
        out->key = plan_put_list(&p->pb, programs, count);
        out->key_types = plan_put_list(&p->pb, types, count);
    }
    buf_done(&text);
    return rc;
}

static int compare_ways(const void *a, const void *b)
{
    uint32_t x = ((const struct plan_route_way *)a)->oid,
             y = ((const struct plan_route_way *)b)->oid;
    return x < y ? -1 : x > y;
}

int emit_route(struct planner *p, struct pnode *n, plan_off child, plan_off *out, struct err *err)
{
    const plan_off kids[2] = {child, 0};
    const struct route *route = n->route;
    struct plan_route_way *ways = arena_array(p->arena, struct plan_route_way, route->n_ways);
    struct plan_route r = {.slot = (uint16_t)route->slot,
                           .oid = (uint16_t)node_find(n->child[0], route->oid),
                           .order = route->order,
                           .n_carried = route->n_carried,
                           .is_merge = n->query->merge != NULL,
                           .n_ways = route->n_ways};
    int rc = 0;
    for (uint32_t i = 0; !rc && i < route->n_ways; i++) {
        struct route_way *way = &route->ways[i];
        ways[i].oid = way->table ? way->table->oid : i;
        rc = way->writer ? emit_writer(p, way, &ways[i].writer, err)
                         : emit_dead_end(p, n, way->table, &ways[i], err);
    }
    if (rc)
        return rc;
    qsort(ways, r.n_ways, sizeof *ways, compare_ways);
    r.ways = plan_put(&p->pb, ways, r.n_ways * (uint32_t)sizeof *ways);
    emit_base(p, n, kids, &r.op);
    *out = plan_put(&p->pb, &r, sizeof r);
    return 0;
}
