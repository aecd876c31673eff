//! Shows the failing and the passing run as two sequence diagrams side by side. They scroll together, and the steps at
//! which the runs part are level.

use std::path::PathBuf;

use eframe::egui::accesskit::Role;
use eframe::egui::{
    Align, Button, Id, Label, Layout, Panel, Rect, RichText, ScrollArea, Sense, StrokeKind, Ui, UiBuilder, WidgetInfo,
    vec2,
};
use peerscope_detect::finding::Severity;
use peerscope_report::words::story::{StepKind, Story};
use peerscope_trace::model::Trace;

use super::story::{has_changed, headings};
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::data::comparison::{Page, Position};
use crate::data::run::Compared;
use crate::data::words::{self, names};
use crate::render::colors::Palette;
use crate::render::paint;
use crate::render::story::{Diagram, HEADING};
use crate::time::clock::Clock;

/// The height of the line with a run's name, and the space for a scroll bar, in points.
const TITLE: f32 = 24.0;
const BAR: f32 = 12.0;
const MAX_PATH: usize = 200;

/// One of the runs.
struct Half<'a> {
    is_failing: bool,
    paths: &'a [PathBuf],
    area: Rect,
    /// `None` if the run has no event on this page.
    drawn: Option<(&'a Story, Diagram)>,
}

pub(crate) fn show(ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    let (Some(compared), Some(page)) = (&loaded.run.compared, loaded.comparison(state.comparison)) else { return };
    Panel::top("comparison").show(ui, |ui| {
        caption(ui, compared, &page, state.comparison, commands);
    });
    let palette = Palette::of(ui.visuals());
    let whole = ui.available_rect_before_wrap();
    ui.painter().rect_filled(whole, 0.0, palette.background());
    let times = times(&page, [loaded.run.trace(), compared.passing.trace()], loaded.scene.clock());
    let (left, right) = whole.split_left_right_at_fraction(0.5);
    let halves = [(0, &loaded.paths, left), (1, &compared.paths, right)].map(|(side, paths, area)| {
        let room = area.size() - vec2(BAR, TITLE);
        let lay_out = |story| (story, Diagram::with_times(ui.painter(), story, &times[side], room, palette));
        Half { is_failing: side == 0, paths, area, drawn: page.stories[side].as_ref().map(lay_out) }
    });
    let level = halves.iter().filter_map(Half::top_of_parting).fold(0.0, f32::max);
    let height = halves.iter().map(|half| half.height(level)).fold(0.0, f32::max);
    let id = Id::unique("scroll of the comparison");
    let is_new_page = has_changed(ui, "page of the comparison", Id::unique((state.comparison, &loaded.paths)));
    let before = if is_new_page { 0.0 } else { ui.data(|data| data.get_temp(id)).unwrap_or(0.0) };
    let mut scroll = before;
    for half in &halves {
        let mut ui = ui.new_child(UiBuilder::new().id_salt(half.is_failing).max_rect(half.area));
        ui.shrink_clip_rect(half.area);
        half.title(&mut ui, commands);
        let area = ScrollArea::both().auto_shrink(false).animated(false).vertical_scroll_offset(scroll);
        let top = ui.cursor().top();
        let shown = area.show(&mut ui, |ui| half.diagram(ui, top, level, height, state, commands));
        scroll = shown.state.clamped_offset().y;
    }
    if scroll != before {
        // The first diagram follows the second in the next frame.
        ui.ctx().request_repaint();
    }
    ui.data_mut(|data| data.insert_temp(id, scroll));
    ui.painter().vline(left.right(), whole.y_range(), (1.0, palette.border()));
    ui.allocate_rect(whole, Sense::hover());
}

/// Shows where the runs part, and the buttons for the other differences and pages.
fn caption(ui: &mut Ui, compared: &Compared, page: &Page, position: Position, commands: &mut Vec<Command>) {
    ui.allocate_ui_with_layout(vec2(ui.available_width(), TITLE), Layout::right_to_left(Align::Center), |ui| {
        let buttons = [
            ("Later", position.page + 1, page.has_later),
            ("Where they part", 0, position.page != 0),
            ("Earlier", position.page - 1, page.has_earlier),
        ];
        for (name, page, is_enabled) in buttons {
            if ui.add_enabled(is_enabled, Button::new(name).small()).clicked() {
                commands.push(Command::Compare(Position { page, ..position }));
            }
        }
        let mut has_internals = position.has_internals;
        if ui.checkbox(&mut has_internals, "Locks and tasks").changed() {
            commands.push(Command::Compare(Position { page: 0, has_internals, ..position }));
        }
        ui.with_layout(Layout::left_to_right(Align::Center), |ui| {
            stepper(ui, position.difference, compared.partings.len(), commands);
            let summary = format!("{}{}", compared.parting(position).summary, compared.caveat);
            ui.add(Label::new(RichText::new(summary).strong()).wrap());
        });
    });
}

/// Shows the number of the current difference between the buttons for its neighbors, if there are several.
fn stepper(ui: &mut Ui, difference: usize, count: usize, commands: &mut Vec<Command>) {
    if count <= 1 {
        return;
    }
    let number = count.min(difference + 1);
    let buttons = [
        ("Previous", Command::PreviousDifference, number > 1),
        ("Next difference", Command::NextDifference, number < count),
    ];
    for (name, command, is_enabled) in buttons {
        if ui.add_enabled(is_enabled, Button::new(name).small()).clicked() {
            commands.push(command);
        }
    }
    ui.weak(format!("{} of {}", names::grouped(number), names::grouped(count)));
}

/// The time of each step of both diagrams, with as many digits as it takes to tell neighbors apart.
fn times(page: &Page, traces: [&Trace; 2], clock: Clock) -> [Vec<String>; 2] {
    let times = [0, 1].map(|side| {
        let steps = page.stories[side].iter().flat_map(|story| &story.steps);
        Vec::from_iter(steps.map(|step| traces[side].event(step.event)).map(|event| match clock {
            Clock::Real => event.ts(),
            Clock::Simulated => event.sim().unwrap_or(event.ts()),
        }))
    });
    let gaps = times.iter().flat_map(|times| times.windows(2)).map(|pair| pair[0].abs_diff(pair[1]));
    let resolution = gaps.filter(|gap| *gap > 0).min().unwrap_or(1_000_000).min(1_000_000);
    let format = |trace, ns: u64| words::moment_in(trace, i64::try_from(ns).unwrap_or(i64::MAX), resolution as f64);
    [0, 1].map(|side| times[side].iter().map(|ns| format(traces[side], *ns)).collect())
}

impl Half<'_> {
    fn name(&self) -> &'static str {
        if self.is_failing { "Failing" } else { "Passing" }
    }

    fn top_of_parting(&self) -> Option<f32> {
        let (story, diagram) = self.drawn.as_ref()?;
        let row = story.steps.iter().position(|step| step.kind == StepKind::Deciding)?;
        Some(diagram.rows[row].min)
    }

    /// The space above the diagram that moves its parting down to `level`.
    fn padding(&self, level: f32) -> f32 {
        self.top_of_parting().map_or(0.0, |top| level - top)
    }

    fn height(&self, level: f32) -> f32 {
        self.drawn.as_ref().map_or(0.0, |(_, diagram)| self.padding(level) + diagram.size.y + BAR)
    }

    fn title(&self, ui: &mut Ui, commands: &mut Vec<Command>) {
        ui.allocate_ui_with_layout(vec2(ui.available_width(), TITLE), Layout::left_to_right(Align::Center), |ui| {
            ui.set_min_height(TITLE);
            ui.add_space(8.0);
            ui.strong(format!("{} run", self.name()));
            if !self.is_failing && ui.small_button("Open").on_hover_text("Open the passing run by itself").clicked() {
                commands.push(Command::Open(self.paths.to_vec()));
            }
            let paths = Vec::from_iter(self.paths.iter().map(|path| path.to_string_lossy())).join(", ");
            ui.add(Label::new(RichText::new(names::safe(&paths, MAX_PATH)).weak()).truncate());
        });
    }

    /// `top` is that of the view, and `height` that of the higher diagram.
    fn diagram(&self, ui: &mut Ui, top: f32, level: f32, height: f32, state: &State, commands: &mut Vec<Command>) {
        let palette = Palette::of(ui.visuals());
        let Some((story, diagram)) = &self.drawn else {
            let area = ui.allocate_space(vec2(ui.available_width() - BAR, height.max(HEADING))).1;
            let place = Rect::from_x_y_ranges(area.x_range(), top..=top + HEADING);
            ui.place(place, Label::new(RichText::new("This run has no events here.").weak()));
            return;
        };
        let offset = ui.allocate_space(vec2(diagram.size.x, height)).1.min.to_vec2() + vec2(0.0, self.padding(level));
        paint::story(ui.painter(), story, diagram, offset, Severity::Info, palette);
        let is_newly_selected = self.is_failing && has_changed(ui, "compared step", Id::unique(state.event));
        for (index, (step, row)) in story.steps.iter().zip(&diagram.rows).enumerate() {
            let area = Rect::from_x_y_ranges(0.0..=diagram.size.x, *row).translate(offset);
            // The other panels know only the events of the failing run.
            let sense = if self.is_failing { Sense::click() } else { Sense::hover() };
            let mut response = ui.interact(area, Id::unique((self.name(), index)), sense);
            let is_selected = self.is_failing && state.event == Some(step.event);
            let label = || format!("{} #{}: {}", self.name(), step.event.0, words::plain(&step.sentence()));
            response.widget_info(|| WidgetInfo::selected(Role::Row, true, is_selected, label()));
            if let Some(src) = &step.src {
                response = response.on_hover_text_at_pointer(src);
            }
            if is_selected {
                ui.painter().rect_stroke(area, 2.0, (1.0, palette.selection()), StrokeKind::Inside);
            }
            if is_selected && is_newly_selected {
                let with_headings = area.top() - HEADING..=area.bottom();
                ui.scroll_to_rect(Rect::from_x_y_ranges(ui.clip_rect().x_range(), with_headings), None);
            }
            if response.clicked() {
                commands.push(Command::Select(step.event));
            }
        }
        headings(ui, (story, diagram), offset, top);
    }
}
