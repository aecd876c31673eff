"""A soak or check on Dask gives the result of a local one, even if a worker dies."""

import json
import os
import shlex
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import psutil
import pytest
from distributed import Client

from peerscope import Error, _confirm, cluster

# Every third run has two leaders, and run 5 exits with an error. If the file `armed` exists, run 3 kills its worker.
PROGRAM = r"""
echo {run} >>started
if [ {run} = 3 ] && rm armed; then kill -9 "$TEST_WORKER_PID"; fi
exec >"$(dirname "$PEERSCOPE_TRACE")/t.jsonl"
echo '{"peerscope":1,"unit":"ns"}'
echo '{"ts":1,"kind":"role","role":"leader","peer":0,"term":1}'
echo '{"ts":2,"kind":"role","role":"leader","peer":1,"term":'$((1 + {run} % 3))'}'
[ {run} != 5 ]
"""
COMMAND = ["sh", "-c", PROGRAM]


@pytest.fixture(scope="module")
def client() -> Iterator[Client]:
    with cluster._connect(None, 2) as client:
        yield client


@pytest.fixture(autouse=True)
def working_directory(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def local(action: str, *arguments: str) -> Any:
    command = [sys.executable, "-m", "peerscope", action, "--format", "json", *arguments]
    return json.loads(subprocess.run(command, capture_output=True, check=False).stdout)


def started() -> list[int]:
    return sorted(map(int, Path("started").read_text().split()))


def test_the_local_cluster_listens_on_loopback_only(client: Client) -> None:
    processes = [psutil.Process(pid) for pid in [os.getpid(), *client.run(os.getpid).values()]]
    sockets = [socket for process in processes for socket in process.net_connections()]
    assert {socket.laddr.ip for socket in sockets if socket.status == "LISTEN"} == {"127.0.0.1"}


def test_resume_continues_a_local_soak(client: Client) -> None:
    local("soak", "-n", "3", "-o", "runs", "--", *COMMAND)
    Path("runs/4").mkdir()
    with Path("runs/journal.ndjson").open("a") as journal:
        journal.write('{"run":4,')
    with pytest.raises(Error, match="--resume"):
        cluster.soak(COMMAND, "runs", scheduler=client)
    summary = cluster.soak(COMMAND, "runs", runs=5, scheduler=client, resume=True, keep_passing=2)
    assert (summary["runs"], summary["failed"], summary["kept_passing"]) == (5, 2, [1, 2])
    assert started() == [1, 2, 3, 4, 5]


def test_the_journal_has_no_private_argument_but_notices_another(client: Client) -> None:
    cluster.soak([*COMMAND, "--key=MadeUp4711"], "runs", runs=1, scheduler=client)
    assert "MadeUp4711" not in Path("runs/journal.ndjson").read_text()
    with pytest.raises(Error, match="repeat its command"):
        cluster.soak([*COMMAND, "--key=Another"], "runs", runs=2, scheduler=client, resume=True)
    assert cluster.soak([*COMMAND, "--key=MadeUp4711"], "runs", runs=2, scheduler=client, resume=True)["runs"] == 2


def test_check_equals_the_local_reports(client: Client) -> None:
    local("soak", "-n", "3", "--keep", "-o", "runs", "--", *COMMAND)
    Path("runs/1/t.jsonl").write_text("damaged")
    damaged, passed, failed = cluster.check("runs", scheduler=client).values()
    assert damaged["status"] == 2 and damaged["error"].startswith("runs/1/t.jsonl")
    assert passed == {"status": 0, "report": local("check", "runs/2")}
    assert failed == {"status": 1, "report": local("check", "runs/3")}


def test_the_command_line_takes_a_scheduler_address(client: Client, capsys: pytest.CaptureFixture[str]) -> None:
    address = ["--scheduler", client.scheduler.address]
    soak = ["soak", *address, "-n", "1", "--first", "3", "-o", "runs"]
    assert cluster.main([*soak, "--", "no-such-program"]) == 2
    assert "no-such-program: No such file" in capsys.readouterr().err
    assert cluster.main([*soak, "--skip", "raft", "--", *COMMAND]) == 0
    assert cluster.main(["check", *address, "runs"]) == 1
    assert "two-leaders-in-term" in capsys.readouterr().out


def test_a_killed_worker_loses_no_run_and_counts_none_twice(client: Client) -> None:
    client.run(lambda: os.environ.update(TEST_WORKER_PID=str(os.getpid())))
    Path("armed").touch()
    summary = cluster.soak(COMMAND, "runs", runs=8, scheduler=client)
    assert started().count(3) == 2
    records = Path("runs/journal.ndjson").read_text().splitlines()[1:]
    assert sorted(json.loads(line)["run"] for line in records) == list(range(1, 9))
    assert summary == local("soak", "-n", "8", "-o", "local", "--", *COMMAND) | {"folder": "runs"}
    for run in (3, 5, 6):
        assert Path(f"runs/{run}/t.jsonl").read_bytes() == Path(f"local/{run}/t.jsonl").read_bytes()


def test_unrecorded_tests_have_no_verdict(client: Client, capsys: pytest.CaptureFixture[str]) -> None:
    command = ["sh", "-c", "echo 'test elects ... ok'"]
    assert cluster.main(["soak", "--scheduler", client.scheduler.address, "-n", "2", "-o", "runs", "--", *command]) == 2
    assert "not recorded in runs 1, 2: 1 test (elects)" in capsys.readouterr().out


# Fails if its plan has a delay, which a search adds only after it has seen a run.
DELAYED = r"""
exec >"$(dirname "$PEERSCOPE_TRACE")/t.jsonl"
echo '{"peerscope":1,"unit":"ns"}'
echo '{"ts":1,"kind":"lock.acquire","task":2,"lock":1,"src":"a.rs:2"}'
echo '{"ts":2,"kind":"lock.release","task":2,"lock":1,"src":"a.rs:2"}'
grep -q point "$PEERSCOPE_PLAN" || exit 0
echo '{"ts":3,"kind":"fault","task":2,"what":"delay","point":"lock","for":5,"rule":0,"nth":1,"src":"a.rs:2"}'
exit 1
"""


def test_workers_continue_a_search_and_return_its_schedules(client: Client) -> None:
    summary = cluster.soak(["sh", "-c", DELAYED], "runs", runs=16, scheduler=client, provoke=True)
    assert (summary["runs"], summary["failed"]) == (16, 14)
    schedule = Path(summary["causes"][0]["simplest"]["schedule"])
    assert schedule.is_file() and str(schedule.absolute()) in summary["causes"][0]["replay"]["command"]


def test_returned_files_are_private(client: Client) -> None:
    cluster.soak(COMMAND, "runs", runs=3, scheduler=client)
    paths = [Path("runs"), *Path("runs").rglob("*")]
    assert Path("runs/3/t.jsonl") in paths
    assert [path for path in paths if path.stat().st_mode & 0o077] == []


def test_every_worker_confirms(client: Client, capsys: pytest.CaptureFixture[str]) -> None:
    for arguments in (["init", "-q"], ["commit", "-qm", "Empty", "--allow-empty"]):
        subprocess.run(["git", "-c", "user.name=t", "-c", "user.email=t@example.test", *arguments], check=True)
    assert cluster.main(["confirm", "--scheduler", client.scheduler.address, "--", "go", "test"]) == 2
    printed = capsys.readouterr().out
    assert printed.startswith("not shown: the two versions are the same") and "workers: not shown" in printed


def test_one_failure_outweighs_the_other_workers() -> None:
    evidence = {"old": {"failed": 20, "runs": 60}, "new": {"failed": 0, "runs": 300}}
    fixed = {"answer": "fixed", "subject": "", "evidence": evidence, "text": ""}
    failing, unknown = (fixed | {"answer": it, "evidence": None} for it in ("still fails", "not shown"))
    assert _confirm.combine([fixed, failing, unknown])["answer"] == "still fails"
    assert "old: 40 of 120 runs fail; new: 0 of 600" in _confirm.combine([unknown, fixed, fixed])["text"]


RUST_TESTS = """
#[test] fn passes() {}
#[test] fn races() {
    let n = std::sync::Mutex::new(1);
    let take = || if *n.lock().unwrap() > 0 { *n.lock().unwrap() -= 1 };
    std::thread::scope(|scope| _ = [scope.spawn(take), scope.spawn(take)]);
    assert_eq!(*n.lock().unwrap(), 0);
}
"""


def test_a_search_divides_the_tests_and_returns_a_failure_that_replays(client: Client) -> None:
    Path("src").mkdir()
    Path("src/lib.rs").write_text(RUST_TESTS)
    Path("Cargo.toml").write_text("[package]\nname = 'stock'\nedition = '2021'\n")
    command, options = ["cargo", "test", "--lib", "--target-dir=target"], ["--seed=1", "--until-failure"]
    report = cluster.search(command, "the runs", scheduler=client, options=options)
    assert [(it["name"], it["result"]) for it in report["tests"]] == [("passes", "passed"), ("races", "flaky")]
    assert report["status"] == 1 and report["text"].endswith("in all: 1 flaky, 1 passed\n")
    replay = shlex.split(report["tests"][1]["failures"][0]["replay"]["command"])
    assert subprocess.run([sys.executable, "-m", *replay], capture_output=True, check=False).returncode == 1
