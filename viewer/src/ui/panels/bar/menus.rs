//! The menus of the top bar.

use eframe::egui::{Button, RichText, ScrollArea, Ui};

use crate::control::command::{Command, MENUS, Named, sign};
use crate::control::recent::Recent;
use crate::control::state::{State, Theme};

/// The height of the bar and of a menu's margins, in points.
const ABOVE_MENU: f32 = 56.0;

pub(super) fn show(ui: &mut Ui, state: &State, commands: &mut Vec<Command>) {
    let height = ui.ctx().content_rect().height() - ABOVE_MENU;
    for (title, sections) in MENUS {
        ui.menu_button(*title, |ui| {
            ui.spacing_mut().item_spacing.y = 1.0;
            // A menu scrolls in a window that is too short for it.
            ScrollArea::vertical().min_scrolled_height(height).max_height(height).show(ui, |ui| {
                for (index, section) in sections.iter().enumerate() {
                    if index > 0 {
                        ui.separator();
                    }
                    section.iter().for_each(|named| entry(ui, named, state, commands));
                }
            });
        });
    }
}

fn entry(ui: &mut Ui, named: &Named, state: &State, commands: &mut Vec<Command>) {
    let key = named.keys.first().map(|key| sign(key, ui.ctx().os().is_mac())).unwrap_or_default();
    if ui.add(Button::new(title(named, state)).shortcut_text(key).selected(is_on(named, state))).clicked() {
        commands.push(named.command.clone());
        ui.close();
    }
    if named.command == Command::AskForFolder && !state.settings.recent.is_empty() {
        ui.menu_button("Open recent", |ui| state.settings.recent.iter().for_each(|one| recent(ui, one, commands)));
    }
}

/// Shows a button that reopens a recent trace.
pub(crate) fn recent(ui: &mut Ui, recent: &Recent, commands: &mut Vec<Command>) {
    let name = RichText::new(recent.name());
    let name = if recent.is_gone { name.weak().strikethrough() } else { name };
    let button = ui.add(Button::new(name).right_text(RichText::new(recent.place()).weak()));
    if button.clicked() {
        commands.push(Command::Open(recent.files()));
        ui.close();
    }
}

/// The title of a command. That of the theme also names the current one.
fn title(named: &Named, state: &State) -> String {
    let now = match (&named.command, state.settings.theme) {
        (Command::NextTheme, Theme::System) => "system",
        (Command::NextTheme, Theme::Light) => "light",
        (Command::NextTheme, Theme::Dark) => "dark",
        _ => return named.title.to_owned(),
    };
    format!("{}: now {now}", named.title)
}

/// Whether the command is a toggle that is currently on.
fn is_on(named: &Named, state: &State) -> bool {
    match named.command {
        Command::TogglePast => state.settings.past,
        Command::ToggleEnlarged => state.is_enlarged,
        _ => false,
    }
}
