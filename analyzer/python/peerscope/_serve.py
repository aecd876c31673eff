"""Evaluates invariants for the option `--invariants` of the `peerscope` command, which describes the protocol."""

import faulthandler
import json
import os
import signal
import sys
import traceback
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from . import _invariant, _native, _trace

TIME_LIMIT_S = 120
"""For one invariant and run. After that, the process prints its stack and ends."""


def serve(settings: str, paths: list[str]) -> int:
    # After Ctrl-C, the command still checks the runs that it has stopped.
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    with os.fdopen(os.dup(1), "w", encoding="utf-8") as replies:
        # What an invariant prints must not look like a reply.
        os.dup2(2, 1)
        try:
            for reply in _replies(Path(settings), paths):
                print(json.dumps(reply), file=replies, flush=True)
        except _native.Error as error:
            print(json.dumps(str(error)), file=replies, flush=True)
            return 2
    return 0


def _replies(settings: Path, paths: list[str]) -> Iterator[object]:
    invariants: list[_invariant.Invariant] = []
    for path in paths:
        with _users_code(path):
            invariants += _invariant.load(path)
    yield [it.name for it in invariants]
    by_name = {it.name: it for it in invariants}
    for line in sys.stdin.buffer:
        name, files = json.loads(line)
        with _users_code(f"invariant `{name}`"):
            [run] = _native.find_runs([Path(it) for it in dict.fromkeys(files)], settings)
            found = by_name[name].evaluate(_trace.Trace([run.load()]))
        violations = [
            {"message": message, "witnesses": [{"event": event, "label": label} for event, label in witnesses]}
            for message, witnesses in found
        ]
        yield {"version": 1, "invariants": [{"name": name, "fix": by_name[name].fix, "violations": violations}]}


@contextmanager
def _users_code(subject: str) -> Iterator[None]:
    """Limit the time, and turn any way of failing into an `Error`, even `sys.exit(0)`."""
    faulthandler.dump_traceback_later(TIME_LIMIT_S, exit=True)
    try:
        yield
    except _native.Error:
        raise
    except OSError as error:
        raise _native.Error(f"{subject}: {error}") from error
    except BaseException as error:
        traceback.print_exc()
        raise _native.Error(f"{subject} has crashed: {error!r}") from error
    finally:
        faulthandler.cancel_dump_traceback_later()
