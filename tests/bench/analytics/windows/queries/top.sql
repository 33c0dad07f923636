select count(w), sum(w) from (
    select row_number() over (partition by customer order by weight desc) as w from events) t where w <= 2;
