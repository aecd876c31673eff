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

    // The main workspace may have an older tokio than this one.
    #[test]
    fn the_methods_of_tokio_1_55_work() {
        let lock = std::sync::Arc::new(tokio::sync::RwLock::new(1));
        let mut writer = lock.clone().blocking_write_owned();
        *writer += 1;
        assert!(lock.try_read().is_err());
        drop(writer);
        assert_eq!(*lock.blocking_read_owned(), 2);

        let mut cell = tokio::sync::SetOnce::new_with(Some(1));
        *cell.get_mut().unwrap() += 1;
        assert_eq!(cell.get(), Some(&2));

        let mut builder = tokio::runtime::Builder::new_current_thread();
        builder.enable_time().max_io_events_per_busy_tick(8).build().unwrap().block_on(async {
            let start = tokio::time::Instant::now();
            assert_eq!(tokio::time::interval_at(start, std::time::Duration::from_secs(1)).deadline(), start);
        });
    }
}
