//! Tests the lines between tasks for spawns, wakeups and handoffs. All are drawn if there are few, and otherwise only
//! those of the selection.

use super::*;

/// A trace in which task 1 spawns `count` tasks.
fn spawns(count: u32) -> String {
    let start = |at: u32| {
        let (ts, child) = (at * 10, at + 2);
        format!(
            "{{\"ts\":{ts},\"task\":1,\"kind\":\"task.spawn\",\"child\":{child}}}\n\
             {{\"ts\":{},\"task\":{child},\"kind\":\"task.begin\",\"name\":\"n{child}x\"}}\n",
            ts + 5
        )
    };
    (0..count).map(start).collect()
}

fn ties(fixture: &Fixture, visible: Span, emphasis: Emphasis<'_>) -> Vec<(u32, u32, bool)> {
    let scale = TimeScale { visible, left: 100.0, width: 1_000.0 };
    let viewport = Viewport { scale, top: 50.0, height: 1e6, scroll: 0.0 };
    let picture =
        Picture::new(&fixture.trace, &fixture.scene, &fixture.layout, viewport, emphasis, &mut Kept::default());
    picture.ties.iter().map(|line| (line.tie.from.0, line.tie.to.0, line.is_own)).collect()
}

#[test]
fn few_ties_are_all_shown_and_many_only_for_the_selection() {
    let fixture = Fixture::new(&spawns(1_000), &[]);
    let nothing = Emphasis::default();
    assert_eq!(ties(&fixture, Span::new(0, 18), nothing), [(0, 1, false), (2, 3, false)]);
    assert_eq!(ties(&fixture, Span::new(0, 10_000), nothing), [], "a thousand would hide all else");
    let far = Fixture::new(&spawns(20), &[]);
    assert_eq!(ties(&far, Span::new(0, 200), nothing).len(), 20);
    assert_eq!(ties(&far, Span::new(0, 2_000), nothing), [], "twenty are few, but here they are a clump");
    let begin = Emphasis { event: Some(EventId(201)), ..nothing };
    assert_eq!(ties(&fixture, Span::new(0, 10_000), begin), [(200, 201, true)]);
}

#[test]
fn tie_joins_two_tasks_and_can_be_hit() {
    let fixture = Fixture::new(&spawns(1), &[]);
    let picture = fixture.view(Span::new(0, 10), 0.0, 800.0, &[]);
    let [line] = picture.ties[..] else { panic!("one tie: {:?}", picture.ties) };
    assert_eq!((line.from, line.to), ((100.0, fixture.y(0)), (600.0, fixture.y(1))));
    let middle = ((line.from.0 + line.to.0) / 2.0, (line.from.1 + line.to.1) / 2.0);
    assert_eq!(picture.tie_at(middle.0, middle.1, 2.0), Some(&line));
    assert_eq!(picture.tie_at(middle.0, middle.1 + 9.0, 2.0), None);
    let folded = Fixture::new(&spawns(1), &[0]).view(Span::new(0, 10), 0.0, 800.0, &[]);
    assert_eq!(folded.ties, [], "a collapsed group has no ties");
}
