//! Lists the calls of clients, each with its retries.
//!
//! A call is declared by `op.call` and `op.return`. Outside of those, equal requests that a client sends in a row are one call.

use peerscope_format::vocabulary::Kind;
use peerscope_trace::model::{Event, EventId, TaskId};
use rustc_hash::{FxHashMap, FxHashSet};

use super::attempt::{Attempt, contents, logged_method, shorten};
use crate::describe::constants::message_fields;
use crate::facts::Facts;
use crate::facts::service::Step;

/// One call of a client.
#[derive(Clone)]
pub(super) struct Operation<'t> {
    /// Such as `Get`.
    pub(super) kind: String,
    /// Such as `Get("x")`.
    pub(super) name: String,
    pub(super) call: Event<'t>,
    pub(super) end: Option<Event<'t>>,
    pub(super) attempts: Vec<Attempt>,
    pub(super) is_declared: bool,
}

impl<'t> Operation<'t> {
    fn declared(call: Event<'t>, op: &str) -> Self {
        let mut letters = op.chars();
        let kind = String::from_iter(letters.next().map(|first| first.to_ascii_uppercase()).into_iter().chain(letters));
        let arguments = Vec::from_iter(key_of(call).into_iter().chain(call.field("args")));
        let name = name_of(&kind, &arguments);
        Operation { kind, name, call, end: None, attempts: Vec::new(), is_declared: true }
    }

    pub(super) fn has_succeeded(&self) -> bool {
        self.end.is_some_and(|end| matches!(end.field("outcome"), None | Some("ok")))
    }

    pub(super) fn last_answered(&self) -> Option<&Attempt> {
        self.attempts.iter().filter(|attempt| attempt.is_answered).max_by_key(|attempt| attempt.returned)
    }

    /// Drops the requests that only prepare it, such as those for the configuration of a sharded service.
    fn keep_own_attempts(&mut self) {
        let (trace, Some(key)) = (self.call.trace(), key_of(self.call)) else { return };
        let has_key = |attempt: &Attempt| {
            let fields = message_fields(trace.event(attempt.send));
            fields.iter().any(|(name, value)| name.eq_ignore_ascii_case("key") && value == key)
        };
        if self.attempts.iter().any(has_key) {
            self.attempts.retain(has_key);
        }
    }
}

/// Such as `Put("x", "1")`.
pub(super) fn name_of(kind: &str, arguments: &[&str]) -> String {
    let quoted = Vec::from_iter(arguments.iter().map(|argument| format!("\"{}\"", shorten(argument))));
    if quoted.is_empty() { kind.to_owned() } else { format!("{kind}({})", quoted.join(", ")) }
}

/// The Go runtime adds a suffix to the keys of a test with several networks.
fn key_of(call: Event<'_>) -> Option<&str> {
    call.field::<&str>("key")?.split(" (network ").next()
}

enum Mark<'t> {
    Call(&'t str),
    Return,
    Send(Attempt),
}

/// The calls that began before `end` in its test, in that order.
pub(super) fn before<'t>(facts: &Facts<'t>, end: Event<'t>) -> Vec<Operation<'t>> {
    let trace = facts.trace();
    let mut marks = marks(facts, end.id());
    marks.retain(|(id, _)| *id <= end.id() && (trace.tests().len() < 2 || trace.event(*id).test() == end.test()));
    marks.sort_by_key(|(id, _)| *id);
    let (mut all, mut latest) = (Vec::<Operation<'t>>::new(), FxHashMap::<Option<TaskId>, usize>::default());
    // One task can drive several clients.
    let mut open = FxHashMap::default();
    for (id, mark) in marks {
        let event = trace.event(id);
        let client = event.record().field("client").map(|client| client.to_string()).ok_or(event.task());
        match mark {
            Mark::Call(op) => {
                latest.insert(event.task(), all.len());
                open.insert(client, all.len());
                all.push(Operation::declared(event, op));
            }
            Mark::Return => open.remove(&client).into_iter().for_each(|position| all[position].end = Some(event)),
            Mark::Send(attempt) => {
                let parent = event.task().and_then(|task| trace.event(trace.lifetime(task).spawn?).task());
                let mut around = [event.task(), parent].into_iter().filter_map(|task| latest.get(&task).copied());
                if let Some(position) = around.find(|it| all[*it].is_declared && all[*it].end.is_none()) {
                    all[position].attempts.push(attempt);
                    continue;
                }
                let kind = attempt.method(facts).to_owned();
                let name = format!("{kind}({})", contents(event));
                let position = latest.get(&event.task()).copied().filter(|it| all[*it].name == name);
                let position = position.unwrap_or_else(|| {
                    all.push(Operation {
                        kind,
                        name,
                        call: event,
                        end: None,
                        attempts: Vec::new(),
                        is_declared: false,
                    });
                    all.len() - 1
                });
                latest.insert(event.task(), position);
                all[position].end = attempt.returned.map(|returned| trace.event(returned));
                all[position].attempts.push(attempt);
            }
        }
    }
    all.iter_mut().for_each(Operation::keep_own_attempts);
    all
}

fn marks<'t>(facts: &Facts<'t>, end: EventId) -> Vec<(EventId, Mark<'t>)> {
    let (trace, mut marks) = (facts.trace(), Vec::new());
    let mut servers = FxHashSet::from_iter(facts.rpcs().all().filter_map(|rpc| rpc.callee));
    servers.extend(facts.roles().all().iter().map(|role| role.peer));
    let is_of_client = |event: Event<'_>| event.peer().is_none_or(|peer| !servers.contains(&peer));
    let attempts = facts.rpcs().all().filter(|rpc| !rpc.ambiguous).filter_map(|rpc| Attempt::of(&rpc, end));
    marks.extend(attempts.filter(|it| is_of_client(trace.event(it.send))).map(|it| (it.send, Mark::Send(it))));
    for event in trace.events_of(&[Kind::OpCall, Kind::OpReturn, Kind::Log]).filter(|event| is_of_client(*event)) {
        let mark = match (event.kind(), Step::of(event)) {
            (Some(Kind::OpCall), _) => Some(Mark::Call(event.field("op").unwrap_or("call"))),
            (Some(Kind::OpReturn), _) => Some(Mark::Return),
            (_, Some(step)) if step.name == "call" => step.get("op").map(Mark::Call),
            (_, Some(step)) if step.name == "return" => Some(Mark::Return),
            _ => logged(event).map(Mark::Send),
        };
        marks.extend(mark.map(|mark| (event.id(), mark)));
    }
    marks
}

/// The `net/rpc` call in real time that begins with the log message `send`. Its handler is unknown.
fn logged(send: Event<'_>) -> Option<Attempt> {
    let (trace, method) = (send.trace(), logged_method(send)?);
    let says = |event: Event<'_>, start: &str| event.field::<&str>("msg").is_some_and(|msg| msg.starts_with(start));
    let end = trace.next_in_line(send.id()).map(|id| trace.event(id)).filter(|it| logged_method(*it) == Some(method));
    says(send, "calls ").then(|| Attempt {
        send: send.id(),
        callee: None,
        recv: None,
        reply: None,
        returned: end.map(Event::id),
        is_answered: end.is_some_and(|end| says(end, "{method} returns")),
        entry: None,
    })
}
