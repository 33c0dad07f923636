/* bind_trigger.c: binds the WHEN condition of a trigger, both for CREATE TRIGGER and from its
 * stored text. */
#include <string.h>

#include "parser/parser.h"
#include "planner/bind/bind_routine.h"
#include "planner/bind/stored_context.h"
#include "types/stored/stored_name.h"

/* Binds a WHEN condition with OLD and NEW in scope. If `stored` is true, the condition refers to
 * columns by attribute number instead of by name. */
static int bind_when(struct binder *b, const struct cat_object *table, const struct ast_node *when,
                     bool stored, struct rel *rows[2], struct expr **out, struct err *err)
{
    struct scope s = {.query = arena_new(b->arena, struct query)};
    for (int i = 0; i < 2; i++) {
        struct rel *rel = rows[i] = bind_object_rel(b, table);
        rel->alias = i ? "new" : "old";
        for (uint32_t c = 0; stored && c < rel->n_visible; c++)
            rel->columns[c].name = stored_name_of_column(b->arena, rel->columns[c].attnum);
        if (scope_add_rel(b, &s, rel, true, err))
            return err->code;
    }
    return bind_bool(b, &s, when, CLAUSE_WHEN, "WHEN", out, err);
}

int bind_stored_when(struct binder *b, const struct cat_object *table, const char *bound,
                     struct rel *rows[2], struct expr **out, struct err *err)
{
    struct ast_node *tree;
    int rc = parse_expression(bound, strlen(bound), b->arena, &tree, err);
    /* Bind the stored condition as if it were inside a view, so that it cannot refer to routine
     * variables and its errors have no position in the client's statement. */
    const char *casts = bind_enter_stored(b, NULL);
    if (!rc)
        rc = bind_when(b, table, tree, true, rows, out, err);
    bind_leave_stored(b, casts);
    return rc;
}

struct check {
    struct binder *b;
    const struct cat_object *table;
    uint32_t type;
    struct rel *rows[2];
    const char *problem;
    int code;
};

static bool check_use(const struct expr *e, void *arg, bool *stop)
{
    struct check *c = arg;
    bool column = e->op == EXPR_COLUMN, is_new = column && e->rel == c->rows[1]->number;
    const struct cat_column *used =
        is_new ? cat_column_at(c->table->relation, c->rows[1]->columns[e->index].attnum) : NULL;
    c->code = e->op == EXPR_SUBQUERY ? ERR_FEATURE_NOT_SUPPORTED : ERR_INVALID_OBJECT_DEFINITION;
    if (e->op == EXPR_SUBQUERY)
        c->problem = "cannot use subquery in trigger WHEN condition";
    else if (column && !(c->type & TRIGGER_ROW))
        c->problem = "statement trigger's WHEN condition cannot reference column values";
    else if (column && !is_new && (c->type & TRIGGER_INSERT))
        c->problem = "INSERT trigger's WHEN condition cannot reference OLD values";
    else if (is_new && (c->type & TRIGGER_DELETE))
        c->problem = "DELETE trigger's WHEN condition cannot reference NEW values";
    else if (used && used->generated_expr && (c->type & TRIGGER_BEFORE))
        c->problem = "BEFORE trigger's WHEN condition cannot reference NEW generated columns";
    *stop = c->problem != NULL;
    return true;
}

static int number_column(struct ast_node *node, void *arg)
{
    const struct check *c = arg;
    struct ast_column_ref *ref = ast_to(column_ref, node);
    const struct ast_list *names = ast_is(column_ref, node) ? ref->fields : NULL;
    struct ast_node *field = ast_count(names) == 2 ? names->items[1] : NULL;
    const struct cat_column *column =
        ast_is(string, field) ? cat_column_named(c->table->relation, ast_to(string, field)->text)
                              : NULL;
    if (column)
        ref->fields = ast_name_list(c->b->arena, ast_string_at(names, 0),
                                    stored_name_of_column(c->b->arena, column->attnum));
    return 0;
}

static int find_new_tableoid(struct ast_node *node, void *found)
{
    const struct ast_list *names =
        ast_is(column_ref, node) ? ast_to(column_ref, node)->fields : NULL;
    *(bool *)found |= ast_count(names) == 2 && ast_is(string, names->items[1]) &&
                      strcmp(ast_string_at(names, 0), "new") == 0 &&
                      strcmp(ast_string_at(names, 1), "tableoid") == 0;
    return 0;
}

int bind_trigger_when(const struct planner_options *options, struct ast_node *when,
                      const struct cat_object *table, uint32_t type, struct arena *arena,
                      const char **bound, struct err *err)
{
    struct binder b;
    struct expr *e;
    struct check check = {&b, table, type};
    bind_init(&b, options, arena);
    b.records_refs = true;
    if (bind_when(&b, table, when, false, check.rows, &e, err))
        return err->code;
    expr_walk(e, check_use, &check);
    bool reads_system = false;
    ast_walk(when, arena, find_new_tableoid, &reads_system);
    if (reads_system && (type & TRIGGER_BEFORE)) {
        check.code = ERR_FEATURE_NOT_SUPPORTED;
        check.problem = "BEFORE trigger's WHEN condition cannot reference NEW system columns";
    }
    if (check.problem) {
        err_set(err, (enum err_code)check.code, "%s", check.problem);
        return bind_error(&b, when, err);
    }
    ast_walk(when, arena, number_column, &check);
    return bind_make_bound(&b, when, NULL, bound, err);
}
