//! Lists the causes that a search has found, worst first. A click opens the run of one.

use eframe::egui::text::LayoutJob;
use eframe::egui::{Align, Button, Layout, ScrollArea, Ui};

use crate::control::command::Command;
use crate::data::words::names;
use crate::input::search::Search;
use crate::ui::panels::prose;

const MAX_HEADLINE: usize = 140;
/// The size of the open list, in points.
const WIDTH: f32 = 420.0;
const HEIGHT: f32 = 480.0;

/// Shows the drop-down list.
pub(super) fn show(ui: &mut Ui, search: &Search, commands: &mut Vec<Command>) {
    let count = search.index.causes.len();
    let title = match search.open {
        Some(open) => format!("Cause {} of {count} ▾", open + 1),
        None => format!("{count} causes ▾"),
    };
    let menu = ui.menu_button(title, |ui| {
        ui.set_width(WIDTH);
        ScrollArea::vertical().max_height(HEIGHT).show(ui, |ui| list(ui, search, commands));
    });
    menu.response.on_hover_text("Open another cause that the search has found");
}

fn list(ui: &mut Ui, search: &Search, commands: &mut Vec<Command>) {
    ui.weak(names::safe(&search.index.total, MAX_HEADLINE));
    let mut heading = None;
    for (position, cause) in search.index.causes.iter().enumerate() {
        if let Some(group) = cause.group.as_ref().filter(|group| heading.replace(*group) != Some(group)) {
            ui.label(names::safe(group, MAX_HEADLINE));
        }
        let number = cause.number.map_or(position + 1, |number| number as usize);
        let mut job = LayoutJob::default();
        let headline = format!("{number}. {}\n", names::safe(&cause.headline, MAX_HEADLINE));
        prose::append(&mut job, ui, &headline, 12.5, ui.visuals().strong_text_color());
        let tests = names::safe(&names::enumerate(&cause.tests, 1), MAX_HEADLINE);
        prose::append(&mut job, ui, &tests, 11.0, ui.visuals().text_color());
        let button = Button::selectable(search.open == Some(position), job).wrap();
        if ui.with_layout(Layout::top_down_justified(Align::LEFT), |ui| ui.add(button)).inner.clicked() {
            commands.push(Command::Open(vec![cause.folder.clone()]));
        }
    }
}
