//! The menu of a right click: what applies to that event, finding, source line or lane.

use eframe::egui::containers::menu::menu_style;
use eframe::egui::{
    Align, Context, Id, LayerId, Layout, Popup, PopupAnchor, PopupKind, Pos2, ScrollArea, SetOpenCommand, TextWrapMode,
};
use peerscope_report::words::field::topic;
use peerscope_trace::model::{Dense, EventId};

use super::App;
use crate::analysis::filter::{Facet, peer_name};
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::control::tab::Tab;
use crate::data::words::names;
use crate::ui::right_click::{self, Target};

/// The most holders of a lock that get an entry.
const MAX_HOLDERS: usize = 3;

/// A title, and what a click on it does, in order.
type Entry = (String, Vec<Command>);

/// An open menu. Its entries are fixed when it opens.
pub(super) struct Menu {
    id: Id,
    at: Pos2,
    /// A separator divides the sections.
    sections: Vec<Vec<Entry>>,
}

impl App {
    /// Opens the menu that this frame has asked for, shows the open one, and carries out the chosen entry.
    pub(super) fn context_menu(&mut self, context: &Context) {
        let requested = right_click::take(context).zip(context.pointer_interact_pos());
        let is_new = requested.is_some();
        if let (Some((target, at)), Some(loaded)) = (requested, &self.loaded) {
            let mut sections = sections(target, &self.state, loaded);
            sections.retain(|section| !section.is_empty());
            // With the id of the last menu, the click that opens this one would also close it.
            self.menu = Some(Menu { id: Id::unique(("menu", context.cumulative_pass_nr())), at, sections });
        }
        let Some(menu) = &self.menu else { return };
        let popup = Popup::new(menu.id, context.clone(), PopupAnchor::Position(menu.at), LayerId::background())
            .kind(PopupKind::Menu)
            .layout(Layout::top_down_justified(Align::Min))
            .style(menu_style)
            .open_memory(is_new.then_some(SetOpenCommand::Bool(true)));
        let mut chosen = Vec::new();
        let shown = popup.show(|ui| {
            ui.style_mut().wrap_mode = Some(TextWrapMode::Extend);
            ui.spacing_mut().item_spacing.y = 1.0;
            let height = context.content_rect().height() - 20.0;
            ScrollArea::vertical().min_scrolled_height(height).max_height(height).show(ui, |ui| {
                for (index, section) in menu.sections.iter().enumerate() {
                    if index > 0 {
                        ui.separator();
                    }
                    for (title, commands) in section {
                        if ui.button(title).clicked() {
                            chosen.clone_from(commands);
                            ui.close();
                        }
                    }
                }
            });
        });
        if shown.is_none() {
            self.menu = None;
        }
        for command in chosen {
            self.apply(context, &command);
            context.request_repaint();
        }
    }
}

fn sections(target: Target, state: &State, loaded: &Loaded) -> Vec<Vec<Entry>> {
    match target {
        Target::Event(event) => of_event(event, state, loaded),
        Target::Finding(finding) => of_finding(finding, loaded),
        Target::Line(line) => {
            let select = Command::SelectLine(line);
            let list = Command::ListExecutions;
            vec![vec![
                entry(&format!("List the executions of line {line}"), &select, list),
                entry("Open in editor", &select, Command::OpenSource),
            ]]
        }
        Target::Timeline(event, of_lane) => {
            let mut sections = event.map(|event| of_event(event, state, loaded)).unwrap_or_default();
            let entries = of_lane.into_iter().map(|(title, command)| (title.into(), vec![command]));
            sections.push(entries.collect());
            sections
        }
    }
}

/// An entry that selects something, and then acts on the selection.
fn entry(title: &str, select: &Command, command: Command) -> Entry {
    (title.to_owned(), vec![select.clone(), command])
}

fn open(tab: Tab) -> Command {
    Command::OpenTab(tab)
}

fn of_event(event: EventId, state: &State, loaded: &Loaded) -> Vec<Vec<Entry>> {
    let trace = loaded.run.trace();
    if event.index() >= trace.len() {
        return Vec::new();
    }
    let select = Command::Select(event);
    let mut show = vec![entry("What led to this?", &select, Command::DrawPast)];
    show.push(entry("Zoom to it on the timeline", &select, Command::FitSelection));
    if state.tab == Tab::Log {
        show.push(entry("Hide lines like this", &select, Command::HideAlike));
    } else {
        show.push(entry("Show in the log", &select, Command::ShowInLog));
    }
    if trace.event(event).src().is_some() {
        show.push(entry("Show the source line", &select, open(Tab::Source)));
        show.push(entry("Open in editor", &select, Command::OpenSource));
    }
    let mut keep = Vec::new();
    if state.event.is_some_and(|selected| selected != event) {
        keep.push(entry("Measure from the selected event", &select, Command::MeasureSince));
    }
    keep.push(entry("Bookmark…", &select, Command::Bookmark));
    keep.push(entry("Copy as text", &select, Command::Copy));
    vec![holders(event, loaded), show, filters(event, state, loaded), keep]
}

/// For the start of a wait for a lock, an entry for each task that held the lock meanwhile, the longest first.
fn holders(event: EventId, loaded: &Loaded) -> Vec<Entry> {
    loaded.run.facts(|facts| {
        let Some(wait) = facts.waits().began_at(event) else { return Vec::new() };
        let entry = |acquire: EventId| {
            let title = format!("Go to the holder: {}", names::author(facts.trace(), acquire));
            (title, vec![Command::Select(acquire)])
        };
        facts.holders(&wait).all.iter().take(MAX_HOLDERS).map(|holder| entry(holder.hold.acquire)).collect()
    })
}

/// The entries that filter by the event's peer and topic.
fn filters(event: EventId, state: &State, loaded: &Loaded) -> Vec<Entry> {
    let trace = loaded.run.trace();
    let event = trace.event(event);
    let mut subjects = Vec::new();
    if event.peer().is_some() {
        let name = peer_name(trace, event.peer());
        subjects.push((Facet::Peer, name.clone(), name));
    }
    let name = names::name(topic(event));
    subjects.push((Facet::Topic, format!("topic {name}"), name));
    let mut entries = Vec::new();
    for (facet, title, name) in subjects {
        let only = ("Show only", Command::KeepOnly(facet, name.clone()));
        for (verb, command) in [only, ("Hide", Command::HideNamed(facet, name))] {
            let mut commands = vec![command];
            if !state.is_tab_filtered() {
                commands.push(open(Tab::Log));
            }
            entries.push((format!("{verb} {title}"), commands));
        }
    }
    entries
}

fn of_finding(index: usize, loaded: &Loaded) -> Vec<Vec<Entry>> {
    let Some(finding) = loaded.report.as_ref().and_then(|report| report.findings.get(index)) else { return Vec::new() };
    let select = Command::SelectFinding(index);
    let show =
        vec![entry("Show the story", &select, open(Tab::Story)), entry("Show in the log", &select, Command::ShowInLog)];
    let mut source = Vec::new();
    if finding.witnesses.iter().any(|witness| witness.src.is_some()) {
        source.push(entry("Show the source line", &select, open(Tab::Source)));
        source.push(entry("Open in editor", &select, Command::OpenSource));
    }
    vec![show, source, vec![entry("Copy as text", &select, Command::Copy)]]
}
