/* parquet_schema.c: maps physical, logical and the older converted types to one description. */
#include "client/parquet/parquet_schema.h"

#include <stdio.h>

static void read_converted(int64_t converted, struct parquet_column *c)
{
    static const uint8_t logical[] = {
        [CONVERTED_UTF8] = LOGICAL_STRING,
        [CONVERTED_MAP] = LOGICAL_MAP,
        [CONVERTED_MAP_ENTRY] = LOGICAL_MAP,
        [CONVERTED_LIST] = LOGICAL_LIST,
        [CONVERTED_ENUM] = LOGICAL_ENUM,
        [CONVERTED_DECIMAL] = LOGICAL_DECIMAL,
        [CONVERTED_DATE] = LOGICAL_DATE,
        [CONVERTED_TIME_MILLIS] = LOGICAL_TIME,
        [CONVERTED_TIME_MICROS] = LOGICAL_TIME,
        [CONVERTED_TIMESTAMP_MILLIS] = LOGICAL_TIMESTAMP,
        [CONVERTED_TIMESTAMP_MICROS] = LOGICAL_TIMESTAMP,
        [CONVERTED_JSON] = LOGICAL_JSON,
        [CONVERTED_INTERVAL] = LOGICAL_INTERVAL,
    };
    c->logical = (uint64_t)converted < sizeof logical ? logical[converted] : LOGICAL_NONE;
    c->is_unsigned = converted >= CONVERTED_UINT_8 && converted <= CONVERTED_UINT_64;
    c->is_utc = c->logical == LOGICAL_TIMESTAMP;
    c->unit = converted == CONVERTED_TIME_MILLIS || converted == CONVERTED_TIMESTAMP_MILLIS
                  ? UNIT_MILLIS
                  : UNIT_MICROS;
}

static void read_logical(struct thrift choice, struct parquet_column *c)
{
    for (c->logical = LOGICAL_STRING;
         c->logical < LOGICAL_UNKNOWN && !thrift_field(choice, c->logical).type;)
        c->logical++;
    struct thrift type = thrift_field(choice, c->logical);
    if (c->logical == LOGICAL_DECIMAL) {
        c->scale = thrift_integer(type, DECIMAL_SCALE);
        c->precision = thrift_integer(type, DECIMAL_PRECISION);
    } else if (c->logical == LOGICAL_INTEGER) {
        c->is_unsigned = thrift_field(type, INTEGER_IS_SIGNED).type == THRIFT_FALSE;
    } else if (c->logical == LOGICAL_TIME || c->logical == LOGICAL_TIMESTAMP) {
        struct thrift unit = thrift_field(type, TIME_UNIT);
        c->is_utc = thrift_field(type, TIME_IS_UTC).type == THRIFT_TRUE;
        c->unit = thrift_field(unit, UNIT_MILLIS).type   ? UNIT_MILLIS
                  : thrift_field(unit, UNIT_MICROS).type ? UNIT_MICROS
                                                         : UNIT_NANOS;
    }
}

static int read_column(struct thrift element, bool is_leaf, struct parquet_column *c,
                       struct err *err)
{
    static const int widths[] = {1, 4, 8, 12, 4, 8, 0};
    struct thrift logical = thrift_field(element, SCHEMA_LOGICAL);
    c->name = thrift_text(element, SCHEMA_NAME, &c->name_len);
    c->physical = thrift_integer(element, SCHEMA_TYPE);
    c->width = (unsigned)c->physical < PHYSICAL_FIXED ? widths[c->physical]
                                                      : thrift_integer(element, SCHEMA_LENGTH);
    c->scale = thrift_integer(element, SCHEMA_SCALE);
    c->precision = thrift_integer(element, SCHEMA_PRECISION);
    read_converted(thrift_integer(element, SCHEMA_CONVERTED), c);
    if (logical.type && c->logical != LOGICAL_INTERVAL)
        read_logical(logical, c);
    if (c->logical != LOGICAL_DECIMAL || c->scale == -1)
        c->scale = 0;
    if (!is_leaf)
        return 0;
    if ((unsigned)c->physical > PHYSICAL_FIXED || (c->physical == PHYSICAL_FIXED && c->width < 1) ||
        (c->logical == LOGICAL_FLOAT16 && c->width != 2) || (unsigned)c->scale > 1000 ||
        (c->logical == LOGICAL_INTERVAL && c->width != 12) ||
        (c->logical == LOGICAL_DATE && c->width != 4))
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "the type of the Parquet column \"%.*s\" is not supported", c->name_len,
                       c->name);
    return 0;
}

/* Older writers omit the middle level of a list, and then give its struct one of these names. */
static bool is_list_element(const struct parquet_column *list, const struct parquet_column *child)
{
    return (child->name_len == 5 && memcmp(child->name, "array", 5) == 0) ||
           (child->name_len == list->name_len + 6 &&
            memcmp(child->name, list->name, list->name_len) == 0 &&
            memcmp(child->name + list->name_len, "_tuple", 6) == 0);
}

/* Applies the rules for lists and maps of the specification to a group and its child. */
static void classify_group(struct parquet_node *n)
{
    struct parquet_node *child = n + 1;
    bool is_map = n->column.logical == LOGICAL_MAP;
    n->kind = PARQUET_STRUCT;
    if ((!is_map && n->column.logical != LOGICAL_LIST) || n->child_count != 1 ||
        !child->is_repeated)
        return;
    n->kind = PARQUET_WRAPPER;
    if (child->kind != PARQUET_STRUCT || child[1].is_repeated)
        return;
    if (child->child_count == 1 && !is_list_element(&n->column, &child->column))
        child->kind = PARQUET_WRAPPER;
    else if (is_map && child->child_count == 2 && child[1].kind == PARQUET_LEAF)
        child->kind = PARQUET_ENTRY;
}

/* `n` has the levels of its parent. `room` is the number of nodes from `n` to the last. */
static int read_node(struct buf_reader *elements, struct parquet_node *n, int room, int depth,
                     struct err *err)
{
    struct thrift element = thrift_take_struct(elements);
    int64_t repetition = depth ? thrift_integer(element, SCHEMA_REPETITION) : REPETITION_REQUIRED;
    int64_t children = thrift_integer(element, SCHEMA_CHILDREN);
    if (depth > PARQUET_DEPTH_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED,
                       "the Parquet file exceeds the limit of 100 levels of nesting");
    n->is_repeated = repetition == REPETITION_REPEATED;
    n->repetition += n->is_repeated;
    n->definition += n->is_repeated || repetition == REPETITION_OPTIONAL;
    n->node_count = 1;
    n->leaf_count = children < 1;
    if (read_column(element, children < 1, &n->column, err))
        return err->code;
    for (; n->child_count < children; n->child_count++) {
        if (n->node_count == room)
            return err_set(err, ERR_BAD_COPY_FILE_FORMAT,
                           "the Parquet file is damaged or incomplete: the schema is invalid");
        struct parquet_node *child = n + n->node_count;
        *child = (struct parquet_node){.first_leaf = n->first_leaf + n->leaf_count,
                                       .definition = n->definition,
                                       .repetition = n->repetition};
        if (read_node(elements, child, room - n->node_count, depth + 1, err))
            return err->code;
        n->node_count += child->node_count;
        n->leaf_count += child->leaf_count;
    }
    if (n->child_count)
        classify_group(n);
    return 0;
}

int parquet_schema_read(struct buf_reader elements, struct parquet_node *nodes, int count,
                        struct err *err)
{
    return read_node(&elements, nodes, count, 0, err);
}

void parquet_schema_put(struct buf *out, const struct parquet_column *c)
{
    thrift_put_i32(out, SCHEMA_TYPE, c->physical);
    if (c->physical == PHYSICAL_FIXED)
        thrift_put_i32(out, SCHEMA_LENGTH, c->width);
    thrift_put_i32(out, SCHEMA_REPETITION, REPETITION_OPTIONAL);
    thrift_put_text(out, SCHEMA_NAME, c->name);
    if (c->logical == LOGICAL_STRING || c->logical == LOGICAL_JSON)
        thrift_put_i32(out, SCHEMA_CONVERTED,
                       c->logical == LOGICAL_JSON ? CONVERTED_JSON : CONVERTED_UTF8);
    if (c->logical == LOGICAL_DATE)
        thrift_put_i32(out, SCHEMA_CONVERTED, CONVERTED_DATE);
    /* The specification requires these also for local times. */
    if (c->logical == LOGICAL_TIME || c->logical == LOGICAL_TIMESTAMP)
        thrift_put_i32(out, SCHEMA_CONVERTED,
                       c->logical == LOGICAL_TIME ? CONVERTED_TIME_MICROS
                                                  : CONVERTED_TIMESTAMP_MICROS);
    if (c->logical == LOGICAL_DECIMAL) {
        thrift_put_i32(out, SCHEMA_CONVERTED, CONVERTED_DECIMAL);
        thrift_put_i32(out, SCHEMA_SCALE, c->scale);
        thrift_put_i32(out, SCHEMA_PRECISION, c->precision);
    }
    if (c->logical) {
        thrift_put_field(out, SCHEMA_LOGICAL, THRIFT_STRUCT);
        thrift_put_field(out, c->logical, THRIFT_STRUCT);
        if (c->logical == LOGICAL_DECIMAL) {
            thrift_put_i32(out, DECIMAL_SCALE, c->scale);
            thrift_put_i32(out, DECIMAL_PRECISION, c->precision);
        } else if (c->logical == LOGICAL_TIME || c->logical == LOGICAL_TIMESTAMP) {
            thrift_put_field(out, TIME_IS_UTC, c->is_utc ? THRIFT_TRUE : THRIFT_FALSE);
            thrift_put_field(out, TIME_UNIT, THRIFT_STRUCT);
            thrift_put_field(out, UNIT_MICROS, THRIFT_STRUCT);
            thrift_put_end(out);
            thrift_put_end(out);
        }
        thrift_put_end(out);
        thrift_put_end(out);
    }
    thrift_put_end(out);
}

struct parquet_column parquet_schema_choose(const char *name, unsigned type_oid, int modifier)
{
    enum { TIMESTAMPTZ_OID = 1184, NUMERIC_OID = 1700 };
    static const struct {
        unsigned oid, physical, width, logical;
    } types[] = {
        {16, PHYSICAL_BOOLEAN, 1},
        {17, PHYSICAL_BYTES},
        {20, PHYSICAL_INT64, 8},
        {21, PHYSICAL_INT32, 4},
        {23, PHYSICAL_INT32, 4},
        {114, PHYSICAL_BYTES, 0, LOGICAL_JSON},
        {700, PHYSICAL_FLOAT, 4},
        {701, PHYSICAL_DOUBLE, 8},
        {1082, PHYSICAL_INT32, 4, LOGICAL_DATE},
        {1083, PHYSICAL_INT64, 8, LOGICAL_TIME},
        {1114, PHYSICAL_INT64, 8, LOGICAL_TIMESTAMP},
        {TIMESTAMPTZ_OID, PHYSICAL_INT64, 8, LOGICAL_TIMESTAMP},
        {2950, PHYSICAL_FIXED, 16, LOGICAL_UUID},
        {3802, PHYSICAL_BYTES, 0, LOGICAL_JSON},
    };
    struct parquet_column c = {.physical = PHYSICAL_BYTES, .logical = LOGICAL_STRING};
    for (size_t i = 0; i < sizeof types / sizeof *types; i++)
        if (types[i].oid == type_oid)
            c = (struct parquet_column){.physical = types[i].physical,
                                        .width = types[i].width,
                                        .logical = types[i].logical};
    int precision = (modifier - 4) >> 16, scale = (modifier - 4) & 0xffff;
    if (type_oid == NUMERIC_OID && scale <= precision && precision <= 38)
        c = (struct parquet_column){.physical = precision > 18 ? PHYSICAL_FIXED : PHYSICAL_INT64,
                                    .width = precision > 18 ? 16 : 8,
                                    .logical = LOGICAL_DECIMAL,
                                    .precision = precision,
                                    .scale = scale};
    c.is_utc = type_oid == TIMESTAMPTZ_OID;
    c.name = name;
    c.name_len = (int)strlen(name);
    return c;
}
