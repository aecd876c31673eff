//! The reasons for which a peer refuses a command.

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Error {
    Encode(labcodec::EncodeError),
    NotLeader,
}

pub type Result<T> = std::result::Result<T, Error>;
