"""Lists the functions of a Go or Rust file, and the small edits that may put one defect into it."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import tree_sitter_go
import tree_sitter_rust
from tree_sitter import Language, Node, Parser

OPERATORS = ["negate", "drop-condition", "drop-statement", "off-by-one"]

LANGUAGES = {".go": Language(tree_sitter_go.language()), ".rs": Language(tree_sitter_rust.language())}
FUNCTIONS = {"function_declaration", "method_declaration", "function_item"}
CONDITIONALS = {"if_statement", "if_expression"}
STATEMENTS = {"assignment_statement", "inc_statement", "dec_statement", "expression_statement"}
OTHER_BOUND = {"<": "<=", "<=": "<", ">": ">=", ">=": ">"}
# The body of a guard, as in `if stale { return }`.
ONLY_LEAVES = re.compile(r"\{\s*(return|continue|break)\b[^\n]*\s*\}")
# An edit of these fails at once, or changes only the output or the shutdown.
DULL = re.compile(r"\b(R?Lock|R?Unlock|lock|unlock|killed|dead|DPrintf|println|panic)\b")
# The samples have bugs that a variable enables.
PLANTED_BUG = re.compile(r"\bbug [=!]=")


@dataclass(frozen=True)
class Function:
    name: str
    lines: range
    text: str


@dataclass(frozen=True)
class Edit:
    """Replaces the text `old` at the byte `start` of `file`. It moves no line."""

    file: str
    function: str
    operator: str
    start: int
    line: int
    old: str
    new: str

    def apply(self, package: Path) -> None:
        path = package / self.file
        source = path.read_bytes()
        end = self.start + len(self.old.encode())
        padding = "\n" * (self.old.count("\n") - self.new.count("\n"))
        path.write_bytes(source[: self.start] + (self.new + padding).encode() + source[end:])


def text(node: Node | None) -> str:
    return node.text.decode() if node and node.text else ""


def field(node: Node, name: str) -> str:
    return text(node.child_by_field_name(name))


def walk(node: Node) -> Iterator[Node]:
    """Yields `node` and all below it, apart from the planted bugs."""
    if node.type in CONDITIONALS and PLANTED_BUG.search(field(node, "condition")):
        return
    yield node
    for child in node.named_children:
        yield from walk(child)


def function_nodes(path: Path) -> list[Node]:
    tree = Parser(LANGUAGES[path.suffix]).parse(path.read_bytes())
    return [node for node in walk(tree.root_node) if node.type in FUNCTIONS]


def functions(path: Path) -> list[Function]:
    return [
        Function(field(node, "name"), range(node.start_point[0] + 1, node.end_point[0] + 2), text(node))
        for node in function_nodes(path)
    ]


def replacements(node: Node) -> Iterator[tuple[str, Node, str]]:
    """Yields each operator that applies to `node`, with the part that it replaces and the new text."""
    if node.type in STATEMENTS:
        # In Rust, a whole `if` or loop is such a statement too.
        is_compound = text(node).endswith("}")
        if not is_compound:
            yield "drop-statement", node, ""
    elif node.type in CONDITIONALS:
        condition = node.child_by_field_name("condition")
        if condition:
            yield "negate", condition, f"!({text(condition)})"
        if not field(node, "alternative") and ONLY_LEAVES.fullmatch(field(node, "consequence")):
            yield "drop-condition", node, ""
    elif node.type == "binary_expression":
        left = field(node, "left")
        operator = field(node, "operator")
        right = field(node, "right")
        if operator in ("&&", "||"):
            yield "drop-condition", node, left
            yield "drop-condition", node, right
        elif operator in OTHER_BOUND:
            yield "off-by-one", node, f"{left} {OTHER_BOUND[operator]} {right}"
        elif operator in ("+", "-") and right == "1":
            yield "off-by-one", node, left


def edits(package: Path, file: str) -> Iterator[Edit]:
    """Yields the edits of a file. Some of them do not compile, and some keep its behavior."""
    for function in function_nodes(package / file):
        name = field(function, "name")
        for node in walk(function):
            for operator, part, new in replacements(node):
                if not DULL.search(text(part)):
                    yield Edit(file, name, operator, part.start_byte, part.start_point[0] + 1, text(part), new)
