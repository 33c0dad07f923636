/* rewrite_uses.c: follows the new values of a rewrite through types and function bodies. */
#include "server/sql/ddl/rewrite/rewrite_uses.h"

#include <string.h>

#include "base/hash.h"
#include "parser/words.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/dependency.h"
#include "planner/catalog/routine.h"
#include "types/func/func.h"
#include "types/stored/stored_text.h"

struct search {
    struct ddl *d;
    struct ddl_oids *uses;
    struct intmap words, calls; /* These have the hashes of all words, and of the called ones. */
    bool is_volatile;           /* The text at hand is the body of a function that may write. */
    const char *refusal;
};

/* ---- words ---- */

static uint64_t hash_word(const char *word)
{
    return hash_bytes(word, strlen(word), 0);
}

/* An item that ends with an asterisk is a prefix. */
static bool is_listed(const char *word, const char *const *list)
{
    for (; *list; list++)
        if ((strchr(*list, '*') ? strncmp(word, *list, strlen(*list) - 1) : strcmp(word, *list)) ==
            0)
            return true;
    return false;
}

static void note_word(void *arg, const char *word, bool is_called)
{
    static const char *const commands[] = {"alter",    "create", "delete", "drop",
                                           "execute",  "insert", "merge",  "notify",
                                           "truncate", "update", NULL};
    static const char *const writers[] = {"lo_creat*", "lo_from_bytea", "lo_put",    "lo_truncate*",
                                          "lo_unlink", "lowrite",       "pg_notify", NULL};
    static const char *const of_session[] = {"current_query",
                                             "currval",
                                             "inet_client_*",
                                             "inet_server_*",
                                             "lastval",
                                             "pg_advisory_*",
                                             "pg_backend_pid",
                                             "pg_current_snapshot",
                                             "pg_current_xact_id*",
                                             "pg_try_advisory_*",
                                             "set_config",
                                             "setseed",
                                             "txid_current*",
                                             NULL};
    struct search *s = arg;
    intmap_put(&s->words, hash_word(word), s);
    if (is_called)
        intmap_put(&s->calls, hash_word(word), s);
    if ((s->is_volatile && is_listed(word, commands)) || (is_called && is_listed(word, writers)))
        s->refusal = "the statement calls a function that may write";
    else if (is_called && (is_listed(word, of_session) ||
                           (s->d->s->random_seeded && strcmp(word, "random") == 0)))
        s->refusal = arena_printf(s->d->arena, "%s() depends on the session", word);
    else if (s->d->s->session_role_oid != s->d->s->role_oid && strcmp(word, "session_user") == 0)
        s->refusal = "session_user depends on the session"; /* A job stores only one role. */
    task_tick(s->d->task, 5);
}

/* ---- objects ---- */

static void add_object(struct search *s, const struct cat_object *object)
{
    if (object)
        ddl_oids_add(s->uses, object->oid, s->d->arena);
}

static void add_oid(struct search *s, uint32_t oid)
{
    const struct cat_object *object = catalog_view_object(s->d->view, oid);
    add_object(s, object && object->function ? object : catalog_type_object(s->d->view, oid));
}

static void add_use(void *search, const struct cat_use *use)
{
    add_oid(search, use->named);
}

static void read_text(struct search *s, const char *text, bool is_volatile)
{
    s->is_volatile = is_volatile;
    words_visit(text ? text : "", s->d->arena, note_word, s);
    for (struct stored_ref ref = stored_text_refs(text); stored_text_next(&ref);) {
        if (ref.kind != STORED_OBJECT)
            continue;
        add_oid(s, ref.oid);
        if (func_info(ref.oid))
            note_word(s, func_info(ref.oid)->name, true);
    }
}

static void read_object(struct search *s, const struct cat_object *object)
{
    if (object->function)
        read_text(s, object->function->source, object->function->volatility == 'v');
    if (!object->relation)
        cat_uses_visit(object, add_use, s);
    for (uint32_t i = 0; object->relation && i < object->relation->n_columns; i++)
        add_oid(s, cat_column_declared(&object->relation->columns[i]));
}

static void add_named_objects(struct search *s)
{
    const struct cat_object *object;
    for (uint64_t at = 0; (object = catalog_view_next(s->d->view, 0, &at));
         task_tick(s->d->task, 1)) {
        bool is_type = object->type || (object->relation && object->relation->kind == 'c');
        if ((is_type || object->function) &&
            intmap_get(is_type ? &s->words : &s->calls, hash_word(object->name)))
            add_object(s, object);
    }
}

const char *rewrite_uses_find(struct ddl *d, const struct conversion *c, struct ddl_oids *uses)
{
    const struct cat_relation *to = c->target->relation;
    struct search s = {.d = d, .uses = uses};
    intmap_init(&s.words);
    intmap_init(&s.calls);
    for (uint32_t i = 0; i < to->n_columns; i++) {
        if (!c->values[i] && i < c->source->relation->n_columns)
            continue;
        add_oid(&s, cat_column_declared(&to->columns[i]));
        read_text(&s, c->values[i], false);
        read_text(&s, to->columns[i].generated_expr, false);
    }
    for (size_t read = 0, searched = 0;
         read < uses->count || searched < s.words.count + s.calls.count;) {
        if (read < uses->count) {
            read_object(&s, catalog_view_object(d->view, uses->items[read++]));
        } else {
            searched = s.words.count + s.calls.count;
            add_named_objects(&s);
        }
    }
    intmap_done(&s.words);
    intmap_done(&s.calls);
    return s.refusal;
}

/* ---- changes ---- */

static void describe(const struct cat_object *object, struct buf *out)
{
    struct cat_object lean = *object;
    lean.comment = NULL;
    lean.n_acls = lean.n_column_comments = 0;
    if (!object->relation)
        cat_object_encode(&lean, out);
    for (uint32_t i = 0; object->relation && i < object->relation->n_columns; i++) {
        const struct cat_column *c = &object->relation->columns[i];
        buf_printf(out, "%u %d %u %d %s;", cat_column_declared(c), c->typmod, c->collation,
                   c->dropped, c->name);
    }
}

uint64_t rewrite_uses_fingerprint(const struct catalog *catalog, const struct ddl_oids *uses)
{
    struct buf bytes = {0};
    for (uint32_t i = 0; i < uses->count; i++) {
        const struct cat_object *object = catalog_find(catalog, uses->items[i]);
        if (object)
            describe(object, &bytes);
    }
    uint64_t sum = cat_object_sum((const uint8_t *)buf_text(&bytes), bytes.len);
    buf_done(&bytes);
    return sum;
}
