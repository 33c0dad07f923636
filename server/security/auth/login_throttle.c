/* login_throttle.c: a set-associative table of failed login counts. */
#include "server/security/auth/login_throttle.h"

#include <stdlib.h>
#include <string.h>

#include "base/hash.h"
#include "base/lock.h"
#include "base/mem.h"

enum { SETS = 1024, WAYS = 4, FREE_GUESSES = 5, DOUBLINGS_MAX = 6 };
#define MS UINT64_C(1000000)
#define PAUSE_FIRST_NS (100 * MS)
#define PAUSE_MAX_NS (5000 * MS)
#define QUEUE_MAX_NS (30000 * MS)
#define FORGET_NS (900000 * MS)

struct entry {
    uint64_t key;
    uint32_t wrong;
    mono_ns turn; /* The time at which the last login attempt was or will be answered. */
};

struct guesses {
    struct lock lock;
    uint64_t seed;
    struct entry sets[SETS][WAYS];
};

struct guesses *login_throttle_create(uint64_t seed)
{
    struct guesses *g = mem_zalloc(1, sizeof *g);
    lock_init(&g->lock);
    g->seed = seed;
    return g;
}

void login_throttle_destroy(struct guesses *g)
{
    lock_done(&g->lock);
    free(g);
}

uint64_t login_throttle_key(const struct guesses *g, const char *role, const uint8_t address[16])
{
    static const uint8_t zero[8];
    size_t len = memcmp(address, zero, sizeof zero) == 0 ? 16 : 8;
    return hash_bytes(role, strlen(role), hash_bytes(address, len, g->seed));
}

/* Returns the entry for `key`, or else the entry to evict. The entry with the fewest failures is
 * evicted first, so trying many role names once does not erase the count of a role under attack. */
static struct entry *find_entry(struct guesses *g, uint64_t key, mono_ns now)
{
    struct entry *set = g->sets[key % SETS], *coldest = set;
    for (struct entry *e = set; e < set + WAYS; e++) {
        if (e->turn + FORGET_NS < now)
            e->wrong = 0;
        if (e->key == key)
            return e;
        if (e->wrong < coldest->wrong || (e->wrong == coldest->wrong && e->turn < coldest->turn))
            coldest = e;
    }
    return coldest;
}

static mono_ns next_turn(const struct entry *e, mono_ns now)
{
    if (e->wrong < FREE_GUESSES)
        return now;
    uint32_t doublings = e->wrong - FREE_GUESSES;
    uint64_t pause = doublings < DOUBLINGS_MAX ? PAUSE_FIRST_NS << doublings : PAUSE_MAX_NS;
    mono_ns turn = (e->turn > now ? e->turn : now) + pause;
    return turn > now + QUEUE_MAX_NS ? TASK_FOREVER : turn;
}

mono_ns login_throttle_record(struct guesses *g, uint64_t key, bool is_right, mono_ns now)
{
    lock_take(&g->lock);
    struct entry *e = find_entry(g, key, now);
    bool is_known = e->key == key;
    mono_ns turn = is_known ? next_turn(e, now) : now;
    if (turn != TASK_FOREVER && (is_known || !is_right))
        *e = (struct entry){key, is_right ? 0 : is_known ? e->wrong + 1 : 1, turn};
    lock_give(&g->lock);
    return turn;
}

mono_ns login_throttle_peek(struct guesses *g, uint64_t key, mono_ns now)
{
    lock_take(&g->lock);
    const struct entry *e = find_entry(g, key, now);
    mono_ns turn = e->key == key ? next_turn(e, now) : now;
    lock_give(&g->lock);
    return turn;
}
