/* observe.c: describes what a step has answered, and what it has left in its session and tables. */
#include <stdlib.h>

#include "base/hash.h"
#include "parser/ast_print.h"
#include "server/catalog/node_catalog.h"
#include "server/node/node.h"
#include "server/sequence/sequence.h"
#include "server/session/advisory.h"
#include "storage/kv_range.h"
#include "tests/sim/cluster/cluster_audit.h"
#include "tests/sim/disturb/disturb.h"

/* Reading this many bytes of tables postpones the next read by one step. */
enum { DATA_BYTES_PER_STEP = 8192 };

const char *const aspect_names[ASPECT_COUNT] = {"error", "rows", "notifications", "session",
                                                "data"};

void observe_run(struct task *task, struct sql_client *client, const char *sql,
                 const char *copy_data, struct buf *transcript)
{
    client->transcript = transcript;
    sql_send(task, client, 'Q', sql, strlen(sql) + 1);

    /* The status changes only when the server has answered the whole query. */

    client->status = 0;
    while (sql_await(task, client, 'G', NULL) != SQL_LOST && !client->status) {
        if (copy_data)
            sql_send(task, client, 'd', copy_data, strlen(copy_data));
        sql_send(task, client, 'c', "", 0);
    }
    client->transcript = NULL;

    if (client->log)
        fprintf(client->log, "client %u: %s: %s %s %s\n", client->number, sql, client->tag,
                client->sqlstate, client->message);
    if (!client->sock) {
        printf("The connection was lost or the server is silent. %s\n", client->message);
        exit(1);
    }
}

struct catalog_view observe_catalog(const struct session *session)
{
    uint64_t number;
    return (struct catalog_view){.catalog = node_catalog_get(session->node->catalog, &number),
                                 .overlay = session->txn.overlay,
                                 .db_oid = session->db_oid};
}

void observe_table_name(const struct catalog_view *view, const struct cat_object *table,
                        char name[TABLE_NAME_BYTES])
{
    const char *schema = catalog_view_namespace_name(view, table->namespace_oid);
    struct arena arena;
    arena_init(&arena, NULL);
    snprintf(name, TABLE_NAME_BYTES, "%s.%s", ast_print_name(&arena, schema ? schema : "pg_temp"),
             ast_print_name(&arena, table->name));
    arena_done(&arena);
}

/* ---- lines ---- */

static void add_excerpt(struct observation *seen, enum aspect aspect, const char *text)
{
    size_t len = strlen(seen->excerpts[aspect]);
    if (len + 1 < EXCERPT_BYTES)
        snprintf(seen->excerpts[aspect] + len, EXCERPT_BYTES - len, "%s%s", len ? "; " : "", text);
}

/* Adds a line to an aspect, and frees the line. */
static void add_line(struct observation *seen, enum aspect aspect, bool is_ordered,
                     struct buf *line)
{
    const char *text = buf_text(line);
    seen->hashes[aspect] += hash_bytes(text, line->len, is_ordered ? seen->hashes[aspect] : 0);
    add_excerpt(seen, aspect, text);
    buf_done(line);
    buf_init(line);
}

static void print_row(struct buf_reader body, struct buf *line)
{
    for (uint16_t left = buf_take_be16(&body); left; left--) {
        uint32_t len = buf_take_be32(&body);
        if (len == UINT32_MAX)
            buf_put_text(line, "NULL");
        else
            buf_put(line, buf_take(&body, len), len);
        buf_put_text(line, left > 1 ? "|" : "");
    }
}

/* Adds the rows and command tags of a transcript to `aspect`, and its notifications to theirs. */
static void add_messages(struct observation *seen, enum aspect aspect, bool is_ordered,
                         const struct buf *transcript)
{
    struct buf_reader in = buf_reader_of(transcript->data, transcript->len);
    struct buf line = {0};

    while (buf_reader_left(&in)) {
        uint8_t type = buf_take_u8(&in);
        uint32_t len = buf_take_be32(&in) - 4;
        const char *body = (const char *)buf_take(&in, len);

        if (type == 'A') {
            const char *channel = body + 4;
            buf_printf(&line, "%s: %s", channel, channel + strlen(channel) + 1);
            add_line(seen, ASPECT_NOTIFICATIONS, false, &line);
        } else if (type == 'D' && !(aspect == ASPECT_ROWS && *seen->sqlstate)) {
            print_row(buf_reader_of(body, len), &line);
            add_line(seen, aspect, is_ordered, &line);
        } else if (type == 'C' || type == 'd') {
            buf_put(&line, body, len);
            add_line(seen, aspect, is_ordered, &line);
        }
    }
}

/* ---- the session ---- */

static void add_advisory_lock(void *seen, const struct advisory_wish *lock)
{
    struct buf line = {0};
    buf_printf(&line, "%s lock %lld", lock->shared ? "shared" : "exclusive",
               (long long)lock->key.number);
    add_line(seen, ASPECT_SESSION, false, &line);
}

static void add_currvals(struct observation *seen, const struct session *s)
{
    struct catalog_view view = observe_catalog(s);
    struct buf currvals = {0}, line = {0};
    sequence_currvals_put(s, &currvals);

    struct buf_reader in = buf_reader_of(currvals.data, currvals.len);
    for (uint32_t oid; (oid = buf_take_le32(&in));) {
        const struct cat_object *sequence = catalog_view_object(&view, oid);
        long long value = (long long)buf_take_le64(&in);
        if (!sequence)
            continue;
        buf_printf(&line, "%s %s = %lld", oid == sequence_last_used(s) ? "lastval" : "currval",
                   sequence->name, value);
        add_line(seen, ASPECT_SESSION, false, &line);
    }

    buf_done(&currvals);
    catalog_unref(view.catalog);
}

/* SQL could not read this state in a failed transaction, or without changing it. */
static void add_session(struct observation *seen, const struct session *s)
{
    const struct session_settings *settings = s->settings;
    struct buf line = {0};
    buf_printf(&line, "role %s, %zu prepared, %zu cursors, settings %x, random %x", s->role,
               (size_t)s->prepared.count, (size_t)s->portals.count,
               (unsigned)hash_bytes(&settings->s, sizeof settings->s, 0),
               s->random_seeded ? (unsigned)s->random.s[0] : 0);
    for (uint32_t i = 0; i < settings->n_custom; i++) {
        const struct session_custom *custom = custom_settings_at(settings->custom, i);
        if (*custom->value)
            buf_printf(&line, ", %s = %s", custom->name, custom->value);
    }
    add_line(seen, ASPECT_SESSION, false, &line);

    advisory_each(s, add_advisory_lock, seen);
    add_currvals(seen, s);
}

/* ---- the data ---- */

static bool is_rollback(const struct step *step)
{
    const struct ast_node *node = step->parsed.count ? step->parsed.statements[0].node : NULL;
    return ast_is(transaction_stmt, node) &&
           ast_to(transaction_stmt, node)->kind == AST_TRANS_ROLLBACK;
}

/* Writes the step's data query, and returns the bits of the tables that did not fit. */
static uint64_t write_data_query(struct step *step, const struct session *reader, uint64_t tables)
{
    struct catalog_view view = observe_catalog(reader);
    const struct cat_object *table;
    uint64_t at = 0, rest = 0;

    while (tables && (table = catalog_view_next(&view, CLASS_RELATION, &at))) {
        const struct cat_relation *r = table->relation;
        if (!r->schema || r->unpopulated || r->is_foreign ||
            !(tables & intercept_table_bit(r->storage)))
            continue;

        char name[TABLE_NAME_BYTES];
        size_t len = strlen(step->data_query), room = sizeof step->data_query - len;
        observe_table_name(&view, table, name);
        if (strcmp(name, "disturb.commands") == 0)
            continue;
        if (room < 2 * sizeof name)
            rest |= intercept_table_bit(r->storage);
        else
            snprintf(step->data_query + len, room, "TABLE ONLY %s;", name);
    }

    catalog_unref(view.catalog);
    return rest;
}

/* Committed rows are read before DDL can drop them, and uncommitted ones before their ROLLBACK. */
static void choose_data_query(struct pass *pass)
{
    const struct session *s = pass->current->server;
    struct step *step = pass->step;
    uint32_t index = pass->outcome->step_index;
    bool is_last = index + 1 == pass->script->step_count;
    bool is_due = is_last || step[1].has_ddl || index >= pass->next_data_step;

    if (pass->current->sql.status == 'I' && is_due)
        pass->written_tables = write_data_query(step, pass->observer.server, pass->written_tables);
    else if (pass->current->sql.status == 'T' && s->txn.kv && !is_last && is_rollback(step + 1))
        write_data_query(step, s, intercept_written_tables(s->txn.kv));
}

static void add_data(struct task *task, struct pass *pass)
{
    struct observation *seen = &pass->outcome->seen;
    struct sql_client *reader = seen->status == 'I' ? &pass->observer.sql : &pass->current->sql;
    struct buf transcript = {0};
    if (pass->mode == PASS_REFERENCE)
        choose_data_query(pass);
    if (!*pass->step->data_query)
        return;

    if (seen->status != 'I')
        observe_run(task, reader, "SET LOCAL SESSION AUTHORIZATION DEFAULT; SET LOCAL ROLE NONE",
                    NULL, NULL);
    observe_run(task, reader, pass->step->data_query, NULL, &transcript);
    if (*reader->sqlstate) { /* A virtual column can fail, after any number of rows. */
        struct buf line = {0};
        buf_printf(&line, "error %s", reader->sqlstate);
        add_line(seen, ASPECT_DATA, false, &line);
    } else {
        add_messages(seen, ASPECT_DATA, false, &transcript);
    }

    pass->next_data_step =
        pass->outcome->step_index + (uint32_t)(transcript.len / DATA_BYTES_PER_STEP);
    buf_done(&transcript);
}

/* Returns false if ranges have moved meanwhile, so that the replicas were not comparable. */
static bool audit_nodes(struct task *task, const struct pass *pass, struct cluster_audit *audit)
{
    struct kv *first = pass->world->machines[0].node->sql.kv;
    uint64_t move_count = kv_range_move_count(first);
    struct intmap sums = {0};
    *audit = (struct cluster_audit){0};

    /* The first node's replicas are the standard, so they must have applied the last commit. */
    pass_sleep(task, 500 * SIM_MS);
    for (uint32_t i = 0; i < pass->world->n && !*audit->fault; i++) {
        cluster_audit_start(audit, pass->world->machines[i].node, &sums);
        while (!audit->done)
            pass_sleep(task, SIM_MS);
    }
    intmap_done(&sums);
    return kv_range_move_count(first) == move_count;
}

/* Looks for indexes and replicas that differ, and for locks and tablets that were left. The keys
 * that a move has left behind can follow it during the first attempt. */
static void add_audit(struct task *task, struct pass *pass)
{
    struct cluster_audit audit;
    if (!audit_nodes(task, pass, &audit) && *audit.fault)
        (void)audit_nodes(task, pass, &audit);

    struct buf line = {0};
    buf_put_text(&line, audit.fault);
    add_line(&pass->outcome->seen, ASPECT_DATA, false, &line);
}

void observe_step(struct task *task, struct pass *pass, struct buf *transcript)
{
    struct observation *seen = &pass->outcome->seen;
    const struct slt_record *record = pass->step->record;
    struct buf line = {0};

    seen->status = pass->current->sql.status;
    buf_printf(&line, "%s, status %c", *seen->sqlstate ? seen->sqlstate : "ok", seen->status);
    add_line(seen, ASPECT_ERROR, false, &line);

    /* An idle listener may get its notifications shortly after the commit. */
    for (struct client_session *s = pass->sessions; s < pass->sessions + SESSIONS; s++) {
        if (s->server->notify && seen->status == 'I') {
            pass_sleep(task, 20 * SIM_MS);
            observe_run(task, &s->sql, "", NULL, transcript);
        }
    }

    bool is_ordered = record->kind == SLT_QUERY && !strstr(record->options, "rowsort") &&
                      strcasestr(record->sql, "order by");
    add_messages(seen, ASPECT_ROWS, is_ordered, transcript);
    add_session(seen, pass->current->server);
    if (pass->step->is_audited && seen->status == 'I' && !pass->current->server->advisory)
        add_audit(task, pass);
    add_data(task, pass);
}
