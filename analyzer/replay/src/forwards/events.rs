//! Follows a value through the events of a trace: operations, messages, the writes of a service, and crashes.

use std::collections::BTreeMap;

use peerscope_detect::facts::Facts;
use peerscope_format::shape::Slot;
use peerscope_format::value::{FieldType, MapRef, ValueRef};
use peerscope_format::vocabulary::{Body, Kind, OpCall};
use peerscope_trace::model::{ClientId, Event, EventId, PeerId, RpcId};
use rustc_hash::{FxHashMap, FxHashSet};

use super::entries::Entries;
use super::{Action, History, Holding, Question, Sought, Step};
use crate::executions::Who;
use peerscope_report::plumbing::{Plumbing, is_recorder_field, is_search_field, is_synchronization};
use peerscope_report::report::log::describe;
use peerscope_report::words::{event_text, names, operations};

/// A peer that stops within this many nanoseconds before the end of its test is stopped by the test's cleanup.
const CLEANUP: u64 = 1_000_000;

/// Where an event has the sought value.
pub(super) struct Match {
    /// The name of the field, or its path.
    place: String,
    text: String,
}

fn show(sought: &Sought, value: ValueRef<'_>) -> String {
    match value {
        ValueRef::Text(text) => sought.quote(text),
        other => other.to_string(),
    }
}

/// Searches `value`, which is called `name`, and all its parts.
pub(super) fn find(sought: &Sought, name: &str, value: ValueRef<'_>) -> Option<Match> {
    let is_match = match value {
        ValueRef::U64(number) => sought.equals(number),
        ValueRef::I64(number) => sought.equals(number),
        ValueRef::Text(text) => sought.is_in(text),
        ValueRef::List(list) => {
            let found = list.iter().enumerate().find_map(|(index, item)| Some((index, find(sought, "", item)?)));
            return found.map(|(index, it)| Match { place: format!("{name}[{index}]{}", it.place), ..it });
        }
        ValueRef::Map(map) => {
            let found = map.iter().find_map(|(field, inner)| find(sought, field, inner));
            return found.map(|it| Match { place: format!("{name}.{}", it.place), ..it });
        }
        _ => false,
    };
    is_match.then(|| Match { place: name.into(), text: show(sought, value) })
}

/// Searches the fields that have the program's own data. The others are indexes, terms and IDs.
pub(super) fn find_in_event(sought: &Sought, event: Event<'_>) -> Option<Match> {
    let own = event.kind().map_or(&[][..], Kind::fields);
    event.record().fields().find_map(|(name, slot, value)| {
        let is_data = match slot {
            Slot::Own(index) => matches!(own.get(usize::from(index))?.ty, FieldType::Any | FieldType::Map),
            Slot::Extra if is_recorder_field(event, name) => false,
            Slot::Extra => !matches!(name, "via" | "constants" | "protocol" | "bytes") && !is_search_field(event, name),
            Slot::Common(_) => false,
        };
        if is_data { find(sought, name, value) } else { None }
    })
}

/// Whether a part of `value` was left out when it was recorded, so that it may have the sought value unseen.
fn is_shortened(value: ValueRef<'_>) -> bool {
    match value {
        ValueRef::Text(text) => text.contains('…') || text.contains("[... ") || text.starts_with('#'),
        ValueRef::Map(map) => map.iter().any(|(_, inner)| is_shortened(inner)),
        ValueRef::List(list) => list.iter().any(is_shortened),
        _ => false,
    }
}

/// Names the request, reply or message of `event`: `the request Put to peer 1`.
pub(super) fn message(facts: &Facts<'_>, event: Event<'_>) -> String {
    let trace = facts.trace();
    let Some(id) = names::rpc_of(event) else {
        let method =
            event.field("method").map_or_else(|| "a message".into(), |it| format!("the message {}", names::name(it)));
        let direction = if event.kind() == Some(Kind::MsgRecv) { "from" } else { "to" };
        return format!("{method} {direction} {}", names::named_peer(event, event.field(direction)));
    };
    let rpc = facts.rpcs().get(id);
    let (what, direction, other) = match event.kind() {
        Some(Kind::RpcRecv) => ("request", "from", rpc.caller),
        Some(Kind::RpcReply) => ("reply", "to", rpc.caller),
        Some(Kind::RpcReturn) if rpc.outcome.is_none_or(|it| it == "ok") => ("reply", "from", rpc.callee),
        _ => ("request", "to", rpc.callee),
    };
    let method = rpc.method.map_or_else(String::new, |method| format!("{} ", names::name(method)));
    let Some(other) = other else { return format!("the {method}{what}") };
    let cluster = trace.peers().scope(other).cluster.filter(|cluster| Some(*cluster) != event.cluster());
    let who = Who { cluster, peer: Some(other), ..Who::default() };
    format!("the {method}{what} {direction} {}", who.describe(trace))
}

/// An operation that a client has started.
struct Open {
    call: EventId,
    has_value: bool,
}

struct Scan<'a, 't> {
    facts: &'a Facts<'t>,
    sought: &'a Sought,
    plumbing: Plumbing,
    entries: Entries<'a, 't>,
    operations: FxHashMap<ClientId, Open>,
    /// The keys to which a client has written the value, each with the event at which that succeeded.
    written: FxHashMap<String, EventId>,
    requests: FxHashSet<RpcId>,
    /// The fields and variables whose last write has the value.
    places: BTreeMap<(Option<PeerId>, String), String>,
    steps: Vec<Step>,
}

/// `known` has the steps of the run's statements, if those were recorded.
pub(super) fn follow(facts: &Facts<'_>, question: Question<'_>, known: &[Step]) -> History {
    let Question { sought, until, .. } = question;
    let trace = facts.trace();
    let mut scan = Scan {
        facts,
        sought,
        plumbing: Plumbing::of(trace),
        entries: Entries::find(facts, sought, known),
        operations: FxHashMap::default(),
        written: FxHashMap::default(),
        requests: FxHashSet::default(),
        places: BTreeMap::new(),
        steps: Vec::new(),
    };
    let mut end = 0;
    for event in trace.events() {
        let ts = event.ts();
        // Of all that `Who::of` would look up, only the test decides.
        if ts <= until && question.covers(&Who { test: event.test(), ..Who::default() }) {
            end = end.max(ts);
            scan.event(event);
        }
    }
    let mut copies = scan.entries.copies();
    copies.extend(scan.places.into_iter().map(|((peer, place), text)| Holding { peer, place, text: Some(text) }));
    let gaps = scan.entries.gaps();
    History { steps: scan.steps, end, copies, gaps, ..History::default() }
}

impl Scan<'_, '_> {
    fn event(&mut self, event: Event<'_>) {
        self.entries.event(event, &mut self.steps);
        match event.kind() {
            Some(Kind::OpCall) => _ = self.call(event),
            Some(Kind::OpReturn) => _ = self.answer(event),
            Some(Kind::RpcSend | Kind::RpcRecv | Kind::RpcReply | Kind::RpcReturn) => self.message(event),
            Some(Kind::MsgSend | Kind::MsgRecv | Kind::MsgDrop) if !self.plumbing.hides(event) => self.message(event),
            Some(Kind::VarWrite) => {
                let variable =
                    names::variable_of(event).map(|it| names::thing("variable", &event.trace().tables().variables, it));
                self.write(event, variable.unwrap_or_else(|| "a variable".into()), event.field("value"));
            }
            Some(Kind::PeerStart) => self.forget(event),
            Some(Kind::Log) => self.log(event),
            Some(Kind::LogAppend | Kind::Apply | Kind::Fault) => {}
            _ if is_synchronization(event) => {}
            _ => {
                let is_of_failure =
                    event.field("why").is_some_and(|why: &str| !self.sought.is_number() && self.sought.is_in(why));
                if is_of_failure || find_in_event(self.sought, event).is_some() {
                    self.add(event, Action::Mentioned).detail = Some(event_text(self.facts, event.id()));
                }
            }
        }
    }

    fn add(&mut self, event: Event<'_>, action: Action) -> &mut Step {
        let index = self.steps.len();
        self.steps.push(Step::of(event, action));
        &mut self.steps[index]
    }

    fn add_operation(&mut self, event: Event<'_>, action: Action, call: &OpCall<'_>) -> &mut Step {
        let arguments = [call.key, call.args].into_iter().flatten().filter(|it| !matches!(it, ValueRef::Null));
        let arguments = Vec::from_iter(arguments.map(|argument| show(self.sought, argument)));
        let operation = format!("{}({})", call.op.unwrap_or("operation"), arguments.join(", "));
        let step = self.add(event, action);
        step.detail = Some(format!("{operation} of {}", operations::client(event)));
        step
    }

    fn call(&mut self, event: Event<'_>) -> Option<()> {
        let call = event.typed::<OpCall<'_>>()?;
        let has_value = call.args.is_some_and(|args| find(self.sought, "", args).is_some());
        self.operations.insert(names::client_of(event)?, Open { call: event.id(), has_value });
        if has_value {
            self.add_operation(event, Action::Requested, &call);
        } else if matches!(call.op, Some("put" | "write" | "delete")) && self.written.remove(&key_of(&call)).is_some() {
            self.add_operation(event, Action::Superseded, &call);
        }
        Some(())
    }

    fn answer(&mut self, event: Event<'_>) -> Option<()> {
        let Body::OpReturn(answer) = event.body() else { return None };
        let open = self.operations.remove(&names::client_of(event)?)?;
        let call = self.facts.trace().event(open.call).typed::<OpCall<'_>>()?;
        let outcome = answer.outcome.unwrap_or("ok");
        let result = answer.result.unwrap_or(ValueRef::Null);
        let is_read = matches!(call.op, Some("get" | "read")) && outcome == "ok";
        let follows_write = self.written.get(&key_of(&call)).is_some_and(|written| *written < open.call);
        if open.has_value {
            if outcome == "ok" && matches!(call.op, Some("put" | "append" | "write")) {
                self.written.entry(key_of(&call)).or_insert(event.id());
            }
            self.add_operation(event, Action::Completed, &call).text = Some(outcome.into());
        } else if find(self.sought, "", result).is_some() {
            self.add_operation(event, Action::Returned, &call).text = Some(show(self.sought, result));
        } else if is_read && follows_write && !is_shortened(result) && !result.to_string().contains(self.sought.text())
        {
            self.add_operation(event, Action::Missed, &call).text = Some(show(self.sought, result));
        }
        Some(())
    }

    fn message(&mut self, event: Event<'_>) {
        let rpc = names::rpc_of(event);
        let has_failed =
            event.kind() == Some(Kind::RpcReturn) && event.field("outcome").is_some_and(|it: &str| it != "ok");
        let (place, text) = match (find_in_event(self.sought, event), self.entries.carried_by(event)) {
            (Some(found), _) => (Some(found.place), Some(found.text)),
            (None, Some(entry)) => (Some(entry), None),
            _ if has_failed && rpc.is_some_and(|rpc| self.requests.contains(&rpc)) => (None, None),
            _ => return,
        };
        let action = match event.kind() {
            _ if has_failed => Action::Unanswered,
            Some(Kind::MsgDrop) => Action::Unanswered,
            Some(Kind::RpcSend | Kind::RpcReply | Kind::MsgSend) => Action::Sent,
            _ => Action::Received,
        };
        if event.kind() == Some(Kind::RpcSend) {
            self.requests.extend(rpc);
        }
        self.steps.push(Step { place, text, detail: Some(message(self.facts, event)), ..Step::of(event, action) });
    }

    fn log(&mut self, event: Event<'_>) {
        let args = event.field::<MapRef<'_>>("args");
        let argument = |name: &str| args.and_then(|args| args.get(name));
        match event.field("service") {
            Some("write") => {
                let field = argument("field").map_or_else(String::new, |field| field.to_string());
                let key = argument("key").map_or_else(String::new, |key| format!("[{}]", show(self.sought, key)));
                // An element that is pushed leaves the others in place.
                let is_push = matches!(argument("how"), Some(ValueRef::Text("push")));
                if !is_push || argument("value").is_some_and(|value| find(self.sought, "", value).is_some()) {
                    self.write(event, field + &key, argument("value"));
                }
            }
            Some("install" | "restore") => self.forget(event),
            Some(_) => {}
            None => {
                let has_value = event.field("msg").is_some_and(|text: &str| self.sought.is_in(text))
                    || find_in_event(self.sought, event).is_some();
                if has_value && (self.plumbing.is_own_line(event) || event.topic() == Some("rpc")) {
                    self.add(event, Action::Mentioned).detail =
                        Some(format!("logs {}", self.sought.quote(&describe(event))));
                }
            }
        }
    }

    fn write(&mut self, event: Event<'_>, place: String, value: Option<ValueRef<'_>>) {
        let old = self.places.remove(&(event.peer(), place.clone()));
        let has_value = value.is_some_and(|value| find(self.sought, "", value).is_some());
        if old.is_none() && !has_value {
            return;
        }
        let text = value.map(|value| show(self.sought, value));
        // An append can put a digit next to the value.
        let is_continued = |new: &str| old.as_deref().is_some_and(|old| new.starts_with(old.trim_matches('"')));
        let is_kept = old.is_some() && matches!(value, Some(ValueRef::Text(new)) if is_continued(new));
        let action = if is_kept || has_value {
            self.places.insert((event.peer(), place.clone()), text.clone().unwrap_or_default());
            if old.is_some() && old != text { Action::Changed } else { Action::Stored }
        } else if value.is_some_and(is_shortened) {
            return;
        } else {
            Action::Overwritten
        };
        self.steps.push(Step { place: Some(place), text, ..Step::of(event, action) });
    }

    /// The events do not show what a restart or a snapshot leaves in the fields of a peer.
    fn forget(&mut self, event: Event<'_>) {
        self.places.retain(|(peer, _), _| *peer != event.peer());
    }
}

fn key_of(call: &OpCall<'_>) -> String {
    call.key.map_or_else(String::new, |key| key.to_string())
}

/// Adds the stops, restarts and disk faults of each peer from its first step on, and notes the peers that are not running.
pub(super) fn add_crashes(facts: &Facts<'_>, history: &mut History, until: u64) {
    let trace = facts.trace();
    let mut first = FxHashMap::<PeerId, u64>::default();
    for step in history.steps.iter().filter(|step| step.action != Action::Mentioned) {
        if let Some(peer) = step.who.peer {
            first.entry(peer).and_modify(|ts| *ts = step.ts.min(*ts)).or_insert(step.ts);
        }
    }
    // If the events show the value only at a client, any peer may have had it.
    if first.is_empty()
        && let Some(start) = history.steps.iter().map(|step| step.ts).min()
    {
        first.extend(trace.peers().ids().map(|peer| (peer, start)));
    }
    let tests = FxHashSet::from_iter(history.steps.iter().map(|step| step.who.test));
    let ends = FxHashMap::from_iter(trace.events_of(&[Kind::TestEnd]).map(|event| (event.test(), event.ts())));
    let last = trace.events().next_back().map_or(0, Event::ts);
    let mut stopped = BTreeMap::new();
    for event in trace.events_of(&[Kind::PeerStart, Kind::PeerStop, Kind::Fault]).filter(|event| event.ts() <= until) {
        let Some(peer) = event.peer() else { continue };
        let is_cleanup = event.ts().saturating_add(CLEANUP) >= *ends.get(&event.test()).unwrap_or(&last);
        let (action, detail) = match event.body() {
            Body::PeerStop(stop) if !is_cleanup => {
                stopped.insert(peer, event.ts());
                (Action::Stopped, stop.how.map(str::to_owned))
            }
            Body::PeerStart(_) => {
                stopped.remove(&peer);
                (Action::Restarted, None)
            }
            Body::Fault(fault) if fault.what == Some("disk") => {
                (Action::DiskFault, fault.detail.map(|it| it.to_string()))
            }
            _ => continue,
        };
        if tests.contains(&event.test()) && first.get(&peer).is_some_and(|first| *first < event.ts()) {
            history.steps.push(Step { detail, ..Step::of(event, action) });
        }
    }
    history.stopped = stopped.into_iter().collect();
}
