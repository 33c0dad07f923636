/* source_parquet.c: presents a Parquet file as a source of rows. */

#include <ctype.h>
#include <stdlib.h>

#include "base/mem.h"
#include "client/files/source.h"
#include "client/parquet/parquet_reader.h"
#include "client/parquet/parquet_value.h"

struct parquet_file {
    struct parquet_reader reader;
    char *partitions; /* The decoded path, into which the fields of the folders' columns point. */
};

static int next_parquet(struct source *s, struct err *err)
{
    struct parquet_file *file = s->state;
    struct parquet_reader *r = &file->reader;
    if (parquet_reader_next(r, &s->has_row, err))
        return err->code;
    s->line++;
    for (int i = 0; s->has_row && i < r->column_count; i++) {
        struct parquet_field *c = &r->fields[i];
        s->fields[i] = (struct field){c->is_null ? NULL : buf_text(&c->text), c->text.len};
    }
    return 0;
}

static int rewind_parquet(struct source *s, struct err *err)
{
    struct parquet_file *file = s->state;
    for (int i = 0; i < file->reader.column_count; i++)
        file->reader.fields[i].is_json |= s->columns[i].wants_json;
    s->line = 0;
    parquet_reader_rewind(&file->reader);
    return 0;
}

static void close_parquet(struct source *s)
{
    struct parquet_file *file = s->state;
    parquet_reader_close(&file->reader);
    free(file->partitions);
}

static void decode_percents(char *at)
{
    char *to = at;
    while (*at) {
        bool is_escape = *at == '%' && isxdigit((uint8_t)at[1]) && isxdigit((uint8_t)at[2]);
        *to++ = is_escape ? strtol((char[]){at[1], at[2], 0}, NULL, 16) : *at;
        at += is_escape ? 3 : 1;
    }
    *to = 0;
}

/* Spark and similar programs store the values of some columns only in the names of folders. */
static int add_partitions(struct source *s, char *path, struct err *err)
{
    for (char *name; (name = strsep(&path, "/")) && path;) {
        char *value = strchr(name, '=');
        int i = 0;
        if (!value)
            continue;
        *value++ = 0;
        decode_percents(name);
        decode_percents(value);
        while (i < s->column_count && strcmp(s->columns[i].name, name) != 0)
            i++;
        if (i < s->column_count)
            continue;
        if (source_add_column(s, name, strlen(name), err))
            return err->code;
        s->columns[i].is_constant = true;
        if (strcmp(value, "__HIVE_DEFAULT_PARTITION__") != 0)
            s->fields[i] = (struct field){value, strlen(value)};
    }
    return 0;
}

static void read_exported_types(struct source *s, struct parquet_reader *r)
{
    int len, count = 0;
    const char *at = parquet_reader_property(r, PARQUET_TYPES_KEY, &len);
    for (int i = 0; i < len; i++)
        count += at[i] == '\n';
    for (int i = 0; count == r->column_count && i < count; i++) {
        size_t size = strcspn(at, "\n");
        s->columns[i].exported_type = memcpy(mem_zalloc(size + 1, 1), at, size);
        at += size + 1;
    }
}

int source_parquet_open(struct source *s, struct err *err)
{
    struct parquet_file *file = s->state = mem_zalloc(1, sizeof *file);
    struct parquet_reader *r = &file->reader;
    s->has_decimal_points = true;
    s->rewind = rewind_parquet;
    s->next = next_parquet;
    s->close = close_parquet;
    if (parquet_reader_open(r, s->fd, err))
        return err->code;
    s->row_count = r->row_count;
    for (int i = 0; i < r->column_count; i++) {
        const struct parquet_field *f = &r->fields[i];
        struct source_column *c = &s->columns[i];
        char type[sizeof c->type - 2];
        if (source_add_column(s, f->node->column.name, (size_t)f->node->column.name_len, err))
            return err->code;
        c->is_list = f->is_list;
        c->is_untyped =
            !f->is_json && r->chunks[f->node->first_leaf].column.logical == LOGICAL_NULL;
        c->is_nested = f->is_json;
        parquet_sql_type(&r->chunks[f->node->first_leaf].column, type, sizeof type);
        snprintf(c->type, sizeof c->type, "%s%s", f->is_json ? "jsonb" : type,
                 f->is_list ? "[]" : "");
    }
    read_exported_types(s, r);
    source_note(s, "Reading Parquet.");
    file->partitions = mem_strdup(s->label ? s->label : "");
    return add_partitions(s, file->partitions, err);
}
