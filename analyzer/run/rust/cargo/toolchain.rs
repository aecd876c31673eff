//! Builds the embedded scheduler with the user's Rust, and the program through which Cargo uses it.
//!
//! The compiler's flags come from a wrapper of `rustc`, because `RUSTFLAGS` would replace those of the user's configuration.

use std::ffi::OsStr;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};

use peerscope_scheduler::SOURCES;

use super::gaps::Gap;
use crate::{Error, Observer, cache, captured, private};

/// The files of `analyzer/run/rust/lab/runtime`, by relative path.
const LAB_SOURCES: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/lab_sources.rs"));
const LIBRARY: &str = "libpeerscope_scheduler.so";

pub(super) const TARGET: &str =
    if cfg!(target_arch = "aarch64") { "aarch64-unknown-linux-gnu" } else { "x86_64-unknown-linux-gnu" };

/// The minor version of the oldest Rust that compiles the runtime of labs.
pub(super) const OLDEST_FOR_LABS: u32 = 88;

/// Set to `off` to leave atomic operations as they are.
const ATOMICS_VARIABLE: &str = "PEERSCOPE_ATOMICS";

/// ThreadSanitizer's pass turns each atomic operation into a call. Without the sanitizer it changes nothing else.
const ATOMICS: [&str; 3] =
    ["-Cpasses=tsan", "-Cllvm-args=-tsan-instrument-func-entry-exit=0", "-Cllvm-args=-tsan-instrument-memintrinsics=0"];

/// Turns `fetch_max` and `fetch_min`, which that pass leaves out, into loops. It does the same to some other operations, so
/// only the crates that need it get it.
const EXPANSION: &str = "-Cpasses=atomic-expand";

/// The names of the program in `scheduler/tools`.
const WRAPPER: &str = "wrapper";
const RUNNER: &str = "peerscope-runner";

pub(super) struct Toolchain {
    /// Has the library, the program and their source.
    pub(super) directory: PathBuf,
    /// Whether atomic operations are points of the schedule.
    pub(super) has_atomics: bool,
    has_expansion: bool,
    /// As rustup knows it, and as `rustc -vV` describes it.
    name: Option<String>,
    pub(super) version: String,
}

fn compiler(name: Option<&str>) -> Command {
    let mut command = Command::new(env::var_os("RUSTC").unwrap_or("rustc".into()));
    command.envs(name.map(|name| ("RUSTUP_TOOLCHAIN", name))).stdin(Stdio::null());
    command
}

impl Toolchain {
    /// `name` selects one of rustup's toolchains. Otherwise the working directory does.
    pub(super) fn prepare(name: Option<&str>, observer: &dyn Observer) -> Result<Toolchain, Error> {
        let rustc = || compiler(name);
        let version = rustc().arg("-vV").output();
        let version =
            version.map_err(|_| Error::Other("cannot run `rustc`; install Rust (https://rustup.rs)".into()))?;
        if !version.status.success() {
            return Err(Error::Other(format!(
                "`rustc -vV` failed: {}\nif a `rust-toolchain` file asks for an old Rust, use `cargo +stable`",
                String::from_utf8_lossy(&version.stderr).trim()
            )));
        }
        let version = String::from_utf8_lossy(&version.stdout).into_owned();
        let host = version.lines().find_map(|line| line.strip_prefix("host: ")).unwrap_or("an unknown system");
        if host != TARGET {
            return Err(unsupported(host));
        }
        let directory = cache::directory(&format!("rust/{}", cache::key((SOURCES, TARGET))))?;
        let _lock = cache::lock(&directory)?;
        if !directory.join(LIBRARY).is_file() {
            observer.note("building the scheduler for Rust (first use only)");
            cache::unpack(&directory, SOURCES)?;
            // A project may ask for a Rust that is too old for the scheduler. Any other will do.
            let default = || {
                let mut default = rustc();
                default.current_dir(&directory).env_remove("RUSTUP_TOOLCHAIN");
                default
            };
            build(rustc, &directory).or_else(|failure| build(default, &directory).map_err(|_| failure))?;
        }
        let works = |name: &str, method: &str, flags: &[&str]| {
            let probed = directory.join(format!("{name}-{}", cache::key(&version)));
            probed.is_file() || instruments(rustc(), method, flags).map(|()| private::create(&probed)).is_some()
        };
        let is_wanted = env::var_os(ATOMICS_VARIABLE).is_none_or(|value| value != "off");
        let has_atomics = is_wanted && works("atomics", "swap", &[]);
        let has_expansion = has_atomics && works("expansion", "fetch_max", &[EXPANSION]);
        Ok(Toolchain { directory, has_atomics, has_expansion, name: name.map(String::from), version })
    }

    /// A compiler that is never run.
    #[cfg(test)]
    pub(super) fn of_version(version: &str) -> Toolchain {
        let version = version.into();
        Toolchain { directory: PathBuf::new(), has_atomics: true, has_expansion: true, name: None, version }
    }

    /// What a build with this compiler cannot check.
    pub(super) fn gap(&self) -> Option<Gap> {
        let text = format!(
            "locks and atomic operations, so a search is much weaker, because they are not instrumented; use a current \
             stable Rust, without {ATOMICS_VARIABLE}=off"
        );
        (!self.has_atomics).then(|| Gap::lesser(text))
    }

    /// Builds the library that the copy of a lab calls, beside its source. Returns `None` if this Rust is too old for it.
    pub(super) fn lab_runtime(&self, observer: &dyn Observer) -> Result<Option<PathBuf>, Error> {
        let minor = self.version.split('.').nth(1).and_then(|minor| minor.parse::<u32>().ok());
        if minor.is_some_and(|minor| minor < OLDEST_FOR_LABS) {
            return Ok(None);
        }
        let key = cache::key((LAB_SOURCES, &self.version));
        let (source, _lock) = (self.directory.join(format!("lab-{key}")), cache::lock(&self.directory)?);
        let library = source.join(format!("libpeerscope_lab-{key}.rlib"));
        if !library.is_file() {
            observer.note("building the runtime for Rust labs (first use only)");
            cache::unpack(&source, LAB_SOURCES)?;
            let (mut rustc, partial) = (compiler(self.name.as_deref()), source.join("partial.rlib"));
            rustc.args(["--edition=2024", "--cap-lints=allow", "--crate-type=rlib", "--crate-name=peerscope_lab"]);
            // At level 1, the user's crates would share this one's generic code, whose atomics are not instrumented.
            rustc.args(["-Copt-level=2", "-Ccodegen-units=1", "-Cforce-frame-pointers=yes"]);
            let done = rustc.arg("-o").arg(&partial).arg(source.join("lib.rs")).output().map_err(Error::at(&source))?;
            if !done.status.success() {
                let messages = String::from_utf8_lossy(&done.stderr);
                let first = messages.lines().next().unwrap_or_default();
                return Err(Error::Other(format!("cannot build the runtime for Rust labs: {first}")));
            }
            fs::rename(partial, &library).map_err(|error| cache::unwritable(&library, &error))?;
        }
        Ok(Some(library))
    }

    /// Makes a Cargo command compile with the scheduler, and save its calls of binaries in the directory `calls`.
    /// The `unused` packages are not compiled.
    pub(super) fn apply(&self, cargo: &mut Command, calls: &Path, unused: &[String]) {
        cargo.envs(unused.iter().map(|package| (format!("PEERSCOPE_UNUSED_{}", package.replace('-', "_")), "1")));
        let own_libraries =
            env::var_os("LIBRARY_PATH").into_iter().flat_map(|all| Vec::from_iter(env::split_paths(&all)));
        cargo.env("CARGO_BUILD_TARGET", TARGET);
        cargo.env("RUSTC_WRAPPER", self.directory.join(WRAPPER));
        cargo.env("PEERSCOPE_RUSTC_WRAPPER", env::var_os("RUSTC_WRAPPER").unwrap_or_default());
        cargo.env("PEERSCOPE_RUSTFLAGS", if self.has_atomics { ATOMICS.join(" ") } else { String::new() });
        cargo.env("PEERSCOPE_EXPANSION", if self.has_expansion { EXPANSION } else { "" });
        // Cargo splits this variable at spaces, which the path of the cache can have.
        let paths = env::var_os("PATH").into_iter().flat_map(|all| Vec::from_iter(env::split_paths(&all)));
        cargo.env("PATH", env::join_paths(paths.chain([self.directory.clone()])).unwrap_or_default());
        cargo.env(format!("CARGO_TARGET_{}_RUNNER", TARGET.to_uppercase().replace('-', "_")), RUNNER);
        cargo.env("PEERSCOPE_CALLS", calls);
        let inherited = Vec::from_iter(env::vars_os().map(|(name, _)| name));
        cargo.env("PEERSCOPE_INHERITED", inherited.join(OsStr::new("=")));
        // Rustdoc links doc tests without the wrapper.
        cargo.env("LIBRARY_PATH", env::join_paths(own_libraries.chain([self.directory.clone()])).unwrap_or_default());
    }
}

/// Whether the output in `directory` shows that the compiler could not load a crate, as happens with a placeholder.
pub(super) fn lacked_package(directory: &Path) -> bool {
    captured::lines(directory).any(|line| ["E0463", "E0786"].iter().any(|code| line.text.contains(code)))
}

pub(super) fn unsupported(target: &str) -> Error {
    Error::Other(format!(
        "--simulate supports Rust only on Linux with glibc on x86-64 or arm64, not on {target}; use such a machine \
         or container, or leave out --simulate and record with the peerscope crate"
    ))
}

fn build(rustc: impl Fn() -> Command, directory: &Path) -> Result<(), Error> {
    // An interrupted build must not look like a finished one.
    let (library, partial) = (directory.join(LIBRARY), directory.join("partial.so"));
    let compile = |source: &str, output: &Path, flags: &[&str]| {
        let mut rustc = rustc();
        rustc.args(["--edition=2021", "--cap-lints=allow", "-Cpanic=abort"]).args(flags);
        let done = rustc.arg("-o").arg(output).arg(directory.join(source)).output();
        if done.as_ref().is_ok_and(|done| done.status.success()) {
            return Ok(());
        }
        let messages = done.map_or_else(|error| error.to_string(), |it| String::from_utf8_lossy(&it.stderr).into());
        let first = messages.lines().next().unwrap_or_default();
        Err(Error::Other(format!("cannot build the scheduler, which needs Rust 1.82 or later: {first}")))
    };
    compile("tools/main.rs", &directory.join(WRAPPER), &["-Cstrip=symbols"])?;
    let runner = directory.join(RUNNER);
    fs::copy(directory.join(WRAPPER), &runner).map_err(|error| cache::unwritable(&runner, &error))?;
    let kind = ["--crate-type=cdylib", "--crate-name=peerscope_scheduler"];
    let code = ["-Copt-level=2", "-Ccodegen-units=1", "-Cforce-frame-pointers=yes"];
    // Programs then find it by its full path. Binding all symbols at once keeps the loader out of signal handlers.
    let soname = format!("-Clink-arg={}", library.display());
    let link = ["-Clink-arg=-Xlinker", "-Clink-arg=-soname", "-Clink-arg=-Xlinker", &soname, "-Clink-arg=-Wl,-z,now"];
    compile("lib.rs", &partial, &[&kind[..], &code, &link].concat())?;
    fs::rename(partial, &library).map_err(|error| cache::unwritable(&library, &error))
}

/// Whether `flags` and [`ATOMICS`] instrument this atomic `method`, and nothing else. They are no stable interface of the
/// compiler.
fn instruments(mut rustc: Command, method: &str, flags: &[&str]) -> Option<()> {
    let probe = format!(
        "use std::sync::atomic::*;
        #[no_mangle] pub fn probe(a: &AtomicU32, b: &mut u32) {{ *b += a.{method}(1, Ordering::SeqCst) }}"
    );
    rustc.args(["-", "--crate-type=lib", "--emit=asm=-"]).args(flags).args(ATOMICS);
    let mut child = rustc.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().ok()?;
    child.stdin.take()?.write_all(probe.as_bytes()).ok()?;
    let code = String::from_utf8(child.wait_with_output().ok()?.stdout).ok()?;
    let mut calls = code.split("__tsan_").skip(1);
    (code.contains("__tsan_atomic32_") && calls.all(|name| name.starts_with("atomic"))).then_some(())
}
