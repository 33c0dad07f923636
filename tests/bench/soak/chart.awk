# chart.awk draws a record that run.sh wrote as an SVG with four panels over one time axis.
function add(panel, series, value,    i) {
    i = ++count[panel, series]
    times[panel, series, i] = end = $2
    values[panel, series, i] = value
    if (value > highest[panel]) highest[panel] = value
}
function x(time) { return LEFT + WIDTH * (time - began) / (end - began + 1) }
function text(at_x, at_y, more, what) { printf "<text x=\"%d\" y=\"%d\" %s>%s</text>\n", at_x, at_y, more, what }
# Latencies are drawn as the number of decades above 0.1 ms.
function decades(ms) { return ms > 0.1 ? log(ms * 10) / log(10) : 0 }
# Returns 1, 2 or 5 times a power of ten, which divides the range into at most `parts` parts.
function grid_step(range, parts,    step, i) {
    for (step = 1; step * parts < range; i++) step *= i % 3 == 1 ? 2.5 : 2
    return step
}
function draw(panel, name, legend,    top, step, limit, value, y, labels, series, i) {
    top = TOP + (panel - 1) * (HEIGHT + GAP)
    step = grid_step(highest[panel], 6)
    limit = (int(highest[panel] / step) + 1) * step
    text(LEFT, top - 8, "font-weight=\"bold\"", name)
    for (value = 0; value <= limit; value += step) {
        y = top + HEIGHT * (1 - value / limit)
        printf "<path d=\"M%d %dh%d\" stroke=\"#ddd\"/>\n", LEFT, y, WIDTH
        text(LEFT - 6, y + 4, "text-anchor=\"end\"", panel == 2 ? 10 ^ (value - 1) : value)
    }
    for (series = split(legend, labels, ","); series; series--) {
        text(LEFT + WIDTH + 8, top + 14 * series, "fill=\"" color[series] "\"", labels[series])
        printf "<polyline fill=\"none\" stroke=\"%s\" points=\"", color[series]
        for (i = 1; i <= count[panel, series]; i++)
            printf "%.1f,%.1f ", x(times[panel, series, i]), top + HEIGHT * (1 - values[panel, series, i] / limit)
        print "\"/>"
    }
}
BEGIN {
    LEFT = 60; WIDTH = 800; TOP = 96; HEIGHT = 130; GAP = 36; BOTTOM = TOP + 4 * HEIGHT + 3 * GAP
    split("#0072b2 #e69f00 #009e73", color, " ")
}
$1 == "event" && $4 == "begins" { began = $2; next }
!began { next }
$1 == "event" && $3 != "healthy" { event_time[++events] = $2; event_name[events] = $3 " " $4 " " $5 }
$1 == "sample" { add(1, 1, $3); for (i = 1; i <= 3; i++) add(2, i, decades($(3 + i))) }
$1 == "node" { add(3, $3, $4); add(4, $3, $6) }
END {
    printf "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"940\" height=\"%d\" font-family=\"sans-serif\"", BOTTOM + 30
    print " font-size=\"11\">\n<rect width=\"100%\" height=\"100%\" fill=\"white\"/>"
    text(10, 20, "font-size=\"14\"", title)
    for (i = 1; i <= events; i++) {
        printf "<path d=\"M%d %dV%d\" stroke=\"#999\" stroke-dasharray=\"3\"/>\n", x(event_time[i]), 50 + i % 2 * 16, BOTTOM
        text(x(event_time[i]), 46 + i % 2 * 16, "text-anchor=\"middle\"", event_name[i])
    }
    draw(1, "Transactions a second", "all clients")
    draw(2, "Latency in ms", "median,p99,maximum")
    draw(3, "Resident memory in MB", "node 1,node 2,node 3")
    draw(4, "Store size in MB", "node 1,node 2,node 3")
    for (minute = 0; began + 60 * minute <= end; minute += grid_step((end - began) / 60, 12))
        text(x(began + 60 * minute), BOTTOM + 18, "text-anchor=\"middle\"", minute " min")
    print "</svg>"
}
