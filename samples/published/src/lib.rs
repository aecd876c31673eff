//! Shared setup for the examples that trace third-party crates: parses their command line and starts recording.

use std::ffi::OsString;
use std::path::PathBuf;
use std::process::exit;

use lexopt::prelude::*;
use peerscope::Builder;

/// Parses the command line, `[--fault] [-o FILE]`, and starts recording to that file, or else to the file that the
/// environment names, or else to `NAME.pscope`. Returns whether the program should run with its bug.
///
/// Exits the process if the command line is invalid, or if recording cannot start.
pub fn begin(name: &str) -> bool {
    begin_with(name, &["fault"]).is_some()
}

/// Like [`begin`], for a program with several bugs. Returns the one that the command line selects.
pub fn begin_with<'m>(name: &str, mistakes: &[&'m str]) -> Option<&'m str> {
    let begun = parse(mistakes).map_err(|error| error.to_string()).and_then(|(mistake, output)| {
        let path = match output {
            Some(path) => PathBuf::from(path),
            None if peerscope::is_recording() => return Ok(mistake),
            None => PathBuf::from(format!("{name}.pscope")),
        };
        Builder::new(path).meta("sample", name).start().map_err(|error| error.to_string())?;
        Ok(mistake)
    });
    begun.unwrap_or_else(|message| {
        eprintln!("{name}: {message}\nusage: {name} [--{}] [-o FILE]", mistakes.join(" | --"));
        exit(2);
    })
}

fn parse<'m>(mistakes: &[&'m str]) -> Result<(Option<&'m str>, Option<OsString>), lexopt::Error> {
    let (mut mistake, mut output) = (None, None);
    let mut arguments = lexopt::Parser::from_env();
    while let Some(argument) = arguments.next()? {
        match argument {
            Short('o') | Long("output") => output = Some(arguments.value()?),
            Long(name) if mistakes.contains(&name) => mistake = mistakes.iter().find(|other| **other == name).copied(),
            other => return Err(other.unexpected()),
        }
    }
    Ok((mistake, output))
}
