/* plan_outline.c: builds and prints the outline of a plan. */
#include "server/monitor/plan_outline.h"

#include <float.h>
#include <math.h>

#include "base/hash.h"
#include "base/json_writer.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/relation_part.h"
#include "planner/plan/plan_foreign.h"
#include "planner/plan/plan_index.h"
#include "planner/plan/plan_op.h"
#include "planner/plan/plan_route.h"
#include "planner/plan/plan_write.h"
#include "types/expr/column_use.h"

enum { JSON_BYTES_MAX = 32 * 1024 };

static const char *const type_names[PLAN_OP_COUNT] = {
    [PLAN_OP_SCAN] = "Seq Scan",
    [PLAN_OP_CATALOG_SCAN] = "Catalog Scan",
    [PLAN_OP_VALUES] = "Values Scan",
    [PLAN_OP_FUNCTION_SCAN] = "Function Scan",
    [PLAN_OP_FILTER] = "Filter",
    [PLAN_OP_PROJECT] = "Project",
    [PLAN_OP_PROJECT_SET] = "ProjectSet",
    [PLAN_OP_SORT] = "Sort",
    [PLAN_OP_LIMIT] = "Limit",
    [PLAN_OP_DISTINCT] = "Unique",
    [PLAN_OP_AGGREGATE] = "Aggregate",
    [PLAN_OP_WINDOW] = "WindowAgg",
    [PLAN_OP_HASH_JOIN] = "Hash Join",
    [PLAN_OP_NESTED_JOIN] = "Nested Loop",
    [PLAN_OP_LOOKUP_JOIN] = "Lookup Join",
    [PLAN_OP_APPLY] = "Apply",
    [PLAN_OP_APPEND] = "Append",
    [PLAN_OP_MERGE_APPEND] = "Merge Append",
    [PLAN_OP_SETOP] = "HashSetOp",
    [PLAN_OP_WITH] = "With",
    [PLAN_OP_CTE_SCAN] = "CTE Scan",
    [PLAN_OP_RECURSIVE] = "Recursive Union",
    [PLAN_OP_EXCHANGE] = "Gather",
    [PLAN_OP_INSERT] = "ModifyTable",
    [PLAN_OP_MODIFY] = "ModifyTable",
    [PLAN_OP_LOCK_ROWS] = "LockRows",
    [PLAN_OP_SOURCE] = "Copy Source",
    [PLAN_OP_KEY_SCAN] = "Key Set Scan",
    [PLAN_OP_FILL] = "Backfill",
    [PLAN_OP_ROUTE] = "Route Rows",
    [PLAN_OP_FIRE] = "Fire Triggers",
    [PLAN_OP_STEPS] = "Statements by Rules",
    [PLAN_OP_KEPT] = "Keep by Key",
    [PLAN_OP_EITHER] = "Index or Table",
    [PLAN_OP_VECTOR_SCAN] = "Vector Scan",
    [PLAN_OP_FOREIGN_SCAN] = "Foreign Scan",
};
static_assert(PLAN_OP_COUNT == PLAN_OP_FOREIGN_SCAN + 1, "a new operator needs a name");

struct visit {
    plan_off at;
    uint32_t depth;
    bool is_subplan;
    bool is_routed; /* It belongs to a writer of a Route operator. */
    const struct plan_op
        *searcher; /* If it is set, `at` is a struct plan_search of this operator. */
};

struct builder {
    const struct catalog_view *view;
    const struct plan *plan;
    const struct kv_schema *const *schemas;
    struct arena *arena;
    struct buf pending; /* A stack of struct visit. */
    struct buf nodes;
    uint64_t hash;
    bool is_routed; /* That of the current visit, which passes it on to its children. */
};

static void push(struct builder *b, struct visit visit)
{
    visit.is_routed |= b->is_routed;
    buf_put(&b->pending, &visit, sizeof visit);
}

static void hash_name(struct builder *b, const char *name)
{
    b->hash = hash_bytes(name, strlen(name), b->hash);
}

static plan_off find_fragment(const struct plan *plan, uint32_t number)
{
    return plan_at(plan, plan_list_get(plan, plan_head(plan)->fragments, number),
                   struct plan_fragment)
        ->root;
}

static const struct cat_index *find_index(const struct builder *b, uint32_t table_oid, uint32_t oid)
{
    return oid ? cat_index_by_oid(catalog_view_object(b->view, table_oid), oid) : NULL;
}

static bool is_secondary(const struct builder *b, uint32_t table_oid, uint32_t index_oid)
{
    const struct cat_index *index = find_index(b, table_oid, index_oid);
    return index && !index->primary;
}

/* Sets the node's table and index from a storage that the plan reads. */
static void find_owner(const struct builder *b, uint32_t schema_number, struct outline_node *node)
{
    const struct kv_schema *schema = b->schemas[schema_number];
    struct plan_list depends = plan_head(b->plan)->depends;
    for (uint32_t i = 0; i < depends.n && !node->table_oid; i++) {
        const struct cat_object *table =
            catalog_view_object(b->view, plan_list_get(b->plan, depends, i));
        if (!table || !table->relation || table->relation->storage != schema->home)
            continue;
        node->table_oid = table->oid;
        for (uint32_t k = 0; schema->id != schema->home && k < table->relation->n_indexes; k++)
            if (table->relation->indexes[k].storage == schema->id)
                node->index_oid = table->relation->indexes[k].oid;
    }
}

static void put_column(const struct cat_object *table, uint32_t id, struct buf *list)
{
    const struct cat_column *column = table ? cat_column_at(table->relation, (int32_t)id) : NULL;
    if (!column)
        return;
    size_t before = list->len;
    buf_put_u8(list, before ? ',' : '[');
    json_printf(list, "\"%s\"", column->name);
    if (memmem(list->data, before, list->data + before + 1, list->len - before - 1))
        list->len = before;
}

static const char *list_filter_columns(const struct builder *b, const struct plan_scan *scan)
{
    const struct plan *plan = b->plan;
    const struct cat_object *table = catalog_view_object(b->view, scan->table_oid);
    struct buf list = {0};
    for (uint32_t i = 0; i < scan->tests.n; i++)
        put_column(table,
                   plan_at(plan, plan_list_get(plan, scan->tests, i), struct plan_test)->column_id,
                   &list);
    uint32_t len = 0;
    const void *code = scan->filter ? plan_program_code(plan, scan->filter, &len) : NULL;
    struct expr_program_info info;
    if (code && expr_program_info(code, len, &info))
        for (uint32_t i = 0; i < info.n_columns && info.columns[i] < scan->columns.n; i++)
            put_column(table, plan_list_get(plan, scan->columns, info.columns[i]), &list);
    const char *text = list.len ? arena_printf(b->arena, "%s]", buf_text(&list)) : NULL;
    buf_done(&list);
    return text;
}

static void describe_scan(struct builder *b, const struct plan_scan *scan,
                          struct outline_node *node)
{
    bool is_index_only = is_secondary(b, scan->table_oid, scan->index_oid);
    node->access = OUTLINE_SCAN;
    node->table_oid = scan->table_oid;
    node->filter_columns = list_filter_columns(b, scan);
    uint32_t len;
    node->has_filter_expression =
        scan->filter && column_use_is_computed(plan_program_code(b->plan, scan->filter, &len));
    if (is_index_only || (scan->index_oid && (scan->spans.n || scan->ordered))) {
        node->type = is_index_only ? "Index Only Scan" : "Index Scan";
        node->index_oid = scan->index_oid;
    }
}

static bool is_fetch(const struct builder *b, const struct plan_lookup_join *lookup)
{
    if (!lookup->index_oid)
        return true;
    const struct plan_op *op = plan_at(b->plan, lookup->op.children[0], struct plan_op);
    while (op->n_children == 1 && op->kind != PLAN_OP_LOOKUP_JOIN)
        op = plan_at(b->plan, op->children[0], struct plan_op);
    if (op->kind != PLAN_OP_SCAN || is_secondary(b, lookup->table_oid, lookup->index_oid))
        return false;
    return is_secondary(b, lookup->table_oid, ((const struct plan_scan *)op)->index_oid);
}

static const char *name_join(uint16_t type)
{
    static const char *const names[] = {"Inner", "Left",   "Full",       "Semi",
                                        "Anti",  "Single", "Right Semi", "Right Anti"};
    return type < sizeof names / sizeof *names ? names[type] : NULL;
}

static void describe_lookup(struct builder *b, const struct plan_lookup_join *lookup,
                            struct outline_node *node)
{
    node->access = is_fetch(b, lookup) ? OUTLINE_FETCH : OUTLINE_LOOKUP;
    node->table_oid = lookup->table_oid;
    node->index_oid = lookup->index_oid;
    node->join_type = name_join(lookup->join_type);
}

static void describe_key_scan(struct builder *b, const struct plan_key_scan *scan,
                              struct outline_node *node)
{
    node->access = OUTLINE_FETCH;
    find_owner(b, scan->schema, node);
    if (scan->search)
        push(b, (struct visit){scan->search, node->depth + 1, .searcher = &scan->op});
}

static void describe_write(struct builder *b, plan_off target, const char *operation,
                           struct outline_node *node)
{
    node->access = OUTLINE_WRITE;
    node->table_oid = plan_at(b->plan, target, struct plan_target)->table_oid;
    node->operation = operation;
}

static void describe_operator(struct builder *b, struct outline_node *node)
{
    const void *op = node->op;
    const struct plan_modify *modify = op;
    const struct plan_aggregate *aggregate = op;
    node->type = type_names[node->op->kind];
    switch (node->op->kind) {
    case PLAN_OP_SCAN:
        describe_scan(b, op, node);
        break;
    case PLAN_OP_LOOKUP_JOIN:
        describe_lookup(b, op, node);
        break;
    case PLAN_OP_VECTOR_SCAN:
        node->access = OUTLINE_SCAN;
        find_owner(b, ((const struct plan_vector_scan *)op)->index_schema, node);
        break;
    case PLAN_OP_KEY_SCAN:
        describe_key_scan(b, op, node);
        break;
    case PLAN_OP_FOREIGN_SCAN:
        node->table_oid = ((const struct plan_foreign_scan *)op)->table_oid;
        break;
    case PLAN_OP_CATALOG_SCAN:
        node->table_oid = ((const struct plan_catalog_scan *)op)->table_oid;
        break;
    case PLAN_OP_INSERT:
        describe_write(b, ((const struct plan_insert *)op)->target, "Insert", node);
        break;
    case PLAN_OP_MODIFY:
        describe_write(b, modify->target, modify->command == PLAN_UPDATE ? "Update" : "Delete",
                       node);
        break;
    case PLAN_OP_HASH_JOIN:
        node->join_type = name_join(((const struct plan_hash_join *)op)->join_type);
        break;
    case PLAN_OP_NESTED_JOIN:
        node->join_type = name_join(((const struct plan_nested_join *)op)->join_type);
        break;
    case PLAN_OP_EITHER:
        if (((const struct plan_either *)op)->trial_share > 0)
            node->type = "Page or All Rows";
        else if (((const struct plan_either *)op)->switch_program)
            node->type = "Switch";
        break;
    case PLAN_OP_AGGREGATE:
        if (aggregate->groups.n)
            node->type = aggregate->order.n ? "GroupAggregate" : "HashAggregate";
        break;
    case PLAN_OP_EXCHANGE:
        push(b, (struct visit){find_fragment(b->plan, ((const struct plan_exchange *)op)->fragment),
                               node->depth + 1});
        break;
    default:
        break;
    }
}

static void add_node(struct builder *b, struct outline_node *node)
{
    const struct cat_object *table =
        node->table_oid ? catalog_view_object(b->view, node->table_oid) : NULL;
    const struct cat_index *index = find_index(b, node->table_oid, node->index_oid);
    const struct cat_object *parent = table ? partition_parent(b->view, table) : NULL;
    b->hash = hash_combine(b->hash, node->depth);
    hash_name(b, node->type);
    if (table) {
        node->table = arena_strdup(b->arena, table->name);
        hash_name(b, parent ? parent->name : table->name);
    }
    if (index) {
        node->index = arena_strdup(b->arena, index->name);
        hash_name(b, parent ? "" : index->name);
        for (uint32_t i = 0; i < index->n_keys; i++)
            b->hash = hash_combine(b->hash, (uint64_t)index->keys[i].attnum);
    }
    buf_put(&b->nodes, node, sizeof *node);
}

static void visit_search(struct builder *b, struct visit visit)
{
    const struct plan_search *search = plan_at(b->plan, visit.at, struct plan_search);
    for (uint32_t i = search->parts.n; i-- > 0;) {
        visit.at = plan_list_get(b->plan, search->parts, i);
        push(b, visit);
    }
    if (search->kind != PLAN_SEARCH_ITEMS)
        return;
    struct outline_node node = {.op = visit.searcher,
                                .depth = visit.depth,
                                .access = OUTLINE_SEARCH,
                                .type = "Index Search"};
    find_owner(b, search->schema, &node);
    add_node(b, &node);
}

static void push_writers(struct builder *b, struct visit visit)
{
    const struct plan_route *route = plan_at(b->plan, visit.at, struct plan_route);
    const struct plan_route_way *ways = plan_at(b->plan, route->ways, struct plan_route_way);
    for (uint32_t i = route->n_ways; i-- > 0;)
        if (ways[i].writer)
            push(b, (struct visit){ways[i].writer, visit.depth + 1, .is_routed = true});
}

static void visit_operator(struct builder *b, struct visit visit)
{
    const struct plan_op *op = plan_at(b->plan, visit.at, struct plan_op);
    struct outline_node node = {.op = op, .depth = visit.depth, .is_subplan = visit.is_subplan};
    if (op->kind == PLAN_OP_ROUTE)
        push_writers(b, visit);
    for (uint32_t i = op->n_children; i-- > 0;)
        push(b, (struct visit){op->children[i], visit.depth + 1});
    describe_operator(b, &node);
    add_node(b, &node);
}

struct plan_outline *plan_outline_create(const struct catalog_view *view,
                                         const struct exec_plan *plan, struct arena *arena)
{
    uint32_t schema_count;
    struct builder b = {.view = view,
                        .plan = exec_plan_bytes(plan),
                        .schemas = exec_plan_schemas(plan, &schema_count),
                        .arena = arena};
    struct plan_list subplans = plan_head(b.plan)->subplans;
    for (uint32_t i = subplans.n; i-- > 0;) {
        plan_off at = plan_list_get(b.plan, subplans, i);
        push(&b,
             (struct visit){plan_at(b.plan, at, struct plan_subplan)->root, 1, .is_subplan = true});
    }
    visit_operator(&b, (struct visit){.at = find_fragment(b.plan, 0)});
    while (b.pending.len) {
        struct visit visit;
        b.pending.len -= sizeof visit;
        memcpy(&visit, b.pending.data + b.pending.len, sizeof visit);
        uint64_t hash = b.hash;
        b.is_routed = visit.is_routed;
        if (visit.searcher)
            visit_search(&b, visit);
        else
            visit_operator(&b, visit);
        /* A new partition adds a writer, which must not count as a change of the plan. */
        if (visit.is_routed)
            b.hash = hash;
    }
    struct plan_outline *outline = arena_new(arena, struct plan_outline);
    outline->id = b.hash ? b.hash : 1;
    outline->count = (uint32_t)(b.nodes.len / sizeof *outline->nodes);
    outline->nodes = arena_memdup(arena, b.nodes.data, b.nodes.len);
    buf_done(&b.pending);
    buf_done(&b.nodes);
    return outline;
}

uint64_t plan_outline_count_runs(const struct plan_actual *actual)
{
    return actual->executed && !actual->elsewhere ? actual->loops : actual->executed;
}

/* ---- printing ---- */

/* Leaves the node's JSON object open. */
static void put_node(const struct outline_node *node, const struct plan_actual *actual,
                     struct buf *out)
{
    json_printf(out, "{\"Node Type\":\"%s\"", node->type);
    json_put_member(out, "Operation", node->operation);
    json_put_member(out, "Join Type", node->join_type);
    json_put_member(out, "Relation Name", node->table);
    json_put_member(out, "Index Name", node->index);
    json_put_member(out, "Parent Relationship", node->is_subplan ? "SubPlan" : NULL);
    if (node->filter_columns)
        json_printf(out, ",\"Filter Columns\":%s", node->filter_columns);
    if (node->has_filter_expression)
        buf_put_text(out, ",\"Filter On\":\"Expression\"");
    /* An estimate may be infinite, which JSON cannot express. */
    json_printf(out, ",\"Total Cost\":%.2f,\"Plan Rows\":%.0f",
                (double)fminf(node->op->cost_est, FLT_MAX),
                (double)fminf(node->op->rows_est, FLT_MAX));
    json_printf(out, ",\"Actual Rows\":%llu,\"Actual Loops\":%llu",
                (unsigned long long)actual->rows,
                (unsigned long long)plan_outline_count_runs(actual));
    if (node->access != OUTLINE_NO_TABLE && node->access != OUTLINE_WRITE)
        json_printf(out, ",\"Rows Read\":%llu", (unsigned long long)actual->scanned);
    if (actual->time_ns)
        json_printf(out, ",\"Actual Total Time\":%.3f", (double)actual->time_ns / 1e6);
}

void plan_outline_put_json(const struct plan_outline *outline, const struct plan_actual *actuals,
                           struct buf *out)
{
    size_t start = out->len;
    bool is_truncated = false;
    buf_put_text(out, "[{\"Plan\":");
    for (uint32_t i = 0; i < outline->count && !is_truncated; i++) {
        const struct outline_node *node = &outline->nodes[i];
        put_node(node, &actuals[node->op->id], out);
        bool has_next = i + 1 < outline->count;
        is_truncated = has_next && out->len - start > JSON_BYTES_MAX;
        uint32_t next_depth = has_next && !is_truncated ? node[1].depth : 0;
        if (next_depth > node->depth) {
            buf_put_text(out, ",\"Plans\":[");
            continue;
        }
        for (uint32_t depth = node->depth; depth > next_depth; depth--)
            buf_put_text(out, "}]");
        buf_put_text(out, next_depth ? "}," : "}");
    }
    buf_put_text(out, is_truncated ? ",\"Truncated\":true}]" : "}]");
}
