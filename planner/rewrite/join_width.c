/* join_width.c: counts the words that the relations of a join need in a set. */
#include "planner/rewrite/join_width.h"

#include "planner/opt/node/relset.h"

/* The spare words are for the relations outside FROM: the target, EXCLUDED, OLD and NEW. */
enum { WORDS_MAX = REL_NESTED_MAX / 64, SPARE_WORDS = 4 };
static_assert(WORDS_MAX + SPARE_WORDS <= RELSET_WORDS, "a set must hold a whole join");

/* Adds the relations of `j`, and those that a pull-up or a recheck may take from its subqueries.
 * Returns false as soon as they need more than WORDS_MAX words. */
static bool add_join(const struct binder *b, const struct join_node *j, struct relset *set)
{
    if (!j)
        return true;
    if (!j->is_leaf)
        return add_join(b, j->left, set) && add_join(b, j->right, set);

    relset_add(set, j->rel);
    if (relset_count_words(set) > WORDS_MAX)
        return false;

    const struct rel *rel = b->rels[j->rel];
    const struct query *q = rel->kind == REL_SUBQUERY ? rel->query : NULL;
    for (uint32_t i = 0; q && q->n_params && i < q->n_arms; i++)
        if (!add_join(b, q->arms[i]->from, set))
            return false;
    return !q || add_join(b, q->from, set);
}

int join_width_check(const struct binder *b, const struct query *q, struct err *err)
{
    if (b->n_rels < REL_NESTED_MAX || add_join(b, q->from, &(struct relset){0}))
        return 0;
    return err_set(err, ERR_STATEMENT_TOO_COMPLEX,
                   "a join has too many inputs with many subqueries between them");
}

bool join_width_allows(const struct binder *b, const struct query *q, const struct query *sub)
{
    if (b->n_rels < REL_NESTED_MAX)
        return true;

    struct relset set = {0};
    return add_join(b, q->from, &set) && add_join(b, sub->from, &set) &&
           relset_count_words(&set) <= WORDS_MAX / 2;
}
