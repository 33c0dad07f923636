/* refcursor.c: PL/pgSQL cursors. A cursor is a portal of the session, and a cursor variable holds
 * its name. */
#include <string.h>

#include "server/routine/routine_int.h"
#include "server/session/session_forward.h"

/* Reads the portal name from a cursor variable. Sets *out to NULL if the variable is null. */
static int read_name(struct frame *f, uint32_t var, const char **out, struct err *err)
{
    const struct value *value = &f->slots[var].value;
    if (session_require_origin(f->s, err))
        return err->code;
    if (value->type != TYPE_REFCURSOR)
        return err_set(err, ERR_DATATYPE_MISMATCH,
                       "variable \"%s\" must be of type cursor or refcursor",
                       f->routine->pl.vars[var].name ? f->routine->pl.vars[var].name : "$n");
    const struct bytes_view *name = &value->datum.u.bytes;
    *out = value->datum.null ? NULL
                             : arena_strndup(&f->scratch, (const char *)view_data(name), name->len);
    return 0;
}

static int find_cursor(struct frame *f, uint32_t var, struct portal **out, struct err *err)
{
    const char *name = NULL;
    if (read_name(f, var, &name, err))
        return err->code;
    if (!name)
        return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED, "cursor variable \"%s\" is null",
                       f->routine->pl.vars[var].name ? f->routine->pl.vars[var].name : "$n");
    *out = *name ? portal_find(f->s, name) : NULL;
    return *out ? 0 : err_set(err, ERR_INVALID_CURSOR_NAME, "cursor \"%s\" does not exist", name);
}

static int choose_name(struct frame *f, uint32_t var, const char **name, struct err *err)
{
    if (read_name(f, var, name, err))
        return err->code;
    if (*name && **name)
        return portal_find(f->s, *name)
                   ? err_set(err, ERR_DUPLICATE_CURSOR, "cursor \"%s\" already in use", *name)
                   : 0;
    *name = make_cursor_name(f);
    return 0;
}

int open_cursor(struct frame *f, const struct pl_stmt *stmt, struct portal **out, struct err *err)
{
    const struct pl_var *var = &f->routine->pl.vars[stmt->var];
    const char *name = "";
    struct portal *p;
    uint32_t arg = var->first_arg;
    for (const struct pl_item *item = stmt->items; item; item = item->next) {
        struct value value;
        if (evaluate(f, item->value, &value, err) || slot_assign(f, &f->slots[arg++], &value, err))
            return err->code;
    }
    if (choose_name(f, stmt->var, &name, err) || portal_create(f->task, f->s, name, &p, err))
        return err->code;
    p->is_cursor = true;
    p->scroll = p->stores = stmt->scroll || var->scroll || f->routine->pl.fetches_back;
    /* Pin the portal, so that a function called while it opens cannot close it. */
    p->pinned = true;
    int rc = open_query(f, var->cursor ? &(struct pl_query){var->cursor} : &stmt->query, p, err);
    p->pinned = false;
    struct datum own = datum_bytes(p->name, (uint32_t)strlen(p->name));
    if (!rc)
        rc = slot_put(f, &f->slots[stmt->var], &own, err);
    if (rc)
        portal_drop(f->task, f->s, p);
    else
        *out = p;
    return rc;
}

int run_fetch(struct frame *f, const struct pl_stmt *stmt, struct err *err)
{
    struct datum count = datum_i64(stmt->count);
    struct portal *p = NULL;
    struct sink sink = {0};
    if (stmt->value && evaluate_as(f, stmt->value, TYPE_INT8, &count, err))
        return err->code;
    if (count.null)
        return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED,
                       "relative or absolute cursor position is null");
    if (find_cursor(f, stmt->var, &p, err) ||
        fetch_rows(f, p, stmt->direction, count.u.i64, &sink, err))
        return err->code;
    f->row_count = sink.rows;
    frame_set_found(f, sink.rows > 0);
    return stmt->into ? targets_assign(f, stmt->into, &sink.first, err) : 0;
}

int run_close(struct frame *f, const struct pl_stmt *stmt, struct err *err)
{
    struct portal *p = NULL;
    if (find_cursor(f, stmt->var, &p, err) || !p)
        return err->code;
    if (p->number < f->s->who.first_own_portal) /* Another cursor could take its name. */
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE,
                       "cannot execute CLOSE within security-restricted operation");
    if (p->pinned)
        return err_set(err, ERR_INVALID_CURSOR_STATE, "cannot drop active portal \"%s\"", p->name);
    portal_drop(f->task, f->s, p);
    return 0;
}
