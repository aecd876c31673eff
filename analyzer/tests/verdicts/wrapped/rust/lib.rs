//! Tests that a script runs through the stand-in for `cargo`.

#[test]
fn good() {}

#[test]
fn bad() {
    panic!("broken");
}
