/* source_parquet.c: presents a Parquet file as a source of rows. */
#include "base/mem.h"
#include "client/files/source.h"
#include "client/parquet/parquet_reader.h"
#include "client/parquet/parquet_value.h"

static int next_parquet(struct source *s, struct err *err)
{
    struct parquet_reader *r = s->state;
    if (parquet_reader_next(r, &s->has_row, err))
        return err->code;
    s->line++;
    for (int i = 0; s->has_row && i < s->column_count; i++) {
        struct parquet_chunk *c = &r->chunks[i];
        s->fields[i] = (struct field){c->is_null ? NULL : buf_text(&c->text), c->text.len};
    }
    return 0;
}

static int rewind_parquet(struct source *s, struct err *err)
{
    s->line = 0;
    parquet_reader_rewind(s->state);
    return 0;
}

static void close_parquet(struct source *s)
{
    parquet_reader_close(s->state);
}

int source_parquet_open(struct source *s, struct err *err)
{
    struct parquet_reader *r = s->state = mem_zalloc(1, sizeof *r);
    s->has_decimal_points = true;
    s->rewind = rewind_parquet;
    s->next = next_parquet;
    s->close = close_parquet;
    if (parquet_reader_open(r, s->fd, err))
        return err->code;
    s->row_count = r->row_count;
    for (int i = 0; i < r->column_count; i++) {
        const struct parquet_column *c = &r->chunks[i].column;
        if (source_add_column(s, c->name, (size_t)c->name_len, err))
            return err->code;
        s->columns[i].is_float_list = c->element_level > 0;
        parquet_sql_type(c, s->columns[i].type, sizeof s->columns[i].type);
    }
    source_note(s, "Reading Parquet.");
    return 0;
}
