/* ddl_collation_use.c: validates the use of collations in tables and indexes, and maintains the
 * stamps that record which ICU version produced an index's sort keys. */
#include "server/schema/common/ddl_collation_use.h"

#include <ctype.h>
#include <string.h>

#include "base/hashmap.h"
#include "planner/bind/binder.h"
#include "planner/catalog/catalog_extension.h"
#include "planner/catalog/catalog_type.h"
#include "planner/catalog/index_kind.h"
#include "planner/catalog/older_results.h"
#include "planner/catalog/relation_part.h"
#include "planner/catalog/routine.h"
#include "server/catalog/icu/icu_service.h"
#include "server/schema/common/ddl_complete.h"
#include "types/func/func.h"
#include "types/func/library_version.h"
#include "types/type/collator_nested.h"
#include "types/type/icu_library.h"

/* Returns true if a key is an array that needs sort keys, because its equality is not that of its
 * bytes. Its stamp then tells it from the arrays of other named collations, which stay bytewise. A
 * primary key cannot have it, because a table may be distributed by the bytes of an array. */
static bool is_sorted_array(struct ddl *d, const struct cat_index *index,
                            const struct cat_key_part *key)
{
    return !index->primary && collator_nested_is_string_array(key->type_oid) &&
           collation_is_nondeterministic(d->view, key->collation);
}

/* Returns true if a key is a row that needs sort keys. */
static bool is_sorted_row(struct ddl *d, const struct cat_index *index,
                          const struct cat_key_part *key)
{
    return index->form == INDEX_ORDERED &&
           collation_reach_of_fields(d->view, key->type_oid) == REACH_ALL;
}

struct library_search {
    struct ddl *d;
    library_set found;
    struct buf *routines; /* If it is not NULL, it gets the OIDs of the routines that may run. */
};

static bool is_name_byte(char c)
{
    return isalnum((uint8_t)c) || c == '_';
}

static bool has_word(const char *source, const char *word)
{
    for (const char *at = source; at && *at && (at = strcasestr(at, word)); at++)
        if ((at == source || !is_name_byte(at[-1])) && !is_name_byte(at[strlen(word)]))
            return true;
    return false;
}

/* Returns the libraries of the installed functions that the source names. */
static library_set find_in_source(const struct catalog_view *view, const char *source,
                                  bool *is_any_installed)
{
    library_set found = 0;
    for (uint32_t oid = 0; (oid = library_next_function(oid));) {
        if (!catalog_extension(view, oid))
            continue;
        *is_any_installed = true;
        found |= has_word(source, func_info(oid)->name) ? library_set_of_function(oid) : 0;
    }
    return found;
}

/* A body is bound only when it runs, so each of its words counts as a call of all functions with
 * that name. */
static void find_in_routine(struct library_search *search, const struct cat_object *first)
{
    const struct catalog_view *view = search->d->view;
    struct buf pending = {0};
    struct intmap seen;
    bool is_any_installed = false;
    intmap_init(&seen);
    buf_put_le32(&pending, first->oid);
    for (size_t done = 0; done < pending.len; done += sizeof first->oid) {
        const struct cat_object *other;
        const char *source =
            catalog_view_object(view, load_le32(pending.data + done))->function->source;
        search->found |= find_in_source(view, source, &is_any_installed);
        for (uint64_t at = 0;
             is_any_installed && (other = catalog_view_next(view, CLASS_PROC, &at));)
            if (other->function && has_word(source, other->name) &&
                !intmap_put(&seen, other->oid, &seen))
                buf_put_le32(&pending, other->oid);
    }
    if (search->routines)
        buf_put(search->routines, pending.data, pending.len);
    intmap_done(&seen);
    buf_done(&pending);
}

static bool find_libraries(const struct expr *e, void *arg, bool *stop)
{
    struct library_search *search = arg;
    struct routine_call call;
    search->found |= library_set_of_function(e->func);
    const struct cat_object *routine = routine_call_of(e, search->d->arena, &call)
                                           ? catalog_view_object(search->d->view, call.oid)
                                           : NULL;
    if (routine && routine->function)
        find_in_routine(search, routine);
    return true;
}

/* Returns false if an expression cannot be bound yet, as during a restore. */
static bool search_index(struct library_search *search, const struct cat_object *table,
                         const struct cat_index *index)
{
    for (uint32_t k = 0; k <= index->n_keys; k++) {
        const char *text = k < index->n_keys ? index->keys[k].expr : index->predicate;
        struct binder b;
        struct expr *e = NULL;
        struct err ignored;
        if (!text)
            continue;
        bind_init(&b, &search->d->po, search->d->arena);
        if (search->routines) /* Inlining would hide them. */
            b.inline_call = NULL;
        if (bind_stored(&b, table, bind_object_rel(&b, table)->number, text, &e, &ignored))
            return false;
        expr_walk(e, find_libraries, search);
    }
    return true;
}

/* An index that cannot be searched keeps the stamp that it has, which every writer still checks. */
static void stamp_libraries(struct ddl *d, struct cat_object *table, const struct cat_index *index)
{
    struct library_search search = {d};
    if (search_index(&search, table, index))
        index->keys->libraries = library_stamp_make(search.found, table->arena);
}

int ddl_lock_index_routines(struct ddl *d, const struct cat_object *table,
                            const struct cat_index *index, struct err *err)
{
    struct buf routines = {0};
    struct library_search search = {d, .routines = &routines};
    int rc = 0;
    (void)search_index(&search, table, index);
    for (size_t at = 0; !rc && search.found && at < routines.len; at += sizeof(uint32_t))
        rc = ddl_lock_object(d, load_le32(routines.data + at), KV_ROW_EXCLUSIVE, err);
    buf_done(&routines);
    return rc;
}

void ddl_stamp_keys(struct ddl *d, struct cat_object *table, const struct cat_index *index)
{
    if (index) {
        stamp_libraries(d, table, index);
        index->keys->results = ddl_may_have_older_writers(d, table) &&
                                       (index->predicate || index_has_expressions(index))
                                   ? RESULTS_UNEXAMINED
                                   : RESULTS_CURRENT;
    }
    for (uint32_t k = 0; index && k < index->n_keys; k++) {
        struct cat_key_part *key = &index->keys[k];
        char rules[COLLATOR_RULES_MAX];
        bool is_row = is_sorted_row(d, index, key);
        key->sort_version = index_may_use_grid(index, k) ? INDEX_STAMP_GRID : 0;
        if (!is_row && !collation_orders_key(key) && !is_sorted_array(d, index, key))
            continue;
        collation_rules(d->view, is_row ? COLLATION_FIELDS : key->collation, rules);
        key->sort_version = collator_key_version(rules);
    }
}

enum key_stamp ddl_compare_stamps(const struct catalog_view *view, const struct cat_index *index)
{
    enum key_stamp worst = KEY_STAMP_CURRENT;
    for (uint32_t k = 0; index && index->form == INDEX_ORDERED && k < index->n_keys; k++) {
        char rules[COLLATOR_RULES_MAX];
        if (!collation_orders_key(&index->keys[k]))
            continue;
        collation_rules(view, collation_of_sort_keys(&index->keys[k]), rules);
        uint64_t version = index->keys[k].sort_version;
        enum key_stamp stamp = version >> 32 ? KEY_STAMP_CURRENT : KEY_STAMP_WITHOUT_HASH;
        if (!collator_accepts(rules, version))
            stamp = collator_find_maker(rules, version) ? KEY_STAMP_EARLIER : KEY_STAMP_OTHER;
        worst = stamp > worst ? stamp : worst;
    }
    return worst;
}

void ddl_keep_stamps(const struct cat_relation *from, struct cat_object *table)
{
    const struct cat_relation *to = table->relation;
    for (uint32_t i = 0; i < to->n_indexes; i++) {
        const char *libraries = from->indexes[i].keys->libraries;
        to->indexes[i].keys->libraries = libraries ? arena_strdup(table->arena, libraries) : NULL;
        to->indexes[i].keys->results = from->indexes[i].keys->results;
        for (uint32_t k = 0; k < to->indexes[i].n_keys; k++)
            to->indexes[i].keys[k].sort_version = from->indexes[i].keys[k].sort_version;
    }
}

bool ddl_may_record_library(struct ddl *d, const char *name)
{
    struct err err; /* A node that does not answer loads the library by itself. */
    return icu_service_load_everywhere(d->task, d->s->node, name, &err) !=
               ERR_OBJECT_NOT_IN_PREREQUISITE_STATE &&
           icu_library_find(name);
}

const char *ddl_choose_library(struct ddl *d)
{
    const char *oldest = icu_need_choose_library(d->task, d->view->catalog, 0);
    const struct icu_library *other;
    if (ddl_may_record_library(d, oldest))
        return oldest;
    for (uint32_t i = 0; (other = icu_library_at(i)); i++)
        if (ddl_may_record_library(d, other->name))
            return other->name;
    session_notice(d->s, "WARNING", ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                   "some nodes lack the database's ICU library %s; run cairnctl status", oldest);
    return oldest;
}

/* Fails if a new key has no stamp because the database's library is missing. */
static int check_stamps(struct ddl *d, const struct cat_index *x, struct err *err)
{
    const struct icu_library *library;
    for (uint32_t k = 0; k < x->n_keys; k++) {
        char rules[COLLATOR_RULES_MAX];
        if (x->keys[k].sort_version || !collation_is_icu(x->keys[k].collation))
            continue;
        collation_rules(d->view, x->keys[k].collation, rules);
        return collator_find_library(rules, &library, err);
    }
    return 0;
}

/* Rejects a nondeterministic collation in an index that would need its equality but does not store
 * sort keys. Only sort keys reproduce that equality. A GIN, GiST or BRIN index on a string needs
 * none, because it serves only the operators that ignore collations, such as those of pg_trgm. */
static int check_nondeterministic_keys(struct ddl *d, const struct cat_index *x, struct err *err)
{
    for (const struct cat_key_part *key = x->keys; key < x->keys + x->n_keys; key++) {
        if (!collation_is_nondeterministic(d->view, key->collation))
            continue;
        bool is_array = collator_nested_is_string_array(key->type_oid);
        bool is_ordered = x->form == INDEX_ORDERED;
        if (key->oper ||
            !(is_array ? is_ordered && is_sorted_array(d, x, key) : collation_orders_key(key)))
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                           "nondeterministic collations are not supported for an index like \"%s\"",
                           x->name);
    }
    return 0;
}

static int check_foreign_key(struct ddl *d, const struct cat_object *table,
                             const struct cat_constraint *c, struct err *err)
{
    const struct cat_object *parent =
        c->ref_table == table->oid ? table : catalog_view_object(d->view, c->ref_table);
    for (uint32_t i = 0; parent && i < c->n_columns && i < c->n_ref_columns; i++) {
        const struct cat_column *x = cat_column_at(table->relation, c->columns[i]),
                                *y = cat_column_at(parent->relation, c->ref_columns[i]);
        if (!x || !y || x->collation == y->collation ||
            !(collation_is_nondeterministic(d->view, x->collation) ||
              collation_is_nondeterministic(d->view, y->collation)))
            continue;
        err_set(err, ERR_COLLATION_MISMATCH, "foreign key constraint \"%s\" cannot be implemented",
                c->name);
        return err_detail(err,
                          "Key columns \"%s\" and \"%s\" must have the same collation, because one "
                          "of the collations is nondeterministic.",
                          x->name, y->name);
    }
    return 0;
}

int ddl_check_collations(struct ddl *d, const struct cat_object *obj, struct err *err)
{
    const struct cat_relation *r = obj->relation;
    int rc = 0;
    for (uint32_t i = 0; r && i < r->n_indexes; i++)
        if (check_stamps(d, &r->indexes[i], err) ||
            check_nondeterministic_keys(d, &r->indexes[i], err))
            return err->code;
    for (uint32_t i = 0; !rc && r && i < r->n_constraints; i++)
        if (r->constraints[i].kind == CONTYPE_FOREIGN)
            rc = check_foreign_key(d, obj, &r->constraints[i], err);
    return rc;
}
