/* One machine is frail for a whole run, and only its disk is ever emptied: two whole copies of
 * everything are left, so no damage may cost a row. */
#include <stdlib.h>
#include <string.h>

#include "tests/sim/cluster_world.h"

/* Not IDENTITY, and one of the manifest's two copies: without those a node stays out. */
static bool may_damage(const char *path)
{
    const char *end = strrchr(path, '.');
    return end && (!strcmp(end, ".sst") || !strcmp(end, ".log") || !strcmp(end, ".a"));
}

/* Most of a log's segment is room. */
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
    if (!world_count_settled(w))
        return;
    char **paths = sim_disk_paths(w->sim, i, &n);
    const char *path = n ? paths[prng_below(prng, n)] : "";
    size_t len = may_damage(path) ? count_written(w, path) : 0;
    if (len) {
        uint64_t at = prng_below(prng, len);
        world_say(w, "a bit flips on node %u: %s at %llu", i + 1, path, (unsigned long long)at);
        w->result->flips += sim_disk_flip(w->sim, i, path, at, (int)prng_below(prng, 8));
    }
    if (len && prng_chance(prng, 0.3)) /* its caches hide it otherwise */
        world_crash(w, i, prng_below(prng, 500) * SIM_MS);
    while (n)
        free(paths[--n]);
    free(paths);
}
