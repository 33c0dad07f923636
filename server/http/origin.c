/* origin.c: recognizes requests that a foreign web page has made through a user's browser.
 *
 * A cross-site request names the foreign page in Origin or Sec-Fetch-Site. With DNS rebinding, the
 * foreign site makes its own name resolve to this node. The browser then reports a same-origin
 * request, but the Host header has the foreign name.
 */
#include <stdio.h>
#include <strings.h>

#include "server/http/http_int.h"
#include "server/security/login.h"

enum { HOST_BYTES = 256 };

bool origin_is_foreign(const struct http_head *head)
{
    /* Sec-Fetch-Site stays correct behind a proxy that rewrites Host. */
    if (*head->fetch_site)
        return strcmp(head->fetch_site, "same-origin") != 0 &&
               (strcmp(head->fetch_site, "none") != 0 || *head->origin);
    const char *separator = strstr(head->origin, "://");
    return *head->origin && (!separator || strcasecmp(separator + 3, head->host) != 0);
}

/* Removes the port, and the brackets of an IPv6 address. */
static void extract_host(const char *authority, char out[HOST_BYTES])
{
    const char *name = authority + (*authority == '[');
    snprintf(out, HOST_BYTES, "%.*s", (int)strcspn(name, name == authority ? ":" : "]"), name);
}

/* As in a certificate, the asterisk in "*.example.com" stands for exactly one label. */
static bool is_listed(const char *list, const char *host)
{
    const char *domain = host + strcspn(host, ".");
    while (*(list += strspn(list, ", "))) {
        bool is_wildcard = strncmp(list, "*.", 2) == 0 && domain != host;
        const char *wanted = is_wildcard ? domain : host;
        list += is_wildcard;
        size_t len = strcspn(list, ", ");
        if (strlen(wanted) == len && strncasecmp(list, wanted, len) == 0)
            return true;
        list += len;
    }
    return false;
}

bool origin_is_own_host(const struct http_request *r)
{
    char host[HOST_BYTES], sql_host[HOST_BYTES];
    uint8_t address[16];
    extract_host(r->head.host, host);
    extract_host(r->node->sql_address, sql_host);
    if (!*host || strcasecmp(host, "localhost") == 0 || rule_address_parse(host, address) ||
        strcasecmp(host, r->conn->http->host) == 0 || strcasecmp(host, sql_host) == 0 ||
        is_listed(r->node->defaults->s.http_allowed_hosts, host))
        return true;
    if (!r->node->login)
        return false;
    struct buf certificate;
    credentials_certificate(r->node->login->credentials, &certificate);
    bool is_named = cert_matches_host(&certificate, host);
    buf_done(&certificate);
    return is_named;
}

static bool is_loopback(const char *host)
{
    return strncmp(host, "127.", 4) == 0 || strncmp(host, "::ffff:127.", 11) == 0 ||
           strcmp(host, "::1") == 0;
}

bool origin_reaches_sql_port(const char *peer, const char *http_host, const char *sql_address)
{
    char client[HOST_BYTES], sql_host[HOST_BYTES];
    extract_host(peer, client);
    extract_host(sql_address, sql_host);
    return is_loopback(client) || strcasecmp(sql_host, http_host) == 0 || !*sql_host ||
           is_listed("0.0.0.0, ::", sql_host);
}

bool origin_check_host(const struct http_request *r, struct http_answer *a)
{
    if (origin_is_own_host(r))
        return true;
    http_refuse(a, 403,
                "host \"%.200s\" is not a known name of this node: use an IP address, or add the "
                "name to the setting http_allowed_hosts",
                r->head.host);
    return false;
}
