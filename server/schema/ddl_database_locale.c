/* ddl_database_locale.c: reads the locale options of CREATE DATABASE. */
#include "server/schema/ddl_database_locale.h"

#include <string.h>
#include <strings.h>

#include "base/cluster_version.h"
#include "planner/catalog/database.h"
#include "server/schema/common/ddl_collation_use.h"
#include "server/schema/ddl_icu_move.h"
#include "storage/tablet/store.h"
#include "types/type/icu_library.h"

enum { LOCALE, COLLATE, CTYPE, PROVIDER, ICU_LOCALE, BUILTIN_LOCALE, RULES, VERSION, OPTION_COUNT };

static const char *const option_names[OPTION_COUNT] = {
    "locale",     "lc_collate",     "lc_ctype",  "locale_provider",
    "icu_locale", "builtin_locale", "icu_rules", "collation_version"};

struct request {
    struct arena *arena;
    const char *values[OPTION_COUNT]; /* NULL for an option that is absent or DEFAULT. */
    struct database_locale locale;    /* At first, this is the template's locale. */
    const char *obstacle;             /* The reason why the options cannot take effect. */
};

static const char *choose_name(const struct request *r, int option, const char *inherited)
{
    if (r->values[option])
        return r->values[option];
    return r->values[LOCALE] ? r->values[LOCALE] : inherited;
}

static void note_unknown(struct request *r, const char *name)
{
    r->obstacle = name ? arena_printf(r->arena, "locale \"%s\" is not known", name)
                       : "the locale provider needs a locale";
}

static const char *read_libc(struct request *r, int option, const char *inherited,
                             struct locale_rules *rules)
{
    const char *name = choose_name(r, option, inherited);
    if (name && !locale_name_read_libc(name, r->arena, rules))
        note_unknown(r, name);
    if (name && strcmp(name, "POSIX") == 0)
        return "C";
    return name && strcmp(name, DATABASE_LOCALE_DEFAULT) != 0 ? name : NULL;
}

static void add_tailoring(struct request *r, const char *tailoring)
{
    const char *rules = arena_printf(r->arena, "%s\n%s", r->locale.rules.order, tailoring);
    if (strlen(rules) >= COLLATOR_DEFINITION_MAX)
        r->obstacle = "the ICU rules are too long";
    else if (!collator_version(rules))
        r->obstacle = "the ICU rules are not valid";
    r->locale.rules.order = rules;
}

static void read_locale(struct request *r, const char *provider)
{
    struct database_locale *locale = &r->locale;
    struct locale_rules collate = {0}, ctype = {0};
    const char *builtin = locale->builtin ? locale->builtin : DATABASE_LOCALE_DEFAULT;
    locale->builtin = NULL;
    if (strcasecmp(provider, "icu") == 0) {
        const char *name = choose_name(r, ICU_LOCALE, locale->icu_locale);
        const char *tailoring =
            r->values[RULES] ? r->values[RULES] : database_locale_tailoring(locale);
        if (!name || !locale_name_read_icu(name, r->arena, &locale->rules))
            note_unknown(r, name);
        else if (tailoring && *tailoring)
            add_tailoring(r, tailoring);
        locale->icu_locale = name && !*name ? "und" : name;
        locale->collate = choose_name(r, COLLATE, locale->collate);
        locale->ctype = choose_name(r, CTYPE, locale->ctype);
        return;
    }
    /* The tools of PostgreSQL 15 do not know this provider, so its locales become those of libc. */
    if (strcasecmp(provider, "builtin") == 0) {
        const char *name = choose_name(r, BUILTIN_LOCALE, builtin);
        if (!locale_name_read_builtin(name, &ctype)) {
            note_unknown(r, name);
            return;
        }
        r->values[COLLATE] = r->values[CTYPE] = locale->builtin = name;
    }
    locale->icu_locale = NULL;
    locale->collate = read_libc(r, COLLATE, locale->collate, &collate);
    locale->ctype = read_libc(r, CTYPE, locale->ctype, &ctype);
    locale->rules = (struct locale_rules){collate.order, ctype.letters};
    if (locale->builtin && !ctype.letters)
        locale->rules.letters = COLLATOR_SIMPLE;
}

static bool has_tables(const struct ddl *d, const struct cat_object *database)
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_next_of(d->view->catalog, CLASS_RELATION, &at));)
        if (obj->db_oid == database->oid && obj->relation->schema)
            return true;
    return false;
}

/* Chooses what a database without tables does not need to inherit. */
static void complete_for_empty(struct ddl *d, struct database_locale *locale)
{
    bool is_ascii = locale->rules.letters && strcmp(locale->rules.letters, COLLATOR_ASCII) == 0;
    bool may_store = store_level(d->s->node->store) >= COLLATION_REACH_LEVEL;
    locale->search = is_ascii && may_store ? COLLATOR_ASCII : NULL;

    bool knows_c_letters = store_level(d->s->node->store) >= C_LETTERS_LEVEL;
    locale->c_letters = knows_c_letters ? COLLATOR_ASCII : NULL;

    if (!locale->library && database_locale_uses_icu(locale))
        locale->library = ddl_choose_library(d);
}

/* Fills r->values, and returns one bit for each option that has a value. */
static uint32_t read_values(struct request *r, const struct ast_list *options)
{
    uint32_t given = 0;
    for (uint32_t i = 0; i < ast_count(options); i++) {
        const struct ast_def_elem *option = ast_to(def_elem, options->items[i]);
        for (int k = 0; k < OPTION_COUNT; k++)
            if (strcmp(option->name, option_names[k]) == 0 &&
                (r->values[k] = option_value(option, r->arena)))
                given |= 1u << k;
    }
    return given;
}

static const char *choose_provider(const struct request *r)
{
    if (r->values[PROVIDER])
        return r->values[PROVIDER];
    if (r->locale.builtin && !r->values[LOCALE])
        return "builtin";
    return r->locale.icu_locale ? "icu" : "libc";
}

void ddl_database_locale_apply(struct ddl *d, struct cat_object *database,
                               const struct cat_object *template, const struct ast_list *options,
                               struct unused_options *unused)
{
    struct database_locale inherited = database_locale_get(template);
    struct request r = {.arena = d->arena, .locale = inherited};
    uint32_t given = read_values(&r, options), ignored = 0;
    const char *provider = choose_provider(&r);
    ignored |= strcasecmp(provider, "icu") != 0 ? 1u << ICU_LOCALE | 1u << RULES : 0;
    ignored |= strcasecmp(provider, "builtin") != 0 ? 1u << BUILTIN_LOCALE : 0;
    if (given)
        read_locale(&r, provider);

    bool differs = !r.obstacle && !database_locale_is_alike(&r.locale, &inherited);
    bool may_store = store_level(d->s->node->store) >= DATABASE_LOCALE_LEVEL;
    if (differs && template && has_tables(d, template))
        r.obstacle = "a template that has tables determines the locale; use TEMPLATE template0";
    else if (differs && !may_store)
        r.obstacle = "a database can have a locale only after the upgrade has been finalized";
    if (!r.obstacle && !(template && has_tables(d, template)))
        complete_for_empty(d, &r.locale);

    if (r.values[VERSION])
        r.locale.version = r.values[VERSION];
    else if (differs || !r.locale.version)
        r.locale.version = database_locale_actual_version(&r.locale, d->arena);
    ignored |= may_store ? 0 : 1u << VERSION;
    database_locale_set(database, r.obstacle || !may_store ? &inherited : &r.locale);

    if (r.obstacle)
        session_notice(d->s, "NOTICE", ERR_OK, "%s", r.obstacle);
    for (int k = 0; k < OPTION_COUNT; k++)
        if ((r.obstacle ? given : given & ignored) >> k & 1)
            unused_options_add(unused, option_names[k], true);
}

int ddl_database_locale_refresh(struct ddl *d, const struct cat_object *database, struct err *err)
{
    struct database_locale locale = database_locale_get(database);
    bool moves = locale.library && strcmp(locale.library, icu_library_system()->name) != 0;
    if (moves)
        locale.library = icu_library_system()->name;
    const char *actual = database_locale_actual_version(&locale, d->arena);
    const char *from = locale.version ? locale.version : "none", *to = actual ? actual : "none";
    if (strcmp(from, to) != 0) {
        session_notice(d->s, "NOTICE", ERR_OK, "changing version from %s to %s", from, to);
    } else if (!moves) {
        session_notice(d->s, "NOTICE", ERR_OK, "version has not changed");
        return 0;
    }
    struct cat_object *copy = cat_object_copy(database);
    locale.version = actual;
    database_locale_set(copy, &locale);
    return moves ? ddl_icu_move(d, database, copy, err) : ddl_put(d, database, copy, err);
}

int ddl_database_locale_record_library(struct ddl *d, const char *library, struct err *err)
{
    int rc = ddl_own(d, d->view->db_oid, err);
    const struct cat_object *database = catalog_view_object(d->view, d->view->db_oid);
    struct database_locale locale = database_locale_get(database);
    if (rc || !database || locale.library)
        return rc;
    struct cat_object *copy = cat_object_copy(database);
    locale.library = library;
    database_locale_set(copy, &locale);
    return ddl_put(d, database, copy, err);
}
