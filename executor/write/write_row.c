/* write_row.c: replacing, removing and fetching whole rows of a target through all its indexes. */
#include <string.h>

#include "base/encoding/row_inherit.h"
#include "base/runtime/compute.h"
#include "executor/write/index_ops.h"
#include "executor/write/write_invalid.h"
#include "types/type/type.h"

uint32_t *target_ids(struct target *t)
{
    const struct plan *bytes = &t->x->plan->plan;
    const struct target_index *table = &t->indexes[0];
    const struct kv_schema *s = table->schema;
    uint32_t *ids = op_alloc(t->x, sizeof *ids * (t->n_row + 1)), value = 0;
    for (uint32_t c = 0; c < s->n_columns; c++) {
        int32_t part = -1;
        for (uint32_t k = 0; k < s->n_key; k++)
            if (s->key[k].column == c)
                part = (int32_t)k;
        if (part < 0)
            ids[plan_list_get(bytes, table->plan->values, value++)] = s->columns[c].id;
        else if (!table->parts[part]->opaque && table->parts[part]->column < t->n_row)
            ids[table->parts[part]->column] = s->columns[c].id;
    }
    return ids;
}

static bool same_value(const struct vec *a, const struct vec *b, uint32_t row)
{
    struct datum x = vec_datum(a, row), y = vec_datum(b, row);
    if (x.null || y.null)
        return x.null == y.null;
    if (x.kind != y.kind || x.dec_scale != y.dec_scale)
        return false;
    return x.kind == PHYS_BYTES ? view_equal(&x.u.bytes, &y.u.bytes)
                                : memcmp(&x.u, &y.u, phys_width[x.kind]) == 0;
}

/* ---- from an index to the table ---- */

static int scan_one(struct target *t, const struct kv_schema *schema, const struct kv_read *read,
                    const struct bytes_view *key, const uint32_t *ids, uint32_t n_ids,
                    struct batch **out, struct err *err)
{
    struct exec *x = t->x;
    struct kv_span span = {.start = view_data(key), .start_len = key->len, .point = true};
    struct kv_scan_spec spec = {.schema = schema,
                                .spans = &span,
                                .n_spans = 1,
                                .column_ids = ids,
                                .n_columns = (uint16_t)n_ids,
                                .with_key = true};
    struct kv_scan *scan;
    int rc = kv_scan_open(x->env.task, x->env.kv, x->env.txn, read, &spec, &scan, err);
    if (rc)
        return rc;
    rc = kv_scan_next(x->env.task, scan, 1, out, err);
    kv_scan_close(x->env.task, scan);
    return rc;
}

/* The table's key from a unique index's entry: its value columns by the table's key parts. Whoever
 * made the entry may have committed since the statement began. */
static int follow_index(struct target *t, uint32_t index, const struct bytes_view *index_key,
                        struct buf *key, bool *found, struct err *err)
{
    const struct target_index *table = &t->indexes[0];
    uint32_t ids[64], n = table->plan->key.n < 64 ? table->plan->key.n : 64;
    uint32_t *all = target_ids(t);
    for (uint32_t k = 0; k < n; k++)
        ids[k] = all[table->parts[k]->column];
    struct batch *b = NULL;
    struct kv_read read;
    const struct kv_schema *schema = t->indexes[index].schema;
    int rc = kv_read_latest(t->x->env.task, t->x->env.txn, &schema, 1, &read, err);
    if (rc == 0)
        rc = scan_one(t, schema, &read, index_key, ids, n, &b, err);
    *found = b != NULL;
    for (uint32_t k = 0; rc == 0 && b && k < n; k++) {
        struct datum d = vec_datum(&b->cols[k], batch_row(b, 0));
        rc = key_put(key, table->parts[k], &d, err);
    }
    batch_destroy(b);
    return rc;
}

static int lock_entries(struct target *t, uint32_t index, const struct bytes_view *entries,
                        uint32_t n, struct arena *arena, struct err *err)
{
    struct bytes_view *keys = arena_array(arena, struct bytes_view, n + 1);
    struct kv_lock_request request = {.schema = t->indexes[index].schema,
                                      .read = &t->x->read,
                                      .mode = KV_LOCK_UPDATE,
                                      .without_row = true,
                                      .keys = keys};
    struct batch *changed = NULL;
    for (uint32_t i = 0; i < n; i++)
        if (entries[i].len)
            keys[request.n_rows++] = entries[i];
    int rc = kv_lock(t->x->env.task, t->x->env.txn, &request, arena_alloc(arena, n + 1), &changed,
                     err);
    batch_destroy(changed);
    return rc;
}

struct owners {
    const struct bytes_view *row_keys;
    uint32_t *rows; /* The row for which each point is read. */
    bool *own;
};

static int compare_owners(struct target *t, struct batch *entries, const struct owners *owners,
                          struct err *err)
{
    const struct target_index *table = &t->indexes[0];
    struct buf key = {0};
    int rc = 0;
    for (uint32_t i = 0; !rc && i < batch_count(entries); i++) {
        uint32_t at = batch_row(entries, i);
        uint32_t row = owners->rows[vec_datum(&entries->cols[table->plan->key.n], at).u.i32];
        const struct bytes_view *row_key = &owners->row_keys[row];
        buf_reset(&key);
        for (uint32_t k = 0; !rc && k < table->plan->key.n; k++) {
            struct datum value = vec_datum(&entries->cols[k], at);
            rc = key_put(&key, table->parts[k], &value, err);
        }
        owners->own[row] = !key_compare(key.data, key.len, view_data(row_key), row_key->len);
    }
    buf_done(&key);
    return rc;
}

/* Reads the latest entries at `points` with one scan, and sets owners->own for those that exist. */
static int read_owners(struct target *t, uint32_t index, const struct kv_span *points, uint32_t n,
                       const struct owners *owners, struct arena *arena, struct err *err)
{
    const struct exec_env *env = &t->x->env;
    const struct target_index *table = &t->indexes[0];
    uint32_t *all = target_ids(t), *ids = arena_array(arena, uint32_t, table->plan->key.n);
    struct kv_scan_spec spec = {.schema = t->indexes[index].schema,
                                .column_ids = ids,
                                .n_columns = (uint16_t)table->plan->key.n,
                                .spans = points,
                                .n_spans = n,
                                .with_span = true};
    struct kv_read read;
    struct kv_scan *scan;
    struct batch *entries;
    for (uint32_t k = 0; k < spec.n_columns; k++)
        ids[k] = all[table->parts[k]->column];
    int rc = kv_read_latest(env->task, env->txn, &spec.schema, 1, &read, err);
    if (rc || (rc = kv_scan_open(env->task, env->kv, env->txn, &read, &spec, &scan, err)))
        return rc;
    while (!rc && !(rc = kv_scan_next(env->task, scan, BATCH_ROWS, &entries, err)) && entries) {
        rc = compare_owners(t, entries, owners, err);
        batch_destroy(entries);
    }
    kv_scan_close(env->task, scan);
    return rc;
}

/* Acts as target_own_entries. With `writes`, the keys are locked first, and a key without an entry
 * counts as the row's own. Its tombstone then keeps the build from adding an entry for the old row
 * (index-builds.md, N5). */
static int find_own_entries(struct target *t, uint32_t index, struct batch *rows, const bool *pick,
                            bool writes, bool **own, struct arena *arena, struct err *err)
{
    uint32_t n = rows->n_rows;
    *own = NULL;
    if (!t->indexes[index].plan->partial || !t->indexes[index].plan->unique)
        return 0;
    struct bytes_view *entries = arena_array(arena, struct bytes_view, n + 1),
                      *keys = arena_array(arena, struct bytes_view, n + 1);
    *own = arena_array(arena, bool, n + 1);
    int rc = target_keys(t, index, rows, pick, entries, arena, err);
    if (rc == 0)
        rc = target_keys(t, 0, rows, pick, keys, arena, err);
    if (rc == 0 && writes)
        rc = lock_entries(t, index, entries, n, arena, err);
    struct kv_span *points = arena_array(arena, struct kv_span, n + 1);
    struct owners owners = {keys, arena_array(arena, uint32_t, n + 1), *own};
    uint32_t count = 0;
    for (uint32_t i = 0; rc == 0 && i < n; i++) {
        if (!entries[i].len)
            continue;
        (*own)[i] = writes;
        owners.rows[count] = i;
        points[count++] = (struct kv_span){
            .start = view_data(&entries[i]), .start_len = entries[i].len, .point = true};
    }
    return rc || !count ? rc : read_owners(t, index, points, count, &owners, arena, err);
}

int target_own_entries(struct target *t, uint32_t index, struct batch *rows, const bool *pick,
                       bool **own, struct arena *arena, struct err *err)
{
    return find_own_entries(t, index, rows, pick, false, own, arena, err);
}

/* ---- replacing and removing ---- */

/* Rows whose entries are worth computing: something that they are made of has changed. */
const bool *index_pick_changed(struct target *t, uint32_t x, const struct batch *old,
                               const struct batch *new_rows, struct arena *arena)
{
    struct plan_list inputs = t->indexes[x].plan->inputs;
    bool *pick = inputs.n ? arena_array(arena, bool, old->n_rows + 1) : NULL;
    for (uint32_t c = 0; c < inputs.n; c++) {
        uint32_t at = plan_list_get(&t->x->plan->plan, inputs, c);
        for (uint32_t i = 0; i < old->n_rows; i++)
            pick[i] = pick[i] || !same_value(&old->cols[at], &new_rows->cols[at], i);
    }
    return pick;
}

/* Returns whether the old and the new rows have the very same vectors for the index's key. */
static bool shares_key(const struct target_index *index, const struct index_change *c)
{
    for (uint32_t k = 0; k < index->plan->key.n; k++) {
        uint32_t column = index->parts[k]->column;
        if (column >= PLAN_EXPR_PART)
            return false;

        const struct vec *a = &c->old->cols[column], *b = &c->new_rows->cols[column];
        bool is_same = a->form == VEC_FLAT && b->form == VEC_FLAT && a->data == b->data &&
                       a->valid == b->valid && a->dec_scale == b->dec_scale;
        if (!is_same)
            return false;
    }
    return true;
}

/* Returns whether an entry that keeps its key must be written. The table itself is written even
 * when nothing changed, because other transactions wait for the row's new version. */
static bool must_put(const struct target *t, uint32_t x, const struct index_change *c, uint32_t row)
{
    struct plan_list values = t->indexes[x].plan->values;
    bool must = x == 0;
    for (uint32_t v = 0; !must && v < values.n; v++) {
        uint32_t at = plan_list_get(&t->x->plan->plan, values, v);
        must = !same_value(&c->old->cols[at], &c->new_rows->cols[at], row);
    }
    return must;
}

/* Which rows change their key in the index, and which only other columns it stores. */
int index_compare_ordered(struct target *t, uint32_t x, struct index_change *c, struct arena *arena,
                          struct err *err)
{
    struct batch *old = c->old, *new_rows = c->new_rows;
    uint32_t n = old->n_rows;
    const struct plan_target_index *ix = t->indexes[x].plan;
    bool has_all_rows = !c->pick && !c->old_pick && !ix->predicate && !ix->partial;
    if (has_all_rows && shares_key(&t->indexes[x], c)) {
        for (uint32_t i = 0; i < n; i++)
            c->puts[i] = must_put(t, x, c, i);
        return 0;
    }

    struct bytes_view *old_keys = arena_array(arena, struct bytes_view, n + 1);
    int rc = target_keys(t, x, old, c->old_pick, old_keys, arena, err);
    if (rc == 0)
        rc = target_keys(t, x, new_rows, c->pick, c->new_keys, arena, err);
    if (rc)
        return rc;
    for (uint32_t i = 0; i < n; i++) {
        if (!old_keys[i].len && !c->new_keys[i].len)
            continue;
        c->moves[i] = !view_equal(&old_keys[i], &c->new_keys[i]);
        c->was[i] = c->moves[i] && old_keys[i].len;
        c->is[i] = c->moves[i] && c->new_keys[i].len;
        c->puts[i] = !c->moves[i] && must_put(t, x, c, i);
    }
    if (!ix->partial)
        return 0;
    bool *own, *written = arena_array(arena, bool, n + 1);
    for (uint32_t i = 0; i < n; i++)
        written[i] = c->was[i] || c->puts[i];
    rc = find_own_entries(t, x, old, written, true, &own, arena, err);
    for (uint32_t i = 0; rc == 0 && own && i < n; i++) {
        c->was[i] &= own[i];
        c->is[i] |= c->puts[i] && !own[i]; /* as if it were new there */
        c->puts[i] &= own[i];
    }
    return rc;
}

static int compare_all(struct target *t, struct batch *old, struct batch *new_rows,
                       struct index_change **out, struct arena *arena, struct err *err)
{
    uint32_t n = old->n_rows;
    struct index_change *changes = *out = arena_array(arena, struct index_change, t->n_indexes + 1);
    int rc = 0;
    for (uint32_t x = t->first_index; rc == 0 && x < t->n_indexes; x++) {
        struct index_change *c = &changes[x];
        c->moves = arena_array(arena, bool, 4 * (size_t)n + 1);
        c->puts = c->moves + n;
        c->was = c->puts + n;
        c->is = c->was + n;
        c->new_keys = arena_array(arena, struct bytes_view, n + 1);
        c->old = old;
        c->new_rows = new_rows;
        c->pick = c->old_pick = index_pick_changed(t, x, old, new_rows, arena);
        rc = target_pick_indexable(t, x, old, &c->old_pick, arena, err);
        if (rc == 0)
            rc = t->indexes[x].ops->compare(t, x, c, arena, err);
    }
    return rc;
}

/* Lists the deletions of the old entries at `next`, and returns the end of the list. */
static struct index_write *list_old(struct target *t, struct batch *old,
                                    const struct index_change *changes, struct index_write *next)
{
    for (uint32_t x = t->first_index; x < t->n_indexes; x++) {
        const struct index_change *c = &changes[x];
        *next++ = (struct index_write){.index = x,
                                       .op = KV_DELETE,
                                       .is_locked = true,
                                       .rows = old,
                                       .pick = c->was,
                                       .moved_to = x == 0 ? c->new_keys : NULL,
                                       .entries = c->gone.n ? &c->gone : NULL};
    }
    return next;
}

/* Lists the writes of the changed and the new entries at `next`, and returns the end of the list.
 */
static struct index_write *list_new(struct target *t, struct batch *new_rows,
                                    const struct index_change *changes, struct index_write *next)
{
    /* A row with a new primary key is locked only once that key has been inserted. */
    bool keeps_keys = t->first_index || !memchr(changes[0].moves, true, new_rows->n_rows);
    for (uint32_t x = t->first_index; x < t->n_indexes; x++) {
        const struct index_change *c = &changes[x];
        bool unique = t->indexes[x].plan->unique;
        *next++ = (struct index_write){.index = x,
                                       .op = KV_PUT,
                                       .is_locked = true,
                                       .rows = new_rows,
                                       .pick = c->puts,
                                       .entries = c->added.n ? &c->added : NULL};
        *next++ = (struct index_write){.index = x,
                                       .op = unique ? KV_INSERT : KV_PUT,
                                       .is_locked = keeps_keys && !unique,
                                       .rows = new_rows,
                                       .pick = c->is};
    }
    return next;
}

enum { REPLACE_OLD = 1, REPLACE_NEW = 2 };

static int replace_rows(struct target *t, struct batch *old, struct batch *new_rows,
                        uint32_t halves, struct err *err)
{
    struct arena arena;
    struct index_change *changes;
    arena_init(&arena, t->x->env.account);
    int rc = compare_all(t, old, new_rows, &changes, &arena, err);
    for (uint32_t x = t->first_index; rc == 0 && (halves & REPLACE_NEW) && x < t->n_indexes; x++)
        if (t->indexes[x].exclusion)
            rc = target_note_rows(t, x, new_rows, index_pick_changed(t, x, old, new_rows, &arena),
                                  err);
    struct index_write *writes = arena_array(&arena, struct index_write, (size_t)3 * t->n_indexes);
    struct index_write *end = writes;
    if (rc == 0 && (halves & REPLACE_OLD))
        end = list_old(t, old, changes, end);
    if (rc == 0 && (halves & REPLACE_NEW))
        end = list_new(t, new_rows, changes, end);
    if (rc == 0)
        rc = target_write_all(t, writes, (uint32_t)(end - writes), &arena, err);
    arena_done(&arena);
    return rc;
}

int target_replace(struct target *t, struct batch *old, struct batch *new_rows, struct err *err)
{
    return replace_rows(t, old, new_rows, REPLACE_OLD | REPLACE_NEW, err);
}

int target_replace_old(struct target *t, struct batch *old, struct batch *new_rows, struct err *err)
{
    return replace_rows(t, old, new_rows, REPLACE_OLD, err);
}

int target_replace_new(struct target *t, struct batch *old, struct batch *new_rows, struct err *err)
{
    return replace_rows(t, old, new_rows, REPLACE_NEW, err);
}

int target_write_unchanged(struct target *t, const struct bytes_view *keys, uint32_t n,
                           struct batch *new_rows, uint8_t *results, struct err *err)
{
    struct exec *x = t->x;
    struct vec *columns = NULL;
    int rc = new_rows ? target_values(t, 0, new_rows, &columns, new_rows->arena, err) : 0;
    if (rc == 0 && columns)
        rc = target_ask_for_copies(columns, t->indexes[0].plan->values.n, n, err);
    struct kv_write w = {.schema = t->indexes[0].schema,
                         .op = new_rows ? KV_PUT : KV_DELETE,
                         .wait = KV_WAIT,
                         .n_rows = n,
                         .keys = keys,
                         .columns = columns,
                         .read_ts = x->read.read_ts};
    x->wrote = true;
    return rc ? rc : kv_write_unchanged(x->env.task, x->env.txn, &w, results, err);
}

/* Deletes the entries that the rows have in the indexes from `first` up to, but excluding, `end`.
 */
static int delete_entries(struct target *t, uint32_t first, uint32_t end, struct batch *old,
                          const struct bytes_view *leaving, struct err *err)
{
    struct arena arena;
    arena_init(&arena, t->x->env.account);
    struct index_write *writes = arena_array(&arena, struct index_write, end - first);
    int rc = 0;
    for (uint32_t x = first; rc == 0 && x < end; x++) {
        const bool *pick = NULL;
        bool *own = NULL;
        rc = target_pick_indexable(t, x, old, &pick, &arena, err);
        if (rc == 0)
            rc = find_own_entries(t, x, old, pick, true, &own, &arena, err);
        writes[x - first] = (struct index_write){.index = x,
                                                 .op = KV_DELETE,
                                                 .is_locked = true,
                                                 .rows = old,
                                                 .pick = own ? own : pick,
                                                 .moved_to = x == first ? leaving : NULL};
    }
    if (rc == 0)
        rc = target_write_all(t, writes, end - first, &arena, err);
    arena_done(&arena);
    return rc;
}

int target_delete_entries(struct target *t, uint32_t index, struct batch *old,
                          const struct bytes_view *leaving, struct err *err)
{
    return delete_entries(t, index, index + 1, old, leaving, err);
}

int target_remove(struct target *t, struct batch *old, const struct bytes_view *leaving,
                  struct err *err)
{
    return delete_entries(t, t->first_index, t->n_indexes, old, leaving, err);
}

/* ---- fetching ---- */

/* Sets *has_entry to whether the locked `row` still has the index entry that led to it. The
 * transaction that held the lock may have changed the key. */
static int check_entry(struct target *t, uint32_t index, const struct bytes_view *index_key,
                       struct batch *row, const struct bytes_view *row_key, bool *has_entry,
                       struct err *err)
{
    struct bytes_view current;
    struct buf key = {0};
    int rc = target_keys(t, index, row, NULL, &current, row->arena, err);
    *has_entry = !rc && view_equal(&current, index_key);
    if (rc || *has_entry)
        return rc;
    /* The index decides, because an expression that is not immutable also gives another key. */
    rc = follow_index(t, index, index_key, &key, has_entry, err);
    *has_entry = !rc && *has_entry && key.len == row_key->len &&
                 memcmp(key.data, view_data(row_key), key.len) == 0;
    buf_done(&key);
    return rc;
}

bool target_fetch_unread(struct target *t, struct batch *rows, uint32_t row, uint32_t column,
                         struct datum *value)
{
    struct exec *x = t->x;
    struct kv_schema whole = *t->indexes[0].schema;
    struct bytes_view *keys = arena_array(rows->arena, struct bytes_view, rows->n_rows + 1);
    struct kv_read reads[] = {x->read, x->read}; /* An unlocked row may have been deleted since. */
    struct batch *found = NULL;
    struct err ignored;
    uint32_t id = target_ids(t)[column];
    if (!(whole.unread_columns & row_column_bit(id)))
        return true;
    whole.unread_columns = 0;
    int rc = target_keys(t, 0, rows, NULL, keys, rows->arena, &ignored);
    if (!rc && x->read.isolation == KV_READ_COMMITTED)
        rc = kv_read_latest(x->env.task, x->env.txn, &t->indexes[0].schema, 1, reads, &ignored);
    for (size_t i = 0; i < 2 && !rc && !found; i++)
        rc = scan_one(t, &whole, &reads[i], &keys[row], &id, 1, &found, &ignored);
    if (!found)
        return false;
    struct datum stored = vec_datum(found->cols, batch_row(found, 0));
    *value = compute_copy_datum(&stored, rows->arena);
    batch_destroy(found);
    return true;
}

int target_fetch(struct target *t, uint32_t index, const struct bytes_view *index_key, uint8_t lock,
                 struct batch **row, struct bytes_view *key, struct err *err)
{
    struct exec *x = t->x;
    struct buf bytes;
    bool found = true;
    int rc = 0;
    buf_init(&bytes);
    *row = NULL;
    if (index == 0)
        buf_put(&bytes, view_data(index_key), index_key->len);
    else
        rc = follow_index(t, index, index_key, &bytes, &found, err);
    struct batch *b = NULL;
    struct bytes_view k = view_of(bytes.data, (uint32_t)bytes.len);
    const uint32_t *ids = target_ids(t);
    if (rc == 0 && found && lock) {
        struct batch *changed = NULL;
        uint8_t result;
        struct kv_read read = kv_read_now(x->env.txn, &x->read);
        struct kv_lock_request request = {.schema = t->indexes[0].schema,
                                          .read = &read,
                                          .mode = lock,
                                          .wait =
                                              lock == KV_LOCK_KEY_SHARE ? KV_SKIP_LOCKED : KV_WAIT,
                                          .n_rows = 1,
                                          .keys = &k,
                                          .column_ids = ids,
                                          .n_columns = (uint16_t)t->n_row};
        rc = kv_lock(x->env.task, x->env.txn, &request, &result, &changed, err);
        if (rc == 0 && result == KV_ROW_CHANGED)
            b = batch_slice(x, changed, 0, 1);
        found = result == KV_ROW_OK || result == KV_ROW_CHANGED;
        batch_destroy(changed);
    }
    if (rc == 0 && found && !b) {
        struct batch *one = NULL;
        struct kv_read read = kv_read_now(x->env.txn, &x->read);
        rc = scan_one(t, t->indexes[0].schema, &read, &k, ids, t->n_row, &one, err);
        if (rc == 0 && one)
            b = batch_slice(x, one, 0, 1);
        batch_destroy(one);
    }
    if (b && index && lock > KV_LOCK_KEY_SHARE)
        rc = check_entry(t, index, index_key, b, &k, &found, err);
    if (b && !found) {
        batch_destroy(b);
    } else if (b) {
        b->n_cols = t->n_row;
        *key = view_copy(b->arena, bytes.data, (uint32_t)bytes.len);
        *row = b;
    }
    buf_done(&bytes);
    return rc;
}
/* Sets *fits unless the index has this entry, and the latest version of its row has another. */
static int compare_entry(struct target *t, uint32_t index, const struct bytes_view *entry,
                         bool *fits, struct err *err)
{
    const struct kv_schema *table = t->indexes[0].schema;
    struct buf key = {0};
    struct kv_read read;
    struct batch *found = NULL;
    bool has_entry = false;
    int rc = follow_index(t, index, entry, &key, &has_entry, err);
    if (!rc && has_entry &&
        !(rc = kv_read_latest(t->x->env.task, t->x->env.txn, &table, 1, &read, err))) {
        struct bytes_view row_key = view_of(key.data, (uint32_t)key.len);
        rc = scan_one(t, table, &read, &row_key, target_ids(t), t->n_row, &found, err);
    }
    buf_done(&key);

    *fits = !has_entry;
    if (!rc && found) {
        struct batch *row = batch_slice(t->x, found, 0, 1);
        struct bytes_view current;
        row->n_cols = t->n_row;
        rc = target_keys(t, index, row, NULL, &current, row->arena, err);
        *fits = !rc && view_equal(&current, entry);
        batch_destroy(row);
    }
    batch_destroy(found);
    return rc;
}

int target_verify_conflict(struct target *t, uint32_t index, struct batch *row, struct err *err)
{
    struct exec *x = t->x;
    struct bytes_view entry;
    bool fits = false;
    int rc = target_keys(t, index, row, NULL, &entry, row->arena, err);
    if (rc || (rc = compare_entry(t, index, &entry, &fits, err)) || fits)
        return rc;

    /* A writer may have changed the row between the two reads. The entry's lock rules that out. */
    uint32_t since = kv_savepoint(x->env.txn);
    if (lock_entries(t, index, &entry, 1, row->arena, err) ||
        compare_entry(t, index, &entry, &fits, err))
        return err->code;
    kv_unlock_since(x->env.task, x->env.txn, since);
    if (fits)
        return 0;

    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "index \"%s\" cannot enforce its constraint until it is rebuilt",
            plan_str(&x->plan->plan, t->indexes[index].plan->name));
    err_detail(err, "It has this key for a row that has another one now.");
    return err_hint(err, "Upgrade all nodes, and run REINDEX.");
}
