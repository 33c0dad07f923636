/* header_evidence.c: collects the shapes of the values in each column. */
#include "client/files/header_evidence.h"

#include <ctype.h>
#include <math.h>
#include <stdlib.h>

#include "base/mem.h"
#include "client/files/destination.h"
#include "client/files/spelling.h"

enum { ROWS_MAX = 100, SHAPED_VALUES_MIN = 3, CATEGORY_VALUES_MIN = 10, CATEGORIES_MAX = 8 };
enum { HEADING_BYTES_MAX = 40, COMPOUNDS_MIN = 3, YEAR_MIN = 1700, YEAR_MAX = 2200 };
enum { CODE_DIGITS_MIN = 3 };
enum shape { HAS_DIGIT = 1, IS_ADDRESS = 2, IS_UPPER_CASE = 4, IS_DATA = 8, IS_DATE = 16 };

/* The usual headings of lists and legends, as simplified names. */
static const char usual_headings[] =
    "abbreviation|address|answer|attribute|author|category|city|class|code|column|column_name|"
    "comment|comments|content|country|data_type|date|definition|description|details|email|"
    "explanation|field|field_name|first_name|group|id|item|key|label|last_name|meaning|name|note|"
    "notes|parameter|question|reference|region|sheet|source|state|status|term|text|title|type|unit|"
    "units|url|value|values|variable|variable_name|variables|word|"
    "bedeutung|beschreibung|bezeichnung|einheit|feld|land|ort|spalte|typ|vorname|wert|"
    "champ|définition|libellé|nom|pays|prénom|unité|valeur|ville|"
    "campo|categoria|categoría|cidade|ciudad|codigo|código|descripcion|descripción|descrição|"
    "estado|"
    "nombre|nome|país|tipo|unidad|unidade|valor|variável|codice|descrizione|"
    "naam|omschrijving|kod|nazwa|opis|код|название|наименование|описание|"
    "代码|单位|名称|姓名|字段|类型|编号|说明|名前|説明|項目|";

struct column {
    char *heading;
    size_t heading_len, value_len; /* The latter is 0 if the values have different lengths. */
    unsigned heading_shape, common_shape;
    int count, data_count, integer_count, year_count, category_count;
    uint64_t categories[CATEGORIES_MAX + 1]; /* The hashes of the first distinct values. */
    bool repeats_heading, has_other_pattern;
    double number, min, max; /* Those of the heading and of the values, or NaN. */
};

static double number_of(struct field f)
{
    struct buf text = {0};
    bool is_number = spelling_number(f, '.', &text) || spelling_number(f, ',', &text);
    double value = is_number ? strtod(buf_text(&text), NULL) : NAN;
    buf_done(&text);
    return value;
}

static bool is_year(double number)
{
    return number >= YEAR_MIN && number <= YEAR_MAX && number == floor(number);
}

static unsigned shape_of(const struct source *s, struct field f)
{
    bool is_data = (s->sheet && !f.is_quoted) || spelling_is_number_or_date(f);
    unsigned shape = IS_UPPER_CASE | (is_data ? IS_DATA : 0);
    for (size_t i = 0; i < f.len; i++) {
        shape |= isdigit((uint8_t)f.text[i]) ? HAS_DIGIT : 0;
        shape &= islower((uint8_t)f.text[i]) || f.text[i] & 0x80 ? ~IS_UPPER_CASE : ~0U;
    }
    if (memchr(f.text, '@', f.len) || memmem(f.text, f.len, "://", 3))
        shape |= IS_ADDRESS;
    if (is_data && isnan(number_of(f)))
        shape |= IS_DATE;
    return shape;
}

static bool has_pattern_of_heading(const struct column *c, struct field f)
{
    int digit_count = 0;
    for (size_t i = 0; f.len == c->heading_len && i < f.len; i++) {
        uint8_t own = f.text[i], other = c->heading[i];
        if (own != other && !(isdigit(own) && isdigit(other)) && !(isupper(own) && isupper(other)))
            return false;
        digit_count += isdigit(own) != 0;
    }
    return digit_count >= CODE_DIGITS_MIN;
}

static void add_value(struct column *c, struct field f, unsigned shape)
{
    uint64_t hash = 0;
    c->common_shape = c->count ? c->common_shape & shape : shape;
    c->value_len = !c->count || c->value_len == f.len ? f.len : 0;
    double number = number_of(f);
    c->min = fmin(c->count ? c->min : NAN, number);
    c->max = fmax(c->count ? c->max : NAN, number);
    c->integer_count += number == floor(number);
    c->year_count += is_year(number);
    c->has_other_pattern |= !has_pattern_of_heading(c, f);
    c->count++;
    c->data_count += (shape & IS_DATA) != 0;
    c->repeats_heading |= f.len == c->heading_len && memcmp(f.text, c->heading, f.len) == 0;
    for (size_t i = 0; i < f.len; i++)
        hash = hash * 131 + (uint8_t)f.text[i];
    int i = 0;
    while (i < c->category_count && c->categories[i] != hash)
        i++;
    if (i == c->category_count && i <= CATEGORIES_MAX)
        c->categories[c->category_count++] = hash;
}

static bool has_distinct_heading(const struct column *c)
{
    char simple[64];
    unsigned lacked = c->count >= SHAPED_VALUES_MIN ? c->common_shape & ~c->heading_shape : 0;
    destination_simplify_name(c->heading, simple);
    bool has_categories = c->count >= CATEGORY_VALUES_MIN && c->category_count <= CATEGORIES_MAX &&
                          c->category_count * 4 <= c->count;
    return !c->repeats_heading && c->heading_len <= HEADING_BYTES_MAX &&
           (lacked & (HAS_DIGIT | IS_ADDRESS) || (lacked & IS_UPPER_CASE && c->value_len) ||
            has_categories ||
            spelling_is_one_of((struct field){simple, strlen(simple)}, usual_headings));
}

/* Returns true for a heading such as "source_note". */
static bool ends_with_usual_heading(const struct column *c)
{
    char simple[64];
    destination_simplify_name(c->heading, simple);
    const char *gap = strrchr(simple, '_'), *word = gap ? gap + 1 : simple;
    return !c->repeats_heading && c->heading_len <= HEADING_BYTES_MAX &&
           spelling_is_one_of((struct field){word, strlen(word)}, usual_headings);
}

/* Returns true if the heading is a date among dates, or a number near those below it. */
static bool fits_values(const struct column *c)
{
    if (c->count < SHAPED_VALUES_MIN)
        return false;
    if (c->heading_shape & IS_DATE)
        return c->common_shape & IS_DATE;
    double range = c->max - c->min;
    return c->number >= c->min - range && c->number <= c->max + range;
}

/* Headings that are numbers are years, or count the columns at equal distances. */
static bool has_values(const struct column *columns, int count)
{
    int number_count = 0, fitting = 0, others = 0;
    double previous = 0, step = 0;
    bool is_series = true;
    for (const struct column *c = columns; c < columns + count; c++) {
        bool is_data = c->heading_shape & IS_DATA;
        /* The corner of a matrix is empty. */
        if (c->count && (c->heading_len ? (c->data_count * 2 > c->count) != is_data : c == columns))
            return false;
        if (!is_data)
            continue;
        is_series &= number_count < 2 || c->number - previous == step;
        step = c->number - previous;
        previous = c->number;
        number_count++;
        fitting += fits_values(c);
        others += !is_year(c->number);
    }
    /* A data frame names its only column of values 0. */
    const struct column *last = &columns[count - 1];
    is_series &= number_count > 2   ? step != 0
                 : number_count > 1 ? step == 1
                                    : last->heading_len == 1 && *last->heading == '0';
    return others && !is_series && fitting * 4 >= number_count * 3;
}

static bool has_numbered_names(const struct column *columns, int count)
{
    int number_count = 0, year_count = 0, word_count = 0, unlike = 0;
    bool is_counting = true;
    for (const struct column *c = columns; c < columns + count; c++) {
        if (!(c->heading_shape & IS_DATA)) {
            word_count += c->heading_len && c->data_count * 2 > c->count;
            continue;
        }
        is_counting &= c->number == number_count++;
        year_count += is_year(c->number) && c->year_count * 4 < c->count;
        unlike += c->integer_count * 2 < c->count;
    }
    if (is_counting && number_count >= SHAPED_VALUES_MIN && unlike)
        return true;
    return number_count && year_count == number_count &&
           (year_count >= SHAPED_VALUES_MIN || word_count);
}

/* Returns true if a heading could be a value in a row such as "x,failed,NaN". */
static bool may_be_value(const struct column *c)
{
    if (ispunct((uint8_t)*c->heading))
        return true;
    if (c->heading_shape & IS_DATA)
        return c->heading_shape & HAS_DIGIT || !strcmp(c->heading, "NaN") ||
               !strcmp(c->heading, "nan");
    return c->data_count * 2 <= c->count && !has_distinct_heading(c);
}

static void conclude(const struct column *columns, int count, struct header_evidence *e)
{
    int filled = 0, distinct = 0, compounds = 0;
    bool has_possible_value = false;
    for (const struct column *c = columns; c < columns + count; c++) {
        bool has_data = c->data_count * 2 > c->count, is_data = c->heading_shape & IS_DATA;
        e->is_text &= !has_data && !is_data;
        e->is_words &= !is_data;
        if (!c->heading_len)
            continue;
        filled++;
        has_possible_value |= may_be_value(c);
        e->has_code |= c->count >= CATEGORY_VALUES_MIN && !c->has_other_pattern;
        e->has_names |= has_data && !is_data;
        distinct += !is_data && has_distinct_heading(c);
        compounds += ends_with_usual_heading(c);
    }
    e->has_names |= distinct > 1 || (distinct && filled == 1) || compounds >= COMPOUNDS_MIN;
    e->has_code &= !distinct;
    e->has_usual_names = count > 1 && compounds == count;
    /* "Inf" and "Nan" are also words. */
    bool has_number_words = !e->is_words && !has_possible_value && e->has_names;
    e->has_numbered_names = has_number_words || has_numbered_names(columns, count);
    e->has_values = !e->has_names && !(distinct && compounds) && has_values(columns, count);
}

static void add_row(struct column *columns, const struct source *s, uint64_t line)
{
    for (int i = 0; !*s->problem && i < s->column_count; i++) {
        struct column *c = &columns[i];
        struct field f = spelling_trim(s->fields[i]);
        if (spelling_is_missing(f))
            continue;
        if (s->line > line) {
            add_value(c, f, shape_of(s, f));
            continue;
        }
        c->heading = memcpy(mem_zalloc(f.len + 1, 1), f.text, f.len);
        c->heading_len = f.len;
        c->number = number_of(f);
        c->heading_shape = shape_of(s, f);
    }
}

int header_evidence_weigh(const struct source *s, uint64_t line, struct header_evidence *out,
                          struct err *err)
{
    char skipped[32];
    snprintf(skipped, sizeof skipped, "0-%llu", (unsigned long long)line - 1);
    struct import_options options = {.header = "none",
                                     .delimiter = &s->delimiter,
                                     .quote = s->options->quote,
                                     .skip_lines = skipped};
    struct source *rows = source_create_trial(s, &options);
    struct column *columns = mem_zalloc(SOURCE_COLUMNS_MAX, sizeof *columns);
    struct header_evidence e = {.is_text = true, .is_words = true};
    struct err ignored; /* It recurs when the rows are loaded. */
    int code = source_csv_open(rows, err) ? err->code : rows->rewind(rows, err);
    uint64_t last_line = line;
    for (int i = 0; !code && i <= ROWS_MAX && !rows->next(rows, &ignored) && rows->has_row; i++) {
        add_row(columns, rows, line);
        e.next_line = i == 1 ? rows->line : e.next_line;
        if (!e.gap_line && i > 1 && rows->line > last_line + 1)
            e.gap_line = last_line + 1;
        last_line = rows->line;
    }
    if (!code) {
        conclude(columns, rows->column_count, &e);
        *out = e;
    }
    for (int i = 0; i < rows->column_count; i++)
        free(columns[i].heading);
    free(columns);
    source_destroy(rows);
    return code;
}
