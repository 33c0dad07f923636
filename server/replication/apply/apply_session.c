/* apply_session.c: stands in for the client of a subscription's session. */
#include "server/replication/apply/apply_session.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/config/tool_session.h"
#include "base/logical/pgoutput.h"
#include "base/mem.h"
#include "server/catalog/node_catalog.h"
#include "server/session/run_as_owner.h"
#include "server/session/session_admission.h"
#include "server/statement/statement.h"
#include "types/change/change.h"

static struct apply_session *get_session(struct session_client *c)
{
    return container_of(c, struct apply_session, client);
}

static void ignore_shape(struct session_client *c, const struct result_shape *shape)
{
}

static void ignore_parameter(struct session_client *c, const char *name, const char *value)
{
}

static const char *copy_text(const struct datum *value, struct arena *arena)
{
    const struct bytes_view *text = &value->u.bytes;
    return value->null ? "" : arena_strndup(arena, (const char *)view_data(text), text->len);
}

static int take_rows(struct task *task, struct session_client *c, const struct type_env *env,
                     const struct result_shape *shape, struct batch *batch, struct err *err)
{
    struct apply_session *a = get_session(c);
    if (bug_if(!a->rows, err))
        return err->code;
    struct datum *values = arena_array(batch->arena, struct datum, batch->n_cols);
    for (uint32_t k = 0; k < batch->n_cols; k++)
        vec_flatten(&batch->cols[k], batch->sel, batch->n_sel, batch->arena);
    for (uint32_t i = 0; i < batch_count(batch); i++) {
        const char **row = pgclient_add_row(a->rows, batch->n_cols, a->rows_arena);
        for (uint32_t k = 0; k < batch->n_cols; k++) {
            values[k] = vec_datum(&batch->cols[k], batch_row(batch, i));
            row[k] = copy_text(&values[k], a->rows_arena);
        }
    }
    return 0;
}

static void take_tag(struct session_client *c, const char *tag)
{
    const char *count = strrchr(tag, ' ');
    get_session(c)->row_count = count ? strtoll(count, NULL, 10) : 0;
}

static void take_error(struct session_client *c, const struct err *err, const char *severity)
{
    if (strcmp(severity, "ERROR") == 0 || strcmp(severity, "FATAL") == 0)
        get_session(c)->failure = *err;
}

static uint64_t mark_output(struct session_client *c)
{
    return get_session(c)->rows ? get_session(c)->rows->count : 0;
}

static bool rewind_output(struct session_client *c, uint64_t mark)
{
    struct apply_session *a = get_session(c);
    if (a->rows)
        a->rows->count = (uint32_t)mark;
    return !a->has_copy_begun;
}

static int begin_copy(struct task *task, struct session_client *c, enum copy_format format,
                      uint32_t column_count, struct err *err)
{
    if (bug_if(get_session(c)->has_copy_begun, err))
        return err->code;
    get_session(c)->has_copy_begun = true;
    return 0;
}

static int read_copy(struct task *task, struct session_client *c, struct buf *out, bool *is_end,
                     struct err *err)
{
    struct apply_session *a = get_session(c);
    struct buf_reader data;
    *is_end = a->has_copy_ended;
    a->publisher.task = task;
    while (!a->has_copy_ended) {
        if (publisher_read(&a->publisher, &data, &a->has_copy_ended, err))
            return err->code;
        if (!a->has_copy_ended)
            buf_put(out, data.at, buf_reader_left(&data));
        if (!pgclient_has_message(&a->publisher.client))
            break;
    }
    return 0;
}

static void terminate(struct session_client *c)
{
    get_session(c)->is_stopping = true;
    task_cancel(get_session(c)->task, ERR_ADMIN_SHUTDOWN,
                "terminating logical replication worker due to administrator command");
}

static const struct session_client_ops client_ops = {.needs_typed_rows = true,
                                                     .describe = ignore_shape,
                                                     .rows = take_rows,
                                                     .complete = take_tag,
                                                     .error = take_error,
                                                     .parameter = ignore_parameter,
                                                     .mark = mark_output,
                                                     .rewind = rewind_output,
                                                     .copy_in_begin = begin_copy,
                                                     .copy_in = read_copy,
                                                     .terminate = terminate};

static int check_owner(struct apply_session *a, struct err *err)
{
    if (session_view_take(a->task, a->s, err))
        return err->code;
    const struct cat_object *owner = catalog_view_object(&a->s->view, a->subscription->owner);
    if (owner && owner->role->superuser)
        return 0;
    return err_set(err, ERR_INSUFFICIENT_PRIVILEGE,
                   "the owner of subscription \"%s\" is not a superuser", a->subscription->name);
}

int apply_session_open(struct task *task, struct sql_node *node,
                       const struct cat_object *subscription, struct apply_session *a,
                       struct err *err)
{
    static const char settings[] =
        "SET session_replication_role = replica; SET search_path = ''; SET row_security = off;"
        " SET standard_conforming_strings = on; SET array_nulls = on; SET xmloption = content; SET "
        "extra_float_digits = 3;"
        " SET statement_timeout = 0; SET lock_timeout = 0;"
        " SET transaction_timeout = 0; SET log_statement = none";
    struct catalog *catalog = node_catalog_get(node->catalog, NULL);
    const struct cat_object *role = catalog_find(catalog, subscription->owner),
                            *database = catalog_find(catalog, subscription->db_oid);
    /* Defaults and triggers see the database's time zone and version, but no role that it sets. */
    const char *version = database ? cat_attribute(database, "postgresql_version") : NULL;
    const char *const options[] = {"application_name",   subscription->name,
                                   TOOL_SESSION_SETTING, "data",
                                   "postgresql_version", version};
    struct session_start start = {.client = &a->client,
                                  .user = role ? role->name : "",
                                  .database = database ? database->name : "",
                                  .client_address = "",
                                  .n_options = version ? 6 : 4,
                                  .options = options,
                                  .is_internal = true};
    a->client.ops = &client_ops;
    a->task = task;
    a->subscription = subscription;
    int rc = session_create(task, node, &start, &a->s, err);
    catalog_unref(catalog);
    if (rc || check_owner(a, err) || apply_session_run(a, settings, err))
        return err->code;
    /* Users' triggers run here, and must not get the exemptions of the node's own sessions. */
    a->s->is_background = false;
    session_share_join(a->s);
    return 0;
}

void apply_session_close(struct apply_session *a)
{
    struct session *s = a->s;
    publisher_close(&a->publisher);
    a->s = NULL;
    task_mask(a->task);
    if (s)
        session_destroy(a->task, s);
    task_unmask(a->task);
    buf_done(&a->origin);
}

int apply_session_run(struct apply_session *a, const char *sql, struct err *err)
{
    if (a->is_stopping)
        return err_set(err, ERR_QUERY_CANCELED, "the subscription's worker is stopping");
    a->failure.code = 0;
    session_query(a->task, a->s, sql, strlen(sql));
    if (a->failure.code)
        *err = a->failure;
    return a->failure.code;
}

int apply_session_begin(struct apply_session *a, uint64_t lsn, struct err *err)
{
    char name[16];
    (void)snprintf(name, sizeof name, "pg_%u", a->subscription->oid);
    buf_reset(&a->origin);
    change_encode(&(struct change){.kind = CHANGE_ORIGIN, .origin = {name, lsn}}, &a->origin);
    a->s->kv_client.first_record = &a->origin;
    if (apply_session_run(a, "BEGIN ISOLATION LEVEL READ COMMITTED READ WRITE", err))
        return err->code;
    return check_owner(a, err);
}

int apply_session_fence(struct apply_session *a, uint64_t epoch, struct job_txn *t, struct err *err)
{
    struct kv_read read;
    *t = (struct job_txn){a->task, a->s->node, session_kv(a->s)};
    if (kv_stmt_begin(a->task, t->kv, NULL, 0, NULL, &read, err))
        return err->code;
    int rc = subscription_store_fence(t, a->subscription->oid, epoch, err);
    a->is_stopping |= rc == ERR_QUERY_CANCELED;
    return rc;
}

static int run_with_parameters(struct apply_session *a, const char *sql,
                               const struct buf *parameters, struct err *err)
{
    const struct pgoutput_value *given = (const void *)parameters->data;
    uint32_t count = (uint32_t)(parameters->len / sizeof *given);
    struct bind_value *values = mem_zalloc(count, sizeof *values);
    struct session_bind bind = {"", "", .n_values = count, .values = values};
    for (uint32_t i = 0; i < count; i++)
        values[i] = (struct bind_value){(const uint8_t *)given[i].text, given[i].len};
    int rc = session_parse(a->task, a->s, "", sql, strlen(sql), NULL, 0, err);
    rc = rc ? rc : session_bind(a->task, a->s, &bind, err);
    rc = rc ? rc : session_execute(a->task, a->s, "", 0, true, err);
    session_close_portal(a->task, a->s, "");
    free(values);
    return rc ? rc : session_sync(a->task, a->s, err);
}

int apply_session_write(struct apply_session *a, uint32_t owner, const char *sql,
                        const struct buf *parameters, struct err *err)
{
    struct run_as_owner saved;
    run_as_owner_begin(
        a->s, cat_attribute(a->subscription, "run_as_owner") ? a->s->role_oid : owner, &saved);
    int rc = parameters && parameters->len && !a->is_stopping
                 ? run_with_parameters(a, sql, parameters, err)
                 : apply_session_run(a, sql, err);
    return run_as_owner_end(a->s, &saved, rc, err);
}

int apply_session_query(struct apply_session *a, const char *sql, struct arena *arena,
                        struct pgclient_rows *rows, struct err *err)
{
    *rows = (struct pgclient_rows){0};
    a->rows = rows;
    a->rows_arena = arena;
    int rc = apply_session_run(a, sql, err);
    a->rows = NULL;
    return rc;
}
