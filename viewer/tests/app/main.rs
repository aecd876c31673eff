//! The viewer's end-to-end tests. Most drive the UI with simulated input and no window. Others run the executable from
//! the command line, and one, which is ignored by default, opens a real window.

mod bookmarks;
mod cluster;
mod command_line;
mod common;
mod diagrams;
mod executions;
mod filter;
mod findings;
mod first_screen;
mod following;
mod guides;
mod hostile;
mod keyboard;
mod lanes;
mod log;
mod mouse;
mod newcomer;
mod panels;
mod pictures;
mod recent;
mod screen;
mod sharing;
mod source;
mod story;
mod twin;
mod window;
