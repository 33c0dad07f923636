/* input_rules.h: decides which PostgreSQL version's input a conversion accepts.
 *
 * Programs validate data by converting it, so a session fails where its version fails. Version 18
 * accepts new forms, such as 1_000, and refuses junk that version 15 ignores. The constants of a
 * stored definition must be readable in every session, so they may have either.
 */
#ifndef CAIRN_TYPES_TYPE_SCALAR_INPUT_RULES_H
#define CAIRN_TYPES_TYPE_SCALAR_INPUT_RULES_H

#include "types/type/scalar/type_env.h"

/* The value of type_env.pg_version while such a constant is read. */
enum { INPUT_RULES_STORED = PG_VERSION_COUNT };

static inline bool input_rules_accept_new_forms(const struct type_env *env)
{
    return env && env->pg_version != PG_15;
}

static inline bool input_rules_refuse_junk(const struct type_env *env)
{
    return env->pg_version == PG_18;
}

#endif
