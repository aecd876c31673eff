"""The report that combines the shards of a search."""

from peerscope._search import combine


def test_the_gaps_of_each_shard_reach_the_report_and_its_status() -> None:
    clean = {"status": 0, "tests": [], "skipped": [], "not_checked": [], "gaps": [], "text": "", "elapsed_ms": 1}
    gap = {"weight": "lesser", "text": "a test ran only in real time"}
    strict = clean | {"status": 3, "gaps": [gap]}
    report = combine([clean, strict, strict])
    assert report["status"] == 3
    assert report["gaps"] == [gap]
