//! Runs the `go vet` of a simulated `go test` apart. Before Go 1.26, it cannot read the files that a simulation adds.

use std::ffi::OsString;
use std::process::{Command, Stdio};

use crate::captured::{OUTPUT, Tail};
use crate::os::Job;
use crate::session::Session;
use crate::supervisor::wait;
use crate::target::Run;
use crate::{Error, cache, go, private};

/// Returns the messages with which `go vet` stops the plain command, if it does.
pub(super) fn failure(session: &Session) -> Result<Option<Tail>, Error> {
    let words = session.words(&Run { number: session.options.first, ..Run::default() });
    // This builds and vets the tests, and neither runs nor keeps them.
    let discarded = if cfg!(windows) { "-o=NUL" } else { "-o=/dev/null" };
    let Some(vetted) = go::with_flag(&words, discarded).and_then(|it| go::with_flag(&it, "-c")) else {
        return Ok(None);
    };
    let Some(messages) = messages_of(&vetted, session)? else { return Ok(None) };
    // Go reports a failure of `go vet` just as one of the compiler. A test with nodes compiles only in a simulation.
    let Some(unvetted) = go::with_flag(&vetted, "-vet=off") else { return Ok(None) };
    Ok(messages_of(&unvetted, session)?.is_none().then_some(messages))
}

/// Runs the command `words`, and returns its output if it fails.
fn messages_of(words: &[OsString], session: &Session) -> Result<Option<Tail>, Error> {
    let folder = cache::Temporary::new("runs")?;
    let unusable = Error::at(folder.path());
    let output = private::create(&folder.path().join(OUTPUT)).map_err(unusable)?;
    let mut command = Command::new(&words[0]);
    command.args(&words[1..]).stdin(Stdio::null()).stdout(output.try_clone().map_err(unusable)?).stderr(output);
    let job = Job::background(command, &session.signals).map_err(Error::at(words[0].as_ref()))?;
    session.options.observer.phase("vetting", || wait(&job, || session.is_interrupted().then(|| job.kill())));
    Ok((job.finish().map_err(unusable)? != 0).then(|| Tail::read(folder.path())))
}
