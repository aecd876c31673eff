//! Lists the causes of a search for the viewer, and for the HTML report.

use std::io::{self, Write};

use peerscope_search::schedules;

use super::summary::Summary;
use super::{causes, text};
use crate::html::search::{self, Section};
use crate::report::search::{Entry, Index};

pub(super) fn index(summary: &Summary) -> Index {
    Index::new(text::total(summary), sections(summary).into_iter().map(|section| section.entry).collect())
}

pub(super) fn write_html(summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    let mut report = Vec::new();
    text::write(summary, &mut report)?;
    search::write(out, &sections(summary), &String::from_utf8_lossy(&report), &schedules::trace_of)
}

fn sections(summary: &Summary) -> Vec<Section<'_>> {
    let mut sections = Vec::new();
    for bug in causes::of(summary) {
        let (test, found) = bug.first();
        let verdict = &found.run.verdict;
        let finding = verdict.failure.as_ref().and_then(|(cause, _)| found.results.finding(cause));
        let mut entry = Entry::new(
            super::headline::headline(test, &found.run),
            bug.tests().iter().map(|test| test.id.to_string()).collect(),
            found.run.folder.clone(),
            finding.map(|(report, index)| report.findings[index].id.clone()),
        );
        entry.number = Some(bug.number);
        entry.group = bug.group().map(|it| it.heading().into());
        let replay = verdict.replay.as_ref().map(|replay| &*replay.command);
        sections.push(Section { entry, finding, cause: verdict.deciding.as_ref(), replay });
    }
    sections
}
