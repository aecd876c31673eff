//! Tests the cursor, what a click selects, and that a cluster fits a small window.

use super::*;
use crate::data::scene::Fate;

/// An election among `peers` peers, of which the last never gets the request, and the first loses its reply.
fn election(peers: u32) -> Loaded {
    let mut lines = vec![r#""kind":"test.begin","name":"t""#.to_owned(), r#""kind":"fault","what":"drop""#.to_owned()];
    let mut add = |peer: u32, term: u32, event: String| {
        lines.push(format!(r#""peer":{peer},"task":{peer},"term":{term},"kind":{event}"#))
    };
    for peer in 0..peers {
        add(peer, 0, r#""role","role":"follower""#.to_owned());
        ["acquire", "release"].into_iter().for_each(|kind| add(peer, 0, format!(r#""lock.{kind}","lock":{peer}"#)));
        add(peer, 0, format!(r#""msg.send","msg":{peer},"to":0"#));
    }
    add(0, 1, r#""role","role":"candidate""#.to_owned());
    for voter in 1..peers {
        add(
            0,
            1,
            format!(
                r#""rpc.send","rpc":{voter},"to":{voter},"method":"RequestVote","msg_term":1,"last_index":0,"last_term":0"#
            ),
        );
        if voter < peers - 1 {
            add(voter, 1, format!(r#""rpc.recv","rpc":{voter}"#));
            add(voter, 1, format!(r#""rpc.reply","rpc":{voter},"granted":true"#));
        }
        let outcome = if voter == 1 || voter == peers - 1 { "dropped" } else { "ok" };
        add(0, 1, format!(r#""rpc.return","rpc":{voter},"outcome":"{outcome}""#));
    }
    lines.push(r#""task":99,"kind":"log","msg":"the tester's own task""#.to_owned());
    let stamp = |(at, line): (usize, &String)| format!("{{\"ts\":{},\"test\":\"t\",{line}}}\n", at * 1_000);
    fixtures::loaded(&lines.iter().enumerate().map(stamp).collect::<String>())
}

const SMALL: (f32, f32) = (1280.0, 360.0);

fn apply(desk: &mut Desk, commands: Vec<Command>) {
    commands.iter().for_each(|command| drop(desk.state.apply(command, Some(&desk.loaded))));
    desk.frame(Vec::new());
}

fn scale(desk: &Desk) -> TimeScale {
    let strip = desk.parts().strip;
    TimeScale { visible: desk.state.view, left: strip.left(), width: strip.width() }
}

#[test]
fn seven_peers_fit_with_the_leader_and_the_test() {
    let desk = Desk::of(SMALL, election(7));
    assert_eq!(desk.state.layout.rows().len(), 10);
    assert!(desk.parts().scroll_bar.is_none(), "{}", desk.state.layout.height());
}

#[test]
fn dragging_on_the_ruler_moves_only_the_cursor_and_its_pill() {
    let mut desk = Desk::of(SMALL, election(5));
    let (from, view) = (desk.parts().axis.center(), desk.state.view);
    let commands = desk.drag(from, from + vec2(-200.0, 80.0), Modifiers::NONE);
    assert!(commands.len() > 4 && commands.iter().all(|command| matches!(command, Command::MoveCursor(_))));
    apply(&mut desk, commands);
    let at = scale(&desk).at(from.x - 200.0);
    assert_eq!((desk.state.moment, desk.state.view), (Some(at), view));
    let time = words::moment(at, scale(&desk).ns_per_point());
    assert!(desk.words_at(Pos2::ZERO).contains(&time), "{time}");
}

#[test]
fn a_click_on_a_candidacy_places_the_cursor_and_draws_the_election_in_the_same_rows() {
    let mut desk = Desk::of(SMALL, election(5));
    let before = (desk.state.view, desk.picture().rows);
    let candidacy = *desk.picture().blocks.iter().find(|block| block.look == Look::Candidate).expect("a candidacy");
    let at = pos2(candidacy.right - 12.0, candidacy.top + 4.0);
    let commands = desk.click(at);
    apply(&mut desk, commands);
    assert_eq!(desk.state.moment, Some(scale(&desk).at(at.x)));
    let picture = desk.picture();
    assert_eq!((desk.state.view, picture.rows), before);
    let lost = picture.arrows.iter().filter(|arrow| arrow.leg.fate == Fate::Dropped).count();
    assert_eq!((picture.arrows.len(), lost), (7, 2), "four requests and three replies");
    let words = desk.words_at(Pos2::ZERO);
    for caption in ["granted", "granted; reply lost", "request lost"] {
        assert!(words.iter().any(|text| text == caption), "{caption} is not in {words:?}");
    }
}

#[test]
fn zooming_to_a_short_candidacy_does_not_show_the_long_role_before_it() {
    let role =
        |ts: u32, role: &str| format!("{{\"ts\":{ts},\"peer\":0,\"term\":1,\"kind\":\"role\",\"role\":\"{role}\"}}\n");
    let line = r#"{"ts":5,"peer":0,"kind":"log","msg":""}"#.to_owned() + "\n";
    let mut desk = Desk::of(
        SMALL,
        fixtures::loaded(&[role(0, "follower"), line, role(9_000, "candidate"), role(9_100, "follower")].concat()),
    );
    apply(&mut desk, vec![Command::Click { event: Some(EventId(2)), lane: None }, Command::FitSelection]);
    assert!(desk.state.view.contains(9_050) && desk.state.view.length() < 200, "{:?}", desk.state.view);
}

#[test]
fn a_click_on_a_later_part_of_a_leadership_outlines_all_its_parts() {
    let trace = r#"
        {"ts":0,"peer":1,"term":1,"kind":"role","role":"follower"}
        {"ts":1000,"peer":0,"term":1,"kind":"role","role":"leader"}
        {"ts":2000,"kind":"fault","what":"disconnect","peers":[0]}
        {"ts":3000,"kind":"fault","what":"connect","peers":[0]}
        {"ts":4000,"peer":0,"term":2,"kind":"role","role":"follower"}
    "#;
    let mut desk = Desk::of(SMALL, fixtures::loaded(trace));
    let mut parts = desk.picture().blocks;
    parts.retain(|block| desk.loaded.scene.lanes[block.lane as usize].subject == Subject::Leaders);
    parts.retain(|block| block.look == Look::Leader);
    assert_eq!(parts.len(), 2);
    let commands = desk.click(pos2(parts[1].left + 30.0, parts[1].top + 4.0));
    apply(&mut desk, commands);
    let meshes = desk.shapes.iter().filter_map(|it| if let Shape::Mesh(mesh) = &it.shape { Some(mesh) } else { None });
    let mut corners = Vec::from_iter(meshes.flat_map(|mesh| &mesh.vertices));
    corners.retain(|corner| corner.color == desk.palette().selection());
    for part in parts {
        assert!(corners.iter().any(|corner| corner.pos.distance(pos2(part.right, part.top)) < 3.0), "{part:?}");
    }
}
