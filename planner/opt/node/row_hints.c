/* row_hints.c: parsing and lookup of row count hints. */
#include "planner/opt/node/row_hints.h"

#include <math.h>

#include "planner/cost/choice.h"
#include "planner/opt/node/opt.h"

static bool read_number(const char **at, uint64_t most, uint64_t *out)
{
    const char *start = *at;
    for (*out = 0; **at >= '0' && **at <= '9' && *out <= most; ++*at)
        *out = *out * 10 + (uint64_t)(**at - '0');
    return *at > start && *out <= most;
}

static bool read_entry(const char **at, uint64_t *set, uint64_t *rows)
{
    const uint64_t rows_max = (uint64_t)1 << 53;
    uint64_t rel;
    *set = 0;
    while (read_number(at, ROW_HINTS_RELS_MAX - 1, &rel) && (**at == '+' || **at == '=')) {
        *set |= (uint64_t)1 << rel;
        if (*(*at)++ == '=')
            return read_number(at, rows_max, rows) && (!**at || **at == ' ');
    }
    return false;
}

int row_hints_parse(const char *text, struct row_hints *out, struct err *err)
{
    for (out->n = 0;; out->n++) {
        uint64_t set, rows;
        while (*text == ' ')
            text++;
        if (!*text)
            return 0;
        if (out->n == ROW_HINTS_SETS_MAX || !read_entry(&text, &set, &rows))
            return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                           "EXPLAIN option ROWS requires up to %d counts like '0=120 0+2=4500'",
                           ROW_HINTS_SETS_MAX);
        out->of[out->n].set = set;
        out->of[out->n].rows = fmax((double)rows, 1);
    }
}

static const struct row_hints *given_to(const struct planner *p)
{
    return p->opt->judge ? p->opt->judge->given : NULL;
}

int row_hints_set_of(const struct planner *p, uint32_t rel, uint64_t *set, struct err *err)
{
    *set = 0;
    if (!given_to(p))
        return 0;
    if (rel >= ROW_HINTS_RELS_MAX)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "EXPLAIN (ROWS) or (SETS) of more than %d relations is not supported",
                       ROW_HINTS_RELS_MAX);
    *set = (uint64_t)1 << rel;
    return 0;
}

double row_hints_rows_or(const struct planner *p, uint64_t set, double estimated)
{
    const struct row_hints *given = given_to(p);
    for (uint32_t i = given ? given->n : 0; i-- > 0;)
        if (given->of[i].set == set)
            return given->of[i].rows;
    return estimated;
}

static bool is_counting(const struct planner *p)
{
    return given_to(p) && given_to(p)->counts;
}

void row_hints_describe(const struct planner *p, const struct pnode *n, struct buf *details)
{
    if (!n->set || !is_counting(p))
        return;
    buf_put_text(details, details->len ? "\nSet: " : "Set: ");
    for (uint64_t rest = n->set; rest; rest &= rest - 1)
        buf_printf(details, "%s%d", rest == n->set ? "" : "+", __builtin_ctzll(rest));
}

struct pnode *row_hints_block_key_filter(struct planner *p, struct pnode *n)
{
    if (n->kind != PLAN_OP_HASH_JOIN || !is_counting(p))
        return n;
    n = arena_memdup(p->arena, n, sizeof *n);
    n->child[0] = node_new(p, PLAN_OP_LIMIT, n->child[0], NULL);
    node_price(p, n->child[0]);
    return n;
}
