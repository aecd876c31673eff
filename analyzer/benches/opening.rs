//! Benchmarks opening a large trace, from reading the file to computing all derived facts and a report. It measures the
//! time, the peak memory and the memory still in use afterwards.
//!
//! Run it with `cargo bench -p peerscope-analyzer --bench opening`. The default sizes are 1 M and 10 M events; pass
//! others as arguments. With `-- 100000000` the file takes 1 GB, and generating it takes 2 GB of memory and a minute.
//!
//! The trace is synthetic, and is written in two layouts. One has all events in order, as an importer writes them. The
//! other has chunks per task that must be merged, as the recorder writes them. The argument `recorded` selects only the
//! second layout.

mod common;

use std::fs::File;
use std::hint::black_box;
use std::path::{Path, PathBuf};
use std::time::Duration;

use peerscope_detect::facts::Facts;
use peerscope_report::report::{self, Options};
use peerscope_trace::read;
use peerscope_trace::testing::synthetic::{lab, recorded};

use self::common::{forget_peak, resident, timed};

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).filter(|argument| !argument.starts_with('-')).collect();
    if let Some(path) = arguments.first().map(Path::new).filter(|path| path.exists()) {
        println!("  at its peak {:.1} bytes an event", open(path, "a file"));
        return;
    }
    let sizes: Vec<u64> = arguments.iter().filter_map(|argument| argument.parse().ok()).collect();
    let folder = tempfile::tempdir().expect("a folder");
    for size in if sizes.is_empty() { vec![1_000_000, 10_000_000] } else { sizes } {
        let forms = [("in order", lab as fn(u64) -> _), ("recorded", recorded)];
        let is_wanted = |form: &str| form == "recorded" || !arguments.iter().any(|argument| argument == "recorded");
        for (form, make) in forms.into_iter().filter(|(form, _)| is_wanted(form)) {
            let path = folder.path().join("lab.pscope");
            make(size).write_to(&mut File::create(&path).expect("a file")).expect("room for a trace");
            // A peak is only known of what comes after the making: the best of three would hide it.
            let peak = open(&path, form);
            println!("  at its peak {peak:.1} bytes an event");
        }
    }
}

/// Opens the trace and tells what each step costs; returns the bytes an event that the process had at its peak.
fn open(path: &Path, form: &str) -> f64 {
    forget_peak();
    let before = resident("VmRSS:");
    let paths: Vec<PathBuf> = vec![path.to_owned()];
    let (image, imaged) = timed(|| read::image(path).expect("our own trace"));
    drop(image);
    let ((trace, problems), reading) = timed(|| read::read(&paths).expect("our own trace"));
    let events = trace.len() as f64;
    let each = |bytes: usize| bytes.saturating_sub(before) as f64 / events;
    let read = each(resident("VmRSS:"));
    let facts = Facts::new(&trace, &problems);
    let ((), computing) = timed(|| facts.compute_for_view());
    let derived = each(resident("VmRSS:"));
    let (report, checking) = timed(|| report::check_facts(&facts, &Options::default()));
    let checked = each(resident("VmRSS:"));
    println!(
        "{events} events, {form}, {:.1} bytes each in the file",
        path.metadata().map_or(0, |file| file.len()) as f64 / events
    );
    println!(
        "  ms          read {:.0} (its bytes alone {:.0}), facts {:.0}, check {:.0}: {:.1} M events/s",
        ms(reading),
        ms(imaged),
        ms(computing),
        ms(checking),
        events / (reading + computing + checking).as_secs_f64() / 1e6,
    );
    println!(
        "  resident    {read:.1} bytes an event of the trace, {derived:.1} with the facts of a picture, {checked:.1} with those of a check"
    );
    black_box(report);
    each(resident("VmHWM:"))
}

fn ms(time: Duration) -> f64 {
    time.as_secs_f64() * 1e3
}
