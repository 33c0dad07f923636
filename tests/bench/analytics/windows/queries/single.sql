select count(w), sum(w) from (
    select row_number() over (partition by id) as w from events) t;
