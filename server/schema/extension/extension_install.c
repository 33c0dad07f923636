/* extension_install.c: checks and stores the files of an extension, and removes them. */
#include <string.h>

#include "server/schema/extension/extension_int.h"
#include "types/charset/charset.h"
#include "types/type/array.h"

/* Every node keeps the files of all extensions in memory. */
enum { FILES_MAX = 500, CONTROL_KB_MAX = 64, SCRIPT_KB_MAX = 4096, TOTAL_MB_MAX = 64 };

struct upload {
    const char *file_name, *suffix;
    struct extension_file_name parts;
    struct datum contents;
};

int extension_lock_files(struct ddl *d, const char *name, enum kv_table_lock mode, struct err *err)
{
    const struct cat_object *control;
    for (uint32_t locked = 0;
         (control = extension_file_find(d->view, name, ".control")) && control->oid != locked;) {
        locked = control->oid;
        if (ddl_lock_object(d, locked, mode, err))
            return err->code;
    }
    return 0;
}

static int remove_files(struct ddl *d, const char *name, struct err *err)
{
    const struct cat_object *file;
    for (uint64_t at = 0; (file = extension_file_next_installed(d->view, name, &at));)
        if (ddl_put(d, file, NULL, err))
            return err->code;
    return 0;
}

static int read_upload(struct ddl *d, const char *name, struct array *file_names,
                       struct array *contents, struct upload *u, struct err *err)
{
    struct datum file_name;
    if (!array_next(file_names, &file_name) || !array_next(contents, &u->contents) ||
        file_name.null || u->contents.null)
        return err_set(err, ERR_NULL_VALUE_NOT_ALLOWED, "file names and contents must not be null");
    u->file_name =
        arena_strndup(d->arena, (const char *)view_data(&file_name.u.bytes), file_name.u.bytes.len);
    u->suffix = strncmp(u->file_name, name, strlen(name)) == 0 ? u->file_name + strlen(name) : "";
    if (!extension_file_split(u->suffix, d->arena, &u->parts))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "\"%s\" is not the name of a control or script file of extension \"%s\"",
                       u->file_name, name);
    uint32_t size_kb_max = u->parts.is_script ? SCRIPT_KB_MAX : CONTROL_KB_MAX;
    if (u->contents.u.bytes.len > size_kb_max * 1024)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "file \"%s\" is larger than %u kB",
                       u->file_name, size_kb_max);
    return 0;
}

static int decode_text(struct ddl *d, const struct upload *u, int charset, struct cat_object *file,
                       struct err *err)
{
    const struct bytes_view *bytes = &u->contents.u.bytes;
    struct buf text = {0};
    struct err cause;
    int rc = charset_decode(charset, view_data(bytes), bytes->len, NULL, &text, &cause);
    if (!rc)
        cat_set_attribute(file, "text", buf_text(&text));
    buf_done(&text);
    task_tick(d->task, bytes->len / 64);
    return rc ? err_set(err, cause.code, "%s in file \"%s\"", cause.message, u->file_name) : 0;
}

static bool has_file(const struct ddl *d, const char *name, const char *suffix)
{
    return extension_file_is_installed(d->view, name) && extension_file_find(d->view, name, suffix);
}

static int put_file(struct ddl *d, const char *name, const struct upload *u, struct err *err)
{
    struct extension_control control = extension_control_defaults();
    uint32_t oid;
    if (has_file(d, name, u->suffix))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "file \"%s\" is given twice",
                       u->file_name);
    if ((u->parts.is_script &&
         extension_file_control(d->view, name, u->parts.to, d->arena, &control, err)) ||
        ddl_oid(d, &oid, err))
        return err->code;
    struct cat_object *file = cat_object_create(CLASS_EXTENSION_FILE, oid, 0, name);
    file->signature = arena_strdup(file->arena, u->suffix);
    return ddl_put_unless(decode_text(d, u, control.charset, file, err), d, NULL, file, err);
}

/* Stores the control files first, because they give the encoding of the scripts. */
static int put_files(struct ddl *d, const char *name, const struct upload *all, uint32_t count,
                     struct err *err)
{
    struct extension_control control;
    for (uint32_t i = 0; i < count; i++)
        if (!all[i].parts.is_script && put_file(d, name, &all[i], err))
            return err->code;
    if (!has_file(d, name, ".control"))
        return err_set(err, ERR_INVALID_PARAMETER_VALUE, "file \"%s.control\" is missing", name);
    for (uint32_t i = 0; i < count; i++)
        if (all[i].parts.is_script
                ? put_file(d, name, &all[i], err)
                : extension_file_control(d->view, name, all[i].parts.to, d->arena, &control, err))
            return err->code;
    return 0;
}

static int check_creatable(struct ddl *d, const char *name, struct err *err)
{
    struct extension_control control;
    struct extension_version *all = extension_file_versions(d->view, name, d->arena);
    if (extension_file_control(d->view, name, NULL, d->arena, &control, err))
        return err->code;
    const char *version = control.default_version;
    if (version ? extension_file_path(all, NULL, version, d->arena).n > 0 : all != NULL)
        return 0;
    if (version)
        err_set(err, ERR_INVALID_PARAMETER_VALUE,
                "extension \"%s\" has no installation script nor update path for version \"%s\"",
                name, version);
    else
        err_set(err, ERR_INVALID_PARAMETER_VALUE, "extension \"%s\" has no script", name);
    return err_hint(err, "Add %s--%s.sql, or name the directory that has the scripts.", name,
                    version ? version : "VERSION");
}

static int check_room(struct ddl *d, size_t size_bytes, struct err *err)
{
    const struct cat_object *file;
    for (uint64_t at = 0; (file = catalog_view_next(d->view, CLASS_EXTENSION_FILE, &at));)
        size_bytes += strlen(extension_file_text(file));
    if (size_bytes <= (size_t)TOTAL_MB_MAX << 20)
        return 0;
    err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "the files of all extensions would exceed %d MB",
            TOTAL_MB_MAX);
    return err_hint(err, "Leave out the update scripts of old versions.");
}

int extension_install(struct ddl *d, const char *name, const struct datum *file_names,
                      const struct datum *contents, struct err *err)
{
    struct array names, texts;
    if (!array_open(&file_names->u.bytes, &names) || !array_open(&contents->u.bytes, &texts) ||
        names.n != texts.n)
        return err_set(err, ERR_INVALID_PARAMETER_VALUE,
                       "the arrays of file names and contents must have the same length");
    uint32_t count = names.n;
    if (count > FILES_MAX)
        return err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "an extension can have at most %d files",
                       FILES_MAX);
    struct upload *all = arena_array(d->arena, struct upload, count + 1);
    for (uint32_t i = 0; i < count; i++)
        if (read_upload(d, name, &names, &texts, &all[i], err))
            return err->code;
    if (extension_lock_files(d, name, KV_ACCESS_EXCLUSIVE, err) || remove_files(d, name, err) ||
        check_room(d, contents->u.bytes.len, err) || put_files(d, name, all, count, err))
        return err->code;
    return check_creatable(d, name, err);
}

int extension_uninstall(struct ddl *d, const char *name, struct err *err)
{
    const struct cat_object *database;
    if (extension_lock_files(d, name, KV_ACCESS_EXCLUSIVE, err))
        return err->code;
    if (!has_file(d, name, ".control"))
        return err_set(err, ERR_UNDEFINED_OBJECT, "extension \"%s\" is not installed", name);
    for (uint64_t at = 0; (database = catalog_view_next(d->view, CLASS_DATABASE, &at));) {
        struct catalog_view inside = *d->view;
        inside.db_oid = database->oid;
        const struct cat_object *created = catalog_extension_named(&inside, name);
        if (created && !cat_extension_number(created)) {
            err_set(err, ERR_DEPENDENT_OBJECTS_STILL_EXIST,
                    "cannot uninstall extension \"%s\" because database \"%s\" uses it", name,
                    database->name);
            return err_hint(err, "Run DROP EXTENSION in that database first.");
        }
    }
    return remove_files(d, name, err);
}
