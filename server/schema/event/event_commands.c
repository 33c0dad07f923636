/* event_commands.c: finds the rows of pg_event_trigger_ddl_commands. */
#include <string.h>

#include "parser/statement_kind.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/not_null.h"
#include "planner/catalog/privilege/acl.h"
#include "planner/catalog/publication/publication.h"
#include "planner/catalog/relation_part.h"
#include "server/schema/common/ddl_builtin.h"
#include "server/schema/common/ddl_class.h"
#include "server/schema/common/ddl_membership.h"
#include "server/schema/event/event_collect.h"
#include "server/session/ddl_event.h"

struct collector {
    struct ddl *d;
    struct ddl_event *event;
    const char *tag;
    const struct catalog_change *undo;
    uint32_t start, end; /* The command's range in `undo`. */
};

static void add_row(struct collector *c, struct ddl_event_command row)
{
    row.is_in_extension = ddl_running_extension(c->d->s) != 0;
    if (row.address.oid || row.type)
        buf_put(&c->event->commands, &row, sizeof row);
}

static void add_address(struct collector *c, uint32_t class_oid, uint32_t oid, int32_t column)
{
    add_row(c, (struct ddl_event_command){{class_oid, oid, column}, .tag = c->tag});
}

static void add_object(struct collector *c, const struct cat_object *obj)
{
    if (obj)
        add_row(c, (struct ddl_event_command){object_address_of(obj), .tag = c->tag});
}

static void add_relation(struct collector *c, const char *tag, uint32_t oid)
{
    add_row(c, (struct ddl_event_command){{CLASS_RELATION, oid, 0}, .tag = tag});
}

/* Returns the first changed object of the class, or of any class if that is 0. A temporary schema
 * is created on the way, so schemas are skipped. */
static const struct cat_object *find_changed(const struct collector *c, uint32_t class_oid)
{
    for (uint32_t i = c->start; i < c->end; i++) {
        const struct cat_object *obj = catalog_view_object(c->d->view, c->undo[i].oid);
        if (obj && (class_oid ? object_address_of(obj).class_oid == class_oid
                              : obj->class_oid != CLASS_NAMESPACE))
            return obj;
    }
    return NULL;
}

/* ---- relations ---- */

static const struct cat_object *find_new_table(const struct collector *c)
{
    for (uint32_t i = c->start; i < c->end; i++) {
        const struct cat_object *obj = catalog_view_object(c->d->view, c->undo[i].oid);
        if (obj && !c->undo[i].object && obj->relation && !obj->relation->sequence)
            return obj;
    }
    return NULL;
}

static void add_sequences(struct collector *c, const char *tag, bool are_new)
{
    for (uint32_t i = c->start; i < c->end; i++) {
        const struct cat_object *obj = catalog_view_object(c->d->view, c->undo[i].oid);
        if (obj && !c->undo[i].object == are_new && obj->relation && obj->relation->sequence)
            add_relation(c, tag, obj->oid);
    }
}

/* PostgreSQL copies the defaults and checks of LIKE with an ALTER TABLE. */
static bool copies_expressions(const struct collector *c, const struct ast_table_like *like)
{
    const struct cat_object *source =
        catalog_view_relation(c->d->view, like->relation->schema, like->relation->name);
    bool defaults = false, generated = false, checks = false, is_found = false;
    for (uint32_t i = 0; i < ast_count(like->options); i++) {
        const struct ast_def_elem *option = ast_to(def_elem, like->options->items[i]);
        bool is_all = strcmp(option->name, "all") == 0, is_on = option->action == AST_DEF_ADD;
        defaults = is_all || strcmp(option->name, "defaults") == 0 ? is_on : defaults;
        generated = is_all || strcmp(option->name, "generated") == 0 ? is_on : generated;
        checks = is_all || strcmp(option->name, "constraints") == 0 ? is_on : checks;
    }
    for (uint32_t i = 0; source && i < source->relation->n_columns; i++) {
        const struct cat_column *column = &source->relation->columns[i];
        is_found |= !column->dropped && !column->identity &&
                    ((defaults && column->default_expr) || (generated && column->generated_expr));
    }
    for (uint32_t i = 0; source && checks && i < source->relation->n_constraints; i++)
        is_found |= source->relation->constraints[i].kind == CONTYPE_CHECK;
    return is_found;
}

static void add_create_table(struct collector *c, const struct ast_create_stmt *stmt)
{
    const struct cat_object *table = find_new_table(c);
    if (!table)
        return;
    const struct cat_object *parent = partition_parent(c->d->view, table);
    const struct cat_relation *r = table->relation;
    bool has_foreign_key = false;
    add_sequences(c, "CREATE SEQUENCE", true);
    add_object(c, table);
    for (uint32_t i = 0; i < ast_count(stmt->elements); i++) {
        const struct ast_node *element = stmt->elements->items[i];
        if (ast_is(table_like, element) && copies_expressions(c, ast_to(table_like, element)))
            add_relation(c, "ALTER TABLE", table->oid);
    }
    for (uint32_t i = 0; i < r->n_indexes; i++)
        if (!parent || !partition_match_index(table, &r->indexes[i], parent))
            add_relation(c, "CREATE INDEX", r->indexes[i].oid);
    for (uint32_t i = 0; i < r->n_constraints; i++)
        has_foreign_key |=
            r->constraints[i].kind == CONTYPE_FOREIGN &&
            (!parent || !partition_match_constraint(table, &r->constraints[i], parent));
    if (has_foreign_key)
        add_relation(c, "ALTER TABLE", table->oid);
    add_sequences(c, "ALTER SEQUENCE", true);
}

static void add_create_index(struct collector *c, const struct ast_index_stmt *stmt)
{
    const struct cat_object *table =
        catalog_view_relation(c->d->view, stmt->relation->schema, stmt->relation->name);
    for (uint32_t i = 0; table && i < c->end; i++)
        if (c->undo[i].oid == table->oid && table->relation->n_indexes)
            add_relation(c, c->tag, table->relation->indexes[table->relation->n_indexes - 1].oid);
}

/* Returns the OID of a relation or an index, or 0. */
static uint32_t find_relation(const struct catalog_view *view, const struct ast_range_var *name)
{
    uint32_t at;
    const struct cat_object *obj = catalog_view_relation(view, name->schema, name->name);
    if (obj)
        return obj->oid;
    obj = catalog_view_index(view, name->schema, name->name, &at);
    return obj ? obj->relation->indexes[at].oid : 0;
}

static uint32_t find_by_old_name(struct collector *c, const struct ast_range_var *name)
{
    struct catalog_view before = ddl_event_view_before(c->event, c->d->view, c->d->arena);
    uint32_t oid = find_relation(&before, name);
    catalog_unref(before.catalog);
    return oid;
}

static bool has_command(const struct ast_alter_table_stmt *stmt, enum ast_alter_table_kind kind)
{
    for (uint32_t i = 0; i < ast_count(stmt->cmds); i++)
        if (ast_to(alter_table_cmd, stmt->cmds->items[i])->kind == kind)
            return true;
    return false;
}

static void add_alter_table(struct collector *c, const struct ast_alter_table_stmt *stmt)
{
    bool adds_identity = has_command(stmt, AST_AT_ADD_IDENTITY);
    add_sequences(c, "CREATE SEQUENCE", true);
    if (adds_identity || has_command(stmt, AST_AT_SET_IDENTITY) ||
        has_command(stmt, AST_AT_ALTER_TYPE))
        add_sequences(c, "ALTER SEQUENCE", adds_identity);
    add_relation(c, c->tag, find_relation(c->d->view, stmt->relation));
    if (!adds_identity)
        add_sequences(c, "ALTER SEQUENCE", true);
}

/* Adds a column or a constraint of `obj`, unless that is NULL. */
static void add_part(struct collector *c, enum ast_object_kind kind, const struct cat_object *obj,
                     const char *name)
{
    if (!obj)
        return;
    if (kind == AST_OBJ_COLUMN || kind == AST_OBJ_ATTRIBUTE) {
        const struct cat_column *column = cat_column_named(obj->relation, name);
        if (column)
            add_address(c, CLASS_RELATION, obj->oid, column->attnum);
        return;
    }
    const struct cat_column *constrained = not_null_named(obj, name);
    if (constrained && c->d->view->pg_version >= PG_18)
        add_address(c, CLASS_CONSTRAINT, not_null_describe(obj, constrained).oid, 0);
    const struct cat_constraint *all =
        obj->type ? obj->type->constraints : obj->relation->constraints;
    for (uint32_t i = obj->type ? obj->type->n_constraints : obj->relation->n_constraints; i--;)
        if (strcmp(all[i].name, name) == 0)
            add_address(c, CLASS_CONSTRAINT, all[i].oid, 0);
}

/* ---- commands on objects of any kind ---- */

static bool is_part(enum ast_object_kind kind)
{
    return kind == AST_OBJ_COLUMN || kind == AST_OBJ_ATTRIBUTE || kind == AST_OBJ_TABCONSTRAINT ||
           kind == AST_OBJ_DOMCONSTRAINT;
}

/* Adds the object that a command names. If the command changed nothing, the name is still valid. */
static int add_named(struct collector *c, enum ast_object_kind kind, const struct ast_node *name,
                     struct err *err)
{
    static const uint32_t classes[] = {
#define KIND(kind, class, commands) [AST_OBJ_##kind] = CLASS_##class,
#include "planner/catalog/object_class.def"
    };
    struct ast_range_var rv = {0};
    int64_t number;
    rv.name = ddl_last_name(name, &rv.schema);
    const struct func_info *func =
        find_changed(c, CLASS_ACL_HOLDER) ? ddl_builtin_find(c->d, kind, name) : NULL;
    if (ast_is(range_var, name))
        rv = *ast_to(range_var, name);
    if (func) {
        add_address(c, CLASS_PROC, func->oid, 0);
    } else if (ddl_class_of_kind(kind)) {
        const struct cat_object *obj = find_changed(c, classes[kind]);
        if (!obj && ddl_look_up_object(c->d, kind, name, false, &obj, err))
            return err->code;
        add_object(c, obj);
    } else if (kind == AST_OBJ_SCHEMA) {
        add_address(c, CLASS_NAMESPACE, catalog_view_namespace(c->d->view, rv.name), 0);
    } else if (kind == AST_OBJ_LARGE_OBJECT && ddl_int_of(name, &number)) {
        add_address(c, CLASS_LARGE_OBJECT, (uint32_t)number, 0);
    } else if (is_part(kind)) {
        add_part(c, kind, find_changed(c, 0), rv.name);
    } else {
        add_relation(c, c->tag, find_relation(c->d->view, &rv));
    }
    return 0;
}

static int add_by_list(struct collector *c, enum ast_object_kind kind, struct ast_list *names,
                       struct err *err)
{
    struct ast_node_list *name = ast_new(c->d->arena, node_list);
    name->items = names;
    return add_named(c, kind, &name->node, err);
}

static int add_rename(struct collector *c, const struct ast_rename_stmt *stmt, struct err *err)
{
    const struct ast_range_var *rv = stmt->relation;
    if (stmt->kind == AST_OBJ_SCHEMA)
        add_object(c, find_changed(c, CLASS_NAMESPACE));
    else if (is_part(stmt->kind))
        add_part(c, stmt->kind,
                 rv ? catalog_view_relation(c->d->view, rv->schema, rv->name) : find_changed(c, 0),
                 stmt->new_name);
    else if (ddl_class_of_kind(stmt->kind))
        return add_named(c, stmt->kind, stmt->object, err);
    else
        add_relation(c, c->tag, find_by_old_name(c, rv));
    return 0;
}

static int add_set_schema(struct collector *c, const struct ast_alter_schema_stmt *stmt,
                          struct err *err)
{
    if (ddl_class_of_kind(stmt->kind))
        return add_named(c, stmt->kind, stmt->object, err);
    add_relation(c, c->tag, find_by_old_name(c, stmt->relation));
    return 0;
}

static void add_grant(struct collector *c, const struct ast_grant_stmt *stmt, const char *suffix)
{
    const char *type =
        arena_printf(&c->event->arena, "%s%s", ast_object_kind_name(stmt->kind), suffix);
    add_row(c, (struct ddl_event_command){.tag = c->tag, .type = type});
}

static void add_extension(struct collector *c, const char *name)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_view_next(c->d->view, CLASS_EXTENSION, &at));)
        if (strcmp(obj->name, name) == 0)
            add_object(c, obj);
}

static int add_alter_domain(struct collector *c, const struct ast_alter_domain_stmt *stmt,
                            struct err *err)
{
    const struct cat_object *obj = find_changed(c, CLASS_TYPE),
                            *old = c->end ? c->undo[0].object : NULL;
    bool keeps_null =
        !obj || (old && old->type && old->type->base.not_null == obj->type->base.not_null);
    if (strstr(stmt->action, "not null") && keeps_null)
        return 0;
    return add_by_list(c, AST_OBJ_DOMAIN, stmt->name, err);
}

/* DROP OWNED revokes privileges on each object with a command of its own. */
static void add_revokes(struct collector *c)
{
    for (uint32_t i = c->end; i--;) {
        const struct cat_object *old = c->undo[i].object;
        const struct cat_object *obj = catalog_view_object(c->d->view, c->undo[i].oid);
        bool is_changed = false;
        for (uint32_t k = 0; old && obj && k < old->n_acls; k++) {
            const struct acl *now = acl_stored(obj, old->acls[k].attnum);
            is_changed |= !now || !acl_equal(now, &old->acls[k]);
        }
        if (!is_changed)
            continue;
        const char *type = obj->relation                       ? "TABLE"
                           : obj->function                     ? "ROUTINE"
                           : obj->type                         ? "TYPE"
                           : obj->class_oid == CLASS_NAMESPACE ? "SCHEMA"
                                                               : NULL;
        add_row(c, (struct ddl_event_command){.tag = "REVOKE", .type = type});
    }
}

/* As in PostgreSQL, a change of the lists reports only the new members. */
static void add_publication(struct collector *c, const struct ast_publication_stmt *stmt)
{
    for (uint32_t i = c->start; stmt->action != AST_REPLICATION_CREATE && i < c->end; i++) {
        const struct cat_object *obj = catalog_view_object(c->d->view, c->undo[i].oid);
        if (obj && publication_is_member(obj))
            add_object(c, obj);
    }
    if (stmt->action == AST_REPLICATION_CREATE || !stmt->items)
        add_object(c, find_changed(c, CLASS_PUBLICATION));
}

/* Handles the statements that create or replace an object. They add no row if they were skipped. */
static void add_created(struct collector *c, const struct ast_node *stmt)
{
    const struct cat_object *obj = find_changed(c, 0);
    if (!obj)
        return;
    if (ast_is(create_stmt, stmt))
        add_create_table(c, ast_to(create_stmt, stmt));
    else if (ast_is(create_extension_stmt, stmt))
        add_extension(c, ast_to(create_extension_stmt, stmt)->name);
    else if (ast_is(create_trigger_stmt, stmt))
        add_object(c, find_changed(c, CLASS_TRIGGER));
    else if (ast_is(policy_stmt, stmt))
        add_object(c, find_changed(c, CLASS_POLICY));
    else if (ast_is(publication_stmt, stmt))
        add_publication(c, ast_to(publication_stmt, stmt));
    else if (ast_is(rule_stmt, stmt))
        add_object(c, find_changed(c, CLASS_RULE));
    else
        add_object(c, obj);
    if (ast_is(view_stmt, stmt) && !find_new_table(c)) /* PostgreSQL also alters a replaced view. */
        add_object(c, obj);
}

static int add_statement(struct collector *c, const struct ast_node *stmt, struct err *err)
{
    const struct catalog_view *view = c->d->view;
    switch (ast_tag_of(stmt)) {
    case AST_drop_stmt:
    case AST_reindex_stmt:
        return 0;
    case AST_drop_owned_stmt:
        add_revokes(c);
        return 0;
    case AST_create_schema_stmt:
        if (!c->event->element_start)
            add_object(c, find_changed(c, CLASS_NAMESPACE));
        return 0;
    case AST_index_stmt:
        add_create_index(c, ast_to(index_stmt, stmt));
        return 0;
    case AST_alter_table_stmt:
        add_alter_table(c, ast_to(alter_table_stmt, stmt));
        return 0;
    case AST_alter_seq_stmt:
        add_relation(c, c->tag, find_relation(view, ast_to(alter_seq_stmt, stmt)->relation));
        return 0;
    case AST_refresh_stmt:
        add_relation(c, c->tag, find_relation(view, ast_to(refresh_stmt, stmt)->relation));
        return 0;
    case AST_grant_stmt:
        add_grant(c, ast_to(grant_stmt, stmt), "");
        return 0;
    case AST_alter_default_privileges_stmt:
        add_grant(c, ast_to(alter_default_privileges_stmt, stmt)->action, "S");
        return 0;
    case AST_rename_stmt:
        return add_rename(c, ast_to(rename_stmt, stmt), err);
    case AST_alter_schema_stmt:
        return add_set_schema(c, ast_to(alter_schema_stmt, stmt), err);
    case AST_alter_owner_stmt:
        return add_named(c, ast_to(alter_owner_stmt, stmt)->kind,
                         ast_to(alter_owner_stmt, stmt)->object, err);
    case AST_alter_depends_stmt:
        return add_named(c, ast_to(alter_depends_stmt, stmt)->kind,
                         ast_to(alter_depends_stmt, stmt)->object, err);
    case AST_alter_function_stmt:
        return add_named(c, ast_to(alter_function_stmt, stmt)->kind,
                         &ast_to(alter_function_stmt, stmt)->func->node, err);
    case AST_comment_stmt:
        return add_named(c, ast_to(comment_stmt, stmt)->kind, ast_to(comment_stmt, stmt)->object,
                         err);
    case AST_alter_enum_stmt:
        return add_by_list(c, AST_OBJ_TYPE, ast_to(alter_enum_stmt, stmt)->name, err);
    case AST_alter_domain_stmt:
        return add_alter_domain(c, ast_to(alter_domain_stmt, stmt), err);
    case AST_alter_extension_stmt:
        if (c->end)
            add_extension(c, ast_to(alter_extension_stmt, stmt)->name);
        return 0;
    default:
        if (ast_is(define_stmt, stmt) && ast_to(define_stmt, stmt)->is_alter &&
            !ast_to(define_stmt, stmt)->if_not_exists)
            return add_by_list(c, ast_to(define_stmt, stmt)->kind, ast_to(define_stmt, stmt)->name,
                               err);
        add_created(c, stmt);
        return 0;
    }
}

static bool begin(struct collector *c, struct ddl *d)
{
    *c = (struct collector){.d = d, .event = ddl_event_of(d->s, d->result)};
    if (!c->event || !ddl_event_is_awaited(d->s))
        return false;
    c->undo = ddl_event_list_undo(c->event, &c->end);
    c->start = c->event->element_start;
    return true;
}

void event_collect_begin_element(struct ddl *d)
{
    struct collector c;
    if (!begin(&c, d))
        return;
    c.tag = "CREATE SCHEMA";
    if (!c.start)
        add_address(&c, CLASS_NAMESPACE, d->new_schema, 0);
    c.event->element_start = c.end;
}

void event_collect_reindex(struct ddl *d, uint32_t table_oid, uint32_t index_oid)
{
    const struct cat_object *table = catalog_view_object(d->view, table_oid);
    struct collector c;
    if (!table || !begin(&c, d))
        return;
    for (uint32_t i = 0; i < table->relation->n_indexes; i++)
        if (!index_oid || table->relation->indexes[i].oid == index_oid)
            add_relation(&c, "REINDEX", table->relation->indexes[i].oid);
}

int event_collect_commands(struct ddl *d, const struct ast_node *stmt, struct err *err)
{
    struct collector c;
    if (!begin(&c, d))
        return 0;
    c.tag = statement_tag(stmt, arena_alloc(&c.event->arena, COMMAND_TAG_BYTES));
    return add_statement(&c, stmt, err);
}
