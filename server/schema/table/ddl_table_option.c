/* ddl_table_option.c: validates table storage parameters, and records the clustered index and the
 * replica identity. */
#include "server/schema/table/ddl_table_option.h"

#include <stdlib.h>
#include <string.h>

#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/index_kind.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/rows/ddl_distribution.h"
#include "storage/kv_cluster_version.h"
#include "storage/tablet/store.h"

/* ---- storage parameters ---- */

struct option {
    const char *name;
    double min, max; /* The allowed range of a numeric option. */
    /* The allowed values of a non-numeric option, each surrounded by spaces. NULL for a numeric
     * option. */
    const char *words;
};

#define TRUTHS " on off true false t f yes no y n 1 0 "

static const struct option known[] = {
    {"fillfactor", 10, 100},
    {"parallel_workers", 0, 1024},
    {"toast_tuple_target", 128, 8160},
    {"user_catalog_table", .words = TRUTHS},
    {"reference", .words = TRUTHS},
    {"vacuum_truncate", .words = TRUTHS},
    {"vacuum_index_cleanup", .words = TRUTHS "auto "},
    {"log_autovacuum_min_duration", -1, INT32_MAX},
    {"autovacuum_enabled", .words = TRUTHS},
    {"autovacuum_vacuum_threshold", 0, INT32_MAX},
    {"autovacuum_vacuum_max_threshold", -1, INT32_MAX},
    {"vacuum_max_eager_freeze_failure_rate", 0, 1},
    {"autovacuum_vacuum_insert_threshold", -1, INT32_MAX},
    {"autovacuum_analyze_threshold", 0, INT32_MAX},
    {"autovacuum_vacuum_cost_limit", 1, 10000},
    {"autovacuum_vacuum_cost_delay", 0, 100},
    {"autovacuum_vacuum_scale_factor", 0, 100},
    {"autovacuum_vacuum_insert_scale_factor", 0, 100},
    {"autovacuum_analyze_scale_factor", 0, 100},
    {"autovacuum_freeze_min_age", 0, 1e9},
    {"autovacuum_freeze_max_age", 1e5, 2e9},
    {"autovacuum_freeze_table_age", 0, 2e9},
    {"autovacuum_multixact_freeze_min_age", 0, 1e9},
    {"autovacuum_multixact_freeze_max_age", 1e4, 2e9},
    {"autovacuum_multixact_freeze_table_age", 0, 2e9},
};

static int check_value(struct ddl *d, const struct option *o, const struct ast_def_elem *e,
                       struct err *err)
{
    int64_t whole = 0;
    const char *text = ddl_text_of(e->arg);
    char *end;
    if (!text)
        text =
            ddl_int_of(e->arg, &whole) ? arena_printf(d->arena, "%lld", (long long)whole) : "true";
    double number = strtod(text, &end);
    if (o->words ? strchr(text, ' ') || !strcasestr(o->words, arena_printf(d->arena, " %s ", text))
                 : end == text || *end)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid value for option \"%s\": %s",
                       o->name, text);
    if (o->words || (number >= o->min && number <= o->max))
        return 0;
    err_set(err, ERR_INVALID_PARAMETER_VALUE, "value %s out of bounds for option \"%s\"", text,
            o->name);
    return err_detail(err, "Valid values are between \"%.0f\" and \"%.0f\".", o->min, o->max);
}

static int check_option(struct ddl *d, const struct ast_def_elem *e, struct err *err)
{
    if (e->name_space && strcmp(e->name_space, "toast") != 0)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "unrecognized parameter namespace \"%s\"",
                       e->name_space);
    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (strcmp(known[i].name, e->name) == 0)
            return check_value(d, &known[i], e, err);
    if (!e->name_space && (strcmp(e->name, "tablets") == 0 || strcmp(e->name, "oids") == 0 ||
                           ddl_is_distribution_option(d, e->name)))
        return 0;
    return err_set(err, ERR_INVALID_PARAMETER_VALUE, "unrecognized parameter \"%s\"", e->name);
}

int ddl_table_option_check(struct ddl *d, const struct ast_list *options, bool reset,
                           struct err *err)
{
    for (uint32_t i = 0; i < ast_count(options); i++) {
        const struct ast_def_elem *e = ast_to(def_elem, options->items[i]);
        if (reset && e->arg)
            return err_set(err, ERR_SYNTAX_ERROR, "RESET must not include values for parameters");
        if (!reset && check_option(d, e, err))
            return err->code;
        for (uint32_t k = 0; !reset && k < i; k++) {
            const struct ast_def_elem *before = ast_to(def_elem, options->items[k]);
            if (strcmp(before->name, e->name) == 0 && !before->name_space == !e->name_space)
                return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                               "parameter \"%s\" specified more than once", e->name);
        }
    }
    return 0;
}

int ddl_table_option_reference(struct ddl *d, const struct cat_object *table,
                               const struct ast_def_elem *e, const char **value, struct err *err)
{
    if (e->name_space)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "unrecognized parameter \"%s\"", e->name);
    bool is_true = strcasestr(" on true t yes y 1 ", arena_printf(d->arena, " %s ", *value));
    *value = is_true ? "true" : "false";
    if (is_true && table->namespace_oid == d->s->temp.oid)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "temporary table \"%s\" cannot be a reference table", table->name);
    return 0;
}

/* ---- CLUSTER and REPLICA IDENTITY ---- */

static int find_index(struct ddl *d, const struct cat_object *table, const char *name,
                      const struct cat_index **out, struct err *err)
{
    for (uint32_t i = 0; i < table->relation->n_indexes; i++) {
        *out = &table->relation->indexes[i];
        if (strcmp((*out)->name, name) == 0)
            return 0;
    }
    if (ddl_name_taken(d, table->namespace_oid, name))
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "\"%s\" is not an index for table \"%s\"", name,
                       table->name);
    return err_set(err, ERR_UNDEFINED_OBJECT, "index \"%s\" for table \"%s\" does not exist", name,
                   table->name);
}

int ddl_table_cluster_on(struct ddl *d, const struct cat_object *table, const char *index,
                         struct err *err)
{
    const struct cat_index *x = NULL;
    if (index && find_index(d, table, index, &x, err))
        return err->code;
    if (is_partitioned(table))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "cannot mark index clustered in partitioned table");
    if (x && x->predicate)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot cluster on partial index \"%s\"",
                       index);
    struct cat_object *copy = cat_object_copy(table);
    for (uint32_t i = 0; i < copy->relation->n_indexes; i++)
        copy->relation->indexes[i].clustered = x == &table->relation->indexes[i];
    return ddl_put(d, table, copy, err);
}

static const struct cat_index *find_clustered(const struct cat_object *table)
{
    for (uint32_t i = 0; i < table->relation->n_indexes; i++)
        if (table->relation->indexes[i].clustered)
            return &table->relation->indexes[i];
    return NULL;
}

static void warn_of_order(struct ddl *d, const struct cat_index *x)
{
    struct err warning;
    if (!x || x->primary)
        return;
    err_set(&warning, ERR_WARNING, "CLUSTER by index \"%s\" has no effect here", x->name);
    err_detail(&warning, "Rows are always stored in the order of the primary key.");
    err_hint(&warning,
             "To read columns in index order, create an index that lists them in INCLUDE.");
    session_notice_err(d->s, "WARNING", &warning);
}

/* Rows are always stored in primary key order, so CLUSTER only records the index. */
int ddl_table_cluster(struct ddl *d, const struct ast_cluster_stmt *stmt, struct err *err)
{
    const struct cat_object *table;
    const struct cat_index *x;
    if (!stmt->relation) {
        int rc = session_forbid_block(d->s, "CLUSTER", err);
        for (uint64_t at = 0; !rc && (table = catalog_view_next(d->view, CLASS_RELATION, &at));)
            warn_of_order(d, find_clustered(table));
        return rc;
    }
    if (ddl_find_for(d, stmt->relation, "rm", KV_SHARE_UPDATE_EXCLUSIVE, false, ACL_MAINTAIN,
                     &table, err))
        return err->code;
    x = find_clustered(table);
    if (stmt->index_name && find_index(d, table, stmt->index_name, &x, err))
        return err->code;
    if (!x)
        return err_set(err, ERR_UNDEFINED_OBJECT,
                       "there is no previously clustered index for table \"%s\"", table->name);
    if (x->method && x->method != INDEX_BTREE && x->method != INDEX_GIST)
        return err_set(
            err, ERR_FEATURE_NOT_SUPPORTED,
            "cannot cluster on index \"%s\" because access method does not support clustering",
            x->name);
    if (x->predicate || !partition_index_is_whole(d->view, table, x))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "cannot cluster on %s index \"%s\"",
                       x->predicate ? "partial" : "invalid", x->name);
    warn_of_order(d, x);
    return is_partitioned(table) ? 0 : ddl_table_cluster_on(d, table, x->name, err);
}

static int check_identity(const struct cat_object *table, const struct cat_index *x,
                          struct err *err)
{
    const struct cat_constraint *key = index_constraint(table->relation, x);
    bool deferrable = key && key->deferrable;
    if (!index_is_unique(table->relation, x))
        return err_set(err, ERR_WRONG_OBJECT_TYPE,
                       "cannot use non-unique index \"%s\" as replica identity", x->name);
    if (deferrable || !(index_is_key(x) || x->without_overlaps))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "cannot use %s index \"%s\" as replica identity",
                       deferrable     ? "non-immediate"
                       : x->predicate ? "partial"
                                      : "expression",
                       x->name);
    for (uint32_t k = 0; k < x->n_keys; k++) {
        const struct cat_column *c = cat_column_at(table->relation, x->keys[k].attnum);
        if (!c->not_null)
            return err_set(
                err, ERR_WRONG_OBJECT_TYPE,
                "index \"%s\" cannot be used as replica identity because column \"%s\" is "
                "nullable",
                x->name, c->name);
    }
    return 0;
}

int ddl_table_replica_identity(struct ddl *d, const struct cat_object *table,
                               const struct ast_alter_table_cmd *cmd, struct err *err)
{
    const struct cat_index *x = NULL;
    if (cmd->name2 && find_index(d, table, cmd->name2, &x, err))
        return err->code;
    if (x && check_identity(table, x, err))
        return err->code;
    struct cat_object *copy = cat_object_copy(table);
    /* Without an index, the code is the first letter of "default", "full" or "nothing". */
    copy->relation->replica_identity = x ? 'i' : cmd->name[0];
    for (uint32_t i = 0; i < copy->relation->n_indexes; i++)
        copy->relation->indexes[i].identifies = x == &table->relation->indexes[i];
    return ddl_put(d, table, copy, err);
}
