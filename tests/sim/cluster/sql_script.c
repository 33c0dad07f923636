/* sql_script.c: reads the SQL files of tests/bench for simulated clients. */
#include "tests/sim/cluster/sql_script.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LINE_BYTES = 400 };

static const char repeat_mark[] = "-- repeat ";

struct reader {
    const struct sql_variable *variables;
    struct sql_variable counter; /* The variable :n. */
    bool is_quoted;
    struct buf *out;
};

static bool has_name(const struct sql_variable *variable, const char *name, size_t len)
{
    return strlen(variable->name) == len && memcmp(variable->name, name, len) == 0;
}

static const struct sql_variable *find_variable(const struct reader *r, const char *name)
{
    size_t len = strspn(name, "abcdefghijklmnopqrstuvwxyz_");
    for (const struct sql_variable *variable = r->variables; variable->name; variable++) {
        if (has_name(variable, name, len))
            return variable;
    }
    return has_name(&r->counter, name, len) ? &r->counter : NULL;
}

static void put_line(struct reader *r, const char *line)
{
    for (const char *at = line; *at; at++) {
        const struct sql_variable *variable = *at == ':' ? find_variable(r, at + 1) : NULL;
        if (variable) {
            buf_printf(r->out, "%ld", variable->value);
            at += strlen(variable->name);
        } else if (!r->is_quoted && strcmp(at, ";\n") == 0) {
            buf_put_u8(r->out, 0);
            return;
        } else {
            r->is_quoted ^= strncmp(at, "$$", 2) == 0;
            buf_put_u8(r->out, (uint8_t)*at);
        }
    }
}

bool sql_script_read(const char *path, const struct sql_variable *variables, struct buf *out)
{
    FILE *file = fopen(path, "r");
    if (!file)
        return false;
    struct reader r = {.variables = variables, .counter = {"n", 0}, .out = out};
    long repeats = 0;
    long repeat_start = 0;
    bool is_readable = true;
    char line[LINE_BYTES];
    while (is_readable && fgets(line, sizeof line, file)) {
        if (strncmp(line, repeat_mark, strlen(repeat_mark)) == 0) {
            repeats = strtol(line + strlen(repeat_mark), NULL, 10);
            repeat_start = ftell(file);
            r.counter.value = 1;
        } else if (strcmp(line, "-- end repeat\n") == 0 && r.counter.value < repeats) {
            r.counter.value++;
            is_readable = fseek(file, repeat_start, SEEK_SET) == 0;
        } else if (strncmp(line, "--", 2) != 0) {
            put_line(&r, line);
        }
    }
    return fclose(file) == 0 && is_readable;
}
