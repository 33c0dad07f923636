-- Prints transactions for psql, one on each line, that together update a random 1% of the rows of
-- every table. Each writes new versions of five rows with the same values, so no answer changes.
select $$select string_agg(change, '\; ') || ';' from (
        select change, row_number() over (order by random()) / 5 as number from ($$ ||
    string_agg(format('select format(%L, %s) as change from %s where random() < 0.01',
        format('update %s set %2$I = %2$I where %3$s', name, target, coalesce(condition, 'ctid = %L')),
        coalesce(key_columns, 'ctid'), name), ' union all ') ||
    ') changes) numbered group by number'
from (
    select c.oid::regclass::text as name,
        (array_agg(attname::text order by i.indrelid is not null, attnum desc))[1] as target,
        string_agg(quote_ident(attname) || ' = %L', ' and ' order by attnum)
            filter (where i.indrelid is not null) as condition,
        string_agg(quote_ident(attname), ', ' order by attnum)
            filter (where i.indrelid is not null) as key_columns
    from pg_class c
    join pg_attribute on attrelid = c.oid and attnum > 0 and not attisdropped
    left join pg_index i on i.indrelid = c.oid and indisprimary and attnum = any (indkey)
    where relkind = 'r' and relnamespace = 'public'::regnamespace
    group by c.oid
) tables
\gexec
