//! Notes what passes between Raft and its service, and the operations of the service's clients.

use crate::notes::note;
use crate::protocol::{Key, Kind, snapshot};
use crate::reader::{Probe, Reader};
use crate::{pace, sites, state};

/// The content of an `ApplyMsg`.
pub enum Delivery {
    Command { index: u64, data: Vec<u8>, digest: i64 },
    Snapshot { index: u64, term: u64, data: Vec<u8> },
    Other,
}

impl Delivery {
    pub fn of(message: &dyn Probe) -> Delivery {
        let mut reader = Reader::default();
        message.read(&mut reader);
        let data = std::mem::take(&mut reader.data);
        let is_command = reader.get(Key::IsCommand) != Some(0) && reader.get(Key::IsSnapshot) != Some(1);
        match (reader.get(Key::EntryIndex), reader.get(Key::SnapshotIndex)) {
            (Some(index), _) if is_command => {
                Delivery::Command { index: index as u64, data, digest: reader.get(Key::EntryCommand).unwrap_or(-1) }
            }
            (_, Some(index @ 1..)) => Delivery::Snapshot {
                index: index as u64,
                term: reader.get(Key::SnapshotTerm).unwrap_or(0) as u64,
                data,
            },
            _ => Delivery::Other,
        }
    }
}

/// Precedes the send of an `ApplyMsg`.
pub fn delivers(message: &dyn Probe) {
    pace::progress();
    match Delivery::of(message) {
        Delivery::Command { index, digest, .. } => {
            state::note_in_step(Kind::Apply, &[index as i64, digest], &[&sites::blamed()]);
        }
        Delivery::Snapshot { index, .. } => {
            state::note_in_step(Kind::Snapshot, &[index as i64, snapshot::SENT], &[&sites::blamed()])
        }
        Delivery::Other => {}
    }
}

/// Begins the method with which a service gives Raft a snapshot.
pub fn offers_snapshot(index: i64) {
    note(Kind::Snapshot, &[index, snapshot::TAKEN], &[]);
}

/// Ends `cond_install_snapshot`.
pub fn decides_on_snapshot(line: &str, index: i64, is_accepted: bool) {
    let stage = if is_accepted { snapshot::ACCEPTED } else { snapshot::REFUSED };
    state::note_in_step(Kind::Snapshot, &[index, stage], &[line]);
}

/// An operation of a clerk. One that panics has no result.
pub struct Operation;

impl Operation {
    /// `arguments` are the key, and the value if there is one.
    pub fn begin(line: &str, name: &str, arguments: &[&str]) -> Operation {
        note(Kind::Operation, &[], &[&[line, name], arguments].concat());
        Operation
    }

    pub fn end(self, result: Option<&str>) {
        pace::progress();
        note(Kind::Result, &[result.is_some().into()], result.as_slice());
    }
}
