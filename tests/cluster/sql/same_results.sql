-- compare() evaluates an expression in a query, two IMMUTABLE functions, a generated column and an
-- index. It returns "same", "skipped" if a table may not have the expression, or the difference.
CREATE SCHEMA same;

CREATE FUNCTION same.compare(expression text) RETURNS text LANGUAGE plpgsql AS $compare$
DECLARE
    type text;
    wanted text;
    got text;
    place text;
BEGIN
    EXECUTE format('SELECT pg_typeof((%1$s))::text, concat((%1$s))', expression) INTO STRICT type, wanted;
    EXECUTE format('CREATE TEMP TABLE stored (id int, value %s GENERATED ALWAYS AS (%s) STORED)',
                   CASE type WHEN 'character' THEN 'bpchar' WHEN 'bit' THEN 'varbit' WHEN 'character[]' THEN 'bpchar[]'
                             WHEN 'bit[]' THEN 'varbit[]' ELSE type END, expression);

    place := 'a generated column';
    INSERT INTO stored (id) VALUES (1);
    EXECUTE 'SELECT concat(value) FROM stored' INTO got;
    ASSERT got = wanted, got;

    place := 'a PL/pgSQL function';
    EXECUTE format('CREATE FUNCTION same.in_block() RETURNS text IMMUTABLE LANGUAGE plpgsql AS %L',
                   format(E'BEGIN RETURN concat((%s\n)); END', expression));
    EXECUTE 'SELECT same.in_block()' INTO got;
    ASSERT got = wanted, got;

    place := 'an SQL function';
    EXECUTE format('CREATE FUNCTION same.in_body() RETURNS text IMMUTABLE RETURN concat((%s))', expression);
    EXECUTE 'SELECT same.in_body()' INTO got;
    ASSERT got = wanted, got;

    -- The key is NULL unless the index computes the query's result, so only then do two rows collide.
    place := 'an index';
    CREATE FUNCTION same.show(value anyelement) RETURNS bytea IMMUTABLE LANGUAGE plpgsql
        AS 'BEGIN RETURN textsend(concat(value)); END';
    EXECUTE format('CREATE UNIQUE INDEX ON stored ((CASE WHEN same.show((%s)) = %L THEN id END))',
                   expression, textsend(wanted));
    INSERT INTO stored (id) VALUES (1);
    ASSERT false, 'another key';
EXCEPTION
    WHEN unique_violation THEN
        RETURN 'same';
    WHEN assert_failure OR OTHERS THEN
        IF place IS NULL THEN
            RETURN 'skipped';
        END IF;
        RETURN translate(format('differs: %s is %s in a query, but in %s: %s', expression, wanted, place, SQLERRM), E'\n', ' ');
END
$compare$;
