/* bind_inline.c: inlines SQL functions whose body is a single expression, as PostgreSQL does.
 *
 * An inlined body is evaluated on whole batches, can run on any node, and can use indexes for its
 * comparisons.
 */
#include "planner/bind/bind_inline.h"

#include <string.h>

#include "base/config/optimization.h"
#include "parser/parser.h"
#include "planner/bind/bind_access.h"
#include "planner/bind/bind_routine.h"
#include "planner/bind/coerce_user.h"
#include "planner/bind/collate.h"
#include "planner/bind/collate_int.h"
#include "planner/bind/stored_context.h"
#include "planner/bind/variable.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/extension_seal.h"
#include "planner/catalog/stored_tree.h"
#include "types/stored/stored_name.h"

enum { SOURCE_BYTES_MAX = 4000, NESTING_MAX = 16 };

static bool is_plain(const struct cat_function *f)
{
    bool plain = f->kind == PROKIND_FUNCTION && f->language == LANGUAGE_SQL && !f->returns_set &&
                 !f->security_definer && !f->n_settings;
    for (const struct cat_param *p = f->params; p < f->params + f->n_params; p++)
        plain &= p->mode == 'i' || p->mode == 'v';
    return plain;
}

struct naming {
    const struct cat_object *function;
    bool is_simple;
};

/* Returns the position of the parameter that `names` refers to, or -1 if there is none. The name
 * may be qualified with the function's name. */
static int32_t find_param(const struct cat_object *function, const struct ast_list *names)
{
    const struct cat_function *f = function->function;
    const char *qualifier = stored_tree_body_casts(f) ? stored_name_routine : function->name;
    uint32_t n = ast_count(names);
    if (n > 2 || !ast_is(string, names->items[n - 1]) ||
        (n == 2 && strcmp(ast_string_at(names, 0), qualifier) != 0))
        return -1;
    for (uint32_t i = 0; i < f->n_params; i++)
        if (f->params[i].name && strcmp(f->params[i].name, ast_string_at(names, n - 1)) == 0)
            return (int32_t)i;
    return -1;
}

static int number_params(struct ast_node *node, void *arg)
{
    static_assert(sizeof(struct ast_param_ref) <= sizeof(struct ast_column_ref), "it fits");
    struct naming *w = arg;
    int32_t at =
        ast_is(column_ref, node) ? find_param(w->function, ast_to(column_ref, node)->fields) : -1;
    if (at >= 0) {
        node->tag = AST_param_ref;
        ast_to(param_ref, node)->number = at + 1;
    }
    w->is_simple &= !ast_is(column_ref, node) && !ast_is(select_stmt, node) &&
                    !(ast_is(param_ref, node) &&
                      ast_to(param_ref, node)->number > w->function->function->n_params);
    return 0;
}

/* Parses the function's body and returns its only expression, with parameter names replaced by $1,
 * $2 and so on. Returns NULL unless the body is a SELECT of one simple expression with no other
 * clauses. */
static const struct ast_node *read_body(struct binder *b, const struct cat_object *function)
{
    const char *source = function->function->source;
    struct parse_result parsed;
    struct err ignored;
    if (parse_sql(source, strlen(source), b->arena, NULL, &parsed, &ignored) || parsed.count != 1 ||
        !ast_is(select_stmt, parsed.statements[0].node))
        return NULL;
    const struct ast_select_stmt *select = ast_to(select_stmt, parsed.statements[0].node);
    struct ast_select_stmt bare = {.node = select->node, .targets = select->targets};
    if (ast_count(select->targets) != 1 || !ast_equal(&bare.node, &select->node, b->arena))
        return NULL;
    struct ast_node *value = ast_to(res_target, select->targets->items[0])->val;
    struct naming w = {function, true};
    ast_walk(value, b->arena, number_params, &w);
    return w.is_simple ? value : NULL;
}

/* Describes the parameters of a call as variables, so that the body sees their domains. */
static struct planner_variables *describe_params(struct binder *b, const struct expr *e)
{
    struct planner_variables *all = arena_new(b->arena, struct planner_variables);
    struct routine_call call;
    if (!routine_call_of(e, b->arena, &call))
        return all;
    const struct cat_function *f = catalog_view_object(b->view, call.oid)->function;
    all->routine_owner = catalog_view_object(b->view, call.oid)->owner;
    all->is_of_standard_body = f->sql_body;
    all->stored_casts = stored_tree_body_casts(f);
    all->n = call.n_params;
    all->items = arena_array(b->arena, struct planner_variable, all->n + 1);
    for (uint32_t i = 0; i < all->n; i++) {
        all->items[i].param = i;
        all->items[i].domain = catalog_domain(b->view, call.types[i]) ? call.types[i] : 0;
    }
    return all;
}

static int inline_constant(struct binder *b, const struct cat_object *function, struct expr **call,
                           struct err *err);

/* Binds the function's body in a separate binder, `inner`, whose parameters have the types of the
 * call's arguments. Returns NULL if the body cannot be inlined. Errors are ignored here because the
 * ordinary call reports them at execution time. With `has_constants`, calls of functions that only
 * return a constant are inlined as well. */
static struct expr *bind_body(struct binder *b, const struct ast_node *value,
                              const struct expr *call, bool has_constants, struct binder *inner)
{
    struct planner_options *options = arena_memdup(b->arena, b->opt, sizeof *options);
    struct scope s = {.query = arena_new(b->arena, struct query), .clause = CLAUSE_DEFAULT};
    struct expr *body;
    struct err ignored;
    struct routine_call called;
    options->variables = describe_params(b, call);
    options->sealed_extension =
        routine_call_of(call, b->arena, &called) ? extension_seal_of(b->view, called.oid) : 0;
    options->text = NULL;
    options->env = options->function_env ? options->function_env : options->env;
    *inner = (struct binder){.opt = options,
                             .view = b->view,
                             .arena = b->arena,
                             .check_domain = b->check_domain,
                             .call_cast = b->call_cast,
                             .bind_expr = b->bind_expr,
                             .bind_call = b->bind_call,
                             .inline_call = has_constants ? inline_constant : NULL,
                             .bound_rel = UINT32_MAX,
                             .n_params = call->n_args - 1,
                             .cap_params = call->n_args - 1,
                             .param_types = arena_array(b->arena, uint32_t, call->n_args)};
    for (uint32_t i = 1; i < call->n_args; i++)
        inner->param_types[i - 1] = call->args[i]->type;
    bind_enter_body(inner);
    int rc = bind_expr(inner, &s, value, &body, &ignored);
    if (inner->view_depth) /* The result is converted as in a call, with the current casts. */
        bind_leave_stored(inner, NULL);
    if (rc || inner->refusal || !coerce_possible(body->type, call->type, COERCE_ASSIGNMENT) ||
        coerce_to(inner, body, call->type, -1, COERCE_ASSIGNMENT, &body, &ignored))
        return NULL;
    return body;
}

struct body_usage {
    uint32_t *uses; /* The number of times that the body uses each parameter. */
    bool is_strict; /* True if a null in any subexpression makes the whole body null. */
};

static bool collect_usage(const struct expr *e, void *ctx, bool *stop)
{
    struct body_usage *s = ctx;
    const struct func_info *f = e->op == EXPR_FUNC ? func_info(e->func) : NULL;
    if (e->op == EXPR_PARAM)
        s->uses[e->index]++;
    s->is_strict &= (f && (f->flags & FUNC_STRICT)) || e->op == EXPR_PARAM || e->op == EXPR_CONST ||
                    e->op == EXPR_RELABEL || e->op == EXPR_CAST_IO || e->op == EXPR_NOT;
    return true;
}

/* Returns true if the inlined body would behave exactly like the call, which evaluates each
 * argument once, before the body. */
static bool is_equivalent_to_call(struct binder *b, const struct cat_function *f,
                                  const struct expr *call, const struct expr *body)
{
    struct body_usage s = {arena_array(b->arena, uint32_t, call->n_args), true};
    uint32_t traits = expr_traits(body);
    expr_walk(body, collect_usage, &s);
    /* An expression that needs the session (EXPR_HAS_HOST), including a call of another routine,
     * may check privileges on every call, so it is not inlined. */
    if ((traits & (EXPR_HAS_VOLATILE | EXPR_HAS_HOST)) || (f->strict && !s.is_strict) ||
        (f->volatility == 'i' && (traits & (EXPR_HAS_STABLE | EXPR_HAS_SETTING))))
        return false;
    for (uint32_t i = 1; i < call->n_args; i++) {
        const struct expr *arg = call->args[i];
        uint32_t uses = s.uses[i - 1], its = expr_traits(arg);
        if ((its & (EXPR_HAS_VOLATILE | EXPR_HAS_SRF | EXPR_HAS_SUBQUERY | EXPR_HAS_AGG |
                    EXPR_HAS_WINDOW)) ||
            (uses == 0 && (f->strict || arg->n_args)) || (uses > 1 && arg->n_args > 2))
            return false;
    }
    return true;
}

static struct expr *put_argument(struct expr *e, void *call, struct err *err)
{
    /* The position refers to the function's source, not to the client's statement. */
    e->position = 0;
    return e->op == EXPR_PARAM ? ((struct expr *)call)->args[e->index + 1] : e;
}

/* Gives every argument the collation that its parameter has in the function's body. */
static void spread_collation(struct binder *b, struct expr *e)
{
    struct routine_call call;
    if (!b->collates || !routine_call_of(e, b->arena, &call))
        return;

    /* The parameters of a standard SQL body ignore the collation of the call. */
    bool is_fixed = catalog_view_object(b->view, call.oid)->function->sql_body;
    for (uint32_t i = 1; i < e->n_args; i++) {
        const struct cat_object *domain =
            is_fixed && i <= call.n_params ? catalog_domain(b->view, call.types[i - 1]) : NULL;
        uint32_t collation = domain ? domain->type->base.collation : call.collation;
        if (e->args[i]->collation != collation)
            e->args[i] = collate_declared(b, e->args[i], collation);
    }
}

/* Returns the collation that the arguments of `call` pass on to its result. */
static struct collate_state merge_arguments(struct binder *b, const struct expr *call)
{
    struct collate_state common = {0};
    struct err seen_before;
    for (uint32_t i = 1; i < call->n_args; i++)
        (void)!collate_merge(b, &common, call->args[i], &seen_before);
    for (uint32_t i = 1; common.derivation == COLLATE_NONE && i < call->n_args; i++)
        if (call->args[i]->collation == COLLATION_DEFAULT)
            return collate_from_default(call->type);
    return common;
}

struct source_search {
    const struct expr *call;
    struct collate_state wanted;
    bool is_found;
};

static bool find_source(const struct expr *e, void *ctx, bool *stop)
{
    struct source_search *s = ctx;
    if (e->op == EXPR_PARAM) {
        const struct expr *arg = s->call->args[e->index + 1];
        s->is_found |= arg->collation == s->wanted.oid && arg->derivation == s->wanted.derivation;
    }
    bool is_domain = e->op == EXPR_RELABEL && e->index;
    return collate_of_type(e->type) && !is_domain;
}

/* Returns whether `body` would have the collation `result` if it were written with the arguments of
 * `call` in place of its parameters. */
static bool passes_on(const struct expr *body, const struct expr *call, struct collate_state result)
{
    struct source_search search = {call, result, false};
    if (result.derivation > COLLATE_NONE)
        expr_walk(body, find_source, &search);
    return search.is_found;
}

/* Returns `body` with the collation `result` of the call that it replaces. `is_natural` is the
 * result of passes_on. */
static struct expr *give_collation(struct binder *b, struct expr *body, struct collate_state result,
                                   bool is_natural)
{
    uint32_t collation =
        result.derivation > COLLATE_NONE ? result.oid : collate_of_type(body->type);

    /* The clause distinguishes the body from an equal expression with another collation. It is
     * omitted where possible, because an index does not provide the order of such a clause. */
    body = is_natural ? expr_clone(b->arena, body) : collate_add_clause(b, body, collation);
    collate_set_state(body, result);
    collate_imply_own(body);
    return body;
}

/* Any name that is also the name of a schema counts as a use of it. */
static int check_schema(struct ast_node *node, void *binder)
{
    struct binder *b = binder;
    const char *name = ast_is(range_var, node) ? ast_to(range_var, node)->schema
                       : ast_is(string, node)  ? ast_to(string, node)->text
                                               : NULL;
    uint32_t schema = name ? catalog_view_namespace(b->view, name) : 0;
    if (schema)
        bind_access_schema(b, schema);
    return 0;
}

void bind_inline_check_schemas(struct binder *b, const struct ast_node *body)
{
    ast_walk((struct ast_node *)body, b->arena, check_schema, b);
}

static int inline_constant(struct binder *b, const struct cat_object *function, struct expr **call,
                           struct err *err)
{
    const struct cat_function *f = function->function;
    struct binder inner;
    if (!is_plain(f) || f->n_params || f->volatility != 'i' || bind_domain_of(b, *call) ||
        type_is_record((*call)->type))
        return 0;
    const struct ast_node *value = read_body(b, function);
    struct expr *body = value ? bind_body(b, value, *call, false, &inner) : NULL;
    if (body && !f->sql_body)
        bind_inline_check_schemas(&inner, value);
    if (body && body->op == EXPR_CONST && !inner.refusal && !inner.collates && !inner.n_depends)
        *call = body;
    return 0;
}

int bind_inline_call(struct binder *b, const struct cat_object *function, struct expr **call,
                     struct err *err)
{
    const struct cat_function *f = function->function;
    struct binder inner;
    if (!OPTIMIZATION(function_inlining) || !is_plain(f) || strlen(f->source) > SOURCE_BYTES_MAX ||
        b->records_refs || bind_domain_of(b, *call) || type_is_record((*call)->type) ||
        (*call)->type == TYPE_VOID)
        return 0;
    const struct ast_node *value = read_body(b, function);
    struct expr *body = value ? bind_body(b, value, *call, true, &inner) : NULL;
    if (body && !f->sql_body)
        bind_inline_check_schemas(&inner, value);
    if (!body || inner.refusal || inner.collates || !is_equivalent_to_call(b, f, *call, body))
        return 0;

    bool inherits = collate_of_type((*call)->type);
    struct collate_state result = inherits ? merge_arguments(b, *call) : (struct collate_state){0};
    /* Only a real call can have a collation that is in conflict. */
    if (result.derivation > COLLATE_NONE && !result.oid)
        return 0;

    for (uint32_t i = 0; i < inner.n_depends; i++)
        bind_use(b, inner.depends[i], inner.locks[i]);
    bool is_natural = passes_on(body, *call, result);
    spread_collation(b, *call);
    if (expr_rewrite(b->arena, body, put_argument, *call, &body, err))
        return err->code;
    /* A real call fails only if it is reached. */
    struct err refused;
    if (collate_expr(b, body, &refused))
        return 0;
    bool differs =
        result.derivation > COLLATE_NONE || body->collation != collate_of_type(body->type);
    is_natural |= collate_is_yielding(result) && body->collation == result.oid;
    if (inherits && differs)
        body = give_collation(b, body, result, is_natural);
    *call = bind_as_base(b, body);
    return 0;
}

/* ---- immutability ---- */

struct mutable_search {
    struct binder *b;
    uint32_t depth; /* The number of enclosing function bodies. */
    bool is_found;
};

/* Returns the bound body of the function that `e` calls, or NULL if it cannot stand for the
 * call. */
static const struct expr *find_body(struct binder *b, const struct expr *e)
{
    struct routine_call call;
    struct binder inner;
    const struct cat_object *function =
        routine_call_of(e, b->arena, &call) ? catalog_view_object(b->view, call.oid) : NULL;
    const struct ast_node *value =
        function && is_plain(function->function) ? read_body(b, function) : NULL;
    const struct expr *body = value ? bind_body(b, value, e, false, &inner) : NULL;
    if (!body || (function->function->volatility == 's' && (expr_traits(body) & EXPR_HAS_VOLATILE)))
        return NULL;
    if (!function->function->strict)
        return body;
    struct body_usage usage = {arena_array(b->arena, uint32_t, e->n_args), true};
    expr_walk(body, collect_usage, &usage);
    for (uint32_t i = 0; i + 1 < e->n_args; i++)
        usage.is_strict &= usage.uses[i] > 0;
    return usage.is_strict ? body : NULL;
}

static bool is_immutable(struct binder *b, const struct expr *e, uint32_t depth);

/* Turns the call of a function whose body is immutable into the call of an IMMUTABLE function. */
static struct expr *mark_immutable(struct expr *e, void *arg, struct err *err)
{
    struct mutable_search *search = arg;
    if (search->is_found || e->op != EXPR_FUNC)
        return e;
    if (!catalog_builtin_is_marked_immutable(search->b->view, e->func)) {
        if (!routine_is_caller(e->func) || func_info(e->func)->volatility == 'i')
            return e;
        const struct expr *body = search->depth < NESTING_MAX ? find_body(search->b, e) : NULL;
        search->is_found = !body || !is_immutable(search->b, body, search->depth + 1);
    }
    if (search->is_found)
        return e;
    e = expr_clone(search->b->arena, e);
    e->func = routine_caller(&(struct cat_function){.kind = PROKIND_FUNCTION, .volatility = 'i'});
    return e;
}

static bool is_immutable(struct binder *b, const struct expr *e, uint32_t depth)
{
    struct mutable_search search = {b, depth, false};
    struct expr *marked;
    struct err cancelled;
    return !expr_rewrite(b->arena, (struct expr *)e, mark_immutable, &search, &marked,
                         &cancelled) &&
           !(expr_traits(marked) & (EXPR_HAS_VOLATILE | EXPR_HAS_STABLE));
}

bool bind_inline_is_immutable(struct binder *b, const struct expr *e)
{
    return is_immutable(b, e, 0);
}
