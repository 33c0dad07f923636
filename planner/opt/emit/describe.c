/* describe.c: EXPLAIN's words for a physical node, and expressions as text with the names of the
 * query. */
#include <stdio.h>
#include <string.h>

#include "base/runtime/stack.h"
#include "parser/redact.h"
#include "planner/bind/bind_index.h"
#include "planner/bind/collate.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/routine.h"
#include "planner/opt/access/access_nearest.h"
#include "planner/opt/emit/distribute.h"
#include "planner/opt/emit/emit_index.h"
#include "planner/opt/node/foreign_scan.h"
#include "planner/opt/node/foreign_wrappers.h"
#include "planner/opt/node/range_terms.h"
#include "types/func/func_oid.h"
#include "types/type/collator_tag.h"
#include "types/type/icu_library.h"

/* ---- expressions ---- */

struct print_args {
    struct planner *p;
    const struct expr *e;
    struct buf *out;
};

static int print_here(void *arg);

void expr_print(struct planner *p, const struct expr *e, struct buf *out)
{
    struct print_args args = {p, e, out};
    struct err ignored;
    if (stack_call(print_here, &args, &ignored) != 0)
        buf_put_text(out, "...");
}

static void print_list(struct planner *p, struct expr *const *items, uint32_t n,
                       const char *between, struct buf *out)
{
    for (uint32_t i = 0; i < n; i++) {
        if (i)
            buf_put_text(out, between);
        expr_print(p, items[i], out);
    }
}

static void print_type(struct planner *p, uint32_t type, struct buf *out)
{
    buf_put_text(out, "::");
    (void)catalog_type_format(p->opt->view, type, TYPMOD_UNASKED, out);
}

static void remove_tags(struct buf *text)
{
    size_t kept = 0;
    for (size_t at = 0; at < text->len;) {
        at += collator_tag_length(text->data + at, text->len - at);
        if (at < text->len)
            text->data[kept++] = text->data[at++];
    }
    text->len = kept;
    const char *start = buf_text(text), *mark = strrchr(start, COLLATOR_LIBRARY_MARK);
    if (mark && icu_library_is_name(mark + 1))
        text->len = (size_t)(mark - start);
}

static void print_const(struct planner *p, const struct expr *e, struct buf *out)
{
    if (e->value.null) {
        buf_put_text(out, "NULL");
        print_type(p, e->type, out);
        return;
    }
    if (p->opt->hides_constants) {
        buf_put_text(out, "?");
        return;
    }
    struct buf text;
    buf_init(&text);
    if (type_out(p->opt->env, e->type, &e->value, &text, NULL) != 0)
        buf_put_text(&text, "?");
    remove_tags(&text);
    bool bare = e->type == TYPE_INT4 || e->type == TYPE_BOOL || e->type == TYPE_NUMERIC;
    if (e->type == TYPE_BOOL)
        buf_put_text(out, e->value.u.b ? "true" : "false");
    else if (bare)
        buf_put(out, text.data, text.len);
    else
        buf_printf(out, "'%s'", buf_text(&text));
    if (!bare)
        print_type(p, e->type, out);
    buf_done(&text);
}

static void print_column(struct planner *p, const struct expr *e, struct buf *out)
{
    const struct rel *rel = bind_rel(p->b, e->rel);
    if (!rel || e->index >= rel->n_columns) {
        buf_put_text(out, "grouping");
        return;
    }
    if (rel->alias && p->b->n_rels > 1)
        buf_printf(out, "%s.", rel->alias);
    buf_put_text(out, rel->columns[e->index].name);
}

static void print_func(struct planner *p, const struct expr *e, struct buf *out)
{
    const struct oper_info *o = e->oper ? oper_info(e->oper) : NULL;
    if (collate_peel_locale(e) != e) {
        expr_print(p, e->args[0], out);
        return;
    }
    if (o && e->n_args == 2) {
        buf_put_text(out, "(");
        expr_print(p, e->args[0], out);
        buf_printf(out, " %s ", o->name);
        expr_print(p, e->args[1], out);
        buf_put_text(out, ")");
        return;
    }
    if (o && e->n_args == 1) {
        buf_printf(out, "(%s ", o->name);
        expr_print(p, e->args[0], out);
        buf_put_text(out, ")");
        return;
    }
    if (e->form == EXPR_FORM_IMPLICIT_CAST) {
        expr_print(p, e->args[0], out);
        return;
    }
    if (e->form == EXPR_FORM_EXPLICIT_CAST) {
        buf_put_text(out, "(");
        expr_print(p, e->args[0], out);
        buf_put_text(out, ")");
        print_type(p, e->type, out);
        return;
    }
    const struct func_info *f = func_info(e->func);
    struct routine_call call;
    if (routine_call_of(e, p->arena, &call)) { /* without what tells the caller which it is */
        struct expr *shown = expr_clone(p->arena, e->op == EXPR_SRF ? e->args[0] : e);
        shown->args++;
        shown->n_args--;
        e = shown;
        f = arena_memdup(p->arena, &(struct func_info){.name = call.name}, sizeof *f);
    }
    buf_printf(out, "%s(%s", f ? f->name : "?",
               e->agg && e->agg->star       ? "*"
               : e->agg && e->agg->distinct ? "DISTINCT "
                                            : "");
    /* The further arguments of array_agg are internal (bind_fold). */
    bool is_collector =
        e->agg && (e->func == FN_ARRAY_AGG_ANYNONARRAY || e->func == FN_ARRAY_AGG_ANYARRAY);
    print_list(p, e->args, is_collector ? 1 : e->n_args, ", ", out);
    buf_put_text(out, ")");
}

static void print_case(struct planner *p, const struct expr *e, struct buf *out)
{
    buf_put_text(out, "CASE");
    for (uint32_t i = 0; i + 1 < e->n_args; i += 2) {
        buf_put_text(out, " WHEN ");
        expr_print(p, e->args[i], out);
        buf_put_text(out, " THEN ");
        expr_print(p, e->args[i + 1], out);
    }
    if (e->n_args % 2) {
        buf_put_text(out, " ELSE ");
        expr_print(p, e->args[e->n_args - 1], out);
    }
    buf_put_text(out, " END");
}

static void print_test(struct planner *p, const struct expr *e, struct buf *out)
{
    static const char *const comparisons[] = {"", "<", "<=", "=", ">=", ">"};
    static const char *const truths[] = {"TRUE", "FALSE", "UNKNOWN"};
    uint32_t half = e->n_args / 2;
    if (e->op == EXPR_BOOL_TEST) {
        buf_put_text(out, "(");
        expr_print(p, e->args[0], out);
        buf_printf(out, " IS %s%s)", e->sub % 2 ? "NOT " : "", truths[e->sub / 2]);
        return;
    }
    buf_put_text(out, "(ROW(");
    print_list(p, e->args, half, ", ", out);
    buf_printf(out, ") %s ROW(", comparisons[e->sub]);
    print_list(p, e->args + half, half, ", ", out);
    buf_put_text(out, "))");
}

static void print_quantified(struct planner *p, const struct expr *e, struct buf *out)
{
    const struct oper_info *oper = e->oper ? oper_info(e->oper) : NULL;
    buf_put_text(out, "(");
    expr_print(p, e->args[0], out);
    buf_printf(out, " %s %s (", oper ? oper->name : "?", e->sub ? "ALL" : "ANY");
    expr_print(p, e->args[1], out);
    buf_put_text(out, "))");
}

/* Forms that are their arguments between words; [1]: the negated form (expr.sub). */
struct wrapped {
    uint8_t op;
    const char *before, *between[2], *after[2];
};

static const struct wrapped wrapped[] = {
    {EXPR_AND, "(", {" AND ", " AND "}, {")", ")"}},
    {EXPR_OR, "(", {" OR ", " OR "}, {")", ")"}},
    {EXPR_NOT, "(NOT ", {"", ""}, {")", ")"}},
    {EXPR_IS_NULL, "(", {"", ""}, {" IS NULL)", " IS NOT NULL)"}},
    {EXPR_COALESCE, "COALESCE(", {", ", ", "}, {")", ")"}},
    {EXPR_GREATEST, "GREATEST(", {", ", ", "}, {")", ")"}},
    {EXPR_LEAST, "LEAST(", {", ", ", "}, {")", ")"}},
    {EXPR_NULLIF, "NULLIF(", {", ", ", "}, {")", ")"}},
    {EXPR_ARRAY, "ARRAY[", {", ", ", "}, {"]", "]"}},
    {EXPR_ROW, "ROW(", {", ", ", "}, {")", ")"}},
    {EXPR_DISTINCT, "(", {" IS DISTINCT FROM ", " IS NOT DISTINCT FROM "}, {")", ")"}},
};

static bool print_wrapped(struct planner *p, const struct expr *e, struct buf *out)
{
    const struct wrapped *w = wrapped, *end = w + sizeof wrapped / sizeof *wrapped;
    while (w < end && w->op != e->op)
        w++;
    if (w == end)
        return false;
    buf_put_text(out, w->before);
    print_list(p, e->args, e->n_args, w->between[e->sub ? 1 : 0], out);
    buf_put_text(out, w->after[e->sub ? 1 : 0]);
    return true;
}

static int print_here(void *arg)
{
    struct print_args *a = arg;
    struct planner *p = a->p;
    const struct expr *e = bind_xmin_is_stamp(a->e) ? a->e->args[0]->args[0] : a->e;
    struct buf *out = a->out;
    switch ((enum expr_op)e->op) {
    case EXPR_CONST:
        print_const(p, e, out);
        break;
    case EXPR_COLUMN:
        print_column(p, e, out);
        break;
    case EXPR_PARAM:
        buf_printf(out, "$%u", e->index + 1);
        break;
    case EXPR_OUTER:
        buf_printf(out, "$outer%u", e->index);
        break;
    case EXPR_FUNC:
    case EXPR_AGG:
    case EXPR_WINDOW:
    case EXPR_SRF:
        print_func(p, e, out);
        break;
    case EXPR_CASE:
        print_case(p, e, out);
        break;
    case EXPR_IN:
        buf_put_text(out, "(");
        expr_print(p, e->args[0], out);
        buf_put_text(out, e->sub ? " <> ALL (" : " = ANY (");
        print_list(p, e->args + 1, e->n_args - 1, ", ", out);
        buf_put_text(out, "))");
        break;
    case EXPR_ANY_ARRAY:
        print_quantified(p, e, out);
        break;
    case EXPR_ROW_COMPARE:
    case EXPR_BOOL_TEST:
        print_test(p, e, out);
        break;
    case EXPR_SUBQUERY:
    case EXPR_SUBPLAN:
        buf_put_text(out, "(SubPlan)");
        break;
    case EXPR_CAST_IO:
    case EXPR_COERCE_LENGTH:
        buf_put_text(out, "(");
        print_list(p, e->args, e->n_args, "", out);
        buf_put_text(out, ")");
        print_type(p, e->type, out);
        break;
    default:
        if (!print_wrapped(p, e, out))
            print_list(p, e->args, e->n_args, ", ", out);
        break;
    }
    return 0;
}

/* ---- nodes ---- */

static void add_line(struct planner *p, struct buf *out, const char *label,
                     struct expr *const *items, uint32_t n, const char *between)
{
    if (n == 0)
        return;
    buf_printf(out, "%s%s: ", out->len ? "\n" : "", label);
    print_list(p, items, n, between, out);
}

static void add_order(struct planner *p, struct buf *out, const char *label,
                      const struct expr_order *keys, uint32_t n)
{
    buf_printf(out, "%s%s: ", out->len ? "\n" : "", label);
    for (uint32_t i = 0; i < n; i++) {
        buf_put_text(out, i ? ", " : "");
        expr_print(p, keys[i].expr, out);
        if (keys[i].desc)
            buf_put_text(out, " DESC");
        if (keys[i].nulls_first != keys[i].desc)
            buf_put_text(out, keys[i].nulls_first ? " NULLS FIRST" : " NULLS LAST");
    }
}

static const char *name_part(struct planner *p, const struct pnode *n, const struct phys_part *part)
{
    const struct cat_column *c = cat_column_at(n->rel->object->relation, part->attnum);
    if (part->attnum)
        return c ? c->name : "row id";
    struct buf text = {0};
    struct bound_index trees; /* anew: what is known under a partition's number is its table's */
    struct err ignored;
    if (bind_index(p->b, n->rel, n->index, &trees, &ignored))
        return "expr";
    expr_print(p, trees.keys[part->expr], &text);
    const char *name = arena_strdup(p->arena, buf_text(&text));
    buf_done(&text);
    return name;
}

static void add_index_condition(struct planner *p, const struct pnode *n, struct buf *out)
{
    struct phys_part *parts;
    phys_key(n->rel->object->relation, n->index && !n->index->primary ? n->index : NULL, p->arena,
             &parts);
    if (n->n_spans > 1) {
        buf_printf(out, "%sKey Spans: %u", out->len ? "\n" : "", n->n_spans);
        return;
    }
    const struct pspan *s = &n->spans[0];
    const char *and_text = "";
    buf_printf(out, "%sIndex Cond: (", out->len ? "\n" : "");
    for (uint32_t k = 0; k <= s->n_eq; k++) {
        bool has_part = k < s->n_eq || s->low || s->high || s->low_form;
        const char *name = has_part ? name_part(p, n, &parts[k]) : "";
        if (k < s->n_eq && !s->eq[k]) {
            buf_printf(out, "%s(%s IS NULL)", and_text, name);
            and_text = " AND ";
            continue;
        }
        if (k < s->n_eq) {
            bool each = k + 1 == s->each;
            buf_printf(out, "%s(%s = %s", and_text, name, each ? "ANY (" : "");
            expr_print(p, s->eq[k], out);
            buf_put_text(out, each ? "))" : ")");
            and_text = " AND ";
            continue;
        }
        if (s->low_form == PLAN_BOUND_NOT_NULL && !s->high)
            buf_printf(out, "%s(%s IS NOT NULL)", and_text, name);
        for (int side = 0; side < 2; side++) {
            struct expr *bound = side ? s->high : s->low;
            if (!bound)
                continue;
            bool incl = side ? s->high_incl : s->low_incl;
            buf_printf(out, "%s(%s %s%s ", and_text, name, side ? "<" : ">", incl ? "=" : "");
            if (side ? s->high_form : s->low_form)
                buf_put_text(out, "prefix of ");
            expr_print(p, bound, out);
            buf_put_text(out, ")");
            and_text = " AND ";
        }
    }
    buf_put_text(out, ")");
}

static void add_tests(struct planner *p, const struct pnode *n, struct buf *out)
{
    static const char *const ops[] = {"=", "<", "<=", ">", ">=", "IS NULL", "IS NOT NULL"};
    if (n->n_tests == 0)
        return;
    buf_printf(out, "%sStorage Filter: ", out->len ? "\n" : "");
    for (uint32_t i = 0; i < n->n_tests; i++) {
        const struct cat_column *c =
            cat_column_at(n->rel->object->relation, (int32_t)n->tests[i].column_id);
        buf_printf(out, "%s(%s %s ", i ? " AND " : "", c ? c->name : "?", ops[n->tests[i].op]);
        expr_print(p, n->tests[i].written, out);
        buf_put_text(out, ")");
    }
}

static void describe_scan(struct planner *p, const struct pnode *n, struct buf *title,
                          struct buf *details)
{
    const char *table = n->rel->object->name;
    bool index = n->index && (n->n_spans || n->ordered || !n->index->primary);
    if (index)
        buf_printf(title, "Index%s Scan%s using %s on %s", n->index->primary ? "" : " Only",
                   n->reverse ? " Backward" : "", n->index->name, table);
    else
        buf_printf(title, "Seq Scan on %s", table);
    if (n->rel->alias && strcmp(n->rel->alias, table) != 0)
        buf_printf(title, " %s", n->rel->alias);
    if (n->n_spans)
        add_index_condition(p, n, details);
    add_tests(p, n, details);
    if (n->reads_all_shards && p->draft)
        buf_printf(details, "%sReads: all tablets on each node", details->len ? "\n" : "");
}

static const char *join_name(uint8_t type)
{
    static const char *const names[] = {"",      " Left",   " Full",       " Semi",
                                        " Anti", " Single", " Right Semi", " Right Anti"};
    return names[type];
}

static void add_range_condition(struct planner *p, const struct pnode *n, struct buf *details)
{
    struct range_join range;
    if (!range_join_find(p, n, &range))
        return;
    const char *label = range.is_by_boxes    ? "Box Cond"
                        : range.alternatives ? "Search Cond"
                                             : "Range Cond";
    add_line(p, details, label, range.terms + !range.terms[0], !!range.terms[0] + !!range.terms[1],
             " AND ");
}

static void describe_join(struct planner *p, const struct pnode *n, struct buf *title,
                          struct buf *details)
{
    if (n->kind == PLAN_OP_HASH_JOIN) {
        buf_printf(title, "Hash%s Join", join_name(n->join_type));
        buf_put_text(details, "Hash Cond: (");
        for (uint32_t i = 0; i < n->n_keys; i++) {
            buf_put_text(details, i ? " AND (" : "(");
            expr_print(p, n->left_keys[i], details);
            buf_put_text(details, " = ");
            expr_print(p, n->right_keys[i], details);
            buf_put_text(details, ")");
        }
        buf_put_text(details, ")");
    } else if (n->kind == PLAN_OP_LOOKUP_JOIN) {
        buf_printf(title, "Lookup%s Join using %s on %s", join_name(n->join_type),
                   n->index ? n->index->name : "row id", n->rel->object->name);
        add_line(p, details, "Lookup Key", n->left_keys, n->n_keys, ", ");
    } else if (n->takes_first) {
        if (n->repeats > 1)
            buf_printf(title, "First %u Rows of Each", n->repeats);
        else
            buf_put_text(title, "First Row of Each");
        if (n->n_sort)
            add_order(p, details, "Sort Key", n->sort, n->n_sort);
    } else {
        buf_printf(title, "%s%s%s", n->kind == PLAN_OP_APPLY ? "Apply" : "Nested Loop",
                   join_name(n->join_type), n->join_type ? " Join" : "");
    }
    add_range_condition(p, n, details);
    add_line(p, details, "Join Filter", n->terms, n->n_terms, " AND ");
}

static const char *plain_title(const struct pnode *n)
{
    switch (n->kind) {
    case PLAN_OP_VALUES:
        return n->n_outs == 0 || n->n_rows == 1 ? "Result" : "Values Scan";
    case PLAN_OP_FILTER:
        return "Filter";
    case PLAN_OP_PROJECT:
        return "Project";
    case PLAN_OP_PROJECT_SET:
        return "ProjectSet";
    case PLAN_OP_SORT:
        return n->limit ? "Top-N Sort" : "Sort";
    case PLAN_OP_LIMIT:
        return n->per_group ? "Limit per Outer Row" : "Limit";
    case PLAN_OP_DISTINCT:
        return n->ordered ? "Unique" : "HashAggregate";
    case PLAN_OP_AGGREGATE:
        return n->n_sort ? "GroupAggregate" : n->n_group ? "HashAggregate" : "Aggregate";
    case PLAN_OP_WINDOW:
        return "WindowAgg";
    case PLAN_OP_APPEND:
        return "Append";
    case PLAN_OP_MERGE_APPEND:
        return "Merge Append";
    case PLAN_OP_SETOP:
        return n->setop <= PLAN_INTERSECT_ALL ? "HashSetOp Intersect" : "HashSetOp Except";
    case PLAN_OP_EITHER:
        return n->trial_share > 0 ? "Page or All Rows" : n->n_terms ? "Switch" : "Index or Table";
    case PLAN_OP_KEPT:
        return "Keep by Key";
    case PLAN_OP_WITH:
        return "With";
    case PLAN_OP_CTE_SCAN:
        return "CTE Scan";
    case PLAN_OP_RECURSIVE:
        return "Recursive Union";
    case PLAN_OP_LOCK_ROWS:
        return n->locks->merge ? "Merge" : "LockRows";
    case PLAN_OP_SOURCE:
        return "Copy Source";
    default:
        return "?";
    }
}

static const char *function_name(struct planner *p, const struct rel *rel)
{
    struct routine_call call;
    bool stored = rel->n_args && routine_call_of(rel->args[0], p->arena, &call) && call.returns_set;
    return stored ? call.name : func_info(rel->func)->name;
}

static void describe_exchange(struct planner *p, const struct pnode *n, struct buf *title,
                              struct buf *details)
{
    static const char *const titles[] = {[PLAN_EXCHANGE_GATHER] = "Gather",
                                         [PLAN_EXCHANGE_BROADCAST] = "Broadcast",
                                         [PLAN_EXCHANGE_SHUFFLE] = "Shuffle"};
    const struct pexchange *x = n->exchange;
    buf_put_text(title, titles[x->kind]);
    if (x->table)
        buf_printf(details, "From: %s of %s",
                   x->division == KV_DIVIDE_BY_SHARD ? "tablets" : "key ranges",
                   x->table->rel->object->name);
    else
        buf_put_text(details, "From: gateway");
    if (x->kind == PLAN_EXCHANGE_SHUFFLE)
        add_line(p, details, "Shuffle Key", n->outs + x->key_column, 1, "");
}

static const char *name_command(const struct query *q)
{
    return q->command == PLAN_INSERT   ? "Insert"
           : q->command == PLAN_UPDATE ? "Update"
           : q->command == PLAN_MERGE  ? "Merge"
                                       : "Delete";
}

static void describe_vector_scan(struct planner *p, const struct pnode *n, struct buf *title,
                                 struct buf *details)
{
    buf_printf(title, "%s using %s on %s",
               n->index->form == INDEX_VECTOR ? "Vector Scan" : "Nearest Scan", n->index->name,
               n->rel->object->name);
    add_line(p, details, "Order By", &n->nearest->distance, 1, "");
    add_line(p, details, "Cutoff", &n->nearest->cutoff, n->nearest->cutoff != NULL, "");
}

/* A line break in a constant would start another line of the details. */
static void add_remote_sql(struct planner *p, const struct pnode *n, struct buf *details,
                           const char *sql)
{
    struct buf shown = {0};
    foreign_wrappers_find(p, n->rel)->show(sql, &shown);
    if (p->opt->hides_constants) {
        struct buf redacted = {0};
        redact_constants(buf_text(&shown), shown.len, SIZE_MAX, &redacted);
        buf_done(&shown);
        shown = redacted;
    }

    buf_put_text(details, "Remote SQL: ");
    for (const char *at = buf_text(&shown); *at; at++)
        buf_put(details, *at == '\n' ? "\\n" : at, *at == '\n' ? 2 : 1);
    buf_done(&shown);
}

static void describe_foreign_scan(struct planner *p, const struct pnode *n, struct buf *title,
                                  struct buf *details)
{
    struct foreign_text text = {0};
    buf_printf(title, "Foreign Scan on %s", n->rel->object->name);
    if (!n->remote && n->rel->alias && strcmp(n->rel->alias, n->rel->object->name) != 0)
        buf_printf(title, " %s", n->rel->alias);
    foreign_scan_write(p, n, &text);
    add_remote_sql(p, n, details, buf_text(&text.sql));
    add_line(p, details, "Remote Parameters", text.params, text.param_count, ", ");
    buf_done(&text.sql);
}

void describe_node(struct planner *p, const struct pnode *n, struct buf *title, struct buf *details)
{
    switch (n->kind) {
    case PLAN_OP_SCAN:
        describe_scan(p, n, title, details);
        break;
    case PLAN_OP_HASH_JOIN:
    case PLAN_OP_NESTED_JOIN:
    case PLAN_OP_LOOKUP_JOIN:
    case PLAN_OP_APPLY:
        describe_join(p, n, title, details);
        return;
    case PLAN_OP_EXCHANGE:
        describe_exchange(p, n, title, details);
        return;
    case PLAN_OP_VECTOR_SCAN:
        describe_vector_scan(p, n, title, details);
        break;
    case PLAN_OP_KEY_SCAN:
        describe_key_scan(p, n, title, details);
        return;
    case PLAN_OP_FOREIGN_SCAN:
        describe_foreign_scan(p, n, title, details);
        return;
    case PLAN_OP_CATALOG_SCAN:
        buf_printf(title, "Catalog Scan on %s", n->rel->object->name);
        break;
    case PLAN_OP_FUNCTION_SCAN:
        buf_printf(title, "Function Scan on %s", function_name(p, n->rel));
        break;
    case PLAN_OP_STEPS:
        buf_printf(title, "Statements by Rules: %u", n->query->n_steps);
        return;
    case PLAN_OP_FIRE:
    case PLAN_OP_ROUTE:
        buf_printf(title, "%s on %s", name_command(n->query), n->rel->object->name);
        if (n->remote_write)
            add_remote_sql(p, n, details, n->remote_write);
        return;
    case PLAN_OP_INSERT:
        buf_printf(title, "Insert on %s", n->rel->object->name);
        return;
    case PLAN_OP_MODIFY:
        buf_printf(title, "%s on %s", n->query->command == PLAN_UPDATE ? "Update" : "Delete",
                   n->rel->object->name);
        return;
    default:
        buf_put_text(title, plain_title(n));
        break;
    }
    if (n->kind == PLAN_OP_SORT || n->kind == PLAN_OP_MERGE_APPEND)
        add_order(p, details, "Sort Key", n->sort, n->n_sort);
    if (n->kind == PLAN_OP_SORT && n->n_partition)
        add_order(p, details, "Presorted Key", n->sort, n->n_partition);
    if (n->kind == PLAN_OP_LIMIT && n->with_ties)
        add_order(p, details, n->by_runs ? "Values Counted" : "With Ties", n->sort, n->n_sort);
    if (n->kind == PLAN_OP_WINDOW && n->limit)
        add_line(p, details, "Ranks Needed", &n->limit, 1, "");
    if (n->kind == PLAN_OP_EITHER && n->trial_share <= 0 && !n->n_terms)
        buf_printf(details, "Index: up to %u entries", n->entries_max);
    if (n->kind == PLAN_OP_KEPT) {
        add_line(p, details, "Key", n->left_keys, n->n_keys, ", ");
        add_range_condition(p, n, details);
    }
    if (n->agg_mode != PLAN_AGG_COMPLETE)
        buf_printf(details, "Partial Mode: %s",
                   n->agg_mode == PLAN_AGG_PARTIAL ? "Partial" : "Finalize");
    if (n->kind == PLAN_OP_AGGREGATE)
        add_line(p, details, "Group Key", n->group, n->n_group, ", ");
    const char *label = n->kind == PLAN_OP_EITHER ? "First Plan If" : "Filter";
    add_line(p, details, label, n->terms, n->n_terms, " AND ");
}
