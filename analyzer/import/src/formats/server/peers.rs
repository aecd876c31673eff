//! The state that the importers of Raft server logs share: each peer's current term and incarnation (number of
//! restarts). Events are written through it, so that they carry these values.
//!
//! The events name no task, so the order of log lines implies happens-before only within one peer.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;

use super::line::Line;
use crate::by_writer::ByWriter;
use crate::event::Event;
use crate::output::Output;
use crate::print::continued::Records;
use crate::print::unread::Unread;
use crate::record::Record;
use crate::time::Stamp;
use crate::writers::Writers;

/// A cluster, if the log names one, and a peer of it.
pub(super) type Subject = (Option<String>, String);

/// The peers of one file, by cluster and id.
#[derive(Default)]
pub(super) struct Peers {
    peers: BTreeMap<Subject, Peer>,
    /// `None` before the first line.
    writers: Option<Writers>,
    /// The peers that each container, unit or pod, or else the whole file, has named as its author.
    subjects: ByWriter<BTreeSet<Subject>>,
    records: Records,
    unread: Unread,
}

#[derive(Default)]
pub(super) struct Peer {
    cluster: String,
    id: String,
    incarnation: u64,
    /// How often the peer has started over. Terms of different generations are unrelated.
    generation: u64,
    term: Option<u64>,
    roles: u64,
    /// The latest of its own timestamps.
    time: Option<u64>,
    /// The level of the current line.
    level: Option<&'static str>,
    /// Whether the current line is dated before an earlier line of this peer.
    is_backdated: bool,
    /// The term and line of a `became follower` in a lower term. It is a restart if `newRaft` follows.
    pending: Option<(u64, u64)>,
}

impl Peers {
    /// Parses the next line, and sets the time. `subject` finds the peer that a line names as its author.
    pub(super) fn begin<'a>(
        &mut self,
        line: &'a str,
        subject: fn(&Line<'_>) -> Option<Subject>,
        out: &mut Output,
    ) -> Line<'a> {
        let writers = self.writers.get_or_insert_with(|| survey(subject, &mut self.subjects, out));
        let line = Line::parse(line, writers);
        out.begin_line(writer_of(&line.record), line.record.time, false);
        line
    }

    /// The peer with this id, whose latest record has this `time`.
    pub(super) fn get(&mut self, subject: Subject, time: Option<Stamp>) -> &mut Peer {
        find_or_add(&mut self.peers, subject, time)
    }

    /// The peer that has written `line`, which the caller turns into events.
    pub(super) fn author(&mut self, subject: Subject, line: &Line<'_>, out: &Output) -> &mut Peer {
        let record = &line.record;
        if !self.subjects.get(writer_of(record)).is_some_and(|subjects| subjects.contains(&subject)) {
            self.subjects.get_or_insert_with(writer_of(record), BTreeSet::new).insert(subject.clone());
        }
        self.unread.count(record, true, record.time.is_some(), out);
        let peer = find_or_add(&mut self.peers, subject, record.time);
        peer.level = record.level;
        let mut header = Event::default();
        peer.add_scope(&mut header);
        record.add_header(&mut header);
        self.records.begin(record, &header);
        peer
    }

    /// Keeps a line that names no peer. It belongs to the record that it continues, or else to the only peer of its
    /// writer, or else to the writer itself.
    pub(super) fn log(&mut self, line: &Line<'_>, out: &mut Output) {
        let record = &line.record;
        if record.is_blank() {
            return;
        }
        let mut event = log_event(record);
        let first = self.records.continued_by(record);
        if let Some(first) = first {
            first.pass_on(&mut event);
        }
        let is_continued = first.is_some();
        let has_time = record.time.is_some() || first.is_some_and(|first| first.has_time);
        if !event.has("peer") {
            match self.only_subject(record) {
                Some(subject) => self.get(subject, None).add_scope(&mut event),
                None => event.set_default("peer", record.writer.as_deref()),
            }
        }
        if !has_time {
            out.mark_untimed(&mut event);
        }
        if !is_continued {
            self.records.begin(record, &event);
        }
        self.unread.count(record, event.has("peer"), has_time, out);
        out.event(event);
    }

    /// The only peer that the writer of `record` has named. A server with groups has lines that belong to none.
    fn only_subject(&self, record: &Record<'_>) -> Option<Subject> {
        let subjects = self.subjects.get(writer_of(record)).filter(|subjects| subjects.len() == 1)?;
        subjects.first().filter(|(cluster, _)| cluster.is_none()).cloned()
    }

    pub(super) fn finish(&mut self, out: &mut Output) {
        self.peers.values_mut().for_each(|peer| peer.flush(out));
        self.unread.report(false, out);
        if self.peers.values().all(|peer| peer.roles == 0) {
            out.gap("the log contains no Raft role change; include an election, logged at level info");
        }
    }
}

fn find_or_add(peers: &mut BTreeMap<Subject, Peer>, subject: Subject, time: Option<Stamp>) -> &mut Peer {
    let new = |(cluster, id): &Subject| Peer {
        cluster: cluster.clone().unwrap_or_default(),
        id: id.clone(),
        ..Peer::default()
    };
    let peer = peers.entry(subject).or_insert_with_key(new);
    let time = time.map(Stamp::rank);
    peer.is_backdated = time.is_some() && time < peer.time;
    peer.time = peer.time.max(time);
    peer
}

/// Collects the `subjects` at the start of the file, so that the lines before the first of them have their peer too.
fn survey(
    subject: fn(&Line<'_>) -> Option<Subject>,
    subjects: &mut ByWriter<BTreeSet<Subject>>,
    out: &mut Output,
) -> Writers {
    let head = out.preview.clone();
    let writers = Writers::new(&head);
    let mut records = Vec::new();
    for line in head.lines().map(|line| Line::parse(line, &writers)) {
        if let Some(subject) = subject(&line) {
            subjects.get_or_insert_with(writer_of(&line.record), BTreeSet::new).insert(subject);
        }
        records.push(line.record);
    }
    out.survey_times(&records, false);
    writers
}

fn writer_of<'r>(record: &'r Record<'_>) -> &'r str {
    record.writer.as_deref().unwrap_or_default()
}

fn log_event<'r>(record: &'r Record<'_>) -> Event<'r> {
    let mut event = Event::new("log");
    record.add_text(&mut event);
    record.add_header(&mut event);
    event
}

impl Peer {
    pub(super) fn term(&self) -> Option<u64> {
        self.term
    }

    /// Writes an event of this peer.
    pub(super) fn event<'e>(&mut self, term: Option<u64>, event: impl Into<Event<'e>>, out: &mut Output) {
        let mut event = event.into();
        if let Some(term) = term {
            self.flush(out);
            if self.is_backdated && Some(term) < self.term {
                out.skip("time and term both go backwards; concatenate rotated logs oldest first");
                self.incarnation += 1;
                self.event(None, json!({"kind": "peer.start", "how": "attached"}), out);
            }
            self.term = Some(term);
            event.set("term", term);
        }
        self.add_scope(&mut event);
        event.set_default_level(self.level);
        out.event(event);
    }

    /// Sets its id, cluster and incarnation, where an event needs them.
    fn add_scope(&self, event: &mut Event<'_>) {
        event.set("peer", self.id.clone());
        match self.generation {
            0 if self.cluster.is_empty() => {}
            0 => event.set("cluster", self.cluster.clone()),
            generation => event.set("cluster", format!("{}#{}", self.cluster, generation + 1)),
        }
        if self.incarnation > 0 {
            event.set("inc", self.incarnation);
        }
    }

    pub(super) fn log(&mut self, line: &Line<'_>, out: &mut Output) {
        self.event(None, log_event(&line.record), out);
    }

    pub(super) fn role(&mut self, role: &str, term: Option<u64>, out: &mut Output) {
        self.roles += 1;
        self.event(term, json!({"kind": "role", "role": role}), out);
    }

    pub(super) fn vote(&mut self, candidate: &str, term: u64, out: &mut Output) {
        self.event(Some(term), json!({"kind": "vote", "for": candidate}), out);
    }

    /// Handles `became ROLE at term TERM`, which etcd/raft and raft-rs both log.
    pub(super) fn became(&mut self, role: &str, term: u64, out: &mut Output) {
        self.flush(out);
        if role == "follower" && Some(term) < self.term && !self.is_backdated {
            if term > 0 {
                self.pending = Some((term, out.line()));
                return;
            }
            self.start_over(out);
        }
        self.role(&role.replace('-', ""), Some(term), out);
        if role == "candidate" {
            self.vote(&self.id.clone(), term, out);
        }
    }

    /// Handles `newRaft`, which follows the first `became follower` of each incarnation.
    pub(super) fn new_raft(&mut self, term: u64, line: &Line<'_>, out: &mut Output) {
        if self.pending.take().is_some() || self.roles > 1 {
            self.start(Some(term), out);
            self.role("follower", Some(term), out);
        } else {
            self.log(line, out);
        }
    }

    /// Starts an incarnation, in the term that it read from disk.
    pub(super) fn start(&mut self, term: Option<u64>, out: &mut Output) {
        if term.is_some() && term < self.term {
            self.start_over(out);
        }
        self.incarnation += u64::from(self.roles > 0);
        let how = match term {
            Some(0) => "fresh",
            _ if self.roles > 0 => "restarted",
            _ => "attached",
        };
        self.event(term, json!({"kind": "peer.start", "how": how}), out);
    }

    /// Moves the peer to a new cluster, because its data was deleted or restored from a backup.
    pub(super) fn start_over(&mut self, out: &mut Output) {
        out.skip("a peer restarts without its earlier state; its later events are checked as a separate cluster");
        self.generation += 1;
        (self.incarnation, self.roles, self.term) = (0, 0, None);
    }

    fn flush(&mut self, out: &mut Output) {
        if let Some((term, line)) = self.pending.take() {
            self.event(Some(term), json!({"kind": "role", "role": "follower", "line": line}), out);
        }
    }
}
