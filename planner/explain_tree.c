/* explain_tree.c: a plan as EXPLAIN's JSON, YAML or XML.
 *
 * The three differ in how a property and a group of them are written; what is told is the same:
 * operators with PostgreSQL's property names, each with its children under "Plans". The planner
 * gives an operator's title and details as text; here they are taken apart again. */
#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/json/json.h"
#include "base/runtime/stack.h"
#include "planner/explain_filter.h"
#include "planner/plan/plan_op.h"
#include "planner/planner.h"

/* An object or a list that is open. */
struct group {
    uint32_t depth;
    bool list, any;
    bool item; /* YAML: its first member stands behind the dash */
};

struct tree {
    const struct plan *plan;
    const struct plan_actual *actual;
    const struct explain_options *options;
    struct buf *out;
};

/* ---- the three forms ---- */

static void put_indent(struct buf *out, uint32_t depth)
{
    for (uint32_t i = 0; i < depth; i++)
        buf_put_text(out, "  ");
}

static void put_xml_name(struct buf *out, const char *before, const char *label)
{
    buf_put_text(out, before);
    for (const char *p = label; *p; p++)
        buf_put_u8(out, *p == ' ' ? '-' : (uint8_t)*p);
    buf_put_text(out, ">");
}

static void put_xml_text(struct buf *out, const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        const char *escaped = text[i] == '&'   ? "&amp;"
                              : text[i] == '<' ? "&lt;"
                              : text[i] == '>' ? "&gt;"
                                               : NULL;
        if (escaped)
            buf_put_text(out, escaped);
        else
            buf_put_u8(out, (uint8_t)text[i]);
    }
}

/* What stands before a member of the group; its name unless the group is a list. */
static void begin_member(struct tree *t, struct group *g, const char *label)
{
    enum explain_format format = t->options->format;
    if (g->any || !g->item) {
        buf_put_text(t->out, format == EXPLAIN_JSON && g->any ? "," : "");
        buf_put_text(t->out, t->out->len ? "\n" : "");
        put_indent(t->out, g->depth);
    }
    g->any = true;
    if (format == EXPLAIN_XML)
        put_xml_name(t->out, "<", label);
    else if (format == EXPLAIN_YAML)
        buf_printf(t->out, g->list ? "- " : "%s: ", label);
    else if (!g->list)
        buf_printf(t->out, "\"%s\": ", label);
}

static void put_text(struct tree *t, struct group *g, const char *label, const char *text,
                     size_t len)
{
    begin_member(t, g, label);
    if (t->options->format != EXPLAIN_XML) {
        json_put_string(text, len, t->out);
        return;
    }
    put_xml_text(t->out, text, len);
    put_xml_name(t->out, "</", label);
}

static void put_number(struct tree *t, struct group *g, const char *label, int digits, double v)
{
    begin_member(t, g, label);
    buf_printf(t->out, "%.*f", digits, v);
    if (t->options->format == EXPLAIN_XML)
        put_xml_name(t->out, "</", label);
}

static struct group open_group(struct tree *t, struct group *outer, const char *label, bool list)
{
    begin_member(t, outer, label);
    if (t->options->format == EXPLAIN_JSON)
        buf_put_text(t->out, list ? "[" : "{");
    return (struct group){.depth = outer->depth + 1,
                          .list = list,
                          .item = t->options->format == EXPLAIN_YAML && outer->list};
}

static void close_group(struct tree *t, const struct group *g, const char *label)
{
    if (t->options->format == EXPLAIN_YAML)
        return;
    buf_put_text(t->out, "\n");
    put_indent(t->out, g->depth - 1);
    if (t->options->format == EXPLAIN_XML)
        put_xml_name(t->out, "</", label);
    else
        buf_put_text(t->out, g->list ? "]" : "}");
}

/* ---- titles and details ---- */

static void put_part(struct tree *t, struct group *g, const char *label, const char *from,
                     const char *to)
{
    if (from && to > from)
        put_text(t, g, label, from, (size_t)(to - from));
}

/* "Hash Left Join", "Nested Loop Anti Join": the type stands apart from the node's name. */
static bool put_join(struct tree *t, struct group *g, const char *title, const char *end)
{
    static const char *const types[] = {" Left Join", " Full Join",   " Semi Join",
                                        " Anti Join", " Single Join", " Join"};
    for (size_t i = 0; i < sizeof types / sizeof *types; i++) {
        size_t n = strlen(types[i]);
        if ((size_t)(end - title) <= n || memcmp(end - n, types[i], n) != 0)
            continue;
        struct buf name = {0};
        buf_put(&name, title, (size_t)(end - title) - n);
        if (strcmp(buf_text(&name), "Nested Loop") != 0)
            buf_put_text(&name, " Join");
        put_text(t, g, "Node Type", buf_text(&name), name.len);
        if (n == 5)
            put_text(t, g, "Join Type", "Inner", 5);
        else
            put_part(t, g, "Join Type", types[i] + 1, types[i] + n - 5);
        buf_done(&name);
        return true;
    }
    return false;
}

/* "Index Scan Backward using INDEX on TABLE ALIAS", "Insert on TABLE", "Sort". */
static void put_title(struct tree *t, struct group *g, const char *title)
{
    const char *end = title + strlen(title), *on = strstr(title, " on "),
               *using = strstr(title, " using ");
    const char *name_end = using ? using : on ? on : end;
    static const char backward[] = " Backward";
    bool reverse = name_end - title > 9 && memcmp(name_end - 9, backward, 9) == 0;
    bool changes = on && (strncmp(title, "Insert", 6) == 0 || strncmp(title, "Update", 6) == 0 ||
                          strncmp(title, "Delete", 6) == 0);
    if (changes) {
        put_text(t, g, "Node Type", "ModifyTable", 11);
        put_part(t, g, "Operation", title, name_end);
    } else if (!put_join(t, g, title, name_end)) {
        put_part(t, g, "Node Type", title, name_end - (reverse ? 9 : 0));
    }
    if (strstr(title, " Scan"))
        put_text(t, g, "Scan Direction", reverse ? "Backward" : "Forward", reverse ? 8 : 7);
    if (using)
        put_part(t, g, "Index Name", using + 7, on ? on : end);
    if (!on)
        return;
    const char *relation = on + 4, *space = relation + strcspn(relation, " ");
    bool function = strncmp(title, "Function", 8) == 0;
    put_part(t, g, function ? "Function Name" : "Relation Name", relation, space);
    put_part(t, g, "Alias", *space ? space + 1 : relation, end);
}

/* Items between commas that no bracket or quote holds. */
static void put_items(struct tree *t, struct group *g, const char *label, const char *at,
                      const char *end)
{
    struct group list = open_group(t, g, label, true);
    int depth = 0;
    char quote = 0;
    for (const char *p = at; p <= end; p++) {
        if (p == end || (*p == ',' && !depth && !quote)) {
            put_part(t, &list, "Item", at, p);
            at = p + 2;
        } else if (quote) {
            quote = *p == quote ? 0 : quote;
        } else if (*p == '\'' || *p == '"') {
            quote = *p;
        } else {
            depth += (*p == '(' || *p == '[') - (*p == ')' || *p == ']');
        }
    }
    close_group(t, &list, label);
}

/* Lines of "Label: text". */
static void put_details(struct tree *t, struct group *g, const char *text)
{
    while (*text) {
        const char *end = text + strcspn(text, "\n"), *colon = strstr(text, ": ");
        char label[64];
        if (colon && colon < end && colon - text < (ptrdiff_t)sizeof label) {
            size_t n = (size_t)(colon - text);
            memcpy(label, text, n);
            label[n] = 0;
            bool keys = strcmp(label, "Sort Key") == 0 || strcmp(label, "Group Key") == 0;
            if (keys)
                put_items(t, g, label, colon + 2, end);
            else
                put_part(t, g, label, colon + 2, end);
        }
        text = end + (*end != 0);
    }
}

/* ---- operators ---- */

static void put_actual(struct tree *t, struct group *g, const struct plan_op *op,
                       const struct plan_actual *a, bool feeds_sort)
{
    if (t->options->timing)
        put_number(t, g, "Actual Total Time", 3, a->executed ? (double)a->time_ns / 1e6 : 0);
    put_number(t, g, "Actual Rows", 0, (double)a->rows);
    put_number(t, g, "Actual Loops", 0, (double)a->loops);
    if (op->kind == PLAN_OP_SCAN || op->kind == PLAN_OP_LOOKUP_JOIN) {
        put_number(t, g, "Tablets", 0, (double)a->tablets);
        put_number(t, g, "Blocks Read", 0, (double)a->blocks_read);
        put_number(t, g, "Blocks Pruned", 0, (double)a->blocks_pruned);
        put_number(t, g, "Remote Requests", 0, (double)a->remote_requests);
    }
    if (op->kind == PLAN_OP_VECTOR_SCAN) {
        put_number(t, g, "Partitions", 0, (double)a->partitions);
        put_number(t, g, "Entries", 0, (double)a->scanned);
        put_number(t, g, "Rows Fetched", 0, (double)a->asked);
        put_number(t, g, "Blocks Read", 0, (double)a->blocks_read);
        put_number(t, g, "Remote Requests", 0, (double)a->remote_requests);
    }
    if (a->key_filtered)
        put_number(t, g, explain_filter_label(feeds_sort), 0, (double)a->key_filtered);
    if (explain_tests_pairs(op) && a->asked)
        put_number(t, g, "Pairs Tested", 0, (double)a->asked);
    if (explain_tests_pairs(op) && a->values_decoded)
        put_number(t, g, "Operands Kept", 0, (double)a->values_decoded);
    if (a->lanes)
        put_number(t, g, "Lanes", 0, a->lanes);
    if (a->memory_bytes)
        put_number(t, g, "Peak Memory Usage", 0, (double)((a->memory_bytes + 1023) / 1024));
    if (a->spilled_bytes)
        put_number(t, g, "Disk Usage", 0, (double)((a->spilled_bytes + 1023) / 1024));
}

struct visit {
    struct tree *tree;
    struct group *in; /* a list, or the statement's own object */
    plan_off at;
    const char *relationship, *subplan;
    bool feeds_sort;
};

static int put_op(void *arg);

static void put_children(struct tree *t, struct group *g, const struct plan_op *op,
                         const struct visit *v)
{
    const struct plan_header *h = plan_head(t->plan);
    plan_off children[2] = {op->children[0], op->children[1]};
    if (op->kind == PLAN_OP_EXCHANGE) {
        uint16_t fragment = ((const struct plan_exchange *)op)->fragment;
        children[0] =
            plan_at(t->plan, plan_list_get(t->plan, h->fragments, fragment), struct plan_fragment)
                ->root;
        children[1] = 0;
    }
    uint32_t subplans = v->relationship ? 0 : h->subplans.n;
    if (!children[0] && !subplans)
        return;
    struct group plans = open_group(t, g, "Plans", true);
    for (int i = 0; i < 2 && children[i]; i++) {
        struct visit child = {t, &plans, children[i], i ? "Inner" : "Outer", NULL};
        child.feeds_sort = explain_input_feeds_sort(op, v->feeds_sort);
        struct err ignored;
        if (stack_call(put_op, &child, &ignored))
            break;
    }
    for (uint32_t i = 0; i < subplans; i++) {
        char name[32];
        snprintf(name, sizeof name, "SubPlan %u", i + 1);
        const struct plan_subplan *sub =
            plan_at(t->plan, plan_list_get(t->plan, h->subplans, i), struct plan_subplan);
        struct visit child = {t, &plans, sub->root, "SubPlan", name};
        put_op(&child);
    }
    close_group(t, &plans, "Plans");
}

static int put_op(void *arg)
{
    const struct visit *v = arg;
    struct tree *t = v->tree;
    const struct plan_op *op = plan_at(t->plan, v->at, struct plan_op);
    struct group g = open_group(t, v->in, "Plan", false);
    put_title(t, &g, plan_str(t->plan, op->title));
    if (v->relationship)
        put_text(t, &g, "Parent Relationship", v->relationship, strlen(v->relationship));
    if (v->subplan)
        put_text(t, &g, "Subplan Name", v->subplan, strlen(v->subplan));
    if (t->options->costs) {
        put_number(t, &g, "Startup Cost", 2, (double)op->start_est);
        put_number(t, &g, "Total Cost", 2, (double)op->cost_est);
        put_number(t, &g, "Plan Rows", 0, (double)op->rows_est);
        put_number(t, &g, "Plan Width", 0, (double)op->work.width);
    }
    if (t->actual)
        put_actual(t, &g, op, &t->actual[op->id], v->feeds_sort);
    put_details(t, &g, plan_str(t->plan, op->details));
    put_children(t, &g, op, v);
    close_group(t, &g, "Plan");
    return 0;
}

static void put_restarts(struct tree *t, struct group *query, const struct explain_summary *summary)
{
    struct group all = open_group(t, query, "Planned Again", true);
    for (uint32_t i = 0; i < summary->restart_count; i++) {
        const struct explain_restart *r = &summary->restarts[i];
        struct group restart = open_group(t, &all, "Restart", false);
        if (t->options->timing) {
            put_number(t, &restart, "Used Time", 3, r->used_ms);
            put_number(t, &restart, "Predicted Time", 3, r->predicted_ms);
            put_number(t, &restart, "Extrapolated Time", 3, r->total_ms);
        }
        if (r->operation) {
            put_text(t, &restart, "Cause", r->operation, strlen(r->operation));
            put_number(t, &restart, "Estimated Rows", 0, r->estimated_rows);
            put_number(t, &restart, "Extrapolated Rows", 0, r->found_rows);
        }
        close_group(t, &restart, "Restart");
    }
    close_group(t, &all, "Planned Again");
}

void plan_explain_tree(const struct plan *plan, const struct plan_actual *actual,
                       const struct explain_options *options, const struct explain_summary *summary,
                       struct buf *out)
{
    struct tree t = {plan, actual, options, out};
    enum explain_format format = options->format;
    if (format == EXPLAIN_XML)
        buf_put_text(out, "<explain xmlns=\"http://www.postgresql.org/2009/explain\">");
    else if (format == EXPLAIN_JSON)
        buf_put_text(out, "[");
    struct group top = {.depth = format != EXPLAIN_YAML, .list = true};
    struct group query = open_group(&t, &top, "Query", false);
    plan_off root =
        plan_at(plan, plan_list_get(plan, plan_head(plan)->fragments, 0), struct plan_fragment)
            ->root;
    struct visit first = {&t, &query, root, NULL, NULL};
    put_op(&first);
    if (summary->restart_count)
        put_restarts(&t, &query, summary);
    if (summary->planning_bytes) {
        struct group planning = open_group(&t, &query, "Planning", false);
        put_number(&t, &planning, "Memory Allocated", 0,
                   (double)((summary->planning_bytes + 1023) >> 10));
        close_group(&t, &planning, "Planning");
    }
    if (summary->planning)
        put_number(&t, &query, "Planning Time", 3, summary->planning_ms);
    if (summary->serialize) {
        struct group output = open_group(&t, &query, "Serialization", false);
        if (options->timing)
            put_number(&t, &output, "Time", 3, summary->serialize_ms);
        put_number(&t, &output, "Output Volume", 0, (double)((summary->output_bytes + 1023) >> 10));
        put_text(&t, &output, "Format", summary->serialize, strlen(summary->serialize));
        close_group(&t, &output, "Serialization");
    }
    if (summary->read_strategy)
        put_text(&t, &query, "Read Strategy", summary->read_strategy,
                 strlen(summary->read_strategy));
    if (summary->execution) {
        put_number(&t, &query, "Peak Memory", 0, (double)summary->peak_kb);
        if (summary->round_trips)
            put_number(&t, &query, "Round Trips", 0, summary->round_trips);
        if (summary->predicted_ms > 0)
            put_number(&t, &query, "Predicted Time", 3, summary->predicted_ms);
        put_number(&t, &query, "Execution Time", 3, summary->execution_ms);
    }
    close_group(&t, &query, "Query");
    if (format != EXPLAIN_YAML)
        buf_put_text(out, format == EXPLAIN_JSON ? "\n]" : "\n</explain>");
}
