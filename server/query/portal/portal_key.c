/* portal_key.c: saves and looks up the key of a cursor's current row. */
#include "server/query/portal/portal_key.h"

#include "executor/key_follow.h"
#include "planner/catalog/deparse/inherit.h"
#include "server/query/portal/key_history.h"
#include "storage/kv_savepoint.h"

/* The numbers of a table's key columns (bind_current.h). */
enum { KEY_STORAGE, KEY_TABLE, KEY_ROW, KEYS_MAX = 3 + 32 };
enum { ARG_CURSOR, ARG_TABLE, ARG_STORAGE, ARG_NUMBER, ARG_TYPE };

void portal_key_forget(struct portal *p)
{
    batch_destroy(p->current);
    p->current = NULL;
    p->foreign_change = NULL;
    p->followed_ts = 0;
}

void portal_key_keep(struct portal *p, struct batch *batch, uint32_t row)
{
    uint16_t sel = (uint16_t)row;
    struct batch keys = *batch;
    keys.cols += p->plan->shape.n;
    keys.n_cols = p->plan->n_keys;
    keys.sel = &sel;
    keys.n_sel = 1;
    portal_key_forget(p);
    p->current = batch_compact(&keys, &p->account);
}

void portal_key_release(struct portal *p)
{
    portal_key_forget(p);
    key_history_unref(p->key_history);
    p->key_history = NULL;
}

/* ---- following changes of keys ---- */

static const struct result_column *key_columns(const struct portal *p)
{
    return p->plan->shape.columns + p->plan->shape.n;
}

static bool is_updatable(const struct session *s, const struct portal *p)
{
    return p->plan && p->plan->n_keys && !(p->hold && p->number < s->txn.portals);
}

/* Iterates over the updatable cursors of the transaction. *at starts at 0. */
static struct portal *next_cursor(const struct session *s, size_t *at)
{
    while (*at < s->portals.entry_count) {
        struct portal *p = s->portals.entries[(*at)++].value;
        if (p && is_updatable(s, p))
            return p;
    }
    return NULL;
}

bool portal_key_needs_snapshot(const struct session *s, const struct portal *p)
{
    return is_updatable(s, p) && p->plan->flags & PLAN_READ_ONLY &&
           s->txn.isolation == KV_READ_COMMITTED;
}

bool portal_key_compares_snapshots(const struct session *s, const struct portal *p)
{
    if (!(p->plan->flags & PLAN_CURRENT_OF))
        return portal_key_needs_snapshot(s, p);
    size_t at = 0;
    for (const struct portal *cursor; (cursor = next_cursor(s, &at));)
        if (portal_key_needs_snapshot(s, cursor))
            return true;
    return false;
}

static struct key_history *find_history(const struct session *s)
{
    size_t at = 0;
    for (const struct portal *p; (p = next_cursor(s, &at));)
        if (p->key_history)
            return p->key_history;
    return NULL;
}

/* The key columns of one table in a cursor's current row. */
struct row_key {
    const struct cat_object *table;
    uint32_t count, primary_count;
    struct datum values[KEYS_MAX];
    struct key_origin origin; /* It points into `values`. */
};

/* Reads the key columns that start at `first`. Returns false if they identify no row. */
static bool read_key(const struct session *s, const struct portal *p, uint32_t first,
                     struct row_key *key)
{
    const struct result_column *columns = key_columns(p) + first;
    uint32_t count = 0;
    for (; first + count < p->plan->n_keys && columns[count].attnum == (int32_t)count; count++)
        key->values[count] = vec_datum(&p->current->cols[first + count], 0);

    key->table = catalog_view_object(&s->view, columns->table_oid);
    if (!key->table || count <= KEY_ROW || key->values[KEY_ROW].null)
        return false;

    const struct cat_relation *r = key->table->relation;
    key->count = count;
    key->primary_count = r->n_indexes && r->indexes[0].primary ? r->indexes[0].n_keys : 0;
    bool is_encoded = count != KEY_ROW + key->primary_count;
    key->origin = (struct key_origin){.table_oid = (uint32_t)key->values[KEY_TABLE].u.i64,
                                      .read_seq = p->read_seq ? p->read_seq : p->read.read_seq,
                                      .is_encoded = is_encoded,
                                      .value_count = is_encoded ? 1 : key->primary_count,
                                      .values = key->values + KEY_ROW};
    return true;
}

static void apply_change(struct row_key *key, const struct key_change *change)
{
    if (!change)
        return;
    if (!change->new_key) {
        key->values[KEY_TABLE].u.i64 = 0; /* No table has this OID, so no row matches. */
        return;
    }

    /* Unlike a partition, a child table need not have the primary key of its parent. */
    bool has_same_key =
        (key->origin.table_oid == key->table->oid || key->table->relation->partition_key.n) &&
        change->value_count == 1 + key->primary_count && KEY_ROW + key->primary_count <= key->count;
    if (key->origin.is_encoded)
        key->values[KEY_ROW] = change->new_key[0];
    for (uint32_t i = 0; has_same_key && i < key->primary_count; i++)
        key->values[key->count - key->primary_count + i] = change->new_key[1 + i];
}

/* Computes the present values of the key columns that start at `first`. The transaction's own
 * changes come last, because they keep the row locked. */
static void follow_row(const struct session *s, const struct portal *p, uint32_t first,
                       struct row_key *key)
{
    if (!read_key(s, p, first, key))
        return;
    apply_change(key, p->foreign_change);
    if (p->key_history)
        apply_change(key, key_history_follow(p->key_history, &key->origin));
}

/* Brings p->foreign_change up to a statement's snapshot. The statement follows later changes. */
static int follow_others(struct session *s, struct portal *p, hlc_time until, struct err *err)
{
    struct row_key key;
    if (!portal_key_needs_snapshot(s, p) || until == p->followed_ts || !read_key(s, p, 0, &key))
        return 0;

    struct key_follow follow = {s->txn.kv, &s->view, p->read.read_ts, until, p->current->arena};
    if (key_follow_row(&follow, &key.origin, &p->foreign_change, err))
        return err->code;
    p->followed_ts = until;
    return 0;
}

static bool may_read_table(const struct session *s, const struct portal *p, uint32_t table_oid)
{
    const struct cat_object *table = catalog_view_object(&s->view, table_oid);
    bool may_read = table && inherit_parent(&s->view, table, 0);
    for (uint32_t i = 0; i < p->plan->n_keys; i++)
        may_read |= key_columns(p)[i].table_oid == table_oid;
    return may_read;
}

/* Also gives the history to the cursors that are going to need it. */
static bool wants_table(void *session, uint32_t table_oid)
{
    const struct session *s = session;
    struct key_history *history = find_history(s);
    bool is_wanted = false;
    size_t at = 0;
    for (struct portal *p; (p = next_cursor(s, &at));) {
        if (!may_read_table(s, p, table_oid))
            continue;
        if (!p->key_history)
            p->key_history = history = history ? key_history_ref(history) : key_history_create();
        is_wanted = true;
    }
    return is_wanted;
}

static int note_change(void *session, const struct key_change *change, struct err *err)
{
    const struct session *s = session;
    struct key_history *history = find_history(s);
    if (key_history_is_full(history)) {
        struct row_key key;
        size_t at = 0;
        for (const struct portal *p; (p = next_cursor(s, &at));)
            for (uint32_t i = 0; p->current && i < p->plan->n_keys; i++)
                if (key_columns(p)[i].attnum == KEY_STORAGE)
                    follow_row(s, p, i, &key);
        key_history_trim(history);
    }
    return key_history_add(history, change, kv_txn_seq(s->txn.kv), err);
}

void portal_key_watch(struct session *s, struct portal *p)
{
    if ((p->plan->flags & PLAN_READ_ONLY) || !next_cursor(s, &(size_t){0}))
        return;
    struct key_watch watch = {.ctx = s, .wants_table = wants_table, .note = note_change};
    key_watch_attach(p->exec, arena_memdup(&p->arena, &watch, sizeof watch));
}

void portal_key_roll_back(struct session *s, uint32_t seq)
{
    struct key_history *history = find_history(s);
    if (history)
        key_history_roll_back(history, seq);
}

/* ---- WHERE CURRENT OF ---- */

static int refuse(const struct portal *p, const char *why, const char *table, struct err *err)
{
    return err_set(err, ERR_INVALID_CURSOR_STATE, "cursor \"%s\" %s to table \"%s\"", p->name, why,
                   table);
}

/* Sets *first to the index of the table's first key column among the cursor's key columns. Fails
 * unless the cursor's query has the table's rows through exactly one reference and the cursor is
 * positioned on a row. */
static int find_table(struct session *s, const struct portal *p, uint32_t oid, uint32_t *first,
                      struct err *err)
{
    const struct cat_object *table = catalog_view_object(&s->view, oid);
    const char *name = table ? table->name : "?";
    uint32_t found = 0;
    for (uint32_t i = 0; p->plan && i < p->plan->n_keys; i++) {
        const struct result_column *key = &p->plan->shape.columns[p->plan->shape.n + i];
        if (key->table_oid == oid && key->attnum == 0) {
            *first = i;
            found++;
        }
    }
    if (found > 1)
        return refuse(p, "has multiple FOR UPDATE/SHARE references", name, err);
    if (!found) {
        if (p->plan && !(p->plan->flags & PLAN_READ_ONLY))
            refuse(p, "does not have a FOR UPDATE/SHARE reference", name, err);
        else
            err_set(err, ERR_INVALID_CURSOR_STATE,
                    "cursor \"%s\" is not a simply updatable scan of table \"%s\"", p->name, name);
        return err_hint(err, "WHERE CURRENT OF requires a cursor that has the table in its "
                             "top-level FROM clause, and either locks it or reads nothing else.");
    }
    return p->current ? 0
                      : err_set(err, ERR_INVALID_CURSOR_STATE,
                                "cursor \"%s\" is not positioned on a row", p->name);
}

int portal_key_get(struct session_host *host, const struct datum *args, struct arena *arena,
                   struct datum *out, struct err *err)
{
    struct session *s = host->session;
    if (args[ARG_CURSOR].null)
        return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED, "the cursor variable is null");
    const struct bytes_view *given = &args[ARG_CURSOR].u.bytes;
    const char *name = arena_strndup(arena, (const char *)view_data(given), given->len);
    struct portal *p = *name ? portal_find(s, name) : NULL;
    uint32_t first = 0;
    if (!p)
        return err_set(err, ERR_INVALID_CURSOR_NAME, "cursor \"%s\" does not exist", name);
    /* A cursor held from an earlier transaction no longer has its row locks. */
    if (p->hold && p->number < s->txn.portals)
        return err_set(err, ERR_INVALID_CURSOR_STATE,
                       "cursor \"%s\" is held from a previous transaction", name);
    if (find_table(s, p, (uint32_t)args[ARG_TABLE].u.i64, &first, err))
        return err->code;
    const struct result_column *keys = key_columns(p);
    uint32_t at = first + (uint32_t)args[ARG_NUMBER].u.i64;
    if (vec_datum(&p->current->cols[first], 0).u.i64 != args[ARG_STORAGE].u.i64 ||
        at >= p->plan->n_keys || keys[at].attnum != args[ARG_NUMBER].u.i64 ||
        keys[at].type_oid != args[ARG_TYPE].u.i64)
        return err_set(
            err, ERR_OBJECT_IN_USE,
            "cursor \"%s\" identifies the table's rows by a different key than this statement",
            name);

    if (host->read && follow_others(s, p, host->read->read_ts, err))
        return err->code;

    struct row_key key;
    follow_row(s, p, first, &key);
    struct datum value = datum_copy(&key.values[at - first], arena);
    if (keys[at].type_oid == TYPE_NUMERIC && value.kind != PHYS_BYTES)
        return type_store(TYPE_NUMERIC, -1, &value, arena, out, err);
    *out = value;
    return 0;
}
