/* txn_eval_ledger.c: the parts of a data group and of the system group in the life of a ledger. */
#include "storage/txn/leader/txn_eval_ledger.h"

#include "base/runtime/log.h"
#include "storage/kv_commit_ticket.h"
#include "storage/txn/entry/txn_journal.h"
#include "storage/txn/entry/txn_ledger.h"
#include "storage/txn/route/txn_route.h"

enum { POLL_MS = 2, POLLS_MAX = 250 };

static int propose(struct task *task, struct txn_group *g, enum txn_ledger_place place,
                   const struct txn_ledger *ledger, uint8_t *status, struct err *err)
{
    struct buf command = {0};
    struct txn_answer answer;
    txn_ledger_make_command(place, ledger, &command);
    int code = txn_group_propose(task, g, &command, status, &answer, err);
    buf_done(&command);
    if (*status == TXN_UNSURE)
        *status = TXN_BUSY; /* The request can be repeated. */
    return code;
}

/* Waits for a short time until `measure` reaches `ts`. Returns false if it does not, if the
 * leadership ends, or if the task is canceled. */
static bool await_ts(struct task *task, const struct txn_group *g, raft_term term,
                     hlc_time (*measure)(const struct txn_group *g), hlc_time ts)
{
    struct err canceled;
    for (uint32_t polls = 0; polls < POLLS_MAX && txn_group_is_leading(g, term); polls++) {
        if (measure(g) >= ts)
            return true;
        if (task_sleep(task, POLL_MS * TXN_MS, &canceled))
            break;
    }
    return false;
}

/* ---- opening ---- */

/* Has the system group list the ledger as open, and sets its version. Returns the timestamp up to
 * which readers may have got without it, or 0 after a failure. */
static hlc_time have_listed(struct task *task, struct kv *kv, struct txn_ledger *ledger,
                            uint64_t deadline_ns)
{
    struct buf request = {0};
    buf_put_u8(&request, JOURNAL_OPEN);
    txn_ledger_encode(ledger, &request);
    struct txn_call call = {.op = TXN_OP_JOURNAL,
                            .group = PLACE_SYSTEM_GROUP,
                            .txn = {kv->self, kv->boot_epoch, KV_TXN_FOR_OTHER_NODE},
                            .deadline_ns = deadline_ns,
                            .body = request.data,
                            .body_len = request.len};

    struct txn_result result = {0};
    struct err failure;
    hlc_time ts = 0;
    if (!txn_send(task, kv, &call, true, &result, &failure)) {
        struct buf_reader in = buf_reader_of(buf_text(&result.body), result.body.len);
        buf_take(&in, JOURNAL_HEAD_BYTES);
        ledger->version = buf_take_le64(&in);
        ts = buf_take_le64(&in);
    }
    buf_done(&result.body);
    buf_done(&request);
    return ts;
}

int txn_eval_ledger_open(struct task *task, struct txn_group *g, uint32_t scope,
                         uint64_t deadline_ns, struct err *err)
{
    struct txn_ledger ledger = txn_ledger_get_own(g->group, scope);
    if (txn_ledger_is_open(&ledger))
        return 0;

    raft_term term = g->term;
    ledger.group = group_id(g->group);
    hlc_time ts = have_listed(task, g->kv, &ledger, deadline_ns);
    if (ts && await_ts(task, g, term, txn_eval_journal_passed_ts, ts)) {
        struct buf command = {0};
        txn_ledger_make_command(LEDGER_OWN, &ledger, &command);
        txn_group_try_propose(task, g, &command);
    }
    return task_check(task, err);
}

/* The timestamp is chosen like that of a commit, so it also covers earlier leaders. */
static int list_as_open(struct task *task, struct txn_group *g, const struct txn_ledger *own,
                        struct txn_result *result, struct err *err)
{
    /* After a recovery, either of the two groups can be behind the other. */
    uint64_t listed_version = txn_ledger_get_listed(g->group, own->scope, own->group).version;
    struct txn_ledger ledger = {.scope = own->scope, .group = own->group};
    ledger.version = (own->version > listed_version ? own->version : listed_version) | 1;

    if (ledger.version > listed_version &&
        propose(task, g, LEDGER_LISTED, &ledger, &result->status, err))
        return err->code;
    if (result->status == TXN_OK && g->leading) {
        buf_put_le64(&result->body, ledger.version);
        buf_put_le64(&result->body, txn_group_choose_ts(g));
    }
    return 0;
}

/* ---- closing ---- */

struct search {
    const struct kv_database_lookup *lookup;
    uint32_t database;
    bool is_found;
};

static void check_tablet(void *arg, uint64_t storage, uint16_t shard, struct lsm *lsm)
{
    struct search *search = arg;
    if (!search->is_found)
        search->is_found = search->lookup->find(search->lookup->arg, storage) == search->database;
}

/* A wrong answer costs only time, because a commit opens its ledger again. */
static bool has_table_of(struct txn_group *g, uint32_t database)
{
    struct search search = {&g->kv->database_lookup, database};
    if (database && search.lookup->find)
        group_tablet_each(g->group, 0, check_tablet, &search);
    return search.is_found;
}

static int close_ledger(struct task *task, struct txn_group *g, const struct txn_ledger *listed,
                        struct txn_result *result, struct err *err)
{
    if (has_table_of(g, listed->scope))
        return 0;

    /* The listed version is higher while the ledger is being opened, which this cancels. */
    raft_term term = g->term;
    struct txn_ledger closed = txn_ledger_get_own(g->group, listed->scope);
    uint64_t own_version = closed.version;
    closed.version = listed->version > own_version ? listed->version : own_version;
    closed.version += txn_ledger_is_open(&closed);
    if (closed.version > own_version && propose(task, g, LEDGER_OWN, &closed, &result->status, err))
        return err->code;

    /* The commits that began while it was open hold the closed timestamp below this one (J4). */
    if (result->status != TXN_OK || !txn_group_is_leading(g, term) ||
        !await_ts(task, g, term, txn_eval_journal_closed_ts, txn_group_choose_ts(g)))
        return task_check(task, err);

    struct txn_ledger ledger = txn_ledger_get_own(g->group, listed->scope);
    ledger.group = listed->group;
    if (!ledger.scope) {
        struct txn_journal journal = txn_journal_get(g->group);
        ledger.size = journal.size;
        ledger.count = journal.count;
        ledger.newest_ts = journal.shared_ts;
    }
    if (ledger.version == closed.version)
        txn_ledger_encode(&ledger, &result->body);
    return 0;
}

static int retire(struct task *task, struct txn_group *g, const struct txn_ledger *closed,
                  struct txn_result *result, struct err *err)
{
    if (propose(task, g, LEDGER_LISTED, closed, &result->status, err))
        return err->code;

    if (txn_ledger_get_listed(g->group, closed->scope, closed->group).version == closed->version)
        log_event(g->kv->env->log, LOG_INFO, "journal_group_retired",
                  LOG_U64("group", closed->group), LOG_U64("database", closed->scope));
    return 0;
}

int txn_eval_ledger(struct task *task, struct txn_group *g, uint8_t request, struct buf_reader in,
                    struct txn_result *result, struct err *err)
{
    struct txn_ledger ledger;
    bool is_valid = txn_ledger_take(&in, &ledger) && ledger.group > PLACE_SYSTEM_GROUP;
    uint32_t addressee = request == JOURNAL_CLOSE ? ledger.group : PLACE_SYSTEM_GROUP;
    if (!is_valid || group_id(g->group) != addressee)
        return err_set(err, ERR_PROTOCOL_VIOLATION, "request for a ledger is malformed");

    if (request == JOURNAL_OPEN)
        return list_as_open(task, g, &ledger, result, err);
    if (request == JOURNAL_CLOSE)
        return close_ledger(task, g, &ledger, result, err);
    return retire(task, g, &ledger, result, err);
}
