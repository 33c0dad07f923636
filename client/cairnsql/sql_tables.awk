# sql_tables.awk generates the shell's lists of help topics and keywords. Its arguments are
# sql_help.txt, parser/statement.def and parser/keywords.def.

function quote(text) {
    gsub(/[\\"]/, "\\\\&", text)
    return "\"" text "\\n\""
}

FILENAME ~ /txt$/ && !/^#/ {
    if ($0 != "" && !in_topic) {
        colon = index($0, ": ")
        topics[++count] = "\"" substr($0, 1, colon - 1) "\", " quote(substr($0, colon + 2)) quote("Syntax:")
    } else if ($0 != "") {
        topics[count] = topics[count] "\n" quote($0)
    }
    in_topic = $0 != ""
}
{ split($0, field, /[(,] */) }
/^UNSUPPORTED\(/ && !seen[field[2]]++ { topics[++count] = field[2] }
/^KEYWORD\(/ { keywords[++keyword_count] = "\"" field[2] "\", " (field[4] ~ /^(RESERVED|TYPE_FUNC)$/) }

END {
    print "#include \"client/cairnsql/cairnsql_help.h\"\n#include \"client/cairnsql/cairnsql_token.h\""
    print "const struct cairnsql_topic cairnsql_topics[] = {"
    for (i = 1; i <= count; i++)
        print "{" topics[i] "},"
    print "{0}};\nconst struct cairnsql_keyword cairnsql_keywords[] = {"
    for (i = 1; i <= keyword_count; i++)
        print "{" keywords[i] "},"
    print "};\nconst size_t cairnsql_keyword_count = " keyword_count ";"
}
