"""Runs SQL on DuckDB, computing only the columns that the query names.

An Arrow stream cannot be told which columns its consumer needs, so they are taken from DuckDB's syntax tree.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any

from ._native import Error
from ._table import Table

if TYPE_CHECKING:
    from duckdb import DuckDBPyConnection, DuckDBPyRelation


def register(connection: DuckDBPyConnection, tables: Mapping[str, Table]) -> DuckDBPyConnection:
    for name, table in tables.items():
        connection.register(name, table)
    return connection


def query(tables: Mapping[str, Table], text: str, params: object) -> DuckDBPyRelation:
    import duckdb

    # Registered tables are private to a cursor, and a cursor is much cheaper than a database.
    cursor = duckdb.cursor()
    if (needed := needed_tables(cursor, tables, text)) is not None:
        # After a typo, try again with everything, so that DuckDB can suggest the right name.
        with suppress(duckdb.BinderException, duckdb.CatalogException):
            return register(cursor, needed).sql(text, params=params)
    # The text may create views or macros, which must not outlive it.
    relation = register(duckdb.connect(), tables).sql(text, params=params)
    if relation is None:
        raise Error("the SQL has no result: end it with a query, or use Trace.connect() for other statements")
    return relation


def needed_tables(cursor: DuckDBPyConnection, tables: Mapping[str, Table], text: str) -> dict[str, Table] | None:
    """Return the tables and columns that `text` can read, or None unless it is a single plain query."""
    nodes: list[dict[str, Any]] = []

    def collect(node: dict[str, Any]) -> dict[str, Any]:
        nodes.append(node)
        return node

    # Binding a parameter would make DuckDB import pandas, which takes longer than most queries.
    literal = text.replace("'", "''")
    [(tree,)] = cursor.execute(f"SELECT json_serialize_sql('{literal}')").fetchall()
    if len(json.loads(tree, object_hook=collect).get("statements", ())) != 1:
        return None
    sources = [node for node in nodes if node.get("type") == "BASE_TABLE"]
    read = {node["table_name"].lower() for node in sources}
    defined = {entry["key"].lower() for node in nodes for entry in node.get("cte_map", {}).get("map", ())}
    # Other sources may read the catalog, or a table whose name is in a string.
    if read - defined - tables.keys() or any(node.get("type") in ("SHOW_REF", "TABLE_FUNCTION") for node in nodes):
        return dict(tables)
    row_names = read | {node.get("alias", "").lower() for node in sources}
    needed = {name: table for name, table in tables.items() if name in read}
    if any(_reads_unnamed_columns(node, row_names) for node in nodes):
        return needed
    names = {name.lower() for node in nodes for key in ("column_names", "using_columns") for name in node.get(key, ())}
    # A table needs at least one column, even for `count(*)`.
    return {
        name: table.select(*[it for it in table.columns if it in names] or ["event"]) for name, table in needed.items()
    }


def _reads_unnamed_columns(node: dict[str, Any], row_names: set[str]) -> bool:
    if node.get("class") == "COLUMN_REF":
        return node["column_names"][-1].lower() in row_names
    return (
        node.get("type") in ("STAR", "POSITIONAL_REFERENCE", "PIVOT")
        or node.get("ref_type") == "NATURAL"
        or bool(node.get("column_name_alias"))
        # In `peer.upper()`, the parser takes the column for a schema.
        or (node.get("class") == "FUNCTION" and node.get("schema", "") not in ("", "main"))
    )
