/* rewrite_foreign.c: validates foreign keys while both of their tables change (A8).
 *
 * A suspect is a key that is referenced but missing in some snapshot. It may only show that a
 * target lags behind the other table. Each validation looks at the suspects, at the keys of changed
 * rows, and at some rows that it has not seen yet. A suspect that remains under the locks of the
 * switch is a violation. Keys are kept as the text of a VALUES list.
 *
 *     slot := u64 ts, u64 storages, u32 suspect count, u8 is_incomplete, u8 is_scanning, u16 shard,
 *             last key (sized), suspects
 */
#include <stdio.h>
#include <string.h>

#include "base/config/optimization.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/deparse/inherit.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/deparse/system_def.h"
#include "server/query/constraint/foreign.h"
#include "server/schema/rewrite/rewrite.h"
#include "server/session/session_role.h"
#include "types/type/scalar/text.h"

struct foreign_validation {
    hlc_time ts;       /* The suspects are those of this snapshot. It is 0 at first. */
    uint64_t storages; /* The sum of the IDs of the physical tables, which only ever rise. */
    struct buf suspects;
    uint32_t suspect_count;
    bool is_incomplete; /* There were more suspects than were kept. */
    bool is_scanning;   /* The referencing rows after the cursor have not been seen yet. */
    struct rewrite_cursor cursor;
    uint64_t row_count; /* The rows before the cursor, which count as work of the job. */
};

static void clear_validation(struct foreign_validation *validation)
{
    buf_done(&validation->suspects);
    buf_done(&validation->cursor.after);
    *validation = (struct foreign_validation){0};
}

struct validator {
    struct rewrite_step *step;
    const struct cat_constraint *key;
    const struct cat_object *child, *parent;
    bool is_parent_side; /* The keys at hand have the types of the referenced columns. */
    struct buf unchecked, missing;
    struct foreign_validation next;
};

/* ---- which foreign keys need validation ---- */

static bool keeps_columns(const struct rewrite_plan *plan, const struct catalog_view *view,
                          const struct cat_object *table, const int32_t *columns, uint32_t count)
{
    /* A partition that is newer than the plan is converted like its parent. */
    const struct rewrite_table *t = NULL;
    for (const struct cat_object *at = table; at && !t; at = partition_parent(view, at))
        t = rewrite_plan_find(plan, at->oid);
    for (uint32_t i = 0; t && i < count; i++) {
        const struct cat_column *column = cat_column_named(
            t->conversion.target->relation, cat_column_at(table->relation, columns[i])->name);
        if (!column || !conversion_keeps_column(&t->conversion, column->attnum))
            return false;
    }
    return true;
}

struct ddl_oids rewrite_foreign_select(struct ddl *d, const struct rewrite_plan *plan)
{
    const struct ddl_oids *all = &d->deferral->foreign_keys;
    struct ddl_oids needed = {0};
    struct catalog_view committed = *d->view;
    committed.overlay = NULL;
    for (uint32_t i = 0; i < all->count; i++) {
        const struct cat_constraint *key, *was;
        const struct cat_object *child = catalog_view_constraint(d->view, all->items[i], &key);
        if (!child || is_partitioned(child))
            continue;
        if (!catalog_view_constraint(&committed, key->oid, &was) || !was->validated ||
            !keeps_columns(plan, d->view, child, key->columns, key->n_columns) ||
            !keeps_columns(plan, d->view, catalog_view_object(d->view, key->ref_table),
                           key->ref_columns, key->n_columns))
            ddl_oids_add(&needed, key->oid, d->arena);
    }
    return needed;
}

uint32_t rewrite_foreign_parents(struct ddl *d, const struct cat_object *table,
                                 const struct cat_object ***out)
{
    uint32_t count = inherit_family(d->view, table, d->arena, out);
    return is_partitioned(table) ? count : 1;
}

/* Returns whether the tables are too large for one query, which could not be resumed. */
static bool is_stepwise(struct ddl *d, const struct cat_object *child,
                        const struct cat_object *parent)
{
    const struct cat_object **parents;
    uint64_t bytes = rewrite_estimate_bytes(d, catalog_find(d->view->catalog, child->oid));
    for (uint32_t i = rewrite_foreign_parents(d, parent, &parents); i--;)
        bytes += rewrite_estimate_bytes(d, catalog_find(d->view->catalog, parents[i]->oid));
    return bytes >= (uint64_t)OPTIMIZATION(rewrite_stepwise_check_bytes);
}

static void show_targets(struct ddl *d, const struct rewrite_plan *plan)
{
    for (uint32_t i = 0; i < plan->table_count; i++)
        rewrite_show_object(d, plan->tables[i].conversion.target);
}

uint64_t rewrite_foreign_estimate_rows(struct ddl *d, const struct rewrite_plan *plan)
{
    uint64_t total = 0, rows, bytes;
    show_targets(d, plan);
    for (uint32_t i = 0; i < plan->foreign_keys.count; i++) {
        const struct cat_constraint *key;
        const struct cat_object *child =
            catalog_view_constraint(d->view, plan->foreign_keys.items[i], &key);
        const struct cat_object *parent =
            child ? catalog_view_object(d->view, key->ref_table) : NULL;
        const struct cat_object *stored =
            parent ? catalog_find(d->view->catalog, child->oid) : NULL;
        if (!stored || !is_stepwise(d, child, parent))
            continue;
        kv_size_est(d->s->node->kv, stored->relation->schema, &rows, &bytes);
        total += rows;
    }
    catalog_overlay_rollback(d->s->txn.overlay, d->seq);
    return total;
}

/* ---- keys as text ---- */

static const struct cat_column *column_of(const struct validator *v, bool of_parent, uint32_t i)
{
    return of_parent ? cat_column_at(v->parent->relation, v->key->ref_columns[i])
                     : cat_column_at(v->child->relation, v->key->columns[i]);
}

static uint32_t count_nulls(const struct validator *v, const struct batch *rows, uint32_t row)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < v->key->n_columns; i++)
        count += vec_is_null(&rows->cols[i], row);
    return count;
}

/* Appends a row of typed literals, or the plain values for a message. */
static int put_key(const struct validator *v, bool of_parent, const struct batch *rows,
                   uint32_t row, bool is_sql, struct buf *out, struct err *err)
{
    struct ddl *d = v->step->d;
    struct type_env exact = type_env_default; /* The session's settings could lose precision. */
    struct buf text = {0};
    int rc = 0;
    exact.names = d->host.host.env.names;
    exact.names_ctx = d->host.host.env.names_ctx;
    for (uint32_t i = 0; !rc && i < v->key->n_columns; i++) {
        uint32_t type = column_of(v, of_parent, i)->type_oid;
        struct datum value = vec_datum(&rows->cols[i], row);
        buf_put_text(out, i ? ", " : "(");
        buf_reset(&text);
        rc = type_out(&exact, type, &value, is_sql ? &text : out, err);
        if (!is_sql)
            continue;
        text_quote_literal(buf_text(&text), text.len, out);
        buf_put_text(out, "::");
        (void)catalog_type_format(d->view, type, -1, out);
    }
    buf_put_text(out, ")");
    buf_done(&text);
    return rc;
}

static int report_violation(const struct validator *v, const struct batch *rows, uint32_t row,
                            struct err *err)
{
    struct ddl *d = v->step->d;
    struct buf text = {0};
    bool has_nulls = count_nulls(v, rows, row);
    for (uint32_t i = 0; i < v->key->n_columns; i++)
        buf_printf(&text, "%s%s", i ? ", " : "(", column_of(v, false, i)->name);
    buf_put_text(&text, ")=");
    bool shows_key = !has_nulls && session_acts_as(d->s, v->child->owner) &&
                     !v->child->relation->force_row_security &&
                     !put_key(v, false, rows, row, false, &text, err);
    err_set(err, ERR_FOREIGN_KEY_VIOLATION,
            "insert or update on table \"%s\" violates foreign key constraint \"%s\"",
            v->child->name, v->key->name);
    if (has_nulls)
        err_detail(err, "MATCH FULL does not allow mixing of null and nonnull key values.");
    else
        err_detail(err, "Key %s%sis not present in table \"%s\".", shows_key ? buf_text(&text) : "",
                   shows_key ? " " : "", v->parent->name);
    snprintf(err->table_name, sizeof err->table_name, "%s", v->child->name);
    snprintf(err->constraint_name, sizeof err->constraint_name, "%s", v->key->name);
    buf_done(&text);
    return err->code;
}

static int put_keys(const struct validator *v, bool of_parent, struct batch *rows, struct buf *out,
                    struct err *err)
{
    for (uint32_t c = 0; c < rows->n_cols; c++)
        vec_flatten(&rows->cols[c], rows->sel, rows->n_sel, rows->arena);
    for (uint32_t i = 0; i < batch_count(rows); i++) {
        uint32_t row = batch_row(rows, i), nulls = count_nulls(v, rows, row);
        if (nulls && nulls < v->key->n_columns && !of_parent && v->key->match == 'f')
            return report_violation(v, rows, row, err);
        if (nulls)
            continue;
        buf_put_text(out, out->len ? ", " : "");
        if (put_key(v, of_parent, rows, row, true, out, err))
            return err->code;
    }
    return 0;
}

/* ---- queries, in which c is the referencing table, p the referenced one and v a key list ---- */

static void put_table(const struct validator *v, const struct cat_object *table, struct buf *sql)
{
    buf_put_text(sql, is_partitioned(table) ? " FROM " : " FROM ONLY ");
    system_def_name(sql, ddl_bound_name(v->step->d, table));
}

static void put_column(const struct validator *v, char alias, uint32_t i, struct buf *sql)
{
    buf_printf(sql, "%c.", alias);
    if (alias == 'v')
        buf_printf(sql, "column%u", i + 1);
    else
        system_def_name(sql, column_of(v, alias == 'p', i)->name);
}

static void put_match(const struct validator *v, char left, char right, struct buf *sql)
{
    for (uint32_t i = 0; i < v->key->n_columns; i++) {
        const char *cast =
            foreign_cast(column_of(v, false, i)->type_oid, column_of(v, true, i)->type_oid);
        buf_put_text(sql, i ? " AND " : " WHERE ");
        put_column(v, left, i, sql);
        buf_printf(sql, "%s = ", left == 'p' ? "" : cast);
        put_column(v, right, i, sql);
        buf_put_text(sql, cast);
    }
}

static void put_is_missing(const struct validator *v, char alias, struct buf *sql)
{
    buf_put_text(sql, " NOT EXISTS (SELECT");
    put_table(v, v->parent, sql);
    buf_put_text(sql, " p");
    put_match(v, 'p', alias, sql);
    buf_put_text(sql, ")");
}

static int run_query(struct validator *v, struct buf *take_sql,
                     int (*each)(void *ctx, struct batch *batch, struct err *err), struct err *err)
{
    struct ddl *d = v->step->d;
    const char *sql = buf_text(take_sql);
    struct parse_result parsed;
    struct arena arena;
    arena_init(&arena, &d->s->account);
    int rc = parse_sql(sql, take_sql->len, &arena, NULL, &parsed, err);
    if (!rc)
        rc = session_run_trusted(d->task, d->s, parsed.statements[0].node, sql, each, v, NULL, err);
    arena_done(&arena);
    buf_done(take_sql);
    return rc;
}

static int add_suspects(void *arg, struct batch *rows, struct err *err)
{
    struct validator *v = arg;
    if (put_keys(v, false, rows, &v->next.suspects, err))
        return err->code;
    v->next.suspect_count += batch_count(rows);
    v->next.is_incomplete |= v->next.suspect_count >= OPTIMIZATION(rewrite_suspect_keys);
    if (v->step->rewrite->copy.is_locked && batch_count(rows))
        return report_violation(v, rows, batch_row(rows, 0), err);
    return 0;
}

/* Adds the referenced keys among `missing` to the suspects, or all missing keys if it is NULL. */
static int find_suspects(struct validator *v, struct buf *missing, struct err *err)
{
    int64_t room = OPTIMIZATION(rewrite_suspect_keys) - v->next.suspect_count;
    struct buf sql = {0};
    for (uint32_t i = 0; i < v->key->n_columns; i++) {
        buf_put_text(&sql, i ? ", " : "SELECT DISTINCT ");
        put_column(v, 'c', i, &sql);
    }
    put_table(v, v->child, &sql);
    for (uint32_t i = 0; i < v->key->n_columns; i++) {
        buf_put_text(&sql, !i ? " c WHERE (" : v->key->match == 'f' ? " OR " : " AND ");
        put_column(v, 'c', i, &sql);
        buf_put_text(&sql, " IS NOT NULL");
    }
    buf_put_text(&sql, ") AND");
    if (missing) {
        buf_printf(&sql, " EXISTS (SELECT FROM (VALUES %s) v", buf_text(missing));
        put_match(v, 'c', 'v', &sql);
        buf_put_text(&sql, ")");
    } else {
        put_is_missing(v, 'c', &sql);
    }
    buf_printf(&sql, " LIMIT %lld", (long long)(room > 0 ? room : 0));
    return run_query(v, &sql, add_suspects, err);
}

static int add_missing(void *arg, struct batch *rows, struct err *err)
{
    struct validator *v = arg;
    return put_keys(v, v->is_parent_side, rows, &v->missing, err);
}

/* Searches the referenced table first, because the other one may have no index for the key. */
static int check_keys(struct validator *v, struct buf *keys, struct err *err)
{
    struct buf sql = {0};
    if (!keys->len)
        return 0;
    buf_printf(&sql, "SELECT * FROM (VALUES %s) v WHERE", buf_text(keys));
    put_is_missing(v, 'v', &sql);
    int rc = run_query(v, &sql, add_missing, err);
    if (!rc && v->missing.len)
        rc = find_suspects(v, &v->missing, err);
    buf_done(&v->missing);
    return rc;
}

/* ---- following the changes ---- */

static int check_collected(struct validator *v, struct err *err)
{
    int rc = check_keys(v, &v->unchecked, err);
    buf_done(&v->unchecked);
    return rc;
}

static int check_rows(void *arg, struct batch *take_rows, struct err *err)
{
    struct validator *v = arg;
    int rc = put_keys(v, v->is_parent_side, take_rows, &v->unchecked, err);
    batch_destroy(take_rows);
    /* A query may visit all partitions, so their keys are collected for one query. */
    if (rc ||
        (v->is_parent_side && v->unchecked.len < (size_t)OPTIMIZATION(rewrite_key_list_bytes)))
        return rc;
    return check_collected(v, err);
}

static struct kv_scan_spec key_columns_of(const struct validator *v, const struct cat_object *table)
{
    uint32_t *ids = arena_array(v->step->d->arena, uint32_t, v->key->n_columns);
    struct kv_scan_spec spec = {.schema = table->relation->schema, .column_ids = ids};
    for (uint32_t i = 0; i < v->key->n_columns; i++) {
        const char *name = column_of(v, v->is_parent_side, i)->name;
        ids[spec.n_columns++] = (uint32_t)cat_column_named(table->relation, name)->attnum;
    }
    return spec;
}

static void leave_finished_tablet(struct rewrite_cursor *cursor)
{
    if (!cursor->is_at_end)
        return;
    buf_done(&cursor->after);
    *cursor = (struct rewrite_cursor){.shard = cursor->shard + 1};
}

/* Checks the next referencing rows, until a checkpoint is due. */
static int scan_more(struct validator *v, struct err *err)
{
    struct rewrite_step *step = v->step;
    struct foreign_validation *next = &v->next;
    v->is_parent_side = false;
    struct kv_scan_spec spec = key_columns_of(v, v->child);
    do {
        step->row_count = step->size_bytes = 0;
        if (rewrite_scan_next(step, spec, next->ts, &next->cursor, check_rows, v, err))
            return err->code;
        next->row_count += step->row_count;
        job_advance(step->worker, step->row_count);
        if (job_yield(step->d->task, step->worker, err))
            return err->code;
        leave_finished_tablet(&next->cursor);
        next->is_scanning = next->cursor.shard < spec.schema->n_shards && !next->is_incomplete;
    } while (next->is_scanning && !job_is_save_due(step->worker));
    return 0;
}

/* Checks the keys that changed rows have now, or had before on the referenced side. */
static int check_changes(struct validator *v, const struct cat_object *table, hlc_time known,
                         struct err *err)
{
    struct rewrite_step *step = v->step;
    struct copy_round round = {.known = known, .ts = v->next.ts};
    struct kv_scan_spec spec = key_columns_of(v, table);
    struct rewrite_cursor cursor = {0};
    struct buf keys = {0};
    int rc = 0;
    while (!rc && cursor.shard < spec.schema->n_shards) {
        rc = rewrite_list_changes(step->d->task, step, spec.schema, &round, &cursor, &keys, err);
        leave_finished_tablet(&cursor);
        if (rc || (cursor.shard < spec.schema->n_shards && !rewrite_step_is_full(step)))
            continue;
        rc = rewrite_fetch(step, spec, v->is_parent_side ? known : round.ts, &keys, check_rows, v,
                           err);
        step->row_count = step->size_bytes = 0;
        buf_reset(&keys);
    }
    buf_done(&cursor.after);
    buf_done(&keys);
    return rc;
}

/* Computes v->next. Its timestamp is 0 if that would take a full scan under the locks. */
static int follow(struct validator *v, struct foreign_validation *last, struct err *err)
{
    struct ddl *d = v->step->d;
    const struct cat_object **parents;
    uint32_t count = rewrite_foreign_parents(d, v->parent, &parents);
    const struct kv_schema **schemas = arena_array(d->arena, const struct kv_schema *, count + 1);
    struct kv_read read;
    for (uint32_t i = 0; i <= count; i++) {
        const struct cat_object *table = i < count ? parents[i] : v->child;
        if (!ddl_oids_has(&v->step->rewrite->plan.locks, table->oid))
            return rewrite_fail_changed(v->parent, err);
        schemas[i] = table->relation->schema;
        v->next.storages += schemas[i]->id;
    }
    bool starts_over = !last->ts || last->storages != v->next.storages ||
                       (last->is_incomplete && !last->suspect_count);
    if ((starts_over || last->is_scanning) && v->step->rewrite->copy.is_locked)
        return 0;
    if (kv_stmt_begin(d->task, d->txn, schemas, count + 1, NULL, &read, err))
        return err->code;
    v->next.ts = read.read_ts > last->ts ? read.read_ts : last->ts;
    if (starts_over) {
        job_retreat(v->step->worker, last->row_count);
        return is_stepwise(d, v->child, v->parent) ? scan_more(v, err)
                                                   : find_suspects(v, NULL, err);
    }
    v->next.is_incomplete = last->is_incomplete;
    v->is_parent_side = false;
    if (check_keys(v, &last->suspects, err) || check_changes(v, v->child, last->ts, err))
        return err->code;
    v->is_parent_side = true;
    for (uint32_t i = 0; i < count; i++)
        if (check_changes(v, parents[i], last->ts, err))
            return err->code;
    if (check_collected(v, err))
        return err->code;
    v->next.row_count = last->row_count;
    v->next.cursor.shard = last->cursor.shard;
    buf_put(&v->next.cursor.after, last->cursor.after.data, last->cursor.after.len);
    return last->is_scanning ? scan_more(v, err) : 0;
}

/* Validates all foreign keys in a catalog in which the targets replace their sources. */
static int validate_step(struct rewrite_step *step, void *arg, struct err *err)
{
    struct rewrite *r = step->rewrite;
    struct ddl *d = step->d;
    show_targets(d, &r->plan);
    for (uint32_t i = 0; i < r->plan.foreign_keys.count; i++) {
        struct validator v = {.step = step};
        v.child = catalog_view_constraint(d->view, r->plan.foreign_keys.items[i], &v.key);
        v.parent = v.child ? catalog_view_object(d->view, v.key->ref_table) : NULL;
        bool is_intact = v.parent != NULL;
        for (uint32_t k = 0; is_intact && k < v.key->n_columns; k++)
            is_intact = !column_of(&v, true, k)->dropped;
        if (!is_intact)
            return rewrite_fail_changed(r->plan.tables[0].conversion.source, err);
        int rc = follow(&v, &r->validations[i], err);
        buf_done(&v.unchecked);
        if (rc)
            clear_validation(&v.next);
        /* If the versions since the checkpoint are gone, the validation starts again. */
        if (rc && rc != ERR_SNAPSHOT_TOO_OLD)
            return rc;
        err_clear(err);
        clear_validation(&r->validations[i]);
        r->validations[i] = v.next;
    }
    return 0;
}

/* ---- checkpoints ---- */

static int save_validation(struct task *task, struct job *worker, uint64_t slot,
                           const struct foreign_validation *v, struct err *err)
{
    enum { RECORD_BYTES_MAX = 1000 << 10 }; /* Beyond it, the previous checkpoint stays. */
    struct buf out = {0};
    buf_put_le64(&out, v->ts);
    buf_put_le64(&out, v->storages);
    buf_put_le32(&out, v->suspect_count);
    buf_put_u8(&out, v->is_incomplete);
    buf_put_u8(&out, v->is_scanning);
    buf_put_le16(&out, v->cursor.shard);
    buf_put_sized(&out, v->cursor.after.data, v->cursor.after.len);
    buf_put(&out, v->suspects.data, v->suspects.len);
    int rc =
        out.len <= RECORD_BYTES_MAX ? job_save(task, worker, slot, &out, v->row_count, err) : 0;
    buf_done(&out);
    return rc;
}

static int decode_validation(struct buf_reader in, struct foreign_validation *v, struct err *err)
{
    size_t len;
    v->ts = buf_take_le64(&in);
    v->storages = buf_take_le64(&in);
    v->suspect_count = buf_take_le32(&in);
    v->is_incomplete = buf_take_u8(&in);
    v->is_scanning = buf_take_u8(&in);
    v->cursor.shard = buf_take_le16(&in);
    const uint8_t *key = buf_take_sized(&in, &len);
    if (in.bad)
        return err_set(err, ERR_DATA_CORRUPTED, "a checkpoint of a table rewrite is malformed");
    buf_put(&v->cursor.after, key, len);
    buf_put(&v->suspects, in.at, buf_reader_left(&in));
    return 0;
}

/* Tells the driver what the checkpoints need. */
static void update_driver(struct rewrite *r)
{
    r->copy.hold_max = 0;
    r->copy.has_other_work = false;
    for (uint32_t i = 0; i < r->plan.foreign_keys.count; i++) {
        const struct foreign_validation *v = &r->validations[i];
        r->copy.has_other_work |= !v->ts || v->is_scanning;
        if (v->ts && (!r->copy.hold_max || v->ts < r->copy.hold_max))
            r->copy.hold_max = v->ts;
    }
}

int rewrite_foreign_load(struct rewrite *r, struct err *err)
{
    struct ddl *d = r->copy.d;
    struct buf record = {0};
    int rc = 0;
    r->validations =
        arena_array(d->arena, struct foreign_validation, r->plan.foreign_keys.count + 1);
    for (uint32_t i = 0; !rc && i < r->plan.foreign_keys.count; i++) {
        struct foreign_validation *v = &r->validations[i];
        rc = job_load(d->task, r->job, REWRITE_SLOT_FOREIGN + i, &record, &v->row_count, err);
        if (!rc && record.len)
            rc = decode_validation(buf_reader_of(record.data, record.len), v, err);
    }
    buf_done(&record);
    update_driver(r);
    return rc;
}

/* ---- a validation after each round ---- */

/* All queries must read the snapshot at which the list of changes ends. */
static int validate_unlocked(struct task *task, struct job *worker, uint32_t unit, void *arg,
                             struct err *err)
{
    struct rewrite *r = arg;
    int rc = rewrite_transact(task, r, worker, KV_REPEATABLE_READ, validate_step, NULL, err);
    for (uint32_t i = 0; !rc && i < r->plan.foreign_keys.count; i++)
        rc = save_validation(task, worker, REWRITE_SLOT_FOREIGN + i, &r->validations[i], err);
    update_driver(r);
    return rc;
}

static int validate_locked(struct online_copy *copy, struct err *err)
{
    int rc = validate_step(&(struct rewrite_step){.rewrite = copy->arg, .d = copy->d}, NULL, err);
    catalog_overlay_rollback(copy->d->s->txn.overlay, copy->d->seq);
    return rc;
}

int rewrite_foreign_validate(struct rewrite *r, struct err *err)
{
    struct ddl *d = r->copy.d;
    uint32_t count = r->plan.foreign_keys.count;
    if (!count)
        return 0;
    job_set_phase(r->job, "validating foreign keys");
    if (!r->copy.is_locked)
        return job_for_each(d->task, r->job, 1, validate_unlocked, r, err);
    int rc = online_copy_use_locks(&r->copy, validate_locked, err);
    for (uint32_t i = 0; !rc && i < count; i++)
        if (!r->validations[i].ts || r->validations[i].is_incomplete)
            return online_copy_unlock(d->task, &r->copy, err);
    return rc;
}

void rewrite_foreign_done(struct rewrite *r)
{
    for (uint32_t i = 0; r->validations && i < r->plan.foreign_keys.count; i++)
        clear_validation(&r->validations[i]);
}
