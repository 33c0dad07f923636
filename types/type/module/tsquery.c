/* Decoding and building tsquery values. */
#include "types/type/module/tsquery.h"

#include "base/runtime/compute.h"

static bool take_node(struct buf_reader *r, struct ts_node *node)
{
    if (!buf_reader_left(r))
        return false;
    *node = (struct ts_node){.kind = buf_take_u8(r)};
    if (node->kind == TS_PHRASE)
        node->distance = buf_take_le16(r);
    if (node->kind == TS_LEXEME) {
        node->weights = buf_take_u8(r);
        node->prefix = buf_take_u8(r);
        node->len = buf_take_le16(r);
        node->text = buf_take(r, node->len);
    }
    return !r->bad;
}

static uint32_t count_nodes(const uint8_t *data, size_t len)
{
    struct buf_reader r = buf_reader_of(data, len);
    struct ts_node node;
    uint32_t n = 0;
    while (n <= TS_NODES_MAX && take_node(&r, &node))
        n++;
    return n;
}

struct tsquery tsquery_open(const struct bytes_view *v, struct arena *arena)
{
    struct tsquery q = {.n = count_nodes(view_data(v), v->len)};
    struct buf_reader r = buf_reader_of(view_data(v), v->len);
    uint32_t *open = arena_array(arena, uint32_t, q.n + 1), depth = 0;
    q.nodes = arena_array(arena, struct ts_node, q.n + 1);
    for (uint32_t i = 0; i < q.n && take_node(&r, &q.nodes[i]); i++) {
        struct ts_node *node = &q.nodes[i];
        if (node->kind != TS_LEXEME && depth)
            node->right = open[--depth];
        if (node->kind > TS_NOT && depth)
            node->left = open[--depth];
        open[depth++] = i;
    }
    for (uint32_t i = q.n; i-- > 0;) {
        const struct ts_node *node = &q.nodes[i];
        bool below = node->in_phrase || node->kind == TS_PHRASE;
        if (node->kind != TS_LEXEME)
            q.nodes[node->right].in_phrase = below;
        if (node->kind > TS_NOT)
            q.nodes[node->left].in_phrase = below;
    }
    compute_tick(q.n / 4);
    return q;
}

void tsquery_put(struct buf *out, const struct ts_node *node)
{
    buf_put_u8(out, node->kind);
    if (node->kind == TS_PHRASE)
        buf_put_le16(out, node->distance);
    if (node->kind == TS_LEXEME) {
        buf_put_u8(out, node->weights);
        buf_put_u8(out, node->prefix);
        buf_put_le16(out, node->len);
        buf_put(out, node->text, node->len);
    }
}

int tsquery_check_size(const struct buf *bytes, struct err *err)
{
    if (bytes->len <= TS_NODES_MAX || count_nodes(bytes->data, bytes->len) <= TS_NODES_MAX)
        return 0;
    return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "tsquery is too large");
}

/* ---- building ---- */

/* An entry of the builder's operand stack. `before` and `after` are the numbers of positions that
 * removed stop words occupied at its start and end. For a gap, both equal its width. */
struct operand {
    bool is_gap;
    uint32_t before, after;
};

struct tsquery_builder tsquery_begin(struct arena *arena)
{
    return (struct tsquery_builder){arena, compute_buf(), compute_buf()};
}

void tsquery_add_gap(struct tsquery_builder *b)
{
    buf_put(&b->operands, &(struct operand){.is_gap = true}, sizeof(struct operand));
}

static uint32_t add_places(uint32_t a, uint32_t b, uint32_t c)
{
    return a + b + c < TS_DISTANCE_MAX ? a + b + c : TS_DISTANCE_MAX;
}

/* Returns the operand that results from applying operator `node` to `l` and `r`, at least one of
 * which is a gap. */
static struct operand close_gap(struct operand l, struct operand r, const struct ts_node *node)
{
    if (node->kind != TS_PHRASE)
        return !l.is_gap ? l : !r.is_gap || r.before > l.before ? r : l;
    return (struct operand){
        .is_gap = l.is_gap && r.is_gap,
        .before = l.is_gap ? add_places(l.before, node->distance, r.before) : l.before,
        .after = r.is_gap ? add_places(l.after, node->distance, r.after) : r.after};
}

void tsquery_add(struct tsquery_builder *b, const struct ts_node *node)
{
    if (node->kind == TS_LEXEME) {
        buf_put(&b->operands, &(struct operand){0}, sizeof(struct operand));
        tsquery_put(&b->bytes, node);
        return;
    }
    struct operand *right = (struct operand *)(b->operands.data + b->operands.len) - 1;
    if (node->kind == TS_NOT) {
        if (!right->is_gap)
            tsquery_put(&b->bytes, node);
        return;
    }
    struct operand *left = right - 1;
    b->operands.len -= sizeof *right;
    if (left->is_gap || right->is_gap) {
        *left = close_gap(*left, *right, node);
        return;
    }
    struct ts_node longer = *node;
    longer.distance = (uint16_t)add_places(left->after, node->distance, right->before);
    tsquery_put(&b->bytes, &longer);
    *left = node->kind == TS_PHRASE ? (struct operand){false, left->before, right->after}
                                    : (struct operand){0};
}

int tsquery_end(int rc, struct tsquery_builder *b, struct datum *out, struct err *err)
{
    buf_done(&b->operands);
    return form_finish(rc ? rc : tsquery_check_size(&b->bytes, err), &b->bytes, b->arena, out, err);
}
