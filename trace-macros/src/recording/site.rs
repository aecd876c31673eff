//! Call sites: the static description of each place in the code that emits events.
//!
//! A [`Site`] holds what all of its events have in common, such as the event kind, the field names and the source line.
//! On first use, this is written to the trace as a *shape*, so that each record needs only the shape's id and its
//! values. The site caches that id and the filter's decision.

pub(crate) mod names;

use std::panic::Location;
use std::sync::atomic::{AtomicU64, Ordering};

use peerscope_format::filter::{Level, PANIC_TOPIC, Wanted, is_always_recorded};
use peerscope_format::print::EXACT_TERM_FIELD;
use peerscope_format::shape::{Encoding, Field, Shape};
use peerscope_format::value::Value;
use peerscope_format::varint;
use peerscope_format::vocabulary::{Kind, Waiting};
use peerscope_format::wire::FIRST_SHAPE;
use peerscope_format::wire::slot::state_pin;

use self::names::{check_names, check_unique, has, suggests_outcome, topic_of};
#[cfg(feature = "record")]
use crate::recording::arg::Arg as _;
use crate::recording::arg::{Args, Layout, constant, fields};
use crate::recording::context::scope::Scope;
use crate::recording::globals;
use crate::recording::printer::{may_print, printer};
use crate::recording::recorder::{
    Form, Pin, Recorder, append, append_at, append_here, append_hold, append_kept, busy, introduce, is_recording,
};
use crate::recording::span_fields::BareLine;
use crate::recording::urgency::Urgency;

/// The value of the shape id for a site that the filter excludes.
const EXCLUDED: u32 = 1;
/// A flag in the shape id: the filter excludes the site for some peers. Because it is part of the id, one comparison
/// recognizes a site that is not filtered at all.
const BY_PEER: u32 = 1 << 31;

/// The effect of a site's events on the task's slot, which shows what the task currently holds and waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Pinning {
    /// The task starts to wait.
    Wait,
    /// The task starts to wait for one case of a select, together with the other cases.
    Case,
    /// The task starts to wait for an RPC reply. `Talks` events do not end this wait.
    Call,
    /// The task starts to wait on a condition variable. The lock release that follows does not end this wait.
    Condition,
    /// The task starts to handle a request.
    Handles,
    /// The task has replied to the request.
    Answers,
    /// The task's first event.
    Begins,
    /// The task's last event.
    EndsTask,
    /// The declaration of an object that later events refer to by id.
    Introduces,
    /// A lock release.
    Releases,
    /// An event that may occur while an RPC is outstanding, such as a log line.
    Talks,
    /// An event that does not show that the task has continued, and that leaves its slot unchanged.
    Keeps,
    /// Any other event. It ends the task's waits.
    Ends,
}

impl Pinning {
    pub(crate) const fn of(kind: Kind, names: &[&str]) -> Pinning {
        match (kind, kind.waiting()) {
            (Kind::RpcSend, _) => Pinning::Call,
            (Kind::RpcRecv, _) => Pinning::Handles,
            (Kind::RpcReply, _) => Pinning::Answers,
            (Kind::CondWait, _) => Pinning::Condition,
            (Kind::TimerSet, _) if !has(names, "select") => Pinning::Talks,
            (_, Waiting::Begins) if has(names, "select") => Pinning::Case,
            (_, Waiting::Begins) => Pinning::Wait,
            (_, Waiting::Keeps) => Pinning::Keeps,
            (_, Waiting::Talks) => Pinning::Talks,
            (Kind::TaskBegin, _) => Pinning::Begins,
            (Kind::TaskEnd, _) => Pinning::EndsTask,
            (Kind::LockRelease, _) => Pinning::Releases,
            _ if kind.introduces() => Pinning::Introduces,
            _ => Pinning::Ends,
        }
    }

    /// Whether the event changes the slot even if the task is not waiting.
    #[inline]
    pub(crate) fn always(self) -> bool {
        (self as u8) <= (Pinning::EndsTask as u8)
    }
}

/// When a site's events need more care than an append, so that a ring or a full trace does not lose them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Keeping {
    Never,
    /// Frequent events. A ring keeps a peer's latest change of state, and those that are failures.
    InRing,
    /// The declaration of an object, or a peer's start, stop or role. These are rare.
    Always,
}

impl Keeping {
    const fn of(kind: Kind) -> Keeping {
        match kind {
            Kind::PeerStart | Kind::PeerStop | Kind::Role => Keeping::Always,
            Kind::TaskEnd | Kind::TestEnd | Kind::Invariant => Keeping::InRing,
            _ if kind.introduces() => Keeping::Always,
            _ if state_pin(kind).is_some() => Keeping::InRing,
            _ => Keeping::Never,
        }
    }
}

/// A call site that emits events. Each macro call expands to one `static` of this type.
#[derive(Debug)]
pub struct Site {
    /// The arguments' signature (high half) and the id of their shape (low half), once it has one; or [`EXCLUDED`].
    shape: AtomicU64,
    kind: Kind,
    pinning: Pinning,
    keeping: Keeping,
    /// The source line. It is `None` for tracked primitives, which record their caller's line, and for automatic
    /// events.
    line: Option<&'static str>,
    level: &'static str,
    /// The topic, if it differs from the default topic of the kind.
    topic: Option<&'static str>,
    /// A DPrintf template.
    template: Option<&'static str>,
    names: &'static [&'static str],
    /// The name of a kind of the user's own. It is filtered and pinned like a log line, so `kind` is `Log`.
    own_kind: Option<&'static str>,
    /// Fields with the same value in all events of the site. They are stored in the shape and take no space in a
    /// record.
    fixed: &'static [(&'static str, &'static str)],
    /// Whether its events describe state that was read from disk after a restart.
    restored: bool,
}

impl Site {
    /// Creates the site of a macro that emits `kind` with these fields.
    ///
    /// # Panics
    /// If `kind` has no field with one of these names. Sites are statics, so this is a compile-time error.
    pub const fn event(kind: Kind, line: &'static str, level: &'static str, names: &'static [&'static str]) -> Self {
        check_names(kind, names);
        Site {
            shape: AtomicU64::new(0),
            kind,
            pinning: Pinning::of(kind, names),
            keeping: Keeping::of(kind),
            line: Some(line),
            level,
            topic: None,
            template: None,
            names,
            own_kind: None,
            fixed: &[],
            restored: false,
        }
    }

    /// The site of a DPrintf line with these named values.
    pub const fn log(
        line: &'static str,
        level: &'static str,
        topic: &'static str,
        template: &'static str,
        names: &'static [&'static str],
    ) -> Self {
        let (topic, template) = (Some(topic), Some(template));
        Site {
            shape: AtomicU64::new(0),
            kind: Kind::Log,
            pinning: Pinning::Talks,
            keeping: Keeping::Never,
            line: Some(line),
            level,
            topic,
            template,
            names,
            own_kind: None,
            fixed: &[],
            restored: false,
        }
    }

    /// The site of an event of the user's own `kind`, without fields.
    pub const fn own(kind: &'static str, line: &'static str, level: &'static str) -> Self {
        Site { own_kind: Some(kind), topic: Some(topic_of(kind)), ..Site::event(Kind::Log, line, level, &[]) }
    }

    /// The same site with the fields `all`: its standard ones, followed by the user's own.
    ///
    /// # Panics
    /// If there are own fields, and a name is repeated.
    pub const fn with_own(mut self, all: &'static [&'static str]) -> Self {
        if all.len() > self.names.len() {
            check_unique(all);
        }
        if matches!(self.kind, Kind::RpcReply) && suggests_outcome(all) {
            self.fixed = &[("outcome", "ok")];
        }
        self.names = all;
        self
    }

    /// The same site for state that was read back from disk after a restart.
    pub const fn restored(mut self) -> Self {
        self.restored = true;
        self
    }

    /// Creates the site of a tracked primitive's operation, which all callers share, or of an automatic event.
    ///
    /// # Panics
    /// As [`Site::event`].
    pub(crate) const fn primitive(kind: Kind, names: &'static [&'static str]) -> Self {
        check_names(kind, names);
        Site::extended(kind, names)
    }

    /// As [`Site::primitive`], but the last field is an extra one, which readers find by its name.
    pub(crate) const fn extended(kind: Kind, names: &'static [&'static str]) -> Self {
        Self::extended_by(1, kind, names)
    }

    /// As [`Site::extended`], with `extra` such fields at the end.
    pub(crate) const fn extended_by(extra: usize, kind: Kind, names: &'static [&'static str]) -> Self {
        check_names(kind, names.split_at(names.len().saturating_sub(extra)).0);
        Site {
            shape: AtomicU64::new(0),
            kind,
            pinning: Pinning::of(kind, names),
            keeping: Keeping::of(kind),
            line: None,
            level: "trace",
            topic: None,
            template: None,
            names,
            own_kind: None,
            fixed: &[],
            restored: false,
        }
    }

    /// The site of a coverage gap. Its `fixed` fields are no part of the vocabulary.
    #[cfg(feature = "nodes")]
    pub(crate) const fn gap(text: &'static str, fixed: &'static [(&'static str, &'static str)]) -> Self {
        let mut site = Site::log("", "warn", "coverage", text, &[]);
        site.fixed = fixed;
        site
    }

    /// The site of a log line about `topic`, with the field `msg` and extra ones.
    #[cfg(feature = "scenario")]
    pub(crate) const fn note(topic: &'static str, names: &'static [&'static str]) -> Self {
        let mut site = Site::extended_by(names.len() - 1, Kind::Log, names);
        site.topic = Some(topic);
        site.level = "info";
        site
    }

    /// The same site for events whose `fixed` fields always have these values.
    ///
    /// # Panics
    /// As [`Site::event`].
    pub(crate) const fn with(mut self, fixed: &'static [(&'static str, &'static str)]) -> Self {
        let mut place = 0;
        while place < fixed.len() {
            check_names(self.kind, &[fixed[place].0]);
            place += 1;
        }
        self.fixed = fixed;
        self
    }

    /// Whether an event of this site may be recorded: recording is on, and the filter has not excluded the site.
    #[inline]
    pub fn is_recorded(&'static self) -> bool {
        is_recording() && self.shape.load(Ordering::Relaxed) as u32 != EXCLUDED
    }

    /// Whether an event of this site may be printed.
    #[inline]
    pub fn is_printed(&self) -> bool {
        may_print() && self.is_wanted_by_printer()
    }

    #[cold]
    #[inline(never)]
    fn is_wanted_by_printer(&self) -> bool {
        // Like a log line, an event of the user's own kind is printed by default.
        printer().is_some_and(|printer| match self.kind {
            Kind::Log => printer.may_want(self.topic(), self.level()),
            kind => printer.may_want_event(kind, self.topic(), self.level()),
        })
    }

    /// Records an event of this site.
    #[inline]
    pub(crate) fn record<A: Args>(&'static self, recorder: &Recorder, scope: &Scope, args: &A) {
        if recorder.keeps(self.keeping) {
            return self.record_kept::<A, false>(recorder, scope, args, None);
        }
        let Some(shape) = self.shape_id::<A, false>(recorder, Some(scope)) else { return };
        append(recorder, scope, Form { shape, pinning: self.pinning }, args.max_len(), |out| args.put(out));
    }

    /// As [`Site::record`], inlined, for a log line that may be in a tight loop.
    #[inline]
    pub(crate) fn record_line<A: Args>(
        &'static self,
        recorder: &Recorder,
        scope: &Scope,
        exact_term: Option<u64>,
        args: &A,
    ) {
        let Some(shape) = self.shape_id::<A, false>(recorder, Some(scope)) else { return };
        if exact_term.is_some() || globals::has_seen_spans() {
            return self.record_extended_line(recorder, scope, exact_term, args);
        }
        append_here(recorder, scope, Form { shape, pinning: self.pinning }, args.max_len(), |out| args.put(out));
    }

    /// As [`Site::record_line`], with its exact term and the fields of the spans that the thread is in.
    #[cold]
    #[inline(never)]
    fn record_extended_line<A: Args>(
        &'static self,
        recorder: &Recorder,
        scope: &Scope,
        exact_term: Option<u64>,
        args: &A,
    ) {
        let spans = globals::span_fields();
        if spans.is_none() && exact_term.is_none() {
            return self.record(recorder, scope, args);
        }
        let mut values = Vec::with_capacity(varint::MAX_LEN + args.max_len());
        if let Some(term) = exact_term {
            varint::put_u64(&mut values, term);
        }
        args.put(&mut values);
        let line = BareLine {
            key: std::ptr::from_ref(self) as usize,
            signature: A::SIGNATURE ^ u64::from(exact_term.is_some()),
            values,
            shape: &|| self.shape_of_line(A::LAYOUTS, exact_term.is_some()),
            is_own: &|name| self.names.contains(&name),
        };
        spans.unwrap_or_default().record(recorder, scope, line);
    }

    /// The exact term comes first, because the fields of spans are appended.
    fn shape_of_line(&self, layouts: &[Layout], has_exact_term: bool) -> Shape {
        let shape = self.shape(layouts, false);
        let term = has_exact_term.then(|| Field { name: EXACT_TERM_FIELD.into(), encoding: Encoding::U64 });
        Shape { fields: term.into_iter().chain(shape.fields).collect(), ..shape }
    }

    /// Records an event of this site that `caller` caused.
    #[inline(always)]
    pub(crate) fn record_at<A: Args>(
        &'static self,
        recorder: &Recorder,
        scope: &Scope,
        args: &A,
        caller: &'static Location<'static>,
    ) {
        if recorder.keeps(self.keeping) {
            return self.record_kept::<A, true>(recorder, scope, args, Some(caller));
        }
        let Some(shape) = self.shape_id::<A, true>(recorder, Some(scope)) else { return };
        append_at(recorder, scope, Form { shape, pinning: self.pinning }, caller, args.max_len(), |out| args.put(out));
    }

    /// Records an event that a ring or a full trace must not lose; see [`Keeping`].
    #[cold]
    fn record_kept<A: Args, const CALLED: bool>(
        &'static self,
        recorder: &Recorder,
        scope: &Scope,
        args: &A,
        caller: Option<&'static Location<'static>>,
    ) {
        let is_role = matches!(self.kind, Kind::PeerStart | Kind::PeerStop | Kind::Role);
        let _urgent = is_role.then(|| Urgency::Role.raise());
        let Some(shape) = self.shape_id::<A, CALLED>(recorder, Some(scope)) else { return };
        if self.pinning == Pinning::Introduces {
            // Only tracked primitives report when they are dropped.
            let tracked = self.line.is_none().then_some(self.kind);
            introduce(recorder, scope, (tracked, shape), caller, args.max_len(), |out| args.put(out));
        } else {
            let form = Form { shape, pinning: self.pinning };
            append_kept(recorder, scope, (self.kind, self.restored, form), caller, args.max_len(), &|out| {
                args.put(out)
            });
        }
    }

    /// Records an event of this site at `line`, a `file:line` string that is known only at run time.
    #[cfg(feature = "record")]
    pub(crate) fn record_in<A: Args>(&'static self, recorder: &Recorder, scope: &Scope, args: &A, line: &str) {
        let Some(shape) = self.shape_id::<A, true>(recorder, Some(scope)) else { return };
        let Some(line) = recorder.text(line) else { return recorder.lose() };
        let max_len = args.max_len() + line.max_len();
        append_kept(
            recorder,
            scope,
            (self.kind, self.restored, Form { shape, pinning: self.pinning }),
            None,
            max_len,
            &|out| {
                args.put(out);
                line.put(out);
            },
        );
    }

    /// As [`Site::record_at`], for the end of something whose start was recorded. It ignores the filter's rules for
    /// peers.
    #[inline(always)]
    pub(crate) fn record_end_at<A: Args>(
        &'static self,
        recorder: &Recorder,
        scope: &Scope,
        args: &A,
        caller: &'static Location<'static>,
    ) {
        let Some(shape) = self.shape_id::<A, true>(recorder, None) else { return };
        append_at(recorder, scope, Form { shape, pinning: self.pinning }, caller, args.max_len(), |out| args.put(out));
    }

    /// As [`Site::record_at`], for an event by which the task acquires something. Returns `None` if it is not recorded.
    #[inline(always)]
    pub(crate) fn hold<A: Args>(
        &'static self,
        recorder: &Recorder,
        scope: &Scope,
        args: &A,
        caller: &'static Location<'static>,
    ) -> Option<Pin> {
        let shape = self.shape_id::<A, true>(recorder, Some(scope))?;
        Some(append_hold(recorder, scope, shape, caller, args.max_len(), |out| args.put(out)))
    }

    /// As [`Site::hold`], for something that is already held. It ignores the filter's rules for peers.
    pub(crate) fn hold_on<A: Args>(
        &'static self,
        recorder: &Recorder,
        scope: &Scope,
        args: &A,
        caller: &'static Location<'static>,
    ) -> Pin {
        let Some(shape) = self.shape_id::<A, true>(recorder, None) else { return Pin::NONE };
        append_hold(recorder, scope, shape, caller, args.max_len(), |out| args.put(out))
    }

    /// Returns the site's shape id for these argument types; in a generic function, one site can have several. With
    /// `CALLED`, the caller's line follows the arguments. `None` means that the event is filtered out or counted as
    /// lost. Without a `scope`, the filter accepts the event if it would for any peer.
    #[inline]
    fn shape_id<A: Args, const CALLED: bool>(&'static self, recorder: &Recorder, scope: Option<&Scope>) -> Option<u32> {
        match self.unfiltered_shape::<A, CALLED>() {
            None if self.shape.load(Ordering::Relaxed) as u32 == EXCLUDED => None,
            None => self.other_shape_id(recorder, scope, A::LAYOUTS, const { signature::<A>(CALLED) }, CALLED),
            shape => shape,
        }
    }

    /// As [`Site::shape_id`], if the shape is already defined and the filter accepts it for all peers.
    #[inline(always)]
    pub(crate) fn unfiltered_shape<A: Args, const CALLED: bool>(&self) -> Option<u32> {
        // Acquire: a thread that writes a record must have seen its shape committed.
        let known = self.shape.load(Ordering::Acquire);
        // One comparison: the signature is the same, and the id is that of a shape for all peers.
        let first = const { signature::<A>(CALLED) >> 32 << 32 | FIRST_SHAPE as u64 };
        (known.wrapping_sub(first) < (BY_PEER - FIRST_SHAPE) as u64).then_some(known as u32)
    }

    #[cold]
    #[inline(never)]
    fn other_shape_id(
        &'static self,
        recorder: &Recorder,
        scope: Option<&Scope>,
        layouts: &[Layout],
        signature: u64,
        called: bool,
    ) -> Option<u32> {
        let known = self.shape.load(Ordering::Acquire);
        let id = if known >> 32 == signature >> 32 && known as u32 != 0 {
            known as u32
        } else {
            self.register(recorder, layouts, signature, called)?
        };
        let wants = |scope: &Scope| recorder.filter().wants(self.topic(), self.level(), scope.peer.as_ref());
        if id & BY_PEER != 0 && !scope.is_none_or(wants) {
            return None;
        }
        Some(id & !BY_PEER)
    }

    /// Whether the filter accepts this site's events in `scope`. The site must have recorded before.
    #[cfg(feature = "tokio")]
    pub(crate) fn is_wanted_of(&'static self, recorder: &Recorder, scope: &Scope) -> bool {
        let shape = self.shape.load(Ordering::Relaxed) as u32;
        let by_peer = || recorder.filter().wants(self.topic(), self.level(), scope.peer.as_ref());
        shape != EXCLUDED && (shape & BY_PEER == 0 || by_peer())
    }

    /// Consults the filter, and defines a shape if the filter accepts any event of the site.
    fn register(&'static self, recorder: &Recorder, layouts: &[Layout], signature: u64, called: bool) -> Option<u32> {
        let wanted = match is_always_recorded(self.kind) || self.topic == Some(PANIC_TOPIC) {
            true => Wanted::Always,
            false => recorder.filter().wanted(self.topic(), self.level()),
        };
        let by_peer = match wanted {
            Wanted::Never => {
                self.shape.store(u64::from(EXCLUDED), Ordering::Relaxed);
                return None;
            }
            Wanted::Always => 0,
            Wanted::ByPeer => BY_PEER,
        };
        let Some(id) = busy(|| recorder.shape(self, layouts, signature, called)).flatten() else {
            recorder.lose();
            return None;
        };
        self.shape.store((signature >> 32) << 32 | u64::from(id | by_peer), Ordering::Release);
        Some(id | by_peer)
    }

    #[inline]
    pub(crate) fn kind(&self) -> Kind {
        self.kind
    }

    pub(crate) fn kind_name(&self) -> &'static str {
        self.own_kind.unwrap_or(self.kind.name())
    }

    /// The names of its values.
    pub(crate) fn names(&self) -> &'static [&'static str] {
        self.names
    }

    /// The topic that the filter matches.
    pub(crate) fn topic(&self) -> &'static str {
        self.topic.unwrap_or(self.kind.topic())
    }

    /// The level that the filter matches. It is that of the event kind, except for log lines and invariants.
    pub(crate) fn level(&self) -> Level {
        match self.kind {
            Kind::Log | Kind::Invariant => Level::from_name(self.level).unwrap_or(Level::Debug),
            kind => Level::of(kind),
        }
    }

    /// Builds the shape of this site's records. With `called`, their last value is the caller's line, which replaces
    /// the site's own.
    pub(crate) fn shape(&self, layouts: &[Layout], called: bool) -> Shape {
        let mut all = Vec::new();
        match self.template {
            Some(template) => {
                all.push(constant("msg", &without_done_formats(template, self.names, layouts)));
                if !self.names.is_empty() {
                    let values = fields(self.names, layouts);
                    all.push(Field { name: "args".into(), encoding: Encoding::Map(values) });
                }
            }
            None => all.extend(fields(self.names, layouts)),
        }
        all.extend(self.fixed.iter().map(|(name, value)| constant(name, value)));
        // The caller's line directly follows the arguments in a record, because all other fields are constants.
        if called {
            all.push(Field { name: "src".into(), encoding: Encoding::TextRef });
        } else if let Some(line) = self.line {
            all.push(constant("src", line));
        }
        if self.kind == Kind::Log && self.own_kind.is_none() {
            all.push(constant("level", self.level));
        }
        all.extend(self.topic.map(|topic| constant("topic", topic)));
        if self.restored {
            all.push(Field { name: "restored".into(), encoding: Encoding::constant(&Value::Bool(true)) });
        }
        Shape { kind: self.kind_name().into(), fields: all.into() }
    }
}

const fn signature<A: Args>(called: bool) -> u64 {
    A::SIGNATURE ^ (called as u64) << 63
}

/// Rewrites `{name:?}` to `{name}` for each value that was already formatted at run time, so that a reader does not
/// format it again. Every placeholder in `template` has a name (see `peerscope-dprintf`).
fn without_done_formats(template: &str, names: &[&str], layouts: &[Layout]) -> String {
    let mut out = String::new();
    let mut rest = template;
    while let Some(at) = rest.find(['{', '}']) {
        out.push_str(&rest[..at]);
        rest = &rest[at..];
        if rest.starts_with("{{") || rest.starts_with("}}") {
            out.push_str(&rest[..2]);
            rest = &rest[2..];
            continue;
        }
        let end = rest.find('}').map_or(rest.len(), |end| end + 1);
        let (place, behind) = rest.split_at(end);
        let name = place[1..].split([':', '}']).next().unwrap_or_default();
        let done = names.iter().zip(layouts).any(|(other, layout)| *other == name && *layout == Layout::Formatted);
        if done {
            out.extend(["{", name, "}"]);
        } else {
            out.push_str(place);
        }
        rest = behind;
    }
    out.push_str(rest);
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn formatted_values_are_not_formatted_again() {
        let layouts = [Layout::Formatted, Layout::U64];
        let template = "{{x}} {entry:?} at {index:>4} of {entry:#?}";
        assert_eq!(
            without_done_formats(template, &["entry", "index"], &layouts),
            "{{x}} {entry} at {index:>4} of {entry}"
        );
    }
}
