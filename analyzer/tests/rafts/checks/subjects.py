"""The correct programs that the checks edit, and how to run `peerscope` on a copy of one."""

import argparse
import json
import os
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any

CORPUS = Path(__file__).resolve().parent.parent
SAMPLES = CORPUS.parents[2] / "samples"
ONLY_SOURCES = shutil.ignore_patterns("*.patch", "*.txt", "*.gz", "target")

Json = dict[str, Any]


@dataclass(frozen=True)
class Subject:
    name: str
    # Scores are kept for each family.
    family: str
    # Each folder of the copy, with a file or a folder that goes into it.
    parts: list[tuple[str, Path]]
    # The folder in which the tests run, and the files of the solution in it.
    package: str
    files: list[str]

    @property
    def is_rust(self) -> bool:
        return self.files[0].endswith(".rs")

    @property
    def test_command(self) -> list[str]:
        return ["cargo", "test", "-p", "raft", "--lib", "--", "--skip", "kvraft"] if self.is_rust else GO_TEST

    def copy_to(self, root: Path) -> Path:
        """Replaces `root` with a copy of the program, and returns the folder of its package."""
        shutil.rmtree(root, ignore_errors=True)
        for folder, source in self.parts:
            (root / folder).mkdir(parents=True, exist_ok=True)
            if source.is_dir():
                shutil.copytree(source, root / folder, ignore=ONLY_SOURCES, dirs_exist_ok=True)
            else:
                shutil.copy(source, root / folder)
        if not self.is_rust and not (root / "go.mod").exists():
            (root / "go.mod").write_text("module golab\n\ngo 1.22\n")
        return root / self.package

    def compiles(self, package: Path) -> bool:
        command = ["cargo", "check", "-p", "raft"] if self.is_rust else ["go", "build", "-o", os.devnull, "."]
        return subprocess.run(command, cwd=package, capture_output=True).returncode == 0


# An edit can leave code that `go vet` rejects, such as an unreachable statement.
GO_TEST = ["go", "test", "-vet=off"]
NETWORK = [(folder, SAMPLES / "go-lab" / folder) for folder in ["labgob", "labrpc"]]
GO_LAB = [*NETWORK, ("tester1", SAMPLES / "go-lab/tester1")]


def design(name: str) -> Subject:
    parts = [*GO_LAB, ("raft", CORPUS / "tester"), ("raft", CORPUS / name)]
    return Subject(name, "go-raft", parts, "raft", ["raft.go"])


SUBJECTS = {
    subject.name: subject
    for subject in [
        *map(design, ["textbook", "offset", "replicators", "helpers", "event_loop"]),
        Subject(
            "sample",
            "go-raft",
            [*GO_LAB, ("raft", SAMPLES / "go-lab/raft")],
            "raft",
            ["campaign.go", "election.go", "raft.go", "replication.go", "snapshot.go", "timer.go"],
        ),
        Subject(
            "kvraft",
            "service",
            [
                *NETWORK,
                ("tester1", SAMPLES / "go-lab/tester1/persister.go"),
                (".", CORPUS / "services"),
                ("raft", CORPUS / "textbook"),
                ("raft", CORPUS / "tester/api.go"),
                ("kvraft", CORPUS / "kvraft"),
            ],
            "kvraft",
            ["client.go", "server.go"],
        ),
        Subject("store", "nodes", [(".", SAMPLES / "go-store")], ".", ["server.go", "table.go"]),
        Subject("rust-lab", "rust-raft", [(".", SAMPLES / "rust-lab")], ".", ["raft/src/raft/mod.rs"]),
    ]
}


class NoReport(Exception):
    """The command has printed no JSON. The argument is its error message."""


@dataclass(frozen=True)
class Peerscope:
    binary: str

    def output(self, package: Path, command: str, *arguments: object, seconds: int = 300) -> str:
        """Returns the JSON text of a command. After `seconds`, it is interrupted as by Ctrl-C, and still reports."""
        limit = ["timeout", "--signal=INT", "--kill-after=20", str(seconds)]
        line = [*limit, self.binary, command, "--format", "json", *map(str, arguments)]
        done = subprocess.run(line, cwd=package, capture_output=True, text=True)
        if done.returncode != 0 and not done.stdout.startswith("{"):
            raise NoReport(f"`peerscope {command}` in {package} ended with status {done.returncode}: {done.stderr}")
        return done.stdout

    def report(self, package: Path, command: str, *arguments: object, seconds: int = 300) -> Json:
        report: Json = json.loads(self.output(package, command, *arguments, seconds=seconds))
        return report


def parser(description: str | None) -> argparse.ArgumentParser:
    """Returns a parser with the arguments that all checks have."""
    arguments = argparse.ArgumentParser(description=description)
    arguments.add_argument("work", type=lambda path: Path(path).resolve(), help="a folder for the copies and reports")
    arguments.add_argument("--peerscope", type=find_binary, default="peerscope", help="the binary to check")
    return arguments


def find_binary(name: str) -> Peerscope:
    path = shutil.which(name)
    if path is None:
        raise argparse.ArgumentTypeError(f"`{name}` is not an executable file; name the binary with --peerscope")
    return Peerscope(os.path.abspath(path))
