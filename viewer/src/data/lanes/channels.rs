//! Builds the timeline lanes for channels. A lane shows how many values are buffered, and how many tasks wait to send
//! or to receive.
//!
//! The buffered count is derived from completed sends and receives. That is possible only if the channel's creation was
//! recorded, each value goes to one receiver, and no events are missing. For any other channel, the lane shows the
//! receives and marks the count as unknown.

use peerscope_detect::facts::WaitOn;
use peerscope_trace::model::{ChannelId, EventId, Trace};
use peerscope_trace::vocabulary::{Body, ChanNew, Kind};

use super::locks::queue;
use super::material::{Material, NEVER};
use super::things::{Life, Things, common_name, labels_by, name_of};
use super::{Whose, push_track, shown};
use crate::data::lane::{Block, Lane, Look, Place, Subject, Track};
use crate::data::words::names;

/// The noun used in labels.
const SORT: &str = "channel";

/// Collects the channels and their events.
pub(super) fn things(trace: &Trace) -> Things<ChannelId> {
    use Kind::{ChanClose, ChanNew, ChanReceived, ChanRecv, ChanSend, ChanSent};
    let kinds = [ChanNew, ChanSend, ChanSent, ChanRecv, ChanReceived, ChanClose];
    let life = |channel, events: &[EventId]| life(trace, channel, events);
    Things::new(trace, trace.tables().channels.len(), &kinds, names::channel_of, life)
}

/// Appends the lanes of the group's channels. Unused channels get no lane.
pub(super) fn lanes(material: &Material<'_, '_>, whose: Whose, lanes: &mut Vec<Lane>) {
    if !whose.has_tasks() {
        return;
    }
    let rows: Vec<&[ChannelId]> = material.channels.of(whose.peer()).collect();
    for (row, label) in rows
        .iter()
        .zip(labels_by(SORT, &material.trace.tables().channels, &rows, |channel| channel_name(material.trace, channel)))
    {
        let mut walk = Walk::default();
        row.iter().for_each(|channel| walk.channel(material, *channel));
        let about = walk.about(material, row);
        lanes.push(Lane { subject: Subject::Channel(row[0]), label, about, tracks: walk.tracks(material) });
    }
}

/// The name of a channel without the word "channel".
fn channel_name(trace: &Trace, channel: ChannelId) -> String {
    trace.label_of(channel).map_or_else(|| name_of(SORT, &trace.tables().channels, channel), names::name)
}

/// Returns the name and lifetime that decide a channel's lane, or `None` if it was never used. A closed channel frees
/// its lane after its last event.
fn life(trace: &Trace, channel: ChannelId, events: &[EventId]) -> Option<Life> {
    let mut kinds = events.iter().filter_map(|event| trace.event(*event).kind());
    let is_used = kinds.any(|kind| !matches!(kind, Kind::ChanNew | Kind::ChanClose));
    let name = names::object(SORT, trace, channel);
    is_used.then(|| Life { name, until: end_of(trace, events).unwrap_or(NEVER) })
}

/// Returns the channel's creation event, which is its first event if it was recorded.
fn made<'t>(trace: &'t Trace, events: &[EventId]) -> Option<ChanNew<'t>> {
    trace.event(*events.first()?).typed()
}

/// Builds the tracks of one lane from its successive channels.
#[derive(Default)]
struct Walk {
    stored: Vec<Block>,
    senders: Vec<Block>,
    receivers: Vec<Block>,
    points: Vec<Block>,
    sent: usize,
    received: usize,
    /// The reason why the queue length of one of the channels is unknown.
    unknown: Option<&'static str>,
}

impl Walk {
    fn channel(&mut self, material: &Material<'_, '_>, channel: ChannelId) {
        let (trace, events) = (material.trace, material.channels.events(channel));
        let Some(first) = events.first().copied() else { return };
        let mut has_depths = false;
        match made(trace, events) {
            None => self.unknown_from(first, end_of(trace, events), "its creation was not recorded"),
            Some(ChanNew { flavor: Some("watch" | "broadcast"), .. }) => {
                self.unknown = self.unknown.or(Some("every receiver gets every value"));
            }
            // An unbuffered channel hands each value over directly and never stores one.
            Some(ChanNew { capacity: Some(0), .. }) => {}
            Some(made) => {
                has_depths = true;
                let end = end_of(trace, events);
                let lost = material.unknown_after(first).filter(|lost| end.is_none_or(|end| *lost <= end));
                let known = lost.map_or(events.len(), |lost| events.partition_point(|event| *event < lost));
                self.depths(trace, &events[..known], made.capacity, lost.or(end));
                lost.into_iter().for_each(|lost| self.unknown_from(lost, end, "events are missing"));
            }
        }
        self.count_transfers(trace, events, has_depths);
        let mut steps = Vec::new();
        for (sends, look, blocks) in
            [(true, Look::WaitToSend, &mut self.senders), (false, Look::WaitToReceive, &mut self.receivers)]
        {
            let waits = material.waits_on_channel(channel);
            let own = waits.filter(|wait| matches!(wait.on, WaitOn::Channel { sends: other, .. } if other == sends));
            queue(own, look, &mut steps, blocks);
        }
    }

    fn unknown_from(&mut self, event: EventId, end: Option<EventId>, why: &'static str) {
        self.stored.push(Block::new(event, end, Look::Missing));
        self.unknown = self.unknown.or(Some(why));
    }

    /// Counts sends and receives, and marks where the channel was closed. Also marks each receive, unless `has_depths`.
    fn count_transfers(&mut self, trace: &Trace, events: &[EventId], has_depths: bool) {
        for event in events.iter().map(|event| trace.event(*event)) {
            match event.body() {
                Body::ChanSent(body) if is_ok(body.outcome) => self.sent += 1,
                Body::ChanReceived(body) if is_ok(body.outcome) => {
                    self.received += 1;
                    self.points.extend((!has_depths).then(|| Block::point(event.id(), Look::Read)));
                }
                Body::ChanClose(_) => self.points.push(Block::point(event.id(), Look::Other)),
                _ => {}
            }
        }
    }

    /// Appends blocks for the number of buffered values up to `end`. `capacity` is `None` for an unbounded channel.
    fn depths(&mut self, trace: &Trace, events: &[EventId], capacity: Option<u64>, end: Option<EventId>) {
        // If sends carry item ids, a value received without one was sent while recording was off.
        let mut sends = events.iter().filter_map(|event| match trace.event(*event).body() {
            Body::ChanSent(body) if is_ok(body.outcome) => Some(body.item.is_some()),
            _ => None,
        });
        let have_names = sends.next().unwrap_or(false);
        let most = capacity.unwrap_or(u64::MAX).min(u64::from(u8::MAX)) as i64;
        let (mut inside, mut depth) = (0_i64, 0_u8);
        for event in events.iter().map(|event| trace.event(*event)) {
            inside += match event.body() {
                Body::ChanSent(body) if is_ok(body.outcome) => 1,
                Body::ChanReceived(body) if is_ok(body.outcome) && (body.item.is_some() || !have_names) => -1,
                _ => continue,
            };
            // A send and its receive can be recorded in either order, so the count can briefly be out of range.
            let now = inside.clamp(0, most) as u8;
            if now == depth {
                continue;
            }
            if let Some(last) = self.stored.last_mut().filter(|_| depth > 0) {
                last.end = Some(event.id());
            }
            if now > 0 {
                self.stored.push(Block { depth: now, ..Block::new(event.id(), None, Look::Stored) });
            }
            depth = now;
        }
        if let Some(last) = self.stored.last_mut().filter(|_| depth > 0) {
            last.end = end;
        }
    }

    /// The tooltip of the lane's label.
    fn about(&self, material: &Material<'_, '_>, row: &[ChannelId]) -> String {
        let (trace, events) = (material.trace, material.channels.events(row[0]));
        let made = made(trace, events);
        let room = match made {
            Some(ChanNew { capacity: Some(0), .. }) => " (unbuffered)",
            Some(ChanNew { capacity: Some(room), .. }) => &format!(" with capacity {room}"),
            _ => "",
        };
        let src = events.first().filter(|_| made.is_some()).and_then(|first| trace.event(*first).src());
        let src = src.map_or_else(String::new, |src| format!(", created at {}", shown(src)));
        let name = common_name(row, |channel| channel_name(trace, channel));
        let who = match row.len() {
            1 => format!("Channel {name}{room}{src}"),
            count => format!("{count} successive channels “{name}”, the first{room}{src}"),
        };
        let unknown = self.unknown.map_or_else(String::new, |why| format!(" Queue length unknown: {why}."));
        let values = names::count(self.sent, "value");
        format!("{who}: {values} sent, {} received.{unknown}", names::grouped(self.received))
    }

    fn tracks(mut self, material: &Material<'_, '_>) -> Vec<Track> {
        let mut tracks = Vec::new();
        push_track(&mut tracks, Place::Main, material.times, &mut self.stored);
        tracks = tracks.into_iter().map(Track::with_heights).collect();
        // If the channel never buffers a value, the waiting tasks take the main part of the row.
        let places = [Place::Main, Place::Strip(0), Place::Strip(1)].into_iter().skip(tracks.len());
        let waits = [self.senders, self.receivers].into_iter().filter(|blocks| !blocks.is_empty());
        for (place, mut blocks) in places.zip(waits) {
            push_track(&mut tracks, place, material.times, &mut blocks);
        }
        push_track(&mut tracks, Place::Points, material.times, &mut self.points);
        tracks
    }
}

fn is_ok(outcome: Option<&str>) -> bool {
    matches!(outcome, None | Some("ok"))
}

/// Returns the last event of a closed channel, where its blocks end. Returns `None` if it was never closed.
fn end_of(trace: &Trace, events: &[EventId]) -> Option<EventId> {
    // Search backwards, because few events follow a close.
    let is_close = |event: &EventId| trace.event(*event).kind() == Some(Kind::ChanClose);
    events.last().copied().filter(|_| events.iter().rev().any(is_close))
}
