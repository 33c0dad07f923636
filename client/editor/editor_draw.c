/* editor_draw.c: draws the text and the menu.
 *
 * Each drawing replaces the whole previous one. It wraps lines itself and leaves the last column
 * empty, because terminals differ in how they wrap. Only the final drawing lets the terminal wrap,
 * so that the user can copy the text.
 */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <wchar.h>

#include "base/mem.h"
#include "client/editor/editor_int.h"

enum { MENU_ROWS_MAX = 6, TAB_COLUMNS = 4, CHOICE_COLUMNS_MAX = 40 };

struct canvas {
    struct buf *out;
    int columns;
    int first_row, end_row; /* Only these rows are written. */
    int *widths;            /* If not NULL, it receives the width of each written row. */
    bool has_color;
    int row, column, style;
    int cursor_row, cursor_column, menu_column;
};

static int clamp(int value, int low, int high)
{
    value = value > high ? high : value;
    return value < low ? low : value;
}

static bool is_visible(const struct canvas *c)
{
    return c->row >= c->first_row && c->row < c->end_row;
}

static void set_style(struct canvas *c, int style)
{
    static const char *const codes[] = {[STYLE_PLAIN] = "",      [STYLE_KEYWORD] = ";1;32",
                                        [STYLE_STRING] = ";33",  [STYLE_NUMBER] = ";36",
                                        [STYLE_COMMAND] = ";35", [STYLE_FAINT] = ";90",
                                        [STYLE_SELECTED] = ";7"};
    style = c->has_color || style == STYLE_SELECTED ? style : STYLE_PLAIN;
    if (style != c->style)
        buf_printf(c->out, "\033[0%sm", codes[style]);
    c->style = style;
}

static void start_row(struct canvas *c)
{
    set_style(c, STYLE_PLAIN);
    if (is_visible(c) && c->widths)
        c->widths[c->row - c->first_row] = c->column;
    if (is_visible(c) && c->row + 1 < c->end_row)
        buf_put_text(c->out, "\r\n");
    c->row++;
    c->column = 0;
}

/* How one character appears on the screen. */
struct glyph {
    char text[MB_LEN_MAX + 1];
    int width;
    size_t source_len;
};

static struct glyph read_glyph(const char *at)
{
    struct glyph g = {.source_len = 1};
    wchar_t character = 0;
    size_t len = mbrtowc(&character, at, strnlen(at, MB_LEN_MAX), &(mbstate_t){0});
    if (*at == '\t') {
        g.width = snprintf(g.text, sizeof g.text, "%*s", TAB_COLUMNS, "");
    } else if (len > MB_LEN_MAX || (g.width = wcwidth(character)) < 0) {
        g.width = snprintf(g.text, sizeof g.text, "\\x%02X", (unsigned char)*at);
    } else {
        memcpy(g.text, at, len);
        g.source_len = len;
    }
    return g;
}

static void put_glyph(struct canvas *c, const struct glyph *g, int style)
{
    if (is_visible(c)) {
        set_style(c, style);
        buf_put_text(c->out, g->text);
    }
    c->column += g->width;
}

/* Writes as much of the text as fits in the row. */
static void put_clipped(struct canvas *c, const char *text, int style)
{
    while (*text) {
        struct glyph g = read_glyph(text);
        if (c->column + g.width > c->columns)
            return;
        put_glyph(c, &g, style);
        text += g.source_len;
    }
}

static void pad_to(struct canvas *c, int column, int style)
{
    while (c->column < column && c->column < c->columns)
        put_clipped(c, " ", style);
}

static void put_text(struct canvas *c, struct editor *e, const uint8_t *styles, const char *prompts)
{
    const char *text = buf_text(&e->text);
    put_clipped(c, e->config->prompt, STYLE_PLAIN);
    for (size_t at = 0; at <= e->text.len;) {
        struct glyph g = {.source_len = 1};
        if (text[at] && text[at] != '\n')
            g = read_glyph(text + at);
        if (c->column + g.width > c->columns)
            start_row(c);
        if (at <= e->cursor) {
            c->cursor_row = c->row;
            c->cursor_column = c->column;
        }
        if (at == e->menu.start)
            c->menu_column = c->column;
        put_glyph(c, &g, styles[at]);
        if (text[at] == '\n') {
            start_row(c);
            put_clipped(c, *prompts ? prompts : e->config->prompt, STYLE_PLAIN);
            prompts += *prompts ? strlen(prompts) + 1 : 0;
        }
        at += g.source_len;
    }
    put_clipped(c, buf_text(&e->suggestion), STYLE_FAINT);
}

static int measure(const char *text)
{
    struct canvas hidden = {.columns = CHOICE_COLUMNS_MAX};
    put_clipped(&hidden, text, STYLE_PLAIN);
    return hidden.column;
}

static void put_menu(struct canvas *c, const struct editor *e, int rows)
{
    const struct editor_choice *choices = e->menu.choices;
    int first = clamp(e->selected - rows + 1, 0, INT_MAX), width = 0, detail_width = 0;
    for (int i = first; i < first + rows; i++) {
        width = clamp(measure(choices[i].text), width, INT_MAX);
        detail_width = clamp(measure(choices[i].detail), detail_width, INT_MAX);
    }
    int left = clamp(c->menu_column, 0, c->columns - width - 2 - detail_width);
    for (int i = first; i < first + rows; i++) {
        int style = i == e->selected ? STYLE_SELECTED : STYLE_PLAIN;
        start_row(c);
        pad_to(c, left, STYLE_PLAIN);
        put_clipped(c, choices[i].text, style);
        pad_to(c, left + width, style);
        put_clipped(c, "  ", STYLE_PLAIN);
        put_clipped(c, choices[i].detail, STYLE_FAINT);
    }
    if (rows && first + rows < e->menu.count)
        put_clipped(c, " ...", STYLE_FAINT);
}

/* If the window has become narrower, the terminal has wrapped the rows of the last drawing. */
static void erase_previous(struct editor *e, int columns, struct buf *out)
{
    int up = -1;
    for (int i = 0; i < e->drawn_count; i++)
        up += 1 + (e->drawn_widths[i] - 1) / columns;
    if (up > 0)
        buf_printf(out, "\033[%dA", up);
    /* Some terminals save the screen to their scrollback if it is erased from its first cell. */
    buf_put_text(out, "\r \033[J\r");
    e->drawn_count = 0;
}

/* Draws the rows around the cursor, and below them the menu and the status line. */
static void put_window(struct canvas *c, struct editor *e, int rows, const uint8_t *styles,
                       const char *prompts)
{
    struct canvas layout = {.columns = c->columns};
    put_text(&layout, e, styles, prompts);
    bool has_status = e->is_searching || e->menu.note;
    int menu_rows = clamp(e->menu.count, 0, clamp(rows - 2, 0, MENU_ROWS_MAX));
    int height = clamp(layout.row + 1, 1, rows - menu_rows - has_status);
    e->top_row = clamp(e->top_row, layout.cursor_row - height + 1, layout.cursor_row);
    e->top_row = clamp(e->top_row, 0, layout.row + 1 - height);
    c->first_row = e->top_row;
    c->end_row = e->top_row + height;
    c->widths = e->drawn_widths;
    put_text(c, e, styles, prompts);
    c->row = c->end_row - 1;
    c->end_row = INT_MAX;
    c->widths = NULL;
    put_menu(c, e, menu_rows);
    if (has_status)
        start_row(c);
    if (e->is_searching) {
        put_clipped(c, e->has_match ? "search: " : "search (no match): ", STYLE_FAINT);
        put_clipped(c, buf_text(&e->search), STYLE_PLAIN);
    } else if (e->menu.note) {
        put_clipped(c, e->menu.note, STYLE_FAINT);
    }
    if (c->row > c->cursor_row)
        buf_printf(c->out, "\033[%dA", c->row - c->cursor_row);
    if (c->row > c->cursor_row || c->column != c->cursor_column)
        buf_printf(c->out, "\033[%dG", c->cursor_column + 1);
    e->drawn_count = c->cursor_row - e->top_row + 1;
    e->drawn_widths[e->drawn_count - 1] = c->cursor_column;
}

void editor_draw(struct editor *e, int columns, int rows, struct buf *out)
{
    const struct editor_config *config = e->config;
    uint8_t *styles = mem_zalloc(e->text.len + 1, 1);
    struct buf prompts = {0};
    if (config->language) {
        config->language->highlight(config->context, buf_text(&e->text), styles);
        config->language->inspect(config->context, buf_text(&e->text), &prompts);
    }
    if (e->is_searching && e->has_match)
        memset(styles + e->cursor, STYLE_SELECTED, e->search.len);
    columns = clamp(columns, TAB_COLUMNS + 1, INT_MAX);
    erase_previous(e, columns, out);
    struct canvas c = {.out = out, .columns = columns - 1, .has_color = config->has_color};
    if (e->result == EDITOR_EDITING) {
        put_window(&c, e, clamp(rows, 2, EDITOR_ROWS_MAX), styles, buf_text(&prompts));
    } else {
        c.columns = c.end_row = INT_MAX;
        put_text(&c, e, styles, buf_text(&prompts));
    }
    set_style(&c, STYLE_PLAIN);
    buf_done(&prompts);
    free(styles);
}
