/* routine.c: a session's cache of parsed routines, and the frames (the state of one call) in which
 * they run. */
#include "server/routine/routine.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/runtime/compute.h"
#include "base/runtime/stack.h"
#include "planner/catalog/deparse/routine_def.h"
#include "planner/catalog/extension_seal.h"
#include "planner/catalog/stored_tree.h"
#include "server/routine/embedded_sql.h"
#include "server/routine/native.h"
#include "server/session/reserved_name.h"
#include "server/session/session_role.h"
#include "types/stored/stored_name.h"

enum {
    ROUTINES_MAX = 512,   /* The most routines that one session caches. */
    IDLE_FRAMES_MAX = 32, /* The most unused call frames that are kept for reuse by one routine. */
    /* The stack space that each call level requires, so that a statement in a routine starts with
     * as much stack as a client's statement. */
    LEVEL_STACK_BYTES = 3 * STACK_RESERVE,
};

/* ---- routines ---- */

static void destroy_frame(struct frame *f)
{
    for (uint32_t i = 0; i < f->routine->pl.n_sql; i++)
        site_drop(&f->sites[i]);
    for (uint32_t i = 0; i < f->routine->pl.n_vars; i++)
        slot_release(f, &f->slots[i], true);
    casts_drop(f);
    buf_done(&f->record);
    arena_done(&f->scratch);
    struct arena arena = f->arena;
    arena_done(&arena);
}

void routine_unref(struct routine *r)
{
    if (--r->refs)
        return;
    for (struct frame *f; (f = r->idle);) {
        r->idle = f->caller;
        destroy_frame(f);
    }
    if (r->object)
        cat_object_unref(r->object);
    session_settings_unref(r->settings_outside);
    session_settings_unref(r->settings_inside);
    struct arena arena = r->arena;
    arena_done(&arena);
}

static void forget_all(struct routine_session *all)
{
    for (size_t i = 0; i < all->by_call.entry_count; i++)
        if (all->by_call.entries[i].value)
            routine_unref(all->by_call.entries[i].value);
    hashmap_clear(&all->by_call);
}

void routine_session_done(struct session *s)
{
    if (!s->routines)
        return;
    forget_all(s->routines);
    hashmap_done(&s->routines->by_call);
    free(s->routines);
    s->routines = NULL;
}

struct routine_session *routines_of(struct session *s)
{
    if (!s->routines) {
        s->routines = mem_zalloc(1, sizeof *s->routines);
        s->routines->account = statement_account(s);
        hashmap_init(&s->routines->by_call);
    }
    return s->routines;
}

uint64_t routine_cursor_count(const struct session *s)
{
    return s->routines ? s->routines->portal_count : 0;
}

void routine_set_cursor_count(struct session *s, uint64_t count)
{
    if (count || s->routines)
        routines_of(s)->portal_count = count;
}

/* Describes the routine's signature for the parser. The output parameters of an SQL function are
 * left out, because they are not variables in its body. */
static void describe_head(struct routine *r, struct pl_head *head)
{
    const struct cat_function *f = r->object->function;
    const char **names = arena_array(&r->arena, const char *, f->n_params + 1);
    r->in_sql = f->language == LANGUAGE_SQL;
    r->is_native = f->language == LANGUAGE_NATIVE;
    r->in_sql |= r->is_native; /* It has the variables of an SQL function without statements. */
    r->read_only = f->volatility != 'v';
    r->is_trigger = f->result == TYPE_TRIGGER;
    r->outputs = arena_array(&r->arena, uint32_t, f->n_params + 1);
    *head =
        (struct pl_head){.name = stored_tree_body_casts(f) ? stored_name_routine : r->object->name,
                         .param_names = names,
                         .returns_set = f->returns_set,
                         .returns_void = f->result == TYPE_VOID || f->result == TYPE_EVENT_TRIGGER,
                         .is_event_trigger = f->result == TYPE_EVENT_TRIGGER,
                         .is_procedure = f->kind == 'p',
                         .is_trigger = r->is_trigger};
    for (uint32_t i = 0; i < f->n_params; i++) {
        if (r->in_sql && !cat_param_is_input(&f->params[i]))
            continue;
        if (!r->in_sql && cat_param_is_output(&f->params[i]))
            r->outputs[r->n_outputs++] = i;
        names[head->n_params++] = f->params[i].name;
    }
    head->has_outputs = r->n_outputs > 0;
}

static int read_body(struct session *s, struct routine *r, const char *source, struct err *err)
{
    struct pl_head head = {.name = "inline_code_block", .returns_void = true};
    r->label = head.name;
    r->call.result = TYPE_VOID;
    if (r->object) {
        if (bug_if(!routine_call_decode(&r->key, &r->arena, &r->call) ||
                       r->call.n_params != r->object->function->n_params,
                   err))
            return err->code;
        describe_head(r, &head);
        source = r->is_native ? "" : source;
        r->label = routine_identity(&s->view, r->object, &r->arena);
    } else if (reserved_name_check_body(s, source, err)) {
        return err->code;
    }
    bool computes = compute_open(s->task);
    int rc = (r->in_sql ? pl_parse_sql : pl_parse)(source, strlen(source), &head, &r->arena, &r->pl,
                                                   err);
    compute_close(s->task, computes);
    return rc;
}

int routine_read(struct session *s, const struct cat_object *function,
                 const struct bytes_view *call, const char *source, struct routine **out,
                 struct err *err)
{
    struct arena arena;
    arena_init(&arena, &routines_of(s)->account);
    struct routine *r = arena_new(&arena, struct routine);
    r->arena = arena;
    r->refs = 1;
    if (function) {
        r->object = cat_object_ref(function);
        r->key = view_copy(&r->arena, view_data(call), call->len);
    }
    int rc = read_body(s, r, source, err);
    if (rc)
        routine_unref(r);
    else
        *out = r;
    return rc;
}

/* Returns a new reference to the function that the encoded struct routine_call in `bytes` names, or
 * NULL if it has been dropped. If the call is for a trigger, the type field of its single column
 * holds the trigger's OID (trigger_call.c). */
static const struct cat_object *function_called(struct session *s, const struct bytes_view *bytes)
{
    struct arena arena;
    struct routine_call call;
    const struct cat_object *obj = NULL;
    arena_init(&arena, NULL);
    if (routine_call_decode(bytes, &arena, &call))
        obj = catalog_view_object(&s->view, trigger_builtin_name(call.oid) && call.n_columns
                                                ? call.columns[0].type
                                                : call.oid);
    arena_done(&arena);
    if (obj && obj->function && obj->function->kind == 'a')
        return builtin_aggregate_step(&s->view, obj);
    if (obj && obj->trigger)
        return builtin_trigger_function(obj);
    return obj && obj->function ? cat_object_ref(obj) : NULL;
}

/* Parses a routine again and puts it in the cache. On entry *r is the outdated cache entry or NULL,
 * and on success it is the new entry. */
static int reload_routine(struct session *s, const struct cat_object *function,
                          const struct bytes_view *call, struct routine **r, struct err *err)
{
    struct routine_session *all = s->routines;
    if (*r)
        routine_unref(hashmap_remove(&all->by_call, view_data(call), call->len));
    if (all->by_call.count >= ROUTINES_MAX ||
        (!all->innermost && all->account.used_bytes > all->account.limit_bytes / 4))
        forget_all(all);
    int rc = routine_read(s, function, call, function->function->source, r, err);
    if (rc)
        err->position = 0;
    else
        hashmap_put(&all->by_call, view_data(&(*r)->key), (*r)->key.len, *r);
    return rc;
}

int routine_get(struct task *task, struct session *s, const struct bytes_view *call,
                struct routine **out, struct err *err)
{
    struct routine_session *all = routines_of(s);
    struct routine *r = hashmap_get(&all->by_call, view_data(call), call->len);
    if (!r || r->checked != s->view_state.stamp) {
        const struct cat_object *newest = function_called(s, call);
        if (!newest)
            return err_set(err, ERR_UNDEFINED_FUNCTION, "the function was dropped");
        int rc = r && r->object == newest ? 0 : reload_routine(s, newest, call, &r, err);
        cat_object_unref(newest);
        if (rc)
            return rc;
        r->checked = s->view_state.stamp;
        r->sealed_extension = extension_seal_of(&s->view, r->object->oid);
    }
    r->refs++;
    *out = r;
    return 0;
}

/* ---- SET and SECURITY DEFINER ---- */

static void put_settings(struct session *s, struct session_settings *settings)
{
    session_settings_ref(settings);
    session_settings_unref(s->settings);
    s->settings = settings;
    s->type_env = settings->env;
}

/* An immutable routine that catches errors could turn the versions' different errors into different
 * index entries. It therefore runs under version 15, unless a SET clause names another. */
static bool needs_default_version(const struct routine *r, const struct session_settings *outside)
{
    return r->pl.has_handlers && r->object->function->volatility == 'i' &&
           outside->env.pg_version != PG_15;
}

static bool sets_role(const struct cat_function *function)
{
    for (uint32_t i = 0; i < function->n_settings; i++)
        if (strncmp(function->settings[i], "role=", strlen("role=")) == 0)
            return true;
    return false;
}

/* Gives a setting the value that it had before the call, or the one that a SET without LOCAL has
 * given it since. */
static int restore_setting(const struct frame *f, const char *name, struct err *err)
{
    struct session *s = f->s;
    if (strcmp(name, "role") == 0) {
        bool is_kept = s->settings_session->role_oid != f->session_outside->role_oid;
        session_settings_set_role(
            s, (is_kept ? s->settings_session : f->settings_outside)->role_oid, false, true);
        return 0;
    }
    struct buf before = {0}, now = {0}, outside = {0};
    (void)session_settings_show(f->session_outside, name, &before, NULL);
    (void)session_settings_show(s->settings_session, name, &now, NULL);
    (void)session_settings_show(f->settings_outside, name, &outside, NULL);
    bool is_kept = strcmp(buf_text(&before), buf_text(&now)) != 0;
    int rc = session_setting_set(s, name, buf_text(is_kept ? &now : &outside), true, err);
    buf_done(&before);
    buf_done(&now);
    buf_done(&outside);
    return rc;
}

/* Applies the routine's SET clauses as SET LOCAL does, or with `restores` ends their effect. */
static int set_named(const struct frame *f, bool restores, struct err *err)
{
    struct session *s = f->s;
    const struct routine *r = f->routine;
    const struct cat_function *function = r->object->function;
    int rc = 0;
    if (needs_default_version(r, f->settings_outside))
        rc = session_setting_set(s, "postgresql_version", restores ? "18" : "15", true, err);
    for (uint32_t i = 0; i < function->n_settings && !rc; i++) {
        const char *setting = function->settings[i];
        size_t len = strcspn(setting, "=");
        const char *value = setting + len + (setting[len] != 0);
        struct buf name = {0};
        buf_printf(&name, "%.*s", (int)len, setting);
        if (restores)
            rc = restore_setting(f, buf_text(&name), err);
        else if (strcmp(buf_text(&name), "role") == 0)
            rc = session_role_set(s, value, false, true, err);
        else
            rc = session_setting_set(s, buf_text(&name), value, true, err);
        buf_done(&name);
    }
    return rc;
}

static int enter_settings(struct frame *f, struct err *err)
{
    struct routine *r = f->routine;
    struct session *s = f->s;
    const struct cat_function *function = r->object ? r->object->function : NULL;
    const struct cat_object *owner = function && function->security_definer
                                         ? catalog_view_object(&s->view, r->object->owner)
                                         : NULL;
    if (owner) {
        f->acting_outside = session_act_as(s, owner->oid);
        f->acts_as_owner = true;
    }
    if (!function || !(function->n_settings || needs_default_version(r, s->settings)))
        return 0;
    f->settings_outside = session_settings_ref(s->settings);
    f->session_outside = session_settings_ref(s->settings_session);
    if (s->settings == r->settings_outside) {
        put_settings(s, r->settings_inside);
        return 0;
    }
    int rc = set_named(f, false, err);
    if (rc || sets_role(function)) /* The right to take a role is checked in every call. */
        return rc;
    session_settings_unref(r->settings_outside);
    session_settings_unref(r->settings_inside);
    r->settings_outside = session_settings_ref(f->settings_outside);
    r->settings_inside = session_settings_ref(s->settings);
    return 0;
}

/* Restores the role and the settings that were changed on entry to the routine. Other settings that
 * the body has changed remain in effect. */
static void leave_settings(struct frame *f)
{
    struct routine *r = f->routine;
    struct session *s = f->s;
    if (f->acts_as_owner)
        session_act_as(s, f->acting_outside);
    f->acts_as_owner = false;
    if (!f->settings_outside)
        return;
    bool untouched =
        s->settings == r->settings_inside && f->settings_outside == r->settings_outside;
    if (untouched || set_named(f, true, NULL))
        put_settings(s, f->settings_outside);
    if (sets_role(r->object->function))
        session_role_follow(s);
    session_settings_unref(f->session_outside);
    session_settings_unref(f->settings_outside);
    f->settings_outside = NULL;
}

/* ---- frames ---- */

static struct frame *take_frame(struct session *s, struct routine *r)
{
    struct frame *f = r->idle;
    if (f) {
        r->idle = f->caller;
        r->n_idle--;
        return f;
    }
    struct arena arena;
    arena_init(&arena, &s->routines->account);
    f = arena_new(&arena, struct frame);
    f->arena = arena;
    arena_init(&f->scratch, &s->routines->account);
    f->routine = r;
    f->s = s;
    f->epoch = 1;
    f->slots = arena_array(&f->arena, struct slot, r->pl.n_vars);
    f->sites = arena_array(&f->arena, struct site, r->pl.n_sql + 1);
    return f;
}

static int check_depth(struct task *task, struct session *s, struct err *err)
{
    task_tick(task, 2);
    if (s->routine_depth < ROUTINE_DEPTH_MAX)
        return task_check(task, err) ? err->code : mem_check(&s->routines->account, err);
    err_set(err, ERR_STATEMENT_TOO_COMPLEX, "stack depth limit exceeded");
    return err_hint(err, "Routine calls can be nested at most %d levels deep.", ROUTINE_DEPTH_MAX);
}

int frame_open(struct task *task, struct session *s, struct routine *r, struct frame **out,
               struct err *err)
{
    struct routine_session *all = s->routines;
    if (!all->innermost)
        all->account.limit_bytes = statement_account(s).limit_bytes;
    int rc = check_depth(task, s, err);
    if (rc)
        return rc;
    struct frame *f = take_frame(s, r);
    f->task = task;
    f->caller = all->innermost;
    all->innermost = f;
    s->routine_depth++;
    f->seal_outside = s->sealed_extension;
    if (r->object) /* A DO block belongs to the code around it. */
        s->sealed_extension = r->sealed_extension;
    f->read_seq = 0;
    f->snapshot.read_ts = 0;
    f->may_commit = f->has_context_line = false;
    f->stmt = NULL;
    f->phase = "during function entry";
    f->running = NULL;
    f->flow = FLOW_NEXT;
    f->row_count = 0;
    f->returned = NULL;
    f->pages = NULL;
    if (r->call.returns_set)
        array_begin(&f->set, catalog_type_base(&s->view, r->call.result, NULL));
    rc = enter_settings(f, err);
    if (!rc)
        rc = frame_sync(f, err);
    f->host.host.env.now_us = s->txn.start_us;
    f->host.host.stmt_now_us = (int64_t)(s->statement_us - SQL_EPOCH_US);
    if (!rc && f->typed_key != f->key)
        rc = slots_declare(f, err);
    if (rc) {
        context_add_frame(f, err);
        frame_close(f);
        return rc;
    }
    frame_set_found(f, false);
    *out = f;
    return 0;
}

void frame_close(struct frame *f)
{
    struct routine *r = f->routine;
    struct session *s = f->s;
    leave_settings(f);
    if (r->call.returns_set)
        array_abandon(&f->set);
    mem_release(&s->routines->account, f->set_charged);
    f->set_charged = 0;
    s->routines->innermost = f->caller;
    s->routine_depth--;
    s->sealed_extension = f->seal_outside;
    if (r->n_idle == IDLE_FRAMES_MAX) {
        destroy_frame(f);
        return;
    }
    for (uint32_t i = 0; i < r->pl.n_vars; i++)
        slot_release(f, &f->slots[i], false);
    frame_clear_scratch(f);
    f->caller = r->idle;
    r->idle = f;
    r->n_idle++;
}

struct run {
    struct frame *frame;
    struct err *err;
};

static int run_here(void *arg)
{
    struct run *run = arg;
    return (run->frame->routine->is_native ? native_run : run_body)(run->frame, run->err);
}

int frame_run(struct frame *f, struct err *err)
{
    struct session *s = f->s;
    const struct statement_params *params = s->params;
    /* Hide the parameters of the calling command from the routine's statements. */
    s->params = NULL;
    int rc = stack_call_roomy(LEVEL_STACK_BYTES, run_here, &(struct run){f, err}, err);
    s->params = params;
    if (rc && !f->has_context_line)
        context_add_frame(f, err);
    return rc;
}
