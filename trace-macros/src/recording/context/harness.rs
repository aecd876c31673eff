//! Detects whether the program is a `cargo test` binary, and whether the current thread runs one of its tests.
//!
//! This lets the recorder attribute events to the right test when several run in parallel, even if the tests do not
//! create a [`Test`](crate::Test) guard.

use std::backtrace::Backtrace;
use std::sync::atomic::{AtomicU8, Ordering};

/// Whether Cargo built this program as a test: it is called `name-0123456789abcdef` in every build layout.
pub(crate) fn is_test_program() -> bool {
    const UNKNOWN: u8 = 2;
    // An atomic rather than a lock, because another thread could hold a lock when the process forks.
    static ANSWER: AtomicU8 = AtomicU8::new(UNKNOWN);
    if ANSWER.load(Ordering::Relaxed) == UNKNOWN {
        let path = std::env::current_exe().unwrap_or_default();
        let name = path.file_stem().unwrap_or_default().to_string_lossy();
        let hash = name.rsplit_once('-').map_or("", |(_, hash)| hash);
        ANSWER
            .store(u8::from(hash.len() == 16 && hash.bytes().all(|byte| byte.is_ascii_hexdigit())), Ordering::Relaxed);
    }
    ANSWER.load(Ordering::Relaxed) == 1
}

/// Whether a test can have this name: it is a Rust path, unlike `tokio-runtime-worker`.
pub(crate) fn is_test_name(name: &str) -> bool {
    name != "main" && name.chars().all(|character| character.is_alphanumeric() || "_:#".contains(character))
}

/// Whether the test harness started the current thread, which is called `name`.
pub(crate) fn is_test_thread(name: &str) -> bool {
    if !is_test_name(name) || !is_test_program() {
        return false;
    }
    // The first backtrace loads the symbols, so avoid it where the answer is obvious or is not recorded.
    if name.contains("tests::") || name.contains("test::") || !crate::recording::recorder::is_recording() {
        return true;
    }
    if let Some(test) = only_test() {
        return test == name;
    }
    // Every spawned thread has one such frame, and the harness adds another. A stripped program shows none.
    Backtrace::force_capture().to_string().matches("__rust_begin_short_backtrace").count() != 1
}

/// The test that the command line selects with `--exact`, if it is the only one.
pub(crate) fn only_test() -> Option<String> {
    only_test_of(std::env::args_os().skip(1).map(|arg| arg.to_string_lossy().into_owned()))
}

fn only_test_of(mut args: impl Iterator<Item = String>) -> Option<String> {
    let (mut is_exact, mut names) = (false, Vec::new());
    while let Some(arg) = args.next() {
        match &*arg {
            "--exact" => is_exact = true,
            "--color" | "--format" | "--logfile" | "--shuffle-seed" | "--skip" | "--test-threads" | "-Z" => {
                drop(args.next())
            }
            _ if arg.starts_with('-') => {}
            _ => names.push(arg),
        }
    }
    names.pop().filter(|_| is_exact && names.is_empty())
}

#[cfg(test)]
mod tests {
    #[test]
    fn option_values_are_not_test_names() {
        let only = |line: &str| super::only_test_of(line.split(' ').map(str::to_owned));
        assert_eq!(only("--test-threads 1 a::b --exact --color=never").as_deref(), Some("a::b"));
        assert_eq!(["a", "--exact a b", "--exact --skip a"].map(only), [None, None, None]);
    }
}
