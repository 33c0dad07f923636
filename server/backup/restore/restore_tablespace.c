/* restore_tablespace.c: matches the backup's tablespaces with this cluster's. */
#include "server/backup/restore/restore_tablespace.h"

#include "planner/catalog/collation.h"
#include "planner/catalog/database.h"
#include "server/schema/common/ddl_tablespace_use.h"
#include "server/schema/rows/tablespace_sync.h"

static int plan_new(struct restore_plan *p, struct cat_object *tablespace, struct err *err)
{
    if (p->request->omits_tablespaces && cat_attribute(tablespace, "regions"))
        restore_plan_note(p, "left out: the placement policy of tablespace %s", tablespace->name);
    if (p->request->omits_tablespaces)
        tablespace_clear_policy(tablespace);
    int rc = tablespace_sync_check(p->d->task, p->d->s->node, tablespace, err);
    return rc != ERR_OBJECT_NOT_IN_PREREQUISITE_STATE
               ? rc
               : err_hint(err, "Start nodes that can meet the policy, or use --no-tablespaces to "
                               "restore the tablespaces without their policies.");
}

/* Replaces the backup's OID in *tablespace by this cluster's. */
static int match(struct restore_plan *p, uint32_t *tablespace, struct err *err)
{
    const struct cat_object *saved = restore_plan_saved(p, *tablespace);
    if (!*tablespace || (p->request->is_same_cluster && tablespace_name(p->d->view, *tablespace)))
        return 0;
    if (!saved)
        return err_set(err, ERR_DATA_CORRUPTED, "the backup lacks tablespace %u", *tablespace);
    if (tablespace_find(p->d->view, saved->name, tablespace, err))
        return err_hint(err, "Create it first, or use --no-tablespaces to restore into the default "
                             "tablespace.");
    return 0;
}

static int place_database(struct restore_plan *p, uint32_t *tablespace, struct err *err)
{
    struct cat_object *database = intmap_get(&p->objects, p->request->root->oid);
    struct database_attributes attributes = database_attributes_get(database);
    if (p->request->omits_tablespaces)
        attributes.tablespace = 0;
    attributes.former_tablespace = 0;
    if (match(p, &attributes.tablespace, err))
        return err->code;
    database_attributes_set(database, attributes);
    *tablespace = attributes.tablespace;
    return 0;
}

static void note_use(struct restore_plan *p, uint32_t tablespace)
{
    if (tablespace)
        buf_put_le32(&p->used_oids, tablespace);
}

int restore_tablespace_plan(struct restore_plan *p, struct err *err)
{
    enum restore_scope scope = p->request->scope;
    uint32_t usual = scope == RESTORE_CLUSTER ? 0 : ddl_tablespace_usual(p->d);
    struct cat_object *obj;
    if (scope == RESTORE_DATABASE && place_database(p, &usual, err))
        return err->code;
    note_use(p, usual);
    for (size_t at = 0; (obj = restore_plan_next(&p->objects, &at)); task_tick(p->d->task, 4)) {
        if (obj->class_oid == CLASS_TABLESPACE && plan_new(p, obj, err))
            return err->code;
        if (scope == RESTORE_CLUSTER || !restore_plan_is_table(obj))
            continue;
        uint32_t *tablespace = &obj->relation->tablespace;
        if (p->request->omits_tablespaces ||
            *tablespace == tablespace_of_database(restore_plan_saved(p, obj->db_oid)))
            *tablespace = usual;
        else if (match(p, tablespace, err))
            return err->code;
        else
            note_use(p, *tablespace);
    }
    return 0;
}

int restore_tablespace_define(struct restore_plan *p, struct err *err)
{
    const struct cat_object *obj;
    for (size_t at = 0; (obj = restore_plan_next(&p->objects, &at)); task_tick(p->d->task, 1))
        if (obj->class_oid == CLASS_TABLESPACE &&
            tablespace_sync_define(p->d->task, p->d->s->node, obj, err))
            return err->code;
    return 0;
}
