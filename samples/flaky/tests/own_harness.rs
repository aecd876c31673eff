//! A test binary without Rust's harness. It must be simulated as a whole, and never be asked for a list.

fn main() {
    assert!(std::env::args().all(|word| word != "--list"));
    std::thread::sleep(std::time::Duration::from_secs(3600));
}
