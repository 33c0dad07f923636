/* standby_status.c: shows the cluster's role in the status, the metrics and a view. */
#include "server/status/standby_status.h"

#include <stdio.h>

#include "base/json_writer.h"
#include "base/metric.h"
#include "planner/catalog/cluster_role.h"
#include "server/catalog/node_catalog.h"
#include "server/monitor/view.h"
#include "server/session/session_role.h"
#include "server/status/backup_status.h"
#include "storage/tablet/store.h"
#include "storage/tablet/store_dir.h"

enum { LAG_SECONDS_MAX = 60 };

struct report {
    struct catalog *catalog; /* A reference, which keeps the role's texts. */
    struct cluster_role role;
    double lag_s; /* It is -1 unless the cluster is a standby that has data. */
};

static struct report report_open(struct sql_node *node)
{
    struct report r = {.catalog = node_catalog_get(node->catalog, &(uint64_t){0}), .lag_s = -1};
    cluster_role_read(r.catalog, &r.role);
    if (r.role.kind != CLUSTER_STANDBY || !r.role.applied_ts)
        return r;
    double age_s =
        ((double)env_wall_us(node->env) - (double)hlc_micros(cluster_role_primary_ts(&r.role))) /
        1e6;
    r.lag_s = age_s > (double)r.role.delay_s ? age_s - (double)r.role.delay_s : 0;
    return r;
}

static const char *text_or_null(const char *text)
{
    return *text ? text : NULL;
}

static bool describe_problem(struct sql_node *node, const struct report *r, char *text, size_t size)
{
    const struct cluster_role *role = &r->role;
    const char *marker_problem = backup_status_get(node)->marker_problem;
    char own[33];
    store_cluster_text(store_cluster_id(node->store), own);

    if (role->kind == CLUSTER_DEMOTED)
        snprintf(text, size, "the cluster is demoted and accepts no writes: %s",
                 role->is_replaced ? "make it a standby with cairnctl standby follow"
                                   : "finish the switchover, or run cairnctl standby cancel");
    else if (role->kind == CLUSTER_STANDBY && *role->error)
        snprintf(text, size, "the standby cannot follow its archive: %s", role->error);
    else if (strcmp(role->successor, own) == 0)
        snprintf(text, size,
                 "the promotion of this standby has not finished, and its primary stops "
                 "accepting writes once it sees the marker: run cairnctl standby promote again");
    else if (*role->successor)
        snprintf(text, size,
                 "cluster %.8s has replaced the standby's primary: run cairnctl "
                 "standby follow with its archive",
                 role->successor);
    else if (*marker_problem)
        snprintf(text, size, "%s", marker_problem);
    else if (r->lag_s > LAG_SECONDS_MAX)
        snprintf(text, size, "the standby is %.0f seconds behind: %s", r->lag_s,
                 *role->progress ? role->progress : "check the primary and its archive");
    else
        return false;
    return true;
}

bool standby_status_has_problem(struct sql_node *node, char *text, size_t size)
{
    struct report r = report_open(node);
    bool has_problem = describe_problem(node, &r, text, size);
    catalog_unref(r.catalog);
    return has_problem;
}

void standby_status_put_json(struct sql_node *node, struct buf *out)
{
    struct report r = report_open(node);
    const struct cluster_role *role = &r.role;
    char problem[800];
    json_printf(out, ",\"standby\":{\"role\":\"%s\",\"generation\":%llu",
                cluster_role_name(role->kind), (unsigned long long)role->generation);
    json_printf(out, ",\"source\":\"%s\",\"origin\":\"%s\"", text_or_null(role->source),
                text_or_null(role->origin));
    json_printf(out, ",\"declaration\":\"%s\"", text_or_null(role->access));
    json_printf(out, ",\"applied_us\":%llu,\"delay_seconds\":%llu",
                (unsigned long long)hlc_micros(role->applied_ts),
                (unsigned long long)role->delay_s);
    if (r.lag_s < 0)
        buf_put_text(out, ",\"lag_seconds\":null");
    else
        buf_printf(out, ",\"lag_seconds\":%.1f", r.lag_s);
    json_printf(out, ",\"progress\":\"%s\",\"error\":\"%s\",\"warning\":\"%s\"",
                text_or_null(role->progress), text_or_null(role->error), text_or_null(role->note));
    /* These timestamps are strings, because they do not fit a double. */
    buf_printf(out, ",\"applied_ts\":\"%llu\",\"final_ts\":\"%llu\",\"replaced\":%s",
               (unsigned long long)role->applied_ts, (unsigned long long)role->final_ts,
               role->is_replaced ? "true" : "false");
    json_printf(out, ",\"successor\":\"%s\"", text_or_null(role->successor));
    json_printf(out, ",\"problem\":\"%s\"}",
                describe_problem(node, &r, problem, sizeof problem) ? problem : NULL);
    catalog_unref(r.catalog);
}

void standby_status_put_metrics(struct sql_node *node, struct buf *out)
{
    struct report r = report_open(node);
    metric_print(out, "cluster_role", "Role of the cluster: 0 primary, 1 standby, 2 demoted",
                 METRIC_GAUGE, r.role.kind);
    metric_print(out, "cluster_generation", "Generation of the cluster, which promotions raise",
                 METRIC_GAUGE, (double)r.role.generation);
    metric_print(out, "standby_lag_seconds",
                 "Age of a standby's data beyond its configured delay, or -1", METRIC_GAUGE,
                 r.lag_s);
    metric_print(out, "standby_failing", "Whether an error keeps a standby from following",
                 METRIC_GAUGE,
                 r.role.kind == CLUSTER_STANDBY && (*r.role.error || *r.role.successor));
    catalog_unref(r.catalog);
}

int standby_status_view(struct view *v, struct err *err)
{
    struct report r = report_open(v->session->node);
    const struct cluster_role *role = &r.role;
    view_begin_row(v, 0);
    view_set_text(v, "role", cluster_role_name(role->kind));
    view_set_int(v, "generation", (int64_t)role->generation);
    view_set_time(v, "applied", (double)hlc_micros(role->applied_ts));
    if (r.lag_s >= 0)
        view_set_number(v, "lag_seconds", r.lag_s);
    if (role->kind == CLUSTER_STANDBY)
        view_set_int(v, "delay_seconds", (int64_t)role->delay_s);
    view_set_time(v, "demoted", (double)hlc_micros(role->final_ts));
    const struct {
        const char *column, *text;
    } texts[] = {{"source", role->source},
                 {"origin", role->origin},
                 {"progress", role->progress},
                 {"error", role->error},
                 {"warning", role->note}};
    bool may_see_texts = session_acts_as(v->session, ROLE_READ_ALL_STATS);
    for (size_t i = 0; may_see_texts && i < sizeof texts / sizeof *texts; i++)
        if (*texts[i].text)
            view_set_text(v, texts[i].column, texts[i].text);
    catalog_unref(r.catalog);
    return 0;
}
