drop table if exists visit;
create table visit (id bigint primary key, buyer_id int not null, seen timestamptz not null, page text not null, ms int,
    score numeric(8, 2));
insert into visit
select i, i * 7919 % (select count(*) from buyer) + 1, timestamptz '2024-01-01 00:00:00+00' + i * interval '100 s',
    '/p/' || i * 104729 % 3000, case when i % 10 > 0 then i * 37 % 5000 end, i * 13 % 10000 / 100.0
from generate_series(1, (select count(*) * 3 / 5 from purchase)) i;
create index visit_buyer on visit (buyer_id, seen desc);
create index visit_page on visit (page, id);
create index visit_score on visit (score desc, id);
