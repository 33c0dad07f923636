/* foreign.c: foreign keys that act on the rows pointing at a removed or changed key, and violations
 * that wait for the commit.
 *
 * The executor finds both and tells them here (exec_foreign). An action is a statement of its own
 * on the referencing table, whose own keys act in turn. A violation that waits is remembered by its
 * key only: at the end it is one if a row points at the key and no row has it, however things came
 * about, so nothing need be undone when a savepoint is rolled back. Rows under a deferred unique
 * key or exclusion constraint wait in the same list, by their storage and their key in it.
 * New references of a deferrable key are not looked up until they are due (reference_check.h).
 */
#include "server/query/constraint/foreign.h"

#include <stdio.h>
#include <string.h>

#include "base/hashmap.h"
#include "base/runtime/stack.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/routine.h"
#include "server/query/constraint/cascade_order.h"
#include "server/query/constraint/deferred_events.h"
#include "server/query/constraint/deferred_references.h"
#include "server/query/constraint/deferred_rows.h"
#include "server/query/constraint/foreign_period.h"
#include "server/query/constraint/reference_check.h"
#include "server/query/portal/portal.h"
#include "server/query/portal/portal_access.h"
#include "server/session/session_role.h"
#include "storage/kv_unflushed.h"
#include "types/type/array.h"
#include "types/type/type.h"
#include "types/type/user_type.h"

/* The events of an action join the queue of its statement, so actions do not nest by themselves.
 * They do through BEFORE triggers and rules. */
enum { ACTION_DEPTH_MAX = 1000, ACTION_STACK_BYTES = 3 * STACK_RESERVE };

/* What SET CONSTRAINTS said of one constraint, the last word first; never changed. */
struct foreign_modes {
    const struct foreign_modes *older;
    uint32_t oid; /* 0: of all */
    bool deferred;
};

struct foreign_wait {
    struct deferred_event event;
    uint32_t child_oid, constraint_oid;
    bool reverse;
    uint32_t n;
    const uint32_t *types;
    const struct datum *key;
    bool *is_gone; /* Unless NULL, it is set if a search finds no referencing row. */
};

struct key {
    const struct cat_object *child, *parent;
    const struct cat_constraint *constraint;
};

/* False: dropped since. */
static bool find_key(struct session *s, uint32_t child_oid, uint32_t constraint_oid, struct key *k)
{
    k->child = catalog_view_object(&s->view, child_oid);
    for (uint32_t i = 0; k->child && i < k->child->relation->n_constraints; i++) {
        k->constraint = &k->child->relation->constraints[i];
        if (k->constraint->oid != constraint_oid)
            continue;
        k->parent = k->constraint->kind == 'f'
                        ? catalog_view_object(&s->view, k->constraint->ref_table)
                        : k->child;
        return k->parent != NULL;
    }
    return false;
}

const struct cat_constraint *foreign_find(struct session *s, uint32_t child_oid,
                                          uint32_t constraint_oid)
{
    struct key k;
    bool is_enforced = find_key(s, child_oid, constraint_oid, &k) && !k.constraint->not_enforced;
    return is_enforced ? k.constraint : NULL;
}

bool foreign_keeps_values(const struct cat_column *from, uint32_t type, int32_t typmod)
{
    if (from->type_oid == type)
        return typmod < 0 || typmod == from->typmod;
    return typmod < 0 && type_is_equal_alike(from->type_oid, type);
}

/* ---- SQL text ---- */

static void put_table(struct session *s, const struct cat_object *table, struct buf *sql)
{
    system_def_relation(&s->view, table, true, sql);
}

const char *foreign_cast(uint32_t type, uint32_t parent)
{
    if (type == parent)
        return "";
    if (parent == TYPE_FLOAT4 && type != TYPE_FLOAT8)
        return "::pg_catalog.float4";
    return parent == TYPE_BPCHAR ? "::pg_catalog.bpchar" : "";
}

/* "a" = $1 AND "b" = $2; types: of the parameters. The nulls in `values`, if given, match nulls. */
static void put_match(const struct key *k, const struct cat_object *table, const int32_t *columns,
                      const uint32_t *types, const struct datum *values, struct buf *sql)
{
    const struct cat_constraint *c = k->constraint;
    buf_put_text(sql, " WHERE ");
    for (uint32_t i = 0; i < c->n_columns; i++) {
        const struct cat_column *column = cat_column_at(table->relation, columns[i]);
        uint32_t parent = cat_column_at(k->parent->relation, c->ref_columns[i])->type_oid;
        buf_put_text(sql, i ? " AND " : "");
        system_def_name(sql, column->name);
        if (values && values[i].null)
            buf_put_text(sql, " IS NULL");
        else
            buf_printf(sql, "%s = $%u%s", foreign_cast(column->type_oid, parent), i + 1,
                       foreign_cast(types[i], parent));
    }
}

/* The same for several keys. Each parameter is an array of one column's values. */
static void put_match_any(const struct key *k, struct buf *sql)
{
    const struct cat_constraint *c = k->constraint;
    for (uint32_t i = 0; i < c->n_columns; i++) {
        buf_put_text(sql, i ? ", " : " WHERE (");
        system_def_name(sql, cat_column_at(k->child->relation, c->columns[i])->name);
    }
    if (c->n_columns == 1) {
        buf_put_text(sql, ") = ANY ($1)");
        return;
    }
    for (uint32_t i = 0; i < c->n_columns; i++)
        buf_printf(sql, "%spg_catalog.unnest($%u)", i ? ", " : ") IN (SELECT ", i + 1);
    buf_put_text(sql, ")");
}

/* Joins the referencing table to the arrays of old keys and of new keys. */
static void put_match_moves(const struct key *k, struct buf *sql)
{
    const struct cat_constraint *c = k->constraint;
    buf_put_text(sql, " FROM ROWS FROM (");
    for (uint32_t i = 0; i < 2 * c->n_columns; i++)
        buf_printf(sql, "%spg_catalog.unnest($%u)", i ? ", " : "", i + 1);
    for (uint32_t i = 0; i < 2 * c->n_columns; i++)
        buf_printf(sql, "%sk%u", i ? ", " : ") AS moves (", i + 1);
    for (uint32_t i = 0; i < c->n_columns; i++) {
        buf_put_text(sql, i ? " AND x." : ") WHERE x.");
        system_def_name(sql, cat_column_at(k->child->relation, c->columns[i])->name);
        buf_printf(sql, " = moves.k%u", i + 1);
    }
}

static void put_action(struct session *s, const struct key *k, const struct exec_foreign *e,
                       struct buf *sql)
{
    const struct cat_constraint *c = k->constraint;
    bool removes = e->action == 'c' && !e->new_key;
    buf_put_text(sql, removes ? "DELETE FROM " : "UPDATE ");
    buf_put_text(sql, is_partitioned(k->child) ? "" : "ONLY ");
    put_table(s, k->child, sql);
    bool joins = e->action == 'c' && e->new_key && e->key_count > 1;
    buf_put_text(sql, joins ? " AS x" : "");
    bool some = c->n_set_columns && !e->new_key;
    for (uint32_t i = 0; !removes && i < (some ? c->n_set_columns : c->n_columns); i++) {
        int32_t attnum = some ? c->set_columns[i] : c->columns[i];
        buf_put_text(sql, i ? ", " : " SET ");
        system_def_name(sql, cat_column_at(k->child->relation, attnum)->name);
        if (e->action == 'c')
            buf_printf(sql, " = %s%u", joins ? "moves.k" : "$", c->n_columns + i + 1);
        else
            buf_put_text(sql, e->action == 'n' ? " = NULL" : " = DEFAULT");
    }
    if (joins)
        put_match_moves(k, sql);
    else if (e->key_count > 1)
        put_match_any(k, sql);
    else
        put_match(k, k->child, c->columns, e->types, NULL, sql);
}

/* ---- actions ---- */

struct action {
    struct task *task;
    struct session *s;
    const struct exec_foreign *event;
    struct err *err;
};

static struct datum make_key_array(const struct exec_foreign *e, const struct datum *keys,
                                   uint32_t column, struct arena *arena)
{
    struct array_builder values;
    array_begin(&values, e->types[column]);
    for (size_t i = 0; i < e->key_count; i++)
        array_add(&values, &keys[i * e->n + column]);
    return array_end(&values, arena);
}

static int run_action(void *arg)
{
    struct action *a = arg;
    const struct exec_foreign *e = a->event;
    struct key k;
    if (bug_if(!find_key(a->s, e->child_oid, e->constraint_oid, &k), a->err))
        return a->err->code;
    struct arena arena;
    struct buf sql = {0};
    arena_init(&arena, &a->s->account);
    uint32_t n = e->action == 'c' && e->new_key ? 2 * e->n : e->n;
    uint32_t *types = arena_array(&arena, uint32_t, n);
    struct datum *values = arena_array(&arena, struct datum, n);
    for (uint32_t i = 0; i < n; i++) {
        types[i] = e->types[i % e->n];
        values[i] = i < e->n ? e->key[i] : e->new_key[i - e->n];
        if (e->key_count > 1) {
            types[i] = array_type_of(types[i]);
            values[i] = make_key_array(e, i < e->n ? e->key : e->new_key, i % e->n, &arena);
        }
    }
    put_action(a->s, &k, e, &sql);
    /* The child's triggers and defaults are its owner's business, not that of who wrote here. */
    uint32_t owner = k.child->owner;
    uint32_t acting = session_act_as(a->s, owner == a->s->role_oid ? a->s->who.acting_oid : owner);
    a->s->trigger_depth++; /* In PostgreSQL, an action is a trigger. */
    int rc =
        statement_run_text(a->task, a->s, buf_text(&sql), types, values, n, NULL, NULL, a->err);
    a->s->trigger_depth--;
    session_act_as(a->s, acting);
    buf_done(&sql);
    arena_done(&arena);
    return rc;
}

/* ---- violations that wait ---- */

bool constraint_is_deferred(const struct session *s, uint32_t oid, bool initially)
{
    const struct foreign_modes *m = s->txn.foreign_modes;
    while (m && m->oid && m->oid != oid)
        m = m->older;
    return m ? m->deferred : initially;
}

static bool waits(const struct session *s, const struct cat_constraint *c)
{
    return constraint_is_deferred(s, c->oid, c->initially_deferred);
}

static int count_rows(void *ctx, struct batch *batch, struct err *err)
{
    *(uint64_t *)ctx += batch_count(batch);
    return 0;
}

static int any_row(struct task *task, struct session *s, const struct key *k, bool of_parent,
                   const struct foreign_wait *w, const char *rest, bool *any, struct err *err)
{
    const struct cat_object *table = of_parent ? k->parent : k->child;
    const int32_t *columns = of_parent ? k->constraint->ref_columns : k->constraint->columns;
    struct buf sql = {0};
    uint64_t n = 0;
    buf_put_text(&sql, is_partitioned(table) ? "SELECT 1 FROM " : "SELECT 1 FROM ONLY ");
    put_table(s, table, &sql);
    buf_put_text(&sql, " AS x");
    put_match(k, table, columns, w->types, of_parent ? NULL : w->key, &sql);
    buf_put_text(&sql, rest);
    int rc =
        statement_run_text(task, s, buf_text(&sql), w->types, w->key, w->n, count_rows, &n, err);
    buf_done(&sql);
    *any = n > 0;
    return rc;
}

static void put_key(struct session *s, const struct cat_object *table, const int32_t *columns,
                    const struct foreign_wait *w, struct buf *out)
{
    struct session_host host;
    session_host_init(&host, s, &s->view, session_clock(s));
    for (uint32_t i = 0; i < w->n; i++)
        buf_printf(out, "%s%s", i ? ", " : "Key (",
                   cat_column_at(table->relation, columns[i])->name);
    for (uint32_t i = 0; i < w->n; i++) {
        buf_put_text(out, i ? ", " : ")=(");
        if (type_out(&host.host.env, w->types[i], &w->key[i], out, NULL))
            buf_put_text(out, "?");
    }
    buf_put_text(out, ")");
}

static int report(struct session *s, const struct key *k, const struct foreign_wait *w,
                  struct err *err)
{
    const struct cat_constraint *c = k->constraint;
    const char *child = k->child->name, *parent = k->parent->name;
    struct buf text = {0};
    bool has_null = false;
    for (uint32_t i = 0; i < w->n; i++)
        has_null |= w->key[i].null;
    if (!has_null)
        put_key(s, w->reverse ? k->parent : k->child, w->reverse ? c->ref_columns : c->columns, w,
                &text);
    if (w->reverse) {
        err_set(err, ERR_FOREIGN_KEY_VIOLATION,
                "update or delete on table \"%s\" violates foreign key constraint \"%s\" on table "
                "\"%s\"",
                parent, c->name, child);
        err_detail(err, "%s is still referenced from table \"%s\".", buf_text(&text), child);
    } else {
        err_set(err, ERR_FOREIGN_KEY_VIOLATION,
                "insert or update on table \"%s\" violates foreign key constraint \"%s\"", child,
                c->name);
        if (has_null)
            err_detail(err, "MATCH FULL does not allow mixing of null and nonnull key values.");
        else
            err_detail(err, "%s is not present in table \"%s\".", buf_text(&text), parent);
    }
    buf_done(&text);
    portal_cut_detail_of(s, w->reverse ? k->parent : k->child, err);
    const char *schema = catalog_view_namespace_name(&s->view, k->child->namespace_oid);
    snprintf(err->schema_name, sizeof err->schema_name, "%s", schema ? schema : "");
    snprintf(err->table_name, sizeof err->table_name, "%s", child);
    snprintf(err->constraint_name, sizeof err->constraint_name, "%s", c->name);
    return err->code;
}

/* A child's parent must be in the transaction's snapshot too, as far as it has one. If a row with
 * the key `is_locked`, locking the snapshot's row fails unless the two are the same. */
static int see_parent(struct task *task, struct session *s, const struct foreign_wait *w,
                      const struct key *k, bool is_locked, bool *seen, struct err *err)
{
    *seen = true;
    if (w->reverse || s->txn.isolation == KV_READ_COMMITTED)
        return 0;
    s->txn.reads_latest = false;
    int rc = any_row(task, s, k, true, w, is_locked ? " FOR KEY SHARE" : " LIMIT 1", seen, err);
    s->txn.reads_latest = true;
    return rc;
}

static int settle_one(struct task *task, struct session *s, const struct foreign_wait *w,
                      const struct key *k, struct err *err)
{
    bool seen = false, any = false;
    int rc = any_row(task, s, k, true, w, " FOR KEY SHARE", &any, err);
    if (!rc)
        rc = see_parent(task, s, w, k, any, &seen, err);
    if (rc || (any && seen))
        return rc;
    /* Somebody may be about to delete the row that points at a removed key. */
    rc = any_row(task, s, k, false, w, w->reverse ? " LIMIT 1 FOR KEY SHARE" : " LIMIT 1", &any,
                 err);
    if (w->is_gone)
        *w->is_gone = !any;
    if (rc || !any)
        return rc;
    if (seen && !w->reverse && s->txn.isolation != KV_READ_COMMITTED)
        return err_set(err, ERR_SERIALIZATION_FAILURE,
                       "could not serialize access due to concurrent delete");
    return report(s, k, w, err);
}

static int check_period(struct task *task, struct session *s, const struct foreign_wait *w,
                        const struct key *k, struct err *err)
{
    struct buf sql = {0};
    uint64_t count = 0;
    bool reads_latest = s->txn.reads_latest;
    foreign_period_put_test(&s->view, k->child, k->constraint,
                            w->reverse ? PERIOD_KEY_NEEDED : PERIOD_KEY_COVERED, &sql);
    /* The referenced rows must be in the transaction's snapshot, if it has one. */
    s->txn.reads_latest = w->reverse || s->txn.isolation == KV_READ_COMMITTED;
    int rc = statement_run_text(task, s, buf_text(&sql), w->types, w->key, w->n, count_rows, &count,
                                err);
    buf_done(&sql);
    bool is_violated = w->reverse && count;
    s->txn.reads_latest = true;
    if (!rc && !w->reverse && !count) /* The referencing row may be gone by now. */
        rc = any_row(task, s, k, false, w, " LIMIT 1", &is_violated, err);
    s->txn.reads_latest = reads_latest;
    return rc || !is_violated ? rc : report(s, k, w, err);
}

/* It waits for others, and the view goes on meanwhile. */
static int settle_held(struct task *task, struct session *s, const struct foreign_wait *w,
                       const struct key *k, struct err *err)
{
    const struct cat_object *child = cat_object_ref(k->child), *parent = cat_object_ref(k->parent);
    int rc = k->constraint->has_period ? check_period(task, s, w, k, err)
                                       : settle_one(task, s, w, k, err);
    cat_object_unref(child);
    cat_object_unref(parent);
    return rc;
}

static bool is_wait_deferred(struct session *s, const struct deferred_event *event)
{
    const struct foreign_wait *w = (const struct foreign_wait *)event;
    struct key k;
    return find_key(s, w->child_oid, w->constraint_oid, &k) && waits(s, k.constraint);
}

static int fire_key(struct task *task, struct session *s, struct deferred_event *const *events,
                    uint32_t count, struct err *err)
{
    const struct foreign_wait *w = (const struct foreign_wait *)events[0];
    struct key k;
    if (!find_key(s, w->child_oid, w->constraint_oid, &k))
        return 0;
    /* A row that others wrote since this transaction's snapshot counts. */
    s->txn.reads_latest = true;
    int rc = settle_held(task, s, w, &k, err);
    s->txn.reads_latest = false;
    return rc;
}

/* Checks consecutive rows of one constraint together. Rows of a storage that the table has left
 * were checked when they were copied. */
static int fire_rows(struct task *task, struct session *s, struct deferred_event *const *events,
                     uint32_t count, struct err *err)
{
    struct bytes_view keys[DEFERRED_EVENTS_AT_ONCE_MAX];
    for (uint32_t i = 0; i < count;) {
        const struct foreign_wait *first = (const struct foreign_wait *)events[i];
        struct key k;
        bool exists = find_key(s, first->child_oid, first->constraint_oid, &k);
        uint32_t n = 0;
        for (; i < count; i++) {
            const struct foreign_wait *w = (const struct foreign_wait *)events[i];
            if (w->constraint_oid != first->constraint_oid)
                break;
            if (exists && (storage_id)w->key[0].u.i64 == k.child->relation->storage)
                keys[n++] = w->key[1].u.bytes;
        }
        if (n && deferred_rows_check(task, s, k.child, k.constraint, keys, n, err))
            return err->code;
    }
    return 0;
}

static const struct deferred_kind key_kind = {1, is_wait_deferred, fire_key};
static const struct deferred_kind row_kind = {DEFERRED_EVENTS_AT_ONCE_MAX, is_wait_deferred,
                                              fire_rows};

static int remember(struct session *s, const struct cat_constraint *c, const struct exec_foreign *e,
                    struct err *err)
{
    struct session_txn *t = &s->txn;
    struct foreign_wait *w = arena_new(&t->arena, struct foreign_wait);
    struct datum *key = arena_array(&t->arena, struct datum, e->n);
    *w = (struct foreign_wait){.child_oid = e->child_oid,
                               .constraint_oid = e->constraint_oid,
                               .reverse = e->reverse,
                               .n = e->n,
                               .types = arena_memdup(&t->arena, e->types, e->n * sizeof *e->types),
                               .key = key};
    for (uint32_t i = 0; i < e->n; i++)
        key[i] = datum_copy(&e->key[i], &t->arena);
    return deferred_events_add(s, &w->event, c->kind == 'f' ? &key_kind : &row_kind, err);
}

static bool has_column(const struct cat_constraint *c, int32_t attnum)
{
    for (uint32_t i = 0; i < c->n_columns; i++)
        if (c->columns[i] == attnum)
            return true;
    return false;
}

int foreign_check_rewrite(struct task *task, struct session *s, const struct cat_object *table,
                          int32_t attnum, struct err *err)
{
    int rc = 0;
    s->txn.reads_latest = true;
    for (const struct deferred_event *e = deferred_events_first(s); e && !rc; e = e->next) {
        const struct foreign_wait *w = (const struct foreign_wait *)e;
        struct key k;
        if (e->kind == &key_kind && w->child_oid == table->oid &&
            find_key(s, w->child_oid, w->constraint_oid, &k) && !k.constraint->validated &&
            has_column(k.constraint, attnum))
            rc = settle_held(task, s, w, &k, err);
    }
    s->txn.reads_latest = false;
    for (uint32_t i = 0; i < table->relation->n_constraints && !rc; i++) {
        const struct cat_constraint *c = &table->relation->constraints[i];
        if (c->kind == 'f' && !c->validated && has_column(c, attnum))
            rc = deferred_references_check(task, s, c->oid, err);
    }
    if (rc != ERR_FOREIGN_KEY_VIOLATION)
        return rc;
    return err_set(err, ERR_OBJECT_IN_USE,
                   "cannot ALTER TABLE \"%s\" because it has pending trigger events", table->name);
}

/* ---- new references of deferrable keys ---- */

/* Finds the key of a reference. Returns false if no check is needed, because the key is gone, or
 * because a rewrite to an unrelated type has checked the rows (foreign_check_rewrite). */
static bool find_due_key(struct session *s, const struct reference *reference, struct key *k)
{
    if (!find_key(s, reference->child_oid, reference->constraint_oid, k))
        return false;
    for (uint32_t i = 0; i < reference->column_count; i++) {
        uint32_t type = cat_column_at(k->child->relation, k->constraint->columns[i])->type_oid;
        if (type != reference->types[i] &&
            type_info(type)->category != type_info(reference->types[i])->category)
            return false;
    }
    return true;
}

static struct foreign_wait describe_reference(const struct reference *reference)
{
    return (struct foreign_wait){
        .n = reference->column_count, .types = reference->types, .key = reference->values};
}

int foreign_settle_reference(struct task *task, struct session *s,
                             const struct reference *reference, bool *is_gone, struct err *err)
{
    struct key k;
    if (!find_due_key(s, reference, &k))
        return 0;

    struct foreign_wait w = describe_reference(reference);
    w.is_gone = is_gone;
    bool reads_latest = s->txn.reads_latest;
    s->txn.reads_latest = true;
    int rc = settle_held(task, s, &w, &k, err);
    s->txn.reads_latest = reads_latest;
    return rc;
}

bool foreign_may_be_gone(const struct session *s, const struct reference *reference)
{
    return s->triggers.writes[reference->child_oid % TRIGGER_WRITE_COUNTS] != 0;
}

uint64_t foreign_count_searched_rows(struct session *s, const struct reference *reference)
{
    struct key k;
    if (!find_due_key(s, reference, &k))
        return 0;

    const struct cat_relation *r = k.child->relation;
    for (uint32_t i = 0; i < r->n_indexes; i++) {
        const struct cat_index *x = &r->indexes[i];
        if (x->valid && !x->predicate && has_column(k.constraint, x->keys[0].attnum))
            return 0;
    }

    uint64_t rows, own_rows, bytes;
    kv_size_est(s->node->kv, r->schema, &rows, &bytes);
    kv_uncommitted_est(s->txn.kv, r->schema, &own_rows, &bytes);
    return rows + own_rows;
}

/* Writes a query for the positions, from 1, of the keys in its arrays that no row references. */
static void put_gone_query(struct session *s, const struct key *k, struct buf *sql)
{
    const struct cat_constraint *c = k->constraint;
    buf_put_text(sql, "SELECT place FROM ROWS FROM (");
    for (uint32_t i = 0; i < c->n_columns; i++)
        buf_printf(sql, "%spg_catalog.unnest($%u)", i ? ", " : "", i + 1);
    buf_put_text(sql, ") WITH ORDINALITY AS due (");
    for (uint32_t i = 0; i < c->n_columns; i++)
        buf_printf(sql, "k%u, ", i + 1);

    buf_put_text(sql, "place) WHERE NOT EXISTS (SELECT FROM ONLY ");
    put_table(s, k->child, sql);
    for (uint32_t i = 0; i < c->n_columns; i++) {
        const struct cat_column *column = cat_column_at(k->child->relation, c->columns[i]);
        uint32_t parent = cat_column_at(k->parent->relation, c->ref_columns[i])->type_oid;
        const char *cast = foreign_cast(column->type_oid, parent);
        buf_put_text(sql, i ? " AND x." : " AS x WHERE x.");
        system_def_name(sql, column->name);
        buf_printf(sql, "%s = due.k%u%s", cast, i + 1, cast);
    }
    buf_put_text(sql, ")");
    for (uint32_t i = 0; i < c->n_columns; i++) /* Under MATCH FULL, a null is a violation. */
        buf_printf(sql, " AND pg_catalog.num_nulls(due.k%u) = 0", i + 1);
}

static int confirm_places(void *references, struct batch *places, struct err *err)
{
    for (uint32_t i = 0; i < batch_count(places); i++) {
        int64_t place = vec_datum(places->cols, batch_row(places, i)).u.i64;
        ((struct reference **)references)[place - 1]->is_confirmed = true;
    }
    return 0;
}

static bool may_search_with_arrays(const struct key *k, const struct reference *reference)
{
    for (uint32_t i = 0; i < reference->column_count; i++) {
        uint32_t type = cat_column_at(k->child->relation, k->constraint->columns[i])->type_oid;
        if (type != reference->types[i] || !array_type_of(type) || type_is_named_row(type))
            return false;
    }
    return !is_partitioned(k->child);
}

int foreign_confirm_gone(struct task *task, struct session *s, struct reference **references,
                         uint32_t count, struct err *err)
{
    struct key k;
    if (!find_due_key(s, references[0], &k))
        return 0;

    struct foreign_wait w = describe_reference(references[0]);
    if (count == 1) {
        bool exists;
        int rc = any_row(task, s, &k, false, &w, " LIMIT 1", &exists, err);
        references[0]->is_confirmed = !rc && !exists;
        return rc;
    }
    if (!may_search_with_arrays(&k, references[0]))
        return 0;

    struct arena arena;
    arena_init(&arena, &s->account);
    uint32_t *types = arena_array(&arena, uint32_t, w.n);
    struct datum *arrays = arena_array(&arena, struct datum, w.n);
    for (uint32_t column = 0; column < w.n; column++) {
        struct array_builder values;
        array_begin(&values, w.types[column]);
        for (uint32_t i = 0; i < count; i++)
            array_add(&values, &references[i]->values[column]);
        arrays[column] = array_end(&values, &arena);
        types[column] = array_type_of(w.types[column]);
    }

    struct buf sql = {0};
    put_gone_query(s, &k, &sql);
    int rc = statement_run_text(task, s, buf_text(&sql), types, arrays, w.n, confirm_places,
                                references, err);
    buf_done(&sql);
    arena_done(&arena);
    return rc;
}

/* Queues or checks one new reference. Of several, it settles only those that pass at once. */
static int take_references(struct task *task, struct session *s, const struct exec_foreign *e,
                           bool is_deferred, bool *settled, struct err *err)
{
    struct reference first = {e->child_oid, e->constraint_oid, e->n, e->types, e->key};
    if (e->key_count == 1)
        return is_deferred ? deferred_references_add(task, s, &first, err)
                           : reference_check_all(task, s, &first, 1, err);
    if (is_deferred)
        return 0;

    struct arena arena;
    arena_init(&arena, &s->account);
    struct reference *all = arena_array(&arena, struct reference, e->key_count);
    for (size_t i = 0; i < e->key_count; i++) {
        all[i] = first;
        all[i].values = e->key + i * e->n;
    }
    int rc = reference_check_try(task, s, all, e->key_count, err);
    for (size_t i = 0; i < e->key_count; i++)
        settled[i] = all[i].is_confirmed;
    arena_done(&arena);
    return rc;
}

/* ---- what the executor tells ---- */

static bool may_round(const struct key *k)
{
    const struct cat_constraint *c = k->constraint;
    for (uint32_t i = 0; i < c->n_columns; i++) {
        const struct cat_column *from = cat_column_at(k->parent->relation, c->ref_columns[i]);
        const struct cat_column *to = cat_column_at(k->child->relation, c->columns[i]);
        if (!foreign_keeps_values(from, to->type_oid, to->typmod))
            return true;
    }
    return false;
}

/* A child's column may round the new key to the old one. Its UPDATE then changes no key and checks
 * none. */
static int check_followed(struct task *task, struct session *s, const struct exec_foreign *e,
                          struct err *err)
{
    struct key k;
    if (!find_key(s, e->child_oid, e->constraint_oid, &k) || !may_round(&k))
        return 0;
    if (k.constraint->deferrable && waits(s, k.constraint))
        return remember(s, k.constraint, e, err);
    struct foreign_wait w = {.reverse = true, .n = e->n, .types = e->types, .key = e->key};
    return settle_held(task, s, &w, &k, err);
}

/* Decides whether a violation is deferred or void (exec_foreign.rechecks). */
static int judge_violation(struct task *task, struct session *s, const struct exec_foreign *e,
                           bool *settled, struct err *err)
{
    struct key k;
    *settled = false;
    if (!find_key(s, e->child_oid, e->constraint_oid, &k))
        return 0;
    bool is_plain_key = k.constraint->kind == 'f' && !k.constraint->has_period;
    if (is_plain_key && !e->reverse && !e->is_immediate)
        return take_references(task, s, e, waits(s, k.constraint), settled, err);
    if (!e->is_immediate && waits(s, k.constraint)) {
        *settled = true;
        return remember(s, k.constraint, e, err);
    }
    struct foreign_wait w = {.reverse = e->reverse, .n = e->n, .types = e->types, .key = e->key};
    if (k.constraint->kind == 'f' && k.constraint->has_period)
        return settle_held(task, s, &w, &k, err);
    if (!e->rechecks)
        return 0;
    bool exists, reads_latest = s->txn.reads_latest;
    s->txn.reads_latest = true;
    int rc = any_row(task, s, &k, e->reverse, &w, e->reverse ? " FOR KEY SHARE" : " LIMIT 1",
                     &exists, err);
    s->txn.reads_latest = reads_latest;
    *settled = !rc && exists == e->reverse;
    return rc;
}

void foreign_hide_detail(void *session, uint32_t table_oid, struct err *err)
{
    const struct session *s = session;
    const struct cat_object *table = catalog_view_object(&s->view, table_oid);
    if (table)
        portal_cut_detail_of(s, table, err);
}

int foreign_event(void *ctx, struct task *task, const struct exec_foreign *event, bool *settled,
                  struct err *err)
{
    struct session *s = ctx;
    if (!event->action)
        return judge_violation(task, s, event, settled, err);
    struct key k;
    *settled = event->key_count == 1 || !event->new_key ||
               (find_key(s, event->child_oid, event->constraint_oid, &k) && !may_round(&k) &&
                cascade_is_update_order_free(s, k.parent));
    if (!*settled)
        return 0;
    if (s->txn.foreign_depth == ACTION_DEPTH_MAX)
        return err_set(
            err, ERR_STATEMENT_TOO_COMPLEX,
            "foreign key actions cascade through more than %d rows that reference each other",
            ACTION_DEPTH_MAX);
    struct action a = {.task = task, .s = s, .event = event, .err = err};
    s->txn.foreign_depth++;
    int rc = stack_call_roomy(ACTION_STACK_BYTES, run_action, &a, err);
    s->txn.foreign_depth--;
    return !rc && event->action == 'c' && event->new_key ? check_followed(task, s, event, err) : rc;
}

/* ---- SET CONSTRAINTS ---- */

/* Where a search for the schema's things comes to it; UINT32_MAX: never. */
static uint32_t schema_place(const struct catalog_view *view, uint32_t wanted, uint32_t schema)
{
    if (wanted)
        return schema == wanted ? 0 : UINT32_MAX;
    if (schema == view->temp_oid)
        return true;
    for (uint32_t i = 0; i < view->n_search_path; i++)
        if (view->search_path[i] == schema)
            return i;
    return UINT32_MAX;
}

static void add_mode(struct session *s, const struct foreign_modes **modes, uint32_t oid,
                     bool deferred)
{
    struct foreign_modes *m = arena_new(&s->txn.arena, struct foreign_modes);
    *m = (struct foreign_modes){.older = *modes, .oid = oid, .deferred = deferred};
    *modes = m;
}

/* The constraint, and those that stand for it in partitions, whatever their names. */
static void add_modes(struct session *s, const struct foreign_modes **modes,
                      const struct cat_object *table, const struct cat_constraint *c, bool deferred)
{
    const struct cat_object *below;
    add_mode(s, modes, c->oid, deferred);
    for (uint64_t at = 0;
         is_partitioned(table) && (below = partition_next(&s->view, table, &at));) {
        const struct cat_constraint *own = partition_match_constraint(table, c, below);
        if (own && own->deferrable)
            add_modes(s, modes, below, own, deferred);
    }
}

/* All constraints of the name in the first schema that has one: several tables may. */
static int set_named(struct session *s, const struct ast_range_var *name, bool deferred,
                     const struct foreign_modes **modes, struct err *err)
{
    const struct foreign_modes *before = *modes;
    const struct cat_object *obj;
    uint64_t at = 0;
    uint32_t schema = name->schema ? catalog_view_namespace(&s->view, name->schema) : 0;
    uint32_t first = UINT32_MAX;
    bool fixed = false;
    if (name->schema && !schema)
        return err_set(err, ERR_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist", name->schema);
    while ((obj = catalog_view_next(&s->view, CLASS_RELATION, &at))) {
        uint32_t place = schema_place(&s->view, schema, obj->namespace_oid);
        for (uint32_t i = 0; i < obj->relation->n_constraints; i++) {
            const struct cat_constraint *c = &obj->relation->constraints[i];
            if (place == UINT32_MAX || place > first || strcmp(c->name, name->name) != 0)
                continue;
            if (place < first) {
                first = place;
                fixed = false;
                *modes = before;
            }
            fixed |= !c->deferrable;
            if (c->deferrable)
                add_modes(s, modes, obj, c, deferred);
        }
    }
    for (at = 0; (obj = catalog_view_next(&s->view, CLASS_TRIGGER, &at));) {
        const struct cat_object *table = catalog_view_object(&s->view, obj->parent_oid);
        uint32_t place = table ? schema_place(&s->view, schema, table->namespace_oid) : UINT32_MAX;
        if (!obj->trigger->is_constraint || place == UINT32_MAX || place > first ||
            strcmp(obj->name, name->name) != 0)
            continue;
        first = place;
        fixed |= !obj->trigger->deferrable;
        add_mode(s, modes, obj->oid, deferred);
    }
    if (first == UINT32_MAX)
        return err_set(err, ERR_UNDEFINED_OBJECT, "constraint \"%s\" does not exist", name->name);
    if (fixed && deferred)
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "constraint \"%s\" is not deferrable",
                       name->name);
    return 0;
}

/* Keeps only the latest mode of each constraint, so that the list does not grow with each SET. */
static const struct foreign_modes *compact_modes(struct session *s,
                                                 const struct foreign_modes *modes)
{
    struct intmap latest;
    intmap_init(&latest);
    for (; modes && modes->oid; modes = modes->older)
        if (!intmap_get(&latest, modes->oid))
            intmap_put(&latest, modes->oid, (void *)modes);
    const struct foreign_modes *kept = modes;
    for (size_t i = 0; i < latest.entry_count; i++) {
        const struct foreign_modes *mode = latest.entries[i].value;
        add_mode(s, &kept, mode->oid, mode->deferred);
    }
    intmap_done(&latest);
    return kept;
}

int foreign_set_modes(struct task *task, struct session *s,
                      const struct ast_constraints_set_stmt *stmt, struct err *err)
{
    const struct foreign_modes *modes = ast_count(stmt->constraints) ? s->txn.foreign_modes : NULL;
    if (s->txn.block == TXN_NONE && !s->routine_depth)
        session_notice(s, "WARNING", ERR_NO_ACTIVE_SQL_TRANSACTION,
                       "SET CONSTRAINTS can only be used in transaction blocks");
    int rc = session_view_refresh(task, s, err);
    for (uint32_t i = 0; i < ast_count(stmt->constraints) && !rc; i++)
        rc = set_named(s, ast_to(range_var, stmt->constraints->items[i]), stmt->deferred, &modes,
                       err);
    if (rc)
        return rc;
    if (!ast_count(stmt->constraints))
        add_mode(s, &modes, 0, stmt->deferred);
    s->txn.foreign_modes = compact_modes(s, modes);
    return stmt->deferred ? 0 : deferred_events_fire(task, s, false, err);
}
