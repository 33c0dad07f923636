/* schema_model.h: schema changes and table locks as a finite state machine.
 *
 * A `struct state` describes a small cluster at one instant. It has two or three nodes, up to three
 * transactions, and a table T stored in two groups (or T in one group and a second table U in the
 * other). schema_moves() generates every state that one step can lead to, and search.c explores
 * them.
 *
 * The model is deliberately coarse. Each transaction writes one row per group, so a set of
 * transactions represents a table's rows. A commit of rows is one step, because txn_model.h checks
 * that protocol. A commit that changes a schema has separate steps for each Prepare, the decision,
 * and each group's apply. `flight` represents a message that was sent and has not arrived. A node's
 * leases are numbered by period, and all leaders learn of a lease's expiry at the same time.
 *
 * Table lock modes are PostgreSQL's, from 1 (ACCESS SHARE) to 8 (ACCESS EXCLUSIVE). In a set, mode
 * m is bit m - 1. A schema version is major * 16 + minor. A table rewrite increments the major
 * version, and a new index or constraint increments the minor version.
 *
 * Invariants:
 * 1. Every generated state is normalized, which means that bytes that can no longer be read are
 *    zero.
 * 2. Ghost fields are read only by the property checks, never by the protocol.
 */
#ifndef CAIRN_TESTS_MODEL_SCHEMA_MODEL_H
#define CAIRN_TESTS_MODEL_SCHEMA_MODEL_H

#include <stdint.h>

#include "tests/model/search.h"

enum { TXNS = 3, NODES = 3, GROUPS = 2, TABLES = 2 };

enum violation {
    FINE,
    LOST_ROW,
    INDEX_LACKS,
    LOST_CHANGE,
    LOCKS_OVERLAP,
    WRONG_SNAPSHOT,
    STALE_READ,
    OLD_CATALOG,
    NEEDLESS_ABORT,
    STUCK,
    VIOLATIONS
};

enum rule {
#define RULE(symbol, name, where, text) RULE_##symbol,
#include "tests/model/schema_rules.def"
#undef RULE
    RULES
};

enum phase { RUNNING, PREPARING, COMMITTED, ABORTED };

/* The encoding of a pending table lock ("mark") on a node. The low four bits are the requested
 * mode. */
enum {
    MARK_MODE = 0x0f,
    MARK_STATE = 0x30,
    MARK_WAITS = 0x10, /* Transactions that use the table block the lock request. */
    /* No transaction used the table in a conflicting mode, and none has started to since. */
    MARK_SOUND = 0x20,
    /* The lock request is from an earlier attempt or a late message, or was abandoned. */
    MARK_STALE = 0x30
};

struct txn {
    /* The current operation in the transaction's script (struct plan), and the step within that
     * operation. */
    uint8_t op, step;
    /* `victim` marks a deadlock victim. `told` is set once the client has received the result. */
    uint8_t phase, victim, told;
    uint8_t orphan; /* The node that ran the transaction has failed. */
    /* One plus the serial number of the node's lease at the time of the transaction's first lock.
     */
    uint8_t period;
    /* For each table, the transaction's lock modes of ROW EXCLUSIVE or below, which only its node
     * records. */
    uint8_t weak[TABLES];
    uint8_t version; /* The schema version that the current statement was planned with. */
    uint8_t flight;  /* A message of this transaction is in flight. */
    uint8_t sees;    /* The rows visible in the current statement's snapshot. */
    uint8_t wrote, wrote_version[GROUPS], epoch[GROUPS];
    /* The requested strong lock mode, and the set of nodes that no longer block the request. */
    uint8_t want, clear;
    uint8_t change; /* The letter of the operation that changed a table (see struct plan). */
    uint8_t copy[GROUPS], bulk;
    uint8_t base[TABLES], new_version[TABLES];
    uint8_t prepared, applied, published;
    uint8_t snapshot[GROUPS], snapshot_version;
    /* Only the property checks read these fields, except that the protocol also reads the strong
     * lock modes in `held`. */
    uint8_t held[TABLES], overlaps;
};

struct node {
    /* `period` is the serial number of the node's current lease. All leases with numbers below
     * `over` have expired. */
    uint8_t period, over;
    uint8_t cut; /* The node is paused or unreachable. */
    uint8_t knows[TABLES];
    uint8_t mark[TABLES][TXNS];
};

struct group {
    uint8_t epoch, version, rows, bulk;
    /* The transactions with row locks in this group. This set exists only in the leader's memory.
     */
    uint8_t writers;
    /* For each transaction, the table lock modes that are queued, and those granted in the Raft
     * log. */
    uint8_t closing[TXNS], gate[TXNS];
    /* The transactions whose table lock record in this group was created by a late message, so that
     * its identifying number differs from the one that the transaction received. */
    uint8_t renumbered;
};

struct state {
    struct txn t[TXNS];
    struct node n[NODES];
    struct group g[GROUPS];
    uint8_t catalog[TABLES]; /* The committed schema version of each table. */
    uint8_t object[TABLES];  /* The transactions whose changes the table's catalog row contains. */
    uint8_t object_lock[TABLES];
    /* The newest schema version that was acknowledged to a client. Only the property checks read
     * it. */
    uint8_t told_version[TABLES];
    uint8_t restarts, cuts, changes, quits, late;
    uint8_t violation;
};

/* The script of one transaction. `ops` consists of pairs of an operation letter and a digit:
 *
 *     r w q   read, write, or read with the earlier snapshot; the digit is the group
 *     e       write to a table outside the model
 *     s       take a snapshot
 *     L M     lock table T or U; the digit is the mode
 *     A I O   rewrite the table; build an index or check a constraint; change only the catalog
 *     W D F   concurrent index: create it empty; wait for old writers; backfill it
 *     U       roll these changes back to a savepoint
 */
struct plan {
    const char *ops;
    uint8_t node;
    bool repeatable;
};

/* Which aborts count as violations. STORMY allows all aborts, CALM_FOR_LOCKERS forbids aborting
 * transactions that take strong locks, and CALM forbids aborting any. The two CALM levels allow one
 * deadlock victim, and WITHOUT_VICTIM allows none. */
enum calm { STORMY, CALM_FOR_LOCKERS, CALM, WITHOUT_VICTIM };

struct scenario {
    const char *name, *about;
    struct plan plan[TXNS];
    /* How often each kind of fault may occur. A fault can occur at any step. */
    uint8_t restarts, cuts, changes, quits, late;
    bool two; /* If true, Raft group 1 stores a second table, U, instead of a part of table T. */
    enum calm calm;
    /* Leases are unreliable. Rows, indexes and strong locks must still be correct. */
    bool clocks_wrong;
    bool rows_only;  /* Conflicts with readers' locks are not checked. */
    bool slow;       /* If true, the quick `check` command skips this scenario. */
    uint32_t states; /* The expected number of reachable states with all rules enabled. */
};

/* A scenario, its enabled protocol rules, and values derived from its transactions' scripts. */
struct model {
    const struct scenario *scenario;
    bool on[RULES];
    int txns, nodes;
    uint8_t all_nodes, table_of[GROUPS], groups_of[TABLES];
    uint8_t strong[TXNS]; /* The last strong lock mode that each transaction's script requests. */
};

extern const struct scenario scenarios[];
extern const int scenario_count;

/* Initializes the model with all rules enabled, except for the lease rules if the scenario has
 * wrong clocks. */
void schema_init(struct model *model, const struct scenario *scenario);

/* Callbacks for struct machine (search.h). `model` is a struct model, and each state is a struct
 * state. */
void schema_start(const void *model, void *state);
void schema_moves(const void *model, const void *from, struct taker *taker);
/* Returns true if every transaction has ended and no table lock, pending lock, queue entry or row
 * lock remains. */
bool schema_is_at_rest(const void *model, const void *state);

extern const char *const schema_violations[VIOLATIONS];
/* Searches one scenario with the rules that schema_init() enables. */
void schema_search(const struct scenario *scenario, uint64_t states_max, bool live,
                   struct search_result *result);
/* Model-checks every pair from a fixed list of transaction scripts under each kind of fault. If
 * `only` is not NULL, checks only the pairs whose first script is `only`. Returns 0 if no violation
 * was found. */
int schema_sweep(const char *only);

#endif
