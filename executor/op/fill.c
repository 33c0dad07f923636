/* fill.c: FILL: the rows a table has, into a new index or into the table's new storages. */
#include <stdio.h>
#include <string.h>

#include "executor/write_int.h"

struct fill_op {
    struct op op;
    const struct plan_fill *plan;
    struct target target;
};

static int report_duplicate(struct target *t, uint32_t index, struct batch *rows, uint32_t row,
                            struct err *err)
{
    const char *name = plan_str(&t->x->plan->plan, t->indexes[index].plan->name);
    struct buf text = {0};
    target_key_text(t, index, rows, row, &text);
    err_set(err, ERR_UNIQUE_VIOLATION, "could not create unique index \"%s\"", name);
    err_detail(err, "Key %s is duplicated.", buf_text(&text));
    buf_done(&text);
    target_name(t, err);
    snprintf(err->constraint_name, sizeof err->constraint_name, "%s", name);
    return err->code;
}

static int check_key_nulls(struct target *t, const struct batch *rows, struct err *err)
{
    const struct target_index *table = &t->indexes[0];
    for (uint32_t k = 0; k < table->plan->key.n; k++) {
        uint32_t column = table->parts[k]->column, row = 0;
        while (row < rows->n_rows && !vec_is_null(&rows->cols[column], row))
            row++;
        if (row == rows->n_rows)
            continue;
        err_set(err, ERR_NOT_NULL_VIOLATION,
                "column \"%s\" of relation \"%s\" contains null values", target_column(t, column),
                plan_str(&t->x->plan->plan, t->plan->table_name));
        target_name(t, err);
        snprintf(err->column_name, sizeof err->column_name, "%s", target_column(t, column));
        return err->code;
    }
    return 0;
}

static int fill_storage(struct fill_op *f, uint32_t index, struct batch *rows, struct err *err)
{
    struct target *t = &f->target;
    uint8_t *results = arena_array(rows->arena, uint8_t, rows->n_rows + 1);
    bool *exists = arena_array(rows->arena, bool, rows->n_rows + 1), *own = NULL, any = false;
    int rc = target_write(t, index, t->indexes[index].plan->unique ? KV_INSERT : KV_PUT, rows, NULL,
                          results, !f->plan->shared, NULL, rows->arena, err);
    for (uint32_t i = 0; !rc && i < rows->n_rows; i++)
        any |= exists[i] = results[i] == KV_ROW_EXISTS;
    if (any && f->plan->shared)
        rc = target_own_entries(t, index, rows, exists, &own, rows->arena, err);
    for (uint32_t i = 0; !rc && any && i < rows->n_rows; i++)
        if (exists[i] && !(own && own[i]))
            rc = report_duplicate(t, index, rows, i, err);
    return rc;
}

static int next_fill(struct op *op, uint32_t rows_max, struct batch **out, struct err *err)
{
    struct fill_op *f = (struct fill_op *)op;
    struct target *t = &f->target;
    for (;;) {
        struct batch *in;
        int rc = op_next(op->child[0], BATCH_ROWS, &in, err);
        if (rc || !in)
            return rc;
        struct batch *rows = target_full_rows(t, in);
        batch_destroy(in);
        rc = f->plan->with_table ? check_key_nulls(t, rows, err) : 0;
        for (uint32_t i = f->plan->with_table ? 0 : 1; !rc && i < t->n_indexes; i++)
            rc = fill_storage(f, i, rows, err);
        batch_destroy(rows);
        if (rc)
            return rc;
    }
}

static const struct op_vtable fill_vtable = {.next = next_fill};

int op_plan_fill(struct exec *x, const struct plan_fill *plan, struct op **out, struct err *err)
{
    if (!x->env.txn)
        return err_set(err, ERR_INTERNAL_ERROR, "a fragment may not write");
    int rc = op_new(x, &plan->op, sizeof(struct fill_op), &fill_vtable, out, err);
    if (rc)
        return rc;
    struct fill_op *f = (struct fill_op *)*out;
    f->plan = plan;
    f->op.pure = false;
    return target_open(x, plan->target, &f->target, err);
}
