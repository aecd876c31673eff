//! A fuzzer that feeds damaged traces to the readers and the analyzer. It checks that they do not panic, and that they
//! use memory and time in proportion to the input.
//!
//! ```text
//! cargo run --profile fuzz --manifest-path trace-macros/fuzz/Cargo.toml -- [--seconds N] [--seed N] [--save DIR] TRACE...
//! cargo run --profile fuzz --manifest-path trace-macros/fuzz/Cargo.toml -- --as-they-are TRACE...
//! ```
//!
//! The best seed inputs are real traces of many kinds: those in `samples/tests/reports/`, and those from
//! `cargo run -p peerscope-samples` or `PEERSCOPE_TRACE=... cargo test`. Each is damaged in the native format
//! ([`damage::file`]) and as JSON Lines ([`damage::text`]), or changed into a valid but nonsensical trace
//! ([`nonsense`]).
//!
//! A failing input is saved in `DIR`, by default the working directory. The `--seed` in the failure message reproduces
//! it in the first execution. `--as-they-are` runs traces without damaging them, for example a saved one. `corpus/`
//! keeps the inputs that once failed.
//!
//! The fuzzer runs on stable Rust. It is guided by knowledge of the format, not by coverage.

mod counting;
mod damage;
mod nonsense;
mod survive;

use std::error::Error;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::{Duration, Instant};

use peerscope_format::wire::Image;

use crate::counting::peak;
use crate::damage::Random;
use crate::survive::Survived;

/// The memory allowed regardless of the input's size: enough for the largest chunk or line.
const MEMORY_FIXED: usize = 16 << 20;
/// The memory allowed per byte of input. The shortest records take three bytes, while an event takes dozens in the
/// model, and as many again in the ordering and the detectors.
const MEMORY_TIMES: usize = 200;
/// The time limit per input. No input of the size of those in the corpus should take this long on any machine.
const TIME: Duration = Duration::from_secs(20);

struct Arguments {
    seconds: u64,
    seed: u64,
    save: PathBuf,
    as_they_are: bool,
    traces: Vec<PathBuf>,
}

/// A seed trace, in both formats. One that is given as JSON Lines has only that form.
struct Whole {
    file: Vec<u8>,
    text: Vec<u8>,
    chunk_size: usize,
}

/// The statistics of the run so far.
#[derive(Default)]
struct Tally {
    executions: u64,
    refused: u64,
    events: u64,
    most_memory: usize,
    most_time: Duration,
}

fn main() -> ExitCode {
    match arguments().and_then(|arguments| run(&arguments)) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("peerscope-fuzz: {error}");
            ExitCode::from(2)
        }
    }
}

fn arguments() -> Result<Arguments, Box<dyn Error>> {
    use lexopt::prelude::*;
    let mut arguments = Arguments { seconds: 60, seed: 0, save: ".".into(), as_they_are: false, traces: Vec::new() };
    let mut parser = lexopt::Parser::from_env();
    while let Some(argument) = parser.next()? {
        match argument {
            Long("seconds") => arguments.seconds = parser.value()?.parse()?,
            Long("seed") => arguments.seed = parser.value()?.parse()?,
            Long("save") => arguments.save = parser.value()?.into(),
            Long("as-they-are") => arguments.as_they_are = true,
            Value(trace) => arguments.traces.push(trace.into()),
            _ => return Err(argument.unexpected().into()),
        }
    }
    if arguments.traces.is_empty() {
        return Err("name traces to begin with".into());
    }
    Ok(arguments)
}

/// Returns the format of a trace, judging by its file name.
fn form(path: &Path) -> &'static str {
    if path.extension().is_some_and(|extension| extension == "jsonl") { "jsonl" } else { "pscope" }
}

fn whole(path: &Path) -> Result<Whole, Box<dyn Error>> {
    let file = std::fs::read(path)?;
    if form(path) == "jsonl" {
        return Ok(Whole { text: file, file: Vec::new(), chunk_size: 0 });
    }
    let (image, _) =
        Image::read(&mut std::io::Cursor::new(&file)).map_err(|error| format!("{}: {error}", path.display()))?;
    let head = peerscope_format::wire::FileHead::decode(&file)?;
    Ok(Whole { text: survive::to_json(&image), file, chunk_size: head.chunk_size as usize })
}

/// Runs the fuzzer, and returns whether all inputs passed.
fn run(arguments: &Arguments) -> Result<bool, Box<dyn Error>> {
    if arguments.as_they_are {
        return as_they_are(&arguments.traces);
    }
    let corpus = arguments.traces.iter().map(|path| whole(path)).collect::<Result<Vec<_>, _>>()?;
    let (begin, mut said) = (Instant::now(), Instant::now());
    let mut tally = Tally::default();
    while begin.elapsed().as_secs() < arguments.seconds {
        let seed = arguments.seed + tally.executions;
        let (input, form) = make(&corpus, seed);
        if let Err(why) = execute(&input, form, &mut tally) {
            let saved = arguments.save.join(format!("damaged-{seed}.{form}"));
            std::fs::write(&saved, input)?;
            println!("seed {seed}: {why}; saved as {}", saved.display());
            return Ok(false);
        }
        if said.elapsed().as_secs() >= 60 {
            said = Instant::now();
            println!("{tally}");
        }
    }
    println!("{tally}");
    Ok(true)
}

/// Checks the traces without damaging them, and returns whether all passed. It continues after a failure.
fn as_they_are(traces: &[PathBuf]) -> Result<bool, Box<dyn Error>> {
    let mut tally = Tally::default();
    let mut all = true;
    for path in traces {
        if let Err(why) = execute(&std::fs::read(path)?, form(path), &mut tally) {
            println!("{}: {why}", path.display());
            all = false;
        }
    }
    println!("{tally}");
    Ok(all)
}

/// Generates the input for `seed`, and returns it with its format.
fn make(corpus: &[Whole], seed: u64) -> (Vec<u8>, &'static str) {
    let mut random = Random::new(seed);
    let whole = &corpus[random.below(corpus.len())];
    let other = &corpus[random.below(corpus.len())];
    match random.below(8) {
        0 => (damage::text(&whole.text, &mut random), "jsonl"),
        1 | 2 => (nonsense::confused(&whole.text, &mut random), "jsonl"),
        3 | 4 => (nonsense::invented(&mut random), "jsonl"),
        _ if whole.file.is_empty() => (damage::text(&whole.text, &mut random), "jsonl"),
        _ => (damage::file(&whole.file, &other.file, whole.chunk_size, &mut random), "pscope"),
    }
}

fn execute(input: &[u8], form: &str, tally: &mut Tally) -> Result<(), String> {
    let begin = Instant::now();
    let work = || if form == "jsonl" { survive::text(input) } else { survive::file(input) };
    let (memory, survived) = peak(|| catch_unwind(AssertUnwindSafe(work)));
    let time = begin.elapsed();
    match survived {
        Err(_) => return Err("it panicked".into()),
        Ok(_) if memory > MEMORY_FIXED + MEMORY_TIMES * input.len() => {
            return Err(format!("{memory} bytes of memory for {} of input", input.len()));
        }
        Ok(_) if time > TIME => return Err(format!("{time:?} for {} bytes of input", input.len())),
        Ok(Survived::Refused) => tally.refused += 1,
        Ok(Survived::Judged(events)) => tally.events += events as u64,
    }
    tally.executions += 1;
    tally.most_memory = tally.most_memory.max(memory);
    tally.most_time = tally.most_time.max(time);
    Ok(())
}

impl std::fmt::Display for Tally {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Tally { executions, refused, events, most_memory, most_time } = self;
        let memory = most_memory >> 20;
        write!(
            out,
            "{executions} executions, {refused} refused whole; {events} events judged; at most {memory} MiB, {most_time:?}"
        )
    }
}
