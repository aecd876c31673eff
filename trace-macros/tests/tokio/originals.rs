//! Checks that the tracked tokio types are drop-in replacements.
//!
//! One program that calls every method is compiled against both tokio and the tracked types, and must behave the same.
//! Without the `record` feature, the tracked types must also be no larger than the originals.

/// Defines a module that runs the test program with this `tokio`.
macro_rules! program {
    ($name:ident of $from:path) => {
        mod $name {
            use $from as tokio;
            include!("program.rs");
            include!("program/channels.rs");
            include!("program/locks.rs");
            include!("program/tasks.rs");

            /// Returns the program's observations.
            pub(crate) fn run() -> Vec<Vec<String>> {
                are_shared_as_before();
                vec![
                    queues(),
                    room(),
                    unbounded_queues(),
                    answers(),
                    latest_values(),
                    broadcasts(),
                    mutexes(),
                    rw_locks(),
                    semaphores(),
                    notifies(),
                    barriers(),
                    cells(),
                    latches(),
                    tasks(),
                    sets(),
                    local_tasks(),
                    times(),
                    runtimes(),
                ]
            }
        }
    };
}

program!(original of ::tokio);
program!(tracked of peerscope::tokio);

#[test]
fn a_program_does_the_same_with_either() {
    assert_eq!(original::run(), tracked::run());
}

/// The test above once more, in a process that records.
#[cfg(feature = "record")]
#[test]
fn a_program_does_the_same_while_it_is_recorded() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let trace = folder.path().join("trace.pscope");
    let again = std::process::Command::new(std::env::current_exe().expect("the path of this binary"))
        .args(["originals::a_program_does_the_same_with_either", "--exact"])
        .env("PEERSCOPE_TRACE", &trace)
        .output()
        .expect("the test binary starts");
    assert!(again.status.success(), "{}", String::from_utf8_lossy(&again.stdout));
    assert!(trace.exists(), "it has recorded");
}

/// Every primitive, guard and handle is as large as its original, except that owned guards have one more
/// pointer.
#[cfg(not(feature = "record"))]
#[test]
fn nothing_is_larger_without_the_feature() {
    assert_eq!(original::sizes(), tracked::sizes());
    let one_more = |(name, size)| (name, size + size_of::<usize>());
    assert_eq!(original::sizes_of_owned().into_iter().map(one_more).collect::<Vec<_>>(), tracked::sizes_of_owned());
}

/// With the feature the sizes must differ. Otherwise the test above would prove nothing.
#[cfg(feature = "record")]
#[test]
fn primitives_are_larger_with_the_feature() {
    let all = |sizes: Vec<_>, of_owned| sizes.into_iter().chain::<Vec<_>>(of_owned);
    let original = all(original::sizes(), original::sizes_of_owned());
    for (before, after) in original.zip(all(tracked::sizes(), tracked::sizes_of_owned())) {
        assert!(after.1 > before.1 || after.0 == "time::Interval", "{before:?} {after:?}");
    }
}
