/* tablet_stream.c: the sender and the receiver of tablet streams. */
#include "storage/tablet/tablet_stream.h"

#include <stdlib.h>

#include "base/config/optimization.h"
#include "base/hashmap.h"
#include "base/mem.h"
#include "storage/lsm/lsm_kept.h"
#include "storage/lsm/transfer/lsm_adopt.h"
#include "storage/tablet/snapshot_inbox.h"
#include "storage/tablet/store_int.h"

enum { PIECE_BYTES = 256 << 10, SLEEP_NS_MAX = 100000000 };
enum { PART_STATE = 1, PART_TABLET, PART_FILE, PART_DATA, PART_CLOSE, PART_END, PART_KEPT };
enum { LISTED_FILE_BYTES = 16 };

/* ---- sending ---- */

void tablet_pin(struct lsm *lsm, uint64_t flushed, struct sent_tablet *out)
{
    *out = (struct sent_tablet){.id = lsm_id(lsm)};
    out->files = lsm_adopt_take_durable(lsm, &out->flushed);
    if (out->flushed < flushed)
        out->flushed = flushed;
    kv_schema_encode(lsm_schema(lsm), &out->schema);
}

void tablet_unpin(struct sent_tablet *tablet)
{
    lsm_snapshot_release(tablet->files);
    buf_done(&tablet->schema);
}

size_t tablet_list_files(const struct sent_tablet *tablet, struct buf *list)
{
    size_t n_files;
    const struct manifest_file *files = lsm_snapshot_files(tablet->files, &n_files);
    for (size_t i = 0; i < n_files; i++) {
        buf_put_le64(list, files[i].uid);
        buf_put_le64(list, files[i].size_bytes);
    }
    return n_files;
}

static int send_part(struct task *task, struct rpc_stream *stream, uint8_t kind,
                     const struct buf *msg, const void *payload, size_t payload_len,
                     struct err *err)
{
    struct buf head = {0};
    buf_put_u8(&head, kind);
    if (msg)
        buf_put(&head, msg->data, msg->len);
    int rc = rpc_stream_send(task, stream, head.data, head.len, payload, payload_len, err);
    buf_done(&head);
    return rc;
}

int tablet_send_state(struct task *task, struct rpc_stream *stream, const struct buf *state,
                      struct err *err)
{
    int rc = 0;
    for (size_t at = 0; at < state->len && !rc; at += PIECE_BYTES) {
        size_t n = state->len - at < PIECE_BYTES ? state->len - at : PIECE_BYTES;
        rc = send_part(task, stream, PART_STATE, NULL, state->data + at, n, err);
    }
    return rc;
}

/* Enforces the copy rate limit, which all streams of the store in one direction share through
 * `booked_until`. Reserves the next time slot for `bytes` bytes, and sleeps until it begins. */
static int throttle(struct task *task, struct store *store, _Atomic mono_ns *booked_until,
                    size_t bytes, struct err *err)
{
    uint64_t rate = atomic_load(&store->copies.rate);
    mono_ns now = env_mono_ns(task->env), booked = atomic_load(booked_until), start;
    do
        start = rate && booked > now ? booked : now;
    while (rate && !atomic_compare_exchange_weak(booked_until, &booked,
                                                 start + bytes * UINT64_C(1000000000) / rate));
    while (!atomic_load(&store->stopping)) {
        now = env_mono_ns(task->env);
        if (now >= start || atomic_load(&store->copies.rate) != rate)
            return 0;
        if (task_sleep(task, start - now < SLEEP_NS_MAX ? start - now : SLEEP_NS_MAX, err))
            return err->code;
    }
    return err_set(err, ERR_ADMIN_SHUTDOWN, "the store is closing");
}

static int send_file_head(struct task *task, struct rpc_stream *stream, uint8_t kind,
                          const struct manifest_file *file, struct err *err)
{
    struct buf msg = {0};
    buf_put_le64(&msg, file->run);
    if (file->stamped)
        buf_put_le64(&msg, file->max_ts);
    int rc = send_part(task, stream, kind, &msg, NULL, 0, err);
    buf_done(&msg);
    return rc;
}

static int send_file(struct task *task, struct rpc_stream *stream, struct store *store,
                     const struct sent_tablet *tablet, const struct manifest_file *file,
                     struct err *err)
{
    if (tablet->before_file && tablet->before_file(task, tablet->arg, err))
        return err->code;

    struct lsm_snapshot *files = tablet->files;
    int rc = lsm_file_verify(task, files, file->number, err);
    if (rc)
        return rc;
    rc = send_file_head(task, stream, PART_FILE, file, err);
    uint8_t *piece = mem_alloc(PIECE_BYTES);
    size_t got = 1;
    for (uint64_t at = 0; !rc && got; at += got) {
        rc = lsm_file_read(task, files, file->number, at, piece, PIECE_BYTES, &got, err);
        if (!rc && !tablet->is_urgent)
            rc = throttle(task, store, &store->copies.sent_at, got, err);
        if (!rc && got)
            rc = send_part(task, stream, PART_DATA, NULL, piece, got, err);
        if (!rc)
            snapshot_count(store, SNAPSHOT_SENT, got);
    }
    free(piece);
    return rc ? rc : send_part(task, stream, PART_CLOSE, NULL, NULL, 0, err);
}

int tablet_send(struct task *task, struct rpc_stream *stream, const struct sent_tablet *tablet,
                struct store *store, struct err *err)
{
    size_t n_files;
    const struct manifest_file *files = lsm_snapshot_files(tablet->files, &n_files);
    struct buf msg = {0};
    buf_put_le64(&msg, tablet->id.storage);
    buf_put_le16(&msg, tablet->id.shard);
    buf_put_le64(&msg, tablet->flushed);
    buf_put_le32(&msg, (uint32_t)n_files);
    buf_put_sized(&msg, tablet->schema.data, tablet->schema.len);
    if (tablet->id.guest_group)
        buf_put_le16(&msg, tablet->id.guest_group);
    int rc = send_part(task, stream, PART_TABLET, &msg, NULL, 0, err);
    buf_done(&msg);
    for (size_t i = 0; i < n_files && !rc; i++)
        rc = tablet->is_kept && tablet->is_kept[i]
                 ? send_file_head(task, stream, PART_KEPT, &files[i], err)
                 : send_file(task, stream, store, tablet, &files[i], err);
    return rc;
}

int tablet_send_end(struct task *task, struct rpc_stream *stream, struct err *err)
{
    return send_part(task, stream, PART_END, NULL, NULL, 0, err);
}

/* ---- receiving ---- */

static int fail_malformed(struct err *err)
{
    return err_set(err, ERR_DATA_CORRUPTED, "malformed snapshot");
}

void tablets_in_init(struct tablets_in *in, struct store *store)
{
    *in = (struct tablets_in){.store = store};
    arena_init(&in->arena, NULL);
}

void tablets_in_expect(struct tablets_in *in, uint32_t n_tablets)
{
    in->cap_tablets = n_tablets;
    in->tablets = arena_array(&in->arena, struct received_tablet, n_tablets + 1);
}

/* Marks the listed files that the group has kept, and deletes its other kept files. */
static int find_kept(struct task *task, struct tablets_in *in, const struct intmap *by_uid,
                     struct err *err)
{
    struct lsm_kept_name *names = NULL;
    size_t n = 0;
    int rc = lsm_kept_list(task, in->store->lsm, &names, &n, err);
    for (size_t i = 0; i < n && !rc; i++) {
        if (names[i].group != in->group)
            continue;
        struct listed_file *listed = intmap_get(by_uid, names[i].uid);
        if (listed) {
            listed->was_kept = true;
            in->kept_bytes += listed->size_bytes;
        } else {
            rc = lsm_kept_remove(task, in->store->lsm, names[i], err);
        }
    }
    free(names);
    return rc;
}

/* Pins the listed files that the replica has, because it may compact or drop them at any time. */
static void pin_installed(struct task *task, struct tablets_in *in, const struct intmap *by_uid)
{
    struct manifest *manifest = lsm_node_manifest(in->store->lsm);
    struct manifest_pin *pins;
    size_t count = manifest_pin_group(manifest, in->group, &pins);
    for (size_t i = 0; i < count; i++) {
        task_tick(task, 1);
        struct listed_file *listed = intmap_get(by_uid, pins[i].uid);
        bool is_missing = listed && !listed->was_kept && !listed->pin.number;
        if (is_missing && listed->size_bytes == pins[i].size_bytes) {
            listed->pin = pins[i];
            in->pinned_bytes += listed->size_bytes;
        } else {
            manifest_pin_release(manifest, &pins[i]);
        }
    }
    free(pins);
}

int tablets_in_resume(struct task *task, struct tablets_in *in, struct buf_reader list,
                      struct err *err)
{
    if (buf_reader_left(&list) % LISTED_FILE_BYTES)
        return fail_malformed(err);
    struct intmap by_uid;
    intmap_init(&by_uid);
    in->n_listed = buf_reader_left(&list) / LISTED_FILE_BYTES;
    in->listed = arena_array(&in->arena, struct listed_file, in->n_listed + 1);
    for (struct listed_file *f = in->listed; f < in->listed + in->n_listed; f++) {
        task_tick(task, 1);
        f->uid = buf_take_le64(&list);
        f->size_bytes = buf_take_le64(&list);
        f->is_repeated = !f->uid || intmap_get(&by_uid, f->uid);
        if (!f->is_repeated)
            intmap_put(&by_uid, f->uid, f);
    }
    int rc = find_kept(task, in, &by_uid, err);
    if (!rc)
        pin_installed(task, in, &by_uid);
    intmap_done(&by_uid);
    return rc;
}

/* Records progress. Fails if the transfer has been superseded, or if the store is closing. */
static int note_progress(const struct tablets_in *in, struct err *err)
{
    if (atomic_load(&in->store->stopping))
        return err_set(err, ERR_ADMIN_SHUTDOWN, "the store is closing");
    return in->claim ? snapshot_claim_renew(in->claim, err) : 0;
}

/* Returns whether an error means that a file is corrupt, or that its encryption key is gone. */
static bool is_unusable(int rc)
{
    return lsm_is_unreadable(rc) || rc == ERR_CONFIG_FILE_ERROR;
}

/* An unusable file is no error, because the sender then sends its own copy. */
static int verify_pinned_file(struct task *task, struct tablets_in *in, struct listed_file *listed,
                              struct err *err)
{
    struct manifest_file *file = arena_zalloc(&in->arena, sizeof *file);
    int rc = lsm_kept_verify_pinned(task, in->store->lsm, &listed->pin, &in->arena, file, err);
    if (rc && !is_unusable(rc))
        return rc;

    err_clear(err);
    listed->installed = rc ? NULL : file;
    in->pinned_bytes -= rc ? listed->size_bytes : 0;
    if (rc || store_has_bug(in->store, STORE_BUG_REUSE_UNPINNED)) {
        manifest_pin_release(lsm_node_manifest(in->store->lsm), &listed->pin);
        listed->pin.number = 0;
    }
    return note_progress(in, err);
}

static bool is_reused(const struct listed_file *listed)
{
    return listed->was_kept || listed->installed;
}

int tablets_in_answer(struct task *task, struct tablets_in *in, struct buf *answer, struct err *err)
{
    for (struct listed_file *f = in->listed; f < in->listed + in->n_listed; f++) {
        if (f->pin.number && verify_pinned_file(task, in, f, err))
            return err->code;
        buf_put_u8(answer, is_reused(f));
    }
    return 0;
}

static int read_tablet(struct tablets_in *in, struct buf_reader *msg, struct err *err)
{
    if (in->n_tablets == in->cap_tablets)
        return fail_malformed(err);
    struct received_tablet *tablet = &in->tablets[in->n_tablets];
    *tablet = (struct received_tablet){0};
    tablet->id.storage = buf_take_le64(msg);
    tablet->id.shard = buf_take_le16(msg);
    tablet->flushed = buf_take_le64(msg);
    tablet->cap_files = buf_take_le32(msg);
    size_t len;
    const uint8_t *schema = buf_take_sized(msg, &len);
    tablet->id.guest_group = buf_reader_left(msg) ? buf_take_le16(msg) : 0;
    if (msg->bad || tablet->cap_files > 1u << 16)
        return fail_malformed(err);
    tablet->files = arena_array(&in->arena, struct manifest_file, tablet->cap_files + 1);
    struct kv_schema *decoded;
    const uint8_t *copy = arena_memdup(&in->arena, schema, len);
    int rc = kv_schema_decode(copy, len, &in->arena, &decoded, err);
    if (rc)
        return rc;
    tablet->schema = decoded;
    in->n_tablets++;
    return 0;
}

/* Returns the tablet that the next file belongs to, or NULL if no further file is expected. */
static struct received_tablet *find_open_tablet(const struct tablets_in *in)
{
    struct received_tablet *tablet = in->n_tablets ? &in->tablets[in->n_tablets - 1] : NULL;
    bool is_listed = !in->listed || in->n_arrived < in->n_listed;
    return tablet && tablet->n_files < tablet->cap_files && is_listed ? tablet : NULL;
}

static void set_run(struct manifest_file *file, uint64_t run, hlc_time stamp)
{
    file->run = run;
    if (stamp)
        manifest_file_stamp(file, stamp);
}

static int close_file(struct task *task, struct tablets_in *in, struct err *err)
{
    struct received_tablet *tablet = find_open_tablet(in);
    if (!in->incoming || !tablet)
        return fail_malformed(err);
    struct lsm_incoming *incoming = in->incoming;
    in->incoming = NULL;
    struct manifest_file *file = &tablet->files[tablet->n_files];
    int rc = lsm_incoming_finish(task, incoming, &in->arena, file, err);
    if (rc)
        return rc;
    set_run(file, in->run, in->stamp);
    tablet->n_files++;
    if (!in->listed)
        return 0;
    struct listed_file *listed = &in->listed[in->n_arrived++];
    if (is_reused(listed) || listed->uid != file->uid || listed->size_bytes != file->size_bytes)
        return fail_malformed(err);
    listed->file = file;
    return in->claim && !listed->is_repeated
               ? lsm_kept_add(task, in->store->lsm, in->group, file, err)
               : 0;
}

/* A kept file is verified only after the last element, so that an attempt which breaks early does
 * not spend its time on that. Until then it has a number that no file has. */
static int note_kept_file(struct tablets_in *in, struct err *err)
{
    struct received_tablet *tablet = find_open_tablet(in);
    if (!tablet || !in->listed || !is_reused(&in->listed[in->n_arrived]))
        return fail_malformed(err);

    struct listed_file *listed = &in->listed[in->n_arrived++];
    listed->file = &tablet->files[tablet->n_files++];
    if (listed->installed)
        *listed->file = *listed->installed;
    else
        listed->file->number = manifest_file_number(lsm_node_manifest(in->store->lsm));
    set_run(listed->file, in->run, in->stamp);
    return 0;
}

/* A corrupt kept file is deleted, so the next attempt sends it. */
static int verify_kept_file(struct task *task, struct tablets_in *in,
                            const struct listed_file *listed, struct err *err)
{
    struct lsm_kept_name name = {in->group, listed->uid};
    struct manifest_file *file = listed->file;
    uint64_t run = file->run;
    hlc_time stamp = file->stamped ? file->max_ts : 0;
    struct err unremoved; /* The next attempt would try again. */
    int rc = lsm_kept_verify(task, in->store->lsm, name, listed->size_bytes, &in->arena, file, err);
    if (is_unusable(rc))
        (void)!lsm_kept_remove(task, in->store->lsm, name, &unremoved);
    set_run(file, run, stamp);
    return rc ? rc : note_progress(in, err);
}

/* Turns the kept files into ordinary ones, which a manifest edit may name. */
static int take_kept_files(struct task *task, struct tablets_in *in, struct err *err)
{
    const struct listed_file *end = in->listed + in->n_listed;
    uint64_t reused_bytes = 0;
    int rc = 0;
    for (const struct listed_file *f = in->listed; f < end && !rc; f++) {
        rc = f->was_kept ? verify_kept_file(task, in, f, err) : 0;
        reused_bytes += is_reused(f) ? f->size_bytes : 0;
    }
    for (const struct listed_file *f = in->listed; f < end && !rc; f++)
        if (!f->is_repeated && !f->installed)
            rc = lsm_kept_take(task, in->store->lsm, in->group, f->file, err);
    if (!rc)
        rc = lsm_kept_sync(task, in->store->lsm, err);
    if (!rc)
        snapshot_count(in->store, SNAPSHOT_REUSED, reused_bytes);
    if (!rc && reused_bytes && store_has_bug(in->store, STORE_BUG_KEPT_FILE_OMITTED))
        in->tablets[0].n_files = 0;
    return rc;
}

static int write_piece(struct task *task, struct tablets_in *in, const struct rpc_in *part,
                       struct err *err)
{
    struct store *store = in->store;
    if (!in->incoming)
        return fail_malformed(err);
    snapshot_count(store, SNAPSHOT_RECEIVED, part->payload_len);
    int rc = in->is_urgent
                 ? 0
                 : throttle(task, store, &store->copies.received_at, part->payload_len, err);
    return rc ? rc : lsm_incoming_write(task, in->incoming, part->payload, part->payload_len, err);
}

static int read_part(struct task *task, struct tablets_in *in, const struct rpc_in *part,
                     struct err *err)
{
    struct buf_reader msg = buf_reader_of(part->msg, part->msg_len);
    uint8_t kind = buf_take_u8(&msg);
    switch (kind) {
    case PART_STATE:
        buf_put(&in->state, part->payload, part->payload_len);
        return 0;
    case PART_TABLET:
        return in->incoming ? fail_malformed(err) : read_tablet(in, &msg, err);
    case PART_FILE:
    case PART_KEPT:
        in->run = buf_take_le64(&msg);
        in->stamp = buf_reader_left(&msg) ? buf_take_le64(&msg) : 0;
        if (in->incoming || msg.bad)
            return fail_malformed(err);
        return kind == PART_KEPT ? note_kept_file(in, err)
                                 : lsm_incoming_open(task, in->store->lsm, &in->incoming, err);
    case PART_DATA:
        return write_piece(task, in, part, err);
    case PART_CLOSE:
        return close_file(task, in, err);
    case PART_END:
        in->ended =
            !in->incoming && in->n_tablets == in->cap_tablets && in->n_arrived == in->n_listed;
        return in->ended ? 0 : fail_malformed(err);
    default:
        return fail_malformed(err);
    }
}

int tablets_in_receive(struct task *task, struct tablets_in *in, struct rpc_stream *stream,
                       struct err *err)
{
    int rc = 0;
    while (!rc && !in->ended) {
        enum rpc_recv_result result;
        struct rpc_in part;
        rc = rpc_stream_recv(task, stream, &result, &part, err);
        if (!rc && result == RPC_END)
            rc = fail_malformed(err);
        if (!rc)
            rc = read_part(task, in, &part, err);
        if (!rc)
            rc = note_progress(in, err);
    }
    return rc || !in->claim ? rc : take_kept_files(task, in, err);
}

/* Deletes the files that have arrived, except for those that the manifest owns. */
static void discard_files(struct task *task, const struct tablets_in *in)
{
    struct manifest *manifest = lsm_node_manifest(in->store->lsm);
    for (uint32_t i = 0; i < in->n_tablets; i++) {
        for (uint32_t k = 0; k < in->tablets[i].n_files; k++) {
            const struct manifest_file *file = &in->tablets[i].files[k];
            if (!manifest_has_file(manifest, file->number))
                lsm_files_discard(task, in->store->lsm, file, 1);
        }
    }
}

void tablets_in_done(struct task *task, struct tablets_in *in, bool taken)
{
    if (in->incoming)
        lsm_incoming_abort(task, in->incoming);
    if (!taken)
        discard_files(task, in);

    /* After a failed edit, only recovery knows which files the tablets have. */
    for (size_t i = 0; i < in->n_listed && !atomic_load(&in->store->failed); i++)
        if (in->listed[i].pin.number)
            manifest_pin_release(lsm_node_manifest(in->store->lsm), &in->listed[i].pin);

    buf_done(&in->state);
    arena_done(&in->arena);
}
