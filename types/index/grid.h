/* grid.h: the index keys of shapes, which are cells of an even grid in two or three dimensions.
 *
 * A coordinate is mapped to an integer position. In the plane, a position has 60 bits. The steps
 * are 2^-24 wide up to 2^31, and grow with the number beyond. In space, which holds the unit
 * sphere, a position has 30 bits and the steps are 2^-28 wide. A cell is a square or cube whose
 * side is a power of two. A digit of a key selects one of 64 cells in the cell before it.
 *
 *     point := 'p', all digits
 *     shape := 's', the first digits, 0x01, the lowest and highest 128th of the cell on each axis
 *
 * A point has one key. Any other shape has one for each cell that it meets, among the smallest
 * cells of which it meets at most two on each axis. The keys within a cell are adjacent. Each key
 * describes a box, so a search can reject an entry without reading its row.
 *
 * Invariants:
 * 1. The boxes of a value's keys together contain its bounding box.
 * 2. No key has a zero byte.
 * 3. The keys are stored, depend on no library, and must never change.
 */
#ifndef CAIRN_TYPES_INDEX_GRID_H
#define CAIRN_TYPES_INDEX_GRID_H

#include "types/index/item.h"

enum { GRID_AXES_MAX = 3, GRID_CELL_SPANS_MAX = 2 };
/* grid_gap returns no more than this. */
#define GRID_GAP_MAX 1e38

/* The third axis of a box in the plane is zero. */
struct grid_box {
    double low[GRID_AXES_MAX], high[GRID_AXES_MAX];
};

/* Describes a type of shapes. The lists have names of functions, each surrounded by spaces, whose
 * first two arguments are shapes. The planner derives searches, joins and estimates from them. */
struct grid_space {
    uint32_t axis_count;
    /* Sets *out to the bounding box. A box with a NaN stands for the whole space. */
    int (*find_box)(uint32_t type, const struct datum *value, struct arena *arena,
                    struct grid_box *out, struct err *err);
    /* These strict functions are false unless the boxes meet. They may round them to floats. */
    const char *meeting;
    /* These are false unless the boxes are at most the third argument apart. */
    const char *within;
    /* These return at least least_distance, or null, NaN or at least GRID_GAP_MAX. */
    const char *distances;
    /* Returns the least distance from `shape` to one whose box is `gap` away. NULL means `gap`. */
    double (*least_distance)(const struct datum *shape, double gap);
    double within_unit; /* The least value of `within` for boxes that are 1 apart. */
    double tolerance;   /* The functions may take boxes for this much nearer than they are. */
};

/* Returns the box of an empty shape, which meets only those of other empty or infinite shapes. */
struct grid_box grid_empty_box(void);
/* Returns the box grown by `distance` and by more than any rounding to floats. A NaN or a negative
 * distance gives the whole space. */
struct grid_box grid_widen(const struct grid_space *space, const struct grid_box *box,
                           double distance);
/* Returns slightly less than the distance of two boxes without NaN. */
double grid_gap(const struct grid_box *a, const struct grid_box *b);
/* Returns the length of the longest side. */
double grid_width(const struct grid_box *box);

/* These implement the functions of struct item_support. */
MUST_CHECK int grid_add_keys(const struct grid_space *space, uint32_t type,
                             const struct datum *value, struct item_list *out, struct err *err);
MUST_CHECK int grid_search(const struct grid_space *space, const struct item_condition *c,
                           struct item_search **out, struct err *err);
/* Returns the box of a key. A malformed key gives the whole space. */
struct grid_box grid_key_box(const struct grid_space *space, const uint8_t *key, uint32_t len);

/* ---- cells ---- */

struct grid_cell {
    uint64_t at[GRID_AXES_MAX]; /* The lowest positions. */
    uint8_t shift;              /* The side has 2^shift positions. */
    bool is_own_only;           /* It stands only for the keys of this cell, not of smaller ones. */
};

struct grid_cell grid_root(const struct grid_space *space);
/* Returns the smallest cell at the center of a box without NaN. */
struct grid_cell grid_center(const struct grid_space *space, const struct grid_box *box);
/* Orders cells of one size as their keys are ordered. */
int grid_compare_cells(const struct grid_cell *a, const struct grid_cell *b);
struct grid_box grid_cell_box(const struct grid_space *space, const struct grid_cell *cell);
enum { GRID_PARTS_MAX = (1 << GRID_AXES_MAX) + 1 };
/* Divides the keys of a cell among `parts`, and returns their number, or 0 if it cannot. */
uint32_t grid_split(const struct grid_space *space, const struct grid_cell *cell,
                    struct grid_cell parts[GRID_PARTS_MAX]);
/* Sets `out` to the spans of the cell's keys, and returns their number. With `has_later`, the spans
 * also have all later keys. */
uint32_t grid_cell_spans(const struct grid_space *space, const struct grid_cell *cell,
                         bool has_later, struct arena *arena,
                         struct item_search *out[GRID_CELL_SPANS_MAX]);

#endif
