//! The drop-down lists with which a panel is restricted to a peer, a term or a time.

use eframe::egui::{Button, RichText, ScrollArea, Ui, vec2};

/// The width of a list, in points.
const WIDTH: f32 = 200.0;
/// The height of an entry, in points, and the number of entries visible at once.
const CHOICE: f32 = 22.0;
const MOST_CHOICES: f32 = 14.0;

/// Shows the choice of one of `terms` or of any, and returns what the user chose.
pub(super) fn term(ui: &mut Ui, now: Option<u64>, terms: &[u64]) -> Option<Option<u64>> {
    // A chosen term must stay revocable, even if a reload has left only that one.
    if terms.len() < 2 && now.is_none() {
        return None;
    }
    let name = |term: Option<u64>| term.map_or_else(|| "in any term".to_owned(), |term| format!("in term {term}"));
    let term = |number: usize| number.checked_sub(1).map(|place| terms[place]);
    choice(ui, &name(now), terms.len() + 1, |number| name(term(number))).map(term)
}

/// Shows a drop-down list labeled `now`, and returns the index that the user chose. Only visible entries are laid out.
pub(super) fn choice(ui: &mut Ui, now: &str, count: usize, name: impl Fn(usize) -> String) -> Option<usize> {
    let list = |ui: &mut Ui| {
        let mut chosen = None;
        ui.set_width(WIDTH);
        ui.spacing_mut().item_spacing.y = 0.0;
        let area = ScrollArea::vertical().max_height(CHOICE * MOST_CHOICES);
        area.show_rows(ui, CHOICE, count, |ui, rows| {
            for number in rows {
                let name = name(number);
                let button = Button::selectable(name == now, name.as_str())
                    .truncate()
                    .min_size(vec2(ui.available_width(), CHOICE));
                if ui.add(button).clicked() {
                    chosen = Some(number);
                }
            }
        });
        chosen
    };
    ui.menu_button(RichText::new(format!("{now} ▾")).size(12.0), list).inner.flatten()
}
