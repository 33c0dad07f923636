-- The tables and functions of transfers.c. The balances always add up to zero.
CREATE TABLE account (id int PRIMARY KEY, balance bigint NOT NULL, note text) WITH (tablets = 12);
INSERT INTO account SELECT g, 0, repeat(md5(g::text), 60) FROM generate_series(1, 300) g;

-- Each transfer also records itself here, in another Raft group or in the same one.
CREATE TABLE journal (writer int, number int, source int, target int, amount int,
                      PRIMARY KEY (writer, number)) WITH (tablets = 12);

CREATE FUNCTION balance_of(int) RETURNS bigint STABLE LANGUAGE sql
    AS 'SELECT balance FROM account WHERE id = $1';

CREATE FUNCTION part_total(part int) RETURNS bigint STABLE LANGUAGE plpgsql AS $$
BEGIN
    RETURN (SELECT sum(balance) FROM account WHERE id % 3 = part);
END $$;

CREATE FUNCTION expression_total() RETURNS bigint LANGUAGE plpgsql AS $$
BEGIN
    RETURN part_total(0) + part_total(1) + part_total(2);
END $$;

-- Unlike a query that calls a function, CALL is not retried as a whole.
CREATE PROCEDURE loop_total(INOUT total bigint) LANGUAGE plpgsql AS $$
DECLARE
    r record;
BEGIN
    FOR r IN SELECT * FROM account LOOP
        total := total + r.balance;
    END LOOP;
END $$;
