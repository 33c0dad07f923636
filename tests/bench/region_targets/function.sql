-- A function with 20 writes.
SELECT place(:i);
