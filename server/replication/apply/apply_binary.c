/* apply_binary.c: reads binary values, and prints them so that they read back exactly. */
#include "server/replication/apply/apply_binary.h"

#include "base/mem.h"
#include "server/builtin/host.h"
#include "types/type/user_type.h"

static int convert_value(struct task *task, const struct type_env *env, uint32_t type,
                         struct pgoutput_value *value, struct arena *arena, struct err *err)
{
    struct datum datum;
    if (type_recv(env, type, -1, (const uint8_t *)value->text, value->len, arena, &datum, err))
        return err->code;
    struct buf text = {.task = task};
    int rc = type_out(env, type, &datum, &text, err);
    if (!rc)
        *value = (struct pgoutput_value){arena_strndup(arena, buf_text(&text), text.len),
                                         (uint32_t)text.len};
    buf_done(&text);
    return rc;
}

static int convert_row(struct apply_session *a, const struct type_env *env,
                       const struct apply_relation *r, struct pgoutput_value *row,
                       struct arena *arena, struct err *err)
{
    for (uint32_t i = 0; i < r->table.column_count; i++)
        if (row[i].is_binary && convert_value(a->task, env, r->types[i], &row[i], arena, err))
            return err_detail(
                err, "The column \"%s\" of \"%s.%s\" cannot take the publisher's binary value.",
                r->table.columns[i].source.name, r->schema, r->name);
    return mem_check(&a->s->account, err);
}

int apply_binary_convert(struct apply_session *a, const struct apply_relation *r,
                         struct pgoutput *change, struct arena *arena, struct err *err)
{
    struct session_host host;
    session_host_init(&host, a->s, &a->s->view, session_clock(a->s));
    struct type_env env = host.host.env;
    struct type_names names = *env.names;
    struct user_type_names user = *names.user;
    /* The statement checks domains later, with the rights of the table's owner. */
    user.check_domain = NULL;
    names.user = &user;
    env.names = &names;
    env.date_style = TYPE_STYLE_ISO;
    env.interval_style = TYPE_INTERVAL_POSTGRES;
    env.client_charset = 0;
    if (change->has_old_row && convert_row(a, &env, r, change->old_row, arena, err))
        return err->code;
    return change->kind == PGOUTPUT_DELETE ? 0
                                           : convert_row(a, &env, r, change->new_row, arena, err);
}
