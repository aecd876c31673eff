//! Two threads share nothing but a path.

use std::fs;

pub fn publish(name: &str) -> std::io::Result<()> {
    let draft = std::env::temp_dir().join("draft");
    fs::write(&draft, name)?;
    fs::rename(&draft, draft.with_file_name(name))
}

#[test]
fn both_are_published() {
    let other = std::thread::spawn(|| publish("one"));
    assert!([publish("two"), other.join().unwrap()].iter().all(Result::is_ok));
}
