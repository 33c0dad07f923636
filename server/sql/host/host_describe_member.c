/* host_describe_member.c: describes the operators, casts and other built-in objects that belong to
 * an extension. */
#include "server/sql/host/host_describe_member.h"

#include "planner/catalog/catalog_cast.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/deparse/system_def.h"
#include "planner/catalog/text_search.h"
#include "types/index/index_class.h"

enum { CLASS_OPCLASS = 2616, CLASS_OPFAMILY = 2753 };

static void put_name(const struct host_answer *a, uint32_t oid, const char *name, struct buf *out)
{
    const char *schema = catalog_builtin_qualifier(a->view, oid);
    if (schema) {
        system_def_name(out, schema);
        buf_put_text(out, ".");
    }
    system_def_name(out, name);
}

static bool describe_cast(struct host_answer *a, uint32_t oid, struct buf *out)
{
    uint32_t n = 0;
    const struct cast_info *casts = cast_table(&n);
    for (uint32_t i = 0; i < n; i++) {
        if (casts[i].oid != oid)
            continue;
        buf_put_text(out, "cast from ");
        bool is_known = session_type_names.name_of(a->host, TYPE_REGTYPE, casts[i].from, out);
        buf_put_text(out, " to ");
        return is_known && session_type_names.name_of(a->host, TYPE_REGTYPE, casts[i].to, out);
    }
    return false;
}

/* Describes an operator class or family. Each operator family of an extension has exactly one
 * operator class, and the two have the same name. */
static bool describe_class(struct host_answer *a, bool is_family, uint32_t oid, struct buf *out)
{
    struct item_class found = {0};
    uint32_t n = 0;
    const struct opclass_info *classes = opclass_table(&n);
    for (uint32_t i = 0; i < n; i++)
        if ((is_family ? classes[i].family : classes[i].oid) == oid)
            found = (struct item_class){.name = classes[i].name, .method = classes[i].method};
    const struct item_class *items = item_class_table(&n);
    for (uint32_t i = 0; i < n; i++)
        if ((is_family ? items[i].family : items[i].oid) == oid)
            found = items[i];
    if (!found.name)
        return false;
    buf_put_text(out, is_family ? "operator family " : "operator class ");
    put_name(a, oid, found.name, out);
    buf_printf(out, " for access method %s", index_method_info(found.method)->name);
    return true;
}

bool host_describe_member(struct host_answer *a, uint32_t class_oid, uint32_t oid, struct buf *out)
{
    if (!extension_has(oid) || !catalog_extension(a->view, oid))
        return false;
    if (class_oid == CLASS_OPERATOR) {
        buf_put_text(out, "operator ");
        return session_type_names.name_of(a->host, TYPE_REGOPERATOR, oid, out);
    }
    if (class_oid == CLASS_CAST)
        return describe_cast(a, oid, out);
    if (class_oid == CLASS_OPCLASS || class_oid == CLASS_OPFAMILY)
        return describe_class(a, class_oid == CLASS_OPFAMILY, oid, out);
    if (class_oid == CLASS_TS_DICT && oid == OID_UNACCENT_DICTIONARY)
        buf_put_text(out, "text search dictionary ");
    else if (class_oid == CLASS_TS_TEMPLATE && oid == TEMPLATE_UNACCENT)
        buf_put_text(out, "text search template ");
    else
        return false;
    put_name(a, oid, "unaccent", out);
    return true;
}
