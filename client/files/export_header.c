/* export_header.c: imports the first rows on trial, and chooses the headings to quote. */
#include "client/files/export_header.h"

#include <errno.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/mem.h"
#include "client/files/csv_field.h"
#include "client/files/csv_mark.h"
#include "client/files/footer.h"
#include "client/files/header_choice.h"
#include "client/files/spelling.h"
#include "client/files/totals.h"

struct trial {
    struct buf *rows;
    uint64_t row_count;
    bool assumes_mark;
    bool has_rows;   /* The import found the columns and all rows, and did not stop. */
    bool keeps_text; /* It rewrote no text as a number, a date, a boolean or NULL. */
};

static void put_line(const struct export_header *h, struct buf *out)
{
    const struct export_options *o = h->options;
    buf_put_text(out, o->is_for_spreadsheet ? "\xef\xbb\xbf" : "");
    for (int i = 0; i < h->count; i++) {
        const char *name = h->columns[i].name;
        buf_put(out, &o->delimiter, i > 0);
        buf_put(out, "\"", h->columns[i].is_quoted);
        csv_field_put(out, name, strlen(name), o->delimiter, o->is_for_spreadsheet);
        buf_put(out, "\"", h->columns[i].is_quoted);
    }
    buf_put_text(out, o->is_for_spreadsheet ? "\r\n" : "\n");
}

static enum mapping_kind kind_of(const char *type)
{
    static const char *const types[MAPPING_OTHER] = {
        [MAPPING_INTEGER] = "bigint",  [MAPPING_NUMBER] = "numeric",
        [MAPPING_DATE] = "date",       [MAPPING_TIMESTAMP] = "timestamp",
        [MAPPING_BOOLEAN] = "boolean", [MAPPING_TIMESTAMPTZ] = "timestamptz"};
    for (enum mapping_kind kind = MAPPING_TEXT; kind < MAPPING_OTHER; kind++)
        if (types[kind] && strcmp(types[kind], type) == 0)
            return kind;
    return MAPPING_TEXT;
}

/* Infers the types of a new table. Returns true if they keep all text as it is. */
static bool infer_kinds(struct export_header *h, struct mapping *m, const struct trial *t)
{
    bool keeps_text = true;
    for (int i = 0; i < h->count; i++) {
        struct export_column *c = &h->columns[i];
        m->columns[i].is_loaded = m->columns[i].is_inferred = true;
        c->kind = m->columns[i].kind = kind_of(mapping_infer_type(m, i));
        bool is_rewritten = c->kind != MAPPING_TEXT && m->columns[i].would_change;
        /* The caller learns of that, and the trial goes on as if --types had been given. */
        if (is_rewritten && !c->is_typed)
            m->columns[i].kind = MAPPING_TEXT;
        keeps_text &= c->is_typed || !is_rewritten;
        c->needs_text |= is_rewritten && !c->is_typed;
        if (t->assumes_mark)
            c->may_carry_mark = !is_rewritten;
    }
    return keeps_text;
}

static bool converts_all_rows(struct export_header *h, struct mapping *m, uint64_t row_count)
{
    struct source *s = m->source;
    struct err err;
    mapping_choose(m);
    if (s->rewind(s, &err))
        return false;
    for (; row_count; row_count--) {
        buf_reset(&h->scratch);
        if (s->next(s, &err) || !s->has_row || mapping_convert(m, &h->scratch, &err) || *s->problem)
            return false;
    }
    return !s->next(s, &err) && !s->has_row;
}

static void read_sample(struct export_header *h, int fd, struct trial *t)
{
    char delimiter[] = {h->options->delimiter, 0};
    struct import_options options = {.is_quiet = true, .scans_all = true};
    struct err ignored; /* The trial has then failed. */
    if (t->assumes_mark || !strchr("\t,;|", *delimiter))
        options.delimiter = delimiter;
    struct mapping *m = mem_zalloc(1, sizeof *m);
    struct source *s = m->source = source_create(fd, &options);
    s->is_export = t->assumes_mark;
    m->predicts_changes = true;
    int code = s->is_export ? source_csv_open(s, &ignored) : header_choice_open(s, NULL, &ignored);
    t->has_rows = !code && !footer_find(s, &ignored) && s->column_count == h->count &&
                  (h->count == 1 || s->delimiter == *delimiter) && !mapping_sample(m, &ignored);
    t->keeps_text = t->has_rows && infer_kinds(h, m, t);
    t->has_rows = t->has_rows && converts_all_rows(h, m, t->row_count);
    h->is_marked = s->is_export;
    mapping_destroy(m);
    source_destroy(s);
}

static int run_trial(struct export_header *h, struct trial *t, struct err *err)
{
    buf_reset(&h->scratch);
    put_line(h, &h->scratch);
    int fd = memfd_create("export", MFD_CLOEXEC), code = 0;
    if (fd < 0 || write(fd, h->scratch.data, h->scratch.len) != h->scratch.len ||
        write(fd, buf_text(t->rows), t->rows->len) != t->rows->len)
        code = err_set(err, ERR_IO_ERROR, "could not examine the first rows: %s", strerror(errno));
    else
        read_sample(h, fd, t);
    if (fd >= 0)
        close(fd);
    return code;
}

static bool is_bare(const struct export_header *h, const struct export_column *c)
{
    return !c->is_quoted &&
           !csv_field_needs_quotes(c->name, strlen(c->name), h->options->delimiter);
}

static bool has_mark(const struct export_header *h)
{
    struct field headings[SOURCE_COLUMNS_MAX];
    for (int i = 0; i < h->count; i++)
        headings[i] = (struct field){h->columns[i].name, strlen(h->columns[i].name),
                                     .is_quoted = !is_bare(h, &h->columns[i])};
    return csv_mark_is_present(headings, h->count, h->options->delimiter);
}

/* Quotes the headings of text that needs it, but leaves one heading bare. If that is no mark, it
 * quotes one more heading, and prefers one whose column keeps its type. */
static void choose_quotes(struct export_header *h)
{
    struct export_column *end = h->columns + h->count, *last_quoted = NULL;
    bool has_bare = false;
    for (struct export_column *c = h->columns; c < end; c++) {
        c->is_quoted = c->needs_text && is_bare(h, c);
        last_quoted = c->is_quoted ? c : last_quoted;
        has_bare |= is_bare(h, c);
    }
    if (!has_bare && last_quoted)
        last_quoted->is_quoted = false;
    if (has_mark(h))
        return;
    for (int keeps_type = 1; keeps_type >= 0; keeps_type--)
        for (struct export_column *c = h->columns; c < end; c++) {
            if (!is_bare(h, c) || (keeps_type && !c->may_carry_mark))
                continue;
            c->is_quoted = true;
            if (has_mark(h))
                return;
            c->is_quoted = false;
        }
    for (struct export_column *c = h->columns; c < end; c++)
        c->is_quoted = false;
}

static void mark_rows(const struct export_header *h, struct buf *rows)
{
    struct csv_mark mark = {0};
    for (int i = 0; i < h->count; i++)
        mark.is_heading_quoted[i] = !is_bare(h, &h->columns[i]);
    csv_mark_quote_value(&mark, rows, h->options->delimiter);
}

int export_header_put(struct export_header *h, struct buf *rows, uint64_t row_count,
                      struct buf *out, struct err *err)
{
    struct trial t = {rows, row_count};
    h->is_outdated = h->has_open_total = false;
    for (int i = 0; i < h->count; i++)
        h->columns[i].is_quoted = false;
    if (!h->needs_mark && run_trial(h, &t, err))
        return err->code;
    if (!t.has_rows || !t.keeps_text) {
        bool needs_only_text = !h->needs_mark && t.has_rows;
        t.assumes_mark = true;
        if (run_trial(h, &t, err))
            return err->code;
        /* A single quoted heading does not stand for text. */
        if (!needs_only_text || h->count > 1)
            choose_quotes(h);
        if (has_mark(h))
            mark_rows(h, rows);
        t.assumes_mark = false;
        if (run_trial(h, &t, err))
            return err->code;
        h->needs_mark |= !t.has_rows;
    }
    put_line(h, out);
    return 0;
}

static void watch_value(struct export_header *h, struct export_column *c, struct field f)
{
    if (c->kind == MAPPING_TEXT)
        return;
    enum spelling_fate fate = c->is_typed ? SPELLING_STAYS_EQUAL : spelling_predict(f, &h->scratch);
    if (fate == SPELLING_CHANGES && !c->needs_text)
        c->needs_text = h->needs_mark = h->is_outdated = true;
    /* The types of a marked file are inferred from all of its rows. */
    h->needs_mark |= fate == SPELLING_STAYS_TEXT ||
                     (c->kind == MAPPING_INTEGER && strspn(f.text, "-0123456789") < f.len);
}

void export_header_watch(struct export_header *h, const char *const *values)
{
    if (!values) {
        h->needs_mark |= h->has_open_total;
        h->is_outdated |= h->needs_mark && !h->is_marked;
        return;
    }
    int filled = 0;
    bool repeats_header = h->count > 1, is_total = false, has_text = false;
    for (int i = 0; i < h->count; i++) {
        repeats_header = repeats_header && values[i] && strcmp(values[i], h->columns[i].name) == 0;
        if (!values[i])
            continue;
        struct field f = {values[i], strlen(values[i])};
        /* An import looks for the label after any empty strings. */
        is_total |= !has_text && !h->columns[i].is_typed && totals_is_common_label(f);
        h->needs_mark |= !has_text && h->has_open_total && totals_may_begin_footer(f);
        has_text |= f.len > 0;
        filled++;
        watch_value(h, &h->columns[i], f);
    }
    h->needs_mark |= !filled || repeats_header;
    h->has_open_total = is_total;
}

void export_header_advise(const struct export_header *h)
{
    if (h->needs_mark && !h->is_marked)
        fputs("cairnctl: an import of this file may need --header 1, --skip-lines none, "
              "--keep-empty-rows, --decimal point or --scan-all\n",
              stderr);
    for (const struct export_column *c = h->columns; c < h->columns + h->count; c++)
        if (c->needs_text && (!c->is_quoted || h->count == 1))
            fprintf(stderr,
                    "cairnctl: the text in column \"%s\" looks like numbers or dates; import it "
                    "into a new table with --types '%s=text'\n",
                    c->name, c->name);
}

void export_header_done(struct export_header *h)
{
    buf_done(&h->scratch);
}
