//! Builds the timeline lanes for tasks. A lane shows a task's lifetime, its waits, the locks that it held, and its
//! other events.
//!
//! A Raft lab spawns thousands of short tasks, so successive tasks of one peer and spawn site share a lane. If a site
//! still needs several lanes, a summary lane precedes them, and they can be folded into it.

pub(super) mod names;
mod pack;

use peerscope_detect::facts::{Hold, WaitOn};
use peerscope_trace::model::EventId;
use peerscope_trace::vocabulary::Kind;

use self::names::{Site, sites, words};
use self::pack::pack;
use super::locks::{hold_blocks, overlap};
use super::material::{Material, NEVER};
use super::owners::Job;
use super::{Whose, push_track};
use crate::data::lane::{Block, Lane, Look, Place, Subject, Track};

/// A site with no more tasks than this has no summary.
const FEW: usize = 4;

/// Appends the lanes of the group's tasks, ordered by spawn site.
pub(super) fn lanes(material: &Material<'_, '_>, whose: Whose, lanes: &mut Vec<Lane>) {
    if !whose.has_tasks() {
        return;
    }
    for site in sites(material, material.jobs(whose.peer())) {
        let packed = pack(material, &site.jobs);
        if packed.len() > 1 && site.jobs.len() > FEW {
            lanes.push(summary(material, &site, packed.len()));
        }
        lanes.extend(packed.iter().map(|jobs| lane(material, &site, jobs)));
    }
}

/// Builds the summary of the next `lanes` lanes, which shows how many of their tasks are alive, and their events.
fn summary(material: &Material<'_, '_>, site: &Site, lanes: usize) -> Lane {
    let mut blocks = overlap(site.jobs.iter().map(|job| alive(material, *job)), Look::Tasks);
    let mut tracks = Vec::new();
    if !blocks.is_empty() {
        tracks.push(Track::new(Place::Main, material.times, &blocks).with_heights());
        blocks.clear();
    }
    site.jobs.iter().for_each(|job| points(material, *job, &mut blocks));
    push_track(&mut tracks, Place::Points, material.times, &mut blocks);
    let (label, about) = words(material, site, &site.jobs, "overlapping");
    Lane { subject: Subject::Site { lanes: lanes as u32 }, label, about, tracks }
}

fn lane(material: &Material<'_, '_>, site: &Site, jobs: &[Job]) -> Lane {
    let mut tracks = Vec::new();
    let mut blocks = jobs.iter().map(|job| alive(material, *job)).collect();
    push_track(&mut tracks, Place::Main, material.times, &mut blocks);
    jobs.iter().for_each(|job| polls(material, *job, &mut blocks));
    push_track(&mut tracks, Place::Main, material.times, &mut blocks);
    jobs.iter().for_each(|job| waits(material, *job, &mut blocks));
    push_track(&mut tracks, Place::Main, material.times, &mut blocks);
    let mut strips = Strips::default();
    let holds = jobs.iter().flat_map(|job| material.holds_of_job(*job));
    holds.for_each(|(hold, contended)| strips.add(material, &hold, contended));
    strips.finish(material, &mut tracks);
    jobs.iter().for_each(|job| points(material, *job, &mut blocks));
    push_track(&mut tracks, Place::Points, material.times, &mut blocks);
    let (label, about) = words(material, site, jobs, "successive");
    Lane { subject: Subject::Tasks(jobs[0].task), label, about, tracks }
}

fn alive(material: &Material<'_, '_>, job: Job) -> Block {
    let is_open = material.is_alive_at_end(job) || waits_at_end(material, job);
    Block::new(job.first, (!is_open).then_some(job.last), Look::Alive)
}

fn waits_at_end(material: &Material<'_, '_>, job: Job) -> bool {
    material.trace.lifetime(job.task).end.is_none() && material.waits_of_job(job).any(|wait| wait.is_open())
}

/// Appends a block for each poll of an async `job`, which lasts until it returns `Pending` or ends.
fn polls(material: &Material<'_, '_>, job: Job, blocks: &mut Vec<Block>) {
    let events = material.polls_of_job(job);
    let over = alive(material, job).end;
    for (place, event) in events.iter().enumerate() {
        // If `Pending` was not recorded, the poll lasts until the next one.
        let end = events.get(place + 1).copied().or(over);
        if material.trace.event(*event).kind() == Some(Kind::TaskPoll) && end != Some(*event) {
            blocks.push(Block::new(*event, end, Look::Polled));
        }
    }
}

/// Appends the waits of `job`. The cases of a select end together, so only the first is drawn.
fn waits(material: &Material<'_, '_>, job: Job, blocks: &mut Vec<Block>) {
    let mut last_end = None;
    for wait in material.waits_of_job(job) {
        if last_end.is_some_and(|end| wait.begin < end) {
            continue;
        }
        last_end = Some(wait.end.unwrap_or(NEVER));
        blocks.push(Block::new(wait.begin, wait.lost.or(wait.end), wait_look(wait.on)));
        if let Some(lost) = wait.lost {
            blocks.push(Block::new(lost, wait.end, Look::Missing));
        }
    }
}

fn wait_look(on: WaitOn) -> Look {
    match on {
        WaitOn::Lock(_) => Look::WaitsForLock,
        WaitOn::Rpc(_) => Look::WaitsForReply,
        WaitOn::Join(_) => Look::WaitsForTask,
        WaitOn::Sleep { .. } | WaitOn::Timer(_) => Look::Sleeps,
        WaitOn::Condition(_) | WaitOn::Channel { .. } | WaitOn::Group(_) | WaitOn::Semaphore(_) | WaitOn::Poll => {
            Look::WaitsForOther
        }
    }
}

/// Appends a mark for each event of `job` that no interval or arrow represents.
fn points(material: &Material<'_, '_>, job: Job, blocks: &mut Vec<Block>) {
    let point = |id: &EventId| Some(Block::point(*id, point_look(material.trace.event(*id).kind())?));
    blocks.extend(material.points_of_job(job).iter().filter_map(point));
}

/// The kind of mark for a task's event, or `None` if an interval or an arrow represents it.
pub(super) fn point_look(kind: Option<Kind>) -> Option<Look> {
    use Kind::{
        Apply, ChanRecv, ChanSend, Commit, CondWait, Config, GroupWait, Invariant, LockAcquire, LockDowngrade, LockNew,
        LockRelease, LockUpgrade, LockWait, Log, LogAppend, LogTruncate, Lost, MsgDrop, MsgRecv, MsgSend, Persist,
        Progress, ReplyUsed, RpcRecv, RpcReply, RpcReturn, RpcSend, SemWait, Sleep, SleepEnd, Snapshot, SpanEnter,
        SpanExit, TaskBegin, TaskEnd, TaskJoin, TaskJoined, TaskPend, TaskPoll, TaskSpawn, TaskWake, TermChange,
        VarRead, VarWrite, Vote,
    };
    Some(match kind {
        None => Look::Other,
        Some(Log | SpanEnter | SpanExit) => Look::Line,
        Some(ReplyUsed) => Look::ReplyUsed,
        Some(VarRead) => Look::Read,
        Some(VarWrite) => Look::Write,
        Some(Invariant) => Look::Invariant,
        Some(Lost) => Look::Missing,
        Some(Vote) => Look::Vote,
        Some(LogAppend | LogTruncate | Commit | Apply | Progress | Snapshot) => Look::Log,
        Some(TermChange | Persist | Config) => Look::Term,
        Some(
            LockNew | LockWait | LockAcquire | LockRelease | LockUpgrade | LockDowngrade | TaskSpawn | TaskBegin
            | TaskEnd | TaskJoin | TaskJoined | TaskPoll | TaskPend | TaskWake | RpcSend | RpcRecv | RpcReply
            | RpcReturn | MsgSend | MsgRecv | MsgDrop | Sleep | SleepEnd | ChanSend | ChanRecv | CondWait | SemWait
            | GroupWait,
        ) => return None,
        Some(_) => Look::Other,
    })
}

/// The maximum number of strips per lane. Holds that are nested more deeply overlap in the last strip.
const STRIPS: usize = 6;

/// Distributes lock holds over strips by nesting depth.
#[derive(Default)]
pub(super) struct Strips {
    /// The blocks of each strip, and the event up to which the strip is occupied.
    strips: Vec<(Vec<Block>, EventId)>,
}

impl Strips {
    /// Adds a hold. Holds must be added in order of acquisition.
    pub(super) fn add(&mut self, material: &Material<'_, '_>, hold: &Hold, contended: bool) {
        let free = self.strips.iter().position(|(_, end)| *end <= hold.acquire);
        let place = free.unwrap_or(self.strips.len()).min(STRIPS - 1);
        if place == self.strips.len() {
            self.strips.push((Vec::new(), EventId(0)));
        }
        let (blocks, end) = &mut self.strips[place];
        let over = hold_blocks(material.trace, hold, contended, blocks);
        *end = (*end).max(over.unwrap_or(NEVER));
    }

    /// Appends the strips as tracks.
    pub(super) fn finish(self, material: &Material<'_, '_>, tracks: &mut Vec<Track>) {
        for (place, (mut blocks, _)) in (0_u8..).zip(self.strips) {
            push_track(tracks, Place::Strip(place), material.times, &mut blocks);
        }
    }
}
