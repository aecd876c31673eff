//! Shows how often a line ran, in the margin of the source pane, and in its heading what those counts lack.

use eframe::egui::{Align2, FontId, Response, RichText, Sense, Ui, WidgetInfo, accesskit::Role, vec2};

use super::{button, progress, remark};
use crate::control::command::Command;
use crate::data::words::names;
use crate::input::ask::counts::Counts;
use crate::input::ask::{Answer, Effort, Noted as _, Request};
use crate::render::colors::Palette;

/// The width of the column, and of the gap at its end, in points.
pub(super) const WIDTH: f32 = 42.0;
const GAP: f32 = 7.0;
/// The share of the heading that a remark about the counts may take.
const REMARK: f32 = 0.5;

/// The count of one line, in a cell of this height.
pub(super) fn cell(ui: &mut Ui, line: usize, count: Option<usize>, height: f32) -> Response {
    let (area, response) = ui.allocate_exact_size(vec2(WIDTH, height), Sense::CLICK);
    let Some(count) = count else { return response };
    // A line that never ran is often the answer.
    let color = if count == 0 { ui.visuals().warn_fg_color } else { Palette::of(ui.visuals()).execution() };
    let right = area.right_center() - vec2(GAP, 0.0);
    ui.painter().text(right, Align2::RIGHT_CENTER, short(count), FontId::monospace(11.0), color);
    let exact = names::count(count, "execution");
    response.widget_info(|| WidgetInfo::labeled(Role::Button, true, format!("line {line}: {exact}")));
    response.on_hover_text(format!("{exact} in this test. Click to list them."))
}

/// `count` in at most five characters.
fn short(count: usize) -> String {
    match count {
        ..100_000 => count.to_string(),
        100_000..10_000_000 => format!("{}k", count / 1_000),
        10_000_000..1_000_000_000 => format!("{}M", count / 1_000_000),
        _ => ">999M".to_owned(),
    }
}

/// The progress of a replay, or what the counts lack and a button that replays. They are added from right to left.
pub(super) fn status(ui: &mut Ui, request: &Request<Counts>, commands: &mut Vec<Command>) {
    if request.needs_replay()
        && button(ui, "Count lines", "Build the tests, replay the run, and count this file's lines")
    {
        commands.push(Command::ReplayCounts);
    }
    let width = ui.available_width() * REMARK;
    let warning = ui.visuals().warn_fg_color;
    match (&request.answer, request.effort) {
        (Answer::Running(_), Effort::Read) | (Answer::Cancelled, _) => {}
        (Answer::Running(job), Effort::Replay) => progress(ui, job.progress(), width, commands),
        (Answer::Ready(counts), _) if counts.notes().is_empty() => {}
        (Answer::Ready(counts), _) => {
            remark(ui, RichText::new(counts.notes().join("; ")).color(warning), width);
        }
        // Most runs have no recording at first, which is nothing to warn about.
        (Answer::Failed(why), Effort::Read) => {
            remark(ui, RichText::new("no counts").weak(), width).on_hover_text(why);
        }
        (Answer::Failed(why), Effort::Replay) => {
            remark(ui, RichText::new(why).color(warning), width);
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_count_fits_its_column() {
        let counts = [0, 99_999, 100_000, 9_999_999, 10_000_000, usize::MAX];
        assert_eq!(counts.map(super::short), ["0", "99999", "100k", "9999k", "10M", ">999M"]);
    }
}
