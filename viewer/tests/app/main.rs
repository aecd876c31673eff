//! The viewer from end to end: its content driven as by a user but without a window, the real program on the command
//! line, and (on request) a real window.

mod bookmarks;
mod cluster;
mod command_line;
mod common;
mod findings;
mod following;
mod guides;
mod hostile;
mod keyboard;
mod lanes;
mod panels;
mod pictures;
mod recent;
mod small;
mod source;
mod window;
