//! The `kernel` subcommand, which records a kernel: a minimal version of a published concurrency bug. The kernel runs
//! in a child process, which is killed if it hangs. Without a name, the subcommand lists all kernels.

use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::time::Duration;

use peerscope::Builder;
use peerscope_samples::asleep::{all_asleep, has_final_census};
use peerscope_samples::kernels::{self, KERNELS, Kernel, LUCK};

use super::run::Options;

/// A kernel's variants: with its bug, and fixed. `unpromised` is another name for `buggy`.
const VARIANTS: [&str; 3] = ["buggy", "fixed", "unpromised"];

/// Records the named kernel, or lists all kernels.
pub(crate) fn kernel(name: Option<&str>, options: &Options) -> Result<(), String> {
    let Some(name) = name else {
        // A closed pipe is not an error: the reader has stopped early, as `head` does.
        let _ = std::io::stdout().write_all(list().as_bytes());
        return Ok(());
    };
    let (kernel, variant) = choose(name, options)?;
    let path = options.output.clone().unwrap_or_else(|| PathBuf::from(format!("{}.{variant}.pscope", kernel.name)));
    let hangs = record(kernel, variant, &path)?;
    println!("{} ({variant}): {}", kernel.name, if hangs { "hung, and was killed" } else { "ended" });
    println!("trace: {}", path.display());
    Ok(())
}

fn list() -> String {
    let row = |kernel: &Kernel| {
        format!(
            "{:<17} {:<29} {:<25} {}\n",
            kernel.name,
            kernel.source,
            kernel.category.name(),
            kernel.expect.join(", ")
        )
    };
    KERNELS.iter().chain(LUCK).map(row).collect()
}

fn choose(name: &str, options: &Options) -> Result<(&'static Kernel, &'static str), String> {
    let kernel =
        kernels::find(name).ok_or_else(|| format!("unknown kernel {name:?}; see `peerscope-samples kernel`"))?;
    let wanted = options.variant().unwrap_or(VARIANTS[0]);
    let variant = VARIANTS.into_iter().find(|variant| *variant == wanted);
    variant
        .map(|variant| (kernel, variant))
        .ok_or_else(|| format!("unknown variant {wanted:?}: expected one of {}", VARIANTS.join(", ")))
}

/// Runs the kernel in a child process, and returns whether it hung.
fn record(kernel: &Kernel, variant: &str, path: &Path) -> Result<bool, String> {
    let program = std::env::current_exe().map_err(|error| format!("cannot locate the current executable: {error}"))?;
    let mut run = Command::new(program);
    run.args(["play-kernel", kernel.name, "--variant", variant, "-o"]).arg(path);
    let mut child = run.spawn().map_err(|error| format!("cannot run the kernel: {error}"))?;
    let hangs = until_still(&mut child, path).map_err(|error| error.to_string())?;
    if hangs {
        child.kill().map_err(|error| format!("cannot kill the kernel: {error}"))?;
    }
    let status = child.wait().map_err(|error| error.to_string())?;
    // In a release build, a thread's panic aborts the process.
    let panicked = cfg!(panic = "abort") && variant != "fixed" && status.code().is_none();
    if hangs || panicked || status.success() { Ok(hangs) } else { Err(format!("{} failed: {status}", kernel.name)) }
}

/// Waits until the process exits or all its threads are blocked forever. Returns whether it hangs.
fn until_still(child: &mut Child, trace: &Path) -> std::io::Result<bool> {
    /// The polling interval. The result depends on the threads' states, not on elapsed time.
    const PACE: Duration = Duration::from_millis(1);
    if !cfg!(target_os = "linux") {
        child.kill()?;
        return Err(std::io::Error::other("recording a kernel requires Linux, where a hang shows in /proc"));
    }
    let mut before = None;
    while child.try_wait()?.is_none() {
        let now = all_asleep(child.id());
        // The main thread only waits for the others, so if it is the only thread left, it is about to exit.
        if now == before && now.as_ref().is_some_and(|threads| threads.len() > 1) && has_final_census(trace) {
            return Ok(true);
        }
        before = now;
        std::thread::sleep(PACE);
    }
    Ok(false)
}

/// Runs the kernel in this process, for [`record`], or without `--output` for `peerscope soak`.
pub(crate) fn play(name: &str, options: &Options) -> Result<(), String> {
    let (kernel, variant) = choose(name, options)?;
    if let Some(path) = &options.output {
        let builder = Builder::new(path).meta("kernel", kernel.name).meta("variant", variant);
        builder.start().map_err(|error| error.to_string())?;
    }
    let ended = kernel.run(variant != "fixed");
    // The bug may make a thread panic. In the fixed variant, a panic is an error.
    if variant == "fixed" { ended } else { Ok(()) }
}
