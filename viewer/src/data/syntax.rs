//! Defines [`Syntax`], by which source code is colored.

/// What a part of a line of source is.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Syntax {
    Plain,
    Comment,
    Keyword,
    String,
    /// A number, or a name such as `true`.
    Constant,
    Type,
    /// A function or a macro.
    Function,
}
