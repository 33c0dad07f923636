/* check_index.c: compares indexes with their table, and verifies the constraints that the same scan
 * can check.
 *
 * A unique index stores equal keys as a single entry. An index that matches its table therefore
 * proves that its constraint holds, and the rows are searched for conflicts only if it does not
 * match.
 */
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/index_kind.h"
#include "planner/catalog/physical.h"
#include "server/check/check_sweep.h"
#include "server/schema/common/ddl_collation_use.h"
#include "server/schema/rows/likely_schemas.h"
#include "types/func/func.h"
#include "types/func/library_version.h"

static const char *reindex_command(struct check *c, const struct cat_index *x)
{
    return arena_printf(c->d.arena, "REINDEX INDEX %s;",
                        check_qualify(c, c->table->namespace_oid, x->name));
}

/* ---- rows that conflict ---- */

static int put_key(struct check *c, enum check_text form, const struct cat_key_part *key,
                   struct buf *out, struct err *err)
{
    struct collation collation;
    buf_put_text(out, "(");
    if (key->attnum)
        system_def_name(out, cat_column_at(c->table->relation, key->attnum)->name);
    else if (check_put_expression(c, form, key->expr, c->table->oid, out, err))
        return err->code;
    buf_put_text(out, ")");
    if (collation_orders_key(key) && collation_get(c->d.view, key->collation, &collation))
        buf_printf(out, " COLLATE %s", check_qualify(c, collation.namespace_oid, collation.name));
    return 0;
}

/* Appends a subquery that returns the ctid and the index key of every row. OFFSET 0 keeps the
 * planner from relying on the suspect index. */
static int put_keys_query(struct check *c, enum check_text form, const struct cat_index *x,
                          struct buf *out, struct err *err)
{
    int rc = 0;
    buf_put_text(out, "(SELECT ctid AS id");
    for (uint32_t k = 0; !rc && k < x->n_keys; k++) {
        buf_put_text(out, ", ");
        rc = put_key(c, form, &x->keys[k], out, err);
        buf_printf(out, " AS k%u", k + 1);
    }
    buf_printf(out, " FROM ONLY %s%s", c->table_name, x->predicate ? " WHERE " : "");
    if (!rc && x->predicate)
        rc = check_put_expression(c, form, x->predicate, c->table->oid, out, err);
    buf_put_text(out, " OFFSET 0)");
    return rc;
}

/* Appends a condition that is true for each row whose key conflicts with that of an earlier row in
 * ctid order. */
static int put_conflict_condition(struct check *c, enum check_text form, const struct cat_index *x,
                                  struct buf *out, struct err *err)
{
    struct buf text = {0};
    int rc = put_keys_query(c, form, x, &text, err);
    const char *keys = check_take_text(c, &text);
    buf_printf(out, "ctid IN (SELECT a.id FROM %s a WHERE EXISTS ", keys);
    buf_printf(out, "(SELECT FROM %s b WHERE b.id < a.id", keys);
    for (uint32_t k = 0; k < x->n_keys; k++) {
        const char *name = x->keys[k].oper ? oper_info(x->keys[k].oper)->name : "=";
        buf_printf(out, " AND a.k%u %s b.k%u", k + 1,
                   x->nulls_not_distinct ? "IS NOT DISTINCT FROM" : name, k + 1);
    }
    buf_put_text(out, "))");
    return rc;
}

static const char *refresh_command(struct check *c)
{
    return arena_printf(c->d.arena, "REFRESH MATERIALIZED VIEW %s;", c->table_name);
}

static int check_conflicts(struct check *c, const struct cat_index *x, struct err *err)
{
    const struct cat_relation *r = c->table->relation;
    struct buf text = {0};
    uint64_t count = 0;
    int rc = put_conflict_condition(c, CHECK_TEXT_QUERY, x, &text, err);
    const char *condition = check_take_text(c, &text);
    if (rc || (rc = check_count_rows(c, condition, &count, err)) || !count)
        return rc;
    rc = put_conflict_condition(c, CHECK_TEXT_REPAIR, x, &text, err);
    condition = check_take_text(c, &text);
    if (rc)
        return rc;
    bool is_unique = index_is_unique(r, x);
    const char *what = arena_printf(c->d.arena, "rows that conflict with another under %s %s: %llu",
                                    is_unique ? "unique index" : "exclusion constraint",
                                    check_quote(c, x->name), (unsigned long long)count);
    const char *statements =
        arena_printf(c->d.arena, "%s %s", check_delete_rows(c, condition), reindex_command(c, x));
    check_add_finding(
        c, (struct finding){is_unique ? "unique" : "exclusion", x->name, what,
                            r->view_query ? refresh_command(c) : check_as_owner(c, statements)});
    return 0;
}

/* ---- reporting the results of the scan ---- */

static int report_index(struct check *c, const struct cat_index *x,
                        const struct index_verification *found, struct err *err)
{
    bool is_constraint = x->primary || x->unique || x->keys->oper;
    c->index_count++;
    c->constraint_count += is_constraint;
    if (is_constraint && (found->missing || found->has_conflict) &&
        check_skip_on_error(c, x->name, check_conflicts(c, x, err), err))
        return err->code;
    if (!index_has_mismatch(found))
        return 0;
    const char *name = check_quote(c, x->name);
    unsigned long long missing = found->missing, surplus = found->surplus;
    const char *what =
        x->primary
            ? arena_printf(c->d.arena, "rows that primary key %s cannot find: %llu", name, missing)
            : arena_printf(c->d.arena,
                           "index %s differs from its table: entries missing: %llu, surplus: %llu",
                           name, missing, surplus);
    check_add_finding(c, (struct finding){"index", x->name, what, reindex_command(c, x)});
    return 0;
}

static int report_nulls(struct check *c, const uint64_t *null_counts, struct err *err)
{
    const struct cat_relation *r = c->table->relation;
    for (const struct cat_column *column = r->columns; column < r->columns + r->n_columns;
         column++) {
        uint64_t count = column->dropped ? 0 : *null_counts++;
        if (column->dropped || !column->not_null)
            continue;
        c->constraint_count++;
        const char *name = check_quote(c, column->name);
        /* Use num_nulls, because IS NULL is also true for a composite value whose fields are all
         * null. */
        const char *condition = arena_printf(c->d.arena, "pg_catalog.num_nulls(%s) = 1", name);
        if (column->is_virtual && check_count_rows(c, condition, &count, err))
            return err->code;
        if (!count)
            continue;
        const char *what = arena_printf(c->d.arena, "null values in NOT NULL column %s: %llu", name,
                                        (unsigned long long)count);
        check_add_finding(c, (struct finding){"not_null", column->name, what,
                                              check_as_owner(c, check_delete_rows(c, condition))});
    }
    return 0;
}

/* ---- the scan ---- */

/* Returns true if the index can be compared with the table's rows. Otherwise it reports the reason
 * and returns false. */
static bool admit_index(struct check *c, const struct cat_index *x)
{
    if (!x->valid) {
        check_add_skipped(c, x->name,
                          "the index is invalid: it is being built, or its build has failed and "
                          "it needs a REINDEX");
        return false;
    }
    struct err stale;
    if (!library_stamp_lacks_only_data(x->keys->libraries, c->d.arena) &&
        library_stamp_check(x->keys->libraries, LIBRARY_FIT_CURRENT, x->name, c->d.arena, &stale)) {
        check_add_finding(c, (struct finding){"index", x->name,
                                              arena_strdup(c->d.arena, stale.message),
                                              reindex_command(c, x)});
        return false;
    }
    enum key_stamp stamp = ddl_compare_stamps(c->d.view, x);
    if (stamp < KEY_STAMP_EARLIER)
        return true;
    const char *what = arena_printf(c->d.arena, "index %s was built with another version of ICU",
                                    check_quote(c, x->name));
    check_add_finding(c, (struct finding){"collation", x->name, what, reindex_command(c, x)});
    return stamp == KEY_STAMP_EARLIER;
}

static int report_progress(void *c, const struct table_verification *so_far, struct err *err)
{
    check_progress(c, "%llu rows compared with the indexes", (unsigned long long)so_far->row_count);
    return check_job_note_scan(c, so_far->row_count, err);
}

/* Scans the table once and reports on each index i for which wanted[i] is set. `is_first` is set
 * for the first successful scan of the table, which also counts its rows and reports on its primary
 * key and NOT NULL columns. */
static int verify(struct check *c, const bool *wanted, bool is_first, struct err *err)
{
    const struct cat_relation *r = c->table->relation;
    struct table_verification found = {.progress = report_progress, .progress_ctx = c};
    int rc = check_sweep_recall(c, wanted, is_first, &found)
                 ? 0
                 : ddl_verify_indexes(&c->d, c->table, wanted, &found, err);
    for (uint32_t i = 0; !rc && i < r->n_indexes; i++)
        if (r->indexes[i].primary ? is_first : wanted[i])
            rc = report_index(c, &r->indexes[i], &found.indexes[i], err);
    if (!rc && is_first) {
        c->row_count += found.row_count;
        rc = report_nulls(c, found.null_counts, err);
    }
    return rc;
}

static int verify_one(struct check *c, const void *subject, struct err *err)
{
    const struct cat_relation *r = c->table->relation;
    const struct cat_index *x = subject;
    bool *one = arena_array(c->d.arena, bool, r->n_indexes + 1);
    one[x - r->indexes] = true;
    int rc = verify(c, one, false, err);
    if (rc != ERR_DATA_CORRUPTED)
        return rc;
    check_add_finding(c, (struct finding){"index", x->name, err->message, reindex_command(c, x)});
    err_clear(err);
    return 0;
}

bool check_index_needs_own_scan(struct check *c, const struct cat_index *x)
{
    return (x->predicate || index_has_expressions(x)) &&
           check_needs_settings(c, likely_schemas_part_of(x));
}

/* Indexes that can depend on settings are verified one at a time, because each may need other
 * settings. If the combined scan of the others fails, all are verified one at a time. This
 * identifies the index that caused the failure and still verifies the rest. */
int check_indexes(struct check *c, struct err *err)
{
    const struct cat_relation *r = c->table->relation;
    bool *wanted = arena_array(c->d.arena, bool, r->n_indexes + 1);
    bool *combined = arena_array(c->d.arena, bool, r->n_indexes + 1);
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        const struct cat_index *x = &r->indexes[i];
        wanted[i] = admit_index(c, x);
        /* Skip the other indexes. Their entries contain the primary key, and repairing it rebuilds
         * them all. */
        if (!wanted[i] && x->primary)
            return 0;
        combined[i] = wanted[i] && !check_index_needs_own_scan(c, x);
    }
    int rc = verify(c, combined, true, err);
    if (rc && !ddl_verify_is_fatal(rc)) {
        err_clear(err);
        memset(combined, 0, r->n_indexes * sizeof *combined);
        rc = verify(c, combined, true, err);
    }
    if (rc)
        return check_skip_on_error(c, c->table->name, rc, err);
    for (uint32_t i = phys_primary(r) ? 1 : 0; !rc && i < r->n_indexes; i++) {
        const struct cat_index *x = &r->indexes[i];
        if (wanted[i] && !combined[i])
            rc = check_run_step(
                c, (struct check_step){x->name, likely_schemas_part_of(x), verify_one, x}, err);
    }
    return rc;
}
