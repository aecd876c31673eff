//! Formats the results of the recorder benchmark. Each group of benchmark cases gets its own table, because the groups
//! have different columns.

use super::figures::Figures;
use crate::contenders::primitives::{NOT_RECORDED, RECORDED};
use crate::contenders::{Contender, Group, Target};
use crate::table::{TARGET, Table};

/// A contender and its results.
type Row<'a> = (&'a Contender, Figures);

/// All tables that have rows.
pub(super) fn all(rows: &[Row<'_>]) -> Vec<Table> {
    let tables = [
        events(&of(Group::Event, rows)),
        primitives(&of(Group::Primitive, rows)),
        threads(&of(Group::Threads, rows)),
        tails(&of(Group::Tail, rows)),
    ];
    tables.into_iter().filter(|table| !table.is_empty()).collect()
}

fn of<'a, 'b>(group: Group, rows: &'b [Row<'a>]) -> Vec<&'b Row<'a>> {
    rows.iter().filter(|(contender, _)| contender.group == group).collect()
}

fn events(rows: &[&Row<'_>]) -> Table {
    let mut table = Table::new(&[
        "an event with 4 integers",
        "ns",
        "minimum",
        "adds",
        "x ours",
        "bytes",
        "allocations",
        "system calls",
        "CPU, ns",
        TARGET,
    ]);
    for (contender, figures) in rows {
        let dropped =
            if figures.dropped > 0.0 { format!(" (dropped {:.1} %)", figures.dropped * 100.0) } else { String::new() };
        table.push(vec![
            format!("{}{dropped}", contender.name),
            number(figures.ns),
            number(figures.min),
            or_dash(figures.net),
            number(figures.times_ours),
            or_dash(figures.bytes),
            rate(figures.allocations),
            figures.system_calls.map_or("-".into(), rate),
            or_dash(figures.cpu),
            judged(contender, figures),
        ]);
    }
    table
}

/// A row for each operation: without and with a recorder.
fn primitives(rows: &[&Row<'_>]) -> Table {
    let mut table = Table::new(&[
        "an operation, nobody else there",
        "original, ns",
        "not recorded: adds",
        "recorded: adds",
        "bytes",
        "allocations, original's included",
        TARGET,
    ]);
    let find = |operation: &str, form: &str| {
        rows.iter().find(|(contender, _)| contender.name.strip_suffix(form) == Some(operation))
    };
    let operation =
        |name: &'static str| name.strip_suffix(NOT_RECORDED).or(name.strip_suffix(RECORDED)).unwrap_or(name);
    let mut operations: Vec<&str> = rows.iter().map(|(contender, _)| operation(contender.name)).collect();
    operations.dedup();
    for operation in operations {
        // An operation with only one row records nothing, so it is shown in the column for recording off.
        let (off, on) = (find(operation, NOT_RECORDED).or(find(operation, "")), find(operation, RECORDED));
        let adds = |row: Option<&&Row<'_>>| or_dash(row.and_then(|(_, figures)| figures.net));
        let allocations = |row: &&Row<'_>| rate(row.1.allocations);
        let targets: Vec<String> =
            off.into_iter().chain(on).map(|(contender, figures)| judged(contender, figures)).collect();
        table.push(vec![
            operation.to_owned(),
            or_dash(off.or(on).and_then(|(_, figures)| figures.base)),
            adds(off),
            adds(on),
            or_dash(on.and_then(|(_, figures)| figures.bytes)),
            on.or(off).map_or("-".into(), allocations),
            targets.join("; "),
        ]);
    }
    table
}

fn threads(rows: &[&Row<'_>]) -> Table {
    let mut table = Table::new(&["two threads at once", "ns an event", "x the rate of one", TARGET]);
    for (contender, figures) in rows {
        let scale = or_dash(figures.scale);
        table.push(vec![contender.name.to_owned(), number(figures.ns), scale, judged(contender, figures)]);
    }
    table
}

fn tails(rows: &[&Row<'_>]) -> Table {
    let mut table = Table::new(&[
        "the slowest events, ns with two readings of the clock",
        "p50",
        "p99",
        "p99.9",
        "p99.99",
        "maximum",
    ]);
    for (contender, figures) in rows {
        let mut row = vec![contender.name.to_owned()];
        row.extend(figures.tail.iter().map(|ns| format!("{ns:.0}")));
        table.push(row);
    }
    table
}

fn judged(contender: &Contender, figures: &Figures) -> String {
    let judge = |target: &Target| figures.judge(*target);
    contender.targets.iter().map(judge).collect::<Vec<_>>().join(", ")
}

fn or_dash(value: Option<f64>) -> String {
    value.map_or("-".into(), number)
}

/// Formats a number with about three digits. Further digits would be noise.
fn number(value: f64) -> String {
    match value.abs() {
        0.0..10.0 => format!("{value:.2}"),
        10.0..100.0 => format!("{value:.1}"),
        _ => format!("{value:.0}"),
    }
}

/// Formats a count per event. A small nonzero count is never rounded to 0.
fn rate(value: f64) -> String {
    match value {
        0.0 => "0".into(),
        0.0..0.01 => format!("{value:.1e}"),
        _ => format!("{value:.2}"),
    }
}
