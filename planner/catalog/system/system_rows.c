/* system_rows.c: scanning a system table: rows are collected as datums, then laid out in batches.
 */
#include "planner/catalog/system/system_rows_int.h"

#include <string.h>

#include "base/runtime/compute.h"
#include "base/runtime/task.h"
#include "planner/catalog/public_type.h"
#include "planner/catalog/system/system_rows_access.h"
#include "planner/catalog/system_layout.h"
#include "types/type/type.h"

/* ---- which maker ---- */

static const struct {
    uint32_t oid;
    system_rows_maker *make;
} makers[] = {
#define ROWS(class, function) {CLASS_##class, function},
#include "planner/catalog/object_class.def"
    {1214, make_pg_shdepend},
    {1249, make_pg_attribute},
    {1261, make_pg_auth_members},
    {2224, make_pg_sequence},
    {2396, make_pg_shdescription},
    {2600, make_pg_aggregate},
    {2602, make_pg_amop},
    {2603, make_pg_amproc},
    {2608, make_pg_depend},
    {2609, make_pg_description},
    {2610, make_pg_index},
    {2611, make_pg_inherits},
    {3118, make_pg_foreign_table},
    {3350, make_pg_partitioned_table},
    {3501, make_pg_enum},
    {3541, make_pg_range},
    {3603, make_pg_ts_config_map},
    {6243, make_pg_parameter_acl},
    {12000, make_pg_roles},
    {12005, make_pg_shadow},
    {12010, make_pg_group},
    {12014, make_pg_user},
    {12018, make_pg_policies},
    {12023, make_pg_rules},
    {12028, make_pg_views},
    {12033, make_pg_tables},
    {12038, make_pg_matviews},
    {12043, make_pg_indexes},
    {12068, make_pg_publication_tables},
    {12081, make_pg_available_extensions},
    {12085, make_pg_available_extension_versions},
    {12327, make_pg_user_mappings},
    {12901, make_cairn_colocated_tables},
    {13900, make_pg_get_keywords},
    {13910, make_pg_available_extensions},
    {13911, make_pg_available_extension_versions},
};

static int make_rows(struct system_rows *rows, struct err *err)
{
    uint32_t table_oid = rows->public_oid;
    for (size_t i = 0; i < sizeof makers / sizeof *makers; i++) {
        if (makers[i].oid == table_oid) {
            rows->has_fixed_names = true;
            makers[i].make(rows);
            return rows->rc;
        }
    }
    if (rows->source && rows->source->rows) {
        struct task *task = task_running();
        bool computes = compute_hold(task); /* it walks the core's sessions */
        int rc = rows->source->rows(rows->source->ctx, table_oid, rows, err);
        compute_close(task, computes);
        if (rc)
            return rc;
    }
    return rows->rc;
}

/* Removes the rows from position `first` on that lack the current key, so that two keys which lead
 * to the same object do not return a row twice. */
static void keep_matches(struct system_rows *rows, uint32_t first, uint32_t key)
{
    size_t len = rows->name ? strlen(rows->name) : 0;
    uint32_t kept = first;
    for (uint32_t i = first; i < rows->n; i++) {
        const struct datum *d = rows->rows[i];
        if (rows->name
                ? d->u.bytes.len == len && memcmp(view_data(&d->u.bytes), rows->name, len) == 0
                : d->u.i64 == key)
            rows->rows[kept++] = rows->rows[i];
    }
    rows->n = kept;
}

static int look_up_rows(struct system_rows *rows, uint32_t table_oid,
                        const struct system_keys *keys, struct err *err)
{
    if (!keys->objects && !keys->names)
        return make_rows(rows, err);
    const struct system_key_column *column =
        system_key_column(table_oid, (int32_t)rows->attnums[0]);
    if (bug_if(!column, err))
        return err->code;
    rows->link = column->link;
    for (uint32_t i = 0; i < keys->n; i++) {
        uint32_t first = rows->n;
        if (!keys->objects)
            rows->name = keys->names[i];
        else if (!(rows->object = public_type_resolve(keys->objects[i])) && !column->may_be_zero)
            continue;
        if (compute_check(SYSTEM_ROW_UNITS, err) || make_rows(rows, err))
            return err->code;
        keep_matches(rows, first, keys->objects ? keys->objects[i] : 0);
    }
    return 0;
}

/* ---- batches ---- */

static struct batch *lay_out(const struct system_rows *rows, uint32_t from, uint32_t n,
                             struct mem_account *account)
{
    struct batch *b = batch_create(rows->n_attnums, account);
    b->n_rows = n;
    for (uint32_t c = 0; c < rows->n_attnums; c++) {
        const struct cat_column *column = &rows->relation->columns[rows->attnums[c] - 1];
        vec_alloc(&b->cols[c], (enum phys_kind)type_info(column->type_oid)->phys, n, b->arena);
        compute_tick(n);
        for (uint32_t i = 0; i < n; i++) {
            const struct datum *d = &rows->rows[from + i][c];
            if (d->null)
                vec_set_null(&b->cols[c], i, b->arena);
            else
                vec_put(&b->cols[c], i, d, b->arena);
        }
    }
    return b;
}

int system_table_scan(const struct catalog_view *view, const struct system_source *source,
                      uint32_t table_oid, struct system_keys keys, const uint32_t *attnums,
                      uint32_t n_attnums, struct arena *arena, struct mem_account *account,
                      struct batch ***batches, uint32_t *n, struct err *err)
{
    const struct cat_object *table = system_table_object(table_oid);
    if (bug_if(!table, err))
        return err->code;
    int32_t *slots = arena_array(arena, int32_t, table->relation->n_columns);
    for (uint32_t i = 0; i < table->relation->n_columns; i++)
        slots[i] = -1;
    for (uint32_t i = 0; i < n_attnums; i++) {
        if (bug_if(attnums[i] < 1 || attnums[i] > table->relation->n_columns, err))
            return err->code;
        slots[attnums[i] - 1] = (int32_t)i;
    }
    struct system_rows rows = {.view = view,
                               .source = source,
                               .relation = table->relation,
                               .public_oid = system_layout_public_oid(table_oid),
                               .schema = keys.schema,
                               .prefix = keys.prefix,
                               .attnums = attnums,
                               .n_attnums = n_attnums,
                               .slots = slots,
                               .arena = arena,
                               .err = err};
    int rc = look_up_rows(&rows, table_oid, &keys, err);
    if (rc)
        return rc;
    *n = (rows.n + BATCH_ROWS - 1) / BATCH_ROWS;
    *batches = arena_array(arena, struct batch *, *n + 1);
    for (uint32_t i = 0; i < *n; i++) {
        uint32_t from = i * BATCH_ROWS;
        (*batches)[i] =
            lay_out(&rows, from, rows.n - from < BATCH_ROWS ? rows.n - from : BATCH_ROWS, account);
    }
    return 0;
}
