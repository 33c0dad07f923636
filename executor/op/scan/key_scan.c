/* key_scan.c: the KEY_SCAN operator, which fetches a table's rows by the keys that index searches
 * return (executor/key_stream.h). It is similar to PostgreSQL's bitmap heap scan. */
#include "base/config/optimization.h"
#include "base/runtime/compute.h"
#include "executor/key_ranges.h"
#include "executor/key_stream.h"
#include "types/index/index_class.h"
#include "types/type/array.h"

struct search {
    const struct plan_search *plan;
    struct program operand, distance;
    struct search *parts;
};

struct key_scan_op {
    struct op op;
    const struct plan_key_scan *plan;
    const struct plan_key_part **key;
    struct search search;
    struct program recheck;
    struct key_streams streams;
    struct key_stream *keys; /* The keys of the rows to fetch, or NULL to read the whole table. */
    bool searched, has_more;
    uint32_t n_wanted;
    struct arena arena; /* Memory for the current storage request. */
    struct kv_scan_spec spec;
    struct key_ranges near;
    bool by_runs;
    struct kv_scan *scan;
};

/* ---- searching ---- */

static int search_each(const struct item_support *way, struct item_condition c,
                       struct item_search **out, struct err *err)
{
    struct array a;
    struct bytes_view bytes = c.operand.u.bytes;
    uint32_t n = 0;
    if (bug_if(!array_open(&bytes, &a), err))
        return err->code;
    struct item_search **parts = arena_array(c.arena, struct item_search *, a.n + 1);
    int rc = 0;
    c.type = array_element_type(c.type);
    while (!rc && array_next(&a, &c.operand))
        rc = c.operand.null ? compute_check(1, err) : way->search(&c, &parts[n++], err);
    if (!rc)
        *out = item_search_join(c.arena, ITEM_OR, parts, n);
    return rc;
}

static int search_items(struct key_scan_op *k, struct search *s, struct key_stream **out,
                        struct err *err)
{
    struct exec *x = k->op.x;
    const struct item_support *way = item_support_of(s->plan->class_oid);
    struct item_search *items = NULL;
    struct item_condition c = {.oper = plan_str(&x->plan->plan, s->plan->oper),
                               .type = s->plan->operand_type,
                               .host = x->env.host,
                               .arena = &k->streams.arena};
    int rc = program_scalar(x, &s->operand, c.arena, &c.operand, err);
    struct datum distance = {0};
    if (!rc && s->plan->distance)
        rc = program_scalar(x, &s->distance, c.arena, &distance, err);
    c.distance = distance.u.f64;
    if (!rc && (c.operand.null || distance.null))
        items = item_search_join(c.arena, ITEM_OR, NULL, 0);
    else if (!rc)
        rc = s->plan->each ? search_each(way, c, &items, err) : way->search(&c, &items, err);
    /* The index cannot evaluate this condition. Read all rows and let the recheck decide, which
     * raises any error only if a row is actually tested. */
    if (rc || !items) {
        err_clear(err);
        k->streams.loose = true;
        *out = NULL;
        return task_check(x->env.task, err);
    }
    k->streams.loose |= !items->exact;
    return key_stream_of_items(&k->streams, x->plan->schemas[s->plan->schema], s->plan->key, items,
                               out, err);
}

static int search_ctids(struct key_scan_op *k, struct search *s, struct key_stream **out,
                        struct err *err)
{
    struct datum value;
    if (program_scalar(k->op.x, &s->operand, &k->streams.arena, &value, err))
        return err->code;
    return key_stream_of_ctids(&k->streams, k->spec.schema, &value, s->plan->each, out, err);
}

static int run_search(struct key_scan_op *k, struct search *s, struct key_stream **out,
                      struct err *err)
{
    if (s->plan->kind == PLAN_SEARCH_ITEMS)
        return search_items(k, s, out, err);
    if (s->plan->kind == PLAN_SEARCH_CTID)
        return search_ctids(k, s, out, err);
    uint32_t n = s->plan->parts.n;
    struct key_stream **parts = arena_array(&k->streams.arena, struct key_stream *, n + 1);
    int rc = 0;
    bool is_narrow = false;
    uint64_t set_keys_max = k->streams.set_keys_max;
    /* Equalities run first, because a short result makes the other searches needless. */
    for (uint32_t step = 0; step < 2 * n && !rc && !is_narrow; step++) {
        uint32_t i = step % n;
        const struct plan_search *part = s->parts[i].plan;
        bool is_equality = part->kind == PLAN_SEARCH_ITEMS &&
                           strcmp(plan_str(&k->op.x->plan->plan, part->oper), "=") == 0;
        if (is_equality != (step < n))
            continue;
        rc = run_search(k, &s->parts[i], &parts[i], err);
        if (rc || s->plan->kind != PLAN_SEARCH_AND)
            continue;
        is_narrow = key_stream_has_few(parts[i]);
        key_streams_limit_sets(&k->streams, parts[i]);
    }
    k->streams.set_keys_max = set_keys_max;
    if (rc)
        return rc;
    return s->plan->kind == PLAN_SEARCH_AND ? key_stream_intersect(&k->streams, parts, n, out, err)
                                            : key_stream_unite(&k->streams, parts, n, out, err);
}

static int find_keys(struct key_scan_op *k, struct err *err)
{
    struct key_stream **parts = arena_array(&k->streams.arena, struct key_stream *, 2);
    uint32_t n = 0;
    int rc = k->search.plan ? run_search(k, &k->search, &parts[n++], err) : 0;
    if (!rc && k->op.child[0])
        rc = key_stream_of_rows(&k->streams, k->op.child[0], k->key, &parts[n++], err);
    k->searched = k->has_more = true;
    k->n_wanted = (uint32_t)OPTIMIZATION(key_scan_first_keys);
    if (k->op.rows_expected && k->op.rows_expected < k->n_wanted / 2)
        k->n_wanted = 2 * k->op.rows_expected;
    if (!rc)
        rc = k->plan->intersects ? key_stream_intersect(&k->streams, parts, n, &k->keys, err)
                                 : key_stream_unite(&k->streams, parts, n, &k->keys, err);
    return rc ? rc : compute_check(0, err); /* A cancellation may have left the keys unsorted. */
}

/* ---- fetching the rows ---- */

static int take_keys(struct key_scan_op *k, struct err *err)
{
    struct kv_span *spans = arena_array(&k->arena, struct kv_span, k->n_wanted);
    const struct bytes_view *key = NULL;
    int rc = 0;
    k->spec.spans = spans;
    while (k->spec.n_spans < k->n_wanted && !(rc = key_stream_next(k->keys, &key, err)) && key)
        spans[k->spec.n_spans++] =
            (struct kv_span){.start = arena_memdup(&k->arena, view_data(key), key->len),
                             .start_len = key->len,
                             .point = true};
    k->has_more = key != NULL;
    k->n_wanted = k->n_wanted * 4 < BATCH_ROWS ? k->n_wanted * 4 : BATCH_ROWS;
    return rc;
}

static int ask_for_rows(struct key_scan_op *k, struct err *err)
{
    struct exec *x = k->op.x;
    arena_reset(&k->arena);
    k->spec.spans = NULL;
    k->spec.n_spans = 0;
    k->has_more = false;
    int rc = k->keys ? take_keys(k, err) : 0;
    if (rc || (k->keys && k->spec.n_spans == 0))
        return rc;
    k->by_runs =
        x->read.isolation != KV_SERIALIZABLE && key_ranges_init(&k->near, &k->spec, &k->arena);
    return kv_scan_open(x->env.task, x->env.kv, x->env.txn, &x->read,
                        k->by_runs ? &k->near.spec : &k->spec, &k->scan, err);
}

static void close_request(struct key_scan_op *k)
{
    struct kv_scan_stats stats;
    if (!k->scan)
        return;
    kv_scan_stats_get(k->scan, &stats);
    k->op.actual.scanned += stats.rows_out;
    k->op.actual.blocks_read += stats.blocks_read;
    k->op.actual.blocks_from_disk += stats.blocks_from_disk;
    k->op.actual.values_decoded += stats.values_decoded;
    k->op.actual.remote_requests += stats.remote_requests;
    k->op.actual.network_bytes += stats.remote_bytes;
    kv_scan_close(k->op.x->env.task, k->scan);
    k->scan = NULL;
}

static void recheck_rows(struct key_scan_op *k, struct batch *rows, struct err *err)
{
    uint32_t n_seen;
    if (k->recheck.exec && k->streams.loose &&
        program_filter(k->op.x, &k->recheck, rows, BATCH_ROWS, &n_seen, err))
        op_fail_later(&k->op, err);
}

static int next_key_scan(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct key_scan_op *k = (struct key_scan_op *)op;
    int rc = k->searched ? 0 : find_keys(k, err);
    while (!rc && !*out && (k->scan || k->has_more)) {
        if (!k->scan)
            rc = ask_for_rows(k, err);
        else if (!(rc = kv_scan_next(op->x->env.task, k->scan, BATCH_ROWS, out, err)) && !*out)
            close_request(k);
    }
    if (rc || !*out)
        return rc;
    if (k->by_runs)
        key_ranges_filter_batch(&k->near, *out);
    *out = batch_charged(op->x, *out);
    if (batch_count(*out))
        recheck_rows(k, *out, err);
    return 0;
}

static void rewind_key_scan(struct op *op)
{
    struct key_scan_op *k = (struct key_scan_op *)op;
    close_request(k);
    key_streams_done(&k->streams);
    k->searched = false;
}

static void close_key_scan(struct op *op)
{
    rewind_key_scan(op);
    arena_done(&((struct key_scan_op *)op)->arena);
}

static const struct op_vtable key_scan_vtable = {
    .next = next_key_scan, .rewind = rewind_key_scan, .close = close_key_scan};

/* Opens the programs of a search tree. The recursion is safe because the planner limits the depth
 * of the tree. */
static int open_search(struct exec *x, plan_off at, struct search *out, struct err *err)
{
    const struct plan *bytes = &x->plan->plan;
    out->plan = plan_at(bytes, at, struct plan_search);
    out->parts = op_alloc(x, sizeof *out->parts * (out->plan->parts.n + 1));
    int rc = program_open(x, out->plan->operand, &out->operand, err);
    if (!rc)
        rc = program_open(x, out->plan->distance, &out->distance, err);
    for (uint32_t i = 0; i < out->plan->parts.n && !rc; i++)
        rc = open_search(x, plan_list_get(bytes, out->plan->parts, i), &out->parts[i], err);
    return rc;
}

int op_plan_key_scan(struct exec *x, const struct plan_key_scan *plan, struct op **out,
                     struct err *err)
{
    const struct plan *bytes = &x->plan->plan;
    if (!x->env.txn)
        return err_set(err, ERR_INTERNAL_ERROR, "a plan fragment cannot run a key set scan");
    int rc = op_new(x, &plan->op, sizeof(struct key_scan_op), &key_scan_vtable, out, err);
    if (rc)
        return rc;
    struct key_scan_op *k = (struct key_scan_op *)*out;
    k->plan = plan;
    key_streams_init(&k->streams, x, &x->read, &k->op.actual);
    arena_init(&k->arena, x->env.account);
    k->key = arena_array(&x->arena, const struct plan_key_part *, plan->key.n + 1);
    for (uint32_t i = 0; i < plan->key.n; i++)
        k->key[i] = plan_at(bytes, plan_list_get(bytes, plan->key, i), struct plan_key_part);
    k->spec = (struct kv_scan_spec){
        .schema = x->plan->schemas[plan->schema],
        .column_ids = plan->columns.n ? plan_at(bytes, plan->columns.at, uint32_t) : NULL,
        .n_columns = (uint16_t)plan->columns.n,
        .with_key = plan->with_key};
    rc = program_open(x, plan->recheck, &k->recheck, err);
    op_runs(&k->op, &k->recheck);
    return rc || !plan->search ? rc : open_search(x, plan->search, &k->search, err);
}
