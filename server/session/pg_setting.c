#include "server/session/pg_setting.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "planner/catalog/extension_bundled.h"
#include "server/session/session_setting.h"
#include "server/session/tenant_setting.h"
#include "types/type/extension.h"
#include "types/type/scalar/locale_use.h"

static const struct pg_group auto_explain = {
    "Customized Options", "logged plans have a fixed severity and level of detail"};
/* Only the rows of extensions name this category, and a build need not have any of them. */
__attribute__((unused)) static const struct pg_group extension = {
    "Customized Options", "the built-in extension does not need it"};
static const struct pg_group vector = {
    "Customized Options", "a vector search always continues until it has filled its LIMIT"};
static const struct pg_group autovacuum = {"Autovacuum",
                                           "compaction removes old row versions automatically"};
static const struct pg_group locale_and_formatting = {
    "Client Connection Defaults / Locale and Formatting",
    "messages and formats are those of the C locale"};
static const struct pg_group other_defaults = {"Client Connection Defaults / Other Defaults",
                                               "Cairn has no such feature"};
static const struct pg_group shared_library_preloading = {
    "Client Connection Defaults / Shared Library Preloading",
    "no libraries are loaded into the server"};
static const struct pg_group statement_behavior = {
    "Client Connection Defaults / Statement Behavior", "Cairn has no such feature"};
static const struct pg_group authentication = {"Connections and Authentication / Authentication",
                                               "passwords always use SCRAM-SHA-256"};
static const struct pg_group connection_settings = {
    "Connections and Authentication / Connection Settings",
    "command-line flags set the addresses of a node"};
static const struct pg_group ssl = {"Connections and Authentication / SSL",
                                    "certificates are in the store or in the --certs directory"};
static const struct pg_group developer_options = {"Developer Options",
                                                  "they control PostgreSQL's internals"};
static const struct pg_group error_handling = {
    "Error Handling", "a service manager, not Cairn, restarts a failed node"};
static const struct pg_group file_locations = {"File Locations",
                                               "the flag --store sets the data directory"};
static const struct pg_group lock_management = {"Lock Management",
                                                "the lock table has no fixed size"};
static const struct pg_group preset_options = {"Preset Options",
                                               "they report fixed properties of the server"};
static const struct pg_group genetic_query_optimizer = {"Query Tuning / Genetic Query Optimizer",
                                                        "the planner has one way to order joins"};
static const struct pg_group other_planner_options = {
    "Query Tuning / Other Planner Options", "the planner compares plans by their cost alone"};
static const struct pg_group planner_cost_constants = {"Query Tuning / Planner Cost Constants",
                                                       "Cairn has its own cost model"};
static const struct pg_group planner_method_configuration = {
    "Query Tuning / Planner Method Configuration",
    "the planner compares plans by their cost alone"};
static const struct pg_group primary_server = {
    "Replication / Primary Server", "Raft replicates every write; each node takes writes"};
static const struct pg_group sending_servers = {
    "Replication / Sending Servers", "Raft replicates every write; each node takes writes"};
static const struct pg_group standby_servers = {
    "Replication / Standby Servers", "a standby follows an archive instead of a WAL stream"};
static const struct pg_group subscribers = {"Replication / Subscribers",
                                            "Raft replicates every write; each node takes writes"};
static const struct pg_group process_title = {"Reporting and Logging / Process Title",
                                              "a node is one process"};
static const struct pg_group what_to_log = {"Reporting and Logging / What to Log",
                                            "Cairn's server log has its own format and events"};
static const struct pg_group when_to_log = {"Reporting and Logging / When to Log",
                                            "Cairn's server log has its own format and events"};
static const struct pg_group where_to_log = {"Reporting and Logging / Where to Log",
                                             "the node writes its log to standard error"};
static const struct pg_group asynchronous_behavior = {
    "Resource Usage / Asynchronous Behavior",
    "max_parallel_workers_per_gather alone bounds the cores of a statement"};
static const struct pg_group background_writer = {"Resource Usage / Background Writer",
                                                  "the storage engine schedules its own writes"};
static const struct pg_group cost_based_vacuum_delay = {
    "Resource Usage / Cost-Based Vacuum Delay",
    "compaction removes old row versions automatically"};
static const struct pg_group disk = {"Resource Usage / Disk",
                                     "temp_file_limit bounds temporary files"};
static const struct pg_group kernel_resources = {"Resource Usage / Kernel Resources",
                                                 "only the operating system limits open files"};
static const struct pg_group memory = {"Resource Usage / Memory",
                                       "statement_mem_limit and node_mem_limit bound memory"};
static const struct pg_group cumulative_query_and_index_statistics = {
    "Statistics / Cumulative Query and Index Statistics",
    "the metrics at /metrics are always collected"};
static const struct pg_group monitoring = {"Statistics / Monitoring",
                                           "the metrics at /metrics are always collected"};
static const struct pg_group other_platforms_and_clients = {
    "Version and Platform Compatibility / Other Platforms and Clients",
    "Cairn does not emulate other systems' behavior"};
static const struct pg_group previous_postgresql_versions = {
    "Version and Platform Compatibility / Previous PostgreSQL Versions",
    "Cairn does not emulate earlier PostgreSQL versions"};
static const struct pg_group archive_recovery = {
    "Write-Ahead Log / Archive Recovery", "there is no archive: Raft replicates every write"};
static const struct pg_group archiving = {"Write-Ahead Log / Archiving",
                                          "there is no archive: Raft replicates every write"};
static const struct pg_group checkpoints = {"Write-Ahead Log / Checkpoints",
                                            "the storage engine schedules its own writes"};
static const struct pg_group recovery = {"Write-Ahead Log / Recovery",
                                         "a node recovers from its own log and its peers"};
static const struct pg_group recovery_target = {"Write-Ahead Log / Recovery Target",
                                                "a node recovers from its own log and its peers"};
static const struct pg_group settings = {"Write-Ahead Log / Settings",
                                         "every commit is durable on a majority of its replicas"};

static const char remedy_grants[] = "Only superusers and roles with a grant can run ALTER SYSTEM.";
static const char remedy_scram[] = "To use more iterations, hash the password in the client.";
static const char remedy_reserve[] = "Use superuser_reserved_connections.";
static const char remedy_login_rules[] =
    "Decide who can connect with \"cairnctl rules set FILE\" and \"cairnctl maps set FILE\".";
static const char remedy_certificates[] = "Give the node its certificates with --certs DIR.";
static const char remedy_revocations[] = "List the serial numbers in revoked_certificates.";
static const char remedy_ciphers[] = "Cairn accepts TLS 1.2 and 1.3, with a fixed list of ciphers.";
static const char remedy_schedule[] = "Archive with \"cairnctl backup schedule --continuous\".";
static const char remedy_restore[] = "Restore a backup with \"cairnctl restore\".";
static const char remedy_standby[] = "Set up a standby with \"cairnctl standby follow\".";
static const char remedy_replicas[] =
    "Run three or more nodes. Every commit then waits for a majority of its replicas.";
static const char remedy_slots[] = "Limit what a slot retains with max_slot_wal_keep_size.";
static const char remedy_strings[] = "Leave standard_conforming_strings on, and use parameters.";

#define TUNING .class = PG_CLASS_TUNING
#define MEANING .class = PG_CLASS_MEANING
#define PROTECTION(name) .class = PG_CLASS_PROTECTION, .remedy = remedy_##name
#define LIBRARIES .class = PG_CLASS_LIBRARIES
#define NODE .class = PG_CLASS_NODE

/* When a change is allowed, and pg_settings' word for it. */
#define IN_user .context = "user", .info.when = WHEN_USER
#define IN_superuser .context = "superuser", .info.when = WHEN_USER
#define IN_backend .context = "backend", .info.when = WHEN_CLUSTER
#define IN_superuser_backend .context = "superuser-backend", .info.when = WHEN_CLUSTER
#define IN_sighup .context = "sighup", .info.when = WHEN_CLUSTER
#define IN_postmaster .context = "postmaster", .info.when = WHEN_RESTART
#define IN_internal .context = "internal", .info.when = WHEN_FIXED

#define ROW(n, in, c, v, t) .info.name = #n, .info.type = t, IN_##in, .group = &c, .boot = v
#define SINCE_18 .unlisted_in = 1 << PG_15
#define UNTIL_15 .unlisted_in = 1 << PG_18
#define PG_BOOL(n, in, c, v, ...) {ROW(n, in, c, v, SETTING_BOOL), __VA_ARGS__},
#define PG_TEXT(n, in, c, v, ...) {ROW(n, in, c, v, SETTING_TEXT), __VA_ARGS__},
#define PG_ENUM(n, in, c, v, words, ...)                                                           \
    {ROW(n, in, c, v, SETTING_ENUM), .info.choices = words, __VA_ARGS__},
#define PG_INT(n, in, c, v, lo, hi, u, ...)                                                        \
    {ROW(n, in, c, v, SETTING_INT), .info.int_min = lo, .info.int_max = hi, .info.unit = UNIT_##u, \
     __VA_ARGS__},
#define PG_REAL(n, in, c, v, lo, hi, u, ...)                                                       \
    {ROW(n, in, c, v, SETTING_REAL), .info.real_min = lo, .info.real_max = hi,                     \
     .info.unit = UNIT_##u, __VA_ARGS__},
static const struct pg_setting every[] = {
#include "types/builtin/setting.def"
};
enum { SETTINGS = sizeof every / sizeof *every };

static const char misspelled[] = "the module has no such setting in Cairn; check the spelling";

static bool has_vector_prefix(const char *name)
{
    return strncasecmp(name, "hnsw.", strlen("hnsw.")) == 0 ||
           strncasecmp(name, "ivfflat.", strlen("ivfflat.")) == 0;
}

const char *pg_setting_why_no_effect(const char *name)
{
    static const char *const modules[] = {"auto_explain.", "pg_stat_statements."};
    if (setting_find(name) >= 0)
        return NULL;
    const struct pg_setting *known = pg_setting_find(name);
    if (known)
        return known->class == PG_CLASS_TUNING ? known->group->no_effect : NULL;
    for (size_t i = 0; i < sizeof modules / sizeof *modules; i++)
        if (strncasecmp(name, modules[i], strlen(modules[i])) == 0)
            return misspelled;
    return has_vector_prefix(name) ? misspelled : NULL;
}

const char *pg_setting_why_not_followed(const char *name, const char *value)
{
    if (value && value[strspn(value, "\"")] && strcasecmp(name, "temp_tablespaces") == 0)
        return "temporary tables and files stay on the node that creates them";
    if (!value || !has_vector_prefix(name))
        return NULL;
    const struct pg_setting *known = pg_setting_find(name);
    if (!known || known->effect)
        return known ? NULL : misspelled;
    bool asks_to_continue = known->info.type == SETTING_ENUM && strcasecmp(value, "off") != 0;
    return asks_to_continue ? NULL : vector.no_effect;
}

const struct pg_setting *pg_setting_find(const char *name)
{
    size_t lo = 0, hi = SETTINGS;
    while (lo < hi) {
        size_t mid = (lo + hi) / 2;
        int order = strcasecmp(name, every[mid].info.name);
        if (order == 0)
            return &every[mid];
        if (order < 0)
            hi = mid;
        else
            lo = mid + 1;
    }
    return NULL;
}

bool pg_setting_has_library(const char *name)
{
    static const char folder[] = "$libdir/";
    static const char *const modules[] = {"auto_explain", "pgoutput", "plpgsql", "test_decoding",
                                          "wal2json"};
    if (strncmp(name, folder, strlen(folder)) == 0)
        name += strlen(folder);

    for (size_t i = 0; i < sizeof modules / sizeof *modules; i++)
        if (strcmp(name, modules[i]) == 0)
            return true;
    return extension_named(name) || extension_is_bundled(name);
}

static void note_missing_library(void *missing, const char *name)
{
    /* PostGIS names its library after its major version. */
    if (!pg_setting_has_library(strcmp(name, "postgis-3") == 0 ? "postgis" : name))
        (void)snprintf(missing, SETTING_TEXT_MAX, "%s", name);
}

static int refuse_list(const char *name, const char *value, struct err *err)
{
    return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid value for parameter \"%s\": \"%s\"",
                   name, value);
}

static int check_libraries(const struct pg_setting *p, const char *value, struct err *err)
{
    char missing[SETTING_TEXT_MAX] = "";
    if (strcmp(value, "\"\"") == 0) /* SET quotes an empty list. */
        return 0;
    if (!session_settings_list(value, note_missing_library, missing))
        return refuse_list(p->info.name, value, err);
    if (!*missing)
        return 0;

    err_set(err, ERR_FEATURE_NOT_SUPPORTED, "library \"%s\" in %s is not supported", missing,
            p->info.name);
    return err_hint(err, "Cairn loads no libraries. List only those that are built in.");
}

static int check_protection(const struct pg_setting *p, const char *value, struct err *err)
{
    char item[SETTING_TEXT_MAX + 2];
    (void)snprintf(item, sizeof item, "|%s|", value);
    if (p->met && strstr(p->met, item))
        return 0;

    /* A text may be a command or a connection string with a password, so it is not shown. */
    if (p->info.type == SETTING_TEXT)
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "%s is not supported", p->info.name);
    else
        err_set(err, ERR_FEATURE_NOT_SUPPORTED, "%s = %s is not supported", p->info.name, value);
    return err_hint(err, "%s", p->remedy);
}

static int check_class(const struct pg_setting *p, const char *value, struct err *err)
{
    if (strcmp(value, p->boot) == 0)
        return 0;

    switch (p->class) {
    case PG_CLASS_MEANING:
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED, "%s = %s is not supported", p->info.name,
                       value);
    case PG_CLASS_PROTECTION:
        return check_protection(p, value, err);
    case PG_CLASS_LIBRARIES:
        return check_libraries(p, value, err);
    default:
        return 0;
    }
}

static void note_relation_kind(void *kinds, const char *name)
{
    *(int *)kinds |= strcasecmp(name, "view") == 0            ? RESTRICTS_VIEWS
                     : strcasecmp(name, "foreign-table") == 0 ? RESTRICTS_FOREIGN_TABLES
                                                              : -1;
}

int pg_setting_read_restricted_kinds(const char *value)
{
    int kinds = 0;
    return session_settings_list(value, note_relation_kind, &kinds) ? kinds : -1;
}

int pg_setting_read_self_grant(const char *value, struct self_grant *out, struct err *err)
{
    static const char separators[] = ", \t\"";
    struct self_grant self = {0};
    for (const char *at = value; *(at += strspn(at, separators));) {
        size_t len = strcspn(at, separators);
        if (len == strlen("set") && strncasecmp(at, "set", len) == 0)
            self.sets = true;
        else if (len == strlen("inherit") && strncasecmp(at, "inherit", len) == 0)
            self.inherits = true;
        else
            return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                           "invalid value for parameter \"createrole_self_grant\": \"%s\"", value);
        at += len;
    }
    *out = self;
    return 0;
}

int pg_setting_check(const struct pg_setting *p, const char *value, char out[SETTING_TEXT_MAX],
                     struct err *err)
{
    int rc = setting_check(&p->info, value, out, err);
    if (!rc && strcmp(p->info.name, "createrole_self_grant") == 0)
        return pg_setting_read_self_grant(out, &(struct self_grant){0}, err);
    if (!rc && strcmp(p->info.name, "restrict_nonsystem_relation_kind") == 0 &&
        pg_setting_read_restricted_kinds(out) < 0)
        return refuse_list(p->info.name, out, err);
    return rc ? rc : check_class(p, out, err);
}

bool pg_setting_is_for_superusers(const char *name)
{
    static const char *const limits[] = {"statement_mem_limit", "max_stack_depth",
                                         "log_min_duration_statement", "deadlock_timeout"};
    for (size_t i = 0; i < sizeof limits / sizeof *limits; i++)
        if (strcasecmp(name, limits[i]) == 0)
            return true;
    if (setting_find(name) == SETTING_ID_track_statements || tenant_setting_find(name))
        return true;
    const struct pg_setting *known = pg_setting_find(name);
    return known && strcmp(known->context, "superuser") == 0;
}

void pg_setting_show_mode(const struct pg_setting *p, char value[SETTING_TEXT_MAX])
{
    if (strcmp(p->info.name, "data_directory_mode") == 0 ||
        strcmp(p->info.name, "log_file_mode") == 0 ||
        strcmp(p->info.name, "unix_socket_permissions") == 0)
        (void)snprintf(value, SETTING_TEXT_MAX, "%04lo", strtoul(value, NULL, 10));
}

const char *pg_setting_effect(const struct pg_setting *p)
{
    if (strcmp(p->info.name, "auto_explain.log_analyze") == 0)
        return "Adds actual row counts to logged plans.";
    if (strcmp(p->info.name, "auto_explain.log_format") == 0)
        return "The EXPLAIN format of logged plans.";
    if (strcmp(p->info.name, "auto_explain.log_min_duration") == 0)
        return "Logs the plans of statements that run at least this long; 0 = all, -1 = none.";
    if (strcmp(p->info.name, "auto_explain.log_nested_statements") == 0)
        return "Also logs the plans of statements inside functions and procedures.";
    if (strcmp(p->info.name, "auto_explain.log_timing") == 0)
        return "Measures the time of each operator if auto_explain.log_analyze is on.";
    if (strcmp(p->info.name, "auto_explain.sample_rate") == 0)
        return "The fraction of the slow statements whose plans are logged.";
    if (strcmp(p->info.name, "check_function_bodies") == 0)
        return "Whether CREATE FUNCTION and CREATE PROCEDURE check the body.";
    if (strcmp(p->info.name, "synchronize_seqscans") == 0)
        return "If off, a COPY of a table's rows with ctid::text returns them in that order.";
    if (strcmp(p->info.name, "createrole_self_grant") == 0)
        return "The options, set and inherit, with which the creator of a role becomes its member.";
    if (strcmp(p->info.name, "default_tablespace") == 0)
        return "The tablespace of new tables; empty = that of the database.";
    if (strcmp(p->info.name, "event_triggers") == 0)
        return "Whether event triggers fire.";
    if (strcmp(p->info.name, "default_text_search_config") == 0)
        return "The text search configuration that functions use when none is given.";
    if (strcmp(p->info.name, "log_min_messages") == 0)
        return "Least severe level of messages, such as those of RAISE, that are logged.";
    if (strcmp(p->info.name, "max_standby_archive_delay") == 0)
        return "How long a standby waits for queries that block a schema change; -1 = forever.";
    if (strcmp(p->info.name, "session_replication_role") == 0)
        return "The value replica disables foreign keys and ordinary triggers.";
    if (strcmp(p->info.name, "row_security") == 0)
        return "If off, a statement fails instead of being filtered by a row security policy.";
    if (strcmp(p->info.name, "timezone_abbreviations") == 0)
        return "The set of time zone abbreviations: Default, Australia or India.";
    if (strcmp(p->info.name, "xmlbinary") == 0)
        return "How bytea is written in xml: base64 or hex.";
    if (strcmp(p->info.name, "xmloption") == 0)
        return "Whether text must be a whole document to become xml.";
    if (strcmp(p->info.name, "restrict_nonsystem_relation_kind") == 0)
        return "The kinds of relations, view and foreign-table, that statements cannot use.";
    if (strcmp(p->info.name, "config_file") == 0)
        return "A further settings file.";
    if (strcmp(p->info.name, "log_connections") == 0)
        return "Writes every login to the audit log, whatever the setting audit says.";
    if (locale_use_of_setting(p->info.name))
        return "A locale. What needs formats other than those of C and en_US fails with 0A000.";
    return p->effect;
}

static const char *describe(const struct pg_setting *p, struct arena *arena)
{
    const char *effect = pg_setting_effect(p);
    if (effect)
        return effect;

    switch (p->class) {
    case PG_CLASS_MEANING:
        return "Not supported: only the default is accepted.";
    case PG_CLASS_PROTECTION:
        return arena_printf(arena, "Not supported: %s", p->remedy);
    case PG_CLASS_LIBRARIES:
        return "Not supported: only built-in libraries are accepted.";
    case PG_CLASS_NODE:
        return "Not supported: only a value that agrees with the node's options is accepted.";
    default:
        return arena_printf(arena, "No effect here: %s.", p->group->no_effect);
    }
}

static int compare_lines(const void *a, const void *b)
{
    return strcasecmp(((const struct setting_line *)a)->name,
                      ((const struct setting_line *)b)->name);
}

uint32_t setting_lines(struct arena *arena, enum pg_version version,
                       const struct setting_line **out)
{
    struct setting_line *lines = arena_array(arena, struct setting_line, SETTINGS + SETTING_COUNT);
    uint32_t n = 0;
    for (int i = 0; i < SETTING_COUNT; i++) {
        const struct setting_info *info = setting_info((enum setting)i);
        /* PostgreSQL's lists leave these two out. */
        if (strcmp(info->name, "is_superuser") && strcmp(info->name, "session_authorization"))
            lines[n++] =
                (struct setting_line){info->name, info->doc, info, pg_setting_find(info->name)};
    }
    for (uint32_t i = 0; i < SETTINGS; i++) {
        const struct pg_setting *p = &every[i];
        if (setting_find(p->info.name) < 0)
            lines[n++] = (struct setting_line){p->info.name, describe(p, arena), NULL, p};
    }
    uint32_t listed = 0;
    for (uint32_t i = 0; i < n; i++)
        if (!lines[i].pg || !(lines[i].pg->unlisted_in & 1 << version))
            lines[listed++] = lines[i];
    qsort(lines, listed, sizeof *lines, compare_lines);
    *out = lines;
    return listed;
}
