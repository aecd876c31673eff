//! The Raft log of one peer. Indexes start at 1, as in the Raft paper, and a snapshot may replace a prefix of the log.

use super::rpc::Entry;

/// The entries of one peer after its last snapshot.
#[derive(Clone, Debug)]
pub struct Log {
    /// The last index in the snapshot, or 0 if there is none.
    start: u64,
    /// The first one is a sentinel with the term of the entry at `start`, so that each real entry has one before it.
    entries: Vec<Entry>,
}

impl Log {
    /// Creates a log whose `entries` follow a snapshot that ends with the entry at index `start` and `term`.
    pub fn new(start: u64, term: u64, entries: Vec<Entry>) -> Log {
        let sentinel = Entry { term, command: String::new() };
        Log { start, entries: [vec![sentinel], entries].concat() }
    }

    /// Returns the last index in the snapshot, or 0 if there is none.
    pub fn start(&self) -> u64 {
        self.start
    }

    /// The index of the last entry; 0 if there is none.
    pub fn last_index(&self) -> u64 {
        self.start + self.entries.len() as u64 - 1
    }

    /// The term of the last entry; 0 if there is none.
    pub fn last_term(&self) -> u64 {
        self.entries[self.entries.len() - 1].term
    }

    /// The entry at an index, or the sentinel.
    pub fn get(&self, index: u64) -> Option<&Entry> {
        self.entries.get(index.checked_sub(self.start)? as usize)
    }

    /// The term of the entry at an index, unless it is missing, or lies within the snapshot.
    pub fn term_of(&self, index: u64) -> Option<u64> {
        self.get(index).map(|entry| entry.term)
    }

    /// Whether the log has this entry. Entries in the snapshot always match, because they are committed.
    pub fn has(&self, index: u64, term: u64) -> bool {
        index < self.start || self.term_of(index) == Some(term)
    }

    /// Returns copies of the entries from index `first` on.
    pub fn from(&self, first: u64) -> Vec<Entry> {
        self.entries[(first - self.start) as usize..].to_vec()
    }

    /// Adds entries at the end.
    pub fn append(&mut self, entries: Vec<Entry>) {
        self.entries.extend(entries);
    }

    /// Removes the entries from index `from` on.
    pub fn truncate(&mut self, from: u64) {
        self.entries.truncate((from - self.start) as usize);
    }

    /// Removes all entries up to `last`, because a snapshot has replaced them.
    pub fn compact(&mut self, last: u64) {
        *self = Log::new(last, self.term_of(last).unwrap(), self.from(last + 1));
    }

    /// How many of a leader's entries, which begin at `first`, are in this log already.
    pub fn count_known(&self, first: u64, entries: &[Entry]) -> usize {
        (first..).zip(entries).take_while(|(index, entry)| self.has(*index, entry.term)).count()
    }

    /// Returns where a leader should retry if the entry at `conflict` is missing or has another term: after the end of
    /// this log, or at the first entry of that other term. This takes one round per term instead of one per entry.
    pub fn retry_from(&self, conflict: u64) -> u64 {
        match self.term_of(conflict) {
            None => self.last_index() + 1,
            Some(term) => self.start + self.entries.partition_point(|entry| entry.term < term) as u64,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Entry, Log};

    fn entries(terms: &[u64]) -> Vec<Entry> {
        terms.iter().map(|term| Entry { term: *term, command: String::new() }).collect()
    }

    fn log_of_terms(terms: &[u64]) -> Log {
        Log::new(0, 0, entries(terms))
    }

    #[test]
    fn an_empty_log_ends_with_the_sentinel() {
        let log = log_of_terms(&[]);
        assert_eq!((log.last_term(), log.last_index()), (0, 0));
        assert_eq!(log.retry_from(7), 1);
    }

    #[test]
    fn the_leader_skips_all_entries_of_the_conflicting_term() {
        let log = log_of_terms(&[1, 1, 3, 3, 3]);
        assert_eq!(log.retry_from(5), 3);
        assert_eq!(log.retry_from(9), 6);
    }

    #[test]
    fn known_entries_end_at_the_first_conflict() {
        let log = log_of_terms(&[1, 1, 3]);
        assert_eq!(log.count_known(2, &entries(&[1, 2])), 1);
        assert_eq!(log.count_known(3, &entries(&[3, 3])), 1);
    }

    #[test]
    fn indexes_and_terms_survive_compaction() {
        let mut log = log_of_terms(&[1, 1, 3, 4]);
        log.compact(3);
        assert_eq!((log.start(), log.last_index(), log.term_of(3), log.term_of(4)), (3, 4, Some(3), Some(4)));
        assert_eq!(log.term_of(2), None);
        assert_eq!(log.count_known(1, &entries(&[1, 1, 3, 4, 4])), 4);
        log.truncate(4);
        assert_eq!((log.last_index(), log.last_term(), log.retry_from(4)), (3, 3, 4));
    }
}
