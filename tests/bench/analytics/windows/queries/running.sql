select count(w), sum(w) from (
    select sum(price) over (partition by shop order by day, id) as w from events) t;
