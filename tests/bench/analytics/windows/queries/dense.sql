select count(w), sum(w) from (
    select dense_rank() over (partition by shop order by day) as w from events) t;
