/* large_object.c: large object descriptors, privilege checks and audit records. */
#include "server/large_object/large_object.h"

#include <stdckdint.h>
#include <stdio.h>
#include <string.h>

#include "base/runtime/stack.h"
#include "planner/catalog/privilege/acl.h"
#include "server/large_object/large_store.h"
#include "server/query/portal/portal.h"
#include "server/schema/common/ddl.h"
#include "server/session/audit.h"
#include "server/session/session_retry.h"
#include "server/session/session_role.h"
#include "storage/kv_savepoint.h"

enum { MODE_WRITE = 0x20000, MODE_READ = 0x40000 };
enum { FROM_START, FROM_HERE, FROM_END };

struct large_descriptor {
    uint32_t oid;   /* 0 if the descriptor is closed. */
    uint32_t owner; /* The object's owner when access was last checked. */
    bool writes;
    int64_t at;
    struct kv_read snapshot; /* What the descriptor reads, unless it is open for writing. */
    uint32_t seq;            /* The transaction's sequence number when it was opened. */
    uint64_t created_at;     /* The value of session.retry_clock then. */
};

struct large_descriptors {
    uint32_t n, capacity;
    uint32_t free_from; /* All descriptors below this index are open. */
    struct large_descriptor *items;
};

struct call {
    struct large_object object;
    enum host_func func;
    const struct datum *args;
    struct arena *arena;
    struct datum *out;
    struct err *err;
    const struct kv_read *caller; /* The snapshot of the calling statement, or NULL. */
    struct kv_read snapshot;
};

static int64_t int_arg(const struct call *c, uint32_t i)
{
    return c->args[i].kind == PHYS_INT32 ? c->args[i].u.i32 : c->args[i].u.i64;
}

static int answer(struct call *c, int64_t value)
{
    if (c->out->kind == PHYS_INT64) {
        c->out->u.i64 = value;
        return 0;
    }
    c->out->u.i32 = (int32_t)value;
    return value <= INT32_MAX ? 0
                              : err_set(c->err, ERR_NUMERIC_VALUE_OUT_OF_RANGE,
                                        "position out of range for large object %u", c->object.oid);
}

static int check_may_write(const struct session *s, struct err *err)
{
    return s->txn.read_only ? err_set(err, ERR_READ_ONLY_SQL_TRANSACTION,
                                      "cannot change a large object in a read-only transaction")
                            : 0;
}

/* The privileges that PostgreSQL requires for each kind of access. OWNS means that only the owner
 * is allowed. */
enum { OWNS = 0, READS = ACL_SELECT, WRITES = ACL_SELECT | ACL_UPDATE };

static bool is_allowed(const struct large_object *o, uint32_t owner, uint32_t needs)
{
    struct acl_subject subject;
    acl_subject_large(&o->s->view, o->oid, owner, &subject);
    if (needs == OWNS || !subject.lists)
        return session_acts_as(o->s, owner);
    return (acl_rights(&o->s->view, o->s->role_oid, &subject) & needs) == needs;
}

/* Checks that the object exists and that the session has the privileges in `needs`. With `writes`,
 * it also locks the object. On entry *owner is the owner for which access was granted earlier, or
 * 0, and the privileges are not checked again if that is unchanged. On return *owner is the current
 * owner. */
static int use_object_of(const struct large_object *o, bool writes, uint32_t needs, uint32_t *owner,
                         struct err *err)
{
    uint32_t now;
    if ((writes && check_may_write(o->s, err)) || large_store_find(o, writes, &now, err) ||
        session_require(o->s, now == *owner || is_allowed(o, now, needs), err,
                        needs == OWNS ? "must be owner of large object %u"
                                      : "permission denied for large object %u",
                        o->oid))
        return err->code;
    *owner = now;
    return 0;
}

static int change_object(const struct large_object *o, uint32_t needs, struct err *err)
{
    return use_object_of(o, true, needs, &(uint32_t){0}, err);
}

static struct ast_list *list_object(struct call *c)
{
    struct ast_a_const *number = ast_new(c->arena, a_const);
    number->kind = AST_CONST_INT;
    number->ival = c->object.oid;
    return ast_list_add(c->arena, NULL, number);
}

/* Gives a new object its owner's default privileges, if there are any. */
static int grant_defaults(struct call *c)
{
    char name[ACL_NAME_BYTES];
    struct command_result result = {0};
    acl_default_name(c->object.s->role_oid, ACL_OF_LARGE_OBJECT, name);
    if (!catalog_view_named(&c->object.s->view, CLASS_DEFAULT_ACL, 0, name))
        return 0;
    struct ast_grant_stmt *grant = ast_new(c->arena, grant_stmt);
    grant->is_grant = true;
    grant->target = AST_GRANT_DEFAULTS;
    grant->kind = AST_OBJ_LARGE_OBJECT;
    grant->objects = list_object(c);
    return ddl_run(c->object.task, c->object.s, &grant->node, NULL, &result, c->err);
}

/* Drops the catalog entry that holds the object's privileges and comment, if there is one
 * (schema/privilege/ddl_large_object.h). */
static int drop_holder(struct call *c)
{
    struct acl_subject subject;
    struct command_result result = {0};
    acl_subject_large(&c->object.s->view, c->object.oid, 0, &subject);
    if (!subject.lists)
        return 0;
    struct ast_drop_stmt *drop = ast_new(c->arena, drop_stmt);
    drop->kind = AST_OBJ_LARGE_OBJECT;
    drop->objects = list_object(c);
    return ddl_run(c->object.task, c->object.s, &drop->node, NULL, &result, c->err);
}

static int read_bytes(struct call *c, int64_t at, int64_t len)
{
    struct buf bytes = {.task = c->object.task};
    int rc = large_store_read(&c->object, at, len, &bytes, c->err);
    if (!rc) {
        uint8_t *copy = arena_alloc(c->arena, bytes.len + 1);
        task_copy(c->object.task, copy, buf_text(&bytes), bytes.len);
        c->out->u.bytes = view_of(copy, (uint32_t)bytes.len);
    }
    buf_done(&bytes);
    return rc;
}

static int check_place(int64_t at, const char *what, struct err *err)
{
    if (at >= 0 && at <= LARGE_BYTES_MAX)
        return 0;
    return err_set(err, ERR_INVALID_PARAMETER_VALUE, "invalid large object %s: %lld", what,
                   (long long)at);
}

static int write_bytes(struct call *c, int64_t at, const struct bytes_view *bytes)
{
    if (check_place(at, "seek target", c->err) ||
        check_place(at + bytes->len, "write request size", c->err))
        return c->err->code;
    return large_store_write(&c->object, at, bytes, c->err);
}

/* Makes all reads of this call use one snapshot. That is the snapshot of the calling query, which
 * has found the OID, with the transaction's own writes up to now. A statement that writes or locks
 * can meet newer rows than its snapshot has, so its calls take a new one. */
static void fix_snapshot(struct call *c)
{
    enum { SHARES = PLAN_CALLS_STABLE | PLAN_READ_ONLY };
    const struct portal *query = c->object.s->running;
    if (query && query->host.read == c->caller && (query->plan->flags & SHARES) == SHARES)
        c->snapshot = query->read;
    c->snapshot.read_seq = 0;
    c->object.snapshot = &c->snapshot;
}

/* ---- by descriptor ---- */

static uint32_t find_free(struct session *s)
{
    if (!s->txn.large)
        s->txn.large = arena_new(&s->txn.arena, struct large_descriptors);
    struct large_descriptors *all = s->txn.large;
    while (all->free_from < all->n && all->items[all->free_from].oid)
        all->free_from++;
    if (all->free_from == all->capacity) {
        all->capacity = all->capacity ? all->capacity * 2 : 8;
        struct large_descriptor *more =
            arena_array(&s->txn.arena, struct large_descriptor, all->capacity);
        if (all->n)
            memcpy(more, all->items, all->n * sizeof *more);
        all->items = more;
    }
    all->n += all->free_from == all->n;
    return all->free_from;
}

static void close_descriptor(struct large_descriptors *all, uint32_t i)
{
    all->items[i].oid = 0;
    all->free_from = i < all->free_from ? i : all->free_from;
}

void large_object_roll_back(struct session *s, uint32_t seq)
{
    struct large_descriptors *all = s->txn.large;
    for (uint32_t i = 0; all && i < all->n; i++)
        if (all->items[i].seq >= seq)
            close_descriptor(all, i);
}

static int open_object(struct call *c)
{
    struct session *s = c->object.s;
    int32_t mode = c->args[1].u.i32;
    uint32_t owner = 0;
    if (!(mode & (MODE_READ | MODE_WRITE)))
        return err_set(c->err, ERR_INVALID_PARAMETER_VALUE,
                       "invalid flags for opening a large object: %d", mode);
    if (!(mode & MODE_WRITE))
        fix_snapshot(c);
    /* Do not lock the object yet. Drivers open objects for reading and writing regardless of what
     * they intend, so only an actual change takes the lock. */
    if (use_object_of(&c->object, false, mode & MODE_WRITE ? WRITES : READS, &owner, c->err))
        return c->err->code;
    /* Reading the size locks the pages against a rewrite, which would void the snapshot. */
    if (c->object.snapshot && large_store_size(&c->object, &(int64_t){0}, c->err))
        return c->err->code;

    uint32_t i = find_free(s);
    s->txn.large->items[i] = (struct large_descriptor){.oid = c->object.oid,
                                                       .owner = owner,
                                                       .writes = mode & MODE_WRITE,
                                                       .snapshot = c->snapshot,
                                                       .seq = kv_txn_seq(session_kv(s)),
                                                       .created_at = s->retry_clock};
    return answer(c, i);
}

/* Checks after a read that the object still exists and is still accessible. Otherwise a deleted
 * object would look short, and a reused OID would expose another role's object. A snapshot rules
 * out both. */
static int check_still_there(struct call *c, struct large_descriptor *d)
{
    return d->writes ? use_object_of(&c->object, false, WRITES, &d->owner, c->err) : 0;
}

static int seek(struct call *c, struct large_descriptor *d)
{
    int32_t whence = c->args[2].u.i32;
    int64_t at = whence == FROM_HERE ? d->at : 0;
    if (whence < FROM_START || whence > FROM_END)
        return err_set(c->err, ERR_INVALID_PARAMETER_VALUE, "invalid whence setting: %d", whence);
    if (whence == FROM_END &&
        (large_store_size(&c->object, &at, c->err) || check_still_there(c, d)))
        return c->err->code;
    if (ckd_add(&at, at, int_arg(c, 1)))
        at = INT64_MAX;
    if (check_place(at, "seek target", c->err))
        return c->err->code;
    d->at = at;
    return answer(c, at);
}

static int change(struct call *c, struct large_descriptor *d)
{
    if (!d->writes)
        return err_set(c->err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                       "large object descriptor %d was not opened for writing", c->args[0].u.i32);
    if (use_object_of(&c->object, true, WRITES, &d->owner, c->err))
        return c->err->code;
    if (c->func != HOST_LOWRITE)
        return check_place(int_arg(c, 1), "truncation target", c->err) ||
                       large_store_truncate(&c->object, int_arg(c, 1), c->err)
                   ? c->err->code
                   : answer(c, 0);
    if (write_bytes(c, d->at, &c->args[1].u.bytes))
        return c->err->code;
    d->at += c->args[1].u.bytes.len;
    return answer(c, c->args[1].u.bytes.len);
}

static int call_descriptor(struct call *c)
{
    struct session *s = c->object.s;
    uint32_t i = (uint32_t)c->args[0].u.i32;
    if (!s->txn.large || i >= s->txn.large->n || !s->txn.large->items[i].oid)
        return err_set(c->err, ERR_UNDEFINED_OBJECT, "invalid large-object descriptor: %d",
                       c->args[0].u.i32);
    struct large_descriptor *d = &s->txn.large->items[i];
    c->object.oid = d->oid;
    c->object.snapshot = d->writes ? NULL : &d->snapshot;
    session_bar_retries_after(s, d->created_at);
    switch (c->func) {
    case HOST_LO_CLOSE:
        close_descriptor(s->txn.large, i);
        return answer(c, 0);
    case HOST_LO_TELL:
    case HOST_LO_TELL64:
        return answer(c, d->at);
    case HOST_LO_LSEEK:
    case HOST_LO_LSEEK64:
        return seek(c, d);
    case HOST_LOREAD:
        if (read_bytes(c, d->at, c->args[1].u.i32) || check_still_there(c, d))
            return c->err->code;
        d->at += c->out->u.bytes.len;
        return 0;
    default:
        return change(c, d);
    }
}

/* ---- by OID ---- */

static int create_object(struct call *c)
{
    if (check_may_write(c->object.s, c->err) || large_store_create(&c->object, c->err) ||
        /* Remove privileges left by an earlier object with this OID that was deleted while a GRANT
         * on it was being published. */
        drop_holder(c) || grant_defaults(c) ||
        (c->func == HOST_LO_FROM_BYTEA && write_bytes(c, 0, &c->args[1].u.bytes)))
        return c->err->code;
    return answer(c, c->object.oid);
}

static int unlink_object(struct call *c)
{
    struct large_descriptors *all = c->object.s->txn.large;
    if (change_object(&c->object, OWNS, c->err) || large_store_remove(&c->object, c->err) ||
        drop_holder(c))
        return c->err->code;
    for (uint32_t i = 0; all && i < all->n; i++, task_tick(c->object.task, 1)) {
        if (all->items[i].oid != c->object.oid)
            continue;
        session_bar_retries_after(c->object.s, all->items[i].created_at);
        close_descriptor(all, i);
    }
    return answer(c, 1);
}

static int get_bytes(struct call *c)
{
    uint32_t owner = 0;
    bool is_part = c->func == HOST_LO_GET_PART;
    int64_t at = is_part ? int_arg(c, 1) : 0, len = is_part ? int_arg(c, 2) : TYPE_BYTES_MAX;
    if (len < 0)
        return err_set(c->err, ERR_INVALID_PARAMETER_VALUE, "requested length cannot be negative");

    fix_snapshot(c);
    if (use_object_of(&c->object, false, READS, &owner, c->err) ||
        check_place(at, "seek target", c->err))
        return c->err->code;
    return read_bytes(c, at, len);
}

static int run_call(void *arg)
{
    struct call *c = arg;
    uint32_t owner;
    c->object.oid = c->args[0].kind == PHYS_INT64 ? (uint32_t)c->args[0].u.i64 : 0;
    switch (c->func) {
    case HOST_LO_CREAT:
    case HOST_LO_CREATE:
    case HOST_LO_FROM_BYTEA:
        return create_object(c);
    case HOST_LO_OPEN:
        return open_object(c);
    case HOST_LO_UNLINK:
        return unlink_object(c);
    case HOST_PG_IDENTIFY_OBJECT:
        return large_store_find(&c->object, false, &(uint32_t){0}, c->err);
    case HOST_HAS_LARGEOBJECT_PRIVILEGE: /* The caller needs the owner. */
        return large_store_find(&c->object, false, &owner, c->err) ? c->err->code
                                                                   : answer(c, owner);
    case HOST_LO_GET:
    case HOST_LO_GET_PART:
        return get_bytes(c);
    case HOST_LO_PUT:
        c->out->u.bytes = view_of("", 0); /* lo_put returns void. */
        return change_object(&c->object, WRITES, c->err)
                   ? c->err->code
                   : write_bytes(c, int_arg(c, 1), &c->args[2].u.bytes);
    default:
        return call_descriptor(c);
    }
}

/* Writes the audit record for a large object function. Reads and writes through a descriptor get no
 * record, because that of lo_open covers them. */
static void audit_call(const struct call *c, int rc)
{
    static const struct {
        enum host_func func;
        const char *command;
        uint8_t class;
    } audited[] = {
        {HOST_LO_CREAT, "lo_creat", AUDIT_WRITE},
        {HOST_LO_CREATE, "lo_create", AUDIT_WRITE},
        {HOST_LO_FROM_BYTEA, "lo_from_bytea", AUDIT_WRITE},
        {HOST_LO_UNLINK, "lo_unlink", AUDIT_WRITE},
        {HOST_LO_PUT, "lo_put", AUDIT_WRITE},
        {HOST_LO_GET, "lo_get", AUDIT_READ},
        {HOST_LO_GET_PART, "lo_get", AUDIT_READ},
        {HOST_LO_OPEN, "lo_open", AUDIT_READ},
    };
    struct session *s = c->object.s;
    for (size_t i = 0; i < sizeof audited / sizeof *audited; i++) {
        if (audited[i].func != c->func)
            continue;
        char name[32];
        const char *text = s->query ? s->query : "";
        struct audit_statement line = {.class = audited[i].class,
                                       .command = audited[i].command,
                                       .text = text,
                                       .len = strlen(text),
                                       .object_name = name,
                                       .failure = rc ? c->err : NULL};
        /* A descriptor that is open for writing can also read, so the call is logged if either
         * class is audited. */
        if (c->func == HOST_LO_OPEN && (c->args[1].u.i32 & MODE_WRITE))
            line.class = s->who.audited & AUDIT_WRITE ? AUDIT_WRITE : AUDIT_READ;
        snprintf(name, sizeof name, "large object %u", c->object.oid);
        audit_statement(s, &line);
    }
}

int large_object_call(struct task *task, struct session *s, const struct kv_read *caller,
                      enum host_func func, const struct datum *args, struct arena *arena,
                      struct datum *out, struct err *err)
{
    struct call c = {{task, s, 0}, func, args, arena, out, err, caller};
    int rc = stack_call_roomy(STACK_SEGMENT_BYTES / 2, run_call, &c, err);
    if (s->who.audited & (AUDIT_READ | AUDIT_WRITE))
        audit_call(&c, rc);
    return rc;
}

int large_object_set_owner(struct task *task, struct session *s, uint32_t oid, uint32_t owner,
                           struct err *err)
{
    struct large_object o = {task, s, oid};
    return change_object(&o, OWNS, err) ? err->code : large_store_set_owner(&o, owner, err);
}
