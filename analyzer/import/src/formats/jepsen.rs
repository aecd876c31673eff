//! Imports the histories of client operations that Jepsen and Maelstrom record, for the linearizability check.
//!
//! It reads the EDN maps of `history.edn`, and the columns of `history.txt` and `jepsen.log`.

mod edn;
mod history;
#[cfg(test)]
mod tests;
mod workload;

use std::sync::LazyLock;

use regex::Regex;
use serde_json::json;

use self::history::History;
use crate::format::{Format, Parser};
use crate::output::Output;

pub(crate) const FORMAT: Format = Format {
    name: "jepsen",
    description: "Jepsen or Maelstrom history (EDN)",
    recognizes: |head| INVOKE.is_match(head),
    parser: || Box::<Maps>::default(),
};

pub(crate) const LOG: Format = Format {
    name: "jepsen-log",
    description: "Jepsen log",
    recognizes: |head| head.contains(":invoke") && head.lines().any(|line| ROW.is_match(line)),
    parser: || Box::<Rows>::default(),
};

static INVOKE: LazyLock<Regex> =
    LazyLock::new(|| Regex::new(r":type[ \t\r\n,]+:invoke").expect("the pattern is valid"));
static ROW: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"(?:^ *|jepsen\.[a-z.]+:? (?:- )?)([0-9]+|:nemesis)[ \t]+:(invoke|ok|fail|info)[ \t]+:([^ \t]+)(.*)")
        .expect("the pattern is valid")
});

#[derive(Default)]
struct Maps {
    splitter: edn::Splitter,
    history: History,
}

impl Parser for Maps {
    fn line(&mut self, line: &str, out: &mut Output) {
        self.splitter.line(line, out.line(), |map, start| self.history.push(map, start, out));
    }

    fn finish(&mut self, out: &mut Output) {
        if let Some(line) = self.splitter.unclosed() {
            out.gap(format!("line {line}: unclosed `{{`; only the operations before it are checked"));
        }
        self.history.finish(out);
    }
}

#[derive(Default)]
struct Rows(History);

impl Parser for Rows {
    fn line(&mut self, line: &str, out: &mut Output) {
        let Some((_, [process, kind, name, rest])) = ROW.captures(line).map(|found| found.extract()) else { return };
        // The value of a failed operation may be free text.
        let value =
            edn::parse(rest).or_else(|why| matches!(kind, "fail" | "info").then(|| rest.trim().into()).ok_or(why));
        let map =
            value.map(|value| json!({"process": edn::parse(process).ok(), "type": kind, "f": name, "value": value}));
        self.0.push(map, out.line(), out);
    }

    fn finish(&mut self, out: &mut Output) {
        self.0.finish(out);
    }
}
