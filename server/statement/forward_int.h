/* forward_int.h: what the files that forward statements share. */
#ifndef CAIRN_SERVER_STATEMENT_FORWARD_INT_H
#define CAIRN_SERVER_STATEMENT_FORWARD_INT_H

#include "server/statement/forward_wire.h"
#include "server/statement/handoff.h"
#include "storage/tablet/node_set.h"

#define FORWARD_SECOND UINT64_C(1000000000)
/* An origin stops using an idle channel well before the proxy closes it. */
#define FORWARD_CHANNEL_IDLE_NS (30 * FORWARD_SECOND)
#define FORWARD_PROXY_IDLE_NS (45 * FORWARD_SECOND)

enum { HANDOFF_RESULTS_MAX = 256 };

/* What a core keeps for handoffs (handoff_choice.c). */
struct handoff_core {
    struct intmap hints;     /* Maps the hash of a statement to its struct handoff_hint. */
    struct intmap databases; /* Maps the OID of a database to its struct group_list. */
    uint64_t catalog_number; /* Both maps are valid for this version of the node's catalog. */
    mono_ns checked_until;   /* has_distant_node is computed again after this time. */
    bool has_distant_node;
    uint32_t proxy_count, next_result;
    struct handoff_result results[HANDOFF_RESULTS_MAX]; /* Those of closed proxies. */
};
void handoff_core_init(struct handoff_core *core);
void handoff_core_done(struct handoff_core *core);
/* Returns true if `node` is in another region, and this node's region leads a table of the
 * session's database. */
bool handoff_is_out_of_region(const struct session *s, node_id node);

struct forward_core {
    struct handoff_core handoff;

    /* The state of this core as an origin. */
    struct intmap hints;      /* Maps the hash of a statement to its struct forward_hint. */
    uint64_t catalog_number;  /* The hints are valid for this version of the node's catalog. */
    mono_ns hints_used_until; /* After this time no hint is looked up until one is updated. */
    struct list channels;     /* The idle channels, most recently used first. */
    struct core_timer sweep_timer;
    mono_ns declined_until[NODE_SET_MAX + 1];

    /* The state of this core as a leader. */
    struct list proxies;
    uint32_t n_proxies;
    struct list closed_proxies; /* Their origins may still ask for a result. The oldest is first. */
    uint32_t n_closed_proxies;
    struct buf retired_slots; /* The outcome slots of closed proxies, oldest first. */
    mono_ns sampled_ns;       /* When the core's load was last measured. */
    uint64_t sampled_busy_ns;
    bool is_saturated;
};

/* Hashes the text without its numbers and quoted strings. Two different statements may get the same
 * key, because a hint affects only where a statement is tried first. */
uint64_t forward_hash_text(const struct session *s, const char *text, size_t len);
/* Returns the node that leads the group, or 0 if it is unknown. */
node_id forward_leader_of(const struct session *s, uint32_t group);
/* Returns true if `leader` is another node, which can and will run a proxy. */
bool forward_accepts_statements(const struct session *s, node_id leader);
/* The leader does not count a proxy's requests, so that leaders still follow their clients. */
void forward_count_requests(struct session *s, const struct kv_usage *usage);

/* What the origin learns from a statement that it has sent to a proxy. */
struct forward_answer {
    struct forward_done done; /* Its status is never FORWARD_UNKNOWN. */
    struct kv_usage usage;
};

/* Runs the statement in a proxy on `leader`. `group` is its expected anchor group. If the status is
 * FORWARD_COMMITTED or FORWARD_FAILED, the statement is over, and an error is in *err. After any
 * other status, nothing was committed or sent to the client. */
void forward_channel_run(struct task *task, struct session *s, const struct forward_run *run,
                         node_id leader, uint32_t group, struct forward_answer *answer,
                         struct err *err);
void forward_channels_init(struct forward_core *core);
void forward_channels_close(struct task *task, struct forward_core *core);

/* Returns true if no proxy of the core is running a statement. Others are told to return theirs. */
bool forward_proxies_stop(struct forward_core *core);
/* Frees the oldest closed proxies until at most `count` are left. */
void forward_proxies_trim(struct forward_core *core, uint32_t count);
void forward_proxy_set_tag(struct session *s, const char *tag);
int forward_proxy_before_commit(struct task *task, struct session *s, struct err *err) MUST_CHECK;

/* Returns true if the statement's first notice would have been sent before the statement's end. A
 * proxy cannot do that. */
bool forward_has_late_notice(const struct session *s);

#endif
