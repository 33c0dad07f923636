/* kv_journal_groups.c: learns which groups have a change journal, and enlists further ones. */
#include "storage/txn/gateway/kv_journal_groups.h"

#include "storage/kv_commit_ticket.h"
#include "storage/tablet/store_regions.h"
#include "storage/txn/entry/txn_journal.h"
#include "storage/txn/entry/txn_ledger.h"

enum { GROUP_LISTED = 1, GROUP_WRITABLE = 2 };
enum { PAUSE_MS_MAX = 32 };

/* ---- what the node knows ---- */

static bool has_flags(const struct kv *kv, uint32_t group, uint8_t flags)
{
    return (atomic_load(&kv->journal_groups[group]) & flags) == flags;
}

static void add_flags(struct kv *kv, uint32_t group, uint8_t flags)
{
    if (!has_flags(kv, group, flags))
        atomic_fetch_or(&kv->journal_groups[group], flags);
}

bool kv_journal_is_listed(const struct kv *kv, uint32_t group)
{
    return group == PLACE_SYSTEM_GROUP || has_flags(kv, group, GROUP_LISTED);
}

bool kv_journal_is_in_tablespace(const struct kv *kv, uint32_t group)
{
    return group > PLACE_SYSTEM_GROUP &&
           store_group_tablespace(kv->store, group) != TABLESPACE_DEFAULT;
}

/* J15 */
static bool is_passed(const struct txn_ledger *ledger, const uint8_t *key)
{
    uint8_t last[KV_JOURNAL_KEY_BYTES];
    txn_journal_key_after(last, ledger->newest_ts);
    return !txn_ledger_is_open(ledger) &&
           (!ledger->newest_ts || memcmp(key, last, sizeof last) >= 0);
}

uint32_t kv_journal_find_needed(const struct kv *kv, const struct kv_journal_response *system,
                                uint32_t scope, const uint8_t *key, struct journal_group_set *out)
{
    uint32_t last = system->group_count;
    *out = (struct journal_group_set){0};
    for (uint32_t group = PLACE_SYSTEM_GROUP; group <= last; group++)
        journal_group_set_put(out, group, kv_journal_is_listed(kv, group));

    /* The ledgers of scope 0 come first. They override the list of groups. */
    struct buf_reader in = system->ledgers;
    for (struct txn_ledger ledger; txn_ledger_take(&in, &ledger);) {
        bool is_needed = !is_passed(&ledger, key);
        if (!ledger.scope || (ledger.scope == scope && is_needed))
            journal_group_set_put(out, ledger.group, is_needed);
        last = ledger.group > last ? ledger.group : last;
    }
    return last;
}

static bool may_file(const struct kv *kv, uint32_t group)
{
    return group <= PLACE_SYSTEM_GROUP || has_flags(kv, group, GROUP_WRITABLE);
}

/* Raises *group_count to the highest listed group. Returns false if the list is malformed. */
static bool learn_list(struct kv *kv, struct buf_reader list, uint32_t *group_count)
{
    bool has_base = buf_reader_left(&list) > 0;
    uint32_t base = has_base ? buf_take_le32(&list) : *group_count;
    if (list.bad || base > TXN_GROUP_ID_MAX)
        return false;

    /* No reader has ever left out a group of the base. */
    for (uint32_t group = PLACE_DATA_GROUP_FIRST; group <= base; group++)
        add_flags(kv, group, has_base ? GROUP_LISTED | GROUP_WRITABLE : GROUP_LISTED);
    *group_count = base > *group_count ? base : *group_count;

    while (buf_reader_left(&list)) {
        uint32_t group = buf_take_le32(&list);
        if (list.bad || group > TXN_GROUP_ID_MAX)
            return false;
        add_flags(kv, group, GROUP_LISTED);
        *group_count = group > *group_count ? group : *group_count;
    }
    return true;
}

/* ---- requests ---- */

int kv_journal_fail_malformed(struct err *err)
{
    return err_set(err, ERR_DATA_CORRUPTED, "change journal is malformed");
}

int kv_journal_ask(struct task *task, struct kv *kv, uint32_t group, struct buf *take_request,
                   uint64_t deadline_ns, struct kv_journal_response *out, struct err *err)
{
    bool wants_list = group == PLACE_SYSTEM_GROUP;
    if (wants_list)
        take_request->data[0] |= JOURNAL_WITH_LIST;

    /* These requests must not attract leaders to this node. */
    struct txn_call call = {.op = TXN_OP_JOURNAL,
                            .group = group,
                            .txn = {kv->self, kv->boot_epoch, KV_TXN_FOR_OTHER_NODE},
                            .deadline_ns = deadline_ns,
                            .body = take_request->data,
                            .body_len = take_request->len};
    out->ledgers = out->rest = buf_reader_of("", 0);
    int code = txn_send(task, kv, &call, true, &out->result, err);
    buf_done(take_request);
    if (code)
        return code;

    out->rest = buf_reader_of(out->result.body.data, out->result.body.len);
    out->closed_ts = buf_take_le64(&out->rest);
    out->newest_ts = buf_take_le64(&out->rest);
    uint32_t group_count = buf_take_le32(&out->rest);
    size_t len = 0;
    const uint8_t *list = wants_list ? buf_take_sized(&out->rest, &len) : out->rest.at;
    if (group_count & JOURNAL_HAS_LEDGERS) {
        size_t ledgers_len = 0;
        const uint8_t *ledgers = buf_take_sized(&out->rest, &ledgers_len);
        out->ledgers = ledgers ? buf_reader_of(ledgers, ledgers_len) : out->ledgers;
        group_count ^= JOURNAL_HAS_LEDGERS;
    }
    if (out->rest.bad || group_count > TXN_GROUP_ID_MAX ||
        (group == PLACE_SYSTEM_GROUP && !learn_list(kv, buf_reader_of(list, len), &group_count)))
        return kv_journal_fail_malformed(err);
    out->group_count = group_count;
    return 0;
}

int kv_journal_ask_chunk(struct task *task, struct kv *kv, uint32_t group,
                         struct txn_change_set *set, struct kv_journal_response *out,
                         struct buf_reader *piece, struct err *err)
{
    struct buf request = {0};
    buf_put_u8(&request, JOURNAL_CHUNK);
    buf_put_le32(&request, buf_take_le32(&set->chunks));
    buf_put(&request, set->writer, TXN_KEY_MAX);
    buf_put_be32(&request, buf_take_le32(&set->chunks));
    uint32_t used = buf_take_le32(&set->chunks);
    if (kv_journal_ask(task, kv, group, &request, 0, out, err))
        return err->code;
    if (used > buf_reader_left(&out->rest))
        return kv_journal_fail_malformed(err);

    *piece = buf_reader_of(out->rest.at, used);
    task_tick(task, TASK_BYTES(used));
    return 0;
}

int kv_journal_await(struct task *task, struct kv *kv, uint32_t group, uint8_t request,
                     uint64_t argument, uint32_t scope, struct kv_journal_response *out,
                     struct err *err)
{
    for (uint64_t pause_ms = 1;; pause_ms += pause_ms < PAUSE_MS_MAX) {
        struct buf body = {0};
        buf_put_u8(&body, request);
        buf_put_le64(&body, argument);
        buf_put_le32(&body, scope);
        int code = kv_journal_ask(task, kv, group, &body, 0, out, err);
        if (code || buf_reader_left(&out->rest))
            return code;
        if (task_sleep(task, pause_ms * TXN_MS, err))
            return err->code;
    }
}

/* ---- enlisting ---- */

static int enlist(struct task *task, struct kv *kv, uint32_t group, struct err *err)
{
    struct kv_journal_response response = {0};
    int code =
        kv_journal_await(task, kv, PLACE_SYSTEM_GROUP, JOURNAL_ENLIST, group, 0, &response, err);

    /* Readers may have got up to this timestamp without the group. */
    if (!code && !may_file(kv, group)) {
        hlc_time ts = buf_take_le64(&response.rest);
        code = kv_journal_await(task, kv, group, JOURNAL_PASS, ts, 0, &response, err);
    }

    if (!code)
        add_flags(kv, group, GROUP_LISTED | GROUP_WRITABLE);
    buf_done(&response.result.body);
    return code;
}

int kv_journal_enlist(struct task *task, struct kv *kv, uint32_t group, struct err *err)
{
    return may_file(kv, group) ? 0 : enlist(task, kv, group, err);
}

int kv_journal_exempt_new_groups(struct task *task, struct kv *kv, struct err *err)
{
    return enlist(task, kv, PLACE_SYSTEM_GROUP, err);
}
