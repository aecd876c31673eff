//! Controls the view while a trace is still being written. The view either scrolls with the end of the trace, or stays
//! where the user left it.
//!
//! Each reload can add rows, so this module also keeps the top visible row at the same position on the screen.

use peerscope_trace::model::EventId;

use super::again::again;
use super::navigation::whole;
use super::{Loaded, State};
use crate::data::scene::Scene;
use crate::render::layout::RowOf;
use crate::time::timescale::Span;

/// The position of the trace's end after jumping to it, as a fraction of the view's width.
const END: f64 = 0.92;

impl State {
    /// Sets whether the trace is still being written, and follows its end if so.
    pub fn set_live(&mut self, is_live: bool) {
        (self.live, self.at_end) = (is_live, is_live);
    }

    /// Starts or stops following the end of a growing trace. Starting brings the end into view.
    pub fn toggle_follow(&mut self, loaded: &Loaded) {
        (self.live, self.at_end) = (true, !self.at_end);
        let end = loaded.scene.span.end;
        if self.at_end && !self.view.contains(end) {
            let before = (self.view.length() as f64 * END) as i64;
            self.set_view(loaded, self.view.panned(end.saturating_sub(before).saturating_sub(self.view.begin)));
            self.update_rows(loaded);
        }
    }

    /// Updates the state after the user navigated. Moving the end of the trace out of view stops following it.
    pub(super) fn went(&mut self, loaded: &Loaded) {
        self.at_end &= self.view.contains(loaded.scene.span.end);
        self.stepped.take_if(|stepped| stepped.event != self.event);
        self.visited.take_if(|visited| visited.event != self.event);
        self.update_rows(loaded);
    }

    /// The view of a run that has grown since `before`.
    pub(super) fn grown(&self, before: &Scene, now: &Scene) -> Span {
        if !self.at_end {
            self.view
        } else if self.view == whole(before) {
            whole(now)
        } else {
            self.view.panned(now.span.end.saturating_sub(before.span.end))
        }
    }

    /// Returns an anchor for the top visible row, by which the row can be found again after a reload.
    pub(super) fn top_row(&self, before: &Loaded) -> Option<Anchor> {
        let row = self.layout.visible(self.scroll, self.scroll + 1.0).first()?;
        let (lane, is_heading) = match row.of {
            RowOf::Group(group) => (before.scene.groups.get(group)?.lanes.start, true),
            RowOf::Lane(lane) => (lane, false),
        };
        // No event belongs to a summary, but its first member starts with the same one.
        let members = before.scene.members(lane);
        let what = before.scene.lanes.get(members.min().unwrap_or(lane))?;
        // A lane keeps its first block when more events are appended.
        let track = what.tracks.iter().find(|track| !track.is_empty())?;
        let subject = std::mem::discriminant(&what.subject);
        Some(Anchor { first: track.block(0).begin, subject, is_heading, below: self.scroll - row.top })
    }

    /// The scroll offset that puts the row of `anchor` back at its previous screen position.
    pub(super) fn anchored(&self, anchor: &Anchor, before: &Loaded, loaded: &Loaded) -> Option<f64> {
        let (old, new) = (before.run.trace(), loaded.run.trace());
        let lanes = loaded.scene.lanes_of(new, again(old, new, anchor.first)?);
        let is_it = |lane: &usize| std::mem::discriminant(&loaded.scene.lanes[*lane].subject) == anchor.subject;
        let lane = lanes.into_iter().find(is_it)?;
        let group = loaded.scene.group_of(lane)?;
        let heading = || self.layout.rows().iter().find(|row| row.of == RowOf::Group(group)).copied();
        let row = if anchor.is_heading { heading()? } else { self.layout.row_of_lane(lane)? };
        Some(row.top + anchor.below)
    }
}

/// Identifies a row across reloads by its first event.
pub(super) struct Anchor {
    first: EventId,
    subject: std::mem::Discriminant<crate::data::lane::Subject>,
    is_heading: bool,
    /// How far the row's top edge is above the top of the strip, in points.
    below: f64,
}
