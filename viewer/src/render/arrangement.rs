//! Stores how the user has arranged the timeline's lanes: which are hidden, the filter on their names, and the order of
//! their groups.

#[cfg(test)]
mod tests;

use std::sync::Arc;

use peerscope_analyzer::model::TestId;

use crate::data::scene::Scene;

/// So much of what a lane says is looked through, in bytes.
const MOST: usize = 2_000;

/// A set of lanes: a bit for each.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Lanes(Vec<u64>);

impl Lanes {
    /// Whether `lane` is in it.
    pub fn contains(&self, lane: usize) -> bool {
        self.0.get(lane / 64).is_some_and(|bits| bits >> (lane % 64) & 1 == 1)
    }

    /// Puts `lane` into it.
    pub fn insert(&mut self, lane: usize) {
        if self.0.len() <= lane / 64 {
            self.0.resize(lane / 64 + 1, 0);
        }
        self.0[lane / 64] |= 1 << (lane % 64);
    }

    /// Takes `lane` out of it.
    pub fn remove(&mut self, lane: usize) {
        if let Some(bits) = self.0.get_mut(lane / 64) {
            *bits &= !(1 << (lane % 64));
        }
    }

    /// All that are in it, from the first to the last.
    pub fn iter(&self) -> impl Iterator<Item = usize> {
        let of = |(place, bits): (usize, &u64)| {
            let bits = *bits;
            (0..64).filter(move |bit| bits >> bit & 1 == 1).map(move |bit| place * 64 + bit)
        };
        self.0.iter().enumerate().filter(|(_, bits)| **bits != 0).flat_map(of)
    }
}

impl FromIterator<usize> for Lanes {
    fn from_iter<I: IntoIterator<Item = usize>>(lanes: I) -> Lanes {
        let mut all = Lanes::default();
        lanes.into_iter().for_each(|lane| all.insert(lane));
        all
    }
}

/// The user's arrangement of a scene's lanes. Fields are reference-counted, because the history keeps many copies.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Arrangement {
    /// Lanes that were hidden by hand.
    pub hidden: Arc<Lanes>,
    /// The text of the lane filter.
    pub text: Arc<str>,
    /// The lanes that match the filter, and those that the user has visited since. `None` if there is no filter.
    pub found: Option<Arc<Lanes>>,
    /// The groups in their order; none if that is the scene's.
    pub order: Arc<Vec<usize>>,
    /// The test picked among several. The peers of the others have no rows.
    pub test: Option<TestId>,
}

impl Arrangement {
    /// Whether `lane` is to be seen.
    pub fn shows(&self, lane: usize) -> bool {
        !self.hidden.contains(lane) && self.found.as_ref().is_none_or(|found| found.contains(lane))
    }

    /// Whether `test` is excluded because another one is picked.
    pub fn excludes(&self, test: Option<TestId>) -> bool {
        self.test.zip(test).is_some_and(|(picked, test)| picked != test)
    }

    /// Sets the lane filter to `text`.
    pub fn find(&mut self, scene: &Scene, text: &str) {
        (self.text, self.found) = (text.into(), found(scene, text).map(Arc::new));
    }

    /// Shows `lane` again; gives whether it was hidden.
    pub fn bring_back(&mut self, lane: usize) -> bool {
        let was_hidden = !self.shows(lane);
        if self.hidden.contains(lane) {
            Arc::make_mut(&mut self.hidden).remove(lane);
        }
        if let Some(found) = self.found.as_mut().filter(|found| !found.contains(lane)) {
            Arc::make_mut(found).insert(lane);
        }
        was_hidden
    }

    /// The places of `groups` groups in their order.
    pub fn groups(&self, groups: usize) -> impl Iterator<Item = usize> {
        let is_moved = self.order.len() == groups;
        (0..groups).map(move |place| if is_moved { self.order[place] } else { place })
    }

    /// Moves a group above `before`, or to the bottom if that is `None`.
    pub fn put(&mut self, groups: usize, group: usize, before: Option<usize>) {
        let mut order: Vec<usize> = self.groups(groups).filter(|other| *other != group).collect();
        let place = before.and_then(|before| order.iter().position(|other| *other == before));
        order.insert(place.unwrap_or(order.len()), group);
        let is_moved = order.iter().enumerate().any(|(place, group)| place != *group);
        self.order = Arc::new(if is_moved { order } else { Vec::new() });
    }
}

/// Returns the lanes whose label or group label contains every word of `text`, and none of the words with a leading
/// minus. Returns `None` if `text` has no words.
fn found(scene: &Scene, text: &str) -> Option<Lanes> {
    let text = text.to_lowercase();
    // Behind a minus alone a word is to come.
    let words = text.split_whitespace().filter(|word| *word != "-");
    let (without, with): (Vec<&str>, Vec<&str>) = words.partition(|word| word.starts_with('-'));
    if without.is_empty() && with.is_empty() {
        return None;
    }
    let mut found = Lanes::default();
    let mut said = String::new();
    for group in &scene.groups {
        for lane in group.lanes.clone() {
            let Some(what) = scene.lanes.get(lane) else { break };
            said.clear();
            for part in [&group.label, &what.label] {
                said.push_str(&part[..part.floor_char_boundary(MOST)]);
                // No word goes on from one to the next.
                said.push('\n');
            }
            if said.is_ascii() {
                said.make_ascii_lowercase()
            } else {
                said = said.to_lowercase()
            }
            if with.iter().all(|word| said.contains(word)) && !without.iter().any(|word| said.contains(&word[1..])) {
                found.insert(lane);
            }
        }
    }
    Some(found)
}
