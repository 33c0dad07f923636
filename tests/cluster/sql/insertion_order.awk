# Writes tables and small queries for test_insertion_order.sh. The column n numbers the rows.
#
#     awk -v part=tables|queries|ordered -v options=TEXT -f insertion_order.awk
#
# "ordered" gives the same queries with a last sort key n. `options` follows CREATE TABLE.

function query(sql,    ties) {
    gsub(/@t/, table, sql)
    gsub(/@k/, key_columns[k], sql)
    ties = sql ~ /ORDER BY [a-z ]*@o/ ? ", n" : " ORDER BY n"
    if (sql ~ /JOIN/)
        ties = sql ~ /ORDER BY [a-z ]*@o/ ? ", a.n, b.n" : " ORDER BY a.n, b.n"
    sub(/@o/, part == "ordered" ? ties : "", sql)
    printf "\\echo @ %s\n%s;\n", ++query_count, sql
}

function write_table() {
    printf "CREATE TABLE %s (%s, n int, g int, h int, at date) %s;\n", table, keys[k], options
    if (indexes[x] != "")
        printf "CREATE %s;\n", name_table(indexes[x])
    for (first = 1; first <= sizes[s]; first += sizes[s] / 2)
        printf "INSERT INTO %s SELECT %s, n, n * 7 %% 5, n * 311 %% 1009, date '2024-01-01' + n * 3 %% 2 " \
            "FROM generate_series(%d, %d) n;\n", table, key_values[k], first, first + sizes[s] / 2 - 1
}

function name_table(text) {
    sub(/@t/, table, text)
    return text
}

function write_queries() {
    query("SELECT n FROM @t@o")
    query("SELECT * FROM @t WHERE g = 2@o")
    query("SELECT @k FROM @t WHERE g = 2@o")
    query("SELECT h FROM @t WHERE g = 2@o")
    query("SELECT n FROM @t WHERE g IN (1, 3)@o")
    query("SELECT n FROM @t WHERE g BETWEEN 1 AND 2@o")
    query("SELECT n FROM @t WHERE h < 300@o")
    query("SELECT n FROM @t WHERE g = 1 OR h > 900@o")
    query("SELECT n FROM @t@o LIMIT 1")
    query("SELECT n FROM @t@o LIMIT 3 OFFSET 2")
    query("SELECT n FROM @t WHERE g = 4@o LIMIT 2")
    query("SELECT n FROM @t WHERE n <= 6 ORDER BY at@o")
    query("SELECT n FROM @t WHERE g = 2 ORDER BY at@o")
    query("SELECT n FROM @t WHERE n <= 6 ORDER BY g desc@o")
    query("SELECT array_agg(n@o) FROM @t WHERE g = 3")
    query("SELECT g, string_agg(n::text, ','@o) FROM @t WHERE n <= 6 GROUP BY g ORDER BY g + 0")
    query("SELECT ARRAY(SELECT n FROM @t WHERE g = 0@o)")
    query("SELECT (SELECT n FROM @t WHERE g = 1@o LIMIT 1)")
    query("SELECT n, row_number() OVER (@o) FROM @t WHERE g = 2")
    query("WITH w AS MATERIALIZED (SELECT * FROM @t WHERE g = 2) SELECT n FROM w@o")
    query("SELECT n FROM @t WHERE g IN (SELECT g FROM @t WHERE n = 1)@o")
    query("SELECT b.n FROM @t a JOIN @t b ON b.g = a.g WHERE a.n = 2@o")
}

BEGIN {
    key_count = split("id serial PRIMARY KEY|id uuid PRIMARY KEY|id text PRIMARY KEY|" \
        "id bigint PRIMARY KEY|a int, b int, PRIMARY KEY (a, b)|id int", keys, "|")
    split("n|md5(n::text)::uuid|md5(n::text)|n * 7919 % 10007|n % 3, n * 613 % 1009|-n", key_values, "|")
    split("id|id|id|id|a, b|id", key_columns, "|")
    index_count = split("|INDEX ON @t (g)|INDEX ON @t (g, at)|UNIQUE INDEX ON @t (g, h)|INDEX ON @t (h DESC)", indexes, "|")
    size_count = split("6 60 600", sizes, " ")
    for (k = 1; k <= key_count; k++)
        for (x = 1; x <= index_count; x++)
            for (s = 1; s <= size_count; s++) {
                table = "t_" k "_" x "_" sizes[s]
                if (part == "tables")
                    write_table()
                else
                    write_queries()
            }
}
