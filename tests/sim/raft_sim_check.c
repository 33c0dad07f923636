/* Checkers, the clients and changes of members that they judge, and the bugs they must find. */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/conf_text.h"
#include "tests/sim/raft_sim_int.h"

void sim_fail(struct raft_sim *s, const char *fmt, ...)
{
    va_list args;

    if (s->failed)
        return;
    s->failed = true;
    s->result->ok = false;
    va_start(args, fmt);
    vsnprintf(s->result->violation, sizeof(s->result->violation), fmt, args);
    va_end(args);
    sim_log(s, "VIOLATION %s", s->result->violation);
}

static void reserve_committed(struct raft_sim *s)
{
    if (s->committed_count < s->committed_cap)
        return;
    s->committed_cap = s->committed_cap == 0 ? 1024 : s->committed_cap * 2;
    s->committed_term = realloc(s->committed_term, s->committed_cap * sizeof(raft_term));
    s->committed_op = realloc(s->committed_op, s->committed_cap * sizeof(uint64_t));
    s->committed_in = realloc(s->committed_in, s->committed_cap * sizeof(raft_term));
}

void sim_check_init(struct raft_sim *s)
{
    reserve_committed(s);
    s->committed_term[0] = s->committed_op[0] = s->committed_in[0] = 0;
    s->committed_count = 1;
}

void sim_check_done(struct raft_sim *s)
{
    free(s->committed_term);
    free(s->committed_op);
    free(s->committed_in);
    free(s->confs);
    free(s->ops);
    free(s->reads);
}

static uint64_t op_of(const struct raft_entry *entry)
{
    uint64_t op = 0;

    if (entry->kind == RAFT_ENTRY_COMMAND && entry->size_bytes >= sizeof(op))
        memcpy(&op, entry->bytes, sizeof(op));
    return op;
}

/* ---- configurations ---- */

void sim_note_conf(struct raft_sim *s, const struct raft_conf *conf)
{
    s->confs = raft_grow(s->confs, &s->confs_cap, s->confs_count, sizeof(*s->confs));
    s->confs[s->confs_count++] = *conf;
}

const struct raft_conf *sim_conf_at(const struct raft_sim *s, raft_index index)
{
    size_t at = s->confs_count - 1;

    while (s->confs[at].index > index)
        at--;
    return &s->confs[at];
}

void sim_log_conf(struct raft_sim *s, const struct sim_node *n, const char *verb,
                  const struct raft_conf *conf)
{
    if (s->verbose)
        sim_log(s, "node %d %s replicas%s", n->at, verb, conf_text_of(conf).text);
}

static bool read_conf(const struct raft_entry *entry, struct raft_conf *conf)
{
    size_t consumed;

    return entry != NULL && entry->kind == RAFT_ENTRY_CONF &&
           raft_conf_decode(entry->bytes, entry->size_bytes, conf, &consumed, NULL) == 0;
}

/* Planted bugs must be found by the harm they do, but for one: the majorities of a configuration
 * that was cut off meet those of the one before, so it seldom does any. */
void sim_check_conf(struct raft_sim *s, struct sim_node *n)
{
    struct raft_conf conf;

    if (s->params.config.bugs & ~(uint32_t)RAFT_BUG_CONF_SURVIVES_CUT)
        return;
    conf = *sim_conf_at(s, n->raft->applied);
    for (raft_index i = n->raft->log.last; i > n->raft->applied; i--) {
        if (read_conf(raft_log_entry(&n->raft->log, i), &conf))
            break;
    }
    if (!raft_conf_equal(&conf, raft_conf_of(n->raft)))
        sim_fail(s, "configuration: node %d goes by that of %llu, its log says %llu", n->at,
                 (unsigned long long)raft_conf_of(n->raft)->index, (unsigned long long)conf.index);
}

/* ---- state machine safety ---- */

static void complete_write(struct raft_sim *s, struct sim_node *n, struct raft_entry *entry)
{
    uint64_t id = op_of(entry);
    struct sim_op *op;

    if (id == 0)
        return;
    op = &s->ops[id - 1];
    if (op->acked || op->node != n->at || op->life != n->life || op->term != entry->term ||
        op->index != entry->index)
        return;
    op->acked = true;
    s->result->writes_acked++;
    s->last_ack_at = s->now;
    if (entry->index <= op->floor)
        sim_fail(s, "linearizability: write at %llu began after %llu was seen",
                 (unsigned long long)entry->index, (unsigned long long)op->floor);
    if (entry->index > s->completed)
        s->completed = entry->index;
}

void sim_check_apply(struct raft_sim *s, struct sim_node *n, struct raft_entry *entry)
{
    raft_index index = entry->index;
    struct raft_conf conf;

    if (index != n->applied + 1) {
        sim_fail(s, "node %d applies %llu after %llu", n->at, (unsigned long long)index,
                 (unsigned long long)n->applied);
        return;
    }
    if (index < s->committed_count) {
        if (s->committed_term[index] != entry->term || s->committed_op[index] != op_of(entry)) {
            sim_fail(s, "state machine safety: node %d applies term %llu at %llu, others %llu",
                     n->at, (unsigned long long)entry->term, (unsigned long long)index,
                     (unsigned long long)s->committed_term[index]);
            return;
        }
    } else {
        reserve_committed(s);
        s->committed_term[s->committed_count] = entry->term;
        s->committed_op[s->committed_count] = op_of(entry);
        s->committed_in[s->committed_count] = n->effects.term;
        s->committed_count++;
        if (read_conf(entry, &conf)) {
            sim_note_conf(s, &conf);
            s->result->changes++;
        }
    }
    n->applied = index;
    complete_write(s, n, entry);
}

/* ---- leaders ---- */

void sim_check_leader(struct raft_sim *s, struct sim_node *n)
{
    struct raft_status status;
    raft_index first;

    raft_status(n->raft, &status);
    s->result->elections++;
    if (status.term >= SIM_TERMS_MAX) {
        sim_fail(s, "terms ran away: %llu", (unsigned long long)status.term);
        return;
    }
    if (s->leader_of[status.term] != 0 && s->leader_of[status.term] != n->at + 1) {
        sim_fail(s, "election safety: nodes %d and %d lead term %llu",
                 s->leader_of[status.term] - 1, n->at, (unsigned long long)status.term);
        return;
    }
    s->leader_of[status.term] = (uint8_t)(n->at + 1);
    first = status.first;
    for (raft_index i = first; i < s->committed_count; i++) {
        /* A leader elected late into an old term owes nothing to those after it. */
        if (s->committed_in[i] < status.term &&
            raft_term_at(n->raft, i) != s->committed_term[i]) {
            sim_fail(s, "leader completeness: node %d leads term %llu without committed %llu",
                     n->at, (unsigned long long)status.term, (unsigned long long)i);
            return;
        }
    }
    if (raft_read_floor(n->raft) < s->served_limit && status.term > s->served_term)
        sim_fail(s, "read limit: node %d starts at %llu, reads were served up to %llu", n->at,
                 (unsigned long long)raft_read_floor(n->raft),
                 (unsigned long long)s->served_limit);
    sim_check_logs(s);
}

/* ---- promises ---- */

void sim_check_promise(struct raft_sim *s, struct sim_node *n, const struct raft_message *msg)
{
    const struct raft_hard_state *hs = &n->disk.hard_state;
    struct raft_entry *entry;

    if ((msg->flags & RAFT_FLAG_REJECT) || msg->term != n->effects.term)
        return;
    if (msg->kind == RAFT_MSG_VOTE_RESP && (hs->term != msg->term || hs->vote != msg->to))
        sim_fail(s, "promise: node %d votes for %llu in term %llu, its disk does not know",
                 n->at, (unsigned long long)msg->to, (unsigned long long)msg->term);
    if (msg->kind != RAFT_MSG_APPEND_RESP || msg->match <= n->disk.checkpoint.index)
        return;
    entry = sim_disk_entry(&n->disk, msg->match);
    if (entry == NULL || entry->term != raft_term_at(n->raft, msg->match))
        sim_fail(s, "promise: node %d acknowledges %llu, its disk does not hold it", n->at,
                 (unsigned long long)msg->match);
}

void sim_check_leases(struct raft_sim *s)
{
    int holder = -1;

    for (int i = 0; i < s->nodes_count; i++) {
        struct sim_node *n = &s->nodes[i];

        if (!n->up || !raft_lease_ok(n->raft, sim_node_now(s, n)))
            continue;
        if (holder >= 0) {
            sim_fail(s, "lease exclusivity: nodes %d and %d at %llu us", holder, i,
                     (unsigned long long)s->now);
            return;
        }
        holder = i;
    }
}

/* ---- log matching ---- */

static void compare_logs(struct raft_sim *s, struct sim_node *a, struct sim_node *b)
{
    struct raft_status sa, sb;
    raft_index low, high;
    bool met = false;

    raft_status(a->raft, &sa);
    raft_status(b->raft, &sb);
    low = sa.first > sb.first ? sa.first : sb.first;
    high = sa.last < sb.last ? sa.last : sb.last;
    for (raft_index i = high; i >= low && i > 0; i--) {
        bool same = raft_term_at(a->raft, i) == raft_term_at(b->raft, i);

        if (met && !same) {
            sim_fail(s, "log matching: nodes %d and %d differ at %llu below a match", a->at,
                     b->at, (unsigned long long)i);
            return;
        }
        met |= same;
    }
}

void sim_check_logs(struct raft_sim *s)
{
    for (int i = 0; i < s->nodes_count; i++) {
        for (int j = i + 1; j < s->nodes_count; j++) {
            if (s->nodes[i].up && s->nodes[j].up)
                compare_logs(s, &s->nodes[i], &s->nodes[j]);
        }
    }
}

/* ---- clients ---- */

void sim_client_write(struct raft_sim *s, struct sim_node *n)
{
    struct raft_entry *entries[4];
    uint64_t count = 1 + sim_random(s, 4);
    size_t first_op = s->ops_count;
    struct raft_event event = {.kind = RAFT_EV_PROPOSE, .entries = entries, .entries_count = count};

    for (uint64_t i = 0; i < count; i++) {
        uint64_t id;

        s->ops = raft_grow(s->ops, &s->ops_cap, s->ops_count, sizeof(*s->ops));
        memset(&s->ops[s->ops_count], 0, sizeof(*s->ops));
        s->ops[s->ops_count].floor = s->completed;
        id = ++s->ops_count;
        entries[i] = raft_entry_create(RAFT_ENTRY_COMMAND, NULL,
                                       (uint32_t)(sizeof(id) + sim_random(s, 32)));
        memset(entries[i]->bytes, 0, entries[i]->size_bytes);
        memcpy(entries[i]->bytes, &id, sizeof(id));
        s->ops[id - 1].node = n->at;
        s->ops[id - 1].life = n->life;
    }
    sim_step(s, n, event);
    for (uint64_t i = 0; i < count; i++) {
        struct sim_op *op = &s->ops[first_op + i];

        op->index = entries[i]->index;
        op->term = entries[i]->term;
        raft_entry_unref(entries[i]);
    }
}

static void lease_read(struct raft_sim *s, struct sim_node *n)
{
    uint64_t limit;

    if (!raft_lease_ok(n->raft, sim_node_now(s, n)))
        return;
    s->result->lease_reads++;
    if (n->applied < s->completed) {
        sim_fail(s, "linearizability: lease read on node %d sees %llu, %llu was seen before",
                 n->at, (unsigned long long)n->applied, (unsigned long long)s->completed);
        return;
    }
    s->completed = n->applied;
    limit = raft_read_limit(n->raft);
    if (n->role_term % 3 == 0 && limit > sim_hlc(s, n))
        limit = sim_hlc(s, n); /* in some terms nobody's clock is ahead */
    if (limit > n->last_read)
        n->last_read = limit;
    if (limit > s->served_limit)
        s->served_limit = limit;
    if (n->role_term > s->served_term)
        s->served_term = n->role_term;
}

static void index_read(struct raft_sim *s, struct sim_node *n)
{
    s->reads = raft_grow(s->reads, &s->reads_cap, s->reads_count, sizeof(*s->reads));
    s->reads[s->reads_count++] = (struct sim_read){.floor = s->completed};
    sim_step(s, n, (struct raft_event){.kind = RAFT_EV_READ, .read_id = s->reads_count});
}

void sim_check_read(struct raft_sim *s, struct sim_node *n, const struct raft_read_state *read)
{
    struct sim_read *r = &s->reads[read->read_id - 1];

    if (r->done) {
        sim_fail(s, "read %llu answered twice", (unsigned long long)read->read_id);
        return;
    }
    r->done = true;
    if (!read->ok)
        return;
    s->result->index_reads++;
    if (read->index < r->floor)
        sim_fail(s, "linearizability: read index %llu on node %d, %llu was seen before",
                 (unsigned long long)read->index, n->at, (unsigned long long)r->floor);
}

void sim_client(struct raft_sim *s)
{
    struct sim_node *n = &s->nodes[sim_random(s, (uint64_t)s->nodes_count)];
    uint64_t what = sim_random(s, 10);

    sim_push(s, (struct sim_event){.at = s->now + 1 + sim_random(s, s->params.client_us * 2),
                                   .kind = SIM_CLIENT});
    for (int i = 0; i < s->nodes_count; i++) {
        struct sim_node *other = &s->nodes[(n->at + i) % s->nodes_count];

        /* Mostly where a leader is, and any that thinks it is one. */
        if (other->up && other->paused_until <= s->now && other->role == RAFT_LEADER &&
            sim_chance(s, 800)) {
            n = other;
            break;
        }
    }
    if (!n->up || n->paused_until > s->now)
        return;
    if (what < 5)
        sim_client_write(s, n);
    else if (what < 8)
        lease_read(s, n);
    else if (what < 9)
        index_read(s, n);
    else
        sim_step(s, n, (struct raft_event){.kind = RAFT_EV_WAKE});
}

/* ---- changes of members ---- */

void sim_change_goal(struct raft_sim *s, int without)
{
    uint64_t least = (uint64_t)s->params.voters_min;
    uint64_t count = least + sim_random(s, sim_chance(s, 500) ? 2 : SIM_NODES_MAX - least);

    s->goal = (struct raft_conf){0};
    while (s->goal.count < count) {
        uint32_t id = 1 + (uint32_t)sim_random(s, SIM_NODES_MAX);

        if ((int)id != without + 1)
            raft_conf_put(&s->goal, (struct raft_member){id, id, 0, RAFT_VOTER});
    }
    for (uint32_t id = 1; s->result->seed >= RAFT_SIM_LEARNER_SEED && id <= SIM_NODES_MAX; id++) {
        if ((int)id != without + 1 && raft_conf_find(&s->goal, id) < 0 && sim_chance(s, 400))
            raft_conf_put(&s->goal, (struct raft_member){id, id, 0, RAFT_LEARNER});
    }
}

/* One store at a time. A group of one or two voters need not survive that, but must stay safe. */
void sim_change_damage(struct raft_sim *s, struct sim_node *n)
{
    bool is_small = s->params.voters_min < 3;

    if (!s->params.corrupt || sim_quarantined(s) > 0 || !sim_chance(s, is_small ? 100 : 500))
        return;
    s->may_be_lost |= is_small;
    n->was_damaged = true;
    sim_disk_lose(s, n, false);
}

static void check_new_voters(struct raft_sim *s, struct sim_node *n, const struct raft_conf *next)
{
    for (int i = 0; i < next->count; i++) {
        raft_replica_id id = next->members[i].replica_id;
        const struct sim_node *other = &s->nodes[id - 1];

        if (raft_conf_is_voter(next, id) && !raft_conf_is_voter(raft_conf_of(n->raft), id) &&
            !other->was_damaged && other->disk.count == 0 && other->disk.checkpoint.index == 0)
            sim_fail(s, "early voter: node %d is to vote and holds nothing", other->at);
    }
}

/* The network parts where old and new voters could each go their own way. */
static void hunt_change(struct raft_sim *s, struct sim_node *n, const struct raft_conf *next)
{
    bool is_near[SIM_NODES_MAX] = {false};

    if (sim_chance(s, 400)) {
        sim_push(s, (struct sim_event){.at = s->now + sim_random(s, s->params.stalk_us),
                                       .kind = SIM_STALK,
                                       .node = n->at,
                                       .life = n->life});
        return;
    }
    for (int i = 0; i < next->count; i++)
        is_near[next->members[i].replica_id - 1] =
            next->members[i].roles == RAFT_VOTER && sim_chance(s, 700);
    is_near[n->at] = true;
    sim_log(s, "partition: along the change");
    for (int i = 0; i < SIM_NODES_MAX; i++) {
        for (int j = 0; j < SIM_NODES_MAX; j++)
            s->blocked[i][j] = is_near[i] != is_near[j];
    }
}

static void drive_change(struct raft_sim *s, struct sim_node *n)
{
    struct raft_conf next;
    enum raft_change change = raft_change_next(n->raft, &s->goal, sim_node_now(s, n), &next);

    if (change == RAFT_CHANGE_DONE)
        return;
    sim_step(s, n, (struct raft_event){.kind = RAFT_EV_WAKE});
    if (change == RAFT_CHANGE_HAND_OVER) {
        sim_log_conf(s, n, "hands over to", &next);
        sim_step(s, n,
                 (struct raft_event){.kind = RAFT_EV_TRANSFER, .peer = next.members[0].replica_id});
    } else if (change == RAFT_CHANGE_PROPOSE) {
        sim_log_conf(s, n, "proposes", &next);
        if (!has_bug(n->raft, RAFT_BUG_CHANGE_BEFORE_OWN_ENTRY)) /* it has worse to show */
            check_new_voters(s, n, &next);
        if (!s->calm && sim_chance(s, s->params.change_hunt_per_mille))
            hunt_change(s, n, &next);
        sim_step(s, n, (struct raft_event){.kind = RAFT_EV_PROPOSE_CONF, .new_conf = &next});
        if (n->effects.propose != RAFT_PROPOSE_ACCEPTED)
            sim_fail(s, "node %d refuses the step that it named", n->at);
    }
}

void sim_change(struct raft_sim *s)
{
    sim_push(s, (struct sim_event){.at = s->now + 1 + sim_random(s, s->params.change_us * 2),
                                   .kind = SIM_CHANGE});
    if (!s->calm && sim_chance(s, s->params.goal_per_mille))
        sim_change_goal(s, -1);
    for (int i = 0; i < s->nodes_count; i++) {
        struct sim_node *n = &s->nodes[i];

        if (!n->up || n->paused_until > s->now || n->role != RAFT_LEADER)
            continue;
        if (!s->calm && sim_chance(s, 20)) /* so that newcomers need snapshots */
            sim_disk_checkpoint(s, n);
        drive_change(s, n);
    }
}

bool sim_change_is_done(struct raft_sim *s, struct sim_node *leader)
{
    struct raft_conf next;

    if (raft_change_next(leader->raft, &s->goal, sim_node_now(s, leader), &next) !=
        RAFT_CHANGE_DONE)
        return false;
    s->goal.index = raft_conf_of(leader->raft)->index;
    for (int i = 0; i < s->goal.count; i++) {
        struct sim_node *n = &s->nodes[s->goal.members[i].replica_id - 1];

        if (!n->up || n->disk.hard_state.quarantine != RAFT_HEALTHY ||
            n->applied + 100 < leader->applied || !raft_conf_equal(raft_conf_of(n->raft), &s->goal))
            return false;
    }
    return true;
}

/* ---- planted bugs ---- */

const struct raft_sim_bug raft_sim_bugs[] = {
    {"ack_before_sync", RAFT_BUG_ACK_BEFORE_SYNC},
    {"vote_not_persisted", RAFT_BUG_VOTE_NOT_PERSISTED},
    {"commit_old_term", RAFT_BUG_COMMIT_OLD_TERM},
    {"lease_from_receipt", RAFT_BUG_LEASE_FROM_RECEIPT},
    {"ignore_support", RAFT_BUG_IGNORE_SUPPORT},
    {"snapshot_regresses", RAFT_BUG_SNAPSHOT_REGRESSES},
    {"append_aba", RAFT_BUG_APPEND_ABA},
    {"grant_after_boot", RAFT_BUG_GRANT_AFTER_BOOT},
    {"lease_after_transfer", RAFT_BUG_LEASE_AFTER_TRANSFER},
    {"read_old_round", RAFT_BUG_READ_OLD_ROUND},
    {"quarantined_votes", RAFT_BUG_QUARANTINED_VOTES},
    {"reset_not_written", RAFT_BUG_RESET_NOT_WRITTEN},
    {"vote_any_log", RAFT_BUG_VOTE_ANY_LOG},
    {"truncate_always", RAFT_BUG_TRUNCATE_ALWAYS},
    {"leader_counts_unsynced", RAFT_BUG_LEADER_COUNTS_UNSYNCED},
    {"lease_before_own_entry", RAFT_BUG_LEASE_BEFORE_OWN_ENTRY},
    {"read_limit_forgotten", RAFT_BUG_READ_LIMIT_FORGOTTEN},
    {"votes_by_what_is_left", RAFT_BUG_VOTES_BY_WHAT_IS_LEFT},
    {"two_changes_at_once", RAFT_BUG_TWO_CHANGES_AT_ONCE},
    {"conf_survives_cut", RAFT_BUG_CONF_SURVIVES_CUT},
    {"no_joint_step", RAFT_BUG_NO_JOINT_STEP},
    {"change_before_own_entry", RAFT_BUG_CHANGE_BEFORE_OWN_ENTRY},
    {"conf_not_recovered", RAFT_BUG_CONF_NOT_RECOVERED},
    {"snapshot_conf_ignored", RAFT_BUG_SNAPSHOT_CONF_IGNORED},
    {"floor_not_passed_on", RAFT_BUG_FLOOR_NOT_PASSED_ON},
    {"sole_limit_forgotten", RAFT_BUG_SOLE_LIMIT_FORGOTTEN},
    {"early_voter", RAFT_BUG_EARLY_VOTER},
    {"floor_not_handed_on", RAFT_BUG_FLOOR_NOT_HANDED_ON},
};
const int raft_sim_bugs_count = (int)(sizeof(raft_sim_bugs) / sizeof(raft_sim_bugs[0]));

uint64_t raft_sim_hunt(uint32_t bug, uint64_t seeds_max, struct raft_sim_result *result)
{
    enum raft_sim_mode mode =
        bug >= RAFT_BUG_TWO_CHANGES_AT_ONCE ? RAFT_SIM_CHANGE : RAFT_SIM_CHAOS;

    for (uint64_t seed = 1; seed <= seeds_max; seed++) {
        raft_sim_run(seed, bug, mode, false, result);
        if (!result->ok && strncmp(result->violation, "liveness", 8) != 0)
            return seed;
    }
    return 0;
}
