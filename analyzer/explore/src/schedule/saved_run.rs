//! What a schedule keeps of the run that it repeats, for replays after an edit: the table `[run]`.

use std::collections::BTreeMap;

use serde::{Serialize, Serializer};

use super::{Anchor, Sources};
use crate::source::split;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub(super) struct SavedRun {
    #[serde(flatten)]
    pub(super) digest: Option<Digest>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(super) lines: Vec<DrawingLine>,
}

/// A summary of the steps of a run, which shows roughly where another run first differs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Digest {
    /// The ID of the test whose steps these are. Without it, they are those of a whole process.
    pub test: Option<String>,
    /// The system and the processor of the run, such as `linux/amd64`.
    pub platform: Option<String>,
    pub steps: u64,
    /// The steps are divided into equal parts. Each mark is a hash of all steps up to the end of its part.
    #[serde(rename = "digest", serialize_with = "serialize_marks")]
    pub marks: Vec<u16>,
}

fn serialize_marks<S: Serializer>(marks: &[u16], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&Digest::format_marks(marks))
}

/// A line whose "file:line" has gone into a random draw.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(super) struct DrawingLine {
    pub(super) at: String,
    #[serde(flatten)]
    pub(super) anchor: Anchor,
    /// What `at` was when the failure was found.
    pub(super) drawn_as: String,
}

/// For each current "file:line", the one that its random draws use.
#[derive(Clone, Debug, Default)]
pub struct DrawnAs(BTreeMap<String, String>);

impl DrawnAs {
    pub fn lines(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    /// The rules of a plan for the lines that have moved.
    pub fn encode(&self) -> String {
        let one_field = |at: &str| at.replace(['\t', '\n'], " ");
        let mut rules = String::new();
        for (at, drawn_as) in self.0.iter().filter(|(at, drawn_as)| at != drawn_as) {
            rules += &format!("point=sync\tfor=0\teffect=line\tat={}\tas={}\n", one_field(at), one_field(drawn_as));
        }
        rules
    }
}

impl SavedRun {
    /// Leaves out the lines of dependencies, which do not move.
    pub(super) fn set_lines(&mut self, lines: &[&str], drawn_as: &DrawnAs, sources: Sources<'_>) {
        let mut own = Vec::from_iter(lines.iter().filter(|at| !std::path::Path::new(at).is_absolute()));
        own.sort_by_key(|at| split(at));
        own.dedup();
        let anchored = |at: &&str| {
            let drawn_as = drawn_as.0.get(*at).map_or(*at, String::as_str).to_owned();
            Some(DrawingLine { at: (*at).to_owned(), anchor: Anchor::of(at, sources)?, drawn_as })
        };
        self.lines = own.into_iter().filter_map(anchored).collect();
    }

    /// A line that has been edited is left out. It is another place now, so it makes other draws.
    pub(super) fn drawn_as(&self, sources: Sources<'_>) -> DrawnAs {
        let located = |line: &DrawingLine| {
            let (file, _) = split(&line.at)?;
            let number = line.anchor.exact(&sources(file)?)?;
            Some((format!("{file}:{number}"), line.drawn_as.clone()))
        };
        DrawnAs(self.lines.iter().filter_map(located).collect())
    }
}

impl Digest {
    pub(crate) const MAX_MARKS: u64 = 128;
    const DIGITS: usize = 4;

    /// The number of steps in each part of a run. The last part can be shorter.
    pub fn part_length(steps: u64) -> u64 {
        steps.div_ceil(Digest::MAX_MARKS).max(1)
    }

    pub fn format_marks(marks: &[u16]) -> String {
        String::from_iter(marks.iter().map(|mark| format!("{mark:04x}")))
    }

    /// Returns `None` unless `text` has a mark for each part of this many steps.
    pub fn parse_marks(text: &str, steps: u64) -> Option<Vec<u16>> {
        let count = steps.div_ceil(Digest::part_length(steps)) as usize;
        if text.len() != Digest::DIGITS * count {
            return None;
        }
        let mark = |index| u16::from_str_radix(text.get(Digest::DIGITS * index..)?.get(..Digest::DIGITS)?, 16).ok();
        (0..count).map(mark).collect()
    }
}
