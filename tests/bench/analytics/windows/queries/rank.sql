select count(w), sum(w) from (
    select rank() over (order by price) as w from events) t;
