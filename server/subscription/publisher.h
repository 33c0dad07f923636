/* publisher.h: the commands that a subscription sends to its publisher. Their errors have the code
 * 08006, so that no caller takes one for a local conflict and retries. */
#ifndef CAIRN_SERVER_SUBSCRIPTION_PUBLISHER_H
#define CAIRN_SERVER_SUBSCRIPTION_PUBLISHER_H

#include "server/session/session.h"
#include "server/subscription/pgclient/pgclient.h"
#include "server/subscription/subscription.h"

struct publisher {
    struct task *task;
    struct pgclient client;
    struct arena arena; /* It holds the results. */
    struct subscription_names publications;
    int remote_code; /* The original code of the last error. */
};

/* The caller closes *p even after a failure. A zeroed struct can be closed too. */
int publisher_open(struct task *task, struct session *s, const struct cat_object *subscription,
                   struct publisher *p, struct err *err) MUST_CHECK;
void publisher_close(struct publisher *p);
/* Warns the session's client of the publications that do not exist. */
int publisher_check_publications(struct publisher *p, struct session *s,
                                 struct err *err) MUST_CHECK;
/* Returns the schema and the name of each table under whose name changes are published. */
int publisher_list_tables(struct publisher *p, struct pgclient_rows *tables,
                          struct err *err) MUST_CHECK;
int publisher_create_slot(struct publisher *p, const char *slot, struct err *err) MUST_CHECK;
/* Sets *lsn to the position before which a slot sends nothing. Fails with
 * object_not_in_prerequisite_state (55000) if the slot is missing or in use. */
int publisher_find_slot(struct publisher *p, const char *slot, uint64_t *lsn,
                        struct err *err) MUST_CHECK;
/* Waits until the slot is unused, and drops it. */
int publisher_drop_slot(struct publisher *p, const char *slot, struct err *err) MUST_CHECK;
/* Starts a COPY of the published rows and columns, as of a new snapshot at *lsn. Sets *oid to the
 * table's OID on the publisher. */
int publisher_start_copy(struct publisher *p, const char *schema, const char *name,
                         struct pgclient_rows *columns, uint64_t *lsn, uint64_t *oid,
                         struct err *err) MUST_CHECK;
int publisher_start_stream(struct publisher *p, const char *slot, uint64_t lsn, bool is_binary,
                           struct err *err) MUST_CHECK;
/* Acts as pgclient_read_copy. */
int publisher_read(struct publisher *p, struct buf_reader *data, bool *is_end,
                   struct err *err) MUST_CHECK;
/* Reports what has been applied, and what the slot may discard. It does not wait. */
int publisher_confirm(struct publisher *p, uint64_t applied_lsn, uint64_t confirmed_lsn,
                      bool is_reply_requested, struct err *err) MUST_CHECK;

#endif
