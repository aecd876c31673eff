//! Saves how Cargo calls a binary, instead of running it. Doc tests, and nextest's request for a list, do run.

use std::ffi::{OsStr, OsString};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::Command;
use std::time::SystemTime;
use std::{env, fs, io};

pub(crate) fn save(words: &[OsString]) -> io::Result<()> {
    if words[0].to_string_lossy().contains("/rustdoctest") || words.iter().any(|word| word == "--list") {
        return Err(Command::new(&words[0]).args(&words[1..]).exec());
    }
    let bytes = encode(words, env::vars_os())?;
    let time = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default().as_nanos();
    let directory = PathBuf::from(env::var_os("PEERSCOPE_CALLS").unwrap_or_default());
    fs::write(directory.join(format!("tmp.{}.{time}", std::process::id())), bytes)
}

/// The directory, the number of words, the words and the variables, each with a zero after it.
pub(crate) fn encode(words: &[OsString], variables: impl Iterator<Item = (OsString, OsString)>) -> io::Result<Vec<u8>> {
    let variables = variables.map(|(name, value)| [name, value].join(OsStr::new("=")));
    let head = [env::current_dir()?.into_os_string(), words.len().to_string().into()];
    let all = head.into_iter().chain(words.iter().cloned()).chain(variables);
    Ok(all.flat_map(|word| word.into_encoded_bytes().into_iter().chain([0])).collect())
}
