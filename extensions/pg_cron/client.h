/* client.h: the sessions of the scheduler and of its jobs, which have no connection. */
#ifndef CAIRN_EXTENSIONS_PG_CRON_CLIENT_H
#define CAIRN_EXTENSIONS_PG_CRON_CLIENT_H

#include "server/session/session.h"

/* The limit of a command, and of every other text of a job. */
enum { CRON_TEXT_BYTES_MAX = 1 << 20 };

/* Where the jobs are stored. */
struct cron_home {
    char database[SETTING_TEXT_MAX];
    uint32_t extension_oid;
};

/* The rows of a query, whose columns must be texts. */
struct cron_rows {
    struct arena arena;
    struct buf cells;     /* The texts of one row after another. A null is an empty text. */
    size_t charged_bytes; /* What `cells` has charged to the account of the arena. */
};

struct cron_client {
    struct session_client client;
    struct cron_rows *rows; /* If it is NULL, rows are only counted. */
    uint64_t row_count;
    bool has_rows;
    char result[80];    /* The tag or the number of rows of the last statement. */
    struct err failure; /* Its code is 0 unless a statement has failed. */
};

void cron_client_init(struct cron_client *client);
void cron_rows_init(struct cron_rows *rows, struct mem_account *account);
void cron_rows_done(struct cron_rows *rows);

/* Returns the extension in the view's database if a superuser's session can trust the tables in
 * the schema cron, because they are the extension's own and belong to superusers. */
const struct cat_object *cron_find_extension(const struct catalog_view *view);
/* Creates a session in which the scheduler acts as the bootstrap superuser. */
int cron_client_open_own(struct task *task, struct sql_node *node, const char *database,
                         struct cron_client *client, struct session **out,
                         struct err *err) MUST_CHECK;
/* Runs one transaction in such a session, and frees `take_sql`. `rows` may be NULL. If the call
 * fails, the transaction may have committed nevertheless. A cancellation of `task` may be lost.
 * It fails with ERR_UNDEFINED_OBJECT if the extension is gone or cannot be trusted. */
int cron_client_query(struct task *task, struct sql_node *node, const struct cron_home *home,
                      struct buf *take_sql, struct cron_rows *rows, struct err *err) MUST_CHECK;
/* Appends `prefix`, and then `text` as a string constant or NULL. */
void cron_put_literal(struct buf *sql, const char *prefix, const char *text);
/* Returns whether a Boolean setting of the node is on. */
bool cron_setting_is_on(const struct sql_node *node, const char *name);
int64_t cron_setting_number(const struct sql_node *node, const char *name);

#endif
