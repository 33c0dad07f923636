/* workbook_xlsx.c: reads the XML parts of an .xlsx file as streams, with libarchive and libxml2. */

#include <archive.h>
#include <archive_entry.h>
#include <ctype.h>
#include <inttypes.h>
#include <libxml/xmlreader.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/utf8.h"
#include "client/workbook/workbook_int.h"

enum { BLOCK_BYTES = 64 << 10, CELL_BYTES_MAX = 16 << 20, PATH_BYTES = 512 };

struct xlsx {
    struct workbook *book;
    xmlTextReaderPtr xml;
    const char *element; /* The local name of the element that begins or ends. */
    char strings_part[PATH_BYTES], styles_part[PATH_BYTES], cell_type[16];
    bool is_in_text, is_in_phonetic, is_in_styles, is_in_formats, has_formula;
    bool is_in_fonts, is_in_row_items;
    struct workbook_range pivot; /* The rows of a pivot table above its grand totals so far. */
    struct workbook_sheet *titled_sheet; /* The sheet whose print titles are being read. */
    struct buf attribute;
    struct buf table_parts; /* Each name is zero-terminated. */
};

/* Is called at the beginning and at the end of each element. */
typedef int (*element_visitor)(struct xlsx *x, bool is_end, struct err *err);

/* Returns the archive at the beginning of the part, or NULL. */
static struct archive *find_part(int fd, const char *name)
{
    struct archive *zip = archive_read_new();
    struct archive_entry *entry;
    if (!zip)
        return NULL;
    archive_read_support_format_zip_seekable(zip);
    int status =
        lseek(fd, 0, SEEK_SET) ? ARCHIVE_FATAL : archive_read_open_fd(zip, fd, BLOCK_BYTES);
    while (status == ARCHIVE_OK) {
        status = archive_read_next_header(zip, &entry);
        status = status == ARCHIVE_WARN ? ARCHIVE_OK : status;
        const char *path = status == ARCHIVE_OK ? archive_entry_pathname(entry) : NULL;
        if (path && strcasecmp(path, name) == 0)
            return zip;
    }
    archive_read_free(zip);
    return NULL;
}

static bool has_part(int fd, const char *name)
{
    struct archive *zip = find_part(fd, name);
    if (!zip)
        return false;
    archive_read_free(zip);
    return true;
}

bool workbook_xlsx_recognize(int fd)
{
    return has_part(fd, "xl/workbook.xml");
}

static int read_bytes(void *zip, char *to, int len)
{
    la_ssize_t count = archive_read_data(zip, to, len);
    return count < 0 ? -1 : (int)count;
}

static bool is_element(const struct xlsx *x, const char *name)
{
    return strcmp(x->element, name) == 0;
}

/* Returns an attribute of any namespace, or "". The value is valid until the next call. */
static const char *attribute(struct xlsx *x, const char *name)
{
    buf_reset(&x->attribute);
    while (!x->attribute.len && xmlTextReaderMoveToNextAttribute(x->xml) == 1) {
        const xmlChar *value = xmlTextReaderConstValue(x->xml);
        if (value && xmlStrEqual(xmlTextReaderConstLocalName(x->xml), (const xmlChar *)name))
            buf_put_text(&x->attribute, (const char *)value);
    }
    xmlTextReaderMoveToElement(x->xml);
    return buf_text(&x->attribute);
}

/* Returns the UTF-16 code unit of an escape such as _x000D_, or -1. */
static long read_escape(const char *at)
{
    bool is_escape = at[0] == '_' && at[1] == 'x' &&
                     strspn(at + 2, "0123456789abcdefABCDEF") == 4 && at[6] == '_';
    return is_escape ? strtol(at + 2, NULL, 16) : -1;
}

static void put_unescaped(const char *at, struct buf *out)
{
    enum { ESCAPE_BYTES = 7 };
    while (*at) {
        long code = read_escape(at);
        char bytes[4];
        if (code < 0) {
            buf_put_u8(out, *at++);
            continue;
        }
        at += ESCAPE_BYTES;
        if ((code & 0xfc00) == 0xd800 && (read_escape(at) & 0xfc00) == 0xdc00) {
            code = 0x10000 + ((code & 0x3ff) << 10) + (read_escape(at) & 0x3ff);
            at += ESCAPE_BYTES;
        }
        size_t len = utf8_encode(code, bytes);
        buf_put(out, len ? bytes : at - ESCAPE_BYTES, len ? len : ESCAPE_BYTES);
    }
}

/* Collects the text of values and strings, without their phonetic guides. */
static int visit_node(struct xlsx *x, element_visitor visit, struct err *err)
{
    int type = xmlTextReaderNodeType(x->xml);
    if (type == XML_READER_TYPE_DOCUMENT_TYPE)
        return workbook_fail("a document type declaration", err);
    if (type != XML_READER_TYPE_ELEMENT && type != XML_READER_TYPE_END_ELEMENT) {
        const char *text = (const char *)xmlTextReaderConstValue(x->xml);
        if (x->is_in_text && text && type != XML_READER_TYPE_COMMENT)
            put_unescaped(text, &x->book->text);
        return x->book->text.len > CELL_BYTES_MAX ? workbook_fail("the length of a cell", err) : 0;
    }
    bool is_end = type == XML_READER_TYPE_END_ELEMENT || xmlTextReaderIsEmptyElement(x->xml);
    x->element = (const char *)xmlTextReaderConstLocalName(x->xml);
    if (is_element(x, "rPh"))
        x->is_in_phonetic = !is_end;
    x->is_in_text = !is_end && !x->is_in_phonetic && (is_element(x, "v") || is_element(x, "t"));
    if (type == XML_READER_TYPE_ELEMENT && visit(x, false, err))
        return err->code;
    return is_end ? visit(x, true, err) : 0;
}

static int read_part(struct xlsx *x, const char *name, element_visitor visit, struct err *err)
{
    struct archive *zip = find_part(x->book->fd, name);
    int code = 0, status = -1;
    x->xml = zip ? xmlReaderForIO(read_bytes, NULL, zip, NULL, NULL,
                                  XML_PARSE_NONET | XML_PARSE_NOERROR | XML_PARSE_NOWARNING)
                 : NULL;
    while (x->xml && !code && workbook_wants_more(x->book) &&
           (status = xmlTextReaderRead(x->xml)) == 1)
        code = visit_node(x, visit, err);
    if (!code && status < 0)
        code = workbook_fail(name, err);
    xmlFreeTextReader(x->xml);
    archive_read_free(zip);
    buf_done(&x->attribute);
    return code;
}

static int visit_workbook(struct xlsx *x, bool is_end, struct err *err)
{
    if (!is_end && is_element(x, "workbookPr"))
        x->book->is_1904 |= strspn(attribute(x, "date1904"), "1t") > 0;
    if (!is_end && is_element(x, "calcPr"))
        x->book->has_stale_results = strspn(attribute(x, "fullCalcOnLoad"), "1t") ||
                                     strspn(attribute(x, "calcCompleted"), "0f") ||
                                     (strcmp(attribute(x, "calcMode"), "manual") == 0 &&
                                      strspn(attribute(x, "calcOnSave"), "0f"));
    if (!is_end && is_element(x, "sheet")) {
        struct workbook_sheet *sheet = workbook_add_sheet(x->book, attribute(x, "name"));
        x->titled_sheet = NULL; /* The sheets may have moved. */
        sheet->is_hidden = strcasestr(attribute(x, "state"), "hidden");
        sheet->relation = mem_strdup(attribute(x, "id"));
    }
    if (!is_element(x, "definedName"))
        return 0;
    if (is_end) {
        /* The text ends as in "Orders!$1:$2", unless only columns are repeated. */
        const char *last = strrchr(buf_text(&x->book->text), ':');
        workbook_header_declare(x->titled_sheet,
                                last ? strtoull(last + 1 + (last[1] == '$'), NULL, 10) : 0);
        return 0;
    }
    x->is_in_text = strcmp(attribute(x, "name"), "_xlnm.Print_Titles") == 0;
    x->titled_sheet = workbook_sheet(x->book, strtol(attribute(x, "localSheetId"), NULL, 10));
    buf_reset(&x->book->text);
    return 0;
}

static int visit_relations(struct xlsx *x, bool is_end, struct err *err)
{
    char part[PATH_BYTES];
    struct workbook_sheet *sheet;
    if (is_end || !is_element(x, "Relationship"))
        return 0;
    const char *target = attribute(x, "Target");
    snprintf(part, sizeof part, "%s%s", *target == '/' ? "" : "xl/", target + (*target == '/'));
    const char *type = basename(attribute(x, "Type"));
    if (strcmp(type, "sharedStrings") == 0)
        memcpy(x->strings_part, part, sizeof part);
    if (strcmp(type, "styles") == 0)
        memcpy(x->styles_part, part, sizeof part);
    if (strcmp(type, "worksheet") != 0)
        return 0;
    const char *id = attribute(x, "Id");
    for (int i = 0; (sheet = workbook_sheet(x->book, i)); i++)
        if (!sheet->part && strcmp(sheet->relation, id) == 0)
            sheet->part = mem_strdup(part);
    return 0;
}

static int visit_styles(struct xlsx *x, bool is_end, struct err *err)
{
    if (is_element(x, "cellXfs"))
        x->is_in_styles = !is_end;
    if (is_element(x, "numFmts"))
        x->is_in_formats = !is_end;
    if (is_element(x, "fonts"))
        x->is_in_fonts = !is_end;
    if (is_end)
        return 0;
    struct buf *fonts = &x->book->fonts;
    if (x->is_in_fonts && is_element(x, "font"))
        buf_put_u8(fonts, 0);
    if (x->is_in_fonts && is_element(x, "b") && fonts->len)
        fonts->data[fonts->len - 1] = !strspn(attribute(x, "val"), "0f");
    uint64_t id = strtoull(attribute(x, "numFmtId"), NULL, 10);
    if (x->is_in_formats && is_element(x, "numFmt"))
        workbook_cell_define_format(x->book, id, attribute(x, "formatCode"));
    if (x->is_in_styles && is_element(x, "xf")) {
        uint64_t font = strtoull(attribute(x, "fontId"), NULL, 10);
        workbook_header_add_style(x->book, font, strtoull(attribute(x, "fillId"), NULL, 10));
        buf_put_le16(&x->book->styles, id);
    }
    return 0;
}

static int visit_strings(struct xlsx *x, bool is_end, struct err *err)
{
    if (!is_element(x, "si"))
        return 0;
    if (is_end)
        return workbook_add_string(x->book, err);
    buf_reset(&x->book->text);
    return 0;
}

int workbook_xlsx_open(struct workbook *w, struct err *err)
{
    struct xlsx x = {.book = w};
    if (read_part(&x, "xl/workbook.xml", visit_workbook, err) ||
        read_part(&x, "xl/_rels/workbook.xml.rels", visit_relations, err) ||
        (*x.styles_part && read_part(&x, x.styles_part, visit_styles, err)))
        return err->code;
    return has_part(w->fd, x.strings_part) ? read_part(&x, x.strings_part, visit_strings, err) : 0;
}

static void begin_cell(struct xlsx *x)
{
    struct workbook *w = x->book;
    const char *at = attribute(x, "r");
    w->column = *at ? 0 : w->column + 1;
    for (; isalpha((uint8_t)*at) && w->column < UINT32_MAX; at++)
        w->column = w->column * 26 + (toupper((uint8_t)*at) - 'A' + 1);
    w->style = strtoull(attribute(x, "s"), NULL, 10);
    snprintf(x->cell_type, sizeof x->cell_type, "%s", attribute(x, "t"));
    x->has_formula = false;
    buf_reset(&w->text);
}

static void count_stale_result(struct workbook *w)
{
    struct workbook_sheet *sheet = w->sheet;
    if (w->row > INT32_MAX || w->column > INT32_MAX ||
        !workbook_range_has(sheet->range, w->row, w->column))
        return;
    sheet->stale_count++;
    sheet->stale_zero_count += !w->text.len || strcmp(buf_text(&w->text), "0") == 0;
    workbook_range_extend(&sheet->stale_range,
                          (struct workbook_range){w->row, w->row, w->column, w->column});
}

static int end_cell(struct xlsx *x, struct err *err)
{
    struct workbook *w = x->book;
    const char *text = buf_text(&w->text);
    bool is_number = !*x->cell_type || strcmp(x->cell_type, "n") == 0;
    char *end;
    if (!w->text.len && x->has_formula && is_number) {
        err_set(err, ERR_FEATURE_NOT_SUPPORTED,
                "the formula in row %" PRIu64 ", column %" PRIu64 " has no stored result", w->row,
                w->column);
        return err_hint(err, "Open the workbook in a spreadsheet program, and save it again.");
    }
    if (x->has_formula && w->has_stale_results)
        count_stale_result(w);
    if (!w->text.len)
        return 0;
    if (strcmp(x->cell_type, "s") == 0)
        return workbook_cell_put_shared(w, strtoull(text, NULL, 10), err);
    if (strcmp(x->cell_type, "b") == 0)
        return workbook_cell_put_bare(w, strspn(text, "1t") ? "true" : "false", err);
    double value = strtod(text, &end);
    if (!is_number || *end)
        return workbook_cell_put_text(w, text, w->text.len, err);
    /* Other programs than Excel write integers that a double cannot hold. */
    if (w->text.len > 15 && !text[strspn(text, "-0123456789")])
        return workbook_cell_put_bare(w, text, err);
    return workbook_cell_put_number(w, value, err);
}

/* Declares the first row of the element's range, such as "A3:C9", a header. */
static void declare_top_row(struct xlsx *x)
{
    const char *range = attribute(x, "ref");
    workbook_header_declare(x->book->sheet,
                            strtoull(range + strcspn(range, "123456789"), NULL, 10));
}

static int visit_sheet(struct xlsx *x, bool is_end, struct err *err)
{
    struct workbook *w = x->book;
    if (is_end)
        return is_element(x, "c") ? end_cell(x, err) : 0;
    if (is_element(x, "c")) {
        begin_cell(x);
    } else if (is_element(x, "row")) {
        const char *number = attribute(x, "r");
        w->row = *number ? strtoull(number, NULL, 10) : w->row + 1;
        w->column = 0;
    } else if (is_element(x, "is")) {
        buf_reset(&w->text);
    } else if (is_element(x, "autoFilter")) {
        declare_top_row(x);
    } else if (is_element(x, "pane") && strstr(attribute(x, "state"), "frozen")) {
        workbook_header_declare(w->sheet, strtoull(attribute(x, "ySplit"), NULL, 10));
    }
    x->has_formula |= is_element(x, "f");
    w->sheet->has_merged_cells |= is_element(x, "mergeCell");
    return 0;
}

static int visit_sheet_relations(struct xlsx *x, bool is_end, struct err *err)
{
    if (is_end || !is_element(x, "Relationship"))
        return 0;
    const char *type = basename(attribute(x, "Type"));
    bool is_pivot = strcmp(type, "pivotTable") == 0;
    if (!is_pivot && strcmp(type, "table") != 0)
        return 0;
    buf_printf(&x->table_parts, "xl/%s/%s", is_pivot ? "pivotTables" : "tables",
               basename(attribute(x, "Target")));
    buf_put_u8(&x->table_parts, 0);
    return 0;
}

static bool read_range(struct xlsx *x, struct workbook_range *out)
{
    char text[PATH_BYTES];
    snprintf(text, sizeof text, "!%s", attribute(x, "ref"));
    return workbook_range_parse(text, out);
}

static void visit_pivot(struct xlsx *x, bool is_end)
{
    struct workbook *w = x->book;
    struct workbook_range *r = &x->pivot;
    if (is_element(x, "rowItems"))
        x->is_in_row_items = !is_end;
    if (is_end)
        return;
    if (is_element(x, "location")) {
        bool is_valid = read_range(x, r);
        uint64_t header_rows = strtoull(attribute(x, "firstDataRow"), NULL, 10);
        if (is_valid && header_rows)
            workbook_header_declare(w->sheet, r->top + header_rows - 1);
        if (!is_valid || r->bottom != w->written_row ||
            !workbook_range_has(*r, r->bottom, w->written_column))
            *r = (struct workbook_range){0};
    }
    if (x->is_in_row_items && r->bottom > r->top && strcmp(attribute(x, "t"), "grand") == 0)
        w->sheet->pivot_totals =
            (struct workbook_range){r->bottom--, w->written_row, r->left, r->right};
}

static int visit_table(struct xlsx *x, bool is_end, struct err *err)
{
    visit_pivot(x, is_end);
    if (is_end || !is_element(x, "table"))
        return 0;
    struct workbook_sheet *sheet = x->book->sheet;
    struct workbook_table table = {.has_header = *attribute(x, "headerRowCount") != '0'};
    table.has_totals = *attribute(x, "totalsRowCount") == '1';
    if (table.has_header)
        declare_top_row(x);
    if (read_range(x, &table.range) && table.range.top <= table.range.bottom &&
        workbook_range_clip(table.range, sheet->range).top &&
        sheet->defined_count < WORKBOOK_TABLES_MAX)
        sheet->defined[sheet->defined_count++] = table;
    return 0;
}

static int read_tables(struct xlsx *x, struct err *err)
{
    const char *part = x->book->sheet->part, *name = basename(part);
    char relations[2 * PATH_BYTES];
    snprintf(relations, sizeof relations, "%.*s_rels/%s.rels", (int)(name - part), part, name);
    int code =
        has_part(x->book->fd, relations) ? read_part(x, relations, visit_sheet_relations, err) : 0;
    const char *table = buf_text(&x->table_parts), *end = table + x->table_parts.len;
    for (int i = 0; !code && table < end && i < WORKBOOK_TABLES_MAX; i++) {
        code = has_part(x->book->fd, table) ? read_part(x, table, visit_table, err) : 0;
        table += strlen(table) + 1;
    }
    buf_done(&x->table_parts);
    return code;
}

int workbook_xlsx_read_sheet(struct workbook *w, struct err *err)
{
    struct xlsx x = {.book = w};
    if (w->sheet->part && read_part(&x, w->sheet->part, visit_sheet, err))
        return err->code;
    return w->sheet->part && w->out ? read_tables(&x, err) : 0;
}
