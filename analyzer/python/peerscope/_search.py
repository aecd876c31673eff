"""Combine the reports that the workers of a cluster got from `peerscope search`, each for its shard of the tests."""

from __future__ import annotations

import shlex
from collections import Counter
from collections.abc import Sequence
from pathlib import Path
from typing import Any

_Json = dict[str, Any]
# A failure in one shard outweighs a test that never finished in another, and that a gap under `--strict`.
_PRECEDENCE = [1, 2, 3, 0]


def moved(report: _Json, old: Path, new: Path) -> _Json:
    """Return `report` for runs that were moved from the directory `old` to `new`."""
    failures = [it for test in report["tests"] for it in test["failures"] + test["not_counted"]]
    schedules = [Path(it["schedule"]) for it in failures if it["schedule"]]
    # Commands have their paths quoted, and only the new one may need that.
    quoted = {shlex.quote(str(it)): shlex.quote(str(new / it.relative_to(old))) for it in schedules}

    def move(value: Any, key: str) -> Any:
        if isinstance(value, dict):
            return {name: move(it, name) for name, it in value.items()}
        if isinstance(value, list):
            return [move(it, key) for it in value]
        if not isinstance(value, str):
            return value
        for before, after in quoted.items() if key in ("command", "text") else []:
            value = value.replace(before, after)
        return value.replace(str(old), str(new))

    return dict(move(report, ""))


def combine(reports: Sequence[_Json]) -> _Json:
    """Return one report with the tests of all shards. Its text has the shards with failures first."""
    status = min((it["status"] for it in reports), key=_PRECEDENCE.index)
    lists = {key: [entry for it in reports for entry in it[key]] for key in ("tests", "skipped", "not_checked")}
    lists["causes"] = [cause for it in reports for cause in it.get("causes", [])]
    lists["errors"] = sorted({error for it in reports for error in it.get("errors", [])})
    lists["not_checked"] = sorted(set(lists["not_checked"]))
    gaps = {gap["text"]: gap for it in reports for gap in it.get("gaps", [])}
    lists["gaps"] = list(gaps.values())
    counts = Counter(test["result"] for test in lists["tests"])
    text = "".join(f"{it['text']}\n" for it in sorted(reports, key=lambda it: _PRECEDENCE.index(it["status"])))
    text += f"in all: {', '.join(f'{count} {result}' for result, count in sorted(counts.items()))}\n"
    elapsed_ms = max(it["elapsed_ms"] for it in reports)
    return reports[0] | lists | {"status": status, "elapsed_ms": elapsed_ms, "text": text}
