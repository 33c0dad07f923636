/* form.c: rewrites an INSERT, UPDATE, DELETE or MERGE into another form with the same effects. */
#include "parser/ast_print.h"
#include "parser/statement_kind.h"
#include "server/node/node.h"
#include "tests/sim/disturb/disturb.h"
#include "types/type/type.h"

enum { MERGED_ROWS_MAX = 50 };

const char form_setup[] =
    "CREATE SCHEMA disturb;"
    "CREATE FUNCTION disturb.run(command text) RETURNS void LANGUAGE plpgsql"
    " AS 'BEGIN EXECUTE command; END';"
    "CREATE FUNCTION disturb.try(command text) RETURNS void LANGUAGE plpgsql"
    " AS 'BEGIN EXECUTE command; EXCEPTION WHEN OTHERS THEN RAISE; END';"
    "CREATE FUNCTION disturb.fire() RETURNS trigger LANGUAGE plpgsql"
    " AS 'BEGIN EXECUTE NEW.command; RETURN NEW; END';"
    "CREATE TABLE disturb.commands (is_before bool, command text);"
    "CREATE TRIGGER early BEFORE INSERT ON disturb.commands FOR EACH ROW WHEN (NEW.is_before)"
    " EXECUTE FUNCTION disturb.fire();"
    "CREATE TRIGGER late AFTER INSERT ON disturb.commands FOR EACH ROW WHEN (NOT NEW.is_before)"
    " EXECUTE FUNCTION disturb.fire();"
    "ALTER TABLE disturb.commands ENABLE ALWAYS TRIGGER early, ENABLE ALWAYS TRIGGER late;"
    "GRANT USAGE ON SCHEMA disturb TO PUBLIC; GRANT INSERT ON disturb.commands TO PUBLIC";

/* The write that is being rewritten. */
struct write {
    struct pass *pass;
    struct arena *arena;
    struct catalog_view view;
    const struct ast_node *node;
    const char *text;
    struct rewritten *out;
};

/* ---- functions, triggers and savepoints ---- */

static const char *in_function(struct write *w)
{
    return arena_printf(w->arena, "SELECT disturb.run(%s)", ast_print_literal(w->arena, w->text));
}

static const char *in_trigger(struct write *w)
{
    return arena_printf(w->arena, "INSERT INTO disturb.commands VALUES (%s, %s)",
                        prng_chance(&w->pass->prng, 0.5) ? "true" : "false",
                        ast_print_literal(w->arena, w->text));
}

static const char *in_savepoint(struct write *w)
{
    if (w->pass->step->parsed.count > 1 || prng_chance(&w->pass->prng, 0.3))
        return arena_printf(w->arena, "SELECT disturb.try(%s)",
                            ast_print_literal(w->arena, w->text));

    const char *inner = arena_printf(w->arena, "SAVEPOINT disturb; %s; RELEASE disturb", w->text);
    w->out->opens_block = w->pass->current->sql.status == 'I';
    if (w->out->opens_block)
        return arena_printf(w->arena, "BEGIN; %s; COMMIT", inner);
    /* After an error, the savepoint would keep what the failed block otherwise releases. */
    return *w->pass->step->expected.sqlstate ? NULL : inner;
}

/* ---- targets ---- */

static bool has_rules(const struct catalog_view *view, uint32_t table)
{
    const struct cat_object *rule;
    for (uint64_t at = 0; (rule = catalog_view_next(view, CLASS_RULE, &at));)
        if (rule->parent_oid == table)
            return true;
    return false;
}

/* Returns the target if COPY and MERGE treat it as the original statement does, or else NULL. */
static const struct cat_relation *find_target(const struct write *w,
                                              const struct ast_range_var *name)
{
    const struct step *step = w->pass->step;
    const char *sqlstate = step->expected.sqlstate;
    bool is_valid = !*sqlstate || strncmp(sqlstate, "23", 2) == 0 || *sqlstate == 'P';
    if (!is_valid || step->has_ddl || w->pass->current->server->temp.oid)
        return NULL;

    const struct cat_object *found = NULL, *table;
    for (uint64_t at = 0; (table = catalog_view_next(&w->view, CLASS_RELATION, &at));) {
        if (strcmp(table->name, name->name) != 0)
            continue;
        if (found)
            return NULL;
        found = table;
    }
    if (!found || has_rules(&w->view, found->oid))
        return NULL;

    const struct cat_relation *r = found->relation;
    return strchr("rp", r->kind) && !r->system && !r->is_foreign && !r->row_security ? r : NULL;
}

/* Returns the rows of INSERT ... VALUES, or NULL for any other source. */
static const struct ast_list *find_values(const struct ast_insert_stmt *insert)
{
    const struct ast_select_stmt *q = ast_to(select_stmt, insert->query);
    return q && !q->with && !q->order_by && !q->limit && !q->offset ? q->values : NULL;
}

/* ---- COPY ---- */

static const struct cat_column *find_column(const struct cat_relation *table,
                                            const struct ast_list *names, uint32_t index)
{
    if (names) {
        const struct ast_res_target *name = ast_to(res_target, names->items[index]);
        return name->indirection ? NULL : cat_column_named(table, name->name);
    }
    for (uint32_t i = 0; i < table->n_columns; i++)
        if (!table->columns[i].dropped && !index--)
            return &table->columns[i];
    return NULL;
}

/* Appends a constant as a CSV field. Returns false if the column could read it differently. */
static bool put_field(const struct ast_node *node, const struct cat_column *column, struct buf *csv)
{
    if (!column || !ast_is(a_const, node))
        return false;

    const struct ast_a_const *value = ast_to(a_const, node);
    switch (value->kind) {
    case AST_CONST_NULL:
        return true;
    case AST_CONST_INT:
        buf_printf(csv, "%lld", (long long)value->ival);
        return true;
    case AST_CONST_BOOL:
        buf_put_text(csv, value->ival ? "true" : "false");
        return true;
    case AST_CONST_FLOAT:
        buf_put_text(csv, value->text);
        return column->type_oid == TYPE_NUMERIC;
    case AST_CONST_STRING:
        buf_put_u8(csv, '"');
        for (const char *at = value->text; *at; at++)
            buf_put(csv, *at == '"' ? "\"\"" : at, *at == '"' ? 2 : 1);
        buf_put_u8(csv, '"');
        return true;
    default:
        return false;
    }
}

static const char *as_copy(struct write *w)
{
    const struct ast_insert_stmt *insert = ast_to(insert_stmt, w->node);
    if (!ast_is(insert_stmt, w->node) || insert->with || insert->on_conflict || insert->overriding)
        return NULL;
    const struct ast_list *rows = find_values(insert);
    const struct cat_relation *table = rows ? find_target(w, insert->relation) : NULL;
    if (!table)
        return NULL;

    struct buf csv = {0};
    const char *names = "";
    for (uint32_t r = 0; r < rows->count; r++) {
        const struct ast_list *row = ast_to(node_list, rows->items[r])->items;
        for (uint32_t c = 0; c < row->count; c++) {
            const struct cat_column *column = find_column(table, insert->columns, c);
            if (!put_field(row->items[c], column, &csv)) {
                buf_done(&csv);
                return NULL;
            }
            buf_put_u8(&csv, c + 1 < row->count ? ',' : '\n');
            if (!r)
                names = arena_printf(w->arena, "%s%s%s", names, c ? ", " : "",
                                     ast_print_name(w->arena, column->name));
        }
    }
    w->out->copy_data = arena_strdup(w->arena, buf_text(&csv));
    buf_done(&csv);

    struct ast_range_var name = *insert->relation;
    name.alias = NULL;
    return arena_printf(w->arena, "COPY %s (%s) FROM STDIN (FORMAT csv)",
                        ast_print(w->arena, &name.node), names);
}

/* ---- MERGE ---- */

static struct ast_merge_stmt *parse_merge(struct write *w, struct ast_range_var *target,
                                          const char *rest)
{
    const char *text = arena_printf(w->arena, "MERGE INTO t USING %s", rest);
    struct parse_result parsed;
    struct err err;
    if (!find_target(w, target) || parse_sql(text, strlen(text), w->arena, NULL, &parsed, &err))
        return NULL;

    struct ast_merge_stmt *merge = ast_to(merge_stmt, parsed.statements[0].node);
    merge->relation = target;
    return merge;
}

/* Each row gets a WHEN clause of its own, in which its literals take the types of their columns. */
static const char *merge_values(struct write *w, const struct ast_insert_stmt *insert,
                                const struct ast_list *rows)
{
    const char *text =
        arena_printf(w->arena, "pg_catalog.generate_series(1, %u) disturb ON false", rows->count);
    for (uint32_t i = 1; i <= rows->count; i++)
        text = arena_printf(w->arena, "%s WHEN NOT MATCHED AND disturb = %u THEN INSERT VALUES (0)",
                            text, i);
    struct ast_merge_stmt *merge = parse_merge(w, insert->relation, text);
    if (!merge)
        return NULL;

    for (uint32_t i = 0; i < rows->count; i++) {
        struct ast_merge_when *when = ast_to(merge_when, merge->whens->items[i]);
        when->targets = insert->columns;
        when->values = ast_to(node_list, rows->items[i])->items;
        when->overriding = insert->overriding;
    }
    return ast_print(w->arena, &merge->node);
}

static const char *merge_query(struct write *w, const struct ast_insert_stmt *insert)
{
    const struct ast_list *targets = ast_to(select_stmt, insert->query)->targets;
    for (uint32_t i = 0; i < ast_count(targets); i++) {
        const struct ast_node *value = ast_to(res_target, targets->items[i])->val;
        if (ast_is(a_const, value) && ast_to(a_const, value)->kind != AST_CONST_INT)
            return NULL; /* A subquery would give an untyped literal the type text. */
    }

    struct ast_merge_stmt *merge =
        parse_merge(w, insert->relation,
                    "(SELECT) disturb ON false WHEN NOT MATCHED THEN INSERT VALUES (disturb.*)");
    if (!merge || !targets)
        return NULL;
    struct ast_merge_when *when = ast_to(merge_when, merge->whens->items[0]);
    ast_to(range_subselect, merge->source)->query = insert->query;
    when->targets = insert->columns;
    when->overriding = insert->overriding;
    return ast_print(w->arena, &merge->node);
}

/* Rewrites an UPDATE, or a DELETE if `targets` is NULL. */
static const char *merge_matches(struct write *w, struct ast_range_var *table,
                                 struct ast_node *where, struct ast_list *targets)
{
    struct ast_merge_stmt *merge =
        parse_merge(w, table, "(SELECT) disturb ON true WHEN MATCHED THEN DELETE");
    if (!merge || ast_is(current_of, where))
        return NULL;

    struct ast_merge_when *when = ast_to(merge_when, merge->whens->items[0]);
    merge->on = where ? where : merge->on;
    when->action = targets ? AST_MERGE_UPDATE : AST_MERGE_DELETE;
    when->targets = targets;
    return ast_print(w->arena, &merge->node);
}

static const char *as_merge(struct write *w)
{
    if (ast_is(update_stmt, w->node)) {
        const struct ast_update_stmt *s = ast_to(update_stmt, w->node);
        return s->with || s->from || s->returning
                   ? NULL
                   : merge_matches(w, s->relation, s->where, s->targets);
    }
    if (ast_is(delete_stmt, w->node)) {
        const struct ast_delete_stmt *s = ast_to(delete_stmt, w->node);
        return s->with || s->using_items || s->returning
                   ? NULL
                   : merge_matches(w, s->relation, s->where, NULL);
    }

    const struct ast_insert_stmt *s = ast_to(insert_stmt, w->node);
    if (!ast_is(insert_stmt, w->node) || s->with || s->on_conflict || s->returning || !s->query)
        return NULL;
    const struct ast_list *rows = find_values(s);
    if (!rows)
        return merge_query(w, s);
    bool may_return_set = strcasestr(w->text, "unnest") || strcasestr(w->text, "generate_series");
    return rows->count <= MERGED_ROWS_MAX && !may_return_set ? merge_values(w, s, rows) : NULL;
}

/* ---- choosing ---- */

static const struct {
    const char *name;
    const char *(*rewrite)(
        struct write *w); /* It returns NULL if the write cannot have the form. */
} forms[] = {
    {"copy", as_copy},       {"merge", as_merge},         {"function", in_function},
    {"trigger", in_trigger}, {"savepoint", in_savepoint},
};
const uint32_t form_count = sizeof forms / sizeof *forms;

const char *form_name(uint32_t form)
{
    return forms[form].name;
}

bool form_apply(struct pass *pass, uint32_t form, struct rewritten *out)
{
    const struct parse_result *parsed = &pass->step->parsed;
    const struct parse_statement *chosen = NULL;
    for (uint32_t i = 0, writes = 0; i < parsed->count; i++) {
        const struct ast_node *node = parsed->statements[i].node;
        bool is_write = statement_is_plannable(node) && !ast_is(select_stmt, node);
        if (is_write && !prng_below(&pass->prng, ++writes))
            chosen = &parsed->statements[i];
    }
    if (!chosen)
        return false;

    const char *sql = pass->step->record->sql;
    struct write w = {pass, &pass->script->arena, observe_catalog(pass->current->server),
                      chosen->node, .out = out};
    w.text = arena_strndup(w.arena, sql + chosen->start, chosen->end - chosen->start);
    const char *text = forms[form].rewrite(&w);
    catalog_unref(w.view.catalog);

    if (text)
        out->sql =
            arena_printf(w.arena, "%.*s%s%s", (int)chosen->start, sql, text, sql + chosen->end);
    return text != NULL;
}
