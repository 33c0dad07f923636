# readme_chart.awk draws the README's chart from the figures that the benchmarks page records:
#
#     awk -f tests/bench/readme_chart.awk docs/internals/benchmarks.md >docs/speed.svg
#
# It exits with 1 if the page lacks a figure that the chart shows.

BEGIN {
    FS = " *[|] *"
    WIDTH = 900; HEIGHT = 280; LINE = 16
    DOUBLING = 46 # The length of a bar for a factor of two.
    FASTER = "#0072b2"; SLOWER = "#d55e00"; GREEN = "#007a58"; PURPLE = "#9c3d8f"; GRAY = "#666"
}

/^\| / { rows[++row_count] = $0 }
# The figure for changed data is the first fraction in the line that names its command.
/analytics\.mjs live/ && match($0, /[0-9]+\.[0-9]+/) { after_updates = substr($0, RSTART, RLENGTH) }

function check(figure, name) {
    if (figure + 0 > 0)
        return figure + 0
    print "readme_chart.awk: " FILENAME " has no figure for " name >"/dev/stderr"
    exit 1
}

# Returns the first number in a column of the first table row whose label starts with `label`. Of two
# runs, as in "1.39 and 1.42", it returns the larger.
function cell(label, column,    i, cells, runs) {
    for (i = 1; i <= row_count && index(rows[i], "| " label) != 1; i++)
        continue
    split(rows[i], cells)
    gsub(/[*,]/, "", cells[column + 2])
    split(cells[column + 2], runs, / and /)
    return check(larger(runs[1] + 0, runs[2] + 0), label)
}

function larger(a, b) { return a > b ? a : b }

function text(x, y, words, anchor, color, weight) {
    printf "<text x=\"%d\" y=\"%d\" text-anchor=\"%s\" fill=\"%s\"%s>%s</text>\n", x, y, anchor, color,
        weight ? " font-weight=\"" weight "\"" : "", words
}

function draw_path(steps, color, style) {
    printf "<path d=\"%s\" fill=\"none\" stroke=\"%s\" %s/>\n", steps, color, style
}

# The bars of a column start at `axis`, and their labels at `left`.
function start_column(new_left, new_axis) { left = new_left; axis = new_axis; top = 0 }

# A "/" in `words` starts a new line.
function heading(words,    lines, count, i) {
    top += 6
    count = split(words, lines, "/")
    for (i = 1; i <= count; i++)
        text(left, top += LINE, lines[i], "start", "black", "bold")
}

# Draws a bar on a logarithmic scale: to the right if Cairn is faster, and otherwise to the left.
function bar(label, speed,    size, color) {
    top += LINE
    size = DOUBLING * log(speed) / log(2)
    color = speed >= 1 ? FASTER : SLOWER
    text(left, top, label, "start", "#222")
    printf "<rect x=\"%.1f\" y=\"%d\" width=\"%.1f\" height=\"11\" fill=\"%s\"/>\n",
        size < 0 ? axis + size : axis, top - 10, size < 0 ? -size : size, color
    draw_path("M" axis " " (top - 12) "v" LINE, GRAY, "")
    text(axis + larger(size, 0) + 5, top, sprintf("%.2f×", speed), "start", color)
}

function draw_queries() {
    start_column(12, 240)
    heading("Analytics against DuckDB, by CPU time")
    bar("TPC-H, scale 10", 1 / cell("TPC-H at scale 10 ", 2))
    bar("TPC-H, scale 1", 1 / cell("TPC-H at scale 1 ", 2))
    bar("The same, 1% of the rows updated", 1 / check(after_updates, "changed rows"))
    bar("TPC-DS, scale 1", 1 / cell("TPC-DS at scale 1", 2))
    bar("Its worst query", 1 / cell("TPC-DS at scale 1", 3))
    heading("10 to 24 times as much data as memory,/against PostgreSQL, by CPU time")
    bar("Sum of a column", 1 / cell("The sum of one column", 2))
    bar("Update by key", 1 / cell("An update by key", 2))
    bar("Read by key", 1 / cell("A row by its primary key", 1))
    bar("Read by an index", 1 / cell("One row by an index", 1))
}

function draw_transactions(    titles, i) {
    titles[1] = "One node against PostgreSQL"
    titles[2] = "Three nodes against PostgreSQL/with two standbys"
    titles[3] = "The same with sharded tables"
    start_column(360, 530)
    for (i = 1; i <= 3; i++) {
        heading(titles[i])
        bar("TPC-C", cell("TPC-C ", i))
        bar("pgbench TPC-B", cell("TPC-B ", i))
        bar("pgbench select-only", cell("Select-only ", i))
    }
    bar("sysbench read-write", cell("sysbench read-write", 3))
}

function node_x(nodes) { return 670 + 20 * nodes }
function gain_y(gain) { return 224 - 60 * gain }

# Draws a row's throughput from 3 to 9 nodes, divided by `base`. The row has `count` columns at even
# steps. The legend goes into line `line`.
function curve(label, count, base, legend, color, line,    i, x, gain, steps) {
    for (i = 1; i <= count; i++) {
        x = node_x(3 + 6 * (i - 1) / (count - 1))
        gain = cell(label, i) / base
        steps = steps sprintf("%s%d %.1f", i == 1 ? "M" : "L", x, gain_y(gain))
        printf "<circle cx=\"%d\" cy=\"%.1f\" r=\"3\" fill=\"%s\"/>\n", x, gain_y(gain), color
    }
    draw_path(steps, color, "stroke-width=\"2\"")
    text(node_x(9) + 7, gain_y(gain) + 4, sprintf("%.1f×", gain), "start", color)
    text(node_x(9) + 30, gain_y(0) - 7 - LINE * line, legend, "end", color)
}

function draw_scaling(    i) {
    start_column(650)
    heading("Throughput as nodes are added")
    draw_path("M" node_x(0) " " gain_y(3) "V" gain_y(0) "H" node_x(9), GRAY, "")
    draw_path("M" node_x(3) " " gain_y(1) "L" node_x(9) " " gain_y(3), "#999", "stroke-dasharray=\"4\"")
    for (i = 1; i <= 3; i++) {
        text(node_x(0) - 5, gain_y(i) + 4, i "×", "end", "#222")
        text(node_x(3 * i), gain_y(0) + LINE, 3 * i " nodes", "middle", "#222")
    }
    curve("Shared tables", 3, cell("Shared tables", 1), "36 tenants in shared tables", GREEN, 2)
    curve("A schema for each", 3, cell("A schema for each", 1), "A schema for each tenant", FASTER, 1)
    curve("A shop with grown tables", 2, 1, "A grown shop without tenants", PURPLE, 0)
}

END {
    printf "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"%d\" height=\"%d\"", WIDTH, HEIGHT
    printf " viewBox=\"0 0 %d %d\" font-family=\"Helvetica, Arial, sans-serif\" font-size=\"12\">\n", WIDTH, HEIGHT
    print "<rect width=\"100%\" height=\"100%\" fill=\"white\"/>"
    draw_queries()
    draw_transactions()
    draw_scaling()
    text(12, HEIGHT - 8, "The bars show Cairn's speed divided by the other system's, so above 1× Cairn is faster. " \
        "The dashed line shows linear growth.", "start", GRAY)
    print "</svg>"
}
