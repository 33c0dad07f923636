-- An upsert of ten existing rows of a table with a row trigger.
INSERT INTO users (email) SELECT 'u' || generate_series(:i, :i + 9)
ON CONFLICT (email) DO UPDATE SET visits = users.visits + 1;
