//! Generates the reference pages from the declarations, and checks that the committed copies are current.

use std::fs;
use std::path::Path;

use peerscope_analyzer::tables::{self, Column};
use peerscope_detect::detect::registry::{DETECTORS, Detector, FAMILIES, Threshold};
use peerscope_format::value::FieldType;
use peerscope_format::vocabulary::{Common, Kind};

use super::common::{commands, peerscope};

const UPDATE: &str = "PEERSCOPE_DOCS=update cargo test -p peerscope-analyzer --test cli reference";

fn assert_current(name: &str, body: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/reference").join(name);
    let page = format!("{body}\n---\n\nThis page is generated. To update it, run `{UPDATE}`.\n");
    if std::env::var_os("PEERSCOPE_DOCS").is_some_and(|value| value == "update") {
        fs::write(&path, &page).expect("a writable page");
    }
    assert!(fs::read_to_string(path).is_ok_and(|stored| stored == page), "{name} is out of date; run `{UPDATE}`");
}

fn table<const N: usize>(header: [&str; N], rows: impl Iterator<Item = [String; N]>) -> String {
    let rows = [header, ["---"; N]].into_iter().map(|row| row.map(str::to_owned)).chain(rows);
    let lines: Vec<_> = rows.map(|row| row.map(|cell| cell.trim().replace('|', "\\|")).join(" | ")).collect();
    format!("\n| {} |\n", lines.join(" |\n| "))
}

fn link(heading: &str) -> String {
    format!("[`{heading}`](#{})", heading.replace('/', ""))
}

/// Splits a paragraph of help into its heading and its options. Any other paragraph stays whole.
#[cfg(unix)]
fn entries(paragraph: &str) -> Vec<String> {
    let mut entries: Vec<String> = Vec::new();
    for line in paragraph.lines() {
        let is_option = line.starts_with("  -") || line.starts_with("      --");
        match entries.last_mut() {
            Some(entry) if !is_option => *entry += &format!("{line}\n"),
            _ => entries.push(format!("{line}\n")),
        }
    }
    entries
}

/// The options that the page has described so far, each with its command.
#[cfg(unix)]
#[derive(Default)]
struct Described(std::collections::HashMap<String, String>);

#[cfg(unix)]
impl Described {
    /// Returns the section of a command. An option that an earlier command has in the same words is only named.
    fn section(&mut self, command: &str, help: &str) -> String {
        let mut paragraphs = Vec::new();
        let mut shared = std::collections::BTreeMap::<String, Vec<String>>::new();
        for paragraph in help.split("\n\n") {
            let mut entries = entries(paragraph);
            let heading = entries.remove(0);
            let has_options = !entries.is_empty();
            entries.retain(|entry| {
                let words = Vec::from_iter(entry.split_whitespace());
                let first = self.0.entry(words.join(" ")).or_insert_with(|| command.to_owned());
                let name = words.iter().find(|word| word.starts_with("--")).unwrap_or(&words[0]);
                let name = name.split('[').next().expect("a name");
                let is_global = ["--color", "--help"].contains(&name);
                let is_new = first == command;
                if !is_new && !is_global {
                    shared.entry(first.clone()).or_default().push(format!("`{name}`"));
                }
                is_new && !is_global
            });
            if !has_options || !entries.is_empty() {
                paragraphs.push(heading + &entries.concat());
            }
        }
        let mut section = format!("\n## {command}\n\n```text\n{}```\n", paragraphs.join("\n"));
        for (first, names) in shared {
            section += &format!("\nAs in {}: {}.\n", link(&first), names.join(", "));
        }
        section
    }
}

#[cfg(unix)]
#[test]
fn the_cli_page_is_current() {
    let mut page = format!(
        "# Command line\n\n\
         List options (`--only`, `--peer`, ...) take comma-separated values and can be repeated, as can `--threshold` and `--where`.\n\
         For other options, the last value wins. Every command has `--color` and `--help`. See also\n\
         [detectors and families](detectors.md), [configuration](configuration.md) and [JSON output](json-output.md).\n\n\
         ```text\n{}```\n",
        peerscope(&["--help"]).out,
    );
    let mut described = Described::default();
    for command in commands() {
        page += &described.section(&command, &peerscope(&[&command, "--help"]).out);
    }
    assert_current("cli.md", &page);
}

#[test]
fn the_detectors_page_is_current() {
    let members = |family: &'static str| DETECTORS.iter().filter(move |detector| detector.family() == family);
    let mut page = format!(
        "# Detectors\n\n\
         A detector checks a trace for one kind of bug. There are {}, in {} families. `--only`, `--skip`, `--deny` and\n\
         `explain` accept a detector, a family, or `raft` for all Raft families.\n\n\
         ```sh\n\
         peerscope explain double-vote    # what it is, why it matters, an example and the fix\n\
         peerscope check traces --only raft --skip raft/liveness\n\
         peerscope check traces --threshold long-lock-hold.waits=20\n\
         ```\n\n\
         Thresholds can also be set in [`peerscope.toml`](configuration.md).\n",
        DETECTORS.len(),
        FAMILIES.len(),
    );
    let families =
        FAMILIES.iter().map(|&(name, subject)| [link(name), subject.into(), members(name).count().to_string()]);
    page += &table(["Family", "Subject", "Detectors"], families);
    for (family, subject) in FAMILIES {
        page += &format!("\n## {family}\n\n{subject}.\n");
        let row = |detector: &Detector| [format!("`{}`", detector.name), detector.summary.into()];
        page += &table(["Detector", "Reports"], members(family).map(row));
        let mut thresholds = members(family).flat_map(|detector| detector.thresholds).peekable();
        if thresholds.peek().is_some() {
            let row = |&Threshold { name, what, default, reason }| {
                [format!("`{name}`"), default.to_string(), what.into(), reason.into()]
            };
            page += &table(["Threshold", "Default", "Meaning", "Reason for the default"], thresholds.map(row));
        }
    }
    assert_current("detectors.md", &page);
}

const TYPES: &[(FieldType, &str, &str)] = &[
    (FieldType::Id, "id", "integer or string"),
    (FieldType::Ids, "ids", "array of ids"),
    (FieldType::IdSets, "id sets", "array of arrays of ids"),
    (FieldType::Text, "string", "string"),
    (FieldType::Flag, "bool", "`true` or `false`"),
    (FieldType::Signed, "int", "integer"),
    (FieldType::Count, "count", "non-negative integer"),
    (FieldType::Term, "term", "non-negative integer: a Raft term"),
    (FieldType::Index, "index", "non-negative integer: a Raft log index"),
    (FieldType::Nanos, "duration", "non-negative integer: nanoseconds"),
    (FieldType::Entries, "entries", "array of objects with `term` and `digest`"),
    (FieldType::Map, "map", "object"),
    (FieldType::Any, "any", "any value"),
];

fn type_name(ty: FieldType) -> &'static str {
    TYPES.iter().find(|row| row.0 == ty).expect("a row in TYPES").1
}

fn meaning(field: Common) -> &'static str {
    match field {
        Common::Sim => "Simulated time",
        Common::Restored => "The event reports state restored from disk after a restart",
        Common::Src => "Source location, as `file:line`",
        Common::Level => "`error`, `warn`, `info`, `debug` or `trace`",
        Common::Topic => "Topic for filtering; defaults to the kind's name up to its dot",
    }
}

#[test]
fn the_events_page_is_current() {
    let mut page = String::from(
        "# Events\n\n\
         This page lists every event kind and its fields. A field that is missing, null or of another type is treated as\n\
         unknown. [Trace format](trace-format.md) describes the encoding and the fields `ts`, `kind`, `peer`, `task`, `term`,\n\
         `inc`, `test` and `cluster`.\n\n## Field types\n",
    );
    page += &table(["Type", "JSON value"], TYPES.iter().map(|row| [row.1, row.2].map(str::to_owned)));
    page += "\n## Fields of any event\n";
    let common = Common::ALL
        .iter()
        .map(|(common, field)| [format!("`{}`", field.name), type_name(field.ty).into(), meaning(*common).into()]);
    page += &table(["Field", "Type", "Meaning"], common);
    page += "\n## Event kinds\n";
    let row = |kind: &Kind| {
        let fields: Vec<_> =
            kind.fields().iter().map(|field| format!("`{}`: {}", field.name, type_name(field.ty))).collect();
        [format!("`{}`", kind.name()), fields.join(", "), kind.doc().into()]
    };
    page += &table(["Kind", "Fields", "Meaning"], Kind::ALL.iter().map(row));
    assert_current("events.md", &page);
}

#[test]
fn the_tables_page_is_current() {
    let columns = |columns: &[Column]| {
        let row = |it: &Column| [format!("`{}`", it.name), format!("{:?}", it.ty).to_lowercase(), it.doc.into()];
        table(["Column", "Type", "Meaning"], columns.iter().map(row))
    };
    let links: Vec<_> = tables::all().iter().map(|table| link(table.name)).collect();
    let mut page = format!(
        "# Tables\n\n\
         [`peerscope export`](../guide/scripting.md#command-line), the Python package and `peerscope_analyzer::tables` provide these tables:\n\
         {}.\n\n\
         Rows are ordered by `event`, and findings and stories as in the report. A value that was not recorded is null. Select columns by\n\
         name, because new ones may be added.\n\n\
         | Type | Value |\n| --- | --- |\n\
         | int | 64-bit signed integer; a larger recorded value becomes the maximum |\n\
         | nanos | An int: nanoseconds of real time. Between machines, it is only as accurate as their clock alignment |\n\
         | event | An int: an event's number within its run. Join it to `events.event` |\n\
         | text | String. Ids are text even if they look like numbers |\n\
         | json | JSON text; a nested value in JSON Lines |\n\
         | bool | `true` or `false` |\n\n\
         ## Common columns\n\n\
         Every table starts with these columns. With [many runs](../guide/scripting.md#many-runs), `run` (text) precedes them.\n{}",
        links.join(", "),
        columns(tables::common_columns()),
    );
    for table in tables::all() {
        let own = &table.columns[tables::common_columns().len()..];
        page += &format!("\n## {}\n\n{}\n{}", table.name, table.doc, columns(own));
    }
    assert_current("tables.md", &page);
}
