//! Reading and writing schedules, with a file of each released version.

use proptest::option::of;
use proptest::prelude::*;

use super::*;
use crate::network::Fault;
use crate::plan::Point;

/// Written by the first release with schedules. It must stay readable.
const VERSION_1: &str = include_str!("../schedule-1.toml");
const VERSION_3: &str = include_str!("../schedule-3.toml");
const VERSION_4: &str = include_str!("../schedule-4.toml");
const VERSION_5: &str = include_str!("../schedule-5.toml");
const VERSION_6: &str = include_str!("../schedule-6.toml");
const SOURCE: &str = "func other() {\n\trf.mu.Lock()\n}\nfunc (rf *Raft) vote() {\n\trf.mu.Lock()\n\trf.mu.Lock()\n}\n";

/// `text`, as it is written today.
fn current(text: &str) -> String {
    let version = text.lines().find(|line| line.starts_with("version = ")).unwrap();
    text.replace(version, &format!("version = {VERSION}"))
}

fn lines_in(source: &str) -> Result<Vec<String>, String> {
    let rules = Schedule::parse(VERSION_1).unwrap().rules(&|_| Some(source.into()))?;
    Ok(rules.into_iter().filter_map(|rule| rule.at).collect())
}

#[test]
fn a_line_keeps_the_number_of_its_draws_through_edits_and_other_directories() {
    let before = "func a() {\n\trand.Int()\n}\n";
    let after = format!("// A comment.\n{before}");
    let digest = Digest { test: Some("TestA".into()), platform: None, steps: 2, marks: vec![1, 0xabcd] };
    let save = |at, drawn_as: &DrawnAs, source: &str| {
        let empty = Schedule::of(1, true, &[], &|_| None).with_digest(Some(digest.clone()));
        empty.drawing_at(&[at, at, "/go/dependency.go:2"], drawn_as, &|_| Some(source.into()))
    };
    let text = "# A schedule for `peerscope test --schedule`.\nversion = 11\nseed = 1\nsimulated = true\n\n[run]\n\
        test = \"TestA\"\nsteps = 2\ndigest = \"0001abcd\"\n\
        lines = [\n  { at = \"a.go:2\", function = \"a\", text = \"rand.Int()\" },\n]\n";
    let mut schedule = Schedule::parse(text).unwrap();
    assert_eq!(schedule, save("a.go:2", &DrawnAs::default(), before));
    let (head, _) = text.split_once("lines = [").unwrap();
    let lines = "\n[[run.lines]]\nat = \"a.go:2\"\nfunction = \"a\"\ntext = \"rand.Int()\"\n";
    assert_eq!(schedule.to_text(), current(head) + lines + "drawn_as = \"a.go:2\"\n");
    assert_eq!(schedule.drawn_as(&|_| Some(before.into())).encode(), "");

    schedule.rename_files(|file| format!("p/{file}"));
    let moved = schedule.drawn_as(&|_| Some(after.clone()));
    assert_eq!(moved.encode(), "point=sync\tfor=0\teffect=line\tat=p/a.go:3\tas=a.go:2\n");
    let saved_again = Schedule::parse(&save("p/a.go:3", &moved, &after).to_text()).unwrap();
    assert_eq!(saved_again.drawn_as(&|_| Some(after.clone())).encode(), moved.encode());

    for (from, to, why) in [
        ("0001abcd", "0001", "invalid `digest`"),
        ("0001abcd", "000\u{e9}bcd", "invalid `digest`"),
        ("steps = 2", "steps = 9223372036854775807", "invalid `digest`"),
        ("at = \"a.go:2\", ", "", "missing `at`"),
    ] {
        assert!(Schedule::parse(&text.replace(from, to)).unwrap_err().why.contains(why), "{to}");
    }
}

#[test]
fn version_1_opens_whole() {
    let rules = [
        Rule {
            at: Some("raft.go:6".into()),
            test: Some("TestVote".into()),
            cluster: Some("100".into()),
            peer: Some("2".into()),
            incarnation: Some(1),
            nth: Some(3),
            duration_ns: 700_000_000,
            ..Rule::default()
        },
        Rule { point: Point::Request, per_million: Some(5000), limit: Some(4), duration_ns: 1500, ..Rule::default() },
    ];
    assert_eq!(Schedule::parse(VERSION_1), Ok(Schedule::new(7, true, &rules, &|_| Some(SOURCE.into()))));
    assert_eq!(
        crate::plan::encode(7, &rules),
        "peerscope-plan 1 7\npoint=lock\tfor=700000000\tat=raft.go:6\ttest=TestVote\tcluster=100\tpeer=2\tinc=1\tnth=3\n\
         point=request\tfor=1500\tppm=5000\tlimit=4\n"
    );
}

#[test]
fn a_delay_follows_its_line() {
    let printing = SOURCE.replace("\trf.mu.Lock()", "\tDPrintf(\"x\")\n\trf.mu.Lock() // why");
    assert_eq!(lines_in(&printing).unwrap(), ["raft.go:9"]);
    for changed in [SOURCE.replace("vote", "elect"), SOURCE.replace("vote() {", "vote() {\nrf.mu.Lock()")] {
        assert!(lines_in(&changed).unwrap_err().starts_with("delay 1 does not fit the source"));
    }
}

#[test]
fn a_delay_follows_its_rust_function_and_needs_no_source_of_a_dependency() {
    let source = "impl A {\n    pub(crate) async fn get<T>(&self) {\n        self.0.lock();\n";
    let rules = ["a.rs:3", "dep-1.0.0/src/lib.rs:9"].map(|at| Rule { at: Some(at.into()), ..Rule::default() });
    let schedule = Schedule::new(1, false, &rules, &|file| (file == "a.rs").then(|| source.into()));
    let edited = format!("fn put() {{\n    self.0.lock();\n}}\n{source}");
    let moved = schedule.rules(&|file| (file == "a.rs").then(|| edited.clone())).unwrap();
    assert_eq!(Vec::from_iter(moved.into_iter().filter_map(|rule| rule.at)), ["a.rs:6", "dep-1.0.0/src/lib.rs:9"]);
}

#[test]
fn errors_name_the_line_and_the_cause() {
    for (from, to, line, why) in [
        ("version = 1", "version = 14\nnovel = 1", 1, "upgrade Peerscope"),
        ("nth = 3", "nth = 0", 17, "invalid `nth`"),
        ("nth = 3", "ntth = 3", 17, "unknown key `ntth`"),
        ("\"700ms\"", "\"700", 18, "invalid TOML"),
        ("duration = \"700ms\"", "", 6, "missing `duration`"),
    ] {
        let error = Schedule::parse(&VERSION_1.replace(from, to)).unwrap_err();
        assert!(error.line == line && error.why.contains(why), "{error:?}");
    }
    let head = "version = 2\nseed = 1\nsimulated = false\n";
    for (rest, why) in [
        ("delay = []", "expected [[delay]] tables"),
        ("", "missing `[[delay]]`"),
        ("[[preemption]]\npoint = 'lock'\nrank = 1", "needs `simulated = true`"),
    ] {
        let error = Schedule::parse(&format!("{head}{rest}")).unwrap_err();
        assert!(error.why.contains(why), "{error:?}");
    }
}

#[test]
fn version_2_opens_whole() {
    let schedule = Schedule::parse(include_str!("../schedule-2.toml")).unwrap();
    assert_eq!(
        crate::plan::encode_all(7, &schedule.injections(&|_| Some(SOURCE.into())).unwrap()),
        "peerscope-plan 1 7\npoint=lock\tfor=0\teffect=preempt\trank=2\tat=raft.go:2\tnth=1\n\
         point=channel\tfor=0\teffect=preempt\trank=0\n\
         point=lock\tfor=1000000\teffect=delay-test\n\
         point=request\tfor=20000000\teffect=late\tnth=3\n\
         point=request\tfor=0\teffect=split\n"
    );
}

#[test]
fn version_3_opens_whole() {
    let mut saved = Schedule::parse(VERSION_3).unwrap();
    let sources = |_: &str| Some(SOURCE.to_owned());
    let [test, detector, at] = ["TestVote", "double-vote", "raft.go:6"].map(|text| Some(text.to_owned()));
    assert_eq!(saved.failure(), Some(&Failure::new(test, detector, at, "peer 2 votes twice".into(), &sources)));
    assert_eq!(saved.to_text(), current(VERSION_3));
    saved.rename_files(|file| format!("../raft/{file}"));
    assert_eq!(saved.injections(&sources).unwrap()[0].rule.at.as_deref(), Some("../raft/raft.go:2"));
    let only_seed = Schedule::parse(VERSION_3.split("[[").next().unwrap()).unwrap();
    assert_eq!((only_seed.seed, only_seed.entries.len()), (7, 0));
}

#[test]
fn version_4_opens_whole() {
    let saved = Schedule::parse(VERSION_4).unwrap();
    assert_eq!(saved.to_text(), current(VERSION_4));
    assert_eq!(
        crate::plan::encode_all(7, &saved.injections(&|_| None).unwrap()),
        "peerscope-plan 1 7\npoint=sync\tfor=3000000\teffect=pause\tnth=2\npoint=sync\tfor=1500\teffect=stall\n\
         point=sync\tfor=0\teffect=choose\tkind=map-order\tsalt=9\n"
    );
    let only_seed = Schedule::of(7, true, &[], &|_| None);
    assert_eq!(Schedule::parse(&only_seed.to_text()), Ok(only_seed));
}

#[test]
fn a_pause_can_be_longer_than_a_delay() {
    let with = |table: &str, duration: &str| {
        Schedule::parse(&format!("version = 4\nseed = 1\nsimulated = true\n[[{table}\nduration = \"{duration}\"\n"))
    };
    let longest = with("pause]]", "2400h").unwrap();
    assert_eq!(Schedule::parse(&longest.to_text()), Ok(longest));
    assert!(with("pause]]", "2401h").is_err());
    assert!(with("delay]]\npoint = \"lock\"", "1h").is_ok() && with("delay]]\npoint = \"lock\"", "2h").is_err());
}

#[test]
fn version_5_has_a_date_and_older_ones_keep_theirs() {
    let schedule = Schedule::parse(VERSION_5).unwrap();
    assert_eq!((schedule.date.seconds(), schedule.to_text()), (1_835_395_200, current(VERSION_5)));
    assert_eq!(Schedule::parse(VERSION_4).unwrap().date.to_string(), "2026-01-01");
    for date in ["2027-02-29", "2100-01-01", "1969-12-31", "2028-02", "2028-02-01-01", ""] {
        let error = Schedule::parse(&VERSION_5.replace("2028-02-29", date)).unwrap_err();
        assert!(error.line == 5 && error.why.contains("invalid `date`"), "{error:?}");
    }
}

#[test]
fn the_steps_of_each_version_open_whole() {
    let of_labs = [("slow-service", 6), ("slow-link", 7), ("crash-on-write", 7), ("join", 8), ("select-group", 8)];
    for (action, version) in of_labs.into_iter().chain([("reset", 9), ("power-loss", 9), ("operation", 13)]) {
        let text = VERSION_6.replace("slow-service", action).replace("version = 6", &format!("version = {version}"));
        assert_eq!(Schedule::parse(&text).unwrap().to_text(), current(&text));
    }
}

#[test]
fn the_package_and_the_platform_of_version_12_open_whole() {
    let text = "version = 12\nseed = 18446744073709551615\nsimulated = true\n\n\
        [failure]\npackage = \"a\"\ntarget = \"b\"\ntitle = \"c\"\ncause = \"d\"\nrows = [\"e\"]\ndecided_by = \"f\"\n\n\
        [run]\nplatform = \"linux/amd64\"\nsteps = 1\ndigest = \"00ff\"\n";
    assert!(Schedule::parse(text).unwrap().to_text().ends_with(&current(text)));
}

prop_compose! {
    fn rule()(
        at in of(("\\PC*", 1..8usize)), point in 0..7usize, test in of(any::<String>()), peer in of("(?s).*"),
        nth in of(POSITIVE), per_million in of(1..=1_000_000u64), duration_ns in 1..=MAX_DELAY_NS,
    ) -> Rule {
        let at = at.map(|(file, line)| format!("{file}:{line}"));
        Rule { at, point: Point::ALL[point].0, test, peer, nth, per_million, duration_ns, ..Rule::default() }
    }
}

proptest! {
    #![proptest_config(peerscope_test_support::seeded())]

    #[test]
    fn what_is_written_is_read(seed: u64, is_simulated: bool, rules in prop::collection::vec(rule(), 1..4)) {
        let sources = |_: &str| Some(SOURCE.to_owned());
        let schedule = Schedule::new(seed, is_simulated, &rules, &sources);
        prop_assert_eq!(schedule.rules(&sources), Ok(rules));
        prop_assert_eq!(Schedule::parse(&schedule.to_text()), Ok(schedule));
    }

    #[test]
    fn every_effect_is_read_back(rule in rule(), rank in of(1..=MAX_RANK), fault in 0..Fault::ALL.len()) {
        let fault = Fault::ALL[fault].0;
        let duration_ns = rule.duration_ns * u64::from(fault.has_duration());
        let write = Rule { point: Point::Request, duration_ns, ..rule.clone() };
        let fault = Injection { rule: write, effect: Effect::Network(fault) };
        let preemption = Injection { rule: Rule { duration_ns: 0, ..rule.clone() }, effect: Effect::Preempt { rank } };
        let of_task = |duration_ns, effect| Injection { rule: Rule { point: Point::Sync, duration_ns, ..rule.clone() }, effect };
        let mut all = Vec::from([true, false].map(|with_test| of_task(0, Effect::PreemptTask { rank, with_test })));
        all.extend([of_task(rule.duration_ns, Effect::PauseTask), fault, Injection { rule, effect: Effect::DelayTest }, preemption]);
        let schedule = Schedule::of(1, true, &all, &|_| None);
        prop_assert_eq!(Schedule::parse(&schedule.to_text()), Ok(schedule));
    }

    #[test]
    fn a_saved_failure_is_read_back(test in of(any::<String>()), at in of("\\PC*:[0-9]"), title in "(?s).*") {
        let failure = Failure::new(test.clone(), test, at, title, &|_| Some(SOURCE.to_owned()));
        let saved = Schedule::of(1, true, &[], &|_| None).with_failure(failure);
        prop_assert_eq!(Schedule::parse(&saved.to_text()), Ok(saved));
    }

    #[test]
    fn damage_never_panics(version in 0..4usize, at: prop::sample::Index, removed in 0..30usize, inserted in "(?s).{0,4}|[0-9]{1,25}") {
        let whole = [VERSION_1, VERSION_3, VERSION_4, VERSION_5][version];
        let at = at.index(whole.len());
        let text = [&whole[..at], &inserted, whole.get(at + removed..).unwrap_or("")].concat();
        match Schedule::parse(&text) {
            Ok(schedule) => _ = schedule.rules(&|_| Some(SOURCE.into())),
            Err(error) => prop_assert!(error.line <= text.lines().count() + 1),
        }
    }

    #[test]
    fn truncation_never_changes_a_delay(length in 0..VERSION_1.len()) {
        if let Ok(part) = Schedule::parse(&VERSION_1[..length]) {
            prop_assert!(Schedule::parse(VERSION_1).unwrap().entries.starts_with(&part.entries));
        }
    }
}
