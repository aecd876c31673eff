//! Tests the lines that a program prints on its stderr: with Peerscope's own printer, and through a `tracing`
//! subscriber.

use std::fmt;
use std::process::Command;

use peerscope::raft::Tracker;
use peerscope::{Peer, dprintf, role, term, vote};
use peerscope_format::value::Id;
use tracing_subscriber::layer::SubscriberExt as _;
use tracing_subscriber::util::SubscriberInitExt as _;
use tracing_subscriber::{EnvFilter, Layer as _};

use crate::common::{Stage, Trace};

/// Runs the scenario with one more variable, and returns its stderr.
fn stderr(stage: &Stage, name: &str, value: &str) -> String {
    let ended = stage.start_with(&[(name, value)]).wait();
    assert!(ended.status.success(), "{}", ended.stderr);
    ended.stderr
}

/// Returns the rows that the printer prints with these options, without their times and padding.
fn rows(stage: &Stage, options: &str) -> Vec<String> {
    let row = |line: &str| {
        let mut words = line.split_whitespace();
        words.next()?.parse::<f64>().ok()?;
        Some(words.collect::<Vec<_>>().join(" "))
    };
    stderr(stage, "PEERSCOPE_LOG", options).lines().filter_map(row).collect()
}

fn election() {
    let (zero, one) = (Peer::builder(0).members(0..2).start(), Peer::new(1));
    role!(zero, "candidate", 1);
    dprintf!(zero, vote, "asks {} of {}", 1, 2);
    role!(one, "follower", 1);
    role!(one, "follower", 1);
    vote!(one, Id::Number(0));
    dprintf!(level: warn, one, timer, "is late\x1b[2J\nby {}", 3, unit = "whole ms");
    zero.stop("killed");
    Peer::new(0);
    dprintf!("the end\n");
}

const ELECTION: [&str; 7] = [
    "p0 t1 INFO candidate",
    "p0 t1 DEBUG vote: asks 1 of 2",
    "p1 t1 INFO follower",
    r#"p1 t1 WARN timer: is late\u{1b}[2J\nby 3 unit="whole ms""#,
    "p0 t1 INFO killed",
    "p0 INFO restarted",
    "DEBUG the end",
];

#[test]
fn the_variable_prints_lines_without_a_trace() {
    let stage = Stage::new(|| {
        election();
    })
    .untraced();
    assert_eq!(rows(&stage, "1"), ELECTION);
    assert_eq!(stage.files().len(), 0);
    for silent in ["", "0", "off"] {
        assert_eq!(stderr(&stage, "PEERSCOPE_LOG", silent), "");
    }
}

#[test]
fn printing_and_recording_have_separate_filters() {
    let stage = Stage::new(|| {
        election();
    })
    .env("PEERSCOPE", "timer");
    assert_eq!(rows(&stage, "vote"), [ELECTION[1], "p1 t1 INFO vote for=0"]);
    assert_eq!(Trace::of(&stage.trace_file()).of_topic("log").len(), 1);
    assert_eq!(rows(&stage, "warn"), [ELECTION[3]]);
    assert_eq!(rows(&stage, "peer.1"), ELECTION[2..4]);
    assert_eq!(rows(&stage, "peer,peer.1=off"), ["p0 INFO started", ELECTION[4], ELECTION[5]]);
    assert!(stderr(&stage, "PEERSCOPE_LOG", "vote=loud").starts_with("peerscope: PEERSCOPE_LOG: ignoring `vote=loud`"));
}

#[test]
fn a_call_prints_columns_and_the_variable_overrides_it() {
    let stage = Stage::new(|| {
        dprintf!("before the call");
        peerscope::print_log("columns,role");
        election();
    });
    let stage = stage.untraced().env("COLUMNS", "60");
    let printed = stage.run_ok().stderr;
    let without_times: Vec<&str> = printed.lines().map(|line| &line[10..]).collect();
    let expected = ["│peer 0                  │peer 1", "│t1 candidate", "│                        │t1 follower"];
    assert_eq!(without_times, expected);
    assert_eq!(stderr(&stage, "PEERSCOPE_LOG", "0"), "");
}

#[test]
fn a_long_line_in_columns_is_cut_only_at_a_known_edge() {
    let stage = Stage::new(|| dprintf!(&Peer::new(0), "{} end", "word ".repeat(40))).untraced();
    let printed = |options| stderr(&stage, "PEERSCOPE_LOG", options);
    assert!(printed("columns").ends_with("word  end\n"));
    assert!(printed("wrap").lines().count() > 2);
    let stage = stage.env("COLUMNS", "60");
    assert!(!stderr(&stage, "PEERSCOPE_LOG", "columns").contains("end"));
}

#[test]
fn the_test_harness_captures_the_lines() {
    const FAILS: &str = "PEERSCOPE_TEST_FAILS";
    if let Ok(fails) = std::env::var(FAILS) {
        let peer = Peer::new(3);
        let _in = peer.enter();
        peerscope::thread::spawn(|| dprintf!("from a thread")).join().expect("it ends");
        return assert_eq!(fails, "no");
    }
    let output = |fails: &str| {
        let mut test = Command::new(std::env::current_exe().expect("the path of this binary"));
        test.args(["printing::the_test_harness_captures_the_lines", "--exact"]).env_remove("RUST_TEST_NOCAPTURE");
        let output = test.env(FAILS, fails).env("PEERSCOPE_LOG", "1").output().expect("it starts");
        assert_eq!(String::from_utf8_lossy(&output.stderr), "");
        String::from_utf8_lossy(&output.stdout).into_owned()
    };
    assert!(!output("no").contains("from a thread"));
    let failed = output("yes");
    assert!(failed.contains("p3     DEBUG from a thread") && failed.contains("p3     ERROR panicked: "), "{failed}");
}

#[test]
fn a_display_may_log_or_panic() {
    struct Rude;
    impl fmt::Display for Rude {
        fn fmt(&self, _: &mut fmt::Formatter<'_>) -> fmt::Result {
            dprintf!("inner");
            panic!("rude")
        }
    }
    let stage = Stage::new(|| {
        assert!(std::panic::catch_unwind(|| dprintf!("outer {}", Rude)).is_err());
        dprintf!("after");
    });
    let stage = stage.untraced();
    assert_eq!(rows(&stage, "1"), ["DEBUG inner", "ERROR panicked: rude", "DEBUG after"]);
    assert_eq!(rows(&stage, "columns"), ["inner", "ERROR panicked: rude", "after"]);
}

#[test]
fn a_line_has_its_own_term_and_the_peer_keeps_its() {
    struct Node {
        term: u64,
        leads: bool,
    }
    peerscope::raft_state!(Node as node { term: node.term, role: node.leads });
    #[derive(Debug)]
    struct Term(#[allow(dead_code, reason = "its Debug reads it")] u64);
    let stage = Stage::new(|| {
        peerscope::init().expect("the first subscriber");
        let peer = Peer::new(0);
        let _in = peer.enter();
        Tracker::new().observe(&Node { term: 1, leads: true });
        dprintf!("typed", term = 2);
        dprintf!("newtype", term = Term(3));
        dprintf!("no term", term = "long");
        tracing::info!(target: "app", term = 4, round = 5, "foreign");
        dprintf!("plain");
    });
    let expected = [
        "p0 t1 INFO leader",
        "p0 t2 DEBUG typed",
        "p0 t3 DEBUG newtype",
        "p0 t1 DEBUG no term term=long",
        "p0 t4 INFO app: foreign round=5",
        "p0 t1 DEBUG plain",
    ];
    assert_eq!(rows(&stage, "1"), expected);
    assert_eq!(rows(&stage.untraced(), "1"), expected);
}

#[test]
fn a_field_before_the_template_does_not_hide_a_variable() {
    let stage = Stage::new(|| {
        let term = 2;
        dprintf!(term = 5, vote, "rejects term {term}");
        dprintf!(term = 5, "rejects term {term} of {}", 1, term = 3);
        dprintf!("enters term {term}");
    });
    let expected = ["t5 DEBUG vote: rejects term 2", "t5 DEBUG rejects term 3 of 1", "t2 DEBUG enters term 2"];
    assert_eq!(rows(&stage, "1"), expected);
    let recorded = Trace::of(&stage.trace_file()).lines_of("log");
    assert!(recorded[0].ends_with("msg=rejects term {term__1} args={term__1: 2, term: 5}"), "{recorded:?}");
}

#[test]
fn a_line_has_the_fields_of_its_spans() {
    let stage = Stage::new(|| {
        peerscope::init().expect("the first subscriber");
        let _outer = tracing::info_span!("election", term = 1, round = 2, to = 3).entered();
        let _inner = tracing::info_span!("ask", to = "n4").entered();
        dprintf!("plain");
        dprintf!("in round {round}", round = 5);
        tracing::info!(target: "app", to = 6, "foreign");
    });
    let expected = [
        "DEBUG plain election.term=1 round=2 to=n4",
        "DEBUG in round 5 election.term=1 to=n4",
        "INFO app: foreign to=6 election.term=1 round=2",
    ];
    assert_eq!(rows(&stage, "1"), expected);
    let expected = [
        r#"log msg=plain args={election.term: 1, round: 2, to: "n4"}"#,
        r#"log msg=in round {round} args={round: 5, election.term: 1, to: "n4"}"#,
        "log msg=foreign args={to: 6, election.term: 1, round: 2}",
    ];
    let trace = Trace::of(&stage.trace_file());
    assert_eq!(trace.lines_of("log"), expected);
    assert_eq!(trace.of_topic("log")[0].src().split(':').next(), Some(file!()));
}

#[test]
fn a_message_reads_as_format_writes_it() {
    macro_rules! same {
        ($($arguments:tt)*) => {{
            dprintf!($($arguments)*);
            eprintln!("expected {}", format_args!($($arguments)*));
        }};
    }
    let stage = Stage::new(|| {
        let (width, text, pair) = (6, "ab", Some((1.5, -1_i8)));
        same!("[{:width$}] [{text:>0$}] [{:-^w$.p$}]", 4, 1.23456, w = 8, p = 2,);
        same!("{:.*} {} {0} {0:#x} {0:03}", 2, 1.23456, text);
        same!("{} {a} {0} {pair:?} {pair:x?} {{}} {:}<4}", 3, 2, a = 1);
        same!("{} {}", Result::<u8, u8>::Ok(1).is_ok(), <Result<u8, u8>>::Err(width as u8).is_ok());
        same!("{} {} {}", width < 7, width << 1, width > 7);
        same!(concat!("one {} ", r#""two" {}"#), 1, 2);
        same!(concat!(stringify!(one), 2, " {} {x}"), 3, x = 4);
        same!("{}{}{}{}{}{}{}{}{}{}{}{}{}{text:p}", 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13);
    });
    let printed = stderr(&stage, "PEERSCOPE_LOG", "1");
    let lines: Vec<&str> = printed.lines().collect();
    assert_eq!(lines.len(), 16);
    for pair in lines.chunks(2) {
        assert_eq!(pair[0].split_once("DEBUG ").map(|(_, text)| text), pair[1].strip_prefix("expected "));
    }
    let recorded = Trace::of(&stage.trace_file()).lines_of("log");
    assert_eq!(recorded[0], r#"log msg=[{0}] [{text}] [{1}] args={0: "     4", text: "  ab", 1: "--1.23--"}"#);
}

#[test]
fn a_declared_state_gives_a_line_its_peer_and_its_exact_term() {
    struct Node {
        me: usize,
        term: u64,
        log: Vec<u64>,
    }
    peerscope::raft_state!(Node as n { me: n.me, peers: ["a", "b"], term: n.term, commit: n.log[0] });
    impl Node {
        fn campaign(&mut self, term: u64) {
            self.term += 1;
            // The key `commit` would panic now.
            let log = std::mem::take(&mut self.log);
            dprintf!(self, "rejects term {term}");
            dprintf!(self, vote, "asks", term);
            self.log = log;
        }
    }
    struct Nameless(u64);
    peerscope::raft_state!(Nameless as n { term: n.0 });
    let stage = Stage::new(|| {
        let node = peerscope::raft::Mutex::new(Node { me: 1, term: 0, log: vec![0] });
        let mut guard = node.lock().expect("nobody panics");
        guard.campaign(7);
        dprintf!(&guard, "through a guard");
        let scope = peerscope::start!(5);
        let nameless = peerscope::raft::Mutex::new(Nameless(0));
        drop(scope);
        dprintf!(nameless.lock().expect("nobody panics"), "outside of its scope");
    });
    let expected = [
        "b t1 DEBUG rejects term 7",
        "b t1 DEBUG vote: asks term=7",
        "b t1 DEBUG through a guard",
        "p5 t0 DEBUG outside of its scope",
    ];
    assert_eq!(rows(&stage, "1"), expected);
}

#[test]
fn a_violated_invariant_is_printed() {
    let stage = Stage::new(|| {
        let balance = -5;
        peerscope::invariant!("within the limit", balance < 100, balance);
        peerscope::invariant!("no overdraft", balance >= 0, balance);
    });
    for options in ["1", "on", "warn"] {
        assert_eq!(rows(&stage, options), [r#"WARN invariant name="no overdraft" holds=false values={balance: -5}"#]);
    }
}

#[test]
fn a_value_that_selects_nothing_says_so() {
    let stage = Stage::new(|| {
        dprintf!(vote, "asks");
        dprintf!(Peer::new(1), timer, "fires");
    });
    for options in ["voet", "peer.7", "error"] {
        let printed = stderr(&stage, "PEERSCOPE_LOG", options);
        let start = format!("peerscope: PEERSCOPE_LOG={options} has selected no line; the topics so far: ");
        assert_eq!(printed, start + "timer, vote\n");
    }
    assert_eq!(stderr(&stage, "PEERSCOPE_LOG", "timer").lines().count(), 1);
}

#[test]
fn each_value_is_formatted_once_for_all_outputs() {
    struct Counts(std::cell::Cell<u64>);
    impl fmt::Debug for Counts {
        fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
            write!(out, "call{}", self.0.replace(self.0.get() + 1))
        }
    }
    let stage = Stage::new(|| {
        let text = tracing_subscriber::fmt::layer().without_time().with_ansi(false).with_writer(std::io::stderr);
        let only_ours = EnvFilter::new("debug,foreign=off");
        tracing_subscriber::registry().with(text.with_filter(only_ours)).with(peerscope::layer()).init();
        let value = Counts(0.into());
        dprintf!("{value:?}", field = value);
        dprintf!("{}{}{}{}{}{}{}{}{}{}{}{} {term:?}", 1, 2, 3, 4, 5, 6, 7, 8, 9, 0, 1, 2, term = value);
        peerscope::event!(peerscope::Current, "own.kind", field = value);
        tracing::info!(target: "foreign", field = ?value, "{value:?}");
        assert_eq!(value.0.get(), 6);
    });
    let printed = stderr(&stage, "PEERSCOPE_LOG", "1");
    for (text, outputs) in
        [("call0", 2), ("field=call1", 2), (" call2", 2), ("field=call3", 2), ("call4 field=call5", 1)]
    {
        assert_eq!(printed.matches(text).count(), outputs, "{text} in {printed}");
    }
    let trace = Trace::of(&stage.trace_file());
    for (text, values) in [("call0", 1), ("call1", 1), ("call2", 2), ("call3", 1), ("call4", 1), ("call5", 1)] {
        assert_eq!(trace.occurrences(text), values, "{text}");
    }
}

#[test]
fn only_the_trace_shortens_a_long_value() {
    let stage = Stage::new(|| dprintf!("{:?} and {:?}", vec![7; 3000], Some(1)));
    assert_eq!(rows(&stage, "1"), [format!("DEBUG {:?} and Some(1)", vec![7; 3000])]);
    assert!(Trace::of(&stage.trace_file()).lines_of("log")[0].contains("[... #"));
}

#[test]
fn finished_text_is_recorded_with_its_braces_doubled() {
    let stage = Stage::new(|| {
        peerscope::init().expect("the first subscriber");
        tracing::info!(target: "app", term = 3, "rejects {}", "Vote { term: 1 }");
    });
    let expected = ["log msg=rejects Vote {{ term: 1 }} args={term: 3}"];
    assert_eq!(stage.record().lines_of("log"), expected);
    assert_eq!(rows(&stage, "1"), ["t3 INFO app: rejects Vote { term: 1 }"]);
    assert_eq!(Trace::of(&stage.trace_file()).lines_of("log"), expected);
}

#[test]
fn a_subscriber_selects_a_line_by_its_module() {
    let stage = Stage::new(|| {
        let text = tracing_subscriber::fmt::layer().without_time().with_ansi(false).with_writer(std::io::stderr);
        tracing_subscriber::registry()
            .with(text.with_filter(EnvFilter::from_default_env()))
            .with(peerscope::layer())
            .init();
        let peer = Peer::new(2);
        term!(peer, 47);
        dprintf!(peer, vote, "asks {} of {all}", 3, all = 5, more = true);
        tracing::trace!(target: "other", "foreign");
        peerscope::Observed::new(peer.clone()).vote(2);
    });
    let line = "DEBUG scenarios::printing: asks 3 of 5 peerscope.peer=2 topic=\"vote\" term=47 more=true\n";
    let term = " INFO peerscope::term: term peerscope.peer=2 term=47\n";
    let vote = " INFO peerscope::vote: vote peerscope.peer=2 term=47 for=2\n";
    for (filter, expected) in [
        ("scenarios=debug", line.to_owned()),
        ("scenarios::other", String::new()),
        ("peerscope::vote", vote.to_owned()),
        ("debug", [term, line, vote].concat()),
        ("debug,scenarios::printing=off", [term, vote].concat()),
        ("debug,peerscope=off", line.to_owned()),
    ] {
        assert_eq!(stderr(&stage, "RUST_LOG", filter), expected, "{filter}");
        assert_eq!(Trace::of(&stage.trace_file()).of_topic("log").len(), 2, "{filter}");
    }
}
