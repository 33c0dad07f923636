/* ddl_move.c: the statements that move tables, and their job.
 *
 *     arguments := u32 database, u32 source, u32 target, u8 moves the database, u64 rows to copy,
 *                  u32 table x n
 *
 * The slot SLOT_POSITION has the number of listed tables that are done, as a u32, or is empty.
 */
#include "server/schema/tablespace/ddl_move.h"

#include "planner/catalog/catalog_temp.h"
#include "planner/catalog/database.h"
#include "planner/catalog/deparse/partition.h"
#include "planner/catalog/distribution.h"
#include "planner/catalog/relkind.h"
#include "server/lock/advisory_home.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_deferral.h"
#include "server/schema/common/ddl_shared_sequence.h"
#include "server/schema/common/ddl_tablespace_use.h"
#include "server/schema/rows/ddl_backfill.h"
#include "server/schema/rows/ddl_reshard.h"
#include "server/schema/rows/reshard_copy.h"
#include "server/schema/table/reshard_job.h"
#include "storage/kv_temp.h"

enum { SLOT_POSITION = RESHARD_SLOT_PLAN - 1, TICK_TABLE = 4 };

struct move {
    uint32_t db_oid, source, target;
    bool moves_database;
    struct ddl_oids tables;
    bool is_complete;
    bool discards_copy; /* The recorded copy needs row versions that are gone. */
    /* The running step has written the database. Once it has committed, every node knows that. */
    bool announces, has_announced;
};

/* ---- steps ---- */

static bool is_due(const struct move *m, const struct cat_object *table)
{
    const struct cat_relation *r = table ? table->relation : NULL;
    return r && r->schema && !r->system && !kv_is_temp(r->storage) && r->tablespace == m->source &&
           m->source != m->target;
}

/* `copy` is NULL outside a job. The table may have been dropped or moved since it was listed. */
static int move_one(struct ddl *d, const struct move *m, uint32_t oid, struct reshard_copy *copy,
                    struct err *err)
{
    if (ddl_lock_object(d, oid, KV_SHARE_UPDATE_EXCLUSIVE, err) ||
        ddl_tablespace_lock(d, m->target, err))
        return err->code;
    const struct cat_object *table = catalog_view_object(d->view, oid);
    if (!is_due(m, table))
        return 0;
    if ((!m->moves_database && ddl_need(d, table, DDL_NEEDS_OWNER, err)) ||
        (!copy && d->s->above->check_unused(d->s, table, "ALTER TABLE", err)))
        return err->code;
    struct cat_object *moved = cat_object_copy(table);
    moved->relation->tablespace = m->target;
    return ddl_put_unless(ddl_reshard_table(d, table, moved, copy, err), d, table, moved, err);
}

/* Returns a table that was created in the source tablespace during the move of a database. */
static uint32_t find_latecomer(struct ddl *d, const struct move *m)
{
    const struct cat_object *table;
    for (uint64_t at = 0; (table = catalog_view_next(d->view, CLASS_RELATION, &at));
         task_tick(d->task, TICK_TABLE))
        if (is_due(m, table))
            return table->oid;
    return 0;
}

static void report_former_home(struct ddl *d, const struct cat_object *database, const char *detail,
                               const char *hint)
{
    uint32_t former = database_attributes_get(database).former_tablespace;
    struct err notice;
    if (!former)
        return;
    err_set(&notice, ERR_OK, "the advisory locks of database \"%s\" also use tablespace \"%s\"",
            database->name, tablespace_name(d->view, former));
    err_detail(&notice, "%s", detail);
    err_hint(&notice, "%s", hint);
    session_notice_err(d->s, "NOTICE", &notice);
}

/* Stops taking advisory locks in the database's former tablespace (advisory_home.h). */
static int finish_advisory_move(struct ddl *d, const struct cat_object *database, struct err *err)
{
    struct database_attributes attributes = database_attributes_get(database);
    bool are_gone = false;
    if (advisory_home_await(d->task, d->s->node, database, &are_gone, err))
        return err->code;
    if (!are_gone) {
        report_former_home(d, database, "A session still holds a lock from before the move.",
                           "Repeat the statement after that lock has been released.");
        return 0;
    }
    struct cat_object *changed = cat_object_copy(database);
    attributes.former_tablespace = 0;
    database_attributes_set(changed, attributes);
    return ddl_put(d, database, changed, err);
}

/* Sets the database's tablespace, and in a later step moves its advisory locks. A resumed job
 * writes the database again, because the first step may not have reached every node. */
static int switch_database(struct ddl *d, struct move *m, struct err *err)
{
    if (ddl_lock_object(d, m->db_oid, KV_SHARE_UPDATE_EXCLUSIVE, err) ||
        ddl_tablespace_lock(d, m->target, err))
        return err->code;
    const struct cat_object *database = catalog_view_object(d->view, m->db_oid);
    if (!database)
        return err_set(err, ERR_INVALID_CATALOG_NAME, "the database was dropped during its move");
    struct database_attributes attributes = database_attributes_get(database);
    bool is_there = attributes.tablespace == m->target;
    m->is_complete = is_there && (m->has_announced || !attributes.former_tablespace);
    if (m->is_complete)
        return attributes.former_tablespace ? finish_advisory_move(d, database, err) : 0;
    if (!is_there && attributes.tablespace != m->source)
        return err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "another session has moved database \"%s\"", database->name);
    /* After an unfinished move, the oldest tablespace is the one that has all the locks. */
    if (!attributes.former_tablespace)
        attributes.former_tablespace = tablespace_public_oid(attributes.tablespace);
    if (attributes.former_tablespace == tablespace_public_oid(m->target))
        attributes.former_tablespace = 0;
    struct cat_object *changed = cat_object_copy(database);
    attributes.tablespace = m->target;
    database_attributes_set(changed, attributes);
    m->announces = true;
    return ddl_put(d, database, changed, err);
}

/* Does the next piece of work after *position listed tables, and advances that number. */
static int move_next(struct ddl *d, struct move *m, uint32_t *position, struct reshard_copy *copy,
                     struct err *err)
{
    uint32_t oid = *position < m->tables.count ? m->tables.items[(*position)++]
                   : m->moves_database         ? find_latecomer(d, m)
                                               : 0;
    m->is_complete = !m->moves_database && *position == m->tables.count;
    if (oid)
        return move_one(d, m, oid, copy, err);
    return m->moves_database ? switch_database(d, m, err) : 0;
}

static int move_next_inside(struct ddl *d, struct move *m, uint32_t *position,
                            struct reshard_copy *copy, struct err *err)
{
    uint32_t own = d->s->db_oid;
    m->announces = false;
    struct err later;
    int rc = ddl_switch_database(d, m->db_oid, err);
    if (!rc)
        rc = move_next(d, m, position, copy, err);
    int back = ddl_switch_database(d, own, rc ? &later : err);
    return rc ? rc : back;
}

/* ---- the job ---- */

static int advance(struct ddl *d, struct move *m, struct reshard_copy *copy, struct buf *slot,
                   struct err *err)
{
    if (job_load(d->task, copy->job, SLOT_POSITION, slot, NULL, err) ||
        reshard_copy_load(d->task, copy, d->arena, err))
        return err->code;
    uint32_t position = slot->len == sizeof position ? load_le32(slot->data) : 0;
    if (m->discards_copy)
        copy->driver.round.ts = 0;
    if (move_next_inside(d, m, &position, copy, err))
        return err->code;
    if (m->is_complete)
        return job_complete(d->task, copy->job, err);
    buf_reset(slot);
    buf_put_le32(slot, position);
    return job_save(d->task, copy->job, SLOT_POSITION, slot, 0, err);
}

static int take_step(struct task *task, struct job *job, void *arg, struct err *err)
{
    struct move *m = arg;
    struct reshard_copy copy = {.job = job};
    struct command_result result = {0};
    struct buf slot = {0};
    struct arena arena;
    arena_init(&arena, &job->s->account);
    struct ddl d = {
        .task = task, .s = job->s, .arena = &arena, .text = "", .quiet = true, .result = &result};
    bool has_failed = ddl_begin(&d, err) || advance(&d, m, &copy, &slot, err);
    int rc = has_failed ? online_copy_fail(&copy.driver, err) : 0;
    m->discards_copy &= !copy.driver.round.ts;
    reshard_copy_done(&copy);
    buf_done(&slot);
    ddl_done(&d);
    return rc;
}

static int run_job(struct task *task, struct job *job, struct err *err)
{
    struct buf_reader in = buf_reader_of(job->arguments, job->arguments_len);
    struct move m = {0};
    struct arena arena;
    arena_init(&arena, &job->s->account);
    m.db_oid = buf_take_le32(&in);
    m.source = buf_take_le32(&in);
    m.target = buf_take_le32(&in);
    m.moves_database = buf_take_u8(&in);
    job_set_total(job, buf_take_le64(&in));
    m.tables.count = (uint32_t)(buf_reader_left(&in) / sizeof(uint32_t));
    m.tables.items = arena_array(&arena, uint32_t, m.tables.count + 1);
    for (uint32_t i = 0; i < m.tables.count; i++)
        m.tables.items[i] = buf_take_le32(&in);
    int rc = bug_if(in.bad, err) ? (int)err->code : job_transact(task, job, take_step, &m, err);
    if (rc == ERR_SNAPSHOT_TOO_OLD) { /* A long pause has outlasted the hold. */
        session_notice(job->s, "NOTICE", ERR_OK, "%s, so the copy starts again", err->message);
        err_clear(err);
        m.discards_copy = true;
        m.is_complete = false;
        rc = 0;
    }
    while (!rc && !m.is_complete) {
        m.has_announced = m.announces;
        rc = job_transact(task, job, take_step, &m, err);
    }
    arena_done(&arena);
    return rc;
}

const struct job_ops move_job_ops = {.run = run_job, .cleanup = reshard_copy_clean_up};

static int check_other_target(struct job *job, void *tablespace, struct err *err)
{
    const struct cat_object *obj = *(const struct cat_object **)tablespace;
    struct buf_reader in = buf_reader_of(job->arguments, job->arguments_len);
    (void)buf_take(&in, 2 * sizeof(uint32_t));
    if (buf_take_le32(&in) != obj->oid)
        return 0;
    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "tablespace \"%s\" is not empty", obj->name);
    err_detail(err, "Job %llu is moving tables into it.", (unsigned long long)job->id);
    return err_hint(err, "Cancel that job with cairn_job_cancel.");
}

int ddl_move_check_no_job(struct ddl *d, const struct cat_object *tablespace, struct err *err)
{
    return job_each_pending(d->task, d->s, JOB_MOVE, check_other_target, (void *)&tablespace, err);
}

struct rival_search {
    const struct catalog_view *view;
    const struct cat_object *table;
    uint32_t target;
};

/* Fails if the job has yet to move the table elsewhere. One of the two moves would be lost. */
static int check_no_rival(struct job *job, void *arg, struct err *err)
{
    const struct rival_search *search = arg;
    struct buf_reader in = buf_reader_of(job->arguments, job->arguments_len);
    (void)buf_take_le32(&in);
    uint32_t source = buf_take_le32(&in), target = buf_take_le32(&in);
    const char *name = tablespace_name(search->view, target);
    bool is_listed = false;
    (void)buf_take(&in, sizeof(uint8_t) + sizeof(uint64_t));
    while (!is_listed && buf_reader_left(&in) >= sizeof(uint32_t))
        is_listed = buf_take_le32(&in) == search->table->oid;
    if (!is_listed || !name || source != search->table->relation->tablespace ||
        target == search->target)
        return 0;
    err_set(err, ERR_OBJECT_IN_USE, "job %llu is moving table \"%s\" to tablespace \"%s\"",
            (unsigned long long)job->id, search->table->name, name);
    return err_hint(err,
                    "Wait for that job with cairn_job_wait, or cancel it with cairn_job_cancel.");
}

static int create_job(struct ddl *d, const struct move *m, struct err *err)
{
    struct buf arguments = {0};
    uint64_t work = 0;
    if (session_forbid_block(d->s, "SET TABLESPACE", err))
        return err->code;
    for (uint32_t i = 0; i < m->tables.count; i++, task_tick(d->task, TICK_TABLE)) {
        const struct cat_object *table = ddl_find_seen(d, m->db_oid, m->tables.items[i]);
        work += table ? reshard_job_count_entries(d->s->node->kv, table->relation) : 0;
    }
    buf_put_le32(&arguments, m->db_oid);
    buf_put_le32(&arguments, m->source);
    buf_put_le32(&arguments, m->target);
    buf_put_u8(&arguments, m->moves_database);
    buf_put_le64(&arguments, work);
    for (uint32_t i = 0; i < m->tables.count; i++)
        buf_put_le32(&arguments, m->tables.items[i]);
    struct job_spec spec = {.kind = JOB_MOVE,
                            .object_oid = m->moves_database ? 0 : m->tables.items[0],
                            .arguments = arguments.data,
                            .arguments_len = arguments.len};
    ddl_note_changed(d, m->moves_database ? m->db_oid : m->tables.items[0]);
    int rc = job_create(d->task, d->s, &spec, &d->result->job_id, err);
    buf_done(&arguments);
    return rc;
}

/* ---- statements ---- */

static int start(struct ddl *d, struct move *m, bool may_be_job, struct err *err)
{
    if (may_be_job && reshard_job_is_possible(d))
        return create_job(d, m, err);
    for (uint32_t position = 0; !m->is_complete && !m->announces;)
        if (move_next_inside(d, m, &position, NULL, err))
            return err->code;
    if (m->announces) /* The last step needs a transaction of its own. */
        report_former_home(d, catalog_view_object(d->view, m->db_oid),
                           "The statement could not run as a job.",
                           "Repeat the statement outside a pipeline.");
    return 0;
}

/* The partitions of a family belong to different tenants, so each of them moves alone. */
static bool moves_with_family(const struct cat_object *table)
{
    return distribution_is_declared(table->relation) && !is_partition(table) &&
           !is_partitioned(table);
}

static void list_family(struct ddl *d, const struct cat_object *table, struct move *m)
{
    const struct cat_object *member;
    for (uint64_t at = 0; (member = distribution_next_member(d->view, table, &at));) {
        if (!moves_with_family(member))
            continue;
        if (!session_acts_as(d->s, member->owner)) {
            session_notice(d->s, "WARNING", ERR_WARNING,
                           "skipping co-located table \"%s\" --- only its owner can move it",
                           member->name);
            continue;
        }
        session_notice(d->s, "NOTICE", ERR_OK, "co-located table \"%s\" moves too", member->name);
        ddl_oids_add(&m->tables, member->oid, d->arena);
    }
}

int ddl_move_check_commands(const struct ast_alter_table_stmt *stmt, struct err *err)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < ast_count(stmt->cmds); i++)
        count += ast_to(alter_table_cmd, stmt->cmds->items[i])->kind == AST_AT_SET_TABLESPACE;
    return count > 1
               ? err_set(err, ERR_SYNTAX_ERROR, "cannot have multiple SET TABLESPACE subcommands")
               : 0;
}

int ddl_move_table(struct ddl *d, const struct cat_object *table, const char *name, bool is_alone,
                   struct err *err)
{
    struct move m = {.db_oid = d->s->db_oid, .source = table->relation->tablespace};
    if (tablespace_find(d->view, name, &m.target, err))
        return err->code;
    struct rival_search search = {d->view, table, m.target};
    if (job_each_pending(d->task, d->s, JOB_MOVE, check_no_rival, &search, err))
        return err->code;
    if (m.target == m.source)
        return 0;
    if (!table->relation->schema) {
        err_set(err, ERR_WRONG_OBJECT_TYPE,
                "ALTER action SET TABLESPACE cannot be performed on relation \"%s\"", table->name);
        return err_detail(err, "This operation is not supported for %ss.",
                          ddl_kind_name(cat_relkind(table->relation)));
    }
    if (kv_is_temp(table->relation->storage)) {
        ddl_tablespace_warn_temporary(d, table);
        return 0;
    }
    if (ddl_tablespace_use(d, m.target, ddl_tablespace_usual(d), err))
        return err->code;
    ddl_shared_sequence_advise(d, table, m.target);
    ddl_oids_add(&m.tables, table->oid, d->arena);
    if (moves_with_family(table))
        list_family(d, table, &m);
    return start(d, &m, is_alone, err);
}

int ddl_move_database(struct ddl *d, const struct cat_object *database, const char *name,
                      struct err *err)
{
    struct move m = {.db_oid = database->oid,
                     .source = tablespace_of_database(database),
                     .moves_database = true};
    const struct catalog_view inside = {.catalog = d->view->catalog, .db_oid = database->oid};
    const struct cat_object *table;
    if (tablespace_find(d->view, name, &m.target, err))
        return err->code;
    if (m.target == m.source && !database_attributes_get(database).former_tablespace)
        return 0;
    for (uint64_t at = 0; (table = catalog_view_next(&inside, CLASS_RELATION, &at));
         task_tick(d->task, TICK_TABLE))
        if (is_due(&m, table))
            ddl_oids_add(&m.tables, table->oid, d->arena);
    if (session_forbid_block(d->s, "ALTER DATABASE SET TABLESPACE", err) ||
        ddl_tablespace_use(d, m.target, m.source, err))
        return err->code;
    return start(d, &m, true, err);
}

/* ---- ALL IN TABLESPACE ---- */

static int find_listed(struct ddl *d, const char *name, uint32_t *tablespace, struct err *err)
{
    if (tablespace_named(d->view, name) == OID_TABLESPACE_GLOBAL)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "cannot move relations in to or out of pg_global tablespace");
    return tablespace_find(d->view, name, tablespace, err);
}

static bool is_meant(const struct ast_move_all_stmt *stmt, const uint32_t *owners,
                     const struct cat_object *table)
{
    bool is_owned = !stmt->owners;
    for (uint32_t i = 0; i < ast_count(stmt->owners); i++)
        is_owned |= table->owner == owners[i];
    if (!is_owned || table->namespace_oid == OID_PG_CATALOG)
        return false;
    return stmt->kind == AST_OBJ_INDEX
               ? table->relation->n_indexes > 0
               : (stmt->kind == AST_OBJ_MATVIEW) == (cat_relkind(table->relation) == 'm');
}

static int list_meant(struct ddl *d, const struct ast_move_all_stmt *stmt, struct move *m,
                      struct err *err)
{
    uint32_t *owners = arena_array(d->arena, uint32_t, ast_count(stmt->owners) + 1);
    const struct cat_object *table;
    for (uint32_t i = 0; i < ast_count(stmt->owners); i++)
        if (ddl_role(d, ast_to(role_spec, stmt->owners->items[i]), &owners[i], err))
            return err->code;
    for (uint64_t at = 0; (table = catalog_view_next(d->view, CLASS_RELATION, &at));
         task_tick(d->task, TICK_TABLE)) {
        if (!is_due(m, table) || !is_meant(stmt, owners, table))
            continue;
        if (ddl_need(d, table, DDL_NEEDS_OWNER, err))
            return err->code;
        ddl_oids_add(&m->tables, table->oid, d->arena);
    }
    return 0;
}

/* An online copy waits for its switch, so NOWAIT takes the exclusive locks in advance. */
static int lock_at_once(struct ddl *d, const struct move *m, struct err *err)
{
    d->nowait = true;
    for (uint32_t i = 0; i < m->tables.count; i++) {
        int rc = ddl_lock_object(d, m->tables.items[i], KV_ACCESS_EXCLUSIVE, err);
        const struct cat_object *table = catalog_view_object(d->view, m->tables.items[i]);
        if (rc == ERR_LOCK_NOT_AVAILABLE && table)
            return err_set(err, ERR_OBJECT_IN_USE,
                           "aborting because lock on relation \"%s.%s\" is not available",
                           catalog_view_namespace_name(d->view, table->namespace_oid), table->name);
        if (rc)
            return rc;
    }
    d->nowait = false;
    return 0;
}

int ddl_move_all(struct ddl *d, const struct ast_move_all_stmt *stmt, struct err *err)
{
    struct move m = {.db_oid = d->s->db_oid};
    if (find_listed(d, stmt->source, &m.source, err) ||
        find_listed(d, stmt->target, &m.target, err) ||
        ddl_tablespace_use(d, m.target, ddl_tablespace_usual(d), err))
        return err->code;
    if (m.source == m.target)
        return 0;
    if (list_meant(d, stmt, &m, err))
        return err->code;
    if (!m.tables.count) {
        session_notice(d->s, "NOTICE", ERR_OK, "no matching relations in tablespace \"%s\" found",
                       stmt->source);
        return 0;
    }
    if (stmt->kind == AST_OBJ_INDEX)
        return ddl_tablespace_check_index(d, catalog_view_object(d->view, m.tables.items[0]),
                                          stmt->target, err);
    if (stmt->nowait && lock_at_once(d, &m, err))
        return err->code;
    return start(d, &m, !stmt->nowait, err);
}
