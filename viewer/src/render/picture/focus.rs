//! Determines which lanes, blocks and arrows of a frame belong to the selected finding. The painter highlights those,
//! and dims the other lanes.

use std::collections::{BTreeMap, BTreeSet};

use peerscope_trace::model::{Event, EventId, VariableId};
use peerscope_trace::vocabulary::Kind;

use super::{Arrow, Emphasis, Placed, Reason, View};
use crate::data::words::names::variable_of;
use crate::render::layout::RowOf;

/// The maximum number of witnesses that are highlighted. More could not be distinguished anyway.
pub(super) const MOST: usize = 500;

/// The parts of a picture that belong to the selected finding. All other lanes are dimmed.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Focus {
    /// The lanes of the finding and its consequences, as indexes into [`crate::data::scene::Scene::lanes`]. If it is
    /// empty, no lane is dimmed.
    pub lanes: BTreeSet<u32>,
    /// The blocks that witnesses began, as indexes into [`super::Picture::blocks`].
    pub blocks: BTreeSet<usize>,
    /// The messages that witnesses sent or received, as indexes into [`super::Picture::arrows`].
    pub arrows: BTreeSet<usize>,
    /// The links from waiting witnesses to what they wait for.
    pub links: Vec<Link>,
    /// The links of the witnesses of the finding's first effect.
    pub effect_links: Vec<Link>,
    /// The links between consecutive witnesses of different tasks that access one variable: the two sides of a data
    /// race.
    pub races: Vec<Link>,
}

/// A link from a waiting witness to the event that blocks it, or between two accesses of one variable.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Link {
    /// The event that waits, or the later access.
    pub from: EventId,
    /// The event that began what is waited for, or the earlier access.
    pub to: EventId,
    /// The position of `from`, in points, clamped vertically to the strip.
    pub from_at: (f32, f32),
    /// The position of `to`, clamped likewise.
    pub to_at: (f32, f32),
}

impl Focus {
    /// Determines what to highlight for the selected finding.
    pub(super) fn new(view: &View<'_>, emphasis: Emphasis<'_>, blocks: &[Placed], arrows: &[Arrow]) -> Focus {
        if emphasis.witnesses.is_empty() {
            return Focus::default();
        }
        let witnesses = BTreeSet::from_iter(emphasis.witnesses.iter().take(MOST).copied());
        let messages = |reason: Reason| (0..arrows.len()).filter(|place| arrows[*place].reason == reason).collect();
        let links =
            |pairs: &[(EventId, EventId)]| pairs.iter().filter_map(|(from, to)| link(view, *from, *to)).collect();
        Focus {
            lanes: lanes(view, emphasis),
            blocks: (0..blocks.len()).filter(|place| is_begun(view, &blocks[*place], &witnesses)).collect(),
            arrows: messages(Reason::Witness),
            links: links(emphasis.links),

            effect_links: links(emphasis.effect_links),
            races: links(&races(view, &witnesses)),
        }
    }

    /// Whether the blocks of `lane` are dimmed.
    pub fn steps_back(&self, lane: u32) -> bool {
        !self.lanes.is_empty() && !self.lanes.contains(&lane)
    }
}

/// The lanes of the witnesses, and the lanes that the headings of their collapsed groups show.
fn lanes(view: &View<'_>, emphasis: Emphasis<'_>) -> BTreeSet<u32> {
    let events = emphasis.witnesses.iter().take(MOST).chain(emphasis.related.iter().take(MOST));
    let mut lanes: BTreeSet<u32> = BTreeSet::new();
    for lane in events.flat_map(|event| view.scene.lanes_of(view.trace, *event)) {
        lanes.insert(lane as u32);
        let band = view.scene.group_of(lane).and_then(|group| view.layout.lane_on(RowOf::Group(group)));
        lanes.extend(band.map(|band| band as u32));
    }
    lanes
}

/// Returns the pairs of consecutive accesses to one variable by different tasks, at least one of which writes. The
/// later access comes first.
fn races(view: &View<'_>, witnesses: &BTreeSet<EventId>) -> Vec<(EventId, EventId)> {
    let mut last: BTreeMap<VariableId, Event<'_>> = BTreeMap::new();
    let races = witnesses.iter().filter_map(|witness| {
        let access = view.trace.event(*witness);
        let before = last.insert(variable_of(access)?, access)?;
        let writes = [before, access].iter().any(|access| access.kind() == Some(Kind::VarWrite));
        (writes && before.line() != access.line()).then_some((access.id(), before.id()))
    });
    races.collect()
}

fn is_begun(view: &View<'_>, block: &Placed, witnesses: &BTreeSet<EventId>) -> bool {
    let track = || view.scene.lanes.get(block.lane as usize)?.tracks.get(usize::from(block.track));
    //  Merged runs are skipped, because the cited block cannot be seen in them.
    block.piece.count == 1
        && block.piece.begin < block.piece.end
        && track().is_some_and(|track| witnesses.contains(&track.block(block.piece.longest as usize).begin))
}

fn link(view: &View<'_>, from: EventId, to: EventId) -> Option<Link> {
    let (top, bottom) = view.strip();
    let at = |event: EventId| {
        let x = view.viewport.scale.x(view.times.at(event));
        Some((x, view.middle_of(view.scene.lane_of(view.trace, event)?)?))
    };
    let ((from_x, from_y), (to_x, to_y)) = (at(from)?, at(to)?);
    // From the heading of a collapsed peer, a link would run along its role. Its strip of locks names the waiter.
    let is_collapsed = view.layout.is_collapsed(view.scene.lane_of(view.trace, from)?);
    let is_seen = from_y.max(to_y) >= top && from_y.min(to_y) <= bottom && !is_collapsed;
    is_seen.then(|| Link {
        from,
        to,
        from_at: (from_x, from_y.clamp(top, bottom)),
        to_at: (to_x, to_y.clamp(top, bottom)),
    })
}
