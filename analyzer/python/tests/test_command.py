"""The installed `peerscope` command behaves like the Rust binary."""

import os
import signal
import subprocess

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
