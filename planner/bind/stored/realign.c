/* realign.c: finds the origins of positional aliases by binding, and edits the stored text. */
#include "planner/bind/stored/realign.h"

#include <string.h>

#include "parser/ast_print.h"
#include "planner/bind/bind_dml.h"
#include "planner/bind/stored/bind_rule.h"
#include "planner/bind/stored/bind_verify.h"
#include "planner/bind/stored/bound_body.h"
#include "planner/bind/stored/field_rename.h"
#include "planner/bind/stored_context.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/deparse/join_alias.h"
#include "planner/catalog/deparse/rule.h"
#include "planner/catalog/dependency.h"
#include "planner/catalog/relkind.h"
#include "planner/catalog/routine.h"
#include "planner/catalog/rule_policy.h"
#include "planner/catalog/stored_tree.h"
#include "types/stored/stored_name.h"

struct realignment {
    const struct planner_options *options;
    struct arena *arena;
    const struct cat_object *user, *old;
    const struct cat_relation *new;
    int32_t lost_attnum; /* A column that counts as dropped although `new` has it, or 0. */
    struct cat_object *copy;
    struct err *err;
    int rc;
    uint32_t text_count; /* The texts of `user` that have been visited. */

    /* These fields describe the current statement. */
    const struct cat_text *text;
    struct ast_node *tree;
    struct binder binder;
    struct ast_list *subqueries; /* The aliases of its subqueries, whose columns are fixed. */
    bool is_changed;
};

/* ---- stars ---- */

static int find_alias(struct ast_node *node, void *name)
{
    return ast_is(alias, node) && strcmp(ast_to(alias, node)->name, name) == 0 ? -1 : 0;
}

static bool is_open_star(const struct realignment *r, const struct ast_node *node)
{
    const struct ast_list *path =
        ast_is(column_ref, node) ? ast_to(column_ref, node)->fields : NULL;
    if (ast_count(path) < 2 || !ast_is(star, path->items[path->count - 1]))
        return false;
    const char *first = ast_string_at(path, 0);
    const struct cat_function *f = r->user->function;
    for (uint32_t i = 0;
         f && path->count == 3 && strcmp(first, stored_name_routine) == 0 && i < f->n_params; i++)
        if (f->params[i].name && strcmp(f->params[i].name, ast_string_at(path, 1)) == 0)
            return f->params[i].type == cat_object_type(r->old);
    return r->user->rule && r->user->parent_oid == r->old->oid && path->count == 2 &&
           (strcmp(first, "old") == 0 || strcmp(first, "new") == 0) &&
           !ast_walk(r->tree, r->arena, find_alias, (void *)first);
}

static int expand_stars(struct ast_node *node, void *realignment)
{
    struct realignment *r = realignment;
    const struct cat_relation *old = r->old->relation;
    bool is_row = ast_is(row_expr, node);
    if (!is_row && !ast_is(select_stmt, node))
        return 0;
    struct ast_list **items =
        is_row ? &ast_to(row_expr, node)->args : &ast_to(select_stmt, node)->targets;
    struct ast_list *expanded = NULL;
    for (uint32_t i = 0; i < ast_count(*items); i++) {
        struct ast_node *item = (*items)->items[i],
                        *value = is_row ? item : ast_to(res_target, item)->val;
        if (!is_open_star(r, value)) {
            expanded = ast_list_add(r->arena, expanded, item);
            continue;
        }
        r->is_changed = true;
        for (const struct cat_column *c = old->columns; c < old->columns + old->n_columns; c++) {
            struct ast_res_target *target = ast_new(r->arena, res_target);
            target->name = c->name;
            target->val = ast_copy(r->arena, value);
            struct ast_list *path = ast_to(column_ref, target->val)->fields;
            path->items[path->count - 1] = ast_new_string(
                r->arena, stored_name_of_target_column(r->arena, r->old->oid, c->attnum));
            if (!c->dropped)
                expanded = ast_list_add(r->arena, expanded, is_row ? target->val : &target->node);
        }
    }
    *items = expanded;
    return 0;
}

/* ---- the origins of columns ---- */

/* A FROM item whose alias lists columns. */
struct item {
    struct item *next;
    struct ast_alias *alias;
    /* For a join, the leading names that join_alias.h adjusts, and how many of them it omits. */
    uint32_t known_count, omitted_count;
};

struct item_list {
    struct realignment *r;
    struct item *first;
};

/* Relations are recognized by the address of their alias, so each gets a string of its own. */
static int add_item(struct ast_node *node, void *item_list)
{
    struct item_list *list = item_list;
    struct realignment *r = list->r;
    const struct ast_join_expr *join = ast_is(join_expr, node) ? ast_to(join_expr, node) : NULL;
    struct item item = {list->first, join ? join->alias
                                     : ast_is(range_function, node)
                                         ? ast_to(range_function, node)->alias
                                         : NULL};
    if (ast_is(alias, node))
        ast_to(alias, node)->name = arena_strdup(r->arena, ast_to(alias, node)->name);
    if (ast_is(range_subselect, node) && ast_to(range_subselect, node)->alias)
        r->subqueries = ast_list_add(r->arena, r->subqueries, ast_to(range_subselect, node)->alias);
    if (!item.alias || !ast_count(item.alias->columns))
        return 0;
    if (join) {
        item.known_count = join_alias_count_known(r->options->view, r->arena, join);
        item.omitted_count =
            item.alias->columns->count -
            ast_count(join_alias_current(r->options->view, r->arena, join)->columns);
    }
    if (item.known_count < item.alias->columns->count)
        list->first = arena_memdup(r->arena, &item, sizeof item);
    return 0;
}

static struct item *list_items(struct realignment *r, struct ast_node *tree)
{
    struct item_list list = {r};
    r->subqueries = NULL;
    ast_walk(tree, r->arena, add_item, &list);
    return list.first;
}

static bool is_subquery(const struct realignment *r, const struct rel *rel)
{
    for (uint32_t i = 0; i < ast_count(r->subqueries); i++)
        if (ast_to(alias, r->subqueries->items[i])->name == rel->alias)
            return true;
    return false;
}

struct origin {
    int32_t attnum;         /* The column of the changed relation, or 0. */
    const struct expr *row; /* The function's result of which it is a field, or NULL. */
};

static struct origin find_origin(const struct realignment *r, const struct rel *rel, uint32_t at)
{
    const struct cat_relation *old = r->old->relation;
    while (!rel->object && rel->kind == REL_SUBQUERY && !is_subquery(r, rel) &&
           at < rel->query->n_targets) {
        const struct expr *e = rel->query->targets[at].expr;
        bool is_field = e->op == EXPR_FIELD && e->args[0]->type == cat_object_type(r->old);
        for (uint32_t i = 0, position = 0; is_field && i < old->n_columns; i++)
            if (!old->columns[i].dropped && position++ == e->index)
                return (struct origin){old->columns[i].attnum, e->args[0]};
        if (e->op != EXPR_COLUMN)
            break;
        rel = bind_rel(&r->binder, e->rel);
        at = e->index;
    }
    return (struct origin){rel->object && rel->object->oid == r->old->oid ? rel->columns[at].attnum
                                                                          : 0};
}

static bool is_last_field(const struct realignment *r, const struct rel *rel, uint32_t at)
{
    const struct expr *row = find_origin(r, rel, at).row;
    while (row && ++at < rel->n_visible) {
        const struct expr *other = find_origin(r, rel, at).row;
        if (other && expr_equal(row, other))
            return false;
    }
    return row != NULL;
}

/* ---- aliases ---- */

struct column_name {
    struct arena *arena;
    const char *table, *column;
    struct ast_list *qualifiers; /* `table`, and the aliases of the joins around it. */
};

static int add_qualifier(struct ast_node *node, void *column_name)
{
    struct column_name *name = column_name;
    const struct ast_alias *alias = ast_is(join_expr, node) ? ast_to(join_expr, node)->alias : NULL;
    if (alias && ast_walk(node, name->arena, find_alias, (void *)name->table))
        ast_list_add(name->arena, name->qualifiers, ast_new_string(name->arena, alias->name));
    return 0;
}

static int find_use(struct ast_node *node, void *column_name)
{
    const struct column_name *name = column_name;
    if (ast_is(join_expr, node) &&
        ast_has_string(ast_to(join_expr, node)->using_columns, name->column))
        return -1;
    const struct ast_list *path =
        ast_is(column_ref, node) ? ast_to(column_ref, node)->fields : NULL;
    if (!path || (path->count > 1 && !ast_has_string(name->qualifiers, ast_string_at(path, 0))))
        return 0;
    const struct ast_node *last = path->items[path->count - 1];
    return ast_is(star, last) || strcmp(ast_to(string, last)->text, name->column) == 0 ? -1 : 0;
}

static bool is_used(const struct realignment *r, const char *table, const char *column)
{
    struct column_name name = {r->arena, table, column, ast_name_list(r->arena, NULL, table)};
    ast_walk(r->tree, r->arena, add_qualifier, &name);
    return ast_walk(r->tree, r->arena, find_use, &name);
}

/* Appends the names of the added fields, which must not hide any name of the statement. */
static struct ast_list *add_new_names(struct realignment *r, struct ast_list *names)
{
    const char *sql = ast_print(r->arena, r->tree);
    for (uint32_t i = r->old->relation->n_columns; i < r->new->n_columns; i++) {
        const char *name = r->new->columns[i].name;
        for (uint32_t n = 1; strstr(sql, ast_print_name(r->arena, name)); n++)
            name = arena_printf(r->arena, "column%u_%u", ast_count(names) + 1, n);
        if (!r->new->columns[i].dropped)
            names = ast_list_add(r->arena, names, ast_new_string(r->arena, name));
        r->is_changed = true;
    }
    return names;
}

static int adjust_alias(struct realignment *r, const struct item *item, const struct rel *rel)
{
    const struct ast_list *old = item->alias->columns;
    struct ast_list *names = NULL;
    for (uint32_t i = 0; i < old->count; i++) {
        uint32_t at = i - item->omitted_count;
        int32_t attnum =
            i >= item->known_count && at < rel->n_visible ? find_origin(r, rel, at).attnum : 0;
        const struct cat_column *c = attnum ? cat_column_at(r->new, attnum) : NULL;
        if (!c || (!c->dropped && attnum != r->lost_attnum))
            names = ast_list_add(r->arena, names, old->items[i]);
        else if (is_used(r, item->alias->name, ast_string_at(old, i)))
            return err_set(r->err, ERR_DEPENDENT_OBJECTS_STILL_EXIST,
                           "cannot drop column %s of %s %s because other objects depend on it",
                           cat_column_at(r->old->relation, attnum)->name,
                           r->new->kind == RELKIND_COMPOSITE ? "composite type" : "table",
                           r->old->name);
        else
            r->is_changed = true;
        if (c && i + 1 < old->count && is_last_field(r, rel, at))
            names = add_new_names(r, names);
    }
    item->alias->columns = names;
    return 0;
}

/* ---- texts ---- */

static int parse_text(const struct realignment *r, const char *text, struct parse_result *out)
{
    if (r->text->is_query)
        return parse_sql(text, strlen(text), r->arena, NULL, out, r->err);
    *out = (struct parse_result){arena_new(r->arena, struct parse_statement), 1};
    out->statements->end = (uint32_t)strlen(text);
    return parse_expression(text, strlen(text), r->arena, &out->statements->node, r->err);
}

/* `statement` is NULL for an expression that cannot see the parameters of a routine. */
static void start_binding(struct realignment *r, struct ast_node *statement)
{
    struct planner_options *options = arena_memdup(r->arena, r->options, sizeof *options);
    struct catalog_view *view = arena_memdup(r->arena, options->view, sizeof *view);
    struct binder *b = &r->binder;
    view->role_oid = OID_ROLE_CAIRN; /* Nothing is executed. */
    options->view = view;
    options->env = bind_verify_omit_domain_checks(options->env, r->arena);
    if (r->user->function && statement)
        bound_body_declare(options, r->user, statement, r->arena);
    bind_init(b, options, r->arena);
    b->casts = stored_casts_of(r->text->text);
    b->view_depth = 1;
    b->records_refs = true;
    b->inline_call = NULL;
    b->bind_writer = bind_statement;
}

static int bind_tree(struct realignment *r, struct ast_node *tree)
{
    struct binder *b = &r->binder;
    struct query *q;
    start_binding(r, tree);
    return r->user->rule ? bind_rule_part(b, r->user, r->text, tree, r->err)
                         : bind_statement(b, NULL, tree, &q, r->err);
}

/* Binding changes a tree, so `twin` is bound in the place of r->tree. */
static int adjust_aliases(struct realignment *r, struct ast_node *twin)
{
    const struct item *item = list_items(r, r->tree), *bound = list_items(r, twin);
    if (item &&
        bind_tree(r, twin)) /* A definition that is broken already must not block a change. */
        return strncmp(err_sqlstate(r->err->code), "42", 2) == 0 ? 0 : (int)r->err->code;
    for (; item && bound; item = item->next, bound = bound->next) {
        const struct rel *rel = NULL;
        for (uint32_t i = 0; i < r->binder.n_rels; i++)
            if (r->binder.rels[i] && r->binder.rels[i]->alias == bound->alias->name)
                rel = r->binder.rels[i];
        if (rel && adjust_alias(r, item, rel))
            return r->err->code;
    }
    return 0;
}

/* The entries of a rule's RETURNING list stand for the columns of its relation, by position. */
static void adjust_returning(struct realignment *r)
{
    struct ast_list **list = rule_find_returning(r->tree);
    const struct cat_relation *old = r->old->relation;
    struct ast_list *kept = NULL;
    if (!list || !r->user->rule || r->user->parent_oid != r->old->oid)
        return;
    for (uint32_t i = 0, at = 0; i < old->n_columns && at < ast_count(*list); i++) {
        if (!r->new->columns[i].dropped)
            kept = ast_list_add(r->arena, kept, (*list)->items[at]);
        at += !old->columns[i].dropped;
    }
    r->is_changed |= ast_count(kept) != ast_count(*list);
    *list = kept;
}

struct replacement {
    uint32_t remaining_count; /* The texts up to and including the one to replace. */
    const char *text;
};

static void replace_text(void *replacement, const struct cat_text *text)
{
    struct replacement *r = replacement;
    if (r->remaining_count && --r->remaining_count == 0)
        *(const char **)text->member = r->text;
}

static void store_text(struct realignment *r, const char *adjusted)
{
    if (adjusted == r->text->text)
        return;
    r->copy = r->copy ? r->copy : cat_object_copy(r->user);
    struct replacement replacement = {r->text_count, arena_strdup(r->copy->arena, adjusted)};
    cat_texts_visit(r->copy, replace_text, &replacement);
}

static void adjust_text(void *realignment, const struct cat_text *text)
{
    struct realignment *r = realignment;
    struct parse_result parsed, twin;
    const char *adjusted = text->text;
    r->text = text;
    r->text_count++;
    if (!r->rc && !text->is_query && !r->user->rule) {
        struct field_rename rename = {&r->binder, r->user, r->old, r->new};
        if (!field_rename_may_affect(&rename, text->text, r->arena))
            return;
        start_binding(r, NULL);
        r->rc = field_rename_apply(&rename, &adjusted, r->err);
        store_text(r, adjusted);
        return;
    }
    if (r->rc || (r->rc = parse_text(r, text->text, &parsed)) ||
        (r->rc = parse_text(r, stored_tree_name_targets(r->options->view, text->text, r->arena),
                            &twin)))
        return;
    for (uint32_t i = parsed.count; !r->rc && i-- > 0;) {
        const struct parse_statement *stmt = &parsed.statements[i];
        r->tree = stmt->node;
        r->is_changed = false;
        r->rc = adjust_aliases(r, twin.statements[i].node);
        ast_walk(r->tree, r->arena, expand_stars, r);
        adjust_returning(r);
        if (r->is_changed)
            adjusted = arena_printf(r->arena, "%.*s%s%s", (int)stmt->start, adjusted,
                                    ast_print(r->arena, r->tree), adjusted + stmt->end);
    }
    store_text(r, adjusted);
}

int realign_object(const struct planner_options *options, const struct cat_object *user,
                   const struct cat_object *changed, struct arena *arena, struct cat_object **out,
                   struct err *err)
{
    struct realignment r = {
        options,           arena,     user, catalog_view_object(options->view, changed->oid),
        changed->relation, .err = err};
    cat_texts_visit(user, adjust_text, &r);
    if (r.rc)
        cat_object_unref(r.copy);
    else
        *out = r.copy;
    return r.rc;
}

bool realign_uses_column(const struct planner_options *options, const struct cat_object *user,
                         uint32_t oid, int32_t attnum, struct arena *arena)
{
    const struct cat_object *table = catalog_view_object(options->view, oid);
    struct err refusal;
    struct realignment r = {options, arena, user, table, table->relation, attnum, .err = &refusal};
    cat_texts_visit(user, adjust_text, &r);
    cat_object_unref(r.copy);
    return r.rc == ERR_DEPENDENT_OBJECTS_STILL_EXIST;
}
