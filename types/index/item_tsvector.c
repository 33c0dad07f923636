/* item_tsvector.c: inverted index keys for tsvector, which are its lexemes. Positions and weights
 * are not indexed, so phrase and weight conditions are rechecked on the rows that contain the
 * lexemes. */
#include "base/runtime/compute.h"
#include "types/index/index_class.h"
#include "types/type/module/tsquery.h"

enum { TAG_LEXEME = 'w' };

static int add_lexemes(uint32_t type, const struct datum *value, struct item_list *out,
                       struct err *err)
{
    for (uint32_t i = 0; i < tsvector_count(&value->u.bytes); i++) {
        struct ts_lexeme lexeme = tsvector_lexeme(&value->u.bytes, i);
        item_add(out, TAG_LEXEME, lexeme.text, lexeme.len);
    }
    return 0;
}

static struct item_search *search_lexeme(const struct ts_node *node, struct arena *arena)
{
    struct bytes_view text = view_of(node->text, node->len);
    struct item_search *s = node->prefix
                                ? item_search_span(arena, TAG_LEXEME, text, text)
                                : item_search_one(arena, TAG_LEXEME, node->text, node->len);
    s->exact = node->weights == 0 && node->len < ITEM_HEAD - 1;
    return s;
}

static uint8_t kind_of(const struct ts_node *node)
{
    return node->kind == TS_PHRASE ? TS_AND : node->kind;
}

/* Per-node state for flattening chains of the same operator, so that a & b & c becomes one
 * three-way intersection. */
struct chain {
    /* The search for this node. Set only if the node is not merged into its parent's chain. */
    struct item_search *search;
    uint32_t n_parts;
    bool goes_on; /* True if the node is merged into its parent's chain. */
};

static struct item_search *join_chain(const struct tsquery *q, const struct chain *chains,
                                      uint32_t root, struct arena *arena)
{
    uint32_t most = chains[root].n_parts, n = 0, n_open = 1;
    struct item_search **parts = arena_array(arena, struct item_search *, most);
    uint32_t *open = arena_array(arena, uint32_t, most + 1);
    bool phrase = false;
    open[0] = root;
    while (n_open) {
        uint32_t at = open[--n_open];
        if (at != root && !chains[at].goes_on) {
            parts[n++] = chains[at].search;
            continue;
        }
        phrase |= q->nodes[at].kind == TS_PHRASE;
        open[n_open++] = q->nodes[at].right;
        open[n_open++] = q->nodes[at].left;
    }
    struct item_search *s =
        item_search_join(arena, q->nodes[root].kind == TS_OR ? ITEM_OR : ITEM_AND, parts, n);
    s->exact &= !phrase;
    return s;
}

static int search_query(const struct item_condition *c, struct item_search **out, struct err *err)
{
    struct tsquery q = tsquery_open(&c->operand.u.bytes, c->arena);
    struct chain *chains = arena_array(c->arena, struct chain, q.n + 1);
    for (uint32_t i = 0; i < q.n; i++) {
        const struct ts_node *node = &q.nodes[i];
        for (int side = 0; side < 2 && node->kind >= TS_AND; side++) {
            uint32_t at = side ? node->right : node->left;
            chains[at].goes_on = kind_of(&q.nodes[at]) == kind_of(node);
            chains[i].n_parts += chains[at].goes_on ? chains[at].n_parts : 1;
        }
    }
    for (uint32_t i = 0; i < q.n; i++) {
        if (q.nodes[i].kind == TS_LEXEME)
            chains[i].search = search_lexeme(&q.nodes[i], c->arena);
        else if (q.nodes[i].kind == TS_NOT)
            chains[i].search = item_search_every(c->arena);
        else if (!chains[i].goes_on)
            chains[i].search = join_chain(&q, chains, i, c->arena);
        compute_tick(1);
    }
    *out = q.n ? chains[q.n - 1].search : item_search_join(c->arena, ITEM_OR, NULL, 0);
    return 0;
}

const struct item_support item_support_tsvector = {" @@ @@@ ", add_lexemes, search_query};
