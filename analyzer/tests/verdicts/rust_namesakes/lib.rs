//! A function that the tests of two targets check.

pub fn double(n: u32) -> u32 {
    n + 2
}

#[test]
fn doubles() {
    assert_eq!(double(3), 6);
}
