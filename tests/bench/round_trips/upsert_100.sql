-- 100 rows, of which the previous run has inserted half.
INSERT INTO totals SELECT :i + g / 50, g % 50, 1 FROM generate_series(0, 99) g
ON CONFLICT (run, id) DO UPDATE SET n = totals.n + excluded.n;
