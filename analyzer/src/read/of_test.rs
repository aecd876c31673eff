//! What one test did, out of a file into which all tests of its process write, and that still grows.
//!
//! What other tests did is left out. What belongs to no test stays in: a thread that nobody tracked may hand on a lock or a
//! value between tasks of this one, and without it their order would be lost.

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

/// A test that may still run, from the moment on at which this was made. Of what was recorded before, only the latest is seen.
pub(crate) struct OfTest {
    path: PathBuf,
    tail: Tail,
    /// What was handed on before.
    taken: Vec<EventChunk>,
}

/// What a test did.
pub(crate) struct Own {
    /// Its events, and those of no test.
    pub(crate) image: Image,
    /// The names of the test, and of those that it began itself.
    pub(crate) tests: BTreeSet<String>,
    /// Whether no other test has an event in this time: then what belongs to none belongs to this one.
    pub(crate) is_alone: bool,
}

impl OfTest {
    /// Begins at this moment of the trace at `path`.
    ///
    /// # Errors
    /// If the file cannot be read.
    pub(crate) fn begin(path: &Path) -> Result<OfTest, Error> {
        let open = || {
            let mut tail = Tail::open(File::open(path)?)?;
            tail.pass_over_sealed()?;
            Ok(tail)
        };
        let tail = open().map_err(|error| failed(path, &error))?;
        Ok(OfTest { path: path.to_owned(), tail, taken: Vec::new() })
    }

    /// What `test` did from then until `moment`, in the trace's ticks. Whatever had an effect by then is in it.
    ///
    /// # Errors
    /// If the file cannot be read any more.
    pub(crate) fn until(&mut self, test: &str, moment: u64) -> Result<Own, Error> {
        Ok(own(self.all_until(moment)?, test))
    }

    /// What the whole process did from then until `moment`.
    ///
    /// # Errors
    /// If the file cannot be read any more.
    pub(crate) fn all_until(&mut self, moment: u64) -> Result<Image, Error> {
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

/// What `test` did, of all that `image` has.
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
        // Where one cannot be read, the events behind it are missing as in any other trace.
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

    /// `test`, and all tests that tasks of its own have begun: the scenarios of a tester that runs in it.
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

/// The name of a test as an event bears it.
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

    /// What is left of events, each of a test or none, for the test `raft`.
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
    fn a_test_that_it_began_itself_is_its_own() {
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
