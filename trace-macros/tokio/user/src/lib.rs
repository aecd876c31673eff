//! A test crate that depends on `peerscope-tokio` under the name `tokio`. It checks that ordinary tokio code compiles
//! against the tracked types without any import.

use tokio::sync::Mutex;

pub fn counter() -> Mutex<u32> {
    Mutex::new(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_test_module_gets_the_tracked_types_without_an_import() {
        let tracked: peerscope::tokio::sync::Mutex<u32> = counter();
        let task: peerscope::tokio::task::JoinHandle<u32> = tokio::spawn(async move { *tracked.lock().await });
        assert_eq!(task.await.unwrap(), 1);
    }
}
