/* copy_from.c: COPY ... FROM STDIN: the client's lines as batches for an inserting plan.
 *
 * Each fault says where it is: the line, the column and its value where one is to blame, else the
 * line's text. Lines of the batch at hand are remembered for what the plan finds wrong later.
 *
 * A COPY may take long, and the table may get an index meanwhile that it has to keep as well. The
 * batch that is refused for that is undone and read again, out of what the reader still has; a new
 * plan writes it and all that follow. */
#include <stdio.h>
#include <string.h>

#include "base/config/optimization.h"
#include "base/err_text.h"
#include "base/utf8.h"
#include "planner/bind/write_view.h"
#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/relkind.h"
#include "server/command/copy/copy_int.h"
#include "server/command/copy/copy_reader.h"
#include "server/command/copy/copy_spread.h"
#include "server/query/plan/plan_cache.h"
#include "server/query/portal/portal_store.h"
#include "server/query/portal/retry_point.h"
#include "storage/kv_bulk.h"
#include "types/charset/charset.h"
#include "types/func/input_error.h"
#include "types/type/plain_in.h"
#include "types/type/scalar/input_rules.h"
#include "types/type/scalar/text.h"

/* Where a row came from; its text stays in the reader until the next batch. */
struct copy_origin {
    uint64_t line;
    size_t at, len;
};

struct copy_in {
    struct task *task;
    struct session *s;
    struct portal *portal;
    struct copy_options o;
    const struct cat_object *table;
    struct copy_columns columns;
    bool *force_not_null, *force_null;
    struct session_host host;
    struct copy_reader reader;
    struct copy_field *fields;
    struct copy_origin *origins; /* of the last batch's rows */
    uint32_t n_rows;
    uint32_t failed_row;            /* of them: what the plan could not write */
    bool begun;                     /* the client was told to send */
    bool started, told;             /* told: the error has its place */
    struct copy_reader_place place; /* where the last batch begins */
    uint64_t rows_before;           /* The number of rows in the earlier batches. */
    struct retry_point point;       /* The state before that batch, or before the statement. */
    bool again;                     /* The batch is asked for once more. */
    /* ON_ERROR ignore. The last skipped line keeps a batch that is read again from counting. */
    bool skips_row;
    uint64_t skipped_count, skipped_line;
    struct kv_load *load; /* NULL unless the rows are spread over the nodes. */
};

/* ---- where it went wrong ---- */

enum { SHOWN_BYTES = 100 };

/* Below what the type said about the place in its text; text (may be NULL) cut to what is shown. */
static int add_where(struct copy_in *c, struct buf *place, const char *text, size_t len,
                     struct err *err)
{
    if (text) {
        size_t n = utf8_cut(text, len, SHOWN_BYTES);
        buf_printf(place, ": \"%.*s%s\"", (int)n, text, n < len ? "..." : "");
    }
    err_text_add_context(err, buf_text(place));
    buf_done(place);
    c->told = true;
    return err->code;
}

/* text NULL: the line alone. */
static int say_line(struct copy_in *c, uint64_t line, const char *text, size_t len, struct err *err)
{
    struct buf place = {0};
    buf_printf(&place, "COPY %s, line %llu", c->table->name, (unsigned long long)line);
    return add_where(c, &place, c->o.format == COPY_BINARY ? NULL : text, len, err);
}

static int say_column(struct copy_in *c, const char *column, const struct copy_field *f,
                      struct err *err)
{
    struct buf place = {0};
    buf_printf(&place, "COPY %s, line %llu, column %s", c->table->name,
               (unsigned long long)c->reader.line, column);
    if (c->o.format != COPY_BINARY && !f->data)
        buf_put_text(&place, ": null input");
    return add_where(c, &place, c->o.format == COPY_BINARY ? NULL : f->data, f->len, err);
}

/* What the plan found wrong. Foreign keys are looked at when all rows are there. */
static int say_row(struct copy_in *c, struct err *err)
{
    if (c->told || err->code == ERR_FOREIGN_KEY_VIOLATION)
        return err->code;
    if (c->failed_row < c->n_rows) {
        const struct copy_origin *o = &c->origins[c->failed_row];
        const char *text = (const char *)c->reader.data.data + o->at;
        return say_line(c, o->line, err->code == ERR_UNIQUE_VIOLATION ? NULL : text, o->len, err);
    }
    if (c->n_rows < 2 || strncmp(err_sqlstate(err->code), "22", 2))
        return say_line(c, c->n_rows ? c->origins[c->n_rows - 1].line : c->reader.line, NULL, 0,
                        err);
    struct buf place = {0};
    buf_printf(&place, "COPY %s, lines %llu to %llu", c->table->name,
               (unsigned long long)c->origins[0].line,
               (unsigned long long)c->origins[c->n_rows - 1].line);
    return add_where(c, &place, NULL, 0, err);
}

/* ---- values ---- */

static int put_datum(struct copy_in *c, struct batch *b, uint32_t row, uint32_t i, struct datum *d,
                     struct err *err)
{
    const struct cat_column *col = c->columns.columns[i];
    struct datum stored;
    int rc = type_store(col->type_oid, col->typmod, d, b->arena, &stored, err);
    if (!rc)
        vec_put_slowly(c->task, &b->cols[i], row, &stored, b->arena);
    return rc;
}

/* Handles the error of a field that its column's type does not accept. Under ON_ERROR ignore, it
 * sets c->skips_row and returns 0. */
static int reject_field(struct copy_in *c, const char *column, const struct copy_field *f,
                        struct err *err)
{
    if (!c->o.skips_errors || !input_error_is_soft(err))
        return say_column(c, column, f, err);
    err_clear(err);
    c->skips_row = true;
    if (c->reader.line <= c->skipped_line)
        return 0;
    c->skipped_line = c->reader.line;
    c->skipped_count++;
    if (c->o.verbosity == COPY_LOG_VERBOSE) {
        char shown[SHOWN_BYTES + sizeof "\"...\""] = "null input";
        size_t n = f->data ? utf8_cut(f->data, f->len, SHOWN_BYTES) : 0;
        if (f->data)
            snprintf(shown, sizeof shown, "\"%.*s%s\"", (int)n, f->data, n < f->len ? "..." : "");
        session_notice(c->s, "NOTICE", ERR_OK,
                       "skipping row due to data type incompatibility at line %llu for column "
                       "\"%s\": %s",
                       (unsigned long long)c->reader.line, column, shown);
    }
    if (!c->o.reject_limit || c->skipped_count <= c->o.reject_limit)
        return 0;
    err_set(err, ERR_INVALID_TEXT_REPRESENTATION,
            "skipped more than REJECT_LIMIT (%llu) rows due to data type incompatibility",
            (unsigned long long)c->o.reject_limit);
    return say_column(c, column, f, err);
}

/* The plan checks domains too, but it cannot skip a row. */
static int check_domain(struct copy_in *c, struct batch *b, uint32_t row, uint32_t i,
                        struct err *err)
{
    const struct cat_column *col = c->columns.columns[i];
    if (!col->domain_oid || c->fields[i].is_default)
        return 0;
    struct datum value = vec_datum(&b->cols[i], row);
    const struct type_names *names = c->host.host.env.names;
    int rc = names->user->check_domain(&c->host, col->domain_oid, col->type_oid, &value, 1, err);
    return rc ? reject_field(c, col->name, &c->fields[i], err) : 0;
}

/* Sets the flags that tell the plan which of the first `count` fields ask for their defaults. */
static int put_default_flags(struct copy_in *c, struct batch *b, uint32_t row, uint32_t count,
                             struct err *err)
{
    for (uint32_t i = 0; i < count; i++) {
        const struct cat_column *col = c->columns.columns[i];
        struct datum flag = {.kind = PHYS_BOOL, .dec_scale = -1, .u.b = c->fields[i].is_default};
        vec_put(&b->cols[c->columns.n + i], row, &flag, b->arena);
        if (!flag.u.b || col->default_expr || col->identity)
            continue;
        const struct cat_object *domain = catalog_domain(&c->s->view, col->domain_oid);
        if (domain && domain->oid == col->domain_oid && domain->type->base.default_expr)
            continue;
        err_set(err, ERR_BAD_COPY_FILE_FORMAT, "unexpected default marker in COPY data");
        return err_detail(err, "Column \"%s\" has no default value.", col->name);
    }
    return 0;
}

static int put_field(struct copy_in *c, struct batch *b, uint32_t row, uint32_t i, struct err *err)
{
    const struct cat_column *col = c->columns.columns[i];
    struct copy_field f = c->fields[i];
    size_t null_len = c->force_not_null[i] || c->force_null[i] ? strlen(c->o.null_text) : 0;
    if (!f.data && c->force_not_null[i] && !f.is_default)
        f = (struct copy_field){c->o.null_text, (uint32_t)null_len};
    else if (f.data && c->force_null[i] && f.len == null_len &&
             memcmp(f.data, c->o.null_text, null_len) == 0)
        f.data = NULL;
    if (!f.data) {
        vec_set_null(&b->cols[i], row, b->arena);
        return 0;
    }
    if (OPTIMIZATION(copy_fast_input) &&
        plain_in(col->type_oid, col->typmod, f.data, f.len, &b->cols[i], row, b->arena))
        return 0;
    struct datum d;
    struct type_env env = c->host.host.env;
    /* A dump, which has an empty search path, can hold infinite intervals under either version. */
    if (env.pg_version == PG_15 && !c->host.view->n_search_path)
        env.pg_version = INPUT_RULES_STORED;
    int rc = type_in(&env, col->type_oid, col->typmod, f.data, f.len, b->arena, &d, err);
    if (!rc)
        rc = put_datum(c, b, row, i, &d, err);
    return rc ? reject_field(c, col->name, &f, err) : 0;
}

/* ---- lines ---- */

/* A file of another kind than the statement says is read as one long value: name what is there. */
static int hint_delimiter(struct copy_in *c, const char *line, size_t len, struct err *err)
{
    static const struct {
        char c;
        const char *shown;
    } others[] = {{';', "';'"}, {'\t', "tabs"}, {'|', "'|'"}, {',', "','"}};
    for (size_t k = 0; k < sizeof others / sizeof *others; k++) {
        uint32_t found = 0;
        for (size_t i = 0; i < len; i++)
            found += line[i] == others[k].c;
        if (others[k].c == c->o.delimiter || found + 1 < c->columns.n)
            continue;
        err_hint(err,
                 "The line was read as a single value, but it has %u %s in it. Check the DELIMITER "
                 "and FORMAT options.",
                 found, others[k].shown);
        break;
    }
    return err->code;
}

static int read_row(struct copy_in *c, struct batch *b, uint32_t row, const char *line, size_t len,
                    struct err *err)
{
    uint32_t n;
    int rc = copy_split(&c->o, line, len, c->columns.n, c->fields, &n, b->arena, err);
    if (!rc && c->columns.n == 0 && n == 1 && len == 0)
        n = 0;
    if (!rc && n > c->columns.n)
        rc = err_set(err, ERR_BAD_COPY_FILE_FORMAT, "extra data after last expected column");
    if (!rc && c->o.default_text)
        rc = put_default_flags(c, b, row, n, err);
    if (rc)
        return say_line(c, c->reader.line, line, len, err);
    for (uint32_t i = 0; i < n && !rc && !c->skips_row; i++) {
        rc = put_field(c, b, row, i, err);
        if (c->o.skips_errors && !rc && !c->skips_row)
            rc = check_domain(c, b, row, i, err);
    }
    if (!rc && !c->skips_row && n < c->columns.n) {
        err_set(err, ERR_BAD_COPY_FILE_FORMAT, "missing data for column \"%s\"",
                c->columns.columns[n]->name);
        rc = say_line(c, c->reader.line, line, len, err);
    }
    return rc && n == 1 && c->columns.n > 1 ? hint_delimiter(c, line, len, err) : rc;
}

static int next_text_row(struct copy_in *c, struct batch *b, uint32_t row, bool *got,
                         struct err *err)
{
    const char *line;
    size_t len;
    int rc = copy_reader_line(&c->reader, &line, &len, err);
    *got = line != NULL;
    if (rc)
        return say_line(c, c->reader.line, NULL, 0, err);
    if (!line)
        return 0;
    c->origins[row] = (struct copy_origin){
        c->reader.line, (size_t)((const uint8_t *)line - c->reader.data.data), len};
    return read_row(c, b, row, line, len, err);
}

/* ---- the header line ---- */

#define BYTE_ORDER_MARK "\xef\xbb\xbf"

static int check_header(struct copy_in *c, uint32_t n, struct err *err)
{
    if (n != c->columns.n)
        return err_set(err, ERR_BAD_COPY_FILE_FORMAT,
                       "wrong number of fields in header line: got %u, expected %u", n,
                       c->columns.n);
    for (uint32_t i = 0; i < n; i++) {
        const char *name = c->columns.columns[i]->name;
        const struct copy_field *f = &c->fields[i];
        if (!f->data)
            return err_set(err, ERR_BAD_COPY_FILE_FORMAT,
                           "column name mismatch in header line field %u: got null value (\"%s\"), "
                           "expected \"%s\"",
                           i + 1, c->o.null_text, name);
        if (f->len != strlen(name) || memcmp(f->data, name, f->len))
            return err_set(
                err, ERR_BAD_COPY_FILE_FORMAT,
                "column name mismatch in header line field %u: got \"%.*s\", expected \"%s\"",
                i + 1, err_shown(f->len), f->data, name);
    }
    return 0;
}

/* A byte-order mark before it is no part of the first name. */
static int skip_header(struct copy_in *c, struct err *err)
{
    const char *line;
    size_t len;
    int rc = copy_reader_line(&c->reader, &line, &len, err);
    if (rc)
        return say_line(c, c->reader.line, NULL, 0, err);
    if (c->o.header != COPY_HEADER_MATCH)
        return 0;
    if (!line) { /* an empty file has none of the names */
        line = "";
        len = 0;
    }
    struct arena arena;
    arena_init(&arena, NULL);
    size_t mark = len >= 3 && memcmp(line, BYTE_ORDER_MARK, 3) == 0 ? 3 : 0;
    uint32_t n;
    rc = copy_split(&c->o, line + mark, len - mark, c->columns.n, c->fields, &n, &arena, err);
    if (!rc)
        rc = check_header(c, n, err);
    if (rc)
        say_line(c, c->reader.line ? c->reader.line : 1, line, len, err);
    arena_done(&arena);
    return rc;
}

/* Without a header line it belongs to the first value, as in PostgreSQL; nobody sees it there. */
static void look_for_mark(struct copy_in *c)
{
    const struct copy_reader *r = &c->reader;
    const struct copy_origin *o = &c->origins[0];
    if (o->len < 3 || memcmp(r->data.data + o->at, BYTE_ORDER_MARK, 3))
        return;
    struct err notice;
    err_set(&notice, ERR_WARNING, "the data begins with a byte-order mark");
    err_detail(&notice, "The byte-order mark was read as part of the first value.");
    err_hint(&notice, "Save the file as UTF-8 without a byte-order mark, or add a header line and "
                      "use the HEADER option.");
    session_notice_err(c->s, "WARNING", &notice);
}

/* ---- the binary format ---- */

static int bad_binary(struct err *err, const char *what)
{
    return err_set(err, ERR_BAD_COPY_FILE_FORMAT, "%s", what);
}

static int take_be32(struct copy_in *c, uint32_t *out, const char *missing, struct err *err)
{
    const uint8_t *p;
    int rc = copy_reader_bytes(&c->reader, 4, &p, err);
    if (!rc && !p)
        rc = bad_binary(err, missing);
    if (!rc)
        *out = load_be32(p);
    return rc;
}

static int read_binary_start(struct copy_in *c, struct err *err)
{
    const uint8_t *p;
    uint32_t flags, extension;
    int rc = copy_reader_bytes(&c->reader, COPY_SIGNATURE_BYTES, &p, err);
    if (!rc && (!p || memcmp(p, COPY_SIGNATURE, COPY_SIGNATURE_BYTES)))
        rc = bad_binary(err, "COPY file signature not recognized");
    if (!rc)
        rc = take_be32(c, &flags, "invalid COPY file header (missing flags)", err);
    if (!rc && flags & 1 << 16)
        rc = bad_binary(err, "invalid COPY file header (WITH OIDS)");
    if (!rc && flags >> 16)
        rc = bad_binary(err, "unrecognized critical flags in COPY file header");
    if (!rc)
        rc = take_be32(c, &extension, "invalid COPY file header (missing length)", err);
    if (!rc && (int32_t)extension < 0)
        rc = bad_binary(err, "invalid COPY file header (missing length)");
    if (!rc)
        rc = copy_reader_bytes(&c->reader, extension, &p, err);
    if (!rc && !p)
        rc = bad_binary(err, "invalid COPY file header (wrong length)");
    return rc;
}

static int take_binary_field(struct copy_in *c, struct batch *b, uint32_t row, uint32_t i,
                             struct err *err)
{
    const struct cat_column *col = c->columns.columns[i];
    uint32_t len;
    const uint8_t *p;
    int rc = take_be32(c, &len, "unexpected EOF in COPY data", err);
    if (rc)
        return rc;
    if (len == UINT32_MAX) {
        vec_set_null(&b->cols[i], row, b->arena);
        return 0;
    }
    if (len > INT32_MAX)
        return bad_binary(err, "invalid field size");
    rc = copy_reader_bytes(&c->reader, len, &p, err);
    if (!rc && !p)
        rc = bad_binary(err, "unexpected EOF in COPY data");
    struct datum d;
    if (!rc)
        rc = type_recv(&c->host.host.env, col->type_oid, col->typmod, p, len, b->arena, &d, err);
    return rc ? rc : put_datum(c, b, row, i, &d, err);
}

static int next_binary_row(struct copy_in *c, struct batch *b, uint32_t row, bool *got,
                           struct err *err)
{
    const uint8_t *p;
    *got = false;
    if (c->reader.ended)
        return 0;
    c->reader.line++;
    int rc = copy_reader_bytes(&c->reader, 2, &p, err);
    if (!rc && !p) { /* old writers leave the trailer out */
        c->reader.ended = true;
        return 0;
    }
    uint16_t n = rc ? 0 : load_be16(p);
    if (!rc && n == UINT16_MAX) {
        c->reader.ended = true;
        rc = copy_reader_bytes(&c->reader, 1, &p, err);
        if (!rc && p)
            rc = bad_binary(err, "received copy data after EOF marker");
        return rc ? say_line(c, c->reader.line, NULL, 0, err) : 0;
    }
    if (!rc && n != c->columns.n)
        rc = err_set(err, ERR_BAD_COPY_FILE_FORMAT, "row field count is %d, expected %u",
                     (int16_t)n, c->columns.n);
    if (rc)
        return say_line(c, c->reader.line, NULL, 0, err);
    c->origins[row] = (struct copy_origin){.line = c->reader.line};
    for (uint32_t i = 0; i < n; i++) {
        rc = take_binary_field(c, b, row, i, err);
        if (rc)
            return say_column(c, c->columns.columns[i]->name, &(struct copy_field){0}, err);
    }
    *got = true;
    return 0;
}

/* ---- batches ---- */

static struct batch *new_batch(struct copy_in *c)
{
    struct batch *b = batch_create(c->columns.n * (c->o.default_text ? 2 : 1), &c->portal->account);
    for (uint32_t i = c->columns.n; i < b->n_cols; i++)
        vec_alloc(&b->cols[i], PHYS_BOOL, BATCH_ROWS, b->arena);
    for (uint32_t i = 0; i < c->columns.n; i++) {
        const struct cat_column *col = c->columns.columns[i];
        struct type_storage st = type_storage(col->type_oid, col->typmod);
        vec_alloc(&b->cols[i], (enum phys_kind)st.kind, BATCH_ROWS, b->arena);
        b->cols[i].dec_scale = st.dec_scale;
    }
    return b;
}

static int start_data(struct copy_in *c, struct err *err)
{
    if (c->started)
        return 0;
    c->started = true;
    if (c->o.format != COPY_BINARY)
        return c->o.header ? skip_header(c, err) : 0;
    int rc = read_binary_start(c, err);
    c->told = rc; /* it is in no line */
    return rc;
}

/* Frees the place of a skipped row for the next one. */
static int discard_row(struct copy_in *c, struct batch *b, struct err *err)
{
    for (uint32_t i = 0; i < c->columns.n; i++)
        if (b->cols[i].valid)
            b->cols[i].valid[c->n_rows / 64] |= UINT64_C(1) << c->n_rows % 64;
    task_tick(c->task, c->columns.n + 1);
    return task_check(c->task, err);
}

/* Until it is full or its values are large; the room of its columns, which a wide table has much
 * of, does not count. */
static int fill_batch(struct copy_in *c, struct batch *b, uint32_t most, struct err *err)
{
    bool got = true;
    size_t bytes_max = b->arena->total_bytes + (4u << 20);
    while (c->n_rows < most && b->arena->total_bytes < bytes_max && c->reader.at < 8u << 20) {
        c->skips_row = false;
        int rc = c->o.format == COPY_BINARY ? next_binary_row(c, b, c->n_rows, &got, err)
                                            : next_text_row(c, b, c->n_rows, &got, err);
        if (!rc && c->skips_row)
            rc = discard_row(c, b, err);
        if (rc || !got)
            return rc;
        if (c->skips_row)
            continue;
        c->n_rows++;
        c->s->monitor.progress.rows_done++;
        c->s->monitor.progress.bytes_done = c->reader.bytes;
    }
    return 0;
}

/* Moves the retry point to the present. A savepoint would end a bulk load, so the further batches
 * of such a load get none. No other transaction can disturb their writes. */
static void advance_retry_point(struct copy_in *c, bool continues_bulk_load)
{
    retry_point_done(&c->point, c->s);
    retry_point_init(&c->point, c->s);
    c->point.portal = c->portal;
    c->point.is_barred = continues_bulk_load;
    if (!continues_bulk_load)
        (void)kv_savepoint(c->s->txn.kv);
}

/* Who asks for the next one has written the last, all of it. */
static int go_to_batch(struct copy_in *c, struct err *err)
{
    if (c->again) {
        c->again = false;
        c->s->monitor.progress.rows_done = c->rows_before;
        copy_reader_return(&c->reader, &c->place);
        return 0;
    }
    copy_reader_forget(&c->reader);
    bool own = c->table->relation->schema && !c->table->relation->is_foreign &&
               kv_bulk_may_load(c->s->txn.kv, c->table->relation->schema, &c->portal->read);
    advance_retry_point(c, own && c->started);
    int rc = start_data(c, err);
    copy_reader_forget(&c->reader); /* the place of a batch is where its rows begin */
    c->place = copy_reader_place(&c->reader);
    c->rows_before = c->s->monitor.progress.rows_done;
    return rc;
}

static int pull_rows(void *ctx, struct task *task, uint32_t rows_max, struct batch **out,
                     struct err *err)
{
    struct copy_in *c = ctx;
    if (c->load)
        kv_load_advance(task, c->s->txn.kv, c->load, false);
    *out = NULL;
    c->n_rows = 0;
    c->failed_row = UINT32_MAX;
    bool first = !c->started;
    struct batch *b = NULL;
    int rc;
    do { /* Skipped rows alone can fill a batch. */
        batch_destroy(b);
        if (go_to_batch(c, err))
            return err->code;
        b = new_batch(c);
        rc = fill_batch(c, b, rows_max < BATCH_ROWS ? rows_max : BATCH_ROWS, err);
    } while (!rc && !c->n_rows && c->skips_row);
    if (!rc && c->n_rows && first && !c->o.header && c->o.format != COPY_BINARY)
        look_for_mark(c);

    /* The final checks can be retried even after a bulk load. */
    if (!rc && !c->n_rows && c->point.is_barred)
        advance_retry_point(c, false);
    /* A retry does not repeat the notices about the input, so it must not discard them. */
    c->point.output = c->s->client->ops->mark(c->s->client);

    if (rc || !c->n_rows) {
        batch_destroy(b);
        return rc ? rc : copy_reader_drain(&c->reader, err);
    }
    b->n_rows = c->n_rows;
    for (uint32_t i = 0; i < b->n_cols; i++)
        b->cols[i].n = c->n_rows;
    task_tick(task, c->n_rows * (c->columns.n + 1));
    *out = b;
    return task_check(task, err);
}

/* ---- the statement ---- */

static int choose_columns(struct copy_in *c, const struct ast_copy_stmt *stmt, struct arena *arena,
                          struct err *err)
{
    int rc = copy_choose_columns(c->table, stmt->columns, arena, &c->columns, err);
    if (!rc)
        rc = copy_forced(c->table, &c->columns, c->o.force_not_null, "FORCE_NOT_NULL", arena,
                         &c->force_not_null, err);
    if (!rc)
        rc = copy_forced(c->table, &c->columns, c->o.force_null, "FORCE_NULL", arena,
                         &c->force_null, err);
    for (uint32_t i = 0; !rc && i < c->columns.n; i++) {
        c->force_not_null[i] |= c->o.force_not_null_all;
        c->force_null[i] |= c->o.force_null_all;
    }
    c->fields = arena_array(arena, struct copy_field, c->columns.n + 1);
    c->origins = arena_array(arena, struct copy_origin, BATCH_ROWS + 1);
    return rc;
}

static int find_table(struct session *s, const struct ast_range_var *rv,
                      const struct cat_object **out, struct err *err)
{
    const struct cat_object *table = catalog_view_relation(&s->view, rv->schema, rv->name);
    if (!table || !table->relation)
        return err_set(err, ERR_UNDEFINED_TABLE, "relation \"%s%s%s\" does not exist",
                       rv->schema ? rv->schema : "", rv->schema ? "." : "", rv->name);
    char kind = cat_relkind(table->relation);
    bool takes_rows =
        kind == 'v' && write_view_has_trigger(&s->view, table, PLAN_INSERT, &s->txn.arena);
    if ((kind != 'r' && kind != 'f' && !takes_rows) || table->relation->system)
        return err_set(err, ERR_WRONG_OBJECT_TYPE, "cannot copy to %s \"%s\"",
                       kind == 'v'   ? "view"
                       : kind == 'm' ? "materialized view"
                                     : "relation",
                       rv->name);
    *out = table;
    return temp_check_access(&s->view, table, err);
}

struct copy_planning {
    struct copy_in *copy;
    const struct utility_run *run;
    const struct ast_copy_stmt *stmt;
    uint32_t table_oid;
};

static int make_plan(void *ctx, struct cached_plan **plan, struct err *err)
{
    const struct copy_planning *p = ctx;
    struct session *s = p->run->s;
    struct type_env *env = &p->copy->host.host.env;
    struct arena arena;
    arena_init(&arena, &s->account);
    struct planner_options options;
    session_planner_options(s, env, p->run->text, p->run->len, &options);
    struct plan bytes;
    bool is_momentary = false;
    env->read_now = &is_momentary;
    int rc = plan_copy_from(catalog_view_object(&s->view, p->table_oid), p->stmt->columns,
                            p->stmt->where, p->copy->o.default_text != NULL, &options, &arena,
                            &bytes, err);
    env->read_now = NULL;
    if (!rc)
        rc = plan_load(s, &bytes, plan, err);
    if (!rc)
        (*plan)->momentary = is_momentary;
    arena_done(&arena);
    return rc;
}

/* The plan for a partitioned table has a writer for every partition, so it is worth caching. */
static int plan_copy(struct copy_in *c, struct utility_run *u, const struct ast_copy_stmt *stmt,
                     struct cached_plan **plan, struct err *err)
{
    const struct cat_object *table;
    int rc = find_table(u->s, stmt->relation, &table, err);
    if (rc)
        return rc;
    if (!c->begun && table != c->table) { /* its columns were chosen: all begins again */
        u->s->begin_again = true;
        return err_set(err, ERR_OBJECT_IN_USE, "the table has changed");
    }
    struct copy_planning planning = {c, u, stmt, table->oid};
    /* Once rows have been written, a trigger may have changed the settings in the cache's key. */
    if (!is_partitioned(table) || stmt->where || c->begun)
        return make_plan(&planning, plan, err);
    struct buf name = {0};
    buf_printf(&name, "COPY %u %d", table->oid, c->o.default_text != NULL);
    for (uint32_t i = 0; stmt->columns && i < c->columns.n; i++)
        buf_printf(&name, " %d", c->columns.columns[i]->attnum);
    rc = plan_cache_get(c->task, u->s, &name, make_plan, &planning, plan, err);
    buf_done(&name);
    return rc;
}

/* Until the plan no longer holds. */
static int run_plan(struct task *task, struct utility_run *u, struct copy_in *c,
                    const struct ast_copy_stmt *stmt, struct err *err)
{
    struct session *s = u->s;
    struct cached_plan *plan;
    int rc = session_view_refresh(task, s, err);
    if (!rc)
        rc = plan_copy(c, u, stmt, &plan, err);
    if (!rc)
        rc = portal_open_made(task, s, c->portal, plan, err);
    if (!rc && !c->begun)
        rc = s->client->ops->copy_in_begin(task, s->client, c->o.format, c->columns.n, err);
    if (rc)
        return rc;
    if (!c->begun) {
        session_bar_retries(s); /* The client sends its data only once. */
        advance_retry_point(c, false);
    }
    c->begun = true;
    struct row_target target = {0};
    return portal_run(task, s, c->portal, &target, err);
}

/* Undoes the last batch after an error. Returns false if the COPY must fail with *err. */
static bool prepare_retry(struct copy_in *c, struct err *err)
{
    struct session *s = c->s;
    if (!c->begun && s->begin_again)
        return false; /* The whole statement starts again. */
    enum kv_retry retry = retry_point_classify(s, true, err);
    if (!retry_point_admits(&c->point, s, retry, err))
        return false;

    /* The BEFORE STATEMENT triggers are undone, so the next execution starts afresh. */
    if (!c->started)
        portal_release_run(c->task, c->portal);
    c->again = c->started;
    c->told = false;
    return !portal_prepare_retry(c->task, &c->point, s, retry, err);
}

static int run_copy_in(struct task *task, struct utility_run *u, struct copy_in *c,
                       const struct ast_copy_stmt *stmt, struct err *err)
{
    struct portal *p = c->portal;
    p->source = pull_rows;
    p->source_ctx = c;
    p->failed_row = &c->failed_row;
    c->load = copy_spread_begin(u->s, c->table);

    retry_point_init(&c->point, u->s);
    c->point.portal = p;
    int rc = run_plan(task, u, c, stmt, err);
    while (rc && prepare_retry(c, err))
        rc = run_plan(task, u, c, stmt, err);
    retry_point_done(&c->point, u->s);

    if (!rc && c->load)
        kv_load_advance(task, u->s->txn.kv, c->load, true);
    kv_load_destroy(u->s->txn.kv, c->load);

    if (!rc && c->skipped_count && c->o.verbosity != COPY_LOG_SILENT)
        session_notice(u->s, "NOTICE", ERR_OK, "%llu %s skipped due to data type incompatibility",
                       (unsigned long long)c->skipped_count,
                       c->skipped_count == 1 ? "row was" : "rows were");
    snprintf(u->tag, sizeof u->tag, "COPY %llu", (unsigned long long)p->affected);
    return rc && c->begun ? say_row(c, err) : rc;
}

int copy_from(struct task *task, struct utility_run *u, const struct ast_copy_stmt *stmt,
              struct err *err)
{
    struct copy_in c = {.task = task, .s = u->s};
    struct arena arena;
    arena_init(&arena, &u->s->account);
    session_host_init(&c.host, u->s, &u->s->view, session_clock(u->s));
    int rc = copy_read_options(u, stmt, &c.o, err);
    if (!rc)
        rc = find_table(u->s, stmt->relation, &c.table, err);
    if (!rc)
        c.table = cat_object_ref(c.table);
    if (!rc)
        rc = choose_columns(&c, stmt, &arena, err);
    if (!rc && u->s->txn.read_only && !temp_is_own(&u->s->view, c.table->oid))
        rc = err_set(err, ERR_READ_ONLY_SQL_TRANSACTION,
                     "cannot execute COPY FROM in a read-only transaction");
    if (!rc) {
        c.reader = (struct copy_reader){
            .task = task, .client = u->s->client, .o = &c.o, .raw.task = task, .data.task = task};
        portal_create_internal(u->s, NULL, &c.portal);
        rc = run_copy_in(task, u, &c, stmt, err);
        portal_drop(task, u->s, c.portal);
    }
    cat_object_unref(c.table);
    copy_reader_done(&c.reader);
    arena_done(&arena);
    return rc;
}
