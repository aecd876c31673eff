//! A virtualized list for rows of varying height. Only the rows in or near the view are laid out.
//!
//! A row's height is known only after layout, so an estimate is used until the row has been shown. If a row above the
//! view turns out to have another height, the list scrolls by the difference, so the visible text does not move.

use eframe::egui::style::ScrollAnimation;
use eframe::egui::{Align, Rect, Ui, UiBuilder, pos2, vec2};

/// Rows within this many points of the view are laid out too, so that Tab can reach them.
const NEAR: f32 = 120.0;
/// Heights that differ by less than this many points count as equal.
const SAME: f32 = 0.5;

/// The measured or estimated positions of all rows.
#[derive(Clone, Debug, Default)]
pub(super) struct Heights {
    /// The width at which the heights are valid, in points.
    width: f32,
    /// The top of each row, in points from the first, followed by the bottom of the last.
    tops: Vec<f32>,
}

impl Heights {
    /// Shows `count` rows in `ui`, drawing each with `row`. `guess` estimates a row's height without laying it out. Row
    /// `wanted` is scrolled into view. The enclosing scroll area must not be animated, or the wheel would cancel the
    /// scrolling that keeps the visible text in place.
    pub(super) fn show(
        &mut self,
        ui: &mut Ui,
        count: usize,
        guess: impl Fn(usize, f32) -> f32,
        wanted: Option<usize>,
        mut row: impl FnMut(&mut Ui, usize),
    ) {
        let width = ui.available_width();
        if self.width != width || self.tops.len() != count + 1 {
            *self = Heights { width, tops: vec![0.0; count + 1] };
            self.replace(|number, _| guess(number, width));
        }
        let (begin, clip) = (ui.cursor().top(), ui.clip_rect());
        if let Some(wanted) = wanted.filter(|wanted| *wanted < count) {
            let [top, bottom] = [wanted, wanted + 1].map(|edge| begin + self.tops[edge]);
            let rect = Rect::from_min_max(pos2(ui.cursor().left(), top), pos2(ui.cursor().left() + width, bottom));
            if !clip.y_range().contains(top) || !clip.y_range().contains(bottom) {
                ui.scroll_to_rect_animation(rect, Some(Align::Center), ScrollAnimation::none());
            }
        }
        let near = clip.expand(NEAR).y_range();
        let first = self.tops[1..].partition_point(|bottom| begin + bottom < near.min).min(count);
        ui.add_space(self.tops[first]);
        let mut seen = Vec::new();
        while first + seen.len() < count && ui.cursor().top() <= near.max {
            let (number, top) = (first + seen.len(), ui.cursor().top());
            // Give each row a stable id that does not depend on which other rows are laid out.
            let id = ui.scope_id().with(("row", number));
            ui.scope_builder(UiBuilder::new().scope_id(id), |ui| {
                // The list already adds the spacing between rows.
                ui.spacing_mut().item_spacing.y = 0.0;
                row(ui, number);
            });
            seen.push(ui.cursor().top() - top);
        }
        ui.add_space(self.tops[count] - self.tops[first + seen.len()]);
        ui.expand_to_include_y(ui.cursor().top());
        ui.skip_ahead_auto_ids(count - seen.len());
        self.learn(ui, first, &seen, clip.top() - begin);
    }

    /// Records the measured heights of the rows from `first` on. `view_top` is the top of the view, in points from the
    /// first row.
    fn learn(&mut self, ui: &Ui, first: usize, seen: &[f32], view_top: f32) {
        let height = |tops: &[f32], number: usize| tops[number + 1] - tops[number];
        let is_known = |(place, seen): (usize, &f32)| (height(&self.tops, first + place) - seen).abs() < SAME;
        if seen.iter().enumerate().all(is_known) {
            return;
        }
        let above =
            self.tops[first..].iter().skip(1).take(seen.len()).take_while(|bottom| **bottom <= view_top).count();
        let before = self.tops[first + above];
        self.replace(|number, height| {
            number.checked_sub(first).and_then(|place| seen.get(place)).copied().unwrap_or(height)
        });
        let moved = self.tops[first + above] - before;
        if moved.abs() >= SAME {
            ui.scroll_with_delta_animation(vec2(0.0, -moved), ScrollAnimation::none());
        }
        // This frame was laid out with estimated heights, so redo it.
        ui.ctx().request_discard("the heights of rows are known now");
        ui.ctx().request_repaint();
    }

    /// Sets each row's height to the result of `of`, which receives the row's index and its current height.
    fn replace(&mut self, of: impl Fn(usize, f32) -> f32) {
        let (mut top, mut old_top) = (0.0, 0.0);
        for number in 0..self.tops.len().saturating_sub(1) {
            let height = self.tops[number + 1] - old_top;
            old_top = self.tops[number + 1];
            top += of(number, height);
            self.tops[number + 1] = top;
        }
    }
}

#[cfg(test)]
mod tests {
    use eframe::egui::{Id, Label, ScrollArea, Sense};
    use egui_kittest::Harness;

    use super::*;

    /// The state of the test list, and what the last frame laid out.
    struct Shown {
        /// The heights of the rows, in points.
        heights: Vec<f32>,
        known: Heights,
        wanted: Option<usize>,
        scroll: Option<f32>,
        width: f32,
        /// The rows that were laid out, and where.
        laid_out: Vec<(usize, f32)>,
        /// The largest number of rows laid out in one frame.
        most: usize,
        /// The total height of the content.
        whole: f32,
        /// The id of the last row.
        last_id: Option<Id>,
    }

    fn list(ui: &mut Ui, shown: &mut Shown) {
        let Shown { heights, known, laid_out, last_id, .. } = shown;
        laid_out.clear();
        ui.set_max_width(shown.width);
        let mut area = ScrollArea::vertical().animated(false);
        if let Some(scroll) = shown.scroll.take() {
            area = area.vertical_scroll_offset(scroll);
        }
        let area = area.show(ui, |ui| {
            known.show(
                ui,
                heights.len(),
                |_, _| 50.0,
                shown.wanted.take(),
                |ui, number| {
                    laid_out.push((number, ui.cursor().top()));
                    let label = Label::new(number.to_string()).sense(Sense::click());
                    let response = ui.add_sized([20.0, heights[number]], label);
                    *last_id = (number == heights.len() - 1).then_some(response.id).or(*last_id);
                },
            );
        });
        shown.whole = area.content_size.y;
        shown.most = shown.most.max(laid_out.len());
    }

    fn harness(heights: Vec<f32>) -> Harness<'static, Shown> {
        let shown = Shown {
            heights,
            known: Heights::default(),
            wanted: None,
            scroll: None,
            width: 200.0,
            laid_out: Vec::new(),
            most: 0,
            whole: 0.0,
            last_id: None,
        };
        let mut harness = Harness::builder().with_size(vec2(300.0, 400.0)).build_ui_state(list, shown);
        harness.run();
        harness
    }

    fn uneven(count: usize) -> Vec<f32> {
        (0..count).map(|row| 20.0 + (row % 7) as f32 * 10.0).collect()
    }

    #[test]
    fn only_visible_rows_are_laid_out_and_each_can_be_reached() {
        let mut harness = harness(uneven(10_000));
        assert_eq!(harness.state().laid_out[0].0, 0);
        harness.state_mut().scroll = Some(250_000.0);
        harness.run();
        assert!(harness.state().laid_out[0].0 > 4_000, "{:?}", harness.state().laid_out);
        harness.state_mut().wanted = Some(9_999);
        harness.run();
        let (last, id) = (harness.state().laid_out.last().copied(), harness.state().last_id);
        assert!(last.is_some_and(|(number, top)| number == 9_999 && top < 400.0), "{last:?}");
        harness.state_mut().wanted = Some(3);
        harness.run();
        assert!(harness.state().laid_out.iter().any(|(number, top)| *number == 3 && (0.0..400.0).contains(top)));
        harness.state_mut().wanted = Some(9_999);
        harness.run();
        assert_eq!(harness.state().last_id, id, "the row keeps its id");
        assert!(harness.state().most < 40, "{}", harness.state().most);
    }

    #[test]
    fn visible_rows_do_not_jump_when_rows_above_are_measured() {
        let mut harness = harness(uneven(1_000));
        harness.state_mut().scroll = Some(20_000.0);
        harness.run();
        for _ in 0..20 {
            let middle = |shown: &Shown| shown.laid_out[shown.laid_out.len() / 2];
            let (number, before) = middle(harness.state());
            harness.hover_at(pos2(10.0, 100.0));
            // Scroll up, into rows that have not been measured yet.
            let up = eframe::egui::Event::MouseWheel {
                unit: eframe::egui::MouseWheelUnit::Point,
                delta: vec2(0.0, 30.0),
                modifiers: eframe::egui::Modifiers::NONE,
                phase: eframe::egui::TouchPhase::Move,
                source: eframe::egui::MouseWheelSource::Wheel,
            };
            harness.event(up);
            harness.run_steps(30);
            let after = harness.state().laid_out.iter().find(|(other, _)| *other == number).expect("it is near").1;
            assert!((after - before - 30.0).abs() < 2.0, "row {number} went from {before} to {after}");
        }
    }

    #[test]
    fn rows_are_remeasured_when_heights_or_width_change() {
        let mut harness = harness(vec![30.0; 100]);
        let before = harness.state().laid_out.len();
        harness.state_mut().heights = vec![60.0; 100];
        harness.run();
        assert!(harness.state().laid_out.len() < before);
        harness.state_mut().width = 150.0;
        harness.state_mut().heights = vec![60.0; 3];
        harness.run();
        let numbers: Vec<_> = harness.state().laid_out.iter().map(|(number, _)| *number).collect();
        assert_eq!(numbers, [0, 1, 2]);
        assert!((180.0..220.0).contains(&harness.state().whole), "{}", harness.state().whole);
    }
}
