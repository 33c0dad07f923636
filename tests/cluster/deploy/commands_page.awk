# Turns the output of `cairnctl help --all` into Markdown, with a heading for each command.
# An option that has the same description in at least COMMON commands is described only once.
BEGIN { COMMON = 5 }

/^Usage: / {
    title[++commands] = $2
    for (i = 3; i <= NF && $i ~ /^[a-z-]+$/; i++) title[commands] = title[commands] " " $i
    if (titles[title[commands]]++) title[commands] = title[commands] " " $i
    in_options = 0
}
/^Options$/ { in_options = 1; next }
!in_options { text[commands] = text[commands] $0 "\n"; next }
/^  -/ { owner[++options] = commands; name[options] = $1 }
NF { description[options] = description[options] $0 "\n" }

function print_command(command,    i, own, common, body) {
    for (i = 1; i <= options; i++) {
        if (owner[i] != command) continue
        if (uses[description[i]] < COMMON) own = own description[i]
        else common = common (common ? ", " : "") "`" name[i] "`"
    }
    body = text[command] (own ? "Options\n" own : "")
    sub(/\n+$/, "", body)
    printf "\n### %s\n\n```\n%s\n```\n", title[command], body
    if (common) printf "\n[Common options](#common-options): %s\n", common
}

END {
    printf "\n## The commands of cairnctl\n\n### Common options\n\n```\n"
    for (i = 1; i <= options; i++)
        if (++uses[description[i]] == COMMON) printf "%s", description[i]
    print "```"
    for (i = 1; i <= commands; i++) print_command(i)
}
