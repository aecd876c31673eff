//! Notes what the user has right-clicked. The application shows the menu, so a row needs neither its own popup nor a
//! way to return every kind of command.

use eframe::egui::{Context, Id, Response};
use peerscope_trace::model::EventId;

use crate::control::command::Command;

/// What a menu is about.
#[derive(Clone, Debug)]
pub(crate) enum Target {
    Event(EventId),
    /// A finding, by its index in the report.
    Finding(usize),
    /// A line of the file in the source pane.
    Line(usize),
    /// A point on the timeline: the event of the bar or arrow there, and the entries for its time and its lane.
    Timeline(Option<EventId>, Vec<(&'static str, Command)>),
}

/// Asks for the menu of `target` if the user has right-clicked in the widget, or on anything inside it.
pub(crate) fn offer(widget: &Response, target: impl FnOnce() -> Target) {
    if widget.contains_pointer() && widget.ctx.input(|input| input.pointer.secondary_clicked()) {
        let target = target();
        widget.ctx.data_mut(|data| data.insert_temp(id(), Some(target)));
    }
}

/// Takes the request of this frame.
pub(crate) fn take(context: &Context) -> Option<Target> {
    context.data_mut(|data| data.get_temp_mut_or_default::<Option<Target>>(id()).take())
}

fn id() -> Id {
    Id::unique("right click")
}
