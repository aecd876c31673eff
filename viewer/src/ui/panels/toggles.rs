//! The part of the filter that is above the main view: a toggle with a count for each peer and topic, the choice of a
//! term, and why nothing matches. Above the log, it also has the log's switches.

use eframe::egui::text::LayoutJob;
use eframe::egui::{Button, FontId, RichText, ScrollArea, Stroke, TextFormat, Ui, vec2};
use peerscope_trace::model::Dense;

use super::{choice, search};
use crate::analysis::filter::{Facet, Filtered, Toggle};
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::data::words::names;
use crate::render::colors::Palette;

/// The most toggles of one kind. A query reaches the others.
const MAX_TOGGLES: usize = 60;
/// The toggles scroll if they need more than this share of the window's height.
const MAX_SHARE: f32 = 0.2;
const TEXT: f32 = 12.0;

/// `has_log` is whether a log can be seen.
pub(crate) fn show(ui: &mut Ui, state: &State, loaded: &Loaded, has_log: bool, commands: &mut Vec<Command>) {
    let Some(filtered) = &loaded.filtered else { return };
    let spacing = ui.spacing_mut();
    (spacing.item_spacing, spacing.button_padding, spacing.interact_size.y) = (vec2(4.0, 3.0), vec2(6.0, 1.0), 18.0);
    let counts_lines = has_log && state.shows_own_lines(loaded);
    let height = ui.ctx().content_rect().height() * MAX_SHARE;
    ScrollArea::vertical().max_height(height).min_scrolled_height(height).auto_shrink([false, true]).show(ui, |ui| {
        ui.horizontal_wrapped(|ui| {
            if has_log {
                scope(ui, filtered, counts_lines, commands);
                columns(ui, state, commands);
            }
            if let Some(term) = choice::term(ui, state.filter.term, &filtered.terms) {
                commands.push(Command::KeepTerm(term));
            }
            ui.add_space(12.0);
            row(ui, state, filtered, Facet::Peer, counts_lines, commands);
        });
        ui.horizontal_wrapped(|ui| row(ui, state, filtered, Facet::Topic, counts_lines, commands));
    });
    if let Some(hint) = &filtered.hint {
        search::problem(ui, hint);
    }
    ui.add_space(2.0);
}

/// Shows the choice between the user's lines and all events.
fn scope(ui: &mut Ui, filtered: &Filtered, is_own: bool, commands: &mut Vec<Command>) {
    for (title, log, is_on) in
        [("Your lines", &filtered.own_lines, is_own), ("All events", &filtered.all_lines, !is_own)]
    {
        let text = RichText::new(format!("{title} ({})", names::grouped(log.events.len()))).size(TEXT);
        if ui.selectable_label(is_on, text).on_hover_text("Choose what the log lists (Shift+L)").clicked() && !is_on {
            commands.push(Command::ToggleOwnLines);
        }
    }
    ui.add_space(12.0);
}

/// Shows the choice between one column and a column for each peer.
fn columns(ui: &mut Ui, state: &State, commands: &mut Vec<Command>) {
    for (title, is_merged) in [("Column per peer", false), ("One column", true)] {
        let is_on = is_merged == state.tabs.is_log_merged;
        let label = ui.selectable_label(is_on, RichText::new(title).size(TEXT));
        if label.on_hover_text("Choose how the log is laid out (Alt+L)").clicked() && !is_on {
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
