//! Turns the records that a plan causes into events: its injections, its choices, and what it observes.

use peerscope_detect::recorded;
use peerscope_trace::text::duration;

use super::{Translator, some};
use crate::rust::cargo::protocol::{CHOICES, Choice, Draw, FAULTS, Kind, Origin, PLACES, POINTS, Record, access, hold};
use crate::rust::cargo::value::Value;

/// `Instant::now` and `SystemTime::now` jump to this function, and leave no frame of their own.
const INNER_READING: &str = "Timespec::now";

/// The fields `point` and `place` for the number of a point.
fn point_and_place(number: usize) -> (&'static str, Option<Value>) {
    let number = number & hold::POINT;
    let place = number.checked_sub(POINTS.len()).and_then(|index| PLACES.get(index));
    (POINTS.get(number).unwrap_or(&"sync"), place.map(|name| Value::from(*name)))
}

fn flag(detail: usize, bit: usize) -> Option<Value> {
    (detail & bit != 0).then(|| true.into())
}

impl Translator<'_> {
    pub(super) fn inject(&mut self) {
        let Record { kind, origin, values: [rule, nth, amount], .. } = self.record;
        let (rule, detail) = Record::split_rule(rule);
        let (point, place) = point_and_place(detail);
        let [is_async, with_test, has_one_thread, is_local] =
            [hold::TASK, hold::WITH_TEST, hold::ONE_THREAD, hold::LOCAL].map(|it| flag(detail, it));
        let (what, detail) = match kind {
            Kind::Delay => ("delay", format!("delayed by {}", duration::format(amount))),
            Kind::Pause => ("pause", format!("paused for {}", duration::format(amount))),
            Kind::Stall => ("stall", format!("all tasks paused for {}", duration::format(amount))),
            _ => ("preempt", "other tasks go first".into()),
        };
        let (point_key, amount_key) = if kind == Kind::Preempt { ("before", "rank") } else { ("point", "for") };
        let is_own = matches!(kind, Kind::Pause | Kind::Stall) && self.me().is_leader;
        self.me().preemption = self.events.len();
        self.threads.entry(self.record.thread).or_default().preemption = self.events.len();
        let call = self.callee(origin).filter(|call| point != "start" && call != INNER_READING).map(Value::from);
        self.emit(
            "fault",
            [
                ("what", some(what)),
                ("detail", some(detail)),
                (point_key, some(point)),
                (amount_key, some(amount)),
                ("rule", some(rule)),
                ("nth", some(nth)),
                ("call", call),
                ("place", place),
                ("own", is_own.then(|| true.into())),
                ("async", is_async),
                ("with_test", with_test),
                ("one_thread", has_one_thread),
                ("local", is_local),
            ],
        );
    }

    /// A fault of the network.
    pub(super) fn disturb(&mut self) {
        let [rule, nth, duration] = self.record.values;
        let (rule, fault) = Record::split_rule(rule);
        let detail = if duration == 0 {
            "a write is split".into()
        } else {
            format!("a write is {} late", duration::format(duration))
        };
        self.emit(
            "fault",
            [
                ("what", some("network")),
                ("detail", some(detail)),
                ("network", FAULTS.get(fault).map(|name| Value::from(*name))),
                ("point", some("request")),
                ("for", some(duration)),
                ("rule", some(rule)),
                ("nth", some(nth)),
            ],
        );
    }

    /// Adds to the preemption of an async task the write that went first, and the task's own operation that met it.
    pub(super) fn conflict(&mut self, write: Origin) {
        let words = |origin| Some(format!("`{}` at {}", self.callee(origin)?, self.symbols.src(origin)?));
        let Some((other, own)) = words(write).zip(words(self.record.origin)) else { return };
        let position = self.me().preemption;
        if let Some(event) = self.events.get_mut(position) {
            event.fields.extend([("overtaken_by", other.into()), ("overtaken", own.into())]);
        }
    }

    /// The test's line at this return address, unless that is the record's own line.
    fn caller(&self, address: u32) -> Option<Value> {
        let caller = self.symbols.test_src(address)?;
        (Some(&*caller) != self.symbols.src(self.record.origin)).then(|| Value::text(&caller))
    }

    /// Adds to a preemption the test's line that led to it.
    pub(super) fn add_caller(&mut self, address: u32) {
        let (caller, position) = (self.caller(address), self.me().preemption);
        if let Some(event) = self.events.get_mut(position) {
            event.fields.extend(caller.map(|caller| ("caller", caller)));
        }
    }

    /// Adds to a preemption the first write, or else read, that went before it.
    pub(super) fn overtake(&mut self, thread: u32, is_write: bool, caller: u32) {
        let (origin, position) = (self.record.origin, self.threads.get(&thread).map(|thread| thread.preemption));
        let Some(src) = self.symbols.src(origin) else { return };
        let what = self
            .callee(origin)
            .map_or_else(|| if is_write { "a write" } else { "a read" }.into(), |it| format!("`{it}`"));
        let caller = self.caller(caller);
        if let Some(event) = position.and_then(|position| self.events.get_mut(position)) {
            event.fields.retain(|(name, _)| !matches!(*name, "overtaken_by" | "overtaken_caller"));
            event.fields.push(("overtaken_by", format!("{what} at {src}").into()));
            event.fields.extend(caller.map(|caller| ("overtaken_caller", caller)));
        }
    }

    /// An operation that a watch rule reports.
    pub(super) fn access(&mut self) {
        let Record { origin, values: [object, details, callers], .. } = self.record;
        let outer = self.symbols.src(Origin { caller: (callers >> 32) as u32, ..origin });
        let in_test = self.symbols.test_src(callers as u32);
        let callers = Vec::from_iter(outer.into_iter().chain(in_test.as_deref()));
        let task = self.task();
        let call = if details & access::UNLOCKS != 0 { Some("unlock".into()) } else { self.callee(origin) };
        self.watch([
            ("by", some(task)),
            ("number", some(u64::from(details as u32 >> access::FLAG_BITS))),
            ("object", some(object)),
            ("call", call.map(Value::from)),
            ("callers", some(callers.join("\t"))),
            ("path", some(details >> 32)),
            ("reads", some(details & access::READS != 0)),
            ("failed", some(details & access::FAILED != 0)),
        ]);
    }

    /// Emits a note of a watch rule. It has no task, so that it ends no wait.
    pub(super) fn watch<const N: usize>(&mut self, fields: [(&'static str, Option<Value>); N]) {
        self.emit("log", fields);
        if let Some(event) = self.events.last_mut() {
            event.task = None;
            event.fields.extend([("level", "trace".into()), ("topic", "access".into())]);
        }
    }

    /// An arrival that a census reports.
    pub(super) fn arrive(&mut self, point: usize, nth: u64) {
        self.observe(
            "arrival",
            "could pause here",
            nth,
            [("place", point_and_place(point).1), ("async", flag(point, hold::TASK))],
        );
    }

    pub(super) fn read_clock(&mut self, nth: u64) {
        self.observe("clock", "read the clock", nth, [("read", some(true))]);
    }

    pub(super) fn choose(&mut self) {
        let Record { origin, values: [rule, nth, salt], .. } = self.record;
        let (rule, draw) = Record::split_rule(rule);
        let draw = Draw::from_number(draw as u64).unwrap_or_default();
        let (choice, message) = match draw {
            Draw::HashKeys => (Choice::MapOrder, "drew the hash keys of its thread".into()),
            Draw::TokioSeed => (Choice::MapOrder, "drew the keys for `select!` and for its thread's hash maps".into()),
            Draw::Bytes => (Choice::Random, "drew random bytes".into()),
            Draw::Files => (Choice::Files, "used a file".into()),
            Draw::Phase => {
                let before = duration::format(salt % 1_000_000_000);
                (Choice::Clock, format!("read the wall clock in a test that began {before} before a whole second"))
            }
        };
        let call = match draw {
            Draw::TokioSeed => Some("tokio's random seed".into()),
            _ => self.callee(origin).map(|call| call.replace(INNER_READING, "SystemTime::now")),
        };
        let fields = [
            ("choice", some(CHOICES[choice as usize])),
            ("salt", some(salt)),
            ("rule", some(rule)),
            ("call", call.map(Value::from)),
            ("src", self.symbols.library_src(origin).map(|src| Value::text(&src))),
            (recorded::TOKIO_SEED, matches!(draw, Draw::TokioSeed).then(|| true.into())),
        ];
        self.observe("choice", &message, nth, fields);
    }

    /// Emits a log line for the search.
    fn observe<const N: usize>(
        &mut self,
        topic: &'static str,
        text: &str,
        nth: u64,
        more: [(&'static str, Option<Value>); N],
    ) {
        self.emit(
            "log",
            [("msg", Some(Value::text(text))), ("level", some("trace")), ("topic", some(topic)), ("nth", some(nth))],
        );
        let more = more.into_iter().filter_map(|(name, value)| Some((name, value?)));
        if let Some(event) = self.events.last_mut() {
            event.fields.extend(more);
        }
    }
}
