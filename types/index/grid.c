/* grid.c: encodes, decodes and searches the keys of shapes. */
#include "types/index/grid.h"

#include <float.h>
#include <math.h>
#include <string.h>

enum { TAG_POINT = 'p', TAG_SHAPE = 's', END_OF_DIGITS = 1, FIRST_DIGIT = 64, DIGIT_BITS = 6 };
enum { PLANE_BITS = 60, SPACE_BITS = 30, PART_BITS = 7, KEY_BYTES_MAX = 32 };
/* The most cells that cover the box of a search for points. */
enum { POINT_CELLS_MAX = 12 };

#define EVEN_LIMIT 0x1p31
#define EVEN_POSITIONS (INT64_C(1) << 55)
#define EVEN_LIMIT_BITS UINT64_C(0x41e0000000000000)
#define INFINITY_BITS UINT64_C(0x7ff0000000000000)

static uint32_t count_bits(const struct grid_space *space)
{
    return space->axis_count == 2 ? PLANE_BITS : SPACE_BITS;
}

/* Returns how many bits of each position a digit holds. */
static uint32_t count_digit_bits(const struct grid_space *space)
{
    return space->axis_count == 2 ? DIGIT_BITS / 2 : DIGIT_BITS / 3;
}

/* ---- positions ---- */

static int64_t round_down(double x)
{
    int64_t whole = (int64_t)x;
    return whole - ((double)whole > x);
}

static uint64_t find_position(const struct grid_space *space, double x)
{
    const int64_t middle = INT64_C(1) << (count_bits(space) - 1);
    if (space->axis_count == 3)
        return (uint64_t)(x <= -2 ? 0 : x >= 2 ? 2 * middle - 1 : middle + round_down(x * 0x1p28));
    double size = fabs(x);
    if (size < EVEN_LIMIT)
        return (uint64_t)(middle + round_down(x * 0x1p24));
    uint64_t bits;
    memcpy(&bits, &size, sizeof bits);
    int64_t steps = EVEN_POSITIONS + (int64_t)((bits - EVEN_LIMIT_BITS) >> 4);
    return (uint64_t)(x > 0 ? middle + steps : middle - steps - 1);
}

/* Returns the border between a position and the one before it. */
static inline double find_border(const struct grid_space *space, uint64_t position)
{
    const int64_t middle = INT64_C(1) << (count_bits(space) - 1);
    int64_t steps = (int64_t)position - middle, size = steps < 0 ? -steps : steps;
    if (space->axis_count == 3)
        return size >= middle ? (double)steps * HUGE_VAL : (double)steps * 0x1p-28;
    if (size <= EVEN_POSITIONS)
        return (double)steps * 0x1p-24;
    uint64_t bits = EVEN_LIMIT_BITS + ((uint64_t)(size - EVEN_POSITIONS) << 4);
    double x = HUGE_VAL;
    if (bits < INFINITY_BITS)
        memcpy(&x, &bits, sizeof x);
    return steps < 0 ? -x : x;
}

/* The lowest and highest positions of a box. */
struct area {
    uint64_t low[GRID_AXES_MAX], high[GRID_AXES_MAX];
};

static bool has_nan(const struct grid_box *box)
{
    bool found = false;
    for (uint32_t i = 0; i < GRID_AXES_MAX; i++)
        found |= !(box->low[i] <= box->high[i]);
    return found;
}

static struct grid_box make_whole_box(const struct grid_space *space)
{
    struct grid_cell root = grid_root(space);
    return grid_cell_box(space, &root);
}

static struct area find_area(const struct grid_space *space, const struct grid_box *box)
{
    struct area area = {0};
    for (uint32_t i = 0; i < space->axis_count; i++) {
        area.low[i] = find_position(space, box->low[i]);
        area.high[i] = find_position(space, box->high[i]);
    }
    return area;
}

/* Returns how many cells of one size the area meets, or `most` + 1 if there are more. */
static uint32_t count_cells(const struct area *area, uint32_t shift, uint32_t most)
{
    uint64_t count = 1;
    for (uint32_t i = 0; i < GRID_AXES_MAX; i++) {
        uint64_t cells = (area->high[i] >> shift) - (area->low[i] >> shift) + 1;
        if (cells > most || (count *= cells) > most)
            return most + 1;
    }
    return (uint32_t)count;
}

static struct grid_cell find_cell(const struct area *area, uint32_t shift, uint32_t number)
{
    struct grid_cell cell = {.shift = (uint8_t)shift};
    for (uint32_t i = 0; i < GRID_AXES_MAX; i++) {
        uint32_t cells = (uint32_t)((area->high[i] >> shift) - (area->low[i] >> shift) + 1);
        cell.at[i] = ((area->low[i] >> shift) + number % cells) << shift;
        number /= cells;
    }
    return cell;
}

/* ---- boxes ---- */

struct grid_box grid_empty_box(void)
{
    return (struct grid_box){{-HUGE_VAL, -HUGE_VAL}, {-HUGE_VAL, -HUGE_VAL}};
}

static double widen_upward(double x, double distance)
{
    const double huge = (double)FLT_MAX / 2;
    x = x < -huge ? -huge : x;
    x += distance + (fabs(x) + distance) * 0x1p-21 + (double)FLT_MIN;
    return x > huge ? HUGE_VAL : x;
}

struct grid_box grid_widen(const struct grid_space *space, const struct grid_box *box,
                           double distance)
{
    struct grid_box wide = {0};
    if (has_nan(box) || !(distance >= 0))
        return make_whole_box(space);
    distance += space->tolerance;
    for (uint32_t i = 0; i < space->axis_count; i++) {
        wide.low[i] = -widen_upward(-box->low[i], distance);
        wide.high[i] = widen_upward(box->high[i], distance);
    }
    return wide;
}

double grid_gap(const struct grid_box *a, const struct grid_box *b)
{
    double sum = 0;
    for (uint32_t i = 0; i < GRID_AXES_MAX; i++) {
        double gap = a->low[i] > b->high[i]   ? a->low[i] - b->high[i]
                     : b->low[i] > a->high[i] ? b->low[i] - a->high[i]
                                              : 0;
        sum += gap * gap;
    }
    double gap = sqrt(sum) * (1 - 0x1p-20);
    return gap < GRID_GAP_MAX ? gap : GRID_GAP_MAX;
}

double grid_width(const struct grid_box *box)
{
    double width = 0;
    for (uint32_t i = 0; i < GRID_AXES_MAX; i++)
        if (box->high[i] - box->low[i] > width)
            width = box->high[i] - box->low[i];
    return width;
}

/* ---- keys ---- */

/* The bits of a digit belong to the axes in turn. These tables have them sorted by axis. */
#define BIT(digit, from, to) (((digit) >> (from) & 1) << (to))
#define IN_PLANE(d)                                                                                \
    BIT(d, 5, 5) | BIT(d, 3, 4) | BIT(d, 1, 3) | BIT(d, 4, 2) | BIT(d, 2, 1) | BIT(d, 0, 0)
#define IN_SPACE(d)                                                                                \
    BIT(d, 5, 5) | BIT(d, 2, 4) | BIT(d, 4, 3) | BIT(d, 1, 2) | BIT(d, 3, 1) | BIT(d, 0, 0)
#define FOUR(f, d) f(d), f((d) + 1), f((d) + 2), f((d) + 3)
#define SIXTEEN(f, d) FOUR(f, d), FOUR(f, (d) + 4), FOUR(f, (d) + 8), FOUR(f, (d) + 12)
#define ALL(f) SIXTEEN(f, 0), SIXTEEN(f, 16), SIXTEEN(f, 32), SIXTEEN(f, 48)
static const uint8_t plane_digits[] = {ALL(IN_PLANE)}, space_digits[] = {ALL(IN_SPACE)};

/* Writes the digits of the cell's lowest corner, and returns their number. */
static uint32_t put_digits(const struct grid_space *space, const struct grid_cell *cell,
                           uint8_t *out)
{
    static const uint8_t by_two[] = {0, 1, 4, 5, 16, 17, 20, 21}, by_three[] = {0, 1, 8, 9};
    const uint64_t *at = cell->at;
    uint32_t count = 0;
    for (uint32_t shift = count_bits(space); shift > cell->shift;) {
        shift -= count_digit_bits(space);
        int digit = space->axis_count == 2
                        ? by_two[at[0] >> shift & 7] << 1 | by_two[at[1] >> shift & 7]
                        : by_three[at[0] >> shift & 3] << 2 | by_three[at[1] >> shift & 3] << 1 |
                              by_three[at[2] >> shift & 3];
        out[count++] = (uint8_t)(FIRST_DIGIT + digit);
    }
    return count;
}

static uint32_t find_part_shift(uint32_t shift)
{
    return shift > PART_BITS ? shift - PART_BITS : 0;
}

static void add_shape_key(const struct grid_space *space, const struct area *area,
                          const struct grid_cell *cell, struct item_list *out)
{
    uint8_t key[KEY_BYTES_MAX];
    uint32_t len = put_digits(space, cell, key), part_shift = find_part_shift(cell->shift);
    key[len++] = END_OF_DIGITS;
    for (uint32_t i = 0; i < space->axis_count; i++) {
        uint64_t first = cell->at[i], last = first + (UINT64_C(1) << cell->shift) - 1;
        uint64_t low = area->low[i] > first ? area->low[i] : first;
        uint64_t high = area->high[i] < last ? area->high[i] : last;
        key[len++] = (uint8_t)(1 + ((low - first) >> part_shift));
        key[len++] = (uint8_t)(1 + ((high - first) >> part_shift));
    }
    item_add(out, TAG_SHAPE, key, len);
}

static bool meets_two_cells_at_most(const struct area *area, uint32_t shift)
{
    bool fits = true;
    for (uint32_t i = 0; i < GRID_AXES_MAX; i++)
        fits &= (area->high[i] >> shift) - (area->low[i] >> shift) < 2;
    return fits;
}

int grid_add_keys(const struct grid_space *space, uint32_t type, const struct datum *value,
                  struct item_list *out, struct err *err)
{
    struct grid_box box;
    if (space->find_box(type, value, out->arena, &box, err))
        return err->code;
    if (has_nan(&box))
        box = make_whole_box(space);
    struct area area = find_area(space, &box);
    if (count_cells(&area, 0, 1) == 1) {
        uint8_t key[KEY_BYTES_MAX];
        struct grid_cell cell = find_cell(&area, 0, 0);
        item_add(out, TAG_POINT, key, put_digits(space, &cell, key));
        return 0;
    }
    uint32_t shift = count_digit_bits(space);
    while (!meets_two_cells_at_most(&area, shift))
        shift += count_digit_bits(space);
    for (uint32_t i = count_cells(&area, shift, 1 << GRID_AXES_MAX); i-- > 0;) {
        struct grid_cell cell = find_cell(&area, shift, i);
        add_shape_key(space, &area, &cell, out);
    }
    return 0;
}

static struct grid_cell read_digits(const struct grid_space *space, const uint8_t *digits,
                                    uint32_t count)
{
    uint64_t x = 0, y = 0, z = 0;
    for (uint32_t i = 0; space->axis_count == 2 && i < count; i++) {
        uint32_t bits = plane_digits[digits[i] % FIRST_DIGIT];
        x = x << 3 | bits >> 3;
        y = y << 3 | (bits & 7);
    }
    for (uint32_t i = 0; space->axis_count == 3 && i < count; i++) {
        uint32_t bits = space_digits[digits[i] % FIRST_DIGIT];
        x = x << 2 | bits >> 4;
        y = y << 2 | (bits >> 2 & 3);
        z = z << 2 | (bits & 3);
    }
    uint32_t shift = count_bits(space) - count * count_digit_bits(space);
    return (struct grid_cell){{x << shift, y << shift, z << shift}, (uint8_t)shift};
}

struct grid_box grid_key_box(const struct grid_space *space, const uint8_t *key, uint32_t len)
{
    bool is_point = len && key[0] == TAG_POINT;
    uint32_t other_bytes = is_point ? 1 : 2 + 2 * space->axis_count;
    if (len < other_bytes || (len - other_bytes) * count_digit_bits(space) > count_bits(space))
        return make_whole_box(space);
    struct grid_cell cell = read_digits(space, key + 1, len - other_bytes);
    if (is_point)
        return grid_cell_box(space, &cell);
    struct grid_box box = {0};
    uint32_t part_shift = find_part_shift(cell.shift);
    const uint8_t *parts = key + len - (size_t)2 * space->axis_count;
    for (uint32_t i = 0; i < space->axis_count; i++, parts += 2) {
        box.low[i] =
            find_border(space, cell.at[i] + ((uint64_t)(uint8_t)(parts[0] - 1) << part_shift));
        box.high[i] = find_border(space, cell.at[i] + ((uint64_t)parts[1] << part_shift));
    }
    return box;
}

/* ---- cells ---- */

struct grid_cell grid_root(const struct grid_space *space)
{
    return (struct grid_cell){.shift = (uint8_t)count_bits(space)};
}

struct grid_cell grid_center(const struct grid_space *space, const struct grid_box *box)
{
    struct area area = find_area(space, box);
    struct grid_cell cell = {0};
    for (uint32_t i = 0; i < GRID_AXES_MAX; i++)
        cell.at[i] = (area.low[i] + area.high[i]) / 2;
    return cell;
}

int grid_compare_cells(const struct grid_cell *a, const struct grid_cell *b)
{
    uint32_t axis = 0; /* It has the highest bit that differs. */
    for (uint32_t i = 1; i < GRID_AXES_MAX; i++) {
        uint64_t best = a->at[axis] ^ b->at[axis], next = a->at[i] ^ b->at[i];
        if (best < next && best < (best ^ next))
            axis = i;
    }
    return (a->at[axis] > b->at[axis]) - (a->at[axis] < b->at[axis]);
}

struct grid_box grid_cell_box(const struct grid_space *space, const struct grid_cell *cell)
{
    struct grid_box box = {0};
    for (uint32_t i = 0; i < space->axis_count; i++) {
        box.low[i] = find_border(space, cell->at[i]);
        box.high[i] = find_border(space, cell->at[i] + (UINT64_C(1) << cell->shift));
    }
    return box;
}

uint32_t grid_split(const struct grid_space *space, const struct grid_cell *cell,
                    struct grid_cell parts[GRID_PARTS_MAX])
{
    uint32_t count = 0;
    if (!cell->shift || cell->is_own_only)
        return 0;
    for (; count < 1U << space->axis_count; count++) {
        parts[count] = (struct grid_cell){.shift = (uint8_t)(cell->shift - 1)};
        for (uint32_t i = 0; i < space->axis_count; i++)
            parts[count].at[i] = cell->at[i] | (uint64_t)(count >> i & 1) << (cell->shift - 1);
    }
    if (cell->shift % count_digit_bits(space) == 0) {
        parts[count] = *cell;
        parts[count++].is_own_only = true;
    }
    return count;
}

static struct item_search *make_span(const struct grid_space *space, const struct grid_cell *cell,
                                     uint8_t tag, bool has_later, struct arena *arena)
{
    uint8_t low[KEY_BYTES_MAX], high[KEY_BYTES_MAX];
    uint32_t len = put_digits(space, cell, low);
    uint32_t open_bits = cell->shift % count_digit_bits(space) * space->axis_count;
    if (cell->is_own_only)
        low[len++] = END_OF_DIGITS;
    memcpy(high, low, len);
    if (len)
        high[len - 1] |= (uint8_t)((1U << open_bits) - 1);
    return item_search_span(arena, tag, view_of(low, len), view_of(high, has_later ? 0 : len));
}

uint32_t grid_cell_spans(const struct grid_space *space, const struct grid_cell *cell,
                         bool has_later, struct arena *arena,
                         struct item_search *out[GRID_CELL_SPANS_MAX])
{
    out[0] = make_span(space, cell, TAG_SHAPE, has_later, arena);
    if (cell->is_own_only)
        return 1;
    out[1] = make_span(space, cell, TAG_POINT, has_later, arena);
    return 2;
}

/* ---- searches ---- */

struct grid_filter {
    struct item_filter filter;
    const struct grid_space *space;
    struct grid_box box;
    double distance;
};

static bool accepts_key(const struct item_filter *filter, const uint8_t *key, uint32_t len)
{
    const struct grid_filter *f = (const struct grid_filter *)filter;
    struct grid_box box = grid_key_box(f->space, key, len);
    return !(grid_gap(&box, &f->box) > f->distance);
}

/* Returns the size of the smallest cells of which the area meets at most `most`. */
static uint32_t choose_shift(const struct area *area, uint32_t most)
{
    uint32_t shift = 0;
    while (count_cells(area, shift, most) > most)
        shift++;
    return shift;
}

static struct item_search *search_area(const struct grid_space *space, const struct area *area,
                                       struct arena *arena)
{
    const uint32_t most = 1U << space->axis_count, step = count_digit_bits(space);
    struct item_search **parts = arena_array(
        arena, struct item_search *, POINT_CELLS_MAX + most * (1 + count_bits(space) / step));
    uint32_t count = 0, shift = choose_shift(area, POINT_CELLS_MAX);
    for (uint32_t i = count_cells(area, shift, POINT_CELLS_MAX); i-- > 0;) {
        struct grid_cell cell = find_cell(area, shift, i);
        parts[count++] = make_span(space, &cell, TAG_POINT, false, arena);
    }
    uint32_t least = choose_shift(area, most);
    for (shift = least; shift <= count_bits(space); shift += step - shift % step) {
        for (uint32_t i = count_cells(area, shift, most); i-- > 0;) {
            struct grid_cell cell = find_cell(area, shift, i);
            cell.is_own_only = shift > least;
            parts[count++] = make_span(space, &cell, TAG_SHAPE, false, arena);
        }
    }
    return item_search_join(arena, ITEM_OR, parts, count);
}

int grid_search(const struct grid_space *space, const struct item_condition *c,
                struct item_search **out, struct err *err)
{
    struct grid_box box;
    if (space->find_box(c->type, &c->operand, c->arena, &box, err))
        return err->code;
    /* An exclusion constraint needs the keys even of a search that finds all rows. */
    double distance = c->distance >= 0 ? c->distance / space->within_unit : HUGE_VAL;
    struct grid_filter *filter = arena_new(c->arena, struct grid_filter);
    *filter = (struct grid_filter){{accepts_key}, space, grid_widen(space, &box, 0), distance};
    box = grid_widen(space, &box, filter->distance);
    struct area area = find_area(space, &box);
    *out = search_area(space, &area, c->arena);
    (*out)->filter = &filter->filter;
    return 0;
}
