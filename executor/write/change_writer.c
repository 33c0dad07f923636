/* change_writer.c: turns batches into the records of a change set. */
#include "executor/write/change_writer.h"

#include <lz4.h>

#include "base/runtime/task.h"
#include "storage/kv_journal.h"
#include "types/change/change_names.h"
#include "types/type/numeric/numeric.h"

static int32_t find_scale(const struct datum *value)
{
    struct arena arena;
    struct numeric number;
    arena_init(&arena, NULL);
    numeric_open(value, &arena, &number);
    arena_done(&arena);
    return number.scale;
}

/* Returns whether two values are stored alike, which is stricter than SQL's equality. */
static bool are_identical(const struct datum *a, const struct datum *b)
{
    if (a->null || b->null)
        return a->null == b->null;
    /* Only a numeric has several forms in memory. */
    if (a->kind != b->kind || a->dec_scale != b->dec_scale)
        return numeric_compare(a, b) == 0 && find_scale(a) == find_scale(b);
    return a->kind == PHYS_BYTES ? view_equal(&a->u.bytes, &b->u.bytes)
                                 : memcmp(&a->u, &b->u, phys_width[a->kind]) == 0;
}

/* Reads the identity of an old row, and returns whether the record needs it. */
static bool read_identity(const struct change_writer *w, const struct batch *old, uint32_t row,
                          const struct change_row *new_row, struct datum *values)
{
    bool is_needed = w->has_full_identity;
    for (uint32_t i = 0; i < w->identity_count; i++) {
        uint32_t c = w->identity[i];
        values[c] = vec_datum(&old->cols[c], row);
        is_needed = is_needed || !new_row || !are_identical(&values[c], &new_row->values[c]);
    }
    return is_needed;
}

/* Estimates whether PostgreSQL would store a value out of line, even after compression. */
static bool is_toasted(const struct bytes_view *value)
{
    enum { TOAST_BYTES = 2032, PGLZ_RATIO_MAX = 88 };
    char compressed[TOAST_BYTES];
    return value->len > TOAST_BYTES &&
           (value->len > TOAST_BYTES * PGLZ_RATIO_MAX ||
            !LZ4_compress_default((const char *)view_data(value), compressed, (int)value->len,
                                  sizeof compressed));
}

/* Returns whether a row filter makes an insert of the update, which needs all values. */
static bool enters_filter(const struct change *change)
{
    for (uint32_t i = 0; change->filters && i < change->filter_count; i++)
        if (change->filters[i] == CHANGE_NEW_PASSES)
            return true;
    return false;
}

/* As in PostgreSQL, a value that the statement computes again counts as changed. */
static void mark_unchanged(const struct change_writer *w, const struct batch *old, uint32_t row,
                           struct change_row *after)
{
    after->unchanged = memset(w->unchanged, true, w->width);
    for (uint32_t i = 0; !w->has_full_identity && i < w->identity_count; i++)
        after->unchanged[w->identity[i]] = false;
    for (uint32_t c = 0; c < w->width; c++) {
        struct datum *value = &after->values[c];
        after->unchanged[c] &= !value->null && value->kind == PHYS_BYTES;
        if (!after->unchanged[c])
            continue;
        struct datum was = vec_datum(&old->cols[c], row);
        bool is_kept =
            !was.null && was.kind == PHYS_BYTES &&
            (!w->set || !w->set[c] || view_data(&was.u.bytes) == view_data(&value->u.bytes));
        value->null = after->unchanged[c] =
            is_kept && is_toasted(&value->u.bytes) && view_equal(&was.u.bytes, &value->u.bytes);
    }
}

static int add_names(struct change_writer *w, struct change_row *row, struct buf *names,
                     struct err *err)
{
    if (!row)
        return 0;
    buf_reset(names);
    for (uint32_t c = 0; c < w->width; c++)
        if (w->named_types[c] && !row->values[c].null &&
            change_names_add(w->env, w->named_types[c], &row->values[c], names, err))
            return err->code;
    row->names = names->data;
    row->names_len = names->len;
    return 0;
}

int change_writer_append(struct task *task, struct change_writer *writer, const struct batch *old,
                         const struct batch *new_rows, const uint8_t *filters, struct err *err)
{
    uint32_t width = writer->width, count = batch_count(old ? old : new_rows);
    struct change_row before = {.count = width, .values = writer->values};
    struct change_row after = {.count = width, .values = writer->values + width};
    struct change change = {.kind = !old       ? CHANGE_INSERT
                                    : new_rows ? CHANGE_UPDATE
                                               : CHANGE_DELETE,
                            .table_oid = writer->table_oid,
                            .filter_count = writer->filter_count,
                            .is_split_update = writer->is_split_update,
                            .new_row = new_rows ? &after : NULL};
    struct buf bytes = {.task = task}, old_names = {0}, new_names = {0};
    for (uint32_t c = 0; old && c < width; c++)
        before.values[c].null = true;
    int rc = kv_journal_define(task, writer->txn, writer->database, writer->table_oid,
                               writer->record_hash, writer->record, writer->record_len, err);
    for (uint32_t i = 0; !rc && i < count; i++) {
        for (uint32_t c = 0; new_rows && c < width; c++)
            after.values[c] = vec_datum(&new_rows->cols[c], batch_row(new_rows, i));
        bool has_old =
            old && read_identity(writer, old, batch_row(old, i), change.new_row, before.values);
        change.old_row = has_old ? &before : NULL;
        change.filters = filters ? filters + (size_t)i * writer->filter_count : NULL;
        for (uint32_t k = 0; k < writer->unread_count; k++)
            before.values[writer->unread[k]].null = after.values[writer->unread[k]].null = true;
        after.unchanged = NULL;
        if (old && new_rows && writer->unchanged && !enters_filter(&change))
            mark_unchanged(writer, old, batch_row(old, i), &after);
        if ((rc = add_names(writer, change.old_row, &old_names, err)) ||
            (rc = add_names(writer, change.new_row, &new_names, err)))
            break;
        buf_reset(&bytes);
        change_encode(&change, &bytes);
        rc = type_check_size(bytes.len / 2, err);
        if (!rc)
            rc = kv_journal_append(task, writer->txn, writer->database, bytes.data,
                                   (uint32_t)bytes.len, err);
        task_tick(task, 1 + width / 8);
    }
    buf_done(&bytes);
    buf_done(&old_names);
    buf_done(&new_names);
    return rc;
}
