/* recursion.c: validates WITH RECURSIVE. It orders the queries by their dependencies and checks
 * where a query may refer to itself, following PostgreSQL's parser/parse_cte.c. */
#include <string.h>

#include "planner/bind/binder.h"

/* ---- references in FROM ---- */

struct mention {
    const char *name;
    struct ast_node *at;
};

static const char *name_of(const struct ast_list *ctes, uint32_t i)
{
    return ast_to(common_table_expr, ctes->items[i])->name;
}

static struct ast_node *query_of(const struct ast_list *ctes, uint32_t i)
{
    return ast_to(common_table_expr, ctes->items[i])->query;
}

/* Returns true if `node` is a SELECT whose own WITH clause redefines `name`. */
static bool hides(const struct ast_node *node, const char *name)
{
    const struct ast_with_clause *with =
        ast_is(select_stmt, node) ? ast_to(select_stmt, node)->with : NULL;
    for (uint32_t i = 0; with && i < ast_count(with->ctes); i++)
        if (strcmp(name_of(with->ctes, i), name) == 0)
            return true;
    return false;
}

static bool is_mention(const struct ast_node *node, const char *name)
{
    return ast_is(range_var, node) && !ast_to(range_var, node)->schema &&
           strcmp(ast_to(range_var, node)->name, name) == 0;
}

static int find_mention(struct ast_node *node, void *arg)
{
    struct mention *m = arg;
    if (hides(node, m->name))
        return 1;
    if (!is_mention(node, m->name))
        return 0;
    m->at = node;
    return -1;
}

static struct ast_node *first_mention(struct binder *b, struct ast_node *query, const char *name)
{
    struct mention m = {.name = name};
    ast_walk(query, b->arena, find_mention, &m);
    return m.at;
}

bool recursion_mentions(struct binder *b, struct ast_node *query, const char *name)
{
    return first_mention(b, query, name) != NULL;
}

/* ---- dependency order ---- */

struct need {
    uint32_t query, other; /* Positions in the WITH list: `query` refers to `other`. */
};

struct needs {
    struct binder *b;
    const struct ast_list *ctes;
    /* The query being examined, and the index in `items` of its first dependency. */
    uint32_t at, first;
    struct need *items;
    uint32_t n, cap;
};

static int add_needs(struct ast_node *node, void *arg)
{
    struct needs *s = arg;
    for (uint32_t i = 0; ast_is(range_var, node) && i < ast_count(s->ctes); i++) {
        bool known = i == s->at || !is_mention(node, name_of(s->ctes, i));
        for (uint32_t k = s->first; k < s->n && !known; k++)
            known = s->items[k].other == i;
        if (known || !recursion_mentions(s->b, query_of(s->ctes, s->at), name_of(s->ctes, i)))
            continue;
        s->items = bind_grow(s->b, s->items, s->n, &s->cap, sizeof *s->items);
        s->items[s->n++] = (struct need){s->at, i};
    }
    return 0;
}

#define PLACED UINT32_MAX

/* Returns the position of the first query that has no unresolved dependencies, or `n` if there is
 * none. */
static uint32_t first_ready(const uint32_t *waits, uint32_t n)
{
    uint32_t i = 0;
    while (i < n && waits[i])
        i++;
    return i;
}

int recursion_order(struct binder *b, const struct ast_with_clause *with,
                    const struct ast_common_table_expr ***out, struct err *err)
{
    uint32_t n = ast_count(with->ctes), *waits = arena_array(b->arena, uint32_t, n + 1);
    struct needs needs = {.b = b, .ctes = with->ctes};
    for (needs.at = 0; with->recursive && needs.at < n; needs.at++) {
        needs.first = needs.n;
        ast_walk(query_of(with->ctes, needs.at), b->arena, add_needs, &needs);
        waits[needs.at] = needs.n - needs.first;
    }
    *out = arena_array(b->arena, const struct ast_common_table_expr *, n + 1);
    for (uint32_t done = 0; done < n; done++) {
        uint32_t next = first_ready(waits, n);
        if (next == n) {
            for (next = 0; waits[next] == PLACED; next++)
                ;
            err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                    "mutual recursion between WITH items is not implemented");
            return bind_error(b, with->ctes->items[next], err);
        }
        (*out)[done] = ast_to(common_table_expr, with->ctes->items[next]);
        waits[next] = PLACED;
        for (uint32_t i = 0; i < needs.n; i++)
            waits[needs.items[i].query] -= needs.items[i].other == next;
    }
    return 0;
}

/* ---- where a query may refer to itself ---- */

struct places {
    struct binder *b;
    const char *name;
    uint32_t n;
    struct err *err;
    int rc;
};

static int refuse(struct places *p, const struct ast_node *at, const char *where)
{
    err_set(p->err, ERR_INVALID_RECURSION, "recursive reference to query \"%s\" must not appear %s",
            p->name, where);
    p->rc = bind_error(p->b, at, p->err);
    return -1;
}

static int refuse_within(struct places *p, struct ast_node *part, const char *where)
{
    const struct ast_node *at = part ? first_mention(p->b, part, p->name) : NULL;
    return at ? refuse(p, at, where) : 0;
}

static int check_set(struct places *p, const struct ast_select_stmt *stmt)
{
    int rc = 0;
    bool except = stmt->setop == AST_SETOP_EXCEPT;
    if (!except && stmt->setop != AST_SETOP_INTERSECT)
        return 0;
    for (uint32_t i = except && !stmt->all; rc == 0 && i < ast_count(stmt->arms); i++)
        if (except || stmt->all)
            rc = refuse_within(p, stmt->arms->items[i],
                               except ? "within EXCEPT" : "within INTERSECT");
    return rc;
}

static int check_place(struct ast_node *node, void *arg)
{
    struct places *p = arg;
    if (hides(node, p->name))
        return 1;
    if (is_mention(node, p->name))
        return ++p->n > 1 ? refuse(p, node, "more than once") : 0;
    if (ast_is(sub_link, node))
        return refuse_within(p, ast_to(sub_link, node)->query, "within a subquery");
    if (ast_is(func_call, node) && ast_to(func_call, node)->form == AST_FORM_JSON)
        return refuse_within(p, node, "within a subquery");
    if (ast_is(select_stmt, node))
        return check_set(p, ast_to(select_stmt, node));
    if (!ast_is(join_expr, node))
        return 0;
    const struct ast_join_expr *j = ast_to(join_expr, node);
    int rc = 0;
    if (j->kind == AST_JOIN_LEFT || j->kind == AST_JOIN_FULL)
        rc = refuse_within(p, j->right, "within an outer join");
    if (rc == 0 && (j->kind == AST_JOIN_RIGHT || j->kind == AST_JOIN_FULL))
        rc = refuse_within(p, j->left, "within an outer join");
    return rc;
}

int recursion_check(struct binder *b, const struct ast_common_table_expr *def, struct err *err)
{
    const struct ast_select_stmt *stmt =
        ast_is(select_stmt, def->query) ? ast_to(select_stmt, def->query) : NULL;
    if (!stmt || stmt->setop != AST_SETOP_UNION) {
        err_set(err, ERR_INVALID_RECURSION,
                "recursive query \"%s\" does not have the form non-recursive-term UNION [ALL] "
                "recursive-term",
                def->name);
        return bind_error(b, &def->node, err);
    }
    struct places p = {.b = b, .name = def->name, .err = err};
    uint32_t last = ast_count(stmt->arms) - 1;
    for (uint32_t i = 0; i < last; i++)
        if (refuse_within(&p, stmt->arms->items[i], "within its non-recursive term"))
            return p.rc;
    if (ast_walk(stmt->arms->items[last], b->arena, check_place, &p) < 0)
        return p.rc;
    const char *what = stmt->order_by  ? "ORDER BY"
                       : stmt->offset  ? "OFFSET"
                       : stmt->limit   ? "LIMIT"
                       : stmt->locking ? "FOR UPDATE/SHARE"
                                       : NULL;
    return what ? err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                          "%s in a recursive query is not implemented", what)
                : 0;
}

struct ast_node *recursion_start(struct binder *b, const struct ast_select_stmt *stmt)
{
    uint32_t n = ast_count(stmt->arms) - 1;
    if (n == 1)
        return stmt->arms->items[0];
    struct ast_select_stmt *start = ast_new(b->arena, select_stmt);
    start->node = stmt->node;
    start->setop = stmt->setop;
    start->all = stmt->all;
    for (uint32_t i = 0; i < n; i++)
        start->arms = ast_list_add(b->arena, start->arms, stmt->arms->items[i]);
    return &start->node;
}
