//! Reads `nextIndex` or `matchIndex` from a sequence, in the order of the members, or from a map by id.

use peerscope_format::value::Id;

use crate::recording::context::peer::{Peer, PeerId, TermArg};

/// How a collection names a follower.
#[derive(Debug)]
pub enum Follower {
    /// Its position among the members.
    Position(usize),
    /// Its key in a map.
    Id(PeerId),
}

impl Follower {
    fn key(&self) -> Id<'_> {
        match self {
            Follower::Position(position) => Id::Number(*position as u64),
            Follower::Id(id) => id.as_id(),
        }
    }
}

/// Names the followers of `indexes`, which `peer` keeps. `declared` is the value of the key `peers`, if there is one.
/// Returns `None` for a sequence whose order is in doubt.
pub(super) fn with_ids(indexes: &Indexes, declared: &[PeerId], peer: &Peer) -> Option<Vec<(PeerId, u64)>> {
    let needs_order = declared.is_empty() && matches!(indexes.first(), Some((Follower::Position(_), _)));
    let order = if needs_order { &order_of(peer.members(), &peer.id(), indexes.len())? } else { declared };
    let id_of = |follower: &Follower| match follower {
        Follower::Position(position) => order.get(*position).cloned().unwrap_or_else(|| (*position).into()),
        Follower::Id(id) => super::view::resolve(declared, id),
    };
    Some(indexes.iter().map(|(follower, index)| (id_of(follower), *index)).collect())
}

/// The peers to which the `len` positions of a sequence belong. With none, a position is an id.
fn order_of(mut members: Vec<PeerId>, me: &PeerId, len: usize) -> Option<Vec<PeerId>> {
    let is_position = |member: &PeerId| matches!(member.as_id(), Id::Number(id) if id < len as u64);
    if members.iter().all(is_position) {
        return Some(Vec::new());
    }
    if len + 1 == members.len() {
        members.retain(|member| member.as_id() != me.as_id());
    }
    // Unsorted members may come from a hash map, and so say nothing about the order.
    (len == members.len() && members.iter().map(PeerId::as_id).is_sorted()).then_some(members)
}

/// An index for each follower.
pub type Indexes = Vec<(Follower, u64)>;

/// A collection. This is a method, so that the compiler follows references and smart pointers to it.
pub trait Collection: Sized {
    /// Wraps the reference to it.
    fn peerscope_collection(self) -> Found<Self> {
        Found(self)
    }
}

impl<'a, C: ?Sized> Collection for &'a C where &'a C: IntoIterator {}

/// A reference to a collection.
#[derive(Clone, Copy, Debug)]
pub struct Found<R>(R);

/// The items of a collection, which may be in an `Option` because only a leader has it. Method resolution takes the
/// implementation with the most references.
pub trait Items {
    /// The type of an item.
    type Item;
    /// Iterates over them.
    fn peerscope_items(self) -> impl Iterator<Item = Self::Item>;
}

impl<'a, C: ?Sized> Items for &&Found<&Option<&'a C>>
where
    &'a C: IntoIterator,
{
    type Item = <&'a C as IntoIterator>::Item;
    fn peerscope_items(self) -> impl Iterator<Item = Self::Item> {
        (*self.0).into_iter().flatten()
    }
}

impl<'a, C> Items for &Found<&'a Option<C>>
where
    &'a C: IntoIterator,
{
    type Item = <&'a C as IntoIterator>::Item;
    fn peerscope_items(self) -> impl Iterator<Item = Self::Item> {
        self.0.iter().flatten()
    }
}

impl<R: IntoIterator> Items for Found<R> {
    type Item = R::Item;
    fn peerscope_items(self) -> impl Iterator<Item = R::Item> {
        self.0.into_iter()
    }
}

/// An item of a sequence or of a map.
pub trait Item<'a> {
    /// The program's type for an id.
    type Id: 'a;
    /// The program's type for an index.
    type Index: 'a;
    /// Returns the key, if it has one, and the value.
    fn split(self) -> (Option<&'a Self::Id>, &'a Self::Index);
}

impl<'a, T> Item<'a> for &'a T {
    type Id = usize;
    type Index = T;
    fn split(self) -> (Option<&'a usize>, &'a T) {
        (None, self)
    }
}

impl<'a, K, V> Item<'a> for (&'a K, &'a V) {
    type Id = K;
    type Index = V;
    fn split(self) -> (Option<&'a K>, &'a V) {
        (Some(self.0), self.1)
    }
}

/// Reads all of the `items`, or none.
pub fn read<'a, I: Item<'a>, N: TermArg>(
    items: impl Iterator<Item = I>,
    read_id: impl Fn(&I::Id) -> PeerId,
    read_index: impl Fn(&I::Index) -> Option<N>,
) -> Option<Indexes> {
    let mut indexes = Indexes::new();
    for (position, (id, index)) in items.map(Item::split).enumerate() {
        let follower = id.map_or(Follower::Position(position), |id| Follower::Id(read_id(id)));
        indexes.push((follower, read_index(index)?.number()));
    }
    // The order of a `HashMap` would make that of the events differ between runs.
    indexes.sort_by(|(one, _), (other, _)| one.key().cmp(&other.key()));
    Some(indexes)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sequence_follows_the_members_only_if_their_order_is_plain() {
        let ids = |ids: &[u64]| Vec::from_iter(ids.iter().map(PeerId::from));
        let order = |members, len| order_of(ids(members), &2_u64.into(), len);
        assert_eq!(order(&[1, 0, 2], 3), Some(Vec::new()), "by id");
        assert_eq!(order(&[1, 2, 3], 4), Some(Vec::new()), "by id, with an unused position");
        assert_eq!(order(&[1, 2, 3], 3), Some(ids(&[1, 2, 3])));
        assert_eq!(order(&[1, 3, 2], 2), Some(ids(&[1, 3])));
        assert_eq!(order(&[3, 1, 2], 3), None);
    }
}
