//! Project configuration, read from the nearest `peerscope.toml` in the working directory or its ancestors.

use std::fmt;
use std::fs::File;
use std::io::{self, Read as _};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use peerscope_detect::detect::registry;
use peerscope_detect::facts::LEADER_ID;
use peerscope_format::value::Value;
use peerscope_trace::model::Trace;
use peerscope_trace::read::{self, Progress, Reading, Rule};
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use crate::report::{Options, WARNING};
use crate::rules;

/// The file's name.
pub const FILE: &str = "peerscope.toml";

/// The size limit for the settings file. Anything larger is not a settings file.
const MAX_BYTES: u64 = 1 << 20;

/// A project's settings. The default is empty.
#[derive(Clone, Debug, Default)]
pub struct Settings {
    /// The file that they were read from.
    pub path: Option<PathBuf>,
    /// What to check, and how.
    pub options: Options,
    /// What identifies a Raft leader: a value for the metadata key [`LEADER_ID`].
    leader_id: Option<&'static str>,
    go_mapping: Vec<(String, String)>,
    rust_mapping: Vec<(String, String)>,
    rules: Vec<Rule>,
}

/// An unreadable or invalid settings file.
#[derive(Debug)]
pub struct Error {
    path: PathBuf,
    /// The line, from 1.
    line: Option<usize>,
    message: String,
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:", self.path.display())?;
        if let Some(line) = self.line {
            write!(f, "{line}:")?;
        }
        write!(f, " {}", self.message)
    }
}

impl std::error::Error for Error {}

impl Settings {
    /// Reads the `peerscope.toml` in `folder` or its nearest ancestor. Returns the default if there is none.
    ///
    /// # Errors
    /// If the file is unreadable or invalid.
    pub fn nearest(folder: &Path) -> Result<Settings, Error> {
        match folder.ancestors().map(|folder| folder.join(FILE)).find(|path| path.is_file()) {
            Some(path) => Settings::read(&path),
            None => Ok(Settings::default()),
        }
    }

    /// Reads the settings file at `path`.
    ///
    /// # Errors
    /// As [`Settings::nearest`].
    pub fn read(path: &Path) -> Result<Settings, Error> {
        let failed = |line, message| Error { path: path.to_owned(), line, message };
        let text = text(path).map_err(|error| failed(None, error.to_string()))?;
        let mut settings = parse(&text).map_err(|Wrong { place, message }| {
            let line = text.as_bytes()[..place.start.min(text.len())].iter().filter(|byte| **byte == b'\n').count() + 1;
            failed(Some(line), message)
        })?;
        settings.path = Some(path.to_owned());
        Ok(settings)
    }

    /// Merges explicit `options` with these settings. They override the file's values and extend its lists. A detector in
    /// [`Options::only`] runs even if the file skips it.
    pub fn under(mut self, mut options: Options) -> Settings {
        let mut file = std::mem::take(&mut self.options);
        // Naming a detector or family overrides the file's skip of it, or of the family that contains it.
        let contains = |skipped: &str, wanted: &str| {
            skipped == wanted
                || registry::is_known(wanted)
                    && registry::DETECTORS
                        .iter()
                        .filter(|detector| detector.matches(wanted))
                        .all(|detector| detector.matches(skipped))
        };
        file.skip.retain(|skipped| !options.only.iter().any(|wanted| contains(skipped, wanted)));
        options.skip.append(&mut file.skip);
        options.deny.append(&mut file.deny);
        options.predict |= file.predict;
        options.thresholds = file.thresholds.under(&options.thresholds);
        self.options = options;
        self
    }

    /// Returns notes that remind the reader of a report which settings were applied.
    pub fn notes(&self) -> Vec<String> {
        self.path.iter().map(|path| format!("using settings from {}", path.display())).collect()
    }

    /// The `[go]` table: pairs of a part of the Raft state and the Go expression that reads it.
    pub fn go_mapping(&self) -> &[(String, String)] {
        &self.go_mapping
    }

    /// The `[rust]` table: pairs of a part of the Raft state and the path of its field.
    pub fn rust_mapping(&self) -> &[(String, String)] {
        &self.rust_mapping
    }

    /// The `[[rule]]` tables that map log lines to events. The others are checked with [`Settings::options`].
    pub fn rules(&self) -> &[Rule] {
        &self.rules
    }

    /// Reads `paths` as one run with these rules, and [completes](Self::complete) the trace.
    ///
    /// # Errors
    /// As [`read::open`].
    pub fn open(&self, paths: &[PathBuf]) -> Result<Reading, read::Error> {
        let mut reading = read::open_with(paths, &self.rules, &Progress::new(), None)?;
        self.complete(&mut reading.trace);
        Ok(reading)
    }

    /// Adds the configured Raft variant to `trace`, unless the program recorded its own. Findings then call a Rust
    /// program's locks and channels by their names in the source, which is read from [`Options::source_root`] or else the
    /// working directory.
    pub fn complete(&self, trace: &mut Trace) {
        crate::labels::attach(trace, self.options.source_root.as_deref().unwrap_or(Path::new(".")));
        if let Some(leader_id) = self.leader_id {
            trace.assume(LEADER_ID, &Value::Text(leader_id.into()));
        }
    }
}

fn text(path: &Path) -> io::Result<String> {
    let mut text = String::new();
    let length = read::as_utf8(File::open(path)?).take(MAX_BYTES + 1).read_to_string(&mut text)?;
    if length as u64 > MAX_BYTES {
        return Err(io::Error::other("the settings file exceeds 1 MiB"));
    }
    Ok(text)
}

/// A parse error, with its byte range in the file.
struct Wrong {
    place: Range<usize>,
    message: String,
}

fn wrong<T>(place: Range<usize>, message: impl Into<String>) -> Result<T, Wrong> {
    Err(Wrong { place, message: message.into() })
}

fn parse(text: &str) -> Result<Settings, Wrong> {
    let said = DeTable::parse(text)
        .map_err(|error| Wrong { place: error.span().unwrap_or(0..0), message: error.message().to_owned() })?;
    let mut settings = Settings::default();
    // `skip` and `deny` can name rules.
    if let Some(value) = said.get_ref().get("rule") {
        rules(value, &mut settings)?;
    }
    for (key, value) in said.get_ref() {
        let options = &mut settings.options;
        match key.get_ref().as_ref() {
            "predict" => match value.get_ref() {
                DeValue::Boolean(predict) => options.predict = *predict,
                _ => return wrong(value.span(), "invalid `predict`: expected true or false"),
            },
            "skip" => options.skip = names(value, options, &[])?,
            "deny" => options.deny = names(value, options, &[WARNING])?,
            "thresholds" => thresholds(value, options)?,
            "raft" => settings.leader_id = raft(value)?,
            "rust" => settings.rust_mapping = rust(value)?,
            "go" => settings.go_mapping = go(value)?,
            "rule" => {}
            other => {
                let known = "expected predict, skip, deny, [thresholds], [raft], [go], [rust] or [[rule]]";
                return wrong(key.span(), format!("unknown setting `{other}`: {known}"));
            }
        }
    }
    Ok(settings)
}

/// Parses a list of detector names. The names in `others` are accepted too.
fn names(value: &Spanned<DeValue<'_>>, options: &Options, others: &[&str]) -> Result<Vec<String>, Wrong> {
    let Some(all) = value.get_ref().as_array() else {
        return wrong(value.span(), "expected a list of names: [\"...\"]");
    };
    let name = |value: &Spanned<DeValue<'_>>| match value.get_ref().as_str() {
        Some(name) if others.contains(&name) || options.knows(name) => Ok(name.to_owned()),
        Some(name) => wrong(value.span(), registry::unknown(name)),
        None => wrong(value.span(), "expected a quoted detector name"),
    };
    all.iter().map(name).collect()
}

/// Parses `[thresholds]`. A threshold's name contains a dot, so TOML reads `a.b = 1` as key `b` of table `a`, and
/// `"a.b" = 1` as a plain key. Both forms are accepted.
fn thresholds(value: &Spanned<DeValue<'_>>, options: &mut Options) -> Result<(), Wrong> {
    let Some(all) = value.get_ref().as_table() else {
        return wrong(value.span(), "invalid `thresholds`: expected a table");
    };
    let mut set = |place: Range<usize>, name: &str, value: &Spanned<DeValue<'_>>| {
        let number = value.get_ref().as_integer();
        let number = number.and_then(|number| u64::from_str_radix(number.as_str(), number.radix()).ok());
        match (registry::threshold(name), number) {
            (None, _) => {
                wrong(place, format!("unknown threshold `{name}`; run `peerscope explain thresholds` for a list"))
            }
            (_, None) => wrong(value.span(), format!("invalid `{name}`: expected a non-negative integer")),
            (Some(threshold), Some(number)) => {
                options.thresholds.set(threshold, number);
                Ok(())
            }
        }
    };
    for (key, value) in all {
        match value.get_ref().as_table() {
            None => set(key.span(), key.get_ref(), value)?,
            Some(own) => {
                for (counted, value) in own {
                    set(key.span(), &format!("{}.{}", key.get_ref(), counted.get_ref()), value)?;
                }
            }
        }
    }
    Ok(())
}

fn raft(value: &Spanned<DeValue<'_>>) -> Result<Option<&'static str>, Wrong> {
    let Some(all) = value.get_ref().as_table() else { return wrong(value.span(), "invalid `raft`: expected a table") };
    let mut leader_id = None;
    for (key, value) in all {
        leader_id = match (key.get_ref().as_ref(), value.get_ref().as_str()) {
            (LEADER_ID, Some("term")) => Some("term"),
            (LEADER_ID, Some("term,peer")) => Some("term,peer"),
            (LEADER_ID, _) => return wrong(value.span(), "invalid `leader-id`: expected \"term\" or \"term,peer\""),
            (other, _) => {
                return wrong(key.span(), format!("unknown setting `{other}` in [raft]: expected {LEADER_ID}"));
            }
        };
    }
    Ok(leader_id)
}

/// The inference validates the keys and paths.
fn rust(value: &Spanned<DeValue<'_>>) -> Result<Vec<(String, String)>, Wrong> {
    let Some(all) = value.get_ref().as_table() else { return wrong(value.span(), "invalid `rust`: expected a table") };
    let pairs = all.iter().map(|(key, value)| match value.get_ref().as_str() {
        Some(path) => Ok((key.get_ref().to_string(), path.to_owned())),
        None => wrong(value.span(), format!("invalid `{}` in [rust]: expected a quoted path of fields", key.get_ref())),
    });
    pairs.collect()
}

/// The Go rewriter validates the keys and expressions.
fn go(value: &Spanned<DeValue<'_>>) -> Result<Vec<(String, String)>, Wrong> {
    let Some(all) = value.get_ref().as_table() else { return wrong(value.span(), "invalid `go`: expected a table") };
    let pairs = all.iter().map(|(key, value)| match value.get_ref().as_str() {
        _ if key.get_ref() == "rpc_values" => match value.get_ref() {
            DeValue::Boolean(is_wanted) => Ok((key.get_ref().to_string(), is_wanted.to_string())),
            _ => wrong(value.span(), "invalid `rpc_values` in [go]: expected true or false"),
        },
        Some(expression) => Ok((key.get_ref().to_string(), expression.to_owned())),
        None if matches!(key.get_ref().as_ref(), "intentional_waits" | "dependencies") => {
            let names =
                value.get_ref().as_array().and_then(|names| names.iter().map(|it| it.get_ref().as_str()).collect());
            let names: Option<Vec<&str>> = names;
            let invalid =
                || wrong(value.span(), format!("invalid `{}` in [go]: expected a list of quoted names", key.get_ref()));
            names.map_or_else(invalid, |names| Ok((key.get_ref().to_string(), names.join(" "))))
        }
        None => wrong(value.span(), format!("invalid `{}` in [go]: expected a quoted Go expression", key.get_ref())),
    });
    pairs.collect()
}

fn rules(value: &Spanned<DeValue<'_>>, settings: &mut Settings) -> Result<(), Wrong> {
    const EXPECTED: &str = "invalid `rule`: expected tables that each start with [[rule]]";
    let Some(all) = value.get_ref().as_array() else { return wrong(value.span(), EXPECTED) };
    let mut budget = peerscope_import::RuleBudget::default();
    for value in all.iter() {
        let serde_json::Value::Object(table) = to_json(value)? else { return wrong(value.span(), EXPECTED) };
        if rules::parse::is_check(&table) {
            let rule = rules::parse::rule(&table, &|name| settings.options.knows(name)).or_else(|invalid| {
                wrong(value.get_ref().get(invalid.key.as_str()).unwrap_or(value).span(), invalid.message)
            })?;
            settings.options.thresholds.custom_mut().push(Arc::new(rule));
        } else {
            settings.rules.push(budget.compile(table).or_else(|error| wrong(value.span(), error.to_string()))?);
        }
    }
    Ok(())
}

fn to_json(value: &Spanned<DeValue<'_>>) -> Result<serde_json::Value, Wrong> {
    match value.get_ref() {
        DeValue::String(text) => Ok(text.as_ref().into()),
        DeValue::Boolean(flag) => Ok((*flag).into()),
        DeValue::Integer(number) => i64::from_str_radix(number.as_str(), number.radix())
            .map_or_else(|error| wrong(value.span(), error.to_string()), |number| Ok(number.into())),
        DeValue::Array(items) => items.iter().map(to_json).collect(),
        DeValue::Table(table) => {
            table.iter().map(|(key, item)| Ok((key.get_ref().to_string(), to_json(item)?))).collect()
        }
        _ => wrong(value.span(), "invalid value in [[rule]]: expected a string, integer, boolean or list"),
    }
}

#[cfg(test)]
mod tests {
    use peerscope_detect::facts::Facts;
    use peerscope_trace::testing::trace_from_jsonl;

    use super::*;

    /// Returns the error for `text`, without the path of the temporary folder.
    fn error(text: &str) -> String {
        let folder = tempfile::tempdir().expect("a folder");
        std::fs::write(folder.path().join(FILE), text).expect("a file");
        let error = Settings::nearest(folder.path()).expect_err(text).to_string();
        error.rsplit(std::path::MAIN_SEPARATOR).next().expect("a name").to_owned()
    }

    #[test]
    fn only_overrides_the_skip_of_a_whole_family() {
        let runs = |skip: &str, only: &str| {
            let options = Options { skip: vec![skip.into()], ..Options::default() };
            let asked = Options { only: vec![only.into()], ..Options::default() };
            Settings { options, ..Settings::default() }
                .under(asked)
                .options
                .selects(registry::find("double-vote").unwrap())
        };
        assert!(runs("raft", "double-vote") && !runs("double-vote", "raft"));
    }

    #[test]
    fn the_nearest_file_above_holds() {
        let folder = tempfile::tempdir().expect("a folder");
        let deep = folder.path().join("crates/raft/src");
        std::fs::create_dir_all(&deep).expect("folders");
        std::fs::write(folder.path().join(FILE), "skip = [\"busy-wait\"]").expect("a file");
        assert_eq!(Settings::nearest(&deep).expect("settings").options.skip, ["busy-wait"]);
        std::fs::write(folder.path().join("crates").join(FILE), "").expect("a file");
        let nearer = Settings::nearest(&deep).expect("settings");
        assert_eq!((nearer.options.skip.len(), nearer.path), (0, Some(folder.path().join("crates").join(FILE))));
    }

    #[test]
    fn each_setting_is_understood() {
        let text = r#"
            predict = true
            skip = ["busy-wait", "polling-sleep"]
            deny = ["warning", "data-race"]
            [thresholds]
            long-lock-hold.waits = 20
            "starved-peer.requests" = 1_000
            [thresholds.not-linearizable]
            memory = 0x400
            [raft]
            leader-id = "term,peer"
        "#;
        let Ok(Settings { options, leader_id, .. }) = parse(text) else { panic!("all of it is right") };
        assert!(options.predict);
        assert_eq!(
            (&options.skip[..], &options.deny[..]),
            (&["busy-wait", "polling-sleep"].map(String::from)[..], &["warning", "data-race"].map(String::from)[..])
        );
        let value = |name| options.thresholds.value(registry::threshold(name).expect(name));
        assert_eq!(
            ["long-lock-hold.waits", "starved-peer.requests", "not-linearizable.memory", "busy-wait.looks"].map(value),
            [20, 1_000, 1_024, 100]
        );
        assert_eq!(leader_id, Some("term,peer"));
    }

    #[test]
    fn an_invalid_setting_is_reported_with_its_line() {
        for (text, expected) in [
            (
                "\nskipp = []",
                "2: unknown setting `skipp`: expected predict, skip, deny, [thresholds], [raft], [go], [rust] or [[rule]]",
            ),
            ("skip = [\n\"busywait\"]", "2: unknown detector `busywait`; did you mean `busy-wait`?"),
            ("skip = \"busy-wait\"", "1: expected a list of names: [\"...\"]"),
            ("deny = [\"error\"]", "1: unknown detector `error`; run `peerscope explain` for a list"),
            ("predict = 1", "1: invalid `predict`: expected true or false"),
            (
                "[thresholds]\nbusy-wait.look = 3",
                "2: unknown threshold `busy-wait.look`; run `peerscope explain thresholds` for a list",
            ),
            ("[thresholds]\nbusy-wait.looks = -3", "2: invalid `busy-wait.looks`: expected a non-negative integer"),
            ("[thresholds]\nbusy-wait.looks = \"3\"", "2: invalid `busy-wait.looks`: expected a non-negative integer"),
            ("[raft]\nleader-id = \"peer\"", "2: invalid `leader-id`: expected \"term\" or \"term,peer\""),
            ("[raft]\nleader = 1", "2: unknown setting `leader` in [raft]: expected leader-id"),
            ("[rule]", "1: invalid `rule`: expected tables that each start with [[rule]]"),
            ("[go]\nrpc_values = \"yes\"", "2: invalid `rpc_values` in [go]: expected true or false"),
            ("[rust]\nterm = 1", "2: invalid `term` in [rust]: expected a quoted path of fields"),
            ("[go]\nterm = 1", "2: invalid `term` in [go]: expected a quoted Go expression"),
        ] {
            assert_eq!(error(text), format!("{FILE}:{expected}"));
        }
        // The rest of the message comes from the TOML parser.
        assert!(error("skip = [\n\n").starts_with("peerscope.toml:"));
        assert_eq!(error(&"#".repeat(2 << 20)), "peerscope.toml: the settings file exceeds 1 MiB");
    }

    #[test]
    fn explicit_options_override_the_file() {
        let Ok(file) = parse("skip = [\"busy-wait\", \"data-race\"]\nthresholds.busy-wait.looks = 1") else {
            panic!("it is right")
        };
        let looks = registry::threshold("busy-wait.looks").expect("a threshold");
        let by_hand = Options { only: vec!["data-race".into()], ..Options::default() };
        let both = file.clone().under(by_hand.clone()).options;
        assert_eq!((&both.skip[..], both.thresholds.value(looks)), (&["busy-wait".to_owned()][..], 1));
        let mut by_hand = by_hand;
        by_hand.thresholds.set(looks, 2);
        assert_eq!(file.under(by_hand).options.thresholds.value(looks), 2);
    }

    #[test]
    fn a_traces_own_metadata_overrides_the_settings() {
        let Ok(settings) = parse("[raft]\nleader-id = \"term,peer\"") else { panic!("it is right") };
        for (meta, has_many) in [("", true), (r#","meta":{"leader-id":"term"}"#, false)] {
            let mut trace = trace_from_jsonl(&format!(r#"{{"peerscope":1,"unit":"ns"{meta}}}"#));
            settings.complete(&mut trace);
            assert_eq!(Facts::new(&trace, &[]).has_many_leaders(), has_many, "{meta}");
        }
    }
}
