/* pg_input_is_valid and pg_input_error_info, which try a type's input function. */
#include "base/err_text.h"
#include "types/func/func_oid.h"
#include "types/func/input_error.h"
#include "types/func/kern_row.h"
#include "types/stored/stored_name.h"
#include "types/type/record.h"
#include "types/type/user_type.h"

static int find_type(struct kern_row *r, struct user_field *out, struct err *err)
{
    struct datum declared, typmod, base;
    if (type_in(r->call->env, TYPE_REGTYPE, -1, (const char *)row_data(r, 1), row_len(r, 1),
                r->arena, &declared, err) ||
        kern_row_call(r, FN_TO_REGTYPEMOD, &r->arg[1], &typmod, err))
        return err->code;
    uint32_t type = (uint32_t)declared.u.i64,
             element = type_is_user(type) ? array_element_type(type) : 0;
    declared.u.i64 = element ? element : type;
    if (kern_row_call(r, FN_PG_BASETYPE, &declared, &base, err))
        return err->code;
    uint32_t plain = public_type_resolve((uint32_t)base.u.i64);
    out->type = element ? array_type_of(plain) : plain;
    out->typmod = typmod.u.i32;
    out->domain = plain == public_type_resolve((uint32_t)declared.u.i64) ? 0 : type;
    return 0;
}

/* Sets *is_valid. If the value is invalid, the function returns 0 and `err` has the reason. */
static int try_input(struct kern_row *r, bool *is_valid, struct err *err)
{
    const struct type_env *env = r->call->env;
    const struct user_type_names *names;
    struct user_field target = {0};
    struct datum value;
    if (find_type(r, &target, err) || user_type_names(env, &names, err))
        return err->code;
    int rc = type_in(env, target.type, target.typmod, (const char *)row_data(r, 0), row_len(r, 0),
                     r->arena, &value, err);
    if (!rc && target.domain && names->check_domain)
        rc = names->check_domain(env->names_ctx, target.domain, target.type, &value, 1, err);
    *is_valid = !rc;
    return rc && input_error_is_soft(err) ? 0 : rc;
}

ROW_KERNEL(pg_input_is_valid)
{
    bool is_valid = false;
    if (try_input(r, &is_valid, err))
        return err->code;
    err_clear(err);
    return give_bool(r, is_valid);
}

/* Returns a text of the error with names in place of the markers of user-defined types. */
static const char *read_field(struct kern_row *r, const struct err *err, enum err_field field)
{
    const struct type_env *env = r->call->env;
    struct buf whole = {0}, named = {0};
    const char *text = err_text_get(err, field, &whole);
    uint32_t type;
    for (const char *mark, *end; (mark = stored_name_find(text, &type, &end)); text = end) {
        buf_put(&named, text, (size_t)(mark - text));
        if (!env->names->name_of(env->names_ctx, TYPE_REGTYPE, type, &named))
            buf_put(&named, mark, (size_t)(end - mark));
    }
    buf_put_text(&named, text);
    text = arena_strdup(r->arena, buf_text(&named));
    buf_done(&whole);
    buf_done(&named);
    return text;
}

ROW_KERNEL(pg_input_error_info)
{
    bool is_valid = false;
    if (try_input(r, &is_valid, err))
        return err->code;
    if (is_valid)
        err_clear(err);
    const char *const texts[] = {
        read_field(r, err, ERR_FIELD_MESSAGE), read_field(r, err, ERR_FIELD_DETAIL),
        read_field(r, err, ERR_FIELD_HINT), is_valid ? "" : err_sqlstate(err->code)};
    const struct func_out *outs;
    record_begin(r->text, func_outs(r->call->info->oid, &outs));
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        struct datum text = texts[i][0] ? datum_bytes(texts[i], (uint32_t)strlen(texts[i]))
                                        : datum_null(PHYS_BYTES);
        record_add(r->text, TYPE_TEXT, outs[i].name, (uint32_t)strlen(outs[i].name), &text);
    }
    err_text_release(err);
    err_clear(err);
    return give_text(r);
}
