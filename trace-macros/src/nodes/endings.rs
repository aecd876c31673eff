//! Fails a scenario in which a node or a client panics, or ends the process.

use std::panic::{self, PanicHookInfo};
use std::sync::OnceLock;
use std::thread;

use super::scheduler::Value::{Message, Text};
use super::scheduler::{Machine, request};
use super::world::{Checked, World};

/// Many servers end the thread or task of a connection by unwrapping one of these errors. Their process survives that.
const ERRORS_OF_CONNECTIONS: [&str; 6] =
    ["brokenpipe", "connectionrefused", "connectionreset", "notconnected", "unexpectedeof", "failedtofillwholebuffer"];

static WORLD: OnceLock<World> = OnceLock::new();

/// Makes `world` the scenario of this process.
pub(super) fn watch(world: World) -> Checked<&'static World> {
    let world =
        WORLD.set(world).ok().and(WORLD.get()).ok_or("a test can run only one scenario; write a test for each")?;
    let previous = panic::take_hook();
    panic::set_hook(Box::new(move |info| {
        previous(info);
        if !world.has_ended() {
            on_panic(world, info);
        }
    }));
    // SAFETY: the function stays loaded, and does not unwind.
    unsafe { libc::atexit(on_exit) };
    Ok(world)
}

fn on_panic(world: &World, info: &PanicHookInfo<'_>) {
    let message = info.payload_as_str().unwrap_or("Box<dyn Any>");
    let words = message.to_lowercase().replace(' ', "");
    let message = &format!("{}{}", &message[..message.floor_char_boundary(2000)], place_in_dependency(info));
    let is_survived =
        ERRORS_OF_CONNECTIONS.iter().any(|it| words.contains(it)) && thread::current().name() != Some("start");
    let stopping = world.own_node().filter(|node| !is_survived && world.has_disk_error(*node));
    let (level, topic) = match stopping {
        Some(_) => ("warn", "stop"),
        None if is_survived => ("warn", "thread"),
        None => ("error", "panic"),
    };
    let machine = Machine::own();
    machine.emit_here(
        "log",
        &[
            ("msg", Text("panicked: {message}")),
            ("args", Message(message)),
            ("level", Text(level)),
            ("topic", Text(topic)),
        ],
    );
    if let Some(node) = stopping {
        world.stop_after_disk_error(node);
    } else if !is_survived {
        machine.emit("task.end", &[("how", Text(&format!("panic: {message}")))]);
        world.fail(None, message.clone());
    }
}

/// A report shows only lines of the user's code, and the thread of a dependency may have none.
fn place_in_dependency(info: &PanicHookInfo<'_>) -> String {
    // Cargo gives the files of the workspace relative paths.
    let location = info.location().filter(|it| it.file().starts_with('/') && !it.file().starts_with("/rustc/"));
    let Some(location) = location else { return String::new() };
    let name = location.file().rsplit('/').next().unwrap_or_default();
    format!(" (at {name}:{})", location.line())
}

extern "C" fn on_exit() {
    const FAILED_TEST: i32 = 101;
    if let Some(world) = WORLD.get().filter(|world| !world.has_ended() || world.own_node().is_some()) {
        // The node is right, but the other nodes cannot continue without the process.
        if world.own_node().is_some_and(|node| world.has_disk_error(node)) {
            request("refuse-exit", []);
        }
        let subject = world.own_node().map_or("a client".into(), |node| format!("node {node}"));
        world.fail(Some(world.system.lines.start), format!("{subject} exits by itself"));
        // SAFETY: it takes no pointer, and may be called at any time.
        unsafe { libc::_exit(FAILED_TEST) };
    }
}
