/* extra_checks.c: the optional PL/pgSQL checks, and the parameter lists of print_strict_params. */
#include "server/routine/extra_checks.h"

#include <string.h>

#include "base/runtime/compute.h"
#include "base/utf8.h"
#include "server/routine/embedded_sql.h"

void extra_read_settings(const struct session *s, struct plpgsql_settings *out)
{
    /* No error is possible, because the values were validated when they were set. */
    struct err ignored;
    *out = (struct plpgsql_settings){0};
    const struct custom_settings *all = s->settings->custom;
    for (const struct session_custom *c = custom_settings_next(all, "plpgsql.");
         c && strncasecmp(c->name, "plpgsql.", strlen("plpgsql.")) == 0;
         c = custom_settings_next(all, c->name))
        (void)!plpgsql_setting_read(c->name, c->value, out, &ignored);
}

/* ---- checks ---- */

int extra_check_shadows(struct session *s, const struct routine *r, struct err *err)
{
    struct plpgsql_settings extra;
    extra_read_settings(s, &extra);
    if (!((extra.extra_errors | extra.extra_warnings) & PLPGSQL_SHADOWED_VARIABLES))
        return 0;
    for (uint32_t i = 0; i < ast_count(r->pl.shadowing); i++) {
        err_set(err, ERR_DUPLICATE_ALIAS, "variable \"%s\" shadows a previously defined variable",
                ast_string_at(r->pl.shadowing, i));
        if (extra.extra_errors & PLPGSQL_SHADOWED_VARIABLES)
            return err->code;
        session_notice_err(s, "WARNING", err);
    }
    return 0;
}

/* ---- printing the parameters of a STRICT statement ---- */

const char *extra_add_parameter(struct frame *f, const char *list, const char *name, uint32_t type,
                                const struct datum *value)
{
    struct buf text = {.task = f->task}, all = {0};
    struct err unprintable;
    if (list && strlen(list) >= ERR_TEXT_BYTES_MAX)
        return list;
    bool computes = compute_open(f->task);
    bool prints = !value->null && !type_out(&f->host.host.env, type, value, &text, &unprintable);
    compute_close(f->task, computes);
    size_t len = prints ? utf8_cut(buf_text(&text), text.len, ERR_TEXT_BYTES_MAX) : 0;
    buf_printf(&all, "%s%s%s = %s", list ? list : "", list ? ", " : "", name,
               value->null ? "NULL" : "'");
    for (size_t i = 0; i < len; i++) {
        if (text.data[i] == '\'')
            buf_put_u8(&all, '\'');
        buf_put_u8(&all, text.data[i]);
    }
    list = arena_printf(&f->scratch, "%s%s", buf_text(&all), value->null ? "" : "'");
    buf_done(&text);
    buf_done(&all);
    return list;
}

const char *extra_list_variables(struct frame *f, const struct pl_sql *sql)
{
    const struct site *site = &f->sites[sql->number];
    const char *list = NULL;
    for (uint32_t var = 0; var < f->routine->pl.n_vars; var++) {
        const char *name = f->routine->pl.vars[var].name;
        task_tick(f->task, 1 + site->prepared->n_types / 32);
        for (uint32_t i = 0; i < site->prepared->n_types; i++) {
            const struct site_param *p = &site->params[i];
            if (p->slot && p->var == var && !p->slot->is_row)
                list = extra_add_parameter(f, list,
                                           name ? name : arena_printf(&f->scratch, "$%u", var + 1),
                                           site->prepared->types[i], &site->values[i]);
        }
    }
    return list;
}
