//! Tests crash safety, by ending a process at arbitrary moments while several of its threads are recording. Every event
//! whose macro call had returned must be in the trace file, and no event may be partly written.

use std::fs;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use memmap2::{MmapOptions, MmapRaw};
use peerscope::{dprintf, thread};
use peerscope_format::value::Value;
use peerscope_format::vocabulary::{Body, Kind};

use crate::common::stage::Ended;
use crate::common::{Stage, Trace, eventually};

const TALKERS: usize = 4;

/// A page that the test shares with the scenario, and that outlives it. It has each thread's line count, the number of
/// lines allowed so far (which bounds the trace if the test stalls), and how the process should end.
struct Page(MmapRaw);

impl Page {
    fn make(path: &Path, allowed: u64) -> Self {
        fs::File::create(path).and_then(|file| file.set_len(4096)).expect("a file for the page");
        let page = Self::open(path);
        page.allowed().store(allowed, Ordering::Relaxed);
        page
    }

    fn open(path: &Path) -> Self {
        let file = fs::File::options().read(true).write(true).open(path).expect("the page's file");
        Page(MmapOptions::new().len(4096).map_raw(&file).expect("a shared page"))
    }

    fn announced(&self, talker: usize) -> &AtomicU64 {
        assert!(talker < TALKERS);
        self.number(talker)
    }

    fn allowed(&self) -> &AtomicU64 {
        self.number(TALKERS)
    }

    /// The total line count at which the process ends itself, and the [`Way`] in which it does.
    fn end(&self) -> [&AtomicU64; 2] {
        [self.number(TALKERS + 1), self.number(TALKERS + 2)]
    }

    fn number(&self, place: usize) -> &AtomicU64 {
        // SAFETY: the page is mapped as long as `self` lives. The words are inside it and aligned to 8 bytes, and both
        // processes access them only atomically.
        unsafe { AtomicU64::from_ptr(self.0.as_mut_ptr().cast::<u64>().add(place)) }
    }

    fn all_announced(&self) -> [u64; TALKERS] {
        std::array::from_fn(|talker| self.announced(talker).load(Ordering::Acquire))
    }

    fn total(&self) -> u64 {
        self.all_announced().iter().sum()
    }
}

/// How a process ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Way {
    Killed,
    Aborts,
    Exits,
}

/// Returns the payload of line `number`. Its length varies, so that records end at many different offsets.
fn filler(number: u64) -> &'static str {
    &"xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx"[..(number % 61) as usize]
}

/// Four threads record lines without end, and announce each once it is recorded.
fn log_forever(page: &Path) {
    let page = Arc::new(Page::open(page));
    let talk = |talker: usize| {
        let page = page.clone();
        move || {
            for number in 0_u64.. {
                while number >= page.allowed().load(Ordering::Relaxed) {
                    std::thread::yield_now();
                }
                dprintf!("line {number} of {talker}: {}", filler(number));
                page.announced(talker).store(number + 1, Ordering::Release);
            }
        }
    };
    let talkers: Vec<_> = (0..TALKERS).map(|talker| thread::spawn(talk(talker))).collect();
    talkers.into_iter().for_each(|talker| talker.join().expect("it never ends"));
}

/// As [`log_forever`], until the page tells the process to end.
fn log_until_the_end(path: &Path) {
    let page = Page::open(path);
    let [moment, way] = page.end().map(|number| number.load(Ordering::Relaxed));
    if way != Way::Killed as u64 {
        std::thread::spawn(move || {
            eventually("the moment", || (page.total() >= moment).then_some(()));
            if way == Way::Exits as u64 {
                std::process::exit(3);
            }
            #[allow(clippy::disallowed_methods, reason = "this is about an end that says nothing")]
            std::process::abort();
        });
    }
    log_forever(path);
}

/// Returns the range of each thread's line numbers in the trace. Asserts that all lines are intact, with no gaps.
fn lines(trace: &Trace) -> [std::ops::Range<u64>; TALKERS] {
    let mut found: [Option<std::ops::Range<u64>>; TALKERS] = [const { None }; TALKERS];
    for event in trace.of_topic("log") {
        let number = |name: &str| match event.arg(name) {
            Some(Value::U64(number)) => number,
            other => panic!("{name} is {other:?}"),
        };
        let (talker, number) = (number("talker") as usize, number("number"));
        let lines = found[talker].get_or_insert(number..number);
        assert_eq!(number, lines.end, "talker {talker} has a missing or reordered line");
        assert_eq!(event.arg("0"), Some(Value::from(filler(number))), "line {number} is torn");
        lines.end += 1;
    }
    found.map(|lines| lines.unwrap_or(0..0))
}

/// Asserts that every announced line is in the trace, intact and in order, with at most one more per thread. A ring may
/// have overwritten the first lines, and then counts them.
fn assert_all_is_there(trace: &Trace, announced: [u64; TALKERS], is_ring: bool) {
    let found = lines(trace);
    let lost = trace.events().into_iter().find(|event| event.kind() == Kind::Lost).map(|lost| match lost.body() {
        Body::Lost(lost) => lost.events.unwrap_or(0),
        other => panic!("{other:?}"),
    });
    assert!(is_ring || lost.is_none(), "a file with room loses nothing");
    let mut missing = 0;
    for (lines, announced) in found.iter().zip(announced) {
        // The ring may have overwritten all lines of a thread that has not run for a while.
        let end = if lines.is_empty() && lost.is_some() { announced } else { lines.end };
        assert!((announced..=announced + 1).contains(&end), "lines {lines:?} are there, {announced} were announced");
        missing += if lines.is_empty() { announced } else { lines.start };
    }
    assert!(missing <= lost.unwrap_or(0), "{missing} lines are missing, {lost:?} are counted");
    assert_eq!(trace.image.lost_events, 0);
}

/// A number that looks random and is the same in every run.
fn scrambled(seed: u64) -> u64 {
    let mixed = (seed + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    (mixed ^ (mixed >> 29)).wrapping_mul(0xbf58_476d_1ce4_e5b9) >> 32
}

/// Ends a process at the moment and in the way that `seed` selects, and checks its trace.
fn die(stage: &Stage, seed: u64) {
    let way = [Way::Killed, Way::Killed, Way::Aborts, Way::Killed, Way::Exits][(seed % 5) as usize];
    let is_ring = seed.is_multiple_of(3);
    // The moment ranges from the first line, during setup, to over ten thousand lines in many chunks.
    let moment = scrambled(seed) % (1 << (seed % 15));
    let page = Page::make(&stage.path("page"), moment + 2_000);
    for (place, number) in page.end().into_iter().zip([moment, way as u64]) {
        place.store(number, Ordering::Relaxed);
    }
    // Remove the previous process's trace, so that it is not mistaken for this one's.
    let _ = fs::remove_file(stage.trace_file());
    let environment: &[(&str, &str)] = if is_ring { &[("PEERSCOPE_RING", "256KiB")] } else { &[] };
    let actor = stage.start_with(environment);
    let Ended { status, stderr, .. } = if way == Way::Killed {
        eventually("enough lines", || (page.total() >= moment).then_some(()));
        actor.kill()
    } else {
        actor.wait()
    };
    assert_eq!(status.code(), (way == Way::Exits).then_some(3), "seed {seed}: {stderr}");
    let announced = page.all_announced();
    match Trace::try_of(&stage.trace_file()) {
        // Threads keep running during an exit. Their events after the end of the trace do not count as lost.
        Ok(trace) if way == Way::Exits => {
            let found: u64 = lines(&trace).map(|lines| lines.end - lines.start).iter().sum();
            let lost = trace.events().iter().filter_map(|event| event.field::<u64>("events")).sum::<u64>();
            let counted = (found, trace.image.lost_events, lost);
            assert!(found + trace.image.lost_events + lost >= moment, "seed {seed}: {counted:?} of {moment}");
            // The recorder misses an exit that began before recording did.
            assert!(trace.count(Kind::ProcessEnd) == 1 || moment == 0, "seed {seed}");
        }
        Ok(trace) => {
            assert_all_is_there(&trace, announced, is_ring);
            assert_eq!(trace.count(Kind::ProcessEnd), 0, "it did not end by itself");
        }
        Err(error) => assert_eq!(announced, [0; TALKERS], "seed {seed}: {error}"),
    }
}

/// Runs two processes at a time, because each spends half of its time waiting.
fn all_die(stages: &[Stage], seeds: u64) {
    let next = AtomicU64::new(0);
    std::thread::scope(|scope| {
        for stage in stages {
            scope.spawn(|| {
                loop {
                    let seed = next.fetch_add(1, Ordering::Relaxed);
                    if seed >= seeds {
                        break;
                    }
                    die(stage, seed);
                }
            });
        }
    });
}

/// `.ci/long` runs a thousand.
#[test]
fn ending_at_any_moment_loses_no_event() {
    let ends = std::env::var("PEERSCOPE_TEST_KILLS").map_or(100, |ends| ends.parse().expect("a number"));
    let one = Stage::new(|| log_until_the_end(Path::new("page")));
    let other = Stage::new(|| log_until_the_end(Path::new("page")));
    all_die(&[one, other], ends);
}

#[test]
fn a_trace_can_be_read_while_it_is_written() {
    let stage = Stage::new(|| log_forever(Path::new("page")));
    let page = Page::make(&stage.path("page"), 0);
    let actor = stage.start();
    let rounds = if std::env::var_os("PEERSCOPE_TEST_THOROUGH").is_some() { 50 } else { 15 };
    for round in 1..=rounds {
        // The threads keep recording during the read.
        page.allowed().store(round * 1_000, Ordering::Relaxed);
        eventually("more lines", || (page.total() >= round * 1_000).then_some(()));
        let before: u64 = page.total();
        let trace = Trace::of(&stage.trace_file());
        assert!(trace.of_topic("log").len() as u64 >= before, "what was announced before can be read");
    }
    actor.kill();
}
