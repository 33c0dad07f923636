/* foreign_host.c: converts the text that a foreign server sends to values. */
#include "executor/foreign_host.h"

#include "base/err_text.h"
#include "base/utf8.h"
#include "types/type/user_type.h"

struct type_env foreign_value_env(const struct type_env *session)
{
    return (struct type_env){.pg_version = session->pg_version,
                             .now_us = session->now_us,
                             .names = session->names,
                             .names_ctx = session->names_ctx};
}

static int parse(const struct type_env *env, const struct cat_column *column,
                 struct foreign_value text, struct arena *arena, struct datum *out, struct err *err)
{
    const struct user_type_names *user = env->names ? env->names->user : NULL;
    *out = datum_null((enum phys_kind)type_info(column->type_oid)->phys);
    if (text.data && utf8_valid_prefix(text.data, text.len) != text.len)
        return err_set(err, ERR_CHARACTER_NOT_IN_REPERTOIRE,
                       "invalid byte sequence for encoding \"UTF8\"");
    if (text.data &&
        type_in(env, column->type_oid, column->typmod, text.data, text.len, arena, out, err))
        return err->code;
    if (!column->domain_oid || !user || !user->check_domain)
        return 0;
    return user->check_domain(env->names_ctx, column->domain_oid, column->type_oid, out, 1, err);
}

int foreign_value_parse(const struct type_env *env, const struct cat_object *table,
                        const struct cat_column *column, struct foreign_value text,
                        struct arena *arena, struct datum *out, struct err *err)
{
    if (!parse(env, column, text, arena, out, err))
        return 0;
    err_text_add_context(err, arena_printf(arena, "column \"%s\" of foreign table \"%s\"",
                                           column->name, table->name));
    return err->code;
}
