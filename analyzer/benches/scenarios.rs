//! Measures how soon `peerscope search` finds the bugs of a corpus, beside the release that `PEERSCOPE_RELEASED` names.
//!
//! Arguments select parts (`bugs`, `rare`, `rate`, `floor`, `start`) and programs (such as `raft`). It needs Linux, Go, git and patch,
//! and `floor` needs `perf`. The two builds run at the same time, so they need a core each.

#[path = "scenarios/corpus.rs"]
mod corpus;
#[path = "scenarios/rare.rs"]
mod rare;
#[path = "scenarios/search.rs"]
mod search;

use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Barrier;
use std::{env, fs, thread};

use corpus::{CORPUS, Checkout, Program, Version};
use rare::{RARE_BUGS, RareBug};
use search::{Finished, Search};

const PARTS: [&str; 5] = ["bugs", "rare", "rate", "floor", "start"];
const MINUTE: u64 = 60;
const SECONDS_FOR_RATE: u64 = 15;
/// A search counts on from its seed, so these have no scenario in common.
const SEEDS: [u64; 3] = [1, 100_001, 200_001];

/// A binary, and the directory for its copies of the programs.
struct Build {
    binary: PathBuf,
    directory: PathBuf,
}

fn main() {
    if !env::args().any(|word| word == "--bench") {
        return;
    }
    let Some(released) = env::var_os("PEERSCOPE_RELEASED") else {
        println!("not measured: set PEERSCOPE_RELEASED to the absolute path of the last release's binary");
        return;
    };
    let current = env::var_os("PEERSCOPE_TEST_COMMAND").unwrap_or(env!("CARGO_BIN_EXE_peerscope").into());
    let root = Path::new(env!("CARGO_TARGET_TMPDIR")).join("scenarios");
    let builds = [
        Build { binary: released.into(), directory: root.join("released") },
        Build { binary: current.into(), directory: root.join("current") },
    ];
    let names = selected(&CORPUS.map(|program| program.name));
    let programs = Vec::from_iter(CORPUS.iter().filter(|program| names.contains(&program.name)));

    println!("{:<60} {:>9} {:>9} {:>6}", "", "released", "current", "ratio");
    for part in selected(&PARTS) {
        match part {
            "bugs" => bugs(&builds, &programs),
            "rare" => rare(&builds),
            "rate" => programs.iter().for_each(|program| rate(&builds, program)),
            "floor" => programs.iter().for_each(|program| floor(&builds[1], program)),
            _ => row("CPU seconds before the first run, with empty caches", both(&builds, cold_start)),
        }
    }
}

/// Returns those of `all` names that are arguments, or all if none is.
fn selected(all: &[&'static str]) -> Vec<&'static str> {
    let named = Vec::from_iter(all.iter().copied().filter(|name| env::args().any(|word| word == *name)));
    if named.is_empty() { all.to_vec() } else { named }
}

fn both<T: Send>(builds: &[Build; 2], measure: impl Fn(&Build) -> T + Sync) -> [T; 2] {
    thread::scope(|scope| {
        let threads = builds.each_ref().map(|build| scope.spawn(|| measure(build)));
        threads.map(|thread| thread.join().unwrap())
    })
}

fn row(label: &str, [released, current]: [f64; 2]) {
    println!("{label:<60} {released:>9.1} {current:>9.1} {:>6.2}", current / released);
}

impl Build {
    /// Writes `program`, and builds it, so that neither binary compiles while the other is measured.
    fn prepare(&self, program: &Program, version: Version) -> Checkout {
        let copy = program.write(&self.directory, version);
        Search::start(&mut self.search(&copy, SEEDS[0], 1), &copy).stop();
        copy
    }

    fn search(&self, copy: &Checkout, seed: u64, seconds: u64) -> Command {
        let options = format!("search -j 1 --values never --format json --seed {seed} --for {seconds}s");
        let mut command = Command::new(&self.binary);
        command.args(options.split(' ')).arg("-o").arg(&copy.runs).args(copy.arguments.split(' '));
        command.current_dir(&copy.package).envs(copy.variable).env_remove("CARGO_TARGET_DIR");
        command
    }
}

/// Calls `measure` with each build and its copy of `program`.
fn with_copies<T: Send>(
    builds: &[Build; 2],
    program: &Program,
    version: Version,
    measure: impl Fn(&Build, &Checkout) -> T + Sync,
) -> [T; 2] {
    let copies = both(builds, |build| build.prepare(program, version));
    both(builds, |build| {
        let own = copies.iter().find(|copy| copy.package.starts_with(&build.directory)).unwrap();
        measure(build, own)
    })
}

/// What one build has achieved in a program with bugs.
#[derive(Default)]
struct Hunt {
    /// The mean over all seeds. A search that misses a bug counts with its whole time.
    cpu_seconds: f64,
    missed: Vec<String>,
    scenarios: f64,
}

fn hunt(build: &Build, copy: &Checkout) -> Hunt {
    let mut hunt = Hunt::default();
    for seed in SEEDS {
        let mut search = Search::start(&mut build.search(copy, seed, MINUTE), copy);
        hunt.missed.extend(search.await_bugs(&copy.bugs));
        hunt.cpu_seconds += search.cpu_seconds() / SEEDS.len() as f64;
        if seed == SEEDS[0] {
            hunt.scenarios = search.finish().scenarios;
        } else {
            search.stop();
        }
    }
    hunt
}

fn bugs(builds: &[Build; 2], programs: &[&Program]) {
    let mut total = [0.0; 2];
    for program in programs {
        let name = program.name;
        let [released, current] = with_copies(builds, program, Version::WithBugs, hunt);
        row(&format!("{name}: CPU seconds until its bugs are found"), [released.cpu_seconds, current.cpu_seconds]);
        row(&format!("{name}: scenarios in a minute, with bugs"), [released.scenarios, current.scenarios]);
        for (build, missed) in [("released", &released.missed), ("current", &current.missed)] {
            if !missed.is_empty() {
                println!("  the {build} build has MISSED {}", missed.join(", "));
            }
        }
        total[0] += released.cpu_seconds;
        total[1] += current.cpu_seconds;
    }
    row("CPU seconds until all known bugs are found", total);
}

/// Gives each rare bug a search of the default length, with the tests of its Raft, and counts the failed runs.
fn rare(builds: &[Build; 2]) {
    let mut sums = [0.0; 2];
    for bug in &RARE_BUGS {
        let results = hit(builds, bug);
        let per_minute = results.map(|it| it.failed / it.cpu_seconds * MINUTE as f64);
        row(&format!("{}: {}", bug.design, bug.name), per_minute);
        let [released, current] = results.map(|it| format!("{} failed runs and {} scenarios", it.failed, it.scenarios));
        println!("  released: {released}; current: {current}");
        sums = [sums[0] + per_minute[0], sums[1] + per_minute[1]];
    }
    row("hits of a rare bug per CPU minute, on average", sums.map(|sum| sum / RARE_BUGS.len() as f64));
}

fn hit(builds: &[Build; 2], bug: &RareBug) -> [Finished; 2] {
    // The bugs were chosen by their rates with the first seed.
    let seed = SEEDS[1];
    let built = Barrier::new(builds.len());
    both(builds, |build| {
        let copy = corpus::write_rare(&build.directory, bug);
        Search::start(&mut build.search(&copy, seed, 1), &copy).stop();
        built.wait();
        Search::start(&mut build.search(&copy, seed, MINUTE), &copy).finish()
    })
}

fn rate(builds: &[Build; 2], program: &Program) {
    let results = with_copies(builds, program, Version::Correct, |build, copy| {
        Search::start(&mut build.search(copy, SEEDS[0], SECONDS_FOR_RATE), copy).finish()
    });
    let name = program.name;
    row(&format!("{name}: scenarios per CPU second"), results.map(|it| it.scenarios / it.cpu_seconds));
    row(
        &format!("{name}: elapsed time, in percent of CPU time"),
        results.map(|it| 100.0 * it.seconds / it.cpu_seconds),
    );
}

/// Prints how fast a search would be if only the program's own functions took time, without what they call.
fn floor(build: &Build, program: &Program) {
    let name = program.name;
    let copy = build.prepare(program, Version::Correct);
    let mut command = build.search(&copy, SEEDS[0], SECONDS_FOR_RATE);
    // Go strips its test binaries.
    let search = Search::start(command.env("GOFLAGS", "-ldflags=-s=false"), &copy);
    let percent = search.percent_in(program.own_code, &build.directory.join("perf.data"));
    let result = search.finish();
    match percent {
        Some(percent) => {
            let rate = result.scenarios / result.cpu_seconds * 100.0 / percent;
            println!(
                "{name}: its own code takes {percent:.1}%, so it alone would allow {rate:.0} scenarios per CPU second"
            );
        }
        None => println!("{name}: the floor was not measured, because `perf` has failed"),
    }
}

fn cold_start(build: &Build) -> f64 {
    let copy = CORPUS[0].write(&build.directory, Version::Correct);
    let caches = build.directory.join("caches");
    let _ = fs::remove_dir_all(&caches);
    let mut command = build.search(&copy, SEEDS[0], MINUTE);
    command.env("XDG_CACHE_HOME", &caches).env("GOCACHE", caches.join("go"));
    let search = Search::start(&mut command, &copy);
    let seconds = search.cpu_of_build;
    search.stop();
    seconds
}
