//! Renders the results of a search as one page: a list of its causes, and the story of each.

use std::io::{self, Write};

use peerscope_detect::facts::Facts;
use peerscope_trace::model::Trace;

use super::markup::Markup;
use super::{FINDINGS_BYTES, LIST_BYTES, Run, TESTS_BYTES, bands, finding, write_document};
use crate::report::Report;
use crate::report::search::Entry;
use crate::report::twin::Cause;
use crate::words::names::enumerate;

/// One cause, with what its section needs.
pub struct Section<'a> {
    /// The cause as the index lists it.
    pub entry: Entry,
    /// The report of its run, and the position of its finding there.
    pub finding: Option<(&'a Report, usize)>,
    /// The deciding choice, if it is known.
    pub cause: Option<&'a Cause>,
    /// The command that replays the failure.
    pub replay: Option<&'a str>,
}

/// Writes the page. `text` is the text report, whose last line has the totals. `read` loads one trace at a time.
pub fn write(
    out: &mut dyn Write,
    sections: &[Section<'_>],
    text: &str,
    read: &dyn Fn(&Report) -> Option<Trace>,
) -> io::Result<()> {
    let total = text.lines().last().unwrap_or_default();
    let sections =
        Vec::from_iter(sections.iter().zip(1..).map(|(section, number)| (section, format!("cause-{number}"))));
    let mut articles = Markup::default();
    let written = articles.bounded(&sections, FINDINGS_BYTES, "cause", |out, (section, id)| {
        out.element("article.card", &[("id", id), ("data-level", &"error")], |out| section.write(out, read));
    });
    let body = Markup::build(|out| {
        bands::definitions(out);
        out.nest("header", |out| out.leaf("h1", total));
        out.nest("main", |out| {
            if written > 1 {
                out.nest("nav.card", |out| _ = out.bounded(&sections[..written], LIST_BYTES, "link", link));
            }
            out.append(&articles);
            out.details("The whole report", sections.is_empty(), |out| {
                let lines = Vec::from_iter(text.lines());
                out.bounded(&lines, TESTS_BYTES, "line", |out, line| out.leaf("pre", format_args!("{line} ")));
            });
        });
    });
    write_document(out, total, &body)
}

fn link(out: &mut Markup, (section, id): &(&Section<'_>, String)) {
    out.element("a", &[("href", id)], |out| {
        out.nest("span.title", |out| section.write_headline(out));
        out.leaf("small", enumerate(&section.entry.tests, 1));
    });
}

impl Section<'_> {
    fn write_headline(&self, out: &mut Markup) {
        self.entry.number.iter().for_each(|number| out.text(format_args!("{number}. ")));
        out.prose(&self.entry.headline);
    }

    fn write(&self, out: &mut Markup, read: &dyn Fn(&Report) -> Option<Trace>) {
        out.nest("h2", |out| self.write_headline(out));
        out.leaf("p.faint", enumerate(&self.entry.tests, 10));
        let note = self.finding.map(|(report, index)| &report.findings[index]);
        note.iter().for_each(|note| out.nest("p", |out| out.prose(&note.title)));
        let fixes = self.cause.map(|cause| &*cause.remedy).into_iter().chain(note.map(|note| &*note.fix));
        if let Some(fix) = fixes.into_iter().find(|fix| !fix.is_empty()) {
            out.nest("p.fix", |out| {
                out.leaf("b", "Fix: ");
                out.prose(fix);
            });
        }
        match self.finding.and_then(|(report, index)| Some((report, index, read(report)?))) {
            Some((report, index, trace)) => {
                let facts = Facts::new(&trace, &[]);
                finding::evidence(out, &Run::new(&facts, report), index, self.cause);
            }
            None => out.leaf("p.omitted", "This failure has no diagram. Its output is in the whole report below."),
        }
        self.replay.iter().for_each(|command| out.details("Replay", false, |out| out.leaf("pre", command)));
    }
}
