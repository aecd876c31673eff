//! Lists the causes of a search for the viewer, and for the HTML report.

use std::io::{self, Write};

use peerscope_report::html::search::{self, Section};
use peerscope_report::report::search::{Entry, Index};

use super::search::headline::headline;
use super::search::{Summary, grouping};
use super::{Results, text};
use crate::schedules;

/// Returns the list of the bugs of a search that the viewer opens.
pub fn index(summary: &Summary) -> Index {
    let total = text::search::total(summary);
    let entries = sections(summary).into_iter().map(|section| section.entry);
    Index::new(total, entries.collect())
}

/// Writes a page with a section for each bug, and with the text report.
pub(super) fn write(summary: &Summary, out: &mut dyn Write) -> io::Result<()> {
    let report = text::plain(Results::Search(summary));
    search::write(out, &sections(summary), &report, &schedules::trace_of)
}

/// Returns a section for each bug, which shows its clearest failure.
fn sections(summary: &Summary) -> Vec<Section<'_>> {
    let mut sections = Vec::new();
    for bug in grouping::of(summary).entries {
        let (test, found) = bug.first();
        let verdict = &found.run.verdict;
        let finding = found.finding();
        let mut entry = Entry::new(
            headline(test, &found.run),
            bug.tests().iter().map(|test| test.id.to_string()).collect(),
            found.run.folder.clone(),
            finding.map(|(report, index)| report.findings[index].id.clone()),
        );
        entry.number = Some(bug.number);
        entry.group = bug.group().map(|group| group.heading().into());
        let replay = verdict.replay.as_ref().map(|replay| &*replay.command);
        sections.push(Section { entry, finding, cause: verdict.deciding.as_ref(), replay });
    }
    sections
}
