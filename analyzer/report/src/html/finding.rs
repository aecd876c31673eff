//! Renders the findings in the HTML report: an index of links, and one section per finding with its title, fix and
//! evidence.

use peerscope_detect::detect::registry;
use peerscope_detect::finding::{Class, Severity, TEST_FAILED};

use super::markup::Markup;
use super::{LIST_BYTES, Run, answers, log, proof, state};
use crate::report::text::finding::{context, location};
use crate::report::text::has_proven_error;
use crate::report::twin::Cause;
use crate::report::{FindingNote, Group, Invocation, Report, counts};
use crate::words::story;

/// How many of a finding's causes are named.
const MAX_CAUSES: usize = 8;

/// Links to the findings, with consequences below their root cause.
pub(super) fn index(out: &mut Markup, report: &Report, groups: &[Group]) {
    if groups.len() < 2 {
        return;
    }
    let mut entries = Vec::new();
    for bug in groups.chunk_by(|_, next| next.depth > 0) {
        let relation = if has_proven_error(report, bug) { "led to" } else { "may have led to" };
        let is_aside = bug[0].is_unrelated && !bug[0].precedes_failure;
        let label = |group: &Group| if group.depth > 0 { Some(relation) } else { is_aside.then_some("also found") };
        entries.extend(bug.iter().map(|group| (&report.findings[group.shown], label(group))));
    }
    out.nest("nav.card", |out| {
        out.bounded(&entries, LIST_BYTES, "link", |out, (finding, relation)| {
            out.element("a", &[("href", &finding.id), ("data-level", &finding.severity.name())], |out| {
                relation.iter().for_each(|relation| out.leaf("span.relation", relation));
                out.leaf("span.badge", finding.severity.name());
                out.nest("span.title", |out| out.prose(&finding.title));
                out.leaf("small", finding.detector);
            });
        });
    });
}

/// The parts of a finding that need the trace.
pub(super) fn evidence(out: &mut Markup, run: &Run<'_, '_>, index: usize, cause: Option<&Cause>) {
    let Some(story) = run.stories.of_finding(run.report, index, cause) else { return };
    let finding = &run.report.findings[index];
    proof::write(out, run, finding, &story);
    if finding.class == Class::Predicted {
        out.leaf(
            "p.caption",
            "The diagram shows the recorded schedule. The bug appears in another order of these steps.",
        );
    }
    answers::write(out, run, finding);
    state::write(out, run, finding, story.lanes.by_peer && !run.facts.trace().peers().is_empty());
    // The log is the only lead for a failed test without a known cause.
    log::write(out, run, &story, finding.detector == TEST_FAILED && finding.caused_by.is_empty());
}

pub(super) fn write(
    out: &mut Markup,
    report: &Report,
    group: &Group,
    invocation: &Invocation,
    evidence: Option<&Markup>,
) {
    let finding = &report.findings[group.shown];
    let selector = if group.depth > 0 { "article.card.consequence" } else { "article.card" };
    out.element(selector, &[("id", &finding.id), ("data-level", &finding.severity.name())], |out| {
        out.nest("p.heading", |out| {
            out.leaf("span.badge", finding.severity.name());
            if invocation.severity(report, group) != finding.severity {
                out.leaf_with("span.badge", &[("data-level", &Severity::Error.name())], "denied");
            }
            out.leaf_with("a", &[("href", &finding.id)], &finding.id);
            out.leaf("span", location(report, group));
        });
        out.nest("h2", |out| out.prose(&finding.title));
        out.nest("p.faint", |out| {
            out.text(context(report, finding));
            if let Some(witness) = finding.responsible().filter(|_| report.traces.len() > 1) {
                out.text(format_args!(", in {}", report.traces[witness.trace].path));
            }
            if let Some(note) = group.missing_link() {
                out.text(format_args!(", {note}"));
            }
            let causes = || group.causes.iter().map(|cause| &report.findings[*cause]);
            let relation = format!(", {} ", crate::report::text::finding::relation(report, group));
            for (index, cause) in causes().take(MAX_CAUSES).enumerate() {
                out.text(if index == 0 { &relation } else { ", " });
                out.leaf_with("a", &[("href", &cause.id)], &cause.id);
            }
            if group.causes.len() > MAX_CAUSES {
                out.text(format_args!(" and {} more", group.causes.len() - MAX_CAUSES));
            }
        });
        // The fix of a cause covers its consequences, unless the cause is only suspected.
        if !finding.fix.is_empty() && group.causes.iter().all(|it| report.findings[*it].severity == Severity::Info) {
            out.nest("p.fix", |out| {
                out.leaf("b", "Fix: ");
                out.prose(&finding.fix);
            });
        }
        if let Some(counted) = finding.counts() {
            out.details(counts::heading(counted), true, |out| {
                out.nest("ul", |out| counts::rows(counted).iter().for_each(|row| out.leaf("li", row)));
            });
        }
        match evidence {
            Some(evidence) => {
                out.append(evidence);
                explanation(out, finding);
            }
            None => {
                out.nest("ol", |out| {
                    for (number, witness) in story::witnesses(finding) {
                        out.element("li", &[("value", &number)], |out| proof::describe(out, witness));
                    }
                });
                out.omitted("the diagram, cluster state and log of this finding");
            }
        }
    });
}

fn explanation(out: &mut Markup, finding: &FindingNote) {
    let Some(detector) = registry::find(finding.detector) else { return };
    let explain = &detector.explain;
    out.details(format_args!("About {}", detector.name), false, |out| {
        for line in [explain.what_it_is, explain.why_it_matters, explain.how_to_fix].iter().flat_map(|it| it.lines()) {
            if line.starts_with(' ') { out.leaf("pre", line) } else { out.nest("p.about", |out| out.prose(line)) }
        }
    });
}
