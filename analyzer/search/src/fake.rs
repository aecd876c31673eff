//! A target for the engine's tests. It starts no process, and its clock moves only by the cost of each run.

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fs;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::sync::atomic::AtomicUsize;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{Mutex, OnceLock};
use std::time::Duration;

use peerscope_explore::plan;
use peerscope_report::settings::Settings;
use peerscope_run::outcome::{Checker, Outcome};
use peerscope_run::place::Place;
use peerscope_run::recording::Unrecorded;
use peerscope_run::session::{Options, Session};
use peerscope_run::supervisor::End;
use peerscope_run::target::{Adaptation, Meeting, Presence, Run, Sharing, Subtests, Target, TestId};
use peerscope_run::{Error, Silent};
use peerscope_trace::parallel::lock;
use serde_json::{Value, json};

/// Every test takes a lock once at each of these lines of `a.go`.
const LINES: std::ops::RangeInclusive<u32> = 1..=8;

/// What decides a run of a fake test.
pub(crate) struct Circumstances {
    /// `None` in real time.
    pub seed: Option<u64>,
    /// The lines at which it was preempted, and delayed.
    pub(crate) preempted: BTreeSet<u32>,
    pub(crate) delayed: BTreeSet<u32>,
    pub is_alone: bool,
    /// Whether the run names further tests for its process.
    pub(crate) is_with_others: bool,
    pub(crate) without_race: bool,
    pub(crate) keeps_tmpdir: bool,
    /// How long it was paused at line 4, and what it drew at each line.
    pub(crate) paused: Duration,
    pub(crate) drawn: BTreeMap<u32, u64>,
    /// The milliseconds from its start to the turn of a second. It reads the clock only if its choices say so.
    pub(crate) until_second_ms: u64,
    /// The tests that ran before it in its process.
    pub earlier: Vec<&'static str>,
    /// The actions of its scenario.
    pub(crate) steps: Vec<String>,
    pub(crate) is_lean: bool,
    pub(crate) is_in_batch: bool,
}

/// A run that has finished.
pub(crate) struct Finished {
    pub(crate) at: Duration,
    pub(crate) plan: String,
    pub(crate) is_lean: bool,
    pub(crate) is_in_batch: bool,
    pub(crate) is_experiment: bool,
}

#[derive(Clone)]
pub(crate) struct FakeTest {
    pub name: &'static str,
    pub(crate) cost: Duration,
    /// The cost of a run in real time, if it differs.
    pub(crate) real_cost: Option<Duration>,
    /// Whether it never ends in simulated runs with this seed.
    pub hangs: fn(u64) -> bool,
    pub choices: &'static str,
    pub refusal: Option<&'static str>,
    /// Whether the simulator refuses the run with this seed and this plan.
    pub(crate) refuses: fn(u64, &str) -> bool,
    /// Whether the trace of the run with this seed is incomplete.
    pub(crate) loses_events: fn(u64) -> bool,
    /// What it records at its start, by the seed. The field `idle_ns` lets that much time pass before its event.
    pub(crate) more_events: fn(Option<u64>) -> Vec<Value>,
    /// What it also records if the run names further tests.
    pub(crate) events_with_others: Vec<Value>,
    /// Whether the process with this seed fails after its tests.
    pub(crate) fails_process: fn(Option<u64>) -> bool,
    pub(crate) is_skipped: bool,
    pub(crate) is_slowed: bool,
    /// Whether it writes outside its temporary directory.
    pub(crate) writes: bool,
    /// The line of `a_test.go` at which it fails, if it does.
    pub failure: fn(&Circumstances) -> Option<u32>,
    /// The message of that failure.
    pub(crate) message: Option<String>,
}

impl FakeTest {
    /// A name with a `/` is that of a subtest.
    pub(crate) fn new(name: &'static str, failure: fn(&Circumstances) -> Option<u32>) -> FakeTest {
        FakeTest {
            name,
            cost: Duration::from_millis(50),
            real_cost: None,
            hangs: |_| false,
            choices: "order",
            refusal: None,
            refuses: |_, _| false,
            loses_events: |_| false,
            more_events: |_| Vec::new(),
            events_with_others: Vec::new(),
            fails_process: |_| false,
            is_skipped: false,
            is_slowed: false,
            writes: false,
            failure,
            message: None,
        }
    }

    fn top(&self) -> &'static str {
        self.name.split('/').next().unwrap()
    }

    /// Its events under `plan`, and whether it failed.
    fn events(&self, run: &Run<'_>, plan: &str, earlier: Vec<&'static str>) -> (Vec<Value>, bool) {
        let ((preempted, delayed, paused, drawn), is_alone) = (Default::default(), run.test == Some(self.name));
        let mut now = Circumstances {
            seed: run.seed,
            preempted,
            delayed,
            is_alone,
            is_with_others: !run.others.is_empty(),
            without_race: run.without_race,
            keeps_tmpdir: run.keeps_tmpdir,
            paused,
            drawn,
            until_second_ms: draw(run.seed) % 1000,
            earlier,
            steps: Vec::new(),
            is_lean: run.is_lean,
            is_in_batch: is_in_batch(run),
        };
        let mut events = phases(plan);
        now.steps.extend(events.iter().map(|phase| phase["action"].as_str().unwrap().to_owned()));
        events.extend((self.more_events)(run.seed));
        if now.is_with_others {
            events.extend_from_slice(&self.events_with_others);
        }
        for line in LINES {
            let src = format!("a.go:{line}");
            for (index, rule) in plan.lines().skip(1).enumerate() {
                let field = |key: &str| field_of(rule, key);
                let number = |key| field(key).map_or(0, |text| text.parse::<u64>().unwrap());
                let is_drawn = field("nth").is_some() || number("rank") > 0 || draw((run.seed, &src)) % 2 == 0;
                if field("at").is_some_and(|at| at != src) {
                    continue;
                }
                let mut event = json!({"kind": "fault", "task": 2, "src": src, "rule": index, "nth": 1});
                if field("kind") == Some("random") && !now.drawn.contains_key(&line) {
                    now.drawn.insert(line, draw((number("salt"), line)));
                    (event["kind"], event["topic"]) = (json!("log"), json!("choice"));
                    (event["choice"], event["salt"]) = (json!("random"), json!(number("salt")));
                    events.push(event);
                } else if field("kind") == Some("clock") && self.choices.contains("clock") && line == 1 {
                    if !events.iter().any(|it| it["choice"] == "clock") {
                        now.until_second_ms = number("salt") / 1_000_000 % 1000;
                        (event["kind"], event["topic"]) = (json!("log"), json!("choice"));
                        (event["choice"], event["salt"]) = (json!("clock"), json!(number("salt")));
                        events.push(event);
                    }
                } else if field("effect") == Some("pause") && line == 4 && number("for") == 0 {
                    events.push(json!({"kind": "log", "topic": "arrival", "task": 2, "src": src, "nth": 1}));
                } else if field("effect") == Some("pause") && line == 4 {
                    now.paused = Duration::from_nanos(number("for"));
                    (event["what"], event["point"], event["for"]) =
                        (json!("pause"), json!("lock"), json!(number("for")));
                    events.push(event);
                    // The length of a pause matters only to a test that can measure it.
                    events.push(json!({"kind": "log", "topic": "clock", "task": 2, "read": true}));
                } else if field("point") != Some("lock") || !is_drawn {
                    continue;
                } else if field("effect") == Some("preempt") && now.preempted.insert(line) {
                    (event["what"], event["before"], event["rank"]) = (json!("preempt"), json!("lock"), json!(1));
                    events.push(event);
                } else if field("effect").is_none() && now.delayed.insert(line) {
                    (event["what"], event["point"], event["for"]) = (json!("delay"), json!("lock"), json!(1));
                    events.push(event);
                }
            }
            now.drawn.entry(line).or_insert_with(|| draw((run.seed, line)));
            events.extend(
                ["lock.acquire", "lock.release"].map(|it| json!({"kind": it, "task": 2, "lock": 1, "src": src})),
            );
        }
        let failure = (self.failure)(&now).map(|line| format!("a_test.go:{line}"));
        let verdict = match failure {
            Some(_) => "fail",
            None if self.is_skipped => "skip",
            None => "pass",
        };
        let mut end = json!({"kind": "test.end", "task": 1, "name": self.top(), "verdict": verdict, "src": failure});
        if let Some(message) = &self.message {
            end["why"] = json!(message);
        }
        events.push(end);
        (events, failure.is_some())
    }
}

fn field_of<'r>(rule: &'r str, key: &str) -> Option<&'r str> {
    rule.split('\t').find_map(|it| it.strip_prefix(key)?.strip_prefix('='))
}

/// Returns an event for each step of `plan`.
fn phases(plan: &str) -> Vec<Value> {
    let mut all = Vec::new();
    for (index, rule) in plan.lines().skip(1).enumerate() {
        let Some(action) = field_of(rule, "action").filter(|action| *action != "skip-recovery") else { continue };
        let mut phase = json!({"kind": "test.phase", "task": 1, "name": action, "action": action, "rule": index});
        for key in ["who", "amount", "for"] {
            phase[key] = field_of(rule, key).unwrap().parse::<u64>().unwrap().into();
        }
        all.push(phase);
    }
    all
}

fn is_in_batch(run: &Run<'_>) -> bool {
    run.is_lean && run.may_batch
}

fn draw(key: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(key)
}

/// What goes wrong in the last test of one run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mishap {
    Fails,
    Hangs,
    BreaksRuleAndHangs,
    IsInterrupted,
}

pub(crate) struct Fake {
    session: Session,
    tests: Vec<FakeTest>,
    now: Mutex<Duration>,
    /// The tests that have been taken out of the simulation, with the reason.
    pub(crate) refused: Mutex<BTreeMap<String, String>>,
    pub(crate) meeting: Meeting,
    /// Whether scenarios are not among the tests of the command, as in Go.
    pub(crate) keeps_scenarios_apart: bool,
    /// With the number of its run.
    pub(crate) mishap: Option<(usize, Mishap)>,
    /// The test that it has hit.
    pub(crate) victim: OnceLock<&'static str>,
    runs: AtomicUsize,
    pub(crate) finished: Mutex<Vec<Finished>>,
}

impl Fake {
    pub(crate) fn new(tests: &[FakeTest]) -> Fake {
        let stall = Duration::from_secs(2);
        let (repeated, observer) = (Vec::new(), &Silent);
        let date = peerscope_explore::schedule::Date::UNNAMED;
        let options = Options {
            stall,
            time_limit: None,
            first: None,
            simulate: true,
            date,
            repeated,
            runs_doc_tests: false,
            observer,
        };
        let checker = Checker { settings: Settings::default(), packages: None, is_test: true };
        let session = Session::new(vec!["fake".into()], options, checker);
        session.release();
        Fake {
            session,
            tests: tests.to_vec(),
            now: Mutex::default(),
            refused: Mutex::default(),
            meeting: Meeting::Never,
            keeps_scenarios_apart: false,
            mishap: None,
            victim: OnceLock::new(),
            runs: 0.into(),
            finished: Mutex::default(),
        }
    }

    fn ids(&self) -> impl Iterator<Item = TestId> {
        let mut names = Vec::from_iter(self.tests.iter().map(FakeTest::top));
        names.dedup();
        names.into_iter().map(|name| TestId { name: Some(name.into()), binary: Some(0), package: String::new() })
    }

    fn is_apart(&self, id: &TestId) -> bool {
        self.keeps_scenarios_apart && id.is_scenario()
    }
}

fn write(place: &Place, lines: &[Value]) {
    fs::write(place.path().join("fake.jsonl"), String::from_iter(lines.iter().map(|it| format!("{it}\n")))).unwrap();
}

/// Writes the trace of a run that is cut off during `test`.
fn write_unfinished(place: &Place, test: &str, mishap: Option<Mishap>) {
    let mut lines = vec![json!({"peerscope": 1}), json!({"ts": 1, "kind": "test.begin", "test": test, "name": test})];
    if mishap == Some(Mishap::BreaksRuleAndHangs) {
        let leader = |peer| json!({"ts": 2, "kind": "role", "test": test, "peer": peer, "term": 1, "role": "leader"});
        lines.extend([0, 1].map(leader));
    }
    write(place, &lines);
}

impl Fake {
    /// Counts a run. If the mishap is due, changes `test` to have it.
    fn apply_mishap(&self, test: &mut FakeTest) -> Option<Mishap> {
        let number = self.runs.fetch_add(1, Relaxed);
        let (_, mishap) = self.mishap.filter(|(due, _)| *due == number)?;
        self.victim.set(test.top()).unwrap();
        match mishap {
            Mishap::Fails => test.failure = |_| Some(99),
            Mishap::Hangs | Mishap::BreaksRuleAndHangs => test.cost = Duration::from_secs(3600),
            Mishap::IsInterrupted => self.session.interrupt(),
        }
        Some(mishap)
    }

    /// Moves the clock by the `cost` of a run. Returns false if the run is stopped first.
    fn spend(&self, cost: Duration, run: &Run<'_>) -> bool {
        let mut used = Duration::ZERO;
        loop {
            let limit = run
                .allowance
                .map_or(Duration::MAX, |it| it.each.min(used.saturating_add(it.until.saturating_sub(self.now()))));
            let end = cost.min(limit).min(run.slice.map_or(Duration::MAX, |slice| slice.end()));
            *lock(&self.now) += end - used;
            used = end;
            if used == cost || used == limit || !run.slice.unwrap().wait() {
                return used == cost;
            }
        }
    }
}

impl Target for Fake {
    fn session(&self) -> &Session {
        &self.session
    }

    fn tests(&self) -> Result<Vec<TestId>, Error> {
        Ok(self.ids().filter(|id| !self.is_apart(id)).collect())
    }

    fn scenarios(&self) -> Vec<TestId> {
        self.ids().filter(|id| self.is_apart(id)).collect()
    }

    fn presence(&self, name: &str) -> Presence {
        if self.tests.iter().any(|test| test.name == name) { Presence::Selected } else { Presence::Absent }
    }

    fn run(&self, place: &Place, run: &Run<'_>) -> Result<Outcome, Error> {
        let is_selected = |test: &&FakeTest| {
            run.test.is_none_or(|name| name == test.name || name == test.top())
                || run.others.iter().any(|it| it == test.name)
        };
        let is_kept = |test: &&FakeTest| run.seed.is_none() || !lock(&self.refused).contains_key(test.name);
        let mut selected = Vec::from_iter(self.tests.iter().filter(is_selected).filter(is_kept).cloned());
        let subtests = Vec::from_iter(selected.iter().filter(|it| it.name.contains('/')).map(|it| it.name.to_owned()));
        if run.subtests == Subtests::List {
            return Ok(Outcome { subtests, ..Outcome::new(End::Status(0)) });
        } else if let Some(cause) = selected.iter().find_map(|test| test.refusal).filter(|_| run.seed.is_some()) {
            return Err(Error::Refused(cause.into()));
        }
        let mishap = self.apply_mishap(selected.last_mut().unwrap());
        let has_written = run.seed.is_some() && selected.iter().any(|test| test.writes);
        let cost = |test: &FakeTest| match run.seed {
            Some(seed) if (test.hangs)(seed) => Duration::from_secs(3600),
            Some(_) => test.cost,
            None => test.real_cost.unwrap_or(test.cost),
        };
        let cost = selected.iter().map(cost).sum::<Duration>();
        if !subtests.is_empty() && run.subtests == Subtests::RunAndList {
            fs::write(place.path().join(peerscope_run::go::subtests::FILE), "").unwrap();
        }
        let exceeded = run.time_limit.filter(|limit| cost > *limit);
        if self.session.is_interrupted() || !self.spend(exceeded.unwrap_or(cost), run) {
            write_unfinished(place, selected.last().unwrap().top(), mishap);
            return Ok(Outcome { subtests, has_written, ..self.session.checker.check_cut_off(place, run)? });
        } else if let Some(limit) = exceeded {
            return Ok(Outcome::new(End::TookTooLong(limit)));
        }
        let path = run.variables.iter().find(|(name, _)| *name == plan::VARIABLE);
        let plan = path.map_or(String::new(), |(_, path)| fs::read_to_string(path).unwrap());
        if run.seed.is_some_and(|seed| (selected[0].refuses)(seed, &plan)) {
            return Err(Error::Refused("it sends a signal".into()));
        }
        let meta = json!({"language": "go", "simulated": true, "choices": selected[0].choices});
        let (mut lines, mut has_failed) = (vec![json!({"peerscope": 1, "meta": meta})], false);
        let mut idle_ns = 0;
        for group in selected.chunk_by(|one, next| one.top() == next.top()) {
            // A test ends with its first subtest that fails.
            let earlier = || selected.iter().map(|it| it.name).take_while(|name| *name != group[0].name).collect();
            let (events, failed) =
                group.iter().map(|test| test.events(run, &plan, earlier())).min_by_key(|(_, failed)| !failed).unwrap();
            has_failed |= failed;
            for mut event in
                [json!({"kind": "test.begin", "task": 1, "name": group[0].top()})].into_iter().chain(events)
            {
                idle_ns += event["idle_ns"].as_u64().unwrap_or(0) as usize;
                (event["ts"], event["test"]) = (json!(10 * lines.len() + idle_ns), json!(group[0].top()));
                lines.push(event);
            }
        }
        lines.push(json!({"ts": 10 * lines.len() + idle_ns, "kind": "process.end", "how": "exit 0"}));
        write(place, &lines);
        has_failed |= selected.iter().any(|test| (test.fails_process)(run.seed));
        let was_slowed = selected[0].is_slowed;
        let mut outcome = self.session.checker.check(place, End::Status(has_failed.into()))?;
        if run.seed.is_some_and(selected[0].loses_events) {
            outcome.unrecorded.push(Unrecorded { cause: "events were lost".into(), ..Unrecorded::default() });
        }
        let Run { is_lean, is_experiment, .. } = *run;
        let is_in_batch = is_in_batch(run);
        lock(&self.finished).push(Finished { at: self.now(), plan, is_lean, is_in_batch, is_experiment });
        Ok(Outcome { subtests, was_slowed, has_written, has_followed_others: is_in_batch, ..outcome })
    }

    fn has_lean_runs(&self) -> bool {
        true
    }

    fn complete(&self, _: &Place, _: &Run<'_>, _: &mut Outcome) -> Result<(), Error> {
        Ok(())
    }

    fn command(&self, run: &Run<'_>) -> Option<Vec<OsString>> {
        Some(["fake"].into_iter().chain(run.test).map(OsString::from).collect())
    }

    fn adapt(&self, test: &str, adaptation: Adaptation) {
        if let Adaptation::RealTime(cause) = adaptation {
            lock(&self.refused).insert(test.into(), cause);
        }
    }

    fn sharing(&self) -> Sharing {
        Sharing::Always
    }

    fn meeting(&self) -> Meeting {
        self.meeting
    }

    fn has_seed_per_test(&self) -> bool {
        true
    }

    fn now(&self) -> Duration {
        *lock(&self.now)
    }
}
