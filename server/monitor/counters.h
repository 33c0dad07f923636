/* counters.h: the cumulative statistics of one core.
 *
 * A session counts on its own core, without locks or atomics. A pointer to a record is valid until
 * the fiber yields or gets another record of the same kind.
 *
 * Memory is bounded in three ways. Rarely used statements are evicted. Their examples have a limit
 * of their own, and never displace a statement. The records of dropped tables, indexes and
 * databases are removed whenever the number of such records has doubled. */
#ifndef CAIRN_SERVER_MONITOR_COUNTERS_H
#define CAIRN_SERVER_MONITOR_COUNTERS_H

#include "server/monitor/record.h"
#include "server/session/session.h"

struct counters {
    struct record_set statements; /* A record's tag is its usage count for the clock algorithm. */
    struct record_set relations;  /* A record's tag is the process ID of its first user. */
    struct record_set databases;
    size_t relations_kept, databases_kept; /* The counts after the last sweep. */
    uint64_t evictions;
    uint64_t example_bytes; /* The part of statements.size_bytes that the examples take. */
    double at_reset[NODE_VALUE_COUNT]; /* The values of RECORD_NODE at their last reset. */
    /* The last result of counters_get_database. Code that removes the record must clear this. */
    struct stat_record *last_database;
};

struct counters *counters_create(void);
void counters_destroy(struct counters *counters);

/* These functions find a record on the session's core, or add it. */
struct stat_record *counters_get_statement(struct session *s, struct record_key key);
struct stat_record *counters_get_relation(struct session *s, uint32_t table_oid,
                                          uint32_t index_oid);
struct stat_record *counters_get_database(struct session *s);

/* Returns whether a statement may get the example with this index. Half of the room is reserved for
 * first examples, so that as many statements as possible have one. */
bool counters_may_add_example(const struct session *s, uint32_t index);
/* Replaces an example of a statement on the session's core by a copy of `example`. */
void counters_set_example(struct session *s, struct stat_record *statement, uint32_t index,
                          const struct buf *example);
/* Recomputes example_bytes. A caller that has removed statements must call it. */
void counters_measure_examples(struct counters *counters);

void counters_add_session(struct session *s);
void counters_end_session(struct session *s);
void counters_end_transaction(struct session *s, bool is_committed);
/* Adds the core's open sessions and their time so far to the database records of `out`. */
void counters_list_backends(const struct sql_core *core, struct record_set *out);
/* Reads the core's share of RECORD_NODE since the node started. Core 0 reports for the store. */
void counters_read_node(struct core *core, double values[NODE_VALUE_COUNT]);
/* Adds the running core's share of a struct record_set that the node had before it restarted. */
void counters_restore(struct task *task, void *records);
/* Implements exec_env.count_searches for a session. */
void counters_add_searches(void *session, uint32_t table_oid, uint64_t storage, uint32_t searches,
                           uint32_t rows);

#endif
