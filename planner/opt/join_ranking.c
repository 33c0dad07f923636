/* join_ranking.c: keeps the two best plans for a group of joins, and prints their join trees. */
#include "planner/opt/join_ranking.h"

#include <stdio.h>

#include "base/utf8.h"
#include "planner/cost/choice.h"

struct join_ranking {
    uint32_t plan_count;
    struct unit best, second;
};

struct join_ranking *join_ranking_create(struct planner *p)
{
    bool is_wanted = p->opt->judge && p->opt->judge->joins && !p->is_cut_short;
    return is_wanted ? arena_new(p->arena, struct join_ranking) : NULL;
}

void join_ranking_add(struct join_ranking *ranking, const struct unit *plan)
{
    ranking->plan_count++;
    if (!ranking->best.node || unit_score(plan) < unit_score(&ranking->best)) {
        ranking->second = ranking->best;
        ranking->best = *plan;
    } else if (!ranking->second.node || unit_score(plan) < unit_score(&ranking->second)) {
        ranking->second = *plan;
    }
}

static const char *name_input(const struct pnode *n)
{
    return n->rel && n->rel->alias ? n->rel->alias : "rows";
}

/* Prints a join tree as nested hash(probe, build), lookup(outer, table) and loop(outer, inner). */
static void put_joins(const struct pnode *n, struct buf *out)
{
    if (!n->child[0]) {
        buf_put_text(out, name_input(n));
    } else if (n->kind == PLAN_OP_LOOKUP_JOIN) {
        buf_put_text(out, "lookup(");
        put_joins(n->child[0], out);
        buf_printf(out, ", %s)", name_input(n));
    } else if (!n->child[1]) {
        put_joins(n->child[0], out);
    } else {
        buf_put_text(out, n->kind == PLAN_OP_HASH_JOIN ? "hash(" : "loop(");
        put_joins(n->child[0], out);
        buf_put_text(out, ", ");
        put_joins(n->child[1], out);
        buf_put_text(out, ")");
    }
}

static void name_plan(const struct unit *plan, char name[CHOICE_TEXT_BYTES])
{
    struct buf text = {0};
    put_joins(plan->node, &text);

    size_t length = utf8_cut(buf_text(&text), text.len, CHOICE_TEXT_BYTES - sizeof "...");
    (void)snprintf(name, CHOICE_TEXT_BYTES, "%.*s%s", (int)length, buf_text(&text),
                   length < text.len ? "..." : "");
    buf_done(&text);
}

void join_ranking_report(struct planner *p, const struct join_ranking *ranking,
                         const struct unit *chosen)
{
    struct join_choice *choice = p->opt->judge->joins;
    if (ranking->plan_count < 2 || unit_score(chosen) <= choice->chosen_us)
        return;

    const struct unit *other =
        ranking->best.node == chosen->node ? &ranking->second : &ranking->best;
    choice->plan_count = ranking->plan_count;
    choice->rows = chosen->node->rows;
    choice->rows_bound = chosen->node->rows * (1 + chosen->excess);
    choice->chosen_us = unit_score(chosen);
    choice->runner_up_us = unit_score(other);
    name_plan(chosen, choice->chosen);
    name_plan(other, choice->runner_up);
}
