/* migrate_database.c: creates Cairn's database with the source's locale, and compares locales. */
#include "client/migrate/migrate_int.h"

/* Returns the options of CREATE DATABASE, a name for the sort order, and whether that is an order
 * of the C library. The options name UTF-8, to which the import converts all text. The columns
 * of pg_database differ between versions. */
static const char locale_sql[] =
    "SELECT CASE provider WHEN 'i' THEN concat('LOCALE_PROVIDER icu ICU_LOCALE ', "
    "quote_literal(name),"
    " ' ICU_RULES ' || quote_literal(rules)) WHEN 'b' THEN format('LOCALE_PROVIDER builtin"
    " BUILTIN_LOCALE %L', name) ELSE format('LC_COLLATE %L LC_CTYPE %L',"
    " regexp_replace(name, '[.](?!utf8)[^@]*', '.UTF-8'),"
    " regexp_replace(ctype, '[.](?!utf8)[^@]*', '.UTF-8')) END,"
    " CASE WHEN name ~ '^(C|POSIX|PG_UNICODE_FAST)($|[.])' THEN 'C'"
    " ELSE concat(replace(split_part(name, '.', 1), '_', '-'), rules) END, provider = 'c'"
    " FROM (SELECT coalesce(j->>'datlocprovider', 'c'), coalesce(j->>'datlocale',"
    " j->>'daticulocale', j->>'datcollate'), j->>'datctype', j->>'daticurules' FROM (SELECT"
    " to_jsonb(d) FROM pg_database d WHERE datname = current_database()) d (j))"
    " l (provider, name, ctype, rules)";

/* Lists the tables whose rows are valid only in some sort orders. 100 is the default collation.
 * Each has a query that finds whether all its rows are valid in byte order, unless that query would
 * run anything but immutable built-in functions. */
static const char ordered_tables_sql[] =
    "WITH rule (root, t, condition, tree) AS (SELECT partrelid, relid::oid,"
    " pg_get_partition_constraintdef(relid), (SELECT string_agg(partexprs::text, '') FROM"
    " pg_partitioned_table WHERE partrelid IN (SELECT pg_partition_ancestors(p.relid)))"
    " FROM pg_partitioned_table, pg_partition_tree(partrelid) p WHERE partstrat = 'r'"
    " AND 100 = ANY (partcollation) UNION SELECT conrelid, conrelid, pg_get_expr(conbin, conrelid),"
    " conbin::text FROM pg_constraint,"
    " regexp_matches(conbin::text, ':opno (\\d+) [^{]*:inputcollid 100 ', 'g') found, pg_operator o"
    " WHERE conrelid <> 0 AND o.oid = found[1]::oid AND oprname IN ('<', '<=', '>', '>='))"
    " SELECT root::regclass, CASE WHEN NOT bool_or(coalesce(tree, '') ~ 'COERCETODOMAIN' OR EXISTS"
    " (SELECT FROM regexp_matches(tree, 'funcid (\\d+)', 'g') f, pg_proc p WHERE p.oid = f[1]::oid"
    " AND (p.oid >= 16384 OR provolatile <> 'i'))) THEN 'SELECT ' || string_agg(format("
    " 'NOT EXISTS (SELECT FROM (SELECT %s FROM ONLY %s) t WHERE NOT (%s))', (SELECT string_agg("
    " format('%I %s AS %1$I', attname, CASE attcollation WHEN 100 THEN 'COLLATE \"C\"' END), ', ')"
    " FROM pg_attribute WHERE attrelid = t AND NOT attisdropped), t::regclass,"
    " coalesce(condition, 'true')), ' AND ') END FROM rule GROUP BY root";

/* Runs CREATE DATABASE or DROP DATABASE from the database of the first connection. */
static int run_outside(struct migrate *m, const char *verb, const char *options, struct err *err)
{
    const char *name = m->options->database;
    m->target_conninfo = m->first_conninfo;
    migrate_sql_close(&m->target);
    if (migrate_sql_open(&m->target, m, MIGRATE_TARGET, err))
        return err->code;
    int rc = migrate_sql_run(&m->target, err, "%s DATABASE %s %s", verb,
                             migrate_sql_quote(name, '"', &m->arena), options);
    migrate_sql_close(&m->target);
    return rc;
}

int migrate_database_create(struct migrate *m, struct err *err)
{
    if (migrate_sql_run(&m->source, err, "%s", locale_sql))
        return err->code;
    const char *locale = migrate_sql_text(&m->source, 0, 0);
    migrate_print("database", "Creating \"%s\" with %s.", m->options->database, locale);
    if (run_outside(m, "CREATE", arena_printf(&m->arena, "TEMPLATE template0 %s", locale), err))
        return err_hint(err, "To choose another locale, create the database before the import.");
    struct buf conninfo = {0};
    buf_put_text(&conninfo, m->first_conninfo);
    migrate_sql_put_option(&conninfo, "dbname", m->options->database);
    m->target_conninfo = arena_strdup(&m->arena, buf_text(&conninfo));
    buf_done(&conninfo);
    return 0;
}

int migrate_database_drop(struct migrate *m, struct err *err)
{
    migrate_print("database", "Dropping \"%s\" again.", m->options->database);
    return run_outside(m, "DROP", "", err);
}

/* The target's result must be that of locale_sql. */
static int report_tables(struct migrate *m, bool is_different, int *unsupported_count,
                         struct err *err)
{
    struct migrate_sql *s = &m->source;
    bool sorts_bytes = strcmp(migrate_sql_text(&m->target, 0, 1), "C") == 0;
    if (migrate_sql_run(s, err, "%s", ordered_tables_sql))
        return err->code;
    PGresult *tables = PQcopyResult(s->result, PG_COPYRES_ATTRS | PG_COPYRES_TUPLES);
    int rc = 0;
    for (int i = 0; !rc && i < PQntuples(tables); i++) {
        bool may_fail = is_different;
        if (is_different && sorts_bytes && !PQgetisnull(tables, i, 1)) {
            rc = migrate_sql_run(s, err, "%s %s", m->search_path_sql, PQgetvalue(tables, i, 1));
            may_fail = rc || !migrate_sql_is_true(s, 0, 0);
        }
        migrate_print(may_fail ? "unsupported" : "note",
                      "A constraint or the partitions of %s may reject rows in that order.",
                      PQgetvalue(tables, i, 0));
        *unsupported_count += may_fail;
    }
    PQclear(tables);
    return rc;
}

int migrate_database_check(struct migrate *m, int *unsupported_count, struct err *err)
{
    struct migrate_sql *s = &m->source;
    if (migrate_sql_run(s, err, "%s", locale_sql) ||
        migrate_sql_run(&m->target, err, "%s", locale_sql))
        return err->code;
    const char *order = migrate_sql_text(s, 0, 1);
    bool is_different = strcmp(order, migrate_sql_text(&m->target, 0, 1)) != 0;
    if (is_different)
        migrate_print("note",
                      "The source sorts text by the locale %s, and Cairn's database by %s. To "
                      "copy the locale, give --database a name that does not exist yet.",
                      order, migrate_sql_text(&m->target, 0, 1));
    else if (migrate_sql_is_true(s, 0, 2) && strcmp(order, "C") != 0)
        migrate_print("note",
                      "Cairn sorts the locale %s as ICU does, which differs from the C "
                      "library in spaces and punctuation.",
                      order);
    else
        return 0;
    return report_tables(m, is_different, unsupported_count, err);
}
