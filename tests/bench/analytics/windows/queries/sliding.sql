select count(w), sum(w) from (
    select min(quantity) over (partition by shop order by id rows between 20 preceding and 20 following) as w from events) t;
