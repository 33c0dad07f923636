/* catalog_action.c: the supported writes to the system catalogs. An action runs an ordinary command
 * where one exists, and otherwise changes the object itself. */
#include "server/schema/catalog_write/catalog_action.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "parser/ast_print.h"
#include "parser/parser.h"
#include "planner/bind/bind_dml.h"
#include "planner/catalog/declared_size.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/relation_part.h"
#include "planner/catalog/relkind.h"
#include "server/schema/type/ddl_type.h"
#include "storage/kv_cluster_version.h"

static uint32_t read_key(const struct catalog_row *row, uint32_t index)
{
    return (uint32_t)strtoll(row->keys[index], NULL, 10);
}

static bool is_true(const struct catalog_row *row)
{
    return row->value[0] == 't';
}

static int refuse(const struct catalog_row *row, const char *detail, struct err *err)
{
    bind_refuse_catalog_write(row->action->catalog, true, err);
    return err_detail(err, "%s", detail);
}

/* Locks and returns the object that the row's first key names. Returns NULL on failure. */
static const struct cat_object *lock_object(const struct catalog_row *row, enum kv_table_lock mode,
                                            struct err *err)
{
    struct ddl *d = row->d;
    uint32_t oid = read_key(row, 0);
    const struct cat_object *obj = catalog_view_object(d->view, oid);
    if (!obj || oid < CATALOG_OID_FIRST || obj->db_oid != d->s->db_oid) {
        refuse(row, "The row belongs to no user-defined table or enum.", err);
        return NULL;
    }
    if (ddl_lock_object(d, oid, mode, err))
        return NULL;
    const struct cat_object *locked = catalog_view_object(d->view, oid);
    return !locked && ddl_again(d, obj->name, err) ? NULL : locked;
}

static const char *quote(const struct catalog_row *row, const char *name)
{
    return ast_print_name(row->d->arena, name);
}

static const char *qualify(const struct catalog_row *row, uint32_t schema, const char *name)
{
    return arena_printf(row->d->arena, "%s.%s",
                        quote(row, catalog_view_namespace_name(row->d->view, schema)),
                        quote(row, name));
}

static int run_sql(const struct catalog_row *row, const char *sql, struct err *err)
{
    struct ddl *d = row->d;
    struct parse_result parsed;
    const char *text = d->text;
    d->text = sql;
    int rc = parse_sql(sql, strlen(sql), d->arena, NULL, &parsed, err);
    if (!rc)
        rc = row->run(d, parsed.statements[0].node, err);
    d->text = text;
    if (rc)
        err->position = 0;
    return rc;
}

/* Runs "ALTER TABLE table before name after", where the row's second key is the name. */
static int alter_table(const struct catalog_row *row, const char *before, const char *after,
                       struct err *err)
{
    const struct cat_object *table = lock_object(row, KV_SHARE_UPDATE_EXCLUSIVE, err);
    if (!table)
        return err->code;
    return run_sql(row,
                   arena_printf(row->d->arena, "ALTER TABLE %s %s %s %s",
                                qualify(row, table->namespace_oid, table->name), before,
                                quote(row, row->keys[1]), after),
                   err);
}

/* ---- pg_constraint ---- */

static struct cat_constraint *find_constraint(const struct catalog_row *row,
                                              const struct cat_object *table)
{
    return cat_constraint_named(table, row->keys[1]);
}

static int set_validated(const struct catalog_row *row, struct err *err)
{
    if (is_true(row))
        return alter_table(row, "VALIDATE CONSTRAINT", "", err);
    const struct cat_object *table = lock_object(row, KV_SHARE_UPDATE_EXCLUSIVE, err);
    if (!table)
        return err->code;
    const struct cat_constraint *c = find_constraint(row, table);
    if (!c || (c->kind != CONTYPE_FOREIGN && c->kind != CONTYPE_CHECK))
        return refuse(row, "Only foreign keys and check constraints can be marked as not valid.",
                      err);
    struct cat_object *copy = cat_object_copy(table);
    copy->relation->constraints[c - table->relation->constraints].validated = false;
    return ddl_put(row->d, table, copy, err);
}

static int set_timing(const struct catalog_row *row, struct err *err)
{
    const struct cat_object *table = lock_object(row, KV_ACCESS_EXCLUSIVE, err);
    if (!table)
        return err->code;
    const struct cat_constraint *c = find_constraint(row, table);
    if (!c || c->kind != CONTYPE_FOREIGN)
        return refuse(row, "Only the timing of a foreign key can be changed.", err);
    bool sets_deferred = strcmp(row->action->column, "condeferred") == 0;
    if (is_true(row) == (sets_deferred ? c->initially_deferred : c->deferrable))
        return 0;
    const char *const clauses[2][2] = {{"NOT DEFERRABLE", "DEFERRABLE"},
                                       {"DEFERRABLE", "DEFERRABLE INITIALLY DEFERRED"}};
    return alter_table(row, "ALTER CONSTRAINT", clauses[sets_deferred][is_true(row)], err);
}

/* ---- pg_enum ---- */

static int rename_label(const struct catalog_row *row, struct err *err)
{
    struct ddl *d = row->d;
    const struct cat_object *type = lock_object(row, KV_SHARE_UPDATE_EXCLUSIVE, err);
    if (!type)
        return err->code;
    struct ast_alter_enum_stmt stmt = {.old_value = row->keys[1], .new_value = row->value};
    stmt.name = ast_name_list(d->arena, catalog_view_namespace_name(d->view, type->namespace_oid),
                              type->name);
    int rc = ddl_alter_enum(d, &stmt, err);
    if (rc != ERR_DUPLICATE_OBJECT)
        return rc;
    return err_set(err, ERR_UNIQUE_VIOLATION, "enum label \"%s\" already exists", row->value);
}

static int remove_label(const struct catalog_row *row, struct err *err)
{
    const struct cat_object *type = lock_object(row, KV_ACCESS_EXCLUSIVE, err);
    if (!type)
        return err->code;
    const struct user_labels *labels = &type->type->labels;
    const struct user_label *label = user_label_named(labels, row->keys[1], strlen(row->keys[1]));
    return label ? ddl_enum_remove_label(row->d, type, (uint32_t)(label - labels->items), err)
                 : ddl_again(row->d, type->name, err);
}

/* ---- pg_index ---- */

static bool is_needed(struct ddl *d, const struct cat_object *table, const struct cat_index *x)
{
    for (uint32_t i = 0; i <= table->relation->n_referenced_by; i++) {
        const struct cat_object *user =
            i ? catalog_view_object(d->view, table->relation->referenced_by[i - 1]) : table;
        for (uint32_t k = 0; user && k < user->relation->n_constraints; k++)
            if (user->relation->constraints[k].index_oid == x->oid)
                return true;
    }
    return x->primary || x->identifies || is_partitioned(table) ||
           (x->unique && is_partition(table));
}

/* An index that writers skip is also invalid, and it is rebuilt when it is enabled again. */
static int set_index_state(const struct catalog_row *row, struct err *err)
{
    struct ddl *d = row->d;
    uint32_t at;
    if (!lock_object(row, KV_ACCESS_EXCLUSIVE, err))
        return err->code;
    const struct cat_object *table = catalog_view_index_by_oid(d->view, read_key(row, 1), &at);
    if (!table)
        return ddl_again(d, row->action->catalog, err);
    const struct cat_index *x = &table->relation->indexes[at];
    bool sets_ready = strcmp(row->action->column, "indisready") == 0;
    if (is_true(row) && is_partitioned(table))
        return refuse(row, "A partitioned index becomes valid when all partitions have it.", err);
    if (is_true(row))
        return x->valid ? 0
                        : run_sql(row,
                                  arena_printf(d->arena, "REINDEX INDEX %s",
                                               qualify(row, table->namespace_oid, x->name)),
                                  err);
    if (is_needed(d, table, x) || (sets_ready && x->unique)) {
        session_notice(d->s, "WARNING", ERR_WARNING,
                       "index \"%s\" stays enabled because its table depends on it", x->name);
        return 0;
    }
    struct cat_object *copy = cat_object_copy(table);
    copy->relation->indexes[at].valid = false;
    copy->relation->indexes[at].retired |= sets_ready;
    return ddl_put_unless(ddl_oblige_writers(d, table, copy, err), d, table, copy, err);
}

/* ---- pg_attribute and pg_depend ---- */

/* The column keeps the sequence that it owns. `kind` is as in pg_attribute.attidentity. */
static int change_identity(const struct catalog_row *row, const struct cat_object *table,
                           const struct cat_column *c, char kind, struct err *err)
{
    const struct cat_object *sequence = NULL, *second = NULL;
    uint64_t at = 0;
    if (c && (ddl_next_owned(row->d, table->oid, c->attnum, &at, &sequence, err) ||
              (sequence && ddl_next_owned(row->d, table->oid, c->attnum, &at, &second, err))))
        return err->code;
    if (!sequence || second || !c->not_null || c->default_expr || c->generated_expr ||
        is_partitioned(table) || is_partition(table))
        return refuse(row,
                      "The column must be NOT NULL, own one sequence and have no default, and its "
                      "table must not be partitioned.",
                      err);
    if (ddl_check_identity_type(cat_column_declared(c), err))
        return err->code;
    struct cat_object *copy = cat_object_copy(table);
    struct cat_column *changed = &copy->relation->columns[c - table->relation->columns];
    changed->identity = kind;
    changed->sequence_oid = sequence->oid;
    return ddl_put(row->d, table, copy, err);
}

static int set_identity(const struct catalog_row *row, struct err *err)
{
    const struct cat_object *table = lock_object(row, KV_ACCESS_EXCLUSIVE, err);
    if (!table)
        return err->code;
    if (!strchr("ad", row->value[0]))
        return refuse(row, "The value of attidentity must be \"a\", \"d\" or empty.", err);
    return change_identity(row, table, cat_column_named(table->relation, row->keys[1]),
                           row->value[0], err);
}

/* A sequence depends internally on its column exactly if that is an identity column. */
static int set_dependency(const struct catalog_row *row, struct err *err)
{
    const struct cat_object *table = lock_object(row, KV_ACCESS_EXCLUSIVE, err);
    if (!table)
        return err->code;
    const struct cat_object *obj = catalog_view_object(row->d->view, read_key(row, 1));
    const struct cat_sequence *sequence = obj && obj->relation ? obj->relation->sequence : NULL;
    if (!sequence || sequence->owner_table != table->oid ||
        (row->value[0] != 'a' && row->value[0] != 'i'))
        return refuse(row, "Only the dependency of a sequence on its column can be changed.", err);
    return change_identity(row, table, cat_column_at(table->relation, sequence->owner_attnum),
                           row->value[0] == 'i' ? 'd' : 0, err);
}

static int set_not_null(const struct catalog_row *row, struct err *err)
{
    return alter_table(row, "ALTER COLUMN", is_true(row) ? "SET NOT NULL" : "DROP NOT NULL", err);
}

static int set_length(const struct catalog_row *row, struct err *err)
{
    enum { HEADER_BYTES = 4 };
    const struct cat_object *table = lock_object(row, KV_ACCESS_EXCLUSIVE, err);
    if (!table)
        return err->code;
    const struct cat_column *c = cat_column_named(table->relation, row->keys[1]);
    long typmod = strtol(row->value, NULL, 10);
    if (!c || cat_column_declared(c) != TYPE_VARCHAR ||
        c->collation != type_info(TYPE_VARCHAR)->collation)
        return refuse(
            row, "Only the length of a varchar column with the default collation can be changed.",
            err);
    if (c->typmod == typmod) /* The change of its parent table has reached it. */
        return 0;
    return alter_table(
        row, "ALTER COLUMN",
        typmod < 0 ? "TYPE varchar"
                   : arena_printf(row->d->arena, "TYPE varchar(%ld)", typmod - HEADER_BYTES),
        err);
}

/* ---- pg_class ---- */

static int set_size(const struct catalog_row *row, struct err *err)
{
    struct ddl *d = row->d;
    double value = strtod(row->value, NULL);
    if (!isfinite(value))
        return refuse(row, "The size of a table must be finite.", err);
    const struct cat_object *table = lock_object(row, KV_SHARE_UPDATE_EXCLUSIVE, err);
    if (!table)
        return err->code;
    char kind = cat_relkind(table->relation);
    if ((kind != 'r' && kind != 'm') || is_partitioned(table))
        return refuse(row, "Only the size of a table that stores rows can be set.", err);
    struct cat_object *copy = cat_object_copy(table);
    if (bug_if(!copy, err))
        return err->code;
    declared_size_set(copy, row->action->column, value);
    return ddl_put(d, table, copy, err);
}

/* ---- pg_trigger and pg_database ---- */

static int set_trigger_state(const struct catalog_row *row, struct err *err)
{
    static const char states[] = "ODRA";
    static const char *const commands[] = {"ENABLE TRIGGER", "DISABLE TRIGGER",
                                           "ENABLE REPLICA TRIGGER", "ENABLE ALWAYS TRIGGER"};
    const char *state = memchr(states, row->value[0], sizeof states - 1);
    return state ? alter_table(row, commands[state - states], "", err)
                 : refuse(row, "The value of tgenabled must be O, D, R or A.", err);
}

static int set_database_option(const struct catalog_row *row, struct err *err)
{
    const char *column = row->action->column;
    const char *option = strcmp(column, "datallowconn") == 0    ? "ALLOW_CONNECTIONS"
                         : strcmp(column, "datistemplate") == 0 ? "IS_TEMPLATE"
                                                                : "CONNECTION LIMIT";
    if (!catalog_view_named(row->d->view, CLASS_DATABASE, 0, row->keys[0]))
        return refuse(row, "The database template0 cannot be changed.", err);
    return run_sql(row,
                   arena_printf(row->d->arena, "ALTER DATABASE %s %s %s", quote(row, row->keys[0]),
                                option, row->value),
                   err);
}

static const struct catalog_action actions[] = {
    {"pg_attribute", AST_update_stmt, "attidentity", {"attrelid", "attname"}, set_identity},
    {"pg_attribute", AST_update_stmt, "attnotnull", {"attrelid", "attname"}, set_not_null},
    {"pg_attribute", AST_update_stmt, "atttypmod", {"attrelid", "attname"}, set_length},
    {"pg_class", AST_update_stmt, "relpages", {"oid"}, set_size},
    {"pg_class", AST_update_stmt, "reltuples", {"oid"}, set_size},
    {"pg_constraint", AST_update_stmt, "condeferrable", {"conrelid", "conname"}, set_timing},
    {"pg_constraint", AST_update_stmt, "condeferred", {"conrelid", "conname"}, set_timing},
    {"pg_constraint", AST_update_stmt, "convalidated", {"conrelid", "conname"}, set_validated},
    {"pg_database", AST_update_stmt, "datallowconn", {"datname"}, set_database_option},
    {"pg_database", AST_update_stmt, "datconnlimit", {"datname"}, set_database_option},
    {"pg_database", AST_update_stmt, "datistemplate", {"datname"}, set_database_option},
    {"pg_depend", AST_update_stmt, "deptype", {"refobjid", "objid"}, set_dependency},
    {"pg_enum", AST_delete_stmt, "", {"enumtypid", "enumlabel"}, remove_label},
    {"pg_enum", AST_update_stmt, "enumlabel", {"enumtypid", "enumlabel"}, rename_label},
    {"pg_index", AST_update_stmt, "indisready", {"indrelid", "indexrelid"}, set_index_state},
    {"pg_index", AST_update_stmt, "indisvalid", {"indrelid", "indexrelid"}, set_index_state},
    {"pg_trigger", AST_update_stmt, "tgenabled", {"tgrelid", "tgname"}, set_trigger_state},
};

const struct catalog_action *catalog_action_find(const char *catalog, enum ast_tag command,
                                                 const char *column)
{
    for (size_t i = 0; i < sizeof actions / sizeof *actions; i++)
        if (actions[i].command == command && strcmp(actions[i].catalog, catalog) == 0 &&
            strcmp(actions[i].column, column) == 0)
            return &actions[i];
    return NULL;
}
