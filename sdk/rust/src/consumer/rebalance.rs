//! Rebalance hooks: what the program has been told about each partition, and which hook is due.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// A change of a member's partitions; see [`Consumer::on_rebalance`](crate::Consumer::on_rebalance).
///
/// For each partition, `Assigned` alternates with one of the other two.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Rebalance {
    /// The member has received the partition. Its first record follows the hook.
    Assigned(TopicPartition),
    /// The partition's last handler has returned. No other member gets the partition until the hook returns.
    Revoked(TopicPartition),
    /// The partition's last handler has returned, but another member may already have the partition.
    Lost(TopicPartition),
}

/// A partition of a topic.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TopicPartition {
    /// The topic's name.
    pub topic: Arc<str>,
    /// The partition's number.
    pub partition: u32,
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct PartitionId {
    pub index: u32,
    pub topic_id: Arc<str>,
}

struct State {
    topic: Arc<str>,
    /// Whether the member has the partition, and keeps it.
    held: bool,
    /// Whether the last hook was `Assigned`.
    announced: bool,
    /// Whether the member has lost the partition since that hook. It may hold it again.
    lost: bool,
}

#[derive(Default)]
pub struct Rebalances {
    states: BTreeMap<PartitionId, State>,
    due: BTreeSet<PartitionId>,
}

impl Rebalances {
    pub fn assign(&mut self, id: &PartitionId, topic: &Arc<str>) {
        let state = State { topic: topic.clone(), held: false, announced: false, lost: false };
        self.states.entry(id.clone()).or_insert(state);
        self.change(id, |state| state.held = true);
    }

    pub fn revoke(&mut self, id: &PartitionId) {
        self.change(id, |state| state.held = false);
    }

    pub fn revoke_all(&mut self) {
        for id in self.ids() {
            self.revoke(&id);
        }
    }

    pub fn lose_all_but(&mut self, kept: &BTreeSet<PartitionId>) {
        for id in self.ids().difference(kept) {
            self.change(id, |state| (state.held, state.lost) = (false, state.announced));
        }
    }

    pub fn is_due(&self, id: &PartitionId) -> bool {
        self.due.contains(id)
    }

    /// Takes the next hook for a partition that is idle.
    pub fn take(&mut self, is_idle: impl Fn(&PartitionId) -> bool) -> Option<(PartitionId, Rebalance)> {
        let id = self.due.iter().find(|id| is_idle(id))?.clone();
        let state = &self.states[&id];
        let partition = TopicPartition { topic: state.topic.clone(), partition: id.index };
        let rebalance = match state {
            State { lost: true, .. } => Rebalance::Lost(partition),
            State { announced: true, .. } => Rebalance::Revoked(partition),
            _ => Rebalance::Assigned(partition),
        };
        self.change(&id, |state| (state.announced, state.lost) = (!state.announced, false));
        Some((id, rebalance))
    }

    fn ids(&self) -> BTreeSet<PartitionId> {
        self.states.keys().cloned().collect()
    }

    fn change(&mut self, id: &PartitionId, change: impl FnOnce(&mut State)) {
        let Some(state) = self.states.get_mut(id) else { return };
        change(state);
        if state.lost || state.held != state.announced {
            self.due.insert(id.clone());
            return;
        }
        self.due.remove(id);
        if !state.held {
            self.states.remove(id);
        }
    }
}
