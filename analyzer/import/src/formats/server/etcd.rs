//! Imports role changes, votes and restarts from the log of etcd's Raft library, in text or zap JSON format.
//!
//! Cluster membership is not imported. Logs are sampled and rotated, so a missing vote does not prove that a leader
//! lacked a majority.

use super::line::Line;
use super::peers::{Peers, Subject};
use crate::format::{Format, LineParser};
use crate::go::WithReports;
use crate::output::Output;
use crate::prefix;
use crate::text::{pattern, with_plain_spaces};

pub(crate) const FORMAT: Format = Format {
    name: "etcd",
    description: "etcd/raft log",
    recognizes,
    parser: || Box::new(WithReports::new(Etcd::default())),
};

/// `1 became leader at term 2` is not enough, because any Raft implementation may print that.
fn recognizes(head: &str) -> bool {
    pattern!(
        r#"(?:[0-9a-f]{12}|(?:raft:|raft[0-9/]{10} [0-9:.]+ INFO:) [0-9a-f]+|"msg": ?"[0-9a-f]+)"#
        r" became [a-z-]+ at term [0-9]|newRaft [0-9a-f]+ \[peers: |\] (?:cast|sent|rejected) Msg(?:Pre)?Vote "
        r#"|raft\.node: [0-9a-f]+ |(?:"caller": ?"| [IWNE] \| )(?:etcdserver|etcdmain|rafthttp|mvcc)[/:]"#
    )
    .is_match(head)
}

fn cluster_id<'a>(line: &'a Line<'_>) -> Option<&'a str> {
    match pattern!(r"starting member [0-9a-f]+ in cluster ([0-9a-f]+)").captures(&line.text) {
        Some(found) => Some(found.extract::<1>().1[0]),
        // PD logs another id under the same name, without a member.
        None => line.field("local-member-id").and_then(|_| line.field("cluster-id")).filter(|id| *id != "0"),
    }
}

fn subject(line: &Line<'_>) -> Option<Subject> {
    let of_raft = pattern!(
        r#"(?:newRaft|raft\.node:) ([0-9a-f]+) |(?:^|[ \t"\]])([0-9a-f]+) (?:became (?:fol|pre-|cand|lead)"#
        r"|\[(?:logterm|term|commit|quorum)|is starting a new|received Msg|has received|switched to conf|stepped down)"
    );
    let id = match of_raft.captures(&line.text) {
        Some(found) => found.extract::<1>().1[0],
        None => line.field("local-member-id").filter(|id| !matches!(*id, "" | "0"))?,
    };
    // CockroachDB runs one group per range, and Hyperledger Fabric one per channel.
    let range = pattern!(r"[\[,](r[0-9]+)/").captures(&line.text).map(|found| found.extract::<1>().1[0]);
    let cluster = range.or(line.field("channel")).filter(|name| !name.is_empty());
    Some((cluster.map(str::to_owned), id.to_owned()))
}

#[derive(Default)]
struct Etcd(Peers);

impl LineParser for Etcd {
    fn line(&mut self, line: prefix::Line<'_>, out: &mut Output) {
        let plain = with_plain_spaces(line.raw);
        let line = self.0.begin(&plain, subject, out);
        if let Some(id) = cluster_id(&line) {
            out.cluster_id(id);
        }
        let Some(subject) = subject(&line) else { return self.0.log(&line, out) };
        let peer = self.0.author(subject, &line, out);
        let change = pattern!(
            r"(?:became (?<role>[a-z-]+) at term|(?:cast MsgVote|\] voted) for (?<vote>[0-9a-f]+) \[[^\]]*\] at term"
            r"|newRaft .*\], term:) ?(?<term>[0-9]*)"
        );
        let Some(found) = change.captures(&line.text) else { return peer.log(&line, out) };
        let Ok(term) = found["term"].parse() else { return out.skip("invalid term: expected a 64-bit number") };
        match (found.name("role"), found.name("vote")) {
            (Some(role), _) => peer.became(role.as_str(), term, out),
            (_, Some(candidate)) => peer.vote(candidate.as_str(), term, out),
            _ => peer.new_raft(term, &line, out),
        }
    }

    fn finish(&mut self, out: &mut Output) {
        self.0.finish(out);
    }
}
