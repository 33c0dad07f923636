/* encryption.h: manages a node's encryption keys, and the commands that act on the keys of all
 * nodes (encryption.md).
 *
 * Every node has its own keys and never shares them. A command sends one message to each node:
 *
 *     request   u8 enum encryption_verb, u8 dry run
 *     reply     u8 flags; u32 key, files, plain, older, unread; an error message, if any
 */
#ifndef CAIRN_SERVER_STATUS_ENCRYPTION_H
#define CAIRN_SERVER_STATUS_ENCRYPTION_H

#include "base/crypto/aead.h"
#include "server/session/session.h"
#include "storage/tablet/store_dir.h"

struct encryption;

struct encryption_config {
    /* Where to get the operator's keys, or NULL if the store is not encrypted. */
    const char *source;
    /* Reads the operator's keys from `source`. It is called in a worker job. If `source` is set,
     * the env must have a keyring (keyring_install). */
    int (*read)(const char *source, struct operator_keys *out, struct err *err);
    bool is_declined; /* The operator has chosen a store in plain text, with --store-key none. */
};

/* Opens the store's keys, or creates them. Call it before anything else in the store is read. This
 * function, encryption_serve and encryption_close run on core 0. */
int encryption_open(struct task *task, struct sql_node *node, const struct store_dir *dir,
                    const struct encryption_config *config, struct encryption **out,
                    struct err *err) MUST_CHECK;
/* Registers the RPC handler for encryption commands. Call it once the node's RPC layer exists. */
void encryption_serve(struct encryption *e);
/* Stops any re-encryption of the store that is in progress and frees `e`, which may be NULL. Call
 * it after RPC has stopped and before the store closes. */
void encryption_close(struct task *task, struct encryption *e);

/* What the operator has given a node with --store-key. */
enum encryption_choice {
    ENCRYPTION_CHOICE_UNKNOWN, /* The node does not answer. */
    ENCRYPTION_CHOICE_NONE,
    ENCRYPTION_CHOICE_PLAIN,
    ENCRYPTION_CHOICE_KEY,
};
enum encryption_choice encryption_ask_choice(struct task *task, struct sql_node *node, uint32_t to);

enum encryption_verb { ENCRYPTION_STATUS, ENCRYPTION_ROTATE, ENCRYPTION_REWRITE };

struct encryption_outcome {
    bool changed;
    /* For STATUS and REWRITE, true if every node has all its data encrypted with its newest key. */
    bool done;
    char text[200];
};
/* Runs an encryption command on all nodes. Appends "encryption":[...] with one element per node,
 * followed by a comma, to `json`. Fails with object_not_in_prerequisite_state (55000) if the
 * command is refused or fails on a node. */
int encryption_run_command(struct task *task, struct sql_node *node, enum encryption_verb verb,
                           bool dry_run, struct encryption_outcome *outcome, struct buf *json,
                           struct err *err) MUST_CHECK;

#endif
