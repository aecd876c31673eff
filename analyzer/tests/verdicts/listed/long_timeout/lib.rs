//! A timeout that only a pause beyond `--pause` outlasts.

#[test]
fn replies() {
    let (sender, receiver) = std::sync::mpsc::channel();
    std::thread::spawn(move || sender.send(()));
    receiver.recv_timeout(std::time::Duration::from_millis(130)).unwrap();
}
