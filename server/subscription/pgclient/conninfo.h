/* conninfo.h: parses libpq's connection strings, both keywords and URIs. No value comes from the
 * environment or from files. */
#ifndef CAIRN_SERVER_SUBSCRIPTION_PGCLIENT_CONNINFO_H
#define CAIRN_SERVER_SUBSCRIPTION_PGCLIENT_CONNINFO_H

#include "base/arena.h"
#include "base/err.h"

enum conninfo_sslmode {
    SSLMODE_DISABLE,
    SSLMODE_ALLOW,
    SSLMODE_PREFER,
    SSLMODE_REQUIRE,
    SSLMODE_VERIFY_CA,
    SSLMODE_VERIFY_FULL
};
enum conninfo_binding { CHANNEL_BINDING_DISABLE, CHANNEL_BINDING_PREFER, CHANNEL_BINDING_REQUIRE };

/* A text that is absent or empty is NULL. The first three are lists with commas. */
struct conninfo {
    const char *host, *hostaddr, *port;
    const char *dbname, *user, *password, *application_name, *options;
    const char *sslrootcert, *sslcert, *sslkey;
    int sslmode, channel_binding;
    int connect_timeout, keepalives_idle, keepalives_interval, keepalives_count; /* In seconds. */
    int tcp_user_timeout; /* In milliseconds. */
    bool is_replication;  /* The session is one for logical replication. */
    bool needs_password;  /* A server that asks for no password is refused with 2F003. */
};

/* These three functions read options one by one, for an ordinary session. They fail like
 * conninfo_parse. */
void conninfo_init(struct conninfo *info);
int conninfo_set(struct conninfo *info, const char *name, const char *value, struct arena *arena,
                 struct err *err) MUST_CHECK;
int conninfo_finish(struct conninfo *info, struct err *err) MUST_CHECK;
/* Returns whether libpq has an option of this name. */
bool conninfo_is_keyword(const char *name);

/* Parses the string of a replication connection. Fails with 42601, or with 0A000 for an
 * option of libpq that is not implemented. */
int conninfo_parse(const char *text, struct arena *arena, struct conninfo *out,
                   struct err *err) MUST_CHECK;

#endif
