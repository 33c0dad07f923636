/* loss_gate.c: lists what a command would lose, and refuses it unless the operator accepts that. */
#include "client/backup/loss_gate.h"

#include <stdio.h>

#include "client/backup/backup_text.h"

void loss_gate_add(struct loss_gate *gate, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    buf_put_text(&gate->list, "  - ");
    buf_vprintf(&gate->list, fmt, args);
    buf_put_u8(&gate->list, '\n');
    va_end(args);
}

int loss_gate_pass(struct loss_gate *gate, struct err *err)
{
    if (!gate->list.len)
        return 0;

    backup_progress_clear();
    fflush(stdout);
    fprintf(stderr, "%s:\n%s", gate->is_accepted ? "accepted as lost" : "this would lose",
            buf_text(&gate->list));
    loss_gate_done(gate);
    if (gate->is_accepted)
        return 0;

    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
            "the command was refused, because it would lose something");
    return err_hint(err, "Nothing was changed. Save what you need of the listed items, and then "
                         "repeat the command with " LOSS_GATE_OPTION ".");
}

void loss_gate_done(struct loss_gate *gate)
{
    buf_done(&gate->list);
    gate->list = (struct buf){0};
}
