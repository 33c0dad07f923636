/* cluster_mark.c: stores the marks of a cluster as settings. */
#include "planner/catalog/cluster_mark.h"

#include <string.h>

#include "planner/catalog/cluster_setting.h"

static const char *const names[CLUSTER_MARK_COUNT] = {
    [CLUSTER_MARK_RECOVERS] = "cluster_role_recovers",
    [CLUSTER_MARK_ENCRYPTED] = "cluster_role_encrypted",
};

bool cluster_mark_owns_setting(const char *name)
{
    for (int mark = 0; mark < CLUSTER_MARK_COUNT; mark++)
        if (strcmp(name, names[mark]) == 0)
            return true;
    return false;
}

const char *cluster_mark_get(const struct cat_object *cluster, enum cluster_mark mark)
{
    return cluster_setting_in(cluster, names[mark]);
}

void cluster_mark_set(struct cat_object *cluster, enum cluster_mark mark, const char *value)
{
    struct cat_setting *all =
        arena_array(cluster->arena, struct cat_setting, cluster->n_settings + 1);
    uint32_t count = 0;
    for (uint32_t i = 0; i < cluster->n_settings; i++)
        if (strcmp(cluster->settings[i].name, names[mark]) != 0)
            all[count++] = cluster->settings[i];
    if (value)
        all[count++] =
            (struct cat_setting){.name = names[mark], .value = arena_strdup(cluster->arena, value)};

    cluster->settings = all;
    cluster->n_settings = count;
}
