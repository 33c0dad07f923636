/* forward_int.h: what the files that forward statements share. */
#ifndef CAIRN_SERVER_STATEMENT_FORWARD_INT_H
#define CAIRN_SERVER_STATEMENT_FORWARD_INT_H

#include "server/statement/forward_wire.h"
#include "storage/tablet/node_set.h"

#define FORWARD_SECOND UINT64_C(1000000000)
/* An origin stops using an idle channel well before the proxy closes it. */
#define FORWARD_CHANNEL_IDLE_NS (30 * FORWARD_SECOND)
#define FORWARD_PROXY_IDLE_NS (45 * FORWARD_SECOND)

struct forward_core {
    /* The state of this core as an origin. */
    struct intmap hints;      /* Maps the hash of a statement to its struct forward_hint. */
    struct intmap databases;  /* Maps the OID of a database to the groups of its tables. */
    uint64_t catalog_number;  /* Both maps are valid for this version of the node's catalog. */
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

/* Where a statement is sent. */
struct forward_target {
    node_id node;
    uint32_t group; /* The expected anchor group, which `node` leads. */
    bool is_distant;
    uint64_t hint_key;
};

/* What the origin learns from a statement that it has sent to a proxy. */
struct forward_answer {
    struct forward_done done; /* Its status is never FORWARD_UNKNOWN. */
    struct kv_usage usage;
};

/* Returns false if the statement should run on this node. Otherwise it sets *target. */
bool forward_choose(const struct session *s, const struct forward_run *run,
                    struct forward_target *target);
/* These two record a run on this node and a run in a proxy, for later choices. */
void forward_learn_here(const struct session *s, const struct forward_run *run,
                        uint32_t round_trips);
void forward_learn_there(const struct session *s, const struct forward_target *target,
                         const struct forward_answer *answer);
void forward_forget_hints(struct forward_core *core);

/* Runs the statement in a proxy. If the answer's status is final, the statement is over, and an
 * error is in *err. After any other status, nothing was committed or sent to the client. */
void forward_channel_run(struct task *task, struct session *s, const struct forward_run *run,
                         const struct forward_target *target, struct forward_answer *answer,
                         struct err *err);
void forward_channels_init(struct forward_core *core);
void forward_channels_close(struct task *task, struct forward_core *core);

/* Returns true if no proxy of the core is running a statement. Others are told to return theirs. */
bool forward_proxies_stop(struct forward_core *core);
/* Frees the oldest closed proxies until at most `count` are left. */
void forward_proxies_trim(struct forward_core *core, uint32_t count);
void forward_proxy_set_tag(struct session *s, const char *tag);
int forward_proxy_before_commit(struct task *task, struct session *s, struct err *err) MUST_CHECK;

/* Returns true if the statement's first notice would have been sent before the statement's end,
 * even if it had ended `saved_us` earlier. A proxy cannot do that. */
bool forward_has_late_notice(const struct session *s, uint64_t saved_us);

#endif
