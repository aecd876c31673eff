"""Rewrites of `textbook/raft.go` that keep its behavior. Each takes the source, and returns the new one."""

import re
from collections.abc import Callable

RPC_HANDLERS = ["RequestVote", "AppendEntries", "InstallSnapshot"]
HANDLERS = [*RPC_HANDLERS, "Snapshot"]
SENDERS = ["sendEntries", "sendSnapshot"]
LOCK = "\trf.mu.Lock()\n"
UNLOCK = "\trf.mu.Unlock()\n"
DEFERRED_UNLOCK = "\tdefer rf.mu.Unlock()\n"


def method(name: str, parameters: str, body: str) -> str:
    return f"func (rf *Raft) {name}({parameters}) {{\n{body}}}\n"


def edit_methods(source: str, names: list[str], edit: Callable[[str, str, str], str]) -> str:
    """Replaces each of these methods with `edit(name, parameters, body)`."""
    pattern = rf"(?ms)^func \(rf \*Raft\) ({'|'.join(names)})\(([^)]*)\) \{{\n(.*?)^\}}\n"
    source, count = re.subn(pattern, lambda match: edit(match[1], match[2], match[3]), source)
    if count != len(names):
        raise ValueError(f"the Raft lacks one of the methods {names}")
    return source


def short_names(source: str) -> str:
    names = {
        "currentTerm": "curTerm",
        "votedFor": "voteFor",
        "commitIndex": "commitIdx",
        "lastApplied": "appliedIdx",
        "nextIndex": "nextIdx",
        "matchIndex": "matchIdx",
        "lastIncludedIndex": "snapIdx",
        "PrevLogIndex": "PrevIdx",
        "PrevLogTerm": "PrevTerm",
        "LeaderCommit": "CommitIdx",
        "Success": "Ok",
        "VoteGranted": "Granted",
        "Entries": "Logs",
    }
    return re.sub(r"\w+", lambda word: names.get(word[0], word[0]), source)


def setters(source: str) -> str:
    for field in ["currentTerm", "votedFor", "state", "commitIndex", "lastApplied", "log"]:
        setter = "set" + field[0].upper() + field[1:]
        kind = "[]LogEntry" if field == "log" else "int"
        source = re.sub(rf"(?m)^(\t+)rf\.{field} = (.*?)( // .*)?$", rf"\1rf.{setter}(\2)\3", source)
        source += "\n" + method(setter, f"value {kind}", f"\trf.{field} = value\n")
    return source


def locked_helper(source: str) -> str:
    """Each handler only locks, calls a helper, and unlocks."""

    def edit(name: str, parameters: str, body: str) -> str:
        arguments = ", ".join(parameter.split()[0] for parameter in parameters.split(", "))
        outer = method(name, parameters, f"{LOCK}\trf.on{name}({arguments})\n{UNLOCK}")
        return outer + "\n" + method(f"on{name}", parameters, body.removeprefix(LOCK + DEFERRED_UNLOCK))

    return edit_methods(source, HANDLERS, edit)


def explicit_unlock(source: str) -> str:
    def edit(name: str, parameters: str, body: str) -> str:
        before, locked = body.split(DEFERRED_UNLOCK)
        locked = re.sub(r"(?m)^(\t+)return", r"\1rf.mu.Unlock()\n\1return", locked)
        return method(name, parameters, before + locked + UNLOCK)

    return edit_methods(source, HANDLERS + SENDERS, edit)


def nested_if(source: str) -> str:
    """`if c { A; return }; B` becomes `if c { A } else { B }`."""

    def nest(body: str) -> str:
        before, early_return, after = body.partition("\n\t\treturn\n\t}\n")
        return f"{before}\n\t}} else {{\n{nest(after)}\t}}\n" if early_return else body

    return edit_methods(source, HANDLERS + SENDERS, lambda name, parameters, body: method(name, parameters, nest(body)))


def log_struct(source: str) -> str:
    source = re.sub(r"(?m)^\tlog +\[\]LogEntry.*\n\tlastIncludedIndex int\n", "\tlog raftLog\n", source)
    source = re.sub(r"rf\.log\b", "rf.log.entries", source)
    source = source.replace("rf.lastIncludedIndex", "rf.log.offset")
    return source + "\ntype raftLog struct {\n\tentries []LogEntry\n\toffset  int\n}\n"


def local_reply(source: str) -> str:
    """A handler fills in a local reply, and copies it out at the end."""

    def edit(name: str, parameters: str, body: str) -> str:
        start = f"\tvar reply {name}Reply\n\tdefer func() {{ *out = reply }}()\n"
        return method(name, parameters.replace("reply *", "out *"), start + body)

    return edit_methods(source, RPC_HANDLERS, edit)


def zero_based(source: str) -> str:
    """The first entry has index 0 inside the Raft and in its messages. The service still sees 1."""
    empty_log = "\trf.log = []LogEntry{{}}\n"
    for old, new in [
        ("rf.lastApplied = 0", "rf.lastApplied = -1"),
        (empty_log, f"{empty_log}\trf.lastIncludedIndex = -1\n\trf.commitIndex = -1\n\trf.lastApplied = -1\n"),
        ("return rf.lastIndex(), rf.currentTerm, true", "return rf.lastIndex() + 1, rf.currentTerm, true"),
        ("rf.matchIndex[peer] = 0", "rf.matchIndex[peer] = -1"),
        ("rf.lastIncludedIndex > 0", "rf.lastIncludedIndex > -1"),
        ("Index: rf.lastApplied}", "Index: rf.lastApplied + 1}"),
        ("snapshot []byte) {\n", "snapshot []byte) {\n\tindex--\n"),
        # labgob warns if it decodes into a value that is not zero.
        (
            "\tmust(d.Decode(&rf.lastIncludedIndex))\n",
            "\tvar base int\n\tmust(d.Decode(&base))\n\trf.lastIncludedIndex = base\n",
        ),
    ]:
        source = source.replace(old, new)
    return source


def vote_plus_one(source: str) -> str:
    """`votedFor` is 0 without a vote, and otherwise the candidate's id plus 1."""
    source = re.sub(r"(rf\.votedFor ==?) (rf\.me|args\.CandidateId)", r"\1 \2+1", source)
    return re.sub(r"(rf\.votedFor ==?) -1", r"\1 0", source)


def status_reply(source: str) -> str:
    """The reply to AppendEntries has a status in place of a flag."""
    source = re.sub(r"Success +bool", "Status appendStatus", source)
    source = source.replace("reply.Success = true", "reply.Status = accepted")
    source = source.replace("case reply.Success:", "case reply.Status == accepted:")
    return source + "\ntype appendStatus int\n\nconst (\n\trefused appendStatus = iota\n\taccepted\n)\n"


def deferred_persist(source: str) -> str:
    """Each handler persists once, just before it unlocks."""

    def edit(name: str, parameters: str, body: str) -> str:
        body = re.sub(r"\t+rf\.persist\(\)\n", "", body)
        return method(name, parameters, body.replace(DEFERRED_UNLOCK, DEFERRED_UNLOCK + "\tdefer rf.persist()\n"))

    return edit_methods(source, HANDLERS, edit)


def reply_in_new_goroutine(source: str) -> str:
    """Another goroutine than the caller handles the reply to AppendEntries."""

    def edit(name: str, parameters: str, body: str) -> str:
        call, _, handling = body.partition(LOCK)
        caller = method(name, parameters, call + "\tgo rf.onReply(peer, args, reply)\n")
        return caller + "\n" + method("onReply", parameters + ", reply AppendEntriesReply", LOCK + handling)

    return edit_methods(source, ["sendEntries"], edit)


STYLES = {
    style.__name__: style
    for style in [
        short_names,
        setters,
        locked_helper,
        explicit_unlock,
        nested_if,
        log_struct,
        local_reply,
        zero_based,
        vote_plus_one,
        status_reply,
        deferred_persist,
        reply_in_new_goroutine,
    ]
}
