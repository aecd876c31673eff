//! Why tests could not be built, started or checked. A test that fails is a result, and no error.

use std::path::Path;
use std::{fmt, io};

use super::simulation::refusal;

#[derive(Clone, Debug)]
pub enum Error {
    /// Nothing that the command selects can be simulated. It holds the cause, and any advice.
    Refused(String),
    /// The code does not compile. It holds the compiler's messages.
    Build(String),
    /// An argument is invalid. The message explains what is expected.
    Usage(String),
    /// A message that names the cause and the remedy.
    Other(String),
}

impl Error {
    /// Returns a function that turns an I/O error into one that names `path`.
    pub fn at(path: &Path) -> impl Fn(io::Error) -> Error + Copy {
        move |error| Error::Other(format!("{}: {error}", path.display()))
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::Refused(cause) => write!(f, "{}{cause}", refusal::PREFIX),
            Error::Build(messages) => write!(f, "the build failed: {messages}"),
            Error::Usage(message) | Error::Other(message) => f.write_str(message),
        }
    }
}
