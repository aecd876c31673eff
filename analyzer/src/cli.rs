//! The command line: parsing, dispatch and exit statuses. Each command has a module with its `Args` and `run`.

mod args;
mod ask;
mod bugs;
mod check;
mod companion;
mod confirm;
mod convert;
mod diff;
mod explain;
mod export;
mod generate;
mod info;
mod input;
mod live;
mod log;
mod output;
mod progress;
mod run;
mod runs;
mod search;
mod soak;
mod state;
mod stats;
mod stuck;
mod test;

use std::ffi::OsString;
use std::io;
use std::path::Path;

use clap::builder::Resettable;
use clap::error::{ContextKind, ErrorKind};
use clap::{Arg, ColorChoice, CommandFactory, FromArgMatches, ValueEnum};
use peerscope_report::report::escape::Escaped;
use peerscope_run::captured::Tail;
use peerscope_run::os;
use peerscope_search::results::Exit;

use self::companion::{mcp, view};

/// Why a command could not do its work.
#[derive(Debug)]
pub(crate) enum Failure {
    /// The arguments are invalid. The message explains what is expected.
    Usage(String),
    /// The input cannot be used, or the output cannot be written.
    Input(String),
    /// The code does not compile, with these messages.
    Build(Tail),
    /// The reader closed our output pipe.
    Pipe,
}

impl Failure {
    /// Returns a function that turns an I/O error into a failure that names `path`.
    pub(crate) fn at(path: &Path) -> impl Fn(io::Error) -> Failure + Copy {
        move |error| Failure::Input(format!("{}: {error}", path.display()))
    }
}

impl From<peerscope_run::Error> for Failure {
    fn from(error: peerscope_run::Error) -> Self {
        match error {
            peerscope_run::Error::Build(messages) => Failure::Build(Tail(messages)),
            peerscope_run::Error::Usage(message) => Failure::Usage(message),
            other => Failure::Input(other.to_string()),
        }
    }
}

impl From<Failure> for peerscope_run::Error {
    fn from(failure: Failure) -> Self {
        match failure {
            Failure::Usage(message) => peerscope_run::Error::Usage(message),
            Failure::Input(message) => peerscope_run::Error::Other(message),
            Failure::Build(messages) => peerscope_run::Error::Build(messages.0),
            Failure::Pipe => peerscope_run::Error::Other("the output was closed".into()),
        }
    }
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::BrokenPipe => Failure::Pipe,
            _ => Failure::Input(format!("cannot write the output: {error}")),
        }
    }
}

const HELP: &str = "\
Examples:
  peerscope test --log --columns -- go test -run 3C
  peerscope run -o traces -- cargo run
  peerscope check traces
  peerscope view
  peerscope search -- go test ./...
  peerscope confirm -- go test ./...

Exit status (`search`, `test`, `confirm`, `run`, `soak`, `diff`, `stuck` and `view` describe their own):
  0  no errors found
  1  errors found
  2  invalid arguments or unreadable input
  3  with --strict: no errors found, but the check has coverage gaps";

/// Print, check and view the runs of concurrent Go and Rust programs, and search for their rare bugs
#[derive(clap::Parser)]
#[command(name = "peerscope", bin_name = "peerscope", version = env!("PEERSCOPE_VERSION"), after_help = HELP)]
#[command(args_override_self = true, max_term_width = 100)]
struct Cli {
    /// Color the output; `auto` colors a terminal unless NO_COLOR is set
    #[arg(long, global = true, value_name = "WHEN", default_value_t, display_order = 100)]
    color: ColorChoice,
    #[command(subcommand)]
    command: Command,
}

#[derive(clap::Subcommand)]
enum Command {
    Test(test::Args),
    Run(run::Args),
    Log(log::Args),
    Check(check::Args),
    Stuck(stuck::Args),
    State(state::Args),
    Explain(explain::Args),
    Soak(soak::Args),
    Diff(diff::Args),
    View(view::Args),
    Search(search::Args),
    Confirm(confirm::Args),
    Bugs(bugs::Args),
    Print(ask::print::Args),
    Lines(ask::lines::Args),
    Follow(ask::follow::Args),
    Why(ask::why::Args),
    Stats(stats::Args),
    Export(export::Args),
    Info(info::Args),
    Convert(convert::Args),
    Mcp(mcp::Args),
    Completions(generate::Completions),
    Man(generate::Man),
}

/// The headings of `--help`, each with its first command.
const GROUPS: [(&str, &str); 7] = [
    ("test", "Record a run, and print its lines"),
    ("check", "Check runs"),
    ("view", "View a run"),
    ("search", "Search for rare failures, by simulating your tests"),
    ("print", "Ask about a simulated run, from `search` or `test --simulate`"),
    ("stats", "Use a trace in scripts"),
    ("mcp", "Set up"),
];

fn grouped_commands(all: &clap::Command) -> String {
    let mut text = String::new();
    for command in all.get_subcommands() {
        if let Some((_, heading)) = GROUPS.iter().find(|(first, _)| *first == command.get_name()) {
            text += &format!("\n{heading}:\n");
        }
        text += &format!("  {:13}{}\n", command.get_name(), command.get_about().cloned().unwrap_or_default());
    }
    text.trim_start().to_owned() + "\n"
}

/// The complete definition. An option's value may start with a hyphen, as in `--peer -1`.
fn definition() -> clap::Command {
    let allow_hyphens = |arg: Arg| {
        if !arg.is_positional() && arg.get_action().takes_values() { arg.allow_hyphen_values(true) } else { arg }
    };
    // `search` and `confirm` always simulate and search, so options that need either one are allowed.
    let always = |arg: Arg| arg.requires(Resettable::Reset);
    let command = Cli::command();
    let template = format!(
        "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{}Options:\n{{options}}{{after-help}}",
        grouped_commands(&command)
    );
    command
        .help_template(template)
        .mut_subcommands(|command| command.mut_args(allow_hyphens))
        .mut_subcommand("search", |it| it.mut_arg("faults", always))
        .mut_subcommand("confirm", |it| it.mut_arg("faults", always))
}

/// Runs the command line `args`, which starts with the program's name.
pub(crate) fn dispatch(args: &[OsString]) -> Exit {
    os::tune_allocator();
    os::directory::respell();
    let args = &os::directory::with_real_packages(args)[..];
    #[cfg(windows)]
    os::enable_escape_sequences();
    // Accept the spellings that clap rejects: `--` before the command, and surplus arguments to `help`.
    let args = match args {
        [_, first, ..] if first == "--" => &args[1..],
        [_, first, topic, ..] if first == "help" => {
            &args[..if topic.to_string_lossy().starts_with('-') { 2 } else { 3 }]
        }
        _ => args,
    };
    let cli = match definition().try_get_matches_from(args).and_then(|matches| Cli::from_arg_matches(&matches)) {
        Ok(cli) => cli,
        Err(error) => {
            print_clap_message(args, &error);
            return if error.use_stderr() { failure_status(args) } else { Exit::Clean };
        }
    };
    let is_document = match &cli.command {
        Command::Test(args) => args.format != args::ReportFormat::Text,
        Command::Search(args) => args.is_document(),
        Command::Confirm(args) => args.format != args::ReportFormat::Text,
        _ => false,
    };
    // These formats embed parts of the text report.
    output::set_color(if is_document { ColorChoice::Never } else { cli.color });
    let result = match cli.command {
        Command::Confirm(args) => confirm::run(args),
        Command::Bugs(args) => bugs::run(args),
        Command::Search(args) => search::run(args),
        Command::Mcp(args) => mcp::run(args),
        Command::Print(args) => ask::print::run(args),
        Command::Lines(args) => ask::lines::run(args),
        Command::Follow(args) => ask::follow::run(args),
        Command::Why(args) => ask::why::run(args),
        Command::View(args) if args.wants_help() => Ok(dispatch(&["peerscope", "help", "view"].map(OsString::from))),
        Command::View(args) => view::run(args),
        Command::Test(args) => test::run(args),
        Command::Check(args) => check::run(args),
        Command::Stuck(args) => stuck::run(args),
        Command::State(args) => state::run(args),
        Command::Log(args) => log::run(args),
        Command::Stats(args) => stats::run(args),
        Command::Export(args) => export::run(args),
        Command::Info(args) => info::run(args),
        Command::Explain(args) => explain::run(args),
        Command::Convert(args) => convert::run(args),
        Command::Run(args) => run::run(args),
        Command::Soak(args) => soak::run(args),
        Command::Diff(args) => diff::run(args),
        Command::Completions(args) => args.run(definition()),
        Command::Man(args) => args.run(definition()),
    };
    match result {
        Ok(exit) => exit,
        Err(Failure::Pipe) => Exit::Clean,
        Err(failure) => {
            complain(&failure);
            failure_status(args)
        }
    }
}

/// The status for a failure of `peerscope` itself, even if `args` do not parse.
fn failure_status(args: &[OsString]) -> Exit {
    let is_command = |pair: &&[OsString]| pair[0] != "--color" && !pair[1].to_string_lossy().starts_with("--color");
    match args.windows(2).find(is_command) {
        Some(pair) if pair[1] == "run" => run::FAILED,
        _ => Exit::Unusable,
    }
}

/// Prints help, the version or a usage error. Clap quotes arguments verbatim, control characters included, so the message
/// comes from parsing an escaped copy of them.
fn print_clap_message(args: &[OsString], error: &clap::Error) {
    let args: Vec<_> = args.iter().map(|arg| Escaped(arg.display()).to_string()).collect();
    let colors = args.windows(2).take_while(|pair| pair[1] != "--").filter_map(|pair| {
        let value = if pair[0] == "--color" { &pair[1] } else { pair[1].strip_prefix("--color=")? };
        ColorChoice::from_str(value, false).ok()
    });
    let mut command = definition().color(colors.last().unwrap_or_default());
    let escaped = command.try_get_matches_from_mut(&args).err().filter(|escaped| escaped.kind() == error.kind());
    let mut message = escaped.unwrap_or_else(|| command.error(error.kind(), error.kind()));
    // Clap suggests passing an unknown option after `--`, where it would become the program to run.
    let subcommand = args.get(1).and_then(|name| command.find_subcommand(name));
    let runs_program = subcommand.is_some_and(|it| it.get_arguments().any(Arg::is_trailing_var_arg_set));
    if runs_program && message.kind() == ErrorKind::UnknownArgument {
        message.remove(ContextKind::Suggested);
    }
    // If the stream is closed, only the exit status is left.
    let _ = message.print();
}

/// Prints a failure to stderr.
fn complain(failure: &Failure) {
    match failure {
        Failure::Usage(message) => input::say(&[format!("{message} (see `peerscope --help`)")]),
        Failure::Input(message) => input::say(&[message]),
        Failure::Build(messages) => {
            let _ = messages.write(&mut io::stderr());
            input::say(&["the build failed; fix the errors above"]);
        }
        Failure::Pipe => {}
    }
}
