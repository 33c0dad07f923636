/* connection.c: opens, caches and closes connections, and enforces the rules for passwords. */
#include "extensions/postgres_fdw/connection.h"

#include <stdlib.h>

#include "base/mem.h"
#include "base/runtime/wait_event.h"
#include "base/sqlstate.h"
#include "extensions/postgres_fdw/option.h"
#include "planner/catalog/role.h"
#include "server/session/session_forward.h"

/* These settings make the text of names and values unambiguous. */
static const char *const settings[] = {"SET search_path = pg_catalog", "SET timezone = 'UTC'",
                                       "SET datestyle = ISO", "SET intervalstyle = postgres",
                                       "SET extra_float_digits = 3"};
enum { SET_COUNT = sizeof settings / sizeof *settings };

/* A query of a catalog that the role may not read would abort the remote transaction. */
static const char privilege_query[] =
    "SELECT 1 WHERE has_table_privilege('pg_attribute', 'SELECT') "
    "AND has_table_privilege('pg_type', 'SELECT') "
    "AND has_table_privilege('pg_collation', 'SELECT')";

struct cache {
    struct foreign_state state;
    struct fdw_connection *first;
};

static void forget_objects(struct fdw_connection *c)
{
    if (c->server) {
        cat_object_unref(c->server);
        cat_object_unref(c->mapping);
    }
    c->server = c->mapping = NULL;
    arena_reset(&c->arena);
}

static void destroy_cache(struct foreign_state *state)
{
    struct cache *cache = (struct cache *)state;
    while (cache->first) {
        struct fdw_connection *c = cache->first;
        cache->first = c->next;
        pgclient_close(&c->client);
        forget_objects(c);
        arena_done(&c->arena);
        arena_done(&c->table_arena);
        buf_done(&c->deferred);
        mem_release(&c->session->account, sizeof *c);
        free(c);
    }
    free(cache);
}

static struct cache *find_cache(const struct session *s)
{
    struct foreign_state *state = s->foreign_states;
    while (state && state->destroy != destroy_cache)
        state = state->next;
    return (struct cache *)state;
}

struct fdw_connection *fdw_connection_first(const struct session *s)
{
    const struct cache *cache = find_cache(s);
    return cache ? cache->first : NULL;
}

static struct fdw_connection *find_or_add(struct session *s, uint32_t mapping_oid)
{
    struct cache *cache = find_cache(s);
    if (!cache) {
        cache = mem_zalloc(1, sizeof *cache);
        cache->state = (struct foreign_state){s->foreign_states, destroy_cache};
        s->foreign_states = &cache->state;
    }
    struct fdw_connection **at = &cache->first;
    while (*at && (*at)->mapping_oid != mapping_oid)
        at = &(*at)->next;
    if (!*at) {
        mem_charge_always(&s->account, sizeof **at);
        *at = mem_alloc(sizeof **at);
        **at = (struct fdw_connection){
            .session = s, .mapping_oid = mapping_oid, .client.account = &s->account};
        arena_init(&(*at)->arena, &s->account);
        arena_init(&(*at)->table_arena, &s->account);
    }
    return *at;
}

void fdw_connection_close(struct fdw_connection *c)
{
    struct cache *cache = find_cache(c->session);
    pgclient_close(&c->client);
    buf_reset(&c->deferred);
    c->deferred_count = 0;
    c->is_busy = c->is_reused = false;
    c->generation++;
    if (!cache)
        return;
    cache->state.is_pinning = false;
    for (const struct fdw_connection *other = cache->first; other; other = other->next)
        cache->state.is_pinning |= other->client.sock != NULL;
}

static bool has_changed(const struct cat_object *old, const struct catalog_view *view)
{
    const struct cat_object *now = catalog_view_object(view, old->oid);
    if (!now || now->foreign->options.n != old->foreign->options.n)
        return true;
    for (uint32_t i = 0; now != old && i < now->foreign->options.n; i++)
        if (strcmp(now->foreign->options.items[i], old->foreign->options.items[i]) != 0)
            return true;
    return false;
}

bool fdw_connection_is_stale(const struct fdw_connection *c, const struct catalog_view *view)
{
    return has_changed(c->server, view) || has_changed(c->mapping, view);
}

void fdw_connection_release(struct fdw_connection *c)
{
    c->tables = NULL;
    arena_reset(&c->table_arena);
    if (!c->client.sock)
        return;
    if (c->is_busy || c->status != 'I' || fdw_connection_is_stale(c, &c->session->view) ||
        !fdw_option_bool(c->server, NULL, "keep_connections", true)) {
        fdw_connection_close(c);
        return;
    }
    c->is_reused = true;
    pgclient_trim(&c->client);
}

/* ---- opening ---- */

static int require_password(bool is_given, struct err *err)
{
    err_set(err, sqlstate_code("2F003"), "password or GSSAPI delegated credentials required");
    if (!is_given)
        return err_detail(err, "Non-superusers must provide a password in the user mapping.");
    err_detail(err, "Non-superuser cannot connect if the server does not request a password.");
    return err_hint(err, "Target server's authentication method must be changed or "
                         "password_required=false set in the user mapping attributes.");
}

static int connect_and_configure(struct task *task, struct fdw_connection *c, struct err *err)
{
    struct fdw_statement statements[SET_COUNT + 1] = {[SET_COUNT] = {privilege_query}};
    struct err cause;
    for (size_t i = 0; i < SET_COUNT; i++)
        statements[i].sql = settings[i];
    uint8_t outer = wait_event_begin(task, WAIT_EVENT_FOREIGN_SERVER);
    int rc = pgclient_open(task, &c->client, &c->info, &cause);
    wait_event_end(task, outer);
    find_cache(c->session)->state.is_pinning = true;
    if (!rc && !fdw_connection_run(task, c, statements, SET_COUNT + 1, &cause)) {
        c->may_read_catalog = statements[SET_COUNT].row_count > 0;
        return 0;
    }
    fdw_connection_close(c);
    if (task_check(task, err))
        return err->code;
    if (cause.code == sqlstate_code("2F003"))
        return require_password(true, err);
    err_set(err, cause.code == ERR_FEATURE_NOT_SUPPORTED ? cause.code : sqlstate_code("08001"),
            "could not connect to server \"%s\"", c->server->name);
    err_detail(err, "%s", cause.message);
    return err_hint(
        err, "%s", c->info.host || c->info.hostaddr ? cause.hint : "Set the server's option host.");
}

/* Returns the application name with PostgreSQL's escape sequences replaced. */
static const char *expand_name(struct fdw_connection *c, const char *name)
{
    const struct session *s = c->session;
    struct buf out = {0};
    for (; *name && out.len < sizeof s->role; name++) {
        if (*name != '%' || !name[1])
            buf_put_u8(&out, (uint8_t)*name);
        else if (*++name == '%')
            buf_put_u8(&out, '%');
        else if (*name == 'p')
            buf_printf(&out, "%u", s->pid);
        else if (*name == 'c')
            buf_printf(&out, "%llx.%x", (unsigned long long)s->connected_us / 1000000, s->pid);
        else if (strchr("adu", *name))
            buf_printf(&out, "%s",
                       *name == 'a'   ? s->settings->s.application_name
                       : *name == 'd' ? s->database
                                      : s->session_role);
    }
    name = arena_strdup(&c->arena, buf_text(&out));
    buf_done(&out);
    return name;
}

static int read_options(struct fdw_connection *c, const struct catalog_view *view,
                        const struct cat_object *server, const struct cat_object *mapping,
                        struct err *err)
{
    struct conninfo *info = &c->info;
    forget_objects(c);
    c->server = cat_object_ref(server);
    c->mapping = cat_object_ref(mapping);
    if (fdw_option_conninfo(server, mapping, &c->arena, info, err))
        return err->code;
    if (!info->user)
        info->user = arena_strdup(&c->arena, foreign_mapping_user(view, c->role));
    if (!info->dbname)
        info->dbname = info->user;
    info->application_name =
        info->application_name ? expand_name(c, info->application_name) : "postgres_fdw";
    return 0;
}

int fdw_connection_get(struct task *task, struct session *s, const struct catalog_view *view,
                       const struct cat_object *server, uint32_t role, struct fdw_connection **out,
                       struct err *err)
{
    const struct cat_object *mapping = NULL;
    role = role ? role : view->role_oid;
    if (session_require_origin(s, err) || foreign_mapping_find(view, server, role, &mapping, err))
        return err->code;
    struct fdw_connection *c = find_or_add(s, mapping->oid);
    /* Without the user option, roles that share the mapping of PUBLIC log in under their names. */
    bool is_for_other =
        c->server && c->role != role && !foreign_option(&c->mapping->foreign->options, "user");
    if (is_for_other && c->txn.is_open) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "two roles cannot use the PUBLIC mapping of server \"%s\" in one transaction",
                server->name);
        return err_hint(err, "Set the option user in the mapping, or give each role its own.");
    }
    if (c->client.sock && !c->txn.is_open && (is_for_other || fdw_connection_is_stale(c, view)))
        fdw_connection_close(c);
    c->role = role;
    if (!c->client.sock && c->txn.is_open)
        return fdw_connection_report_loss(c, err);
    if (!c->client.sock && read_options(c, view, server, mapping, err))
        return err->code;
    /* A cached connection may have been opened for a superuser, so this is checked every time. */
    c->info.needs_password =
        !role_is_superuser(view, role) && fdw_option_bool(mapping, NULL, "password_required", true);
    if (c->info.needs_password &&
        (!c->info.password || (c->client.sock && !c->client.has_used_password)))
        return require_password(c->info.password, err);
    if (!c->client.sock && connect_and_configure(task, c, err))
        return err->code;
    *out = c;
    return 0;
}

int fdw_connection_begin(struct task *task, struct fdw_connection *c, const char *sql,
                         struct err *err)
{
    bool may_reconnect = c->is_reused;
    c->is_reused = false;
    int rc = fdw_connection_command(task, c, sql, err);
    if (rc && c->is_busy)
        fdw_connection_close(c);
    if (rc != ERR_CONNECTION_FAILURE || c->client.sock || !may_reconnect)
        return rc;
    err_clear(err);
    return connect_and_configure(task, c, err) ? err->code
                                               : fdw_connection_command(task, c, sql, err);
}
