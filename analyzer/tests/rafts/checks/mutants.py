"""Puts one defect at a time into a correct program, searches it, and scores the report against the known edit.

The same seed gives the same mutants. A mutant whose report is already in the work folder is only scored again, so give
each binary a folder of its own.
"""

import argparse
import itertools
import json
import os
import random
import sys
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path

import score
import subjects
from edits import OPERATORS, Edit, edits
from score import Score
from subjects import SUBJECTS, Json, Subject

FAMILIES = sorted({subject.family for subject in SUBJECTS.values()})
# The time for the build and the replays, after which a search is interrupted.
EXTRA_SECONDS = 240


def compiling_edits(subject: Subject, operator: str, seed: int, scratch: Path) -> Iterator[Edit]:
    """Yields the edits of one kind that compile, in a random order."""
    package = subject.copy_to(scratch)
    if not subject.compiles(package):
        sys.exit(f"{package} does not compile even without an edit; are Go and Cargo on the PATH?")
    pool = [edit for file in subject.files for edit in edits(package, file) if edit.operator == operator]
    random.Random(f"{seed} {subject.name} {operator}").shuffle(pool)
    for edit in pool:
        edit.apply(subject.copy_to(scratch))
        if subject.compiles(package):
            yield edit


def draw(family: str, seed: int, work: Path) -> Iterator[tuple[Subject, Edit]]:
    """Yields each mutant of a family once. The programs and the operators take turns."""
    members = [subject for subject in SUBJECTS.values() if subject.family == family]
    pools = []
    for turn in range(len(OPERATORS)):
        for position, subject in enumerate(members):
            operator = OPERATORS[(turn + position) % len(OPERATORS)]
            pools.append(zip(itertools.repeat(subject), compiling_edits(subject, operator, seed, work / "scratch")))
    for one_of_each in itertools.zip_longest(*pools):
        yield from filter(None, one_of_each)


def search(subject: Subject, edit: Edit, folder: Path, options: argparse.Namespace) -> Json:
    """Returns the report on a mutant. Its source, its runs and the report stay in `folder`."""
    stored = folder / "report.json"
    if not stored.exists():
        package = subject.copy_to(folder / "source")
        edit.apply(package)
        limits = ["--seed", options.seed, "-j", 1, "--for", f"{options.seconds}s"]
        if options.runs:
            limits += ["-n", options.runs]
        arguments = [*limits, "-o", folder / "runs", "--", *subject.test_command]
        report = options.peerscope.report(package, "search", *arguments, seconds=options.seconds + EXTRA_SECONDS)
        if report["errors"]:
            raise subjects.NoReport(f"the search in {package} has failed: {report['errors']}")
        (folder / "report.txt").write_text(report["text"])
        stored.write_text(json.dumps(report))
    loaded: Json = json.loads(stored.read_text())
    return loaded


def complaints(total: Score, options: argparse.Namespace) -> Iterator[str]:
    if total.entries_per_defect > options.max_entries:
        yield f"more than {options.max_entries} entries for a defect"
    if total.found < options.min_found * total.mutants:
        yield f"fewer than {options.min_found:.0%} of the mutants were found"
    if total.unrelated_headlines > options.max_unrelated * total.entries:
        yield f"more than {options.max_unrelated:.0%} of the headlines name an unrelated function"


def main() -> int:
    parser = subjects.parser(__doc__)
    parser.add_argument("--seed", type=int, default=1, help="chooses the mutants, and seeds their searches")
    parser.add_argument("--family", choices=FAMILIES, action="append", help="the programs to edit [default: all]")
    parser.add_argument("--count", type=int, default=24, help="the number of mutants of each family")
    parser.add_argument("--seconds", type=int, default=3, help="the time of each search")
    parser.add_argument("--runs", type=int, help="end a search after this many runs of each test, if that is sooner")
    parser.add_argument("--max-entries", type=float, default=1.3, help="the most entries for a defect, on average")
    parser.add_argument("--min-found", type=float, default=0.5, help="the least share of mutants with an entry")
    parser.add_argument("--max-unrelated", type=float, default=0.15, help="the largest share of unrelated headlines")
    options = parser.parse_args()
    # All Rust mutants share the builds of their dependencies.
    os.environ["CARGO_TARGET_DIR"] = str(options.work / "target")

    totals: dict[str, Score] = defaultdict(Score)
    problems = []
    for family in options.family or FAMILIES:
        mutants = itertools.islice(draw(family, options.seed, options.work), options.count)
        for number, (subject, edit) in enumerate(mutants):
            folder = options.work / f"{family}-{options.seed}-{number:03}"
            change = f"{edit.old.splitlines()[0]!r} -> {edit.new!r}"
            print(f"{folder.name}: {subject.name} {edit.file}:{edit.line} in {edit.function}: {change}", flush=True)
            try:
                report = search(subject, edit, folder, options)
            except subjects.NoReport as error:
                problems.append(str(error))
                continue
            own = score.of_report(report, edit, folder / "source" / subject.package, subject.files)
            print(f"  {own}", flush=True)
            totals[family] += own

    for family, total in totals.items():
        print(f"{family}: {total}")
    problems += complaints(sum(totals.values(), Score()), options)
    for problem in problems:
        print(f"error: {problem}", file=sys.stderr)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
