#include "parser/statement_kind.h"

#include <assert.h>
#include <string.h>

static const struct {
    const char *tag;
    uint32_t traits;
} kinds[AST_TAG_COUNT] = {
#define QUERY(node, tag, traits) [AST_##node] = {tag, STMT_QUERY | (traits)},
#define UTILITY(node, tag, traits, function) [AST_##node] = {tag, STMT_UTILITY | (traits)},
#define DDL(node, tag, traits, function) [AST_##node] = {tag, STMT_DDL | (traits)},
#include "parser/statement.def"
};

struct ast_range_var *statement_catalog_target(const struct ast_node *node)
{
    static const char *const catalogs[] = {"pg_attribute", "pg_class",  "pg_constraint",
                                           "pg_database",  "pg_depend", "pg_enum",
                                           "pg_index",     "pg_trigger"};
    struct ast_range_var *target = NULL;
    if (ast_is(update_stmt, node) && !ast_to(update_stmt, node)->returning)
        target = ast_to(update_stmt, node)->relation;
    else if (ast_is(delete_stmt, node) && !ast_to(delete_stmt, node)->returning)
        target = ast_to(delete_stmt, node)->relation;
    if (!target || strncmp(target->name, "pg_", 3) != 0 ||
        (target->schema && strcmp(target->schema, "pg_catalog") != 0))
        return NULL;
    for (size_t i = 0; i < sizeof catalogs / sizeof *catalogs; i++)
        if (strcmp(target->name, catalogs[i]) == 0)
            return target;
    return NULL;
}

uint32_t statement_traits(const struct ast_node *node)
{
    uint32_t traits = kinds[ast_tag_of(node)].traits;
    switch (ast_tag_of(node)) {
    case AST_select_stmt:
        return ast_to(select_stmt, node)->into ? STMT_DDL : traits;
    case AST_copy_stmt:
        return traits | (ast_to(copy_stmt, node)->is_from ? STMT_CHANGES_ROWS : 0);
    case AST_drop_stmt:
        return traits | (ast_to(drop_stmt, node)->kind == AST_OBJ_POLICY ? STMT_CHANGES_ACCESS : 0);
    case AST_rename_stmt:
        return traits | (ast_to(rename_stmt, node)->kind == AST_OBJ_ROLE ? STMT_CHANGES_ACCESS : 0);
    default:
        return statement_catalog_target(node) ? STMT_DDL : traits;
    }
}

/* Returns the words that replace those of the statement's row, or NULL. */
static const char *find_variant(const struct ast_node *node)
{
    static const char *const transaction[] = {[AST_TRANS_START] = "START TRANSACTION",
                                              [AST_TRANS_COMMIT] = "COMMIT",
                                              [AST_TRANS_ROLLBACK] = "ROLLBACK",
                                              [AST_TRANS_SAVEPOINT] = "SAVEPOINT",
                                              [AST_TRANS_RELEASE] = "RELEASE",
                                              [AST_TRANS_ROLLBACK_TO] = "ROLLBACK",
                                              [AST_TRANS_PREPARE] = "PREPARE TRANSACTION",
                                              [AST_TRANS_COMMIT_PREPARED] = "COMMIT PREPARED",
                                              [AST_TRANS_ROLLBACK_PREPARED] = "ROLLBACK PREPARED"};
    static const char *const cost_model[] = {NULL, "TRAIN COST MODEL", "PROMOTE COST MODEL",
                                             "ROLLBACK COST MODEL"};
    switch (ast_tag_of(node)) {
    case AST_transaction_stmt:
        return transaction[ast_to(transaction_stmt, node)->kind];
    case AST_cost_model_stmt:
        return cost_model[ast_to(cost_model_stmt, node)->action];
    case AST_variable_set_stmt: {
        enum ast_set_kind kind = ast_to(variable_set_stmt, node)->kind;
        return kind == AST_SET_RESET || kind == AST_SET_RESET_ALL ? "RESET" : NULL;
    }
    case AST_fetch_stmt:
        return ast_to(fetch_stmt, node)->is_move ? "MOVE" : NULL;
    case AST_vacuum_stmt:
        return ast_to(vacuum_stmt, node)->is_vacuum ? NULL : "ANALYZE";
    case AST_grant_stmt:
        return ast_to(grant_stmt, node)->is_grant ? NULL : "REVOKE";
    case AST_grant_role_stmt:
        return ast_to(grant_role_stmt, node)->is_grant ? NULL : "REVOKE ROLE";
    case AST_select_stmt:
        return ast_to(select_stmt, node)->into ? "SELECT INTO" : NULL;
    case AST_create_table_as:
        return ast_to(create_table_as, node)->kind == AST_OBJ_MATVIEW ? "CREATE MATERIALIZED VIEW"
                                                                      : NULL;
    case AST_publication_stmt:
        return ast_to(publication_stmt, node)->action ? "ALTER PUBLICATION" : NULL;
    case AST_subscription_stmt:
        return ast_to(subscription_stmt, node)->action ? "ALTER SUBSCRIPTION" : NULL;
    case AST_tablespace_stmt:
        return ast_to(tablespace_stmt, node)->location ? NULL : "ALTER TABLESPACE";
    case AST_policy_stmt:
        return ast_to(policy_stmt, node)->is_alter ? "ALTER POLICY" : NULL;
    case AST_define_stmt:
        return ast_to(define_stmt, node)->is_alter ? "ALTER" : NULL;
    case AST_create_stmt:
        return ast_to(create_stmt, node)->server ? "CREATE FOREIGN TABLE" : NULL;
    case AST_foreign_stmt: {
        enum ast_def_action action = ast_to(foreign_stmt, node)->action;
        return action == AST_DEF_SET ? "ALTER" : action == AST_DEF_DROP ? "DROP" : NULL;
    }
    case AST_unsupported_stmt:
        return ast_to(unsupported_stmt, node)->name;
    default:
        return NULL;
    }
}

/* Returns the words that end the tag and say what the statement acts on, or NULL. */
static const char *find_object_words(const struct ast_node *node)
{
    static const char *const discarded[] = {"ALL", "PLANS", "SEQUENCES", "TEMP"};
    switch (ast_tag_of(node)) {
    case AST_discard_stmt:
        return discarded[ast_to(discard_stmt, node)->kind];
    case AST_move_all_stmt:
        return ast_object_kind_name(ast_to(move_all_stmt, node)->kind);
    case AST_foreign_stmt:
        return ast_object_kind_name(ast_to(foreign_stmt, node)->kind);
    case AST_close_stmt:
        return ast_to(close_stmt, node)->name ? NULL : "ALL";
    case AST_deallocate_stmt:
        return ast_to(deallocate_stmt, node)->name ? NULL : "ALL";
    case AST_create_function_stmt: {
        const struct ast_create_function_stmt *f = ast_to(create_function_stmt, node);
        return f->is_procedure   ? "PROCEDURE"
               : f->is_aggregate ? "AGGREGATE"
               : f->is_operator  ? "OPERATOR"
                                 : "FUNCTION";
    }
    case AST_rename_stmt: {
        const struct ast_rename_stmt *r = ast_to(rename_stmt, node);
        bool is_part = r->kind == AST_OBJ_COLUMN || r->kind == AST_OBJ_ATTRIBUTE ||
                       r->kind == AST_OBJ_TABCONSTRAINT || r->kind == AST_OBJ_DOMCONSTRAINT;
        return ast_object_kind_name(is_part ? r->relation_kind : r->kind);
    }
    case AST_alter_function_stmt:
        return ast_object_kind_name(ast_to(alter_function_stmt, node)->kind);
    case AST_alter_depends_stmt:
        return ast_object_kind_name(ast_to(alter_depends_stmt, node)->kind);
    case AST_alter_owner_stmt:
        return ast_object_kind_name(ast_to(alter_owner_stmt, node)->kind);
    case AST_alter_schema_stmt:
        return ast_object_kind_name(ast_to(alter_schema_stmt, node)->kind);
    case AST_alter_table_stmt:
        return ast_object_kind_name(ast_to(alter_table_stmt, node)->kind);
    case AST_define_stmt:
        return ast_object_kind_name(ast_to(define_stmt, node)->kind);
    case AST_drop_stmt:
        return ast_object_kind_name(ast_to(drop_stmt, node)->kind);
    default:
        return NULL;
    }
}

const char *statement_tag(const struct ast_node *node, char tag[COMMAND_TAG_BYTES])
{
    const char *command = find_variant(node), *object = find_object_words(node);
    if (!command)
        command = kinds[ast_tag_of(node)].tag;
    assert(command && strlen(command) + (object ? strlen(object) : 0) + 1 < COMMAND_TAG_BYTES);
    char *end = stpcpy(tag, command);
    if (object)
        (void)stpcpy(stpcpy(end, " "), object);
    return tag;
}
