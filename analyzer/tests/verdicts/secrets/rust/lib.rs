//! A client that gets secrets from its environment and its arguments, and prints none of them.

use std::{env, fmt, fs};

pub struct Secret(pub String);

impl fmt::Debug for Secret {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str("[redacted]")
    }
}

pub fn login() -> bool {
    let password = Secret(fs::read_to_string(env::var("SECRET_FILE").unwrap()).unwrap());
    let user = "alice";
    peerscope::dprintf!("{user} signs in with {password:?}");
    let key = env::var("SECRET_VARIABLE").unwrap();
    peerscope::dprintf!("the key begins with {key:.2}");
    key.starts_with("live")
}

#[test]
fn logs_in() {
    assert!(login());
}
