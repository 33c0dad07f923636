/* cairnctl_contact.c: tries the nodes' addresses, and names the cause of a failure. */
#include "client/cairnctl/cairnctl_contact.h"

#include <stdio.h>

#include "client/cairnctl/admin_command.h"
#include "client/cairnctl/cairnctl_ask.h"
#include "client/cairnctl/cairnctl_json.h"

/* If the addresses fail for different causes, the one that is listed last is reported. */
enum cause { SILENT, TLS_FAILED, FORMING, NOT_LOGGED_IN, NOT_PERMITTED };

static const struct {
    const char *text, *hint;
} causes[] = {
    [SILENT] = {"no node answered",
                "Specify the HTTP address of a running node with --url http://HOST:PORT."},
    [TLS_FAILED] = {"could not establish a TLS connection",
                    "Set PGSSLROOTCERT to a file with the output of \"cairnctl cert ca\", and use "
                    "a host name that the node's certificate lists. A profile's --ca overrides "
                    "that variable. An insecure node has no TLS."},
    [FORMING] = {"the node has not joined its cluster yet",
                 "The cluster is still forming or starting. Check that a majority of the nodes is "
                 "running, and wait with \"cairnctl status --wait\"."},
    [NOT_LOGGED_IN] = {"authentication failed",
                       "Log in with --profile, or with PGUSER and PGPASSWORD. On a node's machine, "
                       "you can also run cairnctl as the user who runs cairnd."},
    [NOT_PERMITTED] =
        {"permission denied",
         "Log in as a user that \"cairnctl user add\" created with --admin or --monitor."},
};

/* A node that is still joining may have no certificate, but it tells anybody that it is not ready.
 * The request has no credentials, and its answer only chooses an error message. */
static bool is_forming(const char *url)
{
    const char *scheme_end = strstr(url, "://");
    struct ctl_question q = {.path = "/ready", .stays_plain = true};
    struct buf in = {0};
    ctl_ask(scheme_end ? scheme_end + 3 : url, &q, &in);
    buf_done(&in);
    return q.status == 503;
}

static enum cause find_cause(const char *url, const struct ctl_question *q)
{
    if (q->status == 200 || q->status == 503)
        return FORMING;
    if (q->status == 401 || q->status == 403)
        return q->status == 401 ? NOT_LOGGED_IN : NOT_PERMITTED;
    if (q->has_handshake_failed && is_forming(url))
        return FORMING;
    return q->has_handshake_failed || q->has_bad_certificate ? TLS_FAILED : SILENT;
}

const char *ctl_contact_ask(const char *urls, struct ctl_cluster *c, struct buf *in,
                            struct ctl_contact_failure *failure)
{
    struct buf answer = {0}, reasons = {0};
    enum cause reported = SILENT;
    bool has_joined = false;
    buf_reset(in);
    for (const char *at = ctl_ask_urls(urls); *at && !has_joined;
         at += strcspn(at, ","), at += *at == ',') {
        struct ctl_question q = {.path = "/status"};
        snprintf(c->url, sizeof c->url, "%.*s", (int)strcspn(at, ","), at);
        const char *status = ctl_ask(c->url, &q, &answer);
        c->has_tls = q.has_tls;
        has_joined = json_item(json_member(status, "nodes"), NULL) != NULL;
        if (status && (has_joined || !in->len)) {
            buf_reset(in);
            buf_put_text(in, status);
        }
        if (status)
            json_text(json_item(json_member(status, "troubles"), NULL), "text", q.why,
                      sizeof q.why);
        enum cause cause = find_cause(c->url, &q);
        reported = cause > reported ? cause : reported;
        buf_printf(&reasons, "%s%s: %s", reasons.len ? "; " : "", c->url, q.why);
    }
    failure->cause = causes[reported].text;
    failure->hint = causes[reported].hint;
    const char *text = reasons.len ? buf_text(&reasons) : "no address";
    snprintf(failure->reasons, sizeof failure->reasons, "%s", text);
    snprintf(failure->message, sizeof failure->message, "%s (%.900s)", failure->cause, text);
    buf_done(&answer);
    buf_done(&reasons);
    return in->len ? buf_text(in) : NULL;
}

enum ctl_exit ctl_contact(const char *urls, bool json, struct ctl_cluster *c, struct buf *status)
{
    struct ctl_contact_failure failure;
    const char *text = ctl_contact_ask(urls, c, status, &failure);
    if (text && cluster_learn(c, text))
        return CTL_DONE;
    ctl_print_error(failure.message, failure.hint, text ? "57P03" : "08006", json);
    return text ? CTL_UNAVAILABLE : CTL_NO_ANSWER;
}
