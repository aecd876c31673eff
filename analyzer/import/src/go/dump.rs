//! Imports Go's goroutine dumps, as printed after SIGQUIT, a test timeout, a fatal error or a panic, or by
//! `runtime.Stack`. It also imports goroutine profiles with `debug=1`.
//!
//! Each goroutine, or each group of identical stacks in a profile, becomes one `log` event. Blocked goroutines do not
//! become wait events, because a dump lacks the history that the detectors would need to judge them.

use std::collections::HashSet;

use serde_json::json;

use super::profile;
use super::stack::{self, Code, Frame};
use crate::output::Output;
use crate::text::trim;

/// The topic of the `log` event that describes one goroutine of a dump.
pub const GOROUTINE_TOPIC: &str = "goroutine";

/// The limit on frames per goroutine. Go prints at most 100.
const MAX_FRAMES: usize = 200;
/// How many lines may separate a cause from its first goroutine.
const MAX_PREAMBLE: u64 = 200;
pub(super) const QUIT: &str = "SIGQUIT: quit";
const TIMEOUT: &str = "panic: test timed out";
/// The first line of a panic whose message starts with a line break.
const UNSTATED: &str = "panic:";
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

/// Innermost functions that show why a goroutine of a profile does not run, if it is not blocked by another one.
const PAUSES: &[(&str, &str)] =
    &[("time.Sleep", "sleep"), ("poll.runtime_pollWait", "IO wait"), ("runtime.selectgo", "select")];
/// A profile prints no states, and omits the runtime's frames that would show a channel operation.
const UNKNOWN: &str = "channel or running";
const LEAKED: &str = "leaked";

struct Goroutine {
    /// In a profile, the line of the group.
    id: u64,
    state: String,
    minutes: Option<u64>,
    /// How many goroutines of a profile have this stack.
    count: Option<u64>,
    frames: Vec<Frame>,
}

impl Goroutine {
    /// Parses `goroutine 7 gp=0x1 m=nil [chan receive, 9 minutes] {peer: 1}:`. Go 1.26 prints the labels inside the brackets.
    fn parse(line: &str) -> Option<Goroutine> {
        let (id, rest) = trim(line).strip_prefix("goroutine ")?.strip_suffix(':')?.split_once(" [")?;
        let status = match rest.split_once("] {").filter(|_| rest.ends_with('}')) {
            Some((status, _)) => status,
            None => rest.strip_suffix(']')?,
        };
        let mut parts = status.split(" labels:").next()?.split(", ");
        Some(Goroutine {
            id: id.split(' ').next()?.parse().ok()?,
            state: parts.next()?.replace(" (scan)", ""),
            minutes: parts.find_map(|part| part.strip_suffix(" minutes")?.parse().ok()),
            count: None,
            frames: Vec::new(),
        })
    }

    /// Sets the state of a profile's group, as far as its innermost frame shows it.
    fn infer_state(&mut self) {
        let innermost = self.frames.iter().map(Frame::name).find(|name| *name != "runtime.gopark").unwrap_or_default();
        let is_parked = ["sync.runtime_Semacquire", "sync.runtime_notifyListWait", "runtime.chan"]
            .iter()
            .any(|start| innermost.starts_with(start));
        if let Some((_, state)) = PAUSES.iter().find(|(function, _)| *function == innermost) {
            self.state = (*state).into();
        } else if is_parked {
            self.state = "semacquire".into();
        }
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

pub(crate) fn is_header(line: &str) -> bool {
    Goroutine::parse(line).is_some() || profile::header(line).is_some()
}

#[derive(Default)]
struct Dump {
    /// Its first line, which identifies it.
    line: u64,
    cause: Option<String>,
    test: Option<String>,
    seen: HashSet<u64>,
    profile: Option<profile::Header>,
    /// How many goroutines the groups of the profile have had so far.
    counted: u64,
}

#[derive(Default)]
pub(crate) struct Dumps {
    dump: Dump,
    /// The current goroutine and its first line.
    goroutine: Option<(Goroutine, u64)>,
    call: String,
    /// A dump has been reported as the failure of the test or the run.
    pub(crate) has_failed: bool,
}

impl Dumps {
    pub(super) fn is_open(&self) -> bool {
        self.goroutine.is_some() || self.dump.cause.is_some() || self.dump.profile.is_some()
    }

    pub(super) fn line(&mut self, raw: &str, test: Option<&str>, out: &mut Output) -> bool {
        let (line, number) = (trim(raw), out.line());
        let new = |cause| Dump { line: number, cause, test: test.map(str::to_owned), ..Dump::default() };
        // A terminal echoes Ctrl-\ in front of the signal.
        let cause = if line.ends_with(QUIT) { QUIT } else { line };
        if self.profile_line(line, out) {
            return true;
        }
        if let Some(header) = profile::header(line) {
            self.finish(out);
            self.dump = Dump { profile: Some(header), ..new(None) };
        } else if let Some(goroutine) = Goroutine::parse(line) {
            self.end_goroutine(out);
            let is_stale =
                self.dump.seen.is_empty() && (self.dump.cause.is_none() || number - self.dump.line > MAX_PREAMBLE);
            if is_stale || self.dump.profile.is_some() || self.dump.seen.contains(&goroutine.id) {
                self.finish(out);
                self.dump = new(None);
            }
            if self.dump.cause.is_some() {
                out.exit = Some(2);
            }
            self.goroutine = Some((goroutine, number));
        } else if cause == UNSTATED
            || ["panic: ", "fatal error: ", "SIGQUIT: ", "SIGABRT: ", "SIGSEGV: "]
                .iter()
                .any(|it| cause.starts_with(it))
        {
            self.finish(out);
            self.dump = new(Some(shorten(cause)));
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
            if let Some(cause) = self.dump.cause.as_mut().filter(|cause| *cause == UNSTATED && !line.is_empty()) {
                *cause = shorten(&format!("panic: {line}"));
            }
            // A timeout lists the running tests as `TestName (10m0s)`.
            if self.dump.cause.is_some() && self.dump.test.is_none() && line.starts_with("Test") && line.ends_with("s)")
            {
                self.dump.test = line.split(' ').next().map(str::to_owned);
            }
            return false;
        }
        true
    }

    /// Returns whether the line is a part of the current profile.
    fn profile_line(&mut self, line: &str, out: &mut Output) -> bool {
        let Some(header) = self.dump.profile else { return false };
        if let Some(count) = profile::group(line) {
            self.end_goroutine(out);
            self.dump.counted = self.dump.counted.saturating_add(count);
            let state = if header.has_only_leaks { LEAKED } else { UNKNOWN }.into();
            let group = Goroutine { id: out.line(), state, minutes: None, count: Some(count), frames: Vec::new() };
            self.goroutine = Some((group, out.line()));
            return true;
        }
        let Some((group, _)) = self.goroutine.as_mut().filter(|_| line.starts_with('#')) else { return false };
        if group.frames.len() < MAX_FRAMES {
            group.frames.extend(profile::frame(line));
        }
        true
    }

    fn end_goroutine(&mut self, out: &mut Output) {
        // Number 0 is the scheduler stack of each thread.
        let Some((mut goroutine, line)) = self.goroutine.take().filter(|(it, _)| it.id != 0) else { return };
        if goroutine.count.is_some() {
            goroutine.infer_state();
        }
        let Dump { line: dump, cause, test, seen, .. } = &mut self.dump;
        let frame = goroutine.frames.iter().min_by_key(|frame| frame.code());
        let (function, src) = (frame.map_or("?", Frame::name), frame.map(|frame| &frame.src));
        let (id, (state, object)) = (goroutine.id, goroutine.wait());
        let code = match frame.map(Frame::code) {
            Some(Code::User) | None => "user",
            Some(Code::Library) => "library",
            Some(Code::Standard) => "standard",
        };
        let blocked = ["chan ", "select", "sync.", "semacquire", LEAKED].iter().any(|start| state.starts_with(start));
        let (task, subject) = match goroutine.count {
            None => (format!("g{id}@{dump}"), format!("goroutine {id}")),
            Some(1) => (format!("stack{id}@{dump}"), "1 goroutine".to_owned()),
            Some(count) => (format!("stack{id}@{dump}"), format!("{count} goroutines")),
        };
        out.event(json!({"kind": "task.begin", "test": test, "task": task, "name": function, "line": line}));
        out.event(json!({
            "kind": "log", "topic": GOROUTINE_TOPIC, "test": test, "task": task, "src": src, "line": line,
            "msg": format!("{subject} [{state}] in {function}"), "dump": dump, "cause": cause, "state": state,
            "object": object, "function": function, "code": code, "blocked": blocked, "minutes": goroutine.minutes,
            "count": goroutine.count,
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
        let Dump { line, cause, test, seen, profile, counted } = std::mem::take(&mut self.dump);
        if let Some(total) = profile.map(|header| header.total).filter(|total| *total != counted) {
            out.gap(format!("line {line}: the profile has {total} goroutines, but its stacks account for {counted}"));
        }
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

fn shorten(cause: &str) -> String {
    cause.split(" [recovered").next().unwrap_or(cause).chars().take(300).collect()
}

/// Whether one goroutine caused the dump.
fn is_panic(cause: &str) -> bool {
    !cause.starts_with(TIMEOUT) && !cause.starts_with("SIG") && !cause.ends_with("deadlock!")
}
