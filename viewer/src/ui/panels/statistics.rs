//! The Calls and Locks tabs. Their pages are the tables of calls, lock holds and lock waits, and their histograms.

mod histograms;
mod operations;

use std::sync::{Arc, Mutex, PoisonError};

use eframe::egui::{Align, Id, Label, Layout, RichText, Ui, UiBuilder, vec2};
use peerscope_detect::facts::Facts;
use peerscope_trace::model::PeerId;

use self::operations::Table;
use super::choice::{self, choice};
use crate::analysis::durations::{Durations, Listing, Order};
use crate::analysis::statistics::{Counted, Statistics, Wish};
use crate::control::command::Command;
use crate::control::state::{Loaded, State};
use crate::data::words::names;
use crate::ui::latest::Latest;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Page {
    Table(Listing),
    Histograms,
}

/// What a tab is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Topic {
    Calls,
    Locks,
}

impl Topic {
    /// Each page, with its title and its tooltip.
    fn pages(self) -> &'static [(Page, &'static str, &'static str)] {
        match self {
            Topic::Calls => &[
                (Page::Table(Listing::Calls), "All", "How long each RPC and each span took"),
                (Page::Table(Listing::FailedCalls), "Failed", "The unanswered RPCs and lost messages, and why"),
                (Page::Histograms, "Histogram", "The distribution of the durations of RPCs"),
            ],
            Topic::Locks => &[
                (Page::Table(Listing::Holds), "Holds", "Which task held which lock, and for how long"),
                (Page::Table(Listing::Waits), "Waits", "Which task waited for which lock, and for how long"),
                (Page::Histograms, "Contention", "The most contended locks, and the distribution of holds and waits"),
            ],
        }
    }
}

/// What the panel keeps between frames.
#[derive(Default)]
struct Kept {
    /// The index of the open page.
    page: usize,
    /// `None` until the user clicks a heading.
    order: Option<Order>,
    /// The terms of the run.
    terms: Latest<(), Vec<u64>>,
    durations: Latest<(Listing, Wish, Order), Durations>,
    statistics: Latest<Wish, Statistics>,
}

pub(crate) fn show(ui: &mut Ui, topic: Topic, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
    if loaded.is_outline() {
        ui.weak(match loaded.is_given_up() {
            true => "the events could not be read",
            false => "statistics are available once the trace has loaded",
        });
        return;
    }
    let kept = ui.data_mut(|data| Arc::clone(data.get_temp_mut_or_default::<Arc<Mutex<Kept>>>(Id::unique(topic))));
    let mut kept = kept.lock().unwrap_or_else(PoisonError::into_inner);
    let spacing = ui.spacing_mut();
    spacing.item_spacing = vec2(4.0, 3.0);
    spacing.button_padding = vec2(6.0, 1.0);
    spacing.interact_size.y = 18.0;
    // The line never wraps, and a line that is too long must not widen the table below it.
    let (_, area) = ui.allocate_space(vec2(ui.available_width(), ui.spacing().interact_size.y));
    let line = &mut ui.new_child(UiBuilder::new().max_rect(area).layout(Layout::left_to_right(Align::Center)));
    let page = kept.choose_page(line, topic);
    kept.choices(line, state, loaded, commands);
    let status = match page {
        Page::Table(listing) => kept.table(ui, state, loaded, listing, commands),
        Page::Histograms => kept.histograms(ui, topic, state, loaded, commands),
    };
    line.add(Label::new(RichText::new(status).size(12.0).weak()).truncate());
}

impl Kept {
    /// Shows the titles of the pages, and returns the open one.
    fn choose_page(&mut self, ui: &mut Ui, topic: Topic) -> Page {
        for (index, (_, title, about)) in topic.pages().iter().enumerate() {
            if ui.selectable_label(index == self.page, RichText::new(*title).size(12.0)).on_hover_text(*about).clicked()
            {
                self.page = index;
                self.order = None;
                ui.ctx().request_repaint();
            }
        }
        ui.add_space(12.0);
        topic.pages()[self.page].0
    }

    /// Shows a table, and returns its status.
    fn table(
        &mut self,
        ui: &mut Ui,
        state: &State,
        loaded: &Loaded,
        listing: Listing,
        commands: &mut Vec<Command>,
    ) -> String {
        let wanted = (listing, wished(state, loaded), self.order.unwrap_or(listing.first_order()));
        let (_, wish, order) = wanted.clone();
        let list = move |facts: &Facts<'_>| Durations::new(facts, listing, &wish, order);
        let listed = self.durations.of(ui.ctx(), &loaded.run, wanted.clone(), list);
        let status = match &listed {
            Some((key, durations)) if *key == wanted => summary(listing, durations),
            _ => "sorting…".to_owned(),
        };
        // Until the new rows are ready, the previous ones stay, unless they belong to another page.
        if let Some(((shown, _, order), durations)) = listed
            && shown == listing
            && let Some(column) = (Table { state, loaded, listing, order, durations: &durations }).show(ui, commands)
        {
            self.order = Some(wanted.2.after_click(column));
            ui.ctx().request_repaint();
        }
        status
    }

    /// Shows the histograms, and returns their status.
    fn histograms(
        &mut self,
        ui: &mut Ui,
        topic: Topic,
        state: &State,
        loaded: &Loaded,
        commands: &mut Vec<Command>,
    ) -> String {
        let wanted = wished(state, loaded);
        let wish = wanted.clone();
        let count = move |facts: &Facts<'_>| Statistics::new(facts, &wish);
        let counted = self.statistics.of(ui.ctx(), &loaded.run, wanted.clone(), count);
        let is_ready = counted.as_ref().is_some_and(|(wish, _)| *wish == wanted);
        if let Some((_, statistics)) = counted {
            histograms::show(ui, topic, state, loaded, &statistics, commands);
        }
        if is_ready { String::new() } else { "counting…".to_owned() }
    }

    /// Shows the drop-down filters for the time range, the peer and the term.
    fn choices(&mut self, ui: &mut Ui, state: &State, loaded: &Loaded, commands: &mut Vec<Command>) {
        let terms = self.terms.of(ui.ctx(), &loaded.run, (), |facts| Vec::from_iter(facts.trace().terms()));
        let terms = terms.map(|(_, terms)| terms).unwrap_or_default();
        let now = state.counted;
        if let Some(is_visible) = choose_range(ui, state) {
            commands.push(Command::Count(Counted { is_visible, ..now }));
        }
        if let Some(peer) = choose_peer(ui, state, loaded) {
            commands.push(Command::Count(Counted { peer, ..now }));
        }
        if let Some(term) = choice::term(ui, now.term, &terms) {
            commands.push(Command::Count(Counted { term, ..now }));
        }
        ui.add_space(4.0);
    }
}

/// "1 204 calls, 3 unfinished".
fn summary(listing: Listing, durations: &Durations) -> String {
    let thing = match listing {
        Listing::Calls => "call",
        Listing::FailedCalls => "failed call",
        Listing::Holds => "hold",
        Listing::Waits => "wait",
    };
    let messages = names::count(durations.lost_messages, "lost message");
    let all = match (durations.rows.len() - durations.lost_messages, durations.lost_messages) {
        (others, 0) => names::count(others, thing),
        (0, _) => messages,
        (others, _) => format!("{}, {messages}", names::count(others, thing)),
    };
    match durations.unfinished {
        0 => all,
        unfinished => format!("{all}, {} unfinished", names::grouped(unfinished)),
    }
}

/// The statistics request for the current filters and view.
fn wished(state: &State, loaded: &Loaded) -> Wish {
    let Counted { is_visible, peer, term } = state.counted;
    let times = loaded.scene.times(loaded.run.trace());
    let seen = state.range.unwrap_or(state.view);
    let events = is_visible.then(|| times.first_since(seen.begin).0..times.first_since(seen.end).0);
    Wish { events, peer, term, clock: loaded.scene.clock() }
}

/// Returns whether the user chose the range rather than the whole trace.
fn choose_range(ui: &mut Ui, state: &State) -> Option<bool> {
    let range = if state.range.is_some() { "starting in the selected range" } else { "starting in the visible range" };
    let names = ["of the whole trace", range];
    let chosen = choice(ui, names[usize::from(state.counted.is_visible)], names.len(), |it| names[it].to_owned())?;
    Some(chosen == 1)
}

fn choose_peer(ui: &mut Ui, state: &State, loaded: &Loaded) -> Option<Option<PeerId>> {
    let peers = Vec::from_iter(loaded.scene.groups.iter().filter(|group| group.peer.is_some()));
    if peers.len() < 2 {
        return None;
    }
    let name = |number: usize| match number.checked_sub(1) {
        None => "of any peer".to_owned(),
        Some(peer) => format!("of {}", peers[peer].label),
    };
    let place = state.counted.peer.and_then(|peer| peers.iter().position(|group| group.peer == Some(peer)));
    let chosen = choice(ui, &name(place.map_or(0, |place| place + 1)), peers.len() + 1, name)?;
    Some(chosen.checked_sub(1).and_then(|place| peers[place].peer))
}
