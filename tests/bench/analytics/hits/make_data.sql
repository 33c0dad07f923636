-- Writes 10 million synthetic rows to hits.tbl. Run it with DuckDB's shell. Sites, pages and search
-- phrases are skewed, a visit has six hits, and the rows are ordered by site.
create macro pick(seed, salt, n) as (hash(seed * 64 + salt) % n::ubigint)::bigint;
create macro skewed(seed, salt, n) as floor(pow(n, pick(seed, salt, 1000000007) / 1000000007))::bigint;
create macro address(page) as 'http://' || if(page % 3 = 0, 'www.', '') ||
    if(page % 4999 = 77, 'google', 'site' || skewed(page, 1, 20000)) || '.example/catalog/section' ||
    page % 97 || '/item?id=' || page || '&session=' || left(md5(page::text), 4 + page % 24);
copy (
    select pick(i, 2, 9e18), site, moment::date, moment, pick(visit, 3, 9e18),
        pick(pick(visit, 4, 1500000), 5, 4e9) - 2000000000, skewed(visit, 6, 5000), address(page),
        if(page % 1999 = 55, 'Google ', '') || 'Новости и объявления, page ' || page // 2 || ' of the catalog',
        if(pick(i, 7, 5) = 0, '', address(source)),
        if(page = 1, 2868770270353813622, pick(page, 8, 9e18)),
        if(source = 1, 3594120000172545465, pick(source, 8, 9e18)),
        if(searched, 'купить ' || left(md5(phrase::text), 5 + phrase % 20) || ' online', ''),
        if(searched, skewed(visit, 9, 90), 0), if(pick(i, 10, 150) = 0, skewed(i, 11, 20), 0),
        skewed(visit, 12, 11) - 2, if(mobile, skewed(visit, 13, 40), 0),
        if(mobile, 'Model ' || skewed(visit, 14, 160), ''), 1000 + 8 * skewed(visit, 15, 200),
        800 + skewed(visit, 16, 1200), 500 + skewed(visit, 17, 600), (pick(i, 18, 12) = 0)::int,
        (pick(i, 19, 14) = 0)::int, (pick(i, 20, 150) = 0)::int, (pick(i, 21, 12) = 0)::int
    from (
        select i, i // 6 as visit, if(i < 700000, 62, 100 + floor(pow(6000, i / 1e7))::int) as site,
            timestamp '2013-07-01' + to_seconds(pick(visit, 22, 2670000) + i % 6 * 40) as moment,
            skewed(i // 2, 23, 1e8) as page, skewed(i // 2, 24, 1e8) as source,
            skewed(i, 25, 1e9) as phrase, pick(i, 26, 100) < 13 as searched,
            pick(visit, 27, 18) = 0 as mobile
        from range(10000000) as numbers (i))
) to 'hits.tbl' (format csv, delimiter '|', header false);
