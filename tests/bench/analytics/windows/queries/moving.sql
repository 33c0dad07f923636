select count(w), sum(w) from (
    select avg(weight) over (order by id rows 100 preceding) as w from events) t;
