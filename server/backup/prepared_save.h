/* prepared_save.h: keeps an image of each prepared transaction (restore/prepared_image.h).
 *
 *     prepare ──> store the image ──> acknowledge        commit or roll back + delete the image
 *
 * Invariant: at every timestamp, the images are those of transactions that are prepared then, and
 * include all whose PREPARE TRANSACTION has been acknowledged (transactions.md, K7 and K8). A
 * backup therefore has either a transaction's image or its outcome.
 *
 * backup.h declares the functions that run the statements.
 */
#ifndef CAIRN_SERVER_BACKUP_PREPARED_SAVE_H
#define CAIRN_SERVER_BACKUP_PREPARED_SAVE_H

#include "server/session/session.h"

/* Stores the images that are missing because a PREPARE TRANSACTION was interrupted, or ran before
 * BACKUP_PREPARED_LEVEL. It does nothing below that level. With `skips_unavailable`, it leaves out
 * the transactions that have rows in an unavailable group. */
int prepared_save_missing(struct task *task, struct sql_node *node, bool skips_unavailable,
                          struct err *err) MUST_CHECK;

#endif
