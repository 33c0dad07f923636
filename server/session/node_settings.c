/* node_settings.c: combines a node's own settings with the cluster-wide ones. */
#include "server/session/node_settings.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "planner/catalog/cluster_setting.h"
#include "server/session/pg_setting.h"
#include "server/session/session.h"
#include "server/session/session_standby.h"

struct node_settings {
    struct sql_node *node;
    settings_file_lister *list_files;
    const struct options *command_line; /* NULL if the node has no configuration. */
    struct lock lock;                   /* Protects the fields below. */
    struct session_settings *local;
    struct arena arena; /* Holds `stored`. */
    struct cat_setting *stored;
    uint32_t stored_count;
    hlc_time stored_version;
    struct zone_cache *zones; /* Holds the time zones that stored values define. */
    struct session_settings **published;
    size_t published_count;
};

bool node_settings_covers(const char *name)
{
    return setting_find(name) >= 0 || pg_setting_find(name) || strchr(name, '.');
}

static bool is_same(const struct session_settings *a, const struct session_settings *b)
{
    if (!session_settings_equal(a, b) || memcmp(a->source, b->source, sizeof a->source) != 0)
        return false;
    for (uint32_t i = 0; i < a->n_custom; i++)
        if (custom_settings_at(a->custom, i)->source != custom_settings_at(b->custom, i)->source)
            return false;
    return true;
}

/* Returns the retained snapshot that equals the given one. */
static struct session_settings *intern(struct node_settings *settings,
                                       struct session_settings *take_snapshot)
{
    for (size_t i = 0; i < settings->published_count; i++)
        if (is_same(settings->published[i], take_snapshot)) {
            session_settings_unref(take_snapshot);
            return settings->published[i];
        }
    settings->published = mem_resize(settings->published, (settings->published_count + 1) *
                                                              sizeof(struct session_settings *));
    settings->published[settings->published_count++] = take_snapshot;
    return take_snapshot;
}

static void publish(struct node_settings *settings)
{
    struct log *log = settings->node->log;
    struct session_settings *next = session_settings_ref(settings->local);
    for (uint32_t i = 0; i < settings->stored_count; i++) {
        const struct cat_setting *stored = &settings->stored[i];
        struct err err;
        if (session_settings_override(&next, stored->name, stored->value, settings->zones, &err))
            log_event(log, LOG_ERROR, "cluster_setting_refused", LOG_TEXT("name", stored->name),
                      LOG_ERR(&err));
    }
    next = intern(settings, next);
    atomic_store(&log->level, next->s.log_level);
    atomic_store(&log->user_data, next->s.log_user_data);
    atomic_store(&log->style, next->s.log_format);
    settings->node->defaults = next;
}

struct node_settings *node_settings_create(struct sql_node *node)
{
    struct node_settings *settings = mem_zalloc(1, sizeof *settings);
    settings->node = node;
    settings->zones = zone_cache_create_local(node->zones, NULL);
    lock_init(&settings->lock);
    arena_init(&settings->arena, NULL);
    node_settings_set_local(settings, session_settings_create());
    return settings;
}

void node_settings_destroy(struct node_settings *settings)
{
    for (size_t i = 0; i < settings->published_count; i++)
        session_settings_unref(settings->published[i]);
    free(settings->published);
    session_settings_unref(settings->local);
    zone_cache_destroy(settings->zones);
    arena_done(&settings->arena);
    lock_done(&settings->lock);
    free(settings);
}

void node_settings_set_local(struct node_settings *settings, struct session_settings *take_local)
{
    lock_take(&settings->lock);
    session_settings_unref(settings->local);
    settings->local = session_settings_ref(intern(settings, take_local));
    publish(settings);
    lock_give(&settings->lock);
}

static void copy_stored(struct node_settings *settings, const struct cat_object *cluster)
{
    struct arena *arena = &settings->arena;
    arena_reset(arena);
    settings->stored = arena_array(arena, struct cat_setting, cluster->n_settings + 1);
    settings->stored_count = 0;
    settings->stored_version = cluster->version;
    for (uint32_t i = 0; i < cluster->n_settings; i++)
        if (node_settings_covers(cluster->settings[i].name))
            settings->stored[settings->stored_count++] =
                (struct cat_setting){.name = arena_strdup(arena, cluster->settings[i].name),
                                     .value = arena_strdup(arena, cluster->settings[i].value)};
}

void node_settings_follow(struct node_settings *settings, const struct catalog *catalog)
{
    const struct cat_object *cluster = catalog_find(catalog, OID_CLUSTER);
    lock_take(&settings->lock);
    if (cluster && cluster->version > settings->stored_version) {
        sql_node_follow_role(settings->node, cluster);
        copy_stored(settings, cluster);
        publish(settings);
    }
    lock_give(&settings->lock);
}

void node_settings_set_files(struct node_settings *settings, settings_file_lister *list,
                             const struct options *command_line)
{
    settings->list_files = list;
    settings->command_line = command_line;
}

void node_settings_list_files(struct node_settings *settings, struct system_rows *rows)
{
    if (settings && settings->command_line)
        settings->list_files(settings->node, settings->command_line, rows);
}
