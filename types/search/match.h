/* match.h: whether a document satisfies a query.
 *
 * The document is whatever can say where a lexeme stands in it: a tsvector for @@, a stretch of one
 * for ranking, the words of a text for a headline. Nodes are computed operands first, so nothing
 * recurses. Below a phrase operator a node's value is the set of places where its matches end.
 */
#ifndef CAIRN_TYPES_SEARCH_MATCH_H
#define CAIRN_TYPES_SEARCH_MATCH_H

#include "types/type/module/tsquery.h"

enum ts_answer { TS_NO, TS_YES, TS_NO_POSITIONS }; /* the last: it is there, but who knows where */

struct ts_document {
    /* Is the lexeme of node i there? If `places` is given, appends its positions to it as
     * uint32_t, without weights, in any order. */
    enum ts_answer (*find)(const void *ctx, const struct ts_node *node, uint32_t i,
                           struct buf *places);
    const void *ctx;
};

/* Keeps its memory from one document to the next. */
struct ts_matcher {
    struct tsquery query;
    struct arena *arena;
    struct ts_value *values;
    struct buf places;
};
struct ts_matcher ts_matcher_open(const struct bytes_view *query, struct arena *arena);
void ts_matcher_close(struct ts_matcher *m);
int ts_match(struct ts_matcher *m, const struct ts_document *document, bool *out,
             struct err *err) MUST_CHECK;
int ts_match_vector(const struct bytes_view *vector, const struct bytes_view *query,
                    struct arena *arena, bool *out, struct err *err) MUST_CHECK;

/* Does a lexeme count for the node at this position, which has its weight? */
static inline bool ts_weight_counts(const struct ts_node *node, uint16_t position)
{
    return !node->weights || node->weights >> (position >> TS_WEIGHT_SHIFT) & 1;
}

#endif
