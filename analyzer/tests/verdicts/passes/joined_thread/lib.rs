//! A test that waits for its thread.

#[test]
fn joins() {
    assert_eq!(std::thread::spawn(|| 1).join().unwrap(), 1);
}
