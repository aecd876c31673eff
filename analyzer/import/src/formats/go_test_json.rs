//! Imports the event stream of `go test -json`.
//!
//! Its records give the start and the verdict of each test. The test output inside them is passed on to the parsers for
//! logs, goroutine dumps and race reports.

use std::collections::{BTreeMap, HashMap};

use serde_json::json;

use crate::format::{Format, LineParser, Parser};
use crate::go::Reports;
use crate::go::assertions::{self, Assertions};
use crate::go::test_output::{self, Line, Record};
use crate::output::Output;
use crate::prefix;
use crate::print::PrintLog;
use crate::print::doubts::ParallelTests;
use crate::reader::MAX_LINE;
use crate::text::strip_escapes;
use crate::time::Stamp;

pub(crate) const TEST_JSON: Format = Format {
    name: "go-test-json",
    description: "go test -json",
    recognizes: |head| head.lines().any(|line| line.contains("\"Action\"") && record(prefix::strip(line)).is_some()),
    parser: || {
        Box::new(TestJson { packages: BTreeMap::new(), runs: HashMap::new(), log: PrintLog::embedded(), exit: None })
    },
};

fn record(line: &str) -> Option<Record> {
    Record::parse(line).filter(Record::has_subject)
}

struct TestJson {
    /// Packages run in parallel, so their records are interleaved.
    packages: BTreeMap<String, Package>,
    /// How often each test name has started.
    runs: HashMap<String, u64>,
    log: PrintLog,
    /// The worst status of the packages that have ended.
    exit: Option<u8>,
}

#[derive(Default)]
struct Package {
    running: BTreeMap<String, Test>,
    parallel: ParallelTests,
    reports: Reports,
    assertions: Assertions,
    /// The test that printed the latest line.
    printing: String,
    /// Long lines are split over several records.
    partial: String,
    /// Go marks the output of `t.Error` and `t.Fatal` since 1.27.
    is_error: bool,
    has_failed_test: bool,
}

#[derive(Default)]
struct Test {
    id: String,
    /// The location and text of its first message that is known to be a failure, or else of its last one.
    message: Option<(String, String)>,
    is_message_final: bool,
    has_failed_subtest: bool,
}

impl Parser for TestJson {
    fn line(&mut self, line: &str, out: &mut Output) {
        let bare = prefix::strip(line);
        let Some(record) = record(bare) else {
            if bare.starts_with('{') {
                return out.skip("not a complete `go test -json` record");
            } else if test_output::resembles_build_failure(bare) {
                out.event(json!({"kind": "test.end", "verdict": "fail", "why": bare}));
            }
            self.log.test = None;
            return self.log.line(prefix::Line::new(line), out);
        };
        let text = |key: &str| record.text(key);
        if let Some((stamp, _)) = Stamp::parse(text("Time")) {
            // The records of packages that run in parallel are printed one package after the other.
            out.begin_line(text("Package"), Some(stamp), true);
        }
        let (name, package) = (text("Test"), self.packages.entry(text("Package").into()).or_default());
        match text("Action") {
            "run" => {
                let run = *self.runs.entry(name.into()).and_modify(|run| *run += 1).or_insert(1);
                let id = if run == 1 { name.into() } else { format!("{name}#{run}") };
                out.event(json!({"kind": "test.begin", "test": id, "name": name}));
                package.running.insert(name.into(), Test { id, ..Test::default() });
            }
            "cont" => package.parallel.resume(name),
            "output" | "build-output" => {
                package.is_error = text("OutputType") == "error";
                for part in text("Output").split_inclusive('\n') {
                    package.partial += part;
                    if part.ends_with('\n') || package.partial.len() > MAX_LINE {
                        package.flush(name, &mut self.log, out);
                    }
                }
            }
            action @ ("pass" | "fail" | "skip" | "bench") => {
                package.finish_output(name, &mut self.log, out);
                if !name.is_empty() {
                    return package.end_test(name, action, out);
                }
                let why = match text("FailedBuild") {
                    "" => out.interruption.clone().unwrap_or_else(|| format!("package {} failed", text("Package"))),
                    build => format!("{build} does not build"),
                };
                std::mem::take(package).end((action == "fail").then_some(&why), out);
                self.packages.remove(text("Package"));
                self.exit = self.exit.max(Some((action == "fail").into()));
            }
            _ => {}
        }
    }

    fn finish(&mut self, out: &mut Output) {
        for package in self.packages.values_mut() {
            package.finish_output("", &mut self.log, out);
            std::mem::take(package).end_unfinished(out);
        }
        self.log.finish(out);
        // Build output belongs to no package.
        out.exit = self.exit.filter(|_| self.packages.keys().all(String::is_empty));
    }
}

impl Package {
    fn flush(&mut self, name: &str, log: &mut PrintLog, out: &mut Output) {
        if name != self.printing {
            self.finish_assertion(log, out);
            name.clone_into(&mut self.printing);
        }
        let (line, mut assertions) = (std::mem::take(&mut self.partial), std::mem::take(&mut self.assertions));
        assertions.line(prefix::Line::new(&strip_escapes(line.trim_end())), |line| self.line(line, log, out));
        self.assertions = assertions;
    }

    fn finish_assertion(&mut self, log: &mut PrintLog, out: &mut Output) {
        std::mem::take(&mut self.assertions).finish(|line| self.line(line, log, out));
    }

    fn finish_output(&mut self, name: &str, log: &mut PrintLog, out: &mut Output) {
        self.flush(name, log, out);
        self.finish_assertion(log, out);
        self.reports.finish(out);
    }

    fn line(&mut self, whole: prefix::Line<'_>, log: &mut PrintLog, out: &mut Output) {
        let line = whole.raw;
        let test = self.running.get_mut(&self.printing);
        log.test = test.as_ref().map(|test| test.id.clone());
        log.has_parallel_tests = self.parallel.overlap();
        self.reports.test.clone_from(&log.test);
        if line.is_empty() || self.reports.line(whole, out) {
            return;
        }
        if let Some(test) = test.filter(|test| !test.is_message_final)
            && let Some((src, message)) = assertions::message(line).filter(|(_, message)| !message.is_empty())
        {
            test.is_message_final = self.is_error || assertions::reads_as_failure(message);
            test.message = Some((src.into(), message.into()));
        }
        // Other records say the same as these lines.
        let is_repeated = matches!(Line::parse(line.trim_start()), Line::Progress | Line::Test(..));
        if !is_repeated {
            log.line(whole, out);
        }
    }

    fn end_test(&mut self, name: &str, action: &str, out: &mut Output) {
        let failed = action == "fail";
        let test = self.running.remove(name).unwrap_or_else(|| Test { id: name.into(), ..Test::default() });
        self.parallel.end(name);
        self.has_failed_test |= failed;
        if let Some(parent) = name.rsplit_once('/').and_then(|(parent, _)| self.running.get_mut(parent)) {
            parent.has_failed_subtest |= failed;
        }
        let (src, why) = test.message.filter(|_| failed).unzip();
        let is_reported = failed && why.is_none() && (self.reports.dumps.has_failed || test.has_failed_subtest);
        if !is_reported {
            let verdict = if action == "bench" { "pass" } else { action };
            out.event(
                json!({"kind": "test.end", "test": test.id, "name": name, "verdict": verdict, "why": why, "src": src}),
            );
        }
    }

    /// Reports a failure of the package that no test or dump accounts for.
    fn end(self, failure: Option<&str>, out: &mut Output) {
        if failure.is_some() && self.running.is_empty() && !self.has_failed_test && !self.reports.dumps.has_failed {
            out.event(json!({"kind": "test.end", "verdict": "fail", "why": failure}));
        } else if failure.is_some() {
            self.end_unfinished(out);
        }
    }

    fn end_unfinished(self, out: &mut Output) {
        for (name, test) in self.running.iter().filter(|_| !self.reports.dumps.has_failed) {
            let why = out.interruption.as_deref().unwrap_or("the output ends before the test does");
            out.event(json!({"kind": "test.end", "test": test.id, "name": name, "verdict": "fail", "why": why}));
        }
    }
}
