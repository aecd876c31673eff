//! Short tests of the key/value service, named like those of the course.

use crate::kvraft::client::Clerk;
use crate::kvraft::config::Config;

fn append_letters(clerk: &Clerk, letters: &str) {
    for letter in letters.chars() {
        clerk.append("k".into(), letter.into());
    }
}

#[test]
fn test_basic_3a() {
    let cfg = Config::new(3, false, None);
    let (writer, reader) = (cfg.make_client(&cfg.all()), cfg.make_client(&cfg.all()));
    append_letters(&writer, "ab");
    assert_eq!(reader.get("k".into()), "ab");
    writer.put("k".into(), "c".into());
    assert_eq!(reader.get("k".into()), "c");
}

#[test]
fn test_unreliable_one_key_3a() {
    let cfg = Config::new(3, true, None);
    let clerk = cfg.make_client(&cfg.all());
    let letters = "abcdefghijklmnopqrst";
    append_letters(&clerk, letters);
    assert_eq!(clerk.get("k".into()), letters);
}

#[test]
fn test_snapshot_rpc_3b() {
    let cfg = Config::new(3, false, Some(200));
    let clerk = cfg.make_client(&cfg.all());
    cfg.partition(&[0, 1], &[2]);
    append_letters(&clerk, "abcde");
    cfg.partition(&[0, 2], &[1]);
    assert_eq!(clerk.get("k".into()), "abcde");
}

#[test]
fn test_snapshot_recover_3b() {
    let cfg = Config::new(3, false, Some(200));
    let clerk = cfg.make_client(&cfg.all());
    append_letters(&clerk, "abcde");
    assert!(cfg.snapshot_size() > 0);
    for i in cfg.all() {
        cfg.shutdown_server(i);
        cfg.start_server(i);
    }
    cfg.connect_all();
    assert_eq!(clerk.get("k".into()), "abcde");
}
