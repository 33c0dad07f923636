#include "planner/catalog/catalog.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/mem_budget.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_index.h"
#include "planner/catalog/catalog_lookup.h"
#include "planner/catalog/catalog_reads.h"
#include "planner/catalog/role_predefined.h"
#include "planner/catalog/system_layout.h"
#include "planner/catalog/system_table.h"
#include "types/stored/stored_text.h"

/* ---- objects ---- */

struct cat_object *cat_object_create(uint32_t class_oid, uint32_t oid, uint32_t db_oid,
                                     const char *name)
{
    struct arena first;
    arena_init(&first, mem_budget_for_arena(BUDGET_DEFINITIONS));
    struct cat_object *obj = arena_new(&first, struct cat_object);
    obj->arena = arena_new(&first, struct arena);
    obj->class_oid = class_oid;
    obj->oid = oid;
    obj->db_oid = db_oid;
    obj->name = arena_strdup(&first, name);
    obj->refs = 1;
    *obj->arena = first;
    return obj;
}

struct cat_object *cat_object_ref(const struct cat_object *obj)
{
    struct cat_object *o = (struct cat_object *)obj;
    __atomic_add_fetch(&o->refs, 1, __ATOMIC_RELAXED);
    return o;
}

void cat_object_unref(const struct cat_object *obj)
{
    struct cat_object *o = (struct cat_object *)obj;
    if (!o || __atomic_sub_fetch(&o->refs, 1, __ATOMIC_ACQ_REL) > 0)
        return;
    struct arena last = *o->arena;
    arena_done(&last);
}

/* ---- versions ---- */

struct catalog {
    hlc_time version;
    hlc_time changed_at;
    int32_t refs; /* atomic */
    struct trie index;
    struct catalog_memo *memos; /* atomic; only ever pushed to */
    /* The remaining fields are NULL except in a result of catalog_recording_begin. */
    struct catalog *original; /* A reference to the recorded version, which holds the memos. */
    struct catalog_recorder *recorder;
};

struct catalog *catalog_create(hlc_time version)
{
    struct catalog *c = mem_zalloc(1, sizeof *c);
    c->version = c->changed_at = version;
    c->refs = 1;
    catalog_index_init(&c->index);
    return c;
}

struct catalog *catalog_ref(struct catalog *c)
{
    __atomic_add_fetch(&c->refs, 1, __ATOMIC_RELAXED);
    return c;
}

void catalog_unref(struct catalog *c)
{
    if (!c || __atomic_sub_fetch(&c->refs, 1, __ATOMIC_ACQ_REL) > 0)
        return;
    while (c->memos) {
        struct arena arena = c->memos->arena;
        c->memos = c->memos->next;
        arena_done(&arena);
    }
    trie_done(&c->index);
    catalog_unref(c->original);
    free(c);
}

const void *catalog_memo_find(struct catalog *c, uint32_t oid)
{
    const struct catalog *holder = c->original ? c->original : c;
    const struct catalog_memo *memo = __atomic_load_n(&holder->memos, __ATOMIC_ACQUIRE);
    while (memo && memo->oid != oid)
        memo = memo->next;
    if (memo && c->recorder) {
        struct catalog_key dependants = catalog_key_of(CATALOG_BY_USED, oid);
        catalog_recorder_note_all(c->recorder, &dependants, memo->dependants_hash);
        (void)catalog_find(c, oid);
    }
    return memo ? memo->value : NULL;
}

void catalog_memo_add(struct catalog *c, struct catalog_memo *take_memo)
{
    struct catalog_key dependants = catalog_key_of(CATALOG_BY_USED, take_memo->oid);
    take_memo->dependants_hash = catalog_reads_hash_all(&c->index, &dependants);
    c = c->original ? c->original : c;
    take_memo->next = __atomic_load_n(&c->memos, __ATOMIC_RELAXED);
    while (!__atomic_compare_exchange_n(&c->memos, &take_memo->next, take_memo, true,
                                        __ATOMIC_RELEASE, __ATOMIC_RELAXED))
        continue;
}

hlc_time catalog_version(const struct catalog *c)
{
    return c->version;
}

hlc_time catalog_changed_at(const struct catalog *c)
{
    return c->changed_at;
}

struct catalog *catalog_apply(const struct catalog *base, const struct catalog_change *changes,
                              uint32_t n, hlc_time version)
{
    struct catalog *c = catalog_create(version);
    c->index = trie_share(&base->index);
    if (!n)
        c->changed_at = base->changed_at;
    for (uint32_t i = 0; i < n; i++) {
        const struct cat_object *old = catalog_find(base, changes[i].oid);
        if (old)
            catalog_index_remove(&c->index, old);
        if (changes[i].object)
            catalog_index_add(&c->index, changes[i].object);
    }
    return c;
}

struct catalog *catalog_recording_begin(struct catalog *c)
{
    if (c->recorder) /* It would miss the lookups of the new recording. */
        catalog_recorder_give_up(c->recorder);
    struct catalog *recording = catalog_apply(c, NULL, 0, c->version);
    recording->original = catalog_ref(c->original ? c->original : c);
    recording->recorder = catalog_recorder_create();
    return recording;
}

const struct catalog_reads *catalog_recording_end(struct catalog *take_recording,
                                                  struct arena *arena)
{
    const struct catalog_reads *reads = catalog_recorder_finish(take_recording->recorder, arena);
    take_recording->recorder = NULL;
    catalog_unref(take_recording);
    return reads;
}

bool catalog_answers_alike(const struct catalog *c, const struct catalog_reads *reads)
{
    if (c->recorder)
        catalog_recorder_give_up(c->recorder);
    return catalog_reads_hold(reads, &c->index);
}

static const struct cat_object *find_by(const struct trie *index, enum catalog_key_kind way,
                                        uint32_t oid)
{
    struct trie_entry found;
    struct catalog_key key = catalog_key_of(way, oid);
    return trie_find(index, key.bytes, key.len, &found) ? found.value : NULL;
}

const struct cat_object *catalog_find(const struct catalog *c, uint32_t oid)
{
    const struct cat_object *obj = find_by(&c->index, CATALOG_BY_OID, oid);
    if (c->recorder) {
        struct catalog_key key = catalog_key_of(CATALOG_BY_OID, oid);
        catalog_recorder_note_first(c->recorder, &key, key.len, obj);
    }
    return obj;
}

static bool begins_with(const struct trie_entry *e, const struct catalog_key *key, uint32_t len)
{
    return e->len >= len && memcmp(e->key, key->bytes, len) == 0;
}

/* Finds the first entry at or after `from` that begins with the first `len` bytes of it. */
static bool seek_stored(const struct catalog *c, const struct catalog_key *from, uint32_t len,
                        struct trie_entry *out)
{
    bool is_found =
        trie_seek(&c->index, from->bytes, from->len, out) && begins_with(out, from, len);
    if (c->recorder)
        catalog_recorder_note_first(c->recorder, from, len, is_found ? out->value : NULL);
    return is_found;
}

const struct cat_object *catalog_next(const struct catalog *c, uint64_t *at)
{
    struct trie_entry found;
    struct catalog_key key = catalog_key_of(CATALOG_BY_OID, (uint32_t)*at);
    if (*at > UINT32_MAX || !seek_stored(c, &key, 1, &found))
        return NULL;
    const struct cat_object *obj = found.value;
    *at = (uint64_t)obj->oid + 1;
    return obj;
}

size_t catalog_count_own(const struct catalog *c)
{
    return trie_count_own(&c->index);
}

/* ---- overlay ---- */

struct overlay_change {
    uint32_t seq;
    struct trie before; /* what rolling it back returns to */
};

struct catalog_overlay {
    uint32_t n, capacity;
    uint64_t next_number, stamp;
    struct overlay_change *changes; /* in the order made */
    struct trie index;              /* the changed objects as they are now */
};

struct catalog_overlay *catalog_overlay_create(void)
{
    struct catalog_overlay *o = mem_zalloc(1, sizeof *o);
    /* Above any commit timestamp, so that an uncommitted version never equals a committed one. */
    o->next_number = (uint64_t)1 << 63;
    catalog_index_init(&o->index);
    return o;
}

void catalog_overlay_destroy(struct catalog_overlay *o)
{
    if (!o)
        return;
    catalog_overlay_rollback(o, 0);
    trie_done(&o->index);
    free(o->changes);
    free(o);
}

uint64_t catalog_overlay_stamp(const struct catalog_overlay *o)
{
    return o ? o->stamp : 0;
}

bool catalog_overlay_empty(const struct catalog_overlay *o)
{
    return !o || o->n == 0;
}

/* *object NULL = dropped. */
static bool is_changed(const struct catalog_overlay *o, uint32_t oid,
                       const struct cat_object **object)
{
    struct trie_entry found;
    struct catalog_key key = catalog_key_of(CATALOG_CHANGED, oid);
    if (!o || !trie_find(&o->index, key.bytes, key.len, &found))
        return false;
    *object = found.value;
    return true;
}

void catalog_overlay_put(struct catalog_overlay *o, uint32_t oid, struct cat_object *take_object,
                         uint32_t seq)
{
    if (o->n == o->capacity) {
        o->capacity = o->capacity ? o->capacity * 2 : 8;
        o->changes = mem_resize(o->changes, o->capacity * sizeof *o->changes);
    }
    o->stamp++;
    o->changes[o->n++] = (struct overlay_change){seq, trie_share(&o->index)};
    const struct cat_object *old = find_by(&o->index, CATALOG_CHANGED, oid);
    if (old)
        catalog_index_remove(&o->index, old);
    if (take_object) {
        take_object->version = o->next_number++;
        catalog_index_add(&o->index, take_object);
    }
    struct catalog_key key = catalog_key_of(CATALOG_CHANGED, oid);
    trie_put(&o->index, key.bytes, key.len, take_object);
}

void catalog_overlay_rollback(struct catalog_overlay *o, uint32_t seq)
{
    while (o->n && o->changes[o->n - 1].seq >= seq) {
        o->stamp++;
        trie_done(&o->index);
        o->index = o->changes[--o->n].before;
    }
}

uint32_t catalog_overlay_changes(const struct catalog_overlay *o, struct arena *arena,
                                 struct catalog_change **out)
{
    struct catalog_change *list = arena_array(arena, struct catalog_change, o->n + 1);
    struct catalog_key first = catalog_key_of(CATALOG_CHANGED, 0);
    struct trie_entry e;
    uint32_t n = 0;
    for (bool more = trie_seek(&o->index, first.bytes, first.len, &e); more;
         more = trie_next(&o->index, &e))
        list[n++] = (struct catalog_change){catalog_key_last(e.key, e.len), e.value};
    *out = list;
    return n;
}

/* ---- views ---- */

static bool is_visible_here(const struct catalog_view *v, const struct cat_object *obj)
{
    return obj->db_oid == 0 || obj->db_oid == v->db_oid;
}

const struct cat_object *catalog_view_object(const struct catalog_view *v, uint32_t oid)
{
    const struct cat_object *obj;
    if (is_changed(v->overlay, oid, &obj))
        return obj;
    obj = catalog_find(v->catalog, oid);
    if (!obj)
        obj = system_table_object(oid);
    if (!obj)
        obj = role_predefined(oid);
    return obj && is_visible_here(v, obj) ? obj : NULL;
}

/* The first object at or after `from` in the order of its keys that begin with the first `len`
 * bytes of it: from the transaction's changes, or from the catalog where they do not matter. */
static const struct cat_object *seek(const struct catalog_view *v, const struct catalog_key *from,
                                     uint32_t len)
{
    struct trie_entry own, base;
    const struct cat_object *ignored;
    bool has_own = v->overlay && trie_seek(&v->overlay->index, from->bytes, from->len, &own) &&
                   begins_with(&own, from, len);
    bool has_base = seek_stored(v->catalog, from, len, &base);
    while (has_base && begins_with(&base, from, len) &&
           is_changed(v->overlay, ((const struct cat_object *)base.value)->oid, &ignored))
        has_base = trie_next(&v->catalog->index, &base);
    has_base = has_base && begins_with(&base, from, len);
    if (has_own && has_base)
        return memcmp(own.key, base.key, own.len) < 0 ? own.value : base.value;
    return has_own ? own.value : has_base ? base.value : NULL;
}

/* The object that owns a name: itself, or the table whose index has it. */
static const struct cat_object *find_by_name(const struct catalog_view *v, uint32_t class_oid,
                                             uint32_t ns, const char *name)
{
    const uint32_t dbs[2] = {v->db_oid, 0};
    for (int i = 0; i < 2; i++) {
        struct catalog_key key = catalog_key_named(dbs[i], class_oid, ns, name);
        const struct cat_object *obj = seek(v, &key, key.len);
        if (obj)
            return obj;
    }
    if (class_oid == CLASS_ROLE)
        return role_predefined_named(name);
    if (class_oid != CLASS_RELATION)
        return NULL;
    /* The views of pg_stat_statements are built in, and are also found in its schema. */
    static const char extension[] = "pg_stat_statements";
    if (strncmp(name, extension, strlen(extension)) == 0) {
        struct catalog_key key = catalog_key_named(v->db_oid, CLASS_EXTENSION, ns, extension);
        ns = seek(v, &key, key.len) ? OID_PG_CATALOG : ns;
    }
    return system_table_named(ns, name);
}

const struct cat_object *catalog_view_named(const struct catalog_view *v, uint32_t class_oid,
                                            uint32_t namespace_oid, const char *name)
{
    const struct cat_object *obj = find_by_name(v, class_oid, namespace_oid, name);
    return obj && strcmp(obj->name, name) == 0 ? obj : NULL;
}

const struct cat_object *catalog_view_next_named(const struct catalog_view *v, uint32_t class_oid,
                                                 uint32_t namespace_oid, const char *name,
                                                 uint64_t *at)
{
    struct catalog_key key = catalog_key_named(v->db_oid, class_oid, namespace_oid, name);
    uint32_t len = key.len;
    catalog_key_add(&key, (uint32_t)*at);
    const struct cat_object *obj = *at <= UINT32_MAX ? seek(v, &key, len) : NULL;
    if (obj)
        *at = (uint64_t)~obj->oid + 1;
    return obj;
}

static bool is_listed(const struct catalog_view *v, uint32_t namespace_oid)
{
    for (uint32_t i = 0; i < v->n_search_path; i++)
        if (v->search_path[i] == namespace_oid)
            return true;
    return false;
}

static const struct cat_object *find_on_path(const struct catalog_view *v, uint32_t class_oid,
                                             const char *schema, const char *name)
{
    if (schema) {
        uint32_t ns = catalog_view_namespace(v, schema);
        return ns ? find_by_name(v, class_oid, ns, name) : NULL;
    }
    const struct cat_object *obj = NULL;
    if (v->temp_oid && !is_listed(v, v->temp_oid))
        obj = find_by_name(v, class_oid, v->temp_oid, name);
    if (!obj && !is_listed(v, OID_PG_CATALOG))
        obj = find_by_name(v, class_oid, OID_PG_CATALOG, name);
    for (uint32_t i = 0; !obj && i < v->n_search_path; i++)
        obj = find_by_name(v, class_oid, v->search_path[i], name);
    return obj;
}

const struct cat_object *catalog_view_on_path(const struct catalog_view *v, uint32_t class_oid,
                                              const char *schema, const char *name)
{
    const struct cat_object *obj = find_on_path(v, class_oid, schema, name);
    /* The views that version 15 lacks rank last, so that they never hide a user's table. */
    if (!obj && class_oid == CLASS_RELATION && (!schema || strcmp(schema, "pg_catalog") == 0))
        obj = system_layout_added(v->pg_version, name);
    return obj && strcmp(obj->name, name) == 0 ? obj : NULL;
}

const struct cat_object *catalog_view_relation(const struct catalog_view *v, const char *schema,
                                               const char *name)
{
    return catalog_view_on_path(v, CLASS_RELATION, schema, name);
}

const struct cat_object *catalog_view_index(const struct catalog_view *v, const char *schema,
                                            const char *name, uint32_t *index_at)
{
    const struct cat_object *obj = find_on_path(v, CLASS_RELATION, schema, name);
    for (uint32_t i = 0; obj && obj->relation && i < obj->relation->n_indexes; i++) {
        if (strcmp(obj->relation->indexes[i].name, name) == 0) {
            *index_at = i;
            return obj;
        }
    }
    return NULL;
}

static const struct cat_object *find_by_part(const struct catalog_view *v, uint32_t oid)
{
    struct catalog_key key = catalog_key_of(CATALOG_BY_PART, oid);
    const struct cat_object *table = seek(v, &key, key.len);
    return table && table->relation && is_visible_here(v, table) ? table : NULL;
}

const struct cat_object *catalog_view_index_by_oid(const struct catalog_view *v, uint32_t index_oid,
                                                   uint32_t *index_at)
{
    const struct cat_object *table = find_by_part(v, index_oid);
    for (uint32_t i = 0; table && i < table->relation->n_indexes; i++) {
        if (table->relation->indexes[i].oid == index_oid) {
            *index_at = i;
            return table;
        }
    }
    return NULL;
}

const struct cat_object *catalog_view_constraint(const struct catalog_view *v, uint32_t oid,
                                                 const struct cat_constraint **out)
{
    const struct cat_object *table = find_by_part(v, oid);
    for (uint32_t i = 0; table && i < table->relation->n_constraints; i++) {
        if (table->relation->constraints[i].oid == oid) {
            *out = &table->relation->constraints[i];
            return table;
        }
    }
    return NULL;
}

uint32_t catalog_view_namespace(const struct catalog_view *v, const char *name)
{
    if (strcmp(name, "pg_catalog") == 0)
        return OID_PG_CATALOG;
    if (strcmp(name, "information_schema") == 0)
        return OID_INFORMATION_SCHEMA;
    if (strcmp(name, "pg_temp") == 0)
        return v->temp_oid;
    const struct cat_object *ns = catalog_view_named(v, CLASS_NAMESPACE, 0, name);
    return ns ? ns->oid : 0;
}

const char *catalog_view_namespace_name(const struct catalog_view *v, uint32_t oid)
{
    if (oid == OID_PG_CATALOG)
        return "pg_catalog";
    if (oid == OID_INFORMATION_SCHEMA)
        return "information_schema";
    const struct cat_object *ns = catalog_view_object(v, oid);
    return ns && ns->class_oid == CLASS_NAMESPACE ? ns->name : NULL;
}

/* Goes on at the OID *at among the keys that begin with `key`. */
static const struct cat_object *next_of(const struct catalog_view *v, const struct catalog_key *key,
                                        uint64_t *at)
{
    while (*at <= UINT32_MAX) {
        struct catalog_key from = *key;
        catalog_key_add(&from, (uint32_t)*at);
        const struct cat_object *obj = seek(v, &from, key->len);
        if (!obj)
            return NULL;
        *at = (uint64_t)obj->oid + 1;
        if (is_visible_here(v, obj))
            return obj;
    }
    return NULL;
}

const struct cat_object *catalog_next_of(struct catalog *c, uint32_t class_oid, uint64_t *at)
{
    struct catalog_key key = catalog_key_of(CATALOG_BY_CLASS, class_oid);
    uint32_t len = key.len;
    catalog_key_add(&key, (uint32_t)*at);
    const struct cat_object *obj =
        *at <= UINT32_MAX ? seek(&(struct catalog_view){.catalog = c}, &key, len) : NULL;
    if (obj)
        *at = (uint64_t)obj->oid + 1;
    return obj;
}

const struct cat_object *catalog_next_by_trait(struct catalog *c, enum catalog_trait trait,
                                               uint64_t *at)
{
    struct catalog_key key = catalog_key_of_trait(trait, *at);
    uint32_t len = key.len - (uint32_t)sizeof *at;
    struct trie_entry found;
    if (!trie_seek(&c->index, key.bytes, key.len, &found) || !begins_with(&found, &key, len))
        return NULL;
    *at = load_be64(found.key + len) + 1;
    return found.value;
}

const struct cat_object *catalog_view_next_with_trait(const struct catalog_view *v,
                                                      enum catalog_trait trait, uint64_t value,
                                                      uint64_t *at)
{
    struct catalog_key key = catalog_key_of_trait(trait, value);
    return next_of(v, &key, at);
}

static const struct cat_object *seek_in_database(const struct catalog_view *v, uint32_t db_oid,
                                                 uint32_t class_oid, uint32_t from)
{
    struct catalog_key key = catalog_key_in_database(db_oid, class_oid, from);
    return seek(v, &key, key.len - sizeof from);
}

const struct cat_object *catalog_view_next(const struct catalog_view *v, uint32_t class_oid,
                                           uint64_t *at)
{
    struct catalog_key all = {.len = 1, .bytes = {CATALOG_BY_OID}};
    struct catalog_key key = class_oid ? catalog_key_of(CATALOG_BY_CLASS, class_oid) : all;
    uint32_t len = key.len;
    catalog_key_add(&key, (uint32_t)*at);
    const struct cat_object *obj = *at <= UINT32_MAX ? seek(v, &key, len) : NULL;
    if (obj && !is_visible_here(v, obj)) { /* Skip the objects of other databases in one step. */
        const struct cat_object *shared = seek_in_database(v, 0, class_oid, obj->oid);
        obj = seek_in_database(v, v->db_oid, class_oid, obj->oid);
        obj = !obj || (shared && shared->oid < obj->oid) ? shared : obj;
    }
    if (obj)
        *at = (uint64_t)obj->oid + 1;
    return obj;
}

const struct cat_object *catalog_view_next_with_part(const struct catalog_view *v, uint32_t oid,
                                                     uint64_t *at)
{
    struct catalog_key key = catalog_key_of(CATALOG_BY_PART, oid);
    return next_of(v, &key, at);
}

const struct cat_object *catalog_view_next_referencing(const struct catalog_view *v, uint32_t oid,
                                                       uint64_t *at)
{
    struct catalog_key key = catalog_key_of(CATALOG_BY_TARGET, oid);
    return next_of(v, &key, at);
}

const struct cat_object *catalog_view_next_dependant(const struct catalog_view *v, uint32_t oid,
                                                     uint64_t *at)
{
    struct catalog_key key = catalog_key_of(CATALOG_BY_USED, oid);
    return next_of(v, &key, at);
}

const struct cat_object *catalog_view_next_attached(const struct catalog_view *v, uint32_t oid,
                                                    uint64_t *at)
{
    struct catalog_key key = catalog_key_of(CATALOG_BY_PARENT, oid);
    return next_of(v, &key, at);
}

const struct cat_object *catalog_view_next_called(const struct catalog_view *v, const char *name,
                                                  uint64_t *at)
{
    struct catalog_key key = catalog_key_called(name);
    return next_of(v, &key, at);
}

const struct cat_object *catalog_view_next_called_in(const struct catalog_view *v,
                                                     uint32_t namespace_oid, const char *name,
                                                     uint64_t *at)
{
    const struct cat_object *obj;
    while ((obj = catalog_view_next_called(v, name, at)) && obj->namespace_oid != namespace_oid) {
        /* Both lists are in OID order, so the search can skip to the schema's next object. */
        const struct cat_object *member = catalog_view_next_dependant(v, namespace_oid, at);
        if (!member)
            return NULL;
        *at = member->oid;
    }
    return obj;
}

bool catalog_view_has_changed(const struct catalog_view *v, uint32_t oid)
{
    const struct cat_object *ignored;
    struct catalog_key key = catalog_key_of(CATALOG_BY_USED, oid);
    struct trie_entry found;
    return is_changed(v->overlay, oid, &ignored) ||
           (v->overlay && trie_seek(&v->overlay->index, key.bytes, key.len, &found) &&
            begins_with(&found, &key, key.len));
}

const struct cat_object *catalog_view_next_user(const struct catalog_view *v, uint32_t oid,
                                                uint64_t *at)
{
    const struct cat_object *obj;
    do
        obj = catalog_view_next_dependant(v, oid, at);
    while (obj && !obj->relation);
    return obj;
}

uint64_t catalog_view_version(const struct catalog_view *v, uint32_t oid)
{
    const struct cat_object *obj;
    if (!is_changed(v->overlay, oid, &obj))
        obj = catalog_find(v->catalog, oid);
    else if (!obj)
        return 0;
    if (obj)
        return obj->version;
    return system_table_object(oid) ? 1 : 0;
}

const struct cat_column *cat_column_named(const struct cat_relation *r, const char *name)
{
    for (uint32_t i = 0; i < r->n_columns; i++)
        if (!r->columns[i].dropped && strcmp(r->columns[i].name, name) == 0)
            return &r->columns[i];
    return NULL;
}

void cat_check_columns(struct cat_constraint *c, struct arena *arena)
{
    uint32_t n = 0;
    for (struct stored_ref ref = stored_text_refs(c->check_expr); stored_text_next(&ref);)
        n++;
    c->columns = arena_array(arena, int32_t, n);
    c->n_columns = 0;
    for (struct stored_ref ref = stored_text_refs(c->check_expr); stored_text_next(&ref);) {
        int32_t attnum = ref.attnum;
        uint32_t k = 0;
        while (k < c->n_columns && c->columns[k] != attnum)
            k++;
        if (k == c->n_columns && ref.kind == STORED_COLUMN)
            c->columns[c->n_columns++] = attnum;
    }
}

const char *cat_part_comment(const struct cat_object *obj, uint32_t part)
{
    for (uint32_t i = 0; i < obj->n_column_comments; i++) {
        const char *eq = strchr(obj->column_comments[i], '=');
        if (eq && strtoul(obj->column_comments[i], NULL, 10) == part)
            return eq + 1;
    }
    return NULL;
}

const struct cat_column *cat_column_at(const struct cat_relation *r, int32_t attnum)
{
    for (uint32_t i = 0; i < r->n_columns; i++)
        if (r->columns[i].attnum == attnum)
            return &r->columns[i];
    return NULL;
}

/* ---- fixed storages ---- */

#define COLUMN(column_id, phys)                                                                    \
    {                                                                                              \
        .id = (column_id), .kind = (phys), .dec_scale = -1, .absent = {                            \
            .kind = (phys),                                                                        \
            .null = true,                                                                          \
            .dec_scale = -1                                                                        \
        }                                                                                          \
    }

const struct kv_schema *catalog_storage_schema(storage_id id)
{
    static uint32_t system_group[1] = {1};
    static struct kv_column object_cols[] = {COLUMN(1, PHYS_INT64), COLUMN(2, PHYS_INT64),
                                             COLUMN(3, PHYS_BYTES)};
    static struct kv_column name_cols[] = {COLUMN(1, PHYS_INT64), COLUMN(2, PHYS_INT64),
                                           COLUMN(3, PHYS_INT64), COLUMN(4, PHYS_BYTES),
                                           COLUMN(5, PHYS_INT64)};
    static struct kv_column counter_cols[] = {COLUMN(1, PHYS_INT64), COLUMN(2, PHYS_INT64)};
    static struct kv_column sequence_cols[] = {COLUMN(1, PHYS_INT64), COLUMN(2, PHYS_INT64),
                                               COLUMN(3, PHYS_INT64), COLUMN(4, PHYS_BOOL)};
    static struct kv_key_part key[] = {
        {0, false, false}, {1, false, false}, {2, false, false}, {3, false, false}};
    static const struct kv_schema schemas[] = {
        {.id = CATALOG_OBJECT,
         .home = CATALOG_OBJECT,
         .version = 1,
         .n_columns = 3,
         .n_key = 2,
         .n_shards = 1,
         .groups = system_group,
         .columns = object_cols,
         .key = key},
        {.id = CATALOG_NAME,
         .home = CATALOG_OBJECT,
         .version = 1,
         .n_columns = 5,
         .n_key = 4,
         .n_shards = 1,
         .groups = system_group,
         .columns = name_cols,
         .key = key},
        {.id = CATALOG_COUNTER,
         .home = CATALOG_OBJECT,
         .version = 1,
         .n_columns = 2,
         .n_key = 1,
         .n_shards = 1,
         .groups = system_group,
         .columns = counter_cols,
         .key = key},
        {.id = CATALOG_SEQUENCE,
         .home = CATALOG_OBJECT,
         .version = 1,
         .n_columns = 4,
         .n_key = 2,
         .n_shards = 1,
         .groups = system_group,
         .columns = sequence_cols,
         .key = key},
    };
    if (id < CATALOG_OBJECT || id > CATALOG_SEQUENCE)
        return NULL;
    return &schemas[id - CATALOG_OBJECT];
}

const struct cat_column *cat_live_column(const struct cat_relation *r, uint32_t at)
{
    for (uint32_t i = 0; i < r->n_columns; i++)
        if (!r->columns[i].dropped && at-- == 0)
            return &r->columns[i];
    return NULL;
}
