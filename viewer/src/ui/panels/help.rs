//! The help dialog, which lists all keyboard shortcuts and mouse gestures.

use eframe::egui::{Context, Grid, Id, Modal, RichText, ScrollArea};

use crate::control::command::{self, Command, sign};

/// The mouse gestures. The keyboard shortcuts come from the table of commands.
const MOUSE: &[(&str, &str)] = &[
    ("wheel", "scroll the lanes; zoom if all of them are visible"),
    ("Ctrl + wheel, pinch", "zoom at the cursor"),
    ("Shift + wheel", "pan left or right"),
    ("drag", "pan the view"),
    ("Shift + drag", "measure a time range"),
    ("Shift + click", "in a list: mark the range from the selection"),
    ("click", "select; on a peer's name, collapse or expand it"),
    ("double click", "zoom to a block or message"),
    ("right click", "list what applies to a row, bar, lane or line"),
    ("drag a peer's name", "move the peer"),
    ("hover", "describe a block, arrow or lane"),
    ("click a value", "go to the statement that wrote it"),
    ("click a source line", "in a simulated run: list and mark its executions"),
    ("click a heading", "in Calls or Locks: sort by that column"),
    ("drop files or a folder", "open them as one run"),
];

/// The window width from which two columns are used, and the dialog's width with one and two columns, in points.
const WIDE: f32 = 900.0;
const WIDTHS: [f32; 2] = [490.0, 840.0];

/// Shows the help as a modal dialog.
pub fn show(context: &Context, commands: &mut Vec<Command>) {
    let modal = Modal::new(Id::unique("help")).show(context, |ui| {
        let screen = ui.ctx().content_rect();
        let columns = if screen.width() >= WIDE { 2 } else { 1 };
        ui.set_width(WIDTHS[columns - 1].min(screen.width() - 40.0));
        ui.heading("Keyboard and mouse");
        ui.add_space(6.0);
        let lines = lines(ui.ctx().os().is_mac());
        let rows = lines.len().div_ceil(columns);
        let height = (screen.height() - 120.0).max(120.0);
        ScrollArea::vertical().min_scrolled_height(height).max_height(height).auto_shrink([false, true]).show(
            ui,
            |ui| {
                Grid::new("keys").num_columns(2 * columns).striped(true).spacing([20.0, 4.0]).show(ui, |ui| {
                    for row in 0..rows {
                        for (keys, what) in (0..columns).filter_map(|column| lines.get(column * rows + row)) {
                            ui.label(RichText::new(keys).monospace());
                            ui.label(*what);
                        }
                        ui.end_row();
                    }
                });
            },
        );
        ui.add_space(6.0);
        ui.button("Close").clicked()
    });
    if modal.inner || modal.should_close() {
        commands.push(Command::ToggleHelp);
    }
}

/// Each shortcut and mouse gesture, with its description.
fn lines(is_mac: bool) -> Vec<(String, &'static str)> {
    let keys = command::named().map(|named| {
        let keys: Vec<String> = named.keys.iter().map(|key| sign(key, is_mac)).collect();
        (keys.join("   "), named.title)
    });
    keys.chain(MOUSE.iter().map(|(gesture, what)| ((*gesture).to_owned(), *what))).collect()
}
