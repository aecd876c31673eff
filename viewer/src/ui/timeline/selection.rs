//! Shows the selected event on the timeline: its blocks get a frame, and its messages get arrows.

use std::sync::Arc;

use eframe::egui::{Painter, Rect, Ui, pos2};
use peerscope_trace::model::{Dense, EventId};

use super::Timeline;
use crate::data::lane::Subject;
use crate::data::scene::Exchange;
use crate::render::paint::Canvas;
use crate::render::picture::Picture;

/// The messages of the selected event. They are cached, because dragging the cursor keeps the selection.
pub(super) fn exchange(timeline: &Timeline<'_>, ui: &Ui) -> Arc<Exchange> {
    let run = &timeline.loaded.run;
    let scene = &timeline.loaded.scene;
    let Some(event) = timeline.state.event.filter(|event| event.index() < run.trace().len()) else {
        return Arc::default();
    };
    let id = ui.scope_id().with("exchange");
    let key = (scene.version(), event);
    let kept = ui.data(|data| data.get_temp::<((u64, EventId), Arc<Exchange>)>(id));
    if let Some((_, exchange)) = kept.filter(|(of, _)| *of == key) {
        return exchange;
    }
    let exchange = Arc::new(run.facts(|facts| Exchange::of(facts, event)));
    ui.data_mut(|data| data.insert_temp(id, (key, Arc::clone(&exchange))));
    exchange
}

/// Paints a frame around each block that the selected event began, and around all parts of its leadership.
pub(super) fn paint(timeline: &Timeline<'_>, painter: &Painter, picture: &Picture) {
    let Some(event) = timeline.state.event else { return };
    let mut canvas = Canvas::new(painter);
    for placed in picture.blocks.iter().filter(|placed| placed.piece.count == 1) {
        let Some(lane) = timeline.loaded.scene.lanes.get(placed.lane as usize) else { continue };
        let Some(track) = lane.tracks.get(usize::from(placed.track)) else { continue };
        let index = placed.piece.first as usize;
        let is_of_leadership = lane.subject == Subject::Leaders && track.term_event(index) == Some(event);
        if track.block(index).begin == event || is_of_leadership {
            let rect = Rect::from_min_max(pos2(placed.left, placed.top), pos2(placed.right, placed.bottom));
            canvas.frame(rect.expand(1.0), 1.5, timeline.palette.selection());
        }
    }
    canvas.paint(painter);
}
