/* standby_source.c: compares the history of an archive, and finds the age of its data. */
#include "server/backup/standby_source.h"

#include "base/encoding/standby_wire.h"
#include "planner/catalog/cluster_setting.h"
#include "server/status/encryption_rule.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_dir.h"

/* Returns false if the source's role is the same as before the step. */
static bool read_source(const struct standby_step *step, struct cluster_role *out)
{
    const struct standby_change *change = intmap_get(&step->changes, OID_CLUSTER);
    cluster_role_of(change ? change->object : NULL, out);
    return change || step->is_reload;
}

static bool is_own_cluster(const struct standby_step *step, const char *id)
{
    char own[33];
    store_cluster_text(store_cluster_id(step->sb->s->node->store), own);
    return strcmp(id, own) == 0;
}

/* Fails if a source with the same history lacks commits that are applied here. */
static int check_not_ahead(const struct cluster_role *role, const struct cluster_role *source,
                           struct err *err)
{
    /* An old primary that has returned as a demoted cluster has the later commits too. */
    bool has_followed_demoted = role->primary_ts && !role->is_source_standby;
    hlc_time reached_ts = cluster_role_primary_ts(role);
    bool lacks_for_good = source->generation > role->generation && !has_followed_demoted &&
                          source->applied_ts < reached_ts;
    bool lacks_so_far = source->kind == CLUSTER_STANDBY && source->generation == role->generation &&
                        cluster_role_primary_ts(source) < reached_ts;
    if (!lacks_for_good && !lacks_so_far)
        return 0;

    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, "%s",
            lacks_for_good ? STANDBY_AHEAD ", and has been promoted" : STANDBY_AHEAD_SO_FAR);
    return err_hint(err, "To discard the later commits, run \"cairnctl standby follow\" with "
                         "--accept-loss.");
}

static int check_history(const struct standby_step *step, struct err *err)
{
    struct cluster_role role, source;
    cluster_role_read(step->sb->s->view.catalog, &role);
    const char *history = cluster_role_history(&role, "");
    bool is_new_source = strcmp(step->cluster, role.origin) != 0;
    if (!is_new_source || !*history || role.may_replace || !read_source(step, &source))
        return 0;

    /* Earlier releases store no history, but they name the cluster that they have followed. */
    bool has_same_origin = *source.origin && strcmp(source.origin, role.origin) == 0;
    if (has_same_origin || strcmp(history, cluster_role_history(&source, step->cluster)) == 0)
        return check_not_ahead(&role, &source, err);
    if (is_own_cluster(step, source.origin))
        return 0;

    err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE, STANDBY_OTHER_HISTORY " %.8s",
            step->cluster);
    return err_hint(err, "To discard this cluster's data, run \"cairnctl standby follow\" with "
                         "--replace.");
}

int standby_source_check(const struct standby_step *step, struct err *err)
{
    const struct standby_change *change = intmap_get(&step->changes, OID_CLUSTER);
    if (change &&
        encryption_rule_check_copy(step->sb->task, step->sb->s->node, change->object, err))
        return err->code;
    return check_history(step, err);
}

void standby_source_record(const struct standby_step *step, struct cluster_role *role)
{
    struct cluster_role source;
    role->applied_source = role->source;
    role->may_replace = false;
    if (step->origin.generation != role->generation)
        role->successor = "";
    if (!read_source(step, &source))
        return;

    bool is_replaced = source.kind == CLUSTER_DEMOTED && source.is_replaced;
    role->history = cluster_role_history(&source, step->cluster);
    role->is_source_standby = source.kind == CLUSTER_STANDBY;
    role->is_source_final = is_replaced && source.final_ts;

    /* A demoted cluster's data stay current as long as no other cluster can have been promoted. */
    if (role->is_source_standby)
        role->primary_ts = source.applied_ts ? cluster_role_primary_ts(&source) : step->ts;
    else if (is_replaced && !is_own_cluster(step, source.successor))
        role->primary_ts = source.final_ts ? source.final_ts : step->ts;
    else
        role->primary_ts = 0;
}
