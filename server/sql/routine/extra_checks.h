/* extra_checks.h: what PL/pgSQL looks at or says only when its settings ask for it
 * (../session/plpgsql_setting.h). */
#ifndef CAIRN_SERVER_SQL_ROUTINE_EXTRA_CHECKS_H
#define CAIRN_SERVER_SQL_ROUTINE_EXTRA_CHECKS_H

#include "server/sql/routine/routine_int.h"

void extra_read_settings(const struct session *s, struct plpgsql_settings *out);

static inline bool extra_is_checked(const struct frame *f, enum plpgsql_check check)
{
    return (f->extra.extra_errors | f->extra.extra_warnings) & check;
}

/* At CREATE. */
int extra_check_shadows(struct session *s, const struct routine *r, struct err *err) MUST_CHECK;

/* Adds "name = 'value'" to a list in frame.scratch, which may be NULL so far. */
const char *extra_add_parameter(struct frame *f, const char *list, const char *name, uint32_t type,
                                const struct datum *value);
/* That list of the variables that a statement has just been run with. */
const char *extra_list_variables(struct frame *f, const struct pl_sql *sql);

static inline bool extra_prints_parameters(const struct frame *f)
{
    const struct pl_routine *pl = &f->routine->pl;
    return pl->says_strict_params ? pl->print_strict_params : f->extra.print_strict_params;
}

#endif
