--: page_back the next page of a list, newest first
select id, cents from purchase where (made, id) < (timestamp '2024-07-14 12:00:00', 250000) order by made desc, id desc limit 50;
--: page_forward
select id, cents from purchase where (made, id) > (timestamp '2024-03-02 08:30:00', 1000) order by made, id limit 50;
--: time_range a range that another table's rows give
select c.id, count(*), sum(p.cents) from campaign c join purchase p on p.made >= c.begins and p.made < c.ends
group by c.id order by c.id;
--: in_lookup few keys from a subquery, looked up
select count(*), sum(cents) from purchase where buyer_id in (select id from buyer where town = 7);
--: or_one_index
select count(*), sum(cents) from purchase where buyer_id = 17 or buyer_id = 170 or buyer_id = 400;
--: or_two_indexes
select count(*), sum(cents) from purchase where buyer_id = 17 or id = 4242;
--: any_index
select count(*), sum(cents) from purchase where buyer_id = any (array[3, 33, 333, 444]);
--: exists_under_or
select count(*) from purchase p where p.cents < 100 or exists (select 1 from refund r where r.purchase_id = p.id);
--: in_under_or
select count(*) from purchase where cents < 100 or buyer_id in (select id from buyer where vip = 1);
--: exists_in_list
select sum(case when exists (select 1 from refund r where r.purchase_id = p.id) then 1 else 0 end) from purchase p;
--: in_in_filter
select status, count(*) filter (where buyer_id in (select id from buyer where vip = 1)) from purchase
group by status order by status;
