/* pgbench_script.c: interprets pgbench scripts for simulated clients. */
#include "tests/sim/cluster/pgbench_script.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { LINE_BYTES = 400 };

/* Advances the cursor past `text` and returns true if the text is next. */
static bool skip(char **at, const char *text)
{
    if (strncmp(*at, text, strlen(text)) != 0)
        return false;
    *at += strlen(text);
    return true;
}

/* Reads the name of a variable, and returns the address of its value. */
static int64_t *take_variable(struct pgbench_script *script, char **at, bool may_create)
{
    char name[PGBENCH_NAME_BYTES] = "";
    size_t len = strspn(*at, "abcdefghijklmnopqrstuvwxyz_");
    assert(len && len < sizeof name);
    memcpy(name, *at, len);
    *at += len;

    for (uint32_t i = 0; i < PGBENCH_VARIABLES_MAX; i++) {
        struct pgbench_variable *variable = &script->variables[i];
        if (may_create && !variable->name[0])
            memcpy(variable->name, name, sizeof name);
        if (strcmp(variable->name, name) == 0)
            return &variable->value;
    }
    abort();
}

static int64_t take_factor(struct pgbench_script *script, char **at)
{
    if (skip(at, ":"))
        return *take_variable(script, at, false);
    if (!skip(at, "random("))
        return strtoll(*at, at, 10);

    int64_t min = strtoll(*at, at, 10);
    skip(at, ",");
    int64_t max = strtoll(*at, at, 10);
    skip(at, ")");
    return prng_range(&script->prng, min, max);
}

static void run_assignment(struct pgbench_script *script, char *at)
{
    int64_t *target = take_variable(script, &at, true);
    skip(&at, " ");

    int64_t sum = 0;
    do {
        int64_t product = take_factor(script, &at);
        while (skip(&at, " * "))
            product *= take_factor(script, &at);
        sum += product;
    } while (skip(&at, " + "));
    assert(*at == '\n');
    *target = sum;
}

static bool run_statement(struct task *task, struct pgbench_script *script, uint32_t line_number,
                          char *at)
{
    struct buf text = {0};
    int64_t values[PGBENCH_VARIABLES_MAX] = {0};
    uint16_t count = 0;
    while (*at) {
        if (skip(&at, ":")) {
            assert(count < PGBENCH_VARIABLES_MAX);
            values[count++] = *take_variable(script, &at, false);
            buf_printf(&text, "$%d", count);
        } else {
            buf_put_u8(&text, (uint8_t)*at++);
        }
    }
    buf_put_u8(&text, 0);

    char name[PGBENCH_NAME_BYTES];
    snprintf(name, sizeof name, "line%u", line_number);
    if (!script->is_prepared)
        sql_prepare(&script->client, name, (const char *)text.data);
    buf_done(&text);
    return sql_execute(task, &script->client, name, values, count) == SQL_DONE;
}

bool pgbench_script_run(struct task *task, struct pgbench_script *script)
{
    FILE *file = fopen(script->path, "r");
    assert(file);

    bool has_succeeded = true;
    char line[LINE_BYTES];
    for (uint32_t number = 1; has_succeeded && fgets(line, sizeof line, file); number++) {
        char *at = line;
        if (skip(&at, "\\set "))
            run_assignment(script, at);
        else if (!skip(&at, "--"))
            has_succeeded = run_statement(task, script, number, at);
    }

    script->is_prepared = true;
    return fclose(file) == 0 && has_succeeded;
}
