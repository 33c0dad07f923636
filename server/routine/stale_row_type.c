/* stale_row_type.c: handles variables whose row type is altered while their routine is running.
 *
 * ALTER rewrites stored rows (schema/ddl_reshape.c), but not the rows in variables. A variable gets
 * the new fields with its next assignment. Until then, its old value must not be used as a row of
 * the altered type.
 */
#include "server/query/portal/row_current.h"
#include "server/routine/routine_int.h"

int stale_row_type_check(struct frame *f, uint32_t type, const struct datum *value, struct err *err)
{
    if (row_is_current(f->task, &f->s->view, type, value))
        return 0;
    session_unsupported(err, "using a variable whose row type was altered since it was assigned");
    return err_hint(
        err, "Assign the variable again after the change, or reference its fields individually.");
}

void stale_row_type_refresh(struct frame *f, struct slot *slot)
{
    const struct shape *now = slot->keeps_shape ? shape_of_type(f, slot->shape->type) : NULL;
    if (now && now != slot->shape)
        slot_declare_row(f, slot, now);
}
