/* node.h: one node of the cluster, from its command line to its last byte.
 *
 * node_run is the main fiber (core 0):
 *
 *     directory and identity -> rpc -> certificates (node_security.h) -> placement (forming or
 *     finding the cluster) -> store -> kv -> catalog -> listeners; it sleeps until node_stop
 *
 * Down it goes from the outside in. Each step ends what could still come to use the next ones:
 *
 *     clients              no new ones, statements are cancelled, sessions end
 *     store_leave          others take over what this node leads, and are served until they have;
 *                          checkpoints save the next start work
 *     rpc_stop             no message comes or goes: what runs for other nodes is cancelled and
 *                          waited for, calls of our own fail
 *     catalog, kv,         our own fibers: none waits for an answer or an entry any more, and
 *     placement            nobody's request starts another
 *     store_close          background work on tablets, then tablets, log, files: nobody reads them
 *     the loop             memory; the cores end with their last fiber
 *
 * The SQL port is bound early, so that a port in use is found before anything is written, and
 * answers 57P03 until the catalog is loaded.
 *
 * Invariants
 * 1. `ready` is said once: after the catalog is loaded and every core listens.
 * 2. A node that fails to start says one line why, in config->fail, and ends with everything it
 * opened closed.
 *
 * Fails: another server on the directory, a directory of another cluster, an address in use, a full
 * disk: each with its own message.
 */
#ifndef CAIRN_SERVER_NODE_NODE_H
#define CAIRN_SERVER_NODE_NODE_H

#include "base/crypto/token.h"
#include "base/runtime/env_local.h"
#include "server/statement/statement.h"
#include "server/status/encryption.h"
#include "storage/placement/placement.h"

enum removal_action { REMOVAL_EXIT, REMOVAL_WAIT, REMOVAL_REJOIN }; /* See removal.h. */

struct node_config {
    const char *store;
    const char *sql, *rpc, *http; /* host:port; http NULL = none */
    const char *extra_sql;        /* NULL = none */
    const char *join;             /* NULL = alone */
    const char *region;           /* NULL = the recorded one, if any */
    const char *zone;             /* NULL = the recorded one, if any */
    /* The addresses that others connect to. NULL stands for the listening address. */
    const char *advertised_sql, *advertised_rpc, *advertised_http;
    /* The flags alone, and the options from all sources. If NULL, the settings are the defaults. */
    const struct options *command_line, *options;
    uint64_t memtable_bytes_max, block_cache_bytes, log_segment_bytes; /* 0 = default */
    uint32_t open_files_max; /* The table files that may stay open, or 0 for the default. */
    uint64_t spill_bytes;    /* struct kv_node_config; the simulator's alone */
    uint32_t data_groups; /* Of a new cluster, or 0 for the default. Only the simulator sets it. */
    struct encryption_config store_key;
    bool accept_loss;    /* store_config */
    const char *recover; /* the node does not serve, but does this and ends: quorum_recovery.h */
    uint64_t build;      /* struct rpc_version */
    uint32_t level;      /* likewise; 0 = the program's. The simulator plays older ones */
    uint64_t txn_faults; /* planted bugs, storage/txn/entry/txn_fault.h; the simulator's alone */
    enum removal_action on_removal;
    uint32_t shutdown_delay_s;
    /* See first_start.h and env_uv_shell.h. Both are NULL in the simulator. */
    const char *init_command;
    int (*run_command)(struct task *task, const char *line, const char *const *variables,
                       struct err *err);
    /* node_security.h. All zero: no TLS and no passwords. */
    const struct env_local *local;
    bool is_secure, is_demo;
    const struct token *token;
    const char *token_file, *join_secret_file;
    const char *certs, *names, *socket_dir;
    const struct proxy_list *proxies;          /* NULL if no peer uses the PROXY protocol. */
    void (*tell)(void *arg, const char *line); /* to whoever has started it */
    /* Called once each, from a fiber; arg is passed through. */
    void (*ready)(void *arg);
    void (*fail)(void *arg, const struct err *err);  /* it could not start */
    void (*fatal)(void *arg, const struct err *err); /* the log failed: the process must end now */
    void (*ended)(void *arg);
    void *arg;
};

struct node {
    struct node_config config;
    struct sql_node sql;
    struct env *env;
    struct runtime *runtime;
    struct rpc *rpc;
    struct exec_remote *fragments; /* runs fragments for others, and sends ours */
    struct store_dir *dir;         /* until store_open takes it */
    struct encryption *encryption;
    struct store_port *port;
    struct placement *placement;
    struct store *store;
    struct vector_cache *vector_cache;
    struct memory_watch *memory_watch;
    struct icu_watch *icu_watch;
    struct stamp_watch *stamp_watch;
    struct task *upgrade;
    struct task *txid_renewer;
    struct vector_watch *vector_watch;
    struct leader_workers *workers;
    struct task *prepared_watch, *encryption_watch;
    struct task *grower; /* maintenance.h; on the main fiber's core */
    bool is_growing;     /* it has not ended yet */
    struct task *task;   /* main fiber, while it sleeps */
    struct core_msg stop_msg;
    _Atomic bool runs; /* task and runtime are set: other threads may look */
    _Atomic bool stop_asked;
    _Atomic bool is_ready;
    _Atomic bool has_peers; /* The start may have to wait for other nodes. */
    bool kv_started, ddl_ready, failed;
    bool failed_for_good;        /* no later start will do better: the node has left its cluster */
    bool wants_restart;          /* The process should start again, to erase its store. */
    bool is_founder;             /* It is one of the nodes that formed the cluster. */
    bool behind;                 /* main fiber: upgrade_tablets was left to be asked again */
    struct listener **listeners; /* One for each core, and then core 0's for extra_sql. */
    struct listener *local_listener; /* the Unix socket; core 0's */
    struct task *local_acceptor;
    _Atomic uint32_t connection_count; /* The SQL connections that have been accepted. */
    _Atomic uint32_t moving_count;     /* Those that are on their way to another core. */
    char local_path[300];              /* The path of the Unix socket, or "". */
    struct backup_scheduler *backups;  /* NULL on a simulated machine. */
    struct node_security *security;
    struct node_settings *settings;
    const struct settings *applied; /* What node_apply_settings saw last. */
    struct http *http;
    struct buf report; /* of config.recover; the caller frees it */
};

/* The main fiber: task_fn of runtime_start. arg: a zeroed struct node with config and env set. */
void node_run(struct task *task, void *arg);
/* Reads the settings file again: for what can change while the node runs, and for sessions that
 * begin afterwards. A file with a fault changes nothing and is complained of in the log. From any
 * thread. */
void node_reload(struct node *node);
/* Tells the node's parts what node->sql.defaults says of them. On the main fiber's core. */
void node_apply_settings(struct node *node);
/* From any thread, any number of times, also before node_run has begun. */
void node_stop(struct node *node);

#endif
