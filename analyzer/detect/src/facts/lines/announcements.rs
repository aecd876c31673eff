//! Finds the lines in which a peer says that it has a new role, such as "became leader at term 3".
//!
//! These are guesses. They count only in logs that have no other event of Raft, and no error may rest on them.

use std::sync::LazyLock;

use peerscope_format::value::Term;
use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Dense, Event, EventId, PeerId, Source, Trace};
use regex::{Regex, RegexBuilder};

use super::{lines, template};

/// What protocols call a leader.
const LEADER: &str = "leader|primary|coordinator";

/// A line that gives its peer a role.
pub(crate) struct Announcement {
    pub(crate) event: EventId,
    pub(crate) peer: PeerId,
    pub(crate) role: &'static str,
    pub(crate) term: Option<Term>,
}

/// All of them, in the order of the trace.
pub(crate) fn all(trace: &Trace) -> Vec<Announcement> {
    const OF_RAFT: [Kind; 3] = [Kind::Role, Kind::Vote, Kind::TermChange];
    if !trace.sources().iter().all(Source::is_imported) || trace.has_terms() || trace.count_of(&OF_RAFT) > 0 {
        return Vec::new();
    }
    let mut tests = Tests::new(trace);
    let mut found: Vec<Announcement> = Vec::new();
    // By peer: its role and term so far.
    let mut latest = vec![None; trace.peers().len()];
    for line in lines(trace) {
        let Some(peer) = line.peer() else { continue };
        let Some(role) = role_in(template(line), &trace.peers().name(peer)) else { continue };
        if !tests.is_clear(line) {
            continue;
        }
        let term = match latest[peer.index()] {
            _ if states_term(template(line)) => line.guessed_term(),
            Some(("candidate" | "leader", term)) if role == "leader" => term,
            _ => None,
        };
        // Each election of a candidate is news, even if its term is not printed.
        let is_new_election = role == "candidate" && term.is_none();
        if latest[peer.index()].replace((role, term)) != Some((role, term)) || is_new_election {
            found.push(Announcement { event: line.id(), peer, role, term });
        }
    }
    found
}

/// Counts the tests that are running.
struct Tests<'t> {
    /// The beginnings and ends that have not been counted, the last one first.
    boundaries: Vec<Event<'t>>,
    running: i64,
}

impl<'t> Tests<'t> {
    fn new(trace: &'t Trace) -> Self {
        let mut boundaries = Vec::from_iter(trace.events_of(&[Kind::TestBegin, Kind::TestEnd]));
        boundaries.reverse();
        Tests { boundaries, running: 0 }
    }

    /// Whether `line` cannot be of another test than it seems. The peers of all tests have the same ids.
    fn is_clear(&mut self, line: Event<'_>) -> bool {
        while let Some(boundary) = self.boundaries.pop_if(|boundary| boundary.id() < line.id()) {
            self.running += if boundary.kind() == Some(Kind::TestBegin) { 1 } else { -1 };
        }
        line.test().is_none() || self.running == 1
    }
}

fn pattern(pattern: &str) -> Regex {
    RegexBuilder::new(pattern).case_insensitive(true).unicode(false).build().expect("the pattern is valid")
}

/// The role that `text` gives to the peer with this `name`.
fn role_in(text: &str, name: &str) -> Option<&'static str> {
    static CHANGE: LazyLock<Regex> = LazyLock::new(|| {
        let becomes = r"bec[oa]m(?:es?|ing)|elected|(?:is|am|i'm) now|now|enter(?:s|ed|ing)?|assum(?:es|ed|ing)";
        let moves = r"(?:chang|transit|switch|convert|revert|turn|promot|demot|step|mov)[a-z]*(?: (?:back|down|up))?";
        let from = r"(?: (?:its )?(?:state|role))?:?(?: from)?(?: [a-z]+)? ?(?:to|into|as|->|=>)";
        let to = format!(
            r"[ :=]*(?:(?:an?|the|new|as|state|role)[ :=]+)*\[?(?:(?<leader>{LEADER})|(?<candidate>candidate)|follower|secondary)"
        );
        let arrow = r"(?:follower|candidate) ?[-=]> ?(?<next>candidate)|candidate ?[-=]> ?(?<last>leader)";
        let wins = r"(?<won>w[oi]ns? (?:the |an )?election)";
        let stands = r"(?<stands>(?:start|begin)(?:s|ed|n?ing)? (?:(?:an?|the|new|leader) )*election)";
        // A line with nothing but the new state, as ZooKeeper prints it.
        let state = r"(?-i:(?<leading>LEADING)|(?<looking>LOOKING)|FOLLOWING)$";
        let resigns = r"step(?:s|ped|ping)? down";
        pattern(&format!(r"\b(?:(?:{becomes}|{moves}{from}){to}|{arrow}|{wins}|{stands}|{resigns})\b|(?:^|- ){state}"))
    });
    // Most lines have none, and this search is much faster than that for the parts.
    if !CHANGE.is_match(text) {
        return None;
    }
    let found = CHANGE.captures(text)?;
    let whole = found.get(0)?;
    if !is_own_fact(&text[..whole.start()], &text[whole.end()..], name) {
        return None;
    }
    let has_any = |groups: &[&str]| groups.iter().any(|group| found.name(group).is_some());
    if has_any(&["leader", "won", "last", "leading"]) {
        Some("leader")
    } else if has_any(&["candidate", "stands", "next", "looking"]) {
        Some("candidate")
    } else {
        Some("follower")
    }
}

/// Whether the words `before` and `after` a change say that it has happened, and to the peer with this `name`.
fn is_own_fact(before: &str, after: &str, name: &str) -> bool {
    static DOUBT: LazyLock<Regex> = LazyLock::new(|| {
        let words =
            "not|no|never|cannot|[a-z]+n't|unable|if|until|before|when|whether|will|would|should|may|might|can|to";
        pattern(&format!(
            r"\b(?:{words})(?: [a-z]+){{0,2}} $|\b(?:who|someone|another|other|new|a) (?:[a-z]+ ){{0,3}}$"
        ))
    });
    static OTHER_THING: LazyLock<Regex> =
        LazyLock::new(|| pattern(r"^(?:'s|[ _-](?:time|tick|loop|thread|for (?:shard|partition)|fail|election))"));
    static SUBJECT: LazyLock<Regex> = LazyLock::new(|| {
        pattern(r"(?:^|[ ,(])(?:node|server|peer|replica|member|[sn])[ _#-]?(?<id>[0-9]+) (?:(?:has|was|is|been) )*$")
    });
    static OBJECT: LazyLock<Regex> = LazyLock::new(|| {
        pattern(r"^[ :=]+(?:is )?(?:node|server|peer|replica|member|[sn])?[ _#-]?(?<id>[0-9]+)(?:$|[ ,.])")
    });
    let is_other = |pattern: &Regex, text| {
        let id = pattern.captures(text).and_then(|found| found.name("id"));
        id.is_some_and(|id| !name.split(|c: char| !c.is_ascii_digit()).any(|own| own == id.as_str()))
    };
    !DOUBT.is_match(before) && !OTHER_THING.is_match(after) && !is_other(&SUBJECT, before) && !is_other(&OBJECT, after)
}

/// Whether a line has a term of its own. Otherwise it has that of an earlier line, which may be outdated.
fn states_term(text: &str) -> bool {
    static TERM: LazyLock<Regex> = LazyLock::new(|| pattern(r"(?:term|\bt)[ :=(\[#_]*[0-9]|[0-9]t[0-9]"));
    TERM.is_match(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_change_in_any_usual_wording_gives_a_role() {
        let leader = [
            "[node 1] became leader at term 3",
            "BECAME LEADER , term 2",
            "S1 T3 becomes the new Leader",
            "won the election with 2 votes",
            "I am now the leader",
            "node 1 has been elected as leader",
            "state changed from Candidate to Leader",
            "Candidate -> Leader",
            "transitioning to leader state",
            "election succeeded, assuming primary role in term 4",
            "[QuorumPeer@865] - LEADING",
        ];
        let candidate = ["become candidate, term 9", "timeout, starting a new election", "Follower->Candidate"];
        let follower =
            ["stepping down", "steps down to follower", "converted to follower of 2", "reverting to Follower"];
        for (role, texts) in [("leader", &leader[..]), ("candidate", &candidate), ("follower", &follower)] {
            texts.iter().for_each(|text| assert_eq!(role_in(text, "1"), Some(role), "{text}"));
        }
    }

    #[test]
    fn a_wish_a_denial_or_another_peer_gives_none() {
        for text in [
            "trying to become leader",
            "did not become leader",
            "couldn't win the election",
            "will start an election",
            "node 2 became leader at term 3",
            "elected leader: node2",
            "a new node was elected leader",
            "starting election timer",
            "forwarding from follower to leader",
            "Follower -> Leader: ack",
            "not the leader; try node 3",
            "now leader is 2",
            "Member db2:27018 is now in state PRIMARY",
            "Notification: 2 (n.leader), LEADING (n.state)",
            "entering leader election",
        ] {
            assert_eq!(role_in(text, "1"), None, "{text}");
        }
    }
}
