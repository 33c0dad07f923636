/* plugin_pgoutput.c: PostgreSQL's logical replication message format, versions 1 to 4. The later
 * versions add only messages for unfinished transactions, which the journal does not have. */
#include <stdlib.h>
#include <strings.h>

#include "base/hash.h"
#include "planner/catalog/public_type.h"
#include "server/catalog/node_catalog.h"
#include "server/replication/command_parse.h"
#include "types/charset/charset.h"

enum { VERSION_STREAMING = 2, VERSION_PARALLEL = 4, VERSION_MAX = 4 };

struct pgoutput {
    unsigned long version;
    struct plugin_option *publications;
    bool is_binary, sends_messages, allows_streaming, allows_parallel, wants_two_phase;
    bool has_checked_publications, has_sent_begin;
    struct intmap described; /* The hash of the last Relation message of each table. */
};

/* How the stream's publications, taken together, publish a table. */
struct published {
    uint8_t actions;
    const struct change_table *table; /* The table itself, or an ancestor. */
    const uint8_t *columns;
    uint64_t hash; /* That of the Relation message, or 0 before the first change. */
    uint32_t count;
    struct change_publication *publications; /* Those that publish it as `table`. */
};

/* ---- options ---- */

static int read_option(struct plugin_context *c, const struct plugin_option *option,
                       struct err *err)
{
    struct pgoutput *p = c->state;
    const char *value = option->value ? option->value : "";
    if (plugin_option_is(option, "proto_version")) {
        char *end;
        p->version = strtoul(value, &end, 10);
        return *end ? err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid proto_version") : 0;
    }
    if (plugin_option_is(option, "publication_names"))
        return command_parse_names(value, &c->arena, &p->publications)
                   ? 0
                   : err_set(err, ERR_INVALID_NAME, "invalid publication_names syntax");
    if (plugin_option_is(option, "origin")) {
        c->skips_origins = strcasecmp(value, "none") == 0;
        if (c->skips_origins || strcasecmp(value, "any") == 0)
            return 0;
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "unrecognized origin value: \"%s\"",
                       value);
    }
    if (plugin_option_is(option, "streaming")) {
        p->allows_parallel = strcasecmp(value, "parallel") == 0;
        return p->allows_parallel ? 0 : plugin_option_bool(option, &p->allows_streaming, err);
    }
    if (plugin_option_is(option, "binary"))
        return plugin_option_bool(option, &p->is_binary, err);
    if (plugin_option_is(option, "messages"))
        return plugin_option_bool(option, &p->sends_messages, err);
    if (plugin_option_is(option, "two_phase"))
        return plugin_option_bool(option, &p->wants_two_phase, err);
    return err_set(err, ERR_INVALID_PARAMETER_VALUE, "unrecognized pgoutput option: %s",
                   option->name);
}

static int open_plugin(struct plugin_context *c, const struct plugin_option *options,
                       struct err *err)
{
    struct pgoutput *p = c->state = arena_new(&c->arena, struct pgoutput);
    intmap_init(&p->described);
    c->is_binary = true;
    for (const struct plugin_option *option = options; option; option = option->next)
        if (command_check_repeated(options, option, err) || read_option(c, option, err))
            return err->code;
    if (!p->version || p->version > VERSION_MAX)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "client sent proto_version=%lu but we only support protocol %s", p->version,
                       p->version ? "4 or lower" : "1 or higher");
    if (!p->publications)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "publication_names parameter missing");
    unsigned needed = p->allows_parallel ? VERSION_PARALLEL : VERSION_STREAMING;
    if ((p->allows_streaming || p->allows_parallel) && p->version < needed)
        return err_set(
            err, ERR_INVALID_PARAMETER_VALUE,
            "requested proto_version=%lu does not support %sstreaming, need %u or higher",
            p->version, p->allows_parallel ? "parallel " : "", needed);
    return p->wants_two_phase ? session_unsupported(err, "two-phase decoding") : 0;
}

static void close_plugin(struct plugin_context *c)
{
    intmap_done(&((struct pgoutput *)c->state)->described);
}

/* ---- publications ---- */

static const struct change_publication *find_publication(const struct change_relation *relation,
                                                         const char *name)
{
    for (uint32_t i = 0; i < relation->publication_count; i++)
        if (strcmp(relation->publications[i].name, name) == 0)
            return &relation->publications[i];
    return NULL;
}

/* As in PostgreSQL, a wrong name is noticed at the first change, and version 18 only warns. */
static int check_publications(struct plugin_context *c, const struct change_relation *relation,
                              struct err *err)
{
    struct pgoutput *p = c->state;
    struct catalog *catalog = node_catalog_get(c->s->node->catalog, NULL);
    struct catalog_view view = {.catalog = catalog, .db_oid = c->s->db_oid};
    int rc = 0;
    for (const struct plugin_option *n = p->publications; n && !rc; n = n->next) {
        task_tick(c->task, 1 + relation->publication_count);
        if (find_publication(relation, n->name) ||
            catalog_view_named(&view, CLASS_PUBLICATION, 0, n->name))
            continue;
        if (c->s->type_env.pg_version >= PG_18)
            session_notice(c->s, "WARNING", ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                           "skipped loading publication \"%s\"", n->name);
        else
            rc = err_set(err, ERR_UNDEFINED_OBJECT, "publication \"%s\" does not exist", n->name);
    }
    catalog_unref(catalog);
    p->has_checked_publications = true;
    return rc;
}

static bool is_requested(struct plugin_context *c, const char *name)
{
    const struct plugin_option *n = ((struct pgoutput *)c->state)->publications;
    for (; n && !plugin_option_is(n, name); n = n->next)
        task_tick(c->task, 1);
    return n != NULL;
}

/* Sets relation->state. The highest ancestor that any publication asks for stands for the table. */
static int combine_publications(struct plugin_context *c, struct plugin_relation *relation,
                                struct err *err)
{
    const struct change_relation *r = &relation->definition;
    if (relation->state)
        return 0;
    struct published *all = relation->state = arena_new(&relation->arena, struct published);
    all->table = r->tables;
    all->publications =
        arena_array(&relation->arena, struct change_publication, r->publication_count + 1);
    for (uint32_t i = 0; i < r->publication_count; i++) {
        const struct change_publication *one = &r->publications[i];
        if (!is_requested(c, one->name))
            continue;
        all->actions |= one->actions;
        if (r->tables[one->table].depth > all->table->depth) {
            all->table = &r->tables[one->table];
            all->count = 0;
        }
        if (r->tables[one->table].oid == all->table->oid)
            all->publications[all->count++] = *one;
    }
    all->columns = all->publications->columns;
    for (uint32_t i = 1; i < all->count; i++)
        if (memcmp(all->publications[i].columns, all->columns, all->table->column_count) != 0)
            return err_set(
                err, ERR_FEATURE_NOT_SUPPORTED,
                "cannot use different column lists for table \"%s.%s\" in different publications",
                all->table->schema, all->table->name);
    return ((struct pgoutput *)c->state)->has_checked_publications ? 0
                                                                   : check_publications(c, r, err);
}

/* Returns the kind that the row filters make of a change, 0 if it is not sent, or
 * CHANGE_FILTER_FAILED. */
static uint8_t apply_filters(const struct published *all, const struct change *change)
{
    uint8_t action = change->kind == CHANGE_INSERT ? PUBLISH_INSERT : PUBLISH_UPDATE, passes = 0;
    bool is_filtered = false;
    if (change->kind == CHANGE_DELETE)
        action = change->old_row ? PUBLISH_DELETE : 0;
    if (change->is_split_update)
        action = PUBLISH_UPDATE;
    if (!(all->actions & action))
        return 0;
    for (uint32_t i = 0; i < all->count; i++) {
        const struct change_publication *one = &all->publications[i];
        if (!(one->actions & action))
            continue;
        if (!one->filter)
            return (uint8_t)change->kind;
        is_filtered = true;
        passes |= change->filters[one->filter - 1];
    }
    if (passes & CHANGE_FILTER_FAILED)
        return CHANGE_FILTER_FAILED;
    bool has_old = change->old_row && (!is_filtered || (passes & CHANGE_OLD_PASSES));
    bool has_new = change->new_row && (!is_filtered || (passes & CHANGE_NEW_PASSES));
    if (!has_new)
        return has_old ? CHANGE_DELETE : 0;
    return change->old_row && !has_old ? CHANGE_INSERT : (uint8_t)change->kind;
}

/* ---- messages ---- */

static int put_encoded(struct plugin_context *c, const void *text, size_t len, struct err *err)
{
    if (c->s->type_env.client_charset)
        return charset_encode(c->s->type_env.client_charset, text, len, &c->out, err);
    buf_put(&c->out, text, len);
    return 0;
}

static int put_string(struct plugin_context *c, const char *text, struct err *err)
{
    int rc = put_encoded(c, text, strlen(text), err);
    buf_put_u8(&c->out, 0);
    return rc;
}

static int put_object(struct plugin_context *c, uint8_t kind, uint32_t oid, const char *schema,
                      const char *name, struct err *err)
{
    buf_put_u8(&c->out, kind);
    buf_put_be32(&c->out, oid);
    int rc = put_string(c, strcmp(schema, "pg_catalog") == 0 ? "" : schema, err);
    return rc ? rc : put_string(c, name, err);
}

/* A transaction without a published change is not sent. */
static int postpone_begin(struct plugin_context *c, struct err *err)
{
    ((struct pgoutput *)c->state)->has_sent_begin = false;
    return 0;
}

static int ensure_begin(struct plugin_context *c, struct err *err)
{
    struct pgoutput *p = c->state;
    if (p->has_sent_begin)
        return 0;
    p->has_sent_begin = true;
    buf_put_u8(&c->out, 'B');
    buf_put_be64(&c->out, c->commit_lsn);
    buf_put_be64(&c->out, (uint64_t)c->commit_us);
    buf_put_be32(&c->out, c->xid);
    if (!c->origin.len)
        return plugin_emit(c, err);
    if (plugin_emit_preamble(c, err))
        return err->code;
    buf_put_u8(&c->out, 'O');
    buf_put_be64(&c->out, c->origin_lsn);
    int rc = put_string(c, buf_text(&c->origin), err);
    return rc ? rc : plugin_emit(c, err);
}

static int write_commit(struct plugin_context *c, struct err *err)
{
    if (!((struct pgoutput *)c->state)->has_sent_begin)
        return 0;
    buf_put_u8(&c->out, 'C');
    buf_put_u8(&c->out, 0);
    buf_put_be64(&c->out, c->commit_lsn);
    buf_put_be64(&c->out, c->end_lsn);
    buf_put_be64(&c->out, (uint64_t)c->commit_us);
    return plugin_emit(c, err);
}

static void put_column_count(struct buf *out, const struct published *all)
{
    uint16_t count = 0;
    for (uint32_t i = 0; i < all->table->column_count; i++)
        count += all->columns[i] != 0;
    buf_put_be16(out, count);
}

static int put_relation(struct plugin_context *c, const struct published *all, struct err *err)
{
    const struct change_table *table = all->table;
    int rc = put_object(c, 'R', table->oid, table->schema, table->name, err);
    buf_put_u8(&c->out, (uint8_t)table->identity);
    put_column_count(&c->out, all);
    for (uint32_t i = 0; !rc && i < table->column_count; i++) {
        if (!all->columns[i])
            continue;
        buf_put_u8(&c->out, table->columns[i].is_identity);
        rc = put_string(c, table->columns[i].name, err);
        buf_put_be32(&c->out, public_type_oid(&c->s->view, table->columns[i].declared_type));
        buf_put_be32(&c->out, (uint32_t)change_declared_typmod(&table->columns[i]));
    }
    return rc;
}

/* Sends the Begin, Type and Relation messages that the consumer lacks for a change of the table. */
static int ensure_described(struct plugin_context *c, struct published *all, struct err *err)
{
    struct pgoutput *p = c->state;
    if (ensure_begin(c, err) || (!all->hash && put_relation(c, all, err)))
        return err->code;
    if (!all->hash)
        all->hash = hash_bytes(c->out.data, c->out.len, 0) | 1;
    buf_reset(&c->out);
    uint64_t *sent = intmap_get(&p->described, all->table->oid);
    if (!sent) {
        sent = arena_new(&c->arena, uint64_t);
        intmap_put(&p->described, all->table->oid, sent);
    }
    if (*sent == all->hash)
        return 0;
    *sent = all->hash;
    for (uint32_t i = 0; i < all->table->column_count; i++) {
        const struct change_column *column = &all->table->columns[i];
        if (all->columns[i] && column->base_name &&
            (put_object(c, 'Y', public_type_oid(&c->s->view, column->declared_type),
                        column->base_schema, column->base_name, err) ||
             plugin_emit_preamble(c, err)))
            return err->code;
    }
    int rc = put_relation(c, all, err);
    return rc ? rc : plugin_emit_preamble(c, err);
}

static int put_value(struct plugin_context *c, const struct change_row *row,
                     const struct change_column *column, struct err *err)
{
    bool is_binary = ((struct pgoutput *)c->state)->is_binary && column->type != TYPE_ACLITEM;
    buf_put_u8(&c->out, is_binary ? 'b' : 't');
    buf_put_be32(&c->out, 0);
    size_t start = c->out.len;
    int rc = is_binary ? change_put_value(&c->s->type_env, row, column, true, &c->out, err)
                       : plugin_print_value(c, row, column, err);
    if (!rc && !is_binary)
        rc = put_encoded(c, buf_text(&c->scratch), c->scratch.len, err);
    store_be32(c->out.data + start - sizeof(uint32_t), (uint32_t)(c->out.len - start));
    return rc;
}

static int put_tuple(struct plugin_context *c, const struct published *all, uint8_t kind,
                     const struct change_row *row, struct err *err)
{
    buf_put_u8(&c->out, kind);
    put_column_count(&c->out, all);
    for (uint32_t i = 0; i < all->table->column_count; i++) {
        const struct change_column *column = &all->table->columns[i];
        if (!all->columns[i])
            continue;
        if (row->values[column->position].null)
            buf_put_u8(&c->out, change_is_unchanged(row, column->position) ? 'u' : 'n');
        else if (put_value(c, row, column, err))
            return err->code;
    }
    return 0;
}

static int write_row(struct plugin_context *c, struct plugin_relation *relation,
                     const struct change *change, struct err *err)
{
    if (combine_publications(c, relation, err))
        return err->code;
    struct published *all = relation->state;
    uint8_t kind = apply_filters(all, change);
    if (!kind)
        return 0;
    if (kind == CHANGE_FILTER_FAILED)
        return err_set(err, ERR_DATA_EXCEPTION,
                       "row filter of a publication failed for a row of table \"%s.%s\"",
                       all->table->schema, all->table->name);
    if (ensure_described(c, all, err))
        return err->code;
    buf_put_u8(&c->out, kind);
    buf_put_be32(&c->out, all->table->oid);
    if (kind != CHANGE_INSERT && change->old_row &&
        put_tuple(c, all, all->table->identity == 'f' ? 'O' : 'K', change->old_row, err))
        return err->code;
    if (kind != CHANGE_DELETE && put_tuple(c, all, 'N', change->new_row, err))
        return err->code;
    return plugin_emit(c, err);
}

/* The truncation of a partition is not sent if its rows are published as those of an ancestor. */
static bool publishes_truncate(const struct plugin_relation *relation)
{
    const struct published *all = relation->state;
    return (all->actions & PUBLISH_TRUNCATE) && !all->table->depth;
}

static int write_truncate(struct plugin_context *c, const struct change *change, struct err *err)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < change->truncate.count; i++) {
        struct plugin_relation *relation = intmap_get(&c->relations, change->truncate.tables[i]);
        if (combine_publications(c, relation, err) ||
            (publishes_truncate(relation) && ensure_described(c, relation->state, err)))
            return err->code;
        count += publishes_truncate(relation);
    }
    if (!count)
        return 0;
    buf_put_u8(&c->out, 'T');
    buf_put_be32(&c->out, count);
    buf_put_u8(&c->out, change->truncate.options);
    for (uint32_t i = 0; i < change->truncate.count; i++)
        if (publishes_truncate(intmap_get(&c->relations, change->truncate.tables[i])))
            buf_put_be32(&c->out, change->truncate.tables[i]);
    return plugin_emit(c, err);
}

static int write_message(struct plugin_context *c, const struct change *change, struct err *err)
{
    if (!((struct pgoutput *)c->state)->sends_messages)
        return 0;
    if (change->message.is_transactional && ensure_begin(c, err))
        return err->code;
    buf_put_u8(&c->out, 'M');
    buf_put_u8(&c->out, change->message.is_transactional);
    buf_put_be64(&c->out, c->lsn);
    if (put_string(c, change->message.prefix, err))
        return err->code;
    buf_put_be32(&c->out, (uint32_t)change->message.len);
    buf_put(&c->out, change->message.content, change->message.len);
    return plugin_emit(c, err);
}

const struct plugin plugin_pgoutput = {.name = "pgoutput",
                                       .capture = CAPTURE_PUBLISHED,
                                       .open = open_plugin,
                                       .begin = postpone_begin,
                                       .row = write_row,
                                       .truncate = write_truncate,
                                       .message = write_message,
                                       .commit = write_commit,
                                       .close = close_plugin};
