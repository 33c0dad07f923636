/* kv_work_journal.c: writes change sets, follows the change journal on every node, and trims it.
 * All readers must find exactly the committed records, at the same LSNs. */
#include "storage/txn/gateway/kv_change_set.h"
#include "storage/txn/route/txn_route.h"
#include "tests/sim/kv_work_int.h"

enum { SCOPE = 7, RECORD_BYTES_MAX = 900, RECORDS = 2, READS_PER_TURN = 40, END_TRIES = 40 };
enum { FOLLOWER_LAG_MS = 1000 };

static uint32_t make_record(uint32_t id, uint32_t number, uint8_t *record)
{
    struct prng prng;
    prng_init(&prng, id * (RECORDS + 1) + number);
    uint32_t len = sizeof id + prng_below(&prng, id % 3 ? SCOPE : RECORD_BYTES_MAX - sizeof id);
    for (uint32_t i = 0; i < len; i++)
        record[i] = (uint8_t)prng_next(&prng);
    store_le32(record, id);
    return len;
}

static uint32_t scope_of(uint32_t id)
{
    return id % SCOPE ? SCOPE : SCOPE + 1;
}

static int append(struct client *c, struct kv_txn *txn, uint32_t id, uint32_t number)
{
    uint8_t record[RECORD_BYTES_MAX];
    uint32_t len = make_record(id, number, record);
    return kv_journal_append(c->task, txn, scope_of(id), record, len, &c->err);
}

/* Starts the list without the data groups, so that writers enlist them beside readers (J13). */
static int start_list(struct client *c)
{
    if (c->w->changes.has_list)
        return 0;

    struct txn_command head = {
        .kind = TXN_ENLIST, .session = PLACE_SYSTEM_GROUP, .epoch = PLACE_SYSTEM_GROUP};
    struct buf command = {0};
    struct txn_answer answer;
    uint8_t status;
    txn_command_begin(&command, &head, NULL);
    int code = txn_send_command(c->task, c->kv, PLACE_SYSTEM_GROUP, &command, 0, &answer, &status,
                                &c->err);
    buf_done(&command);
    c->w->changes.has_list |= !code;
    return code;
}

int kv_work_journal_write(struct client *c, struct kv_txn *txn, uint32_t id)
{
    if (start_list(c))
        return c->err.code;
    for (uint32_t number = 0; number < RECORDS; number++) {
        if (append(c, txn, id, number))
            return c->err.code;
        uint32_t savepoint = kv_savepoint(txn);
        if (draw(c, 2) &&
            (append(c, txn, id, RECORDS) || kv_rollback_to(c->task, txn, savepoint, &c->err)))
            return c->err.code;
    }

    /* No group is in a tablespace here, and none seems to have a table. Readers thus retire each
     * ledger as soon as they can, while writers open it again (J14, J15). */
    if (draw(c, 2))
        txn->writes.change_set->audience = AUDIENCE_OWN;
    return 0;
}

static int check_change_set(struct client *c, struct kv_journal_reader *reader)
{
    struct kv_journal_record got;
    uint8_t wanted[RECORD_BYTES_MAX];
    uint32_t id = 0;
    for (uint32_t number = 0; number <= RECORDS; number++) {
        if (kv_journal_take(c->task, reader, &got, &c->err))
            return c->err.code;
        id = number ? id : load_le32(got.data) % OPS_MAX;
        uint32_t len = number < RECORDS ? make_record(id, number, wanted) : 0;
        if (got.len != len || (len && memcmp(got.data, wanted, len) != 0))
            kv_work_fail(c->w, "record %u of change set %u is wrong", number, id);
    }
    struct change_set *set = &c->w->changes.sets[id];
    if (set->lsn && set->lsn != got.lsn)
        kv_work_fail(c->w, "change set %u has two LSNs", id);
    set->lsn = got.lsn;
    return 0;
}

/* Reads on from *position, and then compares its LSN with the totals of the groups. */
static int follow(struct client *c, struct kv_journal_position *position)
{
    struct kv_journal_reader *reader = kv_journal_open(c->task, c->kv, SCOPE, position);
    struct kv_journal_position total;
    int code = 0;
    for (int i = 0; i < READS_PER_TURN && !code && !(c->stop && *c->stop); i++) {
        bool found;
        code = kv_journal_next(c->task, reader, env_mono_ns(c->task->env) + SCOPE * WORK_MS, &found,
                               &c->err);
        if (!code && found)
            code = check_change_set(c, reader);
        if (!code)
            *position = kv_journal_reached(reader);
    }
    kv_journal_close(reader);
    if (code || kv_journal_position_at(c->task, c->kv, SCOPE, kv_journal_position_ts(position),
                                       &total, &c->err))
        return c->err.code;
    if (!memcmp(total.key, position->key, sizeof total.key) &&
        (total.lsn != position->lsn || total.count != position->count))
        kv_work_fail(c->w, "a reader's LSN differs from the total");
    return 0;
}

/* The difference is arbitrary, because all readers must agree on the LSNs whatever it is (J16). */
static int align(struct client *c)
{
    struct kv_txn_options options = {.isolation = KV_READ_COMMITTED, .class_ = TASK_TXN};
    struct kv_txn *txn = kv_txn_begin(c->kv, &options);
    uint32_t scope = SCOPE + draw(c, 2);
    uint64_t own_lsn = (2 * draw(c, RECORD_BYTES_MAX)) + 1;
    if (!kv_journal_align(c->task, txn, scope, own_lsn, RECORD_BYTES_MAX, &c->err))
        return kv_commit(c->task, txn, NULL, &c->err);
    kv_abort(c->task, txn);
    return c->err.code;
}

int kv_work_journal_read(struct client *c)
{
    struct kv_journal_position *slots = c->w->changes.slots;
    hlc_time floor = HLC_MAX;
    uint64_t kept_bytes;
    if (start_list(c) || follow(c, &slots[kv_self(c->kv) - 1]))
        return c->err.code;

    bool had_open;
    if (kv_journal_retire_ledgers(c->task, c->kv, &had_open, &c->err) || (draw(c, 2) && align(c)))
        return c->err.code;

    for (int i = 0; i < JOURNAL_READERS; i++)
        if (kv_journal_position_ts(&slots[i]) < floor)
            floor = kv_journal_position_ts(&slots[i]);
    return kv_journal_trim(c->task, c->kv, floor, &kept_bytes, &c->err);
}

void kv_work_journal_check_end(struct client *c)
{
    struct journal_history *history = &c->w->changes;
    struct kv_journal_position position = history->slots[0];
    uint64_t kept_bytes = 1;
    for (int tries = 0; kept_bytes && tries < END_TRIES;) {
        uint64_t count = position.count;
        if (follow(c, &position) ||
            kv_journal_trim(c->task, c->kv, kv_journal_position_ts(&position), &kept_bytes,
                            &c->err))
            kept_bytes = 1;
        tries += position.count == count;
    }
    /* The simulator also checks the followers, which apply the last entry later. */
    if (kept_bytes || task_sleep(c->task, FOLLOWER_LAG_MS * WORK_MS, &c->err))
        kv_work_fail(c->w, "the journal does not become empty: %s", c->err.message);
    for (uint32_t id = 0; id < history->count; id++) {
        const struct change_set *set = &history->sets[id];
        bool is_due = set->state == OP_COMMITTED && scope_of(id) == SCOPE;
        if (set->lsn ? set->state == OP_ABORTED || scope_of(id) != SCOPE : is_due)
            kv_work_fail(c->w, "change set %u is %s", id, is_due ? "missing" : "unexpected");
    }
}
