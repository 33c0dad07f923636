/* Input and output for regconfig and regdictionary. */
#include "types/type/module/language.h"

#include <strings.h>

#include "types/type/extension.h"
#include "types/type/scalar/scalar_io.h"

const struct language languages[LANGUAGE_COUNT] = {
#define LANGUAGE(name, ...) {LANGUAGE_##name, #name, __VA_ARGS__},
#include "types/type/module/language.def"
#undef LANGUAGE
};

const struct language *language_of(uint32_t oid)
{
    for (const struct language *l = languages; l < languages + LANGUAGE_COUNT; l++)
        if (l->config == oid || l->dictionary == oid)
            return l;
    return NULL;
}

/* Returns true if the text is the identifier `name`, either double-quoted or unquoted in any case.
 */
static bool spells(const char *p, const char *end, const char *name)
{
    size_t len = strlen(name);
    while (p < end && form_is_space(*p))
        p++;
    while (p < end && form_is_space(end[-1]))
        end--;
    if ((size_t)(end - p) == len + 2 && *p == '"' && end[-1] == '"')
        return memcmp(p + 1, name, len) == 0;
    return (size_t)(end - p) == len && strncasecmp(p, name, len) == 0;
}

static int language_in(const struct type_module_input *in, struct datum *out, struct err *err)
{
    const char *end = in->text + in->len, *dot = memchr(in->text, '.', in->len);
    const char *name = dot && spells(in->text, dot, "pg_catalog") ? dot + 1 : in->text;
    bool is_config = in->type == TYPE_REGCONFIG;
    uint32_t oid = 0;
    if (in->len && (form_is_digit(*in->text) || spells(in->text, end, "-"))) {
        int rc = *in->text == '-' ? 0 : scalar_oid_in(in->text, in->len, "oid", &oid, err);
        *out = datum_i64(oid);
        return rc;
    }
    if (!is_config && spells(dot ? dot + 1 : name, end, "unaccent")) {
        *out = datum_i64(OID_UNACCENT_DICTIONARY);
        return 0;
    }
    for (const struct language *l = languages; l < languages + LANGUAGE_COUNT; l++) {
        if (spells(name, end, is_config ? l->name : l->dictionary_name)) {
            *out = datum_i64(is_config ? l->config : l->dictionary);
            return 0;
        }
    }
    if (in->env->names && in->env->names->oid_of) {
        int rc = in->env->names->oid_of(in->env->names_ctx, in->type, in->text, in->len, &oid, err);
        *out = datum_i64(oid);
        return rc;
    }
    return err_set(err, ERR_UNDEFINED_OBJECT, "text search %s \"%.*s\" does not exist",
                   is_config ? "configuration" : "dictionary", err_shown(in->len), in->text);
}

static int language_out(const struct type_env *env, uint32_t type, const struct datum *value,
                        struct buf *out, struct err *err)
{
    const struct language *l = language_of((uint32_t)value->u.i64);
    if (!l && env->names && env->names->name_of &&
        env->names->name_of(env->names_ctx, type, (uint32_t)value->u.i64, out))
        return 0;
    if (l && value->u.i64 == (type == TYPE_REGCONFIG ? l->config : l->dictionary))
        buf_put_text(out, type == TYPE_REGCONFIG ? l->name : l->dictionary_name);
    else if (type == TYPE_REGDICTIONARY && value->u.i64 == OID_UNACCENT_DICTIONARY)
        buf_put_text(out, "unaccent");
    else if (value->u.i64)
        scalar_put_int(out, value->u.i64);
    else
        buf_put_u8(out, '-');
    return 0;
}

static int language_recv(const struct type_module_input *in, struct buf_reader *r,
                         struct datum *out, struct err *err)
{
    *out = datum_i64(buf_take_be32(r));
    return 0;
}

static int language_send(const struct type_env *env, uint32_t type, const struct datum *value,
                         struct buf *out, struct err *err)
{
    buf_put_be32(out, (uint32_t)value->u.i64);
    return 0;
}

const struct type_module language_form = {
    .in = language_in, .out = language_out, .recv = language_recv, .send = language_send};
