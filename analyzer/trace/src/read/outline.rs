//! Builds a quick preview of a long run, which can be displayed while the full trace is still loading.
//!
//! The preview, or *outline*, keeps only the few events that show the run's tests, and the lifetimes, roles and terms
//! of its Raft peers. One parallel pass scans all records without decoding their fields. The kept records form smaller
//! chunks that refer to the same tables, so the ordinary reader can process them.

mod density;

use std::sync::atomic::{AtomicUsize, Ordering};

use peerscope_format::value::{Term, Value};
use peerscope_format::vocabulary::Kind;
use peerscope_format::wire::{
    self, Clock, EventChunk, Image, RawRecord, Records, put_context, put_head, put_simulated, put_task, put_term,
};
use rustc_hash::FxHashMap;

use self::density::Density;
use super::decode::corrupt;
use super::progress::Progress;
use super::scan::Scan;
use super::{ProblemKind, Reading, Unread};
use crate::parallel;

/// A preview of a long run.
#[derive(Debug)]
pub struct Outline {
    /// The events about tests, losses, and the lifetimes, roles and terms of peers, plus a few per peer that show when
    /// it was active. All other events are omitted, so their absence here means nothing.
    pub reading: Reading,
    /// How many events the run has.
    pub events: usize,
    /// A histogram of all events over time, from the first to the last, in bins of equal length.
    pub density: Vec<u32>,
}

/// The number of bins in [`Outline::density`].
const PARTS: usize = 2048;
/// The minimum size of all records, in bytes: about a million events. A shorter run loads so fast that its outline
/// would only flicker.
const MIN_BYTES: usize = 8 << 20;
/// An outline has at most `MOST` events, and at most 1/`MOST_SHARE` of all. A larger one would itself be slow to build.
const MOST: usize = 1_000_000;
const MOST_SHARE: usize = 4;

/// Builds the outline of the files `unread`. Returns `None` if the run is short, the outline would be too large, or the
/// read was canceled.
pub(super) fn outline(unread: &[Unread], progress: &Progress) -> Option<Outline> {
    let bytes = |file: &Unread| file.image.chunks.iter().map(|chunk| chunk.payload.len()).sum::<usize>();
    (unread.iter().map(bytes).sum::<usize>() >= MIN_BYTES).then(|| of_any(unread, progress)).flatten()
}

/// Builds the outline of named files in memory, however short the run is. For tests.
pub fn outline_of_images(images: impl IntoIterator<Item = (String, Image)>) -> Option<Outline> {
    let unread = images.into_iter().map(|(name, image)| Unread::new(name, image, Vec::new(), 0));
    of_any(&Vec::from_iter(unread), &Progress::new())
}

/// As [`outline`], for a run of any length.
fn of_any(unread: &[Unread], progress: &Progress) -> Option<Outline> {
    let walk = Walk { unread, first_ns: first_ns(unread), kept: AtomicUsize::new(0), progress };
    let (thinned, density) = walk.all();
    let events = thinned.iter().map(|chunk| chunk.events).sum::<usize>();
    let kept = walk.kept.into_inner();
    if progress.is_stopped() || kept > MOST || kept > events / MOST_SHARE {
        return None;
    }
    let mut thinned = thinned.into_iter().peekable();
    // This scan is short, so it does not need to be cancelable.
    let (mut scan, own_progress) = (Scan::new(), Progress::new());
    for (place, file) in unread.iter().enumerate() {
        let mut problems = file.problems.clone();
        let mut chunks = Vec::with_capacity(file.image.chunks.len());
        while let Some(Thinned { chunk, broken, .. }) = thinned.next_if(|thinned| thinned.file == place) {
            problems.extend(broken);
            chunks.push(chunk);
        }
        scan.chunks(file, problems, chunks, &own_progress);
    }
    let mut reading = scan.finish(&own_progress)?;
    // An outline has no messages, so it cannot show whether the files belong to one run.
    reading.problems.retain(|problem| problem.kind != ProblemKind::Unrelated);
    Some(Outline { reading, events, density: density.parts(PARTS) })
}

/// The time of the earliest event, in ns.
fn first_ns(unread: &[Unread]) -> u64 {
    let firsts = unread.iter().flat_map(|file| {
        let clock = file.image.clock();
        let first = |chunk| file.image.records(chunk).next()?.ok();
        file.image.chunks.iter().filter_map(first).map(move |record| clock.ns(record.ticks))
    });
    firsts.min().unwrap_or(0)
}

/// Whether events of this kind are always kept, because they define the state of a peer or a test.
fn decides(kind: Option<Kind>) -> bool {
    use Kind::{Fault, Lost, PeerStart, PeerStop, ProcessEnd, Role, TermChange, TestBegin, TestEnd, TestPhase};
    matches!(
        kind,
        Some(Fault | Lost | PeerStart | PeerStop | ProcessEnd | Role | TermChange | TestBegin | TestEnd | TestPhase)
    )
}

/// A chunk that is reduced to the events of the outline.
struct Thinned {
    /// The index of its file. `place` is its index in that file.
    file: usize,
    place: usize,
    /// How many events it had.
    events: usize,
    chunk: EventChunk,
    /// The error that ended its decoding, if any.
    broken: Option<wire::Problem>,
}

/// One walk over all records, by several threads.
struct Walk<'i> {
    unread: &'i [Unread],
    first_ns: u64,
    /// How many events were kept so far.
    kept: AtomicUsize,
    progress: &'i Progress,
}

impl Walk<'_> {
    /// Returns all reduced chunks in order, and the histogram of events over time.
    fn all(&self) -> (Vec<Thinned>, Density) {
        let places = |(file, unread): (usize, &Unread)| (0..unread.image.chunks.len()).map(move |place| (file, place));
        let places: Vec<(usize, usize)> = self.unread.iter().enumerate().flat_map(places).collect();
        let parts = parallel::drain(&places, |queue| {
            let (mut done, mut density) = (Vec::new(), Density::new(self.first_ns));
            let mut of_file: Option<(usize, OfFile<'_>)> = None;
            for (_, &(file, place)) in queue {
                if self.progress.is_stopped() || self.kept.load(Ordering::Relaxed) > MOST {
                    break;
                }
                let (_, own) = match of_file.take().filter(|(of, _)| *of == file) {
                    Some(own) => of_file.insert(own),
                    None => of_file.insert((file, OfFile::new(&self.unread[file].image))),
                };
                let (events, kept, chunk, broken) = own.thin(place, &mut density);
                self.kept.fetch_add(kept, Ordering::Relaxed);
                done.push(Thinned { file, place, events, chunk, broken });
            }
            (done, density)
        });
        let (mut done, mut density) = (Vec::new(), Density::new(self.first_ns));
        for (chunks, counts) in parts {
            done.extend(chunks);
            density.add_all(counts);
        }
        done.sort_by_key(|chunk| (chunk.file, chunk.place));
        (done, density)
    }
}

/// One thread's state for the file that it is scanning.
struct OfFile<'i> {
    image: &'i Image,
    clock: Clock,
    /// For each shape, whether its events are always kept.
    decides: Vec<bool>,
    /// For each context seen so far, the number of its *life* (one incarnation of a peer). The last entry is for events
    /// without a context.
    lives: Vec<Option<u32>>,
    /// The number of each life, by its encoded test, cluster, peer and incarnation.
    numbers: FxHashMap<Vec<u8>, u32>,
    /// The latest state of each life.
    heads: Vec<Head>,
}

/// The latest term and record of a life within the current chunk.
#[derive(Clone, Default)]
struct Head {
    term: Option<Term>,
    last: Option<RawRecord>,
}

impl<'i> OfFile<'i> {
    fn new(image: &'i Image) -> OfFile<'i> {
        let mut decides = vec![false; image.tables.shapes.len()];
        for (id, shape) in image.tables.shapes.iter() {
            decides[id as usize] = self::decides(shape.kind);
        }
        let lives = vec![None; image.tables.contexts.len() + 1];
        OfFile { image, clock: image.clock(), decides, lives, numbers: FxHashMap::default(), heads: Vec::new() }
    }

    /// Reduces the chunk at `place`. It keeps the kinds that [`decides`] selects, the events at which a peer's term
    /// changes, and the first and last event of each peer.
    ///
    /// Returns the original number of events, the number kept, the new chunk, and any decoding error.
    fn thin(&mut self, place: usize, density: &mut Density) -> (usize, usize, EventChunk, Option<wire::Problem>) {
        let chunk = &self.image.chunks[place];
        self.heads.fill(Head::default());
        let (mut events, mut kept) = (0, Vec::new());
        let mut records = Records::new(&chunk.payload, chunk.base_ticks, &self.image.tables);
        let broken = loop {
            let at = records.position();
            let record = match records.next() {
                None => break None,
                Some(Err(error)) => break Some(corrupt(chunk, at, &error.to_string())),
                Some(Ok(record)) => record,
            };
            events += 1;
            density.add(self.clock.ns(record.ticks));
            let decides = self.decides[record.shape as usize];
            let head = self.head(record.context);
            let turns = head.last.is_none() || (record.term.is_some() && record.term != head.term);
            head.term = record.term.or(head.term);
            if decides || turns {
                kept.push(record.clone());
            }
            head.last = Some(record);
        };
        kept.extend(self.heads.iter_mut().filter_map(|head| head.last.take()));
        kept.sort_by_key(|record| record.values.start);
        kept.dedup_by_key(|record| record.values.start);
        let payload = written(&kept, chunk);
        (events, kept.len(), EventChunk { offset: chunk.offset, base_ticks: chunk.base_ticks, payload }, broken)
    }

    fn head(&mut self, context: Option<u32>) -> &mut Head {
        let place = context.map_or(self.lives.len() - 1, |context| context as usize);
        let life = self.lives[place].unwrap_or_else(|| self.number(context));
        self.lives[place] = Some(life);
        &mut self.heads[life as usize]
    }

    /// The number of the life that a context names: a peer's incarnation in a test and cluster, whatever the task.
    fn number(&mut self, context: Option<u32>) -> u32 {
        let mut key = Vec::new();
        if let Some(context) = context.and_then(|context| self.image.tables.contexts.get(u64::from(context))) {
            for value in [&context.test, &context.cluster, &context.peer, &context.incarnation] {
                value.as_ref().unwrap_or(&Value::Null).encode(&mut key);
            }
        }
        let next = self.heads.len() as u32;
        let number = *self.numbers.entry(key).or_insert(next);
        if number == next {
            self.heads.push(Head::default());
        }
        number
    }
}

/// Encodes `kept`, which are records of `chunk`, as a new payload.
pub(super) fn written(kept: &[RawRecord], chunk: &EventChunk) -> Box<[u8]> {
    let mut payload = Vec::new();
    let (mut ticks, mut context, mut task, mut term, mut simulated) = (chunk.base_ticks, None, None, None, None);
    for record in kept {
        match record.context {
            // A context record resets the current task.
            Some(id) if context != record.context || (task.is_some() && record.task.is_none()) => {
                put_context(&mut payload, id, record.term);
                task = None;
            }
            _ if term != record.term => put_term(&mut payload, record.term),
            _ => {}
        }
        if task != record.task {
            record.task.into_iter().for_each(|task| put_task(&mut payload, task));
        }
        if simulated != record.simulated {
            put_simulated(&mut payload, record.simulated);
        }
        put_head(&mut payload, record.shape, record.ticks - ticks);
        payload.extend_from_slice(&chunk.payload[record.values.clone()]);
        (ticks, context, task) = (record.ticks, record.context, record.task);
        (term, simulated) = (record.term, record.simulated);
    }
    payload.into()
}

#[cfg(test)]
mod tests {
    use peerscope_format::header::TraceHeader;
    use peerscope_format::value::Value;
    use peerscope_format::wire::{EventHead, ImageBuilder, ProblemKind};

    use super::*;
    use crate::testing::synthetic::lab;

    fn unread(image: Image) -> Unread {
        Unread::new("run".into(), image, Vec::new(), 0)
    }

    fn of(files: &[Unread]) -> Option<Outline> {
        of_any(files, &Progress::new())
    }

    fn whole(files: Vec<Unread>) -> Reading {
        let (mut scan, progress) = (Scan::new(), Progress::new());
        files.into_iter().for_each(|file| scan.image(file, &progress));
        scan.finish(&progress).expect("the read is never canceled")
    }

    #[test]
    fn density_counts_every_event_where_it_is() {
        let image = lab(200_000);
        let outline = of(&[unread(image)]).expect("the run has an outline");
        assert_eq!(outline.density.len(), PARTS);
        assert_eq!(outline.density.iter().map(|count| *count as usize).sum::<usize>(), outline.events);
        // The lab's events are equally far apart.
        let even = outline.events as u32 / PARTS as u32;
        let odd = outline.density.iter().filter(|count| count.abs_diff(even) > even / 8);
        assert_eq!(odd.count(), 0, "about {even} each: {:?}", &outline.density[..20]);
    }

    #[test]
    fn there_is_no_outline_if_the_run_is_short_or_too_much_is_kept() {
        let mut builder = ImageBuilder::new(TraceHeader::default());
        for ts in 0..1_000 {
            let head = EventHead { ts, ..EventHead::default() };
            let kind = if ts % 3 == 0 { "role" } else { "log" };
            builder.event(&head, kind, &[("role", Value::from("leader"))]).expect("it is small");
        }
        assert!(of(&[unread(builder.finish())]).is_none());
        let short = [unread(lab(10_000))];
        assert!(outline(&short, &Progress::new()).is_none() && of(&short).is_some());
    }

    #[test]
    fn damage_is_reported_as_in_a_full_read() {
        let mut image = lab(20_000);
        let last = image.chunks.last_mut().expect("there are some");
        // A record with an undefined shape.
        last.payload = [&last.payload, &[0x7f, 1, 1][..]].concat().into();
        let outline = of(&[unread(image.clone())]).expect("the run has an outline");
        let all = whole(vec![unread(image)]);
        assert!(all.problems.iter().any(|problem| problem.kind == ProblemKind::Corrupt.into()), "{:?}", all.problems);
        assert_eq!(outline.reading.problems, all.problems);
        assert_eq!(outline.events, all.trace.len());
    }

    #[test]
    fn a_stopped_read_gives_no_outline() {
        let progress = Progress::new();
        progress.stop();
        assert!(of_any(&[unread(lab(100_000))], &progress).is_none());
    }
}
