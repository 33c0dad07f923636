/* migrate_enum.c: gives the target's enum types the labels that the source has added. */
#include "client/migrate/migrate_int.h"

#define LABELS                                                                                     \
    "ARRAY(SELECT enumlabel::text FROM pg_enum WHERE enumtypid = y.oid ORDER BY enumsortorder)"

int migrate_enum_extend(struct migrate *m, bool *has_added, struct err *err)
{
    struct migrate_sql *s = &m->target;
    if (migrate_sql_run(&m->source, err,
                        "SELECT string_agg(format('(%%L, %%L::text[])', oid::regtype, " LABELS
                        "), ',')"
                        " FROM pg_type y WHERE typtype = 'e'"))
        return err->code;
    *has_added = false;
    if (!*migrate_sql_text(&m->source, 0, 0))
        return 0;
    if (migrate_sql_run(
            s, err,
            "SELECT min(name) FILTER (WHERE known <> ARRAY(SELECT l FROM unnest(wanted)"
            " WITH ORDINALITY w (l, n) WHERE l = ANY (known) ORDER BY n)),"
            " string_agg((SELECT string_agg(format('ALTER TYPE %%s ADD VALUE %%L %%s;', name, l,"
            " coalesce('AFTER ' || quote_literal(wanted[n - 1]),"
            " 'BEFORE ' || quote_literal(known[1]))), '' ORDER BY n)"
            " FROM unnest(wanted) WITH ORDINALITY w (l, n) WHERE l <> ALL (known)), '')"
            " FROM (SELECT name, wanted, " LABELS " known FROM (VALUES %s) v (name, wanted)"
            " JOIN pg_type y ON y.oid = to_regtype(name)) e",
            migrate_sql_text(&m->source, 0, 0)))
        return err->code;
    if (*migrate_sql_text(s, 0, 0))
        return migrate_additions_refuse(m, migrate_sql_text(s, 0, 0), err);
    if (!*migrate_sql_text(s, 0, 1) || m->options->goal == MIGRATE_REPORT)
        return 0;
    *has_added = true;
    migrate_print("new", "%s", migrate_sql_text(s, 0, 1));
    return migrate_sql_run(s, err, "%s", migrate_sql_text(s, 0, 1));
}
