/* session_catalog.c: maintains a session's private objects and the catalog that includes them. */
#include "server/catalog/session_catalog.h"

#include <assert.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "storage/tablet/store.h"
#include "types/stored/stored_text.h"

#define NUMBER_FIRST (UINT64_C(1) << 62)

static void put_whole(struct session *s, struct catalog *take_whole)
{
    struct session_catalog *own = s->temp.catalog;
    catalog_unref(own->whole);
    own->whole = take_whole;
    own->number = NUMBER_FIRST + atomic_fetch_add(&s->node->own_catalogs, 1);
}

static void make_whole(struct session *s)
{
    struct session_catalog *own = s->temp.catalog;
    struct catalog *shared = node_catalog_get(s->node->catalog, &own->node_number);
    struct catalog_change *all = mem_alloc((own->objects.count + 1) * sizeof *all);
    uint32_t n = 0;
    for (size_t i = 0; i < own->objects.entry_count; i++) {
        const struct own_object *o = own->objects.entries[i].value;
        if (o && o->object)
            all[n++] = (struct catalog_change){o->object->oid, o->object};
    }
    put_whole(s, catalog_apply(shared, all, n, catalog_version(shared)));
    catalog_unref(shared);
    free(all);
}

struct catalog *session_catalog_get(struct session *s, uint64_t *number)
{
    struct session_catalog *own = s->temp.catalog;
    if (!own)
        return node_catalog_get(s->node->catalog, number);
    if (session_catalog_number(s) == UINT64_MAX)
        make_whole(s);
    if (number)
        *number = own->number;
    return catalog_ref(own->whole);
}

struct own_object *session_catalog_add(struct session *s, uint32_t oid)
{
    struct own_object *o = session_catalog_find(s, oid);
    if (o)
        return o;
    if (!s->temp.catalog) {
        s->temp.catalog = mem_zalloc(1, sizeof *s->temp.catalog);
        intmap_init(&s->temp.catalog->objects);
    }
    o = mem_zalloc(1, sizeof *o);
    intmap_put(&s->temp.catalog->objects, oid, o);
    buf_put_le32(&s->temp.catalog->made, oid);
    return o;
}

/* ---- the end of a transaction ---- */

static void clear_object(struct session *s, struct own_object *o)
{
    if (o->object)
        mem_release(&s->account, o->object->arena->total_bytes);
    s->temp.catalog->n_users -= o->fitted != NULL;
    cat_object_unref(o->object);
    catalog_unref(o->fitted);
    o->object = NULL;
    o->fitted = NULL;
}

static void remove_object(struct session *s, uint32_t oid)
{
    struct own_object *o = intmap_remove(&s->temp.catalog->objects, oid);
    clear_object(s, o);
    free(o);
}

static void note_use(void *uses, const struct cat_use *use)
{
    *(bool *)uses = true;
}

void default_sequences_visit(const struct cat_object *obj, cat_use_visitor *visit, void *ctx)
{
    for (uint32_t i = 0; obj->relation && i < obj->relation->n_columns; i++) {
        const struct cat_column *c = &obj->relation->columns[i];
        for (struct stored_ref ref = stored_text_refs(c->default_expr); stored_text_next(&ref);)
            if (ref.kind == STORED_RELATION_CONSTANT && ref.oid >= CATALOG_OID_FIRST && !c->dropped)
                visit(ctx, &(struct cat_use){CAT_DEFAULT, (uint32_t)c->attnum, ref.oid});
    }
}

struct drawing {
    const struct catalog *shared;
    bool draws;
};

static void note_drawn(void *ctx, const struct cat_use *use)
{
    struct drawing *d = ctx;
    d->draws |= catalog_find(d->shared, use->oid) != NULL;
}

static bool uses_others(const struct session *s, const struct cat_object *obj,
                        const struct catalog *shared)
{
    bool uses = obj->namespace_oid != s->temp.oid && obj->oid != s->temp.oid;
    struct drawing drawing = {.shared = shared};
    cat_uses_visit(obj, note_use, &uses);
    default_sequences_visit(obj, note_drawn, &drawing);
    return uses || drawing.draws || catalog_find(shared, obj->parent_oid);
}

/* Stores a copy of a committed private object and returns that copy. */
static const struct cat_object *keep_object(struct session *s, const struct cat_object *changed,
                                            struct catalog *shared)
{
    struct own_object *o = intmap_get(&s->temp.catalog->objects, changed->oid);
    assert(o); /* session_catalog_add was called before the object was changed. */
    struct cat_object *copy = cat_object_copy(changed);
    copy->version = hlc_now(store_hlc(s->node->store));
    clear_object(s, o);
    o->object = copy;
    o->fitted = uses_others(s, copy, shared) ? catalog_ref(shared) : NULL;
    s->temp.catalog->n_users += o->fitted != NULL;
    mem_charge_always(&s->account, copy->arena->total_bytes);
    return copy;
}

void session_catalog_commit(struct session *s, const struct catalog_change *changes, uint32_t n)
{
    struct session_catalog *own = s->temp.catalog;
    struct catalog_change *kept = mem_alloc(n * sizeof *kept);
    uint64_t node_number;
    struct catalog *shared = node_catalog_get(s->node->catalog, &node_number);
    if (!own->n_users)
        own->fitted_number = node_number;
    for (uint32_t i = 0; i < n; i++) {
        kept[i] = changes[i];
        if (changes[i].object)
            kept[i].object = keep_object(s, changes[i].object, shared);
        else
            remove_object(s, changes[i].oid);
    }
    bool is_current = own->whole && own->node_number == node_number;
    put_whole(s, is_current ? catalog_apply(own->whole, kept, n, catalog_version(shared)) : NULL);
    catalog_unref(shared);
    free(kept);
}

void session_catalog_end(struct session *s)
{
    struct session_catalog *own = s->temp.catalog;
    for (size_t at = 0; own && at < own->made.len; at += 4) {
        uint32_t oid = load_le32(own->made.data + at);
        const struct own_object *o = session_catalog_find(s, oid);
        if (o && !o->object)
            remove_object(s, oid);
    }
    if (own && own->objects.count)
        buf_reset(&own->made);
    /* Without private objects, the session can share cached plans with other sessions again. */
    else
        session_catalog_destroy(s);
}

void session_catalog_note_consistent(struct session *s, uint64_t node_number)
{
    struct session_catalog *own = s->temp.catalog;
    uint64_t newest;
    struct catalog *shared = node_catalog_get(s->node->catalog, &newest);
    for (size_t i = 0; newest == node_number && i < own->objects.entry_count; i++) {
        struct own_object *o = own->objects.entries[i].value;
        if (!o || !o->fitted)
            continue;
        catalog_unref(o->fitted);
        o->fitted = catalog_ref(shared);
    }
    own->fitted_number = node_number;
    catalog_unref(shared);
}

void session_catalog_destroy(struct session *s)
{
    struct session_catalog *own = s->temp.catalog;
    if (!own)
        return;
    for (size_t i = 0; i < own->objects.entry_count; i++) {
        struct own_object *o = own->objects.entries[i].value;
        if (o)
            clear_object(s, o);
        free(o);
    }
    intmap_done(&own->objects);
    buf_done(&own->made);
    catalog_unref(own->whole);
    free(own);
    s->temp.catalog = NULL;
}
