/* ddl_database_locale.c: reads the locale options of CREATE DATABASE. */
#include "server/schema/ddl_database_locale.h"

#include <string.h>
#include <strings.h>

#include "base/cluster_version.h"
#include "planner/catalog/database.h"
#include "server/schema/common/ddl_collation_use.h"
#include "server/schema/ddl_icu_move.h"
#include "storage/kv_cluster_version.h"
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
};

static const char *choose_name(const struct request *r, int option, const char *inherited)
{
    if (r->values[option])
        return r->values[option];
    return r->values[LOCALE] ? r->values[LOCALE] : inherited;
}

/* Reads LC_COLLATE or LC_CTYPE. `name` has the template's name, and gets the one to store. */
static int read_libc(struct request *r, int option, const char **name, struct locale_rules *rules,
                     struct err *err)
{
    const char *given = choose_name(r, option, NULL), *chosen = given ? given : *name;
    if (chosen && !locale_name_read_libc(chosen, r->arena, rules)) {
        err_set(err, ERR_WRONG_OBJECT_TYPE, "invalid %s locale name: \"%s\"",
                option == COLLATE ? "LC_COLLATE" : "LC_CTYPE", chosen);
        return err_hint(err, "If the locale name is specific to ICU, use ICU_LOCALE.");
    }
    if (given && !locale_name_is_installable(given)) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "locale \"%s\" is not available", given);
        return err_hint(err, "Name a language and a country with the encoding UTF-8, as in "
                             "\"en_US.UTF-8\".");
    }

    if (chosen && strcmp(chosen, "POSIX") == 0)
        *name = "C";
    else
        *name = chosen && strcmp(chosen, DATABASE_LOCALE_DEFAULT) != 0 ? chosen : NULL;
    return 0;
}

static int add_tailoring(struct request *r, const char *tailoring, struct err *err)
{
    const char *rules = arena_printf(r->arena, "%s\n%s", r->locale.rules.order, tailoring);
    if (strlen(rules) >= COLLATOR_DEFINITION_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "the ICU rules are too long");
    if (!collator_version(rules))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "the ICU rules are not valid");

    r->locale.rules.order = rules;
    return 0;
}

static int read_icu(struct request *r, struct err *err)
{
    struct database_locale *locale = &r->locale;
    const char *given = choose_name(r, ICU_LOCALE, NULL);
    const char *name = given ? given : locale->icu_locale;
    const char *tailoring = r->values[RULES] ? r->values[RULES] : database_locale_tailoring(locale);
    if (!name)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "ICU locale must be specified");
    if (!locale_name_read_icu(name, r->arena, &locale->rules) ||
        (given && !locale_name_has_icu_language(given)))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "ICU locale \"%s\" is not known", name);

    locale->icu_locale = *name ? name : "und";
    locale->collate = choose_name(r, COLLATE, locale->collate);
    locale->ctype = choose_name(r, CTYPE, locale->ctype);
    return tailoring && *tailoring ? add_tailoring(r, tailoring, err) : 0;
}

static int read_locale(struct request *r, const char *provider, struct err *err)
{
    struct database_locale *locale = &r->locale;
    struct locale_rules collate = {0}, ctype = {0};
    const char *builtin = locale->builtin ? locale->builtin : DATABASE_LOCALE_DEFAULT;
    locale->builtin = NULL;
    if (strcasecmp(provider, "icu") == 0)
        return read_icu(r, err);

    /* The tools of PostgreSQL 15 do not know this provider, so its locales become those of libc. */
    if (strcasecmp(provider, "builtin") == 0) {
        const char *name = choose_name(r, BUILTIN_LOCALE, builtin);
        if (!locale_name_read_builtin(name, &ctype))
            return err_set(err, ERR_WRONG_OBJECT_TYPE,
                           "invalid locale name \"%s\" for builtin provider", name);
        r->values[COLLATE] = r->values[CTYPE] = locale->builtin = name;
    }

    locale->icu_locale = NULL;
    if (read_libc(r, COLLATE, &locale->collate, &collate, err) ||
        read_libc(r, CTYPE, &locale->ctype, &ctype, err))
        return err->code;
    locale->rules = (struct locale_rules){collate.order, ctype.letters};
    if (locale->builtin && !ctype.letters)
        locale->rules.letters = COLLATOR_SIMPLE;
    return 0;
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
    locale->search = is_ascii ? COLLATOR_ASCII : NULL;
    locale->libc = store_level(d->s->node->store) >= LIBC_COLLATION_LEVEL ? DATABASE_LIBC : NULL;

    if (!locale->library && database_locale_uses_icu(locale))
        locale->library = ddl_choose_library(d);
}

/* Fills r->values, and returns whether any option has a value. */
static bool read_values(struct request *r, const struct ast_list *options)
{
    bool has_any = false;
    for (uint32_t i = 0; i < ast_count(options); i++) {
        const struct ast_def_elem *option = ast_to(def_elem, options->items[i]);
        for (int k = 0; k < OPTION_COUNT; k++)
            if (strcmp(option->name, option_names[k]) == 0 &&
                (r->values[k] = option_value(option, r->arena)))
                has_any = true;
    }
    return has_any;
}

static const char *choose_provider(const struct request *r)
{
    if (r->values[PROVIDER])
        return r->values[PROVIDER];
    if (r->locale.builtin && !r->values[LOCALE])
        return "builtin";
    return r->locale.icu_locale ? "icu" : "libc";
}

static int check_provider(const struct request *r, const char *provider, struct err *err)
{
    bool is_icu = strcasecmp(provider, "icu") == 0;
    if (!is_icu && (r->values[ICU_LOCALE] || r->values[RULES]))
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                       "ICU %s cannot be specified unless locale provider is ICU",
                       r->values[ICU_LOCALE] ? "locale" : "rules");
    if (r->values[BUILTIN_LOCALE] && strcasecmp(provider, "builtin") != 0)
        return err_set(err, ERR_INVALID_OBJECT_DEFINITION,
                       "BUILTIN_LOCALE cannot be specified unless locale provider is builtin");
    return 0;
}

static bool has_same_libc_order(const struct request *r, const struct database_locale *inherited)
{
    struct locale_rules now = {0};
    bool are_libc = !r->locale.icu_locale && !inherited->icu_locale && inherited->collate;
    return are_libc && locale_name_read_libc(inherited->collate, r->arena, &now) && now.order &&
           r->locale.rules.order && strcmp(now.order, r->locale.rules.order) == 0;
}

int ddl_database_locale_apply(struct ddl *d, struct cat_object *database,
                              const struct cat_object *template, const struct ast_list *options,
                              struct err *err)
{
    struct database_locale inherited = database_locale_get(template);
    struct request r = {.arena = d->arena, .locale = inherited};
    bool has_options = read_values(&r, options);
    const char *provider = choose_provider(&r);
    if (has_options && (check_provider(&r, provider, err) || read_locale(&r, provider, err)))
        return err->code;

    /* The template's indexes and partitions are ordered by its own locale. A libc name keeps the
     * order that it had when the template was created. */
    bool copies_tables = template && has_tables(d, template);
    if (copies_tables && has_same_libc_order(&r, &inherited))
        r.locale.rules.order = inherited.rules.order;
    bool differs = !database_locale_is_alike(&r.locale, &inherited);
    if (differs && copies_tables) {
        err_set(err, ERR_INVALID_PARAMETER_VALUE,
                "new locale is incompatible with the locale of the template database");
        return err_hint(err, "Use the same locale as in the template database, or use template0 "
                             "as template.");
    }

    if (!copies_tables)
        complete_for_empty(d, &r.locale);
    if (r.values[VERSION])
        r.locale.version = r.values[VERSION];
    else if (differs || !r.locale.version)
        r.locale.version = database_locale_actual_version(&r.locale, d->arena);

    database_locale_set(database, &r.locale);
    return 0;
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
