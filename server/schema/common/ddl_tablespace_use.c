/* ddl_tablespace_use.c: chooses and locks the tablespace of an object. */
#include "server/schema/common/ddl_tablespace_use.h"

#include "server/session/session_role.h"

int ddl_tablespace_lock(struct ddl *d, uint32_t tablespace, struct err *err)
{
    if (ddl_lock_object(d, tablespace, KV_ACCESS_SHARE, err))
        return err->code;
    return tablespace_name(d->view, tablespace)
               ? 0
               : err_set(err, ERR_UNDEFINED_OBJECT, "tablespace %u was concurrently dropped",
                         tablespace);
}

int ddl_tablespace_use(struct ddl *d, uint32_t tablespace, uint32_t usual, struct err *err)
{
    if (tablespace != usual &&
        session_need(d->s, ACL_OF_TABLESPACE, tablespace_public_oid(tablespace), ACL_CREATE, err))
        return err->code;
    return ddl_tablespace_lock(d, tablespace, err);
}

uint32_t ddl_tablespace_usual(const struct ddl *d)
{
    return tablespace_of_database(catalog_view_object(d->view, d->s->db_oid));
}

void ddl_tablespace_warn_temporary(struct ddl *d, const struct cat_object *table)
{
    struct err warning;
    err_set(&warning, ERR_WARNING, "TABLESPACE has no effect on temporary table \"%s\"",
            table->name);
    err_detail(&warning, "A temporary table is stored on the node of its session.");
    session_notice_err(d->s, "WARNING", &warning);
}

int ddl_tablespace_assign(struct ddl *d, struct cat_object *table, const char *name,
                          struct err *err)
{
    uint32_t usual = ddl_tablespace_usual(d), tablespace = usual;
    bool is_temporary = table->namespace_oid == d->s->temp.oid;
    char preset[SETTING_TEXT_MAX];
    /* As in PostgreSQL, a setting that names a dropped tablespace does not count. */
    if (!name && !is_temporary && !d->s->is_background &&
        session_settings_plain(d->s->settings, "default_tablespace", preset, sizeof preset) &&
        *preset && tablespace_named(d->view, preset))
        name = preset;
    d->names_tablespace = name != NULL;
    if (name && tablespace_find(d->view, name, &tablespace, err))
        return err->code;
    if (is_temporary) {
        if (name && tablespace)
            ddl_tablespace_warn_temporary(d, table);
        return 0;
    }
    table->relation->tablespace = tablespace;
    return ddl_tablespace_use(d, tablespace, usual, err);
}

int ddl_tablespace_check_index(struct ddl *d, const struct cat_object *table, const char *name,
                               struct err *err)
{
    uint32_t tablespace = table->relation->tablespace;
    struct err warning;
    if (name && tablespace_find(d->view, name, &tablespace, err))
        return err->code;
    if (tablespace == table->relation->tablespace)
        return 0;
    err_set(&warning, ERR_WARNING, "the index is stored in tablespace \"%s\", not in \"%s\"",
            tablespace_name(d->view, table->relation->tablespace), name);
    err_detail(&warning, "An index is always in the tablespace of its table.");
    session_notice_err(d->s, "WARNING", &warning);
    return 0;
}
