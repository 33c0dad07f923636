/* migrate_statement.c: separates the access to a dumped object from its definition, so that an
 * import can follow changes of owners, privileges and policies. It relies on the fixed forms that
 * pg_dump prints, in which only keywords have capitals outside quotes. */
#include "base/hash.h"
#include "client/migrate/migrate_int.h"

/* Returns the first occurrence of `words` outside quotes, or NULL. */
static const char *find_words(const char *text, const char *words)
{
    for (char quote = 0; *text; text++) {
        if (!quote && strncmp(text, words, strlen(words)) == 0)
            return text;
        if (*text == quote)
            quote = 0;
        else if (!quote && (*text == '"' || *text == '\''))
            quote = *text;
    }
    return NULL;
}

/* Returns the statement that undoes a GRANT or a REVOKE, also within ALTER DEFAULT PRIVILEGES. */
static const char *invert_privilege(const char *sql, struct arena *arena)
{
    const char *revoke = find_words(sql, "REVOKE ");
    const char *verb = revoke ? revoke : find_words(sql, "GRANT ");
    const char *preposition = verb ? find_words(verb, revoke ? " FROM " : " TO ") : NULL;
    if (!preposition)
        return NULL;

    const char *what = strchr(verb, ' '), *who = strchr(preposition + 1, ' ');
    int who_len = (int)strlen(who) - 1;
    const char *option = find_words(who, " WITH GRANT OPTION");
    return arena_printf(arena, "%.*s%s%.*s %s%.*s%s;", (int)(verb - sql), sql,
                        revoke ? "GRANT" : "REVOKE", (int)(preposition - what), what,
                        revoke ? "TO" : "FROM", option ? (int)(option - who) : who_len, who,
                        revoke ? "" : " CASCADE");
}

/* Statements are undone in reverse order, so the two ends of a grantor's section change places. */
static void note_privilege(struct migrate_object *o, const char *sql, struct arena *arena)
{
    const char *undo;
    if (find_words(sql, "SET SESSION AUTHORIZATION ") == sql) {
        o->grantor_sql = arena_strdup(arena, sql);
        undo = "RESET SESSION AUTHORIZATION;";
    } else if (find_words(sql, "RESET SESSION AUTHORIZATION") == sql) {
        undo = o->grantor_sql;
    } else {
        undo = invert_privilege(sql, arena);
    }

    /* One unknown statement leaves the object without an undo, so that its change is refused. */
    const char *earlier = *o->sql ? o->undo : "";
    o->undo = undo && earlier ? arena_printf(arena, "%s%s", undo, earlier) : NULL;
}

static const char *drop_policy(const char *sql, struct arena *arena)
{
    const char *name = sql + strlen("CREATE POLICY "), *on = find_words(name, " ON ");
    const char *table = on ? on + strlen(" ON ") : NULL;
    const char *end = table ? find_words(table, " ") : NULL;
    int len = end ? (int)(end - name) : (int)strlen(name) - 1;
    return arena_printf(arena, "DROP POLICY %.*s;", len, name);
}

void migrate_statement_add(struct migrate_object *o, const char *sql, struct arena *arena)
{
    bool is_alter = strncmp(sql, "ALTER ", strlen("ALTER ")) == 0;
    const char *enable = is_alter ? find_words(sql, " ENABLE ROW LEVEL SECURITY") : NULL;
    if (strcmp(o->kind, "ACL") == 0 || strcmp(o->kind, "DEFAULT ACL") == 0)
        note_privilege(o, sql, arena);
    else if (strncmp(sql, "CREATE POLICY ", strlen("CREATE POLICY ")) == 0)
        o->undo = drop_policy(sql, arena);
    else if (enable)
        o->undo = arena_printf(arena, "%.*s DISABLE ROW LEVEL SECURITY;", (int)(enable - sql), sql);
    else if (is_alter &&
             (find_words(sql, " OWNER TO ") || find_words(sql, " FORCE ROW LEVEL SECURITY")))
        o->access_sql = arena_printf(arena, "%s%s", o->access_sql ? o->access_sql : "", sql);
    else
        o->definition_hash = hash_bytes(sql, strlen(sql), o->definition_hash + o->relation) >> 1;
    o->sql = arena_printf(arena, "%s%s\n", o->sql, sql);
}
