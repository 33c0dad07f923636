/* lsm_weigh.c: adds up the files, blocks and memtable rows within a span. */
#include "storage/lsm/transfer/lsm_weigh.h"

#include <math.h>

#include "storage/lsm/lsm_int.h"

enum {
    PRECISION = 64, /* A block below this share of the span is not worth reading. */
    TOWERS_MIN = 256,
    TOWERS_PER_PIECE = 4,
};

struct walk {
    struct task *task;
    const struct kv_span *span;
    double piece_bytes; /* Anything larger is taken apart. */
    uint64_t towers_min;
    lsm_weigh_fn *visit; /* It may be NULL. */
    void *ctx;
    struct lsm_weight sum;
};

static bool is_before(const struct kv_span *span, const uint8_t *key, uint32_t key_len)
{
    return key_compare(key, key_len, span->start, span->start_len) < 0;
}

static bool is_beyond(const struct kv_span *span, const uint8_t *key, uint32_t key_len)
{
    return span->end && key_compare(key, key_len, span->end, span->end_len) >= 0;
}

static void add_piece(struct walk *walk, const uint8_t *key, uint32_t key_len, double bytes,
                      double versions)
{
    walk->sum.bytes += bytes;
    walk->sum.versions += versions;
    if (walk->visit)
        walk->visit(walk->ctx, key, key_len, bytes);
}

/* ---- files ---- */

static uint32_t seek_row(const struct sst_block *block, const uint8_t *key, uint32_t key_len,
                         struct buf *scratch)
{
    return sst_block_seek(block, 0, &(struct sst_probe){.key = key, .len = key_len}, scratch);
}

static int add_rows(struct walk *walk, const struct lsm_file *file,
                    const struct sst_index_entry *entry, double bytes, struct err *err)
{
    struct sst_block *block;
    if (sst_file_block(walk->task, file->sst, entry, 0, 0, NULL, &block, err))
        return err->code;

    const struct kv_span *span = walk->span;
    struct buf key = {0};
    uint32_t row = seek_row(block, span->start, span->start_len, &key);
    uint32_t end = span->end ? seek_row(block, span->end, span->end_len, &key) : block->n_rows;
    double row_bytes = bytes / block->n_rows;
    while (row < end) {
        uint32_t count = (uint32_t)fmin(end - row, fmax(walk->piece_bytes / row_bytes, 1));
        buf_reset(&key);
        sst_block_key(block, row, &key);
        add_piece(walk, key.data, (uint32_t)key.len, count * row_bytes, count);
        row += count;
    }

    buf_done(&key);
    sst_cached_unref(&block->cached);
    task_tick(walk->task, entry->rows);
    return 0;
}

/* Returns where the first `count` blocks end. Their long values lie between them. */
static double find_end(const struct sst_index *index, uint32_t count)
{
    if (!count)
        return 0;
    struct sst_index_entry last = sst_index_get(index, count - 1);
    return (double)(last.offset + last.size);
}

static int add_blocks(struct walk *walk, const struct lsm_file *file, const struct sst_index *index,
                      struct err *err)
{
    const struct kv_span *span = walk->span;
    uint32_t first = sst_index_seek(index, span->start, span->start_len);
    uint32_t last = span->end ? sst_index_seek(index, span->end, span->end_len) : index->n_blocks;
    double scale = (double)file->meta.size_bytes / find_end(index, index->n_blocks);
    double known_bytes = walk->sum.bytes + scale * (find_end(index, last) - find_end(index, first));

    for (uint32_t i = first; i <= last && i < index->n_blocks; i++) {
        struct sst_index_entry entry = sst_index_get(index, i);
        if (is_beyond(span, entry.first_key, entry.first_len))
            break;

        double bytes = scale * (find_end(index, i + 1) - find_end(index, i));
        bool begins_inside = !is_before(span, entry.first_key, entry.first_len);
        bool is_cut = !begins_inside || i == last;
        if (bytes > walk->piece_bytes || (is_cut && bytes * PRECISION > known_bytes)) {
            if (add_rows(walk, file, &entry, bytes, err))
                return err->code;
        } else if (begins_inside) {
            add_piece(walk, entry.first_key, entry.first_len, bytes, entry.rows);
        }
        task_tick(walk->task, 1);
    }
    return 0;
}

static int add_file(struct walk *walk, const struct lsm_file *file, struct err *err)
{
    const struct manifest_file *meta = &file->meta;
    if (is_before(walk->span, meta->max_key, meta->max_key_len) ||
        is_beyond(walk->span, meta->min_key, meta->min_key_len))
        return 0;

    bool is_inside = !is_before(walk->span, meta->min_key, meta->min_key_len) &&
                     !is_beyond(walk->span, meta->max_key, meta->max_key_len);
    if (is_inside && (double)meta->size_bytes <= walk->piece_bytes) {
        add_piece(walk, meta->min_key, meta->min_key_len, (double)meta->size_bytes,
                  (double)meta->row_count);
        return 0;
    }

    struct sst_index *index;
    if (sst_file_index(walk->task, file->sst, NULL, &index, err))
        return err->code;
    int code = add_blocks(walk, file, index, err);
    sst_cached_unref(&index->cached);
    return code;
}

/* ---- memtables ---- */

/* Returns the next tower that reaches the level, or NULL at the end of the span. */
static const struct mem_node *next_tower(const struct walk *walk, const struct mem_node *node,
                                         uint32_t level)
{
    node = atomic_load_explicit(&node->links[level].next, memory_order_acquire);
    return node && !is_beyond(walk->span, mem_node_key(node), node->key_len) ? node : NULL;
}

/* Returns the highest level that has enough towers in the span, and the first of them or NULL. */
static uint32_t choose_level(const struct walk *walk, const struct memtable *memtable,
                             const struct mem_node **first)
{
    const struct mem_node *before = memtable->head;
    for (uint32_t level = MEMTABLE_HEIGHT_MAX - 1;; level--) {
        const struct mem_node *node;
        while ((node = next_tower(walk, before, level)) &&
               is_before(walk->span, mem_node_key(node), node->key_len))
            before = node;
        *first = node;

        uint64_t count = 0;
        for (; level && node && count < walk->towers_min; node = next_tower(walk, node, level))
            count++;
        if (!level || count == walk->towers_min)
            return level;
    }
}

static void add_memtable(struct walk *walk, const struct memtable *memtable)
{
    const struct mem_node *node;
    uint32_t level = choose_level(walk, memtable, &node);
    double versions = 1U << 2 * level; /* One tower in four reaches the next level. */
    for (; node; node = next_tower(walk, node, level)) {
        size_t bytes = sizeof *node + 2 * sizeof *node->links + node->key_len + node->row_len;
        add_piece(walk, mem_node_key(node), node->key_len, versions * (double)bytes, versions);
        task_tick(walk->task, 1);
    }
}

/* ---- trees ---- */

static int add_tree(struct walk *walk, const struct lsm_snapshot *snapshot, struct err *err)
{
    /* The largest run comes first, so that the cut blocks of the others can be neglected. */
    for (size_t r = snapshot->version->n_runs; r-- > 0;) {
        const struct lsm_run *run = &snapshot->version->runs[r];
        for (size_t i = 0; i < run->n_files; i++)
            if (add_file(walk, run->files[i], err))
                return err->code;
    }

    for (size_t i = 0; i < snapshot->n_mems; i++)
        add_memtable(walk, snapshot->mems[i]);
    return 0;
}

int lsm_weigh(struct task *task, struct lsm_snapshot *snapshot, const struct kv_span *span,
              struct lsm_weight *sum, struct err *err)
{
    struct walk walk = {task, span, .piece_bytes = HUGE_VAL, .towers_min = TOWERS_MIN};
    if (add_tree(&walk, snapshot, err))
        return err->code;

    sum->bytes += walk.sum.bytes;
    sum->versions += walk.sum.versions;
    return 0;
}

int lsm_weigh_pieces(struct task *task, struct lsm_snapshot *snapshot, const struct kv_span *span,
                     uint32_t piece_count, lsm_weigh_fn *visit, void *ctx, struct err *err)
{
    struct lsm_weight total = {0};
    if (lsm_weigh(task, snapshot, span, &total, err))
        return err->code;

    struct walk walk = {.task = task,
                        .span = span,
                        .piece_bytes = total.bytes / piece_count,
                        .towers_min = TOWERS_MIN + (uint64_t)piece_count * TOWERS_PER_PIECE,
                        .visit = visit,
                        .ctx = ctx};
    return add_tree(&walk, snapshot, err);
}
