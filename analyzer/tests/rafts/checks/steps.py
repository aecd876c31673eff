"""Checks the steps of findings against `peerscope print`, which records a replay with instrumentation of its own.

It reads the reports on Go Rafts that `mutants.py` and `rewrites.py` have left in the work folder.
"""

import json
import re
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import subjects
from subjects import Json, Peerscope

# For each kind of step that writes the state of a peer: a pattern for the name of that field.
FIELDS = {
    "term": "term",
    "vote": "vote",
    "role": "role|state|leader",
    "commit": "commit",
    "progress": "next|match",
    "log.append": "log|entries",
    "log.truncate": "log|entries",
}
# For each kind of event: the keys of the numbers that its line writes.
NUMBERS = {"term": ["term"], "vote": ["for"], "commit": ["index"], "progress": ["next", "match"]}
# These rewrites store other numbers than their events have.
SHIFTED_NUMBERS = ("zero_based", "vote_plus_one")
TERM = r"rf\.(currentTerm|curTerm|term)\b"
SETS_TERM = re.compile(rf"{TERM}(\+\+|[\w., ]* = )|&{TERM}")
TESTER = re.compile(r"config\.go|api\.go|\w+_test\.go")
# A handler's statements are nanoseconds apart in a simulation, and two handlers much more.
SAME_STEP_NS = 1_000_000
# The notes with which `print` says that it has only a part of a long run.
INCOMPLETE = re.compile(r"executions may be missing|only \d+ of the \d+ statements")


@dataclass(frozen=True)
class Comparison:
    claim: str
    holds: bool
    # What `print` has shown.
    seen: object = None


def writes(rows: list[Json]) -> list[Json]:
    return [value for row in rows for value in row["values"] if value["is_write"]]


def line_of(step: Json) -> str:
    """Returns the line that performs a step, which may be inside a setter."""
    return str(step.get("via", [step["src"]])[-1])


def compare(step: Json, stated_numbers: set[str], rows: list[Json]) -> Iterator[Comparison]:
    """Compares a step with the `rows` of `print`, in each way that applies to it."""
    earlier = [row for row in rows if row["peer"] == step["peer"] and row["ts"] <= step["ts"]]

    stated_term = re.match(rf"peer {step['peer']} [a-zA-Z ]*? (?:in|to) term (\d+)", step["text"])
    terms = [value["text"] for value in writes(earlier) if re.fullmatch(TERM, value["name"])]
    if stated_term and terms:
        yield Comparison("the peer had that term", stated_term[1] == terms[-1], terms[-1])

    executions = [row for row in earlier if row["src"] == line_of(step)]
    yield Comparison("the peer ran the line", bool(executions))
    if executions and step["kind"] in FIELDS:
        yield from compare_write(step, stated_numbers, executions)


def field_of(step: Json) -> str:
    """Returns a pattern for the fields of which the line of a step must write one."""
    if stated := re.search(r"sets (next|match)Index", step["text"]):
        return stated[1]
    # One step has all that a peer has restored, and a Raft without a role for candidates only raises its term.
    if re.search(r"restores term|becomes candidate in term", step["text"]):
        return f"{FIELDS[step['kind']]}|term"
    return FIELDS[step["kind"]]


def compare_write(step: Json, stated_numbers: set[str], executions: list[Json]) -> Iterator[Comparison]:
    """Compares a step that changes a peer with the `executions` of its line up to then."""
    last = executions[-1]["ts"]
    yield Comparison("it ran at that time", step["ts"] - last < SAME_STEP_NS, last)

    # A step such as "peer 1: commitIndex is 3" describes a state, and claims no write.
    if re.match(r"peer \d+: ", step["text"]):
        return
    written = writes([row for row in executions if row["ts"] >= last - SAME_STEP_NS])
    names = [value["name"] for value in written]
    field = field_of(step)
    if names:
        yield Comparison("the line wrote that field", any(re.search(f"(?i){field}", it) for it in names), names)
    numbers = {value["text"] for value in written if re.fullmatch(r"-?\d+", value["text"])}
    if numbers and stated_numbers:
        yield Comparison("the line wrote that number", bool(numbers & stated_numbers), sorted(numbers))


def lines_that_set_the_term(package: Path) -> Iterator[str]:
    for path in package.glob("*.go"):
        for number, line in enumerate(path.read_text().splitlines(), 1):
            if SETS_TERM.search(line) and not TESTER.fullmatch(path.name):
                yield f"{path.name}:{number}"


def is_statement_of_solution(package: Path, place: str) -> bool:
    file, _, number = place.rpartition(":")
    if TESTER.fullmatch(file) or not (package / file).is_file():
        return False
    line = (package / file).read_text().splitlines()[int(number) - 1]
    # A request arrives at the first line of a function, and deferred calls run at its last. `print` shows neither.
    is_first_line = line.startswith("func ") and line.endswith("{")
    return not is_first_line and line != "}"


def numbers_by_event(peerscope: Peerscope, package: Path, run: str) -> dict[int, set[str]]:
    numbers = {}
    for line in peerscope.output(package, "log", run, "--where", f"kind:{','.join(NUMBERS)}").splitlines():
        event = json.loads(line)
        values = {**event, **event["fields"]}
        numbers[event["event"]] = {str(values[key]) for key in NUMBERS[event["kind"]] if values.get(key) is not None}
    return numbers


def is_incomplete(printed: Json) -> bool:
    """Whether `print` has left out rows, so that a missing one says nothing about a step."""
    return any(INCOMPLETE.match(note) for note in printed["notes"])


def check_run(peerscope: Peerscope, package: Path, run: str, has_numbers: bool) -> Iterator[tuple[Json, Comparison]]:
    steps = {
        step["event"]: step
        for finding in peerscope.report(package, "check", run)["findings"]
        for step in finding["witnesses"]
        if finding["severity"] == "error" and step["peer"] and is_statement_of_solution(package, line_of(step))
    }
    if not steps:
        return
    lines = {*map(line_of, steps.values()), *lines_that_set_the_term(package)}
    printed = peerscope.report(package, "print", run, *sorted(lines))
    if is_incomplete(printed):
        print(f"{run}: not compared, because the run is too long for `print`", flush=True)
        return
    rows = printed["executions"]
    numbers = numbers_by_event(peerscope, package, run) if has_numbers else {}
    for event, step in steps.items():
        for comparison in compare(step, numbers.get(event, set()), rows):
            yield step, comparison


def runs_in(work: Path) -> Iterator[tuple[Path, str]]:
    """Yields the folder of each report on a Go Raft, with each run that the report describes."""
    for file in sorted(work.glob("*/report.json")):
        source = file.parent / "source"
        if not (source / "raft/config.go").exists():
            continue
        report = json.loads(file.read_text())
        for described in report.get("causes", [report]):
            if described["folder"]:
                yield file.parent, described["folder"]


def main() -> int:
    options = subjects.parser(__doc__).parse_args()
    compared = 0
    problems = 0
    for folder, run in runs_in(options.work):
        has_numbers = not folder.name.endswith(SHIFTED_NUMBERS)
        try:
            for step, comparison in check_run(options.peerscope, folder / "source/raft", run, has_numbers):
                compared += 1
                if not comparison.holds:
                    problems += 1
                    print(f"{run}: {step['text']} ({line_of(step)})")
                    print(f"  not true: {comparison.claim}; `print` shows {comparison.seen}", flush=True)
        except subjects.NoReport as error:
            problems += 1
            print(error)
    print(f"comparisons: {compared}; problems: {problems}")
    if compared == 0:
        print(f"error: {options.work} has no steps; run mutants.py or rewrites.py there first", file=sys.stderr)
    return 1 if problems or compared == 0 else 0


if __name__ == "__main__":
    sys.exit(main())
