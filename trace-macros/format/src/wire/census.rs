//! The encoding of the *census*: the recorder's latest snapshot of which threads of its process are blocked, and how
//! many are untracked. The analyzer uses it to tell a hung process from an idle one.
//!
//! The census is rewritten in place at the end of the file header, so it survives `kill -9` and takes constant space.
//! Readers get it as `meta` entries, which JSON Lines can carry too.

use crate::header::TraceHeader;
use crate::value::Value;

const AT: &str = "census_at";
const UNTRACKED: &str = "census_untracked";
const RUNNING: &str = "census_running";
const PARKED: &str = "census_parked";

/// Words before the list of parked threads: length and checksum, time, untracked, running.
const FIXED: usize = 4;
const MAX_WORDS: usize = (super::FILE_HEAD - Census::OFFSET) / 8;

/// The threads of a process at one moment. A thread is *parked* if only another thread of the process can wake it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Census {
    /// When it began, in ns since the start of the trace file; 0 if none is complete yet.
    pub at_ns: u64,
    /// Threads and async tasks that the trace does not show, excluding parked threads.
    pub untracked: u64,
    /// Threads that are not parked; `None` if the system does not report thread states.
    pub running: Option<u64>,
    /// Task ids of parked threads; the native format keeps the first 124.
    pub parked: Vec<u64>,
}

impl Census {
    /// Its position in the file head.
    pub const OFFSET: usize = 3072;

    /// Its encoding, as words to be stored in little-endian order.
    pub fn words(&self) -> Vec<u64> {
        let mut words = vec![0, self.at_ns, self.untracked, self.running.unwrap_or(u64::MAX)];
        words.extend(self.parked.iter().take(MAX_WORDS - FIXED));
        words[0] = seal(&words);
        words
    }

    /// The census in a file head. One that was being rewritten reads as incomplete.
    pub(super) fn decode(head: &[u8]) -> Option<Census> {
        let bytes = head.get(Census::OFFSET..super::FILE_HEAD)?;
        let words: Vec<u64> = bytes.as_chunks().0.iter().map(|word| u64::from_le_bytes(*word)).collect();
        let words = words.get(..(words[0] >> 32) as usize)?;
        let [sum, at_ns, untracked, running, ref parked @ ..] = *words else { return None };
        let running = (running != u64::MAX).then_some(running);
        Some(if sum == seal(words) {
            Census { at_ns, untracked, running, parked: parked.into() }
        } else {
            Census::default()
        })
    }

    pub(super) fn meta(self) -> impl Iterator<Item = (String, Value)> {
        let parked = (!self.parked.is_empty()).then(|| Value::List(self.parked.into_iter().map(Value::U64).collect()));
        let numbers = [(AT, Some(self.at_ns)), (UNTRACKED, Some(self.untracked)), (RUNNING, self.running)];
        let all = numbers.into_iter().map(|(key, number)| (key, number.map(Value::U64))).chain([(PARKED, parked)]);
        all.filter_map(|(key, value)| Some((key.to_owned(), value?)))
    }
}

fn seal(words: &[u64]) -> u64 {
    let mut sum = crc32fast::Hasher::new();
    words[1..].iter().for_each(|word| sum.update(&word.to_le_bytes()));
    (words.len() as u64) << 32 | u64::from(sum.finalize())
}

impl TraceHeader {
    /// The last census of the process, if its emitter takes any.
    pub fn census(&self) -> Option<Census> {
        let number = |value: &Value| if let Value::U64(number) = value { Some(*number) } else { None };
        let [at_ns, untracked, running] = [AT, UNTRACKED, RUNNING].map(|key| self.meta(key).and_then(number));
        let parked = match self.meta(PARKED) {
            Some(Value::List(parked)) => parked.iter().filter_map(number).collect(),
            _ => Vec::new(),
        };
        Some(Census { at_ns: at_ns?, untracked: untracked.unwrap_or(0), running, parked })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_census_round_trips_and_a_torn_one_is_incomplete() {
        let census = Census { at_ns: 9, untracked: 1, running: Some(2), parked: (0..124).collect() };
        let mut head = vec![0; Census::OFFSET];
        head.extend(census.words().into_iter().flat_map(u64::to_le_bytes));
        let header = TraceHeader { meta: Census::decode(&head).unwrap().meta().collect(), ..TraceHeader::default() };
        assert_eq!(header.census(), Some(census));
        head[Census::OFFSET + 8] ^= 1;
        assert_eq!(Census::decode(&head), Some(Census::default()));
        assert_eq!(Census::decode(&[0; 4096]), None);
    }
}
