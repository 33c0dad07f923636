/* vector_maintain.c: decides which partitions of a vector index change, and which entries move.
 *
 * A round counts the entries of all partitions. It then takes those that are too large or too small
 * in groups. One step publishes a group's changes, and further steps move the entries.
 */
#include "extensions/vector/index/vector_maintain.h"

#include "base/config/optimization.h"
#include "base/hashmap.h"
#include "base/metric.h"
#include "base/runtime/compute.h"
#include "base/runtime/core.h"
#include "extensions/vector/ann/ann_cluster.h"
#include "extensions/vector/ann/distance.h"
#include "extensions/vector/index/vector_sample.h"

enum {
    ROUNDS_MAX = 8,
    GROUP_MAX = 32, /* A group ends with this many old or new partitions. */
    NEIGHBORS = 8,
    STEP_BYTES = 1 << 20,
    STEP_PARTITIONS = 256,
    SCANNED_PER_CHOSEN = 16,
    UNRANKED_CHILDREN = 8,
};

/* A partition is split if it has children, and merged if it has none. With one child, its points
 * cannot be told apart, and it only gets a new planned size. */
struct change {
    uint32_t position;
    struct vector_clusters children;
};

struct round {
    struct vector_host *host;
    struct vector_report *report;
    struct arena arena, group_arena;
    struct vector_directory *directory; /* As of the beginning of the round. */
    uint64_t *sizes;                    /* By position in that directory. */
    uint32_t counted;
    struct change changes[GROUP_MAX];
    uint32_t change_count, child_count;
    float *new_centroids; /* Those of the group's children. */
};

static uint64_t usual_size(void)
{
    return (uint64_t)OPTIMIZATION(vector_partition_rows);
}

/* ---- walking over entries ---- */

struct position {
    uint32_t at; /* An index into `numbers`. */
    struct buf key;
};

/* Reads the points of entries in some partitions, a step at a time. With a `sample`, it adds a
 * share of them to that. Otherwise it moves them to their nearest partitions. With a `router`, it
 * takes only the entries whose codes suggest that one of the new centroids is nearer. */
struct walk {
    struct round *round;
    const uint32_t *numbers;
    uint32_t count;
    struct vector_sample *sample;
    double share;
    struct ann_router *router;

    struct position committed, next;
    struct vector_step *step;
    const struct vector_partition *partition; /* The one that is being scanned. */
    struct item_list row_keys;
    struct hashmap partition_of;
    float *decoded;
    uint32_t scanned_count, moved_count;
};

static float distance_to(const struct vector_directory *d, size_t position, const float *point)
{
    return distance_l2_squared(point, vector_directory_centroid(d, (uint32_t)position),
                               d->space.width);
}

static bool may_be_misplaced(struct walk *w, const struct bytes_view *code)
{
    const struct vector_directory *d = w->step->directory;
    uint32_t position = (uint32_t)(w->partition - d->partitions);
    size_t width = d->space.width;
    if (!ann_code_has_size(&d->space, view_data(code), code->len) ||
        !ann_code_decode(&d->space, view_data(code), vector_directory_centroid(d, position),
                         w->decoded))
        return true;
    const float *other =
        w->round->new_centroids + width * ann_router_find(w->router, w->decoded, w->step->scratch);
    compute_tick(ann_router_work(w->router));
    return distance_l2_squared(w->decoded, other, width) < distance_to(d, position, w->decoded);
}

static int choose_entry(void *arg, struct vector_row *row, struct err *err)
{
    struct walk *w = arg;
    struct arena *arena = w->step->arena;
    int64_t rows_max = OPTIMIZATION(vector_step_rows);
    row->is_last = w->row_keys.n >= rows_max || w->row_keys.n * row->payload.len >= STEP_BYTES ||
                   w->scanned_count++ >= SCANNED_PER_CHOSEN * rows_max;
    if (row->is_last) {
        struct bytes_view key = vector_layout_key(VECTOR_ENTRY, row->number, &row->row_key, arena);
        buf_put(&w->next.key, view_data(&key), key.len);
        return 0;
    }
    if (w->sample ? !prng_chance(&w->sample->random, w->share)
                  : w->router && !may_be_misplaced(w, &row->payload))
        return 0;
    const void *key = arena_memdup(arena, view_data(&row->row_key), row->row_key.len);
    item_list_push(&w->row_keys, view_of(key, row->row_key.len));
    hashmap_put(&w->partition_of, key, row->row_key.len, (void *)w->partition);
    return 0;
}

static int choose_entries(struct walk *w, struct err *err)
{
    struct vector_step *step = w->step;
    buf_reset(&w->next.key);
    for (w->next.at = w->committed.at; w->next.at < w->count; w->next.at++) {
        uint32_t number = w->numbers[w->next.at],
                 position = vector_directory_find(step->directory, number);
        uint16_t shard = vector_layout_shard(step->index.schema, number);
        struct kv_span span = vector_layout_span(VECTOR_ENTRY, number, number + 1, step->arena);
        if (position == VECTOR_NO_PARTITION)
            continue;
        if (w->next.at == w->committed.at && w->committed.key.len) {
            span.start = w->committed.key.data;
            span.start_len = (uint32_t)w->committed.key.len;
        }
        w->partition = &step->directory->partitions[position];
        if (vector_layout_scan(&step->index, &step->read, span, &shard, choose_entry, w, err))
            return err->code;
        if (w->next.key.len)
            break;
    }
    return 0;
}

static int plan_move(void *arg, const struct bytes_view *row_key, const float *point,
                     struct err *err)
{
    struct walk *w = arg;
    struct vector_directory *d = w->step->directory;
    const struct vector_partition *from =
        hashmap_get(&w->partition_of, view_data(row_key), row_key->len);
    if (!from)
        return vector_layout_fail(&w->step->index, "row key", err);
    uint32_t to = vector_directory_route(d, point, w->step->scratch);
    if (from->state != VECTOR_ACTIVE ||
        distance_to(d, to, point) < distance_to(d, (size_t)(from - d->partitions), point))
        vector_step_plan_move(w->step, row_key, point, from->number, to);
    return 0;
}

static int walk_step(struct vector_step *step, void *arg, struct err *err)
{
    struct walk *w = arg;
    w->step = step;
    w->row_keys = (struct item_list){.arena = step->arena};
    w->decoded = arena_array(step->arena, float, step->index.space.stride);
    w->scanned_count = w->moved_count = 0;
    hashmap_clear(&w->partition_of);
    int rc = choose_entries(w, err);
    if (rc || !w->row_keys.n)
        return rc;
    item_list_sort(&w->row_keys);
    if (w->sample)
        return step->owner->read_points(step->owner, &w->row_keys, vector_sample_add, w->sample,
                                        err);
    if (step->owner->read_points(step->owner, &w->row_keys, plan_move, w, err) ||
        vector_step_move(step, err))
        return err->code;
    w->moved_count = step->moved_count;
    return 0;
}

static int walk(struct walk w, struct err *err)
{
    struct vector_host *host = w.round->host;
    int rc = 0;
    hashmap_init(&w.partition_of);
    while (w.committed.at < w.count &&
           !(rc = host->transact(host, !w.sample, walk_step, &w, err))) {
        struct position old = w.committed;
        w.committed = w.next;
        w.next = old;
        w.round->report->move_count += w.moved_count;
        metric_add(task_core(host->task)->metrics, METRIC_vector_index_moves, w.moved_count);
    }
    hashmap_done(&w.partition_of);
    buf_done(&w.committed.key);
    buf_done(&w.next.key);
    return rc;
}

/* ---- changing a group of partitions ---- */

static bool is_kept(const struct round *r, const struct change *c)
{
    return c->children.count == 1 && r->directory->active_count;
}

/* A child that has most of its parent's entries must grow before it is split again. Equal vectors
 * would otherwise be moved again and again. */
static uint64_t plan_size(uint64_t size, uint64_t parent_size)
{
    return size < usual_size() || size > parent_size / 4 * 3 ? size : usual_size();
}

static int publish(struct vector_step *step, void *arg, struct err *err)
{
    struct round *r = arg;
    struct vector_directory *d = step->directory;
    struct vector_rows rows = vector_rows_make(step->arena);
    uint32_t next = d->next_number, active_count = d->active_count;
    for (const struct change *c = r->changes; c < r->changes + r->change_count; c++) {
        uint32_t number = r->directory->partitions[c->position].number;
        uint64_t size = r->sizes[c->position];
        bool is_initial = !d->active_count;
        /* Another node may have been faster. */
        if ((!is_initial && vector_directory_find(d, number) >= d->active_count) ||
            (!c->children.count && active_count == 1))
            continue;
        bool is_unranked = is_initial || c->children.count > UNRANKED_CHILDREN;
        vector_rows_add_partition(&rows, number,
                                  is_kept(r, c) ? VECTOR_ACTIVE
                                  : is_unranked ? VECTOR_UNRANKED
                                                : VECTOR_RETIRED,
                                  size);
        for (size_t i = 0; !is_kept(r, c) && i < c->children.count; i++, next++) {
            vector_rows_add_partition(&rows, next, VECTOR_ACTIVE,
                                      plan_size(c->children.sizes[i], size));
            vector_rows_add_centroid(&rows, &d->space, next,
                                     c->children.centroids + i * d->space.width);
        }
        active_count = active_count + c->children.count - !is_initial;
    }
    if (next >= VECTOR_NO_PARTITION)
        return vector_layout_fail(&step->index, "partition number", err);
    vector_rows_add_header(&rows, step->index.task, next);
    return vector_rows_write(&rows, &step->index, KV_NOWAIT, false, err);
}

/* A list of partition numbers without duplicates. */
struct neighbors {
    struct round *round;
    uint32_t numbers[GROUP_MAX * NEIGHBORS], count;
};

static void add_neighbors(struct neighbors *list, const struct vector_directory *d,
                          const float *centroid)
{
    struct {
        float distance;
        uint32_t number;
    } nearest[NEIGHBORS + 1];
    uint32_t count = 0, new_count = list->round->child_count;
    /* The newest partitions are the group's own children. */
    for (uint32_t i = 0; i + new_count < d->active_count; i++) {
        float distance = distance_to(d, i, centroid);
        uint32_t at = count;
        for (; at && nearest[at - 1].distance > distance; at--)
            nearest[at] = nearest[at - 1];
        nearest[at].distance = distance;
        nearest[at].number = d->partitions[i].number;
        count += count < NEIGHBORS;
        compute_tick(d->space.width / 512 + 1);
    }
    for (uint32_t i = 0; i < count; i++) {
        uint32_t at = 0;
        while (at < list->count && list->numbers[at] != nearest[i].number)
            at++;
        list->numbers[at] = nearest[i].number;
        list->count += at == list->count;
    }
}

static int find_neighbors(struct vector_step *step, void *arg, struct err *err)
{
    struct neighbors *list = arg;
    const struct round *r = list->round;
    list->count = 0;
    for (const struct change *c = r->changes; c < r->changes + r->change_count; c++)
        if (c->children.count > 1)
            add_neighbors(list, step->directory,
                          vector_directory_centroid(r->directory, c->position));
    return 0;
}

/* Moves the entries of nearby partitions that are now nearer to a child, as SPFresh does. */
static int reassign(struct round *r, struct err *err)
{
    const struct ann_space *space = &r->directory->space;
    struct neighbors list = {.round = r};
    if (r->child_count && r->host->transact(r->host, false, find_neighbors, &list, err))
        return err->code;
    if (!list.count)
        return 0;
    bool computes = compute_open(r->host->task);
    float *next = r->new_centroids =
        arena_alloc(&r->group_arena, sizeof(float) * r->child_count * space->width);
    for (const struct change *c = r->changes; c < r->changes + r->change_count; c++) {
        size_t floats = is_kept(r, c) ? 0 : (size_t)c->children.count * space->width;
        if (floats)
            compute_copy(next, c->children.centroids, floats * sizeof(float));
        next += floats;
    }
    struct ann_router *router =
        ann_router_create(space, r->new_centroids, r->child_count, false, compute_over);
    compute_close(r->host->task, computes);
    int rc = walk((struct walk){r, list.numbers, list.count, .router = router}, err);
    ann_router_destroy(router);
    return rc;
}

static int remove_retired(struct vector_step *step, void *arg, struct err *err)
{
    return vector_step_remove_retired(step, err);
}

static int drain(struct round *r, const uint32_t *numbers, uint32_t count, struct err *err)
{
    if (walk((struct walk){r, numbers, count}, err))
        return err->code;
    return count ? r->host->transact(r->host, true, remove_retired, NULL, err) : 0;
}

static int apply_group(struct round *r, struct err *err)
{
    uint32_t retired[GROUP_MAX], count = 0;
    if (r->host->transact(r->host, true, publish, r, err))
        return err->code;
    for (const struct change *c = r->changes; c < r->changes + r->change_count; c++) {
        if (is_kept(r, c))
            continue;
        retired[count++] = r->directory->partitions[c->position].number;
        r->report->split_count += c->children.count > 0;
        r->report->merge_count += !c->children.count;
        metric_add(task_core(r->host->task)->metrics,
                   c->children.count ? METRIC_vector_index_splits : METRIC_vector_index_merges, 1);
    }
    if (drain(r, retired, count, err) || reassign(r, err))
        return err->code;
    r->change_count = r->child_count = 0;
    arena_reset(&r->group_arena);
    return 0;
}

/* Clustering can take seconds, so it runs outside any transaction. */
static int plan_split(struct round *r, uint32_t position, struct err *err)
{
    struct vector_sample sample;
    uint64_t size = r->sizes[position];
    vector_sample_init(&sample, &r->directory->space, r->host->account);
    sample.count_max = vector_sample_useful_count(&sample, size);
    int rc = walk((struct walk){r, &r->directory->partitions[position].number, 1, &sample,
                                sample.count_max / (double)size},
                  err);
    if (!rc && sample.count) {
        struct change *c = &r->changes[r->change_count++];
        bool computes = compute_open(r->host->task);
        c->position = position;
        rc = vector_sample_cluster(&sample, size, &r->group_arena, &c->children, err);
        compute_close(r->host->task, computes);
        r->child_count += is_kept(r, c) ? 0 : c->children.count;
    }
    vector_sample_done(&sample);
    return rc;
}

/* ---- rounds ---- */

static int count_some(struct vector_step *step, void *arg, struct err *err)
{
    struct round *r = arg;
    if (!r->directory) {
        if (vector_directory_get(&step->index, &step->read, &r->directory, err))
            return err->code;
        r->sizes = arena_array(&r->arena, uint64_t, r->directory->count);
    }
    for (uint32_t i = 0; i < STEP_PARTITIONS && r->counted < r->directory->count; i++, r->counted++)
        if (vector_layout_count(&step->index, &step->read,
                                r->directory->partitions[r->counted].number, &r->sizes[r->counted],
                                err))
            return err->code;
    return 0;
}

static int count_entries(struct round *r, struct err *err)
{
    struct vector_report *report = r->report;
    while (!r->directory || r->counted < r->directory->count)
        if (r->host->transact(r->host, false, count_some, r, err))
            return err->code;
    report->partition_count = r->directory->count - 1;
    report->entry_count = report->largest_size = 0;
    for (uint32_t i = 0; i < r->directory->count; i++) {
        report->entry_count += r->sizes[i];
        if (r->sizes[i] > report->largest_size)
            report->largest_size = r->sizes[i];
    }
    return 0;
}

/* Empties the overflow partition and those that earlier rounds have retired (Q7). */
static int drain_leftovers(struct round *r, struct err *err)
{
    const struct vector_directory *d = r->directory;
    uint32_t *numbers = arena_array(&r->arena, uint32_t, d->count - d->active_count), count = 0;
    for (uint32_t i = d->active_count; d->active_count && i < d->count; i++)
        if (r->sizes[i] || d->partitions[i].number != VECTOR_OVERFLOW)
            numbers[count++] = d->partitions[i].number;
    r->report->is_unfinished = count > 0;
    return drain(r, numbers, count, err);
}

static int run_round(struct round *r, struct err *err)
{
    if (count_entries(r, err) || drain_leftovers(r, err))
        return err->code;
    const struct vector_directory *d = r->directory;
    uint32_t small_count = 0;
    for (uint32_t i = 0; i < d->active_count || !i; i++) {
        uint64_t size = r->sizes[i], planned = d->partitions[i].planned_size;
        bool is_small = d->active_count > 1 && size < usual_size() / 4 && size <= planned / 2;
        /* Every other small partition stays for now, and takes in the entries of its neighbors. */
        if (is_small && (!size || small_count++ % 2 == 0))
            r->changes[r->change_count++] = (struct change){.position = i};
        else if (size > (planned > usual_size() ? planned : usual_size()) * 3 / 2 &&
                 plan_split(r, i, err))
            return err->code;
        if ((r->change_count == GROUP_MAX || r->child_count >= GROUP_MAX) && apply_group(r, err))
            return err->code;
    }
    return r->change_count ? apply_group(r, err) : 0;
}

static uint64_t count_work(const struct vector_report *report)
{
    return report->split_count + report->merge_count + report->move_count;
}

int vector_maintain(struct vector_host *host, struct vector_report *report, struct err *err)
{
    int rc = 0;
    *report = (struct vector_report){0};
    for (int number = 0; !rc && number < ROUNDS_MAX; number++) {
        struct round r = {.host = host, .report = report};
        uint64_t work = count_work(report);
        arena_init(&r.arena, host->account);
        arena_init(&r.group_arena, host->account);
        rc = run_round(&r, err);
        vector_directory_unref(r.directory);
        arena_done(&r.group_arena);
        arena_done(&r.arena);
        if (!rc && count_work(report) == work)
            return 0;
    }
    report->is_unfinished = true;
    return rc;
}
