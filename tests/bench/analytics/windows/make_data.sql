-- Writes 3 million synthetic rows to events.tbl. Run it with DuckDB's shell.
create macro pick(seed, salt, n) as (hash(seed * 8 + salt) % n::ubigint)::int;
copy (
    select i, pick(i, 1, 100), pick(i, 2, 100000), 'label ' || pick(i, 3, 30000),
        date '2020-01-01' + pick(i, 4, 2000), nullif(pick(i, 5, 50), 0),
        (pick(i, 6, 1000000) / 100)::numeric(10,2), pick(i, 7, 100000000) / 1000
    from range(3000000) as numbers (i)
) to 'events.tbl' (format csv, delimiter '|', header false);
