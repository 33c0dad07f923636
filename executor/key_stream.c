/* key_stream.c: inverted index searches, and intersections and unions of their key streams. */
#include "executor/key_stream.h"

#include <string.h>

#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "base/sort.h"
#include "executor/item_key.h"
#include "types/type/array.h"
#include "types/type/module/tid.h"

enum {
    PAGE_LEAST = 16,
    /* The maximum number of inputs that are opened for an intersection. Only the sparsest of them
     * are read, because probing one more input for a key costs as much as checking the row. */
    PARTS_SEEN_MAX = 64,
    KEYS_FEW = 4,
    COLLECTED_BYTES_MAX = 256 << 20,
};

enum stream_kind { STREAM_ITEM, STREAM_SET, STREAM_INTERSECTION, STREAM_UNION };

struct key_stream {
    enum stream_kind kind;
    struct key_streams *all;
    struct key_stream *made_before;
    bool begun;
    /* The keys that are in memory: the current page of an index item's entries, a whole collected
     * set, or the single current key of a union or intersection. */
    struct bytes_view *keys;
    /* The number of `keys` and the position in them. The stream has ended if they are equal. */
    uint32_t n, at;
    bool is_last; /* True if no page follows `keys`. */

    const struct kv_schema *index; /* The index that a STREAM_ITEM reads. */
    /* The key prefix shared by the index entries of the item (such as a word) that is read. */
    struct buf item;
    struct batch *page;
    uint32_t page_rows, n_seeks;

    /* The inputs of a union or intersection. An intersection has the sparsest input first. */
    struct key_stream **parts;
    uint32_t n_parts;
};

void key_streams_init(struct key_streams *all, struct exec *x, const struct kv_read *read,
                      struct plan_actual *actual)
{
    *all = (struct key_streams){.x = x, .read = read, .actual = actual};
    arena_init(&all->arena, x->env.account);
}

void key_streams_done(struct key_streams *all)
{
    for (struct key_stream *s = all->made; s; s = s->made_before) {
        batch_destroy(s->page);
        buf_done(&s->item);
    }
    arena_done(&all->arena);
    key_streams_init(all, all->x, all->read, all->actual);
}

static struct key_stream *make_stream(struct key_streams *all, enum stream_kind kind)
{
    struct key_stream *s = arena_new(&all->arena, struct key_stream);
    *s = (struct key_stream){.kind = kind, .all = all, .made_before = all->made};
    return all->made = s;
}

static int open_entries(struct key_streams *all, const struct kv_scan_spec *spec,
                        struct kv_scan **out, struct err *err)
{
    struct exec *x = all->x;
    return kv_scan_open(x->env.task, x->env.kv, x->env.txn, all->read, spec, out, err);
}

static void close_entries(struct key_streams *all, struct kv_scan *scan)
{
    struct kv_scan_stats stats;
    kv_scan_stats_get(scan, &stats);
    all->actual->scanned += stats.rows_out;
    all->actual->blocks_read += stats.blocks_read;
    all->actual->remote_requests += stats.remote_requests;
    all->actual->network_bytes += stats.remote_bytes;
    kv_scan_close(all->x->env.task, scan);
}

/* ---- reading the entries of one item ---- */

/* Returns a view of the last `len` bytes of an entry, as view_of would. A short suffix is read with
 * whole-word loads, which may include the bytes before it. */
static inline struct bytes_view view_of_end(const struct bytes_view *entry, uint32_t len)
{
    const uint8_t *end = view_data(entry) + entry->len;
    if (!len || len > VIEW_INLINE || entry->len < sizeof(uint64_t))
        return view_of(end - len, len);
    uint64_t low = len <= 8 ? load_le64(end - 8) >> (64 - 8 * len) : load_le64(end - len);
    uint64_t high = len <= 8 ? 0 : load_le32(end - 4) >> (8 * (VIEW_INLINE - len));
    const uint64_t words[2] = {low << 32 | len, high << 32 | low >> 32};
    struct bytes_view view;
    memcpy(&view, words, sizeof view);
    return view;
}

static void take_page(struct key_stream *s, struct batch *page)
{
    batch_destroy(s->page);
    s->page = page;
    s->n = page ? batch_count(page) : 0;
    s->at = s->n_seeks = 0;
    if (!page)
        return;
    vec_flatten(&page->cols[0], page->sel, page->n_sel, page->arena);
    s->keys = arena_alloc(page->arena, (s->n + 1) * sizeof *s->keys);
    const struct bytes_view *entries = page->cols[0].data;
    for (uint32_t i = 0; i < s->n; i++) {
        const struct bytes_view *entry = &entries[batch_row(page, i)];
        s->keys[i] = view_of_end(entry, entry->len - (uint32_t)s->item.len);
    }
}

/* Returns the number of index entries to request for the stream's next page. The page size grows
 * while several keys of each page are used, and shrinks while most keys are skipped. */
static uint32_t size_page(const struct key_stream *s)
{
    if (!s->page)
        return (uint32_t)OPTIMIZATION(inverted_page_rows);
    uint32_t rows = s->n_seeks * 64 > s->page_rows ? s->page_rows * 4 : s->page_rows / 2;
    return rows < PAGE_LEAST ? PAGE_LEAST : rows > BATCH_ROWS ? BATCH_ROWS : rows;
}

static int read_page(struct key_stream *s, const struct bytes_view *from, bool behind,
                     struct err *err)
{
    struct task *task = s->all->x->env.task;
    struct buf start = {0}, end = {0};
    struct batch *page = NULL, *more = NULL;
    struct kv_scan *scan;
    buf_put(&start, s->item.data, s->item.len);
    buf_put(&start, view_data(from), from->len);
    if (behind)
        buf_put_u8(&start, 0);
    buf_put(&end, s->item.data, s->item.len);
    (void)key_prefix_end(&end);
    s->page_rows = size_page(s);
    struct kv_span span = {start.data, end.data, (uint32_t)start.len, (uint32_t)end.len};
    struct kv_scan_spec spec = {.schema = s->index,
                                .spans = &span,
                                .n_spans = 1,
                                .with_key = true,
                                .ordered = true,
                                .limit_hint = s->page_rows};
    int rc = open_entries(s->all, &spec, &scan, err);
    if (!rc) {
        rc = kv_scan_next(task, scan, s->page_rows, &page, err);
        bool is_short = !rc && page && batch_count(page) < s->page_rows;
        if (is_short)
            rc = kv_scan_next(task, scan, 1, &more, err);
        s->is_last = !page || (is_short && !more);
        batch_destroy(more);
        take_page(s, page);
        close_entries(s->all, scan);
    }
    buf_done(&start);
    buf_done(&end);
    return rc;
}

/* ---- advancing a stream ---- */

static int compare_keys(const void *a, const void *b, void *ctx)
{
    return view_compare(a, b);
}

/* Compares like view_compare, with a fast path for the common case of keys that have equal lengths
 * and are stored inline in their views. */
static inline int compare_short_keys(const struct bytes_view *a, const struct bytes_view *b)
{
    if (a->len != b->len || a->len > VIEW_INLINE)
        return view_compare(a, b);
    uint64_t x = load_be64(a->inl), y = load_be64(b->inl);
    if (x == y) {
        x = load_be32(a->inl + sizeof x);
        y = load_be32(b->inl + sizeof y);
    }
    return (x > y) - (x < y);
}

/* Returns the position of the first key at or after s->at that is not less than `least`. Uses a
 * galloping search, because the key is usually close. */
static uint32_t gallop(const struct key_stream *s, const struct bytes_view *least)
{
    uint32_t low = s->at, high = low;
    for (uint32_t stride = 1; high < s->n && compare_short_keys(&s->keys[high], least) < 0;
         stride *= 2) {
        low = high + 1;
        high += stride;
    }
    for (high = high < s->n ? high : s->n; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        if (compare_short_keys(&s->keys[middle], least) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static int align_intersection(struct key_stream *s, struct err *err);

/* Positions a union at the smallest current key of its inputs. */
static void take_least(struct key_stream *s)
{
    s->n = s->at = 0;
    for (uint32_t i = 0; i < s->n_parts; i++) {
        struct key_stream *part = s->parts[i];
        if (part->at < part->n &&
            (!s->n || compare_short_keys(&part->keys[part->at], s->keys) < 0)) {
            s->keys = &part->keys[part->at];
            s->n = 1;
        }
    }
}

/* Advances the stream to the first key that is not less than `least`. */
static int seek(struct key_stream *s, const struct bytes_view *least, struct err *err)
{
    if (s->at == s->n || compare_short_keys(&s->keys[s->at], least) >= 0)
        return 0;
    if (s->kind == STREAM_INTERSECTION) {
        int rc = seek(s->parts[0], least, err);
        return rc ? rc : align_intersection(s, err);
    }
    if (s->kind == STREAM_UNION) {
        int rc = 0;
        for (uint32_t i = 0; !rc && i < s->n_parts; i++)
            rc = seek(s->parts[i], least, err);
        take_least(s);
        return rc;
    }
    s->n_seeks++;
    s->at = gallop(s, least);
    return s->at < s->n || s->is_last ? 0 : read_page(s, least, false, err);
}

static int step(struct key_stream *s, struct err *err);

/* Advances a union past its current key. The input that owns the memory of that key advances last,
 * because advancing it may free its page. */
static int step_union(struct key_stream *s, struct err *err)
{
    struct key_stream *owner = NULL;
    int rc = 0;
    for (uint32_t i = 0; !rc && i < s->n_parts; i++) {
        struct key_stream *part = s->parts[i];
        if (part->at < part->n && &part->keys[part->at] == s->keys)
            owner = part;
        else if (part->at < part->n && view_equal(&part->keys[part->at], s->keys))
            rc = step(part, err);
    }
    if (!rc && owner)
        rc = step(owner, err);
    take_least(s);
    return rc;
}

static int step(struct key_stream *s, struct err *err)
{
    if (s->kind == STREAM_UNION)
        return step_union(s, err);
    if (s->kind == STREAM_INTERSECTION) {
        int rc = step(s->parts[0], err);
        return rc ? rc : align_intersection(s, err);
    }
    s->n_seeks++;
    return ++s->at < s->n || s->is_last ? 0 : read_page(s, &s->keys[s->n - 1], true, err);
}

/* Advances an intersection until all its inputs are positioned at the same key, or one ends. */
static int align_intersection(struct key_stream *s, struct err *err)
{
    struct key_stream *driver = s->parts[0];
    s->n = s->at = 0;
    for (uint32_t i = 1; driver->at < driver->n;) {
        if (i == s->n_parts) {
            s->keys = &driver->keys[driver->at];
            s->n = 1;
            return 0;
        }
        struct key_stream *part = s->parts[i];
        int rc = seek(part, &driver->keys[driver->at], err);
        if (rc || part->at == part->n)
            return rc;
        bool same = !compare_short_keys(&part->keys[part->at], &driver->keys[driver->at]);
        i = same ? i + 1 : 1;
        rc = same ? compute_check(1, err) : seek(driver, &part->keys[part->at], err);
        if (rc)
            return rc;
    }
    return 0;
}

int key_stream_next(struct key_stream *s, const struct bytes_view **key, struct err *err)
{
    int rc = s->begun && s->at < s->n ? step(s, err) : 0;
    s->begun = true;
    *key = !rc && s->at < s->n ? &s->keys[s->at] : NULL;
    return rc;
}

/* ---- intersections ---- */

static int compare_density(const void *a, const void *b, void *ctx)
{
    const struct key_stream *x = a, *y = b;
    if (x->is_last || y->is_last)
        return x->is_last != y->is_last ? (int)y->is_last - (int)x->is_last
                                        : (x->n > y->n) - (x->n < y->n);
    if (!x->n || !y->n)
        return (x->n > 0) - (y->n > 0);
    return view_compare(&y->keys[y->n - 1], &x->keys[x->n - 1]);
}

uint32_t key_stream_count(const struct key_stream *s)
{
    return s && (s->n == 0 || s->is_last) ? s->n : UINT32_MAX;
}

bool key_stream_has_few(const struct key_stream *s)
{
    return key_stream_count(s) <= KEYS_FEW;
}

void key_streams_limit_sets(struct key_streams *all, const struct key_stream *part)
{
    uint64_t limit = key_stream_count(part) * (uint64_t)OPTIMIZATION(inverted_set_ratio) + 1;
    if (!all->set_keys_max || limit < all->set_keys_max)
        all->set_keys_max = limit;
}

int key_stream_intersect(struct key_streams *all, struct key_stream **parts, uint32_t n,
                         struct key_stream **out, struct err *err)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < n; i++)
        if (parts[i])
            parts[kept++] = parts[i];
    sort_pointers((void **)parts, kept, compare_density, NULL, NULL);
    uint32_t most = (uint32_t)OPTIMIZATION(inverted_intersection_parts);
    kept = kept && key_stream_has_few(parts[0]) ? 1 : kept > most ? most : kept;
    all->loose |= kept < n;
    if (kept <= 1) {
        *out = kept ? parts[0] : NULL;
        return 0;
    }
    struct key_stream *s = *out = make_stream(all, STREAM_INTERSECTION);
    s->parts = parts;
    s->n_parts = kept;
    return align_intersection(s, err);
}

/* ---- sets that are collected and sorted in memory ---- */

struct collector {
    struct key_streams *all;
    struct arena arena; /* Holds the keys until the set is known to fit in memory. */
    struct item_list keys;
    const struct item_filter *filter;
    bool overflows;
};

static void begin_set(struct collector *c, struct key_streams *all)
{
    *c = (struct collector){.all = all, .keys.arena = &c->arena};
    arena_init(&c->arena, all->arena.account);
}

static void collect(struct collector *c, const struct bytes_view *key)
{
    const struct mem_account *account = c->arena.account;
    uint64_t room = account && account->limit_bytes ? account->limit_bytes / 4 : UINT64_MAX;
    item_list_push(&c->keys, view_copy(&c->arena, view_data(key), key->len));
    c->overflows |= c->arena.total_bytes > room || c->arena.total_bytes > COLLECTED_BYTES_MAX;
    c->overflows |= c->all->set_keys_max && c->keys.n > c->all->set_keys_max;
}

/* Finishes the collector and returns a stream of the keys that were collected at least `least`
 * times. Returns NULL, which stands for all keys, if the set did not fit in memory. */
static struct key_stream *end_set(struct collector *c, uint32_t least)
{
    struct key_stream *s = c->overflows ? NULL : make_stream(c->all, STREAM_SET);
    struct bytes_view *keys = c->keys.items;
    uint32_t n = 0, times = 0;
    if (s && c->keys.n > 1)
        sort_stable(keys, c->keys.n, sizeof *keys, compare_keys, NULL, compute_over);
    for (uint32_t i = 0; s && i < c->keys.n; i++) {
        times = i && view_equal(&keys[i], &keys[i - 1]) ? times + 1 : 1;
        if (times == least)
            keys[n++] = keys[i];
    }
    if (s) {
        s->keys = arena_array(&c->all->arena, struct bytes_view, n + 1);
        for (s->n = 0; s->n < n; s->n++)
            s->keys[s->n] = view_copy(&c->all->arena, view_data(&keys[s->n]), keys[s->n].len);
        s->is_last = true;
    }
    c->all->loose |= !s;
    arena_done(&c->arena);
    return s;
}

static int collect_stream(struct collector *c, struct key_stream *s, struct err *err)
{
    const struct bytes_view *key = NULL;
    int rc = 0;
    c->overflows |= !s;
    while (!rc && !c->overflows && !(rc = key_stream_next(s, &key, err)) && key) {
        collect(c, key);
        rc = compute_check(1, err);
    }
    return rc;
}

int key_stream_unite(struct key_streams *all, struct key_stream **parts, uint32_t n,
                     struct key_stream **out, struct err *err)
{
    struct collector c;
    int rc = 0;
    if (n == 1) {
        *out = parts[0];
        return 0;
    }
    begin_set(&c, all);
    for (uint32_t i = 0; i < n; i++)
        c.overflows |= !parts[i];
    for (uint32_t i = 0; i < n && !rc; i++)
        rc = collect_stream(&c, parts[i], err);
    *out = end_set(&c, 1);
    return rc;
}

int key_stream_of_rows(struct key_streams *all, struct op *rows,
                       const struct plan_key_part *const *parts, struct key_stream **out,
                       struct err *err)
{
    struct collector c;
    struct buf key = {0};
    struct batch *b = NULL;
    int rc = 0;
    begin_set(&c, all);
    while (!rc && !c.overflows && !(rc = op_next(rows, BATCH_ROWS, &b, err)) && b) {
        for (uint32_t k = 0; k < b->n_cols; k++)
            vec_flatten(&b->cols[k], b->sel, b->n_sel, b->arena);
        for (uint32_t i = 0; !rc && i < batch_count(b); i++) {
            buf_reset(&key);
            for (uint32_t k = 0; !rc && k < b->n_cols; k++) {
                struct datum value = vec_datum(&b->cols[k], batch_row(b, i));
                rc = key_put(&key, parts[k], &value, err);
            }
            struct bytes_view view = view_of(key.data, (uint32_t)key.len);
            collect(&c, &view);
        }
        batch_destroy(b);
    }
    buf_done(&key);
    *out = end_set(&c, 1);
    return rc;
}

/* A client can write any bytes as a tid, but the storage layer expects keys in their one valid
 * encoding. */
static bool is_table_key(const struct kv_schema *table, const uint8_t *key, uint32_t len,
                         struct arena *arena)
{
    const uint8_t *at = key;
    struct buf encoded = {0};
    bool is_valid = true;
    for (uint32_t i = 0; is_valid && i < table->n_key; i++) {
        struct key_part part = {.kind = table->columns[table->key[i].column].kind,
                                .desc = table->key[i].desc,
                                .nulls_first = table->key[i].nulls_first};
        struct datum value;
        is_valid = key_decode(&at, key + len, &part, &value, arena) && !value.null;
        if (is_valid)
            key_append(&encoded, &part, &value);
    }
    is_valid = is_valid && key_compare(encoded.data, encoded.len, key, len) == 0;
    buf_done(&encoded);
    return is_valid;
}

static void collect_ctid(struct collector *c, const struct kv_schema *table,
                         const struct datum *ctid)
{
    enum { PREFIX_BYTES = sizeof TID_FIRST - 1 };
    if (ctid->null || ctid->u.bytes.len <= PREFIX_BYTES)
        return;
    const uint8_t *bytes = view_data(&ctid->u.bytes);
    struct bytes_view key = view_of(bytes + PREFIX_BYTES, ctid->u.bytes.len - PREFIX_BYTES);
    if (memcmp(bytes, TID_FIRST, PREFIX_BYTES) == 0 &&
        is_table_key(table, view_data(&key), key.len, &c->arena))
        collect(c, &key);
}

int key_stream_of_ctids(struct key_streams *all, const struct kv_schema *table,
                        const struct datum *value, bool is_array, struct key_stream **out,
                        struct err *err)
{
    struct collector c;
    struct array items;
    struct datum item;
    bool has_items = is_array && !value->null;
    if (has_items && bug_if(!array_open(&value->u.bytes, &items), err))
        return err->code;
    int rc = 0;
    begin_set(&c, all);
    if (!is_array)
        collect_ctid(&c, table, value);
    while (has_items && !rc && !c.overflows && array_next(&items, &item)) {
        collect_ctid(&c, table, &item);
        rc = compute_check(1, err);
    }
    *out = end_set(&c, 1);
    return rc;
}

/* ---- searches over items ---- */

/* `key` is a scratch buffer. */
static struct kv_span make_span(const struct item_source *from, const struct item_search *leaf,
                                struct buf *key)
{
    struct kv_span span = {0};
    uint32_t open = leaf->kind == ITEM_SPAN ? ITEM_KEY_END_BYTES : 0;
    buf_reset(key);
    item_key_put(key, from->key_number, &leaf->low);
    span.start = arena_memdup(&from->all->arena, key->data, key->len);
    span.start_len = (uint32_t)key->len;
    buf_reset(key);
    item_key_put(key, from->key_number, open ? &leaf->high : &leaf->low);
    key->len -= open;
    (void)key_prefix_end(key);
    span.end = arena_memdup(&from->all->arena, key->data, key->len);
    span.end_len = (uint32_t)key->len;
    return span;
}

static int compare_spans(const void *a, const void *b, void *ctx)
{
    const struct kv_span *x = a, *y = b;
    return key_compare(x->start, x->start_len, y->start, y->start_len);
}

/* Sorts the spans, drops empty ones and merges those that overlap. Returns the number left. */
static uint32_t merge_spans(struct kv_span *spans, uint32_t n)
{
    uint32_t kept = 0;
    sort_stable(spans, n, sizeof *spans, compare_spans, NULL, compute_over);
    for (uint32_t i = 0; i < n; i++) {
        struct kv_span *last = kept ? &spans[kept - 1] : NULL, next = spans[i];
        if (key_compare(next.start, next.start_len, next.end, next.end_len) >= 0)
            continue;
        if (!last || key_compare(last->end, last->end_len, next.start, next.start_len) <= 0) {
            spans[kept++] = next;
        } else if (key_compare(last->end, last->end_len, next.end, next.end_len) < 0) {
            last->end = next.end;
            last->end_len = next.end_len;
        }
    }
    return kept;
}

int key_stream_visit(const struct item_source *from, struct item_search *const *leaves, uint32_t n,
                     uint32_t entries_max, key_stream_visitor *visit, void *ctx, struct err *err)
{
    struct kv_span *spans = arena_array(&from->all->arena, struct kv_span, n + 1);
    struct buf key = {0};
    item_key_put(&key, from->key_number, &(struct bytes_view){0});
    uint32_t around = (uint32_t)key.len; /* The bytes before and after an item. */
    for (uint32_t i = 0; i < n; i++) {
        spans[i] = make_span(from, leaves[i], &key);
        compute_tick(2);
    }
    buf_done(&key);
    struct kv_scan_spec spec = {.schema = from->index,
                                .spans = spans,
                                .n_spans = merge_spans(spans, n),
                                .with_key = true,
                                .limit_hint = entries_max};
    struct kv_scan *scan;
    struct batch *b = NULL;
    uint64_t left = entries_max ? entries_max : UINT64_MAX;
    int rc = spec.n_spans ? open_entries(from->all, &spec, &scan, err) : 0;
    if (rc || !spec.n_spans)
        return rc;
    while (left &&
           !(rc = kv_scan_next(from->all->x->env.task, scan,
                               left < BATCH_ROWS ? (uint32_t)left : BATCH_ROWS, &b, err)) &&
           b) {
        vec_flatten(&b->cols[0], b->sel, b->n_sel, b->arena);
        for (uint32_t i = 0; left && i < batch_count(b); i++) {
            const struct bytes_view *entry =
                (const struct bytes_view *)b->cols[0].data + batch_row(b, i);
            struct bytes_view row = item_key_row(entry);
            uint32_t len = entry->len - row.len > around ? entry->len - row.len - around : 0;
            struct bytes_view item = view_of(view_data(entry) + around - ITEM_KEY_END_BYTES, len);
            left = visit(ctx, &item, &row) ? left - 1 : 0;
        }
        batch_destroy(b);
    }
    close_entries(from->all, scan);
    return rc;
}

static bool collect_entry(void *ctx, const struct bytes_view *item, const struct bytes_view *row)
{
    struct collector *c = ctx;
    if (!c->filter || c->filter->accepts(c->filter, view_data(item), item->len))
        collect(c, row);
    return !c->overflows;
}

static int search_items(const struct item_source *from, const struct item_search *search,
                        struct key_stream **out, struct err *err);

/* Creates a stream of the keys that an ITEM_OR finds. All single items and item ranges among its
 * parts are read with one scan. */
static int search_any(const struct item_source *from, const struct item_search *search,
                      struct key_stream **out, struct err *err)
{
    struct collector c;
    struct key_streams *all = from->all;
    uint32_t n_leaves = 0;
    int rc = 0;
    begin_set(&c, all);
    c.filter = search->filter;
    struct item_search **leaves =
        arena_array(&all->arena, struct item_search *, search->n_parts + 1);
    for (uint32_t i = 0; i < search->n_parts && !rc && !c.overflows; i++) {
        struct key_stream *part = NULL;
        if (search->parts[i]->kind == ITEM_ONE || search->parts[i]->kind == ITEM_SPAN)
            leaves[n_leaves++] = search->parts[i];
        else if (!(rc = search_items(from, search->parts[i], &part, err)))
            rc = collect_stream(&c, part, err);
        compute_tick(1);
    }
    /* Without a filter, this many entries overflow the set. */
    bool is_limited = all->set_keys_max && all->set_keys_max < BATCH_ROWS && !c.filter;
    if (!rc && !c.overflows)
        rc = key_stream_visit(from, leaves, n_leaves,
                              is_limited ? (uint32_t)all->set_keys_max + 1 : 0, collect_entry, &c,
                              err);
    *out = end_set(&c, search->least);
    return rc;
}

static int search_span(const struct item_source *from, struct item_search span,
                       struct key_stream **out, struct err *err)
{
    struct item_search *part = &span,
                       any = {.kind = ITEM_OR, .least = 1, .n_parts = 1, .parts = &part};
    return search_any(from, &any, out, err);
}

/* Returns true if an OR search has only a few single index items (such as words). Their key streams
 * are then merged while they are read instead of being collected first, so that an enclosing
 * intersection can skip ahead in them. */
static bool is_merged(const struct item_search *search)
{
    bool merged = search->least == 1 && search->n_parts &&
                  search->n_parts <= OPTIMIZATION(inverted_union_parts);
    for (uint32_t i = 0; merged && i < search->n_parts; i++)
        merged = search->parts[i]->kind == ITEM_ONE;
    return merged;
}

static int search_merged(const struct item_source *from, const struct item_search *search,
                         struct key_stream **out, struct err *err)
{
    struct key_stream *s = *out = make_stream(from->all, STREAM_UNION);
    s->parts = arena_array(&from->all->arena, struct key_stream *, search->n_parts);
    for (; s->n_parts < search->n_parts; s->n_parts++)
        if (search_items(from, search->parts[s->n_parts], &s->parts[s->n_parts], err))
            return err->code;
    take_least(s);
    return 0;
}

static int search_all(const struct item_source *from, const struct item_search *search,
                      struct key_stream **out, struct err *err)
{
    uint32_t most = search->n_parts < PARTS_SEEN_MAX ? search->n_parts : PARTS_SEEN_MAX, n = 0;
    struct key_stream **parts = arena_array(&from->all->arena, struct key_stream *, most + 1);
    int rc = 0;
    while (!rc && n < most && !(n && key_stream_has_few(parts[n - 1]))) {
        rc =
            search_items(from, search->parts[(uint64_t)n * search->n_parts / most], &parts[n], err);
        n++;
    }
    from->all->loose |= n < search->n_parts;
    return rc ? rc : key_stream_intersect(from->all, parts, n, out, err);
}

static int search_items(const struct item_source *from, const struct item_search *search,
                        struct key_stream **out, struct err *err)
{
    switch ((enum item_search_kind)search->kind) {
    case ITEM_ONE:
        *out = make_stream(from->all, STREAM_ITEM);
        (*out)->index = from->index;
        item_key_put(&(*out)->item, from->key_number, &search->low);
        return read_page(*out, &(struct bytes_view){0}, false, err);
    case ITEM_SPAN:
        return search_span(from, *search, out, err);
    case ITEM_OR:
        if (is_merged(search))
            return search_merged(from, search, out, err);
        return search_any(from, search, out, err);
    case ITEM_AND:
        return search_all(from, search, out, err);
    default:
        from->all->loose = true;
        *out = NULL;
        return 0;
    }
}

int key_stream_of_items(struct key_streams *all, const struct kv_schema *index, uint8_t key_number,
                        const struct item_search *search, struct key_stream **out, struct err *err)
{
    return search_items(&(struct item_source){all, index, key_number}, search, out, err);
}
