//! Sends requests and events to the scheduler that the `peerscope` command links into a test. It has the machines, links
//! and disks; `analyzer/run/rust/scheduler/machines/requests.rs` is the other side.
//!
//! The events bypass the recorder, because the scheduler records tokio's tasks only while that is off.

use std::cell::LazyCell;
use std::io::Write;
use std::thread;

use crate::scenario::steps::Step;

type Serve = unsafe extern "C" fn(&[[usize; 2]; 2], &[u64; 3]) -> u64;

const NOT_SIMULATED: u64 = u64::MAX;
const SEPARATOR: u8 = 0xff;

#[derive(Clone, Copy)]
pub(super) enum Value<'v> {
    Text(&'v str),
    /// That of a panic.
    Message(&'v str),
    Number(u64),
    Nodes(&'v [usize]),
    Bool(bool),
    /// A text or null.
    Optional(Option<&'v str>),
    /// Words without spaces, or nulls.
    Optionals([Option<&'v str>; 2]),
}

/// A node from one start to the next crash.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct Machine(pub(super) u64);

impl Machine {
    /// That of the test and its clients.
    pub(super) const TEST: Machine = Machine(0);

    pub(super) fn own() -> Machine {
        Machine(request("machine", []))
    }

    pub(super) fn is_up(self) -> bool {
        request("state", [self.0]) == 0
    }

    /// Whether it has been killed, and still has its descriptors.
    pub(super) fn is_stopping(self) -> bool {
        request("state", [self.0]) == 1
    }

    pub(super) fn is_paused(self) -> bool {
        request("is-paused", [self.0]) == 1
    }

    /// Whether one of its calls on its disk has been failed or shortened.
    pub(super) fn has_disk_error(self) -> bool {
        request("has-disk-error", [self.0]) == 1
    }

    pub(super) fn spawn(self, name: &str, body: impl FnOnce() + Send + 'static) {
        /// As for the main thread of a process.
        const STACK_BYTES: usize = 8 << 20;
        request("spawn-on", [self.0]);
        let builder = thread::Builder::new().name(name.into());
        let builder = if name == "start" { builder.stack_size(STACK_BYTES) } else { builder };
        builder.spawn(body).expect("cannot start a thread");
    }

    pub(super) fn emit(self, kind: &str, fields: &[(&str, Value<'_>)]) {
        request_with("event", &encode(kind, fields), [self.0]);
    }

    /// The same, with the user's line that the calling thread is at.
    pub(super) fn emit_here(self, kind: &str, fields: &[(&str, Value<'_>)]) {
        request_with("event", &encode(kind, fields), [self.0, 1]);
    }
}

/// Records that a step has an effect.
pub(super) fn record_step(step: &Step, text: &str) {
    record_step_with(step, text, &[]);
}

/// The same for a step whose commands go `to` a node.
pub(super) fn record_commands(step: &Step, to: &str) {
    record_step_with(step, &step.describe_commands(to), &[("commands_to", Value::Text(to))]);
}

fn record_step_with(step: &Step, text: &str, more: &[(&str, Value<'_>)]) {
    let numbers =
        [("who", step.who as u64), ("amount", step.amount), ("for", step.wait.as_nanos() as u64), ("rule", step.rule)];
    let texts = [("name", Value::Text(text)), ("action", Value::Text(step.action))];
    Machine::TEST
        .emit("test.phase", &[&texts[..], &numbers.map(|(name, it)| (name, Value::Number(it))), more].concat());
}

/// Adds a line to the story that is no step of the plan.
pub(super) fn record_phase(text: &str) {
    Machine::TEST.emit("test.phase", &[("name", Value::Text(text))]);
}

pub(super) fn record_fault(what: &str, nodes: &[usize]) {
    Machine::TEST.emit("fault", &[("what", Value::Text(what)), ("peers", Value::Nodes(nodes))]);
}

pub(super) fn is_simulated() -> bool {
    request("machine", []) != NOT_SIMULATED
}

pub(super) fn request<const N: usize>(name: &str, numbers: [u64; N]) -> u64 {
    request_with(name, &[], numbers)
}

pub(super) fn request_with<const N: usize>(name: &str, text: &[u8], numbers: [u64; N]) -> u64 {
    // Reading a shared cell would be a step of the schedule.
    thread_local!(static SERVE: LazyCell<Option<Serve>> = const { LazyCell::new(find) });
    let texts = [[name.as_ptr() as usize, name.len()], [text.as_ptr() as usize, text.len()]];
    let mut padded = [0; 3];
    padded[..N].copy_from_slice(&numbers);
    // SAFETY: both texts are valid for their lengths.
    SERVE.with(|serve| **serve).map_or(NOT_SIMULATED, |serve| unsafe { serve(&texts, &padded) })
}

#[cfg(all(target_os = "linux", target_env = "gnu", not(miri)))]
fn find() -> Option<Serve> {
    // SAFETY: the name is a C string, and the scheduler's function of that name has this type. Null becomes `None`.
    unsafe { std::mem::transmute(libc::dlsym(libc::RTLD_DEFAULT, c"peerscope_scheduler_nodes".as_ptr())) }
}

#[cfg(not(all(target_os = "linux", target_env = "gnu", not(miri))))]
fn find() -> Option<Serve> {
    None
}

fn encode(kind: &str, fields: &[(&str, Value<'_>)]) -> Vec<u8> {
    let mut bytes = Vec::from(kind);
    for (name, value) in fields {
        bytes.push(SEPARATOR);
        bytes.extend_from_slice(name.as_bytes());
        bytes.push(SEPARATOR);
        // Writing to a vector cannot fail.
        let _ = match value {
            // The scheduler marks a line of source with zeros.
            Value::Text(text) | Value::Optional(Some(text)) => write!(bytes, "t{}", text.replace('\0', "\\0")),
            Value::Optional(None) => write!(bytes, "o"),
            Value::Optionals(words) => write!(bytes, "w{}", words.map(Option::unwrap_or_default).join(" ")),
            Value::Bool(truth) => write!(bytes, "b{truth}"),
            Value::Message(text) => write!(bytes, "m{text}"),
            // The position of a step differs in a replay, and that must not change the size of its event.
            Value::Number(number) => write!(bytes, "n{number:06}"),
            Value::Nodes(nodes) => write!(bytes, "l{}", Vec::from_iter(nodes.iter().map(usize::to_string)).join(" ")),
        };
    }
    bytes
}
