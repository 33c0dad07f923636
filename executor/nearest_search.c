/* nearest_search.c: the best-first search of an index of shapes. */
#include "executor/nearest_search.h"

#include <math.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/runtime/compute.h"

enum { ROUND_CELLS_MAX = 128, PROBE_MIN = 6, PROBE_MAX = 32, EMPTY_ROUNDS_PATIENT = 8 };
enum { SCAN_WORK = 64, SPAN_WORK = 4, ENTRIES_PER_ROW = 16 };
#define STEP_MIN 0x1p-28

struct queued {
    struct heap_node node;
    double gap;
    bool is_crowded; /* The cell is part of one that had too many entries. */
    union {
        struct grid_cell cell;
        struct {
            struct bytes_view row;
            struct queued *next;
        } entry;
    } u;
};

/* What one scan has read. */
struct round {
    struct nearest_search *search;
    struct queued *entries;
    uint32_t count;
    struct grid_box last;      /* The box of the last entry. */
    double reaches[PROBE_MAX]; /* How far the first entries reach from the box, ascending. */
};

static struct arena *arena_of(const struct nearest_search *search)
{
    return &search->source.all->arena;
}

/* The bits of a number that is not negative have its order. */
static void enqueue(struct heap *heap, struct queued *item)
{
    uint64_t bits;
    memcpy(&bits, &item->gap, sizeof bits);
    heap_insert(heap, &item->node, bits);
}

static struct queued *dequeue(struct heap *heap)
{
    struct heap_node *node = heap_min(heap);
    heap_remove(heap, node);
    return (struct queued *)node;
}

static double least_gap(const struct heap *heap)
{
    return heap->count ? ((const struct queued *)heap_min(heap))->gap : HUGE_VAL;
}

static void add_cell(struct nearest_search *search, const struct grid_cell *cell, bool is_crowded)
{
    struct grid_box box = grid_cell_box(search->space, cell);
    struct queued *item = arena_alloc(arena_of(search), sizeof *item);
    *item = (struct queued){
        .gap = grid_gap(&box, &search->box), .is_crowded = is_crowded, .u.cell = *cell};
    enqueue(&search->cells, item);
}

static bool note_entry(void *ctx, const struct bytes_view *key, const struct bytes_view *row)
{
    struct round *round = ctx;
    struct nearest_search *search = round->search;
    struct grid_box box = grid_key_box(search->space, view_data(key), key->len);
    struct queued *item = arena_alloc(arena_of(search), sizeof *item);
    *item = (struct queued){
        .gap = grid_gap(&box, &search->box),
        .u.entry = {view_copy(arena_of(search), view_data(row), row->len), round->entries}};
    round->entries = item;
    round->last = box;
    if (round->count < PROBE_MAX) {
        double reach = fmin(item->gap + grid_width(&box), GRID_GAP_MAX);
        uint32_t at = round->count;
        for (; at && round->reaches[at - 1] > reach; at--)
            round->reaches[at] = round->reaches[at - 1];
        round->reaches[at] = reach;
    }
    round->count++;
    return true;
}

static int read_spans(struct round *round, struct item_search **spans, uint32_t count,
                      uint32_t entries_max, struct err *err)
{
    int rc =
        key_stream_visit(&round->search->source, spans, count, entries_max, note_entry, round, err);
    round->search->work += SCAN_WORK + SPAN_WORK * count + round->count;
    return rc;
}

static double median_reach(const struct round *round)
{
    uint32_t count = round->count < PROBE_MAX ? round->count : PROBE_MAX;
    return count ? round->reaches[(count - 1) / 2] : GRID_GAP_MAX;
}

/* Smaller cells would not help, because all entries within the box have the same gap. */
static double least_step(const struct nearest_search *search)
{
    return fmax(grid_width(&search->box) / 4, STEP_MIN);
}

int nearest_search_start(struct nearest_search *search, const struct grid_box *box, uint32_t wanted,
                         struct err *err)
{
    struct item_search *spans[GRID_CELL_SPANS_MAX];
    struct grid_cell center = grid_center(search->space, box), root = grid_root(search->space);
    struct round probe = {search};
    uint32_t probed = wanted < PROBE_MIN ? PROBE_MIN : wanted > PROBE_MAX ? PROBE_MAX : wanted;
    heap_init(&search->cells);
    heap_init(&search->entries);
    hashmap_init(&search->taken);
    search->box = *box;
    search->entries_max = (double)OPTIMIZATION(inverted_page_rows) + ENTRIES_PER_ROW * wanted;
    add_cell(search, &root, false);
    if (read_spans(&probe, spans,
                   grid_cell_spans(search->space, &center, true, arena_of(search), spans), probed,
                   err))
        return err->code;
    search->step =
        fmax(median_reach(&probe) * sqrt(fmax(wanted, probed) / probed), least_step(search));
    return 0;
}

void nearest_search_done(struct nearest_search *search)
{
    heap_done(&search->cells);
    heap_done(&search->entries);
    hashmap_done(&search->taken);
    *search = (struct nearest_search){0};
}

double nearest_search_floor(const struct nearest_search *search)
{
    double gap = fmin(least_gap(&search->cells), least_gap(&search->entries));
    return search->space->least_distance && gap < GRID_GAP_MAX
               ? search->space->least_distance(&search->shape, gap)
               : gap;
}

const struct bytes_view *nearest_search_take(struct nearest_search *search)
{
    while (search->entries.count && least_gap(&search->entries) <= least_gap(&search->cells)) {
        const struct bytes_view *row = &dequeue(&search->entries)->u.entry.row;
        if (!hashmap_put(&search->taken, view_data(row), row->len, search))
            return row;
    }
    return NULL;
}

static bool split_cell(struct nearest_search *search, const struct queued *item, double width_min,
                       bool is_crowded)
{
    struct grid_box box = grid_cell_box(search->space, &item->u.cell);
    struct grid_cell parts[GRID_PARTS_MAX];
    uint32_t count =
        grid_width(&box) > width_min ? grid_split(search->space, &item->u.cell, parts) : 0;
    for (uint32_t i = 0; i < count; i++)
        add_cell(search, &parts[i], is_crowded);
    return count > 0;
}

/* Takes the cells of the next round from the queue, and returns their number. */
static uint32_t choose_cells(struct nearest_search *search, struct queued **chosen)
{
    double reach = least_gap(&search->cells) + search->step;
    uint32_t count = 0;
    while (count < ROUND_CELLS_MAX && !compute_over(1)) {
        const struct queued *next = (const struct queued *)heap_min(&search->cells);
        if (!next || next->gap > reach)
            break;
        if (next->is_crowded) {
            if (!count)
                chosen[count++] = dequeue(&search->cells);
            break;
        }
        struct queued *item = dequeue(&search->cells);
        if (!split_cell(search, item, 2 * search->step, false))
            chosen[count++] = item;
    }
    return count;
}

static bool is_in_cell(const struct nearest_search *search, const struct grid_box *box,
                       const struct queued *item)
{
    struct grid_box cell = grid_cell_box(search->space, &item->u.cell);
    bool is_inside = true;
    for (uint32_t i = 0; i < GRID_AXES_MAX; i++)
        is_inside &= box->low[i] >= cell.low[i] && box->high[i] <= cell.high[i];
    return is_inside;
}

/* The cell in which the scan has stopped is probably the fullest. */
static void requeue_cells(struct nearest_search *search, const struct round *round,
                          struct queued **chosen, uint32_t count)
{
    bool is_step_wrong = !chosen[0]->is_crowded && chosen[0]->gap < search->step / 4 &&
                         search->step > least_step(search);
    bool is_split = false;
    for (uint32_t i = 0; i < count; i++) {
        bool is_fullest = !is_step_wrong && !is_split && !chosen[i]->u.cell.is_own_only &&
                          is_in_cell(search, &round->last, chosen[i]);
        if (is_fullest && split_cell(search, chosen[i], least_step(search), true))
            is_split = true;
        else
            enqueue(&search->cells, chosen[i]);
    }
    if (is_step_wrong)
        search->step = fmax(fmin(search->step / 4, median_reach(round)), least_step(search));
    else if (!is_split)
        search->entries_max *= 4;
    search->empty_rounds = 0;
}

/* After many empty rounds, the step grows fast enough to cross the range of all numbers. */
static void grow_step(struct nearest_search *search, const struct round *round)
{
    search->empty_rounds = round->count ? 0 : search->empty_rounds + 1;
    if (search->empty_rounds > EMPTY_ROUNDS_PATIENT)
        search->step *= exp2(exp2(search->empty_rounds - EMPTY_ROUNDS_PATIENT));
    if (round->count < search->entries_max / 4)
        search->step *= 2;
}

int nearest_search_read(struct nearest_search *search, struct err *err)
{
    struct queued *chosen[ROUND_CELLS_MAX];
    struct item_search *spans[ROUND_CELLS_MAX * GRID_CELL_SPANS_MAX];
    struct round round = {search};
    uint32_t count = choose_cells(search, chosen), span_count = 0;
    uint32_t entries_max = (uint32_t)fmin(search->entries_max, INT32_MAX);
    for (uint32_t i = 0; i < count; i++)
        span_count += grid_cell_spans(search->space, &chosen[i]->u.cell, false, arena_of(search),
                                      spans + span_count);
    if (compute_check(count, err) || bug_if(!count, err) ||
        read_spans(&round, spans, span_count, entries_max, err))
        return err->code;
    if (round.count >= entries_max) {
        requeue_cells(search, &round, chosen, count);
        return 0;
    }
    for (struct queued *item = round.entries; item; item = item->u.entry.next) {
        enqueue(&search->entries, item);
        compute_tick(1);
    }
    if (!chosen[0]->is_crowded)
        grow_step(search, &round);
    return 0;
}
