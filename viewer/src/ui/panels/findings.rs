//! The findings panel, which lists the bugs that the detectors reported.
//!
//! By default, each root cause is followed by its consequences. The user can instead group findings by detector,
//! severity, test phase or peer. Below the list are the coverage gaps (what could not be checked) and the detectors
//! that found nothing.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, PoisonError};

use eframe::egui::text::LayoutJob;
use eframe::egui::{
    Align, Button, CollapsingHeader, ComboBox, FontId, Id, Layout, Rect, RichText, ScrollArea, TextFormat, Ui,
    UiBuilder, vec2,
};
use peerscope_detect::finding::Severity;
use peerscope_report::report::escape::{clip, escape};
use peerscope_report::report::{FindingNote, GapNote, Group, Report};

use super::rows::Heights;
use super::{details, focus, prose};
use crate::control::command::Command;
use crate::control::state::{FindingGroup, Grouping, Line, Loaded, State, Told, lines};
use crate::data::words::{self, names};
use crate::render::colors::Palette;
use crate::ui::right_click::{self, Target};

/// The maximum title length. Titles contain names from the trace, which can be arbitrarily long.
const MAX_TITLE: usize = 400;
/// The maximum number of listed coverage gaps. A malformed trace can have thousands.
const MAX_ROWS: usize = 1_000;
/// The maximum number of lines for one gap, so that a gap that names many peers does not fill the panel.
const GAP_ROWS: usize = 4;
/// The indent of a consequence relative to its cause, in points.
const INDENT: f32 = 14.0;
/// Deeper chains do not move further to the right.
const MAX_DEPTH: usize = 6;
/// After a list of up to this many lines, the details are still in view.
const SHORT_LIST: usize = 4;

/// The lines of the list and their heights, cached between frames.
#[derive(Default)]
struct Kept {
    /// What the lines were made from.
    from: (u64, Grouping, Arc<BTreeSet<String>>),
    lines: Vec<Line>,
    heights: Heights,
    /// The finding that was selected in the last frame. The list scrolls to a selection only when it changes.
    selected: Option<usize>,
}

/// Shows the findings panel.
pub fn show(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    ScrollArea::vertical().id_salt("findings").auto_shrink(false).animated(false).show(ui, |ui| {
        contents(ui, state, loaded, false, commands);
        focus::follow(ui);
    });
}

/// The same inside a scroll area, and optionally with the details of the selection.
pub(crate) fn contents(
    ui: &mut Ui,
    state: &State,
    loaded: &Loaded,
    mut with_details: bool,
    commands: &mut Vec<Command>,
) {
    if loaded.told().len() > 1 {
        ui.horizontal(|ui| {
            ui.weak(names::count(loaded.told().len(), "finding"));
            ui.with_layout(Layout::right_to_left(Align::Center), |ui| chooser(ui, state, commands));
        });
    }
    match &loaded.report {
        Some(report) if report.findings.is_empty() => _ = ui.label("No findings."),
        Some(_) => list(ui, state, loaded, &mut with_details, commands),
        None => _ = ui.label(loaded.unjudged()),
    }
    if loaded.is_outline() && !loaded.is_given_up() {
        ui.weak("Findings appear once the trace has loaded.");
    }
    if with_details {
        details::below_findings(ui, state, loaded, commands);
    }
    if let Some(report) = &loaded.report {
        gaps(ui, report);
        others(ui, report);
    }
}

/// Estimates the height that the panel needs at this `width`, in points. Only the first 12 findings are counted.
pub fn height(loaded: &Loaded, width: f32) -> f32 {
    let bugs = loaded.told().iter().take(12).map(|told| guess(loaded, Line::Finding(*told), width));
    let has_gaps = loaded.report.as_ref().is_some_and(|report| !report.gaps.is_empty());
    (bugs.sum::<f32>() + 40.0).max(120.0) + if has_gaps { 90.0 } else { 0.0 }
}

/// Shows the drop-down list that selects the grouping.
fn chooser(ui: &mut Ui, state: &State, commands: &mut Vec<Command>) {
    let now = state.settings.grouping;
    let text = |by: Grouping| RichText::new(by.name()).size(12.0);
    let chooser = ComboBox::from_id_salt("grouping").selected_text(text(now)).width(96.0);
    let chooser = chooser.show_ui(ui, |ui| {
        for by in Grouping::ALL {
            if ui.selectable_label(by == now, text(by)).clicked() {
                commands.push(Command::GroupFindings(by));
            }
        }
    });
    chooser.response.on_hover_text("Change how findings are grouped (B)");
}

/// A long list has the details inside it, below the selected finding. It then clears `with_details`.
fn list(ui: &mut Ui, state: &State, loaded: &Loaded, with_details: &mut bool, commands: &mut Vec<Command>) {
    let id = Id::unique("list of findings");
    let kept = ui.data_mut(|data| Arc::clone(data.get_temp_mut_or_default::<Arc<Mutex<Kept>>>(id)));
    let mut kept = kept.lock().unwrap_or_else(PoisonError::into_inner);
    let from = (loaded.scene.version(), state.settings.grouping, Arc::clone(&state.folded_findings));
    let groups = loaded.finding_groups(from.1);
    if kept.from != from {
        let lines = lines(groups, &from.2);
        // A reloaded live run usually has the same lines. Keep their heights, so that nothing moves.
        let heights = if kept.lines == lines { std::mem::take(&mut kept.heights) } else { Heights::default() };
        *kept = Kept { from, lines, heights, selected: kept.selected };
    }
    let Kept { lines, heights, selected, .. } = &mut *kept;
    let listed = state.finding.map(|finding| loaded.chains().listed(finding));
    let is_selected = |line: &Line| matches!(line, Line::Finding(told) if Some(told.finding) == listed);
    let is_new = std::mem::replace(selected, state.finding) != state.finding;
    let wanted = is_new.then(|| lines.iter().position(is_selected)).flatten();
    let has_details = lines.len() > SHORT_LIST && lines.iter().any(is_selected) && std::mem::take(with_details);
    let guess = |number: usize, width: f32| guess(loaded, lines[number], width);
    heights.show(ui, lines.len(), guess, wanted, |ui, number| match lines[number] {
        Line::Heading(place) => heading(ui, state, &groups[place], commands),
        Line::Finding(told) => {
            let is_followed = matches!(lines.get(number + 1), Some(Line::Finding(next)) if next.depth > told.depth);
            row(ui, state, loaded, told, is_followed, commands);
            if has_details && is_selected(&lines[number]) {
                details::below_findings(ui, state, loaded, commands);
            }
        }
    });
}

/// Estimates a line's height, in points, from the length of its title.
fn guess(loaded: &Loaded, line: Line, width: f32) -> f32 {
    const LETTER: f32 = 6.3;
    const LINE: f32 = 16.0;
    let Line::Finding(told) = line else { return 26.0 };
    let title =
        loaded.report.as_ref().and_then(|report| report.findings.get(told.finding)).map_or(0, |it| it.title.len());
    let room = (width - INDENT * told.depth.min(MAX_DEPTH) as f32 - 16.0).max(60.0);
    44.0 + LINE * (title.min(MAX_TITLE) as f32 * LETTER / room).ceil()
}

/// Shows a group's heading and size. A click collapses or expands the group.
fn heading(ui: &mut Ui, state: &State, group: &FindingGroup, commands: &mut Vec<Command>) {
    let palette = Palette::of(ui.visuals());
    let is_folded = state.folded_findings.contains(&group.title);
    let mut job = LayoutJob::default();
    let mut put = |text: &str, color| job.append(text, 0.0, TextFormat::simple(FontId::proportional(12.5), color));
    put(if is_folded { "▸ " } else { "▾ " }, palette.text_weak());
    put(&format!("{} ", icon(group.worst)), palette.severity(group.worst));
    put(&names::safe(&group.title, 80), palette.text_strong());
    put(&format!("  {}", names::grouped(group.members.len())), palette.text_weak());
    ui.add_space(3.0);
    let layout = Layout::top_down_justified(Align::LEFT);
    let heading = ui.with_layout(layout, |ui| ui.add(Button::new(job).truncate().fill(palette.raised()))).inner;
    if heading.clicked() {
        commands.push(Command::ToggleFindingGroup(group.title.clone()));
    }
}

fn rest(ui: &mut Ui, all: usize, what: &str) {
    if all > MAX_ROWS {
        ui.weak(format!("and {} more {what}: run `peerscope check` for the full list", all - MAX_ROWS));
    }
}

/// A finding's role in a chain of causes.
#[derive(Clone, Copy)]
enum Chain {
    /// A root cause that has consequences.
    Cause,
    Consequence,
    None,
}

fn row(ui: &mut Ui, state: &State, loaded: &Loaded, told: Told, is_followed: bool, commands: &mut Vec<Command>) {
    let Some(report) = &loaded.report else { return };
    let Told { finding: place, depth } = told;
    let Some(group) = loaded.chains().group(place) else { return };
    let role = match depth {
        0 if is_followed && !group.is_unrelated => Chain::Cause,
        0 => Chain::None,
        _ => Chain::Consequence,
    };
    let finding = &report.findings[place];
    let selected = state.finding.is_some_and(|selected| group.occurrences.binary_search(&selected).is_ok());
    let indent = INDENT * depth.min(MAX_DEPTH) as f32;
    let row = Rect::from_min_size(ui.cursor().min + vec2(indent, 0.0), vec2(ui.available_width() - indent, 0.0));
    let layout = Layout::top_down_justified(Align::LEFT);
    ui.scope_builder(UiBuilder::new().max_rect(row).layout(layout), |ui| {
        let text = text(
            ui,
            finding,
            &facts_of(finding, group, loaded),
            role,
            row.width() - 2.0 * ui.spacing().button_padding.x,
        );
        let button = ui.add(Button::selectable(selected, text).wrap());
        right_click::offer(&button, || Target::Finding(place));
        if button.clicked() {
            commands.push(Command::SelectFinding(place));
        }
    });
    ui.add_space(2.0);
}

/// The icon for a severity. The shapes differ, so that no meaning depends on color alone.
fn icon(severity: Severity) -> &'static str {
    match severity {
        Severity::Error => "⊗",
        Severity::Warning => "▲",
        Severity::Info => "●",
    }
}

/// The text of a finding's row, which is also its label for screen readers.
fn text(ui: &Ui, finding: &FindingNote, summary: &str, role: Chain, width: f32) -> LayoutJob {
    let palette = Palette::of(ui.visuals());
    let mut job = LayoutJob::default();
    job.wrap.max_width = width.max(60.0);
    let mut put = |text: &str, size: f32, color| {
        job.append(text, 0.0, TextFormat { font_id: FontId::proportional(size), color, ..TextFormat::default() });
    };
    match role {
        Chain::Cause => put("root cause: ", 11.0, palette.text_strong()),
        Chain::Consequence => put("which led to ", 11.0, palette.text_weak()),
        Chain::None => {}
    }
    let severity = finding.severity;
    put(&format!("{} {} ", icon(severity), severity.name()), 12.5, palette.severity(severity));
    put(&format!("{}\n", escape(&finding.id)), 11.0, palette.text_weak());
    prose::append(&mut job, ui, &clip(&escape(&finding.title), MAX_TITLE), 13.0, palette.text());
    let facts = TextFormat::simple(FontId::proportional(11.0), palette.text_weak());
    job.append(&format!("\n{summary}"), 0.0, facts);
    job
}

/// Summarizes a finding's time, number of occurrences, peers and term.
fn facts_of(finding: &FindingNote, group: &Group, loaded: &Loaded) -> String {
    let time = words::on_clock_in(loaded.run.trace(), loaded.scene.clock(), finding.ts, finding.sim);
    let mut facts = format!("at {time}");
    if group.count > 1 {
        facts = format!("{} times, shown {facts}", group.count);
    }
    if !group.peers.is_empty() {
        let several = if group.peers.len() > 1 { "peers" } else { "peer" };
        facts.push_str(&format!(" · {several} {}", clip(&escape(&group.peers.join(", ")), 80)));
    }
    if let Some(term) = finding.term {
        facts.push_str(&format!(" · term {term}"));
    }
    if group.is_unrelated {
        facts.push_str(" · no link to the failure was found");
    }
    facts
}

fn gaps(ui: &mut Ui, report: &Report) {
    if report.gaps.is_empty() {
        return;
    }
    ui.add_space(8.0);
    let reasons = report.not_checked();
    let title = RichText::new(format!("Coverage gaps ({})", reasons.len())).strong();
    CollapsingHeader::new(title).id_salt("gaps").show(ui, |ui| {
        for (gap, blind) in reasons.iter().take(MAX_ROWS) {
            let whole = gap_text(gap, blind);
            let mut job = LayoutJob::single_section(
                format!("? {whole}"),
                TextFormat::simple(FontId::proportional(12.0), ui.visuals().text_color()),
            );
            job.wrap.max_width = ui.available_width();
            job.wrap.max_rows = GAP_ROWS;
            ui.label(job).on_hover_text(format!("{whole}\n{}", words::plain(gap.advice)).trim_end());
        }
        rest(ui, reasons.len(), "reasons");
    });
}

/// Formats a gap with its reason first, so that a long list of detectors cannot push the reason out of view.
fn gap_text(gap: &GapNote, blind: &[&str]) -> String {
    words::plain(&clip(&escape(&format!("{} ({})", gap.why, blind.join(", "))), MAX_TITLE))
}

fn others(ui: &mut Ui, report: &Report) {
    ui.add_space(8.0);
    if !report.clean.is_empty() {
        let title = format!("Clean ({})", report.clean.len());
        CollapsingHeader::new(title).id_salt("clean").show(ui, |ui| {
            for detector in &report.clean {
                ui.label(RichText::new(*detector).size(12.0));
            }
        });
    }
    if !report.idle.is_empty() {
        let title = format!("Not applicable ({})", report.idle.len());
        CollapsingHeader::new(title).id_salt("idle").show(ui, |ui| {
            for (detector, missing) in &report.idle {
                ui.label(RichText::new(format!("{detector}: {missing}")).size(12.0));
            }
        });
    }
    if report.suppressed > 0 {
        ui.label(format!("{} suppressed by the program itself", report.suppressed));
    }
}

#[cfg(test)]
mod tests {
    use eframe::egui::Key;
    use egui_kittest::Harness;
    use egui_kittest::kittest::Queryable as _;

    use super::*;
    use crate::control::state::finding;
    use crate::ui::panels::details::tests::{Bench, loaded};

    /// A report with `count` findings from two detectors, each about a different lock.
    fn many(count: usize) -> Report {
        let finding = |number: usize| FindingNote {
            detector: if number.is_multiple_of(2) { "self-deadlock" } else { "lost-update" },
            title: format!("lock {number} {}", "is never released ".repeat(number % 5)),
            ..finding(&format!("defect/{number}"), Severity::Error, &[])
        };
        Report { findings: (0..count).map(finding).collect(), ..Report::default() }
    }

    fn harness(count: usize) -> Harness<'static, Bench> {
        let mut bench = Bench::new(loaded("", false));
        bench.loaded.judge(many(count));
        let mut has_fonts = false;
        let show = move |ui: &mut Ui, bench: &mut Bench| {
            // The fonts take effect in the next frame.
            if !std::mem::replace(&mut has_fonts, true) {
                return crate::ui::app::install_fonts(ui.ctx());
            }
            bench.commands.clear();
            show(ui, &bench.state, &bench.loaded, &mut bench.commands);
            let commands = std::mem::take(&mut bench.commands);
            commands.iter().for_each(|command| drop(bench.state.apply(command, Some(&bench.loaded))));
        };
        let mut harness = Harness::builder().with_size(vec2(300.0, 600.0)).build_ui_state(show, bench);
        harness.run();
        harness
    }

    #[test]
    fn only_visible_rows_of_ten_thousand_findings_are_laid_out() {
        let mut harness = harness(10_000);
        let shown = |harness: &Harness<'_, Bench>| harness.query_all_by_label_contains("error defect/").count();
        assert!((5..40).contains(&shown(&harness)), "{}", shown(&harness));
        harness.state_mut().state.finding = Some(7_000);
        harness.run();
        let rect = harness.get_by_label_contains("error defect/7000\n").rect();
        assert!(rect.top() > 0.0 && rect.bottom() < 600.0, "{rect:?}");
        assert!(shown(&harness) < 40);
    }

    #[test]
    fn chooser_regroups_findings_and_headings_collapse() {
        let mut harness = harness(4);
        harness.get_by_value("by cause").click();
        harness.run();
        harness.get_by_label("by detector").click();
        harness.run();
        harness.key_press(Key::Escape);
        harness.run();
        let heading = "▾ ⊗ self-deadlock  2";
        harness.get_by_label(heading).click();
        harness.run();
        harness.get_by_label("▸ ⊗ self-deadlock  2");
        assert!(
            harness.query_by_label_contains("defect/0").is_none()
                && harness.query_by_label_contains("defect/1").is_some()
        );
    }
}
