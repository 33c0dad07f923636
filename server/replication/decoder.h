/* decoder.h: passes the change sets of a slot to its output plugin, one record at a time. */
#ifndef CAIRN_SERVER_REPLICATION_DECODER_H
#define CAIRN_SERVER_REPLICATION_DECODER_H

#include "server/replication/plugin.h"
#include "server/replication/slot_owner.h"

struct decoder {
    struct plugin_context context;
    const struct plugin *plugin;
    struct slot *slot; /* The decoder adds to its statistics. */
    struct kv_journal_reader *reader;
    uint64_t start_lsn; /* Transactions that commit below it are skipped. */
    bool has_begun;
    struct arena record_arena;
};

/* Starts at the slot's confirmed position. Call decoder_close also after an error. */
int decoder_open(struct task *task, struct session *s, struct slot *slot,
                 const struct plugin_option *options, struct decoder *out,
                 struct err *err) MUST_CHECK;
void decoder_close(struct decoder *d);
/* Decodes the change set that d->reader has just found. The caller has set context.deliver. */
int decoder_run(struct task *task, struct decoder *d, struct err *err) MUST_CHECK;

#endif
