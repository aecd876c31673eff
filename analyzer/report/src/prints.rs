//! The short form of a log, as `--log` and `log --prints` show it: what the program has printed, and what a reader
//! needs to make sense of that. `peerscope_format::print` has its layout.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write};

use peerscope_detect::facts::Facts;
use peerscope_format::filter::{Filter, Level, PANIC_TOPIC};
use peerscope_format::print::{self, Columns, Seconds};
use peerscope_format::value::{Id, Term};
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{Event, EventId, TestId, Trace};
use peerscope_trace::text::duration;

use crate::plumbing::Plumbing;
use crate::report::Style;
use crate::report::escape::clip;
use crate::report::log::line::{label_of, line_of, name_test};
use crate::report::log::{MAX_TEXT, Options, describe_with_arguments, time_of_day_of};
use crate::words::event_text;
use crate::words::filter::{Matcher, Query};

/// The faults that change who can talk to whom. Single lost or delayed messages would flood the log.
const LINK_FAULTS: [&str; 4] = ["disconnect", "connect", "partition", "heal"];

/// How many topics a message lists, and how many characters of each.
const MAX_TOPICS: usize = 30;
const MAX_TOPIC: usize = 40;

/// Selects the lines to print.
#[derive(Clone, Debug, Default)]
pub struct Selection {
    /// The filters that have an option of their own, and the layout.
    pub options: Options,
    /// The filter of `--where`.
    pub query: Query,
    /// The filter of `--log=`, in lower case.
    pub levels: Filter,
    /// Only the lines that the program itself has logged.
    pub is_own: bool,
}

impl Selection {
    /// Returns a function that tells whether an event passes all filters.
    pub fn keeps<'a>(&'a self, facts: &'a Facts<'_>) -> impl Fn(EventId) -> bool {
        let trace = facts.trace();
        let plumbing = self.is_own.then(|| Plumbing::of(trace));
        let matcher = RefCell::new(Matcher::new(&self.query, facts, None));
        move |id| {
            let event = trace.event(id);
            self.options.selects(trace, event)
                && matcher.borrow_mut().matches(event)
                && plumbing.is_none_or(|plumbing| plumbing.is_own_line(event))
        }
    }

    fn selects(&self, facts: &Facts<'_>, plumbing: Plumbing, event: Event<'_>, news: News) -> bool {
        // A user who names a topic or a kind wants those events, and not only such as are shown anyway.
        let topic = event.topic().unwrap_or_default().to_lowercase();
        let is_named = !self.options.topics.is_empty() || self.query.names_events() || self.levels.names_topic(&topic);
        let is_eligible = match self.is_own {
            true => plumbing.is_own_line(event),
            false => is_named || plumbing.is_own_line(event) || is_context(event, news),
        };
        is_eligible
            && news != News::SameRole
            && self.has_level(event, &topic)
            && self.options.selects(facts.trace(), event)
            && self.query.matches(facts, event.id())
    }

    /// As in a Rust program that prints its own lines, no level hides a panic.
    fn has_level(&self, event: Event<'_>, topic: &str) -> bool {
        if self.levels.is_all() || topic == PANIC_TOPIC {
            return true;
        }
        let own_level = event.level().and_then(Level::from_name);
        let level = own_level.or(event.kind().map(Level::of)).unwrap_or(Level::Debug);
        let id = event.peer().map(|peer| event.trace().peers().id(peer).to_string().to_lowercase());
        self.levels.wants(topic, level, id.map(|id| Id::parse(&id).into()).as_ref())
    }
}

/// The last role of each peer that has been seen, with its term. The parts of a run number their peers separately, and
/// the process of a restarted peer does not know of the one before. So this goes by names.
#[derive(Debug, Default)]
struct Peers(BTreeMap<PeerKey, Option<(String, Option<Term>)>>);

/// The id of a test, which differs between its repetitions, and the name of a peer.
type PeerKey = (Option<String>, String);

/// What an event means after those before it.
#[derive(Clone, Copy, PartialEq, Eq)]
enum News {
    Restart,
    /// Many programs become followers again at each heartbeat.
    SameRole,
    Other,
}

impl Peers {
    fn note(&mut self, event: Event<'_>) -> News {
        let (Some(Kind::PeerStart | Kind::Role), Some(peer)) = (event.kind(), event.peer()) else { return News::Other };
        let name = (test_of(event), label_of(event.trace(), peer));
        if let Body::Role(body) = event.body() {
            let role = Some((body.role.unwrap_or_default().to_owned(), event.term()));
            return if self.0.insert(name, role.clone()) == Some(role) { News::SameRole } else { News::Other };
        }
        let was_seen = self.0.insert(name, None).is_some();
        match event.field::<&str>("how") {
            Some("restarted") => News::Restart,
            Some("attached") => News::Other,
            _ if was_seen => News::Restart,
            _ => News::Other,
        }
    }
}

fn test_of(event: Event<'_>) -> Option<String> {
    event.test().map(|test| event.trace().tests().id(test).to_string())
}

/// Whether `event` is shown between the program's own lines by default.
fn is_context(event: Event<'_>, news: News) -> bool {
    match event.body() {
        Body::Role(_) => news != News::SameRole,
        Body::PeerStop(_) | Body::TestEnd(_) => true,
        Body::PeerStart(_) => news == News::Restart,
        Body::Fault(fault) => fault.what.is_some_and(|what| LINK_FAULTS.contains(&what)),
        Body::Log(_) => event.topic() == Some(PANIC_TOPIC),
        _ => false,
    }
}

/// Prints the selected lines of a trace, or of the successive parts of a run.
#[derive(Debug)]
pub struct Prints {
    selection: Selection,
    style: Style,
    columns: Option<Columns>,
    /// The id of the test whose name was printed last.
    test: Option<String>,
    peers: Peers,
    count: usize,
    /// Some of the topics that have occurred, as long as nothing has been printed.
    topics: BTreeSet<String>,
}

impl Prints {
    /// Starts with nothing printed.
    pub fn new(selection: Selection, style: Style) -> Prints {
        Prints {
            selection,
            style,
            columns: None,
            test: None,
            peers: Peers::default(),
            count: 0,
            topics: BTreeSet::new(),
        }
    }

    /// Returns how many events it has printed.
    pub fn count(&self) -> usize {
        self.count
    }

    /// Says that nothing was printed, and which topics there are, if that is so.
    pub fn miss(&self) -> Option<String> {
        if self.count > 0 {
            return None;
        }
        let topics = Vec::from_iter(self.topics.iter().map(|topic| clip(topic, MAX_TOPIC)));
        Some(format!("no recorded line matches; some of the run's topics: {}", topics.join(", ")))
    }

    /// Writes those events of `trace` that are selected and pass `keep`. The name of a test precedes its lines.
    ///
    /// # Errors
    /// If writing to `out` fails.
    pub fn write(&mut self, trace: &Trace, keep: &dyn Fn(Event<'_>) -> bool, out: &mut dyn Write) -> io::Result<()> {
        let facts = Facts::new(trace, &[]);
        let plumbing = Plumbing::of(trace);
        let mut text = String::new();
        // The test whose peers in this trace have their columns.
        let mut prepared = None;
        for event in trace.events() {
            if !keep(event) {
                continue;
            }
            if self.count == 0 && self.topics.len() < MAX_TOPICS {
                self.topics.extend(event.topic().map(str::to_owned));
            }
            let news = self.peers.note(event);
            if !self.selection.selects(&facts, plumbing, event, news) {
                continue;
            }
            text.clear();
            self.enter_test(event, &mut text);
            if prepared.replace(event.test()) != Some(event.test()) {
                self.add_columns(event);
            }
            self.print(&facts, event, news, &mut text);
            out.write_all(text.as_bytes())?;
        }
        Ok(())
    }

    /// Prints the name of the event's test, unless the line before was of the same test.
    fn enter_test(&mut self, event: Event<'_>, text: &mut String) {
        let id = test_of(event);
        if self.test == id {
            return;
        }
        self.test = id;
        name_test(event.trace(), event.test(), self.style, text);
        self.columns.iter_mut().for_each(Columns::clear);
    }

    /// Gives all selected peers of the event's test their columns, so that those do not move with each first line.
    fn add_columns(&mut self, event: Event<'_>) {
        let options = &self.selection.options;
        if !options.columns {
            return;
        }
        let heading = format!("{:>1$}", "time", time_of(event).len());
        let columns =
            self.columns.get_or_insert_with(|| Columns::new(&heading, options.width, self.style == Style::Coloured));
        let trace = event.trace();
        for peer in trace.peers().ids() {
            if trace.peers().scope(peer).test == event.test() && options.selects_peer(trace, peer) {
                columns.add_peer(&label_of(trace, peer));
            }
        }
    }

    fn print(&mut self, facts: &Facts<'_>, event: Event<'_>, news: News, text: &mut String) {
        let peer = event.peer().map(|peer| label_of(event.trace(), peer));
        let message = message_of(facts, event, news);
        let line = line_of(event, peer.as_deref(), &message);
        match &mut self.columns {
            Some(columns) => columns.print(time_of(event), &line, text),
            None => print::row(time_of(event), &line, self.style == Style::Coloured, text),
        }
        self.count += 1;
    }
}

/// The end of what a test has printed.
#[derive(Debug)]
pub struct LastLines {
    /// Its rows, escaped and with their line ends.
    pub text: String,
    /// The number of rows in `text`.
    pub shown: usize,
    /// The number of rows of the whole test.
    pub total: usize,
}

/// Returns the last `most` lines of `test`, or `None` if the program has logged nothing in it.
pub fn last_lines(trace: &Trace, test: TestId, most: usize, style: Style) -> Option<LastLines> {
    let plumbing = Plumbing::of(trace);
    // A thread that the test has started need not record its test.
    let is_only_test = trace.tests().ids().count() == 1;
    let mut peers = Peers::default();
    let mut lines = Vec::new();
    for event in trace.events() {
        let is_of_test = event.test() == Some(test) || is_only_test;
        // The report has shown a panic already.
        if !is_of_test || event.topic() == Some(PANIC_TOPIC) {
            continue;
        }
        let news = peers.note(event);
        if plumbing.is_own_line(event) || is_context(event, news) {
            lines.push((event, news));
        }
    }
    if !lines.iter().any(|(event, _)| plumbing.is_own_line(*event)) {
        return None;
    }
    // A test stops all its peers at the end, which would take the room of the lines before.
    let is_teardown = |event: Event<'_>| matches!(event.kind(), Some(Kind::PeerStop | Kind::TestEnd));
    while lines.pop_if(|(event, _)| is_teardown(*event)).is_some() {}
    let total = lines.len();
    let last = &lines[total.saturating_sub(most)..];

    let facts = Facts::new(trace, &[]);
    let mut prints = Prints::new(Selection::default(), style);
    let mut text = String::new();
    last.iter().for_each(|(event, news)| prints.print(&facts, *event, *news, &mut text));
    Some(LastLines { text, shown: last.len(), total })
}

fn message_of(facts: &Facts<'_>, event: Event<'_>, news: News) -> String {
    let word = match event.body() {
        Body::Role(body) => body.role,
        Body::PeerStart(_) if news == News::Restart => Some("restarted"),
        Body::PeerStop(body) => body.how,
        _ => None,
    };
    let text = match (word, event.kind()) {
        (Some(word), _) => word.to_owned(),
        (None, None | Some(Kind::Log)) => describe_with_arguments(event),
        (None, Some(_)) => event_text(facts, event.id()),
    };
    clip(&text, MAX_TEXT).into_owned()
}

/// Seconds since the start of the run, by the simulated clock if there is one. An imported log can have times of day.
fn time_of(event: Event<'_>) -> String {
    if event.trace().source(event.source()).time_of_day().is_some() {
        return format!("{:15}", time_of_day_of(event).unwrap_or_default());
    }
    match event.sim() {
        Some(ns) => Seconds(ns).to_string(),
        None if duration::is_unix_time(event.ts()) => duration::timestamp(event.ts()),
        None => Seconds(event.ts()).to_string(),
    }
}

#[cfg(test)]
mod tests {
    use peerscope_trace::testing::trace_from_jsonl;

    use super::*;

    const RUN: &str = r#"
        {"ts":0,"test":"A","peer":0,"kind":"peer.start","how":"fresh"}
        {"ts":0,"test":"A","peer":1,"kind":"peer.start","how":"fresh"}
        {"ts":241000000,"test":"A","peer":0,"term":1,"kind":"role","role":"candidate"}
        {"ts":241500000,"test":"A","peer":0,"term":1,"kind":"role","role":"candidate"}
        {"ts":242000000,"test":"A","peer":1,"term":1,"kind":"lock.acquire","lock":1}
        {"ts":243000000,"test":"A","peer":1,"term":1,"kind":"vote","for":0}
        {"ts":244000000,"test":"A","peer":1,"term":1,"kind":"log","topic":"VOTE","level":"debug","msg":"granted to {to}","args":{"to":0}}
        {"ts":900000000,"test":"A","kind":"fault","what":"drop","peers":[0]}
        {"ts":1000000000,"test":"A","kind":"fault","what":"disconnect","peers":[0]}
        {"ts":1221000000,"test":"A","peer":0,"term":1,"kind":"peer.stop","how":"killed"}
        {"ts":1500000000,"test":"A","peer":0,"inc":1,"kind":"peer.start","how":"restarted"}
        {"ts":2000000000,"test":"B","peer":0,"term":3,"kind":"role","role":"leader"}
    "#;

    fn printed(selection: Selection) -> String {
        let mut out = Vec::new();
        Prints::new(selection, Style::Plain).write(&trace_from_jsonl(RUN), &|_| true, &mut out).expect("written");
        String::from_utf8(out).expect("UTF-8")
    }

    fn filtered(query: &str) -> String {
        printed(Selection { query: Query::parse(query).expect("a filter"), ..Selection::default() })
    }

    #[test]
    fn the_default_is_own_lines_roles_restarts_and_links() {
        let expected = "=== A
    0.241 p0 t1  INFO  candidate
    0.244 p1 t1  DEBUG VOTE: granted to 0
    1.000        INFO  disconnect of peer 0
    1.221 p0 t1  INFO  killed
    1.500 p0     INFO  restarted
=== B
    2.000 p0 t3  INFO  leader
";
        assert_eq!(printed(Selection::default()), expected);
    }

    #[test]
    fn each_test_has_its_own_columns_from_its_first_line() {
        let options = Options { columns: true, width: 70, term: Some(1), ..Options::default() };
        let expected = "=== A
     time │peer 0                       │peer 1
    0.241 │t1 candidate
    0.244 │                             │t1 VOTE: granted to 0
    1.221 │t1 killed
";
        assert_eq!(printed(Selection { options: options.clone(), ..Selection::default() }), expected);
        let all = printed(Selection { options: Options { term: None, ..options }, ..Selection::default() });
        assert!(all.ends_with("=== B\n     time │peer 0\n    2.000 │t3 leader\n"), "{all}");
    }

    #[test]
    fn a_topic_in_any_case_or_a_kind_selects_among_all_events() {
        let options = Options { topics: vec!["vote".into()], ..Options::default() };
        let votes = printed(Selection { options: options.clone(), ..Selection::default() });
        assert!(votes.contains("votes for peer 0") && votes.contains("granted") && !votes.contains("candidate"));
        let own = printed(Selection { options, is_own: true, ..Selection::default() });
        assert_eq!(own, "=== A\n    0.244 p1 t1  DEBUG VOTE: granted to 0\n");
        assert!(filtered("kind:lock").contains("acquires"));
    }

    #[test]
    fn the_filter_of_the_recorder_selects_by_topic_level_and_peer() {
        let with = |filter| printed(Selection { levels: Filter::parse(filter).0, ..Selection::default() });
        let votes =
            "=== A\n    0.243 p1 t1  INFO  votes for peer 0 in term 1\n    0.244 p1 t1  DEBUG VOTE: granted to 0\n";
        assert_eq!(with("vote"), votes);
        assert_eq!(with("peer.1"), filtered("peer:1"));
        assert!(with("info").contains("candidate") && !with("info").contains("granted"));
        assert_eq!(with("trace,lock").lines().count(), filtered("").lines().count() + 1);
    }

    #[test]
    fn a_start_in_a_later_part_is_a_restart() {
        let part = trace_from_jsonl(
            r#"{"ts":0,"peer":0,"kind":"peer.start","how":"fresh"}
            {"ts":0,"peer":0,"term":1,"kind":"role","role":"follower"}"#,
        );
        let mut prints = Prints::new(Selection::default(), Style::Plain);
        let mut out = Vec::new();
        for _ in 0..2 {
            prints.write(&part, &|_| true, &mut out).expect("written");
        }
        let text = String::from_utf8(out).expect("UTF-8");
        let messages = Vec::from_iter(text.lines().filter_map(|line| line.rsplit(' ').next()));
        assert_eq!(messages, ["follower", "restarted", "follower"]);
    }

    #[test]
    fn a_repeated_test_starts_afresh_and_a_line_without_a_test_has_its_own_heading() {
        let trace = trace_from_jsonl(
            r#"{"ts":0,"test":"1","kind":"test.begin","name":"A"}
            {"ts":0,"test":"1","peer":0,"kind":"peer.start"}
            {"ts":0,"test":"1","kind":"test.end","name":"A","verdict":"pass"}
            {"ts":0,"kind":"log","msg":"between"}
            {"ts":0,"test":"2","kind":"test.begin","name":"A"}
            {"ts":0,"test":"2","peer":0,"kind":"peer.start"}
            {"ts":0,"test":"2","peer":0,"kind":"log","msg":"up","args":{"term":5}}
            {"ts":0,"test":"2","peer":0,"kind":"peer.stop","how":"killed"}"#,
        );
        let mut out = Vec::new();
        Prints::new(Selection::default(), Style::Plain).write(&trace, &|_| true, &mut out).expect("written");
        let expected = "=== A
    0.000        INFO  the test ends: pass
=== (no test is recorded for these lines)
    0.000              between
=== A
    0.000 p0 t5        up
    0.000 p0     INFO  killed
";
        assert_eq!(String::from_utf8(out).expect("UTF-8"), expected);
        let second = trace.tests().ids().last().expect("a test");
        assert_eq!(
            last_lines(&trace, second, 1, Style::Plain).expect("it has logged").text,
            "    0.000 p0 t5        up\n"
        );
    }

    #[test]
    fn a_guessed_term_is_marked() {
        let trace = trace_from_jsonl(r#"{"ts":0,"peer":0,"kind":"log","msg":"up","guessed_term":3}"#);
        let mut out = Vec::new();
        Prints::new(Selection::default(), Style::Plain).write(&trace, &|_| true, &mut out).expect("written");
        assert_eq!(out, b"    0.000 p0 t3?       up\n");
    }

    #[test]
    fn other_filters_only_narrow_the_default() {
        assert_eq!(filtered("peer:1"), "=== A\n    0.244 p1 t1  DEBUG VOTE: granted to 0\n");
        assert!(!filtered("-topic:vote").contains("acquires"));
    }

    #[test]
    fn only_a_test_that_has_logged_has_last_lines() {
        let trace = trace_from_jsonl(RUN);
        let tests = Vec::from_iter(trace.tests().ids());
        let last = last_lines(&trace, tests[0], 2, Style::Plain).expect("A has logged");
        assert_eq!(last.text, "    1.221 p0 t1  INFO  killed\n    1.500 p0     INFO  restarted\n");
        assert_eq!((last.shown, last.total), (2, 5));
        assert!(last_lines(&trace, tests[1], 2, Style::Plain).is_none());
    }
}
