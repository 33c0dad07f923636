/* ddl_column_group.c: creates and drops extended statistics objects. */
#include "server/schema/table/ddl_column_group.h"

#include <string.h>

#include "parser/parser.h"
#include "planner/canonical/canonical.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/collation.h"
#include "planner/catalog/deparse/bound_sql.h"
#include "planner/catalog/index_kind.h"
#include "storage/kv_cluster_version.h"
#include "types/stored/stored_name.h"

/* Runs ALTER STATISTICS ... SET STATISTICS. The target is kept for the catalogs and for dumps. */
static int set_target(struct ddl *d, const struct ast_define_stmt *stmt, struct err *err)
{
    enum { TARGET_MAX = 10000 };
    int target = (int)ast_to(a_const, ast_to(def_elem, stmt->options->items[0])->arg)->ival;
    struct ast_node_list *name = ast_new(d->arena, node_list);
    const struct cat_object *old;
    name->items = stmt->name;
    if (target < -1)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "statistics target %d is too low", target);
    if (ddl_find_object(d, stmt->kind, &name->node, KV_SHARE_UPDATE_EXCLUSIVE, stmt->if_not_exists,
                        &old, err))
        return err->code;
    if (!old)
        return 0;
    struct cat_object *copy = cat_object_copy(old);
    cat_set_attribute(
        copy, "target",
        target < 0 ? NULL
                   : arena_printf(d->arena, "%d", target < TARGET_MAX ? target : TARGET_MAX));
    return ddl_put(d, old, copy, err);
}

const struct ddl_class ddl_class_column_group = {.define = set_target};

/* Binding has replaced the name of each ordinary column with a marker. */
static int find_system_column(struct ast_node *node, void *arg)
{
    const struct ast_list *fields =
        ast_is(column_ref, node) ? ast_to(column_ref, node)->fields : NULL;
    if (!fields)
        return 0;
    return ast_is(string, fields->items[0]) && stored_name_is_marker(ast_string_at(fields, 0)) ? 0
                                                                                               : -1;
}

static int bind_expression(struct ddl *d, const struct cat_object *table, struct ast_node *node,
                           bool is_alone, const char **bound, struct err *err)
{
    struct expr *tree;
    if (bind_table_expr(&d->po, node, table, 0, "STATISTICS", d->arena, bound, &tree, err))
        return err->code;
    if (ast_walk(node, d->arena, find_system_column, NULL))
        return session_unsupported(err, "statistics creation on system columns");
    const struct cat_relation *r = table->relation;
    for (uint32_t i = 0; i < r->n_columns; i++)
        if (r->columns[i].is_virtual && bound_uses(*bound, r->columns[i].attnum))
            return session_unsupported(err, "statistics creation on virtual generated columns");
    if (is_alone || catalog_type_is_ordered(d->view, tree->type))
        return 0;
    return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                   "expression cannot be used in multivariate statistics because its type %s has "
                   "no default btree operator class",
                   type_name(tree->type, d->arena));
}

static int add_expression(struct ddl *d, const struct cat_object *table, struct ast_node *node,
                          bool is_alone, struct column_group *group, struct err *err)
{
    const char **bound = &group->expressions[group->expression_count];
    if (bind_expression(d, table, node, is_alone, bound, err))
        return err->code;
    for (uint32_t i = 0; i < group->expression_count; i++)
        if (strcmp(group->expressions[i], *bound) == 0)
            return err_set(err, ERR_DUPLICATE_COLUMN,
                           "duplicate expression in statistics definition");
    group->expression_count++;
    return 0;
}

/* Returns NULL unless `node` is a name, alone or after that of the table. */
static const char *find_column_name(const struct cat_object *table, const struct ast_node *node)
{
    const struct ast_list *fields =
        ast_is(column_ref, node) ? ast_to(column_ref, node)->fields : NULL;
    if (!fields || fields->count > 2 || !ast_is(string, fields->items[fields->count - 1]) ||
        (fields->count == 2 && strcmp(ast_string_at(fields, 0), table->name) != 0))
        return NULL;
    return ast_string_at(fields, fields->count - 1);
}

static int add_column(const struct cat_object *table, const char *name, struct column_group *group,
                      struct err *err)
{
    const struct cat_column *c = cat_column_named(table->relation, name);
    if (!c)
        return err_set(err, ERR_UNDEFINED_COLUMN, "column \"%s\" does not exist", name);
    if (c->is_virtual)
        return session_unsupported(err, "statistics creation on virtual generated columns");
    if (!type_info(c->type_oid) || !(type_info(c->type_oid)->flags & TYPE_ORDERED))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "column \"%s\" cannot be used in statistics because its type has no default "
                       "btree operator class",
                       c->name);
    if (!column_group_add(group, c->attnum))
        return err_set(err, ERR_DUPLICATE_COLUMN, "duplicate column name in statistics definition");
    return 0;
}

static int read_kinds(const struct ast_list *names, struct column_group *group, struct err *err)
{
    bool named[COLUMN_GROUP_KINDS] = {0};
    for (uint32_t i = 0; i < ast_count(names); i++) {
        uint32_t k = 0;
        while (k < COLUMN_GROUP_KINDS &&
               strcmp(column_group_kinds[k].name, ast_string_at(names, i)) != 0)
            k++;
        if (k == COLUMN_GROUP_KINDS)
            return err_set(err, ERR_SYNTAX_ERROR, "unrecognized statistics kind \"%s\"",
                           ast_string_at(names, i));
        named[k] = true;
    }
    for (uint32_t k = 0, n = 0; k < COLUMN_GROUP_KINDS; k++)
        if (named[k] || !ast_count(names))
            group->kinds[n++] = column_group_kinds[k].letter;
    return 0;
}

static int read_group(struct ddl *d, const struct ast_create_stats_stmt *stmt,
                      const struct cat_object *table, struct column_group *group, struct err *err)
{
    if (ast_count(stmt->columns) > COLUMN_GROUP_MAX)
        return err_set(err, ERR_TOO_MANY_COLUMNS, "cannot have more than %d columns in statistics",
                       COLUMN_GROUP_MAX);
    bool is_alone = ast_count(stmt->columns) == 1;
    for (uint32_t i = 0; i < ast_count(stmt->columns); i++) {
        struct ast_node *node = stmt->columns->items[i];
        const char *name = find_column_name(table, node);
        if (name ? add_column(table, name, group, err)
                 : add_expression(d, table, node, is_alone, group, err))
            return err->code;
    }
    if (is_alone && group->n)
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                       "extended statistics require at least 2 columns");
    if (is_alone && ast_count(stmt->kinds))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "when building statistics on a single expression, statistics kinds may not "
                       "be specified");
    return is_alone ? 0 : read_kinds(stmt->kinds, group, err);
}

const char *ddl_name_group(struct ddl *d, const struct cat_object *table, const char *columns)
{
    for (uint32_t i = 0;; i++) {
        const char *label = i ? arena_printf(d->arena, "stat%u", i) : "stat";
        const char *name =
            ddl_choose_name(d, table->namespace_oid, table->name, columns, label, table);
        if (!catalog_view_named(d->view, CLASS_COLUMN_GROUP, table->namespace_oid, name))
            return name;
    }
}

static const char *choose_name(struct ddl *d, const struct cat_object *table,
                               const struct ast_list *columns)
{
    const char *joined = "";
    for (uint32_t i = 0; i < ast_count(columns) && i < COLUMN_GROUP_MAX; i++) {
        const char *name = find_column_name(table, columns->items[i]);
        joined = arena_printf(d->arena, "%s%s%s", joined, i ? "_" : "", name ? name : "expr");
    }
    return ddl_name_group(d, table, joined);
}

int ddl_create_column_group(struct ddl *d, const struct ast_create_stats_stmt *stmt,
                            struct err *err)
{
    uint32_t oid, namespace_oid, n = ast_count(stmt->name);
    const struct cat_object *table;
    struct column_group group = {0};
    if (ddl_find(d, stmt->relation, "rmf", KV_SHARE_UPDATE_EXCLUSIVE, false, &table, err))
        return err->code;
    const char *name = n ? ast_string_at(stmt->name, n - 1) : choose_name(d, table, stmt->columns);
    const char *schema = n ? NULL : catalog_view_namespace_name(d->view, table->namespace_oid);
    if (ddl_namespace(d, n > 1 ? ast_string_at(stmt->name, n - 2) : schema, &namespace_oid, err))
        return err->code;
    if (stmt->if_not_exists &&
        catalog_view_named(d->view, CLASS_COLUMN_GROUP, namespace_oid, name)) {
        session_notice(d->s, "NOTICE", ERR_DUPLICATE_OBJECT,
                       "statistics object \"%s\" already exists, skipping", name);
        return 0;
    }
    if (ddl_check_name_free(d, CLASS_COLUMN_GROUP, namespace_oid, name, err) ||
        read_group(d, stmt, table, &group, err) || ddl_oid(d, &oid, err))
        return err->code;
    struct cat_object *obj = cat_object_create(CLASS_COLUMN_GROUP, oid, d->view->db_oid, name);
    obj->namespace_oid = namespace_oid;
    obj->parent_oid = table->oid;
    obj->owner = d->s->role_oid;
    column_group_put(obj, &group);
    return ddl_put(d, NULL, obj, err);
}

int ddl_drop_groups_of_column(struct ddl *d, uint32_t table_oid, int32_t attnum, struct err *err)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_view_next_dependant(d->view, table_oid, &at));) {
        if (obj->class_oid != CLASS_COLUMN_GROUP || obj->parent_oid != table_oid)
            continue;
        struct column_group group = column_group_of(obj);
        if (column_group_uses(&group, attnum) && ddl_put(d, obj, NULL, err))
            return err->code;
    }
    return 0;
}

int ddl_rebind_group(struct ddl *d, uint32_t from_oid, const struct cat_object *table,
                     struct column_group *group, struct err *err)
{
    struct catalog_view view = *d->view;
    struct type_env env = {.names = d->po.env->names, .names_ctx = d->po.env->names_ctx};
    view.env = &env;
    view.analyzer = &canonical_analyzer; /* The canonical form keeps the implicit casts. */
    bool is_alone = group->n + group->expression_count == 1;
    for (uint32_t i = 0; i < group->expression_count; i++) {
        struct ast_node *node;
        struct shown_tree tree;
        if (bound_to_tree(&view, group->expressions[i], from_oid, false, d->arena, &tree, err))
            return err->code;
        const char *sql = bound_print(d->arena, tree, false);
        if (parse_expression(sql, strlen(sql), d->arena, &node, err) ||
            bind_expression(d, table, node, is_alone, &group->expressions[i], err)) {
            err->position = 0; /* The client has not seen the text. */
            return err->code;
        }
    }
    return 0;
}

struct ddl_group_change {
    struct ddl_group_change *next;
    uint32_t oid;
    struct column_group group;
};

int ddl_retype_groups(struct ddl *d, const struct cat_object *table,
                      struct ddl_group_change **changes, struct err *err)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_view_next_dependant(d->view, table->oid, &at));) {
        if (obj->class_oid != CLASS_COLUMN_GROUP || obj->parent_oid != table->oid)
            continue;
        struct column_group old = column_group_of(obj);
        struct ddl_group_change change = {*changes, obj->oid, old};
        bool is_changed = false;
        if (ddl_rebind_group(d, table->oid, table, &change.group, err))
            return err->code;
        for (uint32_t i = 0; i < old.expression_count; i++)
            is_changed |= strcmp(old.expressions[i], change.group.expressions[i]) != 0;
        if (is_changed)
            *changes = arena_memdup(d->arena, &change, sizeof change);
    }
    return 0;
}

int ddl_put_group_changes(struct ddl *d, const struct ddl_group_change *changes, struct err *err)
{
    for (; changes; changes = changes->next) {
        const struct cat_object *old = catalog_view_object(d->view, changes->oid);
        if (!old)
            continue;
        struct cat_object *obj = cat_object_copy(old);
        column_group_put(obj, &changes->group);
        if (ddl_put(d, old, obj, err))
            return err->code;
    }
    return 0;
}
