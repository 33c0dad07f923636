/* lock_record_explorer.c: the model checker for lost table locks (schema-changes.md, S16).
 *
 * One transaction locks two tables in one group and rolls back to savepoints. Every request can
 * arrive at any later time and repeatedly, and every response can be lost. The group can drop the
 * record at any time. The leader knows only the record, as it does after an election.
 */
#include "tests/model/explorer.h"

enum { TABLES = 2, ALL_TABLES = (1 << TABLES) - 1, REQUESTS = 4, NUMBER_MAX = 4 };

enum rule { RECENT, RECORDED, LAST, RULES };
static const struct rule_words rules[RULES] = {
    {"recent", "S16", "a record with an unknown number must list a recent sequence number"},
    {"recorded", "S16", "a request verifies the record even if its lock is already in it"},
    {"last", "S16", "the gateway forgets the number only with its last lock"},
};

enum violation { NONE, HIDDEN, STUCK };
static const char *const violations[] = {"none", "a transaction can commit despite a lost lock",
                                         "stuck"};

/* A request locks the set `tables`. If that is empty, it rolls back to `since`. */
struct request {
    uint8_t tables, since, known;
};

/* A lock is represented by its sequence number, and 0 stands for no lock. */
struct record {
    uint8_t number, seq, locks[TABLES];
};

struct state {
    uint8_t violation;
    uint8_t seq, known, is_waiting, held[TABLES]; /* The gateway's state. */
    struct request requests[REQUESTS + 1];        /* The index is the sequence number. */
    struct record record;
    uint8_t last_number;
    uint8_t lost; /* The set of held locks that have been missing from the record. */
};

static int collect_tables(const uint8_t *locks)
{
    return (locks[0] ? 1 : 0) | (locks[1] ? 2 : 0);
}

static void change_locks(uint8_t *locks, struct request request, int seq)
{
    for (int table = 0; table < TABLES; table++) {
        if (!request.tables && locks[table] >= request.since)
            locks[table] = 0;
        else if (request.tables & 1 << table && !locks[table])
            locks[table] = (uint8_t)seq;
    }
}

static void take(struct taker *taker, struct state next, const char *words, int seq)
{
    int missing = next.lost | ~collect_tables(next.record.locks);
    next.lost = (uint8_t)(missing & collect_tables(next.held));
    if (next.lost && (!next.known || next.known == next.record.number))
        next.violation = HIDDEN;
    taker_step(taker, &next, "%s (sequence number %d)", words, seq);
}

static void send_request(const bool *on, struct taker *taker, struct state next, int tables,
                         int since)
{
    struct request request = {(uint8_t)tables, (uint8_t)since, next.known};
    if (!tables) {
        change_locks(next.held, request, 0);
        if (!on[LAST] || !collect_tables(next.held))
            request.known = next.known = 0;
    }

    next.requests[++next.seq] = request;
    next.is_waiting = true;
    take(taker, next, tables ? "the gateway requests locks" : "the gateway rolls back", next.seq);
}

static void serve_request(const bool *on, struct taker *taker, struct state next, int seq)
{
    struct request request = next.requests[seq];
    struct record *record = &next.record;
    int before = collect_tables(record->locks);
    bool is_single = request.tables && request.tables != ALL_TABLES;
    bool is_recorded = is_single && before & request.tables;
    bool is_recent = !on[RECENT] || record->seq >= request.since;
    bool is_verified = !request.known || request.known == record->number ||
                       (is_recent && (!is_single || is_recorded)) || (is_recorded && !on[RECORDED]);
    if (seq < record->seq || !is_verified)
        return;

    change_locks(record->locks, request, seq);
    if (!collect_tables(record->locks)) {
        *record = (struct record){0};
    } else if (request.tables == ALL_TABLES || collect_tables(record->locks) != before) {
        if (next.last_number == NUMBER_MAX)
            return;
        record->number = ++next.last_number;
        record->seq = (uint8_t)seq;
    }
    take(taker, next, "a request is served, and its response is lost", seq);
    if (seq != next.seq || !next.is_waiting)
        return;

    next.is_waiting = false;
    next.known = record->number;
    change_locks(next.held, request, seq);
    take(taker, next, "a request is served and answered", seq);
}

static void make_moves(const void *model, const void *from, struct taker *taker)
{
    const struct state *s = from;
    for (int tables = 1; s->seq < REQUESTS && tables <= ALL_TABLES; tables++)
        if (!(tables & collect_tables(s->held)))
            send_request(model, taker, *s, tables, s->seq + 1);
    for (int since = 1; s->seq < REQUESTS && since <= s->seq + 1; since++)
        send_request(model, taker, *s, 0, since);

    for (int seq = 1; seq <= s->seq; seq++)
        serve_request(model, taker, *s, seq);

    struct state next = *s;
    next.record = (struct record){0};
    take(taker, next, "the group drops the record", s->record.seq);
}

static bool is_at_rest(const void *model, const void *state)
{
    return ((const struct state *)state)->seq == REQUESTS;
}

static struct world world_at(int i)
{
    return (struct world){"two-tables", "four requests lock and release two tables", false, true,
                          93468};
}

static const struct planted planted[] = {{"two-tables", {"recent"}, HIDDEN},
                                         {"two-tables", {"recorded"}, HIDDEN},
                                         {"two-tables", {"last"}, HIDDEN}};

const struct protocol protocol = PROTOCOL("lock_record_explorer", 1, NULL, NULL);
