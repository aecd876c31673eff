//! Renders the report of a check as one self-contained HTML page, without scripts or external resources.
//!
//! Unlike the other formats, the page needs the trace itself. [`Page::add_run`] renders the figures of a run while its
//! trace is in memory, and [`Page::write`] places them in the report of all runs. Every section has a size limit and
//! states what it omits.

mod answers;
mod bands;
mod finding;
mod log;
mod markup;
mod proof;
pub mod search;
mod state;
mod summary;
mod timeline;
mod twin;
mod values;
pub mod view;

use std::collections::BTreeMap;
use std::io::{self, Write};

use peerscope_detect::facts::Facts;
use peerscope_detect::finding::Severity;
use peerscope_trace::model::Event;

use self::markup::Markup;
use crate::report::provenance::Provenance;
use crate::report::twin::{Cause, Flaky};
use crate::report::{self, Invocation, Report};
use crate::words::answers::Answers;
use crate::words::story::Stories;

const STYLE: &str = include_str!("html/page.css");
/// The policy allows only this style sheet, and pictures that are part of the page. After editing it, update the hash:
/// `openssl dgst -sha256 -binary analyzer/report/src/html/page.css | base64`
const STYLE_HASH: &str = "Qu+5dwDcK744dNrlJUokCTQZvTyw1Gu3B59mQQzrEcU=";

// With the style sheet and five lists, these limits keep a page below 2 MB.
const FINDINGS_BYTES: usize = 1_300_000;
/// The part of [`FINDINGS_BYTES`] for diagrams, cluster states and logs.
const EVIDENCE_BYTES: usize = 900_000;
const TESTS_BYTES: usize = 450_000;
/// The part of [`TESTS_BYTES`] for timelines.
const TIMELINES_BYTES: usize = 350_000;
const LIST_BYTES: usize = 35_000;

/// An HTML report under construction.
#[derive(Default)]
pub struct Page {
    /// The number of findings in the runs added so far.
    findings: usize,
    /// Ranked by the severity of the whole bug, then root causes first.
    evidence: Figures<(Severity, bool), EVIDENCE_BYTES>,
    tests: Vec<summary::Test>,
    timelines: Figures<bool, TIMELINES_BYTES>,
    provenance: Provenance,
    /// A flaky failure's cause, and the section with its twin.
    flaky: Option<(Cause, Markup)>,
    view: Markup,
}

impl Page {
    /// Adds the figures for `report`, which must be the result of checking `facts`.
    pub fn add_run(&mut self, facts: &Facts<'_>, report: &Report, invocation: &Invocation) {
        let run = Run::new(facts, report);
        let cause = self.flaky.as_ref().map(|(cause, _)| cause);
        let groups = invocation.groups(report);
        for bug in groups.chunk_by(|_, next| next.depth > 0) {
            let worst = bug.iter().map(|group| invocation.severity(report, group)).min().unwrap_or(Severity::Info);
            for group in bug {
                self.evidence.offer((worst, group.depth > 0), self.findings + group.shown, |out| {
                    finding::evidence(out, &run, group.shown, cause);
                });
            }
        }
        for (test, scope) in summary::tests(&run, &invocation.options) {
            self.timelines.offer(!test.has_failed(), self.tests.len(), |out| timeline::write(out, &run, &scope));
            self.tests.push(test);
        }
        self.findings += report.findings.len();
    }

    /// Adds the provenance of a failure's values, in place of any other.
    pub fn add_story(&mut self, provenance: Provenance) {
        self.provenance = provenance;
    }

    /// Adds the cause of a flaky failure, and the `failing` run beside its passing twin.
    pub fn add_flaky(&mut self, flaky: &Flaky, failing: &Facts<'_>) {
        self.flaky = Some((flaky.cause.clone(), Markup::build(|out| twin::write(out, flaky, failing))));
    }

    /// Adds what the viewer shows, in place of any other view.
    pub fn add_view(&mut self, view: &view::View) {
        self.view = Markup::build(|out| view::write(out, view));
    }

    /// Writes the page. `report` is that of the only run, or those of all runs [appended](Report::append) in the order
    /// added.
    ///
    /// # Errors
    /// If writing to `out` fails.
    pub fn write(&self, report: &Report, out: &mut dyn Write, invocation: &Invocation) -> io::Result<()> {
        let groups = invocation.groups(report);
        let headline =
            self.flaky.as_ref().map_or_else(|| report::text::headline(report, &groups), |it| it.0.headline());
        let mut findings = Markup::default();
        let written = findings.bounded(&groups, FINDINGS_BYTES, "finding", |out, group| {
            finding::write(out, report, group, invocation, self.evidence.get(group.shown));
        });
        let body = Markup::build(|out| {
            summary::header(out, report, invocation, &headline, &self.tests);
            out.nest("main", |out| {
                out.append(&self.view);
                finding::index(out, report, &groups[..written]);
                out.append(&findings);
                self.flaky.iter().for_each(|(_, section)| out.append(section));
                values::write(out, &self.provenance);
                summary::write_tests(out, self, report.traces.len() > 1);
                summary::coverage(out, report);
            });
        });
        write_document(out, &headline, &body)
    }
}

fn write_document(out: &mut dyn Write, headline: &str, body: &Markup) -> io::Result<()> {
    let title = Markup::build(|out| out.leaf("title", format_args!("Peerscope: {headline}")));
    let title = title.as_str();
    let body = body.as_str();
    writeln!(
        out,
        r#"<!DOCTYPE html>
<html lang="en"><head><meta charset="utf-8"/>
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'sha256-{STYLE_HASH}'; img-src data:; base-uri 'none'; form-action 'none'"/>
<meta name="viewport" content="width=device-width, initial-scale=1"/>
{title}<style>{STYLE}</style></head>
<body>{body}</body></html>"#
    )
}

/// A run whose trace is in memory.
struct Run<'a, 't> {
    facts: &'a Facts<'t>,
    report: &'a Report,
    stories: Stories<'a, 't>,
    answers: Answers<'a, 't>,
}

impl<'a, 't> Run<'a, 't> {
    fn new(facts: &'a Facts<'t>, report: &'a Report) -> Self {
        Run { facts, report, stories: Stories::new(facts), answers: Answers::new(facts, report.simulated) }
    }

    fn time(&self, event: Event<'_>) -> String {
        report::log::Options { simulated: self.report.simulated, ..Default::default() }.stamp(event)
    }
}

/// Keeps the figures of lowest rank that fit in `BYTES`, so that a failure in the last run displaces a warning in the
/// first.
struct Figures<R, const BYTES: usize> {
    kept: BTreeMap<(R, usize), Markup>,
    bytes: usize,
    /// The lowest rank that did not fit. Further figures of this rank or higher are not rendered.
    cutoff: Option<R>,
}

impl<R, const BYTES: usize> Default for Figures<R, BYTES> {
    fn default() -> Self {
        Figures { kept: BTreeMap::new(), bytes: 0, cutoff: None }
    }
}

impl<R: Copy + Ord, const BYTES: usize> Figures<R, BYTES> {
    fn offer(&mut self, rank: R, index: usize, render: impl FnOnce(&mut Markup)) {
        if self.cutoff.is_some_and(|cutoff| rank >= cutoff) {
            return;
        }
        let figure = Markup::build(render);
        self.bytes += figure.as_str().len();
        self.kept.insert((rank, index), figure);
        while self.bytes > BYTES
            && let Some(((rank, _), figure)) = self.kept.pop_last()
        {
            self.bytes -= figure.as_str().len();
            self.cutoff = Some(rank);
        }
    }

    fn get(&self, index: usize) -> Option<&Markup> {
        self.kept.iter().find_map(|(key, figure)| (key.1 == index).then_some(figure))
    }
}
