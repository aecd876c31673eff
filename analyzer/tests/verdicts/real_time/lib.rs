//! Failures that only a run in real time shows.

/// ```
/// assert_eq!(a::double(2), 5);
/// ```
pub fn double(number: u32) -> u32 {
    2 * number
}

#[test]
fn passes_only_in_simulation() {
    assert!(std::env::var_os("PEERSCOPE_SEED").is_some());
}
