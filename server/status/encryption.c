/* encryption.c: opens and rotates a node's keys, re-encrypts its store, and reports on all nodes.
 */
#include "server/status/encryption.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/crypto/keyring.h"
#include "base/json_writer.h"
#include "base/mem.h"
#include "server/monitor/history/journal.h"
#include "server/monitor/ledger.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_reencrypt.h"

enum { METHOD_ENCRYPTION = 190 };
enum { IS_ON = 1, IS_RENEWED = 2, IS_REWRITING = 4, HAS_CHANGED = 8, IS_DECLINED = 16 };
/* The RPC timeout. An external key command may take up to half of it. */
#define ANSWER_NS (UINT64_C(60) * 1000000000)
/* A backup waits no longer for a node that may just have failed. */
#define INQUIRY_NS (UINT64_C(5) * 1000000000)

struct encryption {
    struct sql_node *node;
    struct encryption_config config;
    struct keyring *ring; /* NULL if the store is not encrypted. */
    struct mutex writing; /* Held while the store's KEYS file is written. */
    struct task *rewriter;
    bool is_rewriting;
    /* The error of the last re-encryption of the store, kept until it has been reported. */
    struct err failure;
};

/* ---- the node's keys ---- */

struct reading {
    const struct encryption_config *config;
    struct operator_keys keys;
    struct err *err;
    int rc;
};

static void run_reading(struct task *task, void *arg)
{
    struct reading *r = arg;
    r->rc = r->config->read(r->config->source, &r->keys, r->err);
}

static int open_keys(struct task *task, struct encryption *e, const struct store_dir *dir,
                     struct err *err)
{
    struct reading r = {.config = &e->config, .err = err};
    bool exists;
    if (keyring_exists(task, dir->path, &exists, err))
        return err->code;
    if (!e->config.source && exists) {
        err_set(err, ERR_CONFIG_FILE_ERROR, "store \"%s\" is encrypted", dir->path);
        return err_hint(err,
                        "Specify its key with --store-key file:PATH or --store-key command:LINE.");
    }
    if (!e->config.source)
        return 0;
    e->ring = keyring_of(task->env);
    job_run(task, run_reading, &r);
    if (!r.rc)
        r.rc = keyring_open(task, e->ring, dir->path, &r.keys, !dir->has_identity, err);
    aead_wipe(&r.keys, sizeof r.keys);
    return r.rc;
}

int encryption_open(struct task *task, struct sql_node *node, const struct store_dir *dir,
                    const struct encryption_config *config, struct encryption **out,
                    struct err *err)
{
    struct encryption *e = mem_zalloc(1, sizeof *e);
    e->node = node;
    e->config = *config;
    node->is_plain_by_choice = config->is_declined;
    mutex_init(&e->writing);
    if (open_keys(task, e, dir, err)) {
        free(e);
        return err->code;
    }
    *out = e;
    return 0;
}

void encryption_close(struct task *task, struct encryption *e)
{
    if (e && e->is_rewriting)
        task_cancel(e->rewriter, ERR_ADMIN_SHUTDOWN, "the server is shutting down");
    if (e && e->rewriter)
        task_join(task, e->rewriter);
    free(e);
}

static int rotate(struct task *task, struct encryption *e, bool dry_run, struct err *err)
{
    struct reading r = {.config = &e->config, .err = err};
    mutex_lock_always(task, &e->writing);
    job_run(task, run_reading, &r);
    if (!r.rc && !dry_run)
        r.rc = keyring_rotate(task, e->ring, &r.keys, err);
    mutex_unlock(task, &e->writing);
    aead_wipe(&r.keys, sizeof r.keys);
    if (!r.rc && !dry_run)
        log_event(e->node->log, LOG_INFO, "key_rotated", LOG_U64("key", keyring_current(e->ring)));
    return r.rc;
}

static void run_rewrite(struct task *task, void *arg)
{
    struct encryption *e = arg;
    struct err err;
    uint32_t number = 0;
    int rc = 0;
    while (!rc && number != keyring_current(e->ring)) {
        number = keyring_current(e->ring);
        rc = store_reencrypt(task, e->node->store, number, &err);
        if (!rc)
            rc = ledger_save(task, e->node, &err);
        if (!rc)
            rc = journal_rewrite(task, e->node, &err);
        mutex_lock_always(task, &e->writing);
        if (!rc)
            rc = keyring_note_renewed(task, e->ring, number, &err);
        mutex_unlock(task, &e->writing);
    }
    if (rc) {
        e->failure = err;
        log_event(e->node->log, LOG_WARN, "rewrite_failed", LOG_ERR(&err));
    } else {
        log_event(e->node->log, LOG_INFO, "store_rewritten", LOG_U64("key", number));
    }
    e->is_rewriting = false;
}

/* ---- handling a command on this node ---- */

struct report {
    uint8_t flags;
    uint32_t key_number;
    struct store_file_keys keys;
};

static bool is_all_new(const struct report *r)
{
    return r->flags & IS_RENEWED && !r->keys.plain && !r->keys.older;
}

struct request {
    struct encryption *e;
    uint8_t verb;
    bool dry_run;
    struct report report;
    struct err failure;
};

static void begin_rewrite(struct task *task, struct request *q)
{
    struct encryption *e = q->e;
    q->failure = e->failure;
    err_clear(&e->failure);
    if (q->failure.code || e->is_rewriting || is_all_new(&q->report))
        return;
    q->report.flags |= HAS_CHANGED;
    if (q->dry_run)
        return;
    struct task *before = e->rewriter;
    e->is_rewriting = true;
    e->rewriter = task_spawn_joinable(task_core(task), TASK_BACKGROUND, "rewrite", run_rewrite, e);
    if (before)
        task_join(task, before);
}

static void run_request(struct task *task, void *arg)
{
    struct request *q = arg;
    struct encryption *e = q->e;
    struct report *r = &q->report;
    if (q->verb == ENCRYPTION_ROTATE && rotate(task, e, q->dry_run, &q->failure))
        return;
    r->key_number = keyring_current(e->ring);
    r->flags = IS_ON | (q->verb == ENCRYPTION_ROTATE ? HAS_CHANGED : 0) |
               (keyring_renewed(e->ring) == r->key_number ? IS_RENEWED : 0) |
               (e->is_rewriting ? IS_REWRITING : 0);
    if (!store_count_keys(task, e->node->store, &r->keys, &q->failure) &&
        q->verb == ENCRYPTION_REWRITE && !(r->flags & IS_REWRITING))
        begin_rewrite(task, q);
    r->flags |= e->is_rewriting ? IS_REWRITING : 0;
}

static int serve_command(struct task *task, void *ctx, const struct rpc_in *in, struct rpc_out *out,
                         struct err *err)
{
    struct encryption *e = ctx;
    if (!out || in->msg_len != 2 || in->msg[0] > ENCRYPTION_REWRITE)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "encryption key request is malformed");
    if (!atomic_load(&e->node->accepting))
        return err_set(err, ERR_CANNOT_CONNECT_NOW, "the node is not ready");
    struct request q = {.e = e, .verb = in->msg[0], .dry_run = in->msg[1]};
    if (e->ring)
        core_call(task, e->node->runtime->cores[0], TASK_BACKGROUND, run_request, &q);
    const struct store_file_keys *keys = &q.report.keys;
    const uint32_t numbers[] = {q.report.key_number, keys->files, keys->plain, keys->older,
                                keys->unread};
    buf_put_u8(&out->msg, q.report.flags | (e->config.is_declined ? IS_DECLINED : 0));
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        buf_put_le32(&out->msg, numbers[i]);
    if (q.failure.code)
        buf_put_text(&out->msg, q.failure.message);
    return 0;
}

void encryption_serve(struct encryption *e)
{
    rpc_handle(e->node->rpc, METHOD_ENCRYPTION, "encryption", serve_command, e);
}

/* ---- all nodes ---- */

struct tally {
    uint32_t nodes, silent, off, behind, changed;
};

/* Sends a command to one node and reads its report. An unreachable node is not an error, and only
 * sets *answered to false. */
static int ask(struct task *task, struct sql_node *node, uint32_t to, const uint8_t *msg,
               struct report *r, bool *answered, struct err *err)
{
    struct rpc_call call = {.to = to,
                            .method = METHOD_ENCRYPTION,
                            .cls = RPC_STATEMENT,
                            .msg = msg,
                            .msg_len = 2,
                            .timeout_ns = ANSWER_NS};
    struct rpc_reply reply;
    struct err lost;
    *answered =
        store_node_alive(node->store, to) && !rpc_call(task, node->rpc, &call, &reply, &lost);
    if (!*answered)
        return task_check(task, err);
    struct buf_reader in = buf_reader_of(reply.msg, reply.msg_len);
    uint32_t *const numbers[] = {&r->key_number, &r->keys.files, &r->keys.plain, &r->keys.older,
                                 &r->keys.unread};
    r->flags = buf_take_u8(&in);
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
        *numbers[i] = buf_take_le32(&in);
    int rc = !buf_reader_left(&in)
                 ? 0
                 : err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "node %u: %.*s", to,
                           (int)buf_reader_left(&in), (const char *)in.at);
    rpc_reply_done(&reply);
    return rc;
}

enum encryption_choice encryption_ask_choice(struct task *task, struct sql_node *node, uint32_t to)
{
    if (to == store_node_id(node->store) && keyring_of(node->env))
        return ENCRYPTION_CHOICE_KEY;
    if (to == store_node_id(node->store))
        return node->is_plain_by_choice ? ENCRYPTION_CHOICE_PLAIN : ENCRYPTION_CHOICE_NONE;

    const uint8_t msg[] = {ENCRYPTION_STATUS, true};
    struct rpc_call call = {.to = to,
                            .method = METHOD_ENCRYPTION,
                            .cls = RPC_STATEMENT,
                            .msg = msg,
                            .msg_len = sizeof msg,
                            .timeout_ns = INQUIRY_NS};
    struct rpc_reply reply;
    struct err lost;
    if (!store_node_alive(node->store, to) || rpc_call(task, node->rpc, &call, &reply, &lost))
        return ENCRYPTION_CHOICE_UNKNOWN;

    struct buf_reader in = buf_reader_of(reply.msg, reply.msg_len);
    uint8_t flags = buf_take_u8(&in);
    rpc_reply_done(&reply);
    if (flags & IS_ON)
        return ENCRYPTION_CHOICE_KEY;
    return flags & IS_DECLINED ? ENCRYPTION_CHOICE_PLAIN : ENCRYPTION_CHOICE_NONE;
}

static const char *truth(bool value)
{
    return value ? "true" : "false";
}

static int ask_all(struct task *task, struct sql_node *node, enum encryption_verb verb,
                   bool dry_run, struct tally *t, struct buf *json, struct err *err)
{
    const uint8_t msg[] = {(uint8_t)verb, dry_run};
    *t = (struct tally){0};
    for (uint32_t id = 0; (id = node_set_next(store_nodes(node->store), id)); t->nodes++) {
        struct report r = {0};
        bool answered;
        if (ask(task, node, id, msg, &r, &answered, err))
            return err->code;
        t->silent += !answered;
        t->off += answered && !(r.flags & IS_ON);
        t->behind += r.flags & IS_ON && !is_all_new(&r);
        t->changed += (r.flags & HAS_CHANGED) != 0;
        json_printf(json,
                    "%s{\"id\":%u,\"answered\":%s,\"on\":%s,\"key\":%u,\"files\":%u,\"plain\":%u,"
                    "\"older\":%u,\"unread\":%u,\"log_renewed\":%s,\"rewriting\":%s}",
                    t->nodes ? "," : "", id, truth(answered), truth(r.flags & IS_ON), r.key_number,
                    r.keys.files, r.keys.plain, r.keys.older, r.keys.unread,
                    truth(r.flags & IS_RENEWED), truth(r.flags & IS_REWRITING));
    }
    return 0;
}

/* Fails if no node uses encryption, or if a rotation cannot reach every node. An operator who
 * removes the old key after a rotation must be sure that no node still needs it. */
static int check_all_ready(const struct tally *t, enum encryption_verb verb, struct err *err)
{
    if (t->silent && verb == ENCRYPTION_ROTATE)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "%u of %u nodes did not answer and may still need their current key",
                       t->silent, t->nodes);
    if (verb == ENCRYPTION_STATUS || t->off < t->nodes)
        return 0;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "no node encrypts its store");
    return err_hint(err, "Restart the nodes with --store-key, one at a time.");
}

static void put_text(const struct tally *t, enum encryption_verb verb,
                     struct encryption_outcome *outcome)
{
    uint32_t n = t->nodes;
    const char *state = "have all data encrypted with their newest key";
    if (verb == ENCRYPTION_ROTATE) {
        n = t->changed;
        state = "encrypt new data with a new key; to re-encrypt older data, run: cairnctl "
                "encryption rewrite";
    } else if (t->behind) {
        n = t->behind;
        state = verb == ENCRYPTION_REWRITE ? "are rewriting their stores"
                                           : "have data that is unencrypted or has an older key; "
                                             "run: cairnctl encryption rewrite";
    } else if (t->off || t->silent) {
        n = t->off ? t->off : t->silent;
        state = t->off ? "are not encrypted: start them with --store-key" : "did not answer";
    }
    snprintf(outcome->text, sizeof outcome->text, "%u of %u nodes %s", n, t->nodes, state);
}

int encryption_run_command(struct task *task, struct sql_node *node, enum encryption_verb verb,
                           bool dry_run, struct encryption_outcome *outcome, struct buf *json,
                           struct err *err)
{
    struct tally t;
    buf_put_text(json, "\"encryption\":[");
    size_t start = json->len;
    /* Do a dry run first, so that a rotation is refused before any node has changed its key. */
    for (int turn = 0; turn < (dry_run || verb == ENCRYPTION_STATUS ? 1 : 2); turn++) {
        json->len = start;
        if (ask_all(task, node, verb, turn == 0, &t, json, err) || check_all_ready(&t, verb, err))
            return err->code;
    }
    buf_put_text(json, "],");
    outcome->changed = t.changed;
    outcome->done = verb == ENCRYPTION_ROTATE ||
                    (!t.behind && !t.silent && (!t.off || verb == ENCRYPTION_REWRITE));
    put_text(&t, verb, outcome);
    return 0;
}
