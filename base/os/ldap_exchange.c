/* ldap_exchange.c: binds and searches with OpenLDAP's library. */
#include "base/os/ldap_exchange.h"

#include <ldap.h>
#include <openldap.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/os/shared_object.h"

enum { GROUP_BYTES_MAX = 1 << 20, URL_BYTES = 300 };

#define FUNCTIONS(F)                                                                               \
    F(ldap_count_entries)                                                                          \
    F(ldap_err2string)                                                                             \
    F(ldap_first_entry)                                                                            \
    F(ldap_get_dn)                                                                                 \
    F(ldap_get_option)                                                                             \
    F(ldap_get_values_len)                                                                         \
    F(ldap_init_fd)                                                                                \
    F(ldap_install_tls)                                                                            \
    F(ldap_memfree)                                                                                \
    F(ldap_msgfree)                                                                                \
    F(ldap_next_entry)                                                                             \
    F(ldap_sasl_bind_s)                                                                            \
    F(ldap_search_ext_s)                                                                           \
    F(ldap_set_option)                                                                             \
    F(ldap_start_tls_s)                                                                            \
    F(ldap_unbind_ext_s)                                                                           \
    F(ldap_value_free_len)

struct ldap_library {
#define DECLARE(name) typeof (&(name))(name);
    FUNCTIONS(DECLARE)
#undef DECLARE
};

int ldap_library_load(struct ldap_library **out, struct err *err)
{
    struct shared_object *object;
    struct ldap_library library;
    struct err reason;
    /* These are the names of versions 2.6 and 2.5. */
    if (shared_object_open((const char *[]){"libldap.so.2"}, 1, false, &object, &reason) &&
        shared_object_open((const char *[]){"libldap-2.5.so.0"}, 1, false, &object, &reason))
        return err_set(err, ERR_CONNECTION_FAILURE, "OpenLDAP's library is not installed: %.300s",
                       reason.message);
    bool is_complete = true;
#define FIND(name) is_complete &= (library.name = shared_object_symbol(object, #name)) != NULL;
    FUNCTIONS(FIND)
#undef FIND
    if (!is_complete)
        return err_set(err, ERR_CONNECTION_FAILURE, "OpenLDAP's library lacks a function");
    /* The first call initializes the library, and must not run in two threads at once. */
    int version;
    library.ldap_get_option(NULL, LDAP_OPT_PROTOCOL_VERSION, &version);
    *out = memcpy(mem_alloc(sizeof library), &library, sizeof library);
    return 0;
}

struct exchange {
    const struct ldap_library *lib;
    LDAP *ld;
    const struct ldap_request *request;
    struct ldap_outcome *out;
    const char *entry; /* The DN of the user's entry, once the groups are looked up. */
};

static int fail(const struct exchange *x, const char *action, int status, struct err *err)
{
    char *detail = NULL;
    if (x->ld)
        x->lib->ldap_get_option(x->ld, LDAP_OPT_DIAGNOSTIC_MESSAGE, (void *)&detail);
    err_set(err, ERR_CONNECTION_FAILURE, "could not %s: %s%s%.200s", action,
            x->lib->ldap_err2string(status), detail && *detail ? ": " : "", detail ? detail : "");
    x->lib->ldap_memfree(detail);
    return err->code;
}

/* ---- TLS ---- */

/* A handle does not inherit the TLS options that ldap.conf and the environment have set. */
static int inherit_text(const struct exchange *x, int option)
{
    char *text = NULL;
    x->lib->ldap_get_option(NULL, option, (void *)&text);
    int status = text ? x->lib->ldap_set_option(x->ld, option, text) : 0;
    x->lib->ldap_memfree(text);
    return status;
}

static int start_tls(const struct exchange *x, struct err *err)
{
    const struct ldap_library *lib = x->lib;
    const char *ca_file = x->request->ca_file;
    const int demand = LDAP_OPT_X_TLS_DEMAND, is_server = 0;
    if ((ca_file ? lib->ldap_set_option(x->ld, LDAP_OPT_X_TLS_CACERTFILE, ca_file)
                 : inherit_text(x, LDAP_OPT_X_TLS_CACERTFILE) ||
                       inherit_text(x, LDAP_OPT_X_TLS_CACERTDIR)) ||
        inherit_text(x, LDAP_OPT_X_TLS_CERTFILE) || inherit_text(x, LDAP_OPT_X_TLS_KEYFILE) ||
        inherit_text(x, LDAP_OPT_X_TLS_CRLFILE) || inherit_text(x, LDAP_OPT_X_TLS_CIPHER_SUITE) ||
        lib->ldap_set_option(x->ld, LDAP_OPT_X_TLS_REQUIRE_CERT, &demand) ||
        lib->ldap_set_option(x->ld, LDAP_OPT_X_TLS_NEWCTX, &is_server))
        return err_set(err, ERR_CONNECTION_FAILURE, "could not load the certificates of %.200s",
                       ca_file ? ca_file : "ldap.conf");
    int status = x->request->security == LDAP_START_TLS ? lib->ldap_start_tls_s(x->ld, NULL, NULL)
                                                        : lib->ldap_install_tls(x->ld);
    return status ? fail(x, "start TLS or verify the certificate's name and CA", status, err) : 0;
}

/* ---- binding and searching ---- */

static int bind_as(const struct exchange *x, const char *dn, const char *password)
{
    struct berval secret = {password ? strlen(password) : 0, (char *)password};
    return x->lib->ldap_sasl_bind_s(x->ld, dn, LDAP_SASL_SIMPLE, &secret, NULL, NULL, NULL);
}

static int bind_for_search(const struct exchange *x, struct err *err)
{
    const struct ldap_request *r = x->request;
    int status = r->search_dn ? bind_as(x, r->search_dn, r->search_password) : 0;
    return status ? fail(x, "bind as ldapbinddn", status, err) : 0;
}

/* The caller frees *found even if the search fails. */
static int search(const struct exchange *x, const char *base, int scope, const char *filter,
                  const char *attribute, int entries_max, LDAPMessage **found)
{
    char *attributes[] = {(char *)attribute, NULL};
    return x->lib->ldap_search_ext_s(x->ld, base, scope, filter, attributes, 0, NULL, NULL, NULL,
                                     entries_max, found);
}

static int find_user(const struct exchange *x, struct err *err)
{
    static const int scopes[] = {LDAP_SCOPE_BASE, LDAP_SCOPE_ONELEVEL, LDAP_SCOPE_SUBTREE};
    const struct ldap_request *r = x->request;
    LDAPMessage *found = NULL;
    if (bind_for_search(x, err))
        return err->code;
    int rc = 0, status = search(x, r->base, scopes[r->scope], r->filter, LDAP_NO_ATTRS, 2, &found);
    int count = status ? 0 : x->lib->ldap_count_entries(x->ld, found);
    char *dn =
        count == 1 ? x->lib->ldap_get_dn(x->ld, x->lib->ldap_first_entry(x->ld, found)) : NULL;
    if (status == LDAP_SIZELIMIT_EXCEEDED || count > 1)
        x->out->refusal = "the search found more than one entry";
    else if (status)
        rc = fail(x, "search for the user", status, err);
    else if (!dn || !*dn)
        x->out->refusal = r->scope == LDAP_IN_BASE
                              ? "the search found no entry; the scope in ldapurl is base, not sub"
                              : "the search found no entry";
    else
        buf_put_text(&x->out->dn, dn);
    x->lib->ldap_memfree(dn);
    x->lib->ldap_msgfree(found);
    return rc;
}

/* Directories refuse unknown, locked and expired accounts with various codes. */
static int bind_user(const struct exchange *x, const char *name, struct err *err)
{
    int status = bind_as(x, name, x->request->password);
    if (LDAP_API_ERROR(status) || status == LDAP_BUSY || status == LDAP_UNAVAILABLE)
        return fail(x, "bind as the user", status, err);
    x->out->refusal = status ? x->lib->ldap_err2string(status) : NULL;
    return 0;
}

/* ---- groups ---- */

static int add_group(const struct exchange *x, const char *name, size_t len)
{
    if (x->out->groups.len + len > GROUP_BYTES_MAX)
        return LDAP_SIZELIMIT_EXCEEDED;
    if (!len || memchr(name, 0, len)) /* No map can name such a group. */
        return 0;
    buf_put(&x->out->groups, name, len);
    buf_put_u8(&x->out->groups, 0);
    x->out->n_groups++;
    return 0;
}

static int read_group_attribute(const struct exchange *x, struct err *err)
{
    const char *attribute = x->request->group_attribute;
    LDAPMessage *found = NULL;
    int status = search(x, x->entry, LDAP_SCOPE_BASE, "(objectClass=*)", attribute, 1, &found);
    LDAPMessage *entry = status ? NULL : x->lib->ldap_first_entry(x->ld, found);
    struct berval **values = entry ? x->lib->ldap_get_values_len(x->ld, entry, attribute) : NULL;
    for (size_t i = 0; !status && values && values[i]; i++)
        status = add_group(x, values[i]->bv_val, values[i]->bv_len);
    x->lib->ldap_value_free_len(values);
    x->lib->ldap_msgfree(found);
    return status ? fail(x, "read the user's groups", status, err) : 0;
}

/* Replaces the placeholder by the DN, which is escaped as RFC 4515 requires. */
static void fill_filter(const char *filter, const char *dn, struct buf *out)
{
    for (const char *at; (at = strstr(filter, LDAP_USER_DN)); filter = at + strlen(LDAP_USER_DN)) {
        buf_put(out, filter, (size_t)(at - filter));
        for (const char *c = dn; *c; c++)
            buf_printf(out, strchr("*()\\", *c) ? "\\%02x" : "%c", *c);
    }
    buf_put_text(out, filter);
}

static int search_groups(const struct exchange *x, struct err *err)
{
    struct buf filter = {0};
    LDAPMessage *found = NULL;
    fill_filter(x->request->group_filter, x->entry, &filter);
    int status = search(x, x->request->group_base, LDAP_SCOPE_SUBTREE, buf_text(&filter),
                        LDAP_NO_ATTRS, LDAP_NO_LIMIT, &found);
    for (LDAPMessage *entry = status ? NULL : x->lib->ldap_first_entry(x->ld, found);
         entry && !status; entry = x->lib->ldap_next_entry(x->ld, entry)) {
        char *dn = x->lib->ldap_get_dn(x->ld, entry);
        status = dn ? add_group(x, dn, strlen(dn)) : LDAP_DECODING_ERROR;
        x->lib->ldap_memfree(dn);
    }
    x->lib->ldap_msgfree(found);
    buf_done(&filter);
    return status ? fail(x, "search for the user's groups", status, err) : 0;
}

/* ---- the account names of Active Directory ---- */

/* Leaves `out` empty unless the entry has the attribute. */
static void read_value(const struct exchange *x, const char *dn, const char *attribute,
                       struct buf *out)
{
    LDAPMessage *found = NULL;
    int status = search(x, dn, LDAP_SCOPE_BASE, "(objectClass=*)", attribute, 1, &found);
    LDAPMessage *entry = status ? NULL : x->lib->ldap_first_entry(x->ld, found);
    struct berval **values = entry ? x->lib->ldap_get_values_len(x->ld, entry, attribute) : NULL;
    if (values && values[0])
        buf_put(out, values[0]->bv_val, values[0]->bv_len);
    x->lib->ldap_value_free_len(values);
    x->lib->ldap_msgfree(found);
}

/* Leaves `out` empty unless exactly one entry matches the filter with `name` filled in. */
static void search_account(const struct exchange *x, const char *domain, const char *pattern,
                           const char *name, struct buf *out)
{
    struct buf filter = {0};
    LDAPMessage *found = NULL;
    fill_filter(pattern, name, &filter);
    int status = search(x, domain, LDAP_SCOPE_SUBTREE, buf_text(&filter), LDAP_NO_ATTRS, 2, &found);
    bool is_unique = !status && x->lib->ldap_count_entries(x->ld, found) == 1;
    char *dn =
        is_unique ? x->lib->ldap_get_dn(x->ld, x->lib->ldap_first_entry(x->ld, found)) : NULL;
    buf_put_text(out, dn ? dn : "");
    x->lib->ldap_memfree(dn);
    x->lib->ldap_msgfree(found);
    buf_done(&filter);
}

/* Returns whether a DNS name such as corp.test has the DN `domain`, such as DC=corp,DC=test. */
static bool is_same_domain(const char *dns_name, const char *domain)
{
    struct buf dn = {0};
    buf_put_text(&dn, "DC=");
    for (const char *c = dns_name; *c; c++)
        buf_printf(&dn, *c == '.' ? ",DC=" : "%c", *c);
    bool is_same = strcasecmp(buf_text(&dn), domain) == 0;
    buf_done(&dn);
    return is_same;
}

/* Looks up the DN for NAME@DOMAIN or DOMAIN\NAME, and leaves `out` empty if there is none. The
 * person may belong to a trusted domain, and have a namesake in the server's own. */
static void find_account(const struct exchange *x, const char *name, struct buf *out)
{
    struct buf domain = {0}, account = {0}, principal = {0};
    const char *backslash = strchr(name, '\\'), *at = backslash ? NULL : strrchr(name, '@');
    if (backslash)
        buf_put_text(&account, backslash + 1);
    else
        buf_put(&account, name, at ? (size_t)(at - name) : strlen(name));

    read_value(x, "", "defaultNamingContext", &domain);
    if (domain.len && at)
        search_account(x, buf_text(&domain), "(userPrincipalName=" LDAP_USER_DN ")", name, out);
    if (domain.len && !out->len && (!at || is_same_domain(at + 1, buf_text(&domain))))
        search_account(x, buf_text(&domain), "(sAMAccountName=" LDAP_USER_DN ")",
                       buf_text(&account), out);

    if (backslash && out->len)
        read_value(x, buf_text(out), "msDS-PrincipalName", &principal);
    if (principal.len && strcasecmp(buf_text(&principal), name) != 0)
        buf_reset(out);

    buf_done(&domain);
    buf_done(&account);
    buf_done(&principal);
}

/* ---- the exchange ---- */

static int read_groups(const struct exchange *x, struct err *err)
{
    const struct ldap_request *r = x->request;
    if (bind_for_search(x, err) || (r->group_attribute && read_group_attribute(x, err)))
        return err->code;
    return r->group_base ? search_groups(x, err) : 0;
}

static int find_groups(const struct exchange *x, struct err *err)
{
    const struct ldap_request *r = x->request;
    if (!r->group_attribute && !r->group_base)
        return 0;

    struct exchange named = *x;
    struct buf account = {0};
    named.entry = buf_text(&x->out->dn);
    bool needs_dn = r->group_attribute || strstr(r->group_filter, LDAP_USER_DN);
    if (needs_dn && !strchr(named.entry, '='))
        find_account(x, named.entry, &account);

    /* The password proves that the entry is the person's own. */
    int rc = 0;
    if (account.len) {
        named.entry = buf_text(&account);
        rc = bind_user(x, named.entry, err);
    }
    if (!rc && !x->out->refusal)
        rc = read_groups(&named, err);
    buf_done(&account);
    return rc;
}

static int converse(const struct exchange *x, struct err *err)
{
    const int version = LDAP_VERSION3;
    if (x->lib->ldap_set_option(x->ld, LDAP_OPT_PROTOCOL_VERSION, &version) ||
        x->lib->ldap_set_option(x->ld, LDAP_OPT_REFERRALS, LDAP_OPT_OFF))
        return fail(x, "set an option", LDAP_PARAM_ERROR, err);
    if (x->request->security != LDAP_CLEARTEXT && start_tls(x, err))
        return err->code;
    if (x->request->user_dn)
        buf_put_text(&x->out->dn, x->request->user_dn);
    else if (find_user(x, err))
        return err->code;
    if (!x->out->refusal && bind_user(x, buf_text(&x->out->dn), err))
        return err->code;
    return x->out->refusal ? 0 : find_groups(x, err);
}

int ldap_exchange_run(const struct ldap_library *library, int take_fd,
                      const struct ldap_address *server, const struct ldap_request *request,
                      struct ldap_outcome *out, struct err *err)
{
    struct exchange x = {.lib = library, .request = request, .out = out};
    char url[URL_BYTES]; /* The library verifies the server's certificate against its host. */
    bool is_v6 = strchr(server->host, ':') != NULL;
    snprintf(url, sizeof url, "ldap://%s%.255s%s:%u", is_v6 ? "[" : "", server->host,
             is_v6 ? "]" : "", server->port);
    int status = library->ldap_init_fd(take_fd, LDAP_PROTO_TCP, url, &x.ld);
    if (status) {
        close(take_fd);
        return fail(&x, "initialize LDAP", status, err);
    }
    int rc = converse(&x, err);
    library->ldap_unbind_ext_s(x.ld, NULL, NULL);
    return rc;
}
