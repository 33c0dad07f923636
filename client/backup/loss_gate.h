/* loss_gate.h: the gate for every command that would lose something, such as commits, replication
 * slots, prepared transactions, constraints or a standby's delay.
 *
 * Before its first change, a command adds all that it would lose, and then passes the gate:
 *
 *     struct loss_gate gate = {.is_accepted = ctl_argument(a, LOSS_GATE_OPTION)};
 *     loss_gate_add(&gate, "replication slot \"%s\"", name);
 *     if (loss_gate_pass(&gate, err))
 *         return err->code;
 *
 * The command's row in cairnctl_commands.c must list the option.
 */
#ifndef CAIRN_CLIENT_BACKUP_LOSS_GATE_H
#define CAIRN_CLIENT_BACKUP_LOSS_GATE_H

#include "base/buf.h"
#include "base/err.h"

#define LOSS_GATE_OPTION "--accept-loss"

/* The caller sets the first field, and zeroes the others. */
struct loss_gate {
    bool is_accepted;
    struct buf list; /* One line for each loss. */
};

/* Adds one loss. The text is a noun phrase without a period or a line break. */
void loss_gate_add(struct loss_gate *gate, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* Prints the losses to standard error, and empties the list. Unless there are none or they are
 * accepted, it fails with object_not_in_prerequisite_state (55000), for which cairnctl exits with
 * 5. The caller may add a detail that says how to avoid the loss. */
int loss_gate_pass(struct loss_gate *gate, struct err *err) MUST_CHECK;
/* Frees the list of a command that ends before it has passed the gate. */
void loss_gate_done(struct loss_gate *gate);

#endif
