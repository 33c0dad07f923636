/* agreement.c: checks port, listen_addresses, ssl and the directories against the options. */
#include "server/config/agreement.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "server/config/config.h"
#include "server/session/pg_setting.h"
#include "storage/placement/join_list.h"

struct sql_address {
    char host[STORE_ADDRESS_MAX];
    uint16_t port;
};

/* Returns false for an absent address, and for an invalid one, which addresses_complete reports. */
static bool read_address(const char *text, struct sql_address *out)
{
    struct err ignored;
    return text && !join_address_split(text, out->host, sizeof out->host, &out->port, &ignored);
}

static bool has_port(const char *text, const char *port)
{
    struct sql_address address;
    return read_address(text, &address) && address.port == strtol(port, NULL, 10);
}

static bool agrees_on_port(const struct options *o, const char *value)
{
    return has_port(o->sql, value) || has_port(o->extra_sql, value);
}

static bool lists_host(const char *list, const char *host)
{
    static const char separators[] = ", \t\"";
    for (const char *at = list; *(at += strspn(at, separators));) {
        size_t len = strcspn(at, separators);
        if (len == strlen(host) && strncasecmp(at, host, len) == 0)
            return true;
        at += len;
    }
    return false;
}

/* Returns whether the list of hosts admits every client that can reach the address. */
static bool covers_address(const char *list, const char *text)
{
    struct sql_address address;
    if (!read_address(text, &address))
        return true;

    bool is_any = lists_host(list, "*") || lists_host(list, "0.0.0.0") || lists_host(list, "::");
    bool has_loopback =
        lists_host(list, "localhost") || lists_host(list, "127.0.0.1") || lists_host(list, "::1");
    return is_any || lists_host(list, address.host) ||
           (has_loopback && addresses_is_loopback(text));
}

static bool agrees_on_hosts(const struct options *o, const char *value)
{
    return covers_address(value, o->sql) && covers_address(value, o->extra_sql);
}

static bool agrees_on_tls(const struct options *o, const char *value)
{
    return (strcmp(value, "on") == 0) != o->insecure;
}

/* The store may be a subdirectory, as it is in the container image. */
static bool agrees_on_store(const struct options *o, const char *value)
{
    size_t len = strlen(value);
    while (len && value[len - 1] == '/')
        len--;
    return o->store && strncmp(o->store, value, len) == 0 &&
           (!o->store[len] || o->store[len] == '/');
}

/* Only an empty list keeps clients out. A node with --insecure has no Unix socket. */
static bool agrees_on_socket(const struct options *o, const char *value)
{
    return *value || o->insecure;
}

static const struct agreement {
    const char *name;
    bool (*holds)(const struct options *o, const char *value);
    const char *remedy;
} agreements[] = {
    {"data_directory", agrees_on_store,
     "Name the directory with --store. The container image takes it from PGDATA."},
    {"listen_addresses", agrees_on_hosts, "Choose the address with --sql HOST:PORT."},
    {"port", agrees_on_port, "Choose the port with --sql HOST:PORT."},
    {"ssl", agrees_on_tls, "A node offers TLS unless it has the option --insecure."},
    {"unix_socket_directories", agrees_on_socket,
     "A secure node always has a Unix socket. Put it into a private directory with --socket-dir."},
};

int agreement_check(const struct options *options, const char *name, const char *value,
                    struct err *err)
{
    for (size_t i = 0; i < sizeof agreements / sizeof *agreements; i++) {
        const struct agreement *agreement = &agreements[i];
        char plain[SETTING_TEXT_MAX];
        if (strcasecmp(name, agreement->name) != 0)
            continue;
        if (setting_check(&pg_setting_find(name)->info, value, plain, err))
            return err->code;
        if (agreement->holds(options, plain))
            return 0;

        err_set(err, ERR_CONFIG_FILE_ERROR, "%s = '%s' contradicts the options of the node",
                agreement->name, value);
        return err_hint(err, "%s", agreement->remedy);
    }
    return 0;
}
