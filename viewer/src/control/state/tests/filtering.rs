//! Compares the viewer's filter with that of `peerscope log --where`.

use std::sync::Arc;

use peerscope_trace::testing::trace_from_jsonl;
use proptest::prelude::*;

use crate::control::state::{Settings, State};
use crate::data::run::Run;
use peerscope_report::words::filter::Query;

const TRACE: &str = include_str!("../../../../tests/app/commit.jsonl");
const WORD: &str = "-?(topic:(timer|ballot,2pc|msg)|peer:[0-4],[0-4]|term:[12]\\.\\.[23]|kind:(log|lock|msg)|task:[1-3]\
    |src:a|(txn|index)(=|==|!=|<|>=)[78]|commit==true|prepare|commits|\"begins 7\"|role=|>1ms)";

proptest! {
    #![proptest_config(crate::test_support::seeded())]

    #[test]
    fn the_viewer_selects_and_counts_the_same_events_as_the_command(
        words in prop::collection::vec(WORD, 0..3),
        peer in 0..8,
        topic in "timer|2pc|msg|absent",
    ) {
        let run = Arc::new(Run::new(trace_from_jsonl(TRACE.split_once('\n').unwrap().1), Vec::new()));
        let text = words.join(" ");
        let of_command = |more: String| {
            let query = Query::parse(&format!("{text} {more}")).unwrap();
            let all = run.trace().events().map(|event| event.id());
            run.facts(|facts| Vec::from_iter(all.filter(|event| query.matches(facts, *event))))
        };
        let mut state = State::new(Settings::default());
        state.set_query(&text).unwrap();
        state.filter.hidden = [[format!("peer {peer}")].into(), [topic.clone()].into()];
        let (_search, result) = state.filter.start(Arc::clone(&run), None, || ());
        let filtered = result.recv().unwrap();

        let expected = of_command(format!("-peer:{peer} -topic:{topic}"));
        let matches = filtered.matches.unwrap();
        prop_assert_eq!([&matches.events, &filtered.all_lines.events], [&expected; 2]);
        prop_assert!(run.trace().events().all(|it| matches.has(it.id()) == expected.contains(&it.id())));
        prop_assert_eq!(filtered.hint.is_some(), expected.is_empty());
        for toggle in &filtered.toggles[1] {
            prop_assert_eq!(toggle.events, of_command(format!("-peer:{peer} topic:{}", toggle.name)).len());
        }
    }
}
