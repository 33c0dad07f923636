/* tsquery_io.c: text and binary input and output for tsquery, and its sort order. */
#include "base/runtime/compute.h"
#include "types/type/module/tsquery.h"

enum { OPENED = 5 }; /* A pseudo-kind, in addition to enum ts_kind, for an opening parenthesis. */
static const uint8_t precedence[] = {[TS_LEXEME] = 5, [TS_NOT] = 4, [TS_PHRASE] = 3,
                                     [TS_AND] = 2,    [TS_OR] = 1,  [OPENED] = 0};

/* ---- parsing, with a stack of pending operators (shunting-yard algorithm) ---- */

struct reading {
    const struct type_module_input *in;
    const struct tsquery_words *words;
    const char *p, *end;
    struct tsquery_builder query;
    struct buf waiting, word;
};

static void release(struct reading *r, uint8_t min_precedence)
{
    for (; r->waiting.len; compute_tick(1)) {
        const struct ts_node *top = (struct ts_node *)(r->waiting.data + r->waiting.len) - 1;
        if (precedence[top->kind] < min_precedence)
            return;
        tsquery_add(&r->query, top);
        r->waiting.len -= sizeof *top;
    }
}

static int read_operand(struct reading *r, struct err *err)
{
    if (strchr(":&|)<", *r->p))
        return ts_syntax_error(r->in, err);
    int rc = ts_read_word(r->in, &r->p, ":!&|()<", &r->word, err);
    if (rc)
        return rc;
    struct ts_node word = {.text = r->word.data, .len = (uint16_t)r->word.len};
    if (r->p < r->end && *r->p == ':') {
        while (++r->p < r->end && (*r->p == '*' || ts_weight_of(*r->p) >= 0) &&
               !compute_byte((size_t)(r->end - r->p))) {
            word.prefix |= *r->p == '*';
            word.weights |= *r->p == '*' ? 0 : 1 << ts_weight_of(*r->p);
        }
    }
    if (r->words)
        return r->words->add(r->words->ctx, &r->query, &word, err);
    tsquery_add(&r->query, &word);
    return 0;
}

/* Parses the rest of a phrase operator such as <-> or <3>. The "<" has already been consumed. */
static int read_distance(struct reading *r, uint16_t *out, struct err *err)
{
    const char *start = r->p;
    uint32_t distance = r->p < r->end && *r->p == '-';
    if (distance)
        r->p++;
    else
        for (r->p = form_skip_signs(r->p, r->end, "0");
             r->p < r->end && form_is_digit(*r->p) && distance <= TS_DISTANCE_MAX; r->p++)
            distance = distance * 10 + (uint32_t)(*r->p - '0');
    if (distance > TS_DISTANCE_MAX)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "distance in phrase operator must be an integer value between zero and %d "
                       "inclusive",
                       TS_DISTANCE_MAX);
    *out = (uint16_t)distance;
    return r->p > start && r->p < r->end && *r->p++ == '>' ? 0 : ts_syntax_error(r->in, err);
}

static int read_operator(struct reading *r, bool *wants_operand, struct err *err)
{
    char c = *r->p++;
    if (c == ')') {
        release(r, precedence[TS_OR]);
        if (!r->waiting.len)
            return ts_syntax_error(r->in, err);
        r->waiting.len -= sizeof(struct ts_node);
        return 0;
    }
    struct ts_node node = {.kind = c == '&' ? TS_AND : c == '|' ? TS_OR : TS_PHRASE};
    int rc = c == '<'                 ? read_distance(r, &node.distance, err)
             : node.kind == TS_PHRASE ? ts_syntax_error(r->in, err)
                                      : 0;
    release(r, precedence[node.kind]);
    buf_put(&r->waiting, &node, sizeof node);
    *wants_operand = true;
    return rc;
}

int tsquery_read(const struct type_module_input *in, const struct tsquery_words *words,
                 struct datum *out, struct err *err)
{
    struct reading r = {in, words, in->text, in->text + in->len, tsquery_begin(in->arena)};
    bool wants_operand = true;
    int rc = 0;
    while (!rc && r.p < r.end) {
        if (form_is_space(*r.p)) {
            r.p++;
        } else if (!wants_operand) {
            rc = read_operator(&r, &wants_operand, err);
        } else if (*r.p == '!' || *r.p == '(') {
            struct ts_node node = {.kind = *r.p++ == '!' ? TS_NOT : OPENED};
            buf_put(&r.waiting, &node, sizeof node);
        } else {
            rc = read_operand(&r, err);
            wants_operand = false;
        }
        if (!rc)
            rc = type_check_room(in->arena, r.waiting.len + r.query.bytes.len, err);
    }
    if (!rc && wants_operand && r.waiting.len)
        rc = err_set(err, ERR_SYNTAX_ERROR, "no operand in tsquery: \"%.*s\"", err_shown(in->len),
                     in->text);
    if (!rc)
        release(&r, precedence[TS_OR]);
    if (!rc && r.waiting.len)
        rc = ts_syntax_error(in, err);
    buf_done(&r.waiting);
    buf_done(&r.word);
    return tsquery_end(rc, &r.query, out, err);
}

static int tsquery_in(const struct type_module_input *in, struct datum *out, struct err *err)
{
    return tsquery_read(in, NULL, out, err);
}

/* ---- printing -------------------------------------------------------------------------------- */

struct visit {
    uint32_t node;
    uint8_t step; /* 0 before the node's operands, 1 between them, and 2 after them. */
    bool enclosed;
};

static void put_node(const struct ts_node *node, struct buf *out)
{
    static const char *const signs[] = {"", "!", " & ", " | ", " <-> "};
    if (node->kind == TS_PHRASE && node->distance != 1) {
        buf_printf(out, " <%u> ", node->distance);
    } else if (node->kind != TS_LEXEME) {
        buf_put_text(out, signs[node->kind]);
    } else {
        ts_put_word(node->text, node->len, out);
        buf_put(out, ":*", node->prefix ? 2 : node->weights != 0);
        for (int weight = 3; weight >= 0; weight--)
            buf_put(out, &"DCBA"[weight], node->weights >> weight & 1);
    }
}

static int tsquery_out(const struct type_env *env, uint32_t type, const struct datum *value,
                       struct buf *out, struct err *err)
{
    struct arena arena;
    arena_init(&arena, NULL);
    struct tsquery q = tsquery_open(&value->u.bytes, &arena);
    struct visit *path = arena_array(&arena, struct visit, q.n + 1);
    path[0].node = q.n - 1;
    for (uint32_t depth = q.n > 0; depth && !compute_over(1);) {
        struct visit *at = &path[depth - 1];
        const struct ts_node *node = &q.nodes[at->node];
        uint8_t step = at->step++;
        if (step == 1)
            put_node(node, out);
        else if (at->enclosed)
            buf_put_text(out, step ? " )" : "( ");
        if (step == 2) {
            depth--;
        } else if (node->kind > (step ? TS_LEXEME : TS_NOT)) {
            uint32_t operand = step ? node->right : node->left;
            uint8_t kind = q.nodes[operand].kind;
            bool regroups = step && kind == TS_PHRASE && node->kind == TS_PHRASE;
            path[depth++] =
                (struct visit){operand, 0, precedence[kind] < precedence[node->kind] || regroups};
        }
    }
    arena_done(&arena);
    return 0;
}

/* ---- binary format: the node count, then the nodes in reverse order ---- */

enum { WIRE_LEXEME = 1, WIRE_OPERATOR = 2 };

static int refuse_wire(struct err *err)
{
    return err_set(err, ERR_INVALID_BINARY_REPRESENTATION, "malformed tsquery");
}

static int recv_node(const struct type_module_input *in, struct buf_reader *r, struct ts_node *node,
                     struct err *err)
{
    uint8_t what = buf_take_u8(r);
    if (what != WIRE_LEXEME) {
        node->kind = buf_take_u8(r);
        node->distance = node->kind == TS_PHRASE ? buf_take_be16(r) : 0;
        bool known = what == WIRE_OPERATOR && node->kind >= TS_NOT && node->kind <= TS_PHRASE;
        return known && node->distance <= TS_DISTANCE_MAX ? 0 : refuse_wire(err);
    }
    struct ts_lexeme word = {0};
    node->weights = buf_take_u8(r);
    node->prefix = buf_take_u8(r) != 0;
    int rc = node->weights > 15 ? refuse_wire(err) : ts_recv_word(in, r, &word, err);
    node->text = word.text;
    node->len = (uint16_t)word.len;
    return rc;
}

static int tsquery_recv(const struct type_module_input *in, struct buf_reader *r, struct datum *out,
                        struct err *err)
{
    uint32_t n = buf_take_be32(r), lacking = n > 0;
    if (n > TS_NODES_MAX || n > in->len)
        return refuse_wire(err);
    struct ts_node *nodes = arena_array(in->arena, struct ts_node, n + 1);
    for (uint32_t i = 0; i < n; i++) {
        int rc = lacking ? recv_node(in, r, &nodes[i], err) : refuse_wire(err);
        if (rc)
            return rc;
        lacking += (uint32_t)(nodes[i].kind > TS_NOT) - (nodes[i].kind == TS_LEXEME);
    }
    struct buf bytes = compute_buf();
    while (n)
        tsquery_put(&bytes, &nodes[--n]);
    return form_finish(lacking ? refuse_wire(err) : 0, &bytes, in->arena, out, err);
}

static int tsquery_send(const struct type_env *env, uint32_t type, const struct datum *value,
                        struct buf *out, struct err *err)
{
    struct arena arena;
    arena_init(&arena, NULL);
    struct tsquery q = tsquery_open(&value->u.bytes, &arena);
    int rc = 0;
    buf_put_be32(out, q.n);
    for (uint32_t i = q.n; !rc && i-- > 0 && !compute_over(1);) {
        const struct ts_node *node = &q.nodes[i];
        buf_put_u8(out, node->kind == TS_LEXEME ? WIRE_LEXEME : WIRE_OPERATOR);
        buf_put_u8(out, node->kind == TS_LEXEME ? node->weights : node->kind);
        if (node->kind == TS_PHRASE)
            buf_put_be16(out, node->distance);
        if (node->kind != TS_LEXEME)
            continue;
        buf_put_u8(out, node->prefix);
        rc = form_send_text(env, node->text, node->len, out, err);
        buf_put_u8(out, 0);
    }
    arena_done(&arena);
    return rc;
}

/* ---- sort order as in PostgreSQL: by size, then nodes, ignoring weights and prefixes ---- */

uint32_t ts_legacy_crc(const uint8_t *text, uint32_t len)
{
    uint32_t sum = UINT32_MAX;
    for (uint32_t i = 0; i < len; i++) {
        uint32_t entry = sum >> 24 ^ text[i];
        for (int bit = 0; bit < 8; bit++)
            entry = entry >> 1 ^ (entry & 1 ? 0xedb88320 : 0);
        sum = entry ^ sum << 8;
    }
    return ~sum;
}

static void tsquery_key_append(const struct bytes_view *v, struct buf *out)
{
    struct arena arena;
    arena_init(&arena, NULL);
    struct tsquery q = tsquery_open(v, &arena);
    uint32_t bytes = 0;
    for (uint32_t i = 0; i < q.n; i++)
        bytes += q.nodes[i].kind == TS_LEXEME ? q.nodes[i].len + 1 : 0;
    buf_put_be32(out, q.n);
    buf_put_be32(out, bytes);
    for (uint32_t i = q.n; i-- > 0 && !compute_over(1 + q.nodes[i].len / 8);) {
        const struct ts_node *node = &q.nodes[i];
        buf_put_u8(out, TS_PHRASE - node->kind);
        buf_put_be32(out, node->kind == TS_LEXEME ? ts_legacy_crc(node->text, node->len) ^ INT32_MAX
                                                  : ~node->distance);
        buf_put(out, node->text, node->len);
        buf_put_u8(out, 0);
    }
    arena_done(&arena);
}

const struct type_module tsquery_form = {.in = tsquery_in,
                                         .out = tsquery_out,
                                         .recv = tsquery_recv,
                                         .send = tsquery_send,
                                         .key_append = tsquery_key_append};
