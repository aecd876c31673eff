//! Reads one long or slow input as a series of small traces, so that its first events can be shown at once.

use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::time::Duration;

use peerscope_import::{Origin, PREVIEW, Rule};

use super::Imported;
use super::feed::{Feed, Flow};
use super::pipe::{Pipe, Stop};
use crate::parallel;
use crate::read::content::{self, MARK, Opened, as_utf8};
use crate::read::scan::Scan;
use crate::read::{Error, ProblemKind, Reading, Unread, gathered};

/// How many bytes make a part. The first has all lines of the preview, and each stays in the processor's cache.
const PART: usize = PREVIEW + PREVIEW / 4;
/// A shorter log takes no noticeable time as a whole, and then its columns never change their widths.
const MIN_LONG: u64 = 1 << 20;
/// Input that ends within this time, such as that of `cat`, is read like a file.
const FIRST_WAIT: Duration = Duration::from_millis(500);
/// How much of such input is held in memory before that time.
const MAX_FIRST: usize = 256 << 20;
/// How long a line waits for others to be shown with. It is short enough to look immediate.
const WAIT: Duration = Duration::from_millis(30);

/// The parts of a long log, or of a log or a JSON Lines trace that is still arriving. The events of a log are those of
/// the whole, in the same order. The last part has the notes about all of them.
pub struct Stream {
    path: PathBuf,
    input: Input,
    /// `None` after the last part.
    feed: Option<Feed>,
}

enum Input {
    File(Box<dyn Read>),
    Pipe {
        pipe: Pipe,
        /// Whether the feed has text that no part has had.
        is_due: bool,
    },
}

impl Stream {
    /// Returns `None` if `path` is to be opened as a whole, which also reports what is wrong with it.
    pub fn open(path: &Path, rules: &[Rule]) -> Option<Stream> {
        let mut feed = Feed::new(Origin::new(path, &[]), rules);
        let live = if content::is_stdin(path) { live_stdin(feed.unread()) } else { None };
        let input = live.or_else(|| long_log(path, rules))?;
        Some(Stream { path: path.to_owned(), input, feed: Some(feed) })
    }

    /// Converts the next part, and keeps `feed` unless that is the last.
    fn import(&mut self, mut feed: Feed) -> io::Result<Imported> {
        let stop = match &mut self.input {
            Input::File(file) => match file.take(PART as u64).read_to_end(feed.unread())? {
                PART => Stop::Full,
                _ => Stop::End,
            },
            Input::Pipe { is_due: is_due @ true, .. } => {
                *is_due = false;
                Stop::Time
            }
            Input::Pipe { pipe, .. } => pipe.gather(feed.unread(), PART, WAIT)?,
        };
        let part = match stop {
            Stop::Full => feed.take(Flow::Running),
            Stop::Time => feed.take(Flow::Paused),
            Stop::End => return feed.finish(),
        };
        self.feed = part.is_ok().then_some(feed);
        part
    }
}

impl Iterator for Stream {
    type Item = Result<Reading, Error>;

    fn next(&mut self) -> Option<Self::Item> {
        let feed = self.feed.take()?;
        let part = match self.import(feed) {
            Ok(part) => part,
            Err(error) => return Some(Err(Error { path: self.path.clone(), detail: error.to_string() })),
        };
        let notes = super::notes([(self.path.as_path(), &part)].into_iter());
        let file = Unread::new(self.path.display().to_string(), part.image, part.problems, 0);
        let mut reading = parallel::sequential_if(true, || gathered(Scan::of_a_part(), [file].into_iter()));
        reading.notes.splice(..0, notes);
        if self.feed.is_some() {
            reading.problems.retain(|problem| problem.kind != ProblemKind::CutOff);
        }
        Some(Ok(reading))
    }
}

/// Waits a moment for standard input to end. If it has, or if it is binary, `-` can then be opened. Otherwise `text`
/// gets what has arrived.
fn live_stdin(text: &mut Vec<u8>) -> Option<Input> {
    let pipe = Pipe::new(as_utf8(io::stdin()));
    let mut first = Vec::new();
    match pipe.gather(&mut first, MAX_FIRST, FIRST_WAIT) {
        Ok(Stop::Time | Stop::Full) if content::is_text(&first) => {
            *text = first;
            return Some(Input::Pipe { pipe, is_due: true });
        }
        // An error comes again.
        _ => content::stdin_through(first.chain(pipe.into_rest())),
    };
    None
}

fn long_log(path: &Path, rules: &[Rule]) -> Option<Input> {
    // Any other pipe can be read only once.
    if !path.is_file() && !content::is_stdin(path) {
        return None;
    }
    let Opened { mut content, head, is_truncated } = Opened::new(path).ok()?;
    let length = content.seek(io::SeekFrom::End(0)).ok()?;
    content.rewind().ok()?;
    let is_long = length > MIN_LONG && !is_truncated && !head.starts_with(MARK);
    (is_long && super::log_format(&head, rules).is_some()).then(|| Input::File(Box::new(as_utf8(content))))
}
