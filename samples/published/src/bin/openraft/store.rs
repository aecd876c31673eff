//! In-memory storage for the `openraft` example: the vote, the log, and a state machine that holds a list of words.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::io::Cursor;
use std::ops::RangeBounds;
use std::sync::{Arc, Mutex, MutexGuard};

use openraft::storage::{LogFlushed, LogState, RaftLogStorage, RaftStateMachine, Snapshot};
use openraft::{
    BasicNode, EntryPayload, LogId, RaftLogReader, RaftSnapshotBuilder, SnapshotMeta, StorageError, StoredMembership,
    Vote,
};
use peerscope::{LogEntry, Observed, Peer, apply, log_append, log_truncate};

use crate::Types;

type Entry = openraft::Entry<Types>;
type Result<T> = std::result::Result<T, StorageError<u64>>;

/// A node's vote and log.
#[derive(Clone)]
pub(crate) struct Log(Arc<Mutex<Stored>>);

struct Stored {
    peer: Observed,
    me: u64,
    vote: Option<Vote<u64>>,
    entries: BTreeMap<u64, Entry>,
    purged: Option<LogId<u64>>,
}

impl Log {
    pub(crate) fn new(me: u64, peer: Peer) -> Log {
        let peer = Observed::follower(peer, 0);
        Log(Arc::new(Mutex::new(Stored { peer, me, vote: None, entries: BTreeMap::new(), purged: None })))
    }

    fn stored(&self) -> MutexGuard<'_, Stored> {
        self.0.lock().expect("nobody panics")
    }
}

impl RaftLogReader<Types> for Log {
    async fn try_get_log_entries<R: RangeBounds<u64> + Clone + Debug + Send>(
        &mut self,
        range: R,
    ) -> Result<Vec<Entry>> {
        Ok(self.stored().entries.range(range).map(|(_, entry)| entry.clone()).collect())
    }
}

impl RaftLogStorage<Types> for Log {
    type LogReader = Log;

    async fn get_log_state(&mut self) -> Result<LogState<Types>> {
        let stored = self.stored();
        let last = stored.entries.values().next_back().map(|entry| entry.log_id);
        Ok(LogState { last_purged_log_id: stored.purged, last_log_id: last.or(stored.purged) })
    }

    async fn get_log_reader(&mut self) -> Log {
        self.clone()
    }

    /// Also records the role, which the vote implies: a leader has a committed vote for itself.
    async fn save_vote(&mut self, vote: &Vote<u64>) -> Result<()> {
        let mut stored = self.stored();
        let (me, candidate) = (stored.me, vote.leader_id.node_id);
        stored.peer.term(vote.leader_id.term);
        stored.peer.role(match vote.committed {
            _ if candidate != me => "follower",
            true => "leader",
            false => "candidate",
        });
        if !vote.committed {
            stored.peer.vote(candidate);
        }
        stored.vote = Some(*vote);
        Ok(())
    }

    async fn read_vote(&mut self) -> Result<Option<Vote<u64>>> {
        Ok(self.stored().vote)
    }

    async fn append<I: IntoIterator<Item = Entry> + Send>(&mut self, entries: I, done: LogFlushed<Types>) -> Result<()>
    where
        I::IntoIter: Send,
    {
        let mut stored = self.stored();
        for entry in entries {
            log_append!(stored.peer, traced(&entry.log_id), [digest(&entry)]);
            stored.entries.insert(entry.log_id.index, entry);
        }
        done.log_io_completed(Ok(()));
        Ok(())
    }

    async fn truncate(&mut self, from: LogId<u64>) -> Result<()> {
        let mut stored = self.stored();
        log_truncate!(stored.peer, traced(&from));
        stored.entries.split_off(&from.index);
        Ok(())
    }

    async fn purge(&mut self, to: LogId<u64>) -> Result<()> {
        let mut stored = self.stored();
        stored.entries = stored.entries.split_off(&(to.index + 1));
        stored.purged = Some(to);
        Ok(())
    }
}

/// Converts a log index to the trace's numbering, which starts at 1 instead of 0.
fn traced(id: &LogId<u64>) -> u64 {
    id.index + 1
}

fn digest(entry: &Entry) -> LogEntry<String> {
    let digest = match &entry.payload {
        EntryPayload::Normal(word) => word.clone(),
        EntryPayload::Blank => "blank".to_owned(),
        EntryPayload::Membership(_) => "members".to_owned(),
    };
    LogEntry { term: entry.log_id.leader_id.term, digest }
}

/// The state machine: the list of words from the applied entries.
#[derive(Clone)]
pub(crate) struct Words(Arc<Mutex<Applied>>);

struct Applied {
    peer: Peer,
    words: Vec<String>,
    last: Option<LogId<u64>>,
    membership: StoredMembership<u64, BasicNode>,
}

impl Words {
    pub(crate) fn new(peer: Peer) -> Words {
        let (last, membership) = (None, StoredMembership::default());
        Words(Arc::new(Mutex::new(Applied { peer, words: Vec::new(), last, membership })))
    }

    pub(crate) fn all(&self) -> String {
        self.applied().words.join(" ")
    }

    fn applied(&self) -> MutexGuard<'_, Applied> {
        self.0.lock().expect("nobody panics")
    }

    fn snapshot(&self) -> Snapshot<Types> {
        let applied = self.applied();
        let meta = SnapshotMeta {
            last_log_id: applied.last,
            last_membership: applied.membership.clone(),
            snapshot_id: applied.last.map_or_else(String::new, |last| last.to_string()),
        };
        Snapshot { meta, snapshot: Box::new(Cursor::new(applied.words.join("\n").into_bytes())) }
    }
}

impl RaftStateMachine<Types> for Words {
    type SnapshotBuilder = Words;

    async fn applied_state(&mut self) -> Result<(Option<LogId<u64>>, StoredMembership<u64, BasicNode>)> {
        let applied = self.applied();
        Ok((applied.last, applied.membership.clone()))
    }

    async fn apply<I: IntoIterator<Item = Entry> + Send>(&mut self, entries: I) -> Result<Vec<String>>
    where
        I::IntoIter: Send,
    {
        let mut applied = self.applied();
        let mut answers = Vec::new();
        for entry in entries {
            let LogEntry { term, digest } = digest(&entry);
            apply!(applied.peer, traced(&entry.log_id), term, digest);
            applied.last = Some(entry.log_id);
            match entry.payload {
                EntryPayload::Blank => {}
                EntryPayload::Normal(word) => applied.words.push(word),
                EntryPayload::Membership(members) => {
                    applied.membership = StoredMembership::new(Some(entry.log_id), members);
                }
            }
            answers.push(applied.words.len().to_string());
        }
        Ok(answers)
    }

    async fn get_snapshot_builder(&mut self) -> Words {
        self.clone()
    }

    async fn begin_receiving_snapshot(&mut self) -> Result<Box<Cursor<Vec<u8>>>> {
        Ok(Box::default())
    }

    async fn install_snapshot(
        &mut self,
        meta: &SnapshotMeta<u64, BasicNode>,
        snapshot: Box<Cursor<Vec<u8>>>,
    ) -> Result<()> {
        let mut applied = self.applied();
        applied.words = String::from_utf8_lossy(snapshot.get_ref()).lines().map(str::to_owned).collect();
        (applied.last, applied.membership) = (meta.last_log_id, meta.last_membership.clone());
        Ok(())
    }

    async fn get_current_snapshot(&mut self) -> Result<Option<Snapshot<Types>>> {
        Ok(Some(self.snapshot()).filter(|snapshot| snapshot.meta.last_log_id.is_some()))
    }
}

impl RaftSnapshotBuilder<Types> for Words {
    async fn build_snapshot(&mut self) -> Result<Snapshot<Types>> {
        Ok(self.snapshot())
    }
}
