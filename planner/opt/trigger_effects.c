/* trigger_effects.c: searches a PL/pgSQL trigger function for statements that may set a column. */
#include "planner/opt/trigger_effects.h"

#include <string.h>
#include <strings.h>

#include "parser/pl.h"

/* Statements that are nested more deeply are assumed to set the column. */
enum { DEPTH_MAX = 32 };

struct search {
    struct pl_routine routine;
    const char *column;
};

static bool has_target(const struct search *search, const struct pl_target *target)
{
    for (; target; target = target->next) {
        bool is_row = target->var - search->routine.first_trigger_var <= PL_TG_OLD;
        const char *field = target->steps ? target->steps->field : NULL;
        if (is_row && (!field || strcmp(field, search->column) == 0))
            return true;
    }
    return false;
}

static bool returns_other_row(const struct pl_stmt *stmt)
{
    return stmt->kind == PL_RETURN && !stmt->var && stmt->value &&
           strcasecmp(stmt->value->text + PL_SELECT_BYTES, "null") != 0;
}

static bool may_set(const struct search *search, const struct pl_stmt *stmt, uint32_t depth)
{
    for (; stmt; stmt = stmt->next) {
        /* A procedure can assign to its arguments. */
        if (depth > DEPTH_MAX || stmt->kind == PL_CALL || returns_other_row(stmt) ||
            has_target(search, stmt->into) || may_set(search, stmt->body, depth + 1))
            return true;
        for (const struct pl_item *item = stmt->items; item; item = item->next)
            if (has_target(search, item->target))
                return true;
        for (const struct pl_arm *arm = stmt->arms; arm; arm = arm->next)
            if (may_set(search, arm->body, depth + 1))
                return true;
    }
    return false;
}

bool trigger_effects_may_set(const struct cat_object *function, const char *column,
                             struct arena *arena)
{
    const char *source = function->function->source;
    const struct pl_head head = {.name = function->name, .is_trigger = true};
    struct search search = {.column = column};
    struct err syntax_error; /* The trigger reports it when it fires. */
    return pl_parse(source, strlen(source), &head, arena, &search.routine, &syntax_error) ||
           may_set(&search, search.routine.body, 0);
}
