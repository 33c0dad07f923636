"""Reads the workload files of learning.py. README.md describes their format."""
import random
import re
from dataclasses import dataclass
from pathlib import Path


@dataclass
class Template:
    name: str
    text: str
    is_held_back: bool

    def draw(self, source: random.Random) -> str:
        """Returns the statement with new constants."""
        named: dict[str, str] = {}

        def replace(match: re.Match[str]) -> str:
            name, choices = match.groups()
            if choices in named:
                return named[choices]
            bounds = re.fullmatch(r"(-?\d+)\.\.(-?\d+)", choices)
            value: str = str(source.randint(int(bounds[1]), int(bounds[2]))) if bounds else source.choice(choices.split("|"))
            if name:
                named[name] = value
            return value

        return re.sub(r"\{(?:(\w+)=)?([^{}]+)\}", replace, self.text)


def read(path: Path) -> tuple[str, list[Template]]:
    """Returns the psql script that creates the data, and the templates."""
    setup, *parts = re.split(r"^-- (template|held back): (\S+)\n", path.read_text(), flags=re.MULTILINE)
    if not parts:
        raise SystemExit(f'{path} has no line of the form "-- template: NAME"')
    return setup, [Template(parts[i + 1], parts[i + 2].strip().rstrip(";"), parts[i] == "held back")
                   for i in range(0, len(parts), 3)]
