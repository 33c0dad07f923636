/* bound.c: stored SQL pieces to bound text, which survives renames and means the same under every
 * setting; bound_sql.c takes them back.
 *
 * See catalog.h ("Bound text"). The tree given is the statement's own parse tree, which no one
 * reads afterwards: names in it are replaced in place and the result is printed.
 */
#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/cluster_version.h"
#include "base/utf8.h"
#include "parser/ast_print.h"
#include "parser/output_name.h"
#include "parser/parser.h"
#include "planner/bind/bind_dml.h"
#include "planner/bind/bind_inline.h"
#include "planner/bind/bind_version.h"
#include "planner/bind/binder.h"
#include "planner/bind/bound_alias.h"
#include "planner/bind/bound_write.h"
#include "planner/bind/coerce_user.h"
#include "planner/bind/collate.h"
#include "planner/bind/datetime_path.h"
#include "planner/bind/schema_helper.h"
#include "planner/bind/stored_context.h"
#include "planner/bind/system_user.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/deparse/bound_sql.h"
#include "planner/catalog/deparse/rebind.h"
#include "planner/catalog/stored_tree.h"
#include "planner/catalog/system_layout.h"
#include "planner/catalog/text_search.h"
#include "types/stored/stored_name.h"
#include "types/stored/stored_text.h"
#include "types/type/array.h"
#include "types/type/datetime/abbrev_set.h"
#include "types/type/extension.h"
#include "types/type/module/range.h"

/* ---- constants that name a relation ---- */

struct mark_args {
    const struct planner_options *opt;
    struct arena *arena;
    const struct cat_object *table;
    struct err *err;
    int rc;
};

/* 'name' -> 'oid': read once, now. */
static void pin_regclass(struct mark_args *a, struct ast_node *arg)
{
    if (!ast_is(a_const, arg) || ast_to(a_const, arg)->kind != AST_CONST_STRING)
        return;
    struct ast_a_const *c = ast_to(a_const, arg);
    struct datum value;
    a->rc =
        type_in(a->opt->env, TYPE_REGCLASS, -1, c->text, strlen(c->text), a->arena, &value, a->err);
    if (a->rc == 0)
        c->text = arena_printf(a->arena, "%lld", (long long)value.u.i64);
}

static void pin_type(struct mark_args *a, struct ast_type_name *name)
{
    uint32_t type;
    int32_t typmod;
    struct ast_type_name item = {.names = name->names};
    struct err none;
    if (!bind_declared_type(a->opt, &item, a->arena, &type, &typmod, &none) &&
        (type >= USER_TYPE_FIRST || extension_has(type)))
        name->names = ast_name_list(a->arena, NULL, stored_name_of_object(a->arena, type));
    type = schema_helper_find_type(name->names);
    /* Only a domain with a collation of its own needs to keep its name. */
    if (type && !schema_helper_has_collation(name->names))
        name->names = bound_type_name(a->arena, type)->names;
}

static void pin_collation(struct mark_args *a, struct ast_collate_clause *c)
{
    uint32_t n = ast_count(c->name);
    const char *schema = n > 1 ? ast_string_at(c->name, n - 2) : NULL;
    const char *name = ast_string_at(c->name, n - 1);
    uint32_t oid = collation_named(a->opt->view, schema, name);
    struct collation stand_in;
    struct err absent;
    /* A later collation could hide an alias such as "C.utf8". */
    if (!oid && !collation_find(a->opt->view, schema, name, &oid, &absent) &&
        collation_get(a->opt->view, oid, &stand_in))
        c->name = ast_name_list(a->arena, NULL, arena_strdup(a->arena, stand_in.name));
    if (collation_is_stored(oid))
        c->name = ast_name_list(a->arena, NULL, stored_name_of_object(a->arena, oid));
}

static int mark_node(struct ast_node *node, void *arg)
{
    struct mark_args *a = arg;
    if (ast_is(collate_clause, node))
        pin_collation(a, ast_to(collate_clause, node));
    if (ast_is(type_name, node))
        pin_type(a, ast_to(type_name, node));
    if (ast_is(type_cast, node) && bound_is_regclass(ast_to(type_cast, node)->type))
        pin_type(a, ast_to(type_cast, node)->type); /* It may be a user's type of that name. */
    if (ast_is(type_cast, node) && bound_is_regclass(ast_to(type_cast, node)->type))
        pin_regclass(a, ast_to(type_cast, node)->arg);
    if (ast_is(func_call, node) && bound_is_sequence_call(ast_to(func_call, node)->name) &&
        ast_count(ast_to(func_call, node)->args))
        pin_regclass(a, ast_to(func_call, node)->args->items[0]);
    if (a->rc)
        return -1;
    if (!a->table || !ast_is(column_ref, node))
        return 0;
    struct ast_column_ref *ref = ast_to(column_ref, node);
    uint32_t n = ast_count(ref->fields);
    struct ast_list *row = ast_name_list(a->arena, NULL, stored_name_row);
    if (ast_is(star, ref->fields->items[n - 1])) {
        ref->fields = ast_list_add(a->arena, row, ref->fields->items[n - 1]);
        return 0;
    }
    const char *name = ast_string_at(ref->fields, n - 1);
    const struct cat_column *c = cat_column_named(a->table->relation, name);
    if (c)
        ref->fields = ast_name_list(a->arena, NULL, stored_name_of_column(a->arena, c->attnum));
    else if (strcmp(name, a->table->name) == 0)
        ref->fields = row;
    else
        ref->fields = ast_name_list(a->arena, NULL, name);
    return 0;
}

/* ---- constants whose reading hangs on a setting ---- */

/* Appends a value of an OID alias type, or an array of them, as numbers. */
static int put_oids(struct arena *arena, const struct stored_literal *literal, struct buf *text,
                    struct err *err)
{
    struct array array;
    struct array_builder oids;
    struct datum value;
    if (!array_element_type(literal->type))
        return type_out(&type_env_stored, TYPE_OID, &literal->value, text, err);
    if (bug_if(!array_open(&literal->value.u.bytes, &array), err))
        return err->code;
    array_begin(&oids, TYPE_OID);
    if (array.n_dims)
        array_shape(&oids, array.n_dims, array.dims, array.lower);
    while (array_next(&array, &value))
        array_add(&oids, &value);
    value = array_end(&oids, arena);
    return type_out(&type_env_stored, array_type_of(TYPE_OID), &value, text, err);
}

/* Returns true for the constants that are stored as OIDs. A copy keeps the form of its original,
 * which may be a name, because partitions are matched by their texts. */
static bool gets_oids(const struct binder *b, const struct stored_literal *literal)
{
    return bound_is_alias_type(literal->type) && literal->type != TYPE_REGCLASS &&
           !search_class_of(literal->type) && !literal->is_copied;
}

/* Returns true for a range of dates or times that another session could read differently. Other
 * ranges and copies keep their text, so that they match what cluster version 12 stored. */
static bool is_ambiguous_range(const struct binder *b, const struct stored_literal *literal)
{
    uint32_t type = literal->type, element = array_element_type(type);
    uint32_t subtype = range_type_of(element ? element : type).subtype;
    if (literal->is_copied || !bound_is_setting_type(subtype))
        return false;
    const char *text = literal->node->text;
    for (uint8_t i = 0; i < ABBREV_SET_COUNT; i++) {
        struct type_env other = {.zone = i ? tz_posix("XXX5", strlen("XXX5"), b->arena) : NULL,
                                 .date_order = i % (TYPE_ORDER_YMD + 1),
                                 .abbrev_set = i};
        struct datum value;
        struct err unreadable;
        if (type_in(&other, type, -1, text, strlen(text), b->arena, &value, &unreadable) ||
            !view_equal(&value.u.bytes, &literal->value.u.bytes))
            return true;
    }
    return false;
}

/* Returns true for a constant that only a setting of its extension has made acceptable. */
static bool needs_setting(const struct binder *b, const struct stored_literal *literal)
{
    const struct type_info *type = type_info(literal->type);
    const char *text = literal->node->text;
    struct datum value;
    struct err unreadable;
    return type && text && (type->flags & TYPE_READS_SETTING) &&
           type_in(&type_env_default, literal->type, -1, text, strlen(text), b->arena, &value,
                   &unreadable);
}

static int reprint_literal(const struct binder *b, const struct stored_literal *literal,
                           struct err *err)
{
    struct buf text = {0};
    int rc = type_out(&type_env_stored, literal->type, &literal->value, &text, err);
    if (!rc)
        literal->node->text = arena_strdup(b->arena, buf_text(&text));
    buf_done(&text);
    return rc;
}

/* 'now', '5/6/2024' -> '2024-06-05'::date: read once, now, and written as every session reads it.
 * The cast lets bound_sql.c show it as the reader's session would. */
static int pin_literal(const struct binder *b, const struct stored_literal *literal,
                       struct err *err)
{
    static_assert(sizeof(struct ast_type_cast) <= sizeof(struct ast_a_const), "takes its place");
    struct arena *arena = b->arena;
    struct buf text = {0};
    bool is_stored = search_class_of(literal->type) && literal->value.u.i64 >= CATALOG_OID_FIRST;
    bool as_oids = gets_oids(b, literal);
    if (ast_is(a_const, literal->node) && needs_setting(b, literal))
        return reprint_literal(b, literal, err);
    if (!ast_is(a_const, literal->node) ||
        !(is_stored || as_oids || bound_is_setting_type(literal->type) ||
          is_ambiguous_range(b, literal)))
        return 0;
    int rc = as_oids ? put_oids(arena, literal, &text, err)
                     : type_out(&type_env_stored, literal->type, &literal->value, &text, err);
    if (!rc &&
        (literal->type != TYPE_REGCLASS || strcmp(buf_text(&text), literal->node->text) != 0)) {
        struct ast_a_const *c = arena_memdup(arena, literal->node, sizeof *c);
        struct ast_type_cast *cast = ast_to(type_cast, literal->node);
        c->text = arena_strdup(arena, buf_text(&text));
        cast->node.tag = AST_type_cast;
        cast->arg = &c->node;
        cast->type = bound_type_name(arena, literal->type);
    }
    buf_done(&text);
    return rc;
}

/* '...'::date read as a date: the cast there was and pin_literal's, which is as long as its
 * constant, are one. */
static int join_casts(struct ast_node *node, void *arg)
{
    (void)arg;
    struct ast_type_cast *cast = ast_to(type_cast, node);
    if (!ast_is(type_cast, node) || !ast_is(type_cast, cast->arg))
        return 0;
    const struct ast_type_cast *inner = ast_to(type_cast, cast->arg);
    if (!ast_is(a_const, inner->arg) || inner->node.start != inner->arg->start ||
        inner->node.end != inner->arg->end)
        return 0;
    /* Under the name of a domain, only the inner cast shows that the constant is an OID. */
    const char *name = ast_string_at(inner->type->names, 0);
    const struct type_info *type = type_by_name(name, strlen(name));
    bool is_users = stored_name_is_marker(ast_string_at(cast->type->names, 0));
    if (is_users && type && bound_is_alias_type(type->oid))
        return 0;
    cast->arg = inner->arg;
    if (!ast_count(cast->type->typmods) && !is_users)
        cast->type = inner->type;
    return 0;
}

/* A star becomes the columns it stood for (bind_targets). */
static int write_stars(struct ast_node *node, void *arg)
{
    struct ast_list **outputs = stored_tree_outputs(node), *targets = NULL;
    if (!outputs)
        return 0;
    for (uint32_t i = 0; i < ast_count(*outputs); i++) {
        struct ast_res_target *item = ast_to(res_target, (*outputs)->items[i]);
        for (uint32_t k = 0; k < ast_count(item->indirection); k++) {
            struct ast_res_target *one = ast_new(arg, res_target);
            one->val = item->indirection->items[k];
            targets = ast_list_add(arg, targets, one);
        }
        if (!item->indirection)
            targets = ast_list_add(arg, targets, item);
    }
    *outputs = targets;
    return 0;
}

static struct ast_node *find_replacement(struct ast_node *node, void *pairs)
{
    const struct ast_list *replaced = pairs;
    for (uint32_t i = 0; i < ast_count(replaced); i += 2)
        if (replaced->items[i] == node)
            return replaced->items[i + 1];
    return node;
}

/* An expression of a table keeps the names of fields, so that it matches its older copies. */
static struct ast_node *replace_except_fields(struct ast_node *node, void *pairs)
{
    return ast_is(string, node) ? node : find_replacement(node, pairs);
}

/* Replaces names and constants in place. */
static int mark_tree(const struct binder *b, struct ast_node *tree, const struct cat_object *table,
                     struct err *err)
{
    struct mark_args args = {b->opt, b->arena, table, err, 0};
    ast_walk(tree, b->arena, mark_node, &args);
    for (uint32_t i = b->n_literals; i-- > 0 && !args.rc;)
        args.rc = pin_literal(b, &b->literals[i], err);
    if (!args.rc)
        ast_walk(tree, b->arena, join_casts, NULL);
    return args.rc;
}

static const char *print_stored(const struct binder *b, const struct ast_node *tree)
{
    const char *offered = NULL;
    struct ast_node *stored = ast_copy(b->arena, tree); /* `tree` may be bound again */
    stored = stored_tree_remove_casts(b->arena, stored, &offered);
    if (!ast_is(select_stmt, stored))
        bound_unqualify(b->view, b->arena, stored);
    if (!b->used_casts)
        return ast_print(b->arena, stored);
    if (stored_tree_outputs(stored))
        return stored_casts_append(b->arena, ast_print(b->arena, stored), b->used_casts);
    return ast_print(b->arena, stored_tree_enclose(b->arena, stored, b->used_casts));
}

int bind_make_bound(const struct binder *b, const struct ast_node *tree,
                    const struct cat_object *table, const char **bound, struct err *err)
{
    struct ast_node *root = (struct ast_node *)tree;
    root = stored_tree_replace(b->arena, root, replace_except_fields, b->replaced);
    if (mark_tree(b, root, table, err))
        return err->code;
    *bound = print_stored(b, root);
    return 0;
}

/* ---- expressions ---- */

int bind_default(const struct planner_options *options, const struct ast_node *expr,
                 const struct cat_column *column, struct arena *arena, const char **bound,
                 struct expr **tree, struct err *err)
{
    struct binder b;
    struct query q = {0};
    struct scope s = {.query = &q, .clause = CLAUSE_DEFAULT};
    struct expr *e;
    bind_init(&b, options, arena);
    b.records_refs = true;
    (void)stored_tree_enclosed(expr, &b.casts); /* The list also covers the assignment. */
    int rc = bind_expr(&b, &s, expr, &e, err);
    bool is_column = ast_is(column_ref, expr) && !bind_is_system_user(ast_to(column_ref, expr));
    if (is_column || rc == ERR_UNDEFINED_COLUMN) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "cannot use column reference in DEFAULT expression");
        return bind_error(&b, expr, err);
    }
    if (rc == 0 && e->type != TYPE_UNKNOWN &&
        !coerce_find_user_cast(&b, e->type, column->type_oid, COERCE_ASSIGNMENT, NULL) &&
        !coerce_possible(e->type, column->type_oid, COERCE_ASSIGNMENT)) {
        err_set(err, ERR_DATATYPE_MISMATCH,
                "column \"%s\" is of type %s but default expression is of type %s", column->name,
                type_name(cat_column_declared(column), arena), type_name(e->type, arena));
        err_hint(err, "You will need to rewrite or cast the expression.");
        return bind_error(&b, expr, err);
    }
    if (rc == 0)
        rc = coerce_assign(&b, e, cat_column_declared(column), column->typmod, column->name, tree,
                           err);
    return rc ? rc : bind_make_bound(&b, expr, NULL, bound, err);
}

static int mark_value(struct ast_node *node, void *arena)
{
    if (ast_is(column_ref, node))
        ast_to(column_ref, node)->fields = ast_name_list(arena, NULL, stored_name_value);
    return 0;
}

int bind_domain_expr(const struct planner_options *options, const struct ast_node *expr,
                     const struct cat_column *base, struct arena *arena, const char **bound,
                     struct err *err)
{
    struct binder b;
    struct expr *e, *value = expr_new(arena, EXPR_BOUND, base->type_oid, base->typmod, 0);
    bind_init(&b, options, arena);
    b.records_refs = true;
    int rc = bind_domain_check(&b, expr, value, &e, err);
    if (rc)
        return rc;
    ast_walk((struct ast_node *)expr, arena, mark_value, arena);
    return bind_make_bound(&b, expr, NULL, bound, err);
}

/* Only a check constraint can refer to the whole row of its table. */
static int check_whole_row(const struct binder *b, enum clause clause, struct err *err)
{
    if (clause == CLAUSE_GENERATED) {
        err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                "cannot use whole-row variable in column generation expression");
        return err_detail(err, "This would cause the generated column to depend on its own value.");
    }
    if (clause == CLAUSE_STATISTICS)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "statistics creation on whole rows is not supported");
    if (clause != CLAUSE_CHECK)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "a whole-row reference in an index or a partition key is not supported");
    return 0;
}

int bind_table_expr(const struct planner_options *options, const struct ast_node *expr,
                    const struct cat_object *table, uint32_t type, const char *what,
                    struct arena *arena, const char **bound, struct expr **tree, struct err *err)
{
    struct binder b;
    struct query q = {0};
    struct scope s = {.query = &q};
    bind_init(&b, options, arena);
    b.records_refs = true;
    s.clause = strcmp(what, "CHECK") == 0       ? CLAUSE_CHECK
               : strcmp(what, "GENERATED") == 0 ? CLAUSE_GENERATED
               : strcmp(what, "WHERE") == 0     ? CLAUSE_PREDICATE
                                                : CLAUSE_INDEX;
    if (strcmp(what, "STATISTICS") == 0)
        s.clause = CLAUSE_STATISTICS;
    struct rel *rel = bind_object_rel(&b, table);
    struct expr *e;
    int rc = scope_add_rel(&b, &s, rel, true, err);
    if (rc == 0)
        rc = bind_expr(&b, &s, expr, &e, err);
    if (rc == 0)
        rc = type == TYPE_BOOL && s.clause != CLAUSE_GENERATED
                 ? coerce_bool(&b, e, what, &e, err)
                 : coerce_unknown_text(&b, e, &e, err);
    (void)stored_tree_enclosed(expr, &b.casts); /* The list also covers the assignment. */
    struct expr *assigned;
    if (rc == 0 && type && coerce_find_user_cast(&b, e->type, type, COERCE_ASSIGNMENT, NULL))
        rc = coerce_to(&b, e, type, -1, COERCE_ASSIGNMENT, &assigned, err);
    if (rc)
        return rc;
    bool must_be_immutable = s.clause != CLAUSE_CHECK && s.clause != CLAUSE_STATISTICS;
    if (must_be_immutable && !bind_inline_is_immutable(&b, e)) {
        err_set(err, ERR_INVALID_OBJECT_DEFINITION, "%s",
                s.clause == CLAUSE_GENERATED ? "generation expression is not immutable"
                : s.clause == CLAUSE_PREDICATE
                    ? "functions in index predicate must be marked IMMUTABLE"
                    : "functions in index expression must be marked IMMUTABLE");
        return bind_error(&b, expr, err);
    }
    if (collate_check_searches(&b, e, err) || (must_be_immutable && s.clause != CLAUSE_GENERATED &&
                                               !b.casts && datetime_path_check(&b, e, err)))
        return err->code;
    *tree = e;
    if (bind_make_bound(&b, expr, table, bound, err))
        return err->code;
    return stored_text_has(*bound, STORED_ROW, 0, 0) ? check_whole_row(&b, s.clause, err) : 0;
}

/* ---- views ---- */

/* Returns the name that a stored query uses for a column. Its entry in the alias is an identifier,
 * so a long name is cut to make room for the number. */
static const char *fit_name(struct arena *arena, int32_t attnum, const char *name)
{
    enum { IDENTIFIER_BYTES_MAX = 63, KEPT_BYTES = 50 };
    if (strlen(stored_name_of_alias(arena, attnum, name)) <= IDENTIFIER_BYTES_MAX)
        return name;
    int kept = (int)utf8_cut(name, strlen(name), KEPT_BYTES);
    return arena_printf(arena, "%.*s_%d", kept, name, attnum);
}

/* Names a table by its OID, with an alias that lists the columns that it has now. */
static void pin_table(struct arena *arena, struct ast_range_var *var, const struct cat_object *obj)
{
    const struct cat_relation *r = obj->relation;
    if (stored_name_is_marker(var->name)) /* bound more than once */
        return;
    struct ast_alias *alias = ast_new(arena, alias);
    alias->name = var->alias ? var->alias->name : obj->name;
    uint32_t at = 0;
    for (uint32_t i = 0; i < r->n_columns; i++) {
        if (r->columns[i].dropped)
            continue;
        const char *name = var->alias && at < ast_count(var->alias->columns)
                               ? ast_string_at(var->alias->columns, at)
                               : r->columns[i].name;
        int32_t attnum = r->columns[i].attnum;
        name = stored_name_of_alias(arena, attnum, fit_name(arena, attnum, name));
        alias->columns = ast_list_add(arena, alias->columns, ast_new_string(arena, name));
        at++;
    }
    var->alias = alias;
    var->catalog = var->schema = NULL;
    var->name = stored_name_of_object(arena, obj->oid);
}

static const char *spell_column(const struct binder *b, const struct rel *rel, const char *name)
{
    int32_t attnum = 0;
    for (uint32_t i = 0; i < rel->n_visible; i++) {
        if (strcmp(rel->columns[i].name, name) != 0)
            continue;
        const struct cat_object *type = bound_write_result_type(b, rel, i);
        if (type)
            return bound_write_column(b, type, name);
        attnum = rel->object ? rel->columns[i].attnum : 0;
    }
    if (!attnum || rel->object->relation->system)
        return name;
    /* A view that is written to is among the refs too, but its alias lists no columns. */
    for (uint32_t i = 0; i < b->n_refs; i++)
        if (b->refs[i].rel == rel && b->refs[i].var->alias && b->refs[i].var->alias->columns)
            return fit_name(b->arena, attnum, name);
    return bound_write_column(b, rel->object, name);
}

/* Qualifies every column with its table. The list changes in place, because nodes share it. */
static void write_names(const struct binder *b)
{
    for (const struct stored_name *n = b->names; n && n < b->names + b->n_names; n++) {
        struct ast_list *fields = n->ref->fields;
        if (!n->rel)
            continue;
        struct ast_node *last = fields->items[fields->count - 1];
        if (ast_is(star, last))
            *fields = *ast_list_add(b->arena, ast_name_list(b->arena, NULL, n->table), last);
        else
            *fields = *ast_name_list(b->arena, n->table,
                                     spell_column(b, n->rel, ast_to(string, last)->text));
    }
}

struct output_names {
    struct arena *arena;
    struct ast_list *pairs; /* Each output without AS, followed by its name. */
};

static int note_output_names(struct ast_node *node, void *arg)
{
    struct output_names *all = arg;
    struct ast_list **outputs = stored_tree_outputs(node);
    for (uint32_t i = 0; outputs && i < ast_count(*outputs); i++) {
        struct ast_res_target *target = ast_to(res_target, (*outputs)->items[i]);
        const char *name = ast_output_name(target);
        if (!target->name && strcmp(name, "?column?") != 0)
            all->pairs = ast_list_add(all->arena, ast_list_add(all->arena, all->pairs, target),
                                      ast_new_string(all->arena, name));
    }
    return 0;
}

/* An output keeps its name if a marker has replaced the word that the name came from. */
static void keep_output_names(const struct ast_list *pairs)
{
    for (uint32_t i = 0; i < ast_count(pairs); i += 2) {
        struct ast_res_target *target = ast_to(res_target, pairs->items[i]);
        if (strcmp(ast_output_name(target), ast_string_at(pairs, i + 1)) != 0)
            target->name = ast_string_at(pairs, i + 1);
    }
}

int bind_make_bound_query(const struct binder *b, const struct ast_node *query, const char **bound,
                          struct err *err)
{
    bound_alias_assign(b, query);
    bound_write_targets(b, (struct ast_node *)query);
    for (uint32_t i = 0; i < b->n_refs; i++) {
        const struct cat_object *obj = b->refs[i].object;
        bind_version_use_relation(b, obj->oid);
        if (!obj->relation->system || system_layout_object(obj->oid))
            pin_table(b->arena, b->refs[i].var, obj);
        else if (obj->namespace_oid != OID_PG_CATALOG)
            b->refs[i].var->schema = catalog_view_namespace_name(b->view, obj->namespace_oid);
    }
    struct ast_node *root = (struct ast_node *)query;
    struct output_names names = {.arena = b->arena};
    ast_walk(root, b->arena, write_stars, b->arena);
    ast_walk(root, b->arena, note_output_names, &names);
    write_names(b);
    root = stored_tree_replace(b->arena, root, find_replacement, b->replaced);
    if (mark_tree(b, root, NULL, err))
        return err->code;
    keep_output_names(names.pairs);
    *bound = print_stored(b, root);
    return 0;
}

int bind_view_query(const struct planner_options *options, const struct ast_node *query,
                    struct arena *arena, const char **bound, struct cat_column **columns,
                    uint32_t *n_columns, uint32_t **depends, uint32_t *n_depends, struct err *err)
{
    struct binder b;
    struct query *q;
    bind_init(&b, options, arena);
    b.records_refs = true;
    b.bind_writer = bind_statement; /* for CREATE TABLE AS */
    int rc = bind_query(&b, NULL, query, false, &q, err);
    if (rc)
        return rc;
    *columns = arena_array(arena, struct cat_column, q->n_targets + 1);
    *n_columns = 0;
    for (uint32_t i = 0; i < q->n_targets && !q->targets[i].junk; i++) {
        struct cat_column *c = &(*columns)[(*n_columns)++];
        if (!q->targets[i].expr->collation && q->targets[i].expr->derivation > COLLATE_NONE)
            return err_set(err, ERR_INDETERMINATE_COLLATION,
                           "no collation was derived for column \"%s\"", q->targets[i].name);
        *c = (struct cat_column){.attnum = (int32_t)i + 1,
                                 .name = q->targets[i].name,
                                 .type_oid = q->targets[i].expr->type,
                                 .typmod = q->targets[i].expr->typmod,
                                 .domain_oid = bind_domain_of_output(&b, q, i),
                                 .collation = q->targets[i].expr->collation};
    }
    *depends = b.depends;
    *n_depends = b.n_depends;
    return bind_make_bound_query(&b, query, bound, err);
}
