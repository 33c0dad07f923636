/* snapshot_inbox.c: the turns of Raft snapshots, and the claims on their kept files. */
#include "storage/tablet/snapshot_inbox.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/hashmap.h"
#include "base/lock.h"
#include "base/mem.h"
#include "storage/lsm/lsm_kept.h"
#include "storage/tablet/store_int.h"

#define MS UINT64_C(1000000)
#define KEEP_NS (600000 * MS)
#define SWEEP_NS (60000 * MS)
#define STALL_NS (10000 * MS) /* A transfer without progress for this long is not waited for. */
#define SUPERSEDE_NS (3000 * MS)
#define TURN_NS (60000 * MS)  /* A turn lapses after this long without progress. */
#define RESUME_NS (2000 * MS) /* A sender resumes a broken transfer within this time. */
#define POLL_NS (20 * MS)

/* There is one for each group, which lasts as long as the inbox. The inbox's lock protects it. */
struct snapshot_claim {
    struct snapshot_inbox *inbox;
    uint32_t group;
    bool is_held, is_superseded;
    raft_term term; /* The term of the leader that sends the snapshot, or 0 during a sweep. */
    raft_term adoption_term;
    raft_index index, installed_index;
    mono_ns used_at, turn_until;
    struct buf offer, adoption; /* Encoded Raft messages. */
};

struct snapshot_inbox {
    struct store *store;
    struct lock lock;
    struct intmap claims; /* Maps a group ID to its struct snapshot_claim. */
    mono_ns opened_at, sweep_at;
    mono_ns turns_from; /* Transfers that may wait do so until then. It is 0 before the first. */
    bool may_have_files;
    _Atomic uint64_t counters[SNAPSHOT_COUNTERS];
};

void snapshot_count(struct store *store, enum snapshot_counter counter, uint64_t bytes)
{
    atomic_fetch_add(&store->copies.inbox->counters[counter], bytes);
}

uint64_t snapshot_counted(const struct store *store, enum snapshot_counter counter)
{
    return atomic_load(&store->copies.inbox->counters[counter]);
}

static mono_ns now_of(const struct snapshot_inbox *inbox)
{
    return env_mono_ns(inbox->store->env);
}

struct snapshot_inbox *snapshot_inbox_create(struct store *store)
{
    struct snapshot_inbox *inbox = mem_zalloc(1, sizeof *inbox);
    inbox->store = store;
    lock_init(&inbox->lock);
    intmap_init(&inbox->claims);
    inbox->opened_at = now_of(inbox);
    inbox->sweep_at = inbox->opened_at + KEEP_NS;
    inbox->may_have_files = true;
    return inbox;
}

void snapshot_inbox_destroy(struct snapshot_inbox *inbox)
{
    for (size_t i = 0; i < inbox->claims.entry_count; i++) {
        struct snapshot_claim *claim = inbox->claims.entries[i].value;
        if (!claim)
            continue;
        buf_done(&claim->offer);
        buf_done(&claim->adoption);
        free(claim);
    }
    intmap_done(&inbox->claims);
    lock_done(&inbox->lock);
    free(inbox);
}

/* Takes the inbox's lock, which the caller must release. */
static struct snapshot_claim *lock_claim(struct snapshot_inbox *inbox, uint32_t group)
{
    lock_take(&inbox->lock);
    struct snapshot_claim *claim = intmap_get(&inbox->claims, group);
    if (!claim) {
        claim = mem_zalloc(1, sizeof *claim);
        *claim =
            (struct snapshot_claim){.inbox = inbox, .group = group, .used_at = inbox->opened_at};
        intmap_put(&inbox->claims, group, claim);
    }
    return claim;
}

/* ---- turns ---- */

static bool has_free_turn(struct snapshot_inbox *inbox, mono_ns now)
{
    /* After a restart, the transfers that it has broken get their turns back first. */
    if (!inbox->turns_from)
        inbox->turns_from = inbox->store->first_boot ? now : now + RESUME_NS;
    if (now < inbox->turns_from)
        return false;

    int64_t count = 0;
    for (size_t i = 0; i < inbox->claims.entry_count; i++) {
        const struct snapshot_claim *claim = inbox->claims.entries[i].value;
        count += claim && now < claim->turn_until;
    }
    return count < OPTIMIZATION(incoming_snapshots);
}

bool snapshot_inbox_begin_turn(struct snapshot_inbox *inbox, uint32_t group, bool may_wait)
{
    struct snapshot_claim *claim = lock_claim(inbox, group);
    mono_ns now = now_of(inbox);
    bool has_turn = !may_wait || now < claim->turn_until || has_free_turn(inbox, now);
    if (has_turn)
        claim->turn_until = now + TURN_NS;

    /* The kept files of a waiting group must not expire. */
    if (!claim->is_held)
        claim->used_at = now;
    lock_give(&inbox->lock);
    return has_turn;
}

void snapshot_inbox_end_turn(struct snapshot_inbox *inbox, uint32_t group, bool may_resume)
{
    struct snapshot_claim *claim = lock_claim(inbox, group);
    bool has_transfer = claim->is_held && claim->term;
    if (!has_transfer)
        claim->turn_until = may_resume ? now_of(inbox) + RESUME_NS : 0;
    lock_give(&inbox->lock);
}

/* ---- claims ---- */

static void encode_message(const struct raft_message *message, struct buf *out)
{
    buf_reset(out);
    raft_message_encode(message, buf_extend(out, raft_message_encoded_size(message)));
}

static int fail_in_use(uint32_t group, struct err *err)
{
    return err_set(err, ERR_OBJECT_IN_USE,
                   "the transfer of a snapshot of group %u gave way to another one", group);
}

/* `offer` is NULL for a sweep. */
static void hold(struct snapshot_claim *claim, const struct raft_message *offer)
{
    claim->is_held = true;
    claim->is_superseded = false;
    claim->term = offer ? offer->term : 0;
    claim->adoption_term = 0;
    buf_reset(&claim->adoption);
    if (!offer)
        return;
    claim->index = offer->index;
    claim->installed_index = 0;
    claim->used_at = now_of(claim->inbox);
    encode_message(offer, &claim->offer);
}

int snapshot_claim_acquire(struct task *task, struct snapshot_inbox *inbox, uint32_t group,
                           const struct raft_message *offer, struct snapshot_claim **out,
                           struct err *err)
{
    *out = NULL;
    for (mono_ns until = now_of(inbox) + SUPERSEDE_NS; now_of(inbox) < until;) {
        struct snapshot_claim *claim = lock_claim(inbox, group);
        bool is_free = !claim->is_held;
        bool is_outdated = !is_free && claim->term > offer->term;
        if (is_free)
            hold(claim, offer);
        else if (!is_outdated)
            claim->is_superseded = true;
        lock_give(&inbox->lock);
        if (is_free) {
            *out = claim;
            return 0;
        }
        if (is_outdated)
            return fail_in_use(group, err);
        if (task_sleep(task, POLL_NS, err))
            return err->code;
    }
    return 0;
}

int snapshot_claim_renew(struct snapshot_claim *claim, struct err *err)
{
    lock_take(&claim->inbox->lock);
    bool is_superseded = claim->is_superseded;
    claim->used_at = now_of(claim->inbox);
    claim->turn_until = claim->used_at + TURN_NS;
    lock_give(&claim->inbox->lock);
    return is_superseded ? fail_in_use(claim->group, err) : 0;
}

void snapshot_claim_get_adoption(struct snapshot_claim *claim, struct buf *out)
{
    lock_take(&claim->inbox->lock);
    buf_put(out, claim->adoption.data, claim->adoption.len);
    lock_give(&claim->inbox->lock);
}

/* Returns whether all kept files of the group are gone. */
static bool remove_files(struct task *task, struct lsm_node *lsm, uint32_t group)
{
    struct lsm_kept_name *names = NULL;
    struct err err; /* A later sweep tries again. */
    size_t n = 0;
    int code = lsm_kept_list(task, lsm, &names, &n, &err);
    for (size_t i = 0; i < n && !code; i++)
        if (names[i].group == group)
            code = lsm_kept_remove(task, lsm, names[i], &err);
    free(names);
    return !code;
}

void snapshot_claim_release(struct task *task, struct snapshot_claim *claim, bool is_installed,
                            bool keeps_files)
{
    struct snapshot_inbox *inbox = claim->inbox;
    task_mask(task);
    bool has_files = keeps_files || !remove_files(task, inbox->store->lsm, claim->group);
    task_unmask(task);
    lock_take(&inbox->lock);
    claim->is_held = false;
    if (is_installed)
        claim->installed_index = claim->index;
    inbox->may_have_files |= has_files;
    lock_give(&inbox->lock);
}

/* ---- adoption ---- */

static bool is_running(const struct snapshot_claim *claim)
{
    return claim->is_held && claim->term && !claim->is_superseded &&
           now_of(claim->inbox) < claim->used_at + STALL_NS;
}

void snapshot_inbox_get_running(struct snapshot_inbox *inbox, uint32_t group, raft_term term,
                                struct buf *out)
{
    const struct snapshot_claim *claim = lock_claim(inbox, group);
    if (is_running(claim) && claim->term < term)
        buf_put(out, claim->offer.data, claim->offer.len);
    lock_give(&inbox->lock);
}

int snapshot_inbox_adopt(struct task *task, struct snapshot_inbox *inbox, uint32_t group,
                         const struct raft_message *offer, struct err *err)
{
    for (;;) {
        struct snapshot_claim *claim = lock_claim(inbox, group);
        bool is_installed = claim->installed_index == offer->index;
        bool waits = is_running(claim) && claim->index == offer->index;
        if (waits && offer->term > claim->term && offer->term > claim->adoption_term) {
            claim->adoption_term = offer->term;
            encode_message(offer, &claim->adoption);
        }
        lock_give(&inbox->lock);
        if (is_installed)
            return 0;
        if (!waits)
            return fail_in_use(group, err);
        if (task_sleep(task, POLL_NS, err))
            return err->code;
    }
}

/* ---- expiry ---- */

static void sweep_group(struct task *task, struct snapshot_inbox *inbox, uint32_t group,
                        bool is_urgent)
{
    struct snapshot_claim *claim = lock_claim(inbox, group);
    bool is_due = !claim->is_held && (is_urgent || now_of(inbox) >= claim->used_at + KEEP_NS);
    if (is_due)
        hold(claim, NULL);
    else
        inbox->may_have_files = true;
    lock_give(&inbox->lock);
    if (is_due)
        snapshot_claim_release(task, claim, false, false);
}

void snapshot_inbox_sweep(struct task *task, struct snapshot_inbox *inbox, bool is_urgent)
{
    lock_take(&inbox->lock);
    bool is_due = inbox->may_have_files && (is_urgent || now_of(inbox) >= inbox->sweep_at);
    if (is_due) {
        inbox->may_have_files = false;
        inbox->sweep_at = now_of(inbox) + SWEEP_NS;
    }
    lock_give(&inbox->lock);
    if (!is_due)
        return;
    struct lsm_kept_name *names = NULL;
    struct err err;
    size_t n = 0;
    if (lsm_kept_list(task, inbox->store->lsm, &names, &n, &err)) {
        lock_take(&inbox->lock);
        inbox->may_have_files = true; /* The next sweep tries again. */
        lock_give(&inbox->lock);
        return;
    }
    for (size_t i = 0; i < n; i++) {
        size_t first = 0;
        while (names[first].group != names[i].group)
            first++;
        if (first == i)
            sweep_group(task, inbox, names[i].group, is_urgent);
    }
    free(names);
}
