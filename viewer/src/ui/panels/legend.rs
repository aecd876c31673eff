//! The legend dialog, which explains each symbol of the timeline. Its samples are drawn by the timeline's own painting
//! code.

use eframe::egui::{Context, Grid, Id, Modal, Rect, RichText, ScrollArea, Sense, Ui, vec2};
use peerscope_detect::facts::OutageKind;
use peerscope_detect::finding::Severity;
use peerscope_trace::model::{EventId, PeerId};

use crate::control::command::Command;
use crate::data::fold::Piece;
use crate::data::lane::Look;
use crate::data::scene::{Fate, Stream, Tie};
use crate::render::colors::Palette;
use crate::render::paint;
use crate::render::picture::{self as pictures, Arrow, Band, Hatch, Marker, Picture, Placed, TieLine};
use crate::time::timescale::Span;

/// The size of a sample, in points.
const SAMPLE: (f32, f32) = (104.0, 18.0);
/// The dialog's width, in points, which fits a window of 1000 points.
const WIDTH: f32 = 880.0;

/// The kind of a sample.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Sample {
    /// A block with a label.
    Block(Look, &'static str),
    /// A block that is still open when the trace ends.
    Endless(Look, &'static str),
    /// A role during an outage.
    Shaded(OutageKind),
    /// A merged run of blocks.
    Folded(Look),
    /// A block that a finding cites.
    Blamed(Look),
    /// A single event.
    Point(Look),
    /// An arrow: its outcome, its number of messages, and whether it is a reply.
    Message(Fate, u32, bool),
    /// A message whose other end is on a hidden lane.
    Cut,
    /// A bundle: its number of messages, and how many of them failed.
    Bundle(u64, u64),
    /// The bands of two steady streams of messages, of which the second fails.
    Steady,
    /// A line between tasks.
    Tied,
    /// The hatching where events are missing.
    Missing,
    /// A break in the compressed axis.
    Break,
    /// A witness, of the selected finding if it has a number.
    Witness(Option<u32>),
}

use Sample::{
    Blamed, Block, Break, Bundle, Cut, Endless, Folded, Message, Missing, Point, Shaded, Steady, Tied, Witness,
};

/// The left column: roles, tasks, locks and other blocks.
const BLOCKS: &[(Sample, &str)] = &[
    (Block(Look::Leader, "leader · term 2"), "leader; a term has the same color on every peer"),
    (Block(Look::Candidate, "candidate"), "candidate in an election"),
    (Block(Look::PreCandidate, "pre-candidate"), "in the pre-vote phase"),
    (Block(Look::Follower, "follower"), "follower, or a custom role (outlined)"),
    (Block(Look::Down, "stopped"), "the peer is down"),
    (Shaded(OutageKind::Disconnected), "grayed, under a bar: the peer is disconnected or down"),
    (Shaded(OutageKind::Partitioned), "dashed bar: the peer is partitioned from the others"),
    (Block(Look::Alive, ""), "a task is alive and not waiting"),
    (Block(Look::Tasks, ""), "folded tasks of one spawn site; taller means more"),
    (Block(Look::Polled, "runs"), "an async task is polled; between polls it is pending"),
    (Block(Look::WaitsForLock, "waits"), "a task waits for a lock"),
    (Block(Look::WaitsForReply, "waits"), "a task waits for the reply to an RPC"),
    (Block(Look::WaitsForTask, "waits"), "a task joins another (dotted), or waits for something else"),
    (Block(Look::Sleeps, "sleeps"), "a task sleeps"),
    (Endless(Look::WaitsForLock, "waits"), "torn edge: unfinished when the trace ends"),
    (Block(Look::Held, "held"), "a lock is held; below a task: the task holds it"),
    (Block(Look::HeldContended, "held"), "a lock is contended"),
    (Block(Look::HeldShared, "2 readers"), "a lock is held for reading"),
    (Block(Look::HeldByTwo, "2 holders"), "two tasks hold an exclusive lock at once"),
    (Block(Look::Queue, "2 wait"), "tasks waiting for the lock; darker red means more"),
    (Block(Look::Stored, "2 values"), "a channel's queue length; taller means more"),
    (Block(Look::WaitToSend, ""), "below a channel: tasks wait to send (dotted: to receive)"),
    (Block(Look::Value, "7"), "the value of a shared variable"),
    (Block(Look::Operation, "get x"), "a client operation; striped: unsuccessful"),
    (Block(Look::Phase, "phase"), "a test, or a phase of it"),
    (Block(Look::Fault, "partition"), "a fault injected by the test"),
    (Folded(Look::Held), "comb: many blocks, too small to draw separately"),
];

/// The right column: messages, events and findings.
const REST: &[(Sample, &str)] = &[
    (Message(Fate::Arrived, 1, false), "a delivered request or message"),
    (Message(Fate::Arrived, 1, true), "dashed: a reply"),
    (Message(Fate::Arrived, 20, false), "thick: merged messages, colored by the worst outcome"),
    (Steady, "steady messages, such as heartbeats; hollow: they fail"),
    (Bundle(3_100, 12), "message rate; dashed and crossed: some failed"),
    (Message(Fate::StaleTerm, 1, true), "a stale reply: the caller is in a later term"),
    (Message(Fate::Late, 1, true), "a reply sent after its caller had given up"),
    (Message(Fate::NotTaken, 1, true), "a reply sent in time but never received"),
    (Message(Fate::Dropped, 3, false), "lost in transit, with a count if several"),
    (Message(Fate::Unanswered, 1, false), "no reply in the trace"),
    (Message(Fate::Unknown, 1, false), "guessed or unknown"),
    (Cut, "ring: leads to a hidden lane; click to go there"),
    (Tied, "a spawn, wakeup or handoff between tasks"),
    (Point(Look::Vote), "a vote"),
    (Point(Look::Log), "the replicated log: append, commit, apply, …"),
    (Point(Look::Term), "a new term"),
    (Block(Look::LogLength, ""), "below a role: the last log index"),
    (Block(Look::Committed, ""), "commitIndex; dots: lastApplied"),
    (Point(Look::ReplyUsed), "a reply is acted on"),
    (Point(Look::Line), "a log message"),
    (Point(Look::Write), "a shared variable is written"),
    (Point(Look::Read), "hollow: it is read, or a value received"),
    (Missing, "events are missing: the state shown may be stale"),
    (Break, "idle time omitted from the compressed axis (C)"),
    (Witness(Some(1)), "a numbered witness of the selected finding"),
    (Witness(None), "a witness of another finding: red error, amber warning"),
    (Blamed(Look::Held), "corner and line: involved in a finding"),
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
            Grid::new("legend").num_columns(4).min_row_height(SAMPLE.1).spacing([10.0, 0.5]).show(ui, |ui| {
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
        Block(_, label) | Endless(_, label) if !label.is_empty() => vec![label.to_owned()],
        _ => Vec::new(),
    };
    let streams = if sample == Steady { vec![stream(0), stream(1)] } else { Vec::new() };
    let halves = [rect.with_max_x(rect.center().x), rect.with_min_x(rect.center().x)];
    let bands = Vec::from_iter(streams.iter().zip(halves).map(|(stream, half)| band(stream, half.shrink(3.0))));
    let extras = paint::Extras { bands: &bands, ..paint::Extras::NONE };
    paint::picture(&ui.painter_at(rect), &picture(sample, rect), palette, &label, extras, &|| ());
    ui.label(RichText::new(words).size(12.0));
}

/// The sample as a picture of the timeline that fills `rect`.
fn picture(sample: Sample, rect: Rect) -> Picture {
    let (middle, y) = (rect.center().x, rect.center().y);
    let block = |look| vec![placed(look, rect)];
    match sample {
        Block(look, _) => Picture { blocks: block(look), ..Picture::default() },
        Endless(look, _) => {
            let blocks = vec![Placed { open: true, ..placed(look, rect) }];
            Picture { blocks, end: Some(rect.right() - 3.0), ..Picture::default() }
        }
        Shaded(kind) => {
            let rect = [middle, rect.top(), rect.right() - 3.0, rect.bottom()];
            let shade = pictures::Shade { kind, events: (EventId(0), None), count: 1, coverage: 1.0, rect };
            Picture { blocks: block(Look::Follower), shades: vec![shade], ..Picture::default() }
        }
        Folded(look) => {
            let blocks = vec![Placed { piece: piece(40, None), ..placed(look, rect) }];
            Picture { blocks, ..Picture::default() }
        }
        Blamed(look) => {
            let blocks = vec![Placed { piece: piece(1, Some(Severity::Error)), ..placed(look, rect) }];
            Picture { blocks, ..Picture::default() }
        }
        Point(look) => {
            let blocks = vec![Placed { left: middle, right: middle + 1.0, ..placed(look, rect) }];
            Picture { blocks, ..Picture::default() }
        }
        Message(fate, count, is_reply) => {
            let arrived = matches!(fate, Fate::Arrived | Fate::StaleTerm);
            let (from, to) = ((rect.left() + 8.0, y - 5.0), (rect.right() - 12.0, y + 5.0));
            let (piece, cut) = (piece(count, None), None);
            let arrow = Arrow { route: 0, piece, fate, is_reply, from, to, arrived, others: 0, cut };
            Picture { arrows: vec![arrow], ..Picture::default() }
        }
        Cut => {
            let mut whole = picture(Message(Fate::Arrived, 1, false), rect);
            let cut = Some(pictures::Cut { event: EventId(0), is_sender: false });
            whole.arrows.iter_mut().for_each(|arrow| arrow.cut = cut);
            whole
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
        Bundle(count, wrong) => {
            let (between, strands) = ((PeerId(0), PeerId(1)), Vec::new());
            let (x, y, span) = (rect.left() + 12.0, (rect.top() + 1.0, rect.bottom() - 3.0), Span::new(0, 1));
            let lasts = 10_000_000_000;
            let bundle = pictures::Bundle { between, strands, count, wrong, span, lasts, x, y };
            Picture { bundles: vec![bundle], ..Picture::default() }
        }
        // Bands are not part of a picture.
        Steady => Picture::default(),
        Break => {
            let one = pictures::Break { left: rect.left() + 3.0, right: rect.right() - 3.0, length: 3_200_000_000 };
            Picture { breaks: vec![one], ..Picture::default() }
        }
        Witness(number) => {
            let at = (middle, y);
            let severity = if number.is_some() { Severity::Error } else { Severity::Warning };
            let marker = Marker { event: EventId(0), number, severity, at, disc: at };
            Picture { markers: vec![marker], ..Picture::default() }
        }
    }
}

/// A stream of one message, which may have `failed`.
fn stream(failed: usize) -> Stream {
    Stream {
        from: PeerId(0),
        to: PeerId(1),
        method: None,
        term: 2,
        sends: vec![0],
        span: Span::new(0, 1),
        time: Span::new(0, 1),
        period: 1,
        is_calls: false,
        heartbeats: 0,
        failed,
        returned: 0,
    }
}

fn band(stream: &Stream, rect: Rect) -> Band<'_> {
    let ticks = (0..8_u8).map(|tick| rect.left() + rect.width() * f32::from(tick) / 8.0).collect();
    Band { stream, rect: [rect.left(), rect.top(), rect.right(), rect.bottom()], ticks, stops: true }
}

fn placed(look: Look, rect: Rect) -> Placed {
    Placed {
        lane: 0,
        track: 0,
        piece: piece(1, None),
        look,
        left: rect.left() + 3.0,
        right: rect.right() - 3.0,
        top: rect.top() + 1.0,
        bottom: rect.bottom() - 1.0,
        open: false,
        term: 2,
        depth: 2,
        level: if look == Look::Stored || look.is_level() { 0.6 } else { 1.0 },
    }
}

fn piece(count: u32, worst: Option<Severity>) -> Piece {
    Piece { first: 0, count, begin: 0, end: 1, longest: 0, busy: 1, worst, grade: 0 }
}

#[cfg(test)]
mod tests {
    use egui_kittest::Harness;
    use egui_kittest::kittest::Queryable;

    use super::*;

    #[test]
    fn every_fate_of_a_message_is_explained() {
        for fate in Fate::ALL {
            let is_explained = REST.iter().any(|(sample, _)| matches!(sample, Message(of, ..) if *of == fate));
            assert!(is_explained, "{fate:?}");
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
            let lines = picture.arrows.len() + picture.bundles.len() + picture.ties.len();
            let grounds = picture.hatches.len() + picture.breaks.len();
            let count = picture.blocks.len() + lines + grounds + picture.markers.len();
            assert!(count > 0 || *sample == Steady, "{words}");
            let inside = |block: &Placed| rect.left() <= block.left && block.right <= rect.right();
            assert!(picture.blocks.iter().all(inside), "{words}");
        }
    }
}
