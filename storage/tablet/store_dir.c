/* store_dir.c: see store_dir.h. */
#include "storage/tablet/store_dir.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/crc32c.h"
#include "base/rpc/rpc.h"
#include "base/runtime/env.h"
#include "storage/tablet/store.h"

static const char magic[8] = {'C', 'A', 'I', 'R', 'N', 'S', 'T', 'O'};
enum { IDENTITY_HEAD = 16, FORMAT_AT = 8, CRC_AT = 12, ROSTER_AT = 49, RESERVE_BYTES = 64 << 10 };
enum { FLAG_COMPLETE = 1, FLAG_TABLESPACES = 2 };
/* The cluster versions that have changed the layout. Stores and logs keep records of each. */
enum { LAYOUT_VERSIONED = 6, LAYOUT_ADDED_GROUPS = 7, LAYOUT_ZONES = 10, LAYOUT_GENERATIONS = 11 };

void store_text_put(struct buf *out, const char *text)
{
    buf_put_sized(out, text, strlen(text));
}

static struct node_set take_set(struct buf_reader *in, const struct store_identity *id)
{
    return id->level >= LAYOUT_GENERATIONS ? node_set_take(in)
                                           : node_set_from_mask(buf_take_le64(in));
}

static void put_generation(struct buf *out, const struct store_node *node)
{
    buf_put_varint(out, node->generation);
    buf_put_varint(out, node->first_group);
    buf_put_varint(out, node->joined_version);
    buf_put_varint(out, node->removed_version);
}

static uint32_t take_at_most(struct buf_reader *in, uint32_t max)
{
    uint64_t value = buf_take_varint(in);
    in->bad |= value > max;
    return (uint32_t)value;
}

static void take_generation(struct buf_reader *in, struct store_node *node)
{
    node->generation = take_at_most(in, STORE_GENERATION_MAX);
    node->first_group = take_at_most(in, PLACE_DATA_GROUP_FIRST + PLACE_DATA_GROUPS_MAX);
    node->joined_version = take_at_most(in, UINT32_MAX);
    node->removed_version = take_at_most(in, UINT32_MAX);
}

static void put_roster(struct buf *out, const struct store_identity *id)
{
    buf_put_le32(out, id->roster.n_founders);
    node_set_put(out, id->roster.aside);
    node_set_put(out, id->roster.spare);
    node_set_put(out, id->roster.leaving);
    node_set_put(out, id->roster.gone);
    for (uint32_t i = 0; i <= id->n_data_groups; i++)
        node_set_put(out, id->roster.holders[i]);
    buf_put_le32(out, id->roster.n_added);
    buf_put_le32(out, id->roster.n_closed);
    for (uint32_t i = 0; i < id->roster.n_added; i++)
        node_set_put(out, id->roster.born[i]);
    buf_put_u8(out, id->roster.replication_factor);
}

void store_identity_encode(const struct store_identity *identity, struct buf *out)
{
    size_t at = out->len;
    assert(identity->level >= CLUSTER_VERSION_OLDEST);
    buf_put(out, magic, sizeof magic);
    buf_put_le32(out, STORE_IDENTITY_VERSION);
    buf_put_le32(out, 0);
    buf_put(out, identity->cluster_id, 16);
    buf_put_le32(out, identity->node_id);
    buf_put_le32(out, identity->boot_epoch);
    buf_put_le32(out, identity->n_data_groups);
    buf_put_le32(out, identity->n_nodes);
    bool has_tablespaces = tablespace_record_is_needed(identity);
    buf_put_u8(out,
               (identity->complete ? FLAG_COMPLETE : 0) | (has_tablespaces ? FLAG_TABLESPACES : 0));
    buf_put_le32(out, identity->roster.version);
    buf_put_le32(out, identity->level);
    if (identity->roster.version)
        put_roster(out, identity);
    for (uint32_t i = 0; i < identity->n_nodes; i++) {
        buf_put_varint(out, identity->nodes[i].id);
        store_text_put(out, identity->nodes[i].rpc);
        store_text_put(out, identity->nodes[i].sql);
        store_text_put(out, identity->nodes[i].http);
        if (!identity->roster.version)
            continue;
        buf_put_le64(out, identity->nodes[i].nonce);
        buf_put_le32(out, identity->nodes[i].drained_epoch);
        store_text_put(out, identity->nodes[i].zone);
        put_generation(out, &identity->nodes[i]);
    }
    if (has_tablespaces)
        tablespace_record_put(out, identity);
    recovery_record_put(out, &identity->roster.recovery, 1 + identity->n_data_groups);
    const uint8_t *body = out->data + at + IDENTITY_HEAD;
    uint32_t crc = crc32c(0, body, out->len - at - IDENTITY_HEAD);
    store_le32(out->data + at + CRC_AT, crc);
}

void store_text_take(struct buf_reader *in, char *out, size_t size)
{
    size_t len;
    const uint8_t *text = buf_take_sized(in, &len);
    if (in->bad || len >= size) {
        in->bad = true;
        return;
    }
    memcpy(out, text, len);
    out[len] = 0;
}

static bool take_added(struct buf_reader *in, struct store_identity *id)
{
    struct store_roster *r = &id->roster;
    r->n_added = buf_take_le32(in);
    r->n_closed = buf_take_le32(in);
    if ((r->n_added && r->n_added >= id->n_data_groups) || r->n_closed > r->n_added)
        return false;
    for (uint32_t i = 0; i < r->n_added; i++) {
        r->born[i] = take_set(in, id);
        uint32_t count = node_set_count(r->born[i]);
        /* A tablespace can be created on a single node. */
        if ((count != PLACE_REPLICAS && count != 1) ||
            !node_set_is_subset(r->born[i], node_set_upto(id->n_nodes)))
            return false;
    }
    return true;
}

static bool take_roster(struct buf_reader *in, struct store_identity *id)
{
    struct store_roster *r = &id->roster;
    r->n_founders = buf_take_le32(in);
    r->aside = take_set(in, id);
    r->spare = take_set(in, id);
    r->leaving = take_set(in, id);
    r->gone = take_set(in, id);
    struct node_set named = node_set_union(node_set_union(r->aside, r->spare), r->leaving);
    bool has_zones = id->level >= LAYOUT_ZONES;
    for (uint32_t i = 0; i <= id->n_data_groups; i++) {
        r->holders[i] = take_set(in, id);
        named = node_set_union(named, r->holders[i]);
        if (node_set_is_empty(r->holders[i]) ||
            node_set_count(r->holders[i]) > (has_zones ? PLACE_REPLICAS_MAX : PLACE_REPLICAS))
            return false;
    }
    if (id->level >= LAYOUT_ADDED_GROUPS && !take_added(in, id))
        return false;
    r->replication_factor = has_zones ? buf_take_u8(in) : 0;
    if (r->replication_factor && r->replication_factor != PLACE_REPLICAS_MAX)
        return false;
    return r->n_founders && r->n_founders <= id->n_nodes &&
           node_set_is_subset(r->gone, node_set_upto(id->n_nodes)) &&
           node_set_is_subset(named, store_identity_known(id)) &&
           !node_set_overlaps(r->aside, r->spare) && !node_set_is_empty(store_identity_counted(id));
}

static bool decode_body(struct buf_reader *in, uint32_t format, struct store_identity *id)
{
    const uint8_t *cluster = buf_take(in, 16);
    if (!cluster)
        return false;
    memcpy(id->cluster_id, cluster, 16);
    id->node_id = buf_take_le32(in);
    id->boot_epoch = buf_take_le32(in);
    id->n_data_groups = buf_take_le32(in);
    id->n_nodes = buf_take_le32(in);
    uint8_t flags = buf_take_u8(in);
    id->complete = flags & FLAG_COMPLETE;
    bool has_roster = format > 1 && (id->roster.version = buf_take_le32(in)) != 0;
    id->level = format > 2 ? buf_take_le32(in) : 0;
    if (format > 2 ? id->level < LAYOUT_VERSIONED : format == 2 && !has_roster)
        return false;
    uint32_t nodes_max = id->level >= LAYOUT_GENERATIONS ? STORE_NODES_MAX : NODE_MASK_MAX;
    if (id->n_nodes < 1 || id->n_nodes > nodes_max || id->node_id < 1 ||
        id->node_id > id->n_nodes || flags > (FLAG_COMPLETE | FLAG_TABLESPACES) ||
        id->n_data_groups > PLACE_DATA_GROUPS_MAX || (has_roster && !take_roster(in, id)))
        return false;
    for (uint32_t i = 0; i < id->n_nodes; i++) {
        id->nodes[i].id = (uint32_t)buf_take_varint(in);
        store_text_take(in, id->nodes[i].rpc, STORE_ADDRESS_MAX);
        store_text_take(in, id->nodes[i].sql, STORE_ADDRESS_MAX);
        store_text_take(in, id->nodes[i].http, STORE_ADDRESS_MAX);
        id->nodes[i].nonce = has_roster ? buf_take_le64(in) : 0;
        id->nodes[i].drained_epoch = has_roster ? buf_take_le32(in) : 0;
        if (has_roster && id->level >= LAYOUT_ZONES)
            store_text_take(in, id->nodes[i].zone, STORE_ZONE_MAX);
        if (has_roster && id->level >= LAYOUT_GENERATIONS)
            take_generation(in, &id->nodes[i]);
        if (id->nodes[i].id != i + 1)
            return false;
    }
    if ((flags & FLAG_TABLESPACES) && !tablespace_record_take(in, id))
        return false;
    if (has_roster && id->level >= LAYOUT_GENERATIONS &&
        !recovery_record_take(in, &id->roster.recovery, 1 + id->n_data_groups))
        return false;
    return !in->bad && buf_reader_left(in) == 0;
}

int store_identity_decode(const void *data, size_t len, struct store_identity *out,
                          struct err *err)
{
    struct buf_reader in = buf_reader_of(data, len);
    const uint8_t *m = buf_take(&in, sizeof magic);
    uint32_t version = buf_take_le32(&in), crc = buf_take_le32(&in);
    if (in.bad || memcmp(m, magic, sizeof magic) != 0)
        return err_set(err, ERR_DATA_CORRUPTED, "store identity file is corrupt");
    if (version < 1 || version > STORE_IDENTITY_VERSION)
        return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                       "store has format version %u, but this server supports version %d", version,
                       STORE_IDENTITY_VERSION);
    struct store_identity *id = calloc(1, sizeof *id);
    if (!id)
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
    bool ok = crc32c(0, in.at, buf_reader_left(&in)) == crc && decode_body(&in, version, id);
    uint32_t level = id->level; /* what follows it may have a form of that level */
    if (ok && level <= RPC_LEVEL)
        *out = *id;
    free(id);
    if (level > RPC_LEVEL) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "store has cluster version %u, but this server supports only up to version %d",
                level, RPC_LEVEL);
        return err_hint(err, "The cluster was finalized with a newer release of Cairn. Start the "
                             "node with that release.");
    }
    return ok ? 0 : err_set(err, ERR_DATA_CORRUPTED, "store identity file is corrupt");
}

uint32_t store_identity_roster_version(const void *data, size_t len)
{
    const uint8_t *bytes = data;
    bool has_one = len >= ROSTER_AT + 4 && load_le32(bytes + FORMAT_AT) > 1;
    return has_one ? load_le32(bytes + ROSTER_AT) : 0;
}

void store_identity_groups(const struct store_identity *id, struct store_group_config *groups)
{
    const struct store_roster *r = &id->roster;
    uint32_t n_first = id->n_data_groups - r->n_added;
    place_groups(r->version ? r->n_founders : id->n_nodes, n_first, groups);
    for (uint32_t i = 0; i < r->n_added; i++) {
        struct store_group_config *g = &groups[1 + n_first + i];
        *g = (struct store_group_config){.group_id = PLACE_DATA_GROUP_FIRST + n_first + i};
        for (uint32_t node = 0; (node = node_set_next(r->born[i], node));)
            g->nodes[g->n_replicas++] = node;
    }
}

void store_cluster_text(const uint8_t cluster_id[16], char *out)
{
    for (int i = 0; i < 16; i++)
        snprintf(out + 2 * i, 3, "%02x", cluster_id[i]);
}

void store_dir_path(const struct store_dir *dir, const char *name, char *out, size_t size)
{
    snprintf(out, size, "%s/%s", dir->path, name);
}

/* A log without an identity belongs to a store whose identity was lost: never start afresh over it.
 * */
static int check_fresh(struct task *task, struct store_dir *dir, struct err *err)
{
    char path[256];
    store_dir_path(dir, "log", path, sizeof path);
    struct file_stat st;
    enum fs_result result;
    int rc = fs_stat(task, path, &result, &st, err);
    if (rc)
        return rc;
    if (result == FS_OK)
        return err_set(err, ERR_DATA_CORRUPTED,
                       "store directory \"%s\" contains a WAL but no identity file", dir->path);
    return 0;
}

/* What a store that never got its identity may have left. */
static bool is_of_fresh_store(const char *name, bool locked_before)
{
    if (locked_before && strncmp(name, "KEYS", 4) == 0)
        return true;
    return strcmp(name, "LOCK") == 0 || strcmp(name, "lost+found") == 0 ||
           strncmp(name, "IDENTITY", 8) == 0 || strcmp(name, "RESERVE") == 0 ||
           strcmp(name, "log") == 0 || strcmp(name, "certs") == 0 || strcmp(name, "icu") == 0 ||
           (locked_before && (strcmp(name, "temp") == 0 || strncmp(name, ".s.PGSQL.", 9) == 0));
}

/* Before anything is written: a directory that holds something else is not ours to fill. */
static int check_not_foreign(struct task *task, const struct store_dir *dir, struct err *err)
{
    struct fs_entry *entries = NULL;
    size_t n = 0;
    enum fs_result result;
    bool is_store = false, locked = false;
    int rc = fs_list(task, dir->path, &result, &entries, &n, err);
    for (size_t i = 0; !rc && i < n; i++) {
        is_store = is_store || strcmp(entries[i].name, "IDENTITY") == 0;
        locked = locked || strcmp(entries[i].name, "LOCK") == 0;
    }
    for (size_t i = 0; !rc && !is_store && i < n; i++) {
        if (is_of_fresh_store(entries[i].name, locked))
            continue;
        rc = err_set(err, ERR_OBJECT_NOT_IN_PREREQUISITE_STATE,
                     "directory \"%s\" is not a store and is not empty: it contains \"%.60s\"",
                     dir->path, entries[i].name);
        err_hint(err, "Set --store to an empty directory or to one that does not exist yet.");
    }
    free(entries);
    return rc;
}

/* The new directory's own name must survive a crash too. */
static int sync_parent(struct task *task, const char *path, struct err *err)
{
    char parent[256];
    snprintf(parent, sizeof parent, "%s", path);
    char *slash = strrchr(parent, '/');
    if (slash && slash != parent)
        *slash = 0;
    else
        snprintf(parent, sizeof parent, "%s", slash ? "/" : ".");
    return fs_sync_dir(task, parent, err);
}

static int read_identity(struct task *task, struct store_dir *dir, struct err *err)
{
    char path[256];
    store_dir_path(dir, "IDENTITY", path, sizeof path);
    struct buf content;
    buf_init(&content);
    enum fs_result result;
    int rc = file_read_all(task, path, &content, &result, err);
    if (!rc && result == FS_OK) {
        rc = store_identity_decode(content.data, content.len, &dir->identity, err);
        dir->has_identity = rc == 0;
    } else if (!rc) {
        rc = check_fresh(task, dir, err);
    }
    buf_done(&content);
    return rc;
}

int store_dir_open(struct task *task, const char *path, struct store_dir **out, struct err *err)
{
    struct store_dir *dir = calloc(1, sizeof *dir);
    if (!dir)
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
    snprintf(dir->path, sizeof dir->path, "%s", path);
    dir->env = task->env;
    mutex_init(&dir->writing);
    enum fs_result result;
    char lock_path[256];
    int rc = 0;
    if (strlen(path) >= sizeof dir->path)
        rc = err_set(err, ERR_INVALID_PARAMETER_VALUE, "store path is too long");
    if (!rc)
        rc = fs_mkdir(task, path, &result, err);
    if (!rc && result == FS_NOT_FOUND)
        rc = err_set(err, ERR_IO_ERROR,
                     "could not create store directory \"%s\": its parent directory does not exist",
                     path);
    if (!rc && result == FS_OK)
        rc = sync_parent(task, path, err);
    if (!rc && result != FS_OK)
        rc = check_not_foreign(task, dir, err);
    store_dir_path(dir, "LOCK", lock_path, sizeof lock_path);
    if (!rc)
        rc = fs_lock(task, lock_path, &result, &dir->lock, err);
    if (!rc && result != FS_OK)
        rc = err_set(err, ERR_OBJECT_IN_USE,
                     "store directory \"%s\" is in use by another server", path);
    if (!rc)
        rc = read_identity(task, dir, err);
    if (rc) {
        store_dir_close(task, dir);
        return rc;
    }
    *out = dir;
    return 0;
}

void store_dir_close(struct task *task, struct store_dir *dir)
{
    if (!dir)
        return;
    if (dir->lock)
        file_close(task, dir->lock);
    free(dir);
}

/* Room for the next identity, so that a store whose disk is full can be started. */
static int keep_reserve(struct task *task, const char *path, size_t len, struct err *err)
{
    struct file *file;
    enum fs_result result;
    int rc = file_open(task, path, FILE_WRITE | FILE_CREATE, &result, &file, err);
    if (rc)
        return rc == ERR_DISK_FULL ? 0 : rc;
    rc = file_allocate(task, file, 2 * len > RESERVE_BYTES ? 2 * len : RESERVE_BYTES, err);
    file_close(task, file);
    return rc == ERR_DISK_FULL ? 0 : rc; /* next time */
}

static int write_identity(struct task *task, const struct store_dir *dir,
                          const struct store_identity *identity, struct err *err)
{
    char path[256], reserve[256];
    store_dir_path(dir, "IDENTITY", path, sizeof path);
    store_dir_path(dir, "RESERVE", reserve, sizeof reserve);
    struct buf content;
    buf_init(&content);
    store_identity_encode(identity, &content);
    int rc = file_replace(task, path, content.data, content.len, err);
    if (rc == ERR_DISK_FULL) {
        enum fs_result result;
        rc = fs_unlink(task, reserve, &result, err);
        if (!rc)
            rc = file_replace(task, path, content.data, content.len, err);
    }
    size_t len = content.len;
    buf_done(&content);
    return rc ? rc : keep_reserve(task, reserve, len, err);
}

int store_dir_update(struct task *task, struct store_dir *dir,
                     void (*change)(struct store_identity *identity, void *arg), void *arg,
                     struct err *err)
{
    struct store_identity *next = malloc(sizeof *next);
    if (!next)
        return err_set(err, ERR_OUT_OF_MEMORY, "out of memory");
    mutex_lock_always(task, &dir->writing);
    *next = dir->identity;
    change(next, arg);
    int rc = write_identity(task, dir, next, err);
    if (!rc) {
        dir->identity = *next;
        dir->has_identity = true;
    }
    mutex_unlock(task, &dir->writing);
    free(next);
    return rc;
}

static void raise_epoch(struct store_identity *identity, void *arg)
{
    identity->boot_epoch++;
}

int store_dir_boot(struct task *task, struct store_dir *dir, struct err *err)
{
    const struct store_identity *id = &dir->identity;
    if ((id->boot_epoch + 1) % store_epoch_base(1) == 0) {
        err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "a store cannot be started more than %u times",
                store_epoch_base(1) - 1);
        return err_hint(err, "Start with an empty directory to join as a new node.");
    }
    return store_dir_update(task, dir, raise_epoch, NULL, err);
}
