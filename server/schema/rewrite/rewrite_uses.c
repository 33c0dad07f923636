/* rewrite_uses.c: follows the new values of a rewrite through types and function bodies. */
#include "server/schema/rewrite/rewrite_uses.h"

#include <string.h>

#include "base/hash.h"
#include "parser/words.h"
#include "planner/catalog/catalog_cast.h"
#include "planner/catalog/catalog_lookup.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/deparse/inherit.h"
#include "planner/catalog/dependency.h"
#include "planner/catalog/routine.h"
#include "planner/catalog/rule_policy.h"
#include "types/func/func.h"
#include "types/stored/stored_text.h"

struct search {
    struct ddl *d;
    struct ddl_oids *uses;
    struct intmap words, calls;  /* These have the hashes of all words, and of the called ones. */
    bool is_volatile;            /* The text at hand is the body of a function that may write. */
    bool has_query;              /* That text has a word that introduces a table. */
    bool is_for_values;          /* The search has not yet come to indexes and constraints. */
    bool has_unbound_body;       /* A body was found whose operators and casts are not known. */
    struct ddl_oids other_reads; /* The relations whose changes do not matter to the copy. */
    uint32_t stable_count, other_count; /* So many of both kinds of relations have been read. */
    const char *refusal;
    struct rewrite_needs *needs;
    size_t read_count, searched_count; /* So many objects and words have been followed. */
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
    static const char *const dynamic[] = {"execute",       "crosstab*", "query_to_xml*",
                                          "table_to_xml*", "ts_stat",   NULL};
    static const char *const readers[] = {"lo_get", "lo_open", NULL};
    struct search *s = arg;
    s->has_query |= strcmp(word, "from") == 0 || strcmp(word, "table") == 0;
    s->needs->uses_sequences |= strcmp(word, "nextval") == 0 || strcmp(word, "setval") == 0;
    s->needs->reads_tables |= is_listed(word, dynamic) || is_listed(word, readers);
    intmap_put(&s->words, hash_word(word), s);
    if (is_called)
        intmap_put(&s->calls, hash_word(word), s);
    if ((s->is_volatile && is_listed(word, commands)) || (is_called && is_listed(word, writers)))
        s->refusal = "the statement calls a function that may write";
    else if (!s->is_volatile && is_listed(word, dynamic))
        s->refusal = "the statement calls a function that runs dynamic SQL";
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
    bool is_plain = object && !object->relation && object->class_oid != CLASS_NAMESPACE;
    add_object(s, is_plain ? object : catalog_type_object(s->d->view, oid));
}

static void add_use(void *search, const struct cat_use *use)
{
    add_oid(search, use->named);
}

static void add_relation(struct search *s, const struct cat_object *object)
{
    const struct cat_object **family;
    if (!object || !object->relation || object->relation->system ||
        !(object->relation->schema || object->relation->view_query))
        return;
    s->needs->reads_tables = true;
    /* A volatile function takes new snapshots in PostgreSQL too. */
    if (s->is_volatile || !s->is_for_values) {
        ddl_oids_add(&s->other_reads, object->oid, s->d->arena);
        return;
    }
    for (uint32_t i = inherit_family(s->d->view, object, s->d->arena, &family); i--;)
        ddl_oids_add(&s->needs->reads, family[i]->oid, s->d->arena);
    if (object->relation->kind == 'v')
        add_object(s, object);
}

static void add_named_relations(void *arg, const char *word, bool is_called)
{
    struct search *s = arg;
    const struct cat_object *object;
    for (uint64_t at = 0; (object = catalog_view_next_called(s->d->view, word, &at));)
        if (strcmp(object->name, word) == 0)
            add_relation(s, object);
}

static void read_text(struct search *s, const char *text, bool is_volatile)
{
    s->is_volatile = is_volatile;
    s->has_query = false;
    words_visit(text ? text : "", s->d->arena, note_word, s);
    for (struct stored_ref ref = stored_text_refs(text); stored_text_next(&ref);) {
        if (ref.kind != STORED_OBJECT)
            continue;
        add_oid(s, ref.oid);
        if (func_info(ref.oid))
            note_word(s, func_info(ref.oid)->name, true);
    }
}

/* Reads the body of a function or the query of a view. */
static void read_queries(struct search *s, const char *text, bool is_volatile)
{
    read_text(s, text, is_volatile);
    if (!s->has_query)
        return;
    words_visit(text, s->d->arena, add_named_relations, s);
    for (struct stored_ref ref = stored_text_refs(text); stored_text_next(&ref);)
        if (ref.kind == STORED_OBJECT)
            add_relation(s, catalog_view_object(s->d->view, ref.oid));
}

/* Reads what a query of the relation runs, which is its definition or its policies. */
static void read_relation(struct search *s, uint32_t oid, bool is_volatile)
{
    const struct cat_relation *r = catalog_view_object(s->d->view, oid)->relation;
    const struct cat_object *part;
    if (r->kind == 'v')
        read_queries(s, r->view_query, is_volatile);
    for (uint64_t at = 0;
         r->row_security && (part = catalog_view_next_attached(s->d->view, oid, &at));)
        if (part->policy)
            read_queries(s, part->policy->using_query, is_volatile);
}

static void read_object(struct search *s, const struct cat_object *object)
{
    if (object->function)
        read_queries(s, object->function->source, object->function->volatility == 'v');
    if (object->function && !object->function->sql_body && !s->has_unbound_body) {
        s->has_unbound_body = true;
        s->searched_count = 0;
    }
    if (!object->relation)
        cat_uses_visit(object, add_use, s);
    for (uint32_t i = 0; object->relation && i < object->relation->n_columns; i++)
        add_oid(s, cat_column_declared(&object->relation->columns[i]));
}

static bool may_be_called(const struct search *s, const struct cat_object *object)
{
    const struct cat_function *f = object->function;
    if (f->kind == 'o')
        return s->has_unbound_body;
    /* A function of a row can be called like a field, without parentheses. */
    const struct cat_object *type =
        f->n_params ? catalog_type_object(s->d->view, f->params[0].type) : NULL;
    return intmap_get(type && type->relation ? &s->words : &s->calls, hash_word(object->name));
}

static void add_named_objects(struct search *s)
{
    const struct cat_object *object;
    for (uint64_t at = 0; (object = catalog_view_next(s->d->view, 0, &at));
         task_tick(s->d->task, 1)) {
        bool is_type = object->type || (object->relation && object->relation->kind == 'c');
        if ((is_type && intmap_get(&s->words, hash_word(object->name))) ||
            (object->function && may_be_called(s, object)))
            add_object(s, object);
        if (object->class_oid == CLASS_CAST && s->has_unbound_body)
            add_oid(s, cat_cast_info(object).func);
    }
}

/* Follows the objects and words that have been found, until no new one turns up. */
static void follow(struct search *s)
{
    for (;;) {
        if (s->read_count < s->uses->count) {
            read_object(s, catalog_view_object(s->d->view, s->uses->items[s->read_count++]));
        } else if (s->stable_count < s->needs->reads.count) {
            read_relation(s, s->needs->reads.items[s->stable_count++], false);
        } else if (s->other_count < s->other_reads.count) {
            read_relation(s, s->other_reads.items[s->other_count++], true);
        } else if (s->searched_count < s->words.count + s->calls.count) {
            s->searched_count = s->words.count + s->calls.count;
            add_named_objects(s);
        } else {
            return;
        }
    }
}

/* Adds what decides how the old rows are read, and how the new ones are checked and indexed. */
static void read_definitions(struct search *s, const struct conversion *c)
{
    const struct cat_relation *from = c->source->relation, *to = c->target->relation;
    for (uint32_t i = 0; i < from->n_columns; i++) {
        add_oid(s, cat_column_declared(&from->columns[i]));
        if (from->columns[i].is_virtual)
            read_text(s, from->columns[i].generated_expr, false);
    }
    for (uint32_t i = 0; i < to->n_constraints; i++)
        read_text(s, to->constraints[i].check_expr, false);
    for (uint32_t i = 0; i < to->n_indexes; i++) {
        read_text(s, to->indexes[i].predicate, false);
        for (uint32_t k = 0; k < to->indexes[i].n_keys; k++)
            read_text(s, to->indexes[i].keys[k].expr, false);
    }
}

void rewrite_uses_find(struct ddl *d, const struct conversion *c, struct ddl_oids *uses,
                       struct rewrite_needs *needs)
{
    const struct cat_relation *to = c->target->relation;
    struct search s = {.d = d, .uses = uses, .is_for_values = true, .needs = needs};
    intmap_init(&s.words);
    intmap_init(&s.calls);
    for (uint32_t i = 0; i < to->n_columns; i++) {
        if (!c->values[i] && i < c->source->relation->n_columns)
            continue;
        add_oid(&s, cat_column_declared(&to->columns[i]));
        read_text(&s, c->values[i], false);
        read_text(&s, to->columns[i].generated_expr, false);
    }
    follow(&s);
    s.is_for_values = false;
    for (uint32_t i = 0; i < to->n_constraints; i++)
        if (conversion_needs_check(c, &to->constraints[i]))
            read_text(&s, to->constraints[i].check_expr, false);
    follow(&s);
    needs->refusal = s.refusal ? s.refusal : needs->refusal;
    read_definitions(&s, c);
    follow(&s);
    intmap_done(&s.words);
    intmap_done(&s.calls);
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

static uint64_t sum_object(const struct cat_object *object)
{
    struct buf bytes = {0};
    describe(object, &bytes);
    uint64_t sum = cat_object_sum(bytes.data, bytes.len);
    buf_done(&bytes);
    return sum;
}

uint64_t rewrite_reads_fingerprint(const struct catalog_view *view, const struct ddl_oids *reads)
{
    uint64_t policy_sum = 0;
    struct buf bytes = {0};
    for (uint32_t i = 0; i < reads->count; i++) {
        const struct cat_object *child, *object = catalog_view_object(view, reads->items[i]);
        if (!object)
            continue;
        const struct cat_relation *r = object->relation;
        describe(object, &bytes);
        buf_printf(&bytes, "%u.%s %llu %s", object->namespace_oid, object->name,
                   (unsigned long long)r->storage, r->view_query ? r->view_query : "");
        for (uint64_t at = 0; (child = inherit_next(view, object, &at));)
            buf_put_le32(&bytes, child->oid);
        buf_printf(&bytes, "%u %d %d", object->owner, r->row_security, r->force_row_security);
        /* The order of the policies can differ between nodes. */
        for (uint64_t at = 0; (child = catalog_view_next_attached(view, object->oid, &at));)
            policy_sum += child->policy ? sum_object(child) : 0;
    }
    uint64_t sum = cat_object_sum((const uint8_t *)buf_text(&bytes), bytes.len);
    buf_done(&bytes);
    return sum + policy_sum;
}
