/* workbook_xls.c: reads the records of Excel 97 to 2003 (BIFF8), as in [MS-XLS].
 *
 *     record = type (le16), length (le16), body; a long body goes on in CONTINUE records
 *     cell   = row (le16), column (le16), style (le16), value
 */

#include "base/utf8.h"
#include "client/workbook/workbook_int.h"

enum {
    RECORD_FORMULA = 0x06,
    RECORD_END = 0x0a,
    RECORD_NAME = 0x18,
    RECORD_1904 = 0x22,
    RECORD_PASSWORD = 0x2f,
    RECORD_FONT = 0x31,
    RECORD_CONTINUE = 0x3c,
    RECORD_PANE = 0x41,
    RECORD_SHEET = 0x85,
    RECORD_PACKED_NUMBERS = 0xbd,
    RECORD_RICH_LABEL = 0xd6,
    RECORD_STYLE = 0xe0,
    RECORD_MERGED = 0xe5,
    RECORD_STRINGS = 0xfc,
    RECORD_SHARED_LABEL = 0xfd,
    RECORD_NUMBER = 0x203,
    RECORD_LABEL = 0x204,
    RECORD_BOOLEAN = 0x205,
    RECORD_FORMULA_TEXT = 0x207,
    RECORD_WINDOW = 0x23e,
    RECORD_PACKED_NUMBER = 0x27e,
    RECORD_FORMAT = 0x41e,
    RECORD_BEGIN = 0x809,
};
enum { STRING_IS_WIDE = 1, STRING_HAS_PHONETIC = 4, STRING_HAS_RUNS = 8 };
enum { RESULT_BOOLEAN = 1, RESULT_ERROR };
enum { BIFF8 = 0x600, WINDOW_IS_FROZEN = 8, WEIGHT_BOLD = 600 };
enum { NAME_IS_BUILT_IN = 0x20, NAME_PRINT_TITLES = 7, NAME_FILTER = 13, TOKEN_AREA = 0x3b };

struct records {
    struct buf_reader rest, body;
    unsigned type;
    int sheet_count;
    bool is_frozen;
};

/* Returns false if the previous record was too short, or if no record follows. */
static bool next_record(struct records *r)
{
    r->type = buf_take_le16(&r->rest);
    size_t len = buf_take_le16(&r->rest);
    const uint8_t *body = buf_take(&r->rest, len);
    if (r->body.bad || r->rest.bad)
        return false;
    r->body = buf_reader_of(body, len);
    return true;
}

/* Returns true if the body has ended, and then moves to its continuation. */
static bool continue_body(struct records *r)
{
    if (buf_reader_left(&r->body))
        return false;
    if (!next_record(r) || r->type != RECORD_CONTINUE)
        r->body.bad = true;
    return true;
}

/* Reads a string of `count` UTF-16 units. Each continuation says again how wide they are. */
static const char *take_string(struct records *r, size_t count, struct buf *out)
{
    unsigned flags = buf_take_u8(&r->body);
    uint64_t extra = flags & STRING_HAS_RUNS ? 4 * buf_take_le16(&r->body) : 0;
    extra += flags & STRING_HAS_PHONETIC ? buf_take_le32(&r->body) : 0;
    buf_reset(out);
    for (uint32_t previous = 0; count && !r->body.bad; count--) {
        char bytes[4];
        if (continue_body(r))
            flags = buf_take_u8(&r->body);
        uint32_t code = flags & STRING_IS_WIDE ? buf_take_le16(&r->body) : buf_take_u8(&r->body);
        if (previous >> 10 == 0x36 && code >> 10 == 0x37)
            code = 0x10000 + ((previous & 0x3ff) << 10) + (code & 0x3ff);
        if (code >> 10 != 0x36)
            buf_put(out, bytes, utf8_encode(code, bytes));
        previous = code;
    }
    for (; extra && !r->body.bad; extra--) {
        continue_body(r);
        buf_take_u8(&r->body);
    }
    return buf_text(out);
}

static int read_strings(struct workbook *w, struct records *r, struct err *err)
{
    buf_take(&r->body, 4);
    for (uint32_t left = buf_take_le32(&r->body); left && !r->body.bad; left--) {
        continue_body(r);
        take_string(r, buf_take_le16(&r->body), &w->text);
        if (workbook_add_string(w, err))
            return err->code;
    }
    return 0;
}

static void read_sheet_name(struct workbook *w, struct records *r)
{
    uint32_t offset = buf_take_le32(&r->body);
    bool is_hidden = buf_take_u8(&r->body) & 3, has_cells = buf_take_u8(&r->body) == 0;
    r->sheet_count++;
    if (!has_cells)
        return;
    struct workbook_sheet *sheet =
        workbook_add_sheet(w, take_string(r, buf_take_u8(&r->body), &w->text));
    sheet->position = r->sheet_count;
    sheet->offset = offset;
    sheet->is_hidden = is_hidden;
}

/* A short record only lacks the evidence for a header, so these functions read copies of it. */
static void read_font(struct workbook *w, struct buf_reader body)
{
    enum { UNUSED_FONT = 4 };
    if (w->fonts.len == UNUSED_FONT)
        buf_put_u8(&w->fonts, 0);
    buf_take(&body, 6);
    buf_put_u8(&w->fonts, buf_take_le16(&body) >= WEIGHT_BOLD);
}

static void read_look(struct workbook *w, struct buf_reader body)
{
    unsigned font = buf_take_le16(&body);
    buf_take(&body, 12);
    bool has_pattern = buf_take_le32(&body) >> 26;
    workbook_header_add_style(w, font, has_pattern ? 1 + (buf_take_le16(&body) & 0x7f) : 0);
}

/* Built-in names stand for the area of a filter, and for the rows that every printed page has. */
static void read_name(struct workbook *w, struct buf_reader body)
{
    bool is_built_in = buf_take_le16(&body) & NAME_IS_BUILT_IN;
    buf_take(&body, 6);
    int position = buf_take_le16(&body);
    buf_take(&body, 5);
    unsigned name = buf_take_u8(&body), token = buf_take_u8(&body);
    buf_take(&body, 2);
    unsigned top = buf_take_le16(&body), bottom = buf_take_le16(&body);
    if (body.bad || !is_built_in || token != TOKEN_AREA ||
        (name != NAME_FILTER && name != NAME_PRINT_TITLES))
        return;
    struct workbook_sheet *sheet;
    for (int i = 0; (sheet = workbook_sheet(w, i)); i++)
        if (sheet->position == position)
            workbook_header_declare(sheet, 1 + (name == NAME_FILTER ? top : bottom));
}

int workbook_xls_open(struct workbook *w, struct err *err)
{
    if (workbook_compound_read(w, err))
        return err->code;
    for (struct records r = {buf_reader_of(buf_text(&w->stream), w->stream.len)};
         next_record(&r);) {
        if (r.type == RECORD_END)
            return 0;
        if (r.type == RECORD_PASSWORD ||
            (r.type == RECORD_BEGIN && buf_take_le16(&r.body) != BIFF8))
            return err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                           "encrypted workbooks and those of Excel 95 are not supported");
        if (r.type == RECORD_1904) {
            w->is_1904 = buf_take_le16(&r.body);
        } else if (r.type == RECORD_FONT) {
            read_font(w, r.body);
        } else if (r.type == RECORD_NAME) {
            read_name(w, r.body);
        } else if (r.type == RECORD_STYLE) {
            read_look(w, r.body);
            buf_put_le16(&w->styles, buf_take_le32(&r.body) >> 16);
        } else if (r.type == RECORD_FORMAT) {
            unsigned id = buf_take_le16(&r.body);
            workbook_cell_define_format(w, id, take_string(&r, buf_take_le16(&r.body), &w->text));
        } else if (r.type == RECORD_SHEET) {
            read_sheet_name(w, &r);
        } else if (r.type == RECORD_STRINGS && read_strings(w, &r, err)) {
            return err->code;
        }
    }
    return workbook_fail("a record", err);
}

static double double_of(uint64_t bits)
{
    double value;
    memcpy(&value, &bits, sizeof value);
    return value;
}

/* The upper 30 bits are an integer or the beginning of a double. Bit 0 divides that by 100. */
static int put_packed(struct workbook *w, uint32_t bits, struct err *err)
{
    double value = bits & 2 ? (int32_t)bits >> 2 : double_of((uint64_t)(bits & ~3U) << 32);
    return workbook_cell_put_number(w, bits & 1 ? value / 100 : value, err);
}

static int put_boolean_or_error(struct workbook *w, uint8_t value, bool is_error, struct err *err)
{
    /* The codes are 0, 7, 15, 23, 29, 36 and 42. */
    static const char *const errors[] = {"#NULL!", "#DIV/0!", "#VALUE!", "#REF!",
                                         "#NAME?", "#NUM!",   "#N/A"};
    const char *text = errors[value < 42 ? value / 7 : 6];
    return is_error ? workbook_cell_put_text(w, text, strlen(text), err)
                    : workbook_cell_put_bare(w, value ? "true" : "false", err);
}

/* A result that is text follows in its own record. */
static int put_result(struct workbook *w, uint64_t bits, struct err *err)
{
    uint8_t kind = bits;
    if (bits >> 48 != 0xffff)
        return workbook_cell_put_number(w, double_of(bits), err);
    return kind == RESULT_BOOLEAN || kind == RESULT_ERROR
               ? put_boolean_or_error(w, bits >> 16, kind == RESULT_ERROR, err)
               : 0;
}

static int put_label(struct workbook *w, struct records *r, struct err *err)
{
    const char *text = take_string(r, buf_take_le16(&r->body), &w->text);
    return workbook_cell_put_text(w, text, w->text.len, err);
}

/* Reads the position and the style of a cell, and returns the reader of its value. */
static struct buf_reader *enter_cell(struct workbook *w, struct records *r)
{
    w->row = buf_take_le16(&r->body) + 1;
    w->column = buf_take_le16(&r->body) + 1;
    w->style = buf_take_le16(&r->body);
    return &r->body;
}

static int read_cells(struct workbook *w, struct records *r, struct err *err)
{
    switch (r->type) {
    case RECORD_NUMBER:
    case RECORD_FORMULA:
        return put_result(w, buf_take_le64(enter_cell(w, r)), err);
    case RECORD_PACKED_NUMBER:
        return put_packed(w, buf_take_le32(enter_cell(w, r)), err);
    case RECORD_PACKED_NUMBERS:
        for (enter_cell(w, r); buf_reader_left(&r->body) >= 6; w->column++) {
            if (put_packed(w, buf_take_le32(&r->body), err))
                return err->code;
            w->style = buf_take_le16(&r->body);
        }
        return 0;
    case RECORD_SHARED_LABEL:
        return workbook_cell_put_shared(w, buf_take_le32(enter_cell(w, r)), err);
    case RECORD_BOOLEAN: {
        unsigned bits = buf_take_le16(enter_cell(w, r));
        return put_boolean_or_error(w, bits, bits >> 8, err);
    }
    case RECORD_LABEL:
    case RECORD_RICH_LABEL:
        enter_cell(w, r);
        return put_label(w, r, err);
    case RECORD_FORMULA_TEXT:
        return put_label(w, r, err);
    case RECORD_WINDOW:
        r->is_frozen = buf_take_le16(&r->body) & WINDOW_IS_FROZEN;
        return 0;
    case RECORD_PANE:
        workbook_header_declare(w->sheet, r->is_frozen ? buf_take_le32(&r->body) >> 16 : 0);
        return 0;
    default:
        w->sheet->has_merged_cells |= r->type == RECORD_MERGED;
        return 0;
    }
}

int workbook_xls_read_sheet(struct workbook *w, struct err *err)
{
    struct records r = {buf_reader_of(w->stream.data, w->stream.len)};
    buf_take(&r.rest, w->sheet->offset);
    /* A chart within the sheet has its own beginning, cells and end. */
    for (int depth = 0; next_record(&r) && (depth || r.type == RECORD_BEGIN);) {
        depth += (r.type == RECORD_BEGIN) - (r.type == RECORD_END);
        if (!depth || !workbook_wants_more(w))
            return 0;
        if (depth == 1 && read_cells(w, &r, err))
            return err->code;
    }
    return workbook_fail("a record", err);
}
