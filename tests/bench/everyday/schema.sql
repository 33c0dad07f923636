create table buyer (id int primary key, name text not null, town int not null, vip int not null);
create table purchase (id int primary key, buyer_id int not null, made timestamp not null, status int not null, cents int not null);
create table campaign (id int primary key, begins timestamp not null, ends timestamp not null);
create table refund (id int primary key, purchase_id int not null);
