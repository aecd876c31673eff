//! A doc test that passes once, and then hangs.

/// ```
/// if std::fs::File::create_new("has-run").is_err() {
///     loop {
///         std::thread::park();
///     }
/// }
/// ```
pub fn nothing() {}
