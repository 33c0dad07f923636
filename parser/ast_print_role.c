#include <string.h>

#include "parser/ast_print_int.h"

static void print_role_spec(struct printer *p, const void *node)
{
    static const char *const words[] = {"", "CURRENT_ROLE", "CURRENT_USER", "SESSION_USER",
                                        "public"};
    const struct ast_role_spec *r = node;
    print_text(p, words[r->kind]);
    if (r->kind == AST_ROLE_NAME)
        print_name(p, r->name);
}

static void print_role_options(struct printer *p, const struct ast_list *options, bool alter)
{
    static const struct {
        const char *name;
        const char *words[2]; /* of false and true, or before a value */
    } known[] = {{"superuser", {" NOSUPERUSER", " SUPERUSER"}},
                 {"createrole", {" NOCREATEROLE", " CREATEROLE"}},
                 {"isreplication", {" NOREPLICATION", " REPLICATION"}},
                 {"createdb", {" NOCREATEDB", " CREATEDB"}},
                 {"canlogin", {" NOLOGIN", " LOGIN"}},
                 {"bypassrls", {" NOBYPASSRLS", " BYPASSRLS"}},
                 {"inherit", {" NOINHERIT", " INHERIT"}},
                 {"connectionlimit", {"", " CONNECTION LIMIT "}},
                 {"validuntil", {"", " VALID UNTIL "}},
                 {"sysid", {"", " SYSID "}}};
    for (uint32_t i = 0; i < ast_count(options); i++) {
        const struct ast_def_elem *o = ast_to(def_elem, options->items[i]);
        bool boolean = ast_is(a_const, o->arg) && ast_to(a_const, o->arg)->kind == AST_CONST_BOOL;
        for (size_t k = 0; k < sizeof known / sizeof known[0]; k++)
            if (strcmp(known[k].name, o->name) == 0) {
                print_text(p, known[k].words[boolean ? ast_to(a_const, o->arg)->ival : 1]);
                print_child(p, boolean ? NULL : o->arg);
            }
        if (strcmp(o->name, "password") == 0) {
            print_text(p, o->arg ? " PASSWORD " : " PASSWORD NULL");
            print_child(p, o->arg);
        }
        const char *list = strcmp(o->name, "adminmembers") == 0  ? " ADMIN "
                           : strcmp(o->name, "addroleto") == 0   ? " IN ROLE "
                           : strcmp(o->name, "rolemembers") == 0 ? (alter ? " USER " : " ROLE ")
                                                                 : NULL;
        if (list) {
            print_text(p, list);
            print_list(p, ast_to(node_list, o->arg)->items, ", ");
        }
    }
}

static const char *const role_words[] = {"ROLE ", "USER ", "GROUP "};

static void print_create_role_stmt(struct printer *p, const void *node)
{
    const struct ast_create_role_stmt *s = node;
    print_text(p, "CREATE ");
    print_verb(p, role_words[s->kind], s->name, "");
    print_role_options(p, s->options, false);
}

static void print_alter_role_stmt(struct printer *p, const void *node)
{
    const struct ast_alter_role_stmt *s = node;
    print_text(p, "ALTER ");
    print_clause(p, role_words[s->kind], s->role);
    if (s->kind == AST_ROLE_GROUP)
        print_text(p, ast_to(def_elem, s->options->items[0])->action == AST_DEF_ADD ? " ADD"
                                                                                    : " DROP");
    print_role_options(p, s->options, true);
}

static void print_alter_role_set_stmt(struct printer *p, const void *node)
{
    const struct ast_alter_role_set_stmt *s = node;
    print_text(p, s->role ? "ALTER ROLE " : "ALTER ROLE ALL");
    print_child(p, s->role);
    if (s->database)
        print_verb(p, " IN DATABASE ", s->database, "");
    print_clause(p, " ", s->set);
}

static void print_drop_role_stmt(struct printer *p, const void *node)
{
    const struct ast_drop_role_stmt *s = node;
    print_text(p, s->missing_ok ? "DROP ROLE IF EXISTS " : "DROP ROLE ");
    print_list(p, s->roles, ", ");
}

static void print_access_priv(struct printer *p, const void *node)
{
    const struct ast_access_priv *a = node;
    static const char *const words[] = {"select", "references", "create"};
    bool bare = !a->name || strcmp(a->name, "alter system") == 0;
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++)
        bare = bare || strcmp(a->name, words[i]) == 0;
    if (bare)
        print_text(p, a->name ? a->name : "ALL");
    else
        print_name(p, a->name);
    print_columns(p, a->columns);
}

static void print_grant_target(struct printer *p, const struct ast_grant_stmt *s)
{
    const char *kind =
        s->kind == AST_OBJ_FOREIGN_SERVER ? "FOREIGN SERVER" : ast_object_kind_name(s->kind);
    if (s->target == AST_GRANT_ALL_IN_SCHEMA) {
        print_format(p, " ON ALL %sS IN SCHEMA ", kind);
    } else if (s->target == AST_GRANT_DEFAULTS) {
        print_format(p, " ON %sS", kind);
        return;
    } else {
        print_format(p, " ON %s ", kind);
    }
    for (uint32_t i = 0; i < s->objects->count; i++) {
        print_text(p, i ? ", " : "");
        if (s->kind == AST_OBJ_PARAMETER)
            print_setting(p, ast_string_at(s->objects, i));
        else
            print_object(p, s->kind, s->objects->items[i]);
    }
}

static void print_grant_stmt(struct printer *p, const void *node)
{
    const struct ast_grant_stmt *s = node;
    print_text(p, s->is_grant ? "GRANT " : "REVOKE ");
    print_text(p, s->grant_option && !s->is_grant ? "GRANT OPTION FOR " : "");
    print_text(p, s->privileges ? "" : "ALL");
    print_list(p, s->privileges, ", ");
    print_grant_target(p, s);
    print_text(p, s->is_grant ? " TO " : " FROM ");
    print_list(p, s->grantees, ", ");
    print_text(p, s->grant_option && s->is_grant ? " WITH GRANT OPTION" : "");
    print_clause(p, " GRANTED BY ", s->grantor);
    print_behavior(p, s->behavior);
}

static void print_membership_options(struct printer *p, const struct ast_grant_role_stmt *s)
{
    for (uint32_t i = 0; i < ast_count(s->options); i++) {
        const struct ast_def_elem *option = ast_to(def_elem, s->options->items[i]);
        bool is_on = ast_to(a_const, option->arg)->ival;
        print_text(p, !s->is_grant ? "" : i ? ", " : " WITH ");
        if (strcmp(option->name, "admin") == 0)
            print_text(p, "ADMIN");
        else
            print_name(p, option->name);
        print_text(p, !s->is_grant ? " OPTION FOR " : is_on ? " OPTION" : " FALSE");
    }
}

static void print_grant_role_stmt(struct printer *p, const void *node)
{
    const struct ast_grant_role_stmt *s = node;
    print_text(p, s->is_grant ? "GRANT " : "REVOKE ");
    if (!s->is_grant)
        print_membership_options(p, s);
    print_list(p, s->granted, ", ");
    print_text(p, s->is_grant ? " TO " : " FROM ");
    print_list(p, s->grantees, ", ");
    if (s->is_grant)
        print_membership_options(p, s);
    print_clause(p, " GRANTED BY ", s->grantor);
    print_behavior(p, s->behavior);
}

static void print_alter_default_privileges_stmt(struct printer *p, const void *node)
{
    const struct ast_alter_default_privileges_stmt *s = node;
    print_text(p, "ALTER DEFAULT PRIVILEGES");
    for (uint32_t i = 0; i < ast_count(s->options); i++) {
        const struct ast_def_elem *o = ast_to(def_elem, s->options->items[i]);
        const struct ast_list *items = ast_to(node_list, o->arg)->items;
        bool schemas = strcmp(o->name, "schemas") == 0;
        print_text(p, schemas ? " IN SCHEMA " : " FOR ROLE ");
        if (schemas)
            print_strings(p, items);
        else
            print_list(p, items, ", ");
    }
    print_clause(p, " ", s->action);
}

static void print_drop_owned_stmt(struct printer *p, const void *node)
{
    const struct ast_drop_owned_stmt *s = node;
    print_text(p, "DROP OWNED BY ");
    print_list(p, s->roles, ", ");
    print_behavior(p, s->behavior);
}

static void print_reassign_owned_stmt(struct printer *p, const void *node)
{
    const struct ast_reassign_owned_stmt *s = node;
    print_text(p, "REASSIGN OWNED BY ");
    print_list(p, s->roles, ", ");
    print_clause(p, " TO ", s->new_role);
}

/* Prints what follows the name in CREATE and ALTER EVENT TRIGGER. */
void print_event_trigger(struct printer *p, const struct ast_define_stmt *stmt)
{
    struct ast_node *const *options = stmt->options->items;
    uint32_t count = ast_count(stmt->options);
    const struct ast_node *last = ast_to(def_elem, options[count - 1])->arg;
    if (stmt->is_alter) {
        char enabled = ast_to(string, last)->text[0];
        print_text(p, enabled == 'D' ? " DISABLE" : " ENABLE");
        print_text(p, enabled == 'R' ? " REPLICA" : enabled == 'A' ? " ALWAYS" : "");
        return;
    }
    print_text(p, " ON ");
    print_name(p, ast_to(string, ast_to(def_elem, options[count - 2])->arg)->text);
    for (uint32_t i = 0; i + 2 < count; i++) {
        const struct ast_def_elem *filter = ast_to(def_elem, options[i]);
        const struct ast_list *values = ast_to(node_list, filter->arg)->items;
        print_text(p, i ? " AND " : " WHEN ");
        print_name(p, filter->name);
        for (uint32_t k = 0; k < ast_count(values); k++) {
            print_text(p, k ? ", " : " IN (");
            print_literal(p, ast_string_at(values, k));
        }
        print_text(p, ")");
    }
    print_text(p, " EXECUTE FUNCTION ");
    print_dotted(p, ast_to(node_list, last)->items);
    print_text(p, "()");
}

static void print_policy_stmt(struct printer *p, const void *node)
{
    const struct ast_policy_stmt *s = node;
    print_verb(p, s->is_alter ? "ALTER POLICY " : "CREATE POLICY ", s->name, "");
    print_clause(p, " ON ", s->relation);
    print_text(p, s->restrictive ? " AS RESTRICTIVE" : "");
    print_text(p, s->command == 'r'   ? " FOR SELECT"
                  : s->command == 'a' ? " FOR INSERT"
                  : s->command == 'w' ? " FOR UPDATE"
                  : s->command == 'd' ? " FOR DELETE"
                                      : "");
    print_text(p, s->roles ? " TO " : "");
    print_list(p, s->roles, ", ");
    print_clause(p, " USING (", s->using_expr);
    print_text(p, s->using_expr ? ")" : "");
    print_clause(p, " WITH CHECK (", s->with_check);
    print_text(p, s->with_check ? ")" : "");
}

static void print_trigger_events(struct printer *p, const struct ast_create_trigger_stmt *s)
{
    print_text(p, s->timing == AST_TRIGGER_BEFORE  ? " BEFORE "
                  : s->timing == AST_TRIGGER_AFTER ? " AFTER "
                                                   : " INSTEAD OF ");
    for (uint32_t i = 0; i < s->events->count; i++) {
        const struct ast_def_elem *e = ast_to(def_elem, s->events->items[i]);
        print_format(p, "%s%s%s", i ? " OR " : "", e->name, e->arg ? " OF " : "");
        if (e->arg)
            print_strings(p, ast_to(node_list, e->arg)->items);
    }
}

static void print_create_trigger_stmt(struct printer *p, const void *node)
{
    const struct ast_create_trigger_stmt *s = node;
    print_format(p, "CREATE %s%sTRIGGER ", s->replace ? "OR REPLACE " : "",
                 s->is_constraint ? "CONSTRAINT " : "");
    print_name(p, s->name);
    print_trigger_events(p, s);
    print_clause(p, " ON ", s->relation);
    print_clause(p, " FROM ", s->from);
    print_text(p, s->deferrable ? " DEFERRABLE" : "");
    print_text(p, s->initially_deferred ? " INITIALLY DEFERRED" : "");
    for (uint32_t i = 0; i < ast_count(s->referencing); i++) {
        const struct ast_def_elem *e = ast_to(def_elem, s->referencing->items[i]);
        print_format(p, "%s %s AS ", i ? "" : " REFERENCING", e->name);
        print_name(p, ast_to(string, e->arg)->text);
    }
    print_text(p, s->for_each_row ? " FOR EACH ROW" : " FOR EACH STATEMENT");
    print_clause(p, " WHEN (", s->when);
    print_text(p, s->when ? ") EXECUTE FUNCTION " : " EXECUTE FUNCTION ");
    print_dotted(p, s->function);
    print_text(p, "(");
    for (uint32_t i = 0; i < ast_count(s->args); i++) {
        print_text(p, i ? ", " : "");
        print_literal(p, ast_string_at(s->args, i));
    }
    print_text(p, ")");
}

static void print_rule_stmt(struct printer *p, const void *node)
{
    const struct ast_rule_stmt *s = node;
    print_text(p, s->replace ? "CREATE OR REPLACE RULE " : "CREATE RULE ");
    print_name(p, s->name);
    print_format(p, " AS ON %s", s->event);
    print_clause(p, " TO ", s->relation);
    print_clause(p, " WHERE ", s->where);
    print_text(p, s->instead ? " DO INSTEAD (" : " DO (");
    print_list(p, s->actions, "; ");
    print_text(p, ")");
}

static void print_tablespace_stmt(struct printer *p, const void *node)
{
    const struct ast_tablespace_stmt *s = node;
    print_text(p, s->location ? "CREATE TABLESPACE " : "ALTER TABLESPACE ");
    print_name(p, s->name);
    print_clause(p, " OWNER ", s->owner);
    if (s->location) {
        print_text(p, " LOCATION ");
        print_literal(p, s->location);
    }
    if (!s->options)
        return;
    print_text(p, s->location ? " WITH " : s->is_reset ? " RESET " : " SET ");
    print_reloptions(p, s->options);
}

static void print_move_all_stmt(struct printer *p, const void *node)
{
    const struct ast_move_all_stmt *s = node;
    print_format(p, "ALTER %s ALL IN TABLESPACE ", ast_object_kind_name(s->kind));
    print_name(p, s->source);
    print_text(p, s->owners ? " OWNED BY " : "");
    print_list(p, s->owners, ", ");
    print_text(p, " SET TABLESPACE ");
    print_name(p, s->target);
    print_text(p, s->nowait ? " NOWAIT" : "");
}

print_fn *print_role_fn(enum ast_tag tag)
{
    static print_fn *const printers[AST_TAG_COUNT] = {
        [AST_create_trigger_stmt] = print_create_trigger_stmt,
        [AST_policy_stmt] = print_policy_stmt,
        [AST_publication_item] = print_publication_item,
        [AST_publication_stmt] = print_publication_stmt,
        [AST_foreign_stmt] = print_foreign_stmt,
        [AST_import_foreign_stmt] = print_import_foreign_stmt,
        [AST_subscription_stmt] = print_subscription_stmt,
        [AST_tablespace_stmt] = print_tablespace_stmt,
        [AST_move_all_stmt] = print_move_all_stmt,
        [AST_rule_stmt] = print_rule_stmt,
        [AST_role_spec] = print_role_spec,
        [AST_create_role_stmt] = print_create_role_stmt,
        [AST_alter_role_stmt] = print_alter_role_stmt,
        [AST_alter_role_set_stmt] = print_alter_role_set_stmt,
        [AST_drop_role_stmt] = print_drop_role_stmt,
        [AST_access_priv] = print_access_priv,
        [AST_grant_stmt] = print_grant_stmt,
        [AST_grant_role_stmt] = print_grant_role_stmt,
        [AST_alter_default_privileges_stmt] = print_alter_default_privileges_stmt,
        [AST_drop_owned_stmt] = print_drop_owned_stmt,
        [AST_reassign_owned_stmt] = print_reassign_owned_stmt,
    };
    return printers[tag];
}
