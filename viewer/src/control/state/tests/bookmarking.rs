//! Tests that bookmarks are added at the selection, are visited in time order, and survive going back in the history.

use super::*;
use crate::control::bookmarks::Bookmark;
use crate::control::state::Noting;

/// A window whose bookmarks have been read: there are none yet.
fn ready(loaded: &Loaded) -> State {
    let mut state = opened(loaded);
    state.bookmarks = Some(Arc::default());
    state
}

/// Applies `command` and returns its effect.
fn effect_of(state: &mut State, loaded: &Loaded, command: Command) -> Option<Effect> {
    let effect = state.apply(&command, Some(loaded));
    assert_sane(state, loaded, &command);
    effect
}

fn notes(state: &State) -> Vec<&str> {
    state.bookmarks.iter().flat_map(|all| all.iter()).map(|bookmark| bookmark.note.as_str()).collect()
}

#[test]
fn bookmark_is_set_on_the_selection_and_gets_a_note() {
    let loaded = loaded(TWO_LEADERS);
    let mut state = ready(&loaded);
    run(&mut state, &loaded, &[Command::Select(EventId(6))]);
    assert_eq!(effect_of(&mut state, &loaded, Command::Bookmark), Some(Effect::KeepBookmarks));
    assert_eq!(state.noting, Some(Noting { place: 0, is_new: true }));
    assert_eq!(
        effect_of(&mut state, &loaded, Command::WriteNote(Some(" the old\nvote ".into()))),
        Some(Effect::KeepBookmarks)
    );
    assert_eq!((notes(&state), state.noting), (vec!["the old\\nvote"], None));
    assert_eq!(effect_of(&mut state, &loaded, Command::Bookmark), None, "the existing bookmark's note is edited");
    assert_eq!(state.noting, Some(Noting { place: 0, is_new: false }));
    assert_eq!(effect_of(&mut state, &loaded, Command::WriteNote(None)), None, "canceling keeps the note");
    run(&mut state, &loaded, &[Command::Back, Command::Back]);
    assert_eq!(notes(&state), ["the old\\nvote"], "going back does not discard notes");
    assert_eq!(effect_of(&mut state, &loaded, Command::DropBookmark(0)), Some(Effect::KeepBookmarks));
    assert_eq!(notes(&state), [""; 0]);
    let nothing = [Command::DropBookmark(0), Command::GoToBookmark(9), Command::EditNote(3), Command::NextBookmark];
    run(&mut state, &loaded, &nothing);
    assert_eq!(effect_of(&mut state, &loaded, Command::WriteNote(Some("x".into()))), None);
}

#[test]
fn time_is_bookmarked_if_no_selection_is_in_view() {
    let loaded = loaded(TWO_LEADERS);
    let mut state = ready(&loaded);
    assert_eq!(effect_of(&mut state, &loaded, Command::Bookmark), Some(Effect::BookmarkTime));
    run(&mut state, &loaded, &[Command::Select(EventId(20)), Command::Show(Span::new(0, 30_000))]);
    assert_eq!(
        effect_of(&mut state, &loaded, Command::Bookmark),
        Some(Effect::BookmarkTime),
        "the selected event is out of view"
    );
    run(&mut state, &loaded, &[Command::Mark(25_000)]);
    assert_eq!(effect_of(&mut state, &loaded, Command::Bookmark), Some(Effect::KeepBookmarks));
    let all = state.bookmarks.clone().expect("they are there");
    assert_eq!(*all, [Bookmark { at: 25_000, ..Bookmark::default() }]);
    assert_eq!(effect_of(&mut state, &loaded, Command::BookmarkAt(25_000)), None);
    assert_eq!(state.noting.map(|noting| noting.is_new), Some(false));
    state.bookmarks = Some(Arc::new(vec![Bookmark::default(); crate::control::bookmarks::MOST]));
    assert!(matches!(effect_of(&mut state, &loaded, Command::BookmarkAt(1)), Some(Effect::Say(_))));
    state.bookmarks = None;
    assert!(
        matches!(effect_of(&mut state, &loaded, Command::Bookmark), Some(Effect::Say(_))),
        "bookmarks cannot be added before they have loaded"
    );
}

#[test]
fn bookmarks_are_visited_in_time_order_from_the_current_position() {
    let loaded = loaded(TWO_LEADERS);
    let mut state = ready(&loaded);
    let trace = loaded.run.trace();
    // The second and third have the same time.
    let time = Bookmark { at: 41_000, ..Bookmark::default() };
    let all =
        vec![Bookmark::on(trace, EventId(3)), Bookmark::on(trace, EventId(8)), time, Bookmark::on(trace, EventId(20))];
    state.bookmarks = Some(Arc::new(all));
    let place = |state: &State| (state.event.map(|event| event.0), state.moment);
    let order = [(Some(3), None), (Some(8), None), (None, Some(41_000)), (Some(20), None)];
    run(&mut state, &loaded, &[Command::Select(EventId(0))]);
    for expected in order.iter().chain(&order[..1]) {
        run(&mut state, &loaded, &[Command::NextBookmark]);
        assert_eq!(place(&state), *expected);
    }
    run(&mut state, &loaded, &[Command::Select(EventId(10)), Command::NextBookmark]);
    assert_eq!(place(&state), (Some(20), None), "from an event between them");
    run(&mut state, &loaded, &[Command::Show(Span::new(0, 5_000))]);
    let before = state.view;
    run(&mut state, &loaded, &[Command::GoToBookmark(3)]);
    assert!(state.view.contains(at(&loaded, EventId(20))));
    run(&mut state, &loaded, &[Command::Back]);
    assert_eq!(state.view, before);
}

#[test]
fn moved_or_lost_bookmark_is_edited_where_it_is_shown() {
    let loaded = loaded(TWO_LEADERS);
    let mut state = ready(&loaded);
    let moved = Bookmark { at: 5, ..Bookmark::on(loaded.run.trace(), EventId(6)) };
    let gone = |what: &str| Bookmark { at: 41_000, what: Some(what.into()), ..Bookmark::default() };
    let last = Bookmark::on(loaded.run.trace(), EventId(20));
    state.has_bookmarks(vec![moved, gone("one"), gone("another"), last]);
    run(&mut state, &loaded, &[Command::Select(EventId(6))]);
    assert_eq!(effect_of(&mut state, &loaded, Command::Bookmark), None);
    assert_eq!(state.noting, Some(Noting { place: 0, is_new: false }));
    run(&mut state, &loaded, &[Command::WriteNote(None), Command::NextBookmark]);
    assert_eq!(state.moment, Some(41_000));
    assert_eq!(effect_of(&mut state, &loaded, Command::Bookmark), None);
    assert_eq!(state.noting, Some(Noting { place: 1, is_new: false }));
    run(&mut state, &loaded, &[Command::WriteNote(None), Command::NextBookmark]);
    assert_eq!(state.event, Some(EventId(20)), "two bookmarks at one position take one step");
}

#[test]
fn note_editing_survives_a_reload() {
    let loaded = loaded(TWO_LEADERS);
    let mut state = ready(&loaded);
    run(&mut state, &loaded, &[Command::Select(EventId(6))]);
    effect_of(&mut state, &loaded, Command::Bookmark);
    state.reopened(&loaded, &loaded);
    let own = state.bookmarks.as_ref().expect("they are read")[0].clone();
    state.has_bookmarks(vec![Bookmark::default(), own]);
    assert_eq!(state.noting, Some(Noting { place: 1, is_new: true }));
    state.has_bookmarks(Vec::new());
    assert_eq!(state.noting, None);
}
