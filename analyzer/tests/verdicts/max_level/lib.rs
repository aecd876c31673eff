//! Decides twice, in lines that a feature of `tracing` removes.

#[test]
fn decides_twice() {
    use tracing_subscriber::prelude::*;

    tracing_subscriber::registry().with(peerscope::layer()).init();
    tracing::info!("started");
    for _ in 0..2 {
        tracing::debug!("decided");
    }
}
