/* cluster_damage.c: injects disk corruption. Only one machine per run is corrupted or loses its
 * disk. Two intact replicas of everything remain, so no row may be lost. */
#include <stdlib.h>
#include <string.h>

#include "tests/sim/cluster/cluster_world.h"

/* Returns a random file to corrupt, or NULL if there is none of the chosen kind. It never returns
 * IDENTITY or the second manifest copy, because the node could then not start. */
static const char *draw_file(struct prng *prng, char **paths, size_t n)
{
    static const char *const kinds[] = {".sst", ".sst", ".sst", ".log", ".log", ".a"};
    const char *kind = kinds[prng_below(prng, sizeof kinds / sizeof *kinds)], *drawn = NULL;
    for (size_t i = 0, met = 0; i < n; i++) {
        const char *end = strrchr(paths[i], '.');
        if (end && !strcmp(end, kind) && !prng_below(prng, ++met))
            drawn = paths[i];
    }
    return drawn;
}

/* Returns the length of a file without its trailing zeros. Most of a WAL segment is preallocated
 * space. */
static size_t count_written(struct world *w, const char *path)
{
    struct buf bytes = {0};
    size_t len = sim_disk_read(w->sim, w->frail->i, path, &bytes) ? bytes.len : 0;
    while (len && !bytes.data[len - 1])
        len--;
    buf_done(&bytes);
    return len;
}

void damage_disk(struct world *w)
{
    struct prng *prng = sim_prng(w->sim);
    uint32_t i = w->frail->i;
    size_t n;
    w->has_copies = w->has_copies || world_count_settled(w);
    if (!w->has_copies)
        return;
    char **paths = sim_disk_paths(w->sim, i, &n);
    const char *path = draw_file(prng, paths, n);
    size_t len = path ? count_written(w, path) : 0;
    if (len) {
        uint64_t at = prng_below(prng, len);
        world_say(w, "a bit flips on node %u: %s at %llu", i + 1, path, (unsigned long long)at);
        w->result->flips += sim_disk_flip(w->sim, i, path, at, (int)prng_below(prng, 8));
    }
    /* Sometimes crash the node, because its caches would otherwise hide the corruption. */
    if (len && prng_chance(prng, 0.15))
        world_crash(w, i, prng_below(prng, 500) * SIM_MS);
    while (n)
        free(paths[--n]);
    free(paths);
}
