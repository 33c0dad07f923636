select count(w), sum(w) from (
    select sum(price) over (partition by shop) as w from events) t;
