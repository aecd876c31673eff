//! A failing test that edits its own source.

/// ```
/// assert_eq!(a::two(), 3);
/// ```
pub fn two() -> u8 {
    3
}

#[test]
fn is_two() {
    // This stands for a user who saves a file during the first run.
    if std::fs::remove_file("edit").is_ok() {
        std::fs::write("lib.rs", "fn unfinished(").unwrap();
    }
    assert_eq!(two(), 2);
}
