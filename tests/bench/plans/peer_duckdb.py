"""The statements in DuckDB, on one thread, over a copy of a data set in its memory and without indexes."""
import os
import subprocess
from pathlib import Path

from server import Session

PLAYER = Path(__file__).parent.parent / "duckdb.mjs"


def copy_tables(s: Session, folder: Path) -> list[str]:
    """Writes the tables as files; returns the statements that load them."""
    script = []
    for table, columns in s.ask(
            "SELECT relname, string_agg('\"' || attname || '\" ' || format_type(atttypid, atttypmod), ', ' ORDER BY attnum) "
            "FROM pg_class c JOIN pg_attribute ON attrelid = c.oid "
            "WHERE relkind = 'r' AND relnamespace = 'public'::regnamespace AND attnum > 0 GROUP BY 1"):
        path = folder / f"{table}.csv"
        with path.open("w", encoding="utf-8") as file:
            s.cursor.copy_expert(f"COPY {table} TO STDOUT (FORMAT csv)", file)
        script += [f"CREATE TABLE {table} ({columns});",
                   f"COPY {table} FROM '{path}' (header false, auto_detect false, allow_quoted_nulls false);"]
    return script


def time_all(home: Path, s: Session, folder: Path, statements: list[str],
             timeouts_ms: list[int] | None = None) -> list[float]:
    """Microseconds, the less of two runs, by the clock; NaN for a statement that it refuses or that times out."""
    s.ask("SET statement_timeout = 0")
    script = copy_tables(s, folder) + ["CHECKPOINT;"]
    for sql, timeout_ms in zip(statements, timeouts_ms or [0] * len(statements)):
        script += ["--: @@", f"--timeout {timeout_ms}"] + [sql.rstrip(";") + ";"] * 2
    played = subprocess.run(["node", PLAYER, ":memory:", "1"], input="\n".join(script), env=os.environ | {"DUCKDB_HOME": str(home)},
                            check=True, capture_output=True, text=True).stdout.split("@@\n")
    if "ERROR: " in played[0]:
        raise SystemExit(f"DuckDB did not load the tables:\n{played[0]}")
    return [min((1000 * float(line.split()[1]) for line in part.splitlines() if line.startswith("Time: ")), default=float("nan"))
            for part in played[1:]]
