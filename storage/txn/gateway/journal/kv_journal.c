/* kv_journal.c: merges the change journals of the groups for a reader (journal.md, J5). */
#include <assert.h>
#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/mem.h"
#include "base/mem_tag.h"
#include "base/runtime/fan_out.h"
#include "storage/txn/entry/txn_journal.h"
#include "storage/txn/gateway/kv_journal_groups.h"

enum {
    LEADER_WAIT_MS = 5000,
    IDLE_POLL_MS = 1000,
    /* Rounds of requests are this far apart, so that a reader takes a bounded share of the CPU. */
    ROUND_NS = 2000000,
    ROUND_NS_PER_GROUP = 40000,
    /* After this many rounds without progress, the pauses grow up to PAUSE_ROUNDS_MAX times. */
    QUICK_ROUNDS = 16,
    PAUSE_ROUNDS_MAX = 32,
    FULL_PAGES_MAX = 32, /* With more groups, the pages become smaller. */
    SKIP_WORK_UNITS = 4,
};

/* ---- merging ---- */

/* The journal of one group. `page.rest` has its next change sets. */
struct source {
    uint32_t group;
    struct kv_journal_response page;
    uint8_t passed[KV_JOURNAL_KEY_BYTES]; /* No change set up to this key is left in the group. */
    bool is_cut;                          /* Whether the page ends before its closed timestamp. */
};

struct kv_journal_reader {
    struct kv_core *core;
    uint32_t scope, source_count, stuck_rounds;
    struct source *sources; /* The first is the system group. */
    struct journal_group_set groups;
    bool has_new_list; /* Whether the system group has answered since the sources were chosen. */
    struct kv_journal_position position;
    hlc_time newest_ts;
    uint64_t round_ns; /* When the last round began. */
    /* The unread part of the current change set is `piece`, set.chunks and set.tail. */
    uint32_t group;
    struct txn_change_set set;
    struct buf_reader piece;
    uint64_t record_lsn;
    struct kv_journal_response chunk;
    struct buf joined; /* The bytes of a record that spans several pieces. */
    /* While backlog.fetch is set, the sources wait at backlog_end. */
    struct kv_journal_backlog backlog;
    struct kv_journal_position backlog_end;
    struct buf backlog_page;
    struct buf_reader backlog_rest;
};

/* A group that the system group's earlier answers have left out has nothing up to the position. */
static void add_source(struct kv_journal_reader *r, uint32_t group)
{
    if (journal_group_set_has(&r->groups, group))
        return;
    journal_group_set_put(&r->groups, group, true);

    r->sources = mem_resize(r->sources, (r->source_count + 1) * sizeof *r->sources);
    struct source *source = &r->sources[r->source_count++];
    *source = (struct source){.group = group, .page.rest = buf_reader_of("", 0)};
    memcpy(source->passed, r->position.key, KV_JOURNAL_KEY_BYTES);

    hlc_time reached_ts = kv_journal_position_ts(&r->position);
    if (r->newest_ts <= reached_ts)
        r->newest_ts = reached_ts + 1; /* The next round is due at once. */
}

/* Makes the sources those that the system group's last answer calls for (J13, J15). */
static void choose_sources(struct kv_journal_reader *r)
{
    struct journal_group_set needed;
    uint32_t last = kv_journal_find_needed(r->core->kv, &r->sources[0].page, r->scope,
                                           r->position.key, &needed);
    r->has_new_list = false;

    for (uint32_t i = r->source_count - 1; i > 0; i--) {
        struct source *source = &r->sources[i];
        if (journal_group_set_has(&needed, source->group))
            continue;
        journal_group_set_put(&r->groups, source->group, false);
        buf_done(&source->page.result.body);
        *source = r->sources[--r->source_count];
    }

    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group <= last; group++)
        if (journal_group_set_has(&needed, group))
            add_source(r, group);
}

struct kv_journal_reader *kv_journal_open(struct task *task, struct kv *kv, uint32_t scope,
                                          const struct kv_journal_position *from)
{
    struct kv_journal_reader *r = mem_zalloc(1, sizeof *r);
    r->core = kv_core_of(kv, task);
    r->scope = scope;
    r->position = *from;

    /* This saves a round. Only the system group can tell which tablespaces are needed. */
    for (uint32_t group = PLACE_SYSTEM_GROUP; group <= store_group_count(kv->store); group++)
        if (kv_journal_is_listed(kv, group) && !kv_journal_is_in_tablespace(kv, group))
            add_source(r, group);
    atomic_fetch_add(&r->core->journal_reader_count, 1);
    return r;
}

void kv_journal_close(struct kv_journal_reader *reader)
{
    atomic_fetch_sub(&reader->core->journal_reader_count, 1);
    for (uint32_t i = 0; i < reader->source_count; i++)
        buf_done(&reader->sources[i].page.result.body);
    buf_done(&reader->chunk.result.body);
    buf_done(&reader->joined);
    buf_done(&reader->backlog_page);
    free(reader->sources);
    free(reader);
}

static bool has_change_set(const struct source *source)
{
    return buf_reader_left(&source->page.rest) >= KV_JOURNAL_KEY_BYTES;
}

/* Returns the key up to which this source lets the reader advance. */
static const uint8_t *bound_of(const struct source *source)
{
    return has_change_set(source) ? source->page.rest.at : source->passed;
}

static void pass_closed(struct source *source)
{
    if (!has_change_set(source) && !source->is_cut &&
        source->page.closed_ts >= load_be64(source->passed))
        txn_journal_key_after(source->passed, source->page.closed_ts);
}

static int refill(struct task *task, void *arg, uint32_t index, struct err *err)
{
    struct kv_journal_reader *r = arg;
    struct source *source = &r->sources[index];
    struct buf request = {0};
    if (has_change_set(source))
        return 0;
    buf_put_u8(&request, JOURNAL_READ);
    buf_put(&request, source->passed, KV_JOURNAL_KEY_BYTES);
    buf_put_le32(&request, r->scope);
    buf_put_le32(&request, (uint32_t)OPTIMIZATION(journal_page_bytes) /
                               (1 + r->source_count / FULL_PAGES_MAX));
    source->is_cut = false;
    int code = kv_journal_ask(task, r->core->kv, source->group, &request,
                              env_mono_ns(task->env) + LEADER_WAIT_MS * TXN_MS, &source->page, err);
    if (code == ERR_QUERY_CANCELED || code == ERR_SYSTEM_ERROR) {
        err_clear(err);
        return task_check(task, err);
    }
    if (code)
        return code;
    r->has_new_list |= source->group == PLACE_SYSTEM_GROUP;
    source->is_cut = buf_take_u8(&source->page.rest);
    pass_closed(source);
    if (source->page.newest_ts > r->newest_ts)
        r->newest_ts = source->page.newest_ts;
    return 0;
}

static struct source *find_lowest(const struct kv_journal_reader *r)
{
    struct source *lowest = r->sources;
    for (uint32_t i = 1; i < r->source_count; i++)
        if (memcmp(bound_of(&r->sources[i]), bound_of(lowest), KV_JOURNAL_KEY_BYTES) < 0)
            lowest = &r->sources[i];
    return lowest;
}

/* Moves to the next change set of the backlog, or else leaves the backlog. */
static int advance_in_backlog(struct task *task, struct kv_journal_reader *r, bool *found,
                              struct err *err)
{
    if (!buf_reader_left(&r->backlog_rest)) {
        buf_done(&r->backlog_page);
        if (r->backlog.fetch(task, &r->backlog, r->position.lsn, &r->backlog_page, err))
            return err->code;
        r->backlog_rest = buf_reader_of(buf_text(&r->backlog_page), r->backlog_page.len);
        mem_tag_buf(BUDGET_STATEMENTS, &r->backlog_page);
    }

    *found = r->backlog_page.len > 0;
    if (!*found) {
        r->backlog.fetch = NULL;
        r->position = r->backlog_end;
        return 0;
    }

    struct kv_journal_position end;
    do {
        if (!kv_journal_take_export(&r->backlog_rest, &end, &r->piece) ||
            end.lsn >= r->backlog_end.lsn)
            return kv_journal_fail_malformed(err);
        task_tick(task, SKIP_WORK_UNITS);
    } while (end.lsn <= r->position.lsn);

    /* The other cluster's clock may have been ahead, and a stored position holds the floor. */
    if (memcmp(end.key, r->backlog_end.key, sizeof end.key) > 0)
        memcpy(end.key, r->backlog_end.key, sizeof end.key);
    r->position = end;
    r->set.size = KV_JOURNAL_MARGIN + buf_reader_left(&r->piece) + KV_JOURNAL_MARGIN;
    r->record_lsn = end.lsn - r->set.size + KV_JOURNAL_MARGIN;
    return 0;
}

/* Moves the position up to the next change set of the scope, or to the lowest bound (J5). */
static int advance(struct task *task, struct kv_journal_reader *r, bool *found, struct err *err)
{
    if (r->has_new_list)
        choose_sources(r);
    for (*found = false; !*found; task_tick(task, SKIP_WORK_UNITS)) {
        struct source *source = find_lowest(r);
        size_t len = 0;
        int order = memcmp(bound_of(source), r->position.key, KV_JOURNAL_KEY_BYTES);
        assert(order > 0 || (order == 0 && !has_change_set(source)));
        r->stuck_rounds = order ? 0 : r->stuck_rounds;
        memcpy(r->position.key, bound_of(source), KV_JOURNAL_KEY_BYTES);
        if (!has_change_set(source))
            return 0;
        memcpy(source->passed, r->position.key, KV_JOURNAL_KEY_BYTES);
        buf_take(&source->page.rest, KV_JOURNAL_KEY_BYTES);
        const uint8_t *bytes = buf_take_sized(&source->page.rest, &len);
        if (!bytes || !txn_change_set_decode(bytes, len, &r->set))
            return kv_journal_fail_malformed(err);
        pass_closed(source);
        if (!txn_change_set_counts_for(&r->set, r->scope))
            continue;

        r->group = source->group;
        r->piece = buf_reader_of("", 0);
        r->record_lsn = r->position.lsn + KV_JOURNAL_MARGIN;
        r->position.lsn += r->set.size;
        r->position.count++;
        *found = txn_change_set_has_records_for(&r->set, r->scope);
    }
    return 0;
}

bool kv_journal_is_current(const struct kv_journal_reader *reader)
{
    uint8_t key[KV_JOURNAL_KEY_BYTES];
    hlc_time heard = reader->core->journal_ts;
    txn_journal_key_after(key, heard > reader->newest_ts ? heard : reader->newest_ts);
    return memcmp(reader->position.key, key, sizeof key) >= 0;
}

static uint64_t next_round_ns(const struct kv_journal_reader *r)
{
    uint64_t rounds = 1 + r->stuck_rounds / QUICK_ROUNDS;
    if (kv_journal_is_current(r))
        return r->round_ns + IDLE_POLL_MS * TXN_MS;
    return r->round_ns + (rounds < PAUSE_ROUNDS_MAX ? rounds : PAUSE_ROUNDS_MAX) *
                             (ROUND_NS + (uint64_t)r->source_count * ROUND_NS_PER_GROUP);
}

/* Asks all groups whose pages are used up, unless that is not due by `until_ns`. */
static int run_round(struct task *task, struct kv_journal_reader *r, uint64_t until_ns,
                     struct err *err)
{
    for (uint64_t now; (now = env_mono_ns(task->env)) < next_round_ns(r);) {
        uint64_t wake_ns = next_round_ns(r) < until_ns ? next_round_ns(r) : until_ns;
        if (now >= until_ns)
            return 0;
        if (wait_queue_wait(task, &r->core->journal_news, wake_ns) == PARK_CANCELED)
            return task_cancel_error(task, err);
    }
    r->round_ns = env_mono_ns(task->env);
    r->stuck_rounds++;
    (void)!hlc_merge(r->core->kv->hlc, r->core->journal_ts); /* The leaders close above it. */
    return fan_out(task, "journal_read", r->source_count, refill, r, err);
}

int kv_journal_next_fetched(struct task *task, struct kv_journal_reader *reader, bool *found,
                            struct err *err)
{
    buf_done(&reader->joined);
    *found = false;
    if (reader->backlog.fetch && advance_in_backlog(task, reader, found, err))
        return err->code;
    return *found ? 0 : advance(task, reader, found, err);
}

int kv_journal_next(struct task *task, struct kv_journal_reader *reader, uint64_t until_ns,
                    bool *found, struct err *err)
{
    int code = kv_journal_next_fetched(task, reader, found, err);
    if (code || *found)
        return code;
    const struct source *lowest = find_lowest(reader);
    code = lowest->is_cut ? refill(task, reader, (uint32_t)(lowest - reader->sources), err)
                          : run_round(task, reader, until_ns, err);
    return code ? code : advance(task, reader, found, err);
}

struct kv_journal_position kv_journal_reached(const struct kv_journal_reader *reader)
{
    return reader->position;
}

/* ---- records ---- */

static int load_piece(struct task *task, struct kv_journal_reader *r, struct err *err)
{
    if (!buf_reader_left(&r->set.chunks)) {
        r->piece = r->set.tail;
        r->set.tail = buf_reader_of("", 0);
        return buf_reader_left(&r->piece) ? 0 : kv_journal_fail_malformed(err);
    }
    return kv_journal_ask_chunk(task, r->core->kv, r->group, &r->set, &r->chunk, &r->piece, err);
}

/* Returns the next `len` bytes of the records, or NULL after an error. */
static const uint8_t *take_bytes(struct task *task, struct kv_journal_reader *r, size_t len,
                                 struct err *err)
{
    r->record_lsn += len;
    for (buf_reset(&r->joined); r->joined.len < len;) {
        if (!buf_reader_left(&r->piece) && load_piece(task, r, err))
            return NULL;
        size_t left = buf_reader_left(&r->piece), missing = len - r->joined.len;
        size_t part = left < missing ? left : missing;
        const uint8_t *bytes = r->piece.at;
        r->piece.at += part;
        if (part == len)
            return bytes;
        /* Doubling would allocate more than the caller charges. */
        buf_reserve(&r->joined, missing);
        buf_put(&r->joined, bytes, part);
        mem_tag_buf(BUDGET_STATEMENTS, &r->joined);
    }
    mem_untag_buf(&r->joined); /* The caller charges a complete record. */
    return r->joined.data;
}

int kv_journal_take(struct task *task, struct kv_journal_reader *reader,
                    struct kv_journal_record *out, struct err *err)
{
    *out = (struct kv_journal_record){.lsn = reader->record_lsn};
    if (reader->joined.cap > BUF_LONG)
        buf_done(&reader->joined);
    if (out->lsn + KV_JOURNAL_MARGIN == reader->position.lsn)
        return 0;
    const uint8_t *len = take_bytes(task, reader, sizeof out->len, err);
    if (!len)
        return err->code;
    out->len = load_le32(len);
    if (!out->len || out->len > reader->set.size)
        return kv_journal_fail_malformed(err);
    out->data = take_bytes(task, reader, out->len, err);
    return out->data ? 0 : (int)err->code;
}

/* ---- change sets of another cluster ---- */

uint64_t kv_journal_current_size(const struct kv_journal_reader *reader)
{
    return reader->set.size;
}

int kv_journal_export(struct task *task, struct kv_journal_reader *reader, struct buf *page,
                      struct err *err)
{
    size_t len = reader->set.size - KV_JOURNAL_MARGIN - KV_JOURNAL_MARGIN;
    assert(len && reader->record_lsn + len + KV_JOURNAL_MARGIN == reader->position.lsn);
    const uint8_t *records = take_bytes(task, reader, len, err);
    if (!records)
        return err->code;

    buf_put(page, reader->position.key, KV_JOURNAL_KEY_BYTES);
    buf_put_le64(page, reader->position.lsn);
    buf_put_le64(page, reader->position.count);
    buf_put_sized(page, records, len);
    return 0;
}

bool kv_journal_take_export(struct buf_reader *page, struct kv_journal_position *end,
                            struct buf_reader *records)
{
    size_t len = 0;
    const uint8_t *key = buf_take(page, KV_JOURNAL_KEY_BYTES);
    end->lsn = buf_take_le64(page);
    end->count = buf_take_le64(page);
    const uint8_t *bytes = buf_take_sized(page, &len);
    if (page->bad || !key || !len || end->lsn < KV_JOURNAL_MARGIN + len + KV_JOURNAL_MARGIN)
        return false;

    memcpy(end->key, key, KV_JOURNAL_KEY_BYTES);
    *records = buf_reader_of(bytes, len);
    return true;
}

void kv_journal_begin_with(struct kv_journal_reader *reader,
                           const struct kv_journal_backlog *backlog,
                           const struct kv_journal_position *from)
{
    assert(from->lsn < reader->position.lsn && !reader->round_ns);
    reader->backlog = *backlog;
    reader->backlog_end = reader->position;
    reader->backlog_rest = reader->set.chunks = reader->set.tail = buf_reader_of("", 0);
    reader->position = *from;
}
