# chart.awk: report.sh's ratios as an SVG. A line a figure, a dot a peer: how many times faster Cairn is.
# Input: figure, peer and that factor, separated by tabs.
function x(factor,    steps) {
    steps = log(factor) / log(2)
    return MIDDLE + STEP * (steps > REACH ? REACH : steps < -REACH ? -REACH : steps)
}
function text(at_x, at_y, more, what) { printf "<text x=\"%d\" y=\"%d\" %s>%s</text>\n", at_x, at_y, more, what }
function dot(at_x, at_y, peer, title) {
    printf "<circle cx=\"%d\" cy=\"%d\" r=\"4\" fill=\"%s\"><title>%s</title></circle>\n", at_x, at_y,
        colour[peers[peer]], title
}
BEGIN {
    FS = "\t"; MIDDLE = 640; STEP = 44; REACH = 6; TOP = 76; LINE = 15
    split("#0072b2 #e69f00 #009e73 #cc79a7", colour, " ")
}
{
    if (!($1 in line)) { line[$1] = ++lines; label[lines] = $1 }
    if (!($2 in peers)) { peers[$2] = ++n_peers; peer_name[n_peers] = $2 }
    figure[NR] = $1; against[NR] = $2; times[NR] = $3
}
END {
    bottom = TOP + LINE * lines
    printf "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"940\" height=\"%d\" font-family=\"sans-serif\"", bottom + 20
    print " font-size=\"11\">\n<rect width=\"100%\" height=\"100%\" fill=\"white\"/>"
    text(10, 20, "font-size=\"14\"", server " beside its peers: " machine)
    text(MIDDLE - 10, 46, "text-anchor=\"end\"", server " is slower or larger")
    text(MIDDLE + 10, 46, "", server " is faster or smaller")
    for (p = 1; p <= n_peers; p++) {
        dot(80 * p - 64, 42, peer_name[p], peer_name[p])
        text(80 * p - 55, 46, "", peer_name[p])
    }
    for (i = 1; i <= lines; i++) {
        if (i % 2) printf "<rect y=\"%d\" width=\"100%%\" height=\"%d\" fill=\"#f3f3f3\"/>\n", TOP + LINE * (i - 1), LINE
        text(10, TOP + LINE * i - 4, "", label[i])
    }
    for (s = -REACH; s <= REACH; s++) {
        printf "<path d=\"M%d %dV%d\" stroke=\"%s\"/>\n", MIDDLE + STEP * s, TOP - 6, bottom, s ? "#ccc" : "black"
        text(MIDDLE + STEP * s, TOP - 10, "text-anchor=\"middle\"", 2 ^ (s < 0 ? -s : s) "x")
    }
    for (i = 1; i <= NR; i++)
        dot(x(times[i]), TOP + LINE * line[figure[i]] - 8, against[i], sprintf("%s: %.2f", against[i], times[i]))
    print "</svg>"
}
