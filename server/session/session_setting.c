#include "server/session/session_setting.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/hash.h"
#include "base/mem.h"
#include "base/mem_budget.h"
#include "base/utf8.h"
#include "server/session/pg_setting.h"
#include "server/session/plpgsql_setting.h"
#include "server/session/session.h"
#include "server/session/session_role.h"
#include "server/session/session_standby.h"
#include "server/session/setting_restore.h"
#include "server/session/tenant_setting.h"
#include "types/charset/charset.h"
#include "types/type/datetime/abbrev_set.h"
#include "types/type/datetime/tz.h"
#include "types/type/scalar/locale_use.h"

/* A search path that does not fit into struct settings is kept among the custom settings. This
 * text, which is not a valid list, then stands in its place. */
#define LONG_PATH ","

/* ---- snapshots ---- */

static uint64_t hash_for_plans(const struct session_settings *s)
{
    uint64_t h = hash_bytes(s->s.TimeZone, strlen(s->s.TimeZone), 1);
    h = hash_bytes(s->s.DateStyle, strlen(s->s.DateStyle), h);
    const int64_t numbers[] = {s->s.IntervalStyle,      s->s.bytea_output,
                               s->s.extra_float_digits, s->s.standard_conforming_strings,
                               s->s.unnest_subqueries,  s->s.cost_model,
                               s->s.plan_seed,          s->explain_min_ms >= 0,
                               s->env.abbrev_set,       s->env.missing_formats,
                               s->env.pg_version,s->env.needs_xml_document,s->restricted_kinds};
    return hash_bytes(numbers, sizeof numbers, h);
}

static void derive_version(struct session_settings *s)
{
    bool is_18 = s->s.postgresql_version >= PG_18;
    s->env.pg_version = (uint8_t)s->s.postgresql_version;
    s->s.server_version_num = is_18 ? PG_18_NUMBER : PG_15_NUMBER;
    strncpy(s->s.server_version, is_18 ? PG_18_TEXT : PG_15_TEXT, sizeof s->s.server_version);
}

static void derive(struct session_settings *s, const struct tz *zone)
{
    static const char *const styles[] = {"ISO", "SQL", "Postgres", "German"};
    static const char *const orders[] = {"MDY", "DMY", "YMD"};
    s->env.zone = zone;
    for (uint8_t i = 0; i < 4; i++)
        if (strncmp(s->s.DateStyle, styles[i], strlen(styles[i])) == 0)
            s->env.date_style = i;
    for (uint8_t i = 0; i < 3; i++)
        if (strstr(s->s.DateStyle, orders[i]))
            s->env.date_order = i;
    s->env.interval_style = (uint8_t)s->s.IntervalStyle;
    s->env.bytea_output = (uint8_t)s->s.bytea_output;
    s->env.float_digits_less =
        s->s.extra_float_digits >= 1 ? 0 : (int8_t)(1 - s->s.extra_float_digits);
    int charset = charset_find(s->s.client_encoding, strlen(s->s.client_encoding));
    s->env.client_charset = (uint8_t)(charset > 0 && charset != CHARSET_UTF8 ? charset : 0);
    char min_ms[24] = "-1";
    if (s->n_custom)
        session_settings_plain(s, "auto_explain.log_min_duration", min_ms, sizeof min_ms);
    s->explain_min_ms = strtoll(min_ms, NULL, 10);
    char abbrevs[24] = "";
    if (s->n_custom)
        session_settings_plain(s, "timezone_abbreviations", abbrevs, sizeof abbrevs);
    enum abbrev_set set = abbrev_set_named(abbrevs);
    s->env.abbrev_set = (uint8_t)(set < ABBREV_SET_COUNT ? set : ABBREV_SET_DEFAULT);
    char text[SETTING_TEXT_MAX] = "";
    if (s->n_custom)
        session_settings_plain(s, "xmloption", text, sizeof text);
    s->env.needs_xml_document = strcmp(text, "document") == 0;
    if (s->n_custom)
        session_settings_plain(s, "restrict_nonsystem_relation_kind", text, sizeof text);
    s->restricted_kinds = (uint8_t)pg_setting_read_restricted_kinds(text);
    derive_version(s);
    s->plan_hash = hash_for_plans(s);
}

struct session_settings *session_settings_create(void)
{
    struct session_settings *s = mem_budget_zalloc(BUDGET_CONNECTIONS, 1, sizeof *s);
    s->refs = 1;
    settings_init(&s->s);
    derive(s, NULL);
    return s;
}

struct session_settings *session_settings_ref(struct session_settings *s)
{
    atomic_fetch_add_explicit(&s->refs, 1, memory_order_relaxed);
    return s;
}

void session_settings_unref(struct session_settings *s)
{
    if (!s || atomic_fetch_sub_explicit(&s->refs, 1, memory_order_acq_rel) > 1)
        return;
    custom_settings_unref(s->custom);
    mem_budget_free(BUDGET_CONNECTIONS, s);
}

static struct session_settings *copy_settings(const struct session_settings *from)
{
    struct session_settings *s = mem_budget_zalloc(BUDGET_CONNECTIONS, 1, sizeof *s);
    s->refs = 1;
    s->s = from->s;
    s->env = from->env;
    s->plan_hash = from->plan_hash;
    s->explain_min_ms = from->explain_min_ms;
    s->restricted_kinds = from->restricted_kinds;
    s->role_oid = from->role_oid;
    s->session_role_oid = from->session_role_oid;
    memcpy(s->source, from->source, sizeof s->source);
    s->n_custom = from->n_custom;
    s->custom = custom_settings_ref(from->custom);
    return s;
}

/* ---- values with a spelling of their own ---- */

static int refuse(const char *name, const char *value, struct err *err)
{
    return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid value for parameter \"%s\": \"%s\"",
                   name, value);
}

/* Words of any order and case: a style, an order, or both. */
static int spell_date_style(const char *value, const char *before, char *out, struct err *err)
{
    static const struct {
        const char *word, *style, *order;
    } words[] = {{"iso", "ISO", NULL},
                 {"sql", "SQL", NULL},
                 {"postgres", "Postgres", NULL},
                 {"postgresql", "Postgres", NULL},
                 {"german", "German", "DMY"},
                 {"ymd", NULL, "YMD"},
                 {"dmy", NULL, "DMY"},
                 {"euro", NULL, "DMY"},
                 {"european", NULL, "DMY"},
                 {"mdy", NULL, "MDY"},
                 {"us", NULL, "MDY"},
                 {"noneuro", NULL, "MDY"},
                 {"noneuropean", NULL, "MDY"},
                 {"default", "ISO", "MDY"}};
    char style[16], order[8];
    snprintf(style, sizeof style, "%.*s", (int)strcspn(before, ","), before);
    const char *comma = strchr(before, ' ');
    snprintf(order, sizeof order, "%s", comma ? comma + 1 : "MDY");
    bool order_given = false;
    for (const char *p = value; *p;) {
        size_t n = strcspn(p, ", \t");
        bool known = n == 0;
        for (size_t i = 0; i < sizeof words / sizeof *words && n; i++) {
            if (strlen(words[i].word) != n || strncasecmp(words[i].word, p, n))
                continue;
            known = true;
            if (words[i].style)
                snprintf(style, sizeof style, "%s", words[i].style);
            if (words[i].order && (!words[i].style || !order_given))
                snprintf(order, sizeof order, "%s", words[i].order);
            order_given |= words[i].order && !words[i].style;
        }
        if (!known)
            return refuse("DateStyle", value, err);
        p += n + (p[n] != 0);
    }
    snprintf(out, SETTING_TEXT_MAX, "%s, %s", style, order);
    return 0;
}

static int spell_zone(const char *value, struct zone_cache *zones, const struct tz **zone,
                      char *out, struct err *err)
{
    char *end;
    double hours = strtod(value, &end);
    if (end != value && !*end) {
        if (!(hours >= -168 && hours <= 168))
            return refuse("TimeZone", value, err);
        if (zone_cache_define_fixed(zones, (int32_t)(hours * 3600), zone, err))
            return err->code;
        snprintf(out, SETTING_TEXT_MAX, "%s", tz_name(*zone));
        return 0;
    }
    if (strcasecmp(value, "utc") == 0 || strcasecmp(value, "default") == 0 ||
        strcasecmp(value, "local") == 0) {
        *zone = NULL;
        snprintf(out, SETTING_TEXT_MAX, "UTC");
        return 0;
    }
    *zone = zone_cache_find(zones, value, strlen(value));
    if (!*zone && zone_cache_define(zones, value, zone, err))
        return err->code;
    if (!*zone)
        return refuse("TimeZone", value, err);
    const char *name = tz_name(*zone);
    snprintf(out, SETTING_TEXT_MAX, "%s", name ? name : value);
    return 0;
}

static int spell_encoding(const char *value, char *out, struct err *err)
{
    int charset = charset_find(value, strlen(value));
    if (charset < 0)
        return refuse("client_encoding", value, err);
    if (!charset_converts(charset)) {
        refuse("client_encoding", value, err);
        return err_detail(err, "Conversion between %s and UTF8 is not supported.",
                          charset_name(charset));
    }
    snprintf(out, SETTING_TEXT_MAX, "%s", charset_name(charset));
    return 0;
}

/* As PostgreSQL: a name's length, and nothing that a log could stumble over. */
static void spell_application(const char *value, char *out)
{
    size_t n = utf8_cut(value, strlen(value), 63);
    for (size_t i = 0; i < n; i++)
        out[i] = value[i] < 32 || value[i] > 126 ? '?' : value[i];
    out[n] = 0;
}

static int spell_value(struct session_settings *s, enum setting which, const char *value,
                       const struct tz **zone, struct zone_cache *zones, char *out, struct err *err)
{
    switch (which) {
    case SETTING_ID_application_name:
        spell_application(value, out);
        return 0;
    case SETTING_ID_DateStyle:
        return spell_date_style(value, s->s.DateStyle, out, err);
    case SETTING_ID_TimeZone:
        return spell_zone(value, zones, zone, out, err);
    case SETTING_ID_client_encoding:
        return spell_encoding(value, out, err);
    case SETTING_ID_search_path:
        if (!session_settings_list(value, NULL, NULL)) {
            refuse("search_path", value, err);
            return err_detail(err, "List syntax is invalid.");
        }
        if (strlen(value) > SETTING_LONG_BYTES_MAX)
            return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                           "value for parameter \"search_path\" is longer than %d bytes",
                           SETTING_LONG_BYTES_MAX);
        if (strlen(value) >= SETTING_TEXT_MAX)
            value = LONG_PATH;
        break;
    default:
        break;
    }
    if (strlen(value) >= SETTING_TEXT_MAX)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "value for parameter \"%s\" is longer than %d bytes",
                       setting_info(which)->name, SETTING_TEXT_MAX - 1);
    snprintf(out, SETTING_TEXT_MAX, "%s", value);
    return 0;
}

/* ---- parameters of the user's own ---- */

static const struct session_custom *find_custom(const struct session_settings *s, const char *name)
{
    return custom_settings_find(s->custom, name);
}

static void put_custom(struct session_settings *s, const char *name, const char *value)
{
    custom_settings_put(&s->custom, (struct session_custom){name, value});
    s->n_custom = custom_settings_count(s->custom);
}

static void set_custom_source(struct session_settings *s, const struct session_custom *custom,
                              enum setting_source source)
{
    if (custom->source != source)
        custom_settings_put(&s->custom,
                            (struct session_custom){custom->name, custom->value, (uint8_t)source});
}

/* Returns whether a name consists of simple identifiers that are separated by dots. */
static bool is_dotted_name(const char *name)
{
    bool is_first = true;
    for (const unsigned char *c = (const unsigned char *)name; *c; c++) {
        bool is_letter = *c >= 0x80 || *c == '_' || ((*c | ' ') >= 'a' && (*c | ' ') <= 'z');
        if (!is_letter && (is_first || !strchr("0123456789$.", *c)))
            return false;
        is_first = *c == '.';
    }
    return !is_first;
}

static int set_custom(const struct session_settings *from, const char *name, const char *value,
                      struct session_settings **out, struct err *err)
{
    if (tenant_setting_refuse(name, err))
        return ERR_CANT_CHANGE_RUNTIME_PARAM;
    if (!strchr(name, '.'))
        return err_set(err, ERR_UNDEFINED_OBJECT, "unrecognized configuration parameter \"%s\"",
                       name);
    if (from->env.pg_version >= PG_18 && !is_dotted_name(name) && !find_custom(from, name)) {
        err_set(err, ERR_INVALID_NAME, "invalid configuration parameter name \"%s\"", name);
        return err_detail(
            err,
            "Custom parameter names must be two or more simple identifiers separated by dots.");
    }
    if (strlen(name) > 127)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "parameter \"%.*s...\" is too long",
                       (int)utf8_cut(name, strlen(name), 63), name);
    /* A session with few settings goes on working when the node is short of memory. */
    enum { UNCHECKED_BYTES = 4096, UNCHECKED_TOTAL_BYTES = 1 << 20 };
    size_t length = value ? strlen(value) : 0;
    bool is_checked =
        length > UNCHECKED_BYTES || custom_settings_bytes(from->custom) > UNCHECKED_TOTAL_BYTES;
    if (is_checked && (length || !find_custom(from, name)) &&
        mem_budget_check(BUDGET_CONNECTIONS, length,
                         length > UNCHECKED_BYTES ? "a long setting" : "another setting", err))
        return err->code;
    int rc = value ? plpgsql_setting_read(name, value, &(struct plpgsql_settings){0}, err) : 0;
    if (rc)
        return rc;
    *out = copy_settings(from);
    put_custom(*out, name, value ? value : "");
    return 0;
}

/* ---- changing, showing ---- */

const char *session_settings_search_path(const struct session_settings *s)
{
    const struct session_custom *whole =
        strcmp(s->s.search_path, LONG_PATH) == 0 ? find_custom(s, "search_path") : NULL;
    return whole ? whole->value : s->s.search_path;
}

static const char *resolve_alias(const char *name)
{
    return strcasecmp(name, "time zone") == 0 ? "TimeZone" : name;
}

/* Takes the bits of `missing` that the setting controls. */
static void take_missing_formats(struct session_settings *s, const char *name, uint8_t missing)
{
    uint8_t uses = locale_use_of_setting(name);
    s->env.missing_formats = (uint8_t)((s->env.missing_formats & ~uses) | (missing & uses));
}

/* One of PostgreSQL's that has no effect: its value is kept beside the user's own. */
static int set_without_effect(const struct session_settings *from,
                              const struct session_settings *start, const struct pg_setting *p,
                              const char *value, enum setting_when allowed,
                              struct session_settings **out, struct err *err)
{
    char plain[SETTING_TEXT_MAX];
    int rc = setting_check_when(&p->info, allowed, err);
    if (!rc && value)
        rc = pg_setting_check(p, value, plain, err);
    if (!rc && value && strcmp(p->info.name, "timezone_abbreviations") == 0 &&
        abbrev_set_named(plain) == ABBREV_SET_COUNT)
        rc = refuse(p->info.name, plain, err);
    if (rc)
        return rc;
    const struct session_custom *at_start = find_custom(start, p->info.name);
    *out = copy_settings(from);
    put_custom(*out, p->info.name, value ? plain : at_start ? at_start->value : p->boot);
    take_missing_formats(*out, p->info.name,
                         value ? locale_use_missing(plain) : start->env.missing_formats);
    derive(*out, from->env.zone);
    return 0;
}

/* value NULL: as at the start. allowed: see settings_with. */
static int change(const struct session_settings *from, const struct session_settings *start,
                  const char *name, const char *value, enum setting_when allowed,
                  struct zone_cache *zones, struct session_settings **out, struct err *err)
{
    name = resolve_alias(name);
    int which = setting_find(name);
    const struct pg_setting *known = which < 0 ? pg_setting_find(name) : NULL;
    if (known && known->is_time_zone && value &&
        spell_zone(value, zones, &(const struct tz *){NULL}, (char[SETTING_TEXT_MAX]){0}, err))
        return err->code;
    if (known)
        return set_without_effect(from, start, known, value, allowed, out, err);
    if (which < 0) {
        const struct session_custom *at_start = value ? NULL : find_custom(start, name);
        return set_custom(from, name, value ? value : at_start ? at_start->value : NULL, out, err);
    }
    char text[SETTING_TEXT_MAX], spelled[SETTING_TEXT_MAX];
    if (!value) {
        setting_show(&start->s, (enum setting)which, text, sizeof text);
        value = which == SETTING_ID_search_path ? session_settings_search_path(start) : text;
    }
    struct session_settings *next = copy_settings(from);
    const struct tz *zone = from->env.zone;
    int rc = spell_value(next, (enum setting)which, value, &zone, zones, spelled, err);
    if (!rc)
        rc = settings_with(&from->s, (enum setting)which, spelled, allowed, &next->s, err);
    if (rc) {
        session_settings_unref(next);
        return rc;
    }
    if (which == SETTING_ID_search_path && strcmp(spelled, LONG_PATH) == 0)
        put_custom(next, "search_path", value);
    derive(next, zone);
    *out = next;
    return 0;
}

static enum setting_source get_source(const struct session_settings *s, const char *name)
{
    int which = setting_find(resolve_alias(name));
    const struct session_custom *custom = find_custom(s, name);
    return which >= 0 ? s->source[which] : custom ? custom->source : SETTING_FROM_DEFAULT;
}

static void set_source(struct session_settings *s, const char *name, enum setting_source source)
{
    int which = setting_find(resolve_alias(name));
    const struct session_custom *custom = find_custom(s, name);
    if (which >= 0)
        s->source[which] = (uint8_t)source;
    if (custom)
        set_custom_source(s, custom, source);
}

const char *session_settings_source(const struct session_settings *s, const char *name)
{
    static const char *const words[] = {"default", "configuration file", "cluster", "database",
                                        "user",    "database user",      "client",  "session"};
    return words[get_source(s, name)];
}

void session_settings_attribute(struct session_settings *s, enum setting_source source)
{
    for (int i = 0; i < SETTING_COUNT; i++)
        if (s->source[i] == SETTING_FROM_SESSION)
            s->source[i] = (uint8_t)source;
    for (uint32_t i = 0; i < s->n_custom; i++) {
        const struct session_custom *custom = custom_settings_at(s->custom, i);
        if (custom->source == SETTING_FROM_SESSION)
            set_custom_source(s, custom, source);
    }
}

int session_settings_with(const struct session_settings *from, const struct session_settings *start,
                          const char *name, const char *value, struct zone_cache *zones,
                          struct session_settings **out, struct err *err)
{
    struct session_settings *next = NULL;
    int rc = change(from, start, name, value, WHEN_REPORT, zones, &next, err);
    if (rc)
        return rc;
    assert(next);
    set_source(next, name, value ? SETTING_FROM_SESSION : get_source(start, name));
    *out = next;
    return 0;
}

static int set_default(struct session_settings **defaults, const char *name, const char *value,
                       enum setting_source source, struct zone_cache *zones, struct err *err)
{
    struct session_settings *next = NULL;
    enum setting_when allowed = source == SETTING_FROM_FILE ? WHEN_RESTART : WHEN_CLUSTER;
    int rc = change(*defaults, *defaults, name, value, allowed, zones, &next, err);
    if (rc)
        return rc;
    assert(next);
    set_source(next, name, source);
    session_settings_unref(*defaults);
    *defaults = next;
    return 0;
}

int session_settings_override(struct session_settings **defaults, const char *name,
                              const char *value, struct zone_cache *zones, struct err *err)
{
    return set_default(defaults, name, value, SETTING_FROM_CLUSTER, zones, err);
}

int session_settings_configure(struct session_settings **defaults, const char *name,
                               const char *value, struct zone_cache *zones, struct err *err)
{
    return set_default(defaults, name, value, SETTING_FROM_FILE, zones, err);
}

bool session_settings_plain(const struct session_settings *s, const char *name, char *out,
                            size_t size)
{
    const struct pg_setting *known = pg_setting_find(name);
    const struct session_custom *custom = find_custom(s, name);
    if (!known && !custom)
        return false;
    snprintf(out, size, "%s", custom ? custom->value : known->boot);
    return true;
}

bool session_settings_show(const struct session_settings *s, const char *name, struct buf *out,
                           const char **spelled)
{
    name = resolve_alias(name);
    int which = setting_find(name);
    const struct session_custom *custom = which < 0 ? find_custom(s, name) : NULL;
    const struct pg_setting *known = which < 0 ? pg_setting_find(name) : NULL;
    if (which < 0 && !known && !custom)
        return false;
    char text[SETTING_TEXT_MAX];
    if (which < 0) {
        if (known) {
            setting_dress(&known->info, custom ? custom->value : known->boot, text, sizeof text);
            pg_setting_show_mode(known, text);
        }
        buf_put_text(out, known ? text : custom->value);
        if (spelled)
            *spelled = known ? known->info.name : custom->name;
        return true;
    }
    setting_show(&s->s, (enum setting)which, text, sizeof text);
    buf_put_text(out, which == SETTING_ID_search_path ? session_settings_search_path(s) : text);
    if (spelled)
        *spelled = setting_info((enum setting)which)->name;
    return true;
}

bool session_settings_list(const char *text, void (*item)(void *ctx, const char *name), void *ctx)
{
    static const char spaces[] = " \t\n\r\f";
    const char *p = text;
    bool first = true;
    for (;;) {
        p += strspn(p, spaces);
        if (!*p)
            return first;
        char name[128];
        size_t n = 0;
        bool quoted = *p == '"';
        p += quoted;
        while (*p) {
            if (quoted && *p == '"') {
                if (p[1] != '"')
                    break;
                p++;
            } else if (!quoted && (*p == ',' || strchr(spaces, *p))) {
                break;
            }
            if (n < sizeof name)
                name[n++] = quoted || *p < 'A' || *p > 'Z' ? *p : (char)(*p + 32);
            p++;
        }
        name[utf8_cut(name, n, 63)] = 0; /* The same happened to the object's name. */
        if ((quoted && *p++ != '"') || (!quoted && !n))
            return false;
        if (item)
            item(ctx, name);
        p += strspn(p, spaces);
        first = false;
        if (!*p)
            return true;
        if (*p++ != ',')
            return false;
        if (!*p)
            return false;
    }
}

/* What the client gave, over new defaults. */
static struct session_settings *rebase(const struct session_settings *s,
                                       const struct session_settings *defaults)
{
    struct session_settings *next = copy_settings(defaults);
    next->role_oid = s->role_oid;
    next->session_role_oid = s->session_role_oid;
    for (int i = 0; i < SETTING_COUNT; i++) {
        char text[SETTING_TEXT_MAX];
        struct err err;
        if (s->source[i] <= SETTING_FROM_CLUSTER)
            continue;
        setting_show(&s->s, (enum setting)i, text, sizeof text);
        if (!settings_with(&next->s, (enum setting)i, text, WHEN_REPORT, &next->s, &err))
            next->source[i] = s->source[i];
    }
    for (uint32_t i = 0; i < s->n_custom; i++) {
        const struct session_custom *custom = custom_settings_at(s->custom, i);
        if (custom->source <= SETTING_FROM_CLUSTER)
            continue;
        put_custom(next, custom->name, custom->value);
        set_source(next, custom->name, custom->source);
        take_missing_formats(next, custom->name, s->env.missing_formats);
    }
    bool has_own_zone = s->source[SETTING_ID_TimeZone] > SETTING_FROM_CLUSTER;
    derive(next, has_own_zone ? s->env.zone : defaults->env.zone);
    return next;
}

/* ---- on a session ---- */

static void take_over(struct session_settings **at, struct session_settings *next)
{
    session_settings_unref(*at);
    *at = next;
}

struct zone_cache *session_zones(struct session *s)
{
    if (!s->zones)
        s->zones = zone_cache_create_local(s->node->zones, &s->account);
    return s->zones;
}

void session_settings_follow(struct session *s)
{
    const struct session_settings *fresh = s->node->defaults;
    if (s->defaults == fresh)
        return;
    s->defaults = fresh;
    take_over(&s->settings_start, rebase(s->settings_start, fresh));
    struct session_settings *rebased = rebase(s->settings_session, fresh);
    session_settings_restore(s, rebased, rebased);
    session_settings_unref(rebased);
}

int session_setting_set(struct session *s, const char *name, const char *value, bool local,
                        struct err *err)
{
    struct session_settings *next, *kept = NULL;
    int rc = session_settings_with(s->settings, s->settings_start, name, value, session_zones(s),
                                   &next, err);
    if (!rc && !local && s->settings_session != s->settings) {
        rc = session_settings_with(s->settings_session, s->settings_start, name, value,
                                   session_zones(s), &kept, err);
        if (rc)
            session_settings_unref(next);
    }
    if (rc)
        return rc;
    if (!local)
        take_over(&s->settings_session, kept ? kept : session_settings_ref(next));
    take_over(&s->settings, next);
    s->type_env = s->settings->env;
    return 0;
}

static struct session_settings *with_roles(struct session_settings *from, uint32_t role,
                                           uint32_t session_role)
{
    if (from->role_oid == role && from->session_role_oid == session_role)
        return session_settings_ref(from);
    struct session_settings *next = copy_settings(from);
    next->role_oid = role;
    next->session_role_oid = session_role;
    return next;
}

void session_settings_set_role(struct session *s, uint32_t role, bool of_session, bool local)
{
    struct session_settings **snapshots[] = {&s->settings, &s->settings_session};
    for (size_t i = 0; i < (local ? 1 : 2); i++) {
        struct session_settings *from = *snapshots[i];
        take_over(snapshots[i], of_session ? with_roles(from, 0, role)
                                           : with_roles(from, role, from->session_role_oid));
    }
}

struct kept_names {
    struct session_settings *settings, *copy;
};

/* Only so many names are kept, because a rollback can neither yield nor fail, and so that a session
 * that uses ever new names does not run out of memory. */
static bool keep_name(void *arg, const char *name)
{
    enum { NAMES_MAX = 2048 };
    struct kept_names *kept = arg;
    if (kept->settings->n_custom >= NAMES_MAX)
        return false;
    if (pg_setting_find(name) || strncasecmp(name, "plpgsql.", strlen("plpgsql.")) == 0)
        return true;

    if (!kept->copy)
        kept->settings = kept->copy = copy_settings(kept->settings);
    put_custom(kept->copy, name, "");
    return true;
}

/* Returns a reference to `to`, or to a copy that also defines the custom settings of `former`. */
static struct session_settings *with_names_of(struct session_settings *to,
                                              const struct session_settings *former)
{
    struct kept_names kept = {to};
    custom_settings_each_added(former->custom, to->custom, keep_name, &kept);
    return kept.copy ? kept.copy : session_settings_ref(to);
}

void session_settings_restore(struct session *s, struct session_settings *in_force,
                              struct session_settings *kept)
{
    struct session_settings *next = with_names_of(in_force, s->settings);
    take_over(&s->settings_session,
              kept == in_force ? session_settings_ref(next) : with_names_of(kept, s->settings));
    take_over(&s->settings, next);
    s->type_env = s->settings->env;
}

void session_settings_reset(struct session *s, bool roles_too)
{
    struct session_settings *reset[] = {s->settings, s->settings_session};
    for (size_t i = 0; i < 2; i++) {
        const struct session_settings *kept = roles_too ? s->settings_start : reset[i];
        reset[i] = with_roles(s->settings_start, kept->role_oid, kept->session_role_oid);
    }
    session_settings_restore(s, reset[0], reset[1]);
    session_settings_unref(reset[0]);
    session_settings_unref(reset[1]);
}

/* ---- for a proxy session ---- */

bool session_settings_equal(const struct session_settings *a, const struct session_settings *b)
{
    if (a == b)
        return true;
    if (a->role_oid != b->role_oid || a->session_role_oid != b->session_role_oid ||
        a->n_custom != b->n_custom || a->env.missing_formats != b->env.missing_formats)
        return false;
    for (uint32_t i = 0; a->custom != b->custom && i < a->n_custom; i++) {
        const struct session_custom *x = custom_settings_at(a->custom, i);
        const struct session_custom *y = custom_settings_at(b->custom, i);
        if (strcmp(x->name, y->name) != 0 || strcmp(x->value, y->value) != 0)
            return false;
    }
    return memcmp((const void *)&a->s, (const void *)&b->s, sizeof a->s) == 0;
}

void session_settings_encode(const struct session_settings *s, struct buf *out)
{
    buf_put(out, &s->s, sizeof s->s);
    buf_put_le32(out, s->role_oid);
    buf_put_le32(out, s->session_role_oid);
    buf_put_u8(out, s->env.missing_formats);
    buf_put_le32(out, s->n_custom);
    for (uint32_t i = 0; i < s->n_custom; i++) {
        const struct session_custom *custom = custom_settings_at(s->custom, i);
        buf_put_sized(out, custom->name, strlen(custom->name) + 1);
        buf_put_sized(out, custom->value, strlen(custom->value) + 1);
    }
}

static const char *take_string(struct buf_reader *in)
{
    size_t size = 0;
    const uint8_t *bytes = buf_take_sized(in, &size);
    in->bad = in->bad || !size || bytes[size - 1];
    return in->bad ? "" : (const char *)bytes;
}

/* Finds a zone by the value that TimeZone shows. The name of a fixed offset, such as
 * "<+05:30>-05:30", is not always valid as input. */
static bool find_shown_zone(const char *name, struct zone_cache *zones, const struct tz **zone)
{
    char spelled[SETTING_TEXT_MAX];
    struct err ignored;
    if (!spell_zone(name, zones, zone, spelled, &ignored))
        return true;
    if (name[0] != '<' || !name[1])
        return false;
    long seconds = 0;
    char *end = (char *)name + 1;
    for (long unit = 3600; unit && (unit == 3600 || *end == ':'); unit /= 60)
        seconds += unit * (strtol(end + 1, &end, 10) % 1000);
    return !zone_cache_define_fixed(zones, (int32_t)(name[1] == '-' ? -seconds : seconds), zone,
                                    &ignored) &&
           strcmp(tz_name(*zone), name) == 0;
}

bool session_settings_adopt(struct session *s, struct buf_reader *in)
{
    const uint8_t *values = buf_take(in, sizeof(struct settings));
    if (!values)
        return false;
    struct session_settings *next = session_settings_create();
    memcpy(&next->s, values, sizeof next->s);
    next->role_oid = buf_take_le32(in);
    next->session_role_oid = buf_take_le32(in);
    next->env.missing_formats = buf_take_u8(in) & LOCALE_USE_ALL;
    for (uint32_t n = buf_take_le32(in); n && !in->bad; n--) {
        const char *name = take_string(in);
        put_custom(next, name, take_string(in));
        set_source(next, name, SETTING_FROM_SESSION);
    }
    const struct tz *zone = NULL;
    if (in->bad || !find_shown_zone(next->s.TimeZone, session_zones(s), &zone)) {
        session_settings_unref(next);
        return false;
    }
    derive(next, zone);
    /* This node's defaults must not replace any value. */
    memset(next->source, SETTING_FROM_SESSION, sizeof next->source);
    take_over(&s->settings_session, session_settings_ref(next));
    take_over(&s->settings, next);
    s->type_env = s->settings->env;
    return true;
}

/* Poolers go by these two. */
static void report_role(struct session *s)
{
    session_role_follow(s);
    bool is_superuser = role_is_superuser(&s->view, s->session_role_oid);
    s->client->ops->parameter(s->client, "is_superuser", is_superuser ? "on" : "off");
    s->client->ops->parameter(s->client, "session_authorization", s->session_role);
}

/* Reports a change of the version, and the search path, which version 15 does not report. */
static void report_by_version(struct session *s)
{
    const struct session_settings *told = s->reported_settings, *now = s->settings;
    bool has_changed = told && told->env.pg_version != now->env.pg_version;
    const char *path = session_settings_search_path(now);
    if (has_changed)
        s->client->ops->parameter(s->client, "server_version", now->s.server_version);
    if (now->env.pg_version >= PG_18 &&
        (!told || has_changed || strcmp(session_settings_search_path(told), path) != 0))
        s->client->ops->parameter(s->client, "search_path", path);
}

void session_setting_report(struct session *s)
{
    int n = 0;
    if (s->started)
        session_report_recovery(s);
    if (s->reported_settings == s->settings || !s->started)
        return;
    if (!s->reported_settings ||
        s->reported_settings->session_role_oid != s->settings->session_role_oid)
        report_role(s);
    report_by_version(s);
    session_settings_unref(s->reported_settings);
    s->reported_settings = session_settings_ref(s->settings);
    for (int i = 0; i < SETTING_COUNT; i++) {
        const struct setting_info *info = setting_info((enum setting)i);
        if (info->when != WHEN_REPORT)
            continue;
        char text[SETTING_TEXT_MAX];
        setting_show(&s->settings->s, (enum setting)i, text, sizeof text);
        char **told = &s->reported[n++];
        if (*told && strcmp(*told, text) == 0)
            continue;
        free(*told);
        *told = mem_strdup(text);
        s->client->ops->parameter(s->client, info->name, text);
    }
}
