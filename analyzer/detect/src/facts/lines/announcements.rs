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
            // A candidate may print its term before it raises that.
            Some(("candidate" | "leader", term)) if role == "leader" && line.guessed_term() <= term => term,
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
        let becomes = r"bec[oa]m(?:es?|ing)|elected|(?:is|am|i'm) now|am|i'm|now|enter(?:s|ed|ing)?|assum(?:es|ed|ing)";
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
        let is_now = r"is (?:the )?(?<now>leader) now";
        // Before a colon, this is the direction of a message.
        let falls = r"leader ?[-=]> ?follower(?:[ ,]|$)";
        let resigns = r"step(?:s|ped|ping)? down";
        pattern(&format!(
            r"\b(?:(?:{becomes}|{moves}{from}){to}|{arrow}|{wins}|{stands}|{is_now}|{resigns})\b|\b{falls}|\b{state}"
        ))
    });
    // Most lines have none, and this search is much faster than that for the parts.
    if !CHANGE.is_match(text) {
        return None;
    }
    let found = CHANGE.captures(text)?;
    let whole = found.get(0)?;
    if !is_about(&text[..whole.start()], name) || is_other_matter(&text[whole.end()..], name) {
        return None;
    }
    let has_any = |groups: &[&str]| groups.iter().any(|group| found.name(group).is_some());
    if has_any(&["leader", "won", "last", "leading", "now"]) {
        Some("leader")
    } else if has_any(&["candidate", "stands", "next", "looking"]) {
        Some("candidate")
    } else {
        Some("follower")
    }
}

/// Whether the text `before` a change says that it has happened, and to the peer with this `name`. Any word that is not
/// known may deny it or name another peer, as in `failed to become` and `alpha became`.
fn is_about(before: &str, name: &str) -> bool {
    static HELPERS: LazyLock<Regex> = LazyLock::new(|| pattern(r"(?:\b(?:has|have|was|is|been|just|successfully) )*$"));
    static NO_SUBJECT: LazyLock<Regex> = LazyLock::new(|| {
        let start = r"(?:^|[\x21-\x2f\x3a-\x40\x5b-\x60\x7b-\x7e] *)";
        let words = "i|we|it|self|and|so|then|raft|state|role|timeout|timed out|expired|votes|majority|election";
        let noun = "node|server|peer|follower|candidate|leader";
        pattern(&format!(r"(?:{start}(?:(?:{noun}) )?|\b(?:{words}|this (?:{noun})) |(?:term|\bt)[ :=]*[0-9]+ )$"))
    });
    let before = &before[..HELPERS.find(before).map_or(before.len(), |helpers| helpers.start())];
    NO_SUBJECT.is_match(before) || before.split_whitespace().next_back().is_some_and(|subject| spells(subject, name))
}

/// Whether the text `after` a change makes it something else, as in `election timer` and `leader 2`.
fn is_other_matter(after: &str, name: &str) -> bool {
    static THING: LazyLock<Regex> = LazyLock::new(|| {
        pattern(r"^(?:'s|[ _-](?:time|tick|loop|thread|count|delay|wait|for (?:shard|partition)|fail|election))")
    });
    static PEER: LazyLock<Regex> = LazyLock::new(|| {
        pattern(r"^[ :=]+(?:is )?(?:node|server|peer|replica|member|[sn])?[ _#-]?(?<id>[0-9]+)(?:$|[,.]| [a-uw-z0-9(])")
    });
    let peer = PEER.captures(after).and_then(|found| found.name("id"));
    THING.is_match(after) || peer.is_some_and(|id| !spells(id.as_str(), name))
}

/// Whether `word` is the `name` of a peer, or has the same number, as `S1` and `node1` have.
fn spells(word: &str, name: &str) -> bool {
    fn number(text: &str) -> Option<&str> {
        text.split(|c: char| !c.is_ascii_digit()).find(|digits| !digits.is_empty())
    }
    word.eq_ignore_ascii_case(name) || number(word).is_some() && number(word) == number(name) && !word.contains('.')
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
            "Candidate 1 was successfully elected as the leader!",
            "Server 1 is leader now",
            "I am the leader",
            "Becoming leader: 2 votes",
            "node raft:127.0.0.1:8101 term 11 become leader of group",
        ];
        let candidate = ["become candidate, term 9", "timeout, starting a new election", "Follower->Candidate"];
        let follower = [
            "stepping down",
            "steps down to follower",
            "converted to follower of 2",
            "reverting to Follower",
            "S1 Leader -> Follower term 2",
        ];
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
            "S1 heartbeat from elected leader for term 1",
            "S1 learned that 0 became leader at term 1",
            "S1 failed in becoming leader",
            "alpha became leader at term 1",
            "Peer localhost:5002 is now follower",
            "start election countdown: 300ms",
            "Leader -> Follower: heartbeat",
            "I am not the leader",
            "Member db2:27018 is now in state PRIMARY",
            "Notification: 2 (n.leader), LEADING (n.state)",
            "entering leader election",
        ] {
            assert_eq!(role_in(text, "1"), None, "{text}");
        }
    }
}
