//! [`LogBridge`], a logger for the `log` crate that records messages in the Peerscope trace, and can forward them to a
//! second logger.

use std::sync::atomic::{AtomicBool, Ordering};

use log::kv::{Error, Key, Value, VisitSource, VisitValue};
use log::{LevelFilter, Log, Metadata, Record, SetLoggerError};

use super::{KeyValues, LogRecord, Place, is_wanted, record_entry};
use crate::interop::mirror::is_mirroring;
use crate::recording::arg::{FormatsOnce, Formatted};
use peerscope_format::filter::Level;

/// Records messages from the `log` crate.
///
/// A program has only one logger, so install the bridge and pass your own logger to [`LogBridge::and`].
///
/// While a bridge is installed, the `tracing` layer ignores events from `tracing-log`, to avoid duplicates. The
/// `log-always` feature of `tracing` emits every event both ways: with it, use either the bridge or the layer.
///
/// ```
/// use log::LevelFilter;
/// # struct Other;
/// # impl log::Log for Other {
/// #     fn enabled(&self, _: &log::Metadata<'_>) -> bool { true }
/// #     fn log(&self, _: &log::Record<'_>) {}
/// #     fn flush(&self) {}
/// # }
/// # let my_other_logger = Other;
/// peerscope::LogBridge::up_to(LevelFilter::Debug).and(my_other_logger).install()?;
/// log::info!("recorded, and forwarded to the other logger");
/// # Ok::<(), log::SetLoggerError>(())
/// ```
pub struct LogBridge {
    level: LevelFilter,
    other: Option<Box<dyn Log>>,
}

impl std::fmt::Debug for LogBridge {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("LogBridge").field("level", &self.level).finish_non_exhaustive()
    }
}

/// Whether there is a bridge.
static BRIDGE_EXISTS: AtomicBool = AtomicBool::new(false);

/// Whether a bridge exists, so that `log` messages are already recorded directly.
#[cfg(feature = "tracing")]
pub(crate) fn has_log_bridge() -> bool {
    BRIDGE_EXISTS.load(Ordering::Relaxed)
}

impl LogBridge {
    /// Creates a bridge that records messages up to `level`.
    pub fn up_to(level: LevelFilter) -> Self {
        crate::is_recording();
        BRIDGE_EXISTS.store(true, Ordering::Relaxed);
        LogBridge { level, other: None }
    }

    /// Also forwards every message to `other`, which applies its own filter.
    pub fn and(self, other: impl Log + 'static) -> Self {
        LogBridge { other: Some(Box::new(other)), ..self }
    }

    /// Installs the bridge as the global logger, and raises the maximum level of `log` to the bridge's if it is lower.
    ///
    /// # Errors
    /// If a logger is already installed.
    pub fn install(self) -> Result<(), SetLoggerError> {
        let level = self.level;
        log::set_boxed_logger(Box::new(self))?;
        log::set_max_level(log::max_level().max(level));
        Ok(())
    }

    fn wants(&self, metadata: &Metadata<'_>) -> bool {
        metadata.level() <= self.level && !is_mirroring() && is_wanted(level(metadata.level()), metadata.target())
    }
}

impl Log for LogBridge {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        self.wants(metadata) || self.other.as_ref().is_some_and(|other| other.enabled(metadata))
    }

    fn log(&self, record: &Record<'_>) {
        let message = FormatsOnce::new(*record.args());
        if self.wants(record.metadata()) {
            let place = match (record.file_static(), record.line(), record.module_path_static()) {
                (Some(file), Some(line), Some(module)) if module == record.target() => {
                    Place::Site { file, module, line }
                }
                _ => Place::Somewhere { file: record.file(), line: record.line() },
            };
            let entry =
                LogRecord { level: level(record.level()), topic: record.target(), message: message.text(), place };
            // A value that cannot be visited is left out.
            record_entry(&entry, |values| drop(record.key_values().visit(&mut Each(values))));
        }
        if let Some(other) = self.other.as_ref().filter(|other| other.enabled(record.metadata())) {
            other.log(&record.to_builder().args(format_args!("{message}")).build());
        }
    }

    fn flush(&self) {
        if let Some(other) = &self.other {
            other.flush();
        }
    }
}

fn level(level: log::Level) -> Level {
    match level {
        log::Level::Error => Level::Error,
        log::Level::Warn => Level::Warn,
        log::Level::Info => Level::Info,
        log::Level::Debug => Level::Debug,
        log::Level::Trace => Level::Trace,
    }
}

/// A visitor that collects each key-value pair.
struct Each<'v>(&'v mut KeyValues);

impl<'kvs> VisitSource<'kvs> for Each<'_> {
    fn visit_pair(&mut self, key: Key<'kvs>, value: Value<'kvs>) -> Result<(), Error> {
        value.visit(One(self.0, key.as_str()))
    }
}

struct One<'v, 'k>(&'v mut KeyValues, &'k str);

impl<'v> VisitValue<'v> for One<'_, '_> {
    fn visit_any(&mut self, value: Value<'_>) -> Result<(), Error> {
        self.0.put(self.1, &Formatted::new(format_args!("{value}")));
        Ok(())
    }
    fn visit_null(&mut self) -> Result<(), Error> {
        self.0.put(self.1, &None::<u64>);
        Ok(())
    }
    fn visit_u64(&mut self, value: u64) -> Result<(), Error> {
        self.0.put(self.1, &value);
        Ok(())
    }
    fn visit_i64(&mut self, value: i64) -> Result<(), Error> {
        self.0.put(self.1, &value);
        Ok(())
    }
    fn visit_f64(&mut self, value: f64) -> Result<(), Error> {
        self.0.put(self.1, &value);
        Ok(())
    }
    fn visit_bool(&mut self, value: bool) -> Result<(), Error> {
        self.0.put(self.1, &value);
        Ok(())
    }
    fn visit_str(&mut self, value: &str) -> Result<(), Error> {
        self.0.put(self.1, value);
        Ok(())
    }
}
