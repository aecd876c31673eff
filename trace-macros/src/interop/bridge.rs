//! The code that the `log` and `slog` bridges share to record another logger's messages in the trace.
//!
//! The messages go to the same file as Peerscope's own events, in order, and are attributed to the current task's peer.
//!
//! Each becomes a `log` event, with the template of its finished text as `msg` and the key-value pairs as `args`. Its topic, which
//! the `PEERSCOPE` filter matches, is the target (`log`), or the tag or module (`slog`).

#[cfg(feature = "log")]
mod log;
#[cfg(feature = "slog")]
mod slog;

use std::cell::RefCell;

use peerscope_format::filter::Level;
use peerscope_format::print::template_of;
use peerscope_format::shape::{Encoding, Field, Shape};
use peerscope_format::value::{ValueRef, put_text};
use peerscope_format::varint::{Sink, put_u64};
use peerscope_format::vocabulary::Kind;

#[cfg(feature = "log")]
pub use self::log::LogBridge;
#[cfg(all(feature = "log", feature = "tracing"))]
pub(crate) use self::log::has_log_bridge;
#[cfg(feature = "slog")]
pub use self::slog::SlogDrain;
use crate::recording::arg::decoded::each_entry;
use crate::recording::arg::{Arg, constant, source_line};
use crate::recording::context::scope::with_current;
use crate::recording::globals;
use crate::recording::printer::{Text, printer};
use crate::recording::recorder::{Form, Recorder, append, recorder};
use crate::recording::site::Pinning;

/// A record of another logger.
struct LogRecord<'a> {
    level: Level,
    topic: &'a str,
    message: &'a str,
    /// Its source location.
    place: Place<'a>,
}

/// The source location of a log record.
#[derive(Clone, Copy)]
enum Place<'a> {
    /// A fixed call site whose topic is its module's path. It gets its own shape.
    Site {
        /// The file and the module are `'static`, so their addresses identify them.
        file: &'static str,
        module: &'static str,
        line: u32,
    },
    /// A location whose topic can vary, so both are stored in each record.
    Somewhere { file: Option<&'a str>, line: Option<u32> },
}

/// Whether a record of this level and topic is recorded or printed in the current scope.
fn is_wanted(level: Level, topic: &str) -> bool {
    let is_printed = || printer().is_some_and(|printer| with_current(|scope| printer.wants(topic, level, scope)));
    // Without a subscriber, the events that we mirror to `tracing` come back through `log`. Ignore them.
    !topic.starts_with("peerscope::") && (recorder_of(level, topic).is_some() || is_printed())
}

/// Returns the recorder, if its filter accepts a record of this level and topic in the current scope.
fn recorder_of(level: Level, topic: &str) -> Option<&'static Recorder> {
    recorder().filter(|recorder| {
        recorder.filter().is_all() || with_current(|scope| recorder.filter().wants(topic, level, scope.peer.as_ref()))
    })
}

/// Records and prints a message with the key-value pairs that `collect` finds. Those involve user code, so they are
/// encoded before the record begins.
fn record_entry(entry: &LogRecord<'_>, collect: impl FnOnce(&mut KeyValues)) {
    let collect = |values: &mut KeyValues| {
        collect(values);
        values.put_span_fields();
    };
    KeyValues::with(collect, |values| {
        if let Some(printer) = printer() {
            let mut text = Text::new(format_args!("{}", entry.message));
            each_entry(&values.bytes, |name, value| text.field(name, value));
            with_current(|scope| printer.line(scope, entry.topic, entry.level, &text));
        }
        let Some(recorder) = recorder_of(entry.level, entry.topic) else { return };
        let (key, variant) = entry.shape_key();
        let Some(shape) = recorder.foreign_shape(key, variant, || entry.shape()) else { return recorder.lose() };
        let message = template_of(entry.message);
        let source = entry.source();
        let max_len = message.max_len() + values.bytes.len() + 32 + entry.topic.max_len() + source.max_len();
        with_current(|scope| {
            append(recorder, scope, Form { shape, pinning: Pinning::Talks }, max_len, |out| {
                message.put(out);
                out.put(9);
                put_u64(out, values.count);
                out.put_slice(&values.bytes);
                if let Place::Somewhere { .. } = entry.place {
                    entry.topic.put(out);
                    source.put(out);
                }
            });
        });
    });
}

impl LogRecord<'_> {
    /// Returns the cache key of its shape.
    fn shape_key(&self) -> (usize, u64) {
        static ELSEWHERE: u8 = 0;
        let level = self.level as u64;
        match self.place {
            Place::Site { file, module, line } => {
                // Include the module's address, which distinguishes two modules in one file, and files of the same name
                // in two crates.
                let module = module.as_ptr() as u64;
                (file.as_ptr() as usize, module.rotate_left(32) ^ u64::from(line) << 3 ^ level)
            }
            Place::Somewhere { .. } => (std::ptr::from_ref(&ELSEWHERE) as usize, level),
        }
    }

    fn shape(&self) -> Shape {
        let field = |name: &str, encoding| Field { name: name.into(), encoding };
        let mut fields = vec![field("msg", Encoding::Text), field("args", Encoding::Any)];
        match self.place {
            Place::Site { file, line, .. } => {
                fields.push(constant("topic", self.topic));
                fields.push(constant("src", &source_line(file, line)));
            }
            Place::Somewhere { .. } => fields.extend([field("topic", Encoding::Text), field("src", Encoding::Any)]),
        }
        fields.push(constant("level", self.level.name()));
        Shape { kind: Kind::Log.name().into(), fields: fields.into() }
    }

    /// Returns its `file:line`, if that is stored in each record rather than in the shape.
    fn source(&self) -> Option<String> {
        match self.place {
            Place::Somewhere { file: Some(file), line: Some(line) } => Some(source_line(file, line)),
            _ => None,
        }
    }
}

/// The key-values of a record, encoded.
#[derive(Default)]
struct KeyValues {
    bytes: Vec<u8>,
    count: u64,
}

/// Values beyond this many bytes would not fit into a chunk.
const MAX_VALUES: usize = 16 << 10;
/// The replacement for a value that does not fit.
const CUT: &str = "[cut: the event is too large]";

impl KeyValues {
    /// Collects into the thread's buffer, or into a new one if a caller further up the stack is using it.
    fn with(collect: impl FnOnce(&mut KeyValues), run: impl FnOnce(&KeyValues)) {
        thread_local! {
            static KEPT: RefCell<KeyValues> = RefCell::default();
        }
        let mut values = KEPT.try_with(|kept| kept.try_borrow_mut().map(|mut kept| std::mem::take(&mut *kept)));
        let mut values = match &mut values {
            Ok(Ok(values)) => std::mem::take(values),
            _ => KeyValues::default(),
        };
        values.bytes.clear();
        values.count = 0;
        collect(&mut values);
        run(&values);
        let _ = KEPT.try_with(|kept| kept.replace(values));
    }

    /// Adds the fields of the `tracing` spans that the thread is in.
    fn put_span_fields(&mut self) {
        let Some(spans) = globals::span_fields() else { return };
        let mut own = Vec::new();
        each_entry(&self.bytes, |name, _| own.push(name.to_owned()));
        spans.each(
            |name| own.iter().any(|own| own == name),
            |name, value| match value {
                ValueRef::Bool(value) => self.put(name, &value),
                ValueRef::U64(value) => self.put(name, &value),
                ValueRef::I64(value) => self.put(name, &value),
                ValueRef::F64(value) => self.put(name, &value),
                text => self.put(name, &text.to_string()),
            },
        );
    }

    fn put(&mut self, name: &str, value: &(impl Arg + ?Sized)) {
        if self.bytes.len() + name.len() + CUT.len() + 32 > 2 * MAX_VALUES {
            return;
        }
        put_text(&mut self.bytes, name);
        if self.bytes.len() + value.max_len() > MAX_VALUES {
            CUT.put_any(&mut self.bytes);
        } else {
            value.put_any(&mut self.bytes);
        }
        self.count += 1;
    }
}
