//! Builds the embedded scheduler with the user's Rust, and the scripts through which Cargo uses it.
//!
//! The compiler's flags come from a wrapper of `rustc`, because `RUSTFLAGS` would replace those of the user's configuration.

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs};

use crate::runner::{Error, Observer, cache, captured, private};

/// The files of `analyzer/scheduler`, by relative path.
const SOURCES: &[(&str, &[u8])] = include!(concat!(env!("OUT_DIR"), "/scheduler_sources.rs"));
const LIBRARY: &str = "libpeerscope_scheduler.so";

pub(super) const TARGET: &str = "x86_64-unknown-linux-gnu";

/// Set to `off` to leave atomic operations as they are.
const ATOMICS_VARIABLE: &str = "PEERSCOPE_ATOMICS";

/// ThreadSanitizer's pass turns each atomic operation into a call. Without the sanitizer it changes nothing else.
const ATOMICS: [&str; 3] =
    ["-Cpasses=tsan", "-Cllvm-args=-tsan-instrument-func-entry-exit=0", "-Cllvm-args=-tsan-instrument-memintrinsics=0"];

/// With `--target`, Cargo passes that option only for the program, not for build scripts and procedural macros.
/// Two flags of the user are undone: a static binary cannot load the scheduler, and remapped paths hide the user's lines.
///
/// An unused library gets empty files as a placeholder. Its dep-info file names the variable that marks it as unused, so
/// Cargo builds it once that variable is gone. A build script that tests the compiler passes no `extra-filename`.
const WRAPPER: &str = r#"#!/bin/sh
debug=-Cdebuginfo=1 is_program= previous= types= out= suffix= remap=
for word; do
  case $previous in --out-dir) out=$word ;; --crate-type) types=$types$word ;; esac
  case $word in
    --target | --target=*) is_program=1 ;;
    debuginfo=2 | -Cdebuginfo=2 | -g) debug= ;;
    extra-filename=*) suffix=${word#*=} ;;
    --remap-path-prefix*) remap=--remap-path-prefix=$PWD=$PWD ;;
    *target-feature=*+crt-static*) word=${word%%+crt-static*}-crt-static${word#*+crt-static} ;;
  esac
  previous=$word
  shift && set -- "$@" "$word"
done
unused=PEERSCOPE_UNUSED_$(printf %s "$CARGO_PKG_NAME" | tr - _) name=$CARGO_CRATE_NAME$suffix
if [ -n "$is_program" ] && [ -n "$suffix" ] && [ "${types#r}" = lib ] && printenv "$unused" >/dev/null; then
  : >"$out/lib$name.rmeta" && : >"$out/lib$name.rlib" && echo '#' "env-dep:$unused=1" >"$out/$name.d"
  exit
fi
[ -z "$is_program" ] || set -- "$@" $debug -Cforce-frame-pointers=yes -Cstrip=none -Csplit-debuginfo=off \
  -L "native=${0%/*}" -l dylib=peerscope_scheduler ${remap:+"$remap"} $PEERSCOPE_RUSTFLAGS
exec ${PEERSCOPE_RUSTC_WRAPPER:+"$PEERSCOPE_RUSTC_WRAPPER"} "$@"
"#;

/// Saves how Cargo calls a binary, instead of running it. Doc tests, and nextest's request for a list, do run.
const RUNNER: &str = r#"#!/bin/sh
case $1 in */rustdoctest*) exec "$@" ;; esac
for word; do [ "$word" != --list ] || exec "$@"; done
{ printf '%s\0' "$(pwd -P)" $# "$@"; cat /proc/$$/environ; } >"$(mktemp -p "$PEERSCOPE_CALLS")"
"#;

pub(super) struct Toolchain {
    /// Has the library and the scripts.
    pub(super) directory: PathBuf,
    /// Whether atomic operations are points of the schedule.
    pub(super) has_atomics: bool,
}

impl Toolchain {
    /// `name` selects one of rustup's toolchains. Otherwise the working directory does.
    pub(super) fn prepare(name: Option<&str>, observer: &dyn Observer) -> Result<Toolchain, Error> {
        let rustc = || {
            let mut command = Command::new(env::var_os("RUSTC").unwrap_or("rustc".into()));
            command.envs(name.map(|name| ("RUSTUP_TOOLCHAIN", name))).stdin(Stdio::null());
            command
        };
        let version = rustc().arg("-vV").output().ok().filter(|done| done.status.success());
        let version = version.ok_or(Error::Other("cannot run `rustc`; install Rust (https://rustup.rs)".into()))?;
        let version = String::from_utf8_lossy(&version.stdout).into_owned();
        let host = version.lines().find_map(|line| line.strip_prefix("host: ")).unwrap_or("an unknown system");
        if host != TARGET {
            return Err(unsupported(host));
        }
        let directory = cache::directory(&format!("rust/{}", cache::key((SOURCES, WRAPPER, RUNNER))))?;
        let _lock = cache::lock(&directory)?;
        if !directory.join(LIBRARY).is_file() {
            observer.note("building the scheduler for Rust (first use only)");
            let scripts = [("wrapper", WRAPPER.as_bytes()), ("peerscope-runner", RUNNER.as_bytes())];
            cache::unpack(&directory, SOURCES)?;
            cache::unpack(&directory, &scripts)?;
            scripts.iter().for_each(|(name, _)| private::make_executable(&directory.join(name)));
            // A project may ask for a Rust that is too old for the scheduler. Any other will do.
            let mut default = rustc();
            default.current_dir(&directory).env_remove("RUSTUP_TOOLCHAIN");
            build(rustc(), &directory).or_else(|failure| build(default, &directory).map_err(|_| failure))?;
        }
        let probed = directory.join(format!("atomics-{}", cache::key(&version)));
        let is_wanted = env::var_os(ATOMICS_VARIABLE).is_none_or(|value| value != "off");
        let has_atomics = is_wanted && (probed.is_file() || instruments_atomics(rustc()).is_some());
        if has_atomics {
            let _ = private::create(&probed);
        }
        Ok(Toolchain { directory, has_atomics })
    }

    /// Makes a Cargo command compile with the scheduler, and save its calls of binaries in the directory `calls`.
    /// The `unused` packages are not compiled.
    pub(super) fn apply(&self, cargo: &mut Command, calls: &Path, unused: &[String]) {
        cargo.envs(unused.iter().map(|package| (format!("PEERSCOPE_UNUSED_{}", package.replace('-', "_")), "1")));
        let own_libraries =
            env::var_os("LIBRARY_PATH").into_iter().flat_map(|all| Vec::from_iter(env::split_paths(&all)));
        cargo.env("CARGO_BUILD_TARGET", TARGET);
        cargo.env("RUSTC_WRAPPER", self.directory.join("wrapper"));
        cargo.env("PEERSCOPE_RUSTC_WRAPPER", env::var_os("RUSTC_WRAPPER").unwrap_or_default());
        cargo.env("PEERSCOPE_RUSTFLAGS", if self.has_atomics { ATOMICS.join(" ") } else { String::new() });
        // Cargo splits this variable at spaces, which the path of the cache can have.
        let paths = env::var_os("PATH").into_iter().flat_map(|all| Vec::from_iter(env::split_paths(&all)));
        cargo.env("PATH", env::join_paths(paths.chain([self.directory.clone()])).unwrap_or_default());
        cargo.env("CARGO_TARGET_X86_64_UNKNOWN_LINUX_GNU_RUNNER", "peerscope-runner").env("PEERSCOPE_CALLS", calls);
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
        "--simulate supports Rust only on Linux with glibc on x86-64, not on {target}; use such a machine or \
         container, or leave out --simulate and record with the peerscope crate"
    ))
}

fn build(mut rustc: Command, directory: &Path) -> Result<(), Error> {
    // An interrupted build must not look like a finished one.
    let (library, partial) = (directory.join(LIBRARY), directory.join("partial.so"));
    rustc.args(["--edition=2021", "--crate-type=cdylib", "--crate-name=peerscope_scheduler", "--cap-lints=allow"]);
    rustc.args(["-Copt-level=2", "-Cpanic=abort", "-Ccodegen-units=1", "-Cforce-frame-pointers=yes"]);
    // Programs then find it by its full path. Binding all symbols at once keeps the loader out of signal handlers.
    let soname = format!("-Clink-arg={}", library.display());
    rustc.args(["-Clink-arg=-Xlinker", "-Clink-arg=-soname", "-Clink-arg=-Xlinker", &soname, "-Clink-arg=-Wl,-z,now"]);
    let done = rustc.arg("-o").arg(&partial).arg(directory.join("lib.rs")).output();
    if !done.as_ref().is_ok_and(|done| done.status.success()) {
        let messages = done.map_or_else(|error| error.to_string(), |it| String::from_utf8_lossy(&it.stderr).into());
        let first = messages.lines().next().unwrap_or_default();
        return Err(Error::Other(format!("cannot build the scheduler, which needs Rust 1.82 or later: {first}")));
    }
    fs::rename(partial, &library).map_err(|error| cache::unwritable(&library, &error))
}

/// Whether [`ATOMICS`] do what we need. They are no stable interface of the compiler.
fn instruments_atomics(mut rustc: Command) -> Option<()> {
    const PROBE: &str = "use std::sync::atomic::*;
        #[no_mangle] pub fn probe(a: &AtomicU32, b: &mut u32) { *b += a.load(Ordering::SeqCst) }";
    rustc.args(["-", "--crate-type=lib", "--emit=asm=-"]).args(ATOMICS);
    let mut child = rustc.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().ok()?;
    child.stdin.take()?.write_all(PROBE.as_bytes()).ok()?;
    let code = String::from_utf8(child.wait_with_output().ok()?.stdout).ok()?;
    let mut calls = code.split("__tsan_").skip(1);
    (code.contains("__tsan_atomic32_load") && calls.all(|name| name.starts_with("atomic"))).then_some(())
}
