#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/mem_tag.h"
#include "base/runtime/scan_memory.h"
#include "storage/kv_commit_ticket.h"
#include "storage/lsm/lsm_scan_summary.h"
#include "storage/tablet/store_requests.h"
#include "storage/txn/entry/txn_batch.h"
#include "storage/txn/gateway/kv_first_scan.h"
#include "storage/txn/gateway/kv_follower_int.h"
#include "storage/txn/gateway/kv_pieces.h"
#include "storage/txn/gateway/kv_scan.h"
#include "storage/txn/leader/serve/txn_scan_list.h"
#include "storage/txn/leader/txn_leader.h"
#include "storage/txn/route/nearest_replica.h"
#include "storage/txn/route/txn_buffer.h"

static void note_retry(struct kv_stream *s, uint8_t retry)
{
    if (s->scan->txn)
        kv_txn_fail(s->scan->txn, retry);
}

/* ---- where this node leads ------------------------------------------------------------------ */

struct local_open {
    struct kv_stream *stream;
    struct txn_group *g;
    struct kv_read read;
    struct txn_call writes; /* Its body, if any, has the buffered writes that the scan must see. */
    struct txn_result result;
    struct err *err;
    int code;
};

static void run_local_open(struct task *task, void *arg)
{
    struct local_open *o = arg;
    struct kv_stream *s = o->stream;
    const struct kv_span *first = s->spec.spans;
    if (o->writes.body_len) {
        o->code = o->g->kv->serve(task, o->g, &o->writes, &o->result, o->err);
        if (o->code || o->result.status != TXN_OK)
            return;
    }
    if (!s->limit && !first->point && !first->start_len && !first->end)
        txn_wait_for_ingestion(task, o->g, s->spec.schema->id, s->spec.shard, &s->scan->read);
    o->code = txn_scan_open(task, o->g, &o->read, &s->spec, &s->local, &o->result, o->err);
    if (lsm_is_unreadable(o->code) && group_pass_on(task, o->g->group)) {
        o->code = 0;
        o->result.status = TXN_ELSEWHERE;
    }
}

/* Opens the scan on this core if R24 allows that, and otherwise on the group's. */
static void open_on_any_core(struct task *task, struct local_open *o)
{
    struct kv_stream *s = o->stream;
    struct kv *kv = s->scan->kv;
    struct buf body = {0};
    bool needs_writes = txn_buffer_has_table(kv, &o->writes, s->spec.schema->id);
    uint64_t last_write = needs_writes ? txn_buffer_attach(kv, &o->writes, &body) : 0;
    if (txn_group_is_here(o->g)) {
        run_local_open(task, o);
    } else if (needs_writes ||
               txn_scan_open(task, o->g, &o->read, &s->spec, &s->local, &o->result, o->err) ||
               o->result.status != TXN_OK) {
        err_clear(o->err); /* The group's core meets the error again, and knows the remedy. */
        core_call_cancelable(task, store_group_core(kv->store, s->group), task->cls, run_local_open,
                             o);
    }
    if (needs_writes && s->local)
        txn_buffer_acknowledge(kv, &o->writes, last_write, o->result.lock_epoch);
    buf_done(&body);
}

/* Returns whether the scan is a reason for this node to keep the leadership. The fragments of other
 * nodes run here only because the leader does. Their full scans gain from spread leaders, but their
 * reads of a key range are cheaper at the gateway. */
static bool counts_as_request(const struct kv_stream *s)
{
    const struct kv_txn_id *txn = &s->scan->read.txn;
    const struct kv_span *first = s->spec.spans;
    bool is_bounded = first->point || (first->start_len && first->end);
    return !(txn->number & KV_TXN_FOR_OTHER_NODE) &&
           (txn->gateway == s->scan->kv->self || !is_bounded);
}

/* *opened false: not led here (any more). */
static int open_local(struct task *task, struct kv_stream *s, bool *opened, struct err *err)
{
    struct kv *kv = s->scan->kv;
    struct txn_group *g = txn_local_group(kv, s->group);
    int code = kv_stream_open_follower(task, s, err);
    *opened = s->local != NULL;
    if (code || *opened)
        return code;
    if (!g || !g->leading || !OPTIMIZATION(local_scan))
        return 0;
    if (counts_as_request(s))
        store_count_request(kv->store, s->group);
    struct err failure;
    struct local_open o = {.stream = s,
                           .err = &failure,
                           .g = g,
                           .read = kv_stream_read(s),
                           .writes = {.op = TXN_OP_OPEN,
                                      .class_ = s->scan->read.class_,
                                      .group = s->group,
                                      .txn = s->scan->read.txn,
                                      .deadline_ns = s->scan->read.deadline_ns}};
    err_clear(&failure);
    open_on_any_core(task, &o);
    buf_done(&o.result.body);
    if (o.code) {
        note_retry(s, o.result.retry);
        if (err)
            *err = failure;
        return o.code;
    }
    *opened = o.result.status == TXN_OK;
    return 0;
}

static void close_local(struct kv_stream *s)
{
    uint64_t rows_out = s->scan->stats.rows_out; /* kv_scan_next has counted them already. */
    txn_scan_stats_add(s->local, &s->scan->stats);
    s->scan->stats.rows_out = rows_out;
    txn_scan_close(s->local);
    s->local = NULL;
}

struct passing {
    struct txn_group *g;
    bool passed;
};

static void run_passing(struct task *task, void *arg)
{
    struct passing *p = arg;
    p->passed = group_pass_on(task, p->g->group);
}

/* What cannot be read here is read where a whole copy is: the same rows in the same order, so those
 * already given are left out. */
static bool leave_damaged(struct task *task, struct kv_stream *s)
{
    struct kv *kv = s->scan->kv;
    struct passing p = {.g = txn_local_group(kv, s->group)};
    struct core *core = store_group_core(kv->store, s->group);
    if (core == task_core(task))
        run_passing(task, &p);
    else
        core_call_cancelable(task, core, task->cls, run_passing, &p);
    if (!p.passed)
        return false;
    close_local(s);
    s->skip = s->given;
    return true;
}

/* The rows that a summary leaves out count as given, so that another replica can take over. */
static int read_local(struct task *task, struct kv_stream *s, uint32_t rows_max, struct batch **out,
                      enum kv_retry *retry, struct err *err)
{
    bool may_summarize = s->scan->may_summarize && txn_scan_may_split(s->local);
    if (may_summarize)
        lsm_scan_allow_summaries(txn_scan_tablet(s->local));
    int code = txn_scan_next(task, s->local, rows_max, out, retry, err);
    if (code || !*out)
        return code;

    uint64_t omitted = may_summarize ? lsm_scan_take_omitted_rows(txn_scan_tablet(s->local)) : 0;
    s->scan->omitted_rows += omitted;
    s->given += batch_count(*out) + omitted;
    return 0;
}

static int next_local(struct task *task, struct kv_stream *s, uint32_t rows_max, struct batch **out,
                      bool *left, struct err *err)
{
    enum kv_retry retry;
    if (txn_scan_is_partial(s->local)) {
        uint32_t rows_left = s->spec.rows_wanted - (uint32_t)s->given;
        *left = !rows_left;
        if (*left) { /* The limit was only a hint. The rest is read by requests. */
            close_local(s);
            s->skip = s->given;
            s->limit = s->spec.rows_wanted = 0;
            return 0;
        }
        rows_max = rows_left < rows_max ? rows_left : rows_max;
    }
    int code = read_local(task, s, rows_max, out, &retry, err);
    *left = lsm_is_unreadable(code) && leave_damaged(task, s);
    if (*left)
        return 0;
    if (code)
        note_retry(s, (uint8_t)retry);
    else if (!*out)
        s->done = true;
    return code;
}

/* ---- elsewhere ------------------------------------------------------------------------------ */

/* The spans behind the last row of an answer. */
static void go_on_behind(struct kv_stream *s, const struct txn_scan_answer *a)
{
    uint32_t skip = a->resume_span;
    assert(!s->fetching); /* its request has the spans in hand */
    if (a->resume_key_len == 0 && skip == 0 && a->n_batches == 0)
        return; /* nothing came: from the same place again */
    struct kv_span *span = &s->spans[skip];
    if (span->point) {
        skip++;
    } else if (s->spec.reverse) {
        uint8_t *end = arena_alloc(&s->scan->arena, a->resume_key_len + 1u);
        memcpy(end, a->resume_key, a->resume_key_len);
        span->end = end;
        span->end_len = a->resume_key_len;
    } else {
        uint8_t *start = arena_alloc(&s->scan->arena, a->resume_key_len + 1u);
        memcpy(start, a->resume_key, a->resume_key_len);
        start[a->resume_key_len] = 0; /* the smallest key behind it */
        span->start = start;
        span->start_len = a->resume_key_len + 1;
    }
    if (s->spec.reverse && !span->point) {
        /* Descending: later spans are done, earlier ones are still to come. */
        s->spec.n_spans = skip + 1;
        return;
    }
    s->spans += skip;
    s->first += skip;
    s->spec.spans = s->spans;
    s->spec.n_spans -= skip;
    if (!s->spec.n_spans)
        s->done = true;
}

static uint32_t count_rows_max(const struct kv_stream *s)
{
    return s->limit && s->limit < UINT32_MAX ? (uint32_t)s->limit : s->spec.rows_wanted;
}

/* Sets how many bytes of long values the next answer may have in one batch. All remote streams of a
 * scan hold an answer at the same time. */
static void set_grant(struct kv_stream *s, uint64_t wanted_bytes)
{
    uint64_t bytes = 2 * scan_memory_allowance(s->scan->n_streams + s->scan->piece_count - 1);
    uint64_t most = (uint64_t)OPTIMIZATION(scan_grant_bytes);
    s->spec.granted_bytes = (bytes < most ? bytes : most) + wanted_bytes;
}

static void encode_request(const struct kv_stream *s, struct buf *out)
{
    struct kv_read read = kv_stream_read(s);
    txn_scan_request_encode(&read, &s->spec, count_rows_max(s), out);
}

static int send_request(struct task *task, const struct kv_stream *s, uint16_t flags,
                        struct buf *take_request, struct txn_result *result, struct err *err)
{
    struct txn_call call = {
        .op = TXN_OP_SCAN,
        .flags = flags,
        .class_ = s->scan->read.class_,
        .group = s->group,
        .txn = s->scan->read.txn,
        .deadline_ns = s->scan->read.deadline_ns,
        .body = take_request->data,
        .body_len = take_request->len,
    };
    node_id nearest = flags ? 0 : kv_stream_find_nearest(s);
    int code = nearest && nearest_replica_send(task, s->scan->kv, nearest, call, result)
                   ? 0
                   : txn_send(task, s->scan->kv, &call, true, result, err);
    s->scan->stats.remote_requests++;
    s->scan->stats.remote_bytes += take_request->len;
    buf_done(take_request);
    return code;
}

/* The streams of one group that share their first request (R23). The first of them sends it, and is
 * also the first to be closed. */
struct kv_scan_list {
    struct kv_stream *streams[TXN_SCAN_LIST_MAX];
    uint32_t count;
    bool is_answered;
    struct wait_queue answered;
    const struct err *err; /* The first stream's error if the request has failed, or NULL. */
    uint8_t retry;
};

static void send_list(struct task *task, struct kv_scan_list *list, struct err *err)
{
    const struct kv_stream *first = list->streams[0];
    struct txn_result result = {0};
    struct buf request = {0};
    for (uint32_t i = 0; i < list->count; i++) {
        struct kv_stream *s = list->streams[i];
        set_grant(s, 0);
        size_t begun = buf_begin_sized(&request);
        encode_request(s, &request);
        buf_end_sized(&request, begun);
    }
    int code = send_request(task, first, TXN_CALL_SCAN_LIST, &request, &result, err);
    struct buf_reader in = buf_reader_of(result.body.data, result.body.len);
    /* After a refusal, each stream finds out with its own request whether its keys have moved. */
    for (uint32_t i = 0; i < list->count && !code && result.status != TXN_MOVED; i++) {
        size_t len;
        const uint8_t *answer = buf_take_sized(&in, &len);
        if (in.bad)
            code = err_set(err, ERR_PROTOCOL_VIOLATION, "answer to a list of scans is malformed");
        else if (len)
            buf_put(&list->streams[i]->listed_answer, answer, len);
        task_tick(task, (uint32_t)(len / 1024));
    }
    buf_done(&result.body);
    list->err = code ? err : NULL;
    list->retry = result.retry;
    list->is_answered = true;
    wait_queue_wake_all(&list->answered);
}

/* Leaves result->body empty if the stream has to send a request of its own. */
static int take_listed_answer(struct task *task, struct kv_stream *s, struct txn_result *result,
                              struct err *err)
{
    struct kv_scan_list *list = s->list;
    s->list = NULL;
    if (s == list->streams[0])
        send_list(task, list, err);
    while (!list->is_answered)
        if (wait_queue_wait(task, &list->answered, TASK_FOREVER) == PARK_CANCELED)
            return task_cancel_error(task, err);
    if (list->err) {
        if (list->err != err)
            *err = *list->err;
        result->retry = list->retry;
        return err->code;
    }
    result->body = s->listed_answer;
    s->listed_answer = (struct buf){0};
    return 0;
}

static int send_scan(struct task *task, struct kv_stream *s, struct txn_result *result,
                     struct err *err)
{
    if (s->is_combined) {
        s->scan->stats.remote_requests++;
        return kv_first_scan_send(task, s, count_rows_max(s), result, err);
    }
    int code = s->list ? take_listed_answer(task, s, result, err) : 0;
    if (code || result->body.len)
        return code;
    struct buf request = {0};
    encode_request(s, &request);
    return send_request(task, s, 0, &request, result, err);
}

static void fetch_answer(struct task *task, struct kv_stream *s)
{
    struct kv_fetch *f = &s->next;
    struct txn_result result = {0};
    if (!f->err)
        f->err = arena_alloc(&s->scan->arena, sizeof *f->err);
    err_clear(f->err);
    uint64_t wanted_bytes = s->now.answer.wanted_bytes;
    f->code = scan_memory_reserve(task, wanted_bytes, &f->charged_bytes, f->err);
    set_grant(s, wanted_bytes);
    if (!f->code)
        f->code = send_scan(task, s, &result, f->err);
    mem_untag_buf(&result.body);
    scan_memory_set(&f->charged_bytes, result.body.len);
    f->retry = result.retry;
    s->scan->stats.remote_bytes += result.body.len;
    buf_done(&f->body);
    f->body = result.body;
    s->is_refused = !f->code && result.status == TXN_MOVED;
    if (s->is_refused)
        f->answer = (struct txn_scan_answer){0};
    else if (!f->code && !txn_scan_answer_decode(f->body.data, f->body.len, &f->answer))
        f->code = err_set(f->err, ERR_PROTOCOL_VIOLATION, "answer to a scan is malformed");
}

static void free_answer(struct kv_fetch *f)
{
    buf_done(&f->body);
    scan_memory_set(&f->charged_bytes, 0);
}

static void run_fetch(struct task *task, void *arg)
{
    fetch_answer(task, arg);
}

static void add_stats(struct kv_scan_stats *to, const struct kv_scan_stats *from)
{
    to->rows_tested += from->rows_tested;
    to->versions_seen += from->versions_seen;
    to->blocks_read += from->blocks_read;
    to->blocks_pruned += from->blocks_pruned;
    to->blocks_from_disk += from->blocks_from_disk;
    to->values_decoded += from->values_decoded;
    to->bytes_from_disk += from->bytes_from_disk;
    if (from->columns_decoded > to->columns_decoded)
        to->columns_decoded = from->columns_decoded;
}

static void start_fetch(struct task *task, struct kv_stream *s)
{
    assert(!s->fetching && !s->local && !s->done);
    s->fetching = true;
    s->fetcher = mem_alloc(sizeof *s->fetcher);
    task_group_init(s->fetcher, task_core(task));
    task_group_spawn(s->fetcher, task->cls, "kv_fetch", run_fetch, s);
}

static int await_fetcher(struct task *task, struct kv_stream *s, struct err *err)
{
    int code = task_group_wait(task, s->fetcher, err);
    free(s->fetcher);
    s->fetcher = NULL;
    s->fetching = false;
    return code;
}

/* Returns whether the stream's first answer is probably short. Long answers are better consumed one
 * by one, as they arrive. */
static bool may_join_list(const struct kv_stream *s)
{
    const struct kv_span *first = s->spec.spans;
    uint32_t rows_max = count_rows_max(s);
    bool is_short =
        (rows_max && rows_max < BATCH_ROWS) || first->point || (first->start_len && first->end);
    return OPTIMIZATION_CHOOSES(scan_lists, is_short) && !kv_stream_find_nearest(s);
}

/* Adds the stream to the list of `first`, and returns false if that is full. */
static bool join_list(struct kv_stream *first, struct kv_stream *s)
{
    if (!first->list) {
        first->list = arena_new(&s->scan->arena, struct kv_scan_list);
        first->list->streams[first->list->count++] = first;
        wait_queue_init(&first->list->answered);
    }
    if (first->list->count == TXN_SCAN_LIST_MAX)
        return false;
    s->list = first->list;
    s->list->streams[s->list->count++] = s;
    return true;
}

/* The fetchers run only when this fiber waits, so their lists are complete by then. */
void kv_streams_start(struct task *task, struct kv_scan *scan, uint32_t rows)
{
    enum { SLOTS = 256 };
    struct kv_stream *firsts[SLOTS] = {0};
    for (struct kv_stream *s = kv_scan_first_leaf(scan); s; s = kv_scan_next_leaf(s)) {
        struct txn_group *g = txn_local_group(scan->kv, s->group);
        if (s->opened || (g && g->leading) || kv_stream_prefers_follower(s))
            continue;
        s->opened = true;
        if (rows) {
            s->limit = 0;
            s->spec.rows_wanted = rows;
        }
        struct kv_stream **first = &firsts[s->group % SLOTS];
        bool has_list = *first && (*first)->group == s->group;
        if (may_join_list(s) && !(has_list && join_list(*first, s)))
            *first = s;
        start_fetch(task, s);
    }
}

/* The answer being consumed is exhausted or missing: gets the next one, and asks for the one behind
 * it. */
static int need_answer(struct task *task, struct kv_stream *s, struct err *err)
{
    if (s->fetching) {
        int code = await_fetcher(task, s, err); /* a cancel reaches the fetcher */
        s->done |= code != 0;
        if (code)
            return code;
    } else {
        fetch_answer(task, s);
    }
    struct kv_fetch spent = s->now;
    s->now = s->next;
    s->next = spent;
    s->at_batch = 0;
    s->batch_first = s->first;
    if (s->now.code) {
        s->now.answer.n_batches = 0;
        s->done = true;
        note_retry(s, s->now.retry);
        if (err)
            *err = *s->now.err;
        return s->now.code;
    }
    if (s->is_refused) {
        kv_pieces_route(s);
        return kv_scan_prepare_leaves(task, s->scan, err);
    }
    add_stats(&s->scan->stats, &s->now.answer.stats);
    if (s->now.answer.done)
        s->done = true;
    else
        go_on_behind(s, &s->now.answer);
    if (!s->done && !s->limit && !s->spec.rows_wanted && !s->now.answer.wanted_bytes)
        start_fetch(task, s);
    uint32_t growth = s->scan->merges ? 4 : 16; /* A merge has the rows of other streams too. */
    bool grows = s->spec.rows_wanted < BATCH_ROWS / growth;
    s->spec.rows_wanted = grows ? growth * s->spec.rows_wanted : 0;
    return 0;
}

static int next_remote(struct task *task, struct kv_stream *s, uint32_t rows_max,
                       struct batch **out, struct err *err)
{
    *out = NULL;
    assert(!s->local && s->at_batch <= s->now.answer.n_batches);
    while (s->at_batch == s->now.answer.n_batches) {
        if (s->pieces)
            return kv_pieces_next(task, s, rows_max, out, err);
        if (s->done && !s->fetching)
            return 0;
        int code = need_answer(task, s, err);
        if (code)
            return code;
    }
    size_t len;
    const uint8_t *bytes = buf_take_sized(&s->now.answer.batches, &len);
    s->at_batch++;
    int code = txn_batch_decode(task, bytes, len, out, err);
    if (!code)
        scan_memory_charge_batch(*out);
    if (s->at_batch == s->now.answer.n_batches)
        free_answer(&s->now);
    return code;
}

/* The first rows of a batch go. */
static void drop_first(struct batch *batch, uint32_t n)
{
    uint32_t left = batch_count(batch) - n;
    uint16_t *sel = arena_array(batch->arena, uint16_t, left);
    for (uint32_t i = 0; i < left; i++)
        sel[i] = (uint16_t)batch_row(batch, n + i);
    batch->sel = sel;
    batch->n_sel = left;
}

/* Without what a local scan gave before it got no further. */
static int next_unseen(struct task *task, struct kv_stream *s, uint32_t rows_max,
                       struct batch **out, struct err *err)
{
    int code = next_remote(task, s, rows_max, out, err);
    while (!code && *out && s->skip >= batch_count(*out)) {
        s->skip -= batch_count(*out);
        batch_destroy(*out);
        code = next_remote(task, s, rows_max, out, err);
    }
    if (!code && *out && s->skip) {
        drop_first(*out, (uint32_t)s->skip);
        s->skip = 0;
    }
    return code;
}

/* ---- of a temporary storage ---- */

static int open_temp(struct task *task, struct kv_stream *s, struct err *err)
{
    const struct txn_scan_spec *of = &s->spec;
    struct lsm_scan_spec spec = {.schema = of->schema,
                                 .column_ids = of->column_ids,
                                 .n_columns = of->n_columns,
                                 .n_tests = of->n_tests,
                                 .tests = of->tests,
                                 .spans = of->spans,
                                 .n_spans = of->n_spans,
                                 .with_key = of->with_key,
                                 .with_span = of->with_span,
                                 .reverse = of->reverse};
    struct temp_pin pin =
        temp_storage_pin(task, &s->scan->kv->temps, of->schema->id, s->scan->read.read_seq);
    return temp_scan_open(task, &s->temp, pin, &spec, err);
}

/* ---- both ----------------------------------------------------------------------------------- */

/* Ordinals of the stream's spans to those of the scan's. */
static void map_ordinals(struct kv_stream *s, struct batch *batch, uint32_t first)
{
    if (!s->spec.with_span || (!s->ordinals && !first))
        return;
    struct vec *v = &batch->cols[s->spec.n_columns + (uint32_t)s->spec.with_key];
    bool is_constant = v->form == VEC_CONST;
    if (!is_constant)
        vec_flatten(v, NULL, 0, batch->arena);
    int32_t *at = v->data;
    for (uint32_t i = 0, count = is_constant ? 1 : batch_count(batch); i < count; i++) {
        uint32_t row = is_constant ? 0 : batch_row(batch, i);
        uint32_t span = first + (uint32_t)at[row];
        at[row] = (int32_t)(s->ordinals ? s->ordinals[span] : span);
    }
}

int kv_stream_open(struct task *task, struct kv_stream *s, struct err *err)
{
    bool local;
    int code = s->opened || s->is_combined      ? 0
               : kv_is_temp(s->spec.schema->id) ? open_temp(task, s, err)
                                                : open_local(task, s, &local, err);
    s->opened = !code;
    return code;
}

int kv_stream_next(struct task *task, struct kv_stream *s, uint32_t rows_max, struct batch **out,
                   struct err *err)
{
    *out = NULL;
    int code = kv_stream_open(task, s, err);
    if (code)
        return code;
    if (kv_is_temp(s->spec.schema->id)) {
        code = s->temp.rows ? lsm_scan_next(task, s->temp.rows, rows_max, NULL, out, err) : 0;
        if (!code && *out)
            map_ordinals(s, *out, 0);
        return code;
    }
    bool left = !s->local;
    if (s->local && s->done)
        return 0;
    code = s->local ? next_local(task, s, rows_max, out, &left, err) : 0;
    if (left)
        code = next_unseen(task, s, rows_max, out, err);
    if (!code && *out) {
        map_ordinals(s, *out, s->local ? 0 : s->batch_first);
        if (s->limit)
            s->limit = s->limit > batch_count(*out) ? s->limit - batch_count(*out) : 1;
    }
    return code;
}

void kv_stream_close(struct task *task, struct kv_stream *s)
{
    if (s->fetching) {
        task_group_cancel(s->fetcher, ERR_QUERY_CANCELED,
                          "canceling statement due to user request");
        (void)!await_fetcher(task, s, NULL);
    }
    if (s->local)
        close_local(s);
    if (s->pieces)
        kv_pieces_close(task, s);
    temp_scan_close(&s->temp);
    batch_destroy(s->batch);
    buf_done(&s->listed_answer);
    free_answer(&s->now);
    free_answer(&s->next);
}
