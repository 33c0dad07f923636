/* config.c: reads the settings files and the environment, and applies their entries. */
#include "server/config/config.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/config/setting_file.h"
#include "base/err_text.h"
#include "base/runtime/env.h"
#include "server/config/agreement.h"
#include "server/session/pg_setting.h"

#define OPTION_PREFIX "CAIRN_"
#define SETTING_PREFIX "CAIRN_SET_"

enum { INCLUDE_DEPTH_MAX = 10, ENTRY_COUNT_MAX = 5000, FILE_MB_MAX = 16 };

struct loader {
    struct task *task;
    struct config *config;
    struct session_settings **settings;
    struct zone_cache *zones;
    struct config_entry **tail;
    int depth, entry_count;
    bool has_located_error;
};

/* ---- entries ---- */

static void put_origin(const struct config_entry *entry, struct buf *out)
{
    buf_put_text(out, entry->place);
    if (entry->line)
        buf_printf(out, ":%d", entry->line);
}

/* Adds the origin to the error. With nested includes, the innermost file is the one to correct. */
static int locate_error(struct loader *l, const struct config_entry *entry, struct err *err)
{
    if (l->has_located_error)
        return err->code;
    l->has_located_error = true;
    struct buf detail = {0};
    struct buf cause = {0};
    buf_printf(&detail, "%s%sThe error is in ", err_text_get(err, ERR_FIELD_DETAIL, &cause),
               *err->detail ? " " : "");
    buf_done(&cause);
    put_origin(entry, &detail);
    err_detail(err, "%s.", buf_text(&detail));
    buf_done(&detail);
    return err->code;
}

/* Translates a common spelling of a unit, as in "2GiB", to PostgreSQL's. Returns NULL if the value
 * has none. A lone "m" is refused, because it can mean minutes or megabytes. */
static const char *respell_unit(const char *value, struct arena *arena)
{
    static const char *const spellings[][4] = {
        {"B", "byte", "bytes"},   {"kB", "k", "Ki", "KiB"},
        {"MB", "M", "Mi", "MiB"}, {"GB", "G", "Gi", "GiB"},
        {"TB", "T", "Ti", "TiB"}, {"ms", "msec", "millisecond", "milliseconds"},
        {"d", "day", "days"},     {"s", "sec", "second", "seconds"},
        {"h", "hour", "hours"},   {"min", "mins", "minute", "minutes"}};
    size_t digits = strspn(value, "0123456789.");
    const char *unit = value + digits + strspn(value + digits, " \t");
    if (!digits || strcmp(unit, "m") == 0)
        return NULL;
    for (size_t i = 0; i < sizeof spellings / sizeof *spellings; i++)
        for (size_t k = 0; k < 4 && spellings[i][k]; k++)
            if (strcasecmp(unit, spellings[i][k]) == 0)
                return arena_printf(arena, "%.*s%s", (int)digits, value, spellings[i][0]);
    return NULL;
}

static int apply_setting(struct loader *l, struct config_entry *entry, struct err *err)
{
    if (!session_settings_configure(l->settings, entry->name, entry->value, l->zones, err))
        return 0;
    struct err second;
    const char *value = respell_unit(entry->value, &l->config->arena);
    if (!value || session_settings_configure(l->settings, entry->name, value, l->zones, &second))
        return err->code;
    entry->value = value;
    return 0;
}

/* Resolves a path that appears in the settings file `file`. */
static const char *resolve_path(struct loader *l, const char *file, const char *path)
{
    const char *slash = *path == '/' ? NULL : strrchr(file, '/');
    return arena_printf(&l->config->arena, "%.*s%s", slash ? (int)(slash - file + 1) : 0, file,
                        path);
}

static int apply_option(struct loader *l, int id, struct config_entry *entry, struct err *err)
{
    const struct option_info *info = option_info(id);
    entry->name = info->name;
    if (id == OPTION_ID_settings) {
        err_set(err, ERR_CONFIG_FILE_ERROR, "the option settings cannot be set here");
        return err_hint(err, "Use the flag --settings, or \"include\" in a settings file.");
    }
    if (info->type == OPTION_LIST)
        entry->value = options_merge_lists(entry->value, "", &l->config->arena);
    else if (!*entry->value)
        return err_set(err, ERR_CONFIG_FILE_ERROR, "the option %s must not be empty", info->name);
    if (info->type == OPTION_PATH && *entry->value == '~') {
        err_set(err, ERR_CONFIG_FILE_ERROR, "\"~\" is not expanded in the option %s", info->name);
        return err_hint(err, "Write the full path.");
    }
    if (info->type == OPTION_PATH && entry->source == CONFIG_FILE)
        entry->value = resolve_path(l, entry->place, entry->value);
    return options_set(&l->config->options, id, entry, err);
}

static int add_entry(struct loader *l, const struct config_entry *given, struct err *err)
{
    struct arena *arena = &l->config->arena;
    struct config_entry *entry = arena_memdup(arena, given, sizeof *given);
    entry->name = arena_strdup(arena, given->name);
    entry->value = arena_strdup(arena, given->value);
    entry->next = NULL;
    *l->tail = entry;
    l->tail = &entry->next;
    if (setting_find(entry->name) == SETTING_ID_ssl) /* agreement_check compares it. */
        return 0;
    int id = option_find(entry->name);
    return id < 0 ? apply_setting(l, entry, err) : apply_option(l, id, entry, err);
}

/* ---- files ---- */

struct open_file {
    struct loader *loader;
    const char *path;
    struct setting_file parser;
};

static int read_file(struct loader *l, const char *path, bool is_required, struct err *err);

static bool is_config_file(const char *name)
{
    return strcasecmp(name, "config_file") == 0;
}

/* Reads the files that a list of variables or flags names with PostgreSQL's config_file. */
static int read_config_files(struct loader *l, const struct config_entry *list, struct err *err)
{
    for (const struct config_entry *e = list; e; e = e->next)
        if (is_config_file(e->name) && read_file(l, e->value, true, err))
            return locate_error(l, e, err);
    return 0;
}

static int compare_names(const void *a, const void *b)
{
    return strcmp(((const struct fs_entry *)a)->name, ((const struct fs_entry *)b)->name);
}

/* Reads the files whose names end in ".conf" and do not start with a dot, in byte order. */
static int read_directory(struct loader *l, const char *path, struct err *err)
{
    struct fs_entry *files = NULL;
    size_t count = 0;
    enum fs_result result;
    int rc = fs_list(l->task, path, &result, &files, &count, err);
    if (!rc && result != FS_OK)
        rc = err_set(err, ERR_CONFIG_FILE_ERROR, "settings directory \"%s\" does not exist", path);
    if (!rc && count)
        qsort(files, count, sizeof *files, compare_names);
    for (size_t i = 0; !rc && i < count; i++) {
        const char *name = files[i].name, *suffix = strrchr(name, '.');
        if (*name != '.' && suffix && strcmp(suffix, ".conf") == 0)
            rc = read_file(l, arena_printf(&l->config->arena, "%s/%s", path, name), true, err);
    }
    free(files);
    return rc;
}

static int read_line(void *context, const char *name, const char *value, struct err *err)
{
    const struct open_file *file = context;
    struct loader *l = file->loader;
    if (++l->entry_count > ENTRY_COUNT_MAX)
        return err_set(err, ERR_CONFIG_FILE_ERROR, "the settings files have more than %d entries",
                       ENTRY_COUNT_MAX);
    bool is_include = strcasecmp(name, "include") == 0;
    if (is_include || strcasecmp(name, "include_if_exists") == 0)
        return read_file(l, resolve_path(l, file->path, value), is_include, err);
    bool names_other_file = is_config_file(name) && *value &&
                            strcmp(resolve_path(l, file->path, value), file->path) != 0;
    if (names_other_file)
        return read_file(l, resolve_path(l, file->path, value), true, err);
    if (strcasecmp(name, "include_dir") == 0)
        return read_directory(l, resolve_path(l, file->path, value), err);
    struct config_entry entry = {name, value, CONFIG_FILE, file->path, file->parser.line};
    return add_entry(l, &entry, err);
}

static int read_file(struct loader *l, const char *path, bool is_required, struct err *err)
{
    struct file_stat stat;
    enum fs_result result;
    if (l->depth > INCLUDE_DEPTH_MAX) {
        err_set(err, ERR_CONFIG_FILE_ERROR, "settings files are nested more than %d levels deep",
                INCLUDE_DEPTH_MAX);
        return err_hint(err, "Check whether \"%s\" includes itself.", path);
    }
    if (fs_stat(l->task, path, &result, &stat, err))
        return err->code;
    if (result == FS_OK && stat.size_bytes > (uint64_t)FILE_MB_MAX << 20)
        return err_set(err, ERR_CONFIG_FILE_ERROR, "settings file \"%s\" is larger than %d MB",
                       path, FILE_MB_MAX);
    struct buf text = {0};
    struct open_file file = {l, path, {read_line, &file}};
    int rc = file_read_all(l->task, path, &text, &result, err);
    if (!rc && result != FS_OK && is_required)
        rc = err_set(err, ERR_CONFIG_FILE_ERROR, "settings file \"%s\" does not exist", path);
    l->depth++;
    if (!rc && settings_read_file(buf_text(&text), text.len, &file.parser, err))
        rc = locate_error(l, &(struct config_entry){.place = path, .line = file.parser.line}, err);
    l->depth--;
    buf_done(&text);
    return rc;
}

/* ---- the environment ---- */

/* Returns the part of a variable's name that names an option or a setting, or NULL. */
static const char *strip_prefix(const char *name)
{
    if (strncmp(name, SETTING_PREFIX, strlen(SETTING_PREFIX)) == 0)
        return name + strlen(SETTING_PREFIX);
    if (strncmp(name, OPTION_PREFIX, strlen(OPTION_PREFIX)) != 0)
        return NULL;
    name += strlen(OPTION_PREFIX);
    return option_find(name) >= 0 ? name : NULL;
}

bool config_reads_variable(const char *name)
{
    return strip_prefix(name) != NULL;
}

/* Returns the list of the variables that configure the node. An empty variable counts as unset. */
static struct config_entry *list_variables(char **environment, struct arena *arena)
{
    struct config_entry *list = NULL;
    for (; environment && *environment; environment++) {
        const char *equals = strchr(*environment, '=');
        if (!equals || !equals[1])
            continue;
        const char *variable = arena_strndup(arena, *environment, equals - *environment);
        const char *stripped = strip_prefix(variable);
        if (!stripped)
            continue;
        char *name = arena_strdup(arena, stripped);
        for (char *at = name; *at; at++)
            *at = (char)tolower((unsigned char)*at);
        struct config_entry entry = {name, equals + 1, CONFIG_ENVIRONMENT, variable, .next = list};
        list = arena_memdup(arena, &entry, sizeof entry);
    }
    return list;
}

/* systemd names the directory that it created for the service. Any other source overrides it. */
static int default_store(struct options *o, struct err *err)
{
    static const char prefix[] = "STATE_DIRECTORY=";
    for (char **at = o->environment; at && *at; at++)
        if (strncmp(*at, prefix, strlen(prefix)) == 0 && !strchr(*at, ':')) {
            struct config_entry entry = {"store", *at + strlen(prefix), CONFIG_DEFAULT,
                                         "STATE_DIRECTORY"};
            return *entry.value ? options_set(o, OPTION_ID_store, &entry, err) : 0;
        }
    return 0;
}

/* ---- all sources ---- */

/* Returns the first entry with this name, starting at `entry`, or NULL. */
static const struct config_entry *find_entry(const struct config_entry *entry, const char *name)
{
    while (entry && strcasecmp(entry->name, name) != 0)
        entry = entry->next;
    return entry;
}

static int check_agreement(struct loader *l, struct err *err)
{
    for (const struct config_entry *e = l->config->entries; e; e = e->next) {
        bool is_overridden = find_entry(e->next, e->name) != NULL;
        if (!is_overridden && agreement_check(&l->config->options, e->name, e->value, err))
            return locate_error(l, e, err);
    }
    return 0;
}

int config_load(struct task *task, struct config *config, const struct options *command_line,
                struct session_settings **settings, struct zone_cache *zones, struct err *err)
{
    *config = (struct config){.options = *command_line};
    arena_init(&config->arena, NULL);
    struct options *o = &config->options;
    struct loader l = {task, config, settings, zones, &config->entries};
    const struct config_entry *variables = list_variables(o->environment, &config->arena);
    for (const struct config_entry *e = variables; e; e = e->next)
        if (strcmp(e->name, "settings") == 0 && options_set(o, OPTION_ID_settings, e, err))
            return err->code;
    if (o->settings && read_file(&l, o->settings, true, err))
        return err->code;
    if (read_config_files(&l, variables, err) || read_config_files(&l, o->assignments, err))
        return err->code;

    for (const struct config_entry *e = variables; e; e = e->next)
        if (strcmp(e->name, "settings") != 0 && add_entry(&l, e, err))
            return locate_error(&l, e, err);
    for (const struct config_entry *e = o->assignments; e; e = e->next)
        if (add_entry(&l, e, err))
            return locate_error(&l, e, err);
    /* These are two forms of one option, so the order of the sources applies across them. */
    if (o->given[OPTION_ID_token].source > o->given[OPTION_ID_token_file].source) {
        o->token_file = NULL;
        o->given[OPTION_ID_token_file] = (struct config_entry){0};
    }
    return default_store(o, err) ? err->code : check_agreement(&l, err);
}

void config_done(struct config *config)
{
    arena_done(&config->arena);
}

/* ---- reports ---- */

/* Returns the reason why this entry or a later one with its name has no effect, or NULL. */
static const char *find_reason(const struct config_entry *entry)
{
    int own = setting_find(entry->name);
    if (own == SETTING_ID_transaction_isolation || own == SETTING_ID_transaction_read_only ||
        own == SETTING_ID_transaction_deferrable)
        return "it applies to a single transaction; add the prefix \"default_\" to its name";
    const char *reason = pg_setting_why_no_effect(entry->name);
    if (reason)
        return reason;
    for (const struct config_entry *later; (later = find_entry(entry->next, entry->name));
         entry = later)
        if (strcmp(later->place, entry->place) == 0)
            return "a later line replaces its earlier value";
    return NULL;
}

void config_warn(const struct config *config,
                 void (*warn)(void *arg, const char *name, const char *reason), void *arg)
{
    for (const struct config_entry *e = config->entries; e; e = e->next) {
        const char *reason = find_entry(config->entries, e->name) == e ? find_reason(e) : NULL;
        if (reason)
            warn(arg, e->name, reason);
    }
}

static void describe_entry(const char *name, const char *value, const struct config_entry *entry,
                           struct buf *out)
{
    size_t comment_at = out->len + 48;
    buf_printf(out, "%s = '", name);
    for (; *value; value++)
        buf_printf(out, "%s%c", *value == '\'' ? "'" : "", *value);
    buf_printf(out, "'%*s # ", out->len < comment_at ? (int)(comment_at - out->len) : 0, "");
    put_origin(entry, out);
    buf_put_text(out, "\n");
}

void config_describe(const struct config *config, struct buf *out)
{
    for (int id = 0; id < OPTION_COUNT; id++) {
        const struct option_info *info = option_info(id);
        const struct config_entry *e = &config->options.given[id];
        if (e->value && id != OPTION_ID_settings)
            describe_entry(info->name, info->is_secret ? "(hidden)" : e->value, e, out);
    }
    for (const struct config_entry *e = config->entries; e; e = e->next)
        if (option_find(e->name) < 0 && !find_entry(e->next, e->name))
            describe_entry(e->name, e->value, e, out);
}
