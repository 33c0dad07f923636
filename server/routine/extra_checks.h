/* extra_checks.h: the optional checks and diagnostics that the plpgsql.* settings enable
 * (../session/plpgsql_setting.h). */
#ifndef CAIRN_SERVER_ROUTINE_EXTRA_CHECKS_H
#define CAIRN_SERVER_ROUTINE_EXTRA_CHECKS_H

#include "server/routine/routine_int.h"

void extra_read_settings(const struct session *s, struct plpgsql_settings *out);

static inline bool extra_is_checked(const struct frame *f, enum plpgsql_check check)
{
    return (f->extra.extra_errors | f->extra.extra_warnings) & check;
}

/* Reports variables that shadow another variable, as an error or a warning according to the
 * settings. It runs when a routine is created. */
int extra_check_shadows(struct session *s, const struct routine *r, struct err *err) MUST_CHECK;

/* Appends "name = 'value'" to a comma-separated list and returns the new list, which is allocated
 * in frame.scratch. `list` is NULL for the first entry. */
const char *extra_add_parameter(struct frame *f, const char *list, const char *name, uint32_t type,
                                const struct datum *value);
/* Returns the variables that a statement has just run with, as a list of "name = 'value'" entries,
 * or NULL if it uses none. */
const char *extra_list_variables(struct frame *f, const struct pl_sql *sql);

static inline bool extra_prints_parameters(const struct frame *f)
{
    const struct pl_routine *pl = &f->routine->pl;
    return pl->says_strict_params ? pl->print_strict_params : f->extra.print_strict_params;
}

#endif
