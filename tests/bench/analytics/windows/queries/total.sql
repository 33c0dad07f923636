select count(w), sum(w) from (
    select sum(quantity) over () as w from events) t;
