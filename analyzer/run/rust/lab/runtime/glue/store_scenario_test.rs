// Included in the tests of the lab. In a file of its own, it has no line of the student.

#[test]
fn peerscope_scenario() {
    crate::PeerscopeLab::store_scenario();
}
