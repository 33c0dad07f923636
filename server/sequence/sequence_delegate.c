/* sequence_delegate.c: chooses a sequence's delegate, and borrows and recalls its values. */
#include "server/sequence/sequence_delegate.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/hash.h"
#include "base/mem.h"
#include "planner/catalog/tablespace.h"
#include "server/catalog/node_catalog.h"
#include "server/sequence/sequence.h"
#include "server/sequence/sequence_sweep.h"
#include "storage/kv_delegate.h"
#include "storage/tablet/place.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_regions.h"

#define BACKGROUND_NS UINT64_C(10000000000)
#define TELL_NS UINT64_C(2000000000)
#define SWEEP_NS UINT64_C(1000000000)

/* A delegate borrows at most this fraction of all values, which a change of leader skips. */
enum { SPAN_PER_RANGE = 1024, CLUSTER_ID_BYTES = 16, TICK_RELATION = 4 };

/* ---- choosing the delegate ---- */

/* Returns the table or database whose tablespace is the sequence's, or NULL for pg_default. */
static const struct cat_object *find_host(const struct catalog *catalog,
                                          const struct cat_object *sequence)
{
    uint32_t owner = sequence->relation->sequence->owner_table;
    const struct cat_object *host = catalog_find(catalog, owner ? owner : sequence->db_oid);
    if (!host || !(owner ? host->relation->tablespace : tablespace_of_database(host)))
        return NULL;
    return host;
}

bool sequence_delegate_applies(const struct catalog *catalog, const struct cat_object *sequence)
{
    return OPTIMIZATION(sequence_delegation) && find_host(catalog, sequence);
}

/* Returns the delegate's group by the node's newest catalog, or 0 if there is none. The tag changes
 * whenever the sequence may have been served in another way in between. */
static uint32_t choose_group(const struct sql_node *node, const struct cat_object *sequence,
                             uint64_t *tag)
{
    uint64_t number = 0;
    struct catalog *catalog = node_catalog_get(node->catalog, &number);
    const struct cat_object *host = find_host(catalog, sequence);
    const struct kv_schema *schema = host && host->relation ? host->relation->schema : NULL;
    uint32_t group = 0;
    if (schema && schema->groups) {
        group = schema->groups[0];
        *tag = hash_u64(schema->id, sequence->version);
    } else if (host && !host->relation) {
        uint32_t groups[PLACE_DATA_GROUPS_MAX];
        if (store_tablespace_groups(node->store, tablespace_of_database(host), groups))
            group = groups[0];
        *tag = hash_u64(host->version, sequence->version);
    }
    catalog_unref(catalog);
    return group;
}

/* ---- the record ---- */

struct record {
    struct datum key[2];
    struct row_update update;
    uint32_t group; /* It is 0 if no group of this cluster is recorded. */
};

/* Returns false if the cluster has never had a tablespace, and so has no records. */
static bool may_have_records(const struct sql_node *node)
{
    if (!node->store)
        return false;
    for (uint32_t group = store_group_count(node->store); group > PLACE_SYSTEM_GROUP; group--)
        if (store_group_tablespace(node->store, group) != TABLESPACE_DEFAULT)
            return true;
    /* The membership record may be behind the catalog. */
    uint64_t number = 0, at = 0;
    struct catalog *catalog = node_catalog_get(node->catalog, &number);
    const struct cat_object *tablespace = NULL;
    do {
        tablespace = catalog_next_of(catalog, CLASS_TABLESPACE, &at);
    } while (tablespace && tablespace->oid < PLACE_SYSTEM_STORAGES);
    catalog_unref(catalog);
    return tablespace != NULL;
}

/* A restore and a standby copy the records of another cluster, whose groups are different. */
static int64_t name_group(const struct sql_node *node, uint32_t group)
{
    uint64_t cluster = hash_bytes(store_cluster_id(node->store), CLUSTER_ID_BYTES, 0);
    return (int64_t)(cluster >> 33 << 32 | group);
}

/* Reads the record in the transaction `within`, or without a lock if that is NULL. */
static int read_record(struct task *task, const struct row_update *row, struct kv_txn *within,
                       struct record *record, struct err *err)
{
    struct datum columns[2];
    bool found = false;
    record->update = sequence_row_update(row->node, 0, 0, record->key);
    record->key[0] = datum_i64(-1);
    record->key[1] = datum_i64(-row->key[1].u.i64);
    record->update.within = within;
    record->update.options = row->options;
    record->update.looks = !within;
    if (row_update_begin(task, &record->update, columns, &found, err))
        return err->code;
    if (!within)
        row_update_cancel(task, &record->update);
    uint32_t group = found ? (uint32_t)columns[0].u.i64 : 0;
    record->group = found && columns[0].u.i64 == name_group(row->node, group) ? group : 0;
    return 0;
}

/* A group of 0 deletes the record. */
static int write_record(struct task *task, struct record *record, uint32_t group, struct err *err)
{
    struct datum columns[2];
    bool again = false;
    sequence_state_put((struct kv_counter_state){name_group(record->update.node, group), true},
                       columns);
    if (row_update_end(task, &record->update, group ? columns : NULL, &again, err))
        return err->code;
    return again ? err_set(err, ERR_SERIALIZATION_FAILURE,
                           "could not serialize access due to a concurrent change of a sequence")
                 : 0;
}

/* ---- reading and recalling the delegate's values ---- */

/* Sends PEEK or RECALL, and takes the unused values out of `columns` if invariant 2 allows it. */
static int ask_delegate(struct task *task, const struct row_update *row, uint32_t group,
                        enum kv_delegate_kind kind, struct datum *columns, struct err *err)
{
    struct kv_delegate_request request = {.kind = kind, .sequence = (uint32_t)row->key[1].u.i64};
    struct kv_delegate_answer answer = {.outcome = KV_DELEGATE_WAIT};
    while (answer.outcome == KV_DELEGATE_WAIT)
        if (task_check(task, err) || kv_delegate_send(task, row->node->kv, group, &request,
                                                      row->options.deadline_ns, &answer, err))
            return err->code;
    struct kv_counter_state state = sequence_state_of(columns);
    if (answer.outcome == KV_DELEGATE_DONE && answer.ceiling.last == state.last &&
        answer.ceiling.is_called == state.is_called)
        sequence_state_put(answer.state, columns);
    return 0;
}

int sequence_row_exclude_unused(struct task *task, const struct row_update *row,
                                struct datum *columns, struct err *err)
{
    struct record record;
    if (row->memory || !may_have_records(row->node))
        return 0;
    if (read_record(task, row, NULL, &record, err))
        return err->code;
    return record.group ? ask_delegate(task, row, record.group, KV_DELEGATE_PEEK, columns, err) : 0;
}

int sequence_delegate_recall(struct task *task, struct row_update *row, struct datum *columns,
                             struct err *err)
{
    struct record record;
    if (row->memory || !may_have_records(row->node))
        return 0;
    if (read_record(task, row, row->txn, &record, err) ||
        (record.group && ask_delegate(task, row, record.group, KV_DELEGATE_RECALL, columns, err)))
        return err->code;
    return record.update.found ? write_record(task, &record, 0, err) : 0;
}

/* ---- former delegates ---- */

/* Recalls the values of a recorded group other than `group`. A group that does not answer is found
 * out before the row is locked, so that it does not keep others from the row. */
static int recall_former(struct task *task, struct sql_node *node,
                         const struct cat_object *sequence, uint32_t group, struct err *err)
{
    struct datum key[2], columns[2];
    struct row_update row = sequence_row_update(node, sequence->db_oid, sequence->oid, key);
    struct record record;
    bool found = false, again = false;
    row.options = (struct kv_txn_options){.isolation = KV_READ_COMMITTED,
                                          .class_ = TASK_TXN,
                                          .deadline_ns = env_mono_ns(task->env) + SWEEP_NS};
    if (read_record(task, &row, NULL, &record, err))
        return err->code;
    if (!record.group || record.group == group)
        return 0;
    sequence_state_put((struct kv_counter_state){0}, columns);
    if (ask_delegate(task, &row, record.group, KV_DELEGATE_PEEK, columns, err) ||
        sequence_row_begin(task, &row, columns, &found, err))
        return err->code;
    int rc = found ? sequence_delegate_recall(task, &row, columns, err) : 0;
    if (rc || !found) {
        row_update_cancel(task, &row);
        return rc;
    }
    if (row_update_end(task, &row, columns, &again, err))
        return err->code;
    if (again)
        return err_set(err, ERR_SERIALIZATION_FAILURE, "the sequence has changed concurrently");
    log_event(node->log, LOG_INFO, "sequence_moved", LOG_U64("oid", sequence->oid),
              LOG_U64("from_group", record.group));
    return 0;
}

void sequence_delegate_sweep(struct task *task, struct sql_node *node, struct catalog *catalog,
                             struct delegate_sweep *sweep)
{
    if (sweep->version == catalog_version(catalog) || !may_have_records(node))
        return;
    mono_ns end = env_mono_ns(task->env) + SWEEP_NS;
    struct intmap checked = {0};
    const struct cat_object *obj;
    bool is_complete = true;
    for (uint64_t at = 0; (obj = catalog_next_of(catalog, CLASS_RELATION, &at));
         task_tick(task, TICK_RELATION)) {
        if (!obj->relation->sequence)
            continue;
        struct err ignored; /* The next sweep tries again. */
        uint64_t tag = 0;
        uint32_t group = choose_group(node, obj, &tag);
        uint64_t key = hash_u64(tag, obj->oid);
        if (intmap_get(&sweep->checked, key) ||
            (env_mono_ns(task->env) < end && !recall_former(task, node, obj, group, &ignored)))
            intmap_put(&checked, key, sweep);
        else
            is_complete = false;
    }
    intmap_done(&sweep->checked);
    *sweep = (struct delegate_sweep){checked, is_complete ? catalog_version(catalog) : 0};
}

/* ---- borrowing values ---- */

struct borrowing {
    struct datum key[2];
    struct row_update row;
    uint32_t group;
    int64_t start;
    uint64_t wanted; /* The values that a caller waits for. It is 0 in the background. */
    struct kv_delegate_request fill; /* Its kind becomes FILL once the values are committed. */
    bool is_exhausted;               /* Neither the row nor the delegate has values left. */
};

static uint64_t choose_count(const struct borrowing *b, uint64_t suggested)
{
    const struct kv_counter_options *options = &b->fill.options;
    int128 steps = ((int128)options->max - options->min) / options->increment;
    uint64_t most = (uint64_t)((steps < 0 ? -steps : steps) / SPAN_PER_RANGE);
    uint64_t count = suggested < most ? suggested : most;
    return count > b->wanted ? count : b->wanted + !b->wanted;
}

/* Prepares the FILL under the row's lock, and puts the row's new state into `columns`. Clears
 * *is_due if the ticket has ended. */
static int plan_fill(struct task *task, struct borrowing *b, struct datum *columns, bool *is_due,
                     struct err *err)
{
    struct kv_delegate_request claim = b->fill;
    struct kv_delegate_answer answer;
    struct record record;
    claim.kind = KV_DELEGATE_CLAIM;
    if (read_record(task, &b->row, b->row.txn, &record, err))
        return err->code;
    claim.continues = record.group == b->group;
    *is_due = claim.continues || b->wanted;
    if (!*is_due)
        return 0;
    /* The recall comes first, because a claim makes other recalls wait for this caller. */
    if ((record.group && !claim.continues &&
         ask_delegate(task, &b->row, record.group, KV_DELEGATE_RECALL, columns, err)) ||
        kv_delegate_send(task, b->row.node->kv, b->group, &claim, b->row.options.deadline_ns,
                         &answer, err))
        return err->code;
    *is_due = answer.outcome == KV_DELEGATE_DONE;
    if (!*is_due)
        return 0;
    struct kv_counter_state state = b->fill.base = sequence_state_of(columns);
    b->fill.count =
        kv_counter_advance(&b->fill.options, &state, choose_count(b, answer.range.count)).count;
    sequence_state_put(state, columns);
    return claim.continues ? 0 : write_record(task, &record, b->group, err);
}

/* Makes one attempt, because the caller of another would keep the ticket claimed while it waits for
 * the row. */
static int advance_row(struct task *task, struct borrowing *b, struct err *err)
{
    struct datum columns[2];
    bool found = false, is_due = false, again = false;
    if (sequence_row_begin(task, &b->row, columns, &found, err))
        return err->code;
    if (!found)
        sequence_state_put((struct kv_counter_state){.last = b->start}, columns);
    int rc = plan_fill(task, b, columns, &is_due, err);
    if (rc || !is_due) {
        row_update_cancel(task, &b->row);
        return rc == ERR_SERIALIZATION_FAILURE ? 0 : rc;
    }
    if (row_update_end(task, &b->row, columns, &again, err))
        return err->code;
    if (!again)
        b->fill.kind = KV_DELEGATE_FILL;
    return 0;
}

/* Ends the ticket in any case. If that message is lost, the ticket expires. */
static int borrow(struct task *task, struct borrowing *b, struct err *err)
{
    struct kv_delegate_answer answer;
    struct err ignored;
    int rc = advance_row(task, b, err);
    task_mask(task);
    bool is_told = !kv_delegate_send(task, b->row.node->kv, b->group, &b->fill,
                                     env_mono_ns(task->env) + TELL_NS, &answer, &ignored);
    task_unmask(task);
    b->is_exhausted = is_told && b->fill.kind == KV_DELEGATE_FILL && !b->fill.count &&
                      answer.outcome == KV_DELEGATE_NONE;
    return rc;
}

static void borrow_in_background(struct task *task, void *take_borrowing)
{
    struct borrowing *b = take_borrowing;
    struct kv *kv = b->row.node->kv;
    struct err ignored; /* A later caller tries again, and at last one that reports the error. */
    b->row.options = (struct kv_txn_options){.isolation = KV_READ_COMMITTED,
                                             .class_ = TASK_TXN,
                                             .deadline_ns = env_mono_ns(task->env) + BACKGROUND_NS};
    (void)borrow(task, b, &ignored);
    free(b);
    kv_delegate_fiber_done(kv);
}

static struct borrowing *create_borrowing(const struct row_update *row,
                                          const struct cat_object *sequence, uint32_t group,
                                          uint64_t ticket)
{
    struct borrowing *b = mem_zalloc(1, sizeof *b);
    b->row = sequence_row_update(row->node, sequence->db_oid, sequence->oid, b->key);
    b->row.options = row->options;
    b->group = group;
    b->start = sequence->relation->sequence->start;
    b->fill =
        (struct kv_delegate_request){.kind = KV_DELEGATE_ABANDON,
                                     .sequence = sequence->oid,
                                     .ticket = ticket,
                                     .options = sequence_options_of(sequence->relation->sequence)};
    return b;
}

int sequence_delegate_draw(struct task *task, struct row_update *row,
                           const struct cat_object *sequence, uint64_t wanted,
                           struct kv_counter_range *range, struct err *err)
{
    struct kv_delegate_request take = {
        .kind = KV_DELEGATE_TAKE, .sequence = sequence->oid, .count = wanted};
    struct kv_delegate_answer answer = {0};
    for (bool is_exhausted = false; !answer.range.count && !is_exhausted;) {
        uint32_t group = choose_group(row->node, sequence, &take.tag);
        if (!group)
            return sequence_draw(task, row, sequence->relation->sequence, wanted, range, err);
        if (task_check(task, err) || kv_delegate_send(task, row->node->kv, group, &take,
                                                      row->options.deadline_ns, &answer, err))
            return err->code;
        if (!answer.ticket)
            continue;
        struct borrowing *b = create_borrowing(row, sequence, group, answer.ticket);
        if (answer.range.count) {
            kv_delegate_spawn(task, row->node->kv, borrow_in_background, b);
            continue;
        }
        b->wanted = wanted;
        int rc = borrow(task, b, err);
        is_exhausted = b->is_exhausted;
        free(b);
        if (rc)
            return rc;
    }
    *range = answer.range;
    return 0;
}
