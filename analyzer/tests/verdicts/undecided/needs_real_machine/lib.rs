//! A test that passes only outside the simulator.

#[test]
fn is_real() {
    assert!(std::env::var_os("PEERSCOPE_SEED").is_none());
}
