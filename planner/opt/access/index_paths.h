/* index_paths.h: the ways in which each form of index can be read (index-methods.md).
 *
 * A callback is NULL if the form cannot answer that question. The caller checks that the index has
 * all the rows that it needs. A path is priced, and its nodes name the operators that scan it.
 */
#ifndef CAIRN_PLANNER_OPT_ACCESS_INDEX_PATHS_H
#define CAIRN_PLANNER_OPT_ACCESS_INDEX_PATHS_H

#include "planner/opt/node/access_term.h"

struct path_choice;     /* access_int.h */
struct finder;          /* access_keys.c */
struct nearest_request; /* access_nearest.c */

/* Offers paths that return the rows of `s`. Returns true if one is the best so far. */
typedef bool index_offer_fn(struct planner *p, const struct search *s, const struct cat_index *x,
                            struct path_choice *choice);
/* Returns a path to the table keys, or NULL, as plan_index_keys does. */
typedef struct pnode *index_keys_fn(struct planner *p, const struct search *s,
                                    const struct cat_index *x, uint32_t n_own, bool *applied);
/* Replaces one of `ways` if the index is better for a lookup join. */
typedef void index_lookup_fn(struct planner *p, const struct search *s, const struct cat_index *x,
                             struct lookup_way ways[LOOKUP_WAYS]);
/* Returns a search of the index's key `k` for one condition, or NULL. */
typedef struct psearch *index_search_fn(struct finder *f, struct expr *term,
                                        const struct cat_index *x, uint32_t k);
/* Sets *out to a path in the order of a distance, or to NULL if none beats an exact search. */
typedef int index_nearest_fn(struct planner *p, const struct nearest_request *request,
                             const struct cat_index *x, struct pnode **out, struct err *err);

struct index_paths {
    bool has_key_order; /* Each indexed row has one entry, which is stored under its keys. */
    index_offer_fn *offer_rows;
    index_keys_fn *plan_keys;
    index_lookup_fn *offer_lookup;
    index_search_fn *search_key;
    index_nearest_fn *plan_nearest;
};

extern const struct index_paths index_paths_ordered, index_paths_inverted, index_paths_vector;

static inline const struct index_paths *index_paths_of(const struct cat_index *x)
{
    static const struct index_paths none = {0};
    static const struct index_paths *const forms[] = {
        [INDEX_ORDERED] = &index_paths_ordered,
        [INDEX_INVERTED] = &index_paths_inverted,
        [INDEX_EMPTY] = &none,
        [INDEX_VECTOR] = &index_paths_vector,
    };
    return x->form < sizeof forms / sizeof forms[0] ? forms[x->form] : &none;
}

#endif
