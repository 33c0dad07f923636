select count(w), sum(w) from (
    select ntile(10) over (partition by shop order by weight) as w from events) t;
