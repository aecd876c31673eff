//! A thread replies before it releases its lock.

#[test]
fn the_lock_is_free_after_the_reply() {
    let state = std::sync::Arc::new(std::sync::Mutex::new(0));
    let (shared, (reply, replies)) = (state.clone(), std::sync::mpsc::channel());
    std::thread::spawn(move || {
        let guard = shared.lock().unwrap();
        reply.send(()).unwrap();
        drop(guard);
    });
    replies.recv().unwrap();
    assert!(state.try_lock().is_ok());
}
