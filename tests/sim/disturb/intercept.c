/* intercept.c: everything that depends on the inside of the storage layer.
 *
 * The linker's --wrap option sends the server's calls here, so the server needs no test code.
 */
#include "storage/txn/entry/kv_read.h"
#include "storage/txn/gateway/kv_txn.h"
#include "storage/txn/group/txn_group.h"
#include "storage/txn/leader/txn_leader.h"
#include "storage/txn/leader/txn_reclaim.h"
#include "storage/txn/leader/txn_scan.h"
#include "storage/txn/route/txn_route.h"
#include "tests/sim/disturb/disturb.h"

#define INTERCEPT(name)                                                                            \
    extern typeof(name) real_##name __asm__("__real_" #name);                                      \
    extern typeof(name) intercept_##name __asm__("__wrap_" #name)

INTERCEPT(txn_send);
INTERCEPT(txn_eval);
INTERCEPT(txn_restore);
INTERCEPT(txn_scan_open);
INTERCEPT(kv_commit);
INTERCEPT(kv_abort);
INTERCEPT(kv_rollback_to);

static struct pass *pass;

void intercept_start(struct pass *started)
{
    pass = started;
}

const struct kv_txn *intercept_find_txn(const struct kv_client *client, const struct kv_txn_id *id)
{
    const struct kv_txn *txn = client->first;
    while (txn && !kv_txn_id_equal(&txn->id, id))
        txn = txn->next_of_client;
    return txn;
}

bool intercept_is_named(const struct kv_txn *txn, storage_id table)
{
    struct buf_reader in = buf_reader_of(txn->statement.tables.data, txn->statement.tables.len);
    for (; buf_reader_left(&in); buf_take_u8(&in))
        if (buf_take_varint(&in) == table)
            return true;
    return false;
}

uint64_t intercept_table_bit(storage_id table)
{
    return kv_txn_table_bit(&(struct kv_schema){.home = table});
}

uint64_t intercept_written_tables(const struct kv_txn *txn)
{
    uint64_t tables = txn->writes.table_bits;
    for (const struct kv_private *table = txn->created.tables; table; table = table->next)
        tables |= intercept_table_bit(table->id);
    return tables;
}

uint32_t intercept_seq(const struct kv_txn *txn)
{
    return txn->seq;
}

void intercept_set_spill_bytes(struct kv *kv, uint64_t bytes)
{
    kv->spill_bytes = bytes;
}

/* ---- wrapped functions ---- */

int intercept_txn_send(struct task *task, struct kv *kv, struct txn_call *call, bool repeatable,
                       struct txn_result *result, struct err *err)
{
    struct sender sender;
    if (site_find_sender(pass, &call->txn, &sender)) {
        kv_txn_check(sender.txn);
        site_reach(task, pass, POINT_REQUEST, &sender, (struct site){.group = call->group});
    }
    return real_txn_send(task, kv, call, repeatable, result, err);
}

/* A leader may follow its clients during a forced spill. Its successor has four seconds to replay
 * the lock log (G2), which is not enough if each of many small requests spills. */
enum txn_restored intercept_txn_restore(struct task *task, struct txn_group *g,
                                        const struct txn_lock_report *report,
                                        const struct buf *handover, uint64_t deadline_ns)
{
    enum { REPLAY_SPILL_BYTES = 32 * 1024 };
    if (g->kv->spill_bytes < REPLAY_SPILL_BYTES)
        intercept_set_spill_bytes(g->kv, REPLAY_SPILL_BYTES);
    return real_txn_restore(task, g, report, handover, deadline_ns);
}

/* While a read restart is due, leaders list an undecided commit for each new snapshot. The server
 * can then make its snapshot final, and only a scan whose snapshot is not final restarts (R16). */
int intercept_txn_eval(struct task *task, struct txn_group *g, const struct txn_call *call,
                       struct txn_result *result, struct err *err)
{
    struct sender sender;
    int code = real_txn_eval(task, g, call, result, err);
    bool is_final =
        !code && call->op == TXN_OP_OPEN && result->status == TXN_OK && !result->body.len;

    if (is_final && site_find_sender(pass, &call->txn, &sender) && pass->armed &&
        pass->armed->point == POINT_SCAN) {
        buf_put_le32(&result->body, call->txn.gateway);
        buf_put_le32(&result->body, call->txn.boot_epoch);
        buf_put_le64(&result->body, UINT32_MAX + sim_event_count(pass->world->sim));
    }
    return code;
}

static bool may_restart(const struct kv_txn *txn, const struct kv_read *read, uint32_t group,
                        storage_id table)
{
    bool excludes_writers = kv_txn_private(txn, table) || intmap_get(&txn->locks.by_table, table);
    if (excludes_writers)
        return false;

    for (uint32_t i = 0; i < read->n_pending; i++)
        if (read->pending[i].group == group)
            return true;
    return !kv_read_is_opened(read, group) && read->uncertain_limit > read->read_ts;
}

int intercept_txn_scan_open(struct task *task, struct txn_group *g, const struct kv_read *read,
                            const struct txn_scan_spec *spec, struct txn_scan **out,
                            struct txn_result *result, struct err *err)
{
    struct sender sender;
    if (g->leading && site_find_sender(pass, &read->txn, &sender)) {
        struct site site = {.group = group_id(g->group)};
        site.may_restart = may_restart(sender.txn, read, site.group, spec->schema->home);
        if (site_reach(task, pass, POINT_SCAN, &sender, site)) {
            result->status = TXN_OK;
            return txn_fail_restart(result, err);
        }
        if (g->kv == sender.txn->kv)
            site_reach(task, pass, POINT_REQUEST, &sender, site);
    }
    return real_txn_scan_open(task, g, read, spec, out, result, err);
}

int intercept_kv_commit(struct task *task, struct kv_txn *txn, hlc_time *commit_ts, struct err *err)
{
    struct kv_txn_id id = txn->id;
    kv_txn_check(txn);
    if (pass)
        pass->written_tables |= intercept_written_tables(txn);

    int code = real_kv_commit(task, txn, commit_ts, err);
    if (code)
        gapless_roll_back(id, 0);
    return code;
}

void intercept_kv_abort(struct task *task, struct kv_txn *txn)
{
    kv_txn_check(txn);
    gapless_roll_back(txn->id, 0);
    real_kv_abort(task, txn);
}

int intercept_kv_rollback_to(struct task *task, struct kv_txn *txn, uint32_t savepoint,
                             struct err *err)
{
    gapless_roll_back(txn->id, savepoint);
    return real_kv_rollback_to(task, txn, savepoint, err);
}
