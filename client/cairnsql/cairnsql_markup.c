/* cairnsql_markup.c: tables in HTML, AsciiDoc and LaTeX, as psql writes them. */
#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "client/cairnsql/cairnsql_print.h"

struct escape {
    char c;
    const char *text;
};

static const struct escape html_escapes[] = {{'&', "&amp;"},  {'<', "&lt;"},      {'>', "&gt;"},
                                             {'"', "&quot;"}, {'\n', "<br />\n"}, {0, NULL}};
static const struct escape asciidoc_escapes[] = {{'|', "\\|"}, {0, NULL}};
static const struct escape latex_escapes[] = {{'#', "\\#"},
                                              {'$', "\\$"},
                                              {'%', "\\%"},
                                              {'&', "\\&"},
                                              {'<', "\\textless{}"},
                                              {'>', "\\textgreater{}"},
                                              {'\\', "\\textbackslash{}"},
                                              {'^', "\\^{}"},
                                              {'_', "\\_"},
                                              {'{', "\\{"},
                                              {'|', "\\textbar{}"},
                                              {'}', "\\}"},
                                              {'~', "\\~{}"},
                                              {'\n', "\\\\"},
                                              {0, NULL}};

static void put_escaped(FILE *out, const char *text, const struct escape *escapes)
{
    for (bool leading = escapes == html_escapes; *text; text++) {
        const struct escape *e = escapes;
        while (e->c && e->c != *text)
            e++;
        if (leading && *text == ' ') /* keeps EXPLAIN's steps */
            fputs("&nbsp;", out);
        else if (e->c)
            fputs(e->text, out);
        else
            fputc(*text, out);
        leading = leading && *text == ' ';
    }
}

static const char *cell_at(const struct cairnsql_table *t, int row, int column,
                           const struct cairnsql_print_options *o)
{
    const char *text = t->cells[row * t->columns + column];
    return text ? text : o->null_text ? o->null_text : "";
}

static bool is_right(const struct cairnsql_table *t, int column)
{
    return t->right && t->right[column];
}

static bool is_blank(const char *text)
{
    return text[strspn(text, " \t")] == 0;
}

/* The lines below a table: its own, or the count of rows. put: writes one. */
static void each_footer(FILE *out, const struct cairnsql_table *t,
                        const struct cairnsql_print_options *o,
                        void (*put)(FILE *out, const char *text))
{
    char count[32];
    if (o->tuples_only)
        return;
    for (int i = 0; i < t->footer_count; i++)
        put(out, t->footers[i]);
    if (t->footer_count || !t->default_footer || o->footer_off || o->expanded == EXPAND_ON)
        return;
    snprintf(count, sizeof count, t->rows == 1 ? "(%d row)" : "(%d rows)", t->rows);
    put(out, count);
}

static bool has_footer(const struct cairnsql_table *t, const struct cairnsql_print_options *o)
{
    return !o->tuples_only &&
           (t->footer_count || (t->default_footer && !o->footer_off && o->expanded != EXPAND_ON));
}

/* ---- HTML ---- */

static void put_html_footer(FILE *out, const char *text)
{
    put_escaped(out, text, html_escapes);
    fputs("<br />\n", out);
}

static void put_html_cell(FILE *out, const struct cairnsql_table *t, int row, int column,
                          const struct cairnsql_print_options *o)
{
    const char *text = cell_at(t, row, column, o);
    fprintf(out, "    <td align=\"%s\">", is_right(t, column) ? "right" : "left");
    if (is_blank(text))
        fputs("&nbsp; ", out);
    else
        put_escaped(out, text, html_escapes);
    fputs("</td>\n", out);
}

static void put_html_record(FILE *out, const struct cairnsql_table *t, int row,
                            const struct cairnsql_print_options *o)
{
    if (o->tuples_only)
        fputs("\n  <tr><td colspan=\"2\">&nbsp;</td></tr>\n", out);
    else
        fprintf(out, "\n  <tr><td colspan=\"2\" align=\"center\">Record %d</td></tr>\n", row + 1);
    for (int c = 0; c < t->columns; c++) {
        fputs("  <tr valign=\"top\">\n    <th>", out);
        put_escaped(out, t->headers[c], html_escapes);
        fputs("</th>\n", out);
        put_html_cell(out, t, row, c, o);
        fputs("  </tr>\n", out);
    }
}

static void put_html_row(FILE *out, const struct cairnsql_table *t, int row,
                         const struct cairnsql_print_options *o)
{
    fputs("  <tr valign=\"top\">\n", out);
    for (int c = 0; c < t->columns; c++)
        put_html_cell(out, t, row, c, o);
    fputs("  </tr>\n", out);
}

static void print_html(FILE *out, const struct cairnsql_table *t,
                       const struct cairnsql_print_options *o)
{
    bool expanded = o->expanded == EXPAND_ON;
    const char *attributes = o->table_attributes;
    fprintf(out, "<table border=\"%d\"%s%s>\n", o->border, attributes ? " " : "",
            attributes ? attributes : "");
    if (!o->tuples_only && t->title) {
        fputs("  <caption>", out);
        put_escaped(out, t->title, html_escapes);
        fputs("</caption>\n", out);
    }
    if (!o->tuples_only && !expanded) {
        fputs("  <tr>\n", out);
        for (int c = 0; c < t->columns; c++) {
            fputs("    <th align=\"center\">", out);
            put_escaped(out, t->headers[c], html_escapes);
            fputs("</th>\n", out);
        }
        fputs("  </tr>\n", out);
    }
    for (int r = 0; r < t->rows && t->columns; r++)
        (expanded ? put_html_record : put_html_row)(out, t, r, o);
    fputs("</table>\n", out);
    if (has_footer(t, o)) {
        fputs("<p>", out);
        each_footer(out, t, o, put_html_footer);
        fputs("</p>", out);
    }
    fputc('\n', out);
}

/* ---- AsciiDoc ---- */

static void put_plain_footer(FILE *out, const char *text)
{
    fprintf(out, "%s\n", text);
}

static void put_asciidoc_cell(FILE *out, const char *text, const char *blank)
{
    if (is_blank(text))
        fputs(*text ? " " : blank, out);
    else
        put_escaped(out, text, asciidoc_escapes);
}

static void put_asciidoc_row(FILE *out, const struct cairnsql_table *t, int row,
                             const struct cairnsql_print_options *o)
{
    if (o->expanded == EXPAND_ON && o->tuples_only)
        fputs("2+|\n", out);
    else if (o->expanded == EXPAND_ON)
        fprintf(out, "2+^|Record %d\n", row + 1);
    for (int c = 0; c < t->columns; c++) {
        const char *text = cell_at(t, row, c, o);
        if (o->expanded == EXPAND_ON) {
            fputs("<l|", out);
            put_escaped(out, t->headers[c], asciidoc_escapes);
            fprintf(out, " %s|", is_right(t, c) ? ">l" : "<l");
            put_asciidoc_cell(out, text, " ");
            fputc('\n', out);
        } else {
            fputs(c ? " |" : "|", out);
            put_asciidoc_cell(out, text, c + 1 < t->columns ? " " : "");
        }
    }
    if (o->expanded != EXPAND_ON)
        fputc('\n', out);
}

static void print_asciidoc(FILE *out, const struct cairnsql_table *t,
                           const struct cairnsql_print_options *o)
{
    static const char *const frames[] = {"frame=\"none\",grid=\"none\"", "frame=\"none\"",
                                         "frame=\"all\",grid=\"all\""};
    bool expanded = o->expanded == EXPAND_ON;
    int border = o->border > 2 ? 2 : o->border;
    fputc('\n', out);
    if (!o->tuples_only && t->title)
        fprintf(out, ".%s\n", t->title);
    fprintf(out, "[%scols=\"%s", o->tuples_only || expanded ? "" : "options=\"header\",",
            expanded ? "h,l" : "");
    for (int c = 0; c < t->columns && !expanded; c++)
        fprintf(out, "%s%s", c ? "," : "", is_right(t, c) ? ">l" : "<l");
    fprintf(out, "\",%s]\n|====\n", frames[border < 0 ? 0 : border]);
    for (int c = 0; c < t->columns && !o->tuples_only && !expanded; c++) {
        fputs(c ? " ^l|" : "^l|", out);
        put_escaped(out, t->headers[c], asciidoc_escapes);
    }
    if (!o->tuples_only && !expanded)
        fputc('\n', out);
    for (int r = 0; r < t->rows && t->columns; r++)
        put_asciidoc_row(out, t, r, o);
    fputs("|====\n", out);
    if (has_footer(t, o)) {
        fputs("\n....\n", out);
        each_footer(out, t, o, put_plain_footer);
        fputs("....\n", out);
    }
}

/* ---- LaTeX ---- */

static void put_latex_footer(FILE *out, const char *text)
{
    put_escaped(out, text, latex_escapes);
    fputs(" \\\\\n", out);
}

static void put_latex_record(FILE *out, const struct cairnsql_table *t, int row, int border,
                             const struct cairnsql_print_options *o)
{
    if (!o->tuples_only && border == 2)
        fprintf(out, "\\hline\n\\multicolumn{2}{|c|}{\\textit{Record %d}} \\\\\n\\hline\n",
                row + 1);
    else if (!o->tuples_only)
        fprintf(out, "\\multicolumn{2}{c}{\\textit{Record %d}} \\\\\n", row + 1);
    else if (border >= 1)
        fputs("\\hline\n", out);
    for (int c = 0; c < t->columns; c++) {
        put_escaped(out, t->headers[c], latex_escapes);
        fputs(" & ", out);
        put_escaped(out, cell_at(t, row, c, o), latex_escapes);
        fputs(" \\\\\n", out);
    }
}

static void put_latex_row(FILE *out, const struct cairnsql_table *t, int row, int border,
                          const struct cairnsql_print_options *o)
{
    for (int c = 0; c < t->columns; c++) {
        fputs(c ? " & " : "", out);
        put_escaped(out, cell_at(t, row, c, o), latex_escapes);
    }
    fputs(border == 3 ? " \\\\\n\\hline\n" : " \\\\\n", out);
}

static void put_latex_head(FILE *out, const struct cairnsql_table *t, int border,
                           const struct cairnsql_print_options *o)
{
    const char *side = border >= 2 ? "| " : "", *end = border >= 2 ? " |" : "";
    fprintf(out, "\\begin{tabular}{%s", side);
    for (int c = 0; c < t->columns; c++)
        fprintf(out, "%s%c", c && border ? " | " : "", is_right(t, c) ? 'r' : 'l');
    fprintf(out, "%s}\n", end);
    if (o->tuples_only)
        return;
    fputs(border >= 2 ? "\\hline\n" : "", out);
    for (int c = 0; c < t->columns; c++) {
        fputs(c ? " & \\textit{" : "\\textit{", out);
        put_escaped(out, t->headers[c], latex_escapes);
        fputc('}', out);
    }
    fputs(" \\\\\n\\hline\n", out);
}

static void print_latex(FILE *out, const struct cairnsql_table *t,
                        const struct cairnsql_print_options *o)
{
    bool expanded = o->expanded == EXPAND_ON;
    int most = expanded ? 2 : 3, border = o->border > most ? most : o->border;
    if (!o->tuples_only && t->title) {
        fputs("\\begin{center}\n", out);
        put_escaped(out, t->title, latex_escapes);
        fputs("\n\\end{center}\n\n", out);
    }
    if (expanded)
        fprintf(out, "\\begin{tabular}{%s}\n", border == 0 ? "cl" : border == 1 ? "c|l" : "|c|l|");
    else
        put_latex_head(out, t, border, o);
    for (int r = 0; r < t->rows && t->columns; r++)
        (expanded ? put_latex_record : put_latex_row)(out, t, r, border, o);
    fprintf(out, "%s\\end{tabular}\n\n\\noindent ", border == 2 ? "\\hline\n" : "");
    each_footer(out, t, o, put_latex_footer);
    fputc('\n', out);
}

void cairnsql_print_markup(FILE *out, const struct cairnsql_table *table,
                           const struct cairnsql_print_options *options)
{
    if (options->format == FORMAT_HTML)
        print_html(out, table, options);
    else if (options->format == FORMAT_ASCIIDOC)
        print_asciidoc(out, table, options);
    else
        print_latex(out, table, options);
}
