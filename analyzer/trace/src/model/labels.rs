//! The *label* of a lock, a channel or another primitive is what reports call it, such as `STATS` for an object that
//! was recorded as `Mutex<u64>`.
//!
//! Labels are only shown. Facts, detectors and scripts use the recorded names, which depend on nothing but the trace.

use std::borrow::Cow;
use std::fmt;
use std::panic::RefUnwindSafe;
use std::sync::{Arc, OnceLock};

use super::{ChannelId, ConditionId, Dense, GroupId, LockId, SemaphoreId, SourceId, Table, Trace};

/// A sort of object that can have a label.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Primitive {
    /// A mutex or a read-write lock.
    Lock,
    /// A channel.
    Channel,
    /// A condition variable.
    Condition,
    /// A semaphore.
    Semaphore,
    /// A wait group, barrier or latch.
    Group,
}

/// The id of an object that can have a label.
pub trait Labeled: Dense + 'static {
    /// The sort of its object.
    const PRIMITIVE: Primitive;

    /// The objects of that sort.
    fn table(trace: &Trace) -> &Table<Self, SourceId>;
}

macro_rules! labeled {
    ($id:ident, $primitive:ident, $table:ident) => {
        impl Labeled for $id {
            const PRIMITIVE: Primitive = Primitive::$primitive;

            fn table(trace: &Trace) -> &Table<Self, SourceId> {
                &trace.tables().$table
            }
        }
    };
}

labeled!(LockId, Lock, locks);
labeled!(ChannelId, Channel, channels);
labeled!(ConditionId, Condition, conditions);
labeled!(SemaphoreId, Semaphore, semaphores);
labeled!(GroupId, Group, groups);

/// The labels of the objects of one sort, by index. An object that has none is shown with its recorded name.
pub type Labels = Vec<Option<Arc<str>>>;

/// Chooses labels. It is asked at most once for each sort, when the first label is shown, so a clean check costs nothing.
pub trait Labeler: fmt::Debug + Send + Sync + RefUnwindSafe {
    /// Returns the labels of the objects of one sort.
    fn labels(&self, trace: &Trace, primitive: Primitive) -> Labels;
}

#[derive(Debug, Default)]
pub(super) struct Labeling {
    labeler: Option<Arc<dyn Labeler>>,
    by_primitive: [OnceLock<Labels>; Primitive::Group as usize + 1],
}

impl Trace {
    /// Sets what chooses the labels.
    pub fn set_labeler(&mut self, labeler: Arc<dyn Labeler>) {
        self.labeling = Labeling { labeler: Some(labeler), ..Labeling::default() };
    }

    /// Chooses labels in the same way as `other`.
    pub fn label_like(&mut self, other: &Trace) {
        self.labeling = Labeling { labeler: other.labeling.labeler.clone(), ..Labeling::default() };
    }

    /// The label of an object, if it has one.
    pub fn label_of<I: Labeled>(&self, object: I) -> Option<&str> {
        let labeler = self.labeling.labeler.as_ref()?;
        let labels =
            self.labeling.by_primitive[I::PRIMITIVE as usize].get_or_init(|| labeler.labels(self, I::PRIMITIVE));
        labels.get(object.index())?.as_deref()
    }

    /// The label of an object, or else its recorded name, or else its id.
    pub fn shown_name<I: Labeled>(&self, object: I) -> Cow<'_, str> {
        self.label_of(object).map_or_else(|| I::table(self).name(object), Cow::Borrowed)
    }
}
