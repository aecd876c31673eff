"""The real output of each command, against the schema in the manual."""

import json
import shutil
import subprocess

import pytest
from conftest import ROOT, execute
from jsonschema import Draft202012Validator

SCHEMA = json.loads((ROOT / "docs/reference/output.schema.json").read_text())
TRACES = sorted((ROOT / "samples/tests/reports").glob("*.buggy.jsonl"))

BANK = """package bank

type Bank struct{ entries []string }

func (b *Bank) Deposit(entry string) chan bool {
\tdone := make(chan bool, 1)
\tgo func() {
\t\tb.entries = append(b.entries, entry)
\t\tdone <- true
\t}()
\t// wait
\treturn done
}
"""

BANK_TEST = """package bank

import ("testing"; "time")

func TestDeposit(t *testing.T) {
\tb := &Bank{}
\tb.Deposit("salary")
\ttime.Sleep(time.Microsecond)
\tif n := len(b.entries); n != 1 {
\t\tt.Fatalf("%d entries", n)
\t}
}

func TestPasses(t *testing.T) { <-(&Bank{}).Deposit("rent") }

func TestSkips(t *testing.T) { t.Skip() }
"""


def closed(node):
    """The schema allows new keys. Without that, a key that it does not describe is an error."""
    if isinstance(node, list):
        return [closed(item) for item in node]
    if not isinstance(node, dict):
        return node
    copy = {key: closed(value) for key, value in node.items()}
    return {"additionalProperties": False} | copy if "properties" in copy else copy


DEFINITIONS = closed(SCHEMA["$defs"])


def validator(command):
    return Draft202012Validator({"$ref": f"#/$defs/{command}", "$defs": DEFINITIONS})


def validated(command, *args):
    done = execute("peerscope", command, "--format", "json", *args)
    outputs = [json.loads(line) for line in done.stdout.splitlines()]
    assert outputs, done.stderr
    check = validator(command)
    for output in outputs:
        check.validate(output)
    return outputs[0]


def commit():
    for args in (
        ["init"],
        ["add", "."],
        ["-c", "user.name=test", "-c", "user.email=test@localhost", "commit", "-m", "Add"],
    ):
        subprocess.run(["git", *args], capture_output=True, check=True)


def test_the_schema_is_valid_and_rejects_other_output():
    Draft202012Validator.check_schema(SCHEMA)
    output = validated("check", TRACES[0])
    assert not validator("check").is_valid(output | {"new": 1})
    assert not validator("check").is_valid(output | {"findings": [{"id": 1}]})
    assert not validator("info").is_valid(output)


@pytest.mark.parametrize("command", ["check", "info", "stats", "stuck"])
def test_the_commands_that_read_a_trace(command):
    assert len(TRACES) > 5
    for trace in TRACES:
        validated(command, trace)


@pytest.mark.usefixtures("workspace")
def test_the_commands_that_show_a_raft():
    assert validated("state", "run.pscope")["clusters"]
    validated("log", "run.pscope")
    assert validated("diff", "runs/raft-figure-8.jsonl", "runs/raft-stale-votes.jsonl")["failures"]


def test_the_summary_of_logs(tmp_path):
    log = tmp_path / "node1.log"
    log.write_text("2026-01-01T10:00:00Z INFO became leader at term 2\n2026-01-01T10:00:05Z ERROR disk is full\n")
    summary = validated("check", log)["logs"]
    assert summary["leaders"]
    assert summary["errors"]


def test_the_commands_that_run_tests(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "go.mod").write_text("module bank\n\ngo 1.22\n")
    (tmp_path / "bank.go").write_text(BANK)
    (tmp_path / "bank_test.go").write_text(BANK_TEST)
    commit()
    tests = ["--", "go", "test"]

    search = validated("search", "--seed", 1, "-n", 100, *tests)
    assert search["causes"]
    assert search["skipped"]
    assert validated("why", 1)["places"]
    assert validated("print", 1, "bank_test.go:9")["executions"]
    assert validated("lines", 1, "bank.go")["lines"]
    assert validated("follow", 1, "salary")["steps"]
    assert validated("test", "--simulate", "--seed", 1, *tests)["tests"]
    assert validated("soak", "--simulate", "--seed", 1, "-n", 2, *tests)["runs"] == 2

    (tmp_path / "bank.go").write_text(BANK.replace("// wait", "done <- <-done"))
    assert validated("confirm", "--seed", 1, "--for", "10s", *tests)["old_failures"]


def test_the_search_of_a_lab(tmp_path, monkeypatch):
    shutil.copytree(ROOT / "samples/go-lab", tmp_path / "lab")
    monkeypatch.chdir(tmp_path / "lab/raft")
    monkeypatch.setenv("LAB_BUG", "truncate")
    search = validated("search", "--seed", 1, "--scenarios", "only", "--until-failure", "--", "go", "test")
    assert search["tests"][0]["failures"][0]["outline"]["steps"]
