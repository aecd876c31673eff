//! The log's choices, beside its tab: the term, and a popup with the log's switches and a toggle with a count for each
//! peer and topic.

use eframe::egui::text::LayoutJob;
use eframe::egui::{Button, FontId, Popup, PopupCloseBehavior, RichText, ScrollArea, Stroke, TextFormat, Ui, vec2};
use peerscope_trace::model::Dense;

use super::choice;
use crate::analysis::filter::{Facet, Filtered, Log, Toggle};
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::data::words::names;
use crate::render::colors::Palette;

/// The most toggles of one kind. A query reaches the others.
const MAX_TOGGLES: usize = 60;
/// The width of the popup, and the height from which it scrolls, in points.
const WIDTH: f32 = 440.0;
const HEIGHT: f32 = 260.0;
const TEXT: f32 = 12.0;

/// Adds the buttons, from right to left.
pub(super) fn show(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    let Some(filtered) = &loaded.filtered else { return };
    let button =
        ui.button(RichText::new("Lines ▾").size(TEXT)).on_hover_text("Choose the peers, topics and events to list");
    Popup::from_toggle_button_response(&button).close_behavior(PopupCloseBehavior::CloseOnClickOutside).show(|ui| {
        ui.set_width(WIDTH);
        // Without a least height, the popup would not grow with its content.
        let area = ScrollArea::vertical().max_height(HEIGHT).min_scrolled_height(HEIGHT);
        area.show(ui, |ui| switches(ui, state, loaded, filtered, commands));
    });
    if let Some(term) = choice::term(ui, state.filter.term, &filtered.terms) {
        commands.push(Command::KeepTerm(term));
    }
    if let Some(log) = state.log(loaded) {
        hiding(ui, state, log, commands);
    }
}

/// Offers to hide the lines like the selected one, or else to show those that are hidden.
fn hiding(ui: &mut Ui, state: &State, log: &Log, commands: &mut Vec<Command>) {
    let is_line_selected = state.event.is_some_and(|event| log.events.binary_search(&event).is_ok());
    let (title, command) = match log.hidden {
        _ if is_line_selected => ("Hide lines like this".to_owned(), Command::HideAlike),
        0 => return,
        hidden => (format!("Show {} hidden", names::grouped(hidden)), Command::ShowHiddenLines),
    };
    if ui.link(RichText::new(title).size(TEXT)).clicked() {
        commands.push(command);
    }
}

fn switches(ui: &mut Ui, state: &State, loaded: &Loaded, filtered: &Filtered, commands: &mut Vec<Command>) {
    let spacing = ui.spacing_mut();
    (spacing.item_spacing, spacing.button_padding, spacing.interact_size.y) = (vec2(4.0, 5.0), vec2(6.0, 1.0), 18.0);
    let counts_lines = state.shows_printed_lines(loaded);
    ui.horizontal_wrapped(|ui| {
        scope(ui, filtered, counts_lines, commands);
        columns(ui, state, commands);
    });
    for facet in [Facet::Peer, Facet::Topic] {
        ui.horizontal_wrapped(|ui| row(ui, state, filtered, facet, counts_lines, commands));
    }
}

/// Shows the choice between the lines that `--log` prints and all events.
fn scope(ui: &mut Ui, filtered: &Filtered, is_printed: bool, commands: &mut Vec<Command>) {
    for (title, log, is_on) in
        [("Printed lines", &filtered.printed_lines, is_printed), ("All events", &filtered.all_lines, !is_printed)]
    {
        let text = RichText::new(format!("{title} ({})", names::grouped(log.events.len()))).size(TEXT);
        if ui.selectable_label(is_on, text).on_hover_text("Choose what the log lists").clicked() && !is_on {
            commands.push(Command::TogglePrintedLines);
        }
    }
    ui.add_space(12.0);
}

/// Shows the choice between one column and a column for each peer.
fn columns(ui: &mut Ui, state: &State, commands: &mut Vec<Command>) {
    for (title, is_merged) in [("Column per peer", false), ("One column", true)] {
        let is_on = is_merged == state.settings.is_log_merged;
        let label = ui.selectable_label(is_on, RichText::new(title).size(TEXT));
        if label.on_hover_text("Choose how the log is laid out").clicked() && !is_on {
            commands.push(Command::ToggleColumns);
        }
    }
    ui.add_space(12.0);
}

fn row(ui: &mut Ui, state: &State, filtered: &Filtered, facet: Facet, counts_lines: bool, commands: &mut Vec<Command>) {
    let (title, all) = if facet == Facet::Peer { ("Peers", "all peers") } else { ("Topics", "all topics") };
    ui.label(RichText::new(title).size(TEXT).weak());
    let hidden = &state.filter.hidden[facet as usize];
    let toggles = filtered.toggles[facet as usize].iter().enumerate();
    let mut toggles = toggles.filter(|(_, toggle)| toggle.has_lines || !counts_lines);
    for (index, toggle) in toggles.by_ref().take(MAX_TOGGLES) {
        let count = if counts_lines { toggle.lines } else { toggle.events };
        let response = ui.add(button(ui, toggle, count, !hidden.contains(&toggle.name)));
        let response = response.on_hover_text("Click to hide or show it. Right-click to show only this one.");
        if response.secondary_clicked() {
            commands.push(Command::Solo(facet, index));
        } else if response.clicked() {
            commands.push(Command::Switch(facet, index));
        }
    }
    if let more @ 1.. = toggles.count() {
        ui.label(RichText::new(format!("and {more} more")).size(TEXT).weak());
    }
    if !hidden.is_empty() && ui.link(RichText::new(all).size(TEXT)).clicked() {
        commands.push(Command::SwitchAllOn(facet));
    }
}

fn button(ui: &Ui, toggle: &Toggle, count: usize, is_on: bool) -> Button<'static> {
    let palette = Palette::of(ui.visuals());
    let color = match toggle.peer {
        _ if !is_on || count == 0 => palette.text_weak(),
        Some(peer) => palette.peer(peer.index()),
        None => palette.text_strong(),
    };
    let format = |color| TextFormat::simple(FontId::proportional(TEXT), color);
    let strikethrough = if is_on { Stroke::NONE } else { Stroke::new(1.0, color) };
    let mut text = LayoutJob::single_section(toggle.name.clone(), TextFormat { strikethrough, ..format(color) });
    text.append(&format!(" ({})", names::grouped(count)), 0.0, format(palette.text_weak()));
    Button::new(text).selected(is_on).fill(if is_on { palette.raised() } else { palette.panel() })
}
