//! The legend dialog, which explains each symbol of the timeline. Its samples are drawn by the timeline's own painting
//! code.

use eframe::egui::{Context, Grid, Id, Modal, Rect, RichText, ScrollArea, Sense, Ui, vec2};
use peerscope_detect::facts::OutageKind;
use peerscope_detect::finding::Severity;
use peerscope_trace::model::{EventId, RpcId};

use crate::control::command::Command;
use crate::data::fold::Piece;
use crate::data::lane::Look;
use crate::data::scene::{Fate, Leg, Tie};
use crate::render::colors::Palette;
use crate::render::paint;
use crate::render::picture::{
    self as pictures, Arrow, Focus, Hatch, Link, Marker, Picture, Placed, Reason, Stop, TieLine,
};

/// The size of a sample, in points.
const SAMPLE: (f32, f32) = (104.0, 22.0);
/// The dialog's width, in points, which fits a window of 1000 points.
const WIDTH: f32 = 880.0;

/// The kind of a sample.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Sample {
    /// A block with a label.
    Block(Look, &'static str),
    /// A role during an outage.
    Shaded,
    /// Single events.
    Ticks(Look),
    /// An arrow: its outcome, and whether it is a reply.
    Message(Fate, bool),
    /// A line between tasks.
    Tied,
    /// The hatching where events are missing.
    Missing,
    /// A break in the compressed axis.
    Break,
    /// A witness of the selected finding, and one of another.
    Witness,
    /// A link between two witnesses.
    Linked,
    /// The causal chain of the selected event.
    Chain,
}

use Sample::{Block, Break, Chain, Linked, Message, Missing, Shaded, Ticks, Tied, Witness};

/// The left column: blocks.
const BLOCKS: &[(Sample, &str)] = &[
    (Block(Look::Leader, "leader · term 2"), "a leader (L2); in the row “leader”: it reaches a majority"),
    (Block(Look::Candidate, "candidate t3"), "outlined: a candidate (C3); click it to see its election"),
    (Block(Look::Follower, "follower"), "a follower, a time without a leader, or a live task"),
    (Shaded, "pale, under a line: disconnected, partitioned or down"),
    (Block(Look::Down, "stopped"), "down, asleep, or in an unknown role"),
    (Block(Look::Step, "one(7)"), "a step, peers that are cut off, an operation or a value"),
    (Block(Look::Held, "holder"), "a lock is held"),
    (Block(Look::HeldContended, "holder · 2 tasks wait"), "a lock is held while tasks wait for it"),
    (Block(Look::WaitsForLock, "waits"), "a task waits for a lock"),
    (Block(Look::WaitsForReply, "waits"), "a task waits for a reply, a channel or another task"),
    (Block(Look::Failed, "failed"), "a failed test, two leaders in a term, or two holders"),
];

/// The right column: messages, events and findings.
const REST: &[(Sample, &str)] = &[
    (Ticks(Look::Sent), "messages when they were sent, or other events"),
    (Ticks(Look::Lost), "messages that were lost"),
    (Message(Fate::Arrived, false), "a request or a message: selected, or one of few"),
    (Message(Fate::Arrived, true), "a reply"),
    (Message(Fate::Dropped, false), "lost in transit"),
    (Message(Fate::Unanswered, false), "no arrival in the trace, or on a hidden lane"),
    (Tied, "a spawn, wakeup or handoff between tasks"),
    (Witness, "witnesses; those of the selected finding have numbers"),
    (Linked, "from a witness that waits to the holder of its lock"),
    (Chain, "what led to the selected event, while its past is shown"),
    (Missing, "events are missing: the state shown may be stale"),
    (Break, "idle time omitted from the compressed axis"),
];

/// Shows the legend as a modal dialog.
pub fn show(context: &Context, commands: &mut Vec<Command>) {
    let modal = Modal::new(Id::unique("legend")).show(context, |ui| {
        let screen = ui.ctx().content_rect();
        ui.set_width(WIDTH.min(screen.width() - 40.0));
        ui.heading("Legend");
        ui.add_space(4.0);
        let height = (screen.height() - 110.0).max(120.0);
        ScrollArea::both().min_scrolled_height(height).max_height(height).auto_shrink([false, true]).show(ui, |ui| {
            let palette = Palette::of(ui.visuals());
            Grid::new("legend").num_columns(4).min_row_height(SAMPLE.1).spacing([10.0, 4.0]).show(ui, |ui| {
                for line in 0..BLOCKS.len().max(REST.len()) {
                    for column in [BLOCKS, REST] {
                        match column.get(line) {
                            Some((sample, words)) => entry(ui, *sample, words, palette),
                            None => (0..2).for_each(|_| drop(ui.label(""))),
                        }
                    }
                    ui.end_row();
                }
            });
        });
        ui.add_space(4.0);
        ui.button("Close").clicked()
    });
    if modal.inner || modal.should_close() {
        commands.push(Command::ToggleLegend);
    }
}

fn entry(ui: &mut Ui, sample: Sample, words: &str, palette: Palette) {
    let (rect, _) = ui.allocate_exact_size(vec2(SAMPLE.0, SAMPLE.1), Sense::hover());
    let label = |_: &Placed| match sample {
        Block(_, label) => vec![label.to_owned()],
        _ => Vec::new(),
    };
    paint::picture(&ui.painter_at(rect), &picture(sample, rect), palette, &label, paint::Extras::NONE, &|| ());
    ui.label(RichText::new(words).size(12.0));
}

/// The sample as a picture of the timeline that fills `rect`.
fn picture(sample: Sample, rect: Rect) -> Picture {
    let (middle, y) = (rect.center().x, rect.center().y);
    let block = |look| vec![placed(look, rect)];
    match sample {
        Block(look, _) => Picture { blocks: block(look), ..Picture::default() },
        Shaded => {
            let kind = OutageKind::Disconnected;
            let rect = [middle, rect.top(), rect.right() - 4.0, rect.bottom()];
            let shade = pictures::Shade { kind, events: (EventId(0), None), count: 1, coverage: 1.0, rect };
            Picture { blocks: block(Look::Leader), shades: vec![shade], ..Picture::default() }
        }
        Ticks(look) => {
            let tick = |x: f32| Placed { left: middle + x, right: middle + x + 1.0, ..placed(look, rect) };
            Picture { blocks: [-30.0, -26.0, -22.0, 0.0, 18.0, 22.0].map(tick).into(), ..Picture::default() }
        }
        Message(fate, is_reply) => {
            let receipt = (fate == Fate::Arrived).then_some(EventId(1));
            let message = crate::data::scene::Message::Rpc(RpcId(0));
            let leg = Leg { from: EventId(0), to: receipt, message, is_reply, fate };
            let (from, to) = ((rect.left() + 8.0, y - 5.0), (rect.right() - 12.0, y + 5.0));
            let arrow = Arrow { id: (0, 0), leg, reason: Reason::Selected, from, to, cut: None };
            Picture { arrows: vec![arrow], ..Picture::default() }
        }
        Tied => {
            let (from, to) = ((rect.left() + 8.0, y - 5.0), (rect.right() - 12.0, y + 5.0));
            let tie = Tie { from: EventId(0), to: EventId(1) };
            Picture { ties: vec![TieLine { tie, from, to, is_own: true }], ..Picture::default() }
        }
        Missing => {
            let rect = [rect.left() + 3.0, rect.top() + 1.0, rect.right() - 3.0, rect.bottom() - 1.0];
            let hatch = Hatch { missing: 0, count: 1, is_faint: false, rect };
            Picture { blocks: block(Look::Follower), hatches: vec![hatch], ..Picture::default() }
        }
        Linked => {
            let from_at = (rect.right() - 8.0, y);
            let to_at = (middle - 14.0, y);
            let links = vec![Link { from: EventId(1), to: EventId(0), from_at, to_at }];
            let mut witnesses = picture(Witness, rect);
            witnesses.markers.truncate(1);
            Picture { focus: Focus { links, ..Focus::default() }, ..witnesses }
        }
        Chain => {
            let stop = |at| Stop { event: EventId(0), at, is_told: true };
            let way = vec![stop((rect.right() - 12.0, y + 5.0)), stop((rect.left() + 8.0, y - 5.0))];
            Picture { way, ..Picture::default() }
        }
        Break => {
            let one = pictures::Break { left: rect.left() + 3.0, right: rect.right() - 3.0, length: 3_200_000_000 };
            Picture { breaks: vec![one], ..Picture::default() }
        }
        Witness => {
            let marker = |(number, x): (Option<u32>, f32)| Marker {
                event: EventId(0),
                number,
                severity: Severity::Error,
                at: (x, y),
                disc: (x, y),
            };
            Picture {
                markers: [(Some(1), middle - 14.0), (None, middle + 14.0)].map(marker).into(),
                ..Picture::default()
            }
        }
    }
}

fn placed(look: Look, rect: Rect) -> Placed {
    Placed {
        lane: 0,
        track: 0,
        piece: Piece { first: 0, count: 1, begin: 0, end: 1, longest: 0, busy: 1, grade: 0 },
        look,
        left: rect.left() + 3.0,
        right: rect.right() - 3.0,
        top: rect.top() + 3.0,
        bottom: rect.bottom() - 1.0,
        open: false,
        level: 1.0,
    }
}

#[cfg(test)]
mod tests {
    use egui_kittest::Harness;
    use egui_kittest::kittest::Queryable;

    use super::*;

    #[test]
    fn at_most_25_marks_explain_every_fill() {
        assert!(BLOCKS.len() + REST.len() <= 25);
        let looks = BLOCKS.iter().chain(REST).filter_map(|(sample, _)| match sample {
            Block(look, _) | Ticks(look) => Some(*look),
            Missing => Some(Look::Missing),
            _ => None,
        });
        let palette = Palette::new(false);
        let explained = Vec::from_iter(looks.map(|look| palette.fill(look)));
        for look in Look::ALL {
            assert!(explained.contains(&palette.fill(look)), "{look:?}");
        }
    }

    #[test]
    fn legend_fits_a_small_window() {
        let size = vec2(1000.0, 600.0);
        let show_if = |ui: &mut Ui, is_open: &mut bool| {
            if *is_open {
                show(ui.ctx(), &mut Vec::new());
            }
        };
        let mut harness = Harness::builder().with_size(size).build_ui_state(show_if, false);
        // Install the app's style some frames before the dialog opens, so that it is measured as in the real window.
        crate::render::colors::install(&harness.ctx);
        harness.run();
        *harness.state_mut() = true;
        harness.run();
        let window = Rect::from_min_size(Default::default(), size);
        let close = harness.get_by_label("Close").rect();
        for (_, words) in BLOCKS.iter().chain(REST) {
            let rect = harness.get_by_label(words).rect();
            assert!(window.contains_rect(rect), "{words}: {rect:?}");
            assert!(rect.bottom() <= close.top(), "{words} is hidden: {rect:?}");
        }
        assert!(window.contains_rect(close));
    }

    #[test]
    fn every_sample_draws_something_inside_its_rect() {
        let rect = Rect::from_min_size(Default::default(), vec2(SAMPLE.0, SAMPLE.1));
        for (sample, words) in BLOCKS.iter().chain(REST) {
            let picture = picture(*sample, rect);
            let lines = picture.arrows.len() + picture.ties.len() + picture.way.len();
            let grounds = picture.hatches.len() + picture.breaks.len();
            let count = picture.blocks.len() + lines + grounds + picture.markers.len();
            assert!(count > 0, "{words}");
            let inside = |block: &Placed| rect.left() <= block.left && block.right <= rect.right();
            assert!(picture.blocks.iter().all(inside), "{words}");
        }
    }
}
