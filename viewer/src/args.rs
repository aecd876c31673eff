//! Parses the command line.

use std::error::Error as _;
use std::ffi::OsString;
use std::path::PathBuf;

use clap::error::{ContextKind, ErrorKind};
use clap::{ArgGroup, CommandFactory, Parser};
use peerscope_report::report::escape::{clip, escape};
use peerscope_report::report::moment::{Moment, Position};
use peerscope_report::words::filter::Query;

use crate::control::command::{self, Named, sign};
use crate::control::tab::Tab;
use crate::export::raster;
use crate::time::axis::Axis;

/// Where to go once the run is open.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum At {
    /// To a finding, by its id (`two-leaders-in-term/1`).
    Finding(String),
    /// To an event, by its index in the trace.
    Event(u32),
    /// To a moment, in ns since the trace's start.
    Time(i64),
}

/// What the user has asked to see first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum View {
    Story,
    Timeline,
    Log,
    Comparison,
}

impl View {
    /// The tab that shows it.
    pub(crate) fn tab(self) -> Option<Tab> {
        match self {
            View::Story => Some(Tab::Story),
            View::Timeline => None,
            View::Log => Some(Tab::Log),
            View::Comparison => Some(Tab::Comparison),
        }
    }
}

/// The file format of a screenshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// A PNG bitmap.
    Png,
    /// An SVG vector image.
    Svg,
}

/// A request to save a screenshot without opening a window.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Screenshot {
    /// The output files with their formats. There is at least one.
    pub files: Vec<(PathBuf, Format)>,
    /// Width and height, in pixels.
    pub size: (u32, u32),
    /// Whether to use the light theme.
    pub light: bool,
}

/// The action that the command line requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Args {
    /// Print the help and exit successfully.
    Help,
    /// Print the version.
    Version,
    /// Show traces.
    View {
        /// The traces and the initial view.
        wish: Wish,
        /// If set, save a screenshot instead of opening a window.
        screenshot: Option<Screenshot>,
    },
}

/// The traces to open, and the initial view of them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Wish {
    /// The files and folders that form one run. If there are none, the window starts empty.
    pub traces: Vec<PathBuf>,
    /// The initial position.
    pub at: Option<At>,
    /// The initial time axis.
    pub axis: Axis,
    /// Whether to open the wait-for graph at startup.
    pub waiting: bool,
    /// Whether to follow a trace that is still being written, keeping its end in view.
    pub follow: bool,
    /// Whether to start with everything outside the selected event's causal past dimmed.
    pub past: bool,
    pub(crate) view: Option<View>,
    pub(crate) filter: Option<String>,
    pub(crate) settings: Option<PathBuf>,
    /// Whether a screenshot has only the diagram.
    pub(crate) diagram: bool,
    pub(crate) compare: Vec<PathBuf>,
}

/// Show the peers, terms, RPCs, locks and findings of a Peerscope trace on one timeline
#[derive(Parser)]
#[command(name = "peerscope-viewer", version, no_binary_name = true, args_override_self = true, max_term_width = 100)]
#[command(group(ArgGroup::new("image").multiple(true).requires("traces")))]
struct Options {
    /// Open these traces, logs or folders as one run; NAME.findings.json adds custom findings
    #[arg(value_name = "TRACE")]
    traces: Vec<PathBuf>,
    /// Show this passing run beside TRACE, from where they part; repeat it for a run of several files
    #[arg(long, value_name = "GOOD", requires = "traces", conflicts_with = "follow")]
    compare: Vec<PathBuf>,
    /// Start at finding:ID, event:N or time:T (12.5us, 3ms, 1.5s; ns without a unit)
    #[arg(long, value_name = "POSITION", value_parser = position, requires = "traces")]
    at: Option<At>,
    /// Start with this tab enlarged; with --diagram, save this part of the screen
    #[arg(long, requires = "traces")]
    view: Option<View>,
    /// Show only the events that match, as in `peerscope log --where` (key: /)
    #[arg(long = "where", value_name = "FILTER", value_parser = filter, allow_hyphen_values = true)]
    filter: Option<String>,
    /// Read the settings and rules from FILE instead of the nearest peerscope.toml; `none` reads no file
    #[arg(long, value_name = "FILE")]
    settings: Option<PathBuf>,
    /// Follow a trace that is still being written; the file need not exist yet
    #[arg(long, requires = "traces", conflicts_with_all = ["image", "size", "light"])]
    follow: bool,
    /// Set the time axis: real, simulated, compressed (without idle time) or causal
    #[arg(long, value_parser = axis, default_value = "real")]
    axis: Axis,
    /// Use simulated time, like --axis simulated
    #[arg(long, overrides_with = "axis")]
    sim: bool,
    /// Start with the Tasks tab, which shows what each task waits for
    #[arg(long)]
    waiting: bool,
    /// Dim everything outside the selected event's causal past (key: H)
    #[arg(long)]
    past: bool,
    /// Save a PNG screenshot instead of opening a window; needs no display
    #[arg(long, value_name = "FILE.png", group = "image", allow_hyphen_values = true)]
    screenshot: Vec<PathBuf>,
    /// Save an SVG screenshot, with searchable text
    #[arg(long, value_name = "FILE.svg", group = "image", allow_hyphen_values = true)]
    svg: Vec<PathBuf>,
    /// Save only the story, timeline or log, without the window around it
    #[arg(long, requires = "image")]
    diagram: bool,
    /// Set the screenshot size in pixels
    #[arg(long, value_name = "WIDTHxHEIGHT", value_parser = dimensions, default_value = "1600x900", requires = "image")]
    size: (u32, u32),
    /// Use the light theme for the screenshot
    #[arg(long, requires = "image")]
    light: bool,
}

const AFTER_HELP: &str = "\
Example:
  peerscope-viewer run.pscope --at finding:two-leaders-in-term/1 --screenshot bug.png

Exit status: 0 on success, 2 on error.

Keyboard shortcuts:
";

/// Longer arguments are truncated when an error message quotes them.
const MAX_QUOTE: usize = 80;

/// The text of `--help`: the options and all keyboard shortcuts.
pub fn help() -> String {
    let mut text = format!("{}\n{AFTER_HELP}", Options::command().render_help());
    for Named { title, keys, .. } in command::named() {
        let keys: Vec<String> = keys.iter().map(|key| sign(key, cfg!(target_os = "macos"))).collect();
        text.push_str(&format!("  {:<28} {title}\n", keys.join(", ")));
    }
    text
}

/// Parses the arguments, which must not include the program's name.
///
/// # Errors
/// Returns a one-line message if the arguments are invalid.
pub fn parse(args: impl IntoIterator<Item = OsString>) -> Result<Args, String> {
    let options = match Options::try_parse_from(args) {
        Ok(options) => options,
        Err(error) if error.kind() == ErrorKind::DisplayHelp => return Ok(Args::Help),
        Err(error) if error.kind() == ErrorKind::DisplayVersion => return Ok(Args::Version),
        Err(error) => return Err(one_line(error)),
    };
    let Options {
        traces,
        compare,
        at,
        view,
        filter,
        settings,
        follow,
        axis,
        sim,
        waiting,
        past,
        screenshot,
        svg,
        diagram,
        size,
        light,
    } = options;
    let svg = svg.into_iter().map(|file| image(file, "svg", Format::Svg));
    let png = screenshot.into_iter().map(|file| image(file, "png", Format::Png));
    let files = svg.chain(png).collect::<Result<Vec<_>, _>>()?;
    let screenshot = (!files.is_empty()).then_some(Screenshot { files, size, light });
    let axis = if sim { Axis::Simulated } else { axis };
    let wish = Wish { traces, at, axis, waiting, past, follow, view, filter, settings, diagram, compare };
    Ok(Args::View { wish, screenshot })
}

/// Rejects any other extension, so that a typo cannot overwrite a trace.
fn image(file: PathBuf, extension: &str, format: Format) -> Result<(PathBuf, Format), String> {
    if file.extension().is_some_and(|found| !found.eq_ignore_ascii_case(extension)) {
        return Err(format!("invalid screenshot name `{}`: expected FILE.{extension}", quote(&file.to_string_lossy())));
    }
    Ok((file, format))
}

/// Clap's message and suggestions on one line, without the usage.
fn one_line(mut error: clap::Error) -> String {
    if let Some(invalid_value) = error.source() {
        return invalid_value.to_string();
    }
    error.remove(ContextKind::Usage);
    let text = error.to_string();
    let message = text.rsplit_once("\n\n").map_or(&*text, |(message, _see_help)| message).replace("\n\n", "; ");
    escape(&message.trim_start_matches("error: ").split_whitespace().collect::<Vec<_>>().join(" ")).into_owned()
}

fn quote(text: &str) -> String {
    clip(&escape(text), MAX_QUOTE).into_owned()
}

fn position(text: &str) -> Result<At, String> {
    Ok(match text.parse()? {
        Position::Finding(id) => At::Finding(id),
        Position::Moment(Moment::Event(event)) => At::Event(event),
        Position::Moment(Moment::Time(time)) => At::Time(i64::try_from(time).unwrap_or(i64::MAX)),
    })
}

fn filter(text: &str) -> Result<String, String> {
    Query::parse(text).map(|_| text.to_owned()).map_err(|why| clip(&escape(&why), 3 * MAX_QUOTE).into_owned())
}

fn axis(name: &str) -> Result<Axis, String> {
    let axis = Axis::ALL.into_iter().find(|axis| axis.name() == name);
    axis.ok_or_else(|| {
        format!("invalid axis `{}`: expected one of {}", quote(name), Axis::ALL.map(Axis::name).join(", "))
    })
}

/// Reads `WIDTHxHEIGHT`: digits only, no signs, no spaces.
fn dimensions(text: &str) -> Result<(u32, u32), String> {
    let side = |side: &str| {
        let digits = !side.is_empty() && side.len() <= 5 && side.bytes().all(|byte| byte.is_ascii_digit());
        digits.then(|| side.parse().ok()).flatten().filter(|side| raster::SIDES.contains(side))
    };
    let sides = text.split_once('x').and_then(|(width, height)| Some((side(width)?, side(height)?)));
    sides
        .filter(|size| raster::is_possible(*size))
        .ok_or_else(|| format!("invalid size `{}`: expected WIDTHxHEIGHT, {}", quote(text), raster::possible()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(line: &str) -> Result<Args, String> {
        parse(line.split_whitespace().map(OsString::from))
    }

    fn view(traces: &[&str], at: Option<At>, screenshot: Option<Screenshot>) -> Result<Args, String> {
        let traces = traces.iter().map(PathBuf::from).collect();
        Ok(Args::View { wish: Wish { traces, at, ..Wish::default() }, screenshot })
    }

    #[test]
    fn valid_arguments_are_parsed() {
        assert_eq!(read(""), view(&[], None, None));
        assert_eq!(read("a.pscope b.jsonl"), view(&["a.pscope", "b.jsonl"], None, None));
        assert_eq!(read("-h"), Ok(Args::Help));
        assert_eq!(read("a.pscope --help"), Ok(Args::Help));
        assert_eq!(read("--version"), Ok(Args::Version));
        let traces = vec!["a".into()];
        let wish = Wish { traces, axis: Axis::Simulated, waiting: true, past: true, follow: true, ..Wish::default() };
        assert_eq!(read("a --sim --waiting --past --follow"), Ok(Args::View { wish, screenshot: None }));
        for axis in Axis::ALL {
            let wish = Wish { traces: vec!["a".into()], axis, ..Wish::default() };
            assert_eq!(read(&format!("a --axis {}", axis.name())), Ok(Args::View { wish, screenshot: None }));
        }
        assert_eq!(read("a --at finding:x/1"), view(&["a"], Some(At::Finding("x/1".into())), None));
        assert_eq!(read("a --at=event:12"), view(&["a"], Some(At::Event(12)), None));
        assert_eq!(read("a --at time:1.5ms"), view(&["a"], Some(At::Time(1_500_000)), None));
        for micro in ["time:1.5us", "time:1.5µs", "time:1.5\u{3bc}s"] {
            assert_eq!(parse(["a", "--at", micro].map(OsString::from)), view(&["a"], Some(At::Time(1_500)), None));
        }
        let png = ("p.png".into(), Format::Png);
        let picture = |size, light| Some(Screenshot { files: vec![png.clone()], size, light });
        assert_eq!(read("a --screenshot p.png"), view(&["a"], None, picture((1600, 900), false)));
        assert_eq!(read("a --screenshot p.png --size 800x600 --light"), view(&["a"], None, picture((800, 600), true)));
        let both = vec![("p.svg".into(), Format::Svg), png.clone()];
        let both = Some(Screenshot { files: both, size: (1600, 900), light: false });
        assert_eq!(read("a --svg p.svg --screenshot p.png"), view(&["a"], None, both));
    }

    #[test]
    fn the_last_of_repeated_options_wins() {
        let parsed = |line| read(line).expect(line);
        assert_eq!(parsed("a --sim --axis causal"), parsed("a --axis causal"));
        assert_eq!(parsed("a --axis causal --sim --sim"), parsed("a --axis simulated"));
        assert_eq!(parsed("a --at event:1 b --at event:2"), parsed("a b --at event:2"));
    }

    #[test]
    fn invalid_arguments_give_a_one_line_error() {
        let wrong = [
            "--nonsense",
            "a --at",
            "a --at 12",
            "a --at finding:",
            "a --at event:-1",
            "a --at event:+1",
            "a --at time:1day",
            "--at event:1",
            "--screenshot p.png",
            "a --screenshot p.jpg",
            "a --svg p.png",
            "--svg p.svg",
            "a --at time:4.591",
            "a --screenshot",
            "a --size 800x600",
            "a --light",
            "a --follow --light",
            "--follow",
            "--compare good",
            "--compare good bad --follow",
            "a --follow --screenshot p.png",
            "a --axis sideways",
            "a --view sideways",
            "a --where term:x",
        ];
        for line in wrong {
            let why = read(line).expect_err(line);
            assert!(!why.is_empty() && !why.contains('\n'), "{line}: {why}");
        }
        let long = parse(["a", "--at", &"x".repeat(10_000)].map(OsString::from)).expect_err("no place");
        assert!(long.len() < 200, "{long}");
        let sizes = [
            "",
            "800",
            "800x",
            "x600",
            "800X600",
            "+800x600",
            "800x600x3",
            "0x0",
            "99x600",
            "800x10001",
            "1e3x900",
            "9000x9000",
        ];
        for size in sizes {
            let why = parse(["a", "--screenshot", "p.png", "--size", size].map(OsString::from)).expect_err(size);
            assert!(why.contains("invalid size"), "{size}: {why}");
        }
    }

    #[test]
    fn help_names_every_option_and_every_key() {
        let help = help();
        for option in [
            "finding:ID",
            "event:N",
            "time:T",
            "--sim",
            "--follow",
            "--screenshot",
            "--svg",
            "--size",
            "--light",
            "--version",
        ] {
            assert!(help.contains(option), "{option}");
        }
        assert!(command::named().filter(|named| !named.keys.is_empty()).all(|named| help.contains(named.title)));
    }
}
