//! Manages topics and groups.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use crate::connection::Connection;
use crate::{Error, Items, Result, Start, proto, reader};

/// Manages topics and groups; see [`Client::admin`](crate::Client::admin).
#[derive(Clone, Debug)]
pub struct Admin(pub(crate) Arc<Connection>);

/// A topic to create. A name converts into one with the default settings.
#[derive(Clone, Debug)]
#[must_use]
pub struct NewTopic(proto::CreateTopicRequest);

impl NewTopic {
    /// A topic with one partition.
    pub fn new(name: impl Into<String>) -> Self {
        Self(proto::CreateTopicRequest { name: name.into(), partitions: 1, ..Default::default() })
    }

    /// Sets the number of partitions.
    pub fn partitions(mut self, count: u32) -> Self {
        self.0.partitions = count;
        self
    }

    /// Sets the number of copies. 0 means the cluster's default.
    pub fn replication_factor(mut self, copies: u32) -> Self {
        self.0.replication_factor = copies;
        self
    }

    /// Adds a setting, such as `retention.ms`.
    pub fn config(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.0.configs.insert(name.into(), value.into());
        self
    }
}

impl<S: Into<String>> From<S> for NewTopic {
    fn from(name: S) -> Self {
        Self::new(name)
    }
}

/// The description of a topic.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Topic {
    /// Changes when the topic is recreated.
    pub id: String,
    /// Its settings.
    pub configs: BTreeMap<String, String>,
    /// Its partitions, in order.
    pub partitions: Vec<Partition>,
}

/// The description of a partition.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Partition {
    /// The offset of the oldest record.
    pub start_offset: i64,
    /// The offset after the newest record.
    pub end_offset: i64,
    /// The size of its log.
    pub size_bytes: i64,
}

/// The description of a consumer group.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Group {
    /// As `streambus group describe` prints it.
    pub state: String,
    /// Its members.
    pub member_ids: Vec<String>,
    /// Its progress in each partition.
    pub partitions: Vec<Lag>,
}

/// A group's progress in one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Lag {
    /// The topic.
    pub topic: String,
    /// The partition.
    pub partition: u32,
    /// The member that reads it.
    pub member_id: Option<String>,
    /// Where the group will continue.
    pub committed_offset: Option<i64>,
    /// How far the group is behind, in records.
    pub records: i64,
    /// Whether `records` is only an upper bound.
    pub is_upper_bound: bool,
    /// How far the group is behind, in time.
    pub time: Duration,
    /// Why the partition has stopped, if it has.
    pub stop_reason: Option<String>,
}

/// The description of a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Cluster {
    /// The same on all its brokers.
    pub id: String,
    /// `HOST:PORT` of each broker's main port, which differs from its gRPC port.
    pub brokers: Vec<String>,
}

impl Admin {
    /// Creates a topic, and returns its id. It fails if the topic exists.
    pub async fn create_topic(&self, topic: impl Into<NewTopic>) -> Result<String> {
        let request = topic.into().0;
        check_partitions(request.partitions)?;
        Ok(self.0.call_once(request).await?.topic_id)
    }

    /// Creates a topic if it is missing, and returns its id. An existing topic keeps its settings.
    pub async fn ensure_topic(&self, topic: impl Into<NewTopic>) -> Result<String> {
        let request = proto::CreateTopicRequest { if_not_exists: true, ..topic.into().0 };
        check_partitions(request.partitions)?;
        Ok(self.0.call(request).await?.topic_id)
    }

    /// Changes settings of a topic. An empty value restores the default.
    pub async fn configure_topic(
        &self,
        name: &str,
        configs: impl IntoIterator<Item = (impl Into<String>, impl Into<String>)>,
    ) -> Result<()> {
        let configs = configs.into_iter().map(|(name, value)| (name.into(), value.into())).collect();
        self.0.call(proto::AlterTopicRequest { name: name.into(), configs, partitions: 0 }).await.map(drop)
    }

    /// Adds partitions until the topic has `total`.
    pub async fn grow_topic(&self, name: &str, total: u32) -> Result<()> {
        check_partitions(total)?;
        let request = proto::AlterTopicRequest { name: name.into(), configs: BTreeMap::new(), partitions: total };
        self.0.call(request).await.map(drop)
    }

    /// Deletes a topic with its records.
    pub async fn delete_topic(&self, name: &str) -> Result<()> {
        self.0.call_once(proto::DeleteTopicRequest { name: name.into() }).await.map(drop)
    }

    /// Returns the settings and partitions of a topic.
    pub async fn describe_topic(&self, name: &str) -> Result<Topic> {
        let topic = self.0.call(proto::DescribeTopicRequest { name: name.into(), partial: false }).await?;
        let partitions = topic.partitions.into_iter().map(|partition| Partition {
            start_offset: partition.start_offset,
            end_offset: partition.end_offset,
            size_bytes: partition.size_bytes,
        });
        Ok(Topic { id: topic.topic_id, configs: topic.configs, partitions: partitions.collect() })
    }

    /// Lists the names of the topics.
    pub fn list_topics(&self) -> Items<String> {
        reader::list(&self.0, |after| proto::ListTopicsRequest { after, limit: 0 }, |page| (page.names, page.next))
    }

    /// Lists the names of the groups.
    pub fn list_groups(&self) -> Items<String> {
        reader::list(&self.0, |after| proto::ListGroupsRequest { after, limit: 0 }, |page| (page.names, page.next))
    }

    /// Returns the members and the lag of a group.
    pub async fn describe_group(&self, name: &str) -> Result<Group> {
        let group = self.0.call(proto::DescribeGroupRequest { name: name.into(), partial: false }).await?;
        let partitions = group.partitions.into_iter().map(|lag| Lag {
            topic: lag.topic,
            partition: lag.partition,
            member_id: proto::non_empty(lag.member_id),
            committed_offset: lag.committed_offset,
            records: lag.lag_records,
            is_upper_bound: lag.upper_bound,
            time: proto::duration(lag.lag_ms),
            stop_reason: proto::non_empty(lag.stop_reason),
        });
        Ok(Group { state: group.state, member_ids: group.member_ids, partitions: partitions.collect() })
    }

    /// Moves the offsets of a group without members, and returns them by partition.
    pub async fn reset_offsets(&self, group: &str, topic: &str, to: Start) -> Result<BTreeMap<u32, i64>> {
        Ok(self.0.call(reset_request(group, topic, to)).await?.offsets.unwrap_or_default().next)
    }

    /// Returns what [`reset_offsets`](Self::reset_offsets) would set, and changes nothing.
    pub async fn preview_reset(&self, group: &str, topic: &str, to: Start) -> Result<BTreeMap<u32, i64>> {
        let request = proto::ResetOffsetsRequest { dry_run: true, ..reset_request(group, topic, to) };
        Ok(self.0.call(request).await?.offsets.unwrap_or_default().next)
    }

    /// Deletes a group without members, and its offsets.
    pub async fn delete_group(&self, name: &str) -> Result<()> {
        self.0.call_once(proto::DeleteGroupRequest { name: name.into() }).await.map(drop)
    }

    /// Returns the cluster's id and brokers.
    pub async fn describe_cluster(&self) -> Result<Cluster> {
        let cluster = self.0.call(proto::DescribeClusterRequest {}).await?;
        Ok(Cluster { id: cluster.cluster_id, brokers: cluster.brokers })
    }
}

fn reset_request(group: &str, topic: &str, to: Start) -> proto::ResetOffsetsRequest {
    proto::ResetOffsetsRequest { group: group.into(), topic: topic.into(), to: Some(to.into_proto()), dry_run: false }
}

fn check_partitions(count: u32) -> Result<()> {
    if count == 0 { Err(Error::usage("the number of partitions is 0", "Use 1 or more.")) } else { Ok(()) }
}
