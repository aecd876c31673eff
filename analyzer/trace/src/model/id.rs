//! Typed ids for the events, tasks, locks and other objects of a trace.
//!
//! Each id is the index of a row in a table of [`super::Trace`]. Ids are dense and start at 0, so they can index a
//! vector. They are not the ids that the traced program recorded.

use std::marker::PhantomData;

/// A typed index into a table.
pub trait Dense: Copy + Ord {
    /// The id of the row at `index`.
    fn from_index(index: usize) -> Self;
    /// The index of its row, starting at 0.
    fn index(self) -> usize;
}

/// An optional id in 4 bytes, half the size of an `Option`. `u32::MAX` means none; no table has such a row.
#[derive(Debug)]
pub struct OrNone<I>(u32, PhantomData<I>);

impl<I> Clone for OrNone<I> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<I> Copy for OrNone<I> {}

impl<I> Default for OrNone<I> {
    fn default() -> Self {
        OrNone(u32::MAX, PhantomData)
    }
}

impl<I: Dense> From<Option<I>> for OrNone<I> {
    #[inline]
    fn from(id: Option<I>) -> Self {
        id.map_or_else(OrNone::default, |id| OrNone(id.index() as u32, PhantomData))
    }
}

impl<I: Dense> OrNone<I> {
    /// The id, if there is one.
    #[inline]
    pub fn get(self) -> Option<I> {
        (self.0 != u32::MAX).then(|| I::from_index(self.0 as usize))
    }

    /// Encodes it for a [`Packed`](super::packed::Packed) column: 0 for none, and otherwise the id plus one, so that
    /// small ids stay small.
    #[inline]
    pub fn number(self) -> u64 {
        u64::from(self.0.wrapping_add(1))
    }

    /// The inverse of [`OrNone::number`].
    #[inline]
    pub fn of_number(number: u64) -> Self {
        OrNone((number as u32).wrapping_sub(1), PhantomData)
    }

    /// Sets the id unless it is already set.
    #[inline]
    pub fn fill(&mut self, id: Option<I>) {
        if self.0 == u32::MAX {
            *self = id.into();
        }
    }
}

macro_rules! ids {
    ($($(#[doc = $doc:literal])+ $name:ident)+) => {
        $(
            $(#[doc = $doc])+
            #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
            #[repr(transparent)]
            pub struct $name(pub u32);

            impl Dense for $name {
                #[inline]
                fn from_index(index: usize) -> Self {
                    $name(index as u32)
                }
                #[inline]
                fn index(self) -> usize {
                    self.0 as usize
                }
            }
        )+
    };
}

ids! {
    /// An event: its position in the trace's order, which is a linear extension of happens-before.
    EventId
    /// A file that events come from.
    SourceId
    /// A test.
    TestId
    /// A consensus group.
    ClusterId
    /// A peer: one (test, cluster, peer) of the vocabulary, over all its incarnations.
    PeerId
    /// A thread or async task.
    TaskId
    /// A sequence of events in program order: those of a task, or those that an incarnation recorded without one.
    LineId
    /// A mutex or read-write lock.
    LockId
    /// A semaphore.
    SemaphoreId
    /// A condition variable.
    ConditionId
    /// A channel.
    ChannelId
    /// A wait group, barrier or latch.
    GroupId
    /// A one-time initialisation.
    OnceId
    /// A timer.
    TimerId
    /// An instrumented shared variable.
    VariableId
    /// A remote procedure call.
    RpcId
    /// A one-way message.
    MessageId
    /// A client of the system under test.
    ClientId
}
