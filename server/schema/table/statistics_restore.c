/* statistics_restore.c: pg_restore_attribute_stats() and related functions, which pg_dump calls.
 *
 * They change the statistics that ANALYZE stores with a table. Cairn measures the sizes of tables
 * itself, and derives the statistics of indexes and of table hierarchies. Such arguments are only
 * validated. As in PostgreSQL, an invalid statistic gives a warning and the result false.
 */
#include <math.h>
#include <string.h>
#include <strings.h>

#include "base/runtime/compute.h"
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/catalog_type.h"
#include "planner/stat/stat_import.h"
#include "server/schema/common/ddl.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_int.h"
#include "types/func/input_error.h"
#include "types/type/array.h"

/* The largest statistics target of PostgreSQL gives this many histogram bounds. */
enum { VALUE_COUNT_MAX = 10001 };

/* Relations take the arguments up to ARG_RELATION, and columns those from ARG_SCHEMA on. The
 * positional arguments of the functions that clear statistics start at ARG_SCHEMA. */
enum argument {
    ARG_PAGES,
    ARG_TUPLES,
    ARG_ALL_VISIBLE,
    ARG_ALL_FROZEN,
    ARG_SCHEMA,
    ARG_RELATION,
    ARG_COLUMN,
    ARG_INHERITED,
    ARG_ATTNUM,
    ARG_NULL_FRACTION,
    ARG_WIDTH,
    ARG_DISTINCT,
    ARG_COMMON,
    ARG_COMMON_FRACTIONS,
    ARG_BOUNDS,
    ARG_CORRELATION,
    ARG_ELEMENTS,
    ARG_ELEMENT_FRACTIONS,
    ARG_ELEMENT_COUNTS,
    ARG_RANGE_LENGTHS,
    ARG_RANGE_EMPTY,
    ARG_RANGE_BOUNDS,
    ARG_COUNT
};

static const struct {
    const char *name;
    uint32_t type;
} arguments[ARG_COUNT] = {
    [ARG_PAGES] = {"relpages", TYPE_INT4},
    [ARG_TUPLES] = {"reltuples", TYPE_FLOAT4},
    [ARG_ALL_VISIBLE] = {"relallvisible", TYPE_INT4},
    [ARG_ALL_FROZEN] = {"relallfrozen", TYPE_INT4},
    [ARG_SCHEMA] = {"schemaname", TYPE_TEXT},
    [ARG_RELATION] = {"relname", TYPE_TEXT},
    [ARG_COLUMN] = {"attname", TYPE_TEXT},
    [ARG_INHERITED] = {"inherited", TYPE_BOOL},
    [ARG_ATTNUM] = {"attnum", TYPE_INT2},
    [ARG_NULL_FRACTION] = {"null_frac", TYPE_FLOAT4},
    [ARG_WIDTH] = {"avg_width", TYPE_INT4},
    [ARG_DISTINCT] = {"n_distinct", TYPE_FLOAT4},
    [ARG_COMMON] = {"most_common_vals", TYPE_TEXT},
    [ARG_COMMON_FRACTIONS] = {"most_common_freqs", TYPE_FLOAT4_ARRAY},
    [ARG_BOUNDS] = {"histogram_bounds", TYPE_TEXT},
    [ARG_CORRELATION] = {"correlation", TYPE_FLOAT4},
    [ARG_ELEMENTS] = {"most_common_elems", TYPE_TEXT},
    [ARG_ELEMENT_FRACTIONS] = {"most_common_elem_freqs", TYPE_FLOAT4_ARRAY},
    [ARG_ELEMENT_COUNTS] = {"elem_count_histogram", TYPE_FLOAT4_ARRAY},
    [ARG_RANGE_LENGTHS] = {"range_length_histogram", TYPE_TEXT},
    [ARG_RANGE_EMPTY] = {"range_empty_frac", TYPE_FLOAT4},
    [ARG_RANGE_BOUNDS] = {"range_bounds_histogram", TYPE_TEXT},
};

struct request {
    struct ddl *d;
    const struct expr_host *host;
    bool is_of_column, clears, has_warned;
    const struct datum *values[ARG_COUNT]; /* NULL for an absent, null or rejected argument. */
    struct err *failure; /* An error in a value that must fail the statement, or NULL. */
    const struct cat_object *table;
    const struct cat_index *index;   /* The named index of the table, or NULL. */
    const struct cat_column *column; /* NULL for an index. */
};

/* ---- arguments ---- */

static void warn(struct request *r, const char *message)
{
    r->has_warned = true;
    session_notice(r->d->s, "WARNING", ERR_INVALID_PARAMETER_VALUE, "%s", message);
}

static void reject(struct request *r, enum argument which, const char *reason)
{
    warn(r, arena_printf(r->d->arena, "argument \"%s\" %s", arguments[which].name, reason));
    r->values[which] = NULL;
}

static const char *copy_text(const struct request *r, const struct datum *value)
{
    return arena_strndup(r->d->arena, (const char *)view_data(&value->u.bytes), value->u.bytes.len);
}

static const char *name_type(const struct request *r, uint32_t type)
{
    struct buf text = {0};
    catalog_type_format(r->d->view, type, -1, &text);
    return arena_take_text(r->d->arena, &text);
}

static uint32_t get_type(const struct request *r, uint32_t position)
{
    uint32_t type = r->host->arg_types[position];
    return type == TYPE_UNKNOWN ? TYPE_TEXT : type;
}

static void read_pair(struct request *r, const char *name, uint32_t type, const struct datum *value)
{
    enum argument which = r->is_of_column ? ARG_SCHEMA : ARG_PAGES;
    enum argument end = r->is_of_column ? ARG_COUNT : ARG_COLUMN;
    if (value->null || strcasecmp(name, "version") == 0)
        return;
    while (which < end && strcasecmp(name, arguments[which].name) != 0)
        which++;
    if (which == end)
        warn(r, arena_printf(r->d->arena, "unrecognized argument name: \"%s\"", name));
    else if (type != arguments[which].type)
        reject(r, which,
               arena_printf(r->d->arena, "has type %s, expected type %s", name_type(r, type),
                            name_type(r, arguments[which].type)));
    else if (type == TYPE_FLOAT4 && !isfinite(value->u.f32))
        reject(r, which, "must be a finite value");
    else if (which == ARG_TUPLES && value->u.f32 < -1)
        reject(r, which, "must not be less than -1.0");
    else
        r->values[which] = value;
}

static int read_arguments(struct request *r, const struct datum *args, uint32_t count,
                          struct err *err)
{
    if (r->clears) {
        for (uint32_t i = 0; i < count; i++)
            r->values[ARG_SCHEMA + i] = args[i].null ? NULL : &args[i];
        return 0;
    }
    if (count % 2) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "variadic arguments must be name/value pairs");
        return err_hint(
            err, "Provide an even number of variadic arguments that can be divided into pairs.");
    }
    for (uint32_t i = 0; i < count; i += 2) {
        if (args[i].null)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE, "name at variadic position %u is null",
                           i + 1);
        if (get_type(r, i) != TYPE_TEXT)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                           "name at variadic position %u has type %s, expected type text", i + 1,
                           name_type(r, get_type(r, i)));
        read_pair(r, copy_text(r, &args[i]), get_type(r, i + 1), &args[i + 1]);
    }
    return 0;
}

static int refuse_null(enum argument which, struct err *err)
{
    return err_set(err, ERR_INVALID_PARAMETER_VALUE, "argument \"%s\" must not be null",
                   arguments[which].name);
}

/* Rejects the argument `first` or the next one if it was given without the other. */
static void check_pair(struct request *r, enum argument first)
{
    if (!r->values[first] == !r->values[first + 1])
        return;
    enum argument given = r->values[first] ? first : first + 1;
    r->values[given] = NULL;
    reject(r, given == first ? first + 1 : first,
           arena_printf(r->d->arena, "must be specified when argument \"%s\" is specified",
                        arguments[given].name));
}

/* ---- the table and the column ---- */

static int find_table(struct request *r, const char *schema, const char *name, struct err *err)
{
    struct ddl *d = r->d;
    uint32_t at = 0;
    const struct cat_object *indexed = catalog_view_index(d->view, schema, name, &at);
    r->table = indexed ? indexed : catalog_view_relation(d->view, schema, name);
    r->index = indexed ? &indexed->relation->indexes[at] : NULL;
    if (!catalog_view_namespace(d->view, schema))
        return err_set(err, ERR_INVALID_SCHEMA_NAME, "schema \"%s\" does not exist", schema);
    if (!r->table)
        return err_set(err, ERR_UNDEFINED_TABLE, "relation \"%s.%s\" does not exist", schema, name);
    char kind = r->table->relation->kind;
    if (kind != 'r' || r->table->relation->system) {
        err_set(err, ERR_WRONG_OBJECT_TYPE, "cannot modify statistics for relation \"%s\"", name);
        return err_detail(err, "This operation is not supported for %s.",
                          kind == 'S'   ? "sequences"
                          : kind == 'v' ? "views"
                          : kind == 'c' ? "composite types"
                                        : "system catalogs");
    }
    const struct cat_object *database = catalog_view_object(d->view, d->s->db_oid);
    if (!session_acts_as(d->s, r->table->owner) && !ddl_may_maintain(d, r->table) &&
        !(database && session_acts_as(d->s, database->owner)))
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "permission denied for table %s",
                       r->table->name);
    return temp_check_access(d->view, r->table, err);
}

static int lock_table(struct request *r, struct err *err)
{
    if (!r->values[ARG_SCHEMA] || !r->values[ARG_RELATION])
        return refuse_null(r->values[ARG_SCHEMA] ? ARG_RELATION : ARG_SCHEMA, err);
    const char *schema = copy_text(r, r->values[ARG_SCHEMA]);
    const char *name = copy_text(r, r->values[ARG_RELATION]);
    /* The name may belong to another table after the wait. */
    for (uint32_t locked = 0;;) {
        int rc = find_table(r, schema, name, err);
        if (rc || r->table->oid == locked)
            return rc;
        locked = r->table->oid;
        if (ddl_lock_object(r->d, locked, KV_SHARE_UPDATE_EXCLUSIVE, err))
            return err->code;
    }
}

static int find_column(struct request *r, struct err *err)
{
    static const char *const system_columns[] = {"ctid", "xmin", "cmin",
                                                 "xmax", "cmax", "tableoid"};
    const struct datum *name = r->values[ARG_COLUMN], *attnum = r->values[ARG_ATTNUM];
    if (r->clears && !name)
        return refuse_null(ARG_COLUMN, err);
    if (!name == !attnum)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "%s",
                       name ? "cannot specify both \"attname\" and \"attnum\""
                            : "must specify either \"attname\" or \"attnum\"");
    if (!r->values[ARG_INHERITED])
        return refuse_null(ARG_INHERITED, err);
    if (r->index)
        return 0;
    if (attnum) {
        r->column = cat_column_at(r->table->relation, attnum->u.i16);
        if (r->column && !r->column->dropped)
            return 0;
        return err_set(err, ERR_UNDEFINED_COLUMN, "column %d of relation \"%s\" does not exist",
                       attnum->u.i16, r->table->name);
    }
    const char *text = copy_text(r, name);
    r->column = cat_column_named(r->table->relation, text);
    if (r->column)
        return 0;
    for (size_t i = 0; i < sizeof system_columns / sizeof *system_columns; i++)
        if (strcmp(text, system_columns[i]) == 0)
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                           "cannot %s statistics on system column \"%s\"",
                           r->clears ? "clear" : "modify", text);
    return err_set(err, ERR_UNDEFINED_COLUMN, "column \"%s\" of relation \"%s\" does not exist",
                   text, r->table->name);
}

/* ---- values ---- */

/* Returns the elements of an array, or NULL after a warning. */
static struct datum *list_elements(struct request *r, enum argument which,
                                   const struct datum *value, uint32_t *count)
{
    struct array array;
    if (!array_open(&value->u.bytes, &array) || array.n_dims > 1) {
        reject(r, which, "must not be a multidimensional array");
        return NULL;
    }
    if (array.n > VALUE_COUNT_MAX) {
        reject(r, which, "has too many elements");
        return NULL;
    }
    struct datum *all = arena_array(r->d->arena, struct datum, array.n + 1);
    for (*count = 0; array_next(&array, &all[*count]); ++*count) {
        if (all[*count].null) {
            reject(r, which, "array must not contain null values");
            return NULL;
        }
    }
    return all;
}

/* Reads an array literal as values of the column. Returns NULL if it is absent or invalid. */
static struct datum *parse_values(struct request *r, enum argument which, uint32_t *count)
{
    enum { VALUE_UNITS = 100 };
    if (!r->values[which] || r->failure)
        return NULL;
    const char *text = copy_text(r, r->values[which]);
    struct datum *array = arena_new(r->d->arena, struct datum);
    struct err invalid;
    int rc = array_in(&r->host->env, TYPE_TEXT_ARRAY, -1, text, strlen(text), r->d->arena, array,
                      &invalid);
    struct datum *all = rc ? NULL : list_elements(r, which, array, count);
    for (uint32_t i = 0; all && !rc && i < *count; i++) {
        task_tick(r->d->task, VALUE_UNITS);
        text = copy_text(r, &all[i]);
        rc = type_in(&r->host->env, r->column->type_oid, r->column->typmod, text, strlen(text),
                     r->d->arena, &all[i], &invalid);
    }
    if (rc && input_error_is_soft(&invalid))
        warn(r, invalid.message);
    else if (rc)
        r->failure = arena_memdup(r->d->arena, &invalid, sizeof invalid);
    return rc ? NULL : all;
}

static void set_common(struct request *r, struct stat_column *c)
{
    uint32_t count = 0, fraction_count = 0;
    const struct datum *values = parse_values(r, ARG_COMMON, &count);
    const struct datum *given =
        values ? list_elements(r, ARG_COMMON_FRACTIONS, r->values[ARG_COMMON_FRACTIONS],
                               &fraction_count)
               : NULL;
    if (!given)
        return;
    if (count != fraction_count) {
        reject(r, ARG_COMMON, "must have as many elements as \"most_common_freqs\"");
        return;
    }
    float *fractions = arena_array(r->d->arena, float, count + 1);
    for (uint32_t i = 0; i < count; i++)
        fractions[i] = given[i].u.f32;
    stat_import_common(c, values, fractions, count, r->d->arena);
}

static void set_column(struct request *r, struct stat_column *c)
{
    uint32_t count = 0;
    if (r->values[ARG_NULL_FRACTION])
        c->null_frac = fmin(fmax((double)r->values[ARG_NULL_FRACTION]->u.f32, 0), 1);
    if (r->values[ARG_WIDTH])
        c->width = fmax(r->values[ARG_WIDTH]->u.i32, 0);
    if (r->values[ARG_DISTINCT])
        c->distinct = fmax((double)r->values[ARG_DISTINCT]->u.f32, -1);
    if (!(type_info(c->type)->flags & TYPE_ORDERED))
        return;
    set_common(r, c);
    struct datum *bounds = parse_values(r, ARG_BOUNDS, &count);
    if (bounds)
        stat_import_bounds(c, bounds, count);
}

/* ---- storing ---- */

static void replace_column(struct request *r, struct stat_table *t)
{
    struct stat_column *all = arena_array(r->d->arena, struct stat_column, t->n_columns + 1);
    struct stat_column changed = {.attnum = r->column->attnum, .type = r->column->type_oid};
    uint32_t count = 0;
    for (uint32_t i = 0; i < t->n_columns; i++)
        if (t->columns[i].attnum != changed.attnum)
            all[count++] = t->columns[i];
        else if (t->columns[i].type == changed.type)
            changed = t->columns[i];
    set_column(r, &changed);
    all[count] = changed;
    t->columns = all;
    t->n_columns = count + !r->clears;
}

static int store_statistics(struct request *r, struct err *err)
{
    static const double rows_max = 1e18;
    const struct cat_relation *relation = r->table->relation;
    const struct datum *tuples = r->values[ARG_TUPLES];
    struct stat_table t = {0};
    uint64_t bytes;
    if (relation->statistics)
        t = *relation->statistics;
    else
        kv_size_est(r->d->s->node->kv, relation->schema, &t.rows, &bytes);
    if (r->column)
        replace_column(r, &t);
    else if (tuples || r->clears)
        t.rows = tuples ? (uint64_t)fmin(fmax((double)tuples->u.f32, 0), rows_max) : 0;
    if (r->failure) {
        *err = *r->failure;
        return err->code;
    }
    struct cat_object *copy = cat_object_copy(r->table);
    if (bug_if(!copy, err))
        return err->code;
    struct buf encoded = {0}; /* The codec makes the deep copy. */
    stat_encode(&t, &encoded);
    copy->relation->statistics = stat_decode(encoded.data, encoded.len, copy->arena);
    buf_done(&encoded);
    return ddl_put(r->d, r->table, copy, err);
}

/* The result stays true, because the arguments are valid. */
static void warn_of_unused(const struct request *r, bool is_stored)
{
    struct buf names = {0};
    bool is_ordered = r->column && (type_info(r->column->type_oid)->flags & TYPE_ORDERED);
    for (enum argument which = 0; which < ARG_COUNT; which++) {
        bool is_address = which >= ARG_SCHEMA && which <= ARG_ATTNUM;
        bool is_kept = which == ARG_TUPLES || (which >= ARG_NULL_FRACTION &&
                                               which <= (is_ordered ? ARG_BOUNDS : ARG_DISTINCT));
        if (r->values[which] && !is_address && !(is_stored && is_kept))
            buf_printf(&names, "%s%s", names.len ? ", " : "", arguments[which].name);
    }
    if (names.len)
        session_notice(r->d->s, "WARNING", ERR_WARNING,
                       "statistics of relation \"%s\" that have no effect here are not stored: %s",
                       r->index ? r->index->name : r->table->name, buf_text(&names));
    buf_done(&names);
}

static int run_request(struct request *r, const struct datum *args, uint32_t count, struct err *err)
{
    if (ddl_begin(r->d, err) || read_arguments(r, args, count, err) || lock_table(r, err) ||
        (r->is_of_column && find_column(r, err)))
        return err->code;
    check_pair(r, ARG_COMMON);
    check_pair(r, ARG_ELEMENTS);
    check_pair(r, ARG_RANGE_LENGTHS);
    bool is_inherited = r->values[ARG_INHERITED] && r->values[ARG_INHERITED]->u.b;
    bool is_stored = !r->index && !is_inherited && r->table->relation->schema &&
                     !r->table->relation->partition_key.n;
    warn_of_unused(r, is_stored);
    return is_stored ? store_statistics(r, err) : 0;
}

int statistics_restore_call(struct task *task, struct expr_host *host, enum host_func func,
                            const struct datum *args, uint32_t n_args, struct datum *out,
                            struct err *err)
{
    struct session *s = host->ctx;
    if (s->view_state.keeps_seen)
        return session_unsupported(err, "changing statistics inside another catalog change");
    if (s->txn.read_only)
        return err_set(err, ERR_READ_ONLY_SQL_TRANSACTION,
                       "cannot change statistics in a read-only transaction");
    struct arena arena;
    arena_init(&arena, &s->account);
    struct ddl d = {.task = task, .s = s, .arena = &arena};
    struct request r = {.d = &d, .host = host};
    r.clears = func == HOST_PG_CLEAR_RELATION_STATS || func == HOST_PG_CLEAR_ATTRIBUTE_STATS;
    r.is_of_column =
        func == HOST_PG_RESTORE_ATTRIBUTE_STATS || func == HOST_PG_CLEAR_ATTRIBUTE_STATS;
    bool was_computing = compute_hold(task);
    int rc = run_request(&r, args, n_args, err);
    ddl_done(&d);
    compute_close(task, was_computing);
    if (r.clears)
        *out = datum_bytes("", 0);
    else
        out->u.b = !r.has_warned;
    return rc;
}
