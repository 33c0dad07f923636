/* check_catalog.c: the recorded versions of collations, and the OIDs of range types and casts. */
#include "planner/catalog/collation.h"
#include "planner/catalog/database.h"
#include "server/check/check_int.h"
#include "server/schema/type/ddl_type.h"
#include "server/upgrade/repair/copied_types.h"
#include "types/type/icu_library.h"
#include "types/type/module/range.h"

static const char repair_types[] = "SELECT cairn_repair_types();";

/* Returns false if the database's ICU library is missing. */
static bool check_library(struct check *c)
{
    const struct cat_object *database = catalog_view_object(c->d.view, c->d.view->db_oid);
    const char *library = database_locale_get(database).library;
    if (!library || icu_library_find(library))
        return true;
    const char *name = check_quote(c, database->name);
    const char *what = arena_printf(c->d.arena, "database %s uses ICU library %s, which is missing",
                                    name, library);
    const char *repair =
        arena_printf(c->d.arena, "ALTER DATABASE %s REFRESH COLLATION VERSION;", name);
    check_add_finding(c, (struct finding){"collation", database->name, what, repair});
    return false;
}

static void check_collation(struct check *c, const struct cat_object *obj)
{
    struct arena *arena = c->d.arena;
    const char *recorded = cat_attribute(obj, "version");
    char rules[COLLATOR_RULES_MAX];
    if (!recorded || !collation_is_icu(obj->oid))
        return;
    collation_rules(c->d.view, obj->oid, rules);
    const char *actual = collator_version_text(collator_version(rules), arena);
    if (strcmp(recorded, actual) == 0)
        return;
    const char *name = check_qualify(c, obj->namespace_oid, obj->name);
    const char *what =
        arena_printf(arena, "collation %s was created with version %s, but ICU provides version %s",
                     name, recorded, actual);
    const char *repair = arena_printf(arena, "ALTER COLLATION %s REFRESH VERSION;", name);
    check_add_finding(c, (struct finding){"collation", obj->name, what, repair});
}

static void check_type(struct check *c, const struct cat_object *obj)
{
    const char *name = check_qualify(c, obj->namespace_oid, obj->name), *what;
    if (ddl_range_has_wrong_oid(obj))
        what = arena_printf(c->d.arena, "range type %s is declared over %s, but is used as over %s",
                            name, ddl_type_name(&c->d, obj->type->base.type_oid),
                            ddl_type_name(&c->d, range_type_of(obj->oid).subtype));
    else if (ddl_has_foreign_oids(obj))
        what = arena_printf(c->d.arena, "range type %s uses a function of another database", name);
    else
        return;
    check_add_finding(c, (struct finding){"range_type", obj->name, what, repair_types});
}

static void check_cast(struct check *c, const struct cat_object *obj)
{
    if (!ddl_has_foreign_oids(obj))
        return;
    const char *name = arena_printf(c->d.arena, "%u", obj->oid);
    const char *what =
        arena_printf(c->d.arena, "cast %s uses a type or function of another database", name);
    check_add_finding(c, (struct finding){"cast", name, what, repair_types});
}

static void check_class(struct check *c, uint32_t class_oid,
                        void (*check_object)(struct check *, const struct cat_object *))
{
    const struct cat_object *obj;
    for (uint64_t at = 0; (obj = catalog_view_next(c->d.view, class_oid, &at));) {
        task_tick(c->d.task, 20);
        if (check_is_permitted(c, obj))
            check_object(c, obj);
    }
}

void check_types(struct check *c)
{
    if (check_library(c))
        check_class(c, CLASS_COLLATION, check_collation);
    check_class(c, CLASS_TYPE, check_type);
    check_class(c, CLASS_CAST, check_cast);
}
