select count(w), sum(w) from (
    select first_value(price) over (partition by label order by id) as w from events) t;
