"""The checks themselves must tell a good report from a bad one. These tests need neither Go nor Peerscope."""

from pathlib import Path

import pytest

import score
from edits import OPERATORS, edits
from steps import compare, is_incomplete
from styles import STYLES
from subjects import CORPUS, SUBJECTS, Json

SOURCE = """package raft

func vote() {
\tif stale() {
\t\treturn
\t}
}

func stale() bool { return term < current }

func apply() { applied++ }
"""


@pytest.mark.parametrize("name", SUBJECTS)
def test_each_program_has_edits_of_each_kind_that_move_no_line(name: str, tmp_path: Path) -> None:
    subject = SUBJECTS[name]
    package = subject.copy_to(tmp_path / "copy")
    found = [edit for file in subject.files for edit in edits(package, file)]
    assert {edit.operator for edit in found} == set(OPERATORS)
    for edit in found:
        file = package / edit.file
        original = file.read_text()
        edit.apply(package)
        assert file.read_text() != original
        assert file.read_text().count("\n") == original.count("\n")
        file.write_text(original)


def test_a_headline_is_unrelated_unless_a_call_connects_it_to_the_edit(tmp_path: Path) -> None:
    (tmp_path / "raft.go").write_text(SOURCE)
    edit = next(edit for edit in edits(tmp_path, "raft.go") if edit.operator == "negate")

    def score_of(*entries: str) -> score.Score:
        report = {"causes": entries, "text": "\n\n".join([*entries, "few runs: raft.go:4"])}
        return score.of_report(report, edit, tmp_path, ["raft.go"])

    assert score_of() == score.Score(mutants=1)
    assert score_of("at raft.go:9\n  step raft.go:4") == score.Score(1, 1, 1, function_named=1, line_named=1)
    in_other_function = "at raft.go:11\n  This is bug 1.\n  next: print raft.go:4"
    assert score_of(in_other_function, "a stall") == score.Score(1, 1, 2, unrelated_headlines=1)


@pytest.mark.parametrize("name", STYLES)
def test_each_rewrite_changes_the_raft(name: str) -> None:
    source = (CORPUS / "textbook/raft.go").read_text()
    assert STYLES[name](source) != source


def test_a_step_is_contradicted_by_another_peer_time_field_or_number() -> None:
    step = {"peer": "0", "ts": 5_000_000, "kind": "progress", "src": "a.go:1", "text": "peer 0 sets nextIndex to 3"}

    def contradicted(name: str = "rf.nextIndex[1]", text: str = "3", **changes: object) -> list[str]:
        values = [{"name": name, "text": text, "is_write": True}]
        row: Json = {"peer": "0", "ts": 5_000_000, "src": "a.go:1", "values": values, **changes}
        return [it.claim for it in compare(step, {"3"}, [row]) if not it.holds]

    assert contradicted() == []
    assert contradicted(peer="1") == ["the peer ran the line"]
    assert contradicted(ts=0) == ["it ran at that time"]
    assert contradicted(name="rf.matchIndex[1]") == ["the line wrote that field"]
    assert contradicted(text="4") == ["the line wrote that number"]


def test_only_a_note_on_missing_rows_excuses_a_run() -> None:
    assert is_incomplete({"notes": ["executions may be missing, because the run is too long to record them all"]})
    assert is_incomplete({"notes": ["only 5 of the 90 statements that ran on these lines have recorded values"]})
    assert not is_incomplete({"notes": ["a run that does not end by itself is not compared with its replay"]})
    assert not is_incomplete({"notes": []})
