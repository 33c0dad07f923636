/* cluster_role.c: stores the cluster's role as settings. Numbers are decimal, and a field that is 0
 * or empty has no setting. */
#include "planner/catalog/cluster_role.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "planner/catalog/cluster_mark.h"
#include "planner/catalog/cluster_setting.h"

#define PREFIX "cluster_role_"

struct field {
    const char *name;
    size_t offset;
};

static const struct field numbers[] = {
    {"generation", offsetof(struct cluster_role, generation)},
    {"applied", offsetof(struct cluster_role, applied_ts)},
    {"lsn", offsetof(struct cluster_role, applied_lsn)},
    {"delay", offsetof(struct cluster_role, delay_s)},
    {"epoch", offsetof(struct cluster_role, epoch)},
    {"final", offsetof(struct cluster_role, final_ts)},
    {"primary", offsetof(struct cluster_role, primary_ts)},
};

static const struct field flags[] = {
    {"replaced", offsetof(struct cluster_role, is_replaced)},
    {"detached", offsetof(struct cluster_role, is_detached)},
    {"source_standby", offsetof(struct cluster_role, is_source_standby)},
    {"source_final", offsetof(struct cluster_role, is_source_final)},
    {"may_replace", offsetof(struct cluster_role, may_replace)},
};

static const struct field texts[] = {
    {"source", offsetof(struct cluster_role, source)},
    {"access", offsetof(struct cluster_role, access)},
    {"origin", offsetof(struct cluster_role, origin)},
    {"error", offsetof(struct cluster_role, error)},
    {"progress", offsetof(struct cluster_role, progress)},
    {"note", offsetof(struct cluster_role, note)},
    {"successor", offsetof(struct cluster_role, successor)},
    {"history", offsetof(struct cluster_role, history)},
    {"applied_source", offsetof(struct cluster_role, applied_source)},
};

enum {
    NUMBER_COUNT = sizeof numbers / sizeof *numbers,
    TEXT_COUNT = sizeof texts / sizeof *texts,
    FLAG_COUNT = sizeof flags / sizeof *flags,
    FIELD_COUNT = NUMBER_COUNT + TEXT_COUNT + FLAG_COUNT + 1, /* The last one is `kind`. */
};

bool cluster_role_owns_setting(const char *name)
{
    return strncmp(name, PREFIX, sizeof PREFIX - 1) == 0 && !strchr(name, '.');
}

bool cluster_role_keeps_setting(const char *name)
{
    return strcasecmp(name, "backup_schedule") == 0 ||
           strcasecmp(name, "revoked_certificates") == 0;
}

static const char *find_text(const struct cat_object *cluster, const char *field)
{
    for (uint32_t i = 0; cluster && i < cluster->n_settings; i++) {
        const struct cat_setting *setting = &cluster->settings[i];
        if (cluster_role_owns_setting(setting->name) &&
            strcmp(setting->name + sizeof PREFIX - 1, field) == 0)
            return setting->value;
    }
    return "";
}

static uint64_t find_number(const struct cat_object *cluster, const char *field)
{
    return strtoull(find_text(cluster, field), NULL, 10);
}

void cluster_role_of(const struct cat_object *cluster, struct cluster_role *out)
{
    uint64_t kind = find_number(cluster, "kind");
    /* An unknown kind must not accept writes. */
    *out = (struct cluster_role){.kind = kind < CLUSTER_DEMOTED ? kind : CLUSTER_DEMOTED};
    for (size_t i = 0; i < FLAG_COUNT; i++)
        *(bool *)((char *)out + flags[i].offset) = find_number(cluster, flags[i].name) != 0;
    for (size_t i = 0; i < NUMBER_COUNT; i++)
        *(uint64_t *)((char *)out + numbers[i].offset) = find_number(cluster, numbers[i].name);
    for (size_t i = 0; i < TEXT_COUNT; i++)
        *(const char **)((char *)out + texts[i].offset) = find_text(cluster, texts[i].name);
    if (!out->generation)
        out->generation = 1;
}

void cluster_role_read(const struct catalog *catalog, struct cluster_role *out)
{
    cluster_role_of(catalog ? catalog_find(catalog, OID_CLUSTER) : NULL, out);
}

static void add_text(struct cat_object *cluster, const char *field, const char *text)
{
    if (text && *text)
        cluster->settings[cluster->n_settings++] =
            (struct cat_setting){.name = arena_printf(cluster->arena, PREFIX "%s", field),
                                 .value = arena_strdup(cluster->arena, text)};
}

static void add_number(struct cat_object *cluster, const char *field, uint64_t number)
{
    if (number)
        add_text(cluster, field, arena_printf(cluster->arena, "%llu", (unsigned long long)number));
}

void cluster_role_store(struct cat_object *cluster, const struct cluster_role *role)
{
    const struct cat_setting *old = cluster->settings;
    uint32_t old_count = cluster->n_settings;
    cluster->settings = arena_array(cluster->arena, struct cat_setting, old_count + FIELD_COUNT);
    cluster->n_settings = 0;
    for (uint32_t i = 0; i < old_count; i++)
        if (!cluster_role_owns_setting(old[i].name) || cluster_mark_owns_setting(old[i].name))
            cluster->settings[cluster->n_settings++] = old[i];
    const char *base = (const char *)role;
    add_number(cluster, "kind", role->kind);
    for (size_t i = 0; i < FLAG_COUNT; i++)
        add_number(cluster, flags[i].name, *(const bool *)(base + flags[i].offset));
    for (size_t i = 0; i < NUMBER_COUNT; i++)
        add_number(cluster, numbers[i].name, *(const uint64_t *)(base + numbers[i].offset));
    for (size_t i = 0; i < TEXT_COUNT; i++)
        add_text(cluster, texts[i].name, *(const char *const *)(base + texts[i].offset));
}

const char *cluster_role_history(const struct cluster_role *role, const char *cluster)
{
    if (*role->history)
        return role->history;
    return role->kind == CLUSTER_STANDBY ? role->origin : cluster;
}

hlc_time cluster_role_primary_ts(const struct cluster_role *role)
{
    return role->primary_ts ? role->primary_ts : role->applied_ts;
}

const char *cluster_role_name(enum cluster_role_kind kind)
{
    return kind == CLUSTER_PRIMARY ? "primary" : kind == CLUSTER_STANDBY ? "standby" : "demoted";
}
