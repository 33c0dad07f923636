/* loader.c: sends rows with COPY, and finds the rows that the server rejects.
 *
 * Normally one COPY carries the whole file. With a file for rejected rows, each batch has a COPY
 * and a savepoint, and a batch that fails is divided until the bad rows are alone.
 *
 * If the table references itself, a valid row can fail without its parent. From the first batch
 * that fails, the rows are therefore held and then sent parents first. A row whose parent is
 * missing is held again, and is rejected only after a round in which no row was loaded.
 */
#include "client/files/loader.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err_text.h"
#include "base/mem.h"
#include "client/backup/backup_text.h"
#include "client/files/csv_field.h"
#include "client/files/destination.h"
#include "client/files/row_order.h"

enum { BATCH_BYTES = 128 << 10, BATCH_ROWS = 4096 };

enum phase {
    READING,
    HOLDING,   /* The rest of the file goes to `order`. */
    RETRYING,  /* Rows that violate a foreign key return to `order`. */
    REJECTING, /* Every row that fails alone is rejected. */
};

struct batch_row {
    uint64_t line;
    size_t data_at, raw_at;
    bool continues_group;
};

struct loader {
    PGconn *conn;
    struct source *source;
    struct mapping *mapping;
    const char *table;
    FILE *rejects;
    struct loader_totals *totals;
    struct backup_bar bar;
    struct buf copy, data, raw;
    int count, capacity;
    struct batch_row *rows;  /* An entry after the last row has the ends of `data` and `raw`. */
    struct row_order *order; /* NULL unless rows may be rejected and the table references itself. */
    enum phase phase;
};

static void write_reject(struct loader *l, uint64_t line, const char *why, struct field raw)
{
    struct buf out = {0}, error = {0};
    if (l->source->label)
        buf_printf(&error, "%s: ", l->source->label);
    buf_put_text(&error, why);
    csv_field_put(&out, l->table, strlen(l->table), ',', true);
    buf_printf(&out, ",%" PRIu64 ",", line);
    csv_field_put(&out, buf_text(&error), error.len, ',', true);
    buf_put_u8(&out, ',');
    csv_field_put(&out, raw.text, raw.len, ',', true);
    buf_put_u8(&out, '\n');
    fwrite(out.data, 1, out.len, l->rejects); /* The owner checks the stream before it commits. */
    buf_done(&out);
    buf_done(&error);
    l->totals->rejected++;
}

static bool is_row_error(const struct err *err)
{
    const char *state = err_sqlstate(err->code);
    return !strncmp(state, "22", 2) || !strncmp(state, "23", 2) || !strcmp(state, "P0001");
}

static int send_rows(struct loader *l, int first, int end, struct err *err)
{
    /* libpq copies what it gets, so a long row is sent in pieces. */
    for (size_t at = l->rows[first].data_at, len; at < l->rows[end].data_at; at += len) {
        len = l->rows[end].data_at - at;
        len = len < 2 * BATCH_BYTES ? len : BATCH_BYTES;
        if (PQputCopyData(l->conn, (char *)l->data.data + at, len) != 1)
            return statement_check(l->conn, NULL, NULL, err);
    }
    return 0;
}

static int end_copy(struct loader *l, struct err *err)
{
    if (PQputCopyEnd(l->conn, NULL) != 1)
        return statement_check(l->conn, NULL, NULL, err);
    return statement_finish(l->conn, err);
}

static int hold_rows(struct loader *l, int first, int end, struct err *err)
{
    for (const struct batch_row *r = l->rows + first; r < l->rows + end; r++) {
        struct ordered_row row = {r->line,
                                  {buf_text(&l->data) + r->data_at, r[1].data_at - r->data_at},
                                  {buf_text(&l->raw) + r->raw_at, r[1].raw_at - r->raw_at}};
        if (row_order_add(l->order, &row, err))
            return err->code;
    }
    return 0;
}

/* Returns where to divide rows. That is within a group only if they are all in one group. */
static int find_middle(const struct loader *l, int first, int end)
{
    int middle = (first + end) / 2;
    for (int i = middle; i > first; i--)
        if (!l->rows[i].continues_group)
            return i;
    for (int i = middle + 1; i < end; i++)
        if (!l->rows[i].continues_group)
            return i;
    return middle;
}

static int try_rows(struct loader *l, int first, int end, struct err *err)
{
    if (l->phase == HOLDING)
        return hold_rows(l, first, end, err);
    if (statement_run(l->conn, "SAVEPOINT batch", NULL, NULL, err) ||
        statement_run(l->conn, buf_text(&l->copy), NULL, NULL, err) ||
        send_rows(l, first, end, err))
        return err->code;
    if (!end_copy(l, err)) {
        l->totals->loaded += end - first;
        return statement_run(l->conn, "RELEASE batch", NULL, NULL, err);
    }
    if (!is_row_error(err) ||
        statement_check(l->conn, PQexec(l->conn, "ROLLBACK TO batch; RELEASE batch"), NULL, err))
        return err->code;
    if (l->order && l->phase == READING) {
        l->phase = HOLDING;
        return hold_rows(l, first, end, err);
    }
    int middle = find_middle(l, first, end);
    if (middle > first)
        return try_rows(l, first, middle, err) ? err->code : try_rows(l, middle, end, err);
    if (l->phase == RETRYING && err->code == ERR_FOREIGN_KEY_VIOLATION)
        return hold_rows(l, first, end, err);
    size_t at = l->rows[first].raw_at;
    struct buf message = {0};
    write_reject(l, l->rows[first].line, err_text_get(err, ERR_FIELD_MESSAGE, &message),
                 (struct field){buf_text(&l->raw) + at, l->rows[end].raw_at - at});
    buf_done(&message);
    return 0;
}

static int flush_batch(struct loader *l, struct err *err)
{
    const struct source *s = l->source;
    if (l->count && !s->options->is_dry_run &&
        (l->rejects ? try_rows : send_rows)(l, 0, l->count, err))
        return err->code;
    l->totals->loaded += l->rejects ? 0 : l->count;
    l->count = 0;
    buf_reset(&l->data);
    buf_reset(&l->raw);
    l->bar.done = s->row_count ? s->line : (uint64_t)lseek(s->fd, 0, SEEK_CUR);
    if (!s->options->is_quiet && s->has_row)
        backup_progress_bar(&l->bar, "%" PRIu64 " rows", l->totals->loaded);
    return 0;
}

static int advise(const struct loader *l, struct err *err)
{
    bool is_guess = false;
    for (int i = 0; i < l->source->column_count; i++)
        is_guess |= l->mapping->is_partial && l->mapping->columns[i].is_inferred;
    return err_hint(
        err, "Nothing was loaded. %s--rejects FILE sets bad rows aside and loads the others.",
        is_guess ? "--scan-all chooses the types from all rows. " : "");
}

/* Replaces the row number in the context of the server's error with the line of the file. */
static void name_line(struct source *s, const char *context, struct err *err)
{
    struct err cause = *err, ignored;
    char *at = strstr(context, ", line ");
    if (!at || s->rewind(s, &ignored))
        return;
    for (uint64_t row = strtoull(at + strlen(", line "), &at, 10); row; row--)
        if (s->next(s, &ignored) || !s->has_row)
            return;
    struct buf text = {0};
    err_set(err, cause.code, "%s %" PRIu64 "%.*s: %s", s->row_count ? "row" : "line", s->line,
            (int)strcspn(at, ":\n"), at, err_text_get(&cause, ERR_FIELD_MESSAGE, &text));
    err_detail(err, "%s", err_text_get(&cause, ERR_FIELD_DETAIL, &text));
    buf_done(&text);
}

static int locate_error(struct loader *l, struct err *err)
{
    if (!is_row_error(err))
        return err->code;
    struct buf context = {0};
    /* A short context is inside the error, which name_line overwrites. */
    struct err cause = *err;
    name_line(l->source, err_text_get(&cause, ERR_FIELD_CONTEXT, &context), err);
    buf_done(&context);
    return advise(l, err);
}

/* Adds the row that ends `data` and `raw` to the batch. Only a group can exceed BATCH_ROWS. */
static void end_row(struct loader *l, uint64_t line, bool continues_group)
{
    if (l->count == l->capacity) {
        l->capacity *= 2;
        l->rows = mem_resize(l->rows, (l->capacity + 1) * sizeof *l->rows);
    }
    l->rows[l->count].line = line;
    l->rows[l->count++].continues_group = continues_group;
    l->rows[l->count].data_at = l->data.len;
    l->rows[l->count].raw_at = l->raw.len;
}

static int flush_if_full(struct loader *l, struct err *err)
{
    return l->count >= BATCH_ROWS || l->data.len + l->raw.len >= BATCH_BYTES ? flush_batch(l, err)
                                                                             : 0;
}

static int send_held_rows(struct loader *l, struct err *err)
{
    for (size_t previous = 0, count; (count = row_order_sort(l->order)); previous = count) {
        l->phase = count == previous ? REJECTING : RETRYING;
        for (size_t i = 0; i < count; i++) {
            struct ordered_row row;
            if (row_order_read(l->order, i, &row, err) ||
                (!row.continues_group && flush_if_full(l, err)))
                return err->code;
            buf_put(&l->data, row.data.text, row.data.len);
            buf_put(&l->raw, row.raw.text, row.raw.len);
            end_row(l, row.line, row.continues_group);
        }
        if (flush_batch(l, err))
            return err->code;
    }
    return 0;
}

static int add_row(struct loader *l, struct err *err)
{
    struct source *s = l->source;
    size_t raw_at = l->raw.len;
    if (mapping_convert(l->mapping, &l->data, err))
        return err->code;
    if (l->rejects) {
        buf_put(&l->raw, s->raw.text, s->raw.len);
        for (int i = 0; !s->raw.text && i < s->column_count; i++) {
            buf_put(&l->raw, ",", i > 0);
            csv_field_put(&l->raw, s->fields[i].text, s->fields[i].len, ',', false);
        }
    }
    if (*s->problem && !l->rejects) {
        err_set(err, ERR_BAD_COPY_FILE_FORMAT, "%s %" PRIu64 ": %s", s->row_count ? "row" : "line",
                s->line, s->problem);
        return advise(l, err);
    }
    if (*s->problem) {
        write_reject(l, s->line, s->problem,
                     (struct field){buf_text(&l->raw) + raw_at, l->raw.len - raw_at});
        l->raw.len = raw_at;
        *s->problem = 0;
        return 0;
    }
    end_row(l, s->line, false);
    return flush_if_full(l, err);
}

static int load(struct loader *l, struct err *err)
{
    struct source *s = l->source;
    bool is_streaming = !l->rejects && !s->options->is_dry_run;
    if (mapping_sample(l->mapping, err) ||
        destination_prepare(l->conn, l->table, l->mapping, &l->copy, err) || s->rewind(s, err) ||
        (l->rejects && row_order_create(l->conn, l->table, l->mapping, &l->order, err)) ||
        (is_streaming && statement_run(l->conn, buf_text(&l->copy), NULL, NULL, err)))
        return err->code;
    s->is_loading = true;
    do {
        if (s->next(s, err) || (s->has_row ? add_row(l, err) : flush_batch(l, err)))
            return err->code;
    } while (s->has_row);
    if (l->order && send_held_rows(l, err))
        return err->code;
    if (is_streaming && end_copy(l, err))
        return locate_error(l, err);
    backup_progress_clear();
    if (s->empty_count)
        source_note(s, "Empty rows skipped: %" PRIu64 ".", s->empty_count);
    if (s->trimmed_count)
        source_note(s, "Spaces around unquoted values were removed. --keep-spaces keeps them.");
    if (s->has_quotes && s->delimiter == '\t' && !s->options->quote)
        source_note(s, "Quotation marks around values were removed. --quote none keeps them.");
    for (int i = 0; i < s->column_count; i++) {
        const struct mapping_column *c = &l->mapping->columns[i];
        if (c->marker_count)
            source_note(s, "Markers such as \"n/a\" read as NULL in column \"%s\": %" PRIu64 ".",
                        c->name, c->marker_count);
    }
    return 0;
}

int loader_run(PGconn *conn, struct source *s, const char *table, const struct table_plan *plan,
               FILE *rejects, struct loader_totals *totals, struct err *err)
{
    struct stat file;
    struct loader l = {
        .conn = conn, .source = s, .table = table, .rejects = rejects, .totals = totals};
    l.mapping = mem_zalloc(1, sizeof *l.mapping);
    l.mapping->source = s;
    l.mapping->plan = plan;
    l.bar.total = s->row_count || fstat(s->fd, &file) ? s->row_count : (uint64_t)file.st_size;
    l.capacity = BATCH_ROWS;
    l.rows = mem_zalloc(l.capacity + 1, sizeof *l.rows);
    int code = load(&l, err);
    if (l.order)
        row_order_destroy(l.order);
    free(l.rows);
    mapping_destroy(l.mapping);
    buf_done(&l.copy);
    buf_done(&l.data);
    buf_done(&l.raw);
    return code;
}
