//! The bar at the top of the window: the menus, the run's name and verdict, the filter, and the "Share…" button.

mod causes;
mod menus;
mod picker;
mod summary;
mod verdict;

use std::time::Duration;

use eframe::egui::containers::menu::MenuBar;
use eframe::egui::{Align, Button, Label, Layout, RichText, Ui, UiBuilder};
use peerscope_detect::finding::Severity;
use peerscope_report::report::escape::{clip, escape};

pub(crate) use self::menus::recent;
use super::search::{self, Line};
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::data::words;
use crate::input::load::Progress;
use crate::input::search::Search;
use crate::render::colors::Palette;

/// The height of the bar, in points.
pub(crate) const HEIGHT: f32 = 36.0;
/// The width of the "Share…" button, in points.
const SHARE: f32 = 72.0;
/// The share of the bar's width that the filter has, and the most that the run's name has of what is left.
const FILTER_SHARE: f32 = 0.28;
const NAME_SHARE: f32 = 0.4;
/// How often the load progress is repainted.
const PROGRESS: Duration = Duration::from_millis(150);

/// The top bar, for one frame.
pub(crate) struct Bar<'a> {
    pub(crate) state: &'a State,
    pub(crate) loaded: Option<&'a Loaded>,
    pub(crate) search: Option<&'a Search>,
    /// That of a running load.
    pub(crate) progress: Option<Progress>,
}

impl Bar<'_> {
    /// Returns whether the user has edited the `filter`.
    pub(crate) fn show(&self, ui: &mut Ui, filter: &mut Line, commands: &mut Vec<Command>) -> bool {
        let whole = ui.max_rect();
        let (left, right) = whole.split_left_right_at_x((whole.right() - SHARE - whole.width() * FILTER_SHARE).round());
        let part = |area| UiBuilder::new().max_rect(area).layout(Layout::left_to_right(Align::Center));
        let mut left_ui = ui.new_child(part(left).id_salt("run"));
        left_ui.shrink_clip_rect(left);
        MenuBar::new().ui(&mut left_ui, |ui| {
            ui.spacing_mut().item_spacing.x = 14.0;
            menus::show(ui, self.state, commands);
            ui.add_space(10.0);
            ui.spacing_mut().item_spacing.x = 10.0;
            self.run(ui, commands);
        });
        let mut ui = ui.new_child(part(right).id_salt("filter"));
        if self.loaded.is_none() {
            ui.disable();
        }
        let width = right.width() - SHARE - ui.spacing().item_spacing.x;
        let is_edited = search::show(&mut ui, filter, width, commands);
        let share = ui.add(Button::new("Share…").min_size([SHARE, 24.0].into()));
        if share.on_hover_text("Save this run as one file for someone else").clicked() {
            commands.push(Command::Share);
        }
        is_edited
    }

    fn run(&self, ui: &mut Ui, commands: &mut Vec<Command>) {
        // The other causes of a search stay within reach if one has no trace.
        if let Some(search) = self.search.filter(|search| search.index.causes.len() > 1) {
            causes::show(ui, search, commands);
        }
        let Some(loaded) = self.loaded else { return };
        let (name, paths) = name(loaded);
        ui.scope(|ui| {
            ui.set_max_width(ui.available_width() * NAME_SHARE);
            if loaded.tests().len() > 1 {
                picker::show(ui, self.state, loaded, commands);
            } else {
                ui.add(Label::new(RichText::new(name).strong()).truncate()).on_hover_text(paths);
            }
        });
        verdict::show(ui, loaded, commands);
        if let Some(problem) = loaded.run.unexpected_problems().first() {
            let color = Palette::of(ui.visuals()).severity(Severity::Warning);
            let text = RichText::new(words::problem(problem.kind)).color(color);
            ui.add(Label::new(text).truncate()).on_hover_text("Click the verdict to list the problems of this trace");
        }
        if self.state.live {
            live(ui, self.state, commands);
        }
        if let Some(progress) = self.progress {
            ui.add(Label::new(RichText::new(doing(progress)).weak()).truncate());
        }
    }
}

/// Shows the chip for a growing run, which toggles following its end.
fn live(ui: &mut Ui, state: &State, commands: &mut Vec<Command>) {
    let text = if state.at_end { "live, following" } else { "live" };
    let chip = Button::new(text).selected(state.at_end);
    let about = "The trace is still being written. Click to start or stop following new events.";
    if ui.add(chip).on_hover_text(about).clicked() {
        commands.push(Command::ToggleFollow);
    }
}

/// The name of the run's test or of its files, and the full paths.
fn name(loaded: &Loaded) -> (String, String) {
    let all = Vec::from_iter(loaded.paths.iter().map(|path| escape(&path.to_string_lossy()).into_owned()));
    let first = loaded.paths.first().map(|path| path.file_name().unwrap_or(path.as_os_str()).to_string_lossy());
    let first = first.map(|first| escape(&first).into_owned()).unwrap_or_default();
    let files = if all.len() > 1 { format!("{first} and {} more", all.len() - 1) } else { first };
    (loaded.only_test().unwrap_or(files), clip(&all.join("\n"), 2_000).into_owned())
}

/// Formats the progress of a load: its stage, and a percentage if that is known.
pub(crate) fn doing(progress: Progress) -> String {
    match progress.share {
        Some(share) => format!("{}… {:.0} %", progress.doing, (share * 100.0).clamp(0.0, 100.0)),
        None => format!("{}…", progress.doing),
    }
}

/// Keeps the progress of a load up to date. Repainting more often would take CPU time from the load.
pub(crate) fn repaint_progress(ui: &Ui) {
    ui.ctx().request_repaint_after(PROGRESS);
}
