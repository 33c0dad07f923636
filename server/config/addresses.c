/* addresses.c: validates a node's addresses, and derives the advertised ones. */
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "server/config/config.h"
#include "storage/placement/join_list.h"

struct endpoint {
    const char *name, *listening;
    const char **advertised;
    char host[STORE_ADDRESS_MAX];
    uint16_t port;
};

bool addresses_is_wildcard(const char *host)
{
    return strcmp(host, "0.0.0.0") == 0 || strcmp(host, "::") == 0 || !*host;
}

bool addresses_is_loopback(const char *address)
{
    bool is_numeric = !address[strspn(address, "0123456789.:")];
    return (is_numeric && strncmp(address, "127.", 4) == 0) ||
           strncmp(address, "localhost:", 10) == 0 || strncmp(address, "[::1]", 5) == 0;
}

/* A name or a wildcard may stand for any address of the machine. */
static bool is_single_address(const char *host)
{
    return !addresses_is_wildcard(host) &&
           (strchr(host, ':') || !host[strspn(host, "0123456789.")]);
}

static int check_distinct(const struct endpoint *a, const struct endpoint *b, struct err *err)
{
    if (a->port != b->port || !a->port ||
        (is_single_address(a->host) && is_single_address(b->host) && strcmp(a->host, b->host) != 0))
        return 0;
    err_set(err, ERR_INVALID_PARAMETER_VALUE, "--%s %s and --%s %s use the same port", a->name,
            a->listening, b->name, b->listening);
    return err_hint(err, "The SQL, RPC and HTTP addresses each need their own port.");
}

static bool is_bare_ipv6(const char *address)
{
    return *address != '[' && strchr(address, ':') != strrchr(address, ':');
}

static bool has_port(const char *address)
{
    const char *colon = strrchr(address, ':');
    return colon && !strchr(colon, ']') && !is_bare_ipv6(address);
}

static int complete_advertised(const struct endpoint *e, const char *default_host,
                               struct arena *arena, struct err *err)
{
    const char *given = *e->advertised ? *e->advertised : default_host, *address = given;
    if (!given) {
        *e->advertised = e->listening;
        return 0;
    }
    if (!has_port(given))
        address = arena_printf(arena, is_bare_ipv6(given) ? "[%s]:%u" : "%s:%u", given, e->port);
    char host[STORE_ADDRESS_MAX];
    uint16_t port;
    if (strlen(address) >= STORE_ADDRESS_MAX || strpbrk(address, " \t\r\n,/\"") ||
        join_address_split(address, host, sizeof host, &port, err) || !port ||
        addresses_is_wildcard(host)) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "cannot advertise the address \"%s\"", given);
        return err_hint(err,
                        "Specify a HOST or HOST:PORT that others can connect to, in at most %d "
                        "bytes.",
                        STORE_ADDRESS_MAX - 1);
    }
    *e->advertised = address;
    return 0;
}

static int refuse_url(const char *option, const char *value, struct err *err)
{
    if (!strchr(value, '/'))
        return 0;
    err_set(err, ERR_INVALID_PARAMETER_VALUE, "\"%s\" is not an address HOST:PORT", value);
    err_detail(err, "The error is in the option %s.", option);
    return err_hint(err, "Write the address without a scheme or a path.");
}

static int check_extra_sql(const char *address, const struct endpoint *others, size_t count,
                           struct err *err)
{
    struct endpoint extra = {"extra_sql", address};
    if (refuse_url(extra.name, address, err))
        return err->code;
    if (join_address_split(address, extra.host, sizeof extra.host, &extra.port, err))
        return err_detail(err, "The error is in the option %s.", extra.name);

    for (size_t i = 0; i < count; i++)
        if (check_distinct(&others[i], &extra, err))
            return err->code;
    return 0;
}

int addresses_complete(struct options *options, struct arena *arena, struct err *err)
{
    struct endpoint all[] = {{"sql", options->sql, &options->advertise_sql},
                             {"rpc", options->rpc, &options->advertise_rpc},
                             {"http", options->http, &options->advertise_http}};
    if (options->advertise_host && has_port(options->advertise_host)) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "--advertise-host takes no port");
        return err_hint(err, "Use --advertise-sql, --advertise-rpc or --advertise-http.");
    }
    for (struct endpoint *e = all; e < all + sizeof all / sizeof *all; e++) {
        if (refuse_url(e->name, e->listening, err))
            return err->code;
        if (join_address_split(e->listening, e->host, sizeof e->host, &e->port, err))
            return err_detail(err, "The error is in the option %s.", e->name);
        if (complete_advertised(e, options->advertise_host, arena, err))
            return err->code;
        for (const struct endpoint *earlier = all; earlier < e; earlier++)
            if (check_distinct(earlier, e, err))
                return err->code;
    }
    if (options->extra_sql &&
        check_extra_sql(options->extra_sql, all, sizeof all / sizeof *all, err))
        return err->code;
    if (!options->join || !*options->join)
        return 0;
    if (refuse_url("join", options->join, err))
        return err->code;
    struct join_list *list = mem_zalloc(1, sizeof *list);
    int rc = join_list_parse(options->join, list, err);
    free(list);
    return rc ? err_detail(err, "The error is in the option join.") : 0;
}
