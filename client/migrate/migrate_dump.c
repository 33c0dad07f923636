/* migrate_dump.c: reads the source's schema with pg_dump. The dump passes through pg_restore,
 * because only an archive records which objects depend on which. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/hash.h"
#include "base/mem.h"
#include "client/cairnsql/cairnsql_split.h"
#include "client/migrate/migrate_int.h"

enum { PG_CLASS_OID = 1259 };

static bool starts_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static int run_tool(struct migrate *m, const char *const *argv, char **environment, int input_fd,
                    FILE *output, struct err *err)
{
    FILE *log = tmpfile();
    if (!log)
        return err_set(err, ERR_IO_ERROR, "could not create a temporary file: %s", strerror(errno));
    int rc = migrate_spawn(argv, environment, (int[]){input_fd, fileno(output), fileno(log)}, err);
    if (rc) {
        char *text = mem_alloc(ERR_TEXT_BYTES_MAX);
        ssize_t len = pread(fileno(log), text, ERR_TEXT_BYTES_MAX, 0);
        err_detail(err, "%.*s", len > 0 ? (int)len - 1 : 0, text);
        free(text);
        err_hint(err,
                 "PATH must have pg_dump and pg_restore of version %d or later, and the source's "
                 "user must be able to read all tables.",
                 m->is_reverse && m->postgresql_version < 150000 ? 15
                                                                 : m->postgresql_version / 10000);
    }
    fclose(log);
    lseek(fileno(output), 0, SEEK_SET);
    /* If the source has gone away, that is the cause, and it has another exit status. */
    struct err cause;
    if (rc && migrate_sql_run(&m->source, &cause, "SELECT")) {
        *err = cause;
        return err->code;
    }
    return rc;
}

/* Other users of the machine can read a program's arguments, so the password goes through the
 * environment. The key's password has no variable, and goes through a service file. */
static int run_with_passwords(struct migrate *m, const char *const *argv, FILE *output,
                              struct err *err)
{
    FILE *service = tmpfile();
    if (!service)
        return err_set(err, ERR_IO_ERROR, "could not create a temporary file: %s", strerror(errno));
    PQconninfoOption *options = PQconninfo(m->source.conn);
    fputs("[source]\n", service);
    for (const PQconninfoOption *o = options; o && o->keyword; o++)
        if (o->val && strcmp(o->keyword, "sslpassword") == 0)
            fprintf(service, "sslpassword=%s\n", o->val);
    PQconninfoFree(options);
    const char *added[] = {arena_printf(&m->dump_arena, "PGPASSWORD=%s", PQpass(m->source.conn)),
                           "PGSERVICEFILE=/dev/stdin", NULL};
    struct buf environment = {0};
    for (char **variable = environ; *variable; variable++)
        if (!starts_with(*variable, "PGSERVICEFILE="))
            buf_put(&environment, variable, sizeof *variable);
    buf_put(&environment, added, sizeof added);
    int rc =
        fseek(service, 0, SEEK_SET)
            ? err_set(err, ERR_IO_ERROR, "could not write a temporary file: %s", strerror(errno))
            : run_tool(m, argv, (char **)environment.data, fileno(service), output, err);
    buf_done(&environment);
    fclose(service);
    return rc;
}

static int write_script(struct migrate *m, FILE *archive, FILE *script, struct err *err)
{
    if (migrate_sql_run(&m->source, err, "SELECT current_user = session_user"))
        return err->code;
    const char *options = migrate_sql_source_options;
    if (m->is_reverse)
        options = m->postgresql_version >= 180000 ? "-c postgresql_version=18"
                                                  : "-c postgresql_version=15";
    const char *conninfo =
        arena_printf(&m->dump_arena, "%s service=source options='%s%s'",
                     migrate_sql_conninfo(m->source.conn, false, &m->dump_arena), options,
                     migrate_sql_is_true(&m->source, 0, 0) ? " -c role=none" : "");
    const char *dump[] = {"pg_dump",
                          "--format=custom",
                          "--schema-only",
                          "--encoding=UTF8",
                          "--no-publications",
                          "--no-subscriptions",
                          "--exclude-schema",
                          "cairn_(cutover|import|late)",
                          "--no-password",
                          "--dbname",
                          conninfo,
                          NULL};
    const char *restore[] = {
        "pg_restore", "--verbose", "--file=-", "--no-tablespaces", m->omits_owners ? "-Ox" : NULL,
        NULL};
    int rc = run_with_passwords(m, dump, archive, err);
    return rc ? rc : run_tool(m, restore, environ, fileno(archive), script, err);
}

/* Returns the text between a label and the next semicolon, or "". */
static const char *find_field(struct migrate *m, const char *line, const char *label)
{
    const char *at = strstr(line, label);
    at = at ? at + strlen(label) : "";
    return arena_strndup(&m->dump_arena, at, strcspn(at, ";"));
}

/* Returns the text between two labels, which can contain semicolons, or "". */
static const char *find_name(struct migrate *m, const char *line, const char *label,
                             const char *next_label)
{
    const char *at = strstr(line, label);
    at = at ? at + strlen(label) : "";
    const char *end = strstr(at, next_label);
    return arena_strndup(&m->dump_arena, at, end ? (size_t)(end - at) : 0);
}

/* Reads a comment between statements, and returns the object that the next statement belongs to. */
static struct migrate_object *read_comment(struct migrate *m, struct migrate_object *o,
                                           const char *line)
{
    if (starts_with(line, "-- TOC entry ")) {
        o = arena_new(&m->dump_arena, struct migrate_object);
        o->kind = o->name = o->sql = o->dependencies = "";
        o->id = (uint32_t)strtoul(find_field(m, line, "entry "), NULL, 10);
        if (strtoul(find_field(m, line, "class "), NULL, 10) == PG_CLASS_OID)
            o->relation = (uint32_t)strtoul(find_field(m, line, "OID "), NULL, 10);
        intmap_put(&m->objects, o->id, o);
    } else if (o && starts_with(line, "-- Name: ")) {
        const char *schema = find_name(m, line, "; Schema: ", "; Owner: ");
        o->kind = find_field(m, line, "; Type: ");
        o->name = find_name(m, line, "Name: ", "; Type: ");
        if (strcmp(schema, "-") != 0)
            o->name = arena_printf(&m->dump_arena, "%s.%s", schema, o->name);
        /* The triggers of an earlier cutover are not part of the user's schema. */
        if (strstr(line, " " MIGRATE_FENCE "; Type: TRIGGER;"))
            return NULL;
    }
    return o;
}

/* Removes the options for sharding, which PostgreSQL lacks, from a CREATE statement of Cairn. */
static void remove_sharding(struct buf *statement)
{
    const char *text = buf_text(statement);
    const char *list = strstr(text, "\nWITH (");
    if (!list)
        return;
    struct buf kept = {0};
    const char *at = list + strlen("\nWITH (");
    while (*at && *at != ')') {
        const char *option = at;
        for (bool is_quoted = false; *at && (is_quoted || !strchr(",)", *at)); at++)
            is_quoted ^= *at == '\'';
        if (!starts_with(option, "tablets=") && !starts_with(option, "distribute_by=") &&
            !starts_with(option, "colocate_with=") && !starts_with(option, "reference="))
            buf_printf(&kept, "%s%.*s", kept.len ? ", " : "\nWITH (", (int)(at - option), option);
        at += strspn(at, ", ");
    }
    buf_put_text(&kept, at + (*at && !kept.len));
    statement->len = (size_t)(list - text);
    buf_put(statement, kept.data, kept.len);
    buf_done(&kept);
}

/* Returns a hash of the statements that does not depend on their order, or -1 if the last one is
 * incomplete. */
static int64_t read_script(struct migrate *m, FILE *script)
{
    struct cairnsql_split split = {0};
    struct cairnsql_vars no_variables = {0};
    struct migrate_object *o = NULL;
    struct buf statement = {0};
    uint64_t hash = 0;
    char *line = NULL;
    size_t capacity = 0;
    while (getline(&line, &capacity, script) > 0) {
        line[strcspn(line, "\n")] = 0;
        if (statement.len) {
            buf_put_u8(&statement, '\n');
        } else if (starts_with(line, "--") || *line == '\\') {
            o = read_comment(m, o, line);
            continue;
        }
        size_t at = 0;
        while (cairnsql_split_line(&split, &no_variables, line, &at, &statement) ==
               SPLIT_SEMICOLON) {
            if (o && !starts_with(buf_text(&statement), "SET default_table")) {
                if (m->is_reverse && o->relation)
                    remove_sharding(&statement);
                migrate_statement_add(o, buf_text(&statement), &m->dump_arena);
                hash += hash_bytes(statement.data, statement.len, 0);
            }
            buf_reset(&statement);
            cairnsql_split_reset(&split);
        }
    }
    free(line);
    bool is_complete = !statement.len;
    buf_done(&statement);
    return is_complete ? (int64_t)(hash >> 1) : -1;
}

/* The script lists dependencies only for some objects, and the table of contents for all. */
static void read_dependencies(struct migrate *m, FILE *contents)
{
    struct migrate_object *o = NULL;
    char *line = NULL;
    size_t capacity = 0;
    while (getline(&line, &capacity, contents) > 0) {
        if (*line != ';')
            o = intmap_get(&m->objects, strtoul(line, NULL, 10));
        else if (o && starts_with(line, ";\tdepends on:"))
            o->dependencies = find_field(m, line, ":");
    }
    free(line);
}

int migrate_dump_probe(struct migrate *m, int64_t *hash, struct err *err)
{
    if (migrate_sql_run(&m->source, err,
                        "SELECT sum(hashtext(concat(oid, relispartition)))"
                        " + (SELECT count(*) FROM pg_enum)" MIGRATE_USER_RELATIONS
                        "AND relname !~ '^pg_toast' AND oid NOT IN (SELECT indexrelid FROM "
                        "pg_index WHERE NOT indisvalid)"))
        return err->code;
    *hash = migrate_sql_number(&m->source, 0, 0);
    return 0;
}

static int read_archive(struct migrate *m, FILE *archive, FILE *script, FILE *contents,
                        struct err *err)
{
    const char *list[] = {"pg_restore", "--list", "--verbose", NULL};
    intmap_clear(&m->objects);
    arena_reset(&m->dump_arena);
    if (migrate_dump_probe(m, &m->relations_hash, err) ||
        migrate_access_probe(m, &m->access_hash, err) || write_script(m, archive, script, err))
        return err->code;
    int64_t hash = read_script(m, script);
    if (hash < 0) {
        err_set(err, ERR_SYNTAX_ERROR, "the source's schema could not be split into statements");
        return err_hint(err, "Move this database with pg_dump and pg_restore.");
    }
    m->schema_hash = hash;
    lseek(fileno(archive), 0, SEEK_SET);
    if (run_tool(m, list, environ, fileno(archive), contents, err))
        return err->code;
    read_dependencies(m, contents);
    return 0;
}

int migrate_dump_read(struct migrate *m, struct err *err)
{
    FILE *files[] = {tmpfile(), tmpfile(), tmpfile()};
    int rc =
        files[0] && files[1] && files[2]
            ? read_archive(m, files[0], files[1], files[2], err)
            : err_set(err, ERR_IO_ERROR, "could not create a temporary file: %s", strerror(errno));
    for (int i = 0; i < 3; i++)
        if (files[i])
            fclose(files[i]);
    return rc;
}
