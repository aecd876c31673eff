//! The verdict in the top bar: the result of the tests and of the check. A click on it opens the summary of the run.

use eframe::egui::{Button, Popup, PopupCloseBehavior, RichText, ScrollArea, Ui, vec2};
use peerscope_detect::finding::Severity;
use peerscope_report::report::Report;
use peerscope_report::report::verdicts::Verdict;

use super::summary;
use crate::control::command::Command;
use crate::control::state::{Loaded, Told};
use crate::data::words::names;
use crate::render::colors::Palette;

/// The width of the summary, and the part of the window's height that it leaves, in points.
const WIDTH: f32 = 440.0;
const FREE_HEIGHT: f32 = 80.0;

pub(super) fn show(ui: &mut Ui, loaded: &Loaded, commands: &mut Vec<Command>) {
    let palette = Palette::of(ui.visuals());
    let text = match &loaded.report {
        Some(report) => {
            Vec::from_iter(of_tests(loaded).into_iter().chain([of_check(report, loaded.told())])).join(", ")
        }
        None => loaded.unjudged().to_owned(),
    };
    let failure = (!loaded.failed().is_empty()).then_some(Severity::Error);
    let worst = failure.or_else(|| loaded.report.as_ref()?.worst());
    let (color, fill) = match worst {
        Some(severity) => (palette.severity(severity), palette.severity_background(severity)),
        None => (palette.text(), palette.raised()),
    };
    ui.spacing_mut().button_padding = vec2(10.0, 2.0);
    let pill = Button::new(RichText::new(format!("{text} ▾")).size(12.5).color(color)).fill(fill).corner_radius(11);
    let pill = ui.add(pill.truncate()).on_hover_text("Show what was checked, and the coverage gaps");
    Popup::menu(&pill).close_behavior(PopupCloseBehavior::CloseOnClickOutside).show(|ui| {
        ui.set_width(WIDTH);
        let height = ui.ctx().content_rect().height() - FREE_HEIGHT;
        let area = ScrollArea::vertical().min_scrolled_height(height).max_height(height);
        area.show(ui, |ui| summary::show(ui, loaded, commands));
    });
}

/// "passed", or "2 of 5 tests failed". `None` if the run has no test.
fn of_tests(loaded: &Loaded) -> Option<String> {
    let verdicts = loaded.tests().iter().map(|test| test.recorded.map_or(Verdict::Unknown, |(verdict, _)| verdict));
    // A skipped test says nothing about the others.
    let worst = verdicts.clone().filter(|verdict| *verdict != Verdict::Skipped).max();
    let worst = worst.or_else(|| verdicts.clone().next())?;
    let (_, words) = worst.words();
    Some(match (verdicts.filter(|verdict| *verdict == worst).count(), loaded.tests().len()) {
        (_, 1) => words.to_owned(),
        (count, all) if count == all => format!("{all} tests {words}"),
        (count, all) => format!("{count} of {all} tests {words}"),
    })
}

/// Summarizes a report in a few words. They name whatever keeps "no findings" from being the whole truth.
fn of_check(report: &Report, bugs: &[Told]) -> String {
    let count = |number: usize, what: &str| (number > 0).then(|| names::count(number, what));
    let of = |severity: Severity| bugs.iter().filter(|bug| report.findings[bug.finding].severity == severity).count();
    let info = of(Severity::Info);
    let found = [
        count(of(Severity::Error), "error"),
        count(of(Severity::Warning), "warning"),
        (info > 0).then(|| format!("{info} info")),
    ];
    let mut parts = Vec::from_iter(found.into_iter().flatten());
    if parts.is_empty() && report.checked_nothing() {
        return "nothing was checked".into();
    }
    if parts.is_empty() {
        parts.push("no findings".into());
    }
    parts.extend(count(report.not_checked().len(), "coverage gap"));
    if report.gaps.is_empty() && !report.is_complete() {
        parts.push("incomplete trace".into());
    }
    parts.join(", ")
}

#[cfg(test)]
mod tests {
    use peerscope_report::report::{GapNote, ProblemNote, TraceNote};

    use super::*;
    use crate::control::state::tests::loaded;

    #[test]
    fn no_findings_stands_alone_only_with_full_coverage() {
        let mut report = Report::default();
        assert_eq!(of_check(&report, &[]), "no findings");
        let torn = ProblemNote { what: "truncated", detail: String::new() };
        report.traces.push(TraceNote { problems: vec![torn], ..TraceNote::default() });
        assert_eq!(of_check(&report, &[]), "no findings, incomplete trace");
        let gap = GapNote::new("test", peerscope_detect::finding::Gap::everywhere(""));
        report.gaps = ["a", "b", "b"].map(|why| GapNote { why: why.into(), ..gap.clone() }).into();
        assert_eq!(of_check(&report, &[]), "no findings, 2 coverage gaps");
    }

    #[test]
    fn the_worst_result_of_the_tests_is_counted() {
        let of = |verdicts: &[&str]| {
            let test = |(n, verdict)| {
                let begin = format!(r#"{{"ts":{n}1,"test":"t{n}","kind":"test.begin"}}"#);
                format!("{begin}\n{{\"ts\":{n}2,\"test\":\"t{n}\",\"kind\":\"test.end\",\"verdict\":\"{verdict}\"}}\n")
            };
            of_tests(&loaded(&String::from_iter((1..).zip(verdicts).map(test)))).unwrap_or_default()
        };
        assert_eq!(of(&[]), "");
        assert_eq!(of(&["pass"]), "passed");
        assert_eq!(of(&["pass", "pass"]), "2 tests passed");
        assert_eq!(of(&["pass", "skip"]), "1 of 2 tests passed");
        assert_eq!(of(&["fail", "pass", "fail"]), "2 of 3 tests failed");
    }
}
