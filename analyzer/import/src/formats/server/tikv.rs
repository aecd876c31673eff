//! Imports role changes, votes and restarts from the log of the raft-rs library, as TiKV or `slog` writes it. Each TiKV
//! region is a separate Raft group, and is imported as its own cluster.

use super::line::Line;
use super::peers::{Peers, Subject};
use crate::format::{Format, Parser};
use crate::output::Output;
use crate::text::{pattern, with_plain_spaces};

pub(crate) const FORMAT: Format =
    Format { name: "tikv", description: "TiKV or raft-rs log", recognizes, parser: || Box::<Tikv>::default() };

fn recognizes(head: &str) -> bool {
    pattern!(
        r#" at term [0-9].*raft_id"?[=:]|"raft_id":.* at term [0-9]|\[region [0-9]+\] [0-9]+ "#
        r"|Welcome to TiKV|\.rs:[0-9]+\] \[.*\[region_id="
    )
    .is_match(head)
}

#[derive(Default)]
struct Tikv(Peers);

/// The region, which only TiKV has, and the peer.
fn subject(line: &Line<'_>) -> Option<Subject> {
    if let Some(found) = pattern!(r"\[region ([0-9]+)\] ([0-9]+) ").captures(&line.text) {
        return Some((Some(found[1].to_owned()), found[2].to_owned()));
    }
    // In TiKV's own formats, only a truncated line lacks the region.
    let text = &line.text;
    if text.contains("[raft_id=") && !pattern!(r"\[region_id=[0-9]+\]").is_match(text) || text.starts_with('{') {
        return None;
    }
    let region = line.field("region_id").filter(|id| !id.is_empty());
    Some((region.map(str::to_owned), line.field("raft_id")?.to_owned()))
}

impl Parser for Tikv {
    fn line(&mut self, line: &str, out: &mut Output) {
        let plain = with_plain_spaces(line);
        let line = self.0.begin(&plain, subject, out);
        if line.text.contains("connect to PD cluster")
            && let Some(id) = line.field("cluster_id")
        {
            out.cluster_id(id);
        }
        let change = pattern!(
            r"(?:became (?<role>[a-z-]+)|cast [A-Za-z]+ for (?<vote>[0-9]+) \[[^\]]*\]) at term ?(?<term>[0-9]*)"
            r"|newRaft.*(?:\[term=|, term: | term=)(?<start>[0-9]+)"
        );
        let found = change.captures(&line.text);
        let Some(subject) = subject(&line) else {
            if found.is_some() {
                out.skip("Raft event without `raft_id` or `region_id`; keep lines whole, and PD's log separate");
            }
            return self.0.log(&line, out);
        };
        let peer = self.0.author(subject, &line, out);
        let Some(found) = found else { return peer.log(&line, out) };
        let Some(Ok(term)) = found.name("term").or(found.name("start")).map(|term| term.as_str().parse()) else {
            return out.skip("invalid term: expected a 64-bit number");
        };
        match (found.name("role"), found.name("vote")) {
            (Some(role), _) => peer.became(role.as_str(), term, out),
            (_, Some(candidate)) if line.text.contains("MsgRequestVote") => peer.vote(candidate.as_str(), term, out),
            // A pre-vote has the same message.
            (_, Some(_)) => peer.log(&line, out),
            _ => peer.new_raft(term, &line, out),
        }
    }

    fn finish(&mut self, out: &mut Output) {
        self.0.finish(out);
    }
}
