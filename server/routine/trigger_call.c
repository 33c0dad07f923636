/* trigger_call.c: runs a trigger's function, either immediately or, for a deferred trigger, before
 * the commit.
 *
 * A function has a separate struct routine for each trigger that calls it, so that NEW and OLD keep
 * their shape and the cached plans stay valid.
 */
#include <string.h>

#include "planner/catalog/catalog_cast.h"
#include "planner/catalog/catalog_lookup.h"
#include "server/query/constraint/cascade_order.h"
#include "server/query/constraint/deferred_events.h"
#include "server/query/constraint/foreign.h"
#include "server/query/portal/rule_action.h"
#include "server/routine/routine_int.h"
#include "server/routine/row_xmin.h"
#include "server/routine/trigger_rows.h"
#include "server/session/run_as_owner.h"
#include "server/session/session_role.h"

/* ---- the function ---- */

static int find_routine(struct task *task, struct session *s, uint32_t trigger_oid,
                        const struct cat_object **trigger, struct routine **out, struct err *err)
{
    *trigger = catalog_view_object(&s->view, trigger_oid);
    *out = NULL;
    if (!*trigger) /* A function that the statement called has dropped the trigger. */
        return 0;
    struct arena arena;
    struct routine_column which = {"", trigger_oid, -1};
    struct routine_call call = {(*trigger)->trigger->function, "", TYPE_TRIGGER, .n_columns = 1,
                                .columns = &which};
    arena_init(&arena, NULL);
    struct datum key = routine_call_encode(&call, &arena);
    int rc = routine_get(task, s, &key.u.bytes, out, err);
    arena_done(&arena);
    return rc;
}

static int is_quiet(void *session, struct task *task, uint32_t trigger_oid, bool *quiet,
                    struct err *err)
{
    struct session *s = session;
    const struct cat_object *trigger, *callee;
    struct routine *r;
    int rc = find_routine(task, s, trigger_oid, &trigger, &r, err);
    if (rc || !r)
        return rc;
    *quiet = !r->pl.has_queries && (!r->pl.called || !r->object->function->n_settings);
    for (uint32_t i = 0; *quiet && i < ast_count(r->pl.called); i++)
        *quiet = strcmp(ast_string_at(r->pl.called, i), "set_config") != 0 &&
                 !routine_find(&s->view, 0, ast_string_at(r->pl.called, i), NULL, &callee);
    routine_unref(r);
    return 0;
}

/* Statements that are nested too deeply are assumed to send a notice. */
static bool may_send_notice(const struct pl_stmt *stmt, uint32_t depth)
{
    enum { DEPTH_MAX = 32 };
    for (; stmt; stmt = stmt->next) {
        if (depth > DEPTH_MAX || may_send_notice(stmt->body, depth + 1) ||
            (stmt->kind == PL_RAISE && stmt->level && strcmp(stmt->level, "ERROR") != 0))
            return true;
        for (const struct pl_arm *arm = stmt->arms; arm; arm = arm->next)
            if (may_send_notice(arm->body, depth + 1))
                return true;
    }
    return false;
}

/* A setting counts too, because the statement's source may change it for each row. */
static bool may_depend_on_order(const char *name)
{
    uint32_t first = 0, count = func_find(name, strlen(name), &first);
    for (uint32_t i = 0; i < count; i++)
        if (func_by_name(first + i)->volatility == 'v')
            return true;
    return strcmp(name, "current_setting") == 0;
}

/* Returns whether the body may reach a user-defined function through an operator or a cast. */
static bool may_call_indirectly(const struct catalog_view *view, const struct pl_routine *body)
{
    const struct cat_object *cast = NULL;
    for (uint32_t i = 0; i < ast_count(body->operators); i++)
        if (catalog_view_next_called(view, ast_string_at(body->operators, i), &(uint64_t){0}))
            return true;
    for (uint64_t at = 0; (cast = catalog_view_next(view, CLASS_CAST, &at));)
        if (cat_cast_info(cast).method == 'f')
            return true;
    return false;
}

static int check_purity(void *session, struct task *task, uint32_t trigger_oid, bool *is_pure,
                        struct err *err)
{
    const struct session *s = session;
    const struct cat_object *trigger = NULL;
    struct routine *r = NULL;
    *is_pure = true;
    if (is_quiet(session, task, trigger_oid, is_pure, err) ||
        find_routine(task, session, trigger_oid, &trigger, &r, err))
        return err->code;
    if (!r)
        return 0;
    *is_pure &= !may_send_notice(r->pl.body, 0) && !may_call_indirectly(&s->view, &r->pl);
    for (uint32_t i = 0; *is_pure && i < ast_count(r->pl.called); i++)
        *is_pure = !may_depend_on_order(ast_string_at(r->pl.called, i));
    routine_unref(r);
    return 0;
}

/* ---- trigger variables ---- */

static int put_row(struct frame *f, struct slot *slot, const struct datum *values, struct err *err)
{
    int rc = 0;
    for (uint32_t c = 0; values && c < slot->shape->n && !rc; c++)
        rc = slot_put(f, &slot->fields[c], &values[c], err);
    slot->value.datum.null = !values;
    return rc;
}

static struct datum text_of(const char *text)
{
    return datum_bytes(text, (uint32_t)strlen(text));
}

static struct datum list_arguments(struct frame *f, const struct cat_trigger *t)
{
    struct array_builder args;
    if (!t->n_args)
        return datum_null(PHYS_BYTES);
    array_begin(&args, TYPE_TEXT);
    array_shape(&args, 1, &(int32_t){(int32_t)t->n_args}, &(int32_t){0});
    for (uint32_t i = 0; i < t->n_args; i++) {
        struct datum arg = text_of(t->args[i]);
        array_add(&args, &arg);
    }
    return array_end(&args, &f->scratch);
}

static struct datum describe(struct frame *f, enum pl_trigger_var var,
                             const struct cat_object *trigger, const struct cat_object *table,
                             uint32_t event)
{
    const struct cat_trigger *t = trigger->trigger;
    switch (var) {
    case PL_TG_NAME:
        return text_of(trigger->name);
    case PL_TG_WHEN:
        return text_of(t->type & TRIGGER_BEFORE    ? "BEFORE"
                       : t->type & TRIGGER_INSTEAD ? "INSTEAD OF"
                                                   : "AFTER");
    case PL_TG_LEVEL:
        return text_of(t->type & TRIGGER_ROW ? "ROW" : "STATEMENT");
    case PL_TG_OP:
        return text_of(event == TRIGGER_INSERT   ? "INSERT"
                       : event == TRIGGER_UPDATE ? "UPDATE"
                       : event == TRIGGER_DELETE ? "DELETE"
                                                 : "TRUNCATE");
    case PL_TG_RELID:
        return datum_i64(table->oid);
    case PL_TG_TABLE_SCHEMA: {
        const char *schema = catalog_view_namespace_name(&f->s->view, table->namespace_oid);
        return schema ? text_of(schema) : datum_null(PHYS_BYTES);
    }
    case PL_TG_NARGS:
        return (struct datum){.kind = PHYS_INT32, .dec_scale = -1, .u.i32 = (int32_t)t->n_args};
    case PL_TG_ARGV:
        return list_arguments(f, t);
    default:
        return text_of(table->name);
    }
}

/* Sets the tableoid system column of NEW or OLD. `table_oid` is 0 for a row that has not been
 * stored yet. */
static void set_tableoid(struct slot *slot, bool has_row, uint32_t table_oid)
{
    slot->value = (struct value){datum_i64(table_oid), TYPE_OID, -1};
    slot->value.datum.null = !has_row;
}

static int set_variables(struct frame *f, const struct cat_object *trigger,
                         const struct trigger_call *call, struct err *err)
{
    const struct pl_routine *pl = &f->routine->pl;
    const struct cat_object *table = catalog_view_object(&f->s->view, trigger->parent_oid);
    struct slot *slots = f->slots + pl->first_trigger_var;
    if (bug_if(!table, err))
        return err->code;
    /* NEW and OLD have no row type yet. Either this is the first call with this frame, or a catalog
     * change has reset its variables. */
    if (!slots[PL_TG_NEW].keeps_shape) {
        struct slot *rows[] = {&slots[PL_TG_NEW], &slots[PL_TG_OLD], &f->slots[pl->result_var],
                               NULL};
        for (size_t i = 0; rows[i]; i++) {
            slot_declare_row(f, rows[i], shape_of_table(f, table));
            rows[i]->keeps_shape = true;
        }
    }
    if ((call->old || call->new_row) && call->n_columns != slots[PL_TG_NEW].shape->n)
        return err_set(err, ERR_OBJECT_IN_USE,
                       "table \"%s\" was altered while it had pending trigger events", table->name);
    uint32_t type = trigger->trigger->type;
    set_tableoid(&f->row_tableoids[PL_TG_NEW], call->new_row != NULL,
                 type & (TRIGGER_BEFORE | TRIGGER_INSTEAD) ? 0 : table->oid);
    set_tableoid(&f->row_tableoids[PL_TG_OLD], call->old != NULL,
                 type & TRIGGER_INSTEAD ? 0 : table->oid);
    uint32_t rows_type = array_type_of(cat_object_type(table));
    f->tables[0] =
        (struct transition_table){trigger->trigger->old_table, rows_type, call->old_table,
                                  call->old_rest, ++f->s->routines->table_count};
    f->tables[1] =
        (struct transition_table){trigger->trigger->new_table, rows_type, call->new_table,
                                  call->new_rest, ++f->s->routines->table_count};
    int rc = 0;
    for (uint32_t i = 0; i < PL_TG_COUNT && !rc; i++) {
        if (!pl->vars[pl->first_trigger_var + i].mentioned)
            continue;
        if (i <= PL_TG_OLD) {
            rc = put_row(f, &slots[i], i == PL_TG_NEW ? call->new_row : call->old, err);
            continue;
        }
        struct datum value = describe(f, (enum pl_trigger_var)i, trigger, table, call->event);
        rc = slot_put(f, &slots[i], &value, err);
    }
    return rc || !pl->names_xmin ? rc : row_xmin_set_fields(f, table, type, call, err);
}

static void take_result(struct frame *f, struct trigger_call *call)
{
    const struct slot *result = f->returned ? f->returned : &f->slots[f->routine->pl.result_var];
    call->skips = result->value.datum.null;
    for (uint32_t c = 0; !call->skips && call->new_row && c < call->n_columns; c++) {
        const struct datum *value = &result->fields[c].value.datum;
        struct datum *kept = &call->new_row[c];
        if (value->null || kept->null || value->kind != PHYS_BYTES || kept->kind != PHYS_BYTES ||
            !view_equal(&value->u.bytes, &kept->u.bytes))
            *kept = datum_copy(value, call->arena);
    }
}

static int run_trigger(struct task *task, struct session *s, struct trigger_call *call,
                       struct err *err)
{
    const struct cat_object *trigger;
    struct routine *r;
    struct frame *f;
    int rc = find_routine(task, s, call->trigger_oid, &trigger, &r, err);
    if (rc || !r)
        return rc;
    /* Hold a reference, because the catalog view may be refreshed while the trigger runs. */
    cat_object_ref(trigger);
    rc = frame_open(task, s, r, &f, err);
    if (!rc) {
        bool before = trigger->trigger->type & (TRIGGER_BEFORE | TRIGGER_INSTEAD);
        f->read_seq = r->read_only && before ? call->read_seq : 0;
        /* A STABLE AFTER trigger sees the statement's writes, but also shares its snapshot. */
        const struct portal *statement = s->running;
        if (r->read_only && statement && statement->read.read_seq == call->read_seq &&
            statement->plan->flags & PLAN_CALLS_STABLE)
            f->snapshot = statement->read;
        s->trigger_depth++;
        rc = set_variables(f, trigger, call, err);
        if (!rc)
            rc = frame_run(f, err);
        if (!rc && before && (trigger->trigger->type & TRIGGER_ROW))
            take_result(f, call);
        s->trigger_depth--;
        frame_close(f);
    }
    cat_object_unref(trigger);
    routine_unref(r);
    return rc;
}

/* ---- deferred triggers ---- */

/* A queued trigger event. It fires only if the statement that queued it has not been rolled back.
 */
struct deferred_trigger {
    struct deferred_event event;
    struct trigger_call call;
    uint64_t rows_offset; /* See trigger_rows.h. */
    struct kv_txn_id txn;
};

static bool is_deferred(const struct session *s, const struct cat_object *trigger)
{
    /* A subscription defers all constraints, but means only the keys. */
    return trigger && trigger->trigger->deferrable &&
           (!s->replication.is_applying_rows || trigger->trigger->initially_deferred) &&
           constraint_is_deferred(s, trigger->oid, trigger->trigger->initially_deferred);
}

static bool is_pending(struct session *s, const struct deferred_trigger *e)
{
    return s->txn.kv && kv_txn_id_of(s->txn.kv).number == e->txn.number &&
           !deferred_events_is_void(s, e->call.read_seq);
}

static bool is_event_deferred(struct session *s, const struct deferred_event *event)
{
    const struct deferred_trigger *e = (const struct deferred_trigger *)event;
    return is_deferred(s, catalog_view_object(&s->view, e->call.trigger_oid));
}

static int fire_deferred(struct task *task, struct session *s, struct deferred_event *const *events,
                         uint32_t count, struct err *err)
{
    struct deferred_trigger *e = (struct deferred_trigger *)events[0];
    if (!is_pending(s, e))
        return 0;

    struct trigger_call call = e->call;
    struct arena arena;
    arena_init(&arena, &s->account);
    int rc = trigger_rows_load(task, s, e->rows_offset, &arena, &call, err);
    if (!rc)
        rc = run_trigger(task, s, &call, err);
    arena_done(&arena);
    return rc;
}

static const struct deferred_kind trigger_kind = {1, is_event_deferred, fire_deferred};

static int defer(struct task *task, struct session *s, const struct trigger_call *call,
                 struct err *err)
{
    struct session_txn *t = &s->txn;
    struct deferred_trigger *e = arena_new(&t->arena, struct deferred_trigger);
    if (trigger_rows_save(task, s, call, &e->rows_offset, err))
        return err->code;

    e->call = *call;
    e->call.old_key = view_copy(&t->arena, view_data(&call->old_key), call->old_key.len);
    e->call.old = e->call.new_row = NULL;
    e->txn = kv_txn_id_of(t->kv);
    t->deferred_trigger_count++;
    return deferred_events_add(s, &e->event, &trigger_kind, err);
}

static bool uses_table(const struct portal *p, const struct cat_object *table)
{
    for (uint32_t i = 0; p->plan && i < p->plan->n_depends; i++)
        if (p->plan->depends[i] == table->oid && p->plan->locks[i])
            return true;
    return false;
}

static bool is_in_active_query(const struct session *s, const struct cat_object *table)
{
    for (const struct portal *p = s->running; p; p = p->caller)
        if (uses_table(p, table))
            return true;
    /* Released versions let a table change under an open cursor. */
    for (size_t i = 0; s->view.pg_version >= PG_18 && i < s->portals.entry_count; i++) {
        const struct portal *p = s->portals.entries[i].value;
        if (p && p->is_cursor && !p->hold && p->state != PORTAL_FAILED && uses_table(p, table))
            return true;
    }
    return false;
}

int routine_check_unused(struct session *s, const struct cat_object *table, const char *what,
                         struct err *err)
{
    if (is_in_active_query(s, table))
        return err_set(
            err, ERR_OBJECT_IN_USE,
            "cannot %s \"%s\" because it is being used by active queries in this session", what,
            table->name);
    for (const struct deferred_event *next = deferred_events_first(s); next; next = next->next) {
        if (next->kind != &trigger_kind)
            continue;
        const struct deferred_trigger *e = (const struct deferred_trigger *)next;
        const struct cat_object *trigger = catalog_view_object(&s->view, e->call.trigger_oid);
        if (trigger && trigger->parent_oid == table->oid && is_pending(s, e))
            return err_set(err, ERR_OBJECT_IN_USE,
                           "cannot %s \"%s\" because it has pending trigger events", what,
                           table->name);
    }
    return 0;
}

/* ---- entry points ---- */

static int run_or_defer(struct task *task, struct session *s, struct trigger_call *call,
                        struct err *err)
{
    if (is_deferred(s, catalog_view_object(&s->view, call->trigger_oid)))
        return defer(task, s, call, err);
    /* A foreign key action reads the latest row versions, but the statements of the triggers that
     * it fires must use the normal snapshot. */
    bool reads_latest = s->txn.reads_latest;
    s->txn.reads_latest = false;
    int rc = run_trigger(task, s, call, err);
    s->txn.reads_latest = reads_latest;
    return rc;
}

/* A referential action writes as the table's owner, but its AFTER triggers fire when it has
 * ended. */
static int fire(void *session, struct task *task, struct trigger_call *call, struct err *err)
{
    struct session *s = session;
    const struct cat_object *trigger =
        call->is_of_action ? catalog_view_object(&s->view, call->trigger_oid) : NULL;
    const struct cat_object *table =
        trigger ? catalog_view_object(&s->view, trigger->parent_oid) : NULL;
    uint32_t role = table ? deferred_events_choose_role(s, table->owner) : s->role_oid;
    if (!table || role == s->role_oid)
        return run_or_defer(task, s, call, err);
    struct session_settings *outside = session_settings_ref(s->settings);
    run_as_owner_guard_path(s, role, table->namespace_oid);
    uint32_t acting = session_act_as(s, role);
    int rc = run_or_defer(task, s, call, err);
    session_act_as(s, acting);
    struct err later;
    int restored =
        run_as_owner_set_path(s, session_settings_search_path(outside), rc ? &later : err);
    session_settings_unref(outside);
    rc = rc ? rc : restored;
    return rc ? rc : session_view_refresh(task, s, err);
}

int routine_call_event_trigger(struct task *task, struct session *s, uint32_t function_oid,
                               const char *event, const char *tag, struct err *err)
{
    struct arena arena;
    struct routine *r;
    struct frame *f;
    struct routine_call call = {function_oid, "", .result = TYPE_VOID};
    arena_init(&arena, NULL);
    struct datum key = routine_call_encode(&call, &arena);
    int rc = routine_get(task, s, &key.u.bytes, &r, err);
    arena_done(&arena);
    if (rc)
        return rc;
    rc = frame_open(task, s, r, &f, err);
    if (!rc) {
        struct slot *slots = f->slots + r->pl.first_trigger_var;
        struct datum values[] = {text_of(event), text_of(tag)};
        if (slot_put(f, &slots[0], &values[0], err) || slot_put(f, &slots[1], &values[1], err) ||
            frame_run(f, err))
            rc = err->code;
        frame_close(f);
    }
    routine_unref(r);
    return rc;
}

void routine_session_init(struct session *s)
{
    s->triggers = (struct trigger_host){.ctx = s,
                                        .fire = fire,
                                        .is_quiet = is_quiet,
                                        .is_pure = check_purity,
                                        .run_step = statement_run_step,
                                        .is_order_free = cascade_is_order_free,
                                        .hide_detail = foreign_hide_detail};
}
