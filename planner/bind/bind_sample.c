/* bind_sample.c: validates TABLESAMPLE and builds its subquery. */
#include "planner/bind/bind_sample.h"

#include <string.h>

#include "parser/parser.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/relkind.h"

/* Returns the extension tsm_system_rows if it is installed and `sample` uses its method. */
static const struct cat_object *find_extension(const struct binder *b,
                                               const struct ast_range_table_sample *sample)
{
    const char *method = ast_string_at(sample->method, ast_count(sample->method) - 1);
    return strcmp(method, "system_rows") == 0 ? catalog_extension_named(b->view, "tsm_system_rows")
                                              : NULL;
}

static int check_form(struct binder *b, const struct ast_range_table_sample *sample, bool is_cte,
                      struct err *err)
{
    const struct ast_range_var *rv = ast_to(range_var, sample->relation);
    const struct cat_object *table = catalog_view_relation(b->view, rv->schema, rv->name);
    const char *method = ast_string_at(sample->method, ast_count(sample->method) - 1);
    if (is_cte || (table && (!cat_is_table_like(table->relation) || table->relation->is_foreign)))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "TABLESAMPLE clause can only be applied to tables and materialized views");
    if (strcmp(method, "system") != 0 && strcmp(method, "bernoulli") != 0 &&
        !find_extension(b, sample))
        return err_set(err, ERR_UNDEFINED_OBJECT, "tablesample method %s does not exist", method);
    if (ast_count(sample->args) != 1)
        return err_set(err, ERR_INVALID_TABLESAMPLE_ARGUMENT,
                       "tablesample method %s requires 1 argument, not %u", method,
                       ast_count(sample->args));
    return 0;
}

/* Evaluates `e` as a value of `type` and stores it in *out. Fails unless the value is known
 * at planning time. */
static int read_number(struct binder *b, struct expr *e, uint32_t type, struct datum *out,
                       struct err *err)
{
    if (coerce_to(b, e, type, -1, COERCE_ASSIGNMENT, &e, err) ||
        expr_fold(b->arena, e, b->opt->env, false, &e, err))
        return err->code;
    if (e->op != EXPR_CONST)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "TABLESAMPLE with a non-constant argument is not supported");
    *out = e->value;
    return 0;
}

static int put_condition(struct binder *b, const struct sample *sample, const char *name,
                         struct buf *sql, struct err *err)
{
    struct datum percent = {0}, seed = {0};
    if (read_number(b, sample->percent, TYPE_FLOAT8, &percent, err) ||
        (sample->seed && read_number(b, sample->seed, TYPE_FLOAT8, &seed, err)))
        return err->code;
    if (percent.null || !(percent.u.f64 >= 0 && percent.u.f64 <= 100))
        return err_set(err, ERR_INVALID_TABLESAMPLE_ARGUMENT,
                       percent.null ? "TABLESAMPLE parameter cannot be null"
                                    : "sample percentage must be between 0 and 100");
    if (seed.null)
        return err_set(err, ERR_INVALID_TABLESAMPLE_REPEAT,
                       "TABLESAMPLE REPEATABLE parameter cannot be null");
    /* REPEATABLE hashes the row's values, so equal rows are all selected or all skipped. */
    if (sample->seed) {
        buf_printf(sql, "(pg_catalog.hashtextextended('%.17g' || ", seed.u.f64);
        buf_put_text(sql, "pg_catalog.concat(");
        system_def_name(sql, name);
        buf_put_text(sql, ".*), 0) & 4294967295) / 4294967296::pg_catalog.float8");
    } else {
        buf_put_text(sql, "pg_catalog.random()");
    }
    buf_printf(sql, " < %.17g", percent.u.f64 / 100);
    return 0;
}

static int put_row_limit(struct binder *b, const struct sample *sample, struct buf *sql,
                         struct err *err)
{
    struct datum count = {0};
    if (sample->seed)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "tablesample method system_rows does not support REPEATABLE");
    if (read_number(b, sample->percent, TYPE_INT8, &count, err))
        return err->code;
    if (count.null || count.u.i64 < 0)
        return err_set(err, ERR_INVALID_TABLESAMPLE_ARGUMENT,
                       count.null ? "TABLESAMPLE parameter cannot be null"
                                  : "sample size must not be negative");
    buf_printf(sql, "ORDER BY pg_catalog.random() LIMIT %lld", (long long)count.u.i64);
    return 0;
}

int sample_as_subquery(struct binder *b, const struct sample *bound,
                       struct ast_range_subselect **out, struct err *err)
{
    const struct ast_range_table_sample *sample = bound->node;
    const struct ast_range_var *rv = ast_to(range_var, sample->relation);
    struct ast_range_subselect *sub = *out = ast_new(b->arena, range_subselect);
    struct parse_result parsed;
    struct buf sql = {0};
    sub->alias = ast_new(b->arena, alias);
    sub->alias->name = rv->alias ? rv->alias->name : rv->name;
    const struct cat_object *extension = find_extension(b, sample);
    if (extension)
        bind_use(b, extension->oid, 0);
    buf_put_text(&sql, extension ? "SELECT * FROM t " : "SELECT * FROM t WHERE ");
    int rc = check_form(b, sample, bound->is_cte, err);
    if (!rc)
        rc = extension ? put_row_limit(b, bound, &sql, err)
                       : put_condition(b, bound, sub->alias->name, &sql, err);
    const char *text = arena_strdup(b->arena, buf_text(&sql));
    buf_done(&sql);
    if (rc)
        return bind_error(b, &sample->node, err);
    if (parse_sql(text, strlen(text), b->arena, NULL, &parsed, err))
        return err->code;
    sub->query = parsed.statements[0].node;
    ast_to(select_stmt, sub->query)->from->items[0] = sample->relation;
    return 0;
}
