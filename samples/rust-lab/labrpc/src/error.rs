//! The ways in which a call fails.

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Error {
    /// The request or its reply was lost.
    Timeout,
    /// The server or the network has shut down.
    Stopped,
    Unimplemented(String),
    Decode(labcodec::DecodeError),
    Other(String),
}

pub type Result<T> = std::result::Result<T, Error>;
