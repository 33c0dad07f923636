/* s3_upload.c: single-request and multipart uploads. */
#include "client/s3/s3_upload.h"

#include <stdio.h>

#include "client/s3/s3_text.h"
#include "client/s3/s3_xml.h"

enum {
    PARTS_MAX = 10000, /* The maximum number of parts that S3 accepts. */
    PART_BYTES_MIN = 8 << 20,
    EQUAL_PARTS = 5000,
    PARTS_A_DOUBLING = 150,
    DOUBLINGS_MAX = 7,
    KEY_BYTES_MAX = 1024,
};

size_t s3_upload_part_bytes(size_t fixed_bytes, uint32_t part_index)
{
    if (fixed_bytes || part_index < EQUAL_PARTS)
        return fixed_bytes ? fixed_bytes : PART_BYTES_MIN;
    uint32_t doublings = 1 + (part_index - EQUAL_PARTS) / PARTS_A_DOUBLING;
    return (size_t)PART_BYTES_MIN << (doublings < DOUBLINGS_MAX ? doublings : DOUBLINGS_MAX);
}

/* Sends the request with a query string that consists of `before`, the escaped `value` and `after`.
 */
static int ask_about(struct s3 *s3, struct s3_request *r, const char *before, const char *value,
                     const char *after, struct err *err)
{
    struct buf query = {0};
    buf_put_text(&query, before);
    s3_put_escaped(&query, value, false);
    buf_put(&query, after, strlen(after) + 1);
    r->query = (const char *)query.data;
    int rc = s3_ask(s3, r, err);
    r->query = NULL;
    buf_done(&query);
    return rc;
}

static int begin_parts(struct s3_upload *u, struct err *err)
{
    struct s3_request r = {.method = "POST", .key = u->key, .query = "uploads="};
    int rc = s3_ask(u->s3, &r, err);
    if (!rc && !s3_xml_answer_text(buf_reader_of(r.answer.data, r.answer.len), "UploadId", u->id,
                                   sizeof u->id))
        rc = err_set(err, ERR_IO_ERROR, "the object store did not accept a multipart upload of %s",
                     u->key);
    buf_done(&r.answer);
    buf_put_text(&u->parts, "<CompleteMultipartUpload>");
    return rc;
}

static int send_part(struct s3_upload *u, struct err *err)
{
    struct s3_request r = {
        .method = "PUT", .key = u->key, .body = u->part.data, .body_len = u->part.len};
    char number[64];
    if (u->n_parts == PARTS_MAX) {
        err_set(err, ERR_PROGRAM_LIMIT_EXCEEDED, "%s needs more than %d parts", u->key, PARTS_MAX);
        return err_hint(err, "Specify a larger --part-size.");
    }
    if (!u->n_parts && begin_parts(u, err))
        return err->code;
    snprintf(number, sizeof number, "partNumber=%u&uploadId=", ++u->n_parts);
    int rc = ask_about(u->s3, &r, number, u->id, "", err);
    buf_printf(&u->parts, "<Part><PartNumber>%u</PartNumber><ETag>%s</ETag></Part>", u->n_parts,
               r.etag);
    buf_reset(&u->part);
    buf_done(&r.answer);
    return rc;
}

int s3_upload_add(struct s3_upload *u, const void *data, size_t len, struct err *err)
{
    for (size_t at = 0, n; at < len; at += n) {
        size_t full = s3_upload_part_bytes(s3_part_bytes(u->s3), u->n_parts);
        n = len - at < full - u->part.len ? len - at : full - u->part.len;
        buf_put(&u->part, (const uint8_t *)data + at, n);
        if (u->part.len == full && send_part(u, err))
            return err->code;
    }
    return 0;
}

static int ask_to_finish(struct s3_upload *u, long *status, struct err *err)
{
    const struct buf *body = u->n_parts ? &u->parts : &u->part;
    /* The upload is missing if an earlier attempt has already completed it. */
    struct s3_request r = {.method = u->n_parts ? "POST" : "PUT",
                           .key = u->key,
                           .body = body->data,
                           .body_len = body->len,
                           .only_if_new = !u->is_unconditional,
                           .may_be_missing = u->n_parts != 0};
    int rc =
        u->n_parts ? ask_about(u->s3, &r, "uploadId=", u->id, "", err) : s3_ask(u->s3, &r, err);
    *status = r.status;
    buf_done(&r.answer);
    return rc;
}

int s3_upload_finish(struct s3_upload *u, struct err *err)
{
    long status;
    if (u->n_parts && u->part.len && send_part(u, err))
        return err->code;
    buf_put_text(&u->parts, "</CompleteMultipartUpload>");
    int rc = ask_to_finish(u, &status, err);
    if (!rc && status == S3_NOT_IMPLEMENTED) {
        u->is_unconditional = true;
        rc = ask_to_finish(u, &status, err);
    }
    if (!rc && status == S3_OK)
        u->id[0] = 0;
    return rc;
}

/* Makes one attempt to abort a multipart upload. If it fails, s3_upload_tidy removes the parts
 * later. */
static void abort_upload(struct s3 *s3, const char *key, const char *id)
{
    struct buf query = {0};
    buf_put_text(&query, "uploadId=");
    s3_put_escaped(&query, id, false);
    buf_put_u8(&query, 0);
    struct s3_request r = {.method = "DELETE", .key = key, .query = (const char *)query.data};
    s3_try_all(s3, &r, 1);
    buf_done(&r.answer);
    buf_done(&query);
}

void s3_upload_done(struct s3_upload *u)
{
    if (*u->id)
        abort_upload(u->s3, u->key, u->id);
    buf_done(&u->part);
    buf_done(&u->parts);
    *u = (struct s3_upload){.s3 = u->s3, .is_unconditional = u->is_unconditional};
}

static bool has_prefix_in_folder(const char *key, const char *prefix)
{
    return strncmp(key, prefix, strlen(prefix)) == 0 && !strchr(key + strlen(prefix), '/');
}

int s3_upload_tidy(struct s3 *s3, const char *prefix, struct err *err)
{
    struct s3_request r = {.method = "GET", .key = "", .may_be_missing = true};
    int rc = ask_about(s3, &r, "encoding-type=url&prefix=", prefix, "&uploads=", err);
    xmlNode *root = rc ? NULL : s3_xml_parse(buf_reader_of(r.answer.data, r.answer.len));
    if (!rc && r.status == S3_OK && !s3_xml_find(root, NULL, "ListMultipartUploadsResult"))
        rc = err_set(err, ERR_IO_ERROR, "the response for %s is not a list of uploads", prefix);

    bool is_encoded = s3_xml_is_encoded(root);
    for (const xmlNode *upload = NULL; (upload = s3_xml_find(root, upload, "Upload"));) {
        char found[KEY_BYTES_MAX + 1], id[S3_UPLOAD_ID_MAX];
        if (s3_xml_key(upload, "Key", is_encoded, found, sizeof found) &&
            has_prefix_in_folder(found, prefix) && s3_xml_text(upload, "UploadId", id, sizeof id))
            abort_upload(s3, found, id);
    }
    s3_xml_free(root);
    buf_done(&r.answer);
    return rc;
}
