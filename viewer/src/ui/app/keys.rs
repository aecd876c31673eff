//! Translates key presses into commands, using the shortcuts in the table of named commands.

use eframe::egui::{Context, Event, Key, KeyboardShortcut, Popup};

use crate::control::command::{self, Command};

/// Consumes the pressed keys and pushes their commands, in table order. A focused text field or an open menu keeps all
/// keys, and any other focused widget keeps the keys that operate it. While the `help` is shown, only its own keys and
/// shortcuts with the command modifier work.
pub(super) fn pressed(context: &Context, help: bool, commands: &mut Vec<Command>) {
    // An open menu needs Escape to close, which would otherwise clear the selection.
    if context.text_edit_focused() || Popup::is_any_open(context) {
        return;
    }
    // The copy shortcut arrives as its own event, not as a key press.
    if context.input(|input| input.events.contains(&Event::Copy)) {
        commands.push(Command::Copy);
    }
    let focused = context.memory(|memory| memory.focused().is_some());
    let mut shortcuts: Vec<(&KeyboardShortcut, &Command)> =
        command::named().flat_map(|named| named.keys.iter().map(move |key| (key, &named.command))).collect();
    // A shortcut also matches when extra modifiers are held, so check those with the most modifiers first.
    shortcuts.sort_by_key(|(key, _)| std::cmp::Reverse(modifiers(key)));
    for (key, command) in shortcuts {
        let for_widget = focused && modifiers(key) == 0 && works_widgets(key.logical_key);
        let blocked_by_help = help
            && !matches!(command, Command::ToggleHelp | Command::ToggleLegend | Command::TogglePalette)
            && !key.modifiers.command;
        if for_widget || blocked_by_help {
            continue;
        }
        // Count every press, because a key can repeat faster than frames are drawn.
        let presses = context.input_mut(|input| input.count_and_consume_key(key.modifiers, key.logical_key));
        commands.extend(std::iter::repeat_n(command, presses.min(32)).cloned());
    }
}

fn modifiers(key: &KeyboardShortcut) -> u32 {
    let held = key.modifiers;
    [held.alt, held.ctrl, held.shift, held.command].into_iter().map(u32::from).sum()
}

/// Whether a focused button or list needs the key itself.
fn works_widgets(key: Key) -> bool {
    matches!(key, Key::Enter | Key::Space | Key::Escape)
        || matches!(key, Key::ArrowLeft | Key::ArrowRight | Key::ArrowUp | Key::ArrowDown)
}
