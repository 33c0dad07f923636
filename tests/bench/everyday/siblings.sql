--: page_or the next page, written with OR
select id, cents from purchase where made < '2024-07-14 12:00:00' or (made = '2024-07-14 12:00:00' and id < 250000) order by made
desc, id desc limit 50;
--: page_mixed keys of mixed directions
select id, ms from visit where score < 50 or (score = 50 and id > 1000) order by score desc, id limit 50;
--: page_in
select id, ms from visit where page in ('/p/1', '/p/2', '/p/3') order by page, id limit 20;
--: order_prefix an index has the first key of the order
select id, cents from purchase order by made desc, cents desc, id limit 20;
--: top_noindex
select id, cents from purchase order by cents desc, id limit 10;
--: range_between
select c.id, count(p.id) from campaign c left join purchase p on p.made between c.begins and c.ends group by c.id order by c.id;
--: range_series
select d, count(p.id) from generate_series(timestamp '2024-03-01', '2024-03-28', '1 day') d left join purchase p on p.made >= d
and p.made < d + interval '1 day' group by d order by d;
--: range_eq
select count(*), sum(v.ms) from purchase p join visit v on v.buyer_id = p.buyer_id and v.seen between p.made - interval '10 days'
and p.made where p.id between 200000 and 201000;
--: not_exists_or
select count(*) from purchase p where p.cents < 100 or not exists (select 1 from refund r where r.purchase_id = p.id);
--: exists_limit
select count(*) from purchase p where p.cents < 100 or exists (select 1 from refund r where r.purchase_id = p.id limit 1);
--: exists_expr
select count(*) from purchase p where p.cents < 100 or exists (select 1 from refund r where r.purchase_id = p.id and r.id % 2 =
0);
--: in_case
select sum(case when buyer_id in (select id from buyer where town < 50) then cents else 0 end) from purchase;
--: in_series
select count(*), sum(cents) from purchase where id in (select g from generate_series(1, 100) g);
--: in_union
select count(*), sum(cents) from purchase where id in (select purchase_id from refund where id < 20 union select id from buyer
where town = 7);
--: or_ranges
select count(*), sum(cents) from purchase where made between '2024-02-01' and '2024-02-01 06:00' or made between '2024-09-01' and
'2024-09-01 06:00';
--: or_join
select count(*), sum(cents) from buyer b join purchase p on p.buyer_id = b.id or p.id = b.id where b.town = 7;
--: lat_top3 the first rows of each group
select count(*), sum(v.ms) from buyer b, lateral (select ms from visit v where v.buyer_id = b.id order by seen desc limit 3) v;
--: lat_order LATERAL written before the join that leaves few rows
select count(*), sum(v.ms) from purchase p, lateral (select ms from visit v where v.buyer_id = p.buyer_id order by seen desc limit
1) v, refund r where r.purchase_id = p.id and r.id < 100;
--: lat_limit
select b.id, v.ms from buyer b left join lateral (select ms from visit v where v.buyer_id = b.id order by seen desc limit 1) v on
true order by b.id limit 20;
--: sc_count correlated scalar subqueries
select sum((select count(*) from purchase p where p.buyer_id = b.id)) from buyer b;
--: sc_name
select max((select name from buyer b where b.id = p.buyer_id)) from purchase p;
--: sc_max_where
select count(*) from visit v where v.id < 50000 and seen = (select max(seen) from visit w where w.buyer_id = v.buyer_id);
--: sc_few
select id, (select sum(cents) from purchase p where p.buyer_id = b.id) from buyer b where town = 7 order by id;
--: minmax_view
select max(made) from (select * from purchase where status = 2) s;
--: don_all DISTINCT ON
select count(*), sum(ms) from (select distinct on (buyer_id) ms from visit order by buyer_id, seen desc) s;
--: don_limit
select distinct on (buyer_id) buyer_id, id from visit order by buyer_id, seen desc limit 20;
--: group_limit
select buyer_id, count(*), sum(cents) from purchase group by buyer_id order by buyer_id limit 20;
--: win_top
select count(*), sum(ms) from (select ms, row_number() over (partition by buyer_id order by seen desc) n from visit) s where n <=
3;
--: win_rownum
select id from (select id, row_number() over (order by made desc, id desc) n from purchase) s where n between 21 and 40 order by
n;
--: lim_join LIMIT over joins
select p.id, b.name from purchase p join buyer b on b.id = p.buyer_id order by p.made desc, p.id desc limit 20;
--: lim_left
select p.id, r.id from purchase p left join refund r on r.purchase_id = p.id order by p.id desc limit 20;
--: lim_group_join
select b.id, count(p.id) from buyer b left join purchase p on p.buyer_id = b.id group by b.id order by b.id limit 20;
--: lim_union
select id from (select id from purchase union all select purchase_id from refund) s order by id desc limit 20;
--: left_const
select b.id, s.total from buyer b left join (select buyer_id, sum(cents) total from purchase group by buyer_id) s on s.buyer_id =
b.id where b.id = 77;
--: left_then_inner
select count(*), sum(v.ms) from purchase p left join visit v on v.id = p.id join buyer b on b.id = p.buyer_id where b.town = 7;
--: anti_limit the first rows without a partner
select id from purchase p where not exists (select 1 from refund r where r.purchase_id = p.id) order by id desc limit 20;
--: anti_left_limit
select p.id from purchase p left join refund r on r.purchase_id = p.id where r.id is null order by p.id desc limit 20;
--: notin_limit
select id from purchase where id not in (select purchase_id from refund) order by id desc limit 20;
--: two_exists
select id from buyer b where exists (select 1 from purchase p where p.buyer_id = b.id and status = 1) and not exists (select 1
from visit v where v.buyer_id = b.id and ms > 4000) order by id desc limit 20;
--: ex_ineq EXISTS by an inequality
select count(*) from buyer b where exists (select 1 from refund r where r.purchase_id < b.id);
--: ex_ineq2
select count(*) from campaign c where exists (select 1 from purchase p where p.made > c.ends);
--: ex_ineq4
select count(*) from refund r where not exists (select 1 from refund s where s.purchase_id > r.purchase_id);
--: latest_sc the latest row of each of many
select sum((select ms from visit v where v.buyer_id = b.id order by seen desc limit 1)) from buyer b where b.id <= 10000;
--: latest_max
select max((select max(seen) from visit v where v.buyer_id = b.id)) from buyer b where b.id <= 10000;
--: latest_lat_all
select count(*), sum(v.ms) from buyer b left join lateral (select ms from visit v where v.buyer_id = b.id order by seen desc limit
1) v on true;
--: latest_asof
select sum((select ms from visit v where v.buyer_id = p.buyer_id and v.seen <= p.made order by seen desc limit 1)) from purchase p
where p.id between 300000 and 310000;
--: left_unused_view LEFT JOINs that nobody reads
select sum(cents) from (select p.*, b.name, v.page from purchase p left join buyer b on b.id = p.buyer_id left join visit v on
v.id = p.id) s;
--: left_unused_group
select count(*) from buyer b left join (select buyer_id, sum(cents) from purchase group by buyer_id) s on s.buyer_id = b.id;
--: left_distinct
select distinct d.pid from (select p.id pid, b.name, r.id rid from purchase p left join buyer b on b.id = p.buyer_id left join
refund r on r.purchase_id = p.id) d order by d.pid limit 20;
--: anti_indexed
select id from buyer b where not (exists (select 1 as a from purchase u where u.status = 4 and u.cents < 9000 and u.buyer_id =
b.id limit 1)) order by id limit 20;
--: latest_join a subquery as the key of a join
select count(*), sum(v.ms) from buyer b join visit v on v.id = (select id from visit w where w.buyer_id = b.id order by seen desc
limit 1) where b.id < 5000;
--: left_null_star in order, past what has no index
select p.id, r.id from purchase p left join refund r on r.purchase_id = p.id where r.id is null order by p.id desc limit 20;
--: join_values_lim
select p.id, s.n from purchase p join (values (1, 'new'), (2, 'paid')) s (k, n) on s.k = p.status order by p.made desc, p.id desc
limit 20;
--: in_group_lim
select id from purchase where id not in (select purchase_id from refund group by 1) order by id desc limit 20;
--: having_lim groups in order, until enough have passed
select buyer_id, count(*), sum(cents) from purchase group by buyer_id having count(*) > 5 order by buyer_id limit 20;
--: having_text
select page, count(*), avg(ms)::int from visit group by page having avg(ms) > 2000 order by page limit 10;
--: having_join
select b.id, b.name, sum(p.cents) from buyer b join purchase p on p.buyer_id = b.id group by b.id having sum(p.cents) > 100000
order by b.id limit 20;
--: having_two
select buyer_id, status, count(*) from purchase group by 1, 2 having count(*) > 1 order by 1, 2 limit 20;
--: top3_lat
select count(*), sum(v.ms) from buyer b, lateral (select ms from visit v where v.buyer_id = b.id order by seen desc limit 3) v
where b.id <= 3000;
--: latest_filter
select sum((select ms from visit v where v.buyer_id = b.id and score > 50 order by seen desc limit 1)) from buyer b where b.id <=
3000;
--: latest_tie
select sum((select ms from visit v where v.buyer_id = b.id order by seen desc, id desc limit 1)) from buyer b where b.id <= 3000;
--: anti_join_lim
select b.id from buyer b where not exists (select from purchase p join refund r on r.purchase_id = p.id where p.buyer_id = b.id)
order by b.id limit 20;
--: anti_join_order
select b.id from buyer b where not exists (select from purchase p join visit v on v.id = p.id where p.buyer_id = b.id and v.ms >
4900) order by b.id limit 20;
