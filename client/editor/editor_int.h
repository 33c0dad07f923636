/* editor_int.h: the state of the editor, and the steps that change and show it. */
#ifndef CAIRN_CLIENT_EDITOR_EDITOR_INT_H
#define CAIRN_CLIENT_EDITOR_EDITOR_INT_H

#include "client/editor/editor.h"

/* A key is a byte, optionally with Alt. Arrow keys and the like become their Emacs equivalents. */
#define KEY_CONTROL(letter) ((letter) & 0x1F)
#define KEY_ALT(byte) ((byte) | 0x100)
enum {
    KEY_NONE = 0,
    KEY_ESCAPE = 0x1B,
    KEY_BACKSPACE = 0x7F,
    KEY_DELETE = 0x200,
    KEY_BACK_TAB,
    KEY_PASTE
};

enum { EDITOR_UNDO_MAX = 64, EDITOR_ROWS_MAX = 500 };

struct editor_snapshot {
    char *text;
    size_t cursor;
};

struct editor {
    const struct editor_config *config;
    enum editor_result result;
    struct buf text; /* It contains no zero byte. */
    size_t cursor;
    bool is_typing; /* The last key inserted a character. */
    struct buf killed;
    struct editor_snapshot undo[EDITOR_UNDO_MAX];
    int undo_count;

    struct editor_menu menu;
    int selected;           /* The choice that is in the text, or -1. */
    const char *typed_word; /* The text that the choice has replaced. */
    struct buf suggestion;  /* The rest of the latest history entry that starts with the text. */

    int age;          /* The history entry that is shown, or 0 for the draft. */
    struct buf draft; /* The text from before the user moved into the history. */
    bool is_searching, has_match;
    struct buf search;

    int top_row;                       /* The first row of the text that fits on the screen. */
    int drawn_count;                   /* The rows on the screen up to and with the cursor's. */
    int drawn_widths[EDITOR_ROWS_MAX]; /* Their widths. The last is the cursor's column. */
};

void editor_init(struct editor *e, const struct editor_config *config);
void editor_done(struct editor *e);
void editor_press(struct editor *e, int key);
/* Inserts text without interpreting it as keys. */
void editor_paste(struct editor *e, const char *text);
/* Updates the menu and the suggestion. The caller skips this while more input is waiting. */
void editor_hint(struct editor *e);
/* Appends the output that replaces the previous drawing on a screen of this size. */
void editor_draw(struct editor *e, int columns, int rows, struct buf *out);

#endif
