/* foreign_lock.c: locks the rows that foreign key checks find. */
#include "executor/write/foreign_lock.h"

#include <string.h>

/* ---- from an index entry to its row ---- */

static const uint32_t *list_key_columns(const struct exec *x, const struct plan_foreign_key *f,
                                        struct arena *arena)
{
    uint32_t *ids = arena_array(arena, uint32_t, f->table_key.n);
    for (uint32_t k = 0; k < f->table_key.n; k++)
        ids[k] = plan_list_get(&x->plan->plan, f->table_key_columns, k);
    return ids;
}

static int encode_row_key(const struct exec *x, const struct plan_foreign_key *f,
                          const struct vec *columns, uint32_t row, struct arena *arena,
                          struct bytes_view *out, struct err *err)
{
    const struct plan *bytes = &x->plan->plan;
    struct buf key = {0};
    int rc = 0;
    for (uint32_t k = 0; k < f->table_key.n && !rc; k++) {
        struct datum value = vec_datum(&columns[k], row);
        plan_off part = plan_list_get(bytes, f->table_key, k);
        rc = key_put(&key, plan_at(bytes, part, struct plan_key_part), &value, err);
    }
    if (!rc)
        *out = view_copy(arena, key.data, (uint32_t)key.len);
    buf_done(&key);
    return rc;
}

void foreign_request_row_key(const struct exec *x, const struct plan_foreign_key *f,
                             struct kv_scan_spec *spec, struct arena *arena)
{
    if (!f->table_key.n)
        return;
    spec->column_ids = list_key_columns(x, f, arena);
    spec->n_columns = (uint16_t)f->table_key.n;
}

int foreign_read_match(const struct exec *x, const struct plan_foreign_key *f,
                       const struct kv_scan_spec *spec, const struct batch *rows, uint32_t row,
                       struct arena *arena, struct foreign_match *out, struct err *err)
{
    struct datum key = vec_datum(&rows->cols[spec->n_columns], row);
    out->row_key = out->key = datum_copy(&key, arena).u.bytes;
    return f->table_key.n ? encode_row_key(x, f, rows->cols, row, arena, &out->row_key, err) : 0;
}

int foreign_verify_match(struct exec *x, const struct plan_foreign_key *f,
                         const struct kv_read *read, const struct foreign_match *match,
                         struct err *err)
{
    if (!f->table_key.n)
        return 0;
    struct kv_span span = {
        .start = view_data(&match->row_key), .start_len = match->row_key.len, .point = true};
    struct kv_scan_spec spec = {.schema = x->plan->schemas[f->table_schema],
                                .spans = &span,
                                .n_spans = 1,
                                .with_key = true};
    struct kv_scan *scan;
    struct batch *row = NULL;
    if (kv_scan_open(x->env.task, x->env.kv, x->env.txn, read, &spec, &scan, err))
        return err->code;
    int rc = kv_scan_next(x->env.task, scan, 1, &row, err);
    kv_scan_close(x->env.task, scan);
    if (!rc && !row) {
        err_set(err, ERR_DATA_CORRUPTED, "an index of table \"%s\" has an entry without a row",
                plan_str(&x->plan->plan, f->other_table));
        rc = err_hint(err, "REINDEX the table.");
    }
    batch_destroy(row);
    return rc;
}

/* ---- locking after a scan ---- */

static int lock_keys(struct exec *x, uint16_t schema, const struct kv_read *read,
                     const struct bytes_view *keys, uint32_t count, uint8_t *results,
                     struct err *err)
{
    struct kv_lock_request request = {.schema = x->plan->schemas[schema],
                                      .read = read,
                                      .mode = KV_LOCK_KEY_SHARE,
                                      .wait = KV_WAIT,
                                      .same_row = true,
                                      .n_rows = count,
                                      .keys = keys};
    struct batch *changed = NULL;
    int rc = count ? kv_lock(x->env.task, x->env.txn, &request, results, &changed, err) : 0;
    batch_destroy(changed);
    return rc;
}

int foreign_lock_matches(struct exec *x, const struct plan_foreign_key *f,
                         const struct kv_read *read, const struct foreign_match *matches,
                         uint32_t count, uint8_t *results, struct arena *arena, struct err *err)
{
    struct bytes_view *keys = arena_array(arena, struct bytes_view, count + 1);
    struct kv_read judged = *read;
    /* An update that keeps the referenced key is no conflict at any isolation level. */
    if (!f->reverse)
        judged.isolation = KV_READ_COMMITTED;
    for (uint32_t i = 0; i < count; i++)
        keys[i] = matches[i].row_key;
    int rc = lock_keys(x, f->table_schema, &judged, keys, count, results, err);
    if (rc || f->reverse || f->full_scan)
        return rc;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < count; i++) {
        if (results[i] == KV_ROW_CHANGED)
            results[i] = KV_ROW_OK;
        if (results[i] == KV_ROW_OK)
            keys[kept++] = matches[i].key;
    }
    if (!f->table_key.n)
        return 0;
    uint8_t *entry_results = arena_array(arena, uint8_t, kept + 1);
    rc = lock_keys(x, f->schema, &judged, keys, kept, entry_results, err);
    for (uint32_t i = 0; i < count && !rc; i++)
        if (results[i] == KV_ROW_OK)
            results[i] = *entry_results++;
    return rc;
}

/* ---- locking by key ---- */

/* The state of one call of foreign_lock_keys. */
struct key_locking {
    const struct foreign_key_list *lists;
    uint32_t count;
    struct arena *arena;
    /* For each of `lists`, the keys to lock in the table. */
    struct kv_key_list *rows;
    /* For each of `lists` that names a secondary index, the entries that are not held yet. */
    struct kv_key_list *entries;
    uint32_t index_count;
};

/* Confirms the keys that are held, and returns a request for the others with their table keys. */
static struct kv_key_list list_entries(const struct foreign_key_list *list, struct arena *arena)
{
    const struct kv_key_list *all = &list->keys;
    struct bytes_view *keys = arena_array(arena, struct bytes_view, all->n_keys);
    struct kv_key_list entries = {.schema = all->schema,
                                  .keys = keys,
                                  .results = arena_array(arena, uint8_t, all->n_keys),
                                  .n_columns = list->plan->table_key.n,
                                  .column_ids = list_key_columns(list->x, list->plan, arena),
                                  .columns =
                                      arena_array(arena, struct vec, list->plan->table_key.n)};
    for (uint32_t i = 0; i < all->n_keys; i++) {
        bool is_held = kv_key_is_held(list->x->env.txn, all->schema, &all->keys[i]);
        all->results[i] = is_held ? KV_ROW_OK : KV_ROW_SKIPPED;
        if (!is_held)
            keys[entries.n_keys++] = all->keys[i];
    }
    return entries;
}

/* Lists the rows to which the locked entries lead. Sets *must_release if an entry is undecided. */
static int list_rows(const struct foreign_key_list *list, const struct kv_key_list *entries,
                     struct arena *arena, struct kv_key_list *rows, bool *must_release,
                     struct err *err)
{
    struct bytes_view *keys = arena_array(arena, struct bytes_view, entries->n_keys + 1);
    *rows = (struct kv_key_list){.schema = list->x->plan->schemas[list->plan->table_schema],
                                 .keys = keys,
                                 .results = arena_array(arena, uint8_t, entries->n_keys + 1)};
    for (uint32_t i = 0; i < entries->n_keys; i++) {
        if (entries->results[i] != KV_ROW_OK)
            *must_release |= entries->results[i] != KV_ROW_GONE;
        else if (encode_row_key(list->x, list->plan, entries->columns, i, arena,
                                &keys[rows->n_keys++], err))
            return err->code;
    }
    return 0;
}

/* Confirms the keys whose entry and row are both locked. */
static void confirm_entries(const struct foreign_key_list *list, const uint8_t *entry_results,
                            const uint8_t *row_results)
{
    const struct kv_key_list *all = &list->keys;
    for (uint32_t i = 0; i < all->n_keys; i++) {
        if (all->results[i] == KV_ROW_OK || *entry_results++ != KV_ROW_OK)
            continue;
        all->results[i] = *row_results++;
        if (all->results[i] == KV_ROW_OK)
            kv_key_note_held(list->x->env.txn, all->schema, &all->keys[i]);
    }
}

static int request_locks(struct exec *x, const struct kv_key_list *lists, uint32_t count,
                         struct arena *arena, struct err *err)
{
    return kv_lock_keys(x->env.task, x->env.txn, &x->read, KV_LOCK_KEY_SHARE, lists, count, arena,
                        err);
}

/* Sets *must_release if the caller may have to wait for one of the rows. */
static int lock_entries_and_rows(struct exec *x, const struct key_locking *l, bool *must_release,
                                 struct err *err)
{
    int rc = request_locks(x, l->entries, l->index_count, l->arena, err);
    for (uint32_t i = 0, at = 0; i < l->count && !rc; i++)
        if (l->lists[i].plan->table_key.n)
            rc = list_rows(&l->lists[i], &l->entries[at++], l->arena, &l->rows[i], must_release,
                           err);
    if (rc || *must_release)
        return rc;
    rc = request_locks(x, l->rows, l->count, l->arena, err);
    for (uint32_t i = 0; i < l->count && !rc; i++) {
        const struct kv_key_list *rows = &l->rows[i];
        *must_release |=
            memchr(rows->results, KV_ROW_SKIPPED, rows->n_keys) ||
            (l->lists[i].plan->table_key.n && memchr(rows->results, KV_ROW_GONE, rows->n_keys));
    }
    return rc;
}

int foreign_lock_keys(struct exec *x, const struct foreign_key_list *lists, uint32_t count,
                      struct arena *arena, struct err *err)
{
    struct key_locking l = {.lists = lists,
                            .count = count,
                            .arena = arena,
                            .rows = arena_array(arena, struct kv_key_list, count + 1),
                            .entries = arena_array(arena, struct kv_key_list, count + 1)};
    for (uint32_t i = 0; i < count; i++) {
        if (lists[i].plan->table_key.n)
            l.entries[l.index_count++] = list_entries(&lists[i], arena);
        else
            l.rows[i] = lists[i].keys;
    }
    if (!l.index_count)
        return request_locks(x, l.rows, count, arena, err);
    /* This draws a sequence number. Unlike a savepoint, it does not end a bulk load. */
    uint32_t since = kv_read_now(x->env.txn, &x->read).read_seq;
    bool must_release = false;
    if (lock_entries_and_rows(x, &l, &must_release, err))
        return err->code;
    if (must_release)
        kv_unlock_since(x->env.task, x->env.txn, since);
    for (uint32_t i = 0, at = 0; i < count; i++) {
        if (must_release)
            memset(lists[i].keys.results, KV_ROW_SKIPPED, lists[i].keys.n_keys);
        else if (lists[i].plan->table_key.n)
            confirm_entries(&lists[i], l.entries[at++].results, l.rows[i].results);
    }
    return 0;
}
