# Prints a random table t and an ALTER TABLE for the variable `seed`. The first line creates the
# objects, the second is the statement, and the third counts its parts that can fail on their own.
# The word /*sharded*/ marks the place for options that only Cairn has.

# The implementations of awk have different generators, so this one is spelled out.
function draw(count) {
    state = state * 48271 % 2147483647
    return int(state / 256) % count
}

function pick(list, items) { return items[1 + draw(split(list, items, "@"))] }

function maybe(sql) { return draw(3) ? "" : sql "; " }

function make_table(sql) {
    key = pick("@id, k@id, k@k, id")
    shape = pick("plain@plain@plain@range@list@parent")
    sql = "CREATE TYPE mood AS ENUM ('0', '1', '2'); CREATE DOMAIN small AS bigint CHECK (VALUE < 150); " \
        "CREATE FUNCTION f(bigint) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT $1 * 2'; " \
        "CREATE TABLE other (id int PRIMARY KEY); INSERT INTO other SELECT generate_series(0, 100); " \
        "CREATE TABLE t (id int NOT NULL, gone int, k int NOT NULL, n int " pick("@DEFAULT 7") ", s text, " \
        "d numeric(8, 2), a int[], e mood, b int, g int GENERATED ALWAYS AS (f(b) * 1.25) STORED" \
        (key ? ", PRIMARY KEY (" key ")" : "") ") "
    if (shape == "range")
        sql = sql "PARTITION BY RANGE (k); CREATE TABLE t1 PARTITION OF t FOR VALUES FROM (0) TO (5) /*sharded*/; " \
            "CREATE TABLE t2 PARTITION OF t DEFAULT; "
    else if (shape == "list")
        sql = sql "PARTITION BY LIST (k); CREATE TABLE t1 PARTITION OF t FOR VALUES IN (0, 2, 4, 6, 8); " \
            "CREATE TABLE t2 PARTITION OF t FOR VALUES IN (1, 3, 5, 7, 9); "
    else
        sql = sql pick("@/*sharded*/") "; "
    sql = sql "INSERT INTO t SELECT i, i, i % 10, nullif(i, 9), " pick("i::text@nullif(i, 3)::text@'x' || i") \
        ", i / 8.0, nullif(ARRAY[i % 4, 1], '{0,1}'), (i % 3)::text::mood, i FROM generate_series(1, 100) i; "
    if (shape == "parent")
        sql = sql "CREATE TABLE t1 (own int) INHERITS (t); INSERT INTO t1 (id, k, n, s, b) VALUES (101, 1, 1, '1', 1); "
    return sql
}

function make_surroundings(sql) {
    sql = maybe("ALTER TABLE t DROP gone")
    sql = sql maybe("ALTER TABLE t ADD late int DEFAULT 5")
    sql = sql maybe("CREATE UNIQUE INDEX ON t (n, k)")
    sql = sql maybe("CREATE INDEX ON t ((n + 1)) WHERE id > 10")
    sql = sql maybe("CREATE INDEX ON t (s) INCLUDE (d)")
    sql = sql maybe("CREATE INDEX ON t USING gin (a)")
    sql = sql maybe("ALTER TABLE t ADD CHECK (n < " pick("500)@50) NOT VALID"))
    sql = sql maybe("ALTER TABLE t ADD FOREIGN KEY (n) REFERENCES other")
    sql = sql maybe("CREATE OR REPLACE FUNCTION f(bigint) RETURNS int IMMUTABLE LANGUAGE sql AS 'SELECT $1 * 3'")
    if (key)
        sql = sql maybe("CREATE TABLE child AS SELECT 1 AS id, 1 AS k; " \
            "ALTER TABLE child ADD FOREIGN KEY (" key ") REFERENCES t")
    return sql
}

function retype(column) {
    if (column in retyped)
        return other_command()
    retyped[column]
    if (column ~ /^(k|n)$/ && draw(2)) # New values of the same type escape checks that compare types.
        return "ALTER " column " TYPE int USING " sprintf(pick("9 - %s@%s + 1@generate_series(1, %s %% 2)"), column)
    if (column == "s")
        return "ALTER s TYPE " pick("varchar(2)@varchar(9)@int@int USING s::int@text USING s || id@text COLLATE \"POSIX\"@" \
            "int USING (regexp_matches(s, '[1-5]+'))[1]::int@text USING t.s || e@jsonb USING to_jsonb(s)@" \
            "text USING length(t::text)@text USING tableoid::regclass")
    if (column == "a")
        return "ALTER a TYPE " pick("bigint[]@text[]@int USING unnest(a)@int[] USING a || n@small[]")
    if (column == "e")
        return "ALTER e TYPE " pick("text@int USING e::text::int@mood USING '1'@bool USING e IN ('0', '2')")
    if (column == "g")
        return "ALTER g TYPE " pick("bigint@numeric@text@small@date")
    return "ALTER " column " TYPE " pick("int@int@bigint@bigint@numeric(12, 1)@small") \
        (draw(3) ? " USING " sprintf(pick("%s + 1@%s + 1@%s * 100@%s::bigint@%s / 2@100 - %s@nullif(%s, 4)@f(%s::int)@" \
            "100 / (%s - 7)@%s + b@generate_series(2, %s::int %% 3)@max(%s)@sum(%s) OVER ()@(SELECT %s)"), column) : "")
}

function other_command() {
    if (draw(2))
        return "ADD c" ++added " " pick("int DEFAULT 3@int NOT NULL@small DEFAULT 4@small DEFAULT 400@" \
            "int DEFAULT floor(random())@int DEFAULT floor(random()) REFERENCES other@" \
            "int DEFAULT floor(random()) CHECK (id < 100)@bigint GENERATED ALWAYS AS (n + id) STORED")
    return pick("DROP d@DROP n@DROP id CASCADE@ALTER n SET NOT NULL@ALTER d SET NOT NULL@ALTER n SET DEFAULT 1@" \
        "ALTER g DROP EXPRESSION@ADD CONSTRAINT positive CHECK (n > 0)@ADD CONSTRAINT single UNIQUE (d, k)@" \
        "ADD CONSTRAINT known FOREIGN KEY (k) REFERENCES other@" \
        (key ? "DROP CONSTRAINT t_pkey CASCADE@DROP CONSTRAINT t_pkey, " : "") "ADD PRIMARY KEY (b, k)")
}

BEGIN {
    state = seed * 7919 + 58
    draw(1)
    setup = make_table()
    print setup make_surroundings()
    statement = "ALTER TABLE " (shape == "plain" || draw(5) ? "t" : pick("t1@ONLY t"))
    columns = "id@k@n@n@d@s@a@e@g" (shape ~ /range|list/ ? "@k@k@k" : "")
    count = pick("1@1@2@3") + 0
    for (i = 0; i < count; i++)
        statement = statement (i ? ", " : " ") (draw(i ? 2 : 5) ? retype(pick(columns)) : other_command())
    print statement
    print count + (statement !~ /TABLE t / || (shape ~ /range|list/ && "k" in retyped))
}
