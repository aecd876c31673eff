//! Correct tests that a simulation would fail, because it differs from `cargo test`.

use std::hint::black_box;
use std::path::PathBuf;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::{Duration, Instant};
use std::{env, fs};

#[test]
fn computing_takes_time() {
    let start = Instant::now();
    (0..1_000_000).for_each(|number| _ = black_box(number));
    assert!(start.elapsed() > Duration::from_micros(10)); // computing_takes_time
}

#[test]
fn computing_can_be_cancelled() {
    let is_cancelled = AtomicBool::new(false);
    assert!((0..31_000_000).all(|_| !is_cancelled.load(Relaxed)));
}

/// The lock keeps two tests from using the directory at once, but only within one process.
fn use_directory() {
    static SERIAL: Mutex<()> = Mutex::new(());
    let _guard = SERIAL.lock().unwrap();
    let path = env::var_os("FLAKY_DIRECTORY").map_or_else(|| env::temp_dir().join("flaky-shared"), PathBuf::from);
    let marker = path.with_extension("collided");
    fs::create_dir(&path).inspect_err(|_| fs::write(&marker, "").unwrap()).unwrap();
    // This makes a collision of two processes certain.
    while env::var_os("FLAKY_COLLIDE").is_some() && !marker.exists() {}
    fs::remove_dir(path).unwrap();
}

#[test]
fn shared_directory_first() {
    use_directory();
}

#[test]
fn shared_directory_second() {
    use_directory();
}
