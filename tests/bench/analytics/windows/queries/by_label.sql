select count(w), sum(w) from (
    select max(weight) over (partition by label) as w from events) t;
