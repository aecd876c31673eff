"""The installed `peerscope` command behaves like the Rust binary."""

import os
import signal
import subprocess
from pathlib import Path

import pytest
from conftest import command, execute

import peerscope

pytestmark = pytest.mark.usefixtures("workspace")


def test_version_and_exit_statuses() -> None:
    assert execute("python", "-m", "peerscope", "--version").stdout.split()[:2] == ["peerscope", peerscope.__version__]
    not_utf8 = os.fsdecode(b"\xff.jsonl")
    os.rename("good.jsonl", not_utf8)
    assert [execute("peerscope", "check", path).returncode for path in (not_utf8, "run.pscope", "missing")] == [0, 1, 2]


def test_the_command_does_not_import_duckdb() -> None:
    assert execute("python", "-c", "import sys, peerscope.__main__; print('duckdb' in sys.modules)").stdout == "False\n"


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGUSR1])
def test_run_forwards_signals(number: signal.Signals) -> None:
    script = f"trap 'exit 42' {number.value}; echo ready; while :; do sleep 0.05; done"
    with subprocess.Popen(
        command("peerscope", "run", "-o", "out", "--", "sh", "-c", script), stdout=subprocess.PIPE
    ) as run:
        try:
            assert run.stdout.readline() == b"ready\n"
            run.send_signal(number)
            assert run.wait(timeout=60) == 42
        finally:
            run.kill()


def test_ctrl_c_interrupts_native_code() -> None:
    # The output exceeds the pipe's buffer, so the command blocks in a write.
    with subprocess.Popen(
        command("peerscope", "log", "run.pscope", "--format", "json"),
        stdout=subprocess.PIPE,
        pipesize=4096,
        preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),
    ) as log:
        assert log.stdout.read(1)
        log.send_signal(signal.SIGINT)
        assert log.wait(timeout=60) == -signal.SIGINT


def soak_bad_trace(invariant: str) -> subprocess.CompletedProcess[str]:
    """Run three times a command whose trace is that of a broken two-phase commit."""
    execute("peerscope", "convert", "bad.jsonl", "bad.pscope").check_returncode()
    record = ["sh", "-c", 'cp bad.pscope "$(dirname "$PEERSCOPE_TRACE"x)"']
    return execute("peerscope", "soak", "-n", 3, "-o", "out", "--invariants", invariant, "--", *record)


def test_an_invariant_fails_runs_and_its_findings_stay_with_them() -> None:
    done = soak_bad_trace("atomic_commit.sql")
    assert done.returncode == 1 and "atomic-commit" in done.stdout, done
    kept = next(Path("out").rglob("own.findings.json"))
    assert "error [atomic-commit/1]" in execute("peerscope", "check", kept.parent).stdout


def test_one_process_checks_all_runs() -> None:
    Path("own.py").write_text(
        "print('loaded')\ndef check_it(trace):\n    print('checked', flush=True)\n    return []\n"
    )
    done = soak_bad_trace("own.py")
    assert (done.returncode, done.stderr.count("loaded"), done.stderr.count("checked\n")) == (0, 1, 3), done


@pytest.mark.parametrize("body", ["1 / 0", "sys.exit(0)", "os._exit(0)", "return trace.sql('SELEC')", "return ("])
def test_an_invariant_that_crashes_gives_no_verdict(body: str) -> None:
    Path("own.py").write_text(f"import os, sys\ndef check_own(trace):\n    {body}\n")
    for done in soak_bad_trace("own.py"), execute("peerscope", "check", "good.jsonl", "--invariants", "own.py"):
        assert done.returncode == 2 and ("invariant `own`" in done.stderr or "own.py has crashed" in done.stderr), done
