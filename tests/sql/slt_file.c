#include "tests/sql/slt_file.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct reader {
    struct slt_file *file;
    struct slt_record record; /* Its head is NULL between records. */
    bool is_in_answer;
    int tablets;
};

static void append(char **text, const char *more)
{
    char *old = *text;
    if (asprintf(text, "%s%s", old ? old : "", more) < 0)
        abort();
    free(old);
}

static void add_record(struct slt_file *file, struct slt_record take_record)
{
    file->records[file->count++] = take_record;
}

static struct slt_record begin_record(const char *head, unsigned line)
{
    static const char *const keywords[] = {[SLT_STATEMENT] = "statement",
                                           [SLT_QUERY] = "query",
                                           [SLT_STAY] = "stay",
                                           [SLT_SKIP] = "skip",
                                           [SLT_RESUME] = "resume"};
    struct slt_record record = {.kind = *head && *head != '#' ? SLT_UNKNOWN : SLT_TEXT,
                                .line = line};
    append(&record.head, head);
    append(&record.sql, "");
    append(&record.answer, "");

    size_t len = strcspn(head, " ");
    record.options = record.head + len + (head[len] == ' ');
    for (enum slt_kind kind = SLT_STATEMENT; kind < SLT_UNKNOWN; kind++)
        if (strlen(keywords[kind]) == len && strncmp(head, keywords[kind], len) == 0)
            record.kind = kind;
    return record;
}

static void end_record(struct reader *r)
{
    char *sql = r->record.sql;
    if (!r->record.head)
        return;
    if (r->record.kind == SLT_STAY)
        r->tablets = 0;

    size_t len = strlen(sql);
    while (len && strchr(" ;\n", sql[len - 1]))
        sql[--len] = 0;
    bool is_plain_table = len && strncasecmp(sql, "create table ", 13) == 0 &&
                          sql[len - 1] == ')' && !strcasestr(sql, "with (") &&
                          !strcasestr(sql, " as ");
    if (r->tablets && is_plain_table) {
        char option[64];
        snprintf(option, sizeof option, " WITH (tablets = %d)", r->tablets);
        append(&r->record.sql, option);
    }

    add_record(r->file, r->record);
    r->record = (struct slt_record){0};
    r->is_in_answer = false;
}

static void take_line(struct reader *r, const char *text, unsigned line)
{
    if (!*text)
        end_record(r);

    if (!*text || *text == '#') {
        add_record(r->file, begin_record(text, line));
    } else if (!r->record.head) {
        r->record = begin_record(text, line);
    } else if (r->is_in_answer) {
        append(&r->record.answer, text);
        append(&r->record.answer, "\n");
    } else if (strcmp(text, "----") == 0) {
        r->is_in_answer = true;
    } else {
        append(&r->record.sql, *r->record.sql ? "\n" : "");
        append(&r->record.sql, text);
    }
}

bool slt_file_read(const char *path, int tablets, struct slt_file *file)
{
    FILE *in = fopen(path, "r");
    if (!in)
        return false;

    struct reader r = {.file = file, .tablets = tablets};
    char *text = NULL;
    size_t capacity = 0;
    unsigned line_count = 0;
    while (getline(&text, &capacity, in) >= 0)
        line_count++;
    *file = (struct slt_file){.records = calloc(line_count + 1, sizeof *file->records)};
    if (!file->records || fseek(in, 0, SEEK_SET))
        abort();

    for (unsigned line = 1; line <= line_count && getline(&text, &capacity, in) >= 0; line++) {
        text[strcspn(text, "\n")] = 0;
        take_line(&r, text, line);
    }
    end_record(&r);

    free(text);
    fclose(in);
    return true;
}

void slt_file_done(struct slt_file *file)
{
    for (size_t i = 0; i < file->count; i++) {
        free(file->records[i].head);
        free(file->records[i].sql);
        free(file->records[i].answer);
    }
    free(file->records);
}

bool slt_is_setting(const char *sql)
{
    return strncasecmp(sql, "set ", 4) == 0 || strncasecmp(sql, "reset ", 6) == 0;
}
