/* copy_columns.c: resolves the column list of a COPY statement and the options that name columns.
 */
#include "planner/catalog/relation_part.h"
#include "server/command/copy/copy_int.h"
#include "types/charset/charset.h"

static int add_column(const struct cat_column *col, struct copy_columns *out, struct err *err)
{
    if (col->generated_expr) {
        err_set(err, ERR_INVALID_COLUMN_REFERENCE, "column \"%s\" is a generated column",
                col->name);
        return err_detail(err, "Generated columns cannot be used in COPY.");
    }
    for (uint32_t i = 0; i < out->n; i++)
        if (out->columns[i] == col)
            return err_set(err, ERR_DUPLICATE_COLUMN, "column \"%s\" specified more than once",
                           col->name);
    out->columns[out->n++] = col;
    return 0;
}

int copy_choose_columns(const struct cat_object *table, const struct ast_list *names,
                        struct arena *arena, struct copy_columns *out, struct err *err)
{
    const struct cat_relation *r = table->relation;
    uint32_t most = names ? names->count : r->n_columns;
    *out = (struct copy_columns){0, arena_array(arena, const struct cat_column *, most + 1)};
    for (uint32_t i = 0; i < r->n_columns && !names; i++)
        if (!r->columns[i].dropped && !r->columns[i].generated_expr)
            out->columns[out->n++] = &r->columns[i];
    for (uint32_t i = 0; i < ast_count(names); i++) {
        const struct cat_column *col;
        if (cat_column_require(table, ast_string_at(names, i), &col, err))
            return err->code;
        int rc = add_column(col, out, err);
        if (rc)
            return rc;
    }
    return 0;
}

int copy_forced(const struct cat_object *table, const struct copy_columns *columns,
                const struct ast_list *names, const char *option, struct arena *arena, bool **out,
                struct err *err)
{
    *out = arena_array(arena, bool, columns->n + 1);
    struct copy_columns forced;
    int rc = names ? copy_choose_columns(table, names, arena, &forced, err) : 0;
    for (uint32_t k = 0; names && k < forced.n && !rc; k++) {
        uint32_t i = 0;
        while (i < columns->n && columns->columns[i] != forced.columns[k])
            i++;
        if (i == columns->n)
            return err_set(err, ERR_INVALID_COLUMN_REFERENCE,
                           "%s column \"%s\" not referenced by COPY", option,
                           forced.columns[k]->name);
        (*out)[i] = true;
    }
    return rc;
}

int copy_read_options(const struct utility_run *u, const struct ast_copy_stmt *stmt,
                      struct copy_options *out, struct err *err)
{
    const struct ast_node *at;
    int charset = u->s->type_env.client_charset ? u->s->type_env.client_charset : CHARSET_UTF8;
    int rc = copy_options_read(stmt->options, stmt->is_from, charset,
                               u->s->view.pg_version >= PG_18, out, &at, err);
    if (rc && at && u->text)
        err_position(err, parse_position(u->text, u->len, at->at));
    return rc;
}
