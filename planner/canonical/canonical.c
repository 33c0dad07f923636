/* canonical.c: binds a stored text in its context and rewrites it into the canonical form. */
#include "planner/canonical/canonical.h"

#include <string.h>

#include "base/runtime/compute.h"
#include "base/runtime/task.h"
#include "parser/parser.h"
#include "planner/bind/bind_dml.h"
#include "planner/bind/coerce_user.h"
#include "planner/bind/stored/bind_rule.h"
#include "planner/bind/stored/bind_verify.h"
#include "planner/bind/stored/bound_body.h"
#include "planner/canonical/canonical_int.h"
#include "planner/catalog/deparse/bound_sql.h"
#include "planner/catalog/dependency.h"
#include "planner/catalog/privilege/role_compare.h"
#include "types/stored/stored_name.h"
#include "types/stored/stored_text.h"

static struct canonical *begin(const struct catalog_view *reader, struct arena *arena,
                               struct err *err)
{
    struct catalog_view *lenient = arena_memdup(arena, reader, sizeof *reader);
    lenient->env = bind_verify_omit_domain_checks(reader->env, arena);
    reader = lenient;
    const struct cat_object *database = catalog_view_object(reader, reader->db_oid);
    struct canonical *c = arena_new(arena, struct canonical);
    *c = (struct canonical){.reader = reader, .arena = arena, .view = *reader, .err = err};
    /* Every role may read a definition, and nothing is executed. */
    c->view.role_oid = OID_ROLE_CAIRN;
    c->options = (struct planner_options){
        .view = &c->view, .env = reader->env, .database_name = database ? database->name : ""};
    intmap_init(&c->trace.notes);
    intmap_init(&c->trace.columns);
    c->was_computing = compute_open(task_running());
    return c;
}

static void end(struct canonical *c)
{
    compute_close(task_running(), c->was_computing);
    intmap_done(&c->trace.notes);
    intmap_done(&c->trace.columns);
}

/* Makes the columns of `table` available both alone and, for triggers, as those of OLD and NEW.
 * A rule names its columns, and other stored texts number them. */
static int add_table(struct binder *b, struct scope *s, const struct cat_object *table,
                     bool has_numbers, struct err *err)
{
    const char *const aliases[] = {"old", "new", table->name};
    for (size_t i = 0; i < sizeof aliases / sizeof *aliases; i++) {
        if (scope_find_rel(s, NULL, aliases[i]))
            continue;
        struct rel *rel = bind_object_rel(b, table);
        rel->alias = aliases[i];
        for (uint32_t k = 0; has_numbers && k < rel->n_visible; k++)
            rel->columns[k].name = stored_name_of_column(b->arena, rel->columns[k].attnum);
        if (scope_add_rel(b, s, rel, false, err))
            return err->code;
        b->bound_rel = rel->number;
    }
    b->bound_table = table;
    return 0;
}

/* Returns true for a rule's action, and for a statement that writes. */
static bool keeps_stored_form(const struct cat_object *owner, const struct ast_node *tree)
{
    return ast_is(insert_stmt, tree) || ast_is(update_stmt, tree) || ast_is(delete_stmt, tree) ||
           ast_is(merge_stmt, tree) || (ast_is(select_stmt, tree) && owner && owner->rule);
}

static int bind_stored_statement(struct canonical *c, const struct cat_object *owner,
                                 struct ast_node *tree)
{
    c->binder.bind_writer = bind_statement;
    if (!owner || !owner->rule)
        return bind_statement(&c->binder, NULL, tree, &c->query, c->err);

    /* The binder reads only the list of casts from the action's text. */
    const char *casts = stored_casts_join(c->arena, c->casts, NULL);
    struct cat_text action = {.text = stored_casts_append(c->arena, "", casts), .is_query = true};
    return bind_rule_part(&c->binder, owner, &action, tree, c->err);
}

static int bind_tree(struct canonical *c, const struct cat_object *owner, struct ast_node *tree)
{
    struct binder *b = &c->binder;
    struct scope s = {.query = arena_new(c->arena, struct query), .clause = CLAUSE_SELECT};
    struct expr *e;
    if (owner && owner->function)
        bound_body_declare(&c->options, owner, tree, c->arena);
    bind_init(b, &c->options, c->arena);
    b->casts = c->casts;
    intmap_clear(&c->trace.notes);
    b->trace = &c->trace;
    b->view_depth = 1;
    b->inline_call = NULL;
    b->records_refs = true; /* A materialized view may be named before it is populated. */
    if (keeps_stored_form(owner, tree))
        return bind_stored_statement(c, owner, tree);
    if (ast_is(select_stmt, tree))
        return bind_query(b, NULL, tree, true, &c->query, c->err);
    if (owner && owner->type && owner->type->kind == TYPTYPE_DOMAIN) {
        const struct cat_column *base = &owner->type->base;
        struct expr *value = expr_new(c->arena, EXPR_BOUND, base->type_oid, base->typmod, 0);
        return bind_domain_check(b, tree, bind_as_domain(b, value, base->domain_oid), &e, c->err);
    }
    bool is_rule = owner && owner->rule;
    owner = is_rule ? catalog_view_object(b->view, owner->parent_oid) : owner;
    if (owner && owner->relation && add_table(b, &s, owner, !is_rule, c->err))
        return c->err->code;
    return bind_expr(b, &s, tree, &e, c->err);
}

/* Runs a pass over a bound tree, and binds the tree again if the pass has added nodes. */
static int run_typed_pass(struct canonical *c, const struct cat_object *owner,
                          struct ast_node **tree, tree_pass *pass)
{
    c->needs_binding = false;
    if (tree_walk(c, tree, CHILDREN_FIRST, pass))
        return c->err->code;
    return c->needs_binding ? bind_tree(c, owner, *tree) : 0;
}

/* Returns true if a dump would change the meaning of `tree` by printing it as it is stored. It has
 * its own budget, because the canonical form may have used up the caller's. */
static bool needs_canonical_form(const struct catalog_view *view, const struct cat_object *owner,
                                 const char *casts, struct ast_node *tree)
{
    struct mem_account budget = {.limit_bytes = BOUND_ANALYSIS_BYTES_MAX};
    struct arena scratch;
    struct err not_bindable;
    arena_init(&scratch, &budget);
    struct canonical *c = begin(view, &scratch, &not_bindable);
    c->casts = casts;

    bool is_needed = !bind_tree(c, owner, tree) &&
                     !tree_walk(c, &tree, CHILDREN_FIRST, implied_operator_find) &&
                     c->is_inexpressible;
    end(c);
    arena_done(&scratch);
    return is_needed;
}

static int run_passes(const struct catalog_view *view, const struct cat_object *owner,
                      const char *casts, struct ast_node **tree, struct arena *arena,
                      struct err *err)
{
    if (keeps_stored_form(owner, *tree))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "this statement has no canonical form");

    struct canonical *c = begin(view, arena, err);
    c->casts = casts;
    bool is_policy =
        ast_is(select_stmt, *tree) && owner && owner->relation && !owner->relation->view_query;
    bool has_failed =
        tree_walk(c, tree, PARENTS_FIRST, query_form_name_outputs) ||
        (!is_policy && tree_walk(c, tree, PARENTS_FIRST, query_form_separate_aliases)) ||
        tree_walk(c, tree, CHILDREN_FIRST, shorthand_expand) || bind_tree(c, owner, *tree) ||
        run_typed_pass(c, owner, tree, shorthand_expand_typed) ||
        run_typed_pass(c, owner, tree, implied_operator_write_out) ||
        tree_walk(c, tree, CHILDREN_FIRST, casts_write_out) ||
        (is_policy && (tree_walk(c, tree, CHILDREN_FIRST, query_form_mark_own_row) ||
                       tree_walk(c, tree, PARENTS_FIRST, query_form_separate_aliases))) ||
        tree_walk(c, tree, CHILDREN_FIRST, query_form_write_clauses);
    end(c);

    /* A dump has an empty search path. Other readers only look at the text. */
    if (!has_failed && c->is_inexpressible && !view->n_search_path)
        *tree = NULL;
    return has_failed ? (int)err->code : 0;
}

static int canonicalize(const struct catalog_view *view, const struct cat_object *owner,
                        const char *casts, struct ast_node **tree, struct arena *arena,
                        struct err *err)
{
    struct ast_node *stored = view->n_search_path ? NULL : ast_copy(arena, *tree);
    if (!run_passes(view, owner, casts, tree, arena, err))
        return 0;

    /* After a failure, the caller prints the stored form. */
    if (!stored || !needs_canonical_form(view, owner, casts, stored))
        return err->code;
    *tree = NULL;
    return 0;
}

/* Follows an output column through subqueries to the column of a table or view that it copies. */
static struct bound_column find_origin(const struct binder *b, const struct expr *e)
{
    while (e->op == EXPR_COLUMN) {
        const struct rel *rel = bind_rel(b, e->rel);
        const struct query *q = rel->kind == REL_CTE ? rel->cte->query : rel->query;
        if (rel->object)
            return (struct bound_column){rel->object->oid, rel->columns[e->index].attnum};
        if (!q || q->set || e->index >= q->n_targets)
            break;
        e = q->targets[e->index].expr;
    }
    return (struct bound_column){0};
}

static int find_columns(const struct catalog_view *view, const struct cat_object *obj,
                        struct arena *arena, struct view_columns *out, struct err *err)
{
    const struct cat_relation *r = obj->relation;
    struct parse_result parsed;
    if (parse_sql(r->view_query, strlen(r->view_query), arena, NULL, &parsed, err))
        return err->code;
    struct canonical *c = begin(view, arena, err);
    c->casts = stored_casts_of(r->view_query);
    int rc = bind_tree(c, obj, parsed.statements[0].node);
    if (!rc) {
        out->n_read = (uint32_t)c->trace.columns.entry_count;
        out->read = arena_array(arena, struct bound_column, out->n_read + 1);
        for (uint32_t i = 0; i < out->n_read; i++) {
            uint64_t key = c->trace.columns.entries[i].key;
            out->read[i] = (struct bound_column){(uint32_t)(key >> 32), (int32_t)key};
        }
        out->origins = arena_array(arena, struct bound_column, r->n_columns + 1);
        for (uint32_t i = 0; c->query && i < r->n_columns && i < c->query->n_targets; i++)
            out->origins[i] = find_origin(&c->binder, c->query->targets[i].expr);
    }
    end(c);
    return rc;
}

const struct bound_analyzer canonical_analyzer = {canonicalize, find_columns, role_has_more_rights};
