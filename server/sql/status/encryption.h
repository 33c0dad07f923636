/* encryption.h: a node's keys, and the orders about those of all nodes (encryption.md).
 *
 * Every node has keys of its own and tells nobody of them. An order is one message to each:
 *
 *     request   u8 enum encryption_verb, u8 dry run
 *     answer    u8 flags; u32 key, files, plain, older, unread; the text of a failure, if any
 */
#ifndef CAIRN_SERVER_SQL_STATUS_ENCRYPTION_H
#define CAIRN_SERVER_SQL_STATUS_ENCRYPTION_H

#include "base/crypto/aead.h"
#include "server/sql/session/session.h"
#include "storage/tablet/store_dir.h"

struct encryption;

struct encryption_config {
    const char *source; /* of the operator's keys; NULL: the store is not encrypted */
    /* Called in a job. With a source the env has a keyring (keyring_install). */
    int (*read)(const char *source, struct operator_keys *out, struct err *err);
};

/* These on core 0. Opens the store's keys, or makes them, before anything else in it is read. */
int encryption_open(struct task *task, struct sql_node *node, const struct store_dir *dir,
                    const struct encryption_config *config, struct encryption **out,
                    struct err *err) MUST_CHECK;
/* Once the node has its rpc. */
void encryption_serve(struct encryption *e);
/* After the rpc has stopped, before the store closes. NULL is fine. */
void encryption_close(struct task *task, struct encryption *e);

enum encryption_verb { ENCRYPTION_STATUS, ENCRYPTION_ROTATE, ENCRYPTION_REWRITE };

struct encryption_outcome {
    bool changed;
    bool done; /* STATUS, REWRITE: every node has all under its newest key */
    char text[200];
};
/* Appends "encryption":[...], a member a node, and a comma. 55000: refused, or a node failed. */
int encryption_order(struct task *task, struct sql_node *node, enum encryption_verb verb,
                     bool dry_run, struct encryption_outcome *outcome, struct buf *json,
                     struct err *err) MUST_CHECK;

#endif
