/* system_row.c: adds a row to the scan of a system table, and sets its columns. */
#include <string.h>

#include "base/runtime/compute.h"
#include "planner/catalog/system/system_rows_int.h"
#include "planner/catalog/system_layout.h"
#include "types/type/array.h"
#include "types/type/numeric/numeric.h"

enum { KNOWN_COLUMNS = 1024, UNCACHED_ROWS = 16 };

/* A cache entry for the position of a column, by the address of its name. */
struct known_column {
    const char *name;
    uint32_t at;
};

static struct datum make_unset(const struct cat_column *c)
{
    enum phys_kind kind = (enum phys_kind)type_info(c->type_oid)->phys;
    struct datum d = datum_null(kind);
    d.null = !c->not_null;
    if (kind == PHYS_BYTES)
        d.u.bytes = view_of("", 0);
    return d;
}

void system_row_begin(struct system_rows *rows)
{
    if (!rows->rc)
        rows->rc = compute_check(SYSTEM_ROW_UNITS + rows->n_attnums, rows->err);
    if (rows->n == rows->capacity) {
        uint32_t capacity = rows->capacity ? rows->capacity * 2 : 64;
        struct datum **grown = arena_array(rows->arena, struct datum *, capacity);
        if (rows->n)
            memcpy(grown, rows->rows, rows->n * sizeof(struct datum *));
        rows->rows = grown;
        rows->capacity = capacity;
    }
    if (!rows->unset) {
        rows->unset = arena_array(rows->arena, struct datum, rows->n_attnums + 1);
        for (uint32_t i = 0; i < rows->n_attnums; i++)
            rows->unset[i] = make_unset(&rows->relation->columns[rows->attnums[i] - 1]);
    }
    if (rows->n == UNCACHED_ROWS && rows->has_fixed_names && !rows->known)
        rows->known = arena_array(rows->arena, struct known_column, KNOWN_COLUMNS);
    rows->rows[rows->n] = arena_alloc(rows->arena, rows->n_attnums * sizeof *rows->unset);
    memcpy(rows->rows[rows->n++], rows->unset, rows->n_attnums * sizeof *rows->unset);
    rows->cursor = 0;
}

static struct datum *use_column(struct system_rows *rows, uint32_t at)
{
    rows->cursor = at + 1;
    return rows->slots[at] < 0 ? NULL : &rows->rows[rows->n - 1][rows->slots[at]];
}

/* NULL = not wanted. */
static struct datum *find_slot(struct system_rows *rows, const char *column)
{
    const struct cat_relation *r = rows->relation;
    struct known_column *known =
        rows->known ? &rows->known[(uintptr_t)column % KNOWN_COLUMNS] : NULL;
    if (known && known->name == column)
        return known->at < r->n_columns ? use_column(rows, known->at) : NULL;
    uint32_t at = rows->cursor;
    for (uint32_t k = 0; k < r->n_columns; k++, at++) {
        at = at < r->n_columns ? at : 0;
        if (strcmp(r->columns[at].name, column) != 0)
            continue;
        if (known)
            *known = (struct known_column){column, at};
        return use_column(rows, at);
    }
    if (known)
        *known = (struct known_column){column, r->n_columns};
    if (!rows->rc && !system_layout_knows_column(rows->public_oid, column))
        rows->rc = err_set(rows->err, ERR_INTERNAL_ERROR, "no system column \"%s\"", column);
    return NULL;
}

bool system_row_wants(struct system_rows *rows, const char *column)
{
    bool is_wanted = find_slot(rows, column) != NULL;
    rows->cursor -= is_wanted; /* The caller will set this column next. */
    return is_wanted;
}

void system_row_int(struct system_rows *rows, const char *column, int64_t value)
{
    struct datum *d = find_slot(rows, column);
    if (!d)
        return;
    d->null = false;
    switch (d->kind) {
    case PHYS_BOOL:
        d->u.b = value != 0;
        break;
    case PHYS_INT16:
        d->u.i16 = (int16_t)value;
        break;
    case PHYS_INT32:
        d->u.i32 = (int32_t)value;
        break;
    case PHYS_FLOAT32:
        d->u.f32 = (float)value;
        break;
    case PHYS_FLOAT64:
        d->u.f64 = (double)value;
        break;
    default:
        d->u.i64 = value;
    }
}

void system_row_default_target(struct system_rows *rows, const char *column)
{
    if (!system_row_wants(rows, column))
        return;
    if (rows->relation->columns[rows->cursor].not_null)
        system_row_int(rows, column, -1);
}

void system_row_bool(struct system_rows *rows, const char *column, bool value)
{
    system_row_int(rows, column, value);
}

void system_row_text(struct system_rows *rows, const char *column, const char *value)
{
    struct datum *d = find_slot(rows, column);
    if (!d)
        return;
    d->null = !value;
    if (value) {
        uint32_t len = (uint32_t)strlen(value);
        d->u.bytes = view_copy(rows->arena, value, len);
    }
}

void system_row_char(struct system_rows *rows, const char *column, char value)
{
    char text[2] = {value, 0};
    system_row_text(rows, column, text);
}

void system_row_float(struct system_rows *rows, const char *column, double value)
{
    struct datum *d = find_slot(rows, column);
    if (!d)
        return;
    d->null = false;
    if (d->kind == PHYS_FLOAT32)
        d->u.f32 = (float)value;
    else
        d->u.f64 = value;
}

bool system_rows_read_column(const struct system_rows *rows, const char *column)
{
    const struct cat_column *c = cat_column_named(rows->relation, column);
    return c && rows->slots[c->attnum - 1] >= 0;
}

void system_row_parsed(struct system_rows *rows, const char *column, const char *text)
{
    struct datum *d = find_slot(rows, column), value;
    struct err invalid;
    uint32_t type = d ? rows->relation->columns[rows->cursor - 1].type_oid : 0;
    if (!d ||
        type_in(&type_env_default, type, -1, text, strlen(text), rows->arena, &value, &invalid))
        return;
    if (type == TYPE_NUMERIC) { /* The column holds bytes, but the input may give an integer. */
        struct numeric number;
        numeric_open(&value, rows->arena, &number);
        value = numeric_close_num(&number, rows->arena);
    }
    *d = value;
}

void system_row_number(struct system_rows *rows, const char *column, double value)
{
    const struct datum *d = find_slot(rows, column);
    if (!d)
        return;
    rows->cursor--; /* The next search finds this column first. */
    if (d->kind == PHYS_FLOAT64)
        system_row_float(rows, column, value);
    else if (d->kind == PHYS_BYTES)
        system_row_parsed(rows, column, arena_printf(rows->arena, "%.0f", value));
    else
        system_row_int(rows, column, (int64_t)value);
}

void system_row_datum(struct system_rows *rows, const char *column, const struct datum *value)
{
    struct datum *d = find_slot(rows, column);
    if (d)
        *d = datum_copy(value, rows->arena);
}

void system_row_ints(struct system_rows *rows, const char *column, uint32_t type,
                     const int64_t *values, uint32_t n)
{
    struct datum *d = find_slot(rows, column);
    if (!d)
        return;
    bool vector = type == TYPE_INT2VECTOR || type == TYPE_OIDVECTOR;
    uint32_t elem = type == TYPE_INT2VECTOR  ? TYPE_INT2
                    : type == TYPE_OIDVECTOR ? TYPE_OID
                                             : array_element_type(type);
    enum phys_kind kind = (enum phys_kind)type_info(elem)->phys;
    struct array_builder b;
    array_begin(&b, elem);
    if (vector && n)
        array_shape(&b, 1, &(int32_t){(int32_t)n}, &(int32_t){0});
    for (uint32_t i = 0; i < n; i++) {
        struct datum item = {.kind = (uint8_t)kind, .dec_scale = -1};
        if (kind == PHYS_INT16)
            item.u.i16 = (int16_t)values[i];
        else if (kind == PHYS_INT32)
            item.u.i32 = (int32_t)values[i];
        else
            item.u.i64 = values[i];
        array_add(&b, &item);
    }
    *d = array_end(&b, rows->arena);
}

static void put_texts(struct system_rows *rows, const char *column, uint32_t type,
                      const char *const *values, uint32_t n)
{
    struct datum *d = find_slot(rows, column);
    if (!d)
        return;
    struct array_builder b;
    array_begin(&b, type);
    for (uint32_t i = 0; i < n; i++) {
        struct datum item = datum_bytes(values[i], (uint32_t)strlen(values[i]));
        array_add(&b, &item);
    }
    *d = array_end(&b, rows->arena);
}

void system_row_texts(struct system_rows *rows, const char *column, const char *const *values,
                      uint32_t n)
{
    put_texts(rows, column, TYPE_TEXT, values, n);
}

void system_row_privileges(struct system_rows *rows, const char *column, const char *const *values,
                           uint32_t n)
{
    put_texts(rows, column, TYPE_ACLITEM, values, n);
}
