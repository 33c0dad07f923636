"""Splits a psql script into SQL statements and backslash commands, as psql does."""

import re
from dataclasses import dataclass
from typing import Iterator

TOKEN = re.compile(
    r"""--[^\n]*|/\*|[eE]'(?:[^'\\]|\\.|'')*'|'[^']*'|"[^"]*"|(\$(?:[A-Za-z_]\w*)?\$).*?\1"""
    r"""|::|:'\w+'|:"\w+"|:\w+|\w[\w$]*|\s+|\\;|\\[^\n]*|.""",
    re.S | re.A,
)
ESCAPED_STRING = re.compile(r"'(?:[^'\\]|\\.)*'", re.S)
COMMENT_EDGE = re.compile(r"/\*|\*/")
COPY_END = re.compile(r"^\\\.\n", re.M)
ROUTINE = re.compile(r"create\s+(or\s+replace\s+)?(function|procedure)", re.I)


@dataclass
class Step:
    """A statement, a backslash command, or a statement that a command such as \\gset ends."""

    line: int
    tokens: list[str]
    command: str


class Script:
    """The reader of one file. COPY FROM STDIN takes its data from the same position."""

    def __init__(self, text: str) -> None:
        self.text = text
        self.position = 0
        self.has_standard_strings = True

    def read_copy_data(self) -> str:
        start = self.text.find("\n", self.position) + 1
        end = COPY_END.search(self.text, start)
        self.position = end.end() - 1 if end else len(self.text)
        return self.text[start : end.start() if end else None]

    def skip_copy_data(self, sql: str) -> None:
        """Skips the data after a COPY that the server refused, if the script has any."""
        end = COPY_END.search(self.text, self.position)
        if end and "stdin" in sql.lower() and ";" not in self.text[self.position : end.start()]:
            self.read_copy_data()

    def read_token(self) -> str:
        match = TOKEN.match(self.text, self.position)
        if not self.has_standard_strings:
            match = ESCAPED_STRING.match(self.text, self.position) or match
        assert match
        self.position = match.end()
        if match[0] == "/*":
            depth = 1
            while depth and (edge := COMMENT_EDGE.search(self.text, self.position)):
                depth += 1 if edge[0] == "/*" else -1
                self.position = edge.end()
        return self.text[match.start() : self.position]

    def steps(self) -> Iterator[Step]:
        tokens: list[str] = []
        parentheses = blocks = counted = 0
        line = 1
        while self.position < len(self.text):
            if not tokens:
                line += self.text.count("\n", counted, self.position)
                counted = self.position
            token = self.read_token()
            word = token.lower()
            if token.startswith("--") or (not tokens and (token.isspace() or token[:2] == "/*")):
                continue
            if token == "\\;":
                tokens.append(";")
            elif re.match(r"\\g(set|exec|x)?\b", token) or (
                token == ";" and parentheses <= 0 and not blocks
            ):
                yield Step(line, tokens, token.rstrip(";"))
                tokens, parentheses, blocks = [], 0, 0
            elif token[0] == "\\":
                yield Step(line, [], token)
                tokens = []
            else:
                tokens.append(token)
                parentheses += (token == "(") - (token == ")")
                if word in ("begin", "case", "end") and not parentheses:
                    if ROUTINE.match("".join(tokens[:8])) and (blocks or word == "begin"):
                        blocks += -1 if word == "end" else 1


def substitute(token: str, variables: dict[str, str]) -> str:
    """Returns the value for :name, :'name' or :"name", and any other token unchanged."""
    value = variables.get(token[1:].strip("'\"")) if token[0] == ":" else None
    if value is None:
        return token
    quote = token[1]
    return quote + value.replace(quote, quote * 2) + quote if quote in "'\"" else value


def split_command(command: str, variables: dict[str, str]) -> list[str]:
    """Returns the name and the arguments of a backslash command."""
    words = re.findall(r"'(?:[^']|'')*'|:'\w+'|[^\s']+", command)
    return [w[1:-1].replace("''", "'") if w[0] == "'" else substitute(w, variables) for w in words]
