select count(w), sum(w) from (
    select price - lag(price) over (partition by customer order by day, id) as w from events) t;
