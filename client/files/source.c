/* source.c: what the readers of all formats share. */
#include "client/files/source.h"

#include <stdlib.h>

#include "base/mem.h"

struct source *source_create(int fd, const struct import_options *options)
{
    struct source *s = mem_zalloc(1, sizeof *s);
    s->fd = fd;
    s->options = options;
    s->encoding = options->encoding;
    s->header = options->header;
    return s;
}

struct source *source_create_trial(const struct source *s, const struct import_options *options)
{
    struct source *trial = source_create(s->fd, options);
    trial->is_trial = true;
    trial->encoding = s->encoding;
    trial->sheet = s->sheet;
    trial->sheet_width = s->sheet_width;
    trial->is_range = s->is_range;
    return trial;
}

void source_destroy(struct source *s)
{
    if (s->close)
        s->close(s);
    for (int i = 0; i < s->column_count; i++) {
        free(s->columns[i].name);
        free(s->columns[i].exported_type);
    }
    if (s->sheet && !s->is_trial)
        fclose(s->sheet);
    input_close(&s->input);
    free(s->state);
    free(s);
}

int source_add_column(struct source *s, const char *name, size_t len, struct err *err)
{
    if (s->column_count == SOURCE_COLUMNS_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "the file has more than 1600 columns");
    char *copy = mem_zalloc(len + 1, 1);
    if (len)
        memcpy(copy, name, len);
    s->columns[s->column_count++].name = copy;
    return 0;
}

int source_rewind_text(struct source *s, struct err *err)
{
    input_close(&s->input);
    s->empty_count = s->trimmed_count = 0;
    s->has_quotes = false;
    if (input_open(&s->input, s->fd, err))
        return err->code;
    return input_decode(&s->input, s->encoding, err);
}

bool source_skips_line(const struct source *s)
{
    if (s->line == s->total_line)
        return true;
    for (const char *at = s->options->skip_lines; at;) {
        char *end;
        uint64_t first = strtoull(at, &end, 10);
        uint64_t last = *end == '-' ? strtoull(end + 1, &end, 10) : first;
        if (s->line >= first && s->line <= last)
            return true;
        at = *end == ',' ? end + 1 : NULL;
    }
    return false;
}

void source_note(const struct source *s, const char *fmt, ...)
{
    if (!s->options->notes)
        return;
    va_list args;
    va_start(args, fmt);
    vfprintf(s->options->notes, fmt, args);
    va_end(args);
    fputc('\n', s->options->notes);
    fflush(s->options->notes);
}
