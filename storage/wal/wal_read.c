#include <stdlib.h>

#include "base/mem.h"
#include "base/sort.h"
#include "storage/wal/wal_int.h"

enum { WINDOW_BYTES = 256 * 1024, SEARCH_SLOTS = 1024 };

/* ---- what is there ---- */

static void fill_info(const struct wal_group *g, struct wal_group_info *out)
{
    *out = (struct wal_group_info){.group = g->id,
                                   .has_hard_state = g->state.has_hard_state,
                                   .hard_state = g->state.hard_state,
                                   .truncated_index = g->state.truncated_index,
                                   .truncated_term = g->state.truncated_term,
                                   .first = g->count ? g->first : g->state.truncated_index + 1,
                                   .last = wal_group_last(g),
                                   .last_term = g->count ? g->last_term : g->state.truncated_term,
                                   .quarantine = g->quarantine,
                                   .damaged_at = g->damaged_at};
    if (!g->end_lost) {
        out->end_index = g->end_index;
        out->end_term = g->end_term;
    }
    if (g->state.hard_state.quarantine > out->quarantine)
        out->quarantine = g->state.hard_state.quarantine;
}

bool wal_group_info(struct wal *wal, uint64_t group, struct wal_group_info *out)
{
    lock_take(&wal->lock);
    struct wal_group *g = wal_group_find(wal, group);
    if (g)
        fill_info(g, out);
    lock_give(&wal->lock);
    return g != NULL;
}

/* ---- reading entries back ---- */

static int check_entry(struct env *env, const uint8_t *at, uint64_t left, wal_pos pos,
                       uint64_t group, raft_index index, struct raft_entry **out, struct err *err)
{
    struct wal_rec rec;
    if (wal_rec_read(at, left, pos, &rec) != WAL_REC_OK ||
        (rec.type != WAL_REC_ENTRY && rec.type != WAL_REC_COPIED) || rec.group != group ||
        rec.index != index)
        return err_set(
            err, ERR_DATA_CORRUPTED,
            "WAL record of group %llu, entry %llu is corrupt (segment %llu, offset %llu)",
            (unsigned long long)group, (unsigned long long)index,
            (unsigned long long)wal_pos_segment(pos), (unsigned long long)wal_pos_offset(pos));
    return wal_record_entry(env, &rec, out, err);
}

int wal_read_entry(struct task *task, struct wal *wal, struct wal_segment *seg, wal_pos pos,
                   uint64_t group, raft_index index, uint32_t body_bytes, struct raft_entry **out,
                   struct err *err)
{
    uint64_t size = wal_rec_size(body_bytes);
    uint8_t *data = mem_alloc(size);
    size_t got = 0;
    int code = file_pread(task, seg->file, data, size, wal_pos_offset(pos), &got, err);
    if (code == 0)
        code = check_entry(wal->env, data, got, pos, group, index, out, err);
    free(data);
    return code;
}

/* One entry to be fetched. */
struct fetch {
    wal_pos pos;
    uint32_t body_bytes;
    raft_index index;
    struct raft_entry **out;
};

/* Fetches a run of entries that lie in one segment, in ascending positions, within one window. */
static int fetch_window(struct task *task, struct wal *wal, struct wal_segment *seg, uint64_t group,
                        const struct fetch *f, size_t n, struct err *err)
{
    wal_pos from = f[0].pos;
    uint64_t size = f[n - 1].pos + wal_rec_size(f[n - 1].body_bytes) - from;
    uint8_t *data = mem_alloc(size);
    size_t got = 0;
    int code = file_pread(task, seg->file, data, size, wal_pos_offset(from), &got, err);
    for (size_t i = 0; i < n && code == 0; i++) {
        uint64_t at = f[i].pos - from;
        code = check_entry(wal->env, data + at, at < got ? got - at : 0, f[i].pos, group,
                           f[i].index, f[i].out, err);
    }
    free(data);
    /* A bad sector between them may be none of theirs. */
    if (code == ERR_IO_ERROR && n > 1)
        for (size_t i = code = 0; i < n && code == 0; i++)
            code = wal_read_entry(task, wal, seg, f[i].pos, group, f[i].index, f[i].body_bytes,
                                  f[i].out, err);
    return code;
}

static size_t window_length(const struct fetch *f, size_t n)
{
    size_t k = 1;
    while (k < n && wal_pos_segment(f[k].pos) == wal_pos_segment(f[0].pos) &&
           f[k].pos > f[k - 1].pos &&
           f[k].pos + wal_rec_size(f[k].body_bytes) - f[0].pos <= WINDOW_BYTES)
        k++;
    return k;
}

/* Under the lock: takes what is cached, lists the rest, pins its segments. */
static size_t plan_read(struct wal *wal, const struct wal_group *g, raft_index lo, raft_index hi,
                        uint64_t bytes_max, struct raft_entry **out, struct fetch *fetches,
                        size_t *n_fetch)
{
    size_t n = 0;
    uint64_t bytes = 0;
    for (raft_index i = lo; i < hi && wal_group_has(g, i); i++, n++) {
        struct wal_slot *slot = wal_group_slot(g, i);
        bytes += slot->body_bytes;
        if (n && bytes > bytes_max)
            break;
        struct raft_entry *cached = wal_cache_get(wal, g, slot);
        if (cached) {
            out[n] = raft_entry_ref(cached);
            wal->stats.cache_hits++;
            continue;
        }
        out[n] = NULL;
        wal->stats.cache_misses++;
        fetches[(*n_fetch)++] = (struct fetch){slot->pos, slot->body_bytes, i, &out[n]};
        wal_segment_find(wal, wal_pos_segment(slot->pos))->readers++;
    }
    return n;
}

static void unpin(struct wal *wal, const struct fetch *f, size_t n)
{
    lock_take(&wal->lock);
    for (size_t i = 0; i < n; i++)
        wal_segment_find(wal, wal_pos_segment(f[i].pos))->readers--;
    lock_give(&wal->lock);
}

static struct wal_segment *find_locked(struct wal *wal, uint64_t id)
{
    lock_take(&wal->lock);
    struct wal_segment *seg = wal_segment_find(wal, id);
    lock_give(&wal->lock);
    return seg;
}

int wal_read(struct task *task, struct wal *wal, uint64_t group, raft_index lo, raft_index hi,
             uint64_t bytes_max, struct raft_entry **out, size_t *n, struct err *err)
{
    *n = 0;
    if (hi <= lo)
        return 0;
    struct fetch *fetches = mem_alloc(sizeof *fetches * (size_t)(hi - lo));
    size_t n_fetch = 0, count = 0;
    lock_take(&wal->lock);
    struct wal_group *g = wal_group_find(wal, group);
    if (g)
        count = plan_read(wal, g, lo, hi, bytes_max, out, fetches, &n_fetch);
    lock_give(&wal->lock);
    int code = 0;
    for (size_t i = 0; i < n_fetch && code == 0;) {
        size_t k = window_length(fetches + i, n_fetch - i);
        struct wal_segment *seg = find_locked(wal, wal_pos_segment(fetches[i].pos));
        code = fetch_window(task, wal, seg, group, fetches + i, k, err);
        i += k;
    }
    unpin(wal, fetches, n_fetch);
    free(fetches);
    if (code) {
        for (size_t i = 0; i < count; i++)
            raft_entry_unref(out[i]);
        return code;
    }
    *n = count;
    return 0;
}

/* ---- upkeep: copying the little that pins an old segment ---- */

struct pinned {
    uint64_t group;
    uint64_t bytes;
    raft_index upto;
    bool state;
    bool unread; /* it cannot be copied */
};

static int compare_pinned(const void *a, const void *b, void *arg)
{
    const struct pinned *x = a, *y = b;
    if (x->bytes != y->bytes)
        return x->bytes > y->bytes ? -1 : 1;
    return (x->group > y->group) - (x->group < y->group);
}

/* Returns how many leading slots of each group cover the oldest segment. A log that is kept for an
 * absent replica has too many slots to visit them all. The caller must hold the lock. */
static size_t find_search_depth(const struct wal *wal, const struct wal_segment *seg)
{
    uint64_t found = 0;
    for (size_t from = 0;; from += SEARCH_SLOTS) {
        size_t to = from + SEARCH_SLOTS;
        bool has_more = false;
        for (size_t i = 0; i < wal->groups.entry_count; i++) {
            const struct wal_group *g = wal->groups.entries[i].value;
            if (!g)
                continue;
            found += !from && wal_pos_segment(g->state_pos) == seg->id;
            for (size_t k = from; k < g->count && k < to; k++)
                found += wal_pos_segment(wal_group_slot(g, g->first + k)->pos) == seg->id;
            has_more |= g->count > to;
        }
        if (found >= seg->live || !has_more)
            return to;
    }
}

/* Under the lock: who holds anything in the segment. */
static size_t list_pinned(struct wal *wal, const struct wal_segment *seg, struct pinned **out)
{
    struct pinned *list = mem_alloc((wal->groups.count + 1) * sizeof *list);
    size_t n = 0, depth = find_search_depth(wal, seg);
    for (size_t i = 0; i < wal->groups.entry_count; i++) {
        struct wal_group *g = wal->groups.entries[i].value;
        if (!g)
            continue;
        struct pinned p = {.group = g->id};
        p.state = g->state_pos && wal_pos_segment(g->state_pos) == seg->id;
        p.bytes = p.state ? wal_rec_size(WAL_STATE_BYTES) : 0;
        for (size_t k = 0; k < g->count && k < depth; k++) {
            const struct wal_slot *slot = wal_group_slot(g, g->first + k);
            if (wal_pos_segment(slot->pos) == seg->id) {
                p.bytes += wal_rec_size(slot->body_bytes);
                p.upto = g->first + k;
            }
        }
        if (p.bytes)
            list[n++] = p;
    }
    sort_stable(list, n, sizeof *list, compare_pinned, NULL, NULL);
    *out = list;
    return n;
}

/* Under the lock. Appends the state again; false when there is no room now. */
static bool copy_state(struct wal *wal, struct wal_group *g)
{
    if (wal->stopped || wal->tail_offset + 4096 > wal->tail_limit)
        return false;
    wal_group_write_state(wal, g, WAL_REC_STATE);
    wal->stats.copied_records++;
    wal_start_lane_job(wal);
    return true;
}

/* Under the lock. The entry still lies where it was read: append it again. */
static bool copy_entry(struct wal *wal, struct wal_group *g, raft_index index, wal_pos from,
                       struct raft_entry *e)
{
    if (!wal_group_has(g, index) || wal_group_slot(g, index)->pos != from)
        return true; /* truncated or overwritten meanwhile */
    uint64_t size = wal_entry_size(wal, e);
    if (wal->stopped || wal->tail_offset + size + 4096 > wal->tail_limit)
        return false;
    struct wal_rec rec = wal_entry_record(wal, WAL_REC_COPIED, g->id, e);
    wal_pos pos = wal_encode(wal, &rec, g);
    wal_group_put(wal, g, index, e->term, pos, rec.body_bytes, true);
    /* Until it is written there it can be read from the cache alone. */
    wal_cache_put(wal, g, wal_group_slot(g, index), e, pos);
    wal->stats.copied_records++;
    wal_start_lane_job(wal);
    return true;
}

/* Copies one group's records out of the segment (which has a reader of ours). */
static int copy_group(struct task *task, struct wal *wal, struct wal_segment *seg, uint64_t group,
                      struct err *err)
{
    raft_index next = 0;
    for (;;) {
        lock_take(&wal->lock);
        struct wal_group *g = wal_group_find(wal, group);
        struct wal_slot found = {0};
        bool go_on = g != NULL;
        if (g && g->state_pos && wal_pos_segment(g->state_pos) == seg->id)
            go_on = copy_state(wal, g);
        for (raft_index i = g && g->first > next ? g->first : next; go_on && wal_group_has(g, i);
             i++) {
            struct wal_slot *slot = wal_group_slot(g, i);
            if (wal_pos_segment(slot->pos) == seg->id) {
                found = *slot;
                next = i;
                break;
            }
        }
        lock_give(&wal->lock);
        if (!go_on || !found.pos)
            return 0;
        struct raft_entry *e = NULL;
        int code =
            wal_read_entry(task, wal, seg, found.pos, group, next, found.body_bytes, &e, err);
        if (code)
            return code;
        lock_take(&wal->lock);
        g = wal_group_find(wal, group);
        go_on = g && copy_entry(wal, g, next, found.pos, e);
        lock_give(&wal->lock);
        raft_entry_unref(e);
        if (!go_on)
            return 0;
        next++;
    }
}

static uint64_t count_bytes(const struct wal *wal)
{
    uint64_t bytes = 0;
    list_each(struct wal_segment, seg, &wal->segments, link) bytes += seg->size_bytes;
    return bytes;
}

bool wal_is_long(struct wal *wal)
{
    lock_take(&wal->lock);
    bool is_long = count_bytes(wal) > WAL_LONG_TIMES * wal->config.log_bytes_max;
    lock_give(&wal->lock);
    return is_long;
}

static bool must_shorten(const struct wal *wal)
{
    return count_bytes(wal) > wal->config.log_bytes_max || wal->renew_below;
}

static struct wal_segment *pin_oldest(struct wal *wal)
{
    struct list_node *node = list_first(&wal->segments);
    struct wal_segment *oldest = node ? container_of(node, struct wal_segment, link) : NULL;
    if (!oldest || (!must_shorten(wal) && !wal_is_shrinking(wal)) || wal->stopped ||
        wal_pos_of(oldest->id + 1, 0) > wal->durable) /* a part of it is yet to be written */
        return NULL;
    oldest->readers++;
    return oldest;
}

/* How many bytes may be copied out of the segment. Of a log that is short on a full disk: only what
 * frees the whole segment, which gives room again, and little of what is left for raft. */
static uint64_t copy_budget(const struct wal *wal, const struct pinned *list, size_t count)
{
    uint64_t budget = wal->config.segment_bytes / 8, all = 0;
    if (!wal_is_short_now(wal))
        return budget;
    for (size_t i = 0; i < count; i++)
        all += list[i].bytes;
    bool frees = count && list[0].bytes <= wal->config.segment_bytes / 32 && all <= budget;
    return frees && all <= (wal->tail_limit - wal->tail_offset) / 4 ? all : 0;
}

int wal_maintain(struct task *task, struct wal *wal, struct wal_pin *pins, size_t max, size_t *n,
                 struct err *err)
{
    *n = 0;
    lock_take(&wal->lock);
    struct wal_segment *seg = pin_oldest(wal);
    struct pinned *list = NULL;
    size_t count = seg ? list_pinned(wal, seg, &list) : 0;
    uint64_t budget = seg ? copy_budget(wal, list, count) : 0;
    /* The most that is copied for one group. A small segment is to stay nearly empty. */
    uint64_t one = wal->config.segment_bytes / (wal_is_shrinking(wal) ? 256 : 32);
    lock_give(&wal->lock);
    if (!seg)
        return 0;
    int code = 0;
    for (size_t i = count; i-- > 0;) {
        if (list[i].bytes > one || list[i].bytes > budget)
            continue;
        budget -= list[i].bytes;
        int failed = copy_group(task, wal, seg, list[i].group, err);
        list[i].unread = failed != 0;
        code = failed ? failed : code;
    }
    for (size_t i = 0; i < count && *n < max; i++)
        if (list[i].bytes > one || list[i].unread)
            pins[(*n)++] = (struct wal_pin){list[i].group, list[i].upto, list[i].bytes};
    lock_take(&wal->lock);
    seg->readers--;
    wal_start_lane_job(wal);
    lock_give(&wal->lock);
    free(list);
    return code;
}
