//! Goroutine dumps, as printed after SIGQUIT, a test timeout, a fatal error or a panic, or by `runtime.Stack`.
//!
//! Each goroutine becomes one `log` event. Wait events would make detectors reason from a history that is missing.

use std::collections::HashSet;

use serde_json::json;

use super::stack::{self, Code, Frame};
use crate::output::Output;

/// The topic of the `log` event that describes one goroutine of a dump.
pub const GOROUTINE_TOPIC: &str = "goroutine";

/// Go prints at most 100.
const MAX_FRAMES: usize = 200;
/// How many lines may separate a cause from its first goroutine.
const MAX_PREAMBLE: u64 = 200;
const TIMEOUT: &str = "panic: test timed out";
const GAP: &str = "a goroutine dump shows neither lock holders nor earlier events; `peerscope stuck` summarizes it";

/// Functions whose first argument is the object waited for, with the state that older Go versions call `semacquire`.
const WAITS: &[(&str, &str)] = &[
    ("sync.(*RWMutex).Lock", "sync.RWMutex.Lock"),
    ("sync.(*RWMutex).RLock", "sync.RWMutex.RLock"),
    ("sync.(*Mutex).lockSlow", "sync.Mutex.Lock"),
    ("sync.(*Mutex).Lock", "sync.Mutex.Lock"),
    ("sync.(*WaitGroup).Wait", "sync.WaitGroup.Wait"),
    ("sync.runtime_notifyListWait", "sync.Cond.Wait"),
    ("runtime.chansend", "chan send"),
    ("runtime.chanrecv", "chan receive"),
    ("runtime.semacquire1", "semacquire"),
];

struct Goroutine {
    id: u64,
    state: String,
    minutes: Option<u64>,
    frames: Vec<Frame>,
}

impl Goroutine {
    /// Parses `goroutine 7 gp=0x1 m=nil [chan receive, 9 minutes]:`.
    fn parse(line: &str) -> Option<Goroutine> {
        let (id, status) = line.trim().strip_prefix("goroutine ")?.strip_suffix("]:")?.split_once(" [")?;
        let mut parts = status.split(" labels:").next()?.split(", ");
        Some(Goroutine {
            id: id.split(' ').next()?.parse().ok()?,
            state: parts.next()?.replace(" (scan)", ""),
            minutes: parts.find_map(|part| part.strip_suffix(" minutes")?.parse().ok()),
            frames: Vec::new(),
        })
    }

    /// The state, and the address waited for. Go marks arguments that may be wrong with `?`.
    fn wait(&self) -> (&str, Option<&str>) {
        let inner = self.frames.iter().take_while(|frame| frame.code() == Code::Standard).count();
        let mut calls = WAITS.iter().filter_map(|(function, state)| {
            Some((*state, &self.frames[..inner].iter().find(|frame| frame.name() == *function)?.first_argument[..]))
        });
        let state = calls.clone().next().filter(|_| self.state == "semacquire").map_or(&self.state[..], |call| call.0);
        (state, calls.find(|(_, address)| address.starts_with("0x") && !address.ends_with('?')).map(|call| call.1))
    }
}

pub(super) fn is_header(line: &str) -> bool {
    Goroutine::parse(line).is_some()
}

#[derive(Default)]
struct Dump {
    /// Its first line, which identifies it.
    line: u64,
    cause: Option<String>,
    test: Option<String>,
    seen: HashSet<u64>,
}

#[derive(Default)]
pub(super) struct Dumps {
    dump: Dump,
    /// The current goroutine and its first line.
    goroutine: Option<(Goroutine, u64)>,
    call: String,
    /// A dump has been reported as the failure of the test or the run.
    pub(super) has_failed: bool,
}

impl Dumps {
    pub(super) fn line(&mut self, raw: &str, test: Option<&str>, out: &mut Output) -> bool {
        let (line, number) = (raw.trim(), out.line());
        let new = |cause| Dump { line: number, cause, test: test.map(str::to_owned), seen: HashSet::new() };
        // A terminal echoes Ctrl-\ in front of the signal.
        let cause = if line.ends_with("SIGQUIT: quit") { "SIGQUIT: quit" } else { line };
        if let Some(goroutine) = Goroutine::parse(line) {
            self.end_goroutine(out);
            let is_stale =
                self.dump.seen.is_empty() && (self.dump.cause.is_none() || number - self.dump.line > MAX_PREAMBLE);
            if is_stale || self.dump.seen.contains(&goroutine.id) {
                self.finish(out);
                self.dump = new(None);
            }
            if self.dump.cause.is_some() {
                out.exit = Some(2);
            }
            self.goroutine = Some((goroutine, number));
        } else if ["panic: ", "fatal error: ", "SIGQUIT: ", "SIGABRT: ", "SIGSEGV: "]
            .iter()
            .any(|start| cause.starts_with(start))
        {
            self.finish(out);
            self.dump = new(Some(cause.split(" [recovered").next().unwrap_or(cause).chars().take(300).collect()));
            return false;
        } else if let Some((goroutine, _)) = &mut self.goroutine {
            if let Some(src) = stack::location(line) {
                if goroutine.frames.len() < MAX_FRAMES && !self.call.is_empty() {
                    goroutine.frames.push(Frame::new(&self.call, src));
                }
                self.call.clear();
            } else if stack::is_call(line) {
                line.clone_into(&mut self.call);
            } else {
                if ["FAIL", "exit status", "=== ", "--- "].iter().any(|start| line.starts_with(start)) {
                    self.finish(out);
                }
                return line.is_empty();
            }
        } else {
            // A timeout lists the running tests as `TestName (10m0s)`.
            if self.dump.cause.is_some() && self.dump.test.is_none() && line.starts_with("Test") && line.ends_with("s)")
            {
                self.dump.test = line.split(' ').next().map(str::to_owned);
            }
            return false;
        }
        true
    }

    fn end_goroutine(&mut self, out: &mut Output) {
        // Number 0 is the scheduler stack of each thread.
        let Some((goroutine, line)) = self.goroutine.take().filter(|(goroutine, _)| goroutine.id != 0) else { return };
        let Dump { line: dump, cause, test, seen } = &mut self.dump;
        let frame = goroutine.frames.iter().min_by_key(|frame| frame.code());
        let (function, src) = (frame.map_or("?", Frame::name), frame.map(|frame| &frame.src));
        let (id, (state, object)) = (goroutine.id, goroutine.wait());
        let code = match frame.map(Frame::code) {
            Some(Code::User) | None => "user",
            Some(Code::Library) => "library",
            Some(Code::Standard) => "standard",
        };
        let blocked = ["chan ", "select", "sync.", "semacquire"].iter().any(|start| state.starts_with(start));
        let task = format!("g{id}@{dump}");
        out.event(json!({"kind": "task.begin", "test": test, "task": task, "name": function, "line": line}));
        out.event(json!({
            "kind": "log", "topic": GOROUTINE_TOPIC, "test": test, "task": task, "src": src, "line": line,
            "msg": format!("goroutine {id} [{state}] in {function}"), "dump": dump, "cause": cause, "state": state,
            "object": object, "function": function, "code": code, "blocked": blocked, "minutes": goroutine.minutes,
        }));
        // The goroutine that panicked is printed first.
        if let Some(cause) = cause.as_deref().filter(|cause| seen.is_empty() && is_panic(cause)) {
            let how = format!("panic: {}", cause.trim_start_matches("panic: "));
            out.event(json!({"kind": "task.end", "test": test, "task": task, "src": src, "line": line, "how": how}));
        }
        seen.insert(id);
    }

    pub(super) fn finish(&mut self, out: &mut Output) {
        self.end_goroutine(out);
        let Dump { line, cause, test, seen } = std::mem::take(&mut self.dump);
        if !seen.is_empty() {
            out.event(json!({"kind": "log", "topic": "coverage", "level": "warn", "test": test, "msg": GAP}));
        }
        // Without goroutines, other causes may be ordinary output.
        let Some(cause) = cause.filter(|cause| !seen.is_empty() || cause.starts_with(TIMEOUT)) else { return };
        self.has_failed = true;
        if !is_panic(&cause) {
            let why = cause.trim_start_matches("panic: ");
            out.event(
                json!({"kind": "test.end", "test": test, "name": test, "verdict": "fail", "why": why, "line": line}),
            );
        }
    }
}

/// Whether one goroutine caused the dump.
fn is_panic(cause: &str) -> bool {
    !cause.starts_with(TIMEOUT) && !cause.starts_with("SIG") && !cause.ends_with("deadlock!")
}
