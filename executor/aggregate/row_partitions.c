/* row_partitions.c: converts columns to partitioned rows and back. */
#include "executor/aggregate/row_partitions.h"

#include "base/runtime/compute.h"

#define INLINED static inline __attribute__((always_inline))

enum {
    SEGMENT_ROWS_MIN = 2,
    SEGMENT_ROWS_MAX = BATCH_ROWS / 4,
    STRING_BLOCK_BYTES_MAX = 32 * 1024,
    BATCH_STRING_BYTES_MAX = 2 * 1024 * 1024,
    /* A buffer of this size grows by chunks that are large enough to get huge pages. */
    LARGE_BUFFER_BYTES = 24 * 1024 * 1024,
    LARGE_CHUNK_BYTES = 16 * 1024 * 1024,
};

struct column_layout {
    uint8_t kind;
    bool has_nulls; /* The value is followed by a byte that is 1 for a null. */
    int16_t dec_scale;
    uint32_t offset;
};

struct row_layout {
    uint32_t tag, column_count, row_bytes;
    bool has_hash; /* A row starts with its hash. */
    uint64_t row_count;
    struct column_layout columns[];
};

struct row_segment {
    struct row_segment *next;
    const struct row_layout *layout;
    uint8_t *end; /* The end of the rows. It is set when the next segment starts. */
    uint8_t rows[];
};

struct row_partition {
    uint8_t *next_row, *rows_end; /* The free space of the last segment. */
    uint8_t *next_string;
    size_t string_room_bytes;
    struct row_segment *first, *last;
};

void row_partitions_init(struct row_partitions *buffer, struct mem_account *account)
{
    *buffer = (struct row_partitions){0};
    arena_init(&buffer->arena, account);
}

void row_partitions_clear(struct row_partitions *buffer)
{
    arena_done(&buffer->arena);
    row_partitions_init(buffer, buffer->arena.account);
}

/* ---- writing ---- */

static bool fits_layout(const struct row_layout *layout, uint32_t tag, const struct batch *batch)
{
    if (!layout || layout->tag != tag)
        return false;
    for (uint32_t c = 0; c < batch->n_cols; c++) {
        const struct column_layout *column = &layout->columns[c];
        const struct vec *values = &batch->cols[c];
        if (column->kind != values->kind || column->dec_scale != values->dec_scale ||
            (values->valid && !column->has_nulls))
            return false;
    }
    return true;
}

static void start_layout(struct row_partitions *buffer, uint32_t tag, const struct batch *batch,
                         bool has_hash)
{
    const struct row_layout *old = buffer->layout;
    struct row_layout *layout = buffer->layout =
        arena_zalloc(&buffer->arena, sizeof *layout + batch->n_cols * sizeof *layout->columns);
    layout->tag = tag;
    layout->column_count = batch->n_cols;
    layout->has_hash = has_hash;
    layout->row_bytes = has_hash ? sizeof(uint64_t) : 0;
    for (uint32_t c = 0; c < batch->n_cols; c++) {
        const struct vec *values = &batch->cols[c];
        bool has_nulls = values->valid || (old && old->tag == tag && old->columns[c].has_nulls);
        layout->columns[c] =
            (struct column_layout){values->kind, has_nulls, values->dec_scale, layout->row_bytes};
        layout->row_bytes += phys_width[values->kind] + (has_nulls ? 1u : 0u);
    }
    if (!buffer->partitions)
        buffer->partitions = arena_array(&buffer->arena, struct row_partition, ROW_PARTITIONS);
    for (uint32_t p = 0; p < ROW_PARTITIONS; p++)
        buffer->partitions[p].rows_end = buffer->partitions[p].next_row;
}

/* Segments grow with the number of rows in their layout, which bounds the unused space. */
static void start_segment(struct row_partitions *buffer, struct row_partition *partition)
{
    uint64_t count = SEGMENT_ROWS_MIN + buffer->layout->row_count / ROW_PARTITIONS / 4;
    size_t bytes =
        (count < SEGMENT_ROWS_MAX ? count : SEGMENT_ROWS_MAX) * buffer->layout->row_bytes;
    struct row_segment *segment = arena_alloc(&buffer->arena, sizeof *segment + bytes);
    *segment = (struct row_segment){.layout = buffer->layout};
    if (partition->last) {
        partition->last->end = partition->next_row;
        partition->last->next = segment;
    } else {
        partition->first = segment;
    }
    partition->last = segment;
    partition->next_row = segment->rows;
    partition->rows_end = segment->rows + bytes;
}

static void allocate_rows(struct row_partitions *buffer, const uint64_t *hashes, uint32_t count,
                          uint8_t **rows)
{
    struct row_partition *partitions = buffer->partitions;
    size_t row_bytes = buffer->layout->row_bytes;
    buffer->row_count += count;
    buffer->layout->row_count += count;
    for (uint32_t i = 0; i < count; i++) {
        struct row_partition *partition = &partitions[row_partition_of(hashes[i])];
        if (partition->next_row == partition->rows_end)
            start_segment(buffer, partition);
        rows[i] = partition->next_row;
        partition->next_row += row_bytes;
        __builtin_prefetch(partition->next_row, 1, 2);
    }
}

INLINED void scatter(uint8_t *const *rows, size_t offset, const uint8_t *values,
                     const uint16_t *sel, uint32_t count, size_t width)
{
    for (size_t i = 0; i < count; i++)
        memcpy(rows[i] + offset, values + (sel ? sel[i] : i) * width, width);
}

static const uint8_t *copy_string(struct row_partitions *buffer, struct row_partition *partition,
                                  const struct bytes_view *view)
{
    if (view->len > partition->string_room_bytes) {
        uint64_t spare = buffer->string_bytes / ROW_PARTITIONS / 4;
        partition->string_room_bytes =
            view->len + (spare < STRING_BLOCK_BYTES_MAX ? spare : STRING_BLOCK_BYTES_MAX);
        partition->next_string = arena_alloc(&buffer->arena, partition->string_room_bytes);
    }
    uint8_t *copy = memcpy(partition->next_string, view->ptr, view->len);
    partition->next_string += view->len;
    partition->string_room_bytes -= view->len;
    __builtin_prefetch(partition->next_string + 64, 1, 2);
    return copy;
}

static void write_column(struct row_partitions *buffer, const struct batch *batch, uint32_t c,
                         const uint64_t *hashes, uint8_t *const *rows)
{
    const struct column_layout column = buffer->layout->columns[c];
    const struct vec *values = &batch->cols[c];
    uint32_t count = batch_count(batch), width = phys_width[column.kind];
    for (uint32_t i = 0; column.has_nulls && i < count; i++)
        rows[i][column.offset + width] = vec_is_null(values, batch_row(batch, i));
    if (column.kind == PHYS_BYTES) {
        for (uint32_t i = 0; i < count; i++) {
            uint32_t row = batch_row(batch, i);
            struct bytes_view view = {0};
            if (!vec_is_null(values, row))
                view = ((const struct bytes_view *)values->data)[row];
            if (view.len > VIEW_INLINE)
                view.ptr =
                    copy_string(buffer, &buffer->partitions[row_partition_of(hashes[i])], &view);
            memcpy(rows[i] + column.offset, &view, sizeof view);
        }
    } else if (width == 1) {
        scatter(rows, column.offset, values->data, batch->sel, count, 1);
    } else if (width == 2) {
        scatter(rows, column.offset, values->data, batch->sel, count, 2);
    } else if (width == 4) {
        scatter(rows, column.offset, values->data, batch->sel, count, 4);
    } else if (width == 8) {
        scatter(rows, column.offset, values->data, batch->sel, count, 8);
    } else {
        scatter(rows, column.offset, values->data, batch->sel, count, 16);
    }
    compute_tick(1 + count / 16);
}

static uint64_t count_string_bytes(const struct batch *batch, const struct vec *values)
{
    const struct bytes_view *views = values->data;
    uint64_t bytes = 0;
    for (uint32_t i = 0, count = batch_count(batch); i < count; i++) {
        uint32_t row = batch_row(batch, i);
        if (!vec_is_null(values, row))
            bytes += views[row].len > VIEW_INLINE ? views[row].len : 0;
    }
    return bytes;
}

bool row_partitions_add(struct row_partitions *buffer, uint32_t tag, struct batch *batch,
                        const uint64_t *hashes, bool keeps_hashes)
{
    uint32_t count = batch_count(batch);
    uint64_t string_bytes = 0;
    for (uint32_t c = 0; c < batch->n_cols; c++) {
        vec_flatten(&batch->cols[c], batch->sel, batch->n_sel, batch->arena);
        if (batch->cols[c].kind == PHYS_BYTES)
            string_bytes += count_string_bytes(batch, &batch->cols[c]);
    }
    if (string_bytes > BATCH_STRING_BYTES_MAX)
        return false;
    buffer->string_bytes += string_bytes;
    if (buffer->arena.total_bytes >= LARGE_BUFFER_BYTES)
        buffer->arena.chunk_bytes = LARGE_CHUNK_BYTES;
    if (!fits_layout(buffer->layout, tag, batch))
        start_layout(buffer, tag, batch, keeps_hashes);
    uint8_t **rows = arena_alloc(batch->arena, count * sizeof *rows);
    allocate_rows(buffer, hashes, count, rows);
    if (buffer->layout->has_hash)
        scatter(rows, 0, (const uint8_t *)hashes, NULL, count, sizeof *hashes);
    for (uint32_t c = 0; c < batch->n_cols; c++)
        write_column(buffer, batch, c, hashes, rows);
    return true;
}

/* ---- reading ---- */

struct row_partition_reader row_partitions_reader(const struct row_partitions *buffer,
                                                  uint32_t partition)
{
    if (!buffer->partitions)
        return (struct row_partition_reader){0};
    return (struct row_partition_reader){.partition = &buffer->partitions[partition],
                                         .next = buffer->partitions[partition].first};
}

INLINED void gather(uint8_t *to, const uint8_t *from, size_t stride, uint32_t count, size_t width)
{
    for (size_t i = 0; i < count; i++)
        memcpy(to + i * width, from + i * stride, width);
}

static uint32_t count_rows(const struct row_partition *partition, const struct row_segment *segment)
{
    const uint8_t *end = segment->next ? segment->end : partition->next_row;
    return (uint32_t)((size_t)(end - segment->rows) / segment->layout->row_bytes);
}

/* Appends the rows of the reader's next segment to the batch. */
static void read_segment(struct row_partition_reader *reader, struct batch *batch)
{
    const struct row_segment *segment = reader->next;
    uint32_t count = count_rows(reader->partition, segment), first = batch->n_rows;
    size_t stride = segment->layout->row_bytes;
    if (reader->hashes)
        gather((uint8_t *)(reader->hashes + first), segment->rows, stride, count, sizeof(uint64_t));
    for (uint32_t c = 0; c < batch->n_cols; c++) {
        const struct column_layout column = segment->layout->columns[c];
        size_t width = phys_width[column.kind];
        const uint8_t *from = segment->rows + column.offset;
        uint8_t *to = (uint8_t *)batch->cols[c].data + first * width;
        if (width == 1)
            gather(to, from, stride, count, 1);
        else if (width == 2)
            gather(to, from, stride, count, 2);
        else if (width == 4)
            gather(to, from, stride, count, 4);
        else if (width == 8)
            gather(to, from, stride, count, 8);
        else
            gather(to, from, stride, count, 16);
        for (uint32_t i = 0; column.has_nulls && i < count; i++)
            if (from[i * stride + width])
                vec_set_null(&batch->cols[c], first + i, batch->arena);
    }
    compute_tick(1 + count * batch->n_cols / 64);
    batch->n_rows += count;
    reader->next = segment->next;
}

struct batch *row_partitions_read(struct row_partition_reader *reader, struct mem_account *account)
{
    if (!reader->next)
        return NULL;
    const struct row_layout *layout = reader->next->layout;
    const struct row_segment *end = reader->next;
    uint32_t count = 0;
    for (; end && end->layout == layout && count <= BATCH_ROWS - SEGMENT_ROWS_MAX; end = end->next)
        count += count_rows(reader->partition, end);
    struct batch *batch = batch_create(layout->column_count, account);
    for (uint32_t c = 0; c < batch->n_cols; c++) {
        const struct column_layout *column = &layout->columns[c];
        void *data = arena_alloc(batch->arena, (size_t)count * phys_width[column->kind]);
        batch->cols[c] = (struct vec){
            .kind = column->kind, .dec_scale = column->dec_scale, .n = count, .data = data};
    }
    reader->tag = layout->tag;
    reader->hashes = layout->has_hash ? arena_alloc(batch->arena, count * sizeof(uint64_t)) : NULL;
    while (reader->next != end)
        read_segment(reader, batch);
    return batch;
}
