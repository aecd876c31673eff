"""Compares the report of a search with the edit that is the program's only defect."""

import re
from dataclasses import dataclass
from pathlib import Path

from edits import Edit, Function, functions
from subjects import Json

PLACE = re.compile(r"([\w./-]+\.(?:go|rs)):(\d+)")


@dataclass(frozen=True)
class Score:
    """The counts for one mutant, or their sums."""

    mutants: int = 0
    found: int = 0
    entries: int = 0
    # The headlines with a line in a function that is not the edited one, and neither calls it nor is called by it.
    unrelated_headlines: int = 0
    # The mutants for which some entry has a line of the edited function, and those for which it has the edited line.
    function_named: int = 0
    line_named: int = 0

    def __add__(self, other: "Score") -> "Score":
        return Score(**{name: count + getattr(other, name) for name, count in vars(self).items()})

    @property
    def entries_per_defect(self) -> float:
        return self.entries / max(self.found, 1)

    def __str__(self) -> str:
        return (
            f"{self.found} of {self.mutants} found, {self.entries} entries ({self.entries_per_defect:.2f} each), "
            f"{self.unrelated_headlines} unrelated headlines, "
            f"function named for {self.function_named}, line for {self.line_named}"
        )


def places(text: str) -> list[tuple[str, int]]:
    return [(file, int(line)) for file, line in PLACE.findall(text)]


def calls(caller: Function, callee: Function) -> bool:
    return re.search(rf"\b{callee.name}\(", caller.text) is not None


def of_report(report: Json, edit: Edit, package: Path, files: list[str]) -> Score:
    """Scores the `report` on a `package` with this `edit`. `files` are those of the solution."""
    function_at = {
        (file, line): function for file in files for function in functions(package / file) for line in function.lines
    }
    edited = function_at[edit.file, edit.line]
    edited_lines = [(edit.file, edit.line + offset) for offset in range(edit.old.count("\n") + 1)]

    # The text begins with the entries, and an empty line follows each.
    entries = report["text"].split("\n\n")[: len(report["causes"])]
    unrelated_headlines = 0
    named = []
    for entry in entries:
        headline = entry.partition("\n")[0]
        blamed = [function_at[place] for place in places(headline) if place in function_at]
        is_related = any(it == edited or calls(it, edited) or calls(edited, it) for it in blamed)
        if blamed and not is_related:
            unrelated_headlines += 1
        # The commands at the end of an entry are suggestions, not statements.
        named += places(entry.partition("\n  This is bug")[0])

    return Score(
        mutants=1,
        found=int(bool(entries)),
        entries=len(entries),
        unrelated_headlines=unrelated_headlines,
        function_named=int(any(function_at.get(place) == edited for place in named)),
        line_named=int(any(place in edited_lines for place in named)),
    )
