/* handoff_state.c: copies the state of a session between its origin and its proxy.
 *
 * Both nodes run the same build, so structs without pointers are sent as they are.
 *
 *     struct state_head
 *     text        what pg_stat_activity shows as the query
 *     settings    those that RESET restores, those in force, those that a commit keeps, and for an
 *                 open transaction the two with which it began
 *     sequences   see sequence_session_put
 *     statements  for each changed one a byte, its name and its definition, and then a zero byte
 *
 * Settings are the index of an entry of handoff_shared.settings, or a marker and their values.
 */
#include <string.h>

#include "server/builtin/host.h"
#include "server/foreign/foreign_wrapper.h"
#include "server/notify/notify.h"
#include "server/routine/routine.h"
#include "server/sequence/sequence.h"
#include "server/session/transaction_timeout.h"
#include "server/statement/forward_wire.h"
#include "server/statement/handoff.h"
#include "storage/tablet/store.h"

enum { SETTINGS_SHARED = 0xff, SETTINGS_UNSHARED = 0xfe };
enum { UNNAMED_BYTES_MAX = 64 * 1024 };
enum { STATEMENTS_END, STATEMENT_DEFINED, STATEMENT_DROPPED };

struct state_head {
    hlc_time clock;
    struct prng random;
    uint64_t cursor_count;
    int64_t uuid_ticks;
    int64_t start_us;
    uint64_t transaction_us;
    uint64_t timeout_left_ns; /* It is 0 unless transaction_timeout runs and the session moves. */
    uint8_t block, isolation;
    bool is_seeded, is_in_transaction, read_only, deferrable, uncommitted, pipelined;
    bool has_password, has_syntax_error, reported_recovery;
};

struct statement_head {
    uint64_t prepared_us;
    uint32_t type_count;
    size_t text_start, text_len;
    bool empty, plannable, from_sql, settled, promised, has_declared_types, has_source;
};

/* ---- what can be copied ---- */

bool handoff_is_pinned(const struct session *s)
{
    for (size_t i = 0; i < s->portals.entry_count; i++) {
        const struct portal *p = s->portals.entries[i].value;
        if (p && p->hold)
            return true;
    }
    return s->temp.oid || s->temp.catalog || s->advisory || notify_is_listening(s) ||
           s->replication.origin.id || s->replication.slot_changes ||
           custom_settings_bytes(s->settings_session->custom) > SETTING_PORTABLE_BYTES_MAX ||
           foreign_wrapper_pins_session(s);
}

bool handoff_is_heavy(const struct session *s)
{
    return s->unnamed && s->unnamed->whole_len > UNNAMED_BYTES_MAX;
}

bool handoff_is_blank(struct session *s)
{
    const struct session_txn *t = &s->txn;
    if (t->block == TXN_FAILED || t->ran_statement || t->apart || t->kv || t->locks || t->ddl ||
        t->overlay || t->savepoints || t->notify || t->foreign_modes || t->advisory || t->txid)
        return false;
    /* A driver that sends BEGIN with Bind and Execute leaves this portal. */
    const struct portal *unnamed = s->portals.count ? portal_find(s, "") : NULL;
    return s->portals.count == (unnamed && unnamed->state == PORTAL_DONE);
}

void handoff_fail_block(struct session *s)
{
    s->txn.loss = s->txn.block == TXN_FAILED ? TXN_LOSS_REPORTED : TXN_LOSS_UNREPORTED;
    s->txn.block = TXN_FAILED;
}

void handoff_shared_init(struct handoff_shared *shared)
{
    *shared = (struct handoff_shared){0};
    hashmap_init(&shared->prepared);
}

void handoff_shared_done(struct handoff_shared *shared)
{
    for (size_t i = 0; i < HANDOFF_SETTINGS_COUNT; i++)
        session_settings_unref(shared->settings[i]);
    for (size_t i = 0; i < shared->prepared.entry_count; i++)
        if (shared->prepared.entries[i].value)
            prepared_unref(shared->prepared.entries[i].value);
    hashmap_done(&shared->prepared);
}

/* ---- settings ---- */

static void replace_settings(struct session_settings **at, struct session_settings *take_settings)
{
    session_settings_unref(*at);
    *at = take_settings;
}

static void share_settings(struct handoff_shared *shared, struct session_settings *settings)
{
    replace_settings(&shared->settings[shared->next_settings++ % HANDOFF_SETTINGS_COUNT],
                     session_settings_ref(settings));
}

static void put_settings(struct handoff_shared *shared, struct session_settings *settings,
                         enum handoff_copy copy, struct buf *out)
{
    for (size_t i = 0; i < HANDOFF_SETTINGS_COUNT; i++) {
        if (shared->settings[i] == settings) {
            buf_put_u8(out, (uint8_t)i);
            return;
        }
    }
    buf_put_u8(out, copy == HANDOFF_AFTER_COMMIT ? SETTINGS_UNSHARED : SETTINGS_SHARED);
    session_settings_encode(settings, out);
    if (copy != HANDOFF_AFTER_COMMIT)
        share_settings(shared, settings);
}

/* Replaces *at, which stays as it is if the reader turns bad. */
static void take_settings(struct session *s, struct handoff_shared *shared, struct buf_reader *in,
                          struct session_settings **at)
{
    uint8_t index = buf_take_u8(in);
    struct session_settings *settings = NULL;
    if (index >= SETTINGS_UNSHARED)
        settings = session_settings_decode(in, session_zones(s));
    else if (!in->bad && index < HANDOFF_SETTINGS_COUNT && shared->settings[index])
        settings = session_settings_ref(shared->settings[index]);
    in->bad |= !settings;
    if (settings && index == SETTINGS_SHARED)
        share_settings(shared, settings);
    if (settings)
        replace_settings(at, settings);
}

/* ---- prepared statements ---- */

static struct prepared *find_statement(const struct session *s, const char *name)
{
    if (*name)
        return hashmap_get(&s->prepared, name, strlen(name));
    return handoff_is_heavy(s) ? NULL : s->unnamed;
}

static void unshare_statement(struct handoff_shared *shared, const char *name)
{
    struct prepared *old = hashmap_remove(&shared->prepared, name, strlen(name));
    if (old)
        prepared_unref(old);
}

static void share_statement(struct handoff_shared *shared, struct prepared *p)
{
    unshare_statement(shared, p->name);
    hashmap_put(&shared->prepared, p->name, strlen(p->name), prepared_ref(p));
}

static void put_statement(struct handoff_shared *shared, struct prepared *p, enum handoff_copy copy,
                          struct buf *out)
{
    if (!p || hashmap_get(&shared->prepared, p->name, strlen(p->name)) == p)
        return;
    struct statement_head head;
    memset(&head, 0, sizeof head);
    head.prepared_us = p->prepared_us;
    head.type_count = p->n_types;
    head.text_start = p->text ? (size_t)(p->text - p->whole) : 0;
    head.text_len = p->len;
    head.empty = p->empty;
    head.plannable = p->plannable;
    head.from_sql = p->from_sql;
    head.settled = p->settled;
    head.promised = p->promised;
    head.has_declared_types = p->declared_types != NULL;
    head.has_source = p->source != NULL;
    buf_put_u8(out, STATEMENT_DEFINED);
    buf_put_sized(out, p->name, strlen(p->name));
    buf_put(out, &head, sizeof head);
    buf_put_sized(out, p->whole, p->whole_len);
    if (p->source)
        buf_put_sized(out, p->source, strlen(p->source));
    for (uint32_t i = 0; i < p->n_types; i++) {
        buf_put_le32(out, p->types[i]);
        buf_put_le32(out, p->declared_types ? p->declared_types[i] : 0);
    }
    forward_put_shape(out, &p->shape);
    put_settings(shared, p->settings, copy, out);
    if (copy != HANDOFF_AFTER_COMMIT)
        share_statement(shared, p);
}

static void put_statements(struct session *s, struct handoff_shared *shared, enum handoff_copy copy,
                           struct buf *out)
{
    for (size_t i = 0; i < shared->prepared.entry_count; i++) {
        const struct prepared *p = shared->prepared.entries[i].value;
        if (!p || find_statement(s, p->name))
            continue;
        buf_put_u8(out, STATEMENT_DROPPED);
        buf_put_sized(out, p->name, strlen(p->name));
        if (copy != HANDOFF_AFTER_COMMIT)
            unshare_statement(shared, p->name);
    }
    for (size_t i = 0; i < s->prepared.entry_count; i++)
        put_statement(shared, s->prepared.entries[i].value, copy, out);
    put_statement(shared, find_statement(s, ""), copy, out);
    buf_put_u8(out, STATEMENTS_END);
}

static const char *take_text(struct buf_reader *in, struct arena *arena, size_t *len)
{
    const uint8_t *bytes = buf_take_sized(in, len);
    return in->bad ? "" : arena_strndup(arena, (const char *)bytes, *len);
}

/* The statement is parsed and planned when it is first used, like one whose plan was evicted. */
static void take_definition(struct session *s, struct handoff_shared *shared, struct buf_reader *in,
                            struct prepared *p)
{
    struct statement_head head;
    size_t source_len;
    forward_take(in, &head, sizeof head);
    p->whole = take_text(in, &p->arena, &p->whole_len);
    p->source = head.has_source ? take_text(in, &p->arena, &source_len) : NULL;
    in->bad |= head.type_count > buf_reader_left(in) || head.text_start > p->whole_len ||
               head.text_len > p->whole_len - head.text_start;
    if (in->bad)
        return;
    uint32_t *declared_types = arena_array(&p->arena, uint32_t, head.type_count + 1);
    p->types = arena_array(&p->arena, uint32_t, head.type_count + 1);
    for (; p->n_types < head.type_count; p->n_types++) {
        p->types[p->n_types] = buf_take_le32(in);
        declared_types[p->n_types] = buf_take_le32(in);
    }
    p->declared_types = head.has_declared_types ? declared_types : NULL;
    p->prepared_us = head.prepared_us;
    p->text = p->whole + head.text_start;
    p->len = head.text_len;
    p->parsed = p->empty = head.empty;
    p->plannable = head.plannable;
    p->from_sql = head.from_sql;
    p->settled = head.settled;
    p->promised = head.promised;
    forward_take_shape(in, &p->arena, &p->shape);
    take_settings(s, shared, in, &p->settings);
}

static void take_statements(struct session *s, struct handoff_shared *shared, struct buf_reader *in)
{
    for (uint8_t kind; (kind = buf_take_u8(in)) != STATEMENTS_END && !in->bad;) {
        struct prepared *p = prepared_create(s, "");
        size_t len;
        p->name = take_text(in, &p->arena, &len);
        if (kind == STATEMENT_DEFINED)
            take_definition(s, shared, in, p);
        prepared_drop(s, p->name);
        unshare_statement(shared, p->name);
        if (kind != STATEMENT_DEFINED || in->bad) {
            prepared_unref(p);
            continue;
        }
        share_statement(shared, p);
        if (*p->name)
            hashmap_put(&s->prepared, p->name, strlen(p->name), p);
        else
            s->unnamed = p;
    }
}

/* ---- the whole state ---- */

static void put_head(struct session *s, enum handoff_copy copy, struct buf *out)
{
    const struct session_txn *t = &s->txn;
    struct state_head head;
    memset(&head, 0, sizeof head);
    head.clock = hlc_now(store_hlc(s->node->store));
    head.random = s->random;
    head.is_seeded = s->random_seeded;
    head.cursor_count = routine_cursor_count(s);
    head.uuid_ticks = *host_uuid_ticks(s);
    head.is_in_transaction = t->settings && copy != HANDOFF_AFTER_COMMIT;
    head.start_us = t->start_us;
    head.transaction_us = s->transaction_us;
    head.timeout_left_ns = copy == HANDOFF_MOVE ? transaction_timeout_left_ns(s) : 0;
    head.block = t->block;
    head.isolation = t->isolation;
    head.read_only = t->read_only;
    head.deferrable = t->deferrable;
    head.uncommitted = t->uncommitted;
    head.pipelined = t->pipelined;
    head.has_password = s->has_password;
    head.has_syntax_error = s->has_syntax_error;
    head.reported_recovery = s->reported_recovery;
    buf_put(out, &head, sizeof head);
    buf_put_sized(out, s->statement_text, strlen(s->statement_text));
}

void handoff_state_put(struct session *s, struct handoff_shared *shared, enum handoff_copy copy,
                       struct buf *out)
{
    bool is_committed = copy == HANDOFF_AFTER_COMMIT;
    put_head(s, copy, out);
    put_settings(shared, s->settings_start, copy, out);
    put_settings(shared, is_committed ? s->settings_session : s->settings, copy, out);
    put_settings(shared, s->settings_session, copy, out);
    if (s->txn.settings && !is_committed) {
        put_settings(shared, s->txn.settings, copy, out);
        put_settings(shared, s->txn.settings_session, copy, out);
    }
    sequence_session_put(s, copy == HANDOFF_MOVE, out);
    put_statements(s, shared, copy, out);
}

static void take_transaction(struct session *s, struct handoff_shared *shared,
                             const struct state_head *head, struct buf_reader *in)
{
    struct session_txn *t = &s->txn;
    session_settings_unref(t->settings);
    session_settings_unref(t->settings_session);
    arena_reset(&t->arena);
    *t = (struct session_txn){.arena = t->arena};
    s->transaction_us = head->is_in_transaction ? head->transaction_us : 0;
    transaction_timeout_resume(s, head->timeout_left_ns);
    if (!head->is_in_transaction)
        return;
    t->settings = session_settings_ref(s->settings);
    t->settings_session = session_settings_ref(s->settings_session);
    take_settings(s, shared, in, &t->settings);
    take_settings(s, shared, in, &t->settings_session);
    t->portals = s->portal_count;
    t->start_us = head->start_us;
    t->block = head->block;
    t->isolation = head->isolation;
    t->read_only = head->read_only;
    t->deferrable = head->deferrable;
    t->uncommitted = head->uncommitted;
    t->pipelined = head->pipelined;
}

bool handoff_state_take(struct session *s, struct handoff_shared *shared, struct buf_reader *in)
{
    struct state_head head;
    size_t text_len;
    forward_take(in, &head, sizeof head);
    const uint8_t *text = buf_take_sized(in, &text_len);
    if (in->bad || text_len >= sizeof s->statement_text)
        return false;
    memcpy(s->statement_text, text, text_len);
    s->statement_text[text_len] = 0;
    s->has_password = head.has_password;
    s->has_syntax_error = head.has_syntax_error;
    s->reported_recovery = head.reported_recovery;
    (void)!hlc_merge(store_hlc(s->node->store), head.clock);
    s->random = head.random;
    s->random_seeded = head.is_seeded;
    routine_set_cursor_count(s, head.cursor_count);
    *host_uuid_ticks(s) = head.uuid_ticks;
    take_settings(s, shared, in, &s->settings_start);
    take_settings(s, shared, in, &s->settings);
    take_settings(s, shared, in, &s->settings_session);
    s->type_env = s->settings->env;
    take_transaction(s, shared, &head, in);
    sequence_session_take(s, in);
    take_statements(s, shared, in);
    return !in->bad;
}
