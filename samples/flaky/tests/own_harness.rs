//! A test binary without Rust's test harness. The simulator must run it as a whole, and never pass it `--list`.

fn main() {
    assert!(std::env::args().all(|word| word != "--list"));
    std::thread::sleep(std::time::Duration::from_secs(3600));
}
