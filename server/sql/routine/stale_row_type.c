/* stale_row_type.c: variables whose row type has got other fields while their routine runs.
 *
 * Stored rows are written anew then (../ddl/ddl_reshape.c), but not those in variables. A variable
 * takes the new fields with its next value; the one it has must not pass for a row of the type. */
#include "server/sql/routine/routine_int.h"
#include "server/sql/run/row_current.h"

int outdated_refuse(struct frame *f, uint32_t type, const struct datum *value, struct err *err)
{
    if (row_is_current(f->task, &f->s->view, type, value))
        return 0;
    session_unsupported(err, "using a variable whose row type was altered since it was assigned");
    return err_hint(err, "Assign the variable after the change, or name its fields one by one.");
}

void outdated_follow(struct frame *f, struct slot *slot)
{
    const struct shape *now = slot->keeps_shape ? shape_of_type(f, slot->shape->type) : NULL;
    if (now && now != slot->shape)
        slot_declare_row(f, slot, now);
}
