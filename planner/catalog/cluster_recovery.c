/* cluster_recovery.c: stores the mark of a pending recovery as a setting. */
#include "planner/catalog/cluster_recovery.h"

#include <string.h>

static bool is_mark(const struct cat_setting *setting)
{
    return strcmp(setting->name, CLUSTER_RECOVERY_SETTING) == 0;
}

bool cluster_recovery_is_pending(const struct cat_object *cluster)
{
    for (uint32_t i = 0; cluster && i < cluster->n_settings; i++)
        if (is_mark(&cluster->settings[i]))
            return true;
    return false;
}

void cluster_recovery_store(struct cat_object *cluster, bool is_pending)
{
    struct cat_setting *all =
        arena_array(cluster->arena, struct cat_setting, cluster->n_settings + 1);
    uint32_t count = 0;
    for (uint32_t i = 0; i < cluster->n_settings; i++)
        if (!is_mark(&cluster->settings[i]))
            all[count++] = cluster->settings[i];
    if (is_pending)
        all[count++] = (struct cat_setting){.name = CLUSTER_RECOVERY_SETTING, .value = "1"};

    cluster->settings = all;
    cluster->n_settings = count;
}
