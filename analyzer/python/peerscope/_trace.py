"""Opens a run or a folder of runs."""

from __future__ import annotations

import os
import warnings
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import TYPE_CHECKING

from . import _invariant, _native, _sql
from ._native import Error
from ._report import Report
from ._table import Table

if TYPE_CHECKING:
    from duckdb import DuckDBPyConnection, DuckDBPyRelation


class TraceWarning(UserWarning):
    """A trace is damaged, so its tables may lack rows."""


def open(
    path: str | os.PathLike[str], *more: str | os.PathLike[str], settings: str | os.PathLike[str] | None = None
) -> Trace:
    """Open a trace file or a folder of runs. Several paths are merged into one run.

    `settings` is a settings file or "none". The default is the nearest peerscope.toml in or above the working directory.
    Raises OSError if a path does not exist, and `Error` if it holds no trace.
    """
    paths = [Path(it).expanduser() for it in (path, *more)]
    for it in paths:
        it.stat()
    is_folder = not more and paths[0].is_dir()
    # A folder's runs are read later, perhaps from another working directory.
    runs = _native.find_runs(
        [paths[0].absolute()] if is_folder else paths, None if settings is None else Path(settings)
    )
    return Trace([_load(runs[0])] if len(runs) == 1 else runs, run_column=is_folder)


def _load(run: _native.Run) -> _native.Run:
    run = run.load()
    for damage in run.damage():
        warnings.warn(damage, TraceWarning, stacklevel=3)
    return run


class Trace:
    """One run, which stays in memory, or several, which each query reads one at a time. See `peerscope.open`."""

    events: Table
    rpcs: Table
    messages: Table
    holds: Table
    waits: Table
    tasks: Table
    roles: Table
    states: Table
    entries: Table
    operations: Table
    tests: Table
    findings: Table
    story: Table

    def __init__(self, runs: list[_native.Run], *, run_column: bool = True) -> None:
        self._runs = runs
        first = {"run": "The name of the run"} if run_column else {}
        self.tables = {name: Table(runs, name, first | dict(columns)) for name, columns in _native.catalog()}
        """The tables by name. Each is also an attribute."""
        self.runs: Mapping[str, Trace] = _Runs(runs)
        """The runs by name. Each lookup reads the run."""
        vars(self).update(self.tables)

    @property
    def paths(self) -> list[Path]:
        """The trace files."""
        return [file for run in self._runs for file in run.files]

    def table(self, name: str) -> Table:
        """Return the table with this name."""
        if name not in self.tables:
            raise Error(f"unknown table {name!r}: expected one of {', '.join(self.tables)}")
        return self.tables[name]

    def sql(self, query: str, params: object = None) -> DuckDBPyRelation:
        """Query the tables with DuckDB. `params` is a list for `?` placeholders, or a dict for `$name`."""
        return _sql.query(self.tables, query, params)

    def connect(self) -> DuckDBPyConnection:
        """Return a new DuckDB connection with the tables as views, to create tables or to join your own data."""
        import duckdb

        return _sql.register(duckdb.connect(), self.tables)

    def happens_before(self, a: int, b: int) -> bool:
        """Return whether a chain of causal edges leads from event `a` to event `b`. Timestamps do not count."""
        if len(self._runs) != 1:
            raise Error(f"events are numbered per run, and there are {len(self._runs)} runs: use .runs[NAME] first")
        return self._runs[0].happens_before(a, b)

    def check(
        self,
        *invariants: _invariant.Source,
        detectors: bool = True,
        only: str | Iterable[str] = (),
        skip: str | Iterable[str] = (),
        deny: str | Iterable[str] = (),
        predict: bool = False,
    ) -> Report:
        """Check each run with the built-in detectors and with `invariants`: .sql files, .py files or functions.

        `detectors=False` checks only the invariants. The other options are those of `peerscope check`.
        """
        rules = [rule for source in invariants for rule in _invariant.load(source)]
        if not rules and not detectors:
            raise Error("nothing to check: pass an invariant, or enable the detectors")
        checker = _native.Checker(self._runs, _names(only), _names(skip), _names(deny), predict)
        run_of_file: list[str] = []

        def check_run(run: _native.Run) -> list[_native.Invariant]:
            trace = Trace([run])
            results = [_native.Invariant(run, rule.name, rule.fix, rule.evaluate(trace)) for rule in rules]
            run_of_file.extend([run.name] * checker.add(run, detectors, results))
            return results

        results = [(run, check_run(run.load())) for run in self._runs]
        return Report(checker, run_of_file, results)

    def to_parquet(self, directory: str | os.PathLike[str], tables: str | Iterable[str] = ()) -> list[Path]:
        """Write `tables` (default: all) to `directory` as NAME.parquet, replacing existing files. Return the paths."""
        folder = Path(directory).expanduser().absolute()
        files = {self.table(name).name: folder / f"{name}.parquet" for name in _names(tables) or self.tables}
        folder.mkdir(parents=True, exist_ok=True)
        for name, file in files.items():
            self.sql(f"FROM {name}").to_parquet(str(file), use_tmp_file=True)
        return list(files.values())

    def __repr__(self) -> str:
        runs = repr(self._runs[0].name) if len(self._runs) == 1 else f"of {len(self._runs)} runs"
        return f"<peerscope.Trace {runs}: {', '.join(self.tables)}>"


class _Runs(Mapping[str, Trace]):
    def __init__(self, runs: list[_native.Run]) -> None:
        self._by_name = {run.name: run for run in runs}

    def __getitem__(self, name: str) -> Trace:
        return Trace([_load(self._by_name[name])])

    def __iter__(self) -> Iterator[str]:
        return iter(self._by_name)

    def __len__(self) -> int:
        return len(self._by_name)

    def __repr__(self) -> str:
        return f"<runs {list(self)}>"


def _names(names: str | Iterable[str]) -> list[str]:
    return names.replace(",", " ").split() if isinstance(names, str) else list(names)
