//! The context menu of a lane's or a group's name in the timeline, with commands to hide lanes and to move groups.

use eframe::egui::Response;

use super::Timeline;
use crate::control::command::Command;
use crate::render::layout::RowOf;

/// Shows the context menu while it is open. `name` is the response of the clicked name.
pub(super) fn show(timeline: &Timeline<'_>, name: &Response, row: RowOf, commands: &mut Vec<Command>) {
    name.context_menu(|ui| {
        for (title, command) in offers(timeline, row) {
            if ui.button(title).clicked() {
                commands.push(command);
                ui.close();
            }
        }
    });
}

pub(super) fn offers(timeline: &Timeline<'_>, row: RowOf) -> Vec<(&'static str, Command)> {
    let group = match row {
        RowOf::Group(group) => group,
        RowOf::Lane(lane) => timeline.loaded.scene.groups.partition_point(|group| group.lanes.end <= lane),
    };
    let whole = RowOf::Group(group);
    let mut offers = Vec::new();
    if row != whole {
        offers.extend([("Hide the lane", Command::Hide(row)), ("Hide all other lanes", Command::HideOthers(row))]);
    }
    offers.extend([
        ("Hide the whole group", Command::Hide(whole)),
        ("Hide all other groups", Command::HideOthers(whole)),
        ("Move the group up", Command::MoveGroup { group, down: false }),
        ("Move the group down", Command::MoveGroup { group, down: true }),
    ]);
    if timeline.state.layout.hidden() > 0 {
        offers.push(("Show all lanes", Command::ShowAllLanes));
    }
    offers
}
