/* session_setting.h: a session's settings as immutable counted snapshots.
 *
 * The settings themselves are lines of base/config/setting.def. A snapshot adds what belongs to
 * PostgreSQL's surface: settings without an effect here (pg_setting.h), parameters of the user's
 * own
 * ("app.user"), canonical spellings (DateStyle, TimeZone, search_path lists) and the type_env that
 * follows from them.
 *
 * When the node's file is read anew, its sessions follow at their next transaction in all that
 * their clients have not set themselves.
 *
 * Invariant: a snapshot never changes; counts are not atomic but for the node's defaults, which
 * sessions of every core share.
 */
#ifndef CAIRN_SERVER_SESSION_SESSION_SETTING_H
#define CAIRN_SERVER_SESSION_SESSION_SETTING_H

#include "base/config/setting.h"
#include "server/session/custom_settings.h"
#include "server/session/zone_cache.h"
#include "types/type/type.h"

/* Where a value comes from, in increasing order of precedence. */
enum setting_source {
    SETTING_FROM_DEFAULT,
    SETTING_FROM_FILE,
    SETTING_FROM_CLUSTER,
    SETTING_FROM_DATABASE,
    SETTING_FROM_ROLE,
    SETTING_FROM_ROLE_IN_DATABASE,
    SETTING_FROM_CLIENT,
    SETTING_FROM_SESSION
};

enum { SETTING_LONG_BYTES_MAX = 65536 }; /* The limit of search_path. */
/* A session whose custom settings take more memory does not send them to other nodes. */
enum { SETTING_PORTABLE_BYTES_MAX = 1 << 20 };

struct session_settings {
    _Atomic int32_t refs;
    uint8_t restricted_kinds;  /* restrict_nonsystem_relation_kind, as RESTRICTS_ bits */
    struct settings s;
    struct type_env env;       /* zone and styles; names and now_us left empty */
    uint64_t plan_hash;        /* of what plans depend on */
    int64_t explain_min_ms;    /* auto_explain.log_min_duration; -1 if plans are not logged */
    uint8_t source[SETTING_COUNT];       /* enum setting_source */
    uint32_t role_oid, session_role_oid; /* as SET (session_role.h); 0: they are not */
    uint32_t n_custom;
    struct custom_settings *custom; /* It also has the settings without an effect. */
};

struct session_settings *session_settings_create(void); /* defaults */
struct session_settings *session_settings_ref(struct session_settings *s);
void session_settings_unref(struct session_settings *s);
/* A new snapshot with one change; value NULL = the value in `start` (RESET). allowed: see
 * settings_with. */
int session_settings_with(const struct session_settings *from, const struct session_settings *start,
                          const char *name, const char *value, struct zone_cache *zones,
                          struct session_settings **out, struct err *err) MUST_CHECK;
/* Replaces *defaults by a snapshot with one more setting of the node's configuration. */
int session_settings_configure(struct session_settings **defaults, const char *name,
                               const char *value, struct zone_cache *zones,
                               struct err *err) MUST_CHECK;
/* Replaces *defaults with a snapshot that has a cluster-wide value. Fails as SET does. */
int session_settings_override(struct session_settings **defaults, const char *name,
                              const char *value, struct zone_cache *zones,
                              struct err *err) MUST_CHECK;
/* Returns the value of pg_settings.source. */
const char *session_settings_source(const struct session_settings *s, const char *name);
/* Attributes the values that a starting session has set since the previous call to `source`. */
void session_settings_attribute(struct session_settings *s, enum setting_source source);
/* As SHOW prints it; false = no such parameter. name: in PostgreSQL's spelling afterwards if found
 * (may be NULL). */
bool session_settings_show(const struct session_settings *s, const char *name, struct buf *out,
                           const char **spelled);
/* The plain value (setting_check) of one that has no effect, or of the user's own. */
bool session_settings_plain(const struct session_settings *s, const char *name, char *out,
                            size_t size);
/* Returns the value of search_path, which s.search_path does not hold if it is long. */
const char *session_settings_search_path(const struct session_settings *s);
/* Splits a list of identifiers ("$user", public); calls item for each. False: malformed. */
bool session_settings_list(const char *text, void (*item)(void *ctx, const char *name), void *ctx);

struct session;
/* Returns the cache that holds the zones of the session's settings. It ends with the session. */
struct zone_cache *session_zones(struct session *s);

/* SET/RESET/set_config on a session: transactional; local = until the end of the transaction. value
 * NULL = RESET. */
int session_setting_set(struct session *s, const char *name, const char *value, bool local,
                        struct err *err) MUST_CHECK;
/* The same for the role, or the session's role, with which the other is given up. */
void session_settings_set_role(struct session *s, uint32_t role, bool of_session, bool local);
/* RESET ALL, which keeps the roles; DISCARD ALL does not. */
void session_settings_reset(struct session *s, bool roles_too);
/* Between transactions: takes over what the node has read anew. */
void session_settings_follow(struct session *s);
/* The following three functions copy all settings to a proxy session (session_forward.h) on a node
 * with the same build. Equal snapshots may be reported as different, but never the reverse. */
bool session_settings_equal(const struct session_settings *a, const struct session_settings *b);
void session_settings_encode(const struct session_settings *s, struct buf *out);
/* Returns false and changes nothing if the bytes are malformed or the time zone is unknown. */
bool session_settings_adopt(struct session *s, struct buf_reader *in);
/* Tells the client what changed of the reported parameters; before every ReadyForQuery. */
void session_setting_report(struct session *s);

#endif
