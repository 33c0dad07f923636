/* match.h: tests whether a document satisfies a tsquery.
 *
 * A document is anything that can report the positions of a lexeme: a tsvector for @@, a range of a
 * tsvector for ranking, or the words of a text for a headline. Query nodes are evaluated in postfix
 * order, without recursion. Below a phrase operator, the value of a node is the set of positions at
 * which its matches end.
 */
#ifndef CAIRN_TYPES_SEARCH_MATCH_H
#define CAIRN_TYPES_SEARCH_MATCH_H

#include "types/type/module/tsquery.h"

/* TS_NO_POSITIONS means that the lexeme is present but its positions are unknown. */
enum ts_answer { TS_NO, TS_YES, TS_NO_POSITIONS };

struct ts_document {
    /* Reports whether the document contains the lexeme of query node i. If `places` is not NULL,
     * appends the lexeme's positions to it as uint32_t values, without weights and in any order. */
    enum ts_answer (*find)(const void *ctx, const struct ts_node *node, uint32_t i,
                           struct buf *places);
    const void *ctx;
};

/* The state for evaluating one tsquery. Its memory is reused from one document to the next. */
struct ts_matcher {
    struct tsquery query;
    struct arena *arena;
    struct ts_value *values;
    struct buf places;
};
struct ts_matcher ts_matcher_open(const struct bytes_view *query, struct arena *arena);
void ts_matcher_close(struct ts_matcher *m);
/* Sets *out to whether `document` satisfies the matcher's query. An empty query matches nothing. */
int ts_match(struct ts_matcher *m, const struct ts_document *document, bool *out,
             struct err *err) MUST_CHECK;
int ts_match_vector(const struct bytes_view *vector, const struct bytes_view *query,
                    struct arena *arena, bool *out, struct err *err) MUST_CHECK;

/* Returns true if the weight encoded in `position` is one that the query node accepts. */
static inline bool ts_weight_counts(const struct ts_node *node, uint16_t position)
{
    return !node->weights || node->weights >> (position >> TS_WEIGHT_SHIFT) & 1;
}

#endif
