#include "types/search/query_rewrite.h"

#include <stdlib.h>

#include "base/runtime/compute.h"
#include "base/runtime/stack.h"

/* DEPTH_MAX bounds every recursion in this file. Beyond SHALLOW_DEPTH, the work starts again on a
 * stack of its own. */
enum { SHALLOW_DEPTH = 100, DEPTH_MAX = 20000, LEVEL_STACK_BYTES = 1024 };
enum { RESULT_BYTES_MAX = 4 << 20 };

/* A lexeme, or an operator with its operands from right to left. An empty term has no node. */
struct term {
    const struct ts_node *node;
    struct term *operands;
    uint32_t count;
    int32_t crc;
    bool is_substitute;
};

struct rewrite {
    struct arena arena;
    const struct bytes_view *query_bytes, *target_bytes, *substitute_bytes;
    struct buf *out;
    uint32_t depth_max;
    bool is_too_deep;
    /* PostgreSQL sorts the substitute only where it replaces a subset of operands. */
    struct term target, substitute, sorted_substitute;
};

enum { MERGED = 1, SORTED = 2 };

static int compare_terms(const void *left, const void *right)
{
    const struct term *a = left, *b = right;
    compute_tick(1 + a->node->len / 64);
    if (a->node->kind != b->node->kind)
        return b->node->kind - a->node->kind;
    if (a->count != b->count)
        return a->count > b->count ? -1 : 1;
    if (a->crc != b->crc)
        return a->crc > b->crc ? -1 : 1;
    if (!a->count)
        return ts_compare_text(a->node->text, a->node->len, b->node->text, b->node->len);
    int order = 0;
    for (uint32_t i = 0; !order && i < a->count; i++)
        order = compare_terms(&a->operands[i], &b->operands[i]);
    return order ? order : b->node->distance - a->node->distance;
}

static struct term build_term(struct rewrite *r, const struct tsquery *q, uint32_t root, int form,
                              uint32_t depth)
{
    const struct ts_node *top = &q->nodes[root];
    struct term term = {top, .crc = (int32_t)ts_legacy_crc(top->text, top->len)};
    bool is_commutative = top->kind == TS_AND || top->kind == TS_OR;
    struct buf pending = {0}, operands = {0};
    compute_tick(4 + top->len);
    r->is_too_deep |= depth > r->depth_max;
    if (top->kind == TS_LEXEME || r->is_too_deep)
        return term;
    for (buf_put_le32(&pending, root); pending.len;) {
        pending.len -= sizeof root;
        uint32_t at = load_le32(pending.data + pending.len);
        if (at == root || ((form & MERGED) && is_commutative && q->nodes[at].kind == top->kind)) {
            if (top->kind != TS_NOT)
                buf_put_le32(&pending, q->nodes[at].left);
            buf_put_le32(&pending, q->nodes[at].right);
        } else {
            struct term operand = build_term(r, q, at, form, depth + 1);
            buf_put(&operands, &operand, sizeof operand);
            term.count++;
        }
    }
    term.operands = arena_memdup(&r->arena, operands.data, operands.len);
    buf_done(&pending);
    buf_done(&operands);
    if ((form & SORTED) && is_commutative && !r->is_too_deep)
        qsort(term.operands, term.count, sizeof term, compare_terms);
    return term;
}

/* A long query is always merged, so that a list of alternatives does not count as depth. */
static struct term read_term(struct rewrite *r, const struct bytes_view *bytes, int form)
{
    struct tsquery q = tsquery_open(bytes, &r->arena);
    return q.n ? build_term(r, &q, q.n - 1, q.n > SHALLOW_DEPTH ? form | MERGED : form, 0)
               : (struct term){0};
}

/* Replaces the target's operands among those of `term`, if all of them are there. */
static void replace_subset(struct rewrite *r, struct term *term)
{
    struct term *rest = arena_array(&r->arena, struct term, term->count);
    uint32_t matched = 0, kept = 0;
    for (uint32_t i = 0; i < term->count; i++) {
        if (matched < r->target.count &&
            compare_terms(&term->operands[i], &r->target.operands[matched]) == 0)
            matched++;
        else
            rest[kept++] = term->operands[i];
    }
    if (matched < r->target.count)
        return;
    if (r->substitute.node)
        rest[kept++] = r->sorted_substitute;
    qsort(rest, kept, sizeof *rest, compare_terms);
    term->operands = rest;
    term->count = kept;
}

static struct term replace(struct rewrite *r, struct term term)
{
    if (term.is_substitute || compute_over(1))
        return term;
    if (compare_terms(&term, &r->target) == 0)
        return r->substitute;
    if (!term.count)
        return term;
    if (term.node->kind == r->target.node->kind && term.count > r->target.count)
        replace_subset(r, &term);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < term.count; i++) {
        term.operands[kept] = replace(r, term.operands[i]);
        kept += term.operands[kept].node != NULL;
    }
    term.count = kept;
    return kept > 1 || (kept && term.node->kind == TS_NOT) ? term : term.operands[0];
}

/* Writes the operands in the order that PostgreSQL shows, in which the first two come last. */
static void write_term(const struct term *term, struct buf *out)
{
    if (!term->node || out->len > RESULT_BYTES_MAX || compute_over(1 + term->count))
        return;
    for (uint32_t i = 2; i < term->count; i++)
        write_term(&term->operands[i], out);
    for (uint32_t i = term->count < 2 ? term->count : 2; i--;)
        write_term(&term->operands[i], out);
    for (uint32_t i = 1; i == 1 || i < term->count; i++)
        tsquery_put(out, term->node);
}

/* Writes nothing if a query is too deep. Always returns 0. */
static int run_rewrite(void *arg)
{
    struct rewrite *r = arg;
    r->is_too_deep = false;
    struct term root = read_term(r, r->query_bytes, MERGED | SORTED);
    r->target = read_term(r, r->target_bytes, MERGED | SORTED);
    r->substitute = read_term(r, r->substitute_bytes, 0);
    r->sorted_substitute = read_term(r, r->substitute_bytes, SORTED);
    r->substitute.is_substitute = r->sorted_substitute.is_substitute = true;
    if (r->is_too_deep)
        return 0;

    if (root.node && r->target.node)
        root = replace(r, root);
    write_term(&root, r->out);
    return 0;
}

int query_rewrite_apply(const struct bytes_view *query, const struct bytes_view *target,
                        const struct bytes_view *substitute, struct mem_account *account,
                        struct buf *out, struct err *err)
{
    struct rewrite r = {.query_bytes = query,
                        .target_bytes = target,
                        .substitute_bytes = substitute,
                        .out = out,
                        .depth_max = SHALLOW_DEPTH};
    arena_init(&r.arena, account);
    int rc = run_rewrite(&r);
    if (r.is_too_deep) {
        r.depth_max = DEPTH_MAX;
        rc = stack_call_sized((size_t)DEPTH_MAX * LEVEL_STACK_BYTES, run_rewrite, &r, err);
    }
    arena_done(&r.arena);

    if (rc)
        return rc;
    if (r.is_too_deep)
        return err_set(err, ERR_STATEMENT_TOO_COMPLEX,
                       "cannot rewrite a tsquery that is nested more than %d levels deep",
                       DEPTH_MAX);
    if (out->len > RESULT_BYTES_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "tsquery is too large");
    return compute_check(1, err) ? err->code : tsquery_check_size(out, err);
}
