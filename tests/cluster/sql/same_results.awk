# same_results.awk turns a file of tests/sql into a psql script. The script repeats the file's
# definitions, and calls compare() of same_results.sql for each output of a SELECT without FROM.

function compare(expression) {
    sub(/[ \n]+[Aa][Ss][ \n]+[A-Za-z_0-9]+[ \n;]*$/, "", expression)
    if (++count % every == 0)
        print "SELECT same.compare($expression$" expression "$expression$);"
}

# Splits the select list at the commas outside quotes and brackets.
function split_outputs(list,    i, c, depth, quote, start, n, outputs) {
    start = 1
    for (i = 1; i <= length(list); i++) {
        c = substr(list, i, 1)
        if (quote) {
            if (c == quote) quote = ""
        } else if (c == "'" || c == "\"") {
            quote = c
        } else if (c == "(" || c == "[") {
            depth++
        } else if (c == ")" || c == "]") {
            depth--
        } else if (c == "," && !depth) {
            outputs[++n] = substr(list, start, i - start)
            start = i + 1
        } else if (c == ";" || c == "$" || (!depth && tolower(substr(list, i, 6)) ~ /^[ \n](from|union|where)/)) {
            return
        }
    }
    outputs[++n] = substr(list, start)
    for (i = 1; i <= n; i++)
        compare(outputs[i])
}

function end_record(    lower) {
    lower = tolower(sql)
    if (kind == "statement ok" && lower ~ /^(create (extension|collation|type|domain|function|operator|cast|text search|schema)|set (search_path|(cairn.)?postgresql_version))/)
        print sql ";"
    else if (kind ~ /^query/ && lower ~ /^select[ \n]/)
        split_outputs(substr(sql, 8))
    kind = sql = ""
}

/^$|^----$/ { end_record(); next }
kind { sql = sql (sql ? "\n" : "") $0; next }
/^(statement|query)/ { kind = $0 }
END { end_record() }
