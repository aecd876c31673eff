//! The tables of events, tests and findings.

use peerscope_detect::facts::Facts;
use peerscope_format::value::Id;
use peerscope_format::vocabulary::{Body, Kind};
use peerscope_trace::model::{EventId, TestId};
use rustc_hash::FxHashMap;

use super::Input;
use super::declare::{Json, elapsed, table};
use peerscope_report::report::log::describe;
use peerscope_report::report::log::fields::Fields;
use peerscope_report::report::{self, FindingNote, Group, Options};

table! {
    /// One row per event.
    EVENTS = "events", |input, trace| for event in trace.events(), head event;
    /// The event kind, such as `lock.acquire`
    kind: Text = event.kind_name(),
    /// The topic, by default the kind up to its dot
    topic: Text = event.topic(),
    /// `error`, `warn`, `info`, `debug` or `trace`
    level: Text = event.level(),
    /// The simulated time, under a simulator
    sim_ns: Nanos = event.sim(),
    /// The description that `peerscope log` prints
    text: Text = describe(event).as_str(),
    /// The fields of its kind, and any that the program added
    fields: Json = Json(Fields::of(event)),
}

table! {
    /// One row per execution of a test. `event` is the `test.begin`, or else the test's first event.
    TESTS = "tests", |input, trace| for test in tests(input.facts), head trace.event(test.first);
    /// The test's name, even if its events have no `test` field
    name: Text = test.name,
    /// `pass` or `fail`; null if no verdict was recorded
    verdict: Text = test.verdict,
    /// The failure message
    reason: Text = test.reason.filter(|reason| !reason.is_empty()),
    /// From `event` to the end of the test, or the duration that an imported log reports
    duration_ns: Nanos = test.reported_ns.or(elapsed(trace, test.first, test.end)),
    /// The `test.end`
    end_event: Event = test.end,
}

#[derive(Default)]
struct Test<'t> {
    id: Option<TestId>,
    first: EventId,
    name: Option<Id<'t>>,
    verdict: Option<&'t str>,
    reason: Option<&'t str>,
    end: Option<EventId>,
    reported_ns: Option<u64>,
}

fn tests<'t>(facts: &Facts<'t>) -> Vec<Test<'t>> {
    let trace = facts.trace();
    let new = |id: Option<TestId>, first, name: Option<&'t str>| Test {
        id,
        first,
        name: name.map(Id::Text).or(id.map(|id| trace.tests().label(id))),
        ..Test::default()
    };
    // The first event of each test that has no row yet.
    let mut unlisted = FxHashMap::default();
    for (scope, seen) in trace.seen().filter(|(scope, _)| scope.test.is_some()) {
        let first = unlisted.entry(scope.test).or_insert(seen.first);
        *first = seen.first.min(*first);
    }
    let (mut rows, mut open) = (Vec::new(), FxHashMap::default());
    for event in trace.events_of(&[Kind::TestBegin, Kind::TestEnd]) {
        let (key, first) = ((event.source(), event.test()), unlisted.remove(&event.test()));
        match event.body() {
            Body::TestBegin(begin) => rows.extend(open.insert(key, new(event.test(), event.id(), begin.name))),
            Body::TestEnd(end) => {
                let mut test =
                    open.remove(&key).unwrap_or_else(|| new(event.test(), first.unwrap_or(event.id()), end.name));
                // The verdict in a log knows more than the banner and the timestamps before it.
                if trace.source(event.source()).is_imported() {
                    test.name = end.name.map(Id::Text).or(test.name);
                    test.reported_ns = event.field("duration_ms").map(|ms: u64| ms.saturating_mul(1_000_000));
                }
                rows.push(Test { verdict: end.verdict, reason: end.why, end: Some(event.id()), ..test });
            }
            _ => {}
        }
    }
    rows.extend(open.into_values().chain(unlisted.into_iter().map(|(id, first)| new(id, first, None))));
    // A panic or a time limit also fails a test that records no verdict.
    rows.sort_by_key(|test| (test.id, test.first));
    for failure in facts.failures() {
        let id = trace.event(failure.event).test();
        let begun = rows.partition_point(|test| (test.id, test.first) <= (id, failure.event));
        if let Some(test) =
            rows[..begun].last_mut().filter(|test| test.id == id && test.verdict.is_none_or(|it| it == "fail"))
        {
            (test.verdict, test.reason) = (Some("fail"), Some(failure.message));
        }
    }
    rows.sort_by_key(|test| test.first);
    rows
}

table! {
    /// One row per finding of `peerscope check`. `event` is the witness at the responsible source line. An empty table does not rule out
    /// coverage gaps; `check` reports those.
    FINDINGS = "findings", |input, trace| for (group, finding) in findings(input),
        head trace.event(EventId(finding.responsible().map_or(0, |witness| witness.event)));
    /// The finding's id, such as `double-vote/1`
    finding: Text = &*finding.id,
    /// The detector's name
    detector: Text = finding.detector,
    /// `error`, `warning` or `info`
    severity: Text = finding.severity.name(),
    /// `happened`, `predicted` or `suspected`
    class: Text = finding.class.name(),
    /// What went wrong, in one sentence
    title: Text = &*finding.title,
    /// How often it occurred
    count: Int = group.count,
    /// Whether no other finding caused it
    root_cause: Bool = group.causes.is_empty(),
    /// The numbers of the events that prove it, as an array
    witnesses: Json = Json(finding.witnesses.iter().map(|witness| witness.event).collect::<Vec<_>>()),
    /// What to change
    fix: Text = &*finding.fix,
}

fn findings(input: &Input<'_, '_>) -> impl Iterator<Item = (Group, FindingNote)> {
    let report =
        report::check_facts(input.facts, input.settings.map_or(&Options::default(), |settings| &settings.options));
    report.groups().into_iter().map(move |group| {
        let finding = report.findings[group.shown].clone();
        (group, finding)
    })
}
