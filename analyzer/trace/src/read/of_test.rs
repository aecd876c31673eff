//! Extracts the events of one test from a trace file that all tests of the process share, and that is still being
//! written.
//!
//! The events of other tests are removed. Events that belong to no test are kept: an untracked thread may pass a lock
//! or a value between this test's tasks, and their order would be lost without it.

use std::collections::BTreeSet;
use std::fs::File;
use std::path::{Path, PathBuf};

use peerscope_format::header::UNSCOPED_PEERS;
use peerscope_format::value::{Id, Value};
use peerscope_format::vocabulary::Kind;
use peerscope_format::wire::{EventChunk, Image, RawRecord, ReadError};

use super::Error;
use super::outline::written;
use super::tail::Tail;

/// Reads the events of a running test, starting when this value was created. Of earlier events, only those in chunks
/// that were still open are seen.
pub struct OfTest {
    path: PathBuf,
    tail: Tail,
    /// The chunks that earlier calls took from `tail`.
    taken: Vec<EventChunk>,
}

/// The part of a trace that belongs to one test.
pub struct Own {
    /// Its events, and those of no test.
    pub image: Image,
    /// The names of the test and of the tests that it started.
    pub tests: BTreeSet<String>,
    /// Whether no other test recorded an event in this period. If so, the events without a test belong to this one.
    pub is_alone: bool,
}

impl OfTest {
    /// Starts reading at the current end of the trace at `path`.
    ///
    /// # Errors
    /// If the file cannot be read.
    pub fn begin(path: &Path) -> Result<OfTest, Error> {
        let open = || {
            let mut tail = Tail::open(File::open(path)?)?;
            tail.pass_over_sealed()?;
            Ok(tail)
        };
        let tail = open().map_err(|error| failed(path, &error))?;
        Ok(OfTest { path: path.to_owned(), tail, taken: Vec::new() })
    }

    /// Returns the events of `test` from the start of reading until `moment`, in the trace's ticks. They include
    /// everything that had taken effect by then.
    ///
    /// # Errors
    /// If the file can no longer be read.
    pub fn until(&mut self, test: &str, moment: u64) -> Result<Own, Error> {
        Ok(own(self.all_until(moment)?, test))
    }

    /// Returns the events of the whole process from the start of reading until `moment`.
    ///
    /// # Errors
    /// If the file can no longer be read.
    pub fn all_until(&mut self, moment: u64) -> Result<Image, Error> {
        self.tail.look().map_err(|error| failed(&self.path, &error))?;
        let mut image = self.tail.take_due(|ticks| ticks <= moment);
        self.taken.append(&mut image.chunks);
        image.chunks.clone_from(&self.taken);
        Ok(image)
    }
}

fn failed(path: &Path, error: &ReadError) -> Error {
    Error { path: path.to_owned(), detail: format!("cannot be read: {error}") }
}

/// Filters `image` down to the events of `test` and those of no test.
fn own(mut image: Image, test: &str) -> Own {
    let tests = Tests::of(&image);
    let own = tests.begun_by(&image, test);
    let mut is_alone = true;
    let mut keeps = |record: &RawRecord| {
        let is_own = tests.of_record(record).is_none_or(|test| own.contains(test));
        is_alone &= is_own;
        is_own
    };
    let mut chunks = Vec::new();
    for chunk in &image.chunks {
        // An unreadable record loses the rest of its chunk, as in any other trace.
        let kept: Vec<RawRecord> = image.records(chunk).map_while(Result::ok).filter(&mut keeps).collect();
        if !kept.is_empty() {
            let payload = written(&kept, chunk);
            chunks.push(EventChunk { offset: chunk.offset, base_ticks: chunk.base_ticks, payload });
        }
    }
    image.chunks = chunks;
    let is_other = |(key, value): &(String, Value)| {
        key == "test" && !name(value).is_some_and(|it| own.contains(&it)) || is_alone && key == UNSCOPED_PEERS
    };
    image.tables.meta.retain(|meta| !is_other(meta));
    image.header.meta.retain(|meta| !is_other(meta));
    Own { image, tests: own, is_alone }
}

/// By context: the name of its test.
struct Tests(Vec<Option<String>>);

impl Tests {
    fn of(image: &Image) -> Tests {
        let contexts = &image.tables.contexts;
        Tests((0..contexts.len()).map(|id| name(contexts.get(id as u64)?.test.as_ref()?)).collect())
    }

    fn of_record(&self, record: &RawRecord) -> Option<&str> {
        self.0.get(record.context? as usize)?.as_deref()
    }

    /// Returns `test` and all tests that its tasks started, such as the scenarios of a test harness that runs inside
    /// it.
    fn begun_by(&self, image: &Image, test: &str) -> BTreeSet<String> {
        let begins: Vec<bool> = {
            let shapes = &image.tables.shapes;
            (0..shapes.len())
                .map(|id| shapes.get(id as u64).is_some_and(|it| it.kind == Some(Kind::TestBegin)))
                .collect()
        };
        let (mut begun, mut tasks, mut since) = (Vec::new(), BTreeSet::new(), u64::MAX);
        for record in image.chunks.iter().flat_map(|chunk| image.records(chunk).map_while(Result::ok)) {
            match self.of_record(&record) {
                Some(own) if own == test => {
                    tasks.insert(record.task);
                    since = since.min(record.ticks);
                }
                Some(other) if begins[record.shape as usize] => begun.push((other, record.task, record.ticks)),
                _ => {}
            }
        }
        // A thread may have run another test before this one.
        let own = begun.into_iter().filter(|(_, task, ticks)| *ticks >= since && tasks.contains(task));
        own.map(|(begun, ..)| begun.to_owned()).chain([test.to_owned()]).collect()
    }
}

/// Converts the `test` value of an event's context to a name.
fn name(value: &Value) -> Option<String> {
    match value {
        Value::Text(text) => Some(text.clone()),
        Value::U64(number) => Some(Id::Number(*number).to_string()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use peerscope_format::header::TraceHeader;
    use peerscope_format::wire::{Context, EventHead, ImageBuilder};

    use super::*;

    /// Filters `events` for the test `raft`. Each is a tuple of test, kind and message.
    fn left(events: &[(Option<&str>, &str, &str)]) -> (Vec<String>, Own) {
        let mut builder = ImageBuilder::new(TraceHeader::default());
        for (ts, (test, kind, msg)) in (0..).zip(events) {
            let context = Context { test: test.map(Value::from), ..Context::default() };
            let head = EventHead { ts, context, ..EventHead::default() };
            builder.event(&head, kind, &[("msg", Value::from(*msg))]).expect("it is small");
        }
        let own = own(builder.finish(), "raft");
        let (trace, _) = crate::read::from_images([("run".into(), own.image.clone())]);
        let messages = trace.events().filter_map(|event| match event.body() {
            peerscope_format::vocabulary::Body::Log(body) => body.msg.map(str::to_owned),
            _ => None,
        });
        (messages.collect(), own)
    }

    #[test]
    fn events_of_other_tests_are_left_out_and_unowned_ones_stay() {
        let (said, own) = left(&[
            (Some("raft"), "log", "one"),
            (Some("bank"), "log", "two"),
            (None, "log", "three"),
            (Some("raft"), "log", "four"),
        ]);
        assert_eq!(said, ["one", "three", "four"]);
        assert!(!own.is_alone && own.tests.iter().eq(["raft"]));
        let (said, own) = left(&[(Some("raft"), "log", "one"), (None, "log", "two")]);
        assert_eq!((said.len(), own.is_alone), (2, true));
    }

    #[test]
    fn a_test_started_by_this_test_belongs_to_it() {
        let (said, own) = left(&[
            (Some("earlier"), "test.begin", ""),
            (Some("earlier"), "log", "one"),
            (Some("raft"), "log", "two"),
            (Some("re-election"), "test.begin", ""),
            (Some("re-election"), "log", "three"),
        ]);
        assert_eq!(said, ["two", "three"]);
        assert!(own.tests.iter().eq(["raft", "re-election"]));
    }
}
