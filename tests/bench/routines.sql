-- The tables and routines of routines.sh. The same words and documents on every server.
set client_min_messages = warning;
drop schema if exists routines cascade;
create schema routines;
set search_path = routines;

create function sum_to(n int) returns bigint language plpgsql as $$
declare s bigint := 0;
begin
    for i in 1..n loop
        if i % 3 = 0 then s := s + i; else s := s + 1; end if;
    end loop;
    return s;
end $$;

create function collatz(n int) returns int language plpgsql as $$
declare x bigint; steps int; most int := 0;
begin
    for i in 1..n loop
        x := i; steps := 0;
        while x <> 1 loop
            x := case when x % 2 = 0 then x / 2 else 3 * x + 1 end;
            steps := steps + 1;
        end loop;
        if steps > most then most := steps; end if;
    end loop;
    return most;
end $$;

create function orbit(n int) returns float8 language plpgsql as $$
declare x float8 := 0.1; y float8 := 0; t float8;
begin
    for i in 1..n loop
        t := 1 - 1.4::float8 * x * x + y; y := 0.3::float8 * x; x := t;
    end loop;
    return x;
end $$;

create function letters(n int) returns int language plpgsql as $$
declare s text := repeat('the quick brown fox ', 2); found_o int := 0;
begin
    for i in 1..n loop
        if substr(s, i % 40 + 1, 1) = 'o' then found_o := found_o + 1; end if;
    end loop;
    return found_o;
end $$;

create function sieve(n int) returns int language plpgsql as $$
declare struck bool[] := array_fill(false, array[n]); primes int := 0; k int;
begin
    for i in 2..n loop
        continue when struck[i];
        primes := primes + 1; k := i * 2;
        while k <= n loop struck[k] := true; k := k + i; end loop;
    end loop;
    return primes;
end $$;

create function interest(n int) returns numeric language plpgsql as $$
declare balance numeric(14,2) := 1000; paid numeric := 0;
begin
    for i in 1..n loop
        balance := balance + round(balance * 0.05 / 12, 2);
        if balance > 100000 then paid := paid + balance - 1000; balance := 1000; end if;
    end loop;
    return paid;
end $$;

create function shuffled(n int) returns text language plpgsql as $$
declare words text[]; word text; k int; line text := '';
begin
    for i in 1..5000 loop words[i] := 'word ' || i; end loop;
    for i in 1..n loop
        k := 1 + i::bigint * 7919 % 5000;
        word := words[k]; words[k] := words[1 + i % 5000]; words[1 + i % 5000] := word;
    end loop;
    foreach word in array words loop line := line || word || ','; end loop;
    return line;
end $$;

create table account (id int primary key, owner text, balance numeric(12,2), kind int);
insert into account select g, 'owner ' || g, g % 1000 + 0.25, g % 7 from generate_series(1, 50000) g;
analyze account;

create function balances(least_kind int) returns numeric language plpgsql as $$
declare r record; total numeric := 0; letters bigint := 0;
begin
    for r in select * from routines.account loop
        if r.kind >= least_kind then total := total + r.balance; else letters := letters + length(r.owner); end if;
    end loop;
    return total + letters;
end $$;

create function guarded(n int) returns int language plpgsql as $$
declare s int := 0;
begin
    for i in 1..n loop
        begin s := s + 10 / (i % 10); exception when division_by_zero then s := s - 1; end;
    end loop;
    return s;
end $$;

create function lookups(n int) returns numeric language plpgsql as $$
declare one numeric; total numeric := 0;
begin
    for i in 1..n loop
        select balance into one from routines.account where id = i;
        total := total + one;
    end loop;
    return total;
end $$;

create function fibonacci(n int) returns int language plpgsql as $$
begin
    if n < 2 then return n; end if;
    return routines.fibonacci(n - 1) + routines.fibonacci(n - 2);
end $$;

create function with_tax(price bigint, rate int) returns bigint language sql immutable
    as 'select price + price * rate / 100';
create function with_fee(price bigint) returns bigint language plpgsql immutable
    as 'begin return price + 7; end';

create table item (id int primary key, name text, price int, changed timestamptz);
create table audit (item int, what text, at timestamptz);
create function stamp() returns trigger language plpgsql as $$
begin
    if new.price < 0 then raise 'no price'; end if;
    new.name := upper(new.name); new.changed := now();
    return new;
end $$;
create function note() returns trigger language plpgsql as $$
begin
    insert into routines.audit values (new.id, tg_op, now());
    return null;
end $$;
create trigger stamp before insert on item for each row execute function stamp();
create table noted (like item including all);
create trigger stamp before insert on noted for each row execute function stamp();
create trigger note after insert on noted for each row execute function note();

create table history (id bigserial primary key, what text, data jsonb, at timestamptz default now());
create table watched (id int primary key, name text, price int);
create function remember() returns trigger language plpgsql as $$
begin
    insert into routines.history (what, data) values (tg_table_name || ' ' || tg_op, to_jsonb(new));
    return null;
end $$;
create trigger remember after insert on watched for each row execute function remember();

create table payment (id int primary key, account int, owner text);
create function name_owner() returns trigger language plpgsql as $$
begin
    select owner into strict new.owner from routines.account where id = new.account;
    return new;
end $$;
create trigger name_owner before insert on payment for each row execute function name_owner();

-- 20 words a document, of 5,000, the first ones far more often than the last.
create view made as
    select d as id, array_agg(1 + (5000 * power(((d * 7919 + w * w * 104729) % 10007) / 10007.0::float8, 3))::int
                              order by w) as tags
    from generate_series(1, 20000) d, generate_series(1::bigint, 20) w group by d;
create table source as
    select id, tags, 'w' || array_to_string(tags, 'ing w') || 'ing' as body from made;
create table doc (id int primary key, tags int[], body text, words tsvector, facts jsonb);
insert into doc select id, tags, body, to_tsvector('english', body),
                       jsonb_build_object('first', tags[1], 'last', tags[20]) from source;
create index on doc using gin (tags);
create index on doc using gin (words);
create index on doc using gin (facts);
create extension pg_trgm;
create index on doc using gin (body gin_trgm_ops);
create table tagged (id int primary key, tags int[]);
create index on tagged using gin (tags);
analyze doc;

create function search(kind text, n int) returns bigint language plpgsql as $$
declare total bigint := 0; hits bigint; q tsquery;
begin
    for i in 1..n loop
        if kind = 'array' then
            select count(*) into hits from routines.doc where tags @> array[20 + i, 21 + i];
        elsif kind = 'jsonb' then
            select count(*) into hits from routines.doc where facts @> jsonb_build_object('first', 20 + i);
        elsif kind = 'trigram' then
            select count(*) into hits from routines.doc where body like '%w' || 1000 + 7 * i || 'i%';
        else
            q := to_tsquery('english', format('w%sing & (w%sing | w%sing)', 20 + i, 21 + i, 22 + i));
            select count(*) into hits from (select id from routines.doc where words @@ q
                                            order by ts_rank(words, q) desc limit 10) best;
        end if;
        total := total + hits;
    end loop;
    return total;
end $$;
