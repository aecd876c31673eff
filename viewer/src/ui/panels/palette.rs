//! The command palette, a text field that runs a command or jumps to a position by name. It matches commands, findings,
//! bookmarks, peers, tasks, Raft terms, times and event numbers.

use std::sync::Arc;

use eframe::egui::{
    Align, Context, Id, Key, Layout, Modal, Modifiers, Response, RichText, ScrollArea, Sense, TextEdit, Ui, WidgetInfo,
    accesskit::Role, vec2,
};
use peerscope_report::report::duration;
use peerscope_trace::model::EventId;
use peerscope_trace::text::time_of_day::{self, DAY};

use crate::control::bookmarks::Bookmark;
use crate::control::command::{self, Command, sign};
use crate::control::recent::Recent;
use crate::control::state::{Loaded, State};
use crate::data::scene::Group;
use crate::data::words::{moment_in, names};

/// The maximum number of entries.
const MOST: usize = 40;
/// The height of an entry, in points.
const ROW: f32 = 22.0;

/// An entry in the palette's list of matches.
#[derive(Clone, Debug, PartialEq)]
pub struct Offer {
    /// The entry's title.
    pub title: String,
    /// A short description, or the command's shortcut.
    pub about: String,
    /// The command that the entry runs.
    pub command: Command,
}

/// The query and the highlighted entry, kept while the palette is open.
#[derive(Clone, Debug, Default)]
struct Typed {
    text: String,
    chosen: usize,
    /// The cached entries and their key, because searching all lane names takes longer than a frame.
    offers: Arc<Vec<Offer>>,
    of: Option<(String, [usize; 3])>,
}

impl Typed {
    /// The entries for the query. They are recomputed only if the query, the scene, the findings or the bookmarks
    /// changed.
    fn offers(&mut self, state: &State, loaded: Option<&Loaded>, is_mac: bool) -> Arc<Vec<Offer>> {
        let run = loaded.map_or((0, 0), |loaded| (loaded.scene.version() as usize, loaded.told().len()));
        let bookmarks = state.bookmarks.as_ref().map_or(0, |all| Arc::as_ptr(all) as usize);
        let of = Some((self.text.clone(), [run.0, run.1, bookmarks]));
        if self.of != of {
            (self.offers, self.of) = (Arc::new(offers(&self.text, state, loaded, is_mac)), of);
        }
        Arc::clone(&self.offers)
    }
}

/// Shows the palette as a modal dialog.
pub fn show(context: &Context, state: &State, loaded: Option<&Loaded>, commands: &mut Vec<Command>) {
    let id = Id::unique("palette");
    let kept = context.data(|data| data.get_temp::<Typed>(id));
    let is_new = kept.is_none();
    let mut typed = kept.unwrap_or_default();
    let modal = Modal::new(id).show(context, |ui| {
        ui.set_width(560.0_f32.min(ui.ctx().content_rect().width() - 40.0));
        // Consume these keys first, or the text field would move its cursor.
        let [down, up, enter] = [Key::ArrowDown, Key::ArrowUp, Key::Enter]
            .map(|key| ui.input_mut(|input| input.count_and_consume_key(Modifiers::NONE, key)));
        let field = TextEdit::singleline(&mut typed.text).desired_width(f32::INFINITY);
        let field = ui.add(field.hint_text("12.5 ms, term 3, peer 2, #812, a task, a finding, a bookmark, a command"));
        field.widget_info(|| WidgetInfo::labeled(Role::TextInput, true, "go to"));
        if is_new {
            field.request_focus();
        }
        if field.changed() {
            typed.chosen = 0;
        }
        let offers = typed.offers(state, loaded, ui.ctx().os().is_mac());
        typed.chosen = (typed.chosen + down).saturating_sub(up).min(offers.len().saturating_sub(1));
        let mut taken = offers.get(typed.chosen).filter(|_| enter > 0).cloned();
        ui.add_space(4.0);
        if offers.is_empty() {
            ui.weak("no matches");
        }
        ScrollArea::vertical().max_height(12.0 * ROW).auto_shrink([false, true]).show(ui, |ui| {
            for (place, offer) in offers.iter().enumerate() {
                let row = row(ui, offer, place == typed.chosen, down + up > 0);
                if row.gained_focus() {
                    // Tab moves the highlight, as the arrow keys do.
                    typed.chosen = place;
                }
                if row.clicked() {
                    taken = Some(offer.clone());
                }
            }
        });
        taken
    });
    if modal.inner.is_some() || modal.should_close() {
        context.data_mut(|data| data.remove::<Typed>(id));
        commands.push(Command::TogglePalette);
        // The palette has just been closed, so do not toggle it again.
        commands.extend(modal.inner.map(|offer| offer.command).filter(|command| *command != Command::TogglePalette));
    } else {
        context.data_mut(|data| data.insert_temp(id, typed));
    }
}

/// Clears the query. Call this while the palette is closed, so that it also starts empty after being closed by its
/// shortcut.
pub fn forget(context: &Context) {
    context.data_mut(|data| data.remove::<Typed>(Id::unique("palette")));
}

/// Shows one entry.
fn row(ui: &mut Ui, offer: &Offer, is_chosen: bool, has_moved: bool) -> Response {
    let (rect, response) = ui.allocate_exact_size(vec2(ui.available_width(), ROW), Sense::click());
    let label = format!("{}, {}", offer.title, offer.about);
    response.widget_info(|| WidgetInfo::selected(Role::ListBoxOption, true, is_chosen, &label));
    if is_chosen && has_moved {
        response.scroll_to_me(None);
    }
    if is_chosen || response.hovered() {
        let fill = if is_chosen { ui.visuals().selection.bg_fill } else { ui.visuals().widgets.hovered.weak_bg_fill };
        ui.painter().rect_filled(rect, 3.0, fill);
    }
    let inner = rect.shrink2(vec2(6.0, 0.0));
    let mut right =
        ui.new_child(eframe::egui::UiBuilder::new().max_rect(inner).layout(Layout::right_to_left(Align::Center)));
    right.label(RichText::new(&offer.about).size(11.0).weak());
    let room = right.min_rect().left() - inner.left() - 8.0;
    let left = eframe::egui::Rect::from_min_size(inner.min, vec2(room.max(20.0), inner.height()));
    let mut left =
        ui.new_child(eframe::egui::UiBuilder::new().max_rect(left).layout(Layout::left_to_right(Align::Center)));
    left.add(eframe::egui::Label::new(RichText::new(&offer.title).size(13.0)).truncate().selectable(false));
    response
}

/// Returns the entries that match `text`, best first. Without an open run, it offers only commands.
pub fn offers(text: &str, state: &State, loaded: Option<&Loaded>, is_mac: bool) -> Vec<Offer> {
    let text = text.trim().to_lowercase();
    let words: Vec<&str> = text.split_whitespace().collect();
    let is_match = |name: &str| {
        let name = name.to_lowercase();
        words.iter().all(|word| name.contains(word))
    };
    let mut found: Vec<Offer> = loaded.map(|loaded| places(&text, loaded)).unwrap_or_default();
    let named = command::named().filter(|named| is_match(named.title));
    found.extend(named.map(|named| Offer {
        title: named.title.to_owned(),
        about: named.keys.first().map_or_else(String::new, |key| sign(key, is_mac)),
        command: named.command.clone(),
    }));
    if !words.is_empty() {
        found.extend(recent(state, &is_match));
    }
    if let Some(loaded) = loaded.filter(|_| !words.is_empty()) {
        found.extend(bookmarks(state, loaded, &is_match));
        found.extend(findings(loaded, &is_match));
        let lanes = lanes(loaded, &is_match);
        let is_new = |offer: &Offer| !found.contains(offer);
        let new: Vec<Offer> = lanes.into_iter().filter(is_new).collect();
        found.extend(new);
    }
    found.truncate(MOST);
    found
}

/// The entries for a position such as `12.5 ms`, `term 3`, `peer 2` or `#812`. A bare number matches each kind that
/// exists.
fn places(text: &str, loaded: &Loaded) -> Vec<Offer> {
    let number = |name: &str| text.strip_prefix(name).unwrap_or(text).trim().parse::<u64>().ok();
    let event = text.strip_prefix('#').map_or_else(|| number("event "), |number| number.parse().ok());
    let event = event.and_then(|number| event_of(loaded, number));
    let term = number("term ").and_then(|term| begin_of(loaded, term));
    let found = [moment(text, loaded), event, term].into_iter().flatten();
    found.chain(peers(text, loaded)).collect()
}

fn event_of(loaded: &Loaded, number: u64) -> Option<Offer> {
    let event = u32::try_from(number).ok().filter(|number| (*number as usize) < loaded.run.trace().len())?;
    Some(go_to(loaded, EventId(event), format!("event {number}")))
}

/// The entry for the first role change in `term`.
fn begin_of(loaded: &Loaded, term: u64) -> Option<Offer> {
    let trace = loaded.run.trace();
    let of_term = |event: &EventId| trace.event(*event).term().is_some_and(|of| of.0 == term);
    let first = loaded.run.facts(|facts| facts.roles().all().iter().map(|role| role.begin).find(of_term));
    first.map(|event| go_to(loaded, event, format!("term {term}")))
}

fn go_to(loaded: &Loaded, event: EventId, title: String) -> Offer {
    let trace = loaded.run.trace();
    let at = moment_in(trace, loaded.scene.clock_times(trace).at(event), 1_000.0);
    Offer { title, about: at, command: Command::Select(event) }
}

/// The entry for a time. The unit defaults to ms, as on the axis. A log with a clock also has times of day.
fn moment(text: &str, loaded: &Loaded) -> Option<Offer> {
    let text = text.replace(' ', "");
    let trace = loaded.run.trace();
    let of_day = || Some((time_of_day::parse(&text)? + DAY - trace.time_of_day()?) % DAY);
    let time = duration::parse(&text).or_else(|| duration::parse(&format!("{text}ms"))).or_else(of_day)?;
    let at = i64::try_from(time).ok().filter(|at| loaded.scene.time.contains(*at))?;
    let place = loaded.scene.place(trace, at);
    Some(Offer { title: moment_in(trace, at, 1_000.0), about: "time".into(), command: Command::Mark(place) })
}

/// The entries for peers with exactly this name or number, which rank above findings that mention the peer.
fn peers(text: &str, loaded: &Loaded) -> Vec<Offer> {
    let groups = loaded.scene.groups.iter().filter(|group| {
        let name = group.label.to_lowercase();
        group.peer.is_some() && !text.is_empty() && (name == text || name.strip_prefix("peer ") == Some(text))
    });
    groups.filter_map(|group| of_group(loaded, group)).take(MOST).collect()
}

fn of_group(loaded: &Loaded, group: &Group) -> Option<Offer> {
    let event = group.lanes.clone().find_map(|lane| first_of(loaded, lane))?;
    Some(Offer { title: group.label.clone(), about: "all its lanes".into(), command: Command::Select(event) })
}

fn first_of(loaded: &Loaded, lane: usize) -> Option<EventId> {
    let tracks = loaded.scene.lanes.get(lane)?.tracks.iter().filter(|track| !track.is_empty());
    tracks.map(|track| track.block(0).begin).min()
}

/// The entries for recent traces, matched by name.
fn recent(state: &State, is_match: &dyn Fn(&str) -> bool) -> Vec<Offer> {
    let recent = state.settings.recent.iter().filter(|recent| is_match(&format!("open recent {}", recent.name())));
    let offer = |recent: &Recent| Offer {
        title: format!("Open recent: {}", recent.name()),
        about: recent.place(),
        command: Command::Open(recent.files()),
    };
    recent.map(offer).collect()
}

/// The entries for bookmarks, matched by their note, or by their event if they have no note.
fn bookmarks(state: &State, loaded: &Loaded, is_match: &dyn Fn(&str) -> bool) -> Vec<Offer> {
    let all = state.bookmarks.iter().flat_map(|all| all.iter()).enumerate();
    let (trace, scene) = (loaded.run.trace(), &loaded.scene);
    // Show clock time on every axis.
    let at = |bookmark: &Bookmark| match bookmark.event.filter(|event| (event.0 as usize) < trace.len()) {
        Some(event) => scene.clock_times(trace).at(event),
        None => scene.moment(trace, bookmark.on_axis(trace, scene)),
    };
    let offer = |(place, bookmark): (usize, &Bookmark)| {
        let what = bookmark.what.as_deref().unwrap_or("a point in time");
        let title = if bookmark.note.is_empty() { what } else { &bookmark.note };
        is_match(&format!("bookmark {title}")).then(|| Offer {
            title: title.to_owned(),
            about: format!("bookmark, {}", moment_in(trace, at(bookmark), 1_000.0)),
            command: Command::GoToBookmark(place),
        })
    };
    all.filter_map(offer).collect()
}

fn findings(loaded: &Loaded, is_match: &dyn Fn(&str) -> bool) -> Vec<Offer> {
    let Some(report) = &loaded.report else { return Vec::new() };
    let offer = |&place: &usize| {
        let finding = report.findings.get(place)?;
        is_match(&format!("{} {}", finding.id, finding.title)).then(|| Offer {
            title: names::safe(&finding.title, names::MAX_TEXT),
            about: finding.id.clone(),
            command: Command::SelectFinding(place),
        })
    };
    // One entry per bug first, so that a frequent bug cannot crowd out the others.
    let bugs = || loaded.told().iter().filter_map(|bug| loaded.chains().group(bug.finding));
    let others = bugs().flat_map(|bug| bug.occurrences.iter().filter(|place| **place != bug.shown));
    bugs().map(|bug| &bug.shown).chain(others).filter_map(offer).take(MOST).collect()
}

/// The entries for groups and lanes, matched by name. Each selects the first event there.
fn lanes(loaded: &Loaded, is_match: &dyn Fn(&str) -> bool) -> Vec<Offer> {
    let scene = &loaded.scene;
    let mut found = Vec::new();
    for group in &scene.groups {
        found.extend(is_match(&group.label).then(|| of_group(loaded, group)).flatten());
        for lane in group.lanes.clone() {
            let Some(what) = scene.lanes.get(lane).filter(|what| is_match(&format!("{} {}", group.label, what.label)))
            else {
                continue;
            };
            found.extend(first_of(loaded, lane).map(|event| Offer {
                title: what.label.clone(),
                about: group.label.clone(),
                command: Command::SelectOnLane { event, lane },
            }));
            if found.len() >= MOST {
                return found;
            }
        }
    }
    found
}

#[cfg(test)]
mod tests {

    use super::{Offer, *};
    use crate::control::state::Settings;
    use crate::control::state::tests::{TWO_LEADERS, loaded};
    use crate::data::scene::Scene;

    /// The entries with default settings.
    fn offers(text: &str, loaded: Option<&Loaded>, is_mac: bool) -> Vec<Offer> {
        super::offers(text, &State::new(Settings::default()), loaded, is_mac)
    }

    #[test]
    fn bookmarks_are_found_by_their_notes() {
        let loaded = loaded(TWO_LEADERS);
        let mut state = State::new(Settings::default());
        let event = Bookmark::on(loaded.run.trace(), EventId(3));
        let noted = Bookmark { note: "the OLD vote".into(), ..event.clone() };
        state.bookmarks.replace(Arc::new(vec![event, noted]));
        let found = |text: &str| -> Vec<Command> {
            let offers = super::offers(text, &state, Some(&loaded), false).into_iter();
            let commands = offers.map(|offer| offer.command);
            commands.filter(|command| matches!(command, Command::GoToBookmark(_))).collect()
        };
        assert_eq!(found("old vote"), [Command::GoToBookmark(1)]);
        assert_eq!(found("rpc.send"), [Command::GoToBookmark(0)], "a bookmark without a note is found by its event");
        assert_eq!(found("bookmark"), [Command::GoToBookmark(0), Command::GoToBookmark(1)]);
        assert_eq!(found(""), []);
    }

    #[test]
    fn bookmarks_show_clock_time_on_every_axis() {
        let mut loaded = loaded(TWO_LEADERS);
        let mut state = State::new(Settings::default());
        state.bookmarks.replace(Arc::new(vec![Bookmark::on(loaded.run.trace(), EventId(8))]));
        let about = |loaded: &Loaded| {
            let offers = super::offers("bookmark vote", &state, Some(loaded), false).into_iter();
            offers.map(|offer| offer.about).find(|about| about.starts_with("bookmark"))
        };
        assert_eq!(about(&loaded).as_deref(), Some("bookmark, 0.041 ms"));
        let scene = loaded.run.facts(|facts| Scene::on(crate::time::axis::Axis::Causal, facts));
        drop(loaded.redraw(scene));
        assert_eq!(about(&loaded).as_deref(), Some("bookmark, 0.041 ms"));
    }

    #[test]
    fn query_matches_commands_positions_and_findings() {
        let loaded = loaded(TWO_LEADERS);
        let first = |text: &str| offers(text, Some(&loaded), false).into_iter().next();
        let command = |text: &str| first(text).map(|offer| offer.command);
        assert_eq!(command("zoom in"), Some(Command::ZoomIn));
        assert_eq!(command("IN zoom"), Some(Command::ZoomIn));
        assert_eq!(command("#3"), Some(Command::Select(EventId(3))));
        assert!(matches!(command("two-leaders"), Some(Command::SelectFinding(_))));
        assert!(matches!(command("0.9 ms"), Some(Command::Mark(900_000))), "{:?}", first("0.9 ms"));
        let Some(Command::Select(event)) = command("term 2") else { panic!("{:?}", first("term 2")) };
        assert_eq!(loaded.run.trace().event(event).term().map(|term| term.0), Some(2));
        let title = |text: &str| first(text).map(|offer| offer.title);
        assert_eq!(title("peer 1").as_deref(), Some("peer 1"), "the peer ranks above findings that mention it");
        assert_eq!(title("event 3").as_deref(), Some("event 3"));
        // Times can be typed with a unit or in ms.
        assert_eq!(command("900 µs"), Some(Command::Mark(900_000)));
        assert_eq!(command("0.9"), Some(Command::Mark(900_000)));
        let titles: Vec<String> = offers("2", Some(&loaded), false).into_iter().map(|offer| offer.title).collect();
        assert_eq!(titles[..3], ["event 2", "term 2", "peer 2"], "a bare number matches each kind");
        assert_eq!(first("no such thing at all"), None);
        assert_eq!(first("#99999999"), None);
    }

    #[test]
    fn without_a_run_only_commands_are_offered() {
        assert_eq!(offers("", None, false).len(), command::named().count().min(MOST));
        assert_eq!(offers("term 2", None, false), []);
    }
}
