/* tsquery.h: the tsquery type, a tree of lexemes and operators that is stored in postfix order. The
 * nodes are encoded as follows:
 *
 *     lexeme    | 0 | weights | prefix | length, 2 bytes | text |
 *     operator  | kind |                                            1 NOT, 2 AND, 3 OR
 *     phrase    | 4 | distance, 2 bytes |
 *
 * With postfix order, two queries are combined by concatenating them, and no reader needs
 * recursion, however deep the tree is. The empty query has no bytes.
 */
#ifndef CAIRN_TYPES_TYPE_MODULE_TSQUERY_H
#define CAIRN_TYPES_TYPE_MODULE_TSQUERY_H

#include "types/type/module/tsvector.h"

enum ts_kind : uint8_t { TS_LEXEME, TS_NOT, TS_AND, TS_OR, TS_PHRASE };
enum { TS_DISTANCE_MAX = 16384, TS_NODES_MAX = 1 << 17 };

struct ts_node {
    enum ts_kind kind;
    uint8_t weights; /* A mask in which bit w allows matches with weight w. 0 allows any weight. */
    bool prefix;
    bool in_phrase; /* True if one of the node's ancestors is a phrase operator. */
    uint16_t distance;
    uint16_t len;
    const uint8_t *text;
    uint32_t left, right; /* The indexes of the operand nodes. NOT uses only `right`. */
};

struct tsquery {
    struct ts_node *nodes; /* The nodes in postfix order, so the root is last. */
    uint32_t n;
};

/* Decodes a tsquery into nodes allocated in `arena`. The nodes point into `v`, which must stay
 * valid and must not move. */
struct tsquery tsquery_open(const struct bytes_view *v, struct arena *arena);
/* Appends the encoding of one node to `out`. The fields `left`, `right` and `in_phrase` are
 * ignored. */
void tsquery_put(struct buf *out, const struct ts_node *node);
/* Fails with program_limit_exceeded (54000) if the encoded query has more than TS_NODES_MAX nodes.
 */
int tsquery_check_size(const struct buf *bytes, struct err *err) MUST_CHECK;

/* Builds a tsquery from nodes in postfix order. An operand can be a gap left by a stop word. The
 * operator of a gap is removed, and the distances of the surrounding phrase operators grow
 * accordingly. */
struct tsquery_builder {
    struct arena *arena;
    struct buf bytes;
    struct buf operands;
};
struct tsquery_builder tsquery_begin(struct arena *arena);
void tsquery_add(struct tsquery_builder *b, const struct ts_node *node);
void tsquery_add_gap(struct tsquery_builder *b);
/* Frees the builder. If `rc` is 0, stores the finished value in *out. Otherwise returns `rc`. */
int tsquery_end(int rc, struct tsquery_builder *b, struct datum *out, struct err *err) MUST_CHECK;

/* ---- tsquery_io.c ---------------------------------------------------------------------------- */

/* A callback that converts one word of the query text. It must add exactly one operand to the
 * builder. */
struct tsquery_words {
    int (*add)(void *ctx, struct tsquery_builder *b, const struct ts_node *word, struct err *err);
    void *ctx;
};
/* Parses tsquery syntax, passing each word to `words`. If `words` is NULL, each word is taken as a
 * lexeme. */
int tsquery_read(const struct type_module_input *in, const struct tsquery_words *words,
                 struct datum *out, struct err *err) MUST_CHECK;

/* Returns PostgreSQL's legacy CRC-32, by which it orders the lexemes of a tsquery. It uses the
 * standard CRC-32 table but shifts in the opposite direction. */
uint32_t ts_legacy_crc(const uint8_t *text, uint32_t len);

#endif
