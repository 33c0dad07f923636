/* session_random.c: a session's random numbers. A seeded session runs xoroshiro128** on the first
 * two words of session.random. */
#include "server/session/session_random.h"

enum { FRACTION_BITS = 52 };

void session_random_seed(struct session *s, double seed)
{
    prng_init(&s->random, (uint64_t)(int64_t)(seed * (double)((UINT64_C(1) << FRACTION_BITS) - 1)));
    s->random_seeded = true;
}

static uint64_t rotate_left(uint64_t x, int bits)
{
    return x << bits | x >> (64 - bits);
}

uint64_t session_random_next(struct session *s, bool obeys_seed)
{
    if (!s->random_seeded)
        return prng_next(&s->random);
    if (!obeys_seed) {
        uint64_t bits;
        env_random(s->node->env, &bits, sizeof bits);
        return bits;
    }
    uint64_t *state = s->random.s;
    uint64_t first = state[0], mixed = state[1] ^ first;
    state[0] = rotate_left(first, 24) ^ mixed ^ (mixed << 16);
    state[1] = rotate_left(mixed, 37);
    return rotate_left(first * 5, 7) * 9;
}
