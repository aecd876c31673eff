//! The list of findings, in which each root cause is followed by its consequences. A flaky failure has its cause below.

use std::ops::RangeInclusive;

use eframe::egui::text::LayoutJob;
use eframe::egui::{Align, Button, FontId, Frame, Id, Layout, Margin, ScrollArea, TextFormat, Ui, vec2};
use peerscope_detect::finding::Severity;
use peerscope_report::report::escape::{clip, escape};
use peerscope_report::report::search::Entry;
use peerscope_report::report::{FindingNote, Group};

use super::story::has_changed;
use super::{focus, prose, twin};
use crate::control::command::Command;
use crate::control::state::{Loaded, State, Told};
use crate::data::words::{self, names};
use crate::render::colors::Palette;
use crate::ui::right_click::{self, Target};

/// The maximum title length. Titles contain names from the trace, which can be arbitrarily long.
const MAX_TITLE: usize = 400;
/// The number of findings that are laid out at once. A malformed trace can have thousands.
const PAGE: usize = 50;
/// The indent of a consequence, in points.
const INDENT: i8 = 12;
/// The height of a line of text, and what a finding needs besides its lines, in points.
const LINE: f32 = 14.5;
const PADDING: f32 = 8.0;
/// The least and the most lines of a finding, including that of its name.
const LINES: RangeInclusive<usize> = 2..=8;

/// Whether the run has anything for this panel.
pub(crate) fn has_any(loaded: &Loaded) -> bool {
    !loaded.told().is_empty() || loaded.run.explained.is_some()
}

/// `cause` is the entry of the search that the run belongs to.
pub(crate) fn show(ui: &mut Ui, state: &State, loaded: &Loaded, cause: Option<&Entry>, commands: &mut Vec<Command>) {
    ui.painter().rect_filled(ui.max_rect(), 0.0, Palette::of(ui.visuals()).panel());
    Frame::new().inner_margin(Margin::symmetric(4, 5)).show(ui, |ui| {
        ui.spacing_mut().item_spacing.y = 2.0;
        ui.spacing_mut().button_padding = vec2(6.0, 3.0);
        let inset = Frame::new().inner_margin(Margin::symmetric(6, 0));
        inset.show(ui, |ui| ui.strong("Findings"));
        let flaky = loaded.run.explained.as_ref();
        let height = ui.available_height() * if flaky.is_some() { 0.55 } else { 1.0 };
        let scrolled = |name| ScrollArea::vertical().id_salt(name).auto_shrink([false, true]).min_scrolled_height(0.0);
        scrolled("list").animated(false).max_height(height).show(ui, |ui| {
            ui.with_layout(Layout::top_down_justified(Align::LEFT), |ui| list(ui, state, loaded, height, commands));
            focus::follow(ui);
        });
        if let Some(flaky) = flaky {
            ui.separator();
            scrolled("flaky").show(ui, |ui| inset.show(ui, |ui| twin::cause(ui, flaky, cause)));
        }
    });
}

/// Lists the page that has the selected finding. The titles are shortened until all fit in `height`.
fn list(ui: &mut Ui, state: &State, loaded: &Loaded, height: f32, commands: &mut Vec<Command>) {
    let all = loaded.told();
    let listed = state.finding.map(|finding| loaded.chains().listed(finding));
    let first = all.iter().position(|told| Some(told.finding) == listed).unwrap_or(0) / PAGE * PAGE;
    let is_newly_selected = has_changed(ui, "selected finding", Id::unique(listed));
    if first > 0 && ui.button(names::count(first, "earlier finding")).clicked() {
        commands.push(Command::SelectFinding(all[first - 1].finding));
    }
    let width = ui.available_width() - 2.0 * ui.spacing().button_padding.x;
    let rows = all.iter().enumerate().skip(first).take(PAGE).filter_map(|(index, told)| {
        let is_followed = all.get(index + 1).is_some_and(|next| next.depth > told.depth);
        let (mut job, about) = text(ui, loaded, *told, is_followed)?;
        let indent = if told.depth > 0 { INDENT } else { 0 };
        job.wrap.max_width = (width - f32::from(indent)).max(60.0);
        Some((told, indent, job, about))
    });
    let rows = Vec::from_iter(rows);
    let lengths = Vec::from_iter(rows.iter().map(|(_, _, job, _)| ui.painter().layout_job(job.clone()).rows.len()));
    let needed = |most: usize| lengths.iter().map(|lines| most.min(*lines) as f32 * LINE + PADDING).sum::<f32>();
    let lines = LINES.rev().find(|most| needed(*most) <= height).unwrap_or(*LINES.start());
    for (told, indent, mut job, about) in rows {
        job.wrap.max_rows = lines;
        let is_selected = Some(told.finding) == listed;
        let button = Button::selectable(is_selected, ui.painter().layout_job(job));
        let button =
            Frame::new().inner_margin(Margin { left: indent, ..Margin::ZERO }).show(ui, |ui| ui.add(button)).inner;
        if is_selected && is_newly_selected {
            button.scroll_to_me(None);
        }
        right_click::offer(&button, || Target::Finding(told.finding));
        if button.on_hover_text(about).clicked() {
            commands.push(Command::SelectFinding(told.finding));
        }
    }
    if let Some(next) = all.get(first + PAGE)
        && ui.button(names::count(all.len() - first - PAGE, "more finding")).clicked()
    {
        commands.push(Command::SelectFinding(next.finding));
    }
}

/// The icon for a severity. The shapes differ, so that no meaning depends on color alone.
fn icon(severity: Severity) -> &'static str {
    match severity {
        Severity::Error => "⊗",
        Severity::Warning => "▲",
        Severity::Info => "●",
    }
}

/// The text of a finding's row, and that of its tooltip. `is_followed` is whether consequences are listed below it.
fn text(ui: &Ui, loaded: &Loaded, told: Told, is_followed: bool) -> Option<(LayoutJob, String)> {
    let palette = Palette::of(ui.visuals());
    let finding = loaded.report.as_ref()?.findings.get(told.finding)?;
    let group = loaded.chains().group(told.finding)?;
    let mut job = LayoutJob::default();
    let mut put = |text: &str, color| job.append(text, 0.0, TextFormat::simple(FontId::proportional(12.0), color));
    if told.depth > 0 {
        put("led to ", palette.text_weak());
    } else if is_followed && !group.is_unrelated {
        put("root cause: ", palette.text_strong());
    }
    put(&format!("{} {}", icon(finding.severity), escape(&finding.id)), palette.severity(finding.severity));
    if group.count > 1 {
        put(&format!("  ×{}", group.count), palette.text_weak());
    }
    put("\n", palette.text_weak());
    let title = clip(&escape(&finding.title), MAX_TITLE).into_owned();
    prose::append(&mut job, ui, &title, 12.5, palette.text());
    if group.is_unrelated && told.depth == 0 {
        prose::append(&mut job, ui, "\nno link to the failure was found", 11.0, palette.text_weak());
    }
    let facts = facts_of(finding, group, loaded);
    Some((job, format!("{}: {}\n{facts}", finding.severity.name(), words::plain(&title))))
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
    facts
}

#[cfg(test)]
mod tests {
    use egui_kittest::Harness;
    use egui_kittest::kittest::Queryable as _;
    use peerscope_report::report::Report;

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
            show(ui, &bench.state, &bench.loaded, None, &mut bench.commands);
            let commands = std::mem::take(&mut bench.commands);
            commands.iter().for_each(|command| drop(bench.state.apply(command, Some(&bench.loaded))));
        };
        let mut harness = Harness::builder().with_size(vec2(300.0, 600.0)).build_ui_state(show, bench);
        harness.run();
        harness
    }

    #[test]
    fn ten_thousand_findings_are_listed_a_page_at_a_time() {
        let mut harness = harness(10_000);
        assert_eq!(harness.query_all_by_label_contains("defect/").count(), PAGE);
        harness.state_mut().state.finding = Some(7_049);
        harness.run();
        let rect = harness.get_by_label_contains("defect/7049\n").rect();
        assert!(rect.top() > 0.0 && rect.bottom() < 600.0, "{rect:?}");
        harness.get_by_label_contains("more findings").click_accesskit();
        harness.run();
        assert_eq!(harness.state().state.finding, Some(7_050));
    }
}
