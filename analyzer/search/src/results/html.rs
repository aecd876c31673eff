//! Lists the causes of a search for the viewer, and for the HTML report.

use std::io::{self, Write};

use super::search::{Summary, grouping};
use super::{Results, text};
use crate::html::search::{self, Section};
use crate::report::search::{Entry, Index};
use crate::schedules;

pub fn index(summary: &Summary) -> Index {
    Index::new(text::search::total(summary), sections(summary).into_iter().map(|section| section.entry).collect())
}

pub(super) fn write(summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    let report = text::plain(Results::Search(summary));
    search::write(out, &sections(summary), &report, &schedules::trace_of)
}

fn sections(summary: &Summary) -> Vec<Section<'_>> {
    let mut sections = Vec::new();
    for bug in grouping::of(summary) {
        let (test, found) = bug.first();
        let verdict = &found.run.verdict;
        let finding = verdict.failure.as_ref().and_then(|(cause, _)| found.results.finding(cause));
        let mut entry = Entry::new(
            super::search::headline::headline(test, &found.run),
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
