/* portal_key.c: saves and looks up the key of a cursor's current row. */
#include "server/query/portal/portal_key.h"

enum { ARG_CURSOR, ARG_TABLE, ARG_STORAGE, ARG_NUMBER, ARG_TYPE };

void portal_key_forget(struct portal *p)
{
    batch_destroy(p->current);
    p->current = NULL;
}

void portal_key_keep(struct portal *p, struct batch *batch, uint32_t row)
{
    uint16_t sel = (uint16_t)row;
    struct batch keys = *batch;
    keys.cols += p->plan->shape.n;
    keys.n_cols = p->plan->n_keys;
    keys.sel = &sel;
    keys.n_sel = 1;
    portal_key_forget(p);
    p->current = batch_compact(&keys, &p->account);
}

static int refuse(const struct portal *p, const char *why, const char *table, struct err *err)
{
    return err_set(err, ERR_INVALID_CURSOR_STATE, "cursor \"%s\" %s to table \"%s\"", p->name, why,
                   table);
}

/* Sets *first to the index of the table's first key column among the cursor's key columns. Fails
 * unless the cursor's query has the table's rows through exactly one reference and the cursor is
 * positioned on a row. */
static int find_table(struct session *s, const struct portal *p, uint32_t oid, uint32_t *first,
                      struct err *err)
{
    const struct cat_object *table = catalog_view_object(&s->view, oid);
    const char *name = table ? table->name : "?";
    uint32_t found = 0;
    for (uint32_t i = 0; p->plan && i < p->plan->n_keys; i++) {
        const struct result_column *key = &p->plan->shape.columns[p->plan->shape.n + i];
        if (key->table_oid == oid && key->attnum == 0) {
            *first = i;
            found++;
        }
    }
    if (found > 1)
        return refuse(p, "has multiple FOR UPDATE/SHARE references", name, err);
    if (!found) {
        if (p->plan && !(p->plan->flags & PLAN_READ_ONLY))
            refuse(p, "does not have a FOR UPDATE/SHARE reference", name, err);
        else
            err_set(err, ERR_INVALID_CURSOR_STATE,
                    "cursor \"%s\" is not a simply updatable scan of table \"%s\"", p->name, name);
        return err_hint(err, "WHERE CURRENT OF requires a cursor that has the table in its "
                             "top-level FROM clause, and either locks it or reads nothing else.");
    }
    return p->current ? 0
                      : err_set(err, ERR_INVALID_CURSOR_STATE,
                                "cursor \"%s\" is not positioned on a row", p->name);
}

int portal_key_get(struct session *s, const struct datum *args, struct arena *arena,
                   struct datum *out, struct err *err)
{
    if (args[ARG_CURSOR].null)
        return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED, "the cursor variable is null");
    const struct bytes_view *given = &args[ARG_CURSOR].u.bytes;
    const char *name = arena_strndup(arena, (const char *)view_data(given), given->len);
    const struct portal *p = *name ? portal_find(s, name) : NULL;
    uint32_t first = 0;
    if (!p)
        return err_set(err, ERR_INVALID_CURSOR_NAME, "cursor \"%s\" does not exist", name);
    /* A cursor held from an earlier transaction no longer has its row locks. */
    if (p->hold && p->number < s->txn.portals)
        return err_set(err, ERR_INVALID_CURSOR_STATE,
                       "cursor \"%s\" is held from a previous transaction", name);
    if (find_table(s, p, (uint32_t)args[ARG_TABLE].u.i64, &first, err))
        return err->code;
    const struct result_column *keys = p->plan->shape.columns + p->plan->shape.n;
    uint32_t at = first + (uint32_t)args[ARG_NUMBER].u.i64;
    if (vec_datum(&p->current->cols[first], 0).u.i64 != args[ARG_STORAGE].u.i64 ||
        at >= p->plan->n_keys || keys[at].attnum != args[ARG_NUMBER].u.i64 ||
        keys[at].type_oid != args[ARG_TYPE].u.i64)
        return err_set(
            err, ERR_OBJECT_IN_USE,
            "cursor \"%s\" identifies the table's rows by a different key than this statement",
            name);
    struct datum value = vec_datum(&p->current->cols[at], 0);
    value = datum_copy(&value, arena);
    if (keys[at].type_oid == TYPE_NUMERIC && value.kind != PHYS_BYTES)
        return type_store(TYPE_NUMERIC, -1, &value, arena, out, err);
    *out = value;
    return 0;
}
