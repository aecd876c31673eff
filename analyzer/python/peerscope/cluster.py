"""Run `peerscope search`, `confirm`, `soak` and `check` on a Dask cluster.

    python -m peerscope.cluster search -o runs --scheduler tcp://head:8786 -- go test ./...
    python -m peerscope.cluster soak -n 1000 -o runs --scheduler tcp://head:8786 -- go test -run Figure8
    python -m peerscope.cluster check runs

Each task runs the `peerscope` command for a batch of runs. Only the client writes the soak's journal, so a task that Dask
repeats after losing a worker is still counted once. The summary comes from `peerscope soak --summary`.
"""

from __future__ import annotations

import argparse
import fcntl
import io
import json
import logging
import os
import random
import re
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
import zipfile
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import CancelledError
from contextlib import ExitStack, contextmanager
from functools import partial
from itertools import islice
from pathlib import Path
from queue import Empty, SimpleQueue
from typing import TYPE_CHECKING, Any, BinaryIO, TypeVar

from . import _confirm, _native, _search
from ._native import Error

if TYPE_CHECKING:
    from distributed import Client

__all__ = ["check", "confirm", "search", "soak"]

_JOURNAL = "journal.ndjson"
# A search learns from its earlier runs, and a simulated run can be much shorter than the start of the command. Such runs
# therefore go in batches: of at least this size, and of about this many seconds once their speed is known.
_MIN_BATCH, _BATCH_SECONDS = 8, 10
_T = TypeVar("_T")
_Json = dict[str, Any]
# The header of a batch's journal, each run's record and files, and the diagnostics.
_Outcome = tuple[_Json, list[tuple[_Json, bytes]], str]
_Path = str | os.PathLike[str]


def soak(
    command: Sequence[str],
    output: _Path,
    *,
    runs: int = 100,
    scheduler: str | Client | None = None,
    workers: int | None = None,
    cwd: _Path = ".",
    first: int = 1,
    keep: bool = False,
    keep_passing: int = 5,
    until_failure: bool = False,
    resume: bool = False,
    simulate: bool = False,
    provoke: bool = False,
    options: Sequence[str] = (),
) -> _Json:
    """Run `command` many times, and return the summary of `peerscope soak --format json`.

    `scheduler` is an address or a client. Without it, `workers` local processes are started (default: one per CPU).
    `cwd` is the working directory on the workers. `options` are passed to each run, such as `["--stall", "5s"]`.
    The other arguments are those of `peerscope soak`. With `simulate`, a run's number is its seed, and each cause in
    the summary has the `replay` command that repeats it.
    """
    if isinstance(command, str) or not command:
        raise Error("invalid command: expected a list with a program and its arguments")
    if runs < 1 or first < 1:
        raise Error("invalid number of runs or first run: expected a positive integer")
    options = [*options, *["--simulate"] * simulate, *["--provoke"] * provoke]
    folder, words = Path(output), [str(word) for word in command]
    with _journal(folder, words, resume) as (journal, records), _connect(scheduler, workers) as client:
        start = time.monotonic() - max((it["elapsed_ms"] for it in records.values()), default=0) / 1000
        has_failed = any(it["cause"] for it in records.values())
        kept = len(_summary(folder)["kept_passing"])

        todo = deque(run for run in range(first, first + runs) if run not in records)
        in_batches = "--simulate" in options or "--provoke" in options
        size = _MIN_BATCH if in_batches else 1

        def tasks() -> Iterator[Callable[[], _Outcome]]:
            while todo and not (until_failure and has_failed):
                threads = sum(client.nthreads().values())  # type: ignore[no-untyped-call]
                share = max(len(todo) // max(threads, 1), _MIN_BATCH)
                batch = _take_consecutive(todo, min(size, share))
                for run in batch:
                    _make_room(folder, run, resume)
                own = ["--keep"] if keep else [f"--keep-passing={max(keep_passing - kept, 0)}"]
                own += ["--until-failure"] * until_failure
                yield partial(_soak_batch, words, batch, [*own, *options], os.path.abspath(cwd), folder.absolute())

        printed: set[str] = set()
        for header, results, diagnostics in _execute(client, tasks()):
            # The worker's header has the command without its private arguments.
            if journal.seek(0, os.SEEK_END) == 0:
                _append(journal, {"command": header["command"]})
            sys.stderr.writelines(f"{line}\n" for line in diagnostics.splitlines() if line not in printed)
            printed.update(diagnostics.splitlines())
            if in_batches and results:
                size = max(_MIN_BATCH, _BATCH_SECONDS * 1000 * len(results) // max(results[-1][0]["elapsed_ms"], 1))
            for record, archive in results:
                has_failed |= bool(record["cause"])
                if record["cause"] or record.get("provoked", {}).get("excused") or keep:
                    _unpack(archive, folder / str(record["run"]))
                elif record["unchecked"] or (record["recorded"] and kept < keep_passing):
                    _unpack(archive, folder / "passed" / str(record["run"]))
                    kept += 1
                _append(journal, record | {"elapsed_ms": round((time.monotonic() - start) * 1000)})
    return _summary(folder)


def check(
    path: _Path,
    *,
    scheduler: str | Client | None = None,
    workers: int | None = None,
    cwd: _Path = ".",
    options: Sequence[str] = (),
) -> dict[str, _Json]:
    """Send each run in a folder to a worker, and check it there. The arguments are those of `soak`.

    Returns, by run name, the exit `status` of `peerscope check` with its JSON `report`, or with an `error` message.
    """
    runs = _native.find_runs([Path(path)], Path("none"))

    def task(run: _native.Run) -> Callable[[], tuple[str, _Json]]:
        parent, names = run.files[0].parent, [file.name for file in run.files]
        return partial(_check_one, run.name, parent, names, _pack(parent, run.files), options, os.path.abspath(cwd))

    with _connect(scheduler, workers) as client:
        results = dict(_execute(client, map(task, runs)))
    return {run.name: results[run.name] for run in runs}


def search(
    command: Sequence[str],
    output: _Path,
    *,
    scheduler: str | Client | None = None,
    workers: int | None = None,
    cwd: _Path = ".",
    options: Sequence[str] = (),
) -> _Json:
    """Divide the tests of `command` among the workers, and return the report of `peerscope search --format json`.

    The failed runs are copied to the new or empty directory `output`. `options` are those of `peerscope search`, such
    as `["--for", "5min"]`. The other arguments are those of `soak`.
    """
    folder = Path(output).absolute()
    if folder.exists() and any(folder.iterdir()):
        raise Error(f"{output} is not empty; remove it or choose another -o")
    with _connect(scheduler, workers) as client:
        threads = list(client.nthreads().values()) or [1]  # type: ignore[no-untyped-call]
        seed = f"--seed={random.randrange(10**9)}"

        def task(shard: int, count: int) -> Callable[[], tuple[int, _Json, bytes]]:
            own = [seed, f"--shard={shard}/{len(threads)}", f"-j{count}", *options, "--", *command]
            return partial(_search_shard, shard, own, os.path.abspath(cwd), folder / str(shard))

        shards = sorted(_execute(client, (task(*it) for it in enumerate(threads, 1))), key=lambda it: it[0])
    for shard, _, archive in shards:
        _unpack(archive, folder / str(shard))
    return _search.combine([report for _, report, _ in shards])


def _search_shard(shard: int, arguments: Sequence[str], cwd: str, destination: Path) -> tuple[int, _Json, bytes]:
    with _scratch() as folder:
        report = json.loads(_output(_peerscope(["search", "--format=json", "-o", folder, *arguments], cwd)))
        return shard, _search.moved(report, Path(folder), destination), _pack(Path(folder), [Path(folder)])


def confirm(
    command: Sequence[str],
    *,
    scheduler: str | Client | None = None,
    workers: int | None = None,
    cwd: _Path = ".",
    options: Sequence[str] = (),
) -> _Json:
    """Run `peerscope confirm` on each worker with other seeds, and return the JSON answer that counts.

    `options` are those of `peerscope confirm`, such as `["--for", "5min"]`. The other arguments are those of `soak`.
    Workers that share a cache take turns, because they share its copy of the project.
    """
    with _connect(scheduler, workers) as client:
        threads = list(client.nthreads().values()) or [1]  # type: ignore[no-untyped-call]
        first = random.randrange(10**6)
        own = [[f"--seed={first + index * 10**6}", f"-j{count}"] for index, count in enumerate(threads)]
        tasks = (partial(_confirm_once, [*it, *options, "--", *command], os.path.abspath(cwd)) for it in own)
        return _confirm.combine(list(_execute(client, tasks)))


def _confirm_once(arguments: Sequence[str], cwd: str) -> _Json:
    return dict(json.loads(_output(_peerscope(["confirm", "--format=json", *arguments], cwd))))


@contextmanager
def _connect(scheduler: str | Client | None, workers: int | None) -> Iterator[Client]:
    try:
        import distributed
    except ImportError:
        raise Error("Dask is not installed: run `pip install 'dask[distributed]'`") from None
    if workers is not None and (workers < 1 or scheduler is not None):
        raise Error("invalid number of workers: expected a positive integer, and no scheduler")
    if isinstance(scheduler, distributed.Client):
        yield scheduler
        return
    dask: Any = distributed  # Its constructors have no annotations.
    with ExitStack() as stack:
        address = scheduler or stack.enter_context(
            dask.LocalCluster(
                n_workers=workers,
                threads_per_worker=1,
                # Ctrl-C reaches the workers too. Let the client shut them down, without tracebacks.
                preload=["import signal\nsignal.signal(signal.SIGINT, lambda *_: None)"],
                silence_logs=logging.ERROR,
                host="127.0.0.1",
                dashboard_address=None,
                # Without a dashboard, the scheduler still serves health checks over HTTP.
                scheduler_kwargs={"dashboard": False, "dashboard_address": "127.0.0.1:0"},
            )
        )
        yield stack.enter_context(dask.Client(address, set_as_default=False))


def _execute(client: Any, tasks: Iterator[Callable[[], _T]]) -> Iterator[_T]:
    """Yield each task's result once. Only as many are submitted as there are threads, which bounds memory."""
    from distributed import KilledWorker

    pending: set[Any] = set()
    finished: SimpleQueue[Any] = SimpleQueue()
    if not client.nthreads():
        print("peerscope: waiting for a worker; start one with `dask worker ADDRESS`", file=sys.stderr)
    try:
        while True:
            free = max(sum(client.nthreads().values()), 1) - len(pending)
            for task in islice(tasks, max(free, 0)):
                # A worker that shuts down interrupts its run, which raises; the retry goes to another worker.
                future = client.submit(task, pure=False, retries=2)
                future.add_done_callback(finished.put)
                pending.add(future)
            if not pending:
                return
            try:
                future = finished.get(timeout=2)
            except Empty:
                continue  # More workers may have joined.
            pending.remove(future)
            yield future.result()
    except (KilledWorker, CancelledError) as error:
        raise Error(f"the cluster could not finish a run: {error}") from error
    finally:
        for future in pending:
            future.release()


def _peerscope(arguments: Sequence[str], cwd: str | None = None) -> subprocess.CompletedProcess[str]:
    if cwd is not None and not os.path.isdir(cwd):
        raise Error(f"{cwd}: no such directory on {os.uname().nodename}; copy the project there, or pass --cwd")
    command = [sys.executable, "-m", "peerscope", *arguments]
    return subprocess.run(command, cwd=cwd, capture_output=True, encoding="utf-8", errors="replace", check=False)


def _message(done: subprocess.CompletedProcess[str]) -> str:
    return done.stderr.strip().removeprefix("peerscope: ") or f"peerscope exited with status {done.returncode}"


def _output(done: subprocess.CompletedProcess[str]) -> str:
    # With a summary, status 2 means that tests were not recorded.
    if done.returncode not in (0, 1, 2) or not done.stdout:
        raise Error(_message(done))
    return done.stdout


def _summary(folder: Path) -> _Json:
    return dict(json.loads(_output(_peerscope(["soak", "--summary", str(folder), "--format", "json"]))))


def _scratch() -> tempfile.TemporaryDirectory[str]:
    """A directory that Dask removes even if the worker is killed."""
    from distributed import get_worker

    return tempfile.TemporaryDirectory(dir=os.path.abspath(get_worker().local_directory))


def _take_consecutive(todo: deque[int], most: int) -> range:
    start = stop = todo[0]
    while todo and todo[0] == stop and stop - start < most:
        stop = todo.popleft() + 1
    return range(start, stop)


def _soak_batch(command: list[str], runs: range, options: Sequence[str], cwd: str, destination: Path) -> _Outcome:
    with _scratch() as folder:
        own = ["--first", str(runs.start), "-n", str(len(runs)), "-j", "1", "-o", folder]
        done = _peerscope(["soak", *own, *options, "--", *command], cwd)
        _output(done)
        results = []
        header, *records = map(json.loads, Path(folder, _JOURNAL).read_bytes().splitlines())
        for record in records:
            name = str(record["run"])
            if "replay" in record:
                record["replay"]["command"] = _with_schedule_in(record["replay"]["command"], folder, destination, name)
            files = next(filter(Path.is_dir, [Path(folder, name), Path(folder, "passed", name)]), None)
            results.append((record, _pack(files or Path(), files.iterdir() if files else [])))
        return header, results, done.stderr


def _with_schedule_in(command: str, scratch: str, destination: Path, run: str) -> str:
    """A replay command whose schedule is the client's copy, because the worker removes its own."""
    old, new = (str(Path(folder, run, "schedule.toml")) for folder in (scratch, destination))
    return command.replace(shlex.quote(old), shlex.quote(new))


def _check_one(
    run: str, parent: Path, names: list[str], archive: bytes, options: Sequence[str], cwd: str
) -> tuple[str, _Json]:
    with _scratch() as folder:
        _unpack(archive, Path(folder))
        done = _peerscope(["check", *options, "--format", "json", *(f"{folder}/{name}" for name in names)], cwd)
    if not done.stdout:
        return run, {"status": 2, "error": _message(done).replace(folder, str(parent))}
    copy, original = (json.dumps(str(it), ensure_ascii=False)[1:-1] for it in (folder, parent))
    return run, {"status": done.returncode, "report": json.loads(done.stdout.replace(copy, original))}


def _pack(root: Path, paths: Iterable[Path]) -> bytes:
    buffer = io.BytesIO()
    with zipfile.ZipFile(buffer, "w", zipfile.ZIP_DEFLATED, compresslevel=1, strict_timestamps=False) as archive:
        for path in paths:
            for file in filter(Path.is_file, path.rglob("*") if path.is_dir() else [path]):
                archive.write(file, file.relative_to(root))
    return buffer.getvalue()


def _unpack(data: bytes, folder: Path) -> None:
    with zipfile.ZipFile(io.BytesIO(data)) as archive:
        for member in archive.infolist():
            path = folder / member.filename
            if not path.resolve().is_relative_to(folder.resolve()):
                raise Error(f"invalid file name {member.filename!r} from the cluster: expected a relative path")
            _make_private(path.parent)
            with archive.open(member) as source, open(path, "wb", opener=_open_private) as target:
                shutil.copyfileobj(source, target)


def _make_private(folder: Path) -> None:
    """Create `folder` and its missing parents for their owner only."""
    for path in reversed([folder, *folder.parents]):
        if not path.is_dir():
            path.mkdir(mode=0o700, exist_ok=True)


def _open_private(path: str, flags: int) -> int:
    return os.open(path, flags, 0o600)


@contextmanager
def _journal(folder: Path, command: list[str], resume: bool) -> Iterator[tuple[BinaryIO, dict[int, _Json]]]:
    """Lock the journal as `peerscope soak` does, and return it with the finished runs."""
    _make_private(folder)
    with open(folder / _JOURNAL, "a+b", opener=_open_private) as journal:
        try:
            fcntl.flock(journal, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise Error(f"{folder} is in use by another soak; wait for it, or choose another -o") from None
        journal.seek(0)
        lines = [line for line in journal if line.endswith(b"\n")] if _summary(folder)["runs"] else []
        if lines and not (resume and _is_same_command(json.loads(lines[0])["command"], command)):
            raise Error(f"{folder} already holds a soak; repeat its command with --resume, or choose another -o")
        journal.truncate(sum(map(len, lines)))
        yield journal, {record["run"]: record for record in map(json.loads, lines[1:])}


def _is_same_command(shown: list[str], command: list[str]) -> bool:
    return len(shown) == len(command) and all(map(_stands_for, shown, command))


def _stands_for(shown: str, word: str) -> bool:
    """Whether a word in the header of a journal is `word`, or reads it from the cache."""
    if shown in (word, shlex.quote(word)):
        return True
    private = re.fullmatch(r'(.*?)"\$\(cat (.*)\)"', shown)
    if not private:
        return False
    flag, file = private[1], Path(shlex.split(private[2])[0])
    # The cache of a worker on another machine cannot be read.
    return not file.exists() or flag + os.fsdecode(file.read_bytes()) == word


def _append(journal: BinaryIO, entry: _Json) -> None:
    journal.write(json.dumps(entry).encode() + b"\n")
    journal.flush()


def _make_room(folder: Path, run: int, resume: bool) -> None:
    """Set aside what an unfinished attempt left."""
    for old in filter(Path.exists, [folder / str(run), folder / "passed" / str(run)]):
        if not resume:
            raise Error(f"{old} already exists; choose another -o")
        _make_private(folder / "interrupted")
        old.rename(tempfile.mkdtemp(prefix=f"{run}.", dir=folder / "interrupted"))


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(prog="python -m peerscope.cluster", description="Run Peerscope on Dask.")
    actions = parser.add_subparsers(dest="action", required=True)
    searching = actions.add_parser("search", help="divide the tests of a suite among the workers, and search each")
    searching.add_argument("command", metavar="CMD", nargs="+", help="the test command, after `--`")
    searching.add_argument("-o", "--output", metavar="DIR", required=True, help="keep runs in this local directory")
    soaking = actions.add_parser("soak", help="run the program after `--` many times")
    soaking.add_argument("command", metavar="CMD", nargs="+", help="the program and its arguments, after `--`")
    soaking.add_argument("-o", "--output", metavar="DIR", required=True, help="keep runs in this local directory")
    soaking.add_argument("-n", dest="runs", type=int, default=100, help="the number of runs (default: 100)")
    confirming = actions.add_parser("confirm", help="compare two versions on every worker")
    confirming.add_argument("command", metavar="CMD", nargs="+", help="the test command, after `--`")
    checking = actions.add_parser("check", help="check each run in a folder")
    checking.add_argument("path", metavar="DIR")
    for name, action, forwarded in (
        ("search", searching, ["for", "seed", "go", "faults"]),
        ("soak", soaking, ["stall", "time-limit", "go", "pause", "faults"]),
        ("confirm", confirming, ["against", "patch", "for", "schedule", "stall", "time-limit", "go", "faults"]),
        ("check", checking, []),
    ):
        action.add_argument("--scheduler", metavar="ADDRESS", help="use this scheduler instead of a local cluster")
        action.add_argument("-j", dest="workers", type=int, help="the size of the local cluster (default: one per CPU)")
        action.add_argument("--cwd", metavar="DIR", default=".", help="the workers' working directory (default: ours)")
        group = action.add_argument_group(f"as in `peerscope {name}`")
        group.add_argument("--format", choices=["text", "json"], default="text")
        for option in [*forwarded, "only", "skip", "deny", "threshold", "settings"]:
            spell = f"--{option}={{}}".format
            group.add_argument(f"--{option}", dest="options", action="append", type=spell, metavar="VALUE", default=[])
        for flag in ["--predict", *{"soak": ["--verify"], "check": ["--strict"]}.get(name, [])]:
            group.add_argument(flag, dest="options", action="append_const", const=flag)
        if action is soaking:
            for flags in [("--first", "--seed"), ("--keep-passing",)]:
                group.add_argument(*flags, metavar="N", type=int, default=argparse.SUPPRESS)
            for flag in ["--keep", "--until-failure", "--resume", "--simulate", "--provoke"]:
                group.add_argument(flag, action="store_true")
    return parser


def _soak_command(arguments: _Json, as_json: bool) -> int:
    folder = Path(arguments["output"])
    try:
        summary = soak(**arguments)
    except KeyboardInterrupt:
        print("peerscope: interrupted; to continue, repeat the command with --resume", file=sys.stderr)
        summary = _summary(folder) | {"interrupted": True}
    done = _peerscope(["soak", "--summary", str(folder)])
    print(json.dumps(summary) if as_json else _output(done).rstrip())
    return 130 if summary["interrupted"] and not summary["failed"] else done.returncode


def _check_command(arguments: _Json, as_json: bool) -> int:
    results = check(**arguments)
    failed = {run: result for run, result in results.items() if result["status"]}
    if as_json:
        print(json.dumps(results))
    else:
        print(f"{len(results) - len(failed)} of {len(results)} runs passed")
        for run, result in failed.items():
            detectors = dict.fromkeys(it["detector"] for it in result.get("report", {}).get("findings", []))
            print(f"{run!r}: {result.get('error') or ', '.join(detectors) or 'coverage gaps'}")
    return min((int(result["status"]) for result in failed.values()), default=0)


def _search_command(arguments: _Json, as_json: bool) -> int:
    report = search(**arguments)
    print(json.dumps(report) if as_json else report["text"].rstrip())
    return int(report["status"])


def _confirm_command(arguments: _Json, as_json: bool) -> int:
    answer = confirm(**arguments)
    print(json.dumps(answer) if as_json else answer["text"].rstrip())
    return _confirm.STATUS[answer["answer"]]


def main(argv: Sequence[str] | None = None) -> int:
    arguments = vars(_parser().parse_args(argv))
    commands = {"search": _search_command, "soak": _soak_command, "check": _check_command, "confirm": _confirm_command}
    command = commands[arguments.pop("action")]
    try:
        return command(arguments, arguments.pop("format") == "json")
    except (Error, OSError, ValueError) as error:
        print(f"peerscope: {error}", file=sys.stderr)
        return 2
    except KeyboardInterrupt:
        return 130


if __name__ == "__main__":
    sys.exit(main())
