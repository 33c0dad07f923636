/* exception.c: applies exception.def to the steps of a script. */
#include <assert.h>

#include "tests/sim/disturb/disturb.h"

enum scope { SCOPE_STEP, SCOPE_TRANSACTION, SCOPE_FILE };

static const struct exception {
    enum scope scope;
    const char *texts, *names, *sqlstate, *reason;
} exceptions[] = {
#define ALLOWED(scope, texts, names, sqlstate, reason)                                             \
    {SCOPE_##scope, texts, names, sqlstate, reason},
#define EXEMPT(scope, texts, names, reason) {SCOPE_##scope, texts, names, "", reason},
#include "tests/sim/disturb/exception.def"
};
enum { EXCEPTION_COUNT = sizeof exceptions / sizeof *exceptions };
static_assert(EXCEPTION_COUNT <= 64, "step.exceptions has a bit for each");

bool exception_lists(const char *list, const char *name)
{
    while (*list) {
        size_t len = strcspn(list, " ,");
        if (len == strlen(name) && strncmp(list, name, len) == 0)
            return true;
        list += len + (list[len] != 0);
    }
    return false;
}

static bool contains_any(const char *sql, const char *texts)
{
    while (*texts) {
        char text[80];
        size_t len = strcspn(texts, "|");
        snprintf(text, sizeof text, "%.*s", (int)len, texts);
        if (strcasestr(sql, text))
            return true;
        texts += len + (texts[len] != 0);
    }
    return false;
}

static void mark_steps(struct script *script, uint32_t index)
{
    const struct exception *e = &exceptions[index];
    struct step *first = script->steps, *end = first + script->step_count;
    bool applies = false;

    for (const struct step *step = first; step < end; step++) {
        applies = applies || contains_any(step->record->sql, e->texts);
        bool ends_scope = step + 1 == end || e->scope == SCOPE_STEP ||
                          (e->scope == SCOPE_TRANSACTION && step->expected.status == 'I');
        if (!ends_scope)
            continue;

        for (; first <= step; first++)
            first->exceptions |= (uint64_t)applies << index;
        applies = false;
    }
}

void exception_mark(struct script *script)
{
    for (uint32_t i = 0; i < EXCEPTION_COUNT; i++)
        mark_steps(script, i);
}

static const char *find_reason(const struct step *step, const char *name, const char *sqlstate)
{
    for (uint32_t i = 0; i < EXCEPTION_COUNT; i++)
        if (step->exceptions >> i & 1 && strcmp(exceptions[i].sqlstate, sqlstate) == 0 &&
            exception_lists(exceptions[i].names, name))
            return exceptions[i].reason;
    return NULL;
}

const char *exception_find(const struct step *step, const char *name)
{
    return find_reason(step, name, "");
}

bool exception_allows(const struct step *step, const char *kind, const char *sqlstate)
{
    return *sqlstate && find_reason(step, kind, sqlstate);
}

void exception_print(const struct script *script, const struct step *step)
{
    for (uint32_t i = 0; i < EXCEPTION_COUNT; i++)
        if (step->exceptions >> i & 1 && !*exceptions[i].sqlstate)
            printf("%s:%u: left out (%s): %s\n", script->path, step->record->line,
                   exceptions[i].names, exceptions[i].reason);
}
