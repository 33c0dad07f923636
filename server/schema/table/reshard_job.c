/* reshard_job.c: creates and runs resharding jobs. See reshard_job.h.
 *
 *     arguments := u16 tablets due, u64 rows to copy, text of the statement
 *
 * The slot SLOT_MEMBER is empty until the named table has been resharded. It then has the OID of
 * the last member of the family that has been aligned, or 0, as a u32.
 */
#include "server/schema/table/reshard_job.h"

#include "base/config/optimization.h"
#include "parser/ast_print.h"
#include "planner/catalog/deparse/inherit.h"
#include "planner/catalog/distribution.h"
#include "server/schema/common/ddl.h"
#include "server/schema/common/ddl_access.h"
#include "server/schema/common/ddl_int.h"
#include "server/schema/rows/copy_yield.h"
#include "server/schema/rows/ddl_distribution.h"
#include "server/schema/rows/ddl_reshard.h"
#include "server/schema/rows/reshard_copy.h"
#include "server/session/ddl_event.h"
#include "storage/kv_temp.h"

enum { SLOT_MEMBER = RESHARD_SLOT_PLAN - 1 };
#define DRAIN_POLL_NS UINT64_C(500000000)

static const struct ast_alter_table_cmd *command_of(const struct ast_alter_table_stmt *stmt)
{
    return ast_to(alter_table_cmd, stmt->cmds->items[0]);
}

static int apply_options(struct ddl *d, struct cat_object *table,
                         const struct ast_alter_table_stmt *stmt, struct err *err)
{
    const struct ast_alter_table_cmd *cmd = command_of(stmt);
    bool resets = cmd->kind == AST_AT_RESET_OPTIONS;
    int rc = ddl_set_options(d, table, cmd->options, resets, err);
    return rc ? rc : ddl_distribution_set(d, table, cmd->options, resets, err);
}

/* ---- the statement ---- */

bool reshard_job_is_possible(const struct ddl *d)
{
    const struct session *s = d->s;
    return s->txn.block == TXN_NONE && !s->txn.pipelined && !s->routine_depth &&
           !ddl_event_prevents_job(d->s) && !ddl_event_has_effects(s);
}

bool reshard_job_handles(const struct ddl *d, const struct cat_object *table,
                         const struct ast_alter_table_stmt *stmt)
{
    if (ast_count(stmt->cmds) != 1 || !ddl_may_reshard(table) ||
        kv_is_temp(table->relation->storage))
        return false;

    const struct ast_alter_table_cmd *cmd = command_of(stmt);
    bool gathers_ranges =
        cmd->kind == AST_AT_SET_OPTIONS && ddl_gathers_ranges(d, table, cmd->options);
    return (ddl_sets_placement(stmt) || gathers_ranges) && reshard_job_is_possible(d);
}

uint64_t reshard_job_count_entries(struct kv *kv, const struct cat_relation *r)
{
    uint64_t sum, rows, bytes;
    kv_size_est(kv, r->schema, &sum, &bytes);
    for (const struct cat_index *x = r->indexes; x < r->indexes + r->n_indexes; x++) {
        if (x->schema && x->storage != r->storage) {
            kv_size_est(kv, x->schema, &rows, &bytes);
            sum += rows;
        }
    }
    return sum;
}

static uint64_t estimate_work(struct ddl *d, const struct cat_object *table)
{
    const struct cat_object *member;
    uint64_t work = reshard_job_count_entries(d->s->node->kv, table->relation);
    if (ddl_reshards_members(d, table))
        for (uint64_t at = 0; (member = distribution_next_member(d->view, table, &at));)
            work += reshard_job_count_entries(d->s->node->kv, member->relation);
    return work;
}

int reshard_job_find_any(struct ddl *d, const struct cat_object *table, uint64_t *id,
                         struct err *err)
{
    const struct cat_object *parent, *root = distribution_root(d->view, table);
    int rc = job_find_for_object(d->task, d->s, table->oid, id, err);
    if (!rc && !*id && root != table)
        rc = job_find_for_object(d->task, d->s, root->oid, id, err);
    for (uint32_t i = 0; !rc && !*id && (parent = inherit_parent(d->view, table, i)); i++)
        rc = reshard_job_find_any(d, parent, id, err);
    return rc;
}

static int create_job(struct ddl *d, const struct cat_object *table,
                      const struct ast_alter_table_stmt *stmt, uint16_t tablets_due,
                      struct err *err)
{
    uint64_t other = 0;
    if (session_forbid_block(d->s, "ALTER TABLE", err) ||
        (d->s->is_background && reshard_job_find_any(d, table, &other, err)))
        return err->code;
    if (other)
        return err_set(err, ERR_OBJECT_IN_USE, "table \"%s\" is being changed by job %llu",
                       table->name, (unsigned long long)other);
    struct buf arguments = {0};
    buf_put_le16(&arguments, tablets_due);
    buf_put_le64(&arguments, estimate_work(d, table));
    buf_put_text(&arguments, ast_print(d->arena, &stmt->node));
    struct job_spec spec = {.kind = JOB_RESHARD,
                            .object_oid = table->oid,
                            .arguments = arguments.data,
                            .arguments_len = arguments.len};
    ddl_note_changed(d, table->oid);
    int rc = job_create(d->task, d->s, &spec, &d->result->job_id, err);
    buf_done(&arguments);
    return rc;
}

int reshard_job_submit(struct ddl *d, const struct cat_object *table,
                       const struct ast_alter_table_stmt *stmt, struct err *err)
{
    struct cat_object *changed = cat_object_copy(table);
    uint16_t tablets_due;
    int rc = apply_options(d, changed, stmt, err);
    if (!rc)
        rc = ddl_reshard_check_automatic(d, table, changed, err);
    if (rc || !ddl_reshard_may_move(d, table, changed, &tablets_due))
        return ddl_put_unless(rc, d, table, changed, err);
    cat_object_unref(changed);
    return create_job(d, table, stmt, tablets_due, err);
}

/* ---- the steps ---- */

struct run {
    uint16_t tablets_due;
    struct buf_reader text;
    bool is_complete;
    bool discards_copy; /* The recorded copy needs row versions that are gone. */
};

/* The table is found by its OID, because it may have been renamed while the job did not run. */
static int alter_table(struct ddl *d, struct reshard_copy *copy, struct err *err)
{
    uint32_t oid = copy->job->object_oid;
    struct parse_result parsed;
    if (parse_sql(d->text, strlen(d->text), d->arena, NULL, &parsed, err))
        return err->code;
    const struct ast_node *node = parsed.statements[0].node;
    const struct ast_alter_table_stmt *stmt = ast_to(alter_table_stmt, node);
    if (ddl_lock_object(d, oid, KV_SHARE_UPDATE_EXCLUSIVE, err))
        return err->code;
    const struct cat_object *table = catalog_view_object(d->view, oid);
    if (!table)
        return err_set(err, ERR_UNDEFINED_TABLE, "relation \"%s\" does not exist",
                       stmt->relation->name);
    if (!session_acts_as(d->s, table->owner))
        return err_set(err, ERR_INSUFFICIENT_PRIVILEGE, "must be owner of table %s", table->name);
    struct cat_object *changed = cat_object_copy(table);
    int rc = apply_options(d, changed, stmt, err);
    if (!rc)
        rc = ddl_reshard_table(d, table, changed, copy, err);
    return ddl_put_unless(rc, d, table, changed, err);
}

/* `position` has the contents of SLOT_MEMBER. */
static int reshard_next(struct ddl *d, struct reshard_copy *copy, struct buf *position,
                        struct run *run, struct err *err)
{
    struct job *job = copy->job;
    const struct cat_object *member =
        position->len ? ddl_unaligned_member(d, job->object_oid, load_le32(position->data)) : NULL;
    uint32_t last = member ? member->oid : 0;
    bool has_work = member || !position->len;
    if (run->discards_copy)
        copy->driver.round.ts = 0;
    if (has_work && (member ? ddl_align_member(d, member, copy, err) : alter_table(d, copy, err)))
        return err->code;
    run->is_complete = !has_work || !ddl_unaligned_member(d, job->object_oid, last);
    if (run->is_complete)
        return job_complete(d->task, job, err);
    buf_reset(position);
    buf_put_le32(position, last);
    return job_save(d->task, job, SLOT_MEMBER, position, 0, err);
}

static int take_step(struct task *task, struct job *job, void *arg, struct err *err)
{
    struct run *run = arg;
    struct session *s = job->s;
    while (s->is_background && copy_yield_draining_node(s->node))
        if (task_sleep(task, DRAIN_POLL_NS, err))
            return err->code;
    struct reshard_copy copy = {.job = job, .tablets_due = run->tablets_due};
    struct command_result result = {0};
    struct buf position = {0};
    struct arena arena;
    arena_init(&arena, &s->account);
    struct ddl d = {
        .task = task,
        .s = s,
        .arena = &arena,
        .text = arena_printf(&arena, "%.*s", (int)buf_reader_left(&run->text), run->text.at),
        .quiet = true,
        .result = &result};
    bool has_failed =
        ddl_begin(&d, err) || job_load(task, job, SLOT_MEMBER, &position, NULL, err) ||
        reshard_copy_load(task, &copy, &arena, err) || reshard_next(&d, &copy, &position, run, err);
    int rc = has_failed ? online_copy_fail(&copy.driver, err) : 0;
    run->discards_copy &= !copy.driver.round.ts;
    reshard_copy_done(&copy);
    buf_done(&position);
    ddl_done(&d);
    return rc;
}

static int run_job(struct task *task, struct job *job, struct err *err)
{
    struct run run = {.text = buf_reader_of(job->arguments, job->arguments_len)};
    run.tablets_due = buf_take_le16(&run.text);
    job_set_total(job, buf_take_le64(&run.text));
    if (bug_if(run.text.bad, err))
        return err->code;
    int rc = job_transact(task, job, take_step, &run, err);
    if (rc == ERR_SNAPSHOT_TOO_OLD) { /* A long pause has outlasted the hold. */
        session_notice(job->s, "NOTICE", ERR_OK, "%s, so the statement starts again", err->message);
        err_clear(err);
        job_retreat(job, UINT64_MAX);
        run.discards_copy = true;
        rc = 0;
    }
    while (!rc && !run.is_complete)
        rc = job_transact(task, job, take_step, &run, err);
    return rc;
}

const struct job_ops reshard_job_ops = {.run = run_job, .cleanup = reshard_copy_clean_up};
