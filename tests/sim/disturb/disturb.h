/* disturb.h: what the files of the disturbed SQL tests share. README.md describes the method.
 *
 * A step is one statement or query record of a test file. A pass runs the steps of a file in a
 * child process, which starts with a copy of an idle simulated cluster. The steps and the outcome
 * of a pass are in shared memory, so they survive a crash of the child.
 */
#ifndef CAIRN_TESTS_SIM_DISTURB_DISTURB_H
#define CAIRN_TESTS_SIM_DISTURB_DISTURB_H

#include "parser/parser.h"
#include "planner/catalog/catalog.h"
#include "tests/sim/cluster/cluster_world.h"
#include "tests/sql/slt_file.h"

enum { SESSIONS = 3, KINDS_MAX = 32, FORMS_MAX = 8, EXCERPT_BYTES = 1000, TABLE_NAME_BYTES = 270 };
/* No session uses this machine, so that its node may crash. */
enum { SPARE_MACHINE = 2 };
/* The disturbing session gives up a lock wait before a deadlock could fail the step. */
enum { RIVAL_PATIENCE_MS = 300 };

/* ---- scripts ---- */

enum aspect {
    ASPECT_ERROR,
    ASPECT_ROWS,
    ASPECT_NOTIFICATIONS,
    ASPECT_SESSION,
    ASPECT_DATA,
    ASPECT_COUNT
};

/* The places at which a disturbance can happen. */
enum point {
    POINT_REQUEST, /* A gateway is about to send a request, or to open a scan at its own replica. */
    POINT_SCAN,    /* A leader is about to open a scan. */
    POINT_COUNT
};

struct observation {
    uint64_t hashes[ASPECT_COUNT];
    char excerpts[ASPECT_COUNT][EXCERPT_BYTES];
    char sqlstate[6];
    char status; /* The transaction status after the step: I, T or E. */
    uint32_t point_counts[POINT_COUNT];
    uint64_t drawn_hash; /* A hash of the values that sequences have handed out. */
    uint32_t kept_draws; /* The calls of nextval that were not rolled back. */
    bool has_writes;
};

struct step {
    const struct slt_record *record;
    struct parse_result parsed; /* It is empty after a syntax error. */
    bool stays, has_ddl;
    bool is_audited;     /* The checks of cluster_audit.h follow it. */
    uint64_t exceptions; /* A bit for each exception that applies. */

    struct observation expected;
    char data_query[4000];     /* It reads the tables that were written up to this step. */
    uint32_t unstable_aspects; /* A bit for each aspect that differs between undisturbed passes. */
    bool was_disturbed;
};

struct script {
    const char *path;
    uint64_t seed; /* It combines the seed of the run with the name of the file. */
    bool is_repeatable_read;
    bool is_large;    /* The samples of --every omit it. */
    bool has_control; /* The control pass has run. */
    struct slt_file file;
    struct arena arena;
    struct step *steps;
    uint32_t step_count, skipped_count;
};

/* Reads a test file, and returns false if it cannot be opened. */
bool script_open(struct script *script, const char *path, uint64_t seed);
void script_close(struct script *script);
/* Returns zeroed memory that child processes share with their parent. */
void *script_share(size_t bytes);

/* ---- exceptions ---- */

/* Finds the exceptions of each step. It needs the results of the reference pass. */
void exception_mark(struct script *script);
/* Returns why the step is exempt from the named kind, form or aspect, or NULL if it is not. */
const char *exception_find(const struct step *step, const char *name);
/* Returns whether the step may fail with this SQLSTATE after a disturbance of the named kind. */
bool exception_allows(const struct step *step, const char *kind, const char *sqlstate);
/* Prints a line for each exception of the step. */
void exception_print(const struct script *script, const struct step *step);
/* Returns whether a list of words, which blanks or commas separate, contains `name`. */
bool exception_lists(const char *list, const char *name);

/* ---- passes ---- */

enum pass_mode {
    PASS_REFERENCE, /* It records what is expected. */
    PASS_CONTROL,   /* It finds what depends on the time, on OIDs or on random numbers. */
    PASS_DISTURBED,
};

enum pass_end { END_CRASH, END_COMPLETE, END_DIFFERENCE, END_ALLOWED_ERROR, END_SEQUENCE_GAP };

struct outcome {
    enum pass_end end;
    uint32_t step_index;
    uint32_t differing_aspects;
    struct observation seen;
    char history[4][400]; /* The latest disturbances and forms, oldest first. */
    uint64_t kind_counts[KINDS_MAX], form_counts[FORMS_MAX]; /* These add up over all passes. */
};

/* The request at which a disturbance happens. */
struct site {
    uint32_t group, gateway_machine;
    bool may_restart;               /* A concurrent commit could make this scan restart. */
    bool keeps_snapshot;            /* The transaction is not READ COMMITTED. */
    const struct cat_object *table; /* A reference to a committed table in use, or NULL. */
    char table_name[TABLE_NAME_BYTES];
};

struct client_session {
    struct sql_client sql;
    struct session *server;
};

struct pass {
    struct world *world;
    struct script *script;
    struct outcome *outcome;
    enum pass_mode mode;
    uint32_t round, first_line, last_line; /* Only steps in these lines are disturbed. */
    const char *only;                      /* The kinds and forms to use, or NULL for all. */
    bool is_verbose;

    struct client_session sessions[SESSIONS];
    struct client_session observer; /* It reads the committed data. */
    struct client_session *current;
    struct step *step;
    struct prng prng;         /* It starts again for each step. */
    bool is_in_step;          /* The step's own SQL is running. */
    bool is_alone;            /* The step is one statement outside a transaction block. */
    bool has_write_conflict;  /* Rows have changed since the snapshot, which allows 40001. */
    uint64_t written_tables;  /* The bits of the tables that must be read again. */
    uint32_t next_data_step;  /* Large tables are not read after each write. */
    uint32_t kinds_in_txn;    /* A bit for each kind that the open transaction has met. */
    const struct kind *armed; /* The disturbance that is still to happen in this step, or NULL. */
    uint32_t armed_index;     /* It happens at the first suitable point from this one on. */

    /* The rival is the session that disturbs. It may wait until the end of a transaction block. */
    struct client_session rival;
    const struct kind *rival_kind; /* It is NULL while the rival is idle. */
    struct site rival_site;
    struct core_msg rival_msg;
    bool is_holding; /* The disturbed request waits for the rival. */
};

/* Starts a cluster with the objects that passes need. Exits if that fails. */
struct world *pass_create_world(uint64_t seed, bool is_verbose);
/* Runs the pass in a child process, and fills pass->outcome. */
void pass_run(struct pass *pass);
/* Adds a line to the history of the pass. */
void pass_note(struct pass *pass, const char *fmt, ...) PRINTF_LIKE(2, 3);
void pass_sleep(struct task *task, uint64_t ns);

/* ---- observing ---- */

extern const char *const aspect_names[ASPECT_COUNT];

/* Sends SQL of any length, with the input of its COPY FROM STDIN unless `copy_data` is NULL.
 * Appends the server's messages to `transcript` unless that is NULL. */
void observe_run(struct task *task, struct sql_client *client, const char *sql,
                 const char *copy_data, struct buf *transcript);
/* Fills pass->outcome->seen after a step that has produced `transcript`. */
void observe_step(struct task *task, struct pass *pass, struct buf *transcript);
/* Returns the catalog as the session sees it. The caller releases its `catalog`. */
struct catalog_view observe_catalog(const struct session *session);
void observe_table_name(const struct catalog_view *view, const struct cat_object *table,
                        char name[TABLE_NAME_BYTES]);

/* ---- disturbances ---- */

/* A kind of disturbance. Each function may be NULL. */
struct kind {
    const char *name;
    uint32_t weight;
    enum point point;
    bool (*suits_step)(const struct step *step);
    bool (*suits_site)(const struct pass *pass, const struct site *site);
    void (*begin)(struct pass *pass);  /* It runs before the step. */
    void (*inject)(struct pass *pass); /* It runs at the site, and does not wait. */
    /* It runs in a fiber of the rival. The request waits for it, but only for a limited time. */
    void (*act)(struct task *task, struct pass *pass, const struct site *site);
    void (*end)(struct pass *pass); /* It runs after the step. */
};

extern const struct kind kinds[];
extern const uint32_t kind_count;

struct sender {
    const struct session *session;
    const struct kv_txn *txn;
    uint32_t machine;
};

/* Returns whether the transaction belongs to the running step, and then fills `out`. */
bool site_find_sender(const struct pass *pass, const struct kv_txn_id *id, struct sender *out);
/* Counts the point, and returns whether the step's disturbance has happened at it. */
bool site_reach(struct task *task, struct pass *pass, enum point point, const struct sender *sender,
                struct site site);

/* Makes the intercepted storage functions report to this pass. */
void intercept_start(struct pass *started);
/* Returns the client's transaction with this ID, or NULL. */
const struct kv_txn *intercept_find_txn(const struct kv_client *client, const struct kv_txn_id *id);
/* Returns whether the transaction's latest statement uses the table. */
bool intercept_is_named(const struct kv_txn *txn, storage_id table);
/* Returns the table's bit in the result of intercept_written_tables. Tables can share a bit. */
uint64_t intercept_table_bit(storage_id table);
uint64_t intercept_written_tables(const struct kv_txn *txn);
/* Returns the sequence number of the transaction's latest statement or savepoint. */
uint32_t intercept_seq(const struct kv_txn *txn);
void intercept_set_spill_bytes(struct kv *kv, uint64_t bytes);

/* Writes what the step has drawn from sequences to `seen`, and forgets it. */
void gapless_end_step(struct observation *seen);
/* Lets the step use the values again that the transaction has drawn since the savepoint. */
void gapless_roll_back(struct kv_txn_id txn, uint32_t savepoint);

/* ---- other forms of a write ---- */

struct rewritten {
    const char *sql, *copy_data;
    bool opens_block; /* The client must roll back after an error. */
};

extern const char form_setup[];
extern const uint32_t form_count;

const char *form_name(uint32_t form);
/* Puts one write of the current step into this form, or returns false if that is impossible. */
bool form_apply(struct pass *pass, uint32_t form, struct rewritten *out);

#endif
