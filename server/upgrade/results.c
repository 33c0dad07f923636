/* results.c: records in the catalog what the results of an earlier release have affected. */
#include "server/upgrade/results.h"

#include <string.h>

#include "planner/catalog/catalog_type.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/older_results.h"
#include "server/schema/common/ddl_complete.h"
#include "server/schema/index_refresh.h"
#include "server/schema/rows/ddl_verify.h"
#include "server/schema/rows/invalid_row.h"
#include "server/schema/rows/writer_settings.h"
#include "server/upgrade/repair/revised.h"

/* The lock admits readers and writers. *table is NULL if it has been dropped. */
static int lock_table(struct ddl *d, uint32_t oid, const struct cat_object **table, struct err *err)
{
    if (ddl_lock_object(d, oid, KV_SHARE_UPDATE_EXCLUSIVE, err))
        return err->code;
    *table = catalog_view_object(d->view, oid);
    return 0;
}

int results_examine_indexes(struct ddl *d, uint32_t table_oid, struct err *err)
{
    const struct cat_object *table = NULL;
    int rc = lock_table(d, table_oid, &table, err);
    if (rc || !table)
        return rc;

    struct cat_object *copy = cat_object_copy(table);
    for (uint32_t i = 0; i < copy->relation->n_indexes; i++) {
        struct cat_index *index = &copy->relation->indexes[i];
        if (index->keys->results != RESULTS_UNEXAMINED)
            continue;

        bool is_affected = revised_in_index(d->task, &d->po, table, index);
        index->keys->results = is_affected ? RESULTS_AFFECTED : RESULTS_CURRENT;

        /* An index that appears while the releases are mixed stays writable. It is compared
         * repeatedly anyway, and a migration must be able to insert after CREATE INDEX. */
        bool appears_when_mixed =
            ddl_may_have_older_writers(d, table) && d->s->node->has_examined_indexes;
        if (results_need_comparison(index) && !appears_when_mixed)
            index->keys->results = RESULTS_UNCOMPARED;
    }
    return ddl_put(d, table, copy, err);
}

bool results_need_comparison(const struct cat_index *index)
{
    if (!index->valid || !index->n_keys || !index_guards_constraint(index))
        return false;
    return index->keys->results == RESULTS_AFFECTED || index->keys->results == RESULTS_UNCOMPARED;
}

/* Classes 42 and 3F say that the upgrade's session lacks something that the writers have, such as a
 * setting or a privilege. Other failures are due to a stored value. */
static bool lacks_context(const struct err *failure)
{
    const char *sqlstate = err_sqlstate(failure->code);
    return strncmp(sqlstate, "42", 2) == 0 || strncmp(sqlstate, "3F", 2) == 0;
}

/* Returns whether the failure of an evaluation says nothing about the expression. Functions such as
 * those of PostGIS report bad input as an internal error. */
static bool needs_retry(const struct err *failure)
{
    return failure->code == ERR_OUT_OF_MEMORY ||
           (failure->code != ERR_INTERNAL_ERROR && ddl_verify_is_fatal(failure->code));
}

static void log_failure(struct ddl *d, const char *name, const struct err *failure)
{
    log_event(d->s->node->log, LOG_WARN, "upgrade_not_verified",
              LOG_TEXT("database", d->po.database_name), LOG_TEXT("object", name),
              LOG_ERR(failure));
}

static int compare_index(struct ddl *d, const struct cat_object *table,
                         const struct cat_index *index, bool *is_outdated, struct err *err)
{
    int rc = index_refresh_compare(d, table, index, is_outdated, err);
    if (!rc || needs_retry(err))
        return rc;

    /* Without a result, only a sign of a change justifies stopping the writers. */
    *is_outdated = !lacks_context(err) || revised_visibly_in_index(&d->po, table, index);
    if (*is_outdated || index->keys->results == RESULTS_UNCOMPARED)
        log_failure(d, index->name, err);
    err_clear(err);
    return 0;
}

int results_compare_indexes(struct ddl *d, uint32_t table_oid, struct err *err)
{
    const struct cat_object *table = NULL;
    int rc = lock_table(d, table_oid, &table, err);
    for (uint32_t i = 0; !rc && table && i < table->relation->n_indexes; i++) {
        const struct cat_index *index = &table->relation->indexes[i];
        if (!results_need_comparison(index))
            continue;

        bool differs = false;
        if (compare_index(d, table, index, &differs, err))
            return err->code;

        enum older_results results = differs ? RESULTS_OUTDATED : RESULTS_AFFECTED;
        if (results == index->keys->results)
            continue;

        struct cat_object *copy = cat_object_copy(table);
        copy->relation->indexes[i].keys->results = results;
        rc = ddl_put(d, table, copy, err);
        table = catalog_view_object(d->view, table_oid);
    }
    return rc;
}

/* Sets *is_found if a row contradicts the condition, or makes it fail. */
static int find_row(struct ddl *d, const struct cat_object *table, const char *name,
                    struct row_condition condition, bool *is_found, struct err *err)
{
    int rc = invalid_row_find(d, table, condition, is_found, err);
    if (!rc && *is_found)
        rc = writer_settings_check_complete(d, err);
    if (!rc || needs_retry(err))
        return rc;

    *is_found = !lacks_context(err);
    log_failure(d, name, err);
    err_clear(err);
    return 0;
}

static void log_not_valid(struct ddl *d, const struct cat_object *table,
                          const struct cat_constraint *check)
{
    log_event(d->s->node->log, LOG_WARN, "check_not_valid",
              LOG_TEXT("database", d->po.database_name), LOG_TEXT("table", table->name),
              LOG_TEXT("constraint", check->name));
}

/* A partitioned table's check is valid only if it is valid in all partitions. */
static int invalidate_check(struct ddl *d, uint32_t table_oid, const char *name, struct err *err)
{
    for (uint32_t oid = table_oid; oid;) {
        const struct cat_object *table = NULL;
        int rc = lock_table(d, oid, &table, err);
        if (rc || !table)
            return rc;

        struct cat_object *copy = cat_object_copy(table);
        for (uint32_t i = 0; i < copy->relation->n_constraints; i++) {
            struct cat_constraint *c = &copy->relation->constraints[i];
            c->validated &= !c->check_expr || strcmp(c->name, name) != 0;
        }
        oid = is_partition(table) ? table->parent_oid : 0;
        if (ddl_put(d, table, copy, err))
            return err->code;
    }
    return 0;
}

static int verify_checks(struct ddl *d, uint32_t table_oid, struct err *err)
{
    for (uint32_t i = 0; i < catalog_view_object(d->view, table_oid)->relation->n_constraints;
         i++) {
        const struct cat_object *table = catalog_view_object(d->view, table_oid);
        const struct cat_constraint *check = &table->relation->constraints[i];
        if (!check->validated || !revised_in_expression(d->task, &d->po, table, check->check_expr))
            continue;

        bool is_violated = false;
        struct row_condition condition = {ROW_CHECK, check};
        if (find_row(d, table, check->name, condition, &is_violated, err))
            return err->code;
        if (!is_violated)
            continue;

        log_not_valid(d, table, check);
        if (invalidate_check(d, table_oid, arena_strdup(d->arena, check->name), err))
            return err->code;
    }
    return 0;
}

static int invalidate_domain_check(struct ddl *d, const struct cat_object *table,
                                   struct domain_rule rule, struct err *err)
{
    const struct cat_object *domain = NULL;
    int rc = ddl_take(d, rule.domain->oid, &domain, err);
    if (rc || !domain)
        return rc;

    struct cat_object *copy = cat_object_copy(domain);
    for (uint32_t i = 0; i < copy->type->n_constraints; i++) {
        struct cat_constraint *c = &copy->type->constraints[i];
        if (!c->validated || !c->check_expr || strcmp(c->check_expr, rule.check) != 0)
            continue;
        c->validated = false;
        log_not_valid(d, table, c);
    }
    return ddl_put(d, domain, copy, err);
}

static int verify_domain(struct ddl *d, const struct cat_object *table,
                         const struct cat_column *column, struct err *err)
{
    struct domain_rule rule;
    for (uint32_t number = 0; ddl_domain_value_rule(d, column, number, &rule);) {
        bool is_violated = false;
        struct row_condition condition = {ROW_DOMAIN, .column = column, .rule = rule};
        if (find_row(d, table, rule.domain->name, condition, &is_violated, err))
            return err->code;

        /* The next check takes the number of one that is no longer valid. */
        if (!is_violated)
            number++;
        else if (invalidate_domain_check(d, table, rule, err))
            return err->code;
    }
    return 0;
}

static bool has_revised_bounds(struct ddl *d, const struct cat_object *table)
{
    bool is_revised = false;
    while ((table = partition_parent(d->view, table))) {
        const struct cat_texts *key = &table->relation->partition_key;
        for (uint32_t i = 0; i < partition_count(key); i++)
            is_revised |= revised_in_expression(d->task, &d->po, table, partition_item(key, i));
    }
    return is_revised;
}

/* Each column has a query of its own, so that one that cannot be evaluated hides no other. */
static int verify_computed(struct ddl *d, const struct cat_object *table, bool *is_contradicted,
                           struct err *err)
{
    for (uint32_t i = 0; !*is_contradicted && i < table->relation->n_columns; i++) {
        const struct cat_column *c = &table->relation->columns[i];
        struct row_condition condition = {ROW_GENERATED, .column = c};
        if (!c->dropped && revised_in_expression(d->task, &d->po, table, c->generated_expr) &&
            find_row(d, table, c->name, condition, is_contradicted, err))
            return err->code;
    }

    if (*is_contradicted || !has_revised_bounds(d, table))
        return 0;
    return find_row(d, table, table->name, (struct row_condition){ROW_BOUNDS}, is_contradicted,
                    err);
}

static int mark_rows(struct ddl *d, uint32_t table_oid, enum older_results results, struct err *err)
{
    const struct cat_object *table = NULL;
    int rc = lock_table(d, table_oid, &table, err);
    if (rc || !table || table->relation->results == results)
        return rc;

    struct cat_object *copy = cat_object_copy(table);
    copy->relation->results = results;
    return ddl_put(d, table, copy, err);
}

int results_verify_rows(struct ddl *d, uint32_t table_oid, struct err *err)
{
    const struct cat_object *table = NULL;
    int rc = lock_table(d, table_oid, &table, err);
    if (rc || !table || !table->relation->results)
        return rc;
    if (verify_checks(d, table_oid, err))
        return err->code;

    table = catalog_view_object(d->view, table_oid);
    for (uint32_t i = 0; i < table->relation->n_columns; i++)
        if (verify_domain(d, table, &table->relation->columns[i], err))
            return err->code;

    bool is_contradicted = false;
    if (verify_computed(d, table, &is_contradicted, err))
        return err->code;
    return mark_rows(d, table_oid, is_contradicted ? RESULTS_AFFECTED : RESULTS_CURRENT, err);
}
