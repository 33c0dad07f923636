/* tsquery.h: what text search looks for: a tree of lexemes and operators, operands first.
 *
 *     lexeme    | 0 | weights | prefix | length, 2 bytes | text |
 *     operator  | kind |                                            1 NOT, 2 AND, 3 OR
 *     phrase    | 4 | distance, 2 bytes |
 *
 * In this order two queries are joined by writing one behind the other, and nothing that reads a
 * query recurses, however deep it is. The empty query has no bytes.
 */
#ifndef CAIRN_TYPES_TYPE_MODULE_TSQUERY_H
#define CAIRN_TYPES_TYPE_MODULE_TSQUERY_H

#include "types/type/module/tsvector.h"

enum ts_kind { TS_LEXEME, TS_NOT, TS_AND, TS_OR, TS_PHRASE };
enum { TS_DISTANCE_MAX = 16384, TS_NODES_MAX = 1 << 17 };

struct ts_node {
    uint8_t kind;    /* enum ts_kind */
    uint8_t weights; /* bit w: the lexeme counts with weight w; 0: with any */
    bool prefix;
    bool in_phrase; /* some operator above it is a phrase */
    uint16_t distance;
    uint16_t len;
    const uint8_t *text;
    uint32_t left, right; /* operands, by their place; NOT has `right` alone */
};

struct tsquery {
    struct ts_node *nodes; /* operands before their operator: the root is the last */
    uint32_t n;
};

/* The value must stay where it is. */
struct tsquery tsquery_open(const struct bytes_view *v, struct arena *arena);
/* Appends one node, of which left, right and in_phrase are not looked at. */
void tsquery_put(struct buf *out, const struct ts_node *node);
/* 54000 for more than TS_NODES_MAX. */
int tsquery_check_size(const struct buf *bytes, struct err *err) MUST_CHECK;

/* A query being made, operands first. An operand may be a gap, where a stop word stood: operators
 * vanish with their gaps, and phrases around them get that much longer. */
struct tsquery_builder {
    struct arena *arena;
    struct buf bytes;
    struct buf operands;
};
struct tsquery_builder tsquery_begin(struct arena *arena);
void tsquery_add(struct tsquery_builder *b, const struct ts_node *node);
void tsquery_add_gap(struct tsquery_builder *b);
/* Frees the builder. Makes the value unless rc is an error, which it returns. */
int tsquery_end(int rc, struct tsquery_builder *b, struct datum *out, struct err *err) MUST_CHECK;

/* ---- tsquery_io.c ---------------------------------------------------------------------------- */

/* Adds exactly one operand for a word of the text. */
struct tsquery_words {
    int (*add)(void *ctx, struct tsquery_builder *b, const struct ts_node *word, struct err *err);
    void *ctx;
};
/* The syntax of the type. words NULL: each is a lexeme. */
int tsquery_read(const struct form_input *in, const struct tsquery_words *words, struct datum *out,
                 struct err *err) MUST_CHECK;

/* What PostgreSQL orders lexemes by: CRC-32's table, shifted the other way. */
uint32_t ts_legacy_sum(const uint8_t *text, uint32_t len);

#endif
