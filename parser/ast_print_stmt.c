#include <string.h>

#include "parser/ast_print_int.h"

/* ---- parts ---- */

const struct ast_def_elem *print_option_at(const struct ast_list *options, uint32_t i)
{
    return ast_to(def_elem, options->items[i]);
}

/* " (name value, ...)" as EXPLAIN, VACUUM, COPY write it; NULL prints nothing. */
static void print_paren_options(struct printer *p, const struct ast_list *options)
{
    if (!options)
        return;
    print_text(p, " (");
    for (uint32_t i = 0; i < options->count; i++) {
        const struct ast_def_elem *o = print_option_at(options, i);
        print_text(p, i ? ", " : "");
        if (strcmp(o->name, "analyze") == 0)
            print_text(p, "ANALYZE");
        else
            print_name(p, o->name);
        print_clause(p, " ", o->arg);
    }
    print_text(p, ")");
}

static void print_copy_options(struct printer *p, const struct ast_list *options)
{
    if (!options)
        return;
    print_text(p, " WITH (");
    for (uint32_t i = 0; i < options->count; i++) {
        const struct ast_def_elem *o = print_option_at(options, i);
        print_text(p, i ? ", " : "");
        print_name(p, o->name);
        print_clause(p, " ", o->arg);
    }
    print_text(p, ")");
}

/* A setting's name: words joined by dots. */
void print_setting(struct printer *p, const char *name)
{
    char word[512];
    for (;;) {
        const char *dot = strchrnul(name, '.');
        size_t len =
            (size_t)(dot - name) < sizeof word - 1 ? (size_t)(dot - name) : sizeof word - 1;
        memcpy(word, name, len);
        word[len] = 0;
        print_name_copy(p, word);
        if (!*dot)
            return;
        print_text(p, ".");
        name = dot + 1;
    }
}

/* ---- COPY, transactions, settings ---- */

static void print_copy_stmt(struct printer *p, const void *node)
{
    const struct ast_copy_stmt *s = node;
    print_text(p, "COPY ");
    print_child(p, s->relation);
    print_columns(p, s->columns);
    if (s->query) {
        print_clause(p, "(", s->query);
        print_text(p, ")");
    }
    print_text(p, s->is_from ? " FROM " : " TO ");
    print_text(p, s->is_program ? "PROGRAM " : "");
    if (s->filename)
        print_literal(p, s->filename);
    else
        print_text(p, s->is_from ? "STDIN" : "STDOUT");
    print_copy_options(p, s->options);
    print_clause(p, " WHERE ", s->where);
}

static void print_modes(struct printer *p, const struct ast_list *modes)
{
    for (uint32_t i = 0; i < ast_count(modes); i++) {
        const struct ast_def_elem *o = print_option_at(modes, i);
        const struct ast_a_const *c = ast_to(a_const, o->arg);
        print_text(p, i ? ", " : " ");
        if (strcmp(o->name, "transaction_isolation") == 0)
            print_format(p, "ISOLATION LEVEL %s", c->text);
        else if (strcmp(o->name, "transaction_read_only") == 0)
            print_text(p, c->ival ? "READ ONLY" : "READ WRITE");
        else
            print_text(p, c->ival ? "DEFERRABLE" : "NOT DEFERRABLE");
    }
}

static void print_transaction_stmt(struct printer *p, const void *node)
{
    static const char *const words[] = {"BEGIN",
                                        "START TRANSACTION",
                                        "COMMIT",
                                        "ROLLBACK",
                                        "SAVEPOINT ",
                                        "RELEASE ",
                                        "ROLLBACK TO ",
                                        "PREPARE TRANSACTION ",
                                        "COMMIT PREPARED ",
                                        "ROLLBACK PREPARED "};
    const struct ast_transaction_stmt *s = node;
    print_text(p, words[s->kind]);
    print_modes(p, s->options);
    if (s->name && s->kind >= AST_TRANS_PREPARE)
        print_literal(p, s->name);
    else if (s->name)
        print_name(p, s->name);
    print_text(p, s->chain ? " AND CHAIN" : "");
}

static void print_set_multi(struct printer *p, const struct ast_variable_set_stmt *s)
{
    if (strcmp(s->name, "TRANSACTION SNAPSHOT") == 0) {
        print_text(p, "TRANSACTION SNAPSHOT ");
        print_list(p, s->args, ", ");
        return;
    }
    print_text(p, strcmp(s->name, "TRANSACTION") == 0 ? "TRANSACTION"
                                                      : "SESSION CHARACTERISTICS AS TRANSACTION");
    print_modes(p, s->args);
}

/* The interval of SET TIME ZONE: the one argument that is no constant. */
static void print_zone_interval(struct printer *p, const struct ast_type_cast *cast)
{
    const struct ast_list *typmods = cast->type->typmods;
    int64_t mask = typmods ? ast_to(a_const, typmods->items[0])->ival : 0;
    print_text(p, "TIME ZONE INTERVAL ");
    if (ast_count(typmods) > 1)
        print_format(p, "(%lld) ", (long long)ast_to(a_const, typmods->items[1])->ival);
    print_child(p, cast->arg);
    if (ast_count(typmods) == 1)
        print_text(p, mask == (1 << 10)   ? " HOUR"
                      : mask == (1 << 11) ? " MINUTE"
                                          : " HOUR TO MINUTE");
}

static void print_variable_set_stmt(struct printer *p, const void *node)
{
    const struct ast_variable_set_stmt *s = node;
    if (s->kind == AST_SET_RESET || s->kind == AST_SET_RESET_ALL) {
        print_text(p, s->kind == AST_SET_RESET ? "RESET " : "RESET ALL");
        if (s->kind == AST_SET_RESET)
            print_setting(p, s->name);
        return;
    }
    print_text(p, s->is_local ? "SET LOCAL " : "SET ");
    if (s->kind == AST_SET_MULTI) {
        print_set_multi(p, s);
    } else if (s->args && ast_is(type_cast, s->args->items[0])) {
        print_zone_interval(p, ast_to(type_cast, s->args->items[0]));
    } else {
        print_setting(p, s->name);
        print_text(p, s->kind == AST_SET_CURRENT   ? " FROM CURRENT"
                      : s->kind == AST_SET_DEFAULT ? " TO DEFAULT"
                                                   : " TO ");
        print_list(p, s->args, ", ");
    }
}

static void print_variable_show_stmt(struct printer *p, const void *node)
{
    const char *name = ast_to(variable_show_stmt, node)->name;
    bool all = strcmp(name, "all") == 0;
    print_text(p, all ? "SHOW ALL" : "SHOW ");
    if (!all)
        print_setting(p, name);
}

static void print_constraints_set_stmt(struct printer *p, const void *node)
{
    const struct ast_constraints_set_stmt *s = node;
    print_text(p, s->constraints ? "SET CONSTRAINTS " : "SET CONSTRAINTS ALL");
    print_list(p, s->constraints, ", ");
    print_text(p, s->deferred ? " DEFERRED" : " IMMEDIATE");
}

static void print_explain_stmt(struct printer *p, const void *node)
{
    const struct ast_explain_stmt *s = node;
    print_text(p, "EXPLAIN");
    print_paren_options(p, s->options);
    print_clause(p, " ", s->query);
}

/* ---- prepared statements and cursors ---- */

static void print_prepare_stmt(struct printer *p, const void *node)
{
    const struct ast_prepare_stmt *s = node;
    print_text(p, "PREPARE ");
    print_name(p, s->name);
    print_bracketed(p, " ", s->types);
    print_clause(p, " AS ", s->query);
}

static void print_execute_stmt(struct printer *p, const void *node)
{
    const struct ast_execute_stmt *s = node;
    print_text(p, "EXECUTE ");
    print_name(p, s->name);
    print_bracketed(p, "", s->params);
}

void print_verb(struct printer *p, const char *verb, const char *name, const char *all)
{
    print_text(p, verb);
    if (name)
        print_name(p, name);
    else
        print_text(p, all);
}

static void print_deallocate_stmt(struct printer *p, const void *node)
{
    print_verb(p, "DEALLOCATE ", ast_to(deallocate_stmt, node)->name, "ALL");
}

static void print_declare_cursor_stmt(struct printer *p, const void *node)
{
    const struct ast_declare_cursor_stmt *s = node;
    print_verb(p, "DECLARE ", s->name, "");
    print_text(p, s->binary ? " BINARY" : "");
    print_text(p, s->insensitive ? " INSENSITIVE" : "");
    print_text(p, s->asensitive ? " ASENSITIVE" : "");
    print_text(p, s->no_scroll ? " NO SCROLL" : "");
    print_text(p, s->scroll ? " SCROLL" : "");
    print_text(p, s->hold ? " CURSOR WITH HOLD FOR " : " CURSOR FOR ");
    print_child(p, s->query);
}

static void print_fetch_stmt(struct printer *p, const void *node)
{
    static const char *const words[] = {"FORWARD ", "BACKWARD ", "ABSOLUTE ", "RELATIVE "};
    const struct ast_fetch_stmt *s = node;
    print_text(p, s->is_move ? "MOVE " : "FETCH ");
    print_text(p, words[s->dir]);
    if (s->count == INT64_MAX)
        print_text(p, "ALL");
    else
        print_format(p, "%lld", (long long)s->count);
    print_verb(p, " FROM ", s->name, "");
}

static void print_close_stmt(struct printer *p, const void *node)
{
    print_verb(p, "CLOSE ", ast_to(close_stmt, node)->name, "ALL");
}

static void print_listen_stmt(struct printer *p, const void *node)
{
    print_verb(p, "LISTEN ", ast_to(listen_stmt, node)->name, "");
}

static void print_unlisten_stmt(struct printer *p, const void *node)
{
    print_verb(p, "UNLISTEN ", ast_to(unlisten_stmt, node)->name, "*");
}

static void print_notify_stmt(struct printer *p, const void *node)
{
    const struct ast_notify_stmt *s = node;
    print_verb(p, "NOTIFY ", s->name, "");
    if (s->payload) {
        print_text(p, ", ");
        print_literal(p, s->payload);
    }
}

static void print_discard_stmt(struct printer *p, const void *node)
{
    static const char *const words[] = {"DISCARD ALL", "DISCARD PLANS", "DISCARD SEQUENCES",
                                        "DISCARD TEMP"};
    print_text(p, words[ast_to(discard_stmt, node)->kind]);
}

static void print_checkpoint_stmt(struct printer *p, const void *node)
{
    (void)node;
    print_text(p, "CHECKPOINT");
}

static void print_load_stmt(struct printer *p, const void *node)
{
    print_text(p, "LOAD ");
    print_literal(p, ast_to(load_stmt, node)->filename);
}

static void print_alter_system_stmt(struct printer *p, const void *node)
{
    print_clause(p, "ALTER SYSTEM ", ast_to(alter_system_stmt, node)->set);
}

static void print_do_stmt(struct printer *p, const void *node)
{
    const struct ast_do_stmt *s = node;
    print_text(p, "DO");
    for (uint32_t i = 0; i < s->args->count; i++) {
        print_text(p, strcmp(print_option_at(s->args, i)->name, "as") == 0 ? " " : " LANGUAGE ");
        print_child(p, print_option_at(s->args, i)->arg);
    }
}

static void print_call_stmt(struct printer *p, const void *node)
{
    print_clause(p, "CALL ", ast_to(call_stmt, node)->call);
}

static void print_lock_stmt(struct printer *p, const void *node)
{
    static const char *const modes[] = {
        "",      "ACCESS SHARE",        "ROW SHARE", "ROW EXCLUSIVE",   "SHARE UPDATE EXCLUSIVE",
        "SHARE", "SHARE ROW EXCLUSIVE", "EXCLUSIVE", "ACCESS EXCLUSIVE"};
    const struct ast_lock_stmt *s = node;
    print_text(p, "LOCK TABLE ");
    print_list(p, s->relations, ", ");
    print_format(p, " IN %s MODE", modes[s->mode]);
    print_text(p, s->nowait ? " NOWAIT" : "");
}

/* ---- maintenance ---- */

static void print_vacuum_relation(struct printer *p, const void *node)
{
    const struct ast_vacuum_relation *r = node;
    print_child(p, r->relation);
    print_columns(p, r->columns);
}

static void print_vacuum_stmt(struct printer *p, const void *node)
{
    const struct ast_vacuum_stmt *s = node;
    print_text(p, s->is_vacuum ? "VACUUM" : "ANALYZE");
    print_paren_options(p, s->options);
    print_text(p, s->relations ? " " : "");
    print_list(p, s->relations, ", ");
}

static void print_cost_model_stmt(struct printer *p, const void *node)
{
    static const char *const words[] = {"SHOW COST MODELS", "TRAIN COST MODEL",
                                        "PROMOTE COST MODEL", "ROLLBACK COST MODEL"};
    print_text(p, words[ast_to(cost_model_stmt, node)->action]);
    print_paren_options(p, ast_to(cost_model_stmt, node)->options);
}

static void print_reindex_stmt(struct printer *p, const void *node)
{
    static const char *const words[] = {" INDEX ", " TABLE ", " SCHEMA", " SYSTEM", " DATABASE"};
    const struct ast_reindex_stmt *s = node;
    print_text(p, "REINDEX");
    print_paren_options(p, s->options);
    print_text(p, words[s->kind]);
    print_child(p, s->relation);
    print_text(p, s->name ? " " : "");
    if (s->name)
        print_name(p, s->name);
}

static void print_cluster_stmt(struct printer *p, const void *node)
{
    const struct ast_cluster_stmt *s = node;
    print_text(p, "CLUSTER");
    print_paren_options(p, s->options);
    print_clause(p, " ", s->relation);
    if (s->index_name) {
        print_text(p, " USING ");
        print_name(p, s->index_name);
    }
}

static void print_truncate_stmt(struct printer *p, const void *node)
{
    const struct ast_truncate_stmt *s = node;
    print_text(p, "TRUNCATE TABLE ");
    print_list(p, s->relations, ", ");
    print_text(p, s->restart_identity ? " RESTART IDENTITY" : "");
    print_behavior(p, s->behavior);
}

static void print_unsupported_stmt(struct printer *p, const void *node)
{
    print_text(p, ast_to(unsupported_stmt, node)->name);
}

print_fn *print_stmt_fn(enum ast_tag tag)
{
    static print_fn *const printers[AST_TAG_COUNT] = {
        [AST_copy_stmt] = print_copy_stmt,
        [AST_transaction_stmt] = print_transaction_stmt,
        [AST_variable_set_stmt] = print_variable_set_stmt,
        [AST_variable_show_stmt] = print_variable_show_stmt,
        [AST_constraints_set_stmt] = print_constraints_set_stmt,
        [AST_explain_stmt] = print_explain_stmt,
        [AST_prepare_stmt] = print_prepare_stmt,
        [AST_execute_stmt] = print_execute_stmt,
        [AST_deallocate_stmt] = print_deallocate_stmt,
        [AST_declare_cursor_stmt] = print_declare_cursor_stmt,
        [AST_fetch_stmt] = print_fetch_stmt,
        [AST_close_stmt] = print_close_stmt,
        [AST_listen_stmt] = print_listen_stmt,
        [AST_unlisten_stmt] = print_unlisten_stmt,
        [AST_notify_stmt] = print_notify_stmt,
        [AST_discard_stmt] = print_discard_stmt,
        [AST_checkpoint_stmt] = print_checkpoint_stmt,
        [AST_cost_model_stmt] = print_cost_model_stmt,
        [AST_load_stmt] = print_load_stmt,
        [AST_alter_system_stmt] = print_alter_system_stmt,
        [AST_do_stmt] = print_do_stmt,
        [AST_call_stmt] = print_call_stmt,
        [AST_lock_stmt] = print_lock_stmt,
        [AST_vacuum_relation] = print_vacuum_relation,
        [AST_vacuum_stmt] = print_vacuum_stmt,
        [AST_reindex_stmt] = print_reindex_stmt,
        [AST_cluster_stmt] = print_cluster_stmt,
        [AST_truncate_stmt] = print_truncate_stmt,
        [AST_unsupported_stmt] = print_unsupported_stmt,
    };
    return printers[tag];
}
