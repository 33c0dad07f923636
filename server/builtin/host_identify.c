/* host_identify.c: identifies catalog objects by their class and OID. */
#include "server/builtin/host_identify.h"

#include <string.h>

#include "planner/catalog/system/object_identity.h"
#include "types/type/array.h"
#include "types/type/record.h"

uint32_t host_identify_class(const struct host_answer *a)
{
    uint32_t oid = arg_oid(a, 0);
    return oid == catalog_view_relation(a->view, "pg_catalog", "pg_largeobject")->oid
               ? CLASS_LARGE_OBJECT
               : oid;
}

static struct object_address read_address(struct host_answer *a)
{
    uint32_t class_oid = host_identify_class(a), oid = arg_oid(a, 1);
    return (struct object_address){
        class_oid, class_oid == CLASS_TYPE ? public_type_resolve(oid) : oid, a->args[2].u.i32};
}

static int identify(struct host_answer *a, struct object_identity *id, struct err *err)
{
    struct object_address address = read_address(a);
    if (object_identify(a->view, address, a->arena, id, err))
        return err->code;
    if (address.class_oid != CLASS_LARGE_OBJECT)
        return 0;
    struct session *s = a->host->session;
    int rc = s->above->large_call(s->task, s, NULL, HOST_PG_IDENTIFY_OBJECT, &a->args[1], a->arena,
                                  NULL, err);
    if (rc == ERR_UNDEFINED_OBJECT)
        *id = (struct object_identity){.type = id->type};
    return rc == ERR_UNDEFINED_OBJECT ? 0 : rc;
}

int host_identify_object(struct host_answer *a, struct err *err)
{
    static const char *const names[] = {"type", "schema", "name", "identity"};
    struct object_identity id;
    struct buf row = {0};
    if (identify(a, &id, err))
        return err->code;
    const char *fields[] = {id.type, id.schema, id.name, id.identity};
    record_begin(&row, sizeof fields / sizeof *fields);
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) {
        struct datum value = fields[i] ? datum_bytes(fields[i], (uint32_t)strlen(fields[i]))
                                       : datum_null(PHYS_BYTES);
        record_add(&row, TYPE_TEXT, names[i], (uint32_t)strlen(names[i]), &value);
    }
    answer_buf(a, &row);
    return 0;
}

int host_describe_object(struct host_answer *a, struct err *err)
{
    struct object_identity id = {0};
    if ((arg_oid(a, 0) || arg_oid(a, 1)) && identify(a, &id, err))
        return err->code;
    answer_text(a, id.description);
    return 0;
}

static void add_list(struct host_answer *a, struct buf *row, const char *name,
                     struct cat_texts list)
{
    struct array_builder array;
    array_begin(&array, TYPE_TEXT);
    for (uint32_t i = 0; i < list.n; i++) {
        struct datum text = datum_bytes(list.items[i], (uint32_t)strlen(list.items[i]));
        array_add(&array, &text);
    }
    struct datum value = array_end(&array, a->arena);
    value.null = !list.items;
    record_add(row, TYPE_TEXT_ARRAY, name, (uint32_t)strlen(name), &value);
}

int host_identify_as_address(struct host_answer *a, struct err *err)
{
    struct object_address address = read_address(a);
    struct object_identity id;
    struct object_names names = {0};
    struct buf row = {0};
    if (identify(a, &id, err) ||
        (id.identity && object_list_names(a->view, address, NULL, a->arena, &names, err)))
        return err->code;
    struct datum type = datum_bytes(id.type, (uint32_t)strlen(id.type));
    record_begin(&row, 3);
    record_add(&row, TYPE_TEXT, "type", strlen("type"), &type);
    add_list(a, &row, "object_names", names.names);
    add_list(a, &row, "object_args", names.args);
    answer_buf(a, &row);
    return 0;
}
