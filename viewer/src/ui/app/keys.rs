//! Translates key presses into commands, using the shortcuts in the table of named commands.

use eframe::egui::{Context, Event, Key, KeyboardShortcut, Popup};

use crate::control::command::{Command, NAMED};
use crate::control::source::{SOURCE_COMMANDS, SourceCommand};

/// Consumes the pressed keys and pushes their commands, in table order. A focused text field or an open menu keeps all
/// keys, and any other focused widget keeps the keys that operate it. While the `help` is shown, only its own keys and
/// shortcuts with the command modifier work.
pub(super) fn pressed(context: &Context, help: bool, commands: &mut Vec<Command>) {
    // An open menu closes by the keys that would clear the selection.
    if context.text_edit_focused() || Popup::is_any_open(context) {
        return;
    }
    // Systems have events of their own for this key.
    if context.input(|input| input.events.contains(&Event::Copy)) {
        commands.push(Command::Copy);
    }
    let focused = context.memory(|memory| memory.focused().is_some());
    let mut shortcuts: Vec<(&KeyboardShortcut, &Command)> =
        NAMED.iter().flat_map(|named| named.keys.iter().map(move |key| (key, &named.command))).collect();
    // A shortcut matches whatever other modifiers are held, so those with most modifiers are asked first.
    shortcuts.sort_by_key(|(key, _)| std::cmp::Reverse(modifiers(key)));
    for (key, command) in shortcuts {
        let for_widget = focused && modifiers(key) == 0 && works_widgets(key.logical_key);
        let behind_help = help
            && !matches!(command, Command::ToggleHelp | Command::ToggleLegend | Command::TogglePalette)
            && !key.modifiers.command;
        if for_widget || behind_help {
            continue;
        }
        // Each press counts: a key that repeats faster than frames come must not be lost.
        let presses = context.input_mut(|input| input.count_and_consume_key(key.modifiers, key.logical_key));
        commands.extend(std::iter::repeat_n(command, presses.min(32)).cloned());
    }
}

/// Takes the keys of the source pane. Call it before [`pressed`], whose `J` would also match `Alt+J`.
pub(super) fn pressed_for_source(context: &Context, help: bool, commands: &mut Vec<SourceCommand>) {
    if help || context.text_edit_focused() || Popup::is_any_open(context) {
        return;
    }
    for (_, command, keys) in SOURCE_COMMANDS {
        for key in *keys {
            let presses = context.input_mut(|input| input.count_and_consume_key(key.modifiers, key.logical_key));
            commands.extend(std::iter::repeat_n(*command, presses.min(32)));
        }
    }
}

fn modifiers(key: &KeyboardShortcut) -> u32 {
    let held = key.modifiers;
    [held.alt, held.ctrl, held.shift, held.command].into_iter().map(u32::from).sum()
}

/// Whether a button or a list that has the focus needs the key itself.
fn works_widgets(key: Key) -> bool {
    matches!(key, Key::Enter | Key::Space | Key::Escape)
        || matches!(key, Key::ArrowLeft | Key::ArrowRight | Key::ArrowUp | Key::ArrowDown)
}
