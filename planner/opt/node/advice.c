/* advice.c: keeps the notes of the plan search for the index advisor. */
#include "planner/opt/node/advice.h"

#include "planner/opt/node/access_term.h"

void advice_note_search(struct planner *p, const struct search *s)
{
    struct advice *advice = p->opt->advice;
    if (!advice || !advice->wants_candidates)
        return;
    struct noted_search *note = arena_new(p->arena, struct noted_search);
    struct search *copy = arena_memdup(p->arena, s, sizeof *s);
    /* The caller's arrays may be on its stack. */
    if (s->n_terms)
        copy->terms = arena_memdup(p->arena, s->terms, s->n_terms * sizeof(struct expr *));
    if (s->n_order)
        copy->order = arena_memdup(p->arena, s->order, s->n_order * sizeof *s->order);
    *note = (struct noted_search){advice->searches, copy};
    advice->searches = note;
}

void advice_note_subplan(struct planner *p, const struct pnode *root, uint32_t index,
                         double run_count)
{
    struct advice *advice = p->opt->advice;
    if (!advice)
        return;
    struct noted_subplan *note = arena_new(p->arena, struct noted_subplan);
    *note = (struct noted_subplan){advice->subplans, root, index, run_count};
    advice->subplans = note;
}
