select count(w), sum(w) from (
    select count(*) over (partition by customer order by day range interval '30 days' preceding) as w from events) t;
