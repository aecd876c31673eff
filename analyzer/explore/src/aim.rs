//! Directs a search at one known failure, in a version of the source that may differ from the one where it was found.
//!
//! An edit changes how often a task arrives at a line, so the exact schedule of the failure usually misses afterwards. A
//! *directed run* therefore keeps only the lines of that schedule. It has a new seed, and preempts or delays random
//! arrivals at those lines and near them. A number, the *recipe*, decides how. The same recipe makes a similar plan in
//! every version, so the recipes that made the old version fail can be tried on the new one.

mod forced;
mod reordering;
mod seen;
pub mod test_timers;
mod waits;

use std::collections::{BTreeMap, BTreeSet};
use std::hash::BuildHasher;
use std::mem::discriminant;

use peerscope_detect::detect::registry;
use rustc_hash::{FxBuildHasher, FxHashMap};

use super::change::Change;
use super::order::{self, at_every_point};
use super::plan::{Effect, Injection, Rule};
use super::schedule::{Failure, Schedule};
use super::source::{self, Anchor, Sources};
use super::steering::Random;
use super::test_code::is_test_code;

pub use self::reordering::reordering;
pub use self::seen::Seen;
pub use self::waits::AddedWait;

/// A delay of up to this many times an added sleep only undoes that sleep. It must be longer than the sleep to reopen
/// the window, but a much longer one could break a test that has a sound timeout.
const DELAY_PER_SLEEP: u64 = 3;

/// One entry of the schedule, in the current source.
#[derive(Clone, Debug)]
struct Entry {
    injection: Injection,
    /// The lines that may have taken the place of its own. They are empty if its code is gone.
    lines: Vec<String>,
    /// Whether these lines have the same text, and so the same kind of operation.
    has_same_text: bool,
}

/// A known failure, located in the current source.
#[derive(Clone, Debug)]
pub struct Aim {
    /// The seed with which it was found.
    pub seed: u64,
    /// Whether it was found in a simulation. Otherwise its runs are in real time, and nothing directs them.
    pub is_simulated: bool,
    pub date: super::schedule::Date,
    pub drawn_as: super::schedule::DrawnAs,
    /// Where it was found, if that is known.
    pub platform: Option<String>,
    /// How it showed. It is `None` for a schedule that does not say.
    pub failure: Option<Failure>,
    /// The lines at which it may be reported now.
    failing_lines: Vec<String>,
    entries: Vec<Entry>,
    /// The plan that found the failure, before it was shrunk. It is empty if that is not known.
    pub origin: Vec<Injection>,
    /// The lines of each function of the program, not of a test, that the schedule names and that still exists.
    functions: BTreeMap<String, Vec<String>>,
    /// The lines of the functions that the change has edited.
    touched: BTreeSet<String>,
    /// The lines of all those functions and of the one that failed, each with a key that survives edits elsewhere.
    nearby: BTreeMap<String, u64>,
    /// The lines of the program that the change has added or edited.
    added: Vec<String>,
    /// The edited lines that make the same calls as before.
    with_old_calls: Vec<String>,
    /// By line, the longest wait that the old version had there. It is `None` in the old version itself.
    old_waits: Option<BTreeMap<String, u64>>,
    /// The lines at which the new version waits for time alone, as far as its runs have shown that.
    sleeps: BTreeSet<String>,
    /// Whether any run of the old version has reached its end.
    has_old_passed: bool,
    has_same_program: bool,
    has_same_tests: bool,
    /// The longest pause that a test must survive, if there is one.
    pause_ns: Option<u64>,
}

impl Aim {
    /// Locates `schedule` in `sources`, which are the result of `change`.
    pub fn new(schedule: &Schedule, sources: Sources<'_>, change: &Change) -> Aim {
        let mut functions = BTreeMap::new();
        let mut locate = |(injection, anchor): &(Injection, Option<Anchor>)| {
            let (at, anchor) = (injection.rule.at.as_deref(), anchor.as_ref());
            let lines = at.map(|at| nearest(at, anchor, sources)).unwrap_or_default();
            let now = lines.first().and_then(|line| Some((line, Anchor::of(line, sources)?)));
            let in_function = now.as_ref().filter(|(_, now)| !now.function.is_empty());
            if let Some((line, now)) = in_function.filter(|(line, _)| !is_test_code(line, sources)) {
                functions.entry(now.function.clone()).or_insert_with(|| function_of(line, now, sources));
            }
            let has_same_text = anchor.zip(now).is_none_or(|(anchor, (_, now))| anchor.text == now.text);
            Entry { injection: injection.clone(), lines, has_same_text }
        };
        let entries = schedule.entries.iter().map(&mut locate).collect();
        let failing = schedule.failure.as_ref().and_then(|it| Some((it.at.as_deref()?, it.anchor.as_ref())));
        let added = change.added_to_program();
        let touched = change.touched_lines();
        let failing_lines = failing.map(|(at, anchor)| nearest(at, anchor, sources)).unwrap_or_default();
        // Some injections of a schedule only shift the timing, so the bug may be closer to the line that failed.
        let in_program = failing_lines.first().filter(|line| !is_test_code(line, sources));
        let failing_function = in_program.and_then(|at| Some(function_of(at, &Anchor::of(at, sources)?, sources)));
        let nearby = keyed(functions.values().chain(&failing_function).flatten().chain(&touched), sources);
        Aim {
            seed: schedule.seed,
            is_simulated: schedule.is_simulated,
            date: schedule.date,
            drawn_as: schedule.drawn_as(sources),
            platform: schedule.platform().map(str::to_owned),
            failure: schedule.failure.clone(),
            failing_lines,
            entries,
            origin: Vec::new(),
            functions,
            touched,
            nearby,
            added,
            with_old_calls: waits::lines_with_old_calls(change),
            old_waits: None,
            sleeps: BTreeSet::new(),
            has_old_passed: false,
            has_same_program: change.has_same_program(),
            has_same_tests: !change.edits_tests(),
            pause_ns: None,
        }
    }

    /// Adds the plan that found the failure. Shrinking keeps the right lines, but only that plan shows how many of their
    /// arrivals must be held up for a new seed to fail too.
    pub fn found_by(self, plan: Option<&Schedule>, sources: Sources<'_>) -> Aim {
        let mut origin = plan.map_or(Vec::new(), |plan| Aim::new(plan, sources, &Change::default()).exact());
        origin.retain(|injection| !injection.is_choice());
        Aim { origin, ..self }
    }

    /// Gives the pauses of directed runs this length, instead of the margin that the old version had.
    pub fn pausing(self, pause_ns: u64) -> Aim {
        Aim { pause_ns: Some(pause_ns), ..self }
    }

    /// Returns for how long a run with this seed may pause, and still be the failure that was saved. A delay, unlike a
    /// pause, has counted only because no clock decided that very run.
    pub fn saved_pause_ns(&self, seed: u64) -> u64 {
        let counted = self.entries.iter().filter(|entry| seed == self.seed || entry.injection.is_pause());
        counted.map(|entry| entry.injection.rule.duration_ns).fold(0, u64::saturating_add)
    }

    /// Whether the change edits a function that failed, or one that the schedule names.
    pub fn is_touched(&self) -> bool {
        let lines = self.entries.iter().flat_map(|entry| &entry.lines);
        lines.chain(&self.failing_lines).any(|line| self.touched.contains(line))
    }

    /// The test that failed.
    pub fn test(&self) -> Option<&str> {
        self.failure.as_ref()?.test.as_deref()
    }

    /// Whether a failure with this root cause is the known one. `detector` is `None` if there was no finding.
    pub fn is_same(&self, detector: Option<&str>, src: Option<&str>) -> bool {
        let is_there = |at: &Option<String>| match src {
            Some(src) => self.failing_lines.iter().any(|line| line == src),
            // Earlier releases saved each stall with a line.
            None => at.is_none() || detector.and_then(registry::find).is_some_and(|it| it.matches("raft/liveness")),
        };
        self.failure.as_ref().is_some_and(|failure| failure.detector.as_deref() == detector && is_there(&failure.at))
    }

    /// Whether the change has added this line to the program, or the failure would be reported there.
    pub fn is_new_or_failing(&self, line: &str) -> bool {
        self.added.iter().chain(&self.failing_lines).any(|it| it == line)
    }

    /// Whether the schedule names lines, and the code of all of them is gone.
    pub fn is_gone(&self) -> bool {
        let mut named = self.entries.iter().filter(|entry| entry.injection.rule.at.is_some()).peekable();
        named.peek().is_some() && named.all(|entry| entry.lines.is_empty())
    }

    /// A function that took part in the failure, if the runs show that the test no longer exercises that code.
    ///
    /// A fix may move all synchronization to another function. So if the program has changed, it is enough that one of
    /// the functions in question, or one of the changed ones, has run.
    pub fn not_reached(&self, seen: &Seen) -> Option<&str> {
        let has_run = |lines: &Vec<String>| !seen.among(lines).is_empty();
        let is_any_reached = self.functions.values().any(has_run) || !seen.among(&self.touched).is_empty();
        // A function that has only made a choice has no events once a fix has removed that choice.
        let may_be_silent = self.has_same_tests && self.entries.iter().all(|entry| entry.injection.is_choice());
        let is_silenced = |lines: &Vec<String>| may_be_silent && lines.iter().any(|line| self.touched.contains(line));
        let missed = self.functions.iter().find(|(_, lines)| !has_run(lines) && !is_silenced(lines));
        missed.filter(|_| self.has_same_program || !is_any_reached).map(|(name, _)| &**name)
    }

    /// A line that took part in the failure and is still in a changed function, if no run has reached any such line.
    pub fn bypassed(&self, seen: &Seen) -> Option<&str> {
        let kept = self.entries.iter().filter(|entry| entry.has_same_text).flat_map(|entry| &entry.lines);
        let is_in_program = |line: &&String| self.functions.values().any(|lines| lines.contains(line));
        let kept = Vec::from_iter(kept.filter(is_in_program));
        let is_unreached = seen.among(kept.iter().copied()).is_empty();
        kept.into_iter().find(|line| is_unreached && self.touched.contains(*line)).map(String::as_str)
    }

    /// The lines at which the change has made the program wait, or wait much longer, each with the length in ns.
    fn added_waits<'s>(&self, seen: &'s Seen) -> Vec<(&'s String, &'s u64)> {
        let is_added = |line: &String, ns: u64| {
            let is_edited = self.added.contains(line);
            let Some(old_waits) = &self.old_waits else { return is_edited };
            match old_waits.get(line) {
                Some(old_ns) if is_edited => ns > *old_ns,
                // A random timeout can differ by less than a factor of two between two searches.
                Some(old_ns) => ns / 2 > *old_ns,
                // The change need not edit that line. It can call a function that waits.
                None => is_edited || self.has_same_tests,
            }
        };
        seen.waits().filter(|(line, ns)| is_added(line, **ns)).collect()
    }

    /// The schedule itself, as far as its lines can be found. With its seed, it repeats the failure in unchanged code.
    pub fn exact(&self) -> Vec<Injection> {
        let moved = |Entry { injection, lines, .. }: &Entry| {
            let at = if injection.rule.at.is_some() { Some(lines.first()?.clone()) } else { None };
            Some(Injection { rule: Rule { at, ..injection.rule.clone() }, effect: injection.effect })
        };
        self.entries.iter().filter_map(moved).collect()
    }

    /// Adds the steps of its scenario to `plan`, unless that has some. Without them, the cluster would do nothing.
    pub(super) fn with_steps(&self, mut plan: Vec<Injection>) -> Vec<Injection> {
        if !plan.iter().any(Injection::is_step) {
            plan.extend(self.entries.iter().map(|entry| entry.injection.clone()).filter(Injection::is_step));
        }
        plan
    }

    /// The plan of a directed run. `usual_ns` is a length of delay that suits the program's timers.
    pub(super) fn plan(&self, random: &mut Random, usual_ns: u64, seen: &Seen) -> Vec<Injection> {
        // These odds only have to give each kind of plan some runs. The caller repeats the recipes that fail.
        if random.below(3) == 0 && !self.origin.is_empty() {
            return self.origin.clone();
        }
        if let Some(forced) = self.forced(random, seen) {
            return forced;
        }
        // A sleep narrows a window between two tasks. A delay that is as long as the sleep, or longer, opens it again.
        let sleeps = self.added_waits(seen);
        let halves = 2 + random.below(2 * DELAY_PER_SLEEP - 1);
        let undoing = random.pick(&sleeps).map(|(_, ns)| ns.saturating_mul(halves) / 2).filter(|ns| *ns > 0);
        let delay_ns = [undoing, undoing, None][random.below(3) as usize].unwrap_or(usual_ns);
        let delay = if random.below(4) == 0 { Effect::DelayTest } else { Effect::Delay };
        let [uses_delays, adds_line, samples_order] = [3, 2, 2].map(|one_in| random.below(one_in) == 0);
        let mut for_line = Random(random.below(u64::MAX));

        let mut plan = Vec::new();
        let mut known = Vec::new();
        for Entry { injection: injection @ Injection { rule, effect }, lines, has_same_text } in &self.entries {
            let key = (&rule.at, rule.point, discriminant(effect), rule.duration_ns);
            // A new seed makes its own choices, with their natural odds.
            let is_choice = matches!(effect, Effect::Choose { .. });
            if is_choice || injection.is_step() || known.contains(&key) || rule.at.is_some() && lines.is_empty() {
                continue;
            }
            known.push(key);
            let (executed, all) = (seen.among(lines), Vec::from_iter(lines));
            let at = random.pick(if executed.is_empty() { &all } else { &executed }).map(|line| (*line).clone());
            let mut rule = widened(Rule { at, ..rule.clone() }, random, seen);
            let mut effect = *effect;
            let has_point = !injection.is_pause() && !matches!(effect, Effect::Network(_) | Effect::PreemptTask { .. });
            if uses_delays && has_point {
                (rule.duration_ns, effect) = (delay_ns, delay);
            } else if matches!(effect, Effect::Delay | Effect::DelayTest) && self.pause_ns.is_some() {
                // The schedule has the shortest delay that works with its own seed.
                rule.duration_ns = rule.duration_ns.saturating_mul(1 + random.below(DELAY_PER_SLEEP));
            } else if uses_delays && matches!(effect, Effect::PreemptTask { with_test: false, .. }) {
                (rule.duration_ns, effect) = (delay_ns, Effect::PauseTask);
            } else if injection.is_pause() {
                (rule.duration_ns, rule.limit) = (self.pause_ns.unwrap_or(0).max(rule.duration_ns), Some(1));
            }
            let is_one_point = *has_same_text || !has_point;
            plan.extend(if is_one_point { vec![Injection { rule, effect }] } else { at_every_point(&rule, effect) });
        }
        if let Some(line) = self.pick_nearby(&mut for_line, seen).filter(|_| adds_line) {
            let rule = Rule { at: Some(line.clone()), duration_ns: delay_ns, ..Rule::default() };
            plan.extend(at_every_point(&widened(rule, &mut for_line, seen), delay));
        }
        plan.extend(samples_order.then(order::sample).into_iter().flatten());
        plan
    }

    /// A nearby line that has run. The choice goes by the lines' keys, so a recipe picks the same line in every version.
    fn pick_nearby(&self, random: &mut Random, seen: &Seen) -> Option<&String> {
        let draw = random.below(u64::MAX);
        seen.among(self.nearby.keys()).into_iter().max_by_key(|line| Random(self.nearby[*line] ^ draw).below(u64::MAX))
    }
}

/// Gives each "file:line" a key that depends on its function and text, but not on its number.
fn keyed<'l>(lines: impl Iterator<Item = &'l String>, sources: Sources<'_>) -> BTreeMap<String, u64> {
    let mut by_file = BTreeMap::<_, BTreeSet<_>>::new();
    for (file, number) in lines.filter_map(|at| source::split(at)) {
        by_file.entry(file).or_default().insert(number);
    }
    let mut keys = BTreeMap::new();
    for (file, numbers) in by_file {
        let (text, mut occurrences) = (sources(file).unwrap_or_default(), FxHashMap::default());
        for line in source::lines(&text).filter(|line| numbers.contains(&line.number)) {
            let hash = FxBuildHasher.hash_one((&line.function, line.text));
            let occurrence = *occurrences.entry(hash).and_modify(|count| *count += 1).or_insert(0_u64);
            keys.insert(format!("{file}:{}", line.number), FxBuildHasher.hash_one((hash, occurrence)));
        }
    }
    keys
}

/// Makes a rule select random arrivals of any peer, instead of one arrival.
fn widened(rule: Rule, random: &mut Random, seen: &Seen) -> Rule {
    // The same choices as in a general search, which does not know whether a failure needs few injections or many.
    let expected = [2, 6, 20, 60][random.below(4) as usize];
    let events = rule.at.as_ref().and_then(|at| seen.lines.get(at)).map_or(1, |events| *events);
    // Holding up every arrival would shift all tasks alike, and reorder nothing.
    let per_million = Some((1_000_000 * expected / events.max(1)).clamp(1, 500_000));
    // In a small test, the same arrival is often the right one with any seed.
    let keeps_arrival = random.below(4) == 0 && rule.nth.is_some();
    let rule = Rule { cluster: None, peer: None, incarnation: None, ..rule };
    if keeps_arrival { rule } else { Rule { nth: None, per_million, limit: Some(2 * expected), ..rule } }
}

/// Where "file:line" may be now. A line without an anchor is in a dependency, and has not moved.
fn nearest(at: &str, anchor: Option<&Anchor>, sources: Sources<'_>) -> Vec<String> {
    let Some(((file, _), anchor)) = source::split(at).zip(anchor) else { return vec![at.to_owned()] };
    anchor.nearest(&sources(file).unwrap_or_default()).iter().map(|line| format!("{file}:{line}")).collect()
}

/// All lines of the function around "file:line".
fn function_of(at: &str, anchor: &Anchor, sources: Sources<'_>) -> Vec<String> {
    let file = source::split(at).map_or(at, |(file, _)| file);
    let numbers = source::numbers(&sources(file).unwrap_or_default(), |line| line.function == anchor.function);
    numbers.iter().map(|line| format!("{file}:{line}")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::trace_of;

    const OLD: &str = "func Buy() {\n\tcheck()\n\tmu.Lock()\n\tpanic(1)\n}\nfunc Other() {\n\tmu.Lock()\n}\n";

    fn aim_at(new: &str) -> Aim {
        let rule = Rule { at: Some("a.go:3".into()), peer: Some("2".into()), nth: Some(7), ..Rule::default() };
        let preemption = Injection { rule, effect: Effect::Preempt { rank: Some(1) } };
        let old = |_: &str| Some(OLD.to_owned());
        let failure = Failure::new(None, Some("task-panicked".into()), Some("a.go:4".into()), String::new(), &old);
        let mut change = Change::default();
        change.add("a.go".into(), OLD.into(), new.into());
        Aim::new(&Schedule::of(1, true, &[preemption], &old).with_failure(failure), &|_| Some(new.into()), &change)
    }

    fn seen(events: &[&str]) -> Seen {
        let mut seen = Seen::default();
        seen.add(&trace_of(events));
        seen
    }

    #[test]
    fn a_failure_and_its_schedule_follow_their_lines() {
        let aim = aim_at(&format!("// Buys.\n{OLD}"));
        assert_eq!(aim.exact()[0].rule.at.as_deref(), Some("a.go:4"));
        assert!(aim.is_same(Some("task-panicked"), Some("a.go:5")));
        assert!(!aim.is_same(Some("task-panicked"), Some("a.go:4")) && !aim.is_same(None, None));
        assert!(!aim.is_gone() && aim_at("func Sell() {}").is_gone());
    }

    #[test]
    fn directed_runs_undo_an_added_sleep() {
        let aim = aim_at(&OLD.replace("\tcheck()", "\ttime.Sleep(d)\n\tcheck()"));
        let seen = seen(&[r#""kind":"sleep","task":1,"for":5000,"src":"a.go:2""#]);
        let plans = Vec::from_iter((0..500).flat_map(|recipe| aim.plan(&mut Random(recipe), 77, &seen)));
        let at_lock = || plans.iter().filter(|it| it.rule.at.as_deref() == Some("a.go:4"));
        assert!(at_lock().all(|it| it.rule.peer.is_none()) && at_lock().any(|it| it.rule.nth.is_none()));
        assert!(at_lock().any(Injection::is_preemption));
        for ns in [5000, 15_000, 77] {
            assert!(at_lock().any(|it| it.effect == Effect::Delay && it.rule.duration_ns == ns), "{ns}");
        }
        assert!(aim.added_waits(&Seen::default()).is_empty(), "a sleep that did not run has hidden nothing");
    }

    #[test]
    fn pauses_last_for_up_to_ten_times_an_added_wait() {
        let source = OLD.replace("\tcheck()", "\twait()\n\tcheck()");
        let aim = aim_at(&source);
        let lengths = |seen: &Seen| aim.lengths_of_pauses(&aim.waits_of_change(seen, &|_| Some(source.clone())));
        let wait_at = |line| seen(&[&format!(r#""kind":"sleep","task":1,"src":"a.go:{line}","for":50"#)]);
        assert_eq!(lengths(&wait_at(2)), [100, 500]);
        assert_eq!(lengths(&seen(&[r#""kind":"cond.wait","task":1,"cond":1,"src":"a.go:2","for":7"#])), [14, 70]);
        assert!(lengths(&wait_at(8)).is_empty(), "the change has not added that wait");
    }

    #[test]
    fn after_a_pause_a_longer_sleep_is_outlasted_and_a_longer_timeout_is_not() {
        let new = OLD.replace("check()", "check(50)");
        let sources = |_: &str| Some(new.clone());
        let mut aim = aim_at(&new).after_waits(&Schedule::of(0, true, &[], &sources), true, &sources);
        aim.entries[0].injection.effect = Effect::Pause;
        let lengths = |end_of_wait: u64, verdict: &str| {
            let mut seen = Seen::default();
            seen.add(&peerscope_trace::testing::trace_from_jsonl(&format!(
                r#"{{"ts":0,"kind":"chan.recv","task":1,"chan":1,"src":"a.go:2","for":50}}
                   {{"ts":{end_of_wait},"kind":"chan.received","task":1,"chan":1}}
                   {{"ts":99,"kind":"test.end","task":1,"verdict":"{verdict}"}}"#
            )));
            let aim = aim.clone().with_sleeps_of(&seen);
            aim.lengths_of_pauses(&aim.waits_of_change(&seen, &sources))
        };
        assert_eq!(lengths(50, "pass"), [100, 500]);
        assert!(lengths(49, "pass").is_empty(), "the wait has ended early");
        assert!(lengths(50, "fail").is_empty(), "a timeout also runs out in a failure");
    }

    #[test]
    fn a_line_of_the_failure_is_bypassed_if_its_changed_function_no_longer_runs_it() {
        let aim = aim_at(&OLD.replace("\tcheck()", "\tif rare() { return }"));
        let at = |line| seen(&[&format!(r#""kind":"log","task":1,"src":"a.go:{line}""#)]);
        assert_eq!([aim.bypassed(&at(2)), aim.bypassed(&at(3))], [Some("a.go:3"), None]);
        // A fix may stop calling a function, or remove the line.
        assert_eq!(aim_at(&OLD.replace("Other() {", "Other() { check()")).bypassed(&at(7)), None);
        assert_eq!(aim_at(&OLD.replacen("mu.Lock()", "other()", 1)).bypassed(&at(2)), None);
    }

    #[test]
    fn a_wait_that_has_grown_counts_as_added() {
        let timer = |ns| seen(&[&format!(r#""kind":"timer.set","task":1,"after":{ns},"src":"a.go:2""#)]);
        let wait = Injection::from(Rule { at: Some("a.go:2".into()), duration_ns: 100, ..Rule::default() });
        let sources = |_: &str| Some(OLD.to_owned());
        let aim = aim_at(OLD).after_waits(&Schedule::of(0, true, &[wait], &sources), true, &sources);
        assert_eq!([1000, 150].map(|ns| aim.added_waits(&timer(ns)).len()), [1, 0]);
    }

    #[test]
    fn an_edited_wait_is_added_only_if_it_has_grown() {
        let wait = Injection::from(Rule { at: Some("a.go:2".into()), duration_ns: 100, ..Rule::default() });
        let old_waits = Schedule::of(0, true, &[wait], &|_| Some(OLD.to_owned()));
        let lengths_before = |edit: &str, line: u32, ns: u64| {
            let new = OLD.replace("check()", edit);
            let sources = |_: &str| Some(new.clone());
            let aim = aim_at(&new).after_waits(&old_waits, true, &sources);
            let timer = seen(&[&format!(r#""kind":"timer.set","task":1,"after":{ns},"src":"a.go:{line}""#)]);
            Vec::from_iter(aim.waits_of_change(&timer, &sources).iter().map(|wait| wait.before_ns))
        };
        assert!(lengths_before("check(1)", 2, 100).is_empty());
        assert_eq!(lengths_before("check(1)", 2, 101), [Some(100)]);
        assert_eq!(lengths_before("check(1)\n\tsleep(d)", 3, 50), [None], "a wait beside it is still added");
        assert_eq!(lengths_before("sleep(d)", 2, 50), [None], "so is another wait in its place");
    }

    #[test]
    fn an_edited_wait_that_no_old_run_has_reached_is_not_written_by_the_change() {
        let new = OLD.replace("check()", "check(n - 1)");
        let sources = |_: &str| Some(new.clone());
        let timer = seen(&[r#""kind":"timer.set","task":1,"after":100,"src":"a.go:2""#]);
        assert!(aim_at(&new).waits_of_change(&timer, &sources).is_empty(), "the old version has not run yet");
        let aim = aim_at(&new).after_waits(&Schedule::of(0, true, &[], &sources), false, &sources);
        let waits = aim.waits_of_change(&timer, &sources);
        assert!(!waits[0].is_edited && aim.lengths_of_pauses(&waits).is_empty());
    }

    #[test]
    fn an_edited_wait_does_not_stand_for_a_new_one_with_the_same_call() {
        let edited = OLD.replace("check()", "check(1)");
        assert_eq!(aim_at(&edited.replace("Other() {", "Other() {\n\tcheck(2)")).with_old_calls, ["a.go:2"]);
        assert!(aim_at(&edited.replace("\tpanic", "\tcheck(2)\n\tpanic")).with_old_calls.is_empty());
    }

    #[test]
    fn some_directed_runs_repeat_the_plan_that_found_the_failure() {
        let plan = |at: &str| {
            let rule = Rule { at: Some(at.into()), per_million: Some(123), duration_ns: 9, ..Rule::default() };
            vec![Injection::from(rule)]
        };
        let (origin, new) = (Schedule::of(1, true, &plan("a.go:7"), &|_| Some(OLD.into())), format!("\n{OLD}"));
        let aim = aim_at(&new).found_by(Some(&origin), &|_| Some(new.clone()));
        let repeats = (0..90).filter(|recipe| aim.plan(&mut Random(*recipe), 77, &Seen::default()) == plan("a.go:8"));
        assert!((15..45).contains(&repeats.count()));
    }

    #[test]
    fn a_recipe_picks_the_same_line_after_an_edit() {
        let picks = |source: &str| {
            let event = |line| format!(r#""kind":"log","task":1,"src":"a.go:{line}""#);
            let events = Vec::from_iter((1..=source.lines().count()).map(event));
            let (aim, seen) = (aim_at(source), seen(&Vec::from_iter(events.iter().map(String::as_str))));
            let line = |recipe| aim.pick_nearby(&mut Random(recipe), &seen).unwrap().clone();
            Vec::from_iter((0..100).map(|recipe| Anchor::of(&line(recipe), &|_| Some(source.into())).unwrap().text))
        };
        let (old, new) = (picks(OLD), picks(&OLD.replace("\tcheck()", "\tadded()\n\tcheck()")));
        assert!(old.iter().zip(&new).all(|(old, new)| old == new || new == "added()"));
        assert_eq!(BTreeSet::from_iter(new).len(), 6);
    }

    #[test]
    fn code_is_reached_if_its_function_or_a_changed_one_runs() {
        let in_other = seen(&[r#""kind":"lock.acquire","task":1,"lock":1,"src":"a.go:7""#]);
        assert_eq!(aim_at(OLD).not_reached(&in_other), Some("Buy"));
        assert_eq!(aim_at(&OLD.replace("Other() {", "Other() { check()")).not_reached(&in_other), None);
        assert_eq!(aim_at(OLD).not_reached(&seen(&[r#""kind":"log","task":1,"src":"a.go:2""#])), None);
    }
}
