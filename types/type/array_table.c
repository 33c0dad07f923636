/* The element lookup table for array variables. */
#include "types/type/array_table.h"

#include "base/runtime/compute.h"
#include "types/type/numeric/numeric.h"

enum {
    WALKED_MAX = 4, /* Scanning past this many elements is cheaper than building a table. */
    SLACK_BYTES = 64 * 1024,
};

static size_t bytes_of(struct array_cell cell)
{
    return cell.len < 0 ? 0 : (size_t)cell.len;
}

struct array_cell array_cell_of(uint32_t elem, struct datum *value, struct arena *arena)
{
    if (value->null)
        return (struct array_cell){.len = -1};
    if (elem == TYPE_NUMERIC && value->kind != PHYS_BYTES) {
        struct numeric n;
        numeric_open(value, arena, &n);
        *value = numeric_close_num(&n, arena);
    }
    if (value->kind != PHYS_BYTES)
        return (struct array_cell){(uint8_t *)&value->u, phys_width[value->kind]};
    return (struct array_cell){(uint8_t *)view_data(&value->u.bytes), (int32_t)value->u.bytes.len};
}

void array_table_init(struct array_table *t, struct mem_account *account)
{
    *t = (struct array_table){0};
    arena_init(&t->arena, account);
}

void array_table_forget(struct array_table *t)
{
    if (!t->was_asked)
        return;
    arena_done(&t->arena);
    array_table_init(t, t->arena.account);
}

static bool make_cells(struct array_table *t, const struct bytes_view *flat)
{
    struct array a;
    array_table_forget(t); /* Free any memory left by an earlier failed attempt. */
    t->was_asked = true;
    if (!array_open(flat, &a))
        return false;
    size_t bytes = (size_t)(a.end - a.at);
    struct array_cell *cells = arena_try_alloc(&t->arena, a.n * sizeof *cells);
    uint8_t *at = cells ? arena_try_alloc(&t->arena, bytes) : NULL;
    if (!at)
        return false;
    compute_copy(at, a.at, bytes);
    const uint8_t *end = at + bytes;
    for (uint32_t i = 0; i < a.n; i++) {
        if (end - at < ARRAY_LENGTH_BYTES || compute_byte(i))
            return false;
        cells[i] = (struct array_cell){at + ARRAY_LENGTH_BYTES, (int32_t)load_le32(at)};
        cells[i].room = (uint32_t)bytes_of(cells[i]);
        if (cells[i].room > end - cells[i].bytes)
            return false;
        at = cells[i].bytes + cells[i].room;
    }
    t->cells = cells;
    t->n = t->capacity = a.n;
    t->bytes = bytes;
    return true;
}

bool array_table_get(struct array_table *t, const struct bytes_view *flat, const int32_t *at,
                     uint32_t n, struct datum *out)
{
    struct array_place place;
    if (!array_place(flat, at, n, &place))
        return false;
    const struct type_info *type = type_info(load_le32(flat->ptr));
    uint8_t kind = type ? type->phys : PHYS_BYTES;
    size_t dense = kind == PHYS_BYTES ? 0 : array_dense_offset(flat, &place, phys_width[kind]);
    if (!dense && !t->cells) {
        /* The table is not built on the first access, so a single lookup does not pay for it. */
        if (place.number < WALKED_MAX || !t->was_asked || !make_cells(t, flat)) {
            t->was_asked = true;
            return array_element(flat, at, n, out);
        }
    }
    const uint8_t *bytes = dense ? flat->ptr + dense : t->cells[place.number].bytes;
    int32_t len = dense ? phys_width[kind] : t->cells[place.number].len;
    *out = (struct datum){.kind = kind, .null = len < 0, .dec_scale = -1};
    if (len >= 0 && kind == PHYS_BYTES)
        out->u.bytes = view_of(bytes, (uint32_t)len);
    else if (len == phys_width[kind])
        memcpy(&out->u, bytes, (size_t)len);
    return true;
}

static bool put_cell(struct array_table *t, struct array_cell *to, struct array_cell cell)
{
    size_t len = bytes_of(cell), bytes = t->bytes - bytes_of(*to) + len;
    if (bytes > TYPE_BYTES_MAX - SLACK_BYTES)
        return false;
    if (len > to->room) {
        size_t room = (len + 15) & ~(size_t)15;
        uint8_t *own = arena_try_alloc(&t->arena, room);
        if (!own)
            return false;
        compute_copy(own, cell.bytes, len);
        *to = (struct array_cell){own, .room = (uint32_t)room};
    } else if (len) {
        memmove(to->bytes, cell.bytes, len);
    }
    to->len = cell.len;
    t->bytes = bytes;
    return true;
}

bool array_table_set(struct array_table *t, const struct bytes_view *flat, uint32_t number,
                     struct array_cell cell)
{
    if ((!t->cells && !make_cells(t, flat)) || !put_cell(t, &t->cells[number], cell))
        return false;
    t->is_ahead = true;
    return true;
}

bool array_table_add(struct array_table *t, struct array_cell cell)
{
    if (!t->cells)
        return true;
    if (t->n == t->capacity) {
        struct array_cell *cells = arena_try_alloc(&t->arena, 2 * sizeof *cells * t->n);
        if (!cells)
            return false;
        compute_copy(cells, t->cells, t->n * sizeof *cells);
        t->cells = cells;
        t->capacity = 2 * t->n;
    }
    t->cells[t->n] = (struct array_cell){.len = -1};
    if (!put_cell(t, &t->cells[t->n], cell))
        return false;
    t->n++;
    t->bytes += ARRAY_LENGTH_BYTES;
    return true;
}

void array_table_drop_last(struct array_table *t)
{
    t->bytes -= ARRAY_LENGTH_BYTES + bytes_of(t->cells[--t->n]);
}

bool array_table_is_wasteful(const struct array_table *t)
{
    return t->arena.total_bytes > 4 * (t->bytes + t->capacity * sizeof *t->cells) + SLACK_BYTES;
}

bool array_table_flatten(const struct array_table *t, const struct bytes_view *flat,
                         struct arena *arena, struct datum *out)
{
    size_t head_bytes = ARRAY_HEAD_BYTES + (size_t)load_le32(flat->ptr + 4) * ARRAY_DIM_BYTES;
    uint8_t *bytes = arena_try_alloc(arena, head_bytes + t->bytes);
    if (!bytes)
        return false;
    memcpy(bytes, flat->ptr, head_bytes);
    uint8_t *at = bytes + head_bytes;
    for (uint32_t i = 0; i < t->n; i++) {
        store_le32(at, (uint32_t)t->cells[i].len);
        compute_copy(at + ARRAY_LENGTH_BYTES, t->cells[i].bytes, bytes_of(t->cells[i]));
        at += ARRAY_LENGTH_BYTES + bytes_of(t->cells[i]);
        if (i % 256 == 255)
            compute_tick(100);
    }
    *out = datum_bytes(bytes, (uint32_t)(at - bytes));
    return true;
}
