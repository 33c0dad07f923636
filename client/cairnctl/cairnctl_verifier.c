/* cairnctl_verifier.c: derives the keys of RFC 5802, because libpq always chooses a new salt. */
#include "client/cairnctl/cairnctl_verifier.h"

#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <string.h>

enum { ITERATIONS = 4096, SALT_BYTES = 16, KEY_BYTES = SHA256_DIGEST_LENGTH };

static bool read_salt(PGconn *conn, const char *role, uint8_t salt[SALT_BYTES])
{
    /* A refused query would appear in the audit log. */
    PGresult *result = PQexec(conn, "SELECT WHERE has_table_privilege('pg_authid', 'SELECT')");
    bool may_read = PQntuples(result) == 1;
    PQclear(result);
    if (!may_read)
        return false;
    result = PQexecParams(conn,
                          "SELECT decode(substring(rolpassword, ':([^$]*)'), 'base64') "
                          "FROM pg_authid WHERE rolname = $1",
                          1, NULL, &role, NULL, NULL, 1);
    bool is_found = PQntuples(result) == 1 && PQgetlength(result, 0, 0) == SALT_BYTES;
    if (is_found)
        memcpy(salt, PQgetvalue(result, 0, 0), SALT_BYTES);
    PQclear(result);
    return is_found;
}

static bool derive_key(const uint8_t salted[KEY_BYTES], const char *label, uint8_t out[KEY_BYTES])
{
    return HMAC(EVP_sha256(), salted, KEY_BYTES, (const uint8_t *)label, strlen(label), out, NULL);
}

static void put_part(struct buf *out, char separator, const uint8_t *bytes, int len)
{
    uint8_t text[2 * KEY_BYTES];
    buf_put_u8(out, separator);
    buf_put(out, text, EVP_EncodeBlock(text, bytes, len));
}

static bool put_with_salt(const char *password, const uint8_t salt[SALT_BYTES], struct buf *out)
{
    uint8_t salted[KEY_BYTES], client_key[KEY_BYTES], stored_key[KEY_BYTES], server_key[KEY_BYTES];
    if (!PKCS5_PBKDF2_HMAC(password, -1, salt, SALT_BYTES, ITERATIONS, EVP_sha256(), KEY_BYTES,
                           salted) ||
        !derive_key(salted, "Client Key", client_key) ||
        !derive_key(salted, "Server Key", server_key) || !SHA256(client_key, KEY_BYTES, stored_key))
        return false;
    buf_printf(out, "SCRAM-SHA-256$%d", ITERATIONS);
    put_part(out, ':', salt, SALT_BYTES);
    put_part(out, '$', stored_key, KEY_BYTES);
    put_part(out, ':', server_key, KEY_BYTES);
    return true;
}

bool ctl_verifier_put(PGconn *conn, const char *role, const char *password, struct buf *out)
{
    uint8_t salt[SALT_BYTES];
    bool is_ascii = true;
    for (const char *at = password; *at; at++)
        is_ascii &= (uint8_t)*at < 0x80;
    if (is_ascii && read_salt(conn, role, salt) && put_with_salt(password, salt, out))
        return true;
    char *verifier = PQencryptPasswordConn(conn, password, role, "scram-sha-256");
    if (!verifier)
        return false;
    buf_put_text(out, verifier);
    PQfreemem(verifier);
    return true;
}
