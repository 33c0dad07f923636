/* ddl_partition_propagate.c: propagates changes of a parent table to its partitions or inheritance
 * children.
 *
 * The changes are found by comparing the parent's old and new versions. Each is applied to the
 * child by running the statement that a user would write for it.
 */
#include <string.h>

#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/relation_part.h"
#include "server/schema/common/ddl_batch.h"
#include "server/schema/foreign/ddl_foreign_table.h"
#include "server/schema/partition/ddl_inherit.h"
#include "server/schema/partition/ddl_inherit_not_null.h"

/* A list of the child tables that have several parents and to which the statement's change has
 * already been propagated through one of those parents. */
struct reached {
    struct reached *next;
    uint32_t oid;
};

/* The state that all levels of a hierarchy share. */
struct traversal {
    uint32_t root_oid;
    struct reached *reached;
    uint32_t last_oid;   /* The last child that was visited, or 0. */
    uint32_t lock_count; /* The number of locks that the transaction had before that visit. */
    bool is_locked;      /* All descendants of the root have been locked. */
};

struct propagation {
    struct ddl *d;
    ddl_command *command;
    /* The parent before and after the change. If `old` is NULL, everything in `new` counts as
     * added. */
    const struct cat_object *old, *new;
    uint32_t oid; /* The partition or child table that is being updated. */
    struct traversal *traversal;
    bool inherit_is_child, was_reached;
    bool keeps_checks; /* The statement has ONLY, so the partition keeps a dropped check. */
};

static int propagate_to_children(struct propagation f, const struct ast_node *stmt,
                                 struct err *err);

struct ast_range_var *ddl_partition_name(struct ddl *d, const struct cat_object *table)
{
    struct ast_range_var *rv = ast_new(d->arena, range_var);
    rv->schema = catalog_view_namespace_name(d->view, table->namespace_oid);
    rv->name = table->name;
    return rv;
}

static const struct cat_object *partition_now(const struct propagation *f)
{
    return catalog_view_object(f->d->view, f->oid);
}

/* Runs `stmt` on the partition, and then propagates the change to that partition's own partitions.
 */
static int run(const struct propagation *f, const struct ast_node *stmt, struct err *err)
{
    struct ddl *d = f->d;
    const struct cat_object *before = partition_now(f);
    const char *text = d->text;
    struct command_result said = *d->result;
    /* Error positions of a generated statement do not refer to the client's text. */
    d->text = d->po.text = NULL;
    int rc = f->command(d, ast_copy(d->arena, stmt), err);
    if (!rc && f->inherit_is_child)
        rc = ddl_inherit_mark_new(d, before, err);
    if (!rc)
        rc = propagate_to_children(
            (struct propagation){d, f->command, before, .traversal = f->traversal}, stmt, err);
    d->text = d->po.text = text;
    *d->result = said;
    return rc;
}

/* Parses the single statement in `sql`, and frees that buffer. */
static int parse_one(struct ddl *d, struct buf *sql, struct ast_node **out, struct err *err)
{
    struct parse_result parsed;
    const char *text = arena_take_text(d->arena, sql);
    int rc = parse_sql(text, strlen(text), d->arena, NULL, &parsed, err);
    if (!rc)
        *out = parsed.statements[0].node;
    return rc;
}

static int run_text(const struct propagation *f, struct buf *sql, struct err *err)
{
    struct ast_node *stmt;
    int rc = parse_one(f->d, sql, &stmt, err);
    return rc ? rc : run(f, stmt, err);
}

static void begin_alter(const struct propagation *f, const char *what, struct buf *sql)
{
    buf_put_text(sql, "ALTER TABLE ");
    system_def_relation(f->d->view, partition_now(f), true, sql);
    buf_printf(sql, " %s ", what);
}

/* ---- indexes and constraints ---- */

static int add_constraint(const struct propagation *f, const struct cat_constraint *c,
                          struct err *err);

/* Drops the partition's constraint `own`, whose parent constraint is gone, unless it must stay. */
static int drop_inherited(const struct propagation *f, const struct cat_constraint *was,
                          const struct cat_constraint *own, struct err *err)
{
    if (f->keeps_checks && was->kind == CONTYPE_CHECK)
        return 0;
    if (f->inherit_is_child &&
        (!own->inherited || inherit_count_constraint(f->d->view, partition_now(f), own)))
        return 0;

    struct buf sql = {0};
    begin_alter(f, "DROP CONSTRAINT", &sql);
    system_def_name(&sql, own->name);
    return run_text(f, &sql, err);
}

/* Updates the partition's constraint `own` after its parent's constraint `was` has been dropped,
 * renamed, validated or given another deferrability. Only check constraints are renamed, because
 * they must have the same name as in the parent. */
static int keep_constraint(const struct propagation *f, const struct cat_constraint *was,
                           const struct cat_constraint *own, struct err *err)
{
    const struct cat_constraint *is = cat_constraint_by_oid(f->new, was->oid);
    if (!is)
        return drop_inherited(f, was, own, err);

    struct buf sql = {0};
    if (is->kind == CONTYPE_FOREIGN &&
        (is->deferrable != own->deferrable || is->initially_deferred != own->initially_deferred ||
         is->not_enforced != own->not_enforced)) {
        begin_alter(f, "ALTER CONSTRAINT", &sql);
        system_def_name(&sql, own->name);
        buf_put_text(&sql, is->deferrable ? " DEFERRABLE" : " NOT DEFERRABLE");
        buf_put_text(&sql, is->initially_deferred ? " INITIALLY DEFERRED" : "");
        buf_put_text(&sql, is->not_enforced ? " NOT ENFORCED" : " ENFORCED");
        return run_text(f, &sql, err);
    }
    if (own->not_enforced && !is->not_enforced)
        return add_constraint(f, is, err);

    bool renamed = is->kind == CONTYPE_CHECK && strcmp(is->name, was->name) != 0;
    bool validated = is->validated && !own->validated &&
                     (is->kind == CONTYPE_CHECK || is->kind == CONTYPE_FOREIGN);
    if (!renamed && !validated)
        return 0;
    begin_alter(f, renamed ? "RENAME CONSTRAINT" : "VALIDATE CONSTRAINT", &sql);
    system_def_name(&sql, own->name);
    if (renamed) {
        buf_put_text(&sql, " TO ");
        system_def_name(&sql, is->name);
    }
    return run_text(f, &sql, err);
}

static int propagate_existing_parts(const struct propagation *f, struct err *err)
{
    /* Keep the partition's definition from before any change, because that version still matches
     * the parent's old definition. */
    const struct cat_object *table = partition_now(f);
    const struct cat_relation *r = f->old->relation;
    int rc = 0;
    for (uint32_t i = 0; !rc && i < r->n_constraints; i++) {
        const struct cat_constraint *own =
            partition_match_constraint(f->old, &r->constraints[i], table);
        if (own && (!f->inherit_is_child || inherit_passes(&r->constraints[i])))
            rc = keep_constraint(f, &r->constraints[i], own, err);
    }
    for (const struct cat_index *x = r->indexes; !rc && x && x < r->indexes + r->n_indexes; x++) {
        bool goes = !f->inherit_is_child && !x->constraint_oid && !cat_index_by_oid(f->new, x->oid);
        const struct cat_index *own = goes ? partition_match_index(f->old, x, table) : NULL;
        struct buf sql = {0};
        if (!own)
            continue;
        buf_put_text(&sql, "DROP INDEX ");
        system_def_name(&sql, catalog_view_namespace_name(f->d->view, table->namespace_oid));
        buf_put_text(&sql, ".");
        system_def_name(&sql, own->name);
        rc = run_text(f, &sql, err);
    }
    return rc;
}

static int add_constraint(const struct propagation *f, const struct cat_constraint *c,
                          struct err *err)
{
    struct buf sql = {0};
    begin_alter(f, "ADD", &sql);
    if (c->kind == CONTYPE_CHECK ||
        (c->kind == CONTYPE_FOREIGN && !cat_constraint_named(partition_now(f), c->name))) {
        buf_put_text(&sql, "CONSTRAINT ");
        system_def_name(&sql, c->name);
        buf_put_text(&sql, " ");
    }
    if (!system_def_constraint(f->d->view, f->new, c, false, &sql, err))
        return run_text(f, &sql, err);
    buf_done(&sql);
    return err->code;
}

static int add_index(const struct propagation *f, const struct cat_index *x, struct err *err)
{
    struct buf sql = {0};
    struct ast_node *stmt;
    if (system_def_index(f->d->view, f->new, x, 0, true, &sql, err)) {
        buf_done(&sql);
        return err->code;
    }
    if (parse_one(f->d, &sql, &stmt, err))
        return err->code;
    ast_to(index_stmt, stmt)->name = NULL;
    ast_to(index_stmt, stmt)->relation = ddl_partition_name(f->d, partition_now(f));
    return run(f, stmt, err);
}

/* Returns the child's foreign key that links the same columns as `c` but differs in enforcement. */
static const struct cat_constraint *find_conflicting_key(const struct propagation *f,
                                                         const struct cat_constraint *c)
{
    const struct cat_relation *r = partition_now(f)->relation;
    for (uint32_t i = 0; c->kind == CONTYPE_FOREIGN && i < r->n_constraints; i++) {
        const struct cat_constraint *own = &r->constraints[i];
        bool conflicts = own->not_enforced != c->not_enforced && own->ref_table == c->ref_table &&
                         own->n_columns == c->n_columns;
        for (uint32_t k = 0; conflicts && k < c->n_columns; k++)
            conflicts = own->ref_columns[k] == c->ref_columns[k] &&
                        strcmp(cat_column_at(r, own->columns[k])->name,
                               cat_column_at(f->new->relation, c->columns[k])->name) == 0;
        if (conflicts)
            return own;
    }
    return NULL;
}

/* Lets the child's existing constraint `own` stand for its parent's constraint `c`. */
static int adopt_constraint(const struct propagation *f, const struct cat_constraint *c,
                            const struct cat_constraint *own, struct err *err)
{
    if (own->not_enforced != c->not_enforced && (c->kind == CONTYPE_FOREIGN || own->not_enforced))
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                       "constraint \"%s\" enforceability conflicts with constraint \"%s\" on "
                       "relation \"%s\"",
                       c->name, own->name, partition_now(f)->name);
    return c->kind == CONTYPE_FOREIGN && f->d->view->pg_version >= PG_18
               ? keep_constraint(f, c, own, err)
               : 0;
}

static int add_new_parts(const struct propagation *f, struct err *err)
{
    const struct cat_relation *r = f->new->relation;
    int rc = f->inherit_is_child
                 ? 0
                 : ddl_foreign_table_check_parent(partition_now(f), f->new, false, err);
    for (uint32_t i = 0; !rc && i < r->n_constraints; i++) {
        const struct cat_constraint *c = &r->constraints[i];
        if (cat_constraint_by_oid(f->old, c->oid) || (f->inherit_is_child && !inherit_passes(c)))
            continue;
        const struct cat_constraint *own = partition_match_constraint(f->new, c, partition_now(f));
        own = own || !f->old ? own : find_conflicting_key(f, c);
        rc = own ? adopt_constraint(f, c, own, err) : add_constraint(f, c, err);
    }
    for (const struct cat_index *x = r->indexes; !rc && x && x < r->indexes + r->n_indexes; x++)
        if (!f->inherit_is_child && !x->constraint_oid && !cat_index_by_oid(f->old, x->oid) &&
            !is_foreign_table(partition_now(f)) &&
            !partition_match_index(f->new, x, partition_now(f)))
            rc = add_index(f, x, err);
    return rc;
}

int ddl_partition_complete(struct ddl *d, ddl_command *command, uint32_t oid, struct err *err)
{
    const struct cat_object *parent = partition_parent(d->view, catalog_view_object(d->view, oid));
    struct traversal traversal = {.root_oid = oid};
    return add_new_parts(&(struct propagation){d, command, NULL, parent, oid, &traversal}, err);
}

/* ---- columns ---- */

/* Replaces the column definition in the ADD COLUMN command *cmd by the one that the parent now has.
 * A serial column thus uses the parent's sequence. Constraints are propagated separately. */
static int define_column(const struct propagation *f, struct ast_alter_table_cmd **cmd,
                         struct err *err)
{
    struct ddl *d = f->d;
    const char *name = ast_to(column_def, (*cmd)->def)->name;
    const struct cat_column *c = cat_column_named(f->new->relation, name);
    struct ast_list *columns;
    if (c && c->identity && f->inherit_is_child)
        return err_set(err, ERR_INVALID_TABLE_DEFINITION,
                       "cannot recursively add identity column to table that has child tables");
    if (ddl_like_all(d, ddl_partition_name(d, f->new), false, &columns, err))
        return err->code;
    *cmd = arena_memdup(d->arena, *cmd, sizeof **cmd);
    for (uint32_t i = 0; i < ast_count(columns); i++)
        if (ast_is(column_def, columns->items[i]) &&
            strcmp(ast_to(column_def, columns->items[i])->name, name) == 0)
            (*cmd)->def = columns->items[i];
    /* A column definition cannot say NOT VALID, so such a constraint is added afterwards. */
    struct ast_list *clauses = ast_to(column_def, (*cmd)->def)->constraints;
    for (uint32_t i = 0; c && c->null_constraint.not_valid && i < ast_count(clauses); i++)
        if (ast_to(constraint, clauses->items[i])->kind == AST_CONSTR_NOT_NULL)
            clauses->items[i] = clauses->items[--clauses->count];
    if (!c || !c->identity)
        return 0;
    /* A default numbers the existing rows, and drop_numbering then removes it. */
    struct ast_constraint *numbering = ast_new(d->arena, constraint);
    const char *sql =
        arena_printf(d->arena, "pg_catalog.nextval('%u'::pg_catalog.regclass)", c->sequence_oid);
    numbering->kind = AST_CONSTR_DEFAULT;
    ast_to(column_def, (*cmd)->def)->constraints = ast_list_add(d->arena, clauses, numbering);
    return parse_expression(sql, strlen(sql), d->arena, &numbering->expr, err);
}

static int find_whole_row(struct ast_node *node, void *arg)
{
    const struct cat_object *table = arg;
    if (!ast_is(column_ref, node))
        return 0;
    const struct ast_list *fields = ast_to(column_ref, node)->fields;
    if (ast_is(star, fields->items[fields->count - 1]))
        return -1;
    const char *name = ast_string_at(fields, fields->count - 1);
    return !cat_column_named(table->relation, name) && strcmp(name, table->name) == 0 ? -1 : 0;
}

/* A child's rows do not have the row type of its parent. */
static int check_using(const struct propagation *f, struct ast_node *using, struct err *err)
{
    if (!using || !ast_walk(using, f->d->arena, find_whole_row, (void *)f->old))
        return 0;
    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot convert whole-row table reference");
    return err_detail(err, "USING expression contains a whole-row table reference.");
}

static int drop_numbering(const struct propagation *f, struct err *err)
{
    const struct cat_relation *r = f->new->relation;
    for (uint32_t i = f->old->relation->n_columns; !f->inherit_is_child && i < r->n_columns; i++) {
        struct buf sql = {0};
        if (!r->columns[i].identity)
            continue;
        begin_alter(f, "ALTER", &sql);
        system_def_name(&sql, r->columns[i].name);
        buf_put_text(&sql, " DROP DEFAULT");
        if (run_text(f, &sql, err))
            return err->code;
    }
    return 0;
}

static bool is_about_column(const struct ast_alter_table_cmd *cmd)
{
    switch (cmd->kind) {
    case AST_AT_ADD_COLUMN:
    case AST_AT_DROP_COLUMN:
    case AST_AT_ALTER_TYPE:
    case AST_AT_SET_DEFAULT:
    case AST_AT_DROP_DEFAULT:
    case AST_AT_SET_STORAGE:
    case AST_AT_SET_STATISTICS:
    case AST_AT_DROP_EXPRESSION:
    case AST_AT_SET_EXPRESSION:
        return true;
    default:
        return false;
    }
}

/* Returns whether the child table must drop the column `name` along with its parent. It keeps a
 * column that it defines locally or also inherits from another parent. */
static bool loses_column(const struct propagation *f, const char *name)
{
    const struct cat_object *child_table = partition_now(f);
    const struct cat_column *was = cat_column_named(f->old->relation, name),
                            *own = cat_column_named(child_table->relation, name);
    uint32_t comes_again = cat_column_named(f->new->relation, name) != NULL;
    return was && cat_column_at(f->new->relation, was->attnum)->dropped && own && own->inherited &&
           inherit_count_column(f->d->view, child_table, name) == comes_again;
}

static int concerns_child(const struct propagation *f, const struct ast_alter_table_cmd *cmd,
                          bool *concerns, struct err *err)
{
    *concerns = cmd->kind == AST_AT_DROP_COLUMN ? loses_column(f, cmd->name) : !f->was_reached;
    if (cmd->kind != AST_AT_ADD_COLUMN)
        return 0;
    const char *name = ast_to(column_def, cmd->def)->name;
    const struct cat_object *child_table = partition_now(f);
    const struct cat_column *c = cat_column_named(f->new->relation, name);
    bool is_new = c && !cat_column_at(f->old->relation, c->attnum);
    *concerns = is_new && (!cat_column_named(child_table->relation, name) || loses_column(f, name));
    if (!is_new || *concerns)
        return 0;
    if (ddl_inherit_check_type(c, child_table, err))
        return err->code;
    session_notice(f->d->s, "NOTICE", ERR_OK,
                   "merging definition of column \"%s\" for child \"%s\"", name, child_table->name);
    return 0;
}

static int propagate_columns(const struct propagation *f, const struct ast_node *stmt,
                             struct err *err)
{
    struct arena *arena = f->d->arena;
    struct ast_range_var *name = ddl_partition_name(f->d, partition_now(f));
    if (ast_is(rename_stmt, stmt) && ast_to(rename_stmt, stmt)->kind == AST_OBJ_COLUMN) {
        struct ast_rename_stmt own = *ast_to(rename_stmt, stmt);
        own.relation = name;
        return f->was_reached ? 0 : run(f, &own.node, err);
    }
    if (!ast_is(alter_table_stmt, stmt))
        return 0;
    const struct ast_list *cmds = ast_to(alter_table_stmt, stmt)->cmds;
    struct ast_alter_table_stmt own = *ast_to(alter_table_stmt, stmt);
    own.relation = name;
    own.cmds = NULL;
    for (uint32_t i = 0; i < ast_count(cmds); i++) {
        struct ast_alter_table_cmd *cmd = ast_to(alter_table_cmd, cmds->items[i]);
        bool concerns = is_about_column(cmd);
        if (concerns && f->inherit_is_child && concerns_child(f, cmd, &concerns, err))
            return err->code;
        if (concerns && cmd->kind == AST_AT_ADD_COLUMN && define_column(f, &cmd, err))
            return err->code;
        if (concerns && cmd->kind == AST_AT_ALTER_TYPE && check_using(f, cmd->expr, err))
            return err->code;
        if (concerns)
            own.cmds = ast_list_add(arena, own.cmds, cmd);
    }
    return own.cmds && (run(f, &own.node, err) || drop_numbering(f, err)) ? err->code : 0;
}

/* Returns whether the effect of `stmt` on a child table depends on that child's current definition.
 * The child must then be locked before it is examined. */
static bool looks_at_children(const struct ast_node *stmt)
{
    const struct ast_list *cmds =
        ast_is(alter_table_stmt, stmt) ? ast_to(alter_table_stmt, stmt)->cmds : NULL;
    for (uint32_t i = 0; i < ast_count(cmds); i++) {
        const struct ast_alter_table_cmd *cmd = ast_to(alter_table_cmd, cmds->items[i]);
        const struct ast_constraint *added =
            cmd->kind == AST_AT_ADD_CONSTRAINT ? ast_to(constraint, cmd->def) : NULL;
        if ((is_about_column(cmd) && cmd->kind != AST_AT_SET_STATISTICS) ||
            cmd->kind == AST_AT_DROP_CONSTRAINT ||
            (added && (added->kind == AST_CONSTR_PRIMARY ||
                       (added->kind == AST_CONSTR_CHECK && !added->no_inherit))))
            return true;
    }
    return ast_is(rename_stmt, stmt) && ast_to(rename_stmt, stmt)->sub_name;
}

static void reach(struct propagation *f, const struct cat_object *table)
{
    f->oid = table->oid;
    f->inherit_is_child = inherit_is_child(table);
    f->was_reached = false;
    if (table->relation->n_parents < 2)
        return;
    for (const struct reached *r = f->traversal->reached; r; r = r->next)
        f->was_reached |= r->oid == table->oid;
    struct reached *one = arena_new(f->d->arena, struct reached);
    *one = (struct reached){f->traversal->reached, table->oid};
    f->traversal->reached = one;
}

/* Called before each child. Only the commands that run on a child know which lock they need, if
 * any. Once they have locked one child, all others are locked together in the same mode. PostgreSQL
 * also locks the whole hierarchy. */
static int lock_like_last_child(const struct propagation *f, struct err *err)
{
    struct traversal *t = f->traversal;
    const struct object_locks *locks = f->d->s->txn.locks;
    uint8_t mode = 0;
    if (t->is_locked || !locks)
        return 0;
    for (uint32_t i = t->lock_count; t->last_oid && i < locks->n; i++)
        if (locks->held[i].oid == t->last_oid && locks->held[i].mode > mode)
            mode = locks->held[i].mode;
    t->last_oid = f->oid;
    t->lock_count = locks->n;
    t->is_locked = mode > KV_ROW_EXCLUSIVE;
    return t->is_locked ? ddl_batch_lock_descendants(f->d, t->root_oid, mode, err) : 0;
}

static int propagate_to_children(struct propagation f, const struct ast_node *stmt, struct err *err)
{
    struct ddl *d = f.d;
    const struct cat_object *old = f.old;
    f.new = catalog_view_object(d->view, old->oid);
    const struct cat_object *partition;
    int rc = 0;
    for (uint64_t at = 0; !rc && f.new != old && (partition = inherit_next(d->view, f.new, &at));) {
        reach(&f, partition);
        rc = task_check(d->task, err) ? (int)err->code : lock_like_last_child(&f, err);
        if (!rc && f.inherit_is_child && looks_at_children(stmt))
            rc = ddl_lock_object(d, f.oid, KV_ACCESS_EXCLUSIVE, err);
        if (!rc && !partition_now(&f))
            continue;
        if (!rc)
            rc = propagate_existing_parts(&f, err);
        if (!rc)
            rc = ddl_inherit_not_null(d, old, f.oid, NOT_NULL_REMOVE, err);
        if (!rc)
            rc = propagate_columns(&f, stmt, err);
        if (!rc)
            rc = ddl_inherit_not_null(d, old, f.oid, NOT_NULL_ADD, err);
        if (!rc)
            rc = add_new_parts(&f, err);
    }
    return rc;
}

int ddl_partition_propagate(struct ddl *d, ddl_command *command, const struct cat_object *old,
                            const struct ast_node *stmt, struct err *err)
{
    struct traversal traversal = {.root_oid = old->oid};
    enum kv_buffering outer = kv_buffer_changes(d->txn, KV_BUFFERS_CHANGES);
    int rc = propagate_to_children((struct propagation){d, command, old, .traversal = &traversal},
                                   stmt, err);
    return ddl_batch_end_changes(d, outer, rc, err);
}

int ddl_partition_propagate_drops(struct ddl *d, ddl_command *command, const struct cat_object *old,
                                  struct err *err)
{
    struct traversal traversal = {.root_oid = old->oid};
    struct propagation f = {d, command, old, .traversal = &traversal, .keeps_checks = true};
    const struct cat_object *partition;
    f.new = catalog_view_object(d->view, old->oid);
    for (uint64_t at = 0; (partition = inherit_next(d->view, f.new, &at));) {
        reach(&f, partition);
        if (task_check(d->task, err) || lock_like_last_child(&f, err) ||
            (partition_now(&f) && propagate_existing_parts(&f, err)))
            return err->code;
    }
    return 0;
}

/* ---- what a partition must keep ---- */

static int check_columns_kept(const struct cat_object *parent, const struct cat_object *old,
                              const struct cat_object *new, struct err *err)
{
    for (uint32_t i = 0; i < new->relation->n_columns; i++) {
        const struct cat_column *is = &new->relation->columns[i],
                                *was = cat_column_at(old->relation, is->attnum);
        if (!was)
            return err_set(err, ERR_WRONG_OBJECT_TYPE, "cannot add column to a partition");
        const struct cat_column *above = cat_column_named(parent->relation, was->name);
        if (was->dropped || !above)
            continue;
        const char *verb = is->dropped                        ? "drop"
                           : strcmp(is->name, was->name) != 0 ? "rename"
                           : is->type_oid != was->type_oid || is->typmod != was->typmod ||
                                   !is->generated_expr != !was->generated_expr
                               ? "alter"
                               : NULL;
        if (verb)
            return err_set(err, ERR_INVALID_TABLE_DEFINITION, "cannot %s inherited column \"%s\"",
                           verb, was->name);
        if (not_null_is_enforced(above) && not_null_is_enforced(was) && !not_null_is_enforced(is))
            return err_set(err, ERR_INVALID_TABLE_DEFINITION,
                           "column \"%s\" is marked NOT NULL in parent table", is->name);
    }
    return 0;
}

int ddl_partition_check_kept(struct ddl *d, const struct cat_object *old, struct err *err)
{
    const struct cat_object *new = catalog_view_object(d->view, old->oid),
                            *parent = partition_parent(d->view, new);
    if (!parent || check_columns_kept(parent, old, new, err))
        return parent ? err->code : 0;
    const struct cat_relation *r = parent->relation;
    for (uint32_t i = 0; i < r->n_constraints; i++) {
        const struct cat_constraint *own =
            partition_match_constraint(parent, &r->constraints[i], old);
        const struct cat_constraint *is = own ? cat_constraint_by_oid(new, own->oid) : NULL;
        if (is && (is->not_enforced != own->not_enforced || is->deferrable != own->deferrable ||
                   is->initially_deferred != own->initially_deferred))
            return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                           "cannot alter constraint \"%s\" on relation \"%s\"", own->name,
                           old->name);
        if (own && !partition_match_constraint(parent, &r->constraints[i], new))
            return err_set(err, ERR_INVALID_TABLE_DEFINITION,
                           "cannot %s inherited constraint \"%s\" of relation \"%s\"",
                           cat_constraint_by_oid(new, own->oid) ? "rename" : "drop", own->name,
                           old->name);
    }
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        const struct cat_index *own = partition_match_index(parent, &r->indexes[i], old);
        if (!own || partition_match_index(parent, &r->indexes[i], new))
            continue;
        err_set(err, ERR_DEPENDENT_OBJECTS_STILL_EXIST,
                "cannot drop index %s because index %s requires it", own->name, r->indexes[i].name);
        return err_hint(err, "You can drop index %s instead.", r->indexes[i].name);
    }
    return 0;
}
