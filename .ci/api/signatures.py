"""Lists the public signatures of crates, hidden items included, from rustdoc's JSON output.

Each line states one fact that a user's code can rely on, so a compatible change only adds lines. Parameter names, the values of
constants and the places of definitions are left out.
"""

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Any

Json = Any
# An item: the name of its crate, and its id there.
Key = tuple[str, int]

UNSTABLE_TRAITS = {"Freeze", "StructuralPartialEq", "TrivialClone", "UnsafeUnpin"}
# These crates release only what their facade re-exports.
INNER_CRATES = ["trace", "detect", "report", "explore", "run", "search"]
FACADES = {f"peerscope_{name}": "peerscope_analyzer" for name in INNER_CRATES}


def facade(crate: str) -> str:
    return FACADES.get(crate, crate)


def is_internal(item: Json) -> bool:
    """Returns whether a method or field is public only for another of our crates."""
    return any('alias = "internal"' in str(attribute) for attribute in item["attrs"])


def is_hidden(item: Json) -> bool:
    """Returns whether an item is left out of the documentation."""
    return any(re.search(r"doc\(.*\bhidden\b", str(attribute)) for attribute in item["attrs"])


def tagged(value: Json) -> tuple[str, Json]:
    """Returns the variant and the contents of a serialized enum."""
    return (value, None) if isinstance(value, str) else next(iter(value.items()))


def enclosed(start: str, parts: Iterable[str], end: str = "", separator: str = ", ") -> str:
    """Joins `parts` between `start` and `end`, or returns nothing if there are none."""
    text = separator.join(parts)
    return start + text + end if text else ""


def elide_lifetimes(line: str) -> str:
    """Writes `impl<'a> Guard<'a>` as `impl Guard<'_>` if the line has no other use for the lifetime."""
    declared = re.search(r" impl<((?:'\w+(?:, )?)+)", line)
    for name in re.findall(r"'\w+", declared[1]) if declared else []:
        if len(re.findall(rf"{name}\b", line)) == 2:
            line = re.sub(rf"{name}\b(, )?", "", line, count=1).replace(", >", ">").replace("impl<>", "impl")
            line = re.sub(rf"{name}\b", "'_", line).replace("&'_ ", "&")
    return line


class Api:
    """The public items of several crates, with every path that leads to each."""

    def __init__(self, crates: dict[str, Json], preferred: set[str], skips_hidden: bool = False) -> None:
        """An item with several paths is named by one in `preferred`, so that a new re-export changes no line."""
        self.crates = crates
        self.skips_hidden = skips_hidden
        self.definitions = {
            (entry["kind"], *entry["path"]): (name, int(number))
            for name, crate in crates.items()
            for number, entry in crate["paths"].items()
            if entry["crate_id"] == 0
        }
        self.paths: dict[Key, set[str]] = defaultdict(set)
        self.foreign: set[str] = set()
        for name, crate in crates.items():
            if name not in FACADES:
                self.visit((name, crate["root"]), name, ())
        self.names = {
            key: min(paths, key=lambda path: (path not in preferred, path.split("::")[0] != facade(key[0]), path.count(":"), path))
            for key, paths in self.paths.items()
        }

    def item(self, key: Key) -> Json:
        return self.crates[key[0]]["index"].get(str(key[1]))

    def resolve(self, key: Key) -> Key:
        """Follows a reference from one of the crates into another."""
        entry = self.crates[key[0]]["paths"].get(str(key[1]))
        return self.definitions.get((entry["kind"], *entry["path"]), key) if entry and entry["crate_id"] else key

    def visit(self, key: Key, path: str, parents: tuple[Key, ...]) -> None:
        self.paths[key].add(path)
        if "module" in self.item(key)["inner"]:
            self.visit_members(key, path, parents)

    def visit_members(self, key: Key, path: str, parents: tuple[Key, ...], shadowed: frozenset[str] = frozenset()) -> None:
        if key in parents:
            return
        kind, inner = tagged(self.item(key)["inner"])
        members = [self.item((key[0], number)) for number in inner["items" if kind == "module" else "variants"]]
        uses = [member["inner"].get("use") for member in members]
        names = [use["name"] if use else member["name"] for member, use in zip(members, uses)]
        for member, use, name in zip(members, uses, names):
            target = self.resolve((key[0], use["id"] if use else member["id"]))
            local = self.item(target) and self.item(target)["crate_id"] == 0
            if self.skips_hidden and is_hidden(member):
                continue
            elif use and use["is_glob"]:
                if local:
                    own = {name for name, use in zip(names, uses) if not (use and use["is_glob"])}
                    self.visit_members(target, path, (*parents, key), shadowed | own)
                else:
                    self.foreign.add(f"{path}::* = {use['source'].lstrip(':')}::*")
            elif name in shadowed:
                continue
            elif local:
                self.visit(target, f"{path}::{name}", (*parents, key))
            else:
                self.foreign.add(f"{path}::{name} = {self.name(target, use['source'])}")

    def name(self, key: Key, fallback: str) -> str:
        """Returns a public path of an item, or else its crate and name, which survive a move between private modules."""
        key = self.resolve(key)
        if name := getattr(self, "names", {}).get(key):
            return str(name)
        entry = self.crates[key[0]]["paths"].get(str(key[1]))
        if not entry:
            return fallback
        path = entry["path"]
        if path[0] in ("core", "alloc", "std"):
            return str(path[-1] if path[1] not in ("fmt", "io") else f"{path[1]}::{path[-1]}")
        return f"{facade(path[0])}::{path[-1]}"

    def lines(self) -> set[str]:
        lines = set(self.foreign)
        for key, name in self.names.items():
            lines.update(f"{path} = {name}" for path in self.paths[key] - {name})
            lines.update(map(elide_lifetimes, Printer(self, key[0]).item(name, self.item(key))))
        return lines


class Printer:
    """Prints the items of one crate. Unknown JSON raises an error, so that a new format cannot weaken the check."""

    def __init__(self, api: Api, crate: str) -> None:
        self.api = api
        self.crate = crate

    def members(self, numbers: Iterable[int | None]) -> list[Json]:
        return [self.api.item((self.crate, number)) for number in numbers if number is not None]

    def item(self, path: str, item: Json, context: str = "") -> Iterator[str]:
        if is_internal(item) or self.api.skips_hidden and is_hidden(item):
            return
        kind, inner = tagged(item["inner"])
        params, where = self.generics(inner["generics"]) if isinstance(inner, dict) and "generics" in inner else ("", "")
        exhaustive = "non_exhaustive" not in item["attrs"]
        match kind:
            case "module" | "proc_macro":
                yield f"{path} {kind}"
            case "macro":
                for rule in re.findall(r"^    (\S.*?) => \{ \.\.\. \};$", inner, re.DOTALL | re.MULTILINE) or [inner]:
                    yield f"{path} macro {' '.join(rule.split())}"
            case "function":
                yield f"{path} {self.function(inner, params)}{where}{context}"
                if inner["header"]["is_const"]:
                    yield f"{path} is const{context}"
            case "constant" | "assoc_const" | "static":
                yield f"{path} {'static' if kind == 'static' else 'const'}: {self.type(inner['type'])}{context}"
            case "type_alias" | "assoc_type":
                value = f" = {self.type(inner['type'])}" if inner["type"] else ""
                yield f"{path} type{params}{enclosed(': ', self.bounds(inner.get('bounds', [])))}{value}{where}{context}"
            case "struct_field":
                yield f"{path} field: {self.type(inner)}"
            case "struct" | "variant":
                yield f"{path} {kind}{params}{where}"
                shape, body = tagged(inner["kind"])
                numbers = body["fields"] if isinstance(body, dict) else body or []
                private = body["has_stripped_fields"] if isinstance(body, dict) else None in numbers
                fields = self.members(numbers)
                if exhaustive and not private and not any(map(is_internal, fields)):
                    names = ", ".join(sorted(field["name"] for field in fields))
                    yield f"{path} has only " + (f"{{{names}}}" if isinstance(body, dict) else f"{shape}({names})")
                for field in fields:
                    yield from self.item(f"{path}::{field['name']}", field)
            case "enum":
                yield f"{path} enum{params}{where}"
                variants = self.members(inner["variants"])
                if exhaustive:
                    yield f"{path} has only {{{', '.join(sorted(variant['name'] for variant in variants))}}}"
                for variant in variants:
                    yield from self.item(f"{path}::{variant['name']}", variant)
            case "trait":
                bounds = enclosed(": ", self.bounds(inner["bounds"]), separator=" + ")
                yield f"{path} {'unsafe ' * inner['is_unsafe']}trait{params}{bounds}{where}"
                members = self.members(inner["items"])
                yield f"{path} requires only {{{', '.join(sorted(m['name'] for m in members if is_required(m)))}}}"
                if inner["is_dyn_compatible"]:
                    yield f"{path} is dyn compatible"
                for member in members:
                    yield from self.item(f"{path}::{member['name']}", member)
            case _:
                raise ValueError(f"unknown kind of item `{kind}` at {path}")
        if kind in ("struct", "enum", "trait"):
            for block in self.members(inner["implementations" if kind == "trait" else "impls"]):
                yield from self.impl(path, block["inner"]["impl"])

    def impl(self, path: str, block: Json) -> Iterator[str]:
        if block["blanket_impl"] or block["is_negative"]:
            return
        params, where = self.generics(block["generics"])
        target = self.type(block["for"])
        plain = target == path and not params and not where
        members = self.members(block["items"])
        if not block["trait"]:
            context = "" if plain else f" in impl{params} {target.replace(path, 'Self', 1)}{where}"
            for member in members:
                yield from self.item(f"{path}::{member['name']}", member, context)
        elif (trait := self.path(block["trait"])) not in UNSTABLE_TRAITS:
            types = [(m["name"], m["inner"]["assoc_type"]["type"]) for m in members if "assoc_type" in m["inner"]]
            associated = enclosed(" {", sorted(f"{name} = {self.type(value)}" for name, value in types), "}")
            subject = "" if plain else f" for {target.replace(path, 'Self', 1)}"
            yield f"{path} impl{params} {trait}{subject}{where}{associated}"

    def function(self, function: Json, params: str) -> str:
        header, signature = function["header"], function["sig"]
        inputs = [("self: " if name == "self" else "") + self.type(value) for name, value in signature["inputs"]]
        output = f" -> {self.type(signature['output'])}" if signature["output"] else ""
        abi = "" if header["abi"] == "Rust" else f"extern {tagged(header['abi'])[0]} "
        return f"{'async ' * header['is_async']}{'unsafe ' * header['is_unsafe']}{abi}fn{params}({', '.join(inputs)}){output}"

    def generics(self, generics: Json) -> tuple[str, str]:
        """Returns the parameters and the `where` clause. All bounds go in the latter, wherever the source has them."""
        params, clauses = [], []
        for param in generics["params"]:
            kind, inner = tagged(param["kind"])
            name = param["name"]
            if kind == "lifetime":
                params.append(name)
                clauses += [f"{name}: {bound}" for bound in inner["outlives"]]
            elif kind == "const":
                params.append(f"const {name}: {self.type(inner['type'])}")
            elif not inner["is_synthetic"]:
                params.append(f"{name} = {self.type(inner['default'])}" if inner["default"] else name)
                clauses += [f"{name}: {bound}" for bound in self.bounds(inner["bounds"])]
        for kind, inner in map(tagged, generics["where_predicates"]):
            if kind == "bound_predicate":
                clauses += [f"{self.type(inner['type'])}: {bound}" for bound in self.bounds(inner["bounds"])]
            elif kind == "lifetime_predicate":
                clauses += [f"{inner['lifetime']}: {bound}" for bound in inner["outlives"]]
            else:
                clauses.append(f"{self.type(inner['lhs'])} = {self.term(inner['rhs'])}")
        return enclosed("<", params, ">"), enclosed(" where ", sorted(set(clauses)))

    def bounds(self, bounds: Json) -> list[str]:
        texts = []
        for kind, inner in map(tagged, bounds):
            if kind == "trait_bound":
                texts.append("?" * (inner["modifier"] == "maybe") + self.path(inner["trait"]))
            else:
                texts.append(inner if kind == "outlives" else f"use<{', '.join(tagged(arg)[1] for arg in inner)}>")
        return sorted(texts)

    def path(self, path: Json) -> str:
        return self.api.name((self.crate, path["id"]), path["path"]) + self.arguments(path["args"])

    def arguments(self, arguments: Json) -> str:
        if not arguments:
            return ""
        kind, inner = tagged(arguments)
        if kind == "parenthesized":
            output = f" -> {self.type(inner['output'])}" if inner["output"] else ""
            return f"({', '.join(map(self.type, inner['inputs']))}){output}"
        parts = [self.term(argument) for argument in inner["args"]]
        for constraint in inner["constraints"]:
            kind, value = tagged(constraint["binding"])
            rest = f" = {self.term(value)}" if kind == "equality" else f": {' + '.join(self.bounds(value))}"
            parts.append(constraint["name"] + rest)
        return enclosed("<", parts, ">")

    def term(self, term: Json) -> str:
        kind, inner = tagged(term)
        return self.type(inner) if kind == "type" else str(inner if kind == "lifetime" else inner["expr"])

    def type(self, value: Json) -> str:
        kind, inner = tagged(value)
        match kind:
            case "generic" | "primitive":
                return str(inner)
            case "resolved_path":
                return self.path(inner)
            case "tuple":
                return f"({', '.join(map(self.type, inner))}{',' * (len(inner) == 1)})"
            case "slice":
                return f"[{self.type(inner)}]"
            case "array":
                return f"[{self.type(inner['type'])}; {inner['len']}]"
            case "borrowed_ref":
                lifetime = f"{inner['lifetime']} " if inner["lifetime"] else ""
                return f"&{lifetime}{'mut ' * inner['is_mutable']}{self.type(inner['type'])}"
            case "raw_pointer":
                return f"*{'mut' if inner['is_mutable'] else 'const'} {self.type(inner['type'])}"
            case "impl_trait":
                return f"impl {' + '.join(self.bounds(inner))}"
            case "dyn_trait":
                traits = sorted(self.path(bound["trait"]) for bound in inner["traits"])
                return f"dyn {' + '.join(traits + ([inner['lifetime']] if inner['lifetime'] else []))}"
            case "function_pointer":
                return self.function(inner, "")
            case "qualified_path":
                trait = f" as {self.path(inner['trait'])}" if inner["trait"] and inner["trait"]["path"] else ""
                return f"<{self.type(inner['self_type'])}{trait}>::{inner['name']}{self.arguments(inner['args'])}"
            case _:
                raise ValueError(f"unknown kind of type `{kind}`")


def is_required(member: Json) -> bool:
    """Returns whether a trait's member has no default."""
    kind, inner = tagged(member["inner"])
    return not inner[{"function": "has_body", "assoc_const": "value", "assoc_type": "type"}[kind]]
