//! Stores how the user has arranged the timeline's lanes: which are hidden, the filter on their names, and the order of
//! their groups.

#[cfg(test)]
mod tests;

use std::sync::Arc;

use peerscope_trace::model::TestId;

use crate::data::scene::Scene;

/// How many bytes of each label the lane filter searches.
const MAX_SEARCHED_BYTES: usize = 2_000;

/// A set of lane indexes, stored as a bit set.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Lanes(Vec<u64>);

impl Lanes {
    /// Whether the set contains `lane`.
    pub fn contains(&self, lane: usize) -> bool {
        self.0.get(lane / 64).is_some_and(|bits| bits >> (lane % 64) & 1 == 1)
    }

    /// Adds `lane` to the set.
    pub fn insert(&mut self, lane: usize) {
        if self.0.len() <= lane / 64 {
            self.0.resize(lane / 64 + 1, 0);
        }
        self.0[lane / 64] |= 1 << (lane % 64);
    }

    /// Removes `lane` from the set.
    pub fn remove(&mut self, lane: usize) {
        if let Some(bits) = self.0.get_mut(lane / 64) {
            *bits &= !(1 << (lane % 64));
        }
    }

    /// Iterates over the lanes in ascending order.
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
    /// The display order of the groups. Empty if it is the scene's own order.
    pub order: Arc<Vec<usize>>,
    /// The test picked among several. The peers of the others have no rows.
    pub test: Option<TestId>,
}

impl Arrangement {
    /// Whether `lane` is neither hidden nor filtered out.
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

    /// Unhides `lane`. Returns whether it was hidden.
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

    /// The indexes of all `groups` groups, in display order.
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
    // Ignore a lone minus, because the user has not typed its word yet.
    let words = text.split_whitespace().filter(|word| *word != "-");
    let (without, with): (Vec<&str>, Vec<&str>) = words.partition(|word| word.starts_with('-'));
    if without.is_empty() && with.is_empty() {
        return None;
    }
    let mut found = Lanes::default();
    let mut haystack = String::new();
    for group in &scene.groups {
        for lane in group.lanes.clone() {
            let Some(what) = scene.lanes.get(lane) else { break };
            haystack.clear();
            for part in [&group.label, &what.label] {
                haystack.push_str(&part[..part.floor_char_boundary(MAX_SEARCHED_BYTES)]);
                // The separator keeps a word from matching across two labels.
                haystack.push('\n');
            }
            if haystack.is_ascii() {
                haystack.make_ascii_lowercase()
            } else {
                haystack = haystack.to_lowercase()
            }
            if with.iter().all(|word| haystack.contains(word))
                && !without.iter().any(|word| haystack.contains(&word[1..]))
            {
                found.insert(lane);
            }
        }
    }
    Some(found)
}
