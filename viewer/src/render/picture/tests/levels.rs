//! Tests the lines that plot each Raft peer's log progress, and the vertical scale that the peers share.

use super::*;

/// Peer 0 commits 100 entries, and peer 1 only the first half.
fn commits(first: u32) -> String {
    let commit = |at: u32, peer: u32| {
        let (ts, index) = (at * 10, first + at);
        format!("{{\"ts\":{ts},\"peer\":{peer},\"term\":1,\"kind\":\"commit\",\"index\":{index}}}\n")
    };
    (0..100).flat_map(|at| [Some(commit(at, 0)), (at < 50).then(|| commit(at, 1))]).flatten().collect()
}

/// The fill level of each peer's last commit block, from 0 to 1.
fn levels(fixture: &Fixture, visible: Span, scroll: f64) -> Vec<f32> {
    let picture = fixture.view(visible, scroll, 800.0, &[]);
    let mut levels: Vec<(u32, f32)> = Vec::new();
    for block in picture.blocks.iter().filter(|block| block.look == Look::Committed) {
        levels.retain(|(lane, _)| *lane != block.lane);
        levels.push((block.lane, block.level));
    }
    levels.into_iter().map(|(_, level)| level).collect()
}

#[test]
fn lagging_follower_is_drawn_lower_than_its_leader() {
    let fixture = Fixture::new(&commits(1), &[]);
    assert_eq!(levels(&fixture, Span::new(0, 1_000), 0.0), [1.0, 0.5]);
    assert_eq!(levels(&fixture, Span::new(0, 400), 0.0), [1.0, 1.0], "the follower does not lag yet");
}

#[test]
fn small_differences_are_seen_in_long_logs_and_the_scale_is_one_for_all_peers() {
    let fixture = Fixture::new(&commits(1_000_000), &[]);
    let [leader, follower] = levels(&fixture, Span::new(0, 1_000), 0.0)[..] else { panic!("two peers") };
    assert!(leader == 1.0 && (0.4..0.7).contains(&follower), "{leader} {follower}");
    // The leader still sets the scale when its rows are scrolled away.
    let below = fixture.layout.row_of_lane(1).expect("the second row").top;
    assert_eq!(levels(&fixture, Span::new(0, 1_000), below + 30.0), [follower]);
}

#[test]
fn a_folded_peer_shows_its_log_below_its_role() {
    let groups = [0, 1].map(|peer| Fixture::new(&commits(1), &[]).group(peer));
    let fixture = Fixture::new(&commits(1), &groups);
    assert_eq!(levels(&fixture, Span::new(0, 1_000), 0.0), [1.0, 0.5]);
    let picture = fixture.picture();
    let bottom = |look: Look| picture.blocks.iter().find(|block| block.look == look).expect("it is there").bottom;
    assert!(bottom(Look::OtherRole) < bottom(Look::Committed));
    assert!(bottom(Look::Committed) <= picture.rows[0].top + picture.rows[0].height);
}

#[test]
fn each_step_line_is_hit_where_it_is_visible() {
    let fixture = Fixture::new(
        r#"{"ts":0,"peer":0,"term":0,"kind":"peer.start","how":"fresh"}
        {"ts":1,"peer":0,"term":1,"kind":"log.append","first":1,"entries":[{"term":1},{"term":1},{"term":1},{"term":1}]}
        {"ts":2,"peer":0,"term":1,"kind":"commit","index":2}
        {"ts":3,"peer":0,"term":1,"kind":"apply","index":1}
        {"ts":1000,"peer":0,"term":1,"kind":"term"}"#,
        &[],
    );
    let picture = fixture.picture();
    let log = picture.blocks.iter().rfind(|block| block.look == Look::LogLength).expect("a log");
    let at = |share: f32| log.bottom - (log.bottom - log.top) * share;
    let pointed = |share: f32| picture.block_at(600.0, at(share)).map(|block| block.look);
    assert_eq!(
        [0.9, 0.4, 0.25, 0.1].map(pointed),
        [Look::LogLength, Look::Committed, Look::Applied, Look::Committed].map(Some)
    );
}
