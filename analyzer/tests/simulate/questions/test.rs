//! The test of the program that `questions.rs` asks.

#[test]
fn fails() {
    let order = asked::work(); // 1
    panic!("{order}"); // 1
}
