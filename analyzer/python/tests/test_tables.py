"""Tables, SQL and folders of runs."""

import json
import sys
from collections.abc import Callable
from pathlib import Path

import duckdb
import pandas
import polars
import pyarrow
import pyarrow.parquet
import pytest
from conftest import execute

import peerscope
from peerscope import _sql

pytestmark = pytest.mark.usefixtures("workspace")
NEEDS_DUCKDB_2 = pytest.mark.skipif(sys.version_info < (3, 11), reason="DuckDB 2 needs Python 3.11")


def test_every_table_matches_the_export_in_every_consumer() -> None:
    trace = peerscope.open("run.pscope")
    assert set(trace.tables) == set(peerscope.Trace.__annotations__)
    trace.to_parquet("it's here")
    for name, table in trace.tables.items():
        rows = pyarrow.table(table).to_pylist()
        lines = execute("peerscope", "export", "run.pscope", "--table", name, "--format", "jsonl").stdout.splitlines()
        for row, exported in zip(rows, map(json.loads, lines), strict=True):
            assert all(value == exported.get(key) or json.loads(value) == exported[key] for key, value in row.items())
        assert polars.DataFrame(table).to_dicts() == rows
        assert duckdb.from_arrow(table).fetchall() == [tuple(row.values()) for row in rows]
        assert table.to_pandas().shape == (len(rows), len(table.columns))
        assert pyarrow.parquet.read_table(f"it's here/{name}.parquet").to_pylist() == rows


@pytest.mark.skipif(sys.version_info < (3, 11), reason="pandas 3 needs Python 3.11")
def test_pandas_reads_every_table_as_a_stream() -> None:
    for table in peerscope.open("run.pscope").tables.values():
        assert pandas.DataFrame.from_arrow(table).shape == table.to_pandas().shape


def test_latency_matches_a_join_of_the_raw_events() -> None:
    expected = duckdb.sql("""
        WITH e AS (FROM 'runs/raft-figure-8.jsonl') SELECT rpc, s.method, r.ts - s.ts FROM e s JOIN e r USING (rpc)
        WHERE s.kind = 'rpc.send' AND r.kind = 'rpc.return' ORDER BY 1""").fetchall()
    assert len(expected) == 52
    assert (
        peerscope.open("run.pscope").sql("SELECT rpc, method, latency_ns FROM rpcs ORDER BY 1").fetchall() == expected
    )


@pytest.mark.parametrize(
    "query",
    [
        "SELECT count(*) FROM rpcs",
        'SELECT "Method", R.PEER FROM RPCS r; -- it\'s a comment',
        "FROM roles",
        "SELECT COLUMNS('.*_ns') FROM roles",
        "SELECT r FROM roles r",
        "SELECT to_json(roles) FROM roles",
        pytest.param("SELECT r.to_json() FROM roles r", marks=NEEDS_DUCKDB_2),
        "SELECT role.upper() FROM roles",
        "SELECT #2, role FROM roles",
        "SELECT b, role FROM roles r(a, b)",
        "SELECT count(*) FROM events NATURAL JOIN waits",
        "SELECT count(*) FROM roles a JOIN roles b USING (term)",
        pytest.param("SELECT j FROM (roles a JOIN states b USING (event)) j", marks=NEEDS_DUCKDB_2),
        "SELECT peer AS term FROM roles WHERE term = 2",
        "SELECT count(*) FROM roles PIVOT (count(*) FOR event IN (1))",
        "PIVOT roles ON role USING count(*) GROUP BY peer",
        "SELECT role FROM query_table('roles')",
        "CREATE VIEW leaders AS FROM roles WHERE role = 'leader'; SELECT term FROM leaders",
        "DESCRIBE rpcs",
        "SHOW TABLES",
        "SELECT count(*) FROM information_schema.columns",
        "SELECT count(*) FROM duckdb_views() WHERE NOT internal",
    ],
)
def test_skipping_columns_does_not_change_the_result(query: str) -> None:
    trace = peerscope.open("run.pscope")
    expected = sorted(trace.connect().sql(query).fetchall(), key=repr)
    assert expected and sorted(trace.sql(query).fetchall(), key=repr) == expected


def test_only_named_columns_are_computed() -> None:
    query = "WITH r AS (SELECT method, count(*) n, [max(latency_ns) * 2] FROM rpcs GROUP BY ALL) SELECT n FROM r"
    needed = _sql.needed_tables(duckdb.cursor(), peerscope.open("runs").tables, query)
    assert {name: list(table.columns) for name, table in needed.items()} == {"rpcs": ["method", "latency_ns"]}


def test_relations_are_independent_and_outlive_their_trace() -> None:
    relations = [peerscope.open(path).sql("SELECT count(*) FROM rpcs") for path in ("run.pscope", "bad.jsonl")]
    assert [relation.fetchall() for relation in relations * 2] == [[(52,)], [(4,)]] * 2


def test_large_tables_arrive_in_batches() -> None:
    events = "".join(f'{{"ts":{ts},"kind":"tick"}}\n' for ts in range(70_000))
    Path("long.jsonl").write_text('{"peerscope":1,"unit":"ns"}\n' + events)
    column = pyarrow.table(peerscope.open("long.jsonl").events.select("ts_ns"))["ts_ns"]
    assert column.num_chunks > 1 and column.to_pylist() == list(range(70_000))


def test_a_folder_adds_the_run_column(monkeypatch: pytest.MonkeyPatch) -> None:
    assert "run" not in peerscope.open("run.pscope").tests.columns
    runs = peerscope.open("runs")
    monkeypatch.chdir("runs")
    rows = polars.DataFrame(runs.tests.select("test", "run", "verdict")).rows()
    assert len(rows) == 3 and rows == [(Path(name).stem, name, "fail") for name in runs.runs]
    assert polars.DataFrame(runs.tests.select("run"))["run"].to_list() == list(runs.runs)
    counts = {name: run.sql("SELECT count(*) FROM events").fetchall()[0][0] for name, run in runs.runs.items()}
    assert dict(runs.sql("SELECT run, count(*) FROM events GROUP BY run").fetchall()) == counts


def test_runs_are_read_on_demand_and_an_unreadable_one_fails_the_scan() -> None:
    runs = peerscope.open("runs")
    Path("runs/raft-stale-votes.jsonl").write_text("not a trace\0")
    assert pyarrow.RecordBatchReader.from_stream(runs.tests).read_next_batch().num_rows == 1
    for read in (lambda: runs.sql("FROM tests").fetchall(), lambda: polars.DataFrame(runs.tests), runs.check):
        with pytest.raises(Exception, match=r"raft-stale-votes\.jsonl"):
            read()


def test_damage_is_reported(capfd: pytest.CaptureFixture[str]) -> None:
    path = Path("runs/raft-stale-votes.jsonl")
    path.write_text(path.read_text().replace('"kind":"vote"', "???", 1))
    with pytest.warns(peerscope.TraceWarning, match=path.name):
        assert not peerscope.open(path).check().complete
    peerscope.open("runs").sql("FROM tests, roles").fetchall()
    assert capfd.readouterr().err.count(path.name) == 1


def test_happens_before_follows_edges_and_not_time() -> None:
    trace = peerscope.open("bad.jsonl")
    rows = trace.sql("SELECT event FROM events WHERE (fields->>'txn') = '2' ORDER BY ts_ns").fetchall()
    [(counted,), (ignored,), (decision,)] = rows
    assert trace.happens_before(counted, decision)
    assert not trace.happens_before(decision, counted)
    assert not trace.happens_before(ignored, decision)


@pytest.mark.parametrize(
    ("call", "error", "message"),
    [
        (lambda _: peerscope.open("missing"), FileNotFoundError, "missing"),
        (lambda _: peerscope.open("empty"), peerscope.Error, "empty.*not the folder of a run"),
        (lambda _: peerscope.open("votes_first.py"), peerscope.Error, "votes_first.py.*not a Peerscope trace"),
        (lambda _: peerscope.open("runs", settings="bad.jsonl"), peerscope.Error, "bad.jsonl"),
        (lambda _: peerscope.open("runs").happens_before(0, 1), peerscope.Error, "3 runs"),
        (lambda trace: trace.happens_before(-1, 0), peerscope.Error, "invalid event -1"),
        (lambda trace: trace.happens_before(0, 31), peerscope.Error, "has 31 events"),
        (lambda trace: trace.table("rpc"), peerscope.Error, "rpcs"),
        (lambda trace: trace.rpcs.select("latency"), peerscope.Error, "latency_ns"),
        (lambda trace: trace.sql("SELECT latency FROM rpcs"), duckdb.BinderException, "latency_ns"),
        (lambda trace: trace.check(only="data-rac"), peerscope.Error, "data-race"),
        (lambda trace: trace.check(detectors=False), peerscope.Error, "nothing to check"),
        (lambda trace: trace.check().render("xml"), peerscope.Error, "json"),
    ],
)
def test_invalid_input(call: Callable[[peerscope.Trace], object], error: type[Exception], message: str) -> None:
    Path("empty").mkdir()
    with pytest.raises(error, match=message):
        call(peerscope.open("bad.jsonl"))
