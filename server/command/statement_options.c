/* statement_options.c: validates the options of utility statements and collects those that have no
 * effect. */
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "parser/statement_kind.h"
#include "planner/catalog/tablespace.h"
#include "server/command/command.h"
#include "server/session/option.h"
#include "server/session/pg_setting.h"

struct option_check {
    const struct catalog_view *view;
    struct arena arena;
    struct unused_options *unused;
    struct err *err;
};

/* Returns true if `word` is in the list `words`, which has a space before and after each word. */
static bool is_among(struct option_check *c, const char *word, const char *words)
{
    return !strchr(word, ' ') && strstr(words, arena_printf(&c->arena, " %s ", word));
}

static void add_keyword(struct option_check *c, const char *keyword)
{
    unused_options_add(c->unused, keyword, true);
}

/* Reports as unused each Boolean option in `names` that is turned on. The command itself validates
 * their values. */
static void add_if_on(struct option_check *c, const struct ast_list *options, const char *names)
{
    for (uint32_t i = 0; i < ast_count(options); i++) {
        const char *name = ast_to(def_elem, options->items[i])->name;
        if (is_among(c, name, names) && option_is_on(options, name))
            add_keyword(c, name);
    }
}

/* ---- maintenance commands ---- */

struct maintenance {
    const char *command;
    const char *effective; /* Boolean options that the command reads. */
    /* Boolean options that are reported as having no effect only when they are on. */
    const char *when_on;
    const char *always; /* Options that have no effect with any value. */
};

/* The options of each maintenance command, including those that later PostgreSQL versions have
 * added. */
static const struct maintenance vacuum = {
    "VACUUM", " analyze full skip_locked process_main only_database_stats ",
    " verbose freeze disable_page_skipping skip_database_stats ",
    " index_cleanup process_toast truncate parallel buffer_usage_limit "};
static const struct maintenance analyze = {"ANALYZE", " skip_locked ", " verbose ",
                                           " buffer_usage_limit "};
static const struct maintenance reindex = {"REINDEX", " concurrently tablespace ", " verbose ", ""};
static const struct maintenance cluster = {"CLUSTER", "", " verbose ", ""};

/* An index is always in its table's tablespace, which is pg_default if there is no other. */
static int check_index_tablespace(struct option_check *c, const char *name)
{
    if (catalog_view_next(c->view, CLASS_TABLESPACE, &(uint64_t){0}))
        add_keyword(c, "TABLESPACE");
    return tablespace_find(c->view, name, &(uint32_t){0}, c->err);
}

static int check_maintenance_value(struct option_check *c, const struct ast_def_elem *option)
{
    enum { WORKERS_MAX = 1024 };
    const char *value = option_value(option, &c->arena);
    bool is_on = false;
    int32_t workers = 0;
    if (is_among(c, option->name, " tablespace buffer_usage_limit ") && !value)
        return err_set(c->err, ERR_SYNTAX_ERROR, "%s requires a parameter", option->name);
    if (strcmp(option->name, "tablespace") == 0)
        return check_index_tablespace(c, value);
    if (strcmp(option->name, "buffer_usage_limit") == 0 ||
        (strcmp(option->name, "index_cleanup") == 0 && value && strcasecmp(value, "auto") == 0))
        return 0;
    if (strcmp(option->name, "parallel") != 0)
        return option_read_bool(option, &is_on, c->err);
    if (option_read_int(option, &workers, c->err))
        return c->err->code;
    if (workers < 0 || workers > WORKERS_MAX)
        return err_set(c->err, ERR_SYNTAX_ERROR,
                       "parallel workers for vacuum must be between 0 and %d", WORKERS_MAX);
    return 0;
}

static int check_maintenance(struct option_check *c, const struct maintenance *command,
                             const struct ast_list *options)
{
    for (uint32_t i = 0; i < ast_count(options); i++) {
        const struct ast_def_elem *option = ast_to(def_elem, options->items[i]);
        if (is_among(c, option->name, command->always))
            add_keyword(c, option->name);
        else if (!is_among(c, option->name, command->effective) &&
                 !is_among(c, option->name, command->when_on))
            return err_set(c->err, ERR_SYNTAX_ERROR, "unrecognized %s option \"%s\"",
                           command->command, option->name);
        if (check_maintenance_value(c, option))
            return c->err->code;
    }
    add_if_on(c, options, command->when_on);
    return 0;
}

static int check_buffer_limit(struct option_check *c, const struct ast_def_elem *option)
{
    enum { KB_MIN = 128 };
    char plain[SETTING_TEXT_MAX];
    int rc = pg_setting_check(pg_setting_find("vacuum_buffer_usage_limit"),
                              option_value(option, &c->arena), plain, c->err);
    if (!rc && (strtol(plain, NULL, 10) >= KB_MIN || strcmp(plain, "0") == 0))
        return 0;
    return err_set(c->err, ERR_INVALID_PARAMETER_VALUE,
                   "BUFFER_USAGE_LIMIT option must be 0 or between 128 kB and 16777216 kB");
}

static int check_vacuum_conflicts(struct option_check *c, const struct ast_vacuum_stmt *stmt)
{
    bool is_full = option_is_on(stmt->options, "full");
    const char *conflict = NULL;
    for (uint32_t i = 0; i < ast_count(stmt->options); i++) {
        const struct ast_def_elem *option = ast_to(def_elem, stmt->options->items[i]);
        bool is_limit = strcmp(option->name, "buffer_usage_limit") == 0;
        if (is_limit && check_buffer_limit(c, option))
            return c->err->code;
        if (is_full && is_limit && !option_is_on(stmt->options, "analyze"))
            conflict = "BUFFER_USAGE_LIMIT cannot be specified for VACUUM FULL";
        if (is_full && strcmp(option->name, "parallel") == 0 &&
            strcmp(option_value(option, &c->arena), "0") != 0)
            conflict = "VACUUM FULL cannot be performed in parallel";
    }
    if (is_full && option_is_off(stmt->options, "process_toast"))
        conflict = "PROCESS_TOAST required with VACUUM FULL";
    if (stmt->relations && option_is_on(stmt->options, "only_database_stats"))
        conflict = "ONLY_DATABASE_STATS cannot be specified with a list of tables";
    return conflict ? err_set(c->err, ERR_FEATURE_NOT_SUPPORTED, "%s", conflict) : 0;
}

/* ---- tables, indexes and sequences ---- */

static int check_sequence(struct option_check *c, const struct ast_list *options)
{
    for (uint32_t i = 0; i < ast_count(options); i++) {
        const struct ast_def_elem *option = ast_to(def_elem, options->items[i]);
        if (strcmp(option->name, "unlogged") == 0)
            add_keyword(c, option->name);
    }
    return option_check_unique(options, c->err);
}

static bool is_repeated(const struct ast_list *options, uint32_t at)
{
    const struct ast_def_elem *option = ast_to(def_elem, options->items[at]);
    for (uint32_t i = 0; i < at; i++) {
        const struct ast_def_elem *earlier = ast_to(def_elem, options->items[i]);
        if (strcmp(earlier->name, option->name) == 0 && !earlier->name_space == !option->name_space)
            return true;
    }
    return false;
}

static int check_storage_parameters(struct option_check *c, const struct ast_list *options)
{
    static const char effective[] =
        " tablets distribute_by colocate_with reference security_barrier security_invoker "
        "check_option "
        "lists ";
    for (uint32_t i = 0; i < ast_count(options); i++) {
        const struct ast_def_elem *option = ast_to(def_elem, options->items[i]);
        bool has_oids = false;
        if (is_repeated(options, i))
            return err_set(c->err, ERR_INVALID_PARAMETER_VALUE,
                           "parameter \"%s\" specified more than once", option->name);
        if (strcmp(option->name, "oids") != 0 && !is_among(c, option->name, effective))
            unused_options_add(c->unused, option->name, false);
        if (strcmp(option->name, "oids") == 0 && option_read_bool(option, &has_oids, c->err))
            return c->err->code;
        if (has_oids)
            return err_set(c->err, ERR_FEATURE_NOT_SUPPORTED,
                           "tables declared WITH OIDS are not supported");
    }
    return 0;
}

static int check_storage(struct option_check *c, const struct ast_list *options,
                         const char *table_method)
{
    if (table_method && strcmp(table_method, "heap") != 0)
        return err_set(c->err, ERR_UNDEFINED_OBJECT, "access method \"%s\" does not exist",
                       table_method);
    return check_storage_parameters(c, options);
}

static int check_included_columns(struct option_check *c, const struct ast_list *columns)
{
    for (uint32_t i = 0; i < ast_count(columns); i++) {
        const struct ast_index_elem *column = ast_to(index_elem, columns->items[i]);
        const char *what = column->nulls ? "NULLS FIRST/LAST options" : NULL;
        what = column->dir ? "ASC/DESC options" : what;
        what = column->opclass ? "an operator class" : what;
        what = column->collation ? "a collation" : what;
        if (what)
            return err_set(c->err, ERR_INVALID_OBJECT_DEFINITION,
                           "including column does not support %s", what);
    }
    return 0;
}

static int check_compression(struct option_check *c, const char *method)
{
    if (!method || strcmp(method, "default") == 0)
        return 0;
    if (!is_among(c, method, " pglz lz4 "))
        return err_set(c->err, ERR_INVALID_PARAMETER_VALUE, "invalid compression method \"%s\"",
                       method);
    add_keyword(c, "COMPRESSION");
    return 0;
}

static int check_column_options(struct option_check *c, const struct ast_list *options)
{
    for (uint32_t i = 0; i < ast_count(options); i++) {
        const struct ast_def_elem *option = ast_to(def_elem, options->items[i]);
        const char *value = option_value(option, &c->arena);
        char *end = NULL;
        if (!is_among(c, option->name, " n_distinct n_distinct_inherited "))
            return err_set(c->err, ERR_INVALID_PARAMETER_VALUE, "unrecognized parameter \"%s\"",
                           option->name);
        if (!value || !(strtod(value, &end) >= -1) || end == value || *end)
            return err_set(c->err, ERR_INVALID_PARAMETER_VALUE,
                           "invalid value for floating point option \"%s\": %s", option->name,
                           value ? value : "true");
        unused_options_add(c->unused, option->name, false);
    }
    return 0;
}

static int check_column_storage(struct option_check *c, const char *kind, const char *clause)
{
    static const char *const kinds[] = {"plain", "external", "extended", "main", "default"};
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        if (strcasecmp(kind, kinds[i]) == 0) {
            add_keyword(c, clause);
            return 0;
        }
    }
    return err_set(c->err, ERR_INVALID_PARAMETER_VALUE, "invalid storage type \"%s\"", kind);
}

static bool has_only_columns(const struct ast_list *items)
{
    for (uint32_t i = 0; i < ast_count(items); i++)
        if (!ast_is(column_ref, items->items[i]))
            return false;
    return true;
}

static int check_alteration(struct option_check *c, const struct ast_alter_table_cmd *cmd)
{
    switch (cmd->kind) {
    case AST_AT_SET_STATISTICS:
        if (cmd->value < -1)
            return err_set(c->err, ERR_INVALID_PARAMETER_VALUE, "statistics target %d is too low",
                           (int)cmd->value);
        if (cmd->value != -1)
            add_keyword(c, "SET STATISTICS");
        return 0;
    case AST_AT_SET_COLUMN_OPTIONS:
        return check_column_options(c, cmd->options);
    case AST_AT_SET_STORAGE:
        return check_column_storage(c, cmd->name2, "SET STORAGE");
    case AST_AT_SET_COMPRESSION:
        return check_compression(c, cmd->name2);
    case AST_AT_SET_OPTIONS:
        return check_storage_parameters(c, cmd->options);
    case AST_AT_SET_ACCESS_METHOD:
        return check_storage(c, NULL, cmd->name);
    case AST_AT_SET_IDENTITY:
        return check_sequence(c, cmd->options);
    default:
        return 0;
    }
}

static int check_table_part(struct option_check *c, const struct ast_node *node)
{
    switch (ast_tag_of(node)) {
    case AST_create_stmt: {
        const struct ast_create_stmt *table = ast_to(create_stmt, node);
        return check_storage(c, table->options, table->access_method);
    }
    case AST_into_clause: {
        const struct ast_into_clause *into = ast_to(into_clause, node);
        return check_storage(c, into->options, into->access_method);
    }
    case AST_index_stmt: {
        const struct ast_index_stmt *index = ast_to(index_stmt, node);
        int rc = check_included_columns(c, index->including);
        return rc ? rc : check_storage_parameters(c, index->options);
    }
    case AST_view_stmt:
        return check_storage_parameters(c, ast_to(view_stmt, node)->options);
    case AST_constraint: {
        const struct ast_constraint *constraint = ast_to(constraint, node);
        return constraint->kind == AST_CONSTR_IDENTITY
                   ? check_sequence(c, constraint->options)
                   : check_storage_parameters(c, constraint->options);
    }
    case AST_index_elem:
        return check_storage_parameters(c, ast_to(index_elem, node)->opclass_options);
    case AST_column_def:
        if (ast_to(column_def, node)->storage &&
            check_column_storage(c, ast_to(column_def, node)->storage, "STORAGE"))
            return c->err->code;
        return check_compression(c, ast_to(column_def, node)->compression);
    case AST_alter_table_cmd:
        return check_alteration(c, ast_to(alter_table_cmd, node));
    default:
        return 0;
    }
}

/* ---- other objects ---- */

/* Reports the function options that have no effect. PARALLEL UNSAFE and RESTRICTED are not
 * reported, because a user's function never runs in a parallel worker. */
static void add_function_options(struct option_check *c, const struct ast_list *options)
{
    for (uint32_t i = 0; i < ast_count(options); i++) {
        const struct ast_def_elem *option = ast_to(def_elem, options->items[i]);
        const char *value = option_value(option, &c->arena);
        if (is_among(c, option->name, " cost rows "))
            add_keyword(c, option->name);
        else if (strcmp(option->name, "parallel") == 0 && value && strcmp(value, "safe") == 0)
            add_keyword(c, "PARALLEL SAFE");
    }
    add_if_on(c, options, " leakproof ");
}

/* Reports every attribute that is not in `effective` as unused. PostgreSQL also only warns about an
 * unknown attribute of an aggregate or operator. */
static void add_other_attributes(struct option_check *c, const struct ast_list *attributes,
                                 const char *effective)
{
    for (uint32_t i = 0; i < ast_count(attributes); i++) {
        const char *name = ast_to(def_elem, attributes->items[i])->name;
        if (!is_among(c, name, effective))
            add_keyword(c, name);
    }
}

static void add_routine_options(struct option_check *c, const struct ast_create_function_stmt *stmt)
{
    if (stmt->is_aggregate)
        add_other_attributes(c, stmt->options,
                             " basetype sfunc sfunc1 stype stype1 initcond initcond1 finalfunc ");
    else if (stmt->is_operator)
        add_other_attributes(c, stmt->options, " leftarg rightarg function procedure ");
    else
        add_function_options(c, stmt->options);
}

static int check_operator_change(struct option_check *c, const struct ast_list *attributes)
{
    for (uint32_t i = 0; i < ast_count(attributes); i++) {
        const char *name = ast_to(def_elem, attributes->items[i])->name;
        if (!is_among(c, name, " restrict join commutator negator hashes merges "))
            return err_set(c->err, ERR_SYNTAX_ERROR, "operator attribute \"%s\" %s", name,
                           is_among(c, name, " leftarg rightarg function procedure ")
                               ? "cannot be changed"
                               : "not recognized");
        add_keyword(c, name);
    }
    return 0;
}

/* UNLOGGED keeps a table out of logical replication, but has no effect on a sequence. */
static bool makes_sequence_unlogged(const struct ast_node *node)
{
    if (ast_is(create_seq_stmt, node))
        return ast_to(create_seq_stmt, node)->relation->persistence == AST_UNLOGGED;
    if (!ast_is(alter_table_stmt, node) || ast_to(alter_table_stmt, node)->kind != AST_OBJ_SEQUENCE)
        return false;
    const struct ast_list *cmds = ast_to(alter_table_stmt, node)->cmds;
    for (uint32_t i = 0; i < ast_count(cmds); i++)
        if (ast_to(alter_table_cmd, cmds->items[i])->kind == AST_AT_SET_UNLOGGED)
            return true;
    return false;
}

static int check_node(struct ast_node *node, void *context)
{
    struct option_check *c = context;
    int rc = 0;
    if (makes_sequence_unlogged(node))
        add_keyword(c, "UNLOGGED");
    if (ast_is(create_seq_stmt, node))
        rc = check_sequence(c, ast_to(create_seq_stmt, node)->options);
    else if (ast_is(alter_seq_stmt, node))
        rc = check_sequence(c, ast_to(alter_seq_stmt, node)->options);
    else if (ast_is(create_extension_stmt, node))
        rc = option_check_unique(ast_to(create_extension_stmt, node)->options, c->err);
    else if (ast_is(create_function_stmt, node))
        add_routine_options(c, ast_to(create_function_stmt, node));
    else if (ast_is(alter_function_stmt, node) &&
             ast_to(alter_function_stmt, node)->kind == AST_OBJ_OPERATOR)
        rc = check_operator_change(c, ast_to(alter_function_stmt, node)->actions);
    else if (ast_is(alter_function_stmt, node))
        add_function_options(c, ast_to(alter_function_stmt, node)->actions);
    else if (ast_is(create_range_stmt, node))
        add_other_attributes(c, ast_to(create_range_stmt, node)->params,
                             " subtype subtype_opclass collation multirange_type_name ");
    else if (ast_is(define_stmt, node) && ast_to(define_stmt, node)->kind == AST_OBJ_STATISTICS)
        add_keyword(c, "SET STATISTICS");
    else if (ast_is(create_stats_stmt, node) &&
             has_only_columns(ast_to(create_stats_stmt, node)->columns))
        add_keyword(c, "CREATE STATISTICS");
    else
        rc = check_table_part(c, node);
    return rc ? -1 : 0;
}

static int check_cursor(struct option_check *c, const struct ast_declare_cursor_stmt *cursor)
{
    if (cursor->scroll && cursor->no_scroll)
        return err_set(c->err, ERR_INVALID_CURSOR_DEFINITION,
                       "cannot specify both SCROLL and NO SCROLL");
    if (cursor->insensitive && cursor->asensitive)
        return err_set(c->err, ERR_INVALID_CURSOR_DEFINITION,
                       "cannot specify both ASENSITIVE and INSENSITIVE");
    return 0;
}

static int check_statement(struct option_check *c, const struct ast_node *node)
{
    switch (ast_tag_of(node)) {
    case AST_vacuum_stmt:
        return check_maintenance(c, ast_to(vacuum_stmt, node)->is_vacuum ? &vacuum : &analyze,
                                 ast_to(vacuum_stmt, node)->options);
    case AST_reindex_stmt:
        return check_maintenance(c, &reindex, ast_to(reindex_stmt, node)->options);
    case AST_cluster_stmt:
        return check_maintenance(c, &cluster, ast_to(cluster_stmt, node)->options);
    case AST_declare_cursor_stmt:
        return check_cursor(c, ast_to(declare_cursor_stmt, node));
    case AST_explain_stmt:
        add_if_on(c, ast_to(explain_stmt, node)->options, " verbose settings buffers wal ");
        return 0;
    default:
        if (statement_is_ddl(node) && ast_walk((struct ast_node *)node, &c->arena, check_node, c))
            return c->err->code;
        return 0;
    }
}

int statement_options_check(struct session *s, const struct ast_node *statement,
                            struct unused_options *unused, struct err *err)
{
    struct option_check c = {.view = &s->view, .unused = unused, .err = err};
    arena_init(&c.arena, &s->account);
    int rc = check_statement(&c, statement);
    if (!rc && ast_is(vacuum_stmt, statement))
        rc = check_vacuum_conflicts(&c, ast_to(vacuum_stmt, statement));
    arena_done(&c.arena);
    return rc;
}
