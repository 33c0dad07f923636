create table events (
    id integer primary key, shop integer, customer integer, label text, day date,
    quantity integer, price numeric(10,2), weight double precision
);
