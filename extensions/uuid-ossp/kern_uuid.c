/* The uuid-ossp extension: time-based and name-based UUIDs as defined by RFC 4122. Version 4 UUIDs
 * use the implementation of gen_random_uuid. */
#include <openssl/evp.h>

#include "base/runtime/env.h"
#include "types/func/kern_row.h"

static int give_uuid(struct kern_row *r, uint8_t *uuid, uint8_t version)
{
    uuid[6] = (uint8_t)((uuid[6] & 0x0f) | version << 4);
    uuid[8] = (uint8_t)((uuid[8] & 0x3f) | 0x80);
    return give_bytes(r, uuid, 16);
}

ROW_KERNEL(uuid_nil)
{
    return give_bytes(r, arena_zalloc(r->arena, 16), 16);
}

static int give_namespace(struct kern_row *r, uint32_t first)
{
    buf_put_be32(r->text, first);
    buf_put(r->text, "\x9d\xad\x11\xd1\x80\xb4\x00\xc0\x4f\xd4\x30\xc8", 12);
    return give_text(r);
}
ROW_KERNEL(uuid_ns_dns)
{
    return give_namespace(r, 0x6ba7b810);
}
ROW_KERNEL(uuid_ns_url)
{
    return give_namespace(r, 0x6ba7b811);
}
ROW_KERNEL(uuid_ns_oid)
{
    return give_namespace(r, 0x6ba7b812);
}
ROW_KERNEL(uuid_ns_x500)
{
    return give_namespace(r, 0x6ba7b814);
}

/* Generates a time-based UUID. The clock sequence and node id are random on every call, so cores
 * and nodes need no coordination. */
ROW_KERNEL(uuid_generate_v1)
{
    /* In units of 100 ns since the UUID epoch in 1582. */
    const uint64_t ticks_before_1970 = 0x01b21dd213814000;
    uint8_t *uuid = buf_extend(r->text, 16);
    int rc = kern_row_random(r, uuid + 8, 8, err);
    if (rc)
        return rc;
    uint64_t ticks = env_wall_us(r->call->task->env) * 10 + ticks_before_1970;
    store_be32(uuid, (uint32_t)ticks);
    store_be16(uuid + 4, (uint16_t)(ticks >> 32));
    store_be16(uuid + 6, (uint16_t)(ticks >> 48));
    /* Set the multicast and locally administered bits, so the address matches no network card. */
    uuid[10] |= 3;
    return give_uuid(r, uuid, 1);
}

static int give_named(struct kern_row *r, const EVP_MD *digest, uint8_t version, struct err *err)
{
    enum { CHUNK_BYTES = 65536 };
    uint8_t *sum = arena_alloc(r->arena, EVP_MAX_MD_SIZE);
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    bool is_good = ctx && EVP_DigestInit_ex(ctx, digest, NULL) &&
                   EVP_DigestUpdate(ctx, row_data(r, 0), row_len(r, 0));
    int rc = 0;
    for (size_t at = 0, len = row_len(r, 1); is_good && !rc && at < len; at += CHUNK_BYTES) {
        size_t n = len - at < CHUNK_BYTES ? len - at : CHUNK_BYTES;
        is_good = EVP_DigestUpdate(ctx, row_data(r, 1) + at, n);
        rc = compute_check(COMPUTE_BYTES(4 * n), err);
    }
    if (!rc && !(is_good && EVP_DigestFinal(ctx, sum, NULL)))
        rc = err_set(err, ERR_EXTERNAL_ROUTINE_INVOCATION_EXCEPTION,
                     "OpenSSL refused the operation");
    EVP_MD_CTX_free(ctx);
    return rc ? rc : give_uuid(r, sum, version);
}
ROW_KERNEL(uuid_generate_v3)
{
    return give_named(r, EVP_md5(), 3, err);
}
ROW_KERNEL(uuid_generate_v5)
{
    return give_named(r, EVP_sha1(), 5, err);
}
