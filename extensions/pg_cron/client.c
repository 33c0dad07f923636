/* client.c: stands in for the client of a session, and keeps the result of its query. */
#include "extensions/pg_cron/client.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/mem.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/extension_member.h"
#include "planner/catalog/role.h"
#include "server/catalog/node_catalog.h"
#include "server/statement/statement.h"

static struct cron_client *get_client(struct session_client *c)
{
    return container_of(c, struct cron_client, client);
}

static void take_shape(struct session_client *c, const struct result_shape *shape)
{
    get_client(c)->has_rows = true;
}

static void keep_text(struct cron_rows *rows, const struct datum *value)
{
    const struct bytes_view *bytes = &value->u.bytes;
    const char *text =
        value->null ? "" : arena_strndup(&rows->arena, (const char *)view_data(bytes), bytes->len);
    buf_put(&rows->cells, (const void *)&text, sizeof text);
}

static int take_rows(struct task *task, struct session_client *c, const struct type_env *env,
                     const struct result_shape *shape, struct batch *batch, struct err *err)
{
    struct cron_rows *rows = get_client(c)->rows;
    get_client(c)->row_count += batch_count(batch);
    if (!rows)
        return 0;
    struct datum *values = arena_array(batch->arena, struct datum, batch->n_cols);
    for (uint32_t k = 0; k < batch->n_cols; k++)
        vec_flatten(&batch->cols[k], batch->sel, batch->n_sel, batch->arena);
    for (uint32_t i = 0; i < batch_count(batch); i++) {
        for (uint32_t k = 0; k < batch->n_cols; k++) {
            values[k] = vec_datum(&batch->cols[k], batch_row(batch, i));
            keep_text(rows, &values[k]);
        }
    }

    mem_charge_always(rows->arena.account, rows->cells.cap - rows->charged_bytes);
    rows->charged_bytes = rows->cells.cap;
    return mem_check(rows->arena.account, err);
}

static void take_tag(struct session_client *c, const char *tag)
{
    struct cron_client *client = get_client(c);
    if (client->has_rows)
        (void)snprintf(client->result, sizeof client->result, "%" PRIu64 " row%s",
                       client->row_count, client->row_count == 1 ? "" : "s");
    else
        (void)snprintf(client->result, sizeof client->result, "%s", tag);
    client->has_rows = false;
    client->row_count = 0;
}

static void take_error(struct session_client *c, const struct err *err, const char *severity)
{
    if (strcmp(severity, "ERROR") == 0 || strcmp(severity, "FATAL") == 0)
        get_client(c)->failure = *err;
}

/* A mark is taken only between results. */
static uint64_t mark_output(struct session_client *c)
{
    return get_client(c)->rows ? get_client(c)->rows->cells.len : 0;
}

static bool rewind_output(struct session_client *c, uint64_t mark)
{
    struct cron_client *client = get_client(c);
    client->row_count = 0;
    if (client->rows)
        client->rows->cells.len = mark;
    return true;
}

static int refuse_copy(struct err *err)
{
    return session_unsupported(err, "COPY with STDIN or STDOUT in a scheduled job");
}

static int begin_copy_in(struct task *task, struct session_client *c, enum copy_format format,
                         uint32_t column_count, struct err *err)
{
    return refuse_copy(err);
}

static int begin_copy_out(struct session_client *c, enum copy_format format, uint32_t column_count)
{
    return 0;
}

static int copy_out(struct task *task, struct session_client *c, const void *data, size_t len,
                    struct err *err)
{
    return refuse_copy(err);
}

static void ignore_parameter(struct session_client *c, const char *name, const char *value)
{
}

static void ignore_event(struct session_client *c)
{
}

void cron_client_init(struct cron_client *client)
{
    static const struct session_client_ops ops = {.needs_typed_rows = true,
                                                  .describe = take_shape,
                                                  .rows = take_rows,
                                                  .complete = take_tag,
                                                  .empty = ignore_event,
                                                  .error = take_error,
                                                  .parameter = ignore_parameter,
                                                  .mark = mark_output,
                                                  .rewind = rewind_output,
                                                  .copy_out_begin = begin_copy_out,
                                                  .copy_out = copy_out,
                                                  .copy_out_end = ignore_event,
                                                  .copy_in_begin = begin_copy_in,
                                                  .terminate = ignore_event};
    *client = (struct cron_client){.client = {&ops}};
}

void cron_rows_init(struct cron_rows *rows, struct mem_account *account)
{
    *rows = (struct cron_rows){0};
    arena_init(&rows->arena, account);
}

void cron_rows_done(struct cron_rows *rows)
{
    mem_release(rows->arena.account, rows->charged_bytes);
    buf_done(&rows->cells);
    arena_done(&rows->arena);
}

const struct cat_object *cron_find_extension(const struct catalog_view *view)
{
    static const char *const tables[] = {"job", "job_run_details", "job_state"};
    const struct cat_object *extension = catalog_extension_named(view, "pg_cron");
    uint32_t schema = extension ? catalog_view_namespace(view, "cron") : 0;
    if (!schema || extension_of_member(view, schema) != extension)
        return NULL;
    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++) {
        const struct cat_object *table =
            catalog_view_named(view, CLASS_RELATION, schema, tables[i]);
        if (!table || !role_is_superuser(view, table->owner))
            return NULL;
    }
    return extension;
}

int cron_client_open_own(struct task *task, struct sql_node *node, const char *database,
                         struct cron_client *client, struct session **out, struct err *err)
{
    /* The short timeouts make this session the victim of a deadlock with a client, whichever began
     * to wait first. A replica fires only the triggers that a table's owner has enabled for it, and
     * so not those of a role that merely has the privilege TRIGGER. */
    static const char *const options[] = {"statement_timeout",
                                          "10s",
                                          "lock_timeout",
                                          "200ms",
                                          "deadlock_timeout",
                                          "1ms",
                                          "application_name",
                                          "pg_cron scheduler",
                                          "log_statement",
                                          "none",
                                          "session_replication_role",
                                          "replica"};
    uint64_t number = 0;
    struct catalog *catalog = node_catalog_get(node->catalog, &number);
    const struct cat_object *role = catalog_find(catalog, OID_ROLE_CAIRN);
    struct session_start start = {.client = &client->client,
                                  .user = role ? role->name : "",
                                  .database = database,
                                  .client_address = "",
                                  .n_options = sizeof options / sizeof *options,
                                  .options = options,
                                  .is_internal = true};
    cron_client_init(client);
    int rc = session_create(task, node, &start, out, err);
    catalog_unref(catalog);
    return rc;
}

static int get_failure(const struct cron_client *client, struct err *err)
{
    if (client->failure.code)
        *err = client->failure;
    return (int)client->failure.code;
}

/* After DROP EXTENSION, any user may create tables of the same names. The lock keeps the extension
 * from being dropped between this check and the end of the transaction. */
static int begin_at_home(struct task *task, struct session *s, const struct cron_home *home,
                         const struct cron_client *client, struct err *err)
{
    static const char begin[] = "BEGIN; LOCK cron.job_state IN ACCESS SHARE MODE";
    session_query(task, s, begin, strlen(begin));
    const struct cat_object *extension = cron_find_extension(&s->view);
    if (!extension || extension->oid != home->extension_oid)
        return err_set(err, ERR_UNDEFINED_OBJECT,
                       "extension pg_cron was dropped, or its tables do not belong to a superuser");
    return get_failure(client, err);
}

int cron_client_query(struct task *task, struct sql_node *node, const struct cron_home *home,
                      struct buf *take_sql, struct cron_rows *rows, struct err *err)
{
    struct cron_client client;
    struct session *s = NULL;
    int rc = cron_client_open_own(task, node, home->database, &client, &s, err);
    if (!rc)
        rc = begin_at_home(task, s, home, &client, err);
    if (!rc) {
        client.rows = rows;
        buf_put_text(take_sql, "; COMMIT");
        session_query(task, s, buf_text(take_sql), take_sql->len);
        rc = get_failure(&client, err);
    }
    if (s)
        session_destroy(task, s);
    buf_done(take_sql);
    return rc;
}

void cron_put_literal(struct buf *sql, const char *prefix, const char *text)
{
    buf_put_text(sql, prefix);
    buf_put_text(sql, text ? "E'" : "NULL");
    for (const char *c = text; c && *c; c++) {
        buf_put(sql, c, *c == '\'' || *c == '\\');
        buf_put(sql, c, 1);
    }
    buf_put_text(sql, text ? "'" : "");
}

bool cron_setting_is_on(const struct sql_node *node, const char *name)
{
    char value[SETTING_TEXT_MAX];
    return session_settings_plain(node->defaults, name, value, sizeof value) &&
           strcmp(value, "on") == 0;
}

int64_t cron_setting_number(const struct sql_node *node, const char *name)
{
    char value[SETTING_TEXT_MAX] = "";
    (void)session_settings_plain(node->defaults, name, value, sizeof value);
    return strtoll(value, NULL, 10);
}
