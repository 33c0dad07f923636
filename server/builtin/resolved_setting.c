/* resolved_setting.c: resolves the value of default_text_search_config when it is set. */
#include <string.h>
#include <strings.h>

#include "planner/catalog/text_search.h"
#include "server/builtin/host.h"
#include "types/type/scalar/text.h"

static bool put_qualified(const struct catalog_view *v, const struct host_name *name,
                          struct buf *out)
{
    const char *last = name->parts[name->n - 1];
    uint32_t oid =
        search_named(v, CLASS_TS_CONFIG, name->n > 1 ? name->parts[name->n - 2] : NULL, last);
    if (!oid)
        return false;
    const struct cat_object *stored = oid >= CATALOG_OID_FIRST ? catalog_view_object(v, oid) : NULL;
    const char *schema =
        stored ? catalog_view_namespace_name(v, stored->namespace_oid) : "pg_catalog";
    text_quote_ident(schema, strlen(schema), out);
    buf_put_u8(out, '.');
    text_quote_ident(last, strlen(last), out);
    return true;
}

static bool qualify_search_config(struct session *s, const char *text, struct buf *out)
{
    struct arena arena;
    struct host_name name;
    struct err malformed;
    arena_init(&arena, NULL);
    bool is_found = !host_name_split(text, &arena, &name, &malformed) &&
                    (name.n < 3 || (name.n == 3 && strcmp(name.parts[0], s->database) == 0)) &&
                    put_qualified(&s->view, &name, out);
    arena_done(&arena);
    return is_found;
}

int resolved_setting_set(struct session *s, const char *name, const char *text, bool local,
                         struct err *err)
{
    if (!text || strcasecmp(name, "default_text_search_config") != 0)
        return setting_set(s, name, text, local, err);
    struct buf qualified = {0};
    bool is_found = qualify_search_config(s, text, &qualified);
    int rc =
        is_found || s->view.pg_version < PG_18
            ? setting_set(s, name, is_found ? buf_text(&qualified) : text, local, err)
            : err_set(err, ERR_INVALID_PARAMETER_VALUE,
                      "invalid value for parameter \"default_text_search_config\": \"%s\"", text);
    buf_done(&qualified);
    return rc;
}
