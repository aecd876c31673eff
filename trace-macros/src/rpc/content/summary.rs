//! Finds the name of a message and its Raft fields, in its `Debug` text.
//!
//! Any message of any protocol can arrive here. So unlike the adapters of Raft labs, this module matches only whole
//! names, and leaves out what is in doubt.

mod layers;

use self::layers::{Layers, TERMS, simplified};
use crate::recording::arg::debug_text::Compound;

#[derive(Debug, PartialEq)]
pub(crate) struct Summary {
    pub(crate) name: String,
    pub(crate) term: Option<u64>,
    pub(crate) fields: Fields,
}

#[derive(Debug, PartialEq)]
pub(crate) enum Fields {
    Request(Request),
    Reply { granted: Option<bool>, success: Option<bool>, index: Option<u64> },
}

#[derive(Debug, Default, PartialEq)]
pub(crate) struct Request {
    pub(crate) prev_index: Option<u64>,
    pub(crate) prev_term: Option<u64>,
    pub(crate) count: Option<u64>,
    pub(crate) leader_commit: Option<u64>,
    pub(crate) last_index: Option<u64>,
    pub(crate) last_term: Option<u64>,
}

impl Summary {
    pub(super) fn of(text: &str, type_name: &str) -> Self {
        let layers = Layers::of(text);
        let own_name = type_name.split('<').next().and_then(|path| path.rsplit(':').next()).unwrap_or_default();
        let is_reply = names_reply(own_name) || layers.names().any(names_reply);
        let given_name = layers.name(own_name);
        let term = layers.number(TERMS);
        // Every message of Raft has a term. The `success` of any other means something else.
        let fields = term.and_then(|_| layers.raft_fields(given_name.unwrap_or_default(), is_reply));
        let name = given_name.or_else(|| layers.name_in_paper(fields.as_ref()?));
        let mut name = name.or(layers.names().last()).unwrap_or("message").to_owned();
        if layers.flag(&["prevote", "isprevote"]) == Some(true) {
            // The analyzer tells a pre-vote by its name.
            name = "PreVote".into();
        }
        // A request and its reply may be variants of two enums, with one name.
        if is_reply && !names_reply(&name) {
            name.push_str("Response");
        }
        Summary { name, term, fields: fields.unwrap_or(Fields::Request(Request::default())) }
    }
}

fn names_reply(name: &str) -> bool {
    // `ack` also ends words such as `Rollback`, so it must be a word of its own.
    let last_word = name.rsplit(['_', '-', '.']).next().unwrap_or_default();
    let ends_with = |word: &str| name.ends_with(word) || last_word.eq_ignore_ascii_case(word);
    // A plain `Result` is the type of that name.
    let has_ending = ends_with("Ack") || ends_with("Result") && !name.eq_ignore_ascii_case("Result");
    let simple = simplified(name);
    has_ending || ["response", "resp", "reply"].iter().any(|word| simple.ends_with(word))
}

impl Layers<'_> {
    /// Names a message that has no name of its own, such as a variant with `#[serde(untagged)]`, by its fields.
    fn name_in_paper(&self, fields: &Fields) -> Option<&'static str> {
        match fields {
            Fields::Request(Request { prev_index: Some(_), .. }) => Some("AppendEntries"),
            Fields::Request(_) if self.number(&["lastincludedindex"]).is_some() => Some("InstallSnapshot"),
            Fields::Request(Request { last_index: Some(_), last_term: Some(_), .. }) => Some("RequestVote"),
            Fields::Request(_) => None,
            Fields::Reply { granted: Some(_), .. } => Some("RequestVoteResponse"),
            Fields::Reply { index: Some(_), .. } => Some("AppendEntriesResponse"),
            // Some programs grant a vote with `success` too.
            Fields::Reply { .. } => Some("Response"),
        }
    }

    fn request(&self) -> Request {
        let prev_index = self.number(&["prevlogindex", "prevlogidx", "previndex", "previouslogindex"]);
        let count = self.field(&["entries", "logentries"], |text| {
            let list = Compound::parse(text)?;
            // A list of numbers may be an encoded log, whose length is not the number of entries.
            let is_encoded = list.items.first().is_some_and(|item| item.parse::<u8>().is_ok());
            (list.bracket == b'[' && !is_encoded).then_some(list.items.len() as u64)
        });
        Request {
            prev_index,
            prev_term: self.number(&["prevlogterm", "prevterm", "previouslogterm"]),
            count: prev_index.and(count),
            leader_commit: self.number(&["leadercommit", "leadercommitindex"]),
            last_index: self.number(&["lastlogindex", "lastlogidx", "lastincludedindex"]),
            last_term: self.number(&["lastlogterm", "lastincludedterm"]),
        }
    }

    /// Returns `None` if one struct serves several kinds of message, so that some of its fields are only defaults.
    fn raft_fields(&self, name: &str, is_reply: bool) -> Option<Fields> {
        let request = self.request();
        let granted = self.flag(&["votegranted", "granted"]);
        let success = self.flag(&["success"]);
        if granted.is_none() && success.is_none() {
            let is_mixed = request.prev_index.is_some() && request.last_term.is_some();
            return (!is_reply && !is_mixed).then_some(Fields::Request(request));
        }
        // A reply may repeat the arguments of its request, but only its name can show that it is one.
        let may_be_request = !is_reply && request != Request::default();
        if may_be_request || (granted.is_some() && success.is_some()) {
            return None;
        }
        if granted.is_some() || simplified(name).contains("vote") {
            return Some(Fields::Reply { granted: granted.or(success), success: None, index: None });
        }
        Some(Fields::Reply { granted: None, success, index: self.number(&["matchindex", "matchidx"]) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NONE: Fields = Fields::Request(Request {
        prev_index: None,
        prev_term: None,
        count: None,
        leader_commit: None,
        last_index: None,
        last_term: None,
    });

    #[test]
    fn a_message_is_named_after_its_variant_inside_any_envelope() {
        for (text, name, term) in [
            ("Ping", "Ping", None),
            ("Prepare(Ballot { round: 1 })", "Prepare", None),
            ("PreVote(VoteRequest { term: Term { value: 2 } })", "PreVote", Some(2)),
            ("RequestVote { term: T2, pre_vote: true }", "PreVote", Some(2)),
            ("Vote(VoteResponse { term: Some(Term(2)) })", "VoteResponse", Some(2)),
            ("Letter { from: 1, term: 2, message: Raft(Heartbeat) }", "Heartbeat", Some(2)),
            ("Message { msg_type: MsgAppend, term: 2, data: None }", "MsgAppend", Some(2)),
            ("Put { key: 1, payload: Value { term: 2 } }", "Put", None),
            ("Propose(LogEntry { term: 2 })", "Propose", None),
            ("Envelope { term: 1, body: Vote { term: 2 } }", "Vote", None),
            ("Vote { term: -1 }", "Vote", None),
            (r#"{"from":1,"message":{"RequestVote":{"term":2}}}"#, "RequestVote", Some(2)),
            (r#"{"src":"n1","body":{"type":"request_vote","term":2}}"#, "request_vote", Some(2)),
            (r#"{"request_vote":{"term":2}}"#, "request_vote", Some(2)),
            (r#"{"raft.vote":{"Term":2}}"#, "raft.vote", Some(2)),
            (r#"{"kind":"RequestVote","term":2}"#, "RequestVote", Some(2)),
            (r#"{"@type":"RequestVote","term":2}"#, "RequestVote", Some(2)),
            (r#"{"t":"RequestVote","c":{"term":2}}"#, "RequestVote", Some(2)),
            (r#"{"from":1,"to":2,"requestVote":{"term":"2"}}"#, "requestVote", Some(2)),
            (r#"{"inner":{"RequestVote":{"term":2}}}"#, "RequestVote", Some(2)),
            (r#"{"propose":{"entry":{"term":2}}}"#, "propose", None),
            (r#"{"entry":{"term":2}}"#, "entry", None),
            (r#"{"type":"put","key":1,"value":{"term":2}}"#, "put", None),
            (r#"{"term":2,"leader":1,"snapshot":{"term":1}}"#, "message", Some(2)),
            (r#"Put { kind: "fast", term: 2 }"#, "Put", Some(2)),
            ("PeerMessage { term: 2, r#type: Some(Vote(VoteArgs { id: 1 })) }", "Vote", Some(2)),
            ("Consensus { step: Some(Vote(VoteArgs { term: 2 })) }", "Vote", Some(2)),
            ("ConsensusMsg { group: 1, payload: Some(Vote(VoteArgs { term: 2 })) }", "Vote", Some(2)),
            ("Put { key: 1, how: Some(Swap(SwapArgs { term: 2 })) }", "Put", None),
            (r#"Chunk { from: 1, term: 2, data: b"ab" }"#, "Chunk", Some(2)),
            ("(1, 2)", "message", None),
        ] {
            assert_eq!(Summary::of(text, ""), Summary { name: name.into(), term, fields: NONE }, "{text}");
        }
        assert_eq!(Summary::of("Snapshot { term: 1 }", "app::RpcResponse<u8>").name, "SnapshotResponse");
    }

    #[test]
    fn a_message_without_a_name_is_named_by_the_fields_of_the_paper() {
        for (text, name) in [
            (r#"{"term":2,"last_log_index":1,"last_log_term":1}"#, "RequestVote"),
            (r#"{"term":2,"vote_granted":true}"#, "RequestVoteResponse"),
            ("Message { term: 2, prev_log_index: 1 }", "AppendEntries"),
            ("Message { term: 2, success: true, match_index: 1 }", "AppendEntriesResponse"),
            ("Message { term: 2, success: true }", "Response"),
            ("Message { term: 2, last_included_index: 4, last_included_term: 1 }", "InstallSnapshot"),
            ("Message { term: 2, success: false, vote_granted: false }", "Message"),
            ("Replicate { term: 2, prev_log_index: 1 }", "Replicate"),
        ] {
            assert_eq!(Summary::of(text, "").name, name, "{text}");
        }
    }

    #[test]
    fn a_reply_is_known_in_any_case() {
        assert!(["VoteAck", "vote_ack", "VOTE-ACK", "append_result", "appendReply"].into_iter().all(names_reply));
        assert!(!["Rollback", "roll_back", "Result", "result"].into_iter().any(names_reply));
    }

    #[test]
    fn the_fields_of_the_paper_are_read() {
        let fields = |text| Summary::of(text, "").fields;
        let append = "A { Term: 2, PrevLogIndex: 3, prev_log_term: 1, entries: [E { term: 9 }, E], leaderCommit: 0 }";
        let request = Request { prev_index: Some(3), prev_term: Some(1), count: Some(2), ..Request::default() };
        assert_eq!(fields(append), Fields::Request(Request { leader_commit: Some(0), ..request }));
        assert_eq!(
            fields("AppendReply { term: 2, success: true, match_index: 4, last_log_index: 5 }"),
            Fields::Reply { granted: None, success: Some(true), index: Some(4) }
        );
        assert_eq!(
            fields("VoteReply { term: 2, success: false }"),
            Fields::Reply { granted: Some(false), success: None, index: None }
        );
    }

    #[test]
    fn fields_that_are_in_doubt_are_left_out() {
        for text in [
            "PutReply { success: true }",
            "Message { term: 1, success: false, vote_granted: false }",
            "Message { term: 1, success: false, prev_log_index: 0 }",
            "Message { term: 1, prev_log_index: 0, last_log_term: 0 }",
            "SnapshotReply { term: 1, last_included_index: 4 }",
            "Status { term: 1, commit: 3, index: 4, entries: [] }",
        ] {
            assert_eq!(Summary::of(text, "").fields, NONE, "{text}");
        }
    }

    #[test]
    fn no_short_sequence_of_delimiters_panics_or_yields_a_term() {
        let tokens = ["{", "}", "A(", ")", ",", "\"", "\\", "'", "é", "term:"];
        for number in 0..10_usize.pow(5) {
            let text: String = (0..5).map(|digit| tokens[number / 10_usize.pow(digit) % 10]).collect();
            super::super::digest::of_text(&text);
            assert_eq!(Summary::of(&text, "").term, None, "{text}");
        }
    }
}
