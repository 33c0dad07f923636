"""Decides which statements count, and whether two answers agree."""

import re

from client import Answer

SORT_KEY = re.compile(r"(?:\w+\.)?(\w+)(?:\s+(?:asc|desc|nulls|using|collate)\b.*)?", re.S)


def find_exclusion(sql: str, expected: Answer, c_functions: set[str]) -> str | None:
    """Returns why a statement does not count. Cairn's answer has no part in the decision."""
    if expected.columns == ["QUERY PLAN"] and not expected.sqlstate:
        return "the answer is a plan"
    missing = re.match(r"function (\w+)\(.* does not exist", expected.message)
    if "/regress.so" in sql or (missing and missing[1] in c_functions):
        return "it needs the suite's C library"
    return None


def find_sort_columns(tokens: list[str], columns: list[str]) -> list[int]:
    """Returns the columns whose order counts: the keys of the outermost ORDER BY, or all
    columns if a key is not an output column."""
    depth = 0
    outer = ""
    for token in tokens:
        depth -= token == ")"
        if depth == 0 and token[0] not in "'$":
            outer += token.lower()
        depth += token == "("
    clause = re.search(r"\border\s+by\b(.*?)(\b(limit|offset|fetch|for)\b|$)", outer, re.S)
    indexes = []
    for key in clause[1].split(",") if clause else []:
        match = SORT_KEY.fullmatch(key.strip())
        if match and match[1].isdigit():
            indexes.append(int(match[1]) - 1)
        elif match and columns.count(match[1]) == 1:
            indexes.append(columns.index(match[1]))
        else:
            return list(range(len(columns)))
    return indexes


def find_difference(tokens: list[str], expected: Answer, actual: Answer) -> str | None:
    """Returns the kind of difference, or None if the answers agree."""
    if expected.sqlstate != actual.sqlstate:
        if not actual.sqlstate:
            return f"accepted, not {expected.sqlstate} {expected.message}"
        return f"{actual.sqlstate} {actual.message}"
    if expected.sqlstate:
        return None
    if expected.count_rows() != actual.count_rows():
        return "other rows"
    if expected.tag[-1:].isdigit() and expected.tag != actual.tag:
        return "other row count"
    for i in find_sort_columns(tokens, expected.columns):
        if any(a[i : i + 1] != b[i : i + 1] for a, b in zip(expected.rows, actual.rows)):
            return "other order"
    return None
