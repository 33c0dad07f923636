/* host_system.c: the system tables that show sessions: pg_settings, pg_stat_activity, pg_locks,
 * pg_prepared_statements and pg_cursors. Others are made in host_statistics.c and host_zones.c. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/config/optimization.h"
#include "planner/catalog/role.h"
#include "server/builtin/dump_check.h"
#include "server/builtin/host_access.h"
#include "server/builtin/host_int.h"
#include "server/builtin/host_login.h"
#include "server/builtin/host_server.h"
#include "server/builtin/host_stat.h"
#include "server/builtin/host_statistics.h"
#include "server/lock/object_lock.h"
#include "server/monitor/history/history_view.h"
#include "server/monitor/memory_report.h"
#include "server/monitor/stat_snapshot.h"
#include "server/session/activity.h"
#include "server/session/pg_setting.h"
#include "server/session/prepared_txn.h"
#include "server/session/session_forward.h"
#include "server/session/session_standby.h"
#include "server/session/wait_name.h"
#include "types/type/array.h"

enum {
    PG_AUTH_MEMBERS = 1261,
    PG_SETTINGS = 12104,
    PG_STAT_ACTIVITY = 12222,
    PG_LOCKS = 12073,
    PG_STATISTIC = 2619,
    PG_STATS = 12053,
    PG_STATS_EXT_EXPRS = 12063,
    PG_CURSORS = 12077,
    PG_PREPARED_XACTS = 12090,
    PG_PREPARED_STATEMENTS = 12095,
    PIPELINES = 12900,
    PG_TIMEZONE_ABBREVS = 12122,
    PG_TIMEZONE_ABBREVS_FUNC = 13901,
    PG_TIMEZONE_NAMES = 12126,
    PG_TIMEZONE_NAMES_FUNC = 13902,
    OPTIMIZATIONS_FUNC = 13903
};

/* ---- pg_settings ---- */

/* The value as pg_settings has it: numbers count in the unit of the row. */
static const char *raw_value(const struct settings *s, enum setting which,
                             char out[SETTING_TEXT_MAX])
{
    const struct setting_info *info = setting_info(which);
    if (info->type == SETTING_INT)
        snprintf(out, SETTING_TEXT_MAX, "%lld",
                 (long long)*(const int64_t *)((const char *)s + info->offset));
    else
        setting_show(s, which, out, SETTING_TEXT_MAX);
    return out;
}

static void add_choices(struct system_rows *rows, const char *choices)
{
    struct arena arena;
    struct array_builder b;
    arena_init(&arena, NULL);
    array_begin(&b, TYPE_TEXT);
    for (const char *p = choices; *p;) {
        size_t n = strcspn(p, "|");
        struct datum word = datum_bytes(p, (uint32_t)n);
        array_add(&b, &word);
        p += n + (p[n] != 0);
    }
    struct datum words = array_end(&b, &arena);
    system_row_datum(rows, "enumvals", &words);
    arena_done(&arena);
}

static void add_range(struct system_rows *rows, const struct setting_info *info)
{
    char text[64];
    if (info->type == SETTING_INT) {
        snprintf(text, sizeof text, "%lld", (long long)info->int_min);
        system_row_text(rows, "min_val", text);
        snprintf(text, sizeof text, "%lld", (long long)info->int_max);
        system_row_text(rows, "max_val", text);
    } else if (info->type == SETTING_REAL) {
        snprintf(text, sizeof text, "%g", info->real_min);
        system_row_text(rows, "min_val", text);
        snprintf(text, sizeof text, "%g", info->real_max);
        system_row_text(rows, "max_val", text);
    } else if (info->type == SETTING_ENUM) {
        add_choices(rows, info->choices);
    }
}

/* Its value in this session, at its start, and built in. */
struct values {
    char now[SETTING_TEXT_MAX], start[SETTING_TEXT_MAX], first[SETTING_TEXT_MAX];
    const char *source;
    const char *whole_now, *whole_start; /* The same, but search_path may exceed the arrays. */
};

static void find_values(struct session *s, const struct settings *boot,
                        const struct setting_line *l, struct values *v)
{
    v->source = session_settings_source(s->settings, l->name);
    bool is_path = l->info == setting_info(SETTING_ID_search_path);
    v->whole_now = is_path ? session_settings_search_path(s->settings) : v->now;
    v->whole_start = is_path ? session_settings_search_path(s->settings_start) : v->start;
    if (!l->info) {
        session_settings_plain(s->settings, l->name, v->now, sizeof v->now);
        session_settings_plain(s->settings_start, l->name, v->start, sizeof v->start);
        snprintf(v->first, sizeof v->first, "%s", l->pg->boot);
        pg_setting_show_mode(l->pg, v->now);
        if (sql_node_is_in_recovery(s->node) && strcmp(l->name, "in_hot_standby") == 0)
            snprintf(v->now, sizeof v->now, "on");
        return;
    }
    enum setting which = (enum setting)setting_find(l->name);
    raw_value(&s->settings->s, which, v->now);
    raw_value(&s->settings_start->s, which, v->start);
    raw_value(boot, which, v->first);
    bool is_locale = which == SETTING_ID_lc_collate || which == SETTING_ID_lc_ctype;
    if (is_locale || strncmp(l->name, "transaction_", 12) == 0) {
        struct buf value = {0};
        setting_value(s, l->name, &value, NULL);
        snprintf(v->now, sizeof v->now, "%s", buf_text(&value));
        buf_done(&value);
        if (is_locale)
            v->whole_start = v->now;
        else
            v->source = strcmp(v->now, v->start) ? "session" : v->source;
    }
}

static void add_setting(struct system_rows *rows, const struct setting_line *l,
                        const struct values *v)
{
    static const char *const types[] = {"bool", "integer", "real", "string", "enum"};
    static const char *const units[] = {NULL, "B", "kB", "us", "ms", "s", "8kB", "MB", "min"};
    static const char *const when[] = {"user", "user", "sighup", "postmaster", "internal"};
    const struct setting_info *info = l->info ? l->info : &l->pg->info;
    system_row_begin(rows);
    system_row_text(rows, "name", l->name);
    system_row_text(rows, "setting", v->whole_now);
    system_row_text(rows, "unit", units[info->unit]);
    system_row_text(rows, "category", l->pg ? l->pg->group->name : "Cairn");
    system_row_text(rows, "short_desc", l->doc);
    if (info->when <= WHEN_REPORT && pg_setting_is_for_superusers(l->name))
        system_row_text(rows, "context", "superuser");
    else
        system_row_text(rows, "context", l->pg && !l->info ? l->pg->context : when[info->when]);
    system_row_text(rows, "vartype", types[info->type]);
    system_row_text(rows, "source", v->source);
    add_range(rows, info);
    system_row_text(rows, "boot_val", v->first);
    system_row_text(rows, "reset_val", v->whole_start);
    system_row_int(rows, "pending_restart", false);
}

static void add_custom(struct system_rows *rows, const struct session_settings *settings,
                       const struct session_custom *c)
{
    system_row_begin(rows);
    system_row_text(rows, "name", c->name);
    system_row_text(rows, "setting", c->value);
    system_row_text(rows, "category", "Customized Options");
    system_row_text(rows, "short_desc", "");
    system_row_text(rows, "context", "user");
    system_row_text(rows, "vartype", "string");
    system_row_text(rows, "source", session_settings_source(settings, c->name));
    system_row_int(rows, "pending_restart", false);
}

static void add_settings(struct system_rows *rows, struct session *s)
{
    struct arena arena;
    arena_init(&arena, NULL);
    struct settings *boot = arena_new(&arena, struct settings);
    struct values *v = arena_new(&arena, struct values);
    settings_init(boot);
    const struct setting_line *lines;
    uint32_t n = setting_lines(&arena, s->settings->env.pg_version, &lines);
    for (uint32_t i = 0; i < n; i++) {
        find_values(s, boot, &lines[i], v);
        add_setting(rows, &lines[i], v);
    }
    for (uint32_t i = 0; i < s->settings->n_custom; i++) {
        const struct session_custom *custom = custom_settings_at(s->settings->custom, i);
        if (strchr(custom->name, '.') && !pg_setting_find(custom->name))
            add_custom(rows, s->settings, custom);
    }
    arena_done(&arena);
}

/* ---- pg_stat_activity ---- */

/* "10.0.0.1:5000" -> address, port. False: no address (not a TCP client). */
bool host_split_address(const char *text, char *host, size_t size, int *port)
{
    const char *colon = strrchr(text, ':');
    if (!colon)
        return false;
    size_t len = (size_t)(colon - text);
    bool bracket = len > 1 && text[0] == '[' && text[len - 1] == ']';
    snprintf(host, size, "%.*s", (int)(len - 2 * bracket), text + bracket);
    *port = (int)strtol(colon + 1, NULL, 10);
    return true;
}

static void add_time(struct system_rows *rows, const char *column, uint64_t wall_us)
{
    if (wall_us)
        system_row_int(rows, column, (int64_t)(wall_us - SQL_EPOCH_US));
}

static void add_backend(struct system_rows *rows, const struct session_info *i, bool is_shown,
                        const uint64_t *query_id)
{
    char host[64];
    int port;
    bool active = strcmp(i->state, "active") == 0;
    bool is_sender = strcmp(i->wait_event, wait_name_of(WAIT_EVENT_SENDER)->name) == 0;
    system_row_begin(rows);
    system_row_int(rows, "datid", i->db_oid);
    system_row_text(rows, "datname", i->database);
    system_row_int(rows, "pid", i->pid);
    system_row_int(rows, "usesysid", i->role_oid);
    system_row_text(rows, "usename", i->role);
    system_row_text(rows, "application_name", i->application_name);
    if (i->xid)
        system_row_int(rows, "backend_xid", i->xid);
    if (i->xmin)
        system_row_int(rows, "backend_xmin", i->xmin);
    if (!is_shown) {
        system_row_text(rows, "query", "<insufficient privilege>");
        return;
    }
    if (host_split_address(i->client_address, host, sizeof host, &port)) {
        system_row_parsed(rows, "client_addr", host);
        system_row_int(rows, "client_port", port);
    }
    add_time(rows, "backend_start", i->connected_us);
    add_time(rows, "xact_start",
             i->transaction_us      ? i->transaction_us
             : active && !is_sender ? i->statement_us
                                    : 0);
    add_time(rows, "query_start", i->statement_us);
    add_time(rows, "state_change", i->activity_us ? i->activity_us : i->connected_us);
    system_row_text(rows, "wait_event_type", i->wait_type[0] ? i->wait_type : NULL);
    system_row_text(rows, "wait_event", i->wait_event[0] ? i->wait_event : NULL);
    system_row_text(rows, "state", i->state);
    if (query_id)
        system_row_int(rows, "query_id", (int64_t)*query_id);
    system_row_text(rows, "query", i->query);
    system_row_text(rows, "backend_type", is_sender ? "walsender" : "client backend");
}

/* ---- pg_locks ---- */

static void add_lock(struct system_rows *rows, const struct session *s,
                     const struct session_info *i, const struct session_lock *l)
{
    const struct cat_object *obj = l->oid ? catalog_view_object(&s->view, l->oid) : NULL;
    char txn[32];
    system_row_begin(rows);
    system_row_int(rows, "database", i->db_oid);
    if (l->key_parts) {
        system_row_text(rows, "locktype", "advisory");
        system_row_int(rows, "classid", (uint32_t)(l->key >> 32));
        system_row_int(rows, "objid", (uint32_t)l->key);
        system_row_int(rows, "objsubid", l->key_parts);
    } else if (obj && !obj->relation) {
        system_row_text(rows, "locktype", "object");
        system_row_int(rows, "classid", obj->class_oid);
        system_row_int(rows, "objid", l->oid);
        system_row_int(rows, "objsubid", 0);
    } else {
        system_row_text(rows, "locktype", "relation");
        system_row_int(rows, "relation", l->oid);
    }
    snprintf(txn, sizeof txn, "%u/1", i->pid);
    system_row_text(rows, "virtualtransaction", txn);
    system_row_int(rows, "pid", i->pid);
    system_row_text(rows, "mode", object_mode_name(l->mode));
    system_row_int(rows, "granted", !l->since_us);
    system_row_int(rows, "fastpath", !l->since_us && l->mode <= KV_ROW_EXCLUSIVE);
    add_time(rows, "waitstart", l->since_us);
}

/* Maps process IDs to pointers to query IDs. It also warns of the nodes that do not answer. */
static int find_query_ids(struct session *s, struct intmap *out, struct err *err)
{
    const struct record_set *sessions;
    if (stat_snapshot_get(task_running(), s, GATHER(RECORD_SESSION), &sessions, err))
        return err->code;
    list_each(struct stat_record, record, &sessions->records, link)
    {
        if (record->key.sub_id)
            intmap_put(out, record->key.id, &record->key.sub_id);
    }
    return 0;
}

/* Sessions' locks or the sessions themselves, of all nodes. */
static int add_activity(struct system_rows *rows, struct session *s, bool locks, struct err *err)
{
    struct intmap query_ids = {0};
    if (locks ? host_stat_rows(s, PG_LOCKS, rows, err) : find_query_ids(s, &query_ids, err))
        return err->code;
    struct arena arena;
    struct session_info *infos;
    uint32_t n;
    arena_init(&arena, NULL);
    int rc = activity_list(task_running(), s->node, true, &arena, &infos, &n, err);
    for (uint32_t i = 0; i < n && !rc && !locks; i++)
        add_backend(rows, &infos[i], host_may_watch(s, infos[i].role_oid),
                    intmap_get(&query_ids, infos[i].pid));
    for (uint32_t i = 0; i < n && !rc && locks; i++)
        for (uint32_t k = 0; k < infos[i].n_locks; k++)
            add_lock(rows, s, &infos[i], &infos[i].locks[k]);
    intmap_done(&query_ids);
    arena_done(&arena);
    return rc;
}

static int add_parked(struct system_rows *rows, const struct session *s, struct err *err)
{
    struct arena arena;
    struct prepared_txn_info *all = NULL;
    uint32_t n = 0;
    arena_init(&arena, NULL);
    int rc = prepared_txn_list(task_running(), s, &arena, &all, &n, err);
    for (uint32_t i = 0; i < n && !rc; i++) {
        const struct cat_object *owner = catalog_view_object(&s->view, all[i].owner);
        const struct cat_object *database = catalog_view_object(&s->view, all[i].db_oid);
        system_row_begin(rows);
        system_row_int(rows, "transaction", all[i].txid ? (uint32_t)all[i].txid : all[i].number);
        system_row_text(rows, "gid", all[i].name);
        system_row_int(rows, "prepared", all[i].prepared_us);
        system_row_text(rows, "owner", owner ? owner->name : NULL);
        system_row_text(rows, "database", database ? database->name : NULL);
    }
    arena_done(&arena);
    return rc;
}

static void add_optimizations(struct system_rows *rows)
{
    for (int i = 0; i < OPTIMIZATION_COUNT; i++) {
        const struct optimization_info *info = optimization_info((enum optimization)i);
        system_row_begin(rows);
        system_row_text(rows, "name", info->name);
        system_row_text(rows, "kind", optimization_kind_name(info->kind));
        system_row_int(rows, "value", optimization_values[i]);
        system_row_int(rows, "default_value", info->normal);
        system_row_int(rows, "eager_value", info->minimum);
        system_row_text(rows, "description", info->doc);
    }
}

int host_system_rows(void *ctx, uint32_t table_oid, struct system_rows *rows, struct err *err)
{
    if (dump_check_scan(ctx, table_oid, err))
        return err->code;
    if (table_oid == PG_AUTH_MEMBERS || table_oid == CLASS_FDW)
        return 0;
    if (session_require_origin(ctx, err))
        return err->code;
    if (table_oid == MEMORY_VIEW_OID)
        return memory_report_add_rows(task_running(), ctx, rows, err);
    if (history_view_exists(table_oid))
        return history_view_add_rows(task_running(), ctx, table_oid, rows, err);
    if (table_oid != PG_LOCKS && host_stat_rows(ctx, table_oid, rows, err))
        return err->code;
    if (table_oid == PG_SETTINGS)
        add_settings(rows, ctx);
    else if (table_oid == PG_STAT_ACTIVITY || table_oid == PG_LOCKS)
        return add_activity(rows, ctx, table_oid == PG_LOCKS, err);
    else if (table_oid == PG_PREPARED_XACTS)
        return add_parked(rows, ctx, err);
    else if (table_oid == PG_PREPARED_STATEMENTS || table_oid == PG_CURSORS)
        ((struct session *)ctx)->above->add_portals(ctx, table_oid == PG_CURSORS, rows);
    else if (table_oid == PG_STAT_SSL)
        return host_add_tls(rows, ctx, err);
    else if (table_oid == PG_HBA_FILE_RULES)
        return host_add_rules(rows, ctx, err);
    else if (table_oid == PG_IDENT_FILE_MAPPINGS)
        return host_add_maps(rows, ctx, err);
    else if (table_oid == PG_STATS || table_oid == PG_STATISTIC)
        host_add_stats(rows, ctx, table_oid == PG_STATISTIC);
    else if (table_oid == PG_STATS_EXT_EXPRS)
        return host_add_expression_stats(rows, ctx, err);
    else if (table_oid == OPTIMIZATIONS_FUNC)
        add_optimizations(rows);
    else if (table_oid == PIPELINES)
        host_add_pipelines(rows, ctx);
    else if (table_oid == PG_TIMEZONE_ABBREVS || table_oid == PG_TIMEZONE_ABBREVS_FUNC)
        host_add_zone_abbrevs(rows, ctx);
    else if (table_oid == PG_TIMEZONE_NAMES || table_oid == PG_TIMEZONE_NAMES_FUNC)
        return host_add_zones(rows, ctx, err);
    return host_server_rows(ctx, table_oid, rows, err);
}

void host_system_size(void *ctx, const struct kv_schema *schema, uint64_t *n_rows, uint64_t *bytes)
{
    kv_size_est(((struct session *)ctx)->node->kv, schema, n_rows, bytes);
}
