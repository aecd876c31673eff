//! The test picker in the menu bar: every test of the run with its verdict.

use std::collections::BTreeSet;

use eframe::egui::{ComboBox, RichText, TextWrapMode, Ui};
use peerscope_detect::finding::Severity;
use peerscope_report::report::verdicts::{TestResult, Verdict};

use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::data::words::names;
use crate::render::colors::Palette;

/// Longer test names are truncated.
const MAX_NAME: usize = 48;
/// The height of the open list, in points.
const HEIGHT: f32 = 480.0;

pub(super) fn show(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    let (tests, picked) = (loaded.tests(), state.arranged.test);
    let palette = Palette::of(ui.visuals());
    let text = |test: Option<&TestResult>| match test {
        Some(test) => entry(loaded, test, palette),
        None => RichText::new(format!("All {} tests", tests.len())),
    };
    let current = text(tests.iter().find(|test| Some(test.id) == picked));
    let picker = ComboBox::from_id_salt("test").selected_text(current).truncate().height(HEIGHT).show_ui(ui, |ui| {
        ui.style_mut().wrap_mode = Some(TextWrapMode::Extend);
        for test in std::iter::once(None).chain(tests.iter().map(Some)) {
            let id = test.map(|test| test.id);
            if ui.selectable_label(id == picked, text(test)).clicked() {
                commands.push(Command::PickTest(id));
            }
        }
    });
    picker.response.on_hover_text("Choose the test to show");
}

/// "TestRejoin: passed, 1 error", in the color of the worse of the two.
fn entry(loaded: &Loaded, test: &TestResult, palette: Palette) -> RichText {
    let verdict = test.recorded.map_or(Verdict::Unknown, |(verdict, _)| verdict);
    let name = names::safe(&loaded.run.trace().tests().name(test.id), MAX_NAME);
    let mut text = format!("{name}: {}", verdict.words().1);
    let mut worst = (verdict == Verdict::Failed).then_some(Severity::Error);
    let findings = loaded.report.as_ref().map_or(&[][..], |report| &report.findings);
    let mut bugs = BTreeSet::new();
    for severity in [Severity::Error, Severity::Warning] {
        let own = test.findings.iter().filter(|finding| findings[**finding].severity == severity);
        let count = own.filter(|finding| bugs.insert(loaded.chains().listed(**finding))).count();
        if count > 0 {
            text = format!("{text}, {}", names::count(count, severity.name()));
            worst.get_or_insert(severity);
        }
    }
    RichText::new(text).color(worst.map_or(palette.text(), |severity| palette.severity(severity)))
}
