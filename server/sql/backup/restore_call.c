/* restore_call.c: decodes the requests of a restore, and checks their order. */
#include "server/sql/backup/restore_call.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/encoding/backup_wire.h"
#include "base/mem.h"
#include "server/sql/backup/backup_view.h"
#include "server/sql/ddl/ddl_restore.h"
#include "server/sql/session/audit.h"

struct restore_call {
    struct task *task;
    struct session *s;
    struct buf *answer;
    struct backup_view view;
    struct ddl_restore *restore;
    bool has_begun;
    char restored_table[260];
};

static int refuse_request(struct err *err)
{
    err_set(err, ERR_PROTOCOL_VIOLATION, "backup request is malformed or out of sequence");
    return err_hint(
        err, "cairn_backup() is for internal use by cairnctl. See \"cairnctl backup --help\".");
}

static void put_table(struct buf *out, const struct kv_schema *schema, const char *name)
{
    buf_put_le64(out, schema->id);
    buf_put_le16(out, schema->n_shards);
    buf_put_sized(out, name, strlen(name));
}

static void put_tables(struct restore_call *c)
{
    put_table(c->answer, catalog_storage_schema(CATALOG_COUNTER), "");
    put_table(c->answer, catalog_storage_schema(CATALOG_SEQUENCE), "");
    for (size_t i = c->view.tables.entry_count; i-- > 0; task_tick(c->task, 10)) {
        const struct cat_object *table = c->view.tables.entries[i].value;
        if (!ddl_restore_is_temporary(&c->view.objects, table))
            put_table(c->answer, table->relation->schema, table->name);
    }
}

static int serve_plan(struct restore_call *c, struct buf_reader *in, struct err *err)
{
    char names[4][64] = {{0}}; /* The source schema and table, then the target schema and table. */
    struct ddl_restore_request wish = {
        .objects = &c->view.objects, .schema = names[2], .name = names[3]};
    for (int i = 0; i < 4; i++) {
        size_t len;
        const uint8_t *name = buf_take_sized(in, &len);
        if (!name || len >= sizeof names[i] || c->restore)
            return refuse_request(err);
        memcpy(names[i], name, len);
    }
    if (*names[1] &&
        !(wish.table = backup_view_table(&c->view, c->s->database, names[0], names[1]))) {
        err_set(err, ERR_UNDEFINED_TABLE,
                "the backup has no table \"%s.%s\" in database \"%s\" at that point in time",
                names[0], names[1], c->s->database);
        return err_hint(
            err, "Specify its database with --database, or another point in time with --as-of.");
    }
    if (wish.table)
        snprintf(c->restored_table, sizeof c->restored_table, "%s.%s", names[2], names[3]);
    if (wish.table)
        put_table(c->answer, wish.table->relation->schema, wish.name);
    else
        put_tables(c);
    return ddl_restore_open(c->task, c->s, &wish, &c->restore, err);
}

static int serve_restore(struct restore_call *c, uint8_t request, struct buf_reader *in,
                         struct err *err)
{
    if (!c->restore || c->has_begun == (request == BACKUP_ASK_BEGIN))
        return refuse_request(err);
    switch (request) {
    case BACKUP_ASK_BEGIN:
        c->has_begun = true;
        return ddl_restore_begin(c->restore, err);
    case BACKUP_ASK_ROWS:
        return ddl_restore_rows(c->restore, buf_take_le64(in), in, err);
    case BACKUP_ASK_INDEX:
        return ddl_restore_index(c->restore, buf_take_le64(in), err);
    case BACKUP_ASK_COMMIT:
        return ddl_restore_check_whole(c->restore, err);
    default:
        return refuse_request(err);
    }
}

struct restore_call *restore_call_create(struct task *task, struct session *s, struct buf *answer)
{
    struct restore_call *c = mem_alloc(sizeof *c);
    *c = (struct restore_call){.task = task, .s = s, .answer = answer};
    backup_view_init(&c->view);
    return c;
}

int restore_call_serve(struct restore_call *c, uint8_t request, struct buf_reader *in,
                       bool *has_ended, struct err *err)
{
    *has_ended = request == BACKUP_ASK_COMMIT;
    if (request == BACKUP_ASK_OBJECTS)
        return c->restore ? refuse_request(err) : backup_view_add(c->task, &c->view, in, err);
    return request == BACKUP_ASK_PLAN ? serve_plan(c, in, err) : serve_restore(c, request, in, err);
}

void restore_call_destroy(struct restore_call *c, const struct err *failure)
{
    struct audit_statement line = {.class = AUDIT_ROLE | AUDIT_DDL | AUDIT_WRITE,
                                   .command = "RESTORE",
                                   .text = "",
                                   .object_name = *c->restored_table ? c->restored_table : NULL,
                                   .failure = failure};
    if (c->has_begun)
        audit_statement(c->s, &line);
    if (c->restore)
        ddl_restore_close(c->restore);
    backup_view_clear(c->task, &c->view);
    free(c);
}
