"""Combine the answers that several workers of a cluster got from `peerscope confirm`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

# A failure on one worker outweighs passing runs on all others. A worker that could show nothing is ignored.
_PRECEDENCE = ["still fails", "fails differently", "fixed", "not shown"]
STATUS = {"still fails": 1, "fails differently": 1, "fixed": 0, "not shown": 2}


def combine(answers: Sequence[dict[str, Any]]) -> dict[str, Any]:
    """Return the answer that counts. Its key `workers` has each worker's answer and evidence."""
    first = min(answers, key=lambda it: _PRECEDENCE.index(it["answer"]))
    workers = [{key: it[key] for key in ("answer", "subject", "evidence")} for it in answers]
    evidence = [it["evidence"] for it in answers if it["evidence"] and first["answer"] == "fixed"]
    text = f"{first['text']}\nworkers: {', '.join(it['answer'] for it in answers)}\n"
    if evidence:
        failed, runs = (sum(it["old"][key] for it in evidence) for key in ("failed", "runs"))
        passed = sum(it["new"]["runs"] for it in evidence)
        text += f"in all, old: {failed} of {runs} runs fail; new: 0 of {passed}\n"
    return first | {"workers": workers, "text": text}
