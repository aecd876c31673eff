//! How much a report shows. Texts come from the tested program, so they can have any length.

/// The characters of a message, or of the explanation of a failure.
pub(crate) const MAX_MESSAGE: usize = 600;
/// The characters of a reason that follows other words in its line.
pub(crate) const MAX_REASON: usize = 300;
/// The characters of a test's name, or of a failure's title.
pub(crate) const MAX_NAME: usize = 200;

/// How many bugs the text report of a search describes in full. The others get their first lines and their replay,
/// which prints the rest.
pub(crate) const MAX_DESCRIBED_BUGS: usize = 5;
